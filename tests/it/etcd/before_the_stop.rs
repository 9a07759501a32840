//! What a restore of etcd checks before it stops a member, and what it leaves in place.

use std::{
    fs,
    os::unix::fs::symlink,
    process::{Child, Command, Stdio},
};

use super::{
    Drill, KEYS,
    clusters::{REPLACE, RESTORE},
    installed,
};
use etcd_formats::{
    limits::{FileNeeds, FreeSpace, HostLimits, Place, common_authority, obstacles, unknowns},
    member::EtcdMemberFacts,
};

/// A process with the name and the flags of an API server. Its port is closed.
pub struct ApiServer(Child);

impl Drop for ApiServer {
    fn drop(&mut self) {
        drop(self.0.kill());
        drop(self.0.wait());
    }
}

impl Drill {
    fn start_api_server(&self, flags: &[&str]) -> ApiServer {
        let program = self.cluster().join("kube-apiserver");
        symlink("/bin/sh", &program).unwrap();
        let settings = fs::read_to_string(self.cluster().join("m1/settings")).unwrap();
        let client = settings
            .lines()
            .find_map(|line| line.strip_prefix("CLIENT="));
        let started = Command::new(program)
            .args(["-c", "read -r line", "-", "--secure-port=1"])
            .arg(format!("--etcd-servers={}", client.unwrap()))
            .args(flags)
            .stdin(Stdio::piped())
            .spawn();
        ApiServer(started.unwrap())
    }

    #[track_caller]
    fn assert_refuses(&self, answers: &str, words: &[&str]) -> String {
        let (code, said) = self.run_runbook("etcd-restore", answers);
        assert!(
            code != Some(0) && words.iter().all(|word| said.contains(word)),
            "{said}"
        );
        assert!(!said.contains("stop service etcd"), "{said}");
        said
    }

    /// Saves a snapshot on m1, and returns the answers that restore it.
    fn answers_for_new_snapshot(&self, file: &str) -> String {
        let path = self.cluster().join(file).display().to_string();
        self.ctl("m1", &["snapshot", "save", &path]);
        let source = format!("course: restore, source: \"m1:{path}\"");
        RESTORE.replace("course: restore", &source)
    }
}

#[test]
#[ignore = "long"]
fn snapshots_in_the_data_directory_stay_where_they_are() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.edit("practice.yaml", "/m1/snapshots", "/m1/data");
    let answers = drill.answers_for_new_snapshot("m1/data/monday.db");
    for (runbook, answers) in [
        ("etcd-restore", &*answers),
        ("etcd-replace-member", REPLACE),
    ] {
        let (code, said) = drill.run_runbook(runbook, answers);
        assert_eq!(code, Some(0), "{said}");
        assert!(fs::exists(drill.cluster().join("m1/data/monday.db")).unwrap());
        assert_eq!(drill.keys("m1"), KEYS);
    }
    let (_, said) = drill.run_program(&["backup", "list", "--cluster", &drill.inventory()]);
    assert!(
        said.contains("monday.db") && !said.contains("aside"),
        "{said}"
    );
}

fn host(name: &str, limits: HostLimits) -> EtcdMemberFacts {
    EtcdMemberFacts {
        limits,
        ..EtcdMemberFacts::unknown(name)
    }
}

#[test]
fn a_snapshot_is_compared_with_each_limit_that_is_known() {
    let file = FileNeeds {
        bytes: 3 << 30,
        version: Some("3.7.0".to_owned()),
        encryption_keys: ["a (aescbc)".to_owned()].into(),
    };
    let with = |change: &dyn Fn(&mut HostLimits)| {
        let mut limits = HostLimits::default();
        change(&mut limits);
        obstacles(&[host("m1", limits.clone()), host("m2", limits)], &file).join("; ")
    };
    let free = |place, megabytes| {
        let path = "/d".to_owned();
        with(&|limits| {
            limits.free = vec![FreeSpace {
                place,
                path: path.clone(),
                megabytes,
            }];
        })
    };
    let release = |text: &str| with(&|limits| limits.release = Some(text.to_owned()));
    let keys = |key: &str| with(&|limits| limits.encryption_keys = Some([key.to_owned()].into()));
    for (found, expected) in [
        (with(&|_| {}), ""),
        (
            free(Place::Above, 6_273),
            "On m1, m2, /d needs 6274 MB free, and has 6273",
        ),
        (
            free(Place::Data, 3_201),
            "On m1, m2, /d needs 3202 MB free, and has 3201",
        ),
        (free(Place::Data, 3_202), ""),
        (
            free(Place::Log, 100),
            "On m1, m2, /d needs 130 MB free, and has 100",
        ),
        (
            release("3.6.14"),
            "On m1, m2, etcd 3.6 does not support the data of 3.7",
        ),
        (release("3.7.1"), ""),
        (
            keys("a (aesgcm)"),
            "On m1, m2, the API server lacks the encryption key a (aescbc)",
        ),
        (keys("a (aescbc)"), ""),
        (with(&|limits| limits.quota = Some(3 << 30)), ""),
    ] {
        assert_eq!(found, expected);
    }
    assert!(with(&|limits| limits.quota = Some(2 << 30)).contains("--quota-backend-bytes"));
    assert_eq!(
        unknowns(&[host("m1", HostLimits::default())], &file).len(),
        4
    );
}

#[test]
fn members_need_one_authority_in_common() {
    let judge = |trusted: [&str; 3]| {
        let members = ["m1", "m2", "m3"]
            .into_iter()
            .zip(trusted)
            .map(|(name, trusted)| {
                let authorities = trusted.chars().map(String::from).collect();
                host(
                    name,
                    HostLimits {
                        authorities,
                        ..HostLimits::default()
                    },
                )
            });
        common_authority(&members.collect::<Vec<_>>())
    };
    assert_eq!(judge(["ab", "b", ""]).as_deref(), Ok("m1, m2"));
    let why = judge(["a", "b", "a"]).unwrap_err();
    assert!(why.contains("on m1, m3 has another CA than on m2"), "{why}");
}

#[test]
#[ignore = "long"]
fn a_missing_encryption_key_ends_the_run_before_the_stop_unless_it_is_accepted() {
    const KEYS_FILE: &str = r#"resources:
  - providers:
      - aescbc: { keys: [{ "name": "key2", secret: c2VjcmV0 }] }
      # - name: key1
      - kms:
          name: key1
"#;
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    for (name, key) in [
        ("a", "aescbc:v1:key1"),
        ("b", "aescbc:v1:key2"),
        ("c", "kms:v2:key1"),
    ] {
        drill.ctl(
            "m1",
            &[
                "put",
                &format!("/registry/secrets/shop/{name}"),
                &format!("k8s:enc:{key}:x"),
            ],
        );
    }
    let answers = drill.answers_for_new_snapshot("m1/snapshots/old.db");
    let file = drill.cluster().join("keys.yaml");
    fs::write(&file, KEYS_FILE).unwrap();
    let api =
        drill.start_api_server(&[&format!("--encryption-provider-config={}", file.display())]);
    let said = drill.assert_refuses(
        &answers,
        &["On m1, the API server lacks the encryption key key1 (aescbc). Correct"],
    );
    assert!(!said.contains("key2") && !said.contains("(kms)"), "{said}");
    let accepted = answers + "override: { choose: I add it later }\n";
    drill.restore_until("Rename the old data", &accepted);
    drop(api);
}

#[test]
#[ignore = "long"]
fn the_quota_another_ca_and_a_moved_manifest_are_found_before_the_stop() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    let answers = drill.answers_for_new_snapshot("m1/snapshots/old.db");
    let dir = drill.cluster().display().to_string();
    let write = |file: &str, text: &str| fs::write(drill.cluster().join(file), text).unwrap();
    let settings = fs::read_to_string(drill.cluster().join("m2/settings")).unwrap();
    assert!(drill.service("stop", "m2"));
    write(
        "m2/settings",
        &format!("{settings}ETCD_QUOTA_BACKEND_BYTES=4096\n"),
    );
    drill.assert_refuses(&answers, &["On m2", "exceed --quota-backend-bytes=4096"]);

    write("m2/settings", &settings);
    assert!(drill.service("stop", "m3"));
    for member in ["m2", "m3"] {
        let pem = format!("-----BEGIN CERTIFICATE-----\n{member}\n-----END CERTIFICATE-----\n");
        write(&format!("{member}/ca.pem"), &pem);
        let flag = format!("ETCD_PEER_TRUSTED_CA_FILE={dir}/{member}/ca.pem\nETCD_INITIAL");
        drill.edit(&format!("{member}/settings"), "ETCD_INITIAL", &flag);
    }
    let (waits_briefly, moved) = (
        answers.clone() + "wait: 2s\n",
        drill.cluster().join("manifests.bak"),
    );
    drill.assert_refuses(&waits_briefly, &["on m2 has another CA than on m3"]);

    fs::create_dir(&moved).unwrap();
    fs::write(moved.join("etcd.yaml"), "").unwrap();
    drill.edit(
        "practice.yaml",
        &format!("{dir}/m2/settings"),
        &format!("{dir}/manifests/etcd.yaml"),
    );
    drill.edit("practice.yaml", "start, ", "start, manifests.firstlight, ");
    drill.assert_refuses(
        &waits_briefly,
        &["someone has moved the manifest of etcd to", "manifests.bak"],
    );
}

/// The copy of the runbook waits only briefly for the API server.
#[test]
#[ignore = "long"]
fn the_old_data_is_put_back_on_request_if_kubernetes_is_not_ready() {
    if !installed() || !testing::needs::programs(&["curl"]) {
        return;
    }
    let drill = Drill::up("healthy");
    let _api = drill.start_api_server(&["--encryption-provider-config=/no/such"]);
    // With a snapshot next to it, only `member` is renamed on m1.
    drill.edit("practice.yaml", "/m1/snapshots", "/m1/data");
    let answers = drill.answers_for_new_snapshot("m1/data/old.db");
    drill.ctl("m1", &["put", "/orders/after-the-snapshot", "x"]);
    let runbook = drill.cluster().join("etcd-restore.yaml");
    let text = runbook::shipped::by_file("etcd-restore.yaml")
        .unwrap()
        .yaml();
    fs::write(&runbook, text.replace("timeout: 225s", "timeout: 15s")).unwrap();
    let answers = format!(
        "format: 1\nrunbook: etcd-restore\nmode: recovery\nplan: practice\nacknowledge: {{ all: true }}\nrun: {{ all: true }}\n\
         skip: {{ kubernetes: it has no port }}\n{}",
        answers.replace("course:", "not_ready: put the old data back, course:")
    );
    let file = drill.cluster().join("answers.yaml");
    let (runbook, path) = (runbook.display().to_string(), file.display().to_string());
    fs::write(&file, &answers).unwrap();
    let (_, said) = drill.run_program(&[
        "run",
        &runbook,
        "--cluster",
        &drill.inventory(),
        "--answers",
        &path,
    ]);
    assert!(
        said.contains("step `go-back` asks for the phrase"),
        "{said}"
    );
    assert_eq!(drill.keys("m1"), KEYS, "{said}");

    let phrase = "type: { go-back: lose all writes to practice-etcd since the restore,";
    fs::write(&file, answers.replace("type: {", phrase)).unwrap();
    let (_, said) = drill.run_program(&["resume", "last", "--answers", &path]);
    assert!(said.contains("the old data is back, in place of"), "{said}");
    let report = drill.firstlight(&["report", "last"]);
    assert!(
        report.contains("every write between the restore and"),
        "{report}"
    );
    for member in ["m1", "m2", "m3"] {
        assert_eq!(drill.keys(member), KEYS + 1, "{said}");
    }
}

/// No member has data, so only the snapshot shows how much room is needed.
#[test]
#[ignore = "long"]
fn a_data_directory_on_a_small_disk_of_its_own_is_found_before_the_stop() {
    if !installed() || !testing::needs::mounts() {
        return;
    }
    let drill = Drill::up("all-lost");
    // A running member would not see the mount.
    assert!(!drill.service("status", "m1") && !drill.service("status", "m2"));
    let answers = format!(
        "format: 1\nrunbook: etcd-restore\nmode: recovery\nplan: practice\nacknowledge: {{ all: true }}\nrun: {{ all: true }}\n{RESTORE}"
    );
    fs::write(drill.cluster().join("answers.yaml"), answers).unwrap();
    let script = r#"mkdir -p m2/data && mount -t tmpfs -o size=20m disk m2/data &&
        exec "$0" run etcd-restore --cluster ./practice.yaml --answers answers.yaml"#;
    let ran = Command::new("unshare")
        .args(["--mount", "sh", "-c", script, crate::binary()])
        .current_dir(drill.cluster())
        .env("XDG_STATE_HOME", drill.state())
        .output()
        .unwrap();
    let said = String::from_utf8_lossy(&ran.stderr) + String::from_utf8_lossy(&ran.stdout);
    assert!(
        said.contains("m2/data needs 131 MB free, and has 20"),
        "{said}"
    );
    assert!(
        !ran.status.success() && !said.contains("stop service etcd"),
        "{said}"
    );
}

#[test]
fn only_a_difference_from_the_last_start_gets_a_note() {
    use etcd_kinds::differences_from_start as differences;
    // From etcd 3.4.23, without the members that do not matter.
    const LINE: &str = r#"{"level":"info","msg":"starting an etcd server","name":"m2","data-dir":"/srv/data","wal-dir":"","advertise-client-urls":["http://127.0.0.1:22360"],"listen-client-urls":["http://127.0.0.1:22360"]}"#;
    assert!(differences(LINE, "m2", "http://localhost:22360", "").is_empty());
    assert!(differences("", "other", "http://localhost:9", "/wal").is_empty());
    let notes = differences(LINE, "other", "http://127.0.0.1:9", "/wal").join("; ");
    for var in ["`member`", "`client`", "`wal_dir`"] {
        assert!(notes.contains(var), "{notes}");
    }
}
