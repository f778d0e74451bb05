//! Assignment to an element or a slice. An empty array takes the shape of what is assigned, and one of one dimension grows at either
//! end, with NULLs in between; one of several dimensions keeps its shape.

use super::{Array, Bounds, bad_subscript, check_dimensions};
use crate::{
    error::Result,
    types::{Value, limit::check_items},
};

impl Array {
    /// Does `array[i][j] = value`, and returns what was there. Fails with 2202E for subscripts that do not fit the shape, with
    /// 54000 if the array would be too large.
    pub fn set(&mut self, subscripts: &[i32], value: Value) -> Result<Value> {
        if !self.values.is_empty() && self.levels().count() != subscripts.len() {
            return Err(bad_subscript("wrong number of array subscripts"));
        }
        let part = subscripts.iter().map(|subscript| Bounds::new(*subscript, 1)).collect::<Result<Vec<_>>>()?;
        self.make_room(&part)?;
        let mut held = value;
        self.visit(&part, &mut |item| std::mem::swap(item, &mut held));
        Ok(held)
    }

    /// Does `array[from:to][from:to] = source`. A bound that is left out is the array's own. Fails as [`Array::set`] does.
    pub fn set_slice(&mut self, slice: &[(Option<i32>, Option<i32>)], source: &Array) -> Result<()> {
        let own = self.bounds();
        if !own.is_empty() && slice.len() > own.len() {
            return Err(bad_subscript("wrong number of array subscripts"));
        }
        let mut part = Vec::new();
        for dimension in 0..slice.len().max(own.len()) {
            let ((from, to), own) = (slice.get(dimension).copied().unwrap_or_default(), own.get(dimension));
            let (Some(from), Some(to)) = (from.or(own.map(|own| own.lower)), to.or(own.map(|own| own.upper()))) else {
                return Err(bad_subscript("array slice subscript must provide both boundaries").detail(
                    "When assigning to a slice of an empty array value, slice boundaries must be fully specified.",
                ));
            };
            part.push(Bounds::between(from, to)?);
        }
        if source.cardinality() < room(&part) {
            return Err(bad_subscript("source array too small"));
        }
        self.make_room(&part)?;
        let mut items = source.items().cloned();
        self.visit(&part, &mut |item| *item = items.next().unwrap_or_default());
        Ok(())
    }

    /// Sees to it that all of `part` is within the array.
    fn make_room(&mut self, part: &[Bounds]) -> Result<()> {
        let own = self.bounds();
        match (&own[..], part) {
            ([], _) => {
                check_dimensions(part.len())?;
                check_items(room(part))?;
                *self = Array::shaped(self.element, part, vec![Value::Null; room(part)]);
            }
            ([own], [part]) => {
                let grown = Bounds::between(own.lower.min(part.lower), own.upper().max(part.upper()))?;
                self.values.splice(..0, std::iter::repeat_n(Value::Null, own.lower.abs_diff(grown.lower) as usize));
                self.values.resize(grown.length, Value::Null);
                self.lower = grown.lower;
            }
            _ if own.iter().zip(part).all(|(own, part)| own.lower <= part.lower && part.upper() <= own.upper()) => {}
            _ => return Err(bad_subscript("array subscript out of range")),
        }
        Ok(())
    }

    /// Calls `change` for the items of `part`, in order.
    fn visit(&mut self, part: &[Bounds], change: &mut dyn FnMut(&mut Value)) {
        let Some((outer, inner)) = part.split_first() else { return };
        let Some(first) = self.position(outer.lower.into()) else { return };
        for value in self.values[first..].iter_mut().take(outer.length) {
            match value {
                Value::Array(array) if !inner.is_empty() => array.visit(inner, change),
                item => change(item),
            }
        }
    }
}

/// The number of items within these bounds.
fn room(bounds: &[Bounds]) -> usize {
    bounds.iter().fold(1, |total: usize, bounds| total.saturating_mul(bounds.length))
}
