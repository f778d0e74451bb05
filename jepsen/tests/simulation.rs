//! The simulated world inside `./test`: some seeds of every workload are green, a seed replays exactly, and seeds that once
//! found something stay green. `cargo xtask sim --seeds 1000` runs more; planted bugs are in `planted.rs`.

use jepsen::sim::{NAMES, RunOptions, run};

const SEEDS: u64 = 4;

fn is_green(seed: u64, workload: &str) -> u64 {
    let report = run(&RunOptions::new(seed, workload));
    assert!(report.is_green(), "seed {seed} ({:?}): {:#?}", report.parameters, report.failures);
    report.operations.committed as u64
}

fn all_green(workload: &str) {
    let committed: u64 = (1..=SEEDS).map(|seed| is_green(seed, workload)).sum();
    assert!(committed > SEEDS * 50, "the workload hardly got anything done: {committed} commits");
}

/// Two tests for each workload.
macro_rules! green {
    ($($test:ident $workload:literal)*) => {
        $(
            mod $test {
                #[test]
                fn is_green() {
                    super::all_green($workload);
                }

                #[test]
                fn replays_exactly() {
                    super::replays_exactly($workload);
                }
            }
        )*

        #[test]
        fn no_workload_is_forgotten() {
            let mut tested = [$($workload),*];
            let mut names = NAMES;
            tested.sort_unstable();
            names.sort_unstable();
            assert_eq!(tested, names);
        }
    };
}

green! {
    advisory "advisory"
    ambiguous_commit "ambiguous-commit"
    backups "backups"
    bank "bank"
    bulk "bulk"
    causal_reverse "causal-reverse"
    collected "collected"
    counter "counter"
    ddl "ddl"
    deferred "deferred"
    foreign_key "foreign-key"
    interactive "interactive"
    kv_append "kv-append"
    list_append "list-append"
    long_fork "long-fork"
    migrations "migrations"
    monotonic "monotonic"
    mutex "mutex"
    notify "notify"
    past "past"
    predicate "predicate"
    queue "queue"
    register "register"
    rw_register "rw-register"
    savepoints "savepoints"
    sequence "sequence"
    sequential "sequential"
    set "set"
    set_by_index "set-by-index"
    triggers "triggers"
    unique "unique"
}

fn replays_exactly(workload: &str) {
    let place = NAMES.iter().take_while(|name| **name != workload).count();
    let options = RunOptions::new(1000 + place as u64, workload);
    assert_eq!(run(&options).trace_hash, run(&options).trace_hash);
}

/// Two sessions took turns at one index build, and each began anew when the other had come to the end.
#[test]
fn a_job_that_two_sessions_work_on_ends() {
    is_green(129, "ddl");
}
