//! Runs one portal: implicit transactions, batches of rows, the end. What meets a conflict is repeated (`repeat`).

use std::{pin::pin, sync::Arc, time::Duration};

use sqlparser::ast;
use txn::{Isolation, Stamp, Txn};

use super::{
    Ending, Portal, Prepared, Session, Statement, Step,
    cursor::Place,
    job::Later,
    portal::{Planned, Run, Running},
    prepare::failed_block,
    program::Lent,
    state::{State, Transaction},
    temporary::discards_temporary,
    transcript::{Extent, NOTHING, Pins, Request, Text},
    utility::{self, Class},
    variables,
};
use crate::{
    environment::Environment,
    error::{Result, SqlError, SqlState},
    exec::{self, routine::Routines},
    expr::EvalContext,
    parse::Body,
    settings::Characteristics,
    shared::{sequence::StatementSequences, size::Ranges},
    types::{DataType, Row, Value, datetime::POSTGRES_EPOCH_MICROS, row_bytes},
    views::{SystemViews, functions::SessionFunctions},
};

/// Rows gathered before a step is handed out. A statement that ends within these bounds can be repeated unnoticed.
const STEP_ROWS: usize = 5000;
const STEP_BYTES: usize = 2 << 20;

/// How far a statement has come.
pub(super) enum Advance {
    Finished(Vec<Row>, String),
    /// Rows, or the beginning of COPY: something leaves and the portal goes on.
    Step(Step),
}

impl Session {
    pub(super) async fn execute_portal(
        &mut self,
        portal: &mut Portal,
        max_rows: usize,
        ending: Ending,
    ) -> Result<Step> {
        match &mut portal.run {
            Run::Ready => {}
            Run::Rows(running) => {
                let left = running.portion.left(max_rows);
                return self.run_transactional(portal, left, ending).await;
            }
            Run::CopyOut(_) => {
                let advance = Box::pin(self.advance_copy_out(portal)).await?;
                return self.conclude(advance, ending).await;
            }
            Run::CopyIn(_) => return Err(SqlError::internal("COPY FROM STDIN waits for data")),
            Run::Done => {
                let message = "portal cannot be run";
                return Err(SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
            }
        }
        let parsed = Arc::clone(&portal.prepared.statement.parsed);
        if let Body::Empty = &parsed.body {
            portal.run = Run::Done;
            return Ok(Step::Empty);
        }
        match (utility::classify(&parsed.body), &parsed.body) {
            (Class::Control, body) => {
                portal.run = Run::Done;
                let tag = self.control(body).await?;
                Ok(Step::Complete(Vec::new(), tag))
            }
            _ if matches!(self.state, State::Failed(_)) => Err(failed_block()),
            (Class::Session, Body::Sql(syntax)) => {
                portal.run = Run::Done;
                if ending == Ending::More && variables::is_set_local(syntax) {
                    // It lasts as long as the implicit transaction, to which more statements belong.
                    self.ensure_transaction();
                }
                if let Some(tag) = Box::pin(self.identity_statement(syntax)).await? {
                    return self.conclude(Advance::Finished(Vec::new(), tag.to_owned()), ending).await;
                }
                if matches!(**syntax, ast::Statement::Discard { object_type } if discards_temporary(object_type))
                    && self.is_idle()
                {
                    self.drop_temporary().await;
                }
                let (rows, tag) = self.session_statement(syntax)?;
                Ok(Step::Complete(rows, tag))
            }
            (_, Body::Sql(syntax))
                if matches!(**syntax, ast::Statement::CreateIndex(_) | ast::Statement::AlterTable(_)) =>
            {
                Box::pin(self.change_with_job(portal, syntax, max_rows, ending)).await
            }
            (_, Body::Own(own))
                if own.stands_alone() && !(matches!(self.state, State::Idle) && ending == Ending::Commit) =>
            {
                let message = format!("{} cannot run inside a transaction block", own.tag());
                Err(SqlError::new(SqlState::ACTIVE_SQL_TRANSACTION, message))
            }
            _ => self.run_transactional(portal, max_rows, ending).await,
        }
    }

    /// Runs a statement, or goes on with it, within the open transaction or an implicit one that is begun for it; with
    /// [`Ending::Commit`] that one is committed. Where the cluster asks for it the transaction is begun anew, and this repeated.
    pub(super) async fn run_transactional(
        &mut self,
        portal: &mut Portal,
        max_rows: usize,
        ending: Ending,
    ) -> Result<Step> {
        let begins = matches!(portal.run, Run::Ready);
        let mut attempts = self.attempts();
        loop {
            let advanced = if begins {
                self.ensure_transaction_for(&portal.prepared.statement).await?;
                self.begin_portal(portal, max_rows).await
            } else {
                self.advance(portal, max_rows).await
            };
            let outcome = match advanced {
                Ok(advance) => self.conclude(advance, ending).await,
                Err(error) => Err(error),
            };
            match outcome {
                Ok(step) => return Ok(step),
                Err(error) => self.recover(error, &mut attempts).await?,
            }
            if begins {
                portal.run = Run::Ready;
            }
        }
    }

    /// What follows from an advance: the implicit transaction ends, or it is noted that something has left.
    async fn conclude(&mut self, advance: Advance, ending: Ending) -> Result<Step> {
        let step = match advance {
            Advance::Finished(rows, tag) => {
                if ending == Ending::Commit && matches!(self.state, State::Implicit(_)) {
                    self.commit_implicit().await?;
                }
                Step::Complete(rows, tag)
            }
            Advance::Step(step) => step,
        };
        if let Some(transaction) = self.transaction() {
            transaction.handed_out = true;
        }
        self.settle();
        Ok(step)
    }

    /// Commits the implicit transaction. Not cancelled half way: its outcome would be unknown.
    pub(super) async fn commit_implicit(&mut self) -> Result<()> {
        Box::pin(self.prepare_commit()).await?;
        match std::mem::replace(&mut self.state, State::Idle) {
            State::Implicit(transaction) => self.commit(transaction).await.map_err(|(error, transaction)| {
                self.settings.return_to(transaction.settings);
                error
            }),
            other => {
                self.state = other;
                Ok(())
            }
        }
    }

    /// Commits. After an error there is what is needed to begin the transaction anew.
    pub(super) async fn commit(
        &mut self,
        transaction: Box<Transaction>,
    ) -> std::result::Result<(), (SqlError, Box<Transaction>)> {
        let mut transaction = *transaction;
        if let Err(error) = Box::pin(transaction.announce(&self.activity)).await {
            let next = self.database.client.begin_with(transaction.characteristics.level.isolation());
            std::mem::replace(&mut transaction.txn, next).rollback().await;
            return Err((error, Box::new(transaction)));
        }
        let wrote = !transaction.txn.is_read_only();
        match transaction.txn.commit().await {
            Ok(commit) => {
                if wrote {
                    self.activity.now.lock().last_commit = Some(commit);
                }
                self.indelible += 1;
                self.held.extend(transaction.cursors.into_iter().filter(|(_, cursor)| cursor.holds));
                self.settings.end_local();
                if let Some(job) = transaction.changes.entered.clone() {
                    self.job = Later::Entered(job);
                }
                transaction.changes.after_commit(&self.database).await;
                if transaction.signals.mark() > 0 {
                    Box::pin(self.apply_signals(&transaction.signals)).await;
                }
                Ok(())
            }
            Err(error) => {
                transaction.txn = self.database.client.begin_with(transaction.characteristics.level.isolation());
                Err((error.into(), Box::new(transaction)))
            }
        }
    }

    /// Begins the implicit transaction of a statement where none is open: in the past, if the statement says so.
    pub(super) async fn ensure_transaction_for(&mut self, statement: &Statement) -> Result<()> {
        if let Some(time) = &statement.parsed.as_of {
            return Box::pin(self.begin_in_the_past(time)).await;
        }
        self.ensure_transaction();
        Ok(())
    }

    /// Begins the implicit transaction where none is open.
    pub(super) fn ensure_transaction(&mut self) {
        if matches!(self.state, State::Idle) {
            let transaction = self.new_transaction();
            self.state = State::Implicit(transaction);
        }
    }

    pub(super) fn new_transaction(&mut self) -> Box<Transaction> {
        let characteristics = self.default_characteristics();
        self.transaction_like(characteristics)
    }

    pub(super) fn transaction_like(&mut self, characteristics: Characteristics) -> Box<Transaction> {
        self.serial += 1;
        let txn = self.database.client.begin_with(characteristics.level.isolation());
        self.activity.now.lock().transaction = Some(txn.id());
        self.settings.mirror(characteristics);
        let mark = self.settings.mark();
        Box::new(Transaction::new(txn, self.serial, mark, self.now_micros(), characteristics))
    }

    pub(super) fn now_micros(&self) -> i64 {
        self.database.client.runtime.wall_micros() - POSTGRES_EPOCH_MICROS
    }

    /// What `statement_timeout` leaves for the statement that runs; for one that is run again, what is left for all of them.
    pub(super) fn statement_timeout(&self) -> Option<Duration> {
        let now = self.database.client.runtime.now();
        if let State::Open(transaction) = &self.state
            && let Some(until) = transaction.behind
        {
            return Some(until.since(now));
        }
        let timeout = self.timeout_of("statement_timeout")?;
        let used = self.statement_start.map_or(Duration::ZERO, |start| now.since(start));
        Some(timeout.saturating_sub(used))
    }

    /// Waits for something on behalf of the statement that runs, such as for the client to take its rows: what ends the statement
    /// ends that, too.
    pub async fn within_statement<T>(&mut self, work: impl Future<Output = T>) -> Result<T> {
        let runtime = &self.database.client.runtime;
        let work = async { Ok(work.await) };
        self.activity.canceller.guard(runtime, self.statement_timeout(), pin!(work)).await
    }

    /// A setting in milliseconds; 0 means that there is none.
    pub(super) fn timeout_of(&self, name: &'static str) -> Option<Duration> {
        let millis = self.settings.number(name).unsigned_abs();
        (millis > 0).then(|| Duration::from_millis(millis))
    }

    /// A statement that reads or writes the database begins, or is `preparing`: at READ COMMITTED at a time of its own.
    pub(super) fn begin_statement(&mut self, preparing: bool) -> Result<()> {
        let lock_timeout = self.timeout_of("lock_timeout");
        let in_block = matches!(self.state, State::Open(_));
        let transaction = self.transaction().ok_or_else(failed_block)?;
        transaction.begin_statement(preparing);
        transaction.txn.outlives_statement(in_block);
        transaction.txn.set_lock_timeout(lock_timeout);
        Ok(())
    }

    /// Starts a statement that needs a transaction, and runs it as far as one step goes. What is rare is boxed, so that it does
    /// not make the future of every statement large.
    async fn begin_portal(&mut self, portal: &mut Portal, max_rows: usize) -> Result<Advance> {
        let parsed = Arc::clone(&portal.prepared.statement.parsed);
        // A cursor goes on reading at the time of its declaration.
        if let Some(place) = Place::of(&parsed.body) {
            return Box::pin(self.go_to(portal, place)).await;
        }
        self.begin_statement(false)?;
        let syntax = match &parsed.body {
            Body::Sql(syntax) => &**syntax,
            Body::Own(own) if own.is_do() => return Box::pin(self.do_statement(portal, own)).await,
            Body::SplitAt { .. } | Body::Own(_) | Body::Empty => return Box::pin(self.change_schema(portal)).await,
        };
        match syntax {
            ast::Statement::Lock(lock) => Box::pin(self.lock_tables(lock)).await,
            ast::Statement::LISTEN { .. } | ast::Statement::UNLISTEN { .. } | ast::Statement::NOTIFY { .. } => {
                Box::pin(self.signal_statement(syntax)).await
            }
            ast::Statement::Copy { .. } => Box::pin(self.begin_copy(portal, syntax)).await,
            ast::Statement::Prepare { name, data_types, statement } => {
                let text = Arc::clone(&portal.prepared.statement.text);
                Box::pin(self.prepare_named(name, &text, data_types, statement)).await
            }
            ast::Statement::Call(call) => Box::pin(self.call_procedure(portal, call)).await,
            ast::Statement::Execute { .. } => Box::pin(self.execute_named(portal, syntax, max_rows)).await,
            ast::Statement::Declare { stmts } => Box::pin(self.declare(portal, stmts)).await,
            syntax if crate::bind::is_plannable(syntax) => {
                let prepared = Arc::clone(&portal.prepared);
                let parameters = Arc::clone(&portal.parameters);
                self.start_plan(portal, &prepared, parameters).await?;
                self.advance(portal, max_rows).await
            }
            _ => Box::pin(self.change_schema(portal)).await,
        }
    }

    /// Makes the portal run the plan of a prepared statement.
    pub(super) async fn start_plan(
        &mut self,
        portal: &mut Portal,
        prepared: &Prepared,
        parameters: Arc<[Value]>,
    ) -> Result<()> {
        if self.transaction().is_some_and(|transaction| !transaction.cursors.is_empty()) {
            let planned = Box::pin(self.planned(prepared)).await?;
            if planned.statement.writes().is_some() {
                Box::pin(self.finish_cursors_on(&planned.relations)).await?;
            }
        }
        let pins = self.pins();
        if let Some(pins) = &pins {
            self.ask(|| {
                let text = Text::new(&prepared.statement, &prepared.parameters);
                Request::Start { text, parameters: Arc::clone(&parameters), pins: pins.clone() }
            });
        }
        self.start_pinned(portal, prepared, parameters, pins).await?;
        self.answer(|_| Ok(NOTHING))
    }

    /// As [`Session::start_plan`], with what another run of the statement may have seen.
    pub(super) async fn start_pinned(
        &mut self,
        portal: &mut Portal,
        prepared: &Prepared,
        parameters: Arc<[Value]>,
        pins: Option<Pins>,
    ) -> Result<()> {
        let canceller = self.activity.canceller.clone();
        let runtime = Arc::clone(&self.database.client.runtime);
        let timeout = self.statement_timeout();
        let running = async {
            let planned = self.planned(prepared).await?;
            if planned.statement.tells_times() {
                self.ask(|| Request::Once("EXPLAIN ANALYZE"));
            }
            self.running(planned, parameters, &prepared.parameters, pins).await
        };
        let running = canceller.guard(&runtime, timeout, pin!(running)).await?;
        portal.run = Run::Rows(Box::new(running));
        Ok(())
    }

    /// `types`: of the parameters, as they came from the client; none: they are what they should be.
    pub(super) async fn running(
        &mut self,
        planned: Arc<Planned>,
        parameters: Arc<[Value]>,
        types: &[DataType],
        pins: Option<Pins>,
    ) -> Result<Running> {
        let mut environment = self.environment().await?;
        environment.parameters(parameters, types)?;
        if let Some(pins) = &pins {
            environment.eval.statement_micros = pins.micros;
            environment.eval.draws = Some(Arc::clone(&pins.draws));
        }
        let Some(transaction) = self.transaction() else { return Err(failed_block()) };
        if transaction.characteristics.read_only
            && let Some(command) = planned.statement.writes()
        {
            return Err(read_only(command));
        }
        Ok(Running {
            serial: transaction.serial,
            stamp: transaction.txn.stamp().await?,
            cursor: exec::start(Arc::clone(&planned.statement)),
            planned,
            environment,
            pins,
            pending: Default::default(),
            memory: Vec::new(),
            portion: Default::default(),
        })
    }

    /// What expressions and operators of the next statement see besides the transaction.
    pub(super) async fn environment(&mut self) -> Result<Environment> {
        let snapshot = self.snapshot().await?;
        let (view, catalog) = self.view(&snapshot)?;
        let now = self.now_micros();
        let Some(transaction) = self.transaction() else { return Err(failed_block()) };
        let (transaction_micros, own) = (transaction.micros, transaction.changes.own_sequences().clone());
        let cursors = transaction.cursors.iter().map(|(name, cursor)| (name.clone(), cursor.current.clone())).collect();
        let (deferral, signals) = (transaction.deferral.clone(), transaction.signals.clone());
        deferral.account(&self.database.memory);
        let listing = self.listing();
        let functions =
            SessionFunctions::new(Arc::clone(&self.database), catalog.clone(), Arc::clone(&self.pending_settings));
        Ok(Environment {
            eval: EvalContext {
                transaction_micros,
                statement_micros: now,
                runtime: Some(Arc::clone(&self.database.client.runtime)),
                catalog: Some(Arc::new(functions)),
                trigger_depth: self.programs.trigger_depth,
                cursors,
                ..EvalContext::new(Arc::clone(&view))
            },
            system: SystemViews::new(
                Arc::clone(&self.database),
                catalog.clone(),
                &self.settings,
                listing,
                self.programs.transition_tables.clone(),
            ),
            sequences: StatementSequences {
                cache: Arc::clone(&self.database.sequences),
                memory: Arc::clone(&self.sequences),
                catalog,
                own,
                role: view.role,
                locks: Arc::clone(&self.locks),
                signals,
                sizes: Ranges::default(),
            },
            memory: Arc::clone(&self.database.memory),
            memory_bytes_max: self.database.options.statement_memory_bytes_max,
            workspace: self.workspace(),
            deferral,
            unseen: None,
        })
    }

    /// Runs a plan on: to its end, to `max_rows` rows (0: any number), or until a step is full.
    pub(super) async fn advance(&mut self, portal: &mut Portal, max_rows: usize) -> Result<Advance> {
        self.revive(portal)?;
        let Run::Rows(running) = &mut portal.run else {
            return Err(SqlError::internal("a portal without a plan was advanced"));
        };
        if self.database.options.faults.panic_while_running {
            assert!(!portal.prepared.statement.text.contains("planted panic"), "planted");
        }
        let pins = running.pins.clone();
        if let Some(pins) = &pins {
            self.ask(|| Request::Take { portal: pins.portal, extent: Extent::Step(max_rows) });
        }
        let canceller = self.activity.canceller.clone();
        let runtime = Arc::clone(&self.database.client.runtime);
        let timeout = self.statement_timeout();
        let Some(transaction) = self.transaction() else { return Err(failed_block()) };
        let limit = if max_rows == 0 { usize::MAX } else { max_rows };
        // At READ COMMITTED a cursor goes on reading at the time of its own statement.
        let current = transaction.txn.resume_statement(running.stamp);
        let gathered = match running.planned.calls {
            false => {
                let gather = gather(running, &mut transaction.txn, None, &canceller, limit);
                canceller.guard(&runtime, timeout, pin!(gather)).await
            }
            true => {
                let mut lent = Lent::new(self, &running.planned.relations)?;
                let (txn, mut host) = lent.parts();
                let gather = Box::pin(gather(running, txn, Some(&mut host), &canceller, limit));
                canceller.guard(&runtime, timeout, pin!(gather)).await
            }
        };
        if let (Some(current), Some(transaction)) = (current, self.transaction()) {
            transaction.txn.resume_statement(current);
        }
        let (rows, ended) = gathered?;
        let database = Arc::clone(&self.database);
        if let Some(transaction) = self.transaction() {
            transaction.account_writes(&database)?;
        }
        running.portion.rows += rows.len();
        // Where there are rows, those count that this call has brought.
        let counted = match portal.prepared.columns {
            Some(_) => running.portion.rows as u64,
            None => running.cursor.affected(),
        };
        let tag = ended.then(|| running.planned.statement.tag(counted));
        self.apply_pending_settings()?;
        if let Some(pins) = pins {
            self.answer_rows(&portal.prepared, &rows, tag.as_deref(), &pins)?;
        }
        match tag {
            Some(tag) => {
                portal.run = Run::Done;
                Ok(Advance::Finished(rows, tag))
            }
            None if rows.len() >= limit => {
                running.portion.is_full = true;
                Ok(Advance::Step(Step::Suspended(rows)))
            }
            None => Ok(Advance::Step(Step::Rows(rows))),
        }
    }

    /// A portal of a transaction that was begun anew goes on where it is now.
    fn revive(&mut self, portal: &mut Portal) -> Result<()> {
        let Run::Rows(running) = &mut portal.run else { return Ok(()) };
        let transaction = self.transaction();
        if transaction.as_ref().is_some_and(|transaction| transaction.serial == running.serial) {
            return Ok(());
        }
        let number = running.pins.as_ref().map(|pins| pins.portal);
        let revived = transaction.zip(number).and_then(|(transaction, number)| transaction.revived.remove(&number));
        *running = revived.ok_or_else(|| SqlError::new(SqlState::INVALID_CURSOR_NAME, "portal does not exist"))?;
        Ok(())
    }

    /// Applies what `set_config` asked for.
    pub(super) fn apply_pending_settings(&mut self) -> Result<()> {
        let pending = std::mem::take(&mut *self.pending_settings.lock());
        for setting in pending {
            self.settings.set(&setting.name, setting.value.as_deref(), setting.local)?;
        }
        Ok(())
    }
}

/// Gathers rows up to `limit` or a full step; true when the plan has ended.
async fn gather(
    running: &mut Running,
    txn: &mut Txn,
    mut routines: Option<&mut dyn Routines>,
    canceller: &crate::shared::Canceller,
    limit: usize,
) -> Result<(Vec<Row>, bool)> {
    let mut rows: Vec<Row> = Vec::new();
    let mut bytes = 0;
    // The rows of the last step have left.
    running.memory.clear();
    let waits = txn.stats().lock_waits;
    loop {
        let room = limit.min(STEP_ROWS) - rows.len();
        let take = running.pending.len().min(room);
        bytes += running.pending.iter().take(take).map(row_bytes).sum::<usize>();
        rows.extend(running.pending.drain(..take));
        if rows.len() >= limit || rows.len() >= STEP_ROWS || bytes >= STEP_BYTES {
            return Ok((rows, false));
        }
        let mut context = running.environment.context(txn, canceller.flag());
        if let Some(routines) = &mut routines {
            context.routines = Some(&mut **routines);
        }
        let batch = running.cursor.next_batch(&mut context).await;
        let is_answered = batch.as_ref().map_or_else(|error| error.state().0.starts_with("23"), Option::is_none);
        if is_answered && txn.stats().lock_waits != waits {
            Box::pin(check_definitions(txn, running.stamp)).await?;
        }
        match batch? {
            Some(batch) => {
                running.pending.extend(batch);
                running.memory.extend(running.cursor.take_memory());
            }
            None => return Ok((rows, true)),
        }
    }
}

/// Checks that a statement which began at `stamp` and has waited for locks did not wait for a schema change of its tables. The commit
/// would find that out too, but at READ COMMITTED no 40001 is expected, and now the statement can still be repeated unnoticed.
async fn check_definitions(txn: &mut Txn, stamp: Stamp) -> Result<()> {
    if txn.isolation() == Isolation::ReadCommitted
        && (stamp.fence_open || txn.look_at_fences().await?.fence != stamp.fence)
    {
        txn.catch_up().await?;
    }
    Ok(())
}

/// The refusal of a read-only transaction.
pub(super) fn read_only(command: &str) -> SqlError {
    let message = format!("cannot execute {command} in a read-only transaction");
    SqlError::new(SqlState::READ_ONLY_SQL_TRANSACTION, message)
}
