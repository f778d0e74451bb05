//! Bytes beyond ASCII in `E'…'`, as in `E'\xc2\xa0'` and `E'\303\251'`. The tokenizer refuses them, as it takes each for a character.

use sqlparser::{
    dialect::PostgreSqlDialect,
    tokenizer::{Token, TokenWithSpan, Tokenizer},
};

use super::Source;
use crate::{error::Result, types::text::check_utf8};

/// The length of `\xc2` and of `\303`.
const ESCAPE_BYTES: usize = 4;

/// Returns the tokens of a text that the tokenizer has refused; `None` if such bytes were not the reason. Fails with 22021 if they
/// are not UTF-8.
pub(super) fn tokens_with_bytes(text: &str) -> Result<Option<Vec<TokenWithSpan>>> {
    let read = |text: &str| Tokenizer::new(&PostgreSqlDialect {}, text).tokenize_with_location().ok();
    // Digits in their places leave every token where it is. Those that had any are then read again, one by one.
    let masked = replaced(text, |_, output| output.resize(output.len() + ESCAPE_BYTES, b'0'));
    let Some(mut tokens) = std::str::from_utf8(&masked).ok().filter(|masked| *masked != text).and_then(read) else {
        return Ok(None);
    };
    let places = Source::new(text);
    for TokenWithSpan { token, span } in &mut tokens {
        let place = places.offset(span.start)..places.offset(span.end);
        let Some(written) = text.get(place.clone()).filter(|written| written.as_bytes() != &masked[place]) else {
            continue;
        };
        let again = match token {
            Token::EscapedStringLiteral(_) => read(check_utf8(&replaced(written, |byte, output| output.push(byte)))?),
            _ => read(written),
        };
        let Some(again) = again.and_then(|tokens| tokens.into_iter().next()) else { return Ok(None) };
        *token = again.token;
    }
    Ok(Some(tokens))
}

/// Returns a text in which `write` has replaced each escape of such a byte.
fn replaced(text: &str, write: impl Fn(u8, &mut Vec<u8>)) -> Vec<u8> {
    let number = |digits: &[u8], radix| {
        digits.iter().try_fold(0, |number, digit| Some(number * radix + char::from(*digit).to_digit(radix)?))
    };
    let (mut output, mut rest) = (Vec::with_capacity(text.len()), text.as_bytes());
    while let [first, ..] = rest {
        let value = match rest.get(..ESCAPE_BYTES) {
            Some([b'\\', b'x', digits @ ..]) => number(digits, 16),
            Some([b'\\', digits @ ..]) => number(digits, 8),
            _ => None,
        };
        // Of three octal digits only the lowest eight bits count.
        if let Some(byte) = value.map(|value| value as u8).filter(|byte| !byte.is_ascii()) {
            write(byte, &mut output);
            rest = &rest[ESCAPE_BYTES..];
        } else {
            let (kept, after) = rest.split_at(if *first == b'\\' { rest.len().min(2) } else { 1 });
            output.extend_from_slice(kept);
            rest = after;
        }
    }
    output
}
