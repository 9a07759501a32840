#!/bin/sh
# Prints what has to be renamed to replace the member's data. Other files in its directory, such as snapshots, stay.
old=$DATA_DIR
for entry in "$DATA_DIR"/*; do
  case ${entry##*/} in member | lost+found | *.aside-*) ;; *) [ ! -e "$entry" ] || [ "$entry" = "${WAL_DIR%/}" ] || old=$DATA_DIR/member ;; esac
done
echo "old $old"
case $WAL_DIR in '' | "$old"/*) ;; *) [ ! -d "$WAL_DIR" ] || echo "old-log yes" ;; esac
