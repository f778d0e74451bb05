//! What kind of statement something is, and the small ones that need no transaction.

use sqlparser::ast::{self, Statement as Ast};

use super::{
    Session,
    cursor::{close_cursor, cursor_columns},
    listen::Channels,
    set::{reset_variable, set_variable, show_all, show_variable},
    state::State,
    temporary::drop_temporary,
};
use crate::{
    error::{Result, SqlError, SqlState},
    names::fold,
    names::object_name,
    parse::{Body, OwnStatement},
    plan::OutputColumn,
    types::{DataType, Row},
};

/// How a statement is run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Class {
    /// Begins or ends transactions, or says what they are like.
    Control,
    /// Changes or shows the session only.
    Session,
    /// Reads or writes the database.
    Transactional,
}

pub(super) fn classify(body: &Body) -> Class {
    let syntax = match body {
        Body::Sql(syntax) => &**syntax,
        Body::Own(own) => {
            return match &**own {
                OwnStatement::Transaction(_) => Class::Control,
                OwnStatement::Maintenance { .. }
                | OwnStatement::DropAbsent(_)
                | OwnStatement::AlterSequence(_)
                | OwnStatement::UnloggedSequence(_)
                | OwnStatement::AlterIdentity(_)
                | OwnStatement::ConcurrentDrop(_)
                | OwnStatement::Materialized(_)
                | OwnStatement::TransferLeader { .. }
                | OwnStatement::CheckRange(_)
                | OwnStatement::AlterExtension { .. }
                | OwnStatement::Comment(_)
                | OwnStatement::Schema(_)
                | OwnStatement::Move { .. }
                | OwnStatement::Operation(_)
                | OwnStatement::Role(_)
                | OwnStatement::Type(_)
                | OwnStatement::Database(_)
                | OwnStatement::Publication(_)
                | OwnStatement::Routine(_) => Class::Transactional,
            };
        }
        Body::SplitAt { .. } | Body::Empty => return Class::Transactional,
    };
    match syntax {
        Ast::Commit { .. } | Ast::Rollback { .. } | Ast::Savepoint { .. } | Ast::ReleaseSavepoint { .. } => {
            Class::Control
        }
        Ast::Set(_)
        | Ast::Reset(_)
        | Ast::ShowVariable { .. }
        | Ast::ShowVariables { .. }
        | Ast::ShowStatus { .. }
        | Ast::Discard { .. }
        | Ast::Deallocate { .. }
        | Ast::Close { .. } => Class::Session,
        _ => Class::Transactional,
    }
}

/// Whether a failed block accepts the statement.
pub(super) fn ends_failed_block(syntax: &Ast) -> bool {
    matches!(syntax, Ast::Commit { .. } | Ast::Rollback { .. })
}

/// The columns of a statement that is not planned; `None`: no rows.
pub(super) fn utility_columns(session: &mut Session, syntax: &Ast) -> Result<Option<Vec<OutputColumn>>> {
    Ok(match syntax {
        Ast::ShowVariable { variable } => match &variable[..] {
            [all] if all.value.eq_ignore_ascii_case("all") => {
                Some(["name", "setting", "description"].map(text_column).to_vec())
            }
            _ => Some(vec![text_column(&super::set::shown_name(variable))]),
        },
        Ast::ShowVariables { .. } | Ast::ShowStatus { .. } => {
            Some(["name", "setting", "description"].map(text_column).to_vec())
        }
        Ast::Execute { name: Some(name), .. } => session.statements.named(&object_name(name)?.1)?.columns.clone(),
        Ast::Fetch { name, .. } => cursor_columns(session, &fold(name))?,
        _ => None,
    })
}

/// Runs a statement of [`Class::Session`].
pub(super) fn session_statement(session: &mut Session, syntax: &Ast) -> Result<(Vec<Row>, String)> {
    let tag = match syntax {
        Ast::Set(set) => {
            set_variable(session, set)?;
            "SET"
        }
        Ast::Reset(reset) => {
            reset_variable(session, reset)?;
            "RESET"
        }
        Ast::ShowVariable { variable } => return Ok((show_variable(session, variable)?, "SHOW".to_owned())),
        Ast::ShowVariables { .. } | Ast::ShowStatus { .. } => return Ok((show_all(session), "SHOW".to_owned())),
        Ast::Discard { object_type } => return Ok((Vec::new(), discard(session, *object_type)?)),
        Ast::Deallocate { name, .. } => {
            session.indelible += 1;
            session.statements.deallocate(name)?
        }
        Ast::Close { cursor } => return Ok((Vec::new(), close_cursor(session, cursor)?)),
        _ => return Err(SqlError::internal("not a statement of the session")),
    };
    Ok((Vec::new(), tag.to_owned()))
}

/// Releases the part of DISCARD that lies in the cluster: temporary tables and advisory locks. Does nothing within a transaction.
pub(super) async fn discard_in_cluster(session: &mut Session, what: ast::DiscardObject) {
    if session.state.is_idle() && matches!(what, ast::DiscardObject::ALL | ast::DiscardObject::TEMP) {
        drop_temporary(session).await;
    }
    if session.state.is_idle() && what == ast::DiscardObject::ALL {
        session.resources.locks.release_all().await;
    }
}

fn discard(session: &mut Session, what: ast::DiscardObject) -> Result<String> {
    session.indelible += 1;
    match what {
        ast::DiscardObject::ALL => {
            if matches!(session.state, State::Open(_)) {
                let message = "DISCARD ALL cannot run inside a transaction block";
                return Err(SqlError::new(SqlState::ACTIVE_SQL_TRANSACTION, message));
            }
            session.variables.reset_identity();
            session.variables.settings.reset_all();
            session.statements.deallocate_all();
            session.resources.held.clear();
            session.resources.portals.close_others();
            session.channels = Channels::default();
            session.statements.forget_plans();
            session.resources.sequences.lock().clear();
            Ok("DISCARD ALL".to_owned())
        }
        ast::DiscardObject::PLANS => {
            session.statements.forget_plans();
            Ok("DISCARD PLANS".to_owned())
        }
        ast::DiscardObject::SEQUENCES => {
            session.resources.sequences.lock().clear();
            Ok("DISCARD SEQUENCES".to_owned())
        }
        // Dropped before, outside of blocks.
        ast::DiscardObject::TEMP if session.resources.temporary.is_some() => {
            Err(SqlError::unsupported("DISCARD TEMP in a transaction block"))
        }
        ast::DiscardObject::TEMP => Ok("DISCARD TEMP".to_owned()),
    }
}

pub(super) fn text_column(name: &str) -> OutputColumn {
    OutputColumn { name: name.to_owned(), ty: DataType::TEXT, typmod: -1, origin: None, domain: None }
}
