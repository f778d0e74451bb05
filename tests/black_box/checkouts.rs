//! Checkouts that share one build cache (`scripts/env.sh`).

use std::{fs, path::Path, process::Command, time::SystemTime};

/// Sources the script in a checkout, and returns true if cargo would now find its source changed.
fn rebuilds(checkout: &Path, target: &Path) -> std::io::Result<bool> {
    fs::create_dir_all(checkout.join("scripts"))?;
    fs::write(checkout.join("scripts/env.sh"), include_str!("../../scripts/env.sh"))?;
    let source = fs::File::create(checkout.join("lib.rs"))?;
    source.set_modified(SystemTime::UNIX_EPOCH)?;
    let mut shell = Command::new("bash");
    shell.args(["-ec", "source scripts/env.sh; mkdir -p \"$CARGO_TARGET_DIR\""]).current_dir(checkout);
    assert!(shell.env("CARGO_TARGET_DIR", target).env("ROCKSDB_LIB_DIR", target).status()?.success());
    Ok(source.metadata()?.modified()? > SystemTime::UNIX_EPOCH)
}

#[test]
fn a_checkout_is_rebuilt_only_after_another_has_used_the_cache() {
    let root = tempfile::tempdir().expect("a directory");
    let turn = |name| rebuilds(&root.path().join(name), &root.path().join("target")).expect("a turn");
    assert_eq!(["a", "a", "b", "b", "a"].map(turn), [false, false, true, false, true]);
}
