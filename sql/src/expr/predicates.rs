//! Helpers on conditions.

use super::{Expr, function};
use crate::types::DataType;

/// The parts of a conjunction.
pub(crate) fn split(expr: Expr) -> Vec<Expr> {
    match expr {
        Expr::And(parts) => parts.into_iter().flat_map(split).collect(),
        Expr::Const { value: crate::types::Value::Bool(true), .. } => Vec::new(),
        other => vec![other],
    }
}

/// As [`split`], by reference, for a conjunction that folding has flattened.
pub(crate) fn parts(condition: &Expr) -> &[Expr] {
    match condition {
        Expr::And(parts) => parts,
        other => std::slice::from_ref(other),
    }
}

/// Their conjunction; `None` of nothing.
pub(crate) fn combine(parts: Vec<Expr>) -> Option<Expr> {
    (!parts.is_empty()).then(|| conjunction(parts.into_iter()))
}

/// Whether the expression is NULL or false whenever the columns that pass the test are all NULL: then a filter on it drops the
/// rows that an outer join has padded.
pub(crate) fn rejects_null(expr: &Expr, is_padded: &dyn Fn(&Expr) -> bool) -> bool {
    match expr {
        Expr::Not(inner) => is_null_on_null(inner, is_padded),
        Expr::And(parts) => parts.iter().any(|part| rejects_null(part, is_padded)),
        Expr::Or(parts) => parts.iter().all(|part| rejects_null(part, is_padded)),
        Expr::IsBool { expr, .. } => is_null_on_null(expr, is_padded),
        // With an empty array the answer is not NULL: false for ANY, true for ALL.
        Expr::ArrayCompare { left, all: false, .. } => is_null_on_null(left, is_padded),
        other => is_null_on_null(other, is_padded),
    }
}

fn is_null_on_null(expr: &Expr, is_padded: &dyn Fn(&Expr) -> bool) -> bool {
    match expr {
        Expr::Column { .. } | Expr::Variable(_) => is_padded(expr),
        Expr::Call { function, args, .. } => {
            function::get(*function).strict && args.iter().any(|arg| is_null_on_null(arg, is_padded))
        }
        Expr::Cast { expr, .. } => is_null_on_null(expr, is_padded),
        Expr::Not(inner) => is_null_on_null(inner, is_padded),
        Expr::InList { left, .. } => is_null_on_null(left, is_padded),
        Expr::And(parts) | Expr::Or(parts) => parts.iter().all(|part| is_null_on_null(part, is_padded)),
        _ => false,
    }
}

/// `left = right`, as the sides of a comparison by the equality operator.
pub(crate) fn equality(expr: &Expr) -> Option<(&Expr, &Expr)> {
    comparison(expr).and_then(|(name, left, right)| (name == "=").then_some((left, right)))
}

/// A call of a comparison operator.
pub(crate) fn comparison(expr: &Expr) -> Option<(&'static str, &Expr, &Expr)> {
    let Expr::Call { function, args, .. } = expr else { return None };
    let function = function::get(*function);
    let [left, right] = &args[..] else { return None };
    let known = function.operator && matches!(function.name, "=" | "<" | "<=" | ">" | ">=");
    known.then_some((function.name, left, right))
}

/// Whether an expression looks at nothing of the current row. It may look at rows of enclosing levels.
pub(crate) fn is_fixed(expr: &Expr) -> bool {
    !expr.is_volatile() && is_fixed_for_scan(expr)
}

/// As [`is_fixed`]; it may call functions of users that are not VOLATILE, which a scan does when it begins.
pub(crate) fn is_fixed_for_scan(expr: &Expr) -> bool {
    !expr.is_declared_volatile() && !expr.any(&mut |part| matches!(part, Expr::Column { .. } | Expr::Variable(_)))
}

/// All must hold; nested conjunctions are flattened, none is true.
pub(crate) fn conjunction(parts: impl Iterator<Item = Expr>) -> Expr {
    let mut flat = Vec::new();
    for part in parts {
        match part {
            Expr::And(inner) => flat.extend(inner),
            other => flat.push(other),
        }
    }
    match flat.len() {
        0 => Expr::boolean(true),
        1 => flat.remove(0),
        _ => Expr::And(flat),
    }
}

/// `a = b` with `a` over the first `width` columns and `b` over the others (or the other way round), each in its own side's slots.
pub(crate) fn equality_sides(condition: &Expr, width: usize) -> Option<(Expr, Expr)> {
    let (a, b) = &hashable_sides(condition)?;
    let (on_a, on_b) = (a.columns(), b.columns());
    let left = |slots: &[usize]| !slots.is_empty() && slots.iter().all(|slot| *slot < width);
    let right = |slots: &[usize]| !slots.is_empty() && slots.iter().all(|slot| *slot >= width);
    let lowered = |expr: &Expr| {
        expr.clone().transform(&mut |part| match part {
            Expr::Column { slot, ty } => Expr::Column { slot: slot - width, ty },
            other => other,
        })
    };
    if left(&on_a) && right(&on_b) {
        Some((a.clone(), lowered(b)))
    } else if left(&on_b) && right(&on_a) {
        Some((b.clone(), lowered(a)))
    } else {
        None
    }
}

/// Returns the sides of an equality that is not volatile, such that they have equal values where it holds.
pub(crate) fn hashable_sides(condition: &Expr) -> Option<(Expr, Expr)> {
    comparable_sides(condition).filter(|_| !condition.is_volatile())
}

/// As [`hashable_sides`], of an equality with functions of users that are not VOLATILE.
pub(crate) fn called_sides(condition: &Expr) -> Option<(Expr, Expr)> {
    comparable_sides(condition).filter(|_| condition.calls_routine() && !condition.is_declared_volatile())
}

fn comparable_sides(condition: &Expr) -> Option<(Expr, Expr)> {
    let (a, b) = equality(condition)?;
    Some((in_common_zone(a.clone(), b.ty()), in_common_zone(b.clone(), a.ty())))
}

/// Casts a date or timestamp that is compared with a `timestamptz`, so that equal moments are equal values.
pub(crate) fn in_common_zone(operand: Expr, other: DataType) -> Expr {
    match (operand.ty(), other) {
        (DataType::DATE | DataType::TIMESTAMP, DataType::TIMESTAMPTZ) => {
            Expr::Cast { expr: Box::new(operand), to: other, typmod: -1, explicit: false }
        }
        _ => operand,
    }
}
