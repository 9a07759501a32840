//! A book for each system: every decision, problem and last page of its practice scenarios at 80x24, in the order in
//! which a person meets them. Read it from top to bottom after you have changed a page.
//!
//! The sessions are recorded, so that times and leaders stay the same. They are drawn with today's wizard and today's
//! runbook. After a change to the steps or to the words of a kind, `FIRSTLIGHT_RECORD=1` runs the practices again.

use std::{cell::RefCell, fmt::Write as _, process::Command as Process};

use serde::{Deserialize, Serialize};

use crate::screen::{Terminal, asked_phrase, decision_hint, flowed, in_page, program};
use engine::journal::SessionStore;
use session::{Command, Event, Refusal, Stamp, State};
use testing::needs;
use ui::{ScriptedSession, ScriptedWizard};

const DATA: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/book");
const OVER: &str = "The session is over";
/// With more, checks run out of time on two cores.
const RECORDED_AT_ONCE: usize = 4;

#[derive(Serialize, Deserialize)]
struct Recording {
    scenario: String,
    /// For each page, the number of events before it.
    pages: Vec<usize>,
    events: Vec<(Stamp, Event)>,
}

/// Follows a practice in a real terminal, as someone who takes every recommendation.
fn record(command: &[&str], scenario: &str) -> Recording {
    let home = tempfile::tempdir().unwrap();
    let mut program = program(&[command, &["--scenario", scenario]].concat(), home.path());
    program.env("USER", "on-call");
    let mut terminal = Terminal::run(program, (24, 80));
    terminal.wait("starts the session");
    terminal.press("\r");
    let sessions = SessionStore::new(home.path().join("firstlight/sessions"));
    let read = || {
        sessions
            .open_read_only(&sessions.resolve_to_read("last").unwrap())
            .unwrap()
            .0
    };
    let pages = RefCell::new(Vec::new());
    let note = |text: &str| {
        let lines = text
            .lines()
            .skip(2)
            .map(in_page)
            .filter(|line| !line.is_empty());
        let top: String = lines.take(2).collect();
        let asks = decision_hint(text).is_some() || asked_phrase(text).is_some();
        if asks && pages.borrow().iter().all(|(seen, _)| *seen != top) {
            pages.borrow_mut().push((top, read().len()));
        }
    };
    let mut follow_until = |words: &str, keys: &str| {
        terminal.follow_until(|text| {
            note(text);
            text.contains(words)
        });
        terminal.press(keys);
    };
    // Only a person knows that a healthy cluster has lost something, or that a host is really dead.
    match scenario {
        "killed-jobs" => follow_until("2 undo a mistake", "2"),
        "deleted-namespace" => {
            follow_until("1 stop and restore", "1");
            follow_until("Restore from", "3");
        }
        "dead-host" => follow_until("Exclude this host", "\r"),
        _ => {}
    }
    follow_until(OVER, "q");
    terminal.code();
    let mut events: Vec<_> = read()
        .into_iter()
        .map(|record| (record.at, record.event))
        .collect();
    if let Event::Opened(opened) = &mut events[0].1 {
        opened.runbook.clear();
        "laptop".clone_into(&mut opened.machine);
    }
    let pages = pages.into_inner().into_iter().map(|(_, events)| events);
    Recording {
        scenario: scenario.to_owned(),
        pages: pages.chain([events.len()]).collect(),
        events,
    }
}

fn record_all(file: &str, command: &[&str], scenarios: &[&str]) {
    let mut all = Vec::new();
    for some in scenarios.chunks(RECORDED_AT_ONCE) {
        std::thread::scope(|scope| {
            let running: Vec<_> = some
                .iter()
                .map(|scenario| scope.spawn(|| record(command, scenario)))
                .collect();
            all.extend(running.into_iter().map(|one| one.join().unwrap()));
        });
    }
    let text = serde_json::to_string(&all).unwrap();
    std::fs::write(file, text.replace(crate::binary(), "firstlight")).unwrap();
    assert!(
        Process::new("xz")
            .args(["-f", file])
            .status()
            .unwrap()
            .success()
    );
}

/// A recorded session at one moment.
struct Paused(State);

impl ScriptedSession for Paused {
    fn state(&self) -> &State {
        &self.0
    }

    fn now(&self) -> Stamp {
        self.0.last_event_at
    }

    fn send(&mut self, command: &Command) -> Result<(), Refusal> {
        panic!("a page has sent {command:?} without a key");
    }
}

/// The screen without its two top lines, which show clocks and the live cluster.
fn draw(session: &mut Paused) -> String {
    let top_lines = 1 + u16::from(session.0.keeps_down());
    let mut wizard = ScriptedWizard::default();
    wizard.size = Some((80, 22 + top_lines));
    let screen = wizard.screen(session);
    screen
        .split_inclusive('\n')
        .skip(top_lines.into())
        .collect()
}

#[test]
fn the_last_page_says_where_a_deleted_log_was_saved() {
    use crate::released::recorded_sessions::{dir, records, replayed};
    let packed = std::fs::read(dir().join("20261231-021823-practice-w5cz.gz")).unwrap();
    let mut wizard = ScriptedWizard::default();
    wizard.size = Some((80, 40));
    let page = wizard.screen(&mut Paused(replayed(&records(&packed))));
    let saved = page.split_once("from deletion:").map(|(_, rest)| rest);
    assert!(
        saved.is_some_and(|rest| rest.contains("deleted-")),
        "{page}"
    );
}

/// Takes the first event, with today's runbook.
fn opened(recording: &mut Recording) -> State {
    let (at, Event::Opened(mut opened)) = recording.events.remove(0) else {
        panic!("it was never opened")
    };
    runbook::shipped::by_file(&opened.runbook_name)
        .unwrap()
        .yaml()
        .clone_into(&mut opened.runbook);
    State::open(*opened, at).unwrap()
}

fn chapter(mut recording: Recording) -> String {
    let mut session = Paused(opened(&mut recording));
    let mut text = String::new();
    for (count, (at, event)) in (2..).zip(&recording.events) {
        let applied = session.0.apply(*at, event);
        assert!(
            applied.is_ok(),
            "the steps have changed: set FIRSTLIGHT_RECORD=1 ({applied:?})"
        );
        if recording.pages.contains(&count) {
            let page = draw(&mut session);
            let (body, keys) = page.trim_end().rsplit_once('\n').unwrap();
            assert!(keys.matches('[').count() <= 6, "{page}");
            assert!(
                !body.contains("<outputs.") && !body.contains("<inputs."),
                "{page}"
            );
            // Only the last page may need scrolling.
            assert!(!body.contains(['↑', '↓']) || body.contains(OVER), "{page}");
            let body: String = body
                .split_inclusive('\n')
                .filter(|line| !line.ends_with("Clean up\n"))
                .collect();
            let words = flowed(&body)
                .split(' ')
                .filter(|word| word.contains(char::is_alphanumeric))
                .count();
            writeln!(
                text,
                "{:═<80}\n{page}",
                format!("═ {}, {words} words ", recording.scenario)
            )
            .unwrap();
        }
    }
    text
}

fn recordings(system: &str) -> Vec<Recording> {
    let unpacked = Process::new("xz")
        .args(["-dc", &format!("{DATA}/{system}.json.xz")])
        .output()
        .unwrap();
    serde_json::from_slice(&unpacked.stdout).unwrap()
}

/// The end of a scenario's session in the wizard.
pub fn last_state(system: &str, scenario: &str) -> State {
    let mut all = recordings(system).into_iter();
    let mut recording = all.find(|one| one.scenario == scenario).unwrap();
    let mut state = opened(&mut recording);
    for (at, event) in &recording.events {
        state.apply(*at, event).unwrap();
    }
    state
}

fn assert_book(system: &str, command: &[&str]) {
    if !needs::programs(&["xz"]) {
        return;
    }
    let list = Process::new(crate::binary())
        .args(command)
        .arg("--list")
        .output()
        .unwrap();
    let list = String::from_utf8(list.stdout).unwrap();
    let scenarios: Vec<_> = list
        .lines()
        .filter_map(|line| line.split(' ').next())
        .filter(|name| !name.is_empty())
        .collect();
    let file = format!("{DATA}/{system}.json");
    if std::env::var_os("FIRSTLIGHT_RECORD").is_some() {
        record_all(&file, command, &scenarios);
    }
    let recordings = recordings(system);
    assert_eq!(
        recordings
            .iter()
            .map(|one| &*one.scenario)
            .collect::<Vec<_>>(),
        scenarios
    );
    let book: String = recordings.into_iter().map(chapter).collect();
    insta::assert_snapshot!(system, book);
}

#[test]
fn the_pages_of_aurora() {
    assert_book("aurora", &["practice", "--no-zookeeper", "--speed", "200"]);
}

#[test]
fn the_pages_of_etcd() {
    assert_book("etcd", &["practice", "etcd"]);
}
