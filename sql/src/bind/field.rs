//! Fields of composite values: `(home).street`, `(home).*`.

use sqlparser::ast::{self, Expr as Syntax};

use super::{
    Binder,
    build::check_copies,
    collect::Marker,
    expr::ExprBinder,
    scope::{column_and_rest, missing_table, name_parts, qualified},
};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::{Expr, function, functions::record},
    names::fold,
    types::{DataType, Value, user::Attribute},
};

impl Binder<'_> {
    /// The fields of a composite type.
    pub(super) fn attributes(&self, ty: DataType) -> Option<Vec<Attribute>> {
        self.catalog.user_types()?.attributes(ty)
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
        let (qualified, chain) = column_and_rest(root, chain);
        let mut expr = self.expr(qualified.as_ref().unwrap_or(root))?;
        for step in super::subscript::steps(chain) {
            let next = match step {
                [ast::AccessExpr::Dot(Syntax::Identifier(field))] => self.field(expr, field),
                _ => self.subscripts(expr.ty(), step).and_then(|subscripts| subscripts.read(expr)),
            };
            expr = next.map_err(|error| error.at(at))?;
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
        let found = self.known_attributes(&expr, &field)?;
        let found = found.into_iter().enumerate().find(|(_, attribute)| attribute.name == field);
        let (position, attribute) = found.ok_or_else(|| {
            SqlError::new(SqlState::UNDEFINED_COLUMN, format!("column \"{field}\" not found in data type {ty}"))
        })?;
        record::field(expr, position, attribute.ty)
    }

    /// `name(record)`, which is `(record).name` where no function of this name takes it. `None`: it has no such field.
    pub(super) fn field_by_call(&self, schema: Option<&str>, name: &str, args: &[Expr]) -> Result<Option<Expr>> {
        let (None, [record]) = (schema, args) else { return Ok(None) };
        let has_field = self.fields_of(record).is_some_and(|fields| fields.iter().any(|field| field.name == name));
        if !has_field || function::resolve(name, None, &[record.ty()]).is_ok() {
            return Ok(None);
        }
        if self.is_kept() {
            // A new name of the field would not be found in the text.
            return Err(SqlError::unsupported("a field in functional notation in a definition"));
        }
        self.field(record.clone(), &ast::Ident::with_quote('"', name)).map(Some)
    }

    /// Returns the record that `name.*` is about: the row of a table, or a variable.
    pub(super) fn starred(&self, name: &ast::ObjectName) -> Result<Expr> {
        let (_, table) = qualified(name)?;
        match self.whole_row(&table) {
            Some(row) => Ok(row),
            None => self.variable(&name_parts(name)?, false)?.ok_or_else(|| missing_table(&table)),
        }
    }

    /// Binds a list in which `record.*` stands for all fields.
    pub(super) fn expanded(&mut self, list: &[Syntax]) -> Result<Vec<Expr>> {
        let mut exprs = Vec::with_capacity(list.len());
        for syntax in list {
            match is_star(syntax) {
                true => exprs.extend(
                    self.record_of(syntax)
                        .and_then(|record| self.all_fields(record))?
                        .into_iter()
                        .map(|(_, field)| field),
                ),
                false => exprs.push(self.expr(syntax)?),
            }
        }
        Ok(exprs)
    }

    /// Binds the fields of `ROW(…)`.
    pub(super) fn row_fields(&mut self, call: &ast::Function) -> Result<Vec<Expr>> {
        let mut fields = Vec::new();
        let ast::FunctionArguments::List(list) = &call.args else { return Ok(fields) };
        for arg in &list.args {
            match arg {
                ast::FunctionArg::Unnamed(ast::FunctionArgExpr::QualifiedWildcard(name)) => {
                    match self.starred(name)? {
                        record if record.ty().is_record() => {
                            fields.extend(self.all_fields(record)?.into_iter().map(|(_, field)| field))
                        }
                        value => fields.push(value),
                    }
                }
                _ => fields.extend(self.expanded(std::slice::from_ref(super::call::plain_arg(arg)?))?),
            }
        }
        Ok(fields)
    }

    /// Returns the record of an expression that [`is_star`].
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
        let mut attributes = self.known_attributes(&expr, "*")?;
        self.binder.keep_known_fields(expr.ty(), &mut attributes);
        check_copies(&expr, attributes.len())?;
        let field = |(position, attribute): (usize, Attribute)| {
            let value = record::field(expr.clone(), position, attribute.ty)?;
            Ok((attribute, value))
        };
        attributes.into_iter().enumerate().map(field).collect()
    }

    /// Returns the fields of a record, where they are known before it is evaluated.
    pub(super) fn fields_of(&self, record: &Expr) -> Option<Vec<Attribute>> {
        let (depth, slot) = match record {
            _ if record.ty() != DataType::RECORD => return self.binder.attributes(record.ty()),
            Expr::Column { slot, .. } => (0, *slot),
            Expr::Outer { depth, slot, .. } => (*depth, *slot),
            // The row of an outer join.
            Expr::Let { body, .. } => return self.fields_of(body),
            Expr::Case { branches, otherwise, .. }
                if matches!(branches[..], [(_, Expr::Const { value: Value::Null, .. })]) =>
            {
                return self.fields_of(otherwise.as_ref()?);
            }
            call => return self.binder.fields_of(call, ""),
        };
        if let Some(Marker::Set(index)) = Marker::of(slot) {
            return self.fields_of(&self.collected.sets.get(index)?.call);
        }
        let names = std::iter::successors(Some(&self.names), |names| names.up).nth(depth)?;
        let column =
            names.scope.columns.iter().find(|column| column.expr == Expr::Column { slot, ty: DataType::RECORD })?;
        self.binder.records.borrow().get(usize::try_from(column.typmod).ok()?).cloned()
    }

    fn known_attributes(&self, record: &Expr, field: &str) -> Result<Vec<Attribute>> {
        let ty = record.ty();
        if let Some(attributes) = self.fields_of(record) {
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

/// Returns true for `name.*`, and for `(expr).*` as `parse::rescue` writes it.
pub(super) fn is_star(syntax: &Syntax) -> bool {
    match syntax {
        Syntax::CompoundFieldAccess { access_chain, .. } => {
            matches!(access_chain.last(), Some(ast::AccessExpr::Dot(Syntax::Identifier(name))) if name.value == "*")
        }
        other => matches!(other, Syntax::QualifiedWildcard(..)),
    }
}
