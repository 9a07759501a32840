#!/bin/sh
# Arguments: CHAIN PORT COMMENT [CLIENT IPV4_RULES IPV6_RULES]. iptables.sh or firewalld.sh adds `save`, `add` and `remove`.
# shellcheck disable=SC2034 # They use the port and the comment.
chain=$1 port=$2 comment=$3 operator=$4 ipv4_rules=$5 ipv6_rules=$6
families='4'
[ ! -e /proc/net/if_inet6 ] || families='4 6'

jumps() {
  printf '%s\n' "$rules" | grep -e "^-A .* -j $chain\$"
}

has_chain() {
  printf '%s\n' "$rules" | grep -q -e "^:$chain " -e "^-N $chain\$" -e " -j $chain\$"
}

# Only the beginning of INPUT is read, because the jump was added as its first rule.
see() {
  for family in $families; do
    rules=$(save "$family") || return 1
    echo "--- family $family"
    printf '%s\n' "$rules" | grep '^-A INPUT ' | head -n 100
    echo '--- own'
    printf '%s\n' "$rules" | grep -e "firstlight-" | head -n 2000
  done
  echo '--- end'
}

exit_unless_readable() {
  for family in $families; do
    save "$family" >/dev/null || exit 65
  done
}

remove_chains() {
  gone=yes
  for family in $families; do
    rules=$(save "$family") || return 67
    has_chain || continue
    gone=no
    remove "$family" || status=67
  done
  [ "$gone" = no ] || echo '--- was gone'
  return "${status:-0}"
}

# If IPv6 fails, the rules for IPv4 are removed again: half a block would look like a complete one.
block() {
  exit_unless_readable
  same_client "$operator"
  for family in $families; do
    body=$ipv4_rules
    [ "$family" = 4 ] || body=$ipv6_rules
    add "$family" "$body" && continue
    remove_chains >/dev/null 2>&1 || echo "and what was made of it could not be taken back" >&2
    exit 67
  done
  see || exit 68
}

unblock() {
  exit_unless_readable
  if ! remove_chains; then
    see
    exit 67
  fi
  see || exit 68
}
