//! FETCH and MOVE with all that may be left out of them: the parser asks for a FROM, and for a number behind FORWARD.

use sqlparser::{
    ast::{self, FetchDirection},
    parser::{Parser, ParserError},
    tokenizer::Token,
};

use super::{
    own::{OwnStatement, Read},
    roles::word,
};

/// Where a cursor goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Motion {
    /// Over so many rows, each of which is fetched; backward if negative.
    Over(i64),
    /// To one row, counted from the current one.
    Relative(i64),
    /// To one row, counted from the first or, if negative, from the last.
    Absolute(i64),
}

impl Motion {
    pub fn of(direction: &FetchDirection) -> Motion {
        let number = |limit: &ast::ValueWithSpan| match &limit.value {
            // What is too great lies beyond all rows.
            ast::Value::Number(digits, _) => digits.parse::<f64>().map_or(0, |number| number as i64),
            _ => 0,
        };
        match direction {
            FetchDirection::Next | FetchDirection::Forward { limit: None } => Motion::Over(1),
            FetchDirection::Prior | FetchDirection::Backward { limit: None } => Motion::Over(-1),
            FetchDirection::Count { limit } | FetchDirection::Forward { limit: Some(limit) } => {
                Motion::Over(number(limit))
            }
            FetchDirection::Backward { limit: Some(limit) } => Motion::Over(number(limit).saturating_neg()),
            FetchDirection::All | FetchDirection::ForwardAll => Motion::Over(i64::MAX),
            FetchDirection::BackwardAll => Motion::Over(i64::MIN),
            FetchDirection::First => Motion::Absolute(1),
            FetchDirection::Last => Motion::Absolute(-1),
            FetchDirection::Absolute { limit } => Motion::Absolute(number(limit)),
            FetchDirection::Relative { limit } => Motion::Relative(number(limit)),
        }
    }

    /// The first and the last position that is fetched, from `current` among rows 1 to `len`. They may lie outside.
    pub fn positions(self, current: i64, len: i64) -> (i64, i64) {
        match self {
            Motion::Over(rows) => (current + rows.signum(), current.saturating_add(rows)),
            Motion::Relative(rows) => (current.saturating_add(rows), current.saturating_add(rows)),
            Motion::Absolute(row @ ..0) => (len + 1 + row, len + 1 + row),
            Motion::Absolute(row) => (row, row),
        }
    }
}

/// Reads the statement if it is one of these; the parser is left behind it.
pub(super) fn read(parser: &mut Parser<'_>) -> Option<Result<Read, ParserError>> {
    let moves = word(parser, "MOVE");
    if !moves && !word(parser, "FETCH") {
        return None;
    }
    Some(place(parser).map(|(direction, name)| match moves {
        true => Read::Own(OwnStatement::Move { name, direction }),
        false => Read::Sql(ast::Statement::Fetch { name, direction, position: ast::FetchPosition::From, into: None }),
    }))
}

/// Where to, and the cursor.
fn place(parser: &mut Parser<'_>) -> Result<(FetchDirection, ast::Ident), ParserError> {
    // Words of the syntax can be names as well: one that stands alone is.
    let alone = parser.peek_nth_token_ref(1).token == Token::EOF;
    let direction = if alone { FetchDirection::Next } else { direction(parser)? };
    let _ = word(parser, "FROM") || word(parser, "IN");
    Ok((direction, parser.parse_identifier()?))
}

fn direction(parser: &mut Parser<'_>) -> Result<FetchDirection, ParserError> {
    Ok(if word(parser, "PRIOR") {
        FetchDirection::Prior
    } else if word(parser, "FIRST") {
        FetchDirection::First
    } else if word(parser, "LAST") {
        FetchDirection::Last
    } else if word(parser, "ABSOLUTE") {
        FetchDirection::Absolute { limit: required(parser)? }
    } else if word(parser, "RELATIVE") {
        FetchDirection::Relative { limit: required(parser)? }
    } else if word(parser, "ALL") {
        FetchDirection::All
    } else if word(parser, "FORWARD") {
        if word(parser, "ALL") { FetchDirection::ForwardAll } else { FetchDirection::Forward { limit: count(parser)? } }
    } else if word(parser, "BACKWARD") {
        if word(parser, "ALL") {
            FetchDirection::BackwardAll
        } else {
            FetchDirection::Backward { limit: count(parser)? }
        }
    } else if let Some(limit) = count(parser)? {
        FetchDirection::Count { limit }
    } else {
        word(parser, "NEXT");
        FetchDirection::Next
    })
}

fn required(parser: &mut Parser<'_>) -> Result<ast::ValueWithSpan, ParserError> {
    match count(parser)? {
        Some(number) => Ok(number),
        None => {
            let token = parser.peek_token();
            parser.expected("a number", token)
        }
    }
}

/// A whole number with its sign, if one comes next.
fn count(parser: &mut Parser<'_>) -> Result<Option<ast::ValueWithSpan>, ParserError> {
    let minus = parser.consume_token(&Token::Minus);
    let signed = minus || parser.consume_token(&Token::Plus);
    match parser.peek_token().token {
        Token::Number(digits, _) => {
            let span = parser.next_token().span;
            let digits = if minus { format!("-{digits}") } else { digits };
            Ok(Some(ast::Value::Number(digits, false).with_span(span)))
        }
        _ if signed => parser.expected("a number", parser.peek_token()),
        _ => Ok(None),
    }
}
