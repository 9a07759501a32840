#!/bin/sh
# Prints what shows that an etcd still uses the member's data.
. ./settings.sh

echo "process $own"
[ ! -s "$DATA_DIR/member/snap/db" ] || ! command -v flock >/dev/null || flock -sn "$DATA_DIR/member/snap/db" true || echo "locked yes"
