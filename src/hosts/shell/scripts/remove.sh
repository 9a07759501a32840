#!/bin/sh
# remove.sh PATH: removes a path, and the draft of an interrupted write to it. Prints `removed` or `absent`.
. ./files.sh
. ./in-use.sh

draft=${1%/*}/.${1##*/}.firstlight-tmp
[ -d "$draft" ] || rm -f -- "$draft"
if ! exists "$1"; then
  echo absent
  exit 0
fi
if [ -d "$1" ] && [ ! -L "$1" ]; then
  exit_if_locked "$1"
  rm -rf -- "$1" || exit 1
else
  rm -f -- "$1" || exit 1
fi
sync_dir_of "$1" && echo removed
