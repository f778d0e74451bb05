//! The readable listings: tables, indexes, views and sequences in `pg_catalog`, work that goes on for long in `locus`.

use base::TableId;
use txn::Txn;

use super::{
    Output, SystemViews, definition, flag, index_text::index_definition, int8, objects::shown_indexes,
    observe::instant, oid, text,
};
use crate::{
    catalog::{
        CatalogView, Relation, RelationKind, Sequence, Table,
        store::{self, SequenceState},
        system,
    },
    error::Result,
    types::Value,
};

impl SystemViews {
    pub(super) async fn locus_jobs(&self, output: &mut Output<'_>, txn: &mut Txn) -> Result<()> {
        for (id, build) in store::builds(txn).await? {
            let Some(relation) = self.catalog.snapshot.get(id.table) else { continue };
            let Some((kind, name)) = relation.table().and_then(|table| job_subject(table, id.index)) else { continue };
            output.row([
                ("job_id", int8(id.index.into())),
                ("kind", text(kind)),
                ("schema_name", text(relation.schema.as_str())),
                ("table_name", text(relation.name.as_str())),
                ("name", text(name)),
                ("rows_done", int8(build.rows as i64)),
                ("started_at", instant(Some(build.since_micros))),
                ("bytes_done", Value::Null),
                ("bytes_total", Value::Null),
            ]);
        }
        for progress in self.database.transfers.running() {
            let (entries, bytes) = progress.done();
            output.row([
                ("kind", text(progress.kind)),
                ("schema_name", Value::Null),
                ("table_name", Value::Null),
                ("name", text(progress.database.as_str())),
                ("rows_done", int8(entries as i64)),
                ("started_at", instant(Some(progress.since_micros))),
                ("bytes_done", int8(bytes as i64)),
                ("bytes_total", progress.bytes_total.map_or(Value::Null, |bytes| int8(bytes as i64))),
            ]);
        }
        Ok(())
    }

    pub(super) fn pg_tables(&self, output: &mut Output<'_>) {
        for relation in self.catalog.relations() {
            let table = relation.table();
            let system = matches!(relation.kind, RelationKind::System { .. }) && relation.id.0 < 12000;
            if table.is_none() && !system || relation.materialized().is_some() {
                continue;
            }
            output.row([
                ("schemaname", text(relation.schema.as_str())),
                ("tablename", text(relation.name.as_str())),
                ("tableowner", text(relation.owner.as_str())),
                ("hasindexes", flag(table.is_some_and(|table| shown_indexes(table).next().is_some()))),
                ("hasrules", flag(false)),
                ("hastriggers", flag(self.has_triggers(&relation))),
                ("rowsecurity", flag(false)),
            ]);
        }
    }

    pub(super) fn pg_indexes(&self, output: &mut Output<'_>) {
        for relation in self.catalog.snapshot.relations() {
            for index in relation.table().into_iter().flat_map(shown_indexes) {
                output.row([
                    ("schemaname", text(relation.schema.as_str())),
                    ("tablename", text(relation.name.as_str())),
                    ("indexname", text(index.name.as_str())),
                    (
                        "indexdef",
                        text(index_definition(
                            &self.catalog,
                            &definition::with_shown_index(&self.catalog, relation, index.oid, false),
                            index,
                            true,
                        )),
                    ),
                ]);
            }
        }
    }

    pub(super) fn pg_views(&self, output: &mut Output<'_>) {
        for relation in &self.catalog.relations() {
            let is_system = matches!(relation.kind, RelationKind::System { .. });
            if relation.view().is_some() || is_system && !system::is_table(relation) {
                output.row([
                    ("schemaname", text(relation.schema.as_str())),
                    ("viewname", text(relation.name.as_str())),
                    ("viewowner", text(relation.owner.as_str())),
                    (
                        "definition",
                        if is_system { Value::Null } else { definition::listed_view(&self.catalog, relation) },
                    ),
                ]);
            }
        }
    }

    pub(super) fn pg_matviews(&self, output: &mut Output<'_>) {
        for relation in self.catalog.snapshot.relations() {
            let (Some(table), Some(view)) = (relation.table(), relation.materialized()) else { continue };
            output.row([
                ("schemaname", text(relation.schema.as_str())),
                ("matviewname", text(relation.name.as_str())),
                ("matviewowner", text(relation.owner.as_str())),
                ("hasindexes", flag(shown_indexes(table).next().is_some())),
                ("ispopulated", flag(view.is_populated)),
                ("definition", definition::listed_view(&self.catalog, relation)),
            ]);
        }
    }

    /// Where a sequence stands, as far as this gateway knows. As in PostgreSQL that is no matter of snapshots: the state of a
    /// snapshot may be behind its rows, and a dump of it would hand out their numbers again.
    async fn sequence_state(&self, id: TableId, sequence: &Sequence, txn: &mut Txn) -> Result<Option<SequenceState>> {
        let key = store::sequence_key(id);
        let is_own = txn.may_have_written(&base::Span::point(key.clone()));
        let mut state = if is_own { None } else { self.database.sequences.read_state(id).await? };
        // Written by this transaction, or dropped since its snapshot.
        if state.is_none() {
            state = txn.get(&[key]).await?.pop().flatten().map(|state| store::decode(&state)).transpose()?;
        }
        Ok(state.map(|state| self.database.sequences.handed_out(id, state, sequence.increment)))
    }

    /// The one row of a sequence that is read like a table.
    pub(super) async fn sequence(&self, relation: &Relation, output: &mut Output<'_>, txn: &mut Txn) -> Result<()> {
        let stored = self.catalog.snapshot.get(relation.id);
        let Some(RelationKind::Sequence(sequence)) = stored.map(|stored| &stored.kind) else { return Ok(()) };
        if let Some(state) = self.sequence_state(relation.id, sequence, txn).await? {
            output.row([("last_value", int8(state.last)), ("log_cnt", int8(0)), ("is_called", flag(state.called))]);
        }
        Ok(())
    }

    pub(super) async fn pg_sequences(&self, output: &mut Output<'_>, txn: &mut Txn) -> Result<()> {
        for relation in self.catalog.snapshot.relations() {
            let RelationKind::Sequence(sequence) = &relation.kind else { continue };
            let state = self.sequence_state(relation.id, sequence, txn).await?;
            let last = state.filter(|state| state.called).map_or(Value::Null, |state| int8(state.last));
            output.row([
                ("schemaname", text(relation.schema.as_str())),
                ("sequencename", text(relation.name.as_str())),
                ("sequenceowner", text(relation.owner.as_str())),
                ("data_type", oid(sequence.ty.0)),
                ("start_value", int8(sequence.start)),
                ("min_value", int8(sequence.min)),
                ("max_value", int8(sequence.max)),
                ("increment_by", int8(sequence.increment)),
                ("cycle", flag(sequence.cycle)),
                ("cache_size", int8(sequence.cache)),
                ("last_value", self.reader().sequence(relation, last)),
            ]);
        }
        Ok(())
    }
}

/// Returns the kind of a job, and the name of the index or constraint that it is about.
fn job_subject(table: &Table, oid: u32) -> Option<(&'static str, &str)> {
    if let Some(index) = table.indexes.iter().find(|index| index.oid == oid) {
        return Some((if index.constraint { "ADD KEY" } else { "CREATE INDEX" }, &index.name));
    }
    let check = table.checks.iter().find(|check| check.oid == oid).map(|check| ("VALIDATE CHECK", &*check.name));
    check.or_else(|| {
        table.foreign_keys.iter().find(|key| key.oid == oid).map(|key| ("VALIDATE FOREIGN KEY", &*key.name))
    })
}
