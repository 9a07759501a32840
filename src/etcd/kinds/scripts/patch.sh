#!/bin/sh
# patch.sh TO LENGTH APPENDED REPLACED…: writes a sound copy of the member's damaged database to the file TO.
#   LENGTH    the bytes of the database that are copied
#   APPENDED  a file with the pages that follow them. It is removed
#   REPLACED  an offset, and the escaped bytes that replace those there
to=$1 length=$2 appended=$3
shift 3
umask 077
trap 'rm -f "$appended"' EXIT
rm -f "$to" || exit 1
{ head -c "$length" "$DATA_DIR/member/snap/db" && cat "$appended"; } >"$to" || exit 1
for replaced; do
  said=$(printf %b "${replaced#* }" | dd of="$to" bs=1 seek="${replaced%% *}" conv=notrunc 2>&1) || { echo "$said" >&2; exit 1; }
done
