//! Workloads × nemeses on real processes: no anomaly at the level promised, no acknowledged write lost, and a recovery.

use std::fs;

use jepsen::real::matrix::QUICK;
use serde_json::Value;

use super::{list, run, seconds};

fn pair(text: &str) {
    let (workload, nemesis) = text.split_once(':').expect("a pair");
    let (seconds, nemesis) = (seconds().to_string(), nemesis.replace('+', ","));
    let name = text.replace(':', "-");
    let arguments = ["--workload", workload, "--nemesis", &nemesis, "--time", &seconds];
    let Some((outcome, code)) = run(&name, &arguments) else { return };
    report(text, &outcome);
    let wrong = [list(&outcome, "anomalies"), list(&outcome, "problems")].concat();
    assert!(wrong.is_empty(), "{text}, seed {}:\n{}\n{}", outcome["seed"], wrong.join("\n"), evidence(&outcome));
    assert_eq!((outcome["judgement"].as_str(), code), (Some("valid"), 0), "{text}");
    let committed = outcome["verdict"]["committed"].as_u64().unwrap_or(0);
    assert!(committed >= 100, "{text}: {committed} transactions are too few to find anything in");
    let faults = outcome["faults"].as_array().expect("faults");
    assert!(!faults.is_empty(), "{text}: nothing went wrong");
    assert!(faults.iter().any(|fault| fault["what"] != "0 ranges merged away"), "{text}: no range was merged");
}

/// The last faults and the end of each log: of a run on the build server, nothing is kept but what is printed.
fn evidence(outcome: &Value) -> String {
    const FAULTS: usize = 4;
    const LINES: usize = 12;
    let faults = outcome["faults"].as_array().into_iter().flatten().map(Value::to_string);
    let mut lines: Vec<String> = faults.rev().take(FAULTS).collect();
    let files = fs::read_dir(outcome["out"].as_str().unwrap_or_default()).into_iter().flatten().flatten();
    for log in files.map(|file| file.path()).filter(|path| path.extension().is_some_and(|ending| ending == "log")) {
        let text = fs::read_to_string(&log).unwrap_or_default();
        lines.push(format!("{}:", log.display()));
        lines.extend(text.lines().skip(text.lines().count().saturating_sub(LINES)).map(str::to_owned));
    }
    lines.join("\n")
}

fn report(text: &str, outcome: &Value) {
    let recovery = &outcome["recovery"];
    println!(
        "{text}: {} committed, {} aborted, {} unknown, {} faults; after healing: first success {} ms, half rate {} ms; \
         longest pause {} ms",
        outcome["verdict"]["committed"],
        outcome["verdict"]["aborted"],
        outcome["verdict"]["unknown"],
        outcome["faults"].as_array().map_or(0, Vec::len),
        recovery["first_success_ms"],
        recovery["half_throughput_ms"],
        recovery["longest_gap_ms"],
    );
}

/// One test for each pair, so that each has a line of its own in the report.
macro_rules! pairs {
    ($($name:ident: $text:literal,)*) => {
        $(
            #[test]
            fn $name() {
                pair($text);
            }
        )*

        #[test]
        fn these_are_the_pairs_of_the_command() {
            assert_eq!([$($text),*], QUICK);
        }
    };
}

pairs! {
    append_kill_leader: "list-append:kill-leader",
    append_kill_oracle: "list-append:kill-oracle",
    append_kill_all_with_slow_disks: "list-append:kill-all+slow-disk",
    append_pause: "list-append:pause",
    append_halves: "list-append:halves",
    append_one_way: "list-append:one-way",
    append_transfers_and_splits: "list-append:transfer-leader+split",
    append_clock_strobe: "list-append:clock-strobe",
    append_reorder: "list-append:reorder",
    append_moves_and_upgrades: "list-append:move-storm+rolling-upgrade",
    bank_kill_majority: "bank:kill-majority",
    bank_ring: "bank:ring",
    bank_merge_storm: "bank:merge-storm",
    bank_flapping: "bank:flapping",
    bank_slow_disk: "bank:slow-disk",
    bank_rolling_restart: "bank:rolling-restart",
    bank_join_remove_replace: "bank:join+remove+replace",
    register_isolate_leader: "register:isolate-leader",
    register_pause_and_transfers: "register:pause+transfer-leader",
    register_delay: "register:delay",
    register_bridge: "register:bridge",
    set_kill_majority: "set:kill-majority",
    past_isolate_node: "past:isolate-node",
}
