#!/bin/sh
# Copies the programs that are only in a container or its image next to the data.
. ./settings.sh
. ./programs.sh

copies=$(scratch tools) || exit 1
mkdir -p "$copies" || exit 1
not_installed | while IFS= read -r path; do
  # A program gets its name only when it is complete.
  rm -f "$copies/draft"
  cp -L "$path" "$copies/draft" || exit 1
  mv -f "$copies/draft" "$copies/${path##*/}" || exit 1
  echo "copied ${path##*/}"
done || exit 1
PATH=$copies:$PATH
"$tool" snapshot restore --help 2>&1 | grep -q -e --initial-cluster-token || fail "the copy of $tool in $copies does not run: install $tool on this host"
