//! Operations of ALTER TABLE that the parser does not know, or not in every form.

use sqlparser::{
    ast,
    parser::{Parser, ParserError},
    tokenizer::{Token, TokenWithSpan},
};

use super::{
    depth,
    identity::TableOperation,
    rescue::is_word,
    roles::{expect, identifier, list, word, words},
};
use crate::names::{is_bytewise_collation, object_name};

#[derive(Clone, Debug)]
pub enum TableChange {
    /// `ALTER CONSTRAINT name …`; `None`: not deferrable.
    Constraint {
        name: String,
        deferrable: Option<bool>,
    },
    /// `ALTER COLUMN name SET STATISTICS`; `None`: as by default.
    Statistics {
        column: ast::Ident,
        target: Option<i32>,
    },
    /// `ALTER COLUMN name SET STORAGE`, by its letter in the catalog.
    Storage {
        column: ast::Ident,
        storage: char,
    },
    /// `SET (name = value, …)` and `RESET (name, …)`, where values are missing.
    Options(Vec<(String, Option<String>)>),
    Schema(String),
    /// `ALTER COLUMN name DROP EXPRESSION`.
    DropExpression {
        column: ast::Ident,
        if_exists: bool,
    },
    /// `CLUSTER ON index` and `SET WITHOUT CLUSTER`.
    Cluster(Option<String>),
}

/// Whether one of these begins here.
pub(super) fn begins(tokens: &[TokenWithSpan]) -> bool {
    let word = |at: usize, expected: &str| tokens.get(at).is_some_and(|token| is_word(token, expected));
    let opens = |at: usize| tokens.get(at).is_some_and(|token| token.token == Token::LParen);
    if word(0, "ALTER") {
        let at = if word(1, "COLUMN") { 3 } else { 2 };
        let set = word(at, "SET") && ["STATISTICS", "STORAGE", "DATA"].iter().any(|next| word(at + 1, next));
        return word(1, "CONSTRAINT") || word(at, "TYPE") || set || word(at, "DROP") && word(at + 1, "EXPRESSION");
    }
    let clusters =
        (word(0, "CLUSTER") && word(1, "ON")) || (word(0, "SET") && word(1, "WITHOUT") && word(2, "CLUSTER"));
    clusters || (word(0, "SET") && (opens(1) || word(1, "SCHEMA"))) || (word(0, "RESET") && opens(1))
}

pub(super) fn read(parser: &mut Parser<'_>) -> Result<TableOperation, ParserError> {
    let own = |change| Ok(TableOperation::Own(change));
    if words(parser, &["ALTER", "CONSTRAINT"]) {
        let name = identifier(parser)?;
        return own(TableChange::Constraint { name, deferrable: timing(parser)? });
    }
    if words(parser, &["CLUSTER", "ON"]) {
        return own(TableChange::Cluster(Some(identifier(parser)?)));
    }
    if words(parser, &["SET", "WITHOUT", "CLUSTER"]) {
        return own(TableChange::Cluster(None));
    }
    if words(parser, &["SET", "SCHEMA"]) {
        return own(TableChange::Schema(identifier(parser)?));
    }
    if word(parser, "ALTER") {
        word(parser, "COLUMN");
        return column(parser);
    }
    let sets = is_word(&parser.next_token(), "SET");
    parser.expect_token(&Token::LParen)?;
    let mut options = list(parser, option)?;
    for (_, value) in options.iter_mut().filter(|_| sets) {
        value.get_or_insert_with(|| "true".to_owned());
    }
    parser.expect_token(&Token::RParen)?;
    own(TableChange::Options(options))
}

fn option(parser: &mut Parser<'_>) -> Result<(String, Option<String>), ParserError> {
    let name = parser.parse_object_name(false)?.to_string().to_lowercase();
    if !parser.consume_token(&Token::Eq) {
        return Ok((name, None));
    }
    let value = match parser.next_token().token {
        Token::SingleQuotedString(text) => text,
        Token::Minus => format!("-{}", parser.next_token().token),
        other => other.to_string(),
    };
    Ok((name, Some(value)))
}

fn column(parser: &mut Parser<'_>) -> Result<TableOperation, ParserError> {
    let column = parser.parse_identifier()?;
    if words(parser, &["DROP", "EXPRESSION"]) {
        return Ok(TableOperation::Own(TableChange::DropExpression {
            column,
            if_exists: words(parser, &["IF", "EXISTS"]),
        }));
    }
    if words(parser, &["SET", "STATISTICS"]) {
        let minus = parser.consume_token(&Token::Minus);
        let target = i32::try_from(parser.parse_literal_uint()?).unwrap_or(i32::MAX);
        return Ok(TableOperation::Own(TableChange::Statistics { column, target: (!minus).then_some(target) }));
    }
    if words(parser, &["SET", "STORAGE"]) {
        let next = parser.next_token();
        let kinds = ["plain", "external", "main", "extended"];
        let Some(kind) = kinds.iter().find(|kind| is_word(&next, kind)) else {
            return parser.expected("a kind of storage", next);
        };
        let storage = if *kind == "extended" { 'x' } else { kind.chars().next().unwrap_or('p') };
        return Ok(TableOperation::Own(TableChange::Storage { column, storage }));
    }
    let had_set = words(parser, &["SET", "DATA"]);
    expect(parser, "TYPE")?;
    let data_type = parser.parse_data_type()?;
    if word(parser, "COLLATE") {
        // There is one order of text, whatever it is called.
        if !object_name(&parser.parse_object_name(false)?).is_ok_and(|(_, name)| is_bytewise_collation(&name)) {
            let token = parser.peek_token();
            return parser.expected("the collation \"C\"", token);
        }
    }
    let using = if word(parser, "USING") { Some(parser.parse_expr().and_then(depth::checked)?) } else { None };
    let op = ast::AlterColumnOperation::SetDataType { data_type, using, had_set };
    Ok(TableOperation::Other(Box::new(ast::AlterTableOperation::AlterColumn { column_name: column, op })))
}

/// `[NOT] DEFERRABLE`, `INITIALLY IMMEDIATE|DEFERRED`, in any order: whether the constraint is deferrable, and then whether it is
/// deferred from the beginning.
fn timing(parser: &mut Parser<'_>) -> Result<Option<bool>, ParserError> {
    let (mut deferrable, mut deferred) = (None, None);
    loop {
        let next = parser.peek_token();
        let clash = if words(parser, &["NOT", "DEFERRABLE"]) {
            deferrable.replace(false).is_some()
        } else if word(parser, "DEFERRABLE") {
            deferrable.replace(true).is_some()
        } else if words(parser, &["INITIALLY", "DEFERRED"]) {
            deferred.replace(true).is_some()
        } else if words(parser, &["INITIALLY", "IMMEDIATE"]) {
            deferred.replace(false).is_some()
        } else {
            break;
        };
        if clash || (deferrable == Some(false) && deferred == Some(true)) {
            return parser.expected("one timing of the constraint", next);
        }
    }
    let deferred = deferred.unwrap_or(false);
    Ok(if deferrable.unwrap_or(deferred) { Some(deferred) } else { None })
}

/// The same from what the parser has read of a definition.
pub(crate) fn deferrable(given: Option<&ast::ConstraintCharacteristics>) -> Option<bool> {
    let given = given?;
    let deferred = given.initially == Some(ast::DeferrableInitial::Deferred);
    if given.deferrable.unwrap_or(deferred) { Some(deferred) } else { None }
}
