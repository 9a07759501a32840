#!/bin/sh
# digest.sh FILE INODE: prints the digest of a file, unless its inode still has the state that an earlier run has printed.
# Every write sets the inode's change time, and no program can set that back.
state() { stat -Lc '%d %i %s %z' -- "$1"; }
[ -e "$1" ] || exit 0
before=$(state "$1") || exit 1
[ "$before" != "$2" ] || { echo "unchanged yes"; exit 0; }
# A write within the same tick of the file system's clock would leave the time as it is.
case $before in
  *.000000000*) [ "$(stat -Lc %Z -- "$1")" -lt $(($(date +%s) - 1)) ] || before='' ;;
  *) sleep 0.02 || before='' ;;
esac
digest=$(sha256sum <"$1") || exit 1
echo "sha256 ${digest%% *}"
[ "$(state "$1")" != "$before" ] || echo "inode $before"
