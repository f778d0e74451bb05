//! Names of relations and types in expressions that are kept (DEFAULT, CHECK, indexes): `nextval('s')`, `'happy'::mood`. They are kept as OIDs, so that they mean the
//! same whatever the search path of whoever uses the table, and after a rename.

use std::{ops::ControlFlow, sync::Arc};

use base::TableId;
use bytes::BytesMut;
use sqlparser::ast::{self, Expr};

use super::{SchemaChange, callers::qualify_routines, no_relation};
use crate::{
    bind::bind_expression,
    catalog::{CatalogView, Relation, RelationKind, deparse, snapshot::Named, types::data_type},
    error::Result,
    expr, interrupt,
    parse::{self, walk},
    types::{DataType, FormatOptions, Value, encode_text, name::split_qualified},
};

const SEQUENCE_FUNCTIONS: [&str; 3] = ["nextval", "currval", "setval"];

pub(super) fn settle_literals(change: &SchemaChange<'_>, relation: &mut Relation) -> Result<()> {
    settle_times_of(change, relation)?;
    let RelationKind::Table(table) = &mut relation.kind else { return Ok(()) };
    let defaults = table.columns.iter_mut().filter_map(|column| column.default.as_mut());
    let checks = table.checks.iter_mut().map(|check| &mut check.expression);
    defaults.chain(checks).chain(table.details.texts()).try_for_each(|text| settle_names(change, text))
}

/// Rewrites the names of relations, types and functions in a kept expression. Fails with 42P01 for a relation that is not there.
pub(super) fn settle_names(change: &SchemaChange<'_>, text: &mut String) -> Result<()> {
    let lower = text.to_lowercase();
    let calls = change.catalog.snapshot.routines.all().any(|routine| lower.contains(&routine.name.to_lowercase()));
    if calls || ["::", "regclass"].iter().chain(&SEQUENCE_FUNCTIONS).any(|name| lower.contains(name)) {
        let written = parse::parse_expression(text)?;
        let mut syntax = written.clone();
        qualify_routines(change, &mut syntax);
        if let ControlFlow::Break(error) = walk::expressions_mut(&mut syntax, |part| settle_literal(change, part)) {
            return Err(error);
        }
        if syntax != written {
            *text = deparse::expression(&syntax);
        }
    }
    Ok(())
}

fn settle_times_of(change: &SchemaChange<'_>, relation: &mut Relation) -> Result<()> {
    let whole = Arc::new(relation.clone());
    let RelationKind::Table(table) = &mut relation.kind else { return Ok(()) };
    let defaults =
        table.columns.iter_mut().filter_map(|column| Some((column.default.as_mut()?, Some((column.ty, -1)))));
    let checks = table.checks.iter_mut().map(|check| (&mut check.expression, None));
    for (text, target) in defaults.chain(checks).filter(|(text, _)| text.contains('\'')) {
        // An expression that cannot be bound alone draws from a sequence, or is refused elsewhere.
        let Ok(bound) = bind_expression(text, Some(&whole), target, &change.catalog) else { continue };
        let mut syntax = parse::parse_expression(text)?;
        if settle_times(change, &mut syntax, &bound.unread_literals())? {
            *text = deparse::expression(&syntax);
        }
    }
    Ok(())
}

/// Rewrites the dates and times among `literals` in ISO form and UTC, which mean the same in every session. A text that also
/// stands for a value of another type is left alone. Returns whether anything has changed.
pub(super) fn settle_times<T: ast::VisitMut>(
    change: &SchemaChange<'_>,
    syntax: &mut T,
    literals: &[(DataType, String)],
) -> Result<bool> {
    let mut changed = false;
    let times = [DataType::DATE, DataType::TIMESTAMP, DataType::TIMESTAMPTZ];
    for literal @ (ty, text) in literals.iter().filter(|(ty, _)| times.contains(ty)) {
        interrupt::check()?;
        let mut settled = BytesMut::new();
        encode_text(&read_literal(change, *ty, text)?, *ty, &FormatOptions::default(), &mut settled);
        let settled = String::from_utf8_lossy(&settled);
        let mut written = 0;
        for_each_literal(syntax, text, |_| written += 1);
        if settled != *text && written <= literals.iter().filter(|other| *other == literal).count() {
            for_each_literal(syntax, text, |found| *found = settled.to_string());
            changed = true;
        }
    }
    Ok(changed)
}

/// Reads a literal with the settings of this session.
pub(super) fn read_literal(change: &SchemaChange<'_>, ty: DataType, text: &str) -> Result<Value> {
    let literal = Box::new(expr::Expr::constant(Value::text(text), DataType::UNKNOWN));
    expr::Expr::Cast { expr: literal, to: ty, typmod: -1, explicit: true }.eval(&[], &change.environment.eval)
}

/// Writes types that users have made as references, which outlive a rename (`types::user`).
pub(super) fn settle_types<T: ast::VisitMut>(change: &SchemaChange<'_>, syntax: &mut T) {
    let _ = walk::walk_mut(syntax, &mut Types(change));
}

struct Types<'t, 'c>(&'t SchemaChange<'c>);

impl walk::WalkerMut for Types<'_, '_> {
    fn post_visit_expr(&mut self, expr: &mut Expr) -> ControlFlow<()> {
        settle_type(self.0, expr);
        ControlFlow::Continue(())
    }

    fn post_visit_table_factor(&mut self, factor: &mut ast::TableFactor) -> ControlFlow<()> {
        if let ast::TableFactor::Table { alias: Some(alias), .. }
        | ast::TableFactor::Function { alias: Some(alias), .. } = factor
        {
            alias.columns.iter_mut().flat_map(|column| &mut column.data_type).for_each(|ty| make_reference(self.0, ty));
        }
        ControlFlow::Continue(())
    }
}

fn settle_type(change: &SchemaChange<'_>, expr: &mut Expr) {
    if let Expr::Cast { data_type, .. } | Expr::TypedString(ast::TypedString { data_type, .. }) = expr {
        make_reference(change, data_type);
    }
}

fn make_reference(change: &SchemaChange<'_>, written: &mut ast::DataType) {
    // What is no type was refused when the expression was bound, or will be.
    if let Ok((ty, _)) = data_type(&written.to_string(), &change.catalog)
        && ty.user_kind().is_some()
    {
        let reference = ty.to_string();
        let name = ast::Ident::with_quote('"', reference.trim_matches('"'));
        *written = ast::DataType::Custom(ast::ObjectName::from(vec![name]), Vec::new());
    }
}

fn settle_literal(change: &SchemaChange<'_>, expr: &mut Expr) -> ControlFlow<crate::error::SqlError> {
    settle_type(change, expr);
    let literal = match expr {
        Expr::Cast { expr, data_type, .. } if data_type.to_string().eq_ignore_ascii_case("regclass") => {
            Some(&mut **expr)
        }
        Expr::Function(call) => sequence_argument(call),
        _ => None,
    };
    let Some(literal) = literal else { return ControlFlow::Continue(()) };
    let Expr::Value(value) = literal else { return ControlFlow::Continue(()) };
    let ast::Value::SingleQuotedString(name) = &mut value.value else { return ControlFlow::Continue(()) };
    if !name.bytes().all(|byte| byte.is_ascii_digit()) {
        match relation_oid(change, name) {
            Ok(oid) => *name = oid.to_string(),
            Err(error) => return ControlFlow::Break(error),
        }
    }
    ControlFlow::Continue(())
}

fn relation_oid(change: &SchemaChange<'_>, text: &str) -> Result<u32> {
    let mut parts = split_qualified(text);
    let name = parts.pop().unwrap_or_default();
    let schema = parts.pop();
    if let Some(relation) = change.catalog.relation(schema.as_deref(), &name) {
        return Ok(relation.id.0);
    }
    match change.catalog.named(schema.as_deref(), &name) {
        Some(Named::Index { oid, .. } | Named::Relation(TableId(oid))) => Ok(oid),
        None => Err(no_relation(schema.as_deref(), &name)),
    }
}

/// Visits the string literals that read `text`.
fn for_each_literal<T: ast::VisitMut>(syntax: &mut T, text: &str, mut visit: impl FnMut(&mut String)) {
    let _ = walk::expressions_mut(syntax, |part| {
        if let Expr::Value(value) | Expr::TypedString(ast::TypedString { value, .. }) = part
            && let ast::Value::SingleQuotedString(found) = &mut value.value
            && found == text
        {
            visit(found);
        }
        ControlFlow::<()>::Continue(())
    });
}

/// The name in `nextval('s')`, which is a `regclass` though nobody says so.
fn sequence_argument(call: &mut ast::Function) -> Option<&mut Expr> {
    let name = call.name.to_string().to_lowercase();
    let is_known = SEQUENCE_FUNCTIONS.contains(&name.trim_start_matches("pg_catalog."));
    let ast::FunctionArguments::List(list) = &mut call.args else { return None };
    let ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(argument)) = list.args.first_mut().filter(|_| is_known)?
    else {
        return None;
    };
    if let Expr::Value(_) = argument {
        // With its type, as PostgreSQL shows it.
        let plain = std::mem::replace(argument, Expr::Identifier(ast::Ident::new("")));
        *argument = Expr::Cast {
            kind: ast::CastKind::DoubleColon,
            expr: Box::new(plain),
            data_type: ast::DataType::Regclass,
            format: None,
        };
    }
    match argument {
        Expr::Cast { expr, .. } => Some(expr),
        _ => None,
    }
}
