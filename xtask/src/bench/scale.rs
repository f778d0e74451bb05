//! `cargo xtask scale`: work of great size. Each case prints its figures beside what they are to be compared with.

use std::{
    fs::{self, File},
    io::{BufWriter, Write},
    path::Path,
    process::Command,
    time::Duration,
};

use anyhow::{Context, Result, ensure};
use clap::ValueEnum;

use super::{
    Scratch, System,
    failover::{now, sleep},
    grow, locus, median, pgbench,
    postgres::{self, psql},
    quiet, schemas,
};

#[derive(clap::Args)]
pub struct Arguments {
    /// What to measure
    #[arg(value_enum)]
    case: Case,
    /// Rows, tables or ranges; by default 1,000,000 (`grow`: 3,000,000), 10,000 and 1,000
    #[arg(long, env = "LOCUS_SCALE_SIZE")]
    size: Option<u64>,
    /// One process (`locus start`) rather than three nodes and a gateway
    #[arg(long, env = "LOCUS_SCALE_SINGLE")]
    single: bool,
}

#[derive(Clone, Copy, ValueEnum)]
enum Case {
    /// COPY, UPDATE, CREATE INDEX and DELETE of all rows, beside one PostgreSQL
    Bulk,
    /// One COPY while pgbench runs: its latency, the leases, the memory of processes
    Load,
    /// CREATE INDEX while 500 updates a second go on
    Index,
    /// A pushed-down scan on one core and on two
    Cores,
    /// Statements among many tables, beside the same among ten
    Tables,
    /// The statements of a migration, beside one PostgreSQL
    Ddl,
    /// The schemas of Roundcube, Icinga and Zabbix from their Debian packages, beside one PostgreSQL
    Schemas,
    /// A database backed up, dropped and restored, beside pg_basebackup of the same rows
    Backup,
    /// Three nodes become seven and three under pgbench and the bank workload
    Grow,
    /// The processor time that idle ranges take
    Idle,
}

const TABLE: &str = "CREATE TABLE items (cart int, line int, part int, amount int, total int8, price numeric(12, 2), \
                     shipped date, paid bool, mode text, note text, PRIMARY KEY (cart, line))";
const INDEX: &str = "CREATE INDEX ON items (part)";
const LINES_PER_CART: u64 = 4;

pub fn run(arguments: &Arguments) -> Result<()> {
    let directory = Scratch::new("scale")?;
    let rows = arguments.size.unwrap_or(1_000_000);
    if let Case::Grow = arguments.case {
        ensure!(!arguments.single, "one process cannot grow");
        return grow::run(&directory, arguments.size.unwrap_or(grow::ROWS));
    }
    let mut cluster = locus::Cluster::start(&directory, arguments.single)?;
    match arguments.case {
        Case::Bulk => bulk(&cluster, &directory, rows),
        Case::Load => load(&cluster, &directory, rows),
        Case::Index => index(&cluster, &directory, rows),
        Case::Cores => cores(&cluster, &directory, rows),
        Case::Tables => tables(&mut cluster, arguments.size.unwrap_or(10_000)),
        Case::Ddl => ddl(&cluster, &directory),
        Case::Schemas => schemas::run(&cluster, &directory),
        Case::Backup => backup(&cluster, &directory, rows),
        Case::Grow => unreachable!("it has started its own nodes"),
        Case::Idle => idle(&cluster, arguments.size.unwrap_or(1000)),
    }
}

fn bulk(cluster: &locus::Cluster, directory: &Path, rows: u64) -> Result<()> {
    const PASSES: usize = 5;
    let postgres = postgres::Cluster::start(directory, false)?;
    let systems: [&dyn System; 2] = [&postgres, cluster];
    let copy = write_rows(directory, rows)?;
    let (update, delete) = ("UPDATE items SET total = total + 1", "DELETE FROM items");
    println!("{rows} rows, {}; medians of {PASSES} passes", cluster.name());
    println!("{:<22} {:>12} {:>8} {:>6} {:>18}", "", "PostgreSQL s", "Locus s", "ratio", "then busy for, s");
    // PostgreSQL leaves the entries of deleted rows to VACUUM; Locus removes them with the rows.
    let rounds = [
        [("COPY", &*copy), ("UPDATE", update), ("DELETE", delete)],
        [("COPY", &*copy), ("CREATE INDEX", INDEX), ("DELETE with the index", delete)],
    ];
    for round in rounds {
        let mut figures = [const { Vec::new() }; 3];
        for _ in 0..PASSES {
            let renew = |system: &&dyn System| psql(&system.url(), &format!("DROP TABLE IF EXISTS items; {TABLE}"));
            systems.iter().try_for_each(|system| renew(system).map(drop))?;
            for ((name, text), figures) in round.iter().zip(&mut figures) {
                eprint!("{name:<22}\r");
                let theirs = seconds(&postgres.url(), text)?;
                quiet(&postgres);
                let ours = seconds(&cluster.url(), text)?;
                figures.push([theirs, ours, theirs / ours, quiet(cluster)]);
                let [expected, found] =
                    systems.map(|system| psql(&system.url(), "SELECT count(*), sum(total) FROM items"));
                ensure!(expected? == found?, "the tables differ after {name}");
            }
        }
        for ((name, _), figures) in round.iter().zip(figures) {
            let [theirs, ours, ratio, busy] = [0, 1, 2, 3].map(|at| median(figures.iter().map(|pass| pass[at])));
            println!("{name:<22} {theirs:>12.2} {ours:>8.2} {ratio:>6.2} {busy:>18.1}");
        }
    }
    Ok(())
}

fn load(cluster: &locus::Cluster, directory: &Path, rows: u64) -> Result<()> {
    let url = cluster.url();
    pgbench::initialise(&url, 4)?;
    psql(&url, TABLE)?;
    let copy = write_rows(directory, rows)?;
    let (_, calm) = beside(&url, "SELECT pg_sleep(8)", directory, &[])?;
    let terms = || psql(&url, "SELECT range_id, term FROM locus.ranges");
    let before = terms()?;
    let (took, busy) = beside(&url, &copy, directory, &[])?;
    let after = terms()?;
    let lost = before.lines().filter(|term| !after.lines().any(|now| now == *term)).count();
    let peak = cluster.pids().iter().filter_map(|pid| locus::peak_mib(*pid)).max().unwrap_or(0);
    println!("COPY of {rows} rows: {took:.1} s; the largest process took {peak} MiB; {lost} leases lost");
    println!("p99 of pgbench: {calm:.1} ms before, {busy:.1} ms meanwhile: {:.1} times", busy / calm);
    ensure!(psql(&url, "SELECT count(*) FROM items")?.trim() == rows.to_string(), "rows are missing");
    Ok(())
}

fn index(cluster: &locus::Cluster, directory: &Path, rows: u64) -> Result<()> {
    let url = fill(cluster, directory, rows)?;
    let script = directory.join("update.sql");
    let carts = rows / LINES_PER_CART;
    fs::write(
        &script,
        format!("\\set c random(0, {carts})\nUPDATE items SET part = part + 1 WHERE cart = :c AND line = 0;\n"),
    )?;
    let (took, p99) = beside(&url, INDEX, directory, &["--rate=500", "--file", &script.to_string_lossy()])?;
    let sum = |condition: &str| psql(&url, &format!("SELECT count(*), sum(part) FROM items WHERE {condition}"));
    ensure!(sum("part BETWEEN 0 AND 999999")? == sum("true")?, "the index and the table differ");
    println!("CREATE INDEX on {rows} rows: {took:.1} s; no update failed, their p99 was {p99:.1} ms");
    Ok(())
}

fn cores(cluster: &locus::Cluster, directory: &Path, rows: u64) -> Result<()> {
    let url = fill(cluster, directory, rows)?;
    split(&url, (1..8).map(|part| part * rows / LINES_PER_CART / 8))?;
    let scan = |cores: &str| {
        for pid in cluster.pids() {
            pgbench::output(Command::new("taskset").args([
                "--all-tasks",
                "--pid",
                "--cpu-list",
                cores,
                &pid.to_string(),
            ]))?;
        }
        typical_ms(&url, 9, |_| "SELECT mode, sum(price) FROM items WHERE note LIKE '%7%' GROUP BY 1".to_owned())
    };
    let pairs = (0..5).map(|_| Ok((scan("0")?, scan("0,1")?))).collect::<Result<Vec<_>>>()?;
    println!("a scan of {rows} rows in 8 ranges, ms on one core and on two: {pairs:.0?}");
    println!("median: {:.2} times", median(pairs.iter().map(|(one, two)| one / two)));
    Ok(())
}

fn tables(cluster: &mut locus::Cluster, count: u64) -> Result<()> {
    let url = &cluster.url();
    let create = |name: String| format!("CREATE TABLE {name} (id int PRIMARY KEY, name text);");
    let mut made = 0;
    println!(
        "{:>7} {:>16} {:>10} {:>14} {:>19}",
        "tables", "CREATE TABLE ms", "SELECT ms", "DROP TABLE ms", "gateway restart ms"
    );
    for count in [10, count] {
        while made < count {
            let next = count.min(made + 100);
            psql(url, &(made..next).map(|n| create(format!("t{n}"))).collect::<String>())?;
            made = next;
            eprint!("{made:>7}\r");
        }
        let creating = typical_ms(url, 9, |n| create(format!("more{n}")))?;
        let selecting = typical_ms(url, 9, |n| format!("SELECT * FROM t{n} WHERE id = 1"))?;
        let dropping = typical_ms(url, 9, |n| format!("DROP TABLE more{n}"))?;
        let restart = cluster.restart_gateway("SELECT * FROM t1")?.as_millis();
        println!("{count:>7} {creating:>16.2} {selecting:>10.2} {dropping:>14.2} {restart:>19}");
    }
    Ok(())
}

fn ddl(cluster: &locus::Cluster, directory: &Path) -> Result<()> {
    const MIGRATION: [&str; 9] = [
        "CREATE TABLE t# (id serial PRIMARY KEY, name text)",
        "ALTER TABLE t# ADD parent int",
        "CREATE INDEX ON t# (parent)",
        "ALTER TABLE t# ADD UNIQUE (name)",
        "ALTER TABLE t# ADD FOREIGN KEY (parent) REFERENCES t#",
        "ALTER TABLE t# ALTER name SET NOT NULL",
        "ALTER TABLE t# ALTER name TYPE varchar(9)",
        "CREATE VIEW v# AS SELECT * FROM t#",
        "DROP TABLE t# CASCADE",
    ];
    let postgres = postgres::Cluster::start(directory, false)?;
    println!("{:<54} {:>13} {:>9} {:>6}", cluster.name(), "PostgreSQL ms", "Locus ms", "times");
    let line =
        |text: &str, theirs: f64, ours: f64| println!("{text:<54} {theirs:>13.2} {ours:>9.2} {:>6.1}", ours / theirs);
    let mut sums = (0.0, 0.0);
    for text in MIGRATION {
        let statement = |n: u32| text.replace('#', &n.to_string());
        let (theirs, ours) = (typical_ms(&postgres.url(), 49, statement)?, typical_ms(&cluster.url(), 49, statement)?);
        line(text, theirs, ours);
        sums = (sums.0 + theirs, sums.1 + ours);
    }
    line("the whole migration", sums.0, sums.1);
    Ok(())
}

fn backup(cluster: &locus::Cluster, directory: &Path, rows: u64) -> Result<()> {
    const DIGEST: &str = "SELECT count(*), sum(hashtext(items::text)) FROM items";
    let postgres = postgres::Cluster::start(directory, false)?;
    psql(&cluster.url(), "CREATE DATABASE shop")?;
    let (shop, copy) = (format!("{}?dbname=shop", cluster.url()), write_rows(directory, rows)?);
    eprintln!("loading {rows} rows");
    for url in [&postgres.url(), &shop] {
        [TABLE, &copy].iter().try_for_each(|text| psql(url, text).map(drop))?;
    }
    let expected = psql(&shop, DIGEST)?;
    psql(&postgres.url(), "CHECKPOINT")?;
    let megabytes =
        psql(&postgres.url(), "SELECT pg_database_size(current_database()) / 1e6")?.trim().parse::<f64>()?;
    println!("{rows} rows, {megabytes:.0} MB in PostgreSQL, which all rates refer to; {}", cluster.name());
    let report = |what: &str, seconds: f64| println!("{what:<16} {seconds:>7.1} s {:>7.0} MB/s", megabytes / seconds);
    quiet(cluster);
    let (begin, mut basebackup) = (now(), Command::new(postgres::program("pg_basebackup")?));
    basebackup.args(["--checkpoint=fast", "--dbname", &postgres.url(), "--pgdata"]).arg(directory.join("basebackup"));
    pgbench::output(&mut basebackup)?;
    report("pg_basebackup", (now() - begin).as_secs_f64());
    let location = format!("'file://{}'", directory.join("backup").display());
    report("BACKUP", seconds(&cluster.url(), &format!("BACKUP DATABASE shop TO {location}"))?);
    psql(&cluster.url(), "DROP DATABASE shop")?;
    report("RESTORE", seconds(&cluster.url(), &format!("RESTORE DATABASE shop FROM {location}"))?);
    ensure!(psql(&shop, DIGEST)? == expected, "the restored rows differ");
    Ok(())
}

fn idle(cluster: &locus::Cluster, ranges: u64) -> Result<()> {
    const SETTLING: Duration = Duration::from_secs(40);
    const MEASURED: Duration = Duration::from_secs(10);
    psql(&cluster.url(), TABLE)?;
    split(&cluster.url(), 1..ranges)?;
    eprintln!("leaving {ranges} ranges alone for {SETTLING:?}");
    sleep(SETTLING);
    let used = || cluster.pids().iter().map(|pid| locus::cpu_seconds(*pid)).collect::<Vec<f64>>();
    let before = used();
    sleep(MEASURED);
    let share = |(after, before): (f64, f64)| format!("{:.1}", (after - before) * 100.0 / MEASURED.as_secs_f64());
    let shares: Vec<String> = used().into_iter().zip(before).map(share).collect();
    println!("% of a core for each process, nodes first: {}", shares.join(", "));
    println!("a scan that wakes them all: {:.2} s", seconds(&cluster.url(), "SELECT count(*) FROM items")?);
    Ok(())
}

/// Writes a file of rows for [`TABLE`] and returns the command that loads it.
fn write_rows(directory: &Path, rows: u64) -> Result<String> {
    let path = directory.join("items.tsv");
    let mut file = BufWriter::new(File::create(&path)?);
    for row in 0..rows {
        let (cart, line, part) = (row / LINES_PER_CART, row % LINES_PER_CART, row * 7919 % 200_000);
        let (amount, day, mode) = (row % 50, 1 + row % 28, ["air", "rail", "truck"][row as usize % 3]);
        writeln!(
            file,
            "{cart}\t{line}\t{part}\t{amount}\t{row}\t{part}.25\t2026-03-{day:02}\tt\t{mode}\tpart {part} for cart {cart}"
        )?;
    }
    file.flush()?;
    Ok(format!("\\copy items FROM '{}'", path.display()))
}

/// Makes and fills [`TABLE`]; returns the cluster's URL.
fn fill(cluster: &locus::Cluster, directory: &Path, rows: u64) -> Result<String> {
    psql(&cluster.url(), TABLE)?;
    psql(&cluster.url(), &write_rows(directory, rows)?)?;
    quiet(cluster);
    Ok(cluster.url())
}

fn split(url: &str, carts: impl Iterator<Item = u64>) -> Result<()> {
    let carts: Vec<String> = carts.map(|cart| format!("({cart})")).collect();
    psql(url, &format!("ALTER TABLE items SPLIT AT VALUES {}", carts.join(", "))).map(drop)
}

fn seconds(url: &str, text: &str) -> Result<f64> {
    let begin = now();
    psql(url, text)?;
    Ok((now() - begin).as_secs_f64())
}

/// The median time of `count` statements in one session, in milliseconds.
fn typical_ms(url: &str, count: u32, statement: impl Fn(u32) -> String) -> Result<f64> {
    let mut psql = Command::new(postgres::program("psql")?);
    psql.args(["--no-psqlrc", "-q", "--set=ON_ERROR_STOP=1", url, "-c", "\\timing on"]);
    let text = pgbench::output(psql.args((0..count).map(|n| format!("--command={}", statement(n)))))?;
    Ok(median(text.lines().filter_map(|line| pgbench::field(line, "Time: ").ok())))
}

/// Runs a statement while four clients of pgbench work, none of which may fail. Returns the statement's seconds and the 99th
/// percentile of their latency in milliseconds.
fn beside(url: &str, text: &str, directory: &Path, options: &[&str]) -> Result<(f64, f64)> {
    let prefix = directory.join("latencies");
    let mut command = Command::new(postgres::program("pgbench")?);
    command.args(["--no-vacuum", "--protocol=prepared", "--client=4", "--time=3600", "--log", "--log-prefix"]);
    let bench = pgbench::spawn(command.arg(&prefix).args(options).arg(url))?;
    let (took, pid) = (seconds(url, text), bench.id().to_string());
    // This is how pgbench learns that its time is over.
    pgbench::output(Command::new("kill").args(["-ALRM", &pid]))?;
    pgbench::finish(bench)?;
    let log = fs::read_to_string(prefix.with_extension(pid))?;
    let mut micros: Vec<u64> = log.lines().filter_map(|line| line.split(' ').nth(2)?.parse().ok()).collect();
    micros.sort_unstable();
    Ok((took?, *micros.get(micros.len() * 99 / 100).context("pgbench has done nothing")? as f64 / 1000.0))
}
