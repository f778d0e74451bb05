//! How one long call ends early. Between steps of its work a statement gives way, and whoever polls it sees that it was
//! cancelled or has taken too long. A single call over a large value does not give way: it asks here, and leaves the thread to others.

use std::{
    cell::{Cell, RefCell},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use base::{Monotonic, Runtime};

use crate::error::{Result, SqlError, SqlState};

/// Questions between two looks at the clock.
const STRIDE: u32 = 64;

thread_local! {
    static CURRENT: RefCell<Option<Watch>> = const { RefCell::new(None) };
    static ASKED: Cell<u32> = const { Cell::new(0) };
}

/// What may end the statement that a thread works on.
pub(crate) struct Watch {
    pub cancelled: Arc<AtomicBool>,
    pub deadline: Option<Monotonic>,
    pub runtime: Arc<dyn Runtime>,
}

/// While it lives, the watch counts for this thread, and its place keeps the one that did before.
pub(crate) struct Watched<'w>(&'w mut Option<Watch>);

impl Watched<'_> {
    pub fn begin(watch: &mut Option<Watch>) -> Watched<'_> {
        exchange(watch);
        Watched(watch)
    }
}

impl Drop for Watched<'_> {
    fn drop(&mut self) {
        exchange(self.0);
    }
}

fn exchange(watch: &mut Option<Watch>) {
    CURRENT.with_borrow_mut(|current| std::mem::swap(current, watch));
}

/// 57014 when the statement that this thread works on is to end. Cheap: for loops whose length depends on a value.
pub(crate) fn check() -> Result<()> {
    CURRENT.with_borrow(|current| {
        let Some(watch) = current else { return Ok(()) };
        if watch.cancelled.load(Ordering::Acquire) {
            return Err(cancelled("user request"));
        }
        let asked = ASKED.get().wrapping_add(1);
        ASKED.set(asked);
        match &watch.deadline {
            Some(deadline) if asked.is_multiple_of(STRIDE) && watch.runtime.now() >= *deadline => {
                Err(cancelled("statement timeout"))
            }
            _ => Ok(()),
        }
    })
}

/// Makes a call. Others who would wait for this thread get another one if it `is_long`.
#[inline]
pub(crate) fn call<T>(is_long: bool, mut work: impl FnMut() -> Result<T>) -> Result<T> {
    if is_long { call_long(&mut work) } else { work() }
}

#[cold]
fn call_long<T>(work: &mut dyn FnMut() -> Result<T>) -> Result<T> {
    let Some(runtime) = CURRENT.with_borrow(|current| Some(Arc::clone(&current.as_ref()?.runtime))) else {
        return work();
    };
    let mut result = None;
    runtime.run_long(&mut || result = Some(work()));
    result.unwrap_or_else(work)
}

pub(crate) fn cancelled(reason: &str) -> SqlError {
    SqlError::new(SqlState::QUERY_CANCELED, format!("canceling statement due to {reason}"))
}
