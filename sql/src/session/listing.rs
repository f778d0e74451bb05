//! What a session has given names to, as `pg_prepared_statements` and `pg_cursors` list it.

use std::sync::Arc;

use base::Monotonic;

use super::{Portal, Prepared, Session, Step};
use crate::{
    error::{Result, SqlError},
    shared::statistics::{Call, Caller, rows_of_tag},
    views::session_objects::{ListedCursor, ListedStatement, Listing},
};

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
        holds: cursor.holds,
        scrolls: cursor.scrolls,
    }
}

impl Session {
    /// For the statistics of statements: one call, or the continuation of one.
    pub(crate) fn count(&mut self, portal: &Portal, first: bool, started: Monotonic, outcome: &Result<Step>) {
        let runtime = &self.database.client.runtime;
        self.database.statistics.record(Call {
            caller: Caller { role: self.activity.role, database: self.activity.database.oid },
            text: &portal.prepared.statement.text,
            first,
            took: runtime.now().since(started),
            rows: match outcome {
                Ok(Step::Complete(_, tag)) => rows_of_tag(tag),
                Ok(Step::Suspended(_)) => portal.brought() as u64,
                _ => 0,
            },
            error: outcome.as_ref().err().map(SqlError::state),
            retries: std::mem::take(&mut self.retries),
            plan: portal.prepared.plan(),
            at: runtime.wall_micros(),
        });
    }
}
