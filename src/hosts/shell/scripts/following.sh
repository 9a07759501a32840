#!/bin/sh
# Reports the output and the result of the program of `record`, in the chunks that `detached_output.rs` reads.
. ./records.sh

# report KIND VALUE
report() {
  printf '\036%s%s %s\n' "$key" "$1" "$2"
}

# report_output out|err KNOWN: reports the bytes after the known ones, and sets `length` to all that are known then.
report_output() {
  length=0
  [ ! -s "$record.$1" ] || length=$(($(wc -c <"$record.$1")))
  if [ "$length" -le "$2" ]; then
    length=$2
    return
  fi
  report "$1" $((length - $2))
  if [ "$2" = 0 ]; then
    head -c "$length" -- "$record.$1"
  else
    tail -c "+$(($2 + 1))" -- "$record.$1" | head -c $((length - $2))
  fi
}

# Sets `result` for a program that does not run. Its keeper gets some seconds to complete the record.
find_result() {
  read_clock
  missed_since=${missed_since:-$clock}
  waited=$((clock - missed_since))
  if [ "$full_stop" = . ]; then
    if [ "$whole" = whole ]; then
      result=$code
    elif [ "$waited" -ge 200 ]; then
      result=$code-held
    fi
  elif [ -n "$boot" ] && [ "$boot" != "$this_boot" ]; then
    result=restarted
  elif [ "$waited" -ge 300 ]; then
    result=gone
    [ -n "$start_ticks" ] || result=unbegun
  fi
}

# follow KEY KNOWN_OUT KNOWN_ERR: wakes up at each line of input, and otherwise at intervals.
follow() {
  key=$1 known_out=$2 known_err=$3 rounds=0 missed_since='' was_seen='' result=''
  while :; do
    if is_running "$record"; then
      [ -n "$was_seen" ] || report runs "$pid"
      was_seen=yes missed_since=''
    else
      find_result
    fi
    report_output out "$known_out"
    known_out=$length
    report_output err "$known_err"
    known_err=$length
    [ -z "$result" ] || break
    # An empty chunk is a sign of life.
    rounds=$((rounds + 1))
    [ $((rounds % 20)) -ne 0 ] || report out 0
    read -r _ || nap 0.2
  done
  [ ! -x "$record.out" ] || result="$result out"
  [ ! -x "$record.err" ] || result="$result err"
  report ended "$result"
  exit 0
}
