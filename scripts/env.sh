# Sourced by ./locus, ./test and by developers: `source scripts/env.sh`. Names the target directory outside the checkout and
# the RocksDB that scripts/rocksdb.sh compiled once for this machine.
export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-${LOCUS_CACHE_DIR:-$HOME/.cache/locus}/target}
# Cargo goes by relative paths and modification times, so it would take what another checkout has built later for this one's.
_checkout=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd -P)
if [ -f "$_checkout/scripts/env.sh" ] && [ "$(cat "$CARGO_TARGET_DIR.checkout" 2>/dev/null)" != "$_checkout" ]; then
    if [ ! -d "$CARGO_TARGET_DIR" ] || find "$_checkout" -name '*.rs' -exec touch {} +; then
        mkdir -p "$(dirname "$CARGO_TARGET_DIR")" && echo "$_checkout" > "$CARGO_TARGET_DIR.checkout" || true
    fi
fi
if [ -z "${ROCKSDB_LIB_DIR:-}" ]; then
    if _rocksdb=$("$(dirname "${BASH_SOURCE[0]}")/rocksdb.sh"); then
        export ROCKSDB_LIB_DIR=$_rocksdb ROCKSDB_STATIC=1 ROCKSDB_INCLUDE_DIR=$_rocksdb/include
    else
        echo "locus: RocksDB could not be prepared (see above); the crate's own build would take four times as long" >&2
        return 1 2>/dev/null || exit 1
    fi
fi
# bindgen with the small libclang1 package has no compiler headers of its own: borrow gcc's.
if [ -z "${BINDGEN_EXTRA_CLANG_ARGS:-}" ] && command -v gcc >/dev/null; then
    export BINDGEN_EXTRA_CLANG_ARGS="-I$(gcc -print-file-name=include)"
fi
