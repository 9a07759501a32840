#!/bin/sh
# acquire-lock.sh LOCK OWNER DRAFT [NAME TEXT]…: prepares a directory with the owner's files, and renames it to LOCK.
# That fails if LOCK is not empty, and with an mv that has no -T. TEXT has the escapes of `printf %b`.
. ./files.sh

lock=$1 owner=$2 draft=$3
shift 3

give_up() {
  rm -rf -- "$draft"
  ! exists "$lock" || exit "$EXIT_ALREADY_EXISTS"
  [ -z "$1" ] || printf '%s\n' "$1" >&2
  exit 1
}

write_files() {
  umask 077
  mkdir -- "$draft" || return
  mkdir -- "$draft/$owner" || return
  while [ $# -gt 0 ]; do
    printf %b "$2" >"$draft/$owner/$1" || return
    shift 2
  done
}

tool stat
# The lock is for those who may write in its parent directory.
parent=${lock%/*}
attributes=$(stat -L -c '%u:%g %a' -- "${parent:-/}" 2>&1) || give_up "$attributes"
owners=${attributes% *} directory_mode=0700 file_mode=0600
case ${attributes##* } in
  # In a directory such as /var/tmp, only its owner can replace an entry.
  [1357]??[2367]) owners=$(id -u):$(id -g) ;;
  *[2367]) give_up 'everybody can write to its parent directory, and could replace it' ;;
  *[2367]?) directory_mode=2770 file_mode=0660 ;;
esac

rm -rf -- "$draft"
complaint=$(write_files "$@" 2>&1) || give_up "$complaint"
if [ "$(stat -c %u:%g -- "$draft")" != "$owners" ]; then
  chown -R -- "$owners" "$draft" 2>/dev/null || chgrp -R -- "${owners#*:}" "$draft" 2>/dev/null
fi
complaint=$(chmod -- "$file_mode" "$draft/$owner"/* 2>&1) || give_up "$complaint"
complaint=$(chmod -- "$directory_mode" "$draft/$owner" "$draft" 2>&1) || give_up "$complaint"
for entry in "$draft/$owner"/* "$draft/$owner"; do
  sync_file "$entry" || give_up ''
done
complaint=$(mv -f -T -- "$draft" "$lock" 2>&1)
[ ! -d "$draft" ] || give_up "$complaint"
sync_dir_of "$lock"
