//! `WHERE CURRENT OF`. The rows of a cursor have hidden columns behind their own: for each table its OID, and a record of the values
//! that identify its row. The session keeps those of the current row, and the condition compares with them.

use sqlparser::ast;

use super::{build::text, call::plain_args, expr::ExprBinder, scope::Scope};
use crate::{
    error::{Result, SqlError},
    expr::{
        Expr, cast, function,
        functions::{internal, record},
    },
    names::fold,
    parse::CURRENT_OF,
    types::{DataType, Value, convert::CastContext},
};

/// Asks for the hidden columns. The mark is a clause of another dialect, which no client can write.
pub fn identify_rows(query: &mut ast::Query) {
    query.settings = Some(Vec::new());
}

pub fn identifies_rows(query: &ast::Query) -> bool {
    query.settings.is_some()
}

/// Returns the hidden columns for the tables of a scope.
pub(super) fn hidden_columns(scope: &Scope) -> Result<Vec<Expr>> {
    let mut columns = Vec::new();
    for (oid, values) in (0..scope.tables.len()).filter_map(|table| identity(scope, table)) {
        columns.extend([oid, record::of_type(Expr::row(values), DataType::RECORD)?]);
    }
    Ok(columns)
}

/// Returns the OID of a stored table, and its primary key, or else the key that its row is stored under.
fn identity(scope: &Scope, table: usize) -> Option<(Expr, Vec<Expr>)> {
    let relation = scope.tables[table].relation.as_ref()?;
    let (oid, primary) = (relation.id.0, relation.table()?.primary());
    let column =
        |id: u16| scope.columns.iter().find(|column| (column.table, column.origin) == (Some(table), Some((oid, id))));
    let values = match primary.hidden_row_id {
        true => vec![Expr::Column { slot: scope.tables[table].key?.0, ty: DataType::BYTEA }],
        false => primary.columns.iter().map(|key| Some(column(key.column.0)?.expr.clone())).collect::<Option<_>>()?,
    };
    Some((Expr::constant(Value::Oid(oid), DataType::OID), values))
}

/// Binds the WHERE clause of a change if it is `CURRENT OF`.
pub(super) fn condition(expressions: &ExprBinder<'_>, syntax: &ast::Expr) -> Option<Result<Expr>> {
    let ast::Expr::Function(call) = syntax else { return None };
    let [ast::Expr::Identifier(cursor)] = plain_args(call).ok()?[..] else { return None };
    (call.name.0.first()?.as_ident()?.value == CURRENT_OF).then(|| is_current(expressions, fold(cursor)))
}

fn is_current(expressions: &ExprBinder<'_>, cursor: String) -> Result<Expr> {
    let scope = expressions.names.scope;
    let (oid, values) = identity(scope, 0).ok_or_else(|| SqlError::unsupported("WHERE CURRENT OF on a view"))?;
    let literal = text(&cursor);
    let name = expressions.variable(&[cursor], false)?.unwrap_or(literal);
    let name = cast::coerce(name, DataType::TEXT, -1, CastContext::Assignment)?;
    let current = internal::current_row(name, oid, text(&scope.tables[0].alias))?;
    let is_same = |(at, value): (usize, Expr)| {
        let wanted = record::field(current.clone(), at, value.ty())?;
        function::operator("=", Some(value), wanted)
    };
    values.into_iter().enumerate().map(is_same).collect::<Result<_>>().map(Expr::And)
}
