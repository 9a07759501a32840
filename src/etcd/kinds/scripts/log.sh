#!/bin/sh
# log.sh OUTPUTS: prints the end of the member's log. OUTPUTS are those of its configuration file.
. ./settings.sh

file=${LOG_FILE:-$(echo "${1:-$(in_text "$(named_file; usual_files)" log-outputs)}" | tr , '\n' | grep -m 1 ^/)}
[ -n "$file" ] || [ -n "$UNIT" ] || case ${SETTINGS_FILE:-/manifests/} in */manifests/*)
  file=$(find /var/log/pods/kube-system_etcd-* -name '*.log' -size +0 -printf '%T@ %p\n' 2>/dev/null | sort -rn | sed -n '1s/^[^ ]* //p')
esac
if [ -n "$file" ]; then
  tail -n 300 "$file"
elif [ -n "$UNIT$(usual_files)" ]; then
  timeout 5 journalctl --no-pager -q -o cat -n 300 -u "${UNIT:-etcd}"
fi 2>/dev/null | cut -c1-4000 | sed 's/^/line /'
