//! From a parsed statement to a prepared one, and to a plan that is true for a transaction.

use std::{pin::pin, sync::Arc};

use parking_lot::Mutex;
use sqlparser::ast;

use super::{
    Prepared, Session, Statement, cursor,
    named::{executed, prepare_explanation},
    portal::Planned,
    program::prepare_call,
    state::{State, Transaction, failed_block},
    utility::{self, utility_columns},
};
use crate::{
    bind::{self, BindOptions},
    catalog::{Snapshot, store::FIRST_USER_OID},
    error::{Result, SqlError, SqlState},
    exec::Point,
    names::other_database,
    optimize,
    parse::{Body, Level, Parsed},
    plan::OutputColumn,
    shared::cache,
    types::{DataType, SessionView},
};

/// As [`prepare_statement`], until it is cancelled or takes too long: the catalog may be slow to come.
pub(super) async fn prepare_guarded(
    session: &mut Session,
    statement: &Statement,
    types: &[DataType],
) -> Result<Arc<Prepared>> {
    session.limits().guard(pin!(prepare_with_newest(session, statement, types))).await
}

/// In an open transaction at SERIALIZABLE a table that somebody has made since is not there; unless the transaction can go on to the
/// present, because all that it has read is the same there. PostgreSQL finds such a table, too.
async fn prepare_with_newest(
    session: &mut Session,
    statement: &Statement,
    types: &[DataType],
) -> Result<Arc<Prepared>> {
    let error = match prepare_statement(session, statement, types).await {
        Err(error) if error.state() == SqlState::UNDEFINED_TABLE => error,
        other => return other,
    };
    let State::Open(transaction) = &mut session.state else { return Err(error) };
    let may_move = transaction.characteristics.level == Level::Serializable && transaction.past.is_none();
    if !may_move || session.database.catalog.catch_up(&mut transaction.txn).await.is_err() {
        return Err(error);
    }
    prepare_statement(session, statement, types).await
}

pub(super) async fn prepare_statement(
    session: &mut Session,
    statement: &Statement,
    types: &[DataType],
) -> Result<Arc<Prepared>> {
    if statement.parsed.as_of.is_some() {
        session.ensure_transaction_for(statement).await?;
    }
    let syntax = match &statement.parsed.body {
        Body::Empty => return Ok(Prepared::without_rows(statement)),
        Body::SplitAt { .. } | Body::Own(_) => None,
        Body::Sql(syntax) => Some(&**syntax),
    };
    check_databases(session, &statement.parsed)?;
    if matches!(session.state, State::Failed(_)) && !syntax.is_some_and(utility::ends_failed_block) {
        return Err(failed_block());
    }
    match syntax {
        Some(syntax) if bind::is_plannable(syntax) => {
            session.ask_description(statement, types);
            let prepared = prepare_plan(session, statement, syntax, types).await?;
            session.answer(|digester| digester.description(&prepared))?;
            Ok(prepared)
        }
        Some(ast::Statement::Declare { stmts }) if statement.text.contains('$') => {
            let (_, _, query) = cursor::declared(stmts)?;
            let parameters = Box::pin(prepare_statement(session, &query, types)).await?.parameters.clone();
            Ok(Arc::new(Prepared { parameters, ..Prepared::bare(statement) }))
        }
        Some(call @ ast::Statement::Call(_)) => {
            Box::pin(prepare_call(session, statement, call, types)).await.map(Arc::new)
        }
        Some(syntax) => {
            let columns = match (syntax, executed(syntax)) {
                (ast::Statement::Explain { .. }, Some((name, _))) => {
                    Box::pin(prepare_explanation(session, syntax, name)).await?.columns.clone()
                }
                _ => utility_columns(session, syntax)?,
            };
            Ok(Arc::new(Prepared { columns, ..Prepared::bare(statement) }))
        }
        None => {
            let columns = statement.parsed.body.own_columns();
            let columns = columns.map(|names| names.iter().map(|name| utility::text_column(name)).collect());
            Ok(Arc::new(Prepared { columns, ..Prepared::bare(statement) }))
        }
    }
}

async fn prepare_plan(
    session: &mut Session,
    statement: &Statement,
    syntax: &ast::Statement,
    types: &[DataType],
) -> Result<Arc<Prepared>> {
    session.ensure_transaction();
    session.begin_statement(true)?;
    if let Some(prepared) = session.statements.cached(statement, types) {
        // What was described must still be right: then the execution will find the plan right as well.
        let columns = prepared.columns.clone();
        match current_plan(session, &prepared).await {
            Ok(_) => return Ok(prepared),
            Err(error) if error.state() != SqlState::FEATURE_NOT_SUPPORTED || columns.is_none() => {
                return Err(error);
            }
            // Another result type than before: prepare it anew.
            Err(_) => {}
        }
    }
    let (planned, parameters, columns) = bind_plan(session, statement, syntax, types).await?;
    let planned = Mutex::new(Some(Arc::new(planned)));
    let prepared = Arc::new(Prepared { parameters, columns, planned, ..Prepared::bare(statement) });
    session.statements.cache(&prepared, types);
    Ok(prepared)
}

/// The plan of a prepared statement, true for the current transaction, which from now on depends on its descriptors.
pub(super) async fn current_plan(session: &mut Session, prepared: &Prepared) -> Result<Arc<Planned>> {
    let kept = prepared.planned.lock().clone();
    let snapshot = session.snapshot().await?;
    let (view, catalog) = session.variables.view(&snapshot)?;
    let is_current = |kept: &Arc<Planned>| kept.is_for(&snapshot, &view);
    let still_good = kept.as_ref().filter(|kept| !is_current(kept)).and_then(|kept| kept.in_catalog(&catalog, &view));
    let planned = match (kept, still_good) {
        (_, Some(planned)) => {
            let planned = Arc::new(planned);
            *prepared.planned.lock() = Some(Arc::clone(&planned));
            planned
        }
        (Some(kept), None) if is_current(&kept) => kept,
        _ => {
            let Body::Sql(syntax) = &prepared.statement.parsed.body else {
                return Err(SqlError::internal("a plan for a statement without one"));
            };
            let (planned, parameters, columns) =
                Box::pin(bind_plan(session, &prepared.statement, syntax, &prepared.parameters)).await?;
            if !prepared.matches(&parameters, columns.as_deref()) {
                let message = "cached plan must not change result type";
                // Drivers (asyncpg, the one for JDBC) prepare the statement again when they see this name.
                let error = SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message);
                return Err(error.routine("RevalidateCachedQuery"));
            }
            let planned = Arc::new(planned);
            *prepared.planned.lock() = Some(Arc::clone(&planned));
            planned
        }
    };
    depend_on(session, &planned);
    Ok(planned)
}

/// Makes the transaction depend on the descriptors that a plan rests on.
pub(super) fn depend_on(session: &mut Session, planned: &Planned) {
    // At READ COMMITTED, who only reads a table is done with it when the statement ends.
    let ends_with_statement = |transaction: &Transaction| {
        transaction.characteristics.level == Level::ReadCommitted
            && planned.statement.writes(crate::plan::Writing::Any).is_none()
    };
    if let Some(transaction) = session.transaction().filter(|transaction| !ends_with_statement(transaction)) {
        cache::depend_on(&mut transaction.txn, planned.relations.iter().copied());
    }
}

async fn bind_plan(
    session: &mut Session,
    statement: &Statement,
    syntax: &ast::Statement,
    types: &[DataType],
) -> Result<(Planned, Vec<DataType>, Option<Vec<OutputColumn>>)> {
    let snapshot = session.snapshot().await?;
    let (view, catalog) = session.variables.view(&snapshot)?;
    let options = BindOptions { source: &statement.parsed.source, parameters: types };
    let bound = bind::bind_statement(syntax, &catalog, &options)?;
    Planned::new(bound, &snapshot, view)
}

/// Refuses names that lead to another database.
pub(super) fn check_databases(session: &Session, parsed: &Parsed) -> Result<()> {
    let here = &session.activity.database.name;
    match parsed.placed.iter().find(|parts| parts.first() != Some(here)) {
        Some(parts) => Err(other_database(&parts.join("."))),
        None => Ok(()),
    }
}

impl Planned {
    /// Plans what is bound, if the role may run it; with its parameters and columns.
    pub(super) fn new(
        bound: bind::Bound,
        snapshot: &Arc<Snapshot>,
        view: Arc<SessionView>,
    ) -> Result<(Planned, Vec<DataType>, Option<Vec<OutputColumn>>)> {
        bound.needs.check(snapshot, view.role)?;
        let relied_on = bound.relations.keys().map(|id| id.0).chain(bound.types.iter().map(|ty| ty.0));
        let relied_on = relied_on.chain(bound.routines.iter().copied());
        let relations = relied_on.filter(|oid| *oid >= FIRST_USER_OID).collect();
        let statement = Arc::new(optimize::optimize_with(bound.statement, optimize::Methods::of(&view))?);
        let (snapshot, calls) = (Arc::clone(snapshot), !bound.routines.is_empty());
        Ok((
            Planned {
                point: Point::of(&statement).filter(|_| !calls).map(Arc::new),
                statement,
                relations,
                mentions: bound.mentions,
                snapshot,
                view,
                calls,
                foresight: Default::default(),
            },
            bound.parameters,
            bound.columns,
        ))
    }
}

impl Prepared {
    pub(super) fn bare(statement: &Statement) -> Prepared {
        let (parameters, columns, planned, fingerprint, optimism) = Default::default();
        Prepared { parameters, columns, statement: statement.clone(), planned, fingerprint, optimism }
    }

    fn without_rows(statement: &Statement) -> Arc<Prepared> {
        Arc::new(Prepared::bare(statement))
    }

    fn matches(&self, parameters: &[DataType], columns: Option<&[OutputColumn]>) -> bool {
        let types = |columns: &[OutputColumn]| -> Vec<(String, DataType)> {
            columns.iter().map(|column| (column.name.clone(), column.ty)).collect()
        };
        self.parameters == parameters && self.columns.as_deref().map(types) == columns.map(types)
    }
}
