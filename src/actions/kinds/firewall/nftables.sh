#!/bin/sh
# Arguments: TABLE EARLIER [CLIENT]. EARLIER is the name that an earlier release gave the table. The rules are the input.
table=$1 earlier=$2 operator=$3
need nft

has_table() {
  printf '%s\n' "$tables" | grep -qxF "table inet $1"
}

see() {
  tables=$(nft list tables) || return 1
  echo '--- rules'
  printf '%s\n' "$tables" | grep '^table inet firstlight_'
  for name in "$table" "$earlier"; do
    ! has_table "$name" || nft -nn list table inet "$name" || return 1
  done
}

block() {
  tables=$(nft list tables) || exit 65
  same_client "$operator"
  nft -f - || exit 67
  ! has_table "$earlier" || nft delete table inet "$earlier"
  see || exit 68
}

# Lets the kernel check the rules without setting them. An old nft cannot do that.
rehearse() {
  nft list tables >/dev/null || exit 65
  if nft --help 2>&1 | grep -q -e --check; then
    nft --check -f - || exit 65
  fi
}

unblock() {
  tables=$(nft list tables) || exit 65
  gone=yes
  for name in "$table" "$earlier"; do
    has_table "$name" || continue
    gone=no
    nft delete table inet "$name"
  done
  [ "$gone" = no ] || echo '--- was gone'
  see || exit 68
}
