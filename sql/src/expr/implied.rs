//! Whether conditions imply another one. A partial index has all rows that a query wants if the query's conditions imply the
//! index's predicate.

use super::{
    EvalContext, Expr, function,
    predicates::{comparison, rejects_null},
};
use crate::types::{DataType, Value};

/// Whether `wanted` is true of every row of which all the conditions are.
pub(crate) fn implied(wanted: &Expr, conditions: &[Expr]) -> bool {
    match wanted {
        Expr::And(parts) => parts.iter().all(|part| implied(part, conditions)),
        Expr::Or(parts) if parts.iter().any(|part| implied(part, conditions)) => true,
        Expr::Const { value: Value::Bool(true), .. } => true,
        wanted => conditions.iter().any(|condition| implies(condition, wanted)),
    }
}

fn implies(condition: &Expr, wanted: &Expr) -> bool {
    if condition == wanted {
        return true;
    }
    match condition {
        Expr::And(parts) => return parts.iter().any(|part| implies(part, wanted)),
        Expr::Or(parts) => return parts.iter().all(|part| implies(part, wanted)),
        _ => {}
    }
    if let Some((slot, values)) = fixed(condition)
        && wanted.columns() == [slot]
    {
        return values.into_iter().all(|value| is_true_of(wanted, slot, value));
    }
    // What is compared is not NULL.
    let present = match wanted {
        Expr::Not(inner) => match &**inner {
            Expr::IsNull(column) => column.columns(),
            _ => return false,
        },
        _ => return false,
    };
    matches!(&present[..], [slot] if is_column(wanted) && rejects_null(condition, &|other| other.columns() == [*slot]))
}

/// `column IS NOT NULL`.
fn is_column(wanted: &Expr) -> bool {
    match wanted {
        Expr::Not(inner) | Expr::IsNull(inner) => is_column(inner),
        other => matches!(other, Expr::Column { .. }),
    }
}

/// The values that a condition leaves to a column.
fn fixed(condition: &Expr) -> Option<(usize, Vec<Value>)> {
    let column = |expr: &Expr| match expr {
        Expr::Column { slot, ty } => Some((*slot, *ty)),
        _ => None,
    };
    let constant = |expr: &Expr, wanted: DataType| match expr {
        Expr::Const { value, ty } if *ty == wanted && !value.is_null() => Some(value.clone()),
        _ => None,
    };
    match condition {
        Expr::Column { slot, ty: DataType::BOOL } => Some((*slot, vec![Value::Bool(true)])),
        Expr::Not(inner) => match **inner {
            Expr::Column { slot, ty: DataType::BOOL } => Some((slot, vec![Value::Bool(false)])),
            _ => None,
        },
        Expr::IsBool { expr, value } => column(expr).map(|(slot, _)| (slot, vec![Value::Bool(*value)])),
        Expr::InList { function, left, list } if function::get(*function).name == "=" => {
            let (slot, ty) = column(left)?;
            let values: Option<Vec<Value>> = list.iter().map(|item| constant(item, ty)).collect();
            Some((slot, values?))
        }
        _ => {
            let ("=", left, right) = comparison(condition)? else { return None };
            let ((slot, ty), other) = match (column(left), column(right)) {
                (Some(found), _) => (found, right),
                (None, Some(found)) => (found, left),
                (None, None) => return None,
            };
            Some((slot, vec![constant(other, ty)?]))
        }
    }
}

fn is_true_of(wanted: &Expr, slot: usize, value: Value) -> bool {
    let mut row = vec![Value::Null; slot + 1];
    row[slot] = value;
    matches!(wanted.eval(&row, &EvalContext::new(Default::default())), Ok(Value::Bool(true)))
}

#[cfg(test)]
#[path = "implied_test.rs"]
mod tests;
