#!/bin/sh
# log.sh OUTPUTS [start|settings|recent|coming]: prints the end of the member's log. OUTPUTS are those of its configuration file.
# With `start`, it prints the data directory of the last start, if that has data. With `settings`, it prints that start's own line.
# With `recent`, it prints the end only if the log is still growing. With `coming`, it waits, and prints what is written meanwhile.
. ./settings.sh

file=${LOG_FILE:-$(echo "${1:-$(in_text "$(named_file; usual_files)" log-outputs)}" | tr , '\n' | grep -m 1 ^/)}
[ -n "$file" ] || [ -n "$UNIT" ] || case ${SETTINGS_FILE:-/manifests/} in */manifests/*)
  file=$(find_dated modified /var/log/pods/kube-system_etcd-* -name '*.log' -size +0 2>/dev/null | sort -rn | sed -n '1s/^[^ ]* //p')
esac
last_lines() {
  if [ -n "$file" ]; then
    tail -n "$1" "$file"
  elif [ -n "$UNIT$(usual_files)" ]; then
    timeout "$2" journalctl --no-pager -q -o cat -n "$1" -u "${UNIT:-etcd}"
  fi 2>/dev/null
}
if [ "${2:-}" = start ]; then
  # If the log is not read to its end, its last start is unknown.
  dir=$({ last_lines 200000 30 || echo 'data dir = unknown'; } | grep -a 'data.dir' | tr -d "\\\\" |
    sed -nE 's/.*"data-dir":"([^"]*)".*/\1/p; t; s/^(.*: )?data dir = //p' | tail -n 1)
  # A locked database belongs to another etcd, whose path on the host equals this member's path in its container.
  if [ -f "$dir/member/snap/db" ] && command -v flock >/dev/null && ! flock -sn "$dir/member/snap/db" true; then exit 0; fi
  case $dir in *.aside-*) ;; /*) [ ! -d "$dir/member" ] || echo "started-in $dir" ;; esac
elif [ "${2:-}" = recent ] || [ "${2:-}" = coming ]; then
  size=$(stat -Lc %s "$file" 2>/dev/null) since=$(date '+%F %T')
  # A member logs a failing call every five seconds.
  if [ "$2" = coming ]; then sleep 7; else since=-15s; fi
  if [ -z "$file" ]; then
    [ -z "$UNIT$(usual_files)" ] || timeout 5 journalctl --no-pager -q -o cat --since="$since" -u "${UNIT:-etcd}"
  elif [ "$2" = coming ]; then
    tail -c +$((${size:-0} + 1)) "$file"
  elif [ $(($(date +%s) - $(stat -Lc %Y "$file" || echo 0))) -le 15 ]; then
    tail -n 100 "$file"
  fi 2>/dev/null | tail -n 1000 | cut -c1-4000 | sed 's/^/line /'
elif [ "${2:-}" = settings ]; then
  last_lines 20000 5 | grep -aF 'starting an etcd server' | tail -n 1 | cut -c1-4000 | sed 's/^/start /'
else
  # The stacks of a panic can be longer than all that is kept.
  last_lines 3000 5 | grep -avE '(^| stderr F )([[:space:]]|goroutine |created by |$|[^ ]+\(.*\)$)' | tail -n 300 | cut -c1-4000 | sed 's/^/line /'
fi
