//! Signs right behind an operator, as in `a>-1` and `list->-1`. The tokenizer takes them for its end; in PostgreSQL an operator ends in
//! `+` or `-` only if it has a character that the SQL standard has no use for.

use sqlparser::{
    ast::{Expr, UnaryOperator},
    dialect::PostgreSqlDialect,
    tokenizer::{Location, Span, Token, TokenWithSpan, Tokenizer},
};

/// The tokens, with such signs as tokens of their own.
pub(super) fn separated(tokens: Vec<TokenWithSpan>) -> Vec<TokenWithSpan> {
    if !tokens.iter().any(|token| joined_text(token).is_some()) {
        return tokens;
    }
    tokens.into_iter().flat_map(|token| parts(&token).unwrap_or_else(|| vec![token])).collect()
}

/// Puts parentheses where the printed text of a prefix operator could be read in another way: between two of them, which are printed
/// without a space so that `- -a` would be a comment; and in `@(a + b)`, for `dialect::KEPT`.
pub(super) fn keep_apart(expr: &mut Expr) {
    let Expr::UnaryOp { op, expr: operand } = expr else { return };
    if *op != UnaryOperator::Not && matches!(**operand, Expr::UnaryOp { .. } | Expr::BinaryOp { .. }) {
        let inner = std::mem::replace(&mut **operand, Expr::Tuple(Vec::new()));
        **operand = Expr::Nested(Box::new(inner));
    }
}

fn joined_text(token: &TokenWithSpan) -> Option<&str> {
    let Token::CustomBinaryOperator(text) = &token.token else { return None };
    (text.ends_with(['+', '-']) && text.chars().all(|c| "+-*/<>=".contains(c))).then_some(text)
}

fn parts(token: &TokenWithSpan) -> Option<Vec<TokenWithSpan>> {
    let text = joined_text(token)?;
    let (operator, signs) = text.split_at(text.trim_end_matches(['+', '-']).len());
    // These begin a comment, whose words have been read as tokens: better an error.
    if text.contains("--") {
        return None;
    }
    let at = |offset: usize| Location { column: token.span.start.column + offset as u64, ..token.span.start };
    let placed = |token, from, to| TokenWithSpan { token, span: Span::new(at(from), at(to)) };
    let operator_tokens = Tokenizer::new(&PostgreSqlDialect {}, operator).tokenize().ok()?;
    let signs = (operator.len()..).zip(signs.chars());
    let signs = signs.map(|(at, sign)| placed(if sign == '+' { Token::Plus } else { Token::Minus }, at, at + 1));
    Some(operator_tokens.into_iter().map(|token| placed(token, 0, operator.len())).chain(signs).collect())
}
