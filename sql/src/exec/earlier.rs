//! All parts of a statement read what was there when it began, also behind `WITH x AS (UPDATE …)`. The transaction shows its writes at
//! once, so where a later part reads a table that an earlier one changes, the statement remembers which rows were written and what was
//! there before, and corrects what scans and lookups find.
//!
//! A scan whose rows are to be changed or locked does not get the old rows back: no row is changed twice by one statement.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
};

use async_trait::async_trait;
use base::{Span, TableId};
use bytes::Bytes;

use super::{
    Reservation, Run,
    lookup::point_values,
    mismatch,
    operator::{Batch, Operator},
    rows,
    scan::{self, project},
};
use crate::{
    error::Result,
    plan::{Access, LookupJoin, Plan, Scan, Target, guarded},
    types::{Row, Value, row_bytes},
};

/// A storage row and its key in the primary index.
type Stored = Arc<(Row, Bytes)>;

/// What a key costs in a tree besides its bytes.
const ENTRY_BYTES: usize = 2 * size_of::<(Bytes, Stored)>();

/// The tables that are read after they were changed.
#[derive(Default)]
pub(super) struct Earlier(BTreeMap<TableId, Changed>);

struct Changed {
    /// Primary keys of the rows that were inserted or updated.
    written: BTreeSet<Bytes>,
    /// The rows that were updated or deleted, by their entries in each index.
    before: BTreeMap<usize, BTreeMap<Bytes, Stored>>,
    memory: Reservation,
}

/// What one change does to its rows, while it runs.
pub(super) struct Journal {
    written: Vec<Bytes>,
    before: Vec<Row>,
    memory: Reservation,
}

impl Journal {
    /// Notes a storage row that was inserted (no `old`), changed, or removed (no `new`).
    pub fn note(&mut self, target: &Target, old: Option<&Row>, new: Option<&Row>) -> Result<()> {
        let key = new.map(|new| target.layouts[0].encode_key(new)).transpose()?;
        self.memory.add_bytes(old.map_or(0, row_bytes) + key.as_ref().map_or(0, |key| key.len() + ENTRY_BYTES))?;
        self.written.extend(key);
        self.before.extend(old.cloned());
        Ok(())
    }

    /// Makes the finished change known to what follows it.
    pub async fn publish(self, target: &Target, run: &mut Run<'_>) -> Result<()> {
        let mut changed = run.state.earlier.0.remove(&target.relation.id).ok_or_else(mismatch)?;
        changed.memory.absorb(self.memory);
        for mut row in self.before {
            run.step().await?;
            run.complete(target, &mut row).await?;
            let key = target.layouts[0].encode_key(&row)?;
            // ON CONFLICT may have found a row of an earlier change.
            if changed.written.contains(&key) {
                continue;
            }
            let stored = Arc::new((row, key));
            for (index, layout) in target.layouts.iter().enumerate() {
                if layout.inverted_parts().is_empty() && layout.has_entry(&stored.0)? {
                    let entry = layout.encode_key(&stored.0)?;
                    changed.memory.add_bytes(entry.len() + ENTRY_BYTES)?;
                    changed.before.entry(index).or_default().insert(entry, Arc::clone(&stored));
                }
            }
        }
        for key in self.written {
            run.step().await?;
            changed.written.insert(key);
        }
        run.state.earlier.0.insert(target.relation.id, changed);
        Ok(())
    }
}

impl Earlier {
    /// Has changes of the table remembered from now on.
    pub fn watch(&mut self, table: TableId, memory: Reservation) {
        self.0.entry(table).or_insert(Changed { written: BTreeSet::new(), before: BTreeMap::new(), memory });
    }

    /// Returns a journal for a change of the table, if it is watched.
    pub fn journal(&self, table: TableId) -> Option<Journal> {
        let memory = self.0.get(&table)?.memory.another();
        Some(Journal { written: Vec::new(), before: Vec::new(), memory })
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn has_changed(&self, table: TableId) -> bool {
        self.0.get(&table).is_some_and(|changed| !changed.written.is_empty() || !changed.before.is_empty())
    }

    /// Returns true if rows of the table were updated or deleted.
    pub fn has_replaced(&self, table: TableId) -> bool {
        self.0.get(&table).is_some_and(|changed| !changed.before.is_empty())
    }

    /// Corrects the rows that a join has found under these prefixes of its index.
    pub fn correct(&self, join: &LookupJoin, keys: &BTreeSet<Row>, found: &mut Vec<(Row, Bytes)>) -> Result<()> {
        let Some(changed) = self.0.get(&join.relation.id) else { return Ok(()) };
        found.retain(|(_, key)| !changed.written.contains(key));
        for values in keys.iter().filter(|_| join.mark.is_none()) {
            let span = join.layouts[join.index].prefix_span(values)?;
            found.extend(changed.within(join.index, &span).map(|(_, stored)| (**stored).clone()));
        }
        Ok(())
    }
}

impl Changed {
    fn within<'c>(&'c self, index: usize, span: &'c Span) -> impl Iterator<Item = (&'c Bytes, &'c Stored)> {
        let entries = self.before.get(&index).into_iter().flat_map(|entries| entries.range(span.start.clone()..));
        entries.take_while(|(entry, _)| span.contains(entry))
    }
}

/// A scan of a table that has changed.
pub(super) struct AsBefore {
    /// The same scan for all columns and the key, without a limit.
    whole: Plan,
    operator: Box<dyn Operator>,
    /// The old rows that it reaches with their entries, in its order; since the first call.
    old: Option<VecDeque<(Bytes, Stored)>>,
}

impl AsBefore {
    pub fn new(scan: &Scan, operator: Box<dyn Operator>) -> AsBefore {
        let columns = (0..scan.relation.columns().len()).collect();
        let whole = Scan { columns, unread: Vec::new(), with_key: true, limit: None, ..scan.clone() };
        AsBefore { whole: Plan::Scan(Box::new(whole)), operator, old: None }
    }
}

#[async_trait]
impl Operator for AsBefore {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::Scan(scan) = plan else { return Err(mismatch()) };
        let old = match &mut self.old {
            Some(old) => old,
            None => self.old.insert(reached(scan, run).await?),
        };
        let mut output = run.output();
        while output.is_empty() {
            let Some(batch) = self.operator.next(&self.whole, run).await? else {
                while !output.is_full()
                    && let Some((_, stored)) = old.pop_front()
                {
                    output.push(project(scan, stored.0.clone(), stored.1.clone()))?;
                }
                break;
            };
            for mut row in batch.rows {
                run.step().await?;
                let Some(Value::Bytea(key)) = row.pop() else { return Err(mismatch()) };
                if run.state.earlier.0.get(&scan.relation.id).is_some_and(|changed| changed.written.contains(&key)) {
                    continue;
                }
                // A sort may have been left out for the order of the index.
                if !old.is_empty() && matches!(scan.access, Access::Range { .. }) {
                    let entry = entry_of(scan, &row, &key, run).await?;
                    let count = old.partition_point(|(other, _)| (*other < entry) != scan.reverse);
                    for (_, stored) in old.drain(..count) {
                        output.push(project(scan, stored.0.clone(), stored.1.clone()))?;
                    }
                }
                output.push(project(scan, row, key))?;
            }
        }
        Ok(output.finish())
    }
}

/// The old rows that a scan would have given.
async fn reached(scan: &Scan, run: &mut Run<'_>) -> Result<VecDeque<(Bytes, Stored)>> {
    let layout = &scan.layouts[scan.index];
    let (index, spans) = match &scan.access {
        _ if scan.mark.is_some() => return Ok(VecDeque::new()),
        Access::Range { prefix, lower, upper } => {
            (scan.index, Vec::from_iter(scan::span(layout, prefix, lower.as_ref(), upper.as_ref(), run.eval)?))
        }
        Access::Points(_) | Access::PointArray(_) => {
            let wanted = point_values(scan, run)?;
            (scan.index, wanted.iter().map(|values| layout.prefix_span(values)).collect::<Result<_>>()?)
        }
        Access::Search(_) => (0, vec![scan.layouts[0].span()]),
    };
    let changed = run.state.earlier.0.get(&scan.relation.id).ok_or_else(mismatch)?;
    let entries = spans.iter().flat_map(|span| changed.within(index, span));
    let entries: Vec<(Bytes, Stored)> = entries.map(|(entry, stored)| (entry.clone(), Arc::clone(stored))).collect();
    let mut reached = VecDeque::new();
    for (entry, stored) in entries {
        run.step().await?;
        if scan.filter.as_ref().map_or(Ok(true), |filter| filter.eval_filter(&stored.0, run.eval))? {
            if scan.reverse { reached.push_front((entry, stored)) } else { reached.push_back((entry, stored)) }
        }
    }
    Ok(reached)
}

/// The entry of a row in the index that is scanned.
async fn entry_of(scan: &Scan, visible: &Row, key: &Bytes, run: &mut Run<'_>) -> Result<Bytes> {
    let (layout, mut row) = (&scan.layouts[scan.index], rows::with_row_id(&scan.layouts, visible, key)?);
    if layout.is_computed() {
        let computed = run.values(&guarded(scan.table(), &scan.computed), &row).await?;
        row.extend(computed);
    }
    layout.encode_key(&row)
}
