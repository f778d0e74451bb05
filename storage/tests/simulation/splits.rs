//! Splits without any fault, on a network whose delays vary.

use std::time::Duration;

use bytes::Bytes;
use storage::{
    Descriptor,
    message::{ClientId, RequestBody},
};

use super::seeds;
use crate::world::World;

/// The preferred leader of a new range once campaigned while the parent's leader did, which left the range without any for a second.
#[test]
fn a_new_range_has_a_leader_well_within_an_election_timeout() {
    for seed in seeds(20) {
        // A hand-over leaves a range without a leader for a moment, too.
        let mut world = World::new(seed, 3, |options| options.spread_leaders = false);
        world.weather.delay_ms = (1, 12);
        world.run(Duration::from_millis(2000));
        for (count, letter) in (3..).zip(b'a'..=b'j') {
            let key = Bytes::from(vec![letter]);
            let (leader, parent) = led(&world).into_iter().find(|(_, range)| range.span.contains(&key)).unwrap();
            world.request(leader, ClientId(0), 0, 1000, RequestBody::Split { range: parent.id, key });
            let pause = world.rng.between(300, 350);
            world.run(Duration::from_millis(pause));
            assert_eq!(led(&world).len(), count, "seed {seed}: ranges that have a leader");
        }
    }
}

/// Returns the ranges that have a leader, with that node.
fn led(world: &World) -> Vec<(u64, Descriptor)> {
    let replicas = world.holders().into_iter().flat_map(|(node, holder)| {
        holder.replicas.into_iter().filter(|replica| replica.is_leader).map(move |replica| (node.0, replica))
    });
    replicas.filter_map(|(node, replica)| Some((node, replica.descriptor?))).collect()
}
