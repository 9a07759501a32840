//! Recognizes compressed files and archives by their first bytes.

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

/// Position and value of the bytes that identify each format.
const MAGIC_BYTES: [(usize, &[u8], ArchiveFormat); 6] = [
    (0, b"\x1f\x8b", ArchiveFormat::Gzip),
    (0, b"\xfd7zXZ\0", ArchiveFormat::OtherCompressor("xz")),
    (0, b"BZh", ArchiveFormat::OtherCompressor("bzip2")),
    (
        0,
        b"\x28\xb5\x2f\xfd",
        ArchiveFormat::OtherCompressor("zstd"),
    ),
    (0, b"PK\x03\x04", ArchiveFormat::Zip),
    (257, b"ustar", ArchiveFormat::Tar),
];

impl ArchiveFormat {
    /// Detects the format of a file from its first bytes. Six bytes are enough for compressed files.
    pub fn detect(head: &[u8]) -> Option<Self> {
        MAGIC_BYTES
            .into_iter()
            .find(|(offset, magic, _)| {
                head.get(*offset..)
                    .is_some_and(|rest| rest.starts_with(magic))
            })
            .map(|(.., format)| format)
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
