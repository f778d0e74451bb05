//! `cargo xtask bench sysbench`: `oltp_read_write` on Locus and on MariaDB Galera. Each system has its default isolation:
//! SERIALIZABLE for Locus, REPEATABLE READ for Galera.

use std::{path::Path, process::Command};

use anyhow::Result;

use super::{
    Common, System, galera,
    pgbench::{field, output},
    quiet,
    rounds::{Comparison, Counts, Measurement, Meter, Traffic},
    servers::{Address, installed},
};

#[derive(clap::Args)]
pub struct Arguments {
    /// Number of tables
    #[arg(long, env = "LOCUS_BENCH_TABLES", default_value_t = 4)]
    tables: u32,
    /// Rows of each table
    #[arg(long, env = "LOCUS_BENCH_TABLE_ROWS", default_value_t = 100_000)]
    table_rows: u32,
    /// How rows are chosen (sysbench's --rand-type); `special`, its own default, favours 1 % of them
    #[arg(long, env = "LOCUS_BENCH_DISTRIBUTION", default_value = "special")]
    #[arg(value_parser = ["special", "uniform", "gaussian", "pareto"])]
    distribution: String,
    #[command(flatten)]
    traffic: Traffic,
}

const PROGRAM: &str = "/usr/bin/sysbench";

pub fn run(arguments: &Arguments, common: &Common, directory: &Path) -> Result<()> {
    installed(PROGRAM, "sysbench")?;
    let galera = galera::Cluster::start(directory)?;
    galera.execute("CREATE DATABASE sbtest")?;
    let locus = common.start_locus(directory)?;
    let systems: [&dyn System; 2] = [&locus, &galera];
    for system in systems {
        eprintln!("loading {}: {} tables of {} rows", system.name(), arguments.tables, arguments.table_rows);
        output(sysbench(system, arguments)?.arg("prepare"))?;
        quiet(system);
    }
    let comparison = Comparison::run(systems, common, |side| measure(systems[side], arguments))?;
    galera.check_copies("SELECT count(*), sum(k) FROM sbtest.sbtest1")?;
    comparison.print(common);
    Ok(())
}

fn measure(system: &dyn System, arguments: &Arguments) -> Result<Measurement> {
    let Traffic { clients, seconds } = arguments.traffic;
    let mut command = sysbench(system, arguments)?;
    command.args([format!("--threads={clients}"), format!("--time={seconds}")]);
    let meter = Meter::start(system);
    let text = output(command.arg("run"))?;
    let transactions = field(&text, "transactions:")?;
    Ok(meter.stop(Counts {
        tps: transactions / field(&text, "total time:")?,
        latency_ms: field(&text, "avg:")?,
        transactions: transactions as u64,
        // sysbench repeats a transaction after a conflict, and ends at any other error.
        retries: field(&text, "ignored errors:")? as u64,
        failed: 0,
    }))
}

fn sysbench(system: &dyn System, arguments: &Arguments) -> Result<Command> {
    let url = system.url();
    let Address { scheme, user, host, port, database } = Address::of(&url)?;
    let driver = if scheme == "mysql" { "mysql" } else { "pgsql" };
    let mut command = Command::new(PROGRAM);
    // Galera would give out every third number, and two thirds of the statements would find no row.
    command.args(["oltp_read_write", "--auto_inc=off", &format!("--db-driver={driver}")]);
    for (name, value) in [("user", user), ("host", host), ("port", port), ("db", database)] {
        command.arg(format!("--{driver}-{name}={value}"));
    }
    command.args([format!("--tables={}", arguments.tables), format!("--table_size={}", arguments.table_rows)]);
    command.arg(format!("--rand-type={}", arguments.distribution));
    Ok(command)
}
