//! Where a session stands between two calls, and what an open transaction carries along.

use std::{collections::BTreeMap, sync::Arc};

use base::Monotonic;
use txn::{Stamp, Txn};

use super::{cursor::NamedCursor, portal::Running, transcript::Transcript};
use crate::{
    catalog::{DatabaseInfo, Snapshot, store::CATALOG_TABLE},
    ddl::ChangeState,
    encode::table_span,
    error::{Result, SqlError, SqlState},
    exec::{Deferral, Reservation, change::deferred::Modes},
    plan::Writing,
    settings::{Characteristics, SettingsMark},
    shared::activity::Activity,
    shared::{Database, load_control::Ticket, signals::Signals},
};

/// The savepoint of a block of PL/pgSQL that handles exceptions. No client can give this name.
pub(super) const HANDLER_SAVEPOINT: &str = "\0exception";

/// A role that changes what is legal is a type.
pub(super) enum State {
    Idle,
    /// The transaction of a single statement or a pipeline, ended by `Session::sync` at the latest.
    Implicit(Box<Transaction>),
    /// A transaction block.
    Open(Box<Transaction>),
    /// A statement of the block has failed: nothing but its end, or a return to a savepoint, is accepted.
    Failed(Failed),
}

impl State {
    pub(super) fn is_idle(&self) -> bool {
        matches!(self, State::Idle)
    }

    /// The transaction, also that of a failed block which a savepoint may bring back.
    pub(super) fn transaction(&self) -> Option<&Transaction> {
        match self {
            State::Idle => None,
            State::Implicit(transaction) | State::Open(transaction) => Some(transaction),
            State::Failed(failed) => failed.transaction.as_deref(),
        }
    }

    /// See [`State::transaction`].
    pub(super) fn transaction_mut(&mut self) -> Option<&mut Transaction> {
        match self {
            State::Idle => None,
            State::Implicit(transaction) | State::Open(transaction) => Some(transaction),
            State::Failed(failed) => failed.transaction.as_deref_mut(),
        }
    }

    /// The number of savepoints that it can return to.
    pub(super) fn savepoints(&self) -> usize {
        self.transaction().map_or(0, |transaction| transaction.savepoints.len())
    }

    /// Fails unless the transaction with this `serial` is still open.
    pub(super) fn must_be_in(&self, serial: u64) -> Result<()> {
        match self {
            State::Implicit(transaction) | State::Open(transaction) if transaction.serial == serial => Ok(()),
            _ => Err(failed_block()),
        }
    }
}

pub(super) struct Failed {
    /// Kept while there is a savepoint to return to.
    pub transaction: Option<Box<Transaction>>,
    /// There was one, but a conflict has left nothing of the transaction.
    pub is_lost: bool,
    /// The settings as they were before the block.
    pub settings: SettingsMark,
    pub characteristics: Characteristics,
}

/// One open transaction.
pub(super) struct Transaction {
    pub txn: Txn,
    /// Names it among the session's transactions: portals belong to one.
    pub serial: u64,
    /// The `serial` of its first attempt.
    pub first_serial: u64,
    /// The catalog as of the current timestamp, with the stamp at which it was found to be true.
    catalog: Option<(Stamp, Arc<Snapshot>)>,
    pub changes: ChangeState,
    pub savepoints: Vec<SavepointMark>,
    /// The settings as they were at the beginning.
    pub settings: SettingsMark,
    /// `now()`: microseconds since 2000-01-01 UTC.
    pub micros: i64,
    pub characteristics: Characteristics,
    /// It has looked at the database (or is about to): from then on it cannot be another kind of transaction.
    pub used: bool,
    /// `AS OF SYSTEM TIME`: the catalog of the present, with whose rights the past is read.
    pub past: Option<Arc<Snapshot>>,
    /// What one of its statements has brought has left. Outside a block it cannot be repeated any more.
    pub handed_out: bool,
    /// What its client knows, in a block.
    pub transcript: Transcript,
    /// It was begun anew and is not yet where its client believes it to be: until then it must have got there, and if it does not,
    /// nothing can bring it back.
    pub behind: Option<Monotonic>,
    /// Plans that were half run, run again as far: whoever goes on with one finds it here.
    pub revived: BTreeMap<u64, Box<Running>>,
    pub phase: Phase,
    pub cursors: BTreeMap<String, NamedCursor>,
    /// What its constraints have put off.
    pub deferral: Deferral,
    /// To be done with its commit.
    pub signals: Signals,
    /// Its place under load control, which it keeps when it is begun anew.
    pub ticket: Option<Ticket>,
    /// For the writes that it has buffered.
    buffered: Option<Reservation>,
}

/// Where a transaction stands between two statements: at READ COMMITTED each statement reads at a time of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Phase {
    Between,
    /// A statement was prepared, within the same message or pipeline as its execution: both see the same.
    Prepared,
}

pub(super) struct SavepointMark {
    pub name: String,
    pub mark: txn::Savepoint,
    pub settings: SettingsMark,
    pub changes: ChangeState,
    pub characteristics: Characteristics,
    pub constraints: Modes,
    pub signals: usize,
    pub listed_locks: usize,
}

impl Transaction {
    pub(super) fn new(
        txn: Txn,
        serial: u64,
        settings: SettingsMark,
        micros: i64,
        characteristics: Characteristics,
    ) -> Transaction {
        Transaction {
            txn,
            serial,
            first_serial: serial,
            catalog: None,
            changes: ChangeState::default(),
            savepoints: Vec::new(),
            settings,
            micros,
            characteristics,
            used: false,
            past: None,
            handed_out: false,
            transcript: Transcript::default(),
            behind: None,
            revived: BTreeMap::new(),
            phase: Phase::Between,
            cursors: BTreeMap::new(),
            deferral: Deferral::default(),
            signals: Signals::default(),
            ticket: None,
            buffered: None,
        }
    }

    /// Accounts for what its statements so far have left in the buffer.
    pub(super) fn account_writes(&mut self, database: &Database) -> Result<()> {
        let bytes = self.txn.buffered_bytes();
        if bytes == 0 && self.buffered.is_none() {
            return Ok(());
        }
        self.buffered.get_or_insert_with(|| Reservation::new(&database.memory, 0)).resize(bytes)
    }

    /// A statement has failed: drops the writes since the client's newest savepoint, which no ROLLBACK TO can keep. Returns false if
    /// there is no savepoint. `keep_writes` is a planted fault.
    pub(super) fn discard_failed_writes(&mut self, keep_writes: bool) -> bool {
        // A function that was cancelled has left its own behind.
        self.savepoints.retain(|savepoint| savepoint.name != HANDLER_SAVEPOINT);
        let Some(newest) = self.savepoints.last() else { return false };
        if !keep_writes {
            self.txn.undo_writes(newest.mark);
            self.free_undone_writes();
        }
        true
    }

    /// Gives back the memory of writes that were undone. Those that stay were counted when their savepoint was set.
    fn free_undone_writes(&mut self) {
        if let Some(buffered) = &mut self.buffered {
            buffered.free_bytes(buffered.bytes().saturating_sub(self.txn.buffered_bytes()));
        }
    }

    /// A statement begins, or is `preparing`.
    pub(super) fn begin_statement(&mut self, preparing: bool) {
        self.used = true;
        if self.phase == Phase::Between {
            self.txn.begin_statement();
        }
        self.phase = if preparing { Phase::Prepared } else { Phase::Between };
    }

    /// Puts another one in the place of the transaction that has failed. It has until then to do the same again (`repeat`).
    pub(super) fn restart(&mut self, txn: Txn, serial: u64, until: Monotonic) -> Txn {
        self.serial = serial;
        self.catalog = None;
        self.changes = ChangeState::default();
        self.phase = Phase::Between;
        self.savepoints.clear();
        self.revived.clear();
        self.deferral.settle(None);
        self.deferral.take_firings(None);
        self.signals.return_to(0);
        self.behind = Some(until);
        std::mem::replace(&mut self.txn, txn)
    }

    /// The catalog for the next statement.
    pub(super) async fn snapshot(&mut self, database: &Database, home: &DatabaseInfo) -> Result<Arc<Snapshot>> {
        let stamp = self.txn.stamp().await?;
        if let Some((seen, snapshot)) = &self.catalog
            && (*seen == stamp || (!stamp.fence_open && !seen.fence_open && seen.fence == stamp.fence))
        {
            return Ok(Arc::clone(snapshot));
        }
        let snapshot = Box::pin(database.catalog.snapshot(&mut self.txn)).await?;
        if self.past.is_none() {
            database.review_sessions(&snapshot);
        }
        let plain = database.catalog.seen_from(&snapshot, home)?;
        let snapshot = self.changes.overlay(database.analyses.attach(Arc::clone(&plain)));
        let snapshot = match &self.past {
            Some(present) if !Arc::ptr_eq(present, &plain) => Arc::new(snapshot.with_rights_of(present)),
            _ => snapshot,
        };
        // Loading may have moved the transaction: the catalog is then true for the later stamp.
        self.catalog = Some((self.txn.stamp().await?, Arc::clone(&snapshot)));
        Ok(snapshot)
    }

    /// Returns the writes that it must not make, if it is read-only.
    pub(super) fn forbidden_writes(&self) -> Option<Writing> {
        let scope = if self.past.is_some() { Writing::Any } else { Writing::Permanent };
        self.characteristics.read_only.then_some(scope)
    }

    /// The transaction has changed the catalog, or returned to before a change.
    pub(super) fn forget_catalog(&mut self) {
        self.catalog = None;
    }

    pub(super) fn set_savepoint(&mut self, name: &str, settings: SettingsMark, activity: &Activity) {
        self.changes.depth = self.savepoints.len() + 1;
        let mark = SavepointMark {
            name: name.to_owned(),
            mark: self.txn.savepoint(),
            settings,
            changes: self.changes.clone(),
            characteristics: self.characteristics,
            constraints: self.deferral.modes(),
            signals: self.signals.mark(),
            listed_locks: activity.locks.lock().mark(),
        };
        self.savepoints.push(mark);
    }

    fn find_savepoint(&self, name: &str) -> Option<usize> {
        self.savepoints.iter().rposition(|savepoint| savepoint.name == name)
    }

    /// RELEASE: forgets the savepoint and those after it. False when there is none of this name.
    pub(super) fn release(&mut self, name: &str) -> bool {
        let Some(position) = self.find_savepoint(name) else { return false };
        self.txn.release(self.savepoints[position].mark);
        // Unlike other settings, READ ONLY ends with the subtransaction that has set it.
        self.characteristics = self.savepoints[position].characteristics;
        self.savepoints.truncate(position);
        self.changes.release(position);
        self.cursors.values_mut().for_each(|cursor| cursor.depth = cursor.depth.min(position));
        true
    }

    /// ROLLBACK TO: undoes what came after; the savepoint stays. The settings to return to. `keep_writes` is a planted fault.
    pub(super) fn rollback_to(&mut self, name: &str, keep_writes: bool, activity: &Activity) -> Option<SettingsMark> {
        let position = self.find_savepoint(name)?;
        self.savepoints.truncate(position + 1);
        let savepoint = &self.savepoints[position];
        if !keep_writes {
            self.txn.rollback_to(savepoint.mark);
            // That a name was free, say.
            self.txn.forget_seen(&table_span(CATALOG_TABLE));
        }
        self.characteristics = savepoint.characteristics;
        self.deferral.return_to(&savepoint.constraints);
        self.signals.return_to(savepoint.signals);
        activity.locks.lock().return_to(savepoint.listed_locks);
        let has_own_catalog = self.changes.has_own_catalog();
        self.changes.return_to(&savepoint.changes);
        self.cursors.retain(|_, cursor| cursor.depth <= position);
        let settings = savepoint.settings.clone();
        self.free_undone_writes();
        // That of the past would have to be read again, for each exception that a function handles.
        if has_own_catalog {
            self.forget_catalog();
        }
        Some(settings)
    }
}

/// The answer to everything within a failed block.
pub(super) fn failed_block() -> SqlError {
    let message = "current transaction is aborted, commands ignored until end of transaction block";
    SqlError::new(SqlState::IN_FAILED_SQL_TRANSACTION, message)
}
