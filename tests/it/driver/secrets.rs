//! Passwords that a runbook asks for: the program hides them, lets the user correct them, and never stores them.

use std::{
    fs,
    os::unix::{fs::PermissionsExt as _, process::ExitStatusExt as _},
    path::Path,
    process::{Command, Stdio},
    time::{Duration, Instant},
};

use rustix::process::{Pid, Signal};
use tempfile::TempDir;

use crate::driver::plain::answered_with;

const PASSWORD: &str = "open@sesame/4711";
/// Prints the password on separate lines, in the forms that programs use.
const PRINTS: &str = r#"echo "as it is $PASSWORD"; echo "amqp://shop:$(echo "$PASSWORD" | sed 's/@/%40/; s|/|%2f|')@queue"; printf "shop:%s" "$PASSWORD" | base64; printf %s "${PASSWORD%ame*}"; sleep 0.2; echo "ame${PASSWORD#*ame}""#;

/// A directory with a cluster and a runbook whose step `script` is given the password.
fn shop(inputs: &str, own: &str, script: &str) -> TempDir {
    let home = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| fs::write(home.path().join(name), text).unwrap();
    write(
        "shop.yaml",
        "format: 1\ncluster: { name: shop, practice: true }\ngroups: {}\n",
    );
    write(
        "export.yaml",
        &format!(
            "format: 1\nid: export\ntitle: Export the orders\nsummary: Logs in.\n{inputs}phases:\n  - id: work\n    title: Work\n    \
             steps:\n      - id: login\n        title: Log in\n        why: w\n        expect: e\n        by_hand: b\n        danger: \
             reads\n        confirm: key\n{own}        do:\n          - command:\n              reads: true\n              env: {{ \
             PASSWORD: '{{{{ inputs.password }}}}' }}\n              shell: |\n                {script}\n"
        ),
    );
    write("login", PASSWORD);
    fs::set_permissions(home.path().join("login"), fs::Permissions::from_mode(0o600)).unwrap();
    write(
        "answers.yaml",
        "format: 1\nrunbook: export\nmode: recovery\nplan: practice\nrun: { all: true }\nsecrets: { password: { file: login } }\n",
    );
    home
}

fn firstlight(home: &Path, args: &[&str]) -> Command {
    let mut command = Command::new(crate::binary());
    command
        .args(args)
        .current_dir(home)
        .env("HOME", home)
        .env("TERM", "dumb")
        // The tests search all files of the session for the password, so they cover this log, too.
        .env("FIRSTLIGHT_LOG", "1")
        .env_remove("XDG_STATE_HOME");
    command.env_remove("XDG_CONFIG_HOME");
    command
}

fn grep_state(home: &Path, text: &str) -> String {
    let found = Command::new("grep")
        .args(["-rhiF", "-e", text])
        .arg(home.join(".local"))
        .output()
        .unwrap();
    String::from_utf8_lossy(&found.stdout).into_owned()
}

const PASSWORD_INPUT: &str = "{ id: password, title: The password, type: secret }";

/// The password is asked for at the start, or by a step. It is mistyped at first, and begins with the colon that
/// otherwise starts a command.
#[test]
fn plain_mode_asks_for_a_password_and_accepts_a_correction() {
    for (inputs, own) in [
        (format!("inputs: [ {PASSWORD_INPUT} ]\n"), ""),
        (String::new(), "        inputs: [ PASSWORD ]\n"),
    ] {
        let home = shop(
            &inputs,
            &own.replace("PASSWORD", PASSWORD_INPUT),
            "test \"$PASSWORD\" = ':no'te' me' || { echo denied; exit 1; }",
        );
        let mut walk = firstlight(
            home.path(),
            &[
                "start",
                "./export.yaml",
                "--cluster",
                "./shop.yaml",
                "--plain",
            ],
        );
        let (code, said) = answered_with(&mut walk, |last| match last {
            _ if last.ends_with("lets you type a command)") => Some(":note mistyped"),
            _ if last.ends_with("keeps what you entered before)") => Some(":note me"),
            _ if last.contains("Choose a number") => Some("1"),
            _ => None,
        });
        assert_eq!(code, Some(0), "{said}");
        assert!(said.contains("correct a mistyped secret"), "{said}");
        let report = firstlight(home.path(), &["report", "last"])
            .output()
            .unwrap();
        let report = String::from_utf8_lossy(&report.stdout);
        assert!(
            report.contains("Entered \u{201c}The password\u{201d} again"),
            "{report}"
        );
        for part in ["mistyped", "note me"] {
            assert_eq!(grep_state(home.path(), part), "", "{said}");
        }
    }
}

/// Neither the journal nor a dry run contains the password in any form.
#[test]
fn a_password_that_a_program_prints_is_masked() {
    let home = shop(&format!("inputs: [ {PASSWORD_INPUT} ]\n"), "", PRINTS);
    let args = [
        "run",
        "./export.yaml",
        "--cluster",
        "./shop.yaml",
        "--answers",
        "answers.yaml",
        "--verbose",
    ];
    let dry = firstlight(home.path(), &[&args[..], &["--dry-run"]].concat())
        .output()
        .unwrap();
    let dry = String::from_utf8_lossy(&dry.stdout).into_owned();
    assert!(dry.contains("as it is ***"), "{dry}");
    let ran = firstlight(home.path(), &args).output().unwrap();
    assert_eq!(
        ran.status.code(),
        Some(0),
        "{}",
        String::from_utf8_lossy(&ran.stderr)
    );
    assert!(grep_state(home.path(), "as it is ***").contains("***"));
    for part in [
        "sesame",
        "b3BlbkBzZXNhbWUv",
        "vcGVuQHNlc2FtZS80",
        "wZW5Ac2VzYW1lLzQ3",
    ] {
        assert_eq!(grep_state(home.path(), part), "");
        assert!(
            !dry.contains(part) && !String::from_utf8_lossy(&ran.stdout).contains(part),
            "{dry}"
        );
    }
}

#[test]
fn a_process_that_knows_a_password_dumps_no_core() {
    let home = shop(
        &format!("inputs: [ {PASSWORD_INPUT} ]\n"),
        "",
        "touch begun; sleep 30",
    );
    let args = "run ./export.yaml --cluster ./shop.yaml --answers answers.yaml";
    let binary = crate::binary();
    let line = format!("ulimit -Sc $(ulimit -Hc); exec {binary} {args}");
    let mut walk = Command::new("sh");
    walk.args(["-c", &line])
        .current_dir(&home)
        .env("HOME", home.path())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    let mut walk = walk.env_remove("XDG_STATE_HOME").spawn().unwrap();
    let end = Instant::now() + Duration::from_mins(1);
    while !home.path().join("begun").exists() && Instant::now() < end {
        std::thread::sleep(Duration::from_millis(50));
    }
    rustix::process::kill_process(Pid::from_child(&walk), Signal::ABORT).unwrap();
    let status = walk.wait().unwrap();
    assert!(home.path().join("begun").exists());
    assert_eq!((status.signal(), status.core_dumped()), (Some(6), false));
}

#[test]
fn the_debug_log_has_the_programs_and_no_password() {
    let home = shop(&format!("inputs: [ {PASSWORD_INPUT} ]\n"), "", PRINTS);
    let ran = firstlight(
        home.path(),
        &[
            "run",
            "./export.yaml",
            "--cluster",
            "./shop.yaml",
            "--answers",
            "answers.yaml",
        ],
    )
    .output()
    .unwrap();
    assert!(
        ran.status.success() && !format!("{ran:?}").contains("DEBUG"),
        "{ran:?}"
    );
    let log = grep_state(home.path(), " DEBUG ");
    assert!(log.contains("program") && !log.contains("sesame"), "{log}");
}
