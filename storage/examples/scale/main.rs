//! What a very large cluster costs, coarsely: `cargo run --release -p locus-storage --example scale -- --help`.
//!
//! | figure | real | modelled |
//! |---|---|---|
//! | idle node, transaction | three `Store`s, each with a node's share of the replicas, that know all members | the other members, which only repeat the heartbeats of a real one; engine and log are in memory; the evaluator is the tests' toy, not `txn` |
//! | lookup | the map at full size, and the encoding of the answer | |
//! | healing | the map and placement at full size | the nodes: they obey each order, and a snapshot takes its size by their bandwidth |
//!
//! Processor times are those of the cores alone, by the wall clock around each call: no sockets, TLS, disks or threads.

mod healing;
mod stores;
#[allow(dead_code)]
#[path = "../../tests/world/toy.rs"]
mod toy;

use std::time::Duration;

use base::Span;
use bytes::Bytes;
use clap::Parser;
use storage::{map::ClusterMap, message::ResponseBody, shell::monotonic_now};

/// Measures the cores of a cluster with many nodes and ranges.
#[derive(Parser)]
struct Sizes {
    /// Members of the cluster
    #[arg(long, env = "LOCUS_SCALE_NODES", default_value_t = 1000, value_parser = clap::value_parser!(u64).range(9..))]
    nodes: u64,
    /// Ranges, with three copies each
    #[arg(long, env = "LOCUS_SCALE_RANGES", default_value_t = 1_000_000, value_parser = clap::value_parser!(u64).range(9..))]
    ranges: u64,
    /// Zones, of which one is lost
    #[arg(long, env = "LOCUS_SCALE_ZONES", default_value_t = 3, value_parser = clap::value_parser!(u64).range(3..=9))]
    zones: u64,
    /// The size of a range, in megabytes
    #[arg(long, env = "LOCUS_SCALE_RANGE_MB", default_value_t = 64)]
    range_mb: u64,
    /// What a node can send of snapshots, and receive, in megabytes a second
    #[arg(long, env = "LOCUS_SCALE_MB_PER_SECOND", default_value_t = 100, value_parser = clap::value_parser!(u64).range(1..))]
    mb_per_second: u64,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

/// The name of a figure ends in its unit.
type Figures = Vec<(&'static str, f64)>;

fn main() {
    let sizes = Sizes::parse();
    let mut figures = stores::measure(&sizes);
    let map = healing::even_map(&sizes);
    figures.extend(lookups(&map, &sizes));
    figures.extend(healing::measure(map, &sizes));
    if sizes.json {
        let fields: Vec<String> = figures.iter().map(|(name, value)| format!("\"{name}\": {value:.2}")).collect();
        return println!("{{\"nodes\": {}, \"ranges\": {}, {}}}", sizes.nodes, sizes.ranges, fields.join(", "));
    }
    println!("{} nodes in {} zones, {} ranges. Times are of the cores alone.", sizes.nodes, sizes.zones, sizes.ranges);
    println!("idle, transaction: three real stores, in memory, with a toy evaluator; the other members are modelled.");
    println!("lookup: the real map. healing: the real map and placement; nodes and snapshots are modelled.\n");
    figures.iter().for_each(|(name, value)| println!("{name:<44} {value:>14.2}"));
}

/// What a node does for a router that knows nothing of a key.
fn lookups(map: &ClusterMap, sizes: &Sizes) -> Figures {
    const LOOKUPS: u64 = 10_000;
    const RANGES_OF_AN_ANSWER: usize = 16;
    let (mut rng, mut bytes) = (base::Rng::new(1), 0);
    let ((), took) = timed(|| {
        for _ in 0..LOOKUPS {
            let rest = Span::new(key(rng.between(2, sizes.ranges)), Bytes::new());
            let found = map.overlapping(&rest).take(RANGES_OF_AN_ANSWER).cloned().collect();
            bytes += postcard::to_stdvec(&ResponseBody::Descriptors(found)).expect("plain data").len();
        }
    });
    let whole =
        map.overlapping(&Span::all()).map(|entry| postcard::to_stdvec(entry).expect("plain data").len()).sum::<usize>();
    vec![
        ("lookup_cpu_micros", took.as_secs_f64() * 1e6 / LOOKUPS as f64),
        ("lookup_answer_bytes", bytes as f64 / LOOKUPS as f64),
        ("map_encoded_mb", whole as f64 / 1e6),
    ]
}

/// The first key of the range with this number.
fn key(number: u64) -> Bytes {
    [&[2][..], &number.to_be_bytes()].concat().into()
}

fn timed<T>(work: impl FnOnce() -> T) -> (T, Duration) {
    let start = monotonic_now();
    (work(), monotonic_now().since(start))
}
