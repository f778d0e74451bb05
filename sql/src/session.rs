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

mod admission;
mod background;
mod backup;
mod bound;
mod change;
mod conflict;
mod constraints;
mod context;
mod control;
mod copying;
mod cursor;
mod foresight;
mod formats;
mod identity;
mod interface;
mod job;
mod lifecycle;
mod listen;
mod listing;
mod modes;
mod named;
mod notices;
mod operation;
mod optimistic;
mod past;
mod point;
mod portal;
mod prepare;
mod program;
mod recording;
mod repeat;
pub mod replication;
mod resources;
mod run;
mod set;
mod spans;
mod state;
mod statements;
mod stopwatch;
mod suspended;
mod table_lock;
mod temporary;
mod transcript;
mod truncate;
mod utility;
mod variables;

use std::{pin::pin, sync::Arc, time::Duration};

use base::{Monotonic, trace::OpenSpan};
use cursor::NamedCursor;
use listen::Channels;
use notices::Notices;
use parking_lot::Mutex;
use portal::Run;
use repeat::Repetitions;
use resources::Resources;
use state::{Phase, State};
use statements::Statements;
use stopwatch::Stopwatch;
use transcript::UNREPEATABLE_ERROR;
use variables::Variables;

use crate::{
    error::{Result, SqlError, SqlState},
    settings::{self, Settings},
    shared::{
        activity::Activity,
        notification::{Listener, Notification},
    },
    types::{DataType, Encoding, FormatOptions, Value},
};

pub use crate::{
    catalog::role::BOOTSTRAP_ROLE,
    error::Notice,
    shared::{Canceller, Database, Faults, Options},
    types::{ClientInfo, ListenerInfo},
};
pub use bound::{OpenPortal, Portals};
pub use formats::{Format, Formats};
pub use interface::{Ending, Progress, Startup, Step, TransactionStatus};
pub use portal::{Portal, Prepared, Statement};

/// The parts of a session. Each kind of statement is a function over them, in a module of its own.
pub struct Session {
    database: Arc<Database>,
    activity: Arc<Activity>,
    variables: Variables,
    statements: Statements,
    state: State,
    repetitions: Repetitions,
    /// So many of its next blocks are under load control (`admission`).
    contending_blocks: u32,
    notices: Notices,
    channels: Channels,
    programs: program::Programs,
    resources: Resources,
    /// Counts transactions.
    serial: u64,
    /// Counts what cannot be taken back: commits, and changes of the session that no rollback undoes.
    indelible: u64,
    job: job::Later,
    /// The beginning of the running statement, for `statement_timeout`.
    statement_start: Option<Monotonic>,
    stopwatch: Stopwatch,
}

impl Session {
    pub fn new(database: Arc<Database>, startup: Startup) -> Result<Session> {
        let mut settings = Settings::new(&startup.user);
        if let Some(listener) = startup.client.listener {
            settings.begin_with("port".to_owned(), listener.address.port().to_string());
            settings.begin_with("ssl".to_owned(), if listener.offers_tls { "on" } else { "off" }.to_owned());
        }
        let is_role = |(setting, _): &&(String, String)| setting.eq_ignore_ascii_case(identity::ROLE);
        let [default_role, asked_role] =
            [&startup.defaults, &startup.settings].map(|list| list.iter().rfind(is_role).map(|(_, name)| name.clone()));
        for (setting, value) in startup.defaults.iter().filter(|setting| !is_role(setting)) {
            settings.set_startup(setting, value)?;
        }
        for (setting, value) in startup.settings.iter().filter(|setting| !is_role(setting)) {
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
            locks: Mutex::default(),
        });
        database.register(Arc::clone(&activity));
        let mut session = Session {
            variables: Variables::new(Arc::clone(&database), Arc::clone(&activity), settings),
            statements: Statements::new(&database),
            state: State::Idle,
            repetitions: Repetitions::new(Arc::clone(&database)),
            contending_blocks: 0,
            notices: Notices::default(),
            channels: Channels::default(),
            programs: program::Programs::default(),
            resources: Resources::new(&database, &activity),
            serial: 0,
            indelible: 0,
            job: job::Later::default(),
            statement_start: None,
            stopwatch: Stopwatch::default(),
            database,
            activity,
        };
        match asked_role {
            Some(name) => session.variables.begin_as(name)?,
            // A default that no longer fits must not lock anybody out.
            None => {
                if let Some(Err(error)) = default_role.map(|name| session.variables.begin_as(name)) {
                    session.notices.warn(error.state(), &error.fields().message);
                }
            }
        }
        listing::report_idle(&session);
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
        self.statements.parse(text, &self.database)
    }

    /// Begins the span of a statement, if it is to be traced. The caller runs the statement within it.
    pub fn begin_span(&self, statement: &Statement) -> Option<OpenSpan> {
        spans::begin(self, statement)
    }

    /// Binds a statement; `types` are the client's parameter types where it gave any (`DataType(0)`: not given). Outside a
    /// block this may begin the implicit transaction, which `execute` goes on with and `sync` ends.
    pub async fn prepare(&mut self, statement: &Statement, types: &[DataType]) -> Result<Arc<Prepared>> {
        self.activity.canceller.clear();
        self.repetitions.settle_conflict(false);
        self.notices.tell_truncated(&statement.parsed.truncated);
        let (mut attempts, start) = (repeat::begin_attempts(self), self.database.client.runtime.now());
        let outcome = loop {
            let error = match prepare::prepare_guarded(self, statement, types).await {
                Ok(prepared) => {
                    self.settle();
                    break Ok(prepared);
                }
                Err(error) => error,
            };
            if let Err(error) = repeat::recover(self, error, &mut attempts).await {
                let error = conflict::explain(self, error);
                identity::audit_denied(self, &error);
                self.refuse(&error);
                self.undo().await;
                break Err(error);
            }
        };
        self.stopwatch.end_call(&self.database, start, false);
        outcome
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
        if matches!((&portal.run, &self.state), (Run::Suspended(_), State::Failed(_))) {
            // It stays as it is: a savepoint may bring the block back.
            return Err(state::failed_block());
        }
        suspended::resume(portal);
        let first = matches!(portal.run, Run::Ready);
        let now = self.database.client.runtime.now();
        if first {
            // What cancelled the statement while it was prepared still does.
            if !self.transaction().is_some_and(|transaction| transaction.phase == Phase::Prepared) {
                self.activity.canceller.clear();
            }
            listing::report_active(self, &portal.prepared.statement.text);
            // What the one before has left behind, however it ended.
            self.statement_start = None;
            self.variables.forget_pending_settings();
            self.repetitions.settle_conflict(false);
            self.programs.begin();
            self.notices.begin_statement();
        }
        self.statement_start.get_or_insert(now);
        let outcome = match point::alone(self, portal, max_rows, ending).await.transpose() {
            Some(outcome) => outcome,
            None => run::execute_portal(self, portal, max_rows, ending).await,
        };
        let outcome = outcome.map_err(|error| conflict::explain(self, error));
        listing::count_call(self, portal, first, now, &outcome);
        if matches!(outcome, Err(_) | Ok(Step::Complete(..) | Step::Suspended(_) | Step::Empty)) {
            self.statement_start = None;
            if let Some(transaction) = self.transaction() {
                transaction.phase = Phase::Between;
            }
        }
        if let Err(error) = &outcome {
            identity::audit_denied(self, error);
            portal.run = Run::Done;
            self.refuse(error);
            // Whatever the statement did to the transaction has been undone with it, unless the error came before.
            Box::pin(self.undo()).await;
        }
        if let Ok(Step::Rows(rows) | Step::Suspended(rows) | Step::Complete(rows, _)) = &outcome {
            portal.position += rows.len();
        }
        if let Ok(Step::Suspended(_)) = outcome {
            suspended::suspend(self, portal);
        }
        // With rows or data on their way it goes on.
        if !matches!(outcome, Ok(Step::Rows(_) | Step::CopyIn { .. } | Step::CopyOut { .. } | Step::CopyData(_))) {
            self.finish_request().await;
        }
        self.stopwatch.end_call(&self.database, now, matches!(outcome, Ok(Step::Complete(..) | Step::Suspended(_))));
        outcome
    }

    /// Takes some of the client's data during COPY FROM STDIN, cut anywhere.
    pub async fn copy_data(&mut self, portal: &mut Portal, data: bytes::Bytes) -> Result<()> {
        let start = self.database.client.runtime.now();
        let outcome = copying::take_copy_data(self, portal, data).await.map_err(|error| conflict::explain(self, error));
        self.stopwatch.end_call(&self.database, start, false);
        if outcome.is_err() {
            portal.run = Run::Done;
            self.undo().await;
        }
        outcome
    }

    /// Ends COPY FROM STDIN; the tag (`COPY 5`).
    pub async fn copy_done(&mut self, portal: &mut Portal, ending: Ending) -> Result<String> {
        let start = self.database.client.runtime.now();
        let outcome = copying::finish_copy(self, portal, ending).await.map_err(|error| conflict::explain(self, error));
        portal.run = Run::Done;
        if outcome.is_err() {
            self.undo().await;
        }
        self.finish_request().await;
        self.stopwatch.end_call(&self.database, start, outcome.is_ok());
        outcome
    }

    /// The client gave up its COPY.
    pub async fn copy_fail(&mut self, portal: Portal, message: &str) -> SqlError {
        drop(portal);
        self.undo().await;
        SqlError::new(SqlState::QUERY_CANCELED, format!("COPY from stdin failed: {message}"))
    }

    /// The end of a pipeline (`Sync`) or of a multi-statement text: commits the implicit transaction if one is open.
    pub async fn sync(&mut self) -> Result<()> {
        match &mut self.state {
            State::Implicit(_) => {
                let start = self.database.client.runtime.now();
                let committed = Box::pin(self.commit_implicit()).await.map_err(|error| conflict::explain(self, error));
                self.finish_request().await;
                self.stopwatch.end_call(&self.database, start, committed.is_ok());
                committed
            }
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
        self.stopwatch.fail(&self.database);
        if let State::Open(transaction) = &mut self.state {
            transaction.transcript.give_up(UNREPEATABLE_ERROR);
        }
        self.repetitions.settle_conflict(false);
        self.undo().await;
    }

    /// Where the session stands for [`Session::may_repeat`].
    pub fn progress(&self) -> Progress {
        Progress { idle: self.state.is_idle(), indelible: self.indelible + self.resources.locks.changes() }
    }

    /// Whether everything that was executed since `start` can be executed once more as if for the first time, because of this
    /// error: the caller knows that the client has seen nothing of it. If so it is undone now, and after a pause the caller may
    /// repeat it. `attempt` counts from 1.
    pub async fn may_repeat(&mut self, error: &SqlError, start: Progress, attempt: u32) -> bool {
        let repeatable = error.fields().retryable && start.idle && start.indelible == self.progress().indelible;
        if !repeatable || attempt >= self.database.options.attempts_max {
            return false;
        }
        self.end_silently().await;
        self.notices.return_to(0);
        // Cancelled meanwhile: the error is what the client gets.
        let paused = self.database.client.runtime.now();
        let repeats = repeat::back_off(self, attempt).await.is_ok();
        self.stopwatch.add_retries(u64::from(repeats));
        self.stopwatch.end_call(&self.database, paused, false);
        self.repetitions.settle_conflict(repeats);
        repeats
    }

    /// How long the client may leave the session as it is, and what ends the connection then.
    pub fn idle_limit(&self) -> Option<(Duration, SqlError)> {
        let settings = self.variables.settings.frequent();
        let (limit, state, what) = match self.status() {
            TransactionStatus::Idle => (settings.idle_session_timeout?, SqlState::IDLE_SESSION_TIMEOUT, "idle-session"),
            TransactionStatus::Open | TransactionStatus::Failed => (
                settings.idle_in_transaction_session_timeout?,
                SqlState::IDLE_IN_TRANSACTION_SESSION_TIMEOUT,
                "idle-in-transaction",
            ),
        };
        Some((limit, SqlError::new(state, format!("terminating connection due to {what} timeout"))))
    }

    /// Notices and warnings since the last call.
    pub fn take_notices(&mut self) -> Vec<Notice> {
        self.notices.take(&self.variables.settings)
    }

    /// Settings that changed and that the protocol reports (`ParameterStatus`), since the last call; at first all of them.
    pub fn take_parameter_changes(&mut self) -> Vec<(String, String)> {
        self.variables.settings.take_changes()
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
        self.variables.settings.show(name)
    }

    /// The encoding of the texts that the client sends and gets.
    pub fn client_encoding(&self) -> Encoding {
        self.variables.settings.frequent().client_encoding
    }

    /// The settings and the catalog that values are printed with.
    pub fn format_options(&self) -> Arc<FormatOptions> {
        self.variables.format_options()
    }

    /// What was said on the channels that the session listens to, since the last call; nothing while a transaction is open. After an
    /// error the session must end.
    pub fn take_notifications(&mut self) -> Result<Vec<Notification>> {
        self.channels.receiving(&self.state).map_or(Ok(Vec::new()), Listener::take)
    }

    /// Completes when there is something for [`Session::take_notifications`].
    pub fn notified(&self) -> impl Future<Output = ()> + Send + use<> {
        let arrival = self.channels.receiving(&self.state).map(Listener::arrival);
        async {
            match arrival {
                Some(arrival) => arrival.await,
                None => std::future::pending().await,
            }
        }
    }

    /// Waits for something on behalf of the statement that runs, such as for the client to take its rows: what ends the statement
    /// ends that, too.
    pub async fn within_statement<T>(&mut self, work: impl Future<Output = T>) -> Result<T> {
        self.limits().guard(pin!(async { Ok(work.await) })).await
    }

    /// Portals and cursors by name.
    pub fn portals(&mut self) -> Portals<'_> {
        Portals(self)
    }

    /// The formats of a statement's rows where the client has no way to choose: binary for FETCH from a BINARY cursor.
    pub fn default_formats(&self, statement: &Statement) -> Formats {
        let cursor = cursor::Place::of(&statement.parsed.body).and_then(|place| cursor::find(self, &place.name()));
        if cursor.is_some_and(|cursor| cursor.is_binary) { Formats::binary() } else { Formats::text() }
    }

    /// Notes that the protocol gives a statement this name. Fails with 53200 if there is no memory to keep it.
    pub fn list_statement(&mut self, name: &str, prepared: &Prepared) -> Result<()> {
        self.statements.list(name, prepared, self.now_micros())
    }

    /// Notes that the protocol has taken the name away.
    pub fn unlist_statement(&mut self, name: &str) {
        self.statements.unlist(name);
    }

    /// The connection ends: rolls back.
    pub async fn close(mut self) {
        self.end_silently().await;
        temporary::drop_temporary(&mut self).await;
        self.resources.locks.end_transaction();
        self.resources.locks.settle(None).await;
        self.resources.locks.release_all().await;
        self.resources.slots.close().await;
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        self.repetitions.settle_conflict(false);
        self.database.unregister(self.activity.pid);
    }
}
