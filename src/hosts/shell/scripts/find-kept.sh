#!/bin/sh
# find-kept.sh PLACE NAME KEY KNOWN_OUT KNOWN_ERR: follows a program of start-kept.sh, or keeps it from ever starting.
. ./following.sh

find_bases "$1"
find_or_prevent "$2"
if [ -z "$existed" ]; then
  key=$3
  report ended never
  exit 0
fi
exec </dev/null
follow "$3" "$4" "$5"
