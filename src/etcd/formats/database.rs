//! Reads a snapshot, or the database of a member: its keys, its revision and its members.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    io::{self, ErrorKind, Read, Write},
};

use flate2::write::MultiGzDecoder;
use serde::{Deserialize, Serialize};
use text::digest::{Sha256, hex};
use thiserror::Error;

pub use crate::bolt::is_bolt as is_database;
use crate::{
    bolt::BoltReader,
    kubernetes::{self, DEFAULT_PREFIX, IDENTITY_PATH, Mark},
    member::ListedMember,
    protobuf::Message,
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
    #[error("is DAMAGED: page {0} cannot be read")]
    Page(u64),
    #[error("is DAMAGED: the change after revision {0} cannot be read")]
    Change(u64),
    /// Nothing is known about its contents.
    #[error("cannot be read: {0}")]
    Access(String),
}

/// The last change of a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyVersion {
    pub revision: u64,
    /// Two histories can have different values at one revision. A running member lists its keys without this.
    pub value_crc: Option<u32>,
}

impl KeyVersion {
    pub fn is_same(self, other: Self) -> bool {
        self.revision == other.revision
            && self
                .value_crc
                .zip(other.value_crc)
                .is_none_or(|(one, two)| one == two)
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

/// What is kept of a pair. Its bucket is not known yet.
#[derive(Clone)]
pub(crate) enum Pair {
    Change(Change),
    Member(Box<ListedMember>),
    AppliedIndex(u64),
    Compacted(u64),
    Version(String),
    HasAuth(bool),
    AuthRevision(u64),
    Other,
}

#[derive(Clone)]
pub(crate) struct Change {
    /// The revision, and the place within its transaction.
    pub at: (u64, u64),
    key: String,
    /// `None` if it deletes the key.
    pub value_crc: Option<u32>,
    encryption_key: Option<Box<str>>,
    kubernetes_uid: Option<Box<str>>,
    mark: Option<Mark>,
}

pub(crate) fn summarize(key: &[u8], value: &[u8]) -> Pair {
    let pair = match key {
        b"consistent_index" => big_endian(value).map(Pair::AppliedIndex),
        b"finishedCompactRev" | b"scheduledCompactRev" => big_endian(value).map(Pair::Compacted),
        b"clusterVersion" => Some(Pair::Version(key_name(value))),
        b"authEnabled" => Some(Pair::HasAuth(value != [0])),
        b"authRevision" => big_endian(value).map(Pair::AuthRevision),
        _ if value.starts_with(b"{") => serde_json::from_slice(value).ok().map(Pair::Member),
        _ => parse_change(key, value).map(Pair::Change),
    };
    pair.unwrap_or(Pair::Other)
}

fn parse_change(row: &[u8], message: &[u8]) -> Option<Change> {
    let sub = row.get(8..)?.strip_prefix(b"_")?;
    let is_deletion = match sub.get(8..)? {
        b"" => false,
        b"t" => true,
        _ => return None,
    };
    let message = Message::parse(message)?;
    let (key, value) = (key_name(message.bytes(1)), message.bytes(5));
    let uid = key.ends_with(IDENTITY_PATH).then(|| kubernetes::uid(value));
    Some(Change {
        mark: Mark::of(&key, value),
        at: (big_endian(row)?, big_endian(sub)?),
        key,
        value_crc: (!is_deletion).then(|| crc32c::crc32c(value)),
        encryption_key: kubernetes::encryption_key(value).map(Into::into),
        kubernetes_uid: uid.flatten().map(Into::into),
    })
}

/// etcd's numbers are signed, and never negative.
fn big_endian(bytes: &[u8]) -> Option<u64> {
    i64::from_be_bytes(*bytes.first_chunk()?).try_into().ok()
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
            pages: BoltReader::new(summarize),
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
        let buckets = self.pages.finish()?;
        let has_checksum = !self.bytes.is_multiple_of(SECTOR_BYTES);
        if has_checksum && self.digest.hex() != hex(&self.tail) {
            return Err(ReadError::Checksum);
        }
        self.digest.update(&self.tail);
        Ok(Database {
            bytes: self.bytes,
            sha256: self.digest.hex(),
            has_checksum,
            ..assemble(buckets)?
        })
    }
}

/// Takes the pairs of each bucket, by its name.
pub(crate) fn assemble(mut buckets: HashMap<Vec<u8>, Vec<Pair>>) -> Result<Database, ReadError> {
    let mut take = |name: &str| buckets.remove(name.as_bytes()).unwrap_or_default();
    let mut database = Database {
        has_alarm: !take("alarm").is_empty(),
        ..Database::default()
    };
    for pair in ["meta", "members", "cluster", "auth"]
        .map(&mut take)
        .concat()
    {
        match pair {
            Pair::Member(member) => database.members.push(*member),
            Pair::AppliedIndex(index) => database.applied_index = Some(index),
            Pair::Compacted(revision) => database.compacted = database.compacted.max(revision),
            Pair::Version(version) => database.version = Some(version),
            Pair::HasAuth(has_auth) => database.has_auth = has_auth,
            Pair::AuthRevision(revision) => database.auth_revision = revision,
            Pair::Change(_) | Pair::Other => {}
        }
    }
    database
        .members
        .sort_by(|one, other| one.name.cmp(&other.name));
    // A member that never joined a cluster has no such bucket.
    apply(&mut database, take("key"))?;
    Ok(database)
}

fn apply(database: &mut Database, rows: Vec<Pair>) -> Result<(), ReadError> {
    let (mut changes, mut last) = (Vec::with_capacity(rows.len()), (0, 0));
    for row in rows {
        match row {
            Pair::Change(change) if change.at > last => {
                last = change.at;
                changes.push(change);
            }
            _ => return Err(ReadError::Change(last.0)),
        }
    }
    (database.last_change, database.revision) = (last.0, last.0.max(database.compacted));
    changes.sort_unstable_by(|one, other| (&one.key, other.at).cmp(&(&other.key, one.at)));
    changes.dedup_by(|older, newer| older.key == newer.key);
    // `--bump-revision` leaves a change without a key.
    changes.retain(|change| change.value_crc.is_some() && !change.key.is_empty());
    let mut uids = BTreeMap::new();
    for change in &mut changes {
        uids.extend(
            change
                .kubernetes_uid
                .take()
                .map(|uid| (change.key.clone(), uid)),
        );
        database
            .marks
            .extend(change.mark.map(|mark| (change.key.clone(), mark)));
    }
    database.encryption_keys = changes
        .iter_mut()
        .filter_map(|change| change.encryption_key.take())
        .map(Into::into)
        .collect();
    let versions = changes.into_iter().map(|change| {
        (
            change.key,
            KeyVersion {
                revision: change.at.0,
                value_crc: change.value_crc,
            },
        )
    });
    database.keys = versions.collect();
    database.kubernetes_uid = database
        .identity_key()
        .and_then(|key| uids.remove(&key))
        .map(Into::into);
    Ok(())
}
