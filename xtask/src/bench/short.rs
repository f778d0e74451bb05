//! `cargo xtask bench tpcb`, `simple-update`, `select` and `kv`: short transactions on the tables of pgbench.

use std::path::Path;

use anyhow::Result;

use super::{
    Common, System, pgbench,
    postgres::{self, Against},
    rounds::{Comparison, Traffic},
};

#[derive(clap::Args)]
pub struct Arguments {
    /// What PostgreSQL is: one server with two synchronous standbys (ANY 1), or a single server
    #[arg(long, env = "LOCUS_BENCH_AGAINST", value_enum, default_value_t = Against::Sync)]
    against: Against,
    /// pgbench scale: 100,000 accounts each
    #[arg(long, env = "LOCUS_BENCH_SCALE", default_value_t = 10)]
    scale: u32,
    #[command(flatten)]
    traffic: Traffic,
    /// pgbench's query mode
    #[arg(long, env = "LOCUS_BENCH_MODE", default_value = "prepared")]
    mode: String,
}

pub enum Workload {
    Tpcb,
    SimpleUpdate,
    Select,
    Kv,
}

pub fn run(workload: Workload, arguments: &Arguments, common: &Common, directory: &Path) -> Result<()> {
    let postgres = postgres::Cluster::start(directory, arguments.against == Against::Sync)?;
    let locus = common.start_locus(directory)?;
    let systems: [&dyn System; 2] = [&locus, &postgres];
    let scripts = [match workload {
        Workload::Tpcb => "--builtin=tpcb-like".to_owned(),
        Workload::SimpleUpdate => "--builtin=simple-update".to_owned(),
        Workload::Select => "--builtin=select-only".to_owned(),
        Workload::Kv => pgbench::script(directory, "kv", &kv_script(arguments.scale * 100_000))?,
    }];
    for system in systems {
        eprintln!("loading {} at scale {}", system.name(), arguments.scale);
        pgbench::initialise(&system.url(), arguments.scale)?;
    }
    let measure = |side: usize| Ok(pgbench::measure(systems[side], &arguments.traffic, &arguments.mode, &scripts)?.0);
    Comparison::run(systems, common, measure)?.print(common);
    Ok(())
}

fn kv_script(accounts: u32) -> String {
    format!(
        "\\set aid random(1, {accounts})\n\\set delta random(-5000, 5000)\n\
         UPDATE pgbench_accounts SET abalance = abalance + :delta WHERE aid = :aid;\n"
    )
}
