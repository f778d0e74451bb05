//! [`Access::Search`]: spans of indexes name candidates, whose rows are fetched and filtered. Where they name too many to be of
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
    scan::{RangeScan, project, span},
};
use crate::{
    encode::inverted::{SIMILARITIES, Search},
    error::Result,
    expr::{EvalContext, Expr, functions::similarity_threshold},
    plan::{Access, Path, Plan, Probe, Scan},
    types::Value,
};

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

/// Where candidates are named.
enum Place {
    /// A span of the index at this position.
    Entries(usize, Span),
    /// A key of the primary index names itself.
    Row(Bytes),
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
        && let Some(keys) = candidates(scan, search(scan, run.eval)?, &mut memory, run).await?
    {
        return Ok(IndexSearch::Fetching { keys: keys.into_iter(), _memory: memory });
    }
    let access = Access::Range { prefix: Vec::new(), lower: None, upper: None };
    Ok(IndexSearch::Scanning(RangeScan::default(), Plan::Scan(Box::new(Scan { index: 0, access, ..scan.clone() }))))
}

fn search(scan: &Scan, eval: &EvalContext) -> Result<Search<Place>> {
    match places(scan, scan.index, &scan.access, eval) {
        // The filter may never come to the key that has failed, as in `a = 1 OR $1 <> 0 AND b = 1 / $1`.
        Err(_) if scan.access.is_combined() => Ok(Search::All(Vec::new())),
        other => other,
    }
}

fn places(scan: &Scan, index: usize, access: &Access, eval: &EvalContext) -> Result<Search<Place>> {
    let layout = &scan.layouts[index];
    let each = |paths: &[Path]| -> Result<Vec<Search<Place>>> {
        paths.iter().map(|path| places(scan, path.index, &path.access, eval)).collect()
    };
    let beginning_with = |values: &[Value]| -> Result<Search<Place>> {
        Ok(Search::Leaf(match index == 0 && values.len() == layout.columns().len() {
            true => Place::Row(layout.prefix_key(values)?.into()),
            false => Place::Entries(index, layout.prefix_span(values)?),
        }))
    };
    match access {
        Access::Search(Probe::Union(paths)) => each(paths).map(Search::Any),
        Access::Search(Probe::Intersection(paths)) => each(paths).map(Search::All),
        Access::Search(Probe::Terms { operator, .. })
            if SIMILARITIES.contains(operator) && similarity_threshold(operator, eval) <= 0.0 =>
        {
            Ok(Search::All(Vec::new()))
        }
        Access::Search(Probe::Terms { part, operator, operand }) => {
            let search = layout.inverted_parts()[*part].search(operator, &operand.eval(&[], eval)?)?;
            search.try_map(&|wanted| Ok(Place::Entries(index, layout.term_span(wanted)?)))
        }
        Access::Search(Probe::List { array }) | Access::PointArray(array) => {
            let Value::Array(array) = array.eval(&[], eval)? else { return Ok(Search::Any(Vec::new())) };
            let values = array.items().filter(|value| !value.is_null()).take(ALTERNATIVES_MAX + 1);
            values.map(|value| beginning_with(std::slice::from_ref(value))).collect::<Result<_>>().map(Search::Any)
        }
        Access::Points(keys) => {
            let keys = keys.iter().filter_map(|exprs| rows::key(exprs.iter(), &[], eval).transpose());
            keys.map(|key| beginning_with(&key?)).collect::<Result<_>>().map(Search::Any)
        }
        Access::Range { prefix, lower, upper } => {
            let span = span(layout, prefix, lower.as_ref(), upper.as_ref(), eval)?.filter(|span| !span.is_empty());
            Ok(span.map_or(Search::Any(Vec::new()), |span| Search::Leaf(Place::Entries(index, span))))
        }
    }
}

/// The primary keys of the rows that may match; `None`: any row may.
fn candidates<'a>(
    scan: &'a Scan,
    search: Search<Place>,
    memory: &'a mut Reservation,
    run: &'a mut Run<'_>,
) -> BoxFuture<'a, Result<Option<BTreeSet<Bytes>>>> {
    Box::pin(async move {
        match search {
            Search::Leaf(Place::Entries(index, span)) => named_in(scan, index, span, memory, run).await,
            Search::Leaf(Place::Row(key)) => {
                run.step().await?;
                memory.add_bytes(key.len() + size_of::<Bytes>())?;
                Ok(Some(BTreeSet::from([key])))
            }
            Search::Any(parts) if parts.len() > ALTERNATIVES_MAX => Ok(None),
            Search::Any(parts) => {
                let (mut union, mut read) = (BTreeSet::new(), 0);
                for part in parts {
                    let Some(found) = candidates(scan, part, memory, run).await? else { return Ok(None) };
                    read += found.len();
                    if read > Probe::ROWS_MAX {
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
    index: usize,
    span: Span,
    memory: &mut Reservation,
    run: &mut Run<'_>,
) -> Result<Option<BTreeSet<Bytes>>> {
    let (mut keys, mut rest) = (Vec::new(), Some(span));
    while let Some(span) = rest {
        if keys.len() >= Probe::ROWS_MAX {
            return Ok(None);
        }
        run.step().await?;
        let page = run.txn.scan(&ScanRequest { span, ..ScanRequest::default() }).await?;
        run.state.scanned += page.scanned;
        for (key, value) in page.rows.iter() {
            run.step().await?;
            memory.add_bytes(key.len() + size_of::<Bytes>())?;
            keys.push(rows::primary_key(&scan.layouts, index, key, value)?);
        }
        rest = page.resume;
    }
    Ok(Some(keys.into_iter().collect()))
}
