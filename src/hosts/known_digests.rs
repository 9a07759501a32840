//! Calculates the SHA-256 of the same large contents only once.
//!
//! A restore proves many times that a backup or a log is unchanged. Each proof reads every byte, and recognizes known
//! contents by their BLAKE3 digest. That is as hard to forge, and faster. Names and times of files never count.

use std::{
    collections::VecDeque,
    io::{self, Read, Seek},
    sync::Mutex,
};

use text::digest::{Sha256, sha256_hex};

use crate::lock;

/// Smaller contents are not worth remembering.
const BYTES_MIN: u64 = 1 << 20;
const KNOWN_MAX: usize = 64;
const READ_BYTES: usize = 256 << 10;

struct Known {
    len: u64,
    contents: blake3::Hash,
    sha256: String,
}

/// The newest first.
static KNOWN: Mutex<VecDeque<Known>> = Mutex::new(VecDeque::new());

/// Returns the SHA-256 in hex.
pub fn sha256_of_bytes(bytes: &[u8]) -> String {
    let mut contents = blake3::Hasher::new();
    contents.update(bytes);
    find(&contents).unwrap_or_else(|| remember(&contents, sha256_hex(bytes)))
}

/// Returns the SHA-256 in hex. `len` only says whether the contents may be known.
pub(crate) fn sha256_of_file(file: &mut (impl Read + Seek), len: u64) -> io::Result<String> {
    if lock(&KNOWN).iter().any(|known| known.len == len) {
        if let Some(sha256) = find(&read(file, |_| ())?) {
            return Ok(sha256);
        }
        file.rewind()?;
    }
    // Both digests come from one reading, because the file may change between two.
    let mut sha256 = Sha256::new();
    let contents = read(file, |piece| sha256.update(piece))?;
    Ok(remember(&contents, sha256.hex()))
}

fn read(file: &mut impl Read, mut each: impl FnMut(&[u8])) -> io::Result<blake3::Hasher> {
    let (mut contents, mut buffer) = (blake3::Hasher::new(), vec![0; READ_BYTES]);
    while let count @ 1.. = file.read(&mut buffer)? {
        let (piece, _) = buffer.split_at(count);
        contents.update(piece);
        each(piece);
    }
    Ok(contents)
}

fn find(contents: &blake3::Hasher) -> Option<String> {
    let contents = contents.finalize();
    lock(&KNOWN)
        .iter()
        .find(|known| known.contents == contents)
        .map(|known| known.sha256.clone())
}

fn remember(contents: &blake3::Hasher, sha256: String) -> String {
    if contents.count() >= BYTES_MIN {
        let mut known = lock(&KNOWN);
        known.push_front(Known {
            len: contents.count(),
            contents: contents.finalize(),
            sha256: sha256.clone(),
        });
        known.truncate(KNOWN_MAX);
    }
    sha256
}

#[cfg(test)]
mod tests {
    use std::io::{Cursor, SeekFrom};

    use super::*;

    fn large(last: u8) -> Vec<u8> {
        let mut bytes = vec![0; BYTES_MIN as usize - 1];
        bytes.push(last);
        bytes
    }

    #[test]
    fn one_other_byte_in_a_known_file_gives_its_own_digest() {
        for bytes in [1, 1, 2, 1, 2].map(large) {
            let found = sha256_of_file(&mut Cursor::new(&bytes), BYTES_MIN).unwrap();
            assert_eq!(found, sha256_hex(&bytes));
            assert_eq!(found, sha256_of_bytes(&bytes));
        }
    }

    /// Has other contents after a rewind.
    struct Changing(Cursor<Vec<u8>>);

    impl Read for Changing {
        fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
            self.0.read(buffer)
        }
    }

    impl Seek for Changing {
        fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
            self.0 = Cursor::new(large(5));
            self.0.seek(to)
        }
    }

    #[test]
    fn a_file_that_changes_between_two_readings_leaves_no_wrong_digest() {
        sha256_of_bytes(&large(3));
        let found = sha256_of_file(&mut Changing(Cursor::new(large(4))), BYTES_MIN).unwrap();
        assert_eq!(found, sha256_hex(large(5)));
        assert_eq!(sha256_of_bytes(&large(4)), sha256_hex(large(4)));
    }
}
