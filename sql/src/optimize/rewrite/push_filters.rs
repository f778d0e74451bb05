//! Conditions move down to where the rows come from. Outer joins whose padded rows a condition would drop become inner.

use std::mem;

use super::substitution::{Definitions, renaming};
use crate::{
    error::Result,
    expr::{
        Expr, Ids, RoutineCall, VariableId,
        predicates::{combine, equality, parts, rejects_null, split},
    },
    interrupt,
    optimize::access::cannot_fail,
    plan::{
        ApplyKind, JoinKind, SetOp, Tree,
        logical::{Apply, Join, Logical, Table, ids},
    },
};

pub(super) fn apply(plan: Logical) -> Result<Logical> {
    push(plan, Vec::new())
}

/// Returns the plan with the conditions applied, as deep as they go.
fn push(mut plan: Logical, conditions: Vec<Expr>) -> Result<Logical> {
    interrupt::check()?;
    if let Logical::Filter { input, predicate } = plan {
        let (fixed, movable) = fixed_and_movable(split(predicate), &[&input]);
        // The inner ones come first: they may keep away rows for which the outer ones fail.
        return Ok(push(*input, [movable, conditions].concat())?.filtered(fixed));
    }
    let Passage { inputs, above } = passage(&mut plan, conditions);
    let mut inputs = inputs.into_iter();
    plan.rewrite_children(&mut |input| push(input, inputs.next().unwrap_or_default()))?;
    Ok(plan.filtered(above))
}

/// Where the conditions on the rows of a node go, apart from those that it takes itself.
struct Passage {
    /// For each of its first inputs.
    inputs: Vec<Vec<Expr>>,
    above: Vec<Expr>,
}

impl Passage {
    fn of_first((down, above): (Vec<Expr>, Vec<Expr>)) -> Passage {
        Passage { inputs: vec![down], above }
    }
}

fn passage(node: &mut Logical, conditions: Vec<Expr>) -> Passage {
    match node {
        Logical::Join(join) => through_join(join, conditions),
        _ if conditions.is_empty() => Passage { inputs: Vec::new(), above: conditions },
        Logical::Table(table) => Passage { inputs: Vec::new(), above: into_table(table, conditions) },
        Logical::Apply(apply) => through_apply(apply, conditions),
        Logical::Project { outputs, .. } => {
            let definitions = Definitions::of(&*outputs);
            let (down, above) = conditions.into_iter().partition(|condition| definitions.can_substitute(condition));
            Passage::of_first((definitions.substituted(down), above))
        }
        Logical::Aggregate { groups, aggregates, .. } => {
            let (down, above) = without(conditions, &aggregates.iter().map(|(id, _)| *id).collect());
            let (keys, definitions) = (groups.iter().map(|(id, _)| *id).collect(), Definitions::of(&*groups));
            // A condition on nothing would leave the row that an aggregation of nothing gives.
            let (down, constant) = down.into_iter().partition(|it| it.reads(&keys) && definitions.can_substitute(it));
            Passage::of_first((definitions.substituted(down), [above, constant].concat()))
        }
        Logical::Sort { .. } | Logical::Distinct(_) => Passage::of_first((conditions, Vec::new())),
        // These keep or drop whole groups of rows.
        Logical::DistinctOn { input, on, .. } => {
            let mut others = input.ids();
            others.retain(|id| !has_column(on, *id));
            Passage::of_first(without(conditions, &others))
        }
        Logical::Window { input, calls } => {
            let mut others: Ids = input.ids().into_iter().chain(calls.iter().map(|(id, _)| *id)).collect();
            others.retain(|id| !calls.iter().all(|(_, call)| has_column(&call.partition_by, *id)));
            Passage::of_first(without(conditions, &others))
        }
        Logical::SetOperation { op: SetOp::Union, sides, columns, .. } => {
            let renamings = sides.iter().map(|side| renaming(columns, &side.columns));
            let inputs = renamings.map(|outputs| Definitions::of(&outputs).substituted(conditions.clone())).collect();
            Passage { inputs, above: Vec::new() }
        }
        // `WHERE state = 'new' AND pg_try_advisory_lock(id)` locks only new rows.
        Logical::ProjectSet { added, .. } | Logical::Sequence { added, .. } => {
            Passage::of_first(without(conditions, &ids(added)))
        }
        Logical::Cte { .. } => Passage { inputs: vec![Vec::new(), conditions], above: Vec::new() },
        _ => Passage { inputs: Vec::new(), above: conditions },
    }
}

/// Adds conditions to the filter of a table, and returns those that cannot be evaluated where its rows lie.
fn into_table(table: &mut Table, conditions: Vec<Expr>) -> Vec<Expr> {
    let key = ids(table.key.as_slice());
    let (down, above): (Vec<Expr>, Vec<Expr>) =
        conditions.into_iter().partition(|condition| !condition.calls_routine() && !condition.reads(&key));
    let mut all: Vec<Expr> = table.filter.take().into_iter().flat_map(split).chain(down).collect();
    // PostgreSQL asks the cheap ones first, and queries rely on it: `10 / n > 5 AND n <> 0`.
    all.sort_by_cached_key(|condition| !cannot_fail(condition));
    table.filter = combine(all);
    above
}

fn through_apply(apply: &mut Apply, conditions: Vec<Expr>) -> Passage {
    let added = ids(apply.added());
    let (down, above) = without(conditions, &added);
    if let ApplyKind::Join { left, .. } = &mut apply.kind {
        *left &= !drops_padded(&above, &added);
    }
    Passage::of_first((down, above))
}

fn through_join(join: &mut Join, mut conditions: Vec<Expr>) -> Passage {
    let (lefts, rights) = (join.left.ids(), join.right.ids());
    let drops = |side| drops_padded(&conditions, side);
    join.kind = match join.kind {
        JoinKind::Left if drops(&rights) => JoinKind::Inner,
        JoinKind::Right if drops(&lefts) => JoinKind::Inner,
        JoinKind::Full => match (drops(&lefts), drops(&rights)) {
            (true, true) => JoinKind::Inner,
            (true, false) => JoinKind::Left,
            (false, true) => JoinKind::Right,
            (false, false) => JoinKind::Full,
        },
        other => other,
    };
    let on = join.on.take().into_iter().flat_map(split).collect();
    let (volatile, mut on) = fixed_and_movable(on, &[&join.left, &join.right]);
    if join.kind == JoinKind::Inner {
        on.append(&mut conditions);
    }
    // From above, past the side whose rows all come out; from the join's own condition, to the side that may lose rows.
    let (left, above) = match join.kind {
        JoinKind::Left | JoinKind::Semi | JoinKind::Anti => without(conditions, &rights),
        _ => (Vec::new(), conditions),
    };
    let (right, above) = match join.kind {
        JoinKind::Right => without(above, &lefts),
        _ => (Vec::new(), above),
    };
    let (to_left, on) = match join.kind {
        JoinKind::Inner | JoinKind::Right | JoinKind::Semi => without(on, &rights),
        _ => (Vec::new(), on),
    };
    let (to_right, on) = match join.kind {
        JoinKind::Inner | JoinKind::Left | JoinKind::Semi | JoinKind::Anti => without(on, &lefts),
        _ => (Vec::new(), on),
    };
    join.on = combine([on, volatile].concat());
    Passage { inputs: vec![[left, to_left].concat(), [right, to_right].concat()], above }
}

/// Whether a condition fails for the rows in which all these columns are NULL.
fn drops_padded(conditions: &[Expr], padded: &Ids) -> bool {
    conditions.iter().any(|condition| rejects_null(condition, &|column| column.reads(padded)))
}

/// Returns the conditions that read none of these columns, and the others.
fn without(conditions: Vec<Expr>, columns: &Ids) -> (Vec<Expr>, Vec<Expr>) {
    conditions.into_iter().partition(|condition| !condition.reads(columns))
}

fn has_column(exprs: &[Expr], id: VariableId) -> bool {
    exprs.iter().any(|expr| expr.as_variable() == Some(id))
}

/// Returns the conditions that are evaluated where they stand, and the others. They are over the columns of `inputs`.
fn fixed_and_movable(conditions: Vec<Expr>, inputs: &[&Logical]) -> (Vec<Expr>, Vec<Expr>) {
    let (mut fixed, mut movable, mut rest) = (Vec::new(), Vec::new(), conditions.into_iter());
    while let Some(condition) = rest.next() {
        let moves = !stays(&condition, inputs) || fixed.is_empty() && guards_key(&condition, rest.as_slice(), inputs);
        if moves { movable.push(condition) } else { fixed.push(condition) }
    }
    (fixed, movable)
}

/// Whether a condition is evaluated where it stands. One with functions of users moves only towards an index that computes one of them.
fn stays(condition: &Expr, inputs: &[&Logical]) -> bool {
    let is_indexed = |call: &RoutineCall| {
        let computes = |expr: &Expr| expr.any_call(&|other| other.oid == call.oid);
        let has_index = |node: &Logical| matches!(node, Logical::Table(table) if table.computed.iter().any(computes));
        inputs.iter().any(|input| input.any(&has_index))
    };
    condition.is_volatile() && !(condition.is_declared_immutable() && condition.any_call(&is_indexed))
}

/// Whether a condition is about one input of the joins, from which a key is computed that may fail, as in `is_number(a.t) AND a.t::int = b.id`:
/// by a `later` condition, or by a join below from the same column. Keys are computed before all conditions of their join.
fn guards_key(condition: &Expr, later: &[Expr], inputs: &[&Logical]) -> bool {
    if condition.is_declared_volatile() {
        return false;
    }
    let mut others = Vec::new();
    inputs.iter().for_each(|input| list_sources(input, &mut others));
    let own: Vec<Ids> = others.extract_if(.., |source| condition.reads(source)).collect();
    let ([own], others) = (&own[..], others.into_iter().flatten().collect()) else { return false };
    let is_key =
        |key: &Expr, other: &Expr| !cannot_fail(key) && key.reads(own) && !key.reads(&others) && other.reads(&others);
    later.iter().filter_map(equality).any(|(a, b)| is_key(a, b) || is_key(b, a))
        || condition.variables().intersection(own).any(|id| inputs.iter().any(|input| feeds_failing_key(input, *id)))
}

/// Lists the columns of each input of a tree of joins.
fn list_sources(plan: &Logical, sources: &mut Vec<Ids>) {
    match plan {
        Logical::Join(_) => plan.for_each_child(&mut |side, _| list_sources(side, sources)),
        other => sources.push(other.ids()),
    }
}

/// Whether a join within `plan` compares something that may fail and reads this column.
fn feeds_failing_key(plan: &Logical, id: VariableId) -> bool {
    match plan {
        Logical::Join(join) => {
            let mut operands = join.on.iter().flat_map(parts).filter_map(equality).flat_map(<[&Expr; 2]>::from);
            operands.any(|operand| !cannot_fail(operand) && operand.variables().contains(&id))
                || [&join.left, &join.right].into_iter().any(|side| feeds_failing_key(side, id))
        }
        Logical::Project { input, outputs } => {
            let source = outputs.iter().find(|(own, _)| *own == id).and_then(|(_, expr)| expr.as_variable());
            source.is_some_and(|source| feeds_failing_key(input, source))
        }
        _ => false,
    }
}

/// Applies conditions to a plan in its place.
pub(super) fn restrict(plan: &mut Logical, conditions: Vec<Expr>) -> Result<()> {
    *plan = apply(mem::take(plan).filtered(conditions))?;
    Ok(())
}
