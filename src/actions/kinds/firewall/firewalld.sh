#!/bin/sh
# Reads and changes the chain of chains.sh through firewalld. Each function gets the address family, 4 or 6.
# shellcheck disable=SC2034,SC2154 # It shares its variables with chains.sh.
need firewall-cmd

save() {
  firewall-cmd --direct --passthrough "ipv$1" -t filter -S
}

# pass FAMILY ARGUMENT…
pass() {
  version=$1
  shift
  firewall-cmd --direct --passthrough "ipv$version" -t filter "$@" >/dev/null
}

# pass_jump FAMILY ARGUMENT…
pass_jump() {
  pass "$@" -p tcp -m tcp --dport "$port" -m comment --comment "$comment" -j "$chain"
}

# add FAMILY RULES
add() {
  rules=$(save "$1") || return 1
  ! has_chain || remove "$1" || return 1
  pass "$1" -N "$chain" || return 1
  printf '%s\n' "$2" | while read -r rule; do
    # shellcheck disable=SC2086 # A rule has several words.
    [ -z "$rule" ] || pass "$1" $rule </dev/null || exit 1
  done || return 1
  pass_jump "$1" -I INPUT 1
}

remove() {
  left=$(jumps | wc -l)
  while [ "$left" -gt 0 ]; do
    pass_jump "$1" -D INPUT || return 1
    left=$((left - 1))
  done
  pass "$1" -F "$chain" || return 1
  pass "$1" -X "$chain"
}
