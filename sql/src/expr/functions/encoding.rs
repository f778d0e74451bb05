//! Text in other encodings than UTF-8, and in Unicode's normal forms.

use unicode_normalization::UnicodeNormalization;

use crate::{
    error::{Result, SqlError, SqlState},
    expr::function::{Registry, define},
    interrupt,
    types::{Encoding, limit::check_bytes},
};

pub(super) fn register(registry: &mut Registry) {
    define!(registry, "convert_from(bytea, name) text", |_, bytes: &[u8], from: &str| decode(bytes, from));
    define!(registry, "convert_to(text, name) bytea", |_, text: &str, to: &str| encode(text, to));
    define!(registry, "convert(bytea, name, name) bytea", |_, bytes: &[u8], from: &str, to: &str| encode(
        &decode(bytes, from)?,
        to
    ));
    define!(registry, "pg_client_encoding() name", |call| call.context.format().encoding.name()).stable();
    define!(registry, "pg_encoding_to_char(int4) name", |_, number: i32| Encoding::numbered(number)
        .map_or("", Encoding::name));
    define!(registry, "pg_char_to_encoding(name) int4", |_, name: &str| Encoding::named(name)
        .map_or(-1, Encoding::number));
    define!(registry, "normalize(text) text", |_, text: &str| normalize(text, "NFC"));
    define!(registry, "normalize(text, text) text", |_, text: &str, form: &str| normalize(text, form));
}

fn decode(bytes: &[u8], encoding: &str) -> Result<String> {
    let text = Encoding::required(encoding)?.decode(bytes)?;
    check_bytes(text.len())?;
    Ok(text.into_owned())
}

fn encode(text: &str, encoding: &str) -> Result<Vec<u8>> {
    Ok(Encoding::required(encoding)?.encode(text)?.into_owned())
}

fn normalize(text: &str, form: &str) -> Result<String> {
    let characters: Box<dyn Iterator<Item = char>> = match form.to_ascii_uppercase().as_str() {
        "NFC" => Box::new(text.nfc()),
        "NFD" => Box::new(text.nfd()),
        "NFKC" => Box::new(text.nfkc()),
        "NFKD" => Box::new(text.nfkd()),
        _ => {
            return Err(SqlError::new(
                SqlState::INVALID_PARAMETER_VALUE,
                format!("invalid normalization form: {form}"),
            ));
        }
    };
    let mut normal = String::new();
    for character in characters {
        interrupt::check()?;
        normal.push(character);
        check_bytes(normal.len())?;
    }
    Ok(normal)
}
