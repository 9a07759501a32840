//! Reads a directory on this machine, such as the data of a service, without disturbing the service.
//!
//! Files are opened for reading only, relative to the directory, through links as the service does, and without
//! changing their access time if possible. Only regular files are read. `LOCK` is empty and is never opened:
//! closing it would release a lock that this process may hold (fcntl(2)). Opened files stay open for a while,
//! so that a file can still be read after the running service deletes it.

use std::{
    fs::File,
    os::{
        fd::{AsFd as _, BorrowedFd, OwnedFd},
        unix::fs::FileExt as _,
    },
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
};

use rustix::{
    fs::{AtFlags, CWD, Dir, FileType, Mode, OFlags, SeekFrom, Stat, fstat, openat, seek, statat},
    io::Errno,
};

use text::directory::{DirError, DirSource, FileEntry};

use crate::lock;

/// Maximum number of names in one directory; a database of 250 MB has about a hundred.
const NAMES_MAX: usize = 100_000;
/// Maximum number of open files, well below the usual limit of 1024.
const OPEN_FILES_MAX: usize = 64;
/// The file that the service locks.
const LOCK: &str = "LOCK";

/// A directory, which is opened again for each listing and each read.
#[derive(Debug)]
pub struct LocalDirectory {
    path: PathBuf,
    display_path: String,
    open_files: Mutex<Vec<(String, Arc<File>)>>,
}

impl LocalDirectory {
    /// Creates the reader for a path, which need not exist. Errors show `path`.
    pub fn new(path: &Path) -> Self {
        Self {
            path: path.to_owned(),
            display_path: path.display().to_string(),
            open_files: Mutex::default(),
        }
    }

    /// Opens the directory, through links, without changing its access time if possible.
    fn open_directory(&self) -> Result<OwnedFd, DirError> {
        open_read_only(CWD, &self.path, OFlags::DIRECTORY).map_err(|error| match error {
            DirError::NotFound if !self.has_parent() => DirError::NoParent,
            other => other,
        })
    }

    /// Returns whether the parent directory exists. If not, the path may be wrong.
    fn has_parent(&self) -> bool {
        let parent = self
            .path
            .parent()
            .filter(|parent| !parent.as_os_str().is_empty());
        parent.is_none_or(|parent| statat(CWD, parent, AtFlags::empty()).is_ok())
    }

    fn open_file(&self, name: &str) -> Result<Arc<File>, DirError> {
        let is_plain_name =
            !name.is_empty() && !name.contains(['/', '\0']) && name != "." && name != "..";
        if !is_plain_name {
            return Err(DirError::NotFound);
        }
        let mut open = lock(&self.open_files);
        if let Some(index) = open.iter().position(|(open_name, _)| open_name == name) {
            // Files are ordered by their last use.
            let stat = open.remove(index);
            let file = Arc::clone(&stat.1);
            open.push(stat);
            return Ok(file);
        }
        let directory = self.open_directory()?;
        let stat = statat(&directory, name, AtFlags::empty()).map_err(source_error)?;
        check_regular(&stat)?;
        if statat(&directory, LOCK, AtFlags::empty()).is_ok_and(|lock| is_same_file(&lock, &stat)) {
            return Err(DirError::Io(
                "the service locks this file, so Firstlight never opens it".to_owned(),
            ));
        }
        let file = open_read_only(
            directory.as_fd(),
            Path::new(name),
            OFlags::NONBLOCK | OFlags::NOCTTY,
        )?;
        // Another file may have got the name since the check.
        check_regular(&fstat(&file).map_err(source_error)?)?;
        let file = Arc::new(File::from(file));
        if open.len() >= OPEN_FILES_MAX {
            open.remove(0);
        }
        open.push((name.to_owned(), Arc::clone(&file)));
        Ok(file)
    }

    /// Reads into the beginning of a buffer, and returns the number of bytes.
    fn fill(
        &self,
        name: &str,
        offset: u64,
        len: u64,
        buffer: &mut Vec<u8>,
    ) -> Result<usize, DirError> {
        let file = self.open_file(name)?;
        // Never allocate more than the file has.
        let available = file
            .metadata()
            .map_err(io_error)?
            .len()
            .saturating_sub(offset);
        let size = usize::try_from(len.min(available)).unwrap_or(usize::MAX);
        // A build for size makes `resize` write single bytes.
        if buffer.len() < size {
            *buffer = vec![0; size];
        }
        buffer.truncate(size);
        let mut filled = 0;
        while let Some(rest) = buffer.get_mut(filled..).filter(|rest| !rest.is_empty()) {
            match file.read_at(rest, offset + filled as u64) {
                Ok(0) => break,
                Ok(count) => filled += count,
                Err(error) if error.kind() == std::io::ErrorKind::Interrupted => {}
                Err(error) => return Err(io_error(error)),
            }
        }
        Ok(filled)
    }
}

/// Opens without changing access times if this user may do that, otherwise normally.
fn open_read_only(directory: BorrowedFd, path: &Path, flags: OFlags) -> Result<OwnedFd, DirError> {
    let flags = flags | OFlags::RDONLY | OFlags::CLOEXEC;
    match openat(directory, path, flags | OFlags::NOATIME, Mode::empty()) {
        Err(Errno::PERM) => openat(directory, path, flags, Mode::empty()),
        other => other,
    }
    .map_err(source_error)
}

fn is_same_file(a: &Stat, b: &Stat) -> bool {
    (a.st_dev, a.st_ino) == (b.st_dev, b.st_ino)
}

fn check_regular(stat: &Stat) -> Result<(), DirError> {
    if FileType::from_raw_mode(stat.st_mode) == FileType::RegularFile {
        Ok(())
    } else {
        Err(DirError::NotAFile)
    }
}

fn source_error(error: Errno) -> DirError {
    match error {
        Errno::NOENT => DirError::NotFound,
        Errno::ACCESS | Errno::PERM => DirError::Denied,
        Errno::NOTDIR => DirError::NotADirectory,
        other => io_error(other.into()),
    }
}

fn io_error(error: std::io::Error) -> DirError {
    DirError::Io(error.to_string())
}

/// Returns a number that changes if the file is written, replaced or extended.
fn change_stamp(stat: &Stat) -> u64 {
    let parts = [
        stat.st_ino,
        stat.st_mtime as u64,
        stat.st_mtime_nsec,
        stat.st_ctime_nsec,
    ];
    parts.iter().fold(0, |sum: u64, part| {
        sum.rotate_left(17) ^ part.wrapping_mul(0x9e37_79b9_7f4a_7c15)
    })
}

impl DirSource for LocalDirectory {
    fn path(&self) -> &str {
        &self.display_path
    }

    fn list(&self) -> Result<Vec<FileEntry>, DirError> {
        // After a new listing, files are opened again.
        lock(&self.open_files).clear();
        let directory = self.open_directory()?;
        let mut files = Vec::new();
        for entry in Dir::read_from(&directory).map_err(source_error)? {
            let entry = entry.map_err(source_error)?;
            let name = entry.file_name();
            if matches!(name.to_bytes(), b"." | b"..") {
                continue;
            }
            if files.len() >= NAMES_MAX {
                return Err(DirError::Io(format!(
                    "more than {NAMES_MAX} names in the directory"
                )));
            }
            // A link without a target still has a name.
            let stat = statat(&directory, name, AtFlags::empty());
            match stat.or_else(|_| statat(&directory, name, AtFlags::SYMLINK_NOFOLLOW)) {
                Ok(stat) => files.push(FileEntry {
                    name: name.to_string_lossy().into_owned(),
                    len: u64::try_from(stat.st_size).unwrap_or(0),
                    stamp: change_stamp(&stat),
                }),
                // It disappeared after the listing.
                Err(Errno::NOENT) => {}
                Err(error) => return Err(source_error(error)),
            }
        }
        files.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(files)
    }

    fn read_at(&self, name: &str, offset: u64, len: u64) -> Result<Vec<u8>, DirError> {
        let mut bytes = Vec::new();
        self.read_into(name, offset, len, &mut bytes)?;
        Ok(bytes)
    }

    fn next_data_offset(&self, name: &str, offset: u64) -> u64 {
        let Ok(file) = self.open_file(name) else {
            return offset;
        };
        match seek(&file, SeekFrom::Data(offset)) {
            Ok(data) => data,
            // Only a hole follows.
            Err(Errno::NXIO) => file.metadata().map_or(offset, |metadata| metadata.len()),
            Err(_) => offset,
        }
    }

    fn read_into(
        &self,
        name: &str,
        offset: u64,
        len: u64,
        buffer: &mut Vec<u8>,
    ) -> Result<(), DirError> {
        if name == LOCK {
            buffer.clear();
            return Ok(());
        }
        let filled = self.fill(name, offset, len, buffer);
        buffer.truncate(*filled.as_ref().unwrap_or(&0));
        filled.map(|_| ())
    }
}
