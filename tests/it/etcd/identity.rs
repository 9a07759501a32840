//! Each class of the diagnosis against real members, and its way on.

use std::{fs, process::Command};

use super::{
    Drill, KEYS, UP,
    clusters::{REPLACE, RESTORE},
    installed, snapshots,
};
use crate::e2e::rig::{Rig, wait_for};
use testing::needs;

const ALL: [&str; 3] = ["m1", "m2", "m3"];

impl Drill {
    pub(super) fn shell(&self, line: &str) {
        let ran = Command::new("sh")
            .args(["-ec", line])
            .env("ETCDCTL_API", "3")
            .current_dir(self.cluster())
            .output()
            .unwrap();
        assert!(
            ran.status.success(),
            "{line}: {}",
            String::from_utf8_lossy(&ran.stderr)
        );
    }

    /// Runs the restore up to its diagnosis, and asserts that the output or the brief has these texts.
    pub(super) fn assert_diagnosis(&self, texts: &[&str]) {
        let said = self
            .run_runbook("etcd-restore", "inputs: { course: leave it }\n")
            .1
            + &self.firstlight(&["brief", "last"])
            + &self.firstlight(&["journal", "show", "last", "--json"]);
        texts
            .iter()
            .for_each(|text| assert!(said.contains(text), "{text}: {said}"));
    }

    pub(super) fn complete(&self, runbook: &str, answers: &str) -> String {
        let (code, said) = self.run_runbook(runbook, answers);
        assert_eq!(code, Some(0), "{said}");
        said
    }

    /// Sets the `--initial-cluster` of a member to the first members.
    fn set_initial_cluster(&self, member: &str, size: usize) {
        self.shell(&format!(
            "grep ^ALL= m3/settings | cut -d, -f1-{size} >>{member}/settings"
        ));
    }

    fn count(&self, member: &str, prefix: &str) -> usize {
        self.ctl(member, &["get", prefix, "--prefix", "--keys-only"])
            .split_whitespace()
            .count()
    }
}

#[test]
#[ignore = "long"]
fn a_member_in_a_cluster_of_its_own_is_named_and_replaced() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.set_initial_cluster("m1", 1);
    drill.shell("./member stop m1; rm -r m1/data; ./member start m1");
    drill.ctl("m1", &["put", "/default", "x"]);
    drill.ctl("m2", &["endpoint", "health"]);
    let (code, said) = drill.doctor();
    assert!(
        code != Some(0) && said.contains("different clusters"),
        "{said}"
    );
    drill.assert_diagnosis(&[
        "m1 against m2, m3",
        "firstlight start etcd-replace-member --cluster",
    ]);
    drill.set_initial_cluster("m1", 3);
    drill.complete("etcd-replace-member", REPLACE);
    assert_eq!(drill.keys("m1"), KEYS);
}

#[test]
#[ignore = "long"]
fn a_member_with_another_value_is_found_by_its_hash() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.shell("./member stop m2; LC_ALL=C sed -i s/made-up/made-Up/g m2/data/member/snap/db; ./member start m2");
    drill.ctl("m2", &["endpoint", "health"]);
    drill.assert_diagnosis(&["different data: m1, m3 against m2", "etcd-replace-member"]);
}

#[test]
#[ignore = "long"]
fn members_that_cannot_start_are_not_counted_and_a_foreign_snapshot_is_not_taken() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.recreate_with_flags("--snapshot-count 5");
    let put = |key: usize| drop(drill.ctl("m2", &["put", &format!("/orders/{key}"), "precious"]));
    put(0);
    drill.shell("./member stop m2; cp m2/data/member/snap/db early; ./member start m2");
    (1..20).for_each(put);
    drill.ctl("m3", &["endpoint", "health"]);
    drill.shell("./member stop m2; ./member stop m3; cp early m2/data/member/snap/db; rm m3/snapshots/*
        log=$(echo m3/data/member/wal/*.wal); printf X | dd of=$log bs=1 conv=notrunc seek=$(grep -abom1 precious $log | head -n 1 | cut -d: -f1)");
    fs::write(
        drill.cluster().join("m1/snapshots/staging.db"),
        snapshots::data("hourly-3.db"),
    )
    .unwrap();
    for member in ["m2", "m3"] {
        drill.service("start", member);
        wait_for("etcd refuses this data, too", UP, || {
            (!drill.service("status", member)).then_some(())
        });
    }
    let said = drill.complete("etcd-restore", RESTORE);
    for text in [
        "older than its last raft snapshot",
        "log is damaged",
        "data on 1 of 3",
        "1 of ANOTHER CLUSTER",
    ] {
        assert!(said.contains(text), "{text}: {said}");
    }
    assert_eq!(drill.keys("m3"), 20);
    let stored = Command::new("grep")
        .args(["-r", "precious"])
        .arg(drill.state())
        .status()
        .unwrap();
    assert_eq!(stored.code(), Some(1), "no value is stored");
}

#[test]
#[ignore = "long"]
fn a_deleted_namespace_comes_back_and_the_report_names_the_price() {
    if !installed() {
        return;
    }
    let drill = Drill::up("deleted-namespace");
    let list = drill.firstlight(&["backup", "list", "--cluster", &drill.inventory()]);
    assert!(
        list.contains(
            "origin ours\n      brings back 9 incl. billing; removes 4 in shop; sets back 1 in shop"
        ),
        "{list}"
    );
    let said = drill.complete(
        "etcd-restore",
        &RESTORE.replace("course: restore", "course: restore, source: hourly-2.db"),
    );
    assert!(
        said.contains("hourly-2.db still has the deleted namespace billing"),
        "{said}"
    );
    let report = drill.firstlight(&["report", "last"]);
    let lost = report
        .split("## ")
        .find(|part| part.starts_with("Lost"))
        .unwrap_or_default();
    assert!(
        lost.contains("deployment checkout") && lost.contains("configmap web"),
        "{report}"
    );
    assert_eq!(drill.count("m1", "/registry/deployments/billing/"), 2);
}

#[test]
#[ignore = "long"]
fn the_last_host_is_restored_alone_and_the_others_join_later() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.ctl("m1", &["endpoint", "health"]);
    drill.shell("./member off m2; ./member off m3");
    let (_, said) = drill.run_runbook(
        "etcd-restore",
        &format!("{RESTORE}leave_out: {{ m2: burnt, m3: burnt }}\n"),
    );
    assert!(
        said.contains("restored from surviving data of m1") && said.contains("etcd-replace-member"),
        "{said}"
    );
    drill.ctl("m1", &["put", "/orders/new", "x"]);
    drill.shell("rm m2/machine.off");
    let add = REPLACE.replace("m1", "m2") + "leave_out: { m3: burnt }\n";
    drill.set_initial_cluster("m2", 2);
    let (_, said) = drill.run_runbook("etcd-replace-member", &add);
    assert!(said.contains("m2 has a vote"), "{said}");
    drill.shell("rm m3/machine.off");
    drill.complete("etcd-replace-member", &REPLACE.replace("m1", "m3"));
    assert_eq!(
        ALL.map(|member| drill.count(member, "/orders/")),
        [KEYS + 1; 3]
    );
}

#[test]
#[ignore = "long"]
fn an_expired_certificate_and_a_forced_new_cluster_are_named_before_the_stop() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.shell("echo export ETCD_FORCE_NEW_CLUSTER=true >>m1/settings");
    drill.assert_diagnosis(&["A restore cannot repair m1"]);
    let (code, said) = drill.doctor();
    assert!(
        code != Some(0) && said.contains("--force-new-cluster"),
        "{said}"
    );

    let (key, mut params) = (
        rcgen::KeyPair::generate().unwrap(),
        rcgen::CertificateParams::new(["127.0.0.1".to_owned()]).unwrap(),
    );
    params.not_after = rcgen::date_time_ymd(2020, 1, 1);
    let pem = drill.cluster().join("old.pem").display().to_string();
    fs::write(
        &pem,
        params.self_signed(&key).unwrap().pem() + &key.serialize_pem(),
    )
    .unwrap();
    drill.shell("sed -i '/FORCE/d; s/CLIENT=http:/CLIENT=https:/' m?/settings");
    drill.edit("practice.yaml", "client: http:", "client: https:");
    drill.edit("practice.yaml", "ca_file: \"\"", &format!("ca_file: {pem}"));
    drill.recreate_with_flags(&format!("--cert-file {pem} --key-file {pem}"));
    drill.assert_diagnosis(&["A restore cannot repair m1, m2, m3", "old.pem has expired"]);
}

#[test]
#[ignore = "long"]
fn the_only_snapshot_of_former_hosts_is_restored_with_its_objects() {
    if !installed() {
        return;
    }
    let (drill, rig) = (Drill::up("all-lost"), Rig::bare());
    drill.shell(&format!(
        "mv {} m3/snapshots/nightly.db",
        snapshots::hourly_file(&rig, 3)
    ));
    let assert_refused_before_the_stop = |answers: &str, why: &str| {
        let (code, said) = drill.run_runbook("etcd-restore", answers);
        assert!(code == Some(4) && said.contains(why), "{said}");
        assert!(!said.contains("stop service etcd"), "{said}");
    };
    let older = snapshots::hourly_file(&rig, 1);
    drill.shell(&format!("mv {older} m1/snapshots/older.db"));
    assert_refused_before_the_stop(RESTORE, "source: nightly.db  # It has OTHER MEMBERS");
    drill.shell("rm m1/snapshots/older.db");
    let typo = RESTORE.replace("course: restore", "course: restore, source: daily.db");
    assert_refused_before_the_stop(&typo, "no entry daily.db");
    assert_refused_before_the_stop(RESTORE, "source: nightly.db");
    drill.complete("etcd-restore", &typo.replace("daily.db", "nightly.db"));
    drill.shell("for name in m1 m2 m3; do ./member start $name; done");
    drill.ctl("m1", &["endpoint", "health"]);
    let later = drill.cluster().join("later.db").display().to_string();
    // A release that raises the revision has compacted already.
    super::etcdctl(&drill.cluster(), "m1", &["compact", "--physical", "585"]);
    drill.ctl("m1", &["snapshot", "save", &later]);
    assert_eq!(
        snapshots::differences(&rig, &snapshots::hourly_file(&rig, 2), &later),
        snapshots::rows("hourly-2-to-hourly-3.tsv")
    );
}

/// The stand-in has the name and the flags of an API server, and answers with the file `readyz?verbose`.
#[test]
#[ignore = "long"]
fn doctor_asks_the_api_server_of_a_member() {
    if !installed() || !needs::programs(&["curl", "openssl"]) {
        return;
    }
    let drill = Drill::up("healthy");
    // A member can have several addresses.
    drill.shell(r"sed -i 's/client: \(.*\)/client: \1,\1/' practice.yaml");
    let port = std::net::TcpListener::bind("127.0.0.1:0")
        .unwrap()
        .local_addr()
        .unwrap()
        .port();
    drill.shell(&format!(
        "openssl req -x509 -newkey rsa:2048 -nodes -keyout api.key -out api.pem -subj /CN=api; cp /bin/sh kube-apiserver; . m1/settings
        ./kube-apiserver -c 'timeout 120 openssl s_server -accept 127.0.0.1:{port} -cert api.pem -key api.key -HTTP & echo $! >api.pid; wait' \
        sh --etcd-servers=$CLIENT --secure-port={port} >/dev/null 2>&1 &"
    ));
    wait_for("the stand-in listens", UP, || {
        std::net::TcpStream::connect(("127.0.0.1", port)).ok()
    });
    let [ready, failing] = [
        "200 OK\r\n\r\nok",
        "500 Error\r\n\r\n[+]etcd ok\n[-]informer-sync failed: reason withheld\n",
    ]
    .map(|answer| {
        fs::write(
            drill.cluster().join("readyz?verbose"),
            format!("HTTP/1.0 {answer}"),
        )
        .unwrap();
        drill.doctor()
    });
    drill.shell("kill $(cat api.pid)");
    assert_eq!(ready.0, Some(0), "{}", ready.1);
    assert!(
        failing.0 != Some(0) && failing.1.contains("informer-sync"),
        "{}",
        failing.1
    );
}

#[test]
#[ignore = "long"]
fn leaving_before_the_phrase_leaves_nothing_on_the_hosts() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.shell("ls -A m1 m2 m3 >before");
    let start = crate::screen::program(
        &[
            "start",
            "etcd-restore",
            "--cluster",
            &drill.inventory(),
            "--mode",
            "training",
        ],
        &drill.state(),
    );
    let mut terminal = crate::screen::Terminal::run(start, (24, 80));
    terminal.wait("Enter accepts 3 consequences");
    terminal.press("\r");
    let page = terminal.follow_until(|text| text.contains("type to confirm"));
    assert!(
        crate::screen::flowed(&page).contains("you lose nothing"),
        "{page}"
    );
    terminal.signal(rustix::process::Signal::TERM);
    terminal.code();
    drill.shell("ls -A m1 m2 m3 | diff before - >&2");
}
