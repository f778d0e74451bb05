//! A session's prepared statements and cursors, as `pg_prepared_statements` and `pg_cursors` list them.

use std::{collections::BTreeMap, sync::Arc};

use parking_lot::Mutex;

use crate::types::DataType;

#[derive(Clone, Debug)]
pub(crate) struct ListedStatement {
    pub text: Arc<str>,
    /// Microseconds since 2000-01-01 UTC.
    pub prepared_at: i64,
    pub parameters: Vec<DataType>,
    /// Made by PREPARE; the others by the protocol.
    pub from_sql: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct ListedCursor {
    pub name: String,
    pub text: Arc<str>,
    pub declared_at: i64,
    pub holds: bool,
    pub scrolls: bool,
}

pub(crate) type Statements = Arc<Mutex<BTreeMap<String, ListedStatement>>>;

/// What one statement sees of them.
#[derive(Clone, Default)]
pub(crate) struct Listing {
    pub statements: Statements,
    pub cursors: Vec<ListedCursor>,
}
