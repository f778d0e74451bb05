//! GROUPING SETS, ROLLUP and CUBE: the same rows are grouped in several ways.

use sqlparser::ast;

use super::{Binder, NODES_MAX, rollup::Source, shift_columns};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::{Expr, aggregate::AggregateCall, function},
    plan::{Plan, SetOp},
    types::{DataType, Value},
};

/// As many elements as PostgreSQL allows.
const CUBE_MAX: usize = 12;

/// GROUP BY, resolved.
#[derive(Default)]
pub(super) struct GroupBy {
    pub keys: Vec<Expr>,
    /// For each key, the item of the select list that it is. Two items with one expression are two keys, where sets tell them apart.
    pub items: Vec<Option<usize>>,
    /// Places of the keys that each set groups by; no sets: all keys.
    pub sets: Vec<Vec<usize>>,
}

/// Returns whether it is `GROUP BY DISTINCT`, and the items behind that word.
pub(super) fn quantified(items: &[ast::Expr]) -> (bool, &[ast::Expr]) {
    let is_mark = |name: &ast::ObjectName| {
        super::scope::qualified(name).is_ok_and(|(_, name)| name == crate::parse::DISTINCT_SETS)
    };
    match items {
        [ast::Expr::Function(call), rest @ ..] if is_mark(&call.name) => (true, rest),
        _ => (false, items),
    }
}

pub(super) fn is_of_sets(item: &ast::Expr) -> bool {
    matches!(item, ast::Expr::GroupingSets(_) | ast::Expr::Cube(_) | ast::Expr::Rollup(_))
}

/// The lists of which an item of GROUP BY stands for each in turn.
pub(super) fn alternatives(item: &ast::Expr) -> Result<Vec<Vec<&ast::Expr>>> {
    Ok(match item {
        ast::Expr::GroupingSets(sets) => sets.iter().map(|set| of_set(set)).collect::<Result<Vec<_>>>()?.concat(),
        ast::Expr::Rollup(parts) => rollup(&Vec::from_iter(parts.iter().map(Vec::as_slice))),
        ast::Expr::Cube(parts) => cube(&Vec::from_iter(parts.iter().map(Vec::as_slice)))?,
        ast::Expr::Tuple(parts) if parts.is_empty() => vec![Vec::new()],
        plain => vec![vec![plain]],
    })
}

/// Within GROUPING SETS the parser takes ROLLUP and CUBE for calls.
fn of_set(set: &[ast::Expr]) -> Result<Vec<Vec<&ast::Expr>>> {
    let parts =
        |call| super::call::plain_args(call).map(|args| Vec::from_iter(args.into_iter().map(std::slice::from_ref)));
    match set {
        [ast::Expr::Function(call)] if call.name.to_string().eq_ignore_ascii_case("rollup") => {
            Ok(rollup(&parts(call)?))
        }
        [ast::Expr::Function(call)] if call.name.to_string().eq_ignore_ascii_case("cube") => cube(&parts(call)?),
        _ => Ok(vec![set.iter().collect()]),
    }
}

fn rollup<'e>(parts: &[&'e [ast::Expr]]) -> Vec<Vec<&'e ast::Expr>> {
    (0..=parts.len()).rev().map(|count| parts[..count].iter().copied().flatten().collect()).collect()
}

fn cube<'e>(parts: &[&'e [ast::Expr]]) -> Result<Vec<Vec<&'e ast::Expr>>> {
    if parts.len() > CUBE_MAX {
        return Err(SqlError::new(SqlState("54011"), format!("CUBE is limited to {CUBE_MAX} elements")));
    }
    let chosen = |mask: usize| {
        let parts = parts.iter().enumerate().filter(|(place, _)| mask & (1 << place) != 0);
        parts.flat_map(|(_, part)| *part).collect()
    };
    Ok((0..1usize << parts.len()).rev().map(chosen).collect())
}

/// Each of these sets with each of those.
pub(super) fn product(sets: &[Vec<usize>], more: &[Vec<usize>]) -> Result<Vec<Vec<usize>>> {
    // Each makes the plan one level deeper.
    if sets.len() * more.len() > NODES_MAX {
        return Err(SqlError::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "too many grouping sets present"));
    }
    let both = |set: &Vec<usize>, other: &Vec<usize>| {
        let mut both = set.clone();
        both.extend(other.iter().filter(|place| !set.contains(place)));
        both
    };
    Ok(sets.iter().flat_map(|set| more.iter().map(move |other| both(set, other))).collect())
}

/// The places of the keys that a call of GROUPING asks about; `None` for any other aggregate.
pub(super) fn asked(call: &AggregateCall, keys: &[Expr]) -> Result<Option<Vec<usize>>> {
    if function::get(call.function).name != "grouping" {
        return Ok(None);
    }
    if call.args.len() > 31 {
        return Err(SqlError::new(SqlState("54023"), "GROUPING must have fewer than 32 arguments"));
    }
    let place = |arg: &Expr| {
        keys.iter().position(|key| key == arg).ok_or_else(|| {
            let message = "arguments to GROUPING must be grouping expressions of the associated query level";
            SqlError::new(SqlState::GROUPING_ERROR, message)
        })
    };
    call.args.iter().map(place).collect::<Result<_>>().map(Some)
}

impl Binder<'_> {
    /// The rows of one aggregation for each set, all in the same columns: the keys, then the aggregates. What they are made from is
    /// computed once.
    pub(super) fn aggregate_sets(
        &self,
        plan: Plan,
        by: &GroupBy,
        aggregates: &[AggregateCall],
        asked: &[Option<Vec<usize>>],
    ) -> Plan {
        let all = [(0..by.keys.len()).collect()];
        let sets: &[Vec<usize>] = if by.sets.is_empty() { &all } else { &by.sets };
        let is_computed = |(call, asked): (&AggregateCall, &Option<Vec<usize>>)| asked.is_none().then(|| call.clone());
        let computed: Vec<AggregateCall> = aggregates.iter().zip(asked).filter_map(is_computed).collect();
        let Source { plan, keys, calls, values } = Source::new(plan, by, computed);
        let (id, name, types) = (self.new_cte(), "grouping sets".to_owned(), plan.types());
        let one = |set: &Vec<usize>| {
            let key = |(place, key): (usize, &Expr)| match set.iter().position(|own| *own == place) {
                Some(slot) => Expr::Column { slot, ty: key.ty() },
                None => Expr::null(key.ty()),
            };
            let mut expressions: Vec<Expr> = by.keys.iter().enumerate().map(key).collect();
            let mut values = values.iter().cloned();
            for asked in asked {
                expressions.extend(match asked {
                    Some(asked) => {
                        let mask = asked.iter().fold(0, |mask, key| mask << 1 | i32::from(!set.contains(key)));
                        Some(Expr::constant(Value::Int4(mask), DataType::INT4))
                    }
                    None => values.next().map(|mut value| {
                        shift_columns(&mut value, set.len());
                        value
                    }),
                });
            }
            let input = Box::new(Plan::CteScan { id, name: name.clone(), types: types.clone() });
            let groups = set.iter().map(|place| keys[*place].clone()).collect();
            let input = Box::new(Plan::Aggregate { input, groups, aggregates: calls.clone() });
            Plan::Project { input, expressions }
        };
        let union = |left, right| Plan::SetOperation {
            op: SetOp::Union,
            all: true,
            left: Box::new(left),
            right: Box::new(right),
        };
        let input = sets.iter().map(one).reduce(union).unwrap_or_else(Plan::one_row);
        Plan::Cte { id, name, definition: plan.into(), is_lazy: false, input: Box::new(input) }
    }
}
