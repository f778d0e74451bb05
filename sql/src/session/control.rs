//! Transaction blocks: BEGIN, COMMIT, ROLLBACK and savepoints.

use sqlparser::ast::Statement as Ast;

use super::{
    Session,
    prepare::failed_block,
    state::{Failed, State, Transaction},
    transcript::{Request, Transcript},
};
use crate::{
    error::{Result, SqlError, SqlState},
    names::fold,
    parse::{Body, Mode, OwnStatement, TransactionStatement},
};

impl Session {
    async fn transaction_statement(&mut self, statement: &TransactionStatement) -> Result<String> {
        if let TransactionStatement::Begin { start, modes } = statement {
            return self.begin_block(*start, modes).await;
        }
        if matches!(self.state, State::Failed(_)) {
            return Err(failed_block());
        }
        match statement {
            TransactionStatement::Set(modes) => self.set_transaction(modes).await?,
            TransactionStatement::SetDefaults(modes) => self.set_default_modes(modes)?,
            TransactionStatement::Constraints { names, deferred } => {
                self.set_constraints(names.as_deref(), *deferred).await?;
                return Ok("SET CONSTRAINTS".to_owned());
            }
            TransactionStatement::Begin { .. } => {}
        }
        Ok("SET".to_owned())
    }

    /// BEGIN; the tag.
    async fn begin_block(&mut self, start: bool, modes: &[Mode]) -> Result<String> {
        let mut begun = false;
        match std::mem::replace(&mut self.state, State::Idle) {
            State::Idle => {
                let transaction = self.new_transaction();
                self.open_block(transaction);
                begun = true;
            }
            // What the pipeline has done so far becomes part of the block.
            State::Implicit(transaction) => self.open_block(transaction),
            State::Open(transaction) => {
                self.state = State::Open(transaction);
                let message = "there is already a transaction in progress";
                self.notice("WARNING", SqlState::ACTIVE_SQL_TRANSACTION, message);
            }
            State::Failed(failed) => {
                self.state = State::Failed(failed);
                return Err(failed_block());
            }
        }
        if let Err(error) = self.apply_modes(modes).await {
            if begun {
                self.state = State::Idle;
            }
            return Err(error);
        }
        Ok(if start { "START TRANSACTION" } else { "BEGIN" }.to_owned())
    }

    /// From now on the client speaks with the transaction, and what is said is written down.
    fn open_block(&mut self, mut transaction: Box<Transaction>) {
        transaction.transcript = if transaction.handed_out {
            Transcript::impossible("what was answered before BEGIN")
        } else {
            Transcript::new(&self.database.memory, !self.settings.is_on("locus.retry_transactions"))
        };
        self.state = State::Open(transaction);
    }

    /// Runs a statement of `Class::Control`; the tag.
    pub(super) async fn control(&mut self, body: &Body) -> Result<String> {
        let syntax = match body {
            Body::Sql(syntax) => &**syntax,
            Body::Own(own) => {
                let OwnStatement::Transaction(statement) = &**own else {
                    return Err(SqlError::internal("not a statement of transaction control"));
                };
                return self.transaction_statement(statement).await;
            }
            Body::SplitAt { .. } | Body::Empty => {
                return Err(SqlError::internal("not a statement of transaction control"));
            }
        };
        match syntax {
            Ast::Commit { chain, .. } => self.end_block(true, *chain).await,
            Ast::Rollback { chain, savepoint: None } => self.end_block(false, *chain).await,
            Ast::Rollback { savepoint: Some(name), .. } => {
                self.rollback_to(&fold(name))?;
                Ok("ROLLBACK".to_owned())
            }
            Ast::Savepoint { name } => {
                let settings = self.settings.mark();
                match &mut self.state {
                    State::Open(transaction) => {
                        transaction.set_savepoint(&fold(name), settings);
                        self.note(|| Request::Savepoint(fold(name)));
                        Ok("SAVEPOINT".to_owned())
                    }
                    State::Failed(_) => Err(failed_block()),
                    _ => Err(outside_block("SAVEPOINT")),
                }
            }
            Ast::ReleaseSavepoint { name } => match &mut self.state {
                State::Open(transaction) => {
                    if transaction.release(&fold(name)) {
                        self.note(|| Request::Release(fold(name)));
                        Ok("RELEASE".to_owned())
                    } else {
                        Err(no_savepoint(&fold(name)))
                    }
                }
                State::Failed(_) => Err(failed_block()),
                _ => Err(outside_block("RELEASE SAVEPOINT")),
            },
            _ => Err(SqlError::internal("not a statement of transaction control")),
        }
    }

    /// COMMIT or ROLLBACK of whatever is open. With `chain` the next block begins at once, and is like this one.
    async fn end_block(&mut self, commit: bool, chain: bool) -> Result<String> {
        if chain && matches!(self.state, State::Idle | State::Implicit(_)) {
            return Err(outside_block(if commit { "COMMIT AND CHAIN" } else { "ROLLBACK AND CHAIN" }));
        }
        let (tag, characteristics) = match std::mem::replace(&mut self.state, State::Idle) {
            State::Idle => {
                self.notice("WARNING", SqlState::NO_ACTIVE_SQL_TRANSACTION, "there is no transaction in progress");
                return Ok(if commit { "COMMIT" } else { "ROLLBACK" }.to_owned());
            }
            State::Implicit(transaction) => {
                self.notice("WARNING", SqlState::NO_ACTIVE_SQL_TRANSACTION, "there is no transaction in progress");
                self.state = State::Implicit(transaction);
                if commit {
                    self.commit_implicit().await?;
                }
                self.end_silently().await;
                return Ok(if commit { "COMMIT" } else { "ROLLBACK" }.to_owned());
            }
            State::Open(transaction) => {
                let characteristics = transaction.characteristics;
                self.state = State::Open(transaction);
                (self.end(commit).await?, characteristics)
            }
            State::Failed(Failed { transaction, settings, characteristics, .. }) => {
                self.settings.return_to(settings);
                if let Some(transaction) = transaction {
                    transaction.txn.rollback().await;
                }
                ("ROLLBACK".to_owned(), characteristics)
            }
        };
        if chain {
            let transaction = self.transaction_like(characteristics);
            self.open_block(transaction);
        }
        Ok(tag)
    }

    /// Ends the transaction that is open; the tag.
    async fn end(&mut self, commit: bool) -> Result<String> {
        if !commit {
            self.end_silently().await;
            return Ok("ROLLBACK".to_owned());
        }
        let mut attempts = self.attempts();
        while let Err(error) = self.commit_block().await {
            if let Err(error) = self.recover(error, &mut attempts).await {
                self.end_silently().await;
                return Err(error);
            }
        }
        Ok("COMMIT".to_owned())
    }

    /// One attempt to commit the open block, which stays open after an error. Each attempt has its own deferred checks.
    async fn commit_block(&mut self) -> Result<()> {
        Box::pin(self.prepare_commit()).await?;
        let State::Open(transaction) = std::mem::replace(&mut self.state, State::Idle) else {
            return Err(SqlError::internal("COMMIT without a block"));
        };
        self.commit(transaction).await.map_err(|(error, transaction)| {
            self.state = State::Open(transaction);
            error
        })
    }

    fn rollback_to(&mut self, name: &str) -> Result<()> {
        if matches!(&self.state, State::Failed(failed) if failed.is_lost) {
            let message = "could not return to the savepoint: a conflict has ended the whole transaction";
            return Err(SqlError::new(SqlState::SERIALIZATION_FAILURE, message)
                .hint("The transaction might succeed if retried."));
        }
        let keep_writes = self.database.options.faults.drop_savepoint_undo;
        let settings = match std::mem::replace(&mut self.state, State::Idle) {
            State::Open(mut transaction) => {
                let settings = transaction.rollback_to(name, keep_writes);
                self.state = State::Open(transaction);
                settings
            }
            State::Failed(Failed {
                transaction: Some(mut transaction),
                settings: before,
                characteristics,
                is_lost,
            }) => {
                let settings = transaction.rollback_to(name, keep_writes);
                // Only a return that succeeds ends the failure.
                self.state = match settings {
                    Some(_) => State::Open(transaction),
                    None => State::Failed(Failed {
                        transaction: Some(transaction),
                        settings: before,
                        characteristics,
                        is_lost,
                    }),
                };
                settings
            }
            State::Failed(failed) => {
                self.state = State::Failed(failed);
                None
            }
            other => {
                self.state = other;
                return Err(outside_block("ROLLBACK TO SAVEPOINT"));
            }
        };
        let settings = settings.ok_or_else(|| no_savepoint(name))?;
        self.settings.return_to(settings);
        self.mirror_characteristics();
        self.note(|| Request::RollbackTo(name.to_owned()));
        Ok(())
    }
}

pub(super) fn outside_block(command: &str) -> SqlError {
    let message = format!("{command} can only be used in transaction blocks");
    SqlError::new(SqlState::NO_ACTIVE_SQL_TRANSACTION, message)
}

fn no_savepoint(name: &str) -> SqlError {
    SqlError::new(SqlState::INVALID_SAVEPOINT, format!("savepoint \"{name}\" does not exist"))
}
