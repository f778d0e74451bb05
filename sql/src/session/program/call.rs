//! CALL and DO. Where no plan and no block of the client waits for them, they may end transactions.

use std::sync::Arc;

use sqlparser::ast;

use super::{
    Program, Text,
    block::Returning,
    call_routine, enter,
    frame::Frame,
    inner::{Inner, Numbered, Ran, not_in_fixed, plan_dynamic, run_within},
    leave,
};
use crate::{
    bind::{self, BindOptions},
    catalog::{CatalogView, Routine},
    error::{Result, SqlError, SqlState},
    expr::RoutineCall,
    names::fold,
    parse::{OwnStatement, RoutineStatement, routine::Quoted},
    plan::OutputColumn,
    plpgsql::{self, Prelude},
    session::{
        Portal, Prepared, Session, Statement, cursor::take_pinned, portal::Run, run::Advance, state::State,
        temporary::prepare_commit, transcript::Request,
    },
    types::{DataType, Row, Value},
};

/// `DO`, as the client sends it.
pub(in crate::session) async fn do_statement(
    session: &mut Session,
    portal: &mut Portal,
    own: &OwnStatement,
) -> Result<Advance> {
    portal.run = Run::Done;
    let OwnStatement::Routine(statement) = own else { return Err(SqlError::internal("not DO")) };
    let RoutineStatement::Do { language, body } = &**statement else { return Err(SqlError::internal("not DO")) };
    session.ask(|| Request::Once("DO"));
    session.programs.may_commit = matches!(session.state, State::Implicit(_));
    let done = do_block(session, language.as_deref(), body).await;
    let done = done.map_err(|error| unrepeatable(session, error));
    done.map(|()| Advance::Finished(Vec::new(), "DO".to_owned()))
}

pub(super) async fn do_block(session: &mut Session, language: Option<&str>, body: &Quoted) -> Result<()> {
    match language {
        None | Some("plpgsql") => {}
        Some("sql") => {
            let message = "language \"sql\" does not support inline code execution";
            return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message));
        }
        Some(other) => {
            return Err(SqlError::new(SqlState::UNDEFINED_OBJECT, format!("language \"{other}\" does not exist")));
        }
    }
    let function = plpgsql::parse(&body.text, Prelude::default()).map_err(|error| error.in_query(&body.text))?;
    let program = Program::new(None, "inline_code_block".to_owned(), Text::PlPgSql(function));
    let returning = Returning { ty: DataType::VOID, set: false, shape: None, outputs: Vec::new(), is_procedure: false };
    let outside = enter(session, None)?;
    let result = match Frame::new(session, Arc::new(program)).await {
        Ok(mut frame) => frame.call(&returning).await,
        Err(error) => Err(error),
    };
    leave(session, outside)?;
    result.map(|_| ())
}

/// `CALL`, as the client sends it.
pub(in crate::session) async fn call_procedure(session: &mut Session, portal: &mut Portal) -> Result<Advance> {
    portal.run = Run::Done;
    session.ask(|| Request::Once("CALL"));
    session.programs.may_commit = matches!(session.state, State::Implicit(_));
    let mut environment = session.environment().await?;
    environment.parameters(Arc::clone(&portal.parameters), &portal.prepared.parameters)?;
    let given = Numbered { types: portal.prepared.parameters.clone(), values: environment.eval.parameters };
    let inner = plan_dynamic(session, &portal.prepared.statement, &given).await?;
    let ran = run_within(session, &inner, given.values, 0).await.map_err(|error| unrepeatable(session, error))?;
    Ok(Advance::Finished(ran.rows, ran.tag))
}

/// What was committed on the way stays: the statement cannot be repeated as if for the first time.
fn unrepeatable(session: &Session, error: SqlError) -> SqlError {
    if session.programs.committed { error.final_answer() } else { error }
}

/// Calls the procedure of a planned CALL. `row`: what its plan has brought.
pub(super) async fn call_with(session: &mut Session, inner: &Inner, row: Row) -> Result<Ran> {
    if session.programs.fixed {
        return Err(not_in_fixed("CALL"));
    }
    let (_, catalog) = session.variables.view(&inner.planned.snapshot)?;
    let routine = bind::procedure_of(inner.columns.as_deref(), &catalog)?;
    let call = RoutineCall {
        oid: routine.oid,
        name: routine.name.clone(),
        strict: false,
        volatility: routine.volatility,
        returns_set: false,
        types: inner.columns.iter().flatten().skip(1).map(|column| column.ty).collect(),
    };
    let value = call_routine(session, &call, row.into_iter().skip(1).collect()).await?.pop();
    let mut ran = Ran::without_rows("CALL");
    if let Some(columns) = output_columns(&routine, &catalog)? {
        ran.rows.push(match value {
            Some(Value::Record(record)) => record.values,
            _ => vec![Value::Null; columns.len()],
        });
        ran.columns = columns;
    }
    Ok(ran)
}

/// Finds the types of the parameters of CALL, and the columns of what it returns.
pub(in crate::session) async fn prepare_call(
    session: &mut Session,
    statement: &Statement,
    syntax: &ast::Statement,
    types: &[DataType],
) -> Result<Prepared> {
    let snapshot = session.snapshot().await?;
    let (_, catalog) = session.variables.view(&snapshot)?;
    let options = BindOptions { source: &statement.parsed.source, parameters: types };
    let bound = bind::bind_statement(syntax, &catalog, &options)?;
    let columns = output_columns(&*bind::procedure_of(bound.columns.as_deref(), &catalog)?, &catalog)?;
    Ok(Prepared { parameters: bound.parameters, columns, ..Prepared::bare(statement) })
}

fn output_columns(procedure: &Routine, catalog: &dyn CatalogView) -> Result<Option<Vec<OutputColumn>>> {
    match procedure.outputs().next() {
        Some(_) => bind::result_columns(procedure, procedure.returns, catalog),
        None => Ok(None),
    }
}

/// COMMIT and ROLLBACK within a procedure: the next transaction begins at once.
pub(super) async fn end_within(session: &mut Session, commit: bool, chain: bool) -> Result<()> {
    let refused = || SqlError::new(SqlState("2D000"), "invalid transaction termination");
    if !session.programs.may_commit {
        return Err(refused());
    }
    let may_end = session.transaction().is_some_and(|transaction| transaction.savepoints.is_empty());
    let pinned = if may_end { Box::pin(take_pinned(session)).await? } else { Vec::new() };
    if commit && may_end {
        Box::pin(prepare_commit(session)).await?;
    }
    let transaction = match std::mem::replace(&mut session.state, State::Idle) {
        State::Implicit(transaction) if transaction.savepoints.is_empty() => transaction,
        other => {
            session.state = other;
            return Err(match session.transaction() {
                Some(_) => {
                    let message = "cannot commit while a subtransaction is active";
                    SqlError::new(SqlState("2D000"), message)
                }
                None => refused(),
            });
        }
    };
    let characteristics = transaction.characteristics;
    session.programs.committed = true;
    session.programs.generation += 1;
    if commit {
        session.commit(transaction).await.map_err(|(error, _)| error)?;
    } else {
        session.variables.settings.return_to(transaction.settings);
        transaction.txn.rollback().await;
    }
    let mut next = if chain { session.transaction_like(characteristics) } else { session.new_transaction() };
    next.cursors.extend(pinned);
    session.state = State::Implicit(next);
    session.resources.locks.settle(None).await;
    session.begin_statement(false)?;
    // SET TRANSACTION may follow.
    session.transaction().into_iter().for_each(|transaction| transaction.used = false);
    Ok(())
}

/// The names of the variable that stands as the argument for the parameter at `place`, if one does.
pub(super) fn variable_for(call: &ast::Function, place: usize, parameter: &str) -> Option<Vec<String>> {
    let ast::FunctionArguments::List(list) = &call.args else { return None };
    let argument = list.args.iter().enumerate().find_map(|(at, argument)| match argument {
        ast::FunctionArg::Named { name, arg, .. } => (fold(name) == parameter).then_some(arg),
        ast::FunctionArg::Unnamed(arg) if at == place => Some(arg),
        _ => None,
    });
    match argument? {
        ast::FunctionArgExpr::Expr(ast::Expr::Identifier(name)) => Some(vec![fold(name)]),
        ast::FunctionArgExpr::Expr(ast::Expr::CompoundIdentifier(names)) => Some(names.iter().map(fold).collect()),
        ast::FunctionArgExpr::Expr(number @ ast::Expr::Value(_)) => Some(vec![number.to_string()]),
        _ => None,
    }
}
