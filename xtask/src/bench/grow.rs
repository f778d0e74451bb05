//! `cargo xtask scale grow`: three nodes become seven and three again, under pgbench and the bank workload of `locus jepsen`.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::Duration,
};

use anyhow::{Context, Result, anyhow, bail, ensure};
use serde_json::Value;

use super::{
    failover::{check_books, now, pause_until_success, sleep},
    locus, pgbench,
    postgres::{free_port, psql},
};

/// Accounts of pgbench, unless told: some 70 MB. Placement does not move ranges for the sake of a megabyte, which must be a small
/// part of a node's share.
pub const ROWS: u64 = 3_000_000;
/// The part of all data that one of seven nodes may hold.
const SHARE_MAX: f64 = 3.0 / 7.0 * 1.2;
/// How long the data may take to get there.
const SPREAD_PATIENCE: Duration = Duration::from_secs(150);
/// How long a node may take to leave. Its ranges grow and split meanwhile, which gives it new replicas.
const LEAVE_PATIENCE_SECONDS: u32 = 600;
/// How long the cluster stays as it is, with three nodes, with seven, and with three again.
const STAY_SECONDS: u32 = 20;
/// pgbench's accounts at scale 1.
const ROWS_PER_SCALE: u64 = 100_000;
/// The size at which ranges are split, for each step of the scale. Data can be spread evenly only in many pieces.
const SPLIT_BYTES_PER_SCALE: u64 = 70_000;

pub fn run(directory: &Path, rows: u64) -> Result<()> {
    let scale = rows.div_ceil(ROWS_PER_SCALE);
    let mut site = Site::start(directory, scale * SPLIT_BYTES_PER_SCALE)?;
    let (url, program) = (site.url.clone(), site.program.clone());
    eprintln!("loading pgbench at scale {scale}");
    pgbench::initialise(&url, u32::try_from(scale)?)?;
    let (bench, is_over) = (pgbench::start(&url, 4, 3600)?, AtomicBool::new(false));
    let (share, bank) = thread::scope(|scope| {
        let bank = scope.spawn(|| Bank::run(&program, &url, directory, &is_over));
        let share = site.grow_and_shrink();
        is_over.store(true, Ordering::Relaxed);
        (share, bank.join().unwrap_or_else(|_| Err(anyhow!("the bank's thread has panicked"))))
    });
    // This is how pgbench learns that its time is over. It is the child of `timeout`, and may have ended by an error.
    let _ = Command::new("pkill").args(["-ALRM", "--parent", &bench.id().to_string()]).status()?;
    let (load, share, bank) = (pgbench::finish(bench)?, share?, bank?);
    let (done, pause) = (load.transactions, load.longest_pause_seconds());
    println!("pgbench: {done} transactions, {} retried, no error; longest pause {pause} s", load.retried);
    println!("bank: {} transactions, {} to be retried, no other error, no anomaly", bank.committed, bank.retries);
    check_books(&url, done)?;
    println!(
        "the fullest of seven nodes held at most {:.1} % of the data; {:.1} % are allowed",
        share * 100.0,
        SHARE_MAX * 100.0
    );
    ensure!(share < SHARE_MAX, "a node held too much");
    Ok(())
}

/// The processes, which end with this one.
struct Site {
    program: PathBuf,
    directory: PathBuf,
    split_bytes: u64,
    /// Of node 1 to 7.
    addresses: BTreeMap<u64, String>,
    url: String,
    processes: Vec<Child>,
}

impl Site {
    fn start(directory: &Path, split_bytes: u64) -> Result<Site> {
        let address = || Ok::<_, anyhow::Error>(format!("127.0.0.1:{}", free_port()?));
        let (program, addresses) = (locus::build()?, (1..=7).map(|id| Ok((id, address()?))).collect::<Result<_>>()?);
        let sql_addr = address()?;
        let url = format!("postgresql://locus@{sql_addr}/locus");
        let mut site =
            Site { program, directory: directory.into(), split_bytes, addresses, url, processes: Vec::new() };
        let founders = site.list(1..=3);
        (1..=3).try_for_each(|id| site.start_node(id, ["--peers", &founders]))?;
        site.spawn("gateway", &["gateway", "--sql-addr", &sql_addr, "--nodes", &founders])?;
        pause_until_success(&site.url, "SELECT 1")?;
        Ok(site)
    }

    /// Returns the greatest share of the data that a node had while there were seven.
    fn grow_and_shrink(&mut self) -> Result<f64> {
        let stay = Duration::from_secs(STAY_SECONDS.into());
        sleep(stay);
        let (begin, contact) = (now(), self.addresses[&1].clone());
        (4..=7).try_for_each(|id| self.start_node(id, ["--join", &contact]))?;
        // Some seconds in a row: a range has a copy more while it moves.
        let mut calm = 0;
        while calm < 5 {
            let share = self.greatest_share()?;
            calm = if share < SHARE_MAX { calm + 1 } else { 0 };
            if now() - begin > SPREAD_PATIENCE {
                let ranges = psql(
                    &self.url,
                    "SELECT range_id, size_bytes, replicas FROM locus.ranges ORDER BY 2 DESC LIMIT 20",
                )?;
                bail!("a node still holds {:.1} % of the data. The largest ranges:\n{ranges}", share * 100.0);
            }
        }
        let ranges = psql(
            &self.url,
            "SELECT count(*) || ' ranges, ' || round(sum(size_bytes) / 1e6) || ' MB' FROM locus.ranges",
        )?;
        println!("3 to 7 nodes: {:.0} s ({})", (now() - begin).as_secs_f64(), ranges.trim());
        let shares = (0..STAY_SECONDS).map(|_| self.greatest_share()).collect::<Result<Vec<f64>>>()?;
        let begin = now();
        // The founders are among those that leave: no copy stays where it began. All are told before any is waited for.
        for flags in [&["--no-wait"][..], &[]] {
            for id in 1..=4 {
                let mut tool = pgbench::limited(&self.program, LEAVE_PATIENCE_SECONDS);
                pgbench::output(
                    tool.args(["node", "decommission", &id.to_string(), "--nodes", &self.list(5..=7)]).args(flags),
                )?;
            }
        }
        println!("7 to 3 nodes: {:.0} s", (now() - begin).as_secs_f64());
        sleep(stay);
        let holders = psql(&self.url, "SELECT DISTINCT replicas::text FROM locus.ranges")?;
        ensure!(holders.trim() == "{5,6,7}", "ranges lie on {holders}");
        Ok(shares.into_iter().fold(0.0, f64::max))
    }

    /// Waits a second; then returns the bytes of the ranges that the fullest node has a copy of, over those of all ranges.
    fn greatest_share(&self) -> Result<f64> {
        sleep(Duration::from_secs(1));
        let text = "WITH r AS MATERIALIZED (SELECT replicas, size_bytes FROM locus.ranges) \
                    SELECT max(bytes) / (SELECT sum(size_bytes) FROM r) \
                    FROM (SELECT sum(size_bytes) AS bytes FROM r, unnest(replicas) AS node GROUP BY node) AS held";
        let share: f64 = psql(&self.url, text)?.trim().parse().context("the share of the fullest node")?;
        eprint!("the fullest node holds {:5.1} %\r", share * 100.0);
        Ok(share)
    }

    fn list(&self, ids: impl Iterator<Item = u64>) -> String {
        ids.map(|id| format!("{id}={}", self.addresses[&id])).collect::<Vec<_>>().join(",")
    }

    fn start_node(&mut self, id: u64, cluster: [&str; 2]) -> Result<()> {
        let name = format!("node-{id}");
        let line =
            format!("node --id {id} --listen {} --split-bytes {} --data {name}", self.addresses[&id], self.split_bytes);
        self.spawn(&name, &line.split(' ').chain(cluster).collect::<Vec<_>>())
    }

    fn spawn(&mut self, name: &str, arguments: &[&str]) -> Result<()> {
        let log = File::create(self.directory.join(format!("{name}.log")))?;
        let mut command = Command::new(&self.program);
        command.args(arguments).args(["--insecure", "--stop-with-stdin"]).current_dir(&self.directory);
        self.processes.push(command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(log).spawn()?);
        Ok(())
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        for process in &mut self.processes {
            let _ = process.kill();
            let _ = process.wait();
        }
    }
}

/// What the bank workload has done.
#[derive(Default)]
struct Bank {
    committed: u64,
    retries: usize,
}

impl Bank {
    /// Runs and judges one history after the other until `is_over`: how long the cluster takes is not known beforehand.
    fn run(program: &Path, url: &str, directory: &Path, is_over: &AtomicBool) -> Result<Bank> {
        let (mut bank, log) = (Bank::default(), directory.join("bank.log"));
        while !is_over.load(Ordering::Relaxed) {
            let mut command = Command::new(program);
            command.args(["jepsen", "run", "--workload=bank", "--clients=6", "--json", "--against", url]);
            command.args(["--time", &STAY_SECONDS.to_string(), "--out"]).arg(directory.join("bank"));
            command.args(["--log=error,consistency::workload::client=debug", "--log-file"]).arg(&log);
            let outcome: Value = serde_json::from_str(&pgbench::output(&mut command)?)?;
            ensure!(outcome["judgement"] == "valid" && outcome["verdict"]["unknown"] == 0, "bank: {outcome}");
            bank.committed += outcome["verdict"]["committed"].as_u64().context("no count of transactions")?;
        }
        // Each line is a failure that a client has met.
        for line in fs::read_to_string(&log)?.lines() {
            ensure!(line.contains("failure=40001") || line.contains("failure=40P01"), "bank: {line}");
            bank.retries += 1;
        }
        Ok(bank)
    }
}
