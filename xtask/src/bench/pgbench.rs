//! Runs pgbench and reads what it prints.

use std::{
    fmt,
    path::Path,
    process::{Child, Command, Stdio},
};

use anyhow::{Context, Result, ensure};

use super::{Arguments, System, Workload};

#[derive(Clone, Debug, serde::Serialize)]
pub struct Measurement {
    pub tps: f64,
    pub latency_ms: f64,
    pub transactions: u64,
    pub failed: u64,
    pub cpu_ms_per_transaction: f64,
    pub fsyncs_per_transaction: Option<f64>,
}

impl fmt::Display for Measurement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{:>8.0} tps {:>8.3} ms {:>8.3} CPU ms/txn {} failed",
            self.tps, self.latency_ms, self.cpu_ms_per_transaction, self.failed
        )
    }
}

pub fn initialise(url: &str, scale: u32) -> Result<()> {
    let scale = scale.to_string();
    output(pgbench()?.args(["--initialize", "--quiet", "--scale", &scale, url])).map(drop)
}

pub fn measure(system: &dyn System, arguments: &Arguments, script: &Path) -> Result<Measurement> {
    let mut command = pgbench()?;
    let (clients, seconds) = (arguments.clients.to_string(), arguments.seconds.to_string());
    command.args(["--no-vacuum", "--jobs=2", "--max-tries=100", "--protocol", &arguments.mode]);
    command.args(["--client", &clients, "--time", &seconds]);
    match arguments.workload {
        Workload::Tpcb => command.arg("--builtin=tpcb-like"),
        Workload::Select => command.arg("--builtin=select-only"),
        Workload::Kv => command.arg("--file").arg(script),
    };
    let (cpu, fsyncs) = (system.cpu_seconds(), system.fsyncs());
    let text = output(command.arg(system.url()))?;
    let transactions = field(&text, "number of transactions actually processed: ")? as u64;
    let each = |amount: f64| amount / (transactions.max(1)) as f64;
    Ok(Measurement {
        tps: field(&text, "tps = ")?,
        latency_ms: field(&text, "latency average = ")?,
        transactions,
        failed: field(&text, "number of failed transactions: ").unwrap_or(0.0) as u64,
        cpu_ms_per_transaction: each((system.cpu_seconds() - cpu) * 1000.0),
        fsyncs_per_transaction: fsyncs.zip(system.fsyncs()).map(|(before, after)| each((after - before) as f64)),
    })
}

/// Starts tpcb-like beside whatever else happens; [`finish`] waits for it.
pub fn start(url: &str, clients: u32, seconds: u32) -> Result<Child> {
    let mut command = limited(&super::postgres::program("pgbench")?, seconds + 60);
    let (clients, seconds) = (clients.to_string(), seconds.to_string());
    command.args(["--no-vacuum", "--jobs=2", "--max-tries=1000", "--protocol=prepared", "--client", &clients]);
    spawn(command.args(["--progress=1", "--time", &seconds, url]))
}

/// Starts pgbench so that [`finish`] can read what it prints.
pub fn spawn(command: &mut Command) -> Result<Child> {
    Ok(command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?)
}

/// What a run in the background has done.
pub struct Load {
    pub transactions: u64,
    pub tps: f64,
    /// Transactions that were tried again after a serialization failure or a deadlock.
    pub retried: u64,
    /// Transactions a second, for every second.
    progress: Vec<f64>,
}

impl Load {
    /// The longest time without any transaction.
    pub fn longest_pause_seconds(&self) -> usize {
        self.progress.split(|tps| *tps > 0.0).map(<[f64]>::len).max().unwrap_or(0)
    }
}

/// Waits for the end of a run; no transaction may have failed.
pub fn finish(bench: Child) -> Result<Load> {
    let output = bench.wait_with_output()?;
    let (text, errors) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    ensure!(output.status.success(), "pgbench failed: {text}\n{errors}");
    let failed = field(&text, "number of failed transactions: ")?;
    ensure!(failed == 0.0, "{failed} transactions failed");
    let seconds = errors.lines().filter(|line| line.starts_with("progress: "));
    Ok(Load {
        transactions: field(&text, "number of transactions actually processed: ")? as u64,
        tps: field(&text, "tps = ")?,
        retried: field(&text, "number of transactions retried: ").unwrap_or(0.0) as u64,
        progress: seconds.map(|line| field(line, " s, ")).collect::<Result<_>>()?,
    })
}

/// The number behind a label.
pub fn field(text: &str, label: &str) -> Result<f64> {
    let rest = text.split(label).nth(1).with_context(|| format!("pgbench did not print `{label}`:\n{text}"))?;
    let number: String = rest.chars().take_while(|c| c.is_ascii_digit() || *c == '.').collect();
    number.parse().with_context(|| format!("pgbench printed `{label}{number}`"))
}

fn pgbench() -> Result<Command> {
    Ok(Command::new(super::postgres::program("pgbench")?))
}

/// A program that is ended after so many seconds, however it hangs.
pub fn limited(program: &Path, seconds: u32) -> Command {
    let mut command = Command::new("timeout");
    command.args(["--kill-after=5", &seconds.to_string()]).arg(program);
    command
}

pub fn output(command: &mut Command) -> Result<String> {
    let output = command.output().with_context(|| format!("cannot start {command:?}"))?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{command:?} failed: {}\n{text}\n{errors}", output.status);
    Ok(text)
}
