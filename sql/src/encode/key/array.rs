//! Arrays in keys: each item after `0x02`, then the shape, which orders arrays of equal items.
//!
//! | dimensions | lower bounds | shape |
//! |---|---|---|
//! | one | below 1 | `0x00`, the bound |
//! | none or one | 1 | `0x01` |
//! | one | above 1 | `0x02 0x00 0x01`, the bound |
//! | several | all 1 | `0x02 0x00`, their number, their lengths |
//! | several | others | the same, then the bounds |
//!
//! The last of several lengths follows from the others and the number of items. So it can tell that bounds follow, and keep the
//! order: it is one too small if they are less than all 1, and one too large if they are greater.

use std::cmp::Ordering;

use base::keycode::{self, Malformed};

use super::{plain, take_bytes, take_plain};
use crate::{
    error::Result,
    types::{Array, DataType, array::Bounds},
};

const BELOW: u8 = 0x00;
const END: u8 = 0x01;
const ELEMENT: u8 = 0x02;
/// In the place of an element's marker, and less than any: the number of dimensions follows.
const SHAPE: u8 = 0x00;

pub(super) fn put(key: &mut Vec<u8>, array: &Array, ty: DataType) -> Result<()> {
    let element = plain(array.element);
    for item in array.items() {
        key.push(ELEMENT);
        super::put(key, item, &element)?;
    }
    // All vectors have the same lower bound.
    let bounds = if ty.is_vector() { Vec::new() } else { array.bounds() };
    let order = bounds.iter().map(|bounds| bounds.lower.cmp(&1)).fold(Ordering::Equal, Ordering::then);
    match (&bounds[..], order) {
        ([], _) | ([_], Ordering::Equal) => key.push(END),
        ([_], Ordering::Less) => key.push(BELOW),
        ([_], Ordering::Greater) => key.extend([ELEMENT, SHAPE, 1]),
        ([outer @ .., last], _) => {
            key.extend([ELEMENT, SHAPE, bounds.len() as u8]);
            outer.iter().for_each(|bounds| keycode::put_i64(key, bounds.length as i64));
            keycode::put_i64(key, last.length as i64 + order as i64);
        }
    }
    if order.is_ne() {
        bounds.iter().for_each(|bounds| keycode::put_i64(key, bounds.lower.into()));
    }
    Ok(())
}

pub(super) fn take(input: &mut &[u8], ty: DataType) -> std::result::Result<Array, Malformed> {
    let (element, mut items) = (ty.element().ok_or(Malformed)?, Vec::new());
    let count = loop {
        match (take_bytes(input, 1)?[0], input.first()) {
            (END, _) if ty.is_vector() => return Ok(Array::vector(element, items)),
            (END, _) => return Ok(Array::new(element, items)),
            (BELOW, _) => break 1,
            (ELEMENT, Some(&SHAPE)) => break take_bytes(input, 2)?[1],
            (ELEMENT, _) => items.push(take_plain(input, element)?),
            _ => return Err(Malformed),
        }
    };
    let (mut lengths, mut last) = (Vec::new(), items.len());
    for _ in 1..count {
        let length = usize::try_from(keycode::take_i64(input)?).map_err(|_| Malformed)?;
        last = last.checked_div(length).ok_or(Malformed)?;
        lengths.push(length);
    }
    lengths.push(last);
    let has_bounds = count == 1 || keycode::take_i64(input)? != last as i64;
    let mut bounds = Vec::with_capacity(lengths.len());
    for length in lengths {
        let lower = if has_bounds { keycode::take_i64(input)?.try_into().map_err(|_| Malformed)? } else { 1 };
        bounds.push(Bounds { lower, length });
    }
    Ok(Array::shaped(element, &bounds, items))
}
