#!/bin/sh
# Prints the settings of the members on a host, from their processes, or else from the files that start them. Changes nothing.
. ./kinds/scripts/find-settings.sh

said() { tr '\0' '\n' | sed "s/^/$1 /"; }
# Prints where the directories of a container are on this host. If several mounts have one, the nearest counts. Those that a
# container runtime makes end with the container.
mounts() {
  awk 'FILENAME == ARGV[1] { same[$3, $4, $5] }
    FILENAME == ARGV[1] && $5 ~ /^\/(run|var\/lib\/(kubelet|docker|contain[a-z]*))\// { next }
    FILENAME == ARGV[1] { all++; device[all] = $3; root[all] = $4; place[all] = $5; next }
    ($3, $4, $5) in same || $5 ~ /^\/(proc|sys|dev|$)/ { next }
    { longest = -1
      for (i = 1; i <= all; i++) {
        above = root[i] == "/" ? "" : root[i]
        if (device[i] == $3 && index($4 "/", above "/") == 1 && length(above) > longest) {
          longest = length(above)
          outside = (place[i] == "/" ? "" : place[i]) substr($4 == "/" ? "" : $4, longest + 1)
        } }
      if (longest >= 0 && outside != $5) print "MOUNT", $5, outside }' /proc/self/mountinfo "$1/mountinfo" 2>/dev/null
}
# Prints the directories that a manifest mounts.
volumes() {
  awk 'function put() { if (name && inside) at[name] = inside; if (name && host) of[name] = path; name = inside = host = path = "" }
    /^ *- / { put() }
    { sub(/^ *(- )?/, "") }
    /^name:/ { name = $2 } /^mountPath:/ { inside = $2 } /^hostPath:/ { host = 1 } /^path:/ { path = $2 }
    END { put(); for (name in at) if (name in of) print "MOUNT", at[name], of[name] }' "$1"
}
# Prints the value of flag $2 or of variable $3, from the lines $1.
value() { printf '%s\n' "$1" | sed -n "/^ARG --*$2\$/{n;s/^ARG //p;}; s/^ARG --*$2=//p; s/^ENV $3=//p" | head -n 1; }
# Prints the lines $1, and those of the configuration file that they name. $2 is the member's process in /proc, if it runs.
settings() {
  printf '%s\n' "$1" "ROOT ${2:+$2/root}"
  [ -z "$(ls /var/backups/etcd/ 2>/dev/null)" ] || echo "SNAPSHOTS /var/backups/etcd"
  file=$(value "$1" config-file ETCD_CONFIG_FILE)
  [ -n "$file" ] || return 0
  case $file in /*) ;; *) file=$(readlink "$2/cwd")/$file ;; esac
  printf '%s\n' "FILE $file" YAML
  awk '{ print "YAML " $0 }' "${2:+$2/root}$file" 2>/dev/null
}
from_manifest() {
  echo "MEMBER $1"
  settings "$(tr -d "\"'\r" <"$1" | sed -n 's/^ *- \(--[a-z].*\)$/ARG \1/p')" ''
  volumes "$1"; echo "POD yes"; echo "FILE $manifest"
}
from_unit() {
  unit=$(systemctl show "$1" -p ExecStart -p Environment -p EnvironmentFiles 2>/dev/null)
  named=$(echo "$unit" | sed -n 's/^EnvironmentFiles*=\([^ ]*\).*/\1/p' | tac)
  files=$(for file in ${named:-/etc/default/etcd /etc/etcd/etcd.conf /etc/etcd.env}; do [ ! -r "$file" ] || echo "$file"; done)
  # The first value of a variable counts. The flags of a container runtime are not those of etcd.
  lines=$({
    for file in $files; do tac "$file"; done
    echo "$unit" | sed -n 's/^Environment=//p' | tr ' ' '\n'
    echo "$unit" | grep -vE 'path=[^ ]*/(docker|podman|rkt) ' | sed -n 's/^ExecStart=.*argv\[\]=\([^;]*\).*/RUN \1/p'
  } | tr -d "\"'\r" | awk '
    { sub(/^ *(export +)?/, "") }
    match($0, /^[A-Za-z_0-9]+=/) { name = substr($0, 1, RLENGTH - 1); if (!(name in of)) of[name] = substr($0, RLENGTH + 1) }
    /^RUN / {
      for (rest = $0; match(rest, /[$][{]?[A-Za-z_0-9]+[}]?/); rest = substr(rest, RSTART + RLENGTH)) {
        name = substr(rest, RSTART, RLENGTH); gsub(/[${}]/, "", name)
        line = line substr(rest, 1, RSTART - 1) of[name] }
      $0 = line rest
      for (i = 2; i <= NF; i++) if (program) print "ARG", $i; else if ($i ~ /(^|\/)etcd$/) print "PROGRAM", (program = $i) }
    END { for (name in of) if (name ~ /^ETCD_/) print "ENV", name "=" of[name] }')
  [ -n "$lines$files" ] || return 0
  echo "MEMBER ${files:-$1}" | head -n 1
  settings "$lines" ''
  echo "$unit" | sed -n 's/.*{ path=\([^ ]*\) .*/PROGRAM \1/p'
  [ -z "$unit" ] || echo "UNIT $1"
  for file in $files; do echo "FILE $file"; done
}

for product in rke2 k3s; do
  [ ! -d /var/lib/rancher/$product/server/db/etcd ] || echo "PRODUCT $product"
done
{ uname -n; awk '/32 host LOCAL/ { print last } { last = $2 }' /proc/net/fib_trie; } 2>/dev/null | sed 's/^/KNOWN-AS /'

found=no manifest=/etc/kubernetes/manifests/etcd.yaml
for process in /proc/[0-9]*; do
  [ "$(cat "$process/comm" 2>/dev/null)" = etcd ] || continue
  # A member that keeps crashing has no command line between two starts. Its settings are in the files.
  started=$(said ARG <"$process/cmdline")
  [ -n "$started" ] || continue
  peer=$(printf '%s\n' "$started" | sed -n 's/^ARG \(--initial-advertise-peer-urls=.*\)/\1/p')
  if is_managed_pod "$process" $manifest "$peer"; then echo "PRODUCT pod"; continue; fi
  found=yes; echo "MEMBER running process ${process#/proc/}"
  printf '%s\n' "$started" | sed -n '1s/^ARG/PROGRAM/p'
  settings "$(printf '%s\n' "$started"; grep -z ^ETCD_ "$process/environ" | said ENV)" "$process"
  mounts "$process"
  if { grep -q kubepods "$process/cgroup" && ! grep -qs kubepods /proc/self/cgroup; } || grep -qsF -e "${peer:-no address}" $manifest; then
    echo "POD yes"; echo "FILE $manifest"; continue
  fi
  sed -n 's/.*\/\([^/]*\.service\)$/UNIT \1/p' "$process/cgroup" | head -n 1
  for file in /etc/default/etcd /etc/etcd/etcd.conf /etc/etcd.env; do
    # A package that was only installed for its tools leaves a file without settings.
    if grep -qs '^[^#]*=' "$file" || { [ -f "$file" ] && grep -q 'etcd[^/]*\.service' "$process/cgroup"; }; then echo "FILE $file"; break; fi
  done
done
[ $found = no ] || exit 0
[ ! -r $manifest ] || { from_manifest $manifest; exit 0; }
for name in etcd.service $(systemctl list-unit-files --no-legend 'etcd*.service' 2>/dev/null | cut -d' ' -f1); do
  text=$(from_unit "$name")
  case $text in *peer-urls* | *PEER_URLS*) printf '%s\n' "$text"; exit 0 ;; esac
done
# A package that was only installed for its tools has a unit, too.
moved=$(find_settings $manifest)
if [ -r "$moved" ]; then from_manifest "$moved"; else from_unit etcd.service; fi
