#!/bin/sh
# Functions that only rename. mv alone would copy to another file system, or move into an existing directory.
. ./files.sh

count_entries() {
  find "$1" | wc -l
}

# check_rename FROM TO: exits unless a rename is possible. For `rename_checked`, it sets `identity`, and on
# overlayfs `layered` to the number of entries.
check_rename() {
  tool stat
  exists "$1" || exit_as_missing "$1"
  ! exists "$2" || exit "$EXIT_ALREADY_EXISTS"
  identity=$(stat -c '%d %i' -- "$1") || exit 1
  old_mount=$(stat -c '%d %m' -- "${1%/*}/") || exit 1
  new_mount=$(stat -c '%d %m' -- "${2%/*}/") || exit 1
  [ "$old_mount" = "$new_mount" ] || exit "$EXIT_OTHER_FILE_SYSTEM"
  # On overlayfs, a file can have another device than its directory.
  if [ -d "$1" ] && [ ! -L "$1" ]; then
    [ "${identity% *}" = "${old_mount%% *}" ] || exit "$EXIT_OTHER_FILE_SYSTEM"
  fi
  # On overlayfs, mv copies what comes from a lower layer. That needs space, and gives another inode.
  layered=''
  [ "$(stat -f -c %t -- "${1%/*}/")" != 794c7630 ] || layered=$(count_entries "$1")
}

# rename_checked FROM TO
rename_checked() {
  if ! complaint=$(mv -n -T -- "$1" "$2" 2>&1); then
    case $complaint in
      # This mv has no -T.
      *option* | *sage:*) mv -n -- "$1" "$2" || exit 1 ;;
      *'No space left'*)
        # The destination is the beginning of mv's copy, if mv has not removed a part of the original yet.
        if [ -n "$layered" ] && [ "$layered" = "$(count_entries "$1" 2>/dev/null)" ] && exists "$1"; then
          rm -rf -- "$2"
        fi
        fail "$complaint"
        ;;
      *) fail "$complaint" ;;
    esac
  fi
  ! exists "$1" || exit "$EXIT_ALREADY_EXISTS"
  [ -n "$layered" ] || [ "$(stat -c '%d %i' -- "$2")" = "$identity" ] || fail 'it did not arrive as it was'
}

# sync_rename FROM TO
sync_rename() {
  sync_dir_of "$2" && sync_dir_of "$1"
}

# rename_path FROM TO
rename_path() {
  check_rename "$1" "$2"
  rename_checked "$1" "$2"
  sync_rename "$1" "$2"
}
