# shellcheck shell=bash
# The shell of a block. It reads each command from the terminal, where Firstlight types it, so no command line has the
# text. Before each, it reports its directory, variables and functions. The terminal never shows what is between the
# marks; $1 makes them unique.
firstlight_token=$1
set --
trap 'exit 130' INT

# Prints pairs of a name and the code that restores it.
firstlight_state() {
    printf '%s\0' directory "$PWD" -umask "umask $(umask)" -aliases "$(alias -p)" -directories
    for ((firstlight_at = ${#DIRSTACK[@]} - 1; firstlight_at > 0; firstlight_at--)); do
        printf 'pushd -n -- %q >/dev/null\n' "${DIRSTACK[firstlight_at]}"
    done
    printf '\0'
    # shellcheck disable=SC2016 # It lists the names that begin with each letter.
    eval "set -- $(printf '"${!%s@}" ' {a..z} {A..Z} _)"
    for firstlight_name; do
        printf '$%s\0' "$firstlight_name"
        declare -p "$firstlight_name"
        printf '\0'
    done
    declare -F | while IFS=' ' read -r _ _ firstlight_name; do
        printf '(%s\0' "$firstlight_name"
        declare -f "$firstlight_name"
        printf '\0'
    done
}

firstlight_read() {
    local line
    # Another job can write between two lines, but not within one.
    (set +eu && firstlight_state) | command -p base64 | while read -r line; do
        printf '\033]%s;%s\a' "$firstlight_token" "$line"
    done >/dev/tty
    # A person may have typed something before the token.
    IFS= read -r -s -d $'\037' -p $'\033]'"$firstlight_token"$';\a' line </dev/tty 2>/dev/tty || exit 1
    printf -v firstlight_command %b "${line##*"$firstlight_token"}"
}

firstlight_command=
shopt -s extglob expand_aliases
set -e -o pipefail
# `set -e` alone would go on after a failed `a && b`, so each complete command is evaluated by itself.
while :; do
    { firstlight_read || exit 1; } 2>/dev/null
    eval "$firstlight_command"
done
