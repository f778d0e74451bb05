//! `tsvector`: the words that a text is found by, in order, each with its places and their weights.

use std::{cmp::Reverse, hash::Hash};

use base::keycode;
use bytes::{Buf, BufMut, BytesMut};
use serde::{Deserialize, Serialize};

use super::{DataType, Describe, FormatOptions, Value, ordered};
use crate::{
    error::{Result, SqlError, SqlState},
    search::WORD_MAX,
    types::{
        binary::{malformed, take},
        text::check_utf8,
    },
};

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct TsVector {
    /// In order, each once.
    words: Box<[Lexeme]>,
}

ordered!(TsVector);

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Lexeme {
    pub word: Box<str>,
    /// Ascending; none where nobody noted them.
    pub places: Box<[Place]>,
}

/// A position from 1, in the lower 14 bits, and a weight above it: 0 is D, 3 is A.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Place(u16);

const POSITION_MAX: u32 = (1 << 14) - 1;
const PLACES_MAX: usize = 256;
/// Bytes of all words with their places.
const BYTES_MAX: usize = 1 << 20;

impl Place {
    pub const LAST: Place = Place(POSITION_MAX as u16);

    /// What is further back than can be said is at the last place.
    pub fn new(position: u32, weight: u8) -> Place {
        Place(position.clamp(1, POSITION_MAX) as u16 | u16::from(weight & 3) << 14)
    }

    pub fn position(self) -> u32 {
        u32::from(self.0) & POSITION_MAX
    }

    pub fn weight(self) -> u8 {
        (self.0 >> 14) as u8
    }
}

impl TsVector {
    /// Of words in any order; the same one may come again.
    pub fn new(words: impl IntoIterator<Item = (String, Vec<Place>)>) -> Result<TsVector> {
        let mut words: Vec<(String, Vec<Place>)> = words.into_iter().collect();
        words.sort_by(|a, b| a.0.cmp(&b.0));
        let mut joined: Vec<(String, Vec<Place>)> = Vec::with_capacity(words.len());
        for (word, places) in words {
            match joined.last_mut().filter(|last| last.0 == word) {
                Some(last) => last.1.extend(places),
                None => joined.push((word, places)),
            }
        }
        let finished = joined.into_iter().map(|(word, mut places)| {
            places.sort_by_key(|place| (place.position(), Reverse(place.weight())));
            places.dedup_by_key(|place| place.position());
            places.truncate(PLACES_MAX);
            Lexeme { word: word.into(), places: places.into() }
        });
        let vector = TsVector { words: finished.collect() };
        let bytes = vector.bytes();
        if bytes > BYTES_MAX {
            let message = format!("string is too long for tsvector ({bytes} bytes, max {BYTES_MAX} bytes)");
            return Err(SqlError::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
        }
        Ok(vector)
    }

    pub fn words(&self) -> &[Lexeme] {
        &self.words
    }

    /// The words that are this one, or begin with it.
    pub fn find<'s>(&'s self, word: &'s str, prefix: bool) -> impl Iterator<Item = &'s Lexeme> {
        let start = self.words.partition_point(|lexeme| *lexeme.word < *word);
        self.words[start..]
            .iter()
            .take_while(move |lexeme| if prefix { lexeme.word.starts_with(word) } else { *lexeme.word == *word })
    }

    /// As PostgreSQL counts them: places are aligned.
    fn bytes(&self) -> usize {
        self.words.iter().fold(0, |bytes, lexeme| {
            let end = bytes + lexeme.word.len();
            if lexeme.places.is_empty() { end } else { end.next_multiple_of(2) + 2 + 2 * lexeme.places.len() }
        })
    }

    /// PostgreSQL's order, which is about size before it is about words.
    fn order(&self) -> impl Ord + Hash + '_ {
        let lexeme = |lexeme: &Lexeme| {
            let places: Vec<_> =
                lexeme.places.iter().map(|place| Reverse((place.position(), place.weight()))).collect();
            (lexeme.places.is_empty(), lexeme.word.clone(), Reverse(lexeme.places.len()), places)
        };
        (self.bytes() + 4 * self.words.len(), self.words.len(), self.words.iter().map(lexeme).collect::<Vec<_>>())
    }
}

/// Why a text is no `tsvector` or `tsquery`.
pub(super) enum Trouble {
    Syntax,
    Escape,
    Position,
}

impl Trouble {
    pub(super) fn error(self, ty: DataType, text: &str) -> SqlError {
        let message = match self {
            Trouble::Syntax => format!("syntax error in {ty}: \"{text}\""),
            Trouble::Escape => format!("there is no escaped character: \"{text}\""),
            Trouble::Position => format!("wrong position info in tsvector: \"{text}\""),
        };
        SqlError::new(SqlState::SYNTAX_ERROR, message)
    }
}

pub(super) type Chars<'t> = std::iter::Peekable<std::str::Chars<'t>>;

pub(super) fn is_space(c: char) -> bool {
    c.is_whitespace()
}

/// Takes the next word, quoted or not; `None` at the end. In a query, operators end it.
pub(super) fn take_word(chars: &mut Chars<'_>, in_query: bool) -> std::result::Result<Option<String>, Trouble> {
    while chars.next_if(|c| is_space(*c)).is_some() {}
    let mut word = String::new();
    if chars.next_if_eq(&'\'').is_some() {
        loop {
            match chars.next().ok_or(Trouble::Syntax)? {
                '\'' if chars.next_if_eq(&'\'').is_none() => break,
                '\\' => word.push(chars.next().ok_or(Trouble::Escape)?),
                c => word.push(c),
            }
        }
        return if word.is_empty() { Err(Trouble::Syntax) } else { Ok(Some(word)) };
    }
    while let Some(c) = chars.next_if(|c| !is_space(*c) && *c != ':' && !(in_query && is_operator(*c))) {
        word.push(if c == '\\' { chars.next().ok_or(Trouble::Escape)? } else { c });
    }
    match (word.is_empty(), chars.peek()) {
        (false, _) => Ok(Some(word)),
        (true, None) => Ok(None),
        (true, Some(_)) => Err(Trouble::Syntax),
    }
}

pub(super) fn is_operator(c: char) -> bool {
    matches!(c, '!' | '&' | '|' | '(' | ')' | '<')
}

/// The weight that a letter stands for.
pub fn weight(letter: char) -> Option<u8> {
    match letter {
        'a' | 'A' => Some(3),
        'b' | 'B' => Some(2),
        'c' | 'C' => Some(1),
        'd' | 'D' => Some(0),
        _ => None,
    }
}

/// `1,5A,7`, up to the next space.
fn take_places(chars: &mut Chars<'_>) -> std::result::Result<Vec<Place>, Trouble> {
    let mut places = Vec::new();
    loop {
        let mut position: Option<u32> = None;
        while let Some(digit) = chars.peek().and_then(|c| c.to_digit(10)) {
            position = Some(position.unwrap_or(0).saturating_mul(10).saturating_add(digit));
            chars.next();
        }
        let position = position.ok_or(Trouble::Syntax)?;
        if position == 0 {
            return Err(Trouble::Position);
        }
        let letter = chars.next_if(|c| *c == '*' || weight(*c).is_some());
        places.push(Place::new(position, letter.map_or(0, |letter| weight(letter).unwrap_or(3))));
        match chars.next() {
            Some(',') => {}
            None => return Ok(places),
            Some(c) if is_space(c) => return Ok(places),
            Some(_) => return Err(Trouble::Syntax),
        }
    }
}

pub(super) fn check_length(word: &str) -> Result<()> {
    if word.len() <= WORD_MAX {
        return Ok(());
    }
    let message = format!("word is too long ({} bytes, max {WORD_MAX} bytes)", word.len());
    Err(SqlError::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message))
}

pub(super) fn write_word(word: &str, out: &mut String) {
    out.push('\'');
    for c in word.chars() {
        if matches!(c, '\'' | '\\') {
            out.push(c);
        }
        out.push(c);
    }
    out.push('\'');
}

impl Describe for TsVector {
    fn ty(&self) -> DataType {
        DataType::TSVECTOR
    }

    fn parse(text: &str, ty: DataType, _: &FormatOptions) -> Result<TsVector> {
        let error = |trouble: Trouble| trouble.error(ty, text);
        let mut chars = text.chars().peekable();
        let mut words = Vec::new();
        while let Some(word) = take_word(&mut chars, false).map_err(error)? {
            check_length(&word)?;
            let has_places = chars.next_if_eq(&':').is_some();
            words.push((word, if has_places { take_places(&mut chars).map_err(error)? } else { Vec::new() }));
        }
        TsVector::new(words)
    }

    fn write(&self, _: &FormatOptions, out: &mut String) {
        for (at, lexeme) in self.words.iter().enumerate() {
            if at > 0 {
                out.push(' ');
            }
            write_word(&lexeme.word, out);
            for (at, place) in lexeme.places.iter().enumerate() {
                out.push(if at == 0 { ':' } else { ',' });
                out.push_str(&place.position().to_string());
                out.push_str(["", "C", "B", "A"][usize::from(place.weight())]);
            }
        }
    }

    /// The number of words; each with a zero behind it, the number of its places, and these.
    fn send(&self, out: &mut BytesMut) {
        out.put_u32(self.words.len() as u32);
        for lexeme in &self.words {
            out.put_slice(lexeme.word.as_bytes());
            out.put_u8(0);
            out.put_u16(lexeme.places.len() as u16);
            lexeme.places.iter().for_each(|place| out.put_u16(place.0));
        }
    }

    fn receive(input: &mut &[u8], _: DataType) -> Result<TsVector> {
        let count = take(input, 4)?.get_u32();
        let mut words = Vec::new();
        for _ in 0..count {
            let word = take_text(input)?;
            check_length(&word)?;
            let count = usize::from(take(input, 2)?.get_u16());
            let places = take(input, count * 2)?.chunks(2).map(|pair| Place(u16::from_be_bytes([pair[0], pair[1]])));
            let places: Vec<Place> = places.collect();
            if count > PLACES_MAX || places.iter().any(|place| place.position() == 0) {
                return Err(malformed());
            }
            words.push((word, places));
        }
        TsVector::new(words)
    }

    fn key_types(_: DataType) -> Vec<DataType> {
        vec![DataType::INT8, DataType::INT8, DataType::BYTEA]
    }

    /// Sizes, then the words, with what orders downwards inverted.
    fn key(&self) -> Vec<Value> {
        let mut words = Vec::new();
        for lexeme in &self.words {
            words.push(u8::from(lexeme.places.is_empty()));
            keycode::put_bytes(&mut words, lexeme.word.as_bytes());
            words.extend_from_slice(&(!(lexeme.places.len() as u16)).to_be_bytes());
            for place in &lexeme.places {
                words.extend_from_slice(&(!place.0.rotate_left(2)).to_be_bytes());
            }
        }
        let size = self.bytes() + 4 * self.words.len();
        vec![Value::Int8(size as i64), Value::Int8(self.words.len() as i64), Value::Bytea(words.into())]
    }

    fn from_key(_: DataType, parts: Vec<Value>) -> Option<TsVector> {
        let [_, _, Value::Bytea(bytes)] = &parts[..] else { return None };
        let mut input = &bytes[..];
        let mut words = Vec::new();
        while !input.is_empty() {
            take(&mut input, 1).ok()?;
            let word = String::from_utf8(keycode::take_bytes(&mut input).ok()?).ok()?;
            let count = usize::from(!take(&mut input, 2).ok()?.get_u16());
            let places = take(&mut input, count * 2).ok()?.chunks(2);
            let places = places.map(|pair| Place((!u16::from_be_bytes([pair[0], pair[1]])).rotate_right(2)));
            words.push((word, places.collect()));
        }
        TsVector::new(words).ok()
    }

    fn size_bytes(&self) -> usize {
        self.words.iter().map(|lexeme| size_of::<Lexeme>() + lexeme.word.len() + 2 * lexeme.places.len()).sum()
    }
}

/// A text with a zero behind it.
pub(super) fn take_text(input: &mut &[u8]) -> Result<String> {
    let length = input.iter().position(|byte| *byte == 0).ok_or_else(malformed)?;
    let text = check_utf8(take(input, length)?)?.to_owned();
    take(input, 1)?;
    Ok(text)
}
