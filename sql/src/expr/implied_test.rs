use super::implied;
use crate::{
    expr::{Expr, function, predicates::conjunction},
    types::{DataType, Value},
};

fn a() -> Expr {
    Expr::Column { slot: 0, ty: DataType::INT4 }
}

fn compare(name: &str, column: Expr, value: i32) -> Expr {
    function::operator(name, Some(column), Expr::constant(Value::Int4(value), DataType::INT4)).unwrap()
}

fn not_null(column: Expr) -> Expr {
    Expr::Not(Box::new(Expr::IsNull(Box::new(column))))
}

#[test]
fn what_conditions_imply() {
    let b = Expr::Column { slot: 1, ty: DataType::INT4 };
    let is_three = compare("=", a(), 3);
    let cases = [
        // The condition itself, and what follows from the value that it fixes.
        (is_three.clone(), vec![is_three.clone()], true),
        (compare(">", a(), 2), vec![is_three.clone()], true),
        (compare(">", a(), 3), vec![is_three.clone()], false),
        (not_null(a()), vec![is_three.clone()], true),
        (not_null(a()), vec![compare(">", a(), 7)], true),
        (not_null(b.clone()), vec![is_three.clone()], false),
        (Expr::IsNull(Box::new(a())), vec![is_three.clone()], false),
        // All parts of a conjunction, one of a disjunction.
        (conjunction([is_three.clone(), compare("=", b.clone(), 1)].into_iter()), vec![is_three.clone()], false),
        (Expr::Or(vec![is_three.clone(), compare("=", b.clone(), 1)]), vec![is_three.clone()], true),
        (compare("<", a(), 9), vec![Expr::Or(vec![is_three.clone(), compare("=", a(), 5)])], true),
        (compare("<", a(), 5), vec![Expr::Or(vec![is_three.clone(), compare("=", a(), 5)])], false),
        // Another column says nothing.
        (compare("=", b, 3), vec![is_three], false),
    ];
    for (number, (wanted, conditions, expected)) in cases.into_iter().enumerate() {
        assert_eq!(implied(&wanted, &conditions), expected, "case {number}");
    }
}
