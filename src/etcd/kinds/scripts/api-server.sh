#!/bin/sh
# Prints the flags of the Kubernetes API server on this host that uses the member, also if it is stopped. $1 is another
# place of its manifest.
# shellcheck disable=SC2120 # It is optional.
api_server() {
  for source in $(pids_of kube-apiserver) manifest unit; do
    flags=$(case $source in
      manifest) grep -v '^ *#' "${1:-/etc/kubernetes/manifests/kube-apiserver.yaml}" ;;
      unit) systemctl show kube-apiserver -p ExecStart ;;
      *) tr '\0' ' ' <"/proc/$source/cmdline" ;;
    esac 2>/dev/null)
    ! echo "$flags" | grep -qE -e "--etcd-servers[= ][^ ]*:${CLIENT##*:}([^0-9]|\$)" || { echo "$flags"; return; }
  done
}
