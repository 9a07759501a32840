#!/bin/sh
# append.sh FILE LENGTH: appends the input to a file that has this length.
# If somebody renames its directory meanwhile, the file counts as missing.
. ./files.sh

tool stat
regular "$1"
identity=$(stat -c '%d %i' -- "$1") || exit 1
[ "$(size "$1")" = "$2" ] || exit "$EXIT_CHANGED"
if ! complaint=$( (cat >>"$1") 2>&1); then
  regular "$1"
  fail "$complaint"
fi
touch -c -- "$1" || exit 1
sync_file "$1" || exit 1
[ "$(stat -c '%d %i' -- "$1" 2>/dev/null)" = "$identity" ] || fail 'No such file'
