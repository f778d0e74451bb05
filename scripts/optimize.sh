#!/usr/bin/env bash
# Builds the fastest `locus`: once with counters, which scripts/training/run.sh fills, and again with that profile
# (profile-guided optimisation). Prints the path of the binary. Takes about twice as long as `cargo build --release`.
#
# usage: scripts/optimize.sh      (LOCUS_PROFDATA names `llvm-profdata`, where it is not that of rustup or Debian)
set -euo pipefail
here=$(cd "$(dirname "$0")/.." && pwd)
cd "$here"
source scripts/requirements.sh with-postgresql
source scripts/env.sh
say() { printf 'optimize: %s\n' "$*" >&2; }

# The format of profiles changes with LLVM, so the tool must be of rustc's version.
llvm=$(rustc -vV | sed -n 's/^LLVM version: \([0-9]*\).*/\1/p')
profdata=${LOCUS_PROFDATA:-$(rustc --print target-libdir)/../bin/llvm-profdata}
if ! command -v "$profdata" >/dev/null; then
    profdata=llvm-profdata-$llvm
    command -v "$profdata" >/dev/null || _locus_install "llvm-$llvm"
fi

work=$CARGO_TARGET_DIR/optimized
rm -rf "$work"
mkdir -p "$work"

# Compiles our own crates anew with one more flag. The others are built once: what is hot in them is generic, and compiled with ours.
build() {
    # With counters rustc keeps unused functions, and some of RocksDB's name sources that scripts/rocksdb.sh leaves out.
    printf '#!/bin/sh\nexec "$@" %q -Clink-arg=-Wl,--gc-sections\n' "$1" > "$work/rustc"
    chmod +x "$work/rustc"
    RUSTC_WORKSPACE_WRAPPER=$work/rustc cargo clean --quiet --release --workspace
    RUSTC_WORKSPACE_WRAPPER=$work/rustc cargo build --release --bin locus
    cp "$CARGO_TARGET_DIR/release/locus" "$2"
}

say "1 of 3: building with counters"
build "-Cprofile-generate=$work/counts" "$work/locus-counting"
say "2 of 3: training"
scripts/training/run.sh "$work/locus-counting" >&2
"$profdata" merge -o "$work/locus.profdata" "$work/counts"
say "3 of 3: building with the profile"
build "-Cprofile-use=$work/locus.profdata" "$work/locus"
echo "$work/locus"
