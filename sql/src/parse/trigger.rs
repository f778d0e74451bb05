//! Triggers: CREATE, ALTER, DROP and COMMENT.

use serde::{Deserialize, Serialize};
use sqlparser::{
    ast,
    parser::Parser,
    tokenizer::{Token, TokenWithSpan},
};

use super::{
    roles::{Parse, expect, identifier, list, word, words},
    routine::RoutineStatement,
};

#[derive(Clone, Debug)]
pub struct CreateTrigger {
    pub name: String,
    pub or_replace: bool,
    pub table: ast::ObjectName,
    /// `FROM` of a constraint trigger.
    pub referenced: Option<ast::ObjectName>,
    pub timing: Timing,
    pub events: Vec<Event>,
    pub columns: Vec<String>,
    pub each_row: bool,
    pub condition: Option<String>,
    pub function: ast::ObjectName,
    pub arguments: Vec<String>,
    pub options: TriggerOptions,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TriggerOptions {
    pub is_constraint: bool,
    /// Whether it is deferred from the beginning; `None`: it cannot be.
    pub deferrable: Option<bool>,
    /// `REFERENCING OLD TABLE AS`, `NEW TABLE AS`.
    pub old_table: Option<String>,
    pub new_table: Option<String>,
}

impl TriggerOptions {
    pub fn has_transitions(&self) -> bool {
        self.old_table.is_some() || self.new_table.is_some()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Timing {
    Before,
    After,
    InsteadOf,
}

/// In the order in which they are listed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Event {
    Insert,
    Delete,
    Update,
    Truncate,
}

impl Event {
    pub fn name(self) -> &'static str {
        match self {
            Event::Insert => "INSERT",
            Event::Delete => "DELETE",
            Event::Update => "UPDATE",
            Event::Truncate => "TRUNCATE",
        }
    }
}

impl Timing {
    pub fn name(self) -> &'static str {
        match self {
            Timing::Before => "BEFORE",
            Timing::After => "AFTER",
            Timing::InsteadOf => "INSTEAD OF",
        }
    }
}

pub(super) fn trigger(parser: &mut Parser<'_>, verb: &str, or_replace: bool) -> Parse<RoutineStatement> {
    let mut is_constraint = false;
    while !word(parser, "TRIGGER") {
        is_constraint = super::rescue::is_word(&parser.next_token(), "CONSTRAINT");
    }
    if verb == "CREATE" {
        return create_trigger(parser, or_replace, is_constraint).map(RoutineStatement::CreateTrigger);
    }
    let if_exists = verb == "DROP" && words(parser, &["IF", "EXISTS"]);
    let name = identifier(parser)?;
    expect(parser, "ON")?;
    let table = parser.parse_object_name(false)?;
    Ok(match verb {
        "DROP" => {
            let _ = word(parser, "CASCADE") || word(parser, "RESTRICT");
            RoutineStatement::DropTrigger { name, table, if_exists }
        }
        _ => {
            expect(parser, "RENAME")?;
            expect(parser, "TO")?;
            RoutineStatement::RenameTrigger { name, table, to: identifier(parser)? }
        }
    })
}

fn create_trigger(parser: &mut Parser<'_>, or_replace: bool, is_constraint: bool) -> Parse<CreateTrigger> {
    let name = identifier(parser)?;
    let timing = if is_constraint {
        expect(parser, "AFTER")?;
        Timing::After
    } else if word(parser, "BEFORE") {
        Timing::Before
    } else if word(parser, "AFTER") {
        Timing::After
    } else {
        expect(parser, "INSTEAD")?;
        expect(parser, "OF")?;
        Timing::InsteadOf
    };
    let (events, columns) = events(parser)?;
    expect(parser, "ON")?;
    let table = parser.parse_object_name(false)?;
    let referenced = (is_constraint && word(parser, "FROM")).then(|| parser.parse_object_name(false)).transpose()?;
    let options = options(parser, is_constraint)?;
    let mut each_row = is_constraint;
    if is_constraint {
        ["FOR", "EACH", "ROW"].into_iter().try_for_each(|wanted| expect(parser, wanted))?;
    } else if word(parser, "FOR") {
        word(parser, "EACH");
        each_row = word(parser, "ROW");
        if !each_row {
            expect(parser, "STATEMENT")?;
        }
    }
    let condition = match word(parser, "WHEN") {
        true => {
            parser.expect_token(&Token::LParen)?;
            Some(condition(parser)?)
        }
        false => None,
    };
    expect(parser, "EXECUTE")?;
    if !word(parser, "FUNCTION") {
        expect(parser, "PROCEDURE")?;
    }
    let function = parser.parse_object_name(false)?;
    parser.expect_token(&Token::LParen)?;
    let arguments = match parser.peek_token().token {
        Token::RParen => Vec::new(),
        _ => list(parser, |parser| {
            Ok(match parser.next_token().token {
                Token::SingleQuotedString(text) => text,
                other => other.to_string(),
            })
        })?,
    };
    parser.expect_token(&Token::RParen)?;
    Ok(CreateTrigger {
        name,
        or_replace,
        table,
        referenced,
        timing,
        events,
        columns,
        each_row,
        condition,
        function,
        arguments,
        options,
    })
}

/// The events, and the columns of `UPDATE OF`.
fn events(parser: &mut Parser<'_>) -> Parse<(Vec<Event>, Vec<String>)> {
    let (mut events, mut columns) = (Vec::new(), Vec::new());
    loop {
        let token = parser.next_token();
        events.push(match token.token.to_string().to_uppercase().as_str() {
            "INSERT" => Event::Insert,
            "DELETE" => Event::Delete,
            "TRUNCATE" => Event::Truncate,
            "UPDATE" => {
                if word(parser, "OF") {
                    columns = list(parser, identifier)?;
                }
                Event::Update
            }
            _ => return parser.expected("INSERT, UPDATE, DELETE or TRUNCATE", token),
        });
        if events.split_last().is_some_and(|(last, earlier)| earlier.contains(last)) {
            return parser.expected("each event once", token);
        }
        if !word(parser, "OR") {
            break;
        }
    }
    Ok((events, columns))
}

fn options(parser: &mut Parser<'_>, is_constraint: bool) -> Parse<TriggerOptions> {
    let mut options = TriggerOptions { is_constraint, ..TriggerOptions::default() };
    if is_constraint {
        options.deferrable = super::table::deferrable(parser.parse_constraint_characteristics()?.as_ref());
    } else if word(parser, "REFERENCING") {
        loop {
            let name = if options.old_table.is_none() && words(parser, &["OLD", "TABLE"]) {
                &mut options.old_table
            } else if options.new_table.is_none() && words(parser, &["NEW", "TABLE"]) {
                &mut options.new_table
            } else {
                break;
            };
            word(parser, "AS");
            *name = Some(identifier(parser)?);
        }
    }
    Ok(options)
}

/// The condition up to its closing parenthesis. `old.*` is the old row as one value.
fn condition(parser: &mut Parser<'_>) -> Parse<String> {
    let mut tokens: Vec<TokenWithSpan> = Vec::new();
    let mut open = 1usize;
    loop {
        let token = parser.next_token();
        match token.token {
            Token::LParen => open += 1,
            Token::RParen => open -= 1,
            Token::EOF => return parser.expected("a closing parenthesis", token),
            Token::Mul if tokens.last().is_some_and(|last| last.token == Token::Period) => {
                tokens.pop();
                continue;
            }
            _ => {}
        }
        if open == 0 {
            break;
        }
        tokens.push(token);
    }
    let mut inner = super::parser(tokens);
    let condition = inner.parse_expr().and_then(super::depth::checked)?.to_string();
    inner.expect_token(&Token::EOF)?;
    Ok(condition)
}
