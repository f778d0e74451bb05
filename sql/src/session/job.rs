//! CREATE INDEX and ALTER TABLE, which outside a block leave the rows to a job and keep nobody from writing the table.

use std::{pin::pin, sync::Arc};

use sqlparser::ast;

use super::{Ending, Portal, Session, Step, run::run_transactional};
use crate::{
    ddl::job,
    error::{Result, SqlError, SqlState},
};

/// Whether a statement leaves a job to be done after its transaction.
#[derive(Default)]
pub(super) enum Later {
    #[default]
    Not,
    Perhaps,
    Entered(Arc<job::Job>),
}

pub(super) async fn change_with_job(
    session: &mut Session,
    portal: &mut Portal,
    syntax: &ast::Statement,
    max_rows: usize,
    ending: Ending,
) -> Result<Step> {
    let alone = session.state.is_idle() && ending == Ending::Commit;
    if matches!(syntax, ast::Statement::CreateIndex(create) if create.concurrently) && !alone {
        let message = "CREATE INDEX CONCURRENTLY cannot run inside a transaction block";
        return Err(SqlError::new(SqlState::ACTIVE_SQL_TRANSACTION, message));
    }
    // Several operations happen together or not at all.
    let is_one = !matches!(syntax, ast::Statement::AlterTable(alter) if alter.operations.len() > 1);
    session.job = if alone && is_one { Later::Perhaps } else { Later::Not };
    let outcome = run_transactional(session, portal, max_rows, ending).await;
    let Later::Entered(job) = std::mem::take(&mut session.job) else { return outcome };
    let step = outcome?;
    let limits = session.limits();
    let database = Arc::clone(&session.database);
    let filled = limits.guard(pin!(job.run(&database))).await;
    if let Err(error) = filled {
        if let Err(error) = job.give_up(&database).await {
            tracing::warn!(%error, "a job that was not wanted any more is left to the background");
        }
        return Err(error);
    }
    Ok(step)
}
