//! `locus check`: has the copies of ranges compared, one range after the other, through a gateway (`ALTER RANGE … CHECK`).

use std::{collections::BTreeSet, path::PathBuf, process::ExitCode, time::Duration};

use anyhow::{Context, Result, bail};
use clap::Args;
use serde::Serialize;
use tokio_postgres::{Client, Config, NoTls, SimpleQueryMessage, SimpleQueryRow};

use crate::{config::DEFAULT_URL, process::StopSignal, secrets::Secrets};

const CONNECT_PATIENCE: Duration = Duration::from_secs(10);
/// The exit code when a copy differs or is unreadable. 1 is for checks that were not completed, 2 for wrong arguments.
const FOUND_DAMAGE: u8 = 3;

#[derive(Args)]
#[command(
    after_help = "Exit code: 0 all copies are equal; 3 a copy differs or is unreadable; 1 not all could be compared."
)]
pub struct CheckArgs {
    /// The gateway to ask, as a superuser
    #[arg(long, env = "LOCUS_URL", default_value = DEFAULT_URL)]
    url: String,
    /// Directory of the cluster's secrets: sign in as their owner, without a password (this is audited)
    #[arg(long, env = "LOCUS_SECRETS", value_name = "DIR")]
    secrets: Option<PathBuf>,
    /// Check only the range with this id
    #[arg(long, env = "LOCUS_RANGE", value_name = "ID")]
    range: Option<u64>,
    /// Print JSON, one object per range and line
    #[arg(long, env = "LOCUS_JSON")]
    json: bool,
}

/// The result for one range.
#[derive(Serialize)]
struct Line {
    range_id: u64,
    /// As in `locus.checks`, or `gone`, or `failed`.
    outcome: String,
    detail: String,
}

pub async fn run(arguments: CheckArgs, mut stop: StopSignal) -> Result<ExitCode> {
    let mut config: Config = arguments.url.parse().context("--url")?;
    if let Some(directory) = &arguments.secrets {
        config.password(Secrets::existing(directory)?.owner_pass());
    }
    let connecting = tokio::time::timeout(CONNECT_PATIENCE, config.application_name("locus check").connect(NoTls));
    let (client, connection) =
        connecting.await.context("the gateway does not answer")?.context("cannot connect to the gateway")?;
    tokio::select! {
        code = check_all(&client, &arguments) => code,
        ended = connection => Err(ended.err().map_or_else(|| anyhow::anyhow!("connection closed"), Into::into)),
        () = stop.raised() => bail!("interrupted"),
    }
}

async fn check_all(client: &Client, arguments: &CheckArgs) -> Result<ExitCode> {
    let (mut seen, mut equal, mut damaged, mut unfinished) = (BTreeSet::new(), 0, 0, 0);
    // Splits make new ranges meanwhile.
    loop {
        let mut ranges = list(client, arguments.range).await?;
        ranges.retain(|range| seen.insert(*range));
        if ranges.is_empty() {
            break;
        }
        for (number, range) in (seen.len() - ranges.len() + 1..).zip(ranges) {
            let line = check(client, range).await?;
            match line.outcome.as_str() {
                "equal" => equal += 1,
                "repairing" | "undecided" => damaged += 1,
                // Merged away, and compared before that.
                "gone" if arguments.range.is_none() => {}
                _ => unfinished += 1,
            }
            if arguments.json {
                println!("{}", serde_json::to_string(&line)?);
            } else {
                println!("[{number}/{}] range {range}: {} ({})", seen.len(), line.outcome, line.detail);
            }
        }
    }
    if !arguments.json {
        println!("ranges with equal copies: {equal}; with bad ones: {damaged}; not wholly compared: {unfinished}");
    }
    Ok(match (damaged, unfinished) {
        (0, 0) => ExitCode::SUCCESS,
        (0, _) => ExitCode::FAILURE,
        _ => ExitCode::from(FOUND_DAMAGE),
    })
}

/// Returns the range that was asked for, or all.
async fn list(client: &Client, only: Option<u64>) -> Result<Vec<u64>> {
    if let Some(range) = only {
        return Ok(vec![range]);
    }
    let listed = rows(client, "SELECT range_id FROM locus.ranges ORDER BY 1").await?;
    if listed.is_empty() {
        bail!("no node answers");
    }
    Ok(listed.iter().filter_map(|row| row.get(0)?.parse().ok()).collect())
}

/// Fails only with errors that every other range would meet too.
async fn check(client: &Client, range_id: u64) -> Result<Line> {
    let (outcome, detail) = match rows(client, &format!("ALTER RANGE {range_id} CHECK")).await {
        Ok(rows) => {
            let cell = |name| rows.first().and_then(|row| row.try_get(name).ok()?).map(str::to_owned);
            cell("outcome").zip(cell("detail")).context("the gateway has not told what came of the check")?
        }
        Err(error) => match error.as_db_error().filter(|error| error.code().code() != "42501") {
            Some(error) if error.code().code() == "42704" => ("gone".to_owned(), error.message().to_owned()),
            Some(error) => ("failed".to_owned(), error.message().to_owned()),
            None => return Err(error.into()),
        },
    };
    Ok(Line { range_id, outcome, detail })
}

async fn rows(client: &Client, statement: &str) -> Result<Vec<SimpleQueryRow>, tokio_postgres::Error> {
    let row = |message| if let SimpleQueryMessage::Row(row) = message { Some(row) } else { None };
    Ok(client.simple_query(statement).await?.into_iter().filter_map(row).collect())
}
