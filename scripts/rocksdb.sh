#!/usr/bin/env bash
# Builds librocksdb.a once per machine as a unity build: the sources that the librocksdb-sys crate carries,
# several to a compiler run. That costs about a quarter of the crate's own file-by-file build, and the result
# survives every `cargo clean`. Prints the directory that ROCKSDB_LIB_DIR must name.
#
# usage: scripts/rocksdb.sh [CACHE_DIR [FLAG...]]      (default ${LOCUS_CACHE_DIR:-~/.cache/locus})
#
# The flags are for the hot sources. With flags the other objects stay in CACHE_DIR, for a call with other flags.
set -euo pipefail
here=$(cd "$(dirname "$0")/.." && pwd)
cache=${1:-${LOCUS_CACHE_DIR:-$HOME/.cache/locus}}
hot_flags=("${@:2}")
say() { printf 'rocksdb: %s\n' "$*" >&2; }

# The crate's sources, where cargo put them (ROCKSDB_SYS_DIR overrides, for a vendored tree).
if [ -n "${ROCKSDB_SYS_DIR:-}" ]; then
    sys=$ROCKSDB_SYS_DIR
else
    sys=$(cd "$here" && cargo metadata --format-version 1 2>/dev/null |
        grep -o '"manifest_path":"[^"]*librocksdb-sys-[^"]*/Cargo.toml"' | head -n 1 | cut -d'"' -f4)
    sys=${sys%/Cargo.toml}
fi
[ -d "$sys/rocksdb" ] || { say "cannot find the librocksdb-sys sources (is the crates.io registry reachable?)"; exit 1; }
registry=$(dirname "$sys")
lz4=$(ls -d "$registry"/lz4-sys-*/liblz4/lib 2>/dev/null | tail -n 1)
[ -d "$lz4" ] || { say "cannot find the lz4-sys sources next to $sys"; exit 1; }

cxx=${CXX:-g++}
flags=(-g0 -std=c++20 -fPIE -ffunction-sections -fdata-sections -w -include cstdint -DNDEBUG -DNPERF_CONTEXT -DNIOSTATS_CONTEXT -DLZ4=1 -DHAVE_ALIGNED_NEW -DHAVE_UINT128_EXTENSION
    -DOS_LINUX -DROCKSDB_PLATFORM_POSIX -DROCKSDB_LIB_IO_POSIX -DROCKSDB_SCHED_GETCPU_PRESENT
    -DROCKSDB_AUXV_GETAUXVAL_PRESENT -DROCKSDB_FALLOCATE_PRESENT -DROCKSDB_RANGESYNC_PRESENT)
# SSE4.2 is what makes CRC32C cheap; every x86-64 server since 2010 has it.
[ "$(uname -m)" = x86_64 ] && flags+=(-msse4.2 -mpclmul)
includes=(-I"$sys/rocksdb/include" -I"$sys/rocksdb" -I"$sys" -I"$lz4")
# Features that Locus never calls, a fifth of the sources. The linker drops the functions of the C interface that name them.
unused='^(util/build_version|tools/|test_util/transaction|db/(repair|db_impl/db_impl_follower)|env/fs_on_demand'
unused+='|table/(adaptive|sst_file_dumper)|utilities/(agg_merge|backup|blob_db|cache_dump|cassandra|convenience|debug|env_mirror'
unused+='|fault_injection|leveldb|option_change|persistent_cache|secondary_index|simulator_cache|sorted_run'
unused+='|transactions/(lock|optimistic|pessimistic|transaction|write_)))'
# Sources that run for each key, block or request. The others open, configure and log, and compile four times as fast unoptimised.
hot='^(cache/(cache|cache_key|cache_helpers|lru_cache|sharded_cache)|memory/(concurrent_)?arena|port/port_posix'
hot+='|db/(arena_wrapped_db_iter|builder|c|column_family|db_iter|dbformat|file_indexer|memtable|memtable_list|output_validator'
hot+='|range_del_aggregator|range_tombstone_fragmenter|table_cache|table_properties_collector|version_edit|version_set|write_batch'
hot+='|write_thread|db_impl/db_impl(_write)?|compaction/(compaction|compaction_(iterator|job|outputs)|subcompaction_state))'
hot+='|file/(file_prefetch_buffer|random_access_file_reader|writable_file_writer)|memtable/skiplistrep|monitoring/instrumented_mutex'
hot+='|table/(block_fetcher|format|get_context|iterator|(compaction_)?merging_iterator|meta_blocks|sst_file_writer'
hot+='|block_based/(binary_search_index_reader|block|block_based_table_(builder|iterator|reader)|block_(builder|cache|prefetcher)'
hot+='|filter_block_reader_common|filter_policy|flush_block_policy|full_filter_block|index_builder|index_reader_common|reader_common))'
hot+='|util/(cleanable|coding|comparator|compression|crc32c|crc32c_arm64|hash|random|slice|status|thread_local|xxhash))\.cc$'

key=$( { basename "$sys"; "$cxx" -dumpfullversion -dumpversion; echo "${flags[@]}" "$unused" "$hot" "${hot_flags[@]}"; } | sha256sum | cut -c1-12)
out=$cache/$(basename "$sys")-$key
if [ -f "$out/librocksdb.a" ]; then echo "$out"; exit 0; fi

# One build at a time on a machine; who waited finds the result of the other.
mkdir -p "$cache"
exec 9> "$cache/rocksdb.lock"
flock 9
if [ -f "$out/librocksdb.a" ]; then echo "$out"; exit 0; fi

# The name is fixed, as gcc finds the profile of an object by its path.
work=$cache/rocksdb-objects
if [ ${#hot_flags[@]} = 0 ]; then
    rm -rf "$work"
    trap 'rm -rf "$work"' EXIT
fi
mkdir -p "$work"
find "$work" -type f ! -name 'unit-plain-*.o' -delete
jobs=$(nproc)
say "compiling RocksDB once for this machine ($jobs jobs, several minutes) into $out"
grep -Ev "$unused" "$sys/rocksdb_lib_sources.txt" > "$work/sources"
# Dozens of neighbours to a unit. A unit whose files clash is compiled file by file. Each unit instantiates the same templates again, so
# with few cores and much memory the units are larger, and gcc collects its garbage less often.
plain_units=5
if [ "$jobs" -le 2 ] && [ "$(awk '/^MemAvailable/ { print int($2 / 2^20) }' /proc/meminfo)" -ge 14 ]; then
    plain_units=2
    flags+=(--param ggc-min-heapsize=4000000)
fi
grep -E "$hot" "$work/sources" | split -l 37 -d - "$work/unit-hot-"
grep -Ev "$hot" "$work/sources" > "$work/plain"
split -l $((300 / plain_units)) -d "$work/plain" "$work/unit-plain-"
for unit in "$work"/unit-*-[0-9][0-9]; do
    sed "s|.*|#include \"$sys/rocksdb/&\"|" "$unit" > "$unit.cc"
done
cp "$sys/build_version.cc" "$work/unit-version.cc"

compile_unit() {
    local cc=$1 list=${1%.cc} source flags=("${flags[@]}")
    [ ! -f "$list.o" ] || return 0
    [[ ${cc##*/} != unit-hot-* ]] || flags+=(-O2 "${hot_flags[@]}")
    if "$cxx" "${flags[@]}" "${includes[@]}" -c "$cc" -o "$list.o" 2> "$list.err"; then return; fi
    [ -f "$list" ] || { cat "$list.err" >&2; return 1; }
    while read -r source; do
        "$cxx" "${flags[@]}" "${includes[@]}" -c "$sys/rocksdb/$source" -o "$list-${source//\//_}.o" || return 1
    done < "$list"
}
total=$(ls "$work"/unit-*.cc | wc -l) started=0 failed=0
for cc in "$work"/unit-*.cc; do
    while [ "$(jobs -rp | wc -l)" -ge "$jobs" ]; do wait -n || failed=1; done
    [ "$failed" = 0 ] || break
    started=$((started + 1))
    say "part $started of $total"
    compile_unit "$cc" &
done
while [ -n "$(jobs -rp)" ]; do wait -n || failed=1; done
[ "$failed" = 0 ] || { say "the compiler failed; see the lines above"; exit 1; }
# Of an inline function that several units have, the linker keeps the first copy: the optimised one.
(cd "$work" && ld -r -o rocksdb.o unit-*.o && ar crs librocksdb.a rocksdb.o)
mkdir -p "$out"
cp -r "$sys/rocksdb/include" "$out/"
mv "$work/librocksdb.a" "$out/librocksdb.a"
say "done"
echo "$out"
