//! Tests with constructed directories, for rules that no recorded directory shows.

use std::collections::BTreeMap;

use super::encode::{Memtable, encode_batch, encode_log_record, encode_manifest, encode_table};
use super::manifest::TableMeta;
use super::table::{MAGIC, crc_masked};
use super::{LevelDbVersion, wal};
use crate::replog::{
    ActionKind, ComparedReplica, FindingSeverity, LogAction, METADATA_KEY, MemoryDir, PositionSpan,
    ReplicaGroup, ReplicaInspection, VotingStatus, compare, encode_action, encode_key,
    encode_metadata, inspect_as, record::put_varint,
};
use aurora::log_entry::{LogEntry, Transaction, split_into_frames};

fn nop(position: u64, tombstone: bool, learned: bool) -> Vec<u8> {
    let mut action = LogAction::learned(position, 1, ActionKind::Nop { tombstone });
    action.learned = Some(learned);
    encode_action(&action, &[])
}

fn entry(position: u64, payload: &[u8]) -> Vec<u8> {
    let len = payload.len() as u64;
    encode_action(
        &LogAction::learned(position, 1, ActionKind::Append { len }),
        payload,
    )
}

fn append(position: u64, len: usize) -> Vec<u8> {
    let bytes: Vec<u8> = (0..len).map(|n| (n as u64 ^ position) as u8).collect();
    entry(position, &bytes)
}

fn truncate(position: u64, to: u64) -> Vec<u8> {
    encode_action(
        &LogAction::learned(position, 1, ActionKind::Truncate { to }),
        &[],
    )
}

/// A key, and a value or a deletion.
type Op = (Vec<u8>, Option<Vec<u8>>);
/// A sequence number, a key, and a value or a deletion.
type NumberedEntry<'r> = (u64, &'r [u8], Option<Vec<u8>>);

/// Builds the files of a directory.
#[derive(Default)]
struct DirectoryBuilder {
    files: BTreeMap<String, Vec<u8>>,
    tables: Vec<TableMeta>,
    log_number: u64,
    last_sequence: u64,
}

impl DirectoryBuilder {
    fn new() -> Self {
        Self {
            log_number: 9,
            ..Self::default()
        }
    }

    /// Adds a table with these entries. The manifest lists it only if it has a level.
    fn table(
        &mut self,
        number: u64,
        level: Option<u32>,
        suffix: &str,
        entries: &[NumberedEntry<'_>],
    ) {
        let entries: Memtable = entries
            .iter()
            .map(|(sequence, key, value)| (key.to_vec(), (*sequence, value.clone())))
            .collect();
        let (bytes, smallest, largest) = encode_table(&entries).unwrap();
        let size = bytes.len() as u64;
        self.files.insert(format!("{number:06}.{suffix}"), bytes);
        if let Some(level) = level {
            self.tables.push(TableMeta {
                level,
                number,
                size,
                smallest,
                largest,
            });
        }
    }

    fn wal(&mut self, number: u64, batches: &[(u64, Vec<Op>)]) {
        let mut file = Vec::new();
        for (sequence, ops) in batches {
            let ops: Vec<(&[u8], Option<&[u8]>)> = ops
                .iter()
                .map(|(key, value)| (key.as_slice(), value.as_deref()))
                .collect();
            let record = encode_log_record(file.len() as u64, &encode_batch(*sequence, &ops));
            file.extend(record);
        }
        self.files.insert(format!("{number:06}.log"), file);
    }

    fn files(mut self) -> MemoryDir {
        let bytes = encode_manifest(self.log_number, 100, self.last_sequence, self.tables.iter());
        self.files.insert("MANIFEST-000001".to_owned(), bytes);
        self.files
            .insert("CURRENT".to_owned(), b"MANIFEST-000001\n".to_vec());
        MemoryDir::new("/log", self.files)
    }
}

fn voting() -> Op {
    (
        METADATA_KEY.to_vec(),
        Some(encode_metadata(VotingStatus::Voting, 1)),
    )
}

fn put(position: u64, value: Vec<u8>) -> Op {
    (encode_key(position), Some(value))
}

fn visible_positions(inspection: &ReplicaInspection) -> Vec<u64> {
    inspection
        .actions()
        .iter()
        .map(|at| at.action.position)
        .collect()
}

fn inspect_bundled(files: &MemoryDir) -> ReplicaInspection {
    inspect_as(files, LevelDbVersion::Leveldb119)
}

#[test]
fn records_are_read_across_blocks_and_padding() {
    // These lengths leave every possible remainder at the end of a block, including those too short for a header.
    for tail in 0..24_usize {
        let mut builder = DirectoryBuilder::new();
        let batches: Vec<_> = (1..=6_u64)
            .map(|n| {
                (
                    n,
                    vec![put(
                        n,
                        append(n, if n % 2 == 0 { 70_000 } else { 32_700 - tail }),
                    )],
                )
            })
            .chain([(7, vec![voting()])])
            .collect();
        builder.wal(9, &batches);
        let mut files = builder.files();
        // Append space that was reserved but never written.
        files.get_mut("000009.log").unwrap().extend(vec![0; 40_000]);
        let inspection = inspect_bundled(&files);
        assert_eq!(visible_positions(&inspection), [1, 2, 3, 4, 5, 6], "{tail}");
        assert_eq!(inspection.mesos_view.status, Some(VotingStatus::Voting));
        assert!(
            inspection
                .worst_severity()
                .is_none_or(|worst| worst < FindingSeverity::Damage),
            "{:?}",
            inspection.findings
        );
        for at in inspection.actions() {
            assert!(inspection.payload(&files, at).is_some());
        }
    }
}

#[test]
fn a_bad_byte_hides_the_rest_of_its_block_which_is_salvaged() {
    let mut builder = DirectoryBuilder::new();
    let batches: Vec<_> = [(1, vec![voting()])]
        .into_iter()
        .chain((2..=200).map(|n| (n, vec![put(n, append(n, 500))])))
        .collect();
    builder.wal(9, &batches);
    let mut files = builder.files();
    let log = files.get_mut("000009.log").unwrap();
    let at = log
        .windows(10)
        .position(|bytes| bytes == encode_key(10))
        .unwrap();
    log[at + 40] ^= 1;
    let inspection = inspect_bundled(&files);
    let lost = inspection.finding("wal-corrupt").unwrap();
    assert_eq!(
        lost.positions.first().map(|span| span.first),
        Some(10),
        "{lost:?}"
    );
    let last = lost.positions[0].last;
    assert!(
        last > 50
            && !visible_positions(&inspection).contains(&11)
            && visible_positions(&inspection).contains(&(last + 2))
    );
    // All but the changed record can be read from the file.
    let hidden = &inspection.salvage.hidden_spans;
    assert_eq!(
        hidden.first().map(|span| span.first),
        Some(11),
        "{hidden:?}"
    );
}

/// After a crash, a file system may return zeros for the last write. The library skips them.
#[test]
fn zeros_in_place_of_records_are_reported() {
    let mut builder = DirectoryBuilder::new();
    let batches: Vec<_> = [(1, vec![voting()])]
        .into_iter()
        .chain((2..=200).map(|n| (n, vec![put(n, append(n, 500))])))
        .collect();
    builder.wal(9, &batches);
    let found = |files: &MemoryDir, code: &str| {
        let inspection = inspect_bundled(files);
        let finding = inspection.finding(code).cloned();
        (
            finding.unwrap(),
            visible_positions(&inspection).last().copied(),
        )
    };
    let complete = builder.files();
    let mut tail = complete.clone();
    let log = tail.get_mut("000009.log").unwrap();
    let len = log.len();
    log[40_000..].fill(0);
    // The record in which the zeros begin has a wrong checksum, so its block is lost. Only zeros follow.
    let (finding, last) = found(&tail, "wal-torn");
    assert_eq!(
        (finding.severity, finding.offset),
        (FindingSeverity::Warning, Some(65_536))
    );
    assert!(
        last < Some(80)
            && found(&tail, "wal-corrupt")
                .0
                .offset
                .is_some_and(|at| at <= 40_000),
        "{last:?}"
    );
    // Zero the entire file, which also contains the status.
    tail.get_mut("000009.log").unwrap().fill(0);
    let (finding, last) = found(&tail, "wal-torn");
    assert_eq!((finding.offset, last), (Some(0), None));
    assert!(
        finding
            .message
            .starts_with(&format!("{len} bytes of zeros")),
        "{finding:?}"
    );
    // An old replica reserves space in advance, and was only killed.
    assert!(!inspect_as(&tail, LevelDbVersion::Leveldb14).has_finding("wal-torn"));
    let mut middle = complete;
    middle.get_mut("000009.log").unwrap()[32_768..65_536].fill(0);
    let (finding, last) = found(&middle, "wal-zeros");
    assert_eq!(finding.severity, FindingSeverity::Damage);
    assert_eq!((finding.offset, last), (Some(32_768), Some(200)));
}

/// A replica answers with a blank for a position that it has truncated, and the other replica learns this blank.
#[test]
fn replicas_may_differ_at_truncated_positions() {
    let made = |early: &dyn Fn(u64) -> Vec<u8>| {
        let mut builder = DirectoryBuilder::new();
        let values = (1..6)
            .map(|n| (n, early(n)))
            .chain((6..11).map(|n| (n, append(n, 50))))
            .chain([(11, truncate(11, 8))]);
        let batches = values.map(|(n, value)| (n + 1, vec![put(n, value)]));
        builder.wal(
            9,
            &[(1, vec![voting()])]
                .into_iter()
                .chain(batches)
                .collect::<Vec<_>>(),
        );
        inspect_bundled(&builder.files())
    };
    let (written, blank) = (made(&|n| append(n, 50)), made(&|n| nop(n, n > 3, true)));
    let differing = |one: &ReplicaInspection, other: &ReplicaInspection| {
        let replica = |name, inspection| ComparedReplica {
            name,
            inspection: Some(inspection),
        };
        compare(
            &[replica("a", one), replica("b", other)],
            ReplicaGroup::default(),
        )
        .different
    };
    assert_eq!(differing(&written, &blank), []);
    // Without the truncation, the logs conflict.
    let longer = |value: Vec<u8>| {
        let mut builder = DirectoryBuilder::new();
        builder.wal(9, &[(1, vec![voting()]), (2, vec![put(1, value)])]);
        inspect_bundled(&builder.files())
    };
    assert_eq!(
        differing(&longer(append(1, 50)), &longer(nop(1, false, true))),
        [PositionSpan { first: 1, last: 1 }]
    );
}

/// A killed flush or compaction leaves a table in any state. No manifest lists that table, and no data is lost.
#[test]
fn an_unfinished_table_does_not_count_as_damage() {
    let made = |unfinished: Option<Vec<u8>>| {
        let mut builder = DirectoryBuilder::new();
        let (key, value) = voting();
        builder.table(
            3,
            Some(1),
            "ldb",
            &[
                (1, &key, value),
                (2, &encode_key(1), Some(append(1, 5_000))),
            ],
        );
        builder.last_sequence = 2;
        builder.wal(
            9,
            &(3..=60)
                .map(|n| (n, vec![put(n - 1, append(n - 1, 500))]))
                .collect::<Vec<_>>(),
        );
        builder
            .files
            .extend(unfinished.map(|bytes| ("000011.ldb".to_owned(), bytes)));
        builder.files()
    };
    let mut flushed = DirectoryBuilder::new();
    let values: Vec<(u64, Vec<u8>)> = (2..60).map(|n| (n, encode_key(n))).collect();
    let entries: Vec<NumberedEntry<'_>> = values
        .iter()
        .map(|(n, key)| (n + 1, key.as_slice(), Some(append(*n, 500))))
        .collect();
    flushed.table(11, None, "ldb", &entries);
    let complete = flushed.files.remove("000011.ldb").unwrap();
    let (half, mut torn, mut zeros) = (
        complete[..complete.len() / 2].to_vec(),
        complete.clone(),
        complete.clone(),
    );
    torn[100] ^= 1;
    zeros[4_000..].fill(0);
    for unfinished in [Vec::new(), half, torn, zeros, vec![7; 5_000], complete] {
        let found = inspect_bundled(&made(Some(unfinished)));
        assert_eq!(visible_positions(&found), (1..60).collect::<Vec<_>>());
        assert!(
            found.worst_severity() < Some(FindingSeverity::Damage),
            "{:?}",
            found.findings
        );
        assert_eq!(
            (
                found.salvage.hidden,
                found.has_finding("table-unreferenced")
            ),
            (0, true),
            "{:?}",
            found.findings
        );
    }
}

#[test]
fn tables_are_found_by_manifest_and_file_suffix() {
    let made = |suffix: &str| {
        let mut builder = DirectoryBuilder::new();
        let (key, value) = voting();
        builder.table(
            3,
            Some(1),
            suffix,
            &[
                (1, &key, value),
                (2, &encode_key(1), Some(nop(1, false, true))),
            ],
        );
        builder.table(
            4,
            Some(1),
            "ldb",
            &[(3, &encode_key(2), Some(nop(2, false, true)))],
        );
        builder.table(
            5,
            None,
            "ldb",
            &[(4, &encode_key(3), Some(nop(3, false, true)))],
        );
        builder.last_sequence = 9;
        builder.wal(9, &[]);
        builder
    };
    let mixed = inspect_bundled(&made("sst").files());
    assert_eq!(visible_positions(&mixed), [1, 2]);
    let stray = mixed.finding("table-unreferenced").unwrap();
    assert_eq!(
        (stray.file.as_deref(), stray.positions.as_slice()),
        (
            Some("000005.ldb"),
            [PositionSpan { first: 3, last: 3 }].as_slice()
        )
    );
    assert_eq!(
        mixed.salvage.hidden_spans,
        [PositionSpan { first: 3, last: 3 }]
    );
    // Before 1.5, the library knew only `.sst` and did not notice missing tables.
    let old = inspect_as(&made("sst").files(), LevelDbVersion::Leveldb14);
    assert_eq!(
        (old.mesos_view.status, visible_positions(&old)),
        (Some(VotingStatus::Voting), vec![1])
    );
    let downgraded = inspect_as(&made("ldb").files(), LevelDbVersion::Leveldb14);
    assert_eq!(downgraded.mesos_view.status, Some(VotingStatus::Empty));
    assert!(downgraded.has_finding("positions-lost"));
    // If a number has both suffixes, the newer suffix wins.
    let mut both = made("ldb");
    both.files
        .insert("000004.sst".to_owned(), b"no table".to_vec());
    assert_eq!(visible_positions(&inspect_bundled(&both.files())), [1, 2]);
    let mut missing = made("ldb");
    missing.files.remove("000003.ldb");
    missing.files.remove("000004.ldb");
    let files = missing.files();
    let error = inspect_bundled(&files).mesos_view.error.clone();
    assert_eq!(
        error.as_deref(),
        Some("Corruption: 2 missing files; e.g.: /log/000003.ldb")
    );
    assert!(
        inspect_as(&files, LevelDbVersion::Leveldb14)
            .mesos_view
            .opens
    );
}

#[test]
fn the_manifest_decides_which_logs_are_replayed() {
    let with = |prev: u64| {
        let mut builder = DirectoryBuilder::new();
        builder.wal(7, &[(1, vec![put(1, nop(1, false, true))])]);
        builder.wal(8, &[(2, vec![put(2, nop(2, false, true))])]);
        builder.wal(9, &[(3, vec![put(3, nop(3, false, true)), voting()])]);
        builder.wal(12, &[(5, vec![put(4, nop(4, false, true))])]);
        let mut files = builder.files();
        // Another edit: the previous log's number.
        let current = files.get_mut("MANIFEST-000001").unwrap();
        let edit = encode_log_record(current.len() as u64, &[9, prev as u8]);
        current.extend(edit);
        files
    };
    assert_eq!(visible_positions(&inspect_bundled(&with(0))), [3, 4]);
    assert_eq!(visible_positions(&inspect_bundled(&with(8))), [2, 3, 4]);
    let hidden = inspect_bundled(&with(0)).salvage.hidden_spans.clone();
    assert_eq!(hidden, [PositionSpan { first: 1, last: 2 }]);
}

#[test]
fn newer_entries_hide_older_ones_across_levels() {
    let mut builder = DirectoryBuilder::new();
    let (key, value) = voting();
    builder.table(
        2,
        Some(2),
        "ldb",
        &[
            (1, &key, value),
            (2, &encode_key(1), Some(nop(1, false, true))),
            (3, &encode_key(2), Some(nop(2, false, false))),
            (4, &encode_key(5), Some(nop(5, false, true))),
        ],
    );
    builder.table(
        3,
        Some(0),
        "ldb",
        &[
            (10, &encode_key(2), Some(nop(2, false, true))),
            (11, &encode_key(5), None),
        ],
    );
    builder.table(
        4,
        Some(0),
        "ldb",
        &[
            (12, &encode_key(1), None),
            (13, &encode_key(3), Some(nop(3, false, false))),
        ],
    );
    // Beyond the last sequence that the manifest and the log know: hidden from a reader.
    builder.table(
        5,
        Some(0),
        "ldb",
        &[(99, &encode_key(4), Some(nop(4, false, true)))],
    );
    builder.last_sequence = 13;
    builder.wal(
        9,
        &[(14, vec![put(6, nop(6, false, true)), (encode_key(3), None)])],
    );
    let inspection = inspect_bundled(&builder.files());
    assert_eq!(visible_positions(&inspection), [2, 6]);
    let view = &inspection.mesos_view;
    assert_eq!(
        (view.end, view.holes, view.unlearned),
        (Some(6), Some(5), Some(0))
    );
}

#[test]
fn unusable_manifests_give_the_errors_of_leveldb() {
    let base = DirectoryBuilder::new().files().files()["MANIFEST-000001"].clone();
    let comparator = [&[1_u8, 5][..], b"other", &[2, 9, 3, 1, 4, 1]].concat();
    let rows: [(&[u8], &str); 6] = [
        (&[99], "Corruption: VersionEdit: unknown tag"),
        (&[0x80], "Corruption: VersionEdit: invalid tag"),
        (
            &[7, 0, 1, 1, 9, 1],
            "Corruption: VersionEdit: new-file entry",
        ),
        (&[6, 7, 1], "Corruption: VersionEdit: deleted file"),
        (&[5, 1, 9], "Corruption: VersionEdit: compaction pointer"),
        (
            &comparator,
            "Invalid argument: other does not match existing comparator : leveldb.BytewiseComparator",
        ),
    ];
    let with = |manifest: Vec<u8>| {
        let mut files = DirectoryBuilder::new().files();
        *files.get_mut("MANIFEST-000001").unwrap() = manifest;
        files
    };
    for (edit, error) in rows {
        let manifest = [base.clone(), encode_log_record(base.len() as u64, edit)].concat();
        assert_eq!(
            inspect_bundled(&with(manifest)).mesos_view.error.as_deref(),
            Some(error)
        );
    }
    for (edit, error) in [
        (
            &[3_u8, 1][..],
            "Corruption: no meta-lognumber entry in descriptor",
        ),
        (
            &[3, 1, 2, 1],
            "Corruption: no last-sequence-number entry in descriptor",
        ),
    ] {
        assert_eq!(
            inspect_bundled(&with(encode_log_record(0, edit)))
                .mesos_view
                .error
                .as_deref(),
            Some(error)
        );
    }
    // The last edit is truncated. Only LevelDB 1.4 reports an error.
    let mut torn = [base.clone(), encode_log_record(base.len() as u64, &[2, 9])].concat();
    torn.pop();
    let files = with(torn);
    assert!(
        inspect_bundled(&files).mesos_view.opens
            && inspect_bundled(&files).has_finding("manifest-torn")
    );
    let error = inspect_as(&files, LevelDbVersion::Leveldb14)
        .mesos_view
        .error
        .clone();
    assert_eq!(error.as_deref(), Some("Corruption: bad record length"));
    // If there are several manifests, CURRENT selects one.
    let mut two = DirectoryBuilder::new().files();
    let other = encode_log_record(0, &[99]);
    two = MemoryDir::new(
        "/log",
        two.files()
            .clone()
            .into_iter()
            .chain([("MANIFEST-000005".to_owned(), other)])
            .collect(),
    );
    assert!(inspect_bundled(&two).mesos_view.opens);
    for (current, error) in [
        (
            &b"MANIFEST-000005"[..],
            "Corruption: CURRENT file does not end with newline",
        ),
        (b"MANIFEST-000005\n", "Corruption: VersionEdit: unknown tag"),
        (
            b"MANIFEST-000007\n",
            "IO error: /log/MANIFEST-000007: No such file or directory",
        ),
        (b"\n", "IO error: /log/: Is a directory"),
    ] {
        *two.get_mut("CURRENT").unwrap() = current.to_vec();
        assert_eq!(
            inspect_bundled(&two).mesos_view.error.as_deref(),
            Some(error)
        );
    }
}

#[test]
fn begin_end_and_holes_are_right_in_edge_cases() {
    type Case = (Vec<(Vec<u8>, Vec<u8>)>, (u64, u64, u64));
    let rows: [Case; 5] = [
        // A learned tombstone drops all earlier positions.
        (
            vec![
                (encode_key(5), nop(5, true, true)),
                (encode_key(6), nop(6, false, true)),
            ],
            (6, 6, 0),
        ),
        (vec![(encode_key(5), nop(5, true, false))], (0, 5, 5)),
        // Truncated beyond the end.
        (vec![(encode_key(3), truncate(3, 10))], (10, 3, 0)),
        // Keys above ten digits.
        (
            vec![(encode_key(10_000_000_000), nop(10_000_000_000, false, true))],
            (0, 10_000_000_000, 10_000_000_000),
        ),
        // Releases up to 1.11 gave this position the key of the metadata.
        (
            vec![(METADATA_KEY.to_vec(), nop(4_294_967_295, false, true))],
            (0, 4_294_967_295, 4_294_967_295),
        ),
    ];
    for (entries, (begin, end, holes)) in rows {
        let mut builder = DirectoryBuilder::new();
        let ops: Vec<_> = entries
            .into_iter()
            .map(|(key, value)| (key, Some(value)))
            .collect();
        builder.wal(9, &[(1, ops)]);
        let view = inspect_bundled(&builder.files()).summary.mesos_view;
        assert_eq!(
            (view.begin, view.end, view.holes),
            (Some(begin), Some(end), Some(holes))
        );
    }
    // Two keys have the same position. The last one in the iteration counts.
    let mut builder = DirectoryBuilder::new();
    builder.wal(
        9,
        &[(
            1,
            vec![
                (b"-5".to_vec(), Some(nop(7, false, true))),
                (encode_key(7), Some(nop(7, false, false))),
            ],
        )],
    );
    let view = inspect_bundled(&builder.files()).summary.mesos_view;
    assert_eq!((view.actions, view.unlearned), (1, Some(1)));
}

#[test]
fn malformed_batches_are_reported_and_read_up_to_the_error() {
    let mut long = encode_batch(
        1,
        &[(
            METADATA_KEY,
            Some(&encode_metadata(VotingStatus::Voting, 1)),
        )],
    );
    long[8] = 7;
    let cut = {
        let value = nop(1, false, true);
        let mut cut = encode_batch(
            20,
            &[
                (&encode_key(1), Some(&value)),
                (&encode_key(2), Some(&value)),
            ],
        );
        cut.truncate(cut.len() - 4);
        cut
    };
    let mut builder = DirectoryBuilder::new();
    let mut file = encode_log_record(0, &long);
    for record in [cut, vec![1, 2, 3]] {
        file.extend(encode_log_record(file.len() as u64, &record));
    }
    builder.files.insert("000009.log".to_owned(), file);
    let inspection = inspect_bundled(&builder.files());
    // Everything before the error counts.
    assert_eq!(
        (inspection.mesos_view.status, visible_positions(&inspection)),
        (Some(VotingStatus::Voting), vec![1])
    );
    assert_eq!(
        inspection
            .findings
            .iter()
            .filter(|finding| finding.code == "wal-batch")
            .count(),
        3
    );
    assert!(wal::parse_batch(&[1, 2, 3]).is_none());
}

/// A table of one block that is stored as given, with an index that points at it.
fn one_block(block: &[u8], kind: u8) -> Vec<u8> {
    let mut file = Vec::new();
    let close = |file: &mut Vec<u8>, bytes: &[u8], kind: u8| {
        let handle = [varint(file.len() as u64), varint(bytes.len() as u64)].concat();
        file.extend_from_slice(bytes);
        file.push(kind);
        file.extend_from_slice(&crc_masked(&[bytes, &[kind]]).to_le_bytes());
        handle
    };
    let handle = close(&mut file, block, kind);
    let mut index = vec![0, 18, handle.len() as u8];
    index.extend_from_slice(b"9999999999\x01\xff\xff\xff\xff\xff\xff\xff");
    index.extend_from_slice(&handle);
    index.extend_from_slice(&[0, 0, 0, 0, 1, 0, 0, 0]);
    let mut footer = close(&mut file, &[0, 0, 0, 0, 1, 0, 0, 0], 0);
    footer.extend(close(&mut file, &index, 0));
    footer.resize(40, 0);
    footer.extend_from_slice(&MAGIC.to_le_bytes());
    file.extend(footer);
    file
}

fn varint(n: u64) -> Vec<u8> {
    let mut out = Vec::new();
    put_varint(&mut out, n);
    out
}

#[test]
fn block_compression_is_read_as_each_leveldb_version_reads_it() {
    type Case<'c> = (
        &'static str,
        &'c [u8],
        u8,
        Option<VotingStatus>,
        Option<VotingStatus>,
    );
    // The only block of a table that our encoder wrote.
    let entries = Memtable::from([(
        METADATA_KEY.to_vec(),
        (1, Some(encode_metadata(VotingStatus::Voting, 3))),
    )]);
    let (complete, smallest, largest) = encode_table(&entries).unwrap();
    let block = complete
        .get(
            ..complete
                .windows(8)
                .position(|bytes| bytes == [0, 0, 0, 0, 1, 0, 0, 0])
                .unwrap()
                + 8,
        )
        .unwrap();
    let snappy = snap::raw::Encoder::new().compress_vec(block).unwrap();
    let huge = [varint(1 << 40), vec![0; 8]].concat();
    let rows: [Case<'_>; 5] = [
        (
            "plain",
            block,
            0,
            Some(VotingStatus::Voting),
            Some(VotingStatus::Voting),
        ),
        (
            "snappy",
            &snappy,
            1,
            Some(VotingStatus::Empty),
            Some(VotingStatus::Voting),
        ),
        (
            "no snappy",
            block,
            1,
            Some(VotingStatus::Empty),
            Some(VotingStatus::Empty),
        ),
        (
            "no end to it",
            &huge,
            1,
            Some(VotingStatus::Empty),
            Some(VotingStatus::Empty),
        ),
        (
            "unknown",
            block,
            5,
            Some(VotingStatus::Empty),
            Some(VotingStatus::Empty),
        ),
    ];
    for (name, bytes, kind, bundled, distribution) in rows {
        let mut builder = DirectoryBuilder::new();
        let file = one_block(bytes, kind);
        let size = file.len() as u64;
        builder.files.insert("000003.ldb".to_owned(), file);
        let (smallest, largest) = (smallest.clone(), largest.clone());
        builder.tables.push(TableMeta {
            level: 1,
            number: 3,
            size,
            smallest,
            largest,
        });
        builder.last_sequence = 5;
        builder.wal(9, &[]);
        let files = builder.files();
        assert_eq!(inspect_bundled(&files).mesos_view.status, bundled, "{name}");
        let other = inspect_as(&files, LevelDbVersion::Leveldb123);
        assert_eq!(
            other.mesos_view.status, distribution,
            "{name}: {:?}",
            other.findings
        );
    }
}

#[test]
fn an_index_that_points_outside_its_table_is_reported() {
    let mut builder = DirectoryBuilder::new();
    let (key, value) = voting();
    builder.table(3, Some(1), "ldb", &[(1, &key, value)]);
    builder.last_sequence = 5;
    builder.wal(9, &[]);
    let mut files = builder.files();
    let table = files.get_mut("000003.ldb").unwrap();
    // The index's only entry ends with the handle of the only block: an offset of zero, and its size.
    let handle = table
        .windows(8)
        .rposition(|bytes| bytes == [0, 0, 0, 0, 1, 0, 0, 0])
        .unwrap()
        - 2;
    table[handle] = 0x7f;
    let inspection = inspect_bundled(&files);
    assert_eq!(inspection.mesos_view.status, Some(VotingStatus::Empty));
    for code in ["index-checksum", "block-outside"] {
        assert!(inspection.has_finding(code), "{:?}", inspection.findings);
    }
}

/// A name, the records in key order, and the expected counts.
type Case = (&'static str, Vec<Vec<u8>>, [u64; 5]);

/// Aurora entries whose keys may differ from their positions. Tests both a table, whose values are read in one pass,
/// and a write-ahead log, whose values are read a second time.
#[test]
fn content_is_ordered_by_position_and_not_by_key() {
    let noop = LogEntry::Noop.encode();
    let frames = split_into_frames(
        &LogEntry::Transaction(Transaction::from_ops(&[])).encode(),
        12,
    );
    let [header, one, two] = frames.as_slice() else {
        panic!("{} frames", frames.len())
    };
    // The records in key order, then the counts of entries, noops, transactions, skipped actions and aborted frames.
    let cases: [Case; 6] = [
        (
            "in order",
            vec![
                entry(1, header),
                entry(2, one),
                entry(3, two),
                entry(4, &noop),
            ],
            [4, 1, 1, 0, 0],
        ),
        (
            "out of order",
            vec![
                entry(1, header),
                entry(3, two),
                entry(2, one),
                entry(4, &noop),
            ],
            [4, 1, 1, 0, 0],
        ),
        (
            "twice",
            vec![entry(1, &noop), entry(2, header), entry(2, &noop)],
            [2, 2, 0, 0, 0],
        ),
        (
            "cut",
            vec![
                entry(1, header),
                entry(2, one),
                entry(4, &noop),
                nop(5, false, true),
            ],
            [3, 1, 0, 1, 1],
        ),
        (
            "truncated",
            vec![
                entry(1, &noop),
                entry(2, &noop),
                entry(3, &noop),
                truncate(4, 3),
            ],
            [1, 1, 0, 1, 0],
        ),
        (
            "to nothing",
            vec![entry(1, &noop), entry(2, &noop), truncate(3, 3)],
            [0, 0, 0, 1, 0],
        ),
    ];
    for (name, records, expected) in cases {
        let keys: Vec<Vec<u8>> = (1..).map(encode_key).take(records.len()).collect();
        let (mut table, mut wal) = (DirectoryBuilder::new(), DirectoryBuilder::new());
        let rows: Vec<NumberedEntry<'_>> = (1..)
            .zip(&keys)
            .zip(&records)
            .map(|((n, key), record)| (n, key.as_slice(), Some(record.clone())))
            .collect();
        table.table(3, Some(1), "ldb", &rows);
        table.last_sequence = 99;
        table.wal(9, &[(50, vec![voting()])]);
        let puts = keys
            .iter()
            .zip(&records)
            .map(|(key, record)| (key.clone(), Some(record.clone())));
        wal.wal(9, &[(1, puts.chain([voting()]).collect())]);
        for (place, builder) in [("table", table), ("log", wal)] {
            let content = &inspect_bundled(&builder.files()).summary.content;
            let found = [
                content.entries,
                content.noops,
                content.transactions,
                content.native_skipped,
                content.frames_aborted,
            ];
            assert_eq!(
                (found, content.unread, content.fatal_at),
                (expected, 0, None),
                "{name}, {place}"
            );
        }
    }
}
