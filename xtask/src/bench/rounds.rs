//! Rounds of a fixed length on two systems in turn, whichever program makes the load, and the table of their results.

use std::fmt;

use anyhow::Result;
use clap::value_parser;
use serde::Serialize;
use serde_json::{Value, json};

use super::{Common, System, median};

/// Rounds that are not counted, while a system adapts to the load.
const WARM_UPS_MAX: usize = 16;

/// The load of one round.
#[derive(clap::Args)]
pub struct Traffic {
    /// Connections, each with one transaction under way
    #[arg(long, env = "LOCUS_BENCH_CLIENTS", default_value_t = 8, value_parser = value_parser!(u32).range(1..))]
    pub clients: u32,
    /// Length of one round in seconds
    #[arg(long, env = "LOCUS_BENCH_SECONDS", default_value_t = 15, value_parser = value_parser!(u32).range(1..))]
    pub seconds: u32,
}

/// The rounds of Locus and, second, of the system that it is compared with.
pub struct Comparison {
    pub names: [&'static str; 2],
    pub rounds: [Vec<Measurement>; 2],
}

impl Comparison {
    /// Runs the rounds. `measure` gets the position of the system whose turn it is.
    pub fn run(
        systems: [&dyn System; 2],
        common: &Common,
        mut measure: impl FnMut(usize) -> Result<Measurement>,
    ) -> Result<Comparison> {
        let mut comparison = Comparison { names: systems.map(System::name), rounds: [Vec::new(), Vec::new()] };
        for side in 0..2 {
            for _ in warm_ups(systems[side]) {
                eprintln!("warm-up: {:<28} {}", comparison.names[side], measure(side)?);
            }
        }
        for round in 1..=common.rounds {
            for side in 0..2 {
                let measurement = measure(side)?;
                eprintln!("round {round}: {:<28} {measurement}", comparison.names[side]);
                comparison.rounds[side].push(measurement);
            }
        }
        Ok(comparison)
    }

    pub fn print(&self, common: &Common) {
        if common.json { println!("{}", self.json()) } else { println!("{self}") }
    }

    pub fn json(&self) -> Value {
        let results = [0, 1].map(|side| json!({"system": self.names[side], "rounds": self.rounds[side]}));
        json!({"ratio": self.ratio(), "results": results})
    }

    fn ratio(&self) -> f64 {
        median(self.rounds[0].iter().zip(&self.rounds[1]).map(|(ours, theirs)| ours.counts.tps / theirs.counts.tps))
    }
}

/// Yields once for each round of warm-up: at least one, and more until the system has settled.
pub fn warm_ups(system: &dyn System) -> impl Iterator {
    (0..WARM_UPS_MAX).take_while(|done| *done == 0 || !system.has_settled())
}

impl fmt::Display for Comparison {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "{:<28} {:>9} {:>11} {:>13} {:>12} {:>9} {:>9}",
            "median of rounds", "tps", "latency ms", "CPU ms/txn", "fsyncs/txn", "retries", "failed"
        )?;
        for (name, rounds) in self.names.iter().zip(&self.rounds) {
            let fsyncs = median(rounds.iter().filter_map(|round| round.fsyncs_per_transaction));
            writeln!(
                f,
                "{name:<28} {:>9.0} {:>11.3} {:>13.3} {:>12} {:>9} {:>9}",
                median(rounds.iter().map(|round| round.counts.tps)),
                median(rounds.iter().map(|round| round.counts.latency_ms)),
                median(rounds.iter().map(|round| round.cpu_ms_per_transaction)),
                if fsyncs.is_nan() { "unknown".to_owned() } else { format!("{fsyncs:.3}") },
                rounds.iter().map(|round| round.counts.retries).sum::<u64>(),
                rounds.iter().map(|round| round.counts.failed).sum::<u64>(),
            )?;
        }
        write!(f, "ratio (Locus / the other, median of the pairs of rounds): {:.3}", self.ratio())
    }
}

/// One round as the clients have seen it.
#[derive(Serialize)]
pub struct Counts {
    pub tps: f64,
    pub latency_ms: f64,
    pub transactions: u64,
    /// Attempts that ended in a conflict and were made again.
    pub retries: u64,
    pub failed: u64,
}

/// One round, and its cost to the servers.
#[derive(Serialize)]
pub struct Measurement {
    #[serde(flatten)]
    pub counts: Counts,
    pub cpu_ms_per_transaction: f64,
    pub fsyncs_per_transaction: Option<f64>,
}

impl fmt::Display for Measurement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Counts { tps, latency_ms, retries, failed, .. } = self.counts;
        let cpu_ms = self.cpu_ms_per_transaction;
        write!(f, "{tps:>8.0} tps {latency_ms:>8.3} ms {cpu_ms:>8.3} CPU ms/txn {retries} retries {failed} failed")
    }
}

/// What a system had used when a round began.
pub struct Meter<'a> {
    system: &'a dyn System,
    cpu_seconds: f64,
    fsyncs: Option<u64>,
}

impl Meter<'_> {
    pub fn start(system: &dyn System) -> Meter<'_> {
        Meter { system, fsyncs: system.fsyncs(), cpu_seconds: system.cpu_seconds() }
    }

    pub fn stop(self, counts: Counts) -> Measurement {
        let each = |amount: f64| amount / counts.transactions.max(1) as f64;
        let cpu_ms_per_transaction = each((self.system.cpu_seconds() - self.cpu_seconds) * 1000.0);
        let fsyncs = self.fsyncs.zip(self.system.fsyncs()).and_then(|(before, after)| after.checked_sub(before));
        Measurement { cpu_ms_per_transaction, fsyncs_per_transaction: fsyncs.map(|count| each(count as f64)), counts }
    }
}
