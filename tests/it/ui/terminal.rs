//! Runs the real program in a real terminal, with trouble: a failing gate, a step done by hand, many resizes during an
//! action, no colour, SIGTERM, and a lost connection.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use rustix::process::Signal;

use crate::e2e::rig::{SHORT, wait_for};
use crate::screen::{Terminal, program};

/// One host, and four steps that need nothing but files below ROOT.
const RUNBOOK: &str = r#"
format: 1
id: trouble
title: Trouble
summary: Files come and go.
needs: { groups: { hosts: { hosts_min: 1 } } }
phases:
  - id: one
    title: One
    steps:
      - id: look
        title: Look for what never comes
        why: w
        expect: e
        by_hand: ls
        danger: reads
        do:
          - command: { argv: ["true"], reads: true }
        gates:
          - files: { exists: { path: ROOT/never } }
            say: the sign is there
            within: 100ms
      - id: make
        title: Make a file
        why: w
        expect: e
        by_hand: touch ROOT/made
        on: hosts
        danger: changes
        confirm: key
        undo: { none: "it stays" }
        do:
          - command: { argv: ["false"] }
        gates:
          - files: { exists: { path: ROOT/made } }
            say: the file is there
      - id: wait
        title: Wait for a word
        why: w
        expect: e
        by_hand: touch ROOT/go
        danger: changes
        confirm: key
        undo: { none: "it stays" }
        do:
          - command: { shell: "until [ -e ROOT/go ]; do sleep 0.1; done; echo heard" }
      - id: last
        title: Say the last word
        why: w
        expect: e
        by_hand: echo
        danger: changes
        confirm: { type: "the end" }
        undo: { none: "it stays" }
        do:
          - command: { argv: [echo, over] }
"#;

const INVENTORY: &str = "
format: 1
cluster: { name: attic }
groups: { hosts: { vars: { log_dir: none }, hosts: [{ name: here, reach: local }] } }
";

pub struct WorkDir(tempfile::TempDir);

impl WorkDir {
    pub fn new() -> Self {
        let place = Self(tempfile::tempdir().unwrap());
        let root = place.path("").display().to_string();
        fs::write(place.path("trouble.yaml"), RUNBOOK.replace("ROOT/", &root)).unwrap();
        fs::write(place.path("attic.yaml"), INVENTORY).unwrap();
        place
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Starts the program in a terminal, in this directory.
    pub fn open(&self, args: &[&str], env: &[(&str, &str)]) -> Terminal {
        let mut command = program(args, &self.path("state"));
        command.cwd(self.path(""));
        for (name, value) in env {
            command.env(name, value);
        }
        Terminal::run(command, (24, 80))
    }

    fn firstlight(&self, args: &[&str]) -> String {
        let out = Command::new(crate::binary())
            .args(args)
            .env("XDG_STATE_HOME", self.path("state"))
            .output()
            .unwrap();
        assert!(
            out.status.success(),
            "{args:?}: {}",
            String::from_utf8_lossy(&out.stderr)
        );
        String::from_utf8(out.stdout).unwrap()
    }
}

fn last_of_journal(place: &WorkDir) -> String {
    let shown = place.firstlight(&["journal", "show", "last"]);
    shown.lines().last().unwrap_or_default().to_owned()
}

#[test]
#[ignore = "long"]
fn a_session_survives_overrides_resizes_and_signals() {
    let place = WorkDir::new();
    let args = ["start", "trouble.yaml", "--cluster", "attic.yaml"];
    let mut terminal = place.open(&args, &[("NO_COLOR", "1")]);
    terminal.wait("r starts the session");
    terminal.press("r");
    terminal.wait("Start the session?");
    terminal.press("\r");

    blocked_and_overridden(&mut terminal);
    done_by_hand(&mut terminal, &place.path("made"));
    resized_while_it_runs(&mut terminal, &place.path("go"));

    terminal.wait("1.4 Say the last word");
    terminal.wait("r shows what will run");
    terminal.signal(Signal::TERM);
    assert_eq!(terminal.code(), 11, "{}", terminal.text());
    terminal.assert_restored();
    assert_eq!(terminal.colours(), Vec::<u32>::new(), "NO_COLOR is set");
    let last = last_of_journal(&place);
    assert!(
        last.contains("left") && last.contains("can be resumed"),
        "{last}"
    );

    let mut terminal = place.open(&["resume", "last"], &[]);
    terminal.wait("1.4 Say the last word");
    assert_ne!(
        terminal.colours(),
        Vec::<u32>::new(),
        "colours are used where nobody minds"
    );
    terminal.hang_up();
    assert_eq!(terminal.code(), 11);
    assert!(
        place
            .firstlight(&["journal", "verify", "last"])
            .starts_with("complete")
    );
    let last = last_of_journal(&place);
    assert!(last.contains("left"), "{last}");

    let mut terminal = place.open(&["resume", "last"], &[]);
    terminal.wait("r shows what will run");
    terminal.press("r");
    terminal.wait("type to confirm: the end");
    terminal.confirm("the end");
    terminal.wait("The session is over");
    terminal.press("q");
    assert_eq!(terminal.code(), 0, "{}", terminal.text());
    terminal.assert_restored();
    let report = place.firstlight(&["report", "last"]);
    for said in ["we know that it never comes", "I made it with my own hands"] {
        assert!(report.contains(said), "{said:?} is not in\n{report}");
    }
}

/// Simulates `kill -STOP` and `kill -CONT` from another terminal. In between, something else writes to this terminal.
#[test]
#[ignore = "long"]
fn a_wizard_that_was_stopped_and_continued_draws_itself_again() {
    let place = WorkDir::new();
    let mut terminal = place.open(&["start", "trouble.yaml", "--cluster", "attic.yaml"], &[]);
    let page = "Files come and go.";
    terminal.wait(page);
    terminal.signal(Signal::STOP);
    std::thread::sleep(std::time::Duration::from_millis(300));
    terminal.reset_screen((24, 80));
    assert!(!terminal.text().contains(page));
    terminal.signal(Signal::CONT);
    terminal.wait(page);
    let modes =
        ["\u{1b}[?1049h", "\u{1b}[?2004h"].map(|mode| terminal.raw_output().matches(mode).count());
    assert_eq!(modes, [2, 2], "alternate screen, bracketed paste");
    terminal.signal(Signal::TERM);
    assert_eq!(terminal.code(), 11, "{}", terminal.text());
    terminal.assert_restored();
}

/// A serial console never reports its background colour, and a remote terminal reports it late.
#[test]
fn keys_work_before_the_terminal_reports_its_background() {
    let place = WorkDir::new();
    let args = ["start", "trouble.yaml", "--cluster", "attic.yaml"];
    let mut terminal = place.open(&args, &[("FIRSTLIGHT_THEME", "")]);
    terminal.wait("r starts the session");
    terminal.press("r");
    terminal.wait("Start the session?");
    assert!(terminal.raw_output().contains("\u{1b}]11;?"));
    let dark_red = "38;5;124";
    assert!(!terminal.raw_output().contains(dark_red));
    terminal.press("\u{1b}]11;rgb:ffff/ffff/ffff\u{1b}\\");
    wait_for("other colours", SHORT, || {
        terminal.raw_output().contains(dark_red).then_some(())
    });
    assert!(terminal.text().contains("Start the session?"));
}

/// A terminal that hangs up also sends SIGCONT to its programs, which then have no screen to draw on.
#[test]
#[ignore = "long"]
fn a_wizard_whose_terminal_hangs_up_ends() {
    let place = WorkDir::new();
    let mut terminal = place.open(&["start", "trouble.yaml", "--cluster", "attic.yaml"], &[]);
    terminal.wait("Files come and go.");
    terminal.signal(Signal::STOP);
    terminal.hang_up();
    terminal.signal(Signal::CONT);
    assert_eq!(terminal.code(), 11);
}

fn blocked_and_overridden(terminal: &mut Terminal) {
    terminal.wait("2 Continue anyway");
    terminal.press("2");
    terminal.wait("▸ 2");
    terminal.press("\r");
    terminal.wait("Override a check that FAILS");
    terminal.press("\r");
    terminal.wait("say why");
    terminal.confirm("we know that it never comes");
    terminal.wait("type to confirm: override a failed check on ");
    let page = terminal.text();
    let (_, phrase) = page.split_once("type to confirm: ").unwrap();
    let words: Vec<_> = phrase.split_whitespace().take(6).collect();
    terminal.press(&words.join(" "));
    terminal.wait(&format!("> {}", words.join(" ")));
    terminal.press("\r");
}

fn done_by_hand(terminal: &mut Terminal, made: &Path) {
    terminal.wait("1.2 Make a file");
    terminal.press("h");
    terminal.wait("By hand: ");
    terminal.press("h");
    terminal.until("the question", |text| {
        text.contains("by hand") && text.contains('>')
    });
    terminal.confirm("I made it with my own hands");
    terminal.wait("the file is there: ");
    assert!(
        terminal.text().contains("1.2 Make a file"),
        "the gate is looked at all the same"
    );
    fs::write(made, "").unwrap();
}

fn resized_while_it_runs(terminal: &mut Terminal, go: &Path) {
    terminal.until("the third step", |text| {
        text.contains("1.3 Wait for") && text.contains("r shows what will run")
    });
    terminal.press("r");
    terminal.wait("[Enter] run it");
    terminal.press("\r");
    terminal.wait("runs  ");
    for round in 0..80u16 {
        terminal.resize((1 + round * 7 % 50, 1 + round * 13 % 150));
    }
    // Only the output after the resizes is checked.
    terminal.reset_screen((30, 100));
    terminal.until("a whole frame", |text| {
        text.contains("runs  ") && text.contains("[q] leave") && text.contains("attic")
    });
    // A key that arrives together with a resize works like any other.
    for cols in 101..109 {
        terminal.reset_screen((30, cols));
        terminal.press("?");
        terminal.wait("─ Keys ─");
        terminal.press("q");
        terminal.wait("runs  ");
    }
    fs::write(go, "").unwrap();
}

#[test]
#[ignore = "long"]
fn a_watcher_takes_over_and_enter_continues_no_other_mode() {
    let place = WorkDir::new();
    let start = ["start", "trouble.yaml", "--cluster", "attic.yaml"];
    let mut driver = place.open(&start, &[]);
    driver.wait("Files come and go.");
    let mut watcher = place.open(&["resume"], &[]);
    watcher.wait("has this session open");
    driver.signal(Signal::KILL);
    watcher.wait("NOBODY DRIVES");
    watcher.press("T");
    watcher.wait("[Enter] start");
    watcher.signal(Signal::TERM);
    assert_eq!(watcher.code(), 11);

    let mut other = place.open(&[&start[..], &["--mode", "training"]].concat(), &[]);
    other.wait("is a RECOVERY");
    other.press("\r");
    other.until("the question again", |text| {
        text.matches("is a RECOVERY").count() == 2
    });
    other.press("n\r");
    other.wait(" TRAINING ");
}
