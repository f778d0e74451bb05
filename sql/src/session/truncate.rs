//! Triggers on TRUNCATE. It changes the catalog and no rows, so no plan fires them: the session does, before and after.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    sync::Arc,
};

use base::TableId;
use sqlparser::ast;

use super::{Session, program::fire_trigger};
use crate::{
    bind::bind_trigger_condition,
    catalog::{
        CatalogView, Relation, Trigger,
        routine::{Event, Timing},
    },
    error::Result,
    exec::routine::{Firing, evaluate},
    names::object_name,
    parse::Body,
    types::Value,
};

/// Triggers that a statement fires, each with its table.
pub(super) type Due = Vec<(Arc<Relation>, Arc<Trigger>)>;

/// Those of the tables that a statement empties; none where it is not TRUNCATE.
pub(super) async fn due_on_truncate(session: &mut Session, body: &Body) -> Result<Due> {
    let Body::Sql(syntax) = body else { return Ok(Due::new()) };
    let ast::Statement::Truncate(truncate) = &**syntax else { return Ok(Due::new()) };
    let snapshot = session.snapshot().await?;
    let (view, catalog) = session.variables.view(&snapshot)?;
    let cascade = matches!(truncate.cascade, Some(ast::CascadeOption::Cascade));
    let mut pending = Vec::new();
    for target in &truncate.table_names {
        let (schema, name) = object_name(&target.name)?;
        pending.extend(catalog.relation(schema.as_deref(), &name));
    }
    let mut tables: BTreeMap<TableId, Arc<Relation>> = BTreeMap::new();
    while let Some(table) = pending.pop() {
        let id = table.id;
        if let Entry::Vacant(place) = tables.entry(id) {
            place.insert(table);
            pending.extend(cascade.then(|| snapshot.referencing(id)).into_iter().flatten());
        }
    }
    let mut due = Due::new();
    for (id, table) in tables {
        let triggers = snapshot.routines.triggers_of(id).iter();
        let fires = |trigger: &&Arc<Trigger>| trigger.events.contains(&Event::Truncate) && trigger.fires_in(&view);
        due.extend(triggers.filter(fires).map(|trigger| (Arc::clone(&table), Arc::clone(trigger))));
    }
    Ok(due)
}

pub(super) async fn fire_on_truncate(session: &mut Session, due: &Due, timing: Timing) -> Result<()> {
    for (table, trigger) in due.iter().filter(|(_, trigger)| trigger.timing == timing) {
        if let Some(text) = &trigger.condition {
            let environment = session.environment().await?;
            let condition = bind_trigger_condition(text, table, &environment.sequences.catalog)?;
            if evaluate(&condition, &[], &environment.eval, &mut *session).await? != Value::Bool(true) {
                continue;
            }
        }
        fire_trigger(session, Firing::new(trigger, table, Event::Truncate)).await?;
    }
    Ok(())
}
