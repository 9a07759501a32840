//! A practice replica's log on disk, in Mesos's layout: opened, locked, written and read as a real replica does.
//!
//! One process at a time can open a directory, by the fcntl lock on `LOCK` that LevelDB uses too. Opening follows
//! LevelDB's rules, including its silent losses, so that damage has the same effects as on a real replica. It rewrites
//! the directory, so never use it on a real one. It accepts any bytes. It does not coordinate with other replicas.

use std::{
    fs::{self, File, OpenOptions},
    io::{self, ErrorKind, Write as _},
    ops::RangeInclusive,
    path::{Path, PathBuf},
};

use logs::replog::{
    ActionKind, DbValues, DbWriter, FileChanges, FirstPosition, LogAction, METADATA_KEY,
    MesosRecord, VotingStatus, decode_record, encode_action, encode_key, encode_metadata,
    files_beginning_at, initialized_files, inspect,
};
use rustix::fs::FlockOperation;

use super::layout::check_space;

pub use hosts::LocalDirectory as Directory;

/// Why a practice log cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The log cannot be opened. The message is that of the real program.
    #[error("Failed to recover the log: {0}")]
    Recover(String),
    /// Initialization is for an EMPTY log only.
    #[error("The log is not empty")]
    NotEmpty,
    /// The directory has files in it.
    #[error("{0} is not empty: rename it before you initialize a new log there")]
    Occupied(PathBuf),
    /// A file could not be written.
    #[error("writing the log at {path}: {source}")]
    Io { path: PathBuf, source: io::Error },
}

/// The state that a replica reads when it opens its log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RestoredReplica {
    pub status: VotingStatus,
    /// Highest promised proposal.
    pub promised: u64,
    /// First position.
    pub begin: u64,
    /// Last position.
    pub end: u64,
    /// Missing positions.
    pub holes: u64,
    /// Positions written or promised, not learned.
    pub unlearned: u64,
}

/// A practice replica's open log.
#[derive(Debug)]
pub struct ReplicaStore {
    dir: PathBuf,
    writer: DbWriter,
    values: DbValues,
    /// Keeps the lock while the store exists.
    _lock: File,
}

impl ReplicaStore {
    /// Opens or creates a log, as a starting replica does.
    pub fn open(dir: &Path) -> Result<(Self, RestoredReplica), StoreError> {
        ensure_dir(dir).map_err(|error| lock_error(dir, &error))?;
        let lock = lock(dir)?;
        let source = Directory::new(dir);
        let view = &inspect(&source).mesos_view;
        if let Some(error) = &view.error {
            return Err(StoreError::Recover(error.clone()));
        }
        let restored = RestoredReplica {
            status: view.status.unwrap_or(VotingStatus::Empty),
            promised: view.promised.unwrap_or(0),
            begin: view.begin.unwrap_or(0),
            end: view.end.unwrap_or(0),
            holes: view.holes.unwrap_or(0),
            unlearned: view.unlearned.unwrap_or(0),
        };
        let (writer, values, changes) = DbWriter::open(&source).map_err(StoreError::Recover)?;
        let store = Self {
            dir: dir.to_owned(),
            writer,
            values,
            _lock: lock,
        };
        store.apply(&changes)?;
        Ok((store, restored))
    }

    fn apply(&self, changes: &FileChanges) -> Result<(), StoreError> {
        let temporary = self.dir.join("000000.dbtmp");
        for (name, bytes) in changes.write.iter().filter(|(name, _)| name != "LOCK") {
            check_space(&self.dir)
                .and_then(|()| fs::write(&temporary, bytes))
                .map_err(io_error(&temporary))?;
            let path = self.dir.join(name);
            fs::rename(&temporary, &path).map_err(io_error(&path))?;
        }
        for name in &changes.delete {
            let path = self.dir.join(name);
            if let Err(source) = fs::remove_file(&path)
                && source.kind() != ErrorKind::NotFound
            {
                return Err(StoreError::Io { path, source });
            }
        }
        Ok(())
    }

    fn write(&mut self, ops: &[(&[u8], Option<&[u8]>)]) -> Result<(), StoreError> {
        let (name, bytes) = self.writer.append(ops);
        let path = self.dir.join(&name);
        check_space(&self.dir)
            .and_then(|()| write_synced(OpenOptions::new().append(true), &path, &bytes))
            .map_err(io_error(&path))?;
        for (key, value) in ops {
            match value {
                Some(value) => self.values.insert(key.to_vec(), value.to_vec()),
                None => self.values.remove(*key),
            };
        }
        if self.writer.is_full() {
            let changes = self.writer.flush();
            self.apply(&changes)?;
        }
        Ok(())
    }

    /// Persists status and promise.
    pub fn set_metadata(&mut self, status: VotingStatus, promised: u64) -> Result<(), StoreError> {
        let record = encode_metadata(status, promised);
        self.write(&[(METADATA_KEY, Some(&record))])
    }

    /// Persists an action; `bytes` are those of an APPEND. A learned TRUNCATE drops the positions below it.
    pub fn write_action(&mut self, action: &LogAction, bytes: &[u8]) -> Result<(), StoreError> {
        let record = encode_action(action, bytes);
        self.write(&[(&encode_key(action.position), Some(&record))])?;
        match action.kind {
            Some(ActionKind::Truncate { to }) if action.learned == Some(true) => self.truncate(to),
            Some(ActionKind::Nop { tombstone: true }) if action.learned == Some(true) => {
                self.truncate(action.position)
            }
            _ => Ok(()),
        }
    }

    /// Returns the stored actions at these positions, with the bytes of APPENDs.
    pub fn read(&self, positions: RangeInclusive<u64>) -> Vec<(LogAction, Vec<u8>)> {
        let range = encode_key(*positions.start())..=encode_key(*positions.end());
        if range.start() > range.end() {
            return Vec::new();
        }
        let decoded =
            self.values
                .range(range)
                .filter_map(|(_, value)| match decode_record(value) {
                    Ok(MesosRecord::Action(action, bytes)) => Some((
                        action,
                        bytes
                            .and_then(|range| value.get(range))
                            .unwrap_or_default()
                            .to_vec(),
                    )),
                    _ => None,
                });
        decoded.collect()
    }

    /// Drops the positions below `to`, in one batch.
    pub fn truncate(&mut self, to: u64) -> Result<(), StoreError> {
        let keys: Vec<Vec<u8>> = self
            .values
            .range(encode_key(0)..encode_key(to))
            .map(|(key, _)| key.clone())
            .collect();
        let ops: Vec<(&[u8], Option<&[u8]>)> =
            keys.iter().map(|key| (key.as_slice(), None)).collect();
        if ops.is_empty() {
            Ok(())
        } else {
            self.write(&ops)
        }
    }
}

fn io_error(path: &Path) -> impl Fn(io::Error) -> StoreError {
    |source| StoreError::Io {
        path: path.to_owned(),
        source,
    }
}

/// Creates a directory unless it exists. Its parent must exist.
fn ensure_dir(dir: &Path) -> io::Result<()> {
    fs::create_dir(dir).or_else(|error| if dir.is_dir() { Ok(()) } else { Err(error) })
}

/// Returns LevelDB's error for a `LOCK` that cannot be created.
fn lock_error(dir: &Path, error: &io::Error) -> StoreError {
    let reason = match error.kind() {
        ErrorKind::NotFound => "No such file or directory",
        ErrorKind::PermissionDenied => "Permission denied",
        ErrorKind::NotADirectory | ErrorKind::AlreadyExists => "Not a directory",
        ErrorKind::StorageFull => "No space left on device",
        ErrorKind::ReadOnlyFilesystem => "Read-only file system",
        _ => "Input/output error",
    };
    StoreError::Recover(format!(
        "IO error: {}: {reason}",
        dir.join("LOCK").display()
    ))
}

/// Takes LevelDB's lock. It does not work within one process, so a process may open a directory only once.
fn lock(dir: &Path) -> Result<File, StoreError> {
    let path = dir.join("LOCK");

    let file = OpenOptions::new()
        .read(true)
        .write(true)
        .create(true)
        .truncate(false)
        .open(&path)
        .map_err(|error| lock_error(dir, &error))?;
    rustix::fs::fcntl_lock(&file, FlockOperation::NonBlockingLockExclusive).map_err(|_| {
        StoreError::Recover(format!(
            "IO error: lock {}: Resource temporarily unavailable",
            path.display()
        ))
    })?;
    Ok(file)
}

/// Does what `mesos-log initialize` does: an EMPTY log becomes VOTING, and any other is refused.
pub fn initialize(dir: &Path) -> Result<(), StoreError> {
    let (mut store, restored) = ReplicaStore::open(dir)?;
    if restored.status != VotingStatus::Empty {
        return Err(StoreError::NotEmpty);
    }
    store.set_metadata(VotingStatus::Voting, 0)
}

/// Writes the files of an initialized log into a directory that is absent or empty, without opening a database.
pub fn write_initialized(dir: &Path) -> Result<(), StoreError> {
    write_new(dir, initialized_files())
}

/// Like [`write_initialized`], for a log that begins beyond the end of older ones.
pub fn write_starting_at(dir: &Path, begin: FirstPosition) -> Result<(), StoreError> {
    write_new(dir, files_beginning_at(begin))
}

fn write_synced(options: &OpenOptions, path: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut file = options.open(path)?;
    file.write_all(bytes)?;
    file.sync_data()
}

fn write_new(dir: &Path, files: Vec<(&'static str, Vec<u8>)>) -> Result<(), StoreError> {
    ensure_dir(dir).map_err(io_error(dir))?;
    if fs::read_dir(dir).map_err(io_error(dir))?.next().is_some() {
        return Err(StoreError::Occupied(dir.to_owned()));
    }
    for (name, bytes) in files {
        let path = dir.join(name);
        write_synced(
            OpenOptions::new().write(true).create_new(true),
            &path,
            &bytes,
        )
        .map_err(io_error(&path))?;
    }
    File::open(dir)
        .and_then(|dir| dir.sync_all())
        .map_err(io_error(dir))
}
