//! [`Access::Search`]: spans of an index name candidates, whose rows are fetched and filtered. Where the index names too many to be of
//! help, the table is scanned instead; so memory is bounded, and a common term costs little more than having no index.

use std::collections::{BTreeSet, btree_set};

use async_trait::async_trait;
use base::Span;
use bytes::Bytes;
use futures::future::BoxFuture;
use txn::ScanRequest;

use super::{
    Reservation, Run,
    lookup::{Read, fetch},
    mismatch,
    operator::{Batch, Operator},
    rows,
    scan::{RangeScan, project},
};
use crate::{
    encode::inverted::{SIMILARITIES, Search},
    error::Result,
    expr::{EvalContext, Expr, functions::similarity_threshold},
    plan::{Access, Plan, Probe, Scan},
    types::Value,
};

/// A search that finds more rows is given up.
const CANDIDATES_MAX: usize = 32 << 10;
/// So few rows are fetched sooner than another span is read.
const CANDIDATES_FEW: usize = 16;
/// Alternatives, each of which costs a round trip.
const ALTERNATIVES_MAX: usize = 1000;
/// Conditions that are intersected; the filter sees to the others.
const CONDITIONS_MAX: usize = 8;
/// Rows fetched at a time. Documents may be large.
const FETCH_ROWS: usize = 128;

#[derive(Default)]
pub(crate) enum IndexSearch {
    #[default]
    Unstarted,
    Fetching {
        keys: btree_set::IntoIter<Bytes>,
        _memory: Reservation,
    },
    Scanning(RangeScan, Plan),
}

#[async_trait]
impl Operator for IndexSearch {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::Scan(scan) = plan else { return Err(mismatch()) };
        loop {
            match self {
                IndexSearch::Unstarted => *self = start(scan, run).await?,
                IndexSearch::Scanning(operator, whole) => return operator.next(whole, run).await,
                IndexSearch::Fetching { keys, .. } if keys.len() == 0 => return Ok(None),
                IndexSearch::Fetching { keys, .. } => {
                    let (keys, mut output) = (keys.take(FETCH_ROWS).collect(), run.output());
                    let filter = scan.filter.clone().unwrap_or(Expr::boolean(true)).freeze(run.eval);
                    for (row, key) in fetch(&scan.layouts, keys, Read::Plain, run).await? {
                        run.step().await?;
                        if filter.eval_filter(&row, run.eval)? {
                            output.push(project(scan, row, key))?;
                        }
                    }
                    if !output.is_empty() {
                        return Ok(output.finish());
                    }
                }
            }
        }
    }
}

async fn start(scan: &Scan, run: &mut Run<'_>) -> Result<IndexSearch> {
    let mut memory = run.reservation();
    // A row that is looked at again (`recheck`) needs no search.
    if run.pinned(scan.mark).is_none()
        && let Some(keys) = candidates(scan, spans(scan, run.eval)?, &mut memory, run).await?
    {
        return Ok(IndexSearch::Fetching { keys: keys.into_iter(), _memory: memory });
    }
    let access = Access::Range { prefix: Vec::new(), lower: None, upper: None };
    Ok(IndexSearch::Scanning(RangeScan::default(), Plan::Scan(Box::new(Scan { index: 0, access, ..scan.clone() }))))
}

fn spans(scan: &Scan, eval: &EvalContext) -> Result<Search<Span>> {
    let layout = &scan.layouts[scan.index];
    match &scan.access {
        Access::Search(Probe::Terms { operator, .. })
            if SIMILARITIES.contains(operator) && similarity_threshold(operator, eval) <= 0.0 =>
        {
            Ok(Search::All(Vec::new()))
        }
        Access::Search(Probe::Terms { part, operator, operand }) => {
            let search = layout.inverted_parts()[*part].search(operator, &operand.eval(&[], eval)?)?;
            search.try_map(&|wanted| layout.term_span(wanted))
        }
        Access::Search(Probe::List { array }) => {
            let Value::Array(array) = array.eval(&[], eval)? else { return Ok(Search::Any(Vec::new())) };
            let values = array.items().filter(|value| !value.is_null()).take(ALTERNATIVES_MAX + 1);
            Search::Any(values.map(Search::Leaf).collect())
                .try_map(&|value| layout.prefix_span(std::slice::from_ref(value)))
        }
        _ => Err(mismatch()),
    }
}

/// The primary keys of the rows that may match; `None`: any row may.
fn candidates<'a>(
    scan: &'a Scan,
    search: Search<Span>,
    memory: &'a mut Reservation,
    run: &'a mut Run<'_>,
) -> BoxFuture<'a, Result<Option<BTreeSet<Bytes>>>> {
    Box::pin(async move {
        match search {
            Search::Leaf(span) => named_in(scan, span, memory, run).await,
            Search::Any(parts) if parts.len() > ALTERNATIVES_MAX => Ok(None),
            Search::Any(parts) => {
                let (mut union, mut read) = (BTreeSet::new(), 0);
                for part in parts {
                    let Some(found) = candidates(scan, part, memory, run).await? else { return Ok(None) };
                    read += found.len();
                    if read > CANDIDATES_MAX {
                        return Ok(None);
                    }
                    union.extend(found);
                }
                Ok(Some(union))
            }
            Search::All(parts) => {
                let mut common: Option<BTreeSet<Bytes>> = None;
                for part in parts.into_iter().take(CONDITIONS_MAX) {
                    let Some(mut found) = candidates(scan, part, memory, run).await? else { continue };
                    found.retain(|key| common.as_ref().is_none_or(|common| common.contains(key)));
                    if common.insert(found).len() <= CANDIDATES_FEW {
                        break;
                    }
                }
                Ok(common)
            }
        }
    })
}

/// The primary keys that the entries of a span name; `None` if they are too many.
async fn named_in(
    scan: &Scan,
    span: Span,
    memory: &mut Reservation,
    run: &mut Run<'_>,
) -> Result<Option<BTreeSet<Bytes>>> {
    let (mut keys, mut rest) = (Vec::new(), Some(span));
    while let Some(span) = rest {
        if keys.len() >= CANDIDATES_MAX {
            return Ok(None);
        }
        run.step().await?;
        let page = run.txn.scan(&ScanRequest { span, ..ScanRequest::default() }).await?;
        run.state.scanned += page.scanned;
        for (key, value) in &page.rows {
            run.step().await?;
            memory.add_bytes(key.len() + size_of::<Bytes>())?;
            keys.push(rows::primary_key(&scan.layouts, scan.index, key, value)?);
        }
        rest = page.resume;
    }
    Ok(Some(keys.into_iter().collect()))
}
