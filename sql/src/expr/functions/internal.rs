//! Calls that only the binder makes. No statement can spell their names.

use crate::{
    error::{Result, SqlError, SqlState},
    expr::{
        Expr, cast,
        function::{self, Body, Call, Registry},
    },
    types::{DataType, Value, convert::CastContext},
};

pub(super) fn register(registry: &mut Registry) {
    registry.add("<current row>(text, oid, text) record", Body::Three(find_current_row)).null_aware().stable().local();
    registry.add("<variadic call>(int8, variadic any) any", Body::Many(spread)).null_aware().stable();
    registry.add("<sample>(float8, float8, bytea) bool", Body::Three(choose_row)).null_aware().stable().local();
}

fn call(name: &str, args: Vec<Expr>, ty: DataType) -> Result<Expr> {
    let function = *function::candidates(name, true).first().ok_or_else(|| SqlError::internal(name))?;
    Ok(Expr::Call { function, args, ty })
}

/// Returns the values that identify the row of a table on which a cursor stands.
pub fn current_row(cursor: Expr, table_oid: Expr, table_name: Expr) -> Result<Expr> {
    call("<current row>", vec![cursor, table_oid, table_name], DataType::RECORD)
}

fn find_current_row(call: &Call<'_>, cursor: &Value, oid: &Value, table: &Value) -> Result<Value> {
    let (Value::Text(cursor), Value::Text(table)) = (cursor, table) else {
        return Err(SqlError::new(SqlState("22004"), "cursor variable is null"));
    };
    let refused = |state, problem: &str| Err(SqlError::new(SqlState(state), format!("cursor \"{cursor}\" {problem}")));
    let hidden = match call.context.cursors.iter().find(|(name, _)| *name == **cursor) {
        None => return refused("34000", "does not exist"),
        Some((_, None)) => return refused("24000", "is not positioned on a row"),
        Some((_, Some(hidden))) => hidden,
    };
    let mut found = hidden.chunks_exact(2).filter(|pair| pair[0] == *oid);
    match (found.next(), found.next()) {
        (Some(pair), None) => Ok(pair[1].clone()),
        _ => refused("24000", &format!("is not a simply updatable scan of table \"{table}\"")),
    }
}

/// Returns the call of a constructor of the range or multirange `ty`, with an argument for each of its parameters.
pub fn constructor(ty: DataType, mut args: Vec<Expr>) -> Result<Expr> {
    if ty.is_range() {
        args.resize(3, Expr::constant(Value::text("[)"), DataType::TEXT));
        return call("<range>", args, ty);
    }
    args.resize(1, Expr::Array { element: ty.range().unwrap_or(ty), elements: Vec::new() });
    call("<multirange>", args, ty)
}

/// Returns `name(…, VARIADIC array)`: the elements of the last argument are further arguments.
pub fn variadic_call(name: &str, schema: Option<&str>, mut args: Vec<Expr>) -> Result<Expr> {
    let no_array = || SqlError::new(SqlState::DATATYPE_MISMATCH, "VARIADIC argument must be an array");
    let array = args.pop().ok_or_else(no_array)?;
    args.push(Expr::null(array.ty().element().unwrap_or(DataType::UNKNOWN)));
    match function::call(name, schema, args)? {
        Expr::Call { function, mut args, ty } if function::get(function).variadic => {
            let wanted = args.pop().and_then(|element| element.ty().array()).ok_or_else(no_array)?;
            args.push(cast::coerce(array, wanted, -1, CastContext::Implicit)?);
            args.insert(0, Expr::constant(Value::Int8(function::stable_id(function).cast_signed()), DataType::INT8));
            call("<variadic call>", args, ty)
        }
        _ => Err(SqlError::new(SqlState::UNDEFINED_FUNCTION, format!("function {name} takes no VARIADIC argument"))),
    }
}

fn spread(call: &Call<'_>, args: &[Value]) -> Result<Value> {
    let [Value::Int8(id), fixed @ .., array] = args else { return Ok(Value::Null) };
    let Some(function) = function::from_stable_id(id.cast_unsigned()) else { return Ok(Value::Null) };
    let mut args: Vec<Expr> =
        (1..).zip(fixed).map(|(at, value)| Expr::constant(value.clone(), call.arg_type(at))).collect();
    match array {
        Value::Array(array) => args.extend(array.items().map(|item| Expr::constant(item.clone(), array.element))),
        _ if function::get(function).name == "format" => {}
        _ => return Ok(Value::Null),
    }
    Expr::Call { function, args, ty: call.ty }.eval(&[], call.context)
}

/// Returns whether the row with this key is among the `percent` that `seed` chooses; without one, among those that chance does.
pub fn is_sampled(percent: Expr, seed: Option<Expr>, key: Expr) -> Result<Expr> {
    let seed = seed.map_or_else(|| function::call("random", None, Vec::new()), Ok)?;
    call("<sample>", vec![percent, seed, key], DataType::BOOL)
}

fn choose_row(_: &Call<'_>, percent: &Value, seed: &Value, key: &Value) -> Result<Value> {
    let invalid = |state, message| SqlError::new(SqlState(state), message);
    let percent = percent.as_float().ok_or_else(|| invalid("2202H", "TABLESAMPLE parameter cannot be null"))?;
    let seed = seed.as_float().ok_or_else(|| invalid("2202G", "TABLESAMPLE REPEATABLE parameter cannot be null"))?;
    if !(0.0..=100.0).contains(&percent) {
        return Err(invalid("2202H", "sample percentage must be between 0 and 100"));
    }
    let Value::Bytea(key) = key else { return Err(SqlError::internal("a sample of rows without keys")) };
    let drawn = f64::from(super::hash::hash(key, seed.to_bits()) as u32) / 2_f64.powi(32);
    Ok(Value::Bool(drawn < percent / 100.0))
}
