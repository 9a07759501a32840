//! Reads the files that a user names, up to a limit. A wrong name may be a backup, a pipe or a device without an end.

use std::{
    collections::BTreeSet,
    fs::File,
    io::{self, ErrorKind, Read as _},
    path::{Path, PathBuf},
    sync::Mutex,
};

use runbook::locate::FILE_BYTES_MAX;

static FILES_READ: Mutex<BTreeSet<PathBuf>> = Mutex::new(BTreeSet::new());

/// The files that this process has read so far. An isolated practice sees only these of the user's files.
pub fn files_read() -> Vec<PathBuf> {
    hosts::lock(&FILES_READ).iter().cloned().collect()
}

/// Reads a runbook, an inventory, answers or surprises.
pub fn read_yaml(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    read(path.as_ref(), FILE_BYTES_MAX)
}

/// As [`read_yaml`], for a file that was read before or that nobody named: opening a pipe would wait for a writer.
pub fn read_regular_yaml(path: impl AsRef<Path>) -> Option<Vec<u8>> {
    let path = path.as_ref();
    path.is_file().then(|| read_yaml(path).ok()).flatten()
}

/// Reads a text file.
pub fn read_text(path: impl AsRef<Path>, bytes_max: usize) -> io::Result<String> {
    let bytes = read(path.as_ref(), bytes_max)?;
    let text =
        text::from_bytes(&bytes).map_err(|why| io::Error::new(ErrorKind::InvalidData, why))?;
    Ok(text.into_owned())
}

/// Reads a file, or standard input for `-`.
pub fn read_or_stdin(path: &Path, bytes_max: usize) -> io::Result<Vec<u8>> {
    read(
        if path == "-" {
            Path::new("/dev/stdin")
        } else {
            path
        },
        bytes_max,
    )
}

fn read(path: &Path, bytes_max: usize) -> io::Result<Vec<u8>> {
    let too_large = |size: String| {
        let message = format!(
            "the file has {size} bytes, more than the {bytes_max} allowed: is it the right file?"
        );
        Err(io::Error::new(ErrorKind::FileTooLarge, message))
    };
    let (file, limit) = (File::open(path)?, bytes_max as u64);
    let metadata = file.metadata()?;
    if metadata.is_file() && metadata.len() > limit {
        return too_large(metadata.len().to_string());
    }
    hosts::lock(&FILES_READ).extend(std::path::absolute(path));
    // Pipes and devices have no size, and a file can grow.
    let mut bytes = Vec::new();
    file.take(limit + 1).read_to_end(&mut bytes)?;
    if bytes.len() > bytes_max {
        return too_large(format!("at least {}", bytes.len()));
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_byte_order_mark_is_no_part_of_a_secret_or_a_script() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "\u{feff}secret").unwrap();
        assert_eq!(read_text(&file, 100).unwrap(), "secret");
    }
}
