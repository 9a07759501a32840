#!/bin/sh
# other-sessions.sh SESSION MINUTES: prints the other sessions that have records of that age, once for each file.
. ./records.sh

find_bases "$1"
for base in $bases; do
  find "$base" -mindepth 3 -type f -mmin "-$2" 2>/dev/null | while IFS= read -r file; do
    file=${file#"$base"/}
    [ "${file%%/*}" = "$1" ] || printf '%s\n' "${file%%/*}"
  done
done
exit 0
