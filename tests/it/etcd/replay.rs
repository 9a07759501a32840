//! A snapshot with the later changes of a log, on a real etcd.

use std::fs;

use super::{Drill, clusters::RESTORE, installed};
use etcd_formats::{
    database::Database,
    replay::{NoReplay, part_for, prove},
    wal::{RaftFiles, WalFile, WalReader, index_in_name},
};

impl Drill {
    /// Writes as Kubernetes does, with transactions.
    pub(super) fn write_keys(&self, keys: std::ops::Range<u32>, value: &str) {
        self.ctl("m1", &["endpoint", "health"]);
        for key in keys {
            self.shell(&format!(r#". m1/settings; printf 'mod("/k/{key}") = "0"\n\nput /k/{key} {value}\n\n\n' | etcdctl --endpoints $CLIENT txn"#));
        }
    }

    pub(super) fn snapshot(&self) -> Database {
        let path = self.cluster().join("m3/snapshots/nightly.db");
        self.ctl("m1", &["snapshot", "save", path.to_str().unwrap()]);
        Database::read(fs::File::open(path).unwrap()).unwrap()
    }

    fn all_values(&self) -> String {
        self.ctl("m1", &["get", "--prefix", "/"])
    }
}

fn read(log: &[u8]) -> WalFile {
    let mut reader = WalReader::for_replay();
    _ = log.chunks(70_000).all(|piece| reader.feed(piece));
    reader.finish()
}

#[test]
#[ignore = "long"]
fn the_replay_has_the_true_keys_and_a_named_source_stays_as_it_is() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.recreate_with_flags("--snapshot-count 12");
    drill.write_keys(0..15, "old");
    drill.snapshot();
    let in_snapshot = drill.all_values();
    drill.write_keys(15..35, "new");
    drill.ctl("m1", &["del", "--prefix", "/k/1"]);
    drill.ctl("m1", &["put", "/k/3", "changed"]);
    let truth = drill.all_values();
    let stop = "for m in m1 m2 m3; do ./member stop $m; done";
    drill.shell(&format!(
        "{stop}; gzip m3/snapshots/nightly.db; mv m1/data damaged
        dd if=/dev/zero of=damaged/member/snap/db bs=4096 seek=2 count=20 conv=notrunc"
    ));
    for (input, expected) in [
        ("", &truth),
        (", source: nightly.db.gz", &in_snapshot),
        (", planned: nightly.db.gz", &in_snapshot),
    ] {
        drill.shell(&format!(
            "{stop}; rm -rf m?/data m?/data.aside-*; cp -a damaged m1/data"
        ));
        let said = drill.complete(
            "etcd-restore",
            &RESTORE.replace("course: restore", &format!("course: restore{input}")),
        );
        drill.shell("for m in m1 m2 m3; do ./member start $m; done; diff -r damaged m1/data.aside-*/; ! ls m1/*.db");
        assert_eq!(drill.all_values(), *expected, "{said}");
    }
}

#[test]
#[ignore = "long"]
fn a_log_with_a_gap_or_of_another_history_is_refused() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    // The same flags give the same ids.
    let [earlier_life, own] = ["one", "two"].map(|value| {
        drill.recreate_with_flags("--snapshot-count 12");
        drill.write_keys(0..10, value);
        drill.snapshot()
    });
    assert_eq!(earlier_life.members, own.members);
    drill.write_keys(10..30, "later");
    let last = drill.snapshot();
    drill.shell("./member stop m1");
    let member = drill.cluster().join("m1/data/member");
    let mut bytes = fs::read(member.join("wal/0000000000000000-0000000000000000.wal")).unwrap();
    let names = fs::read_dir(member.join("snap")).unwrap();
    let snapshots: Vec<_> = names
        .filter_map(|file| index_in_name(file.unwrap().file_name().to_str()?, ".snap"))
        .collect();
    let (whole, applied) = (read(&bytes), own.applied_index.unwrap());
    for (snapshot, missing, expected) in [
        (&own, 0..0, None),
        (&own, 0..10, None),
        (&own, 0..applied + 2, Some(NoReplay::Gap)),
        (&own, applied + 5..applied + 6, Some(NoReplay::Gap)),
        (&own, applied + 5..u64::MAX, Some(NoReplay::Gap)),
        (&earlier_life, 0..0, Some(NoReplay::OtherHistory)),
        // The keys may be older than this part of the log. Its transactions would then have failed.
        (&earlier_life, 0..10, Some(NoReplay::Unproven)),
        (
            &super::snapshots::hourly(1),
            0..0,
            Some(NoReplay::OtherHistory),
        ),
        (&last, 0..0, Some(NoReplay::NothingLater)),
    ] {
        let mut file = whole.clone();
        file.entries
            .as_mut()
            .unwrap()
            .retain(|(index, _)| !missing.contains(index));
        let files = RaftFiles {
            snapshots: snapshots.clone(),
            log: vec![(0, file)],
            ..RaftFiles::default()
        };
        assert_eq!(prove(&files, Some(snapshot)).err(), expected, "{missing:?}");
    }
    // A whole sector of entries follows. Zeros in the last one would look like the log's end.
    let sector = (whole.bytes / 512 - 2) * 512;
    bytes[sector..sector + 512].fill(0);
    let cut = RaftFiles {
        snapshots,
        log: vec![(0, read(&bytes))],
        ..RaftFiles::default()
    };
    let part = part_for(&cut, Some(&own));
    assert!(
        part.is_cut && part.end() < whole.end,
        "zeros with entries after them"
    );
    assert_eq!(prove(&cut, Some(&own)), Ok(()));
    assert_eq!(prove(&cut, Some(&last)), Err(NoReplay::NothingLater));
}

/// Runs these lines with `ctl` as etcdctl, and returns a snapshot and the log of m1 after one more write.
fn history(drill: &Drill, lines: &str) -> (Database, RaftFiles) {
    drill.recreate_with_flags("--quota-backend-bytes 600000");
    drill.ctl("m1", &["put", "/first", "v"]);
    drill.shell(&format!(
        r#". m1/settings; ctl() {{ etcdctl --endpoints $CLIENT "$@"; }}; refused() {{ ! ctl "$@"; }}
        for key in a b c; do ctl put /$key v; done
        {lines}
        ctl put /last v; ctl snapshot save nightly.db; ctl put /later v; ./member stop m1"#
    ));
    let file = |name: &str| fs::read(drill.cluster().join(name)).unwrap();
    let log = read(&file(
        "m1/data/member/wal/0000000000000000-0000000000000000.wal",
    ));
    let files = RaftFiles {
        log: vec![(0, log)],
        ..RaftFiles::default()
    };
    (Database::read(&file("nightly.db")[..]).unwrap(), files)
}

#[test]
#[ignore = "long"]
fn only_a_put_that_etcd_could_refuse_may_be_missing() {
    const AUTH: &str = "ctl user add root:x; ctl user grant-role root root; ctl user add ada:x
        ctl auth enable; export ETCDCTL_USER=root:x";
    const LEASE: &str = "lease=$(ctl lease grant 600 | cut -d' ' -f2)";
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    for lines in [
        "refused put /b other --lease=1234; refused put /new v --lease=1234".to_owned(),
        format!("{LEASE}; ctl lease revoke $lease; refused put /b other --lease=$lease"),
        format!("{AUTH}; (ETCDCTL_USER=ada:x; refused put /b other; refused put /new v)"),
        r"head -c 700000 /dev/zero | tr '\0' x | refused put /large
        for key in b 1 2 3 4 5 6 7; do refused put /$key other; done; ctl alarm disarm"
            .to_owned(),
    ] {
        let (snapshot, log) = history(&drill, &lines);
        assert_eq!(prove(&log, Some(&snapshot)), Ok(()), "{lines}");
    }
    // Two histories differ in one value, and agree before and after it.
    for (before, flag) in [("true", ""), (LEASE, "--lease=$lease"), (AUTH, "")] {
        let [(_, log), (fork, _)] = ["other", "v"]
            .map(|value| history(&drill, &format!("{before}; ctl put /b {value} {flag}")));
        let proof = prove(&log, Some(&fork));
        assert_eq!(proof, Err(NoReplay::OtherHistory), "{before}");
    }
}

#[test]
fn a_replay_uses_the_files_between_two_faults() {
    // The file that began at 30 is missing.
    let log = [
        (0, false),
        (10, true),
        (20, false),
        (40, false),
        (50, false),
    ]
    .map(|(first, is_damaged)| {
        let file = WalFile {
            is_damaged,
            cluster_id: Some(1),
            earlier_crc: first,
            crc: first + 10,
            ..WalFile::default()
        };
        (u64::from(first), file)
    });
    let files = RaftFiles {
        log: log.into(),
        ..RaftFiles::default()
    };
    for (index, used, is_cut) in [
        (5, &[0, 10][..], true),
        (19, &[0, 10], true),
        (25, &[20], true),
        (55, &[40, 50], false),
    ] {
        let part = files.part_at(index);
        let firsts: Vec<_> = part.files.iter().map(|(first, _)| *first).collect();
        assert_eq!((&firsts[..], part.is_cut), (used, is_cut), "{index}");
    }
}
