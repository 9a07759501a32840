//! Keeps a large state on the disk between two comparisons.

use std::{
    borrow::Cow,
    fs::{self, File},
    io::{self, Write as _},
    os::unix::fs::FileExt as _,
    path::Path,
};

pub(super) enum Parked {
    /// A file without a name, which ends with this process.
    File(File, usize),
    Memory(Vec<u8>),
}

impl Parked {
    /// The bytes stay in memory if they cannot be written.
    pub fn new(bytes: Vec<u8>, dir: Option<&Path>) -> Self {
        let write = |dir: &Path| -> io::Result<File> {
            let path = dir.join(format!(".state-{}", std::process::id()));
            let mut file = File::create_new(&path)?;
            fs::remove_file(path)?;
            file.write_all(&bytes)?;
            Ok(file)
        };
        match dir.map(write) {
            Some(Ok(file)) => Self::File(file, bytes.len()),
            _ => Self::Memory(bytes),
        }
    }

    pub fn read(&self) -> io::Result<Cow<'_, [u8]>> {
        match self {
            Self::Memory(bytes) => Ok(bytes.into()),
            Self::File(file, len) => {
                let mut bytes = vec![0; *len];
                file.read_exact_at(&mut bytes, 0)?;
                Ok(bytes.into())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_state_comes_back_with_or_without_a_disk_and_leaves_no_file() {
        let dir = tempfile::tempdir().unwrap();
        for (place, is_file) in [
            (dir.path().to_owned(), true),
            (dir.path().join("gone"), false),
        ] {
            let parked = Parked::new(vec![1, 2], Some(&place));
            assert_eq!(
                (matches!(parked, Parked::File(..)), &*parked.read().unwrap()),
                (is_file, &[1, 2][..])
            );
            assert_eq!(fs::read_dir(&dir).unwrap().count(), 0);
        }
    }
}
