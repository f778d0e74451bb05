//! Deferrable constraints: SET CONSTRAINTS, and the checks that were put off until the commit.

use std::{collections::BTreeSet, pin::pin, sync::Arc};

use sqlparser::ast;

use super::{Session, program::fire_trigger, state::failed_block};
use crate::{
    bind,
    catalog::{CatalogView, Snapshot},
    ddl::no_schema,
    error::{Result, SqlError, SqlState},
    exec::{
        change::deferred::{DeferredFiring, Doubt, Doubtful, Due, check_due},
        routine::Firing,
    },
    names::object_name,
};

/// `names`: `None` for ALL. With `deferred` off, what was put off is checked now.
pub(super) async fn set_constraints(
    session: &mut Session,
    names: Option<&[ast::ObjectName]>,
    deferred: bool,
) -> Result<()> {
    if session.state.is_idle() && session.programs.depth == 0 {
        let message = "SET CONSTRAINTS can only be used in transaction blocks";
        session.notices.warn(SqlState::NO_ACTIVE_SQL_TRANSACTION, message);
        return Ok(());
    }
    let constraints = match names {
        None => None,
        Some(names) => {
            let snapshot = session.snapshot().await?;
            let (view, _) = session.variables.view(&snapshot)?;
            let found = names.iter().map(|name| constraints_named(&snapshot, &view.search_path, name));
            Some(found.collect::<Result<Vec<_>>>()?.into_iter().flatten().collect::<BTreeSet<u32>>())
        }
    };
    if !deferred {
        check_deferred(session, constraints.as_ref()).await?;
    }
    if let Some(transaction) = session.transaction() {
        transaction.deferral.set(constraints.as_ref(), deferred);
        if !deferred && transaction.savepoints.is_empty() {
            transaction.deferral.settle(constraints.as_ref());
        }
    }
    Ok(())
}

async fn fire_deferred(session: &mut Session, firings: Vec<Arc<DeferredFiring>>) -> Result<()> {
    session.begin_statement(false)?;
    for firing in firings {
        session.database.client.runtime.yield_now().await;
        let snapshot = session.snapshot().await?;
        let mut triggers = snapshot.routines.triggers_of(firing.table.id).iter();
        if let Some(trigger) = triggers.find(|trigger| trigger.oid == firing.trigger) {
            let (old, new) = (firing.old.as_deref(), firing.new.as_deref());
            fire_trigger(session, Firing { old, new, ..Firing::new(trigger, &firing.table, firing.event) }).await?;
        }
    }
    Ok(())
}

/// Checks what constraints have put off (`None`: all of them).
pub(super) async fn check_deferred(session: &mut Session, constraints: Option<&BTreeSet<u32>>) -> Result<()> {
    // Triggers may give rise to further firings, and to doubts.
    while let Some(firings) = session.transaction().map(|transaction| transaction.deferral.take_firings(constraints))
        && !firings.is_empty()
    {
        session.limits().guard(Box::pin(fire_deferred(session, firings)).as_mut()).await?;
    }
    let doubtful = session.transaction().map(|transaction| transaction.deferral.doubtful(constraints));
    let Some(doubtful) = doubtful.filter(|doubtful| !doubtful.is_empty()) else { return Ok(()) };
    session.begin_statement(false)?;
    let environment = session.environment().await?;
    let due: Vec<Due> = doubtful
        .into_iter()
        .filter_map(|doubtful| due(doubtful, &environment.sequences.catalog).transpose())
        .collect::<Result<_>>()?;
    let limits = session.limits();
    let transaction = session.transaction().ok_or_else(failed_block)?;
    let mut context = environment.context(&mut transaction.txn, limits.canceller.flag());
    limits.guard(pin!(check_due(&due, &mut context))).await
}

/// The tables that a doubt is about; `None`: they are gone.
fn due(doubtful: Doubtful, catalog: &dyn CatalogView) -> Result<Option<Due>> {
    let Some(relation) = catalog.relation_by_id(doubtful.table) else { return Ok(None) };
    let keys = relation.table().map_or(&[][..], |table| &table.foreign_keys);
    let key = keys.iter().find(|key| key.oid == doubtful.constraint);
    let referenced = key.and_then(|key| catalog.relation_by_id(key.referenced_table));
    if referenced.is_none() && doubtful.doubt != Doubt::Duplicate {
        return Ok(None);
    }
    let table = bind::bind_target(&relation, catalog)?;
    let referenced = referenced.map(|referenced| bind::bind_target(&referenced, catalog)).transpose()?;
    Ok(Some(Due { doubtful, table, referenced }))
}

/// The deferrable constraints of a name: those of the first schema that has any.
fn constraints_named(snapshot: &Snapshot, search_path: &[String], name: &ast::ObjectName) -> Result<Vec<u32>> {
    let (schema, name) = object_name(name)?;
    if let Some(schema) = &schema
        && snapshot.schema(schema).is_none()
    {
        return Err(no_schema(schema));
    }
    let schemas = schema.as_ref().map_or(search_path, std::slice::from_ref);
    for schema in schemas {
        let mut found = Vec::new();
        for relation in snapshot.relations().filter(|relation| relation.schema == *schema) {
            let Some(table) = relation.table() else { continue };
            found.extend(table.constraint_oid(&name).map(|oid| (oid, table.details.deferrable.contains_key(&oid))));
            let triggers = snapshot.routines.triggers_of(relation.id).iter();
            let named = triggers.filter(|trigger| trigger.options.is_constraint && trigger.name == name);
            found.extend(named.map(|trigger| (trigger.oid, trigger.options.deferrable.is_some())));
        }
        if found.is_empty() {
            continue;
        }
        if !found.iter().all(|(_, is_deferrable)| *is_deferrable) {
            let message = format!("constraint \"{name}\" is not deferrable");
            return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, message));
        }
        return Ok(found.into_iter().map(|(oid, _)| oid).collect());
    }
    Err(SqlError::new(SqlState::UNDEFINED_OBJECT, format!("constraint \"{name}\" does not exist")))
}
