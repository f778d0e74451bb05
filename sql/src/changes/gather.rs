//! The changes of a period, read from the ranges and put into the order in which they are sent.
//!
//! Versions tell what a transaction has made of each row, and not in which order. A subscriber checks unique indexes row by row, so
//! the order must be one that they accept: deletions, then updates, then insertions. That leaves updates which hand a unique value
//! to each other. The histories of the unique indexes tell of these, and the row that gives its value away is deleted and inserted anew.
//! An index that the commit drops has no history of it, while the subscriber still has its own: then any updated row may be a giver.

use std::{cmp::Ordering, collections::BTreeSet};

use base::{Span, TableId, Timestamp};
use bytes::Bytes;
use futures::{StreamExt, stream::FuturesUnordered};
use serde::{Deserialize, Serialize};
use txn::{Change, History, HistoryScan, ScanRequest, TxnClient};

use super::timeline::{Period, Published};
use crate::{
    encode::IndexLayout,
    error::Result,
    exec::{Item, Reservation, Sorted, Sorter, pace::Paced},
};

/// Histories that are read at the same time.
const PARALLEL_MAX: usize = 16;

/// What a commit has done to a row. The values are those of the primary index.
#[derive(Serialize, Deserialize)]
pub(super) struct Event {
    pub ts: Timestamp,
    pub table: TableId,
    pub key: Bytes,
    pub old: Option<Bytes>,
    pub new: Option<Bytes>,
}

impl Event {
    pub fn order(&self, other: &Event) -> Ordering {
        let place = |event: &Event| (event.ts, event.old.is_none(), event.new.is_some(), event.table);
        place(self).cmp(&place(other)).then_with(|| self.key.cmp(&other.key))
    }
}

impl Item for Event {
    fn size_bytes(&self) -> usize {
        size_of::<Event>() + self.key.len() + self.old.iter().chain(&self.new).map(Bytes::len).sum::<usize>()
    }
}

/// Returns the events of a period in order, and their number.
pub(super) async fn gather(client: &TxnClient, period: &Period, memory: Reservation) -> Result<(Sorted<Event>, u64)> {
    let givers = givers(client, period, memory.another()).await?;
    let mut events = Events { sorter: Sorter::new(memory), pace: Paced::new(&*client.runtime), count: 0 };
    let tables: Vec<&Published> = period.tables.values().collect();
    for table in tables.iter().filter(|table| table.actions.insert && period.fresh.contains_key(&table.relation.id)) {
        add_all_rows(client, table, period.since.next(), &mut events).await?;
    }
    let mut pages = Pages::new(client, period, tables.iter().map(|table| (table.relation.id, table.layout.span())));
    while let Some((number, changes)) = pages.next().await? {
        let (table, actions) = (tables[number].relation.id, tables[number].actions);
        let is_loosened = period.loosened.contains(&table) && tables[number].may_split_updates();
        for (Change { key, ts, value: new }, old) in changes {
            let is_published = match (&old, &new) {
                (None, None) => false,
                (None, Some(_)) => actions.insert,
                (Some(_), None) => actions.delete,
                (Some(_), Some(_)) => actions.update,
            };
            let may_give = || is_loosened && ts == period.since.next() || givers.rows.contains(&(ts, key.clone()));
            if old.is_some() && new.is_some() && may_give() {
                events.push(Event { ts, table, key: key.clone(), old, new: None }).await?;
                events.push(Event { ts, table, key, old: None, new }).await?;
            } else if is_published {
                events.push(Event { ts, table, key, old, new }).await?;
            }
        }
    }
    let sorted = events.sorter.finish(&Event::order, &mut events.pace).await?;
    Ok((sorted, events.count))
}

struct Events<'r> {
    sorter: Sorter<Event>,
    pace: Paced<'r>,
    count: u64,
}

impl Events<'_> {
    async fn push(&mut self, event: Event) -> Result<()> {
        self.count += 1;
        self.sorter.push(event, &Event::order, &mut self.pace).await
    }
}

/// Adds the rows that a table has at `ts`, as inserted then.
async fn add_all_rows(client: &TxnClient, table: &Published, ts: Timestamp, events: &mut Events<'_>) -> Result<()> {
    let (mut txn, mut rest) = (client.begin_at(ts), Some(table.layout.span()));
    while let Some(span) = rest {
        let page = txn.scan(&ScanRequest { span, ..ScanRequest::default() }).await?;
        for (key, value) in page.rows {
            events.push(Event { ts, table: table.relation.id, key, old: None, new: Some(value) }).await?;
        }
        rest = page.resume;
    }
    Ok(())
}

/// Rows whose value in a unique index has gone to another row, each with the commit that did it.
struct Givers {
    rows: BTreeSet<(Timestamp, Bytes)>,
    memory: Reservation,
}

async fn givers(client: &TxnClient, period: &Period, memory: Reservation) -> Result<Givers> {
    let mut indexes: Vec<(&Published, IndexLayout)> = Vec::new();
    for published in period.tables.values() {
        let table = published.table()?;
        if published.may_split_updates() {
            for index in table.indexes[1..].iter().filter(|index| index.unique && index.is_whole()) {
                indexes.push((published, IndexLayout::new(published.relation.id, table, index)?));
            }
        }
    }
    let mut givers = Givers { rows: BTreeSet::new(), memory };
    let mut pages = Pages::new(client, period, indexes.iter().map(|(table, index)| (table.relation.id, index.span())));
    while let Some((number, changes)) = pages.next().await? {
        let (table, index) = &indexes[number];
        for (change, old) in changes {
            let (Some(old), Some(new)) = (&old, &change.value) else { continue };
            let row_key = |entry: &[u8]| table.layout.encode_key(&index.row_of_entry(&change.key, entry)?);
            let giver = row_key(old)?;
            if giver != row_key(new)? {
                givers.memory.add_bytes(size_of::<(Timestamp, Bytes)>() + giver.len())?;
                givers.rows.insert((change.ts, giver));
            }
        }
    }
    Ok(givers)
}

/// Changes, each with the value that it has replaced.
type Page = Vec<(Change, Option<Bytes>)>;

/// The histories of some key spaces, page by page as they arrive.
struct Pages<'p> {
    client: &'p TxnClient,
    period: &'p Period,
    /// Key spaces that were not begun, with their numbers and tables.
    waiting: Vec<(usize, (TableId, Span))>,
    asked: FuturesUnordered<base::BoxFuture<'static, (usize, History, txn::Result<Option<Page>>)>>,
}

impl<'p> Pages<'p> {
    fn new(client: &'p TxnClient, period: &'p Period, spaces: impl Iterator<Item = (TableId, Span)>) -> Pages<'p> {
        Pages { client, period, waiting: spaces.enumerate().collect(), asked: FuturesUnordered::new() }
    }

    /// Returns a page, with the number of its key space; `None` at the end of all.
    async fn next(&mut self) -> Result<Option<(usize, Page)>> {
        loop {
            while self.asked.len() < PARALLEL_MAX
                && let Some((number, (table, span))) = self.waiting.pop()
            {
                let Period { since, until, fresh, .. } = self.period;
                let since = if fresh.contains_key(&table) { since.next() } else { *since };
                let scan = HistoryScan { follows: true, ..HistoryScan::new(span, since) };
                self.ask(number, History::new(self.client, scan, *until));
            }
            let Some((number, history, page)) = self.asked.next().await else { return Ok(None) };
            if let Some(page) = page? {
                self.ask(number, history);
                return Ok(Some((number, page)));
            }
        }
    }

    fn ask(&mut self, number: usize, mut history: History) {
        self.asked.push(Box::pin(async move {
            let page = history.next_with_replaced().await;
            (number, history, page)
        }));
    }
}
