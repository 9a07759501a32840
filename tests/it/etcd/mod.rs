//! Recovery of three real etcd members that lost their data, in every mode. The tests query the
//! members afterwards instead of trusting the program's output.

mod aborts;
mod advice;
mod before_the_stop;
mod clusters;
mod confirmed_writes;
mod contents;
mod damage;
mod early_copy;
mod identity;
mod judgement;
mod membership;
mod old_clusters;
mod plans;
mod proofs;
mod readiness;
mod replay;
mod rescue;
mod snapshots;
mod sound_files;
mod unprepared;
mod workload;
mod wrong_directory;

use std::{
    path::{Path, PathBuf},
    process::{Command, Output},
    time::{Duration, Instant},
};

use rustix::process::Signal;

use crate::{
    driver::plain::answered,
    e2e::rig::print_end,
    screen::{Terminal, program},
    ui::wizard::shows_decision,
};
use testing::needs;

/// The number of keys in the practice cluster, and in its snapshot.
const KEYS: usize = 60;
const IN_SNAPSHOT: usize = 40;
/// Longest wait for a leader.
const UP: Duration = Duration::from_mins(1);

/// True if etcd is installed. If not, the test is skipped with a message, or fails in CI.
fn installed() -> bool {
    needs::programs(&["etcd", "etcdctl"])
}

/// A practice cluster's directory. Dropping it stops all members.
struct Drill(tempfile::TempDir);

impl Drill {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    fn cluster(&self) -> PathBuf {
        self.0.path().join("cluster")
    }

    fn state(&self) -> PathBuf {
        self.0.path().join("state")
    }

    /// A program in the cluster's directory `bin` replaces the installed one.
    fn path(&self) -> String {
        let own = self.cluster().join("bin");
        format!("{}:{}", own.display(), std::env::var("PATH").unwrap())
    }

    fn args<'a>(&self, dir: &'a str, more: &[&'a str]) -> Vec<&'a str> {
        [&["practice", "etcd", "--dir", dir], more].concat()
    }

    fn run(&self, more: &[&str]) -> Output {
        let dir = self.cluster().display().to_string();
        Command::new(crate::binary())
            .args(self.args(&dir, more))
            .env("XDG_STATE_HOME", self.state())
            .output()
            .unwrap()
    }

    fn firstlight(&self, args: &[&str]) -> String {
        let out = Command::new(crate::binary())
            .args(args)
            .env("XDG_STATE_HOME", self.state())
            .output()
            .unwrap();
        String::from_utf8_lossy(&out.stdout).into_owned()
    }

    fn service(&self, verb: &str, member: &str) -> bool {
        let script = self.cluster().join("member");
        Command::new(script)
            .args([verb, member])
            .status()
            .is_ok_and(|status| status.success())
    }

    /// Restarts the cluster as it was left, and counts the keys that a member serves.
    fn keys(&self, member: &str) -> usize {
        for name in ["m1", "m2", "m3"] {
            assert!(self.service("start", name), "{name}");
        }
        let until = Instant::now() + UP;
        loop {
            let ended = etcdctl(
                &self.cluster(),
                member,
                &["get", "/orders/", "--prefix", "--keys-only"],
            );
            if ended.status.success() {
                let text = String::from_utf8(ended.stdout).unwrap();
                return text.lines().filter(|line| !line.is_empty()).count();
            }
            assert!(
                Instant::now() < until,
                "{member}: {}",
                String::from_utf8_lossy(&ended.stderr)
            );
            std::thread::sleep(Duration::from_millis(300));
        }
    }

    /// Asserts that every member serves this many keys, and that only the old data remains next to
    /// its directory.
    fn assert_keys(&self, keys: usize) {
        for member in ["m1", "m2", "m3"] {
            assert_eq!(self.keys(member), keys, "{member}");
            let beside = std::fs::read_dir(self.cluster().join(member)).unwrap();
            let left: Vec<String> = beside
                .map(|one| one.unwrap().file_name().to_string_lossy().into_owned())
                .collect();
            assert!(
                left.iter().any(|name| name.starts_with("data.aside-")),
                "{member}: {left:?}"
            );
            let ours = [
                "data.restore",
                "data.survived",
                "data.new",
                "data.replay",
                "data.tools",
            ];
            assert!(
                !left
                    .iter()
                    .any(|name| ours.iter().any(|own| name.starts_with(own))),
                "{member}: {left:?}"
            );
        }
    }
}

impl Drop for Drill {
    fn drop(&mut self) {
        for member in ["m1", "m2", "m3"] {
            if std::thread::panicking() {
                print_end(&self.cluster().join(member).join("log"));
            }
            self.service("stop", member);
        }
    }
}

fn etcdctl(cluster: &Path, member: &str, args: &[&str]) -> Output {
    let settings = std::fs::read_to_string(cluster.join(member).join("settings")).unwrap();
    let client = settings
        .lines()
        .find_map(|line| line.strip_prefix("CLIENT="))
        .unwrap();
    Command::new("etcdctl")
        .env("ETCDCTL_API", "3")
        .args(["--endpoints", client])
        .args(args)
        .output()
        .unwrap()
}

#[test]
#[ignore = "long"]
fn headless_recovery_restores_every_key_from_the_survivor() {
    if !installed() {
        return;
    }
    let drill = Drill::new();
    let out = drill.run(&["--headless", "--verbose"]);
    let said = String::from_utf8_lossy(&out.stderr) + String::from_utf8_lossy(&out.stdout);
    assert!(out.status.success(), "{said}");
    assert!(
        said.contains("stop service etcd") && !said.contains("[x] Stop"),
        "the trace has every action: {said}"
    );
    for member in ["m1", "m2", "m3"] {
        assert!(
            !drill.service("status", member),
            "{member} runs on after the drill"
        );
    }
    drill.assert_keys(KEYS);
    let report = drill.firstlight(&["report", "last"]);
    assert!(report.contains("Still changed\n\nNothing"), "{report}");
}

#[test]
#[ignore = "long"]
fn a_recovery_completes_if_secrets_are_parts_of_its_paths() {
    if !installed() {
        return;
    }
    let (drill, dir) = (Drill::new(), tempfile::tempdir().unwrap());
    let team = crate::e2e::team_steps::with_secrets(
        dir.path(),
        &["etcd", "member", "data", "snap", "root", "tmp"],
    );
    let out = drill.run(&["--headless", "--team-steps", &team]);
    assert!(
        out.status.success(),
        "{}",
        String::from_utf8_lossy(&out.stderr)
    );
    drill.assert_keys(KEYS);
}

#[test]
#[ignore = "long"]
fn snapshot_is_restored_if_no_member_survived() {
    if !installed() {
        return;
    }
    let drill = Drill::new();
    let out = drill.run(&["--headless", "--scenario", "all-lost"]);
    assert!(
        out.status.success(),
        "{}",
        String::from_utf8_lossy(&out.stderr)
    );
    drill.assert_keys(IN_SNAPSHOT);
    let journal = drill.firstlight(&["journal", "show", "last"]);
    assert!(
        journal.contains("stop service etcd") && !journal.contains("data.tools"),
        "programs that are installed as links need no copy: {journal}"
    );
    assert!(!journal.contains("may fail"), "{journal}");
    // The database of m3 is destroyed, and the others have none.
    let records = drill.firstlight(&["journal", "show", "last", "--json"]);
    assert_eq!(records.matches(r#""found":"unknown""#).count(), 1);
}

#[test]
#[ignore = "long"]
fn a_member_without_data_is_replaced_while_the_others_serve() {
    if !installed() {
        return;
    }
    let drill = Drill::new();
    let out = drill.run(&["--headless", "--scenario", "lost-member"]);
    assert!(
        out.status.success(),
        "{}",
        String::from_utf8_lossy(&out.stderr)
    );
    assert_eq!(drill.keys("m2"), KEYS);
    let settings = std::fs::read_to_string(drill.cluster().join("m2/settings")).unwrap();
    assert!(
        settings.contains("ETCD_INITIAL_CLUSTER_STATE=existing\n"),
        "{settings}"
    );
}

#[test]
#[ignore = "long"]
fn training_on_a_healthy_cluster_works_in_plain_mode() {
    if !installed() {
        return;
    }
    let drill = Drill::new();
    let dir = drill.cluster().display().to_string();
    let mut command = Command::new(crate::binary());
    command
        .args(drill.args(&dir, &["--plain", "--scenario", "healthy"]))
        .env("XDG_STATE_HOME", drill.state());
    let (code, said) = answered(&mut command);
    assert_eq!(code, Some(0), "{said}");
    assert!(said.contains("practice-etcd is UP"), "{said}");
    drill.assert_keys(KEYS);
}

fn assert_report_says_down_and_lists_no_lifted_block(drill: &Drill) {
    let [report, brief] = ["report", "brief"].map(|command| drill.firstlight(&[command, "last"]));
    assert!(brief.contains("practice-etcd is DOWN"), "{brief}");
    let (page, _) = report.split_once("Step by step").unwrap();
    assert!(
        page.contains("still DOWN")
            && page.contains("stop the service that uses it")
            && !page.contains("data.held"),
        "{page}"
    );
}

#[test]
#[ignore = "long"]
fn wizard_resumes_a_killed_recovery() {
    if !installed() {
        return;
    }
    let drill = Drill::new();
    let dir = drill.cluster().display().to_string();
    let mut terminal = Terminal::run(program(&drill.args(&dir, &[]), &drill.state()), (24, 80));
    terminal.wait("Enter accepts 3 consequences");
    terminal.press("\r");
    terminal.follow_until(|text| shows_decision(text, "Start practice-etcd from surviving data"));
    assert_report_says_down_and_lists_no_lifted_block(&drill);
    terminal.signal(Signal::KILL);
    terminal.code();
    let refused = drill.run(&["--headless"]);
    assert_eq!(
        refused.status.code(),
        Some(3),
        "a new cluster would take the place of the one at work"
    );
    let mut terminal = Terminal::run(program(&["resume", "last"], &drill.state()), (45, 140));
    let last = terminal.follow_until(|text| text.contains("The session is over"));
    assert!(last.contains("practice-etcd is UP"), "{last}");
    terminal.press("q");
    assert_eq!(terminal.code(), 0, "{}", terminal.text());
    drill.assert_keys(KEYS);
}

#[test]
#[ignore = "long"]
fn abandon_restores_the_old_data() {
    if !installed() {
        return;
    }
    let drill = Drill::new();
    let dir = drill.cluster().display().to_string();
    let mut terminal = Terminal::run(program(&drill.args(&dir, &[]), &drill.state()), (24, 80));
    terminal.wait("Enter accepts 3 consequences");
    terminal.press("\r");
    terminal.follow_until(|text| shows_decision(text, "Start practice-etcd from surviving data"));
    terminal.leave_field();
    terminal.press("A");
    terminal.wait("Type “abort”");
    terminal.press("abort\t");
    terminal.confirm("the disks came back");
    terminal.follow_until(|text| {
        text.contains("practice-etcd is DOWN") && !text.contains("DOWN since")
    });
    terminal.press("q");
    assert_eq!(terminal.code(), 23, "{}", terminal.text());
    for member in ["m2", "m3"] {
        assert!(
            !drill
                .cluster()
                .join(member)
                .join("data/member/wal")
                .exists(),
            "{member} has data that it had not"
        );
    }
    // The survivor alone has no quorum, so check directly that its data is complete.
    let data = drill.cluster().join("m1/data/member/snap/db");
    let found = etcd_formats::database::Database::read(std::fs::File::open(data).unwrap()).unwrap();
    assert_eq!(
        found
            .keys
            .keys()
            .filter(|key| key.starts_with("/orders/"))
            .count(),
        KEYS
    );
}

/// This runbook was written using only the guide. A client writes during the whole run.
#[test]
#[ignore = "long"]
fn members_are_restarted_one_at_a_time_while_clients_write() {
    if !installed() {
        return;
    }
    let drill = Drill::new();
    assert!(drill.run(&["--scenario", "healthy", "up"]).status.success());
    let (runbook, inventory) = (
        concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/tests/data/runbooks/database-rolling-restart.yaml"
        ),
        drill.cluster().join("practice.yaml").display().to_string(),
    );
    let digest = drill.firstlight(&[
        "plan",
        runbook,
        "--cluster",
        &inventory,
        "--mode",
        "recovery",
        "--digest",
    ]);
    let answers = drill.cluster().join("answers.yaml");
    let text = format!(
        "format: 1\nrunbook: database-rolling-restart\nmode: recovery\nplan: {}\nacknowledge: {{ all: true }}\nrun: {{ all: \
         true }}\n",
        digest.trim()
    );
    std::fs::write(&answers, text).unwrap();
    let args = [
        "run",
        "--verbose",
        runbook,
        "--cluster",
        &inventory,
        "--answers",
        &answers.display().to_string(),
    ];
    let mut walk = Command::new(crate::binary())
        .args(args)
        .env("XDG_STATE_HOME", drill.state())
        .spawn()
        .unwrap();
    let mut taken = 0;
    while walk.try_wait().unwrap().is_none() {
        // At most one member is down at a time, so another one accepts the write.
        let key = format!("/orders/late-{taken:04}");
        let put = |member| {
            etcdctl(&drill.cluster(), member, &["put", &key, "x"])
                .status
                .success()
        };
        // A write that timed out may still arrive, so each one is repeated until a member confirms it.
        let mut members = ["m1", "m2", "m3"].into_iter().cycle().take(30);
        assert!(members.any(put), "no member accepts {key}");
        taken += 1;
    }
    assert!(walk.wait().unwrap().success());
    let log = std::fs::read_to_string(drill.cluster().join("m1/log")).unwrap();
    assert!(
        log.matches("serving client traffic").count() >= 2,
        "m1 was restarted"
    );
    assert!(taken > 0, "clients could write meanwhile: {taken}");
    assert_eq!(drill.keys("m1"), KEYS + taken);
}

/// Each of these mistakes would cause an outage or data loss in a cluster that has lost one member.
#[test]
#[ignore = "long"]
fn a_mistake_is_found_before_anything_is_stopped() {
    if !installed() {
        return;
    }
    let drill = Drill::new();
    assert!(
        drill
            .run(&["--scenario", "lost-member", "up"])
            .status
            .success()
    );
    let good = std::fs::read_to_string(drill.cluster().join("practice.yaml")).unwrap();
    for (wrong, right, member, says) in [
        ("", "", "m1", "LOSES ITS QUORUM"),
        ("/m1/data", "/m1/dta", "m2", "correct data_dir"),
        (
            "ca_file: \"\"",
            "ca_file: /no/such.crt",
            "m2",
            "/no/such.crt, which the inventory names, cannot be read",
        ),
        (
            "member: m3=",
            "member: m4=",
            "m2",
            "and the inventory says m4=",
        ),
    ] {
        assert!(good.contains(wrong), "{good}");
        let inventory = drill.cluster().join("changed.yaml");
        std::fs::write(
            &inventory,
            if wrong.is_empty() {
                good.clone()
            } else {
                good.replace(wrong, right)
            },
        )
        .unwrap();
        let answers = drill.cluster().join("answers.yaml");
        let text = format!(
            "format: 1\nrunbook: etcd-replace-member\nmode: recovery\nplan: practice\nacknowledge: {{ all: true }}\nrun: {{ all: \
             true }}\ninputs: {{ lost: {member} }}\ntype: {{ stop: replace {member} }}\nwait: 30s\n"
        );
        std::fs::write(&answers, text).unwrap();
        let (inventory, answers) = (
            inventory.display().to_string(),
            answers.display().to_string(),
        );
        let mut command = Command::new(crate::binary());
        command.args([
            "run",
            "--verbose",
            "etcd-replace-member",
            "--cluster",
            &inventory,
            "--answers",
            &answers,
            "--beside",
        ]);
        let ended = command
            .env("XDG_STATE_HOME", drill.state())
            .output()
            .unwrap();
        let said = String::from_utf8_lossy(&ended.stderr) + String::from_utf8_lossy(&ended.stdout);
        assert!(
            !ended.status.success() && said.contains(says),
            "{says}: {said}"
        );
        assert!(
            drill.service("status", "m1") && drill.service("status", "m3"),
            "{says}"
        );
    }
}

#[test]
fn discover_finds_the_members() {
    if !installed() {
        return;
    }
    let drill = Drill::new();
    assert!(drill.run(&["--scenario", "healthy", "up"]).status.success());
    let inventory = std::fs::read_to_string(drill.cluster().join("practice.yaml")).unwrap();
    let ports = inventory
        .lines()
        .filter_map(|line| line.split("client: http://127.0.0.1:").nth(1));
    let places: Vec<String> = ports.map(|port| format!("localhost:{port}")).collect();
    let places = places.iter().flat_map(|place| ["--etcd", place.as_str()]);
    let args: Vec<&str> = ["discover", "west", "--snapshots", "/backups", "--out", "-"]
        .into_iter()
        .chain(places)
        .collect();
    let found = drill.firstlight(&args);
    let wanted: Vec<&str> = inventory
        .lines()
        .filter(|line| line.contains("member: m") || line.contains("client:"))
        .collect();
    assert_eq!(wanted.len(), 6, "{inventory}");
    for line in wanted {
        assert!(found.contains(line.trim()), "{line}: {found}");
    }
}

#[test]
#[ignore = "long"]
fn a_member_that_starts_during_the_copy_is_named_as_the_cause() {
    use std::os::unix::fs::PermissionsExt as _;
    if !installed() {
        return;
    }
    let drill = Drill::new();
    let (dir, cp) = (
        drill.cluster().display().to_string(),
        drill.0.path().join("cp"),
    );
    std::fs::write(&cp, format!("#!/bin/sh\ncase $PWD in *.replay-*) cd /; {dir}/member start \"${{MEMBER%%=*}}\"; sleep 1; exit 1 ;; esac\nexec /bin/cp \"$@\"\n")).unwrap();
    std::fs::set_permissions(&cp, std::fs::Permissions::from_mode(0o755)).unwrap();
    let out = Command::new(crate::binary())
        .args(drill.args(&dir, &["--headless"]))
        .env("XDG_STATE_HOME", drill.state())
        .env(
            "PATH",
            format!(
                "{}:{}",
                drill.0.path().display(),
                std::env::var("PATH").unwrap()
            ),
        )
        .output()
        .unwrap();
    let said = String::from_utf8_lossy(&out.stderr);
    assert!(
        said.contains("the data changed while it was copied"),
        "{said}"
    );
}
