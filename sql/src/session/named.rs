//! Named statements: PREPARE, EXECUTE, DEALLOCATE.

use std::sync::Arc;

use sqlparser::ast::{self, Statement as Ast};

use super::{Portal, Prepared, Session, Statement, run::Advance};
use crate::{
    bind,
    error::{Result, SqlError, SqlState},
    names::{fold, object_name},
    parse::{Body, Parsed},
    types::{DataType, Value},
};

impl Session {
    /// PREPARE: binds the statement within the current transaction.
    pub(super) async fn prepare_named(
        &mut self,
        name: &ast::Ident,
        text: &Arc<str>,
        types: &[ast::DataType],
        statement: &Ast,
    ) -> Result<Advance> {
        let name = fold(name);
        if self.named.contains_key(&name) {
            let message = format!("prepared statement \"{name}\" already exists");
            return Err(SqlError::new(SqlState::DUPLICATE_PREPARED_STATEMENT, message));
        }
        if !bind::is_plannable(statement) {
            return Err(SqlError::unsupported("PREPARE of this kind of statement"));
        }
        let snapshot = self.snapshot().await?;
        let (_, catalog) = self.view(&snapshot)?;
        let types = types
            .iter()
            .map(|ty| bind::data_type(ty, &catalog).map(|(ty, _)| ty))
            .collect::<Result<Vec<DataType>>>()?;
        let statement = synthetic(statement);
        let prepared = self.prepare_statement(&statement, &types).await?;
        self.indelible += 1;
        self.list(&name, text, &prepared, true);
        self.named.insert(name, prepared);
        Ok(Advance::Finished(Vec::new(), "PREPARE".to_owned()))
    }

    pub(super) fn named_statement(&self, name: &ast::ObjectName) -> Result<Arc<Prepared>> {
        let (_, name) = object_name(name)?;
        self.named.get(&name).cloned().ok_or_else(|| no_statement(&name))
    }

    /// EXECUTE: the portal becomes one of the named statement.
    pub(super) async fn execute_named(
        &mut self,
        portal: &mut Portal,
        syntax: &Ast,
        max_rows: usize,
    ) -> Result<Advance> {
        let Ast::Execute { name: Some(name), parameters, .. } = syntax else {
            return Err(SqlError::unsupported("EXECUTE without a name"));
        };
        let prepared = self.named_statement(name)?;
        if parameters.len() != prepared.parameters.len() {
            let (_, name) = object_name(name)?;
            let message = format!("wrong number of parameters for prepared statement \"{name}\"");
            let detail = format!("Expected {} parameters but got {}.", prepared.parameters.len(), parameters.len());
            return Err(SqlError::new(SqlState::SYNTAX_ERROR, message).detail(detail));
        }
        let snapshot = self.snapshot().await?;
        let (_, catalog) = self.view(&snapshot)?;
        let context = self.environment().await?.eval;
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
        self.start_plan(portal, &prepared, values.into()).await?;
        self.advance(portal, max_rows).await
    }

    pub(super) fn deallocate(&mut self, name: &ast::Ident) -> Result<String> {
        let folded = fold(name);
        self.indelible += 1;
        if name.quote_style.is_none() && folded == "all" {
            self.named.clear();
            self.listed.lock().clear();
            return Ok("DEALLOCATE ALL".to_owned());
        }
        self.named.remove(&folded).ok_or_else(|| no_statement(&folded))?;
        self.listed.lock().remove(&folded);
        Ok("DEALLOCATE".to_owned())
    }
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
    };
    Statement { text, parsed: Arc::new(parsed), _memory: None }
}

fn no_statement(name: &str) -> SqlError {
    SqlError::new(SqlState::INVALID_SQL_STATEMENT_NAME, format!("prepared statement \"{name}\" does not exist"))
}
