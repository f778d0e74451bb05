//! The beginning and the end of a session's transactions.

use std::sync::Arc;

use super::{
    Session, Statement,
    job::Later,
    listing::report_idle,
    past::begin_in_the_past,
    state::{Failed, State, Transaction, failed_block},
    temporary::prepare_commit,
};
use crate::{
    error::{Result, SqlError},
    settings::Characteristics,
};

impl Session {
    /// The transaction that statements run in, if there is one.
    pub(super) fn transaction(&mut self) -> Option<&mut Transaction> {
        match &mut self.state {
            State::Implicit(transaction) | State::Open(transaction) => Some(transaction),
            State::Idle | State::Failed(_) => None,
        }
    }

    /// Begins the implicit transaction of a statement where none is open: in the past, if the statement says so.
    pub(super) async fn ensure_transaction_for(&mut self, statement: &Statement) -> Result<()> {
        if let Some(time) = &statement.parsed.as_of {
            return Box::pin(begin_in_the_past(self, time)).await;
        }
        self.ensure_transaction();
        Ok(())
    }

    /// Begins the implicit transaction where none is open.
    pub(super) fn ensure_transaction(&mut self) {
        if self.state.is_idle() {
            let transaction = self.new_transaction();
            self.state = State::Implicit(transaction);
        }
    }

    pub(super) fn new_transaction(&mut self) -> Box<Transaction> {
        let characteristics = self.variables.default_characteristics();
        self.transaction_like(characteristics)
    }

    pub(super) fn transaction_like(&mut self, characteristics: Characteristics) -> Box<Transaction> {
        self.serial += 1;
        self.resources.sequences.lock().transaction_number = None;
        self.resources.locks.end_transaction();
        let txn = self.database.client.begin_with(characteristics.level.isolation());
        self.activity.now.lock().transaction = Some(txn.id());
        self.variables.settings.mirror(characteristics);
        let mark = self.variables.settings.mark();
        Box::new(Transaction::new(txn, self.serial, mark, self.now_micros(), characteristics))
    }

    /// A statement that reads or writes the database begins, or is `preparing`: at READ COMMITTED at a time of its own.
    pub(super) fn begin_statement(&mut self, preparing: bool) -> Result<()> {
        let lock_timeout = self.variables.settings.frequent().lock_timeout;
        let in_block = matches!(self.state, State::Open(_));
        let transaction = self.transaction().ok_or_else(failed_block)?;
        transaction.begin_statement(preparing);
        transaction.txn.outlives_statement(in_block);
        transaction.txn.set_lock_timeout(lock_timeout);
        Ok(())
    }

    /// Commits the implicit transaction. Not cancelled half way: its outcome would be unknown.
    pub(super) async fn commit_implicit(&mut self) -> Result<()> {
        Box::pin(prepare_commit(self)).await?;
        match std::mem::replace(&mut self.state, State::Idle) {
            State::Implicit(transaction) => self.commit(transaction).await.map_err(|(error, transaction)| {
                self.variables.settings.return_to(transaction.settings);
                error
            }),
            other => {
                self.state = other;
                Ok(())
            }
        }
    }

    /// Commits. After an error there is what is needed to begin the transaction anew.
    pub(super) async fn commit(
        &mut self,
        transaction: Box<Transaction>,
    ) -> std::result::Result<(), (SqlError, Box<Transaction>)> {
        let mut transaction = *transaction;
        if let Err(error) = Box::pin(transaction.announce(&self.activity)).await {
            let next = self.database.client.begin_with(transaction.characteristics.level.isolation());
            std::mem::replace(&mut transaction.txn, next).rollback().await;
            return Err((error, Box::new(transaction)));
        }
        let wrote = !transaction.txn.is_read_only();
        let anticipated = self.channels.anticipate(&transaction.signals);
        match transaction.txn.commit().await {
            Ok(commit) => {
                if let Some(ticket) = transaction.ticket {
                    ticket.commit();
                }
                if wrote {
                    self.activity.now.lock().last_commit = Some(commit);
                }
                self.indelible += 1;
                self.resources.held.extend(transaction.cursors.into_iter().filter(|(_, cursor)| cursor.holds));
                self.variables.settings.end_local();
                if let Some(job) = transaction.changes.entered.clone() {
                    self.job = Later::Entered(job);
                }
                transaction.changes.after_commit(&self.database, commit.commit_ts).await;
                if transaction.signals.mark() > 0 {
                    Box::pin(self.channels.apply(&transaction.signals, &self.database)).await;
                }
                Ok(())
            }
            Err(error) => {
                self.channels.retract(&anticipated);
                transaction.txn = self.database.client.begin_with(transaction.characteristics.level.isolation());
                Err((error.into(), Box::new(transaction)))
            }
        }
    }

    /// The transaction has failed: it ends, or waits for a return to a savepoint.
    pub(super) async fn undo(&mut self) {
        self.variables.forget_pending_settings();
        match std::mem::replace(&mut self.state, State::Idle) {
            State::Idle => {}
            State::Implicit(transaction) => {
                self.variables.settings.return_to(transaction.settings.clone());
                transaction.txn.rollback().await;
            }
            State::Open(mut transaction) => {
                let (settings, characteristics) = (transaction.settings.clone(), transaction.characteristics);
                let is_lost = transaction.behind.is_some();
                let keep_writes = self.database.options.faults.drop_savepoint_undo;
                let transaction = if is_lost || !transaction.discard_failed_writes(keep_writes) {
                    // Nothing can bring it back: let its locks go now.
                    transaction.txn.rollback().await;
                    None
                } else {
                    Some(transaction)
                };
                self.state = State::Failed(Failed { transaction, is_lost, settings, characteristics });
            }
            State::Failed(failed) => self.state = State::Failed(failed),
        }
        self.finish_request().await;
    }

    /// The client is about to be answered: others see the session idle, and find the locks free that it has given up.
    pub(super) async fn finish_request(&mut self) {
        report_idle(self);
        let locks = Arc::clone(&self.resources.locks);
        locks.settle(self.transaction().map(|transaction| &mut transaction.txn)).await;
    }

    /// Rolls back whatever is open.
    pub(super) async fn end_silently(&mut self) {
        let (transaction, settings) = match std::mem::replace(&mut self.state, State::Idle) {
            State::Idle => return,
            State::Implicit(transaction) | State::Open(transaction) => {
                let settings = transaction.settings.clone();
                (Some(transaction), settings)
            }
            State::Failed(Failed { transaction, settings, .. }) => (transaction, settings),
        };
        self.variables.settings.return_to(settings);
        if let Some(transaction) = transaction {
            transaction.txn.rollback().await;
        }
    }
}
