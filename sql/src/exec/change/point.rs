//! A change of one row, without operators: the key, one request for its lock, the new row into the transaction's buffer.
//!
//! It does all of the statement or writes nothing. A row that breaks a constraint, a key that is taken, an error of an expression and a
//! large row are left to the general path, which takes the same locks again. So errors are worded in one place.

use std::{collections::BTreeSet, slice};

use bytes::Bytes;
use txn::{Glance, LockMode, Txn, TxnClient, client::optimistic};

use super::{
    assign::{Assignments, Evaluator, assign, check_given_values},
    claim::{Claimed, is_unseen},
    row::forbidden_null,
    update::assigns_unique_key,
    write::{ChangedRow, erase, store, unique_keys},
};
use crate::{
    error::Result,
    exec::{
        mismatch,
        point::{Answer, ROW_BYTES_MAX},
        rows,
        rows::key,
    },
    expr::{EvalContext, Expr},
    plan::{Access, Change, ConflictAction, Insert, OnConflict, Plan, Target},
    types::{Row, Value, row_bytes},
};

/// Returns true if [`run`] can do the change: it is about one row, and nothing but that row's own keys follows from it.
pub(crate) fn is_point(change: &Change) -> bool {
    let target = change.target();
    let width = target.relation.columns().len();
    let returns_plainly = change.returning().is_none_or(|returning| {
        returning.subplan.is_none()
            && returning.checked.is_empty()
            && returning.expressions.iter().all(|expr| is_repeatable(expr, width))
    });
    has_plain_rows(target)
        && returns_plainly
        && match change {
            Change::Insert(insert) => is_one_row(&insert.source) && target.outgoing.is_empty() && is_plain(insert),
            Change::Update(update) => {
                update.locked && is_by_key(&update.source, width) && keeps_keys(target, &update.assignments, width)
            }
            Change::Delete(delete) => delete.locked && is_by_key(&delete.source, width) && target.incoming.is_empty(),
            Change::Merge(_) => false,
        }
}

/// Returns true if a row needs nothing but its columns, NOT NULL and CHECK.
fn has_plain_rows(target: &Target) -> bool {
    target.triggers.is_empty()
        && target.domains.is_empty()
        && target.generated.is_empty()
        && target.computed.is_empty()
        && target.checks.iter().all(|(_, check)| is_repeatable(check, target.relation.columns().len()))
        && target.relation.table().map(|table| &table.details).is_some_and(|details| {
            details.deferrable.is_empty() && details.exclusions.is_empty() && details.full_matches.is_empty()
        })
}

/// Returns true for an expression over the first `width` columns that the general path could evaluate again unnoticed. A
/// function of a user counts as volatile, whatever it declares.
fn is_repeatable(expr: &Expr, width: usize) -> bool {
    !expr.is_volatile() && expr.columns().into_iter().all(|slot| slot < width)
}

fn is_one_row(source: &Plan) -> bool {
    let are_repeatable = |exprs: &[Expr]| exprs.iter().all(|expr| is_repeatable(expr, usize::MAX));
    match source {
        Plan::Values { rows, .. } => matches!(&rows[..], [row] if are_repeatable(row)),
        Plan::Project { input, expressions } => are_repeatable(expressions) && is_one_row(input),
        _ => false,
    }
}

/// Returns true for an insert that fails on a conflict, or updates the row under the table's only unique key.
fn is_plain(insert: &Insert) -> bool {
    let target = &insert.target;
    match &insert.on_conflict {
        None => true,
        Some(OnConflict {
            index: Some(0),
            action: ConflictAction::Update { assignments, filter: None, subplan: None },
        }) => {
            target.layouts.iter().skip(1).all(|layout| !layout.is_unique())
                && keeps_keys(target, assignments, 2 * target.relation.columns().len())
        }
        Some(_) => false,
    }
}

/// Returns true if the assignments, which are over `width` columns, leave unique and foreign keys as they are.
fn keeps_keys(target: &Target, assignments: &Assignments, width: usize) -> bool {
    let referring = target.outgoing.iter().flat_map(|outgoing| &outgoing.slots);
    let referenced = target.incoming.iter().flat_map(|incoming| &incoming.referenced_slots);
    let in_keys: BTreeSet<&usize> = referring.chain(referenced).collect();
    !assigns_unique_key(target, assignments)
        && assignments.iter().all(|(slot, value)| !in_keys.contains(slot) && is_repeatable(value, width))
}

/// Returns true for a source that reads one row, with all its `width` columns, by its primary key.
fn is_by_key(source: &Plan, width: usize) -> bool {
    let Plan::Scan(scan) = source else { return false };
    let Access::Points(keys) = &scan.access else { return false };
    (scan.index, keys.len()) == (0, 1)
        && scan.limit.is_none()
        && scan.columns.iter().copied().eq(0..width)
        && keys[0].iter().chain(&scan.filter).all(|expr| is_repeatable(expr, width))
}

/// Makes a change for which [`is_point`] holds. `row_id`: for a new row of a table without a primary key. `None`: it is for the general
/// path, and nothing is written.
pub(crate) async fn run(
    change: &Change,
    row_id: Option<i64>,
    txn: &mut Txn,
    eval: &EvalContext,
) -> Result<Option<Answer>> {
    let mut one = RowChange { change, target: change.target(), txn, eval };
    if let Change::Insert(insert) = change {
        return one.insert(insert, row_id).await;
    }
    let Plan::Scan(scan) = change.source() else { return Err(mismatch()) };
    let (mode, wait) = scan.lock.ok_or_else(mismatch)?;
    let Some(key) = row_key(change, eval) else { return Ok(None) };
    let locked = one.txn.lock(slice::from_ref(&key), mode, wait).await?.pop();
    one.change_row(key, locked.and_then(|locked| locked.value)).await
}

/// The key of the row that an update or a deletion names; `None` where no row can match, or on an error.
fn row_key(change: &Change, eval: &EvalContext) -> Option<Bytes> {
    let Plan::Scan(scan) = change.source() else { return None };
    let Access::Points(keys) = &scan.access else { return None };
    let values = key(keys.iter().flatten(), &[], eval).ok()??;
    change.target().layouts[0].prefix_key(&values).ok().map(Bytes::from)
}

/// A change for which [`is_point`] holds, made in an optimistic transaction: a new row's keys are taken for free, and a row that was read
/// for unchanged, until the commit has checked that.
pub(crate) struct OptimisticChange<'a>(&'a Change);

/// The key and the value of the row that is to be changed; `None` for an insert.
type Found = Option<(Bytes, Bytes)>;

impl<'a> OptimisticChange<'a> {
    /// Returns `None` where nothing would be gained. A row without a primary key needs no lock anyway, and the commit of one that is
    /// referred to would wait for the locks of those who refer to it.
    pub fn of(change: &'a Change) -> Option<OptimisticChange<'a>> {
        let target = change.target();
        let is_unreferenced = target.incoming.is_empty() || matches!(change, Change::Insert(_));
        (is_unreferenced && target.layouts[0].hidden_slot().is_none()).then_some(OptimisticChange(change))
    }

    /// Begins the transaction, and reads the row if there should be one. `None`: it was not found.
    pub async fn begin(&self, client: &TxnClient, eval: &EvalContext) -> Result<Option<(Txn, Found)>> {
        if let Change::Insert(_) = self.0 {
            return Ok(Some((optimistic::begin_insert(client), None)));
        }
        let Some(key) = row_key(self.0, eval) else { return Ok(None) };
        Ok(match optimistic::begin_change(client, &key).await? {
            (txn, Glance::Value(value)) => Some((txn, Some((key, value)))),
            (_, Glance::Absent | Glance::Unclear) => None,
        })
    }

    /// Buffers the writes. `None`: there are none, so no commit would check anything.
    pub async fn write(&self, found: Found, txn: &mut Txn, eval: &EvalContext) -> Result<Option<Answer>> {
        let mut one = RowChange { change: self.0, target: self.0.target(), txn, eval };
        let answer = match found {
            Some((key, value)) => one.change_row(key, Some(value)).await?,
            None => one.new_row().map_or(Ok(None), |row| one.add(&row))?,
        };
        Ok(answer.filter(|_| !txn.is_read_only()))
    }
}

struct RowChange<'a> {
    change: &'a Change,
    target: &'a Target,
    txn: &'a mut Txn,
    eval: &'a EvalContext,
}

impl RowChange<'_> {
    /// Updates or deletes the row that the source names, whose stored `value` is known.
    async fn change_row(&mut self, key: Bytes, value: Option<Bytes>) -> Result<Option<Answer>> {
        let Plan::Scan(scan) = self.change.source() else { return Err(mismatch()) };
        let assignments = match self.change {
            Change::Update(update) => Some(&update.assignments[..]),
            Change::Delete(_) => None,
            Change::Insert(_) | Change::Merge(_) => return Err(mismatch()),
        };
        let Some(value) = value else { return Ok(self.no_row(assignments)) };
        let Some(old) = self.stored(&key, &value) else { return Ok(None) };
        match scan.filter.as_ref().map_or(Ok(true), |filter| filter.eval_filter(&old, self.eval)) {
            Ok(true) => {}
            Ok(false) => return Ok(self.no_row(assignments)),
            Err(_) => return Ok(None),
        }
        if let Some(assignments) = assignments {
            let new = self.assigned(&old, assignments, &old).await;
            return new.map_or(Ok(None), |new| self.replace(key, old, new));
        }
        let Some(answer) = self.answer(&old) else { return Ok(None) };
        erase(self.target, &old, &key, self.txn)?;
        Ok(Some(answer))
    }

    async fn insert(&mut self, insert: &Insert, row_id: Option<i64>) -> Result<Option<Answer>> {
        let Some(mut row) = self.new_row() else { return Ok(None) };
        row.extend(row_id.map(Value::Int8));
        let Ok(keys) = unique_keys(self.target, &row) else { return Ok(None) };
        let mut keys: Vec<Bytes> = keys.into_iter().map(|(_, key)| key).collect();
        if let Some(OnConflict { action: ConflictAction::Update { assignments, .. }, .. }) = &insert.on_conflict {
            let found = self.txn.claim_or_lock(&keys, LockMode::NoKeyUpdate).await?.pop().ok_or_else(mismatch)?;
            if let Some(value) = &found.value {
                let key = keys.swap_remove(0);
                let Some(old) = self.stored(&key, value).filter(|_| !is_unseen(&found, self.txn)) else {
                    return Ok(None);
                };
                let new = self.assigned(&old, assignments, &[&old[..], &row].concat()).await;
                return new.map_or(Ok(None), |new| self.replace(key, old, new));
            }
        } else if keys.is_empty() {
            self.txn.make_room().await?;
        } else if self.txn.claim(&keys).await?.iter().any(|found| found.value.is_some()) {
            return Ok(None);
        }
        let answer = self.add(&row)?;
        if answer.is_some() && row_id.is_some() {
            self.txn.show_writes(&self.target.layouts[0].span()).await?;
        }
        Ok(answer)
    }

    /// The row that an insert brings, if it is valid.
    fn new_row(&self) -> Option<Row> {
        self.values(self.change.source()).filter(|row| self.is_valid(row))
    }

    /// Stores a row whose unique keys are free.
    fn add(&mut self, row: &Row) -> Result<Option<Answer>> {
        let Some(answer) = self.answer(row) else { return Ok(None) };
        store(self.target, row, &mut Claimed::default(), self.txn)?;
        Ok(Some(answer))
    }

    fn replace(&mut self, key: Bytes, old: Row, new: Row) -> Result<Option<Answer>> {
        let Some(answer) = self.answer(&new) else { return Ok(None) };
        let (changed, mut claimed) = (ChangedRow { old, old_key: key.clone(), new, new_key: key }, Claimed::default());
        changed.vacate(self.target, &mut claimed, self.txn)?;
        changed.settle(self.target, &mut claimed, self.txn, self.eval)?;
        Ok(Some(answer))
    }

    fn stored(&self, key: &[u8], value: &[u8]) -> Option<Row> {
        (value.len() <= ROW_BYTES_MAX).then(|| rows::storage_row(&self.target.layouts, key, value).ok())?
    }

    /// The row of a source for which [`is_one_row`] holds.
    fn values(&self, source: &Plan) -> Option<Row> {
        match source {
            Plan::Values { rows, .. } => self.evaluate(rows.first()?, &[]),
            Plan::Project { input, expressions } => self.evaluate(expressions, &self.values(input)?),
            _ => None,
        }
    }

    fn evaluate(&self, exprs: &[Expr], row: &[Value]) -> Option<Row> {
        exprs.iter().map(|expr| self.value(expr, row)).collect()
    }

    fn value(&self, expr: &Expr, row: &[Value]) -> Option<Value> {
        expr.eval(row, self.eval).ok().filter(|value| value.size_bytes() <= ROW_BYTES_MAX)
    }

    /// A valid row: `old` with the assignments, which look at `source`.
    async fn assigned(&mut self, old: &[Value], assignments: &Assignments, source: &[Value]) -> Option<Row> {
        assign(old, assignments, source, self).await.ok().filter(|new| self.is_valid(new))
    }

    fn is_valid(&self, row: &Row) -> bool {
        let passes = |check| matches!(self.value(check, row), Some(Value::Bool(true) | Value::Null));
        row_bytes(row) <= ROW_BYTES_MAX
            && forbidden_null(&self.target.relation, row).is_none()
            && self.target.checks.iter().all(|(_, check)| passes(check))
    }

    /// The answer where no row matches.
    fn no_row(&self, assignments: Option<&Assignments>) -> Option<Answer> {
        check_given_values(assignments.unwrap_or_default(), self.eval).is_ok().then(Answer::default)
    }

    /// The answer for one row that is written or removed.
    fn answer(&self, row: &Row) -> Option<Answer> {
        let rows = match self.change.returning().filter(|returning| !returning.expressions.is_empty()) {
            Some(returning) => vec![self.evaluate(&returning.expressions, row)?],
            None => Vec::new(),
        };
        Some(Answer { rows, affected: 1 })
    }
}

impl Evaluator for RowChange<'_> {
    /// The general path finds out what it was.
    type Failure = ();

    async fn value_to_assign(&mut self, expr: &Expr, source: &[Value]) -> std::result::Result<Value, ()> {
        self.value(expr, source).ok_or(())
    }
}
