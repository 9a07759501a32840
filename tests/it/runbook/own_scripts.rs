//! Runs a custom runbook with scripts next to it: the scripts are sent to the hosts, invalid answers are refused, and
//! changes are undone.

use std::{
    fs,
    io::Write as _,
    path::Path,
    process::{Command, Stdio},
    time::Duration,
};

use testing::needs;

const RUNBOOK: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/runbooks/drain");

fn copy_tree(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap().map(Result::unwrap) {
        let to = to.join(entry.file_name());
        if entry.path().is_dir() {
            copy_tree(&entry.path(), &to);
        } else {
            fs::copy(entry.path(), to).unwrap();
        }
    }
}

#[test]
fn scripts_are_sent_to_hosts_and_invalid_answers_are_refused() {
    if !needs::programs(&["python3"]) {
        return;
    }
    let home = tempfile::tempdir().unwrap();
    copy_tree(Path::new(RUNBOOK), home.path());
    let mut hosts = Vec::new();
    for (name, serves) in [("a", true), ("b", false)] {
        let dir = home.path().join(name);
        fs::create_dir(&dir).unwrap();
        if serves {
            fs::write(dir.join("serving"), "").unwrap();
        }
        hosts.push(format!(
            "{{ name: {name}, reach: local, vars: {{ dir: {} }} }}",
            dir.display()
        ));
    }
    let inventory = format!(
        "format: 1\ncluster: {{ name: shop }}\ngroups: {{ servers: {{ vars: {{ log_dir: none }}, hosts: [{}] }} }}\n",
        hosts.join(", ")
    );
    fs::write(home.path().join("shop.yaml"), inventory).unwrap();
    let run = |args: &[&str]| {
        let mut command = Command::new(crate::binary());
        command
            .args(args)
            .current_dir(&home)
            .env("HOME", home.path());
        let ended = command.env_remove("XDG_STATE_HOME").output().unwrap();
        let said = String::from_utf8_lossy(&ended.stdout) + String::from_utf8_lossy(&ended.stderr);
        (ended.status.code(), said.into_owned())
    };
    // The only warning is about the cleanup, which this test wants to see at work.
    let (code, said) = run(&["lint", "drain.yaml"]);
    assert!(
        code == Some(0) && said.lines().count() == 1 && said.contains("`back` undoes everything"),
        "{said}"
    );
    let digest = || {
        run(&[
            "plan",
            "drain.yaml",
            "--cluster",
            "./shop.yaml",
            "--mode",
            "recovery",
            "--digest",
        ])
        .1
    };
    let plan = digest();
    let walk = |which: &str, ticket: &str| {
        let answers = format!(
            "format: 1\nrunbook: drain\nmode: recovery\nplan: {}\nrun: {{ all: true }}\ninputs: {{ which: {which}, ticket: {ticket} }}\n",
            plan.trim()
        );
        fs::write(home.path().join("answers.yaml"), answers).unwrap();
        run(&[
            "run",
            "drain.yaml",
            "--cluster",
            "./shop.yaml",
            "--answers",
            "answers.yaml",
        ])
    };
    for (which, ticket, why) in [
        ("a", "soon", "does not fit OPS-[0-9]+"),
        ("b", "OPS-7", "it is out of service already"),
    ] {
        let (code, said) = walk(which, ticket);
        assert!(code != Some(0) && said.contains(why), "{said}");
        assert!(!home.path().join("b/drained").exists());
    }
    let dry = || {
        run(&[
            "run",
            "drain.yaml",
            "--cluster",
            "./shop.yaml",
            "--answers",
            "answers.yaml",
            "--dry-run",
            "--verbose",
        ])
    };
    let (code, said) = dry();
    assert!(
        code == Some(4) && said.contains("REFUSED") && said.contains("out of service already"),
        "{said}"
    );
    let (code, said) = walk("a", "OPS-7");
    assert_eq!(code, Some(0), "{said}");
    let (code, said) = dry();
    assert!(
        code == Some(0) && said.contains("b: not needed: "),
        "{said}"
    );
    // The session succeeded, and everything was undone, because no step says that its change should stay.
    assert!(
        home.path().join("a/taken-back").exists() && !home.path().join("a/drained").exists(),
        "{said}"
    );
    assert!(
        !home.path().join("b/taken-back").exists(),
        "that one did not serve before"
    );
    // Changing a script changes the plan's digest, and `lint` names a missing script.
    fs::write(home.path().join("mark.sh"), "exit 1\n").unwrap();
    assert_ne!(digest(), plan);
    fs::remove_file(home.path().join("mark.sh")).unwrap();
    let (code, said) = run(&["lint", "drain.yaml"]);
    assert!(
        code != Some(0) && said.contains("there is no script `mark.sh` next to the runbook"),
        "{said}"
    );
}

/// A script that changes something and then fails is undone like one that succeeded.
#[test]
#[ignore = "long"]
fn a_script_that_failed_halfway_is_undone() {
    let home = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| fs::write(home.path().join(name), text).unwrap();
    write(
        "shop.yaml",
        "format: 1\ncluster: { name: shop }\ngroups: {}\n",
    );
    write(
        "half.sh",
        "echo new >key\n[ -n \"$WAIT\" ] && exec sleep 5\nexit 1\n",
    );
    let step = |more: &str| {
        format!(
            "format: 1\nid: keys\ntitle: Keys\nsummary: Rotates a key.\nphases:\n  - id: rotate\n    title: Rotate\n    steps:\n      \
             - id: rotate\n        title: Rotate\n        why: It is old.\n        expect: A new key.\n        by_hand: echo new\n        \
             danger: changes\n        confirm: key\n{more}        undo: [{{ command: {{ shell: 'echo old >key' }} }}]\n"
        )
    };
    let run = |args: &[&str]| {
        let mut command = Command::new(crate::binary());
        command
            .args(args)
            .current_dir(&home)
            .env("HOME", home.path())
            .env("WAIT", "");
        let ended = command.env_remove("XDG_STATE_HOME").output().unwrap();
        (
            ended.status.code(),
            String::from_utf8_lossy(&ended.stdout).into_owned()
                + &String::from_utf8_lossy(&ended.stderr),
        )
    };
    let walk = || {
        let (_, digest) = run(&[
            "plan",
            "keys.yaml",
            "--cluster",
            "./shop.yaml",
            "--mode",
            "recovery",
            "--digest",
        ]);
        let answers = format!(
            "format: 1\nrunbook: keys\nmode: recovery\nplan: {}\nrun: {{ all: true }}\n",
            digest.trim()
        );
        write("answers.yaml", &answers);
        run(&[
            "run",
            "keys.yaml",
            "--cluster",
            "./shop.yaml",
            "--answers",
            "answers.yaml",
            "--verbose",
        ])
    };
    let key = || fs::read_to_string(home.path().join("key")).unwrap();
    write(
        "keys.yaml",
        &step("        do: [{ command: { script: half.sh } }]\n"),
    );
    let (code, said) = walk();
    assert!(code != Some(0) && key() == "new\n", "{said}");
    let mut plain = Command::new(crate::binary());
    plain
        .args(["resume", "last", "--plain"])
        .current_dir(&home)
        .env("HOME", home.path())
        .env_remove("XDG_STATE_HOME");
    let mut plain = plain
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut typed = plain.stdin.take().unwrap();
    std::thread::sleep(Duration::from_secs(2));
    typed.write_all(b":abort it failed\n").unwrap();
    std::thread::sleep(Duration::from_secs(3));
    drop(typed);
    let said = String::from_utf8(plain.wait_with_output().unwrap().stdout).unwrap();
    assert_eq!(key(), "old\n", "{said}");
    // A script that always times out is not retried forever.
    write(
        "keys.yaml",
        &step(
            "        idempotent: true\n        timeout: 1s\n        do: [{ command: { script: half.sh, env: { WAIT: \"yes\" } } }]\n",
        ),
    );
    let (code, said) = walk();
    let begun = said
        .lines()
        .filter(|line| line.contains(": WAIT=yes half.sh"))
        .count();
    assert!(code != Some(0) && begun == 3, "{begun} times: {said}");
}
