#!/usr/bin/env bash
# Compiles the page for the browser where this machine can, and goes on without it otherwise; both ./locus and ./test call it.
# LOCUS_WITHOUT_PAGE=1 leaves it out.
#
# usage: scripts/page.sh [--beside]
#   --beside      returns at once; what is compiled goes on, at a low priority, and says in a file how it went
set -euo pipefail
[ -z "${LOCUS_WITHOUT_PAGE:-}" ] || exit 0
cd "$(dirname "$0")/.."
page() {
    source scripts/requirements.sh with-web
    cargo xtask web --if-possible || echo "locus: going on without the page (see above)" >&2
}
if [ "${1:-}" != --beside ]; then
    page
    exit 0
fi
log=${LOCUS_CACHE_DIR:-$HOME/.cache/locus}/page.log
page >"$log" 2>&1 </dev/null &
renice -n 10 $! >/dev/null 2>&1 || true
