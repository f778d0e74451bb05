//! Clauses on how tables and indexes are stored, which dumps and generated scripts are full of.
//!
//! | PostgreSQL | parsed as |
//! |---|---|
//! | `WITH (toast.a = 1, b)` | `WITH ("toast.a" = '1', "b" = 'true')` |
//! | `UNIQUE (a) WITH (b = 1)` | `UNIQUE (a) COMMENT 'b=1'` |
//! | `[USING INDEX] TABLESPACE pg_default`, `USING heap` | nothing: there is no other |

use sqlparser::{
    ast,
    tokenizer::{Token, TokenWithSpan},
};

use super::{
    rescue::{is_word, starts},
    spellings::is_one_of,
};
use crate::{
    error::{Result, SqlError, SqlState},
    names::fold,
};

/// Returns the tokens of a statement with these clauses rewritten.
pub(super) fn rewrite(tokens: Vec<TokenWithSpan>) -> Result<Vec<TokenWithSpan>> {
    let defines = |token: &TokenWithSpan| is_one_of(token, &["TABLE", "INDEX", "MATERIALIZED"]);
    let alters = starts(&tokens, &["ALTER", "TABLE"]);
    if !(alters || starts(&tokens, &["CREATE"]) && tokens.iter().take(4).any(defines)) {
        return Ok(tokens);
    }
    let (mut output, mut rest, mut depth) = (Vec::<TokenWithSpan>::with_capacity(tokens.len()), &tokens[..], 0_usize);
    while let Some(token) = rest.first() {
        if depth == 0 && !alters && is_one_of(token, &["AS", "WHERE"]) {
            break;
        }
        // Elsewhere these words may be names.
        let is_behind_head =
            depth == 0 && !alters && output.len() > 2 && !is_one_of(&output[output.len() - 1], &["ON", "EXISTS"]);
        let length = if starts(rest, &["USING", "INDEX", "TABLESPACE"]) && rest.len() > 3 {
            must_be_default(&rest[3]).map(|()| 4)?
        } else if is_behind_head && is_word(token, "TABLESPACE") && rest.get(1).is_some_and(is_tablespace) {
            must_be_default(&rest[1]).map(|()| 2)?
        } else if is_behind_head && starts(rest, &["USING", "heap"]) {
            2
        } else if let Some((options, length)) = options(rest) {
            push_options(&mut output, &options, token, alters || depth > 0);
            length
        } else {
            depth = (depth + usize::from(token.token == Token::LParen))
                .saturating_sub(usize::from(token.token == Token::RParen));
            output.push(token.clone());
            1
        };
        rest = &rest[length..];
    }
    output.extend_from_slice(rest);
    Ok(output)
}

fn is_tablespace(token: &TokenWithSpan) -> bool {
    matches!(token.token, Token::Word(_)) && !is_one_of(token, &["ON", "AS", "USING", "WITH"])
}

fn must_be_default(tablespace: &TokenWithSpan) -> Result<()> {
    must_be_default_tablespace(&name(tablespace).unwrap_or_default())
}

pub(crate) fn must_be_default_tablespace(name: &str) -> Result<()> {
    if name == "pg_default" {
        return Ok(());
    }
    Err(SqlError::new(SqlState::UNDEFINED_OBJECT, format!("tablespace \"{name}\" does not exist")))
}

fn name(token: &TokenWithSpan) -> Option<String> {
    let Token::Word(word) = &token.token else { return None };
    Some(fold(&word.to_ident(token.span)))
}

/// Reads `WITH (…)` from the beginning of the tokens: the options, and the number of their tokens.
fn options(tokens: &[TokenWithSpan]) -> Option<(Vec<(String, String)>, usize)> {
    if !is_word(tokens.first()?, "WITH") || tokens.get(1)?.token != Token::LParen {
        return None;
    }
    let end = tokens.iter().position(|token| token.token == Token::RParen)?;
    let part = |token: &TokenWithSpan| match &token.token {
        Token::SingleQuotedString(text) => text.clone(),
        other => name(token).unwrap_or_else(|| other.to_string()),
    };
    let option = |item: &[TokenWithSpan]| {
        let mut sides =
            item.splitn(2, |token| token.token == Token::Eq).map(|side| side.iter().map(part).collect::<String>());
        (sides.next().unwrap_or_default(), sides.next().unwrap_or_else(|| "true".to_owned()))
    };
    Some((tokens[2..end].split(|token| token.token == Token::Comma).map(option).collect(), end + 1))
}

fn push_options(output: &mut Vec<TokenWithSpan>, options: &[(String, String)], with: &TokenWithSpan, is_of_key: bool) {
    let mut push = |token| output.push(TokenWithSpan { token, span: with.span });
    if !is_of_key {
        push(with.token.clone());
    }
    for (position, (name, value)) in options.iter().enumerate() {
        let tokens = match is_of_key {
            true => vec![Token::make_keyword("COMMENT"), Token::SingleQuotedString(format!("{name}={value}"))],
            false => {
                let before = if position == 0 { Token::LParen } else { Token::Comma };
                vec![before, Token::make_word(name, Some('"')), Token::Eq, Token::SingleQuotedString(value.clone())]
            }
        };
        tokens.into_iter().for_each(&mut push);
    }
    if !is_of_key {
        push(Token::RParen);
    }
}

/// A parameter and its value; `None` resets it.
pub type Parameter = (String, Option<String>);

fn parameter(name: &ast::Ident, value: &ast::Expr) -> Parameter {
    (fold(name), Some(value.to_string().trim_matches('\'').to_owned()))
}

/// The parameters of a table or a view, from what the parser has read.
pub(crate) fn of_relation(options: &ast::CreateTableOptions) -> Result<Vec<Parameter>> {
    let read = |option: &ast::SqlOption| match option {
        ast::SqlOption::KeyValue { key, value } => Ok(parameter(key, value)),
        other => Err(SqlError::unsupported(format!("the option {other}"))),
    };
    match options {
        ast::CreateTableOptions::None => Ok(Vec::new()),
        ast::CreateTableOptions::With(options) => options.iter().map(read).collect(),
        other => Err(SqlError::unsupported(format!("the option {other}"))),
    }
}

/// The same of an index.
pub(crate) fn of_index(options: &[ast::Expr]) -> Vec<Parameter> {
    let read = |option: &ast::Expr| match option {
        ast::Expr::BinaryOp { left, right, .. } => match &**left {
            ast::Expr::Identifier(name) => Some(parameter(name, right)),
            _ => None,
        },
        _ => None,
    };
    options.iter().filter_map(read).collect()
}

/// The same of a primary or unique key.
pub(crate) fn of_key(options: &[ast::IndexOption]) -> Vec<Parameter> {
    let read = |option: &ast::IndexOption| match option {
        ast::IndexOption::Comment(text) => of_comment(text),
        _ => None,
    };
    options.iter().filter_map(read).collect()
}

/// One parameter of a key, from the comment that it was rewritten to.
pub(crate) fn of_comment(text: &str) -> Option<Parameter> {
    text.split_once('=').map(|(name, value)| (name.to_owned(), Some(value.to_owned())))
}
