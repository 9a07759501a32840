#!/bin/sh
# Part of facts.sh: prints what the host allows a restored member.
# shellcheck disable=SC2154 # settings.sh sets $own.
device() { stat -Lc %d "$1" 2>/dev/null; }
free() { size=$(stat -fc %S "$2/" 2>/dev/null) && echo "free-$1 $((($(stat -fc %a "$2/") * size + ${3:-0}) / 1048576)) $2"; }
above=$(dirname "$DATA_DIR")
# The session's copy of a snapshot is a part of what a restore needs, or is replaced.
free above "$above" "$(stat -c %s "$DATA_DIR.restore-$SESSION.db" 2>/dev/null)"
[ "$(device "$DATA_DIR")" = "$(device "$above")" ] || free data "$DATA_DIR"
case $(device "$WAL_DIR") in '' | "$(device "$above")" | "$(device "$DATA_DIR")") ;; *) free log "$WAL_DIR" ;; esac
[ -e "$DATA_DIR.survived-$SESSION.db" ] || [ -e "$DATA_DIR.survived.db" ] || echo "uncopied $(du -m "$DATA_DIR/member/snap/db" 2>/dev/null | cut -f1)"

echo "quota $(setting quota-backend-bytes)"
etcd --version 2>/dev/null | sed -n 's/^etcd Version: /release /p'

path=$(setting peer-trusted-ca-file)
[ -z "$path" ] || tr -d ' \r\n' 2>/dev/null <"$(outside "$path")" | grep -o 'BEGINCERTIFICATE-----[^-]*' | while read -r certificate; do
  echo "authority $(echo "$certificate" | sha256sum | cut -c1-16)"
done

# The keys themselves never leave the host.
flags=$(api_server "$(find_settings /etc/kubernetes/manifests/kube-apiserver.yaml)")
path=$(in_text "$flags" encryption-provider-config)
if [ -r "$path" ]; then
  echo "keys-known yes"
  sed 's/^ *#.*//' "$path" | tr -d "\"'" | grep -oE '(aescbc|aesgcm|secretbox|kms) *:|name *: *[^][:space:],}]+' |
    awk -F' *: *' '$1 != "name" { provider = $1; next } provider { print "encryption-key " $2 " (" provider ")" }'
elif [ -z "$path" ]; then
  # A variable could have the flag.
  case $flags in '' | *'$'*) ;; *) echo "keys-known yes" ;; esac
fi
