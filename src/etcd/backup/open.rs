//! Recognizes and opens files of etcd on this machine.

use std::{
    fs::{self, File},
    io::{self, BufRead as _, IsTerminal as _, Read as _},
    path::Path,
};

use etcd_formats::database::{Database, PIECE_BYTES, ReadError, is_database};
use text::ArchiveFormat;

const STDIN: &str = "-";

/// The name counts only if the beginning says nothing: it is compressed, or has only zeros.
pub fn is_etcd(path: &str) -> bool {
    if path == STDIN {
        return !io::stdin().is_terminal() && io::stdin().lock().fill_buf().is_ok_and(is_database);
    }
    let mut head = Vec::new();
    if open(path)
        .and_then(|file| file.take(PIECE_BYTES as u64).read_to_end(&mut head))
        .is_err()
    {
        return false;
    }
    let name = Path::new(path)
        .file_name()
        .unwrap_or_default()
        .to_string_lossy();
    let says_nothing =
        ArchiveFormat::detect(&head).is_some() || head.first().is_none_or(|byte| *byte == 0);
    // Only the beginning is there, so this ends with an error.
    let mut unpacked = Vec::new();
    drop(
        flate2::read::GzDecoder::new(head.as_slice())
            .take(4096)
            .read_to_end(&mut unpacked),
    );
    is_database(&head)
        || is_database(&unpacked)
        || says_nothing && name.split('.').any(|part| part == "db")
}

/// A pipe or a device could block.
fn open(path: &str) -> io::Result<File> {
    if fs::metadata(path)?.is_file() {
        File::open(path)
    } else {
        Err(io::Error::other("it is not a file; for a pipe, use -"))
    }
}

pub fn read(path: &str) -> Result<Database, ReadError> {
    if path == STDIN && !io::stdin().is_terminal() {
        return Database::read(io::stdin().lock());
    }
    Database::read(open(path).map_err(|error| ReadError::Access(error.to_string()))?)
}
