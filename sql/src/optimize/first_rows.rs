//! Joins below a small LIMIT. A hash join reads all of one table before its first row, and a sort all of both. Here one table is read
//! only as far as needed, in the wanted order, and the others are looked up. That needs statistics.

use super::{
    Methods,
    access::{self, Reading, column},
    cost, estimate, limits,
    lookup_join::{self, Estimated, Found, Lookups, estimated},
};
use crate::{
    error::Result,
    expr::Expr,
    plan::{Join, JoinKind, Plan, Scan, SortKey, Tree},
    types::{DataType, Value},
};

/// So many times the wanted rows are paid for, since those that find a partner may be fewer than expected, or come late.
pub(super) const CAUTION: f64 = 10.0;
/// Rows that are read and looked up at a time, at least.
pub(super) const FIRST_ROWS_MIN: usize = 16;
/// What a count is taken for that is a parameter: a page of a list.
const PARAMETER_ROWS: i64 = 100;

pub(super) fn apply(plan: Plan, methods: Methods) -> Result<Plan> {
    plan.bottom_up(&mut |mut plan| {
        if let Some((input, wanted)) = wanted(&mut plan)
            && methods.may_look_up()
            && input.any(&|node| matches!(node, Plan::Join(_)))
            && let Some(cheaper) =
                cheaper(input, Pipelines { first_rows: wanted.max(FIRST_ROWS_MIN), methods }, wanted)?
        {
            *input = cheaper;
        }
        Ok(plan)
    })
}

/// Returns the input of a LIMIT, and how many of its rows are expected to be asked for.
pub(super) fn wanted(plan: &mut Plan) -> Option<(&mut Plan, usize)> {
    let Plan::Limit { input, limit: Some(limit), offset, .. } = plan else { return None };
    Some((input, count(limit)? + offset.as_ref().map_or(Some(0), count)?))
}

/// Evaluates a count, with each parameter taken for [`PARAMETER_ROWS`].
fn count(expr: &Expr) -> Option<usize> {
    let mut expr = expr.clone();
    expr.walk_mut(&mut |part| {
        if let Expr::Parameter { ty: to, .. } = *part {
            let rows = Box::new(Expr::constant(Value::Int8(PARAMETER_ROWS), DataType::INT8));
            *part = Expr::Cast { expr: rows, to, typmod: -1, explicit: true };
        }
    });
    let Expr::Const { value: Value::Int8(count), .. } = expr.fold() else { return None };
    u32::try_from(count).ok().map(|count| count as usize)
}

/// Returns a plan that gives the first `wanted` rows for less than the one that the other rules would make.
fn cheaper(plan: &Plan, pipelines: Pipelines, wanted: usize) -> Result<Option<Plan>> {
    let (candidates, methods) = (pipelines.of(plan, &[]), pipelines.methods);
    if candidates.is_empty() {
        return Ok(None);
    }
    let share = (CAUTION * wanted as f64 / estimate::rows(plan).max(1.0)).min(1.0);
    let cost = |plan: Plan| Ok(cost::of(&limits::apply(plan, methods)?).0.of_first(share));
    let usual: Result<f64> = cost(lookup_join::apply(plan.clone(), methods)?);
    let mut best = (usual?, None);
    for (candidate, _) in candidates.into_iter().filter(|_| share < 1.0) {
        let cost = cost(candidate.clone())?;
        if cost < best.0 {
            best = (cost, Some(candidate));
        }
    }
    Ok(best.1)
}

/// Makes plans of one scan and lookups.
#[derive(Clone, Copy)]
struct Pipelines {
    first_rows: usize,
    methods: Methods,
}

impl Pipelines {
    /// Returns those with the rows of `plan`, in the order of `keys`: two at most. A sort stays; it is for `limits` to remove.
    fn of(self, plan: &Plan, keys: &[SortKey]) -> Vec<Estimated> {
        let above = |inputs: Vec<Estimated>, node: &dyn Fn(Box<Plan>) -> Plan| -> Vec<Estimated> {
            inputs.into_iter().map(|(input, estimate)| estimated(node(Box::new(input)), vec![estimate])).collect()
        };
        match plan {
            Plan::Scan(scan) => Vec::from_iter(self.outermost(scan, keys)),
            Plan::Sort { input, keys: own, limit: None } if keys.is_empty() => {
                above(self.of(input, own), &|input| Plan::Sort { input, keys: own.clone(), limit: None })
            }
            Plan::Project { input, expressions } => {
                let Some(keys) = limits::keys_below(keys, expressions) else { return Vec::new() };
                above(self.of(input, &keys), &|input| Plan::Project { input, expressions: expressions.clone() })
            }
            // The rows of an anti join are the exceptions, of which there may be none at all.
            Plan::Join(join) if join.kind != JoinKind::Anti && !join.keys.is_empty() => {
                [false, true].into_iter().flat_map(|is_turned| self.joined(join, is_turned, keys)).collect()
            }
            _ => Vec::new(),
        }
    }

    fn outermost(self, scan: &Scan, keys: &[SortKey]) -> Option<Estimated> {
        let mut scan = Some(scan).filter(|scan| scan.statistics.is_some())?.clone();
        access::choose(&mut scan, Vec::new(), Reading::First, self.methods);
        scan.first_rows = Some(self.first_rows);
        let is_ordered = keys.is_empty() || limits::order_by_index(&mut scan, keys);
        is_ordered.then(|| estimated(Plan::Scan(Box::new(scan)), Vec::new()))
    }

    /// `is_turned`: the left side is looked up.
    fn joined(self, join: &Join, is_turned: bool, keys: &[SortKey]) -> Vec<Estimated> {
        let (outer, inner) = if is_turned { (&join.right, &join.left) } else { (&join.left, &join.right) };
        let is_analysed = matches!(inner, Plan::Scan(scan) if scan.statistics.is_some());
        if !is_analysed || is_turned && join.kind != JoinKind::Inner {
            return Vec::new();
        }
        let (columns, start) = (outer.columns(), if is_turned { inner.width() } else { 0 });
        let of_outer = |key: &SortKey| {
            let expr = columns.get(column(&key.expr)?.0.checked_sub(start)?)?.clone();
            Some(SortKey { expr, ..*key })
        };
        let Some(keys) = keys.iter().map(of_outer).collect::<Option<Vec<_>>>() else { return Vec::new() };
        let looked_up = |(outer, estimate): Estimated| {
            let (left, right) = if is_turned { (inner.clone(), outer) } else { (outer, inner.clone()) };
            let join = Join::new(join.kind, left, right, join.on.clone()).with_keys(join.keys.clone());
            let table = Lookups::of(inner)?;
            let found = if is_turned { table.into_left_of(&join) } else { table.into_right_of(&join) };
            let found = found.filter(Found::has_few_partners)?.beginning_with(self.first_rows);
            Some(if is_turned {
                lookup_join::turned(join, estimate, found)
            } else {
                lookup_join::lookup(join, estimate, found)
            })
        };
        self.of(outer, &keys).into_iter().filter_map(looked_up).collect()
    }
}
