//! Reads JSON, with PostgreSQL's errors: what is wrong, and the line up to there.

use super::{Container, DEPTH_MAX, Sink};
use crate::{
    error::{Result, SqlError, SqlState},
    interrupt,
};

/// Reads a text and tells a sink what is in it. Where escapes are not decoded, strings and keys are told empty, and an escape that
/// no text can hold (`\u0000`, half of a pair) passes. Errors: 22P02, 22P05.
pub(crate) fn parse(text: &str, decode: bool, sink: &mut dyn Sink) -> Result<()> {
    let mut parser = Parser { lexer: Lexer::new(text, decode), open: Vec::new(), sink };
    let mut token = parser.lexer.next()?;
    loop {
        if !parser.begin_value(&mut token)? {
            continue;
        }
        match parser.after_value()? {
            Some(next) => token = next,
            None => return Ok(()),
        }
    }
}

struct Parser<'t, 's> {
    lexer: Lexer<'t>,
    /// The containers around.
    open: Vec<Container>,
    sink: &'s mut dyn Sink,
}

impl Parser<'_, '_> {
    /// Takes a scalar or the beginning of a container. False when the first value within that comes next, which begins with
    /// `token` then.
    fn begin_value(&mut self, token: &mut Token) -> Result<bool> {
        match token {
            Token::Null => self.sink.null()?,
            Token::True => self.sink.bool(true)?,
            Token::False => self.sink.bool(false)?,
            Token::Number => self.sink.digits(self.lexer.token())?,
            Token::String => self.sink.string(&self.lexer.string)?,
            Token::Open(container) => {
                let container = *container;
                interrupt::check()?;
                if self.open.len() >= DEPTH_MAX {
                    return Err(SqlError::too_deep());
                }
                self.sink.begin(container)?;
                *token = self.lexer.next()?;
                if *token == Token::Close(container) {
                    self.sink.end()?;
                    return Ok(true);
                }
                self.open.push(container);
                if container == Container::Object {
                    *token = self.key(*token, "string or \"}\"")?;
                }
                return Ok(false);
            }
            _ => return Err(self.lexer.unexpected("JSON value")),
        }
        Ok(true)
    }

    /// Goes on behind a value: the token that the next one begins with, or none at the end of the text.
    fn after_value(&mut self) -> Result<Option<Token>> {
        loop {
            let token = self.lexer.next()?;
            match (self.open.last(), token) {
                (None, Token::End) => return Ok(None),
                (None, _) => return Err(self.lexer.unexpected("end of input")),
                (Some(container), Token::Close(closed)) if *container == closed => {
                    self.sink.end()?;
                    self.open.pop();
                }
                (Some(Container::Array), Token::Comma) => return self.lexer.next().map(Some),
                (Some(Container::Object), Token::Comma) => {
                    let token = self.lexer.next()?;
                    return self.key(token, "string").map(Some);
                }
                (Some(Container::Array), _) => return Err(self.lexer.unexpected("\",\" or \"]\"")),
                (Some(Container::Object), _) => return Err(self.lexer.unexpected("\",\" or \"}\"")),
            }
        }
    }

    /// Takes a key and its colon; the value begins with the token that is answered.
    fn key(&mut self, token: Token, expected: &str) -> Result<Token> {
        if token != Token::String {
            return Err(self.lexer.unexpected(expected));
        }
        self.sink.key(&self.lexer.string)?;
        if self.lexer.next()? != Token::Colon {
            return Err(self.lexer.unexpected("\":\""));
        }
        self.lexer.next()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Token {
    Open(Container),
    Close(Container),
    Comma,
    Colon,
    String,
    Number,
    True,
    False,
    Null,
    End,
}

struct Lexer<'t> {
    text: &'t str,
    decode: bool,
    /// The string read last, decoded.
    string: String,
    /// The token read last.
    start: usize,
    end: usize,
    /// The line that it stands in, from 1, and where that begins.
    line: usize,
    line_start: usize,
}

impl<'t> Lexer<'t> {
    fn new(text: &'t str, decode: bool) -> Lexer<'t> {
        Lexer { text, decode, string: String::new(), start: 0, end: 0, line: 1, line_start: 0 }
    }

    fn token(&self) -> &'t str {
        self.text.get(self.start..self.end).unwrap_or_default()
    }

    fn next(&mut self) -> Result<Token> {
        let bytes = self.text.as_bytes();
        while let Some(b' ' | b'\t' | b'\n' | b'\r') = bytes.get(self.end) {
            self.end += 1;
            if bytes[self.end - 1] == b'\n' {
                self.line += 1;
                self.line_start = self.end;
            }
        }
        self.start = self.end;
        let Some(first) = bytes.get(self.start) else { return Ok(Token::End) };
        let token = match first {
            b'{' => Token::Open(Container::Object),
            b'}' => Token::Close(Container::Object),
            b'[' => Token::Open(Container::Array),
            b']' => Token::Close(Container::Array),
            b',' => Token::Comma,
            b':' => Token::Colon,
            b'"' => return self.string().map(|()| Token::String),
            b'-' | b'0'..=b'9' => return self.number().map(|()| Token::Number),
            _ => return self.word(),
        };
        self.end += 1;
        Ok(token)
    }

    /// Letters, digits and all that is not ASCII: what stands together is reported as a whole.
    fn skip_word(&mut self) {
        let is_part = |byte: &u8| byte.is_ascii_alphanumeric() || *byte == b'_' || !byte.is_ascii();
        self.end += self.text.as_bytes()[self.end..].iter().take_while(|byte| is_part(byte)).count();
    }

    fn word(&mut self) -> Result<Token> {
        self.skip_word();
        match self.token() {
            "true" => Ok(Token::True),
            "false" => Ok(Token::False),
            "null" => Ok(Token::Null),
            "" => {
                self.end += 1;
                Err(self.invalid_token())
            }
            _ => Err(self.invalid_token()),
        }
    }

    fn number(&mut self) -> Result<()> {
        let bytes = self.text.as_bytes();
        let digits = |from: usize| bytes[from..].iter().take_while(|byte| byte.is_ascii_digit()).count();
        self.end += usize::from(bytes[self.end] == b'-');
        let whole = digits(self.end);
        // A zero in front stands alone.
        let mut valid = whole == 1 || whole > 1 && bytes[self.end] != b'0';
        self.end += whole;
        if bytes.get(self.end) == Some(&b'.') {
            let fraction = digits(self.end + 1);
            valid &= fraction > 0;
            self.end += 1 + fraction;
        }
        if let Some(b'e' | b'E') = bytes.get(self.end) {
            self.end += 1 + usize::from(matches!(bytes.get(self.end + 1), Some(b'+' | b'-')));
            let exponent = digits(self.end);
            valid &= exponent > 0;
            self.end += exponent;
        }
        let end = self.end;
        self.skip_word();
        if valid && self.end == end { Ok(()) } else { Err(self.invalid_token()) }
    }

    fn string(&mut self) -> Result<()> {
        let bytes = self.text.as_bytes();
        let mut at = self.start + 1;
        // The first half of a pair that makes one character.
        let mut high = None;
        self.string.clear();
        loop {
            let is_plain = |byte: &&u8| !matches!(byte, b'"' | b'\\' | 0..0x20);
            let plain = bytes[at..].iter().take_while(is_plain).count();
            if plain > 0 {
                if high.is_some() {
                    return Err(self.fail_behind(at, LOW_SURROGATE));
                }
                if self.decode {
                    self.string.push_str(&self.text[at..at + plain]);
                }
                at += plain;
            }
            match bytes.get(at) {
                None => {
                    self.end = at;
                    return Err(self.invalid_token());
                }
                Some(b'"') if high.is_some() => return Err(self.fail_behind(at, LOW_SURROGATE)),
                Some(b'"') => {
                    self.end = at + 1;
                    return Ok(());
                }
                Some(b'\\') => at = self.escape(at + 1, &mut high)?,
                Some(control) => {
                    self.end = at;
                    return Err(self.fail(format!("Character with value 0x{control:02x} must be escaped.")));
                }
            }
        }
    }

    /// Takes what follows a backslash; answers where the string goes on.
    fn escape(&mut self, at: usize, high: &mut Option<u32>) -> Result<usize> {
        let Some(byte) = self.text.as_bytes().get(at) else {
            self.end = at;
            return Err(self.invalid_token());
        };
        let decoded = match byte {
            b'u' => return self.unicode(at + 1, high),
            _ if high.is_some() => return Err(self.fail_behind(at, LOW_SURROGATE)),
            b'"' | b'\\' | b'/' => char::from(*byte),
            b'b' => '\x08',
            b'f' => '\x0c',
            b'n' => '\n',
            b'r' => '\r',
            b't' => '\t',
            _ => {
                self.start = at;
                self.end = self.behind(at);
                return Err(self.fail(format!("Escape sequence \"\\{}\" is invalid.", self.token())));
            }
        };
        if self.decode {
            self.string.push(decoded);
        }
        Ok(at + 1)
    }

    fn unicode(&mut self, start: usize, high: &mut Option<u32>) -> Result<usize> {
        let mut code = 0;
        for at in start..start + 4 {
            let Some(byte) = self.text.as_bytes().get(at) else {
                self.end = at;
                return Err(self.invalid_token());
            };
            match char::from(*byte).to_digit(16) {
                Some(digit) => code = code * 16 + digit,
                None => return Err(self.fail_behind(at, "\"\\u\" must be followed by four hexadecimal digits.")),
            }
        }
        let last = start + 3;
        if !self.decode {
            return Ok(last + 1);
        }
        let combined = match (high.take(), code) {
            (Some(_), 0xd800..0xdc00) => {
                let message = "Unicode high surrogate must not follow a high surrogate.";
                return Err(self.fail_behind(last, message));
            }
            (None, 0xd800..0xdc00) => {
                *high = Some(code);
                return Ok(last + 1);
            }
            (Some(high), 0xdc00..0xe000) => 0x10000 + ((high - 0xd800) << 10) + (code - 0xdc00),
            (Some(_), _) | (None, 0xdc00..0xe000) => return Err(self.fail_behind(last, LOW_SURROGATE)),
            (None, 0) => {
                self.end = last + 1;
                return Err(SqlError::new(SqlState::UNTRANSLATABLE_CHARACTER, "unsupported Unicode escape sequence")
                    .detail("\\u0000 cannot be converted to text.")
                    .context(self.context()));
            }
            (None, code) => code,
        };
        self.string.push(char::from_u32(combined).unwrap_or(char::REPLACEMENT_CHARACTER));
        Ok(last + 1)
    }

    /// The place behind the character at a place.
    fn behind(&self, at: usize) -> usize {
        at + self.text[at..].chars().next().map_or(0, char::len_utf8)
    }

    fn fail_behind(&mut self, at: usize, detail: &str) -> SqlError {
        self.end = self.behind(at);
        self.fail(detail)
    }

    fn fail(&self, detail: impl Into<String>) -> SqlError {
        SqlError::new(SqlState::INVALID_TEXT_REPRESENTATION, "invalid input syntax for type json")
            .detail(detail)
            .context(self.context())
    }

    fn invalid_token(&self) -> SqlError {
        self.fail(format!("Token \"{}\" is invalid.", self.token()))
    }

    fn unexpected(&self, expected: &str) -> SqlError {
        if self.start == self.text.len() {
            return self.fail("The input string ended unexpectedly.");
        }
        self.fail(format!("Expected {expected}, but found \"{}\".", self.token()))
    }

    /// The line up to the end of the token, or as much of it as fits.
    fn context(&self) -> String {
        const SHOWN_BYTES: usize = 50;
        let mut start = self.line_start;
        while self.end - start >= SHOWN_BYTES {
            start = self.behind(start);
        }
        // Three dots would take as much room.
        if start - self.line_start <= 3 {
            start = self.line_start;
        }
        let before = if start > self.line_start { "..." } else { "" };
        let goes_on = !matches!(self.text.as_bytes().get(self.end), None | Some(b'\n' | b'\r'));
        let after = if goes_on { "..." } else { "" };
        let shown = self.text.get(start..self.end).unwrap_or_default();
        format!("JSON data, line {}: {before}{shown}{after}", self.line)
    }
}

const LOW_SURROGATE: &str = "Unicode low surrogate must follow a high surrogate.";
