//! Text in other encodings than UTF-8, and in Unicode's normal forms.

use unicode_normalization::UnicodeNormalization;

use crate::{
    error::{Result, SqlError, SqlState},
    expr::function::{Registry, define},
    interrupt,
    types::{limit::check_bytes, text::check_utf8},
};

/// The characters of WIN1252 from 0x80 on, where it differs from LATIN1; a NUL where it has none.
const WINDOWS: &str = "€\0‚ƒ„…†‡ˆ‰Š‹Œ\0Ž\0\0‘’“”•–—˜™š›œ\0žŸ";
const UNTRANSLATABLE: SqlState = SqlState("22P05");

pub(super) fn register(registry: &mut Registry) {
    define!(registry, "convert_from(bytea, name) text", |_, bytes: &[u8], from: &str| decode(bytes, from));
    define!(registry, "convert_to(text, name) bytea", |_, text: &str, to: &str| encode(text, to));
    define!(registry, "convert(bytea, name, name) bytea", |_, bytes: &[u8], from: &str, to: &str| encode(
        &decode(bytes, from)?,
        to
    ));
    define!(registry, "normalize(text) text", |_, text: &str| normalize(text, "NFC"));
    define!(registry, "normalize(text, text) text", |_, text: &str, form: &str| normalize(text, form));
}

/// The character of each byte, or `None` for an encoding in which texts stay as they are.
fn characters(encoding: &str) -> Result<Option<Vec<char>>> {
    let name: String = encoding.chars().filter(char::is_ascii_alphanumeric).collect();
    let mut table: Vec<char> = match name.to_ascii_lowercase().as_str() {
        "utf8" | "unicode" | "sqlascii" => return Ok(None),
        "latin1" | "iso88591" | "win1252" | "windows1252" => (0..=u8::MAX).map(char::from).collect(),
        _ => return Err(SqlError::unsupported(format!("the encoding \"{encoding}\""))),
    };
    if name.ends_with("1252") {
        table[0x80..].iter_mut().zip(WINDOWS.chars()).for_each(|(place, character)| *place = character);
    }
    Ok(Some(table))
}

fn decode(bytes: &[u8], encoding: &str) -> Result<String> {
    let Some(table) = characters(encoding)? else { return check_utf8(bytes).map(str::to_owned) };
    if let Some(byte) = bytes.iter().find(|byte| table[usize::from(**byte)] == '\0') {
        let sequence = format!("0x{byte:02x}");
        return Err(match byte {
            0 => SqlError::new(
                SqlState("22021"),
                format!("invalid byte sequence for encoding \"{encoding}\": {sequence}"),
            ),
            _ => untranslatable(&sequence, encoding, "UTF8"),
        });
    }
    check_bytes(bytes.iter().map(|byte| table[usize::from(*byte)].len_utf8()).sum())?;
    Ok(bytes.iter().map(|byte| table[usize::from(*byte)]).collect())
}

fn encode(text: &str, encoding: &str) -> Result<Vec<u8>> {
    let Some(table) = characters(encoding)? else { return Ok(text.as_bytes().to_vec()) };
    let byte_of = |character: char| {
        interrupt::check()?;
        let same = Some(character as usize).filter(|at| table.get(*at) == Some(&character));
        same.or_else(|| table.iter().position(|known| *known == character)).map(|at| at as u8).ok_or_else(|| {
            let sequence: Vec<String> = character.to_string().bytes().map(|byte| format!("0x{byte:02x}")).collect();
            untranslatable(&sequence.join(" "), "UTF8", encoding)
        })
    };
    text.chars().map(byte_of).collect()
}

fn untranslatable(sequence: &str, from: &str, to: &str) -> SqlError {
    let message = format!(
        "character with byte sequence {sequence} in encoding \"{from}\" has no equivalent in encoding \"{to}\""
    );
    SqlError::new(UNTRANSLATABLE, message)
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
