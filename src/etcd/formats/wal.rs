//! Checks a file of etcd's write-ahead log, as a member does when it starts.

use crate::protobuf::Message;

const METADATA: u64 = 1;
/// The first record of a file. It has the checksum of the files before.
const CHECKSUM: u64 = 4;
const RECORD_BYTES_MAX: usize = 256 << 20;
const SECTOR_BYTES: usize = 512;

/// Reads a file that arrives in pieces of any size.
#[derive(Default)]
pub struct WalReader {
    /// The bytes from `offset` on.
    window: Vec<u8>,
    offset: usize,
    crc: u32,
    cluster_id: Option<u64>,
    is_damaged: bool,
}

impl WalReader {
    /// Returns false if the rest of the file is not needed.
    pub fn feed(&mut self, piece: &[u8]) -> bool {
        self.window.extend_from_slice(piece);
        let mut rest = self.window.as_slice();
        while let Some((frame, after)) = rest.split_first_chunk::<8>() {
            let frame = u64::from_le_bytes(*frame);
            let (len, padding) = ((frame << 8 >> 8) as usize, (frame >> 56 & 7) as usize);
            // etcd fills a new file with zeros.
            if frame == 0 || len > RECORD_BYTES_MAX {
                self.is_damaged = frame != 0;
                return false;
            }
            let Some((padded, after)) = after.split_at_checked(len + padding) else {
                break;
            };
            let record = Message::parse(padded.split_at(len).0).filter(|record| {
                record.number(1) == CHECKSUM
                    || record.number(2)
                        == u64::from(crc32c::crc32c_append(self.crc, record.bytes(3)))
            });
            let Some(record) = record else {
                self.is_damaged = !is_torn(padded, self.offset + 8);
                return false;
            };
            self.crc = record.number(2) as u32;
            if record.number(1) == METADATA {
                self.cluster_id =
                    Message::parse(record.bytes(3)).map(|metadata| metadata.number(2));
            }
            self.offset += 8 + padded.len();
            rest = after;
        }
        let used = self.window.len() - rest.len();
        self.window.drain(..used);
        true
    }

    /// Returns the id of the cluster, or else the offset of the damage.
    pub fn finish(self) -> Result<u64, usize> {
        self.cluster_id
            .filter(|_| !self.is_damaged)
            .ok_or(self.offset)
    }
}

/// True if a sector of the record was never written. etcd discards such a record when it starts.
fn is_torn(record: &[u8], offset: usize) -> bool {
    let (first, rest) = record.split_at(record.len().min(SECTOR_BYTES - offset % SECTOR_BYTES));
    [first]
        .into_iter()
        .chain(rest.chunks(SECTOR_BYTES))
        .any(|part| part.iter().all(|byte| *byte == 0))
}

/// Returns the index of the raft log in a name such as `TERM-INDEX.snap`, `INDEX.snap.db` or `NUMBER-INDEX.wal`.
pub fn index_in_name(name: &str, ending: &str) -> Option<u64> {
    u64::from_str_radix(name.strip_suffix(ending)?.rsplit('-').next()?, 16).ok()
}
