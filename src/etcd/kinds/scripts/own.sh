#!/bin/sh
# own.sh USER: gives the member's directories to the user that etcd runs as.
. ./settings.sh
. ./user.sh

give_directories "$1"
