#!/bin/sh
# restore.sh FILE CLUSTER TOKEN BUMP USER: restores a file to a new directory, and then moves the result into the data directory.
. ./settings.sh
. ./programs.sh
. ./user.sh

file=$1 cluster=$2 token=$3 bump=$4
umask 077
new=$(scratch new) || exit 1
rm -rf "$new" || exit 1
trap 'rm -rf "$new" "$new.db"' EXIT

if [ "$(od -An -N2 -tx1 "$file" | tr -d ' ')" = 1f8b ]; then
  gzip -dc <"$file" >"$new.db" || exit 1
  file=$new.db
fi
if [ ! -d "$DATA_DIR" ]; then
  place=$(real_place "$DATA_DIR")
  mkdir "$place" || exit 1
  chown "$(stat -Lc %u:%g "$(dirname "$place")")" "$place" || exit 1
fi
give_directories "$5" || exit 1
owner=$(stat -Lc %u:%g "$DATA_DIR") || exit 1

# Only a snapshot ends with a checksum. Firstlight has compared the digest of the file.
set -- --skip-hash-check=true
[ $(($(stat -Lc %s "$file") % 512)) != 32 ] || set --
if "$tool" snapshot restore --help 2>&1 | grep -q -e --mark-compacted; then
  set -- "$@" --bump-revision "$bump" --mark-compacted
  echo "raised yes"
fi
set -- "$tool" snapshot restore "$file" "$@" --name "${MEMBER%%=*}" --initial-advertise-peer-urls "${MEMBER#*=}" \
  --initial-cluster "$cluster" --initial-cluster-token "$token" --data-dir "$new"
"$@" >&2 || exit 1
echo "ran $*"
chown -R "$owner" "$new" || exit 1
chmod 700 "$DATA_DIR" || exit 1

# An existing directory stays, because the undo recognises the empty one that the rename has left.
own_directory() {
  (umask 022 && mkdir -p "$(real_place "$1")") && chown "$owner" "$1" && chmod 700 "$1"
}
# The old data was renamed. What is here now can be from an earlier attempt, but also from a person.
member=$DATA_DIR/member
own_directory "$member" || exit 1
keep_found "$member" "$member"/* || exit 1
if [ -n "$WAL_DIR" ]; then
  own_directory "$WAL_DIR" || exit 1
  keep_found "$WAL_DIR" "$WAL_DIR"/*.wal "$WAL_DIR"/*.tmp || exit 1
  mv "$new/member/wal"/* "$WAL_DIR/" || exit 1
else
  mv "$new/member/wal" "$member/" || exit 1
fi
# The database shows that the data is complete. It may come from another disk, so it gets its name last.
arriving=$member/snap-$SESSION
trap 'rm -rf "$new" "$new.db" "$arriving"' EXIT
mv "$new/member/snap" "$arriving" || exit 1
mv "$arriving" "$member/snap" || exit 1
echo "tool $tool"
