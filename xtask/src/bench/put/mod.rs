//! `cargo xtask bench put`: values put under random keys, on Locus and on etcd. The load is ours and the same for both: each
//! client is a thread with a connection of its own and one put under way. Their processor time is printed.

mod clients;
mod etcd;

use std::{collections::BTreeSet, path::Path, thread, time::Duration};

use anyhow::{Result, ensure};
use clap::value_parser;

use super::{
    Common, System,
    failover::now,
    locus, median,
    postgres::psql,
    rounds::{Comparison, Counts, Meter, Traffic},
    rows::Text,
    servers::Address,
};
use crate::hostile::Rng;
use clients::{Client, Grpc, Sql};

#[derive(clap::Args)]
#[command(mut_arg("clients", |clients| clients.default_value("64")))]
pub struct Arguments {
    /// Number of different keys; both systems begin empty
    #[arg(long, env = "LOCUS_BENCH_KEYS", default_value_t = 1_000_000)]
    keys: usize,
    /// Size of a value; a key has 8 bytes
    #[arg(long, env = "LOCUS_BENCH_VALUE_BYTES", default_value_t = 256, value_parser = value_parser!(i64).range(0..=8192))]
    value_bytes: i64,
    #[command(flatten)]
    traffic: Traffic,
}

pub fn run(arguments: &Arguments, common: &Common, directory: &Path) -> Result<()> {
    let etcd = etcd::Cluster::start(directory)?;
    let locus = common.start_locus(directory)?;
    let systems: [&dyn System; 2] = [&locus, &etcd];
    let url = locus.url();
    psql(&url, Sql::TABLE)?;
    let (address, values) = (Address::of(&url)?, Text::of_letters_and_digits());
    let mut tallies = [Tally::default(), Tally::default()];
    let comparison = Comparison::run(systems, common, |side| {
        let leader = etcd.leader()?;
        let connect = |_| -> Result<Box<dyn Client>> {
            Ok(if side == 0 { Box::new(Sql::connect(&address)?) } else { Box::new(Grpc::connect(leader)?) })
        };
        let clients = (0..arguments.traffic.clients).map(connect).collect::<Result<_>>()?;
        let meter = Meter::start(systems[side]);
        Ok(meter.stop(round(clients, arguments, &values, &mut tallies[side])?))
    })?;
    let stored = [psql(&url, "SELECT count(*) FROM kv")?.trim().parse()?, etcd.key_count()?];
    for ((system, tally), stored) in systems.iter().zip(&tallies).zip(stored) {
        let acknowledged = tally.keys.len() as u64;
        ensure!(stored == acknowledged, "{} has acknowledged {acknowledged} keys and holds {stored}", system.name());
    }
    let [ours, theirs] = tallies.map(|tally| median(tally.client_cpu_ms_per_put.into_iter()));
    if common.json {
        let mut json = comparison.json();
        json["client_cpu_ms_per_put"] = serde_json::json!([ours, theirs]);
        println!("{json}");
    } else {
        println!(
            "{comparison}\nCPU ms/txn of the clients, not in the table: {ours:.3} for Locus, {theirs:.3} for etcd"
        );
    }
    Ok(())
}

/// What the clients of one system have done in all rounds so far.
#[derive(Default)]
struct Tally {
    keys: BTreeSet<u64>,
    client_cpu_ms_per_put: Vec<f64>,
}

fn round(clients: Vec<Box<dyn Client>>, arguments: &Arguments, values: &Text, tally: &mut Tally) -> Result<Counts> {
    let own_cpu_seconds = || locus::cpu_seconds(std::process::id());
    let (begin, cpu_before) = (now(), own_cpu_seconds());
    let end = begin + Duration::from_secs(arguments.traffic.seconds.into());
    let work = |mut client: Box<dyn Client>, mut rng: Rng| {
        let mut keys = Vec::new();
        while now() < end {
            let key = rng.below(arguments.keys) as u64;
            let value = values.cut(&mut rng, arguments.value_bytes, arguments.value_bytes);
            client.put(&key.to_be_bytes(), value.as_bytes())?;
            keys.push(key);
        }
        anyhow::Ok(keys)
    };
    // A client has the same keys on both systems, and others in each round.
    let seeds = (tally.client_cpu_ms_per_put.len() as u64) << 32..;
    let keys = thread::scope(|scope| {
        let threads: Vec<_> =
            clients.into_iter().zip(seeds).map(|(client, seed)| scope.spawn(move || work(client, Rng(seed)))).collect();
        threads.into_iter().map(|thread| thread.join().expect("a client has panicked")).collect::<Result<Vec<_>>>()
    })?;
    let (seconds, cpu_seconds) = ((now() - begin).as_secs_f64(), own_cpu_seconds() - cpu_before);
    let puts = keys.iter().map(Vec::len).sum::<usize>() as f64;
    tally.client_cpu_ms_per_put.push(cpu_seconds * 1000.0 / puts);
    tally.keys.extend(keys.into_iter().flatten());
    let latency_ms = seconds * 1000.0 * f64::from(arguments.traffic.clients) / puts;
    Ok(Counts { tps: puts / seconds, latency_ms, transactions: puts as u64, retries: 0, failed: 0 })
}
