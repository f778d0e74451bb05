//! Ranges and multiranges.
//!
//! A range is kept as what lies between two *cuts*: a cut is a place on the line of all values where there is none of them, before or
//! behind a value or beyond all. `[1,5)` is from before 1 to before 5. So inclusive and exclusive bounds, and infinite ones, need no
//! cases of their own: what lies before, within, or next to what follows from the order of the cuts. Of the built-in ranges whose values
//! have neighbours, behind a value is before the next one, which is how PostgreSQL shows them.

use bytes::{Buf, BufMut, BytesMut};
use serde::{Deserialize, Serialize};

use super::{Conversion, DataType, Describe, FormatOptions, Value};
use crate::{
    error::{Result, SqlError, SqlState},
    types::{
        binary::{decode_prefixed, encode_prefixed, malformed, take},
        convert::{CastContext, FromValue, IntoValue},
        datetime, decode_text,
        text::write_text,
    },
};

mod multirange;

pub use multirange::{Multirange, contains, hull, intersection, minus, overlaps, union};

/// Range, multirange, and the type of their values.
const TYPES: [(DataType, DataType, DataType); 6] = [
    (DataType::INT4RANGE, DataType::INT4MULTIRANGE, DataType::INT4),
    (DataType::INT8RANGE, DataType::INT8MULTIRANGE, DataType::INT8),
    (DataType::NUMRANGE, DataType::NUMMULTIRANGE, DataType::NUMERIC),
    (DataType::DATERANGE, DataType::DATEMULTIRANGE, DataType::DATE),
    (DataType::TSRANGE, DataType::TSMULTIRANGE, DataType::TIMESTAMP),
    (DataType::TSTZRANGE, DataType::TSTZMULTIRANGE, DataType::TIMESTAMPTZ),
];

/// A type of ranges, that of its multiranges, and that of their values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RangeFamily {
    pub range: DataType,
    pub multirange: DataType,
    pub values: DataType,
}

/// The families that are built in.
pub fn built_in() -> impl Iterator<Item = RangeFamily> {
    TYPES.iter().map(|&(range, multirange, values)| RangeFamily { range, multirange, values })
}

impl DataType {
    /// The family of a range or a multirange.
    pub fn range_family(self) -> Option<RangeFamily> {
        self.user_range_family().or_else(|| built_in().find(|family| family.range == self || family.multirange == self))
    }

    pub fn is_range(self) -> bool {
        self.range() == Some(self)
    }

    pub fn is_multirange(self) -> bool {
        self.multirange() == Some(self)
    }

    /// What a range or multirange has values of.
    pub fn range_values(self) -> Option<DataType> {
        Some(self.range_family()?.values)
    }

    /// The type of the ranges of a multirange; of a range, itself.
    pub fn range(self) -> Option<DataType> {
        Some(self.range_family()?.range)
    }

    /// The multirange of a range; of a multirange, itself.
    pub fn multirange(self) -> Option<DataType> {
        Some(self.range_family()?.multirange)
    }
}

/// A place between values.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Cut {
    Least,
    /// Before a value, or behind it.
    At(Value, bool),
    Greatest,
}

/// What lies between two cuts, the first of which is the lesser one.
pub type Span = (Cut, Cut);

/// A range; without a span it is empty.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Range {
    ty: DataType,
    span: Option<Box<Span>>,
}

/// A bound as written: its value, if it is not infinite, and whether that belongs to the range.
pub type Bound = (Option<Value>, bool);

impl Cut {
    pub fn value(&self) -> Option<&Value> {
        match self {
            Cut::At(value, _) => Some(value),
            Cut::Least | Cut::Greatest => None,
        }
    }

    fn is_behind(&self) -> bool {
        matches!(self, Cut::At(_, true))
    }

    /// Behind a value that has a next one is before that.
    fn canonical(self) -> Result<Cut> {
        let out = |ty| SqlError::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, format!("{ty} out of range"));
        Ok(match self {
            Cut::At(Value::Int4(value), true) => {
                Cut::At(Value::Int4(value.checked_add(1).ok_or_else(|| out("integer"))?), false)
            }
            Cut::At(Value::Int8(value), true) => {
                Cut::At(Value::Int8(value.checked_add(1).ok_or_else(|| out("bigint"))?), false)
            }
            Cut::At(Value::Date(days), true) if !matches!(days, i32::MIN | i32::MAX) => {
                let next = Some(days + 1).filter(|next| datetime::date_in_range(*next));
                Cut::At(Value::Date(next.ok_or_else(datetime::date_out_of_range)?), false)
            }
            other => other,
        })
    }
}

/// Whether `[` or `]` belongs to each end of a span.
pub fn inclusive(span: &Span) -> (bool, bool) {
    (matches!(span.0, Cut::At(_, false)), span.1.is_behind())
}

impl Range {
    pub fn new(ty: DataType, lower: Bound, upper: Bound) -> Result<Range> {
        if let (Some(lower), Some(upper)) = (&lower.0, &upper.0)
            && lower > upper
        {
            let message = "range lower bound must be less than or equal to range upper bound";
            return Err(SqlError::new(SqlState("22000"), message));
        }
        let low = lower.0.map_or(Cut::Least, |value| Cut::At(value, !lower.1));
        let high = upper.0.map_or(Cut::Greatest, |value| Cut::At(value, upper.1));
        if low >= high {
            return Ok(Range { ty, span: None });
        }
        // Ranges of users have no canonical form, whatever their values.
        let span = if ty.user_kind().is_some() { (low, high) } else { (low.canonical()?, high.canonical()?) };
        Ok(Range::of_span(ty, Some(span)))
    }

    /// Its type, for a copy in a database where that has another OID.
    pub fn ty_mut(&mut self) -> &mut DataType {
        &mut self.ty
    }

    pub fn of_span(ty: DataType, span: Option<Span>) -> Range {
        Range { ty, span: span.filter(|(low, high)| low < high).map(Box::new) }
    }

    /// One span, or none.
    pub fn spans(&self) -> &[Span] {
        self.span.as_deref().map_or(&[], std::slice::from_ref)
    }

    fn values(&self) -> DataType {
        self.ty.range_values().unwrap_or(DataType::INT4)
    }
}

fn is_space(c: char) -> bool {
    c.is_ascii_whitespace() || c == '\x0b'
}

/// A bound that needs quotes gets them; within, quotes and backslashes are doubled.
fn write_bound(value: &Value, ty: DataType, options: &FormatOptions, out: &mut String) {
    let mut text = String::new();
    write_text(value, ty, options, &mut text);
    let special = |c: char| matches!(c, '"' | '\\' | '(' | ')' | '[' | ']' | ',') || is_space(c);
    if !text.is_empty() && !text.contains(special) {
        return out.push_str(&text);
    }
    out.push('"');
    for c in text.chars() {
        if matches!(c, '"' | '\\') {
            out.push(c);
        }
        out.push(c);
    }
    out.push('"');
}

fn write_span(span: &Span, ty: DataType, options: &FormatOptions, out: &mut String) {
    let (with_lower, with_upper) = inclusive(span);
    out.push(if with_lower { '[' } else { '(' });
    if let Some(value) = span.0.value() {
        write_bound(value, ty, options, out);
    }
    out.push(',');
    if let Some(value) = span.1.value() {
        write_bound(value, ty, options, out);
    }
    out.push(if with_upper { ']' } else { ')' });
}

/// Reads a bound up to the sign that ends it; `None` where nothing stands there. The error: the text ends too early.
fn take_bound(chars: &mut std::iter::Peekable<std::str::Chars<'_>>) -> std::result::Result<Option<String>, ()> {
    if chars.peek().is_some_and(|c| matches!(c, ',' | ')' | ']')) {
        return Ok(None);
    }
    let (mut bound, mut quoted) = (String::new(), false);
    loop {
        match chars.peek().ok_or(())? {
            ',' | ')' | ']' if !quoted => return Ok(Some(bound)),
            '\\' => {
                chars.next();
                bound.push(chars.next().ok_or(())?);
            }
            '"' => {
                chars.next();
                match quoted && chars.next_if_eq(&'"').is_some() {
                    true => bound.push('"'),
                    false => quoted = !quoted,
                }
            }
            _ => bound.extend(chars.next()),
        }
    }
}

impl Describe for Range {
    fn ty(&self) -> DataType {
        self.ty
    }

    fn parse(text: &str, ty: DataType, options: &FormatOptions) -> Result<Range> {
        let malformed = |detail: &str| {
            let message = format!("malformed range literal: \"{text}\"");
            SqlError::new(SqlState::INVALID_TEXT_REPRESENTATION, message).detail(detail)
        };
        let trimmed = text.trim_start_matches(is_space);
        if let Some((word, rest)) = trimmed.split_at_checked(5)
            && word.eq_ignore_ascii_case("empty")
        {
            let alone = rest.trim_start_matches(is_space).is_empty();
            return if alone { Ok(Range { ty, span: None }) } else { Err(malformed("Junk after \"empty\" key word.")) };
        }
        let mut chars = trimmed.chars().peekable();
        let with_lower = match chars.next() {
            Some(open @ ('[' | '(')) => open == '[',
            _ => return Err(malformed("Missing left parenthesis or bracket.")),
        };
        let early = |()| malformed("Unexpected end of input.");
        let lower = take_bound(&mut chars).map_err(early)?;
        if chars.next() != Some(',') {
            return Err(malformed("Missing comma after lower bound."));
        }
        let upper = take_bound(&mut chars).map_err(early)?;
        let with_upper = match chars.next() {
            Some(',') => return Err(malformed("Too many commas.")),
            close => close == Some(']'),
        };
        if chars.any(|c| !is_space(c)) {
            return Err(malformed("Junk after right parenthesis or bracket."));
        }
        let values = ty.range_values().unwrap_or(DataType::INT4);
        let read = |bound: Option<String>| bound.map(|bound| decode_text(&bound, values, -1, options)).transpose();
        Range::new(ty, (read(lower)?, with_lower), (read(upper)?, with_upper))
    }

    fn write(&self, options: &FormatOptions, out: &mut String) {
        match &self.span {
            Some(span) => write_span(span, self.values(), options, out),
            None => out.push_str("empty"),
        }
    }

    /// A byte of flags, then the bounds that are not infinite, each with its length.
    fn send(&self, out: &mut BytesMut) {
        let Some(span) = &self.span else { return out.put_u8(EMPTY) };
        let (with_lower, with_upper) = inclusive(span);
        let flags = [
            (with_lower, WITH_LOWER),
            (with_upper, WITH_UPPER),
            (span.0 == Cut::Least, NO_LOWER),
            (span.1 == Cut::Greatest, NO_UPPER),
        ];
        out.put_u8(flags.iter().filter(|(is_set, _)| *is_set).map(|(_, flag)| flag).sum());
        for value in [span.0.value(), span.1.value()].into_iter().flatten() {
            encode_prefixed(value, self.values(), &FormatOptions::default(), out);
        }
    }

    fn receive(input: &mut &[u8], ty: DataType) -> Result<Range> {
        let flags = take(input, 1)?.get_u8();
        if flags & EMPTY != 0 {
            return Ok(Range { ty, span: None });
        }
        let values = ty.range_values().ok_or_else(malformed)?;
        let mut bound = |missing: u8| -> Result<Option<Value>> {
            if flags & missing != 0 {
                return Ok(None);
            }
            match decode_prefixed(input, values)? {
                Value::Null => Err(malformed()),
                value => Ok(Some(value)),
            }
        };
        let (lower, upper) = (bound(NO_LOWER)?, bound(NO_UPPER)?);
        Range::new(ty, (lower, flags & WITH_LOWER != 0), (upper, flags & WITH_UPPER != 0))
    }

    /// Whether there is a span; of each cut its kind, value and side.
    fn key_types(ty: DataType) -> Vec<DataType> {
        let cut = [DataType::INTERNAL_CHAR, ty.range_values().unwrap_or(DataType::INT4), DataType::BOOL];
        [&[DataType::BOOL][..], &cut, &cut].concat()
    }

    fn key(&self) -> Vec<Value> {
        let mut parts = vec![Value::Bool(self.span.is_some())];
        let none = (Cut::Least, Cut::Least);
        let (low, high) = self.span.as_deref().unwrap_or(&none);
        for cut in [low, high] {
            let kind = match cut {
                Cut::Least => 0,
                Cut::At(..) => 1,
                Cut::Greatest => 2,
            };
            parts.extend([Value::Char(kind), cut.value().cloned().unwrap_or_default(), Value::Bool(cut.is_behind())]);
        }
        parts
    }

    fn from_key(ty: DataType, parts: Vec<Value>) -> Option<Range> {
        let cut = |part: &[Value]| match part {
            [Value::Char(0), ..] => Some(Cut::Least),
            [Value::Char(1), value, Value::Bool(behind)] => Some(Cut::At(value.clone(), *behind)),
            [Value::Char(2), ..] => Some(Cut::Greatest),
            _ => None,
        };
        match parts.split_first()? {
            (Value::Bool(true), cuts) if cuts.len() == 6 => {
                Some(Range::of_span(ty, Some((cut(&cuts[..3])?, cut(&cuts[3..])?))))
            }
            (Value::Bool(false), _) => Some(Range { ty, span: None }),
            _ => None,
        }
    }

    fn size_bytes(&self) -> usize {
        self.spans().iter().map(span_bytes).sum()
    }
}

const EMPTY: u8 = 1;
const WITH_LOWER: u8 = 2;
const WITH_UPPER: u8 = 4;
const NO_LOWER: u8 = 8;
const NO_UPPER: u8 = 16;

fn span_bytes(span: &Span) -> usize {
    size_of::<Span>()
        + [&span.0, &span.1].into_iter().filter_map(|cut| cut.value()).map(Value::size_bytes).sum::<usize>()
}

/// From any range to its own multirange.
pub(super) const WIDENING: Conversion = Conversion {
    from: DataType::ANYRANGE,
    to: DataType::ANYMULTIRANGE,
    context: CastContext::Explicit,
    convert: |value, _, _| {
        let range: &Range = FromValue::from_value(value)?;
        let ty = range.ty.multirange().unwrap_or(DataType::INT4MULTIRANGE);
        Ok(Multirange::new(ty, range.spans().to_vec()).into_value())
    },
};
