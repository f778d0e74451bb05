//! What all sessions of one gateway share.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc, Weak,
        atomic::{AtomicI32, Ordering},
    },
    time::Duration,
};

use auth::{audit::Record, privilege::RoleId};
use base::{TxnId, trace::Tracer};
use parking_lot::Mutex;
use txn::{LockMode, Txn, TxnClient, WaitPolicy};

use super::{
    activity::Activity,
    analysis::cache::AnalysisCache,
    archive::{BackupOptions, Transfers},
    cache::CatalogCache,
    conflict_statistics::ConflictStatistics,
    history::History,
    load_control::LoadControl,
    notification::Listeners,
    presence::Presence,
    sequence::SequenceCache,
    statistics::Statistics,
};
use crate::{
    catalog::{
        Role, Snapshot,
        databases::{TEMPLATE0, founded, public_schema},
        role::BOOTSTRAP_OID,
        store::{self, Stored, descriptor_key},
        system::PUBLIC_OID,
    },
    error::{Result, SqlError, SqlState},
    exec::{FileBudget, MemoryPool, Reservation},
    scratch::{InMemory, Scratch},
    security::{Security, audit::Backlog},
};

/// Attempts of bootstrap when several gateways do it at once.
const BOOTSTRAP_ATTEMPTS: u32 = 30;
/// Attempts of [`retrying`].
const ATTEMPTS_MAX: u32 = 50;

#[derive(Clone, Debug)]
pub struct Options {
    /// Limit for what one statement holds in memory (53200).
    pub statement_memory_bytes_max: usize,
    /// Limit for what all statements together hold in memory (53200).
    pub memory_bytes_max: usize,
    /// Where statements go on when `work_mem` is not enough.
    pub scratch: Arc<dyn Scratch>,
    /// Limit for the files that all sessions have open there, of which one may have half (53000).
    pub temp_files_max: usize,
    /// How long versions of the past are kept; also how long the key space of a dropped table stays.
    pub retention: Duration,
    /// How long they are kept at most for a replication slot, a backup or a restore that needs them.
    pub retention_max: Duration,
    /// How often each gateway looks for jobs whose gateway is gone; also how long the lease on a continuous backup lasts.
    pub adopt_interval: Duration,
    /// How often each gateway looks for garbage. `None`: never.
    pub garbage_interval: Option<Duration>,
    /// How often each gateway looks for statistics of tables that others have stored. `None`: never.
    pub statistics_interval: Option<Duration>,
    /// How often each gateway looks for tables that have changed enough to be analysed. `None`: never.
    pub analyze_interval: Option<Duration>,
    /// Attempts of a request that meets serialization failures or deadlocks.
    pub attempts_max: u32,
    /// How long it may take to run a block again for one request.
    pub repeat_time_max: Duration,
    /// An index on a table with more rows is filled beside its writers.
    pub index_rows_at_once: u64,
    /// How many of them get their entries at a time (0: as many as a page holds).
    pub index_page_rows: u64,
    pub backup: BackupOptions,
    /// How people sign in, and what keeps their secrets.
    pub security: Security,
    /// How views name this gateway; most often its address.
    pub gateway: String,
    /// Without one no statement is traced.
    pub tracer: Option<Arc<Tracer>>,
    pub faults: Faults,
}

/// Planted errors, to check that the checkers find them. All off in production.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Faults {
    /// Repeats a request of a block in a new transaction, and nothing of what the block has done before.
    pub retry_after_handed_out: bool,
    /// Runs the block again, and does not look whether the errors are the same that the client has seen.
    pub forget_errors: bool,
    /// The same for all answers.
    pub skip_comparison: bool,
    /// ROLLBACK TO keeps what was written since the savepoint.
    pub drop_savepoint_undo: bool,
    /// Garbage is collected whoever still needs it.
    pub ignore_holds: bool,
    /// The compaction of incremental backups leaves out tombstones.
    pub compact_away_deletions: bool,
    /// A statement that has the words "planted panic" in its text panics while it runs.
    pub panic_while_running: bool,
}

impl Default for Options {
    fn default() -> Options {
        Options {
            statement_memory_bytes_max: 256 << 20,
            memory_bytes_max: 1 << 30,
            scratch: Arc::new(InMemory::default()),
            temp_files_max: usize::MAX,
            retention: Duration::from_secs(4 * 3600),
            retention_max: Duration::from_secs(24 * 3600),
            adopt_interval: Duration::from_secs(10),
            garbage_interval: Some(Duration::from_secs(300)),
            statistics_interval: None,
            analyze_interval: None,
            attempts_max: 12,
            repeat_time_max: Duration::from_secs(10),
            index_rows_at_once: 1000,
            index_page_rows: 0,
            backup: BackupOptions::default(),
            security: Security::default(),
            faults: Faults::default(),
            gateway: "gateway".into(),
            tracer: None,
        }
    }
}

/// What all sessions of a gateway share: the transaction client, the catalog cache, reserved numbers of sequences, the list
/// of sessions.
pub struct Database {
    pub(crate) client: TxnClient,
    pub(crate) options: Options,
    /// When this gateway was started, by the wall clock.
    pub(crate) started_micros: i64,
    pub(crate) memory: Arc<MemoryPool>,
    pub(crate) temp_files: Arc<FileBudget>,
    pub(crate) catalog: CatalogCache,
    pub(crate) analyses: AnalysisCache,
    pub(crate) sequences: Arc<SequenceCache>,
    pub(crate) listeners: Arc<Listeners>,
    refusals: Arc<Backlog>,
    pub(crate) statistics: Statistics,
    pub(crate) history: History,
    pub(crate) conflicts: ConflictStatistics,
    pub(crate) load_control: Arc<LoadControl>,
    pub(crate) transfers: Transfers,
    /// The tokens of the leases on slots that sessions of this gateway have.
    pub(crate) slot_leases: Mutex<BTreeSet<u64>>,
    sessions: Mutex<BTreeMap<i32, Arc<Activity>>>,
    presence: Presence,
    /// The catalog that sessions were compared with last.
    reviewed: Mutex<Weak<Snapshot>>,
    next_pid: AtomicI32,
}

impl Database {
    pub fn new(client: TxnClient, options: Options) -> Arc<Database> {
        Arc::new(Database {
            catalog: CatalogCache::new(client.clone()),
            analyses: AnalysisCache::default(),
            sequences: Arc::new(SequenceCache::new(client.clone())),
            listeners: Listeners::new(client.clone()),
            statistics: Statistics::default(),
            history: History::new(client.clone()),
            conflicts: ConflictStatistics::default(),
            load_control: LoadControl::new(Arc::clone(&client.runtime)),
            transfers: Transfers::default(),
            memory: MemoryPool::new(options.memory_bytes_max),
            temp_files: Arc::new(FileBudget::new(options.temp_files_max)),
            presence: Presence::new(client.clone()),
            started_micros: client.runtime.wall_micros(),
            client,
            options,
            refusals: Arc::default(),
            slot_leases: Mutex::default(),
            sessions: Mutex::new(BTreeMap::new()),
            reviewed: Mutex::default(),
            next_pid: AtomicI32::new(1),
        })
    }

    /// Creates what must be there before the first session: databases, their schemas `public`, and the role that owns the system. Does
    /// nothing where it is there already; any number of gateways may do this at the same time.
    pub async fn bootstrap(&self) -> Result<()> {
        let mut attempt = 0;
        loop {
            let mut txn = self.client.begin();
            let outcome = match bootstrap_in(&mut txn).await {
                Ok(()) => txn.commit().await.map(|_| ()).map_err(SqlError::from),
                Err(error) => {
                    txn.rollback().await;
                    Err(error)
                }
            };
            match outcome {
                Err(error) if attempt < BOOTSTRAP_ATTEMPTS && may_succeed_later(&error) => {
                    attempt += 1;
                    let jitter = self.client.runtime.random_u64() % 100;
                    self.client.runtime.sleep(Duration::from_millis(50 + jitter)).await;
                }
                other => return other,
            }
        }
    }

    /// Clears away what is due, once; the background job does so all the time.
    pub async fn collect_garbage(&self) -> Result<()> {
        crate::shared::garbage::collect(self).await
    }

    /// Adds this gateway's latest statements to `locus.statement_history` for all others. Asks nothing of the cluster if there were none.
    pub async fn save_history(&self) -> Result<()> {
        self.history.save().await
    }

    pub(crate) fn register(&self, activity: Arc<Activity>) {
        self.presence.enter(activity.database.oid);
        self.sessions.lock().insert(activity.pid, activity);
    }

    pub(crate) fn unregister(&self, pid: i32) {
        let ended = self.sessions.lock().remove(&pid);
        if let Some(activity) = ended {
            self.presence.leave(activity.database.oid);
        }
    }

    /// A process id for a session whose gateway gave none.
    pub(crate) fn fresh_pid(&self) -> i32 {
        let sessions = self.sessions.lock();
        loop {
            let pid = self.next_pid.fetch_add(1, Ordering::Relaxed);
            if pid > 0 && !sessions.contains_key(&pid) {
                return pid;
            }
        }
    }

    /// Ends the sessions of roles that were dropped.
    pub(crate) fn end_sessions_of(&self, dropped: &BTreeSet<RoleId>) {
        // Every commit comes here, and there may be thousands of sessions.
        if dropped.is_empty() {
            return;
        }
        let theirs = self.activities().into_iter().filter(|activity| dropped.contains(&activity.role));
        theirs.for_each(|activity| activity.canceller.terminate());
    }

    /// Ends the sessions whose roles or databases were dropped at another gateway; called with the catalog of each transaction. A catalog
    /// may be older than a role, so what is missing in it is looked for once more.
    pub(crate) fn review_sessions(&self, snapshot: &Arc<Snapshot>) {
        let before = std::mem::replace(&mut *self.reviewed.lock(), Arc::downgrade(snapshot));
        if std::ptr::eq(before.as_ptr(), Arc::as_ptr(snapshot)) {
            return;
        }
        let missing = |activity: &Activity| match snapshot.roles.get(activity.role) {
            None => Some(activity.role),
            Some(_) => Some(activity.database.oid).filter(|oid| snapshot.databases.get(*oid).is_none()),
        };
        let suspects = self.activities().into_iter();
        let suspects: Vec<_> = suspects.filter_map(|activity| missing(&activity).map(|oid| (activity, oid))).collect();
        if suspects.is_empty() {
            return;
        }
        let client = self.client.clone();
        self.client.runtime.spawn(Box::pin(async move {
            let mut txn = client.begin();
            let keys: Vec<_> = suspects.iter().map(|(_, oid)| descriptor_key(*oid)).collect();
            // Where it cannot be found out now, the session's next statement will.
            let found = txn.get(&keys).await.unwrap_or_default();
            txn.rollback().await;
            for ((activity, _), _) in suspects.iter().zip(found).filter(|(_, found)| found.is_none()) {
                activity.canceller.terminate();
            }
        }));
    }

    /// Writes an audit row in the background: of what has no transaction of its own.
    pub(crate) fn audit_later(&self, record: Record) {
        self.refusals.push(record, &self.client);
    }

    /// Takes memory for something that no limit of a statement is for, or says that there is none.
    pub(crate) fn reserve(&self, bytes: usize) -> Result<Reservation> {
        let mut memory = Reservation::new(&self.memory, 0);
        memory.add_bytes(bytes)?;
        Ok(memory)
    }

    /// Bytes that running statements hold in memory.
    pub fn memory_used(&self) -> usize {
        self.memory.used()
    }

    /// Returns this gateway's counters and gauges.
    pub fn metrics(&self) -> Vec<txn::Metric> {
        let (totals, (conflicts_avoided, conflicts_shown)) = (self.statistics.totals(), self.conflicts.totals());
        let gauges = [
            ("sessions", self.activities().len() as u64),
            ("memory_used_bytes", self.memory_used() as u64),
            ("blocks_limit", self.load_control.limit().unwrap_or(0) as u64),
        ];
        let counters = [
            ("statements", totals.calls),
            ("point_reads", self.statistics.point_reads()),
            ("point_statements", self.statistics.point_statements()),
            ("optimistic_changes", self.statistics.optimistic_changes()),
            ("statement_errors", totals.errors),
            ("statement_retries", totals.retries),
            ("conflicts_avoided", conflicts_avoided),
            ("conflicts_shown", conflicts_shown),
            ("blocks_queued", self.load_control.queued()),
            ("statement_rows", totals.rows),
            ("statement_micros", totals.micros),
            ("fingerprints_forgotten", totals.forgotten),
        ];
        let metric =
            |is_counter| move |(name, value)| txn::Metric { name: format!("locus_gateway_{name}"), is_counter, value };
        gauges.into_iter().map(metric(false)).chain(counters.into_iter().map(metric(true))).collect()
    }

    /// How people sign in.
    pub fn security(&self) -> &Security {
        &self.options.security
    }

    /// The sessions of this gateway, by process id.
    pub(crate) fn activities(&self) -> Vec<Arc<Activity>> {
        self.sessions.lock().values().cloned().collect()
    }

    /// The session of this gateway that runs a transaction, or that has run it last.
    pub(crate) fn session_of(&self, txn: TxnId) -> Option<Arc<Activity>> {
        let sessions = self.sessions.lock();
        sessions.values().find(|activity| activity.now.lock().transaction == Some(txn)).cloned()
    }

    /// The sessions of this gateway in a database.
    pub(crate) fn sessions_in(&self, database: u32) -> Vec<Arc<Activity>> {
        let mut sessions = self.activities();
        sessions.retain(|activity| activity.database.oid == database);
        sessions
    }

    pub(crate) fn process_of(&self, txn: TxnId) -> Option<i32> {
        self.session_of(txn).map(|activity| activity.pid)
    }

    /// Whose session this is.
    pub(crate) fn user_of(&self, pid: i32) -> Option<RoleId> {
        self.sessions.lock().get(&pid).map(|activity| activity.role)
    }

    /// Cancels what the session runs now; false when there is no such session.
    pub fn cancel(&self, pid: i32) -> bool {
        let found = self.sessions.lock().get(&pid).cloned();
        found.is_some_and(|activity| {
            activity.canceller.cancel();
            true
        })
    }

    /// Ends the session; false when there is no such session.
    pub fn terminate(&self, pid: i32) -> bool {
        let found = self.sessions.lock().get(&pid).cloned();
        found.is_some_and(|activity| {
            activity.canceller.terminate();
            true
        })
    }
}

async fn bootstrap_in(txn: &mut Txn) -> Result<()> {
    let keys = [PUBLIC_OID, BOOTSTRAP_OID, TEMPLATE0].map(descriptor_key);
    if txn.get(&keys).await?.iter().all(Option::is_some) {
        return Ok(());
    }
    // Others may be at it.
    let found = txn.lock(&keys, LockMode::Update, WaitPolicy::Wait).await?;
    let mut made = Vec::new();
    if found[0].value.is_none() {
        made.extend(public_schema(PUBLIC_OID, store::PUBLIC_COMMENT_OID));
    }
    if found[1].value.is_none() {
        made.push(Stored::Role(Role::bootstrap()));
    }
    if found[2].value.is_none() {
        made.extend(founded());
    }
    for object in &made {
        txn.put(descriptor_key(object.oid()), store::encode(object)?)?;
    }
    store::open_fence(txn, &made.iter().map(Stored::oid).collect()).await
}

/// Repeats work that others, or the cluster, keep from succeeding.
pub(crate) async fn retrying<T, F: Future<Output = Result<T>>>(database: &Database, work: impl Fn() -> F) -> Result<T> {
    let mut attempt = 0;
    loop {
        match work().await {
            Err(error) if may_succeed_later(&error) && attempt < ATTEMPTS_MAX => attempt += 1,
            other => return other,
        }
        let runtime = &database.client.runtime;
        runtime.sleep(Duration::from_millis(runtime.random_u64() % (10 * u64::from(attempt)))).await;
    }
}

pub(crate) fn may_succeed_later(error: &SqlError) -> bool {
    // The outcome of a lost commit is found out by looking again.
    error.fields().retryable
        || [SqlState::STATEMENT_COMPLETION_UNKNOWN, SqlState::CANNOT_CONNECT_NOW].contains(&error.state())
}
