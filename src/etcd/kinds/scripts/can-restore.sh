#!/bin/sh
# Names the program that can restore a snapshot.
. ./settings.sh
. ./programs.sh

! "$tool" snapshot restore --help 2>&1 | grep -q -e --initial-cluster-token || echo "tool $tool"
