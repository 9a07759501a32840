#!/bin/sh
# remove-records.sh SESSION DAYS: removes the records of this session, and of those that are older than so many days.
# It keeps those of programs that still run, and prints this session's.
. ./records.sh

runs_something() {
  for record in "$1"/*/*; do
    is_running "$record" && return
  done
  return 1
}

find_bases "$1"
for base in $bases; do
  for record in "$base/$1"/*/*; do
    case ${record##*/} in
      *.* | '*') continue ;;
    esac
    if is_running "$record"; then
      echo "${record##*/} as process $pid"
    else
      rm -f -- "$record" "$record.out" "$record.err"
    fi
  done
  rmdir -- "$base/$1"/* "$base/$1" 2>/dev/null
  find "$base" -mindepth 1 -maxdepth 1 -mtime "+$2" 2>/dev/null | while read -r old_session; do
    runs_something "$old_session" || rm -rf -- "$old_session"
  done
  rmdir -- "$base" 2>/dev/null
done
exit 0
