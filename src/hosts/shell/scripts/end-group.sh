#!/bin/sh
# end-group.sh PID START: ends a program of run.sh, with its children.
. ./processes.sh

end_group "$1" "$2"
