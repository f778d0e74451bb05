//! `cargo xtask hostile`: wrong, deep, huge and expensive statements by many sessions, beside an ordinary load that must not
//! notice them.
//!
//! 1. [`corpus`] holds the statements that once ended something; every session begins with them, each at another place.
//! 2. [`grammar`] draws the others: calls of every function of `pg_proc` with extreme arguments ([`values`]), long chains,
//!    joins without a condition, broken text, changes that must be refused.
//! 3. [`session`] sends them through psql, in batches, and hangs up in the middle now and then.
//! 4. [`watch`] looks at the processes, their memory and their leaderships meanwhile.

mod corpus;
mod grammar;
mod session;
mod values;
mod watch;

use std::{collections::BTreeMap, sync::atomic::AtomicBool, time::Duration};

use anyhow::{Context, Result, ensure};

use crate::bench::{Scratch, System, locus, pgbench, postgres::psql};
use grammar::Grammar;
use session::{Report, Session};
use watch::Watch;

#[derive(clap::Args)]
pub struct Arguments {
    /// Length of the run in seconds
    #[arg(long, env = "LOCUS_HOSTILE_SECONDS", default_value_t = 120)]
    seconds: u32,
    /// Sessions that send statements, beside four clients of pgbench
    #[arg(long, env = "LOCUS_HOSTILE_SESSIONS", default_value_t = 20)]
    sessions: u32,
    /// One process (`locus start`) rather than three nodes and a gateway
    #[arg(long, env = "LOCUS_HOSTILE_SINGLE")]
    single: bool,
    /// What the statements are drawn from; the same seed gives every session the same statements
    #[arg(long, env = "LOCUS_HOSTILE_SEED", default_value_t = 1)]
    seed: u64,
    /// What every statement has until it is ended, in milliseconds
    #[arg(long, env = "LOCUS_HOSTILE_TIMEOUT_MS", default_value_t = 1000)]
    statement_timeout_ms: u32,
    /// What a process may take at most, in MiB
    #[arg(long, env = "LOCUS_HOSTILE_MEMORY_MIB", default_value_t = 3072)]
    memory_mib: u64,
    /// Send only the known statements, one at a time, and tell what each does; for a binary that lacks their mends
    #[arg(long, env = "LOCUS_HOSTILE_ONE_BY_ONE", conflicts_with = "json")]
    one_by_one: bool,
    /// For programs
    #[arg(long)]
    json: bool,
}

pub fn run(arguments: &Arguments) -> Result<()> {
    if arguments.one_by_one {
        return one_by_one(arguments);
    }
    let directory = Scratch::new("hostile")?;
    let cluster = locus::Cluster::start(&directory, arguments.single)?;
    let url = cluster.url();
    pgbench::initialise(&url, 1)?;
    psql(&url, grammar::SETUP).context("the tables of the run")?;
    let grammar = Grammar::read(&url)?;
    eprintln!("{} functions, {} sessions, {} s", grammar.functions(), arguments.sessions, arguments.seconds);

    let watch = Watch::new(cluster.pids(), &url, arguments.memory_mib)?;
    let bench = pgbench::start(&url, 4, arguments.seconds)?;
    let stop = AtomicBool::new(false);
    let (reports, seen) = std::thread::scope(|scope| {
        let watching = scope.spawn(|| watch.run(&stop));
        let sessions: Vec<_> = (0..arguments.sessions)
            .map(|number| {
                let session = Session::new(number, arguments.seed, &url, &directory, arguments.statement_timeout_ms);
                let (grammar, until) = (&grammar, Duration::from_secs(u64::from(arguments.seconds)));
                scope.spawn(move || session.run(grammar, until))
            })
            .collect();
        let reports: Vec<Report> = sessions.into_iter().filter_map(|session| session.join().ok()).collect();
        stop.store(true, std::sync::atomic::Ordering::Relaxed);
        (reports, watching.join())
    });
    let mut failures = seen.map_err(|_| anyhow::anyhow!("the watch panicked"))?;
    ensure!(reports.len() == arguments.sessions as usize, "a session of this program panicked");
    let load = pgbench::finish(bench);
    match &load {
        Ok(load) if load.longest_pause_seconds() > PAUSE_SECONDS_MAX => {
            failures.push(format!("pgbench stood still: {} s", load.longest_pause_seconds()));
        }
        Ok(_) => {}
        Err(error) => failures.push(format!("pgbench: {error:#}")),
    }
    let report = Report::merge(reports);
    failures.extend(report.failures.iter().cloned());
    print(arguments, &report, load.map(|load| load.tps).unwrap_or(0.0), &watch, &failures);
    ensure!(failures.is_empty(), "{} failures", failures.len());
    Ok(())
}

/// Sends each statement of the corpus alone. The first crash would hide the others, so a new cluster follows each failure.
fn one_by_one(arguments: &Arguments) -> Result<()> {
    let mut left = corpus::statements().into_iter();
    let mut failed = 0;
    while left.len() > 0 {
        let directory = Scratch::new("hostile")?;
        let cluster = locus::Cluster::start(&directory, arguments.single)?;
        let url = cluster.url();
        for statement in grammar::SETUP.trim().split_inclusive(';') {
            psql(&url, statement).context("the tables of the run")?;
        }
        let watch = Watch::new(cluster.pids(), &url, arguments.memory_mib)?;
        let session = Session::new(0, arguments.seed, &url, &directory, arguments.statement_timeout_ms);
        for statement in left.by_ref() {
            let mut failures = session.send(&statement)?.failures;
            if !failures.iter().any(|failure| failure.starts_with("no answer")) {
                failures.extend(watch.run(&AtomicBool::new(true)));
            }
            let kinds: Vec<&str> = failures.iter().filter_map(|failure| failure.split(": ").next()).collect();
            if !kinds.is_empty() {
                println!("FAILED ({}): {statement:.100}", kinds.join(", "));
                failed += 1;
                cluster.kill();
                break;
            }
            println!("ok: {statement:.100}");
        }
    }
    ensure!(failed == 0, "{failed} statements failed");
    Ok(())
}

/// How long the ordinary load may stand still: two busy cores are shared by everybody.
const PAUSE_SECONDS_MAX: usize = 10;

fn print(arguments: &Arguments, report: &Report, tps: f64, watch: &Watch, failures: &[String]) {
    let (statements, outcomes, peak) = (report.statements, &report.outcomes, watch.peak_mib());
    if arguments.json {
        println!(
            "{}",
            serde_json::json!({
                "statements": statements, "outcomes": outcomes, "pgbench_tps": tps, "peak_mib": peak, "failures": failures,
            })
        );
        return;
    }
    println!("{statements} statements; pgbench {tps:.0} tps meanwhile; the largest process took {peak} MiB");
    let line = |(state, count): (&String, &u64)| format!("{state} {count}");
    println!("answers by SQLSTATE: {}", outcomes.iter().map(line).collect::<Vec<_>>().join(", "));
    let mut kinds: BTreeMap<&str, Vec<&String>> = BTreeMap::new();
    for failure in failures {
        kinds.entry(failure.split(": ").next().unwrap_or_default()).or_default().push(failure);
    }
    for (kind, failures) in kinds {
        println!("FAILED {} times: {kind}", failures.len());
        failures.iter().take(12).for_each(|failure| println!("  {failure}"));
    }
}

/// SplitMix64 (Steele, Lea and Flood, OOPSLA 2014), from its seed.
pub struct Rng(pub u64);

impl Rng {
    pub fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((mixed ^ (mixed >> 31)) % bound.max(1) as u64) as usize
    }

    /// Both ends are included.
    pub fn between(&mut self, low: i64, high: i64) -> i64 {
        low + self.below((high - low + 1) as usize) as i64
    }

    pub fn pick<'a, T>(&mut self, items: &'a [T]) -> &'a T {
        &items[self.below(items.len())]
    }

    pub fn chance(&mut self, of: usize) -> bool {
        self.below(of) == 0
    }
}
