#!/bin/sh
# Finds the user that etcd runs as, and gives it the member's directories.
# shellcheck disable=SC2154 # settings.sh sets $own.

# Prints UID:GID, or nothing if that is unknown. A process of root counts last, because someone may have started it with sudo.
etcd_user() {
  running=$([ -z "$own" ] || awk '/^Uid:/ { user = $3 } /^Gid:/ { print user ":" $3 }' "/proc/$own/status" 2>/dev/null)
  case $running in '' | 0:*) ;; *) echo "$running"; return ;; esac
  name=$(named_file | sed -n 's/^ *runAsUser: *\([0-9][0-9]*\).*/\1/p' | head -n 1)
  [ -z "$name" ] || { echo "$name:$name"; return; }
  # The unit may be that of another etcd, or run a container with its own user.
  unit=$(systemctl show "${UNIT:-etcd}" -p User -p ExecStart -p Environment 2>/dev/null)
  case $SETTINGS_FILE$unit in */manifests/* | *docker* | *podman*) unit='' ;; esac
  [ -z "$UNIT$(usual_files)" ] || name=$(echo "$unit" | sed -n 's/^User=//p')
  if [ -n "$name" ] && uid=$(id -u "$name" 2>/dev/null); then echo "$uid:$(id -g "$name")"; else echo "$running"; fi
}

# $1 is what etcd_user printed before the stop.
give_directories() {
  user=${1:-$(etcd_user)}
  for dir in "$DATA_DIR" "$DATA_DIR/member" "$WAL_DIR"; do
    if [ -n "$user" ] && [ -d "$dir" ] && [ "$(stat -Lc %u "$dir")" != "${user%:*}" ]; then
      chown "$user" "$dir" || return 1
      echo "given $dir"
    fi
  done
}
