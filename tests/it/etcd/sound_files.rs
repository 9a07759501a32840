//! The files of a real etcd are never called damaged, whatever it has been through.
//!
//! `tests/data/etcd` has those of 3.5.16. `FIRSTLIGHT_RECORD=DIRECTORY` records them again, from the etcd on the `PATH`.

use std::{
    fs,
    io::{Read as _, Write as _},
    path::Path,
};

use serde_json::json;

use super::{
    Drill,
    clusters::RESTORE,
    installed,
    workload::{Workload, text},
};
use etcd_formats::{
    database::Database,
    log_witness::Comparison,
    wal::{RaftFiles, WalFile, WalReader},
};

const STAGES: [&str; 6] = [
    "new",
    "compaction",
    "defragmentation",
    "alarm",
    "crash",
    "restore",
];

/// The database and the log of a member.
#[derive(Clone)]
pub struct MemberFiles {
    pub database: Vec<u8>,
    log: Vec<u8>,
}

impl MemberFiles {
    /// m1 must not run.
    pub fn of(drill: &Drill) -> Self {
        let read =
            |name: &str| fs::read(drill.cluster().join("m1/data/member").join(name)).unwrap();
        let mut log = read("wal/0000000000000000-0000000000000000.wal");
        log.truncate(read_log(&log).bytes);
        Self {
            database: read("snap/db"),
            log,
        }
    }

    pub fn recorded(stage: &str) -> Self {
        let [database, log] = ["db", "wal"].map(|ending| {
            let file = fs::File::open(format!("tests/data/etcd/{stage}.{ending}.gz")).unwrap();
            let mut bytes = Vec::new();
            flate2::read::GzDecoder::new(file)
                .read_to_end(&mut bytes)
                .unwrap();
            bytes
        });
        Self { database, log }
    }

    fn record(&self, directory: &Path, stage: &str) {
        for (ending, bytes) in [("db", &self.database), ("wal", &self.log)] {
            let file = fs::File::create(directory.join(format!("{stage}.{ending}.gz"))).unwrap();
            let mut packed = flate2::write::GzEncoder::new(file, flate2::Compression::best());
            packed.write_all(bytes).unwrap();
            packed.finish().unwrap();
        }
    }

    /// The log without its first entries, as after etcd has deleted a file.
    pub fn log_from(&self, first: u64) -> RaftFiles {
        let mut file = read_log(&self.log);
        (file.entries.as_mut().unwrap()).retain(|(index, _)| *index >= first);
        RaftFiles {
            log: vec![(0, file)],
            ..RaftFiles::default()
        }
    }

    fn assert_sound(&self, stage: &str) {
        let database = Database::read(&self.database[..]);
        let database = database.unwrap_or_else(|error| panic!("{stage}: {error}"));
        let (mut files, applied) = (self.log_from(0), database.applied_index.unwrap());
        let since = Comparison::of(files.whole(), &database).since;
        assert!(since.is_some() && database.keys.len() > 20, "{stage}");
        for first in (0..applied).step_by(7) {
            (files.log[0].1.entries.as_mut().unwrap()).retain(|(index, _)| *index >= first);
            let found = Comparison::of(files.whole(), &database).differences;
            assert!(found.is_empty(), "{stage}, from entry {first}: {found:?}");
        }
    }
}

fn read_log(bytes: &[u8]) -> WalFile {
    let mut reader = WalReader::for_rescue();
    _ = bytes.chunks(1 << 20).all(|piece| reader.feed(piece));
    reader.finish()
}

#[test]
fn the_recorded_files_of_3_5_are_sound() {
    for stage in STAGES {
        MemberFiles::recorded(stage).assert_sound(stage);
    }
}

#[test]
#[ignore = "long"]
fn the_files_of_a_real_etcd_are_sound() {
    if !installed() {
        return;
    }
    let seed = std::env::var("FIRSTLIGHT_SEED").map_or(1, |seed| seed.parse().unwrap());
    let drill = Drill::up("healthy");
    drill.shell("rm m?/snapshots/nightly.db");
    drill.recreate_with_flags("--quota-backend-bytes 1400000");
    let mut workload = Workload::new(&drill, seed);
    workload.has_plain_writes = seed % 2 == 1;
    for stage in STAGES {
        match stage {
            "new" => workload.send(150),
            "compaction" => {
                workload.send(150);
                workload.compact(20);
            }
            "defragmentation" => {
                workload.compact(0);
                drill.ctl("m1", &["defrag"]);
            }
            "alarm" => {
                let large = json!({ "key": text("/large"), "value": text("x".repeat(1_400_000)) });
                assert!(workload.call("kv/put", large)["code"].is_number());
            }
            "crash" => _ = drill.ctl("m1", &["alarm", "disarm"]),
            _ => {
                drill.shell("./member stop m2; ./member stop m3; rm -r m2/data m3/data");
                drill.complete("etcd-restore", RESTORE);
                drill.ctl("m1", &["get", "x"]);
            }
        }
        workload.send(80);
        drill.shell(if stage == "crash" {
            "./member off m1; sleep 0.5"
        } else {
            "./member stop m1"
        });
        let files = MemberFiles::of(&drill);
        files.assert_sound(&format!("seed {seed}, {stage}"));
        if let Some(directory) = std::env::var_os("FIRSTLIGHT_RECORD") {
            files.record(directory.as_ref(), stage);
        }
        drill.shell("./member on m1");
        drill.ctl("m1", &["get", "x"]);
    }
}
