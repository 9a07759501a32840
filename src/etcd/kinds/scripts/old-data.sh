#!/bin/sh
# Prints what has to be renamed to replace the member's data. Other files in its directory, such as snapshots, stay.
old=$DATA_DIR
for entry in "$DATA_DIR"/* "$DATA_DIR"/.[!.]* "$DATA_DIR"/..?*; do
  [ -e "$entry" ] || [ -L "$entry" ] || continue
  case ${entry##*/} in lost+found | *.aside-*) continue ;; esac
  case $entry in
    "$DATA_DIR/member" | "$WAL_DIR") ! leads_elsewhere "$entry" || old=$DATA_DIR/member ;;
    *) old=$DATA_DIR/member ;;
  esac
done
# Firstlight renames nothing directly below the root directory.
case $(real_place "$DATA_DIR") in
  /*/*) ;;
  *) old=$DATA_DIR/member ;;
esac
echo "old $old"
if [ -d "$WAL_DIR" ]; then
  case $WAL_DIR in "$DATA_DIR"/*) ;; *) echo "apart yes" ;; esac
  # The log moves with the old data if either of its paths is inside.
  case $WAL_DIR:$(real_place "$WAL_DIR") in
    "$old"/* | *:"$(real_place "$old")"/*) ;;
    *) echo "old-log yes" ;;
  esac
fi
