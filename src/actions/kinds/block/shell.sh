# shellcheck shell=bash
# The shell of a block. It reads each command from the terminal, where Firstlight types it, so no command line has the
# text. Before each, it reports its directory, variables, functions and options, if they have changed.
# The terminal never shows what is between the marks; $1 makes them unique.
firstlight_token=$1
set --
trap 'exit 130' INT
shopt -s extglob expand_aliases

# Prints pairs of a name and the code that restores it. $1 has the options of the shell.
firstlight_state() {
    printf '%s\0' directory "$PWD" unread "$firstlight_unread" -settings
    umask -p
    alias -p
    for ((firstlight_at = ${#DIRSTACK[@]} - 1; firstlight_at > 0; firstlight_at--)); do
        printf 'pushd -n -- %q >/dev/null\n' "${DIRSTACK[firstlight_at]}"
    done
    printf '\0%s\0' -shopt
    shopt -p
    for firstlight_name in allexport noclobber noglob nounset physical xtrace; do
        [[ :$1: != *:$firstlight_name:* ]] || printf 'set -o %s\n' "$firstlight_name"
    done
    printf '\0%s\0' -functions
    declare -f
    printf '\0'
    eval "set -- $firstlight_all_names"
    for firstlight_name; do
        [[ $firstlight_name != @(firstlight_*|BASH*|EPOCH*|RANDOM|SRANDOM|SECONDS|LINENO|_|PIPESTATUS|FUNCNAME|PWD|DIRSTACK|SHELLOPTS|COLUMNS|LINES|HISTCMD) ]] || continue
        printf '$%s\0' "$firstlight_name"
        declare -p "$firstlight_name"
        printf '\0'
    done
}

firstlight_read() {
    local firstlight_options=$SHELLOPTS firstlight_line firstlight_report
    set +a
    firstlight_report=$(set +eux && firstlight_state "$firstlight_options" | command -p base64)
    if [ "$firstlight_report" != "$firstlight_reported" ]; then
        firstlight_reported=$firstlight_report
        # Another job can write between two lines, but not within one.
        printf '%s\n' "$firstlight_report" | while read -r firstlight_line; do
            printf '\033]%s;%s\a' "$firstlight_token" "$firstlight_line"
        done >/dev/tty
    fi
    local LC_ALL=C
    IFS= read -r -s -d $'\037' -p $'\033]'"$firstlight_token"$';\a' firstlight_line </dev/tty 2>/dev/tty || exit 1
    # Before the token stands what a person has typed, and no program has read.
    firstlight_report=${firstlight_line%%"$firstlight_token"*}
    firstlight_unread=${#firstlight_report}
    printf -v firstlight_command %b "${firstlight_line:firstlight_unread+${#firstlight_token}}"
    [[ $firstlight_options != *allexport* ]] || set -a
}

# shellcheck disable=SC2016 # It lists the names that begin with each letter.
printf -v firstlight_all_names '"${!%s@}" ' {a..z} {A..Z} _
firstlight_command='' firstlight_reported='' firstlight_unread=0
set -e -o pipefail
# `set -e` alone would go on after a failed `a && b`, so each complete command is evaluated by itself.
while { firstlight_read || exit 1; } 2>/dev/null; do
    eval "$firstlight_command"
done
