# shellcheck shell=sh
# Stands before a script that sets `user`.
# shellcheck disable=SC2154
as_user() {
    if [ "$(id -un)" = "$user" ]; then
        "$@"
    elif [ "$(id -u)" = 0 ]; then
        chroot --userspec="$user:$(id -g -- "$user")" --groups="$(id -G -- "$user" | tr ' ' ,)" / "$@"
    else
        sudo -n -u "$user" -- "$@"
    fi 2>/dev/null
}
