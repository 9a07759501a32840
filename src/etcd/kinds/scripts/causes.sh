#!/bin/sh
# Part of facts.sh: prints what could keep the member from starting or serving.
# shellcheck disable=SC2154 # settings.sh sets $own.
. ./user.sh

user=$(etcd_user)
echo "user $user"
echo "owner $(stat -Lc %U "$DATA_DIR" 2>/dev/null)"
case $user in '' | 0:*) ;; *)
  echo "user-name $(id -nu "${user%:*}" 2>/dev/null)"
  closed() { find -H "$@" -name '*.aside-*' -prune -o ! -user "${user%:*}" ! -perm /go+w ! -name lost+found -exec stat -c '%U %u' {} \; -quit 2>/dev/null |
    awk '{ print "wrong-owner", ($1 == "UNKNOWN" ? $2 : $1) }'; }
  closed "$DATA_DIR/" -maxdepth 0
  closed "$DATA_DIR/member/" "${WAL_DIR:-$DATA_DIR/member}/"
esac

echo "listens $(setting listen-peer-urls)"
echo "listens $(setting listen-client-urls)"
# A container can have addresses of its own.
if ! grep -qs 1 /proc/sys/net/ipv4/ip_nonlocal_bind; then
  awk '/32 host LOCAL/ { print "address", last } { last = $2 }' "/proc/${own:-self}/net/fib_trie" 2>/dev/null
fi

case $(systemctl is-active kubelet 2>/dev/null) in
  inactive | failed | activating) [ -n "$(pids_of kubelet)" ] || echo "no-kubelet yes" ;;
esac

flags=$(api_server "$(find_settings /etc/kubernetes/manifests/kube-apiserver.yaml)")
for name in ${flags:+etcd-certfile tls-cert-file}; do
  path=$(in_text "$flags" "$name")
  ! openssl x509 -in "$path" -noout -checkend 0 </dev/null 2>/dev/null | grep -q 'will expire' || echo "api-expired $path"
done
echo "etcdctl $(command -v etcdctl)"
