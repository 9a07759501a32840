#!/bin/sh
# save-data.sh TO ENDING DATA [BASE LOGS START MEMBER LOG]: writes the data of a stopped member to the file TO.
# The last writes are only in the write-ahead log, so etcd starts on a copy, isolated from the other members, and replays that log.
# If it cannot, the database is used alone.
#   TO      is replaced. If it is empty, the runbook uses fixed names, and files that have them already are kept
#   ENDING  empty, or an offset in the last file of the log and the escaped bytes that replace the rest
#   DATA    what the diagnosis said about the data
#   BASE    takes the place of the database, and may be empty
#   LOGS    the only files of the log that etcd may see. With `none`, it starts as a new member with the data of BASE
#   START   empty, or the name and the escaped bytes of the only file .snap that it may see
#   MEMBER  the directory `member`, and LOG that of the log, if they were renamed
to=$1 ending=$2 had=$3 base=${4:-} used=${5:-} start=${6:-}
. ./settings.sh
. ./programs.sh
. ./old-data.sh

from=${7:-$DATA_DIR/member} logs=${8:-${WAL_DIR:-$DATA_DIR/member/wal}} pid=''
copy=$(scratch replay) || exit 1
umask 077
if [ -z "$to" ]; then
  to=$DATA_DIR.survived.db
  keep_found "$(dirname "$DATA_DIR")" "$to" "$DATA_DIR.base.db" "$DATA_DIR.replayed.db" || exit 1
fi
rm -f "$to" || exit 1
rm -rf "$copy" || exit 1
[ -n "$used" ] || [ -s "$from/snap/db" ] || exit 0
mkdir -m 700 "$copy" && cd "$copy" || exit 1
# Only the etcd that starts here is stopped. Other members can run on this host.
trap '[ -z "$pid" ] || kill "$pid" 2>/dev/null; cd /; rm -rf "$copy"' EXIT

prepare_log() {
  [ "$logs" = "$from/wal" ] || { rm -rf member/wal && cp -aL "$logs" member/wal; } || exit 1
  [ -z "$used" ] || for file in member/wal/*.wal; do
    case " $used " in *" ${file##*/} "*) ;; *) rm "$file" || exit 1 ;; esac
  done
  if [ -n "$ending" ]; then
    last=$(find member/wal -name '*.wal' -size +0 | LC_ALL=C sort | tail -n 1)
    truncate -s "${ending%% *}" "$last" && printf %b "${ending#* }" >>"$last" || exit 1
  fi
}

new_log() {
  "$tool" snapshot restore member/snap/db --skip-hash-check=true --data-dir new --name "${MEMBER%%=*}" \
    --initial-advertise-peer-urls "${MEMBER#*=}" --initial-cluster "$MEMBER" >log 2>&1 && rm -rf member && mv new/member member
}

replay() {
  if [ "$used" = none ]; then new_log || return 1; else prepare_log; fi
  echo "replaying the write-ahead log …" >&2
  # This etcd has no certificates. With the member's peer address, it would be taken for the member.
  unset ETCDCTL_CACERT ETCDCTL_CERT ETCDCTL_KEY
  env -i PATH="$PATH" etcd --name "${MEMBER%%=*}" --data-dir . --force-new-cluster \
    --listen-client-urls unix://client:0 --advertise-client-urls http://127.0.0.1:1 --listen-peer-urls unix://peer:0 \
    --initial-advertise-peer-urls http://127.0.0.1:1 --initial-cluster "${MEMBER%%=*}=http://127.0.0.1:1" --quota-backend-bytes=-1 >log 2>&1 &
  pid=$! end=$(($(date +%s) + 600)) seen='' idle=0
  # It serves clients only when it has replayed the whole log.
  until grep -q "ready to serve client requests" log; do
    kill -0 "$pid" 2>/dev/null && [ "$(date +%s)" -lt $end ] || return 1
    # With some damage, etcd hangs. Then its log, its page faults and its seconds of processor time stay as they are.
    now=$(awk '{ print $12, int(($14 + $15) / 100) }' "/proc/$pid/stat"; wc -c <log)
    if [ "$now" = "$seen" ]; then idle=$((idle + 1)); else seen=$now idle=0; fi
    [ $idle -lt 225 ] || return 1
    sleep 0.2
  done
  # etcd writes its database every 100 ms, and may not handle signals yet.
  etcdctl --endpoints unix://client:0 endpoint status >/dev/null 2>&1
  sleep 0.3
}

echo "copying the data …" >&2
# Through a link, etcd would change the original.
mkdir member || exit 1
[ ! -e "$from/wal" ] || cp -aL "$from/wal" member/ || exit 1
if [ -z "$used" ]; then
  cp -aL "$from/snap" member/ || exit 1
else
  mkdir member/snap || exit 1
  [ -z "$start" ] || printf %b "${start#* }" >"member/snap/${start%% *}" || exit 1
fi
if [ -n "$base" ]; then
  case $(od -An -N2 -tx1 "$base" | tr -d ' ') in
    1f8b) gzip -dc <"$base" ;;
    *) cat <"$base" ;;
  esac >member/snap/db || exit 1
  # This removes the checksum.
  size=$(stat -c %s member/snap/db) || exit 1
  truncate -s $((size - size % 512)) member/snap/db || exit 1
fi
if [ "$used" != none ] && ! ls "$logs"/*.wal >/dev/null 2>&1; then problem="it is gone"
elif [ "$had" = damaged ]; then problem="etcd cannot use it"
elif ! command -v etcd >/dev/null; then problem="this host has no etcd to read it"
elif ! replay; then problem="etcd cannot read it"
else problem=''; fi
[ -z "$pid" ] || { kill "$pid"; wait "$pid"; } 2>/dev/null
started=$pid pid=''
echo "without-log $problem"
if [ -n "$problem" ]; then
  [ -z "$used" ] || exit 0
  # A start that failed may have changed the copy.
  [ -z "$started" ] || cp "$from/snap/db" member/snap/db || exit 1
fi
# The file leaves the directory that has kept others from it.
chmod go= member/snap/db || exit 1
mv member/snap/db "$to" || exit 1
echo "saved yes"
