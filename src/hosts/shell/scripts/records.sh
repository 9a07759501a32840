#!/bin/sh
# A host keeps a record of each program that changes something, below a directory of the user who runs it:
#
#   /var/tmp/firstlight-UID/SESSION/HOST/
#     ATTEMPT-NUMBER      one line: the boot, the process and its start time, written before the start; then the exit
#                         code and a full stop; then `whole` once the outputs are complete
#     ATTEMPT-NUMBER.out  standard output, up to a limit; executable if not everything could be written
#     ATTEMPT-NUMBER.err  standard error
#
# The line has its final length from the beginning, and a mode needs no space. So both can change on a full disk.
# Only one script can create a record. A program therefore starts at most once, even if a script arrives late.
# shellcheck disable=SC2034 # Other scripts use the variables.
. ./processes.sh

IFS=- read -r this_boot _ </proc/sys/kernel/random/boot_id

# With `hidepid`, only a signal shows that a process of another user exists.
is_hidden() {
  [ ! -r /proc/1/stat ] || return 1
  case $(LC_ALL=C && kill -0 "$1" 2>&1) in
    '' | *ermitted*) ;;
    *) return 1 ;;
  esac
}

# is_running RECORD: also reads the words of the record into variables.
is_running() {
  boot='' pid='' start_ticks='' code='' full_stop='' whole=''
  read -r boot pid start_ticks code full_stop whole 2>/dev/null <"$1" || return
  [ -n "$start_ticks" ] && [ -z "$full_stop" ] && [ "$boot" = "$this_boot" ] || return
  if read_start "$pid"; then
    [ "$ticks" = "$start_ticks" ]
  else
    is_hidden "$pid"
  fi
}

# Tests that nobody else can write in a directory. If `place` exists there, that was tested before.
is_private() {
  [ -O "$1" ] && [ -d "$1" ] && [ ! -L "$1" ] || return
  [ -O "$1/${place:?}" ] && return
  case $(ls -ld -- "$1") in
    drwx--[-S]---*) ;;
    *) return 1 ;;
  esac
}

# find_bases PLACE: sets `bases` to this user's directories. There are several if somebody else took the usual name,
# or if its disk was full. PLACE is SESSION or SESSION/HOST.
find_bases() {
  place=$1 bases=''
  while read -r label _ account _; do
    [ "$label" != Uid: ] || break
  done </proc/self/status
  for base in "/var/tmp/firstlight-$account" "/var/tmp/firstlight-$account".?????? \
    "/tmp/firstlight-$account" "/tmp/firstlight-$account".??????; do
    ! is_private "$base" || bases="$bases $base"
  done
}

# create_record_in BASE NAME FILL: sets `record`, and `existed`. The function FILL completes a new record.
create_record_in() {
  record=$1/$place/$2 existed=''
  [ -d "$1/$place" ] || (umask 077 && mkdir -p -- "$1/$place") || return
  # The end of another session may just have removed the empty base, and another user may have taken its name.
  is_private "$1" || return
  set -C
  printf '' >"$record" || existed=yes
  set +C
  if [ -n "$existed" ]; then
    [ -e "$record" ]
    return
  fi
  "$3" && return
  rm -f -- "$record" "$record.out" "$record.err"
  return 1
}

# create_record NAME FILL: uses the first base that works.
create_record() {
  for base in $bases; do
    create_record_in "$base" "$@" && return
  done
  for base in "/var/tmp/firstlight-$account" "/tmp/firstlight-$account"; do
    [ -d "$base" ] || mkdir -m 700 -- "$base"
    is_private "$base" || base=$(mktemp -d "$base.XXXXXX") || continue
    create_record_in "$base" "$@" && return
  done
  return 1
}

# find_or_prevent NAME: sets `record`, and `existed`. If there is none, an empty one keeps a late script from starting.
find_or_prevent() {
  for base in $bases; do
    record=$base/$place/$1 existed=yes
    [ ! -e "$record" ] || return 0
  done
  create_record "$1" : || exit 1
}
