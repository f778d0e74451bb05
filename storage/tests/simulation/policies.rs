//! Policies, weights and the origin of work, followed by real stores.

use std::time::Duration;

use base::{NodeId, Span, Timestamp};
use storage::{
    Descriptor, Locality, MemberChange, Policies, Policy,
    message::{ClientId, RequestBody, ResponseBody},
};

use super::settled;
use crate::world::{World, toy::Toy};

const PATIENCE: Duration = Duration::from_secs(60);

#[test]
fn ranges_follow_the_latest_policies_and_these_outlast_all_nodes() {
    let mut world = cluster(&["us", "us", "us", "eu", "eu", "eu"]);
    let in_eu = Policy { copies: 3, locality: "region=eu".parse().unwrap() };
    let five = Policy { copies: 5, ..Policy::default() };
    tell(&mut world, 20, &[(Span::new("c", "f"), in_eu), (Span::new("f", "k"), five)]);
    tell(&mut world, 10, &[]);
    (1..=6).for_each(|node| world.crash(node));
    (1..=6).for_each(|node| world.start(node));
    let is_placed = |world: &World| {
        let Some(((_, eu), (_, wide))) = led(world, "c").zip(led(world, "f")) else { return false };
        (eu.span, eu.replicas) == (Span::new("c", "f"), [4, 5, 6].map(NodeId).to_vec())
            && (wide.span, wide.replicas.len()) == (Span::new("f", "k"), 5)
    };
    assert!(comes_true(&mut world, |world| is_placed(world) && settled(world)));

    // Sleeping ranges follow as well, and sleep again.
    world.run(Duration::from_secs(20));
    assert!(are_asleep(&world));
    tell(&mut world, 30, &[(Span::new("a", "b"), Policy { copies: 5, ..Policy::default() })]);
    let spans_regions = |range: Descriptor| range.replicas.len() == 3 && range.replicas[0].0 <= 3;
    assert!(comes_true(&mut world, |world| settled(world) && led(world, "c").is_some_and(|led| spans_regions(led.1))));
    assert!(comes_true(&mut world, are_asleep));
}

#[test]
fn a_leader_goes_where_its_work_comes_from_and_stays() {
    let mut world = cluster(&["us", "eu", "asia"]);
    let gateways = [(ClientId(1), "region=us"), (ClientId(2), "region=eu")];
    for (client, locality) in gateways {
        (1..=3).for_each(|node| world.request(node, client, 0, 0, RequestBody::Origin(locality.parse().unwrap())));
    }
    // Requests of each gateway in a tenth of a second.
    let work = |world: &mut World, seconds: u64, requests: [usize; 2]| {
        let mut leaders = Vec::new();
        for _ in 0..seconds * 10 {
            if let Some((leader, range)) = led(world, "k") {
                let command = Toy::Get { key: "k".into() }.encode();
                let body = RequestBody::Evaluate { range: range.id, epoch: range.epoch, command };
                for ((client, _), count) in gateways.iter().zip(requests) {
                    (0..count).for_each(|_| world.request(leader, *client, 0, 1000, body.clone()));
                }
                leaders.push(leader);
            }
            world.run(Duration::from_millis(100));
            world.replies.clear();
        }
        leaders.dedup();
        leaders
    };
    assert_eq!(work(&mut world, 30, [5, 0]), [3, 1]);
    assert_eq!(work(&mut world, 5, [0, 5]), [1], "a burst");
    assert_eq!(work(&mut world, 40, [2, 3]), [1], "a slight majority");
    assert_eq!(work(&mut world, 40, [1, 4]), [1, 2]);
}

#[test]
fn leaders_and_the_oracle_go_to_the_node_whose_sql_keeps_them_busy() {
    let mut world = cluster(&["us"; 3]);
    for (sql, node) in (1..=3).flat_map(|sql| (1..=3).map(move |node| (sql, node))) {
        world.request(node, ClientId(sql), 0, 0, RequestBody::Origin(Locality::within(NodeId(sql))));
    }
    // The leaders of the range and of the oracle, in their order. Each node's SQL sends so many reads in a tenth of a second.
    let work = |world: &mut World, seconds: u64, requests: [usize; 3]| {
        let (mut leaders, mut oracles) = (Vec::new(), Vec::new());
        for _ in 0..seconds * 10 {
            if let Some(((leader, range), (oracle, _))) = led(world, "k").zip(led(world, "")) {
                let command = Toy::Get { key: "k".into() }.encode();
                let body = RequestBody::Evaluate { range: range.id, epoch: range.epoch, command };
                for sql in (1..).zip(requests).flat_map(|(sql, count)| std::iter::repeat_n(ClientId(sql), count)) {
                    world.request(oracle, sql, 0, 1000, RequestBody::Stamp { count: 1 });
                    world.request(leader, sql, 0, 1000, body.clone());
                }
                leaders.push(leader);
                oracles.push(oracle);
            }
            world.run(Duration::from_millis(100));
            world.replies.clear();
        }
        leaders.dedup();
        oracles.dedup();
        (leaders, oracles)
    };
    assert_eq!(work(&mut world, 60, [5, 0, 0]), (vec![3, 1], vec![2, 1]));
    assert_eq!(work(&mut world, 4, [0, 5, 0]), (vec![1], vec![1]), "a burst");
    assert_eq!(work(&mut world, 40, [3, 2, 2]).1, [1], "work from everywhere");
    let (leaders, oracles) = work(&mut world, 60, [0, 5, 1]);
    assert_eq!((&leaders[1..], oracles), (&[2][..], vec![1, 2]));
}

/// The sizes reach placement from ranges that sleep.
#[test]
fn bytes_are_evened_out() {
    let mut world = cluster(&["a"; 6]);
    let letters = ["b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l", "m"];
    for key in letters {
        assert!(comes_true(&mut world, |world| settled(world) && led(world, key).is_some()));
        ask(&mut world, |world| Some(RequestBody::Split { range: led(world, key)?.1.id, key: key.into() }));
    }
    world.run(Duration::from_secs(30));
    let is_on = |world: &World, key, node| led(world, key).is_some_and(|(_, range)| range.is_held_by(NodeId(node)));
    let filled: Vec<&str> = letters.into_iter().filter(|key| is_on(&world, *key, 1)).take(6).collect();
    for key in &filled {
        let command = Toy::Fill { key: (*key).into(), bytes: 2 << 20 }.encode();
        ask(&mut world, |world| {
            let (_, range) = led(world, key)?;
            Some(RequestBody::Evaluate { range: range.id, epoch: range.epoch, command: command.clone() })
        });
    }
    let most = |world: &World| (1..=6).map(|node| filled.iter().filter(|key| is_on(world, **key, node)).count()).max();
    assert!(most(&world) >= Some(5), "{filled:?}");
    assert!(comes_true(&mut world, |world| settled(world) && most(world) <= Some(4)));
}

/// Three founders, and a node that joins for each further region.
fn cluster(regions: &[&str]) -> World {
    let mut world = World::new(1, 3, |options| options.sleep_after = Some(Duration::from_secs(1)));
    world.localities = (1..).zip(regions.iter().map(|region| format!("region={region}").parse().unwrap())).collect();
    (1..=3).for_each(|node| world.crash(node));
    (1..=3).for_each(|node| world.start(node));
    for node in (4..=regions.len() as u64).map(NodeId) {
        let change = Some(MemberChange::Join { node, address: node.to_string(), nonce: 0 });
        ask(&mut world, |_| Some(RequestBody::Members { change: change.clone() }));
        world.welcome(&world.members.clone());
    }
    assert!(comes_true(&mut world, settled));
    world
}

fn tell(world: &mut World, as_of: u64, wishes: &[(Span, Policy)]) {
    let mut policies = Policies::default();
    policies.as_of = Timestamp(as_of);
    wishes.iter().for_each(|(span, policy)| policies.set(span, policy.clone()));
    ask(world, |_| Some(RequestBody::SetPolicies(policies.clone())));
}

/// Sends a request to all nodes until the leader has done it.
fn ask(world: &mut World, body: impl Fn(&World) -> Option<RequestBody>) {
    for _ in 0..100 {
        world.replies.clear();
        if let Some(body) = body(world) {
            (1..=world.nodes.len() as u64).for_each(|node| world.request(node, ClientId(0), 0, 1000, body.clone()));
        }
        world.run(Duration::from_millis(200));
        let is_done = |body: &ResponseBody| {
            use ResponseBody::{Done, Evaluated, Members, Stamp};
            matches!(body, Done | Stamp(_) | Members(_) | Evaluated { .. })
        };
        if world.replies.iter().any(|(_, _, _, body)| is_done(body)) {
            return;
        }
    }
    panic!("not done: {:?}", world.replies);
}

fn comes_true(world: &mut World, condition: impl Fn(&World) -> bool) -> bool {
    (0..PATIENCE.as_millis() / 100).any(|_| {
        world.run(Duration::from_millis(100));
        condition(world)
    })
}

/// The leader of the range that holds a key, and its descriptor.
fn led(world: &World, key: &str) -> Option<(u64, Descriptor)> {
    world.holders().into_iter().find_map(|(node, holder)| {
        let mut ranges =
            holder.replicas.into_iter().filter(|replica| replica.is_leader).filter_map(|led| led.descriptor);
        ranges.find(|range| range.span.contains(key.as_bytes())).map(|range| (node.0, range))
    })
}

fn are_asleep(world: &World) -> bool {
    let mut replicas = world.holders().into_values().flat_map(|holder| holder.replicas);
    replicas.all(|replica| replica.is_asleep || replica.range == storage::range::SYSTEM_RANGE)
}
