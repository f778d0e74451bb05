use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use futures::{FutureExt, future::join_all};
use txn::testing::World;

use super::{
    search::{EXPIRY, LIMIT_MIN},
    *,
};

/// Runs a test in simulated time.
fn simulate<F: Future<Output: Send> + Send + 'static>(test: impl FnOnce(Arc<LoadControl>) -> F) -> F::Output {
    let mut world = World::real(1);
    let runtime = world.gateway(txn::Options::default()).1.runtime;
    world.block_on(test(LoadControl::new(runtime)))
}

/// Clients that never pause. A block takes `block_micros` on average, and longer where more than `capacity` are open.
#[derive(Clone, Copy)]
struct Load {
    clients: usize,
    capacity: u64,
    block_micros: u64,
    seconds: u64,
    /// The chance that one open block fails another.
    clashes_percent: u64,
}

const THRASHING: Load = Load { clients: 64, capacity: 5, block_micros: 10_000, seconds: 30, clashes_percent: 3 };

impl Load {
    /// Returns the number of commits. Without `patience` nobody waits.
    async fn run(self, control: &Arc<LoadControl>, patience: Duration) -> f64 {
        let runtime = &control.runtime;
        let (open, commits, end) =
            (AtomicU64::new(0), AtomicU64::new(0), runtime.now() + Duration::from_secs(self.seconds));
        let client = |_| async {
            while runtime.now() < end {
                let mut ticket = control.admit(Some(patience)).await;
                let sharing = self.capacity.max(open.fetch_add(1, Relaxed) + 1);
                runtime
                    .sleep(Duration::from_micros(
                        runtime.random_u64() % (2 * self.block_micros) * sharing / self.capacity,
                    ))
                    .await;
                if (1..open.fetch_sub(1, Relaxed)).any(|_| runtime.random_u64() % 100 < self.clashes_percent) {
                    ticket.note_conflict();
                } else {
                    commits.fetch_add(1, Relaxed);
                    ticket.commit();
                }
            }
        };
        join_all((0..self.clients).map(client)).await;
        assert_eq!(control.state.lock().running, 0);
        commits.into_inner() as f64
    }

    fn commits(self, patience: Duration) -> f64 {
        simulate(async move |control| self.run(&control, patience).await)
    }
}

/// Brings the limit down to its least, and takes all of its places.
async fn fill(control: &Arc<LoadControl>) -> Vec<Ticket> {
    while control.limit().is_none() {
        control.runtime.sleep(Duration::from_millis(1)).await;
        let failed = Outcome { had_conflict: true, is_committed: false };
        control.state.lock().search.record(failed, LIMIT_MIN + 1, control.runtime.now());
    }
    join_all((0..LIMIT_MIN).map(|_| control.admit(None))).await
}

async fn time_to_admit(control: &Arc<LoadControl>, patience: Option<Duration>) -> (Duration, Ticket) {
    let began = control.runtime.now();
    let ticket = control.admit(patience).await;
    (control.runtime.now().since(began), ticket)
}

#[test]
fn many_clients_commit_nearly_as_much_as_the_best_number() {
    let best = Load { clients: 5, ..THRASHING }.commits(Duration::ZERO);
    let [without, with] = [Duration::ZERO, WAIT_MAX].map(|patience| THRASHING.commits(patience) / best);
    assert!(without < 0.25 && with > 0.8, "{without} and {with}");
}

#[test]
fn little_is_lost_where_processors_are_idle() {
    let load = Load { clients: 16, capacity: 16, clashes_percent: 1, ..THRASHING };
    let share = load.commits(WAIT_MAX) / load.commits(Duration::ZERO);
    assert!(share > 0.95, "{share}");
}

#[test]
fn the_limit_ends_with_the_conflicts() {
    simulate(async |control| {
        THRASHING.run(&control, WAIT_MAX).await;
        assert!(control.limit().is_some());
        let calm = Load { clashes_percent: 0, ..THRASHING };
        calm.run(&control, WAIT_MAX).await;
        let queued = control.queued();
        calm.run(&control, WAIT_MAX).await;
        assert_eq!((control.limit(), control.queued()), (None, queued));
    });
}

#[test]
fn the_limit_of_other_work_is_soon_forgotten() {
    let slow = Load { clients: 32, capacity: 32, block_micros: 50_000, seconds: 5, clashes_percent: 1 };
    let commits = simulate(async move |control| {
        THRASHING.run(&control, WAIT_MAX).await;
        slow.run(&control, WAIT_MAX).await
    });
    let share = commits / slow.commits(Duration::ZERO);
    assert!(share > 0.75, "{share}");
}

#[test]
fn the_limit_ends_with_a_pause() {
    simulate(async |control| {
        let _idle = fill(&control).await;
        control.runtime.sleep(EXPIRY).await;
        assert_eq!(time_to_admit(&control, None).await.0, Duration::ZERO);
    });
}

#[test]
fn idle_blocks_hold_nobody_up_for_long() {
    simulate(async |control| {
        let _idle = fill(&control).await;
        assert_eq!(time_to_admit(&control, Some(STALL / 4)).await.0, STALL / 4);
        assert_eq!(time_to_admit(&control, None).await.0, STALL);
        assert_eq!(time_to_admit(&control, None).await.0, Duration::ZERO);
    });
}

#[test]
fn blocks_begin_in_order_and_by_their_deadline() {
    const BLOCK: Duration = Duration::from_millis(70);
    simulate(async |control| {
        let mut open = fill(&control).await;
        let block = |_| async {
            let (waited, _ticket) = time_to_admit(&control, None).await;
            control.runtime.sleep(BLOCK).await;
            waited
        };
        open.pop();
        let waits = join_all((0..20).map(block)).await;
        assert_eq!(waits, (0..20).map(|place| WAIT_MAX.min(BLOCK * place)).collect::<Vec<_>>());
    });
}

#[test]
fn a_cancelled_wait_keeps_no_place_even_if_its_turn_has_come() {
    simulate(async |control| {
        let mut open = fill(&control).await;
        let [mut first, mut second] = [(); 2].map(|()| control.admit(None).boxed());
        assert!((&mut first).now_or_never().is_none() && (&mut second).now_or_never().is_none());
        drop((first, open.pop(), second));
        open.push(control.admit(None).now_or_never().expect("a free place"));
        assert!(control.admit(None).now_or_never().is_none());
    });
}
