#!/usr/bin/env bash
# Builds the fastest `locus`: once with counters, which scripts/training/run.sh fills, and again with that profile
# (profile-guided optimisation), RocksDB included and across crates. Then BOLT lays the linked code out by a second profile.
# Prints the path of the binary. Takes about three times as long as `cargo build --release`.
#
# usage: scripts/optimize.sh      (LOCUS_PROFDATA names `llvm-profdata`, where it is not that of rustup or Debian;
#                                  LOCUS_BOLT the directory in which BOLT has its `bin` and `lib`)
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
bolt=${LOCUS_BOLT:-/usr/lib/llvm-$llvm}
[ -x "$bolt/bin/llvm-bolt" ] || _locus_install "bolt-$llvm"

work=$CARGO_TARGET_DIR/optimized
rm -rf "$work"
mkdir -p "$work"

export CARGO_PROFILE_RELEASE_LTO=thin

# build BINARY RUSTC_FLAGS GCC_FLAG...
# Compiles RocksDB's hot sources and our own crates anew. The other crates are built once: what is hot in them is generic or
# inlined, and compiled with ours.
build() {
    ROCKSDB_LIB_DIR=$(scripts/rocksdb.sh "$work" "${@:3}")
    # With counters rustc keeps unused functions, and some of RocksDB's name sources that scripts/rocksdb.sh leaves out.
    printf '#!/bin/sh\nexec "$@" %s -Clink-arg=-Wl,--gc-sections\n' "$2" > "$work/rustc"
    chmod +x "$work/rustc"
    RUSTC_WORKSPACE_WRAPPER=$work/rustc cargo clean --quiet --release --workspace
    RUSTC_WORKSPACE_WRAPPER=$work/rustc cargo build --release --bin locus
    cp "$CARGO_TARGET_DIR/release/locus" "$1"
}

say "1 of 5: building with counters"
build "$work/locus-counting" "-Cprofile-generate=${work@Q}/counts -Clink-arg=-lgcov" "-fprofile-generate=$work/gcc-counts"
say "2 of 5: training"
scripts/training/run.sh "$work/locus-counting" >&2
"$profdata" merge -o "$work/locus.profdata" "$work/counts"
say "3 of 5: building with the profile"
# For gcc: threads lose some of each other's counts, and what the training has not run is compiled as without a profile.
build "$work/locus-linked" "-Cprofile-use=${work@Q}/locus.profdata -Clink-arg=-Wl,--emit-relocs" \
    "-fprofile-use=$work/gcc-counts" -fprofile-correction -fprofile-partial-training

# rewrite BINARY FLAG...
# The cryptography of `ring` is assembly with tables between its instructions, and stays as it is.
rewrite() {
    "$bolt/bin/llvm-bolt" "$work/locus-linked" -skip-funcs='ring_core_.*' -o "$@" > "$work/bolt.log" 2>&1 && return
    cat "$work/bolt.log" >&2
    return 1
}

say "4 of 5: training for the layout"
mkdir "$work/branches"
rewrite "$work/locus-counting" -instrument -instrumentation-file="$work/branches/of" -instrumentation-file-append-pid \
    -runtime-instrumentation-lib="$bolt/lib/libbolt_rt_instr.a"
scripts/training/run.sh "$work/locus-counting" >&2
# A process that takes too long to write its counts is killed in the middle of a line.
sed -i '$d' "$work"/branches/*
"$bolt/bin/merge-fdata" "$work"/branches/* > "$work/locus.fdata"
say "5 of 5: laying out"
rewrite "$work/locus" -data "$work/locus.fdata" -reorder-blocks=ext-tsp -reorder-functions=cdsort -split-functions -split-all-cold -split-eh
echo "$work/locus"
