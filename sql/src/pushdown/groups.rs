//! The partial aggregates of one page.

use foldhash::HashMap;

use super::Group;
use crate::{
    error::Result,
    expr::{EvalContext, Expr, aggregate::AggregateCall},
    types::{Row, Value},
};

/// So few groups are searched one by one: that takes neither a copy of the key nor its hash.
const FEW: usize = 8;

#[derive(Default)]
pub(super) struct Groups {
    groups: Vec<Group>,
    /// The positions of the first groups. Empty for as long as the keys ascend, as they do where the index has their order.
    positions: HashMap<Row, usize>,
    /// The key of the row at hand.
    key: Row,
}

impl Groups {
    /// Adds a row to its group.
    pub fn update(&mut self, by: &[Expr], calls: &[AggregateCall], row: &[Value], context: &EvalContext) -> Result<()> {
        let position = match self.find_by_columns(by, row) {
            Some(position) => position,
            None => self.find_or_add(by, calls, row, context)?,
        };
        calls.iter().zip(&mut self.groups[position].1).try_for_each(|(call, state)| call.update(state, row, context))
    }

    /// Returns the groups in the order of their keys, and begins anew.
    pub fn take(&mut self) -> Vec<Group> {
        let mut groups = std::mem::take(self).groups;
        groups.sort_unstable_by(|a, b| a.0.cmp(&b.0));
        groups
    }

    /// Finds the group of a key of plain columns, if it is the newest or one of few.
    fn find_by_columns(&self, by: &[Expr], row: &[Value]) -> Option<usize> {
        let is_equal = |(expr, value)| matches!(expr, &Expr::Column { slot, .. } if row.get(slot) == Some(value));
        let first = if self.groups.len() <= FEW { 0 } else { self.groups.len() - 1 };
        (first..self.groups.len()).find(|position| by.iter().zip(&self.groups[*position].0).all(is_equal))
    }

    fn find_or_add(
        &mut self,
        by: &[Expr],
        calls: &[AggregateCall],
        row: &[Value],
        context: &EvalContext,
    ) -> Result<usize> {
        self.key.clear();
        for expr in by {
            self.key.push(expr.eval(row, context)?);
        }
        let ascends = self.positions.is_empty() && self.groups.last().is_none_or(|(last, _)| *last < self.key);
        if !ascends {
            let unknown = self.groups.iter().enumerate().skip(self.positions.len());
            self.positions.extend(unknown.map(|(position, (key, _))| (key.clone(), position)));
            if let Some(position) = self.positions.get(&self.key) {
                return Ok(*position);
            }
        }
        self.groups.push((self.key.clone(), calls.iter().map(AggregateCall::start).collect::<Result<_>>()?));
        Ok(self.groups.len() - 1)
    }
}
