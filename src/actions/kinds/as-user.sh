#!/bin/sh
# Runs the arguments as the user $0. Variables stay in the environment, because sudo logs those that it gets by name.
# A refused change of user, or a missing program, gets the exit code of a program that did not start.
[ "$(id -un)" != "$0" ] || exec "$@"
set -- /bin/sh -c 'exec "$@"' sh "$@"
PATH=$PATH:/usr/sbin:/sbin
if [ "$(id -u)" = 0 ] && runuser -u "$0" -- true 2>/dev/null; then
  exec runuser -u "$0" -- "$@"
fi
if ! why=$(sudo -n -H -E -u "$0" -- true 2>&1); then
  # shellcheck disable=SC2086 # This joins its lines.
  echo "$(id -un) cannot run programs as $0:" $why >&2
  exit 126
fi
exec sudo -n -H -E -u "$0" -- "$@"
