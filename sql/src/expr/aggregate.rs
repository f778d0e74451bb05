//! Aggregates. They live in the function registry ([`Body::Aggregate`]); what is here is their state: `update` row by row,
//! `merge` of partial states (made by range leaders), `finish`.

use serde::{Deserialize, Serialize};

use super::{
    EvalContext, Expr, FunctionId, cast,
    function::{self, Body, Registry, Resolved},
    functions::{JsonState, common, gathered},
    regression::{self, Sums},
    spread::{add_float, finish_floats, numeric_spread},
};
use crate::{
    error::{Result, SqlError, SqlState},
    types::{
        Array, DataType, Described, Interval, Numeric, Value,
        convert::CastContext,
        described::money_out_of_range,
        interval,
        limit::{check_bytes, check_items},
    },
};

/// An aggregate in a plan.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct AggregateCall {
    pub function: FunctionId,
    /// Evaluated on each input row; empty for `count(*)`.
    pub args: Vec<Expr>,
    pub ty: DataType,
    pub distinct: bool,
    /// `string_agg(x, ',' ORDER BY y)`.
    pub order_by: Vec<SortKey>,
    pub filter: Option<Expr>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SortKey {
    pub expr: Expr,
    pub descending: bool,
    pub nulls_first: bool,
}

impl SortKey {
    /// The order of a plain `ORDER BY`: NULLs come last.
    pub fn ascending(expr: Expr) -> SortKey {
        SortKey { expr, descending: false, nulls_first: false }
    }
}

/// What an aggregate does. Its position travels with partial states.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Kind {
    CountRows,
    Count,
    /// `sum` of small integers, a bigint.
    SumInteger,
    /// `sum` of bigint, a numeric.
    SumBigint,
    SumNumeric,
    SumFloat4,
    SumFloat8,
    SumInterval,
    AverageInteger,
    AverageNumeric,
    AverageFloat,
    AverageInterval,
    Min,
    Max,
    BoolAnd,
    BoolOr,
    BitAnd,
    BitOr,
    BitXor,
    StringAgg,
    BytesAgg,
    ArrayAgg,
    SumMoney,
    RangeAgg,
    RangeIntersect,
    /// `json_agg`, `jsonb_agg`, `json_object_agg`, `jsonb_object_agg`.
    Json {
        binary: bool,
        object: bool,
    },
    /// By its position in `regression::NAMES`.
    Regression(u8),
    /// Variances and standard deviations.
    Spread {
        root: bool,
        population: bool,
        float: bool,
    },
}

/// Whether a name is an aggregate's.
pub fn is_aggregate(name: &str) -> bool {
    function::candidates(name, false).iter().any(|id| matches!(function::get(*id).body, Body::Aggregate(_)))
}

/// Builds an aggregate call: resolves by PostgreSQL's rules and coerces the arguments. `f(*)` is `f` without arguments.
pub fn resolve(name: &str, schema: Option<&str>, args: Vec<Expr>) -> Result<AggregateCall> {
    let types: Vec<DataType> = args.iter().map(Expr::ty).collect();
    let Resolved { id, arg_types, mut return_type } = function::resolve(name, schema, &types)?;
    // An array of arrays is of the same type, with a dimension more.
    if let ([element], DataType::ANYARRAY) = (&arg_types[..], return_type) {
        return_type = *element;
    }
    let mut args = args
        .into_iter()
        .zip(&arg_types)
        .map(|(arg, ty)| cast::coerce(arg, *ty, -1, CastContext::Implicit))
        .collect::<Result<Vec<Expr>>>()?;
    if let (Body::Aggregate(Kind::Json { object: true, .. }), [key, _]) = (&function::get(id).body, &mut args[..]) {
        *key = function::call("json_key", None, vec![key.clone()])?;
    }
    Ok(AggregateCall { function: id, args, ty: return_type, distinct: false, order_by: Vec::new(), filter: None })
}

impl AggregateCall {
    /// Returns the slots that it reads, some of them more than once.
    pub fn columns(&self) -> impl Iterator<Item = usize> {
        self.args.iter().chain(&self.filter).chain(self.order_by.iter().map(|key| &key.expr)).flat_map(Expr::columns)
    }

    pub fn kind(&self) -> Result<Kind> {
        match function::get(self.function).body {
            Body::Aggregate(kind) => Ok(kind),
            _ => Err(SqlError::internal("not an aggregate")),
        }
    }

    /// Whether range leaders can make partial states that merge to the same result.
    pub fn is_splittable(&self) -> bool {
        let ordered =
            matches!(self.kind(), Ok(Kind::StringAgg | Kind::BytesAgg | Kind::ArrayAgg | Kind::Json { .. }) | Err(_));
        !self.distinct
            && self.order_by.is_empty()
            && !ordered
            && self.args.iter().chain(&self.filter).all(Expr::is_pushable)
    }

    /// The state of an empty group.
    pub fn start(&self) -> Result<State> {
        let element = self.args.last().map_or(DataType::UNKNOWN, Expr::ty);
        Ok(State::new(self.kind()?, element))
    }

    /// Evaluates filter and arguments on a row and updates the state.
    pub fn update(&self, state: &mut State, row: &[Value], context: &EvalContext) -> Result<()> {
        if let Some(filter) = &self.filter
            && !filter.eval_filter(row, context)?
        {
            return Ok(());
        }
        match &self.args[..] {
            [] => state.update(&[], context),
            [arg] => state.update(std::slice::from_ref(&*arg.eval_ref(row, context)?), context),
            args => {
                let values: Vec<Value> = args.iter().map(|arg| arg.eval(row, context)).collect::<Result<_>>()?;
                state.update(&values, context)
            }
        }
    }
}

/// The running state of one aggregate in one group. Serialisable: it is what a range leader answers.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct State {
    kind: Kind,
    element: DataType,
    data: Data,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Data {
    Count(i64),
    Integers {
        count: i64,
        sum: i128,
    },
    Numerics {
        count: i64,
        sum: Numeric,
        squares: Numeric,
    },
    /// Count, sum and sum of squared differences from the mean (Youngs and Cramer, as PostgreSQL).
    Floats {
        count: f64,
        sum: f64,
        squares: f64,
    },
    Intervals {
        count: i64,
        sum: Interval,
    },
    One(Option<Value>),
    Text(Option<String>),
    Bytes(Option<Vec<u8>>),
    List(Vec<Value>),
    Json(JsonState),
    Pairs(Box<Sums>),
}

impl State {
    /// `element` is the type of the last argument.
    pub fn new(kind: Kind, element: DataType) -> State {
        let data = match kind {
            Kind::CountRows | Kind::Count => Data::Count(0),
            Kind::SumInteger | Kind::SumBigint | Kind::AverageInteger => Data::Integers { count: 0, sum: 0 },
            Kind::SumNumeric | Kind::AverageNumeric | Kind::Spread { float: false, .. } => {
                Data::Numerics { count: 0, sum: Numeric::from(0i64), squares: Numeric::from(0i64) }
            }
            Kind::SumFloat4 | Kind::SumFloat8 | Kind::AverageFloat | Kind::Spread { float: true, .. } => {
                Data::Floats { count: 0.0, sum: 0.0, squares: 0.0 }
            }
            Kind::SumInterval | Kind::AverageInterval => Data::Intervals { count: 0, sum: Interval::default() },
            Kind::Min | Kind::Max | Kind::BoolAnd | Kind::BoolOr | Kind::BitAnd | Kind::BitOr | Kind::BitXor => {
                Data::One(None)
            }
            Kind::SumMoney | Kind::RangeIntersect => Data::One(None),
            Kind::StringAgg => Data::Text(None),
            Kind::Regression(_) => Data::Pairs(Box::default()),
            Kind::BytesAgg => Data::Bytes(None),
            Kind::ArrayAgg | Kind::RangeAgg => Data::List(Vec::new()),
            Kind::Json { binary, object } => Data::Json(JsonState::new(binary, object)),
        };
        State { kind, element, data }
    }

    /// Takes in one row's arguments.
    pub fn update(&mut self, args: &[Value], context: &EvalContext) -> Result<()> {
        let kind = self.kind;
        let first = args.first().unwrap_or(&Value::Null);
        if first.is_null() && !matches!(kind, Kind::CountRows | Kind::ArrayAgg | Kind::Json { .. }) {
            return Ok(());
        }
        match &mut self.data {
            Data::Count(count) => *count += 1,
            Data::Pairs(sums) => {
                if let [Value::Float8(y), Value::Float8(x)] = args {
                    sums.add(*x, *y);
                }
            }
            Data::Integers { count, sum } => {
                *count += 1;
                *sum += i128::from(integer(first)?);
            }
            Data::Numerics { count, sum, squares } => {
                let value = if let Value::Numeric(value) = first { value } else { &Numeric::from_number(first)? };
                *count += 1;
                if matches!(kind, Kind::Spread { .. }) {
                    *squares = squares.add(&value.mul(value)?)?;
                }
                *sum = sum.add(value)?;
            }
            Data::Floats { count, sum, squares } => {
                let spread = matches!(kind, Kind::Spread { .. });
                add_float(kind, (count, sum, squares), float(first)?, spread)?;
            }
            Data::Intervals { count, sum } => {
                let Value::Interval(value) = first else { return Err(mismatch()) };
                *count += 1;
                *sum = interval::add(*sum, *value)?;
            }
            Data::One(best) => combine_one(kind, best, first)?,
            Data::Text(text) => match (text, first, args.get(1)) {
                (Some(text), Value::Text(value), delimiter) => {
                    if let Some(Value::Text(delimiter)) = delimiter {
                        text.push_str(delimiter);
                    }
                    check_bytes(text.len() + value.len())?;
                    text.push_str(value);
                }
                (text, Value::Text(value), _) => *text = Some(value.to_string()),
                _ => return Err(mismatch()),
            },
            Data::Bytes(bytes) => match (bytes, first, args.get(1)) {
                (Some(bytes), Value::Bytea(value), delimiter) => {
                    if let Some(Value::Bytea(delimiter)) = delimiter {
                        bytes.extend_from_slice(delimiter);
                    }
                    check_bytes(bytes.len() + value.len())?;
                    bytes.extend_from_slice(value);
                }
                (bytes, Value::Bytea(value), _) => *bytes = Some(value.to_vec()),
                _ => return Err(mismatch()),
            },
            Data::List(values) => {
                check_items(values.len() + 1)?;
                values.push(first.clone());
            }
            Data::Json(state) => state.update(args, self.element, context.format())?,
        }
        Ok(())
    }

    /// Takes in a row whose argument, if it has one, is an integer or the digits of a numeric of this `scale`. Returns false, having
    /// done nothing, unless that is a mere addition.
    #[inline(always)]
    pub(crate) fn add_number(&mut self, number: i64, scale: Option<u16>) -> bool {
        match &mut self.data {
            Data::Count(count) => *count += 1,
            Data::Integers { count, sum } => (*count, *sum) = (*count + 1, *sum + i128::from(number)),
            Data::Numerics { count, sum: Numeric::Small { digits, scale: own }, .. }
                if scale == Some(*own) && !matches!(self.kind, Kind::Spread { .. }) =>
            {
                let Some(sum) = digits.checked_add(number) else { return false };
                (*count, *digits) = (*count + 1, sum);
            }
            _ => return false,
        }
        true
    }

    /// The size of the value that it keeps, if it keeps one.
    pub(crate) fn value_bytes(&self) -> usize {
        match &self.data {
            Data::One(Some(value)) => value.size_bytes(),
            Data::Text(Some(text)) => text.capacity(),
            Data::Bytes(Some(bytes)) => bytes.capacity(),
            Data::Json(state) => state.size_bytes(),
            _ => 0,
        }
    }

    /// Takes in the partial state of other rows of the same group (later ones, where order matters).
    pub fn merge(&mut self, other: State) -> Result<()> {
        let kind = self.kind;
        if self.kind != other.kind {
            return Err(SqlError::internal("partial aggregates of different kinds"));
        }
        match (&mut self.data, other.data) {
            (Data::Count(count), Data::Count(more)) => *count += more,
            (Data::Integers { count, sum }, Data::Integers { count: more, sum: addend }) => {
                *count += more;
                *sum += addend;
            }
            (Data::Numerics { count, sum, squares }, Data::Numerics { count: c, sum: s, squares: q }) => {
                *count += c;
                *sum = sum.add(&s)?;
                *squares = squares.add(&q)?;
            }
            (Data::Floats { count, sum, squares }, Data::Floats { count: c, sum: s, squares: q }) => {
                if c > 0.0 && *count > 0.0 {
                    let difference = *sum / *count - s / c;
                    *squares += q + *count * c * difference * difference / (*count + c);
                } else {
                    *squares += q;
                }
                *count += c;
                *sum += s;
            }
            (Data::Intervals { count, sum }, Data::Intervals { count: c, sum: s }) => {
                *count += c;
                *sum = interval::add(*sum, s)?;
            }
            (Data::One(best), Data::One(Some(value))) => combine_one(kind, best, &value)?,
            (Data::One(_), Data::One(None)) => {}
            (Data::Pairs(sums), Data::Pairs(more)) => sums.merge(*more),
            (Data::List(values), Data::List(more)) => values.extend(more),
            _ => return Err(SqlError::internal("this aggregate has no partial states")),
        }
        Ok(())
    }

    /// Returns true if the state does not grow with its rows, and merging gives exactly what adding them one by one does.
    pub fn merges_exactly(&self) -> bool {
        use Data::{Count, Integers, Intervals, Numerics, One};
        matches!(self.data, Count(_) | Integers { .. } | Numerics { .. } | Intervals { .. } | One(_))
    }

    /// The aggregate's value.
    pub fn finish(self) -> Result<Value> {
        let kind = self.kind;
        Ok(match self.data {
            Data::Count(count) => Value::Int8(count),
            Data::Pairs(sums) => match kind {
                Kind::Regression(at) => sums.finish(regression::NAMES.get(usize::from(at)).ok_or_else(mismatch)?),
                _ => return Err(mismatch()),
            },
            Data::Integers { count: 0, .. } | Data::Numerics { count: 0, .. } | Data::Intervals { count: 0, .. } => {
                Value::Null
            }
            Data::Integers { count, sum } => match kind {
                Kind::SumInteger => Value::Int8(i64::try_from(sum).map_err(|_| bigint_out_of_range())?),
                Kind::SumBigint => Value::Numeric(Numeric::from(sum)),
                _ => Value::Numeric(Numeric::from(sum).div(&Numeric::from(count))?),
            },
            Data::Numerics { count, sum, squares } => match kind {
                Kind::SumNumeric => Value::Numeric(sum),
                Kind::Spread { root, population, .. } => numeric_spread(count, &sum, &squares, root, population)?,
                _ => Value::Numeric(sum.div(&Numeric::from(count))?),
            },
            Data::Floats { count, sum, squares } => finish_floats(kind, count, sum, squares),
            Data::Intervals { count, sum } => match kind {
                Kind::SumInterval => Value::Interval(sum),
                _ => Value::Interval(interval::divide(sum, count as f64)?),
            },
            Data::One(value) => value.unwrap_or(Value::Null),
            Data::Text(text) => text.map_or(Value::Null, Value::text),
            Data::Bytes(bytes) => bytes.map_or(Value::Null, |bytes| Value::Bytea(bytes.into())),
            Data::Json(state) => state.finish()?,
            Data::List(values) if kind == Kind::RangeAgg => gathered(&values),
            Data::List(values) if values.is_empty() => Value::Null,
            Data::List(values) => Value::array(accumulated(self.element, values)?),
        })
    }
}

fn mismatch() -> SqlError {
    SqlError::internal("an aggregate met a value of another type")
}

fn bigint_out_of_range() -> SqlError {
    SqlError::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, "bigint out of range")
}

fn integer(value: &Value) -> Result<i64> {
    match value {
        Value::Int2(value) => Ok(i64::from(*value)),
        Value::Int4(value) => Ok(i64::from(*value)),
        Value::Int8(value) => Ok(*value),
        _ => Err(mismatch()),
    }
}

fn float(value: &Value) -> Result<f64> {
    match value {
        Value::Float4(value) => Ok(f64::from(*value)),
        Value::Float8(value) => Ok(*value),
        _ => Err(mismatch()),
    }
}

fn combine_one(kind: Kind, best: &mut Option<Value>, value: &Value) -> Result<()> {
    let Some(current) = best else {
        *best = Some(value.clone());
        return Ok(());
    };
    match kind {
        // Of 1.0 and 1.00 PostgreSQL takes the later.
        Kind::Min if value <= current => *current = value.clone(),
        Kind::Max if value >= current => *current = value.clone(),
        Kind::Min | Kind::Max => {}
        Kind::BoolAnd | Kind::BoolOr => {
            let (Value::Bool(current), Value::Bool(value)) = (current, value) else { return Err(mismatch()) };
            *current = if kind == Kind::BoolAnd { *current && *value } else { *current || *value };
        }
        Kind::RangeIntersect => *current = common(current, value),
        Kind::SumMoney => match (current, value) {
            (Value::Described(Described::Money(sum)), Value::Described(Described::Money(more))) => {
                sum.0 = sum.0.checked_add(more.0).ok_or_else(money_out_of_range)?;
            }
            _ => return Err(mismatch()),
        },
        _ => {
            let (verb, join): (&str, fn(u8, u8) -> u8) = match kind {
                Kind::BitAnd => ("AND", |a, b| a & b),
                Kind::BitOr => ("OR", |a, b| a | b),
                _ => ("XOR", |a, b| a ^ b),
            };
            let combine = |a: i64, b: i64| match kind {
                Kind::BitAnd => a & b,
                Kind::BitOr => a | b,
                _ => a ^ b,
            };
            match (current, value) {
                (Value::Int2(a), Value::Int2(b)) => *a = combine(i64::from(*a), i64::from(*b)) as i16,
                (Value::Int4(a), Value::Int4(b)) => *a = combine(i64::from(*a), i64::from(*b)) as i32,
                (Value::Int8(a), Value::Int8(b)) => *a = combine(*a, *b),
                (Value::Described(Described::Bits(a)), Value::Described(Described::Bits(b))) => {
                    *a = a.join(b, verb, join)?;
                }
                _ => return Err(mismatch()),
            }
        }
    }
    Ok(())
}

/// Gathers values of type `ty` into an array. Arrays of one shape give one with a dimension more.
pub(crate) fn accumulated(ty: DataType, values: Vec<Value>) -> Result<Array> {
    let element = ty.element().filter(|_| ty.array().is_none()).unwrap_or(ty);
    if element == ty || values.is_empty() {
        return Ok(Array::new(element, values));
    }
    let mut parts = Vec::with_capacity(values.len());
    for value in values {
        match value {
            Value::Array(part) if part.values.is_empty() && parts.is_empty() => {
                return Err(SqlError::new(SqlState("2202E"), "cannot accumulate empty arrays"));
            }
            Value::Array(part) => parts.push(part.into_inner()),
            _ => return Err(SqlError::new(SqlState("22004"), "cannot accumulate null arrays")),
        }
    }
    Array::nested(element, parts)
        .ok_or_else(|| SqlError::new(SqlState("2202E"), "cannot accumulate arrays of different dimensionality"))
}

/// Types that `min` and `max` know.
const ORDERED: &[&str] = &[
    "int2",
    "int4",
    "int8",
    "float4",
    "float8",
    "numeric",
    "text",
    "bpchar",
    "date",
    "time",
    "timestamp",
    "timestamptz",
    "interval",
    "oid",
    "inet",
    "timetz",
    "money",
    "pg_lsn",
    "citext",
    "anyarray",
    "anyenum",
];

pub(super) fn register(registry: &mut Registry) {
    let mut add = |signature: String, kind: Kind| {
        // Registration happens once; the signatures live as long as the registry.
        registry.add(Box::leak(signature.into_boxed_str()), Body::Aggregate(kind)).null_aware();
    };
    add("count() int8".into(), Kind::CountRows);
    add("count(any) int8".into(), Kind::Count);
    // The binder knows what it gives.
    add("grouping(variadic any) int4".into(), Kind::Count);
    for ty in ["int2", "int4", "int8"] {
        let (sum, kind) = if ty == "int8" { ("numeric", Kind::SumBigint) } else { ("int8", Kind::SumInteger) };
        add(format!("sum({ty}) {sum}"), kind);
        add(format!("avg({ty}) numeric"), Kind::AverageInteger);
    }
    for ty in ["int2", "int4", "int8", "bit"] {
        add(format!("bit_and({ty}) {ty}"), Kind::BitAnd);
        add(format!("bit_or({ty}) {ty}"), Kind::BitOr);
        add(format!("bit_xor({ty}) {ty}"), Kind::BitXor);
    }
    for ty in ["anyrange", "anymultirange"] {
        add(format!("range_agg({ty}) anymultirange"), Kind::RangeAgg);
        add(format!("range_intersect_agg({ty}) {ty}"), Kind::RangeIntersect);
    }
    for (at, name) in (0..).zip(regression::NAMES) {
        add(format!("{name}(float8, float8) {}", if at == 0 { "int8" } else { "float8" }), Kind::Regression(at));
    }
    add("sum(money) money".into(), Kind::SumMoney);
    add("sum(numeric) numeric".into(), Kind::SumNumeric);
    add("sum(float4) float4".into(), Kind::SumFloat4);
    add("sum(float8) float8".into(), Kind::SumFloat8);
    add("sum(interval) interval".into(), Kind::SumInterval);
    add("avg(numeric) numeric".into(), Kind::AverageNumeric);
    add("avg(float4) float8".into(), Kind::AverageFloat);
    add("avg(float8) float8".into(), Kind::AverageFloat);
    add("avg(interval) interval".into(), Kind::AverageInterval);
    for ty in ORDERED {
        add(format!("min({ty}) {ty}"), Kind::Min);
        add(format!("max({ty}) {ty}"), Kind::Max);
    }
    for (name, kind) in [("bool_and", Kind::BoolAnd), ("every", Kind::BoolAnd), ("bool_or", Kind::BoolOr)] {
        add(format!("{name}(bool) bool"), kind);
    }
    add("string_agg(text, text) text".into(), Kind::StringAgg);
    add("string_agg(bytea, bytea) bytea".into(), Kind::BytesAgg);
    add("array_agg(anyelement) anyarray".into(), Kind::ArrayAgg);
    for (ty, binary) in [("json", false), ("jsonb", true)] {
        add(format!("{ty}_agg(anyelement) {ty}"), Kind::Json { binary, object: false });
        add(format!("{ty}_object_agg(any, any) {ty}"), Kind::Json { binary, object: true });
    }
    for (name, root, population) in [
        ("variance", false, false),
        ("var_samp", false, false),
        ("var_pop", false, true),
        ("stddev", true, false),
        ("stddev_samp", true, false),
        ("stddev_pop", true, true),
    ] {
        for ty in ["int2", "int4", "int8", "numeric"] {
            add(format!("{name}({ty}) numeric"), Kind::Spread { root, population, float: false });
        }
        for ty in ["float4", "float8"] {
            add(format!("{name}({ty}) float8"), Kind::Spread { root, population, float: true });
        }
    }
}
