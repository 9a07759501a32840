# shellcheck shell=sh
# Functions that find and save the deleted files of a directory through /proc. Several processes can hold one file, and
# different files can have one name, so a file is known by its device and inode: its ID.
export LC_ALL=C
# Without one of these, the list would be empty, as if there were nothing to save.
for program in cut grep ls readlink sort stat uniq; do
  command -v "$program" >/dev/null || { echo "$program is not installed" >&2 && exit 1; }
done

# Prints "DESCRIPTOR ID NAME" for each descriptor of a deleted file of the directory $1.
descriptors() {
  # shellcheck disable=SC2010 # One `ls` reads all descriptors, and a busy host has very many.
  ls -l /proc/[0-9]*/fd 2>/dev/null | grep -e '^/proc/' -e ' (deleted)$' | while read -r line; do
    case $line in
    /proc/*) process=${line%:} ;;
    *" -> $1/"*/*) ;;
    *" -> $1/"*)
      link=${line%% -> *} file=${line#*" -> $1/"}
      link=$process/${link##* }
      if [ -f "$link" ] && inode=$(stat -L -c %d-%i "$link" 2>/dev/null); then
        printf '%s %s %s\n' "$link" "$inode" "${file% (deleted)}"
      fi
      ;;
    esac
  done
}

# The same lines for files that are mapped into memory. LevelDB closes the descriptor of a table once it has mapped it.
# Only root can open a mapping, and not in every container. The ID is then `denied`.
mappings() {
  grep -sHF -e " $1/" /proc/[0-9]*/maps | while read -r place _ _ _ _ path; do
    case $path in
    "$1"/*/*) ;;
    "$1"/*' (deleted)')
      range=${place#*:} file=${path#"$1"/}
      link=${place%/maps:*}/map_files/$(printf %x-%x "0x${range%-*}" "0x${range#*-}")
      inode=$(stat -L -c %d-%i "$link" 2>/dev/null) || inode=denied
      printf '%s %s %s\n' "$link" "$inode" "${file% (deleted)}"
      ;;
    esac
  done
}

# Both kinds of lines. The process with the most files comes first: it is more likely the database than a reader of one file.
list() {
  # The kernel shows paths without symbolic links. Busybox has no -m, and its -f needs the parent to exist.
  real=$(readlink -m -- "$1" 2>/dev/null || readlink -f -- "$1") || real=$1
  all=$(descriptors "$real"; mappings "$real")
  [ -n "$all" ] || return 0
  printf '%s\n' "$all" | cut -d / -f 3 | sort | uniq -c | sort -rn | while read -r _ pid; do
    printf '%s\n' "$all" | grep "^/proc/$pid/"
  done
}

# A process can close a descriptor at any moment, as LevelDB does with replaced files, and use its number again.
is_listed_file() {
  case $(readlink "$1") in
  *"/$name (deleted)") [ "$(stat -L -c %d-%i "$1" 2>/dev/null)" = "$id" ] ;;
  *) false ;;
  esac
}

# Copies the file on descriptor 3 into the directory $1. It stays readable there if its holder closes it meanwhile.
copy_held_file() {
  is_listed_file /proc/self/fd/3 || return 1
  case $saved_names in
  *"/$name/"*) state=renamed copy=other-$id-$name ;;
  *) state=saved copy=$name ;;
  esac
  # A symbolic link of that name would lead the copy elsewhere.
  { rm -f "$1/$copy" && cat <&3 >"$1/$copy"; } || exit 1
  saved_names=$saved_names$name/
  saved_files="$saved_files$id $name/"
}

# Copies the existing files of $1, and the deleted ones of the list $3, to $2. Prints "STATE ID NAME" for those:
# `saved`, `renamed` if an earlier file has taken the name, `closed` if that descriptor no longer has the file, or `denied`.
save() {
  [ -n "$3" ] || return 0
  umask 077
  mkdir -p "$2" || exit 1
  if [ -d "$1" ]; then cp -pR "$1/." "$2/" || exit 1; fi
  saved_names=/ saved_files=/
  printf '%s\n' "$3" | while read -r from id name; do
    case $saved_files in *"/$id $name/"*) continue ;; esac
    if [ "$id" = denied ]; then
      state=denied
    elif ! { is_listed_file "$from" && copy_held_file "$2" 3<"$from"; }; then
      if is_listed_file "$from"; then exit 1; fi
      state=closed
    fi
    printf '%s %s %s\n' "$state" "$id" "$name"
  done || exit 1
  # LevelDB does not keep CURRENT open. That file names the newest manifest.
  if [ ! -e "$2/CURRENT" ]; then
    for manifest in "$2"/MANIFEST-*; do :; done
    [ ! -e "$manifest" ] || printf '%s\n' "${manifest##*/}" >"$2/CURRENT"
  fi
}
