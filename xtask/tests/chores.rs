//! The chores that are tests too, with the program that was built beside them.

use std::{path::Path, process::Command};

#[test]
fn hostile_statements_hurt_nobody_else() {
    run("hostile");
}

#[test]
fn scripts_are_answered_as_by_postgresql() {
    run("differ");
}

#[test]
fn tpch_has_the_answers_of_postgresql() {
    run("bench tpch --single --scale 0.002 --rounds 1");
}

fn run(chore: &str) {
    let xtask = Path::new(env!("CARGO_BIN_EXE_xtask"));
    let locus = xtask.with_file_name("locus");
    assert!(locus.exists(), "build it first: cargo build --bin locus");
    let status =
        Command::new(xtask).args(chore.split(' ')).env("LOCUS_BENCH_BINARY", locus).status().expect("the xtask");
    assert!(status.success(), "the failures are printed above");
}
