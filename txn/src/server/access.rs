//! Which keys a command touches, for latching. Reading what may be in a proposal under way needs a shared latch; computing a
//! batch from what is stored needs an exclusive one.
//!
//! Commands that touch only the volatile state (`Unlock`, `Heartbeat`, `Wait`) need none.

use base::Span;
use storage::Access;

use super::runs;
use crate::command::{BulkWrite, Command, EarlyRun, HistoryScan, Key, Prewrite, ReadBody, Scan};

pub fn of(command: &Command) -> Vec<Access> {
    match command {
        Command::Read(read) => match &read.body {
            ReadBody::Get { keys } => points(keys, false),
            ReadBody::Scan(Scan { span, .. }) | ReadBody::History(HistoryScan { span, .. }) => {
                vec![Access { span: span.clone(), exclusive: false }]
            }
        },
        Command::Lock(lock) => points(&lock.keys, false),
        // For the sake of the route.
        Command::Reclaim(reclaim) => points(reclaim.locks.iter().map(|(key, _)| key), false),
        Command::LockSpans(lock) => points([&lock.at], false),
        Command::Cuts { span, .. } => points([&span.start], false),
        Command::Refresh { spans, .. } => {
            spans.iter().map(|span| Access { span: span.clone(), exclusive: false }).collect()
        }
        Command::CommitOneRange(prewrite) | Command::Prewrite(prewrite) | Command::WriteEarly { prewrite, .. } => {
            of_prewrite(prewrite)
        }
        Command::Resolve { keys, .. } | Command::Prevent { keys, .. } => points(keys, true),
        Command::Query { primary, .. } => points([primary], false),
        Command::Abort { primary, .. } | Command::Decide { primary, .. } => points([primary], true),
        Command::Unlock(_) | Command::Heartbeat { .. } | Command::Wait { .. } => Vec::new(),
        Command::BulkWrite(BulkWrite { rows: run, .. }) | Command::WriteRun(EarlyRun { writes: run, .. }) => {
            vec![Access { span: run.span(), exclusive: true }]
        }
        // Drops only what no request looks at, or lists what is decided: the latch is there for the sake of the route alone.
        Command::CollectGarbage { span, .. } | Command::ListIntents { span, .. } => points([&span.start], false),
        Command::ClearSpan { span } | Command::ResolveSpan { span, .. } => {
            vec![Access { span: span.clone(), exclusive: true }]
        }
    }
}

/// The locked keys that are not written are only looked at. The primary may lie in another range.
fn of_prewrite(prewrite: &Prewrite) -> Vec<Access> {
    let mut accesses = points(prewrite.writes.iter().map(|write| &write.key), true);
    accesses.extend(points(prewrite.checks.iter().map(|check| &check.key), false));
    accesses
}

/// One access for each key; for each run, where they are many.
fn points<'k>(
    keys: impl IntoIterator<Item = &'k Key, IntoIter: ExactSizeIterator + Clone>,
    exclusive: bool,
) -> Vec<Access> {
    let keys = keys.into_iter();
    match runs::of(keys.clone()) {
        Some(runs) => runs.iter().map(|run| Access { span: run.span(), exclusive }).collect(),
        None => keys.map(|key| Access { span: Span::point(key.clone()), exclusive }).collect(),
    }
}
