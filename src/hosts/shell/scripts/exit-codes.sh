#!/bin/sh
# The exit codes that scripts give for a certain cause. `syntax.rs` has their meanings.
# shellcheck disable=SC2034 # Other scripts use them.
EXIT_OVERWRITTEN=87
EXIT_CHANGED=88
EXIT_IN_USE=89
EXIT_NO_CWD=91
EXIT_OTHER_FILE_SYSTEM=93
EXIT_ALREADY_EXISTS=94
EXIT_DIGEST_MISMATCH=95
EXIT_ALREADY_STARTED=98
EXIT_EARLIER_ATTEMPT_RUNNING=99
# Added to the exit code of a program whose time was over.
TIMED_OUT_OFFSET=1000
