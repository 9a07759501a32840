//! Files that are named by mistake, and are too large to read to their end.

use std::io::{Read as _, repeat};

use crate::e2e::rig::Rig;
use aurora::snapshot::{Usability, read_backup, read_backup_until_fault};
use practice::Scenario;

/// The file has only a hole.
fn huge_file(rig: &Rig, gibibytes: u64) -> String {
    let path = rig.file("huge", "");
    std::fs::File::create(&path)
        .unwrap()
        .set_len(gibibytes << 30)
        .unwrap();
    path
}

#[test]
fn a_file_beyond_a_limit_is_refused_for_its_size() {
    let rig = Rig::bare();
    let to = rig.path("log").display().to_string();
    let file = huge_file(&rig, 1);
    let ran = rig.run(&["backup", "to-log", &file, "--to", &to, "--begin", "5"]);
    assert!(ran.expect(3).err.contains("more than 256 MiB"));
    let ran = rig
        .run(&["backup", "verify", &huge_file(&rig, 65)])
        .expect(13);
    assert!(ran.err.contains("is it the right file?"), "{}", ran.tail());
}

#[test]
fn reading_stops_where_a_file_turns_out_to_be_no_backup() {
    const REST: u64 = 100 << 20;
    let rig = Rig::created(Scenario::Healthy, 1);
    let mut files = std::fs::read_dir(rig.cluster().layout().home("s1").backup_dir()).unwrap();
    let good = std::fs::read(files.next().unwrap().unwrap().path()).unwrap();
    assert_eq!(read_backup_until_fault(good.as_slice()), read_backup(&good));
    for (start, byte) in [(&[][..], 0), (&good[..11], 0xfe), (&good[..], 0)] {
        let mut rest = repeat(byte).take(REST);
        let read = read_backup_until_fault(start.chain(&mut rest));
        assert!(matches!(read.usability, Usability::Unusable(_)));
        assert!(REST - rest.limit() < 1 << 20);
    }
    let file = huge_file(&rig, 60);
    let ran = rig.run(&[
        "start",
        "--plain",
        "--cluster",
        &rig.inventory(),
        "--backup",
        &file,
    ]);
    assert!(ran.expect(3).err.contains("cannot be restored"));
}
