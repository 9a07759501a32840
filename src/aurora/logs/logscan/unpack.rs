//! Unpacks compressed logs. The first bytes show the format. gzip is unpacked here, other formats by their program on
//! the host. Unpacking stops if a file becomes larger than any log.

use std::io::Write as _;

use flate2::write::MultiGzDecoder;

use text::{ArchiveFormat, unpacked_bytes_max};

/// The number of bytes that is enough to recognise every format.
const MAGIC_BYTES: usize = 6;
/// The number of compressed bytes to unpack at once. They can become some thousand times as many.
const CHUNK_BYTES: usize = 4 * 1024;

/// Reads the bytes of a file, and passes on those of the log.
#[derive(Default)]
pub struct LogUnpacker {
    state: UnpackState,
    compressed_bytes: u64,
    unpacked_bytes: u64,
}

enum UnpackState {
    /// There are too few bytes to recognise the format.
    Undetected(Vec<u8>),
    Plain,
    Gzip(Box<MultiGzDecoder<Vec<u8>>>),
    /// This program unpacks the file.
    External(&'static str),
    /// Reading has stopped, for this reason.
    Stopped(String),
}

impl Default for UnpackState {
    fn default() -> Self {
        Self::Undetected(Vec::new())
    }
}

impl LogUnpacker {
    /// Reads the next bytes of the file. Returns false if it needs no more.
    pub fn feed(&mut self, bytes: &[u8], sink: &mut dyn FnMut(&[u8])) -> bool {
        if let UnpackState::Undetected(begin) = &mut self.state {
            begin.extend_from_slice(bytes);
            if begin.len() < MAGIC_BYTES {
                return true;
            }
            let begin = std::mem::take(begin);
            self.state = match ArchiveFormat::detect(&begin) {
                Some(ArchiveFormat::OtherCompressor(program)) => UnpackState::External(program),
                Some(ArchiveFormat::Gzip) => {
                    UnpackState::Gzip(Box::new(MultiGzDecoder::new(Vec::new())))
                }
                // The scanner reports archives, because their files may belong to several hosts.
                Some(ArchiveFormat::Tar | ArchiveFormat::Zip) | None => UnpackState::Plain,
            };
            return self.feed(&begin, sink);
        }
        let decoder = match &mut self.state {
            UnpackState::Gzip(decoder) => decoder,
            UnpackState::Stopped(_) | UnpackState::External(_) => return false,
            UnpackState::Plain | UnpackState::Undetected(_) => {
                sink(bytes);
                return true;
            }
        };
        for piece in bytes.chunks(CHUNK_BYTES) {
            let result = decoder.write_all(piece);
            self.compressed_bytes = self.compressed_bytes.saturating_add(piece.len() as u64);
            // Pass on the text before the damage.
            self.unpacked_bytes = self
                .unpacked_bytes
                .saturating_add(drain(decoder.get_mut(), sink));
            let why = match result {
                Err(error) => damaged_message(&error),
                Ok(()) if self.unpacked_bytes > unpacked_bytes_max(self.compressed_bytes) => {
                    too_large_message(self.unpacked_bytes)
                }
                Ok(()) => continue,
            };
            self.state = UnpackState::Stopped(why);
            return false;
        }
        true
    }

    /// Ends the file. Returns a description of the part that was not read.
    pub fn finish(self, sink: &mut dyn FnMut(&[u8])) -> Option<String> {
        match self.state {
            UnpackState::Undetected(begin) => {
                sink(&begin);
                None
            }
            UnpackState::Plain => None,
            UnpackState::Gzip(mut decoder) => {
                let result = decoder.try_finish();
                drain(decoder.get_mut(), sink);
                result.err().map(|error| damaged_message(&error))
            }
            UnpackState::Stopped(why) => Some(why),
            UnpackState::External(program) => Some(format!(
                "not read, because it is compressed with {program}: unpack it with `{program} -dc`, and pipe the output in"
            )),
        }
    }

    /// Returns the program that unpacks the file, if this code cannot do it. `len` is the size of the file.
    pub fn external_unpacker(&self, len: u64) -> Option<ExternalUnpacker> {
        let UnpackState::External(name) = self.state else {
            return None;
        };
        Some(ExternalUnpacker {
            name,
            bytes_max: unpacked_bytes_max(len),
        })
    }
}

/// A program of the host that unpacks a log.
pub struct ExternalUnpacker {
    name: &'static str,
    /// The largest output in bytes.
    bytes_max: u64,
}

impl ExternalUnpacker {
    /// Returns the command that prints the log at this path, up to the limit.
    pub fn argv(&self, path: &str) -> Vec<String> {
        let script = r#""$0" -dc -- "$1" | head -c "$2""#;
        [
            "sh",
            "-c",
            script,
            self.name,
            path,
            &self.bytes_max.to_string(),
        ]
        .map(str::to_owned)
        .to_vec()
    }

    /// Describes a part that was not read, by the number of bytes and the program's error output.
    pub fn finish(&self, unpacked_bytes: u64, stderr: &[u8]) -> Option<String> {
        let stderr = String::from_utf8_lossy(stderr);
        let stderr = stderr.lines().find(|line| !line.trim().is_empty());
        let why = stderr.map(|line| format!("not read to its end; {} says: {line}", self.name));
        why.or_else(|| {
            (unpacked_bytes >= self.bytes_max).then(|| too_large_message(unpacked_bytes))
        })
    }
}

fn too_large_message(unpacked_bytes: u64) -> String {
    format!("only the first {unpacked_bytes} bytes were read: no log is compressed so well")
}

fn drain(bytes: &mut Vec<u8>, sink: &mut dyn FnMut(&[u8])) -> u64 {
    let unpacked_bytes = bytes.len() as u64;
    if unpacked_bytes > 0 {
        sink(bytes);
        bytes.clear();
    }
    unpacked_bytes
}

fn damaged_message(error: &std::io::Error) -> String {
    format!("the compressed file is damaged, and was read up to there: {error}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn gzip(text: &[u8]) -> Vec<u8> {
        let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
        encoder.write_all(text).unwrap();
        encoder.finish().unwrap()
    }

    /// Unpacks the bytes in chunks of this size. Returns the output and the error, if any.
    fn unpacked(bytes: &[u8], portion: usize) -> (Vec<u8>, Option<String>) {
        let (mut unpack, mut all) = (LogUnpacker::default(), Vec::new());
        for piece in bytes.chunks(portion) {
            if !unpack.feed(piece, &mut |bytes| all.extend_from_slice(bytes)) {
                break;
            }
        }
        let why = unpack.finish(&mut |bytes| all.extend_from_slice(bytes));
        (all, why)
    }

    #[test]
    fn plain_and_gzip_input_is_read_at_any_chunk_size() {
        let text: Vec<u8> = (0..50_000_u32)
            .flat_map(|n| format!("line {}\n", n * n).into_bytes())
            .collect();
        let twice = [gzip(&text), gzip(b"and more")].concat();
        let both = [text.as_slice(), b"and more"].concat();
        let cases: [(&[u8], &[u8]); 5] = [
            (&text, &text),
            (&twice, &both),
            (b"", b""),
            (b"x", b"x"),
            (b"\x1f", b"\x1f"),
        ];
        for (bytes, expected) in cases {
            for portion in [1, 7, 4096, 1 << 20] {
                assert!(
                    unpacked(bytes, portion) == (expected.to_vec(), None),
                    "{} in {portion}",
                    bytes.len()
                );
            }
        }
    }

    #[test]
    fn unpacking_stops_at_damage_and_at_gzip_bombs() {
        let text = "the same line\n".repeat(100_000);
        let complete = gzip(text.as_bytes());
        let (half, why) = unpacked(&complete[..complete.len() / 2], 100);
        assert!(
            half.len() > 100_000 && text.as_bytes().starts_with(&half),
            "{}",
            half.len()
        );
        assert!(why.unwrap().contains("damaged"));
        let (_, why) = unpacked(&[complete.as_slice(), b"rest"].concat(), 100);
        assert!(why.unwrap().contains("damaged"));
        let bomb = gzip(&vec![0; 100 << 20]);
        let mut unpacked_bytes = 0;
        let mut unpack = LogUnpacker::default();
        assert!(!unpack.feed(&bomb, &mut |bytes| unpacked_bytes += bytes.len() as u64));
        assert!(
            (unpacked_bytes_max(0)..unpacked_bytes_max(0) * 2).contains(&unpacked_bytes),
            "{unpacked_bytes}"
        );
        assert!(
            unpack
                .finish(&mut |_| ())
                .unwrap()
                .contains("no log is compressed so well")
        );
    }
}
