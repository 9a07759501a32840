//! Suggests the right command for a directory that the given command cannot read. Looks at file names only.

use std::{
    fs,
    path::{Path, PathBuf},
};

use aurora::snapshot::BACKUP_NAME_PREFIX;
use text::clean;

/// Levels of directories to search.
const DEPTH_MAX: usize = 3;
/// Names to read in each directory.
const NAMES_MAX: usize = 2_000;
/// Directories to list in a message.
const LISTED_MAX: usize = 3;

/// The contents of a directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DirContents {
    /// A replica's log.
    Replica,
    Backups,
    /// Logs of a scheduler.
    Logs,
}

impl DirContents {
    const ALL: [Self; 3] = [Self::Replica, Self::Backups, Self::Logs];

    fn command(self) -> &'static str {
        match self {
            Self::Replica => "log inspect",
            Self::Backups => "backup list",
            Self::Logs => "log scan",
        }
    }

    fn description(self) -> &'static str {
        match self {
            Self::Replica => "a replica's log",
            Self::Backups => "backups",
            Self::Logs => "log files of schedulers",
        }
    }

    /// Returns whether a file with this name belongs to it.
    fn matches_file(self, name: &str) -> bool {
        match self {
            Self::Replica => name.starts_with("MANIFEST-"),
            Self::Backups => is_backup(name),
            Self::Logs => super::log::is_surely_log(Path::new(name)),
        }
    }
}

/// Returns whether a file is a backup by its name. People who collect backups from several hosts add a prefix.
pub fn is_backup(name: &str) -> bool {
    name.contains(BACKUP_NAME_PREFIX)
}

pub fn dir_contains(dir: &Path, contents: DirContents) -> bool {
    scan_dir(dir, contents).0
}

/// Finds directories with these contents, in this one and below. Does not search below a directory that has them.
pub fn find_dirs(dir: &Path, contents: DirContents) -> Vec<PathBuf> {
    let mut level = vec![dir.to_owned()];
    let mut matches = Vec::new();
    for _ in 0..=DEPTH_MAX {
        let mut deeper = Vec::new();
        for dir in level {
            let (has_contents, mut dirs) = scan_dir(&dir, contents);
            if has_contents {
                matches.push(dir);
            } else {
                deeper.append(&mut dirs);
            }
        }
        level = deeper;
    }
    matches
}

fn scan_dir(dir: &Path, contents: DirContents) -> (bool, Vec<PathBuf>) {
    let entries = fs::read_dir(dir)
        .into_iter()
        .flatten()
        .flatten()
        .take(NAMES_MAX);
    let (mut has_contents, mut dirs) = (false, Vec::new());
    for entry in entries {
        // Links are not followed: they may form a loop.
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            dirs.push(entry.path());
        } else {
            has_contents |= contents.matches_file(&entry.file_name().to_string_lossy());
        }
    }
    dirs.sort();
    (has_contents, dirs)
}

/// Suggests a command for a directory without the wanted contents.
pub fn suggest_command(dir: &str, wanted: DirContents) -> Option<String> {
    let path = Path::new(dir);
    let others = DirContents::ALL
        .into_iter()
        .filter(|contents| *contents != wanted);
    if let Some(contents) = others
        .clone()
        .find(|contents| dir_contains(path, *contents))
    {
        return Some(format!(
            "{dir} contains {}: use `firstlight {} {dir}`",
            contents.description(),
            contents.command()
        ));
    }
    let (contents, dirs) = [wanted]
        .into_iter()
        .chain(others)
        .map(|contents| (contents, find_dirs(path, contents)))
        .find(|(_, matches)| !matches.is_empty())?;
    let names: Vec<String> = dirs
        .iter()
        .take(LISTED_MAX)
        .map(|place| clean::line(place.as_os_str().as_encoded_bytes()))
        .collect();
    let more = match dirs.len() - names.len() {
        0 => String::new(),
        count => format!(" and {count} more"),
    };
    Some(format!(
        "{dir} has {} in {}{more}: use `firstlight {} {}`",
        contents.description(),
        names.join(", "),
        contents.command(),
        names.first()?
    ))
}
