#!/bin/sh
# Finds the process of the member ($own), and reads the settings that it is started with.

# Prints the processes with this name. A minimal host has no pgrep, which also reads far more of each process.
pids_of() { grep -lsxF -e "$1" /proc/[0-9]*/comm | cut -d/ -f3; }

# programs.sh can put a directory of a container first.
systemctl() { env PATH="${installed:-$PATH}" systemctl "$@"; }

# Prints the value of flag $2 on the command line of process $1. A flag without a value is "true".
on_line() {
  tr '\0' '\n' 2>/dev/null <"/proc/$1/cmdline" | awk -v flag="$2" '
    found { print /^-/ ? "true" : $0; found = 0; exit }
    { word = $0 }
    sub(/^--?/, "", word) { if (index(word, flag "=") == 1) { print substr(word, length(flag) + 2); exit } found = word == flag }
    END { if (found) print "true" }'
}
variable() { echo "ETCD_$1" | tr a-z- A-Z_; }
given() {
  on_line "$1" "$2" | grep . || tr '\0' '\n' 2>/dev/null <"/proc/$1/environ" | sed -n "s/^$(variable "$2")=//p" | head -n 1
}
# Prints the path of the configuration file of process $1, as this host sees it.
config_of() {
  file=$(given "$1" config-file)
  case $file in '') ;; /*) echo "/proc/$1/root$file" ;; *) echo "/proc/$1/cwd/$file" ;; esac
}
# With a configuration file, etcd ignores its command line and its environment.
advertises() {
  file=$(config_of "$1")
  if [ -z "$file" ]; then given "$1" initial-advertise-peer-urls; else
    sed 's/#.*//' "$file" 2>/dev/null | tr -d "\"'\r" | tr '\n}' '  ' | sed -n 's/.*initial-advertise-peer-urls *:[ >|-]*\([^ ]*\).*/\1/p'
  fi | tr , '\n' | grep -qxF -e "$2"
}

# Prints the process with the member's peer address, or else the one that has its database open. Several members can run on one
# host, and in containers their directories can have the same name.
process() {
  peer=${MEMBER#*=} pids=$(pids_of etcd)
  for one in $pids; do
    grep -qsaF -e "$peer" -e config-file -e ETCD_CONFIG_FILE "/proc/$one/cmdline" "/proc/$one/environ" || continue
    ! advertises "$one" "$peer" || { echo "$one"; return; }
  done
  [ -e "$DATA_DIR/member/snap/db" ] || return
  for one in $pids; do
    for file in "/proc/$one/fd/"*; do
      # shellcheck disable=SC3013 # Every shell on Linux has -ef.
      [ ! "$file" -ef "$DATA_DIR/member/snap/db" ] || { echo "$one"; return; }
    done
  done
}

. ./find-settings.sh
. ./places.sh

# Prints the settings in the usual files, unless they are about another member.
usual_files() {
  text=$({ cat /etc/default/etcd /etc/etcd/etcd.conf /etc/etcd.env /etc/kubernetes/manifests/etcd.yaml
    systemctl show "${UNIT:-etcd}" -p ExecStart -p Environment; } 2>/dev/null | grep -v '^ *#')
  case $text in *"$DATA_DIR"*) echo "$text" ;; esac
}
named_file() { [ -z "$SETTINGS_FILE" ] || grep -sv '^ *#' "$(find_settings "$SETTINGS_FILE")"; }
is_config_named() { named_file | tr -d "\"'" | grep -qE '(^|[{,]) *(data-dir|initial-cluster(-state)?) *:'; }

# Prints the value of flag $2 in the settings $1.
in_text() {
  echo "$1" | tr -d "\"'" | sed -nE "s/.*(--$2[= ]|^ *$2: *|$(variable "$2")=)([^ ;\\-][^ ;]*).*/\2/p; t; s/.*--$2( .*|\$)/true/p" | head -n 1
}

# shellcheck disable=SC2034 # The scripts that include this one use it.
own=$(process)
