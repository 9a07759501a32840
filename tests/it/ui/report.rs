//! A session with many kinds of trouble: its journal must stay readable, and its report must say what happened.

use std::{fs, io::Write as _, path::PathBuf};

use serde_json::{Value, json as value};

use crate::{
    session::sim::{Sim, World, report},
    typed::{Typed, typed},
};
use driver::sessions;
use engine::journal::{
    Journal, JournalHead, JournalRecord, LineHash, MemoryDisk, SessionStore, encode, read,
    session_id,
};
use firstlight::cli::{
    self,
    journal::{journal_show, journal_verify},
};
use runbook::{Mode, model::HostName};
use session::{
    ActionRequest, AttemptId, CheckPurpose, CheckRequest, Command, Event, GivenAnswer, Outcome,
    Report, RowStatus, State, StepStatus, UndoStatus,
};
use text::units::Stamp;
use ui::report::{SessionReport, brief, build_report, html, json, markdown};

const RUNBOOK: &str = r#"
format: 1
id: small
title: Stop, change | tell
summary: Three steps and a way back.
consequences:
  - { id: down, text: "Nothing of {{ cluster.name }} answers while it runs." }
needs:
  groups: { schedulers: { vars: [http_at] } }
  services: [scheduler]
inputs:
  - { id: ticket, title: Which ticket?, type: text }
phases:
  - id: one
    title: One
    steps:
      - id: stop
        title: Stop
        why: w
        expect: e
        by_hand: b
        on: schedulers
        danger: changes
        confirm: { type: "stop {{ cluster.name }}" }
        undo: inverse
        holds_until: change
        checklist:
          - { id: told, text: "Everybody knows." }
        do:
          - service: { stop: scheduler }
        gates:
          - port: { closed: "{{ host.http_at }}" }
            say: nothing listens
            within: 10s
      - id: change
        title: Change
        why: w
        expect: e
        by_hand: b
        danger: destroys
        confirm: { type: go }
        undo: { none: "there is none" }
        inputs:
          - { id: how, title: How, type: choice, choices: [well, badly] }
        guard:
          - port: { closed: "127.0.0.1:1" }
        do:
          - command: { argv: [change, "{{ inputs.how }}"], capture: json }
            register: change
        gates:
          - files: { exists: { path: /done } }
      - id: tell
        title: Tell
        why: w
        expect: e
        by_hand: b
        danger: reads
        may_skip: true
        confirm: key
        do:
          - command: { argv: [tell], reads: true }
"#;

/// The second host's stop never answers, the third's port stays open, and the change loses two tasks.
struct Troubled;

impl World for Troubled {
    fn attempt(&mut self, order: &ActionRequest) -> Outcome {
        match (typed(&order.kind), order.host.as_str()) {
            (Typed::Service(_), "s2") => Outcome::InDoubt {
                why: "no answer for 30s".to_owned(),
            },
            (Typed::Command(_), _) => Outcome::Done(
                Report::passes("changed `it` <b>well</b>")
                    .with_outputs(
                        value!({ "ratio": 0.1, "lost": ["task-1", { "id": "task-2|x" }] }),
                    )
                    .with_details(vec!["| a | table |".to_owned()]),
            ),
            (_, host) => Outcome::Done(report(&order.kind, host)),
        }
    }

    fn check(&mut self, check: &CheckRequest) -> Report {
        match (&check.purpose, check.host.as_str()) {
            (CheckPurpose::Happened { .. }, _) => Report::unknown("no answer"),
            (CheckPurpose::Gate { .. }, "s3") => Report::fails("something listens"),
            (CheckPurpose::Recheck { .. }, "s1") => Report::unknown("no answer\u{1b}[2J for 5s"),
            _ => report(&check.kind, check.host.as_str()),
        }
    }
}

fn troubled() -> Sim<Troubled> {
    let mut sim = Sim::new(RUNBOOK, Mode::Recovery, Troubled);
    let say = |sim: &mut Sim<Troubled>, command: Command| {
        sim.send(&command)
            .unwrap_or_else(|why| panic!("{command:?}: {why:?}"));
    };
    sim.answer_input("ticket", "OPS-1 *bold*").unwrap();
    sim.begin();
    say(
        &mut sim,
        Command::Tick {
            step: "stop".into(),
            item: "told".into(),
            on: true,
        },
    );
    sim.run().unwrap();
    sim.settle(12);
    say(
        &mut sim,
        Command::ResolveDoubt {
            attempt: AttemptId(2),
            happened: true,
            reason: "seen on its console".to_owned(),
        },
    );
    sim.settle(6);
    say(
        &mut sim,
        Command::Note {
            text: "# not a heading\nsecond line".to_owned(),
        },
    );
    let s3 = HostName::from("s3");
    let reason = "unplugged by hand".to_owned();
    say(
        &mut sim,
        Command::Override {
            step: "stop".into(),
            host: s3,
            gate: 0,
            typed: "override a failed check on west".to_owned(),
            reason,
        },
    );
    sim.settle(6);
    say(
        &mut sim,
        Command::Leave {
            why: "end of shift".to_owned(),
        },
    );
    sim.pending.clear();
    sim.now = Stamp {
        utc_ms: sim.now.utc_ms + 3_723_000,
        mono_ms: 5,
    };
    let (operator, machine, version) =
        ("grace".to_owned(), "laptop".to_owned(), "0.0.0".to_owned());
    say(
        &mut sim,
        Command::Resume {
            operator,
            machine,
            version,
            pid: 7,
            asks_first: false,
        },
    );
    // A check with an unknown result is repeated forever.
    for _ in 0..30 {
        sim.run_one_effect();
    }
    say(
        &mut sim,
        Command::Answer {
            input: "how".into(),
            given: GivenAnswer::Text("well".to_owned()),
        },
    );
    sim.run().unwrap();
    sim.settle(12);
    say(
        &mut sim,
        Command::Skip {
            step: "tell".into(),
            reason: "they know".to_owned(),
        },
    );
    sim.settle(6);
    sim
}

fn data(name: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
        .join("tests/data/journal")
        .join(name)
}

fn journal_of<W>(sim: &Sim<W>) -> Vec<u8> {
    let disk = MemoryDisk::default();
    let mut journal = Journal::new(Box::new(disk.clone()), JournalHead::EMPTY);
    for (at, event) in &sim.events {
        journal.append(*at, std::slice::from_ref(event)).unwrap();
    }
    disk.written()
}

/// The records of a session as they are read back.
pub fn records_of<W>(sim: &Sim<W>) -> Vec<JournalRecord> {
    read(journal_of(sim).as_slice(), &data("none")).unwrap().0
}

fn fold(records: &[JournalRecord]) -> State {
    State::from_events(
        records
            .iter()
            .map(|record| (record.at, record.event.clone())),
    )
    .unwrap()
}

fn golden() -> (Vec<JournalRecord>, State) {
    let path = data("v1.jsonl");
    let (records, torn) = read(fs::File::open(&path).unwrap(), &path).unwrap();
    assert_eq!(torn, None);
    let state = fold(&records);
    (records, state)
}

/// Compares with a file of `tests/data/journal`; `BLESS=1` writes it. The journal itself is written by `BLESS_JOURNAL=1`,
/// and never once a version of the format was released.
fn check_file(name: &str, found: &[u8]) {
    if std::env::var_os("BLESS").is_some() {
        fs::write(data(name), found).unwrap();
    }
    let expected = fs::read(data(name)).unwrap_or_default();
    let (found, expected) = (
        String::from_utf8_lossy(found),
        String::from_utf8_lossy(&expected),
    );
    let differs = found
        .lines()
        .zip(expected.lines())
        .position(|(a, b)| a != b);
    let line = differs.unwrap_or(found.lines().count().min(expected.lines().count()));
    let (is, was) = (found.lines().nth(line), expected.lines().nth(line));
    assert!(
        found == expected,
        "{name}, line {}:\n  is  {is:?}\n  was {was:?}",
        line + 1
    );
}

/// Everything of a state that has a defined order.
fn ordered_state(state: &State) -> String {
    let State {
        lifecycle: life,
        acknowledged,
        answers,
        steps,
        outputs,
        undo,
        notes,
        overrides,
        drift,
        seq,
        last_event_at: at,
        ..
    } = state;
    format!(
        "{:?}",
        (
            life,
            acknowledged,
            answers,
            steps,
            outputs,
            undo,
            notes,
            overrides,
            drift,
            seq,
            at
        )
    )
}

/// Journals of format 1 must stay readable forever.
#[test]
fn a_journal_of_format_1_keeps_its_bytes_and_its_state() {
    if std::env::var_os("BLESS_JOURNAL").is_some() {
        fs::write(data("v1.jsonl"), journal_of(&troubled())).unwrap();
    }
    let (records, state) = golden();
    let mut prev = LineHash::NONE;
    let mut upgraded = Vec::new();
    for (record, line) in records.iter().zip(
        fs::read_to_string(data("v1.jsonl"))
            .unwrap()
            .split_inclusive('\n'),
    ) {
        let again = encode(record.seq, record.at, prev, &record.event).unwrap();
        if again != line.as_bytes() {
            upgraded.push(&record.event);
        }
        prev = record.hash;
    }
    // These two have only a sentence for a fact that is a member today.
    assert!(
        matches!(
            upgraded[..],
            [
                Event::DoubtSettled {
                    by_person: true,
                    ..
                },
                Event::Ended { .. }
            ]
        ),
        "{upgraded:?}"
    );
    assert_eq!(state.seq, records.len() as u64);
    assert!(
        state
            .steps
            .iter()
            .all(|step| matches!(step.status, StepStatus::Closed(_)))
    );
    assert!(
        state.steps[0]
            .rows
            .iter()
            .all(|row| matches!(row.status, RowStatus::Done { .. }))
    );
    let undo: Vec<_> = state
        .undo
        .iter()
        .map(|entry| (entry.host.as_str(), &entry.status))
        .collect();
    assert_eq!(undo.len(), 3);
    assert!(undo.iter().all(|(_, status)| **status == UndoStatus::Open));
    assert_eq!(
        state.outputs[&"change".into()][&"local".into()]["ratio"],
        value!(0.1)
    );
    assert_eq!(
        (state.overrides.len(), state.notes.len(), state.drift.len()),
        (1, 1, 1)
    );
    assert!(state.is_over());
}

#[test]
fn a_journal_that_is_read_back_gives_the_same_state() {
    let sim = troubled();
    let (records, _) = read(journal_of(&sim).as_slice(), &data("none")).unwrap();
    assert_eq!(ordered_state(&fold(&records)), ordered_state(&sim.replay()));
    assert_eq!(records.last().unwrap().seq, sim.state.seq);
}

#[test]
fn the_markdown_report_shows_everything_that_happened() {
    let (records, state) = golden();
    let text = markdown(&build_report(&records, &state));
    check_file("v1.report.md", text.as_bytes());
    for part in [
        "# RECOVERY: Stop, change \\| tell (west)",
        "Driven by ada on bastion, then grace on laptop",
        "grace **Resumed the session on laptop**: nobody had driven it for 1h 2m",
        "ada **Stop**, typing `stop west`",
        "ticked: Everybody knows.",
        "grace **Change**: well, typing `go`",
        "ada **Noted**: \\# not a heading second line",
        "Which ticket? OPS-1 \\*bold\\*",
        "left: end of shift",
        "**Something is still changed on the cluster.** To undo it, in this order:",
        "2. on s3: ",
        "**lost** (Change, local): 2",
        "**skipped**: Tell: they know",
        "**FAILED and overridden**: nothing listens, Stop on s3: unplugged by hand (found: something listens)",
        "no answer for 30s; looked, but could not tell: no answer; it had happened: the engineer says: seen on its console",
        "**changed since**: nothing listens, Stop on s1: unknown: no answer for 5s",
        "changed \\`it\\` \\<b\\>well\\</b\\>",
    ] {
        assert!(text.contains(part), "{part}");
    }
    assert!(!text.chars().any(|c| c.is_control() && c != '\n'));
    assert!(
        text.contains(&records.last().unwrap().hash.to_string()),
        "the head of the journal"
    );
}

/// A takeover writes a note before the session is resumed.
#[test]
fn a_takeover_note_does_not_shorten_the_unattended_time() {
    let (mut records, state) = golden();
    let at = records
        .iter()
        .position(|record| matches!(record.event, Event::Resumed { .. }))
        .unwrap();
    let mut note = records[at].clone();
    note.event = Event::Noted {
        text: "taken over from ada on bastion by grace on laptop: lost".to_owned(),
        takes_over: true,
        automatic: false,
    };
    let before = build_report(&records, &state);
    records.insert(at, note);
    let after = build_report(&records, &state);
    let away = |story: &SessionReport| {
        story
            .presences
            .iter()
            .map(|one| one.away_ms)
            .collect::<Vec<_>>()
    };
    assert!(away(&before).iter().any(|away| *away > 3_600_000));
    assert_eq!(away(&before), away(&after));
    assert!(
        markdown(&build_report(&records, &state))
            .contains("**Resumed the session on laptop**: nobody had driven it for 1h 2m")
    );
    // The unattended time does not count as waiting for a decision.
    assert!(
        after
            .steps
            .iter()
            .filter_map(|step| step.waited_ms.max(step.own_wait_ms))
            .all(|waited| waited < 3_600_000),
        "{:?}",
        after.steps
    );
}

/// Texts from hosts and users never become markup, and the file loads no other file.
#[test]
fn a_name_in_the_markdown_report_stays_text() {
    let (mut records, _) = golden();
    let Event::Opened(opened) = &mut records[0].event else {
        panic!("it begins with another event");
    };
    opened.operator = "<img src=x>".to_owned();
    opened.machine = "[desk](y)".to_owned();
    let page = markdown(&build_report(&records, &fold(&records)));
    let prose = page.split("```").step_by(2).collect::<String>();
    assert!(prose.contains(r"\<img src=x\>"), "{prose}");
    assert!(
        !prose.contains("<img src=x>") && !prose.contains("[desk]"),
        "{prose}"
    );
}

#[test]
fn the_html_report_is_escaped_and_self_contained() {
    let (records, state) = golden();
    let page = html(&build_report(&records, &state));
    for part in [
        "<title>RECOVERY: Stop, change | tell (west)</title>",
        "default-src 'none'; style-src",
        "changed <code>it</code> &lt;b&gt;well&lt;/b&gt;",
        "checked right before: ",
        "<code>stop west</code>",
        "<details open>",
    ] {
        assert!(page.contains(part), "{part}");
    }
    assert!(!page.chars().any(|c| c.is_control() && c != '\n'));
    let mut open: Vec<&str> = Vec::new();
    for tag in page
        .split('<')
        .skip(1)
        .map(|rest| rest.split('>').next().unwrap())
    {
        let name = tag.split(' ').next().unwrap();
        for fetches in ["src=", "href=", "url(", "on", "style="] {
            assert!(
                !tag.split(' ')
                    .skip(1)
                    .any(|attribute| attribute.starts_with(fetches)),
                "{tag}"
            );
        }
        match name.strip_prefix('/') {
            Some(name) => assert_eq!(open.pop(), Some(name), "{tag} closes another element"),
            None if matches!(name, "!doctype" | "meta") => {}
            None => open.push(name),
        }
    }
    assert!(open.is_empty(), "{open:?}");
    assert!(!page.contains("<script") && !page.contains("<link") && !page.contains("@import"));
}

fn recovery() -> Vec<JournalRecord> {
    let packed = include_bytes!("../../data/released/corrupt-log.jsonl.gz");
    let mut journal = Vec::new();
    std::io::Read::read_to_end(&mut flate2::read::GzDecoder::new(&packed[..]), &mut journal)
        .unwrap();
    read(journal.as_slice(), &data("released")).unwrap().0
}

/// The brief tells a newcomer what runs, which decision comes next, and what it costs.
#[test]
fn the_brief_shows_status_decision_and_risk_in_each_phase() {
    let records = recovery();
    let at = |step: &str| {
        let turn = |record: &JournalRecord| matches!(&record.event, Event::StepReady { step: one } if one.as_str() == step);
        let state = fold(&records[..=records.iter().position(turn).unwrap()]);
        brief(&state, state.last_event_at, true)
    };
    for (step, says) in [
        (
            "stop-schedulers",
            ["Nothing was changed yet", "to decide: Stop every scheduler"],
        ),
        (
            "move-aside",
            ["practice is DOWN since", "next       to decide: "],
        ),
        (
            "commit",
            [
                "next       to decide: Commit",
                "loss       with the restore: 6 tasks of 4 jobs will be KILLED",
            ],
        ),
        (
            "reconciled",
            ["(runs now)", "The first sweep comes at about "],
        ),
    ] {
        let text = at(step);
        for says in says {
            assert!(text.contains(says), "{step}: {says:?} is not in\n{text}");
        }
        assert!(text.contains("driver     root on vm, "), "{text}");
        assert!(
            text.contains("on that machine: firstlight resume "),
            "{text}"
        );
        assert!(text.lines().count() <= 5, "{text}");
    }
    let state = fold(&records);
    let text = brief(&state, state.last_event_at, true);
    assert!(
        text.contains("loss       6 tasks") && !text.contains("take over"),
        "{text}"
    );
}

/// The journal is a complete recovery by the released version. The first page has the essentials, and the rest does not
/// repeat itself.
#[test]
fn the_report_of_a_recovery_is_short_and_starts_with_a_summary() {
    let records = recovery();
    let text = markdown(&build_report(&records, &fold(&records)));
    let first = text.split("\n## Tasks").next().unwrap();
    for part in [
        "\n## Decisions\n",
        "\n## Lost, and whom to tell\n",
        "| Job | Tasks lost | To tell |",
        "\n## Still changed\n",
    ] {
        assert!(first.contains(part), "{part:?}: {first}");
    }
    assert!(text.lines().count() < 600, "{} lines", text.lines().count());
}

#[test]
fn the_json_report_has_all_entries() {
    let (records, state) = golden();
    let report = json(&build_report(&records, &state));
    let count = |member: &str| report[member].as_array().map(Vec::len);
    for (member, expected) in [
        ("presences", 2),
        ("acknowledged", 1),
        ("answers", 2),
        ("confirmations", 2),
        ("ticks", 1),
        ("commands", 4),
        ("overrides", 1),
        ("doubts", 1),
        ("drift", 1),
        ("notes", 1),
        ("not_done", 2),
        ("changed", 3),
        ("lost", 1),
        ("steps", 4),
        ("timeline", records.len()),
        ("decisions", 7),
    ] {
        assert_eq!(
            count(member),
            Some(expected),
            "{member}: {:#}",
            report[member]
        );
    }
    assert_eq!(report["practice"], Value::Bool(false));
    assert_eq!(
        report["head"],
        value!(records.last().unwrap().hash.to_string())
    );
}

/// A report can be asked for at any moment.
#[test]
fn every_prefix_of_a_journal_has_a_report() {
    let (records, _) = golden();
    for len in 1..=records.len() {
        let state = fold(&records[..len]);
        let text = markdown(&build_report(&records[..len], &state));
        assert!(
            text.starts_with("# RECOVERY: ")
                && html(&build_report(&records[..len], &state)).ends_with("</html>\n")
        );
        let now = Stamp {
            utc_ms: state.last_event_at.utc_ms + 1,
            ..state.last_event_at
        };
        let brief = brief(&state, now, true);
        assert!(
            brief.starts_with("west: ") && (3..=10).contains(&brief.lines().count()),
            "{brief}"
        );
        assert_eq!(
            json(&build_report(&records[..len], &state))["timeline"]
                .as_array()
                .unwrap()
                .len(),
            len
        );
    }
}

#[test]
fn the_report_title_marks_practice_and_training() {
    let (mut records, _) = golden();
    for (practice, mode, expected) in [
        (true, Mode::Recovery, "# PRACTICE: "),
        (true, Mode::Training, "# PRACTICE, TRAINING: "),
        (false, Mode::Training, "# TRAINING: "),
    ] {
        let session::Event::Opened(opened) = &mut records[0].event else {
            panic!("not opened")
        };
        opened.inventory.practice = practice;
        opened.mode = mode;
        let text = markdown(&build_report(&records, &fold(&records)));
        assert!(text.starts_with(expected), "{}", &text[..80]);
    }
}

/// Programs read the texts in the JSON too, so these must not change with the format of times for people.
#[test]
fn json_texts_keep_their_format_of_durations() {
    let (mut records, _) = golden();
    let mut times = [999, 1_250, 61_000, 3_723_000].into_iter();
    for record in &mut records {
        if let session::Event::AttemptFinished { took_ms, .. } = &mut record.event {
            *took_ms = times.next().unwrap_or(0);
        }
    }
    let state = fold(&records);
    let (value, page) = (
        json(&build_report(&records, &state)).to_string(),
        html(&build_report(&records, &state)),
    );
    for (in_json, said) in [
        ("999 ms", "999ms"),
        ("1.2 s", "1s"),
        ("1 min 01 s", "1m 1s"),
        ("1 h 02 min 03 s", "1h 2m"),
    ] {
        assert!(
            value.contains(&format!(" after {in_json}: ")),
            "{in_json}: {value}"
        );
        assert!(page.contains(&format!(", {said}\n")), "{said}: {page}");
    }
}

#[test]
fn commands_list_report_show_and_verify_a_session() {
    let temp = tempfile::tempdir().unwrap();
    let root = temp.path().join("sessions");
    assert!(
        sessions::list_sessions(&root, false)
            .unwrap()
            .starts_with("no sessions")
    );
    let (records, _) = golden();
    let session::Event::Opened(opened) = &records[0].event else {
        panic!("not opened")
    };
    let id = session_id(records[0].at, "west", 5);
    let mut opened = (**opened).clone();
    opened.session.clone_from(&id);
    let mut journal = SessionStore::new(&root)
        .create(&opened, records[0].at)
        .unwrap();
    let line = sessions::list_sessions(&root, false).unwrap();
    assert!(
        line.starts_with(&format!("{id}  west  recovery  test.yaml  by ada")),
        "{line}"
    );
    assert!(
        line.contains("unfinished") && line.contains("in use by ada on bastion"),
        "{line}"
    );
    for record in &records[1..] {
        journal
            .append(record.at, std::slice::from_ref(&record.event))
            .unwrap();
    }
    drop(journal);
    let listed: Value =
        serde_json::from_str(&sessions::list_sessions(&root, true).unwrap()).unwrap();
    assert_eq!(
        (&listed[0]["id"], &listed[0]["standing"]),
        (&value!(id), &value!("ended"))
    );
    for word in ["last", &id, "west-0005"] {
        assert!(
            cli::report::markdown(&root, word)
                .unwrap()
                .starts_with("# RECOVERY")
        );
    }
    assert!(cli::report::json(&root, "last").unwrap().starts_with('{'));
    let (words, whole) = (
        journal_show(&root, "last", false).unwrap(),
        journal_show(&root, "last", true).unwrap(),
    );
    assert_eq!(
        (words.lines().count(), whole.lines().count()),
        (records.len(), records.len())
    );
    assert!(
        words.contains("ada opened the session on bastion") && !words.contains('{'),
        "{words}"
    );
    assert!(
        whole.lines().all(|line| line.contains(['{', '"'])),
        "{whole}"
    );
    let path = root.join(&id);
    for what in [
        "last",
        path.to_str().unwrap(),
        data("v1.jsonl").to_str().unwrap(),
    ] {
        assert!(
            journal_verify(&root, what)
                .unwrap()
                .starts_with(&format!("complete: {} records", records.len())),
            "{what}"
        );
    }
    // `journal show` prints a damaged journal up to the damage. The other commands refuse it.
    let file = path.join("journal.jsonl");
    let damaged = fs::read_to_string(&file)
        .unwrap()
        .replace("not a heading", "not a h3ading");
    fs::write(&file, damaged).unwrap();
    let shown = journal_show(&root, "last", false).unwrap();
    assert!(
        shown.lines().last().unwrap().contains("checksum"),
        "{shown}"
    );
    assert!(
        journal_verify(&root, "last").is_err() && cli::report::markdown(&root, "last").is_err()
    );
    // For an ended session, the list reads only the beginning and the end of the journal. It reads the rest if the end
    // is invalid.
    assert!(
        sessions::list_sessions(&root, false)
            .unwrap()
            .contains("ended: ")
    );
    fs::OpenOptions::new()
        .append(true)
        .open(&file)
        .unwrap()
        .write_all(b"no record\n")
        .unwrap();
    assert!(
        sessions::list_sessions(&root, false)
            .unwrap()
            .contains("DAMAGED")
    );
}
