//! Reads a backup that was compressed with gzip, without unpacking it to disk. People often compress backups that they
//! keep longer than the scheduler does.

use flate2::read::MultiGzDecoder;
use std::io::{self, Chain, Cursor, Read};
use text::{ArchiveFormat, unpacked_bytes_max};

use super::replica_file;

/// The first bytes of a snapshot after a transfer as text, which changes line ends.
const TEXT_MODE_START: &[u8] = b"\r\n\0\x01";
/// The number of bytes that is enough to recognise every file type.
const MAGIC_BYTES: u64 = 512;
/// The number of bytes to check for text.
const TEXT_BYTES: usize = 64;

/// The file, with its first bytes, which were read to recognise its type.
type Rejoined<R> = Chain<Cursor<Vec<u8>>, Rest<R>>;

/// The rest of the stream. If it failed right after the first bytes, this returns the error.
pub(super) struct Rest<R> {
    reader: R,
    error: Option<io::Error>,
}

impl<R: Read> Read for Rest<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.error
            .take()
            .map_or_else(|| self.reader.read(buffer), Err)
    }
}

/// The stream of a snapshot, compressed or not.
pub(super) enum Decompressor<R> {
    New(R),
    Plain(Rejoined<R>),
    Gzip(Box<MultiGzDecoder<CountingReader<Rejoined<R>>>>, u64),
    /// Only for the moment in which one variant replaces another.
    Replacing,
}

/// Counts the bytes that are read.
pub(super) struct CountingReader<R>(R, u64);

impl<R: Read> Read for CountingReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.0.read(buffer)?;
        self.1 += count as u64;
        Ok(count)
    }
}

/// Recognises a file that is certainly no backup by its first bytes.
fn describe_other_file(head: &[u8]) -> Option<&'static str> {
    let text = head.get(..TEXT_BYTES).unwrap_or(head);
    if let Some(description) = replica_file::describe_replica_file_by_head(head) {
        Some(description)
    } else if ArchiveFormat::detect(head) == Some(ArchiveFormat::Tar) {
        Some("it is a tar archive: unpack it with tar xf")
    } else if head.starts_with(TEXT_MODE_START) {
        Some("it was transferred as text, which changed its bytes: copy it again, in binary mode")
    } else if text.len() == TEXT_BYTES && text.iter().all(|byte| is_text_byte(*byte)) {
        Some(
            "it is text, not a backup: perhaps a web page, or a file that was encoded for mail (decode it with base64 -d)",
        )
    } else {
        None
    }
}

fn is_text_byte(byte: u8) -> bool {
    byte.is_ascii_graphic() || byte.is_ascii_whitespace() || byte >= 0x80
}

impl<R: Read> Decompressor<R> {
    pub(super) const fn is_compressed(&self) -> bool {
        matches!(self, Self::Gzip(..))
    }

    fn detect(mut reader: R) -> io::Result<Self> {
        let mut head = Vec::new();
        // Keep the bytes before a failure.
        let failed = reader
            .by_ref()
            .take(MAGIC_BYTES)
            .read_to_end(&mut head)
            .err();
        // No snapshot begins like a compressed file: its first byte is the type of a field, or the end.
        let packed = ArchiveFormat::detect(&head);
        if let Some(format @ (ArchiveFormat::OtherCompressor(_) | ArchiveFormat::Zip)) = packed {
            let program = format.unpack_command();
            return Err(io::Error::other(format!(
                "it is compressed: unpack it with {program}"
            )));
        }
        if let Some(why) = describe_other_file(&head) {
            return Err(io::Error::other(why));
        }
        let packed = packed == Some(ArchiveFormat::Gzip);
        let stream = Cursor::new(head).chain(Rest {
            reader,
            error: failed,
        });
        Ok(if packed {
            Self::Gzip(Box::new(MultiGzDecoder::new(CountingReader(stream, 0))), 0)
        } else {
            Self::Plain(stream)
        })
    }
}

impl<R: Read> Read for Decompressor<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if matches!(self, Self::New(_))
            && let Self::New(reader) = std::mem::replace(self, Self::Replacing)
        {
            *self = Self::detect(reader)?;
        }
        match self {
            Self::New(_) | Self::Replacing => Ok(0),
            Self::Plain(stream) => stream.read(buffer),
            Self::Gzip(decoder, unpacked_bytes) => {
                let count = decoder.read(buffer)?;
                let inner = buffer
                    .get(..count)
                    .filter(|_| *unpacked_bytes == 0)
                    .unwrap_or_default();
                if let Some(format @ (ArchiveFormat::Gzip | ArchiveFormat::OtherCompressor(_))) =
                    ArchiveFormat::detect(inner)
                {
                    return Err(io::Error::other(format!(
                        "it is compressed twice: gunzip it, then {}",
                        format.unpack_command()
                    )));
                }
                if let Some(why) = describe_other_file(inner) {
                    return Err(io::Error::other(why));
                }
                *unpacked_bytes += count as u64;
                let CountingReader(_, compressed_bytes) = decoder.get_ref();
                if *unpacked_bytes > unpacked_bytes_max(*compressed_bytes) {
                    return Err(io::Error::other("no backup is compressed so well"));
                }
                Ok(count)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use flate2::{Compression, write::GzEncoder};
    use std::io::Write as _;

    fn packed(bytes: &[u8]) -> Vec<u8> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
        encoder.write_all(bytes).unwrap();
        encoder.finish().unwrap()
    }

    #[test]
    fn reads_plain_and_compressed_streams() {
        for bytes in [b"".as_slice(), b"\x1f", b"\x0a\x00", &vec![7; 100_000]] {
            for (file, is_packed) in [(bytes.to_vec(), false), (packed(bytes), true)] {
                let (mut unpack, mut all) = (Decompressor::New(file.as_slice()), Vec::new());
                unpack.read_to_end(&mut all).unwrap();
                assert_eq!((all.as_slice(), unpack.is_compressed()), (bytes, is_packed));
            }
        }
        let error = io::copy(
            &mut Decompressor::New(b"\xfd7zXZ\0...".as_slice()),
            &mut io::sink(),
        )
        .unwrap_err();
        assert!(error.to_string().contains("xz -d"), "{error}");
        let bomb = packed(&vec![0; 70 << 20]);
        let error = io::copy(&mut Decompressor::New(bomb.as_slice()), &mut io::sink()).unwrap_err();
        assert!(error.to_string().contains("compressed so well"), "{error}");
    }
}
