#!/bin/sh
# restore.sh FILE CLUSTER TOKEN BUMP USER: restores a file to a new directory, and then moves the result into the data directory.
. ./settings.sh
. ./programs.sh
. ./user.sh

file=$1 cluster=$2 token=$3 bump=$4 new=$DATA_DIR.new
# If only `member` was renamed, the undo recognises the empty directory that was left.
rm -rf "$new" "${DATA_DIR:?}/member"/*
if [ ! -d "$DATA_DIR" ]; then
  mkdir -m 700 "$DATA_DIR" && chown --reference="$(dirname "$DATA_DIR")" "$DATA_DIR" || exit 1
fi
give_directories "$5" || exit 1
if [ "$(od -An -N2 -tx1 "$file" | tr -d ' ')" = 1f8b ]; then
  trap 'rm -f "$new.db"' EXIT
  (umask 077 && gzip -dc <"$file" >"$new.db") || exit 1
  file=$new.db
fi
# Only a snapshot ends with a checksum. Firstlight has compared the digest of the file.
set -- --skip-hash-check=true
[ $(($(stat -c %s "$file") % 512)) != 32 ] || set --
if "$tool" snapshot restore --help 2>&1 | grep -q -e --mark-compacted; then
  set -- "$@" --bump-revision "$bump" --mark-compacted
  echo "raised yes"
fi
set -- "$tool" snapshot restore "$file" "$@" --name "${MEMBER%%=*}" --initial-advertise-peer-urls "${MEMBER#*=}" \
  --initial-cluster "$cluster" --initial-cluster-token "$token" --data-dir "$new"
"$@" >&2 || exit 1
echo "ran $*"
chown -R --reference="$DATA_DIR" "$new" && chmod 700 "$DATA_DIR" || exit 1
if [ -n "$WAL_DIR" ]; then
  # The old log was renamed. Files that are here now are from an earlier attempt.
  mkdir -p "$WAL_DIR" && rm -f "$WAL_DIR"/*.wal "$WAL_DIR"/*.tmp && cp -a "$new/member/wal/." "$WAL_DIR/" || exit 1
  rm -rf "$new/member/wal" && chown --reference="$DATA_DIR" "$WAL_DIR" || exit 1
fi
mkdir -p "$DATA_DIR/member" && chown --reference="$DATA_DIR" "$DATA_DIR/member" && chmod 700 "$DATA_DIR/member" || exit 1
# The database comes last, because it shows that the data is complete.
[ ! -d "$new/member/wal" ] || mv "$new/member/wal" "$DATA_DIR/member/" || exit 1
mv "$new/member"/* "$DATA_DIR/member/" && rmdir "$new/member" "$new" || exit 1
echo "tool $tool"
