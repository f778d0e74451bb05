//! A database as it was at one moment, from the backups of a chain.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BinaryHeap},
    sync::Arc,
};

use base::{Runtime, TableId, Timestamp};
use bytes::Bytes;
use txn::Change;

use super::{
    Chain,
    chain::{manifest_name, no_backup},
    format::{DataFile, Manifest, damaged, malformed, take_change},
    reach::Reach,
};
use crate::{
    catalog::{
        RelationKind, Snapshot,
        store::{self, CATALOG_TABLE, Counter, SequenceState},
    },
    encode::locate,
    error::{Result, SqlError},
    shared::archive::Progress,
};

/// Changes that are looked at before others have a turn.
const TURN_CHANGES: u64 = 2048;

/// The keys that have a value at a moment, in order.
pub(crate) struct Merge<'a> {
    changes: Changes<'a>,
    at: Timestamp,
    /// The last key whose version at the moment was found.
    decided: Option<Bytes>,
    /// A row that was put back.
    ahead: Option<(Bytes, Bytes)>,
    /// From the moment to the end of the last backup, once the catalog's keys are passed.
    reach: Reach,
}

impl<'a> Merge<'a> {
    pub async fn open(
        chain: &'a Chain,
        at: Timestamp,
        runtime: &'a dyn Runtime,
        progress: Arc<Progress>,
    ) -> Result<Merge<'a>> {
        let backups = chain.up_to(at);
        let reach = backups.last().ok_or_else(no_backup)?.reach.clone();
        let changes = Changes::open(chain, backups, runtime, progress).await?;
        Ok(Merge { changes, at, decided: None, ahead: None, reach })
    }

    /// Returns the next key and its value, which is not empty.
    pub async fn next(&mut self) -> Result<Option<(Bytes, Bytes)>> {
        if let Some(row) = self.ahead.take() {
            return Ok(Some(row));
        }
        while let Some(change) = self.changes.next().await? {
            if change.ts > self.at {
                self.reach.note(&change).map_err(|_| wrong())?;
                continue;
            }
            if self.decided.as_ref() == Some(&change.key) {
                continue;
            }
            self.decided = Some(change.key.clone());
            if let Some(value) = change.value {
                return Ok(Some((change.key, value)));
            }
        }
        Ok(None)
    }
}

/// All changes of some backups that follow each other: by key, and those of the later backup first. It holds one file of each.
pub(super) struct Changes<'a> {
    chain: &'a Chain,
    runtime: &'a dyn Runtime,
    progress: Arc<Progress>,
    cursors: Vec<Cursor<'a>>,
    /// The key of each cursor that has one.
    heap: BinaryHeap<(Reverse<Bytes>, usize)>,
    seen: u64,
}

/// Walks one backup.
struct Cursor<'a> {
    files: &'a [DataFile],
    /// So many of them were opened.
    opened: usize,
    /// What is left of the last.
    content: Bytes,
    change: Option<Change>,
}

impl<'a> Changes<'a> {
    pub async fn open(
        chain: &'a Chain,
        backups: &'a [Manifest],
        runtime: &'a dyn Runtime,
        progress: Arc<Progress>,
    ) -> Result<Changes<'a>> {
        let cursor =
            |backup: &'a Manifest| Cursor { files: &backup.files, opened: 0, content: Bytes::new(), change: None };
        let cursors = backups.iter().map(cursor).collect();
        let mut changes = Changes { chain, runtime, progress, cursors, heap: BinaryHeap::new(), seen: 0 };
        for backup in 0..backups.len() {
            changes.advance(backup).await?;
        }
        Ok(changes)
    }

    /// Returns the most that it holds of these backups at once.
    pub fn bytes_held(backups: &[Manifest]) -> usize {
        let largest = backups.iter().filter_map(|backup| backup.files.iter().map(|file| file.size_bytes).max());
        usize::try_from(largest.fold(0, u64::saturating_add)).unwrap_or(usize::MAX)
    }

    pub async fn next(&mut self) -> Result<Option<Change>> {
        let Some((_, backup)) = self.heap.pop() else { return Ok(None) };
        self.seen += 1;
        if self.seen.is_multiple_of(TURN_CHANGES) {
            self.runtime.yield_now().await;
        }
        self.advance(backup).await
    }

    /// Moves a cursor on; returns the change at which it stood.
    async fn advance(&mut self, backup: usize) -> Result<Option<Change>> {
        let cursor = &mut self.cursors[backup];
        while cursor.content.is_empty() {
            let Some(file) = cursor.files.get(cursor.opened) else { return Ok(cursor.change.take()) };
            cursor.content = self.chain.content(file).await?;
            cursor.opened += 1;
            self.progress.add(file.entries, file.size_bytes);
        }
        let follows = |next: &Change| cursor.change.as_ref().is_none_or(|last| last.position() < next.position());
        let next = take_change(&mut cursor.content).filter(follows);
        let next = next.ok_or_else(|| malformed(&cursor.files[cursor.opened - 1].name()))?;
        self.heap.push((Reverse(next.key.clone()), backup));
        Ok(cursor.change.replace(next))
    }
}

/// All of a database but its rows.
pub(crate) struct Image {
    /// As that database saw it, with all roles.
    pub catalog: Arc<Snapshot>,
    pub sequences: BTreeMap<TableId, SequenceState>,
    /// Above every hidden row id.
    pub next_row_id: u64,
}

impl Image {
    /// Takes the catalog's keys, which come first.
    pub async fn read(merge: &mut Merge<'_>) -> Result<Image> {
        let database = merge.changes.chain.backups.first().ok_or_else(no_backup)?.database;
        let (mut catalog, mut sequences, mut next_row_id) = (Snapshot::default(), BTreeMap::new(), 0);
        while let Some((key, value)) = merge.next().await? {
            if locate(&key).is_none_or(|(table, _)| table != CATALOG_TABLE) {
                merge.ahead = Some((key, value));
                break;
            } else if store::descriptor_subject(&key).is_some() {
                catalog.put(store::decode(&value).map_err(|_| wrong())?);
            } else if let Some(oid) = store::sequence_subject(&key) {
                sequences.insert(TableId(oid), store::decode(&value).map_err(|_| wrong())?);
            } else if key == store::counter_key(Counter::Row) {
                next_row_id = store::decode(&value).map_err(|_| wrong())?;
            } else {
                return Err(wrong());
            }
        }
        let catalog = Arc::new(catalog).seen_from(database).ok_or_else(wrong)?;
        for relation in catalog.relations() {
            match &relation.kind {
                RelationKind::Sequence(sequence) => {
                    let state = sequences.get_mut(&relation.id).ok_or_else(wrong)?;
                    *state = merge.reach.behind(relation.id.0, sequence, *state);
                }
                RelationKind::Table(table) if table.indexes.is_empty() => return Err(wrong()),
                RelationKind::System { .. } => return Err(wrong()),
                RelationKind::Table(_) | RelationKind::View(_) => {}
            }
        }
        Ok(Image { catalog, sequences, next_row_id: merge.reach.next_row_id.max(next_row_id) })
    }
}

fn wrong() -> SqlError {
    damaged(&manifest_name(0), "The catalog that it leads to is malformed.")
}
