#!/bin/sh
# Prints the settings of the members on a host, from their processes, or else from the files that start them. Changes nothing.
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
# A configuration file has the flags for clients' certificates in a part of its own.
configured() {
  awk -v file="$2" '/^[a-z]/ { part = $1 } /^ / && part != "client-transport-security:" { next }
    match($0, /^ *[a-z0-9-]+: *[^ ]/) { gsub(/["\047]/, ""); sub(/^ */, ""); sub(/: */, "="); print "ARG --" $0 }
    END { print "FILE " file }' "$1"
}
# Prints the directories that a manifest mounts.
volumes() {
  awk 'function put() { if (name && inside) at[name] = inside; if (name && host) of[name] = path; name = inside = host = path = "" }
    /^ *- / { put() }
    { sub(/^ *(- )?/, "") }
    /^name:/ { name = $2 } /^mountPath:/ { inside = $2 } /^hostPath:/ { host = 1 } /^path:/ { path = $2 }
    END { put(); for (name in at) if (name in of) print "MOUNT", at[name], of[name] }' "$1"
}
found=no manifest=/etc/kubernetes/manifests/etcd.yaml
for process in /proc/[0-9]*; do
  [ "$(cat "$process/comm" 2>/dev/null)" = etcd ] || continue
  # A member that keeps crashing has no command line between two starts. Its settings are in the files.
  started=$(said ARG <"$process/cmdline") && [ -n "$started" ] || continue
  found=yes; echo "MEMBER running process ${process#/proc/}"; printf '%s\n' "$started"
  printf '%s\n' "$started" | sed -n '1s/^ARG/PROGRAM/p'
  file=$(tr '\0' '\n' <"$process/cmdline" | sed -n '/^--*config-file$/{n;p;}; s/^--*config-file=//p')
  [ -z "$file" ] || configured "$process/root$file" "$file"
  grep -z ^ETCD_ "$process/environ" | said ENV
  mounts "$process"
  peer=$(printf '%s\n' "$started" | sed -n 's/^ARG \(--initial-advertise-peer-urls=.*\)/\1/p')
  if grep -q kubepods "$process/cgroup" || grep -qsF -e "${peer:-no address}" $manifest; then
    echo "POD yes"; echo "FILE $manifest"; continue
  fi
  sed -n 's/.*\/\([^/]*\.service\)$/UNIT \1/p' "$process/cgroup" | head -n 1
  for file in /etc/default/etcd /etc/etcd/etcd.conf /etc/etcd.env; do
    [ ! -f "$file" ] || { echo "FILE $file"; break; }
  done
done
[ $found = no ] || exit 0
if [ -r $manifest ]; then
  echo "MEMBER $manifest"; sed -n 's/^ *- \(--[a-z].*\)$/ARG \1/p' $manifest
  volumes $manifest; echo "POD yes"; echo "FILE $manifest"; exit 0
fi
for file in /etc/default/etcd /etc/etcd/etcd.conf /etc/etcd.env; do
  [ -r "$file" ] || continue
  echo "MEMBER $file"; sed -n 's/^\(ETCD_[A-Z_]*\)="*\([^"]*\)"*$/ENV \1=\2/p' "$file"; echo "UNIT etcd.service"; echo "FILE $file"
  # Other settings can be in the unit.
  systemctl show etcd.service -p ExecStart 2>/dev/null | sed -n 's/.*{ path=\([^ ]*\) .*/PROGRAM \1/p'
  systemctl show etcd.service -p Environment 2>/dev/null | tr ' ' '\n' | sed -n 's/^\(Environment=\)*\(ETCD_[A-Z_]*=.*\)/ENV \2/p'
  exit 0
done
