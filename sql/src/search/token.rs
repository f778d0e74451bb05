//! Cuts a text into words, numbers, addresses and the like, as PostgreSQL's default parser does.
//!
//! What begins at a place is the first of these that fits: an address or a host, a file, a number, words with hyphens, a word. Of words
//! with hyphens, and of addresses with a path, the whole comes first and then its parts.

/// The numbers are PostgreSQL's (`ts_token_type`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    AsciiWord = 1,
    Word = 2,
    NumberedWord = 3,
    Email = 4,
    Url = 5,
    Host = 6,
    Scientific = 7,
    Version = 8,
    PartNumbered = 9,
    Part = 10,
    PartAscii = 11,
    Blank = 12,
    Tag = 13,
    Protocol = 14,
    HyphenatedNumbered = 15,
    HyphenatedAscii = 16,
    Hyphenated = 17,
    UrlPath = 18,
    File = 19,
    Decimal = 20,
    Signed = 21,
    Unsigned = 22,
    Entity = 23,
}

impl Kind {
    /// Each with its alias and what it is.
    pub const ALL: [(Kind, &str, &str); 23] = [
        (Kind::AsciiWord, "asciiword", "word of ASCII letters"),
        (Kind::Word, "word", "word of any letters"),
        (Kind::NumberedWord, "numword", "word with digits"),
        (Kind::Email, "email", "address for mail"),
        (Kind::Url, "url", "host with a path"),
        (Kind::Host, "host", "name of a host"),
        (Kind::Scientific, "sfloat", "number with an exponent"),
        (Kind::Version, "version", "numbers joined by dots"),
        (Kind::PartNumbered, "hword_numpart", "part of a compound, with digits"),
        (Kind::Part, "hword_part", "part of a compound, of any letters"),
        (Kind::PartAscii, "hword_asciipart", "part of a compound, of ASCII letters"),
        (Kind::Blank, "blank", "what stands between tokens"),
        (Kind::Tag, "tag", "tag of markup"),
        (Kind::Protocol, "protocol", "scheme of a URL"),
        (Kind::HyphenatedNumbered, "numhword", "compound with digits"),
        (Kind::HyphenatedAscii, "asciihword", "compound of ASCII letters"),
        (Kind::Hyphenated, "hword", "compound of any letters"),
        (Kind::UrlPath, "url_path", "path of a URL"),
        (Kind::File, "file", "name of a file"),
        (Kind::Decimal, "float", "number with a fraction"),
        (Kind::Signed, "int", "whole number with a sign"),
        (Kind::Unsigned, "uint", "whole number"),
        (Kind::Entity, "entity", "entity of markup"),
    ];

    /// What no configuration makes words of.
    pub fn is_nothing(self) -> bool {
        matches!(self, Kind::Blank | Kind::Tag | Kind::Protocol | Kind::Entity)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Token<'t> {
    pub kind: Kind,
    pub text: &'t str,
}

/// The tokens of a text, blanks included.
pub struct Tokens<'t> {
    rest: &'t str,
    /// Parts of what was told last: the text that they are taken from, and how.
    parts: Option<(&'t str, Parts)>,
    /// Within a script or a style of a document: nothing there is a word.
    is_code: bool,
}

#[derive(Clone, Copy)]
enum Parts {
    Hyphenated,
    /// So many bytes are the host, the rest is the path.
    Url(usize),
}

pub fn tokens(text: &str) -> Tokens<'_> {
    Tokens { rest: text, parts: None, is_code: false }
}

impl<'t> Iterator for Tokens<'t> {
    type Item = Token<'t>;

    fn next(&mut self) -> Option<Token<'t>> {
        match self.parts.take() {
            Some((whole, Parts::Url(0))) => return Some(Token { kind: Kind::UrlPath, text: whole }),
            Some((whole, Parts::Url(host))) => {
                self.parts = Some((&whole[host..], Parts::Url(0)));
                return Some(Token { kind: Kind::Host, text: &whole[..host] });
            }
            Some((whole, Parts::Hyphenated)) => {
                let end = if whole.starts_with('-') { 1 } else { whole.find('-').unwrap_or(whole.len()) };
                let (text, rest) = whole.split_at(end);
                self.parts = Some((rest, Parts::Hyphenated)).filter(|(rest, _)| !rest.is_empty());
                let kind = match word_kind(text) {
                    _ if text == "-" => Kind::Blank,
                    Kind::AsciiWord => Kind::PartAscii,
                    Kind::Word => Kind::Part,
                    _ => Kind::PartNumbered,
                };
                return Some(Token { kind, text });
            }
            None => {}
        }
        let (mut kind, mut length) = first(self.rest)?;
        if self.is_code && kind != Kind::Tag {
            kind = Kind::Blank;
            length = self.rest.char_indices().skip(1).find(|(_, c)| *c == '<').map_or(self.rest.len(), |(at, _)| at);
        }
        let (text, rest) = self.rest.split_at(length);
        self.rest = rest;
        match kind {
            Kind::Url => self.parts = host(text).map(|end| (text, Parts::Url(end))),
            Kind::HyphenatedAscii | Kind::Hyphenated | Kind::HyphenatedNumbered => {
                self.parts = Some((text, Parts::Hyphenated));
            }
            Kind::Tag => {
                let name =
                    text.trim_start_matches(['<', '/']).trim_end_matches('>').split(|c: char| c.is_whitespace()).next();
                let begins =
                    ["script", "style"].iter().any(|code| name.is_some_and(|name| name.eq_ignore_ascii_case(code)));
                self.is_code = if begins { !text.starts_with("</") } else { self.is_code };
            }
            _ => {}
        }
        Some(Token { kind, text })
    }
}

/// A part of words; digits are.
fn is_letter(c: char) -> bool {
    c.is_alphabetic() || c.is_ascii_digit()
}

fn is_plain(byte: u8) -> bool {
    byte.is_ascii_alphanumeric()
}

/// How many bytes at the beginning satisfy the test.
fn run(text: &str, test: impl Fn(u8) -> bool) -> usize {
    text.bytes().position(|byte| !test(byte)).unwrap_or(text.len())
}

fn digits(text: &str) -> usize {
    run(text, |byte| byte.is_ascii_digit())
}

fn byte(text: &str, at: usize) -> u8 {
    text.as_bytes().get(at).copied().unwrap_or(0)
}

/// What begins here, and how long it is in bytes; `None` at the end.
fn first(text: &str) -> Option<(Kind, usize)> {
    let c = text.chars().next()?;
    let found = match c {
        '<' => tag(text).map(|end| (Kind::Tag, end)),
        '&' => entity(text).map(|end| (Kind::Entity, end)),
        '-' | '+' if byte(text, 1).is_ascii_digit() => {
            let (kind, end) = number(&text[1..]);
            Some((if kind == Kind::Unsigned { Kind::Signed } else { kind }, end + 1))
        }
        '/' | '.' | '~' => path(text).map(|end| (Kind::File, end)),
        c if c.is_ascii_alphanumeric() => Some(plain(text)),
        c if is_letter(c) => Some(words(text)),
        _ => None,
    };
    Some(found.unwrap_or_else(|| (Kind::Blank, blank(text))))
}

/// One sign, and all that follows and begins nothing.
fn blank(text: &str) -> usize {
    let begins = |c: char| is_letter(c) || matches!(c, '<' | '&' | '-' | '+' | '/');
    text.char_indices().skip(1).find(|(_, c)| begins(*c)).map_or(text.len(), |(at, _)| at)
}

/// What begins with a letter or digit of ASCII.
fn plain(text: &str) -> (Kind, usize) {
    let letters = run(text, |byte| byte.is_ascii_alphabetic());
    if letters > 0 && text[letters..].starts_with("://") {
        return (Kind::Protocol, letters + 3);
    }
    let name = name(text);
    if byte(text, name) == b'@'
        && let Some(end) = host(&text[name + 1..])
    {
        return (Kind::Email, name + 1 + end);
    }
    if let Some(end) = host(text) {
        let path = url_path(&text[end..]);
        return if path > 1 { (Kind::Url, end + path) } else { (Kind::Host, end) };
    }
    let word = run(text, is_plain);
    let is_number = number(text).1 >= word;
    if byte(text, word) == b'/' || (byte(text, word) == b'.' && !is_number) {
        let end = file(text, word);
        if end > word {
            return (Kind::File, end);
        }
    }
    let (kind, end) = number(text);
    let is_word = text[end..].chars().next().is_some_and(is_letter);
    if end > 0 && (kind != Kind::Unsigned || !is_word) { (kind, end) } else { words(text) }
}

/// Letters and digits, with single signs between them that names of hosts and mailboxes have.
fn name(text: &str) -> usize {
    let mut end = run(text, is_plain);
    while end > 0 && matches!(byte(text, end), b'.' | b'-' | b'_') && is_plain(byte(text, end + 1)) {
        end += 1 + run(&text[end + 1..], is_plain);
    }
    end
}

/// A host with its port: the last part of its name has letters only, two at least.
fn host(text: &str) -> Option<usize> {
    let mut end = name(text);
    loop {
        let label = text[..end].rfind('.')? + 1;
        if end - label > 1 && text[label..end].bytes().all(|byte| byte.is_ascii_alphabetic()) {
            break;
        }
        end = text[..end].rfind(['.', '-', '_'])?;
    }
    let port = if byte(text, end) == b':' { digits(&text[end + 1..]) } else { 0 };
    Some(if port > 0 { end + 1 + port } else { end })
}

fn url_path(text: &str) -> usize {
    if !text.starts_with('/') {
        return 0;
    }
    run(text, |byte| byte.is_ascii_graphic() && !b"\"<>\\^`{|}".contains(&byte))
}

/// A path that begins with a sign.
fn path(text: &str) -> Option<usize> {
    let begins = |at: usize| is_plain(byte(text, at)) || byte(text, at) == b'_';
    match text.as_bytes() {
        [b'~' | b'/', ..] if begins(1) => Some(file(text, 1)),
        [b'~', b'/', ..] | [b'/', b'~', ..] if begins(2) => Some(file(text, 2)),
        [b'.', b'.', ..] => above(text).map(|start| file(text, start)),
        [b'.', b'/', ..] | [b'/', b'.', ..] => Some(file(text, 0)).filter(|end| *end > 1),
        _ => None,
    }
}

/// The length of `..` where it stands for the directory above.
fn above(text: &str) -> Option<usize> {
    let rest = text.strip_prefix("..")?;
    (rest.is_empty() || rest.starts_with(|c: char| c == '/' || c.is_whitespace())).then_some(2)
}

/// Where a file's name ends of which so much is read.
fn file(text: &str, from: usize) -> usize {
    let mut end = from;
    loop {
        end += run(&text[end..], |byte| is_plain(byte) || matches!(byte, b'_' | b'-'));
        let next = byte(text, end + 1);
        if let Some(length) = above(&text[end..]).filter(|_| end == 0 || byte(text, end - 1) == b'/') {
            end += length;
            continue;
        }
        match byte(text, end) {
            b'.' if is_plain(next) || next == b'_' || (next == b'/' && (end == 0 || byte(text, end - 1) == b'/')) => {
                end += 1
            }
            b'/' if is_plain(next) || next == b'_' => end += 1,
            b'/' if next == b'.' && file(text, end + 1) > end + 1 => end += 1,
            _ => return end,
        }
    }
}

/// A number without a sign; 0: there is none.
fn number(text: &str) -> (Kind, usize) {
    let mut end = digits(text);
    let mut points = 0;
    while end > 0 && byte(text, end) == b'.' && byte(text, end + 1).is_ascii_digit() {
        end += 1 + digits(&text[end + 1..]);
        points += 1;
    }
    let sign = usize::from(matches!(byte(text, end + 1), b'-' | b'+'));
    if end > 0 && points < 2 && matches!(byte(text, end), b'e' | b'E') && byte(text, end + 1 + sign).is_ascii_digit() {
        let start = end + 1 + sign;
        return (Kind::Scientific, start + digits(&text[start..]));
    }
    (
        if points == 0 {
            Kind::Unsigned
        } else if points == 1 {
            Kind::Decimal
        } else {
            Kind::Version
        },
        end,
    )
}

fn word_kind(text: &str) -> Kind {
    if text.bytes().all(|byte| byte.is_ascii_alphabetic()) {
        Kind::AsciiWord
    } else if text.chars().any(|c| c.is_ascii_digit()) {
        Kind::NumberedWord
    } else {
        Kind::Word
    }
}

fn word(text: &str) -> usize {
    text.find(|c: char| !is_letter(c)).unwrap_or(text.len())
}

/// A word, or several with hyphens between them, each of which has a letter.
fn words(text: &str) -> (Kind, usize) {
    let first = word(text);
    let mut end = first;
    while byte(text, end) == b'-' {
        let next = word(&text[end + 1..]);
        if !text[end + 1..end + 1 + next].contains(char::is_alphabetic) {
            break;
        }
        end += 1 + next;
    }
    let kind = match word_kind(&text[..end].replace('-', "")) {
        kind if end == first => kind,
        Kind::AsciiWord => Kind::HyphenatedAscii,
        Kind::Word => Kind::Hyphenated,
        _ => Kind::HyphenatedNumbered,
    };
    (kind, end)
}

/// `&amp;`, `&#38;`, `&#x26;`
fn entity(text: &str) -> Option<usize> {
    let (start, length) = match text.as_bytes() {
        [_, b'#', b'x' | b'X', ..] => (3, run(&text[3..], |byte| byte.is_ascii_hexdigit())),
        [_, b'#', ..] => (2, digits(&text[2..])),
        [_, first, ..] if first.is_ascii_alphabetic() || matches!(first, b'_' | b':') => {
            (1, run(&text[1..], |byte| is_plain(byte) || matches!(byte, b'_' | b':' | b'.' | b'-')))
        }
        _ => return None,
    };
    (length > 0 && byte(text, start + length) == b';').then_some(start + length + 1)
}

/// A tag or a comment of a document.
fn tag(text: &str) -> Option<usize> {
    if let Some(comment) = text.strip_prefix("<!--") {
        return comment.find("-->").map(|end| end + 7);
    }
    let name = match text.as_bytes() {
        [_, b'/', name, ..] | [_, name, ..] => *name,
        _ => return None,
    };
    if !name.is_ascii_alphabetic() && !matches!(name, b'!' | b'?' | b'_' | b':') {
        return None;
    }
    let mut quote = None;
    for (at, byte) in text.bytes().enumerate() {
        match (byte, quote) {
            (b'>', None) => return Some(at + 1),
            (b'"' | b'\'', None) => quote = Some(byte),
            (byte, Some(open)) if byte == open => quote = None,
            _ => {}
        }
    }
    None
}
