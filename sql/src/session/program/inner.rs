//! A statement of a body: planned with the body's names, kept as long as that is true, run to its end.

use std::{pin::pin, sync::Arc};

use base::BoxFuture;
use sqlparser::ast::{self, Statement as Ast};

use super::{
    call::{call_with, do_block},
    frame::Source,
};
use crate::{
    bind::{self, BindOptions, Constants, Variables},
    catalog::Snapshot,
    error::{Result, SqlError, SqlState},
    exec::Reservation,
    expr::Expr,
    parse::{Body, OwnStatement, RoutineStatement, TransactionStatement},
    plan::{self, OutputColumn, Plan},
    plpgsql::syntax::Precedence,
    session::{
        Portal, Prepared, Session, Statement, Step,
        change::change_schema,
        constraints::set_constraints,
        cursor::finish_cursors_on,
        identity::identity_statement,
        listen::signal_statement,
        modes::apply_modes,
        portal::{Planned, Run},
        prepare::check_databases,
        run::{Advance, advance_plan, begin_running},
        table_lock::lock_tables,
        utility::{self, Class, session_statement, utility_columns},
    },
    shared::cache,
    stack,
    types::{DataType, Row, RowType, Value},
};

/// A planned statement.
pub(super) struct Inner {
    pub prepared: Arc<Prepared>,
    pub planned: Arc<Planned>,
    pub columns: Option<Vec<OutputColumn>>,
    /// What its parameters stand for.
    pub sources: Vec<Source>,
    /// Records that it looks into, and the fields that they had.
    pub looked_into: Vec<(usize, Option<Arc<RowType>>)>,
    /// All that it does is to compute this.
    pub expression: Option<Expr>,
}

/// What a statement has brought.
pub(super) struct Ran {
    pub rows: Vec<Row>,
    pub columns: Vec<OutputColumn>,
    pub tag: String,
    _memory: Option<Reservation>,
}

impl Ran {
    pub fn without_rows(tag: impl Into<String>) -> Ran {
        Ran { rows: Vec::new(), columns: Vec::new(), tag: tag.into(), _memory: None }
    }

    /// Rows returned or changed.
    pub fn affected(&self) -> i64 {
        self.tag.rsplit(' ').next().and_then(|count| count.parse().ok()).unwrap_or(0)
    }
}

/// Parameters by number only: of EXECUTE … USING.
#[derive(Default)]
pub(super) struct Numbered {
    pub types: Vec<DataType>,
    pub values: Arc<[Value]>,
}

impl Variables for Numbered {
    fn find(&self, names: &[String]) -> Result<Option<Expr>> {
        let [name] = names else { return Ok(None) };
        let number = name.strip_prefix('$').and_then(|digits| digits.parse::<usize>().ok());
        let index = number.and_then(|number| number.checked_sub(1));
        Ok(index.and_then(|index| Some(Expr::Parameter { index, ty: *self.types.get(index)? })))
    }

    fn precedence(&self) -> Precedence {
        Precedence::Column
    }
}

/// Binds and plans a statement whose names may be those of variables.
pub(super) fn plan_within(
    session: &mut Session,
    statement: &Statement,
    snapshot: &Arc<Snapshot>,
    variables: &dyn Variables,
) -> Result<(Planned, Option<Vec<OutputColumn>>)> {
    let Body::Sql(syntax) = &statement.parsed.body else {
        return Err(SqlError::internal("a plan for a statement without one"));
    };
    check_databases(session, &statement.parsed)?;
    let (view, catalog) = session.variables.view(snapshot)?;
    let options = BindOptions { source: &statement.parsed.source, parameters: &[] };
    let variables = &super::trigger::WithTransitions(variables, &session.programs.transition_tables);
    stack::with_all(|| {
        let bound = bind::bind_statement_within(syntax, &catalog, &options, variables)?;
        let (planned, _, columns) = Planned::new(bound, snapshot, view)?;
        Ok((planned, columns))
    })
}

/// Returns what a statement without a plan takes from the variables of its function: something only in CREATE TABLE AS.
pub(super) fn constants_of(
    session: &mut Session,
    statement: &Statement,
    snapshot: &Arc<Snapshot>,
    variables: &dyn Variables,
) -> Result<Constants> {
    let Body::Sql(syntax) = &statement.parsed.body else { return Ok(Constants::default()) };
    let Ast::CreateTable(ast::CreateTable { query: Some(query), .. }) = &**syntax else {
        return Ok(Constants::default());
    };
    let (_, catalog) = session.variables.view(snapshot)?;
    let options = BindOptions { source: &statement.parsed.source, parameters: &[] };
    let variables = &super::trigger::WithTransitions(variables, &session.programs.transition_tables);
    stack::with_all(|| Constants::of(query, &catalog, &options, variables))
}

/// As [`run_utility`], with parameters that have these values.
pub(super) async fn run_utility_with(
    session: &mut Session,
    statement: &Statement,
    variables: &(impl Variables + Sync),
    values: &[Value],
) -> Result<Ran> {
    let mut constants = Constants::default();
    if is_create_as(statement) {
        let snapshot = session.snapshot().await?;
        constants = constants_of(session, statement, &snapshot, variables)?.with_values(values);
    }
    run_utility(session, statement, constants).await
}

pub(super) fn is_create_as(statement: &Statement) -> bool {
    matches!(&statement.parsed.body, Body::Sql(syntax) if matches!(&**syntax, Ast::CreateTable(create) if create.query.is_some()))
}

/// Plans a statement that sees no variables but those given.
pub(super) async fn plan_dynamic(
    session: &mut Session,
    statement: &Statement,
    given: &(impl Variables + Sync),
) -> Result<Inner> {
    let snapshot = session.snapshot().await?;
    let (planned, columns) = plan_within(session, statement, &snapshot, given)?;
    Ok(Inner {
        expression: only_expression(&planned.statement),
        prepared: Arc::new(Prepared::bare(statement)),
        planned: Arc::new(planned),
        columns,
        sources: Vec::new(),
        looked_into: Vec::new(),
    })
}

/// Runs one statement with a plan, as a function would. Returns the number of its rows.
pub(in crate::session) async fn run_text(session: &mut Session, text: &str, constants: &Constants) -> Result<i64> {
    let statement = statements(text)?.pop().ok_or_else(|| SqlError::internal("a text without a statement"))?;
    begin_within(session)?;
    let inner = plan_dynamic(session, &statement, constants).await?;
    Ok(run_within(session, &inner, Arc::from([]), 0).await?.affected())
}

/// Whether a plan made earlier is true for whoever runs it now.
pub(super) fn is_current(session: &mut Session, planned: &Planned, snapshot: &Arc<Snapshot>) -> Result<bool> {
    let (view, _) = session.variables.view(snapshot)?;
    let same_names = planned.view.role == view.role && planned.view.search_path == view.search_path;
    Ok(Arc::ptr_eq(&planned.snapshot, snapshot) && same_names)
}

/// A statement of a body begins: one that is VOLATILE sees what others have committed meanwhile.
pub(super) fn begin_within(session: &mut Session) -> Result<()> {
    if session.programs.fixed { Ok(()) } else { session.begin_statement(false) }
}

/// Begins to run a planned statement.
pub(super) async fn open_within(session: &mut Session, inner: &Inner, parameters: Arc<[Value]>) -> Result<Portal> {
    // Sequences may be drawn from.
    let command = inner.planned.statement.writes(plan::Writing::Rows).filter(|_| session.programs.fixed);
    if let Some(command) = command {
        return Err(not_in_fixed(command));
    }
    if !session.programs.fixed {
        session.programs.read.extend(&inner.planned.relations);
    }
    if inner.planned.statement.writes(plan::Writing::Any).is_some() {
        session.programs.changed.extend(&inner.planned.relations);
        finish_cursors_on(session, &inner.planned.relations).await?;
    }
    if let Some(transaction) = session.transaction() {
        cache::depend_on(&mut transaction.txn, inner.planned.relations.iter().copied());
    }
    let mut portal = Portal::new(Arc::clone(&inner.prepared), Arc::clone(&parameters));
    let limits = session.limits();
    let running = begin_running(session, Arc::clone(&inner.planned), parameters, &[], None);
    portal.run = Run::Rows(Box::new(limits.guard(pin!(running)).await?));
    Ok(portal)
}

/// Runs a planned statement for at most `limit` rows (0: all).
pub(super) async fn run_within(
    session: &mut Session,
    inner: &Inner,
    parameters: Arc<[Value]>,
    limit: usize,
) -> Result<Ran> {
    let mut portal = open_within(session, inner, parameters).await?;
    let mut memory = session.database.reserve(0)?;
    let mut rows: Vec<Row> = Vec::new();
    let tag = loop {
        let left = if limit == 0 { 0 } else { limit - rows.len() };
        let (more, tag) = match advance_plan(session, &mut portal, left).await? {
            Advance::Finished(more, tag) => (more, Some(tag)),
            Advance::Step(Step::Rows(more)) => (more, None),
            Advance::Step(Step::Suspended(more)) => {
                let count = rows.len() + more.len();
                (more, Some(format!("SELECT {count}")))
            }
            Advance::Step(_) => return Err(SqlError::internal("a statement gave something else than rows")),
        };
        memory.add(&more)?;
        rows.extend(more);
        if let Some(tag) = tag {
            break tag;
        }
    };
    if call_of(&inner.prepared.statement).is_some() {
        return Box::pin(call_with(session, inner, rows.pop().unwrap_or_default())).await;
    }
    Ok(Ran { rows, columns: inner.columns.clone().unwrap_or_default(), tag, _memory: Some(memory) })
}

/// Runs what has no plan: schema changes, settings and DO.
pub(super) fn run_utility<'a>(
    session: &'a mut Session,
    statement: &'a Statement,
    constants: Constants,
) -> BoxFuture<'a, Result<Ran>> {
    Box::pin(async move {
        let parsed = Arc::clone(&statement.parsed);
        check_databases(session, &parsed)?;
        session.programs.generation += 1;
        if let Body::Own(own) = &parsed.body
            && let OwnStatement::Transaction(TransactionStatement::Constraints { names, deferred }) = &**own
        {
            return set_constraints(session, names.as_deref(), *deferred)
                .await
                .map(|()| Ran::without_rows("SET CONSTRAINTS"));
        }
        if let Body::Own(own) = &parsed.body
            && let OwnStatement::Transaction(TransactionStatement::Set(modes)) = &**own
        {
            return apply_modes(session, modes).await.map(|()| Ran::without_rows("SET"));
        }
        let syntax = match (&parsed.body, utility::classify(&parsed.body)) {
            (_, Class::Control) => {
                let message = "EXECUTE of transaction commands is not implemented";
                return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message));
            }
            (Body::Empty, _) => return Ok(Ran::without_rows("")),
            (Body::Sql(syntax), Class::Session) if session.programs.fixed && matches!(**syntax, Ast::Set(_)) => {
                return Err(not_in_fixed("SET"));
            }
            (Body::Sql(syntax), Class::Session) => {
                if let Some(tag) = identity_statement(session, syntax).await? {
                    return Ok(Ran::without_rows(tag));
                }
                let columns = utility_columns(session, syntax)?.unwrap_or_default();
                let (rows, tag) = session_statement(session, syntax)?;
                return Ok(Ran { rows, columns, tag, _memory: None });
            }
            (Body::Own(own), _) => {
                if own.stands_alone() {
                    let message = format!("{} cannot be executed from a function", own.name());
                    return Err(SqlError::new(SqlState::ACTIVE_SQL_TRANSACTION, message));
                }
                if let OwnStatement::Routine(routine) = &**own
                    && let RoutineStatement::Do { language, body } = &**routine
                {
                    return do_block(session, language.as_deref(), body).await.map(|()| Ran::without_rows("DO"));
                }
                None
            }
            (Body::Sql(syntax), _) => Some(&**syntax),
            (Body::SplitAt { .. }, _) => None,
        };
        if session.programs.fixed {
            return Err(not_in_fixed(crate::ddl::tag(&parsed.body)));
        }
        let advance = match syntax {
            Some(Ast::Lock(lock)) => lock_tables(session, lock).await?,
            Some(signal @ (Ast::LISTEN { .. } | Ast::UNLISTEN { .. } | Ast::NOTIFY { .. })) => {
                signal_statement(session, signal).await?
            }
            Some(Ast::Copy { .. }) => return Err(SqlError::unsupported("COPY within a function")),
            Some(Ast::Prepare { .. } | Ast::Execute { .. } | Ast::Declare { .. } | Ast::Fetch { .. }) => {
                return Err(SqlError::unsupported("this statement within a function"));
            }
            _ => {
                session.begin_statement(false)?;
                let mut portal = Portal::new(Arc::new(Prepared::bare(statement)), Arc::from([]));
                session.programs.constants = (!constants.is_empty()).then(|| Arc::new(constants));
                let advance = change_schema(session, &mut portal).await;
                session.programs.constants = None;
                advance?
            }
        };
        match advance {
            Advance::Finished(rows, tag) => Ok(Ran { rows, columns: Vec::new(), tag, _memory: None }),
            Advance::Step(_) => Err(SqlError::internal("a schema change gave something else than rows")),
        }
    })
}

pub(super) fn not_in_fixed(command: &str) -> SqlError {
    SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, format!("{command} is not allowed in a non-volatile function"))
}

/// What a plan computes, where that is all it does.
pub(super) fn only_expression(statement: &plan::Statement) -> Option<Expr> {
    let plan::Statement::Query(plan) = statement else { return None };
    let expressions = match plan {
        Plan::Values { rows, .. } => match &rows[..] {
            [row] => row,
            _ => return None,
        },
        Plan::Project { input, expressions } => match &**input {
            Plan::Values { rows, types } if rows.len() == 1 && types.is_empty() => expressions,
            _ => return None,
        },
        _ => return None,
    };
    match &expressions[..] {
        [expression] if !expression.is_set_returning() => Some(expression.clone()),
        _ => None,
    }
}

/// A text's statements, each with what errors count their positions in.
pub(super) fn statements(text: &str) -> Result<Vec<Statement>> {
    let parsed = crate::parse::parse(text).map_err(|error| error.in_query(text))?;
    let statements = parsed.into_iter().map(|parsed| Statement {
        is_among_others: false,
        text: Arc::clone(&parsed.text),
        parsed: Arc::new(parsed),
        memory: None,
    });
    Ok(statements.collect())
}

/// Whether a statement has a plan. That of CALL computes the arguments.
pub(super) fn has_plan(statement: &Statement) -> bool {
    matches!(&statement.parsed.body, Body::Sql(syntax) if bind::is_plannable(syntax)) || call_of(statement).is_some()
}

pub(super) fn call_of(statement: &Statement) -> Option<&ast::Function> {
    let Body::Sql(syntax) = &statement.parsed.body else { return None };
    if let Ast::Call(call) = &**syntax { Some(call) } else { None }
}

/// Whether a statement asks for rows: then somebody must take them.
pub(super) fn is_query(statement: &Statement) -> bool {
    let Body::Sql(syntax) = &statement.parsed.body else { return false };
    matches!(&**syntax, ast::Statement::Query(query) if !bind::is_change(query))
}
