//! A query for one row by a unique key, without operators: which key to ask for, and what the answer makes of its value.

use bytes::Bytes;

use super::{basic::row_count, pairs::key, rows};
use crate::{
    error::Result,
    expr::{EvalContext, Expr},
    plan::{Access, Layouts, Plan, Scan, Statement},
    types::Row,
};

/// The parts of such a plan. Its expressions look at nothing but the row and the parameters.
#[derive(Debug)]
pub(crate) struct PointRead {
    layouts: Layouts,
    index: usize,
    /// The position of the index whose entries have all that is needed: `index`, or the primary one.
    source: usize,
    key: Vec<Expr>,
    filter: Option<Expr>,
    limits: Vec<Expr>,
    /// The slot of each output column in the storage row.
    slots: Vec<usize>,
    /// The slots that the output or the filter looks at.
    needed: Vec<bool>,
}

impl PointRead {
    /// Returns `None` for any other plan.
    pub fn of(statement: &Statement) -> Option<PointRead> {
        let Statement::Query(plan) = statement else { return None };
        let mut point = PointRead::of_plan(plan)?;
        let filtered = point.filter.iter().flat_map(Expr::columns);
        for slot in point.slots.iter().copied().chain(filtered) {
            *point.needed.get_mut(slot)? = true;
        }
        point.key.iter().chain(&point.filter).chain(&point.limits).all(is_plain).then_some(point)
    }

    fn of_plan(plan: &Plan) -> Option<PointRead> {
        match plan {
            Plan::Scan(scan) => PointRead::of_scan(scan),
            Plan::Project { input, expressions } => {
                let point = PointRead::of_plan(input)?;
                let slot = |expr: &Expr| match expr {
                    Expr::Column { slot, .. } => point.slots.get(*slot).copied(),
                    _ => None,
                };
                Some(PointRead { slots: expressions.iter().map(slot).collect::<Option<_>>()?, ..point })
            }
            Plan::Limit { input, limit, offset: None, .. } => {
                let mut point = PointRead::of_plan(input)?;
                point.limits.extend(limit.clone());
                Some(point)
            }
            _ => None,
        }
    }

    fn of_scan(scan: &Scan) -> Option<PointRead> {
        let Access::Points(keys) = &scan.access else { return None };
        let [key] = &keys[..] else { return None };
        (scan.lock.is_none() && scan.mark.is_none() && !scan.with_key).then(|| PointRead {
            layouts: scan.layouts.clone(),
            index: scan.index,
            source: if scan.is_covered() { scan.index } else { 0 },
            key: key.clone(),
            filter: scan.filter.clone(),
            limits: scan.limit.iter().cloned().collect(),
            slots: scan.columns.clone(),
            needed: vec![false; scan.layouts[0].width()],
        })
    }

    /// The key to ask for first; `None` where no row is wanted or none can match.
    pub fn key(&self, eval: &EvalContext) -> Result<Option<Bytes>> {
        for limit in &self.limits {
            if row_count(Some(limit), "LIMIT", eval)? == Some(0) {
                return Ok(None);
            }
        }
        let values = key(self.key.iter(), &[], eval)?;
        values.map(|values| Ok(self.layouts[self.index].prefix_key(&values)?.into())).transpose()
    }

    /// The key of the row behind what was found under [`PointRead::key`]; `None` if that tells enough.
    pub fn primary_key(&self, key: &[u8], value: &[u8]) -> Result<Option<Bytes>> {
        (self.index != self.source).then(|| rows::primary_key(&self.layouts, self.index, key, value)).transpose()
    }

    /// The output for the entry that tells enough, if it passes the filter.
    pub fn row(&self, key: &[u8], value: &[u8], eval: &EvalContext) -> Result<Option<Row>> {
        let layout = &self.layouts[self.source];
        let mut row = layout.empty_row();
        layout.decode(key, value, &mut row, Some(&self.needed))?;
        let passes = self.filter.as_ref().map_or(Ok(true), |filter| filter.eval_filter(&row, eval))?;
        Ok(passes.then(|| self.slots.iter().map(|slot| row[*slot].clone()).collect()))
    }
}

/// Returns true for an expression that needs no session, no catalog and no clock, and takes little time and memory.
fn is_plain(expr: &Expr) -> bool {
    let given = expr.clone().transform(&mut |part| match part {
        Expr::Parameter { ty, .. } => Expr::Column { slot: 0, ty },
        other => other,
    });
    given.is_declared_immutable() && given.is_pushable()
}
