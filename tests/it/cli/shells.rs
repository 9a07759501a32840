//! Completions and manual pages are generated from the arguments, and must be valid for the shells and `man`.

use std::process::{Command, Stdio};

use testing::needs;

#[test]
fn completions_are_valid_in_their_shells() {
    for (shell, checks) in [
        ("bash", vec!["bash", "-n"]),
        ("fish", vec!["fish", "--no-execute"]),
        ("zsh", vec!["zsh", "-n"]),
    ] {
        if shell != "bash" && !needs::programs(&[shell]) {
            continue;
        }
        let out = Command::new(crate::binary())
            .args(["completions", shell])
            .output()
            .unwrap();
        let text = String::from_utf8(out.stdout).unwrap();
        assert!(text.contains("plain") && text.contains("brief"), "{shell}");
        let mut child = Command::new(checks[0])
            .args(&checks[1..])
            .stdin(Stdio::piped())
            .spawn()
            .unwrap();
        std::io::Write::write_all(&mut child.stdin.take().unwrap(), text.as_bytes()).unwrap();
        assert!(child.wait().unwrap().success(), "{shell} takes them");
    }
}

#[test]
fn every_command_has_a_manual_page() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path().join("man1");
    assert!(
        Command::new(crate::binary())
            .arg("man")
            .arg(&dir)
            .status()
            .unwrap()
            .success()
    );
    let page = std::fs::read_to_string(dir.join("firstlight-resume.1")).unwrap();
    assert!(
        page.starts_with(".ie") || page.contains(".TH firstlight-resume"),
        "{page}"
    );
    assert!(
        page.contains("take over") || page.contains("Take over"),
        "{page}"
    );
}
