//! The same simulation while ranges are split and merged at the same few keys, and move.

use storage::{Faults, message::RequestBody};

use super::{KEYS, Outcome, Run, assert_swapped, key, play, seeds};

#[test]
fn merges_under_random_faults_break_no_promise() {
    let (mut merges, mut overtaken, mut joints) = (0, 0, 0);
    for seed in seeds(12) {
        let outcome = simulate(seed, Faults::default());
        assert!(outcome.problems.is_empty(), "seed {seed}: {:#?}", outcome.problems);
        merges += outcome.counted("merges");
        overtaken += outcome.counted("merges_overtaken");
        joints += outcome.joints;
    }
    assert_swapped(joints);
    println!("since their last starts nodes applied {merges} merges, and refused {overtaken} appends");
    assert!(merges > 0 || seeds(12).count() == 1, "nothing was merged");
}

#[test]
fn the_same_seed_takes_the_same_way() {
    assert_eq!(simulate(1, Faults::default()).trace, simulate(1, Faults::default()).trace);
}

#[test]
fn finds_a_key_lost_at_the_border() {
    let faults = Faults { lose_key_at_merge: true, ..Faults::default() };
    assert!((1..=10).any(|seed| !simulate(seed, faults).problems.is_empty()), "it stayed hidden");
}

fn simulate(seed: u64, faults: Faults) -> Outcome {
    let founders = [3, 5, 1, 3, 5][seed as usize % 5];
    play(Run::new(seed, founders, faults), Run::recut, Run::make_whole)
}

impl Run {
    fn recut(&mut self) {
        match self.rng.below(8) {
            0 => self.calm(),
            1..=2 => self.reshape(),
            3 => return self.fall_behind(),
            _ => {}
        }
        for _ in 0..self.rng.between(1, 12) {
            self.cut_and_join();
            if self.rng.chance(1, 10) && self.lost.is_none() {
                self.nemesis();
            }
        }
    }

    /// Asks about every other range to split or to merge.
    fn cut_and_join(&mut self) {
        for range in self.ranges() {
            let key = key(self.rng.below(KEYS));
            if self.rng.chance(1, 3) {
                self.broadcast(&RequestBody::Unsplit { range: range.id, epoch: range.epoch, span: range.span });
            } else if range.span.contains(&key) {
                self.broadcast(&RequestBody::Split { range: range.id, key });
            }
        }
        self.work_for(100);
    }

    /// Something happens to a node in the moment in which it sees a frozen range; the others go on.
    fn fall_behind(&mut self) {
        self.calm();
        self.cut_and_join();
        for _ in 0..100 {
            self.work();
            let holders = self.world.holders();
            if holders.values().flat_map(|holder| &holder.replicas).any(|replica| replica.is_frozen) {
                let node = self.any_node();
                match self.rng.below(3) {
                    0 => self.world.isolate(node),
                    1 => self.world.crash(node),
                    _ => self.nemesis(),
                }
                (0..15).for_each(|_| self.cut_and_join());
                return self.calm();
            }
        }
    }
}
