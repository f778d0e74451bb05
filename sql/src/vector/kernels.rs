//! Arithmetic and comparisons as loops over plain numbers. A kernel never fails: where it meets another form of vector, another
//! function, an overflow or a zero divisor it gives up, and the evaluator finds the error or the larger number.

use std::{borrow::Cow, sync::Arc};

use super::{Chunk, Numbers, Unit, Vector, positions_where};
use crate::{
    expr::{EvalContext, Expr, function, predicates},
    types::DataType,
};

/// Kernels call themselves for their operands, so deeper expressions are left to the evaluator.
const LEVELS_MAX: usize = 16;
/// The greatest scale that leaves an `i64` a digit before the point.
const SCALE_MAX: u16 = 18;

/// Returns the values of an expression, if kernels can compute them.
pub(super) fn values(expr: &Expr, chunk: &Chunk, context: &EvalContext) -> Option<Arc<Vector>> {
    match expr {
        Expr::Column { slot, .. } => chunk.columns().get(*slot).cloned(),
        _ => Some(Arc::new(Vector::Numbers(numbers(expr, chunk, context, LEVELS_MAX)?.into_owned()))),
    }
}

/// Returns the rows for which a comparison holds, if kernels can tell.
pub(super) fn selection(condition: &Expr, chunk: &Chunk, context: &EvalContext) -> Option<Vec<u32>> {
    let (operator, left, right) = predicates::comparison(condition)?;
    let (a, b) = aligned(numbers(left, chunk, context, LEVELS_MAX)?, numbers(right, chunk, context, LEVELS_MAX)?)?;
    let [less, equal, greater] = ['<', '=', '>'].map(|sign| operator.contains(sign));
    let holds = |(a, b): (i64, i64)| (less & (a < b)) | (equal & (a == b)) | (greater & (a > b));
    Some(positions_where(chunk.len(), |at| a.get(at).zip(b.get(at)).is_some_and(holds)))
}

fn numbers<'c>(expr: &Expr, chunk: &'c Chunk, context: &EvalContext, levels: usize) -> Option<Cow<'c, Numbers>> {
    let operand = |expr| numbers(expr, chunk, context, levels.checked_sub(1)?);
    let computed = match expr {
        Expr::Column { slot, .. } => {
            let Vector::Numbers(numbers) = &**chunk.columns().get(*slot)? else { return None };
            return Some(Cow::Borrowed(numbers));
        }
        Expr::Const { .. } | Expr::Parameter { .. } | Expr::Outer { .. } => {
            let (unit, number) = Unit::of(&*expr.eval_ref(&[], context).ok()?)?;
            Numbers { unit, numbers: vec![number; chunk.len()], nulls: Vec::new() }
        }
        Expr::Cast { expr, to, typmod: -1, .. } => {
            let unit = if *to == DataType::NUMERIC { Unit::Numeric { scale: 0 } } else { integer_unit(*to)? };
            let integers = operand(expr).filter(|numbers| numbers.unit.is_integer())?;
            within_range(Numbers { unit, ..integers.into_owned() })?
        }
        Expr::Call { function, args, ty } => {
            let (function, [left, right]) = (function::get(*function), &args[..]) else { return None };
            let is_known = function.operator && matches!(function.name, "+" | "-" | "*" | "/" | "%");
            is_known.then(|| arithmetic(function.name, operand(left)?, operand(right)?, *ty))??
        }
        _ => return None,
    };
    Some(Cow::Owned(computed))
}

fn arithmetic(operator: &str, a: Cow<'_, Numbers>, b: Cow<'_, Numbers>, ty: DataType) -> Option<Numbers> {
    let (a, b, unit) = match (a.unit, b.unit, operator) {
        (Unit::Numeric { scale: s }, Unit::Numeric { scale: t }, "*") => {
            (a, b, Unit::Numeric { scale: s.checked_add(t).filter(|scale| *scale <= SCALE_MAX)? })
        }
        (Unit::Numeric { scale: s }, Unit::Numeric { scale: t }, "+" | "-") => {
            let (a, b) = aligned(a, b)?;
            (a, b, Unit::Numeric { scale: s.max(t) })
        }
        (left, right, _) if left.is_integer() && right.is_integer() => (a, b, integer_unit(ty)?),
        _ => return None,
    };
    let numbers = match operator {
        "+" => combine(&a.numbers, &b.numbers, i64::checked_add),
        "-" => combine(&a.numbers, &b.numbers, i64::checked_sub),
        "*" => combine(&a.numbers, &b.numbers, i64::checked_mul),
        "/" => combine(&a.numbers, &b.numbers, i64::checked_div),
        _ => combine(&a.numbers, &b.numbers, i64::checked_rem),
    }?;
    let nulls = (0..a.nulls.len().max(b.nulls.len())).map(|at| a.get(at).and(b.get(at)).is_none()).collect();
    within_range(Numbers { unit, numbers, nulls })
}

#[inline(always)]
fn combine(a: &[i64], b: &[i64], operation: impl Fn(i64, i64) -> Option<i64>) -> Option<Vec<i64>> {
    let mut has_failed = false;
    let result = |(a, b): (&i64, &i64)| {
        let result = operation(*a, *b);
        has_failed |= result.is_none();
        result.unwrap_or(0)
    };
    let results = a.iter().zip(b).map(result).collect();
    (!has_failed).then_some(results)
}

/// Returns both operands such that equal numbers are equal values.
fn aligned<'c>(a: Cow<'c, Numbers>, b: Cow<'c, Numbers>) -> Option<(Cow<'c, Numbers>, Cow<'c, Numbers>)> {
    let rescaled = |own: &Numbers, by: u16, unit| {
        let factors = vec![10_i64.checked_pow(by.into())?; own.numbers.len()];
        let numbers = combine(&own.numbers, &factors, i64::checked_mul)?;
        Some(Cow::Owned(Numbers { unit, numbers, nulls: own.nulls.clone() }))
    };
    match (a.unit, b.unit) {
        (left, right) if left == right || left.is_integer() && right.is_integer() => Some((a, b)),
        (Unit::Numeric { scale: s }, Unit::Numeric { scale: t }) if s < t => Some((rescaled(&a, t - s, b.unit)?, b)),
        (Unit::Numeric { scale: s }, Unit::Numeric { scale: t }) => rescaled(&b, s - t, a.unit).map(|b| (a, b)),
        _ => None,
    }
}

fn integer_unit(ty: DataType) -> Option<Unit> {
    match ty {
        DataType::INT2 => Some(Unit::Int2),
        DataType::INT4 => Some(Unit::Int4),
        DataType::INT8 => Some(Unit::Int8),
        _ => None,
    }
}

fn within_range(own: Numbers) -> Option<Numbers> {
    let fits = match own.unit {
        Unit::Int2 => own.numbers.iter().all(|number| i16::try_from(*number).is_ok()),
        Unit::Int4 => own.numbers.iter().all(|number| i32::try_from(*number).is_ok()),
        _ => true,
    };
    fits.then_some(own)
}
