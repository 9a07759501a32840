#!/bin/sh
# end-kept.sh PLACE NAME: ends a program of start-kept.sh. Prints `never` if it has kept it from starting.
. ./records.sh

find_bases "$1"
find_or_prevent "$2"
if [ -z "$existed" ]; then
  echo never
  exit 0
fi
# It may be about to start.
rounds=0
until is_running "$record"; do
  [ "$full_stop" != . ] || exit 0
  [ "$rounds" -lt 30 ] || exit 0
  nap 0.1
  rounds=$((rounds + 1))
done
end_group "$pid" "$start_ticks"
