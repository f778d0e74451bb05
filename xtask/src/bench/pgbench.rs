//! Runs pgbench and reads what it prints.

use std::{
    fs,
    path::Path,
    process::{Child, Command, Stdio},
};

use anyhow::{Context, Result, ensure};

use super::{
    System,
    rounds::{Counts, Measurement, Meter, Traffic},
};

pub fn initialise(url: &str, scale: u32) -> Result<()> {
    let scale = scale.to_string();
    output(pgbench()?.args(["--initialize", "--quiet", "--scale", &scale, url])).map(drop)
}

/// One round of the `scripts`, which are options of pgbench. Returns also all that pgbench has printed.
pub(super) fn measure(
    system: &dyn System,
    traffic: &Traffic,
    mode: &str,
    scripts: &[String],
) -> Result<(Measurement, String)> {
    let mut command = pgbench()?;
    command.args(["--no-vacuum", "--jobs=2", "--max-tries=100", "--protocol", mode]);
    command.args(["--client", &traffic.clients.to_string(), "--time", &traffic.seconds.to_string()]);
    let meter = Meter::start(system);
    let text = output(command.args(scripts).arg(system.url()))?;
    let counts = Counts {
        tps: field(&text, "tps = ")?,
        latency_ms: field(&text, "latency average = ")?,
        transactions: field(&text, "number of transactions actually processed: ")? as u64,
        retries: field(&text, "total number of retries: ")? as u64,
        failed: field(&text, "number of failed transactions: ")? as u64,
    };
    Ok((meter.stop(counts), text))
}

/// Writes a script into the directory, and returns the option that has pgbench run it.
pub(super) fn script(directory: &Path, name: &str, text: &str) -> Result<String> {
    let path = directory.join(name).with_extension("sql");
    fs::write(&path, text).context("cannot write the script")?;
    Ok(format!("--file={}", path.display()))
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
    let rest = text.split(label).nth(1).with_context(|| format!("`{label}` was not printed:\n{text}"))?;
    let number: String = rest.trim_start().chars().take_while(|c| c.is_ascii_digit() || *c == '.').collect();
    number.parse().with_context(|| format!("no number follows `{label}`"))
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
