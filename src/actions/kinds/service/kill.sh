#!/bin/sh
# kill.sh PID START TEXT: kills a process if it still has this start time, and this text in its command line.
# It exits with 3 if the process is gone, and with 4 if another one has its id.

start_time() {
  shift 19
  printf %s "$1"
}

read -r process_line <"/proc/$1/stat" || exit 3
# shellcheck disable=SC2086 # Each field is an argument.
[ "$(start_time ${process_line##*) })" = "$2" ] || exit 4
case $(tr '\0' ' ' <"/proc/$1/cmdline") in
  *"$3"*) kill -KILL "$1" ;;
  *) exit 4 ;;
esac
