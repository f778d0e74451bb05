//! Long lists of constants, in `IN (…)` and `= ANY (…)`, are sorted once they have been walked a few times. A row then costs a binary search.

use std::{
    fmt,
    mem::discriminant,
    ops::{Deref, DerefMut},
    sync::{
        OnceLock,
        atomic::{AtomicU32, Ordering},
    },
};

use serde::{Deserialize, Serialize};

use super::Expr;
use crate::types::Value;

/// A shorter list is walked.
const ITEMS_MIN: usize = 16;
/// Sorting costs about as much as so many walks.
const WALKS_MAX: u32 = 4;

/// The operand in which a value is looked for. It compares, prints and travels as `T` alone.
#[derive(Serialize, Deserialize)]
#[serde(transparent)]
pub struct Searched<T> {
    operand: T,
    #[serde(skip)]
    walks: AtomicU32,
    #[serde(skip)]
    sorted: OnceLock<Option<Sorted>>,
}

struct Sorted {
    /// Of one kind, ascending.
    values: Vec<Value>,
    has_null: bool,
}

impl<T> Searched<T> {
    pub fn boxed(operand: T) -> Box<Searched<T>> {
        Box::new(Searched::new(operand))
    }

    fn new(operand: T) -> Searched<T> {
        Searched { operand, walks: AtomicU32::new(0), sorted: OnceLock::new() }
    }

    fn find_in(&self, sort: impl FnOnce() -> Option<Sorted>, wanted: &Value) -> Option<Value> {
        if self.sorted.get().is_none() && self.walks.fetch_add(1, Ordering::Relaxed) < WALKS_MAX {
            return None;
        }
        self.sorted.get_or_init(sort).as_ref()?.find(wanted)
    }
}

impl Searched<Vec<Expr>> {
    /// Returns the value of `wanted IN (list)`; `None`: the list must be walked.
    pub(super) fn find(&self, wanted: &Value) -> Option<Value> {
        self.find_in(|| Sorted::of(self.operand.iter().map(constant).collect::<Option<_>>()?), wanted)
    }
}

impl Searched<Expr> {
    /// Returns the value of `wanted = ANY (array)`; `None`: the array must be walked.
    pub(super) fn find(&self, wanted: &Value) -> Option<Value> {
        let Value::Array(array) = constant(&self.operand)? else { return None };
        self.find_in(|| Sorted::of(array.items().collect()), wanted)
    }
}

fn constant(expr: &Expr) -> Option<&Value> {
    if let Expr::Const { value, .. } = expr { Some(value) } else { None }
}

impl Sorted {
    fn of(items: Vec<&Value>) -> Option<Sorted> {
        let present = items.iter().copied().filter(|item| !item.is_null());
        let first = present.clone().next().filter(|_| items.len() >= ITEMS_MIN)?;
        let mut values: Vec<Value> =
            present.map(|item| are_alike(first, item).then(|| item.clone())).collect::<Option<_>>()?;
        let has_null = values.len() < items.len();
        values.sort_unstable();
        Some(Sorted { values, has_null })
    }

    fn find(&self, wanted: &Value) -> Option<Value> {
        are_alike(self.values.first()?, wanted).then(|| match self.values.binary_search(wanted) {
            Err(_) if self.has_null => Value::Null,
            found => Value::Bool(found.is_ok()),
        })
    }
}

/// Returns true if the operator `=` says of the two what their order does. It does not of records, which may be equal by NULL, nor of
/// times of different types.
fn are_alike(a: &Value, b: &Value) -> bool {
    let is_plain = matches!(a, Value::Text(_) | Value::Uuid(_) | Value::Bytea(_) | Value::Numeric(_) | Value::Date(_));
    a.as_integer().and(b.as_integer()).is_some() || is_plain && discriminant(a) == discriminant(b)
}

impl<T> Deref for Searched<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.operand
    }
}

impl<T> DerefMut for Searched<T> {
    fn deref_mut(&mut self) -> &mut T {
        self.sorted.take();
        &mut self.operand
    }
}

impl<T: Clone> Clone for Searched<T> {
    fn clone(&self) -> Searched<T> {
        Searched::new(self.operand.clone())
    }
}

impl<T: PartialEq> PartialEq for Searched<T> {
    fn eq(&self, other: &Searched<T>) -> bool {
        self.operand == other.operand
    }
}

impl<T: fmt::Debug> fmt::Debug for Searched<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.operand.fmt(f)
    }
}
