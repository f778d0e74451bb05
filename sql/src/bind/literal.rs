//! Literals of types that only the catalog knows (`'happy'::mood`). They are read here, when the statement is bound: a bad one is an
//! error whether rows come or not, and a good one is a constant like any other.

use std::{ops::ControlFlow, sync::Arc};

use sqlparser::ast::{self, Expr as Syntax, Spanned};

use super::{Binder, expr::ExprBinder};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::Expr,
    parse::walk,
    types::{DataType, FormatOptions, Value, decode_text, name::split_qualified, typmod::apply_typmod},
};

impl Binder<'_> {
    /// Reads what is such a literal; the text of one that cannot be read comes with the error.
    fn read(&self, expr: &mut Expr) -> std::result::Result<(), (SqlError, Arc<str>)> {
        if let Some((DataType::REGCLASS, name)) = expr.unread_literal() {
            return self.look_for_relation(name).map_err(|error| (error, name.into()));
        }
        let Some((text, ty, typmod)) = unread(expr) else { return Ok(()) };
        let options = FormatOptions { types: self.catalog.user_types(), ..FormatOptions::default() };
        let value = decode_text(&text, ty, -1, &options).and_then(|value| apply_typmod(value, ty, typmod, true));
        *expr = Expr::constant(value.map_err(|error| (error, text))?, ty);
        Ok(())
    }

    /// The name in a `regclass` is read when the statement runs. A wrong one is told of now, while its place is known. What a view
    /// has named may have another name by now.
    fn look_for_relation(&self, text: &str) -> Result<()> {
        let parts = split_qualified(text);
        let (schema, name) = match &parts[..] {
            _ if self.view.borrow().is_some() || text == "-" || text.trim().parse::<u32>().is_ok() => return Ok(()),
            [name] => (None, name),
            [schema, name] => (Some(schema.as_str()), name),
            _ => return Ok(()),
        };
        let is_there = self.catalog.relation(schema, name).is_some()
            || self.catalog.has_index(schema, name)
            || self.catalog.type_named(schema, name).is_some_and(|ty| ty.is_composite() && ty.relation().is_none());
        if is_there || schema.is_some_and(|schema| self.catalog.schemas().iter().all(|known| known.name != schema)) {
            return Ok(());
        }
        Err(SqlError::new(SqlState::UNDEFINED_TABLE, format!("relation \"{}\" does not exist", parts.join("."))))
    }

    /// Reads all of them in an expression that nobody else has looked through.
    pub(super) fn read_all(&self, expr: &mut Expr) -> Result<()> {
        let mut outcome = self.read(expr).map_err(|(error, _)| error);
        expr.for_each_child_mut(&mut |child| {
            if outcome.is_ok() {
                outcome = self.read_all(child);
            }
        });
        outcome
    }
}

impl ExprBinder<'_> {
    /// Reads those that an expression has got with its operator, function or type; what is further down was read before. `syntax` is
    /// what the expression was made of.
    pub(super) fn with_literals(&self, mut expr: Expr, syntax: &Syntax) -> Result<Expr> {
        let mut outcome = self.binder.read(&mut expr);
        expr.for_each_child_mut(&mut |child| {
            if outcome.is_ok() {
                outcome = self.binder.read(child);
            }
        });
        outcome.map_err(|(error, text)| error.at(self.place_of(&text, syntax)))?;
        Ok(expr)
    }

    fn place_of(&self, literal: &str, syntax: &Syntax) -> Option<u32> {
        let found = walk::expressions(syntax, |part| match part {
            Syntax::Value(value) if matches!(&value.value, ast::Value::SingleQuotedString(text) if text == literal) => {
                ControlFlow::Break(value.span.start)
            }
            _ => ControlFlow::Continue(()),
        });
        match found {
            ControlFlow::Break(start) => self.binder.position(start),
            ControlFlow::Continue(()) => self.binder.position(syntax.span().start),
        }
    }
}

/// Text, type and modifier of a literal that `cast::coerce` has left for the binder.
fn unread(expr: &Expr) -> Option<(Arc<str>, DataType, i32)> {
    match expr {
        Expr::Cast { expr, to, typmod, .. } if to.user_kind().is_some() => match &**expr {
            Expr::Const { value: Value::Text(text), ty: DataType::UNKNOWN } => Some((Arc::clone(text), *to, *typmod)),
            _ => None,
        },
        _ => None,
    }
}
