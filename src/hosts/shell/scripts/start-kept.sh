#!/bin/sh
# start-kept.sh PLACE NAME KEY BLOCKS INPUT SECONDS DIRECTORY NAMES PROGRAM…: starts a program that outlives the
# connection, and follows it. See records.sh.
#   BLOCKS  the limit of each output, for `ulimit -f`
#   INPUT   `yes` if the program's input follows the variables, as one line for `printf %b`
. ./following.sh
. ./starting.sh

record_name=$2 key=$3 blocks=$4 has_input=$5 seconds=$6
tool setsid
tool mkdir
prepare "$7" "$8"
[ "$has_input" != yes ] || IFS= read -r encoded_input || exit 1
find_bases "$1"
shift 8

write_record() {
  printf '%-48s\n' "$1" 1<>"$record"
}

fill_record() {
  write_record "$this_boot" && printf '' >"$record.out" && printf '' >"$record.err"
}

# Unlike the shell, cat says why it cannot write.
fill_with_reason() {
  echo "$this_boot" | cat >"$record"
}

# Exits if this program was started before, or if one of an earlier attempt still runs.
reserve_attempt() {
  for base in $bases; do
    [ ! -e "$base/$place/$record_name" ] || exit "$EXIT_ALREADY_STARTED"
    for earlier in "$base/$place"/*; do
      case ${earlier##*/} in
        "${record_name%-*}"-* | *.* | '*') continue ;;
      esac
      if is_running "$earlier"; then
        echo "${earlier##*/} still runs there, as process $pid: wait for it, or end it with kill -- -$pid" >&2
        exit "$EXIT_EARLIER_ATTEMPT_RUNNING"
      fi
      set -- "$@" "$earlier" "$earlier.out" "$earlier.err"
    done
  done
  if ! create_record "$record_name" fill_record 2>/dev/null; then
    complaint=$(create_record "$record_name" fill_with_reason 2>&1)
    echo "nothing was begun, since nothing can be kept in /var/tmp or /tmp: ${complaint##*: }" >&2
    exit 1
  fi
  [ -z "$existed" ] || exit "$EXIT_ALREADY_STARTED"
  # The records of earlier attempts go eight at a time, because rm costs a process.
  [ $# -lt 24 ] || rm -f -- "$@"
}

still_runs() {
  is_running "$record"
}

# keep_output out|err: tee reads to the end even if it cannot write, so a full disk does not affect the program.
keep_output() {
  trap '' XFSZ
  ulimit -f "$blocks"
  exec tee -a "$record.$1" >/dev/null 3>&- 4>&-
}

run_and_record() {
  read_clock
  begun=$clock
  (
    read_own_process
    write_record "$this_boot $pid $ticks" || exit 126
    start_alone "$@" 2>&3 3>&- 4>&-
  )
  code=$?
  mark_if_late "$begun" "$seconds"
  read -r recorded <"$record"
  write_record "$recorded $code ."
}

# Descriptor 4 wakes `follow`. If that is gone, the last line ends the keeper, which has nothing left to do.
keeper() {
  exec 4>&1 >/dev/null
  end_after "$seconds" &
  timer=$!
  {
    run_and_record "$@" | keep_output out || chmod 700 "$record.out"
  } 3>&1 | keep_output err || chmod 700 "$record.err"
  read -r recorded <"$record"
  case $recorded in
    *.) write_record "$recorded whole" ;;
  esac
  kill "$timer"
  echo >&4
}

reserve_attempt
{
  exec </dev/null 2>/dev/null
  if [ "$has_input" = yes ]; then
    printf %b "$encoded_input" | keeper "$@" &
  else
    keeper "$@" </dev/null &
  fi
} | {
  read -r _
  follow "$key" 0 0
}
