//! Transaction blocks: BEGIN, COMMIT, ROLLBACK and savepoints.

use sqlparser::ast::Statement as Ast;

use super::{
    Ending, Session, Statement,
    admission::admit,
    constraints::set_constraints,
    modes::{apply_modes, begin_implicit_block, mirror_characteristics, set_default_modes, set_transaction},
    repeat::{begin_attempts, recover},
    state::{Failed, State, Transaction, failed_block},
    temporary::prepare_commit,
    transcript::{Request, Transcript},
};
use crate::{
    error::{Result, SqlError, SqlState},
    names::fold,
    parse::{Body, Mode, OwnStatement, TransactionStatement},
};

async fn transaction_statement(
    session: &mut Session,
    statement: &TransactionStatement,
    ending: Ending,
) -> Result<String> {
    if let TransactionStatement::Begin { start, modes } = statement {
        return begin_block(session, *start, modes).await;
    }
    if matches!(session.state, State::Failed(_)) {
        return Err(failed_block());
    }
    if ending == Ending::More {
        begin_implicit_block(session);
    }
    match statement {
        TransactionStatement::Set(modes) => set_transaction(session, modes).await?,
        TransactionStatement::SetDefaults(modes) => set_default_modes(session, modes)?,
        TransactionStatement::Constraints { names, deferred } => {
            set_constraints(session, names.as_deref(), *deferred).await?;
            return Ok("SET CONSTRAINTS".to_owned());
        }
        TransactionStatement::Begin { .. } => {}
    }
    Ok("SET".to_owned())
}

/// BEGIN; the tag.
async fn begin_block(session: &mut Session, start: bool, modes: &[Mode]) -> Result<String> {
    let was_open = matches!(session.state, State::Open(_));
    match std::mem::replace(&mut session.state, State::Idle) {
        State::Idle => {
            let ticket = admit(session).await?;
            let mut transaction = session.new_transaction();
            transaction.ticket = ticket;
            open_block(session, transaction);
        }
        // What the pipeline has done so far becomes part of the block.
        State::Implicit(transaction) => open_block(session, transaction),
        State::Open(transaction) => {
            session.state = State::Open(transaction);
            let message = "there is already a transaction in progress";
            session.notices.warn(SqlState::ACTIVE_SQL_TRANSACTION, message);
        }
        State::Failed(failed) => {
            session.state = State::Failed(failed);
            return Err(failed_block());
        }
    }
    if let Err(error) = apply_modes(session, modes).await {
        // No block has begun: the error ends the transaction as it ends any implicit one.
        session.state = match std::mem::replace(&mut session.state, State::Idle) {
            State::Open(transaction) if !was_open => State::Implicit(transaction),
            state => state,
        };
        return Err(error);
    }
    Ok(if start { "START TRANSACTION" } else { "BEGIN" }.to_owned())
}

/// Fails with 25P01 unless the statement runs in a block, or in the implicit one of a text with several statements.
pub(super) fn require_block(session: &Session, statement: &Statement, command: &str) -> Result<()> {
    let is_in_block = matches!(session.state, State::Open(_)) || statement.is_among_others;
    if is_in_block { Ok(()) } else { Err(outside_block(command)) }
}

/// From now on the client speaks with the transaction, and what is said is written down.
fn open_block(session: &mut Session, mut transaction: Box<Transaction>) {
    transaction.transcript = if transaction.handed_out {
        Transcript::impossible("what was answered before BEGIN")
    } else {
        Transcript::new(&session.database.memory, !session.variables.settings.frequent().retries_transactions)
    };
    session.state = State::Open(transaction);
}

/// Runs a statement of `Class::Control`; the tag.
pub(super) async fn control(session: &mut Session, body: &Body, ending: Ending) -> Result<String> {
    let syntax = match body {
        Body::Sql(syntax) => &**syntax,
        Body::Own(own) => {
            let OwnStatement::Transaction(statement) = &**own else {
                return Err(SqlError::internal("not a statement of transaction control"));
            };
            return transaction_statement(session, statement, ending).await;
        }
        Body::SplitAt { .. } | Body::Empty => {
            return Err(SqlError::internal("not a statement of transaction control"));
        }
    };
    match syntax {
        Ast::Commit { chain, .. } => end_block(session, true, *chain).await,
        Ast::Rollback { chain, savepoint: None } => end_block(session, false, *chain).await,
        Ast::Rollback { savepoint: Some(name), .. } => {
            rollback_to(session, &fold(name))?;
            Ok("ROLLBACK".to_owned())
        }
        Ast::Savepoint { name } => {
            let settings = session.variables.settings.mark();
            match &mut session.state {
                State::Open(transaction) => {
                    // What is buffered now outlasts any error.
                    transaction.account_writes(&session.database)?;
                    transaction.set_savepoint(&fold(name), settings, &session.activity);
                    session.note(|| Request::Savepoint(fold(name)));
                    Ok("SAVEPOINT".to_owned())
                }
                State::Failed(_) => Err(failed_block()),
                _ => Err(outside_block("SAVEPOINT")),
            }
        }
        Ast::ReleaseSavepoint { name } => match &mut session.state {
            State::Open(transaction) => {
                if transaction.release(&fold(name)) {
                    session.resources.portals.release(session.state.savepoints());
                    mirror_characteristics(session);
                    session.note(|| Request::Release(fold(name)));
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
async fn end_block(session: &mut Session, commit: bool, chain: bool) -> Result<String> {
    if chain && matches!(session.state, State::Idle | State::Implicit(_)) {
        return Err(outside_block(if commit { "COMMIT AND CHAIN" } else { "ROLLBACK AND CHAIN" }));
    }
    session.resources.portals.clear();
    let (tag, characteristics) = match std::mem::replace(&mut session.state, State::Idle) {
        State::Idle => {
            session.notices.warn(SqlState::NO_ACTIVE_SQL_TRANSACTION, "there is no transaction in progress");
            return Ok(if commit { "COMMIT" } else { "ROLLBACK" }.to_owned());
        }
        State::Implicit(transaction) => {
            session.notices.warn(SqlState::NO_ACTIVE_SQL_TRANSACTION, "there is no transaction in progress");
            session.state = State::Implicit(transaction);
            if commit {
                session.commit_implicit().await?;
            }
            session.end_silently().await;
            return Ok(if commit { "COMMIT" } else { "ROLLBACK" }.to_owned());
        }
        State::Open(transaction) => {
            let characteristics = transaction.characteristics;
            session.state = State::Open(transaction);
            (end(session, commit).await?, characteristics)
        }
        State::Failed(Failed { transaction, settings, characteristics, .. }) => {
            session.variables.settings.return_to(settings);
            if let Some(transaction) = transaction {
                transaction.txn.rollback().await;
            }
            ("ROLLBACK".to_owned(), characteristics)
        }
    };
    if chain {
        let transaction = session.transaction_like(characteristics);
        open_block(session, transaction);
    }
    Ok(tag)
}

/// Ends the transaction that is open; the tag.
async fn end(session: &mut Session, commit: bool) -> Result<String> {
    if !commit {
        session.end_silently().await;
        return Ok("ROLLBACK".to_owned());
    }
    let mut attempts = begin_attempts(session);
    while let Err(error) = commit_block(session).await {
        if let Err(error) = recover(session, error, &mut attempts).await {
            session.end_silently().await;
            return Err(error);
        }
    }
    Ok("COMMIT".to_owned())
}

/// One attempt to commit the open block, which stays open after an error. Each attempt has its own deferred checks.
async fn commit_block(session: &mut Session) -> Result<()> {
    Box::pin(prepare_commit(session)).await?;
    let State::Open(transaction) = std::mem::replace(&mut session.state, State::Idle) else {
        return Err(SqlError::internal("COMMIT without a block"));
    };
    session.commit(transaction).await.map_err(|(error, transaction)| {
        session.state = State::Open(transaction);
        error
    })
}

fn rollback_to(session: &mut Session, name: &str) -> Result<()> {
    if matches!(&session.state, State::Failed(failed) if failed.is_lost) {
        let message = "could not return to the savepoint: a conflict has ended the whole transaction";
        return Err(
            SqlError::new(SqlState::SERIALIZATION_FAILURE, message).hint("The transaction might succeed if retried.")
        );
    }
    let keep_writes = session.database.options.faults.drop_savepoint_undo;
    let settings = match std::mem::replace(&mut session.state, State::Idle) {
        State::Open(mut transaction) => {
            let settings = transaction.rollback_to(name, keep_writes, &session.activity);
            session.state = State::Open(transaction);
            settings
        }
        State::Failed(Failed { transaction: Some(mut transaction), settings: before, characteristics, is_lost }) => {
            let settings = transaction.rollback_to(name, keep_writes, &session.activity);
            // Only a return that succeeds ends the failure.
            session.state = match settings {
                Some(_) => State::Open(transaction),
                None => {
                    State::Failed(Failed { transaction: Some(transaction), settings: before, characteristics, is_lost })
                }
            };
            settings
        }
        State::Failed(failed) => {
            session.state = State::Failed(failed);
            None
        }
        other => {
            session.state = other;
            return Err(outside_block("ROLLBACK TO SAVEPOINT"));
        }
    };
    let settings = settings.ok_or_else(|| no_savepoint(name))?;
    session.variables.settings.return_to(settings);
    mirror_characteristics(session);
    session.resources.portals.return_to(session.state.savepoints());
    session.note(|| Request::RollbackTo(name.to_owned()));
    Ok(())
}

pub(super) fn outside_block(command: &str) -> SqlError {
    let message = format!("{command} can only be used in transaction blocks");
    SqlError::new(SqlState::NO_ACTIVE_SQL_TRANSACTION, message)
}

fn no_savepoint(name: &str) -> SqlError {
    SqlError::new(SqlState::INVALID_SAVEPOINT, format!("savepoint \"{name}\" does not exist"))
}
