//! String constants that go on in a later line.
//!
//! `'a'` and `'b'` are one constant where nothing stands between them but spaces, comments to the end of a line and at least one
//! line break. On one line, and wherever the second is more than a plain string, they are an error.

use sqlparser::{
    ast,
    dialect::PostgreSqlDialect,
    tokenizer::{Token, TokenWithSpan, Tokenizer, Whitespace},
};

use super::{Source, near};
use crate::error::Result;

/// What stands between two tokens.
#[derive(Clone, Copy, Default)]
struct Gap {
    line_break: bool,
    /// A comment of the kind that also ends within a line.
    block_comment: bool,
}

/// The tokens without spaces and comments, and with the constants joined. Optimizer hints (`/*+ … */`) mean nothing here.
pub(super) fn joined(text: &str, tokens: Vec<TokenWithSpan>) -> Result<Vec<TokenWithSpan>> {
    let places = Source::new(text);
    let mut output: Vec<TokenWithSpan> = Vec::with_capacity(tokens.len());
    let mut gap = Gap::default();
    for token in tokens {
        match &token.token {
            Token::EOF => {}
            Token::Whitespace(Whitespace::Newline | Whitespace::SingleLineComment { .. }) => gap.line_break = true,
            Token::Whitespace(Whitespace::MultiLineComment(_)) => gap.block_comment = true,
            Token::Whitespace(Whitespace::Space | Whitespace::Tab) => {}
            _ => {
                let gap = std::mem::take(&mut gap);
                match output.last_mut() {
                    Some(last) if is_string(&last.token) && is_string(&token.token) => {
                        if !gap.line_break || gap.block_comment || !append(&places, last, &token) {
                            return Err(near(text, &token));
                        }
                    }
                    _ => output.push(token),
                }
            }
        }
    }
    Ok(output)
}

fn is_string(token: &Token) -> bool {
    matches!(
        token,
        Token::SingleQuotedString(_)
            | Token::EscapedStringLiteral(_)
            | Token::UnicodeStringLiteral(_)
            | Token::NationalStringLiteral(_)
            | Token::HexStringLiteral(_)
            | Token::SingleQuotedByteStringLiteral(_)
            | Token::DollarQuotedString(_)
    )
}

/// Makes one constant of two; false where they cannot be. What follows is read as the first is.
fn append(places: &Source<'_>, first: &mut TokenWithSpan, second: &TokenWithSpan) -> bool {
    let Token::SingleQuotedString(plain) = &second.token else { return false };
    let read_as = |prefix: &str| {
        let written = places.text.get(places.offset(second.span.start)..places.offset(second.span.end))?;
        let tokens = Tokenizer::new(&PostgreSqlDialect {}, &format!("{prefix}{written}")).tokenize().ok()?;
        match tokens.into_iter().next()? {
            Token::EscapedStringLiteral(text) | Token::UnicodeStringLiteral(text) => Some(text),
            _ => None,
        }
    };
    let (value, more) = match &mut first.token {
        Token::EscapedStringLiteral(value) => (value, read_as("E")),
        Token::UnicodeStringLiteral(value) => (value, read_as("U&")),
        Token::SingleQuotedString(value)
        | Token::NationalStringLiteral(value)
        | Token::HexStringLiteral(value)
        | Token::SingleQuotedByteStringLiteral(value) => (value, Some(plain.clone())),
        _ => return false,
    };
    let Some(more) = more else { return false };
    value.push_str(&more);
    first.span.end = second.span.end;
    true
}

/// Makes a literal with `''` or `\'` in its value one with escapes. Trees are printed to be kept, and the printer of plain literals
/// takes such quotes for escaped already: the value would lose one.
pub(super) fn keep_quotes(expr: &mut ast::Expr) {
    if let ast::Expr::Value(literal) | ast::Expr::TypedString(ast::TypedString { value: literal, .. }) = expr
        && let ast::Value::SingleQuotedString(text) | ast::Value::NationalStringLiteral(text) = &mut literal.value
        && (text.contains("''") || text.contains("\\'"))
    {
        literal.value = ast::Value::EscapedStringLiteral(std::mem::take(text));
    }
}
