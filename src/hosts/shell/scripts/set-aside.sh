#!/bin/sh
# set-aside.sh HOW PATH ASIDE MANIFEST DIGEST USER GROUP MODE: writes the input to MANIFEST, and renames PATH to ASIDE.
# A directory leaves an empty one with that USER, GROUP and MODE. HOW is `inside` for a mount point, otherwise `next-to`.
. ./in-use.sh
. ./mount-point.sh
. ./renaming.sh
. ./writing.sh

how=$1 original=$2 aside=$3 manifest=$4 digest=$5 user_id=$6 group_id=$7 mode=$8

make_empty_directory() (
  (umask 077 && mkdir -- "$original") || exit 1
  set_attributes "$original" "$user_id" "$group_id" "$mode" required
)

take_rename_back() {
  rmdir -- "$original" 2>/dev/null
  [ -e "$original" ] || mv -n -- "$aside" "$original"
  [ ! -e "$aside" ] || echo "what was there is at $aside" >&2
  exit 1
}

rename_aside() {
  check_rename "$original" "$aside"
  exit_if_locked "$original"
  rename_checked "$original" "$aside"
  if [ -d "$aside" ] && [ ! -L "$aside" ]; then
    make_empty_directory || take_rename_back
  fi
  sync_rename "$original" "$aside"
}

! exists "$aside" || exit "$EXIT_ALREADY_EXISTS"
(write_file "$manifest" "$digest" "$user_id" "$group_id" 0600 required) || exit 1
case $how in
  inside) (empty_mount_point "$original" "$aside") ;;
  *) (rename_aside) ;;
esac
code=$?
[ "$code" = 0 ] || exists "$aside" || rm -f -- "$manifest"
exit "$code"
