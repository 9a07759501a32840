#!/bin/sh
# put-back.sh HOW ASIDE PATH REPLACED MANIFEST: undoes set-aside.sh. What is at PATH is renamed to REPLACED first.
# Prints `stays` if that was more than an empty directory.
. ./in-use.sh
. ./mount-point.sh
. ./renaming.sh

how=$1 aside=$2 original=$3 replaced=$4 manifest=$5

make_room() (
  check_rename "$original" "$replaced"
  exit_if_locked "$original"
  rename_checked "$original" "$replaced"
  sync_rename "$original" "$replaced"
)

if [ "$how" = inside ]; then
  (refill_mount_point "$aside" "$original" "$replaced") || exit
  rm -f -- "$manifest"
  [ ! -e "$replaced" ] || echo stays
  exit
fi

was_taken=''
if exists "$original"; then
  was_taken=yes
  make_room || exit
fi
(rename_path "$aside" "$original")
code=$?
if [ "$code" != 0 ]; then
  if [ -n "$was_taken" ] && [ ! -e "$original" ]; then
    mv -n -- "$replaced" "$original" || echo "what was there is at $replaced" >&2
  fi
  exit "$code"
fi
rm -f -- "$manifest"
[ -z "$was_taken" ] || rmdir -- "$replaced" 2>/dev/null || echo stays
