//! What belongs into a backup, and how it is read from the cluster.
//!
//! Loads and index builds write versions at timestamps of the past, into key spaces that no descriptor calls whole yet. An
//! incremental backup would miss those that land behind the one before it. So a key space goes into a backup only once it is
//! whole, and the first time with all that it holds. From then on only commits write there.

use std::collections::{BTreeMap, BTreeSet};

use base::{IndexId, Span, TableId, Timestamp};
use txn::{Change, History, HistoryScan, ScanRequest, Txn, TxnClient};

use super::reach::Reach;
use crate::{
    catalog::{
        comment::class,
        databases::FIRST,
        store::{self, Counter, Stored},
    },
    encode::index_span,
    error::Result,
    names::is_temporary,
};

/// The time that a backup is about.
#[derive(Clone, Copy)]
pub(super) struct Period {
    /// The end of the backup before it; `None`: it is a full one.
    pub since: Option<Timestamp>,
    pub until: Timestamp,
    /// The next period will soon be asked for: leaders then note the keys that change, and need not scan for them.
    pub follows: bool,
}

/// What a database has had at any moment of a period.
#[derive(Default)]
pub(super) struct Inventory {
    oids: BTreeSet<u32>,
    /// With true where the backup before has it too.
    spaces: BTreeMap<(TableId, IndexId), bool>,
}

impl Inventory {
    pub async fn take(client: &TxnClient, database: u32, period: Period) -> Result<Inventory> {
        let mut inventory = Inventory::default();
        let first = Period { since: None, until: period.since.unwrap_or(period.until), ..period };
        for (part, is_old) in [(first, true)].into_iter().chain(period.since.map(|_| (period, false))) {
            let mut source = Source::new(client, store::descriptors_span(), part, true);
            while let Some(changes) = source.next().await? {
                for value in changes.into_iter().filter_map(|change| change.value) {
                    inventory.note(store::decode(&value)?, database, is_old);
                }
            }
        }
        Ok(inventory)
    }

    fn note(&mut self, object: Stored, database: u32, is_old: bool) {
        let (home, object) = object.apart();
        let belongs = match &object {
            // Privileges name them by number.
            Stored::Role(_) => true,
            Stored::Database(other) => other.oid == database,
            Stored::FirstDatabase(_) => database == FIRST,
            Stored::Comment(comment) if class::is_shared(comment.subject.class) => comment.subject.object == database,
            _ => home == database,
        };
        if !belongs {
            return;
        }
        self.oids.insert(object.oid());
        let Stored::Relation(relation) = object else { return };
        let table = relation.table().filter(|_| !is_temporary(&relation.schema));
        for index in table.into_iter().flat_map(|table| &table.indexes).filter(|index| index.is_whole()) {
            self.spaces.entry((relation.id, index.id)).or_insert(is_old);
        }
    }

    /// Returns the spans to be read, in key order, each with true if the backup before has it too.
    pub fn spans(&self) -> impl Iterator<Item = (Span, bool)> {
        let catalog = [store::descriptors_span()].into_iter().chain(counter_spans()).map(|span| (span, true));
        catalog.chain(self.spaces.iter().map(|((table, index), is_old)| (index_span(*table, *index), *is_old)))
    }

    /// Returns how far the database's sequences have come from the end of a period to now.
    pub async fn reach(&self, client: &TxnClient, before: Period) -> Result<Reach> {
        let period = Period { since: Some(before.until), until: client.begin().stamp().await?.timestamp, ..before };
        let mut reach = Reach::default();
        for span in counter_spans() {
            let mut source = Source::new(client, span, period, true);
            while let Some(changes) = source.next().await? {
                changes.iter().filter(|change| self.has(&change.key)).try_for_each(|change| reach.note(change))?;
            }
        }
        Ok(reach)
    }

    /// Returns false for a key of these spans that is another database's.
    pub fn has(&self, key: &[u8]) -> bool {
        let oid = store::descriptor_subject(key).or_else(|| store::sequence_subject(key));
        oid.is_none_or(|oid| self.oids.contains(&oid))
    }
}

/// The counter of hidden row ids, and the states of sequences.
fn counter_spans() -> [Span; 2] {
    [Span::point(store::counter_key(Counter::Row)), store::sequences_span()]
}

/// Reads one span.
pub(super) enum Source {
    /// The rows of one moment. Their timestamps matter to nobody, and are given as zero.
    Rows {
        txn: Txn,
        rest: Option<Span>,
    },
    Changes(History),
}

impl Source {
    pub fn new(client: &TxnClient, span: Span, period: Period, is_old: bool) -> Source {
        match period.since {
            None => Source::Rows { txn: client.begin_at(period.until), rest: Some(span) },
            Some(since) => {
                let follows = period.follows && is_old;
                let scan = HistoryScan { with_older: !is_old, follows, ..HistoryScan::new(span, since) };
                Source::Changes(History::new(client, scan, period.until))
            }
        }
    }

    /// Returns the next changes, which may be none; `None` at the end.
    pub async fn next(&mut self) -> Result<Option<Vec<Change>>> {
        match self {
            Source::Changes(history) => Ok(history.next().await?),
            Source::Rows { txn, rest } => {
                let Some(span) = rest.take() else { return Ok(None) };
                let page = txn.scan(&ScanRequest { span, ..ScanRequest::default() }).await?;
                *rest = page.resume;
                let change = |(key, value)| Change { key, ts: Timestamp::ZERO, value: Some(value) };
                Ok(Some(page.rows.into_iter().map(change).collect()))
            }
        }
    }
}
