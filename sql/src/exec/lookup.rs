//! Rows by full key: point gets, and joins that look up one table's keys for each row of another.

use std::collections::BTreeSet;

use async_trait::async_trait;
use bytes::Bytes;
use txn::{LockMode, WaitPolicy};

use super::{
    Run, mismatch,
    narrowing::Source,
    operator::{Batch, Held, Input, Operator, Output},
    pairs::{Key, Pairing, Probe, Table, key},
    recheck, rows,
    scan::{project, project_columns, rows_with_prefix},
};
use crate::{
    encode::IndexLayout,
    error::Result,
    expr::Expr,
    plan::{self, Access, JoinKind, Plan, Scan},
    types::{Row, Value, row_bytes},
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
    /// A batch of the input whose partners have been looked up.
    looked_up: Option<LookedUp>,
    /// Rows of the input so far.
    taken: usize,
}

struct LookedUp {
    rows: std::vec::IntoIter<(Row, Option<Key>)>,
    table: Table,
    /// The row that is being paired.
    probe: Option<Probe>,
}

impl LookupJoin {
    pub fn new(input: Box<Input>) -> LookupJoin {
        LookupJoin { input, looked_up: None, taken: 0 }
    }
}

fn is_by_full_key(join: &plan::LookupJoin) -> bool {
    let layout = &join.layouts[join.index];
    join.keys.len() == layout.columns().len() && layout.is_unique()
}

/// The rows for each distinct key.
async fn partners(join: &plan::LookupJoin, keys: BTreeSet<Vec<Value>>, run: &mut Run<'_>) -> Result<Table> {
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
            let values: Row = columns.map(|column| row[column.slot].clone()).collect();
            let output = project_columns(&join.columns, join.with_key, &mut row, key);
            memory.add_bytes(row_bytes(&values) + row_bytes(&output))?;
            row_keys.push(Some(Key::from_vec(values)));
            rows.push(output);
        }
    }
    Table::keyed(rows, memory, run, |position, _, _| Ok(row_keys[position].take())).await
}

impl LookedUp {
    /// Takes rows of one batch of the input, which goes on accounting for them. `None`: it has ended.
    async fn new(
        join: &plan::LookupJoin,
        input: &mut Input,
        taken: usize,
        run: &mut Run<'_>,
    ) -> Result<Option<LookedUp>> {
        let (mut rows, mut keys) = (Vec::new(), BTreeSet::new());
        while (rows.is_empty() || input.has_rows_at_hand())
            && join.first_rows.is_none_or(|first| rows.len() < first.max(taken))
            && (keys.len() < PREFIXES_MAX || is_by_full_key(join))
            && let Some(row) = input.row(&join.input, run).await?
        {
            let key = key(join.keys.iter(), &row, run.eval)?;
            keys.extend(key.as_deref().map(Vec::from));
            rows.push((row, key));
        }
        if rows.is_empty() {
            return Ok(None);
        }
        let table = partners(join, keys, run).await?;
        Ok(Some(LookedUp { rows: rows.into_iter(), table, probe: None }))
    }

    /// Pairs the rows of the batch; false when the output was full before that was all.
    async fn fill(&mut self, output: &mut Output, pairing: Pairing<'_>, run: &mut Run<'_>) -> Result<bool> {
        loop {
            if let Some(probe) = &mut self.probe
                && !probe.fill(output, &mut self.table, pairing, run).await?
            {
                return Ok(false);
            }
            let Some((row, key)) = self.rows.next() else { return Ok(true) };
            self.probe = Some(self.table.probe(row, |_| Ok(key))?);
        }
    }
}

#[async_trait]
impl Operator for LookupJoin {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::LookupJoin(join) = plan else { return Err(mismatch()) };
        let pairing = Pairing {
            kind: join.kind,
            on: join.on.as_ref(),
            held_first: false,
            held_width: join.columns.len() + usize::from(join.with_key),
            keeps_probes: join.kind == JoinKind::Left,
            is_last: true,
        };
        let mut output = run.output();
        while output.is_empty() {
            let looked_up = match &mut self.looked_up {
                Some(looked_up) => looked_up,
                None => {
                    let Some(next) = LookedUp::new(join, &mut self.input, self.taken, run).await? else {
                        return Ok(None);
                    };
                    self.taken += next.rows.len();
                    self.looked_up.insert(next)
                }
            };
            if looked_up.fill(&mut output, pairing, run).await? {
                self.looked_up = None;
            }
        }
        Ok(output.finish())
    }

    fn source(&mut self, plan: &Plan, slot: usize) -> Option<Source<'_>> {
        let Plan::LookupJoin(join) = plan else { return None };
        self.input.source(&join.input, slot).filter(|_| slot < join.input.width())
    }
}
