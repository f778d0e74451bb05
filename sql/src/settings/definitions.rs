//! The settings that exist, with their kinds and defaults.

/// What a setting accepts and how it is shown.
#[derive(Clone, Copy, Debug)]
pub enum Kind {
    Bool,
    /// A plain number within bounds.
    Int(i64, i64),
    Real(f64, f64),
    /// Milliseconds; units `us ms s min h d`.
    Millis(i64, i64),
    /// Kilobytes; units `B kB MB GB TB`.
    KiloBytes(i64, i64),
    Text,
    Enum(&'static [&'static str]),
    /// `client_encoding`: UTF8 under its many names.
    Encoding,
    TimeZone,
    DateStyle,
    /// Can be shown and not set.
    ReadOnly,
}

/// One known setting.
#[derive(Debug)]
pub struct Definition {
    pub name: &'static str,
    pub kind: Kind,
    pub default: &'static str,
    pub description: &'static str,
}

const fn define(name: &'static str, kind: Kind, default: &'static str, description: &'static str) -> Definition {
    Definition { name, kind, default, description }
}

const ISOLATION: Kind = Kind::Enum(&["serializable", "repeatable read", "read committed", "read uncommitted"]);
const MESSAGE_LEVELS: Kind = Kind::Enum(&[
    "debug5", "debug4", "debug3", "debug2", "debug1", "debug", "log", "info", "notice", "warning", "error",
]);
/// These change no answer in PostgreSQL either, and applications set them.
const HINT: &str = "A hint for PostgreSQL's planner; it has no effect here.";
/// Nor do these; pools and drivers set them.
const IGNORED: &str = "It tunes PostgreSQL's server, and has no effect here.";
const INT_MAX: i64 = i32::MAX as i64;

/// The PostgreSQL version whose behaviour is followed.
pub const SERVER_VERSION: &str = "15.0 (Locus 0.1.0)";
pub const SERVER_VERSION_NUM: &str = "150000";

/// All known settings, by name (case does not matter), sorted as `SHOW ALL` lists them.
#[rustfmt::skip]
pub const DEFINITIONS: &[Definition] = &[
    define("application_name", Kind::Text, "", "Sets the application name to be reported in statistics and logs."),
    define("array_nulls", Kind::Enum(&["on"]), "on", "Enable input of NULL elements in arrays."),
    define("autovacuum", Kind::ReadOnly, "on", "Shows that old versions of rows are collected without being asked for."),
    define("backslash_quote", Kind::Enum(&["safe_encoding", "on", "off"]), "safe_encoding", "Sets whether \"\\'\" is allowed in string literals."),
    define("block_size", Kind::ReadOnly, "8192", "Shows the size of a block, for tools that count in blocks."),
    define("bytea_output", Kind::Enum(&["escape", "hex"]), "hex", "Sets the output format for bytea."),
    define("check_function_bodies", Kind::Bool, "on", "Check routine bodies during CREATE FUNCTION and CREATE PROCEDURE."),
    define("client_encoding", Kind::Encoding, "UTF8", "Sets the client's character set encoding."),
    define("client_min_messages", MESSAGE_LEVELS, "notice", "Sets the message levels that are sent to the client."),
    define("constraint_exclusion", Kind::Enum(&["partition", "on", "off"]), "partition", HINT),
    define("cpu_index_tuple_cost", Kind::Real(0.0, f64::MAX), "0.005", HINT),
    define("cpu_operator_cost", Kind::Real(0.0, f64::MAX), "0.0025", HINT),
    define("cpu_tuple_cost", Kind::Real(0.0, f64::MAX), "0.01", HINT),
    define("cursor_tuple_fraction", Kind::Real(0.0, 1.0), "0.1", HINT),
    define("DateStyle", Kind::DateStyle, "ISO, MDY", "Sets the display format for date and time values."),
    define("deadlock_timeout", Kind::Millis(1, INT_MAX), "1000", "Sets the time to wait on a lock before checking for deadlock."),
    define("default_statistics_target", Kind::Int(1, 10000), "100", HINT),
    define("default_table_access_method", Kind::Enum(&["heap"]), "heap", "Sets the default table access method for new tables."),
    define("default_tablespace", Kind::Enum(&["", "pg_default"]), "", "Sets the default tablespace to create tables and indexes in."),
    define("default_text_search_config", Kind::Enum(&["pg_catalog.english", "pg_catalog.simple", "english", "simple"]), "pg_catalog.english", "Sets default text search configuration."),
    define("default_toast_compression", Kind::Enum(&["pglz", "lz4"]), "pglz", IGNORED),
    define("default_transaction_deferrable", Kind::Bool, "off", "Sets the default deferrable status of new transactions."),
    define("default_transaction_isolation", ISOLATION, "serializable", "Sets the transaction isolation level of each new transaction."),
    define("default_transaction_read_only", Kind::Bool, "off", "Sets the default read-only status of new transactions."),
    define("default_with_oids", Kind::Enum(&["off", "false"]), "off", "Tables have no OIDs; old dumps say so."),
    define("effective_cache_size", Kind::KiloBytes(0, INT_MAX), "4194304", HINT),
    define("effective_io_concurrency", Kind::Int(0, 1000), "1", HINT),
    define("enable_async_append", Kind::Bool, "on", HINT),
    define("enable_bitmapscan", Kind::Bool, "on", HINT),
    define("enable_gathermerge", Kind::Bool, "on", HINT),
    define("enable_hashagg", Kind::Bool, "on", HINT),
    define("enable_hashjoin", Kind::Bool, "on", "Enables the planner's use of hash join plans."),
    define("enable_incremental_sort", Kind::Bool, "on", HINT),
    define("enable_indexonlyscan", Kind::Bool, "on", HINT),
    define("enable_indexscan", Kind::Bool, "on", "Enables the planner's use of index-scan plans."),
    define("enable_material", Kind::Bool, "on", HINT),
    define("enable_memoize", Kind::Bool, "on", HINT),
    define("enable_mergejoin", Kind::Bool, "on", "Enables the planner's use of merge join plans."),
    define("enable_nestloop", Kind::Bool, "on", "Enables the planner's use of nested-loop join plans."),
    define("enable_parallel_append", Kind::Bool, "on", HINT),
    define("enable_parallel_hash", Kind::Bool, "on", HINT),
    define("enable_partition_pruning", Kind::Bool, "on", HINT),
    define("enable_partitionwise_aggregate", Kind::Bool, "off", HINT),
    define("enable_partitionwise_join", Kind::Bool, "off", HINT),
    define("enable_seqscan", Kind::Bool, "on", "Enables the planner's use of sequential-scan plans."),
    define("enable_sort", Kind::Bool, "on", HINT),
    define("enable_tidscan", Kind::Bool, "on", HINT),
    define("escape_string_warning", Kind::Bool, "on", "Warn about backslash escapes in ordinary string literals."),
    define("extra_float_digits", Kind::Int(-15, 3), "1", "Sets the number of digits displayed for floating-point values."),
    define("force_parallel_mode", Kind::Bool, "off", HINT),
    define("from_collapse_limit", Kind::Int(1, INT_MAX), "8", "Sets the FROM-list size beyond which subqueries are not collapsed."),
    define("geqo", Kind::Bool, "on", "Enables genetic query optimization."),
    define("geqo_threshold", Kind::Int(2, INT_MAX), "12", HINT),
    define("gin_fuzzy_search_limit", Kind::Enum(&["0"]), "0", "Searches in inverted indexes find all rows."),
    define("idle_in_transaction_session_timeout", Kind::Millis(0, INT_MAX), "0", "Sets the maximum allowed idle time between queries, when in a transaction."),
    define("idle_session_timeout", Kind::Millis(0, INT_MAX), "0", "Sets the maximum allowed idle time between queries, when not in a transaction."),
    define("in_hot_standby", Kind::ReadOnly, "off", "Shows whether hot standby is currently active."),
    define("integer_datetimes", Kind::ReadOnly, "on", "Shows whether datetimes are integer based."),
    define("IntervalStyle", Kind::Enum(&["postgres", "postgres_verbose", "sql_standard", "iso_8601"]), "postgres", "Sets the display format for interval values."),
    define("is_superuser", Kind::ReadOnly, "off", "Shows whether the current user is a superuser."),
    define("jit", Kind::Bool, "off", "Allow JIT compilation."),
    define("jit_above_cost", Kind::Real(-1.0, f64::MAX), "100000", HINT),
    define("join_collapse_limit", Kind::Int(1, INT_MAX), "8", "Sets the FROM-list size beyond which JOIN constructs are not flattened."),
    define("lc_collate", Kind::ReadOnly, "C", "Shows the collation order locale."),
    define("lc_ctype", Kind::ReadOnly, "C.UTF-8", "Shows the character classification and case conversion locale."),
    define("lc_messages", Kind::Text, "C", "Sets the language in which messages are displayed."),
    define("lc_monetary", Kind::Text, "C", "Sets the locale for formatting monetary amounts."),
    define("lc_numeric", Kind::Text, "C", "Sets the locale for formatting numbers."),
    define("lc_time", Kind::Text, "C", "Sets the locale for formatting date and time values."),
    define("lock_timeout", Kind::Millis(0, INT_MAX), "0", "Sets the maximum allowed duration of any wait for a lock."),
    define("locus.retry_transactions", Kind::Bool, "on", "Repeats transactions that meet a conflict where the client cannot notice; from the next one on."),
    define("log_duration", Kind::Bool, "off", IGNORED),
    define("log_lock_waits", Kind::Bool, "off", IGNORED),
    define("log_min_duration_statement", Kind::Millis(-1, INT_MAX), "-1", IGNORED),
    define("log_min_error_statement", Kind::Text, "error", IGNORED),
    define("log_min_messages", MESSAGE_LEVELS, "warning", "Sets the message levels that are logged."),
    define("log_statement", Kind::Enum(&["none", "ddl", "mod", "all"]), "none", "Sets the type of statements logged."),
    define("maintenance_work_mem", Kind::KiloBytes(1024, INT_MAX), "65536", "Sets the maximum memory to be used for maintenance operations."),
    define("max_connections", Kind::ReadOnly, "1000", "Sets the maximum number of concurrent connections."),
    define("max_function_args", Kind::ReadOnly, "100", "Shows how many arguments PostgreSQL allows a function."),
    define("max_identifier_length", Kind::ReadOnly, "63", "Shows the maximum identifier length."),
    define("max_index_keys", Kind::ReadOnly, "32", "Shows the maximum number of index keys."),
    define("max_parallel_maintenance_workers", Kind::Int(0, 1024), "2", HINT),
    define("max_parallel_workers", Kind::Int(0, 1024), "8", HINT),
    define("max_parallel_workers_per_gather", Kind::Int(0, 1024), "0", "Sets the maximum number of parallel processes per executor node."),
    define("max_prepared_transactions", Kind::ReadOnly, "0", "Shows that transactions cannot be prepared."),
    define("min_parallel_index_scan_size", Kind::KiloBytes(0, INT_MAX), "512", HINT),
    define("min_parallel_table_scan_size", Kind::KiloBytes(0, INT_MAX), "8192", HINT),
    define("parallel_leader_participation", Kind::Bool, "on", HINT),
    define("parallel_setup_cost", Kind::Real(0.0, f64::MAX), "1000", HINT),
    define("parallel_tuple_cost", Kind::Real(0.0, f64::MAX), "0.1", HINT),
    define("password_encryption", Kind::Enum(&["argon2id", "scram-sha-256"]), "argon2id", "Chooses the algorithm for encrypting passwords."),
    define("plan_cache_mode", Kind::Enum(&["auto", "force_generic_plan", "force_custom_plan"]), "auto", "Controls the planner's selection of custom or generic plan."),
    define("quote_all_identifiers", Kind::Bool, "off", "When generating SQL fragments, quote all identifiers."),
    define("random_page_cost", Kind::Real(0.0, f64::MAX), "4", "Sets the planner's estimate of the cost of a nonsequentially fetched disk page."),
    define("role", Kind::ReadOnly, "none", "Sets the current role."),
    define("row_security", Kind::Bool, "on", "Enable row security."),
    define("search_path", Kind::Text, "\"$user\", public", "Sets the schema search order for names that are not schema-qualified."),
    define("seed", Kind::Text, "unavailable", "Sets the seed for random-number generation."),
    define("seq_page_cost", Kind::Real(0.0, f64::MAX), "1", HINT),
    define("server_encoding", Kind::ReadOnly, "UTF8", "Shows the server (database) character set encoding."),
    define("server_version", Kind::ReadOnly, SERVER_VERSION, "Shows the server version."),
    define("server_version_num", Kind::ReadOnly, SERVER_VERSION_NUM, "Shows the server version as an integer."),
    define("session_authorization", Kind::ReadOnly, "", "Sets the session user name."),
    define("session_replication_role", Kind::Enum(&["origin", "replica", "local"]), "origin", "Sets the session's behavior for triggers and rewrite rules."),
    define("shared_buffers", Kind::ReadOnly, "128MB", "Sets the number of shared memory buffers used by the server."),
    define("shared_preload_libraries", Kind::ReadOnly, "", "Shows that no libraries are loaded."),
    define("standard_conforming_strings", Kind::Enum(&["on"]), "on", "Causes '...' strings to treat backslashes literally."),
    define("statement_timeout", Kind::Millis(0, INT_MAX), "0", "Sets the maximum allowed duration of any statement."),
    define("superuser_reserved_connections", Kind::ReadOnly, "3", "Sets the number of connection slots reserved for superusers."),
    define("synchronize_seqscans", Kind::Bool, "on", "Enable synchronized sequential scans."),
    define("synchronous_commit", Kind::Enum(&["on", "off", "local", "remote_write", "remote_apply"]), "on", "Sets the current transaction's synchronization level."),
    define("tcp_keepalives_count", Kind::Int(0, INT_MAX), "0", IGNORED),
    define("tcp_keepalives_idle", Kind::Int(0, INT_MAX), "0", IGNORED),
    define("tcp_keepalives_interval", Kind::Int(0, INT_MAX), "0", IGNORED),
    define("temp_buffers", Kind::KiloBytes(800, INT_MAX), "8192", IGNORED),
    define("temp_file_limit", Kind::KiloBytes(-1, INT_MAX), "-1", "Limits the total size of all temporary files used by each process."),
    define("TimeZone", Kind::TimeZone, "UTC", "Sets the time zone for displaying and interpreting time stamps."),
    define("track_activities", Kind::ReadOnly, "on", "Shows that the statements of sessions are listed."),
    define("track_counts", Kind::ReadOnly, "off", "Shows that the use of tables is not counted."),
    define("transaction_deferrable", Kind::Bool, "off", "Whether to defer a read-only serializable transaction until it can be executed with no possible serialization failures."),
    define("transaction_isolation", ISOLATION, "serializable", "Sets the current transaction's isolation level."),
    define("transaction_read_only", Kind::Bool, "off", "Sets the current transaction's read-only status."),
    define("transform_null_equals", Kind::Enum(&["off"]), "off", "Treats \"expr=NULL\" as \"expr IS NULL\"."),
    define("vacuum_cost_delay", Kind::Real(0.0, 100.0), "0", "Vacuum cost delay in milliseconds."),
    define("wal_level", Kind::ReadOnly, "replica", "Sets the level of information written to the WAL."),
    define("work_mem", Kind::KiloBytes(64, INT_MAX), "4096", "Sets the maximum memory to be used for query workspaces."),
    define("xmlbinary", Kind::Enum(&["base64", "hex"]), "base64", "Sets how binary values are to be encoded in XML."),
    define("xmloption", Kind::Enum(&["content", "document"]), "content", "Sets whether XML data in implicit parsing and serialization operations is to be considered as documents or content fragments."),
];
