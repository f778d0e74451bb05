//! The encodings of clients. Inside all text is UTF-8; it is translated where it comes in and where it leaves.

use std::borrow::Cow;

use super::{
    DataType,
    binary::{malformed, take},
    registry,
    text::check_utf8,
};
use crate::error::{Result, SqlError, SqlState};

/// The characters of WIN1252 from 0x80 on, where it differs from LATIN1; a NUL where it has none.
const WINDOWS: [char; 32] = [
    '€', '\0', '‚', 'ƒ', '„', '…', '†', '‡', 'ˆ', '‰', 'Š', '‹', 'Œ', '\0', 'Ž', '\0', '\0', '‘', '’', '“', '”', '•',
    '–', '—', '˜', '™', 'š', '›', 'œ', '\0', 'ž', 'Ÿ',
];
/// Each with its names, the one that is shown first, and PostgreSQL's number for it.
const KNOWN: [(Encoding, &[&str], i32); 4] = [
    (Encoding::Utf8, &["UTF8", "UNICODE"], 6),
    (Encoding::SqlAscii, &["SQL_ASCII"], 0),
    (Encoding::Latin1, &["LATIN1", "ISO88591"], 8),
    (Encoding::Win1252, &["WIN1252", "WINDOWS1252"], 24),
];
/// Arrays and records within each other in a binary value.
const DEPTH_MAX: usize = 100;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Encoding {
    #[default]
    Utf8,
    /// The client takes and gives the bytes as they are, which is UTF-8.
    SqlAscii,
    Latin1,
    Win1252,
}

impl Encoding {
    /// The encoding of this name, of which only letters and digits count, in either case.
    pub fn named(name: &str) -> Option<Encoding> {
        fn plain(name: &str) -> impl Iterator<Item = u8> {
            name.bytes().filter(u8::is_ascii_alphanumeric).map(|byte| byte.to_ascii_uppercase())
        }
        let found = KNOWN.iter().find(|(_, names, _)| names.iter().any(|known| plain(known).eq(plain(name))));
        found.map(|(encoding, ..)| *encoding)
    }

    /// As [`Encoding::named`]; 0A000 for any other name.
    pub fn required(name: &str) -> Result<Encoding> {
        Encoding::named(name).ok_or_else(|| SqlError::unsupported(format!("the encoding \"{name}\"")))
    }

    pub fn numbered(number: i32) -> Option<Encoding> {
        KNOWN.iter().find(|known| known.2 == number).map(|known| known.0)
    }

    pub fn name(self) -> &'static str {
        KNOWN[self as usize].1[0]
    }

    pub fn number(self) -> i32 {
        KNOWN[self as usize].2
    }

    /// Whether texts stay the bytes that they are.
    pub fn is_unchanged(self) -> bool {
        matches!(self, Encoding::Utf8 | Encoding::SqlAscii)
    }

    /// The text that these bytes are. 22021 if they are none, 22P05 for a byte that stands for no character.
    pub fn decode(self, bytes: &[u8]) -> Result<Cow<'_, str>> {
        if self.is_unchanged() {
            return check_utf8(bytes).map(Cow::Borrowed);
        }
        let character = |byte: &u8| match (self.character(*byte), byte) {
            (_, 0) => {
                let message = format!("invalid byte sequence for encoding \"{}\": 0x00", self.name());
                Err(SqlError::new(SqlState::CHARACTER_NOT_IN_REPERTOIRE, message))
            }
            ('\0', _) => Err(untranslatable(&[*byte], self, Encoding::Utf8)),
            (character, _) => Ok(character),
        };
        bytes.iter().map(character).collect()
    }

    /// The bytes of a text. 22P05 for a character that the encoding lacks.
    pub fn encode(self, text: &str) -> Result<Cow<'_, [u8]>> {
        if self.is_unchanged() || text.is_ascii() {
            return Ok(Cow::Borrowed(text.as_bytes()));
        }
        let lacking = |character: char| untranslatable(character.to_string().as_bytes(), Encoding::Utf8, self);
        text.chars().map(|character| self.byte(character).ok_or_else(|| lacking(character))).collect()
    }

    /// As [`Encoding::encode`], with a question mark for a character that the encoding lacks.
    pub fn encode_lossy(self, text: &str) -> Vec<u8> {
        match self.is_unchanged() {
            true => text.as_bytes().to_vec(),
            false => text.chars().map(|character| self.byte(character).unwrap_or(b'?')).collect(),
        }
    }

    /// Translates the texts within a value in binary format that a client has sent. 0A000 where the type does not allow it.
    pub fn decode_value(self, bytes: &[u8], ty: DataType) -> Result<Cow<'_, [u8]>> {
        self.translate(bytes, ty, &|text| Ok(self.decode(text)?.into_owned().into_bytes()))
    }

    /// The reverse of [`Encoding::decode_value`].
    pub fn encode_value(self, bytes: &[u8], ty: DataType) -> Result<Cow<'_, [u8]>> {
        self.translate(bytes, ty, &|text| Ok(self.encode(check_utf8(text)?)?.into_owned()))
    }

    fn translate<'b>(self, bytes: &'b [u8], ty: DataType, text: Translation<'_>) -> Result<Cow<'b, [u8]>> {
        if self.is_unchanged() { Ok(Cow::Borrowed(bytes)) } else { translated(bytes, ty, text, 0).map(Cow::Owned) }
    }

    fn character(self, byte: u8) -> char {
        match (self, byte) {
            (Encoding::Win1252, 0x80..0xa0) => WINDOWS[usize::from(byte - 0x80)],
            _ => char::from(byte),
        }
    }

    fn byte(self, character: char) -> Option<u8> {
        u8::try_from(character).into_iter().chain(0x80..0xa0).find(|byte| self.character(*byte) == character)
    }
}

/// What becomes of each text in a value.
type Translation<'t> = &'t dyn Fn(&[u8]) -> Result<Vec<u8>>;

/// A value in binary format with its texts translated.
fn translated(mut input: &[u8], ty: DataType, text: Translation<'_>, depth: usize) -> Result<Vec<u8>> {
    if depth > DEPTH_MAX {
        return Err(SqlError::unsupported("a binary value that is nested so deeply, in this encoding,"));
    }
    let mut output = Vec::with_capacity(input.len());
    let (input, out) = (&mut input, &mut output);
    // The type of all parts; the fields of a record have one each.
    let element = match (ty, ty.element()) {
        // The version before JSON is the same in all encodings.
        (DataType::BPCHAR | DataType::CITEXT | DataType::REFCURSOR | DataType::JSONB | DataType::JSONPATH, _) => {
            return text(input);
        }
        _ if registry::is_text_like(ty) || ty.is_enum() => return text(input),
        (DataType::HSTORE, _) => copy_number(input, out).map(|_| Some(DataType::TEXT))?,
        _ if ty.is_record() => copy_number(input, out).map(|_| None)?,
        (_, Some(element)) => {
            let dimensions = copy_number(input, out)? as usize;
            out.extend(take(input, 8 + 8 * dimensions)?);
            Some(element)
        }
        _ if matches!(ty, DataType::TSVECTOR | DataType::TSQUERY) || ty.user_kind().is_some() => {
            return Err(SqlError::unsupported(format!("the binary format of type {ty} in another encoding than UTF8")));
        }
        _ => return Ok(input.to_vec()),
    };
    while !input.is_empty() {
        let ty = element.map_or_else(|| copy_number(input, out).map(DataType), Ok)?;
        let at = out.len();
        // NULL has the length -1.
        if let Ok(length) = usize::try_from(copy_number(input, out)? as i32) {
            let part = translated(take(input, length)?, ty, text, depth + 1)?;
            out.truncate(at);
            out.extend(i32::try_from(part.len()).map_err(|_| malformed())?.to_be_bytes());
            out.extend(part);
        }
    }
    Ok(output)
}

/// Moves a number of four bytes from `input` to `output`, and returns it.
fn copy_number(input: &mut &[u8], output: &mut Vec<u8>) -> Result<u32> {
    let (number, rest) = input.split_first_chunk::<4>().ok_or_else(malformed)?;
    output.extend(number);
    *input = rest;
    Ok(u32::from_be_bytes(*number))
}

fn untranslatable(character: &[u8], from: Encoding, to: Encoding) -> SqlError {
    let bytes: Vec<String> = character.iter().map(|byte| format!("0x{byte:02x}")).collect();
    let (bytes, from, to) = (bytes.join(" "), from.name(), to.name());
    let message =
        format!("character with byte sequence {bytes} in encoding \"{from}\" has no equivalent in encoding \"{to}\"");
    SqlError::new(SqlState("22P05"), message)
}
