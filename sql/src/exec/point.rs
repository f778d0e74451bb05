//! Statements about one row, without operators. For a query by a unique key: which key to ask for, and what the answer makes of its
//! value. Changes are in `change::point`.

use std::slice;

use bytes::Bytes;
use txn::{Glance, Txn};

use super::{
    basic::row_count,
    change, mismatch,
    rows::{self, key},
};
use crate::{
    error::Result,
    expr::{EvalContext, Expr},
    plan::{Access, Layouts, Plan, Scan, Statement},
    types::Row,
};

/// A larger row must count in the memory of the gateway, which only the general path does.
pub(crate) const ROW_BYTES_MAX: usize = 64 << 10;

/// A statement that can take the short path.
#[derive(Debug)]
pub(crate) enum Point {
    Read(Box<PointRead>),
    Change,
}

/// All that such a statement brings.
#[derive(Default)]
pub(crate) struct Answer {
    pub rows: Vec<Row>,
    /// The number in the command tag.
    pub affected: u64,
}

impl Point {
    /// Returns `None` for any other statement.
    pub fn of(statement: &Statement) -> Option<Point> {
        match statement {
            Statement::Query(plan) => PointRead::of(plan).map(|read| Point::Read(Box::new(read))),
            Statement::Change(change) => change::point::is_point(change).then_some(Point::Change),
            Statement::Explain { .. } => None,
        }
    }

    /// Runs the statement that it was made of. See [`change::point::run`] for `row_id`. `None`: it is for the general path, and nothing
    /// is written.
    pub async fn run(
        &self,
        statement: &Statement,
        row_id: Option<i64>,
        txn: &mut Txn,
        eval: &EvalContext,
    ) -> Result<Option<Answer>> {
        match (self, statement) {
            (Point::Read(read), _) => {
                let Ok(Some(key)) = read.key(eval) else { return Ok(None) };
                let first = txn.glance(&key).await?;
                let rows = read.follow(key, first, txn, eval).await?;
                Ok(rows.map(|rows| Answer { affected: rows.len() as u64, rows }))
            }
            (Point::Change, Statement::Change(change)) => change::point::run(change, row_id, txn, eval).await,
            (Point::Change, _) => Err(mismatch()),
        }
    }
}

/// The parts of the plan of a read. Its expressions look at nothing but the row and the parameters.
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
    fn of(plan: &Plan) -> Option<PointRead> {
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

    /// Goes from what was `found` under [`PointRead::key`] to the row, if it is an index entry that does not tell enough. Returns the
    /// output; `None`: it is for the general path.
    pub async fn follow(
        &self,
        mut key: Bytes,
        mut found: Glance,
        getter: &mut impl Getter,
        eval: &EvalContext,
    ) -> Result<Option<Vec<Row>>> {
        if self.index != self.source
            && let Glance::Value(entry) = &found
        {
            let Ok(primary) = rows::primary_key(&self.layouts, self.index, &key, entry) else { return Ok(None) };
            key = primary;
            found = getter.glance(&key).await?;
        }
        Ok(match found {
            Glance::Absent => Some(Vec::new()),
            Glance::Value(value) if value.len() <= ROW_BYTES_MAX => {
                self.row(&key, &value, eval).ok().map(Vec::from_iter)
            }
            Glance::Value(_) | Glance::Unclear => None,
        })
    }

    fn row(&self, key: &[u8], value: &[u8], eval: &EvalContext) -> Result<Option<Row>> {
        let layout = &self.layouts[self.source];
        let mut row = layout.empty_row();
        layout.decode(key, value, &mut row, Some(&self.needed))?;
        let passes = self.filter.as_ref().map_or(Ok(true), |filter| filter.eval_filter(&row, eval))?;
        Ok(passes.then(|| self.slots.iter().map(|slot| row[*slot].clone()).collect()))
    }
}

/// Reads single keys, all at one timestamp.
pub(crate) trait Getter: Send {
    fn glance(&mut self, key: &Bytes) -> impl Future<Output = Result<Glance>> + Send;
}

impl Getter for Txn {
    async fn glance(&mut self, key: &Bytes) -> Result<Glance> {
        Ok(self.get(slice::from_ref(key)).await?.pop().flatten().map_or(Glance::Absent, Glance::Value))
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
