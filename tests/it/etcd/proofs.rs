//! What a session proves on a real etcd: that the members have stopped, serve every key, and tell their watchers.

use std::{collections::BTreeMap, fs};

use serde_json::json;

use super::{
    Drill, KEYS,
    clusters::RESTORE,
    installed,
    rescue::patched,
    sound_files::MemberFiles,
    workload::{Workload, text},
};
use etcd_formats::{
    database::Database,
    raise::{self, NoPatch},
};

const ONLY_M1: &str = "for m in m1 m2 m3; do ./member stop $m; done; rm -r m2/data m3/data";
const DATABASE: &str = "m1/data/member/snap/db";

fn from(source: &str) -> String {
    RESTORE.replace("restore }", &format!("restore, source: {source} }}"))
}

impl Drill {
    /// These lines run before the program, which is `$real`.
    fn wrap(&self, program: &str, lines: &str) {
        self.shell("mkdir -p bin");
        let path = self.cluster().join("bin").join(program);
        let head = format!("#!/bin/sh\nroot={} real=REAL", self.cluster().display());
        fs::write(&path, format!("{head}\n{lines}\nexec $real \"$@\"\n")).unwrap();
        self.shell(&format!(
            r#"sed -i "s,REAL,$(command -v {program})," bin/{program}; chmod +x bin/{program}"#
        ));
    }

    /// Changes one bit of each copy of this text in a member's database.
    fn flip(&self, file: &str, text: &str) {
        let path = self.cluster().join(file);
        let mut bytes = fs::read(&path).unwrap();
        for at in 0..bytes.len() {
            if bytes[at..].starts_with(text.as_bytes()) {
                bytes[at] ^= 1;
            }
        }
        fs::write(path, bytes).unwrap();
    }
}

#[test]
fn raising_the_revision_changes_no_key() {
    let file = MemberFiles::recorded("compaction").database;
    let mut parts = BTreeMap::new();
    let patch = loop {
        match raise::patch(&parts, 7_000_000) {
            Err(NoPatch::Needs { offset, bytes }) => {
                let part = file[offset as usize..]
                    .iter()
                    .take(bytes)
                    .copied()
                    .collect();
                assert!(parts.insert(offset, part).is_none());
            }
            patch => break patch.unwrap(),
        }
    };
    let [before, after] =
        [&file, &patched(&file, &patch)].map(|bytes| Database::read(&bytes[..]).unwrap());
    assert_eq!((after.revision, after.compacted), (7_000_000, 7_000_000));
    assert_eq!(
        (after.keys, after.members, after.leases, after.applied_index),
        (
            before.keys,
            before.members,
            before.leases,
            before.applied_index
        )
    );
}

#[test]
#[ignore = "long"]
fn a_write_up_to_the_stop_counts_as_lost_and_the_revision_never_goes_back() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    let workload = Workload::new(&drill, 0);
    workload.call("lease/grant", json!({ "TTL": 600 }));
    drill.snapshot();
    drill.ctl("m1", &["put", "/early/write", "x"]);
    drill.ctl(
        "m1",
        &[
            "snapshot",
            "save",
            drill
                .cluster()
                .join("m1/snapshots/newer.db")
                .to_str()
                .unwrap(),
        ],
    );
    // The copies are checked after the plan, and before the stop.
    drill.wrap("sha256sum", r"case $MEMBER$1 in m1=*[0-9]) mkdir $root/wrote 2>/dev/null && ETCDCTL_ENDPOINTS=$CLIENT etcdctl put /late/write x >&2 ;; esac");
    let seen = workload.revision() + 1;
    let said = drill.complete("etcd-restore", &from("nightly.db"));
    let (outage, later) = said[said.find("begin: ").unwrap()..]
        .split_once("== Read every key")
        .unwrap();
    assert!(
        !outage.contains("/late/") && outage.contains("it is read after the start"),
        "{said}"
    );
    assert!(outage.contains("so do the locks on them"), "{said}");
    assert!(
        later.contains("replay the write-ahead log")
            && said.contains("It loses more than was known before the stop: /late/write"),
        "{said}"
    );
    let report = drill.firstlight(&["report", "last"]);
    let (page, _) = report.split_once("Step by step").unwrap();
    assert!(
        page.contains("/early/") && page.contains("/late/"),
        "{page}"
    );
    assert!(workload.revision() > seen);
    drill.shell(&format!(
        ". m2/settings; timeout 20 etcdctl --endpoints $CLIENT watch --rev {} --prefix / 2>&1 | grep compacted",
        seen + 1
    ));
    // The newer snapshot was left on purpose, also if no member has data to say so.
    drill.assert_diagnosis(&["Every member is up"]);
    drill.shell(&format!("{ONLY_M1}; rm -r m1/data"));
    let said = drill.complete("etcd-restore", RESTORE);
    assert!(said.contains("restored from snapshot nightly.db"), "{said}");
}

#[test]
#[ignore = "long"]
fn a_wrong_value_from_before_a_compaction_gets_the_bytes_of_the_log() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    let mut workload = Workload::new(&drill, 3);
    workload.has_plain_writes = false;
    drill.shell("rm m3/snapshots/*");
    drill.complete("etcd-restore", RESTORE);
    workload.send(40);
    let put = json!({ "request_put": { "key": text("/pod"), "value": text("a marked value") } });
    workload.call(
        "kv/txn",
        json!({ "compare": [{ "key": text("/pod"), "target": "MOD" }], "success": [put] }),
    );
    workload.send(40);
    workload.compact(0);
    let truth = drill.all_keys();
    drill.shell(ONLY_M1);
    drill.flip(DATABASE, "marked value");
    let said = drill.complete("etcd-restore", RESTORE);
    assert!(
        said.contains("differs from its log in the key /pod")
            && said.contains("from the rescue of m1"),
        "{said}"
    );
    assert!(
        !said.contains("INCOMPLETE") && drill.all_keys() == truth,
        "{said}"
    );
}

#[test]
#[ignore = "long"]
fn survivors_that_differ_before_their_logs_are_both_offered() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.ctl("m1", &["put", "/old", "a marked value"]);
    drill.shell("rm m3/snapshots/*");
    drill.complete("etcd-restore", RESTORE);
    drill.ctl("m1", &["put", "/new", "x"]);
    drill.shell("sleep 1; for m in m1 m2 m3; do ./member stop $m; done; rm -r m3/data");
    drill.flip(DATABASE, "marked value");
    let (code, said) = drill.run_runbook("etcd-restore", RESTORE);
    assert!(
        code == Some(4) && said.contains("DIFFER in the key /old"),
        "{said}"
    );
    assert!(
        !said.contains("ANOTHER HISTORY") && !said.contains("stop service etcd"),
        "{said}"
    );
    let said = drill.complete("etcd-restore", &from("data of m2"));
    let journal = drill.firstlight(&["journal", "show", "last", "--json"]);
    assert!(journal.contains("has no witness for 1 of"), "{journal}");
    assert!(
        said.contains("lost: nothing that m1 has") && said.contains("right value of the key /old"),
        "{said}"
    );
    drill.ctl_script("ctl get /old | grep 'a marked value'");
    // A snapshot that differs can be continued by the member's log.
    drill.ctl("m1", &["put", "/newer", "x"]);
    drill.snapshot();
    drill.ctl("m1", &["put", "/newest", "x"]);
    let truth = drill.all_keys();
    drill.shell(ONLY_M1);
    drill.flip(DATABASE, "marked value");
    drill.complete("etcd-restore", &from("log of m1 + nightly.db"));
    assert_eq!(drill.all_keys(), truth);
}

#[test]
#[ignore = "long"]
fn a_rescue_after_an_alarm_has_every_write_and_a_file_that_is_cut_off_says_why_it_has_none() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.shell("rm m3/snapshots/*");
    drill.edit(
        "member",
        "--logger zap",
        "--quota-backend-bytes 1000000 --logger zap",
    );
    drill.complete("etcd-restore", RESTORE);
    let mut workload = Workload::new(&drill, 5);
    workload.send(150);
    workload.call(
        "kv/put",
        json!({ "key": text("/large"), "value": text("x".repeat(1_000_000)) }),
    );
    let truth = drill.all_keys();
    drill.shell(&format!("{ONLY_M1}; cp -a --sparse=always m1/data damaged"));
    let pages = super::rescue::Pages(fs::read(drill.cluster().join(DATABASE)).unwrap());
    drill.damage(&pages.without(&[*pages.keys().last().unwrap()]), "true");
    let said = drill.complete("etcd-restore", RESTORE);
    assert!(
        !said.contains("INCOMPLETE") && drill.all_keys() == truth,
        "{said}"
    );
    drill.damage(&pages.0[..8192], "true");
    let (code, said) = drill.run_runbook("etcd-restore", RESTORE);
    let (_, end) = said.rsplit_once("nothing was changed").unwrap();
    assert!(
        code != Some(0) && end.contains("cannot be rescued, because"),
        "{said}"
    );
}

#[test]
#[ignore = "long"]
fn data_that_etcd_does_not_serve_is_never_final() {
    if !installed() {
        return;
    }
    let drill = Drill::up("lost-quorum");
    // Each restored database gets another value than the file has.
    for tool in ["etcdctl", "etcdutl"] {
        if std::process::Command::new(tool)
            .arg("version")
            .output()
            .is_ok()
        {
            drill.wrap(tool, r#"case "$*" in *--initial-cluster-token*) {
 $real "$@" && for last; do :; done && LC_ALL=C sed -i s/worker-1/worker-2/g "$last/member/snap/db"; exit; } ;; esac"#);
        }
    }
    let phrase = "type: { another-plan: lose all writes to practice-etcd since the restore, ";
    let answers = (RESTORE.replace("type: { ", phrase))
        .replace("inputs: { ", "inputs: { not_served: choose another plan, ");
    let (_, said) = drill.run_runbook("etcd-restore", &answers);
    assert!(
        said.contains("the old data is back, because etcd did not serve"),
        "{said}"
    );
    let (code, said) = drill.run_runbook("etcd-restore", RESTORE);
    assert!(
        code == Some(4) && said.contains("etcd did not serve its keys"),
        "{said}"
    );
    let keep = from("data of m1").replace(
        "inputs: { ",
        "inputs: { not_served: keep the restored data, ",
    );
    // The wait also limits the start of the members, which is slow on a busy machine.
    let (code, said) = drill.run_runbook("etcd-restore", &format!("wait: 30s\n{keep}"));
    assert!(
        code != Some(0) && said.contains("differs from the file in 2 keys"),
        "{said}"
    );
    assert!(
        said.contains("With nightly.db, you lose 24 keys") && !said.contains("stops if"),
        "{said}"
    );
}

#[test]
#[ignore = "long"]
fn nothing_is_renamed_under_a_member_that_the_inventory_does_not_see() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.shell(
        r"cp member real; sed -i 's/^stop)/stop) exit 0/; s/^status)/status) exit 3;/' member",
    );
    drill.shell(r"sed -i 's/pid_file: .*/matches: UNSEEN/' practice.yaml");
    let (code, said) = drill.run_runbook("etcd-restore", RESTORE);
    assert!(
        code != Some(0) && said.contains("in place of UNSEEN"),
        "{said}"
    );
    drill.edit("practice.yaml", "UNSEEN", "no-such-program");
    let (code, said) = drill.run_runbook("etcd-restore", &format!("wait: 5s\n{RESTORE}"));
    drill.shell("cp real member; ! ls -d m?/data.aside-*");
    assert!(code != Some(0) && drill.all_run(), "{said}");
    assert!(said.contains("etcd still runs as process"), "{said}");
    assert_eq!(drill.keys("m1"), KEYS);
}
