#!/bin/sh
# Copies the programs that are only in a container or its image next to the data.
. ./settings.sh
. ./programs.sh

rm -rf "$copies/new" && mkdir -p "$copies/new" || exit 1
not_installed | while IFS= read -r path; do
  cp -L "$path" "$copies/new/" || exit 1
  echo "copied ${path##*/}"
done || exit 1
# An earlier session may have left other versions.
echo "$SESSION" >"$copies/new/session" && rm -f "$copies"/etcd* && mv "$copies"/new/* "$copies/" && rmdir "$copies/new" || exit 1
PATH=$copies:$PATH
"$tool" snapshot restore --help 2>&1 | grep -q -e --initial-cluster-token || fail "the copy of $tool in $copies does not run: install $tool on this host"
