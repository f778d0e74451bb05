//! The fields of a date's text, and the words that mean something in it.

use super::{
    MICROS_PER_SECOND, MONTHS, UNIX_EPOCH_SECONDS,
    input::{Failure, Label, Read},
};

#[derive(Clone, Copy, Debug, PartialEq)]
pub(in crate::types) enum Kind {
    /// With separators, or a zone's name that has some.
    Date,
    /// With colons.
    Time,
    Number,
    /// A number with a sign: a displacement.
    Signed,
    Word,
}

#[derive(Debug, PartialEq)]
pub(in crate::types) struct Field {
    pub kind: Kind,
    /// In lower case.
    pub text: String,
}

/// As in PostgreSQL.
const FIELDS_MAX: usize = 25;

pub(in crate::types) fn fields(text: &str) -> Read<Vec<Field>> {
    let mut fields = Vec::new();
    let mut rest = text;
    while let Some(c) = rest.chars().next() {
        if !c.is_ascii_alphanumeric() && !matches!(c, '.' | '+' | '-') {
            // Other punctuation only separates.
            if !c.is_ascii_whitespace() && c != '\x0b' && !c.is_ascii_punctuation() {
                return Err(Failure::Syntax);
            }
            rest = &rest[1..];
            continue;
        }
        let (kind, length) = match c {
            '0'..='9' => numeric(rest),
            '.' => (Kind::Number, 1 + run(&rest[1..], |c| c.is_ascii_digit())),
            '+' | '-' => {
                let (field, tail) = signed(rest)?;
                fields.push(field);
                rest = tail;
                continue;
            }
            _ => lettered(rest),
        };
        fields.push(Field { kind, text: rest[..length].to_ascii_lowercase() });
        rest = &rest[length..];
        if fields.len() > FIELDS_MAX {
            return Err(Failure::Syntax);
        }
    }
    Ok(fields)
}

/// How many bytes of a text are such characters.
fn run(text: &str, belongs: impl Fn(char) -> bool) -> usize {
    text.find(|c| !belongs(c)).unwrap_or(text.len())
}

fn numeric(text: &str) -> (Kind, usize) {
    let digit = |c: char| c.is_ascii_digit();
    let digits = run(text, digit);
    let separator = match text[digits..].chars().next() {
        Some(':') => return (Kind::Time, run(text, |c| digit(c) || c == ':' || c == '.')),
        Some(separator @ ('-' | '/' | '.')) => separator,
        _ => return (Kind::Number, digits),
    };
    let second = digits + 1;
    if !text[second..].starts_with(digit) {
        return (Kind::Date, second + run(&text[second..], |c| c.is_ascii_alphanumeric() || c == separator));
    }
    let end = second + run(&text[second..], digit);
    if text[end..].starts_with(separator) {
        return (Kind::Date, end + run(&text[end..], |c| digit(c) || c == separator));
    }
    (if separator == '.' { Kind::Number } else { Kind::Date }, end)
}

fn lettered(text: &str) -> (Kind, usize) {
    let letters = run(text, |c| c.is_ascii_alphabetic());
    let goes_on = match text[letters..].chars().next() {
        Some('-' | '/' | '.') => true,
        // `T040506` is a word and a number, `GMT+8` is one name.
        Some(c) if c == '+' || c.is_ascii_digit() => word(&text[..letters].to_ascii_lowercase()).is_none(),
        _ => false,
    };
    if !goes_on {
        return (Kind::Word, letters);
    }
    (Kind::Date, run(text, |c| c.is_ascii_alphanumeric() || matches!(c, '+' | '-' | '/' | '_' | '.' | ':')))
}

fn signed(text: &str) -> Read<(Field, &str)> {
    let (sign, rest) = text.split_at(1);
    let rest = rest.trim_start_matches(|c: char| c.is_ascii_whitespace());
    let (kind, length) = match rest.chars().next() {
        Some(c) if c.is_ascii_digit() || c == '.' => {
            (Kind::Signed, run(rest, |c| c.is_ascii_digit() || matches!(c, ':' | '.' | '-')))
        }
        Some(c) if c.is_ascii_alphabetic() => (Kind::Word, run(rest, |c| c.is_ascii_alphabetic())),
        _ => return Err(Failure::Syntax),
    };
    Ok((Field { kind, text: format!("{sign}{}", rest[..length].to_ascii_lowercase()) }, &rest[length..]))
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Word {
    Ignored,
    /// Microseconds since 2000-01-01; the infinities.
    Instant(i64),
    Now,
    /// Midnight, so many days from now.
    Day(i64),
    /// `allballs`: 00:00 in Greenwich.
    Midnight,
    Month(i64),
    Weekday,
    /// AM, or (`true`) PM.
    Half(bool),
    /// AD, or (`true`) BC.
    Era(bool),
    Label(Label),
}

/// What a word in lower case means.
pub(super) fn word(text: &str) -> Option<Word> {
    let month =
        MONTHS.iter().position(|month| text.eq_ignore_ascii_case(month) || text.eq_ignore_ascii_case(&month[..3]));
    if let Some(month) = month {
        return Some(Word::Month(month as i64 + 1));
    }
    Some(match text {
        "on" | "at" => Word::Ignored,
        "infinity" => Word::Instant(i64::MAX),
        "-infinity" => Word::Instant(i64::MIN),
        "epoch" => Word::Instant(UNIX_EPOCH_SECONDS * MICROS_PER_SECOND),
        "now" => Word::Now,
        "today" => Word::Day(0),
        "tomorrow" => Word::Day(1),
        "yesterday" => Word::Day(-1),
        "allballs" => Word::Midnight,
        "sept" => Word::Month(9),
        "sun" | "sunday" | "mon" | "monday" | "tue" | "tues" | "tuesday" | "wed" | "weds" | "wednesday" | "thu"
        | "thur" | "thurs" | "thursday" | "fri" | "friday" | "sat" | "saturday" => Word::Weekday,
        "am" => Word::Half(false),
        "pm" => Word::Half(true),
        "ad" => Word::Era(false),
        "bc" => Word::Era(true),
        "y" => Word::Label(Label::Year),
        "m" => Word::Label(Label::Month),
        "d" => Word::Label(Label::Day),
        "h" => Word::Label(Label::Hour),
        "mm" => Word::Label(Label::Minute),
        "s" => Word::Label(Label::Second),
        "j" | "jd" | "julian" => Word::Label(Label::Julian),
        "t" => Word::Label(Label::Time),
        _ => return None,
    })
}
