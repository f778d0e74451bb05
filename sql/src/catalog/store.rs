//! Where the catalog is stored: ordinary keys of the same transactional store, in the key space of a system table.
//!
//! | index | key | value |
//! |---|---|---|
//! | 1 | OID | [`Stored`]: a relation, a schema, a role, privileges, a type, a function, a trigger, a comment |
//! | 2 | counter number | next free number (OIDs and key spaces, row ids, types) |
//! | 3 | `1` | the epoch, a number; see below |
//! | 4 | OID of a sequence | [`SequenceState`] |
//! | 5 | table, index | [`Garbage`]: a key space to be cleared |
//! | 17, 18 | database, number or two | nothing: they are only locked (`pg_advisory_lock`) |
//! | 19 | number | what was said by NOTIFY (`notification`) |
//! | 20 | database | nothing: whoever has sessions there locks it (`shared::presence`) |
//! | 30 | name | a replication slot (`shared::slots`) |
//! | 31 | location | a continuous backup (`shared::continuous`) |
//! | 32 | random number | a hold on old versions (`shared::holds`) |
//! | 40–43 | table | its statistics (`shared::analysis`) |
//! | 25 | length of a period, place in a ring | statements of that period (`shared::history`) |
//! | 6–11 | | what `security` keeps of factors, tickets, failures, rules, and the audit log |
//! | 12 | scope, name | OID of what was given the name last: [`name_key`] |
//! | 13 | OID, OID of what rests on it | the same OID once more: [`dependents_span`] |
//! | 14 | OID of a relation | the number of its definition: [`definition_key`] |
//! | 15 | timestamp | OIDs of what has changed then or soon after: [`load_changes`] |
//! | 16 | table, OID of an index | [`Build`]: how far it is filled |
//!
//! Their keys come from [`Records`].
//!
//! **The descriptors are the truth**, and all that anybody looks at. Records of the kinds 12 to 14 are there so that transactions
//! meet that must not pass each other unnoticed: each is written by who changes something, and locked or declared by who relies on
//! it. How schema changes are kept apart by them is in `change::settle`.
//!
//! **Commits with a fence.** Others keep the catalog in caches. So what changes it commits within a fence ([`open_fence`]), and how a
//! cache is brought up to date is written down with it.
//!
//! **The epoch** is what lets somebody else close the fence of a gateway that died in the middle of its commit: whoever commits
//! declares the epoch after opening the fence, and whoever closes old fences raises it first (`cache::close_dead_fences`). A commit
//! that was only slow has moved on from the timestamp of its fence, and fails; or it has not, and then everybody who reads later sees
//! it. While it is at work its lock on the epoch keeps others from doing that.

use std::{collections::BTreeSet, sync::Arc};

use base::{IndexId, Span, TableId, Timestamp};
use bytes::Bytes;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use txn::{LockMode, ScanRequest, Txn, WaitPolicy};

use super::{
    Relation, Schema, Snapshot,
    comment::{Comment, class},
    databases::{self, DatabaseInfo},
    extension::Extension,
    footprint::Scope,
    publication::Publication,
    records::Records,
    role::{DatabaseAccess, DefaultAcl, Role},
    routine::{Routine, Trigger},
};
use crate::{
    error::{Result, SqlError},
    types::UserType,
};

/// The system table. OIDs of users begin at [`FIRST_USER_OID`].
pub const CATALOG_TABLE: TableId = TableId(1);
pub const FIRST_USER_OID: u32 = 16384;

const DESCRIPTORS: Records<u32> = Records::new(1);
const COUNTERS: Records<u32> = Records::new(2);
const STATE: Records<u32> = Records::new(3);
const SEQUENCES: Records<u32> = Records::new(4);
const GARBAGE: Records<(u32, u32)> = Records::new(5);
const NAMES: Records<(Scope, String)> = Records::new(12);
const DEPENDENTS: Records<(u32, u32)> = Records::new(13);
const DEFINITIONS: Records<u32> = Records::new(14);
const CHANGES: Records<u64> = Records::new(15);
const BUILDS: Records<(u32, u32)> = Records::new(16);
const ADVISORY: Records<(u32, u64)> = Records::new(17);
const ADVISORY_PAIRS: Records<(u32, (u32, u32))> = Records::new(18);
const NOTIFICATIONS: Records<u64> = Records::new(19);
const PRESENCE: Records<u32> = Records::new(20);
const TEMPORARY: Records<u32> = Records::new(21);
const HISTORY: Records<(u32, u32)> = Records::new(25);
const SLOTS: Records<String> = Records::new(30);
const CONTINUOUS_BACKUPS: Records<String> = Records::new(31);
const HOLDS: Records<u64> = Records::new(32);

/// The OID under which the privileges on the first database were stored when there was no other.
const FIRST_DATABASE_OID: u32 = 1;
/// The same for the comment that the schema `public` begins with.
pub const PUBLIC_COMMENT_OID: u32 = 2;

/// What stands under the key of a descriptor. New forms are appended.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Stored {
    Relation(Relation),
    Schema(Schema),
    Role(Role),
    FirstDatabase(DatabaseAccess),
    DefaultAcl(DefaultAcl),
    Type(UserType),
    Routine(Routine),
    Trigger(Trigger),
    Comment(Comment),
    Extension(Extension),
    Database(DatabaseInfo),
    /// An object of another database than the first: that one's OID.
    Within(u32, Box<Stored>),
    Publication(Publication),
}

impl Stored {
    /// The object as it is stored for a database. Some belong to all.
    pub fn within(self, database: u32) -> Stored {
        let is_shared = match &self {
            Stored::Role(_) | Stored::FirstDatabase(_) | Stored::Database(_) | Stored::Within(..) => true,
            Stored::Comment(comment) => class::is_shared(comment.subject.class),
            _ => false,
        };
        if is_shared || database == databases::FIRST { self } else { Stored::Within(database, Box::new(self)) }
    }

    /// The database that it belongs to, and the object itself.
    pub fn apart(self) -> (u32, Stored) {
        match self {
            Stored::Within(database, object) => (database, *object),
            object => (databases::FIRST, object),
        }
    }

    pub fn oid(&self) -> u32 {
        match self {
            Stored::Relation(relation) => relation.id.0,
            Stored::Schema(schema) => schema.oid,
            Stored::Role(role) => role.oid,
            Stored::FirstDatabase(_) => FIRST_DATABASE_OID,
            Stored::Database(database) => database.oid,
            Stored::Within(_, object) => object.oid(),
            Stored::DefaultAcl(default) => default.oid,
            Stored::Type(ty) => ty.oid.0,
            Stored::Routine(routine) => routine.oid,
            Stored::Trigger(trigger) => trigger.oid,
            Stored::Comment(comment) => comment.oid,
            Stored::Extension(extension) => extension.oid,
            Stored::Publication(publication) => publication.oid,
        }
    }
}

/// The state of a sequence, apart from its descriptor because it changes without a schema change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SequenceState {
    pub last: i64,
    /// Whether `last` has been handed out.
    pub called: bool,
    /// Grows with every change that makes numbers reserved before invalid (`setval`, ALTER SEQUENCE).
    pub generation: u64,
}

/// A key space that nobody names any more, or never did.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Garbage {
    /// An index is being built here. Its schema change removes the record when it commits; while it is at work it holds the
    /// record's lock.
    Building { since_millis: u64 },
    /// Dropped at about this time. Cleared when no transaction can read the time before any more.
    Dropped { since_millis: u64 },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Counter {
    /// OIDs and ids of key spaces (indexes): never reused, even when the transaction that drew one rolls back.
    Oid,
    /// Hidden row ids.
    Row,
    /// Types that users make; see `types::user` for their OIDs.
    Type,
}

pub fn descriptor_key(oid: u32) -> Bytes {
    DESCRIPTORS.key(&oid)
}

pub fn descriptors_span() -> Span {
    DESCRIPTORS.span()
}

/// The OID in the key of a descriptor.
pub fn descriptor_subject(key: &[u8]) -> Option<u32> {
    DESCRIPTORS.parse(key)
}

pub fn counter_key(counter: Counter) -> Bytes {
    COUNTERS.key(&(counter as u32))
}

pub fn epoch_key() -> Bytes {
    STATE.key(&1)
}

/// The number of the newest record in the log of notifications.
pub fn newest_notification_key() -> Bytes {
    STATE.key(&2)
}

/// A random number that tells this cluster, and its backups, from others. Whoever needs it first draws it.
pub fn identity_key() -> Bytes {
    STATE.key(&3)
}

pub fn notification_key(number: u64) -> Bytes {
    NOTIFICATIONS.key(&number)
}

pub fn notifications_after(number: u64) -> Span {
    Span::new(NOTIFICATIONS.key(&(number + 1)), NOTIFICATIONS.span().end)
}

pub fn notification_number(key: &[u8]) -> Option<u64> {
    NOTIFICATIONS.parse(key)
}

/// Locked by the session whose temporary objects are in the schema of this number. It never has a value.
pub fn temporary_key(number: u32) -> Bytes {
    TEMPORARY.key(&number)
}

pub fn slot_key(name: &str) -> Bytes {
    SLOTS.key(&name.to_owned())
}

pub fn slots_span() -> Span {
    SLOTS.span()
}

pub fn slot_name(key: &[u8]) -> Option<String> {
    SLOTS.parse(key)
}

pub fn continuous_backup_key(location: &str) -> Bytes {
    CONTINUOUS_BACKUPS.key(&location.to_owned())
}

pub fn continuous_backups_span() -> Span {
    CONTINUOUS_BACKUPS.span()
}

pub fn continuous_backup_location(key: &[u8]) -> Option<String> {
    CONTINUOUS_BACKUPS.parse(key)
}

pub fn hold_key(number: u64) -> Bytes {
    HOLDS.key(&number)
}

pub fn holds_span() -> Span {
    HOLDS.span()
}

pub fn history_key(period_seconds: u32, place: u32) -> Bytes {
    HISTORY.key(&(period_seconds, place))
}

pub fn history_span() -> Span {
    HISTORY.span()
}

pub fn sequence_key(sequence: TableId) -> Bytes {
    SEQUENCES.key(&sequence.0)
}

pub fn sequences_span() -> Span {
    SEQUENCES.span()
}

/// The OID in the key of a sequence's state.
pub fn sequence_subject(key: &[u8]) -> Option<u32> {
    SEQUENCES.parse(key)
}

pub fn garbage_key(table: TableId, index: IndexId) -> Bytes {
    GARBAGE.key(&(table.0, index.0))
}

pub fn garbage_span() -> Span {
    GARBAGE.span()
}

/// The key space that a garbage record names.
pub fn garbage_subject(key: &[u8]) -> Option<(TableId, IndexId)> {
    GARBAGE.parse(key).map(|(table, index)| (TableId(table), IndexId(index)))
}

/// Where those meet who give something the same name.
pub fn name_key(scope: Scope, name: &str) -> Bytes {
    NAMES.key(&(scope, name.to_owned()))
}

pub fn dependent_key(oid: u32, dependent: u32) -> Bytes {
    DEPENDENTS.key(&(oid, dependent))
}

/// Where whoever makes something that rests on an object meets whoever looks at what rests on it.
pub fn dependents_span(oid: u32) -> Span {
    let (first, end) = (DEPENDENTS.key(&(oid, 0)), DEPENDENTS.key(&(oid, u32::MAX)));
    Span::inclusive(&first, &end)
}

/// Written whenever a relation changes in a way that matters to statements that are under way. A new name, owner or privilege does
/// not: who has been let in goes on.
pub fn definition_key(oid: u32) -> Bytes {
    DEFINITIONS.key(&oid)
}

pub fn build_key(id: BuildId) -> Bytes {
    BUILDS.key(&(id.table.0, id.index))
}

pub fn builds_span() -> Span {
    BUILDS.span()
}

/// The index that a record of a build is about.
pub fn build_subject(key: &[u8]) -> Option<BuildId> {
    BUILDS.parse(key).map(|(table, index)| BuildId { table: TableId(table), index })
}

/// The lists of changes that are older than this.
pub fn old_changes_span(below: Timestamp) -> Span {
    Span::new(CHANGES.span().start, CHANGES.key(&below.0))
}

/// What an advisory lock is on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Lock {
    Number(i64),
    Pair(i32, i32),
}

pub fn advisory_key(database: u32, lock: Lock) -> Bytes {
    match lock {
        Lock::Number(number) => ADVISORY.key(&(database, number as u64)),
        Lock::Pair(class, object) => ADVISORY_PAIRS.key(&(database, (class as u32, object as u32))),
    }
}

/// Where those who are in a database meet whoever wants it for itself.
pub fn presence_key(database: u32) -> Bytes {
    PRESENCE.key(&database)
}

/// Encodes a stored value.
pub fn encode<T: Serialize>(value: &T) -> Result<Bytes> {
    postcard::to_stdvec(value).map(Bytes::from).map_err(|error| SqlError::internal(format!("catalog record: {error}")))
}

/// Decodes a stored value.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T> {
    postcard::from_bytes(bytes).map_err(|error| SqlError::internal(format!("damaged catalog record: {error}")))
}

/// Reads the whole catalog at the transaction's timestamp, its own changes included, as the first database sees it.
pub async fn load(txn: &mut Txn) -> Result<Snapshot> {
    let mut snapshot = Snapshot::default();
    for (_, value) in scan(txn, DESCRIPTORS.span()).await? {
        snapshot.put(decode(&value)?);
    }
    Ok(snapshot)
}

/// Brings a catalog up to the transaction's timestamp, by reading what has changed since it was true. That was at `since`, when no fence
/// was open: so whoever has committed later has opened his fence later, and has written down under a later timestamp what he changed.
pub async fn load_changes(txn: &mut Txn, since: Timestamp, catalog: &Arc<Snapshot>) -> Result<Arc<Snapshot>> {
    let span = Span::new(CHANGES.key(&since.next().0), CHANGES.span().end);
    let mut changed: BTreeSet<u32> = BTreeSet::new();
    for (_, value) in scan(txn, span).await? {
        changed.extend(decode::<Vec<u32>>(&value)?);
    }
    if changed.is_empty() {
        return Ok(Arc::clone(catalog));
    }
    let keys: Vec<Bytes> = changed.iter().map(|oid| descriptor_key(*oid)).collect();
    let values = txn.get(&keys).await?;
    let mut snapshot = Snapshot::clone(catalog);
    for (oid, value) in changed.into_iter().zip(values) {
        match value {
            Some(value) => snapshot.put(decode(&value)?),
            None => snapshot.remove(oid),
        }
    }
    Ok(Arc::new(snapshot))
}

/// All rows of a (small) span.
pub async fn scan(txn: &mut Txn, span: Span) -> Result<Vec<(Bytes, Bytes)>> {
    let mut request = ScanRequest { span, ..ScanRequest::default() };
    let mut rows = Vec::new();
    loop {
        let page = txn.scan(&request).await?;
        rows.extend(page.rows);
        match page.resume {
            Some(rest) => request.span = rest,
            None => return Ok(rows),
        }
    }
}

/// Opens the fence within which a transaction commits that has changed these objects, or the state of sequences. Its commit must
/// follow.
pub async fn open_fence(txn: &mut Txn, changed: &BTreeSet<u32>) -> Result<()> {
    txn.set_lock_timeout(None);
    txn.lock(&[epoch_key()], LockMode::KeyShare, WaitPolicy::Wait).await?;
    let opened = txn.open_fence().await?;
    txn.depend_on(Span::point(epoch_key()));
    if !changed.is_empty() {
        let changed: Vec<u32> = changed.iter().copied().collect();
        // Timestamps are unique.
        txn.put_blind(CHANGES.key(&opened.timestamp.0), encode(&changed)?)?;
    }
    Ok(())
}

/// Locks a number and reads it; absent counts as 0.
pub async fn locked_number(txn: &mut Txn, key: Bytes, wait: WaitPolicy) -> Result<u64> {
    let rows = txn.lock(&[key], LockMode::Update, wait).await?;
    match rows.first().and_then(|row| row.value.as_ref()) {
        Some(value) => decode(value),
        None => Ok(0),
    }
}

/// Enters an index that is to be filled.
pub fn put_build(txn: &mut Txn, id: BuildId, build: &Build) -> Result<()> {
    // Nobody else knows of the index.
    Ok(txn.put_blind(build_key(id), encode(build)?)?)
}

/// Hands a key space over to the background job, with the commit of this transaction.
pub fn put_garbage(txn: &mut Txn, table: TableId, index: IndexId, record: Garbage) -> Result<()> {
    // The key names a space that exists once for ever: nobody else writes this record.
    Ok(txn.put_blind(garbage_key(table, index), encode(&record)?)?)
}

/// Which index or constraint of which table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BuildId {
    pub table: TableId,
    /// Its OID.
    pub index: u32,
}

/// How far a job has come (`ddl::job`).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Build {
    /// When it began, in microseconds since 1970.
    pub since_micros: i64,
    /// How many rows have their entries.
    pub rows: u64,
    /// The key of the first row that has not been looked at; `None`: none has.
    pub next: Option<Bytes>,
    /// The key space whose rows have all been looked at.
    #[serde(deserialize_with = "super::details::or_default")]
    pub passed: Option<IndexId>,
}

/// All builds that have not ended.
pub async fn builds(txn: &mut Txn) -> Result<Vec<(BuildId, Build)>> {
    let rows = scan(txn, builds_span()).await?;
    let known = rows.iter().filter_map(|(key, value)| Some((build_subject(key)?, value)));
    known.map(|(id, value)| Ok((id, decode(value)?))).collect()
}
