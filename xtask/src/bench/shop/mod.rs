//! `cargo xtask bench shop`: queries of the kind that applications write, on 200,000 orders of 20,000 customers. Each was once far
//! slower than on PostgreSQL, or still is.

use std::path::Path;

use anyhow::Result;

use super::{
    Common, System, answers,
    postgres::{self, psql},
    quiet,
};

pub fn run(arguments: &answers::Arguments, common: &Common, directory: &Path) -> Result<()> {
    let postgres = postgres::Cluster::start(directory, false)?;
    let locus = common.start_locus(directory)?;
    let systems: [&dyn System; 2] = [&locus, &postgres];
    for system in systems {
        eprintln!("loading {}", system.name());
        psql(&system.url(), include_str!("tables.sql"))?;
        psql(&system.url(), "VACUUM ANALYZE")?;
        quiet(system);
    }
    answers::compare(systems, include_str!("queries.sql"), "Queries of a shop", arguments, common)
}
