//! The real world behind [`base::Runtime`]: tokio, the machine's clocks, the operating system's randomness.

use std::{
    cell::Cell,
    sync::{
        Once,
        atomic::{AtomicU32, Ordering},
    },
    thread,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use base::{BoxFuture, Monotonic, Runtime};
use rustix::time::{ClockId, clock_gettime};
use tokio::runtime::Handle;

/// A clock that goes on while the machine is suspended, as the clocks of the others do: a leader that wakes up finds its lease
/// over. `Instant` stands still on Linux meanwhile.
#[cfg(any(target_os = "linux", target_os = "android"))]
const CLOCK: ClockId = ClockId::Boottime;
#[cfg(not(any(target_os = "linux", target_os = "android")))]
const CLOCK: ClockId = ClockId::Monotonic;

/// The monotonic clock of this machine: time since it was started.
pub fn monotonic_now() -> Monotonic {
    let since_start = clock_gettime(CLOCK);
    // An hour ahead, so that subtracting a few seconds from an early moment does not hit zero.
    let seconds = since_start.tv_sec as u64 + 3600;
    Monotonic(seconds * 1_000_000_000 + since_start.tv_nsec as u64)
}

/// The time that this thread has worked. It stands still while others have the processor: what is bounded by it gets as far on a busy
/// machine as on an idle one.
///
/// That clock takes a system call. So for 100 µs after a reading the thread is taken to have worked all the time, and the answer may be
/// ahead by as much.
pub fn worked() -> Monotonic {
    const EXTRAPOLATED_MAX: Duration = Duration::from_micros(100);
    thread_local! {
        /// The last reading, and when it was made.
        static LAST: Cell<(Monotonic, Monotonic)> = const { Cell::new((Monotonic(0), Monotonic(0))) };
    }
    let ((worked, read_at), now) = (LAST.get(), monotonic_now());
    if now.since(read_at) < EXTRAPOLATED_MAX {
        return worked + now.since(read_at);
    }
    let worked = clock_gettime(ClockId::ThreadCPUTime);
    let worked = Monotonic(worked.tv_sec as u64 * 1_000_000_000 + worked.tv_nsec as u64);
    LAST.set((worked, now));
    worked
}

/// The wall clock in microseconds since 1970. It may jump.
#[allow(clippy::disallowed_methods)]
pub fn wall_micros() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_micros() as i64)
}

/// The wall clock in milliseconds since 1970.
pub fn wall_millis() -> u64 {
    (wall_micros() / 1000).max(0) as u64
}

/// From a cryptographic generator of this thread, which the operating system's randomness seeds: ids of transactions must never
/// meet, keys of cancel requests must not be guessed, and a system call for each would show.
pub fn random_u64() -> u64 {
    rand::random()
}

/// See [`Runtime::ticks`].
static TICKS: AtomicU32 = AtomicU32::new(0);
const TICK: Duration = Duration::from_millis(20);
/// The time that another thread gets to take over the tasks of a worker.
const HANDOVER: Duration = Duration::from_micros(200);

/// Has a thread count [`TICKS`] for as long as the process lives. A task could not: they matter when no task gets to run.
fn start_ticking() {
    static STARTED: Once = Once::new();
    let count = || {
        loop {
            thread::park_timeout(TICK);
            TICKS.fetch_add(1, Ordering::Relaxed);
        }
    };
    STARTED.call_once(|| {
        if let Err(error) = thread::Builder::new().name("ticks".into()).spawn(count) {
            tracing::warn!(%error, "without a thread that counts time, a long statement may hold up others");
        }
    });
}

/// [`base::Runtime`] on tokio.
#[derive(Clone, Debug)]
pub struct TokioRuntime {
    handle: Handle,
}

impl TokioRuntime {
    pub fn new(handle: Handle) -> TokioRuntime {
        start_ticking();
        TokioRuntime { handle }
    }
}

impl Runtime for TokioRuntime {
    fn now(&self) -> Monotonic {
        monotonic_now()
    }

    fn wall_micros(&self) -> i64 {
        wall_micros()
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        let _context = self.handle.enter();
        Box::pin(tokio::time::sleep(duration))
    }

    fn spawn(&self, task: BoxFuture<'static, ()>) {
        // Detached: a background task ends by itself.
        drop(self.handle.spawn(task));
    }

    /// Tokio's own, after which a worker looks at sockets and timers: a task that wakes itself would keep it from that.
    fn yield_now(&self) -> BoxFuture<'static, ()> {
        Box::pin(tokio::task::yield_now())
    }

    fn run_long(&self, work: &mut dyn FnMut()) {
        let flavor = tokio::runtime::Handle::try_current().map(|runtime| runtime.runtime_flavor());
        match flavor {
            Ok(tokio::runtime::RuntimeFlavor::MultiThread) => tokio::task::block_in_place(work),
            _ => work(),
        }
    }

    /// Tokio gives a worker's tasks back to it after [`Runtime::run_long`] only if no other thread has taken them meanwhile.
    #[expect(clippy::disallowed_methods, reason = "the thread has just offered its tasks to another")]
    fn step_aside(&self) {
        self.run_long(&mut || thread::sleep(HANDOVER));
    }

    fn ticks(&self) -> &'static AtomicU32 {
        &TICKS
    }

    fn random_u64(&self) -> u64 {
        random_u64()
    }
}
