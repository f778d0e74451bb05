//! The PostgreSQL front end: from bytes of a client to calls of a [`sql::Session`] and back.
//!
//! Life of a message:
//!
//! 1. [`Gateway::serve`] accepts the connection, through the [`Lobby`]; `startup::open` answers requests for encryption and
//!    cancel requests; `sign_in` carries the conversation of an [`auth::Mechanism`], and `hashing` lets addresses take turns.
//! 2. `Connection::serve` takes the next message off `wire::Wire`, which frames and limits it; `message::ClientMessage`
//!    decodes it with every length checked.
//! 3. `simple` runs a text of statements, `extended` statements and portals by name, `copy` a COPY FROM STDIN, `replication` the
//!    commands of logical replication. All of them call the session through `Guard::drive`, which never drops a call half way and
//!    cancels it when the client vanishes; what takes long goes on in `turns`.
//! 4. `pipeline` keeps what has been handled since the client was told anything: where the cluster asks for it, and nothing
//!    has been sent yet, it is executed once more and the client never knows.
//! 5. `rows` writes values straight into the output buffer. It leaves at Sync, Flush, the end of a query, or when it is large:
//!    then a slow client holds back its own statement and nobody else's.
//!
//! Beside that, it brings what statements need of this machine: threads for passwords (`hashing`), temporary files (`scratch`).
//!
//! **Invariant**: knows messages and sockets, but not what a statement means. Nothing here decides about a transaction; an
//! error has its SQLSTATE before it comes here, except for errors of the wire itself.

mod admission;
mod cancel;
mod connection;
mod copy;
mod error;
mod extended;
mod hashing;
mod listener;
mod lobby;
mod message;
mod pipeline;
mod pulse;
mod replication;
mod rows;
mod scratch;
mod sign_in;
mod simple;
mod socket;
mod spans;
mod startup;
mod tls;
mod turns;
mod wire;

pub use hashing::HashingThreads;
pub use listener::{Gateway, Options};
pub use lobby::{Lobby, Stranger};
pub use scratch::TempDirectory;
pub use tls::Tls;
pub use wire::Io;
