//! What a transaction's changes ask for around its commit.

use std::sync::Arc;

use base::{TableId, Timestamp};
use txn::Txn;

use super::ChangeState;
use crate::{
    catalog::store,
    error::Result,
    security::audit,
    shared::{Database, analysis, placement::tell_soon},
};

impl ChangeState {
    /// What must precede the commit.
    pub async fn announce(&self, txn: &mut Txn) -> Result<()> {
        for record in &self.audit {
            audit::append(txn, record.clone()).await?;
        }
        if !self.changed.is_empty() || !self.own_sequences.is_empty() {
            store::open_fence(txn, &self.changed).await?;
        }
        Ok(())
    }

    /// Whether there is anything to announce.
    pub fn is_empty(&self) -> bool {
        self.changed.is_empty() && self.own_sequences.is_empty() && self.audit.is_empty()
    }

    /// What follows once the transaction has committed.
    pub async fn after_commit(&self, database: &Arc<Database>, commit_ts: Timestamp) {
        for sequence in &self.own_sequences {
            database.sequences.forget(*sequence).await;
        }
        database.end_sessions_of(&self.dropped_roles);
        if self.wishes.is_any {
            tell_soon(database);
        }
        self.statistics.publish(database, commit_ts).await;
        if let Some(own) = &self.own {
            let gone = self.changed.iter().filter(|oid| own.home_of(**oid).is_none()).map(|oid| TableId(*oid));
            let analysed: Vec<TableId> = gone.filter(|id| database.analyses.get(*id).is_some()).collect();
            if !analysed.is_empty() {
                analysis::stored::remove_soon(database, analysed);
            }
        }
    }
}
