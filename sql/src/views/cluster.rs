//! Databases, roles, settings, sessions, and the cluster as it reports itself.

use auth::privilege;
use base::TableId;
use txn::Hot;

use super::{Output, SystemViews, array, flag, int4, int8, letter, observe::instant, oid, text};
use crate::{
    catalog::{
        role::BOOTSTRAP_ROLE,
        system::{self, LOCUS},
    },
    encode,
    error::Result,
    settings::{self, Kind},
    types::{DataType, Value, convert::IntoValue, described::Inet},
};

impl SystemViews {
    pub(super) fn pg_database(&self, output: &mut Output<'_>) {
        for database in self.catalog.snapshot.databases.iter() {
            output.row([
                ("oid", oid(database.oid)),
                ("datname", text(database.name.as_str())),
                ("datdba", self.role_oid(&database.owner)),
                ("encoding", int4(6)),
                ("datlocprovider", letter('c')),
                ("datistemplate", flag(database.is_template)),
                ("datallowconn", flag(database.allows_connections)),
                ("datconnlimit", int4(i64::from(database.connection_limit))),
                ("datfrozenxid", oid(0)),
                ("datminmxid", oid(0)),
                ("dattablespace", oid(1663)),
                ("datcollate", text(database.collate.as_str())),
                ("datctype", text(database.ctype.as_str())),
                ("datacl", self.acl(database.acl.as_ref())),
            ]);
        }
    }

    pub(super) fn pg_tablespace(&self, output: &mut Output<'_>) {
        for (id, name) in [(1663, "pg_default"), (1664, "pg_global")] {
            output.row([("oid", oid(id)), ("spcname", text(name)), ("spcowner", self.role_oid(BOOTSTRAP_ROLE))]);
        }
    }

    pub(super) fn pg_settings(&self, output: &mut Output<'_>) {
        for (name, value, description) in self.settings.listed() {
            let known = settings::definition(&name);
            let (kind, unit) = match known.map(|known| known.kind) {
                Some(Kind::Bool) => ("bool", None),
                Some(Kind::Int(..)) => ("integer", None),
                Some(Kind::Millis(..)) => ("integer", Some("ms")),
                Some(Kind::KiloBytes(..)) => ("integer", Some("kB")),
                Some(Kind::Real(..)) => ("real", None),
                Some(Kind::Enum(_)) => ("enum", None),
                _ => ("string", None),
            };
            let choices = match known.map(|known| known.kind) {
                Some(Kind::Enum(choices)) => {
                    array(DataType::TEXT, choices.iter().map(|choice| text(*choice)).collect())
                }
                _ => Value::Null,
            };
            let context = match known.map(|known| known.kind) {
                Some(Kind::ReadOnly) => "internal",
                _ if settings::check_rights(&name, false).is_err() => "superuser",
                _ => "user",
            };
            let default = known.map_or(Value::Null, |known| text(known.default));
            // Here numbers are without their units.
            let value =
                known.filter(|_| unit.is_some()).map_or(value, |known| self.settings.get(known.name).to_owned());
            let at_start = self.settings.at_start(&name);
            let source = match (self.settings.is_set(&name), at_start) {
                (true, _) => "session",
                (false, Some(_)) => "client",
                (false, None) => "default",
            };
            let (min, max) = match known.map(|known| known.kind) {
                Some(Kind::Int(min, max) | Kind::Millis(min, max) | Kind::KiloBytes(min, max)) => {
                    (text(min.to_string()), text(max.to_string()))
                }
                _ => (Value::Null, Value::Null),
            };
            output.row([
                ("name", text(name)),
                ("setting", text(value)),
                ("unit", unit.map_or(Value::Null, text)),
                ("category", text("Settings")),
                ("short_desc", text(description)),
                ("context", text(context)),
                ("vartype", text(kind)),
                ("source", text(source)),
                ("min_val", min),
                ("max_val", max),
                ("enumvals", choices),
                ("boot_val", default.clone()),
                ("reset_val", at_start.map_or(default, text)),
                ("pending_restart", flag(false)),
            ]);
        }
    }

    pub(super) fn pg_stat_activity(&self, output: &mut Output<'_>) {
        let reader = self.reader();
        for activity in self.database.activities() {
            let now = activity.now.lock().clone();
            let waits = match now.state {
                "active" if now.awaits_admission => Some(("IPC", "LoadControl")),
                "active" => self.awaited_lock(&activity).map(|lock| ("Lock", lock)),
                _ => Some(("Client", "ClientRead")),
            };
            let own = |value| reader.of_session(&activity, value);
            output.row([
                ("datid", oid(activity.database.oid)),
                ("datname", text(activity.database.name.as_str())),
                ("pid", int4(i64::from(activity.pid))),
                ("usesysid", oid(activity.role)),
                ("usename", self.role_name(activity.role)),
                ("application_name", text(now.application_name)),
                ("backend_start", own(instant(Some(activity.backend_start)))),
                ("xact_start", own(instant(now.transaction_start))),
                ("query_start", own(instant(now.query_start))),
                ("state_change", own(instant(now.state_change))),
                ("state", own(text(now.state))),
                ("query", reader.statement(activity.role, &now.query)),
                (
                    "client_addr",
                    own(activity.client.address.map_or(Value::Null, |address| Inet::host(address).into_value())),
                ),
                ("client_port", own(activity.client.port.map_or(Value::Null, |port| int4(port.into())))),
                ("backend_type", text("client backend")),
                ("wait_event_type", own(waits.map_or(Value::Null, |(kind, _)| text(kind)))),
                ("wait_event", own(waits.map_or(Value::Null, |(_, event)| text(event)))),
            ]);
        }
    }

    /// For each session what its last transaction that wrote something has cost on the client's path.
    pub(super) fn locus_last_commits(&self, output: &mut Output<'_>) {
        for activity in self.database.activities() {
            let Some(commit) = activity.now.lock().last_commit else { continue };
            let count = |value: u64| int8(value as i64);
            output.row([
                ("pid", int4(i64::from(activity.pid))),
                ("commit_timestamp", count(commit.commit_ts.0)),
                ("round_trips", count(commit.stats.round_trips)),
                ("consensus_rounds", count(commit.stats.consensus_rounds)),
                ("range_requests", count(commit.stats.range_requests)),
                ("oracle_requests", count(commit.stats.stamps)),
                ("refreshes", count(commit.stats.refreshes)),
                ("lock_waits", count(commit.stats.lock_waits)),
            ]);
        }
    }

    pub(super) fn locus_settings(&self, output: &mut Output<'_>) {
        for (name, value, description) in self.settings.all() {
            output.row([("name", text(name)), ("value", text(value)), ("description", text(description))]);
        }
    }

    pub(super) async fn locus_ranges(&self, output: &mut Output<'_>) -> Result<()> {
        let client = &self.database.client;
        let deadline = client.runtime.now() + client.options.operation_timeout;
        let reader = self.reader();
        for range in client.cluster.ranges(deadline).await.map_err(txn::Error::from)? {
            let span = &range.descriptor.span;
            let (table, index) = self.names_at(&span.start);
            let replicas = range.descriptor.voters().map(|node| int8(node.0 as i64)).collect();
            output.row([
                ("range_id", int8(range.descriptor.id.0 as i64)),
                ("epoch", int8(range.descriptor.epoch as i64)),
                ("start_key", reader.key(&span.start)),
                ("end_key", reader.key(&span.end)),
                ("table_name", table.map_or(Value::Null, text)),
                ("index_name", index.map_or(Value::Null, text)),
                ("leader", range.leader.map_or(Value::Null, |node| int8(node.0 as i64))),
                ("replicas", array(DataType::INT8, replicas)),
                ("size_bytes", int8(range.size_bytes as i64)),
                ("applied_index", int8(range.applied_index as i64)),
                ("term", int8(range.term as i64)),
                ("is_pinned", flag(range.is_pinned)),
                ("hot_key", if let Some(Hot::Key(key)) = &range.hot { reader.key(key) } else { Value::Null }),
                ("advice", range.hot.as_ref().map_or(Value::Null, |hot| text(advice(hot)))),
            ]);
        }
        Ok(())
    }

    /// The name of a table of another database, for whoever looks after the cluster.
    fn name_elsewhere(&self, id: TableId) -> Option<String> {
        let snapshot = &self.catalog.snapshot;
        if !privilege::is_superuser(snapshot.roles.facts(), self.settings.identity().acting()) {
            return None;
        }
        let database = snapshot.databases.get(snapshot.home_of(id.0)?)?;
        let relation = snapshot.relations_everywhere().find(|relation| relation.id == id)?;
        Some(format!("{}.{}.{}", database.name, relation.schema, relation.name))
    }

    /// Table and index whose keys a range begins with.
    pub(super) fn names_at(&self, key: &[u8]) -> (Option<String>, Option<String>) {
        let Some((id, space)) = encode::locate(key) else { return (None, None) };
        if id == crate::catalog::store::CATALOG_TABLE {
            return (Some(format!("{LOCUS}.catalog")), None);
        }
        let Some(relation) = self.catalog.snapshot.get(id) else { return (self.name_elsewhere(id), None) };
        let index = relation.table().and_then(|table| table.indexes.iter().find(|index| index.id == space));
        let table = format!("{}.{}", relation.schema, relation.name);
        (Some(table), index.map(|index| index.name.clone()).filter(|name| !name.is_empty()))
    }
}

/// Says why a range is hot, and what to do.
fn advice(hot: &Hot) -> &'static str {
    match hot {
        Hot::Spread(_) => "Hot on many keys. It is being split; nothing needs to be done.",
        Hot::Key(_) => {
            "Hot on one key, which no split can share out. Spread its value over several rows, or read it AS OF SYSTEM TIME."
        }
        Hot::Sequential => {
            "Hot at a point that moves along the keys, so a split would not help. Begin the key with a column that does not \
             ascend, such as a random UUID."
        }
        Hot::Wide => {
            "Hot with requests that span much of it, which a split would make dearer. Narrow them with an index, or SPLIT AT \
             a key that few of them cross."
        }
    }
}

/// The views of the schema `locus`, which PostgreSQL's catalogs do not list.
pub(super) fn view_columns(output: &mut Output<'_>) {
    for view in system::relations().filter(|relation| relation.schema == LOCUS) {
        for (position, column) in (1..).zip(view.columns()) {
            output.row([
                ("view_name", text(view.name.as_str())),
                ("position", int4(position)),
                ("column_name", text(column.name.as_str())),
                ("data_type", text(column.ty.to_string())),
            ]);
        }
    }
}
