#!/bin/sh
# revision.sh FILE: reads the revision and the digests of a file that is too large to send.
. ./settings.sh
. ./programs.sh

status=$("$tool" snapshot status "$1" -w fields) || exit 1
echo "$status" | sed -n 's/^"Revision" : /revision /p'
echo "sha256 $(sha256sum <"$1" | cut -c1-64)"
size=$(stat -Lc %s "$1")
[ $((size % 512)) != 0 ] || exit 0
echo "computed $(head -c $((size - 32)) "$1" | sha256sum | cut -c1-64)"
echo "checksum $(tail -c 32 "$1" | od -An -v -tx1 | tr -d ' \n')"
