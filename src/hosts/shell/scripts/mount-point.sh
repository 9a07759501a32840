#!/bin/sh
# A mount point cannot be renamed. These functions move its contents to a directory inside it, and back.
# The new directory gets its name when it is complete, and a marker shows an interrupted move back.
. ./files.sh
. ./in-use.sh

# Names are bytes.
export LC_ALL=C

# Contents that were moved aside before, and the file system's own directory, stay where they are.
is_content() {
  exists "$1" || return 1
  case ${1##*/} in
    lost+found | *.aside-*) return 1 ;;
  esac
}

has_content() {
  for entry in "$1"/* "$1"/.[!.]* "$1"/..?*; do
    is_content "$entry" && return
  done
  return 1
}

# move_content FROM TO
move_content() {
  for entry in "$1"/* "$1"/.[!.]* "$1"/..?*; do
    is_content "$entry" || continue
    if exists "$2/${entry##*/}"; then
      echo "$2/${entry##*/}: File exists" >&2
      return 1
    fi
    mv -- "$entry" "$2/" || return 1
  done
}

# empty_mount_point DIRECTORY ASIDE: the new directory ASIDE gets the same owner and mode.
empty_mount_point() {
  tool stat
  [ -d "$1" ] || exit_as_missing "$1"
  ! exists "$2" || exit "$EXIT_ALREADY_EXISTS"
  exit_if_locked "$1"
  part=$1/.${2##*/}.part
  [ -d "$part" ] || (umask 077 && mkdir -- "$part") || exit 1
  attributes=$(stat -c '%u:%g %a' -- "$1") || exit 1
  owners=${attributes% *}
  set_attributes "$part" "${owners%:*}" "${owners#*:}" "${attributes#* }" required
  if move_content "$1" "$part" && mv -- "$part" "$2"; then
    sync_dir_of "$2" && sync_dir_of "$2/."
    return
  fi
  move_content "$part" "$1" && rmdir -- "$part" && exit 1
  fail "a part of what was there is in $part"
}

# refill_mount_point ASIDE DIRECTORY REPLACED: first moves what is in the directory to REPLACED.
refill_mount_point() {
  marker=$2/.${1##*/}.back part=$2/.${1##*/}.part
  # The move aside was interrupted. What it has not moved is the rest of the same contents.
  if [ ! -e "$1" ] && [ -d "$part" ]; then
    mkdir -p -- "$marker" || exit 1
    mv -- "$part" "$1" || exit 1
  fi
  [ -d "$1" ] || exit_as_missing "$1"
  if [ ! -d "$marker" ]; then
    ! has_content "$2" || (empty_mount_point "$2" "$3") || exit
    mkdir -- "$marker" || exit 1
  fi
  move_content "$1" "$2" || exit 1
  rmdir -- "$1" || exit 1
  rmdir -- "$marker" || exit 1
  sync_dir_of "$1"
}
