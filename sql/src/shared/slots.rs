//! Replication slots: how far a reader of changes has come. They are records in the cluster, changed outside of the sessions'
//! transactions, so any gateway can serve them.
//!
//! A session that uses a slot has a *lease* on it, which stands in the record and is renewed in the background together with the
//! position. The lease of a dead gateway runs out, and a temporary slot is gone then. Whoever finds his lease taken can change nothing
//! any more, and his session ends. No clock but the oracle's is asked, and nothing but a wait rests on that.

use std::{
    collections::BTreeMap,
    sync::{
        Arc, Weak,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::Duration,
};

use auth::{audit::Record, privilege::RoleId};
use base::Timestamp;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use txn::{LockMode, Txn, WaitPolicy};

use super::{Database, activity::Activity, holds::Retention, records};
use crate::{
    access::DENIED,
    catalog::{Snapshot, store},
    error::{Result, SqlError, SqlState},
    expr::slots::SlotFunction,
    types::{
        Value,
        convert::{FromValue, IntoValue},
        described::Lsn,
    },
};

/// The only output plugin.
pub const PLUGIN: &str = "pgoutput";
pub const IN_USE: SqlState = SqlState("55006");
/// As the setting `max_replication_slots` shows it.
const SLOTS_MAX: usize = 100;
const RENEW_EVERY: Duration = Duration::from_secs(1);
const LEASE_MILLIS: u64 = 6000;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Slot {
    pub database: u32,
    /// The reader has all commits before this.
    pub confirmed: Lsn,
    pub is_temporary: bool,
    holder: Option<Holder>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Holder {
    /// Random: it names one lease.
    token: u64,
    pid: i32,
    until_millis: u64,
    /// For people: two gateways may have one name.
    gateway: String,
}

impl Holder {
    /// Its session, if that is one of this gateway. Each gateway counts its own: another's number may be anybody's here.
    fn local_pid(&self, database: &Database) -> Option<i32> {
        database.slot_leases.lock().contains(&self.token).then_some(self.pid)
    }

    fn refusal(&self, database: &Database, name: &str) -> SqlError {
        let place = self.local_pid(database).map_or_else(|| format!(" of gateway {}", self.gateway), |_| String::new());
        SqlError::new(IN_USE, format!("replication slot \"{name}\" is active for PID {}{place}", self.pid))
    }
}

impl Slot {
    /// Returns true if a session uses it, at whatever gateway.
    pub fn is_active(&self, now: Timestamp) -> bool {
        self.holder_at(now).is_some()
    }

    /// The session that uses it, if that is one of this gateway.
    pub fn local_pid(&self, database: &Database, now: Timestamp) -> Option<i32> {
        self.holder_at(now)?.local_pid(database)
    }

    /// Returns true if nothing is kept for it any more. It is not read or moved then, whether or not the garbage is gone yet.
    pub fn is_lost(&self, database: &Database, now: Timestamp) -> bool {
        self.confirmed.before() < Retention::at(database, now).held
    }

    /// Returns true for a temporary slot that has outlived its session.
    pub fn is_gone(&self, now: Timestamp) -> bool {
        self.is_temporary && !self.is_active(now)
    }

    fn holder_at(&self, now: Timestamp) -> Option<&Holder> {
        self.holder.as_ref().filter(|holder| holder.until_millis > now.millis())
    }

    fn is_held_by(&self, token: u64) -> bool {
        self.holder.as_ref().is_some_and(|holder| holder.token == token)
    }
}

/// Returns all slots with their names.
pub async fn list(txn: &mut Txn) -> Result<Vec<(String, Slot)>> {
    let rows = store::scan(txn, store::slots_span()).await?;
    let named = rows.iter().filter_map(|(key, value)| Some((store::slot_name(key)?, value)));
    named.map(|(name, value)| Ok((name, store::decode(value)?))).collect()
}

/// Removes the slots of a database that this transaction drops.
pub async fn remove_all(txn: &mut Txn, database: u32) -> Result<()> {
    let slots = list(txn).await?.into_iter().filter(|(_, slot)| slot.database == database);
    let keys: Vec<_> = slots.map(|(name, _)| store::slot_key(&name)).collect();
    txn.lock_latest(&keys, LockMode::Update, WaitPolicy::Wait).await?;
    keys.into_iter().try_for_each(|key| Ok(txn.delete(key, false)?))
}

async fn update<T>(
    database: &Database,
    name: &str,
    edit: impl Fn(&mut Option<Slot>, Timestamp) -> Result<T>,
) -> Result<T> {
    records::update(database, store::slot_key(name), edit).await
}

/// Fails with 42501 unless the role may read all changes of a database.
pub fn check_privilege(catalog: &Snapshot, role: RoleId) -> Result<()> {
    match catalog.roles.get(role) {
        Some(role) if role.superuser || role.replication => Ok(()),
        _ => Err(SqlError::new(DENIED, "must be superuser or replication role to use replication slots")),
    }
}

/// Fails with 0A000 for slots that Locus does not have.
pub fn check_kind(plugin: &str, is_two_phase: bool) -> Result<()> {
    if plugin != PLUGIN {
        return Err(SqlError::unsupported(format!("output plugin \"{plugin}\"")).hint(format!("There is {PLUGIN}.")));
    }
    if is_two_phase { Err(SqlError::unsupported("decoding of prepared transactions")) } else { Ok(()) }
}

/// The error of a reader whose changes from `position` on are not kept.
pub fn fallen_behind(position: Lsn) -> SqlError {
    let message = "the replication slot has fallen behind the retention of old row versions";
    SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        .detail(format!("The changes from {position} on are no longer kept."))
        .hint("Drop the slot, and copy the tables anew. A slot may be behind by --retention-max-seconds.")
}

/// The slots as one session uses them.
pub struct Slots {
    database: Arc<Database>,
    session: Arc<Activity>,
    temporary: Mutex<BTreeMap<String, Arc<Lease>>>,
}

impl Slots {
    pub fn new(database: &Arc<Database>, session: &Arc<Activity>) -> Slots {
        Slots { database: Arc::clone(database), session: Arc::clone(session), temporary: Mutex::default() }
    }

    /// Runs one of the functions.
    pub async fn call(
        &self,
        function: SlotFunction,
        args: &[Value],
        (catalog, role): (&Snapshot, RoleId),
    ) -> Result<Value> {
        if function != SlotFunction::CurrentLsn {
            check_privilege(catalog, role)?;
        }
        let now = self.now().await?;
        match (function, args) {
            (SlotFunction::CurrentLsn, []) => Ok(now.into_value()),
            (SlotFunction::Create, [Value::Text(name), Value::Text(plugin), Value::Bool(temporary), two_phase]) => {
                check_kind(plugin, *two_phase == Value::Bool(true))?;
                self.create(name, *temporary, now).await.map(|()| now.into_value())
            }
            (SlotFunction::Advance, [Value::Text(name), to]) => {
                let to = now.min(*<&Lsn>::from_value(to)?);
                let lease = self.acquire(name).await?;
                let from = lease.confirmed();
                lease.confirm(to);
                lease.release().await?;
                lease.check()?;
                if to < from {
                    let message = format!("cannot advance replication slot to {to}, minimum is {from}");
                    return Err(SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
                }
                self.audit(name, format!("advanced to {to}"));
                Ok(to.into_value())
            }
            (SlotFunction::Drop, [Value::Text(name)]) => self.remove(name).await.map(|()| Value::text("")),
            _ => Err(SqlError::internal("a function of slots with arguments of other types")),
        }
    }

    /// Returns the place behind all commits so far.
    pub async fn now(&self) -> Result<Lsn> {
        Ok(Lsn::after(self.database.client.begin().stamp().await?.timestamp))
    }

    /// Makes a slot for the commits from `start` on.
    pub async fn create(&self, name: &str, is_temporary: bool, start: Lsn) -> Result<()> {
        check_name(name)?;
        self.make_room().await?;
        let lease = self.lease(name, is_temporary, start);
        update(&self.database, name, |slot, now| {
            if slot.as_ref().is_some_and(|slot| !slot.is_gone(now) && !slot.is_held_by(lease.token)) {
                let message = format!("replication slot \"{name}\" already exists");
                return Err(SqlError::new(SqlState::DUPLICATE_OBJECT, message));
            }
            let (database, holder) = (self.session.database.oid, Some(lease.holder(now)));
            *slot = Some(Slot { database, confirmed: start, is_temporary, holder });
            Ok(())
        })
        .await?;
        self.audit(name, format!("created at {start}"));
        if !is_temporary {
            return lease.release().await;
        }
        self.temporary.lock().insert(name.to_owned(), lease.kept_up());
        Ok(())
    }

    /// Removes what dead gateways have left; fails with 53400 if no slot is free.
    async fn make_room(&self) -> Result<()> {
        let mut txn = self.database.client.begin();
        let (slots, now) = (list(&mut txn).await?, txn.stamp().await?.timestamp);
        let (gone, living): (Vec<_>, Vec<_>) = slots.into_iter().partition(|(_, slot)| slot.is_gone(now));
        for (name, _) in gone {
            update(&self.database, &name, |slot, now| Ok(slot.take_if(|slot| slot.is_gone(now)))).await?;
        }
        if living.len() >= SLOTS_MAX {
            return Err(SqlError::new(SqlState::CONFIGURATION_LIMIT_EXCEEDED, "all replication slots are in use"));
        }
        Ok(())
    }

    /// Takes a slot of the session's database, until [`Lease::release`]. Fails with 55006 while another session has it, and with
    /// 55000 if it is lost.
    pub async fn acquire(&self, name: &str) -> Result<Arc<Lease>> {
        let lease = self.take(name, Some(self.session.database.oid)).await?;
        match lease.check() {
            Ok(()) => Ok(lease),
            Err(error) => lease.release().await.and(Err(error)),
        }
    }

    async fn take(&self, name: &str, database: Option<u32>) -> Result<Arc<Lease>> {
        if let Some(own) = self.temporary.lock().get(name) {
            return Ok(Arc::clone(own));
        }
        let lease = self.lease(name, false, Lsn::default());
        let confirmed = update(&self.database, name, |slot, now| {
            let Some(slot) = slot.as_mut().filter(|slot| !slot.is_gone(now)) else {
                let message = format!("replication slot \"{name}\" does not exist");
                return Err(SqlError::new(SqlState::UNDEFINED_OBJECT, message));
            };
            if let Some(other) = slot.holder_at(now).filter(|holder| holder.token != lease.token) {
                return Err(other.refusal(&self.database, name));
            }
            if database.is_some_and(|database| database != slot.database) {
                let message = format!("replication slot \"{name}\" was not created in this database");
                return Err(SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
            }
            slot.holder = Some(lease.holder(now));
            lease.note_loss(slot, now);
            Ok(slot.confirmed)
        });
        lease.confirm(confirmed.await?);
        Ok(lease.kept_up())
    }

    /// Drops a slot of any database. Fails with 55006 while another session has it.
    pub async fn remove(&self, name: &str) -> Result<()> {
        let lease = self.take(name, None).await?;
        self.temporary.lock().remove(name);
        lease.remove().await?;
        self.audit(name, "dropped".to_owned());
        Ok(())
    }

    /// Drops the temporary slots: the session ends.
    pub async fn close(&self) {
        let leases = std::mem::take(&mut *self.temporary.lock());
        for (name, lease) in leases {
            if let Err(error) = lease.remove().await {
                tracing::debug!(%error, name, "a temporary slot goes when its lease runs out");
            }
        }
    }

    /// Writes into the audit log what the session has done with a slot.
    pub fn audit(&self, name: &str, detail: String) {
        self.database.audit_later(Record {
            unix_micros: self.database.client.runtime.wall_micros(),
            event: "replication slot".to_owned(),
            role: self.session.user.clone(),
            address: self.session.client.address.map_or(String::new(), |address| address.to_string()),
            object: name.to_owned(),
            succeeded: true,
            detail,
        });
    }

    fn lease(&self, name: &str, is_temporary: bool, confirmed: Lsn) -> Lease {
        let token = self.database.client.runtime.random_u64();
        self.database.slot_leases.lock().insert(token);
        Lease {
            database: Arc::clone(&self.database),
            session: Arc::clone(&self.session),
            name: name.to_owned(),
            token,
            is_temporary,
            confirmed: AtomicU64::new(confirmed.0),
            is_over: AtomicBool::new(false),
            lost_at: Mutex::default(),
        }
    }
}

fn check_name(name: &str) -> Result<()> {
    let invalid = |why| SqlError::new(SqlState::INVALID_NAME, format!("replication slot name \"{name}\" {why}"));
    if name.is_empty() {
        return Err(invalid("is too short"));
    }
    if !name.bytes().all(|letter| matches!(letter, b'a'..=b'z' | b'0'..=b'9' | b'_')) {
        return Err(invalid("contains invalid character").hint(
            "Replication slot names may only contain lower case letters, numbers, and the underscore character.",
        ));
    }
    Ok(())
}

/// A slot that a session has for itself. One that is dropped without being released runs out.
pub struct Lease {
    database: Arc<Database>,
    session: Arc<Activity>,
    name: String,
    token: u64,
    is_temporary: bool,
    confirmed: AtomicU64,
    is_over: AtomicBool,
    /// Where the slot stands, once it was seen to be lost.
    lost_at: Mutex<Option<Lsn>>,
}

impl Lease {
    pub fn confirmed(&self) -> Lsn {
        Lsn(self.confirmed.load(Ordering::Relaxed))
    }

    /// Notes that the reader has all commits before `lsn`. It is stored within a second; a slot never goes back.
    pub fn confirm(&self, lsn: Lsn) {
        self.confirmed.fetch_max(lsn.0, Ordering::Relaxed);
    }

    /// Fails with 55000 once the slot is lost.
    pub fn check(&self) -> Result<()> {
        self.lost_at.lock().map_or(Ok(()), |position| Err(fallen_behind(position)))
    }

    /// Stores the position, and lets others have the slot unless it is temporary.
    pub async fn release(&self) -> Result<()> {
        self.is_over.store(!self.is_temporary, Ordering::Release);
        self.store().await.map(drop)
    }

    async fn remove(&self) -> Result<()> {
        self.is_over.store(true, Ordering::Release);
        let edit = |slot: &mut Option<Slot>, _| Ok(slot.take_if(|slot| slot.is_held_by(self.token)));
        update(&self.database, &self.name, edit).await.map(drop)
    }

    /// Returns false if the slot is not this lease's any more.
    async fn store(&self) -> Result<bool> {
        update(&self.database, &self.name, |slot, now| {
            let Some(slot) = slot.as_mut().filter(|slot| slot.is_held_by(self.token)) else { return Ok(false) };
            if !self.note_loss(slot, now) {
                slot.confirmed = slot.confirmed.max(self.confirmed());
            }
            slot.holder = (!self.is_over.load(Ordering::Acquire)).then(|| self.holder(now));
            Ok(true)
        })
        .await
    }

    /// Returns true if the slot is lost.
    fn note_loss(&self, slot: &Slot, now: Timestamp) -> bool {
        let is_lost = slot.is_lost(&self.database, now);
        *self.lost_at.lock() = is_lost.then_some(slot.confirmed);
        is_lost
    }

    fn holder(&self, now: Timestamp) -> Holder {
        let gateway = self.database.options.gateway.clone();
        Holder { token: self.token, pid: self.session.pid, until_millis: now.millis() + LEASE_MILLIS, gateway }
    }

    fn kept_up(self) -> Arc<Lease> {
        let lease = Arc::new(self);
        lease.database.client.runtime.spawn(Box::pin(renew(Arc::downgrade(&lease))));
        lease
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        self.database.slot_leases.lock().remove(&self.token);
    }
}

async fn renew(lease: Weak<Lease>) {
    let living = || lease.upgrade().filter(|lease| !lease.is_over.load(Ordering::Acquire));
    while let Some(pause) = living().map(|lease| lease.database.client.runtime.sleep(RENEW_EVERY)) {
        pause.await;
        let Some(lease) = living() else { return };
        match lease.store().await {
            Ok(false) if living().is_some() => {
                tracing::warn!(pid = lease.session.pid, slot = lease.name, "a session is ended: it has lost its slot");
                return lease.session.canceller.terminate();
            }
            Ok(_) => {}
            Err(error) => tracing::debug!(%error, slot = lease.name, "renewing a lease: trying again later"),
        }
    }
}
