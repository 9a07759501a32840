#!/bin/sh
# Lists the files that may be snapshots, the newest first.
case $SNAPSHOTS in none) SNAPSHOTS='' ;; esac
[ -z "$SNAPSHOTS" ] || [ -e "$SNAPSHOTS" ] || echo "problem does not exist"
[ ! -e "$SNAPSHOTS" ] || [ -r "$SNAPSHOTS" ] || echo "problem cannot be read"
manifest=${SETTINGS_FILE:-/etc/kubernetes/manifests/etcd.yaml}
{
  find -L "$SNAPSHOTS" -maxdepth 5 \( -path "$DATA_DIR/member" -o -path "$DATA_DIR/member.aside-*" \) -prune -o -type f ! -name '*.wal' ! -name '*.snap' \
    ! -path "$DATA_DIR.survived.db" ! -path "$DATA_DIR.replayed.db" ! -path "$DATA_DIR.base.db" -printf '%T@ %p\n'
  # kubeadm copies the data before an upgrade.
  case $manifest in */manifests/*) find "${manifest%/*/*}"/tmp/kubeadm-backup-etcd* -type f -path '*/member/snap/db' -printf '%T@ %p\n' ;; esac
} 2>/dev/null | sort -rn | uniq | sed 's/^/file /'
