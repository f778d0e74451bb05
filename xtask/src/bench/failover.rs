//! `cargo xtask failover`: pgbench runs while the leader of a hot range, or the oracle, is killed or paused again and again. Each time
//! it is measured how long a new session needs to change a row of that range. Then the books must balance and hold every acknowledged
//! transaction. At the end the same after a kill of all processes at once.

use std::{
    fs,
    process::{Child, Command, Stdio},
    time::{Duration, Instant},
};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use super::{Scratch, locus, pgbench, postgres};

/// The length of one run of pgbench, in seconds. It is started again until all faults are through.
const LOAD_SECONDS: u32 = 10;
const PATIENCE: Duration = Duration::from_secs(60);
/// Between a kill and the next start. A process that is still dying would be taken for one that runs, and not be started.
const DYING: Duration = Duration::from_secs(1);
/// A node does not vote in the first second after its start.
const QUIET: Duration = Duration::from_millis(1050);

#[derive(clap::Args)]
pub struct Arguments {
    /// How many leaders are struck
    #[arg(long, env = "LOCUS_FAILOVER_KILLS", default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..))]
    kills: u32,
    /// Whose node is struck
    #[arg(long, env = "LOCUS_FAILOVER_VICTIM", value_enum, default_value_t = Victim::Hot)]
    victim: Victim,
    /// Stop the node by SIGSTOP until the next success, rather than end it by SIGKILL
    #[arg(long, env = "LOCUS_FAILOVER_PAUSE")]
    pause: bool,
    /// pgbench scale: 100,000 accounts each
    #[arg(long, env = "LOCUS_FAILOVER_SCALE", default_value_t = 1)]
    scale: u32,
    /// pgbench's sessions
    #[arg(long, env = "LOCUS_FAILOVER_CLIENTS", default_value_t = 8)]
    clients: u32,
    /// For programs
    #[arg(long, env = "LOCUS_FAILOVER_JSON")]
    json: bool,
}

#[derive(Clone, Copy, clap::ValueEnum)]
enum Victim {
    /// The leader of the tellers' range, to which every transaction writes
    Hot,
    /// The leader of the system range, which every transaction asks for timestamps
    Oracle,
}

struct Demo {
    program: std::path::PathBuf,
    data: std::path::PathBuf,
    report: std::path::PathBuf,
}

pub fn run(arguments: &Arguments) -> Result<()> {
    let directory = Scratch::new("failover")?;
    let program = locus::build()?;
    let demo = Demo { program, data: directory.join("data"), report: directory.join("demo.json") };
    demo.start()?;
    let url = demo.url()?;
    pgbench::initialise(&url, arguments.scale)?;
    postgres::psql(&url, "ALTER TABLE pgbench_tellers SPLIT AT VALUES (1)")?;

    let (mut times_ms, mut acknowledged) = (Vec::new(), 0);
    while times_ms.len() < arguments.kills as usize {
        let bench = pgbench::start(&url, arguments.clients, LOAD_SECONDS)?;
        // The last fault of a run must find the load still there.
        let last_fault = now() + Duration::from_secs(u64::from(LOAD_SECONDS) - 1);
        sleep(Duration::from_millis(300));
        while times_ms.len() < arguments.kills as usize && now() < last_fault {
            let (node, time) = strike(&demo, &url, arguments)?;
            times_ms.push(time.as_millis());
            eprintln!("{} of {}: node {node}, {} ms", times_ms.len(), arguments.kills, time.as_millis());
        }
        acknowledged += pgbench::finish(bench)?.transactions;
    }
    check_books(&url, acknowledged)?;
    let restart = kill_all(&demo, arguments, acknowledged)?;
    print(arguments, times_ms, restart);
    Ok(())
}

/// Strikes one leader and brings it back. Returns its node, and the time from the signal to the next success.
fn strike(demo: &Demo, url: &str, arguments: &Arguments) -> Result<(String, Duration)> {
    let node = leader(url, arguments.victim)?;
    let name = [format!("node {node}")];
    let begin = now();
    demo.signal(if arguments.pause { "STOP" } else { "KILL" }, &name)?;
    let success = pause_until_success(url, PROBE).map(|_| now() - begin);
    if arguments.pause {
        demo.signal("CONT", &name)?;
    } else {
        sleep(DYING.saturating_sub(now() - begin));
        demo.start()?;
    }
    sleep(QUIET);
    demo.wait_until_whole()?;
    Ok((node, success?))
}

/// Returns the node that leads the victim's range, as soon as one does.
fn leader(url: &str, victim: Victim) -> Result<String> {
    let condition = match victim {
        Victim::Hot => "table_name = 'public.pgbench_tellers'",
        Victim::Oracle => "range_id = 1",
    };
    let text = format!("SELECT leader FROM locus.ranges WHERE {condition} ORDER BY range_id DESC LIMIT 1");
    let begin = now();
    loop {
        let node = postgres::psql(url, &text)?.trim().to_owned();
        if !node.is_empty() {
            return Ok(node);
        }
        ensure!(now() - begin < PATIENCE, "no range with {condition} has a leader");
    }
}

/// Kills all processes under load and checks the books. Returns the time from their start to the next success.
fn kill_all(demo: &Demo, arguments: &Arguments, acknowledged: u64) -> Result<Duration> {
    let bench = pgbench::start(&demo.url()?, arguments.clients, LOAD_SECONDS)?;
    sleep(Duration::from_secs(3));
    demo.signal("KILL", &["node 1", "node 2", "node 3", "gateway 1"].map(str::to_owned))?;
    // pgbench ends when its connections break; what it was told until then counts.
    let more = acknowledged_until_abort(bench)?;
    sleep(DYING);
    let begin = now();
    demo.start()?;
    // The gateway has another port now.
    let url = demo.url()?;
    pause_until_success(&url, PROBE)?;
    let time = now() - begin;
    check_books(&url, acknowledged + more)?;
    Ok(time)
}

fn print(arguments: &Arguments, mut times_ms: Vec<u128>, restart: Duration) {
    times_ms.sort_unstable();
    let [p50, p99, max] = [50, 99, 100].map(|percent| times_ms[(times_ms.len() * percent).div_ceil(100) - 1]);
    let restart_ms = restart.as_millis();
    if arguments.json {
        println!("{}", json!({"p50_ms": p50, "p99_ms": p99, "times_ms": times_ms, "restart_ms": restart_ms}));
        return;
    }
    let faults = if arguments.pause { "pauses" } else { "kills" };
    println!("{} {faults}, until the next success: p50 {p50} ms, p99 {p99} ms, at most {max} ms", times_ms.len());
    println!("all processes killed and started again: SQL answers after {restart_ms} ms");
}

impl Demo {
    /// Starts what does not run.
    fn start(&self) -> Result<()> {
        let mut command = Command::new(&self.program);
        command.args(["demo", "--insecure", "--background", "--empty", "--sql-addr", "127.0.0.1:0", "--data"]);
        pgbench::output(command.arg(&self.data).arg("--json").arg(&self.report)).map(drop)
    }

    fn report(&self) -> Result<Value> {
        Ok(serde_json::from_str(&fs::read_to_string(&self.report)?)?)
    }

    fn url(&self) -> Result<String> {
        Ok(self.report()?["sql_urls"][0].as_str().context("no URL in the report")?.to_owned())
    }

    /// Waits until every range can do without any one node again.
    fn wait_until_whole(&self) -> Result<()> {
        let begin = now();
        loop {
            let mut command = Command::new(&self.program);
            let status: Value =
                serde_json::from_str(&pgbench::output(command.args(["status", "--json", "--url", &self.url()?]))?)?;
            if status["may_stop_a_node"] == true {
                return Ok(());
            }
            ensure!(now() - begin < PATIENCE, "the cluster does not recover: {}", status["reasons"]);
        }
    }

    /// Sends a signal, by pid. Names are role and id.
    fn signal(&self, signal: &str, names: &[String]) -> Result<()> {
        let report = self.report()?;
        for process in report["processes"].as_array().context("no processes in the report")? {
            let name = format!("{} {}", process["role"].as_str().unwrap_or_default(), process["id"]);
            if names.contains(&name) {
                let pid = process["pid"].to_string();
                ensure!(
                    Command::new("kill").args(["-s", signal, &pid]).status()?.success(),
                    "cannot signal {name}, pid {pid}"
                );
            }
        }
        Ok(())
    }
}

impl Drop for Demo {
    fn drop(&mut self) {
        let _ =
            Command::new(&self.program).args(["demo", "stop", "--data"]).arg(&self.data).stdout(Stdio::null()).status();
    }
}

fn acknowledged_until_abort(bench: Child) -> Result<u64> {
    let output = bench.wait_with_output()?;
    let text = String::from_utf8_lossy(&output.stdout);
    Ok(pgbench::field(&text, "number of transactions actually processed: ")? as u64)
}

const PROBE: &str = "UPDATE pgbench_tellers SET filler = 'x' WHERE tid = 10";

/// Tries a statement until it succeeds.
pub fn pause_until_success(url: &str, statement: &str) -> Result<Duration> {
    let begin = now();
    loop {
        let mut probe = Command::new(postgres::program("psql")?);
        probe.args(["--no-psqlrc", "-q", url, "-c", statement]);
        let probe = probe.env("PGCONNECT_TIMEOUT", "5").stdout(Stdio::null()).stderr(Stdio::null()).status()?;
        if probe.success() {
            return Ok(now() - begin);
        }
        ensure!(now() - begin < PATIENCE, "no success for a minute");
    }
}

/// The sums of TPC-B agree, and the history holds at least what was acknowledged.
pub fn check_books(url: &str, acknowledged: u64) -> Result<()> {
    let text = "SELECT (SELECT sum(abalance) FROM pgbench_accounts), (SELECT sum(tbalance) FROM pgbench_tellers), \
                (SELECT sum(bbalance) FROM pgbench_branches), (SELECT coalesce(sum(delta), 0) FROM pgbench_history), \
                (SELECT count(*) FROM pgbench_history)";
    let answer = postgres::psql(url, text)?;
    let numbers: Vec<i64> = answer.trim().split('|').map(str::parse).collect::<Result<_, _>>()?;
    let [accounts, tellers, branches, history, rows] = numbers[..] else {
        anyhow::bail!("unexpected answer {answer}");
    };
    eprintln!("sums: accounts {accounts}, tellers {tellers}, branches {branches}, history {history}");
    eprintln!("history: {rows} rows, {acknowledged} acknowledged");
    ensure!(accounts == tellers && tellers == branches && branches == history, "the books do not balance");
    ensure!(rows as u64 >= acknowledged, "acknowledged transactions are lost");
    Ok(())
}

/// Lets the load run for a while: here waiting is the purpose.
#[allow(clippy::disallowed_methods)]
pub fn sleep(duration: Duration) {
    std::thread::sleep(duration);
}

pub fn now() -> Instant {
    #[allow(clippy::disallowed_methods)]
    Instant::now()
}
