use base::{IndexId, TableId};
use txn::Pushdown as _;

use super::*;
use crate::{
    catalog::descriptor::{Column, ColumnId, Index, IndexColumn, IndexKind, Table},
    expr::{aggregate, function},
    interrupt,
    types::{DataType, Numeric, Value},
    vector::{Chunk, Keyed, Pairing, Yields},
};

/// (a int primary key, b int, c text)
fn layout() -> IndexLayout {
    let column = |id: u16, ty: DataType| Column {
        id: ColumnId(id),
        name: format!("c{id}"),
        ty,
        typmod: -1,
        not_null: false,
        default: None,
        owned_sequence: None,
        missing: None,
        identity: None,
    };
    let index = Index {
        id: IndexId(1),
        oid: 1,
        name: "pk".into(),
        kind: IndexKind::Primary,
        unique: true,
        constraint: true,
        columns: vec![IndexColumn { column: ColumnId(1), descending: false, nulls_first: false }],
        include: Vec::new(),
        hidden_row_id: false,
    };
    let table = Table {
        columns: vec![column(1, DataType::INT4), column(2, DataType::INT4), column(3, DataType::TEXT)],
        next_column_id: 4,
        indexes: vec![index],
        next_index_id: 2,
        checks: Vec::new(),
        foreign_keys: Vec::new(),
        domains: Default::default(),
        details: Default::default(),
    };
    IndexLayout::new(TableId(9), &table, table.primary()).unwrap()
}

fn entries() -> Vec<(Bytes, Bytes)> {
    (1..=6)
        .map(|a| layout().encode(&[Value::Int4(a), Value::Int4(a % 3), Value::text(format!("row {a}"))]).unwrap())
        .collect()
}

fn slot(slot: usize) -> Expr {
    Expr::Column { slot, ty: DataType::INT4 }
}

fn compare(name: &str, left: Expr, right: i32) -> Expr {
    function::operator(name, Some(left), Expr::constant(Value::Int4(right), DataType::INT4)).unwrap()
}

fn context() -> EvalContext {
    EvalContext::new(Arc::new(SessionView::default()))
}

fn run(program: Program) -> (Vec<Verdict>, Option<Bytes>) {
    assert!(program.is_pushable());
    let mut sink = Compiler.compile(&program.encode().unwrap()).unwrap();
    let verdicts = entries().iter().map(|(key, value)| sink.row(key, value).unwrap()).collect();
    (verdicts, sink.finish().unwrap())
}

#[test]
fn a_filter_keeps_the_rows_that_pass() {
    let filter = compare(">", slot(1), 0);
    let (verdicts, pushed) = run(Program::new(layout(), Some(filter), Output::Rows, &context()));
    let kept: Vec<bool> = verdicts.iter().map(|verdict| *verdict == Verdict::Keep).collect();
    assert_eq!(kept, [true, true, false, true, true, false]);
    assert!(pushed.is_none());
}

/// A session's thread steps its node's core, and may run the programs of others there.
#[test]
fn a_program_is_not_cancelled_with_the_statement_whose_thread_runs_it() {
    let (_, client) = txn::testing::World::real(1).gateway(txn::Options::default());
    let mut watch = Some(interrupt::Watch::new(Arc::new(true.into()), None, client.runtime));
    let program = Program::new(layout(), Some(compare(">", slot(0), 0)), Output::Rows, &context());
    let _watched = Watched::begin(&mut watch);
    assert_eq!(run(program), (vec![Verdict::Keep; 6], None));
    assert!(interrupt::check().is_err());
}

#[test]
fn parameters_travel_by_value() {
    let parameter = Expr::Parameter { index: 0, ty: DataType::INT4 };
    let filter = function::operator("=", Some(slot(0)), parameter).unwrap();
    let context = EvalContext { parameters: Arc::from([Value::Int4(4)]), ..context() };
    let (verdicts, _) = run(Program::new(layout(), Some(filter), Output::Rows, &context));
    assert_eq!(verdicts.iter().position(|verdict| *verdict == Verdict::Keep), Some(3));
}

#[test]
fn a_projection_leaves_the_other_columns_out() {
    let (verdicts, _) = run(Program::new(layout(), None, Output::Columns(vec![1]), &context()));
    let (key, whole) = &entries()[1];
    let Verdict::Replace(value) = &verdicts[1] else { panic!("not replaced") };
    assert!(value.len() < whole.len());
    let mut row = layout().empty_row();
    layout().decode(key, value, &mut row, Some(&[true, true, false])).unwrap();
    assert_eq!(row, [Value::Int4(2), Value::Int4(2), Value::Null]);
}

#[test]
fn partial_aggregates_for_an_earlier_release_merge() {
    let aggregates = vec![
        aggregate::resolve("count", None, vec![]).unwrap(),
        aggregate::resolve("avg", None, vec![slot(0)]).unwrap(),
        aggregate::resolve("max", None, vec![slot(0)]).unwrap(),
    ];
    let output = Output::Aggregate { group_by: vec![slot(1)], aggregates };
    let program = Program::new(layout(), Some(compare("<", slot(0), 6)), output, &context());
    let page = || {
        let (verdicts, pushed) = run(program.clone());
        assert!(verdicts.iter().all(|verdict| *verdict == Verdict::Drop));
        let Pushed::Groups(groups) = postcard::from_bytes(&pushed.unwrap()).unwrap() else { panic!("no groups") };
        groups
    };
    let merged = |(mut state, other): (State, State)| {
        state.merge(other).unwrap();
        state.finish().unwrap()
    };
    let shown: Vec<String> = std::iter::zip(page(), page())
        .map(|((key, states), (_, others))| {
            let values: Vec<Value> = states.into_iter().zip(others).map(merged).collect();
            let text = |value: &Value| crate::types::to_text(value, DataType::UNKNOWN, &Default::default());
            format!("{} {}", text(&key[0]), values.iter().map(text).collect::<Vec<_>>().join(" "))
        })
        .collect();
    assert_eq!(shown, ["0 2 3.0000000000000000 3", "1 4 2.5000000000000000 4", "2 4 3.5000000000000000 5"]);
}

/// Joins `(a, b)` by `b` with these keys and their tenfolds, and keeps `a > 1`.
fn joining(keys: &[i32]) -> Program {
    let column = |factor: i32| Chunk::from_rows(keys.iter().map(|key| [Value::Int4(key * factor)]));
    let (held, pairing) =
        (Keyed { keys: column(1), rows: column(10) }, Pairing { yields: Yields::Pairs, held_first: false });
    let join = Step::Join(Broadcast { held, keys: vec![slot(1)], pairing, on: None });
    let steps = vec![join, Step::Filter(compare(">", slot(0), 1)), Step::Project(vec![slot(0), slot(2)])];
    let pipeline = Pipeline { columns: vec![Some(0), Some(1)], steps, aggregation: None };
    Program::new(layout(), None, Output::Pipeline(pipeline), &context())
}

#[test]
fn a_pipeline_answers_in_columns_and_counts_its_rows() {
    let (verdicts, pushed) = run(joining(&[2, 1]));
    assert!(verdicts.iter().all(|verdict| *verdict == Verdict::Drop));
    let piped = decode_pushed(&pushed.unwrap()).unwrap();
    assert_eq!(piped.counts, [6, 4, 3, 3]);
    let rows: Vec<Row> = piped.chunks.into_iter().flat_map(Chunk::into_rows).collect();
    assert_eq!(rows, [[2, 20], [4, 10], [5, 20]].map(|row| row.map(Value::Int4)));
}

#[test]
fn leaders_refuse_a_join_that_multiplies_rows() {
    assert!(Compiler.compile(&joining(&[1, 1]).encode().unwrap()).is_err());
}

#[test]
fn an_error_of_an_expression_keeps_its_sqlstate() {
    let quotient = function::operator("/", Some(slot(0)), slot(1)).unwrap();
    let (verdicts, pushed) = run(Program::new(layout(), Some(compare(">", quotient, 0)), Output::Rows, &context()));
    // The third row divides by zero: from there on nothing comes out.
    assert_eq!(verdicts.iter().filter(|verdict| **verdict == Verdict::Keep).count(), 2);
    let error = decode_pushed(&pushed.unwrap()).unwrap_err();
    assert_eq!((error.state(), error.fields().message.as_str()), (SqlState::DIVISION_BY_ZERO, "division by zero"));
}

#[test]
fn what_needs_the_gateway_is_not_pushable() {
    let volatile = function::operator(
        "<",
        Some(Expr::constant(Value::Float8(0.5), DataType::FLOAT8)),
        function::call("random", None, vec![]).unwrap(),
    );
    let program = Program::new(layout(), Some(volatile.unwrap()), Output::Rows, &context());
    assert!(!program.is_pushable());
}

#[test]
fn hostile_programs_are_refused() {
    let program = Program::new(layout(), Some(compare(">", slot(1), 0)), Output::Rows, &context()).encode().unwrap();
    for end in 0..program.len() {
        let _ = Compiler.compile(&program[..end]);
    }
    assert!(Compiler.compile(&[0xff; 40]).is_err());
}

/// `NOT NOT … b > 0`, so many levels deep.
fn nested(levels: usize) -> Expr {
    (2..levels).fold(compare(">", slot(1), 0), |expr, _| Expr::Not(Box::new(expr)))
}

fn filtering(filter: Expr) -> Program {
    Program { filter: Some(filter), ..Program::new(layout(), None, Output::Rows, &context()) }
}

#[test]
fn deep_expressions_stay_at_the_gateway() {
    let limit = (1..).find(|levels| !nested(*levels).is_pushable()).unwrap() - 1;
    assert!(limit >= 50);
    // What is allowed runs on a stack that is smaller than that of any thread of a node.
    let run = move || {
        let mut sink = Compiler.compile(&filtering(nested(limit)).encode().unwrap()).unwrap();
        let (key, value) = &entries()[0];
        sink.row(key, value).unwrap();
    };
    std::thread::Builder::new().stack_size(1 << 20).spawn(run).unwrap().join().unwrap();
}

#[test]
fn leaders_refuse_programs_of_any_depth() {
    // One level more is one byte more: what the encodings of two and of three have in common, and then a million of them.
    let encode = |levels| filtering(nested(levels)).encode().unwrap();
    let (two, three) = (encode(3), encode(4));
    assert_eq!(three.len(), two.len() + 1);
    let at = two.iter().zip(three.iter()).position(|(a, b)| a != b).unwrap();
    let mut hostile = two.to_vec();
    hostile.splice(at..at, vec![three[at]; 1_000_000]);
    assert!(Compiler.compile(&hostile).is_err());
}

#[test]
fn what_makes_much_of_little_stays_at_the_gateway() {
    let text = |slot| Expr::Column { slot, ty: DataType::TEXT };
    let constant = |text: &str| Expr::constant(Value::text(text), DataType::TEXT);
    let is_pushable = |name, args| function::call(name, None, args).unwrap().is_pushable();
    assert!(!is_pushable("repeat", vec![text(2), slot(0)]));
    assert!(!is_pushable("replace", vec![text(2), constant("a"), text(2)]));
    assert!(is_pushable("replace", vec![text(2), constant("a"), constant("b")]));
    let number = |text| Expr::constant(Value::Numeric(Numeric::parse(text).unwrap()), DataType::NUMERIC);
    assert!(is_pushable("sqrt", vec![number("1e100")]) && !is_pushable("sqrt", vec![number("1e100000")]));
}
