//! The catalogs of logical replication: publications and slots.

use std::sync::Arc;

use txn::Txn;

use super::{Output, SystemViews, array, flag, int4, oid, text};
use crate::{
    catalog::{
        Relation, Snapshot,
        publication::{ReplicaIdentity, is_publishable},
    },
    error::Result,
    shared::{
        holds::Retention,
        slots::{self, PLUGIN},
    },
    types::{DataType, Value, convert::IntoValue},
};

pub(super) fn pg_publication(snapshot: &Snapshot, output: &mut Output<'_>) {
    for publication in snapshot.publications.iter() {
        output.row([
            ("oid", oid(publication.oid)),
            ("pubname", text(&*publication.name)),
            ("pubowner", oid(publication.owner)),
            ("puballtables", flag(publication.has_all_tables)),
            ("pubinsert", flag(publication.actions.insert)),
            ("pubupdate", flag(publication.actions.update)),
            ("pubdelete", flag(publication.actions.delete)),
            ("pubtruncate", flag(publication.actions.truncate)),
            ("pubviaroot", flag(false)),
        ]);
    }
}

pub(super) fn pg_publication_rel(snapshot: &Snapshot, output: &mut Output<'_>) {
    for publication in snapshot.publications.iter() {
        for (table, member) in &publication.tables {
            output.row([("oid", oid(*member)), ("prpubid", oid(publication.oid)), ("prrelid", oid(table.0))]);
        }
    }
}

pub(super) fn pg_publication_tables(snapshot: &Snapshot, output: &mut Output<'_>) {
    for publication in snapshot.publications.iter() {
        for relation in snapshot.relations().filter(|relation| publication.has(relation)) {
            let names = relation.columns().iter().map(|column| text(&*column.name));
            output.row([
                ("pubname", text(&*publication.name)),
                ("schemaname", text(&*relation.schema)),
                ("tablename", text(&*relation.name)),
                ("attnames", array(DataType::NAME, names.collect())),
            ]);
        }
    }
}

pub(super) async fn pg_replication_slots(views: &SystemViews, output: &mut Output<'_>, txn: &mut Txn) -> Result<()> {
    // Slots are outside of transactions: they are shown as they are now.
    let now = txn.look_at_fences().await?.timestamp;
    let retention = Retention::at(&views.database, now);
    for (name, slot) in slots::list(&mut views.database.client.begin_at(now)).await? {
        let Some(database) = views.catalog.snapshot.databases.get(slot.database).filter(|_| !slot.is_gone(now)) else {
            continue;
        };
        let status = match slot.confirmed.before() {
            _ if slot.is_lost(&views.database, now) => "lost",
            since if since < retention.kept => "extended",
            _ => "reserved",
        };
        output.row([
            ("slot_name", text(name)),
            ("plugin", text(PLUGIN)),
            ("slot_type", text("logical")),
            ("datoid", oid(database.oid)),
            ("database", text(&*database.name)),
            ("temporary", flag(slot.is_temporary)),
            ("active", flag(slot.is_active(now))),
            ("active_pid", slot.local_pid(&views.database, now).map_or(Value::Null, |pid| int4(pid.into()))),
            ("restart_lsn", slot.confirmed.into_value()),
            ("confirmed_flush_lsn", slot.confirmed.into_value()),
            ("wal_status", text(status)),
            ("two_phase", flag(false)),
        ]);
    }
    Ok(())
}

/// `pg_relation_is_publishable` and `pg_get_replica_identity_index`.
pub(super) fn describe(function: &str, relation: Option<&Arc<Relation>>) -> Value {
    if function == "pg_relation_is_publishable" {
        return flag(relation.is_some_and(|relation| is_publishable(relation)));
    }
    match relation.and_then(|relation| relation.table()).map(ReplicaIdentity::of) {
        Some(ReplicaIdentity::Key(index)) => oid(index.oid),
        _ => Value::Null,
    }
}
