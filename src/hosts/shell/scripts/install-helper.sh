#!/bin/sh
# install-helper.sh MACHINE DIGEST LENGTH KEY MINUTES: unpacks the input, a copy of Firstlight, in a new private
# directory, and prints that. It removes this user's copies that nobody has used for so many MINUTES.
. ./files.sh

machine=$1 digest=$2 length=$3 key=$4 minutes=$5

has_room_and_runs_programs() {
  printf '#!/bin/sh\nexit 0\n' >"$1/try" || return
  chmod 0700 "$1/try" || return
  "$1/try" 2>/dev/null || return
  head -c "$length" /dev/zero 2>/dev/null >"$1/draft"
}

# Sets `directory`.
make_directory() {
  tried=''
  account=$(id -u)
  for base in /var/tmp /tmp "$HOME"; do
    [ -d "$base" ] || continue
    [ -w "$base" ] || continue
    find "$base/" -maxdepth 1 -type d -user "$account" -name 'firstlight-helper-*' -mmin "+$minutes" \
      -exec rm -rf -- {} + 2>/dev/null
    directory=$base/firstlight-helper-$key
    (umask 077 && mkdir -- "$directory") 2>/dev/null || continue
    has_room_and_runs_programs "$directory" && return
    rm -rf -- "$directory"
    tried="$tried $base"
  done
  fail "it cannot be kept and run in${tried:- any directory of this user}"
}

tool gzip
tool sha256sum
this_machine=$(uname -m)
[ -z "$machine" ] || [ "$machine" = "$this_machine" ] || fail "the host is $this_machine, the binary is for $machine"
make_directory
trap 'rm -rf -- "$directory"' EXIT
trap 'exit 1' HUP INT TERM PIPE
(umask 077 && gzip -dc >"$directory/draft") || exit 1
arrived=$(sha256sum <"$directory/draft") || exit 1
[ "${arrived%% *}" = "$digest" ] || fail 'it did not arrive as it was sent'
rm -f -- "$directory/try" || exit 1
chmod 0500 "$directory/draft" || exit 1
mv -f -- "$directory/draft" "$directory/$digest" || exit 1
trap - EXIT
printf '%s\n' "$directory"
