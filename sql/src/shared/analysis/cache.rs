//! The analyses that a gateway knows, and how they get into the catalog that its statements are planned with.

use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
};

use base::{TableId, Timestamp};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::catalog::{
    Snapshot,
    statistics::{Analyses, Analysis},
};

#[derive(Default)]
pub(crate) struct AnalysisCache {
    known: Mutex<Known>,
    /// Rows that commits at this gateway have changed, and that the cluster has not been told of.
    changed_rows: Mutex<BTreeMap<TableId, ChangedRows>>,
}

/// Rows of a table that were inserted, updated or deleted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ChangedRows {
    pub rows: u64,
    /// The latest commit among them.
    pub last: Timestamp,
}

impl ChangedRows {
    pub(super) fn add(&mut self, other: ChangedRows) {
        self.rows = self.rows.saturating_add(other.rows);
        self.last = self.last.max(other.last);
    }

    /// Returns none if the analysis has seen them all, and otherwise all.
    pub(super) fn unseen_by(self, analysis: Option<&Analysis>) -> ChangedRows {
        match analysis {
            Some(analysis) if self.last <= analysis.summary.read_at => ChangedRows::default(),
            _ => self,
        }
    }
}

#[derive(Default)]
struct Known {
    analyses: Analyses,
    /// All stored analyses up to this number were read.
    complete_up_to: u64,
    /// Catalogs, by their addresses, each with its copy that has the analyses.
    attached: BTreeMap<usize, (Weak<Snapshot>, Arc<Snapshot>)>,
}

impl AnalysisCache {
    /// Returns the catalog with the analyses: the same one for as long as neither changes, because plans go by that.
    pub fn attach(&self, catalog: Arc<Snapshot>) -> Arc<Snapshot> {
        let mut known = self.known.lock();
        if known.analyses.is_empty() {
            return catalog;
        }
        let address = Arc::as_ptr(&catalog).addr();
        if let Some((_, attached)) = known.attached.get(&address) {
            return Arc::clone(attached);
        }
        let mut attached = Snapshot::clone(&catalog);
        attached.analyses = known.analyses.clone();
        let attached = Arc::new(attached);
        known.attached.retain(|_, (plain, _)| plain.strong_count() > 0);
        known.attached.insert(address, (Arc::downgrade(&catalog), Arc::clone(&attached)));
        attached
    }

    pub fn all(&self) -> Analyses {
        self.known.lock().analyses.clone()
    }

    pub fn get(&self, table: TableId) -> Option<Arc<Analysis>> {
        self.known.lock().analyses.get(&table).cloned()
    }

    /// Takes in stored analyses, except where a later one is known, and forgets those of the tables that are `gone`.
    pub(super) fn update(&self, found: Vec<(TableId, Analysis)>, gone: &[TableId]) {
        let mut known = self.known.lock();
        for (table, analysis) in found {
            if known.analyses.get(&table).is_none_or(|old| old.summary.number < analysis.summary.number) {
                known.analyses.insert_mut(table, Arc::new(analysis));
                known.attached.clear();
            }
        }
        for table in gone {
            if known.analyses.remove_mut(table) {
                known.attached.clear();
            }
        }
    }

    pub(super) fn complete_up_to(&self) -> u64 {
        self.known.lock().complete_up_to
    }

    pub(super) fn note_complete(&self, number: u64) {
        let mut known = self.known.lock();
        known.complete_up_to = known.complete_up_to.max(number);
    }

    pub fn add_changed_rows(&self, table: TableId, changed: ChangedRows) {
        self.changed_rows.lock().entry(table).or_default().add(changed);
    }

    /// Returns the count of a table, which begins anew.
    pub(super) fn take_changed_rows(&self, table: TableId) -> ChangedRows {
        self.changed_rows.lock().remove(&table).unwrap_or_default()
    }

    pub(super) fn changed_rows(&self) -> BTreeMap<TableId, ChangedRows> {
        self.changed_rows.lock().clone()
    }
}
