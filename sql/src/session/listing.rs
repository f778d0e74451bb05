//! What a session has given names to, as `pg_prepared_statements` and `pg_cursors` list it.

use std::{collections::BTreeMap, sync::Arc};

use parking_lot::Mutex;

use super::{Prepared, Session};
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
}

pub(super) type Statements = Arc<Mutex<BTreeMap<String, ListedStatement>>>;

/// What one statement sees of them.
#[derive(Clone, Default)]
pub(crate) struct Listing {
    pub statements: Statements,
    pub cursors: Vec<ListedCursor>,
}

impl Session {
    /// Notes that the protocol has given a statement this name; `None`: that it has taken the name away.
    pub fn list_statement(&self, name: &str, prepared: Option<&Prepared>) {
        match prepared {
            Some(prepared) => self.list(name, &prepared.statement.text, prepared, false),
            None => drop(self.listed.lock().remove(name)),
        }
    }

    pub(super) fn list(&self, name: &str, text: &Arc<str>, prepared: &Prepared, from_sql: bool) {
        let statement = ListedStatement {
            text: Arc::clone(text),
            prepared_at: self.now_micros(),
            parameters: prepared.parameters.clone(),
            from_sql,
        };
        self.listed.lock().insert(name.to_owned(), statement);
    }

    pub(super) fn listing(&mut self) -> Listing {
        let own = self.transaction().map(|transaction| transaction.cursors.iter().map(listed).collect());
        let mut cursors: Vec<ListedCursor> = own.unwrap_or_default();
        cursors.extend(self.held.iter().map(listed));
        Listing { statements: Arc::clone(&self.listed), cursors }
    }
}

fn listed((name, cursor): (&String, &super::NamedCursor)) -> ListedCursor {
    ListedCursor {
        name: name.clone(),
        text: Arc::clone(&cursor.text),
        declared_at: cursor.declared_at,
        holds: cursor.held.is_some(),
    }
}
