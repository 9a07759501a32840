//! Opens backups. Refuses everything that is not a file, because a pipe or a device could block.

use std::{
    fs::File,
    io::{IsTerminal as _, Read},
    os::unix::fs::FileExt as _,
    path::Path,
};

use rustix::{
    fs::{FileType, Mode, OFlags, Stat},
    io::Errno,
};

use aurora::{
    backups::{BackupFileInfo, BackupProblemCode, BackupReport, FileProblemCode},
    snapshot::{
        BackupSummary, ProblemCode, STREAM_BYTES_MAX, describe_replica_file_by_tail,
        read_backup_from, read_backup_until_fault,
    },
};
use aurora_kinds::read_with_digest;
use driver::exit::{Exit, ExitError};

const STDIN: &str = "-";

/// Last bytes of a file that show its type.
const TAIL_BYTES: usize = 8;

/// Why a file cannot be opened.
struct OpenFailure {
    code: BackupProblemCode,
    /// The reason, and what to do next.
    message: String,
}

impl OpenFailure {
    fn file(code: FileProblemCode, message: String) -> Self {
        Self {
            code: BackupProblemCode::File(code),
            message,
        }
    }
}

/// Opens a file for reading, or standard input for `-`. Never waits.
fn open(path: &str) -> Result<Box<dyn Read>, OpenFailure> {
    if path == STDIN {
        let stdin = std::io::stdin();
        if stdin.is_terminal() {
            let message =
                "standard input is the terminal. Redirect a file: firstlight backup … - < FILE";
            return Err(OpenFailure::file(
                FileProblemCode::NotAFile,
                message.to_owned(),
            ));
        }
        return Ok(Box::new(stdin.lock()));
    }
    // Checked before opening, because opening a device can have an effect, and after it, because the file may have been
    // replaced.
    check_is_file(path, rustix::fs::stat(path))?;
    let flags = OFlags::RDONLY | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;
    let file =
        rustix::fs::open(path, flags, Mode::empty()).map_err(|error| open_failure(path, error))?;
    check_is_file(path, rustix::fs::fstat(&file))?;
    let file = File::from(file);
    if let Some(what) = read_tail(&file).and_then(|end| describe_replica_file_by_tail(&end)) {
        return Err(OpenFailure {
            code: BackupProblemCode::Inside(ProblemCode::Undecodable),
            message: format!("{path}: {what}"),
        });
    }
    Ok(Box::new(file))
}

/// Returns the last bytes of a file, or nothing if they cannot be read. The caller reports errors when it reads the
/// whole file.
fn read_tail(file: &File) -> Option<[u8; TAIL_BYTES]> {
    let mut end = [0; TAIL_BYTES];
    let from = file.metadata().ok()?.len().checked_sub(TAIL_BYTES as u64)?;
    file.read_exact_at(&mut end, from).ok()?;
    Some(end)
}

fn check_is_file(path: &str, stat: Result<Stat, Errno>) -> Result<(), OpenFailure> {
    let stat = stat.map_err(|error| open_failure(path, error))?;
    let what = match FileType::from_raw_mode(stat.st_mode) {
        FileType::RegularFile if stat.st_size as u64 > STREAM_BYTES_MAX => {
            return Err(OpenFailure {
                code: BackupProblemCode::Inside(ProblemCode::TooLarge),
                message: format!(
                    "{path} is longer than {STREAM_BYTES_MAX} bytes, the limit: is it the right file?"
                ),
            });
        }
        FileType::RegularFile => return Ok(()),
        FileType::Directory => {
            let message = if Path::new(path).join("CURRENT").exists() {
                format!(
                    "{path} is a replica of the replicated log, not a backup: use `firstlight log inspect {path}`"
                )
            } else {
                format!(
                    "{path} is a directory: list its backups with `firstlight backup list {path}`"
                )
            };
            return Err(OpenFailure::file(FileProblemCode::IsADirectory, message));
        }
        FileType::Fifo => "a pipe",
        FileType::Socket => "a socket",
        FileType::CharacterDevice | FileType::BlockDevice => "a device",
        _ => "not a file",
    };
    let message =
        format!("{path} is {what}, and reading it could wait forever. To read from a pipe, use -");
    Err(OpenFailure::file(FileProblemCode::NotAFile, message))
}

fn open_failure(path: &str, error: Errno) -> OpenFailure {
    match error {
        Errno::NOENT | Errno::NOTDIR => OpenFailure::file(
            FileProblemCode::NotThere,
            format!("{path} does not exist on this machine"),
        ),
        Errno::ACCESS | Errno::PERM => OpenFailure::file(
            FileProblemCode::PermissionDenied,
            format!("no permission to read {path}: run as the scheduler's user or with sudo"),
        ),
        other => OpenFailure {
            code: BackupProblemCode::Inside(ProblemCode::ReadFailed),
            message: format!("opening {path}: {other}"),
        },
    }
}

/// Like [`open`], but the error has the exit code for an unreadable file.
pub(super) fn open_or_exit(path: &str) -> Result<Box<dyn Read>, ExitError> {
    open(path).map_err(|error| ExitError::new(Exit::Unreadable, error.message))
}

/// Reads a backup and checks whether it is safe to restore.
pub fn read_report(path: &str) -> BackupReport {
    read_report_with(path, |reader| read_backup_from(reader)).for_release(None)
}

/// For a command that only needs a good backup: stops as soon as the file is known to be none.
pub fn read_until_fault(path: &str) -> BackupReport {
    read_report_with(path, |reader| read_backup_until_fault(reader)).for_release(None)
}

/// The size of a regular file, also on standard input.
pub(super) fn size(path: &str) -> Option<u64> {
    let metadata = std::fs::metadata(if path == STDIN { "/dev/stdin" } else { path }).ok()?;
    metadata.is_file().then_some(metadata.len())
}

/// Reads a backup with another reader of its contents, and leaves the release to the caller.
pub(super) fn read_report_with(
    path: &str,
    read: impl FnOnce(&mut dyn Read) -> BackupSummary,
) -> BackupReport {
    let file = match open(path) {
        Ok(file) => file,
        Err(error) => return BackupReport::unreadable(path, error.code, error.message),
    };
    let (summary, digest) = read_with_digest(file, read);
    BackupReport::new(
        BackupFileInfo {
            path,
            sha256: digest.as_deref(),
            now_ms: now_ms(),
        },
        summary,
    )
}

pub(super) fn now_ms() -> i64 {
    jiff::Timestamp::now().as_millisecond()
}
