//! The session and the system: who, where, settings, types, sequences, and the functions that the catalog answers.

use crate::{
    error::{Result, SqlError, SqlState},
    expr::{
        advisory::Advisory,
        function::{Body, Call, Registry, define},
        slots::SlotFunction,
    },
    names::{RESERVED, TEMPORARY, is_temporary, split_identifiers},
    parse::is_bare_label,
    types::{
        Array, DataType, Numeric, SessionView, Value, convert::Oid, described::Inet, described::Lsn, parse_type_name,
        registry as types,
    },
};

/// What `version()` says: drivers look for the first number.
pub const VERSION: &str = "PostgreSQL 15.0 (Locus) on x86_64-pc-linux-gnu";

pub(super) fn register(registry: &mut Registry) {
    session(registry);
    types_and_settings(registry);
    catalog(registry);
    planned(registry);
    identifiers(registry);
}

/// The schemas that are searched; with `implicit` also those that the setting does not name.
fn schemas(session: &SessionView, implicit: bool) -> Vec<&str> {
    let named = session.settings.get("search_path").map(|path| split_identifiers(path)).unwrap_or_default();
    let place = named.iter().position(|name| name == TEMPORARY);
    let mut path: Vec<&str> = session.search_path.iter().map(String::as_str).collect();
    path.retain(|name| !name.starts_with('$') && (implicit || place.is_some() || !is_temporary(name)));
    let has_temporary = path.iter().any(|name| is_temporary(name));
    // New objects would go there, and it has no other name until one does.
    if place == Some(0) && !has_temporary {
        path.insert(0, TEMPORARY);
    }
    if implicit && !path.contains(&"pg_catalog") {
        path.insert(usize::from(has_temporary && place.is_none()), "pg_catalog");
    }
    path
}

fn session(registry: &mut Registry) {
    define!(registry, "version() text", |_| VERSION);
    define!(registry, "session_user() name", |call| call.context.session.session_user.as_str()).stable();
    for name in ["current_user", "user", "current_role", "getpgusername"] {
        define!(registry, super::leak(format!("{name}() name")), |call| call.context.session.user.as_str()).stable();
    }
    for name in ["current_database", "current_catalog"] {
        define!(registry, super::leak(format!("{name}() name")), |call| call.context.session.database.as_str())
            .stable();
    }
    define!(registry, "current_schema() name", |call| schemas(&call.context.session, false).first().copied()).stable();
    define!(registry, "current_schemas(bool) name[]", |call, implicit: bool| {
        Array::new(DataType::NAME, schemas(&call.context.session, implicit).into_iter().map(Value::text).collect())
    })
    .stable();
    define!(registry, "pg_backend_pid() int4", |call| call.context.session.backend_pid).stable();
    define!(registry, "pg_is_in_recovery() bool", |_| false);
    for signature in ["pg_wal_lsn_diff(pg_lsn, pg_lsn) numeric", "-(pg_lsn, pg_lsn) numeric"] {
        define!(registry, signature, |_, a: &Lsn, b: &Lsn| Numeric::from(i128::from(a.0) - i128::from(b.0)));
    }
    define!(registry, "pg_trigger_depth() int4", |call| call.context.trigger_depth).stable().local();
    let channels =
        Body::Set(|call, _| Ok(call.context.channels.iter().flat_map(|list| list()).map(Value::text).collect()));
    registry.add("pg_listening_channels() setof text", channels).stable().local();
    // Each listener has a queue of its own.
    define!(registry, "pg_notification_queue_usage() float8", |_| 0.0_f64);
    // No table is a partition; psql asks for each one that is referenced.
    registry.add("pg_partition_ancestors(regclass) setof regclass", Body::Set(|_, _| Ok(Vec::new())));
    // Transactions have no numbers that could grow old.
    for name in ["age", "mxid_age"] {
        define!(registry, super::leak(format!("{name}(oid) int4")), |_, _number: Oid| 0_i32);
    }
    registry.add(
        "pg_reserved_words(bool) setof text",
        // Those that can name an output column without AS, or the others.
        Body::Set(|_, args| {
            let is_asked = |word: &&&str| matches!(args, [Value::Bool(bare)] if *bare == is_bare_label(word));
            Ok(RESERVED.iter().filter(is_asked).map(|word| Value::text(*word)).collect())
        }),
    );
    define!(registry, "getdatabaseencoding() name", |_| "UTF8");
    define!(registry, "inet_server_addr() inet", |call| server(call).map(|own| Inet::host(own.ip()))).stable();
    define!(registry, "inet_client_addr() inet", |call| call.context.session.client.address.map(Inet::host)).stable();
    define!(registry, "inet_server_port() int4", |call| server(call).map(|own| i32::from(own.port()))).stable();
    define!(registry, "inet_client_port() int4", |call| call.context.session.client.port.map(i32::from)).stable();
}

fn types_and_settings(registry: &mut Registry) {
    registry
        .add("pg_typeof(any) regtype", Body::One(|call, _| Ok(Value::Oid(call.arg_type(0).0))))
        .null_aware()
        .stable();
    define!(registry, "format_type(oid, int4) text", |call, ty: Option<Oid>, typmod: Option<i32>| {
        ty.map(|ty| match ty.0 {
            0 => "-".to_owned(),
            // Told the modifier, PostgreSQL calls CHAR without a length by its internal name.
            1042 if typmod == Some(-1) => "bpchar".to_owned(),
            oid => call.context.session.quoted(call.context.format().type_name(DataType(oid), typmod.unwrap_or(-1))),
        })
    })
    .null_aware()
    .stable()
    .local();
    define!(registry, "to_regtype(text) regtype", |call, name: &str| {
        let found = match &call.context.catalog {
            Some(catalog) => catalog.object_id(DataType::REGTYPE, name, &call.context.session),
            None => parse_type_name(name).ok().map(|(ty, _)| ty.0),
        };
        found.map(Oid)
    })
    .stable()
    .local();
    define!(registry, "pg_column_size(any) int4", |call, value: &Value| {
        let fixed = types::get(call.arg_type(0)).map_or(-1, |info| info.len);
        match value {
            _ if fixed > 0 => i32::from(fixed),
            other => super::text::output(call, 0, other).len() as i32 + 1,
        }
    })
    .stable();
    define!(registry, "current_setting(text) text", |call, name: &str| setting(call, name, false)).stable();
    define!(registry, "current_setting(text, bool) text", |call, name: &str, missing_ok: bool| {
        setting(call, name, missing_ok)
    })
    .stable();
}

fn setting(call: &Call<'_>, name: &str, missing_ok: bool) -> Result<Option<String>> {
    let session = &call.context.session;
    let lower = name.to_ascii_lowercase();
    let pending = call.context.catalog.as_ref().and_then(|catalog| catalog.newer_setting(&lower, session));
    if let Some(value) = pending.or_else(|| session.settings.get(&lower).cloned()) {
        return Ok(Some(value));
    }
    match lower.as_str() {
        "timezone" => Ok(Some(session.time_zone.clone())),
        "search_path" => Ok(Some(session.search_path.join(", "))),
        _ if missing_ok => Ok(None),
        _ => Err(SqlError::new(SqlState::UNDEFINED_OBJECT, format!("unrecognized configuration parameter \"{name}\""))),
    }
}

/// Functions that the catalog answers (`CatalogFunctions::call`). NULL in, NULL out.
pub const CATALOG_FUNCTIONS: &[&str] = &[
    "pg_get_userbyid(oid) name",
    "pg_my_temp_schema() oid",
    "pg_is_other_temp_schema(oid) bool",
    "pg_postmaster_start_time() timestamptz",
    "pg_conf_load_time() timestamptz",
    "acldefault(\"char\", oid) text[]",
    "pg_table_is_visible(oid) bool",
    "pg_type_is_visible(oid) bool",
    "pg_function_is_visible(oid) bool",
    "pg_operator_is_visible(oid) bool",
    "pg_opclass_is_visible(oid) bool",
    "pg_collation_is_visible(oid) bool",
    "pg_conversion_is_visible(oid) bool",
    "pg_opfamily_is_visible(oid) bool",
    "pg_statistics_obj_is_visible(oid) bool",
    "pg_ts_config_is_visible(oid) bool",
    "pg_ts_dict_is_visible(oid) bool",
    "pg_ts_parser_is_visible(oid) bool",
    "pg_ts_template_is_visible(oid) bool",
    "pg_get_indexdef(oid) text",
    "pg_get_indexdef(oid, int4, bool) text",
    "pg_get_constraintdef(oid) text",
    "pg_get_constraintdef(oid, bool) text",
    "pg_get_expr(text, oid) text",
    "pg_get_expr(text, oid, bool) text",
    "pg_get_viewdef(oid) text",
    "pg_get_viewdef(text) text",
    "pg_get_viewdef(text, bool) text",
    "pg_get_viewdef(oid, int4) text",
    "pg_get_viewdef(oid, bool) text",
    "pg_get_functiondef(oid) text",
    "pg_get_function_arguments(oid) text",
    "pg_get_function_identity_arguments(oid) text",
    "pg_get_function_arg_default(oid, int4) text",
    "pg_get_function_result(oid) text",
    "pg_get_function_sqlbody(oid) text",
    "pg_get_triggerdef(oid) text",
    "pg_get_triggerdef(oid, bool) text",
    "pg_get_ruledef(oid) text",
    "pg_get_ruledef(oid, bool) text",
    "pg_get_partkeydef(oid) text",
    "pg_get_statisticsobjdef_columns(oid) text",
    "pg_get_serial_sequence(text, text) text",
    "pg_relation_is_updatable(regclass, bool) int4",
    "pg_column_is_updatable(regclass, int2, bool) bool",
    "pg_relation_is_publishable(regclass) bool",
    "pg_get_replica_identity_index(regclass) regclass",
    "pg_relation_size(regclass) int8",
    "pg_relation_size(regclass, text) int8",
    "pg_total_relation_size(regclass) int8",
    "pg_table_size(regclass) int8",
    "pg_indexes_size(regclass) int8",
    "pg_database_size(name) int8",
    "pg_database_size(oid) int8",
    "pg_tablespace_location(oid) text",
    "obj_description(oid) text",
    "obj_description(oid, name) text",
    "col_description(oid, int4) text",
    "shobj_description(oid, name) text",
    "to_regclass(text) regclass",
    "to_regproc(text) regproc",
    "to_regprocedure(text) regprocedure",
    "to_regoperator(text) regoperator",
    "to_regrole(text) regrole",
    "to_regnamespace(text) regnamespace",
];

fn catalog(registry: &mut Registry) {
    for signature in CATALOG_FUNCTIONS {
        registry.add(signature, Body::Many(ask_catalog)).stable().local();
    }
    privileges(registry);
    registry.add("set_config(text, text, bool) text", Body::Many(ask_catalog)).null_aware().volatile().local();
    for signature in
        ["pg_cancel_backend(int4) bool", "pg_terminate_backend(int4) bool", "pg_stat_statements_reset() void"]
    {
        registry.add(signature, Body::Many(ask_catalog)).volatile().local();
    }
}

/// `has_…_privilege` and `pg_has_role`: a role is given by its name or its OID, or is the current one; an object by name or OID; a
/// column by name or number.
fn privileges(registry: &mut Registry) {
    const KINDS: [&str; 12] = [
        "table",
        "any_column",
        "column",
        "sequence",
        "schema",
        "database",
        "function",
        "type",
        "language",
        "tablespace",
        "foreign_data_wrapper",
        "server",
    ];
    let mut add = |signature: String| {
        registry.add(super::leak(signature), Body::Many(ask_catalog)).stable().local();
    };
    for role in ["", "name, ", "oid, "] {
        for object in ["text", "oid"] {
            for kind in KINDS {
                let columns: &[&str] = if kind == "column" { &["text, ", "int2, "] } else { &[""] };
                for column in columns {
                    add(format!("has_{kind}_privilege({role}{object}, {column}text) bool"));
                }
            }
        }
        for object in ["name", "oid"] {
            add(format!("pg_has_role({role}{object}, text) bool"));
        }
    }
}

fn ask_catalog(call: &Call<'_>, args: &[Value]) -> Result<Value> {
    let catalog = call
        .context
        .catalog
        .as_ref()
        .ok_or_else(|| SqlError::internal("a catalog function was evaluated without a catalog"))?;
    catalog.call(call.name, args, &call.context.session)
}

/// The address that the client has reached.
fn server(call: &Call<'_>) -> Option<std::net::SocketAddr> {
    call.context.session.client.listener.map(|listener| listener.address)
}

/// Functions that wait or write. The binder makes steps of a plan of them; here they are for their signatures.
fn planned(registry: &mut Registry) {
    const SIGNATURES: [&str; 12] = [
        "pg_export_snapshot() text",
        "txid_current() int8",
        "pg_current_xact_id() int8",
        "txid_current_if_assigned() int8",
        "pg_current_xact_id_if_assigned() int8",
        "nextval(regclass) int8",
        "currval(regclass) int8",
        "lastval() int8",
        "setval(regclass, int8) int8",
        "setval(regclass, int8, bool) int8",
        "pg_sleep(float8) void",
        "pg_notify(text, text) void",
    ];
    let refused = |call: &Call<'_>, _: &[Value]| Err(SqlError::unsupported(format!("{} in this place", call.name)));
    let of_slots = SlotFunction::ALL.map(|(_, signature)| signature);
    for signature in SIGNATURES.into_iter().chain(of_slots).chain(Advisory::signatures().map(super::leak)) {
        registry.add(signature, Body::Many(refused)).volatile().local();
    }
}

fn identifiers(registry: &mut Registry) {
    for name in ["gen_random_uuid", "uuid_generate_v4"] {
        define!(registry, super::leak(format!("{name}() uuid")), |call| {
            call.context.runtime().map(|runtime| {
                uuid::Builder::from_random_bytes(runtime.random_u128().to_be_bytes()).into_uuid().into_bytes()
            })
        })
        .volatile();
    }
}
