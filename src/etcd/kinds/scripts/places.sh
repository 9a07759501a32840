#!/bin/sh
# The real places of the member's directories, and the names of Firstlight's files next to them.

# Follows every link. The target need not exist.
real_place() {
  readlink -f -- "$1" || printf '%s\n' "$1"
}

# If the directory above a link or a mount point is renamed, the new data ends up on another disk.
leads_elsewhere() {
  [ -L "$1" ] || cut -d ' ' -f 5 /proc/self/mountinfo | sed 's/\\040/ /g' | grep -qxF -e "$(real_place "$1")"
}

# Prints the path of a working copy. Only this session uses that name, so it may delete what is there.
scratch() {
  printf '%s\n' "$DATA_DIR.$1-${SESSION:?}"
}

# True for the working copies of this session, and for old data that a session has renamed.
is_ours() {
  case $1 in
    "$DATA_DIR".*-"${SESSION:-none}"* | *.aside-20??????-??????-*) return 0 ;;
    *) return 1 ;;
  esac
}

# keep_found DIRECTORY PATH…: moves the paths that exist into a new directory there, because their owner is unknown.
keep_found() {
  above=$1 kept=''
  shift
  for found; do
    [ -e "$found" ] || [ -L "$found" ] || continue
    case ${found##*/} in lost+found | *.aside-*) continue ;; esac
    [ -n "$kept" ] || kept=$(mktemp -d "$above/found.aside-${SESSION:?}-XXXXXX") || return 1
    mv "$found" "$kept/" || return 1
  done
  [ -z "$kept" ] || echo "kept $kept"
}
