use super::{super::sample::lot_of, *};

const TABLE_ROWS: u64 = 1_000_000;
const LIMITS: Limits = Limits { target: 100, bytes_max: 1 << 20 };

/// The positions of about 30,000 rows, as a sample chooses them.
fn sampled() -> impl Iterator<Item = u64> {
    (0..TABLE_ROWS).filter(|position| lot_of(*position) < u64::MAX / 100 * 3)
}

fn describe(values: &[Value], ty: DataType, table_rows: u64, limits: Limits) -> ColumnStatistics {
    let mut observed = Observed::default();
    values.iter().for_each(|value| observed.add(value));
    observed.describe(ty, table_rows as f64, limits)
}

fn of_numbers(number: impl Fn(u64) -> Option<u64>) -> ColumnStatistics {
    let value = |position| number(position).map_or(Value::Null, |number| Value::Int8(number as i64));
    describe(&sampled().map(value).collect::<Vec<_>>(), DataType::INT8, TABLE_ROWS, LIMITS)
}

#[track_caller]
fn assert_near(found: f64, expected: f64, tolerance: f64) {
    assert!((found - expected).abs() <= tolerance, "{found} is not within {tolerance} of {expected}");
}

#[test]
fn a_key_is_distinct_ordered_and_evenly_divided() {
    let found = of_numbers(Some);
    assert_eq!((found.distinct, found.correlation, found.width), (1e6, Some(1.0), 8));
    assert!(found.common.is_empty());
    assert_eq!(found.histogram.len(), 101);
    for (bucket, bound) in found.histogram.iter().enumerate() {
        assert_near(bound.as_integer().unwrap() as f64, bucket as f64 * 1e4, 1e4);
    }
    assert_eq!(of_numbers(|position| Some(TABLE_ROWS - position)).correlation, Some(-1.0));
}

#[test]
fn few_values_are_all_listed() {
    let found = of_numbers(|position| (position % 5 > 0).then_some(position % 5));
    assert_eq!((found.distinct, found.common.len(), found.histogram.len()), (4.0, 4, 0));
    assert_near(found.null_share, 0.2, 0.01);
    found.common.iter().for_each(|(_, share)| assert_near(*share, 0.2, 0.01));
}

#[test]
fn uniform_values_are_counted_within_a_tenth() {
    for distinct in [1000, 20_000, 250_000] {
        let found = of_numbers(|position| Some(position * 7919 % distinct));
        assert_near(found.distinct, distinct as f64, distinct as f64 / 10.0);
        assert_near(found.correlation.unwrap(), 0.0, 0.05);
    }
}

#[test]
fn frequent_values_stand_out_and_are_not_in_the_histogram() {
    let found = of_numbers(|position| match position % 10 {
        0..3 => Some(0),
        3 => Some(1),
        _ => Some(position + 2),
    });
    let common: Vec<_> = found.common.iter().map(|(value, _)| value.as_integer().unwrap()).collect();
    assert_eq!(common, [0, 1]);
    assert_near(found.common[0].1, 0.3, 0.01);
    assert_near(found.common[1].1, 0.1, 0.01);
    assert!(found.histogram[0] > Value::Int8(1) && found.histogram.is_sorted());
}

#[test]
fn a_whole_table_is_described_exactly() {
    let found = describe(&[1, 2, 2, 3, 3, 3, 4].map(Value::Int4), DataType::INT4, 7, LIMITS);
    assert_eq!(found.distinct, 4.0);
    assert_eq!(found.common, [(Value::Int4(3), 3.0 / 7.0), (Value::Int4(2), 2.0 / 7.0)]);
    assert_eq!(found.histogram, [1, 4].map(Value::Int4));
}

#[test]
fn nulls_and_wide_values_have_no_lists() {
    let found = of_numbers(|_| None);
    assert_eq!((found.null_share, found.distinct, found.correlation, found.width), (1.0, 0.0, None, 0));
    let mut observed = Observed::default();
    (0..10).for_each(|_| observed.add_wide(5000));
    let found = observed.describe(DataType::TEXT, 100.0, LIMITS);
    assert_eq!((found.distinct, found.width, found.histogram.len()), (100.0, 5000, 0));
}

#[test]
fn lists_shrink_to_their_bytes() {
    let values: Vec<Value> = (0..1000).map(|number| Value::text(format!("{number:0500}"))).collect();
    let found = describe(&values, DataType::TEXT, 1000, Limits { bytes_max: 10_000, ..LIMITS });
    assert_eq!(found.histogram.len(), 13);
}

#[test]
fn dependent_columns_have_few_combinations() {
    let row = |position: u64| [position % 100, position % 10, position / 100 % 7].map(|n| Value::Int8(n as i64));
    let rows: Vec<[Value; 3]> = sampled().map(row).collect();
    let count = |slots| distinct_combinations(rows.iter().map(|row| &row[..]).collect(), slots, rows.len(), 1e6);
    assert_eq!((count(&[0, 1]), count(&[0, 2])), (100.0, 700.0));
}
