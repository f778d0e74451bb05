//! The time from a fault of a leader to the next success, in virtual time and through the real router; and who leads afterwards.
//!
//! A *transaction* here takes a timestamp and writes to two ranges, one after the other. `-- --nocapture` prints the times.

use std::{sync::Arc, time::Duration};

use base::{Monotonic, NodeId, RangeId, Runtime};
use bytes::Bytes;
use parking_lot::Mutex;
use storage::{
    Cluster,
    message::{ClientId, RequestBody},
    range::SYSTEM_RANGE,
    router::Router,
};

use super::seeds;
use crate::world::{MILLI, Weather, World, gateway::Gateway, toy::Toy};

/// A deadline that no test reaches.
const NEVER: Monotonic = Monotonic(HOUR_MS * MILLI);
const HOT_RANGE: RangeId = RangeId(2);
const HOUR_MS: u64 = 3_600_000;

#[test]
fn a_dead_leader_is_replaced_within_a_second() {
    recovers_within_a_second(3, World::crash);
}

#[test]
fn a_dead_leader_of_five_is_replaced_within_a_second() {
    recovers_within_a_second(5, World::crash);
}

#[test]
fn a_paused_leader_is_replaced_within_a_second() {
    recovers_within_a_second(3, |world, victim| world.pause(victim, HOUR_MS));
}

#[test]
fn a_leader_that_is_not_heard_is_replaced_within_a_second() {
    recovers_within_a_second(3, mute);
}

#[test]
fn a_leader_that_does_not_hear_is_replaced_within_a_second() {
    recovers_within_a_second(3, deafen);
}

#[test]
fn a_leader_whose_disk_stalls_is_replaced_within_a_second() {
    recovers_within_a_second(3, |world, victim| slow_down(world, victim, Some(HOUR_MS)));
}

#[test]
fn a_transfer_to_a_dead_node_is_given_up_within_a_second() {
    recovers_within_a_second(3, |world, leader| {
        let heir = leader % 3 + 1;
        world.crash(heir);
        for range in [SYSTEM_RANGE, HOT_RANGE] {
            world.request(leader, ClientId(0), 0, 1000, RequestBody::TransferLeader { range, to: NodeId(heir) });
        }
    });
}

#[test]
fn a_sleeping_range_gets_a_new_leader_without_a_request() {
    for fault in [World::crash, mute, deafen] {
        for seed in seeds(5) {
            let mut scene = Scene::new(seed, 3);
            scene.run(1500);
            let victim = scene.leader(HOT_RANGE);
            assert!(scene.world.store(victim).unwrap().status().iter().any(|replica| replica.is_asleep));
            fault(&mut scene.world, victim);
            scene.run(1000);
            assert_ne!(scene.leader(HOT_RANGE), victim, "seed {seed}");
        }
    }
}

#[test]
fn a_slow_disk_leads_nothing_until_it_is_well() {
    leads_nothing_while(
        3000,
        |world, victim| slow_down(world, victim, Some(400)),
        |world, victim| slow_down(world, victim, None),
    );
}

#[test]
fn a_full_disk_leads_nothing_until_it_has_room() {
    leads_nothing_while(
        200,
        |world, victim| world.report_room(victim, 1 << 20),
        |world, victim| world.report_room(victim, 1 << 30),
    );
}

#[test]
fn a_half_dead_node_leads_nothing_until_it_is_healed() {
    for fault in [mute, deafen] {
        leads_nothing_while(1000, fault, |world, _| world.heal());
    }
}

#[test]
fn nothing_moves_when_all_disks_are_slow() {
    keeps_its_leaders(|scene| {
        for node in 1..=3 {
            let every_ms = scene.world.rng.between(400, 700);
            slow_down(&mut scene.world, node, Some(every_ms));
        }
        scene.run(15_000);
    });
}

#[test]
fn nothing_moves_when_nodes_are_held_up_briefly() {
    keeps_its_leaders(|scene| {
        for _ in 0..10 {
            let (node, pause_ms) = (scene.world.rng.between(1, 3), scene.world.rng.between(100, 350));
            scene.world.pause(node, pause_ms);
            scene.run(400);
        }
    });
}

#[test]
fn nothing_moves_when_the_whole_machine_is_held_up() {
    keeps_its_leaders(|scene| {
        for node in 1..=3 {
            let pause_ms = scene.world.rng.between(3000, 3200);
            scene.world.pause(node, pause_ms);
        }
        scene.run(5000);
    });
}

#[test]
fn nothing_moves_when_one_follower_misses_the_leader() {
    keeps_its_leaders(|scene| {
        let (one, other) = (scene.leader(HOT_RANGE), scene.leader(SYSTEM_RANGE));
        scene.world.cut.insert((one, other));
        scene.run(5000);
    });
}

/// Strikes the leader of the hot range or, with every other seed, the oracle. Measures the longest time from then on until a transaction
/// that began later is done: the victim may serve some while its lease lasts.
fn recovers_within_a_second(nodes: u64, fault: fn(&mut World, u64)) {
    let mut times_ms = Vec::new();
    for seed in seeds(30) {
        let mut scene = Scene::new(seed, nodes);
        scene.start_clients();
        let lead_in_ms = scene.world.rng.between(100, 300);
        scene.run(lead_in_ms);
        let range = if seed.is_multiple_of(2) { HOT_RANGE } else { SYSTEM_RANGE };
        let (victim, struck_at) = (scene.leader(range), Monotonic(scene.world.now));
        let term = scene.term(range);
        fault(&mut scene.world, victim);
        let mut longest = Duration::ZERO;
        for _ in 0..1500 {
            scene.run(1);
            longest = longest.max(Monotonic(scene.world.now).since(struck_at.max(*scene.last_begun.lock())));
        }
        assert!(scene.term(range) > term, "seed {seed}: no election");
        times_ms.push((longest.as_millis(), seed));
    }
    times_ms.sort_unstable();
    let percentile = |percent: usize| times_ms[(times_ms.len() * percent).div_ceil(100) - 1].0;
    let (p50, p99, slowest) = (percentile(50), percentile(99), &times_ms[times_ms.len().saturating_sub(3)..]);
    println!("p50 {p50} ms, p99 {p99} ms; the slowest, with their seeds: {slowest:?}");
    assert!(p99 < 1000, "milliseconds and seeds: {slowest:?}");
}

/// The victim loses its leaderships within `limit_ms` of load, gets none while it is sick, busy or idle, and its own back afterwards.
fn leads_nothing_while(limit_ms: u64, fault: fn(&mut World, u64), cure: fn(&mut World, u64)) {
    for seed in seeds(3) {
        let mut scene = Scene::new(seed, 3);
        scene.start_clients();
        let victim = scene.leader(SYSTEM_RANGE);
        fault(&mut scene.world, victim);
        scene.run(limit_ms);
        for second in 0..20 {
            if second == 2 {
                scene.stop_clients();
            }
            let leaders = scene.leaders();
            assert!(
                leaders.iter().all(|(_, _, leader)| *leader != victim),
                "seed {seed}, second {second}: {leaders:?}"
            );
            scene.run(1000);
        }
        cure(&mut scene.world, victim);
        scene.run(12_000);
        assert_eq!(scene.leader(SYSTEM_RANGE), victim, "seed {seed}");
    }
}

/// No term ends during `trouble`, and work goes on.
fn keeps_its_leaders(trouble: fn(&mut Scene)) {
    for seed in seeds(5) {
        let mut scene = Scene::new(seed, 3);
        scene.start_clients();
        let (before, begun_at) = (scene.leaders(), scene.world.now);
        trouble(&mut scene);
        assert_eq!(scene.leaders(), before, "seed {seed}");
        assert!(*scene.last_begun.lock() > Monotonic(begun_at + 3000 * MILLI), "seed {seed}");
    }
}

fn mute(world: &mut World, victim: u64) {
    world.cut.extend(world.nodes.keys().map(|other| (victim, *other)));
}

fn deafen(world: &mut World, victim: u64) {
    world.cut.extend(world.nodes.keys().map(|other| (*other, victim)));
}

fn slow_down(world: &mut World, victim: u64, sync_every_ms: Option<u64>) {
    world.nodes.get_mut(&victim).unwrap().sync_every_ms = sync_every_ms;
}

struct Scene {
    world: World,
    gateway: Gateway,
    /// The latest beginning of a transaction that has succeeded.
    last_begun: Arc<Mutex<Monotonic>>,
}

impl Scene {
    /// A cluster with two ranges of user keys, whose leaders have settled.
    fn new(seed: u64, nodes: u64) -> Scene {
        let mut world = World::new(seed, nodes, |options| options.sleep_after = Some(Duration::from_secs(1)));
        world.weather = Weather { delay_ms: (1, 3), sync_ms: (1, 5), ..Weather::default() };
        for node in 1..=nodes {
            // Each node ticks at a moment of its own.
            let phase_ms = world.rng.below(50);
            world.pause(node, phase_ms);
        }
        world.run(Duration::from_millis(1500));
        let gateway = Gateway::new(&mut world);
        let router = gateway.router.clone();
        gateway.wire.spawn(Box::pin(async move { router.split(b"m", NEVER).await.unwrap() }));
        let mut scene = Scene { world, gateway, last_begun: Arc::default() };
        scene.run(200);
        scene.world.run(Duration::from_secs(15));
        scene.run(1);
        scene
    }

    fn start_clients(&mut self) {
        for client in 0..2 {
            let (router, wire, last_begun) =
                (self.gateway.router.clone(), self.gateway.wire.clone(), self.last_begun.clone());
            self.gateway.wire.spawn(Box::pin(async move {
                loop {
                    let begun = wire.now();
                    transact(&router, client).await;
                    let mut last_begun = last_begun.lock();
                    *last_begun = begun.max(*last_begun);
                }
            }));
        }
    }

    fn stop_clients(&mut self) {
        self.gateway = Gateway::new(&mut self.world);
    }

    fn run(&mut self, duration_ms: u64) {
        (0..duration_ms).for_each(|_| self.gateway.step(&mut self.world));
        assert_eq!(self.world.fatal, [""; 0]);
    }

    /// Each range with the last term that has a leader, and that leader.
    fn leaders(&self) -> Vec<(RangeId, u64, u64)> {
        let mut leaders = Vec::new();
        for (node, holder) in self.world.holders() {
            let led = holder.replicas.iter().filter(|replica| replica.is_leader);
            leaders.extend(led.map(|replica| (replica.range, replica.term, node.0)));
        }
        leaders.sort_unstable_by(|a, b| b.cmp(a));
        leaders.dedup_by_key(|(range, ..)| *range);
        leaders
    }

    fn term(&self, range: RangeId) -> Option<u64> {
        self.leaders().into_iter().find(|(led, ..)| *led == range).map(|(_, term, _)| term)
    }

    fn leader(&self, range: RangeId) -> u64 {
        self.leaders().into_iter().find(|(led, ..)| *led == range).expect("the range has a leader").2
    }
}

async fn transact(router: &Router, client: u64) {
    router.stamp(NEVER).await.unwrap();
    for prefix in ["a", "z"] {
        let key = Bytes::from(format!("{prefix}{client}"));
        loop {
            let route = router.locate(&key, NEVER).await.unwrap();
            match router.evaluate(&route, Toy::Fill { key: key.clone(), bytes: 8 }.encode(), NEVER).await {
                Err(storage::Error::RangeChanged(_)) => {}
                Err(error) => panic!("{error}"),
                Ok(_) => break,
            }
        }
    }
}
