#!/bin/sh
# Prints where the member gets its list of members from, and which of its directories exist.
. ./settings.sh
. ./old-data.sh

[ ! -d "$DATA_DIR" ] || echo "there yes"
case $WAL_DIR in '' | "$DATA_DIR"/*) ;; *) [ ! -d "$WAL_DIR" ] || echo "apart yes" ;; esac
[ -z "$SETTINGS_FILE" ] || echo "path $(find_settings "$SETTINGS_FILE")"
! is_config_named || echo "list configuration"
named_file | sed -n 's/^ *- --initial-cluster=.*/list manifest/p; s/^ *ETCD_INITIAL_CLUSTER=.*/list file/p'
# A start script can take the list from any variable.
{ named_file; usual_files; } | tr -d "\"'" | grep -oE '[^ =,]+=https?://[^ ;]+' | sed 's/^/written /'
if [ -n "$own" ]; then
  echo "state-on-line $(on_line "$own" initial-cluster-state)"
  echo "list-on-line $(on_line "$own" initial-cluster)"
fi
