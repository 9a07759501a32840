//! An ssh client before 7.6, as in `CentOS` 7 and Debian 8, which does not know the option `RemoteCommand`.

use std::{fs, os::unix::fs::PermissionsExt as _, process::Command};

use super::rig::Rig;
use crate::e2e::rig as program;

const RUNBOOK: &str = "format: 1\nid: say\ntitle: Say\nsummary: One look.\nphases:\n  - id: one\n    title: One\n    steps:\n\
                       \x20     - { id: say, title: Say, why: w, expect: e, by_hand: b, on: { host: a }, danger: reads, \
                       do: [{ command: { argv: [uname], reads: true } }] }\n";

#[test]
fn an_old_ssh_client_works_without_remote_command() {
    let Some(rig) = Rig::start(1, "") else { return };
    let own = program::Rig::bare();
    let ssh = rig.dir.path().join("ssh");
    let refuses = "#!/bin/sh\nfor word; do case $word in *RemoteCommand*)\n\
                   echo 'command-line: line 0: Bad configuration option: remotecommand' >&2; exit 255;; esac; done\n\
                   exec /usr/bin/ssh \"$@\"\n";
    fs::write(&ssh, refuses).unwrap();
    fs::set_permissions(&ssh, fs::Permissions::from_mode(0o755)).unwrap();
    fs::write(own.path("say.yaml"), RUNBOOK).unwrap();
    fs::write(
        own.path("west.yaml"),
        rig.inventory_yaml("")
            .replace("name: west", "name: west, practice: true"),
    )
    .unwrap();
    fs::write(
        own.path("answers.yaml"),
        "{format: 1, runbook: say, mode: recovery, plan: practice, run: {all: true}}",
    )
    .unwrap();
    let path = format!(
        "{}:{}",
        rig.dir.path().display(),
        std::env::var("PATH").unwrap()
    );
    let ran = Command::new(crate::binary())
        .args([
            "run",
            "./say.yaml",
            "--cluster",
            "./west.yaml",
            "--answers",
            "answers.yaml",
        ])
        .current_dir(own.path(""))
        .envs([
            ("PATH", path.as_str()),
            ("XDG_STATE_HOME", own.state().to_str().unwrap()),
        ])
        .env("XDG_CONFIG_HOME", own.path("config"))
        .output()
        .unwrap();
    assert_eq!(
        ran.status.code(),
        Some(0),
        "{}",
        String::from_utf8_lossy(&ran.stderr)
    );
}
