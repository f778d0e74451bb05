//! Mutual exclusion by row locks: while one client holds a row `FOR UPDATE` in a transaction that commits, no other one
//! does. Nothing else in the database rests on locks (a transaction whose lock was lost cannot commit a wrong write), so
//! this is where it shows when they get lost. A crash may lose them; a leader that moves, or a split, may not.
//! Advisory locks must outlast crashes too.

use std::{fmt::Write, time::Duration};

use base::{BoxFuture, Rng};

use super::{
    Client, Isolation, Parameters,
    client::{Block, Result},
    rows::Rows,
    scenario::{Last, Recorder, Scenario},
};
use crate::{
    check::{Anomaly, Findings, Kind, Level},
    edn::{Cursor, Error, Value},
    history::{Body, History, Names},
    nemesis::Fault,
};

const KEYS: u64 = 3;
/// How often a client asks for a lock before it queues for it.
const TRIES: u32 = 4;
/// So many clients take turns at one more advisory lock, each for longer than an election takes.
const LONG_HOLDERS: u32 = 2;
const LONG_HOLD_MICROS: u64 = 4_000_000;
const LOCK_NOT_AVAILABLE: &str = "55P03";

/// Holding a lock for a while.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    pub key: i64,
    /// From when the lock was granted until before COMMIT was sent; `None` while not known.
    pub held: Option<(u64, u64)>,
}

pub struct Mutex {
    rows: Rows,
    /// Advisory locks instead of row locks.
    is_advisory: bool,
}

impl Mutex {
    pub fn new(parameters: &Parameters) -> Mutex {
        Mutex { rows: Rows::of_numbers("mutexes", KEYS, parameters), is_advisory: false }
    }

    /// The same with advisory locks, of transactions and of sessions.
    pub fn advisory(parameters: &Parameters) -> Mutex {
        Mutex { is_advisory: true, ..Mutex::new(parameters) }
    }
}

impl Scenario for Mutex {
    type Step = Step;

    fn setup(&self, is_locus: bool) -> Vec<String> {
        self.rows.create_zeros(is_locus)
    }

    fn split(&self, rng: &mut Rng) -> Option<String> {
        Some(self.rows.split_at(rng.below(KEYS)))
    }

    fn draw(&self, client: &mut Client) -> Step {
        let key = if self.is_advisory && client.number < LONG_HOLDERS { KEYS } else { client.rng.below(KEYS) };
        Step { key: key as i64, held: None }
    }

    fn run<'a>(&'a self, client: &'a mut Client, step: &'a Step) -> BoxFuture<'a, Result<Step>> {
        Box::pin(async move {
            let mut block = client.begin().await?;
            let lock = format!("{} FOR UPDATE", self.rows.select(step.key as u64));
            if self.is_advisory {
                let function = if block.rng().chance(1, 2) { "pg_advisory_lock" } else { "pg_advisory_xact_lock" };
                block.query(&format!("SELECT {function}({})", step.key)).await?;
            } else if !block.rng().chance(1, 2) || !seize(&mut block, &lock).await? {
                block.query(&lock).await?;
            }
            let granted = block.now();
            let is_long = step.key == KEYS as i64;
            let micros = if is_long { LONG_HOLD_MICROS } else { block.rng().between(0, 30_000) };
            block.sleep(Duration::from_micros(micros)).await;
            let held = Some((granted, block.now()));
            if !self.is_advisory {
                block.commit().await?;
            } else if block.query("SELECT pg_advisory_unlock_all()").await.is_err() || block.commit().await.is_err() {
                // What an advisory lock protects is not undone by a failure afterwards: the time counts nevertheless.
                client.disconnect();
            }
            Ok(Step { key: step.key, held })
        })
    }

    fn last<'a>(&'a self, _client: &'a mut Client, _history: &'a Recorder<Step>) -> BoxFuture<'a, Last> {
        Box::pin(async { Ok(Vec::new()) })
    }

    fn check(&self, history: &History<Step>) -> Vec<Anomaly> {
        check(history)
    }

    fn promise(&self, _: Isolation) -> Level {
        Level::StrictSerializable
    }

    fn bears(&self, fault: Fault) -> bool {
        matches!(fault, Fault::Split | Fault::MergeStorm | Fault::TransferLeader | Fault::SlowDisk | Fault::ClockJump)
            || self.is_advisory && matches!(fault, Fault::Crash | Fault::CrashAll)
    }
}

/// Asks for a lock without waiting, again and again; false: it was always refused. What is left of a refused request must not
/// harm the next one.
async fn seize(block: &mut Block<'_>, lock: &str) -> Result<bool> {
    block.query("SAVEPOINT s").await?;
    for _ in 0..TRIES {
        match block.query(&format!("{lock} NOWAIT")).await {
            Ok(_) => return Ok(true),
            Err(failed) if failed.is(LOCK_NOT_AVAILABLE) => {
                block.query("ROLLBACK TO s").await?;
            }
            Err(failed) => return Err(failed),
        }
    }
    Ok(false)
}

/// Times in which one row was held by two.
pub fn check(history: &History<Step>) -> Vec<Anomaly> {
    let mut findings = Findings::default();
    let mut held: Vec<_> = history
        .committed()
        .filter_map(|operation| operation.body.held.map(|(from, to)| (operation.body.key, from, to, operation.index)))
        .collect();
    held.sort_unstable();
    for pair in held.windows(2) {
        let ((key, _, to, first), (other, from, _, second)) = (pair[0], pair[1]);
        if key == other && from < to {
            findings.add(Kind::NotUnique, &[first, second], || {
                format!("operations {first} and {second} held the lock of row {key} at the same time, at {from} ns")
            });
        }
    }
    findings.finish()
}

/// In files: `:f :hold :value [key from to]`.
impl Body for Step {
    fn decode(f: &str, cursor: &mut Cursor<'_>, _names: &mut Names) -> std::result::Result<Option<Step>, Error> {
        if f != "hold" {
            return Ok(None);
        }
        let at = cursor.clone();
        let value = cursor.value()?;
        let items = value.items().unwrap_or_default();
        let number = |at: usize| items.get(at).and_then(Value::integer);
        let Some(key) = number(0) else { return Err(at.error("expected [key from to]")) };
        let held = number(1).zip(number(2)).map(|(from, to)| (from as u64, to as u64));
        Ok(Some(Step { key, held }))
    }

    fn encode(&self, answered: bool, _names: &Names, out: &mut String) -> &'static str {
        let _ = match self.held.filter(|_| answered) {
            Some((from, to)) => write!(out, "[{} {from} {to}]", self.key),
            None => write!(out, "[{} nil nil]", self.key),
        };
        "hold"
    }
}

#[cfg(test)]
#[path = "mutex_test.rs"]
mod tests;
