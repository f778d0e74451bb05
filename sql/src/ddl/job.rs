//! Jobs: they fill new indexes and verify new constraints while others go on writing the table.
//!
//! | | writers | readers | |
//! |---|---|---|---|
//! | 1 | do not know it | | CREATE INDEX waits for all who have written the table, and enters the index as [`IndexKind::Building`] at *a* |
//! | 2 | keep its entries | do not use it | rows get their entries, page by page |
//! | 3 | the same | use it | it is [`IndexKind::Secondary`] from then on |
//!
//! **No entry is missed.** A page is read at some *b* > *a*, and its entries become versions at *b*: as if they had been written with the rows.
//! Whoever changes a row above *b* writes and removes entries above *b*. Whoever does so below *b* has committed before the page was read, or is
//! pushed above *b* by that. And who goes by a definition without the index can commit below *a* only: above it, what he has declared
//! of the table (`cache::depend_on`) has changed.
//!
//! **Unique keys.** An entry names its row. Before a page is written, none of its keys may lead to another row, unless its own row has another key by now:
//! that finds the rows of earlier pages. After it, the same: that finds rows of the page itself, and those of writers who came in between. From then on
//! whoever wants the key finds it taken.
//!
//! That takes two reads for each row. So a job first has the leaders refuse every key that anybody else has touched, and turns to
//! the careful way only when they do.
//!
//! A writer of a row that has no entry yet may remove or overwrite that of another row with the same key. So in the end rows and
//! entries are counted at one timestamp. Each entry names a row of its own: if they are as many, none is missing, and it stays so.
//!
//! **Checks and foreign keys** hold for all that is written above *a*. A row that passes at *b* > *a* therefore passes from then on.
//!
//! **A primary key** is built as a unique index that includes all columns, whose entries are laid out as rows are, and with it a copy
//! of every other index ([`Rekeying`]). In the end they take the places of the old ones: a change of the definition, for which
//! writers wait a moment.
//!
//! How far a build has come is a record ([`Build`]), written with each step. Any gateway can go on from there: what two of them do
//! twice is the same.

use std::{collections::BTreeSet, slice, sync::Arc, time::Duration};

use bytes::Bytes;
use futures::lock::Mutex;
use txn::{Lane, LockMode, SpanMode, Txn, WaitPolicy};

use super::{backfill::not_unique, pass::Pass, table_of};
use crate::{
    bind,
    catalog::{
        Index, IndexKind, RelationKind, SessionCatalog, Snapshot, Table,
        details::{Rekeying, Unvalidated},
        store::{self, Build, BuildId, Garbage, Stored},
    },
    encode::{IndexLayout, index_span},
    error::{Result, SqlError, SqlState},
    exec::{
        bulk::{LoadError, Loader},
        routine::Routines,
    },
    expr::EvalContext,
    plan::Target,
    shared::{Database, database::retrying},
    types::Row,
};

/// A build that has not moved for so long belongs to nobody any more. Above what one step may take.
const LEFT_ALONE_MILLIS: u64 = 60_000;

/// A step ends after so long, or with its first page if pages are limited.
const STEP_TIME: Duration = Duration::from_secs(2);
/// Rows of a careful step.
const CAREFUL_ROWS: u64 = 5000;

pub struct Job {
    pub id: BuildId,
    /// Of the session that wants it.
    pub eval: EvalContext,
}

/// How a step has ended.
enum Stepped {
    Further,
    ToTheEnd,
    /// Somebody else has touched a unique key. The step is to be done again, carefully.
    Doubtful,
}

#[derive(PartialEq)]
enum Concluded {
    Done,
    /// Somebody has dropped what was built, or given the job up.
    Gone,
    /// The rows are no longer those that were looked at. Nothing was changed.
    Rewritten,
}

impl Job {
    /// Does the job and makes its result known. After an error it is still there: to be gone on with, or given up.
    ///
    /// `routines` runs the functions that an index or check calls, with the privileges of the table's owner and at the time of the rows.
    pub async fn run(&self, database: &Arc<Database>, routines: &mut dyn Routines) -> Result<()> {
        // Attempts take turns with it.
        let routines = &Mutex::new(routines);
        let mut is_careful = false;
        loop {
            let step = || async move { self.step(database, *routines.lock().await, is_careful).await };
            match retrying(database, step).await? {
                Stepped::Further => {}
                Stepped::Doubtful => is_careful = true,
                Stepped::ToTheEnd => {
                    let count = || async move { self.count_entries(database, *routines.lock().await).await };
                    retrying(database, count).await?;
                    match retrying(database, || conclude(database, self.id, true)).await? {
                        Concluded::Done => return Ok(()),
                        Concluded::Gone => return Err(gone(self.id)),
                        Concluded::Rewritten => {}
                    }
                }
            }
        }
    }

    /// Returns the table and the [`subjects`] of the job, if it has any.
    async fn look_up(&self, database: &Database, txn: &mut Txn) -> Result<Option<(Arc<Target>, Vec<u32>)>> {
        let (id, all) = (self.id, database.catalog.snapshot(txn).await?);
        let snapshot = all.home_of(id.table.0).and_then(|home| all.seen_from(home)).ok_or_else(|| gone(id))?;
        let relation = Arc::clone(snapshot.get(id.table).ok_or_else(|| gone(id))?);
        let oids = subjects(table_of(&relation)?, id.index);
        // For the bodies of functions.
        let search_path = self.eval.session.search_path.as_slice().into();
        let target = bind::bind_target(&relation, &SessionCatalog { snapshot, search_path })?;
        Ok((!oids.is_empty()).then_some((target, oids)))
    }

    /// Returns false once the index or constraint, or its table, is dropped.
    pub async fn is_wanted(&self, database: &Database) -> Result<bool> {
        match self.look_up(database, &mut database.client.begin()).await {
            Err(error) if error.state() == SqlState::UNDEFINED_OBJECT => Ok(false),
            found => Ok(found?.is_some()),
        }
    }

    /// Fails if the job is about a unique key, and a row lacks an entry.
    async fn count_entries(&self, database: &Database, routines: &mut dyn Routines) -> Result<()> {
        let mut txn = database.client.begin();
        let Some((target, oids)) = self.look_up(database, &mut txn).await? else { return Ok(()) };
        let mut pass = Pass::new(&target, &oids, &self.eval, routines)?;
        if !pass.layouts.iter().any(IndexLayout::is_unique)
            || pass.has_all_entries(&mut txn, &*database.client.runtime).await?
        {
            return Ok(());
        }
        let index = table_of(&target.relation)?.indexes.iter().find(|index| index.oid == self.id.index);
        Err(not_unique(index.ok_or_else(|| gone(self.id))?)
            .detail("Rows had the same key while the index was being built."))
    }

    /// Removes what cannot be built, or is not wanted any more.
    pub async fn give_up(&self, database: &Arc<Database>) -> Result<()> {
        retrying(database, || conclude(database, self.id, false)).await.map(drop)
    }

    /// Deals with the next rows.
    async fn step(&self, database: &Arc<Database>, routines: &mut dyn Routines, is_careful: bool) -> Result<Stepped> {
        let (id, mut txn) = (self.id, database.client.begin());
        let key = store::build_key(id);
        let locked = txn.lock(slice::from_ref(&key), LockMode::Update, WaitPolicy::Wait).await?;
        // Without a record somebody else has concluded it, one way or the other.
        let Some(record) = locked.first().and_then(|row| row.value.as_ref()) else { return Ok(Stepped::ToTheEnd) };
        let mut build: Build = store::decode(record)?;
        // All of this is at one timestamp: what is known of the table, its rows, and their entries.
        let Some((target, oids)) = self.look_up(database, &mut txn).await? else { return Ok(Stepped::ToTheEnd) };
        let space = table_of(&target.relation)?.primary().id;
        // Another session has come to the end. To begin again would keep it from concluding, and so in turns for ever.
        if build.passed == Some(space) {
            return Ok(Stepped::ToTheEnd);
        }
        let mut pass = Pass::new(&target, &oids, &self.eval, routines)?;
        // After TRUNCATE, and when the table was rewritten, the rows lie elsewhere.
        if let Some((rest, next)) = pass.rest.as_mut().zip(build.next).filter(|(rest, next)| rest.contains(next)) {
            rest.start = next;
        }
        let mut reader = database.client.begin_at(txn.stamp().await?.timestamp);
        let filled = match is_careful {
            true => fill_carefully(database, &mut pass, &mut reader, &mut txn).await,
            false => fill(database, &mut pass, &mut reader, &mut txn).await,
        };
        build.rows += match filled {
            Err(LoadError::Duplicate(..)) if !is_careful => return Ok(Stepped::Doubtful),
            filled => filled.map_err(|error| pass.worded(error))?,
        };
        build.next = pass.rest.take().map(|rest| rest.start);
        build.passed = Some(space).filter(|_| build.next.is_none());
        txn.put(key, store::encode(&build)?)?;
        txn.commit().await?;
        Ok(if build.next.is_some() { Stepped::Further } else { Stepped::ToTheEnd })
    }
}

/// Returns the OIDs of the indexes and constraints that the job for `oid` is about; none if it has nothing to do any more.
fn subjects(table: &Table, oid: u32) -> Vec<u32> {
    match &table.details.rekeying {
        Some(Rekeying { key, check, shadows }) if *key == oid => shadows.keys().copied().chain([oid, *check]).collect(),
        _ if !table.is_validated(oid) || table.is_provisional(oid) => {
            vec![oid]
        }
        _ => Vec::new(),
    }
}

/// The number of rows that were dealt with.
type Filled = std::result::Result<u64, LoadError>;

async fn fill(database: &Database, pass: &mut Pass<'_>, reader: &mut Txn, txn: &mut Txn) -> Filled {
    let (runtime, page_rows) = (&*database.client.runtime, database.options.index_page_rows);
    let until = runtime.now() + STEP_TIME;
    let (mut loader, mut rows) = (Loader::unseen(txn, &pass.layouts).await?, 0);
    loop {
        rows += pass.page(reader, page_rows, runtime, &mut |row| loader.insert(row)).await?;
        if pass.rest.is_none() || page_rows > 0 || runtime.now() >= until {
            return loader.finish(txn).await.map(|()| rows);
        }
        loader.make_room(txn).await?;
    }
}

async fn fill_carefully(database: &Database, pass: &mut Pass<'_>, reader: &mut Txn, txn: &mut Txn) -> Filled {
    let page_rows = Some(database.options.index_page_rows).filter(|rows| *rows > 0).unwrap_or(CAREFUL_ROWS);
    let mut loader =
        Loader::open(txn, &pass.layouts, vec![Lane::Versions { unique: false }; pass.layouts.len()]).await?;
    let mut rows = Vec::new();
    pass.page(reader, page_rows, &*database.client.runtime, &mut |row| {
        loader.insert(row).map(|()| rows.push(row.clone()))
    })
    .await?;
    check_unique(database, pass, &rows).await?;
    loader.finish(txn).await?;
    check_unique(database, pass, &rows).await
}

async fn check_unique(database: &Database, pass: &mut Pass<'_>, rows: &[Row]) -> Filled {
    for (position, layout) in pass.layouts.clone().iter().enumerate() {
        if let Some(row) = find_duplicate(database, pass, layout, rows).await? {
            return Err(LoadError::Duplicate(position, row));
        }
    }
    Ok(rows.len() as u64)
}

/// Returns one of these rows whose key in the index leads to another row.
async fn find_duplicate(
    database: &Database,
    pass: &mut Pass<'_>,
    target: &IndexLayout,
    rows: &[Row],
) -> Result<Option<Row>> {
    let source = &pass.target.layouts[0];
    let mut unique = Vec::new();
    for row in rows {
        if target.has_entry(row)? && target.must_be_unique(row) {
            unique.push(row);
        }
    }
    let entries = unique.iter().map(|row| target.encode(row)).collect::<Result<Vec<(Bytes, Bytes)>>>()?;
    let keys: Vec<Bytes> = entries.iter().map(|(key, _)| key.clone()).collect();
    let mut txn = database.client.begin();
    let found = txn.get(&keys).await?;
    let pairs = unique.into_iter().zip(entries).zip(found);
    let suspects = pairs.filter(|((_, (_, value)), found)| found.as_ref().is_some_and(|found| found != value));
    let suspects: Vec<(&Row, Bytes, Option<Bytes>)> =
        suspects.map(|((row, (key, _)), found)| (row, key, found)).collect();
    let places = suspects.iter().map(|(row, ..)| source.encode_key(row)).collect::<Result<Vec<Bytes>>>()?;
    let now = txn.get(&places).await?;
    for ((row, key, found), (place, value)) in suspects.into_iter().zip(places.iter().zip(now)) {
        // It may have gone, or have changed, since its entry was written.
        let Some(value) = value else { continue };
        let mut changed = source.empty_row();
        source.decode(place, &value, &mut changed, None)?;
        pass.complete(&mut changed, &mut txn).await?;
        if !target.has_entry(&changed)? {
            continue;
        }
        let (now_key, now_value) = target.encode(&changed)?;
        if now_key == key && found != Some(now_value) {
            return Ok(Some(row.clone()));
        }
    }
    Ok(None)
}

/// Ends a job: with an index or constraint that everybody can rely on, or without one.
async fn conclude(database: &Arc<Database>, id: BuildId, keep: bool) -> Result<Concluded> {
    let mut txn = database.client.begin();
    let catalog = database.catalog.snapshot(&mut txn).await?;
    let relation = catalog.relations_everywhere().find(|relation| relation.id == id.table);
    if let Some(table) =
        relation.and_then(|relation| relation.table()).filter(|table| keep && table.details.rekeying.is_some())
    {
        // Before the descriptor, as every schema change takes them.
        txn.lock_spans(&[index_span(id.table, table.primary().id)], SpanMode::Redefinition, true).await?;
    }
    let concluded = conclude_in(&mut txn, id, keep).await?;
    if concluded != Concluded::Rewritten {
        txn.commit().await?;
    }
    Ok(concluded)
}

async fn conclude_in(txn: &mut Txn, id: BuildId, keep: bool) -> Result<Concluded> {
    let keys = [store::descriptor_key(id.table.0), store::build_key(id)];
    let locked = txn.lock(&keys, LockMode::Update, WaitPolicy::Wait).await?;
    let [descriptor, build] = keys;
    txn.delete(build, false)?;
    let stored = locked.first().and_then(|row| row.value.as_ref()).map(|value| store::decode::<Stored>(value));
    let Some((home, Stored::Relation(mut relation))) = stored.transpose()?.map(Stored::apart) else {
        return Ok(Concluded::Gone);
    };
    let RelationKind::Table(table) = &mut relation.kind else { return Ok(Concluded::Gone) };
    let oids = subjects(table, id.index);
    if oids.is_empty() {
        // An earlier attempt, whose answer was lost, may have succeeded.
        return Ok(if table.part_oids().any(|oid| oid == id.index) { Concluded::Done } else { Concluded::Gone });
    }
    match locked.get(1).and_then(|row| row.value.as_ref()).map(|value| store::decode::<Build>(value)).transpose()? {
        None if keep => return Ok(Concluded::Gone),
        Some(build) if keep && build.passed != Some(table.primary().id) => return Ok(Concluded::Rewritten),
        _ => {}
    }
    let since_millis = txn.stamp().await?.timestamp.millis();
    let rekeying = table.details.rekeying.take_if(|rekeying| rekeying.key == id.index);
    if keep && rekeying.is_some() {
        txn.put_blind(store::definition_key(id.table.0), store::encode(&id.table.0)?)?;
    }
    let dropped = if keep { accept(table, &oids, rekeying) } else { reject(table, &oids) };
    table.tidy_details();
    for index in dropped {
        store::put_garbage(txn, id.table, index.id, Garbage::Dropped { since_millis })?;
        txn.delete(store::name_key(relation.schema_oid, &index.name), true)?;
    }
    relation.version += 1;
    txn.put(descriptor, store::encode(&Stored::Relation(relation).within(home))?)?;
    store::open_fence(txn, &BTreeSet::from([id.table.0])).await?;
    Ok(Concluded::Done)
}

/// Makes the subjects of a job valid. Returns the indexes that are not needed any more.
fn accept(table: &mut Table, oids: &[u32], rekeying: Option<Rekeying>) -> Vec<Index> {
    for oid in oids {
        if let Some(Unvalidated::NotNull(ids)) = table.details.unvalidated.remove(oid) {
            table.columns.iter_mut().for_each(|column| column.not_null |= ids.contains(&column.id));
            table.checks.retain(|check| check.oid != *oid);
        }
    }
    let is_built = |index: &mut Index| oids.contains(&index.oid);
    let Some(Rekeying { shadows, .. }) = rekeying else {
        table
            .indexes
            .iter_mut()
            .filter(|index| oids.contains(&index.oid))
            .for_each(|index| index.kind = IndexKind::Secondary);
        return Vec::new();
    };
    let mut built: Vec<Index> = table.indexes.extract_if(.., is_built).collect();
    for new in &mut built {
        match table.indexes.iter_mut().find(|old| shadows.get(&new.oid) == Some(&old.oid)) {
            Some(old) => std::mem::swap(&mut old.id, &mut new.id),
            None => {
                (new.kind, new.include) = (IndexKind::Primary, std::mem::take(&mut table.details.coming_include));
                std::mem::swap(&mut table.indexes[0], new);
            }
        }
    }
    built
}

/// Removes the subjects of a job, but for a constraint that was declared NOT VALID. Returns the indexes among them.
pub(super) fn reject(table: &mut Table, oids: &[u32]) -> Vec<Index> {
    let goes = |oid: u32| oids.contains(&oid) && table.details.unvalidated.get(&oid) != Some(&Unvalidated::Declared);
    table.checks.retain(|check| !goes(check.oid));
    table.foreign_keys.retain(|key| !goes(key.oid));
    table.indexes.extract_if(.., |index| goes(index.oid)).collect()
}

fn gone(id: BuildId) -> SqlError {
    let message = format!("index or constraint with OID {} was dropped or given up while it was being built", id.index);
    SqlError::new(SqlState::UNDEFINED_OBJECT, message)
}

/// Gives a job up, whoever works on it: that session fails at its next step. Returns false if the job has ended before.
pub async fn cancel(database: &Arc<Database>, id: BuildId) -> Result<bool> {
    let attempt = || async {
        let mut txn = database.client.begin();
        let keys = [store::descriptor_key(id.table.0), store::build_key(id)];
        let locked = txn.lock(&keys, LockMode::Update, WaitPolicy::Wait).await?;
        if locked.get(1).is_none_or(|build| build.value.is_none()) {
            txn.rollback().await;
            return Ok(false);
        }
        conclude_in(&mut txn, id, false).await?;
        txn.commit().await?;
        Ok(true)
    };
    retrying(database, attempt).await
}

/// Returns the jobs that are under way, here or elsewhere.
pub async fn begun(database: &Database) -> Result<Vec<BuildId>> {
    let mut txn = database.client.begin();
    if !database.catalog.snapshot(&mut txn).await?.has_builds() {
        return Ok(Vec::new());
    }
    let begun = store::builds(&mut txn).await?;
    txn.rollback().await;
    Ok(begun.into_iter().map(|(id, _)| id).collect())
}

/// Returns true if no gateway has worked on a job for long.
pub async fn is_left_alone(database: &Database, id: BuildId) -> Result<bool> {
    let mut txn = database.client.begin();
    let now = txn.stamp().await?.timestamp;
    let locked = txn.lock(&[store::build_key(id)], LockMode::Update, WaitPolicy::NoWait).await;
    txn.rollback().await;
    // Whoever has the lock is at work.
    let row = locked.ok().and_then(|rows| rows.into_iter().next()).filter(|row| row.value.is_some());
    Ok(row.is_some_and(|row| row.version.millis() + LEFT_ALONE_MILLIS <= now.millis()))
}

impl Snapshot {
    /// Returns false if there can be no job.
    fn has_builds(&self) -> bool {
        let mut tables = self.relations_everywhere().filter_map(|relation| relation.table());
        tables.any(|table| !table.details.unvalidated.is_empty() || !table.indexes.iter().all(Index::is_whole))
    }
}
