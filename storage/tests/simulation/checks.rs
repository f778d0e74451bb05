//! The same simulation while copies are compared all the time: no alarm without a cause, and what is planted is found and healed.

use std::time::Duration;

use base::RangeId;
use storage::{
    Faults,
    message::{ClientId, RequestBody},
};

use super::{KEYS, Run, count, key, leader_of, play, seeds};
use crate::world::{World, toy::Toy};

/// Any alarm stops the run.
#[test]
fn no_fault_raises_an_alarm() {
    for seed in seeds(12) {
        let nemesis: fn(&mut Run) = if seed % 2 == 0 { check_and::<true> } else { check_and::<false> };
        let outcome = play(checking(seed), nemesis, |run| {
            run.make_whole();
            // A check from before may wait ten seconds for a voter that has restarted.
            run.work_for(16_000);
            if run.world.fatal.is_empty() && count(&run.world, "checks_equal") == 0 {
                run.problems.push("no check has come to its end".into());
            }
        });
        assert!(outcome.problems.is_empty(), "seed {seed}: {:#?}", outcome.problems);
    }
}

/// One node gets a key that nobody reads or writes. At the end of every run the copies are compared byte for byte.
#[test]
fn silent_corruption_is_found_and_healed() {
    for seed in seeds(8) {
        let mut run = checking(seed);
        run.world.alarms = Some(Vec::new());
        run.work_for(3000);
        let (node, stray) = (run.any_node(), [&key(run.rng.below(KEYS))[..], b"stray"].concat());
        run.world.corrupt(node, &stray);
        let outcome = play(run, check_and::<false>, |run| {
            run.calm();
            run.work_for(12_000);
        });
        assert!(outcome.problems.is_empty(), "seed {seed}: {:#?}", outcome.problems);
    }
}

/// An ingested file is durable ahead of the applied index, so a replay shows a state that the range has never had.
#[test]
fn a_replayed_check_is_left_out() {
    for check_replays in [false, true] {
        let mut world = World::new(1, 3, |options| options.faults = Faults { check_replays, ..Faults::default() });
        world.alarms = Some(Vec::new());
        world.run(Duration::from_secs(2));
        let (range, leader) = leader_of(&world, "k");
        let follower = leader % 3 + 1;
        // The third keeps the check open.
        world.pause(follower % 3 + 1, 1500);
        let command = Toy::Ingest { key: "k".into() }.encode();
        for body in [RequestBody::Check { range }, RequestBody::Evaluate { range, epoch: 1, command }] {
            world.request(leader, ClientId(0), 0, 1000, body);
            world.run(Duration::from_millis(300));
        }
        world.crash(follower);
        world.start(follower);
        world.run(Duration::from_secs(5));
        assert_eq!(count(&world, "checks_repairing"), u64::from(check_replays));
        assert_eq!(count(&world, "checks_equal"), u64::from(!check_replays));
    }
}

/// A run whose nodes go through their ranges as fast as they can, in slices of one key.
fn checking(seed: u64) -> Run {
    let mut run = Run::new(seed, 3, Faults::default());
    (run.world.options.check_interval, run.world.options.check_slice_bytes) = (Some(Duration::from_millis(1)), 1);
    (1..=3).for_each(|node| run.world.crash(node));
    run.start_all();
    run
}

/// Asks for the check of some range, and lets a fault follow closely.
fn check_and<const MOVES: bool>(run: &mut Run) {
    let (range, pause_ms) = (RangeId(run.rng.between(1, 4)), run.rng.below(40));
    run.broadcast(&RequestBody::Check { range });
    run.work_for(pause_ms);
    if MOVES { run.reshape() } else { run.nemesis() }
}
