//! Writing: what stands against a prewrite in the stored state, and the batches that carry it out.
//!
//! For each written key, in this order (the order matters: what is final goes before what may change, and traces of an
//! earlier copy of the same request go before everything):
//!
//! | found | answer | final? |
//! |---|---|---|
//! | a committed version by this transaction | `Committed` at its timestamp | yes |
//! | a marker against this transaction, or the transaction began before the retention | `Aborted` | yes |
//! | own intent at exactly this timestamp | this key is done | |
//! | own intent at a later timestamp | this request is a stale copy: `Pushed` | yes |
//! | a version newer than what was seen | `Conflict` | yes |
//! | somebody else's intent | wait, then `Blocked` | no |
//! | somebody else's lock (`server::lock`) | wait, then `Blocked` | no |
//! | a version, or a read by others (`server::cache`), at or above this timestamp | `Pushed` | yes, at this timestamp |
//!
//! **Early intents** ([`examine_early`]) are put at a timestamp that the leader chooses above everything that was read or written,
//! so nothing is `Pushed`. An own intent ends the search for obstacles: since it was put nobody else has written the key.
//!
//! *Final* means that no later copy of the request can be answered better: the client may take the answer as the fate of
//! this attempt. That is why a new version is never put below a read or another version.

use std::collections::BTreeMap;

use base::{Timestamp, TxnId};
use bytes::Bytes;
use storage::{ColumnFamily, Reader, Result, WriteBatch};

use super::{
    Intent, Record, Version, data_key, get_intent, is_marked,
    read::{Found, Versions},
};
use crate::command::{Blocker, Check, Key, Prewrite, Write};

/// The newest version of some keys, as it is stored; `None`: the key has none.
pub type Heads = BTreeMap<Key, Option<Found>>;

/// What stands against a prewrite in the stored state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Finding {
    Committed(Timestamp),
    Aborted,
    /// All intents are there already, at exactly this timestamp.
    Present,
    /// A later attempt has left an intent, at this timestamp.
    Stale(Timestamp),
    Conflict {
        key: Key,
        other: TxnId,
        version_ts: Timestamp,
    },
    Intents(Vec<Blocker>),
    Clear(Clear),
}

/// Nothing stands against it but, perhaps, the timestamp.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Clear {
    /// The greatest timestamp of a version of the keys that are not yet done.
    pub newest: Timestamp,
    /// For each write: whether its intent is there already, at exactly this timestamp.
    pub present: Vec<bool>,
    /// Keys with an intent of this transaction.
    pub own_intents: Vec<Key>,
    /// Of early writes: the position of the first whose key has a value that this chunk has not given it.
    pub taken: Option<usize>,
}

impl Clear {
    /// An earlier attempt has left intents at this very timestamp.
    pub fn all_present(prewrite: &Prewrite) -> Clear {
        Clear {
            newest: Timestamp::ZERO,
            taken: None,
            present: vec![true; prewrite.writes.len()],
            own_intents: prewrite.writes.iter().map(|write| write.key.clone()).collect(),
        }
    }
}

/// Examines the stored state. Transactions that began before `horizon` are over. `heads` and `ceiling` spare it the search for
/// versions where they tell enough: no version of a key is above its ceiling.
pub fn examine(
    reader: &dyn Reader,
    (heads, ceiling): (&Heads, impl Fn(&[u8]) -> Timestamp),
    prewrite: &Prewrite,
    horizon: Timestamp,
) -> Result<Finding> {
    let known: Vec<_> = prewrite.writes.iter().map(|write| old_head(heads, &ceiling, write, prewrite)).collect();
    let unknown = prewrite.writes.iter().zip(&known).filter(|(_, head)| head.is_none()).map(|(write, _)| &write.key);
    let mut versions = Versions::over(reader, unknown.chain(prewrite.checks.iter().map(|check| &check.key)))?;
    let states = match undecided(reader, (&mut versions, &known), prewrite, horizon)? {
        Ok(states) => states,
        Err(decided) => return Ok(decided),
    };
    if let Some(later) = states.iter().filter_map(|state| state.own_intent).filter(|ts| *ts > prewrite.write_ts).max() {
        return Ok(Finding::Stale(later));
    }
    if !states.is_empty() && states.iter().all(|state| state.own_intent == Some(prewrite.write_ts)) {
        return Ok(Finding::Present);
    }
    let mut blockers = Vec::new();
    let mut clear = Clear::default();
    for (write, state) in prewrite.writes.iter().zip(states) {
        let present = state.own_intent == Some(prewrite.write_ts);
        clear.present.push(present);
        if state.own_intent.is_some() {
            clear.own_intents.push(write.key.clone());
        }
        if let Some(newest) = state.newest.filter(|_| !present) {
            if newest.ts > write.seen {
                return Ok(conflict(&write.key, newest));
            }
            clear.newest = clear.newest.max(newest.ts);
        }
        blockers.extend(state.foreign_intent.map(|intent| intent.blocker(&write.key)));
    }
    for check in &prewrite.checks {
        match examine_check(reader, &mut versions, check, prewrite)? {
            Some(Finding::Intents(more)) => blockers.extend(more),
            Some(finding) => return Ok(finding),
            None => {}
        }
    }
    Ok(if blockers.is_empty() { Finding::Clear(clear) } else { Finding::Intents(blockers) })
}

/// As [`examine`], for the `chunk`th early write of a transaction. Present is what this chunk or a later one has put.
pub fn examine_early(
    reader: &dyn Reader,
    prewrite: &Prewrite,
    (chunk, are_new): (u32, bool),
    horizon: Timestamp,
) -> Result<Finding> {
    let mut versions = Versions::over(reader, prewrite.writes.iter().map(|write| &write.key))?;
    let states = match undecided(reader, (&mut versions, &[]), prewrite, horizon)? {
        Ok(states) => states,
        Err(decided) => return Ok(decided),
    };
    let mut blockers = Vec::new();
    let mut clear = Clear::default();
    for (write, state) in prewrite.writes.iter().zip(states) {
        if state.has_value && state.own_chunk != Some(chunk) {
            clear.taken.get_or_insert(clear.present.len());
        }
        clear.present.push(state.own_chunk >= Some(chunk));
        if state.own_intent.is_some() {
            clear.own_intents.push(write.key.clone());
            continue;
        }
        if let Some(newest) = state.newest {
            if newest.ts > write.seen {
                return Ok(conflict(&write.key, newest));
            }
            clear.newest = clear.newest.max(newest.ts);
        }
        blockers.extend(state.foreign_intent.map(|intent| intent.blocker(&write.key)));
    }
    Ok(match clear.present.iter().all(|present| *present) {
        true if !are_new || clear.taken.is_none() => Finding::Present,
        _ if !blockers.is_empty() => Finding::Intents(blockers),
        _ => Finding::Clear(clear),
    })
}

/// The state of each written key, or what the transaction has come to already. `known`: the [`old_head`] of the first writes.
fn undecided(
    reader: &dyn Reader,
    (versions, known): (&mut Versions<'_>, &[Option<Option<Found>>]),
    prewrite: &Prewrite,
    horizon: Timestamp,
) -> Result<std::result::Result<Vec<KeyState>, Finding>> {
    let mut states = Vec::with_capacity(prewrite.writes.len());
    for (position, write) in prewrite.writes.iter().enumerate() {
        let mut state = match known.get(position).copied().flatten() {
            Some(newest) => KeyState::with_newest(newest),
            None => KeyState::read_versions(versions, &write.key, prewrite)?,
        };
        if let Some(ts) = state.committed {
            return Ok(Err(Finding::Committed(ts)));
        }
        state.read_intent(reader, &write.key, prewrite.txn)?;
        states.push(state);
    }
    if prewrite.begin_ts < horizon || states.iter().any(|state| state.marked) {
        return Ok(Err(Finding::Aborted));
    }
    Ok(Ok(states))
}

/// The newest version of a written key, if it is known and tells all: no version of the transaction can be it, or lie below it. Versions
/// that are all older than the transaction, and than what the write rests on, are as good as none.
fn old_head(
    heads: &Heads,
    ceiling: impl Fn(&[u8]) -> Timestamp,
    write: &Write,
    prewrite: &Prewrite,
) -> Option<Option<Found>> {
    let is_old = |found: Found| found.ts < prewrite.begin_ts && found.writer != prewrite.txn;
    heads.get(&write.key).copied().filter(|head| head.is_none_or(is_old)).or_else(|| {
        let ceiling = ceiling(&write.key);
        (ceiling < prewrite.begin_ts && ceiling <= write.seen).then_some(None)
    })
}

/// A key that was locked and not written: as of the write timestamp it must be as it was seen, or at least be there.
fn examine_check(
    reader: &dyn Reader,
    versions: &mut Versions<'_>,
    Check { key, seen, presence }: &Check,
    prewrite: &Prewrite,
) -> Result<Option<Finding>> {
    let mut newest = versions.seek(key, prewrite.write_ts)?;
    while newest.is_some_and(|found| found.is_bulk_of(prewrite.txn)) {
        newest = versions.older(key)?;
    }
    let is_there = |value: Option<&Bytes>| *presence && value.is_some();
    if let Some(newest) = newest.filter(|newest| newest.ts > *seen)
        && !is_there(versions.value()?.as_ref())
    {
        return Ok(Some(conflict(key, newest)));
    }
    let intent = get_intent(reader, key)?;
    let foreign = intent.filter(|intent| intent.txn != prewrite.txn && intent.write_ts <= prewrite.write_ts);
    // Whether or not it becomes a version, the key is there.
    let foreign = foreign.filter(|intent| !is_there(intent.value.as_ref()));
    Ok(foreign.map(|intent| Finding::Intents(vec![intent.blocker(key)])))
}

fn conflict(key: &Key, newest: Found) -> Finding {
    Finding::Conflict { key: key.clone(), other: newest.writer, version_ts: newest.ts }
}

/// What is stored about one key, as one transaction sees it.
#[derive(Debug, Default)]
struct KeyState {
    committed: Option<Timestamp>,
    marked: bool,
    /// By its own intent, or else by the newest version.
    has_value: bool,
    own_intent: Option<Timestamp>,
    /// Of an own early intent.
    own_chunk: Option<u32>,
    foreign_intent: Option<Intent>,
    /// The newest version, own bulk writes left out.
    newest: Option<Found>,
}

impl KeyState {
    fn with_newest(newest: Option<Found>) -> KeyState {
        KeyState { has_value: newest.is_some_and(|newest| newest.has_value), newest, ..KeyState::default() }
    }

    fn read_versions(versions: &mut Versions<'_>, key: &Key, prewrite: &Prewrite) -> Result<KeyState> {
        let mut state = KeyState::default();
        let mut next = versions.seek(key, Timestamp::MAX)?;
        state.has_value = next.is_some_and(|newest| newest.has_value);
        // A commit of the transaction is not older than its begin: most often the first version ends the search.
        while let Some(found) = next {
            if found.writer != prewrite.txn {
                state.newest = state.newest.or(Some(found));
            } else if found.batch.is_none() {
                state.committed = Some(found.ts);
                return Ok(state);
            }
            if found.ts < prewrite.begin_ts && state.newest.is_some() {
                break;
            }
            next = versions.older(key)?;
        }
        Ok(state)
    }

    fn read_intent(&mut self, reader: &dyn Reader, key: &Key, txn: TxnId) -> Result<()> {
        self.marked = is_marked(reader, key, txn)?;
        match get_intent(reader, key)? {
            Some(intent) if intent.txn == txn => {
                (self.own_intent, self.own_chunk) = (Some(intent.write_ts), intent.early);
                self.has_value = intent.value.is_some();
            }
            intent => self.foreign_intent = intent,
        }
        Ok(())
    }
}

/// Intents for all writes. An earlier intent of the transaction is replaced.
pub fn put_intents(prewrite: &Prewrite) -> WriteBatch {
    let mut batch = WriteBatch::default();
    for write in &prewrite.writes {
        let staged = prewrite.staged.clone().filter(|_| write.key == prewrite.primary);
        let intent = Intent {
            txn: prewrite.txn,
            begin_ts: prewrite.begin_ts,
            write_ts: prewrite.write_ts,
            primary: prewrite.primary.clone(),
            value: write.value.clone(),
            staged,
            early: None,
            keeps_key: false,
        };
        batch.put(ColumnFamily::Intent, write.key.clone(), Record::Intent(intent).encode());
    }
    batch
}

/// Early intents for the writes that are not `present`, at a timestamp of the leader's choice.
pub fn put_early_intents(prewrite: &Prewrite, chunk: u32, write_ts: Timestamp, present: &[bool]) -> WriteBatch {
    let mut batch = WriteBatch::default();
    for (write, _) in prewrite.writes.iter().zip(present).filter(|(_, present)| !**present) {
        let intent = Intent {
            txn: prewrite.txn,
            begin_ts: prewrite.begin_ts,
            write_ts,
            primary: prewrite.primary.clone(),
            value: write.value.clone(),
            staged: None,
            early: Some(chunk),
            keeps_key: write.keeps_key,
        };
        batch.put(ColumnFamily::Intent, write.key.clone(), Record::Intent(intent).encode());
    }
    batch
}

/// Committed versions for all writes, in place of the intents that an earlier attempt may have left.
pub fn put_versions(prewrite: &Prewrite, own_intents: &[Key]) -> WriteBatch {
    let mut batch = WriteBatch::default();
    for write in &prewrite.writes {
        put_version(&mut batch, &write.key, prewrite.write_ts, prewrite.txn, write.value.as_deref());
    }
    for key in own_intents {
        batch.delete(ColumnFamily::Intent, key.clone());
    }
    batch
}

pub fn put_version(batch: &mut WriteBatch, key: &[u8], ts: Timestamp, writer: TxnId, value: Option<&[u8]>) {
    batch.put(ColumnFamily::Data, data_key(key, ts), Version { writer, batch: None, value }.encode());
}
