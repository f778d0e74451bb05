//! Queries, one at a time, on Locus and on one PostgreSQL: their times are compared, and their answers must be the same.

use std::fmt;

use anyhow::{Result, ensure};
use clap::value_parser;
use serde::Serialize;
use serde_json::json;

use super::{
    Common, System, median, pgbench,
    postgres::{self, psql},
    sections,
};

#[derive(clap::Args)]
pub struct Arguments {
    /// Numbers of the queries to run, such as 1,6; by default all
    #[arg(long, env = "LOCUS_BENCH_QUERIES", value_delimiter = ',', value_parser = value_parser!(u32).range(1..))]
    queries: Vec<u32>,
    /// Time for one query in seconds; one that exceeds it is not tried again
    #[arg(long, env = "LOCUS_BENCH_LIMIT_SECONDS", default_value_t = 120, value_parser = value_parser!(u32).range(1..))]
    limit_seconds: u32,
    /// Show the plans of both systems before the first round
    #[arg(long, env = "LOCUS_BENCH_EXPLAIN")]
    explain: bool,
}

const NAMES: [&str; 2] = ["Locus", "PostgreSQL"];

/// Runs the queries of a file, each of which begins with a line `-- == Q1: title`, and prints the outcome under a `heading`.
///
/// # Errors
/// If a query fails, or is answered in two ways.
pub fn compare(
    systems: [&dyn System; 2],
    file: &str,
    heading: &str,
    arguments: &Arguments,
    common: &Common,
) -> Result<()> {
    let mut queries = Query::all(file);
    let count = queries.len();
    ensure!(arguments.queries.iter().all(|number| *number as usize <= count), "--queries: there are {count}");
    queries.retain(|query| arguments.queries.is_empty() || arguments.queries.contains(&query.number));
    for query in queries.iter().filter(|_| arguments.explain) {
        for system in systems {
            let plan = psql(&system.url(), &format!("EXPLAIN {}", query.text));
            eprintln!("Q{}, {}:\n{}", query.number, system.name(), plan.unwrap_or_else(|error| error.to_string()));
        }
    }
    for round in 1..=common.rounds {
        for query in queries.iter_mut().filter(|query| query.failures.is_empty()) {
            let [ours, theirs] = systems.map(|system| ask(&system.url(), &query.text, arguments.limit_seconds));
            query.record([ours?, theirs?]);
            eprintln!("round {round}: {query}");
        }
    }
    let summary = Summary::of(&queries);
    if common.json {
        let systems = systems.map(System::name);
        println!("{}", json!({"work": heading, "systems": systems, "queries": queries, "summary": summary}));
    } else {
        println!("{heading}; {}; medians of {} rounds", systems[0].name(), common.rounds);
        println!("{:<5} {:>11} {:>14} {:>8} {:>7}", "query", "Locus ms", "PostgreSQL ms", "ratio", "rows");
        queries.iter().for_each(|query| println!("{query}"));
        println!("{summary}");
    }
    ensure!(summary.failed.is_empty(), "{} of {} queries have failed", summary.failed.len(), queries.len());
    Ok(())
}

/// A query, and what its rounds have shown so far.
#[derive(Default, Serialize)]
struct Query {
    number: u32,
    title: String,
    #[serde(skip)]
    text: String,
    /// The time of each round: of Locus, and of PostgreSQL.
    times_ms: [Vec<f64>; 2],
    /// PostgreSQL's time over that of Locus, the median of the pairs of rounds. A query that has failed has none.
    ratio: Option<f64>,
    /// Rows in PostgreSQL's answer.
    rows: Option<usize>,
    failures: Vec<String>,
}

impl Query {
    fn all(file: &str) -> Vec<Query> {
        let query = |(number, (title, text)): (u32, (&str, &str))| {
            let title = title.strip_prefix(&format!("Q{number}: ")).expect("the queries are in order");
            Query { number, title: title.to_owned(), text: text.to_owned(), ..Query::default() }
        };
        (1..).zip(sections(file)).map(query).collect()
    }

    fn record(&mut self, outcomes: [Outcome; 2]) {
        for (side, outcome) in outcomes.iter().enumerate() {
            match outcome {
                Ok(answer) => self.times_ms[side].push(answer.time_ms),
                Err(reason) => self.failures.push(format!("{}: {reason}", NAMES[side])),
            }
        }
        if let Ok(theirs) = &outcomes[1] {
            self.rows = Some(theirs.rows.len());
        }
        if let [Ok(ours), Ok(theirs)] = &outcomes {
            self.failures.extend(difference(&ours.rows, &theirs.rows));
        }
        let pairs = self.times_ms[0].iter().zip(&self.times_ms[1]);
        self.ratio = self.failures.is_empty().then(|| median(pairs.map(|(ours, theirs)| theirs / ours)));
    }
}

impl fmt::Display for Query {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let shown =
            |value: Option<f64>, digits: usize| value.map_or("-".to_owned(), |value| format!("{value:.digits$}"));
        let typical = |times: &Vec<f64>| (!times.is_empty()).then(|| median(times.iter().copied()));
        let [ours, theirs] = self.times_ms.each_ref().map(|times| shown(typical(times), 1));
        let (ratio, rows) = (shown(self.ratio, 3), shown(self.rows.map(|rows| rows as f64), 0));
        write!(f, "Q{:<4} {ours:>11} {theirs:>14} {ratio:>8} {rows:>7}  {}", self.number, self.title)?;
        self.failures.iter().try_for_each(|failure| write!(f, "  {failure}"))
    }
}

/// The first row in which two answers differ. Digits count: Locus computes with the precision of PostgreSQL.
fn difference(ours: &[String], theirs: &[String]) -> Option<String> {
    let at = (0..ours.len().max(theirs.len())).find(|at| ours.get(*at) != theirs.get(*at))?;
    let [ours, theirs] = [ours, theirs].map(|rows| rows.get(at).map_or("none".to_owned(), |row| format!("`{row}`")));
    Some(format!("the answers differ in row {}: Locus has {ours}, PostgreSQL {theirs}", at + 1))
}

#[derive(Serialize)]
struct Summary {
    /// Numbers of the queries that have no ratio.
    failed: Vec<u32>,
    compared: usize,
    geometric_mean_of_compared: f64,
    minimum_of_compared: f64,
}

impl Summary {
    fn of(queries: &[Query]) -> Summary {
        let ratios: Vec<f64> = queries.iter().filter_map(|query| query.ratio).collect();
        Summary {
            failed: queries.iter().filter(|query| query.ratio.is_none()).map(|query| query.number).collect(),
            compared: ratios.len(),
            geometric_mean_of_compared: (ratios.iter().map(|ratio| ratio.ln()).sum::<f64>() / ratios.len() as f64)
                .exp(),
            minimum_of_compared: ratios.iter().copied().fold(f64::NAN, f64::min),
        }
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "ratio (PostgreSQL's time / that of Locus) over {} of {} queries: geometric mean {:.3}, minimum {:.3}",
            self.compared,
            self.compared + self.failed.len(),
            self.geometric_mean_of_compared,
            self.minimum_of_compared
        )?;
        if self.failed.is_empty() { Ok(()) } else { write!(f, "; FAILED, and not in these figures: {:?}", self.failed) }
    }
}

/// An answer, or the reason why a system gave none.
type Outcome = Result<Answer, String>;

struct Answer {
    /// From the sending of the query to its last row, as psql has measured it.
    time_ms: f64,
    rows: Vec<String>,
}

fn ask(url: &str, text: &str, limit_seconds: u32) -> Result<Outcome> {
    // The server ends the statement. `timeout` is for one that does not listen.
    let mut psql = pgbench::limited(&postgres::program("psql")?, limit_seconds + 30);
    psql.args(["--no-psqlrc", "-qAt", "--set=ON_ERROR_STOP=1", "--set=VERBOSITY=verbose", url]);
    psql.args(["-c", &format!("SET statement_timeout = '{limit_seconds}s'"), "-c", "\\timing on", "-c", text]);
    let output = psql.env("LC_ALL", "C").output()?;
    if !output.status.success() {
        let errors = String::from_utf8_lossy(&output.stderr);
        return Ok(Err(match errors.lines().next() {
            Some(line) if line.contains("57014") => format!("over the limit of {limit_seconds} s"),
            Some(line) => line.to_owned(),
            None => format!("no answer, not even to the limit of {limit_seconds} s ({})", output.status),
        }));
    }
    let mut rows: Vec<String> = String::from_utf8(output.stdout)?.lines().map(str::to_owned).collect();
    let time_ms = pgbench::field(&rows.pop().unwrap_or_default(), "Time: ")?;
    Ok(Ok(Answer { time_ms, rows }))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(time_ms: f64, rows: &[&str]) -> Outcome {
        Ok(Answer { time_ms, rows: rows.iter().map(|row| row.to_string()).collect() })
    }

    #[test]
    fn the_summary_names_every_query_that_went_wrong() {
        let mut queries = Query::all(include_str!("tpch/queries.sql"));
        assert_eq!(queries.len(), 22);
        queries[0].record([answer(1.0, &["a"]), answer(8.0, &["a"])]);
        queries[1].record([answer(2.0, &[]), answer(1.0, &[])]);
        queries[2].record([answer(1.0, &["a", "b"]), answer(1.0, &["b", "a"])]);
        queries[3].record([answer(1.0, &["a"]), answer(1.0, &["a", "b"])]);
        queries[4].record([answer(1.0, &["a"]), answer(1.0, &["a"])]);
        queries[4].record([Err("over the limit".to_owned()), answer(1.0, &["a"])]);
        let summary = Summary::of(&queries[..5]).to_string();
        let expected =
            "over 2 of 5 queries: geometric mean 2.000, minimum 0.500; FAILED, and not in these figures: [3, 4, 5]";
        assert!(summary.ends_with(expected), "{summary}");
    }
}
