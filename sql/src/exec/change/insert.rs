//! INSERT and the rows of COPY.

use std::collections::BTreeSet;

use bytes::Bytes;

use super::{
    Outcome,
    assign::assign,
    claim::{Claimed, IfTaken, UniqueKey},
    exclusion::Exclusion,
    row::{duplicate, validate},
    source::Source,
    trigger::{self},
    update::hold_for_removal,
    write::{ChangedRow, store, unique_keys},
};
use crate::{
    catalog::routine::Event,
    error::{Result, SqlError, SqlState},
    exec::{Context, Reservation, Run, StatementState, apply::map_row, mismatch, rows, sequence},
    expr::Expr,
    plan::{Change, ConflictAction, Insert, OnConflict, Plan, Target, Tree, table_of},
    types::{Row, Value},
};

pub(super) async fn insert(change: &Change, insert: &Insert, outcome: &mut Outcome, run: &mut Run<'_>) -> Result<()> {
    let mut source = Source::of_insert(insert, run).await?;
    let mut touched = Touched::new(run);
    while let Some(portion) = source.portion(&insert.target, run).await? {
        outcome.streaming.next_portion(change, portion.rows.len(), run).await?;
        Inserting { insert, outcome, touched: &mut touched }.insert(portion.rows, 0, run).await?;
    }
    Ok(())
}

/// Inserts complete rows of the table, for MERGE.
pub(super) async fn insert_rows(
    insert: &Insert,
    rows: Vec<Row>,
    outcome: &mut Outcome,
    run: &mut Run<'_>,
) -> Result<()> {
    Inserting { insert, outcome, touched: &mut Touched::new(run) }.insert(rows, 0, run).await
}

/// The rows that an INSERT has dealt with.
struct Touched {
    /// Position, in its portion, of the one that is being dealt with.
    current: Option<usize>,
    /// With ON CONFLICT: the primary keys of those that were inserted or changed.
    keys: BTreeSet<Bytes>,
    memory: Reservation,
}

impl Touched {
    fn new(run: &Run<'_>) -> Touched {
        Touched { current: None, keys: BTreeSet::new(), memory: run.reservation() }
    }

    fn add(&mut self, key: Bytes) -> Result<()> {
        self.memory.add_bytes(key.len() + 2 * size_of::<Bytes>())?;
        self.keys.insert(key);
        Ok(())
    }
}

struct Inserting<'i> {
    insert: &'i Insert,
    outcome: &'i mut Outcome,
    touched: &'i mut Touched,
}

impl Inserting<'_> {
    /// Complete rows of the table, from the position `first` of their portion on.
    async fn insert(mut self, rows: Vec<Row>, first: usize, run: &mut Run<'_>) -> Result<()> {
        if self.insert.target.decides_rows(Event::Insert) {
            for (position, row) in (first..).zip(rows) {
                self.touched.current = Some(position);
                let (target, assigned) = (&self.insert.target, &self.outcome.pending.assigned);
                if let Some(row) = trigger::before_row(target, Event::Insert, None, Some(row), assigned, run).await? {
                    self.insert_rows(vec![row], position, run).await?;
                }
            }
        } else {
            self.insert_rows(rows, first, run).await?;
        }
        self.touched.current = None;
        Ok(())
    }

    /// Inserts rows of a portion, from its position `first` on.
    async fn insert_rows(&mut self, mut rows: Vec<Row>, first: usize, run: &mut Run<'_>) -> Result<()> {
        let insert = self.insert;
        let target = &insert.target;
        for (position, row) in (first..).zip(&mut rows) {
            run.step().await?;
            self.touched.current = Some(position);
            validate(target, row, run).await?;
        }
        self.touched.current = None;
        let rows = with_row_ids(target, rows, run).await?;
        if let Some(loader) = self.outcome.streaming.loader() {
            for row in &rows {
                run.step().await?;
                loader.insert(row)?;
            }
            for row in &rows {
                self.outcome.pending.written(target, None, row).await?;
                self.outcome.count(insert.returning.as_ref(), row, run).await?;
            }
            return Ok(());
        }
        let keys: Result<Vec<Vec<UniqueKey>>> = rows.iter().map(|row| unique_keys(target, row)).collect();
        let keys = keys?;
        let (if_taken, excusing) = (insert.if_taken(), excusing_exclusions(insert)?);
        let mut claimed = claim(target, &keys, if_taken, run).await?;
        let mut calls = run.state.calls;
        for ((position, row), keys) in (first..).zip(rows).zip(keys) {
            self.touched.current = Some(position);
            run.step().await?;
            if run.is_changed_since(calls, target.relation.id) {
                // A function in RETURNING or DO UPDATE may have taken or freed any key.
                (claimed, calls) = (Claimed::default(), run.state.calls);
            }
            if is_excluded(&excusing, &row, run).await? {
                continue;
            }
            if claimed.taken(&keys).is_none() {
                // An earlier row of the statement may have given up what this one needs.
                claimed.claim(keys.iter().cloned(), if_taken, target, run).await?;
            }
            if let Some(taken) = claimed.taken(&keys) {
                self.conflict(taken, row, &keys, &mut claimed, run).await?;
                continue;
            }
            store(target, &row, &mut claimed, run.txn)?;
            self.outcome.pending.written(target, None, &row).await?;
            if insert.on_conflict.is_some() {
                self.touched.add(target.layouts[0].encode_key(&row)?)?;
            }
            self.outcome.count(insert.returning.as_ref(), &row, run).await?;
        }
        if target.layouts[0].hidden_slot().is_some() {
            // No key had to be claimed.
            run.txn.show_writes(&target.layouts[0].span()).await?;
        }
        if insert.on_conflict.is_some() {
            claimed.let_go(run);
        }
        Ok(())
    }

    /// One of the row's unique keys is taken.
    async fn conflict(
        &mut self,
        taken: &UniqueKey,
        new: Row,
        keys: &[UniqueKey],
        claimed: &mut Claimed,
        run: &mut Run<'_>,
    ) -> Result<()> {
        let insert = self.insert;
        let target = &insert.target;
        // Only a conflict on the named constraint is excused.
        let excused = insert.on_conflict.as_ref().and_then(|on_conflict| {
            let arbiter = on_conflict.index.unwrap_or(taken.0);
            let key = keys.iter().find(|(index, key)| *index == arbiter && claimed.value(key).is_some());
            key.map(|key| (key, &on_conflict.action))
        });
        let Some(((arbiter, key), action)) = excused else {
            claimed.tell_taken(&taken.1, run.txn);
            return Err(duplicate(target, taken.0, &new, run.eval));
        };
        let ConflictAction::Update { assignments, filter, subplan } = action else {
            claimed.tell_taken(key, run.txn);
            return Ok(());
        };
        let value = claimed.value(key).cloned().unwrap_or_default();
        let old_key = match arbiter {
            0 => key.clone(),
            arbiter => rows::primary_key(&target.layouts, *arbiter, key, &value)?,
        };
        if self.touched.keys.contains(&old_key) {
            let message = "ON CONFLICT DO UPDATE command cannot affect row a second time";
            return Err(SqlError::new(SqlState::CARDINALITY_VIOLATION, message).hint(
                "Ensure that no rows proposed for insertion within the same command have duplicate constrained values.",
            ));
        }
        let stored = if *arbiter == 0 { Some(&value) } else { claimed.row(&old_key) };
        let stored = stored.ok_or_else(|| SqlError::internal("a row to be updated was not locked"))?;
        let old = rows::storage_row(&target.layouts, &old_key, stored)?;
        let width = target.relation.columns().len();
        let mut both = old[..width].to_vec();
        both.extend(new);
        let calls = run.state.calls;
        let both = map_row(subplan.as_ref(), both, run).await?;
        if let Some(filter) = filter
            && !run.holds(filter, &both).await?
        {
            return Ok(());
        }
        let updated = assign(&old, assignments, &both, run).await?;
        let assigned = &self.outcome.pending.assigned;
        let updated = trigger::before_row(target, Event::Update, Some(&old), Some(updated), assigned, run).await?;
        let Some(mut updated) = updated else { return Ok(()) };
        validate(target, &mut updated, run).await?;
        trigger::check_unchanged(target, (&old, &old_key), false, run).await?;
        if run.is_changed_since(calls, target.relation.id) {
            *claimed = Claimed::default();
        }
        let changed = ChangedRow::new(target, old, old_key, updated, run).await?;
        let wanted = changed.wanted(target)?;
        hold_for_removal(target, std::slice::from_ref(&changed), run).await?;
        claimed.claim(wanted, IfTaken::Fail, target, run).await?;
        changed.vacate(target, claimed, run.txn)?;
        changed.settle(target, claimed, run.txn, run.eval)?;
        self.outcome.pending.written(target, Some(&changed.old), &changed.new).await?;
        self.touched.add(changed.new_key)?;
        self.outcome.count(insert.returning.as_ref(), &changed.new, run).await
    }
}

impl Insert {
    fn if_taken(&self) -> IfTaken {
        match &self.on_conflict {
            None => IfTaken::Fail,
            Some(OnConflict { index: Some(arbiter), action: ConflictAction::Update { .. } }) => {
                IfTaken::Update { arbiter: *arbiter }
            }
            Some(_) => IfTaken::Skip,
        }
    }
}

/// The `EXCLUDE` constraints under which ON CONFLICT has a row left out.
fn excusing_exclusions(insert: &Insert) -> Result<Vec<Exclusion<'_>>> {
    let arbiters = match insert.on_conflict {
        None => 0..0,
        Some(OnConflict { index: None, .. }) => 0..insert.target.layouts.len(),
        Some(OnConflict { index: Some(arbiter), .. }) => arbiter..arbiter + 1,
    };
    let is_whole = |index: &usize| table_of(&insert.target.relation).indexes[*index].is_whole();
    arbiters.filter(is_whole).filter_map(|index| Exclusion::of(&insert.target, index).transpose()).collect()
}

async fn is_excluded(exclusions: &[Exclusion<'_>], row: &Row, run: &mut Run<'_>) -> Result<bool> {
    for exclusion in exclusions {
        if Box::pin(exclusion.refuses(row, run)).await? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Claims the keys of all rows. Where a row that is there by primary key is to be updated, it is locked with the same request, and
/// only those that are not there need their other keys.
async fn claim(target: &Target, keys: &[Vec<UniqueKey>], if_taken: IfTaken, run: &mut Run<'_>) -> Result<Claimed> {
    let mut claimed = Claimed::default();
    if !matches!(if_taken, IfTaken::Update { arbiter: 0 }) {
        claimed.claim(keys.iter().flatten().cloned(), if_taken, target, run).await?;
        return Ok(claimed);
    }
    let primary = keys.iter().flatten().filter(|(index, _)| *index == 0).cloned();
    claimed.claim(primary, if_taken, target, run).await?;
    let absent: Vec<UniqueKey> = keys.iter().filter(|keys| claimed.taken(keys).is_none()).flatten().cloned().collect();
    claimed.claim(absent, if_taken, target, run).await?;
    Ok(claimed)
}

/// Complete storage rows: those of a table without a primary key get fresh row ids.
async fn with_row_ids(target: &Target, mut rows: Vec<Row>, run: &mut Run<'_>) -> Result<Vec<Row>> {
    if target.layouts[0].hidden_slot().is_some() && !rows.is_empty() {
        let first = run.sequences.row_ids(rows.len() as u64).await?;
        for (row, id) in rows.iter_mut().zip(first..) {
            row.push(Value::Int8(id));
        }
    }
    for row in &mut rows {
        run.complete(target, row).await?;
    }
    Ok(rows)
}

/// Inserts rows that come from outside (COPY). The insert is one of `bind::bind_insert`.
pub struct Inserter {
    change: Change,
    /// Both since the first call.
    state: Option<StatementState>,
    progress: Option<(Outcome, Touched)>,
    /// Positions of the rows of the last batch that WHERE has left out, ascending.
    left_out: Vec<usize>,
}

impl Inserter {
    pub fn new(insert: Insert) -> Inserter {
        Inserter { change: Change::Insert(insert), state: None, progress: None, left_out: Vec::new() }
    }

    /// Checks and writes rows of the columns that were given to `bind_insert`. One batch (a few hundred rows) per call.
    pub async fn insert(&mut self, rows: Vec<Row>, context: &mut Context<'_>) -> Result<()> {
        let Change::Insert(insert) = &self.change else { return Err(mismatch()) };
        let mut run = context.begun(&mut self.state);
        run.step().await?;
        let (outcome, touched) = progress(&self.change, &mut self.progress, &mut run).await?;
        outcome.streaming.next_portion(&self.change, rows.len(), &mut run).await?;
        self.left_out.clear();
        if !insert.source.calls_volatile_routine() && !insert.source.any(&sequence::asks_for_last_value) {
            let rows = feed(&insert.source, rows, 0, &mut self.left_out, &mut run).await?;
            return Inserting { insert, outcome, touched }.insert(rows, 0, &mut run).await;
        }
        run.foresee(&insert.source, insert.target.relation.id);
        // A default that looks at the table is to see the rows before its own.
        let (count, mut ready) = (rows.len(), Vec::new());
        for (fed, row) in (1..).zip(rows) {
            let calls = run.state.calls;
            ready.extend(feed(&insert.source, vec![row], fed - 1, &mut self.left_out, &mut run).await?);
            if fed == count || run.is_looked_at(calls, insert.target.relation.id) {
                let first = fed - self.left_out.len() - ready.len();
                Inserting { insert, outcome, touched }.insert(std::mem::take(&mut ready), first, &mut run).await?;
            }
        }
        Ok(())
    }

    /// Returns the position, in its batch, of the row that the last error was about, if that is known.
    pub fn failed_row(&self) -> Option<usize> {
        let among_kept = self.progress.as_ref()?.1.current?;
        Some(self.left_out.iter().fold(among_kept, |position, out| position + usize::from(*out <= position)))
    }

    /// Checks the foreign keys of all rows; the number of rows inserted.
    pub async fn finish(mut self, context: &mut Context<'_>) -> Result<u64> {
        let mut run = context.begun(&mut self.state);
        let (outcome, _) = progress(&self.change, &mut self.progress, &mut run).await?;
        outcome.conclude(&self.change, &mut run).await?;
        Ok(outcome.affected)
    }
}

/// What the insert has brought so far. The first to ask begins it.
async fn progress<'p>(
    change: &Change,
    progress: &'p mut Option<(Outcome, Touched)>,
    run: &mut Run<'_>,
) -> Result<&'p mut (Outcome, Touched)> {
    match progress {
        Some(progress) => Ok(progress),
        None => Ok(progress.insert((Outcome::begin(change, run).await?, Touched::new(run)))),
    }
}

/// Sends rows through the plan that fills in defaults, in place of its `Values`. `left_out` gets the positions of those that its
/// filter drops, counted from `first`.
async fn feed(
    plan: &Plan,
    rows: Vec<Row>,
    first: usize,
    left_out: &mut Vec<usize>,
    run: &mut Run<'_>,
) -> Result<Vec<Row>> {
    // From the root down to `Values`, then back up.
    let mut nodes = Vec::new();
    let mut node = plan;
    loop {
        nodes.push(node);
        node = match node {
            Plan::Project { input, .. } | Plan::Sequence { input, .. } | Plan::Filter { input, .. } => input,
            _ => break,
        };
    }
    let mut rows = rows;
    for node in nodes.into_iter().rev() {
        match node {
            Plan::Project { expressions, input } if is_identity(expressions, input.width()) => {}
            Plan::Project { expressions, .. } => {
                for row in &mut rows {
                    *row = run.values(expressions, row).await?;
                }
            }
            Plan::Sequence { calls, .. } => sequence::extend(&mut rows, calls, run).await?,
            Plan::Filter { predicate, .. } => {
                for (position, row) in (first..).zip(std::mem::take(&mut rows)) {
                    match run.holds(predicate, &row).await? {
                        true => rows.push(row),
                        false => left_out.push(position),
                    }
                }
            }
            Plan::Values { types, .. } => {
                if rows.iter().any(|row: &Vec<Value>| row.len() != types.len()) {
                    return Err(SqlError::internal("rows of another width than the INSERT was bound for"));
                }
            }
            _ => return Err(SqlError::internal("an INSERT that cannot be fed")),
        }
    }
    Ok(rows)
}

/// Returns true if the expressions give a row of this width back as it is.
fn is_identity(expressions: &[Expr], width: usize) -> bool {
    let is_in_place = |(position, expr): (usize, &Expr)| matches!(expr, Expr::Column { slot, .. } if *slot == position);
    expressions.len() == width && expressions.iter().enumerate().all(is_in_place)
}
