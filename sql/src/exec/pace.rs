//! How a statement gives way. Whatever operators do comes in steps (a row taken, a pair looked at), and [`Run::step`] stands
//! before each: when a slice of time is over it lets the other sessions run. That is also when a cancellation, a timeout and
//! the end of the client are noticed, by those who poll the statement.
//!
//! Operators need not remember it: rows come out of their inputs by `Input` only, which takes the steps. Loops that do more than
//! one thing for each row (pairs, frames, sorting) take steps of their own.

use std::time::Duration;

use base::Monotonic;

use super::Run;
use crate::error::Result;

/// After so long others have their turn.
const SLICE: Duration = Duration::from_millis(1);
/// Also after so many steps: where no clock runs, as in simulations.
const SLICE_STEPS: u32 = 10_000;
/// At most so many steps between two looks at the clock. One of them may take as long as a single expression can.
const STRIDE_MAX: u32 = 16;

/// The slice that is running.
#[derive(Debug, Default)]
pub(crate) struct Pace {
    /// Steps until the next look at the clock.
    left: u32,
    /// Steps between the last two looks.
    stride: u32,
    steps: u32,
    begun: Option<Monotonic>,
    looked: Option<Monotonic>,
}

impl Pace {
    /// As [`Run::step`], for work outside of plans.
    pub async fn step(&mut self, runtime: &dyn base::Runtime) {
        if let Some(left) = self.left.checked_sub(1) {
            self.left = left;
        } else if self.is_over(Some(runtime.now())) {
            runtime.yield_now().await;
            self.begin(Some(runtime.now()));
        }
    }

    /// A look at the clock: whether the slice is over.
    fn is_over(&mut self, now: Option<Monotonic>) -> bool {
        let since = |then: Option<Monotonic>| now.zip(then).map_or(Duration::ZERO, |(now, then)| now.since(then));
        self.steps += self.stride;
        // Rows that take long are watched closely.
        self.stride = if since(self.looked) > SLICE / 4 { 1 } else { (2 * self.stride).clamp(1, STRIDE_MAX) };
        self.left = self.stride;
        self.looked = now;
        self.begun = self.begun.or(now);
        since(self.begun) >= SLICE || self.steps >= SLICE_STEPS
    }

    fn begin(&mut self, now: Option<Monotonic>) {
        (self.steps, self.begun, self.looked) = (0, now, now);
    }
}

/// What long work asks before each of its steps, within a plan or outside of one.
pub(crate) trait Steps: Send {
    fn step(&mut self) -> impl Future<Output = Result<()>> + Send;
}

/// The steps of work outside of plans.
pub(crate) struct Paced<'r>(Pace, &'r dyn base::Runtime);

impl<'r> Paced<'r> {
    pub fn new(runtime: &'r dyn base::Runtime) -> Paced<'r> {
        Paced(Pace::default(), runtime)
    }
}

impl Steps for Paced<'_> {
    async fn step(&mut self) -> Result<()> {
        self.0.step(self.1).await;
        Ok(())
    }
}

impl Steps for Run<'_> {
    fn step(&mut self) -> impl Future<Output = Result<()>> + Send {
        Run::step(self)
    }
}

impl Run<'_> {
    /// Stands before each step of work.
    pub async fn step(&mut self) -> Result<()> {
        match self.state.pace.left.checked_sub(1) {
            Some(left) => {
                self.state.pace.left = left;
                Ok(())
            }
            None => self.look_up().await,
        }
    }

    /// Stands behind a loop over a batch, or before it. Such a loop is short, so each of its rows need not be a look at the clock.
    pub async fn steps(&mut self, rows: usize) -> Result<()> {
        let (pace, rows) = (&mut self.state.pace, u32::try_from(rows).unwrap_or(u32::MAX).clamp(1, SLICE_STEPS));
        if let Some(left) = pace.left.checked_sub(rows) {
            pace.left = left;
            return Ok(());
        }
        pace.steps += rows;
        self.look_up().await
    }

    async fn look_up(&mut self) -> Result<()> {
        self.check()?;
        self.txn.make_room().await?;
        let written = &mut self.state.written;
        written.memory.resize(self.txn.buffered_bytes().saturating_sub(written.before))?;
        let runtime = self.eval.runtime.as_deref();
        let now = || runtime.map(base::Runtime::now);
        if self.state.pace.is_over(now()) {
            match runtime {
                Some(runtime) => runtime.yield_now().await,
                None => base::runtime::yield_now().await,
            }
            self.state.pace.begin(now());
            self.check()?;
        }
        Ok(())
    }
}
