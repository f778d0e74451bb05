//! A scan that runs for each outer row, and has no index that leads to its rows, reads them once and hashes them. SQLite calls this an
//! automatic index. System views are read in the same way, and so is a table whose index has been searched very often.
//!
//! The whole filter is applied to the rows that have the keys, in the order of the scan. Rows that do not fit into `work_mem`,
//! or whose keys cannot be computed, are scanned each time as before. So the answer never depends on the way.

use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;

use super::{
    Run,
    basic::row_count,
    memory::Reservation,
    mismatch,
    narrowing::Source,
    operator::{Batch, Held, Operator},
    piped::Route,
    rows::{self, Key},
    scan::project,
};
use crate::{
    error::Result,
    expr::Expr,
    plan::{Access, HashKeys, Plan, Scan},
    types::{Row, Value, row_bytes},
    vector::{Chunk, JoinTable, Keyed},
};

/// The scans of a statement that can be hashed. Each is known by its keys, which its copies share.
#[derive(Default)]
pub(super) struct Hashes(Vec<(Arc<HashKeys>, State)>);

enum State {
    Scanned { times: u32 },
    Hashed(Arc<Table>),
    Unfit,
}

impl Hashes {
    /// Counts a start of the scan. Returns true if its rows are to come from a hash table.
    pub fn is_due(&mut self, keys: &Arc<HashKeys>) -> bool {
        match self.state(keys) {
            State::Scanned { times } => {
                *times = times.saturating_add(1);
                *times > keys.after_runs
            }
            State::Hashed(_) => true,
            State::Unfit => false,
        }
    }

    fn state(&mut self, keys: &Arc<HashKeys>) -> &mut State {
        let position = self.0.iter().position(|(known, _)| Arc::ptr_eq(known, keys)).unwrap_or_else(|| {
            self.0.push((Arc::clone(keys), State::Scanned { times: 0 }));
            self.0.len() - 1
        });
        &mut self.0[position].1
    }
}

struct Table {
    layout: Layout,
    rows: JoinTable,
    _memory: Reservation,
}

/// Which columns of a relation the hashed rows have.
struct Layout {
    columns: Vec<usize>,
    width: usize,
}

impl Layout {
    /// Returns a row of the relation, with NULL for the other columns.
    fn widened(&self, rows: &Chunk, at: usize) -> Row {
        let mut row = vec![Value::Null; self.width];
        self.columns.iter().zip(rows.columns()).for_each(|(slot, column)| row[*slot] = column.value(at));
        row
    }
}

/// Returns a plan for all the rows that a scan looks at, and their layout.
fn unfiltered(plan: &Plan, keys: &HashKeys) -> Result<(Plan, Layout)> {
    match plan {
        Plan::Scan(scan) => {
            let mut columns = scan.filter.as_ref().map(Expr::columns).unwrap_or_default();
            columns.extend(scan.columns.iter().filter(|slot| !scan.unread.contains(slot)));
            columns.extend(keys.own.iter().flat_map(Expr::columns));
            columns.sort_unstable();
            columns.dedup();
            let layout = Layout { columns: columns.clone(), width: scan.layouts[scan.index].width() };
            let mut all =
                Scan { columns, filter: None, limit: None, hash_keys: None, unread: Vec::new(), ..Scan::clone(scan) };
            if let Some(index) = keys.whole_index {
                (all.index, all.access) = (index, Access::Range { prefix: Vec::new(), lower: None, upper: None });
            }
            Ok((Plan::Scan(Box::new(all)), layout))
        }
        Plan::System { relation, types, .. } => {
            let all = Plan::System { relation: Arc::clone(relation), types: types.clone(), hash_keys: None };
            Ok((all, Layout { columns: (0..types.len()).collect(), width: types.len() }))
        }
        _ => Err(mismatch()),
    }
}

impl Table {
    /// Reads the rows of a scan. Returns `None` if they are too many, or the key of one cannot be computed.
    async fn load(plan: &Plan, keys: &HashKeys, run: &mut Run<'_>) -> Result<Option<Table>> {
        let (all, layout) = unfiltered(plan, keys)?;
        let (mut input, mut held, mut memory) = (run.build_unmeasured(&all), Keyed::default(), run.reservation());
        while let Some(rows) = input.chunk(&all, run).await? {
            let mut own = Vec::with_capacity(rows.len());
            for at in 0..rows.len() {
                run.step().await?;
                // A scan may never meet the error of a key: another condition can come first.
                let Ok(key) = rows::key(keys.own.iter(), &layout.widened(&rows, at), run.eval) else { return Ok(None) };
                own.push(key.unwrap_or_else(|| Key::from_elem(Value::Null, keys.own.len())));
            }
            held.append(Keyed { keys: Chunk::from_rows(own), rows });
            if memory.resize(JoinTable::bytes_for(&held)).is_err() || memory.is_excessive() {
                return Ok(None);
            }
        }
        Ok(Some(Table { rows: JoinTable::new(held, 0, run).await?, layout, _memory: memory }))
    }

    /// Returns the output of the scan, where `key` is what the outer row asks for.
    async fn find(&self, plan: &Plan, key: Option<Key>, run: &mut Run<'_>) -> Result<Batch> {
        let (held, candidates) = (&self.rows.held().rows, key.map(|key| self.rows.with_key(key)).into_iter().flatten());
        let Plan::Scan(scan) = plan else { return run.charged(candidates.map(|at| held.row(at)).collect()) };
        let limit = row_count(scan.limit.as_ref(), "LIMIT", run.eval)?;
        let mut found = Batch { rows: Vec::new(), memory: run.reservation() };
        for at in candidates {
            if limit == Some(found.rows.len() as u64) {
                break;
            }
            run.step().await?;
            let row = self.layout.widened(held, at);
            if scan.filter.as_ref().map_or(Ok(true), |filter| filter.eval_filter(&row, run.eval))? {
                let row = project(scan, row, Bytes::new());
                found.memory.add_bytes(row_bytes(&row))?;
                found.rows.push(row);
            }
        }
        Ok(found)
    }
}

/// One run of a scan that has [`HashKeys`].
pub(super) struct HashedScan {
    keys: Arc<HashKeys>,
    /// Gives the rows unless they are hashed.
    scan: Box<dyn Operator>,
    is_started: bool,
    found: Option<Held>,
}

#[async_trait]
impl Operator for HashedScan {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        match self.found(plan, run).await? {
            Some(rows) => Ok(rows.next()),
            None => self.scan.next(plan, run).await,
        }
    }

    async fn next_chunk(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Chunk>> {
        match self.found(plan, run).await? {
            Some(rows) => Ok(rows.next().map(Chunk::from)),
            None => self.scan.next_chunk(plan, run).await,
        }
    }

    async fn route(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Route>> {
        // Whether the route is taken or not, no rows come from a hash table then.
        self.is_started = !run.state.hashes.is_due(&self.keys);
        if self.is_started { self.scan.route(plan, run).await } else { Ok(None) }
    }

    fn source(&mut self, plan: &Plan, slot: usize) -> Option<Source<'_>> {
        self.scan.source(plan, slot)
    }
}

impl HashedScan {
    /// Returns `scan` itself where there are no keys.
    pub fn around(scan: Box<dyn Operator>, keys: Option<&Arc<HashKeys>>) -> Box<dyn Operator> {
        match keys {
            Some(keys) => Box::new(HashedScan { keys: Arc::clone(keys), scan, is_started: false, found: None }),
            None => scan,
        }
    }

    /// Returns the rows of this run that are left, if they come from a hash table.
    async fn found(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<&mut Held>> {
        if !std::mem::replace(&mut self.is_started, true) {
            self.found = self.look_up(plan, run).await?.map(Held::from);
        }
        Ok(self.found.as_mut())
    }

    async fn look_up(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let keys = &self.keys;
        if run.state.hashes.is_due(keys) && matches!(run.state.hashes.state(keys), State::Scanned { .. }) {
            let table = Table::load(plan, keys, run).await?;
            if let Some(table) = &table {
                run.tell(plan, "Hashed", || format!("{} rows", table.rows.held().len()));
            }
            *run.state.hashes.state(keys) = table.map_or(State::Unfit, |table| State::Hashed(Arc::new(table)));
        }
        let State::Hashed(table) = run.state.hashes.state(keys) else { return Ok(None) };
        let Ok(key) = rows::key(keys.outer.iter(), &[], run.eval) else { return Ok(None) };
        Arc::clone(table).find(plan, key, run).await.map(Some)
    }
}
