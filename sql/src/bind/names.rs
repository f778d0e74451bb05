//! What an identifier in an expression stands for: a column, a variable of the body around, a whole row, or a function that is
//! written without parentheses.

use std::sync::Arc;

use sqlparser::ast;

use super::{
    call,
    expr::{Clause, ExprBinder},
    scope::Found,
};
use crate::{
    catalog::Relation,
    error::{Result, SqlError, SqlState},
    expr::Expr,
    names::fold,
    plpgsql::syntax::Precedence,
};

/// Names besides those of columns: parameters and variables of the function whose body is bound.
pub trait Variables {
    /// What these names mean (`x`, `block.x`, `record.field`, `$1`), made of parameters; `None`: nothing.
    fn find(&self, names: &[String]) -> Result<Option<Expr>>;

    fn precedence(&self) -> Precedence;

    /// Returns the transition table of this name, within a trigger function.
    fn relation(&self, _name: &str) -> Option<Arc<Relation>> {
        None
    }

    /// Whether the statement is a kept text, in which functions of users stand with their schemas.
    fn is_kept(&self) -> bool {
        false
    }

    /// Whether the statement is bound only to check a definition, and will be bound again to be run.
    fn is_definition(&self) -> bool {
        false
    }
}

impl ExprBinder<'_> {
    pub(super) fn identifier(&mut self, ident: &ast::Ident) -> Result<Expr> {
        let name = fold(ident);
        let at = self.binder.position(ident.span.start);
        let found = self.names.column(&name).map_err(|error| error.at(at))?;
        let variable = self.variable(std::slice::from_ref(&name), found.is_some());
        if let Some(variable) = variable.map_err(|error| error.at(at))? {
            return Ok(variable);
        }
        if let Some(found) = found {
            self.binder.uses(found.origin);
            return Ok(self.mention(found, &name, at));
        }
        if let Some(row) = self.whole_row(&name) {
            return Ok(row);
        }
        if ident.quote_style.is_none() && call::is_bare_function(&name) {
            return self.call_at(&name, Vec::new(), at);
        }
        Err(SqlError::new(SqlState::UNDEFINED_COLUMN, format!("column \"{name}\" does not exist")).at(at))
    }

    /// A table as one value: all of its columns are read.
    pub fn whole_row(&self, table: &str) -> Option<Expr> {
        let row = self.names.whole_row(table)?;
        self.names.origins(table).into_iter().for_each(|origin| self.binder.uses(origin));
        Some(row)
    }

    /// `table.column` or `schema.table.column`.
    pub fn compound(&mut self, parts: &[ast::Ident]) -> Result<Found> {
        let names: Vec<String> = parts.iter().map(fold).collect();
        let at = parts.first().and_then(|part| self.binder.position(part.span.start));
        let found = match &names[..] {
            [table, column] => self.names.qualified_column(None, table, column),
            [schema, table, column] | [_, schema, table, column] => {
                self.names.qualified_column(Some(schema), table, column)
            }
            _ => Err(SqlError::unsupported("this form of name")),
        };
        if let Some(expr) = self.variable(&names, found.is_ok()).map_err(|error| error.at(at))? {
            return Ok(Found { expr, typmod: -1, origin: None, domain: None, table: None });
        }
        for known in (1..names.len()).rev().take_while(|_| found.is_err()) {
            if let Some(record) = self.variable(&names[..known], false)?.filter(|variable| variable.ty().is_composite())
            {
                let expr = parts[known..].iter().try_fold(record, |record, field| self.field(record, field))?;
                return Ok(Found { expr, typmod: -1, origin: None, domain: None, table: None });
            }
        }
        if let ([table, function], true) = (parts, found.is_err())
            && let Some(expr) = self.computed_field(table, function)?
        {
            return Ok(Found { expr, typmod: -1, origin: None, domain: None, table: None });
        }
        let found = found.map_err(|error| error.at(at))?;
        let name = names.last().cloned().unwrap_or_default();
        self.binder.uses(found.origin);
        self.mention_slot(&found, &name, at);
        Ok(found)
    }

    /// Whether the expression belongs to a definition, whose text is kept.
    pub(super) fn is_kept(&self) -> bool {
        self.binder.is_definition.get()
            || self.binder.on_behalf().is_some()
            || matches!(self.clause, Clause::Check | Clause::When)
    }

    /// `table.function`, which is `function(table)` where the table has no such column.
    fn computed_field(&mut self, table: &ast::Ident, function: &ast::Ident) -> Result<Option<Expr>> {
        // A text that is kept must name its functions so that they can be found in it, whatever the search path.
        if self.is_kept() || self.names.whole_row(&fold(table)).is_none() {
            return Ok(None);
        }
        let row = ast::FunctionArg::Unnamed(ast::FunctionArgExpr::QualifiedWildcard(table.clone().into()));
        match self.routine_call(&super::from::function_syntax(&function.clone().into(), &[row]), None, &fold(function))
        {
            Err(error) if error.state() == SqlState::UNDEFINED_FUNCTION => Ok(None),
            found => found,
        }
    }

    pub(super) fn variable(&self, names: &[String], is_column: bool) -> Result<Option<Expr>> {
        let Some(variables) = self.binder.variables() else { return Ok(None) };
        let found = match variables.find(names) {
            Err(_) if is_column => return Ok(None),
            found => found?,
        };
        let Some(found) = found else { return Ok(None) };
        match variables.precedence() {
            Precedence::Column if is_column => return Ok(None),
            Precedence::Neither if is_column => {
                let message = format!("column reference \"{}\" is ambiguous", names.join("."));
                return Err(SqlError::new(SqlState::AMBIGUOUS_COLUMN, message)
                    .detail("It could refer to either a PL/pgSQL variable or a table column."));
            }
            _ => {}
        }
        self.binder.note_parameters(&found);
        Ok(Some(found))
    }

    fn mention(&mut self, found: Found, name: &str, at: Option<u32>) -> Expr {
        self.mention_slot(&found, name, at);
        found.expr
    }

    fn mention_slot(&mut self, found: &Found, name: &str, at: Option<u32>) {
        if let Expr::Column { slot, .. } = found.expr {
            self.mentions.entry(slot).or_insert_with(|| {
                let shown = match &found.table {
                    Some(table) if !table.is_empty() => format!("{table}.{name}"),
                    _ => name.to_owned(),
                };
                (shown, at)
            });
        }
    }
}
