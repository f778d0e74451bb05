//! The same simulation while nodes join, leave and die, policies change, and replicas move.

use std::time::Duration;

use base::{NodeId, RangeId, Span, Timestamp};
use storage::{
    Descriptor, Faults, MemberChange, MemberState, Policies, Policy,
    message::{ClientId, RequestBody},
    placement::{Move, Step},
    store::audit,
};

use super::{KEYS, Outcome, Run, assert_swapped, key, play, seeds, settled};

/// Nodes that are started in a run, but for those that the end needs.
const NODES_MAX: usize = 8;

#[test]
fn moves_under_random_faults_break_no_promise() {
    let (mut acknowledged, mut joints) = (0, 0);
    for seed in seeds(24) {
        let outcome = simulate(seed, Faults::default());
        assert!(outcome.problems.is_empty(), "seed {seed}: {:#?}", outcome.problems);
        acknowledged += outcome.acknowledged;
        joints += outcome.joints;
    }
    assert_swapped(joints);
    assert!(acknowledged > 100 * seeds(24).count() as u64, "only {acknowledged} operations succeeded");
}

/// It found that a power loss took a range back to two voters, after one of them was lost for good.
#[test]
fn a_promotion_outlasts_a_power_loss() {
    assert_eq!(simulate(293, Faults::default()).problems, [""; 0]);
}

#[test]
fn the_same_seed_takes_the_same_way() {
    for seed in [1, 2, 3] {
        assert_eq!(simulate(seed, Faults::default()).trace, simulate(seed, Faults::default()).trace, "seed {seed}");
    }
}

#[test]
fn finds_a_stale_configuration() {
    finds(Faults { stale_configuration: true, ..Faults::default() });
}

#[test]
fn finds_a_removed_replica_that_votes() {
    finds(Faults { removed_votes: true, ..Faults::default() });
}

fn finds(faults: Faults) {
    let found = (1..=100).find_map(|seed| Some((seed, simulate(seed, faults).problems.into_iter().next()?)));
    println!("found with seed {found:?}");
    assert!(found.is_some(), "{faults:?} stayed hidden");
}

fn simulate(seed: u64, faults: Faults) -> Outcome {
    let founders = [3, 1, 3, 5][seed as usize % 4];
    play(Run::new(seed, founders, faults), Run::reshape, Run::make_whole)
}

impl Run {
    pub(super) fn reshape(&mut self) {
        self.world.welcome(&self.world.members.clone());
        let node = NodeId(self.any_node());
        match self.rng.below(24) {
            0..=3 if self.world.members.nodes.len() < NODES_MAX => self.join(),
            4..=5 => self.ask(MemberChange::Decommission(node)),
            6 => self.ask(MemberChange::Drain(node)),
            7 => self.ask(MemberChange::Recommission(node)),
            8..=10 => self.storm(),
            11 => self.lose(node.0),
            12 => self.strand(),
            13 => self.wish(),
            _ => self.nemesis(),
        }
    }

    /// Sends a request to all nodes: only the right leader follows it.
    pub(super) fn broadcast(&mut self, body: &RequestBody) {
        for node in 1..=self.world.nodes.len() as u64 {
            self.world.request(node, ClientId(0), 0, 1000, body.clone());
        }
    }

    pub(super) fn ask(&mut self, change: MemberChange) {
        self.broadcast(&RequestBody::Members { change: Some(change) });
    }

    fn join(&mut self) {
        let node = NodeId(self.world.members.nodes.len() as u64 + 1);
        self.ask(MemberChange::Join { node, address: node.to_string(), nonce: 0 });
        self.work_for(100);
        self.world.welcome(&self.world.members.clone());
    }

    /// Has some of the keys wish for five copies, and the others for nothing.
    fn wish(&mut self) {
        let mut policies = Policies::default();
        policies.as_of = Timestamp(self.world.now);
        let span = Span::new(key(self.rng.below(KEYS)), key(self.rng.below(KEYS + 1)));
        policies.set(&span, Policy { copies: 5, ..Policy::default() });
        self.broadcast(&RequestBody::SetPolicies(policies));
    }

    pub(super) fn work_for(&mut self, millis: u64) {
        (0..millis / 10).for_each(|_| self.work());
    }

    /// The newest descriptors of the ranges that have a leader.
    pub(super) fn ranges(&self) -> Vec<Descriptor> {
        let replicas = self.world.holders().into_values().flat_map(|holder| holder.replicas);
        let mut ranges: Vec<Descriptor> =
            replicas.filter(|replica| replica.is_leader).filter_map(|replica| replica.descriptor).collect();
        ranges.sort_by_key(|range| (range.id, std::cmp::Reverse(range.epoch)));
        ranges.dedup_by_key(|range| range.id);
        ranges
    }

    /// Orders moves of all ranges, as fast as they may follow each other. Placement undoes many, so replicas return to their nodes.
    fn storm(&mut self) {
        for _ in 0..self.rng.between(1, 20) {
            for range in self.ranges() {
                let node = NodeId(self.any_node());
                self.broadcast(&RequestBody::Move(audit::stir(&range, node)));
            }
            self.work_for(50);
            if self.rng.chance(1, 8) && self.lost.is_none() {
                self.nemesis();
            }
        }
    }

    /// A machine is gone for good, at a moment at which the cluster can bear it. The one before must be decommissioned first.
    fn lose(&mut self, node: u64) {
        if let Some(lost) = self.lost.filter(|lost| self.world.members.contains(NodeId(*lost))) {
            return self.ask(MemberChange::Decommission(NodeId(lost)));
        }
        self.lost = None;
        self.calm();
        if self.world.members.staying() >= 3 && self.world.run_until(Duration::from_secs(10), settled) {
            self.world.crash(node);
            self.lost = Some(node);
        }
    }

    /// A voter misses that its range goes on without it and without a second one; then it can reach only that one.
    fn strand(&mut self) {
        self.calm();
        let find = |run: &Run, id: RangeId| run.ranges().into_iter().find(|range| range.id == id);
        let Some(before) = find(self, RangeId(2)).filter(|range| range.replicas.len() == 3) else { return };
        let (stranded, second) = (before.replicas[0], before.replicas[1]);
        self.world.isolate(stranded.0);
        for _ in 0..150 {
            self.work_for(50);
            let Some(range) = find(self, before.id) else { continue };
            if !range.is_held_by(stranded) && !range.is_held_by(second) {
                self.work_for(100);
                self.world.cut.retain(|pair| *pair != (stranded.0, second.0) && *pair != (second.0, stranded.0));
                return self.work_for(3000);
            }
            let (leaving, any) = (if range.is_held_by(stranded) { stranded } else { second }, NodeId(self.any_node()));
            let step = if range.replicas.len() > 3 { Step::Off(leaving) } else { Step::Onto(any) };
            if step != Step::Onto(second) {
                self.broadcast(&RequestBody::Move(Move { range: range.id, epoch: range.epoch, step }));
            }
        }
    }

    /// What an operator must do: bring enough nodes, end draining, and decommission the machine that is gone.
    pub(super) fn make_whole(&mut self) {
        self.calm();
        for _ in 0..100 {
            self.work_for(200);
            let members = self.world.members.clone();
            self.world.welcome(&members);
            let in_state = |state| members.current().find(|(_, member)| member.state == state).map(|(node, _)| node);
            let lost = self.lost.map(NodeId).filter(|lost| members.state(*lost).is_some_and(MemberState::stays));
            if members.staying() < 3 + usize::from(lost.is_some()) {
                self.join();
            } else if let Some(lost) = lost {
                self.ask(MemberChange::Decommission(lost));
            } else if let Some(draining) = in_state(MemberState::Draining) {
                self.ask(MemberChange::Recommission(draining));
            } else {
                return;
            }
        }
    }
}
