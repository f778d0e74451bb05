//! The client half against real evaluators in a small world (`txn::testing`): stories as golden scripts, and seeded random runs
//! under loss, repetition, splits, changes of leaders and deaths of gateways.

mod collecting;
mod crash;
mod divided;
mod history;
mod plain;
mod programs;
mod pushed;
mod random;
mod releasing;
mod replay;
mod starving;
mod story;
mod waiting;

use test_each_file::test_each_path;

test_each_path! { in "./txn/tests/scripts/txn" as txn => story::run }
test_each_path! { in "./txn/tests/scripts/anomaly" as anomaly => story::run }
