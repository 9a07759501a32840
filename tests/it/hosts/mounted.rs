//! Log directories that are mount points, as Aurora's manual recommends. They cannot be renamed.

use std::{fs, process::Command, sync::Arc};

use async_trait::async_trait;
use tempfile::TempDir;

use super::contract::stub;
use hosts::{
    AsidePlan, Attributes, Host as _, HostError,
    shell::ShellHost,
    transport::{LocalTransport, RunningScript, Transport},
};
use runbook::model::HostName;
use testing::needs;

/// Runs scripts with a directory mounted over itself.
#[derive(Debug)]
struct Mounted {
    line: LocalTransport,
    directory: String,
}

#[async_trait]
impl Transport for Mounted {
    async fn start(&self, script: &str) -> Result<RunningScript, HostError> {
        let (script, directory) = (shlex::try_quote(script).unwrap(), &self.directory);
        self.line
            .start(&format!(
                "exec unshare --mount sh -c 'mount --bind {directory} {directory} && exec sh -c \"$0\"' {script}"
            ))
            .await
    }
}

/// Creates a directory with a log; `None` if nothing can be mounted.
fn log() -> Option<TempDir> {
    let dir = tempfile::tempdir().unwrap();
    fs::create_dir_all(dir.path().join("db/lost+found")).unwrap();
    fs::write(dir.path().join("db/CURRENT"), "old").unwrap();
    needs::mounts().then_some(dir)
}

#[tokio::test]
async fn the_contents_of_a_mount_point_are_moved_aside_within_it() {
    let Some(dir) = log() else { return };
    let directory = dir.path().join("db").display().to_string();
    let line = Mounted {
        line: LocalTransport::new(Some(stub())),
        directory: directory.clone(),
    };
    let host = ShellHost::new(HostName::from("a"), Arc::new(line));
    assert!(host.is_mount_point(&directory).await.unwrap());
    assert!(
        host.rename(&directory, &format!("{directory}2"))
            .await
            .is_err()
    );
    let like = Attributes {
        mode: 0o755,
        ..host.stat(&directory).await.unwrap().unwrap().attributes
    };
    let (to, manifest) = (
        format!("{directory}/db.aside-1"),
        format!("{directory}/db.aside-1.manifest"),
    );
    host.set_aside(
        &directory,
        &AsidePlan {
            destination: &to,
            manifest_path: &manifest,
            manifest_text: "",
            attributes: &like,
        },
    )
    .await
    .unwrap();
    assert_eq!(
        fs::read_to_string(dir.path().join("db/db.aside-1/CURRENT")).unwrap(),
        "old"
    );
    assert!(
        !host
            .restore_aside(&to, &directory, &format!("{to}.replaced"), &manifest)
            .await
            .unwrap()
    );
    assert_eq!(
        fs::read_to_string(dir.path().join("db/CURRENT")).unwrap(),
        "old"
    );
    assert_eq!(fs::read_dir(dir.path().join("db")).unwrap().count(), 2);
}

const RUNBOOK: &str = r#"
format: 1
id: aside
title: Aside
summary: A log is moved aside, and put back.
needs: { groups: { all: { vars: [log_dir] } } }
phases:
  - id: one
    title: One
    steps:
      - id: ahead
        title: Look ahead
        why: w
        expect: e
        by_hand: b
        on: all
        danger: reads
        confirm: none
        do:
          - possible: { steps: [aside] }
      - id: aside
        title: Move it aside
        why: w
        expect: e
        by_hand: b
        on: all
        danger: changes
        confirm: key
        undo: inverse
        do:
          - files: { move_aside: { path: "{{ host.log_dir }}" } }
            register: aside
        gates:
          - files: { exists: { path: "{{ outputs.aside.to }}/CURRENT" } }
          - files: { absent: { path: "{{ host.log_dir }}/CURRENT" } }
      - title: Copy the nightly data
        on: all
        danger: changes
        confirm: key
        undo: { unneeded: the old data is put back }
        do:
          - files: { copy_dir: { from: "{{ host.log_dir }}-nightly", to: "{{ host.log_dir }}" } }
        gates:
          - files: { exists: { path: "{{ host.log_dir }}/CURRENT" } }
"#;

#[test]
fn a_session_moves_a_mounted_log_aside_and_copies_another_one_in() {
    let Some(dir) = log() else { return };
    let path = |name: &str| dir.path().join(name).display().to_string();
    fs::write(path("aside.yaml"), RUNBOOK).unwrap();
    fs::create_dir(path("db-nightly")).unwrap();
    fs::write(path("db-nightly/CURRENT"), "new").unwrap();
    let host = format!(
        "{{ name: a, reach: local, vars: {{ log_dir: {} }} }}",
        path("db")
    );
    let inventory = format!(
        "format: 1\ncluster: {{ name: west, practice: true }}\ngroups: {{ all: {{ hosts: [ {host} ] }} }}\n"
    );
    fs::write(path("west.yaml"), inventory).unwrap();
    let answers = "{format: 1, runbook: aside, mode: recovery, plan: practice, run: {all: true}, acknowledge: {all: true}, wait: 5s}";
    fs::write(path("answers.yaml"), answers).unwrap();
    let script = "mount --bind $1/db $1/db && cd $1 && exec $0 run ./aside.yaml --cluster ./west.yaml --answers answers.yaml";
    let ran = Command::new("unshare")
        .args(["--mount", "sh", "-c", script, crate::binary(), &path("")])
        .env("XDG_STATE_HOME", path("state"))
        .output()
        .unwrap();
    let said = format!(
        "{}{}",
        String::from_utf8_lossy(&ran.stdout),
        String::from_utf8_lossy(&ran.stderr)
    );
    assert!(ran.status.success(), "{said}");
    assert_eq!(fs::read_to_string(path("db/CURRENT")).unwrap(), "new");
    let names = fs::read_dir(path("db"))
        .unwrap()
        .map(|name| name.unwrap().file_name().into_string().unwrap());
    let aside = names
        .into_iter()
        .find(|name| name.contains(".aside-") && !name.ends_with(".manifest"));
    assert!(
        fs::read_to_string(path("db/").clone() + &aside.unwrap() + "/CURRENT").unwrap() == "old",
        "{said}"
    );
}
