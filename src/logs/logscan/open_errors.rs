//! Explains why a replica does not open its log although the data is good: its owner, another process, or the disk.

use super::summary::{Diagnosis, Sample, Scan};

/// An error of opening that has nothing to do with the data.
struct Obstacle {
    /// The kind of its lines, and the code of the diagnosis.
    kind: &'static str,
    /// The problem.
    says: &'static str,
    /// The instruction, with `{}` for the log's directory.
    todo: &'static str,
}

const OBSTACLES: [Obstacle; 8] = [
    Obstacle {
        kind: "log-owner",
        says: "the scheduler has no permission to open its replicated log",
        todo: "Change its owner to the user that runs the scheduler: `chown -R USER {}`",
    },
    Obstacle {
        kind: "log-in-use",
        says: "another process has the replicated log open, such as a scheduler that still runs",
        todo: "Find that process with `fuser {}/LOCK`, and stop it before you start the scheduler",
    },
    Obstacle {
        kind: "log-read-only",
        says: "the replicated log is on a file system that is read-only",
        todo: "Find out why with `dmesg`, and mount the file system of {} for writing",
    },
    Obstacle {
        kind: "log-disk-full",
        says: "the disk of the replicated log is full",
        todo: "Free some space on the disk of {}, but delete nothing in this directory, and restart the scheduler",
    },
    Obstacle {
        kind: "log-files-open",
        says: "the scheduler has too many files open to open its replicated log",
        todo: "Raise the limit (`LimitNOFILE=` in systemd, else `ulimit -n`), and restart the scheduler",
    },
    Obstacle {
        kind: "log-no-memory",
        says: "the machine has too little memory to open the replicated log",
        todo: "Free some memory, and restart the scheduler",
    },
    Obstacle {
        kind: "log-mount",
        says: "the file system that holds the replicated log does not work",
        todo: "Check the mount of {}: over NFS, its server and its lock service",
    },
    Obstacle {
        kind: MISSING,
        says: "the replicated log is not where the scheduler looks for it",
        todo: "Check `-native_log_file_path`, and whether the disk of {} is mounted",
    },
];
/// The state of a missing log is unknown.
const MISSING: &str = "log-path-missing";

/// Returns whether a kind of lines, or the diagnosis with that code, is about an error that has nothing to do with the
/// data.
pub fn is_obstacle(kind: &str) -> bool {
    OBSTACLES.iter().any(|obstacle| obstacle.kind == kind)
}

/// Reports why the replica of one host cannot open its log, if the data is not the reason.
pub(super) fn obstacles(scan: &Scan) -> Vec<Diagnosis> {
    OBSTACLES
        .iter()
        .filter_map(
            |Obstacle {
                 kind,
                 says: problem,
                 todo: advice,
             }| {
                let last = scan.last_of(kind)?;
                let opened = scan.blocked.is_none() && !scan.warnings_only;
                let message = if opened {
                    format!("{problem}; it opened since")
                } else {
                    let advice = advice.replace("{}", directory(last).unwrap_or("DIR"));
                    let log = if *kind == MISSING {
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
fn directory(line: &Sample) -> Option<&str> {
    let (_, after) = line.text.split_once("IO error: ")?;
    let after = after.strip_prefix("lock ").unwrap_or(after);
    let (file, _) = after.split_once(": ")?;
    let (dir, _) = file.rsplit_once('/')?;
    let is_safe = dir
        .chars()
        .all(|char| char.is_ascii_alphanumeric() || "/._-+@%".contains(char));
    (dir.starts_with('/') && is_safe).then_some(dir)
}
