//! SQL: from text to rows, on top of one transaction interface.
//!
//! Life of a statement:
//!
//! 1. [`session::Session::parse`] splits the text into statements (`parse`, on `sqlparser` with our own dialect).
//! 2. [`session::Session::prepare`] binds names and types against the catalog (`bind`), giving a [`plan::Plan`].
//! 3. `optimize` rewrites it as a logical plan and chooses a physical one by cost; `plan::display` shows it (EXPLAIN and golden files).
//! 4. [`session::Session::execute`] runs it (`exec`) over `txn::Txn`; rows come in batches. Schema changes go to
//!    `ddl`.
//! 5. Outside a transaction block the session commits, retrying the statement where nothing has left yet.
//!
//! Modules lie on floors and name only their own floor and those below (`FLOORS` in `xtask/src/tidy/floors.rs`).
//!
//! **Invariant**: sees storage through `txn::Txn` only; no wire, no runtime, no clock but `base::Runtime`.

mod access;
pub mod backup;
pub mod bind;
pub mod catalog;
mod changes;
pub mod copy;
mod ddl;
pub mod encode;
mod environment;
pub mod error;
pub mod exec;
pub mod expr;
mod interrupt;
mod names;
pub mod optimize;
pub mod parse;
pub mod plan;
pub mod plpgsql;
mod posix;
pub mod pushdown;
pub mod scratch;
mod search;
pub mod security;
pub mod session;
pub mod settings;
mod shared;
pub mod stack;
pub mod types;
pub mod vector;
mod views;

pub use error::{Result, SqlError, SqlState};
pub use names::truncate_name;
pub use session::{Database, Session};
pub use types::{DataType, Row, Value};
