//! The texts that follow the options in a command's help: its examples, and its rare cases. They are in `assets/help`.

use crate::system::{Document, documents};

/// The `about` of each is its command, without the program's name.
pub const NOTES: &[Document] = documents! {
    "help/", ".txt";
    "backup-impact": "backup impact",
    "backup-list": "backup list",
    "backup-replay": "backup replay",
    "backup-to-log": "backup to-log",
    "backup-verify": "backup verify",
    "discover": "discover",
    "doctor": "doctor",
    "drill": "drill",
    "drills": "drills",
    "log-dump": "log dump",
    "log-init": "log init",
    "log-inspect": "log inspect",
    "log-rebuild": "log rebuild",
    "log-scan": "log scan",
    "new": "new",
    "resume": "resume",
    "run": "run",
    "sessions": "sessions",
    "start": "start",
};
