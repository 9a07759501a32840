#!/bin/sh
# Functions that write a file in two steps, so that a lost connection leaves the old one as it was.
. ./files.sh

# Sets `target` to the file that a path names.
follow_link() {
  target=$1
  if [ -L "$1" ]; then
    if [ ! -e "$1" ]; then
      cat -- "$1" >/dev/null
      exit 1
    fi
    # The x keeps a line break at the end of a name.
    target=$(readlink -f -- "$1" && printf x) || exit 1
    target=${target%?x}
  fi
  [ ! -d "$target" ] || fail 'Is a directory'
  case $target in
    */*) ;;
    *) target=./$target ;;
  esac
}

# Gives the empty draft the target's security context and access list: a confined service cannot read it otherwise.
# Only GNU cp can do that. Before coreutils 8.17, it also empties the draft.
copy_attributes() {
  complaint=$(LC_ALL=C cp --attributes-only --preserve=all --no-preserve=timestamps -- "$target" "$draft" 2>&1)
  case $complaint in
    '' | *option* | *sage:*) ;;
    *) fail "$complaint" ;;
  esac
  chmod -- 0600 "$draft" || exit 1
}

# write_draft PATH DIGEST USER GROUP MODE OWNER: writes the input next to the file. Others cannot read it until it is
# complete. A file that replaces another one always needs its owner.
write_draft() {
  tool sha256sum
  tool stat
  follow_link "$1"
  draft=${target%/*}/.${target##*/}.firstlight-tmp
  rm -f -- "$draft" || exit 1
  trap 'rm -f -- "$draft"' EXIT
  trap 'exit 1' HUP INT TERM PIPE
  (umask 077 && set -C && printf '' >"$draft") || exit 1
  [ ! -e "$target" ] || copy_attributes
  (cat >"$draft") || exit 1
  arrived=$(sha256sum <"$draft") || exit 1
  if [ "${arrived%% *}" != "$2" ]; then
    printf '%s\n' "${arrived%% *}"
    exit "$EXIT_DIGEST_MISMATCH"
  fi
  owner=$6
  [ ! -e "$target" ] || owner=required
  set_attributes "$draft" "$3" "$4" "$5" "$owner"
  sync_file "$draft" || exit 1
}

rename_draft() {
  mv -f -- "$draft" "$target" || exit 1
  trap - EXIT
  sync_dir_of "$target"
}

# write_file PATH DIGEST USER GROUP MODE OWNER
write_file() {
  write_draft "$@"
  rename_draft
}
