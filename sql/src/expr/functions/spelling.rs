//! Reading what SQL spells in a way of its own: qualified identifiers and Unicode escapes.

use crate::{
    error::{Result, SqlError, SqlState},
    expr::function::{Registry, define},
    types::{Array, DataType, Value, limit::check_items},
};

pub(super) fn register(registry: &mut Registry) {
    define!(registry, "parse_ident(text) text[]", |_, text: &str| parse_ident(text, true));
    define!(registry, "parse_ident(text, bool) text[]", |_, text: &str, is_strict: bool| parse_ident(text, is_strict));
    define!(registry, "unistr(text) text", |_, text: &str| unistr(text));
}

fn parse_ident(text: &str, is_strict: bool) -> Result<Array> {
    let invalid =
        || SqlError::new(SqlState::INVALID_PARAMETER_VALUE, format!("string is not a valid identifier: \"{text}\""));
    let (mut values, mut rest) = (Vec::new(), text);
    loop {
        let (name, after) = take_identifier(rest.trim_start()).ok_or_else(invalid)?;
        check_items(values.len() + 1)?;
        values.push(Value::text(name));
        match after.trim_start().strip_prefix('.') {
            Some(next) => rest = next,
            None if is_strict && !after.trim().is_empty() => return Err(invalid()),
            None => return Ok(Array::new(DataType::TEXT, values)),
        }
    }
}

fn take_identifier(text: &str) -> Option<(String, &str)> {
    let is_letter = |c: char| c.is_ascii_alphabetic() || c == '_' || !c.is_ascii();
    if text.starts_with(is_letter) {
        let (name, rest) =
            text.split_at(text.find(|c: char| !is_letter(c) && !c.is_ascii_digit() && c != '$').unwrap_or(text.len()));
        return Some((name.to_ascii_lowercase(), rest));
    }
    let mut rest = text;
    while let Some(quoted) = rest.strip_prefix('"') {
        rest = quoted.split_once('"')?.1;
    }
    let name = text.get(1..(text.len() - rest.len()).checked_sub(1)?).filter(|name| !name.is_empty())?;
    Some((name.replace("\"\"", "\""), rest))
}

fn unistr(mut text: &str) -> Result<String> {
    // UTF-16, so that two escapes can be the halves of one character.
    let mut units = Vec::new();
    while let Some((plain, escape)) = text.split_once('\\') {
        units.extend(plain.encode_utf16());
        let (start, end) = match escape.as_bytes().first() {
            Some(b'\\') => (1, 1),
            Some(b'u') => (1, 5),
            Some(b'+') => (1, 7),
            Some(b'U') => (1, 9),
            _ => (0, 4),
        };
        let digits = escape
            .get(start..end)
            .filter(|digits| digits.bytes().all(|byte| byte.is_ascii_hexdigit()))
            .ok_or_else(|| SqlError::new(SqlState::SYNTAX_ERROR, "invalid Unicode escape"))?;
        let code = u32::from_str_radix(digits, 16).unwrap_or('\\'.into());
        match (u16::try_from(code), char::from_u32(code)) {
            (Ok(unit @ 1..), _) => units.push(unit),
            (Err(_), Some(character)) => units.extend_from_slice(character.encode_utf16(&mut [0; 2])),
            _ => {
                return Err(SqlError::new(
                    SqlState::INVALID_PARAMETER_VALUE,
                    format!("invalid Unicode code point: {code:04X}"),
                ));
            }
        }
        text = &escape[end..];
    }
    units.extend(text.encode_utf16());
    String::from_utf16(&units).map_err(|_| SqlError::new(SqlState::SYNTAX_ERROR, "invalid Unicode surrogate pair"))
}
