//! Continuous backup: a job of the cluster that adds an incremental backup to a location every few seconds.
//!
//! One gateway at a time has a lease on the job's record. Where it dies or fails, the next gateway that looks takes over, and reads
//! from the location where to go on. The lease only saves work: each manifest names the one before it and is never replaced, so of
//! two gateways that both believe they have it, one fails. See `docs/decisions/2026-12-26-continuous-backup.md`.

use std::{collections::BTreeMap, pin::pin, sync::Arc, time::Duration};

use base::{Monotonic, Span, Timestamp};
use futures::future::{Either, select};
use txn::{History, HistoryScan};

use super::{
    Chain, Request,
    access::Access,
    chain::{UNDEFINED_FILE, no_backup},
    compact::compact,
    write::{Subject, append, begin, must_have_room, next_moment},
};
use crate::{
    catalog::store,
    error::{Result, SqlError, SqlState},
    shared::{
        Database,
        continuous::{ContinuousBackup, Coverage, State, list},
        database::retrying,
        moment::shown,
        records,
    },
};

/// Of a cluster.
const CONTINUOUS_MAX: usize = 100;
/// How often a lease is renewed within its time.
const RENEWALS: u32 = 3;
/// How often a location is listed, to see that nothing is missing. It may have a million files.
const LIST_EVERY: Duration = Duration::from_secs(3600);

/// Fails where a continuous backup could not be started: before the backup that it begins with, which may take hours.
pub(super) async fn check(database: &Database, request: &Request, chain: &Chain) -> Result<()> {
    request.access.seal(database, &request.location)?;
    let all = read_all(database).await?;
    if all.iter().any(|(location, _)| *location == request.location) {
        return Err(taken());
    }
    if all.len() >= CONTINUOUS_MAX {
        let message = format!("a cluster has at most {CONTINUOUS_MAX} continuous backups");
        return Err(SqlError::new(SqlState::CONFIGURATION_LIMIT_EXCEEDED, message));
    }
    chain.check_exclusive_writes(database.client.runtime.random_u64()).await
}

/// Enters the job that goes on behind the last backup of `chain`, and begins with it.
pub(super) async fn start(database: &Arc<Database>, request: &Request, chain: &Chain, every: Duration) -> Result<()> {
    let new = ContinuousBackup {
        id: database.client.runtime.random_u64(),
        database: chain.last()?.database,
        every,
        sealed_access: request.access.seal(database, &request.location)?,
        coverage: coverage(chain)?,
        state: State::Free,
        error: None,
    };
    let enter = |found: &mut Option<ContinuousBackup>, _| {
        if found.get_or_insert_with(|| new.clone()).id == new.id { Ok(()) } else { Err(taken()) }
    };
    records::update(database, store::continuous_backup_key(&request.location), enter).await?;
    Job::spawn(database, request.location.clone(), State::Free);
    Ok(())
}

/// Returns the job of a location, or fails with 42704.
pub(crate) async fn find(database: &Database, location: &str) -> Result<ContinuousBackup> {
    let location = super::canonical(location);
    let Some((_, backup)) = read_all(database).await?.into_iter().find(|(other, _)| *other == location) else {
        // The location may have a key in it.
        return Err(SqlError::new(SqlState::UNDEFINED_OBJECT, "there is no continuous backup to this location")
            .hint("See locus.backups for those that there are."));
    };
    Ok(backup)
}

/// Removes the job of a location, with its secrets, and returns what it was. An increment that is under way may still arrive.
pub(crate) async fn stop(database: &Database, location: &str, backup: ContinuousBackup) -> Result<ContinuousBackup> {
    let location = super::canonical(location);
    let remove = |found: &mut Option<ContinuousBackup>, _| Ok(found.take_if(|found| found.id == backup.id));
    Ok(records::update(database, store::continuous_backup_key(&location), remove).await?.unwrap_or(backup))
}

/// Takes over the jobs that no gateway is at.
#[derive(Default)]
pub(crate) struct Adopter {
    /// The state of each location, and since when it is seen. The oracle's time may stand still: then a lease is over when it was
    /// not renewed for its length by this gateway's clock.
    seen: BTreeMap<String, (State, Monotonic)>,
}

impl Adopter {
    pub async fn look(&mut self, database: &Arc<Database>) -> Result<()> {
        if database.options.backup.archives.is_none() {
            return Ok(());
        }
        let mut txn = database.client.begin();
        let (all, now) = (list(&mut txn).await?, txn.stamp().await?.timestamp);
        let (before, clock) = (std::mem::take(&mut self.seen), database.client.runtime.now());
        for (location, backup) in all.into_iter().filter(|(_, backup)| !backup.is_over()) {
            let since = before.get(&location).filter(|(state, _)| *state == backup.state).map_or(clock, |seen| seen.1);
            if backup.is_free(now) || clock.since(since) > database.options.adopt_interval {
                Job::spawn(database, location.clone(), backup.state.clone());
            }
            self.seen.insert(location, (backup.state, since));
        }
        Ok(())
    }
}

async fn read_all(database: &Database) -> Result<Vec<(String, ContinuousBackup)>> {
    retrying(database, || async { list(&mut database.client.begin()).await }).await
}

fn taken() -> SqlError {
    SqlError::new(SqlState("55006"), "there is a continuous backup to this location already")
        .hint("End it with BACKUP STOP first.")
}

fn coverage(chain: &Chain) -> Result<Coverage> {
    let (first, last) = (chain.backups.first().ok_or_else(no_backup)?, chain.last()?);
    Ok(Coverage {
        name: last.name.clone(),
        from: first.until,
        until: last.until,
        size_bytes: chain.bytes_for(last.until).0,
        is_encrypted: chain.cipher.is_some(),
    })
}

/// One gateway's turn at a continuous backup.
struct Job {
    database: Arc<Database>,
    location: String,
    /// Of its lease.
    token: u64,
}

/// Why a turn has ended without an error.
enum End {
    /// The job was stopped, or another gateway has it.
    LeaseLost,
    DatabaseDropped,
}

impl Job {
    /// Takes the job if its state is still the one that was `seen`.
    fn spawn(database: &Arc<Database>, location: String, seen: State) {
        let job = Job { database: Arc::clone(database), location, token: database.client.runtime.random_u64() };
        database.client.runtime.spawn(Box::pin(async move {
            if let Err(error) = job.run(&seen).await {
                tracing::warn!(%error, location = job.location, "a continuous backup is left to the next look");
            }
        }));
    }

    async fn run(&self, seen: &State) -> Result<()> {
        let Some(backup) = self.acquire(seen).await? else { return Ok(()) };
        tracing::info!(location = self.location, "going on with a continuous backup");
        let outcome = match select(pin!(self.follow(&backup)), pin!(self.renew())).await {
            Either::Left((outcome, _)) => outcome,
            Either::Right(((), _)) => Ok(End::LeaseLost),
        };
        let is_final =
            |error: &SqlError| [SqlState::SNAPSHOT_TOO_OLD, SqlState::PROGRAM_LIMIT_EXCEEDED].contains(&error.state());
        let (state, error) = match outcome {
            Ok(End::LeaseLost) => return Ok(()),
            Ok(End::DatabaseDropped) => (State::Ended, None),
            Err(error) => (if is_final(&error) { State::Failed } else { State::Free }, Some(error)),
        };
        let leave = |backup: &mut ContinuousBackup, _| {
            backup.state = state.clone();
            backup.error = error.as_ref().map(|error| error.fields().message.clone());
            if backup.is_over() {
                backup.sealed_access = None;
            }
        };
        match (self.update(leave).await?, error) {
            (true, Some(error)) if state == State::Failed => {
                tracing::error!(%error, location = self.location, "a continuous backup has failed: begin a new one");
                Ok(())
            }
            (true, Some(error)) => Err(error),
            _ => Ok(()),
        }
    }

    /// Adds one increment after the other.
    async fn follow(&self, backup: &ContinuousBackup) -> Result<End> {
        let (database, runtime) = (&*self.database, &self.database.client.runtime);
        let mut chain = self.open(backup).await?;
        let mut list_at = runtime.now();
        loop {
            let next_at = runtime.now() + backup.every;
            if runtime.now() >= list_at {
                chain.check_presence().await?;
                list_at = runtime.now() + LIST_EVERY;
            }
            chain.check_oldest().await?;
            chain.check_head().await?;
            compact(database, &mut chain).await?;
            let Some(subject) = next_subject(database, &chain).await? else { return Ok(End::DatabaseDropped) };
            must_have_room(&chain, true)?;
            let progress = database.transfers.begin("continuous backup", &subject.name, runtime.wall_micros(), None);
            let manifest = begin(database, &chain, subject).await?;
            append(database, &mut chain, manifest, progress, true).await?;
            if !self.report(&chain).await? {
                return Ok(End::LeaseLost);
            }
            runtime.sleep(next_at.since(runtime.now())).await;
        }
    }

    /// Opens the chain, which must have all that the cluster has seen there.
    async fn open(&self, backup: &ContinuousBackup) -> Result<Chain> {
        let access = Access::unseal(&self.database, &self.location, backup.sealed_access.as_deref())?;
        let archive = access.open(&self.database, &self.location)?;
        let mut chain = Chain::open(archive, access.passphrase.as_deref(), self.database.security(), true).await?;
        let known = &backup.coverage;
        let is_same = |found: Coverage| found.from == known.from && found.until >= known.until;
        if !coverage(&chain).is_ok_and(is_same) || chain.last()?.database != backup.database {
            let (gateway, until) = (&self.database.options.gateway, shown(known.until));
            let message = format!("gateway {gateway} does not find the backups up to {until} at this location");
            return Err(SqlError::new(UNDEFINED_FILE, message));
        }
        if chain.check_checkpoint().await.is_err() {
            chain.checkpoint = None;
        }
        // The gateway before may have died between its last manifest and its report.
        self.report(&chain).await?;
        Ok(chain)
    }

    /// Notes how far the location reaches, which lets older versions go. Returns false if the lease is lost.
    async fn report(&self, chain: &Chain) -> Result<bool> {
        let coverage = coverage(chain)?;
        self.update(|backup, _| {
            if coverage.until > backup.coverage.until {
                (backup.coverage, backup.error) = (coverage.clone(), None);
            }
        })
        .await
    }

    /// Returns the record if it has got the lease.
    async fn acquire(&self, seen: &State) -> Result<Option<ContinuousBackup>> {
        let take = |found: &mut Option<ContinuousBackup>, now| {
            let found = found.as_mut().filter(|found| found.state == *seen || found.is_leased_by(self.token));
            Ok(found.map(|found| {
                found.state = self.lease(now);
                found.clone()
            }))
        };
        records::update(&self.database, store::continuous_backup_key(&self.location), take).await
    }

    /// Returns when the lease is lost.
    async fn renew(&self) {
        loop {
            self.database.client.runtime.sleep(self.database.options.adopt_interval / RENEWALS).await;
            match self.update(|backup, now| backup.state = self.lease(now)).await {
                Ok(true) => {}
                Ok(false) => return,
                Err(error) => tracing::debug!(%error, location = self.location, "renewing a lease: trying again later"),
            }
        }
    }

    fn lease(&self, now: Timestamp) -> State {
        let options = &self.database.options;
        let until = Timestamp(now.0 + Timestamp::from_millis(options.adopt_interval.as_millis() as u64).0);
        State::Leased { token: self.token, gateway: options.gateway.clone(), until }
    }

    /// Changes the record if the lease is still this one; returns whether it is.
    async fn update(&self, edit: impl Fn(&mut ContinuousBackup, Timestamp)) -> Result<bool> {
        let edit_own = |found: &mut Option<ContinuousBackup>, now| {
            let own = found.as_mut().filter(|found| found.is_leased_by(self.token));
            Ok(own.map(|own| edit(own, now)).is_some())
        };
        records::update(&self.database, store::continuous_backup_key(&self.location), edit_own).await
    }
}

/// Returns what the next increment is of: the database as it is now or, if it was dropped, as it was last. `None`: the chain has that.
async fn next_subject(database: &Database, chain: &Chain) -> Result<Option<Subject>> {
    let (last, now) = (chain.last()?, next_moment(database).await?);
    let catalog = database.catalog.snapshot(&mut database.client.begin_at(now)).await?;
    if let Some(present) = catalog.databases.get(last.database) {
        return Ok(Some(Subject { oid: last.database, name: present.name.clone(), until: now }));
    }
    let scan = HistoryScan::new(Span::point(store::descriptor_key(last.database)), last.until);
    let mut history = History::new(&database.client, scan, now);
    while let Some(changes) = history.next().await? {
        if let Some(dropped) = changes.first() {
            let until = dropped.ts.prev();
            return Ok((until > last.until).then(|| Subject { oid: last.database, name: last.name.clone(), until }));
        }
    }
    Err(SqlError::internal("a database is gone that was not dropped"))
}
