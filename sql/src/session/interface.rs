//! What a session and its connection tell each other.

use std::sync::Arc;

use auth::privilege::RoleId;

use crate::{
    catalog::{
        DatabaseInfo,
        role::{BOOTSTRAP_OID, BOOTSTRAP_ROLE},
    },
    types::{ClientInfo, Row},
};

/// What the client said at start-up.
#[derive(Clone, Debug, Default)]
pub struct Startup {
    /// The role that has signed in, and its name.
    pub role: RoleId,
    pub user: String,
    /// What the role has entered (`Database::enter`).
    pub database: Arc<DatabaseInfo>,
    /// What sessions of the database, and of the role, begin with.
    pub defaults: Vec<(String, String)>,
    /// What the client asks for: `application_name`, `client_encoding`, `-c name=value` …
    pub settings: Vec<(String, String)>,
    /// 0: to be chosen by the session.
    pub backend_pid: i32,
    pub client: ClientInfo,
}

impl Startup {
    /// For a session without a client, in which a gateway does work of its own with all rights.
    pub(super) fn of_system(database: Arc<DatabaseInfo>) -> Startup {
        let client = ClientInfo { superuser: true, ..ClientInfo::default() };
        Startup { role: BOOTSTRAP_OID, user: BOOTSTRAP_ROLE.to_owned(), database, client, ..Startup::default() }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransactionStatus {
    Idle,
    Open,
    Failed,
}

/// See [`super::Session::may_repeat`].
#[derive(Clone, Copy, Debug)]
pub struct Progress {
    pub(super) idle: bool,
    pub(super) indelible: u64,
}

/// What an `execute` call brought.
#[derive(Debug)]
pub enum Step {
    /// Some rows; call again.
    Rows(Vec<Row>),
    /// The row limit of the call is reached and the portal is suspended; the last rows.
    Suspended(Vec<Row>),
    /// Done, with the last rows and the command tag (`SELECT 3`, `INSERT 0 1`, `CREATE TABLE`).
    Complete(Vec<Row>, String),
    /// An empty statement.
    Empty,
    /// COPY FROM STDIN: feed `Session::copy_data` and then `copy_done` / `copy_fail`.
    CopyIn {
        columns: usize,
        binary: bool,
    },
    /// COPY TO STDOUT begins: call again, each `CopyData` is one message's payload.
    CopyOut {
        columns: usize,
        binary: bool,
    },
    CopyData(Vec<bytes::Bytes>),
}

/// How a call of `execute` ends its implicit transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    /// Outside a block: run to the end, commit, then hand out rows and tag; retried inside where nothing was handed out.
    Commit,
    /// More statements of the same implicit transaction follow (pipeline, multi-statement text); `Session::sync` commits.
    More,
}
