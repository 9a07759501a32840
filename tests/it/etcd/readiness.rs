//! `doctor` says whether a snapshot could be restored.

use std::fs;

use super::{Drill, installed};

#[test]
#[ignore = "long"]
fn doctor_fails_without_a_usable_snapshot() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    let metrics = drill.cluster().join("west.prom");
    let expect = |code, words: &str, has_metric| {
        let args = [
            "doctor",
            &drill.inventory(),
            "--metrics",
            metrics.to_str().unwrap(),
        ];
        let (ended, said) = drill.run_program(&args);
        let said = said.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(
            ended == Some(code) && said.contains(words),
            "{ended:?}: {said}"
        );
        let written = fs::read_to_string(&metrics).unwrap();
        assert_eq!(
            written.contains("usable_backup_timestamp"),
            has_metric,
            "{said}"
        );
    };
    drill.shell("rm -f m?/snapshots/*; echo done >m1/snapshots/backup.log");
    expect(22, "NO SNAPSHOT", false);
    drill.shell(
        "cp practice.yaml kept.yaml; sed -i 's/snapshots: [^,}]*/snapshots: none/' practice.yaml",
    );
    expect(0, "the inventory says", false);
    drill.shell("mv kept.yaml practice.yaml");

    drill.shell(": >m1/snapshots/new.db");
    expect(22, "new.db is no snapshot", false);

    let good = drill.cluster().join("m1/snapshots/old.db");
    drill.ctl("m1", &["snapshot", "save", good.to_str().unwrap()]);
    drill.shell("cd m1/snapshots; touch -d '1 hour ago' old.db; head -c 9000 old.db >new.db");
    expect(0, "old.db on m1 can be restored", true);
    expect(0, "NOT USABLE: m1: new.db is DAMAGED", true);

    let foreign = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/tests/data/kubernetes/hourly-1.db.gz"
    );
    fs::copy(foreign, drill.cluster().join("m1/snapshots/other.db.gz")).unwrap();
    expect(0, "old.db on m1 can be restored", true);

    fs::remove_file(&good).unwrap();
    expect(22, "no snapshot can be restored", false);

    drill.shell(r"printf '\375\067zXZ\000%9000s' '' >m2/snapshots/packed.db.xz");
    expect(16, "packed.db.xz is compressed", false);

    drill.shell("rm m1/snapshots/*");
    expect(0, "NOT CHECKED. m2: packed.db.xz is compressed", false);

    drill.ctl("m1", &["snapshot", "save", good.to_str().unwrap()]);
    expect(0, "NOT CHECKED: m2: packed.db.xz", true);

    drill.shell("rm m2/snapshots/*; cd m1/snapshots; tar czf all.tgz old.db; rm old.db");
    expect(0, "NOT CHECKED. m1: all.tgz is compressed", false);

    drill.shell("truncate -s -20 m1/snapshots/all.tgz");
    expect(22, "all.tgz is DAMAGED", false);
}

#[test]
#[ignore = "long"]
fn doctor_reads_a_snapshot_again_only_if_its_checksum_has_changed() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    assert_eq!(drill.doctor().0, Some(0));
    // Only the kept result can say this.
    let kept = drill.state().join("firstlight/snapshots-read");
    drill.shell(&format!(
        r#"sed -i 's/"read":.*/"read":{{"Err":"Checksum"}}}}/' '{}'/*/*.json"#,
        kept.display()
    ));
    let (code, said) = drill.doctor();
    assert!(code == Some(22) && said.contains("DAMAGED"), "{said}");
    drill.ctl("m1", &["put", "/later", "x"]);
    drill.snapshot();
    assert_eq!(drill.doctor().0, Some(0));
    drill.shell("rm m3/snapshots/*");
    drill.doctor();
    drill.shell(&format!("! ls '{}'/*/*", kept.display()));
}
