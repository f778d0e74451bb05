//! UPDATE and DELETE.

use bytes::Bytes;
use txn::{Isolation, LockMode, WaitPolicy};

use super::{
    Outcome,
    assign::{Assignments, assign},
    claim::{Claimed, IfTaken},
    foreign::Pending,
    row::validate,
    source::{PORTION_ROWS, Source, key_of, scan_of},
    streaming::Streaming,
    trigger,
    write::{ChangedRow, remove},
};
use crate::{
    catalog::routine::Event,
    error::Result,
    exec::{
        Run, mismatch,
        operator::{Batch, Input},
        recheck::{self, Pins},
        rows,
        spool::Spool,
    },
    plan::{Change, Delete, Mark, Plan, Target, Update},
    types::{Row, row_bytes},
};

/// A changed row, and the row of the source that it comes from where RETURNING wants it.
type Changed = (ChangedRow, Option<Row>);

pub(super) async fn update(change: &Change, update: &Update, outcome: &mut Outcome, run: &mut Run<'_>) -> Result<()> {
    let mode = (!update.locked).then_some(LockMode::NoKeyUpdate);
    let mut found = Found::new(change, update.mark, &update.assignments, mode, run).await?;
    let calls_volatile = change.calls_volatile_for_rows();
    if calls_volatile || !changes_unique_key(update) {
        // Such a function, and a trigger that decides, see what the rows before have left.
        let at_once = if calls_volatile || update.target.decides_rows(Event::Update) { 1 } else { PORTION_ROWS };
        while let Some(mut portion) = found.next(&mut outcome.streaming, run).await? {
            let mut rows = std::mem::take(&mut portion.rows).into_iter();
            while !rows.as_slice().is_empty() {
                portion.rows = rows.by_ref().take(at_once).collect();
                let (changes, sources) = changed(update, &mut portion, outcome, run).await?;
                match outcome.streaming.loader() {
                    Some(loader) => {
                        for ChangedRow { old, new, old_key, .. } in &changes {
                            run.step().await?;
                            loader.replace(old, new, old_key)?;
                            outcome.pending.written(&update.target, Some(old), new).await?;
                        }
                    }
                    None => apply(&update.target, &changes, &mut outcome.pending, run).await?,
                }
                count(update, changes, sources, outcome, run).await?;
            }
        }
        return Ok(());
    }
    // Keys may change hands: all rows give up theirs before any takes a new one.
    let mut vacated: Spool<Changed> = Spool::new(run.reservation());
    while let Some(mut portion) = found.next(&mut outcome.streaming, run).await? {
        let (changes, sources) = changed(update, &mut portion, outcome, run).await?;
        vacate(&update.target, &changes, run).await?;
        for changed in changes.into_iter().zip(sources) {
            vacated.push(changed).await?;
        }
    }
    let mut vacated = vacated.finish().await?;
    while !vacated.is_empty() {
        let (mut changes, mut sources) = (Vec::new(), Vec::new());
        while changes.len() < PORTION_ROWS
            && let Some((change, source)) = vacated.next().await?
        {
            run.step().await?;
            if !change.moved() {
                // Functions have run for the other portions since.
                trigger::check_unchanged(&update.target, (&change.old, &change.old_key), false, run).await?;
            }
            changes.push(change);
            sources.push(source);
        }
        settle(&update.target, &changes, &mut outcome.pending, run).await?;
        count(update, changes, sources, outcome, run).await?;
    }
    Ok(())
}

/// Updates locked rows of the source, for MERGE.
pub(super) async fn update_rows(
    update: &Update,
    rows: Vec<Row>,
    outcome: &mut Outcome,
    run: &mut Run<'_>,
) -> Result<()> {
    let (changes, sources) = changed(update, &mut run.charged(rows)?, outcome, run).await?;
    apply(&update.target, &changes, &mut outcome.pending, run).await?;
    count(update, changes, sources, outcome, run).await
}

/// Works out what becomes of locked rows; and gives them back where RETURNING wants them.
async fn changed(
    update: &Update,
    portion: &mut Batch,
    outcome: &Outcome,
    run: &mut Run<'_>,
) -> Result<(Vec<ChangedRow>, Vec<Option<Row>>)> {
    let target = &update.target;
    let width = target.relation.columns().len();
    let (mut changes, mut sources) = (Vec::with_capacity(portion.rows.len()), Vec::with_capacity(portion.rows.len()));
    for row in std::mem::take(&mut portion.rows) {
        run.step().await?;
        let key = key_of(&row, target)?;
        let old = rows::with_row_id(&target.layouts, &row[..width], &key)?;
        let new = assign(&old, &update.assignments, &row, run).await?;
        let assigned = &outcome.pending.assigned;
        let new = trigger::before_row(target, Event::Update, Some(&old), Some(new), assigned, run).await?;
        let Some(mut new) = new else { continue };
        validate(target, &mut new, run).await?;
        portion.memory.add_bytes(row_bytes(&new))?;
        changes.push(ChangedRow::new(target, old, key, new, run).await?);
        sources.push(update.returning.is_some().then_some(row));
    }
    for change in &changes {
        trigger::check_unchanged(target, (&change.old, &change.old_key), false, run).await?;
    }
    Ok((changes, sources))
}

async fn count(
    update: &Update,
    changes: Vec<ChangedRow>,
    sources: Vec<Option<Row>>,
    outcome: &mut Outcome,
    run: &mut Run<'_>,
) -> Result<()> {
    let width = update.target.relation.columns().len();
    for (change, source) in changes.into_iter().zip(sources) {
        let mut row = source.unwrap_or_default();
        if !row.is_empty() {
            // The new row in the place of the old one.
            row.splice(..width, change.new.into_iter().take(width));
        }
        outcome.count(update.returning.as_ref(), &row, run).await?;
    }
    Ok(())
}

pub(super) fn changes_unique_key(update: &Update) -> bool {
    assigns_unique_key(&update.target, &update.assignments)
}

pub(super) fn assigns_unique_key(target: &Target, assignments: &Assignments) -> bool {
    let mut unique = target.layouts.iter().filter(|layout| layout.is_unique());
    // What a computed key or a generated column depends on is not looked into.
    let assigned = || assignments.iter().chain(&target.generated);
    unique.any(|layout| {
        layout.is_computed() || layout.columns().iter().any(|column| assigned().any(|(slot, _)| *slot == column.slot))
    })
}

/// Writes changed rows: all give up their old keys before any takes a new one.
pub(super) async fn apply(
    target: &Target,
    changes: &[ChangedRow],
    pending: &mut Pending,
    run: &mut Run<'_>,
) -> Result<()> {
    vacate(target, changes, run).await?;
    settle(target, changes, pending, run).await
}

/// Rows give up the keys that they will not have any more.
async fn vacate(target: &Target, changes: &[ChangedRow], run: &mut Run<'_>) -> Result<()> {
    hold_for_removal(target, changes, run).await?;
    let mut nothing_claimed = Claimed::default();
    for change in changes {
        run.step().await?;
        change.vacate(target, &mut nothing_claimed, run.txn)?;
    }
    Ok(())
}

/// Rows take their new keys, once all have given up their old ones.
async fn settle(target: &Target, changes: &[ChangedRow], pending: &mut Pending, run: &mut Run<'_>) -> Result<()> {
    let mut wanted = Vec::new();
    for change in changes {
        run.step().await?;
        wanted.extend(change.wanted(target)?);
    }
    let mut claimed = Claimed::default();
    claimed.claim(wanted, IfTaken::Fail, target, run).await?;
    for change in changes {
        run.step().await?;
        change.settle(target, &mut claimed, run.txn, run.eval)?;
        pending.written(target, Some(&change.old), &change.new).await?;
    }
    Ok(())
}

/// Rows are locked as for a change of other columns. Those that give up a unique key, to which others may refer and which others
/// may want, are locked more strongly: seldom any.
pub(super) async fn hold_for_removal(target: &Target, changes: &[ChangedRow], run: &mut Run<'_>) -> Result<()> {
    let leaving = changes.iter().filter(|change| change.gives_up_key(target));
    let leaving: Vec<Bytes> = leaving.map(|change| change.old_key.clone()).collect();
    if !leaving.is_empty() {
        run.txn.lock(&leaving, LockMode::Removal, WaitPolicy::Wait).await?;
    }
    Ok(())
}

pub(super) async fn delete(change: &Change, delete: &Delete, outcome: &mut Outcome, run: &mut Run<'_>) -> Result<()> {
    let target = &delete.target;
    let mode = (!delete.locked).then_some(LockMode::Removal);
    let mut found = Found::new(change, delete.mark, &[], mode, run).await?;
    let width = target.relation.columns().len();
    while let Some(rows) = found.next(&mut outcome.streaming, run).await? {
        for row in rows.rows {
            run.step().await?;
            if let Some(loader) = outcome.streaming.loader() {
                let key = key_of(&row, target)?;
                if target.layouts[0].hidden_slot().is_none() && target.computed.is_empty() {
                    loader.remove(&row, &key)?;
                } else {
                    let mut old = rows::with_row_id(&target.layouts, &row[..width], &key)?;
                    run.complete(target, &mut old).await?;
                    loader.remove(&old, &key)?;
                }
                outcome.pending.removed(target, &row).await?;
                outcome.count(delete.returning.as_ref(), &row, run).await?;
                continue;
            }
            delete_row(delete, &row, outcome, run).await?;
        }
        if let (Some(_), Source::Plan(input, Plan::Scan(scan))) = (outcome.streaming.loader(), &mut found.source)
            && let Some(running) = input.running_scan()
        {
            running.divide();
            if needs_only_keys(delete) && running.gives_rows_by_key(scan) {
                return Box::pin(delete_keys(change, input, outcome, run)).await;
            }
        }
    }
    Ok(())
}

/// Returns true if nobody asks what a streamed DELETE has removed. One that has triggers, or notes its rows, is not streamed.
fn needs_only_keys(delete: &Delete) -> bool {
    delete.returning.is_none() && delete.target.layouts.len() == 1 && delete.target.incoming.is_empty()
}

/// Streams a tombstone for each key that a scan of the table has left, and makes no more rows.
async fn delete_keys(change: &Change, input: &mut Input, outcome: &mut Outcome, run: &mut Run<'_>) -> Result<()> {
    // In key order, or the stream would have to sort.
    while input.has_rows_at_hand()
        && let Some(row) = input.row(change.source(), run).await?
    {
        outcome.streaming.loader().ok_or_else(mismatch)?.remove_key(&key_of(&row, change.target())?);
        outcome.affected += 1;
    }
    let running = input.running_scan().ok_or_else(mismatch)?;
    while let Some(entries) = running.entries(run).await? {
        let (rows, loader) = (entries.len(), outcome.streaming.loader().ok_or_else(mismatch)?);
        while let Some((key, _)) = entries.next_borrowed() {
            run.step().await?;
            loader.remove_key(key);
        }
        outcome.affected += rows as u64;
        outcome.streaming.next_portion(change, rows, run).await?;
    }
    Ok(())
}

/// Deletes a locked row of the source, unless a trigger keeps it.
pub(super) async fn delete_row(delete: &Delete, row: &Row, outcome: &mut Outcome, run: &mut Run<'_>) -> Result<()> {
    let target = &delete.target;
    let key = key_of(row, target)?;
    let old = rows::with_row_id(&target.layouts, &row[..target.relation.columns().len()], &key)?;
    let assigned = &outcome.pending.assigned;
    if trigger::before_row(target, Event::Delete, Some(&old), None, assigned, run).await?.is_none() {
        return Ok(());
    }
    trigger::check_unchanged(target, (&old, &key), true, run).await?;
    outcome.pending.removed(target, &old).await?;
    remove(target, old, &key, run).await?;
    outcome.count(delete.returning.as_ref(), row, run).await
}

/// The rows that are to be changed or removed: locked, unless they are streamed.
struct Found<'p> {
    source: Source<'p>,
    change: &'p Change,
    mark: Mark,
    /// `None`: the source has locked them.
    mode: Option<LockMode>,
}

impl<'p> Found<'p> {
    async fn new(
        change: &'p Change,
        mark: Mark,
        assigned: &Assignments,
        mode: Option<LockMode>,
        run: &mut Run<'_>,
    ) -> Result<Found<'p>> {
        let plan = change.source();
        let source = Source::of_change(plan, change.target(), assigned, run).await?;
        let found = Found { source, change, mark, mode };
        // The source may have to be run again for a row that has changed ([`recheck`]). Where it reads other rows as well, all are
        // locked before any is written: it must not see what this statement writes.
        let runs_again = mode.is_some() && run.txn.isolation() == Isolation::ReadCommitted;
        let would_see = scan_of(plan).is_none() && found.source.view().is_none();
        if runs_again && would_see { found.locked_first(run).await } else { Ok(found) }
    }

    async fn locked_first(mut self, run: &mut Run<'_>) -> Result<Found<'p>> {
        let mut locked = Spool::new(run.reservation());
        while let Some(rows) = self.next(&mut Streaming::Never, run).await? {
            for row in rows.rows {
                locked.push(row).await?;
            }
        }
        Ok(Found { source: Source::Spooled(locked.finish().await?), mode: None, ..self })
    }

    /// The next of them. Of a portion there may be none left.
    async fn next(&mut self, streaming: &mut Streaming, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Some(mut portion) = self.source.portion(self.change.target(), run).await? else { return Ok(None) };
        if let Some(mode) = self.mode {
            streaming.next_portion(self.change, portion.rows.len(), run).await?;
            if streaming.loader().is_none() {
                portion.rows = self.lock(portion.rows, mode, run).await?;
            }
        }
        Ok(Some(portion))
    }

    /// Locks rows; those that are still meant, at their newest.
    async fn lock(&mut self, rows: Vec<Row>, mode: LockMode, run: &mut Run<'_>) -> Result<Vec<Row>> {
        let keys = rows.iter().map(|row| key_of(row, self.change.target())).collect::<Result<Vec<Bytes>>>()?;
        let locked = run.txn.lock(&keys, mode, WaitPolicy::Wait).await?;
        let mut kept = Vec::with_capacity(rows.len());
        for ((row, key), locked) in rows.into_iter().zip(keys).zip(locked) {
            run.step().await?;
            let Some(value) = locked.value else { continue };
            if !locked.newer {
                // What was read is the newest; or the transaction has moved forward and found all of its reads unchanged.
                kept.push(row);
                continue;
            }
            let pins = Pins::from([(self.mark, recheck::pin(&self.change.target().layouts, &key, &value)?)]);
            let outer = run.txn.read_through(self.source.view());
            let again = recheck::run_again(self.change.source(), pins, run).await;
            run.txn.read_through(outer);
            kept.extend(again?.into_iter().next());
        }
        Ok(kept)
    }
}
