//! A panic while a request is evaluated is the answer to that request, and to no other.
//!
//! An evaluation changes nothing that outlives it but the evaluator's own state, which is volatile: what it would write is in a
//! batch that was never proposed. So after a panic that state is thrown away, as at a change of leader, and the same leader
//! begins anew with a fresh low-water mark. Requests in any other stage, their latches and their proposals do not notice.
//! Panics elsewhere (Raft, application) end the node: what they leave behind is in no known state.

use std::panic::{AssertUnwindSafe, catch_unwind};

use crate::error::{Error, Result};

/// A call of the evaluator that changes nothing: a panic refuses the command.
pub(crate) fn refusing<T>(work: impl FnOnce() -> Result<T>) -> Result<T> {
    attempt(work).unwrap_or_else(|| Err(refusal()))
}

/// `None`: it panicked.
pub(super) fn attempt<T>(work: impl FnOnce() -> Result<T>) -> Option<Result<T>> {
    catch_unwind(AssertUnwindSafe(work)).ok()
}

pub(super) fn refusal() -> Error {
    Error::Refused("the evaluation has panicked; see the log of the node".into())
}
