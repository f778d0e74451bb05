//! Sorted runs of writes: checked against the stored state, and resolved, in one pass. Jobs do this, outside the core.

use base::{Span, Timestamp, TxnId};
use bytes::Bytes;
use storage::{
    ColumnFamily, Cursor, Duplicate, Error, PutRun, Reader, Result, RunBuilder, SortedRun, WriteBatch, WriteOp,
};

use super::{
    EarlyHead, EarlyTail, Version, data_key, early_owner,
    meter::Meter,
    read::{Versions, skip_to},
};
use crate::command::{BulkWrite, EarlyRun, Expected, IntentList};

/// Bytes of intents that are resolved at a time.
const RESOLVE_BYTES: usize = 2 << 20;
/// So many neighbouring intents are deleted as a range: later scans then pass them in one step.
const RANGE_KEYS_MIN: usize = 256;

/// Walks what is stored under the keys of a run.
struct Stored<'r> {
    versions: Versions<'r>,
    intents: Box<dyn Cursor + 'r>,
}

impl<'r> Stored<'r> {
    /// Refuses a run that is not sorted: its latches would not cover it.
    fn under(reader: &'r dyn Reader, run: &SortedRun) -> Result<Stored<'r>> {
        if run.is_empty() || !run.is_valid() {
            return Err(Error::Refused("a run of writes is empty or out of order".into()));
        }
        let mut intents = reader.cursor(ColumnFamily::Intent, run.first_key(), &Span::prefix(run.last_key()).end)?;
        intents.seek(run.first_key())?;
        Ok(Stored { versions: Versions::new(reader, run.first_key(), run.last_key())?, intents })
    }

    /// Returns the intent on a key, or else one of its markers. Keys must ascend from call to call.
    fn record(&mut self, key: &[u8]) -> Result<Option<&[u8]>> {
        if self.intents.key().is_some_and(|at| at < key) {
            skip_to(&mut *self.intents, key)?;
        }
        Ok(self.intents.key().filter(|at| at.starts_with(key)).map(|_| self.intents.value()))
    }
}

/// Returns the versions of a bulk write, or the first of its rows that may not be unique.
pub fn put_versions(reader: &dyn Reader, bulk: BulkWrite) -> Result<std::result::Result<WriteBatch, Duplicate>> {
    let mut stored = Stored::under(reader, &bulk.rows)?;
    for (key, value) in bulk.rows.iter().take_while(|_| bulk.unique) {
        let newest = stored.versions.seek(key, Timestamp::MAX)?;
        let other = newest.filter(|newest| (newest.writer, newest.batch) != (bulk.txn, Some(bulk.batch)));
        if other.is_some_and(|other| other.has_value || other.ts > bulk.write_ts) || stored.record(key)?.is_some() {
            return Ok(Err(Duplicate::new(key, value)));
        }
    }
    let value_prefix = Version { writer: bulk.txn, batch: Some(bulk.batch), value: Some(&[]) }.encode();
    Ok(Ok(WriteBatch { ops: vec![versions_at(bulk.write_ts, bulk.rows, value_prefix)] }))
}

/// Returns early intents at `write_ts` for the writes of a run, but for those that an earlier copy of it has put. Returns `None`
/// if a key has any other intent, a marker, or a version that the transaction has not read or does not expect.
/// `is_unchanged`: no version in its span is above its `read_ts`.
pub fn put_intents(
    reader: &dyn Reader,
    run: &EarlyRun,
    write_ts: Timestamp,
    is_unchanged: bool,
) -> Result<Option<WriteBatch>> {
    let EarlyRun { txn, begin_ts, read_ts, chunk, expected, .. } = *run;
    let mut stored = Stored::under(reader, &run.writes)?;
    let (mut tails, mut tail) = (RunBuilder::default(), Vec::new());
    for (key, value) in run.writes.iter() {
        match stored.record(key)?.map(EarlyHead::decode) {
            Some(Some((head, _))) if (head.txn, head.chunk) == (txn, chunk) => continue,
            Some(_) => return Ok(None),
            None => {}
        }
        if (!is_unchanged || expected == Expected::Absent)
            && let Some(newest) = stored.versions.seek(key, Timestamp::MAX)?
            && (newest.ts > read_ts || newest.has_value && expected == Expected::Absent)
        {
            return Ok(None);
        }
        let value = Some(value).filter(|value| !value.is_empty());
        tail.clear();
        EarlyTail { value, keeps_key: expected == Expected::Unchanged && value.is_some() }.append_to(&mut tail);
        tails.push(key, &tail);
    }
    let value_prefix = EarlyHead { txn, write_ts, chunk, begin_ts, primary: &run.primary }.encode().into();
    let put = |run| WriteOp::PutRun(PutRun { cf: ColumnFamily::Intent, run, key_suffix: Bytes::new(), value_prefix });
    Ok(Some(WriteBatch { ops: Vec::from_iter(finish(tails).map(put)) }))
}

/// Finds as many early intents of a transaction as should be resolved at a time.
pub fn list(reader: &dyn Reader, txn: TxnId, span: &Span, mut meter: Meter) -> Result<IntentList> {
    let (mut first, mut last, mut size_bytes) = (None, Vec::new(), 0);
    let mut cursor = reader.cursor(ColumnFamily::Intent, &span.start, &span.end)?;
    cursor.seek(&span.start)?;
    while let Some(key) = cursor.key().filter(|_| size_bytes < RESOLVE_BYTES && !meter.is_over()) {
        meter.version(key, &[]);
        if early_owner(cursor.value()).is_some_and(|(owner, _)| owner == txn) {
            size_bytes += key.len() + cursor.value().len();
            first.get_or_insert_with(|| Bytes::copy_from_slice(key));
            key.clone_into(&mut last);
        }
        cursor.next()?;
    }
    let found = first.map(|first| Span::inclusive(&first, &last));
    Ok(IntentList { found, resume: cursor.key().map(|key| Span::new(Bytes::copy_from_slice(key), span.end.clone())) })
}

/// Commits or removes the early intents of a transaction in a span. Its primary has decided, and so is not among them.
pub fn resolve(reader: &dyn Reader, txn: TxnId, span: &Span, commit_ts: Option<Timestamp>) -> Result<WriteBatch> {
    let (mut versions, mut neighbours, mut batch) =
        (RunBuilder::default(), RunBuilder::default(), WriteBatch::default());
    let mut cursor = reader.cursor(ColumnFamily::Intent, &span.start, &span.end)?;
    cursor.seek(&span.start)?;
    while let Some(key) = cursor.key() {
        match EarlyHead::decode(cursor.value()).filter(|(head, _)| head.txn == txn) {
            Some((head, _)) if commit_ts.is_some_and(|commit_ts| commit_ts < head.write_ts) => {
                return Err(Error::Refused(format!(
                    "transaction {txn} is to commit below its intent at {}",
                    head.write_ts
                )));
            }
            Some((_, EarlyTail { value, .. })) => {
                if commit_ts.is_some() {
                    versions.push(key, &Version { writer: txn, batch: None, value }.encode());
                }
                neighbours.push(key, &[]);
            }
            None => delete_intents(std::mem::take(&mut neighbours), &mut batch),
        }
        cursor.next()?;
    }
    delete_intents(neighbours, &mut batch);
    if let Some((commit_ts, run)) = commit_ts.zip(finish(versions)) {
        batch.ops.insert(0, versions_at(commit_ts, run, Bytes::new()));
    }
    Ok(batch)
}

/// Deletes intents that have nothing else between them.
fn delete_intents(neighbours: RunBuilder, batch: &mut WriteBatch) {
    let Some(keys) = finish(neighbours) else { return };
    if keys.iter().nth(RANGE_KEYS_MIN).is_some() {
        let Span { start, end } = keys.span();
        return batch.delete_range(ColumnFamily::Intent, start, end);
    }
    keys.iter().for_each(|(key, _)| batch.delete(ColumnFamily::Intent, Bytes::copy_from_slice(key)));
}

fn versions_at(ts: Timestamp, run: SortedRun, value_prefix: Bytes) -> WriteOp {
    WriteOp::PutRun(PutRun { cf: ColumnFamily::Data, run, key_suffix: data_key(&[], ts).into(), value_prefix })
}

/// Returns the run, unless it is empty.
fn finish(entries: RunBuilder) -> Option<SortedRun> {
    Some(entries.finish().expect("the keys came in order")).filter(|run| !run.is_empty())
}
