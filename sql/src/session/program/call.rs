//! CALL and DO. Where no plan and no block of the client waits for them, they may end transactions.

use std::sync::Arc;

use sqlparser::ast;

use super::{Program, Text, block::Returning, call_routine, enter, frame::Frame, inner::Ran, leave};
use crate::{
    bind,
    catalog::Routine,
    error::{Result, SqlError, SqlState},
    expr::{Expr, RoutineCall},
    parse::{OwnStatement, RoutineStatement, routine::Quoted},
    plan::OutputColumn,
    plpgsql::{self, Prelude},
    session::{
        Portal, Session, portal::Run, run::Advance, state::State, temporary::prepare_commit, transcript::Request,
    },
    types::{DataType, Value},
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
pub(in crate::session) async fn call_procedure(
    session: &mut Session,
    portal: &mut Portal,
    call: &ast::Function,
) -> Result<Advance> {
    portal.run = Run::Done;
    session.ask(|| Request::Once("CALL"));
    session.programs.may_commit = matches!(session.state, State::Implicit(_));
    let ran = call_within(session, call).await.map_err(|error| unrepeatable(session, error))?;
    Ok(Advance::Finished(ran.rows, ran.tag))
}

/// What was committed on the way stays: the statement cannot be repeated as if for the first time.
fn unrepeatable(session: &Session, error: SqlError) -> SqlError {
    if session.programs.committed { error.final_answer() } else { error }
}

/// CALL with arguments that look at nothing.
pub(super) async fn call_within(session: &mut Session, call: &ast::Function) -> Result<Ran> {
    let snapshot = session.snapshot().await?;
    let (_, catalog) = session.variables.view(&snapshot)?;
    let arguments = arguments(call)?;
    let bound = arguments.iter().map(|argument| bind::bind_argument(argument, &catalog));
    let args = bound.collect::<Result<Vec<Expr>>>()?;
    let (routine, row) = call_with(session, call, args).await?;
    let mut ran = Ran::without_rows("CALL");
    if let Some(row) = row {
        ran.columns = bind::result_columns(&routine, routine.returns, &catalog)?.unwrap_or_default();
        ran.rows.push(match row {
            Value::Record(record) => record.values,
            value => vec![value],
        });
    }
    Ok(ran)
}

/// Calls the procedure that is meant; what it gives back, if it has results.
pub(super) async fn call_with(
    session: &mut Session,
    call: &ast::Function,
    args: Vec<Expr>,
) -> Result<(Arc<Routine>, Option<Value>)> {
    let snapshot = session.snapshot().await?;
    let (view, catalog) = session.variables.view(&snapshot)?;
    let (routine, args) = bind::bind_call(&call.name, &argument_names(call), args, &catalog)?;
    crate::access::check_routine(&snapshot, view.role, routine.oid)?;
    let eval = session.environment().await?.eval;
    let mut values = Vec::with_capacity(args.len());
    for arg in &args {
        let value = crate::exec::routine::evaluate(arg, &[], &eval, &mut *session).await?;
        values.push(value);
    }
    let call = RoutineCall {
        oid: routine.oid,
        name: routine.name.clone(),
        strict: false,
        volatility: routine.volatility,
        returns_set: false,
        types: args.iter().map(Expr::ty).collect(),
    };
    let value = call_routine(session, &call, values).await?.pop();
    let has_results = routine.outputs().next().is_some();
    Ok((routine, value.filter(|_| has_results)))
}

/// The columns of what CALL returns.
pub(in crate::session) async fn call_columns(
    session: &mut Session,
    call: &ast::Function,
) -> Result<Option<Vec<OutputColumn>>> {
    let snapshot = session.snapshot().await?;
    let (_, catalog) = session.variables.view(&snapshot)?;
    let bound = arguments(call)?.into_iter().map(|argument| bind::bind_argument(&argument, &catalog));
    let args = bound.collect::<Result<Vec<Expr>>>()?;
    let (routine, _) = bind::bind_call(&call.name, &argument_names(call), args, &catalog)?;
    match routine.outputs().next() {
        Some(_) => bind::result_columns(&routine, routine.returns, &catalog),
        None => Ok(None),
    }
}

/// COMMIT and ROLLBACK within a procedure: the next transaction begins at once.
pub(super) async fn end_within(session: &mut Session, commit: bool, chain: bool) -> Result<()> {
    let refused = || SqlError::new(SqlState("2D000"), "invalid transaction termination");
    if !session.programs.may_commit {
        return Err(refused());
    }
    if commit && session.transaction().is_some_and(|transaction| transaction.savepoints.is_empty()) {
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
    if commit {
        session.commit(transaction).await.map_err(|(error, _)| error)?;
    } else {
        session.variables.settings.return_to(transaction.settings);
        transaction.txn.rollback().await;
    }
    let next = if chain { session.transaction_like(characteristics) } else { session.new_transaction() };
    session.state = State::Implicit(next);
    session.begin_statement(false)
}

/// The arguments as they are written.
pub(super) fn arguments(call: &ast::Function) -> Result<Vec<ast::Expr>> {
    let ast::FunctionArguments::List(list) = &call.args else { return Ok(Vec::new()) };
    let argument = |argument: &ast::FunctionArg| match argument {
        ast::FunctionArg::Named { arg: ast::FunctionArgExpr::Expr(expr), .. }
        | ast::FunctionArg::ExprNamed { arg: ast::FunctionArgExpr::Expr(expr), .. }
        | ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(expr)) => Ok(expr.clone()),
        _ => Err(SqlError::new(SqlState::SYNTAX_ERROR, "syntax error at or near \"*\"")),
    };
    list.args.iter().map(argument).collect()
}

/// Their names; `None` where they go by their places.
pub(super) fn argument_names(call: &ast::Function) -> Vec<Option<String>> {
    let ast::FunctionArguments::List(list) = &call.args else { return Vec::new() };
    let name = |argument: &ast::FunctionArg| match argument {
        ast::FunctionArg::Named { name, .. } => Some(crate::names::fold(name)),
        ast::FunctionArg::ExprNamed { name: ast::Expr::Identifier(name), .. } => Some(crate::names::fold(name)),
        _ => None,
    };
    list.args.iter().map(name).collect()
}
