//! Conflicts that the client does not see. A transaction that has met one (40001, or a deadlock that it was to end) is begun anew at
//! a later timestamp. What its client has been answered is asked again, and the answers are compared; where all are the same, the
//! request that met the conflict is repeated, and the transaction goes on. The database sees the last run alone, and the client could
//! not tell it from the first. `docs/transactions.md` has the argument.
//!
//! | repeated | after so much of the transaction was run again and compared | by |
//! |---|---|---|
//! | a statement outside a block | nothing | `run` |
//! | a statement of a block, its description, more rows of it | all that its block has answered | `run`, `prepare` |
//! | COMMIT | the same | `control` |
//! | a text or a pipeline, of which nothing was sent yet | nothing: it has begun the transaction | the gateway, by [`Session::may_repeat`] |
//!
//! What volatile functions gave (`expr::Draws`), times and settings are for each statement what they were.

use std::{collections::BTreeMap, pin::pin, sync::Arc, time::Duration};

use base::Monotonic;
use futures::FutureExt;

use super::{
    Portal, Session, Statement, Step,
    admission::note_conflict,
    conflict::explain,
    listen::add_signal,
    modes::mirror_characteristics,
    portal::Run,
    prepare::prepare_statement,
    run::{Advance, advance_plan, start_pinned},
    state::{State, failed_block},
    transcript::{
        Answer, Digest, Digester, Entry, Extent, NOTHING, Pins, Request, Scene, Text, Transcript, is_passing,
    },
};
use crate::{
    error::{Result, SqlError, SqlState},
    shared::{Database, conflict_statistics::Conflict},
    types::Row,
};

/// The state of repetitions that outlasts a transaction.
pub(super) struct Repetitions {
    database: Arc<Database>,
    /// Attempts beyond the first of the statement that runs.
    retries: u64,
    /// The conflict that the last request has ended with, where the client may not have been told yet.
    conflict: Option<Conflict>,
    /// Counts portals of blocks.
    portals: u64,
    digester: Option<Arc<Digester>>,
}

impl Repetitions {
    pub(super) fn new(database: Arc<Database>) -> Repetitions {
        Repetitions { database, retries: 0, conflict: None, portals: 0, digester: None }
    }

    /// The last conflict that a request ended with has reached the client, or was `avoided` nevertheless.
    pub(super) fn settle_conflict(&mut self, avoided: bool) {
        if let Some(conflict) = self.conflict.take() {
            self.database.conflicts.add(conflict, avoided);
        }
    }

    pub(super) fn digester(&mut self) -> Arc<Digester> {
        let runtime = &self.database.client.runtime;
        let fresh = || Arc::new(Digester::new(runtime.random_u128()));
        Arc::clone(self.digester.get_or_insert_with(fresh))
    }

    pub(super) fn next_portal(&mut self) -> u64 {
        self.portals += 1;
        self.portals
    }

    /// Returns the number of retries since the last call.
    pub(super) fn take_retries(&mut self) -> u64 {
        std::mem::take(&mut self.retries)
    }
}

/// The repetitions of one request.
pub(super) struct Attempts {
    made: u32,
    /// Until then the transaction must have caught up.
    until: Option<Monotonic>,
    /// Notices from before the request.
    notices: usize,
    /// Outside a block something of the transaction has left.
    handed_out: bool,
    /// See `AdvisoryLocks::changes`.
    lock_changes: u64,
}

/// A portal that is run again.
struct Again {
    portal: Portal,
    pins: Pins,
    /// Somebody still has the first one.
    is_wanted: bool,
}

/// To be asked for before a request is executed.
pub(super) fn begin_attempts(session: &Session) -> Attempts {
    let handed_out = matches!(&session.state, State::Implicit(transaction) if transaction.handed_out);
    Attempts {
        made: 0,
        until: None,
        notices: session.notices.mark(),
        handed_out,
        lock_changes: session.resources.locks.changes(),
    }
}

/// What to do about the error of a request. `Ok`: the transaction stands where it stood before the request, which is to be
/// repeated. Otherwise it is what the client gets.
pub(super) async fn recover(session: &mut Session, error: SqlError, attempts: &mut Attempts) -> Result<()> {
    if !error.fields().retryable {
        return Err(error);
    }
    note_conflict(session);
    let conflict = Conflict::new(&error, &session.activity, &session.database);
    let recovered = Box::pin(begin_anew(session, error, attempts)).await;
    match recovered {
        Ok(()) => session.database.conflicts.add(conflict, true),
        // The gateway may still have a way.
        Err(_) => session.repetitions.conflict = Some(conflict),
    }
    recovered
}

async fn begin_anew(session: &mut Session, error: SqlError, attempts: &mut Attempts) -> Result<()> {
    if attempts.lock_changes != session.resources.locks.changes() {
        return Err(explain(session, error)
            .context("the statement was not repeated because of an advisory lock of the session"));
    }
    let ignores = session.database.options.faults.retry_after_handed_out;
    match &session.state {
        State::Open(transaction) => {
            if let Some(obstacle) = transaction.transcript.obstacle().filter(|_| !ignores) {
                if transaction.transcript.is_off() {
                    return Err(error);
                }
                let context = format!("the transaction was not repeated because of {obstacle}");
                return Err(explain(session, error).context(context));
            }
            // To return there gives locks back, and may be all that the client has to do.
            if error.state() == SqlState::DEADLOCK_DETECTED && !transaction.savepoints.is_empty() {
                return Err(error);
            }
        }
        _ if attempts.handed_out => return Err(error),
        _ => {}
    }
    let (until, is_ours) = time_to_repeat(session, attempts);
    loop {
        attempts.made += 1;
        if attempts.made >= session.database.options.attempts_max {
            return Err(error.final_answer());
        }
        session.repetitions.retries += 1;
        // What the attempt had to say is as void as what it did.
        session.notices.return_to(attempts.notices);
        session.variables.forget_pending_settings();
        restart_transaction(session, until).await;
        back_off(session, attempts.made).await?;
        let is_late = |session: &Session| is_ours && session.database.client.runtime.now() >= until;
        let context = match catch_up(session).await {
            Ok(None) => return Ok(()),
            Ok(Some(text)) => format!("the answer to \"{}\" has changed", beginning(&text)),
            Err(again) if again.fields().retryable => continue,
            Err(_) if is_late(session) => "repeating the transaction took too long".to_owned(),
            // Whoever cancels is not to be told of conflicts.
            Err(end) if end.state() == SqlState::QUERY_CANCELED => return Err(end),
            Err(obstacle) => format!("the transaction could not be repeated: {}", obstacle.fields().message),
        };
        return Err(explain(session, error).context(context));
    }
}

/// Until when; and whether that is not the statement's own limit.
fn time_to_repeat(session: &Session, attempts: &mut Attempts) -> (Monotonic, bool) {
    let limit = session.database.options.repeat_time_max;
    let left = session.statement_timeout();
    let now = session.database.client.runtime.now();
    let until = *attempts.until.get_or_insert(now + limit);
    match left.map(|left| now + left) {
        Some(end) if end <= until => (end, false),
        _ => (until, true),
    }
}

/// Puts a new transaction in the place of one that has failed: an implicit one is begun with the next statement.
async fn restart_transaction(session: &mut Session, until: Monotonic) {
    if !matches!(session.state, State::Open(_)) {
        return session.undo().await;
    }
    session.resources.locks.end_transaction();
    session.serial += 1;
    let serial = session.serial;
    let client = session.database.client.clone();
    let activity = Arc::clone(&session.activity);
    if let Some(transaction) = session.transaction() {
        let txn = client.begin_with(transaction.characteristics.level.isolation());
        activity.now.lock().transaction = Some(txn.id());
        transaction.transcript.forget_unanswered();
        transaction.restart(txn, serial, until).rollback().await;
    }
}

/// Waits a random while, longer after each attempt.
pub(super) async fn back_off(session: &mut Session, attempt: u32) -> Result<()> {
    let runtime = Arc::clone(&session.database.client.runtime);
    let limit = 1u64 << attempt.min(8);
    let sleep = runtime.sleep(Duration::from_millis(runtime.random_u64() % limit));
    session.activity.canceller.guard(&runtime, None, pin!(sleep.map(Ok))).await
}

/// Brings a block that was begun anew to where it was for its client. The text of the statement whose answer has changed, if one has.
async fn catch_up(session: &mut Session) -> Result<Option<Arc<str>>> {
    let State::Open(transaction) = &mut session.state else { return Ok(None) };
    // While it is away nothing is written down.
    let transcript = std::mem::take(&mut transaction.transcript);
    let cursors = std::mem::take(&mut transaction.cursors);
    let scene = Scene { settings: session.variables.settings.mark(), characteristics: transaction.characteristics };
    let notices = session.notices.mark();
    let outcome = ask_all(session, &transcript).await;
    session.notices.return_to(notices);
    set_scene(session, &scene);
    if let State::Open(transaction) = &mut session.state {
        transaction.transcript = transcript;
        transaction.cursors = cursors;
        if let Ok(None) = outcome {
            transaction.behind = None;
        }
    }
    outcome
}

async fn ask_all(session: &mut Session, transcript: &Transcript) -> Result<Option<Arc<str>>> {
    let mut portals: BTreeMap<u64, Again> = BTreeMap::new();
    let mut text = Arc::from("");
    for entry in transcript.entries() {
        if let Request::Prepare(asked) | Request::Start { text: asked, .. } = &entry.request {
            text = Arc::clone(&asked.text);
        }
        if !answers_as_before(session, entry, &mut portals).await? {
            return Ok(Some(text));
        }
    }
    let Some(transaction) = session.transaction() else { return Ok(None) };
    for (number, again) in portals {
        if let (Run::Rows(running), true) = (again.portal.run, again.is_wanted) {
            transaction.revived.insert(number, running);
        }
    }
    Ok(None)
}

async fn answers_as_before(session: &mut Session, entry: &Entry, portals: &mut BTreeMap<u64, Again>) -> Result<bool> {
    let faults = session.database.options.faults;
    let is_query = matches!(entry.request, Request::Prepare(_) | Request::Start { .. } | Request::Take { .. });
    if faults.retry_after_handed_out && is_query {
        return Ok(true);
    }
    set_scene(session, &entry.scene);
    let answer = match ask_again(session, &entry.request, portals).await {
        Ok(answer) => Some(Answer::Given(answer)),
        Err(error) if is_passing(&error) => return Err(error),
        Err(error) => Some(Answer::Refused(session.repetitions.digester().error(&explain(session, error))?)),
    };
    let is_forgotten = faults.forget_errors && matches!(entry.answer, Some(Answer::Refused(_)));
    Ok(answer == entry.answer || is_forgotten || faults.skip_comparison)
}

async fn ask_again(session: &mut Session, request: &Request, portals: &mut BTreeMap<u64, Again>) -> Result<Digest> {
    match request {
        Request::Prepare(text) => {
            let statement = statement_again(session, text)?;
            let prepared = prepare_statement(session, &statement, &text.types).await?;
            session.repetitions.digester().description(&prepared)
        }
        Request::Start { text, parameters, pins } => {
            // Besides the transcript and whoever runs the portal nobody has its draws.
            let is_wanted = Arc::strong_count(&pins.draws) > 1;
            let statement = statement_again(session, text)?;
            let prepared = prepare_statement(session, &statement, &text.types).await?;
            let mut portal = Portal::new(Arc::clone(&prepared), Arc::clone(parameters));
            pins.draws.rewind();
            session.begin_statement(false)?;
            start_pinned(session, &mut portal, &prepared, Arc::clone(parameters), Some(pins.clone())).await?;
            portals.insert(pins.portal, Again { portal, pins: pins.clone(), is_wanted });
            Ok(NOTHING)
        }
        Request::Take { portal, extent } => match portals.get_mut(portal) {
            Some(again) => take_again(session, again, *extent).await,
            None => Err(SqlError::internal("rows of a portal that was not begun")),
        },
        Request::Savepoint(_) | Request::Release(_) | Request::RollbackTo(_) => {
            let settings = session.variables.settings.mark();
            let keep_writes = session.database.options.faults.drop_savepoint_undo;
            let activity = Arc::clone(&session.activity);
            let transaction = session.transaction().ok_or_else(failed_block)?;
            match request {
                Request::Savepoint(name) => transaction.set_savepoint(name, settings, &activity),
                Request::Release(name) => drop(transaction.release(name)),
                Request::RollbackTo(name) => drop(transaction.rollback_to(name, keep_writes, &activity)),
                _ => {}
            }
            Ok(NOTHING)
        }
        Request::Signal(signal) => add_signal(session, signal).map(|()| NOTHING),
        Request::Once(name) => Err(SqlError::internal(format!("{name} cannot be asked again"))),
    }
}

fn statement_again(session: &Session, text: &Text) -> Result<Statement> {
    let found = session.parse(&text.source)?.into_iter().find(|statement| statement.text == text.text);
    let found = found.ok_or_else(|| SqlError::internal("a statement that is not in its text"))?;
    Ok(if text.is_for_cursor { found.for_cursor() } else { found })
}

/// The digest of as many rows as before.
async fn take_again(session: &mut Session, again: &mut Again, extent: Extent) -> Result<Digest> {
    let prepared = Arc::clone(&again.portal.prepared);
    let mut digest = session.repetitions.digester().rows(&prepared);
    let mut count = 0;
    let tag = loop {
        let limit = match extent {
            Extent::Step(limit) => limit,
            Extent::Rows(rows) => rows - count,
            // With one more, which must not come.
            Extent::End(rows) => rows + 1 - count,
        };
        let (rows, tag) = rows_of(advance_plan(session, &mut again.portal, limit).await?)?;
        digest.add(&rows, &|| session.format_options())?;
        count += rows.len();
        if tag.is_some() || matches!(extent, Extent::Step(_)) || rows.len() >= limit {
            break tag;
        }
    };
    if !again.pins.draws.are_same(tag.is_some()) {
        // Nobody can have been answered this.
        return Ok(NOTHING);
    }
    Ok(digest.finish(tag.as_deref()))
}

fn set_scene(session: &mut Session, scene: &Scene) {
    session.variables.settings.return_to(scene.settings.clone());
    if let Some(transaction) = session.transaction() {
        transaction.characteristics = scene.characteristics;
    }
    mirror_characteristics(session);
}

fn rows_of(advance: Advance) -> Result<(Vec<Row>, Option<String>)> {
    match advance {
        Advance::Finished(rows, tag) => Ok((rows, Some(tag))),
        Advance::Step(Step::Rows(rows) | Step::Suspended(rows)) => Ok((rows, None)),
        Advance::Step(_) => Err(SqlError::internal("a plan gave something else than rows")),
    }
}

/// So much of a statement is shown.
fn beginning(text: &str) -> String {
    const SHOWN: usize = 200;
    match text.char_indices().nth(SHOWN) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}
