//! The copy of Firstlight that is sent to hosts: selects the file, compresses it, and finds the machines that
//! can run it.

use std::{
    fs::File,
    io::{Read, Write as _},
    path::{Path, PathBuf},
};

use flate2::{Compression, write::GzEncoder};
use runbook::inventory::HelperSource;
use text::digest::Sha256;
use tokio::sync::OnceCell;

/// First argument that makes the program answer a request on a host.
pub const HELPER_COMMAND: &str = "__answer";

/// Number of bytes at the beginning of a program file with its machine type and its segments.
const ELF_HEADER_BYTES: u64 = 4096;
/// Maximum size of the program; a static build has some ten million bytes.
const BYTES_MAX: u64 = 512 * 1024 * 1024;
/// Size of one read.
const READ_BYTES: usize = 256 * 1024;

/// The program file of an inventory. It is read when a host first needs it.
pub struct HelperBinary {
    path: PathBuf,
    /// A program that needs shared libraries is not sent.
    only_static: bool,
    compressed: OnceCell<Result<Option<CompressedBinary>, String>>,
}

/// The compressed program.
pub struct CompressedBinary {
    /// SHA-256 of the program file, in hex.
    pub sha256: String,
    /// Uncompressed size.
    pub len: u64,
    /// The type of machine that can run it, as printed by `uname -m`; none if unknown.
    pub machine: Option<&'static str>,
    /// The program file, compressed with gzip.
    pub gzip: Vec<u8>,
}

impl HelperBinary {
    /// Returns the program that the inventory's setting `ssh.helper` selects.
    pub fn from_setting(helper: &HelperSource, current_exe: &Path) -> Option<Self> {
        let (path, only_static) = match helper {
            HelperSource::Bring => (current_exe.to_path_buf(), true),
            HelperSource::Never => return None,
            HelperSource::At(path) => (PathBuf::from(path), false),
        };
        Some(Self {
            path,
            only_static,
            compressed: OnceCell::new(),
        })
    }

    /// Compresses the file once; `None` if it must not be sent.
    pub async fn compressed(&self) -> Result<Option<&CompressedBinary>, String> {
        let packed = self.compressed.get_or_init(|| async {
            let (path, only_static) = (self.path.clone(), self.only_static);
            let packed = tokio::task::spawn_blocking(move || compress(&path, only_static)).await;
            packed.unwrap_or_else(|error| Err(error.to_string()))
        });
        packed
            .await
            .as_ref()
            .map(Option::as_ref)
            .map_err(Clone::clone)
    }
}

fn compress(path: &Path, only_static: bool) -> Result<Option<CompressedBinary>, String> {
    let describe_error = |error: std::io::Error| format!("{}: {error}", path.display());
    let mut file = File::open(path).map_err(describe_error)?;
    let metadata = file.metadata().map_err(describe_error)?;
    if !metadata.is_file() || metadata.len() > BYTES_MAX {
        return Err(format!(
            "{}: not a file, or larger than {BYTES_MAX} bytes",
            path.display()
        ));
    }
    let mut head = Vec::new();
    (&file)
        .take(ELF_HEADER_BYTES)
        .read_to_end(&mut head)
        .map_err(describe_error)?;
    let program = ElfHeader::parse(&head);
    if only_static && !program.as_ref().is_some_and(|program| program.is_static) {
        return Ok(None);
    }
    let mut digest = Sha256::new();
    // The network is faster than a better compression.
    let mut gzip = GzEncoder::new(Vec::new(), Compression::fast());
    let mut bytes = head;
    while !bytes.is_empty() {
        digest.update(&bytes);
        gzip.write_all(&bytes).map_err(describe_error)?;
        bytes.resize(READ_BYTES, 0);
        let count = file.read(&mut bytes).map_err(describe_error)?;
        bytes.truncate(count);
    }
    let gzip = gzip.finish().map_err(describe_error)?;
    let machine = program.and_then(|program| program.machine);
    Ok(Some(CompressedBinary {
        sha256: digest.hex(),
        len: metadata.len(),
        machine,
        gzip,
    }))
}

/// The relevant parts of a 64-bit little-endian ELF file.
#[derive(Debug, PartialEq, Eq)]
struct ElfHeader {
    machine: Option<&'static str>,
    /// Whether it needs no dynamic loader.
    is_static: bool,
}

impl ElfHeader {
    /// Type of the segment that names the loader.
    const PT_INTERP: usize = 3;

    fn parse(head: &[u8]) -> Option<Self> {
        if !head.starts_with(b"\x7fELF\x02\x01") {
            return None;
        }

        let machine = match read_le(head, 18, 2)? {
            62 => Some("x86_64"),
            183 => Some("aarch64"),
            _ => None,
        };
        let (segments, segment_bytes, count) = (
            read_le(head, 32, 8)?,
            read_le(head, 54, 2)?,
            read_le(head, 56, 2)?,
        );
        let is_static = (0..count).all(|at| {
            let kind = segments
                .checked_add(at * segment_bytes)
                .and_then(|at| read_le(head, at, 4));
            kind.is_some_and(|kind| kind != Self::PT_INTERP)
        });
        Some(Self { machine, is_static })
    }
}

/// Reads a little-endian number of `len` bytes.
fn read_le(head: &[u8], at: usize, len: usize) -> Option<usize> {
    let bytes = head.get(at..)?.get(..len)?;
    bytes.iter().rev().try_fold(0_usize, |number, byte| {
        Some(number.checked_mul(256)? + usize::from(*byte))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a header with segments of these types.
    fn elf(machine: u8, segments: &[u8]) -> Vec<u8> {
        let mut head = vec![0; 64 + segments.len() * 56];
        head[..6].copy_from_slice(b"\x7fELF\x02\x01");
        (head[18], head[32], head[54], head[56]) =
            (machine, 64, 56, u8::try_from(segments.len()).unwrap());
        segments
            .iter()
            .enumerate()
            .for_each(|(at, kind)| head[64 + at * 56] = *kind);
        head
    }

    #[test]
    fn the_elf_header_gives_architecture_and_static_linking() {
        let program = |machine, is_static| Some(ElfHeader { machine, is_static });
        assert_eq!(
            ElfHeader::parse(&elf(62, &[6, 1, 1])),
            program(Some("x86_64"), true)
        );
        assert_eq!(
            ElfHeader::parse(&elf(183, &[6, 3, 1])),
            program(Some("aarch64"), false)
        );
        assert_eq!(ElfHeader::parse(&elf(8, &[1])), program(None, true));
        // A program that cannot be read completely does not count as static.
        assert_eq!(
            ElfHeader::parse(&elf(62, &[1, 1])[..100]),
            program(Some("x86_64"), false)
        );
        assert_eq!(ElfHeader::parse(b"#!/bin/sh\n"), None);
    }

    #[tokio::test]
    async fn the_compressed_binary_unpacks_to_the_original() {
        let dir = tempfile::TempDir::new().unwrap();
        let (path, text) = (dir.path().join("firstlight"), "#!/bin/sh\n".repeat(100_000));
        std::fs::write(&path, &text).unwrap();
        let binary = HelperBinary::from_setting(
            &HelperSource::At(path.display().to_string()),
            Path::new("/none"),
        )
        .unwrap();
        let packed = binary.compressed().await.unwrap().unwrap();
        let mut unpacked = String::new();
        flate2::read::GzDecoder::new(packed.gzip.as_slice())
            .read_to_string(&mut unpacked)
            .unwrap();
        assert!(unpacked == text && packed.sha256 == text::digest::sha256_hex(&text));
        // The running binary is sent only if it is static.
        assert!(
            HelperBinary::from_setting(&HelperSource::Bring, &path)
                .unwrap()
                .compressed()
                .await
                .unwrap()
                .is_none()
        );
        assert!(HelperBinary::from_setting(&HelperSource::Never, &path).is_none());
    }
}
