//! Room on the stack for what is done with a statement; see docs/decisions/2026-12-17-depth-of-statements.md.

use std::future::Future;

use base::BoxFuture;

/// What a call of a [`Session`](crate::Session) may need: the greatest depth of trees and plans, with the largest frames that any
/// walk over them has. Threads that run sessions should have a little more, so that nothing has to be allocated. It is address
/// space: memory is taken as far as it is used.
pub const BYTES: usize = if cfg!(debug_assertions) { 256 << 20 } else { 64 << 20 };

/// What one more call of a function of a user may need, and what is taken when there is less: seldom, where calls are deeply nested.
const CALL_BYTES: usize = BYTES / 16;
const MORE_BYTES: usize = BYTES / 4;

/// A call of a function, polled with room for it.
pub(crate) fn with_more<'a, T: 'a>(mut future: BoxFuture<'a, T>) -> BoxFuture<'a, T> {
    Box::pin(std::future::poll_fn(move |context| {
        stacker::maybe_grow(CALL_BYTES, MORE_BYTES, || future.as_mut().poll(context))
    }))
}

/// Runs something with [`BYTES`] of stack, however much of it is used already.
pub(crate) fn with_all<T>(work: impl FnOnce() -> T) -> T {
    // Most often there is nearly as much.
    stacker::maybe_grow(BYTES / 2, BYTES, work)
}

/// The same future, polled with at least [`BYTES`] of stack on whatever thread.
pub fn with_room<F: Future>(future: F) -> impl Future<Output = F::Output> {
    let mut future = Box::pin(future);
    std::future::poll_fn(move |context| stacker::maybe_grow(BYTES, BYTES, || future.as_mut().poll(context)))
}

/// What a walk over a value may need for one level of it, with all that it calls.
const LEVEL_BYTES: usize = 128 << 10;

/// Goes one level further down in a value that may have thousands of them, on whatever thread: where its stack ends, on another.
pub(crate) fn level<T>(walk: impl FnOnce() -> T) -> T {
    stacker::maybe_grow(LEVEL_BYTES, 1 << 20, walk)
}
