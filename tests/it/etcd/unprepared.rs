//! Sites without an inventory or without snapshots, and members that do not start for another reason than their data.

use std::{fs, process::Command};

use super::{
    Drill, IN_SNAPSHOT, KEYS,
    clusters::{REPLACE, RESTORE},
    installed,
};
use crate::e2e::rig::Rig;
use etcd_formats::last_error::LogFindings;
use testing::needs;

const FLAGS: &str = "--name=e1 --data-dir=/etc/data --initial-advertise-peer-urls=http://127.0.0.1:2380 --advertise-client-urls=http://127.0.0.1:2379";

/// Defines `systemctl_says TEXT`.
const STAND_IN: &str = r#"mkdir -p bin; PATH=$PWD/bin:$PATH
systemctl_says() { printf '%s\n' "$@" >said; printf '#!/bin/sh\ncat %s\n' "$PWD/said" >bin/systemctl; chmod +x bin/systemctl; }
systemctl_says"#;

#[test]
fn a_stopped_member_is_found_wherever_its_settings_are() {
    if !needs::mounts() {
        return;
    }
    let manifest = |path| {
        format!("mkdir -p /etc/kubernetes/manifests; printf '    - %s\\n' etcd {FLAGS} >{path}")
    };
    let unit = |line: &str| {
        format!(
            "systemctl_says 'ExecStart={{ path=/opt/etcd ; argv[]=/opt/etcd {line} ; pid=0 }}' 'EnvironmentFiles=/etc/own (ignore_errors=no)'"
        )
    };
    for (setup, expected) in [
        (
            manifest("/etc/kubernetes/etcd.yaml"),
            "manifests.firstlight",
        ),
        (
            manifest("/etc/kubernetes/etcd.yaml.off") + "; " + &unit(""),
            "manifests.firstlight",
        ),
        (unit(FLAGS), "--data-dir={{"),
        (unit(&FLAGS.replace('=', " ")), "matches: /opt/etcd"),
        (
            format!(
                "echo 'OPTIONS=\"{FLAGS}\"' >/etc/own; {}",
                unit("${OPTIONS}")
            ),
            "settings_file: /etc/own",
        ),
        (
            format!(
                "printf '%s\\n' {FLAGS} | sed 's/--//; s/=/: /' >/etc/e.yml; {}",
                unit("--config-file /etc/e.yml")
            ),
            "matches: /opt/etcd",
        ),
    ] {
        let rig = Rig::bare();
        let script = format!(
            r#"{STAND_IN}; mkdir etc; cp -R /etc/passwd /etc/alternatives etc; mount --bind etc /etc; {setup}
            mkdir -p var/backups/etcd; touch var/backups/etcd/nightly.db; mount --bind var /var
            "$0" discover west --etcd localhost --out -; "$0" start etcd-restore --host localhost --plain"#
        );
        let ran = Command::new("unshare")
            .args([
                "--mount",
                "--net",
                "--pid",
                "--fork",
                "--mount-proc",
                "sh",
                "-ec",
                &script,
                crate::binary(),
            ])
            .current_dir(rig.path(""))
            .env("XDG_STATE_HOME", rig.state())
            .env("XDG_CONFIG_HOME", rig.path("config"))
            .output()
            .unwrap();
        let said = String::from_utf8_lossy(&ran.stdout) + String::from_utf8_lossy(&ran.stderr);
        assert!(
            said.contains("e1=http://127.0.0.1:2380")
                && said.contains("snapshots: /var/backups/etcd")
                && said.contains(expected)
                && !said.contains("UNSEEN"),
            "{setup}\n{said}"
        );
    }
}

#[test]
fn the_last_error_is_found_in_each_format_until_the_member_serves() {
    let json = r#"{"level":"fatal","msg":"discovery failed","error":"no space left on device"}"#;
    let (of_pod, of_docker) = (
        format!("2026-01-01T00:00:00Z stderr F {json}"),
        serde_json::json!({ "log": json }).to_string(),
    );
    let full = Some("discovery failed: no space left on device");
    for (lines, expected) in [
        (
            vec![json, "etcd.service: Failed with result 'exit-code'."],
            full,
        ),
        (vec![&of_pod], full),
        (vec![&of_docker], full),
        (
            vec!["2026-01-01 00:00:00.1 C | etcdmain: permission denied"],
            Some("etcdmain: permission denied"),
        ),
        (
            vec!["panic: invalid freelist page", "goroutine 1 [running]:"],
            Some("panic: invalid freelist page"),
        ),
        (
            vec![
                json,
                r#"{"level":"info","msg":"ready to serve client requests"}"#,
            ],
            None,
        ),
        (
            vec![r#"{"level":"warn","msg":"took too long","error":"a key"}"#],
            None,
        ),
    ] {
        assert_eq!(LogFindings::read(&lines).last_error.as_deref(), expected);
    }
}

impl Drill {
    /// Runs a script, and then Firstlight with the same mounts. Returns the output, and the report.
    fn run_after(&self, script: &str, runbook: &str, answers: &str, options: &str) -> String {
        let head = format!(
            "format: 1\nrunbook: {runbook}\nmode: recovery\nplan: practice\nacknowledge: {{ all: true }}\nrun: {{ all: true }}\n"
        );
        fs::write(self.cluster().join("answers.yaml"), head + answers).unwrap();
        let script = format!(
            r#"set -e; {STAND_IN}; {script}
            "$0" run {runbook} --cluster ./practice.yaml --answers answers.yaml --beside --verbose {options} || :; "$0" report last"#
        );
        let ran = Command::new("unshare")
            .args(["--mount", "sh", "-c", &script, crate::binary()])
            .current_dir(self.cluster())
            .env("XDG_STATE_HOME", self.state())
            .output()
            .unwrap();
        (String::from_utf8_lossy(&ran.stdout) + String::from_utf8_lossy(&ran.stderr)).into_owned()
    }

    fn diagnose_after(&self, script: &str) -> String {
        self.run_after(
            script,
            "etcd-restore",
            &(RESTORE.replace("course: restore", "course: leave it") + "wait: 1s\n"),
            "",
        )
    }
}

#[test]
#[ignore = "long"]
fn a_cause_that_no_restore_repairs_is_named() {
    if !installed() || !needs::mounts() || !needs::programs(&["openssl", "ip"]) {
        return;
    }
    let drill = Drill::up("healthy");
    drill.shell("./member stop m2; cp m2/settings practice.yaml m2/snapshots");
    for (script, expected) in [
        (
            "echo ETCD_LISTEN_PEER_URLS=http://203.0.113.9:2380 >>m2/settings
            ! unshare --net sh -c 'ip link set lo up; timeout 20 etcd --data-dir m2/data --listen-peer-urls http://203.0.113.9:2380' 2>>m2/log",
            ["203.0.113.9, an address that the host no longer has", "Last error of m2"],
        ),
        ("mount -t tmpfs -o size=1m disk m2/data", ["m2/data is full", "cannot repair m2"]),
        ("systemctl_says inactive; sed -i 's/start, /&manifests.firstlight, /' practice.yaml", ["kubelet does not run", "cannot repair"]),
    ] {
        let said = drill.diagnose_after(script);
        assert!(expected.iter().all(|words| said.contains(words)), "{expected:?}\n{said}");
        drill.shell("cp m2/snapshots/settings m2; cp m2/snapshots/practice.yaml .");
    }
}

#[test]
#[ignore = "long"]
fn an_expired_certificate_of_the_api_server_fails_the_doctor_but_blocks_no_restore() {
    if !installed() || !needs::mounts() || !needs::programs(&["openssl"]) {
        return;
    }
    let drill = Drill::up("lost-quorum");
    let script = format!(
        "openssl req -new -newkey ed25519 -nodes -keyout key -subj /CN=api | openssl x509 -req -signkey key -days 0 -out api.crt
        sleep 1; . m1/settings; systemctl_says \"ExecStart=--etcd-servers=$CLIENT --etcd-certfile=$PWD/api.crt\"
        printf '#!/bin/sh\\necho status 200' >bin/curl; chmod +x bin/curl
        ! {} doctor ./practice.yaml --json",
        crate::binary()
    );
    let said = drill.run_after(&script, "etcd-restore", RESTORE, "");
    assert!(
        said.contains("it blocks no recovery") && said.contains("warning: On m1"),
        "{said}"
    );
    drill.assert_keys(KEYS);
    let brief = drill.firstlight(&["brief", "last"]);
    assert!(
        brief
            .lines()
            .any(|line| line.starts_with("to do") && line.contains("api.crt has expired")),
        "{brief}"
    );
}

#[test]
#[ignore = "long"]
fn the_printed_commands_end_the_alarm_of_a_full_database() {
    if !installed() || !needs::mounts() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.recreate_with_flags("--quota-backend-bytes 500000");
    drill.ctl("m1", &["put", "/a", "b"]);
    let put = || {
        super::etcdctl(&drill.cluster(), "m1", &["put", "/a", &"x".repeat(30_000)])
            .status
            .success()
    };
    assert!((0..200).any(|_| !put()));
    let (code, said) = drill.doctor();
    assert!(
        code != Some(0) && said.contains("NOSPACE") && said.contains("alarm disarm"),
        "{said}"
    );
    let said = drill.diagnose_after(":");
    let commands: Vec<_> = said
        .lines()
        .map(str::trim)
        .filter(|line| line.starts_with("ctl"))
        .take(3)
        .collect();
    drill.shell(&commands.join("\n"));
    assert!(put(), "{said}");
}

#[test]
#[ignore = "long"]
fn new_data_belongs_to_the_user_of_the_unit_or_of_the_process() {
    if !installed() || !needs::mounts() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.edit(
        "member",
        "setsid etcd",
        "setsid setpriv --reuid nobody --clear-groups --regid 65534 etcd",
    );
    drill.shell("for m in m1 m2 m3; do ./member stop $m; done; chmod a+x .. . m?; chown -R nobody m2/data m3/data; ./member start m2; ./member start m3");
    let unit = "systemctl_says User=nobody Environment=ETCD_DATA_DIR=$PWD/m1/data";
    let said = drill.diagnose_after(unit);
    assert!(
        said.contains("its data belongs to root, but etcd runs as nobody"),
        "{said}"
    );
    let said = drill.run_after(unit, "etcd-replace-member", REPLACE, "");
    assert!(said.contains("m1 was replaced"), "{said}");
    // Every 30 seconds, etcd lists its old files, and exits if it cannot. So m2 has to keep its access.
    let said = drill.run_after(
        &format!("{unit}; ./member stop m1; ./member stop m3; chmod a+rx m2/data; chown root m1/data m2/data"),
        "etcd-restore",
        RESTORE,
        "",
    );
    assert!(
        said.contains("keeps the old owner: nobody on m3.") && said.contains("is UP"),
        "{said}"
    );
    drill.assert_keys(KEYS);
}

#[test]
#[ignore = "long"]
fn a_snapshot_can_be_one_file_a_copy_of_kubeadm_or_on_this_machine() {
    if !installed() || !needs::mounts() {
        return;
    }
    let drill = Drill::up("all-lost");
    let script = "copy=tmp/kubeadm-backup-etcd-1/etcd/member/snap; mkdir -p $copy; head -c -32 m3/snapshots/nightly.db >$copy/db
        cp m3/snapshots/nightly.db mine.db
        sed -i 's,m3/snapshots,&/nightly.db,; s,snapshots: .*m[12]/snapshots.*,snapshots: none,; s,m1/settings,manifests/etcd.yaml,' practice.yaml";
    let said = drill.run_after(
        script,
        "etcd-restore",
        &RESTORE.replace("course: restore", "course: restore, source: mine.db"),
        "--backup mine.db",
    );
    assert!(
        said.contains("3 snapshots can be read\n")
            && said.contains("restored from snapshot mine.db"),
        "{said}"
    );
    assert_eq!(drill.keys("m2"), IN_SNAPSHOT);
    let said = drill.run_after(":", "etcd-restore", RESTORE, "--backup practice.yaml");
    assert!(
        said.contains("cannot be restored: it is no snapshot"),
        "{said}"
    );
}

#[test]
#[ignore = "long"]
fn new_machines_take_the_old_snapshot_only_if_it_is_named() {
    if !installed() || !needs::mounts() {
        return;
    }
    let (drill, rig) = (Drill::up("healthy"), Rig::bare());
    let option = format!("--backup {}", super::snapshots::hourly_file(&rig, 3));
    let said = drill.run_after(
        "rm m3/snapshots/*",
        "etcd-restore",
        &RESTORE.replace("course: restore", "course: restore, planned: hourly-3.db"),
        &option,
    );
    assert!(
        said.contains("keys that these members had before the restore")
            && said.contains("restore FOREIGN hourly-3.db"),
        "{said}"
    );
    let journal = drill.firstlight(&["journal", "show", "last", "--json"]);
    assert!(
        journal.contains("If these are new machines") && journal.contains(r#""never_first":true"#)
    );
    assert_eq!(drill.keys("m1"), 0);
}

#[test]
fn a_pod_of_a_chart_is_refused_and_a_kubeconfig_is_no_k3s() {
    if !needs::mounts() {
        return;
    }
    let pod = |id: &str| {
        format!(
            "cp /bin/sh etcd; ./etcd -c 'sleep 20; :' --name=e1 --data-dir=/data & until [ $(cat /proc/$!/comm) = etcd ]; do :; done
            echo 0::/kubepods/burstable/pod{id}/7 >cgroup; mount --bind cgroup /proc/$!/cgroup"
        )
    };
    let kubeconfig =
        "mkdir -p etc/rancher/k3s; cp -R /etc/passwd /etc/alternatives etc; mount --bind etc /etc";
    for (setup, is_refused) in [
        (pod("0a1b2c3d-0a1b-0a1b-0a1b-0a1b2c3d4e5f"), true),
        (pod("0a1b2c3d0a1b0a1b0a1b0a1b2c3d4e5f"), false),
        (kubeconfig.to_owned(), false),
    ] {
        let rig = Rig::bare();
        let script = format!(r#"{STAND_IN}; {setup}; "$0" discover west --etcd localhost --out -"#);
        let ran = Command::new("unshare")
            .args(["--mount", "--net", "--pid", "--fork", "--mount-proc"])
            .args(["sh", "-ec", &script, crate::binary()])
            .current_dir(rig.path(""))
            .env("XDG_STATE_HOME", rig.state())
            .output()
            .unwrap();
        let said = String::from_utf8_lossy(&ran.stdout) + String::from_utf8_lossy(&ran.stderr);
        let said = said.split_whitespace().collect::<Vec<_>>().join(" ");
        assert_eq!(said.contains("not a static one"), is_refused, "{said}");
        assert!(said.contains("etcd") && !said.contains("k3s"), "{said}");
    }
}

#[test]
fn k3s_and_rke2_are_sent_to_their_own_restore() {
    if !needs::mounts() {
        return;
    }
    // RKE2 runs etcd as a pod, with this configuration file.
    let pod = "cp /bin/sh etcd; ./etcd -c 'sleep 20; :' --config-file=/var/lib/rancher/rke2/server/db/etcd/config &";
    for (product, process) in [("k3s", ""), ("rke2", ""), ("rke2", pod)] {
        let rig = Rig::bare();
        let script = format!(
            r#"{STAND_IN}; mkdir -p var/lib/rancher/{product}/server/db/etcd; mount --bind var /var; {process}
            "$0" start --host localhost --plain"#
        );
        let ran = Command::new("unshare")
            .args(["--mount", "--net", "--pid", "--fork", "--mount-proc"])
            .args(["sh", "-ec", &script, crate::binary()])
            .current_dir(rig.path(""))
            .env("XDG_STATE_HOME", rig.state())
            .env("XDG_CONFIG_HOME", rig.path("config"))
            .output()
            .unwrap();
        let said = String::from_utf8_lossy(&ran.stdout) + String::from_utf8_lossy(&ran.stderr);
        let said = said.split_whitespace().collect::<Vec<_>>().join(" ");
        let restore = format!("{product} server --cluster-reset");
        assert!(said.contains(&restore) && !said.contains("mv "), "{said}");
        assert!(!rig.path("config").exists());
    }
}

#[test]
#[ignore = "long"]
fn doctor_fails_only_while_a_member_logs_that_it_cannot_call_one_that_serves() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    let list = drill.ctl("m1", &["member", "list"]);
    let line = list.lines().find(|line| line.contains(" m2,")).unwrap();
    let warning = format!(
        r#"{{"level":"warn","msg":"prober detected unhealthy status","remote-peer-id":"{}","error":"lookup m2: no such host"}}"#,
        line.split(',').next().unwrap()
    );
    drill.shell(&format!("echo '{warning}' | tee warning >>m3/log"));
    let (code, said) = drill.doctor();
    assert_eq!(code, Some(0), "{said}");
    let repeat = "for _ in $(seq 200); do cat warning >>m3/log; sleep 1; done";
    let mut writer = Command::new("sh");
    let mut writer = writer
        .args(["-c", repeat])
        .current_dir(drill.cluster())
        .spawn()
        .unwrap();
    let (code, said) = drill.doctor();
    let diagnosis = drill.run_runbook("etcd-restore", "inputs: { course: leave it }\nwait: 1s\n");
    writer.kill().unwrap();
    writer.wait().unwrap();
    let said = said.split_whitespace().collect::<Vec<_>>().join(" ");
    assert_eq!(code, Some(22), "{said}");
    assert!(
        said.contains("cannot call m2") && said.contains("no such host"),
        "{said}"
    );
    assert!(
        diagnosis.1.contains("m3 is up, but cannot call m2"),
        "{}",
        diagnosis.1
    );
}
