//! The words and signs of a path.

use crate::{
    error::{Result, SqlError, SqlState},
    types::Numeric,
};

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Token {
    /// A word; those that mean something count whatever their case.
    Word(String),
    String(String),
    Variable(String),
    /// Digits only.
    Integer(Numeric),
    Number(Numeric),
    Sign(&'static str),
    End,
}

/// Longer ones before their beginnings.
const SIGNS: &[&str] = &[
    "&&", "||", "**", "==", "<=", ">=", "<>", "!=", "!", "<", ">", "?", "%", "$", ".", "[", "]", "{", "}", "(", ")",
    "|", "&", "=", "@", "#", ",", "*", ":", "-", "+", "/",
];

pub(super) struct Lexer<'t> {
    rest: &'t str,
    /// What an error shows: the token read last. PostgreSQL shows nothing of a word, which ends with what is behind it.
    pub shown: &'t str,
}

fn is_blank(c: char) -> bool {
    matches!(c, ' ' | '\t' | '\n' | '\r' | '\x0c')
}

/// Whether a character may stand in a word without an escape.
fn is_plain(c: char) -> bool {
    !is_blank(c) && !matches!(c, '\\' | '"') && !SIGNS.iter().any(|sign| sign.starts_with(c))
}

impl<'t> Lexer<'t> {
    pub fn new(text: &'t str) -> Lexer<'t> {
        Lexer { rest: text, shown: "" }
    }

    pub fn error(&self, what: &str) -> SqlError {
        let place = match self.shown {
            "" => "at end of jsonpath input".to_owned(),
            shown => format!("at or near \"{shown}\" of jsonpath input"),
        };
        SqlError::new(SqlState::SYNTAX_ERROR, format!("{what} {place}"))
    }

    /// Takes so many bytes.
    fn take(&mut self, length: usize) -> &'t str {
        let (taken, rest) = self.rest.split_at(length);
        (self.rest, self.shown) = (rest, taken);
        taken
    }

    pub fn next(&mut self) -> Result<Token> {
        self.skip_blanks()?;
        self.shown = "";
        let rest = self.rest;
        let Some(first) = rest.chars().next() else { return Ok(Token::End) };
        let digit_follows = rest[first.len_utf8()..].starts_with(|c: char| c.is_ascii_digit());
        match first {
            '"' => {
                self.take(1);
                self.quoted().map(Token::String)
            }
            '$' if rest[1..].starts_with('"') => {
                self.take(2);
                self.quoted().map(Token::Variable)
            }
            '$' if rest[1..].starts_with(is_plain) => {
                let length = 1 + plain_length(&rest[1..]);
                Ok(Token::Variable(self.take(length)[1..].to_owned()))
            }
            '0'..='9' => self.number(),
            '.' if digit_follows => self.number(),
            _ => match SIGNS.iter().find(|sign| rest.starts_with(**sign)) {
                Some(sign) => {
                    self.take(sign.len());
                    Ok(Token::Sign(sign))
                }
                None => self.word(),
            },
        }
    }

    fn skip_blanks(&mut self) -> Result<()> {
        loop {
            self.rest = self.rest.trim_start_matches(is_blank);
            let Some(comment) = self.rest.strip_prefix("/*") else { return Ok(()) };
            let Some(end) = comment.find("*/") else {
                self.shown = "";
                return Err(self.error("unexpected end of comment"));
            };
            self.rest = &comment[end + 2..];
        }
    }

    fn number(&mut self) -> Result<Token> {
        let bytes = self.rest.as_bytes();
        let digits = |from: usize| bytes[from..].iter().take_while(|byte| byte.is_ascii_digit()).count();
        // A zero stands alone.
        let mut end = if bytes[0] == b'0' { 1 } else { digits(0) };
        let mut is_integer = true;
        if bytes.get(end) == Some(&b'.') {
            is_integer = false;
            end += 1 + digits(end + 1);
        }
        if let Some(b'e' | b'E') = bytes.get(end) {
            let sign = usize::from(matches!(bytes.get(end + 1), Some(b'+' | b'-')));
            let exponent = digits(end + 1 + sign);
            if exponent > 0 {
                is_integer = false;
                end += 1 + sign + exponent;
            } else if sign > 0 {
                self.take(end + 2);
                return Err(self.error("invalid numeric literal"));
            }
        }
        if let Some(junk) = self.rest[end..].chars().next().filter(|c| is_plain(*c)) {
            self.take(end + junk.len_utf8());
            return Err(self.error("trailing junk after numeric literal"));
        }
        let number = Numeric::parse(self.take(end))?;
        Ok(if is_integer { Token::Integer(number) } else { Token::Number(number) })
    }

    fn word(&mut self) -> Result<Token> {
        let mut word = String::new();
        loop {
            let plain = plain_length(self.rest);
            word.push_str(self.take(plain));
            if !self.rest.starts_with('\\') {
                break;
            }
            self.escape(&mut word)?;
        }
        let blanks = self.rest.len() - self.rest.trim_start_matches(is_blank).len();
        self.shown = &self.rest[..blanks];
        Ok(Token::Word(word))
    }

    /// What stands in quotes, the first of which is taken.
    fn quoted(&mut self) -> Result<String> {
        let mut text = String::new();
        loop {
            let plain = self.rest.find(['"', '\\']).unwrap_or(self.rest.len());
            text.push_str(self.take(plain));
            match self.rest.chars().next() {
                Some('"') => {
                    self.take(1);
                    return Ok(text);
                }
                Some(_) => self.escape(&mut text)?,
                None => {
                    self.shown = "";
                    return Err(self.error("unexpected end of quoted string"));
                }
            }
        }
    }

    /// Takes an escape, or all in a row that are numbers of characters.
    fn escape(&mut self, out: &mut String) -> Result<()> {
        let after = &self.rest[1..];
        let decoded = match after.chars().next() {
            None => {
                self.take(1);
                return Err(self.error("unexpected end after backslash"));
            }
            Some('u') => return self.unicode(out),
            Some('x') => {
                let digits = after[1..].bytes().take(2).take_while(u8::is_ascii_hexdigit).count();
                let digits = &self.take(2 + digits)[2..];
                if digits.len() < 2 {
                    return Err(self.error("invalid hex character sequence"));
                }
                return push_code(u32::from_str_radix(digits, 16).unwrap_or(0), out);
            }
            Some('b') => '\x08',
            Some('f') => '\x0c',
            Some('n') => '\n',
            Some('r') => '\r',
            Some('t') => '\t',
            Some('v') => '\x0b',
            Some(other) => other,
        };
        self.take(1 + after.chars().next().map_or(0, char::len_utf8));
        out.push(decoded);
        Ok(())
    }

    fn unicode(&mut self, out: &mut String) -> Result<()> {
        let mut high: Option<u32> = None;
        while self.rest.starts_with("\\u") {
            let after = &self.rest[2..];
            let in_braces = after.starts_with('{');
            let digits = after[usize::from(in_braces)..].bytes().take(if in_braces { 6 } else { 4 });
            let count = digits.take_while(u8::is_ascii_hexdigit).count();
            let valid = if in_braces { count > 0 && after[1 + count..].starts_with('}') } else { count == 4 };
            let taken = self.take(2 + count + usize::from(in_braces));
            if !valid {
                return Err(self.error("invalid unicode sequence"));
            }
            let code = u32::from_str_radix(&taken[2 + usize::from(in_braces)..], 16).unwrap_or(0);
            self.rest = &self.rest[usize::from(in_braces)..];
            match (high.take(), code) {
                (None, 0xd800..0xdc00) => high = Some(code),
                (Some(_), 0xd800..0xdc00) => {
                    return Err(malformed("Unicode high surrogate must not follow a high surrogate."));
                }
                (Some(high), 0xdc00..0xe000) => {
                    push_code(0x10000 + ((high - 0xd800) << 10) + (code - 0xdc00), out)?;
                }
                (Some(_), _) | (None, 0xdc00..0xe000) => return Err(malformed(LOW_SURROGATE)),
                (None, code) => push_code(code, out)?,
            }
        }
        if high.is_some() { Err(malformed(LOW_SURROGATE)) } else { Ok(()) }
    }
}

const LOW_SURROGATE: &str = "Unicode low surrogate must follow a high surrogate.";

fn plain_length(text: &str) -> usize {
    text.find(|c| !is_plain(c)).unwrap_or(text.len())
}

pub(super) const MALFORMED: &str = "invalid input syntax for type jsonpath";

fn malformed(detail: &str) -> SqlError {
    SqlError::new(SqlState::INVALID_TEXT_REPRESENTATION, MALFORMED).detail(detail)
}

fn push_code(code: u32, out: &mut String) -> Result<()> {
    if code == 0 {
        return Err(SqlError::new(SqlState::UNTRANSLATABLE_CHARACTER, "unsupported Unicode escape sequence")
            .detail("\\u0000 cannot be converted to text."));
    }
    out.push(char::from_u32(code).ok_or_else(|| SqlError::new(SqlState::SYNTAX_ERROR, "invalid Unicode code point"))?);
    Ok(())
}
