//! One session: the state of a connection above the wire. The gateway drives it; the simulator and the tests drive it
//! directly. The session never learns of messages or sockets.
//!
//! | state | `BEGIN` | a statement | an error | `COMMIT` |
//! |---|---|---|---|---|
//! | idle | → open | → implicit, then (with [`Ending::Commit`]) commits → idle | → idle | warns |
//! | implicit (a pipeline) | → open | within it | rolls back → idle | → idle |
//! | open | warns | within it | → failed | → idle |
//! | failed | refused (25P02) | refused | – | rolls back → idle |
//!
//! Conflicts with other transactions are kept from the client where that is possible: `repeat`.
//!
//! What a transaction is like (isolation level, read-only) is in `modes`, queries of the past in `past`.

mod background;
mod change;
mod conflict;
mod constraints;
mod control;
mod copying;
mod cursor;
mod identity;
mod interface;
mod job;
mod listen;
mod listing;
mod modes;
mod named;
mod past;
mod portal;
mod prepare;
mod program;
mod repeat;
mod run;
mod state;
mod table_lock;
mod temporary;
mod transcript;
mod truncate;
mod utility;
mod variables;
mod view;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use base::Monotonic;
use cursor::NamedCursor;
use parking_lot::Mutex;
use portal::{Run, TextCache};
use state::{Failed, Phase, State, Transaction};
use temporary::Temporary;
use transcript::{Digester, UNREPEATABLE_ERROR};
use utility::severity_rank;
use view::View;

use crate::{
    catalog::SessionCatalog,
    error::{Result, SqlError, SqlState},
    exec::DiskQuota,
    parse::weight,
    settings::{self, Settings},
    shared::{
        activity::Activity, advisory::AdvisoryLocks, conflict_statistics::Conflict, notification::Listener,
        sequence::SequenceMemory,
    },
    types::{DataType, FormatOptions, Value},
    views::{
        functions::{PendingSetting, SessionFunctions},
        session_objects::Statements,
    },
};

pub use crate::{
    catalog::role::BOOTSTRAP_ROLE,
    error::Notice,
    shared::{Canceller, Database, Faults, Options},
    types::ClientInfo,
};
pub use interface::{Ending, Progress, Startup, Step, TransactionStatus};
pub use portal::{Portal, Prepared, Statement};

/// Texts kept with their syntax trees, and statements kept with their plans.
const CACHED_TEXTS: usize = 256;
/// Longer texts are not kept.
const CACHED_TEXT_BYTES: usize = 8 << 10;

pub struct Session {
    database: Arc<Database>,
    activity: Arc<Activity>,
    settings: Settings,
    state: State,
    /// Counts transactions.
    serial: u64,
    /// Attempts beyond the first of the statement that runs.
    retries: u64,
    /// What the last request has ended with, where the client may not have been told yet.
    conflict: Option<Conflict>,
    /// Counts portals of blocks.
    portals: u64,
    digester: Option<Arc<Digester>>,
    notices: Vec<Notice>,
    sequences: Arc<Mutex<SequenceMemory>>,
    texts: Mutex<TextCache<Arc<str>, Arc<[Statement]>>>,
    prepared: TextCache<(Arc<str>, Vec<DataType>), Arc<Prepared>>,
    /// Made by SQL's PREPARE.
    named: BTreeMap<String, Arc<Prepared>>,
    /// These, and the ones that the protocol has named.
    listed: Statements,
    locks: Arc<AdvisoryLocks>,
    /// Once it has made something temporary.
    temporary: Option<Temporary>,
    /// While it listens to a channel.
    listener: Option<Listener>,
    /// Cursors WITH HOLD whose transaction has committed.
    held: BTreeMap<String, NamedCursor>,
    /// Its temporary files.
    disk: DiskQuota,
    view: Option<View>,
    /// What `format_options` gave, and the generation of the settings that it was made from.
    formats: Mutex<Option<(u64, FormatOptions)>>,
    /// Counts what cannot be taken back: commits, and changes of the session that no rollback undoes.
    indelible: u64,
    job: job::Later,
    /// When the statement that runs now began, for `statement_timeout`.
    statement_start: Option<Monotonic>,
    /// Settings changed by functions (`set_config`) of the running statement.
    pending_settings: Arc<Mutex<Vec<PendingSetting>>>,
    /// Functions of users.
    programs: program::Programs,
}

impl Session {
    pub fn new(database: Arc<Database>, startup: Startup) -> Result<Session> {
        let mut settings = Settings::new(&startup.user);
        for (setting, value) in &startup.defaults {
            settings.set_startup(setting, value)?;
        }
        for (setting, value) in &startup.settings {
            settings::check_rights(setting, startup.client.superuser)?;
            settings.set_startup(setting, value)?;
        }
        let pid = if startup.backend_pid != 0 { startup.backend_pid } else { database.fresh_pid() };
        let activity = Arc::new(Activity {
            pid,
            role: startup.role,
            user: startup.user,
            client: startup.client,
            database: startup.database,
            backend_start: database.client.runtime.wall_micros(),
            canceller: Canceller::default(),
            now: Mutex::default(),
        });
        database.register(Arc::clone(&activity));
        let locks = Arc::new(AdvisoryLocks::new(database.client.clone(), activity.database.oid));
        let mut session = Session {
            locks,
            listener: None,
            temporary: None,
            database,
            activity,
            settings,
            state: State::Idle,
            serial: 0,
            retries: 0,
            conflict: None,
            portals: 0,
            digester: None,
            notices: Vec::new(),
            sequences: Arc::default(),
            texts: Mutex::new(TextCache::new(CACHED_TEXTS)),
            prepared: TextCache::new(CACHED_TEXTS),
            named: BTreeMap::new(),
            listed: Arc::default(),
            held: BTreeMap::new(),
            disk: DiskQuota::default(),
            view: None,
            formats: Mutex::default(),
            indelible: 0,
            job: job::Later::default(),
            statement_start: None,
            pending_settings: Arc::default(),
            programs: program::Programs::default(),
        };
        session.reset_identity();
        session.report_idle();
        Ok(session)
    }

    pub fn status(&self) -> TransactionStatus {
        match self.state {
            State::Idle | State::Implicit(_) => TransactionStatus::Idle,
            State::Open(_) => TransactionStatus::Open,
            State::Failed(_) => TransactionStatus::Failed,
        }
    }

    /// Splits a text into statements. A syntax error carries its position.
    pub fn parse(&self, text: &str) -> Result<Vec<Statement>> {
        if let Some(statements) = self.texts.lock().get(text) {
            return Ok(statements.to_vec());
        }
        let memory = match text.len() > CACHED_TEXT_BYTES {
            true => Some(Arc::new(self.database.reserve(weight(text))?)),
            false => None,
        };
        let statements: Arc<[Statement]> = crate::parse::parse(text)?
            .into_iter()
            .map(|parsed| Statement { text: parsed.text.clone(), parsed: Arc::new(parsed), _memory: memory.clone() })
            .collect();
        let secret = statements.iter().any(|statement| statement.parsed.body.is_secret());
        if text.len() <= CACHED_TEXT_BYTES && !secret {
            self.texts.lock().insert(text.into(), Arc::clone(&statements));
        }
        Ok(statements.to_vec())
    }

    /// Binds a statement; `types` are the client's parameter types where it gave any (`DataType(0)`: not given). Outside a
    /// block this may begin the implicit transaction, which `execute` goes on with and `sync` ends.
    pub async fn prepare(&mut self, statement: &Statement, types: &[DataType]) -> Result<Arc<Prepared>> {
        self.activity.canceller.clear();
        self.settle_conflict(false);
        let mut attempts = self.attempts();
        loop {
            let error = match self.prepare_guarded(statement, types).await {
                Ok(prepared) => {
                    self.settle();
                    return Ok(prepared);
                }
                Err(error) => error,
            };
            if let Err(error) = self.recover(error, &mut attempts).await {
                let error = self.explain(error);
                self.audit_denied(&error);
                self.refuse(&error);
                self.undo().await;
                return Err(error);
            }
        }
    }

    /// Makes a portal. The values must have the types of `Prepared::parameters`; those of types that users have made may still be
    /// text.
    pub fn bind(&mut self, prepared: &Arc<Prepared>, parameters: Vec<Value>) -> Result<Portal> {
        if parameters.len() != prepared.parameters.len() {
            let message = format!(
                "bind message supplies {} parameters, but prepared statement \"\" requires {}",
                parameters.len(),
                prepared.parameters.len()
            );
            return Err(SqlError::new(SqlState("08P01"), message));
        }
        Ok(Portal::new(Arc::clone(prepared), parameters.into()))
    }

    /// Runs a portal, at most `max_rows` rows (0: all) before `Step::Suspended`. Rows come in batches of bounded size.
    pub async fn execute(&mut self, portal: &mut Portal, max_rows: usize, ending: Ending) -> Result<Step> {
        let first = matches!(portal.run, Run::Ready);
        let now = self.database.client.runtime.now();
        if first {
            // What cancelled the statement while it was prepared still does.
            if !self.transaction().is_some_and(|transaction| transaction.phase == Phase::Prepared) {
                self.activity.canceller.clear();
            }
            self.report_active(&portal.prepared.statement.text);
            // What the one before has left behind, however it ended.
            self.statement_start = None;
            self.pending_settings.lock().clear();
            self.settle_conflict(false);
            self.programs.begin();
        }
        self.statement_start.get_or_insert(now);
        let outcome = self.execute_portal(portal, max_rows, ending).await.map_err(|error| self.explain(error));
        self.count(portal, first, now, &outcome);
        if matches!(outcome, Err(_) | Ok(Step::Complete(..) | Step::Suspended(_) | Step::Empty)) {
            self.statement_start = None;
            if let Some(transaction) = self.transaction() {
                transaction.phase = Phase::Between;
            }
        }
        if let Err(error) = &outcome {
            self.audit_denied(error);
            portal.run = Run::Done;
            self.refuse(error);
            // Whatever the statement did to the transaction has been undone with it, unless the error came before.
            self.undo().await;
        }
        // With rows or data on their way it goes on.
        if !matches!(outcome, Ok(Step::Rows(_) | Step::CopyIn { .. } | Step::CopyOut { .. } | Step::CopyData(_))) {
            self.report_idle();
        }
        outcome
    }

    /// Takes some of the client's data during COPY FROM STDIN, cut anywhere.
    pub async fn copy_data(&mut self, portal: &mut Portal, data: bytes::Bytes) -> Result<()> {
        let outcome = self.take_copy_data(portal, data).await.map_err(|error| self.explain(error));
        if outcome.is_err() {
            portal.run = Run::Done;
            self.undo().await;
        }
        outcome
    }

    /// Ends COPY FROM STDIN; the tag (`COPY 5`).
    pub async fn copy_done(&mut self, portal: &mut Portal, ending: Ending) -> Result<String> {
        let outcome = self.finish_copy(portal, ending).await.map_err(|error| self.explain(error));
        portal.run = Run::Done;
        if outcome.is_err() {
            self.undo().await;
        }
        self.report_idle();
        outcome
    }

    /// The client gave up its COPY.
    pub async fn copy_fail(&mut self, portal: Portal, message: &str) -> SqlError {
        drop(portal);
        self.undo().await;
        self.report_idle();
        SqlError::new(SqlState::QUERY_CANCELED, format!("COPY from stdin failed: {message}"))
    }

    /// The end of a pipeline (`Sync`) or of a multi-statement text: commits the implicit transaction if one is open.
    pub async fn sync(&mut self) -> Result<()> {
        match &mut self.state {
            State::Implicit(_) => self.commit_implicit().await.map_err(|error| self.explain(error)),
            State::Open(transaction) => {
                // What was prepared may be executed much later.
                transaction.phase = Phase::Between;
                Ok(())
            }
            State::Idle | State::Failed(_) => Ok(()),
        }
    }

    /// An error reached the client outside `execute` (bad message, bad parameter, a call that has panicked): aborts the implicit
    /// transaction, fails an explicit one. Errors of the session's own calls have done so already.
    pub async fn fail(&mut self) {
        if let State::Open(transaction) = &mut self.state {
            transaction.transcript.give_up(UNREPEATABLE_ERROR);
        }
        self.settle_conflict(false);
        self.undo().await;
    }

    /// The transaction has failed: it ends, or waits for a return to a savepoint.
    async fn undo(&mut self) {
        self.pending_settings.lock().clear();
        match std::mem::replace(&mut self.state, State::Idle) {
            State::Idle => {}
            State::Implicit(transaction) => {
                self.settings.return_to(transaction.settings.clone());
                transaction.txn.rollback().await;
            }
            State::Open(transaction) => {
                let (settings, characteristics) = (transaction.settings.clone(), transaction.characteristics);
                let is_lost = transaction.behind.is_some();
                let transaction = if is_lost || transaction.savepoints.is_empty() {
                    // Nothing can bring it back: let its locks go now.
                    transaction.txn.rollback().await;
                    None
                } else {
                    Some(transaction)
                };
                self.state = State::Failed(Failed { transaction, is_lost, settings, characteristics });
            }
            State::Failed(failed) => self.state = State::Failed(failed),
        }
        self.report_idle();
    }

    /// Where the session stands for [`Session::may_repeat`].
    pub fn progress(&self) -> Progress {
        Progress { idle: matches!(self.state, State::Idle), indelible: self.indelible }
    }

    /// Whether everything that was executed since `start` can be executed once more as if for the first time, because of this
    /// error: the caller knows that the client has seen nothing of it. If so it is undone now, and after a pause the caller may
    /// repeat it. `attempt` counts from 1.
    pub async fn may_repeat(&mut self, error: &SqlError, start: Progress, attempt: u32) -> bool {
        let repeatable = error.fields().retryable && start.idle && start.indelible == self.indelible;
        if !repeatable || attempt >= self.database.options.attempts_max {
            return false;
        }
        self.end_silently().await;
        self.notices.clear();
        // Cancelled meanwhile: the error is what the client gets.
        let repeats = self.back_off(attempt).await.is_ok();
        self.settle_conflict(repeats);
        repeats
    }

    /// Rolls back whatever is open.
    async fn end_silently(&mut self) {
        let (transaction, settings) = match std::mem::replace(&mut self.state, State::Idle) {
            State::Idle => return,
            State::Implicit(transaction) | State::Open(transaction) => {
                let settings = transaction.settings.clone();
                (Some(transaction), settings)
            }
            State::Failed(Failed { transaction, settings, .. }) => (transaction, settings),
        };
        self.settings.return_to(settings);
        if let Some(transaction) = transaction {
            transaction.txn.rollback().await;
        }
    }

    /// How long the client may leave the session as it is, and what ends the connection then.
    pub fn idle_limit(&self) -> Option<(Duration, SqlError)> {
        let (setting, state, what) = match self.status() {
            TransactionStatus::Idle => ("idle_session_timeout", SqlState::IDLE_SESSION_TIMEOUT, "idle-session"),
            TransactionStatus::Open | TransactionStatus::Failed => (
                "idle_in_transaction_session_timeout",
                SqlState::IDLE_IN_TRANSACTION_SESSION_TIMEOUT,
                "idle-in-transaction",
            ),
        };
        let limit = self.timeout_of(setting)?;
        Some((limit, SqlError::new(state, format!("terminating connection due to {what} timeout"))))
    }

    /// Notices and warnings since the last call.
    pub fn take_notices(&mut self) -> Vec<Notice> {
        let mut notices = std::mem::take(&mut self.notices);
        if !notices.is_empty() {
            let least = severity_rank(self.settings.get("client_min_messages"));
            notices.retain(|notice| severity_rank(&notice.severity.to_ascii_lowercase()) >= least);
        }
        notices
    }

    /// Settings that changed and that the protocol reports (`ParameterStatus`), since the last call; at first all of them.
    pub fn take_parameter_changes(&mut self) -> Vec<(String, String)> {
        self.settings.take_changes()
    }

    /// Ask from another thread to stop the running statement: it ends with 57014 at the next check.
    pub fn canceller(&self) -> Canceller {
        self.activity.canceller.clone()
    }

    /// Names this session: the `backend_pid` of the start-up, or the one that was chosen.
    pub fn backend_pid(&self) -> i32 {
        self.activity.pid
    }

    /// A setting's value (lower- or upper-case name), as `SHOW` prints it.
    pub fn setting(&self, name: &str) -> Option<String> {
        self.settings.show(name)
    }

    /// The session's settings as output functions need them, with the catalog of the last statement for the names that
    /// `regclass` and its kin are shown by.
    pub fn format_options(&self) -> FormatOptions {
        let generation = self.settings.generation();
        let mut formats = self.formats.lock();
        let mut options = match &*formats {
            Some((made_at, options)) if *made_at == generation => options.clone(),
            _ => {
                let options = FormatOptions::from_session(&self.bare_view());
                *formats = Some((generation, options.clone()));
                options
            }
        };
        if let Some(view) = &self.view {
            let (snapshot, search_path) = (Arc::clone(&view.snapshot), Arc::clone(&view.search_path));
            let catalog = SessionCatalog { snapshot, search_path };
            options.types = Some(Arc::new(catalog.clone()));
            let pending = Arc::clone(&self.pending_settings);
            options.catalog = Some(Arc::new(SessionFunctions::new(Arc::clone(&self.database), catalog, pending)));
            options.session = Some(Arc::clone(&view.view));
        }
        options
    }

    /// The connection ends: rolls back.
    pub async fn close(mut self) {
        self.end_silently().await;
        self.drop_temporary().await;
        self.locks.release_all().await;
    }

    fn notice(&mut self, severity: &'static str, state: SqlState, message: impl Into<String>) {
        self.notices.push(Notice { severity, error: SqlError::new(state, message) });
    }

    /// The transaction that statements run in, if there is one.
    fn transaction(&mut self) -> Option<&mut Transaction> {
        match &mut self.state {
            State::Implicit(transaction) | State::Open(transaction) => Some(transaction),
            State::Idle | State::Failed(_) => None,
        }
    }

    fn report_active(&self, text: &Arc<str>) {
        let now = self.database.client.runtime.wall_micros();
        let mut activity = self.activity.now.lock();
        activity.state = "active";
        activity.query = Arc::clone(text);
        activity.query_start = Some(now);
        activity.state_change = Some(now);
    }

    fn report_idle(&self) {
        let now = self.database.client.runtime.wall_micros();
        let mut activity = self.activity.now.lock();
        activity.state = match &self.state {
            State::Idle => "idle",
            State::Implicit(_) | State::Open(_) => "idle in transaction",
            State::Failed(_) => "idle in transaction (aborted)",
        };
        activity.state_change = Some(now);
        activity.transaction_start = match &self.state {
            State::Implicit(transaction) | State::Open(transaction) => {
                Some(transaction.micros + crate::types::datetime::POSTGRES_EPOCH_MICROS)
            }
            State::Idle | State::Failed(_) => None,
        };
        let name = self.settings.get("application_name");
        if activity.application_name != name {
            activity.application_name = name.to_owned();
        }
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        self.settle_conflict(false);
        self.database.unregister(self.activity.pid);
    }
}
