//! Schema changes within a session.

use std::{pin::pin, sync::Arc};

use base::TableId;

use super::{
    Portal, Session,
    job::Later,
    named::with_prepared_query,
    portal::Run,
    program::{Lent, Operation, restricted, run_refresh, run_text},
    run::Advance,
    state::{State, failed_block},
    temporary::{have_temporary_schema, is_temporary, note_on_commit},
    transcript::Request,
    truncate::{due_on_truncate, fire_on_truncate},
};
use crate::{
    bind::Constants,
    catalog::{Snapshot, routine::Timing},
    ddl::{self, Done, SchemaChange},
    error::{Result, SqlError, SqlState},
    parse::{Body, Level, OwnStatement, Parsed},
    settings::Characteristics,
};

/// How often a statement begins anew because others came first. Each time it has more locks than before, so two or three are many.
const ATTEMPTS_MAX: u32 = 30;

/// A statement that fills a materialized view, and is a transaction by itself, runs at READ COMMITTED: the rows are those of one
/// moment all the same. At SERIALIZABLE it would be repeated for as long as anybody writes what it reads.
pub(super) fn begin_for_refresh(session: &mut Session, body: &Body) {
    if session.state.is_idle() && matches!(body, Body::Own(own) if matches!(**own, OwnStatement::Materialized(_))) {
        let characteristics =
            Characteristics { level: Level::ReadCommitted, ..session.variables.default_characteristics() };
        session.state = State::Implicit(session.transaction_like(characteristics));
    }
}

pub(super) async fn change_schema(session: &mut Session, portal: &mut Portal) -> Result<Advance> {
    portal.run = Run::Done;
    match session.programs.operation {
        Some(Operation::Refresh) => return Err(restricted("change the schema")),
        Some(Operation::SchemaChange) => return Err(SqlError::unsupported("a schema change within another one")),
        None => {}
    }
    session.ask(|| Request::Once("a change of the schema"));
    let parsed = Arc::clone(&portal.prepared.statement.parsed);
    if is_temporary(&parsed.body) || ddl::begins_with_temporary(session.variables.settings.get("search_path")) {
        have_temporary_schema(session).await?;
    }
    let Some(transaction) = session.transaction() else { return Err(failed_block()) };
    // ANALYZE writes nothing in its transaction.
    let is_analysis = matches!(ddl::tag(&parsed.body), "ANALYZE" | "VACUUM") && transaction.past.is_none();
    if transaction.characteristics.read_only && !is_analysis {
        return Err(SqlError::read_only(ddl::tag(&parsed.body)));
    }
    let due = Box::pin(due_on_truncate(session, &parsed.body)).await?;
    fire_on_truncate(session, &due, Timing::Before).await?;
    let before = if is_temporary(&parsed.body) { Some(session.snapshot().await?) } else { None };
    let parsed = Box::pin(with_prepared_query(session, parsed)).await?;
    let advance = session.limits().guard(pin!(change_until_settled(session, &parsed))).await?;
    if let Some(before) = before {
        note_on_commit(session, &parsed.body, &before).await?;
    }
    fire_on_truncate(session, &due, Timing::After).await?;
    Ok(advance)
}

pub(super) async fn change_until_settled(session: &mut Session, parsed: &Parsed) -> Result<Advance> {
    let (mut attempt, constants) = (0, session.programs.constants.take());
    loop {
        match try_change(session, parsed, constants.clone()).await? {
            Done::Yes(rows, tag) => return Ok(Advance::Finished(rows, run_sequels(session).await?.unwrap_or(tag))),
            Done::Overtaken(_) if attempt < ATTEMPTS_MAX => attempt += 1,
            Done::Overtaken(error) => return Err(error),
        }
    }
}

/// Runs what a schema change has left to the session. Returns the command tag, if that changes it.
fn run_sequels(session: &mut Session) -> base::BoxFuture<'_, Result<Option<String>>> {
    Box::pin(async move {
        let mut tag = None;
        for sequel in std::mem::take(&mut session.transaction().ok_or_else(failed_block)?.changes.sequels) {
            match sequel {
                ddl::Sequel::Fill(text, constants) => {
                    tag = Some(format!("SELECT {}", run_text(session, &text, &constants.unwrap_or_default()).await?))
                }
                ddl::Sequel::Refresh { text, owner, is_new } => {
                    let count = run_refresh(session, &owner, &text).await?;
                    tag = is_new.then(|| format!("SELECT {count}"));
                }
            }
        }
        Ok(tag)
    })
}

/// Runs the statement on the newest catalog. If it is overtaken, nothing is left of it but its locks.
async fn try_change(session: &mut Session, parsed: &Parsed, constants: Option<Arc<Constants>>) -> Result<Done> {
    let database = Arc::clone(&session.database);
    let canceller = session.activity.canceller.clone();
    let fills_later = matches!(session.job, Later::Perhaps);
    let Some(transaction) = session.transaction() else { return Err(failed_block()) };
    transaction.changes.fills_later = fills_later;
    if ddl::changes_catalog(&parsed.body) {
        database.catalog.catch_up(&mut transaction.txn).await?;
    }
    let mut environment = session.environment().await?;
    let catalog = session.snapshot().await?;
    let mut notices = Vec::new();
    let Some(transaction) = session.transaction() else { return Err(failed_block()) };
    let as_of = transaction.txn.stamp().await?;
    // Functions that it calls see the catalog as it was before.
    let (start, mut changes) = (transaction.txn.savepoint(), transaction.changes.clone());
    let done = {
        let mut lent = Lent::for_schema_change(session)?;
        let (txn, mut host) = lent.parts();
        let mut change = SchemaChange::new(
            &database,
            (txn, &mut changes),
            (as_of, start),
            (&mut environment, &mut host),
            (&mut notices, &canceller),
            &parsed.source,
        );
        change.constants = constants;
        change.run(&parsed.body).await
    };
    let Some(transaction) = session.transaction() else { return Err(failed_block()) };
    transaction.forget_catalog();
    match done {
        Ok(Done::Overtaken(_)) => {
            transaction.txn.undo_writes(start);
            transaction.txn.release(start);
        }
        // What it had to say of its failure counts as well.
        _ => {
            transaction.changes = changes;
            session.notices.extend(notices, &session.variables.settings);
        }
    }
    if let Ok(Done::Yes(..)) = done {
        check_not_in_use(session, ddl::tag(&parsed.body), &catalog).await?;
    }
    done
}

/// Fails with 55006 if `command` has changed a table that a running plan or an open cursor still knows as it was `before`.
async fn check_not_in_use(session: &mut Session, command: &str, before: &Snapshot) -> Result<()> {
    let mut in_use = session.programs.in_use.clone();
    let cursors = session.transaction().into_iter().flat_map(|transaction| transaction.cursors.values());
    in_use.extend(cursors.flat_map(|cursor| cursor.relations()));
    let reshapes =
        ["ALTER TABLE", "CREATE INDEX", "DROP", "TRUNCATE", "REFRESH"].iter().any(|start| command.starts_with(start));
    if in_use.is_empty() || !reshapes {
        return Ok(());
    }
    let after = session.snapshot().await?;
    let mut tables =
        in_use.iter().filter_map(|oid| before.get(TableId(*oid))).filter(|relation| relation.table().is_some());
    let Some(table) = tables.find(|table| after.get(table.id).is_none_or(|now| now.version != table.version)) else {
        return Ok(());
    };
    let message =
        format!("cannot {command} \"{}\" because it is being used by active queries in this session", table.name);
    Err(SqlError::new(SqlState("55006"), message))
}
