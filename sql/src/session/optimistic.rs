//! A change of one row that is a transaction by itself is first tried without its lock, and without a transaction in the session: one
//! request for the timestamp and the row, one for the commit. See `docs/decisions/2026-12-28-optimistic-changes.md`.
//!
//! Only a commit ends the statement here. After anything else nothing is written, and the short path begins anew with a lock.

use std::{
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering::Relaxed},
    },
};

use txn::Txn;

use super::{
    Portal, Session, Step,
    modes::mirror_characteristics,
    point::is_true_at,
    portal::{Planned, Run},
    run::warn_of_locks,
};
use crate::{
    error::{Result, SqlError},
    exec::{Answer, OptimisticChange},
    expr::EvalContext,
    plan::Statement,
    shared::{analysis::cache::ChangedRows, cache},
};

/// Executions that are skipped after a first failure. Each further one quadruples that, up to [`FAILURES_MAX`] of them.
const SKIPPED_FIRST: u32 = 16;
const FAILURES_MAX: u32 = 8;

/// How optimism has fared with one prepared statement. Where rows are contended, or keys are not new, it is soon left alone.
#[derive(Debug, Default)]
pub(super) struct Backoff {
    /// Less one for each success.
    failures: AtomicU32,
    skips_left: AtomicU32,
}

impl Backoff {
    /// Counts an execution. Returns true if it is to be optimistic.
    fn admits(&self) -> bool {
        let left = self.skips_left.load(Relaxed);
        self.skips_left.store(left.saturating_sub(1), Relaxed);
        left == 0
    }

    fn note(&self, has_succeeded: bool) {
        let failures = self.failures.load(Relaxed);
        if has_succeeded {
            self.failures.store(failures.saturating_sub(1), Relaxed);
        } else {
            self.skips_left.store(SKIPPED_FIRST << (2 * failures), Relaxed);
            self.failures.store(FAILURES_MAX.min(failures + 1), Relaxed);
        }
    }
}

/// Runs and commits a portal that is a transaction by itself; `None`: it is for the other paths, and nothing has happened.
pub(super) async fn change(session: &mut Session, portal: &mut Portal, planned: &Planned) -> Result<Option<Step>> {
    let Statement::Change(change) = &*planned.statement else { return Ok(None) };
    // A commit does not heed `lock_timeout`, and that of a session with temporary tables may have to empty them.
    let is_plain = session.variables.settings.frequent().lock_timeout.is_none()
        && session.resources.temporary.is_none()
        && !mirror_characteristics(session).read_only;
    let backoff = &portal.prepared.optimism;
    let Some(one) = OptimisticChange::of(change).filter(|_| is_plain && backoff.admits()) else { return Ok(None) };
    let mut eval = session.eval_context_outside(Arc::clone(&planned.view));
    eval.parameters = Arc::clone(&portal.parameters);
    let limits = session.limits();
    let (txn, answer) = match limits.guard(pin!(buffer(session, planned, &one, &eval))).await? {
        Attempt::Buffered(txn, answer) => (txn, answer),
        Attempt::Outdated => return Ok(None),
        Attempt::Unfit => {
            backoff.note(false);
            return Ok(None);
        }
    };
    session.activity.now.lock().transaction = Some(txn.id());
    let committed = txn.commit().await.map_err(SqlError::from);
    backoff.note(committed.is_ok());
    let commit = match committed {
        Err(error) if error.fields().retryable => return Ok(None),
        committed => committed?,
    };
    session.activity.now.lock().last_commit = Some(commit);
    session.indelible += 1;
    warn_of_locks(session);
    let database = &session.database;
    if database.options.analyze_interval.is_some() {
        let changed = ChangedRows { rows: answer.affected, last: commit.commit_ts };
        database.analyses.add_changed_rows(change.target().relation.id, changed);
    }
    database.statistics.count_optimistic_change();
    portal.run = Run::Done;
    Ok(Some(Step::Complete(answer.rows, planned.statement.tag(answer.affected))))
}

enum Attempt {
    /// The transaction has the writes, and the answer holds if it commits.
    Buffered(Txn, Answer),
    /// The plan is not known to be true at the transaction's timestamp.
    Outdated,
    /// There is no such row, or something else that the other paths must look into.
    Unfit,
}

async fn buffer(
    session: &mut Session,
    planned: &Planned,
    change: &OptimisticChange<'_>,
    eval: &EvalContext,
) -> Result<Attempt> {
    let Some((mut txn, found)) = change.begin(&session.database.client, eval).await? else { return Ok(Attempt::Unfit) };
    if !is_true_at(planned, txn.stamp().await?, session) {
        return Ok(Attempt::Outdated);
    }
    cache::depend_on(&mut txn, planned.relations.iter().copied());
    // The other paths word the error of a row, such as a key that is too long.
    let answer = change.write(found, &mut txn, eval).await.ok().flatten();
    Ok(answer.map_or(Attempt::Unfit, |answer| Attempt::Buffered(txn, answer)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failures_in_a_row_make_attempts_rare_and_successes_bring_them_back() {
        let backoff = Backoff::default();
        let skipped_after = |has_succeeded| {
            backoff.note(has_succeeded);
            (0..).take_while(|_| !backoff.admits()).count()
        };
        assert_eq!([false, false, false, true, true, false].map(skipped_after), [16, 64, 256, 0, 0, 64]);
        assert_eq!((0..20).map(|_| skipped_after(false)).max(), Some(1 << 20));
    }
}
