//! CREATE INDEX, which outside a block keeps nobody from writing the table.

use std::{pin::pin, sync::Arc};

use sqlparser::ast;

use super::{Ending, Portal, Session, Step, state::State};
use crate::{
    catalog::store::BuildId,
    ddl::build,
    error::{Result, SqlError, SqlState},
};

/// The index that a statement makes, if it may be filled after its transaction.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Later {
    #[default]
    Not,
    Perhaps,
    /// It was entered in the catalog, without entries.
    Entered(BuildId),
}

impl Session {
    pub(super) async fn create_index(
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
        self.index = if alone { Later::Perhaps } else { Later::Not };
        let outcome = self.run_transactional(portal, max_rows, ending).await;
        let index = std::mem::take(&mut self.index);
        let Later::Entered(id) = index else { return outcome };
        let step = outcome?;
        let canceller = self.activity.canceller.clone();
        let runtime = Arc::clone(&self.database.client.runtime);
        let database = Arc::clone(&self.database);
        let filled = canceller.guard(&runtime, self.statement_timeout(), pin!(build::fill(&database, id))).await;
        if let Err(error) = filled {
            if let Err(error) = build::give_up(&database, id).await {
                tracing::warn!(%error, "an index that was not wanted any more is left to be built in the background");
            }
            return Err(error);
        }
        Ok(step)
    }
}
