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
        _ if signed => required(parser).map(Some),
        _ => Ok(None),
    }
}
