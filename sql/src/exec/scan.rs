//! Scans of a span of an index: in pages, filtered and projected where the rows lie.

use std::ops;

use async_trait::async_trait;
use base::Span;
use bytes::Bytes;
use txn::{RowsLeft, ScanRequest};

use super::{
    BATCH_ROWS, Run,
    basic::row_count,
    lookup::{Read, fetch},
    memory::Reservation,
    mismatch,
    narrowing::{KeyFilters, Source},
    operator::{self, Batch, Operator},
    piped::{Pipe, Rest, Route},
    recheck, rows,
};
use crate::{
    encode::IndexLayout,
    error::Result,
    expr::{EvalContext, Expr},
    plan::{Access, Bound, Plan, Scan, figures::NodeKey},
    pushdown::{Output, Pipeline, Program, decode_pushed},
    types::{Row, Value},
    vector::Chunk,
};

/// What an entry costs besides its bytes.
const ENTRY_BYTES: usize = std::mem::size_of::<(Bytes, Bytes)>();

/// After [`Scan::first_rows`], each page has so many times the rows of the last, until it goes by bytes alone.
const PAGE_GROWTH: u64 = 4;

#[derive(Default)]
pub(crate) struct RangeScan {
    state: State,
    /// From joins above, until it begins.
    key_filters: KeyFilters,
    /// Since it was asked for a route.
    rest: Option<Rest>,
}

#[derive(Default)]
enum State {
    #[default]
    Unstarted,
    Running(Box<Running>),
    /// In columns; with what is left of a leader's answer.
    Piped(Box<Pipe>, std::vec::IntoIter<Chunk>),
    Done,
}

/// What is worked out once, and how far the scan has come.
pub(crate) struct Running {
    /// Of the next page; `None`: there is none.
    request: Option<ScanRequest>,
    page: PageRows,
    /// Rows still wanted.
    left: Option<u64>,
    /// What has to be checked here, over storage rows.
    filter: Option<Expr>,
    /// Slots to decode from the entries of the index.
    needed: Vec<bool>,
    /// Where each entry is decoded.
    row: Row,
    /// Whether the rows themselves must be fetched.
    incomplete: bool,
    /// See [`Running::divide`].
    is_divided: bool,
}

/// Entries that have come and were not looked at yet, and the memory of all that came with them.
struct PageRows {
    entries: RowsLeft,
    memory: Reservation,
}

#[async_trait]
impl Operator for RangeScan {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::Scan(scan) = plan else { return Err(mismatch()) };
        if let State::Unstarted = self.state {
            if let Some(pinned) = run.pinned(scan.mark) {
                self.state = State::Done;
                let Access::Range { prefix, lower, upper } = &scan.access else { return Err(mismatch()) };
                let reaches = |layout: &IndexLayout, key: &Bytes| {
                    let span = span(layout, prefix, lower.as_ref(), upper.as_ref(), run.eval)?;
                    Ok(span.is_some_and(|span| span.contains(key)))
                };
                let row = recheck::scan(scan, reaches, pinned, run)?;
                return row.map(|row| run.charged(vec![row])).transpose();
            }
            self.start(scan, run)?;
        }
        while let State::Running(running) = &mut self.state {
            let mut output = run.output();
            let goes_on = running.page(run).await?;
            running.decode(scan, &mut output, run).await?;
            if !goes_on || running.left == Some(0) {
                self.state = State::Done;
            }
            if !output.is_empty() {
                return Ok(output.finish());
            }
        }
        Ok(None)
    }

    async fn next_chunk(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Chunk>> {
        // A page of columns has many more rows than one of entries: too many for who may want a few.
        if !run.state.is_limited
            && let Some(route) = self.own_route(plan, run)?
        {
            self.state = State::Piped(Box::new(route.take(None, run)?), Default::default());
        }
        let State::Piped(pipe, chunks) = &mut self.state else {
            return Ok(self.next(plan, run).await?.map(Chunk::from));
        };
        while chunks.len() == 0 {
            let Some(piped) = pipe.next(true, run).await? else { break };
            *chunks = piped.chunks.into_iter();
        }
        Ok(chunks.next())
    }

    async fn skip(&mut self, plan: &Plan, rows: u64, run: &mut Run<'_>) -> Result<u64> {
        let Plan::Scan(scan) = plan else { return Err(mismatch()) };
        if matches!(self.state, State::Unstarted) && run.pinned(scan.mark).is_none() {
            self.start(scan, run)?;
        }
        match &mut self.state {
            State::Running(running) if running.filter.is_none() => running.skip(rows, run).await,
            _ => Ok(0),
        }
    }

    async fn route(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Route>> {
        self.own_route(plan, run)
    }

    fn source(&mut self, plan: &Plan, slot: usize) -> Option<Source<'_>> {
        let (Plan::Scan(scan), State::Unstarted) = (plan, &self.state) else { return None };
        Source::of(scan, slot, &mut self.key_filters)
    }

    fn running_scan(&mut self) -> Option<&mut Running> {
        if let State::Running(running) = &mut self.state { Some(running) } else { None }
    }
}

/// The span of a scan, and its frozen filter.
type Extent = (Span, Option<Expr>);

impl RangeScan {
    fn start(&mut self, scan: &Scan, run: &mut Run<'_>) -> Result<()> {
        let running = start(scan, self.extent(scan, run.eval)?, std::mem::take(&mut self.key_filters), run)?;
        self.state = running.map_or(State::Done, |running| State::Running(Box::new(running)));
        Ok(())
    }

    /// Returns `None` once it has begun, or unless the leaders have all that it takes: the index has the columns, they can evaluate the
    /// filter, and the transaction has written nothing there.
    fn own_route(&mut self, plan: &Plan, run: &Run<'_>) -> Result<Option<Route>> {
        let (Plan::Scan(scan), State::Unstarted) = (plan, &self.state) else { return Ok(None) };
        let wants_all = scan.limit.is_none() && scan.first_rows.is_none();
        let is_plain = wants_all && !scan.with_key && scan.is_covered() && run.pinned(scan.mark).is_none();
        if !is_plain || !run.txn.has_pipelines() {
            return Ok(None);
        }
        let (span, filter) = self.extent(scan, run.eval)?.unzip();
        let filter = filter.flatten();
        if !filter.as_ref().is_none_or(Expr::is_pushable)
            || span.as_ref().is_some_and(|span| run.txn.has_writes_in(span))
        {
            return Ok(None);
        }
        let columns = scan.columns.iter().map(|slot| Some(*slot).filter(|slot| !scan.unread.contains(slot))).collect();
        Ok(Some(Route {
            request: span.map(|span| ScanRequest { span, reverse: scan.reverse, limit_rows: 0, pushdown: None }),
            layout: scan.layouts[scan.index].clone(),
            filter,
            key_filters: self.key_filters.clone(),
            pipeline: Pipeline { columns, steps: Vec::new(), aggregation: None },
            nodes: vec![NodeKey::from(plan)],
            table_rows: scan.statistics.as_ref().map(|statistics| statistics.rows),
            rest: Rest::clone(self.rest.get_or_insert_default()),
        }))
    }

    /// Returns `None` where span and filter show that no row can match.
    fn extent(&self, scan: &Scan, eval: &EvalContext) -> Result<Option<Extent>> {
        let Access::Range { prefix, lower, upper } = &scan.access else { return Err(mismatch()) };
        let span = match self.rest.as_ref().and_then(|rest| rest.get()) {
            Some(rest) => Some(rest.clone()),
            None => span(&scan.layouts[scan.index], prefix, lower.as_ref(), upper.as_ref(), eval)?,
        };
        let filter = scan.filter.clone().map(|filter| filter.freeze(eval));
        let is_impossible = filter.as_ref().is_some_and(Expr::is_never_true);
        Ok(span.filter(|span| !span.is_empty() && !is_impossible).map(|span| (span, filter)))
    }
}

/// `None`: nothing can match.
fn start(
    scan: &Scan,
    extent: Option<Extent>,
    mut key_filters: KeyFilters,
    run: &mut Run<'_>,
) -> Result<Option<Running>> {
    let layout = &scan.layouts[scan.index];
    let Some((span, mut filter)) = extent else { return Ok(None) };
    let left = row_count(scan.limit.as_ref(), "LIMIT", run.eval)?;
    if left == Some(0) {
        return Ok(None);
    }
    let mut wanted = vec![false; layout.width()];
    let columns: Vec<usize> = scan.columns.iter().copied().filter(|slot| !scan.unread.contains(slot)).collect();
    columns.iter().for_each(|&slot| wanted[slot] = true);
    let filter_slots = scan.filter.as_ref().map(Expr::columns).unwrap_or_default();
    let covered = |slots: &[usize]| slots.iter().all(|&slot| layout.provides(slot));
    let incomplete = !covered(&scan.columns) || !covered(&filter_slots);
    // Entries that lead to the row need their key columns; its key needs them too.
    let needs_key = incomplete || (scan.with_key && scan.index != 0);
    let own_writes = run.txn.has_writes_in(&span);
    let mut program = None;
    let pushable = filter.as_ref().is_none_or(Expr::is_pushable) && covered(&filter_slots);
    if pushable {
        let keep = filter.is_none() || own_writes;
        let mut slots = columns;
        if keep {
            slots.extend(&filter_slots);
        }
        let all =
            needs_key || (0..layout.width()).all(|slot| slots.contains(&slot) || Some(slot) == layout.hidden_slot());
        let output = if all { Output::Rows } else { Output::Columns(slots) };
        key_filters.retain(|(slot, _)| layout.provides(*slot));
        if filter.is_some() || !all || !key_filters.is_empty() {
            program = Some(Program::new(layout.clone(), filter.clone(), output, run.eval).encode_with(&key_filters)?);
        }
        // Own rows do not pass the program.
        if !own_writes {
            filter = None;
        }
    }
    if filter.is_some() {
        filter_slots.iter().for_each(|&slot| wanted[slot] = true);
    }
    let needed = if needs_key { vec![true; layout.width()] } else { wanted };
    let limit_rows = scan.first_rows.map_or(0, |rows| rows as u64);
    let request = Some(ScanRequest { span, reverse: scan.reverse, limit_rows, pushdown: program });
    let page = PageRows { entries: RowsLeft::default(), memory: run.reservation() };
    Ok(Some(Running { request, page, left, filter, needed, row: layout.empty_row(), incomplete, is_divided: false }))
}

impl Running {
    /// Says that all of the rest will be read, and is worth several threads of a leader ([`txn::Txn::scan_divided`]).
    pub fn divide(&mut self) {
        self.is_divided = true;
    }

    /// Returns true if each entry that comes is a row of the scan, under the key of that row.
    pub fn gives_rows_by_key(&self, scan: &Scan) -> bool {
        scan.index == 0 && self.filter.is_none() && self.left.is_none()
    }

    /// Returns the entries that come next, as they are. Those that the caller takes do not become rows.
    pub async fn entries(&mut self, run: &mut Run<'_>) -> Result<Option<&mut RowsLeft>> {
        Ok(self.page(run).await?.then_some(&mut self.page.entries))
    }

    /// Passes over entries, each of which must stand for a row. Returns how many there were.
    async fn skip(&mut self, rows: u64, run: &mut Run<'_>) -> Result<u64> {
        // The last row is left to `emit`, which ends the scan.
        let (rows, mut skipped) = (rows.min(self.left.map_or(u64::MAX, |left| left.saturating_sub(1))), 0);
        while skipped < rows && self.page(run).await? {
            let passed = self.page.entries.pass(usize::try_from(rows - skipped).unwrap_or(usize::MAX)) as u64;
            self.left.iter_mut().for_each(|left| *left -= passed);
            skipped += passed;
        }
        Ok(skipped)
    }

    /// Fetches the next page when all of the last one was looked at; false when that was all.
    async fn page(&mut self, run: &mut Run<'_>) -> Result<bool> {
        run.step().await?;
        if self.page.entries.len() > 0 {
            return Ok(true);
        }
        let Some(mut request) = self.request.take() else { return Ok(false) };
        if let Some(left) = self.left.filter(|_| self.filter.is_none()) {
            request.limit_rows = left;
        }
        self.page.memory.clear();
        let page = if self.is_divided { run.txn.scan_divided(&request) } else { run.txn.scan(&request) }.await?;
        run.state.scanned += page.scanned;
        for pushed in &page.pushed {
            decode_pushed(pushed)?;
        }
        self.page.memory.add_bytes(page.rows.size_bytes())?;
        self.page.entries = page.rows.into_iter();
        let limit_rows =
            Some(request.limit_rows).filter(|rows| *rows < BATCH_ROWS as u64).map_or(0, |rows| rows * PAGE_GROWTH);
        self.request = page.resume.map(|span| ScanRequest { span, limit_rows, ..request });
        Ok(true)
    }

    /// Rows from the entries at hand, as many as a batch holds.
    async fn decode(&mut self, scan: &Scan, output: &mut operator::Output, run: &mut Run<'_>) -> Result<()> {
        let layout = &scan.layouts[scan.index];
        if self.incomplete {
            let mut keys = Vec::new();
            while keys.len() < BATCH_ROWS
                && let Some((key, value)) = self.page.entries.next_borrowed()
            {
                keys.push(rows::primary_key(&scan.layouts, scan.index, key, value)?);
            }
            for (row, key) in fetch(&scan.layouts, keys, Read::Plain, run).await? {
                run.step().await?;
                self.row = row;
                self.emit(scan, key, output, run)?;
            }
            return Ok(());
        }
        while !output.is_full()
            && let Some((key, value)) = self.page.entries.next_borrowed()
        {
            run.step().await?;
            layout.decode(key, value, &mut self.row, Some(&self.needed))?;
            let key = match scan.index {
                _ if !scan.with_key => Bytes::new(),
                0 => Bytes::copy_from_slice(key),
                _ => scan.layouts[0].encode_key(&self.row)?,
            };
            self.emit(scan, key, output, run)?;
        }
        Ok(())
    }

    /// Puts the storage row out, if it is wanted.
    fn emit(&mut self, scan: &Scan, key: Bytes, output: &mut operator::Output, run: &Run<'_>) -> Result<()> {
        let matches = self.filter.as_ref().map_or(Ok(true), |filter| filter.eval_filter(&self.row, run.eval))?;
        if !matches || self.left == Some(0) {
            return Ok(());
        }
        self.left.iter_mut().for_each(|left| *left -= 1);
        output.push(project_columns(&scan.columns, scan.with_key, &mut self.row, key))
    }
}

/// The output row of a scan.
pub(super) fn project(scan: &Scan, mut row: Row, key: Bytes) -> Row {
    project_columns(&scan.columns, scan.with_key, &mut row, key)
}

/// Moves columns out of a storage row. A scan names none of them twice.
pub(super) fn project_columns(columns: &[usize], with_key: bool, row: &mut [Value], key: Bytes) -> Row {
    let mut output = Row::with_capacity(columns.len() + usize::from(with_key));
    output.extend(columns.iter().map(|&slot| std::mem::take(&mut row[slot])));
    output.extend(with_key.then_some(Value::Bytea(key)));
    output
}

/// The span of an access; `None` where a NULL is compared with.
pub(super) fn span(
    layout: &IndexLayout,
    prefix: &[Expr],
    lower: Option<&Bound>,
    upper: Option<&Bound>,
    eval: &EvalContext,
) -> Result<Option<Span>> {
    let mut values = Vec::with_capacity(prefix.len());
    for expr in prefix {
        match expr.eval(&[], eval)? {
            Value::Null => return Ok(None),
            value => values.push(value),
        }
    }
    if lower.is_none() && upper.is_none() {
        return layout.prefix_span(&values).map(Some);
    }
    let bound = |bound: Option<&Bound>| -> Result<Option<ops::Bound<Value>>> {
        let Some(bound) = bound else { return Ok(Some(ops::Bound::Unbounded)) };
        Ok(match bound.value.eval(&[], eval)? {
            Value::Null => None,
            value if bound.inclusive => Some(ops::Bound::Included(value)),
            value => Some(ops::Bound::Excluded(value)),
        })
    };
    let (Some(lower), Some(upper)) = (bound(lower)?, bound(upper)?) else { return Ok(None) };
    layout.range_span(&values, lower.as_ref(), upper.as_ref()).map(Some)
}

/// The storage rows whose first index columns have these values, and their keys, page by page.
pub(super) struct PrefixScan {
    /// Of the next page; `None`: there is none.
    request: Option<ScanRequest>,
    index: usize,
    latest: bool,
    /// Of the last page.
    memory: Reservation,
}

impl PrefixScan {
    /// `latest`: the rows as they are now, and as they will still be at the commit (`Txn::scan_latest`). A `filter` over the columns of
    /// the index keeps others at the leaders; own writes come nevertheless.
    pub fn new(
        layouts: &[IndexLayout],
        index: usize,
        prefix: &[Value],
        filter: Option<Expr>,
        latest: bool,
        run: &Run<'_>,
    ) -> Result<PrefixScan> {
        let program = filter.map(|filter| Program::new(layouts[index].clone(), Some(filter), Output::Rows, run.eval));
        let pushdown = program.filter(Program::is_pushable).map(|program| program.encode()).transpose()?;
        let request = ScanRequest { span: layouts[index].prefix_span(prefix)?, pushdown, ..ScanRequest::default() };
        Ok(PrefixScan { request: Some(request), index, latest, memory: run.reservation() })
    }

    /// The next page, which may be empty.
    pub async fn next(&mut self, layouts: &[IndexLayout], run: &mut Run<'_>) -> Result<Option<Vec<(Row, Bytes)>>> {
        run.step().await?;
        self.memory.clear();
        let Some(request) = self.request.take() else { return Ok(None) };
        let page = if self.latest { run.txn.scan_latest(&request).await? } else { run.txn.scan(&request).await? };
        run.state.scanned += page.scanned;
        let bytes = page.rows.iter().map(|(key, value)| 2 * (key.len() + value.len()) + ENTRY_BYTES).sum();
        self.memory.add_bytes(bytes)?;
        for pushed in &page.pushed {
            decode_pushed(pushed)?;
        }
        self.request = page.resume.map(|span| ScanRequest { span, ..request });
        if self.index != 0 {
            let primary = |(key, value)| rows::primary_key(layouts, self.index, key, value);
            let keys = page.rows.iter().map(primary).collect::<Result<Vec<Bytes>>>()?;
            return fetch(layouts, keys, if self.latest { Read::Latest } else { Read::Plain }, run).await.map(Some);
        }
        let mut found = Vec::with_capacity(page.rows.len());
        for (key, value) in page.rows.iter() {
            run.step().await?;
            found.push((rows::storage_row(layouts, key, value)?, Bytes::copy_from_slice(key)));
        }
        Ok(Some(found))
    }
}

/// All storage rows whose first index columns have these values, and their keys.
pub(super) async fn rows_with_prefix(
    layouts: &[IndexLayout],
    index: usize,
    prefix: &[Value],
    run: &mut Run<'_>,
) -> Result<Vec<(Row, Bytes)>> {
    let mut scan = PrefixScan::new(layouts, index, prefix, None, false, run)?;
    let mut found = Vec::new();
    // The limit holds while they come; then they are the caller's.
    let mut memory = run.reservation();
    while let Some(page) = scan.next(layouts, run).await? {
        memory.add_bytes(scan.memory.bytes())?;
        found.extend(page);
    }
    Ok(found)
}
