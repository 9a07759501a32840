//! Plain mode, driven like a user who only has the printed lines.

use std::{
    io::{Read as _, Write as _},
    process::{Command, Stdio},
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};

use rustix::process::Signal;
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};

use crate::{
    engine::mirror::{RUNBOOK, World},
    screen::{Terminal, program},
    session::sim::opened,
    ui::wizard::{Home, assert_restored, begin, shows_decision},
};
use actions::Secrets;
use driver::plain;
use engine::{
    Engine,
    journal::{Journal, JournalHead, MemoryDisk},
    system_clock,
};
use session::{SessionLifecycle, State};

/// The time limit for a session.
const WALK: Duration = Duration::from_mins(8);

/// Answers with an empty line, or with the requested phrase, until the program ends. Returns its exit code and output.
pub fn answered(command: &mut Command) -> (Option<i32>, String) {
    answered_with(command, |_| None)
}

/// Like `answered`, but `other` can choose a different answer from the question's last line.
pub fn answered_with(
    command: &mut Command,
    other: impl Fn(&str) -> Option<&'static str>,
) -> (Option<i32>, String) {
    answered_seeing(command, |said| other(said.lines().last()?))
}

/// Like `answered_with`, but `other` sees everything that was printed so far.
pub fn answered_seeing(
    command: &mut Command,
    other: impl Fn(&str) -> Option<&'static str>,
) -> (Option<i32>, String) {
    let mut child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let (mut typed, mut out) = (child.stdin.take().unwrap(), child.stdout.take().unwrap());
    let said = Arc::new(Mutex::new(Vec::new()));
    let heard = Arc::clone(&said);
    let reader = std::thread::spawn(move || {
        let mut bytes = [0; 4096];
        while let Ok(read @ 1..) = out.read(&mut bytes) {
            heard.lock().unwrap().extend_from_slice(&bytes[..read]);
        }
    });
    let text = || String::from_utf8_lossy(&said.lock().unwrap()).into_owned();
    let end = Instant::now() + WALK;
    let mut answered = 0;
    let code = loop {
        if let Some(status) = child.try_wait().unwrap() {
            break status.code();
        }
        let now = text();
        if Instant::now() > end {
            drop(child.kill());
            drop(child.wait());
            panic!("the walk does not end:\n{now}");
        }
        let last = now.lines().last().unwrap_or_default();
        let answer = match last.strip_prefix("Type: ") {
            _ if other(&now).is_some() => other(&now).map(str::to_owned),
            Some(phrase) => Some(phrase.to_owned()),
            None if last.ends_with(']') => Some(String::new()),
            // No answer is recommended. The first one continues the session.
            None if last.ends_with("Choose a number") => {
                Some(crate::screen::first_plan(&now[answered..]).to_owned())
            }
            None => None,
        };
        if let Some(answer) = answer.filter(|_| now.len() > answered && now.ends_with('\n')) {
            answered = now.len();
            // The program may have ended meanwhile.
            drop(writeln!(typed, "{answer}"));
        }
        std::thread::sleep(Duration::from_millis(50));
    };
    reader.join().unwrap();
    (code, text())
}

/// A script can answer before the program has returned from printing the question.
#[tokio::test]
async fn an_immediate_answer_is_accepted() {
    static KEYBOARD: Mutex<Option<UnboundedSender<(String, Instant)>>> = Mutex::new(None);
    fn say(text: &str) {
        assert!(!text.contains("came before the question"));
        // Dropping the keyboard ends the input, and the dialogue with it.
        if text.ends_with("[yes]")
            && let Some(keyboard) = KEYBOARD.lock().unwrap().take()
        {
            keyboard.send((String::new(), Instant::now())).unwrap();
            std::thread::sleep(Duration::from_millis(1));
        }
    }
    let (keyboard, lines) = unbounded_channel();
    *KEYBOARD.lock().unwrap() = Some(keyboard);
    let state = State::open(opened(RUNBOOK), system_clock()).unwrap();
    let journal = Journal::new(Box::new(MemoryDisk::default()), JournalHead::EMPTY);
    let (started, _steps) = unbounded_channel();
    let (engine, handle) = Engine::new(state, journal, Arc::new(World(started)), system_clock);
    tokio::spawn(engine.run());
    let terminal = plain::Terminal {
        print: say,
        echo: |_| (),
        ring: || (),
        on_activity: None,
    };
    let snapshots = handle.snapshots.clone();
    plain::run(handle, &mut { lines }, Secrets::default(), terminal).await;
    assert_eq!(
        snapshots.borrow().state.lifecycle,
        SessionLifecycle::Running
    );
}

#[test]
#[ignore = "long"]
fn plain_mode_asks_only_once_to_confirm_an_abort() {
    let home = Home::new();
    let dir = home.cluster().display().to_string();
    let args = [
        "practice",
        "--plain",
        "--scenario",
        "corrupt-log",
        "--speed",
        "300",
        "--dir",
        &dir,
    ];
    let gives_up = |asked: &str| match asked {
        "Type: move the log of practice aside" => Some(":abort"),
        "Type: :abort WHY" => Some(":abort it was a drill"),
        _ => None,
    };
    let (code, said) = answered_with(
        Command::new(crate::binary())
            .args(args)
            .env("XDG_STATE_HOME", home.state()),
        gives_up,
    );
    assert_eq!(code, Some(23), "{said}");
    let (before, after) = said
        .split_once("you aborted the session: it was a drill")
        .unwrap();
    assert!(
        before.contains("undo      6 changes") && before.contains("practice STAYS DOWN"),
        "{before}"
    );
    assert!(
        !after.contains("Type: ") && !after.contains("[yes]"),
        "{after}"
    );
    assert!(after.contains("is left to undo"), "{after}");
}

#[test]
#[ignore = "long"]
fn plain_mode_resumes_a_session_that_the_wizard_started() {
    let home = Home::new();
    let mut terminal = home.open((24, 80));
    begin(&mut terminal);
    terminal.follow_until(|text| shows_decision(text, "Rename the old logs of"));
    // Quitting would also stop the practice cluster, so simulate a lost connection.
    terminal.signal(Signal::KILL);
    terminal.code();
    let (code, said) = answered(
        Command::new(crate::binary())
            .args(["resume", "last", "--plain"])
            .env("XDG_STATE_HOME", home.state()),
    );
    assert_eq!(code, Some(0), "{said}");
    assert_eq!(said.matches("Resumed. Interrupted at").count(), 1, "{said}");
    assert_restored(&home, None);
    // On a capable terminal, the same command opens the wizard again.
    let mut terminal = Terminal::run(program(&["resume", "last"], &home.state()), (24, 80));
    terminal.wait("is over");
}

#[test]
fn the_session_that_follows_gets_every_line() {
    let rig = crate::e2e::rig::Rig::bare();
    let runbook = |id: &str, ends: &str| {
        format!(
            "format: 1\nid: {id}\ntitle: T\nphases: [{{ title: P, steps: [{{ title: Step {id}, danger: reads, confirm: key{ends} }}] }}]"
        )
    };
    let second = rig.file("two.yaml", &runbook("two", ""));
    let first = rig.file(
        "one.yaml",
        &runbook(
            "one",
            &format!(", ends: {{ when: {{ mode: recovery }}, outcome: over, then: {second} }}"),
        ),
    );
    let mut command = Command::new(crate::binary());
    command
        .args(["start", "--plain", &first])
        .env("XDG_STATE_HOME", rig.state());
    let (code, said) = answered_seeing(&mut command, |_| None);
    assert!(code == Some(0) && said.contains("Step two"), "{said}");
}

#[test]
#[ignore = "long"]
fn a_learner_gets_each_item_of_the_route_before_it_runs() {
    let rig = crate::e2e::rig::Rig::bare();
    let mut command = Command::new(crate::binary());
    command
        .args([
            "practice",
            "--learn",
            "--plain",
            "--no-zookeeper",
            "--speed",
            "300",
        ])
        .env("XDG_STATE_HOME", rig.state());
    let (code, said) = answered_seeing(&mut command, |_| None);
    assert_eq!(
        (
            code,
            said.matches("\nNext: ").count(),
            said.matches("\nwithout it ").count()
        ),
        (Some(0), 13, 13),
        "{said}"
    );
    assert!(
        !said.contains("local:/") && !said.contains("firstlight-*"),
        "{said}"
    );
    assert!(
        said.contains("mv $LOG_DIR $LOG_DIR.aside") && !said.contains("<inputs."),
        "{said}"
    );
    let (_, lesson) = said.split_once("Next: Commit it").unwrap();
    assert!(
        lesson
            .split_once("Type: overwrite")
            .unwrap()
            .0
            .contains("scheduler_commit_recovery")
    );
}

#[test]
#[ignore = "long"]
fn the_debrief_names_an_answer_against_the_advice_of_a_problem() {
    let rig = crate::e2e::rig::Rig::bare();
    let mut command = Command::new(crate::binary());
    command
        .args([
            "drill",
            "--plain",
            "--scenario",
            "dead-host",
            "--names",
            "A",
        ])
        .env("XDG_STATE_HOME", rig.state());
    answered_seeing(&mut command, |said| {
        match said.matches("Choose a number\n").count() {
            0 => None,
            1 if said.ends_with("number\n") => Some(":abort"),
            _ => Some(":quit"),
        }
    });
    let page = rig.run(&["drills", "last", "--reveal"]).expect(0).out;
    assert!(page.contains("You chose “Abort"), "{page}");
}
