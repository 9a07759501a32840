#!/bin/sh
# Every firewall script begins with these functions.
# Exit codes: 65 refused, 66 the rules cannot be read, 67 the change has failed, 68 it was made and cannot be read.

# Some logins lack the administrators' programs.
export PATH="${PATH:-/usr/bin:/bin}:/usr/local/sbin:/usr/sbin:/sbin" LC_ALL=C

need() {
  command -v "$1" >/dev/null 2>&1 && return
  echo "$1 is not installed on this host" >&2
  exit 65
}

# Prints the operator's address for ssh. sudo removes that variable, but the processes above it have it.
client() {
  from=${SSH_CONNECTION:-} above=$PPID
  while [ -z "$from" ] && [ "${above:-0}" -gt 1 ]; do
    from=$(tr '\0' '\n' 2>/dev/null <"/proc/$above/environ" | sed -n 's/^SSH_CONNECTION=//p')
    above=$(sed -n 's/^PPid:[[:space:]]*//p' "/proc/$above/status" 2>/dev/null)
  done
  [ -z "$from" ] || echo "${from%% *}"
}

# A detached script has no such processes above it, so this refuses only an address that it can see.
same_client() {
  now=$(client)
  if [ -n "$1" ] && [ -n "$now" ] && [ "$now" != "$1" ]; then
    echo "you reach this host from another address than a moment ago, $1" >&2
    exit 65
  fi
}
