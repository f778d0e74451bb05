//! BACKUP and RESTORE within a session: who may, and what the audit log says of it.

use std::{pin::pin, sync::Arc};

use auth::{audit::Record, privilege};

use super::{Ending, Portal, Session, Step, identity::audit_record, portal::Run, run::run_transactional};
use crate::{
    access::DENIED,
    backup::{self, Request, back_up},
    error::{Result, SqlError},
    parse::backup::{Transfer, Verb},
    security::audit,
    shared::{Database, database::retrying, holds::Hold, moment::shown},
    types::Value,
};

/// Runs the statement, outside any transaction block.
pub(super) async fn transfer(session: &mut Session, portal: &mut Portal, statement: &Transfer) -> Result<Step> {
    let (database, limits) = (Arc::clone(&session.database), session.limits());
    let role = session.variables.settings.identity().acting();
    let catalog = limits.guard(pin!(async { database.catalog.snapshot(&mut database.client.begin()).await })).await?;
    if !privilege::is_superuser(catalog.roles.facts(), role) {
        let verb = if statement.verb == Verb::Restore { "restore" } else { "back up" };
        return Err(SqlError::new(DENIED, format!("must be superuser to {verb} a database")));
    }
    if statement.verb == Verb::Stop {
        portal.run = Run::Done;
        return stop(session, statement).await;
    }
    // Also for a restore, which opens the archive again: a location that is refused may hold a key, and must not reach the audit log.
    let request = Request::of(&database, statement)?;
    let (event, location) = (statement.tag().to_ascii_lowercase(), &statement.location.0);
    let record = |session: &Session, succeeded, what: &str| {
        let detail = format!("{location}: {what}");
        Record { object: statement.name.clone(), succeeded, ..audit_record(session, &event, detail) }
    };
    // Before anything leaves: whoever is killed halfway has taken data all the same.
    let begun = record(session, true, if request.is_continuous() { "begun, continuous" } else { "begun" });
    limits.guard(pin!(audit_before(&database, &begun))).await?;
    let outcome = if statement.verb == Verb::Restore {
        restore(session, portal).await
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

async fn restore(session: &mut Session, portal: &mut Portal) -> Result<Step> {
    let (database, limits) = (Arc::clone(&session.database), session.limits());
    // A transaction that has begun before what was collected cannot commit.
    let hold = async { Hold::take(&database, database.client.begin().stamp().await?.timestamp).await };
    let _hold = limits.guard(pin!(hold)).await?;
    run_transactional(session, portal, 0, Ending::Commit).await
}

async fn stop(session: &mut Session, statement: &Transfer) -> Result<Step> {
    let (database, limits, location) = (Arc::clone(&session.database), session.limits(), &statement.location.0);
    let record = audit_record(session, "backup", format!("{location}: stopped"));
    let work = async {
        let found = backup::find(&database, location).await?;
        audit_before(&database, &Record { object: found.coverage.name.clone(), succeeded: true, ..record }).await?;
        backup::stop(&database, location, found).await
    };
    let coverage = limits.guard(pin!(work)).await?.coverage;
    Ok(Step::Complete(vec![[Value::text(shown(coverage.until))].into_iter().collect()], statement.tag().to_owned()))
}

/// Makes a record durable before its deed, which no cancellation and no death of the gateway can then hide.
pub(super) async fn audit_before(database: &Database, record: &Record) -> Result<()> {
    retrying(database, || async {
        let mut txn = database.client.begin();
        audit::append(&mut txn, record.clone()).await?;
        Ok(txn.commit().await.map(drop)?)
    })
    .await
}
