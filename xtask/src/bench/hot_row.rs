//! `cargo xtask hot-row`: many sessions change one row. Who waits must cost next to nothing, so that there are about as many
//! changes in a second whether few wait or many.

use std::{fs, path::Path, process::Command};

use anyhow::{Result, ensure};

use super::{
    Scratch, System, locus, pgbench,
    postgres::{self, psql},
};

#[derive(clap::Args)]
pub struct Arguments {
    /// Numbers of sessions
    #[arg(long, env = "LOCUS_HOT_ROW_SESSIONS", value_delimiter = ',', default_values_t = [16, 110, 500])]
    sessions: Vec<u32>,
    /// Length of one run in seconds
    #[arg(long, env = "LOCUS_HOT_ROW_SECONDS", default_value_t = 10)]
    seconds: u32,
    /// Fail when the best and the worst number of sessions differ by more than this factor
    #[arg(long, env = "LOCUS_HOT_ROW_RATIO_MAX", default_value_t = 2.0)]
    ratio_max: f64,
    /// One process (`locus start`) rather than three nodes and a gateway
    #[arg(long)]
    single: bool,
}

/// What each session does again and again.
const SCRIPTS: [(&str, &str); 3] = [
    ("serializable", "UPDATE hot SET n = n + 1 WHERE id = 1;\n"),
    ("read committed", "BEGIN ISOLATION LEVEL READ COMMITTED;\nUPDATE hot SET n = n + 1 WHERE id = 1;\nCOMMIT;\n"),
    ("two rows", "BEGIN;\nUPDATE hot SET n = n + 1 WHERE id = 1;\nUPDATE hot SET n = n + 1 WHERE id = 2;\nCOMMIT;\n"),
];

pub fn run(arguments: &Arguments) -> Result<()> {
    let directory = Scratch::new("hot-row")?;
    let cluster = locus::Cluster::start(&directory, arguments.single)?;
    psql(&cluster.url(), "CREATE TABLE hot (id int PRIMARY KEY, n int); INSERT INTO hot VALUES (1, 0), (2, 0)")?;
    println!("{:<15} {:>9} {:>14} {:>12} {:>8}", "transactions", "sessions", "a second", "latency ms", "retried");
    let mut worst: f64 = 1.0;
    for (name, text) in SCRIPTS {
        let script = directory.join("script.sql");
        fs::write(&script, text)?;
        let mut rates = Vec::new();
        for sessions in &arguments.sessions {
            rates.push(measure(&cluster.url(), name, &script, *sessions, arguments.seconds)?);
        }
        let (least, most) =
            rates.iter().fold((f64::MAX, 0.0_f64), |(low, high), rate| (low.min(*rate), high.max(*rate)));
        println!("{name:<15} best / worst: {:.2}", most / least);
        worst = worst.max(most / least);
    }
    ensure!(worst <= arguments.ratio_max, "the number of sessions matters by a factor of {worst:.2}");
    Ok(())
}

/// Transactions a second. Each must have counted.
fn measure(url: &str, name: &str, script: &Path, sessions: u32, seconds: u32) -> Result<f64> {
    let before = count(url)?;
    let mut command = Command::new(postgres::program("pgbench")?);
    command.args(["--no-vacuum", "--jobs=2", "--max-tries=1000", "--protocol=prepared", "--file"]).arg(script);
    command.args(["--client", &sessions.to_string(), "--time", &seconds.to_string(), url]);
    let text = pgbench::output(&mut command)?;
    let number = |label| pgbench::field(&text, label);
    let (done, failed) =
        (number("number of transactions actually processed: ")?, number("number of failed transactions: ")?);
    let (rate, latency) = (number("tps = ")?, number("latency average = ")?);
    println!(
        "{name:<15} {sessions:>9} {rate:>14.0} {latency:>12.1} {:>8}",
        number("number of transactions retried: ")?
    );
    let counted = count(url)? - before;
    ensure!(failed == 0.0, "{failed} transactions failed");
    ensure!(counted == done as u64, "{done} transactions were acknowledged, and {counted} have counted");
    Ok(rate)
}

fn count(url: &str) -> Result<u64> {
    Ok(psql(url, "SELECT n FROM hot WHERE id = 1")?.trim().parse()?)
}
