#!/bin/sh
# port-holder.sh PID: describes the process that has a port of the member.
. ./settings.sh

echo "name $(cat "/proc/$1/comm")"
! grep -qs '^State:.*[Tt] (' "/proc/$1/status" || echo "frozen yes"
echo "member-runs $own"
