//! Fills a new database with a copy of another one. Others may go on using that: they only wait where they would write a table of it.

use std::sync::Arc;

use base::{IndexId, TableId};
use txn::{ScanRequest, SpanMode};

use super::{
    SchemaChange, backfill,
    databases::turn_to,
    owner::give_schema,
    renumber::{Renumbering, oids_of},
};
use crate::{
    catalog::{
        Column, DatabaseInfo, Relation, RelationKind, Schema, Snapshot,
        databases::FIRST,
        records::index_prefix,
        role::{BOOTSTRAP_ROLE, predefined},
        store::{self, Counter},
    },
    encode::index_span,
    error::{Result, SqlError, SqlState},
};

/// Copies all that a template has.
pub(super) async fn copy_database(change: &mut SchemaChange<'_>, template: &DatabaseInfo, to: u32) -> Result<()> {
    let home = turn_to(change, template.oid)?;
    let source = Arc::clone(&change.catalog.snapshot);
    let tables: Vec<&Arc<Relation>> = source.relations().filter(|relation| relation.table().is_some()).collect();
    for table in &tables {
        must_be_plain(table)?;
        change.hold(table.id, SpanMode::Share).await?;
    }
    let numbers = renumbering(change, &source).await?;
    turn_to(change, to)?;
    for mut object in source.objects() {
        numbers.apply(&mut object);
        change.store(object)?;
    }
    // Earlier versions founded templates whose `public` belongs to the owner of the system.
    let is_early = |schema: &&Arc<Schema>| template.oid < FIRST && schema.owner == BOOTSTRAP_ROLE;
    let public = change.catalog.snapshot.schema("public").filter(is_early);
    if let Some(public) = public.map(|schema| Schema::clone(schema)) {
        give_schema(change, public, predefined::DATABASE_OWNER_NAME)?;
    }
    for relation in source.relations() {
        match &relation.kind {
            RelationKind::Sequence(_) => copy_sequence(change, relation.id, numbers.table(relation.id)).await?,
            RelationKind::Table(table) => {
                let spaces = table.indexes.iter().filter_map(|index| Some((index.id, *numbers.spaces.get(&index.id)?)));
                copy_rows(change, relation.id, numbers.table(relation.id), spaces.collect()).await?;
            }
            RelationKind::View(_) | RelationKind::System { .. } => {}
        }
    }
    change.settle().await?;
    turn_to(change, home).map(|_| ())
}

async fn renumbering(change: &mut SchemaChange<'_>, source: &Snapshot) -> Result<Renumbering> {
    let mut numbers = Renumbering::default();
    let old: Vec<u32> = source.objects().iter().flat_map(oids_of).collect();
    if let Some(count) = u32::try_from(old.len()).ok().filter(|count| *count > 0) {
        let first = change.oids(count).await?;
        numbers.oids.extend(old.into_iter().zip(first..));
    }
    for ty in source.types() {
        let number = change.database.sequences.numbers(Counter::Type, 1).await?;
        let new = ty.oid.user_kind().and_then(|kind| kind.oid(number));
        let new = new.ok_or_else(|| SqlError::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "out of object identifiers"))?;
        numbers.oids.insert(ty.oid.0, new.0);
    }
    for index in source.relations().filter_map(|relation| relation.table()).flat_map(|table| &table.indexes) {
        numbers.spaces.insert(index.id, change.key_space().await?);
    }
    Ok(numbers)
}

async fn copy_sequence(change: &mut SchemaChange<'_>, from: TableId, to: TableId) -> Result<()> {
    let state = change.txn.get(&[store::sequence_key(from)]).await?.into_iter().flatten().next();
    let state = state.ok_or_else(|| SqlError::internal("a sequence without a state"))?;
    change.txn.put_blind(store::sequence_key(to), state)?;
    change.state.own_sequences.insert(to);
    Ok(())
}

/// Rows and entries say nothing of the table that they are in but by their keys.
async fn copy_rows(
    change: &mut SchemaChange<'_>,
    from: TableId,
    to: TableId,
    spaces: Vec<(IndexId, IndexId)>,
) -> Result<()> {
    change.settle().await?;
    backfill::prepare_bulk(change.database, change.txn, change.state, to, spaces.iter().map(|(_, new)| *new)).await?;
    for (old, new) in spaces {
        let (begins, prefix) = (index_prefix(from, old).len(), index_prefix(to, new));
        let mut stream = change.txn.stream(vec![txn::Lane::Versions { unique: false }]).await?;
        let mut rest = Some(index_span(from, old));
        while let Some(span) = rest {
            // Storage in this process answers at once: others would have no turn.
            change.database.client.runtime.yield_now().await;
            change.txn.read_for_good(true);
            let page = change.txn.scan(&ScanRequest { span, ..ScanRequest::default() }).await;
            change.txn.read_for_good(false);
            let page = page?;
            for (key, value) in &page.rows {
                stream.put(0, &[&prefix, &key[begins..]].concat(), value);
            }
            stream.make_room(change.txn).await?;
            rest = page.resume;
        }
        stream.finish(change.txn).await?;
    }
    Ok(())
}

fn must_be_plain(relation: &Relation) -> Result<()> {
    let Some(table) = relation.table() else { return Ok(()) };
    if table.part_oids().any(|oid| table.is_provisional(oid)) {
        let message = format!("an index or constraint of table \"{}\" of the template is being built", relation.name);
        return Err(SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
    }
    // Their values say of which types their fields are.
    let is_composite = |column: &Column| column.ty.element().unwrap_or(column.ty).is_composite();
    match table.columns.iter().find(|column| is_composite(column)) {
        Some(column) => Err(SqlError::unsupported("a template with columns of composite types")
            .detail(format!("Column \"{}\" of table \"{}\" is one.", column.name, relation.name))),
        None => Ok(()),
    }
}
