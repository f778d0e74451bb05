//! Keeps tokio's workers on different cores, without pinning them.
//!
//! Linux often wakes a worker on the core of another one, because the other cores are busy for some microseconds. The two then take turns
//! for milliseconds, beside an idle core. So a worker claims the core that it wakes on, and leaves it if another has claimed it.
//! Claims are hints: a wrong one costs a needless move. See `docs/decisions/2026-12-30-workers-keep-apart.md`.

use std::{
    cell::Cell,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use base::Monotonic;
use rustix::{
    process::getpid,
    thread::{CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity},
};
use storage::shell::monotonic_now;

/// With more cores the kernel is left alone: it has more idle ones to choose from, and nothing was measured there.
const CORES_MAX: usize = 4;
/// A claim ends after this time. Its thread may have been moved since, or have ceased to be a worker (`Runtime::run_long`).
const CLAIM_TIME: Duration = Duration::from_millis(100);
/// A move that takes longer has waited for another program's core. No other follows for so many times its length.
const SLOW_MOVE: Duration = Duration::from_millis(10);
const PAUSE_FACTOR: u32 = 100;

thread_local! {
    /// The core that this thread has claimed.
    static CLAIMED: Cell<Option<usize>> = const { Cell::new(None) };
}

/// Makes the workers of a runtime avoid each other's cores, if this process has few.
pub fn keep_apart(runtime: &mut tokio::runtime::Builder) {
    let cores = allowed_cores();
    if !(2..=CORES_MAX).contains(&cores.len()) {
        return;
    }
    let claims = Arc::new(Claims::new(&cores));
    let shared = Arc::clone(&claims);
    runtime.on_thread_unpark(move || CLAIMED.set(settle(&shared)));
    runtime.on_thread_park(move || {
        if let Some(core) = CLAIMED.take() {
            claims.release(core);
        }
    });
}

/// Claims a core for this thread, moves there if need be, and returns it.
fn settle(claims: &Claims) -> Option<usize> {
    let (here, began) = (sched_getcpu(), monotonic_now());
    let core = claims.claim(here, began)?;
    if core != here {
        if let Err(error) = move_to(core) {
            tracing::trace!(%error, core, "cannot move a worker");
        }
        claims.note_move(began, monotonic_now());
    }
    Some(core)
}

struct Claims {
    /// The number of each core, and the moment at which its claim ends.
    cores: Vec<(usize, AtomicU64)>,
    /// No core is claimed before this moment.
    paused_until: AtomicU64,
}

impl Claims {
    fn new(cores: &[usize]) -> Claims {
        Claims { cores: cores.iter().map(|core| (*core, AtomicU64::new(0))).collect(), paused_until: AtomicU64::new(0) }
    }

    /// Claims the `preferred` core, or else the next free one, and returns it. Returns `None` if the thread is to stay where it is, without a claim.
    fn claim(&self, preferred: usize, now: Monotonic) -> Option<usize> {
        if now.0 < self.paused_until.load(Ordering::Relaxed) {
            return None;
        }
        let (before, from) = self.cores.split_at(self.position(preferred)?);
        let renewed = |until: u64| (until <= now.0).then_some((now + CLAIM_TIME).0);
        let take = |until: &AtomicU64| until.fetch_update(Ordering::Relaxed, Ordering::Relaxed, renewed).is_ok();
        from.iter().chain(before).find(|(_, until)| take(until)).map(|(core, _)| *core)
    }

    fn note_move(&self, began: Monotonic, ended: Monotonic) {
        let took = ended.since(began);
        if took > SLOW_MOVE {
            self.paused_until.fetch_max((ended + took * PAUSE_FACTOR).0, Ordering::Relaxed);
        }
    }

    fn release(&self, core: usize) {
        if let Some(at) = self.position(core) {
            self.cores[at].1.store(0, Ordering::Relaxed);
        }
    }

    fn position(&self, core: usize) -> Option<usize> {
        self.cores.iter().position(|(known, _)| *known == core)
    }
}

/// Returns the cores that this thread may run on; none if they cannot be told.
fn allowed_cores() -> Vec<usize> {
    let allowed = sched_getaffinity(None).unwrap_or_default();
    (0..CpuSet::MAX_CPU).filter(|core| allowed.is_set(*core)).collect()
}

/// Moves this thread to a core, if it may still run there. Afterwards it may run wherever the main thread may.
///
/// The main thread never moves, and `taskset -a` changes it before the others. So a change that a move overwrites is found there.
fn move_to(core: usize) -> rustix::io::Result<()> {
    let of_process = || sched_getaffinity(Some(getpid()));
    let allowed = sched_getaffinity(None)?;
    if allowed.is_set(core) && allowed == of_process()? {
        visit(core, of_process)?;
    }
    Ok(())
}

/// Binds this thread to a core, and then to the `wanted` ones, until those have not changed meanwhile.
fn visit(core: usize, mut wanted: impl FnMut() -> rustix::io::Result<CpuSet>) -> rustix::io::Result<()> {
    let mut cores = only(core);
    loop {
        sched_setaffinity(None, &cores)?;
        if std::mem::replace(&mut cores, wanted()?) == cores {
            return Ok(());
        }
    }
}

fn only(core: usize) -> CpuSet {
    let mut set = CpuSet::new();
    set.set(core);
    set
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Monotonic = Monotonic(1);

    #[test]
    fn a_worker_leaves_only_a_claimed_core_and_only_for_a_free_one() {
        let claims = Claims::new(&[2, 5, 7]);
        assert_eq!(claims.claim(3, NOW), None);
        assert_eq!([5; 4].map(|core| claims.claim(core, NOW)), [Some(5), Some(7), Some(2), None]);
        claims.release(7);
        assert_eq!(claims.claim(2, NOW), Some(7));
    }

    #[test]
    fn a_claim_that_is_never_released_ends() {
        let claims = Claims::new(&[0, 1]);
        let moments = [NOW, NOW + CLAIM_TIME / 2, NOW + CLAIM_TIME];
        assert_eq!(moments.map(|now| claims.claim(0, now)), [Some(0), Some(1), Some(0)]);
    }

    #[test]
    fn only_a_slow_move_brings_a_pause() {
        let (claims, at) = (Claims::new(&[0, 1]), |millis| NOW + Duration::from_millis(millis));
        claims.note_move(NOW, at(1));
        assert_eq!(claims.claim(0, at(1)), Some(0));
        claims.note_move(NOW, at(50));
        assert_eq!([5000, 5050].map(|millis| claims.claim(1, at(millis))), [None, Some(1)]);
    }

    #[test]
    fn a_worker_that_wakes_on_a_claimed_core_runs_on_another() {
        let cores = allowed_cores();
        let has_left = |_: &u32| {
            let (claims, here) = (Claims::new(&cores), sched_getcpu());
            claims.claim(here, monotonic_now());
            settle(&claims).is_some_and(|core| core != here && core == sched_getcpu())
        };
        // The kernel may move it again at any time, but seldom does.
        assert!(cores.len() < 2 || (0..40).filter(has_left).count() > 20);
    }

    #[test]
    fn a_restriction_during_a_move_holds() {
        let moves = || {
            let cores = allowed_cores();
            let mut before = Some(sched_getaffinity(None));
            visit(cores[cores.len() - 1], || before.take().unwrap_or(Ok(only(cores[0])))).unwrap();
            assert_eq!(allowed_cores(), cores[..1]);
        };
        std::thread::spawn(moves).join().unwrap();
    }

    #[test]
    fn a_move_neither_pins_a_thread_nor_frees_a_pinned_one() {
        let moves = || {
            let cores = allowed_cores();
            let (first, last) = (cores[0], cores[cores.len() - 1]);
            move_to(last).unwrap();
            assert_eq!(allowed_cores(), cores);
            sched_setaffinity(None, &only(first)).unwrap();
            move_to(last).unwrap();
            assert_eq!(allowed_cores(), [first]);
        };
        std::thread::spawn(moves).join().unwrap();
    }
}
