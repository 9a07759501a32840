//! A person runs a block of a step in a real terminal, over real ssh.

use std::fs;

use portable_pty::CommandBuilder;

use super::rig::{Rig, has_passwordless_sudo};
use crate::driver::blocks::{Page, assert_a_job_survives};
use crate::screen::{Terminal, program};

const RUNBOOK: &str = r#"
format: 1
id: unseal
title: Unseal
phases:
  - title: Unseal
    steps:
      - title: Unseal it
        instructions: |
          ```console
          $ read -r -p "Key $((1 + 1)): " key
          Key N: (typed)
          $ echo "got $key over ${SSH_TTY:+ssh}"; sleep 100
          ```
"#;

fn start(rig: &Rig, more: &[&str]) -> CommandBuilder {
    let path = |name: &str| rig.dir.path().join(name).display().to_string();
    fs::write(path("unseal.yaml"), RUNBOOK).unwrap();
    fs::write(path("vault.yaml"), rig.inventory_yaml("")).unwrap();
    let (runbook, inventory) = (path("unseal.yaml"), path("vault.yaml"));
    let args = [
        "start",
        &runbook,
        "--cluster",
        &inventory,
        "--mode",
        "recovery",
    ];
    let mut command = program(&[&args, more].concat(), &rig.dir.path().join("state"));
    command.env("VISUAL", "sed -i -e 's/sleep 100/exit 3/'");
    command
}

fn answer_the_block(terminal: &mut Terminal) {
    terminal.wait("Key 2:");
    terminal.press("k3y\r");
    terminal.wait("got k3y over ssh");
}

#[test]
fn the_wizard_lends_its_terminal_and_survives_ctrl_c() {
    let Some(rig) = Rig::start(1, "") else { return };
    let mut terminal = Terminal::run(start(&rig, &[]), (24, 80));
    terminal.wait("[Enter] start");
    terminal.press("\r");
    terminal.wait("[!] run code");
    terminal.press("!");
    let dialog = terminal.wait("choose with Tab");
    assert!(
        crate::screen::flowed(&dialog).contains("but no output"),
        "{dialog}"
    );
    terminal.press("\t\t");
    terminal.wait("On a (ssh");
    terminal.press("\r");
    answer_the_block(&mut terminal);
    terminal.press("\u{3}");
    terminal.wait("Press Enter to return");
    terminal.press("\r");
    terminal.until("the step with the result", |text| {
        text.contains("[!] run code") && text.contains("exit code 130")
    });
    terminal.press("A");
    terminal.wait("you ran `read -r -p");
}

#[test]
fn line_mode_edits_a_block_and_the_report_has_its_text_and_its_exit_code() {
    let Some(rig) = Rig::start(1, "") else { return };
    let mut terminal = Terminal::run(start(&rig, &["--plain"]), (60, 100));
    terminal.wait("start now?");
    terminal.press("\r");
    terminal.wait("`:run` runs a block");
    terminal.press(":run\r");
    terminal.wait("say where it runs");
    terminal.press(":run a\r");
    terminal.wait("Type `run` or `edit`");
    terminal.press("edit\r");
    terminal.wait("exit 3");
    terminal.press("run\r");
    answer_the_block(&mut terminal);
    terminal.wait("FAILED: exit code 3");
    terminal.press(":leave\r");
    assert_eq!(terminal.code(), 11);
    let mut report = Terminal::run(
        program(&["report", "last"], &rig.dir.path().join("state")),
        (200, 200),
    );
    report.code();
    let report = report.wait("exit code 3");
    assert!(
        report.contains("; exit 3") && !report.contains("k3y"),
        "{report}"
    );
}

const CLUSTER: [&str; 2] = ["--cluster", "./vault.yaml"];

#[test]
fn a_job_survives_its_block_over_ssh() {
    let Some(rig) = Rig::start(1, "") else { return };
    fs::write(rig.dir.path().join("vault.yaml"), rig.inventory_yaml("")).unwrap();
    assert_a_job_survives(rig.dir.path(), "a", &CLUSTER);
}

#[test]
fn a_block_has_a_login_shell_and_its_locale_also_through_sudo() {
    let Some(rig) = Rig::start(1, "AcceptEnv LANG").filter(|_| has_passwordless_sudo()) else {
        return;
    };
    let config = fs::read_to_string(&rig.config).unwrap();
    fs::write(&rig.config, format!("SendEnv LANG\n{config}")).unwrap();
    fs::write(
        rig.dir.path().join("vault.yaml"),
        rig.inventory_yaml("sudo: root"),
    )
    .unwrap();
    let blocks = [
        "shopt -q login_shell\nOWN=$(locale charmap)",
        "echo \"[$OWN]\"",
        "true",
    ];
    let mut page = Page::start(rig.dir.path(), "a", &blocks, &CLUSTER);
    page.run();
    let printed = page.run();
    assert!(printed.contains("[UTF-8]"), "{printed}");
}

#[test]
#[ignore = "long"]
fn a_block_survives_half_a_minute_without_a_network() {
    let Some(rig) = Rig::start(1, "") else { return };
    fs::write(rig.dir.path().join("vault.yaml"), rig.inventory_yaml("")).unwrap();
    let mut page = Page::start(
        rig.dir.path(),
        "a",
        &["echo $((6 * 7)); sleep 2\necho after"],
        &CLUSTER,
    );
    page.ask();
    page.answer("run", "42");
    rig.host("a").freeze();
    std::thread::sleep(std::time::Duration::from_secs(35));
    rig.host("a").thaw();
    page.wait("has ended with exit code 0");
}
