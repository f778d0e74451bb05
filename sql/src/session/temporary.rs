//! Temporary tables. They lie in a schema of the session's own, which goes with the session. While there is one, the session holds its
//! lock: whoever can take that knows that the session's gateway has died, and clears the schema away.

use std::{collections::BTreeMap, sync::Arc};

use base::{BoxFuture, TableId};
use sqlparser::ast::{self, Statement as Ast};
use txn::{Isolation, LockMode, Txn, TxnClient, WaitPolicy};

use super::{Ending, Session, Startup, Step, change::change_until_settled, constraints::check_deferred};
use crate::{
    catalog::{Snapshot, databases::DatabaseInfo, snapshot::TEMPORARY, store},
    ddl::qualified,
    error::{Result, SqlError, SqlState},
    names::{TEMPORARY_PREFIX, fold, object_name, temporary_number},
    parse::{Body, OwnStatement, RoutineStatement, types::TypeStatement},
    shared::database::Database,
};

pub(super) struct Temporary {
    pub schema: String,
    /// Holds the lock.
    lock: Txn,
    /// What is to happen to a table with each commit.
    on_commit: BTreeMap<TableId, OnCommit>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum OnCommit {
    Drop,
    DeleteRows,
}

/// Before a statement that makes something temporary: there is a name for where it goes.
pub(super) async fn have_temporary_schema(session: &mut Session) -> Result<()> {
    if session.resources.temporary.is_some() {
        return Ok(());
    }
    let number = session.database.sequences.oid().await?;
    let Some(mut lock) = lock(&session.database.client, number, WaitPolicy::SkipLocked).await? else {
        return Err(SqlError::internal("somebody has this session's temporary schema"));
    };
    // Where it has expired, and the schema is still there, it is as good as before.
    lock.reclaim_after_crashes(store::temporary_key(number), Arc::new(|| ()));
    let schema = format!("{TEMPORARY_PREFIX}{number}");
    session.variables.set_temporary_schema(Some(schema.clone()));
    session.resources.temporary = Some(Temporary { schema, lock, on_commit: BTreeMap::new() });
    Ok(())
}

/// After `CREATE TEMPORARY TABLE`, which has found the catalog as it was `before`.
pub(super) async fn note_on_commit(session: &mut Session, body: &Body, before: &Snapshot) -> Result<()> {
    let Body::Sql(syntax) = body else { return Ok(()) };
    let Ast::CreateTable(create) = &**syntax else { return Ok(()) };
    let action = match create.on_commit {
        Some(ast::OnCommit::Drop) => OnCommit::Drop,
        Some(ast::OnCommit::DeleteRows) => OnCommit::DeleteRows,
        Some(ast::OnCommit::PreserveRows) | None => return Ok(()),
    };
    let (now, (_, name)) = (session.snapshot().await?, object_name(&create.name)?);
    let Some(temporary) = &mut session.resources.temporary else { return Ok(()) };
    let mut tables = now.relations().filter(|table| table.schema == temporary.schema && table.name == name);
    // IF NOT EXISTS leaves a table as it is.
    temporary.on_commit.extend(tables.find(|table| before.get(table.id).is_none()).map(|table| (table.id, action)));
    Ok(())
}

/// Before a commit: what is to be done to temporary tables with it, and what constraints have put off.
pub(super) async fn prepare_commit(session: &mut Session) -> Result<()> {
    check_deferred(session, None).await?;
    let actions = session.resources.temporary.as_ref().map(|temporary| temporary.on_commit.clone()).unwrap_or_default();
    if !actions.is_empty() && !session.transaction().is_none_or(|transaction| transaction.txn.is_read_only()) {
        empty_temporary(session, actions).await?;
    }
    Ok(())
}

fn empty_temporary(session: &mut Session, actions: BTreeMap<TableId, OnCommit>) -> BoxFuture<'_, Result<()>> {
    Box::pin(empty_temporary_tables(session, actions))
}

async fn empty_temporary_tables(session: &mut Session, actions: BTreeMap<TableId, OnCommit>) -> Result<()> {
    let snapshot = session.snapshot().await?;
    let Some(transaction) = session.transaction() else { return Ok(()) };
    let changes = transaction.changes.clone();
    if let Some(temporary) = &mut session.resources.temporary {
        // The entry of a table that is dropped now stays, since the commit may fail.
        temporary.on_commit.retain(|id, _| snapshot.get(*id).is_some() || changes.has_changed(id.0));
    }
    let tables = |wanted: OnCommit| {
        actions.iter().filter(move |(_, action)| **action == wanted).filter_map(|(id, _)| snapshot.get(*id))
    };
    for table in tables(OnCommit::DeleteRows) {
        if let Some(kept) = snapshot.referencing(table.id).iter().find(|other| !actions.contains_key(&other.id)) {
            let (kept, table) = (&kept.name, &table.name);
            return Err(SqlError::new(
                SqlState::FEATURE_NOT_SUPPORTED,
                "unsupported ON COMMIT and foreign key combination",
            )
            .detail(format!(
                "Table \"{kept}\" references \"{table}\", but they do not have the same ON COMMIT setting."
            )));
        }
    }
    for (action, verb) in [(OnCommit::Drop, "DROP TABLE"), (OnCommit::DeleteRows, "TRUNCATE")] {
        let names: Vec<String> = tables(action).map(|table| qualified(table)).collect();
        if names.is_empty() {
            continue;
        }
        let quiet = session.notices.mark();
        for parsed in crate::parse::parse(&format!("{verb} {} CASCADE", names.join(", ")))? {
            session.begin_statement(false)?;
            change_until_settled(session, &parsed).await?;
        }
        session.notices.return_to(quiet);
    }
    Ok(())
}

/// Drops what is temporary, outside of any transaction.
pub(super) async fn drop_temporary(session: &mut Session) {
    let Some(Temporary { schema, lock, .. }) = session.resources.temporary.take() else { return };
    session.variables.set_temporary_schema(None);
    if let Err(error) = drop_schema(&session.database, &session.activity.database, &schema).await {
        tracing::debug!(%error, schema, "will be dropped later");
    }
    lock.rollback().await;
}

/// Whether the statement makes something temporary.
pub(super) fn is_temporary(body: &Body) -> bool {
    let names_it = |name: &ast::ObjectName| matches!(&name.0[..], [schema, _] if schema.as_ident().is_some_and(|schema| fold(schema) == TEMPORARY));
    if let Body::Own(own) = body
        && let OwnStatement::Routine(statement) = &**own
        && let RoutineStatement::Create(create) = &**statement
    {
        return names_it(&create.name);
    }
    if let Body::Own(own) = body
        && let OwnStatement::Type(
            TypeStatement::CreateEnum { name, .. }
            | TypeStatement::CreateComposite { name, .. }
            | TypeStatement::CreateDomain { name, .. },
        ) = &**own
    {
        return names_it(name);
    }
    let Body::Sql(syntax) = body else { return false };
    match &**syntax {
        Ast::CreateTable(create) => create.temporary || names_it(&create.name),
        Ast::CreateView(create) => create.temporary || names_it(&create.name),
        Ast::CreateSequence { temporary, name, .. } => *temporary || names_it(name),
        _ => false,
    }
}

/// Drops the temporary schemas of sessions whose gateways have died.
pub(crate) async fn drop_orphans(database: &Arc<Database>) -> Result<()> {
    let Some(snapshot) = database.catalog.latest() else { return Ok(()) };
    for info in snapshot.databases.iter() {
        let view = database.catalog.seen_from(&snapshot, info)?;
        for schema in view.schemas() {
            let Some(number) = temporary_number(&schema.name) else { continue };
            if let Some(lock) = lock(&database.client, number, WaitPolicy::AfterGrace { skip_locked: true }).await? {
                let outcome = drop_schema(database, info, &schema.name).await;
                lock.rollback().await;
                outcome?;
            }
        }
    }
    Ok(())
}

/// `None`: somebody else has it.
async fn lock(client: &TxnClient, number: u32, wait: WaitPolicy) -> Result<Option<Txn>> {
    let mut txn = client.begin_with(Isolation::ReadCommitted);
    let key = store::temporary_key(number);
    let locked = txn.lock_latest(&[key], LockMode::Update, wait).await?;
    if locked.iter().all(|locked| locked.granted) {
        return Ok(Some(txn));
    }
    txn.rollback().await;
    Ok(None)
}

/// In a session of its own, which has the rights and none of the settings of the one that ends.
fn drop_schema<'a>(
    database: &'a Arc<Database>,
    place: &'a Arc<DatabaseInfo>,
    schema: &'a str,
) -> BoxFuture<'a, Result<()>> {
    Box::pin(async move {
        let mut session = Session::new(Arc::clone(database), Startup::of_system(Arc::clone(place)))?;
        run_to_end(&mut session, &format!("DROP SCHEMA IF EXISTS \"{schema}\" CASCADE")).await
    })
}

/// Runs a text of our own whose rows nobody wants.
async fn run_to_end(session: &mut Session, text: &str) -> Result<()> {
    for statement in session.parse(text)? {
        let prepared = session.prepare(&statement, &[]).await?;
        let mut portal = session.bind(&prepared, Vec::new())?;
        while !matches!(session.execute(&mut portal, 0, Ending::Commit).await?, Step::Complete(..) | Step::Empty) {}
    }
    Ok(())
}
