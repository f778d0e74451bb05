//! Sorted runs that follow each other closely, so that one is prepared while another is applied.

use std::{collections::BTreeSet, time::Duration};

use bytes::Bytes;
use storage::{
    ColumnFamily, Reader as _,
    message::{ClientId, RequestBody, ResponseBody},
};

use super::{count, leader_of, seeds};
use crate::world::{
    World,
    toy::{Toy, engine_key},
};

const RUNS: u64 = 60;

/// A split among the runs refuses the later ones, and a follower meets all of them again after a crash.
#[test]
fn exactly_the_acknowledged_runs_are_on_every_replica() {
    let (mut prepared, mut refused) = (0, 0);
    for seed in seeds(20) {
        let mut world = World::new(seed, 3, |options| (options.apply_job_bytes, options.spread_leaders) = (1, false));
        world.run(Duration::from_secs(2));
        let ((range, leader), split_after) = (leader_of(&world, "k"), world.rng.below(RUNS));
        for id in 0..RUNS {
            let command = Toy::Ingest { key: key(id) }.encode();
            world.request(leader, ClientId(1), id, 1000, RequestBody::Evaluate { range, epoch: 1, command });
            if id == split_after {
                world.request(leader, ClientId(0), 0, 1000, RequestBody::Split { range, key: key(RUNS / 2) });
            }
            let pause_ms = world.rng.below(2);
            world.run(Duration::from_millis(pause_ms));
        }
        world.run(Duration::from_secs(1));
        let acknowledged = BTreeSet::from_iter(world.replies.iter().filter_map(|(_, client, id, body)| {
            (*client == ClientId(1) && matches!(body, ResponseBody::Evaluated { .. })).then_some(*id)
        }));
        prepared += count(&world, "runs_prepared_early");
        refused += RUNS - acknowledged.len() as u64;
        world.crash(leader % 3 + 1);
        world.start(leader % 3 + 1);
        world.run(Duration::from_secs(3));
        assert_eq!(world.fatal, [""; 0], "seed {seed}");
        for (id, node) in &world.nodes {
            let is_there = |run: &u64| node.engine.get(ColumnFamily::Data, &engine_key(&key(*run))).unwrap().is_some();
            assert_eq!(BTreeSet::from_iter((0..RUNS).filter(is_there)), acknowledged, "seed {seed}, node {id}");
        }
    }
    assert!(prepared > 0 && refused > 0, "{prepared} runs were prepared early, and {refused} refused");
}

fn key(run: u64) -> Bytes {
    format!("k{run:02}").into()
}
