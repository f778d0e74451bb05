#!/usr/bin/env bash
# Runs checks of applications, each as `bash CHECK URL` on a new cluster of three nodes. Once a check has made its first table, the node
# that leads the catalog is killed and stays dead.
#
# usage: scripts/with-a-node-killed.sh LOCUS_BINARY CHECK...
set -euo pipefail
locus=${1:?usage: $0 LOCUS_BINARY CHECK...}
shift
data=$(mktemp -d)
stop() { "$locus" demo stop --data "$data" >/dev/null 2>&1 || true; rm -rf "$data"; }
trap stop EXIT
ask() { psql -XAtq "$url" -c "$1"; }

failed=0
for check in "$@"; do
    report=$("$locus" demo --background --insecure --empty --sql-addr 127.0.0.1:0 --data "$data" 2>&1)
    url=$(grep -om1 'postgresql://[^ ]*' <<<"$report")
    leader=$(ask 'SELECT leader FROM locus.ranges WHERE range_id = 2')
    bash "$check" "$url" &
    until [ -z "$(jobs -rp)" ] || [ "$(ask 'SELECT count(*) FROM pg_stat_user_tables')" != 0 ]; do sleep 0.1; done
    [ -n "$(jobs -rp)" ] || { echo "$check has ended before a node was killed"; failed=1; }
    kill -KILL "$(awk -v id="$leader" '$1 == "node" && $2 == id { print $3 }' <<<"$report")"
    wait $! || failed=1
    stop
done
exit $failed
