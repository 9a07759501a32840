#!/bin/sh
# Lists the files that may be snapshots, the newest first.
[ -d "$SNAPSHOTS" ] || { echo "missing yes"; exit 0; }
[ -r "$SNAPSHOTS" ] || { echo "$SNAPSHOTS cannot be read" >&2; exit 1; }
find -L "$SNAPSHOTS" -maxdepth 5 \( -path "$DATA_DIR/member" -o -path "$DATA_DIR/member.aside-*" \) -prune -o -type f ! -name '*.wal' ! -name '*.snap' \
  ! -path "$DATA_DIR.survived.db" -printf '%T@ %p\n' 2>/dev/null | sort -rn | sed 's/^/file /'
