#!/bin/sh
# Finds etcd's programs, and gives etcdctl the certificates of the inventory. $tool is the program for snapshots.

fail() { echo "$1" >&2; exit 1; }

# etcdctl exits if a flag and its variable are both set, and 3.5 or later uses proxies.
for name in $(env | sed -n 's/^\(ETCDCTL_[A-Za-z0-9_]*\)=.*/\1/p'); do unset "$name"; done
unset http_proxy https_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY
export ETCDCTL_API=3
for file in "$CA_FILE" "$CERT_FILE" "$KEY_FILE" "$LOGIN_FILE"; do
  [ -z "$file" ] || [ -r "$file" ] || fail "$file, which the inventory names, cannot be read here"
done
[ -z "$CA_FILE" ] || export ETCDCTL_CACERT="$CA_FILE"
[ -z "$CERT_FILE" ] || export ETCDCTL_CERT="$CERT_FILE"
[ -z "$KEY_FILE" ] || export ETCDCTL_KEY="$KEY_FILE"

# Each program can be in a different layer of an unpacked image. The newest one is used.
in_images() {
  for program in etcd etcdctl etcdutl; do
    for layers in '/var/lib/containerd/io.containerd.snapshotter.v1.*/snapshots/*/fs' '/var/lib/docker/overlay2/*/diff' \
      '/var/lib/containers/storage/overlay/*/diff' '/var/lib/rancher/*/agent/containerd/io.containerd.snapshotter.v1.*/snapshots/*/fs'; do
      # shellcheck disable=SC2012,SC2086 # The patterns have to be expanded, and ls sorts by time.
      ls -dtc $layers/usr/local/bin/$program $layers/opt/bitnami/etcd/bin/$program 2>/dev/null | sed -n '1s,/[^/]*$,,p'
    done
  done | sed 's/^/:/' | tr -d '\n'
}

# Prints the directory with the programs of the first of these processes that has them. In a container, only its image does.
beside() {
  for one; do
    exe=$(readlink "/proc/$one/exe") || continue
    dir=${exe%/*}
    # shellcheck disable=SC3013 # Every shell on Linux has -ef.
    [ "/proc/$one/exe" -ef "$exe" ] || dir=/proc/$one/root$dir
    [ ! -x "$dir/etcdctl" ] || { echo "$dir"; return; }
  done
}
has_programs() { command -v etcdctl >/dev/null && command -v etcd >/dev/null; }

# The member's own programs have the right version, and so have the copies that this session made of them. Those of another
# etcd on this host, and the copies of an earlier session, may be too old.
# A session of release 0.7.0 or earlier has its copies in DATA_DIR.tools.
installed=$PATH:/usr/local/bin copies=$DATA_DIR.tools-$SESSION
! grep -qsxF -e "${SESSION:-none}" "$DATA_DIR.tools/session" || copies=$DATA_DIR.tools
PATH=$installed
for dir in "$(beside "${own:-0}")" "$([ ! -d "$copies" ] || echo "$copies")"; do
  PATH=${dir:+$dir:}$PATH
done
# shellcheck disable=SC2046 # One argument for each process.
has_programs || { dir=$(beside $(pids_of etcd)); PATH=$PATH${dir:+:$dir}; }
has_programs || PATH=$PATH$(in_images)$(printf ':%s' "$DATA_DIR".tools "$DATA_DIR".tools-20*)
command -v etcdctl >/dev/null || fail "there is no etcdctl on this host, neither installed nor in an image of etcd"

# etcdutl exists from 3.5 on. From 3.6 on, only etcdutl can read and restore snapshots.
# shellcheck disable=SC2034 # The scripts that include this one use it.
if command -v etcdutl >/dev/null; then tool=etcdutl; else tool=etcdctl; fi

# Prints the programs that can be gone when the member is stopped.
not_installed() {
  for program in etcd etcdctl etcdutl; do
    path=$(command -v $program) || continue
    # shellcheck disable=SC3013 # Every shell on Linux has -ef.
    [ "$path" -ef "$(PATH=$installed command -v $program)" ] || echo "$path"
  done
}
