#!/bin/sh
# publish.sh UNPACKED DIRECTORY [USER GROUP MODE]: moves unpacked files into their directory, and replaces none.
. ./files.sh

# Only root can move a directory that it may not write in.
# shellcheck disable=SC2016 # The shell that find starts expands it.
move_read_only='for directory; do
  chmod u+w "$directory" || exit
  mv -n -- "$directory" "$0/" || exit
  chmod u-w "$0/${directory##*/}" || exit
done'

# merge FROM TO: drops a new file if an equal one is there, and moves the others.
merge() {
  chmod u+w "$1" || exit
  for old in "$2"/* "$2"/.[!.]* "$2"/..?*; do
    new=$1/${old##*/}
    exists "$old" || continue
    exists "$new" || continue
    if [ -L "$old" ] || [ -L "$new" ]; then
      [ "$(readlink -- "$old")" = "$(readlink -- "$new")" ] || exit "$EXIT_CHANGED"
    elif [ -d "$new" ]; then
      (merge "$new" "$old") || exit
      continue
    else
      [ "$(sha256sum <"$new")" = "$(sha256sum <"$old")" ] || exit "$EXIT_CHANGED"
    fi
    rm -f -- "$new" || exit "$EXIT_CHANGED"
  done
  find "$1" -mindepth 1 -maxdepth 1 -type d ! -perm -200 -exec sh -c "$move_read_only" "$2" {} + || exit
  find "$1" -mindepth 1 -maxdepth 1 -exec sh -c 'mv -n -- "$@" "$0/"' "$2" {} + || return
  rmdir -- "$1"
}

sync -f "$1" 2>/dev/null || sync
merge "$1" "$2" || exit 1
rmdir -- "${1%/*}" || exit 1
[ $# = 2 ] || set_attributes "$2" "$3" "$4" "$5" required
sync_file "$2"
