#!/bin/sh
# patch.sh TO LENGTH BYTES APPENDED REPLACED…: writes the member's database with some changes to the file TO, which may be that database.
#   LENGTH    the bytes of the database that stay
#   BYTES     a file with all new bytes, in the order of the other arguments. It is removed
#   APPENDED  the number of those that go to the end
#   REPLACED  an offset, and the number of those that go there
to=$1 length=$2 bytes=$3 used=$4
shift 4
umask 077
trap 'rm -f "$bytes"' EXIT
if [ "$to" = "$DATA_DIR/member/snap/db" ]; then
  truncate -s "$length" "$to" || exit 1
else
  rm -f "$to" && head -c "$length" "$DATA_DIR/member/snap/db" >"$to" || exit 1
fi
head -c "$used" "$bytes" >>"$to" || exit 1
for replaced; do
  said=$(dd if="$bytes" of="$to" bs=1 skip="$used" count="${replaced#* }" seek="${replaced% *}" conv=notrunc 2>&1) || { echo "$said" >&2; exit 1; }
  used=$((used + ${replaced#* }))
done
