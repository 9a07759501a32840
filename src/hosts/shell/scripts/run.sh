#!/bin/sh
# run.sh BEGIN END SECONDS DIRECTORY NAMES PROGRAM…: runs a program whose result the host need not keep.
# It prints BEGIN with the process and its start time, the program's output, and END with the exit code.
# shellcheck disable=SC2059 # BEGIN and END are formats.
. ./starting.sh

begin_marker=$1 end_marker=$2 seconds=$3
tool setsid
prepare "$4" "$5"
shift 5

still_runs() {
  read_start "$pid" && [ "$ticks" = "$start_ticks" ]
}

start_program() {
  read_own_process
  printf "$begin_marker%s %s\n" "$pid" "$ticks"
  start_alone "$@" <&3 3<&-
}

# A command in the background would get no input.
exec 3<&0
read_clock
begun=$clock
(start_program "$@") &
pid=$!
exec 3<&- 2>/dev/null
read_start "$pid"
start_ticks=$ticks
end_after "$seconds" 4>&- &
timer=$!
wait "$pid"
code=$?
kill "$timer"
mark_if_late "$begun" "$seconds"
printf "$end_marker%s\n" "$code"
