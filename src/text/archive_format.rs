//! Recognizes compressed files and archives by their first bytes.

/// The format of a compressed file or an archive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Packed {
    Gzip,
    /// Another program that compresses single files, by its name.
    By(&'static str),
    /// `tar`, not compressed.
    Tar,
    Zip,
}

/// Position and value of the bytes that identify each format.
const SIGNS: [(usize, &[u8], Packed); 6] = [
    (0, b"\x1f\x8b", Packed::Gzip),
    (0, b"\xfd7zXZ\0", Packed::By("xz")),
    (0, b"BZh", Packed::By("bzip2")),
    (0, b"\x28\xb5\x2f\xfd", Packed::By("zstd")),
    (0, b"PK\x03\x04", Packed::Zip),
    (257, b"ustar", Packed::Tar),
];

impl Packed {
    /// Detects the format of a file from its first bytes. Six bytes are enough for compressed files.
    pub fn told(head: &[u8]) -> Option<Self> {
        SIGNS
            .into_iter()
            .find(|(offset, magic, _)| {
                head.get(*offset..)
                    .is_some_and(|rest| rest.starts_with(magic))
            })
            .map(|(.., format)| format)
    }

    pub fn unpack(self) -> &'static str {
        match self {
            Self::Gzip => "gunzip",
            Self::By("bzip2") => "bunzip2",
            Self::By("zstd") => "unzstd",
            Self::By(_) => "xz -d",
            Self::Tar => "tar xf",
            Self::Zip => "unzip",
        }
    }
}
