//! Explains why a replica does not open its log although the data is good: its owner, another process, or the disk.

use super::summary::{Diagnosis, LogScan, SampleLine};

/// An error of opening that has nothing to do with the data.
struct OpenError {
    /// The kind of its lines, and the code of the diagnosis.
    kind: &'static str,
    /// The problem.
    problem: &'static str,
    /// The instruction, with `{}` for the log's directory.
    advice: &'static str,
}

const OPEN_ERRORS: [OpenError; 8] = [
    OpenError {
        kind: "log-owner",
        problem: "the scheduler has no permission to open its replicated log",
        advice: "Change its owner to the user that runs the scheduler: `chown -R USER {}`",
    },
    OpenError {
        kind: "log-in-use",
        problem: "another process has the replicated log open, such as a scheduler that still runs",
        advice: "Find that process with `fuser {}/LOCK`, and stop it before you start the scheduler",
    },
    OpenError {
        kind: "log-read-only",
        problem: "the replicated log is on a file system that is read-only",
        advice: "Find out why with `dmesg`, and mount the file system of {} for writing",
    },
    OpenError {
        kind: "log-disk-full",
        problem: "the disk of the replicated log is full",
        advice: "Free some space on the disk of {}, but delete nothing in this directory, and restart the scheduler",
    },
    OpenError {
        kind: "log-files-open",
        problem: "the scheduler has too many files open to open its replicated log",
        advice: "Raise the limit (`LimitNOFILE=` in systemd, else `ulimit -n`), and restart the scheduler",
    },
    OpenError {
        kind: "log-no-memory",
        problem: "the machine has too little memory to open the replicated log",
        advice: "Free some memory, and restart the scheduler",
    },
    OpenError {
        kind: "log-mount",
        problem: "the file system that holds the replicated log does not work",
        advice: "Check the mount of {}: over NFS, its server and its lock service",
    },
    OpenError {
        kind: PATH_MISSING,
        problem: "the replicated log is not where the scheduler looks for it",
        advice: "Check `-native_log_file_path`, and whether the disk of {} is mounted",
    },
];
/// The state of a missing log is unknown.
const PATH_MISSING: &str = "log-path-missing";

/// Returns whether a kind of lines, or the diagnosis with that code, is about an error that has nothing to do with the
/// data.
pub fn is_open_error(kind: &str) -> bool {
    OPEN_ERRORS.iter().any(|obstacle| obstacle.kind == kind)
}

/// Reports why the replica of one host cannot open its log, if the data is not the reason.
pub(super) fn diagnose_open_errors(scan: &LogScan) -> Vec<Diagnosis> {
    OPEN_ERRORS
        .iter()
        .filter_map(
            |OpenError {
                 kind,
                 problem,
                 advice,
             }| {
                let last = scan.last_line_of(kind)?;
                let opened = scan.blocked.is_none() && !scan.warnings_only;
                let message = if opened {
                    format!("{problem}; it opened since")
                } else {
                    let advice = advice.replace("{}", directory_in_error(last).unwrap_or("DIR"));
                    let log = if *kind == PATH_MISSING {
                        "That does not mean that it is lost"
                    } else {
                        "The log itself looks healthy"
                    };
                    format!("{problem}. {log}: do not restore a backup. {advice}")
                };
                Some(scan.diagnosis(kind, !opened, &[kind], &message))
            },
        )
        .collect()
}

/// Returns the directory in `IO error: DIR/FILE: why` or `IO error: lock DIR/LOCK: why`, if it is safe to paste into a
/// shell.
fn directory_in_error(line: &SampleLine) -> Option<&str> {
    let (_, after) = line.text.split_once("IO error: ")?;
    let after = after.strip_prefix("lock ").unwrap_or(after);
    let (file, _) = after.split_once(": ")?;
    let (dir, _) = file.rsplit_once('/')?;
    let is_safe = dir
        .chars()
        .all(|char| char.is_ascii_alphanumeric() || "/._-+@%".contains(char));
    (dir.starts_with('/') && is_safe).then_some(dir)
}
