//! Subscripts: what is read by `value[1]`, and what `SET column[1] = value` changes.

use std::sync::Arc;

use auth::privilege::Privileges;
use sqlparser::ast::{self, Expr as Syntax, Spanned};

use super::{Binder, call::plain_args, expr::ExprBinder};
use crate::{
    catalog::{Column, Relation},
    error::{Result, SqlError, SqlState},
    expr::{Expr, cast, function},
    parse::ASSIGNED_PART,
    plan::table_of,
    types::{DataType, Value, convert::CastContext},
};

impl ExprBinder<'_> {
    /// Elements and slices of an array, and what is in a document.
    pub(super) fn element(&mut self, expr: Expr, chain: &[ast::AccessExpr], at: Option<u32>) -> Result<Expr> {
        let mut bound = |bound: &Option<Syntax>| match bound {
            Some(bound) => self.expr(bound),
            None => Ok(Expr::null(DataType::INT4)),
        };
        // Each subscript is for one dimension. One slice makes slices of all, a plain `[n]` then being `[1:n]`.
        let (mut subscripts, mut bounds) = (vec![], vec![]);
        let mut is_slice = false;
        for access in chain {
            match access {
                ast::AccessExpr::Subscript(ast::Subscript::Index { index }) => {
                    let index = bound(&Some(index.clone()))?;
                    bounds.extend([Expr::constant(Value::Int4(1), DataType::INT4), index.clone()]);
                    subscripts.push(index);
                }
                ast::AccessExpr::Subscript(ast::Subscript::Slice { lower_bound, upper_bound, stride: None }) => {
                    bounds.extend([bound(lower_bound)?, bound(upper_bound)?]);
                    is_slice = true;
                }
                _ => return Err(SqlError::unsupported("access to a field of a value").at(at)),
            }
        }
        let (name, subscripts) = match expr.ty() {
            DataType::JSONB if is_slice => return Err(mismatch("jsonb subscript does not support slices").at(at)),
            DataType::JSONB => ("jsonb_subscript", json_path(subscripts).map_err(|error| error.at(at))?),
            // Names can be read letter by letter.
            ty if ![DataType::UNKNOWN, DataType::NAME].contains(&ty) && !ty.is_array() => {
                let message = format!("cannot subscript type {ty} because it does not support subscripting");
                return Err(mismatch(message).at(at));
            }
            _ if is_slice => ("array_slice", bounds),
            _ => ("array_subscript", subscripts),
        };
        function::call(name, None, [vec![expr], subscripts].concat())
    }
}

fn mismatch(message: impl Into<String>) -> SqlError {
    SqlError::new(SqlState::DATATYPE_MISMATCH, message)
}

/// Subscripts of a document: texts are keys, integers count items.
fn json_path(subscripts: Vec<Expr>) -> Result<Vec<Expr>> {
    let step = |subscript: Expr| {
        let ty = subscript.ty();
        let wanted = [DataType::INT4, DataType::TEXT].iter().any(|to| cast::can_cast(ty, *to, CastContext::Implicit));
        if !wanted {
            return Err(mismatch(format!("subscript type {ty} is not supported"))
                .hint("jsonb subscript must be coercible to either integer or text."));
        }
        cast::coerce(subscript, DataType::TEXT, -1, CastContext::Explicit)
    };
    subscripts.into_iter().map(step).collect()
}

/// The value and the subscripts of an assignment to a part of a column.
fn assigned_part(value: &Syntax) -> Option<Vec<&Syntax>> {
    match value {
        Syntax::Function(call) if call.name.to_string() == format!("\"{ASSIGNED_PART}\"") => plain_args(call).ok(),
        _ => None,
    }
}

impl Binder<'_> {
    /// `SET column[…] = value`. Several may change parts of one column, one after the other. False: it is another assignment.
    pub(super) fn assign_part(
        &self,
        assigned: &mut Vec<(usize, Expr)>,
        (relation, position): (&Arc<Relation>, usize),
        value: &Syntax,
        expressions: &mut ExprBinder<'_>,
    ) -> Result<bool> {
        let Some(arguments) = assigned_part(value) else { return Ok(false) };
        let Some((value, subscripts)) = arguments.split_first() else { return Ok(false) };
        let column = &table_of(relation).columns[position];
        self.need_column(relation, Privileges::UPDATE, column.id);
        let at = self.position(value.span().start);
        if column.ty != DataType::JSONB && !column.ty.is_array() {
            let message = format!("cannot subscript type {} because it does not support subscripting", column.ty);
            return Err(mismatch(message).at(at));
        }
        let before = assigned.iter().position(|(other, _)| *other == position);
        let base = match before {
            Some(before) if is_part(&assigned[before].1) => assigned.remove(before).1,
            Some(_) => {
                let message = format!("multiple assignments to same column \"{}\"", column.name);
                return Err(SqlError::new(SqlState::SYNTAX_ERROR, message).at(at));
            }
            None => expressions.names.scope.columns[position].expr.clone(),
        };
        let subscripts: Vec<Expr> =
            subscripts.iter().map(|subscript| expressions.expr(subscript)).collect::<Result<_>>()?;
        let value = expressions.expr(value)?;
        let expr = changed(base, column, value, subscripts).map_err(|error| error.at(at))?;
        assigned.push((position, expr));
        Ok(true)
    }
}

const ASSIGN: &str = "jsonb_subscript_assign";
const ASSIGN_ELEMENT: &str = "array_subscript_assign";

/// Whether an assignment before this one was to a part as well.
pub(super) fn is_part(expr: &Expr) -> bool {
    matches!(expr, Expr::Call { function, .. } if [ASSIGN, ASSIGN_ELEMENT].contains(&function::get(*function).name))
}

fn changed(base: Expr, column: &Column, value: Expr, subscripts: Vec<Expr>) -> Result<Expr> {
    let (ty, wanted) = (value.ty(), column.ty.element().unwrap_or(column.ty));
    if !cast::can_cast(ty, wanted, CastContext::Assignment) {
        let name = &column.name;
        let message =
            format!("subscripted assignment to \"{name}\" requires type {wanted} but expression is of type {ty}");
        return Err(mismatch(message).hint("You will need to rewrite or cast the expression."));
    }
    let value = cast::coerce(value, wanted, column.typmod, CastContext::Assignment)?;
    if column.ty.is_array() {
        let subscripts = subscripts.into_iter().map(|at| cast::coerce(at, DataType::INT4, -1, CastContext::Assignment));
        return function::call(
            ASSIGN_ELEMENT,
            None,
            [Ok(base), Ok(value)].into_iter().chain(subscripts).collect::<Result<_>>()?,
        );
    }
    // Where there was nothing, the first subscript decides what there will be.
    let counts = subscripts.first().is_some_and(|first| first.ty() == DataType::INT4);
    let empty = Expr::constant(Value::text(if counts { "[]" } else { "{}" }), DataType::UNKNOWN);
    let empty = cast::coerce(empty, DataType::JSONB, -1, CastContext::Implicit)?;
    let base = Expr::Coalesce { args: vec![base, empty], ty: DataType::JSONB };
    function::call(ASSIGN, None, [vec![base, value], json_path(subscripts)?].concat())
}
