//! The subcommands of `backup` that every system has. The first system that knows the files runs them.

use std::time::Duration;

use clap::Subcommand;

use driver::exit::Exit;

/// Subcommands of `backup`.
#[derive(Subcommand)]
pub enum BackupCommand {
    /// List backups, newest first: contents, gaps, and which ones are safe.
    List {
        /// Directories, or files.
        #[arg(required_unless_present = "cluster")]
        places: Vec<String>,
        /// Read the backups on all hosts of this cluster: its name, or the path of its inventory.
        #[arg(long)]
        cluster: Option<String>,
        /// Print JSON; `firstlight schema backup-list` prints its schema.
        #[arg(long)]
        json: bool,
        /// How often the scheduler writes a backup (`-backup_interval`). Longer gaps are reported.
        #[arg(long, default_value = "1h", value_parser = text::units::duration::parse)]
        interval: Duration,
    },
    /// Show what a backup contains, and whether it is safe to restore.
    Inspect {
        /// The file; `-` for standard input.
        file: String,
        /// Print JSON; `firstlight schema backup` prints its schema.
        #[arg(long)]
        json: bool,
        /// Print every row of every table.
        #[arg(long)]
        all: bool,
    },
    /// Compare two backups.
    Diff {
        /// The older backup.
        before: String,
        /// The newer backup.
        after: String,
        /// Print JSON; `firstlight schema backup-diff` prints its schema.
        #[arg(long)]
        json: bool,
        /// Print every row of every table.
        #[arg(long)]
        all: bool,
    },
    /// Say in a few lines whether a backup is safe to restore.
    Verify {
        /// The file; `-` for standard input.
        file: String,
        /// The release of Aurora that has to load it. Without it, the one that wrote it.
        #[arg(long, value_parser = parse_release)]
        release: Option<String>,
    },
}

pub fn parse_release(text: &str) -> Result<String, &'static str> {
    aurora::releases::AuroraVersion::parse(text)
        .map(|_| text.to_owned())
        .ok_or("write a release of Aurora, such as 0.22.0")
}

/// Returns the exit codes for the help.
pub fn after_help() -> String {
    Exit::help_table(&[
        (
            Exit::Done,
            "safe to restore; `list`: at least one is; `diff`: equal; `impact`: no kills",
        ),
        (Exit::Usage, Exit::Usage.meaning()),
        (
            Exit::UnusableBackup,
            "readable, but must not be restored; `list`: none is safe",
        ),
        (
            Exit::Unreadable,
            "cut off, missing, not readable, or no backup",
        ),
        (Exit::Differs, "`diff`: they differ"),
        (Exit::KillsTasks, Exit::KillsTasks.meaning()),
        (Exit::Unknown, Exit::Unknown.meaning()),
    ])
}
