//! One session: batches of statements through psql, which tells of every answer and of a lost connection.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    time::{Duration, Instant},
};

use anyhow::{Context, Result};

use super::{Rng, corpus, grammar::Grammar};
use crate::bench::{failover, pgbench, postgres};

/// What came of one or many sessions.
#[derive(Default)]
pub struct Report {
    pub statements: u64,
    /// Errors by SQLSTATE; `ok` for the rest.
    pub outcomes: BTreeMap<String, u64>,
    pub failures: Vec<String>,
}

impl Report {
    pub fn merge(reports: Vec<Report>) -> Report {
        let mut whole = Report::default();
        for report in reports {
            whole.statements += report.statements;
            whole.failures.extend(report.failures);
            for (state, count) in report.outcomes {
                *whole.outcomes.entry(state).or_default() += count;
            }
        }
        whole.failures.sort();
        whole.failures.dedup();
        whole
    }
}

pub struct Session {
    rng: Rng,
    number: u32,
    url: String,
    script: PathBuf,
    timeout_ms: u32,
}

const BATCH: usize = 20;

/// SQLSTATEs that no statement may be answered with: a fault of the server's own, a cluster that does not answer.
const NEVER: [&str; 3] = ["XX000", "XX001", "57P03"];

impl Session {
    pub fn new(number: u32, seed: u64, url: &str, directory: &Path, timeout_ms: u32) -> Session {
        let rng = Rng(seed.wrapping_mul(1_000_003).wrapping_add(u64::from(number)));
        let script = directory.join(format!("session-{number}.sql"));
        Session { rng, number, url: url.to_owned(), script, timeout_ms }
    }

    pub fn run(mut self, grammar: &Grammar, length: Duration) -> Report {
        let begin = failover::now();
        let mut report = Report::default();
        // The first batches go through the corpus, each session from another place on.
        let mut known = corpus::statements();
        let first = self.number as usize * 7 % known.len();
        known.rotate_left(first);
        while begin.elapsed() < length {
            let mut statements: Vec<String> = known.drain(..known.len().min(BATCH)).collect();
            while statements.len() < BATCH {
                statements.push(grammar.statement(&mut self.rng));
            }
            // Every tenth client vanishes in the middle of something.
            let patience = Duration::from_millis(50 + self.rng.below(2000) as u64);
            let vanishes = self.rng.chance(10).then(|| failover::now() + patience);
            // Statements end by their timeout; the last ones of a run may have that long, and a connection to be made anew.
            let limit = vanishes.unwrap_or(begin + length + Duration::from_secs(30));
            if let Err(error) = self.batch(&statements, limit, vanishes.is_some(), &mut report) {
                report.failures.push(format!("this program: {error:#}"));
            }
        }
        report
    }

    /// Sends one statement, and waits five times as long as its timeout.
    pub fn send(&self, statement: &str) -> Result<Report> {
        let mut report = Report::default();
        let limit = failover::now() + 5 * Duration::from_millis(self.timeout_ms.into());
        self.batch(&[statement.to_owned()], limit, false, &mut report)?;
        Ok(report)
    }

    /// Sends statements and hangs up at `limit`, which is a failure unless the client `vanishes` on purpose.
    fn batch(&self, statements: &[String], limit: Instant, vanishes: bool, report: &mut Report) -> Result<()> {
        let mut text = format!("SET statement_timeout = {};\nSET lock_timeout = 500;\n", self.timeout_ms);
        for (number, statement) in statements.iter().enumerate() {
            // `\warn` goes to where errors go, so that they can be told apart; an open quote must not swallow the next one.
            text.push_str(&format!("\\warn @{number}\n{statement}\n;\nROLLBACK;\n"));
        }
        fs::write(&self.script, text)?;
        let errors = self.script.with_extension("err");
        let mut psql = Command::new(postgres::program("psql")?);
        psql.args(["--no-psqlrc", "--quiet", "--set=VERBOSITY=verbose", "--output=/dev/null", "--file"]);
        psql.arg(&self.script).arg(&self.url).stdin(Stdio::null()).stdout(Stdio::null());
        let mut psql = psql.stderr(fs::File::create(&errors)?).spawn().context("psql")?;
        let status = loop {
            match psql.try_wait()? {
                Some(status) => break Some(status),
                None if failover::now() > limit => {
                    psql.kill()?;
                    psql.wait()?;
                    break None;
                }
                None => failover::sleep(Duration::from_millis(10)),
            }
        };
        let answers = String::from_utf8_lossy(&fs::read(&errors)?).into_owned();
        let last = read(&answers, statements, report);
        match status {
            None if !vanishes => report.failures.push(format!("no answer: {}", short(statements, last))),
            Some(status) if status.code() == Some(2) => {
                report.failures.push(format!("connection lost: {}", short(statements, last)));
            }
            _ => {}
        }
        Ok(())
    }
}

/// Counts the answers; the number of the statement that was sent last.
fn read(answers: &str, statements: &[String], report: &mut Report) -> usize {
    let mut current = 0;
    let mut errors = 0;
    for line in answers.lines() {
        if let Some(number) = line.strip_prefix('@').and_then(|number| number.parse().ok()) {
            current = number;
            report.statements += 1;
        }
        // These are the words of libpq for messages out of their order.
        if line.contains("server sent data") || line.contains("lost synchronization") {
            report.failures.push(format!("broken protocol: {}", short(statements, current)));
        }
        let error = line.split_once("ERROR:  ").or_else(|| line.split_once("FATAL:  "));
        let Some((state, message)) = error.and_then(|(_, error)| error.split_once(": ")) else { continue };
        errors += 1;
        *report.outcomes.entry(state.to_owned()).or_default() += 1;
        if NEVER.contains(&state) {
            let statement = short(statements, current);
            report.failures.push(format!("{state}: {}: {statement}", &message[..message.floor_char_boundary(80)]));
        }
    }
    *report.outcomes.entry("ok".to_owned()).or_default() += (current as u64 + 1).saturating_sub(errors);
    current
}

fn short(statements: &[String], number: usize) -> String {
    let text = statements.get(number).map_or("", String::as_str).replace('\n', " ");
    let cut = text.char_indices().nth(160).map_or(text.len(), |(at, _)| at);
    if cut < text.len() { format!("{}… ({} bytes)", &text[..cut], text.len()) } else { text }
}

/// The rows of a query, as text.
pub fn rows(url: &str, query: &str) -> Result<Vec<Vec<String>>> {
    let mut psql = pgbench::limited(&postgres::program("psql")?, 30);
    let text = pgbench::output(psql.args(["--no-psqlrc", "-At", "-F", "\t", url, "-c", query]))?;
    Ok(text.lines().map(|line| line.split('\t').map(str::to_owned).collect()).collect())
}
