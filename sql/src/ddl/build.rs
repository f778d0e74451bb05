//! Fills new indexes while others go on writing their tables.
//!
//! | | writers | readers | |
//! |---|---|---|---|
//! | 1 | do not know it | | CREATE INDEX waits for all who have written the table, and enters the index as [`IndexKind::Building`] at *a* |
//! | 2 | keep its entries | do not use it | rows get their entries, page by page ([`step`]) |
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
//! How far a build has come is a record ([`Build`]), written with each page. Any gateway can go on from there: what two of them do
//! twice is the same.

use std::{
    collections::BTreeSet,
    slice,
    sync::{Arc, Weak},
    time::Duration,
};

use bytes::Bytes;
use txn::{LockMode, Txn, WaitPolicy};

use super::backfill::{duplicated, read_page};
use crate::{
    bind,
    catalog::{
        Index, IndexKind, Relation, RelationKind, SessionCatalog, Snapshot,
        store::{self, Build, BuildId, Garbage, Stored},
    },
    encode::IndexLayout,
    error::{Result, SqlError, SqlState},
    exec::bulk::{BulkFailure, write_entries},
    expr::EvalContext,
    plan::Target,
    shared::{Database, database::may_succeed_later},
    types::{FormatOptions, Row, SessionView},
};

/// Attempts of a step that others, or the cluster, keep from succeeding.
const ATTEMPTS_MAX: u32 = 50;
/// How often each gateway looks for builds whose gateway is gone.
const LOOK_EVERY: Duration = Duration::from_secs(10);
/// A build that has not moved for so long belongs to nobody any more. Above what one step may take.
const LEFT_ALONE_MILLIS: u64 = 60_000;

/// Fills an index and lets it be used. After an error it is still there as it was: to be gone on with, or given up ([`give_up`]).
pub async fn fill(database: &Arc<Database>, id: BuildId) -> Result<()> {
    while retrying(database, || step(database, id)).await? {}
    retrying(database, || conclude(database, id, true)).await
}

/// Removes an index that cannot be filled, or is not wanted any more.
pub async fn give_up(database: &Arc<Database>, id: BuildId) -> Result<()> {
    match retrying(database, || conclude(database, id, false)).await {
        Err(error) if error.state() == SqlState::UNDEFINED_OBJECT => Ok(()),
        other => other,
    }
}

async fn retrying<T, F: Future<Output = Result<T>>>(database: &Database, work: impl Fn() -> F) -> Result<T> {
    let mut attempt = 0;
    loop {
        match work().await {
            Err(error) if may_succeed_later(&error) && attempt < ATTEMPTS_MAX => attempt += 1,
            other => return other,
        }
        let runtime = &database.client.runtime;
        runtime.sleep(Duration::from_millis(runtime.random_u64() % (10 * u64::from(attempt)))).await;
    }
}

/// Gives the next rows their entries; whether there are more.
async fn step(database: &Arc<Database>, id: BuildId) -> Result<bool> {
    let client = &database.client;
    let mut txn = client.begin();
    let key = store::build_key(id);
    let locked = txn.lock(slice::from_ref(&key), LockMode::Update, WaitPolicy::Wait).await?;
    let mut build: Build = match locked.first().and_then(|row| row.value.as_ref()) {
        Some(value) => store::decode(value)?,
        None => return Err(gone(id)),
    };
    // All of this is at one timestamp: what is known of the table, its rows, and their entries.
    let catalog = database.catalog.snapshot(&mut txn).await?;
    let home = catalog.home_of(id.table.0).and_then(|home| catalog.seen_from(home));
    let catalog = home.ok_or_else(|| gone(id))?;
    let (relation, index) = find(&catalog, id)?;
    let table = crate::ddl::table_of(relation)?;
    let source = IndexLayout::new(relation.id, table, table.primary())?;
    let target = IndexLayout::new(relation.id, table, index)?;
    // After TRUNCATE, and when the table was rewritten, the rows lie elsewhere.
    let mut rest = source.span();
    rest.start = build.next.take().filter(|next| rest.contains(next)).unwrap_or(rest.start);
    let mut reader = client.begin_at(txn.stamp().await?.timestamp);
    let page = read_page(&mut reader, &source, rest, database.options.index_page_rows).await;
    reader.rollback().await;
    let (mut rows, rest) = page?;
    let computing = Computing::new(relation, &catalog)?;
    rows.iter_mut().try_for_each(|row| computing.complete(row))?;
    let check = async || match find_duplicate(database, (&source, &target), &computing, &rows).await? {
        Some(row) => Err(duplicated(table, index, &row, &FormatOptions::default())),
        None => Ok(()),
    };
    if index.unique {
        check().await?;
    }
    match write_entries(&mut txn, &target, false, &rows).await {
        Ok(()) => {}
        Err(BulkFailure::Other(error)) => return Err(error),
        Err(BulkFailure::Duplicate(_)) => return Err(SqlError::internal("a duplicate that nobody has looked for")),
    }
    if index.unique {
        check().await?;
    }
    build.rows += rows.len() as u64;
    let more = rest.is_some();
    build.next = rest.map(|rest| rest.start);
    txn.put(key, store::encode(&build)?)?;
    txn.commit().await?;
    Ok(more)
}

/// Works out what indexes need of rows besides their columns. Nothing of it depends on a session.
struct Computing {
    target: Arc<Target>,
    eval: EvalContext,
}

impl Computing {
    fn new(relation: &Arc<Relation>, snapshot: &Arc<Snapshot>) -> Result<Computing> {
        let catalog = SessionCatalog { snapshot: Arc::clone(snapshot), search_path: Arc::from([]) };
        let eval = EvalContext::new(Arc::new(SessionView::default()));
        Ok(Computing { target: bind::bind_target(relation, &catalog)?, eval })
    }

    fn complete(&self, row: &mut Row) -> Result<()> {
        self.target.complete(row, &self.eval)
    }
}

/// One of these rows whose key in the index leads to another row.
async fn find_duplicate(
    database: &Database,
    (source, target): (&IndexLayout, &IndexLayout),
    computing: &Computing,
    rows: &[Row],
) -> Result<Option<Row>> {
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
    txn.rollback().await;
    for ((row, key, found), (place, value)) in suspects.into_iter().zip(places.iter().zip(now)) {
        // It may have gone, or have changed, since its entry was written.
        let Some(value) = value else { continue };
        let mut changed = source.empty_row();
        source.decode(place, &value, &mut changed, None)?;
        computing.complete(&mut changed)?;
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

/// Ends a build: with an index that everybody can use, or without one. Writers need not know.
async fn conclude(database: &Arc<Database>, id: BuildId, keep: bool) -> Result<()> {
    let mut txn = database.client.begin();
    let is_there = conclude_in(&mut txn, id, keep).await?;
    txn.commit().await?;
    if is_there { Ok(()) } else { Err(gone(id)) }
}

/// False: the index is gone, and only the record of its building was left.
async fn conclude_in(txn: &mut Txn, id: BuildId, keep: bool) -> Result<bool> {
    let keys = [store::descriptor_key(id.table.0), store::build_key(id)];
    let locked = txn.lock(&keys, LockMode::Update, WaitPolicy::Wait).await?;
    let [descriptor, build] = keys;
    txn.delete(build, false)?;
    let stored = locked.first().and_then(|row| row.value.as_ref()).map(|value| store::decode::<Stored>(value));
    let Some((home, Stored::Relation(mut relation))) = stored.transpose()?.map(Stored::apart) else { return Ok(false) };
    let RelationKind::Table(table) = &mut relation.kind else { return Ok(false) };
    let Some(position) = table.indexes.iter().position(|index| index.oid == id.index) else { return Ok(false) };
    if table.indexes[position].is_whole() {
        // An earlier attempt, whose answer was lost, has succeeded.
        return Ok(keep);
    }
    if keep {
        table.indexes[position].kind = IndexKind::Secondary;
    } else {
        let index = table.indexes.remove(position);
        let since_millis = txn.stamp().await?.timestamp.millis();
        store::put_garbage(txn, id.table, index.id, Garbage::Dropped { since_millis })?;
        txn.delete(store::name_key(relation.schema_oid, &index.name), true)?;
    }
    relation.version += 1;
    txn.put(descriptor, store::encode(&Stored::Relation(relation).within(home))?)?;
    store::open_fence(txn, &BTreeSet::from([id.table.0])).await?;
    Ok(true)
}

fn find(catalog: &Snapshot, id: BuildId) -> Result<(&Arc<Relation>, &Index)> {
    let relation = catalog.get(id.table).ok_or_else(|| gone(id))?;
    let mut indexes = relation.table().into_iter().flat_map(|table| &table.indexes);
    let index = indexes.find(|index| index.oid == id.index).ok_or_else(|| gone(id))?;
    Ok((relation, index))
}

fn gone(id: BuildId) -> SqlError {
    let message = format!("index with OID {} was dropped while it was being built", id.index);
    SqlError::new(SqlState::UNDEFINED_OBJECT, message)
}

/// Goes on with builds whose gateway is gone, until this one is.
pub async fn run(database: Weak<Database>) {
    loop {
        let Some(strong) = database.upgrade() else { return };
        let runtime = Arc::clone(&strong.client.runtime);
        let some = strong.catalog.latest().is_some_and(|catalog| catalog.has_builds());
        if some && let Err(error) = resume(&strong).await {
            tracing::warn!(%error, "an index that was being built is left to the next look");
        }
        drop(strong);
        // Gateways that start together spread out.
        let jitter = Duration::from_millis(runtime.random_u64() % LOOK_EVERY.as_millis() as u64);
        runtime.sleep(LOOK_EVERY / 2 + jitter).await;
    }
}

/// Takes up what others have left.
pub async fn resume(database: &Arc<Database>) -> Result<()> {
    let mut txn = database.client.begin();
    let begun = store::builds(&mut txn).await?;
    txn.rollback().await;
    for (id, _) in begun {
        if !is_left_alone(database, id).await? {
            continue;
        }
        tracing::info!(table = id.table.0, index = id.index, "going on with an index that another gateway has begun");
        if let Err(error) = fill(database, id).await {
            if may_succeed_later(&error) {
                return Err(error);
            }
            // Whoever wanted it is not there to be told.
            tracing::warn!(%error, table = id.table.0, index = id.index, "the index cannot be built");
            give_up(database, id).await?;
        }
    }
    Ok(())
}

async fn is_left_alone(database: &Database, id: BuildId) -> Result<bool> {
    let mut txn = database.client.begin();
    let now = txn.stamp().await?.timestamp;
    let locked = txn.lock(&[store::build_key(id)], LockMode::Update, WaitPolicy::NoWait).await;
    txn.rollback().await;
    // Whoever has the lock is at work.
    let row = locked.ok().and_then(|rows| rows.into_iter().next()).filter(|row| row.value.is_some());
    Ok(row.is_some_and(|row| row.version.millis() + LEFT_ALONE_MILLIS <= now.millis()))
}

impl Snapshot {
    /// Whether any index is being filled.
    fn has_builds(&self) -> bool {
        let mut indexes =
            self.relations_everywhere().filter_map(|relation| relation.table()).flat_map(|table| &table.indexes);
        indexes.any(|index| index.kind == IndexKind::Building)
    }
}
