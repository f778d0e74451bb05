//! No answer depends on the form of a vector: each is compared with what single values give.

use std::collections::BTreeMap;

use proptest::{collection::vec, prelude::*, sample::select as one_of};

use super::*;
use crate::{
    error::{Result, SqlState},
    expr::{EvalContext, Expr, cast, function},
    types::{DataType, Numeric, Row, convert::CastContext},
};

const TYPES: [DataType; 5] = [DataType::INT2, DataType::INT4, DataType::INT8, DataType::NUMERIC, DataType::NUMERIC];

/// Mostly small, so that most chunks get through the kernels; else at the edge of `min..=max`.
fn integer(min: i64, max: i64) -> impl Strategy<Value = i64> {
    prop_oneof![30 => -9..10_i64, 1 => one_of(vec![min, max, max / 2 + 1, -1])]
}

fn nullable(value: impl Strategy<Value = Value> + 'static) -> impl Strategy<Value = Value> {
    prop_oneof![6 => value, 1 => Just(Value::Null)]
}

/// A row of [`TYPES`]. The last column has several scales.
fn row() -> impl Strategy<Value = Row> {
    let numeric = |(digits, scale)| Value::Numeric(Numeric::Small { digits, scale });
    vec![
        nullable(integer(i16::MIN.into(), i16::MAX.into()).prop_map(|number| Value::Int2(number as i16))).boxed(),
        nullable(integer(i32::MIN.into(), i32::MAX.into()).prop_map(|number| Value::Int4(number as i32))).boxed(),
        nullable(integer(i64::MIN, i64::MAX).prop_map(Value::Int8)).boxed(),
        nullable((integer(i64::MIN, i64::MAX), Just(2)).prop_map(numeric)).boxed(),
        nullable((one_of(vec![0, 1, 10, 100]), prop_oneof![9 => Just(1_u16), 1 => 0..3_u16]).prop_map(numeric)).boxed(),
    ]
}

fn arithmetic() -> impl Strategy<Value = Expr> {
    let column = (0..TYPES.len()).prop_map(|slot| Expr::Column { slot, ty: TYPES[slot] });
    let constant = (row(), 0..TYPES.len()).prop_map(|(row, slot)| Expr::constant(row[slot].clone(), TYPES[slot]));
    prop_oneof![3 => column, 1 => constant].prop_recursive(3, 8, 2, |inner| {
        let cast = |(expr, to)| cast::coerce(expr, to, -1, CastContext::Explicit).unwrap();
        prop_oneof![4 => binary(&["+", "-", "*", "/", "%"], inner.clone()), 1 => (inner, one_of(&TYPES[..])).prop_map(cast)]
    })
}

fn binary(names: &'static [&str], operand: impl Strategy<Value = Expr> + Clone) -> impl Strategy<Value = Expr> {
    (one_of(names), operand.clone(), operand).prop_map(|(name, a, b)| function::operator(name, Some(a), b).unwrap())
}

fn context() -> EvalContext {
    EvalContext::new(Arc::default())
}

/// The rows with their columns in the form that comes by itself, as plain values, or coded.
fn chunk(rows: &[Row], form: usize) -> Chunk {
    let column = |slot: usize| {
        let values = rows.iter().map(|row| row[slot].clone());
        let dictionary: BTreeMap<String, Value> = values.clone().map(|value| (format!("{value:?}"), value)).collect();
        let code = |value| dictionary.keys().position(|known| *known == format!("{value:?}")).unwrap() as u8;
        match form % 3 {
            0 => values.collect(),
            1 => Vector::Values(values.collect()),
            _ => Vector::coded(&Arc::new(dictionary.values().cloned().collect()), values.map(code).collect()),
        }
    };
    Chunk::new(rows.len(), (0..rows[0].len()).map(column))
}

/// Types and scales count.
fn shown<T: std::fmt::Debug>(result: Result<T>) -> std::result::Result<String, SqlState> {
    result.map(|value| format!("{value:?}")).map_err(|error| error.state())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(1500))]

    #[test]
    fn expressions_give_what_they_give_row_by_row(expr in arithmetic(), rows in vec(row(), 1..5), form in 0..4_usize) {
        let context = context();
        let expected: Result<Vec<Row>> = rows.iter().map(|row| Ok(vec![expr.eval(row, &context)?])).collect();
        let found = at_once(Remainder::new(chunk(&rows, form)).evaluate(&[&expr], &mut &context));
        prop_assert_eq!(shown(found.map(|found| found.keys.into_rows())), shown(expected));
    }

    #[test]
    fn conditions_select_what_they_do_row_by_row(
        condition in binary(&["=", "<", "<=", ">", ">=", "<>"], arithmetic().boxed()),
        rows in vec(row(), 1..6),
        form in 0..4_usize,
    ) {
        let context = context();
        let verdicts: Result<Vec<bool>> = rows.iter().map(|row| condition.eval_filter(row, &context)).collect();
        let expected = verdicts.map(|verdicts| positions_where(rows.len(), |at| verdicts[at]));
        prop_assert_eq!(shown(at_once(select(&condition, &chunk(&rows, form), &mut &context))), shown(expected));
    }
}

proptest! {
    #[test]
    fn rows_stay_what_they_are(parts in vec((vec(row(), 1..6), 0..3_usize), 1..4), picks in vec(0..20_u32, 0..12)) {
        let mut all = Chunk::default();
        for (rows, form) in &parts {
            all.append(postcard::from_bytes(&postcard::to_stdvec(&chunk(rows, *form)).unwrap()).unwrap());
        }
        let rows: Vec<Row> = parts.into_iter().flat_map(|(rows, _)| rows).collect();
        let picks: Vec<u32> = picks.into_iter().map(|at| if (at as usize) < rows.len() { at } else { NONE }).collect();
        let picked = |at: &u32| rows.get(*at as usize).cloned().unwrap_or(vec![Value::Null; TYPES.len()]);
        prop_assert_eq!(shown(Ok(all.gather(&picks).into_rows())), shown(Ok(Vec::from_iter(picks.iter().map(picked)))));
        prop_assert_eq!(shown(Ok(all.into_rows())), shown(Ok(rows)));
    }

    #[test]
    fn equal_keys_have_one_number(parts in vec((vec(row(), 1..20), 0..3_usize, 0..3_usize), 1..5)) {
        let (mut set, mut expected) = (KeySet::default(), BTreeMap::new());
        for (rows, form, integer) in parts {
            let keys: Vec<Row> = rows.iter().map(|row| vec![row[integer].clone(), row[4].clone()]).collect();
            let known: Vec<u32> = keys.iter().map(|key| expected.get(key).copied().unwrap_or(NONE)).collect();
            prop_assert_eq!(set.find(&chunk(&keys, form)), known);
            let number = |key: &Row| {
                let next = expected.len() as u32;
                *expected.entry(key.clone()).or_insert(next)
            };
            prop_assert_eq!(set.insert(&chunk(&keys, form)).0, Vec::from_iter(keys.iter().map(number)));
        }
    }

    #[test]
    fn damaged_chunks_are_refused_or_harmless(rows in vec(row(), 1..4), form in 0..3_usize, at: usize, byte: u8) {
        let mut bytes = postcard::to_stdvec(&chunk(&rows, form)).unwrap();
        let at = at % bytes.len();
        bytes[at] = byte;
        if let Ok(read) = postcard::from_bytes::<Chunk>(&bytes) {
            let first = read.slice(0..read.len().min(100));
            prop_assert_eq!(first.hashes(0).len(), first.into_rows().len());
        }
    }
}

#[test]
fn kernels_do_the_usual_arithmetic() {
    let row = vec![Value::Int2(1), Value::Int4(2), Value::Int8(3), Value::Numeric(Numeric::parse("0.04").unwrap())];
    let column = |slot: usize| Expr::Column { slot, ty: TYPES[slot] };
    let difference = function::operator("-", Some(column(1)), column(3)).unwrap();
    let product = function::operator("*", Some(difference), column(3)).unwrap();
    let (rows, context) = (chunk(&[row], 0), context());
    assert_eq!(
        kernels::values(&product, &rows, &context).unwrap().value(0),
        Value::Numeric(Numeric::parse("0.0784").unwrap())
    );
    let comparison = function::operator("<", Some(product), column(2)).unwrap();
    assert_eq!(kernels::selection(&comparison, &rows, &context), Some(vec![0]));
}

#[test]
fn large_values_end_a_batch() {
    let [text, count] = [(Value::text("x"), DataType::TEXT), (Value::Int4(100_000), DataType::INT4)];
    let large =
        function::call("repeat", None, [text, count].map(|(value, ty)| Expr::constant(value, ty)).into()).unwrap();
    let (mut rest, mut lengths) = (Remainder::new(Chunk::nulls(10, 0)), Vec::new());
    while !rest.is_empty() {
        lengths.push(at_once(rest.evaluate(&[&large], &mut &context())).unwrap().len());
    }
    assert_eq!(lengths, [3, 3, 3, 1]);
}

#[test]
fn rows_carry_only_the_large_values_that_they_have() {
    let dictionary = Arc::new(["a", &"x".repeat(100_000), "b"].into_iter().map(Value::text).collect());
    for (codes, bytes_max) in [(vec![2, 0, 2, 2], 200), (vec![1, 0, 1, 1], 101_000), (vec![2, 0], 200)] {
        let vector = Vector::coded(&dictionary, codes.clone());
        assert!(vector.size_bytes() < bytes_max);
        assert!(codes.iter().enumerate().all(|(at, code)| vector.value(at) == dictionary.values[usize::from(*code)]));
    }
}
