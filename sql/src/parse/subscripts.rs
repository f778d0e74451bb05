//! Targets with subscripts, in `UPDATE … SET a[1].b = …` and `INSERT INTO t (a[1])`. The parser knows dotted names only, so the
//! subscripts go through it as text, in a second part of the name.

use sqlparser::{
    ast::{self, AccessExpr},
    tokenizer::{Token, TokenWithSpan},
};

use super::{conflict::text, rescue::is_word};
use crate::error::{Result, SqlError, SqlState};

/// Stands before that text.
const MARK: char = '\u{1}';

/// Returns the fields and subscripts that follow the column in a target.
pub(crate) fn indirection(target: &ast::ObjectName) -> Result<Vec<AccessExpr>> {
    let mut chain = Vec::new();
    for part in target.0.iter().skip(1).filter_map(ast::ObjectNamePart::as_ident) {
        match part
            .value
            .strip_prefix(MARK)
            .map(|text| super::parse_written_expression(&format!("(a){text}")))
            .transpose()?
        {
            Some(ast::Expr::CompoundFieldAccess { access_chain, .. }) => chain.extend(access_chain),
            Some(_) => return Err(SqlError::new(SqlState::SYNTAX_ERROR, "syntax error at or near \"[\"")),
            None => chain.push(AccessExpr::Dot(ast::Expr::Identifier(part.clone()))),
        }
    }
    Ok(chain)
}

/// Rewrites all such targets of a statement.
pub(super) fn rewrite(tokens: Vec<TokenWithSpan>) -> Vec<TokenWithSpan> {
    let changes = |token: &TokenWithSpan| is_word(token, "UPDATE") || is_word(token, "INSERT");
    let defines = tokens.first().is_some_and(|first| is_word(first, "CREATE") || is_word(first, "ALTER"));
    if defines || !tokens.iter().any(|token| token.token == Token::LBracket) || !tokens.iter().any(changes) {
        return tokens;
    }
    let mut output: Vec<TokenWithSpan> = Vec::with_capacity(tokens.len());
    let (mut rest, mut depth, mut is_target) = (&tokens[..], 0, false);
    // The depth of brackets at which a list of assignments has begun.
    let mut list = None;
    while let Some((token, tail)) = rest.split_first() {
        if is_target && token.token == Token::LBracket {
            let subscripts;
            (subscripts, rest) = rest.split_at(length_of_target(rest));
            let part = Token::make_word(&format!("{MARK}{}", text(subscripts)), Some('"'));
            output.extend([Token::Period, part].map(|made| TokenWithSpan { token: made, span: token.span }));
            continue;
        }
        depth = depth_after(depth, &token.token);
        let before = output.last();
        if is_word(token, "SET") {
            (list, is_target) = (Some(depth), true);
        } else if list > Some(depth) || list == Some(depth) && ends_list(before, token) {
            list = None;
        } else if list == Some(depth) && token.token == Token::Comma
            || is_word(token, "INTO") && before.is_some_and(changes)
        {
            is_target = true;
        }
        is_target &= !matches!(token.token, Token::Eq | Token::RParen)
            && !["SELECT", "VALUES", "WITH"].iter().any(|word| is_word(token, word));
        output.push(token.clone());
        rest = tail;
    }
    output
}

pub(super) fn depth_after(depth: usize, token: &Token) -> usize {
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

fn length_of_target(tokens: &[TokenWithSpan]) -> usize {
    position_outside(tokens, |token| matches!(token.token, Token::Eq | Token::Comma | Token::RParen))
        .unwrap_or(tokens.len())
}

/// Returns the position of the first token that passes the test and is within no brackets that open in `tokens`.
pub(super) fn position_outside(tokens: &[TokenWithSpan], test: impl Fn(&TokenWithSpan) -> bool) -> Option<usize> {
    let mut depth = 0;
    tokens.iter().position(|token| {
        let is_found = depth == 0 && test(token);
        depth = depth_after(depth, &token.token);
        is_found
    })
}
