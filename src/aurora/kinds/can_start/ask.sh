# shellcheck shell=sh
# USER: runs the shell script on standard input as this user, with no variables. Exits with 77 if it cannot become the user.
# shellcheck disable=SC2034 # as_user reads it.
user=$1
cd / || exit 77
as_user true </dev/null || exit 77
as_user env -i /bin/sh -s
