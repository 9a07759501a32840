//! The scripts behind `tests/run`: `own-process` for a machine without nextest, `left-out` for CI, and `shell-scripts`
//! for the lints.

use std::{collections::BTreeSet, fs, os::unix::fs::PermissionsExt as _, process::Command};

/// Behaves like a test binary with four tests. Each test notes its process.
const BINARY: &str = r#"#!/bin/sh
case "$*" in
--list*'--skip long --ignored') exit ;;
--list*'--skip long') printf '%s: test\n' passes fails crashes; exit ;;
--list*--ignored) echo 'long: test'; exit ;;
--list*) printf '%s: test\n' passes fails crashes long; exit ;;
esac
echo $$ >>"$0.processes"
case "$*" in
'--exact passes' | '--exact --ignored long') ;;
'--exact crashes') kill -KILL $$ ;;
*) echo 'the reason'; echo 'test result: FAILED. 0 passed; 1 failed'; exit 101 ;;
esac
"#;

#[test]
fn each_test_has_its_own_process_and_every_failure_counts() {
    for (options, ran, result) in [
        (&[][..], 3, "test result: 1 passed; 2 failed; 1 ignored"),
        (
            &["--include-ignored"],
            4,
            "test result: 2 passed; 2 failed; 0 ignored",
        ),
        (
            &["--include-ignored", "--exact", "--skip", "long"],
            3,
            "test result: 1 passed; 2 failed; 0 ignored",
        ),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let binary = dir.path().join("binary");
        fs::write(&binary, BINARY).unwrap();
        fs::set_permissions(&binary, fs::Permissions::from_mode(0o755)).unwrap();
        let output = Command::new("bash")
            .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/own-process"))
            .arg("2")
            .arg(&binary)
            .args(options)
            .env("FIRSTLIGHT_TEST_RUN", dir.path())
            .env("FIRSTLIGHT_TEST_MINIMAL", std::env::var("PATH").unwrap())
            .output()
            .unwrap();
        let stdout = String::from_utf8(output.stdout).unwrap();
        assert_eq!(output.status.code(), Some(1), "{stdout}");
        assert!(stdout.contains("---- fails ----\n  the reason"), "{stdout}");
        assert!(stdout.contains("---- crashes ----"), "{stdout}");
        let results = stdout
            .lines()
            .filter(|line| line.starts_with("test result"));
        assert_eq!(results.collect::<Vec<_>>(), [result]);
        let processes = fs::read_to_string(dir.path().join("binary.processes")).unwrap();
        assert_eq!(processes.lines().collect::<BTreeSet<_>>().len(), ran);
    }
}

#[test]
fn ci_leaves_out_the_unlisted_long_tests_and_refuses_an_unknown_name() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(
        dir.path().join("long"),
        "a::one: test\na::one_more: test\nb::two: test\n",
    )
    .unwrap();
    let left_out = |list: &str| {
        fs::write(dir.path().join("list"), list).unwrap();
        Command::new("bash")
            .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/left-out"))
            .args(["list", "long"])
            .current_dir(&dir)
            .output()
            .unwrap()
    };
    let good = left_out("# A heading\nb::two\n\na::one\n");
    assert!(good.status.success());
    assert_eq!(good.stdout, b"a::one_more\n");
    let renamed = left_out("a::one\nb::tw\n");
    assert_eq!(renamed.status.code(), Some(1));
    assert!(renamed.stderr.ends_with(b":\nb::tw\n"), "{renamed:?}");
}

#[test]
fn a_script_in_a_new_folder_is_linted() {
    let dir = tempfile::tempdir().unwrap();
    for (file, text) in [
        ("src/new/folder/part.sh", "echo\n"),
        ("assets/tool", "#!/usr/bin/env bash\n"),
        ("assets/notes", "text\n#!/bin/sh\n"),
        ("assets/other", "#!/usr/bin/python3\n"),
        ("tests/fuzz/run", "#!/bin/sh\n"),
        ("target/built.sh", "echo\n"),
    ] {
        let path = dir.path().join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    let output = Command::new("bash")
        .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/shell-scripts"))
        .current_dir(&dir)
        .output()
        .unwrap();
    assert_eq!(
        String::from_utf8_lossy(&output.stdout),
        "./assets/tool\n./src/new/folder/part.sh\n",
        "{output:?}"
    );
}
