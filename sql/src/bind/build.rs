//! Building blocks of expressions that need no names: comparisons of rows, literals, common types.

use super::collect::Marker;
use crate::{
    error::{Result, SqlError, SqlState},
    expr::{Expr, cast, function},
    types::{DataType, Value, convert::CastContext},
};

/// The two ends of an operand of OVERLAPS, whose second field may be a length.
fn period(mut fields: Vec<Expr>) -> Result<Vec<Expr>> {
    if let [start, end] = &mut fields[..]
        && end.ty() == DataType::INTERVAL
    {
        check_copies(start, 2)?;
        *end = function::operator("+", Some(start.clone()), end.clone())?;
    }
    Ok(fields)
}

/// An operator between two values or two rows.
pub(super) fn compare(name: &str, left: Expr, right: Expr) -> Result<Expr> {
    let (left, right) = match (left, right) {
        (Expr::Row { fields: left, .. }, Expr::Row { fields: right, .. }) => (left, right),
        (left, right) => return function::operator(name, Some(settle_fields(left)?), settle_fields(right)?),
    };
    same_length(&left, &right)?;
    match name {
        "=" | "<>" | "!=" => {
            let tests: Result<Vec<Expr>> =
                left.into_iter().zip(right).map(|(left, right)| compare(name, left, right)).collect();
            Ok(if name == "=" { Expr::And(tests?) } else { Expr::Or(tests?) })
        }
        "<" | "<=" | ">" | ">=" => row_order(name, &left, &right),
        "OVERLAPS" => function::call("overlaps", None, [period(left)?, period(right)?].concat()),
        _ => Err(SqlError::unsupported(format!("operator {name} between rows"))),
    }
}

/// `IS [NOT] DISTINCT FROM` between two values, or field by field between two rows.
pub(super) fn distinct(left: Expr, right: Expr, negated: bool) -> Result<Expr> {
    let (left, right) = match (left, right) {
        (Expr::Row { fields: left, .. }, Expr::Row { fields: right, .. }) => (left, right),
        (left, right) => return function::distinct_from(settle_fields(left)?, settle_fields(right)?, negated),
    };
    same_length(&left, &right)?;
    let tests = left.into_iter().zip(right).map(|(left, right)| distinct(left, right, negated));
    let tests = tests.collect::<Result<Vec<Expr>>>()?;
    Ok(if negated { Expr::And(tests) } else { Expr::Or(tests) })
}

fn same_length(left: &[Expr], right: &[Expr]) -> Result<()> {
    if left.len() == right.len() {
        return Ok(());
    }
    Err(SqlError::new(SqlState::SYNTAX_ERROR, "unequal number of entries in row expressions"))
}

/// Text where the type of a field is still unknown.
fn settle_fields(expr: Expr) -> Result<Expr> {
    match expr {
        Expr::Row { fields, .. } => {
            fields.into_iter().map(|field| settle(settle_fields(field)?)).collect::<Result<_>>().map(Expr::row)
        }
        other => Ok(other),
    }
}

/// What the copies of an operand may have together.
const COPIED_PARTS_MAX: usize = 1_000_000;

/// Refuses to write an operand so many times: where such forms stand within each other the whole grows without limit.
pub(super) fn check_copies(operand: &Expr, times: usize) -> Result<()> {
    let mut parts = 0usize;
    operand.walk(&mut |_| parts += 1);
    if parts.saturating_mul(times) > COPIED_PARTS_MAX { Err(SqlError::too_deep()) } else { Ok(()) }
}

/// Returns the expression that `build` makes of so many `copies` of an operand. A volatile one is still evaluated once.
pub(super) fn with_operand(operand: Expr, copies: usize, build: impl FnOnce(Expr) -> Result<Expr>) -> Result<Expr> {
    if !operand.is_declared_volatile() {
        return check_copies(&operand, copies).and_then(|()| build(operand));
    }
    let body = Box::new(build(Expr::Operand { ty: operand.ty() })?);
    Ok(Expr::Let { operand: Box::new(operand), body })
}

/// `(a, b) < (c, d)` is `a < c OR (a = c AND b < d)`.
fn row_order(name: &str, left: &[Expr], right: &[Expr]) -> Result<Expr> {
    let strict = &name[..1];
    let (Some((a, left)), Some((b, right))) = (left.split_first(), right.split_first()) else {
        return Ok(Expr::boolean(name.len() == 2));
    };
    if left.is_empty() {
        return compare(name, a.clone(), b.clone());
    }
    check_copies(a, 2)?;
    check_copies(b, 2)?;
    let first = compare(strict, a.clone(), b.clone())?;
    let tie = compare("=", a.clone(), b.clone())?;
    Ok(Expr::Or(vec![first, Expr::And(vec![tie, row_order(name, left, right)?])]))
}

pub(super) fn negate(expr: Expr, negated: bool) -> Expr {
    if negated { Expr::Not(Box::new(expr)) } else { expr }
}

pub(super) fn text(value: &str) -> Expr {
    Expr::constant(Value::text(value), DataType::TEXT)
}

pub(super) fn unknown_text(value: &str) -> Result<Expr> {
    if value.contains('\0') {
        return Err(SqlError::new(
            SqlState::CHARACTER_NOT_IN_REPERTOIRE,
            "invalid byte sequence for encoding \"UTF8\": 0x00",
        ));
    }
    Ok(Expr::constant(Value::text(value), DataType::UNKNOWN))
}

/// `B'101'` or `X'1F'`.
pub(super) fn bit_string(radix: char, digits: &str) -> Result<Expr> {
    cast::coerce(unknown_text(&format!("{radix}{digits}"))?, DataType::BIT, -1, CastContext::Explicit)
}

/// A numeric literal: the smallest of integer, bigint and numeric that holds it.
pub(super) fn number(digits: &str) -> Result<Expr> {
    let plain = digits.replace('_', "");
    if let Ok(value) = plain.parse::<i64>() {
        return Ok(match i32::try_from(value) {
            Ok(small) => Expr::constant(Value::Int4(small), DataType::INT4),
            Err(_) => Expr::constant(Value::Int8(value), DataType::INT8),
        });
    }
    cast::coerce(unknown_text(&plain)?, DataType::NUMERIC, -1, CastContext::Explicit)
}

/// Text where the type is still unknown.
pub(super) fn settle(expr: Expr) -> Result<Expr> {
    match expr.ty() {
        DataType::UNKNOWN => cast::coerce(expr, DataType::TEXT, -1, CastContext::Implicit),
        _ => Ok(expr),
    }
}

/// Makes expressions one type, by PostgreSQL's rules for UNION, CASE and the like.
pub(super) fn unify(what: &str, exprs: Vec<Expr>) -> Result<(Vec<Expr>, DataType)> {
    let types: Vec<DataType> = exprs.iter().map(Expr::ty).collect();
    let ty = common(what, &types)?;
    let exprs: Result<Vec<Expr>> =
        exprs.into_iter().map(|expr| cast::coerce(expr, ty, -1, CastContext::Implicit)).collect();
    Ok((exprs?, ty))
}

/// The common type, or an error that names the construct.
pub(super) fn common(what: &str, types: &[DataType]) -> Result<DataType> {
    let known: Vec<DataType> = types.iter().copied().filter(|ty| *ty != DataType::UNKNOWN).collect();
    match known.first() {
        None => Ok(DataType::TEXT),
        Some(first) => cast::common_type(&known).map_err(|_| {
            let other = known.iter().find(|ty| cast::common_type(&[*first, **ty]).is_err()).unwrap_or(first);
            let message = format!("{what} types {first} and {other} cannot be matched");
            SqlError::new(SqlState::DATATYPE_MISMATCH, message)
        }),
    }
}

/// The slot that stands for a marker.
pub(super) fn marked(marker: Marker, ty: DataType) -> Expr {
    Expr::Column { slot: marker.slot(), ty }
}
