#!/bin/sh
# save-data.sh DATA [SNAPSHOT INDEX]: DATA is what the diagnosis said about it. SNAPSHOT takes the place of the database, and
# etcd then starts from the file .snap with this INDEX.
# Writes the data of a stopped member to DATA_DIR.survived.db. The last writes are only in the write-ahead log, so etcd starts on a
# copy, isolated from the other members, and replays that log. If it cannot, the database is used alone.
. ./settings.sh
. ./programs.sh
. ./old-data.sh

logs=${WAL_DIR:-$DATA_DIR/member/wal} copy=$DATA_DIR.replay pid=''
case $logs in "$DATA_DIR"/*) ;; *) [ ! -d "$logs" ] || echo "apart yes" ;; esac
rm -rf "$DATA_DIR.survived.db" "$copy"
[ -s "${2:-$DATA_DIR/member/snap/db}" ] || exit 0
mkdir -m 700 "$copy" && cd "$copy" || exit 1
# Only the etcd that starts here is stopped. Other members can run on this host.
trap '[ -z "$pid" ] || kill "$pid" 2>/dev/null; cd /; rm -rf "$copy"' EXIT

replay() {
  [ "$logs" = "$DATA_DIR/member/wal" ] || { rm -rf member/wal && cp -aL "$logs" member/wal; } || exit 1
  echo "replaying the write-ahead log …" >&2
  # This etcd has no certificates.
  unset ETCDCTL_CACERT ETCDCTL_CERT ETCDCTL_KEY
  env -i PATH="$PATH" etcd --name "${MEMBER%%=*}" --data-dir . --force-new-cluster \
    --listen-client-urls unix://client:0 --advertise-client-urls http://127.0.0.1:1 --listen-peer-urls unix://peer:0 \
    --initial-advertise-peer-urls "${MEMBER#*=}" --initial-cluster "$MEMBER" --quota-backend-bytes=-1 >log 2>&1 &
  pid=$! end=$(($(date +%s) + 600))
  # It serves clients only when it has replayed the whole log.
  until grep -q "ready to serve client requests" log; do
    kill -0 "$pid" 2>/dev/null && [ "$(date +%s)" -lt $end ] || return 1
    sleep 0.2
  done
  # etcd writes its database every 100 ms, and may not handle signals yet.
  etcdctl --endpoints unix://client:0 endpoint status >/dev/null 2>&1
  sleep 0.3
}

echo "copying the data …" >&2
# Through a link, etcd would change the original.
cp -aL "$DATA_DIR/member" . || exit 1
if [ -n "${2:-}" ]; then
  find member/snap -mindepth 1 ! -name "*-$3.snap" -delete && gzip -dcf <"$2" >member/snap/db || exit 1
  # That removes the checksum.
  truncate -s /512 member/snap/db || exit 1
fi
if ! ls "$logs"/*.wal >/dev/null 2>&1; then problem="it is gone"
elif [ "${1:-}" = damaged ]; then problem="etcd cannot use it"
elif ! command -v etcd >/dev/null; then problem="this host has no etcd to read it"
elif ! replay; then problem="etcd cannot read it"
else problem=''; fi
if [ -n "$pid" ]; then
  kill "$pid" 2>/dev/null; wait "$pid" 2>/dev/null; pid=''
  # A start that failed may have changed the copy.
  [ -z "$problem" ] || cp "$DATA_DIR/member/snap/db" member/snap/db || exit 1
fi
mv member/snap/db "$DATA_DIR.survived.db" || exit 1
echo "without-log $problem"
echo "saved yes"
