//! CREATE, ALTER and DROP TRIGGER.

use std::{ops::ControlFlow, sync::Arc};

use auth::privilege::Privileges;
use base::TableId;
use sqlparser::ast::{self, AlterTableOperation as Op};

use super::{
    SchemaChange,
    callers::qualify_calls,
    drop::Dependent,
    literal::settle_types,
    no_column,
    owner::{may, must_own_relation},
    role::{acting, is_superuser},
    table_mut,
};
use crate::{
    access::DENIED,
    bind,
    catalog::{
        CatalogView, Column, Relation, RelationKind, Trigger, deparse,
        routine::{Event, Timing},
        store::Stored,
    },
    error::{Result, SqlError, SqlState},
    names::{fold, object_name},
    parse::{self, trigger::CreateTrigger, walk},
};

pub(super) async fn create_trigger(change: &mut SchemaChange<'_>, create: &CreateTrigger) -> Result<()> {
    let relation = change.find(&create.table)?;
    may(change, &relation, Privileges::TRIGGER)?;
    check_relation(create, &relation)?;
    check_form(create)?;
    let referenced = create.referenced.as_ref().map(|name| change.find(name)).transpose()?.map(|table| table.id);
    let function = trigger_function(change, create)?;
    let mut columns = Vec::new();
    for name in &create.columns {
        let found = relation.columns().iter().find(|column| column.name == *name);
        let id = found.ok_or_else(|| no_column(&relation, name))?.id;
        if columns.contains(&id) {
            let message = format!("column \"{name}\" specified more than once");
            return Err(SqlError::new(SqlState::DUPLICATE_COLUMN, message));
        }
        columns.push(id);
    }
    let condition = create.condition.as_ref().map(|text| condition(change, create, text, &relation)).transpose()?;
    let known = change.catalog.snapshot.routines.triggers_of(relation.id);
    let known = known.iter().find(|trigger| trigger.name == create.name).cloned();
    let oid = match &known {
        Some(known) if create.or_replace => known.oid,
        Some(_) => {
            let message = format!("trigger \"{}\" for relation \"{}\" already exists", create.name, relation.name);
            return Err(SqlError::new(SqlState::DUPLICATE_OBJECT, message));
        }
        None => change.oid().await?,
    };
    let mut events = create.events.clone();
    events.sort();
    events.dedup();
    put_trigger(
        change,
        Trigger {
            oid,
            table: relation.id,
            name: create.name.clone(),
            function,
            timing: create.timing,
            events,
            columns,
            each_row: create.each_row,
            condition,
            arguments: create.arguments.clone(),
            enabled: 'O',
            options: create.options.clone(),
            referenced,
        },
    )
}

fn trigger_function(change: &SchemaChange<'_>, create: &CreateTrigger) -> Result<u32> {
    let (schema, name) = object_name(&create.function)?;
    let routines = change.catalog.routines(schema.as_deref(), &name);
    let Some(function) = routines.iter().find(|routine| routine.inputs().next().is_none()) else {
        let message = format!("function {name}() does not exist");
        return Err(SqlError::new(SqlState::UNDEFINED_FUNCTION, message));
    };
    if !function.is_trigger() {
        let message = format!("function {name} must return type trigger");
        return Err(SqlError::new(SqlState("42P17"), message));
    }
    crate::access::check_routine(&change.catalog.snapshot, acting(change), function.oid)?;
    Ok(function.oid)
}

fn condition(
    change: &SchemaChange<'_>,
    create: &CreateTrigger,
    text: &str,
    relation: &Arc<Relation>,
) -> Result<String> {
    let mut syntax = parse::parse_written_expression(text)?;
    qualify_calls(change, &mut syntax)?;
    settle_types(change, &mut syntax);
    let text = deparse::expression(&syntax);
    let condition = bind::bind_trigger_condition(&text, relation, &change.catalog)?;
    let width = relation.columns().len();
    let slots = condition.columns();
    let is_generated = |slot: &usize| {
        let column = slot.checked_sub(width).and_then(|slot| relation.columns().get(slot));
        column.zip(relation.table()).is_some_and(|(column, table)| table.details.generated.contains_key(&column.id))
    };
    let message = if !create.each_row && !slots.is_empty() {
        "statement trigger's WHEN condition cannot reference column values"
    } else if create.events.contains(&Event::Insert) && slots.iter().any(|slot| *slot < width) {
        "INSERT trigger's WHEN condition cannot reference OLD values"
    } else if create.events.contains(&Event::Delete) && slots.iter().any(|slot| *slot >= width) {
        "DELETE trigger's WHEN condition cannot reference NEW values"
    } else if create.timing == Timing::Before && slots.iter().any(is_generated) {
        "BEFORE trigger's WHEN condition cannot reference NEW generated columns"
    } else {
        return Ok(text);
    };
    Err(SqlError::new(SqlState("42P17"), message))
}

/// Whoever writes to the table must notice.
pub(super) fn put_trigger(change: &mut SchemaChange<'_>, trigger: Trigger) -> Result<()> {
    let table = trigger.table;
    change.store(Stored::Trigger(trigger))?;
    change.redefine(table)
}

pub(super) fn remove_trigger(change: &mut SchemaChange<'_>, trigger: &Trigger) -> Result<()> {
    change.remove(trigger.oid)?;
    change.redefine(trigger.table)
}

/// The triggers of a table go with it.
pub(super) fn remove_triggers_of(change: &mut SchemaChange<'_>, table: TableId) -> Result<()> {
    for trigger in change.catalog.snapshot.routines.triggers_of(table).to_vec() {
        change.remove(trigger.oid)?;
    }
    let catalog = Arc::clone(&change.catalog.snapshot);
    let mut referring = catalog.routines.triggers().filter(|trigger| trigger.referenced == Some(table));
    referring.try_for_each(|trigger| remove_trigger(change, trigger))
}

/// The triggers for which `uses` holds, as dependents of the object called `on`.
pub(super) fn triggers_using(change: &SchemaChange<'_>, on: &str, uses: &dyn Fn(&Trigger) -> bool) -> Vec<Dependent> {
    let catalog = &change.catalog.snapshot;
    let dependent = |trigger: &Arc<Trigger>| {
        let table = catalog.get(trigger.table).map_or("?", |table| &table.name).to_owned();
        Dependent::Trigger { trigger: Arc::clone(trigger), table, on: on.to_owned() }
    };
    catalog.routines.triggers().filter(|trigger| uses(trigger)).map(dependent).collect()
}

/// The triggers that name a column, in `UPDATE OF` or in their condition.
pub(super) fn triggers_naming(change: &SchemaChange<'_>, relation: &Relation, column: &Column) -> Vec<Arc<Trigger>> {
    let is_named = |text: &String| renamed_in(text, &column.name, "").is_ok_and(|renamed| renamed.is_some());
    let triggers = change.catalog.snapshot.routines.triggers_of(relation.id).iter();
    triggers
        .filter(|trigger| trigger.columns.contains(&column.id) || trigger.condition.iter().any(is_named))
        .cloned()
        .collect()
}

/// Fails with 0A000 if a trigger names a column whose type is about to change.
pub(super) fn must_not_be_in_trigger(change: &SchemaChange<'_>, relation: &Relation, column: &Column) -> Result<()> {
    let Some(trigger) = triggers_naming(change, relation, column).into_iter().next() else { return Ok(()) };
    let detail = format!("trigger {} on table {} depends on column \"{}\"", trigger.name, relation.name, column.name);
    let message = "cannot alter type of a column used in a trigger definition";
    Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message).detail(detail))
}

/// Makes the conditions of triggers follow a column to its new name.
pub(super) fn rename_in_conditions(change: &mut SchemaChange<'_>, table: TableId, old: &str, new: &str) -> Result<()> {
    for trigger in change.catalog.snapshot.routines.triggers_of(table).to_vec() {
        let Some(text) = &trigger.condition else { continue };
        if let condition @ Some(_) = renamed_in(text, old, new)? {
            put_trigger(change, Trigger { condition, ..Trigger::clone(&trigger) })?;
        }
    }
    Ok(())
}

/// A condition with a column renamed; `None` if it does not name that column.
fn renamed_in(text: &str, old: &str, new: &str) -> Result<Option<String>> {
    let (mut condition, mut is_named) = (parse::parse_expression(text)?, false);
    let _ = walk::expressions_mut(&mut condition, |expr| {
        let column = match expr {
            ast::Expr::CompoundIdentifier(parts) => parts.get_mut(1),
            ast::Expr::CompoundFieldAccess { root, access_chain } => match (&**root, access_chain.first_mut()) {
                (ast::Expr::Identifier(_), Some(ast::AccessExpr::Dot(ast::Expr::Identifier(name)))) => Some(name),
                _ => None,
            },
            _ => None,
        };
        if let Some(name) = column.filter(|name| fold(name) == old) {
            (*name, is_named) = (ast::Ident::with_quote('"', new), true);
        }
        ControlFlow::<()>::Continue(())
    });
    Ok(is_named.then(|| deparse::expression(&condition)))
}

pub(super) fn find_trigger(change: &SchemaChange<'_>, name: &str, table: &ast::ObjectName) -> Result<Arc<Trigger>> {
    let relation = change.find(table)?;
    must_own_relation(change, &relation)?;
    let triggers = change.catalog.snapshot.routines.triggers_of(relation.id);
    triggers.iter().find(|trigger| trigger.name == name).cloned().ok_or_else(|| {
        let message = format!("trigger \"{name}\" for table \"{}\" does not exist", relation.name);
        SqlError::new(SqlState::UNDEFINED_OBJECT, message)
    })
}

pub(super) fn drop_trigger(
    change: &mut SchemaChange<'_>,
    name: &str,
    table: &ast::ObjectName,
    if_exists: bool,
) -> Result<()> {
    match find_trigger(change, name, table) {
        Ok(trigger) => remove_trigger(change, &trigger),
        Err(error) if if_exists => {
            let message = match error.state() {
                SqlState::UNDEFINED_OBJECT => {
                    format!("trigger \"{name}\" for relation \"{}\" does not exist", table.to_string().to_lowercase())
                }
                SqlState::UNDEFINED_TABLE | SqlState::INVALID_SCHEMA_NAME => error.fields().message.clone(),
                _ => return Err(error),
            };
            change.notice(SqlState("00000"), format!("{message}, skipping"));
            Ok(())
        }
        Err(error) => Err(error),
    }
}

pub(super) fn rename_trigger(
    change: &mut SchemaChange<'_>,
    name: &str,
    table: &ast::ObjectName,
    to: &str,
) -> Result<()> {
    let trigger = find_trigger(change, name, table)?;
    if change.catalog.snapshot.routines.triggers_of(trigger.table).iter().any(|other| other.name == to) {
        let message = format!("trigger \"{to}\" for relation \"{table}\" already exists");
        return Err(SqlError::new(SqlState::DUPLICATE_OBJECT, message));
    }
    put_trigger(change, Trigger { name: to.to_owned(), ..Trigger::clone(&trigger) })
}

/// `ALTER TABLE … ENABLE | DISABLE TRIGGER`
pub(super) fn enable_triggers(change: &mut SchemaChange<'_>, relation: &Relation, operation: &Op) -> Result<()> {
    let (name, enabled) = match operation {
        Op::EnableTrigger { name } => (name, 'O'),
        Op::EnableAlwaysTrigger { name } => (name, 'A'),
        Op::EnableReplicaTrigger { name } => (name, 'R'),
        Op::DisableTrigger { name } => (name, 'D'),
        _ => return Err(SqlError::internal("no triggers are enabled here")),
    };
    let all = name.quote_style.is_none() && ["all", "user"].contains(&fold(name).as_str());
    let triggers = change.catalog.snapshot.routines.triggers_of(relation.id).iter();
    let meant: Vec<_> = triggers.filter(|trigger| all || trigger.name == fold(name)).cloned().collect();
    if meant.is_empty() && !all {
        let message = format!("trigger \"{}\" for table \"{}\" does not exist", fold(name), relation.name);
        return Err(SqlError::new(SqlState::UNDEFINED_OBJECT, message));
    }
    if all && fold(name) == "all" {
        skip_foreign_keys(change, relation.clone(), enabled == 'D')?;
    }
    for trigger in meant {
        put_trigger(change, Trigger { enabled, ..Trigger::clone(&trigger) })?;
    }
    Ok(())
}

/// In PostgreSQL foreign keys are triggers, which `TRIGGER ALL` includes.
fn skip_foreign_keys(change: &mut SchemaChange<'_>, mut relation: Relation, skips: bool) -> Result<()> {
    let is_referenced = !change.catalog.snapshot.referencing(relation.id).is_empty();
    let table = table_mut(&mut relation)?;
    let skips = skips && (is_referenced || !table.foreign_keys.is_empty());
    if std::mem::replace(&mut table.details.skips_foreign_keys, skips) == skips {
        return Ok(());
    }
    if !is_superuser(change) {
        return Err(SqlError::new(
            DENIED,
            format!("permission denied: the foreign keys of \"{}\" are system triggers", relation.name),
        ));
    }
    change.put(relation).map(drop)
}

/// Fails with 42809 if a relation of this kind cannot have the trigger.
fn check_relation(create: &CreateTrigger, relation: &Relation) -> Result<()> {
    let is_instead = create.timing == Timing::InsteadOf;
    let (what, detail) = match relation.kind {
        _ if relation.materialized().is_some() => ("cannot have triggers", "Only tables and views can."),
        RelationKind::Table(_) if is_instead => ("is a table", "Tables cannot have INSTEAD OF triggers."),
        RelationKind::View(_) if create.each_row && !is_instead => {
            ("is a view", "Views cannot have row-level BEFORE or AFTER triggers.")
        }
        RelationKind::View(_) if create.events.contains(&Event::Truncate) => {
            ("is a view", "Views cannot have TRUNCATE triggers.")
        }
        RelationKind::View(_) if create.options.has_transitions() => {
            ("is a view", "Triggers on views cannot have transition tables.")
        }
        RelationKind::Table(_) | RelationKind::View(_) => return Ok(()),
        _ => ("cannot have triggers", "Only tables and views can."),
    };
    Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{}\" {what}", relation.name)).detail(detail))
}

/// Fails if the clauses do not go together.
fn check_form(create: &CreateTrigger) -> Result<()> {
    let (options, on) = (&create.options, |event| create.events.contains(&event));
    let (is_instead, refers, has_columns) =
        (create.timing == Timing::InsteadOf, options.has_transitions(), !create.columns.is_empty());
    let objections = [
        (options.is_constraint && create.or_replace, "0A000", "CREATE OR REPLACE CONSTRAINT TRIGGER is not supported"),
        (on(Event::Truncate) && create.each_row, "0A000", "TRUNCATE FOR EACH ROW triggers are not supported"),
        (is_instead && !create.each_row, "0A000", "INSTEAD OF triggers must be FOR EACH ROW"),
        (is_instead && create.condition.is_some(), "0A000", "INSTEAD OF triggers cannot have WHEN conditions"),
        (is_instead && has_columns, "0A000", "INSTEAD OF triggers cannot have column lists"),
        (
            refers && create.timing != Timing::After,
            "42P17",
            "transition table name can only be specified for an AFTER trigger",
        ),
        (refers && on(Event::Truncate), "0A000", "TRUNCATE triggers with transition tables are not supported"),
        (
            refers && create.events.len() > 1,
            "0A000",
            "transition tables cannot be specified for triggers with more than one event",
        ),
        (refers && has_columns, "0A000", "transition tables cannot be specified for triggers with column lists"),
        (
            options.new_table.is_some() && on(Event::Delete),
            "42P17",
            "NEW TABLE can only be specified for an INSERT or UPDATE trigger",
        ),
        (
            options.old_table.is_some() && on(Event::Insert),
            "42P17",
            "OLD TABLE can only be specified for a DELETE or UPDATE trigger",
        ),
        (
            refers && options.old_table == options.new_table,
            "42P17",
            "OLD TABLE name and NEW TABLE name cannot be the same",
        ),
    ];
    let objection = objections.into_iter().find(|(applies, ..)| *applies);
    objection.map_or(Ok(()), |(_, state, message)| Err(SqlError::new(SqlState(state), message)))
}
