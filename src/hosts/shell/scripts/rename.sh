#!/bin/sh
# rename.sh FROM TO: renames a path within its file system, and replaces nothing.
. ./renaming.sh

rename_path "$1" "$2"
