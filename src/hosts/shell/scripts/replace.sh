#!/bin/sh
# replace.sh PATH OLD_DIGEST BACKUP NEW_DIGEST USER GROUP MODE: replaces a file by the input, if nobody has changed it.
#   OLD_DIGEST  empty if the file must not exist
#   BACKUP      empty, or the path for a copy of the old content
. ./writing.sh

file=$1 old_digest=$2 backup=$3 new_digest=$4
shift 4

if [ -n "$backup" ] && [ -n "$old_digest" ]; then
  [ -e "$file" ] || exit "$EXIT_CHANGED"
  (write_file "$backup" "$old_digest" "$@" required) <"$file" >/dev/null
  case $? in
    0) ;;
    "$EXIT_DIGEST_MISMATCH") exit "$EXIT_CHANGED" ;;
    *) exit 1 ;;
  esac
fi
write_draft "$file" "$new_digest" "$@" optional
if [ -n "$old_digest" ]; then
  has_digest "$target" "$old_digest" || exit "$EXIT_CHANGED"
else
  [ ! -e "$target" ] || exit "$EXIT_CHANGED"
fi
rename_draft || exit 1
has_digest "$target" "$new_digest" || exit "$EXIT_OVERWRITTEN"
