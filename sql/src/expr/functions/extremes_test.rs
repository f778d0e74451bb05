//! Every function, operator, aggregate and cast on extreme arguments: it answers or fails, but never panics (overflow checks
//! are on in tests) and never takes more memory than a value may have. The arguments are lines of a text file.

use std::{
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{Arc, LazyLock},
};

use bytes::BytesMut;

use crate::{
    bind::bind_expression,
    catalog::SessionCatalog,
    expr::{
        EvalContext, Expr,
        aggregate::State,
        cast::can_cast,
        function::{self, Body, Function},
    },
    types::{DataType, SessionView, Value, convert::CastContext, encode_binary, parse_type_name, to_text},
};

fn context() -> EvalContext {
    let session = SessionView { time_zone: "Europe/Berlin".into(), ..SessionView::default() };
    EvalContext::new(Arc::new(session))
}

/// The lines of `extremes.txt`, evaluated.
static EXTREMES: LazyLock<Vec<(DataType, Value)>> = LazyLock::new(|| {
    let lines = include_str!("../../../tests/scripts/extremes.txt").lines().filter(|line| !line.starts_with('#'));
    let read = |line: &str| {
        let (ty, expression) = line.split_once(' ').unwrap();
        let (ty, typmod) = parse_type_name(ty).unwrap();
        let source = format!("CAST({expression} AS {ty})");
        let bound = bind_expression(&source, None, Some((ty, typmod)), &SessionCatalog::default());
        let value = bound.and_then(|expr| expr.eval(&[], &context()));
        (ty, value.unwrap_or_else(|error| panic!("{line}: {error}")))
    };
    lines.map(read).collect()
});

/// What stands for a type in a call: arrays of integers for any array, and so on.
fn concrete(ty: DataType) -> DataType {
    match ty {
        DataType::ANYARRAY | DataType::ANYCOMPATIBLEARRAY => DataType::INT4_ARRAY,
        DataType::ANYELEMENT | DataType::ANYCOMPATIBLE | DataType::ANYNONARRAY => DataType::INT4,
        DataType::ANY => DataType::TEXT,
        DataType::ANYRANGE => DataType::INT4RANGE,
        DataType::ANYMULTIRANGE => DataType::INT4MULTIRANGE,
        other => other,
    }
}

/// All values of a type, NULL last.
fn pool(ty: DataType) -> Vec<Value> {
    let like = match concrete(ty) {
        ty if crate::types::registry::is_oid_like(ty) => DataType::OID,
        DataType::JSON => DataType::JSON,
        ty if crate::types::registry::is_text_like(ty) || ty == DataType::BPCHAR => DataType::TEXT,
        ty => ty,
    };
    let of_type = EXTREMES.iter().filter(|(known, _)| *known == like).map(|(_, value)| value.clone());
    of_type.chain([Value::Null]).collect()
}

/// Calls of one function: all combinations, or as many as a test has time for.
const COMBINATIONS_MAX: usize = 300;

/// Each value of each place comes up, whatever the number of places; which values meet is drawn by a seed.
fn combinations(types: &[DataType]) -> Vec<Vec<Value>> {
    let pools: Vec<Vec<Value>> = types.iter().map(|ty| pool(*ty)).collect();
    let total = pools.iter().fold(1usize, |total, pool| total.saturating_mul(pool.len()));
    let nth = |number: usize| {
        let mut rest = number;
        let mut take = |pool: &Vec<Value>| {
            let index = rest % pool.len();
            rest /= pool.len();
            pool[index].clone()
        };
        pools.iter().map(&mut take).collect()
    };
    if total <= COMBINATIONS_MAX * 4 {
        return (0..total).map(nth).collect();
    }
    let mut seed = 1u64;
    let mut draw = || {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (seed >> 33) as usize
    };
    (0..COMBINATIONS_MAX)
        .map(|round| {
            let fixed = round % pools.len();
            let mut values: Vec<Value> = pools.iter().map(|pool| pool[draw() % pool.len()].clone()).collect();
            values[fixed] = pools[fixed][round / pools.len() % pools[fixed].len()].clone();
            values
        })
        .collect()
}

/// Reads what came out as the client and the disk would have it.
fn show(value: &Value, ty: DataType, context: &EvalContext) {
    let _ = to_text(value, ty, context.format());
    encode_binary(value, ty, context.format(), &mut BytesMut::new());
}

fn call(id: crate::expr::FunctionId, function: &Function, values: &[Value], context: &EvalContext) -> bool {
    let types = function.args.iter().map(|ty| concrete(*ty));
    let args = values.iter().cloned().zip(types).map(|(value, ty)| Expr::Const { value, ty }).collect();
    let ty = concrete(function.returns);
    let results = match function.body {
        Body::Aggregate(kind) => {
            let mut state = State::new(kind, function.args.first().map_or(DataType::UNKNOWN, |ty| concrete(*ty)));
            let rows = [values, values].iter().try_for_each(|row| state.update(row, context));
            let merged = rows.and_then(|()| state.clone().merge(state.clone()).or(Ok(())));
            merged.and_then(|()| state.finish()).map(|value| vec![value])
        }
        _ => Expr::Call { function: id, args, ty }.eval_set(&[], context),
    };
    let Ok(results) = results else { return false };
    results.iter().take(10).for_each(|value| show(value, ty, context));
    true
}

/// The most memory that this process has had, in megabytes; 0 where the system does not say.
fn peak_megabytes() -> usize {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    line.and_then(|line| line.trim().trim_end_matches(" kB").trim().parse::<usize>().ok()).map_or(0, |kb| kb / 1024)
}

/// Runs a call and notes what went wrong.
fn watch(failures: &mut Vec<String>, what: &dyn Fn() -> String, run: impl FnOnce() -> bool) -> usize {
    match catch_unwind(AssertUnwindSafe(run)) {
        Ok(answered) => usize::from(answered),
        Err(_) => {
            failures.push(what());
            0
        }
    }
}

fn shown(values: &[Value]) -> String {
    let texts = values.iter().map(|value| to_text(value, DataType::UNKNOWN, &Default::default()));
    texts.map(|text| text.chars().take(60).collect::<String>()).collect::<Vec<_>>().join(" | ")
}

#[test]
fn no_function_panics_or_takes_absurd_memory() {
    let context = context();
    let (mut failures, mut answered) = (Vec::new(), 0);
    for (id, function) in function::all() {
        let before = peak_megabytes();
        for values in combinations(&function.args) {
            let what = || format!("{}: {}", function.signature, shown(&values));
            answered += watch(&mut failures, &what, || call(id, function, &values, &context));
        }
        let grown = peak_megabytes().saturating_sub(before);
        if grown > 1000 {
            failures.push(format!("{} took {grown} MB", function.signature));
        }
    }
    assert!(failures.is_empty(), "{} calls failed:\n{}", failures.len(), failures.join("\n"));
    assert!(answered > 10_000, "only {answered} calls had an answer");
}

#[test]
fn no_cast_panics() {
    let context = context();
    let mut failures = Vec::new();
    let types: Vec<DataType> =
        crate::types::registry::all().filter(|info| info.kind == 'b').map(|info| info.oid).collect();
    for from in &types {
        for to in types.iter().filter(|to| can_cast(*from, **to, CastContext::Explicit)) {
            for value in pool(*from) {
                for typmod in [-1, 5, 0x0002_0003 + 4] {
                    let expr = Box::new(Expr::Const { value: value.clone(), ty: *from });
                    let cast = Expr::Cast { expr, to: *to, typmod, explicit: true };
                    let what = || format!("{from} to {to} ({typmod}): {}", shown(std::slice::from_ref(&value)));
                    watch(&mut failures, &what, || match cast.eval(&[], &context) {
                        Ok(value) => {
                            show(&value, *to, &context);
                            true
                        }
                        Err(_) => false,
                    });
                }
            }
        }
    }
    assert!(failures.is_empty(), "{} casts failed:\n{}", failures.len(), failures.join("\n"));
}
