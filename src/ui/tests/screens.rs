//! Draws every kind of screen at three sizes, and tests that no size and no state causes a panic.

use crossterm::event::KeyCode;
use proptest::prelude::*;

use super::{
    decisions,
    fixture::{BARE, Fixture, text_of},
};
use crate::dialog::DialogKind;
use engine::{LeaderDisplay, LeaderPhase, WriteAccess};
use runbook::{Mode, inventory::load_inventory};
use session::{CheckPurpose, Command, Finding, Outcome, Report, State};

const SIZES: [(u16, u16); 3] = [(80, 24), (120, 40), (40, 10)];

/// A name, and the function that creates the screen.
type Scene = (&'static str, fn() -> Fixture);

/// Every kind of screen by name.
const SCENES: &[Scene] = &[
    ("plan", Fixture::recovery),
    ("ready-checklist", || ready_at("decide")),
    ("ready-danger", || ready_at("initialize")),
    ("running", running),
    ("blocked", blocked),
    ("failed", failed),
    ("in-doubt", in_doubt),
    ("many-begin", || with(many(), "r")),
    ("many-running", many_running),
    ("many-trouble", many_trouble),
    ("dialog-retry", || with(many_trouble(), "R")),
    ("finished-step", finished_step),
    ("drift", drift),
    ("ending", ending),
    ("over", over),
    ("output", output),
    ("read-only", read_only),
    ("training", || Fixture::new(Mode::Training, true)),
    ("training-real", training_real),
    ("plan-refused", || with(Fixture::recovery(), "r")),
    ("dialog-begin", || with(Fixture::recovery(), "  r")),
    ("dialog-run", || with(ready_at("stop"), "r")),
    ("dialog-phrase", || with(ready_at("initialize"), "rinit")),
    ("dialog-note", || with(ready_at("stop"), "nlooks odd")),
    ("dialog-override", || with(blocked(), "o")),
    ("dialog-manual", || with(ready_at("initialize"), "h")),
    ("dialog-doubt", || with(in_doubt(), "d")),
    ("dialog-undo", || with(changed(), "u")),
    ("dialog-abandon", || with(changed(), "Aabor")),
    ("dialog-palette", || with(blocked(), ":ov")),
    ("dialog-help", || with(ready_at("stop"), "?")),
    ("dialog-leave", || with(running(), "q")),
    ("dialog-evidence", || with(blocked(), "e")),
    ("dialog-foreseen", || with(ready_at("stop"), "w")),
    ("dialog-pick", pick),
    ("dialog-drift", || with(drift(), "D")),
    ("decision", decisions::choice),
    ("working", decisions::working),
    ("leader", leader),
    ("leader-unknown", leader_unknown),
];

/// An exercise on a real cluster that had outages before.
fn training_real() -> Fixture {
    let mut fixture = Fixture::new(Mode::Training, false);
    fixture.info.outage_note = Some(
        "The cluster was stopped for 34m (median) in 3 earlier sessions, at most 41m.".to_owned(),
    );
    fixture
}

fn with(mut fixture: Fixture, keys: &str) -> Fixture {
    fixture.type_text(keys);
    fixture
}

/// A leader that was elected after the session began.
fn leader() -> Fixture {
    let mut fixture = ready_at("stop");
    let since = fixture.now;
    fixture.wait(252_000);
    let (confirmed, words) = (fixture.now, "s1 leads, advertised".to_owned());
    let (tone, before) = (LeaderPhase::Leading, None);
    fixture.leader = Some(LeaderDisplay {
        host: None,
        description: words,
        phase: tone,
        since,
        began_earlier: false,
        last_checked: confirmed,
        last_leader: before,
        elections: 2,
        running_members: None,
    });
    fixture.wait(2_000);
    fixture
}

/// The leader is unknown, and the reason is longer than the line.
fn leader_unknown() -> Fixture {
    let mut fixture = leader();
    let since = fixture.now;
    fixture.wait(12_000);
    let words =
        "unknown: no session with ZooKeeper at 10.0.0.1:2181,10.0.0.2:2181: it runs without a quorum".to_owned();
    let before = Some("s1 leads, advertised".to_owned());
    let (tone, confirmed) = (LeaderPhase::Unknown, fixture.now);
    fixture.leader = Some(LeaderDisplay {
        host: None,
        description: words,
        phase: tone,
        since,
        began_earlier: false,
        last_checked: confirmed,
        last_leader: before,
        elections: 2,
        running_members: None,
    });
    fixture
}

fn ready_at(step: &str) -> Fixture {
    let mut fixture = Fixture::recovery();
    fixture.run_to(step);
    fixture.wait(65_000);
    fixture
}

fn running() -> Fixture {
    let mut fixture = ready_at("stop");
    fixture.run(&"stop".into());
    fixture.push_output("s1", "Stopping aurora-scheduler...");
    fixture.push_output("s2", "Stopping aurora-scheduler...\twaiting");
    fixture.wait(12_000);
    fixture
}

pub fn blocked() -> Fixture {
    let mut fixture = running();
    fixture.finish_attempts(|_| Outcome::Done(Report::passes("exit 0")));
    fixture.finish_checks(|check| match &check.purpose {
        CheckPurpose::Gate { host, gate: 0, .. } if host.as_str() == "s3" => {
            Report::unknown("no answer for 40s").with_details(vec!["connect: timed out".to_owned()])
        }
        _ => Report::passes("none seen"),
    });
    fixture.wait(40_000);
    fixture
}

fn failed() -> Fixture {
    let mut fixture = running();
    fixture.finish_attempts(|order| match order.host.as_str() {
        "s2" => Outcome::failed("exit 1: unit aurora-scheduler.service not loaded".to_owned()),
        _ => Outcome::Done(Report::passes("exit 0")),
    });
    fixture
}

fn in_doubt() -> Fixture {
    let mut fixture = running();
    fixture.finish_attempts(|order| match order.host.as_str() {
        "s2" => Outcome::InDoubt {
            why: "no result within 60s".to_owned(),
        },
        _ => Outcome::Done(Report::passes("exit 0")),
    });
    fixture
}

/// More hosts than a screen has lines.
fn many() -> Fixture {
    let mut opened = super::fixture::opened(Mode::Recovery, false);
    let hosts: Vec<String> = (1..=40)
        .map(|number| format!("{{ name: h{number:02}, reach: local }}"))
        .collect();
    let (before, _) = super::fixture::INVENTORY.split_once("    hosts:").unwrap();
    let inventory = format!(
        "{}    hosts: [{}]\n",
        before.replace("PRACTICE", "false"),
        hosts.join(", ")
    );
    opened.inventory = load_inventory("west", inventory.as_bytes()).unwrap();
    let mut fixture = Fixture::recovery();
    fixture.state = State::open(opened, fixture.now).unwrap();
    fixture.run_to("stop");
    fixture.wait(65_000);
    fixture
}

fn many_running() -> Fixture {
    let mut fixture = many();
    fixture.run(&"stop".into());
    fixture.wait(12_000);
    fixture
}

/// Most rows are done, some failed, one has an unknown result, and one does not stop.
fn many_trouble() -> Fixture {
    let mut fixture = many_running();
    fixture.finish_attempts(|order| match order.host.as_str() {
        "h17" | "h23" | "h24" => Outcome::failed("exit 1: no such unit".to_owned()),
        "h32" => Outcome::InDoubt {
            why: "no result within 60s".to_owned(),
        },
        _ => Outcome::Done(Report::passes("exit 0")),
    });
    fixture.finish_checks(|check| match &check.purpose {
        CheckPurpose::Gate { host, gate: 0, .. } if host.as_str() == "h09" => {
            Report::fails("process 812 runs")
        }
        _ => Report::passes("none seen"),
    });
    fixture.wait(40_000);
    fixture
}

fn changed() -> Fixture {
    let mut fixture = ready_at("initialize");
    fixture.run(&"initialize".into());
    fixture.finish_attempts(|_| Outcome::Done(Report::passes("moved aside, 14 files")));
    fixture.finish_attempts(|_| Outcome::failed("exit 1: permission denied".to_owned()));
    fixture
}

fn finished_step() -> Fixture {
    let mut fixture = ready_at("stop");
    fixture.key(KeyCode::Left);
    fixture.key(KeyCode::Left);
    fixture
}

fn drift() -> Fixture {
    let mut fixture = ready_at("stop");
    let resume = Command::Resume {
        operator: "bob".to_owned(),
        machine: "ops2".to_owned(),
        version: "0.1.0".to_owned(),
        pid: 7,
        asks_first: false,
    };
    fixture.send(&resume).unwrap();
    fixture.finish_checks(|_| Report::new(Finding::Unknown, "connection timed out"));
    fixture.key(KeyCode::Char('D'));
    assert!(fixture.ui.dialog.is_some());
    fixture.key(KeyCode::Esc);
    fixture
}

fn ending() -> Fixture {
    let mut fixture = changed();
    fixture
        .send(&Command::Abandon {
            reason: "the survivor came back".to_owned(),
        })
        .unwrap();
    fixture
}

fn over() -> Fixture {
    let mut fixture = ready_at("decide");
    fixture
        .send(&Command::Note {
            text: "paged the owners".to_owned(),
        })
        .unwrap();
    let mut ended = fixture;
    ended
        .send(&Command::Skip {
            step: "decide".into(),
            reason: "asked before".to_owned(),
        })
        .unwrap();
    for step in ["stop", "initialize", "put-back"] {
        ended.run(&step.into());
        ended.settle();
    }
    assert!(ended.state.is_over());
    ended
}

fn output() -> Fixture {
    let mut fixture = running();
    for number in 0..500 {
        fixture.push_output("s2", &format!("line {number} of the log"));
    }
    fixture.type_text("/line 12");
    fixture.enter();
    fixture
}

fn read_only() -> Fixture {
    let mut fixture = running();
    fixture.health = WriteAccess::ReadOnly("ada drives it on ops1 (process 71)".to_owned());
    fixture
}

fn pick() -> Fixture {
    let mut fixture = ready_at("decide");
    for _ in 0..4 {
        fixture.key(KeyCode::Down);
    }
    fixture.enter();
    fixture
}

#[test]
fn every_screen_matches_its_snapshot_at_every_size() {
    for (name, make) in SCENES {
        let mut fixture = make();
        for size in SIZES {
            fixture.size = size;
            fixture.frame();
            let screen = fixture.screen();
            insta::with_settings!({ snapshot_path => "snapshots", prepend_module_to_snapshot => false }, {
                insta::assert_snapshot!(format!("{name}@{}x{}", size.0, size.1), screen);
            });
        }
    }
}

/// A session whose unknown tasks are swept this long after its start.
fn swept_after(ms: i64) -> Fixture {
    let mut opened = super::fixture::opened(Mode::Recovery, false);
    let at = 1_800_000_000_000_i64 + ms;
    let clock =
        format!("clocks:\n  - {{ id: sweep, title: unknown tasks killed, at: \"{at}\" }}\nneeds:");
    opened.runbook = opened.runbook.replacen("needs:", &clock, 1);
    let mut fixture = Fixture::recovery();
    fixture.state = session::State::open(opened, fixture.now).unwrap();
    fixture.run_to("stop");
    fixture
}

/// The entries have several lines each, and do not all fit on the screen.
#[test]
fn paging_through_a_list_moves_the_selection() {
    let mut fixture = with(changed(), "u");
    let mut lines = Vec::new();
    for key in [
        KeyCode::PageDown,
        KeyCode::End,
        KeyCode::PageUp,
        KeyCode::Home,
    ] {
        fixture.key(key);
        let screen = fixture.screen();
        let DialogKind::Choose(list) = &fixture.ui.dialog.as_ref().unwrap().kind else {
            panic!("{screen}")
        };
        let selected = list.selected.unwrap();
        assert!(
            screen
                .lines()
                .any(|line| line.starts_with('▸') && line.contains("CHANGED")),
            "{screen}"
        );
        lines.push(selected);
    }
    let [page, end, back, top] = lines[..] else {
        panic!("{lines:?}")
    };
    assert!(
        0 < page && page <= end && back < end && top == 0,
        "{lines:?}"
    );
    assert_eq!(end + 1, fixture.state.undo.len());
}

#[test]
fn the_top_line_counts_down_to_the_sweep() {
    let mut fixture = swept_after(31 * 60_000);
    for (width, minutes, line) in [
        (
            100,
            0,
            "session 00:00  step 00:00  unknown tasks killed 31:00",
        ),
        (70, 0, "session 00:00  step 00:00  unknown tasks… 31:00"),
        (60, 6, "session 06:00  unknown tasks… 25:00"),
        (
            100,
            21,
            "session 27:00  step 27:00  ! unknown tasks killed 04:00",
        ),
        (42, 0, "! unknown tasks… 04:00"),
        (30, 0, "! 04:00"),
        (
            100,
            4,
            "session 31:00  step 31:00  ! unknown tasks killed due",
        ),
        (30, 60, "! due"),
    ] {
        fixture.wait(minutes * 60_000);
        fixture.size = (width, 24);
        let screen = fixture.screen();
        assert_eq!(
            screen
                .lines()
                .next()
                .unwrap()
                .split_once("RECOVERY")
                .unwrap()
                .1
                .trim(),
            line
        );
    }
    let (buffer, _) = fixture.frame_at((100, 24));
    assert_eq!(buffer[(98, 0)].fg, ratatui::style::Color::Red);
}

#[test]
fn mode_is_on_every_frame() {
    for (name, make) in SCENES {
        let mut fixture = make();
        let word = match *name {
            "training" => "PRACTICE TRAINING",
            "training-real" => "TRAINING",
            _ => "RECOVERY",
        };
        for size in [(80, 24), (40, 10), (20, 5)] {
            fixture.size = size;
            let screen = fixture.screen();
            assert!(
                screen.lines().next().unwrap().contains(word),
                "{name} at {size:?}:\n{screen}"
            );
        }
    }
}

#[test]
fn the_bare_theme_draws_only_ascii_without_colours() {
    for (name, make) in SCENES {
        let mut fixture = make();
        fixture.theme = BARE;
        let buffer = fixture.frame();
        for cell in buffer.content() {
            assert!(
                cell.symbol().is_ascii(),
                "{name}: {:?} is not ASCII",
                cell.symbol()
            );
            assert_eq!(cell.fg, ratatui::style::Color::Reset, "{name}");
            assert_eq!(cell.bg, ratatui::style::Color::Reset, "{name}");
        }
    }
}

#[test]
fn block_reasons_are_shown_verbatim() {
    let mut fixture = blocked();
    fixture.size = (200, 60);
    let reasons = session::block_reasons(&fixture.state, &"stop".into(), fixture.now);
    assert!(!reasons.is_empty());
    let screen = fixture.screen();
    for (_, reason) in reasons {
        assert!(screen.contains(&reason), "{reason} is not in\n{screen}");
    }
}

/// Text that a hostile host might send.
const HOSTILE: &str = "\u{1b}]52;c;ZXZpbA==\u{7}\u{1b}[2J\u{1b}[31mred\u{9b}5n\r\n\0\u{8}\u{202e}tiger\u{200d}\u{fe0f}e\u{301}";

#[test]
fn control_characters_never_reach_the_screen() {
    let mut fixture = running();
    fixture.push_output("s1\u{1b}[2J", HOSTILE);
    fixture.finish_attempts(|_| Outcome::Done(Report::passes(HOSTILE)));
    fixture.finish_checks(|_| Report::fails(HOSTILE).with_details(vec![HOSTILE.to_owned()]));
    fixture
        .send(&Command::Note {
            text: HOSTILE.to_owned(),
        })
        .unwrap();
    for keys in ["", "e", "l"] {
        fixture.type_text(keys);
        for size in [(80, 24), (200, 60), (30, 8)] {
            let (buffer, _) = fixture.frame_at(size);
            for cell in buffer.content() {
                let bad =
                    |char: char| char.is_control() || ('\u{202a}'..='\u{202e}').contains(&char);
                assert!(
                    !cell.symbol().contains(bad),
                    "{:?} in\n{}",
                    cell.symbol(),
                    text_of(&buffer)
                );
            }
        }
        fixture.key(KeyCode::Esc);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, failure_persistence: None, ..ProptestConfig::default() })]

    /// No state and no size makes a view panic, nor do any keys.
    #[test]
    fn nothing_panics(
        scene in 0usize..1_000,
        sizes in proptest::collection::vec((0u16..160, 0u16..60), 1..6),
        keys in proptest::collection::vec(prop_oneof![
            proptest::char::range(' ', '~').prop_map(KeyCode::Char),
            Just(KeyCode::Enter), Just(KeyCode::Esc), Just(KeyCode::Tab), Just(KeyCode::Up), Just(KeyCode::Down),
            Just(KeyCode::PageUp), Just(KeyCode::PageDown), Just(KeyCode::Left), Just(KeyCode::Backspace),
        ], 0..12),
    ) {
        let (_, make) = SCENES[scene % SCENES.len()];
        let mut fixture = make();
        for size in sizes {
            fixture.size = size;
            for key in &keys {
                fixture.key(*key);
            }
            fixture.frame();
        }
    }
}
