#!/bin/sh
# etcdctl.sh login|anonymous SECONDS ARGUMENTS…: runs etcdctl. The password never leaves the host.
. ./settings.sh
. ./programs.sh

if [ "$1" = login ] && [ -n "$LOGIN_FILE" ]; then
  ETCDCTL_USER=$(head -n 1 "$LOGIN_FILE") && export ETCDCTL_USER
fi
seconds=$2
shift 2
exec timeout $((seconds + 3)) etcdctl --command-timeout="${seconds}s" "$@"
