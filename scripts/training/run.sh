#!/usr/bin/env bash
# The work from which scripts/optimize.sh learns what is hot. Code that it never runs is compiled for size, so it should touch
# every common kind of statement.
#
# usage: scripts/training/run.sh LOCUS_BINARY
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
locus=$1
work=$(mktemp -d)
# A process writes its counts when it ends in good order.
stop() { "$locus" demo stop --data "$work/data" >/dev/null; }
trap 'stop 2>/dev/null || true; rm -rf "$work"' EXIT

start() {
    "$locus" demo --insecure --background --empty --sql-addr 127.0.0.1:0 --data "$work/data" --json "$work/report" "$@" >/dev/null
    url=$(grep -o 'postgresql://[^"]*' "$work/report" | head -n 1)
}
script() { psql -X -q -o /dev/null -v ON_ERROR_STOP=1 -f "$here/$1" "$url"; }
load() {
    echo "pgbench $*"
    pgbench -n -c 8 -j 2 --max-tries 100 "$@" "$url" >/dev/null
}

start --gateways 0
pgbench -q -i -s 3 "$url" 2>/dev/null
script tables.sql
# Long enough for the oracle to follow the work.
load -M prepared -T 14 -b select-only
load -M prepared -T 6 -b tpcb-like -b simple-update
load -M prepared -T 6 -c 32 -f "$here/single.sql"
load -M prepared -T 5 -f "$here/order.sql"
load -M prepared -T 5 -f "$here/pages.sql"
load -M extended -T 2 -f "$here/order.sql" -b select-only@5
load -M simple -T 2 -f "$here/order.sql" -b tpcb-like
echo "reports and bulk work"
# The second pass finds the columns in their cache.
script reports.sql
script reports.sql
script bulk.sql
stop

rm -rf "$work/data"
start --gateways 1
pgbench -q -i -s 1 "$url" 2>/dev/null
load -M prepared -T 5 -b select-only@4 -b simple-update
