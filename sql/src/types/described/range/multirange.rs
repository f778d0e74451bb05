//! Multiranges: spans in order that neither overlap nor touch; and what can be done with such lists, of which a range is the shortest.

use std::cmp::{max, min};

use bytes::{Buf, BufMut, BytesMut};
use serde::{Deserialize, Serialize};

use super::{
    Cut, DataType, Describe, FormatOptions, Range, Span, Value, is_space, malformed, span_bytes, take, write_span,
};
use crate::{
    error::{Result, SqlError, SqlState},
    types::{Array, convert::IntoValue, described::Described},
};

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Multirange {
    ty: DataType,
    spans: Box<[Span]>,
}

impl Multirange {
    /// Of spans in any order.
    pub fn new(ty: DataType, spans: Vec<Span>) -> Multirange {
        Multirange { ty, spans: union(spans).into() }
    }

    pub fn spans(&self) -> &[Span] {
        &self.spans
    }

    /// Its type, for a copy in a database where that has another OID.
    pub fn ty_mut(&mut self) -> &mut DataType {
        &mut self.ty
    }

    fn range_type(&self) -> DataType {
        self.ty.range().unwrap_or(DataType::INT4RANGE)
    }

    pub fn ranges(&self) -> impl Iterator<Item = Range> {
        let ty = self.range_type();
        self.spans.iter().map(move |span| Range::of_span(ty, Some(span.clone())))
    }
}

/// All that lies in any of the spans.
pub fn union(mut spans: Vec<Span>) -> Vec<Span> {
    spans.sort();
    let mut joined: Vec<Span> = Vec::with_capacity(spans.len());
    for span in spans {
        match joined.last_mut() {
            Some(last) if span.0 <= last.1 => {
                if span.1 > last.1 {
                    last.1 = span.1;
                }
            }
            _ => joined.push(span),
        }
    }
    joined
}

pub fn intersection(a: &[Span], b: &[Span]) -> Vec<Span> {
    let (mut a, mut b) = (a.iter().peekable(), b.iter().peekable());
    let mut common = Vec::new();
    while let (Some(left), Some(right)) = (a.peek(), b.peek()) {
        let (low, high) = (max(&left.0, &right.0), min(&left.1, &right.1));
        if low < high {
            common.push((low.clone(), high.clone()));
        }
        if left.1 < right.1 {
            a.next()
        } else {
            b.next()
        };
    }
    common
}

/// What of the first spans lies in none of the others.
pub fn minus(a: &[Span], b: &[Span]) -> Vec<Span> {
    let mut left = Vec::new();
    let mut first = 0;
    for (start, end) in a {
        let mut low = start;
        while b.get(first).is_some_and(|taken| taken.1 <= *low) {
            first += 1;
        }
        for (from, to) in b[first..].iter().take_while(|taken| taken.0 < *end) {
            if low < from {
                left.push((low.clone(), from.clone()));
            }
            low = max(low, to);
        }
        if low < end {
            left.push((low.clone(), end.clone()));
        }
    }
    left
}

/// Whether each of the second spans lies within one of the first.
pub fn contains(a: &[Span], b: &[Span]) -> bool {
    b.iter().all(|inner| {
        let behind = a.partition_point(|outer| outer.0 <= inner.0);
        behind > 0 && inner.1 <= a[behind - 1].1
    })
}

pub fn overlaps(a: &[Span], b: &[Span]) -> bool {
    let (mut a, mut b) = (a.iter().peekable(), b.iter().peekable());
    while let (Some(left), Some(right)) = (a.peek(), b.peek()) {
        if left.0 < right.1 && right.0 < left.1 {
            return true;
        }
        if left.1 < right.1 {
            a.next()
        } else {
            b.next()
        };
    }
    false
}

/// From the first cut to the last one.
pub fn hull(spans: &[Span]) -> Option<(&Cut, &Cut)> {
    Some((&spans.first()?.0, &spans.last()?.1))
}

/// Where a range ends that begins here: behind the bracket that is not quoted.
fn range_end(text: &str) -> Option<usize> {
    let (mut quoted, mut escaped) = (false, false);
    text.char_indices().find_map(|(at, c)| {
        let plain = !std::mem::take(&mut escaped);
        match c {
            '\\' if plain => escaped = true,
            '"' if plain => quoted = !quoted,
            ')' | ']' if plain && !quoted => return Some(at + 1),
            _ => {}
        }
        None
    })
}

impl Describe for Multirange {
    fn ty(&self) -> DataType {
        self.ty
    }

    fn parse(text: &str, ty: DataType, options: &FormatOptions) -> Result<Multirange> {
        let malformed = |detail: &str| {
            let message = format!("malformed multirange literal: \"{text}\"");
            SqlError::new(SqlState::INVALID_TEXT_REPRESENTATION, message).detail(detail)
        };
        let range = ty.range().unwrap_or(DataType::INT4RANGE);
        let skip = |rest: &'_ str| rest.len() - rest.trim_start_matches(is_space).len();
        let opened = text[skip(text)..].strip_prefix('{');
        let mut rest = opened.ok_or_else(|| malformed("Missing left brace."))?;
        let (mut spans, mut is_first) = (Vec::new(), true);
        loop {
            rest = &rest[skip(rest)..];
            if is_first && rest.starts_with('}') {
                rest = &rest[1..];
                break;
            }
            is_first = false;
            let length = match rest.chars().next() {
                None => return Err(malformed("Unexpected end of input.")),
                Some('[' | '(') => range_end(rest).ok_or_else(|| malformed("Unexpected end of input."))?,
                Some(_) if rest.get(..5).is_some_and(|word| word.eq_ignore_ascii_case("empty")) => 5,
                Some(_) => return Err(malformed("Expected range start.")),
            };
            spans.extend_from_slice(Range::parse(&rest[..length], range, options)?.spans());
            rest = &rest[length..];
            rest = &rest[skip(rest)..];
            match rest.chars().next() {
                Some(c @ (',' | '}')) => {
                    rest = &rest[1..];
                    if c == '}' {
                        break;
                    }
                }
                Some(_) => return Err(malformed("Expected comma or end of multirange.")),
                None => return Err(malformed("Unexpected end of input.")),
            }
        }
        if rest.contains(|c: char| !is_space(c)) {
            return Err(malformed("Junk after closing right brace."));
        }
        Ok(Multirange::new(ty, spans))
    }

    fn write(&self, options: &FormatOptions, out: &mut String) {
        let values = self.ty.range_values().unwrap_or(DataType::INT4);
        out.push('{');
        for (at, span) in self.spans.iter().enumerate() {
            if at > 0 {
                out.push(',');
            }
            write_span(span, values, options, out);
        }
        out.push('}');
    }

    /// How many, then each range with its length.
    fn send(&self, out: &mut BytesMut) {
        out.put_u32(self.spans.len() as u32);
        for range in self.ranges() {
            let at = out.len();
            out.put_u32(0);
            range.send(out);
            let length = (out.len() - at - 4) as u32;
            out[at..at + 4].copy_from_slice(&length.to_be_bytes());
        }
    }

    fn receive(input: &mut &[u8], ty: DataType) -> Result<Multirange> {
        let range = ty.range().ok_or_else(malformed)?;
        let count = take(input, 4)?.get_u32();
        let mut spans = Vec::new();
        for _ in 0..count {
            let length = take(input, 4)?.get_u32();
            let mut content = take(input, length as usize)?;
            spans.extend_from_slice(Range::receive(&mut content, range)?.spans());
            if !content.is_empty() {
                return Err(malformed());
            }
        }
        Ok(Multirange::new(ty, spans))
    }

    fn key_types(ty: DataType) -> Vec<DataType> {
        ty.range().and_then(DataType::array).into_iter().collect()
    }

    fn key(&self) -> Vec<Value> {
        let values = self.ranges().map(IntoValue::into_value).collect();
        vec![Value::array(Array::new(self.range_type(), values))]
    }

    fn from_key(ty: DataType, parts: Vec<Value>) -> Option<Multirange> {
        let [Value::Array(array)] = &parts[..] else { return None };
        let mut spans = Vec::with_capacity(array.values.len());
        for value in &array.values {
            let Value::Described(Described::Range(range)) = value else { return None };
            spans.extend_from_slice(range.spans());
        }
        Some(Multirange::new(ty, spans))
    }

    fn size_bytes(&self) -> usize {
        self.spans.iter().map(span_bytes).sum()
    }
}
