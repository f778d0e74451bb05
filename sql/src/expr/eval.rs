//! Evaluation of one row. Columns, constants and parameters are borrowed, never cloned, on the way to a function's body.

use std::{borrow::Cow, sync::Arc};

use super::{
    EvalContext, Expr, FunctionId, Searched, cast,
    function::{self, Body, Call, Function, Volatility},
};
use crate::{
    error::{Result, SqlError, SqlState},
    interrupt,
    types::{
        Array, DataType, Record, Row, Value,
        limit::{check_parts, is_large},
    },
};

/// Records within records: as text each doubles the quotes of those within.
const RECORD_LEVELS_MAX: usize = 20;

fn record_levels(values: &[Value]) -> usize {
    let levels = |value: &Value| match value {
        Value::Record(record) => record_levels(&record.values),
        Value::Array(array) if array.element == DataType::RECORD || array.element.is_composite() => {
            record_levels(&array.values)
        }
        _ => 0,
    };
    1 + values.iter().map(levels).max().unwrap_or(0)
}

impl Expr {
    /// The value of the expression on a row.
    pub fn eval(&self, row: &[Value], context: &EvalContext) -> Result<Value> {
        self.eval_ref(row, context).map(Cow::into_owned)
    }

    /// As [`Expr::eval`], borrowing where nothing needs computing.
    pub fn eval_ref<'a>(&'a self, row: &'a [Value], context: &'a EvalContext) -> Result<Cow<'a, Value>> {
        Ok(Cow::Owned(match self {
            Expr::Const { value, .. } => return Ok(Cow::Borrowed(value)),
            Expr::Column { slot, .. } => {
                return row.get(*slot).map(Cow::Borrowed).ok_or_else(|| SqlError::internal("column slot out of row"));
            }
            Expr::Variable(_) => return Err(SqlError::internal("a column without a place in the row")),
            Expr::Outer { depth, slot, .. } => {
                let outer = depth.checked_sub(1).and_then(|level| context.outer.get(level));
                return outer
                    .and_then(|row| row.get(*slot))
                    .map(Cow::Borrowed)
                    .ok_or_else(|| SqlError::internal("outer column out of row"));
            }
            Expr::Parameter { index, .. } => {
                return context.parameters.get(*index).map(Cow::Borrowed).ok_or_else(|| {
                    SqlError::new(SqlState::UNDEFINED_PARAMETER, format!("no value found for parameter {}", index + 1))
                });
            }
            Expr::Call { function, args, .. } => self.eval_call(*function, args, row, context)?,
            Expr::And(parts) => all_true(parts, row, context)?,
            Expr::Or(parts) => any_true(parts, row, context)?,
            Expr::Not(expr) => match &*expr.eval_ref(row, context)? {
                Value::Bool(value) => Value::Bool(!value),
                _ => Value::Null,
            },
            Expr::IsNull(expr) => Value::Bool(is_null(&*expr.eval_ref(row, context)?)),
            Expr::IsBool { expr, value } => {
                Value::Bool(matches!(&*expr.eval_ref(row, context)?, Value::Bool(found) if found == value))
            }
            Expr::Case { branches, otherwise, .. } => {
                for (condition, result) in branches {
                    if condition.eval_filter(row, context)? {
                        return result.eval_ref(row, context);
                    }
                }
                match otherwise {
                    Some(otherwise) => return otherwise.eval_ref(row, context),
                    None => Value::Null,
                }
            }
            Expr::Coalesce { args, .. } => {
                for arg in args {
                    let value = arg.eval_ref(row, context)?;
                    if !value.is_null() {
                        return Ok(value);
                    }
                }
                Value::Null
            }
            Expr::Cast { expr, to, typmod, explicit } => {
                let value = expr.eval_ref(row, context)?;
                interrupt::check()?;
                cast::cast_value(value, expr.ty(), *to, *typmod, *explicit, context)?
            }
            Expr::Domain { expr, checks } => {
                let value = expr.eval_ref(row, context)?;
                checks.check(&value, context)?;
                return Ok(value);
            }
            Expr::ArrayCompare { function, left, array, all } => {
                self.eval_array_compare(*function, left, array, *all, row, context)?
            }
            Expr::InList { function, left, list } => self.eval_in_list(*function, left, list, row, context)?,
            Expr::Let { operand, body } => body.eval(&[row, &[operand.eval(row, context)?]].concat(), context)?,
            Expr::Operand { .. } => {
                return row.last().map(Cow::Borrowed).ok_or_else(|| SqlError::internal("no operand"));
            }
            Expr::Routine { call, .. } => return Err(SqlError::calls_routine(&call.name)),
            Expr::Array { elements, element } => {
                let values = elements.iter().map(|expr| expr.eval(row, context)).collect::<Result<Vec<Value>>>()?;
                match elements.first().is_some_and(|first| first.ty().element() == Some(*element)) {
                    true => array_of_arrays(*element, values)?,
                    false => check_parts(Value::array(Array::new(*element, values)))?,
                }
            }
            Expr::Row { fields, row_type } => {
                let values: Vec<Value> = fields.iter().map(|expr| expr.eval(row, context)).collect::<Result<_>>()?;
                if record_levels(&values) > RECORD_LEVELS_MAX {
                    return Err(SqlError::too_deep());
                }
                check_parts(Value::Record(Record { values, row_type: Arc::clone(row_type) }))?
            }
        }))
    }

    /// Whether a condition holds: NULL counts as false.
    pub fn eval_filter(&self, row: &[Value], context: &EvalContext) -> Result<bool> {
        match self {
            Expr::And(parts) => {
                for part in parts {
                    if !part.eval_filter(row, context)? {
                        return Ok(false);
                    }
                }
                Ok(true)
            }
            Expr::Call { function, args, .. } => {
                Ok(matches!(self.eval_call(*function, args, row, context)?, Value::Bool(true)))
            }
            _ => Ok(matches!(&*self.eval_ref(row, context)?, Value::Bool(true))),
        }
    }

    /// Returns the value of a column or a constant. Most arguments are such, and need not pass [`Expr::eval_ref`].
    #[inline]
    fn at_hand<'a>(&'a self, row: &'a [Value]) -> Option<&'a Value> {
        match self {
            Expr::Const { value, .. } => Some(value),
            Expr::Column { slot, .. } => row.get(*slot),
            _ => None,
        }
    }

    /// The rows of a set-returning call (one value a row; a `Record` where there are several columns). An expression that
    /// returns no set has one row.
    pub fn eval_set(&self, row: &[Value], context: &EvalContext) -> Result<Vec<Value>> {
        let Expr::Call { function, args, ty } = self else { return Ok(vec![self.eval(row, context)?]) };
        let Body::Set(body) = &function::get(*function).body else { return Ok(vec![self.eval(row, context)?]) };
        let values: Vec<Value> = args.iter().map(|arg| arg.eval(row, context)).collect::<Result<_>>()?;
        if function::get(*function).strict && values.iter().any(Value::is_null) {
            return Ok(Vec::new());
        }
        body(&Call { name: function::get(*function).name, context, ty: *ty, args }, &values)
    }

    fn eval_call(&self, id: FunctionId, args: &[Expr], row: &[Value], context: &EvalContext) -> Result<Value> {
        let function = function::get(id);
        let value = match &context.draws {
            Some(draws) if function.volatility == Volatility::Volatile => {
                let values: Row = args.iter().map(|arg| arg.eval(row, context)).collect::<Result<_>>()?;
                let given = values.iter().zip(args).map(|(value, arg)| Expr::constant(value.clone(), arg.ty()));
                draws.draw(function.name, &values, || self.call(function, &Vec::from_iter(given), row, context))
            }
            _ => self.call(function, args, row, context),
        };
        value.and_then(check_parts)
    }

    fn call(&self, function: &Function, args: &[Expr], row: &[Value], context: &EvalContext) -> Result<Value> {
        let call = Call { name: function.name, context, ty: self.ty(), args };
        match (&function.body, args) {
            (Body::Two(body), [a, b]) => {
                let a = if let Some(a) = a.at_hand(row) { a } else { &*a.eval_ref(row, context)? };
                let b = if let Some(b) = b.at_hand(row) { b } else { &*b.eval_ref(row, context)? };
                if function.strict && (a.is_null() || b.is_null()) {
                    return Ok(Value::Null);
                }
                interrupt::call(is_large(a) || is_large(b), || body(&call, a, b))
            }
            (Body::One(body), [a]) => {
                let a = a.eval_ref(row, context)?;
                if function.strict && a.is_null() {
                    return Ok(Value::Null);
                }
                interrupt::call(is_large(&a), || body(&call, &a))
            }
            (Body::Zero(body), []) => body(&call),
            (Body::Three(body), [a, b, c]) => {
                let (a, b, c) = (a.eval_ref(row, context)?, b.eval_ref(row, context)?, c.eval_ref(row, context)?);
                if function.strict && (a.is_null() || b.is_null() || c.is_null()) {
                    return Ok(Value::Null);
                }
                interrupt::call(is_large(&a) || is_large(&b) || is_large(&c), || body(&call, &a, &b, &c))
            }
            (Body::Many(body), _) => {
                let values: Row = args.iter().map(|arg| arg.eval(row, context)).collect::<Result<_>>()?;
                if function.strict && values.iter().any(Value::is_null) {
                    return Ok(Value::Null);
                }
                interrupt::call(values.iter().any(is_large), || body(&call, &values))
            }
            (Body::Set(_), _) => Err(SqlError::new(
                SqlState::FEATURE_NOT_SUPPORTED,
                "set-valued function called in context that cannot accept a set",
            )),
            (Body::Aggregate(_), _) => Err(SqlError::internal("an aggregate was evaluated as a function")),
            _ => Err(SqlError::internal(format!("wrong number of arguments for {}", function.name))),
        }
    }

    fn eval_array_compare(
        &self,
        function: FunctionId,
        left: &Expr,
        searched: &Searched<Expr>,
        all: bool,
        row: &[Value],
        context: &EvalContext,
    ) -> Result<Value> {
        let array = searched.eval_ref(row, context)?;
        let Value::Array(array) = &*array else { return Ok(Value::Null) };
        let left_value = left.eval_ref(row, context)?;
        // `<> ALL` is the negation of `= ANY`.
        if function::get(function).name == if all { "<>" } else { "=" }
            && let Some(found) = searched.find(&left_value)
        {
            return Ok(if let Value::Bool(found) = found { Value::Bool(found != all) } else { found });
        }
        let mut unknown = false;
        for item in array.items() {
            match compare(function, &left_value, item, context)? {
                Value::Bool(value) if value != all => return Ok(Value::Bool(value)),
                Value::Bool(_) => {}
                _ => unknown = true,
            }
        }
        Ok(if unknown { Value::Null } else { Value::Bool(all) })
    }

    fn eval_in_list(
        &self,
        function: FunctionId,
        left: &Expr,
        list: &Searched<Vec<Expr>>,
        row: &[Value],
        context: &EvalContext,
    ) -> Result<Value> {
        let left = left.eval_ref(row, context)?;
        if left.is_null() {
            return Ok(Value::Null);
        }
        if let Some(found) = list.find(&left) {
            return Ok(found);
        }
        let mut unknown = false;
        for item in list.iter() {
            let item = if let Some(item) = item.at_hand(row) { item } else { &*item.eval_ref(row, context)? };
            match compare(function, &left, item, context)? {
                Value::Bool(true) => return Ok(Value::Bool(true)),
                Value::Bool(false) => {}
                _ => unknown = true,
            }
        }
        Ok(if unknown { Value::Null } else { Value::Bool(false) })
    }
}

/// `ARRAY[a, b]` of arrays: another dimension.
fn array_of_arrays(element: DataType, values: Vec<Value>) -> Result<Value> {
    let mut parts = Vec::with_capacity(values.len());
    for value in values {
        match value {
            Value::Array(part) => parts.push(part.into_inner()),
            _ => parts.push(Array::new(element, Vec::new())),
        }
    }
    if parts.iter().all(|part| part.values.is_empty()) {
        return Ok(Value::array(Array::new(element, Vec::new())));
    }
    Array::nested(element, parts).map(|array| Value::array(array)).ok_or_else(|| {
        let message = "multidimensional arrays must have array expressions with matching dimensions";
        SqlError::new(SqlState("2202E"), message)
    })
}

/// Calls a two-argument operator on values.
fn compare(id: FunctionId, left: &Value, right: &Value, context: &EvalContext) -> Result<Value> {
    let function = function::get(id);
    if function.strict && (left.is_null() || right.is_null()) {
        return Ok(Value::Null);
    }
    match function.body {
        Body::Two(body) => body(&Call { name: function.name, context, ty: function.returns, args: &[] }, left, right),
        _ => Err(SqlError::internal("not a binary operator")),
    }
}

/// A record is NULL when all of its fields are.
fn is_null(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Record(record) => record.values.iter().all(Value::is_null),
        _ => false,
    }
}

fn all_true(parts: &[Expr], row: &[Value], context: &EvalContext) -> Result<Value> {
    let mut unknown = false;
    for part in parts {
        match &*part.eval_ref(row, context)? {
            Value::Bool(false) => return Ok(Value::Bool(false)),
            Value::Bool(true) => {}
            _ => unknown = true,
        }
    }
    Ok(if unknown { Value::Null } else { Value::Bool(true) })
}

fn any_true(parts: &[Expr], row: &[Value], context: &EvalContext) -> Result<Value> {
    let mut unknown = false;
    for part in parts {
        match &*part.eval_ref(row, context)? {
            Value::Bool(true) => return Ok(Value::Bool(true)),
            Value::Bool(false) => {}
            _ => unknown = true,
        }
    }
    Ok(if unknown { Value::Null } else { Value::Bool(false) })
}
