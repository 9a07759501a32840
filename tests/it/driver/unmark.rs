//! `sessions --unmark` with a host that cannot remove its lock.

use std::{fs, process::Command};

use tempfile::TempDir;

/// Changes each host, and then fails, so that the session keeps its lock.
const RUNBOOK: &str = "format: 1\nid: own\ntitle: Own\nsummary: s\nneeds: { groups: { all: {} } }\nphases:\n\
    - { id: work, title: Work, steps: [{ id: fail, title: Fail, why: w, expect: e, by_hand: b, on: all, danger: changes, \
    confirm: key, idempotent: true, undo: { none: n }, do: [{ command: { shell: 'exit 1' } }] }] }\n";
const ANSWERS: &str =
    "{ format: 1, runbook: own, mode: recovery, plan: practice, run: { all: true }, retries: 0 }";

#[test]
fn unmark_fails_and_names_the_host_that_keeps_the_lock() {
    let home = TempDir::new().unwrap();
    let hosts = ["a", "b"].map(|name| {
        let dir = home.path().join(name);
        fs::create_dir(&dir).unwrap();
        let dir = dir.display();
        format!("{{ name: {name}, reach: local, vars: {{ session_dir: {dir} }} }}")
    });
    let inventory = format!(
        "format: 1\ncluster: {{ name: shop, practice: true }}\ngroups: {{ all: {{ hosts: [{}] }} }}\n",
        hosts.join(", ")
    );
    for (name, text) in [
        ("shop.yaml", inventory.as_str()),
        ("own.yaml", RUNBOOK),
        ("answers.yaml", ANSWERS),
    ] {
        fs::write(home.path().join(name), text).unwrap();
    }
    let run = |line: &str, path: &str| {
        let ended = Command::new(crate::binary())
            .args(line.split(' '))
            .current_dir(&home)
            .env("HOME", home.path())
            .env("PATH", path)
            .env("XDG_STATE_HOME", home.path().join("state"))
            .env_remove("XDG_CONFIG_HOME")
            .output()
            .unwrap();
        let said = String::from_utf8_lossy(&ended.stdout) + String::from_utf8_lossy(&ended.stderr);
        (ended.status.code(), said.into_owned())
    };
    let path = std::env::var("PATH").unwrap();
    let (_, said) = run(
        "run ./own.yaml --cluster ./shop.yaml --answers answers.yaml",
        &path,
    );
    let locks = || ["a", "b"].map(|host| home.path().join(host).join("shop.session").exists());
    assert_eq!(locks(), [true, true], "{said}");
    let claims = fs::read_dir(home.path().join("a/shop.session")).unwrap();
    let id = claims.flatten().next().unwrap().file_name();
    let unmark = format!(
        "sessions --cluster ./shop.yaml --unmark {} --because over",
        id.display()
    );

    // Permissions do not stop root, so `mv` refuses instead.
    crate::actions::services::script(
        &home.path().join("bin/mv"),
        "#!/bin/sh\ncase $* in */b/shop.session/*) echo 'mv: Read-only file system' >&2; exit 1;; esac\nexec /bin/mv \"$@\"\n",
    );
    let (code, said) = run(&unmark, &format!("{}/bin:{path}", home.path().display()));
    assert_eq!((code, locks()), (Some(7), [false, true]), "{said}");
    assert!(
        said.contains("could NOT be removed on b (")
            && said.contains("it is gone on a")
            && !said.contains("was removed"),
        "{said}"
    );
    let (code, said) = run(&unmark, &path);
    assert_eq!((code, locks()), (Some(0), [false, false]), "{said}");
}
