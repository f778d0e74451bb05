//! BACKUP and RESTORE within a session: who may, and what the audit log says of it.

use std::{pin::pin, sync::Arc};

use auth::{audit::Record, privilege};

use super::{Ending, Portal, Session, Step, identity::audit_record, portal::Run, run::run_transactional};
use crate::{
    access::DENIED,
    backup::{Request, back_up},
    error::{Result, SqlError},
    parse::backup::Transfer,
    security::audit,
    shared::{Database, database::retrying},
    types::Value,
};

/// Runs the statement, outside any transaction block.
pub(super) async fn transfer(session: &mut Session, portal: &mut Portal, statement: &Transfer) -> Result<Step> {
    let (database, limits) = (Arc::clone(&session.database), session.limits());
    let role = session.variables.settings.identity().acting();
    let catalog = limits.guard(pin!(async { database.catalog.snapshot(&mut database.client.begin()).await })).await?;
    if !privilege::is_superuser(catalog.roles.facts(), role) {
        let verb = if statement.restores { "restore" } else { "back up" };
        return Err(SqlError::new(DENIED, format!("must be superuser to {verb} a database")));
    }
    // Also for a restore, which opens the archive again: a location that is refused may hold a key, and must not reach the audit log.
    let request = Request::of(&database, statement)?;
    let (event, location) = (statement.tag().to_ascii_lowercase(), &statement.location.0);
    let record = |session: &Session, succeeded, what: &str| {
        let detail = format!("{location}: {what}");
        Record { object: statement.name.clone(), succeeded, ..audit_record(session, &event, detail) }
    };
    // Before anything leaves: whoever is killed halfway has taken data all the same.
    let begun = record(session, true, "begun");
    limits.guard(pin!(retrying(&database, || append(&database, &begun)))).await?;
    let outcome = if statement.restores {
        run_transactional(session, portal, 0, Ending::Commit).await
    } else {
        portal.run = Run::Done;
        limits.guard(pin!(back_up(&database, &statement.name, &request))).await.map(|done| {
            let row = [done.kind.to_owned(), done.as_of, done.entries.to_string(), done.size_bytes.to_string()];
            Step::Complete(vec![row.into_iter().map(Value::text).collect()], statement.tag().to_owned())
        })
    };
    database.audit_later(match &outcome {
        Ok(_) => record(session, true, "done"),
        Err(error) => record(session, false, &error.fields().message),
    });
    outcome
}

async fn append(database: &Database, record: &Record) -> Result<()> {
    let mut txn = database.client.begin();
    audit::append(&mut txn, record.clone()).await?;
    Ok(txn.commit().await.map(drop)?)
}
