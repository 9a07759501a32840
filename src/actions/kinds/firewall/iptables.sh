#!/bin/sh
# Reads and changes the chain of chains.sh with iptables. Each function gets the address family, 4 or 6.
# shellcheck disable=SC2034,SC2154 # It shares its variables with chains.sh.
need iptables-save
need iptables-restore
if [ -e /proc/net/if_inet6 ]; then
  need ip6tables-save
  need ip6tables-restore
fi
wait=''
! iptables-restore --help 2>&1 | grep -q -e --wait || wait='-w 5'

# If the table has rules that only nftables knows, iptables-save prints nothing and still succeeds.
save() {
  case $1 in
    4) shown=$(iptables-save -t filter) || return 1 ;;
    *) shown=$(ip6tables-save -t filter) || return 1 ;;
  esac
  case $shown in
    *COMMIT*) printf '%s\n' "$shown" ;;
    *)
      printf '%s\n' "${shown:-no rules are shown}" >&2
      return 1
      ;;
  esac
}

# shellcheck disable=SC2086 # The option and its value are two words.
restore() {
  case $1 in
    4) iptables-restore $wait --noflush ;;
    *) ip6tables-restore $wait --noflush ;;
  esac
}

# add FAMILY RULES
add() {
  rules=$(save "$1") || return 1
  {
    printf '*filter\n:%s - [0:0]\n%s\n' "$chain" "$2"
    jumps | sed 's/^-A/-D/'
    printf -- '-I INPUT 1 -p tcp -m tcp --dport %s -m comment --comment "%s" -j %s\nCOMMIT\n' "$port" "$comment" "$chain"
  } | restore "$1"
}

remove() {
  {
    printf '*filter\n:%s - [0:0]\n' "$chain"
    jumps | sed 's/^-A/-D/'
    printf -- '-X %s\nCOMMIT\n' "$chain"
  } | restore "$1"
}
