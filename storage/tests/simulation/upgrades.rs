//! The simulation of [`super::moves`] while nodes get newer releases and go back to older ones. The world checks at every step that no
//! member runs with a binary that does not speak the version in use.

use std::time::Duration;

use storage::{Faults, MemberChange, Version};

use super::{Outcome, Run, assert_swapped, play, seeds};

#[test]
fn upgrades_under_random_faults_break_no_promise() {
    let mut joints = 0;
    for seed in seeds(8) {
        let outcome = simulate(seed, Faults::default());
        assert_eq!(outcome.problems, [""; 0], "seed {seed}");
        joints += outcome.joints;
    }
    assert_swapped(joints);
}

#[test]
fn finds_a_version_that_is_used_too_early() {
    let faults = Faults { raise_at_once: true, ..Faults::default() };
    let found = (1..=100).find_map(|seed| Some((seed, simulate(seed, faults).problems.into_iter().next()?)));
    println!("found with seed {found:?}");
    assert!(found.is_some_and(|(_, problem)| problem.contains("is in use")));
}

fn simulate(seed: u64, faults: Faults) -> Outcome {
    let founders = [3, 1, 3, 5][seed as usize % 4];
    play(Run::new(seed, founders, faults), Run::upgrade_or_reshape, Run::complete_upgrade)
}

impl Run {
    fn upgrade_or_reshape(&mut self) {
        match self.rng.below(12) {
            0..=1 => self.waver(),
            2 => self.ask(MemberChange::HoldVersion(true)),
            3 => {
                self.install_everywhere(self.next_version());
            }
            _ => self.reshape(),
        }
    }

    fn next_version(&self) -> Version {
        Version(self.world.members.cluster_version.required.0 + 1)
    }

    fn install_everywhere(&mut self, newest: Version) {
        for node in 1..=self.world.nodes.len() as u64 {
            if self.lost != Some(node) && self.world.nodes[&node].versions.newest != newest {
                self.world.install(node, newest);
                self.work_for(100);
            }
        }
    }

    /// All get the next release; at about the time of the first step one goes back, and is cut off.
    fn waver(&mut self) {
        self.calm();
        let (next, node, delay_ms) = (self.next_version(), self.any_node(), self.rng.between(5000, 8000));
        self.install_everywhere(next);
        for _ in 0..delay_ms / 500 {
            self.ask(MemberChange::HoldVersion(false));
            self.work_for(500);
        }
        if self.lost != Some(node) {
            self.world.isolate(node);
            self.world.install(node, Version(next.0 - 1));
            self.work_for(2000);
            self.world.install(node, next);
        }
    }

    /// When all members speak the next version and nobody holds it, the cluster must get there.
    fn complete_upgrade(&mut self) {
        self.make_whole();
        let next = self.next_version();
        for _ in 0..60 {
            self.install_everywhere(next);
            self.ask(MemberChange::HoldVersion(false));
            if self.world.run_until(Duration::from_secs(1), |world| world.members.cluster_version.active == next) {
                return;
            }
        }
        self.problems.push(format!("the cluster stays at {:?}", self.world.members.cluster_version));
    }
}
