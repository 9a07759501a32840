#!/bin/sh
# find_dated modified|moved ARGUMENTS…: as find, but prints "SECONDS PATH". Busybox has no -printf, and only whole seconds.
find_dated() {
  case $1 in
    modified) exact=%T@ whole=%Y ;;
    *) exact=%C@ whole=%Z ;;
  esac
  shift
  if find / -maxdepth 0 -printf '' 2>/dev/null; then
    find "$@" -printf "$exact %p\n"
  else
    find "$@" -exec stat -Lc "$whole %n" {} +
  fi
}

# Prints the path of a settings file. While a static pod is stopped, its manifest is in another directory.
find_settings() {
  for file in "$1" "${1%/*}.firstlight/${1##*/}" "${1%/*}.stopped/${1##*/}" "${1%/*}"*/"${1##*/}"; do
    [ ! -f "$file" ] || { echo "$file"; return; }
  done
  case $1 in */manifests/*) [ -d "${1%/*/*}" ] || return 0 ;; *) return 0 ;; esac
  # The one that was moved last. Anyone can write to /tmp, so it must have the owner of the directory that it came from.
  find_dated moved "${1%/*/*}" /root /home /tmp -maxdepth 2 -type f -name "${1##*/}*" -user "$(stat -Lc %u "${1%/*/*}")" ! -perm -o+w 2>/dev/null |
    sort -rn | sed -n '1s/^[^ ]* //p'
}

# is_managed_pod PROCESS MANIFEST TEXT: true if the process in /proc is in a pod that is not a static one. The id of a static
# pod has no dashes. Its manifest has the text, or names a configuration file.
is_managed_pod() {
  group=$(grep -s kubepods "$1/cgroup") && [ "$group" != "$(grep -s kubepods /proc/self/cgroup)" ] || return 1
  ! printf '%s\n' "$group" | grep -qE 'pod[0-9a-f]{32}' || return 1
  printf '%s\n' "$group" | grep -qE 'pod[0-9a-f]{8}[-_][0-9a-f]{4}' || ! grep -qsF -e "${3:-no address}" -e config-file "$(find_settings "$2")"
}
