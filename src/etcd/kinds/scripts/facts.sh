#!/bin/sh
# facts.sh search|limits|'' [SETTINGS]: prints what the host knows about the member, as lines of NAME VALUE. It judges nothing.
# If the member has a configuration file, it prints only that, until it gets the file's SETTINGS as lines of NAME=VALUE.
# shellcheck disable=SC3013 # Every shell on Linux has -ef.
. ./settings.sh
. ./programs.sh
. ./api-server.sh

[ ! -e "$DATA_DIR" ] || ls "$DATA_DIR" >/dev/null || exit 1
usual=$(usual_files)
files=$(named_file; echo "$usual")
if [ -n "$own" ]; then
  config=$(config_of "$own")
elif is_config_named; then
  config=$(find_settings "$SETTINGS_FILE")
else
  config=$(in_text "$files" config-file)
fi
if [ $# -lt 2 ] && [ -s "$config" ] && awk '{ print "yaml " $0 }' "$config"; then exit 0; fi
configured=${2:-}
setting() {
  if [ -n "$config" ]; then
    printf '%s\n' "$configured" | sed -n "s/^$1=//p"
  elif [ -n "$own" ]; then
    given "$own" "$1"
  else
    in_text "$files" "$1"
  fi
}
# Prints a path of the member as this host sees it.
outside() { case $own:$1 in :*) echo "$1" ;; *:/*) echo "/proc/$own/root$1" ;; *) echo "/proc/$own/cwd/$1" ;; esac; }
names() { for file in "$2"/*; do [ ! -s "$file" ] || echo "$1 ${file##*/}"; done; }

data=$(setting data-dir) wal=$(setting wal-dir)
echo "data-dir $data"
echo "wal-dir $wal"
if [ -d "$DATA_DIR" ] || { [ "$1" = search ] && [ -d "$(outside "$data")/member" ]; }; then
  [ "$(outside "$data")" -ef "$DATA_DIR" ] || echo "other-data-dir yes"
fi
[ ! -d "$WAL_DIR" ] || [ "$(outside "$wal")" -ef "$WAL_DIR" ] || echo "other-wal-dir yes"
[ ! -d "$DATA_DIR/member" ] || echo "member-dir yes"
echo "force-new-cluster $(setting force-new-cluster)"
if [ -n "$config" ]; then echo "log-outputs $(setting log-outputs)"; else echo "force-new-cluster $(in_text "$files" force-new-cluster)"; fi
[ ! -e "$DATA_DIR/member/snap/db" ] || [ -s "$DATA_DIR/member/snap/db" ] || echo "empty-database yes"
names snap "$DATA_DIR/member/snap"
names wal "${WAL_DIR:-$DATA_DIR/member/wal}"
names default-wal "$DATA_DIR/member/wal"
echo "megabytes $(du -smc "$DATA_DIR/member" "${WAL_DIR:-$DATA_DIR/member/wal}" 2>/dev/null | tail -n 1 | cut -f1)"
not_installed | sed 's/^/not-installed /'

case $CLIENT$MEMBER in *https:*)
  echo "trusted-ca-file $(setting trusted-ca-file)"
  expired() { ! openssl x509 -in "$2" -noout -checkend 0 2>/dev/null | grep -q 'will expire' || echo "expired $1"; }
  for name in cert-file peer-cert-file; do
    path=$(setting $name)
    [ -z "$path" ] || expired "$path" "$(outside "$path")"
  done
  if [ -n "$CERT_FILE" ]; then
    expired "$CERT_FILE" "$CERT_FILE"
    ! openssl x509 -in "$CERT_FILE" -noout -purpose 2>/dev/null | grep -q '^SSL client : No' || echo "only-for-servers yes"
  fi
esac

logs_below() {
  # Busybox cannot tell file systems apart.
  remote='-o -fstype nfs -o -fstype nfs4'
  find / -maxdepth 0 -fstype nfs >/dev/null 2>&1 || remote=''
  # shellcheck disable=SC2086 # These are several arguments.
  timeout 4 find "$1" -maxdepth "$2" \( -path /proc -o -path /sys -o -path /dev -o -path /run -o -path /usr -o -path '/var/lib/docker' \
    -o -path /var/lib/kubelet -o -path '/var/lib/contain*' $remote \) -prune \
    -o -name '????????????????-????????????????.wal' -print 2>/dev/null | grep -v -e '/member/wal/' -e '\.aside-'
}
if [ "${1:-}" = search ]; then
  [ -z "$(api_server)" ] || echo "api-server yes"
  # Data that the settings name, or that is near an empty directory. Firstlight's own copies do not count.
  [ -d "$DATA_DIR/member" ] || for dir in "${data:-$DATA_DIR}" "${DATA_DIR%/*}" "${DATA_DIR%/*}"/* "$DATA_DIR"/* "$(real_place "$DATA_DIR")"?*; do
    is_ours "$dir" || [ ! -s "$dir/member/snap/db" ] || echo "nearby $dir"
  done
  # Keys of the v2 API are only in these files. With -a, grep would read the 64 MB of zeros in a log as one line.
  if LC_ALL=C grep -qsE '(PUT|POST).{2,3}/1/' "${WAL_DIR:-$DATA_DIR/member/wal}"/*.wal || grep -qsa '"Path":"/1/' "$DATA_DIR"/member/snap/*.snap; then
    echo "v2-keys yes"
  fi
  # A log of this cluster that no running member uses, near the data first.
  [ -n "$own$usual$wal$WAL_DIR" ] || [ -d "$DATA_DIR/member/wal" ] ||
    { logs_below "$(dirname "$(dirname "$DATA_DIR")")" 5; logs_below / 6; } | while IFS= read -r log; do
      LC_ALL=C grep -qF -e "$CLIENT" -e "${MEMBER#*=}" "$log" && flock -n "$log" true && echo "stray-wal ${log%/*}" && break
    done
fi

echo "manifest $(find_settings "${SETTINGS_FILE:-/etc/kubernetes/manifests/etcd.yaml}")"
if [ -n "${1:-}" ]; then
  . ./limits.sh
  . ./causes.sh
fi

# A member that keeps crashing can end during these checks.
if [ -n "$own" ] && grep -qsa . "/proc/$own/cmdline"; then
  echo "running yes"
  ! is_managed_pod "/proc/$own" "${SETTINGS_FILE:-/etc/kubernetes/manifests/etcd.yaml}" "${MEMBER#*=}" || echo "managed-pod yes"
  echo "client-urls $(setting listen-client-urls)"
  if [ -r "/proc/$own/environ" ] && { [ -z "$config" ] || [ -n "$configured" ]; }; then echo "flags-known yes"; fi
elif [ -s "$DATA_DIR/member/snap/db" ] && command -v flock >/dev/null && ! flock -sn "$DATA_DIR/member/snap/db" true; then
  echo "running yes"
fi
