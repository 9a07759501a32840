//! The replay of a log whose first file is gone, on a real etcd.

use std::{cell::Cell, fs};

use serde_json::Value;

use super::{Drill, clusters::RESTORE, installed};

const STOP: &str = "for m in m1 m2 m3; do ./member stop $m; done";
const START: &str = "for m in m1 m2 m3; do ./member start $m; done";

impl Drill {
    /// The snapshot is older than every file `.snap`. After it, a member was replaced, leases changed, and etcd compacted.
    fn aged() -> Self {
        let drill = Self::up("healthy");
        drill.recreate_with_flags("--snapshot-count 10 --max-wals 1");
        drill.write_keys(0..1, "old");
        // A file of the log has 64 MB.
        drill.shell(
            r"rm m3/snapshots/*; . m1/settings; head -c 1500000 /dev/zero | tr '\0' x >large
            for _ in $(seq 45); do etcdctl --endpoints $CLIENT --command-timeout 1m put /large <large; done",
        );
        drill.ctl("m1", &["del", "/large"]);
        drill.compact();
        drill.ctl("m1", &["defrag", "--cluster", "--command-timeout", "1m"]);
        let (revoked, _kept) = (drill.put_leased("/revoked"), drill.put_leased("/kept"));
        drill.write_keys(1..20, "old");
        let applied = drill.snapshot().applied_index.unwrap();

        drill.replace_m3();
        drill.ctl("m1", &["lease", "revoke", &revoked]);
        drill.put_leased("/later");
        drill.write_keys(20..50, "new");
        drill.ctl("m1", &["del", "--prefix", "/k/1"]);
        drill.compact();
        drill.write_keys(50..90, "new");
        // etcd deletes old files when it starts.
        drill.shell("./member stop m1; ./member start m1");
        drill.ctl("m1", &["put", "/k/3", "changed"]);
        for (part, ending, oldest) in [("wal", ".wal", 0), ("snap", ".snap", applied)] {
            let files = fs::read_dir(drill.cluster().join("m1/data/member").join(part)).unwrap();
            for name in files.map(|file| file.unwrap().file_name()) {
                let index = etcd_formats::wal::index_in_name(name.to_str().unwrap(), ending);
                assert!(
                    index.is_none_or(|index| index > oldest),
                    "{}",
                    name.display()
                );
            }
        }
        drill
    }

    fn put_leased(&self, key: &str) -> String {
        let granted = self.ctl("m1", &["lease", "grant", "3600"]);
        let lease = granted.split(' ').nth(1).unwrap();
        self.ctl("m1", &["put", key, "x", "--lease", lease]);
        lease.to_owned()
    }

    fn compact(&self) {
        let written: Value =
            serde_json::from_str(&self.ctl("m1", &["put", "/compacted", "x", "-w", "json"]))
                .unwrap();
        let revision = written["header"]["revision"].to_string();
        self.ctl("m1", &["compact", "--physical", &revision]);
    }

    fn replace_m3(&self) {
        let list = self.ctl("m1", &["member", "list"]);
        let line = list.lines().find(|line| line.contains(" m3,")).unwrap();
        let fields: Vec<_> = line.split(", ").collect();
        self.shell("./member stop m3; rm -r m3/data; echo ETCD_INITIAL_CLUSTER_STATE=existing >>m3/settings");
        self.ctl("m1", &["member", "remove", fields[0]]);
        self.ctl("m1", &["member", "add", "m3", "--peer-urls", fields[3]]);
        self.shell("./member start m3");
        self.ctl("m3", &["endpoint", "health"]);
    }

    /// Every key with its value, its revisions and its lease, and the leases that live for an hour.
    fn contents(&self) -> (Value, Vec<String>) {
        let all: Value =
            serde_json::from_str(&self.ctl("m1", &["get", "--prefix", "/", "-w", "json"])).unwrap();
        let listed = self.ctl("m1", &["lease", "list"]);
        let mut leases: Vec<_> = listed.lines().skip(1).map(str::to_owned).collect();
        leases.retain(|lease| {
            self.ctl("m1", &["lease", "timetolive", lease])
                .contains("TTL(3600s)")
        });
        leases.sort();
        (all["kvs"].clone(), leases)
    }

    /// Leaves only the log of m1, and the snapshot. `damaged` has a copy of that member's data.
    fn lose_the_databases(&self) {
        self.shell(&format!(
            "{STOP}; dd if=/dev/zero of=m1/data/member/snap/db bs=4096 count=2 conv=notrunc
            rm -r m2/data m3/data; cp -a --sparse=always m1/data damaged"
        ));
    }
}

#[test]
#[ignore = "long"]
fn an_old_log_gives_every_key_and_lease_and_a_damaged_one_its_beginning() {
    if !installed() {
        return;
    }
    let drill = Drill::aged();
    let before_the_damage = drill.contents();
    assert_eq!(before_the_damage.1.len(), 2);
    drill.ctl("m1", &["put", "/torn-record", "x"]);
    drill.write_keys(90..110, "last");
    let confirmed = drill.contents();
    drill.lose_the_databases();
    let tear = "LC_ALL=C sed -i s/torn-record/torn-recorD/ damaged/member/wal/*.wal";
    for (damage, expected, says) in [
        ("true", &confirmed, "is intact"),
        (tear, &before_the_damage, "later writes may be lost"),
    ] {
        drill.shell(&format!(
            "{STOP}; {damage}; rm -rf m?/data m?/data.aside-*; cp -a damaged m1/data"
        ));
        let said = drill.complete("etcd-restore", RESTORE) + &drill.firstlight(&["report", "last"]);
        drill.shell(&format!("{START}; diff -r damaged m1/data.aside-*/"));
        assert_eq!(drill.contents(), *expected, "{said}");
        assert!(said.contains(says), "{said}");
    }
}

#[test]
#[ignore = "long"]
fn the_failure_of_a_replay_is_a_new_choice() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.lose_the_databases();
    drill.shell(
        r#"mkdir bin; cat >bin/etcd <<END
#!/bin/sh
case "\$*" in *--force-new-cluster*) exit 1 ;; *) exec $(command -v etcd) "\$@" ;; esac
END
        chmod +x bin/etcd"#,
    );
    let mut terminal = drill.open_wizard();
    let is_asked = Cell::new(false);
    terminal.follow_until(|text| {
        if text.contains("What do you want to restore") && text.contains("The log was not replayed")
        {
            is_asked.set(true);
        }
        text.contains("type to confirm: start")
    });
    assert!(is_asked.get());
    let last = terminal.follow_until(|text| text.contains("The session is over"));
    assert!(last.contains("Old data"), "{last}");
}

#[test]
#[ignore = "long"]
fn the_result_of_an_answers_file_names_a_failed_replay_and_a_dead_end_what_is_left() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.lose_the_databases();
    drill.shell("mv m3/snapshots/nightly.db .; rm m1/data/member/wal/*; cp practice.yaml with-snapshots.yaml");
    drill.shell("sed -i 's/snapshots: [^,}]*/snapshots: none/' practice.yaml");
    let (code, said) = drill.run_runbook("etcd-restore", RESTORE);
    assert!(
        code != Some(0)
            && said.contains("Keep what is left")
            && said.contains("the damaged data of m1")
            && !said.contains("copy it to"),
        "{said}"
    );
    drill.shell(
        r#"mv nightly.db m3/snapshots; cp -a damaged/member/wal m1/data/member; mv with-snapshots.yaml practice.yaml; mkdir bin; cat >bin/etcd <<END
#!/bin/sh
case "\$*" in *--force-new-cluster*) exit 1 ;; *) exec $(command -v etcd) "\$@" ;; esac
END
        chmod +x bin/etcd"#,
    );
    let (code, said) = drill.run_runbook("etcd-restore", RESTORE);
    assert!(
        code == Some(4)
            && said.contains("log of m1 is not used: etcd cannot read it")
            && said.contains("source: nightly.db"),
        "{said}"
    );
    let file = drill.cluster().join("answers.yaml");
    let named = std::fs::read_to_string(&file)
        .unwrap()
        .replace("course: restore", "course: restore, source: nightly.db");
    std::fs::write(&file, named).unwrap();
    let (code, said) = drill.run_program(&["resume", "last", "--answers", file.to_str().unwrap()]);
    assert_eq!(code, Some(0), "{said}");
    assert!(said.contains("also those in the log of m1"), "{said}");
    drill.assert_keys(super::IN_SNAPSHOT);
}
