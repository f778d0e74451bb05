use super::*;
use crate::plpgsql::syntax::{Action, LoopKind};

fn parsed(text: &str) -> Function {
    let integer = || Type::Named("integer".to_owned());
    let variables = vec![(vec!["a".to_owned(), "$1".to_owned()], integer())];
    parse(text, Prelude { label: "f".to_owned(), variables, returns: crate::plpgsql::syntax::Returns::Value })
        .expect(text)
}

fn refused(text: &str) -> String {
    parse(text, Prelude::default()).expect_err(text).to_string()
}

#[test]
fn into_is_taken_out_of_sql() {
    let function =
        parsed("declare x int; begin select a into strict x from t where into_ = 1; insert into t values (1); end");
    let [first, second] = &function.body.body[..] else { panic!("two statements") };
    let Action::Sql { statement, into: Some(into) } = &first.action else { panic!("with a target") };
    assert_eq!(statement.text.split_whitespace().collect::<Vec<_>>().join(" "), "select a from t where into_ = 1");
    assert!(into.strict);
    assert!(matches!(&second.action, Action::Sql { into: None, .. }));
}

#[test]
fn loops_are_told_apart_by_what_follows() {
    let text = "declare r record; begin for i in 1..10 loop null; end loop; for r in select 1 loop null; end loop; \
                foreach a in array x loop null; end loop; end";
    let kinds: Vec<&str> = parsed(text).body.body.iter().map(|statement| statement.action.name()).collect();
    assert_eq!(kinds, ["FOR with integer loop variable", "FOR over SELECT rows", "FOREACH over array"]);
}

#[test]
fn case_within_an_expression_does_not_end_it() {
    let function = parsed("begin if case when a = 1 then true else false end then null; end if; end");
    let Action::If { branches, .. } = &function.body.body[0].action else { panic!("IF") };
    assert_eq!(branches[0].0.text, "case when a = 1 then true else false end");
}

#[test]
fn names_are_looked_up_outwards() {
    let function =
        parsed("<<outer>> declare x int; begin declare x int; begin outer.x := x; a := 2; f.a := 3; end; end");
    let Action::Block(inner) = &function.body.body[0].action else { panic!("a block") };
    let targets: Vec<usize> = inner
        .body
        .iter()
        .map(|statement| match &statement.action {
            Action::Assign { target, .. } => target.variable,
            _ => panic!("an assignment"),
        })
        .collect();
    // `a`, FOUND, the outer `x` and the inner one.
    assert_eq!(targets, [2, 0, 0]);
}

#[test]
fn what_is_wrong_is_told() {
    assert_eq!(refused("begin foo bar; end"), "42601: syntax error at or near \"foo\"");
    assert_eq!(refused("begin x := 1; end"), "42601: \"x\" is not a known variable");
    assert_eq!(refused("begin exit; end"), "42601: EXIT cannot be used outside a loop, unless it has a label");
    assert_eq!(refused("begin raise notice '% %', 1; end"), "42601: too few parameters specified for RAISE");
    assert_eq!(refused("begin null; "), "42601: syntax error at end of input");
    assert_eq!(refused("begin loop null; end loop x; end"), "42601: end label \"x\" specified for unlabeled block");
}

#[test]
fn a_loop_without_conditions_is_one() {
    let function = parsed("begin <<l>> loop exit l when a > 1; end loop l; end");
    let Action::Loop(found) = &function.body.body[0].action else { panic!("a loop") };
    assert!(matches!(found.kind, LoopKind::Endless));
    assert_eq!(found.label.as_deref(), Some("l"));
}
