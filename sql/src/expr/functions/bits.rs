//! Strings of bits. Their places count from the left: in SQL's syntax from 1, in `get_bit` and `set_bit` from 0.

use super::leak;
use crate::{
    error::{Result, SqlError, SqlState},
    expr::function::{Registry, define},
    types::{described::Bits, limit::check_bytes},
};

pub(super) fn register(registry: &mut Registry) {
    measures(registry);
    operators(registry);
    pieces(registry);
}

fn measures(registry: &mut Registry) {
    for name in ["length", "bit_length"] {
        define!(registry, leak(format!("{name}(bit) int4")), |_, a: &Bits| a.len() as i32);
    }
    define!(registry, "octet_length(bit) int4", |_, a: &Bits| a.len().div_ceil(8) as i32);
    define!(registry, "bit_count(bit) int8", |_, a: &Bits| a.count_ones());
    define!(registry, "get_bit(bit, int4) int4", |_, a: &Bits, at: i32| {
        place(a, at).map(|at| i32::from(a.bit(at)))
    });
    define!(registry, "set_bit(bit, int4, int4) bit", |_, a: &Bits, at: i32, new: i32| {
        let place = place(a, at)?;
        if !matches!(new, 0 | 1) {
            return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, "new bit must be 0 or 1"));
        }
        Ok(Bits::collect(a.len(), |at| if at == place { new == 1 } else { a.bit(at) }))
    });
}

fn place(a: &Bits, at: i32) -> Result<usize> {
    usize::try_from(at).ok().filter(|at| *at < a.len()).ok_or_else(|| {
        let message = format!("bit index {at} out of valid range (0..{})", a.len() as i64 - 1);
        SqlError::new(SqlState("2202E"), message)
    })
}

/// Moves the bits to the right, or to the left where the distance is negative.
fn shifted(a: &Bits, distance: i64) -> Bits {
    Bits::collect(a.len(), |at| usize::try_from(at as i64 - distance).is_ok_and(|from| a.bit(from)))
}

fn operators(registry: &mut Registry) {
    define!(registry, "&(bit, bit) bit", |_, a: &Bits, b: &Bits| a.join(b, "AND", |a, b| a & b));
    define!(registry, "|(bit, bit) bit", |_, a: &Bits, b: &Bits| a.join(b, "OR", |a, b| a | b));
    define!(registry, "#(bit, bit) bit", |_, a: &Bits, b: &Bits| a.join(b, "XOR", |a, b| a ^ b));
    define!(registry, "~(bit) bit", |_, a: &Bits| Bits::collect(a.len(), |at| !a.bit(at)));
    define!(registry, "<<(bit, int4) bit", |_, a: &Bits, by: i32| shifted(a, -i64::from(by)));
    define!(registry, ">>(bit, int4) bit", |_, a: &Bits, by: i32| shifted(a, by.into()));
    define!(registry, "||(varbit, varbit) varbit", |_, a: &Bits, b: &Bits| joined(&[a, b]).map(Bits::as_varying));
}

fn joined(parts: &[&Bits]) -> Result<Bits> {
    let count = parts.iter().map(|part| part.len()).sum::<usize>();
    // As text it has a byte for each.
    check_bytes(count)?;
    let mut ends = Vec::with_capacity(parts.len());
    let mut end = 0;
    for part in parts {
        end += part.len();
        ends.push(end);
    }
    Ok(Bits::collect(count, |at| {
        let part = ends.partition_point(|end| *end <= at);
        parts[part].bit(at + parts[part].len() - ends[part])
    }))
}

fn negative_length() -> SqlError {
    SqlError::new(SqlState("22011"), "negative substring length not allowed")
}

/// So many bits from a place on, which may lie in front of the first one.
fn substring(a: &Bits, from: i64, length: Option<i64>) -> Result<Bits> {
    if length.is_some_and(|length| length < 0) {
        return Err(negative_length());
    }
    let within = |place: i64| (place - 1).clamp(0, a.len() as i64) as usize;
    Ok(a.slice(within(from), length.map_or(a.len(), |length| within(from + length))))
}

fn overlay(a: &Bits, new: &Bits, from: i32, length: i64) -> Result<Bits> {
    if from <= 0 {
        return Err(negative_length());
    }
    let behind = i64::from(from) + length;
    if i32::try_from(behind).is_err() {
        return Err(super::arithmetic::out_of_range("integer"));
    }
    let (head, tail) = (substring(a, 1, Some(i64::from(from) - 1))?, substring(a, behind, None)?);
    joined(&[&head, new, &tail])
}

fn pieces(registry: &mut Registry) {
    define!(registry, "substring(bit, int4) bit", |_, a: &Bits, from: i32| substring(a, from.into(), None));
    define!(registry, "substring(bit, int4, int4) bit", |_, a: &Bits, from: i32, length: i32| {
        substring(a, from.into(), Some(length.into()))
    });
    define!(registry, "overlay(bit, bit, int4) bit", |_, a: &Bits, new: &Bits, from: i32| {
        overlay(a, new, from, new.len() as i64)
    });
    registry.add(
        "overlay(bit, bit, int4, int4) bit",
        crate::expr::function::Body::Many(|_, args| {
            use crate::types::convert::{FromValue, IntoResult};
            let [a, new, from, length] = args else { return Err(SqlError::internal("overlay has four arguments")) };
            let (from, length) = (i32::from_value(from)?, i32::from_value(length)?);
            overlay(FromValue::from_value(a)?, FromValue::from_value(new)?, from, length.into()).into_result()
        }),
    );
    define!(registry, "position(bit, bit) int4", |_, a: &Bits, wanted: &Bits| {
        // Nothing is found in nothing.
        let places = (a.len() + 1).saturating_sub(wanted.len().max(usize::from(a.len() == 0)));
        let found = |from: &usize| (0..wanted.len()).all(|at| a.bit(from + at) == wanted.bit(at));
        (0..places).find(found).map_or(0, |at| at as i32 + 1)
    });
}
