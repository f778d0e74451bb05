//! Values of a subquery that are found without running it again. PostgreSQL calls the two ways a hashed subplan and Memoize.

use std::collections::{HashMap, HashSet};

use super::{Run, memory::Reservation};
use crate::{
    error::Result,
    expr::{Expr, predicates::equality_sides},
    plan::Plan,
    types::{Row, Value, row_bytes},
};

/// The rows of an uncorrelated `operand IN (…)`, hashed.
pub(super) struct Members {
    operand: Expr,
    /// NULL included.
    values: HashSet<Value>,
    memory: Reservation,
}

impl Members {
    /// Hashes `rows`, if `comparison` is an equality between an outer row of `width` columns and one of them.
    pub async fn new(comparison: &Expr, width: usize, rows: &[Row], run: &mut Run<'_>) -> Result<Option<Members>> {
        let Some((operand, member)) = equality_sides(comparison, width) else { return Ok(None) };
        let mut members = Members { operand, values: HashSet::new(), memory: run.reservation() };
        for row in rows {
            run.step().await?;
            let value = run.value(&member, row).await?;
            let bytes = value.size_bytes() + size_of::<Value>();
            if members.values.insert(value) {
                members.memory.add_bytes(bytes)?;
            }
        }
        Ok(Some(members))
    }

    /// Returns true, false, or NULL where a NULL on either side leaves it open.
    pub async fn contains(&self, row: &Row, run: &mut Run<'_>) -> Result<Value> {
        if self.values.is_empty() {
            return Ok(Value::Bool(false));
        }
        Ok(match run.value(&self.operand, row).await? {
            Value::Null => Value::Null,
            operand if self.values.contains(&operand) => Value::Bool(true),
            _ if self.values.contains(&Value::Null) => Value::Null,
            _ => Value::Bool(false),
        })
    }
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
