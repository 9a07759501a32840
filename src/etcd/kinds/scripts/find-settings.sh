#!/bin/sh
# Prints the path of a settings file. While a static pod is stopped, its manifest is in another directory.
find_settings() {
  for file in "$1" "${1%/*}.firstlight/${1##*/}" "${1%/*}.stopped/${1##*/}" "${1%/*}"*/"${1##*/}"; do
    [ ! -f "$file" ] || { echo "$file"; return; }
  done
  case $1 in */manifests/*) [ -d "${1%/*/*}" ] || return 0 ;; *) return 0 ;; esac
  # The one that was moved last. Anyone can write to /tmp, so it must have the owner of the directory that it came from.
  find "${1%/*/*}" /root /home /tmp -maxdepth 2 -type f -name "${1##*/}*" -uid "$(stat -Lc %u "${1%/*/*}")" ! -perm -o+w -printf '%C@ %p\n' 2>/dev/null |
    sort -rn | sed -n '1s/^[^ ]* //p'
}
