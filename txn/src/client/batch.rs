//! What a commit asks of the ranges: the writes, the checks of what was locked and not written, and the commands made of them.

use std::collections::BTreeMap;

use base::{Timestamp, TxnId};

use crate::{
    client::{
        open::{Grant, Held, Open},
        sender::Group,
        write_buffer::{Buffered, WriteBuffer},
    },
    command::{Check, Command, EarlyRun, Expected, Key, LockMode, Prewrite, Write},
};

/// One request carries at most so many keys and about so many bytes.
const KEYS_PER_REQUEST: usize = 2000;
const BYTES_PER_REQUEST: usize = 1 << 20;
/// A commit in one range is one proposal up to this size; larger ones go in pieces.
pub(crate) const ONE_RANGE_KEYS: usize = 8000;
pub(crate) const ONE_RANGE_BYTES: usize = 2 << 20;

/// Until which version a written key is known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Seen {
    /// Under a lock; and whether that lets others refer to it meanwhile.
    Locked(Timestamp, bool),
    /// By reading it: as of this timestamp, or of the write timestamp, up to which reads are refreshed.
    Read(Option<Timestamp>),
    Blind,
    /// A write of a [`crate::Stream`], which takes no locks.
    Expected(Expected),
}

impl Seen {
    fn of(write: &Buffered, grant: Option<&Grant>) -> Seen {
        // That the key was there says nothing to a write that depends on nothing.
        match grant.filter(|grant| !(write.blind && grant.presence_only())) {
            // A lock that was taken after the write does not vouch for what the write rests on.
            Some(grant) => {
                let keeps_key = grant.mode == LockMode::NoKeyUpdate && grant.present && write.value.is_some();
                Seen::Locked(write.as_of.map_or(grant.seen, |as_of| grant.seen.min(as_of)), keeps_key)
            }
            _ if write.blind => Seen::Blind,
            _ => Seen::Read(write.as_of),
        }
    }
}

/// What was seen of each key, under a lock or otherwise. What was seen before going back to a savepoint counts as much as what is
/// locked now, and more than mere presence.
fn seen_by(open: &Open) -> BTreeMap<Key, Grant> {
    let state = open.state.lock();
    let mut seen = state.seen_before.clone();
    for (key, held) in &state.locks {
        let Held::Granted(grant) = held else { continue };
        let known = seen.entry(key.clone()).or_insert(*grant);
        if known.presence_only() {
            *known = *grant;
        }
    }
    seen
}

/// Items are named by one index: writes first, in key order, then checks.
#[derive(Debug)]
pub(crate) struct Batch {
    txn: TxnId,
    begin_ts: Timestamp,
    writes: Vec<(Key, Option<bytes::Bytes>, Seen)>,
    checks: Vec<Check>,
    primary: usize,
    /// Checks release no locks, though there is nothing to write.
    keeps_locks: bool,
}

impl Batch {
    pub(crate) fn new(open: &Open, begin_ts: Timestamp, buffer: &mut WriteBuffer) -> Batch {
        let written = buffer.take();
        let seen = seen_by(open);
        let unwritten = seen.iter().filter(|(key, _)| !written.contains_key(*key));
        let checks = unwritten.map(|(key, grant)| grant.check(key)).collect();
        let writes = written.into_iter().map(|(key, write)| {
            let seen = Seen::of(&write, seen.get(&key));
            (key, write.value, seen)
        });
        Batch::of(open, begin_ts, writes.collect(), checks)
    }

    /// What is buffered, and stays so, without what was only locked.
    pub(crate) fn of_writes(open: &Open, begin_ts: Timestamp, buffer: &WriteBuffer) -> Batch {
        let state = open.state.lock();
        let writes = buffer.iter().map(|(key, write)| {
            let locked = match state.locks.get(key) {
                Some(Held::Granted(grant)) => Some(grant),
                _ => None,
            };
            let before = state.seen_before.get(key);
            let counts = before.filter(|before| locked.is_none() || !before.presence_only()).or(locked);
            (key.clone(), write.value.clone(), Seen::of(write, counts))
        });
        let writes = writes.collect();
        drop(state);
        Batch::of(open, begin_ts, writes, Vec::new())
    }

    /// The writes of a run that a leader has declined.
    pub(crate) fn of_run(open: &Open, run: &EarlyRun) -> Batch {
        let writes = run.writes.iter().map(|(key, value)| {
            let value = (!value.is_empty()).then(|| bytes::Bytes::copy_from_slice(value));
            (Key::copy_from_slice(key), value, Seen::Expected(run.expected))
        });
        Batch::of(open, run.begin_ts, writes.collect(), Vec::new())
    }

    /// What was only locked, to be checked for a commit that is still to come.
    pub(crate) fn of_checks(open: &Open, begin_ts: Timestamp) -> Batch {
        let checks = seen_by(open).iter().map(|(key, grant)| grant.check(key)).collect();
        Batch { keeps_locks: true, ..Batch::of(open, begin_ts, Vec::new(), checks) }
    }

    fn of(
        open: &Open,
        begin_ts: Timestamp,
        writes: Vec<(Key, Option<bytes::Bytes>, Seen)>,
        checks: Vec<Check>,
    ) -> Batch {
        // Whoever asks for the transaction's fate searches the primary's versions: a fresh row has the fewest.
        let primary = writes.iter().rposition(|(_, _, seen)| *seen == Seen::Blind).unwrap_or(0);
        Batch { txn: open.id, begin_ts, writes, checks, primary, keeps_locks: false }
    }

    pub(crate) fn has_writes(&self) -> bool {
        !self.writes.is_empty()
    }

    pub(crate) fn items(&self) -> Vec<usize> {
        (0..self.writes.len() + self.checks.len()).collect()
    }

    pub(crate) fn key(&self, item: usize) -> &Key {
        match self.writes.get(item) {
            Some((key, _, _)) => key,
            None => &self.checks[item - self.writes.len()].key,
        }
    }

    pub(crate) fn is_write(&self, item: usize) -> bool {
        item < self.writes.len()
    }

    /// Where the transaction's fate is kept.
    pub(crate) fn primary(&self) -> &Key {
        self.key(self.primary)
    }

    pub(crate) fn has_primary(&self, items: &[usize]) -> bool {
        items.contains(&self.primary)
    }

    pub(crate) fn written_keys(&self) -> impl Iterator<Item = &Key> {
        self.writes.iter().map(|(key, _, _)| key)
    }

    fn weight(&self, item: usize) -> usize {
        self.key(item).len()
            + self.writes.get(item).and_then(|(_, value, _)| value.as_ref()).map_or(0, bytes::Bytes::len)
    }

    pub(crate) fn fits_one_request(&self, items: &[usize]) -> bool {
        items.len() <= ONE_RANGE_KEYS && items.iter().map(|item| self.weight(*item)).sum::<usize>() <= ONE_RANGE_BYTES
    }

    /// Cuts groups into requests of bounded size.
    pub(crate) fn cut(&self, groups: Vec<Group<Vec<usize>>>) -> Vec<Group<Vec<usize>>> {
        cut_groups(groups, |item| self.weight(item))
    }

    pub(crate) fn commit_one_range(&self, items: &[usize], write_ts: Timestamp) -> Command {
        let mut prewrite = self.request(items, write_ts);
        prewrite.unlock = self.locked(items, |_| true);
        Command::CommitOneRange(prewrite)
    }

    /// Checks without a write in their range. The locks stay: the commit is still to come.
    pub(crate) fn check(&self, items: &[usize], write_ts: Timestamp) -> Command {
        let mut prewrite = self.request(items, write_ts);
        if !self.has_writes() && !self.keeps_locks {
            prewrite.unlock = self.locked(items, |_| true);
        }
        Command::CommitOneRange(prewrite)
    }

    pub(crate) fn prewrite(&self, items: &[usize], write_ts: Timestamp) -> Command {
        let mut prewrite = self.request(items, write_ts);
        // What was only locked stays so until the end: should the commit have to move, its check comes once more.
        prewrite.unlock = self.locked(items, |item| self.is_write(item));
        if self.has_primary(items) {
            let primary = self.primary();
            prewrite.staged = Some(self.written_keys().filter(|key| *key != primary).cloned().collect());
        }
        Command::Prewrite(prewrite)
    }

    /// Early intents. What was read and not locked is known as of `read_ts`.
    pub(crate) fn write_early(&self, items: &[usize], read_ts: Timestamp, chunk: u32, primary: &Key) -> Command {
        let mut prewrite = self.request(items, read_ts);
        prewrite.primary = primary.clone();
        prewrite.unlock = self.locked(items, |_| true);
        let are_new = matches!(self.writes.first(), Some((_, _, Seen::Expected(Expected::Absent))));
        Command::WriteEarly { chunk, prewrite, are_new }
    }

    fn request(&self, items: &[usize], write_ts: Timestamp) -> Prewrite {
        let writes = items.iter().filter_map(|item| self.writes.get(*item)).map(|(key, value, seen)| Write {
            key: key.clone(),
            value: value.clone(),
            seen: match seen {
                Seen::Locked(version_ts, _) => *version_ts,
                Seen::Read(as_of) => as_of.unwrap_or(write_ts),
                Seen::Expected(Expected::Unchanged) => write_ts,
                Seen::Blind | Seen::Expected(_) => Timestamp::MAX,
            },
            keeps_key: matches!((seen, value), (Seen::Locked(_, true) | Seen::Expected(Expected::Unchanged), Some(_))),
        });
        let checks = items.iter().filter_map(|item| item.checked_sub(self.writes.len()));
        Prewrite {
            txn: self.txn,
            begin_ts: self.begin_ts,
            write_ts,
            writes: writes.collect(),
            checks: checks.map(|check| self.checks[check].clone()).collect(),
            primary: if self.has_writes() { self.primary().clone() } else { Key::new() },
            staged: None,
            unlock: Vec::new(),
        }
    }

    fn locked(&self, items: &[usize], wanted: impl Fn(usize) -> bool) -> Vec<Key> {
        let held = |item: usize| match self.writes.get(item) {
            Some((_, _, seen)) => matches!(seen, Seen::Locked(..)),
            None => true,
        };
        items.iter().filter(|item| wanted(**item) && held(**item)).map(|item| self.key(*item).clone()).collect()
    }
}

/// Cuts groups into requests of bounded size.
fn cut_groups(groups: Vec<Group<Vec<usize>>>, weight: impl Fn(usize) -> usize) -> Vec<Group<Vec<usize>>> {
    let mut requests = Vec::with_capacity(groups.len());
    for Group { route, work } in groups {
        let mut request = Vec::with_capacity(work.len().min(KEYS_PER_REQUEST));
        let mut size_bytes = 0;
        for item in work {
            let weight = weight(item);
            if !request.is_empty() && (request.len() >= KEYS_PER_REQUEST || size_bytes + weight > BYTES_PER_REQUEST) {
                requests.push(Group { route: route.clone(), work: std::mem::take(&mut request) });
                size_bytes = 0;
            }
            size_bytes += weight;
            request.push(item);
        }
        requests.push(Group { route, work: request });
    }
    requests
}
