//! The views of PostgreSQL's statistics. Nothing is counted, so they are as there with `track_counts = off`: each object has its
//! row, and all counters are 0, except those of analyses.

use super::{Output, SystemViews, flag, int4, int8, objects::shown_indexes, oid, statistics::table_activity, text};
use crate::{
    catalog::{Relation, RelationKind, Snapshot},
    types::{DataType, Value},
};

pub(super) fn list(views: &SystemViews, name: &str, output: &mut Output<'_>) {
    let snapshot = &views.catalog.snapshot;
    match name {
        "pg_stat_ssl" | "pg_stat_gssapi" => of_connections(views, output),
        "pg_stat_database" => of_databases(views, output),
        "pg_stat_bgwriter" | "pg_stat_archiver" => uncounted(output, []),
        _ if !name.starts_with("pg_stat") || name.contains("_sys_") => {}
        _ if name.ends_with("_tables") => of_relations(snapshot, false, output),
        _ if name.ends_with("_sequences") => of_relations(snapshot, true, output),
        _ if name.ends_with("_indexes") => of_indexes(snapshot, output),
        _ => {}
    }
}

fn uncounted(output: &mut Output<'_>, names: impl IntoIterator<Item = (&'static str, Value)>) {
    output.row(names);
    let Some(row) = output.rows.last_mut() else { return };
    for (value, column) in row.iter_mut().zip(output.columns).filter(|(value, _)| value.is_null()) {
        match column.ty {
            DataType::INT8 => *value = int8(0),
            DataType::FLOAT8 => *value = Value::Float8(0.0),
            _ => {}
        }
    }
}

fn of_relations(snapshot: &Snapshot, of_sequences: bool, output: &mut Output<'_>) {
    let is_meant = |relation: &Relation| match relation.kind {
        RelationKind::Table(_) => !of_sequences,
        RelationKind::Sequence(_) => of_sequences,
        _ => false,
    };
    for relation in snapshot.relations().filter(|relation| is_meant(relation)) {
        let names = [
            ("relid", oid(relation.id.0)),
            ("schemaname", text(relation.schema.as_str())),
            ("relname", text(relation.name.as_str())),
        ];
        let analyses = if output.has("last_analyze") { table_activity(snapshot, relation) } else { Vec::new() };
        uncounted(output, names.into_iter().chain(analyses));
    }
}

fn of_indexes(snapshot: &Snapshot, output: &mut Output<'_>) {
    for relation in snapshot.relations() {
        for index in relation.table().into_iter().flat_map(shown_indexes) {
            uncounted(
                output,
                [
                    ("relid", oid(relation.id.0)),
                    ("indexrelid", oid(index.oid)),
                    ("schemaname", text(relation.schema.as_str())),
                    ("relname", text(relation.name.as_str())),
                    ("indexrelname", text(index.name.as_str())),
                ],
            );
        }
    }
}

/// The sessions are those of this gateway.
fn of_databases(views: &SystemViews, output: &mut Output<'_>) {
    let activities = views.database.activities();
    for database in views.catalog.snapshot.databases.iter() {
        let sessions = activities.iter().filter(|activity| activity.database.oid == database.oid).count();
        uncounted(
            output,
            [
                ("datid", oid(database.oid)),
                ("datname", text(database.name.as_str())),
                ("numbackends", int4(sessions as i64)),
            ],
        );
    }
}

/// How the sessions of this gateway are encrypted: by TLS or not at all.
fn of_connections(views: &SystemViews, output: &mut Output<'_>) {
    for activity in views.database.activities() {
        let how = match output.has("ssl") {
            true => vec![("ssl", views.reader().of_session(&activity, flag(activity.client.encrypted)))],
            false => vec![("gss_authenticated", flag(false)), ("encrypted", flag(false))],
        };
        output.row(how.into_iter().chain([("pid", int4(i64::from(activity.pid)))]));
    }
}
