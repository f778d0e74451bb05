//! Functions, procedures, triggers and blocks of DO at work. A body runs in the session like what a client sends: each of its
//! statements is planned and executed by the same code, in the same transaction.
//!
//! A function is most often called from within a running plan, which has the transaction ([`Lent`]). For the time of the call the
//! session gets it back.
//!
//! | file | does |
//! |---|---|
//! | `inner` | plans and runs a statement of a body |
//! | `function` | functions in SQL, and what becomes of results |
//! | `frame`, `names` | a PL/pgSQL function at work: its variables, and expressions over them |
//! | `block`, `statement`, `loops`, `cursor`, `raise` | what its statements do |
//! | `call` | CALL, DO, and ends of transactions within them |
//! | `trigger` | trigger functions |

mod block;
mod call;
mod confinement;
mod cursor;
mod frame;
mod function;
mod inner;
mod loops;
mod names;
mod raise;
mod statement;
mod trigger;

use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
};

use base::{BoxFuture, TableId};
use parking_lot::Mutex;
use txn::{Isolation, Stamp, Txn, View};

use self::confinement::Confinement;
use self::{block::run_function, function::run_sql_function, inner::Inner};
use super::{Session, Statement, foresight::Foresight, portal::Planned, state::failed_block};
use crate::{
    bind,
    catalog::{Routine, routine::Language},
    encode::table_span,
    error::{Result, SqlError, SqlState},
    exec::routine::{Caller, Firing, Routines, check_domain},
    expr::{RoutineCall, function::Volatility},
    plpgsql,
    settings::Identity,
    stack,
    types::{DataType, Row, Value},
    views::TransitionTable,
};

pub(super) use self::{
    call::{call_procedure, do_statement, prepare_call},
    confinement::restricted,
    inner::run_text,
    trigger::fire_trigger,
};

/// Calls within each other.
const DEPTH_MAX: u32 = 250;
/// Functions whose parsed texts and plans are kept.
const KEPT_MAX: usize = 500;

/// What a session knows of functions.
#[derive(Default)]
pub(super) struct Programs {
    /// Triggers that are running within each other.
    pub trigger_depth: i32,
    /// Calls that are under way, within each other.
    pub depth: u32,
    /// The function that runs must not change anything: it is not VOLATILE. Nor do its statements see what others have done meanwhile.
    fixed: bool,
    /// Nobody's plan waits for the end of what runs: it may end the transaction.
    may_commit: bool,
    /// It has done so.
    committed: bool,
    /// The function runs with the privileges of an owner, and must not change them.
    pub is_restricted: bool,
    /// What the calls are a part of, where that keeps them from changing the schema.
    pub operation: Option<Operation>,
    /// Of the statement that waits for a call: what functions that are not VOLATILE see of the transaction's writes.
    view: Option<View>,
    /// OIDs of the relations of the plans that wait for a call.
    pub in_use: Vec<u32>,
    /// OIDs of the relations that statements of functions may have written to.
    changed: BTreeSet<u32>,
    /// Those that statements of VOLATILE functions may have read.
    read: BTreeSet<u32>,
    /// Grows whenever a body may have changed the catalog or begun another transaction.
    generation: u64,
    /// For the schema change that is about to run.
    pub constants: Option<Arc<bind::Constants>>,
    /// The PL/pgSQL functions that are under way, outermost first, each with the line and the kind of its current statement.
    places: Vec<(Arc<Program>, (u32, &'static str))>,
    /// Cursors that were given a name so far.
    unnamed_cursors: u64,
    /// Of the trigger function that runs.
    pub transition_tables: Vec<TransitionTable>,
    kept: HashMap<(u32, Vec<DataType>), Arc<Program>>,
}

#[derive(Clone, Copy)]
pub(super) enum Operation {
    /// The query of a materialized view runs, for a session that may have more rights than its owner.
    Refresh,
    /// A schema change is half done.
    SchemaChange,
}

/// A body as it is run.
pub(super) struct Program {
    /// `None`: of DO.
    routine: Option<Arc<Routine>>,
    /// As errors name it: `f(integer)`.
    name: String,
    text: Text,
    /// By place in the text.
    plans: Mutex<Vec<Option<Arc<Inner>>>>,
}

enum Text {
    Sql(Vec<Statement>),
    PlPgSql(plpgsql::Function),
}

impl Programs {
    /// A new statement of the client begins: whatever was left behind by one that was cancelled counts no more.
    pub fn begin(&mut self) {
        let kept = std::mem::take(&mut self.kept);
        *self = Programs { kept, unnamed_cursors: self.unnamed_cursors, ..Programs::default() };
    }

    pub fn is_running(&self) -> bool {
        self.depth > 0
    }
}

impl Program {
    fn new(routine: Option<Arc<Routine>>, name: String, text: Text) -> Program {
        let places = match &text {
            Text::Sql(statements) => statements.len(),
            Text::PlPgSql(function) => function.places,
        };
        Program { routine, name, text, plans: Mutex::new(vec![None; places]) }
    }

    /// Returns a place in it as the context of an error says it.
    fn place(&self, (line, what): (u32, &str)) -> String {
        match what {
            "" => format!("PL/pgSQL function {}", self.name),
            what if what.starts_with("during") => format!("PL/pgSQL function {} line {line} {what}", self.name),
            what => format!("PL/pgSQL function {} line {line} at {what}", self.name),
        }
    }

    fn function(&self) -> Result<&plpgsql::Function> {
        match &self.text {
            Text::PlPgSql(function) => Ok(function),
            Text::Sql(_) => Err(SqlError::internal("a function in SQL was taken for one in PL/pgSQL")),
        }
    }
}

/// What holds again when a call is over.
struct Outside {
    trigger_depth: i32,
    fixed: bool,
    may_commit: bool,
    is_restricted: bool,
    operation: Option<Operation>,
    view: Option<View>,
    identity: Option<Identity>,
    transition_tables: Vec<TransitionTable>,
    /// Those of the SET clauses: the name, the value, and the value beyond the transaction.
    settings: Vec<(String, Option<String>, Option<String>)>,
}

/// Calls a function; its value, or those of its set.
pub(super) fn call_routine<'a>(
    session: &'a mut Session,
    call: &'a RoutineCall,
    args: Vec<Value>,
) -> BoxFuture<'a, Result<Vec<Value>>> {
    stack::with_more(Box::pin(async move {
        let snapshot = session.snapshot().await?;
        let routine = snapshot.routines.get(call.oid).cloned().ok_or_else(|| {
            SqlError::new(SqlState::UNDEFINED_FUNCTION, format!("function {} does not exist any more", call.name))
        })?;
        let (_, catalog) = session.variables.view(&snapshot)?;
        let checks = bind::result_checks(&routine, &catalog)?;
        let routine = bind::instantiate(&routine, &call.types, &catalog);
        let outside = enter(session, Some(&routine))?;
        let result = match routine.language {
            Language::Sql => run_sql_function(session, &routine, &call.types, args).await,
            Language::PlPgSql => run_function(session, &routine, &call.types, args).await,
            Language::Internal => Err(SqlError::internal("a constructor that the binder has not replaced")),
        };
        leave(session, outside)?;
        let values = result?;
        if let Some(checks) = checks {
            let eval = session.environment().await?.eval;
            for value in &values {
                check_domain(&checks, value, &eval, &mut *session).await?;
            }
        }
        Ok(values)
    }))
}

/// As [`run_text`], for the refresh of a materialized view, with the rights of its owner. Returns the number of rows.
pub(super) async fn run_refresh(session: &mut Session, role: &str, text: &str) -> Result<i64> {
    let mut outside = enter(session, None)?;
    let confinement = Confinement::begin(session)?;
    session.programs.operation = Some(Operation::Refresh);
    let outcome = match act_as(session, role, &mut outside) {
        Ok(()) => run_text(session, text, &bind::Constants::default()).await,
        Err(error) => Err(error),
    };
    leave(session, outside)?;
    confinement.end(session, outcome)
}

/// A body begins: with the rights and the settings that it was made with.
fn enter(session: &mut Session, routine: Option<&Arc<Routine>>) -> Result<Outside> {
    if session.programs.depth >= DEPTH_MAX {
        return Err(SqlError::new(SqlState::STATEMENT_TOO_COMPLEX, "stack depth limit exceeded")
            .hint(format!("Functions may call each other up to {DEPTH_MAX} levels deep.")));
    }
    let programs = &mut session.programs;
    let mut outside = Outside {
        trigger_depth: programs.trigger_depth,
        fixed: programs.fixed,
        may_commit: programs.may_commit,
        is_restricted: programs.is_restricted,
        operation: programs.operation,
        view: programs.view.clone(),
        identity: None,
        transition_tables: std::mem::take(&mut programs.transition_tables),
        settings: Vec::new(),
    };
    session.programs.depth += 1;
    session.programs.trigger_depth += i32::from(routine.is_some_and(|routine| routine.is_trigger()));
    match routine.map_or(Ok(()), |routine| adopt(session, routine, &mut outside)) {
        Ok(()) => Ok(outside),
        Err(error) => leave(session, outside).and(Err(error)),
    }
}

fn adopt(session: &mut Session, routine: &Routine, outside: &mut Outside) -> Result<()> {
    session.programs.fixed = routine.volatility != Volatility::Volatile;
    session.programs.view.take_if(|_| routine.volatility == Volatility::Volatile);
    session.programs.may_commit &= routine.is_procedure && !routine.security_definer && routine.settings.is_empty();
    if routine.security_definer {
        act_as(session, &routine.owner, outside)?;
    }
    for (name, value) in &routine.settings {
        let before = session.variables.settings.show(name);
        session.variables.settings.set(name, Some(value.as_str()), true)?;
        outside.settings.push((name.clone(), before, session.variables.settings.lasting(name)));
    }
    Ok(())
}

fn leave(session: &mut Session, outside: Outside) -> Result<()> {
    session.programs.depth = session.programs.depth.saturating_sub(1);
    (session.programs.fixed, session.programs.may_commit) = (outside.fixed, outside.may_commit);
    session.programs.is_restricted = outside.is_restricted;
    (session.programs.operation, session.programs.view) = (outside.operation, outside.view);
    session.programs.trigger_depth = outside.trigger_depth;
    session.programs.transition_tables = outside.transition_tables;
    for (name, value, lasting) in outside.settings.into_iter().rev() {
        // What the body has set without LOCAL outlives the call.
        let now = session.variables.settings.lasting(&name);
        let value = if now == lasting { value } else { now };
        session.variables.settings.set(&name, value.as_deref(), true)?;
    }
    if let (Some(identity), Some(catalog)) = (outside.identity, session.variables.last_catalog().cloned()) {
        session.variables.set_identity(identity, true, &catalog.roles);
    }
    Ok(())
}

fn act_as(session: &mut Session, owner: &str, outside: &mut Outside) -> Result<()> {
    let before = *outside.identity.insert(session.variables.settings.identity());
    session.programs.is_restricted = true;
    let catalog = session
        .variables
        .last_catalog()
        .cloned()
        .ok_or_else(|| SqlError::internal("a function runs before any statement"))?;
    session.variables.set_identity(Identity { role: Some(catalog.roles.oid(owner)), ..before }, true, &catalog.roles);
    Ok(())
}

/// Returns the view that a plan reads through: that of the calling statement, within a function that is not VOLATILE. 0A000 if it
/// cannot hide what that statement has written.
pub(super) fn inherited_view(session: &Session, planned: &Planned) -> Result<Option<View>> {
    let Some(view) = session.programs.view.as_ref().filter(|_| session.programs.fixed) else { return Ok(None) };
    let mut tables = planned.relations.iter().filter_map(|oid| planned.snapshot.get(TableId(*oid)));
    match tables.find(|table| table.table().is_some() && !view.watch(table_span(table.id))) {
        None => Ok(Some(view.clone())),
        Some(table) => Err(SqlError::unsupported(format!(
            "a first look at \"{}\" by a non-volatile function after its statement has written many rows",
            table.name
        ))
        .past_handlers()),
    }
}

/// The program of a routine for arguments of these types, parsed if need be.
fn program_of(
    session: &mut Session,
    routine: &Arc<Routine>,
    types: &[DataType],
    parse: impl FnOnce(&Routine) -> Result<Text>,
) -> Result<Arc<Program>> {
    let key = (routine.oid, types.to_vec());
    let is_same = |kept: &&Arc<Program>| kept.routine.as_ref().is_some_and(|kept| kept.version == routine.version);
    if let Some(kept) = session.programs.kept.get(&key).filter(is_same) {
        return Ok(Arc::clone(kept));
    }
    let text = parse(routine)?;
    let program = Arc::new(Program::new(Some(Arc::clone(routine)), routine.signature(), text));
    if session.programs.kept.len() >= KEPT_MAX {
        session.programs.kept.clear();
    }
    session.programs.kept.insert(key, Arc::clone(&program));
    Ok(program)
}

/// The transaction of a session while a plan works with it: the session gets it back when this goes.
pub(super) struct Lent<'s> {
    session: &'s mut Session,
    txn: Txn,
    /// The length of [`Programs::in_use`] without this plan.
    used_before: usize,
    /// What [`Programs`] has without this plan.
    outside: (Option<View>, Option<Operation>),
    /// Of a plan that writes.
    pub foresight: Option<Arc<Foresight>>,
}

impl Lent<'_> {
    /// Lends the transaction to a plan that works on `relations`, and whose statement began with this view.
    pub fn new<'s>(session: &'s mut Session, relations: &[u32], view: Option<View>) -> Result<Lent<'s>> {
        // Somebody must stand in its place; nothing is asked of it.
        let standin = session.database.client.begin();
        let transaction = session.transaction().ok_or_else(failed_block)?;
        let txn = std::mem::replace(&mut transaction.txn, standin);
        let used_before = session.programs.in_use.len();
        session.programs.in_use.extend(relations);
        let outside = (std::mem::replace(&mut session.programs.view, view), session.programs.operation);
        Ok(Lent { session, txn, used_before, outside, foresight: None })
    }

    /// Lends the transaction to a schema change.
    pub fn for_schema_change(session: &mut Session) -> Result<Lent<'_>> {
        let lent = Lent::new(session, &[], None)?;
        lent.session.programs.operation = Some(Operation::SchemaChange);
        Ok(lent)
    }

    pub fn parts(&mut self) -> (&mut Txn, Host<'_>) {
        (
            &mut self.txn,
            Host { session: &mut *self.session, foresight: self.foresight.as_deref(), owner: None, acting: None },
        )
    }
}

impl Drop for Lent<'_> {
    fn drop(&mut self) {
        self.session.programs.in_use.truncate(self.used_before);
        (self.session.programs.view, self.session.programs.operation) = std::mem::take(&mut self.outside);
        self.txn.read_through(None);
        exchange(self.session, &mut self.txn);
    }
}

fn exchange(session: &mut Session, txn: &mut Txn) {
    if let Some(transaction) = session.transaction() {
        std::mem::swap(&mut transaction.txn, txn);
    }
}

/// The session as a running plan calls it.
pub(super) struct Host<'s> {
    session: &'s mut Session,
    foresight: Option<&'s Foresight>,
    /// See [`Routines::act_for`].
    owner: Option<String>,
    /// The owner whose privileges the session has taken. It keeps them from call to call: plans are made anew after each change.
    acting: Option<(String, Outside)>,
}

impl Host<'_> {
    /// Gives the session the privileges that the next call is to have.
    fn switch(&mut self) -> Result<()> {
        if self.owner.as_ref() == self.acting.as_ref().map(|(owner, _)| owner) {
            return Ok(());
        }
        self.acting.take().map_or(Ok(()), |(_, outside)| leave(self.session, outside))?;
        let Some(owner) = &self.owner else { return Ok(()) };
        let (_, outside) = self.acting.insert((owner.clone(), enter(self.session, None)?));
        act_as(self.session, owner, outside)
    }
}

impl Drop for Host<'_> {
    fn drop(&mut self) {
        self.owner = None;
        // Only settings can fail to be restored, and it has changed none.
        let _restored = self.switch();
    }
}

/// The session with its transaction, for the time of a call.
struct Whole<'c> {
    session: &'c mut Session,
    txn: &'c mut Txn,
    /// What the plan reads through. The statements of the call decide for themselves.
    view: Option<View>,
}

impl<'c> Whole<'c> {
    fn new(session: &'c mut Session, txn: &'c mut Txn) -> Whole<'c> {
        let view = txn.read_through(None);
        exchange(session, txn);
        Whole { session, txn, view }
    }

    /// When the plan reads, where that is a time of its statement's own.
    async fn time(&mut self) -> Result<Option<Stamp>> {
        let transaction = self.session.transaction().ok_or_else(failed_block)?;
        match transaction.txn.isolation() {
            Isolation::ReadCommitted => Ok(Some(transaction.txn.stamp().await?)),
            _ => Ok(None),
        }
    }

    /// It goes on reading then.
    async fn return_to(&mut self, time: Option<Stamp>) -> Result<()> {
        if let (Some(time), Some(transaction)) = (time, self.session.transaction()) {
            // If another time is due, it must not come later.
            transaction.txn.stamp().await?;
            transaction.txn.resume_statement(time);
        }
        Ok(())
    }
}

impl Drop for Whole<'_> {
    fn drop(&mut self) {
        exchange(self.session, self.txn);
        self.txn.read_through(self.view.take());
    }
}

impl Routines for Host<'_> {
    fn act_for(&mut self, owner: Option<&str>) {
        self.owner = owner.map(str::to_owned);
    }

    fn may_have_changed(&self, table: TableId) -> bool {
        self.session.programs.changed.contains(&table.0)
    }

    fn view(&self) -> Option<&View> {
        self.session.programs.view.as_ref()
    }

    fn may_read(&self, table: TableId) -> bool {
        self.foresight.is_some_and(|foresight| foresight.may_read(table))
    }

    fn may_have_read(&self, table: TableId) -> bool {
        self.session.programs.read.contains(&table.0)
    }

    fn call<'a>(
        &'a mut self,
        call: &'a RoutineCall,
        args: Vec<Value>,
        txn: &'a mut Txn,
    ) -> BoxFuture<'a, Result<Vec<Value>>> {
        Box::pin(async move {
            self.switch()?;
            let mut whole = Whole::new(&mut *self.session, txn);
            let (time, generation) = (whole.time().await?, whole.session.variables.settings.generation());
            // A schema change evaluates what tables and domains have been given by their owners.
            let is_confined = matches!(whole.session.programs.operation, Some(Operation::SchemaChange));
            let confinement = is_confined.then(|| Confinement::begin(whole.session)).transpose()?;
            let values = match (call_routine(whole.session, call, args).await, confinement) {
                (values, Some(confinement)) => confinement.end(whole.session, values)?,
                (values, None) => values?,
            };
            whole.session.variables.publish_since(generation);
            whole.return_to(time).await?;
            Ok(values)
        })
    }

    fn fire<'a>(&'a mut self, firing: Firing<'a>, txn: &'a mut Txn) -> BoxFuture<'a, Result<Option<Row>>> {
        Box::pin(async move {
            self.switch()?;
            let mut whole = Whole::new(&mut *self.session, txn);
            let (time, generation) = (whole.time().await?, whole.session.variables.settings.generation());
            let row = fire_trigger(whole.session, firing).await?;
            whole.session.variables.publish_since(generation);
            whole.return_to(time).await?;
            Ok(row)
        })
    }
}

/// Calls that an expression of a body makes.
impl Caller for Session {
    fn call<'a>(&'a mut self, call: &'a RoutineCall, args: Vec<Value>) -> BoxFuture<'a, Result<Vec<Value>>> {
        Box::pin(async move {
            let generation = self.variables.settings.generation();
            let values = call_routine(self, call, args).await?;
            self.variables.publish_since(generation);
            Ok(values)
        })
    }
}
