#!/bin/sh
# release-lock.sh LOCK OWNER DRAFT: removes the owner's files, and then the empty LOCK. Prints `removed` or `absent`.
. ./files.sh

lock=$1 owner=$2 draft=$3

rm -rf -- "$draft"
if [ ! -d "$lock/$owner" ]; then
  echo absent
  exit 0
fi
mv -f -T -- "$lock/$owner" "$draft" || exit 1
rmdir -- "$lock" 2>/dev/null
rm -rf -- "$draft" || exit 1
sync_dir_of "$lock" && echo removed
