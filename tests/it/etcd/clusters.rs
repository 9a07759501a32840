//! Clusters of etcd that are not set up like the practice cluster, or are in another state.

use std::{
    fs,
    io::{BufRead as _, BufReader},
    process::Command,
};

use rustix::process::{Pid, Signal, kill_process};

use super::{Drill, KEYS, etcdctl, installed};
use testing::needs;

/// The answers for a restore, and for replacing m1.
pub const RESTORE: &str = "tick: { all: true }\ninputs: { course: restore }\ntype: { stop: stop practice-etcd, start: start practice-etcd }\n";
pub const REPLACE: &str = "inputs: { lost: m1 }\ntype: { stop: replace m1 }\n";

fn output_of(mut command: Command) -> (Option<i32>, String) {
    let out = command.output().unwrap();
    let said = String::from_utf8_lossy(&out.stderr) + String::from_utf8_lossy(&out.stdout);
    (out.status.code(), said.into_owned())
}

impl Drill {
    /// A practice cluster that is up.
    pub(super) fn up(scenario: &str) -> Self {
        let drill = Self::new();
        let out = drill.run(&["--scenario", scenario, "up"]);
        assert!(
            out.status.success(),
            "{}",
            String::from_utf8_lossy(&out.stderr)
        );
        drill
    }

    pub(super) fn edit(&self, file: &str, from: &str, to: &str) {
        let path = self.cluster().join(file);
        let text = fs::read_to_string(&path).unwrap();
        assert!(text.contains(from), "{file}: {from}: {text}");
        fs::write(&path, text.replace(from, to)).unwrap();
    }

    /// Runs `etcdctl` against a member, and retries until the cluster is up.
    pub(super) fn ctl(&self, member: &str, args: &[&str]) -> String {
        for _ in 0..100 {
            let ended = etcdctl(&self.cluster(), member, args);
            if ended.status.success() {
                return String::from_utf8(ended.stdout).unwrap();
            }
            std::thread::sleep(std::time::Duration::from_millis(200));
        }
        panic!("{args:?} does not succeed");
    }

    /// Starts every member again, as a new cluster whose members have these flags too.
    pub(super) fn recreate_with_flags(&self, flags: &str) {
        self.edit("member", "--logger zap", &format!("{flags} --logger zap"));
        for member in ["m1", "m2", "m3"] {
            assert!(self.service("stop", member));
            fs::remove_dir_all(self.cluster().join(member).join("data")).unwrap();
        }
        for member in ["m1", "m2", "m3"] {
            assert!(self.service("start", member));
        }
    }

    /// Runs a runbook to its end, and returns the exit code and the output.
    pub(super) fn run_runbook(&self, runbook: &str, answers: &str) -> (Option<i32>, String) {
        output_of(self.runbook_command(runbook, answers))
    }

    /// Runs the restore until the step with this title begins, and returns the output.
    pub(super) fn restore_until(&self, title: &str, answers: &str) -> String {
        let mut command = self.runbook_command("etcd-restore", answers);
        let (output, writer) = std::io::pipe().unwrap();
        let mut child = command
            .stdout(writer.try_clone().unwrap())
            .stderr(writer)
            .spawn()
            .unwrap();
        // It keeps the pipe open.
        drop(command);
        let (mut output, mut said, heading) = (
            BufReader::new(output),
            String::new(),
            format!("== {title}\n"),
        );
        while !said.ends_with(&heading) && output.read_line(&mut said).unwrap() > 0 {}
        kill_process(Pid::from_child(&child), Signal::TERM).unwrap();
        child.wait().unwrap();
        assert!(said.ends_with(&heading), "{said}");
        said
    }

    fn runbook_command(&self, runbook: &str, answers: &str) -> Command {
        let wait = if answers.contains("wait:") {
            ""
        } else {
            "wait: 1min\n"
        };
        let text = format!(
            "format: 1\nrunbook: {runbook}\nmode: recovery\nplan: practice\nacknowledge: {{ all: true }}\nrun: {{ all: true }}\n{wait}{answers}"
        );
        let file = self.cluster().join("answers.yaml");
        fs::write(&file, text).unwrap();
        self.command(&[
            "run",
            "--verbose",
            runbook,
            "--cluster",
            &self.inventory(),
            "--answers",
            &file.display().to_string(),
            "--beside",
        ])
    }

    pub(super) fn inventory(&self) -> String {
        self.cluster().join("practice.yaml").display().to_string()
    }

    pub(super) fn run_program(&self, args: &[&str]) -> (Option<i32>, String) {
        output_of(self.command(args))
    }

    pub(super) fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(crate::binary());
        // The etcdctl that Firstlight runs must not inherit these.
        command
            .env("ETCDCTL_ENDPOINTS", "http://127.0.0.1:1")
            .env("https_proxy", "http://127.0.0.1:1");
        command
            .args(args)
            .env("XDG_STATE_HOME", self.state())
            .env("PATH", self.path());
        command
    }

    pub(super) fn doctor(&self) -> (Option<i32>, String) {
        self.run_program(&["doctor", &self.inventory()])
    }

    pub(super) fn all_run(&self) -> bool {
        ["m1", "m2", "m3"]
            .into_iter()
            .all(|member| self.service("status", member))
    }
}

/// The old write-ahead log contains the deletion, so it would undo the restore.
#[test]
#[ignore = "long"]
fn a_write_ahead_log_elsewhere_is_restored_too() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.recreate_with_flags("--wal-dir \"$dir/log-disk\"");
    for key in 0..20 {
        drill.ctl("m1", &["put", &format!("/orders/{key}"), "x"]);
    }
    let snapshot = drill
        .cluster()
        .join("m3/snapshots/nightly.db")
        .display()
        .to_string();
    drill.ctl("m3", &["snapshot", "save", &snapshot]);
    drill.ctl("m1", &["del", "", "--prefix"]);
    let answers = RESTORE.replace(
        "course: restore",
        &format!("course: restore, source: \"m3:{snapshot}\""),
    );

    let (code, said) = drill.run_runbook("etcd-restore", &answers);
    assert!(code != Some(0) && said.contains("add `wal_dir: "), "{said}");
    assert!(
        drill.all_run(),
        "nothing is stopped before it is known where the log is"
    );

    for member in ["m1", "m2", "m3"] {
        let (data, log) = (
            format!("/{member}/data\""),
            drill.cluster().join(member).join("snapshots"),
        );
        drill.edit(
            "practice.yaml",
            &data,
            &format!("{data}\n          wal_dir: {}", log.display()),
        );
    }
    let (code, said) = drill.run_runbook("etcd-restore", &answers);
    assert!(
        code != Some(0) && said.contains("correct wal_dir"),
        "{said}"
    );
    assert!(drill.all_run(), "{said}");

    for member in ["m1", "m2", "m3"] {
        drill.edit(
            "practice.yaml",
            &format!(
                "wal_dir: {}",
                drill.cluster().join(member).join("snapshots").display()
            ),
            &format!(
                "wal_dir: {}",
                drill.cluster().join(member).join("log-disk").display()
            ),
        );
    }
    let (code, said) = drill.run_runbook("etcd-restore", &answers);
    assert_eq!(code, Some(0), "{said}");
    assert!(said.contains("restored from snapshot nightly.db"), "{said}");
    for member in ["m1", "m2", "m3"] {
        assert_eq!(drill.keys(member), 20, "{member}: {said}");
        let kept = fs::read_dir(drill.cluster().join(member)).unwrap();
        let names = kept.map(|one| one.unwrap().file_name().to_string_lossy().into_owned());
        assert_eq!(
            names
                .filter(|name| name.starts_with("log-disk.aside-") && !name.ends_with(".manifest"))
                .count(),
            1,
            "the old log is kept"
        );
    }
}

/// Three members are up, but etcd counts four and so needs all three.
#[test]
#[ignore = "long"]
fn no_member_is_replaced_while_one_that_etcd_counts_is_missing() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.ctl(
        "m2",
        &["member", "add", "m4", "--peer-urls=http://127.0.0.1:1"],
    );
    let (code, said) = drill.run_runbook("etcd-replace-member", REPLACE);
    assert!(
        code != Some(0) && said.contains("etcdctl member remove "),
        "{said}"
    );
    assert!(drill.all_run(), "{said}");
}

#[test]
#[ignore = "long"]
fn doctor_asks_for_a_login_file_and_the_restore_uses_it() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    assert_eq!(drill.doctor().0, Some(0), "{}", drill.doctor().1);
    drill.ctl("m1", &["user", "add", "root:secret"]);
    drill.ctl("m1", &["user", "grant-role", "root", "root"]);
    drill.ctl("m1", &["auth", "enable"]);
    let (code, said) = drill.doctor();
    assert!(code != Some(0) && said.contains("login_file"), "{said}");
    let login = drill.cluster().join("login");
    fs::write(&login, "root:secret\n").unwrap();
    drill.edit(
        "practice.yaml",
        "key_file: \"\"",
        &format!("key_file: \"\", login_file: {}", login.display()),
    );
    let (code, said) = drill.doctor();
    assert_eq!(code, Some(0), "{said}");
    let (code, said) = drill.run_runbook("etcd-restore", RESTORE);
    assert_eq!(code, Some(0), "{said}");
    drill.ctl("m1", &["--user", "root:secret", "auth", "disable"]);
    assert_eq!(drill.keys("m2"), KEYS);
}

#[test]
#[ignore = "long"]
fn snapshots_are_found_in_subdirectories_and_a_newer_unread_one_is_named() {
    if !installed() {
        return;
    }
    let drill = Drill::up("all-lost");
    let snapshots = drill.cluster().join("m3/snapshots");
    let day = snapshots.join("2026/12-20");
    fs::create_dir_all(&day).unwrap();
    fs::rename(snapshots.join("nightly.db"), day.join("snapshot.db")).unwrap();
    fs::write(snapshots.join("later.xz"), b"\xfd7zXZ\0 and more").unwrap();
    let (code, said) = drill.run_runbook("etcd-restore", RESTORE);
    let way_on =
        "source: 2026/12-20/snapshot.db  # The NEWER file later.xz is compressed: unpack it";
    assert!(code == Some(4) && said.contains(way_on), "{said}");
    let (code, said) = drill.run_program(&["backup", "list", "--cluster", &drill.inventory()]);
    assert!(code == Some(0) && said.contains("snapshot.db"), "{said}");
}

#[test]
#[ignore = "long"]
fn a_database_is_restored_without_its_log_and_with_a_learner() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    // m3 becomes a learner.
    let list = drill.ctl("m1", &["member", "list"]);
    let id = list
        .lines()
        .find(|line| line.contains(", m3, "))
        .and_then(|line| line.split(',').next())
        .unwrap();
    assert!(drill.service("stop", "m3"));
    fs::remove_dir_all(drill.cluster().join("m3/data")).unwrap();
    drill.ctl("m1", &["member", "remove", id]);
    let peer = list
        .lines()
        .find_map(|line| line.split(", m3, ").nth(1)?.split(',').next())
        .unwrap();
    drill.ctl(
        "m1",
        &[
            "member",
            "add",
            "m3",
            "--learner",
            &format!("--peer-urls={peer}"),
        ],
    );
    drill.edit("m3/settings", "STATE=new", "STATE=existing");
    assert!(drill.service("start", "m3"));
    drill.ctl("m3", &["endpoint", "status"]);
    let (code, said) = drill.doctor();
    assert_eq!(code, Some(0), "{said}");

    for member in ["m1", "m2"] {
        assert!(drill.service("stop", member));
    }
    fs::remove_dir_all(drill.cluster().join("m2/data")).unwrap();
    fs::remove_dir_all(drill.cluster().join("m1/data/member/wal")).unwrap();
    let neighbour = Drill::up("healthy");
    let (code, said) = drill.run_runbook("etcd-restore", RESTORE);
    assert_eq!(code, Some(0), "{said}");
    assert!(
        neighbour.all_run(),
        "another cluster on these hosts is left alone"
    );
    drill.assert_keys(KEYS);
}

/// The settings of the first member name only itself. It is down, and its data is as recent as that of the others.
#[test]
#[ignore = "long"]
fn a_member_is_replaced_in_a_cluster_that_grew_one_by_one() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.edit("member", "--initial-cluster \"$ALL\"", "");
    drill.edit(
        "member",
        "export ETCD_INITIAL_CLUSTER_STATE",
        "export ETCD_INITIAL_CLUSTER ETCD_INITIAL_CLUSTER_STATE",
    );
    let settings = fs::read_to_string(drill.cluster().join("m1/settings")).unwrap();
    let all = settings
        .lines()
        .find_map(|line| line.strip_prefix("ALL="))
        .unwrap();
    drill.edit(
        "m1/settings",
        "ETCD_",
        &format!(
            "ETCD_INITIAL_CLUSTER={}\nETCD_",
            all.split(',').next().unwrap()
        ),
    );
    assert!(drill.service("stop", "m1"));
    let (code, said) = drill.run_runbook("etcd-replace-member", REPLACE);
    assert_eq!(code, Some(0), "{said}");
    assert_eq!(drill.keys("m1"), KEYS);
}

#[test]
#[ignore = "long"]
fn a_member_is_not_stopped_if_another_one_fails_before_the_phrase() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    let mut command = Command::new(crate::binary());
    command
        .args([
            "start",
            "etcd-replace-member",
            "--mode",
            "recovery",
            "--plain",
        ])
        .args(["--cluster", &drill.inventory()])
        .env("XDG_STATE_HOME", drill.state());
    let (_, said) = crate::driver::plain::answered_with(&mut command, |question| {
        if question == "Type: replace m1" && drill.service("status", "m3") {
            assert!(drill.service("stop", "m3"));
        }
        question.starts_with(":e shows").then_some(":leave")
    });
    assert!(said.contains("the cluster LOSES ITS QUORUM"), "{said}");
    assert!(drill.service("status", "m1"), "{said}");
}

/// m1 runs from an image, and an earlier session left other programs next to its data. The programs of m2 and m3 are
/// installed.
#[test]
#[ignore = "long"]
fn programs_are_copied_only_from_a_container_and_removed_at_the_end() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    let prepared = Command::new("sh")
        .args([
            "-ec",
            r#"mkdir m1/image m1/data.tools
            cp "$(command -v etcd)" "$(command -v etcdctl)" m1/image
            for old in etcd etcdctl etcdutl; do ln -s /bin/false m1/data.tools/$old; done"#,
        ])
        .current_dir(drill.cluster())
        .status();
    assert!(prepared.unwrap().success());
    drill.edit("member", "setsid etcd", "PATH=$dir/image:$PATH setsid etcd");
    assert!(drill.service("stop", "m1") && drill.service("start", "m1"));
    drill.ctl("m1", &["endpoint", "health"]);
    let (code, said) = drill.run_runbook("etcd-restore", RESTORE);
    assert_eq!(code, Some(0), "{said}");
    let copied = said.lines().filter(|line| line.contains("copied to"));
    let copied: Vec<_> = copied.filter(|line| line.contains(".tools")).collect();
    assert!(
        matches!(copied[..], [line] if line.contains("m1/data.tools-") && line.ends_with(": etcd, etcdctl")),
        "{said}"
    );
    assert!(!said.contains("LAST WRITES"), "{said}");
    let foreign = drill.cluster().join("m1/data.tools");
    assert!(foreign.join("etcd").is_symlink());
    std::fs::remove_dir_all(foreign).unwrap();
    drill.assert_keys(KEYS);
}

/// `discover` only sees the certificate that a member shows to its clients. etcd closes the connection without a reason.
#[test]
#[ignore = "long"]
fn a_certificate_that_is_only_valid_for_servers_is_named() {
    const CERTIFICATES: &str = "openssl req -x509 -newkey rsa:2048 -nodes -keyout ca.key -out ca.pem -subj /CN=ca &&
        openssl req -newkey rsa:2048 -nodes -keyout server.key -out server.csr -subj /CN=server &&
        printf 'extendedKeyUsage=serverAuth\\nsubjectAltName=IP:127.0.0.1\\n' > server.ext &&
        openssl x509 -req -in server.csr -CA ca.pem -CAkey ca.key -CAcreateserial -out server.pem -extfile server.ext";
    if !installed() || !needs::programs(&["openssl"]) {
        return;
    }
    let drill = Drill::up("healthy");
    let dir = drill.cluster().display().to_string();
    let made = Command::new("sh")
        .args(["-c", CERTIFICATES])
        .current_dir(&dir)
        .output()
        .unwrap();
    assert!(
        made.status.success(),
        "{}",
        String::from_utf8_lossy(&made.stderr)
    );
    for member in ["m1", "m2", "m3"] {
        drill.edit(
            &format!("{member}/settings"),
            "CLIENT=http:",
            "CLIENT=https:",
        );
    }
    drill.edit("practice.yaml", "client: http:", "client: https:");
    drill.edit(
        "practice.yaml",
        "ca_file: \"\", cert_file: \"\", key_file: \"\"",
        &format!("ca_file: {dir}/ca.pem, cert_file: {dir}/server.pem, key_file: {dir}/server.key"),
    );
    drill.recreate_with_flags(&format!(
        "--cert-file {dir}/server.pem --key-file {dir}/server.key --trusted-ca-file {dir}/ca.pem --client-cert-auth"
    ));
    let mut said = String::new();
    for _ in 0..10 {
        said = drill.doctor().1;
        said = said.split_whitespace().collect::<Vec<_>>().join(" ");
        if said.contains("which is only valid for servers") {
            return;
        }
    }
    panic!("{said}");
}
