#!/bin/sh
# Keeps a directory from being renamed or removed under a process that uses it.
. ./exit-codes.sh

# Prints MAJOR:MINOR of the mount that has this real path.
mount_device() {
  mounted='' longest=0
  while read -r _ _ numbers _ mount_point _; do
    mount_point=${mount_point%/}/
    case $1 in
      "$mount_point"*) [ ${#mount_point} -lt "$longest" ] || longest=${#mount_point} mounted=$numbers ;;
    esac
  done </proc/self/mountinfo
  printf '%02x:%02x' "${mounted%:*}" "${mounted#*:}"
}

# Exits if a process has locked the file LOCK in this directory. The kernel lists a lock as MAJOR:MINOR:INODE. The
# device is that of the file, or that of its mount if each subvolume has its own.
exit_if_locked() {
  [ -e "$1/LOCK" ] || return 0
  lock_identity=$(stat -L -c '%d %i' -- "$1/LOCK") || exit 1
  lock_device=${lock_identity% *} lock_inode=${lock_identity#* }
  major=$(((lock_device >> 8) & 4095))
  minor=$(((lock_device & 255) | ((lock_device >> 12) & 1048320)))
  of_file=$(printf '%02x:%02x' "$major" "$minor")
  of_mount=$(mount_device "$(readlink -f -- "$1/LOCK")")
  locks=$(cat /proc/locks) || exit 1
  case $locks in
    *" $of_file:$lock_inode "* | *" $of_mount:$lock_inode "*) exit "$EXIT_IN_USE" ;;
  esac
}
