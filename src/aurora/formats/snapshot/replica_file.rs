//! Recognizes files of a replicated log. People mistake them for backups, because they are in the same place and as
//! large.

/// The last bytes of a LevelDB table.
const TABLE_END: [u8; 8] = [0x57, 0xfb, 0x80, 0x8b, 0x24, 0x75, 0x47, 0xdb];
/// Digits of a position, which is the key of an entry.
const KEY_DIGITS: usize = 10;
/// Bytes in which the first key of a table begins.
const FIRST_KEY_OFFSET_MAX: usize = 24;
/// The length of the header of each record: a checksum, a length, and whether it is complete.
const RECORD_HEAD: usize = 7;

/// The first bytes of a snapshot: the field with its time.
const SNAPSHOT_START: [u8; 3] = [10, 0, 1];

/// Describes a file of a replicated log, and names the command that reads it.
macro_rules! description {
    ($what:literal) => {
        concat!(
            "it is ",
            $what,
            " of a replicated log: run `firstlight log inspect` on its directory"
        )
    };
}

/// Describes the file that begins with these bytes, if it belongs to a replicated log.
pub fn describe_replica_file_by_head(head: &[u8]) -> Option<&'static str> {
    if head.starts_with(&SNAPSHOT_START) {
        return None;
    }
    let record = head.get(RECORD_HEAD..).unwrap_or_default();
    let is_record = head
        .get(RECORD_HEAD - 1)
        .is_some_and(|kind| (1..=4).contains(kind));
    if head.starts_with(b"MANIFEST-") {
        Some(description!("the file CURRENT"))
    } else if is_record && record.starts_with(b"\x01\x1aleveldb.") {
        Some(description!("a manifest"))
    } else if is_record
        && matches!(record.get(12..14), Some([0 | 1, key]) if usize::from(*key) == KEY_DIGITS)
    {
        // A batch begins with its number and a count.
        record
            .get(14..)
            .is_some_and(is_key)
            .then_some(description!("the newest part"))
    } else {
        (0..FIRST_KEY_OFFSET_MAX)
            .any(|offset| is_first_entry(head, offset))
            .then_some(TABLE_DESCRIPTION)
    }
}

/// Describes the file that ends with these bytes, if it belongs to a replicated log. A compressed table can only be
/// recognized by its end.
pub fn describe_replica_file_by_tail(tail: &[u8]) -> Option<&'static str> {
    tail.ends_with(&TABLE_END).then_some(TABLE_DESCRIPTION)
}

const TABLE_DESCRIPTION: &str = description!("a table");

/// Returns whether the first entry of a table begins here. It has nothing in common with the one before it, and its
/// key ends with eight bytes of LevelDB's own.
fn is_first_entry(head: &[u8], offset: usize) -> bool {
    matches!(head.get(offset..offset + 2), Some([0, length]) if usize::from(*length) == KEY_DIGITS + 8)
        && (3..=7).any(|skip| head.get(offset + skip..).is_some_and(is_key))
}

fn is_key(text: &[u8]) -> bool {
    text.get(..KEY_DIGITS)
        .is_some_and(|key| key.iter().all(u8::is_ascii_digit))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_of_replica_file_is_recognized() {
        for (head, expected) in [
            (b"MANIFEST-000006\n".as_slice(), "CURRENT"),
            (
                b"V\xf9\xb8\xf8\x1c\0\x01\x01\x1aleveldb.BytewiseComparator",
                "a manifest",
            ),
            (
                b"\x01\x02\x03\x04\x40\0\x01\x05\0\0\0\0\0\0\0\x01\0\0\0\x01\x0a0000000097\x10",
                "the newest part",
            ),
            (b"\0\x12\x080000000000\x01\x01\0\0\0\0\0\0", "a table"),
            (b"\0\x12\x93\x1a0000000097\x01\x01\0\0\0\0\0\0", "a table"),
            // After snappy's length and tag.
            (
                b"\x9e\x20\xf0\x3c\0\x12\x93\x1a0000000097\x01\x01\0\0\0\0\0\0",
                "a table",
            ),
        ] {
            assert!(
                describe_replica_file_by_head(head)
                    .is_some_and(|description| description.contains(expected)),
                "{expected}: {:?}",
                describe_replica_file_by_head(head)
            );
        }
        for other in [
            b"".as_slice(),
            b"\0",
            b"\x0a\0\x01\0\0\x01\x12\x080000000000",
            b"\x0e\0\x04\x0c\0\0\0\0\0",
            &[0; 64],
            &[1; 64],
        ] {
            assert_eq!(describe_replica_file_by_head(other), None);
        }
        assert!(describe_replica_file_by_tail(b"...\x57\xfb\x80\x8b\x24\x75\x47\xdb").is_some());
        assert_eq!(describe_replica_file_by_tail(b"\0"), None);
    }
}
