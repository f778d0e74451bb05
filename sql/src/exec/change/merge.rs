//! MERGE: each row of the join goes to the first WHEN clause that applies to it, and from there the way of a row of INSERT, UPDATE or
//! DELETE. A matched row is locked only once a clause wants to change it.

use std::sync::Arc;

use txn::{LockMode, WaitPolicy};

use super::{
    Outcome,
    insert::insert_rows,
    source::{PORTION_ROWS, Source, key_of, open_view},
    update::{delete_row, update_rows},
};
use crate::{
    encode::table_span,
    error::{Result, SqlError, SqlState},
    exec::{Run, apply::first_row, rows, seen::Seen},
    plan::{Change, Merge, MergeAction},
    types::{Row, Value},
};

/// What is to be done for a row of the join.
struct Decision<'m> {
    joined: Arc<[Value]>,
    change: &'m Change,
    /// What the source of that change makes of it.
    row: Row,
}

pub(super) async fn merge(change: &Change, merge: &Merge, outcome: &mut Outcome, run: &mut Run<'_>) -> Result<()> {
    let mut source = Source::spooled(&merge.source, &merge.target, None, run).await?;
    if run.state.earlier.has_replaced(merge.target.relation.id) {
        // The join has not seen those rows, and would take them for missing.
        return Err(SqlError::unsupported("MERGE into a table of which its WITH has changed rows"));
    }
    let mut changed = Seen::new(run.reservation());
    // Triggers fire in the order of the rows. They and VOLATILE functions see what the rows before have left; subqueries do not.
    let at_once = if merge.target.triggers.is_empty() && !change.calls_volatile_for_rows() { PORTION_ROWS } else { 1 };
    let table = merge.target.relation.id;
    let reads_target = |action: &MergeAction| action.change().map_or(&action.plan, Change::source).reads(table);
    let view = if merge.actions.iter().any(reads_target) { open_view(&merge.source, run) } else { None };
    let view = view.filter(|view| view.watch(table_span(table)));
    while let Some(portion) = source.portion(&merge.target, run).await? {
        for joined in portion.rows.chunks(at_once) {
            let (mut decisions, mut memory) = (Vec::new(), run.reservation());
            for row in joined {
                let outer = run.txn.read_through(view.clone());
                let decision = decide(merge, row.as_slice().into(), run).await;
                run.txn.read_through(outer);
                let Some(decision) = decision? else { continue };
                memory.add(std::slice::from_ref(&decision.row))?;
                decisions.push(decision);
            }
            let decisions = locked(merge, decisions, run).await?;
            for decision in decisions.iter().filter(|decision| decision.lock_mode().is_some()) {
                if !changed.is_new(&vec![Value::Bytea(key_of(&decision.row, &merge.target)?)])? {
                    let message = "MERGE command cannot affect row a second time";
                    return Err(SqlError::new(SqlState::CARDINALITY_VIOLATION, message)
                        .hint("Ensure that not more than one source row matches any one target row."));
                }
            }
            write(merge, decisions, outcome, run).await?;
        }
    }
    Ok(())
}

/// `None`: nothing.
async fn decide<'m>(merge: &'m Merge, joined: Arc<[Value]>, run: &mut Run<'_>) -> Result<Option<Decision<'m>>> {
    let is_matched = !joined[merge.target.relation.columns().len()].is_null();
    for action in merge.actions.iter().filter(|action| action.is_for_matched == is_matched) {
        let plan = action.change().map_or(&action.plan, Change::source);
        if let Some(row) = first_row(plan, Arc::clone(&joined), run).await? {
            return Ok(action.change().map(|change| Decision { joined, change, row }));
        }
    }
    Ok(None)
}

impl Decision<'_> {
    fn lock_mode(&self) -> Option<LockMode> {
        match self.change {
            Change::Update(_) => Some(LockMode::NoKeyUpdate),
            Change::Delete(_) => Some(LockMode::Removal),
            Change::Insert(_) | Change::Merge(_) => None,
        }
    }
}

/// Locks the rows that are to be changed. For one that somebody has changed or removed meanwhile (READ COMMITTED) it is decided anew.
async fn locked<'m>(merge: &'m Merge, decisions: Vec<Decision<'m>>, run: &mut Run<'_>) -> Result<Vec<Decision<'m>>> {
    let (mut done, mut open): (Vec<_>, Vec<_>) = decisions.into_iter().partition(|one| one.lock_mode().is_none());
    // The stronger lock comes last, also for a row that was to be updated and is now to be deleted.
    for mode in [LockMode::NoKeyUpdate, LockMode::Removal] {
        let now: Vec<Decision<'m>> = open.extract_if(.., |one| one.lock_mode() == Some(mode)).collect();
        if now.is_empty() {
            continue;
        }
        let keys = now.iter().map(|one| key_of(&one.row, &merge.target)).collect::<Result<Vec<_>>>()?;
        let found = run.txn.lock(&keys, mode, WaitPolicy::Wait).await?;
        for ((decision, key), found) in now.into_iter().zip(keys).zip(found) {
            if !found.newer {
                done.push(decision);
                continue;
            }
            let newest = found.value.map(|value| rows::storage_row(&merge.target.layouts, &key, &value)).transpose()?;
            let joined = joined_again(merge, decision.joined.to_vec(), newest, run).await?;
            match decide(merge, joined, run).await? {
                Some(again) if again.lock_mode() > Some(mode) => open.push(again),
                again => done.extend(again),
            }
        }
    }
    Ok(done)
}

/// A row of the join with the newest version of its match, or without one if that is gone or matches no more.
async fn joined_again(merge: &Merge, mut joined: Row, newest: Option<Row>, run: &mut Run<'_>) -> Result<Arc<[Value]>> {
    let width = merge.target.relation.columns().len();
    if let Some(newest) = newest {
        joined.splice(..width, newest.into_iter().take(width));
        if first_row(&merge.on, joined.as_slice().into(), run).await?.is_some() {
            return Ok(joined.into());
        }
    }
    joined[..=width].fill(Value::Null);
    Ok(joined.into())
}

/// Writes the rows clause by clause. Those that give up unique keys come before those that may want them.
async fn write(
    merge: &Merge,
    mut decisions: Vec<Decision<'_>>,
    outcome: &mut Outcome,
    run: &mut Run<'_>,
) -> Result<()> {
    let mut changes: Vec<&Change> = merge.actions.iter().filter_map(|action| action.change()).collect();
    changes.sort_by_key(|change| (matches!(change, Change::Insert(_)), matches!(change, Change::Update(_))));
    for change in changes {
        let own = decisions.extract_if(.., |decision| std::ptr::eq(decision.change, change));
        let rows: Vec<Row> = own.map(|decision| decision.row).collect();
        match change {
            _ if rows.is_empty() => {}
            Change::Insert(insert) => insert_rows(insert, rows, outcome, run).await?,
            Change::Update(update) => update_rows(update, rows, outcome, run).await?,
            Change::Delete(delete) => {
                for row in &rows {
                    run.step().await?;
                    delete_row(delete, row, outcome, run).await?;
                }
            }
            Change::Merge(_) => return Err(crate::exec::mismatch()),
        }
    }
    Ok(())
}
