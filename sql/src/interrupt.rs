//! How one long call ends early. Between steps of its work a statement gives way, and whoever polls it sees that it was
//! cancelled or has taken too long. A single call over a large value does not give way: it asks here, and leaves the thread to others.
//!
//! Nobody knows beforehand of all calls that take long, and a batch of rows has a thousand of them between two steps. So every call
//! asks here, and a statement that is found to have held its thread for a while leaves it to others as well.

use std::{
    cell::RefCell,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU32, Ordering},
    },
};

use base::{Monotonic, Runtime};

use crate::error::{Result, SqlError, SqlState};

/// Questions between two looks at the clock.
const STRIDE: u32 = 64;
/// So many of [`Runtime::ticks`] are long. One may pass during any work.
const LONG_TICKS: u32 = 2;

thread_local! {
    static CURRENT: RefCell<Option<Watch>> = const { RefCell::new(None) };
}

/// What may end the statement that a thread works on.
pub(crate) struct Watch {
    cancelled: Arc<AtomicBool>,
    deadline: Option<Monotonic>,
    runtime: Arc<dyn Runtime>,
    /// Since the statement got its thread, or last offered it to others.
    held: Stopwatch,
    asked: u32,
}

/// Tells whether work has taken long, without a look at the clock.
#[derive(Clone, Copy)]
pub(crate) struct Stopwatch {
    ticks: &'static AtomicU32,
    started: u32,
}

impl Stopwatch {
    fn start(ticks: &'static AtomicU32) -> Stopwatch {
        Stopwatch { ticks, started: ticks.load(Ordering::Relaxed) }
    }

    #[inline]
    pub fn is_long(&self) -> bool {
        self.ticks.load(Ordering::Relaxed).wrapping_sub(self.started) >= LONG_TICKS
    }
}

impl Watch {
    pub fn new(cancelled: Arc<AtomicBool>, deadline: Option<Monotonic>, runtime: Arc<dyn Runtime>) -> Watch {
        Watch { cancelled, deadline, held: Stopwatch::start(runtime.ticks()), runtime, asked: 0 }
    }

    /// Notes that the statement has got a thread. Returns what tells for how long it has had it.
    pub fn resume(&mut self) -> Stopwatch {
        self.held = Stopwatch::start(self.held.ticks);
        self.held
    }

    #[inline]
    fn check(&mut self) -> Result<()> {
        self.asked = self.asked.wrapping_add(1);
        let is_due = self.asked.is_multiple_of(STRIDE) || self.held.is_long() || self.cancelled.load(Ordering::Acquire);
        if is_due { self.look() } else { Ok(()) }
    }

    #[cold]
    fn look(&mut self) -> Result<()> {
        if self.cancelled.load(Ordering::Acquire) {
            return Err(cancelled("user request"));
        }
        if self.deadline.is_some_and(|deadline| self.runtime.now() >= deadline) {
            // Whoever takes this error for a failed attempt gets it again at the next question.
            self.asked = STRIDE - 1;
            return Err(cancelled("statement timeout"));
        }
        if self.held.is_long() {
            self.runtime.step_aside();
            self.resume();
        }
        Ok(())
    }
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
#[inline]
pub(crate) fn check() -> Result<()> {
    CURRENT.with_borrow_mut(|current| current.as_mut().map_or(Ok(()), Watch::check))
}

/// Makes a call, unless the statement is to end. Others who would wait for this thread get another one if it `is_long`.
#[inline]
pub(crate) fn call<T>(is_long: bool, mut work: impl FnMut() -> Result<T>) -> Result<T> {
    check()?;
    if is_long { run_long(&mut work) } else { work() }
}

/// Does long work, while others who would wait for this thread get another one.
#[cold]
pub(crate) fn run_long<T>(work: &mut dyn FnMut() -> T) -> T {
    match CURRENT.with_borrow(|current| Some(Arc::clone(&current.as_ref()?.runtime))) {
        Some(runtime) => base::runtime::run_long(&*runtime, work),
        None => work(),
    }
}

pub(crate) fn cancelled(reason: &str) -> SqlError {
    SqlError::new(SqlState::QUERY_CANCELED, format!("canceling statement due to {reason}"))
}
