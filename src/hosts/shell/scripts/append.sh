#!/bin/sh
# append.sh FILE LENGTH COUNT: appends COUNT bytes of input to a file that has this length. With 0, only its time changes.
# If somebody renames its directory meanwhile, the file counts as missing.
. ./files.sh

tool stat
regular "$1"
length=$(stat -L -c %s -- "$1") || exit 1
[ "$length" = "$2" ] || exit "$EXIT_CHANGED"
exec 3>>"$1"
if [ "$3" = 0 ]; then
  touch -c -- "$1" || exit 1
elif ! complaint=$(dd bs=65536 conv=fsync 2>&1 >&3); then
  # The other lines count the blocks.
  fail "${complaint%%
*}"
fi
# shellcheck disable=SC3013 # Every shell on Linux has it.
[ "$1" -ef /proc/self/fd/3 ] || fail 'No such file'
