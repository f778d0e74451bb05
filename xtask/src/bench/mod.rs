//! `cargo xtask bench`: Locus and another system side by side, in one run. Rounds alternate, so that what the
//! machine does besides hits both; the ratio is what counts.

mod answers;
pub mod builtins;
pub mod damage;
pub mod failover;
mod galera;
mod grow;
pub mod hot_row;
pub mod locus;
pub mod pgbench;
pub mod postgres;
mod put;
mod rounds;
mod rows;
pub mod scale;
mod schemas;
mod servers;
mod shop;
mod short;
mod spans;
mod sysbench;
mod tpcc;
mod tpch;

use std::{
    ops::Deref,
    path::{Path, PathBuf},
    time::Duration,
};

use anyhow::Result;
use clap::value_parser;

use failover::sleep;

#[derive(clap::Args)]
pub struct Arguments {
    #[command(subcommand)]
    benchmark: Benchmark,
    #[command(flatten)]
    common: Common,
}

#[derive(clap::Subcommand)]
enum Benchmark {
    /// pgbench's built-in tpcb-like, beside PostgreSQL
    Tpcb(short::Arguments),
    /// pgbench's built-in simple-update, beside PostgreSQL
    SimpleUpdate(short::Arguments),
    /// pgbench's built-in select-only, beside PostgreSQL
    Select(short::Arguments),
    /// One row updated by its key, autocommit, beside PostgreSQL
    Kv(short::Arguments),
    /// The 22 queries of TPC-H, beside one PostgreSQL; the answers must be the same
    Tpch(tpch::Arguments),
    /// Pages, reports and subqueries as applications write them, beside one PostgreSQL; the answers must be the same
    Shop(answers::Arguments),
    /// The transactions of TPC-C without waits, beside PostgreSQL; the consistency conditions must hold
    Tpcc(tpcc::Arguments),
    /// sysbench's oltp_read_write, beside three nodes of MariaDB Galera
    Sysbench(sysbench::Arguments),
    /// Values put under random keys by 64 clients, beside three members of etcd
    Put(put::Arguments),
    /// Locus against itself: a commit over 1, 3 and 10 ranges, a read by key in a small and a large table
    Spans(spans::Arguments),
}

/// The flags of every benchmark.
#[derive(clap::Args)]
struct Common {
    /// Locus as one process (`locus start`) rather than three nodes and a gateway
    #[arg(long, global = true, env = "LOCUS_BENCH_SINGLE")]
    single: bool,
    /// Locus as three nodes that serve SQL themselves (`locus demo --gateways 0`); the clients use the first
    #[arg(long, global = true, env = "LOCUS_BENCH_PEERS", conflicts_with = "single")]
    peers: bool,
    /// Rounds for each system
    #[arg(long, global = true, env = "LOCUS_BENCH_ROUNDS", default_value_t = 3, value_parser = value_parser!(u32).range(1..))]
    rounds: u32,
    /// Print the results as JSON, for programs
    #[arg(long, global = true, env = "LOCUS_BENCH_JSON")]
    json: bool,
}

impl Common {
    fn start_locus(&self, directory: &Path) -> Result<locus::Cluster> {
        if self.peers { locus::Cluster::start_peers(directory) } else { locus::Cluster::start(directory, self.single) }
    }
}

/// Returns the size of the other systems' buffer pools: that of Locus's default block cache, outside of a container.
fn cache_mebibytes() -> Result<u64> {
    let memory = std::fs::read_to_string("/proc/meminfo")?;
    let total_kibibytes: u64 = memory.split_whitespace().nth(1).unwrap_or_default().parse()?;
    Ok((total_kibibytes / 1024 / 16).max(256))
}

/// A system under test: how to reach it and what it has used so far.
pub trait System {
    fn name(&self) -> &'static str;
    fn url(&self) -> String;
    /// CPU seconds of all of its processes since their start.
    fn cpu_seconds(&self) -> f64;
    /// fsyncs since the start, where the system counts them.
    fn fsyncs(&self) -> Option<u64>;
    /// Returns false while it is still adapting to the load.
    fn has_settled(&self) -> bool {
        true
    }
}

pub fn run(Arguments { benchmark, common }: &Arguments) -> Result<()> {
    let directory = Scratch::new("bench")?;
    match benchmark {
        Benchmark::Tpcb(arguments) => short::run(short::Workload::Tpcb, arguments, common, &directory),
        Benchmark::SimpleUpdate(arguments) => short::run(short::Workload::SimpleUpdate, arguments, common, &directory),
        Benchmark::Select(arguments) => short::run(short::Workload::Select, arguments, common, &directory),
        Benchmark::Kv(arguments) => short::run(short::Workload::Kv, arguments, common, &directory),
        Benchmark::Tpch(arguments) => tpch::run(arguments, common, &directory),
        Benchmark::Shop(arguments) => shop::run(arguments, common, &directory),
        Benchmark::Tpcc(arguments) => tpcc::run(arguments, common, &directory),
        Benchmark::Sysbench(arguments) => sysbench::run(arguments, common, &directory),
        Benchmark::Put(arguments) => put::run(arguments, common, &directory),
        Benchmark::Spans(arguments) => spans::run(arguments, common, &directory),
    }
}

fn median(values: impl Iterator<Item = f64>) -> f64 {
    let mut values: Vec<f64> = values.collect();
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or(f64::NAN)
}

/// The titles and texts of the parts of a file, each of which begins with a line `-- == title`.
fn sections(file: &str) -> impl Iterator<Item = (&str, &str)> {
    file.split("\n-- == ").skip(1).filter_map(|section| section.split_once('\n'))
}

/// Waits, for two minutes at most, until the system has done what a statement left to the background. Returns the seconds.
fn quiet(system: &dyn System) -> f64 {
    const LOOK: Duration = Duration::from_millis(300);
    let is_busy = || {
        let before = system.cpu_seconds();
        sleep(LOOK);
        system.cpu_seconds() - before > LOOK.as_secs_f64() / 5.0
    };
    (0..400).take_while(|_| is_busy()).count() as f64 * LOOK.as_secs_f64()
}

/// The directory of a run, removed at its end. Servers stop before, as they are dropped first.
pub struct Scratch(PathBuf);

impl Scratch {
    pub fn new(name: &str) -> Result<Scratch> {
        let directory = std::env::temp_dir().join(format!("locus-{name}-{}", std::process::id()));
        std::fs::create_dir_all(&directory)?;
        Ok(Scratch(directory))
    }
}

impl Deref for Scratch {
    type Target = Path;

    fn deref(&self) -> &Path {
        &self.0
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}
