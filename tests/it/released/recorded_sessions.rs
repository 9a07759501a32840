//! Replays sessions of the released versions and of real clusters. Their state and the facts of their reports must stay
//! the same. Wording may change.

use std::{collections::BTreeSet, fmt::Write as _, fs, path::PathBuf};

use serde_json::Value;

use engine::journal::{FORMAT, JournalRecord, LineHash, read, utc_text};
use runbook::{
    model::{ItemId, Step},
    output::{Output as _, Scalar, Shape},
    stored::as_recorded,
};
use session::{
    CloseReason, Command, Event, RowStatus, SessionLifecycle, State, StepStatus, UndoStatus, decide,
};
use ui::report;

/// Each file has the events of one session. A line has the time on both clocks, and the event. The chain of hashes is
/// left out, because it cannot be compressed.
pub fn dir() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/data/sessions")
}

/// Returns the ids of all recorded sessions, the oldest first.
pub fn ids() -> Vec<String> {
    let names = fs::read_dir(dir())
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let mut ids: Vec<String> = names
        .filter_map(|name| Some(name.strip_suffix(".gz")?.to_owned()))
        .collect();
    ids.sort();
    ids
}

fn unpacked(packed: &[u8]) -> String {
    std::io::read_to_string(flate2::read::GzDecoder::new(packed)).unwrap()
}

/// Returns the lines of a recorded session.
pub fn lines_of(id: &str) -> String {
    unpacked(&fs::read(dir().join(format!("{id}.gz"))).unwrap())
}

/// Adds the chain of hashes, so that the result is the journal as its release wrote it.
pub fn journal(lines: &str) -> String {
    let mut journal = String::new();
    let mut prev = LineHash::NONE;
    for (seq, line) in (1..).zip(lines.lines()) {
        let [utc_ms, mono_ms, event] = line.splitn(3, ' ').collect::<Vec<_>>()[..] else {
            panic!("{line}");
        };
        let at = utc_text(utc_ms.parse().unwrap());
        let covered = format!(
            r#"{{"v":1,"seq":{seq},"at":"{at}","utc_ms":{utc_ms},"mono_ms":{mono_ms},"prev":"{prev}","event":{event}"#
        );
        let crc = crc32c::crc32c(covered.as_bytes());
        let line = format!("{covered},\"crc\":\"{crc:08x}\"}}\n");
        prev = LineHash::from_line(line.as_bytes());
        journal.push_str(&line);
    }
    journal
}

/// Returns the JSON of each event, as its release wrote it.
pub fn stored_events(lines: &str) -> impl Iterator<Item = Value> {
    let texts = lines.lines().filter_map(|line| line.splitn(3, ' ').last());
    texts.map(|text| serde_json::from_str(text).unwrap())
}

pub fn records(packed: &[u8]) -> Vec<JournalRecord> {
    read_lines(&unpacked(packed))
}

pub fn read_lines(lines: &str) -> Vec<JournalRecord> {
    let journal = journal(lines);
    let (mut records, torn) = read(journal.as_bytes(), "journal.jsonl".as_ref()).unwrap();
    assert_eq!(torn, None);
    for record in &mut records {
        record.hash = LineHash::NONE;
    }
    records
}

pub fn replayed(records: &[JournalRecord]) -> State {
    let Event::Opened(opened) = &records[0].event else {
        panic!("{:?}", records[0].event);
    };
    let mut state = State::open((**opened).clone(), records[0].at).unwrap();
    for record in &records[1..] {
        state.apply(record.at, &record.event).unwrap();
    }
    state
}

/// Returns a short hash of a value.
fn short_hash(value: &impl serde::Serialize) -> String {
    let text = serde_json::to_value(value).unwrap().to_string();
    LineHash::from_line(text.as_bytes()).hex()[..8].to_owned()
}

fn state_facts(state: &State, out: &mut String) {
    let life = match &state.lifecycle {
        SessionLifecycle::Opening => "opening".to_owned(),
        SessionLifecycle::Running => "walking".to_owned(),
        SessionLifecycle::Ending { .. } => "ending".to_owned(),
        SessionLifecycle::Ended { why, at, .. } => {
            format!("ended at {}, early: {}", at.utc_ms, why.is_some())
        }
    };
    let _ = writeln!(out, "life: {life}");
    let accepted: Vec<&str> = state.acknowledged.iter().map(ItemId::as_str).collect();
    let _ = writeln!(out, "accepted: {}", accepted.join(" "));
    for (input, answer) in state.answers.iter() {
        let _ = writeln!(out, "answer {input}: {}", short_hash(answer));
    }
    for step in &state.steps {
        let status = match &step.status {
            StepStatus::Closed(CloseReason::Done) => "done",
            StepStatus::Closed(CloseReason::NotNeeded { .. }) => "not needed",
            StepStatus::Closed(CloseReason::Skipped { .. }) => "skipped",
            StepStatus::Locked => "locked",
            StepStatus::Ready => "ready",
            StepStatus::Active => "active",
        };
        let _ = write!(out, "step {}: {status}", step.id);
        for row in &step.rows {
            let status = match &row.status {
                RowStatus::Waiting => "waiting",
                RowStatus::Running { .. } => "running",
                RowStatus::Stopped { .. } => "stopped",
                RowStatus::InDoubt { .. } => "in doubt",
                RowStatus::Verifying { .. } => "verifying",
                RowStatus::Done { .. } => "done",
                RowStatus::Excluded { .. } => "left out",
            };
            let gates = row.gates.iter().map(|gate| {
                let seen = gate.observation.as_ref().map(|seen| seen.finding);
                format!(
                    "{seen:?}{}",
                    if gate.override_reason.is_some() {
                        "!"
                    } else {
                        ""
                    }
                )
            });
            let gates: Vec<String> = gates.collect();
            let _ = write!(out, "; {} {status} {}", row.host, gates.join(" "));
        }
        out.push('\n');
    }
    for (register, hosts) in state.outputs.iter() {
        for (host, value) in hosts.iter() {
            let _ = writeln!(
                out,
                "output {register} of {host}: {}",
                short_hash(&as_recorded(value))
            );
        }
    }
    for entry in state.undo.iter() {
        let status = match &entry.status {
            UndoStatus::Open => "open",
            UndoStatus::Undone { .. } => "undone",
            UndoStatus::LeftAsFound { .. } => "left",
            UndoStatus::ByHand { .. } => "by hand",
            UndoStatus::Settled { .. } => "settled",
        };
        let _ = writeln!(out, "change by {} on {}: {status}", entry.step, entry.host);
    }
    let _ = writeln!(
        out,
        "attempts without a result {}, notes {}, overrides {}, drift {}, left out {}",
        state.attempts.len(),
        state.notes.len(),
        state.overrides.len(),
        state.drift.len(),
        state.excluded_hosts.len()
    );
}

/// Writes the numbers, the booleans and the length of each list. Texts count as wording, unless they are one word.
fn report_facts(name: &str, value: &Value, out: &mut String) {
    match value {
        Value::Object(members) => {
            for (key, value) in members {
                report_facts(&format!("{name}.{key}"), value, out);
            }
        }
        Value::Array(values) => {
            let _ = writeln!(out, "{name}: {} values", values.len());
            let all = Value::from(values.iter().map(numbers).collect::<Vec<_>>());
            let _ = writeln!(out, "{name}: numbers {}", short_hash(&all));
        }
        Value::String(text) if text.contains(' ') => {}
        other => {
            let _ = writeln!(out, "{name}: {other}");
        }
    }
}

/// The value without its texts.
fn numbers(value: &Value) -> Value {
    match value {
        Value::Object(members) => {
            let members = members
                .iter()
                .map(|(key, value)| (key.clone(), numbers(value)));
            Value::Object(members.collect())
        }
        Value::Array(values) => values.iter().map(numbers).collect(),
        Value::String(_) => Value::Null,
        other => other.clone(),
    }
}

/// Returns the parts of a recorded value that its type does not allow.
fn misfits(name: &str, shape: &Shape, value: &Value) -> Vec<String> {
    match (shape, value) {
        (Shape::Any, _) | (_, Value::Null) => Vec::new(),
        (Shape::List(entry), Value::Array(all)) => all
            .iter()
            .flat_map(|one| misfits(name, entry, one))
            .collect(),
        (Shape::Map(_), Value::Object(all)) => all
            .iter()
            // The session itself reads this member of an entry, from any kind.
            .filter(|(key, _)| *key != "unlisted")
            .flat_map(|(key, one)| {
                let name = format!("{name}.{key}");
                shape
                    .member(key)
                    .map_or(vec![name.clone()], |shape| misfits(&name, shape, one))
            })
            .collect(),
        _ if Scalar::from_json(value).is_some_and(|text| shape.allows(&text.0)) => Vec::new(),
        _ => vec![format!("{name}: {value}")],
    }
}

/// Returns the outputs of actions and checks that today's types would not read.
fn lost_outputs(state: &State) -> Vec<String> {
    let mut lost = Vec::new();
    for (register, by_host) in state.outputs.iter() {
        for outputs in by_host.values().map(as_recorded) {
            let writers = state
                .runbook()
                .all_steps()
                .flat_map(Step::writers)
                .filter(|(name, _)| *name == register);
            lost.extend(
                writers
                    .map(|(_, kind)| misfits(kind.name(), &kind.outputs().shape, &outputs))
                    .min_by_key(Vec::len)
                    .unwrap(),
            );
        }
    }
    lost
}

/// This session recovered a log that lacked four running tasks, and restored no backup.
#[test]
fn the_tasks_that_a_recovered_log_lacks_are_reported_as_lost() {
    let records = records(&fs::read(dir().join("20261222-143707-west-vbqe.gz")).unwrap());
    let mut state = replayed(&records);
    // Before and after the first implicit reconciliation.
    for (later_ms, heading) in [
        (0, "Will be killed"),
        (86_400_000, "Predicted to be killed"),
    ] {
        state.last_event_at.utc_ms += later_ms;
        let text = report::markdown(&report::build_report(&records, &state));
        let (_, table) = text.split_once(heading).expect(&text);
        assert!(table.contains("`web/prod/front` | 4"), "{text}");
        assert!(!text.contains("No step reported a loss"), "{text}");
    }
}

/// Lets today's code write the end of a recorded session.
fn ended_again(id: &str) -> (Vec<JournalRecord>, State) {
    let mut records = records(&fs::read(dir().join(format!("{id}.gz"))).unwrap());
    let end = records
        .iter()
        .position(|record| matches!(record.event, Event::Ended { .. }))
        .unwrap();
    let mut decided = decide(
        &replayed(&records[..end]),
        records[end].at,
        &Command::Continue,
    )
    .unwrap();
    records.truncate(end + 1);
    records[end].event = decided.events.pop().unwrap();
    (records, decided.next)
}

/// Scripts read its last event.
#[test]
fn the_last_event_names_the_loss_and_the_updates_once() {
    for (id, said) in [
        (
            "20261231-022211-practice-etcd-at33",
            &["; lost: ", "deployment checkout"][..],
        ),
        ("20261231-023729-practice-744w", &["Updates paused"]),
        // Their runbooks say it themselves.
        ("20261227-153024-practice-etcd-wcxh", &["; lost: "]),
        ("20261227-152935-practice-nxf2", &["aurora update resume"]),
    ] {
        let (records, state) = ended_again(id);
        let Event::Ended { outcome, .. } = &records.last().unwrap().event else {
            panic!("{id} has not ended");
        };
        for words in said {
            assert_eq!(outcome.matches(words).count(), 1, "{id}: {outcome}");
        }
        assert_eq!(&report::outcome(&state), outcome);
    }
}

/// Returns the facts of a recorded session's state and report, and the state.
pub fn facts(lines: &str) -> (String, State) {
    let records = read_lines(lines);
    let state = replayed(&records);
    let mut out = format!("{} events\n", records.len());
    state_facts(&state, &mut out);
    let report = report::json(&report::build_report(&records, &state));
    report_facts("report", &report, &mut out);
    (out, state)
}

#[test]
fn recorded_sessions_replay_to_the_same_state_and_report() {
    assert_eq!(FORMAT, 1);
    let (mut out, mut lost) = (String::new(), BTreeSet::new());
    assert!(ids().len() >= 128);
    for name in ids() {
        let (facts, state) = facts(&lines_of(&name));
        lost.extend(lost_outputs(&state));
        let _ = write!(out, "== {name}, {facts}");
    }
    // Only answers files and their phrases needed these, so no report shows them.
    let retired = [
        "plan.kills",
        ".backup_kills",
        ".first_kills",
        ".last_resort",
        "backups.counts",
        "backups.saves",
    ];
    lost.retain(|name| !retired.iter().any(|end| name.ends_with(end)));
    // Of the retired `master: { since }`. A report reads the loss by these names from any kind, as `facts.txt` shows.
    lost.retain(|name| !name.starts_with("master.lost") && !name.starts_with("master.new"));
    assert!(lost.is_empty(), "{lost:?}");
    let file = dir().join("facts.txt");
    if std::env::var_os("FIRSTLIGHT_BLESS").is_some() {
        fs::write(&file, &out).unwrap();
    }
    let kept = fs::read_to_string(&file).unwrap();
    let first = kept.lines().zip(out.lines()).find(|(old, new)| old != new);
    assert!(
        kept == out,
        "{} differs, first in {first:?}. FIRSTLIGHT_BLESS=1 writes it again",
        file.display()
    );
}

/// A change of one summary shows up next to the others, which must agree with it.
#[test]
fn all_summaries_of_five_endings() {
    let mut out = String::new();
    for (ending, id) in [
        (
            "a restore that killed tasks",
            "20261222-151444-practice-xvjp",
        ),
        ("a restore without one host", "20261222-155212-west-25ks"),
        (
            "a recovered log whose loss nobody has checked",
            "20261222-143707-west-vbqe",
        ),
        ("an abort", "20261220-141906-west-bkfb"),
        ("etcd from a snapshot", "20261231-022211-practice-etcd-at33"),
    ] {
        let (records, state) = ended_again(id);
        let page = report::markdown(&report::build_report(&records, &state));
        let sections = page
            .split("\n## ")
            .take_while(|part| !part.starts_with("Overridden"))
            .filter(|part| !part.starts_with("Decisions") && !part.starts_with("Added"));
        let _ = writeln!(out, "======== {ending}");
        for (name, text) in [
            ("closing line", report::outcome(&state)),
            (
                "last page",
                ui::last_page_text(&state, state.last_event_at, 120),
            ),
            ("brief", report::brief(&state, state.last_event_at, false)),
            (
                "report",
                sections
                    .collect::<Vec<_>>()
                    .join("\n## ")
                    .replace("\n\n", "\n"),
            ),
            (
                "tasks that a drill counts",
                format!("{:?}", state.loss_extent()),
            ),
        ] {
            let _ = writeln!(out, "---- {name}\n{}\n", text.trim_end());
        }
    }
    insta::assert_snapshot!(out.replace("/tmp/fl/", "/"));
}
