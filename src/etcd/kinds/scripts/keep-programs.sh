#!/bin/sh
# Copies the programs that are only in a container or its image next to the data.
. ./settings.sh
. ./programs.sh

not_installed | while IFS= read -r path; do
  [ "${path%/*}" = "$DATA_DIR.tools" ] || { mkdir -p "$DATA_DIR.tools" && cp -L "$path" "$DATA_DIR.tools/"; } || exit 1
  echo "copied ${path##*/}"
done || exit 1
hash -r
"$tool" snapshot restore --help 2>&1 | grep -q -e --initial-cluster-token || fail "the copy of $tool in $DATA_DIR.tools does not run: install $tool on this host"
