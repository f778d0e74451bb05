//! Values of a subquery that are found without running it again. PostgreSQL calls the two ways a hashed subplan and Memoize.

use std::collections::{HashMap, HashSet};

use super::{Run, memory::Reservation, rows::Key};
use crate::{
    error::Result,
    expr::{
        Expr,
        predicates::{equality_sides, parts},
    },
    interrupt,
    plan::Plan,
    types::{Row, Value, row_bytes},
};

/// The rows of an uncorrelated `(operands) IN (…)`, hashed.
pub(super) struct Members {
    operands: Vec<Expr>,
    /// Those without a NULL, and those with one.
    complete: HashSet<Key>,
    partial: HashSet<Key>,
    memory: Reservation,
}

impl Members {
    /// Hashes `rows`, if `comparison` is made of equalities between an outer row of `width` columns and one of them.
    pub async fn new(comparison: &Expr, width: usize, rows: &[Row], run: &mut Run<'_>) -> Result<Option<Members>> {
        let sides = parts(comparison).iter().map(|part| equality_sides(part, width));
        let Some((operands, of_member)) = sides.collect::<Option<(Vec<Expr>, Vec<Expr>)>>() else { return Ok(None) };
        let (complete, partial) = Default::default();
        let mut members = Members { operands, complete, partial, memory: run.reservation() };
        for row in rows {
            run.step().await?;
            let member = values(&of_member, row, run)?;
            let bytes = member.iter().map(Value::size_bytes).sum::<usize>() + size_of::<Key>();
            let set = if member.iter().any(Value::is_null) { &mut members.partial } else { &mut members.complete };
            if set.insert(member) {
                members.memory.add_bytes(bytes)?;
            }
        }
        Ok(Some(members))
    }

    /// Returns true, false, or NULL where a NULL on either side leaves it open.
    pub fn contains(&self, row: &Row, run: &Run<'_>) -> Result<Value> {
        if self.complete.is_empty() && self.partial.is_empty() {
            return Ok(Value::Bool(false));
        }
        let operands = values(&self.operands, row, run)?;
        if self.complete.contains(&operands) {
            return Ok(Value::Bool(true));
        }
        let complete = operands.iter().any(Value::is_null).then_some(&self.complete);
        for member in self.partial.iter().chain(complete.into_iter().flatten()) {
            interrupt::check()?;
            if member.iter().zip(&operands).all(|(a, b)| a.is_null() || b.is_null() || a == b) {
                return Ok(Value::Null);
            }
        }
        Ok(Value::Bool(false))
    }
}

fn values(exprs: &[Expr], row: &[Value], run: &Run<'_>) -> Result<Key> {
    exprs.iter().map(|expr| expr.eval(row, run.eval)).collect()
}

/// The values of a correlated subquery that is not volatile, by the outer columns that it reads. Emptied at `work_mem`.
pub(super) struct Memo {
    slots: Vec<usize>,
    values: HashMap<Row, Value>,
    memory: Reservation,
}

impl Memo {
    pub fn new(subplan: &Plan, memory: Reservation) -> Memo {
        Memo { slots: subplan.outer_columns().into_iter().collect(), values: HashMap::new(), memory }
    }

    /// Returns `None` for types whose equal values can be told apart, such as 1.0 and 1.00.
    pub fn key(&self, row: &Row) -> Option<Row> {
        use Value::{Bool, Date, Int2, Int4, Int8, Null, Oid, Text, Uuid};
        let is_exact = |value: &&Value| {
            matches!(value, Null | Bool(_) | Int2(_) | Int4(_) | Int8(_) | Oid(_) | Text(_) | Uuid(_) | Date(_))
        };
        self.slots.iter().map(|slot| row.get(*slot).filter(is_exact).cloned()).collect()
    }

    pub fn get(&self, key: &Row) -> Option<Value> {
        self.values.get(key).cloned()
    }

    pub fn insert(&mut self, key: Row, value: &Value) {
        let bytes = row_bytes(&key) + value.size_bytes() + size_of::<(Row, Value)>();
        if self.memory.add_bytes(bytes).is_ok() && !self.memory.is_excessive() {
            self.values.insert(key, value.clone());
        } else {
            self.values = HashMap::new();
            self.memory.clear();
        }
    }
}
