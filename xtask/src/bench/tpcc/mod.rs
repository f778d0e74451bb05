//! `cargo xtask bench tpcc`: the five transactions of TPC-C without waits, by pgbench, on Locus and on PostgreSQL. Each
//! system has its default isolation: SERIALIZABLE for Locus, READ COMMITTED for PostgreSQL.

mod generate;
mod scripts;

use std::path::Path;

use anyhow::{Context, Result, ensure};
use clap::value_parser;
use serde::Serialize;

use super::{
    Common, System, median, pgbench,
    postgres::{self, Against, psql},
    quiet,
    rounds::{Comparison, Traffic},
    rows, sections,
};

#[derive(clap::Args)]
pub struct Arguments {
    /// What PostgreSQL is: one server with two synchronous standbys (ANY 1), or a single server
    #[arg(long, env = "LOCUS_BENCH_AGAINST", value_enum, default_value_t = Against::Sync)]
    against: Against,
    /// Warehouses, of 500,000 rows each; the clients are spread over them
    #[arg(long, env = "LOCUS_BENCH_WAREHOUSES", default_value_t = 4, value_parser = value_parser!(u32).range(1..))]
    warehouses: u32,
    /// Divide the numbers of items and customers by this, for a quick trial
    #[arg(long, env = "LOCUS_BENCH_SHRINK", default_value_t = 1, value_parser = value_parser!(u32).range(1..=100))]
    shrink: u32,
    #[command(flatten)]
    traffic: Traffic,
}

/// What TPC-C says of one system.
#[derive(Serialize)]
struct Verdict {
    system: &'static str,
    /// New-Order transactions in a minute, the median of the rounds. Those that roll back on purpose count (clause 5.4.2).
    tpmc: f64,
    /// The cores are all that this program may use: both systems and pgbench share them.
    tpmc_per_core: f64,
    /// The share of New-Order transactions that have left no order; 1 is asked for.
    rolled_back_percent: f64,
    /// Consistency conditions that do not hold, or that have missed their planted fault.
    complaints: Vec<String>,
}

pub fn run(arguments: &Arguments, common: &Common, directory: &Path) -> Result<()> {
    let postgres = postgres::Cluster::start(directory, arguments.against == Against::Sync)?;
    let locus = common.start_locus(directory)?;
    let systems: [&dyn System; 2] = [&locus, &postgres];
    let generator = generate::Generator::new(arguments.warehouses, arguments.shrink);
    let mut options = generator.sizes().map(|(name, size)| format!("--define={name}={size}")).to_vec();
    for (name, share) in scripts::MIX {
        options.push(format!("{}@{share}", pgbench::script(directory, name, &scripts::script(name))?));
    }
    for system in systems {
        rows::load(system, include_str!("schema.sql"), &generate::TABLES, &generator)?;
        quiet(system);
    }
    let loaded_orders = order_count(&postgres)?;
    let mut new_orders = [Vec::new(), Vec::new()];
    let comparison = Comparison::run(systems, common, |side| {
        let (measurement, text) = pgbench::measure(systems[side], &arguments.traffic, "prepared", &options)?;
        new_orders[side].push(NewOrders::read(&text)?);
        Ok(measurement)
    })?;
    let [ours, theirs] = [0, 1].map(|side| judge(systems[side], &new_orders[side], loaded_orders));
    let verdicts = [ours?, theirs?];
    print(common, &comparison, &verdicts);
    ensure!(verdicts.iter().all(|verdict| verdict.complaints.is_empty()), "the consistency conditions are not met");
    Ok(())
}

/// The New-Order transactions of one round.
struct NewOrders {
    count: f64,
    per_second: f64,
}

impl NewOrders {
    /// Reads the lines that pgbench prints for its first script: one for the weight, then `- 9 transactions (…, tps = 3.0)`.
    fn read(text: &str) -> Result<NewOrders> {
        let mut lines = text.lines().skip_while(|line| !line.starts_with("SQL script 1:"));
        let line = lines.find(|line| line.contains("tps = ")).context("pgbench has said nothing of New-Order")?;
        Ok(NewOrders { count: pgbench::field(line, "- ")?, per_second: pgbench::field(line, "tps = ")? })
    }
}

fn order_count(system: &dyn System) -> Result<f64> {
    Ok(psql(&system.url(), "SELECT count(*) FROM orders")?.trim().parse()?)
}

fn judge(system: &dyn System, rounds: &[NewOrders], loaded_orders: f64) -> Result<Verdict> {
    let tpmc = 60.0 * median(rounds.iter().map(|round| round.per_second));
    let done: f64 = rounds.iter().map(|round| round.count).sum();
    Ok(Verdict {
        system: system.name(),
        tpmc,
        tpmc_per_core: tpmc / std::thread::available_parallelism()?.get() as f64,
        rolled_back_percent: 100.0 * (1.0 - (order_count(system)? - loaded_orders) / done),
        complaints: check_conditions(system)?,
    })
}

/// Checks each condition twice: it must hold, and it must fail in a transaction that plants a fault and is rolled back.
fn check_conditions(system: &dyn System) -> Result<Vec<String>> {
    let violations = |text: &str| anyhow::Ok(psql(&system.url(), text)?.trim().parse::<u64>()?);
    let mut complaints = Vec::new();
    for (title, text) in sections(include_str!("conditions.sql")) {
        eprintln!("checking {}: condition {title}", system.name());
        let (query, fault) = text.split_once(';').expect("a query, then a fault");
        let found = violations(query)?;
        if found > 0 {
            complaints.push(format!("condition {title}: violated {found} times"));
        } else if violations(&format!("BEGIN; {fault} {query}; ROLLBACK"))? == 0 {
            complaints.push(format!("condition {title}: its planted fault went unnoticed"));
        }
    }
    Ok(complaints)
}

fn print(common: &Common, comparison: &Comparison, verdicts: &[Verdict; 2]) {
    if common.json {
        let mut json = comparison.json();
        json["tpcc"] = serde_json::json!(verdicts);
        println!("{json}");
        return;
    }
    println!("{comparison}");
    println!("{:<28} {:>9} {:>11} {:>13}  consistency conditions", "", "tpmC", "per core", "rolled back %");
    for Verdict { system, tpmc, tpmc_per_core, rolled_back_percent, complaints } in verdicts {
        let conditions = match complaints.is_empty() {
            true => "all hold, and each notices its planted fault".to_owned(),
            false => format!("FAILED: {}", complaints.join("; ")),
        };
        println!("{system:<28} {tpmc:>9.0} {tpmc_per_core:>11.0} {rolled_back_percent:>13.1}  {conditions}");
    }
}
