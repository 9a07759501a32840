#!/bin/sh
# Lists the files that may be snapshots. `unsearched` gives a reason if there may be more.
. ./find-settings.sh
. ./places.sh

# A file that has vanished and a link in a circle hide nothing.
search() {
  output=$(find_dated modified "$@" 2>&1)
  status=$?
  printf '%s\n' "$output" | {
    while IFS= read -r line; do
      case $line in
        '') continue ;;
        [0-9]*)
          case ${line#* } in "$DATA_DIR".*-"${SESSION:-none}"*) ;; *) printf 'file %s\n' "$line" ;; esac
          continue
          ;;
        *'No such file'* | *'loop detected'* | *'Too many levels'* | *lost+found*) ;;
        *) printf 'unsearched %s\n' "$line" ;;
      esac
      status=0
    done
    [ "$status" = 0 ] || echo "unsearched find has ended with $status"
  }
}

case $SNAPSHOTS in
  '' | none) ;;
  *)
    case $(ls -dL "$SNAPSHOTS" 2>&1) in
      *'No such file'*) echo "problem does not exist" ;;
      *) search -L "$SNAPSHOTS" -maxdepth 5 \( -path "$DATA_DIR/member" -o -path "$(real_place "$DATA_DIR/member")" \
        -o -name 'member.aside-20??????-??????-*' \) -prune -o -type f ! -name '*.wal' ! -name '*.snap' ;;
    esac
    ;;
esac
# kubeadm copies the data before an upgrade.
manifest=${SETTINGS_FILE:-/etc/kubernetes/manifests/etcd.yaml}
case $manifest in */manifests/*)
  for copy in "${manifest%/*/*}"/tmp/kubeadm-backup-etcd*; do
    [ ! -e "$copy" ] || search "$copy" -type f -path '*/member/snap/db'
  done
esac
