//! Functions of users in texts that are kept: defaults, constraints, conditions and views.

use std::{borrow::Cow, ops::ControlFlow, sync::Arc};

use sqlparser::ast::{self, TableFactor, VisitMut};

use super::{
    SchemaChange,
    drop::Dependent,
    role::acting,
    routine::put_routine,
    standard_body,
    trigger::{put_trigger, triggers_using},
    types::put_type,
};
use crate::{
    bind,
    catalog::{CatalogView, Relation, RelationKind, Routine, SessionCatalog, routine::Trigger, system::PG_CATALOG},
    error::{Result, SqlError},
    exec::routine::Through,
    expr::{Expr, function, resolve},
    names::{always_quoted, object_name},
    parse::{
        self,
        walk::{WalkerMut, walk_mut},
    },
    types::{
        Value,
        user::{Definition, UserType},
    },
};

/// Defaults, constraints, indexes, views, triggers, domains and routines that call a routine.
pub(super) fn users_of(change: &SchemaChange<'_>, routine: &Routine) -> Vec<Dependent> {
    let is_it =
        |schema: Option<&str>, name: &str| name == routine.name && schema.is_none_or(|schema| schema == routine.schema);
    let on = format!("{} {}", routine.kind(), routine.signature());
    let uses = |text: &str| text.contains(&routine.name) && calls(text, &is_it);
    let mut users = with_text(change, &on, &uses);
    let ranges = change.catalog.snapshot.types().filter(|ty| ty.difference_routine() == Some(routine.oid));
    users.extend(ranges.map(|ty| Dependent::Type { ty: Arc::clone(ty), on: on.clone() }));
    // The others of these are told by their bodies.
    users.retain(|user| {
        !matches!(user, Dependent::Routine { routine: other, .. } if other.oid == routine.oid || other.rests_on.contains(&routine.oid))
    });
    users.extend(standard_body::users(change, routine.oid, &on));
    users
}

/// Whether a kept expression or query calls a function for whose schema and name `is_wanted` holds.
pub(super) fn calls(text: &str, is_wanted: &dyn Fn(Option<&str>, &str) -> bool) -> bool {
    let mut found = false;
    let mut finder = Calls(&mut |name, _| {
        found |= object_name(name).is_ok_and(|(schema, name)| is_wanted(schema.as_deref(), &name))
    });
    if let Ok(mut expression) = parse::parse_expression(&format!("({text})")) {
        let _ = walk_mut(&mut expression, &mut finder);
    }
    found
}

/// The views, triggers, routines and parts of tables and domains that have a text for which `uses` holds, as dependents of the object called `on`.
pub(super) fn with_text(change: &SchemaChange<'_>, on: &str, uses: &dyn Fn(&str) -> bool) -> Vec<Dependent> {
    let mut found = Vec::new();
    for relation in change.catalog.snapshot.relations() {
        let (whole, on) = (|| Arc::clone(relation), || on.to_owned());
        if relation.query().is_some_and(|(query, _)| uses(query)) {
            found.push(Dependent::View { view: whole(), on: on() });
        }
        let Some(table) = relation.table() else { continue };
        for column in &table.columns {
            if column.default.as_deref().is_some_and(uses) {
                found.push(Dependent::Default { table: whole(), column: column.name.clone(), on: on() });
            }
            if table.details.generated.get(&column.id).is_some_and(|text| uses(text)) {
                found.push(Dependent::Column { table: whole(), column: column.name.clone(), on: on() });
            }
        }
        let checks = table.checks.iter().filter(|check| uses(&check.expression));
        found.extend(checks.map(|check| Dependent::Check { table: whole(), name: check.name.clone(), on: on() }));
        let computed = table.computed();
        for index in &table.indexes {
            if computed.iter().any(|part| part.index == index.oid && uses(part.text))
                || table.index_options(index).classes.values().any(|class| uses(class))
            {
                found.push(Dependent::Index { table: relation.id, index: index.clone(), on: on() });
            }
        }
    }
    found.extend(triggers_using(change, on, &|trigger| trigger.condition.as_deref().is_some_and(uses)));
    for ty in change.catalog.snapshot.types() {
        let Some(domain) = ty.domain() else { continue };
        if domain.default.as_deref().is_some_and(uses) {
            found.push(Dependent::Type { ty: Arc::clone(ty), on: on.to_owned() });
            continue;
        }
        let names = domain.checks.iter().filter(|check| uses(&check.expression)).map(|check| check.name.clone());
        found.extend(names.map(|name| Dependent::DomainCheck { ty: ty.oid, name, on: on.to_owned() }));
    }
    let by_default = change.catalog.snapshot.routines.all().filter(|routine| routine.defaults().any(uses));
    found.extend(by_default.map(|routine| Dependent::Routine { routine: Arc::clone(routine), on: on.to_owned() }));
    found
}

/// Makes all kept texts call the routine `old` by the schema and name of `new`.
pub(super) fn rename_calls(change: &mut SchemaChange<'_>, old: &Routine, new: &Routine) -> Result<()> {
    let [old, new] =
        [old, new].map(|routine| format!("{}.{}(", always_quoted(&routine.schema), always_quoted(&routine.name)));
    let rename = |texts: Vec<&mut String>| {
        let mut found = false;
        for text in texts.into_iter().filter(|text| text.contains(&old)) {
            (*text, found) = (text.replace(&old, &new), true);
        }
        found
    };
    let catalog = Arc::clone(&change.catalog.snapshot);
    for mut relation in catalog.relations().map(|relation| Relation::clone(relation)) {
        if rename(texts(&mut relation)) {
            change.put(relation)?;
        }
    }
    for mut ty in catalog.types().map(|ty| UserType::clone(ty)) {
        if let Definition::Domain(domain) = &mut ty.definition
            && rename(domain.checks.iter_mut().map(|check| &mut check.expression).chain(&mut domain.default).collect())
        {
            put_type(change, ty)?;
        }
    }
    for mut routine in catalog.routines.all().map(|routine| Routine::clone(routine)) {
        let defaults = routine.parameters.iter_mut().filter_map(|parameter| parameter.default.as_mut());
        if rename(defaults.chain(routine.is_standard_body.then_some(&mut routine.body)).collect()) {
            put_routine(change, routine)?;
        }
    }
    for mut trigger in catalog.routines.triggers().map(|trigger| Trigger::clone(trigger)) {
        if rename(trigger.condition.iter_mut().collect()) {
            put_trigger(change, trigger)?;
        }
    }
    Ok(())
}

/// Fails with 42501 unless this session may execute the functions of an expression that the change is about to evaluate.
pub(super) fn must_be_callable(change: &SchemaChange<'_>, text: &str, relation: Option<&Relation>) -> Result<()> {
    bind::routines_needed(text, relation, &change.catalog).check(&change.catalog.snapshot, acting(change))
}

/// The value of an expression, whatever it calls.
pub(super) async fn value_of(change: &mut SchemaChange<'_>, expr: &Expr, row: &[Value]) -> Result<Value> {
    Through::new(Some(&mut **change.routines.get_mut()), change.txn).value(expr, row, &change.environment.eval).await
}

/// Functions in a text that is kept are named with their schemas, so that they mean the same whatever the search path. A name that
/// a built-in function has stays as it is.
pub(super) fn qualify_routines<T: VisitMut>(change: &SchemaChange<'_>, tree: &mut T) {
    let mut visit = |name: &mut ast::ObjectName, _| {
        if let Ok((schema, plain)) = object_name(name)
            && (schema.is_some() || !function::exists(&plain))
            && let Some(routine) = change.catalog.routines(schema.as_deref(), &plain).first()
        {
            *name = full_name(routine);
        }
    };
    if !change.catalog.snapshot.routines.is_empty() {
        let _ = walk_mut(tree, &mut Calls(&mut visit));
    }
}

/// Returns what a client has written, with schemas before the functions that hide built-in ones on its search path. Fails with 0A000
/// where it would take the types of the arguments to tell which is meant.
pub(super) fn with_hiding_routines<'t, T: VisitMut + Clone>(
    change: &SchemaChange<'_>,
    tree: &'t T,
) -> Result<Cow<'t, T>> {
    let (catalog, mut tree, mut outcome) = (&change.catalog, Cow::Borrowed(tree), Ok(()));
    let mut visit = |name: &mut ast::ObjectName, count| {
        let Ok((None, plain)) = object_name(name) else { return };
        match hiding(catalog, &plain, &catalog.routines(None, &plain), count) {
            Ok(Some(routine)) => *name = full_name(routine),
            Ok(None) => {}
            Err(error) => outcome = Err(error),
        }
    };
    if catalog.path().next() != Some(PG_CATALOG) {
        let _ = walk_mut(tree.to_mut(), &mut Calls(&mut visit));
    }
    outcome.map(|()| tree)
}

/// Does both of [`with_hiding_routines`] and [`qualify_routines`], for a text that is new.
pub(super) fn qualify_calls<T: VisitMut + Clone>(change: &SchemaChange<'_>, tree: &mut T) -> Result<()> {
    if let Cow::Owned(qualified) = with_hiding_routines(change, tree)? {
        *tree = qualified;
    }
    qualify_routines(change, tree);
    Ok(())
}

fn full_name(routine: &Routine) -> ast::ObjectName {
    ast::ObjectName::from([&routine.schema, &routine.name].map(|part| ast::Ident::with_quote('"', part)).to_vec())
}

/// Returns the routine that stands before `pg_catalog` on the search path and hides the built-in functions with `count` arguments.
fn hiding<'r>(
    catalog: &SessionCatalog,
    name: &str,
    routines: &'r [Arc<Routine>],
    count: usize,
) -> Result<Option<&'r Arc<Routine>>> {
    let earlier = || routines.iter().filter(|routine| catalog.precedes_built_ins(&routine.schema));
    let built_in = function::candidates(name, false).iter().filter_map(|id| resolve::declared(*id, count));
    let hiders = Vec::from_iter(built_in.map(|types| earlier().find(|routine| routine.input_types() == types)));
    let Some(first) = hiders.iter().copied().flatten().next() else { return Ok(None) };
    if hiders.iter().all(|hider| hider.is_some_and(|hider| hider.schema_oid == first.schema_oid)) {
        return Ok(Some(first));
    }
    Err(SqlError::unsupported(format!("a definition that calls {name}, which the search path hides in part"))
        .hint("Write the function with its schema."))
}

/// Visits the names of the functions that are called, each with the number of its arguments.
struct Calls<'v>(&'v mut dyn FnMut(&mut ast::ObjectName, usize));

impl WalkerMut for Calls<'_> {
    fn pre_visit_expr(&mut self, expr: &mut ast::Expr) -> ControlFlow<()> {
        if let ast::Expr::Function(call) = expr {
            let count = if let ast::FunctionArguments::List(list) = &call.args { list.args.len() } else { 0 };
            self.0(&mut call.name, count);
        }
        ControlFlow::Continue(())
    }

    fn pre_visit_table_factor(&mut self, factor: &mut TableFactor) -> ControlFlow<()> {
        if let TableFactor::Table { name, args: Some(ast::TableFunctionArgs { args, .. }), .. }
        | TableFactor::Function { name, args, .. } = factor
        {
            self.0(name, args.len());
        }
        ControlFlow::Continue(())
    }
}

/// The expressions and the query of a relation.
pub(super) fn texts(relation: &mut Relation) -> Vec<&mut String> {
    match &mut relation.kind {
        RelationKind::Table(table) => {
            let defaults = table.columns.iter_mut().filter_map(|column| column.default.as_mut());
            defaults
                .chain(table.checks.iter_mut().map(|check| &mut check.expression))
                .chain(table.details.texts_and_query())
                .collect()
        }
        RelationKind::View(view) => vec![&mut view.query],
        RelationKind::Sequence(_) | RelationKind::System { .. } => Vec::new(),
    }
}
