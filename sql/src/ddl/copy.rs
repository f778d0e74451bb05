//! Fills a new database with a copy of another one. Others may go on using that: they only wait where they would write a table of it.

use std::sync::Arc;

use base::{IndexId, TableId};
use txn::{ScanRequest, SpanMode, Stream};

use super::{
    SchemaChange, backfill,
    databases::turn_to,
    owner::give_schema,
    renumber::{Renumbering, oids_of},
    table_of,
    types::type_oid,
};
use crate::{
    catalog::{
        ColumnId, DatabaseInfo, Relation, RelationKind, Schema,
        databases::FIRST,
        records::index_prefix,
        role::{BOOTSTRAP_ROLE, predefined},
        store::{self, SequenceState, Stored},
    },
    encode::{PREFIX_BYTES, change_columns, index_span},
    error::{Result, SqlError, SqlState},
    types::{
        DataType,
        user::{Kind, range_oids},
    },
};

/// Copies all that a template has.
pub(super) async fn copy_database(change: &mut SchemaChange<'_>, template: &DatabaseInfo, to: u32) -> Result<()> {
    let home = turn_to(change, template.oid)?;
    let source = Arc::clone(&change.catalog.snapshot);
    let tables: Vec<&Arc<Relation>> = source.relations().filter(|relation| relation.table().is_some()).collect();
    for table in &tables {
        must_be_finished(table)?;
        change.hold(table.id, SpanMode::Share).await?;
    }
    let objects = source.objects();
    let numbers = renumbering(change, &objects).await?;
    turn_to(change, to)?;
    for mut object in objects {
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
                for index in &table.indexes {
                    copy_rows(change, &numbers, relation, index.id).await?;
                }
            }
            RelationKind::View(_) | RelationKind::System { .. } => {}
        }
    }
    change.settle().await?;
    turn_to(change, home).map(|_| ())
}

/// Draws new numbers for these objects and their key spaces.
pub(super) async fn renumbering(change: &mut SchemaChange<'_>, objects: &[Stored]) -> Result<Renumbering> {
    let mut numbers = Renumbering::default();
    let old: Vec<u32> = objects.iter().flat_map(oids_of).collect();
    if let Some(count) = u32::try_from(old.len()).ok().filter(|count| *count > 0) {
        let first = change.oids(count).await?;
        numbers.oids.extend(old.into_iter().zip(first..));
    }
    for object in objects {
        match object {
            Stored::Type(ty) => match (ty.oid.range_family(), ty.oid.user_kind()) {
                (Some(old), Some(Kind::Range)) => {
                    let (range, multirange) = type_oid(change, |number| range_oids(old.values, number)).await?;
                    numbers.oids.extend([(old.range.0, range.0), (old.multirange.0, multirange.0)]);
                }
                (Some(_), _) => {}
                (None, kind) => {
                    numbers.oids.insert(ty.oid.0, type_oid(change, |number| kind?.oid(number)).await?.0);
                }
            },
            Stored::Relation(relation) => {
                for index in relation.table().into_iter().flat_map(|table| &table.indexes) {
                    numbers.spaces.insert(index.id, change.key_space().await?);
                }
            }
            _ => {}
        }
    }
    Ok(numbers)
}

async fn copy_sequence(change: &mut SchemaChange<'_>, from: TableId, to: TableId) -> Result<()> {
    let state = change.txn.get(&[store::sequence_key(from)]).await?.into_iter().flatten().next();
    let state = state.ok_or_else(|| SqlError::internal("a sequence without a state"))?;
    put_sequence(change, to, &store::decode(&state)?)
}

pub(super) fn put_sequence(change: &mut SchemaChange<'_>, id: TableId, state: &SequenceState) -> Result<()> {
    change.txn.put_blind(store::sequence_key(id), store::encode(state)?)?;
    change.state.own_sequences.insert(id);
    Ok(())
}

async fn copy_rows(
    change: &mut SchemaChange<'_>,
    numbers: &Renumbering,
    from: &Relation,
    index: IndexId,
) -> Result<()> {
    change.settle().await?;
    let mut destination = Destination::open(change, numbers, from, index).await?;
    let mut rest = Some(index_span(from.id, index));
    while let Some(span) = rest {
        // Storage in this process answers at once: others would have no turn.
        change.database.client.runtime.yield_now().await;
        change.txn.read_for_good(true);
        let page = change.txn.scan(&ScanRequest { span, ..ScanRequest::default() }).await;
        change.txn.read_for_good(false);
        let page = page?;
        for (key, value) in page.rows.iter() {
            destination.put(key, value)?;
        }
        destination.stream.make_room(change.txn).await?;
        rest = page.resume;
    }
    Ok(destination.stream.finish(change.txn).await?)
}

/// The new key space of an index. Rows and entries say nothing of where they are but by the beginning of their keys, and by the types
/// of the fields of composite values.
pub(super) struct Destination<'a> {
    pub stream: Stream,
    numbers: &'a Renumbering,
    key: Vec<u8>,
    composites: Vec<(ColumnId, DataType)>,
}

impl<'a> Destination<'a> {
    /// `from` and `index` have the old numbers.
    pub async fn open(
        change: &mut SchemaChange<'_>,
        numbers: &'a Renumbering,
        from: &Relation,
        index: IndexId,
    ) -> Result<Destination<'a>> {
        let (table, to) = (table_of(from)?, numbers.table(from.id));
        let spaces: Vec<IndexId> =
            table.indexes.iter().filter_map(|index| numbers.spaces.get(&index.id).copied()).collect();
        let space = numbers.spaces.get(&index).filter(|space| spaces.contains(space));
        let key = index_prefix(to, *space.ok_or_else(|| SqlError::internal("a key space got lost"))?);
        backfill::prepare_bulk(change.database, change.txn, change.state, to, spaces).await?;
        let composites = table.columns.iter().filter(|column| column.ty.element().unwrap_or(column.ty).is_composite());
        let composites = composites.map(|column| (column.id, column.ty)).collect();
        let stream = change.txn.stream(vec![txn::Lane::Versions { unique: false }], Vec::new()).await?;
        Ok(Destination { stream, numbers, key, composites })
    }

    /// Takes a row or an entry of the old key space.
    pub fn put(&mut self, key: &[u8], value: &[u8]) -> Result<()> {
        self.key.truncate(PREFIX_BYTES);
        self.key.extend_from_slice(&key[PREFIX_BYTES..]);
        if self.composites.is_empty() {
            self.stream.put(0, &self.key, value);
        } else {
            let value = change_columns(value, &self.composites, |value| self.numbers.value(value))?;
            self.stream.put(0, &self.key, &value);
        }
        Ok(())
    }
}

fn must_be_finished(relation: &Relation) -> Result<()> {
    let Some(table) = relation.table() else { return Ok(()) };
    if table.part_oids().any(|oid| table.is_provisional(oid)) {
        let message = format!("an index or constraint of table \"{}\" of the template is being built", relation.name);
        return Err(SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
    }
    Ok(())
}
