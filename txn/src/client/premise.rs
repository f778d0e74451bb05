//! What constraints rest on below SERIALIZABLE: questions about what is there now (`Txn::get_latest`, `Txn::scan_latest`), with
//! their answers, which must be the same at the commit.
//!
//! The answers count, not the versions behind them. Most often nothing has changed, which a refresh shows as for any other read.
//! Where something has, the question is asked again at the new timestamp: a table without an index on its foreign key is
//! scanned as a whole, and rows that refer to somebody else may come and go meanwhile. Why that is enough is argued in
//! `docs/transactions.md`.

use std::collections::{BTreeMap, BTreeSet};

use base::{Span, Timestamp};
use bytes::Bytes;

use crate::{
    client::{ScanRequest, Txn, read::Reach, read_set::ReadSet, write_buffer::WriteBuffer},
    command::Key,
    error::{Error, Result, RetryReason},
    rows::Rows,
};

/// Answers of more rows than this are not kept: what was read must not change at all then.
const KEYS_MAX: usize = 4096;

#[derive(Debug, Default)]
pub(crate) struct Premises {
    /// With the how many-th question of all it was.
    values: BTreeMap<Key, (usize, Option<Bytes>)>,
    scans: Vec<Scanned>,
    asked: usize,
    /// Keys in the answers of all scans.
    keys: usize,
    /// What was read for answers that are not kept: nothing there may change.
    pub(crate) unanswered: ReadSet,
}

/// A scan of exactly this span has found the rows under these keys.
#[derive(Debug)]
struct Scanned {
    number: usize,
    request: ScanRequest,
    keys: BTreeSet<Key>,
    /// Keys that the transaction had written itself, about which the scan says nothing.
    own: BTreeSet<Key>,
}

impl Premises {
    /// False: there are too many already.
    pub(crate) fn add_value(&mut self, key: &Key, value: Option<&Bytes>) -> bool {
        let fits = self.values.len() < KEYS_MAX;
        if fits {
            self.asked += 1;
            self.values.entry(key.clone()).or_insert_with(|| (self.asked, value.cloned()));
        }
        fits
    }

    /// False: there are too many already.
    pub(crate) fn add_scan(&mut self, request: ScanRequest, rows: &Rows, writes: &WriteBuffer) -> bool {
        let own: BTreeSet<Key> = writes.range(&request.span).take(KEYS_MAX).map(|(key, _)| key.clone()).collect();
        let fits = self.keys + rows.len() + own.len() < KEYS_MAX && self.scans.len() < KEYS_MAX;
        if fits {
            self.asked += 1;
            self.keys += rows.len() + own.len();
            let keys = rows.iter().map(|(key, _)| Key::copy_from_slice(key)).collect();
            self.scans.push(Scanned { number: self.asked, request, keys, own });
        }
        fits
    }

    /// How many questions there have been.
    pub(crate) fn mark(&self) -> usize {
        self.asked
    }

    /// What later questions were about is undone, and need not be true.
    pub(crate) fn rollback_to(&mut self, mark: usize) {
        self.values.retain(|_, (number, _)| *number <= mark);
        self.scans.retain(|scan| scan.number <= mark);
        self.keys = self.scans.iter().map(|scan| scan.keys.len() + scan.own.len()).sum();
    }

    /// Everything that was looked at, but the keys for which `skip` says yes.
    pub(crate) fn spans(&self, skip: impl Fn(&Key) -> bool) -> Vec<Span> {
        let points = self.values.keys().filter(|key| !skip(key)).map(|key| Span::point(key.clone()));
        self.scans.iter().map(|scan| scan.request.span.clone()).chain(points).collect()
    }
}

impl Txn {
    /// Asks everything again as of `at`; fails where an answer is another one. Keys that are locked (as a whole, see
    /// `Grant::presence_only`) are left out: whoever locks a row goes by what it sees then, and the commit checks that.
    pub(super) async fn ask_premises_again(&mut self, at: Timestamp) -> Result<()> {
        let premises = std::mem::take(&mut self.premises);
        let result = self.changed_by_others(&premises, at).await;
        self.premises = premises;
        match result? {
            Some(key) => Err(Error::Retry { reason: RetryReason::ReadChanged, key: Some(key), other: None }),
            None => Ok(()),
        }
    }

    async fn changed_by_others(&mut self, premises: &Premises, at: Timestamp) -> Result<Option<Key>> {
        let mut changed = self.compare(premises, at).await?;
        if self.early.is_some() && !changed.is_empty() {
            // Much of it may be what the transaction has written early since. What others have done looks the same without that.
            self.fates.hidden = Some(self.open.id);
            let without = self.compare(premises, at).await?;
            self.fates.hidden = None;
            changed.retain(|key, value| without.get(key) == Some(value));
        }
        Ok(changed.into_keys().next())
    }

    /// The keys about which there is something else to say now, and what.
    async fn compare(&mut self, premises: &Premises, at: Timestamp) -> Result<BTreeMap<Key, Option<Bytes>>> {
        let deadline = self.client.deadline();
        let values = premises.values.iter().filter(|(key, _)| self.open.seen(key).is_none());
        let (keys, values): (Vec<Key>, Vec<_>) = values.map(|(key, (_, value))| (key.clone(), value)).unzip();
        let now = self.values_at(&keys, at, deadline).await?;
        let answers = keys.into_iter().zip(now).zip(values);
        let mut changed: BTreeMap<Key, Option<Bytes>> =
            answers.filter(|((_, now), then)| now != *then).map(|(answer, _)| answer).collect();
        for Scanned { request, keys, own, .. } in &premises.scans {
            let mut request = request.clone();
            let mut found = BTreeSet::new();
            loop {
                let page = self.assemble(&request, at, &WriteBuffer::default(), Reach::Unknown, deadline).await?;
                found.extend(page.rows.iter().map(|(key, _)| Key::copy_from_slice(key)));
                match page.resume {
                    Some(rest) => request.span = rest,
                    None => break,
                }
            }
            let counts = |key: &&Key| !own.contains(*key) && self.open.seen(key).is_none();
            let differs = found.symmetric_difference(keys).filter(counts);
            changed.extend(differs.map(|key| (key.clone(), found.contains(key).then(Bytes::new))));
        }
        Ok(changed)
    }
}
