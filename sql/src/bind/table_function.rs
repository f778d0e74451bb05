//! Functions in FROM: what their columns are.

use std::sync::Arc;

use sqlparser::ast;

use super::{Binder, call::plain_args, expr::ExprBinder, routine::result_columns, scope::qualified};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::{Expr, function, functions},
    names::fold,
    plan::{OutputColumn, SetFunction},
    types::{DataType, RowType, user::Attribute},
};

/// Functions whose records are what the query says, and those that make records like a given one.
const DEFINED: [(&str, &str); 4] = [
    ("json_to_record", "json_populate_record"),
    ("json_to_recordset", "json_populate_recordset"),
    ("jsonb_to_record", "jsonb_populate_record"),
    ("jsonb_to_recordset", "jsonb_populate_recordset"),
];

/// A call in FROM, and the columns that it is said to have within `ROWS FROM`.
pub(super) struct TableCall {
    pub call: ast::Function,
    pub columns: Vec<ast::TableAliasColumnDef>,
}

/// `AS t (a integer, b text)`: a list with types, which is for functions that return any record.
pub(super) fn defined_columns(binder: &Binder<'_>, columns: &[ast::TableAliasColumnDef]) -> Result<Option<RowType>> {
    if columns.iter().all(|column| column.data_type.is_none()) {
        return Ok(None);
    }
    let field = |column: &ast::TableAliasColumnDef| {
        let ty = column.data_type.as_ref().ok_or_else(|| definition_error("required for"))?;
        let (ty, typmod) = crate::catalog::types::base_type(binder.data_type(ty)?, binder.catalog);
        Ok(Attribute { name: fold(&column.name), ty, typmod })
    };
    columns.iter().map(field).collect::<Result<_>>().map(|fields| Some(RowType(fields)))
}

/// Returns the calls of `ROWS FROM (…)`, or the one that stands alone.
pub(super) fn calls_of(call: ast::Function) -> Result<Vec<TableCall>> {
    let plain = |call| TableCall { call, columns: Vec::new() };
    match qualified(&call.name)?.1.as_str() {
        "unnest" if plain_args(&call).is_ok_and(|args| args.len() > 1) => {
            return Ok(plain_args(&call)?.into_iter().map(unnest).map(plain).collect());
        }
        crate::parse::ROWS_FROM => {}
        _ => return Ok(vec![plain(call)]),
    }
    let mut calls: Vec<TableCall> = Vec::new();
    for arg in plain_args(&call)? {
        match (arg, calls.last_mut()) {
            (ast::Expr::Function(list), Some(last)) if qualified(&list.name)?.1 == crate::parse::COLUMN_LIST => {
                last.columns = listed_columns(list).ok_or_else(|| misplaced(&"AS"))?;
            }
            (ast::Expr::Function(call), _) => calls.extend(calls_of(call.clone())?),
            (other, _) => return Err(misplaced(other)),
        }
    }
    Ok(calls)
}

/// Reads what `parse::spellings` has made of a list of columns.
fn listed_columns(list: &ast::Function) -> Option<Vec<ast::TableAliasColumnDef>> {
    let ast::FunctionArguments::List(list) = &list.args else { return None };
    let column = |arg: &ast::FunctionArg| match arg {
        ast::FunctionArg::Named { name, arg, .. } => {
            let ast::FunctionArgExpr::Expr(ast::Expr::Cast { data_type, .. }) = arg else { return None };
            Some(ast::TableAliasColumnDef { name: name.clone(), data_type: Some(data_type.clone()) })
        }
        _ => None,
    };
    list.args.iter().map(column).collect()
}

fn misplaced(syntax: &dyn std::fmt::Display) -> SqlError {
    SqlError::new(SqlState::SYNTAX_ERROR, format!("syntax error at or near \"{syntax}\""))
}

impl TableCall {
    /// Returns its list of columns: its own, or that of the alias if it is the only one of `count` calls. Fails with 42601 where
    /// the alias has a list with types that is for nobody.
    pub(super) fn columns<'c>(
        &'c self,
        alias: Option<&'c ast::TableAlias>,
        count: usize,
    ) -> Result<&'c [ast::TableAliasColumnDef]> {
        let typed = alias.filter(|alias| alias.columns.iter().any(|column| column.data_type.is_some()));
        let message = match typed {
            None => return Ok(&self.columns),
            Some(_) if count > 1 => "ROWS FROM() with multiple functions cannot have a column definition list",
            Some(_) if !self.columns.is_empty() => {
                "multiple column definition lists are not allowed for the same function"
            }
            Some(alias) => return Ok(&alias.columns),
        };
        Err(SqlError::new(SqlState::SYNTAX_ERROR, message))
    }
}

pub(super) fn unnest(array: &ast::Expr) -> ast::Function {
    let arg = ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(array.clone()));
    super::from::function_syntax(&ast::Ident::new("unnest").into(), &[arg])
}

fn definition_error(relation: &str) -> SqlError {
    let message = format!("a column definition list is {relation} functions returning \"record\"");
    SqlError::new(SqlState::SYNTAX_ERROR, message)
}

impl ExprBinder<'_> {
    pub(super) fn table_function(&mut self, call: &ast::Function, defined: Option<&RowType>) -> Result<Expr> {
        let (schema, name) = qualified(&call.name)?;
        let known = DEFINED.iter().find(|(any, like)| *any == name || defined.is_some() && *like == name);
        let (Some((any, like)), None | Some("pg_catalog")) = (known, schema.as_deref()) else {
            return self.function(call);
        };
        let defined = defined.ok_or_else(|| definition_error("required for"))?;
        let mut args: Vec<Expr> = plain_args(call)?.into_iter().map(|arg| self.expr(arg)).collect::<Result<_>>()?;
        if *any == name {
            args.insert(0, Expr::null(DataType::RECORD));
        }
        if let Some(like) = args.first_mut() {
            *like = record_of(like, defined)?;
        }
        let at = self.binder.position(ast::Spanned::span(&call.name).start);
        function::call(like, None, args).and_then(|expr| self.set_returning(expr)).map_err(|error| error.at(at))
    }
}

/// What a function makes records like: the record that it was given, with the names that the query gives it, or one of NULLs.
fn record_of(given: &Expr, defined: &RowType) -> Result<Expr> {
    let Some(row_type) = given.row_type() else {
        return Ok(Expr::constant(functions::nulls(defined.clone()), DataType::RECORD));
    };
    let (types, wanted) = (row_type.types(), defined.types());
    let differs = types.iter().zip(&wanted).position(|(returned, wanted)| returned != wanted);
    let detail = match differs {
        _ if types.len() != wanted.len() => {
            let plural = if types.len() == 1 { "" } else { "s" };
            let count = types.len();
            format!("Returned row contains {count} attribute{plural}, but query expects {}.", wanted.len())
        }
        Some(at) => {
            let (returned, wanted) = (types[at], wanted[at]);
            format!("Returned type {returned} at ordinal position {}, but query expects {wanted}.", at + 1)
        }
        None => {
            return Ok(match given {
                Expr::Row { fields, .. } => Expr::Row { fields: fields.clone(), row_type: Arc::new(defined.clone()) },
                other => other.clone(),
            });
        }
    };
    let message = "function return row and query-specified return row do not match";
    Err(SqlError::new(SqlState::DATATYPE_MISMATCH, message).detail(detail))
}

impl Binder<'_> {
    /// The columns that a function gives. One without a name of its own has that of the alias, or the function's.
    pub(super) fn function_columns(
        &self,
        name: &str,
        alias: Option<String>,
        defined: Option<&RowType>,
        function: &mut SetFunction,
    ) -> Result<Vec<OutputColumn>> {
        let ty = function.call.ty();
        let column = |field: &Attribute| OutputColumn {
            name: field.name.clone(),
            ty: field.ty,
            typmod: field.typmod,
            origin: None,
            domain: None,
        };
        let known = self.fields_of(&function.call, name).map(|fields| fields.iter().map(column).collect::<Vec<_>>());
        let is_told = matches!(&function.call, Expr::Call { function, .. }
            if DEFINED.iter().any(|(_, like)| *like == function::get(*function).name));
        let mut columns = match (known, defined) {
            (_, Some(defined)) if is_told => defined.0.iter().map(column).collect(),
            (Some(_), Some(_)) if ty != DataType::RECORD => return Err(definition_error("only allowed for")),
            (Some(_), Some(_)) => {
                let message = "a column definition list is redundant for a function with OUT parameters";
                return Err(SqlError::new(SqlState::SYNTAX_ERROR, message));
            }
            (Some(columns), _) => columns,
            (None, Some(defined)) => defined.0.iter().map(column).collect(),
            (None, None) => return Err(definition_error("required for")),
        };
        self.keep_known_fields(ty, &mut columns);
        if let [column] = &mut columns[..]
            && column.name == name
        {
            column.name = alias.unwrap_or_else(|| name.to_owned());
        }
        function.is_record = ty.is_record();
        function.types = columns.iter().map(|column| column.ty).collect();
        Ok(columns)
    }

    /// What a function gives; one value goes by the function's name. `None`: any record.
    pub(super) fn fields_of(&self, call: &Expr, name: &str) -> Option<Vec<Attribute>> {
        let function = match call {
            Expr::Routine { call, ty, .. } => {
                let routine = super::instantiate(&self.catalog.routine_by_oid(call.oid)?, &call.types, self.catalog);
                let field = |OutputColumn { name, ty, typmod, .. }| Attribute { name, ty, typmod };
                return Some(result_columns(&routine, *ty, self.catalog).ok()??.into_iter().map(field).collect());
            }
            Expr::Call { function, .. } => Some(function::get(*function)),
            _ => None,
        };
        let named = function.map_or(&[][..], |function| &function.columns);
        // Functions that make records like a given one have that in front.
        let like = match call {
            Expr::Call { args, .. } if function.is_some_and(|function| function.name.contains("populate")) => {
                args.first().and_then(Expr::row_type)
            }
            call => call.row_type(),
        };
        match (named, call.ty()) {
            ([_, _, ..], _) => Some(named.to_vec()),
            (_, ty) if ty.is_composite() => self.attributes(ty),
            (_, DataType::RECORD) => like.map(|row_type| row_type.0.clone()),
            ([one], _) => Some(vec![one.clone()]),
            (_, ty) => Some(vec![Attribute { name: name.to_owned(), ty, typmod: -1 }]),
        }
    }
}
