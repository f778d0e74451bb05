//! State that outlives a statement and lies below the session: what all sessions of a gateway share ([`Database`]), and the
//! handles that a session lends to its statements.

pub(crate) mod activity;
pub(crate) mod advisory;
pub(crate) mod analysis;
pub(crate) mod archive;
pub(crate) mod cache;
pub(crate) mod conflict_statistics;
pub(crate) mod continuous;
pub(crate) mod database;
pub(crate) mod garbage;
pub(crate) mod history;
pub(crate) mod holds;
pub(crate) mod load_control;
pub(crate) mod moment;
pub(crate) mod notification;
pub(crate) mod placement;
pub(crate) mod presence;
pub(crate) mod records;
pub(crate) mod sequence;
pub(crate) mod signals;
pub(crate) mod size;
pub(crate) mod slots;
pub(crate) mod statistics;

pub use self::{
    activity::Canceller,
    database::{Database, Faults, Options},
};
