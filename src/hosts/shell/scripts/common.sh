#!/bin/sh
# Every script begins with these functions.

# Exits unless the path is a regular file, or a link to one. cat says why it cannot be reached.
regular() {
  [ -f "$1" ] && return
  [ ! -e "$1" ] || exit 96
  cat -- "$1" >/dev/null
  exit 1
}

size() {
  stat -L -c %s -- "$1" 2>/dev/null || wc -c <"$1"
}

# Exits unless the program exists.
tool() {
  command -v "$1" >/dev/null 2>&1 && return
  echo "there is no program $1" >&2
  exit 90
}

# group SIGNAL PID: signals a process group. busybox needs the second form.
group() {
  kill -s "$1" -- "-$2" 2>/dev/null || kill -s "$1" "-$2" 2>/dev/null
}
