//! Recognizes compressed files and archives by their first bytes.

use infer::archive;

/// The format of a compressed file or an archive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ArchiveFormat {
    Gzip,
    /// Another program that compresses single files, by its name.
    OtherCompressor(&'static str),
    /// `tar`, not compressed.
    Tar,
    Zip,
}

/// The largest ratio between a log or a backup and its compressed file. Real ones reach a tenth of it.
const RATIO_MAX: u64 = 250;
/// The unpacked size in bytes that is always allowed, even for a very small file.
const UNPACKED_BYTES_FLOOR: u64 = 64 << 20;

/// Returns the largest size to which this many bytes may be unpacked.
pub fn unpacked_bytes_max(compressed_bytes: u64) -> u64 {
    compressed_bytes
        .saturating_mul(RATIO_MAX)
        .max(UNPACKED_BYTES_FLOOR)
}

impl ArchiveFormat {
    /// Detects the format of a file from its first bytes. Six bytes are enough for compressed files.
    pub fn detect(head: &[u8]) -> Option<Self> {
        match head {
            _ if archive::is_gz(head) => Some(Self::Gzip),
            _ if archive::is_xz(head) => Some(Self::OtherCompressor("xz")),
            _ if archive::is_bz2(head) => Some(Self::OtherCompressor("bzip2")),
            _ if archive::is_zst(head) => Some(Self::OtherCompressor("zstd")),
            _ if archive::is_zip(head) => Some(Self::Zip),
            _ if archive::is_tar(head) => Some(Self::Tar),
            _ => None,
        }
    }

    pub fn unpack_command(self) -> &'static str {
        match self {
            Self::Gzip => "gunzip",
            Self::OtherCompressor("bzip2") => "bunzip2",
            Self::OtherCompressor("zstd") => "unzstd",
            Self::OtherCompressor(_) => "xz -d",
            Self::Tar => "tar xf",
            Self::Zip => "unzip",
        }
    }
}
