//! Named statements: PREPARE, EXECUTE, DEALLOCATE.

use std::sync::Arc;

use sqlparser::ast::{self, Statement as Ast};

use super::{
    Portal, Prepared, Session, Statement,
    prepare::prepare_statement,
    run::{Advance, advance_plan, start_plan},
};
use crate::{
    bind,
    error::{Result, SqlError, SqlState},
    names::{fold, object_name},
    parse::{Body, Parsed},
    types::{DataType, Value},
};

/// PREPARE: binds the statement within the current transaction.
pub(super) async fn prepare_named(
    session: &mut Session,
    name: &ast::Ident,
    text: &Arc<str>,
    types: &[ast::DataType],
    statement: &Ast,
) -> Result<Advance> {
    let name = fold(name);
    if session.statements.named(&name).is_ok() {
        let message = format!("prepared statement \"{name}\" already exists");
        return Err(SqlError::new(SqlState::DUPLICATE_PREPARED_STATEMENT, message));
    }
    if !bind::is_plannable(statement) {
        return Err(SqlError::unsupported("PREPARE of this kind of statement"));
    }
    let snapshot = session.snapshot().await?;
    let (_, catalog) = session.variables.view(&snapshot)?;
    let types =
        types.iter().map(|ty| bind::data_type(ty, &catalog).map(|(ty, _)| ty)).collect::<Result<Vec<DataType>>>()?;
    let statement = synthetic(statement);
    let prepared = prepare_statement(session, &statement, &types).await?;
    session.statements.name(name, text, prepared, session.now_micros())?;
    session.indelible += 1;
    Ok(Advance::Finished(Vec::new(), "PREPARE".to_owned()))
}

/// EXECUTE, or EXPLAIN of it: the portal becomes one of the named statement, or of its explanation.
pub(super) async fn execute_named(
    session: &mut Session,
    portal: &mut Portal,
    syntax: &Ast,
    max_rows: usize,
) -> Result<Advance> {
    let (name, parameters) = executed(syntax).ok_or_else(|| SqlError::unsupported("EXECUTE without a name"))?;
    let (mut prepared, values) = with_arguments(session, &object_name(name)?.1, parameters).await?;
    if matches!(syntax, Ast::Explain { .. }) {
        prepared = prepare_explanation(session, syntax, name).await?;
    }
    start_plan(session, portal, &prepared, values.into()).await?;
    advance_plan(session, portal, max_rows).await
}

/// Returns the name and the arguments of EXECUTE, which may stand behind EXPLAIN.
pub(super) fn executed(syntax: &Ast) -> Option<(&ast::ObjectName, &[ast::Expr])> {
    let explained = if let Ast::Explain { statement, .. } = syntax { statement } else { syntax };
    let Ast::Execute { name, parameters, .. } = explained else { return None };
    Some((name.as_ref()?, parameters))
}

/// Prepares `explain` with the statement of this name in the place of its EXECUTE.
pub(super) async fn prepare_explanation(
    session: &mut Session,
    explain: &Ast,
    name: &ast::ObjectName,
) -> Result<Arc<Prepared>> {
    let (named, mut explain) = (session.statements.named(&object_name(name)?.1)?, explain.clone());
    let (Ast::Explain { statement, .. }, Body::Sql(syntax)) = (&mut explain, &named.statement.parsed.body) else {
        return Err(SqlError::unsupported("EXPLAIN of this statement"));
    };
    statement.clone_from(syntax);
    Box::pin(prepare_statement(session, &synthetic(&explain), &named.parameters)).await
}

/// `CREATE TABLE AS EXECUTE`: returns the statement with the prepared query in it, and leaves the values of its parameters to the
/// schema change. Any other statement is returned as it is. Fails with 42809 if what was prepared is no query.
pub(super) async fn with_prepared_query(session: &mut Session, parsed: Arc<Parsed>) -> Result<Arc<Parsed>> {
    let Body::Sql(syntax) = &parsed.body else { return Ok(parsed) };
    let Ast::CreateTable(create) = &**syntax else { return Ok(parsed) };
    let Some((name, arguments)) = create.query.as_deref().and_then(crate::parse::executed) else { return Ok(parsed) };
    let (prepared, values) = with_arguments(session, &fold(name), &arguments).await?;
    let no_query = || SqlError::new(SqlState::WRONG_OBJECT_TYPE, "prepared statement is not a SELECT");
    let Body::Sql(named) = &prepared.statement.parsed.body else { return Err(no_query()) };
    let Ast::Query(query) = &**named else { return Err(no_query()) };
    session.programs.constants = Some(Arc::new(bind::Constants::numbered(values, &prepared.parameters)));
    Ok(synthetic(&Ast::CreateTable(ast::CreateTable { query: Some(query.clone()), ..create.clone() })).parsed)
}

/// Returns a named statement and the values of its parameters.
async fn with_arguments(
    session: &mut Session,
    name: &str,
    parameters: &[ast::Expr],
) -> Result<(Arc<Prepared>, Vec<Value>)> {
    let prepared = session.statements.named(name)?;
    if parameters.len() != prepared.parameters.len() {
        let message = format!("wrong number of parameters for prepared statement \"{name}\"");
        let detail = format!("Expected {} parameters but got {}.", prepared.parameters.len(), parameters.len());
        return Err(SqlError::new(SqlState::SYNTAX_ERROR, message).detail(detail));
    }
    let snapshot = session.snapshot().await?;
    let (_, catalog) = session.variables.view(&snapshot)?;
    let context = session.environment().await?.eval;
    let values = parameters
        .iter()
        .zip(&prepared.parameters)
        .map(|(expr, ty)| {
            let text = expr.to_string();
            bind::routines_needed(&text, None, &catalog).check(&snapshot, context.session.role)?;
            let bound = bind::bind_expression(&text, None, Some((*ty, -1)), &catalog)?;
            bound.eval(&[], &context)
        })
        .collect::<Result<Vec<Value>>>()?;
    Ok((prepared, values))
}

/// A statement made from syntax alone: its text is printed from the tree.
pub(super) fn synthetic(syntax: &Ast) -> Statement {
    let text: Arc<str> = syntax.to_string().into();
    let parsed = Parsed {
        body: Body::Sql(Box::new(syntax.clone())),
        text: Arc::clone(&text),
        source: Arc::clone(&text),
        as_of: None,
        placed: Vec::new(),
        truncated: Vec::new(),
    };
    Statement { text, parsed: Arc::new(parsed), memory: None, is_among_others: false }
}
