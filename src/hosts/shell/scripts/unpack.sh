#!/bin/sh
# unpack.sh DIRECTORY STAGING OWNER [OPTION…]: unpacks the input with tar in DIRECTORY/STAGING/new.
# OWNER is USER:GROUP. If it is empty, the files keep the names of their owners.
directory=$1 staging=$2 owner=$3
shift 3

tool tar
unset TAR_OPTIONS
cd -- "$directory" || exit 1
# An interrupted copy may have left it.
find "$staging" -type d -exec chmod u+w {} + 2>/dev/null
rm -rf "$staging" || exit 1
mkdir -m 700 "$staging" || exit 1
cd "$staging" || exit 1
[ -O . ] || exit 1
mkdir new || exit 1
cd new || exit 1
if ! complaint=$(tar "$@" -xpf - 2>&1); then
  printf '%s\n' "$complaint" | grep -v 'time stamp' | head -n 1 >&2
  exit 1
fi
# Some builds of busybox cannot leave these out when they pack.
rm -rf lost+found "$staging" || exit 1

[ -n "$owner" ] || exit 0
# These bits would lend the rights of the new owner.
find . -type f \( -perm -4000 -o -perm -2000 \) -exec chmod ug-s {} + || exit 1
if [ "$(id -u)" = 0 ]; then
  chown -hR "$owner" .
else
  chown -hR ":${owner#*:}" . 2>/dev/null || :
fi
