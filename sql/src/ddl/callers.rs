//! Functions of users in texts that are kept: defaults, constraints, conditions and views.

use std::ops::ControlFlow;

use sqlparser::ast::{self, TableFactor, VisitMut};

use super::{SchemaChange, role::acting};
use crate::{
    bind,
    catalog::{CatalogView, Relation, Routine, SessionCatalog},
    error::Result,
    expr::function,
    names::object_name,
    parse::{
        self, Body,
        walk::{WalkerMut, walk_mut},
    },
};

/// Defaults, constraints, indexes and views that call a routine.
pub(super) fn users_of(change: &SchemaChange<'_>, routine: &Routine) -> Vec<String> {
    let mut users = Vec::new();
    let calls = |text: &str| {
        text.contains(&routine.name) && {
            let mut finder = Names { catalog: &change.catalog, wanted: Some(routine), found: false };
            match parse::parse_expression(text) {
                Ok(mut expression) => drop(walk_mut(&mut expression, &mut finder)),
                Err(_) => {
                    for parsed in parse::parse(text).into_iter().flatten() {
                        if let Body::Sql(mut statement) = parsed.body {
                            let _ = walk_mut(&mut statement, &mut finder);
                        }
                    }
                }
            }
            finder.found
        }
    };
    for relation in change.catalog.snapshot.relations() {
        for column in relation.columns() {
            if column.default.as_deref().is_some_and(calls) {
                users.push(format!("default value for column {} of table {}", column.name, relation.name));
            }
        }
        for check in relation.table().into_iter().flat_map(|table| &table.checks) {
            if calls(&check.expression) {
                users.push(format!("constraint {} on table {}", check.name, relation.name));
            }
        }
        if let Some(table) = relation.table() {
            let computed = table.computed();
            let uses = |oid| computed.iter().any(|part| part.index == oid && calls(part.text));
            let indexes = table.indexes.iter().filter(|index| uses(index.oid));
            users.extend(indexes.map(|index| format!("index {}", index.name)));
            let generated = table.details.generated.iter().filter(|(_, text)| calls(text));
            let columns = generated.filter_map(|(id, _)| table.column(*id));
            users.extend(columns.map(|column| format!("column {} of table {}", column.name, relation.name)));
        }
        if relation.view().is_some_and(|view| calls(&view.query)) {
            users.push(format!("view {}", relation.name));
        }
    }
    users
}

/// Fails with 42501 unless this session may execute the functions of an expression that the change is about to evaluate.
pub(super) fn must_be_callable(change: &SchemaChange<'_>, text: &str, relation: Option<&Relation>) -> Result<()> {
    bind::routines_needed(text, relation, &change.catalog).check(&change.catalog.snapshot, acting(change))
}

/// Functions in a text that is kept are named with their schemas, so that they mean the same whatever the search path.
pub(super) fn qualify_routines<T: VisitMut>(change: &SchemaChange<'_>, tree: &mut T) {
    if !change.catalog.snapshot.routines.is_empty() {
        let _ = walk_mut(tree, &mut Names { catalog: &change.catalog, wanted: None, found: false });
    }
}

/// Qualifies the names of functions of users; or looks for one of them.
struct Names<'a> {
    catalog: &'a SessionCatalog,
    wanted: Option<&'a Routine>,
    found: bool,
}

impl Names<'_> {
    fn name(&mut self, name: &mut ast::ObjectName) {
        let Ok((schema, plain)) = object_name(name) else { return };
        match self.wanted {
            Some(wanted) => {
                self.found |= plain == wanted.name && schema.is_none_or(|schema| schema == wanted.schema);
            }
            None if schema.is_some() || !function::exists(&plain) => {
                if let Some(routine) = self.catalog.routines(schema.as_deref(), &plain).first() {
                    let parts = [&routine.schema, &routine.name].map(|part| ast::Ident::with_quote('"', part.as_str()));
                    *name = ast::ObjectName::from(parts.to_vec());
                }
            }
            None => {}
        }
    }
}

impl WalkerMut for Names<'_> {
    fn pre_visit_expr(&mut self, expr: &mut ast::Expr) -> ControlFlow<()> {
        if let ast::Expr::Function(call) = expr {
            self.name(&mut call.name);
        }
        ControlFlow::Continue(())
    }

    fn pre_visit_table_factor(&mut self, factor: &mut TableFactor) -> ControlFlow<()> {
        if let TableFactor::Table { name, args: Some(_), .. } | TableFactor::Function { name, .. } = factor {
            self.name(name);
        }
        ControlFlow::Continue(())
    }
}
