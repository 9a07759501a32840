//! Reads a snapshot, or the database of a member: its keys, its revision and its members.

use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
    io::{self, ErrorKind, Read, Write},
};

use flate2::write::MultiGzDecoder;
use serde::{Deserialize, Serialize};
use text::digest::{Sha256, hex};
use thiserror::Error;

pub use crate::bolt::is_bolt as is_database;
use crate::{
    bolt::BoltReader,
    kubernetes::{DEFAULT_PREFIX, IDENTITY_PATH, Mark},
    member::ListedMember,
    rows::{Pair, assemble, summarize},
};

/// A good size for the pieces of a file.
pub const PIECE_BYTES: usize = 128 << 10;
/// A snapshot is a database and its SHA-256. The size of a database is a multiple of the sector.
const CHECKSUM_BYTES: usize = 32;
const SECTOR_BYTES: u64 = 512;
const GZIP_FIRST_BYTE: u8 = 0x1f;

/// Each message follows the name of the file.
#[derive(Debug, Clone, PartialEq, Eq, Error, Serialize, Deserialize)]
pub enum ReadError {
    #[error("is no snapshot of etcd, or its beginning is destroyed")]
    NoDatabase,
    #[error("is compressed: unpack it in the same directory ({0})")]
    Packed(String),
    #[error("is DAMAGED: it is cut off after {has} of {needs} pages")]
    CutOff { has: u64, needs: u64 },
    #[error("is DAMAGED: it cannot be unpacked to its end")]
    Unpacking,
    #[error("is DAMAGED: its checksum is wrong or incomplete")]
    Checksum,
    #[error("is DAMAGED: page {0} is unreadable, outdated or used twice")]
    Page(u64),
    #[error("is DAMAGED: the change after revision {0} cannot be read")]
    Change(u64),
    #[error("is DAMAGED: changes after revision {0} are missing")]
    Missing(u64),
    #[error("is DAMAGED: revision {0} does not continue the earlier ones of its key")]
    Sequence(u64),
    #[error("is DAMAGED: it does not say which entries of the log it has")]
    NoIndex,
    #[error("is DAMAGED: one of its leases cannot be read")]
    Lease,
    /// Nothing is known about its contents.
    #[error("cannot be read: {0}")]
    Access(String),
}

/// The last change of a key.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyVersion {
    pub revision: u64,
    /// Two histories can have different values at one revision. A running member lists its keys without this, and the rest.
    pub value_crc: Option<u32>,
    pub value_bytes: u32,
    /// The revision that created the key, and the number of its puts since.
    pub created: u64,
    pub puts: u64,
    /// 0 for none.
    pub lease: u64,
    /// True if its row has numbers that contradict each other.
    pub is_garbled: bool,
}

impl KeyVersion {
    pub fn is_same(self, other: Self) -> bool {
        let is_listed = self.value_crc.is_none() || other.value_crc.is_none();
        self.revision == other.revision
            && (is_listed || (self.value_crc, self.lease) == (other.value_crc, other.lease))
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Database {
    pub revision: u64,
    /// The revision that `--bump-revision` adds to. It is lower if the last changes were compacted away.
    pub last_change: u64,
    /// The history before this revision is gone.
    pub compacted: u64,
    /// The last entry of the raft log that it contains.
    pub applied_index: Option<u64>,
    pub version: Option<String>,
    pub members: Vec<ListedMember>,
    /// The names are those of [`key_name`].
    pub keys: BTreeMap<String, KeyVersion>,
    /// The keys whose last change since the compaction is a deletion. True if the end of a lease may have caused that.
    pub deleted: BTreeMap<String, bool>,
    pub leases: BTreeSet<u64>,
    /// The uid of the namespace `kube-system`, which survives a restore.
    pub kubernetes_uid: Option<String>,
    /// The names of the keys that the API server needs to decrypt its objects.
    pub encryption_keys: BTreeSet<String>,
    /// By key. A running member lists its keys without them.
    #[serde(default)]
    pub marks: BTreeMap<String, Mark>,
    pub bytes: u64,
    /// Of the file as it is, also if it is compressed.
    pub sha256: String,
    pub has_checksum: bool,
    #[serde(default)]
    pub has_auth: bool,
    /// It grows with each change of a user or a role.
    #[serde(default)]
    pub auth_revision: u64,
    #[serde(default)]
    pub has_alarm: bool,
}

impl Database {
    pub fn read(mut file: impl Read) -> Result<Self, ReadError> {
        let (mut reader, mut piece) = (DatabaseReader::default(), vec![0; PIECE_BYTES]);
        loop {
            match file.read(&mut piece) {
                Ok(0) => return reader.finish(),
                Ok(len) => reader.feed(piece.split_at(len).0)?,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(ReadError::Access(error.to_string())),
            }
        }
    }

    /// The API server's `--etcd-prefix`. Of several clusters in one etcd, only that with the default counts.
    pub fn kubernetes_prefix(&self) -> Option<&str> {
        if self
            .keys
            .contains_key(&[DEFAULT_PREFIX, IDENTITY_PATH].concat())
        {
            return Some(DEFAULT_PREFIX);
        }
        let mut prefixes = self
            .keys
            .keys()
            .filter_map(|key| key.strip_suffix(IDENTITY_PATH));
        prefixes.next().filter(|_| prefixes.next().is_none())
    }

    /// The key of the namespace `kube-system`.
    pub fn identity_key(&self) -> Option<String> {
        Some([self.kubernetes_prefix()?, IDENTITY_PATH].concat())
    }

    /// The namespaces that were being deleted.
    pub fn terminating(&self) -> BTreeSet<&str> {
        let marked = self
            .marks
            .iter()
            .filter(|(_, mark)| **mark == Mark::Terminating);
        marked
            .filter_map(|(key, _)| key.rsplit('/').next())
            .collect()
    }

    /// True if no controller creates this object again, although it does so for others of its kind.
    pub fn is_hand_made(&self, key: &str) -> bool {
        match key.split_once("/services/endpoints/") {
            Some((prefix, name)) => {
                self.marks.get(&format!("{prefix}/services/specs/{name}"))
                    == Some(&Mark::NoSelector)
            }
            None => self.marks.get(key) == Some(&Mark::NoOwner),
        }
    }

    /// True if the later data can have come from this by changes alone.
    pub fn leads_to(&self, later: &Self) -> bool {
        let mut unchanged = later
            .keys
            .iter()
            .filter(|(_, version)| version.revision <= self.revision);
        self.revision <= later.revision
            && unchanged
                .all(|(key, version)| self.keys.get(key).is_some_and(|own| own.is_same(*version)))
    }
}

/// Returns a key as a text that a terminal can show. Different keys have different texts.
pub fn key_name(key: &[u8]) -> String {
    let is_plain = |char: char| {
        char != '\\' && !char.is_control() && (char.is_ascii() || !text::clean::is_hidden(char))
    };
    match str::from_utf8(key) {
        Ok(name) if name.chars().all(is_plain) => name.to_owned(),
        _ => key.escape_ascii().to_string(),
    }
}

/// The checksum by which values are compared.
pub fn value_crc(value: &[u8]) -> u32 {
    crc32c::crc32c(value)
}

/// The reverse of [`key_name`].
pub(crate) fn key_bytes(name: &str) -> Cow<'_, [u8]> {
    if !name.contains('\\') {
        return name.as_bytes().into();
    }
    let (mut key, mut rest) = (Vec::new(), name.as_bytes());
    while let Some(byte) = rest.split_off_first() {
        let escaped = (*byte == b'\\').then(|| rest.split_off_first()).flatten();
        key.push(match escaped {
            None => *byte,
            Some(b't') => b'\t',
            Some(b'r') => b'\r',
            Some(b'n') => b'\n',
            Some(b'x') => (rest.split_off(..2))
                .and_then(|digits| u8::from_str_radix(str::from_utf8(digits).ok()?, 16).ok())
                .unwrap_or(0),
            Some(other) => *other,
        });
    }
    key.into()
}

/// Reads a file that arrives in pieces of any size, also one that gzip has compressed.
#[derive(Default)]
pub struct DatabaseReader {
    plain: PlainReader,
    /// With the digest of the compressed bytes.
    packed: Option<(MultiGzDecoder<PlainReader>, Sha256)>,
}

impl DatabaseReader {
    pub fn is_packed(&self) -> bool {
        self.packed.is_some()
    }

    pub fn feed(&mut self, piece: &[u8]) -> Result<(), ReadError> {
        // A database begins with 0.
        if self.plain.bytes == 0 && !self.is_packed() && piece.first() == Some(&GZIP_FIRST_BYTE) {
            self.packed = Some((MultiGzDecoder::new(PlainReader::default()), Sha256::new()));
        }
        let Some((decoder, digest)) = &mut self.packed else {
            return self.plain.feed(piece);
        };
        digest.update(piece);
        decoder.write_all(piece).map_err(unpacking_error)
    }

    pub fn finish(self) -> Result<Database, ReadError> {
        let Some((decoder, digest)) = self.packed else {
            return self.plain.finish();
        };
        Ok(Database {
            sha256: digest.hex(),
            ..decoder.finish().map_err(unpacking_error)?.finish()?
        })
    }
}

fn unpacking_error(error: io::Error) -> ReadError {
    error.downcast().unwrap_or(ReadError::Unpacking)
}

/// Takes the output of gzip. An archive in it is unpacked to its end, so that a damaged one is not taken for sound.
impl Write for PlainReader {
    fn write(&mut self, piece: &[u8]) -> io::Result<usize> {
        if self.archive.is_none() {
            match self.feed(piece) {
                Err(error @ ReadError::Packed(_)) => self.archive = Some(error),
                other => other.map_err(io::Error::other)?,
            }
        }
        Ok(piece.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

struct PlainReader {
    pages: BoltReader<Pair>,
    bytes: u64,
    digest: Sha256,
    /// The last bytes, which are not in the digest yet.
    tail: Vec<u8>,
    /// The result, if the bytes are an archive instead of a database.
    archive: Option<ReadError>,
}

impl Default for PlainReader {
    fn default() -> Self {
        Self {
            pages: BoltReader::new(|key, value, _| summarize(key, value)),
            bytes: 0,
            digest: Sha256::new(),
            tail: Vec::new(),
            archive: None,
        }
    }
}

impl PlainReader {
    fn feed(&mut self, piece: &[u8]) -> Result<(), ReadError> {
        self.bytes += piece.len() as u64;
        self.tail.extend_from_slice(piece);
        let before_tail = self.tail.len().saturating_sub(CHECKSUM_BYTES);
        self.digest
            .update(self.tail.drain(..before_tail).as_slice());
        self.pages.feed(piece)
    }

    fn finish(mut self) -> Result<Database, ReadError> {
        if let Some(error) = self.archive {
            return Err(error);
        }
        let pages = self.pages.finish()?;
        let buckets = pages.buckets()?;
        let has_checksum = !self.bytes.is_multiple_of(SECTOR_BYTES);
        if has_checksum && self.digest.hex() != hex(&self.tail) {
            return Err(ReadError::Checksum);
        }
        self.digest.update(&self.tail);
        let (database, fault) = assemble(buckets);
        let database = Database {
            bytes: self.bytes,
            sha256: self.digest.hex(),
            has_checksum,
            ..database
        };
        fault.map_or(Ok(database), Err)
    }
}
