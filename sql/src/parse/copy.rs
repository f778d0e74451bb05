//! COPY. The parser knows neither its WHERE nor all options of the old syntax, nor those in any order: they are given to it in the
//! new syntax.

use sqlparser::{
    ast,
    parser::Parser,
    tokenizer::{Token, TokenWithSpan},
};

use super::{
    depth,
    own::Read,
    roles::{Parse, list, word, words},
    spellings::{is_one_of, placed},
    subscripts::{depth_after, position_outside},
};

/// Returns the text of the WHERE of a COPY. It is kept in the place of the rows, which never come with the statement.
pub(crate) fn copy_condition(statement: &ast::Statement) -> Option<&str> {
    if let ast::Statement::Copy { values, .. } = statement { values.first()?.as_deref() } else { None }
}

/// Reads a COPY from or to the client; `None` for one with a file. `tokens` are the whole statement.
pub(super) fn read(parser: &mut Parser<'_>, tokens: &[TokenWithSpan]) -> Option<Parse<Read>> {
    let direction = position_outside(tokens, is_direction)?;
    tokens.get(direction + 1).filter(|end| is_one_of(end, &["STDIN", "STDOUT"]))?;
    Some(with_client(parser).map(Read::Sql))
}

fn is_direction(token: &TokenWithSpan) -> bool {
    is_one_of(token, &["FROM", "TO"])
}

fn with_client(parser: &mut Parser<'_>) -> Parse<ast::Statement> {
    let mut tokens = take_through(parser, &|token, depth| depth == 0 && is_direction(token));
    tokens.push(parser.next_token());
    word(parser, "WITH");
    if parser.peek_token().token == Token::LParen {
        tokens.extend(take_through(parser, &|_, depth| depth == 0));
    } else {
        tokens.extend(old_options(parser)?);
    }
    let mut statement = super::parser(tokens).parse_statement().map(Box::new).and_then(depth::checked)?;
    if let ast::Statement::Copy { to: false, values, .. } = &mut *statement
        && word(parser, "WHERE")
    {
        *values = vec![Some(parser.parse_expr().and_then(depth::checked)?.to_string())];
    }
    Ok(*statement)
}

/// Takes tokens up to the first that passes the test, which also gets the number of brackets that are open behind it.
fn take_through(parser: &mut Parser<'_>, is_last: &dyn Fn(&TokenWithSpan, usize) -> bool) -> Vec<TokenWithSpan> {
    let (mut tokens, mut depth) = (Vec::new(), 0);
    while parser.peek_token().token != Token::EOF && !tokens.last().is_some_and(|last| is_last(last, depth)) {
        let token = parser.next_token();
        depth = depth_after(depth, &token.token);
        tokens.push(token);
    }
    tokens
}

/// Reads options in the old syntax, and returns their list in the new one.
fn old_options(parser: &mut Parser<'_>) -> Parse<Vec<TokenWithSpan>> {
    let (mut tokens, mut at) = (Vec::new(), parser.peek_token());
    while let Some(option) = old_option(parser)? {
        let before = if tokens.is_empty() { Token::LParen } else { Token::Comma };
        tokens.extend([before].into_iter().chain(option).map(|token| TokenWithSpan { token, span: at.span }));
        at = parser.peek_token();
    }
    if !tokens.is_empty() {
        tokens.extend(placed([Token::RParen], &at));
    }
    Ok(tokens)
}

fn old_option(parser: &mut Parser<'_>) -> Parse<Option<Vec<Token>>> {
    const FORCED: [(&[&str], &str); 3] = [
        (&["FORCE", "QUOTE"], "FORCE_QUOTE"),
        (&["FORCE", "NOT", "NULL"], "FORCE_NOT_NULL"),
        (&["FORCE", "NULL"], "FORCE_NULL"),
    ];
    let mut one_of =
        |names: &[&str]| names.iter().find(|name| word(parser, name)).map(|name| Token::make_keyword(name));
    if let Some(format) = one_of(&["BINARY", "CSV"]) {
        return Ok(Some(vec![Token::make_keyword("FORMAT"), format]));
    }
    if let Some(switch) = one_of(&["FREEZE", "HEADER"]) {
        return Ok(Some(vec![switch]));
    }
    if let Some(name) = one_of(&["DELIMITER", "NULL", "QUOTE", "ESCAPE", "ENCODING"]) {
        word(parser, "AS");
        return Ok(Some(vec![name, parser.next_token().token]));
    }
    let Some((_, name)) = FORCED.iter().find(|(written, _)| words(parser, written)) else { return Ok(None) };
    let mut tokens = vec![Token::make_keyword(name)];
    for column in list(parser, |parser| Ok(parser.next_token().token))? {
        tokens.extend([if tokens.len() == 1 { Token::LParen } else { Token::Comma }, column]);
    }
    tokens.push(Token::RParen);
    Ok(Some(tokens))
}
