//! A session's prepared statements, cursors and locks, as `pg_prepared_statements`, `pg_cursors` and `pg_locks` list them.

use std::{collections::BTreeMap, sync::Arc};

use parking_lot::Mutex;

use super::{Output, flag, int2, int4, oid, text};
use crate::{
    catalog::store::Lock,
    shared::activity::{Activity, Locked},
    types::DataType,
};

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
    pub is_binary: bool,
    pub scrolls: bool,
}

pub(crate) type ListedStatements = Arc<Mutex<BTreeMap<String, ListedStatement>>>;

/// What one statement sees of them.
#[derive(Clone, Default)]
pub(crate) struct Listing {
    pub statements: ListedStatements,
    pub cursors: Vec<ListedCursor>,
}

/// Adds the rows of `pg_locks` for a session's advisory locks and those of LOCK TABLE, granted or awaited.
pub(super) fn list_locks(session: &Activity, output: &mut Output<'_>) {
    let advisory = |class: u32, object: u32, numbers: i64| {
        vec![
            ("locktype", text("advisory")),
            ("classid", oid(class)),
            ("objid", oid(object)),
            ("objsubid", int2(numbers)),
        ]
    };
    let locks = session.locks.lock();
    let granted = locks.all();
    let awaited = locks.awaited.iter().filter(|lock| !granted.contains(lock)).map(|lock| (lock, false));
    for ((locked, mode), is_granted) in granted.iter().map(|lock| (*lock, true)).chain(awaited) {
        let mut row = match *locked {
            Locked::Table(table) => vec![("locktype", text("relation")), ("relation", oid(table))],
            Locked::Advisory(Lock::Number(number)) => advisory((number >> 32) as u32, number as u32, 1),
            Locked::Advisory(Lock::Pair(class, object)) => advisory(class as u32, object as u32, 2),
        };
        row.extend([
            ("database", oid(session.database.oid)),
            ("pid", int4(session.pid.into())),
            ("mode", text(mode.as_str())),
            ("granted", flag(is_granted)),
            ("fastpath", flag(false)),
        ]);
        output.row(row);
    }
}
