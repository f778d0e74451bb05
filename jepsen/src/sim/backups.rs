//! `bank` beside schema changes, a continuous backup, backups by hand, and restores of both. One client notes all tables as of one
//! moment after the other. What must hold:
//!
//! - a restore of such a moment has the same tables with the same rows;
//! - what a `BACKUP` or `locus.backups` has called restorable is, and no file is ever found damaged or missing;
//! - the continuous backup catches up once all has healed, though garbage may be collected after a second.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use auth::seal::ClusterKey;
use base::{BoxFuture, Rng};
use parking_lot::Mutex;
use sql::{Session, SqlError, backup::BackupOptions, catalog::role::BOOTSTRAP_OID, session::Startup};

use super::{
    archive::{ObjectStore, TOKEN},
    gateways::{self, Gateway, Gateways},
};
use crate::{
    check::{Anomaly, Kind, Level},
    history::{Counts, Outcome, Told},
    nemesis::Fault,
    workload::{self, Client, Failed, Parameters, Workload},
};

const CONTINUOUS: &str = "continuous";
const BY_HAND: &str = "by hand";
/// Moments of each location that are restored at the end, beside the last.
const LAST_RESTORES: usize = 2;
/// Times that something is tried once all has healed.
const ATTEMPTS_MAX: u32 = 100;
const PAUSE: Duration = Duration::from_millis(200);

/// The rows of all tables, by their names.
type Tables = BTreeMap<String, Vec<Vec<Option<String>>>>;

pub struct Backups {
    bank: Arc<dyn Workload>,
    gateways: Gateways,
    store: ObjectStore,
    /// By the millisecond.
    seen: Mutex<BTreeMap<u64, Tables>>,
    /// The first and the last millisecond that each location was said to have.
    promised: Mutex<BTreeMap<&'static str, (u64, u64)>>,
    next_database: AtomicU64,
    anomalies: Mutex<Vec<Anomaly>>,
}

/// Sets a gateway up so that much happens within a run: small files, early compactions, short leases.
pub fn equip(options: &mut sql::session::Options, store: &ObjectStore) {
    options.backup = BackupOptions {
        archives: Some(Arc::new(store.clone())),
        file_bytes: 4096,
        checkpoint_every: Duration::from_millis(10),
        compaction_fan_in: 3,
    };
    options.adopt_interval = Duration::from_millis(600);
    options.security.cluster_key = Some(ClusterKey::new([7; 32]));
}

impl Backups {
    pub fn new(gateways: Gateways, store: ObjectStore, parameters: &Parameters) -> Backups {
        Backups {
            bank: workload::by_name("bank", parameters).expect("a known workload"),
            gateways,
            store,
            seen: Mutex::default(),
            promised: Mutex::default(),
            next_database: AtomicU64::new(0),
            anomalies: Mutex::default(),
        }
    }

    /// Notes all tables as of the last millisecond that is over, and returns it.
    async fn observe(&self, client: &mut Client) -> Option<u64> {
        let work = |gateway: Gateway| -> BoxFuture<'static, sql::Result<_>> {
            Box::pin(async move {
                let millis = gateway.client.begin().stamp().await?.timestamp.millis() - 1;
                Ok((millis, read_tables(gateway, "locus".to_owned(), as_of(millis)).await?))
            })
        };
        let (millis, tables) = self.gateways.run(client.number, &mut client.rng, aborted, work).await.value?;
        self.seen.lock().insert(millis, tables);
        Some(millis)
    }

    async fn back_up(&self, client: &mut Client) -> Option<()> {
        // A backup by hand may also get in the way of the job.
        let location = if client.rng.chance(1, 6) { CONTINUOUS } else { BY_HAND };
        let statement = |more| format!("BACKUP DATABASE locus TO '{location}' WITH ({}, resume{more})", token());
        let mut answer = client.query(&statement(", incremental")).await;
        if location == BY_HAND && !self.promised.lock().contains_key(BY_HAND) && answer.is_err() {
            answer = client.query(&statement("")).await;
        }
        let moment = answer.inspect_err(|failed| self.judge("a backup", failed)).ok()?.rows[0][1].clone()?;
        let millis = client.query(&format!("SELECT {}", millis_of(&format!("'{moment}'::timestamptz")))).await;
        let millis = millis.ok()?.number()? as u64;
        // While the oracle's time stands still, a backup ends within its millisecond.
        self.promise(location, millis, millis - 1);
        Some(())
    }

    /// Returns the last millisecond that the continuous backup says it has.
    async fn watch(&self, client: &mut Client) -> Option<u64> {
        let (from, until) = (millis_of("restorable_from"), millis_of("restorable_until"));
        let answer = client.query(&format!("SELECT {from}, {until}, state, error FROM locus.backups")).await.ok()?;
        let (from, until) = *answer.pairs().first()?;
        if answer.rows[0][2].as_deref() == Some("failed") {
            self.complain(format!("the continuous backup has failed: {:?}", answer.rows[0][3]));
        }
        self.promise(CONTINUOUS, from as u64, until as u64);
        Some(until as u64)
    }

    fn promise(&self, location: &'static str, from: u64, until: u64) {
        let mut promised = self.promised.lock();
        let known = promised.entry(location).or_insert((from, until));
        *known = (known.0.min(from), known.1.max(until));
    }

    /// Returns the moments that were seen, and that a location must have.
    fn restorable(&self, location: &str) -> Vec<u64> {
        let Some((from, until)) = self.promised.lock().get(location).copied() else { return Vec::new() };
        self.seen.lock().keys().copied().filter(|millis| (from..=until).contains(millis)).collect()
    }

    /// Restores a moment and compares it with what was seen; `None`: it did not get so far.
    async fn restore(&self, client: &mut Client, location: &str, millis: u64) -> Option<()> {
        let name = format!("restored{}", self.next_database.fetch_add(1, Ordering::Relaxed));
        let what = format!("the restore of {millis} from '{location}'");
        let statement = format!("RESTORE DATABASE {name} FROM '{location}' {} WITH ({})", as_of(millis), token());
        client.query(&statement).await.inspect_err(|failed| self.judge(&what, failed)).ok()?;
        let database = name.clone();
        let work = |gateway| -> BoxFuture<'static, _> { Box::pin(read_tables(gateway, database, String::new())) };
        let restored = self.gateways.run(client.number, &mut client.rng, aborted, work).await.value?;
        let seen = self.seen.lock()[&millis].clone();
        if restored != seen {
            self.complain(format!("{what} has {restored:?}, where there was {seen:?}"));
        }
        let _ = client.query(&format!("DROP DATABASE {name}")).await;
        Some(())
    }

    /// Faults may fail a statement, but not by damage, by a moment that is not covered, or by an internal error.
    fn judge(&self, what: &str, failed: &Failed) {
        let is_missing = failed.is("58P01") && failed.to_string().contains("is missing");
        if is_missing || ["XX000", "XX001", "22023", "55000"].iter().any(|state| failed.is(state)) {
            self.complain(format!("{what} has failed: {failed}"));
        }
    }

    fn complain(&self, explanation: String) {
        let mut anomalies = self.anomalies.lock();
        if anomalies.iter().all(|known| known.explanation != explanation) {
            anomalies.push(Anomaly::new(Kind::LostWrite, explanation));
        }
    }

    /// Waits until the continuous backup has a moment from after all faults.
    async fn catch_up(&self, client: &mut Client) -> Result<(), String> {
        let mut last = None;
        for _ in 0..ATTEMPTS_MAX {
            if last.is_none() {
                last = self.observe(client).await;
            }
            let until = self.watch(client).await;
            if last.is_some() && until >= last || !self.anomalies.lock().is_empty() {
                return Ok(());
            }
            client.world.sleep(PAUSE).await;
        }
        let row = client.query("SELECT * FROM locus.backups").await.map(|answer| answer.rows);
        Err(format!("the continuous backup does not reach {last:?}: {row:?}"))
    }

    async fn restore_some(&self, client: &mut Client, location: &str) -> Result<(), String> {
        let mut moments = self.restorable(location);
        let last = moments.pop();
        client.rng.shuffle(&mut moments);
        for millis in moments.into_iter().take(LAST_RESTORES).chain(last) {
            let mut attempts = 0;
            while self.anomalies.lock().is_empty() && self.restore(client, location, millis).await.is_none() {
                attempts += 1;
                if attempts == ATTEMPTS_MAX {
                    return Err(format!("{millis} was never restored from '{location}'"));
                }
                client.world.sleep(PAUSE).await;
            }
        }
        Ok(())
    }
}

impl Workload for Backups {
    fn setup<'a>(&'a self, client: &'a mut Client) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(async move {
            self.bank.setup(client).await?;
            let start =
                format!("BACKUP DATABASE locus TO '{CONTINUOUS}' WITH ({}, continuous, every '300ms')", token());
            client.run_all(&[start]).await?;
            self.store.set_unreliable(true);
            Ok(())
        })
    }

    fn operate<'a>(&'a self, client: &'a mut Client) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            let pause_ms_max = match client.number {
                0 => {
                    let statement = schema_change(&mut client.rng);
                    let _ = client.query(&statement).await;
                    300
                }
                2 => {
                    self.observe(client).await;
                    400
                }
                3 => {
                    self.watch(client).await;
                    let location = if client.rng.chance(1, 3) { BY_HAND } else { CONTINUOUS };
                    if let Some(millis) = client.rng.pick(&self.restorable(location)).copied() {
                        self.restore(client, location, millis).await;
                    }
                    3000
                }
                6 => {
                    self.back_up(client).await;
                    if client.rng.chance(1, 12) {
                        self.store.go_down(Duration::from_millis(client.rng.between(500, 4000)));
                    }
                    1000
                }
                _ => {
                    self.bank.operate(client).await;
                    60
                }
            };
            client.world.sleep(Duration::from_millis(client.rng.below(pause_ms_max))).await;
        })
    }

    fn split(&self, rng: &mut Rng) -> Option<String> {
        self.bank.split(rng)
    }

    fn finish<'a>(&'a self, client: &'a mut Client) -> BoxFuture<'a, Result<Vec<Anomaly>, String>> {
        Box::pin(async move {
            self.store.set_unreliable(false);
            let mut anomalies = self.bank.finish(client).await?;
            self.catch_up(client).await?;
            for location in [CONTINUOUS, BY_HAND] {
                self.restore_some(client, location).await?;
            }
            if let Err(error) = sql::backup::verify(self.store.at(CONTINUOUS), None, &*self.gateways.clock).await {
                self.complain(format!("the continuous backup is not whole: {error}"));
            }
            anomalies.append(&mut self.anomalies.lock());
            Ok(anomalies)
        })
    }

    fn promise(&self) -> Level {
        self.bank.promise()
    }

    fn bears(&self, _fault: Fault) -> bool {
        true
    }

    fn counts(&self) -> Counts {
        self.bank.counts()
    }

    fn told(&self, index: usize) -> Option<Told> {
        self.bank.told(index)
    }

    fn edn(&self) -> String {
        self.bank.edn()
    }
}

/// Draws a change of one of two tables, which fails where it does not fit. Loads, rewrites and index builds write at timestamps
/// of the past.
fn schema_change(rng: &mut Rng) -> String {
    let (table, number) = (format!("extra{}", rng.below(2)), rng.below(1000));
    match rng.below(12) {
        0..=2 => format!("CREATE TABLE {table} AS SELECT i AS key, i + {number} AS value FROM generate_series(1, 8) i"),
        3 => format!("INSERT INTO {table} (key, value) SELECT i, i FROM generate_series({number}, {number} + 4) i"),
        4 => format!("UPDATE {table} SET value = value + 1 WHERE key % 2 = {}", number % 2),
        5 => format!("DELETE FROM {table} WHERE key % 3 = {}", number % 3),
        6 => format!("CREATE INDEX {table}_value ON {table} (value)"),
        7 => format!("ALTER TABLE {table} ADD COLUMN more int DEFAULT {number}"),
        8 => format!("ALTER TABLE {table} DROP COLUMN more"),
        9 => format!("ALTER TABLE {table} ALTER COLUMN value TYPE int8 USING value + 1"),
        10 => format!("TRUNCATE {table}"),
        _ => format!("DROP TABLE {table}"),
    }
}

/// Reads all tables of a database in one transaction, by an index on `value` where there is one.
async fn read_tables(gateway: Gateway, database: String, as_of: String) -> sql::Result<Tables> {
    let database = gateway.database.enter(&database, BOOTSTRAP_OID).await?;
    let startup = Startup { role: BOOTSTRAP_OID, user: "locus".to_owned(), database, ..Startup::default() };
    let mut session = Session::new(gateway.database, startup)?;
    let tables = async {
        gateways::run(&mut session, &format!("BEGIN {as_of}")).await?;
        let names = gateways::run(&mut session, "SELECT tablename FROM pg_tables WHERE schemaname = 'public'").await?;
        let mut tables = Tables::new();
        for name in names.rows.into_iter().flatten().flatten() {
            let query = format!("SELECT * FROM {name} WHERE value BETWEEN 0 AND 1000000");
            let mut rows = gateways::run(&mut session, &query).await?.rows;
            rows.sort();
            tables.insert(name, rows);
        }
        Ok(tables)
    }
    .await;
    session.close().await;
    tables
}

fn aborted(_: &SqlError) -> Outcome {
    Outcome::Aborted
}

fn token() -> String {
    format!("{} '{}'", TOKEN.0, TOKEN.1)
}

fn as_of(millis: u64) -> String {
    format!("AS OF SYSTEM TIME 'epoch'::timestamptz + '{}.{:03} seconds'::interval", millis / 1000, millis % 1000)
}

fn millis_of(time: &str) -> String {
    format!("(extract(epoch FROM {time}) * 1000)::int8")
}
