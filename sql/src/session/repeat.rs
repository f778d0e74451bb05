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

use super::{
    Portal, Prepared, Session, Statement, Step,
    portal::Run,
    prepare::failed_block,
    run::Advance,
    state::State,
    transcript::{
        Answer, Digest, Digester, Entry, Extent, NOTHING, Pins, Request, Scene, Text, Transcript, UNREPEATABLE_ERROR,
        is_passing,
    },
};
use crate::{
    error::{Result, SqlError, SqlState},
    shared::conflict_statistics::Conflict,
    types::{DataType, Row},
};

/// The repetitions of one request.
pub(super) struct Attempts {
    made: u32,
    /// Until then the transaction must have caught up.
    until: Option<Monotonic>,
    /// Notices from before the request.
    notices: usize,
    /// Outside a block something of the transaction has left.
    handed_out: bool,
}

/// A portal that is run again.
struct Again {
    portal: Portal,
    pins: Pins,
    /// Somebody still has the first one.
    is_wanted: bool,
}

impl Session {
    /// To be asked for before a request is executed.
    pub(super) fn attempts(&self) -> Attempts {
        let handed_out = matches!(&self.state, State::Implicit(transaction) if transaction.handed_out);
        Attempts { made: 0, until: None, notices: self.notices.len(), handed_out }
    }

    /// What to do about the error of a request. `Ok`: the transaction stands where it stood before the request, which is to be
    /// repeated. Otherwise it is what the client gets.
    pub(super) async fn recover(&mut self, error: SqlError, attempts: &mut Attempts) -> Result<()> {
        if !error.fields().retryable {
            return Err(error);
        }
        let conflict = Conflict::new(&error, &self.activity, &self.database);
        let recovered = Box::pin(self.begin_anew(error, attempts)).await;
        match recovered {
            Ok(()) => self.database.conflicts.add(conflict, true),
            // The gateway may still have a way.
            Err(_) => self.conflict = Some(conflict),
        }
        recovered
    }

    /// The last conflict that a request ended with has reached the client, or was `avoided` nevertheless.
    pub(super) fn settle_conflict(&mut self, avoided: bool) {
        if let Some(conflict) = self.conflict.take() {
            self.database.conflicts.add(conflict, avoided);
        }
    }

    async fn begin_anew(&mut self, error: SqlError, attempts: &mut Attempts) -> Result<()> {
        let ignores = self.database.options.faults.retry_after_handed_out;
        match &self.state {
            State::Open(transaction) => {
                if let Some(obstacle) = transaction.transcript.obstacle().filter(|_| !ignores) {
                    if transaction.transcript.is_off() {
                        return Err(error);
                    }
                    let context = format!("the transaction was not repeated because of {obstacle}");
                    return Err(self.explain(error).context(context));
                }
                // To return there gives locks back, and may be all that the client has to do.
                if error.state() == SqlState::DEADLOCK_DETECTED && !transaction.savepoints.is_empty() {
                    return Err(error);
                }
            }
            _ if attempts.handed_out => return Err(error),
            _ => {}
        }
        let (until, is_ours) = self.time_to_repeat(attempts);
        loop {
            attempts.made += 1;
            if attempts.made >= self.database.options.attempts_max {
                return Err(error.final_answer());
            }
            self.retries += 1;
            // What the attempt had to say is as void as what it did.
            self.notices.truncate(attempts.notices);
            self.pending_settings.lock().clear();
            self.restart_transaction(until).await;
            self.back_off(attempts.made).await?;
            let is_late = |session: &Session| is_ours && session.database.client.runtime.now() >= until;
            let context = match self.catch_up().await {
                Ok(None) => return Ok(()),
                Ok(Some(text)) => format!("the answer to \"{}\" has changed", beginning(&text)),
                Err(again) if again.fields().retryable => continue,
                Err(_) if is_late(self) => "repeating the transaction took too long".to_owned(),
                // Whoever cancels is not to be told of conflicts.
                Err(end) if end.state() == SqlState::QUERY_CANCELED => return Err(end),
                Err(obstacle) => format!("the transaction could not be repeated: {}", obstacle.fields().message),
            };
            return Err(self.explain(error).context(context));
        }
    }

    /// Until when; and whether that is not the statement's own limit.
    fn time_to_repeat(&self, attempts: &mut Attempts) -> (Monotonic, bool) {
        let limit = self.database.options.repeat_time_max;
        let left = self.statement_timeout();
        let now = self.database.client.runtime.now();
        let until = *attempts.until.get_or_insert(now + limit);
        match left.map(|left| now + left) {
            Some(end) if end <= until => (end, false),
            _ => (until, true),
        }
    }

    /// Puts a new transaction in the place of one that has failed: an implicit one is begun with the next statement.
    async fn restart_transaction(&mut self, until: Monotonic) {
        if !matches!(self.state, State::Open(_)) {
            return self.undo().await;
        }
        self.serial += 1;
        let serial = self.serial;
        let client = self.database.client.clone();
        let activity = Arc::clone(&self.activity);
        if let Some(transaction) = self.transaction() {
            let txn = client.begin_with(transaction.characteristics.level.isolation());
            activity.now.lock().transaction = Some(txn.id());
            transaction.transcript.forget_unanswered();
            transaction.restart(txn, serial, until).rollback().await;
        }
    }

    /// Waits a random while, longer after each attempt.
    pub(super) async fn back_off(&mut self, attempt: u32) -> Result<()> {
        let runtime = Arc::clone(&self.database.client.runtime);
        let limit = 1u64 << attempt.min(8);
        let sleep = runtime.sleep(Duration::from_millis(runtime.random_u64() % limit));
        let canceller = self.activity.canceller.clone();
        canceller
            .guard(
                &runtime,
                None,
                pin!(async {
                    sleep.await;
                    Ok(())
                }),
            )
            .await
    }

    /// Brings a block that was begun anew to where it was for its client. The text of the statement whose answer has changed, if one has.
    async fn catch_up(&mut self) -> Result<Option<Arc<str>>> {
        let State::Open(transaction) = &mut self.state else { return Ok(None) };
        // While it is away nothing is written down.
        let transcript = std::mem::take(&mut transaction.transcript);
        let cursors = std::mem::take(&mut transaction.cursors);
        let scene = Scene { settings: self.settings.mark(), characteristics: transaction.characteristics };
        let notices = self.notices.len();
        let outcome = self.ask_all(&transcript).await;
        self.notices.truncate(notices);
        self.set_scene(&scene);
        if let State::Open(transaction) = &mut self.state {
            transaction.transcript = transcript;
            transaction.cursors = cursors;
            if let Ok(None) = outcome {
                transaction.behind = None;
            }
        }
        outcome
    }

    async fn ask_all(&mut self, transcript: &Transcript) -> Result<Option<Arc<str>>> {
        let mut portals: BTreeMap<u64, Again> = BTreeMap::new();
        let mut text = Arc::from("");
        for entry in transcript.entries() {
            if let Request::Prepare(asked) | Request::Start { text: asked, .. } = &entry.request {
                text = Arc::clone(&asked.text);
            }
            if !self.answers_as_before(entry, &mut portals).await? {
                return Ok(Some(text));
            }
        }
        let Some(transaction) = self.transaction() else { return Ok(None) };
        for (number, again) in portals {
            if let (Run::Rows(running), true) = (again.portal.run, again.is_wanted) {
                transaction.revived.insert(number, running);
            }
        }
        Ok(None)
    }

    async fn answers_as_before(&mut self, entry: &Entry, portals: &mut BTreeMap<u64, Again>) -> Result<bool> {
        let faults = self.database.options.faults;
        let is_query = matches!(entry.request, Request::Prepare(_) | Request::Start { .. } | Request::Take { .. });
        if faults.retry_after_handed_out && is_query {
            return Ok(true);
        }
        self.set_scene(&entry.scene);
        let answer = match self.ask_again(&entry.request, portals).await {
            Ok(answer) => Some(Answer::Given(answer)),
            Err(error) if is_passing(&error) => return Err(error),
            Err(error) => Some(Answer::Refused(self.digester().error(&self.explain(error))?)),
        };
        let is_forgotten = faults.forget_errors && matches!(entry.answer, Some(Answer::Refused(_)));
        Ok(answer == entry.answer || is_forgotten || faults.skip_comparison)
    }

    async fn ask_again(&mut self, request: &Request, portals: &mut BTreeMap<u64, Again>) -> Result<Digest> {
        match request {
            Request::Prepare(text) => {
                let statement = self.statement_again(text)?;
                let prepared = self.prepare_statement(&statement, &text.types).await?;
                self.digester().description(&prepared)
            }
            Request::Start { text, parameters, pins } => {
                // Besides the transcript and whoever runs the portal nobody has its draws.
                let is_wanted = Arc::strong_count(&pins.draws) > 1;
                let statement = self.statement_again(text)?;
                let prepared = self.prepare_statement(&statement, &text.types).await?;
                let mut portal = Portal::new(Arc::clone(&prepared), Arc::clone(parameters));
                pins.draws.rewind();
                self.begin_statement(false)?;
                self.start_pinned(&mut portal, &prepared, Arc::clone(parameters), Some(pins.clone())).await?;
                portals.insert(pins.portal, Again { portal, pins: pins.clone(), is_wanted });
                Ok(NOTHING)
            }
            Request::Take { portal, extent } => match portals.get_mut(portal) {
                Some(again) => self.take_again(again, *extent).await,
                None => Err(SqlError::internal("rows of a portal that was not begun")),
            },
            Request::Savepoint(_) | Request::Release(_) | Request::RollbackTo(_) => {
                let settings = self.settings.mark();
                let keep_writes = self.database.options.faults.drop_savepoint_undo;
                let transaction = self.transaction().ok_or_else(failed_block)?;
                match request {
                    Request::Savepoint(name) => transaction.set_savepoint(name, settings),
                    Request::Release(name) => drop(transaction.release(name)),
                    Request::RollbackTo(name) => drop(transaction.rollback_to(name, keep_writes)),
                    _ => {}
                }
                Ok(NOTHING)
            }
            Request::Signal(signal) => self.signal(signal).map(|()| NOTHING),
            Request::Once(name) => Err(SqlError::internal(format!("{name} cannot be asked again"))),
        }
    }

    fn statement_again(&self, text: &Text) -> Result<Statement> {
        let found = self.parse(&text.source)?.into_iter().find(|statement| statement.text == text.text);
        let found = found.ok_or_else(|| SqlError::internal("a statement that is not in its text"))?;
        Ok(if text.is_for_cursor { found.for_cursor() } else { found })
    }

    /// The digest of as many rows as before.
    async fn take_again(&mut self, again: &mut Again, extent: Extent) -> Result<Digest> {
        let prepared = Arc::clone(&again.portal.prepared);
        let mut digest = self.digester().rows(&prepared);
        let mut count = 0;
        let tag = loop {
            let limit = match extent {
                Extent::Step(limit) => limit,
                Extent::Rows(rows) => rows - count,
                // With one more, which must not come.
                Extent::End(rows) => rows + 1 - count,
            };
            let (rows, tag) = rows_of(self.advance(&mut again.portal, limit).await?)?;
            digest.add(&rows, &|| self.format_options())?;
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

    fn set_scene(&mut self, scene: &Scene) {
        self.settings.return_to(scene.settings.clone());
        if let Some(transaction) = self.transaction() {
            transaction.characteristics = scene.characteristics;
        }
        self.mirror_characteristics();
    }

    fn digester(&mut self) -> Arc<Digester> {
        let runtime = &self.database.client.runtime;
        let fresh = || Arc::new(Digester::new([runtime.random_u128(), runtime.random_u128()]));
        Arc::clone(self.digester.get_or_insert_with(fresh))
    }
}

/// Writing down what a block is asked and answers. Nothing happens outside of blocks, where the transaction cannot be repeated any
/// more, and while it is being repeated.
impl Session {
    /// Whether queries and their answers are written down.
    fn writes_down(&self) -> bool {
        let transcript = match &self.state {
            State::Open(transaction) => &transaction.transcript,
            _ => return false,
        };
        transcript.is_kept() && !transcript.is_off()
    }

    /// What will make another run of the statement that begins now the same as this one.
    pub(super) fn pins(&mut self) -> Option<Pins> {
        match &self.state {
            State::Open(transaction) if transaction.transcript.is_off() => {
                self.ask(|| Request::Once("locus.retry_transactions = off"));
                return None;
            }
            _ if self.writes_down() => {}
            _ => return None,
        }
        self.portals += 1;
        Some(Pins { portal: self.portals, micros: self.now_micros(), draws: Arc::default() })
    }

    /// A query is about to be bound.
    pub(super) fn ask_description(&mut self, statement: &Statement, types: &[DataType]) {
        if self.writes_down() {
            self.ask(|| Request::Prepare(Text::new(statement, types)));
        }
    }

    /// Before something is asked of the transaction.
    pub(super) fn ask(&mut self, request: impl FnOnce() -> Request) {
        if let State::Open(transaction) = &mut self.state
            && transaction.transcript.is_kept()
        {
            let scene = Scene { settings: self.settings.mark(), characteristics: transaction.characteristics };
            transaction.transcript.ask(scene, request());
        }
    }

    /// What came of it.
    pub(super) fn answer(&mut self, digest: impl FnOnce(&Digester) -> Result<Digest>) -> Result<()> {
        if self.writes_down() {
            let digest = digest(&self.digester())?;
            if let State::Open(transaction) = &mut self.state {
                transaction.transcript.answer(digest);
            }
        }
        Ok(())
    }

    /// As [`Session::answer`], for rows of a portal; with the command tag if they were the last.
    pub(super) fn answer_rows(
        &mut self,
        prepared: &Prepared,
        rows: &[Row],
        tag: Option<&str>,
        pins: &Pins,
    ) -> Result<()> {
        if self.writes_down() {
            if !pins.draws.are_known() {
                self.ask(|| Request::Once("too many values of volatile functions"));
                return Ok(());
            }
            let mut digest = self.digester().rows(prepared);
            digest.add(rows, &|| self.format_options())?;
            let extent = if tag.is_some() { Extent::End(rows.len()) } else { Extent::Rows(rows.len()) };
            let digest = digest.finish(tag);
            if let State::Open(transaction) = &mut self.state {
                transaction.transcript.answer_rows(extent, digest, pins.draws.take_bytes());
            }
        }
        Ok(())
    }

    /// The client is told what came of its request.
    pub(super) fn settle(&mut self) {
        if let State::Open(transaction) = &mut self.state {
            transaction.transcript.settle();
        }
    }

    /// Something has been done that says nothing, and is to be done again.
    pub(super) fn note(&mut self, request: impl FnOnce() -> Request) {
        self.ask(request);
        if let State::Open(transaction) = &mut self.state {
            transaction.transcript.answer(NOTHING);
            transaction.transcript.settle();
        }
    }

    /// The client is told of an error. It concludes from it what it would from rows: that a key exists, that a divisor is zero.
    pub(super) fn refuse(&mut self, error: &SqlError) {
        let digest = self.writes_down().then(|| self.digester().error(error));
        if let State::Open(transaction) = &mut self.state {
            match digest {
                _ if is_passing(error) => transaction.transcript.forget_unanswered(),
                Some(Ok(digest)) => transaction.transcript.refuse(digest),
                _ => transaction.transcript.give_up(UNREPEATABLE_ERROR),
            }
        }
    }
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
