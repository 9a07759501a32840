//! A person runs the blocks of a page in line mode, in a real terminal.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
    time::{Duration, Instant},
};

use serde_json::json;

use crate::screen::{Terminal, program};

const PASSWORD: &str = "made-up-Kq7x2";

/// A session on a page with one step for each block.
pub struct Page {
    pub terminal: Terminal,
    dir: PathBuf,
    host: &'static str,
    /// The length of the output that was already looked at.
    seen: usize,
}

impl Page {
    pub fn start(dir: &Path, host: &'static str, blocks: &[&str], more: &[&str]) -> Self {
        let steps = (1..).zip(blocks).map(|(number, code)| {
            json!({ "title": format!("Step {number}"), "may_skip": true, "instructions": format!("```sh\n{code}\n```") })
        });
        let phases = json!([{ "title": "Work", "steps": steps.collect::<Vec<_>>() }]);
        let secrets = json!({ "db": { "env": "DB_PASSWORD" } });
        let runbook = json!({ "format": 1, "id": "page", "title": "Page", "secrets": secrets, "phases": phases });
        fs::write(dir.join("page.yaml"), runbook.to_string()).unwrap();
        let mut page = Self::open(
            dir,
            host,
            &[&["start", "./page.yaml", "--mode", "recovery"], more].concat(),
        );
        page.wait("start now?");
        page.answer("", "`:run` runs a block");
        page
    }

    fn open(dir: &Path, host: &'static str, args: &[&str]) -> Self {
        let mut command = program(&[args, &["--plain"]].concat(), &dir.join("state"));
        command.cwd(dir);
        command.env("DB_PASSWORD", PASSWORD);
        command.env("STAGE", "production");
        command.env(
            "VISUAL",
            "sed -i -e \"s/TYPED/$DB_PASSWORD/; s/GUESSED/open-sesame/\"",
        );
        let terminal = Terminal::run(command, (50, 400));
        Self {
            terminal,
            dir: dir.to_owned(),
            host,
            seen: 0,
        }
    }

    /// Returns the new output up to this text.
    #[track_caller]
    pub fn wait(&mut self, text: &str) -> String {
        let end = Instant::now() + Duration::from_mins(1);
        loop {
            let new = self.terminal.raw_output().split_off(self.seen);
            if let Some(at) = new.find(text) {
                self.seen += at + text.len();
                return new[..at + text.len()].to_owned();
            }
            assert!(Instant::now() < end, "{text}: not in\n{new}");
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    #[track_caller]
    pub fn answer(&mut self, line: &str, expected: &str) -> String {
        // A line that comes at once does not count as an answer.
        std::thread::sleep(Duration::from_millis(600));
        self.terminal.press(&format!("{line}\r"));
        self.wait(expected)
    }

    #[track_caller]
    pub fn ask(&mut self) -> String {
        self.answer(&format!(":run {}", self.host), "goes back.")
    }

    /// Runs the block, confirms its step, and returns what the block has printed.
    #[track_caller]
    pub fn run(&mut self) -> String {
        self.ask();
        let printed = self.answer("run", "has ended with exit code 0");
        self.next();
        printed
    }

    #[track_caller]
    pub fn next(&mut self) {
        self.answer("", "`:run` runs a block");
    }

    fn resumed(mut self) -> Self {
        self.answer(":leave", "resume");
        self.terminal.code();
        let mut page = Self::open(&self.dir, self.host, &["resume", "last"]);
        page.wait("`:run` runs a block");
        page
    }

    fn records_have(&self, text: &str) -> bool {
        let mut grep = Command::new("grep");
        grep.args(["-rqF", text])
            .arg(self.dir.join("state"))
            .status()
            .unwrap()
            .success()
    }
}

#[test]
fn blocks_share_one_terminal_and_no_record_has_its_variables() {
    let dir = tempfile::tempdir().unwrap();
    fs::create_dir(dir.path().join("it's")).unwrap();
    let first = "cd it*\nexport STAGE=staging\nWORD=$(printf 'in\\t%s\\377' memory)\nlist=(a 'b c')\ngreet() { echo \"hello $1\"; }\nalias twice='greet again'\nunset DB_PASSWORD";
    let second = "greet \"${list[1]}\"; twice\nsh -c 'echo \"$STAGE/$DB_PASSWORD\"' >out\nprintf %s \"$WORD\" >>out";
    let mut page = Page::start(dir.path(), "local", &[first, second], &[]);
    page.run();
    let question = page.ask();
    assert!(
        question.contains("it's, with STAGE, WORD, list from earlier blocks"),
        "{question}"
    );
    let printed = page.answer("run", "has ended with exit code 0");
    assert!(printed.contains("hello b c\r\nhello again"), "{printed}");
    assert_eq!(
        fs::read(dir.path().join("it's/out")).unwrap(),
        b"staging/\nin\tmemory\xff"
    );
    assert!(!page.records_have("in\\tmemory") && !page.records_have("it's"));
}

#[test]
fn a_block_stops_at_its_first_failing_command() {
    let dir = tempfile::tempdir().unwrap();
    let blocks = [
        (
            "touch a\nsh -c 'exit 3'\ntouch never",
            "exit code 3, in line 2, so the rest has not run",
        ),
        ("cd /missing && touch never\ntouch never", "exit code 1"),
        ("false | cat; touch never", "exit code 1"),
        (
            "yes | head -n 1 && touch cut\nfalse | cat\ntouch never",
            "exit code 1, in line 2",
        ),
        ("touch never\nif true; then", "was not run: exit code 2"),
        (
            "false || echo a\nif false; then\n  touch never\nfi\ncat <<END \\\n  >b\n$#\nfalse\nEND\n# the end",
            "exit code 0",
        ),
    ];
    let mut page = Page::start(
        dir.path(),
        "local",
        &[&blocks.map(|(code, _)| code)[..], &["true"]].concat(),
        &[],
    );
    for (_, end) in blocks {
        page.ask();
        page.answer("run anyway", end);
        page.next();
    }
    assert!(dir.path().join("cut").exists());
    assert!(dir.path().join("a").exists() && !dir.path().join("never").exists());
    assert_eq!(
        fs::read_to_string(dir.path().join("b")).unwrap(),
        "0\nfalse\n"
    );
}

#[test]
fn after_a_resume_a_block_names_the_one_to_run_first() {
    let dir = tempfile::tempdir().unwrap();
    fs::create_dir(dir.path().join("spool")).unwrap();
    let blocks = [
        "cd spool && echo once >>count\nexport STAGE=staging",
        "echo \"[$STAGE]\" >>stage",
    ];
    let mut page = Page::start(dir.path(), "local", &blocks, &[]);
    page.run();
    let mut page = page.resumed();
    let question = page.ask();
    assert!(question.contains("It needs the directory, STAGE from `cd spool; export STAGE=staging`. That block, of the step “Step 1”"), "{question}");
    page.answer("run", "goes back.");
    assert!(!dir.path().join("stage").exists());
    page.answer("run anyway", "exit code 0");
    assert_eq!(
        fs::read_to_string(dir.path().join("stage")).unwrap(),
        "[]\n",
        "it is not the engineer's own"
    );
    page.ask();
    page.answer("edit", "Type `run` or");
    page.answer("run", "exit code 0");
    let read = |name| fs::read_to_string(dir.path().join("spool").join(name)).unwrap();
    assert_eq!([read("stage"), read("count")], ["[staging]\n", "once\n"]);
}

#[test]
fn no_block_moves_to_another_directory_if_its_own_is_gone() {
    let dir = tempfile::tempdir().unwrap();
    let mut page = Page::start(
        dir.path(),
        "local",
        &["mkdir gone; cd gone; rmdir ../gone", "touch here"],
        &[],
    );
    page.run();
    page.ask();
    page.answer("run", "Anything else ends the block.");
    page.answer("", "was not run");
    assert!(!dir.path().join("here").exists());
}

#[test]
fn the_lines_after_a_program_that_took_the_terminal_need_an_answer() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(
        dir.path().join("console"),
        "printf 'there%s ' '>'; read -r line",
    )
    .unwrap();
    let mut page = Page::start(dir.path(), "local", &["sh console\ntouch after"], &[]);
    for (answer, end, has_run) in [
        ("", "the rest has not run", false),
        ("run", "exit code 0", true),
    ] {
        page.ask();
        page.answer("run", "there> ");
        let question = page.answer("exit", "Anything else ends the block.");
        assert!(question.contains("touch after"), "{question}");
        page.answer(answer, end);
        assert_eq!(dir.path().join("after").exists(), has_run);
    }
}

#[test]
fn a_typed_password_is_on_no_command_line_and_in_no_record() {
    let dir = tempfile::tempdir().unwrap();
    let block = "DB_PASS=GUESSED\n: TYPED\ncat /proc/[0-9]*/cmdline >lines 2>/dev/null || true\necho \"$DB_PASS\" >got";
    let mut page = Page::start(dir.path(), "local", &[block], &[]);
    page.ask();
    page.answer("edit", PASSWORD);
    page.answer("run", "exit code 0");
    assert_eq!(
        fs::read_to_string(dir.path().join("got")).unwrap(),
        "open-sesame\n"
    );
    let lines = String::from_utf8_lossy(&fs::read(dir.path().join("lines")).unwrap()).into_owned();
    assert!(lines.contains("firstlight_read") && !lines.contains("DB_PASS=open"));
    assert!(
        page.records_have("DB_PASS=***")
            && !page.records_have("open-sesame")
            && !page.records_have(PASSWORD)
    );
}

/// Starts a job in the background, which answers a file only after its block has ended.
pub fn assert_a_job_survives(dir: &Path, host: &'static str, more: &[&str]) {
    let job = "for i in $(seq 300); do [ -e go ] && exec touch alive; sleep 0.1; done";
    let block = format!("cd {}\nnohup sh -c '{job}' &", dir.display());
    Page::start(dir, host, &[&block, "true"], more).run();
    fs::write(dir.join("go"), "").unwrap();
    crate::hosts::ssh::rig::until("the job answers", || dir.join("alive").exists());
}

#[test]
fn a_job_survives_its_block() {
    assert_a_job_survives(tempfile::tempdir().unwrap().path(), "local", &[]);
}

#[test]
fn the_options_of_a_block_protect_the_next_one() {
    let dir = tempfile::tempdir().unwrap();
    let blocks = [
        "set -fua\nshopt -s dotglob",
        "shopt -q dotglob\nA=1\necho * \"$(env | grep -c '^A=\\|^firstlight')\" >got\necho \"$1\" >never",
    ];
    let mut page = Page::start(dir.path(), "local", &blocks, &[]);
    page.run();
    page.ask();
    page.answer("run", "FAILED");
    assert_eq!(fs::read_to_string(dir.path().join("got")).unwrap(), "* 1\n");
    assert!(!dir.path().join("never").exists());
}

#[test]
fn keys_that_no_program_reads_need_no_answer() {
    let dir = tempfile::tempdir().unwrap();
    let block =
        "echo $((6 * 7)); for i in $(seq 600); do [ -e go ] && break; sleep 0.1; done\ntouch after";
    let mut page = Page::start(dir.path(), "local", &[block], &[]);
    page.ask();
    page.answer("run", "42\r\n");
    page.terminal.press("\rtouch never\rhm");
    page.wait("hm");
    fs::write(dir.path().join("go"), "").unwrap();
    page.wait("has ended with exit code 0");
    assert!(dir.path().join("after").exists() && !dir.path().join("never").exists());
}

#[test]
fn a_block_after_an_unknown_login_takes_a_deliberate_answer() {
    let dir = tempfile::tempdir().unwrap();
    let login = "sh -c 'echo \"$0 shell\"; read -r line' remote";
    let mut page = Page::start(dir.path(), "local", &[login, "rm -r data"], &[]);
    page.ask();
    page.answer("run", "remote shell");
    page.answer("exit", "has ended with exit code 0");
    page.next();
    let question = page.ask();
    assert!(
        question.contains("this block may be meant for it"),
        "{question}"
    );
}
