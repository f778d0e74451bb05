//! `cargo xtask bench spans`: Locus against itself. The cost of a commit should hardly grow with its number of ranges, nor that
//! of a read by key with the size of its table.

use std::path::Path;

use anyhow::{Result, ensure};
use clap::value_parser;
use serde::Serialize;

use super::{
    Common, System, median, pgbench,
    postgres::psql,
    quiet,
    rounds::{Traffic, warm_ups},
    rows::{self, row},
};

#[derive(clap::Args)]
#[command(mut_arg("clients", |clients| clients.default_value("1")))]
pub struct Arguments {
    /// Rows of the large table; the small one has 10,000
    #[arg(long, env = "LOCUS_BENCH_LARGE_ROWS", default_value_t = 10_000_000, value_parser = value_parser!(u64).range(1..))]
    large_rows: u64,
    #[command(flatten)]
    traffic: Traffic,
}

const SMALL_ROWS: u64 = 10_000;
/// Every commit changes one row in each tenth of its table, so that only the number of ranges differs.
const PARTS: u64 = 10;
const PART_ROWS: u64 = SMALL_ROWS / PARTS;

/// One table, and the statement that is timed on it.
#[derive(Serialize)]
struct Case {
    name: String,
    #[serde(skip)]
    table: String,
    #[serde(skip)]
    script: String,
    /// The mean of each round.
    latencies_ms: Vec<f64>,
    /// The latency over that of the first case of its kind, the median of the pairs of rounds.
    times: f64,
    /// The number of ranges after the last round, and of the nodes that lead them.
    ranges: u64,
    leaders: u64,
}

pub fn run(arguments: &Arguments, common: &Common, directory: &Path) -> Result<()> {
    let locus = common.start_locus(directory)?;
    let url = locus.url();
    let spreads = [1, 3, 10];
    let mut commits = spreads.iter().map(|ranges| Case::commit(&url, *ranges)).collect::<Result<Vec<_>>>()?;
    compare(&locus, &mut commits, arguments, common, directory)?;
    for (case, ranges) in commits.iter().zip(spreads) {
        ensure!(case.ranges == ranges, "the table for {} has {} ranges in the end", case.name, case.ranges);
    }
    let mut reads = [Case::read(&url, "small", SMALL_ROWS)?, Case::read(&url, "large", arguments.large_rows)?];
    compare(&locus, &mut reads, arguments, common, directory)?;
    if common.json {
        println!("{}", serde_json::json!({"system": locus.name(), "commits": commits, "reads": reads}));
        return Ok(());
    }
    println!("{:<34} {:>7} {:>8} {:>11} {:>16}", locus.name(), "ranges", "leaders", "latency ms", "times the first");
    for Case { name, ranges, leaders, latencies_ms, times, .. } in commits.iter().chain(&reads) {
        println!("{name:<34} {ranges:>7} {leaders:>8} {:>11.3} {times:>16.2}", median(latencies_ms.iter().copied()));
    }
    Ok(())
}

fn compare(
    system: &dyn System,
    cases: &mut [Case],
    arguments: &Arguments,
    common: &Common,
    directory: &Path,
) -> Result<()> {
    quiet(system);
    let measure = |case: &Case| {
        let scripts = [pgbench::script(directory, &case.table, &case.script)?];
        anyhow::Ok(pgbench::measure(system, &arguments.traffic, "prepared", &scripts)?.0)
    };
    // A case whose leaders have yet to come to the clients would be slower for that alone.
    for case in cases.iter() {
        for _ in warm_ups(system) {
            eprintln!("warm-up: {:<34} {}", case.name, measure(case)?);
        }
    }
    for round in 1..=common.rounds {
        for case in cases.iter_mut() {
            let measurement = measure(case)?;
            eprintln!("round {round}: {:<34} {measurement}", case.name);
            ensure!(measurement.counts.failed == 0, "transactions have failed");
            case.latencies_ms.push(measurement.counts.latency_ms);
        }
    }
    let first = cases[0].latencies_ms.clone();
    for case in cases {
        case.times = median(case.latencies_ms.iter().zip(&first).map(|(own, first)| own / first));
        let count = |what: &str| {
            let text = format!("SELECT count({what}) FROM locus.ranges WHERE table_name LIKE '%.{}'", case.table);
            anyhow::Ok(psql(&system.url(), &text)?.trim().parse::<u64>()?)
        };
        (case.ranges, case.leaders) = (count("*")?, count("DISTINCT leader")?);
    }
    Ok(())
}

impl Case {
    fn commit(url: &str, ranges: u64) -> Result<Case> {
        let table = format!("spread{ranges}");
        let keys: Vec<String> = (0..PARTS).map(|part| format!(":id + {}", part * PART_ROWS)).collect();
        let script = format!(
            "\\set id random(0, {})\nUPDATE {table} SET n = n + 1 WHERE id IN ({});\n",
            PART_ROWS - 1,
            keys.join(", ")
        );
        let name = format!("a commit over {ranges} range{}", if ranges == 1 { "" } else { "s" });
        let borders: Vec<u64> = (0..ranges).map(|range| range * PARTS / ranges * PART_ROWS).collect();
        Case::load(url, name, table, SMALL_ROWS, &borders, script)
    }

    fn read(url: &str, table: &str, rows: u64) -> Result<Case> {
        let script = format!("\\set id random(0, {})\nSELECT n, note FROM {table} WHERE id = :id \\gset\n", rows - 1);
        Case::load(url, format!("a read among {rows} rows"), table.to_owned(), rows, &[0], script)
    }

    /// Ranges begin at the `borders`. Without one at 0 the table would share a range with the one before it.
    fn load(url: &str, name: String, table: String, rows: u64, borders: &[u64], script: String) -> Result<Case> {
        eprintln!("loading {table}: {rows} rows");
        psql(url, &format!("CREATE TABLE {table} (id int PRIMARY KEY, n int, note text)"))?;
        let borders: Vec<String> = borders.iter().map(|id| format!("({id})")).collect();
        psql(url, &format!("ALTER TABLE {table} SPLIT AT VALUES {}", borders.join(", ")))?;
        rows::copy(url, &table, |out| {
            (0..rows).try_for_each(|id| row!(out, id, 0, format_args!("the row with key {id}")))
        })?;
        Ok(Case { name, table, script, latencies_ms: Vec::new(), times: f64::NAN, ranges: 0, leaders: 0 })
    }
}
