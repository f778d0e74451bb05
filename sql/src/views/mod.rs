//! The rows of the system views (`pg_catalog`, `information_schema`, `locus`) and the functions that describe the catalog. The
//! gateway computes them from the catalog, the session and the cluster's own reports. Their columns: `catalog::system`.

mod backups;
mod checks;
mod classes;
mod cluster;
mod comments;
mod constraints;
mod counters;
mod definition;
mod dependencies;
pub(crate) mod exclusion;
pub(crate) mod functions;
pub(crate) mod index_text;
mod information;
mod key_triggers;
pub(crate) mod keys;
mod listings;
mod members;
mod named;
mod objects;
mod observe;
mod operations;
mod operators;
mod placements;
mod privileges;
mod reader;
mod replication;
mod role_dependencies;
mod roles;
mod routine_text;
mod routines;
mod security;
pub(crate) mod session_objects;
mod standard;
mod statistics;
mod support;
mod text_search;
mod type_functions;
mod types;
mod usage;
mod zones;

use std::sync::Arc;

use async_trait::async_trait;
use txn::Txn;

pub(crate) use self::routines::PLPGSQL_OID;
use self::session_objects::Listing;
use crate::{
    catalog::{
        Column, Relation, SessionCatalog,
        store::FIRST_USER_OID,
        system::{INFORMATION_SCHEMA, LOCUS, PG_CATALOG},
    },
    error::Result,
    exec::SystemRows,
    expr::EvalContext,
    settings::Settings,
    shared::Database,
    types::{Array, DataType, Row, Value},
};

/// What the views of one statement are computed from.
pub struct SystemViews {
    pub(crate) database: Arc<Database>,
    pub(crate) catalog: SessionCatalog,
    settings: Settings,
    listing: Listing,
    transition_tables: Vec<TransitionTable>,
}

/// Rows that a trigger function knows by a name (`REFERENCING`). They are read as those of a system view without a schema.
#[derive(Clone)]
pub(crate) struct TransitionTable {
    pub relation: Arc<Relation>,
    pub rows: Arc<Vec<Row>>,
}

impl SystemViews {
    pub(crate) fn new(
        database: Arc<Database>,
        catalog: SessionCatalog,
        settings: &Settings,
        listing: Listing,
        transition_tables: Vec<TransitionTable>,
    ) -> SystemViews {
        SystemViews { database, catalog, settings: settings.clone(), listing, transition_tables }
    }
}

impl SystemViews {
    fn pg_catalog(&self, name: &str, output: &mut Output<'_>) {
        match name {
            "pg_class" => self.pg_class(output),
            "pg_attribute" => self.pg_attribute(output),
            "pg_attrdef" => self.pg_attrdef(output),
            "pg_index" => self.pg_index(output),
            "pg_constraint" => constraints::pg_constraint(&self.catalog, output),
            "pg_namespace" => self.pg_namespace(output),
            "pg_sequence" => self.pg_sequence(output),
            "pg_depend" => dependencies::pg_depend(&self.catalog, output),
            "pg_extension" => self.pg_extension(output),
            "pg_available_extensions" => self.pg_available_extensions(output),
            "pg_description" => self.pg_description(output),
            "pg_shdescription" => self.pg_shdescription(output),
            "pg_rewrite" => self.pg_rewrite(output),
            "pg_type" => self.pg_type(output),
            "pg_enum" => self.pg_enum(output),
            "pg_range" => self.pg_range(output),
            name if name.starts_with("pg_ts_") => text_search::list(name, output),
            "pg_shdepend" => role_dependencies::pg_shdepend(&self.catalog.snapshot, output),
            "pg_aggregate" => types::pg_aggregate(output),
            "pg_opfamily" => self.pg_opfamily(output),
            "pg_amop" => classes::pg_amop(output),
            "pg_group" => self.pg_group(output),
            "pg_proc" => {
                self.pg_proc(output);
                self.pg_proc_of_users(output);
            }
            "pg_trigger" => {
                self.pg_trigger(output);
                key_triggers::pg_trigger(&self.catalog.snapshot, output);
            }
            "pg_operator" => operators::pg_operator(&self.catalog.snapshot, output),
            "pg_cast" => operators::pg_cast(output),
            "pg_am" => self.pg_am(output),
            "pg_opclass" => self.pg_opclass(output),
            "pg_collation" => self.pg_collation(output),
            "pg_language" => self.pg_language(output),
            "pg_tables" => self.pg_tables(output),
            "pg_indexes" => self.pg_indexes(output),
            "pg_views" => self.pg_views(output),
            "pg_available_extension_versions" => self.pg_available_extensions(output),
            "pg_matviews" => self.pg_matviews(output),
            "pg_database" => self.pg_database(output),
            "pg_roles" | "pg_authid" => self.pg_roles(output),
            "pg_user" | "pg_shadow" => self.pg_user(output),
            "pg_auth_members" => self.pg_auth_members(output),
            "pg_db_role_setting" => self.pg_db_role_setting(output),
            "pg_default_acl" => self.pg_default_acl(output),
            "pg_tablespace" => self.pg_tablespace(output),
            "pg_settings" => self.pg_settings(output),
            "pg_stat_activity" => self.pg_stat_activity(output),
            "pg_locks" => self.pg_locks(output),
            "pg_prepared_statements" => self.pg_prepared_statements(output),
            "pg_publication" => replication::pg_publication(&self.catalog.snapshot, output),
            "pg_publication_rel" => replication::pg_publication_rel(&self.catalog.snapshot, output),
            "pg_publication_tables" => replication::pg_publication_tables(&self.catalog.snapshot, output),
            "pg_cursors" => self.pg_cursors(output),
            name => counters::list(self, name, output),
        }
    }
}

/// A view being filled.
pub(crate) struct Output<'a> {
    /// Whose catalog it shows.
    database: Arc<str>,
    columns: &'a [Column],
    rows: Vec<Row>,
}

impl Output<'_> {
    /// The database as `information_schema` names it in each row.
    fn catalog(&self) -> Value {
        Value::Text(Arc::clone(&self.database))
    }

    fn has(&self, name: &str) -> bool {
        self.columns.iter().any(|column| column.name == name)
    }

    /// Adds a row; columns that are not given are NULL.
    fn row(&mut self, values: impl IntoIterator<Item = (&'static str, Value)>) {
        let mut row = vec![Value::Null; self.columns.len()];
        for (name, value) in values {
            let position = self.columns.iter().position(|column| column.name == name);
            debug_assert!(position.is_some(), "no column {name}");
            if let Some(position) = position {
                row[position] = value;
            }
        }
        self.rows.push(row);
    }
}

#[async_trait]
impl SystemRows for SystemViews {
    async fn rows(&self, relation: &Relation, txn: &mut Txn, eval: &EvalContext) -> Result<Vec<Row>> {
        let is_meant = |table: &&TransitionTable| relation.schema.is_empty() && table.relation.name == relation.name;
        if let Some(table) = self.transition_tables.iter().find(is_meant) {
            return Ok(table.rows.to_vec());
        }
        let database = self.catalog.snapshot.database().name.as_str().into();
        let mut output = Output { database, columns: relation.columns(), rows: Vec::new() };
        if relation.id.0 >= FIRST_USER_OID {
            self.sequence(relation, &mut output, txn).await?;
            return Ok(output.rows);
        }
        match (relation.schema.as_str(), relation.name.as_str()) {
            (LOCUS, "last_commits") => self.locus_last_commits(&mut output),
            (LOCUS, "jobs") => self.locus_jobs(&mut output, txn).await?,
            (LOCUS, "nodes") => self.locus_nodes(&mut output).await?,
            (LOCUS, "ranges") => self.locus_ranges(&mut output).await?,
            (LOCUS, "placements") => placements::locus_placements(self, &mut output).await?,
            (LOCUS, "sessions") => self.locus_sessions(&mut output),
            (LOCUS, "latencies") => self.locus_latencies(&mut output).await?,
            (LOCUS, "stores") => self.locus_stores(&mut output).await?,
            (LOCUS, "replicas") => self.locus_replicas(&mut output).await?,
            (LOCUS, "checks") => checks::locus_checks(self, &mut output).await?,
            (LOCUS, "range_heat") => self.locus_range_heat(&mut output).await?,
            (LOCUS, "events") => self.locus_events(&mut output).await?,
            (LOCUS, "metrics") => self.locus_metrics(&mut output).await?,
            (LOCUS, "statement_stats") | (PG_CATALOG, "pg_stat_statements") => self.locus_statement_stats(&mut output),
            (LOCUS, "lock_waits") => self.locus_lock_waits(&mut output, eval.format()),
            (LOCUS, "conflicts") => self.locus_conflicts(&mut output, eval.format()),
            (LOCUS, "members") => operations::members(self, &mut output).await?,
            (LOCUS, "moves") => operations::moves(self, &mut output).await?,
            (LOCUS, "statement_history") => operations::statement_history(self, &mut output).await?,
            (LOCUS, "view_columns") => cluster::view_columns(&mut output),
            (LOCUS, "settings") => self.locus_settings(&mut output),
            (LOCUS, "role_factors") => self.locus_factors(&mut output, txn).await?,
            (LOCUS, "tickets") => self.locus_tickets(&mut output, txn).await?,
            (LOCUS, "certificates") => self.locus_certificates(&mut output)?,
            (LOCUS, "backups") => backups::locus_backups(self, &mut output, txn).await?,
            (LOCUS, "hba") => self.locus_hba(&mut output, txn).await?,
            (LOCUS, "audit") => self.locus_audit(&mut output, txn).await?,
            (LOCUS, "verify_audit") => self.verify_audit(&mut output, txn).await?,
            (PG_CATALOG, "pg_replication_slots") => replication::pg_replication_slots(self, &mut output, txn).await?,
            (PG_CATALOG, "pg_stats") => statistics::pg_stats(self, &mut output, eval.format()),
            (PG_CATALOG, "pg_sequences") => self.pg_sequences(&mut output, txn).await?,
            (PG_CATALOG, "pg_timezone_names") => zones::list_names(&mut output, eval.transaction_micros),
            (PG_CATALOG, "pg_timezone_abbrevs") => zones::list_abbreviations(&mut output),
            (PG_CATALOG, name) => self.pg_catalog(name, &mut output),
            (INFORMATION_SCHEMA, name) => self.information_schema(name, &mut output),
            _ => {}
        }
        Ok(output.rows)
    }
}

// Values, short enough to be written in rows.

fn oid(value: u32) -> Value {
    Value::Oid(value)
}

fn text(value: impl Into<Arc<str>>) -> Value {
    Value::Text(value.into())
}

fn flag(value: bool) -> Value {
    Value::Bool(value)
}

fn int2(value: i64) -> Value {
    Value::Int2(value as i16)
}

fn int4(value: i64) -> Value {
    Value::Int4(value as i32)
}

fn int8(value: i64) -> Value {
    Value::Int8(value)
}

fn letter(value: char) -> Value {
    Value::Char(value as u8)
}

fn array(element: DataType, values: Vec<Value>) -> Value {
    Value::array(Array::new(element, values))
}

fn yes_no(value: bool) -> Value {
    text(if value { "YES" } else { "NO" })
}
