//! LOCK TABLE: a lock on all keys of the table's rows (`Txn::lock_spans`).

use std::{collections::BTreeMap, pin::pin, sync::Arc};

use auth::privilege::Privileges;
use base::{Span, TableId};
use sqlparser::ast::{self, LockTableMode};
use txn::SpanMode;

use super::{Session, run::Advance, state::failed_block, transcript::Request};
use crate::{
    access,
    bind::{self, BindOptions},
    catalog::{CatalogView, Relation, RelationKind, SessionCatalog},
    ddl::{no_relation, qualified},
    encode::IndexLayout,
    error::{Result, SqlError, SqlState},
    names::object_name,
    shared::{activity::Locked, cache},
};

pub(super) async fn lock_tables(session: &mut Session, lock: &ast::Lock) -> Result<Advance> {
    // It would let others in for a moment, and reads nothing that could tell whether somebody came.
    session.ask(|| Request::Once("LOCK TABLE"));
    let mode = lock.lock_mode.as_ref().map_or(SpanMode::AccessExclusive, span_mode);
    let snapshot = session.snapshot().await?;
    let (view, catalog) = session.variables.view(&snapshot)?;
    let mut tables: BTreeMap<TableId, (String, Span)> = BTreeMap::new();
    for target in &lock.tables {
        let (schema, name) = object_name(&target.name)?;
        let relation = catalog.relation(schema.as_deref(), &name);
        let relation = relation.ok_or_else(|| no_relation(schema.as_deref(), &name))?;
        if !access::held(&snapshot, &relation, view.role).intersects(any_of(mode)) {
            return Err(access::denied_relation(&relation));
        }
        for table in tables_of(&relation, &catalog)? {
            tables.insert(table.id, (table.name.clone(), rows_of(&table)?));
        }
    }
    let (limits, activity) = (session.limits(), Arc::clone(&session.activity));
    let Some(transaction) = session.transaction() else { return Err(failed_block()) };
    if transaction.past.is_some() {
        // The past does not change, which is all that the weakest lock promises.
        return match mode {
            SpanMode::AccessShare => Ok(Advance::Finished(Vec::new(), "LOCK TABLE".to_owned())),
            _ => Err(SqlError::read_only("LOCK TABLE")),
        };
    }
    cache::depend_on(&mut transaction.txn, tables.keys().map(|id| id.0));
    let spans: Vec<Span> = tables.values().map(|(_, span)| span.clone()).collect();
    let listed: Vec<_> = tables.keys().map(|id| (Locked::Table(id.0), format!("{mode:?}Lock"))).collect();
    let locked = transaction.txn.lock_spans(&spans, mode, !lock.nowait);
    let awaiting = activity.awaiting(listed.clone());
    let locked = limits.guard(pin!(async { Ok(locked.await?) })).await;
    drop(awaiting);
    locked.map_err(|error| about_tables(error, &tables))?;
    for lock in listed {
        activity.locks.lock().add_to_transaction(lock);
    }
    Ok(Advance::Finished(Vec::new(), "LOCK TABLE".to_owned()))
}

fn span_mode(mode: &LockTableMode) -> SpanMode {
    match mode {
        LockTableMode::AccessShare => SpanMode::AccessShare,
        LockTableMode::RowShare => SpanMode::RowShare,
        LockTableMode::RowExclusive => SpanMode::RowExclusive,
        LockTableMode::ShareUpdateExclusive => SpanMode::ShareUpdateExclusive,
        LockTableMode::Share => SpanMode::Share,
        LockTableMode::ShareRowExclusive => SpanMode::ShareRowExclusive,
        LockTableMode::Exclusive => SpanMode::Exclusive,
        LockTableMode::AccessExclusive => SpanMode::AccessExclusive,
    }
}

/// One of these privileges is needed.
fn any_of(mode: SpanMode) -> Privileges {
    let changes = Privileges::UPDATE | Privileges::DELETE | Privileges::TRUNCATE;
    match mode {
        SpanMode::AccessShare => Privileges::SELECT,
        SpanMode::RowExclusive => changes | Privileges::INSERT,
        _ => changes,
    }
}

/// The table; or those that a view reads.
fn tables_of(relation: &Arc<Relation>, catalog: &SessionCatalog) -> Result<Vec<Arc<Relation>>> {
    match &relation.kind {
        RelationKind::Table(_) => Ok(vec![relation.clone()]),
        RelationKind::View(_) => {
            let text = format!("SELECT 1 FROM {}", qualified(relation));
            let parsed = crate::parse::parse(&text)?;
            let Some(crate::parse::Body::Sql(syntax)) = parsed.into_iter().next().map(|parsed| parsed.body) else {
                return Err(SqlError::internal("a query of no view"));
            };
            let bound = bind::bind_statement(&syntax, catalog, &BindOptions { source: &text, parameters: &[] })?;
            let read = bound.relations.keys().filter_map(|id| catalog.snapshot.get(*id).cloned());
            Ok(read.filter(|relation| relation.table().is_some()).collect())
        }
        RelationKind::Sequence(_) | RelationKind::System { .. } => {
            let what = if matches!(relation.kind, RelationKind::Sequence(_)) { "sequences" } else { "system views" };
            let message = format!("cannot lock relation \"{}\"", relation.name);
            Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, message)
                .detail(format!("This operation is not supported for {what}.")))
        }
    }
}

/// The keys of a table's rows.
fn rows_of(relation: &Relation) -> Result<Span> {
    let table = crate::plan::table_of(relation);
    IndexLayout::new(relation.id, table, table.primary())?.prefix_span(&[])
}

/// Errors of locks speak of rows.
fn about_tables(error: SqlError, tables: &BTreeMap<TableId, (String, Span)>) -> SqlError {
    match error.fields().cause.clone() {
        Some(txn::Error::LockNotAvailable { key, .. }) => {
            let found = tables.values().find(|(_, span)| span.contains(&key));
            let name = found.map_or("", |(name, _)| name);
            SqlError::new(error.state(), format!("could not obtain lock on relation \"{name}\""))
        }
        _ => error,
    }
}
