#!/bin/sh
# Functions for all scripts that change files.
. ./exit-codes.sh

fail() {
  printf '%s\n' "$1" >&2
  exit 1
}

# A link without a target exists, too.
exists() {
  [ -e "$1" ] || [ -L "$1" ]
}

# ls says whether the path is absent, or cannot be reached.
exit_as_missing() {
  ls -d -- "$1" >/dev/null
  exit 1
}

has_digest() {
  checksum=$(sha256sum <"$1") && [ "${checksum%% *}" = "$2" ]
}

# An old sync accepts no name. It says so, and writes everything to the disks.
sync_file() {
  sync "$1" 2>/dev/null || sync "$1"
}

sync_dir_of() {
  above=${1%/*}
  sync_file "${above:-/}"
}

# set_attributes PATH USER GROUP MODE OWNER
# Only root can give a path away. For another account, that is an error if OWNER is `required`. Otherwise it keeps
# the path, as with `cp -p`, and sets no bits that would lend its rights.
set_attributes() {
  if [ "$(stat -c %u:%g -- "$1")" = "$2:$3" ] || refusal=$(chown -- "$2:$3" "$1" 2>&1); then
    chmod -- "$4" "$1" || exit 1
    return
  fi
  account=$(id -u) || fail "$refusal"
  [ "$account" != 0 ] || fail "$refusal"
  [ "$account" = "$2" ] || [ "$5" != required ] || fail "$refusal"
  chown -- ":$3" "$1" 2>/dev/null
  chmod -- "$4" "$1" || exit 1
  [ -d "$1" ] || chmod -- ug-s "$1" || exit 1
}
