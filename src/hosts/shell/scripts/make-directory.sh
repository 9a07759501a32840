#!/bin/sh
# make-directory.sh PATH USER GROUP MODE
. ./files.sh

# Root can use the directory, whoever owns it.
owner=required
[ "$2" != 0 ] || owner=optional
(umask 077 && mkdir -- "$1") || exit 1
set_attributes "$@" "$owner"
sync_dir_of "$1"
