//! `cargo xtask bench tpch`: the 22 queries of TPC-H, one at a time, on Locus and on one PostgreSQL.

mod generate;

use std::path::Path;

use anyhow::{Result, ensure};

use super::{Common, System, answers, postgres, quiet, rows};

#[derive(clap::Args)]
pub struct Arguments {
    /// Scale factor, also a fraction: 1 is 6 million lines of orders, 1 GB in all
    #[arg(long, env = "LOCUS_BENCH_TPCH_SCALE", default_value_t = 1.0)]
    scale: f64,
    #[command(flatten)]
    answers: answers::Arguments,
}

pub fn run(arguments: &Arguments, common: &Common, directory: &Path) -> Result<()> {
    ensure!(arguments.scale > 0.0 && arguments.scale <= 300.0, "--scale must be above 0 and at most 300");
    let postgres = postgres::Cluster::start(directory, false)?;
    let locus = common.start_locus(directory)?;
    let systems: [&dyn System; 2] = [&locus, &postgres];
    let generator = generate::Generator::new(arguments.scale);
    for system in systems {
        rows::load(system, include_str!("schema.sql"), &generate::TABLES, &generator)?;
        quiet(system);
    }
    let queries = include_str!("queries.sql").replace(":scale", &arguments.scale.to_string());
    answers::compare(systems, &queries, &format!("TPC-H at scale {}", arguments.scale), &arguments.answers, common)
}
