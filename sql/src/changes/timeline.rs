//! The catalog through time: periods within which the published tables, their definitions and their key spaces stay the same.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use base::{TableId, Timestamp};
use txn::{Change, History, HistoryScan};

use crate::{
    catalog::{
        Relation, Snapshot, Table,
        publication::{Actions, Publication, no_publication},
        store::{self, Stored},
    },
    encode::IndexLayout,
    error::{Result, SqlError, SqlState},
    shared::Database,
    types::DataType,
};

/// Changes of descriptors that are kept before their time has come. Those of one commit may be more.
const AHEAD_BYTES_MAX: usize = 16 << 20;

/// The commits within `(since, until]`. Only the first of them can have changed what is published.
pub(super) struct Period {
    pub since: Timestamp,
    pub until: Timestamp,
    pub catalog: Arc<Snapshot>,
    pub tables: Tables,
    /// Tables that were made by the commit right after `since`, or emptied (true). All rows that they have then are new, though they
    /// may have been loaded with earlier timestamps.
    pub fresh: BTreeMap<TableId, bool>,
    /// Tables of which that commit has dropped a unique index.
    pub loosened: BTreeSet<TableId>,
}

pub(super) type Tables = Arc<BTreeMap<TableId, Published>>;

/// A table, and what is published of it.
pub(super) struct Published {
    pub relation: Arc<Relation>,
    pub actions: Actions,
    /// Of its primary index.
    pub layout: IndexLayout,
}

impl Published {
    /// Returns true if an update may be sent as a deletion and an insertion: both would go out.
    pub fn may_split_updates(&self) -> bool {
        self.actions.insert && self.actions.update && self.actions.delete
    }

    pub fn table(&self) -> Result<&Table> {
        self.relation.table().ok_or_else(|| SqlError::internal("a published relation is no table"))
    }
}

pub(super) struct Timeline {
    database: Arc<Database>,
    home: u32,
    /// The publications that were asked for, each with the OID that it had then: in the past it may have had another name.
    wanted: Vec<(String, u32)>,
    /// The end of the last period.
    position: Timestamp,
    state: State,
    /// Changes of descriptors within `(position, known]`.
    ahead: BTreeMap<Timestamp, Vec<Change>>,
    known: Timestamp,
}

/// The catalog at one moment.
struct State {
    /// As the first database sees it.
    whole: Arc<Snapshot>,
    catalog: Arc<Snapshot>,
    tables: Tables,
}

impl Timeline {
    pub async fn open(database: &Arc<Database>, home: u32, names: Vec<String>, at: Timestamp) -> Result<Timeline> {
        let wanted = look_up(database, home, names).await?;
        let whole = store::load(&mut database.client.begin_at(at)).await?;
        let state = State::new(whole, home, &wanted)?;
        let database = Arc::clone(database);
        Ok(Timeline { database, home, wanted, position: at, state, ahead: BTreeMap::new(), known: at })
    }

    /// Returns true if [`Timeline::next_period`] has one.
    pub fn has_periods(&self) -> bool {
        self.position < self.known
    }

    /// Reads how the catalog has changed up to `until`, or less far where that is much.
    pub async fn extend(&mut self, mut until: Timestamp) -> Result<()> {
        if until <= self.known {
            return Ok(());
        }
        let scan = HistoryScan { follows: true, ..HistoryScan::new(store::descriptors_span(), self.known) };
        let (mut history, mut bytes) = (History::new(&self.database.client, scan, until), 0);
        let size = |change: &Change| size_of::<Change>() + change.value.as_ref().map_or(0, |value| value.len());
        while let Some(changes) = history.next().await? {
            for change in changes.into_iter().filter(|change| change.ts <= until) {
                bytes += size(&change);
                self.ahead.entry(change.ts).or_default().push(change);
            }
            while bytes > AHEAD_BYTES_MAX
                && self.ahead.len() > 1
                && let Some((ts, changes)) = self.ahead.pop_last()
            {
                bytes -= changes.iter().map(size).sum::<usize>();
                until = ts.prev();
            }
        }
        self.known = until;
        Ok(())
    }

    /// Returns the longest period that begins where the last one has ended.
    pub async fn next_period(&mut self) -> Result<Option<Period>> {
        if !self.has_periods() {
            return Ok(None);
        }
        let (since, mut until, mut fresh) = (self.position, self.known, BTreeMap::new());
        let mut loosened = BTreeSet::new();
        while let Some((&ts, changes)) = self.ahead.first_key_value() {
            let (next, has_types) = self.after(changes)?;
            if ts == since.next() {
                (fresh, loosened) = (next.fresh_since(&self.state), next.loosened_since(&self.state));
            } else if has_types || !next.publishes_as(&self.state) {
                until = ts.prev();
                break;
            }
            self.follow_publications(&next).await?;
            self.state = next;
            self.ahead.pop_first();
            self.database.client.runtime.yield_now().await;
        }
        self.position = until;
        let (catalog, tables) = (Arc::clone(&self.state.catalog), Arc::clone(&self.state.tables));
        Ok(Some(Period { since, until, catalog, tables, fresh, loosened }))
    }

    /// Returns the state after a commit, and true if it has changed a type: values may be written in another way then.
    fn after(&self, changes: &[Change]) -> Result<(State, bool)> {
        let (mut whole, mut has_types) = (Snapshot::clone(&self.state.whole), false);
        for change in changes {
            let oid =
                store::descriptor_subject(&change.key).ok_or_else(|| SqlError::internal("a damaged catalog key"))?;
            has_types |= self.state.catalog.user_type(DataType(oid)).is_some();
            match &change.value {
                Some(value) => whole.put(store::decode::<Stored>(value)?),
                None => whole.remove(oid),
            }
        }
        Ok((State::new(whole, self.home, &self.wanted)?, has_types))
    }

    /// Fails with 42704 if a publication goes, unless there is one of its name by now.
    async fn follow_publications(&mut self, next: &State) -> Result<()> {
        let goes = |wanted: &(String, u32)| {
            find(&self.state.catalog, wanted).is_some() && find(&next.catalog, wanted).is_none()
        };
        let gone: Vec<String> =
            self.wanted.iter().filter(|wanted| goes(wanted)).map(|(name, _)| name.clone()).collect();
        if !gone.is_empty() {
            look_up(&self.database, self.home, gone).await?;
        }
        Ok(())
    }
}

impl State {
    fn new(whole: Snapshot, home: u32, wanted: &[(String, u32)]) -> Result<State> {
        let whole = Arc::new(whole);
        let catalog = whole.seen_from(home).ok_or_else(no_home)?;
        let publications: Vec<&Publication> = wanted.iter().filter_map(|wanted| find(&catalog, wanted)).collect();
        let mut tables = BTreeMap::new();
        for relation in catalog.relations() {
            let actions = Actions::published(relation, publications.iter().copied());
            if let Some(table) = relation.table().filter(|_| !actions.is_empty()) {
                let layout = IndexLayout::new(relation.id, table, table.primary())?;
                tables.insert(relation.id, Published { relation: Arc::clone(relation), actions, layout });
            }
        }
        Ok(State { whole, catalog, tables: Arc::new(tables) })
    }

    fn publishes_as(&self, other: &State) -> bool {
        let is_same = |(one, other): (&Published, &Published)| {
            Arc::ptr_eq(&one.relation, &other.relation) && one.actions == other.actions
        };
        self.tables.len() == other.tables.len() && self.tables.values().zip(other.tables.values()).all(is_same)
    }

    /// See [`Period::fresh`].
    fn fresh_since(&self, before: &State) -> BTreeMap<TableId, bool> {
        let truncations = |relation: &Relation| relation.table().map(|table| table.details.truncations);
        let fresh = self.tables.iter().filter_map(|(id, now)| match before.catalog.get(*id) {
            None => Some((*id, false)),
            Some(earlier) => (truncations(earlier) != truncations(&now.relation)).then_some((*id, true)),
        });
        fresh.collect()
    }

    /// See [`Period::loosened`].
    fn loosened_since(&self, before: &State) -> BTreeSet<TableId> {
        let has_lost = |id: TableId, now: &Published| {
            let (earlier, now) = (before.catalog.get(id)?.table()?, now.relation.table()?);
            let mut unique = earlier.indexes[1..].iter().filter(|index| index.unique && index.is_whole());
            Some(unique.any(|index| now.indexes.iter().all(|kept| kept.oid != index.oid)))
        };
        self.tables.iter().filter(|(id, now)| has_lost(**id, now) == Some(true)).map(|(id, _)| *id).collect()
    }
}

fn find<'s>(catalog: &'s Snapshot, (name, oid): &(String, u32)) -> Option<&'s Publication> {
    catalog.publications.get(*oid).or_else(|| catalog.publications.named(name))
}

/// Finds publications in the catalog of the present.
async fn look_up(database: &Database, home: u32, names: Vec<String>) -> Result<Vec<(String, u32)>> {
    let catalog = database.catalog.snapshot(&mut database.client.begin()).await?.seen_from(home).ok_or_else(no_home)?;
    let with_oid = |name: String| match catalog.publications.named(&name) {
        Some(publication) => Ok((name, publication.oid)),
        None => Err(no_publication(&name)),
    };
    names.into_iter().map(with_oid).collect()
}

fn no_home() -> SqlError {
    SqlError::new(SqlState::INVALID_CATALOG_NAME, "the database of the replication slot does not exist")
}
