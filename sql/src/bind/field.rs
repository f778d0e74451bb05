//! Fields of composite values: `(home).street`, `(home).*`, `SET home.street = …`.

use std::sync::Arc;

use sqlparser::ast::{self, Expr as Syntax};

use super::{Binder, build::check_copies, expr::ExprBinder, scope::column_and_rest};
use crate::{
    catalog::Relation,
    error::{Result, SqlError, SqlState},
    expr::{Expr, cast, functions::record},
    names::fold,
    plan::table_of,
    types::{DataType, user::Attribute},
};

impl Binder<'_> {
    /// The fields of a composite type.
    pub(super) fn attributes(&self, ty: DataType) -> Option<Vec<Attribute>> {
        self.catalog.user_types()?.attributes(ty)
    }

    /// The column and the field that `SET column.field = …` is about; `None`: it is about a column.
    pub(super) fn assigned_field(&self, relation: &Arc<Relation>, names: &[String]) -> Option<(usize, String)> {
        let [column, field] = names else { return None };
        let found = table_of(relation).columns.iter().position(|known| known.name == *column)?;
        table_of(relation).columns[found].ty.is_composite().then(|| (found, field.clone()))
    }

    /// The composite value with another value in a field.
    pub(super) fn with_field(&self, record: Expr, column: &str, field: &str, value: Expr) -> Result<Expr> {
        let ty = record.ty();
        let attributes = self.attributes(ty).unwrap_or_default();
        let Some(position) = attributes.iter().position(|attribute| attribute.name == field) else {
            let message = format!(
                "cannot assign to field \"{field}\" of column \"{column}\" because there is no such column in data type {ty}"
            );
            return Err(SqlError::new(SqlState::UNDEFINED_COLUMN, message));
        };
        let Attribute { ty, typmod, .. } = attributes[position];
        let value = cast::coerce_assignment(value, field, ty, typmod)?;
        record::with_field(record, position, attributes.len(), value)
    }
}

impl ExprBinder<'_> {
    /// Fields and subscripts behind an expression, by turns.
    pub(super) fn access(&mut self, root: &Syntax, chain: &[ast::AccessExpr]) -> Result<Expr> {
        let at = self.start(root);
        let root = match root {
            Syntax::Nested(inner) if self.is_table(inner) => inner,
            other => other,
        };
        let (qualified, mut chain) = column_and_rest(root, chain);
        let mut expr = self.expr(qualified.as_ref().unwrap_or(root))?;
        while let Some((first, rest)) = chain.split_first() {
            if let ast::AccessExpr::Dot(Syntax::Identifier(field)) = first {
                expr = self.field(expr, field).map_err(|error| error.at(at))?;
                chain = rest;
                continue;
            }
            let is_subscript = |access: &&ast::AccessExpr| matches!(access, ast::AccessExpr::Subscript(_));
            let (subscripts, rest) = chain.split_at(chain.iter().take_while(is_subscript).count().max(1));
            expr = self.element(expr, subscripts, at)?;
            chain = rest;
        }
        Ok(expr)
    }

    /// The table that a name in parentheses means, as in `(t).a`: there is no column of this name.
    pub(super) fn is_table(&self, syntax: &Syntax) -> bool {
        let Syntax::Identifier(name) = syntax else { return false };
        let name = fold(name);
        matches!(self.names.column(&name), Ok(None)) && self.names.whole_row(&name).is_some()
    }

    /// `(expr).name`
    pub(super) fn field(&self, expr: Expr, name: &ast::Ident) -> Result<Expr> {
        let (ty, field) = (expr.ty(), fold(name));
        let found = self.known_attributes(ty, &field)?;
        let found = found.into_iter().enumerate().find(|(_, attribute)| attribute.name == field);
        let (position, attribute) = found.ok_or_else(|| {
            SqlError::new(SqlState::UNDEFINED_COLUMN, format!("column \"{field}\" not found in data type {ty}"))
        })?;
        record::field(expr, position, attribute.ty)
    }

    /// Whether it is `(expr).*`, as `parse::rescue` writes it.
    pub(super) fn is_all_fields(&self, syntax: &Syntax) -> bool {
        let Syntax::CompoundFieldAccess { access_chain, .. } = syntax else { return false };
        matches!(access_chain.last(), Some(ast::AccessExpr::Dot(Syntax::Identifier(name))) if name.value == "*")
    }

    /// The record whose fields those are.
    pub(super) fn record_of(&mut self, syntax: &Syntax) -> Result<Expr> {
        match syntax {
            Syntax::CompoundFieldAccess { root, access_chain } => match access_chain.split_last() {
                Some((_, [])) => self.expr(root),
                Some((_, chain)) => self.access(root, chain),
                None => self.expr(root),
            },
            other => self.expr(other),
        }
    }

    /// `(expr).*`: names, values and modifiers.
    pub(super) fn all_fields(&self, expr: Expr) -> Result<Vec<(Attribute, Expr)>> {
        let attributes = self.known_attributes(expr.ty(), "*")?;
        check_copies(&expr, attributes.len())?;
        let field = |(position, attribute): (usize, Attribute)| {
            let value = record::field(expr.clone(), position, attribute.ty)?;
            Ok((attribute, value))
        };
        attributes.into_iter().enumerate().map(field).collect()
    }

    fn known_attributes(&self, ty: DataType, field: &str) -> Result<Vec<Attribute>> {
        if let Some(attributes) = self.binder.attributes(ty) {
            return Ok(attributes);
        }
        if ty == DataType::RECORD {
            let message = format!("could not identify column \"{field}\" in record data type");
            return Err(SqlError::new(SqlState::UNDEFINED_COLUMN, message));
        }
        let message = format!("column notation .{field} applied to type {ty}, which is not a composite type");
        Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, message))
    }
}
