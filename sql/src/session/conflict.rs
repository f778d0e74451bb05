//! Conflicts with other transactions in words: which table, index and key, and who.

use base::TxnId;
use txn::{Error, RetryReason, WaitEdge};

use super::Session;
use crate::{catalog::Relation, error::SqlError, views::keys};

/// A key as its table has it.
struct Place<'s> {
    relation: &'s Relation,
    index: String,
    /// `Key (a, b)=(1, x)`, or what stands for it where rows have no key that anybody knows.
    key: String,
}

/// Replaces the keys, transactions and types of an error by what the client knows.
pub(super) fn explain(session: &Session, error: SqlError) -> SqlError {
    let error = if error.refers_to_types() {
        let options = session.format_options();
        error.map_texts(|text| options.with_type_names(text))
    } else {
        error
    };
    let Some(cause) = error.fields().cause.clone() else { return error };
    match cause {
        Error::Retry { reason, key, other } => {
            let place = key.as_ref().and_then(|key| locate(session, key));
            let who = other.map_or("another transaction".to_owned(), |other| transaction_name(session, other));
            let detail = match (reason, &place, &key) {
                (RetryReason::TakenForDead, ..) | (_, None, None) => format!("Reason: {reason}."),
                (_, None, Some(_)) => format!("The schema that the statement relies on was changed by {who}."),
                (RetryReason::LockLost, Some(place), _) => {
                    format!("The lock on {place} was lost, and the row was changed by {who}.")
                }
                (RetryReason::ReadChanged, Some(place), _) => {
                    format!("{place} was read, and changed by {who} since.")
                }
                (RetryReason::ConcurrentDelete, Some(place), _) => format!("{place} was deleted by {who}."),
                (RetryReason::ConcurrentUpdate, Some(place), _) => format!("{place} was changed by {who}."),
            };
            let error = error.detail(detail);
            match place {
                Some(place) => error.table(&place.relation.schema, &place.relation.name),
                None => error,
            }
        }
        Error::LockNotAvailable { key, .. } => match locate(session, &key) {
            Some(Place { relation, .. }) => error
                .message(format!("could not obtain lock on row in relation \"{}\"", relation.name))
                .table(&relation.schema, &relation.name),
            None => error,
        },
        Error::LockTimeout { key, .. } => while_locking(session, error, &key),
        Error::Deadlock(cycle) => {
            let waits: Vec<String> = cycle.iter().map(|edge| wait_text(session, edge)).collect();
            let error = error.detail(waits.join("\n"));
            match cycle.first() {
                Some(edge) => while_locking(session, error, &edge.key),
                None => error,
            }
        }
        _ => error,
    }
}

fn while_locking(session: &Session, error: SqlError, key: &[u8]) -> SqlError {
    match locate(session, key) {
        Some(Place { relation, key, .. }) => {
            error.context(format!("while locking {key} in relation \"{}\"", relation.name))
        }
        None => error,
    }
}

/// One line of a deadlock, as PostgreSQL words it.
fn wait_text(session: &Session, edge: &WaitEdge) -> String {
    let process = |id: TxnId| match session.database.process_of(id) {
        Some(pid) => format!("rocess {pid}"),
        None => "rocess of another gateway".to_owned(),
    };
    format!(
        "P{} waits for ShareLock on transaction {}; blocked by p{}.",
        process(edge.waiter),
        edge.holder,
        process(edge.holder)
    )
}

fn transaction_name(session: &Session, other: TxnId) -> String {
    match session.database.process_of(other) {
        Some(pid) => format!("transaction {other} of process {pid}"),
        None => format!("transaction {other}"),
    }
}

/// What a key is; `None` for one that belongs to no table of a user.
fn locate<'s>(session: &'s Session, key: &[u8]) -> Option<Place<'s>> {
    let catalog = session.variables.last_catalog()?;
    let (relation, index) = keys::index_of(catalog, key)?;
    let acting = session.variables.settings.identity().acting();
    let shown = match keys::key_text(catalog, key, acting, &session.format_options()).ok()? {
        Some(values) => format!("Key {values}"),
        None if index.hidden_row_id => "A row without key".to_owned(),
        None => "A row".to_owned(),
    };
    Some(Place { relation, index: index.name.clone(), key: shown })
}

impl std::fmt::Display for Place<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} in index \"{}\" of table \"{}\"", self.key, self.index, self.relation.name)
    }
}
