//! CREATE, ALTER and DROP DATABASE; and names that say in which database a relation is.

use std::ops::ControlFlow;

use sqlparser::{
    ast::{self, ObjectName, ObjectNamePart},
    parser::Parser,
    tokenizer::{Token, TokenWithSpan},
};

use super::{
    Body, Comment, Commented, Maintained, MaterializedAction,
    backup::Transfer,
    grants,
    own::{OwnStatement, Read},
    roles::{Parse, expect, identifier, setting, skip, word, words},
    routine::SettingSyntax,
    walk,
};
use crate::names::fold;

#[derive(Clone, Debug)]
pub enum DatabaseStatement {
    Create {
        name: String,
        options: Vec<DatabaseOption>,
    },
    Alter {
        name: String,
        options: Vec<DatabaseOption>,
    },
    Rename {
        name: String,
        to: String,
    },
    /// `None` as setting: RESET ALL.
    Set {
        name: String,
        setting: Option<String>,
        value: SettingSyntax,
    },
    Drop {
        name: String,
        if_exists: bool,
        force: bool,
    },
    Transfer(Box<Transfer>),
}

/// As it was written: what there is, and what it means, is for `ddl::databases` to say.
#[derive(Clone, Debug)]
pub struct DatabaseOption {
    /// In small letters.
    pub name: String,
    /// `None`: DEFAULT.
    pub value: Option<String>,
}

impl DatabaseStatement {
    pub fn tag(&self) -> &'static str {
        match self {
            DatabaseStatement::Create { .. } => "CREATE DATABASE",
            DatabaseStatement::Drop { .. } => "DROP DATABASE",
            DatabaseStatement::Transfer(transfer) => transfer.tag(),
            DatabaseStatement::Alter { .. } | DatabaseStatement::Rename { .. } | DatabaseStatement::Set { .. } => {
                "ALTER DATABASE"
            }
        }
    }

    /// Whether it is refused in a transaction with others.
    pub fn stands_alone(&self) -> bool {
        matches!(
            self,
            DatabaseStatement::Create { .. } | DatabaseStatement::Drop { .. } | DatabaseStatement::Transfer(_)
        )
    }
}

/// Reads a statement that begins with `verb DATABASE`.
pub(super) fn read(parser: &mut Parser<'_>, verb: &str) -> Parse<Read> {
    if verb == "ALTER"
        && let Some(owner) = grants::owner(parser)
    {
        return owner.map(|statement| Read::Own(OwnStatement::Role(Box::new(statement))));
    }
    skip(parser, 2);
    let statement = match verb {
        "CREATE" => {
            let name = identifier(parser)?;
            DatabaseStatement::Create { name, options: options(parser)? }
        }
        "ALTER" => alter(parser)?,
        _ => drop(parser)?,
    };
    Ok(Read::Own(OwnStatement::Database(Box::new(statement))))
}

fn alter(parser: &mut Parser<'_>) -> Parse<DatabaseStatement> {
    let name = identifier(parser)?;
    if words(parser, &["RENAME", "TO"]) {
        return Ok(DatabaseStatement::Rename { name, to: identifier(parser)? });
    }
    let option = |name: &str, value| vec![DatabaseOption { name: name.to_owned(), value }];
    if words(parser, &["SET", "TABLESPACE"]) {
        let options = option("tablespace", Some(identifier(parser)?));
        return Ok(DatabaseStatement::Alter { name, options });
    }
    if words(parser, &["REFRESH", "COLLATION", "VERSION"]) {
        return Ok(DatabaseStatement::Alter { name, options: option("collation_version", None) });
    }
    if let Some((setting, value)) = setting(parser)? {
        return Ok(DatabaseStatement::Set { name, setting, value });
    }
    Ok(DatabaseStatement::Alter { name, options: options(parser)? })
}

fn drop(parser: &mut Parser<'_>) -> Parse<DatabaseStatement> {
    let if_exists = words(parser, &["IF", "EXISTS"]);
    let name = identifier(parser)?;
    let with = word(parser, "WITH");
    let force = parser.consume_token(&Token::LParen);
    if force {
        expect(parser, "FORCE")?;
        while parser.consume_token(&Token::Comma) {
            expect(parser, "FORCE")?;
        }
        parser.expect_token(&Token::RParen)?;
    } else if with {
        return parser.expected("(", parser.peek_token());
    }
    Ok(DatabaseStatement::Drop { name, if_exists, force })
}

fn options(parser: &mut Parser<'_>) -> Parse<Vec<DatabaseOption>> {
    word(parser, "WITH");
    let mut options = Vec::new();
    while let Token::Word(_) = parser.peek_token().token {
        let name =
            if words(parser, &["CONNECTION", "LIMIT"]) { "connection_limit".into() } else { identifier(parser)? };
        let _ = parser.consume_token(&Token::Eq);
        let token = parser.next_token();
        let value = match &token.token {
            Token::Word(word) if word.quote_style.is_none() && word.value.eq_ignore_ascii_case("default") => None,
            Token::Word(word) if word.quote_style.is_none() => Some(word.value.to_ascii_lowercase()),
            Token::Word(word) => Some(word.value.clone()),
            Token::SingleQuotedString(text) => Some(text.clone()),
            Token::Number(number, _) => Some(number.clone()),
            Token::Minus => Some(format!("-{}", parser.parse_literal_uint()?)),
            _ => return parser.expected("the value of an option", token),
        };
        options.push(DatabaseOption { name: name.to_ascii_lowercase(), value });
    }
    Ok(options)
}

/// Takes the database away from the names of relations that say one; those names as they were.
pub(super) fn take_databases(body: &mut Body, tokens: &[TokenWithSpan]) -> Vec<Vec<String>> {
    let is_dot = |at: usize| tokens.get(at).is_some_and(|token| token.token == Token::Period);
    if !(0..tokens.len()).any(|at| is_dot(at) && is_dot(at + 2)) {
        return Vec::new();
    }
    let mut found = Vec::new();
    let mut take = |name: &mut ObjectName| {
        let parts = name.0.iter().map(|part| match part {
            ObjectNamePart::Identifier(ident) => Some(fold(ident)),
            ObjectNamePart::Function(_) => None,
        });
        if let (3, Some(parts)) = (name.0.len(), parts.collect::<Option<Vec<String>>>()) {
            name.0.remove(0);
            found.push(parts);
        }
    };
    match body {
        Body::Sql(syntax) => {
            let _ = walk::relations_mut(&mut **syntax, |name| {
                take(name);
                ControlFlow::<()>::Continue(())
            });
            if let ast::Statement::Drop { names, .. } = &mut **syntax {
                names.iter_mut().for_each(take);
            }
        }
        Body::SplitAt { relation, .. } => take(relation),
        Body::Own(own) => match &mut **own {
            OwnStatement::Maintenance { objects, .. } => {
                objects.iter_mut().filter_map(Maintained::relation).for_each(take)
            }
            OwnStatement::Materialized(statement) => match &mut statement.action {
                MaterializedAction::Create(create) => take(&mut create.name),
                MaterializedAction::Refresh { name, .. } => take(name),
            },
            OwnStatement::AlterSequence(alter) => take(&mut alter.name),
            OwnStatement::AlterIdentity(alter) => take(&mut alter.table),
            OwnStatement::Comment(comment) => {
                if let Comment { object: Commented::Relation { name, .. }, .. } = &mut **comment {
                    take(name);
                }
            }
            _ => {}
        },
        Body::Empty => {}
    }
    found
}
