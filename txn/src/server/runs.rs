//! Commands with many keys. The keys of bulk work lie close together, in one *run* for each index. A run is latched as one span
//! and its intents are read in one pass, where single keys would cost a latch and two lookups each.

use base::Span;
use bytes::Bytes;
use storage::{ColumnFamily, Cursor, Reader, Result};

use crate::command::{Command, Key};

/// Fewer keys are handled one by one.
const KEYS_MIN: usize = 64;
/// Runs of one command.
const RUNS_MAX: usize = 8;
/// Steps of a cursor that cost about as much as the lookups for one key.
const STEPS_PER_KEY: usize = 8;

/// Neighbouring keys of a command.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Run<'k> {
    first: &'k Key,
    last: &'k Key,
    len: usize,
}

impl Run<'_> {
    /// The least span that holds the keys.
    pub(super) fn span(&self) -> Span {
        Span::inclusive(&self.first, &self.last)
    }
}

/// Divides keys at their widest gaps, where neighbours have the shortest prefix in common. Returns `None` for a few keys.
pub(super) fn of<'k>(keys: impl ExactSizeIterator<Item = &'k Key>) -> Option<Vec<Run<'k>>> {
    if keys.len() < KEYS_MIN {
        return None;
    }
    let mut keys: Vec<&Key> = keys.collect();
    keys.sort_unstable();
    let common = |at: usize| keys[at - 1].iter().zip(keys[at].iter()).take_while(|(a, b)| a == b).count();
    let mut gaps: Vec<(usize, usize)> = (1..keys.len()).map(|at| (common(at), at)).collect();
    let (widest, (usual, _), _) = gaps.select_nth_unstable(RUNS_MAX - 1);
    let mut cuts: Vec<usize> = widest.iter().filter(|(common, _)| common < usual).map(|(_, at)| *at).collect();
    cuts.extend([0, keys.len()]);
    cuts.sort_unstable();
    Some(cuts.windows(2).map(|cut| Run { first: keys[cut[0]], last: keys[cut[1] - 1], len: cut[1] - cut[0] }).collect())
}

/// A reader that answers for the intents and markers of a command's keys from memory.
pub(super) struct Prefetched<'r> {
    reader: &'r dyn Reader,
    /// Spans of the intent family, each with all of its entries in key order.
    spans: Vec<(Span, Vec<(Bytes, Bytes)>)>,
}

impl<'r> Prefetched<'r> {
    /// Reads ahead wherever that is cheaper than looking each key up.
    pub(super) fn new(reader: &'r dyn Reader, command: &Command) -> Result<Prefetched<'r>> {
        let runs = match command {
            Command::Lock(lock) => of(lock.keys.iter()),
            Command::Resolve { keys, .. } => of(keys.iter()),
            Command::CommitOneRange(prewrite) | Command::Prewrite(prewrite) | Command::WriteEarly { prewrite, .. } => {
                of(prewrite.writes.iter().map(|write| &write.key))
            }
            _ => None,
        };
        let mut spans = Vec::new();
        for run in runs.into_iter().flatten() {
            // The markers of a key follow it.
            let span = Span::new(run.first.clone(), Span::prefix(run.last).end);
            let entries = reader.few_entries(ColumnFamily::Intent, &span, run.len * STEPS_PER_KEY)?;
            spans.extend(entries.map(|entries| (span, entries)));
        }
        Ok(Prefetched { reader, spans })
    }
}

impl Reader for Prefetched<'_> {
    fn get(&self, cf: ColumnFamily, key: &[u8]) -> Result<Option<Bytes>> {
        match self.spans.iter().find(|(span, _)| cf == ColumnFamily::Intent && span.contains(key)) {
            Some((_, entries)) => {
                Ok(entries.binary_search_by(|(other, _)| other[..].cmp(key)).ok().map(|at| entries[at].1.clone()))
            }
            None => self.reader.get(cf, key),
        }
    }

    fn cursor<'a>(&'a self, cf: ColumnFamily, start: &[u8], end: &[u8]) -> Result<Box<dyn Cursor + 'a>> {
        self.reader.cursor(cf, start, end)
    }

    fn few_entries(&self, cf: ColumnFamily, span: &Span, steps_max: usize) -> Result<Option<Vec<(Bytes, Bytes)>>> {
        self.reader.few_entries(cf, span, steps_max)
    }
}

#[cfg(test)]
#[path = "runs_test.rs"]
mod tests;
