use super::*;
use crate::error::SqlError;

fn fresh(value: i64) -> impl FnOnce() -> Result<Value> {
    move || Ok(Value::Int8(value))
}

fn never() -> Result<Value> {
    panic!("called again")
}

#[test]
fn another_run_gets_the_same_values_and_calls_nothing() {
    let draws = Draws::default();
    assert_eq!(draws.draw("random", &[], fresh(1)).unwrap(), Value::Int8(1));
    assert_eq!(draws.draw("setval", &[], fresh(2)).unwrap(), Value::Int8(2));
    assert_eq!(draws.draw("nextval", &[], fresh(3)).unwrap(), Value::Int8(3));
    for _ in 0..2 {
        draws.rewind();
        assert_eq!(draws.draw("random", &[], never).unwrap(), Value::Int8(1));
        assert_eq!(draws.draw("setval", &[], never).unwrap(), Value::Int8(2));
        assert!(draws.are_same(false) && !draws.are_same(true), "one is missing");
        assert_eq!(draws.draw("nextval", &[], never).unwrap(), Value::Int8(3));
        assert!(draws.are_same(true));
    }
}

#[test]
fn more_calls_or_others_are_noticed() {
    let draws = Draws::default();
    draws.draw("random", &[], fresh(1)).unwrap();
    draws.rewind();
    draws.draw("random", &[], never).unwrap();
    draws.draw("random", &[], fresh(2)).unwrap();
    assert!(
        draws.are_same(false) && !draws.are_same(true),
        "a portal that goes on may draw more, one that ended may not"
    );
    draws.rewind();
    assert_eq!(draws.draw("nextval", &[], fresh(9)).unwrap(), Value::Int8(9));
    assert!(!draws.are_same(false));
}

#[test]
fn other_arguments_make_another_call() {
    let draws = Draws::default();
    draws.draw("setval", &[Value::Int8(70)], fresh(70)).unwrap();
    draws.rewind();
    assert_eq!(draws.draw("setval", &[Value::Int8(71)], fresh(71)).unwrap(), Value::Int8(71));
    assert!(!draws.are_same(false));
}

#[test]
fn a_call_that_fails_is_made_again() {
    let draws = Draws::default();
    draws.draw("random", &[], fresh(1)).unwrap();
    for _ in 0..2 {
        draws.draw("setval", &[], || Err(SqlError::internal("out of bounds"))).unwrap_err();
        assert!(draws.are_same(false));
        draws.rewind();
        draws.draw("random", &[], never).unwrap();
    }
}

#[test]
fn too_many_are_not_kept() {
    let draws = Draws::default();
    for number in 0..=DRAWS_MAX as i64 {
        assert!(draws.are_known());
        draws.draw("random", &[], fresh(number)).unwrap();
    }
    assert!(!draws.are_known());
    draws.rewind();
    draws.draw("random", &[], fresh(1)).unwrap();
}
