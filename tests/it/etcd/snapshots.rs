//! Reading snapshots, compared with the lists of a real API server.

use std::{collections::BTreeSet, fs, io::Read as _};

use serde_json::Value;

use crate::e2e::rig::Rig;
use etcd_formats::{
    database::{Database, DatabaseReader, ReadError, key_name},
    kubernetes::Object,
    wal::WalReader,
};

pub fn data(name: &str) -> Vec<u8> {
    let (packed, mut bytes) = (
        fs::read(format!("tests/data/kubernetes/{name}.gz")).unwrap(),
        Vec::new(),
    );
    flate2::read::GzDecoder::new(&packed[..])
        .read_to_end(&mut bytes)
        .unwrap();
    bytes
}

pub fn hourly(hour: usize) -> Database {
    Database::read(&data(&format!("hourly-{hour}.db"))[..]).unwrap()
}

/// Writes a snapshot into the directory `snapshots`, and returns its path.
pub fn hourly_file(rig: &Rig, hour: usize) -> String {
    let name = format!("hourly-{hour}.db");
    let path = rig.path("snapshots").join(&name);
    fs::create_dir_all(rig.path("snapshots")).unwrap();
    fs::write(&path, data(&name)).unwrap();
    path.display().to_string()
}

pub fn rows(name: &str) -> BTreeSet<String> {
    String::from_utf8(data(name))
        .unwrap()
        .lines()
        .skip(1)
        .map(str::to_owned)
        .collect()
}

/// The objects of `backup diff --json`, in the form of the API server's lists.
pub fn differences(rig: &Rig, before: &str, after: &str) -> BTreeSet<String> {
    let output: Value =
        serde_json::from_str(&rig.run(&["backup", "diff", before, after, "--json"]).out).unwrap();
    let objects = output["differences"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|one| one["resource"].is_string());
    objects
        .map(|one| {
            ["change", "resource", "namespace", "name"]
                .map(|member| one[member].as_str().unwrap_or("-"))
                .join("\t")
        })
        .collect()
}

#[test]
fn the_objects_are_those_of_the_api_server() {
    for (hour, revision) in [(1, 435), (2, 492), (3, 585)] {
        let (database, mut listed) = (hourly(hour), BTreeSet::new());
        for row in rows(&format!("hourly-{hour}.objects.tsv")) {
            let mut cells: Vec<_> = row.split('\t').collect();
            let uid = cells.remove(3);
            if cells[..3] == ["namespaces", "-", "kube-system"] {
                assert_eq!(database.kubernetes_uid.as_deref(), Some(uid));
            }
            listed.insert(cells.join(" "));
        }
        let read = database.keys.iter().filter_map(|(key, version)| {
            let object = Object::from_key(key, "/registry")?;
            Some(format!(
                "{} {} {} {}",
                object.resource,
                object.namespace.unwrap_or("-"),
                object.name,
                version.revision
            ))
        });
        assert_eq!(read.collect::<BTreeSet<_>>(), listed);
        assert_eq!((database.revision, database.members.len()), (revision, 3));
        assert_eq!(
            database.encryption_keys,
            ["key1 (aescbc)".to_owned()].into()
        );
    }
}

#[test]
fn the_differences_are_those_of_the_api_server() {
    let rig = Rig::bare();
    for (before, after) in [(1, 2), (2, 3)] {
        assert_eq!(
            differences(&rig, &hourly_file(&rig, before), &hourly_file(&rig, after)),
            rows(&format!("hourly-{before}-to-hourly-{after}.tsv"))
        );
    }
}

#[test]
fn the_commands_recognize_snapshots_and_fold_the_routine_away() {
    let rig = Rig::bare();
    let [second, third] = [2, 3].map(|hour| hourly_file(&rig, hour));
    let backup = |args: &[&str]| rig.run(&[&["backup"], args].concat());
    assert!(
        backup(&["verify", &second])
            .expect(0)
            .out
            .contains("key1 (aescbc)")
    );
    assert!(
        backup(&["inspect", &second])
            .expect(0)
            .out
            .contains("billing")
    );
    backup(&["diff", &second, &second]).expect(0);
    let folded = backup(&["diff", &second, &third])
        .expect(driver::exit::Exit::Differs as i32)
        .out;
    assert!(
        folded.contains("deployment checkout") && !folded.contains("replicaset"),
        "{folded}"
    );
    assert!(
        backup(&["diff", &second, &third, "--all"])
            .out
            .contains("pods/checkout-5b488dbd4c-d6rpz")
    );
    let zeros = rig.file("snapshots/zeros.db", &"\0".repeat(20_000));
    backup(&["diff", &zeros, &zeros]).expect(driver::exit::Exit::Unreadable as i32);
    let list = backup(&["list", rig.path("snapshots").to_str().unwrap()])
        .expect(0)
        .out;
    let row = |name: &str| {
        list.lines()
            .skip_while(|line| !line.contains(name))
            .nth(1)
            .unwrap()
    };
    assert!(
        row("hourly-2").contains("14 incl. billing")
            && !row("hourly-3").contains("billing")
            && list.contains("zeros.db"),
        "{list}"
    );
}

#[test]
fn pieces_of_any_size_and_the_helper_give_the_same() {
    let bytes = data("hourly-3.db");
    for size in [7, 4096, 70_001] {
        let mut reader = DatabaseReader::default();
        bytes
            .chunks(size)
            .for_each(|piece| reader.feed(piece).unwrap());
        assert_eq!(reader.finish().unwrap(), hourly(3));
    }
    assert_eq!(hourly(3).sha256, text::digest::sha256_hex(&bytes));
    let rig = Rig::bare();
    let request = serde_json::json!({ "version": env!("CARGO_PKG_VERSION"), "etcd_database": hourly_file(&rig, 3) });
    let answer = std::process::Command::new(crate::binary())
        .arg(hosts::helper::HELPER_COMMAND)
        .stdin(fs::File::open(rig.file("request", &request.to_string())).unwrap())
        .output()
        .unwrap();
    assert_eq!(
        serde_json::from_slice::<Result<Database, ReadError>>(&answer.stdout).unwrap(),
        Ok(hourly(3))
    );
}

#[test]
fn damage_is_an_error_and_never_a_panic() {
    let whole = data("hourly-1.db");
    let body = whole.len() - 32;
    assert!(matches!(
        Database::read(&whole[..body / 2]),
        Err(ReadError::CutOff { .. })
    ));
    assert_eq!(Database::read(&whole[..body + 9]), Err(ReadError::Checksum));
    assert!(!Database::read(&whole[..body]).unwrap().has_checksum);
    let (mut random, mut noticed) = (fastrand::Rng::with_seed(1), 0);
    for _ in 0..300 {
        let mut bytes = whole.clone();
        // The structure is at the beginning of a page.
        bytes[random.usize(..body / 4096) * 4096 + random.usize(..64)] ^= random.u8(1..);
        assert!(Database::read(&bytes[..]).is_err());
        noticed += usize::from(Database::read(&bytes[..body]).is_err());
    }
    assert!(noticed > 0, "a database without a checksum is checked, too");
}

#[test]
fn keys_cannot_control_a_terminal() {
    let names = [
        &b"/a\x1b[2J"[..],
        b"/a\\x1b[2J",
        b"\xff",
        "/größe".as_bytes(),
    ]
    .map(key_name);
    assert_eq!(names, [r"/a\x1b[2J", r"/a\\x1b[2J", r"\xff", "/größe"]);
}

#[test]
fn a_torn_last_write_is_no_damage_of_the_log() {
    let log = fs::read("tests/fuzz/corpus/etcd_wal/small").unwrap();
    let check = |change: &dyn Fn(&mut Vec<u8>)| {
        let (mut bytes, mut reader) = (log.clone(), WalReader::default());
        change(&mut bytes);
        let _ = bytes.chunks(13).all(|piece| reader.feed(piece));
        !reader.finish().is_damaged
    };
    let key = log.windows(5).position(|bytes| bytes == b"/gone").unwrap();
    assert!(
        check(&|_| {})
            && check(&|bytes| bytes.truncate(key))
            && check(&|bytes| bytes[512..].fill(0))
    );
    assert!(!check(&|bytes| bytes[key] ^= 1) && !check(&|bytes| bytes.fill(0)));
}

#[test]
fn intact_records_behind_a_wrong_length_are_damage() {
    let mut log = fs::read("tests/fuzz/corpus/etcd_wal/small").unwrap();
    log.resize(128 << 10, 0);
    let (mut frames, mut at) = (Vec::new(), 0);
    while let len @ 1.. = u16::from_le_bytes([log[at], log[at + 1]]) {
        frames.push(at);
        at += 8 + usize::from(len).next_multiple_of(8);
    }
    // Bit 16 reaches into the zeros, and bit 20 beyond the file.
    for (frame, bit) in frames.iter().flat_map(|at| [(*at, 16), (*at, 20)]) {
        for hides_own_data in [false, true] {
            let mut bytes = log.clone();
            bytes[frame + bit / 8] ^= 1 << (bit % 8);
            if hides_own_data {
                if frames[frames.len() - 2..].contains(&frame) {
                    continue;
                }
                bytes[frame + 8] = 0xff;
            }
            for mut reader in [WalReader::default(), WalReader::for_replay()] {
                let _ = bytes.chunks(4096).all(|piece| reader.feed(piece));
                assert!(reader.finish().is_damaged, "{frame} {bit}");
            }
        }
    }
}

#[test]
fn an_archive_in_gzip_is_damaged_if_it_is_cut_off() {
    let mut tar = vec![b'a'; 512];
    tar[257..262].copy_from_slice(b"ustar");
    tar.extend(data("hourly-1.db"));
    let mut packed = Vec::new();
    flate2::read::GzEncoder::new(&tar[..], flate2::Compression::fast())
        .read_to_end(&mut packed)
        .unwrap();
    assert_eq!(
        Database::read(&packed[..]),
        Err(ReadError::Packed("tar xf".to_owned()))
    );
    assert_eq!(
        Database::read(&packed[..packed.len() - 20]),
        Err(ReadError::Unpacking)
    );
}

#[test]
fn a_compressed_snapshot_is_read_whatever_its_name() {
    let packed = fs::read("tests/data/kubernetes/hourly-1.db.gz").unwrap();
    let sha256 = text::digest::sha256_hex(&packed);
    assert_eq!(
        Database::read(&packed[..]),
        Ok(Database {
            sha256,
            ..hourly(1)
        })
    );
    assert_eq!(
        Database::read(&packed[..packed.len() - 3]),
        Err(ReadError::Unpacking)
    );
    let rig = Rig::bare();
    hourly_file(&rig, 3);
    fs::write(rig.path("snapshots/nightly"), packed).unwrap();
    fs::write(rig.path("snapshots/weekly"), b"\xfd7zXZ\0 and more").unwrap();
    let list = rig
        .run(&[
            "backup",
            "list",
            rig.path("snapshots").to_str().unwrap(),
            "--json",
        ])
        .out;
    let list: Value = serde_json::from_str(&list).unwrap();
    assert_eq!(list["snapshots"][1]["revision"], 435);
    assert_eq!(list["snapshots"][1]["brings_back"], 14);
    assert!(
        list["problems"]
            .to_string()
            .contains("weekly is compressed")
    );
}

#[test]
fn a_member_needs_a_log_from_a_recorded_snapshot_up_to_its_database() {
    use etcd_formats::wal::{RaftFiles, WalFile};
    // Each file has its first index, its last one, and a snapshot.
    for (log, applied, damage) in [
        (&[(0, 70, 50)][..], 70, "none"),
        (&[(0, 45, 0)], 45, "none"),
        (&[(0, 70, 50)], 45, "database is older"),
        (&[(0, 60, 50)], 70, "lost entries"),
        (&[(40, 55, 50), (61, 70, 0)], 70, "lost entries"),
        (&[(40, 60, 50), (61, 0, 0)], 60, "none"),
        (&[(61, 70, 0)], 70, "missing"),
        (&[], 70, "missing"),
    ] {
        let log = log.iter().map(|&(first, last_index, snapshot)| {
            (
                first,
                WalFile {
                    cluster_id: Some(1),
                    last_index,
                    committed: last_index,
                    snapshots: vec![snapshot],
                    ..WalFile::default()
                },
            )
        });
        let files = RaftFiles {
            applied: Some(applied),
            snapshots: vec![50],
            databases: Vec::new(),
            log: log.collect(),
        };
        assert!(
            files.damage().unwrap_or("none").contains(damage),
            "{files:?}"
        );
    }
}
