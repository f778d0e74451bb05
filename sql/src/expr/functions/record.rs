//! Fields of composite values. The binder makes these calls: it knows the types.

use crate::{
    error::{Result, SqlError, SqlState},
    expr::{
        Expr,
        function::{self, Body, Registry},
    },
    types::{DataType, Record, Value},
};

const FIELD: &str = "record_field";
const WITH_FIELD: &str = "record_with_field";

/// As many columns as a table can have.
pub const FIELDS_MAX: usize = 1600;

pub(super) fn register(registry: &mut Registry) {
    registry.add(
        "record_field(record, int4) any",
        Body::Two(|_, record, position| match (record, position) {
            // A field that the type has got since is NULL.
            (Value::Record(record), Value::Int4(at)) => {
                Ok(record.get(usize::try_from(*at).unwrap_or(usize::MAX)).clone())
            }
            _ => Ok(Value::Null),
        }),
    );
    registry.add(
        "record_of_type(record) record",
        Body::One(|_, record| match record {
            Value::Record(record) => Ok(Value::Record(Record::of_type(record.values.clone()))),
            other => Ok(other.clone()),
        }),
    );
    registry
        .add(
            "record_is_full(record) bool",
            Body::One(|_, record| match record {
                Value::Record(record) => Ok(Value::Bool(record.values.iter().all(|field| !field.is_null()))),
                other => Ok(Value::Bool(!other.is_null())),
            }),
        )
        .null_aware();
    registry
        .add(
            "record_with_field(record, int4, int4, any) record",
            Body::Many(|_, args| {
                let no_field = || SqlError::new(SqlState::INVALID_PARAMETER_VALUE, "no record has such a field");
                let [record, Value::Int4(position), Value::Int4(count), value] = args else {
                    return Err(no_field());
                };
                // Types with more fields cannot be made.
                let count = usize::try_from(*count).ok().filter(|count| *count <= FIELDS_MAX);
                let position = usize::try_from(*position).ok().filter(|position| Some(*position) < count);
                let (Some(count), Some(position)) = (count, position) else {
                    return Err(no_field());
                };
                let mut fields = match record {
                    Value::Record(record) => record.values.clone(),
                    _ => Vec::new(),
                };
                fields.resize(count, Value::Null);
                fields[position] = value.clone();
                Ok(Value::Record(Record::of_type(fields)))
            }),
        )
        .null_aware();
}

fn number(value: usize) -> Expr {
    Expr::constant(Value::Int4(value as i32), DataType::INT4)
}

fn call(name: &str, args: Vec<Expr>, ty: DataType) -> Result<Expr> {
    let function = function::candidates(name, false).first().copied().ok_or_else(|| SqlError::internal(name))?;
    Ok(Expr::Call { function, args, ty })
}

/// A record whose fields are those of the composite type `ty`.
pub fn of_type(record: Expr, ty: DataType) -> Result<Expr> {
    call("record_of_type", vec![record], ty)
}

/// `IS NOT NULL` of a record: no field is NULL. That is not the opposite of `IS NULL`.
pub fn is_full(record: Expr) -> Result<Expr> {
    call("record_is_full", vec![record], DataType::BOOL)
}

/// The field at a position, which is of type `ty`.
pub fn field(record: Expr, position: usize, ty: DataType) -> Result<Expr> {
    call(FIELD, vec![record, number(position)], ty)
}

/// The record, which has so many fields, with another value in one of them.
pub fn with_field(record: Expr, position: usize, count: usize, value: Expr) -> Result<Expr> {
    let ty = record.ty();
    call(WITH_FIELD, vec![record, number(position), number(count), value], ty)
}
