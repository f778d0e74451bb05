//! Rows by full key: point gets, and joins that look up one table's keys for each row of another.

use std::collections::BTreeSet;

use async_trait::async_trait;
use bytes::Bytes;
use txn::{LockMode, WaitPolicy};

use super::{
    Run,
    join::probing_left,
    memory::Reservation,
    mismatch,
    narrowing::Source,
    operator::{Batch, Held, Input, Operator},
    recheck,
    rows::{self, Key, key},
    scan::{project, project_columns, rows_with_prefix},
};
use crate::{
    encode::IndexLayout,
    error::Result,
    expr::Expr,
    plan::{self, Access, Plan, Scan},
    types::{Row, Value, row_bytes},
    vector::{Chunk, JoinTable, Keyed, Probing},
};

/// Keys whose rows are held at a time, where each may have many.
const PREFIXES_MAX: usize = 16;

/// How rows are read by key.
#[derive(Clone, Copy)]
pub(super) enum Read {
    /// As of the statement.
    Plain,
    /// As they are now, and still will be at the commit (`Txn::get_latest`).
    Latest,
    /// Locked, and at their newest.
    Locked(LockMode, WaitPolicy),
}

/// The storage rows under keys of the primary index, with their keys; keys without a row (or, with SKIP LOCKED, held by
/// somebody else) are left out.
pub(super) async fn fetch(
    layouts: &[IndexLayout],
    keys: Vec<Bytes>,
    read: Read,
    run: &mut Run<'_>,
) -> Result<Vec<(Row, Bytes)>> {
    if keys.is_empty() {
        return Ok(Vec::new());
    }
    let values: Vec<Option<Bytes>> = match read {
        Read::Plain => run.txn.get(&keys).await?,
        Read::Latest => run.txn.get_latest(&keys).await?,
        Read::Locked(mode, wait) => {
            let locked = run.txn.lock(&keys, mode, wait).await?;
            locked.into_iter().map(|row| row.value.filter(|_| row.granted)).collect()
        }
    };
    run.state.scanned += keys.len() as u64;
    let mut found = Vec::with_capacity(keys.len());
    for (key, value) in keys.into_iter().zip(values) {
        run.step().await?;
        if let Some(value) = value {
            found.push((rows::storage_row(layouts, &key, &value)?, key));
        }
    }
    Ok(found)
}

/// The rows behind full keys of a unique index.
async fn fetch_unique(
    layouts: &[IndexLayout],
    index: usize,
    wanted: &[Vec<Value>],
    read: Read,
    run: &mut Run<'_>,
) -> Result<Vec<(Row, Bytes)>> {
    let mut keys = Vec::with_capacity(wanted.len());
    for values in wanted {
        keys.push(Bytes::from(layouts[index].prefix_key(values)?));
    }
    if index == 0 {
        return fetch(layouts, keys, read, run).await;
    }
    let entries = run.txn.get(&keys).await?;
    let mut primary = Vec::with_capacity(keys.len());
    for (key, entry) in keys.iter().zip(entries) {
        if let Some(entry) = entry {
            primary.push(rows::primary_key(layouts, index, key, &entry)?);
        }
    }
    let mut found = fetch(layouts, primary, read, run).await?;
    // Whether a row still has a computed key is for the filter to say.
    if matches!(read, Read::Locked(..)) && !layouts[index].is_computed() {
        // At its newest a row may stand elsewhere in the index.
        let mut moved = Vec::new();
        for (position, (row, _)) in found.iter().enumerate() {
            if !keys.contains(&layouts[index].encode_key(row)?) {
                moved.push(position);
            }
        }
        let mut position = 0;
        found.retain(|_| {
            position += 1;
            !moved.contains(&(position - 1))
        });
    }
    Ok(found)
}

/// `Access::Points` and `Access::PointArray`.
#[derive(Default)]
pub(crate) struct Points {
    found: Option<Held>,
}

#[async_trait]
impl Operator for Points {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::Scan(scan) = plan else { return Err(mismatch()) };
        if self.found.is_none() {
            let rows = points(scan, run).await?;
            self.found = Some(run.charged(rows)?.into());
        }
        Ok(self.found.as_mut().and_then(Held::next))
    }
}

async fn points(scan: &Scan, run: &mut Run<'_>) -> Result<Vec<Row>> {
    let wanted = point_values(scan, run)?;
    if let Some(pinned) = run.pinned(scan.mark) {
        let reaches = |layout: &IndexLayout, key: &Bytes| {
            let keys: Result<Vec<Vec<u8>>> = wanted.iter().map(|values| layout.prefix_key(values)).collect();
            Ok(keys?.iter().any(|wanted| wanted[..] == key[..]))
        };
        return Ok(recheck::scan(scan, reaches, pinned, run)?.into_iter().collect());
    }
    let found = match scan.index != 0 && scan.lock.is_none() && !scan.with_key && scan.is_covered() {
        true => entries(&scan.layouts[scan.index], &wanted, run).await?,
        false => {
            let read = scan.lock.map_or(Read::Plain, |(mode, wait)| Read::Locked(mode, wait));
            fetch_unique(&scan.layouts, scan.index, &wanted, read, run).await?
        }
    };
    let mut rows = Vec::with_capacity(found.len());
    for (row, key) in found {
        run.step().await?;
        if scan.filter.as_ref().map_or(Ok(true), |filter| filter.eval_filter(&row, run.eval))? {
            rows.push(project(scan, row, key));
        }
    }
    Ok(rows)
}

/// What the entries of a unique index alone tell of the rows.
async fn entries(layout: &IndexLayout, wanted: &[Vec<Value>], run: &mut Run<'_>) -> Result<Vec<(Row, Bytes)>> {
    let keys: Result<Vec<Bytes>> = wanted.iter().map(|values| Ok(layout.prefix_key(values)?.into())).collect();
    let keys = keys?;
    let values = run.txn.get(&keys).await?;
    run.state.scanned += keys.len() as u64;
    let mut found = Vec::with_capacity(keys.len());
    for (key, value) in keys.into_iter().zip(values) {
        if let Some(value) = value {
            let mut row = layout.empty_row();
            layout.decode(&key, &value, &mut row, None)?;
            found.push((row, key));
        }
    }
    Ok(found)
}

/// The keys asked for, in order and once each. NULL equals nothing.
pub(super) fn point_values(scan: &Scan, run: &Run<'_>) -> Result<Vec<Vec<Value>>> {
    match &scan.access {
        // The common case needs no set.
        Access::Points(keys) if keys.len() == 1 => {
            Ok(Vec::from_iter(key(keys[0].iter(), &[], run.eval)?.map(Key::into_vec)))
        }
        Access::Points(keys) => {
            let mut wanted = BTreeSet::new();
            for exprs in keys {
                wanted.extend(key(exprs.iter(), &[], run.eval)?.map(Key::into_vec));
            }
            Ok(wanted.into_iter().collect())
        }
        Access::PointArray(array) => {
            let Value::Array(array) = array.eval(&[], run.eval)? else { return Ok(Vec::new()) };
            let values: BTreeSet<Value> = array.items().filter(|value| !value.is_null()).cloned().collect();
            Ok(values.into_iter().map(|value| vec![value]).collect())
        }
        Access::Range { .. } | Access::Search(_) => Err(mismatch()),
    }
}

pub(crate) struct LookupJoin {
    input: Box<Input>,
    /// A batch of the input, which goes on accounting for it, and the first of its rows that has not been looked up.
    batch: (Keyed, usize),
    /// Rows of the input that are being paired, their partners, and the memory of those.
    looked_up: Option<(Probing, JoinTable, Reservation)>,
    /// Rows that have been looked up so far.
    taken: usize,
}

impl LookupJoin {
    pub fn new(input: Box<Input>) -> LookupJoin {
        LookupJoin { input, batch: Default::default(), looked_up: None, taken: 0 }
    }

    /// Returns the rows that are looked up together, and their different keys. `None`: the input has ended.
    async fn portion(&mut self, join: &plan::LookupJoin, run: &mut Run<'_>) -> Result<Option<(Keyed, BTreeSet<Row>)>> {
        if self.batch.1 == self.batch.0.len() {
            let Some(next) = self.input.keyed(&join.input, &Vec::from_iter(&join.keys), run).await? else {
                return Ok(None);
            };
            self.batch = (next, 0);
        }
        let ((batch, next), mut keys) = (&mut self.batch, BTreeSet::new());
        let (first, rows_max) = (*next, join.first_rows.map_or(usize::MAX, |first| first.max(self.taken).max(1)));
        while *next < batch.len() && *next - first < rows_max && (keys.len() < PREFIXES_MAX || is_by_full_key(join)) {
            run.step().await?;
            keys.extend((!batch.keys.has_null(*next)).then(|| batch.keys.row(*next)));
            *next += 1;
        }
        self.taken += *next - first;
        Ok(Some((batch.slice(first..*next), keys)))
    }
}

fn is_by_full_key(join: &plan::LookupJoin) -> bool {
    let layout = &join.layouts[join.index];
    join.keys.len() == layout.columns().len() && layout.is_unique()
}

/// The rows for each distinct key, and their memory.
async fn partners(join: &plan::LookupJoin, keys: BTreeSet<Row>, run: &mut Run<'_>) -> Result<(JoinTable, Reservation)> {
    let layout = &join.layouts[join.index];
    let mut gathered = run.reservation();
    let mut found = if let Some(pinned) = run.pinned(join.mark) {
        pinned.into_iter().collect()
    } else if is_by_full_key(join) {
        let wanted: Vec<Vec<Value>> = keys.iter().cloned().collect();
        fetch_unique(&join.layouts, join.index, &wanted, Read::Plain, run).await?
    } else {
        let mut found = Vec::new();
        for values in &keys {
            let rows = rows_with_prefix(&join.layouts, join.index, values, run).await?;
            gathered.add_bytes(rows.iter().map(|(row, _)| row_bytes(row)).sum())?;
            found.extend(rows);
        }
        found
    };
    run.state.earlier.correct(join, &keys, &mut found)?;
    let mut memory = run.reservation();
    let (mut rows, mut row_keys) = (Vec::new(), Vec::new());
    for (mut row, key) in found {
        run.step().await?;
        if join.filter.as_ref().map_or(Ok(true), |filter: &Expr| filter.eval_filter(&row, run.eval))? {
            let columns = layout.columns().iter().take(join.keys.len());
            row_keys.push(Key::from_iter(columns.map(|column| row[column.slot].clone())));
            rows.push(project_columns(&join.columns, join.with_key, &mut row, key));
        }
    }
    let held = Keyed { keys: Chunk::from_rows(row_keys), rows: Chunk::from_rows(rows) };
    memory.add_bytes(JoinTable::bytes_for(&held))?;
    Ok((JoinTable::new(held, join.columns.len() + usize::from(join.with_key), run).await?, memory))
}

#[async_trait]
impl Operator for LookupJoin {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let chunk = self.next_chunk(plan, run).await?;
        run.rows_of(chunk)
    }

    async fn next_chunk(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Chunk>> {
        let Plan::LookupJoin(join) = plan else { return Err(mismatch()) };
        loop {
            if let Some((probing, table, _)) = &mut self.looked_up
                && let Some(made) = probing.next(table, (probing_left(join.kind), join.on.as_ref()), run).await?
            {
                return Ok(Some(made));
            }
            self.looked_up = None;
            let Some((rows, keys)) = self.portion(join, run).await? else { return Ok(None) };
            let (table, memory) = partners(join, keys, run).await?;
            self.looked_up = Some((Probing::new(rows, &table), table, memory));
        }
    }

    fn source(&mut self, plan: &Plan, slot: usize) -> Option<Source<'_>> {
        let Plan::LookupJoin(join) = plan else { return None };
        self.input.source(&join.input, slot).filter(|_| slot < join.input.width())
    }
}
