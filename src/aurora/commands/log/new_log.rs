//! Writes a new log into a new or empty directory.
//!
//! A new directory is written under a temporary name next to its place, synced, read back, and then renamed. An empty
//! directory is kept, because it may be a mount point: the files are created in it, and removed again if one fails. A
//! directory that is not empty is refused, even if files appear while this runs. LevelDB's text file `LOG` is not
//! written; a replica creates it.

use std::{
    fs::{self, DirBuilder, File, OpenOptions, Permissions},
    io::{self, Write as _},
    os::unix::fs::{
        DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _, chown,
    },
    path::{Path, PathBuf},
};

use clap::Args;
use serde_json::{Value, json};

use super::{
    directory_info::user_and_group, first_position::FirstPositionArgs, inspect::trim_end_slashes,
};
use driver::{
    exit::{Exit, bad_input},
    page::{TextPage, shell_command},
};
use hosts::LocalDirectory;
use logs::replog::{LOST_AND_FOUND, NewFile, ReplicaSummary, inspect, verdict::describe_replica};
use text::{digest::sha256_hex, words};

/// Mode of the files, as a replica creates them.
const FILE_MODE: u32 = 0o644;
/// Default mode of a new directory.
const DIR_MODE: u32 = 0o755;

#[derive(Debug, Args)]
pub(crate) struct NewLogArgs {
    /// The owner of the new log, by name or number: the scheduler's user. Without it, the owner of the empty directory,
    /// or you.
    #[arg(long)]
    user: Option<String>,
    /// The mode of the directory, in octal. Without it, the mode of the empty directory, or 755.
    #[arg(long, value_parser = parse_mode)]
    mode: Option<u32>,
    #[command(flatten)]
    pub begin: FirstPositionArgs,
    /// Show what would be written, and write nothing.
    #[arg(long)]
    pub dry_run: bool,
    /// Print JSON.
    #[arg(long)]
    pub json: bool,
}

fn parse_mode(text: &str) -> Result<u32, String> {
    match u32::from_str_radix(text, 8) {
        Ok(mode) if mode <= 0o777 && mode & 0o700 == 0o700 => Ok(mode),
        Ok(_) => Err(
            "between 700 and 777: its owner must be able to read, write and enter it".to_owned(),
        ),
        Err(error) => Err(error.to_string()),
    }
}

/// The checked options for a new log.
pub(crate) struct NewLogPlan {
    pub target: PathBuf,
    /// The directory in which the files are written: the target if it exists, or else a temporary one next to it.
    work_dir: PathBuf,
    pub owner: Option<(u32, u32)>,
    /// The complete mode, with the bit that gives the directory's group to new files.
    pub mode: u32,
}

impl NewLogPlan {
    fn is_new_directory(&self) -> bool {
        self.work_dir != self.target
    }
}

/// Describes an error of the file system, and how to solve it.
fn io_error(operation: &str, path: &Path, error: &io::Error) -> anyhow::Error {
    let advice = match error.kind() {
        io::ErrorKind::PermissionDenied => "; run as the scheduler's user or with sudo",
        io::ErrorKind::StorageFull => "; free space on this file system first",
        _ => "",
    };
    Exit::Failed.error(format!("{operation} {}: {error}{advice}", path.display()))
}

/// Checks the directory and its owner, before anything is written.
pub(crate) fn plan(dir: &str, args: &NewLogArgs) -> anyhow::Result<NewLogPlan> {
    let target = PathBuf::from(trim_end_slashes(dir));
    let shown = target.display();
    let (Some(parent), Some(name)) = (target.parent(), target.file_name()) else {
        return Err(bad_input(format!(
            "{shown} cannot be a log: name a separate directory"
        )));
    };
    let parent = or_current_dir(parent);
    let existing = match fs::symlink_metadata(&target) {
        Ok(metadata) if metadata.is_symlink() => {
            return Err(bad_input(format!(
                "{shown} is a symbolic link; name its target"
            )));
        }
        Ok(metadata) if !metadata.is_dir() => {
            return Err(bad_input(format!(
                "{shown} is not a directory; see -native_log_file_path for the right one"
            )));
        }
        Ok(metadata) => {
            ensure_empty(&target)?;
            Some(metadata)
        }
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            return Err(bad_input(format!("reading {shown}: {error}")));
        }
        Err(_) if !parent.is_dir() => {
            return Err(bad_input(format!(
                "{} does not exist: create it first",
                parent.display()
            )));
        }
        Err(_) => None,
    };
    let owner = match &args.user {
        Some(user) => Some(resolve_user(user)?),
        None => existing
            .as_ref()
            .map(|metadata| (metadata.uid(), metadata.gid())),
    };
    let (work_dir, default_mode, special_bits) = match &existing {
        Some(metadata) => (
            target.clone(),
            metadata.mode() & 0o777,
            metadata.mode() & 0o7000,
        ),
        None => {
            let draft = format!(
                ".{}.firstlight-{}",
                name.to_string_lossy(),
                std::process::id()
            );
            let parent_metadata =
                fs::metadata(parent).map_err(|error| io_error("reading", parent, &error))?;
            (
                parent.join(draft),
                DIR_MODE,
                parent_metadata.mode() & 0o2000,
            )
        }
    };
    Ok(NewLogPlan {
        target,
        work_dir,
        owner,
        mode: args.mode.unwrap_or(default_mode) | special_bits,
    })
}

/// Returns an error if a directory is not empty.
fn ensure_empty(path: &Path) -> anyhow::Result<()> {
    let shown = path.display();
    let names = fs::read_dir(path).map_err(|error| {
        bad_input(format!(
            "cannot read {shown}: {error}; run as the scheduler's user or with sudo"
        ))
    })?;
    let names =
        names.map(|entry| entry.map(|entry| entry.file_name().to_string_lossy().into_owned()));
    // Every new file system has `lost+found`.
    let mut names = names
        .map(Result::unwrap_or_default)
        .filter(|name| name != LOST_AND_FOUND);
    let Some(first) = names.next() else {
        return Ok(());
    };
    let (path, aside) = (shown.to_string(), format!("{shown}.aside"));
    Err(bad_input(format!(
        "{shown} is not empty: it has {}, for example {first}. Check what that is, and rename the directory, do not delete \
         it:\n  {}\n  {}",
        words::count(1 + names.count() as u64, "name"),
        shell_command(&["firstlight", "log", "inspect", &path]),
        shell_command(&["mv", &path, &aside]),
    )))
}

fn resolve_user(user: &str) -> anyhow::Result<(u32, u32)> {
    user_and_group(user).ok_or_else(|| {
        bad_input(format!(
            "there is no user {user} on this machine; name the scheduler's user"
        ))
    })
}

/// Decides whether a log that was read back is as intended.
type Validator<'f> = dyn Fn(&ReplicaSummary) -> bool + 'f;

/// Writes the log, and checks it before and after it gets its name. Removes it again if that fails.
pub(crate) fn create_log(
    planned: &NewLogPlan,
    files: &[NewFile],
    is_right: &Validator<'_>,
) -> anyhow::Result<()> {
    let mut created = Vec::new();
    if let Err(error) = write_files(planned, files, is_right, &mut created)
        .and_then(|()| rename_into_place(planned))
    {
        // Only files of this process. The directory is removed only if it is empty.
        created.iter().for_each(|path| drop(fs::remove_file(path)));
        if planned.is_new_directory() {
            drop(fs::remove_dir(&planned.work_dir));
        }
        return Err(error);
    }
    verify(&planned.target, is_right)
}

fn write_file(path: &Path, bytes: &[u8], created: &mut Vec<PathBuf>) -> io::Result<()> {
    let mut file = OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(FILE_MODE)
        .open(path)?;
    created.push(path.to_owned());
    file.write_all(bytes)?;
    file.set_permissions(Permissions::from_mode(FILE_MODE))?;
    file.sync_all()
}

/// Writes the log. `created` lists the files to remove if that fails.
fn write_files(
    planned: &NewLogPlan,
    files: &[NewFile],
    is_right: &Validator<'_>,
    created: &mut Vec<PathBuf>,
) -> anyhow::Result<()> {
    let work_dir = planned.work_dir.as_path();
    if planned.is_new_directory() {
        // Fails if an earlier process left a directory with this name. It may contain anything.
        DirBuilder::new()
            .mode(0o700)
            .create(work_dir)
            .map_err(|error| io_error("creating", work_dir, &error))?;
    }
    for (name, bytes) in files {
        let path = work_dir.join(name);
        write_file(&path, bytes, created).map_err(|error| io_error("writing", &path, &error))?;
        set_owner(&path, planned.owner)?;
    }
    verify(work_dir, is_right)?;
    set_owner(work_dir, planned.owner)?;
    let mode = fs::metadata(work_dir)
        .map_err(|error| io_error("reading", work_dir, &error))?
        .mode()
        & 0o7777;
    if mode != planned.mode {
        fs::set_permissions(work_dir, Permissions::from_mode(planned.mode))
            .map_err(|error| io_error("setting the mode of", work_dir, &error))?;
    }
    sync_directory(work_dir)
}

fn set_owner(path: &Path, owner: Option<(u32, u32)>) -> anyhow::Result<()> {
    let Some((uid, gid)) = owner else {
        return Ok(());
    };
    let metadata = fs::symlink_metadata(path).map_err(|error| io_error("reading", path, &error))?;
    if (metadata.uid(), metadata.gid()) == (uid, gid) {
        return Ok(());
    }
    chown(path, Some(uid), Some(gid))
        .map_err(|error| io_error("changing the owner of", path, &error))
}

fn sync_directory(path: &Path) -> anyhow::Result<()> {
    let synced = File::open(path).and_then(|directory| directory.sync_all());
    synced.map_err(|error| io_error("syncing", path, &error))
}

/// Gives the log its name. rename(2) fails if a directory with files was created there meanwhile.
fn rename_into_place(planned: &NewLogPlan) -> anyhow::Result<()> {
    if !planned.is_new_directory() {
        return Ok(());
    }
    fs::rename(&planned.work_dir, &planned.target)
        .map_err(|error| io_error("renaming to", &planned.target, &error))?;
    sync_directory(or_current_dir(
        planned.target.parent().unwrap_or(Path::new("")),
    ))
}

/// Returns `.` for an empty path.
fn or_current_dir(dir: &Path) -> &Path {
    if dir.as_os_str().is_empty() {
        Path::new(".")
    } else {
        dir
    }
}

/// Reads a new log back, and fails unless `is_right` accepts it.
fn verify(path: &Path, is_right: &Validator<'_>) -> anyhow::Result<()> {
    let summary = inspect(&LocalDirectory::new(path)).summary;
    if is_right(&summary) {
        return Ok(());
    }
    let why = format!(
        "{} was written, but is wrong: {}. Do not start a scheduler with it",
        path.display(),
        describe_replica(&summary)
    );
    Err(Exit::Failed.error(why))
}

/// Describes the files of a new log for the JSON output.
pub(crate) fn files_json(files: &[NewFile]) -> Vec<Value> {
    files.iter().map(|(name, bytes)| json!({ "name": name, "bytes": bytes.len(), "sha256": sha256_hex(bytes) })).collect()
}

/// Begins the text about a new log. `done` says what happened, unless this is a dry run.
pub(crate) fn heading(path: &str, dry_run: bool, done: &str) -> TextPage {
    let mut page = TextPage::default();
    page.hanging("", path);
    page.hanging(
        "",
        if dry_run {
            "nothing was written (--dry-run). This would be written:"
        } else {
            done
        },
    );
    page
}
