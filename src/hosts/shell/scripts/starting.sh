#!/bin/sh
# Functions that start a program, and limit its time.
. ./exit-codes.sh
. ./processes.sh

# prepare DIRECTORY NAMES: reads one line of input for each name of a variable, so that no process list shows a secret.
# Only `start_alone` gives the values their names, because this script may use the same ones.
prepare() {
  export LC_ALL=C TERM=dumb PAGER=cat SYSTEMD_PAGER=cat SYSTEMD_COLORS=0 DEBIAN_FRONTEND=noninteractive
  assignments='' value_count=0
  for variable in $2; do
    IFS= read -r encoded || exit 1
    value_count=$((value_count + 1))
    # The underscore keeps a line break at the end.
    # shellcheck disable=SC2034 # The next line uses it.
    decoded=$(printf '%b_' "$encoded")
    eval "value_$value_count=\${decoded%_}"
    assignments="$assignments $variable=\"\$value_$value_count\""
  done
  [ -z "$1" ] || cd -- "$1" || exit "$EXIT_NO_CWD"
}

# Sets `pid` and `ticks` for the calling shell. In a subshell, `$$` would be its parent.
read_own_process() {
  read_start self
  pid=${process_line%% *}
}

# Replaces this shell by the program, in a new session. Its children then do not look like Firstlight's scripts, and
# `pgrep -f` finds no additional shell.
start_alone() {
  [ -z "$assignments" ] || eval "export $assignments"
  command -v "$1" >/dev/null 2>&1 && exec setsid "$@"
  echo "$1: not found" >&2
  exit 127
}

# end_after SECONDS: ends the group of `pid` after that time, if the caller's `still_runs` succeeds. Until then, it
# wakes the reader of descriptor 4.
end_after() {
  exec </dev/null >/dev/null 2>&1 3>&- 5<&-
  trap '' PIPE
  sleeper=''
  trap '[ -z "$sleeper" ] || kill -s KILL "$sleeper"; exit' TERM
  read_clock
  deadline=$((clock + $1 * 100)) rounds=0 pause=0.05
  while :; do
    sleep "$pause" &
    sleeper=$!
    wait "$sleeper" || sleep 1
    read_clock
    [ "$clock" -lt "$deadline" ] || break
    rounds=$((rounds + 1))
    [ "$rounds" -lt 20 ] || pause=0.25
    [ "$rounds" -lt 1000 ] || pause=1
    echo >&4 || pause=$(((deadline - clock) / 100 + 1))
  done
  still_runs && group TERM "$pid"
  sleep 5 &
  sleeper=$!
  wait "$sleeper"
  still_runs && group KILL "$pid"
}

# mark_if_late BEGUN SECONDS: raises `code` if the time is over, so that it differs from every exit code.
mark_if_late() {
  read_clock
  [ $((clock - $1)) -lt $(($2 * 100)) ] || code=$((code + TIMED_OUT_OFFSET))
}
