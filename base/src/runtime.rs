//! How time, randomness and concurrency enter the async code of `txn` and `sql`: tokio implements this in the binary,
//! the simulated world in `jepsen`.

use std::{
    future::Future,
    pin::Pin,
    sync::atomic::AtomicU32,
    task::{Context, Poll},
    time::Duration,
};

use crate::time::Monotonic;

/// A future on the heap that may move between threads.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// The world as asynchronous code sees it.
pub trait Runtime: Send + Sync + 'static {
    /// The monotonic clock.
    fn now(&self) -> Monotonic;

    /// The wall clock, in microseconds since 1970. For people only (`now()`, logs): nothing correct may rest on it.
    fn wall_micros(&self) -> i64;

    /// Completes after `duration`.
    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()>;

    /// Runs a task in the background until it ends.
    fn spawn(&self, task: BoxFuture<'static, ()>);

    /// Gives way: completes when the other tasks that are ready have had a turn, and when input from outside was looked at.
    fn yield_now(&self) -> BoxFuture<'static, ()> {
        Box::pin(yield_now())
    }

    /// Runs work that takes long and cannot give way. Where tasks share this thread, they get another one meanwhile.
    fn run_long(&self, work: &mut dyn FnMut()) {
        work();
    }

    /// Gives the tasks that share this thread another one, until the task that runs gives way. For work that turns out to be long.
    fn step_aside(&self) {}

    /// A counter that goes up every few hundredths of a second, and wraps: a clock that is cheap enough to read before every call.
    /// It stands still where no time passes while a task runs.
    fn ticks(&self) -> &'static AtomicU32 {
        static STILL: AtomicU32 = AtomicU32::new(0);
        &STILL
    }

    /// 64 random bits; seeded in the simulator, from the operating system in production.
    fn random_u64(&self) -> u64;

    /// 128 random bits.
    fn random_u128(&self) -> u128 {
        (u128::from(self.random_u64()) << 64) | u128::from(self.random_u64())
    }
}

/// [`Runtime::run_long`] for work that has a result.
pub fn run_long<T>(runtime: &dyn Runtime, work: &mut dyn FnMut() -> T) -> T {
    let mut result = None;
    runtime.run_long(&mut || result = Some(work()));
    result.unwrap_or_else(work)
}

/// Goes to the end of the queue of ready tasks, without any runtime. Prefer [`Runtime::yield_now`].
pub fn yield_now() -> impl Future<Output = ()> + Send + 'static {
    YieldNow { yielded: false }
}

struct YieldNow {
    yielded: bool,
}

impl Future for YieldNow {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        if std::mem::replace(&mut self.yielded, true) {
            return Poll::Ready(());
        }
        context.waker().wake_by_ref();
        Poll::Pending
    }
}

/// Waits for `future` at most until `deadline`; `None` when the deadline came first.
pub async fn timeout_at<T>(
    runtime: &dyn Runtime,
    deadline: Monotonic,
    future: impl Future<Output = T> + Send,
) -> Option<T> {
    let left = deadline.since(runtime.now());
    futures::pin_mut!(future);
    match futures::future::select(future, runtime.sleep(left)).await {
        futures::future::Either::Left((value, _)) => Some(value),
        futures::future::Either::Right(_) => None,
    }
}
