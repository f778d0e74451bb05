//! `tsquery`: words with operators between them.
//!
//! The operators stand behind their operands, so that nothing that walks over a query needs a stack as deep as the query. Beside operands
//! that are words there are, until [`TsQuery::new`], such that nobody searches for (`None`): they go, and phrases around them get longer.

use std::{borrow::Cow, hash::Hash};

use bytes::{Buf, BufMut, BytesMut};
use serde::{Deserialize, Serialize};

use super::{
    DataType, Describe, FormatOptions, Value, ordered,
    tsvector::{Chars, Trouble, check_length, is_space, take_text, take_word, weight, write_word},
};
use crate::{
    error::{Result, SqlError, SqlState},
    types::binary::{malformed, take},
};

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct TsQuery {
    items: Box<[Item]>,
}

ordered!(TsQuery);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Item {
    Word {
        word: Box<str>,
        /// Whatever begins with it.
        prefix: bool,
        /// A bit for each weight that counts; 0: all.
        weights: u8,
    },
    Not,
    And,
    Or,
    /// The right side so many places behind the left one.
    Phrase(u16),
}

/// Makes items of a word as written, with its prefix and weights.
pub type Operand<'o> = &'o mut dyn FnMut(&str, bool, u8, &mut Vec<Option<Item>>) -> Result<()>;

const DISTANCE_MAX: u16 = 1 << 14;
/// Parentheses within each other.
const LEVELS_MAX: usize = 1000;

impl Item {
    fn priority(&self) -> u8 {
        match self {
            Item::Or => 1,
            Item::And => 2,
            Item::Phrase(_) => 3,
            Item::Not => 4,
            Item::Word { .. } => 5,
        }
    }

    /// As the binary format numbers operators.
    fn code(&self) -> u8 {
        match self {
            Item::Word { .. } => 0,
            Item::Not => 1,
            Item::And => 2,
            Item::Or => 3,
            Item::Phrase(_) => 4,
        }
    }
}

impl TsQuery {
    /// Leaves out what nobody searches for.
    pub fn new(parts: Vec<Option<Item>>) -> Result<TsQuery> {
        let mut items = Vec::with_capacity(parts.len());
        // Of each operand: whether something is left of it, and by how much a phrase grows at its ends.
        let mut stack: Vec<(bool, u16, u16)> = Vec::new();
        for part in parts {
            let outcome = match part {
                None => (false, 0, 0),
                Some(word @ Item::Word { .. }) => {
                    items.push(word);
                    (true, 0, 0)
                }
                Some(Item::Not) => {
                    let inner = stack.pop().ok_or_else(malformed)?;
                    items.extend(inner.0.then_some(Item::Not));
                    inner
                }
                Some(operator) => {
                    let (right, left) = (stack.pop().ok_or_else(malformed)?, stack.pop().ok_or_else(malformed)?);
                    joined(&mut items, operator, left, right)
                }
            };
            stack.push(outcome);
        }
        if stack.len() > 1 {
            return Err(malformed());
        }
        Ok(TsQuery { items: items.into() })
    }

    pub fn items(&self) -> &[Item] {
        &self.items
    }

    /// A query of this one and another with an operator between them.
    pub fn join(&self, other: &TsQuery, operator: Item) -> TsQuery {
        if self.items.is_empty() || other.items.is_empty() {
            return if self.items.is_empty() { other.clone() } else { self.clone() };
        }
        let items = self.items.iter().chain(&other.items).cloned().chain([operator]);
        TsQuery { items: items.collect() }
    }

    pub fn not(&self) -> TsQuery {
        let not = (!self.items.is_empty()).then_some(Item::Not);
        TsQuery { items: self.items.iter().cloned().chain(not).collect() }
    }

    /// Returns the part of the query that an index can search for: no negation, and no alternative to one.
    pub fn indexable(&self) -> TsQuery {
        let mut items = Vec::new();
        // Where what is left of each operand begins.
        let mut starts = Vec::new();
        for item in &self.items {
            match item {
                Item::Word { .. } => {
                    starts.push(items.len());
                    items.push(item.clone());
                }
                Item::Not => items.truncate(starts.last().copied().unwrap_or(0)),
                _ => {
                    let (right, left) = (starts.pop().unwrap_or(0), starts.last().copied().unwrap_or(0));
                    if left < right && right < items.len() {
                        items.push(item.clone());
                    } else if *item == Item::Or {
                        items.truncate(left);
                    }
                }
            }
        }
        TsQuery { items: items.into() }
    }

    /// PostgreSQL's order: by size, then from the last operator on. Prefixes and weights do not count.
    fn order(&self) -> impl Ord + Hash + '_ {
        let word = |item: &Item| match item {
            Item::Word { word, .. } => (checksum(word.as_bytes()), word.clone()),
            _ => (0, "".into()),
        };
        let bytes = |item: &Item| if let Item::Word { word, .. } = item { word.len() + 1 } else { 0 };
        let distance = |item: &Item| if let Item::Phrase(distance) = item { *distance } else { 0 };
        let of = |item: &Item| {
            let (sum, word) = word(item);
            (std::cmp::Reverse((if word.is_empty() { 2u8 } else { 1 }, item.code(), sum)), word)
        };
        let last_first = || self.items.iter().rev();
        (
            self.items.len(),
            last_first().map(bytes).sum::<usize>(),
            last_first().map(of).collect::<Vec<_>>(),
            last_first().map(distance).map(std::cmp::Reverse).collect::<Vec<_>>(),
        )
    }
}

/// Puts an operator behind what is left of its operands, and tells what is left of the whole.
fn joined(items: &mut Vec<Item>, operator: Item, left: (bool, u16, u16), right: (bool, u16, u16)) -> (bool, u16, u16) {
    let phrase = if let Item::Phrase(distance) = operator { Some(distance) } else { None };
    let sum = |parts: [u16; 3]| parts.iter().fold(0u16, |sum, part| sum.saturating_add(*part)).min(DISTANCE_MAX);
    match (left.0, right.0, phrase) {
        (true, true, Some(distance)) => {
            items.push(Item::Phrase(sum([distance, left.2, right.1])));
            (true, left.1, right.2)
        }
        (true, true, None) => {
            items.push(operator);
            (true, 0, 0)
        }
        (false, false, Some(distance)) => {
            let whole = sum([left.1, distance, right.1]);
            (false, whole, whole)
        }
        (false, false, None) => (false, left.1.max(right.1), left.1.max(right.1)),
        (false, true, Some(distance)) => (true, sum([left.1, distance, right.1]), right.2),
        (true, false, Some(distance)) => (true, left.1, sum([left.2, distance, right.2])),
        (false, true, None) => right,
        (true, false, None) => left,
    }
}

/// The checksum that PostgreSQL orders words by.
fn checksum(bytes: &[u8]) -> i32 {
    let entry = |index: u32| (0..8).fold(index, |sum, _| if sum & 1 != 0 { sum >> 1 ^ 0xedb8_8320 } else { sum >> 1 });
    !bytes.iter().fold(u32::MAX, |sum, byte| entry(sum >> 24 ^ u32::from(*byte)) ^ sum << 8) as i32
}

/// Operators that wait for their right side; `None`: an open parenthesis.
struct Waiting {
    parts: Vec<Option<Item>>,
    operators: Vec<Option<Item>>,
    levels: usize,
}

impl Waiting {
    fn new() -> Waiting {
        Waiting { parts: Vec::new(), operators: Vec::new(), levels: 0 }
    }

    /// An operator between two operands: those before it that bind as tightly are complete.
    fn push(&mut self, operator: Item) {
        while let Some(Some(last)) =
            self.operators.pop_if(|last| matches!(last, Some(last) if last.priority() >= operator.priority()))
        {
            self.parts.push(Some(last));
        }
        self.operators.push(Some(operator));
    }

    fn open(&mut self) -> Result<()> {
        self.levels += 1;
        self.operators.push(None);
        if self.levels > LEVELS_MAX { Err(SqlError::too_deep()) } else { Ok(()) }
    }

    /// Completes what was begun since the last parenthesis; false: there was none.
    fn close(&mut self) -> bool {
        while let Some(operator) = self.operators.pop() {
            match operator {
                Some(operator) => self.parts.push(Some(operator)),
                None => {
                    self.levels -= 1;
                    return true;
                }
            }
        }
        false
    }
}

fn skip_spaces(chars: &mut Chars<'_>) {
    while chars.next_if(|c| is_space(*c)).is_some() {}
}

/// `*` and weights behind a colon.
fn take_flags(chars: &mut Chars<'_>) -> (bool, u8) {
    let (mut prefix, mut weights) = (false, 0);
    if chars.next_if_eq(&':').is_some() {
        while let Some(flag) = chars.next_if(|c| *c == '*' || weight(*c).is_some()) {
            match weight(flag) {
                Some(weight) => weights |= 1 << weight,
                None => prefix = true,
            }
        }
    }
    (prefix, weights)
}

/// What stands behind the `<` of `<->` or `<2>`.
fn take_distance(chars: &mut Chars<'_>) -> Result<Option<u16>> {
    if chars.next_if_eq(&'-').is_some() {
        return Ok(chars.next_if_eq(&'>').map(|_| 1));
    }
    let mut distance: Option<u32> = None;
    while let Some(digit) = chars.peek().and_then(|c| c.to_digit(10)) {
        distance = Some(distance.unwrap_or(0).saturating_mul(10).saturating_add(digit));
        chars.next();
    }
    if distance.is_some_and(|distance| distance > DISTANCE_MAX.into()) {
        let message =
            format!("distance in phrase operator must be an integer value between zero and {DISTANCE_MAX} inclusive");
        return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message));
    }
    Ok(distance.filter(|_| chars.next_if_eq(&'>').is_some()).map(|distance| distance as u16))
}

/// Reads a query as `to_tsquery` and the type itself take it.
pub fn parse(text: &str, operand: Operand<'_>) -> Result<Vec<Option<Item>>> {
    let syntax = || Trouble::Syntax.error(DataType::TSQUERY, text);
    let mut chars = text.chars().peekable();
    let mut waiting = Waiting::new();
    loop {
        // An operand, with what may stand before it.
        skip_spaces(&mut chars);
        match chars.peek() {
            None if waiting.parts.is_empty() && waiting.operators.is_empty() => return Ok(Vec::new()),
            None => {
                let message = format!("no operand in tsquery: \"{text}\"");
                return Err(SqlError::new(SqlState::SYNTAX_ERROR, message));
            }
            Some('!') => {
                chars.next();
                waiting.operators.push(Some(Item::Not));
                continue;
            }
            Some('(') => {
                chars.next();
                waiting.open()?;
                continue;
            }
            Some(_) => {}
        }
        let word = take_word(&mut chars, true).map_err(|trouble| trouble.error(DataType::TSQUERY, text))?;
        let (prefix, weights) = take_flags(&mut chars);
        operand(&word.ok_or_else(syntax)?, prefix, weights, &mut waiting.parts)?;
        // An operator, with what may stand before it.
        loop {
            skip_spaces(&mut chars);
            match chars.next() {
                None if waiting.close() => return Err(syntax()),
                None => return Ok(waiting.parts),
                Some(')') if waiting.close() => continue,
                Some('&') => waiting.push(Item::And),
                Some('|') => waiting.push(Item::Or),
                Some('<') => waiting.push(Item::Phrase(take_distance(&mut chars)?.ok_or_else(syntax)?)),
                Some(_) => return Err(syntax()),
            }
            break;
        }
    }
}

/// Reads a query as people type them into a search engine: `"fat rats" or cats -dogs`.
pub fn parse_typed(text: &str, operand: Operand<'_>) -> Result<Vec<Option<Item>>> {
    let mut waiting = Waiting::new();
    let mut rest = text;
    let mut wants_operator = false;
    loop {
        rest = rest.trim_start_matches(|c: char| is_space(c) || (!wants_operator && "!&|()<:".contains(c)));
        let Some(c) = rest.chars().next() else { break };
        if wants_operator {
            let or = or_operator(rest);
            rest = &rest[if or { 2 } else { 0 }..];
            waiting.push(if or { Item::Or } else { Item::And });
            wants_operator = false;
            continue;
        }
        if let Some(after) = rest.strip_prefix('-') {
            waiting.operators.push(Some(Item::Not));
            rest = after;
            continue;
        }
        let (word, after) = match rest.strip_prefix('"') {
            Some(quoted) => quoted.split_once('"').unwrap_or((quoted, "")),
            None => {
                let ends = |c: char| is_space(c) || "\"!&|()<:".contains(c);
                rest.split_at(rest[c.len_utf8()..].find(ends).map_or(rest.len(), |end| end + c.len_utf8()))
            }
        };
        operand(word, false, 0, &mut waiting.parts)?;
        (rest, wants_operator) = (after, true);
    }
    if !wants_operator && !waiting.operators.is_empty() {
        waiting.parts.push(None);
    }
    waiting.close();
    Ok(waiting.parts)
}

/// Whether the word `or` stands here, and something behind it.
fn or_operator(text: &str) -> bool {
    let Some((word, rest)) = text.split_at_checked(2) else { return false };
    let goes_on = |c: char| c.is_alphanumeric() || matches!(c, '-' | '_');
    word.eq_ignore_ascii_case("or") && !rest.starts_with(goes_on) && !rest.trim_start().is_empty()
}

/// What is still to be written, the next one last.
enum Step<'q> {
    Text(Cow<'q, str>),
    /// With the priority of the operator around it.
    Operand {
        outer: u8,
        behind_phrase: bool,
    },
}

fn shown_word(word: &str, prefix: bool, weights: u8) -> String {
    let mut text = String::new();
    write_word(word, &mut text);
    text.push_str(if prefix || weights != 0 { ":" } else { "" });
    text.push_str(if prefix { "*" } else { "" });
    let letters = [(3, 'A'), (2, 'B'), (1, 'C'), (0, 'D')];
    text.extend(letters.iter().filter(|(weight, _)| weights & 1 << weight != 0).map(|(_, letter)| letter));
    text
}

impl Describe for TsQuery {
    fn ty(&self) -> DataType {
        DataType::TSQUERY
    }

    fn parse(text: &str, _: DataType, _: &FormatOptions) -> Result<TsQuery> {
        let mut plain = |word: &str, prefix: bool, weights: u8, parts: &mut Vec<Option<Item>>| {
            check_length(word)?;
            parts.push(Some(Item::Word { word: word.into(), prefix, weights }));
            Ok(())
        };
        TsQuery::new(parse(text, &mut plain)?)
    }

    fn write(&self, _: &FormatOptions, out: &mut String) {
        // From right to left, as the items are then in the order in which they are needed.
        let mut items = self.items.iter().rev();
        let mut pieces: Vec<Cow<'_, str>> = Vec::new();
        let mut steps = vec![Step::Operand { outer: 0, behind_phrase: false }];
        while let Some(step) = steps.pop() {
            let (outer, behind_phrase) = match step {
                Step::Text(text) => {
                    pieces.push(text);
                    continue;
                }
                Step::Operand { outer, behind_phrase } => (outer, behind_phrase),
            };
            let Some(item) = items.next() else { break };
            let own = item.priority();
            let is_phrase = matches!(item, Item::Phrase(_));
            // Of phrases it matters which comes first.
            if own < outer || (behind_phrase && is_phrase) {
                pieces.push(" )".into());
                steps.push(Step::Text("( ".into()));
            }
            let operator: Cow<'_, str> = match item {
                Item::Word { word, prefix, weights } => {
                    pieces.push(shown_word(word, *prefix, *weights).into());
                    continue;
                }
                Item::Not => {
                    steps.extend([Step::Text("!".into()), Step::Operand { outer: own, behind_phrase: false }]);
                    continue;
                }
                Item::And => " & ".into(),
                Item::Or => " | ".into(),
                Item::Phrase(1) => " <-> ".into(),
                Item::Phrase(distance) => format!(" <{distance}> ").into(),
            };
            steps.extend([
                Step::Operand { outer: own, behind_phrase: false },
                Step::Text(operator),
                Step::Operand { outer: own, behind_phrase: is_phrase },
            ]);
        }
        out.extend(pieces.into_iter().rev());
    }

    /// The number of items, then these, operators first.
    fn send(&self, out: &mut BytesMut) {
        out.put_u32(self.items.len() as u32);
        for item in self.items.iter().rev() {
            if let Item::Word { word, prefix, weights } = item {
                out.put_slice(&[1, *weights, u8::from(*prefix)]);
                out.put_slice(word.as_bytes());
                out.put_u8(0);
                continue;
            }
            out.put_slice(&[2, item.code()]);
            if let Item::Phrase(distance) = item {
                out.put_u16(*distance);
            }
        }
    }

    fn receive(input: &mut &[u8], _: DataType) -> Result<TsQuery> {
        let count = take(input, 4)?.get_u32();
        let mut parts = Vec::new();
        for _ in 0..count {
            parts.push(Some(match take(input, 2)? {
                [1, weights @ 0..16] => {
                    let prefix = take(input, 1)? != [0];
                    let word = take_text(input)?;
                    check_length(&word)?;
                    Item::Word { word: word.into(), prefix, weights: *weights }
                }
                [2, 1] => Item::Not,
                [2, 2] => Item::And,
                [2, 3] => Item::Or,
                [2, 4] => Item::Phrase(take(input, 2)?.get_u16().min(DISTANCE_MAX)),
                _ => return Err(malformed()),
            }));
        }
        parts.reverse();
        TsQuery::new(parts)
    }

    /// What two equal queries search for may differ: they are no keys (`encode::key::is_indexable`).
    fn key_types(_: DataType) -> Vec<DataType> {
        Vec::new()
    }

    fn key(&self) -> Vec<Value> {
        Vec::new()
    }

    fn from_key(_: DataType, _: Vec<Value>) -> Option<TsQuery> {
        None
    }

    fn size_bytes(&self) -> usize {
        let word = |item: &Item| if let Item::Word { word, .. } = item { word.len() } else { 0 };
        self.items.iter().map(|item| size_of::<Item>() + word(item)).sum()
    }
}
