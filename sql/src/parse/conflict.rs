//! Targets of ON CONFLICT that are more than columns: `(lower(a)) WHERE b IS NULL`. The parser does not know them; their texts go
//! through it as the name of a constraint.

use sqlparser::tokenizer::{Token, TokenWithSpan};

use super::rescue::{is_word, starts};

/// Stands before each part of the name.
const KEY: char = '\u{1}';
const PREDICATE: char = '\u{2}';

/// What must be unique for a row to be in conflict.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConflictTarget {
    /// Columns and expressions, as text.
    pub keys: Vec<String>,
    /// Of the rows that a partial index has.
    pub predicate: Option<String>,
}

impl ConflictTarget {
    /// What the name of a constraint stands for, if it is none.
    pub(crate) fn of_name(name: &str) -> Option<ConflictTarget> {
        let rest = name.strip_prefix(KEY)?;
        let (keys, predicate) = match rest.split_once(PREDICATE) {
            Some((keys, predicate)) => (keys, Some(predicate.to_owned())),
            None => (rest, None),
        };
        Some(ConflictTarget { keys: keys.split(KEY).map(str::to_owned).collect(), predicate })
    }
}

/// Rewrites the target at the front of `tokens` where it is more than columns; how many tokens it had.
pub(super) fn rewrite(output: &mut Vec<TokenWithSpan>, tokens: &[TokenWithSpan]) -> Option<usize> {
    let first = tokens.first().filter(|token| token.token == Token::LParen)?;
    if output.len() < 2 || !starts(&output[output.len() - 2..], &["ON", "CONFLICT"]) {
        return None;
    }
    let mut depth = 0usize;
    let mut commas = vec![0];
    let close = tokens.iter().enumerate().find_map(|(at, token)| {
        match token.token {
            Token::LParen => depth += 1,
            Token::RParen => depth -= 1,
            Token::Comma if depth == 1 => commas.push(at),
            _ => {}
        }
        (depth == 0).then_some(at)
    })?;
    commas.push(close);
    let behind = &tokens[close + 1..];
    let predicate = if is_word(behind.first()?, "WHERE") {
        let ends = |pair: &[TokenWithSpan]| {
            is_word(&pair[0], "DO") && (is_word(&pair[1], "NOTHING") || is_word(&pair[1], "UPDATE"))
        };
        behind.windows(2).position(ends)?
    } else {
        0
    };
    let is_plain = |token: &TokenWithSpan| matches!(token.token, Token::Word(_) | Token::Comma);
    if predicate == 0 && tokens[1..close].iter().all(is_plain) {
        return None;
    }
    let mut name: String =
        commas.windows(2).flat_map(|pair| [KEY.to_string(), text(&tokens[pair[0] + 1..pair[1]])]).collect();
    if predicate > 0 {
        name.push(PREDICATE);
        name.push_str(&text(&behind[1..predicate]));
    }
    let made = |token| TokenWithSpan { token, span: first.span };
    output.extend(
        [Token::make_keyword("ON"), Token::make_keyword("CONSTRAINT"), Token::make_word(&name, Some('"'))].map(made),
    );
    Some(close + 1 + predicate)
}

pub(super) fn text(tokens: &[TokenWithSpan]) -> String {
    let one = |token: &TokenWithSpan| match &token.token {
        Token::SingleQuotedString(text) | Token::EscapedStringLiteral(text) => {
            format!("'{}'", text.replace('\'', "''"))
        }
        other => other.to_string(),
    };
    tokens.iter().map(one).collect::<Vec<String>>().join(" ")
}
