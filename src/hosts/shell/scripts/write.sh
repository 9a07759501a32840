#!/bin/sh
# write.sh PATH DIGEST USER GROUP MODE: writes the input to a file, if it arrives with that digest.
. ./writing.sh

write_file "$@" optional
