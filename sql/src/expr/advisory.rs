//! `pg_advisory_lock` and its kin, by what they do.

use crate::types::DataType;

/// A function about advisory locks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Advisory {
    name: &'static str,
    pub act: Act,
    pub shared: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Act {
    /// Until the session gives it back.
    Lock {
        wait: bool,
    },
    /// Until the transaction ends.
    LockInTransaction {
        wait: bool,
    },
    Unlock,
    UnlockAll,
}

const fn function(name: &'static str, act: Act, shared: bool) -> Advisory {
    Advisory { name, act, shared }
}

const FUNCTIONS: [Advisory; 11] = [
    function("pg_advisory_lock", Act::Lock { wait: true }, false),
    function("pg_advisory_lock_shared", Act::Lock { wait: true }, true),
    function("pg_try_advisory_lock", Act::Lock { wait: false }, false),
    function("pg_try_advisory_lock_shared", Act::Lock { wait: false }, true),
    function("pg_advisory_xact_lock", Act::LockInTransaction { wait: true }, false),
    function("pg_advisory_xact_lock_shared", Act::LockInTransaction { wait: true }, true),
    function("pg_try_advisory_xact_lock", Act::LockInTransaction { wait: false }, false),
    function("pg_try_advisory_xact_lock_shared", Act::LockInTransaction { wait: false }, true),
    function("pg_advisory_unlock", Act::Unlock, false),
    function("pg_advisory_unlock_shared", Act::Unlock, true),
    function("pg_advisory_unlock_all", Act::UnlockAll, false),
];

impl Advisory {
    pub fn by_name(name: &str) -> Option<Advisory> {
        FUNCTIONS.into_iter().find(|function| function.name == name)
    }

    /// Whether the lock is given back with the transaction.
    pub fn is_of_transaction(self) -> bool {
        matches!(self.act, Act::LockInTransaction { .. })
    }

    pub fn name(self) -> &'static str {
        self.name
    }

    /// Its arguments: one number, or two small ones. The two kinds have nothing to do with each other.
    pub fn arguments(self, count: usize) -> &'static [DataType] {
        match (self.act, count) {
            (Act::UnlockAll, _) => &[],
            (_, 2) => &[DataType::INT4, DataType::INT4],
            _ => &[DataType::INT8],
        }
    }

    /// Whether it was granted, or given back; nothing where that is certain.
    pub fn returns(self) -> DataType {
        match self.act {
            Act::Lock { wait: true } | Act::LockInTransaction { wait: true } | Act::UnlockAll => DataType::VOID,
            _ => DataType::BOOL,
        }
    }

    /// All signatures, for the registry of functions.
    pub fn signatures() -> impl Iterator<Item = String> {
        FUNCTIONS.into_iter().flat_map(|function| {
            let result = if function.returns() == DataType::VOID { "void" } else { "bool" };
            let arguments: &[&str] = if function.act == Act::UnlockAll { &[""] } else { &["int8", "int4, int4"] };
            arguments.iter().map(move |arguments| format!("{}({arguments}) {result}", function.name))
        })
    }
}
