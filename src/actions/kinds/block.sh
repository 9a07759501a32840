# shellcheck shell=bash
# Runs the text in $1 up to its first failing command. Nothing runs if it has a syntax error.
# `set -e` alone would go on after a failed `a && b`, so each complete command is evaluated by itself.
trap 'exit 130' INT
"$BASH" -n -c "$1" block || exit 2
set -e -o pipefail
firstlight_rest=$1$'\n'
firstlight_piece=
set --
while [ -n "$firstlight_rest" ]; do
    firstlight_piece+=${firstlight_rest%%$'\n'*}$'\n'
    firstlight_rest=${firstlight_rest#*$'\n'}
    if [ -n "$firstlight_rest" ]; then
        [[ $firstlight_piece != *\\$'\n' ]] || continue
        # An open here-document is only a warning.
        [ -z "$("$BASH" -n -c "$firstlight_piece" 2>&1)" ] || continue
    fi
    eval "$firstlight_piece"
    firstlight_piece=
done
