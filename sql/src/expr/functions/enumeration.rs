//! Functions of enumerated types. Where their arguments are NULL, those still tell the type.

use std::sync::Arc;

use crate::{
    error::{Result, SqlError, SqlState},
    expr::function::{Body, Call, Registry},
    types::{Array, EnumValue, UserTypes, Value},
};

pub(super) fn register(registry: &mut Registry) {
    let functions: [(&str, Body); 4] = [
        ("enum_first(anyenum) anyenum", Body::One(|call, _| end(call, <[Value]>::first))),
        ("enum_last(anyenum) anyenum", Body::One(|call, _| end(call, <[Value]>::last))),
        ("enum_range(anyenum) anyarray", Body::One(|call, _| range(call, &Value::Null, &Value::Null))),
        ("enum_range(anyenum, anyenum) anyarray", Body::Two(range)),
    ];
    for (signature, body) in functions {
        registry.add(signature, body).null_aware().stable().local();
    }
}

/// All values of the type of the arguments, in order.
fn values(call: &Call<'_>) -> Result<Vec<Value>> {
    let ty = call.arg_type(0);
    let types: &Arc<dyn UserTypes> =
        call.context.format().types.as_ref().ok_or_else(|| SqlError::internal("an enumeration without a catalog"))?;
    let labels = types.user_type(ty).map_or(&[][..], |found| found.labels());
    Ok(labels.iter().map(|label| Value::Enum(EnumValue { ty, rank: label.rank.clone() })).collect())
}

fn end(call: &Call<'_>, choose: fn(&[Value]) -> Option<&Value>) -> Result<Value> {
    choose(&values(call)?).cloned().ok_or_else(|| {
        let message = format!("enum {} contains no values", call.arg_type(0));
        SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
    })
}

/// Those from the one to the other, both included; NULL: an open end.
fn range(call: &Call<'_>, from: &Value, to: &Value) -> Result<Value> {
    let mut values = values(call)?;
    values.retain(|value| (from.is_null() || value >= from) && (to.is_null() || value <= to));
    Ok(Value::array(Array::new(call.arg_type(0), values)))
}
