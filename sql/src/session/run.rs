//! Runs one portal: implicit transactions, batches of rows, the end. What meets a conflict is repeated (`repeat`).

use std::{cell::RefCell, pin::pin, sync::Arc};

use sqlparser::ast;
use txn::{Isolation, Stamp, Txn};

use super::{
    Ending, Portal, Prepared, Session, Step,
    backup::transfer,
    bound::turn_into_cursor,
    change::{begin_for_refresh, change_schema},
    control::{control, require_block},
    copying::{advance_copy_out, begin_copy},
    cursor::{Place, declare, execute_cursor, finish_cursors_on, go_to},
    foresight::Foresight,
    identity::identity_statement,
    job::change_with_job,
    listen::signal_statement,
    modes::begin_implicit_block,
    named::{execute_named, executed, prepare_named},
    operation::operate,
    point,
    portal::{Planned, Run, Running},
    prepare::current_plan,
    program::{Lent, call_procedure, do_statement, inherited_view},
    repeat::{begin_attempts, recover},
    set,
    state::{State, failed_block},
    table_lock::lock_tables,
    transcript::{Extent, NOTHING, Pins, Request},
    utility::{self, Class, session_statement},
};
use crate::{
    ddl::PendingStatistics,
    error::{Notice, Result, SqlError, SqlState},
    exec::{self, routine::Routines},
    parse::{Body, OwnStatement},
    plan::{self, Plan, Tree, Writing},
    shared::Database,
    types::{DataType, Row, Value, row_bytes, to_text},
};

/// Rows gathered before a step is handed out. A statement that ends within these bounds can be repeated unnoticed.
pub(super) const STEP_ROWS: usize = 5000;
pub(super) const STEP_BYTES: usize = 2 << 20;

/// How far a statement has come.
pub(super) enum Advance {
    Finished(Vec<Row>, String),
    /// Rows, or the beginning of COPY: something leaves and the portal goes on.
    Step(Step),
}

/// The general path of every statement. Futures are copied when they are made, so each kind of statement is boxed by itself, and pays
/// for no other.
pub(super) async fn execute_portal(
    session: &mut Session,
    portal: &mut Portal,
    max_rows: usize,
    ending: Ending,
) -> Result<Step> {
    match &mut portal.run {
        Run::Ready => {}
        Run::Rows(running) => {
            let left = running.portion.left(max_rows);
            return Box::pin(run_transactional(session, portal, left, ending)).await;
        }
        Run::Computed(rest) => {
            let advance = Box::pin(rest.advance(session, max_rows)).await?;
            return conclude(session, &portal.prepared, advance, ending).await;
        }
        Run::CopyOut(_) => {
            let advance = Box::pin(advance_copy_out(session, portal)).await?;
            return conclude(session, &portal.prepared, advance, ending).await;
        }
        Run::CopyIn(..) => return Err(SqlError::internal("COPY FROM STDIN waits for data")),
        Run::Suspended(_) | Run::Done => {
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
            let tag = Box::pin(control(session, body, ending)).await?;
            Ok(Step::Complete(Vec::new(), tag))
        }
        _ if matches!(session.state, State::Failed(_)) => Err(failed_block()),
        (Class::Session, Body::Sql(syntax)) => {
            portal.run = Run::Done;
            if ending == Ending::More && set::is_set_local(syntax) {
                // It lasts as long as the implicit transaction, to which more statements belong.
                session.ensure_transaction();
            } else if ending == Ending::More && set::is_about_transactions(syntax) {
                begin_implicit_block(session);
            }
            if let Some(tag) = Box::pin(identity_statement(session, syntax)).await? {
                return conclude(session, &portal.prepared, Advance::Finished(Vec::new(), tag.to_owned()), ending)
                    .await;
            }
            if let ast::Statement::Discard { object_type } = **syntax {
                Box::pin(utility::discard_in_cluster(session, object_type)).await;
            }
            let (rows, tag) = session_statement(session, syntax)?;
            Ok(Step::Complete(rows, tag))
        }
        (_, Body::Sql(syntax))
            if matches!(**syntax, ast::Statement::CreateIndex(_) | ast::Statement::AlterTable(_)) =>
        {
            Box::pin(change_with_job(session, portal, syntax, max_rows, ending)).await
        }
        (_, Body::Own(own)) if own.stands_alone() && !(session.state.is_idle() && ending == Ending::Commit) => {
            let message = format!("{} cannot run inside a transaction block", own.name());
            Err(SqlError::new(SqlState::ACTIVE_SQL_TRANSACTION, message))
        }
        (_, body) => {
            if let Some(statement) = body.transfer() {
                return Box::pin(transfer(session, portal, statement)).await;
            }
            if let Body::Own(own) = body
                && let OwnStatement::Operation(operation) = **own
            {
                return Box::pin(operate(session, portal, operation)).await;
            }
            if let Some(place) = Place::of(body) {
                Box::pin(turn_into_cursor(session, &place.name())).await?;
            }
            Box::pin(run_transactional(session, portal, max_rows, ending)).await
        }
    }
}

/// Runs a statement, or goes on with it, within the open transaction or an implicit one that is begun for it; with
/// [`Ending::Commit`] that one is committed. Where the cluster asks for it the transaction is begun anew, and this repeated.
pub(super) async fn run_transactional(
    session: &mut Session,
    portal: &mut Portal,
    max_rows: usize,
    ending: Ending,
) -> Result<Step> {
    let begins = matches!(portal.run, Run::Ready);
    let mut attempts = begin_attempts(session);
    loop {
        let advanced = if begins {
            if ending == Ending::Commit {
                begin_for_refresh(session, &portal.prepared.statement.parsed.body);
            }
            session.ensure_transaction_for(&portal.prepared.statement).await?;
            begin_portal(session, portal, max_rows).await
        } else {
            Box::pin(advance_plan(session, portal, max_rows)).await
        };
        let outcome = match advanced {
            Ok(advance) => conclude(session, &portal.prepared, advance, ending).await,
            Err(error) => Err(error),
        };
        match outcome {
            Ok(step) => return Ok(step),
            Err(error) => recover(session, error, &mut attempts).await?,
        }
        if begins {
            portal.run = Run::Ready;
        }
    }
}

/// What follows from an advance: the implicit transaction ends, or it is noted that something has left.
async fn conclude(session: &mut Session, prepared: &Prepared, advance: Advance, ending: Ending) -> Result<Step> {
    let step = match advance {
        Advance::Finished(rows, tag) => {
            if ending == Ending::Commit && matches!(session.state, State::Implicit(_)) {
                check_translatable(session, prepared, &rows)?;
                Box::pin(session.commit_implicit()).await?;
            }
            Step::Complete(rows, tag)
        }
        Advance::Step(step) => step,
    };
    if let Some(transaction) = session.transaction() {
        transaction.handed_out = true;
    }
    session.settle();
    Ok(step)
}

/// Fails with 22P05 unless the client's encoding has all characters of an answer. After the commit it would be too late for an error.
fn check_translatable(session: &Session, prepared: &Prepared, rows: &[Row]) -> Result<()> {
    let Some(columns) = &prepared.columns else { return Ok(()) };
    let encoding = session.client_encoding();
    if encoding.is_unchanged() {
        return Ok(());
    }
    let options = session.format_options();
    columns.iter().try_for_each(|column| encoding.encode(&column.name).map(drop))?;
    let mut values = rows.iter().flat_map(|row| row.iter().zip(columns)).filter(|(value, _)| !value.is_null());
    values.try_for_each(|(value, column)| encoding.encode(&to_text(value, column.ty, &options)).map(drop))
}

/// Starts a statement that needs a transaction, and runs it as far as one step goes. What is rare is boxed, so that it does
/// not make the future of every statement large.
async fn begin_portal(session: &mut Session, portal: &mut Portal, max_rows: usize) -> Result<Advance> {
    let parsed = Arc::clone(&portal.prepared.statement.parsed);
    // A cursor goes on reading at the time of its declaration.
    if let Some(place) = Place::of(&parsed.body) {
        return Box::pin(go_to(session, portal, place)).await;
    }
    if let Some(name) = &portal.cursor {
        return Box::pin(execute_cursor(session, name, max_rows)).await;
    }
    session.begin_statement(false)?;
    let syntax = match &parsed.body {
        Body::Sql(syntax) => &**syntax,
        Body::Own(own) if own.is_do() => return Box::pin(do_statement(session, portal, own)).await,
        Body::SplitAt { .. } | Body::Own(_) | Body::Empty => return Box::pin(change_schema(session, portal)).await,
    };
    match syntax {
        ast::Statement::Lock(lock) => {
            require_block(session, &portal.prepared.statement, "LOCK TABLE")?;
            Box::pin(lock_tables(session, lock)).await
        }
        ast::Statement::LISTEN { .. } | ast::Statement::UNLISTEN { .. } | ast::Statement::NOTIFY { .. } => {
            Box::pin(signal_statement(session, syntax)).await
        }
        ast::Statement::Copy { .. } => Box::pin(begin_copy(session, portal, syntax)).await,
        ast::Statement::Prepare { name, data_types, statement } => {
            let text = Arc::clone(&portal.prepared.statement.text);
            Box::pin(prepare_named(session, name, &text, data_types, statement)).await
        }
        ast::Statement::Call(_) => Box::pin(call_procedure(session, portal)).await,
        syntax if executed(syntax).is_some() => Box::pin(execute_named(session, portal, syntax, max_rows)).await,
        ast::Statement::Declare { stmts } => Box::pin(declare(session, portal, stmts)).await,
        syntax if crate::bind::is_plannable(syntax) => {
            match point::within_transaction(session, portal, max_rows).await? {
                Some(advance) => Ok(advance),
                None => Box::pin(begin_plan(session, portal, max_rows)).await,
            }
        }
        _ => Box::pin(change_schema(session, portal)).await,
    }
}

async fn begin_plan(session: &mut Session, portal: &mut Portal, max_rows: usize) -> Result<Advance> {
    let (prepared, parameters) = (Arc::clone(&portal.prepared), Arc::clone(&portal.parameters));
    start_plan(session, portal, &prepared, parameters).await?;
    advance_plan(session, portal, max_rows).await
}

/// Returns true if cursors or portals of the transaction are half read: they must not see what is written from now on.
pub(super) fn has_open_cursors(session: &mut Session) -> bool {
    let has_portals = session.resources.suspended.iter().any(|portal| portal.strong_count() > 0);
    session.transaction().is_some_and(|transaction| has_portals || !transaction.cursors.is_empty())
}

/// Makes the portal run the plan of a prepared statement.
pub(super) async fn start_plan(
    session: &mut Session,
    portal: &mut Portal,
    prepared: &Prepared,
    parameters: Arc<[Value]>,
) -> Result<()> {
    if has_open_cursors(session) {
        let planned = Box::pin(current_plan(session, prepared)).await?;
        if planned.statement.writes(Writing::Any).is_some() {
            Box::pin(finish_cursors_on(session, &planned.relations)).await?;
        }
    }
    let pins = session.pins();
    if let Some(pins) = &pins {
        session.ask_start(prepared, &parameters, pins);
    }
    start_pinned(session, portal, prepared, parameters, pins).await?;
    session.answer(|_| Ok(NOTHING))
}

/// As [`start_plan`], with what another run of the statement may have seen.
pub(super) async fn start_pinned(
    session: &mut Session,
    portal: &mut Portal,
    prepared: &Prepared,
    parameters: Arc<[Value]>,
    pins: Option<Pins>,
) -> Result<()> {
    let limits = session.limits();
    let running = pin!(async {
        let planned = current_plan(session, prepared).await?;
        if planned.statement.tells_times() {
            session.ask(|| Request::Once("EXPLAIN ANALYZE"));
        }
        begin_running(session, planned, parameters, &prepared.parameters, pins).await.map(Box::new)
    });
    portal.run = Run::Rows(limits.guard(running).await?);
    Ok(())
}

/// `types`: of the parameters, as they came from the client; none: they are what they should be.
pub(super) async fn begin_running(
    session: &mut Session,
    planned: Arc<Planned>,
    parameters: Arc<[Value]>,
    types: &[DataType],
    pins: Option<Pins>,
) -> Result<Running> {
    let mut environment = session.environment().await?;
    environment.parameters(parameters, types)?;
    if let Some(pins) = &pins {
        environment.eval.statement_micros = pins.micros;
        environment.eval.draws = Some(Arc::clone(&pins.draws));
    }
    let inherited = inherited_view(session, &planned)?;
    if planned.calls && planned.foresight.get().is_none() && planned.statement.writes(Writing::Rows).is_some() {
        let (_, catalog) = session.variables.view(&planned.snapshot)?;
        planned.foresight.get_or_init(|| Arc::new(Foresight::new(&planned.relations, &catalog)));
    }
    let Some(transaction) = session.transaction() else { return Err(failed_block()) };
    if let Some(command) = transaction.forbidden_writes().and_then(|scope| planned.statement.writes(scope)) {
        return Err(SqlError::read_only(command));
    }
    Ok(Running {
        reads_through_view: inherited.is_some(),
        view: inherited.or_else(|| match planned.foresight.get() {
            Some(foresight) => Some(foresight.open_view(&mut transaction.txn)),
            None => planned.calls.then(|| transaction.txn.open_view()),
        }),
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

/// Runs a plan on: to its end, to `max_rows` rows (0: any number), or until a step is full.
pub(super) async fn advance_plan(session: &mut Session, portal: &mut Portal, max_rows: usize) -> Result<Advance> {
    revive(session, portal)?;
    let Run::Rows(running) = &mut portal.run else {
        return Err(SqlError::internal("a portal without a plan was advanced"));
    };
    if session.database.options.faults.panic_while_running {
        assert!(!portal.prepared.statement.text.contains("planted panic"), "planted");
    }
    let pins = running.pins.clone();
    if let Some(pins) = &pins {
        session.ask(|| Request::Take { portal: pins.portal, extent: Extent::Step(max_rows) });
    }
    let limits = session.limits();
    let Some(transaction) = session.transaction() else { return Err(failed_block()) };
    let limit = if max_rows == 0 { usize::MAX } else { max_rows };
    // At READ COMMITTED a cursor goes on reading at the time of its own statement.
    let current = transaction.txn.resume_statement(running.stamp);
    let gathered = match running.view.is_some() {
        false => limits.guard(pin!(gather(running, &mut transaction.txn, None, &limits.canceller, limit))).await,
        true => {
            let mut lent = Lent::new(session, &running.planned.relations, running.view.clone())?;
            lent.foresight = running.planned.foresight.get().cloned();
            let (txn, mut host) = lent.parts();
            txn.read_through(running.view.clone().filter(|_| running.reads_through_view));
            let gather = Box::pin(gather(running, txn, Some(&mut host), &limits.canceller, limit));
            limits.guard(pin!(gather)).await
        }
    };
    if let (Some(current), Some(transaction)) = (current, session.transaction()) {
        transaction.txn.resume_statement(current);
    }
    warn_of_locks(session);
    let (rows, ended) = gathered?;
    account_writes(session, &running.planned.statement, ended.then(|| running.cursor.affected()))?;
    running.portion.rows += rows.len();
    // Where there are rows, those count that this call has brought.
    let counted = match portal.prepared.columns {
        Some(_) => running.portion.rows as u64,
        None => running.cursor.affected(),
    };
    let tag = ended.then(|| running.planned.statement.tag(counted));
    super::set::apply_pending_settings(session)?;
    if let Some(pins) = pins {
        session.answer_rows(&portal.prepared, &rows, tag.as_deref(), &pins)?;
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

/// Tells the client what has become of its advisory locks.
pub(super) fn warn_of_locks(session: &mut Session) {
    for warning in session.resources.locks.take_warnings() {
        let error = SqlError::new(SqlState("01000"), warning);
        session.notices.raise(Notice { severity: "WARNING", error }, &session.variables.settings);
    }
}

/// Counts the memory of what a statement has buffered, and once it has ended the rows that it has `affected`.
pub(super) fn account_writes(session: &mut Session, statement: &plan::Statement, affected: Option<u64>) -> Result<()> {
    let (State::Implicit(transaction) | State::Open(transaction)) = &mut session.state else { return Ok(()) };
    transaction.account_writes(&session.database)?;
    let counts = session.database.options.analyze_interval.is_some() && !transaction.txn.is_read_only();
    if let Some(rows) = affected.filter(|_| counts) {
        count_changed_rows(&mut transaction.changes.statistics, &session.database, statement, rows);
    }
    Ok(())
}

/// Notes what a plan has changed, for automatic analyses. How many rows a change within `WITH` had is not known here: as many as the
/// statement, by a guess.
fn count_changed_rows(pending: &mut PendingStatistics, database: &Database, statement: &plan::Statement, rows: u64) {
    let query = match statement {
        plan::Statement::Query(query) => query,
        plan::Statement::Change(change) => {
            pending.add_changed_rows(database, change.target().relation.id, rows);
            change.source()
        }
        plan::Statement::Explain { .. } => return,
    };
    let pending = RefCell::new(pending);
    query.any(&|node| {
        if let Plan::Change(change) = node {
            pending.borrow_mut().add_changed_rows(database, change.target().relation.id, rows.max(1));
        }
        false
    });
}

/// A portal of a transaction that was begun anew goes on where it is now.
fn revive(session: &mut Session, portal: &mut Portal) -> Result<()> {
    let Run::Rows(running) = &mut portal.run else { return Ok(()) };
    let transaction = session.transaction();
    if transaction.as_ref().is_some_and(|transaction| transaction.serial == running.serial) {
        return Ok(());
    }
    let number = running.pins.as_ref().map(|pins| pins.portal);
    let revived = transaction.zip(number).and_then(|(transaction, number)| transaction.revived.remove(&number));
    *running = revived.ok_or_else(portal_gone)?;
    Ok(())
}

/// The error for a portal whose transaction has ended.
pub(super) fn portal_gone() -> SqlError {
    SqlError::new(SqlState::INVALID_CURSOR_NAME, "portal does not exist")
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
    let mut context = running.environment.context(txn, canceller.flag());
    if let Some(routines) = &mut routines {
        context.routines = Some(&mut **routines);
    }
    loop {
        let room = limit.min(STEP_ROWS) - rows.len();
        let take = running.pending.len().min(room);
        bytes += running.pending.iter().take(take).map(row_bytes).sum::<usize>();
        rows.extend(running.pending.drain(..take));
        if rows.len() >= limit || rows.len() >= STEP_ROWS || bytes >= STEP_BYTES {
            return Ok((rows, false));
        }
        let batch = running.cursor.next_batch(&mut context).await;
        let is_answered = batch.as_ref().map_or_else(|error| error.state().0.starts_with("23"), Option::is_none);
        if is_answered && context.txn.stats().lock_waits != waits {
            Box::pin(check_definitions(context.txn, running.stamp)).await?;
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
pub(super) async fn check_definitions(txn: &mut Txn, stamp: Stamp) -> Result<()> {
    if txn.isolation() == Isolation::ReadCommitted
        && (stamp.fence_open || txn.look_at_fences().await?.fence != stamp.fence)
    {
        txn.catch_up().await?;
    }
    Ok(())
}
