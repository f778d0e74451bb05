//! CREATE INDEX and ALTER TABLE, which outside a block leave the rows to a job and keep nobody from writing the table.

use std::{pin::pin, sync::Arc};

use sqlparser::ast;

use super::{Ending, Portal, Session, Step, state::State};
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

impl Session {
    pub(super) async fn change_with_job(
        &mut self,
        portal: &mut Portal,
        syntax: &ast::Statement,
        max_rows: usize,
        ending: Ending,
    ) -> Result<Step> {
        let alone = matches!(self.state, State::Idle) && ending == Ending::Commit;
        if matches!(syntax, ast::Statement::CreateIndex(create) if create.concurrently) && !alone {
            let message = "CREATE INDEX CONCURRENTLY cannot run inside a transaction block";
            return Err(SqlError::new(SqlState::ACTIVE_SQL_TRANSACTION, message));
        }
        // Several operations happen together or not at all.
        let is_one = !matches!(syntax, ast::Statement::AlterTable(alter) if alter.operations.len() > 1);
        self.job = if alone && is_one { Later::Perhaps } else { Later::Not };
        let outcome = self.run_transactional(portal, max_rows, ending).await;
        let Later::Entered(job) = std::mem::take(&mut self.job) else { return outcome };
        let step = outcome?;
        let canceller = self.activity.canceller.clone();
        let runtime = Arc::clone(&self.database.client.runtime);
        let database = Arc::clone(&self.database);
        let filled = canceller.guard(&runtime, self.statement_timeout(), pin!(job.run(&database))).await;
        if let Err(error) = filled {
            if let Err(error) = job.give_up(&database).await {
                tracing::warn!(%error, "a job that was not wanted any more is left to the background");
            }
            return Err(error);
        }
        Ok(step)
    }
}
