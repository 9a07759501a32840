#!/bin/sh
# Functions that recognise and end a process. Its start time tells it from a later one with the same id.
# They set variables, because a command substitution would start a process.
# shellcheck disable=SC2034 # Other scripts use the variables.

# The arguments are the fields of /proc/PID/stat after the name.
set_ticks() {
  shift 19
  ticks=$1
}

# read_start PID: sets `ticks` to the start time, and fails if the process is not visible.
read_start() {
  read -r process_line 2>/dev/null <"/proc/$1/stat" || return
  # shellcheck disable=SC2086 # Each field is an argument.
  set_ticks ${process_line##*) }
}

# Sets `clock` to hundredths of a second. A change of the date does not affect it.
read_clock() {
  read -r clock _ </proc/uptime
  clock=${clock%.*}${clock#*.}
}

# Not every sleep knows fractions.
nap() {
  sleep "$1" 2>/dev/null || sleep 1
}

# end_group PID START: ends the group of a process, unless another one has its id now. A group can outlive its leader.
end_group() {
  if read_start "$1"; then
    [ "$ticks" = "$2" ] || return 0
  fi
  group TERM "$1" || return 0
  rounds=0
  while [ "$rounds" -lt 30 ] && group 0 "$1"; do
    nap 0.1
    rounds=$((rounds + 1))
  done
  group KILL "$1" || :
}
