# shellcheck shell=sh
# MODE USER LOG_DIR BACKUP_DIR [FILE...]: prints the paths that are missing, were created, or cannot be used.
mode=$1 user=$2 log=$3 backups=$4
shift 4
cd / || exit 1

nearest_existing() {
    if [ -e "$1" ] || [ -L "$1" ]; then printf '%s\n' "$1"; else nearest_existing "$(dirname -- "$1")"; fi
}

# A closed directory hides whether something is in it.
is_missing() {
    [ ! -e "$1" ] && [ -x "$(nearest_existing "$1")" ]
}

create() {
    [ ! -e "$1" ] || return 0
    create "$(dirname -- "$1")" && mkdir -m 755 -- "$1" || exit 1
    chown -h -- "$user:" "$1" || { rmdir -- "$1"; exit 1; }
    printf '%s\n' "$1"
}

# The scheduler creates its backup directory itself, if it may.
can_write_backups() {
    as_user test -w "$(nearest_existing "$backups")/."
}

case $mode in
look)
    # A new log gets the owner of its parent.
    if { is_missing "$log" && [ "$(stat -L -c %U -- "$(dirname -- "$log")" 2>/dev/null)" != "$user" ]; } ||
        { is_missing "$backups" && as_user true && ! can_write_backups; }; then
        for dir in "$log" "$backups"; do
            if is_missing "$dir"; then printf '%s\n' "$dir"; fi
        done
    fi
    ;;
create) create "$log" && create "$backups" ;;
start)
    # A recovery creates the directories that are missing.
    [ -e "$log" ] || log=
    [ -e "$backups" ] || backups=
    # shellcheck disable=SC2016 # The user's shell expands them.
    as_user sh -c '
        log=$1 backups=$2
        shift 2
        for dir in "$log" "$backups"; do
            if [ -n "$dir" ] && [ ! -w "$dir/." ]; then printf "directory %s\n" "$dir"; fi
        done
        for file; do [ -r "$file" ] || printf "file %s\n" "$file"; done
        [ -n "$log" ] && [ -w "$log/." ] || exit 0
        for file in "$log"/*; do
            if [ "$file" = "$log/LOCK" ]; then right=-w; else right=-r; fi
            if [ -f "$file" ] && ! test "$right" "$file"; then printf "log %s\n" "$file" && break; fi
        done
        exit 0' sh "$log" "$backups" "$@"
    ;;
readable)
    as_user true || exit 3
    if [ -e "$backups" ] && ! as_user test -x "$backups/."; then printf '%s\n' "$backups"; fi
    for file; do
        if [ -e "$file" ] && ! as_user test -r "$file"; then printf '%s\n' "$file"; fi
    done
    ;;
esac
