//! `UPDATE … SET column[1]['a'] = value`: the parser has no such target. It reads `SET column = "[]"(value, 1, 'a')`, which the binder
//! takes for what it was (`bind::subscript`).

use sqlparser::tokenizer::{Token, TokenWithSpan, Word};

use super::rescue::is_word;

/// The name of the call that stands for an assignment to a part of a column.
pub(crate) const ASSIGNED_PART: &str = "[]";

/// Rewrites all such assignments of a statement.
pub(super) fn rewrite(tokens: Vec<TokenWithSpan>) -> Vec<TokenWithSpan> {
    let has_target = tokens.windows(2).any(|pair| pair[1].token == Token::LBracket)
        && tokens.iter().any(|token| is_word(token, "SET"))
        && tokens.iter().any(|token| is_word(token, "UPDATE"));
    if !has_target {
        return tokens;
    }
    let mut output = Vec::with_capacity(tokens.len() + 8);
    let mut rest = &tokens[..];
    // Brackets open where the list of assignments began; `None` outside of one.
    let (mut depth, mut list) = (0usize, None);
    while let Some((token, tail)) = rest.split_first() {
        let begins = output.last().is_some_and(|before: &TokenWithSpan| {
            list == Some(depth) && (is_word(before, "SET") || before.token == Token::Comma)
        });
        if let Some(length) = begins.then(|| assignment(rest, &mut output)).flatten() {
            rest = &rest[length..];
            continue;
        }
        depth = depth_after(depth, &token.token);
        if is_word(token, "SET") {
            list = Some(depth);
        } else if list == Some(depth) && ends_list(output.last(), token) {
            list = None;
        }
        output.push(token.clone());
        rest = tail;
    }
    output
}

fn depth_after(depth: usize, token: &Token) -> usize {
    match token {
        Token::LParen | Token::LBracket => depth + 1,
        Token::RParen | Token::RBracket => depth.saturating_sub(1),
        _ => depth,
    }
}

fn ends_list(before: Option<&TokenWithSpan>, token: &TokenWithSpan) -> bool {
    let is_test = before.is_some_and(|before| is_word(before, "DISTINCT"));
    is_word(token, "WHERE") || is_word(token, "RETURNING") || is_word(token, "FROM") && !is_test
}

/// Writes `column[…] = value` anew; how many tokens it had.
fn assignment(tokens: &[TokenWithSpan], output: &mut Vec<TokenWithSpan>) -> Option<usize> {
    let column = tokens.first().filter(|token| matches!(token.token, Token::Word(_)))?;
    let mut at = 1;
    let mut subscripts = Vec::new();
    while tokens.get(at)?.token == Token::LBracket {
        let length = length_to(&tokens[at + 1..], |_, token| token.token == Token::RBracket);
        subscripts.push(&tokens[at + 1..at + 1 + length]);
        at += length + 2;
    }
    let equals = tokens.get(at).filter(|token| token.token == Token::Eq && !subscripts.is_empty())?;
    let value = &tokens[at + 1..];
    let ends = |before: Option<&TokenWithSpan>, token: &TokenWithSpan| {
        matches!(token.token, Token::Comma | Token::RParen) || ends_list(before, token)
    };
    let length = length_to(value, ends);
    let sign = |token: Token| TokenWithSpan { token, span: equals.span };
    output.push(column.clone());
    output.push(equals.clone());
    let name = Word {
        value: ASSIGNED_PART.to_owned(),
        quote_style: Some('"'),
        keyword: sqlparser::keywords::Keyword::NoKeyword,
    };
    output.extend([sign(Token::Word(name)), sign(Token::LParen)]);
    output.extend_from_slice(&value[..length]);
    for subscript in subscripts {
        output.push(sign(Token::Comma));
        output.extend_from_slice(subscript);
    }
    output.push(sign(Token::RParen));
    Some(at + 1 + length)
}

/// Tokens up to the one outside of all brackets where something ends.
fn length_to(tokens: &[TokenWithSpan], ends: impl Fn(Option<&TokenWithSpan>, &TokenWithSpan) -> bool) -> usize {
    let mut depth = 0;
    for (index, token) in tokens.iter().enumerate() {
        let before = index.checked_sub(1).and_then(|before| tokens.get(before));
        if depth == 0 && ends(before, token) {
            return index;
        }
        depth = depth_after(depth, &token.token);
    }
    tokens.len()
}
