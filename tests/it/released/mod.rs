//! Sessions, answers, runbooks and inventories of the released version (0.1.0) must keep working.

pub mod files;
pub mod line_numbers;
pub mod recorded_sessions;
pub mod sessions;
mod stored;
mod team_files;

use std::{collections::BTreeSet, fs, io::Read as _};

use serde_json::Value;

use crate::e2e::{
    cluster_checks::Before,
    rig::{RECOVERY_TIMEOUT, Rig, wait_for},
};
use engine::journal::{JournalRecord, SessionStore, read};
use practice::Scenario;
use runbook::{
    inventory::{Inventory, load_inventory},
    model::{HostName, StepId},
};
use session::{Event, SessionStart};

const RECOVERY: &[u8] = include_bytes!("../../data/released/corrupt-log.jsonl.gz");
const TRAINING: &[u8] = include_bytes!("../../data/released/healthy.jsonl.gz");
/// This session was left after the prepared schedulers had been started with new logs.
const UNFINISHED: &[u8] = include_bytes!("../../data/released/unfinished.jsonl.gz");
const RUNBOOK: &[u8] = include_bytes!("../../data/released/aurora-restore-from-backup.yaml.gz");
const ANSWERS: &str = include_str!("../../data/released/corrupt-log.answers.yaml");
/// The paths of the cluster and of the program in the unfinished session.
const OLD_PATHS: [&str; 2] = [
    "/home/engineer/.local/state/firstlight/practice/corrupt-log",
    "/usr/local/bin/firstlight",
];

fn unpacked(packed: &[u8]) -> String {
    let mut text = String::new();
    flate2::read::GzDecoder::new(packed)
        .read_to_string(&mut text)
        .unwrap();
    text
}

fn records(packed: &[u8]) -> Vec<JournalRecord> {
    let (records, torn) = read(unpacked(packed).as_bytes(), "journal.jsonl".as_ref()).unwrap();
    assert!(torn.is_none());
    records
}

fn opened(records: &[JournalRecord]) -> &SessionStart {
    match &records[0].event {
        Event::Opened(opened) => opened,
        other => panic!("{other:?}"),
    }
}

#[test]
fn old_sessions_are_verified_reported_and_listed() {
    let rig = Rig::bare();
    for (packed, says) in [
        (
            RECOVERY,
            ["overwrite practice and kill 6 tasks", "Walked to the end."],
        ),
        (
            TRAINING,
            ["overwrite practice and kill 6 tasks", "Walked to the end."],
        ),
        (
            UNFINISHED,
            ["not finished, at", "undo it by hand, in this order"],
        ),
    ] {
        let id = opened(&records(packed)).session.clone();
        let dir = rig.state().join("firstlight/sessions").join(&id);
        fs::create_dir_all(&dir).unwrap();
        fs::write(dir.join("journal.jsonl"), unpacked(packed)).unwrap();
        rig.run(&["journal", "verify", &id]).expect(0);
        let report = rig.run(&["report", &id]).expect(0).out;
        assert!(
            says.iter().all(|says| report.contains(says)),
            "{id}: {report}"
        );
        assert!(rig.run(&["sessions"]).expect(0).out.contains(&id));
    }
}

/// Each line has a command and its options.
const OPTIONS: &str = include_str!("../../data/released/options.txt");

#[test]
#[ignore = "long"]
fn old_options_are_still_accepted() {
    let rig = Rig::bare();
    // An unknown option is refused before the help is printed.
    let refuses = |command: &str, option: &str| {
        let mut words: Vec<&str> = command.split_whitespace().collect();
        words.extend([option, "--help"]);
        rig.run(&words).err.contains("unexpected argument")
    };
    assert!(refuses("plan", "--no-such-option"));
    for line in OPTIONS.lines() {
        let (command, options) = line.split_once(':').unwrap();
        for option in options.split_whitespace() {
            assert!(!refuses(command, option), "{command} {option}");
        }
    }
}

/// Each line has a schema and the names of all its members.
const MEMBERS: &str = include_str!("../../data/released/members.txt");

fn members(schema: &Value, found: &mut BTreeSet<String>) {
    if let Some(named) = schema.get("properties").and_then(Value::as_object) {
        found.extend(named.keys().cloned());
    }
    match schema {
        Value::Object(all) => all.values().for_each(|value| members(value, found)),
        Value::Array(all) => all.iter().for_each(|value| members(value, found)),
        _ => {}
    }
}

#[test]
fn schemas_still_have_all_old_members() {
    let rig = Rig::bare();
    for line in MEMBERS.lines() {
        let (schema, names) = line.split_once(':').unwrap();
        let today = rig.run(&["schema", schema]).expect(0).out;
        let mut found = BTreeSet::new();
        members(&serde_json::from_str(&today).unwrap(), &mut found);
        let missing: Vec<&str> = names
            .split_whitespace()
            .filter(|name| !found.contains(*name))
            .collect();
        assert!(missing.is_empty(), "{schema}: {missing:?}");
    }
}

#[test]
fn old_inventories_and_runbooks_still_make_a_plan() {
    let rig = Rig::bare();
    let runbook = rig.file("released.yaml", &unpacked(RUNBOOK));
    let inventory = rig.file(
        "inventory.yaml",
        include_str!("../../data/released/corrupt-log.inventory.yaml"),
    );
    rig.run(&["plan", &runbook, "--cluster", &inventory])
        .expect(0);
    rig.run(&["plan", "--cluster", &inventory]).expect(0);
    let rolling = rig.file(
        "rolling.yaml",
        include_str!("../../data/released/rolling-restart.yaml"),
    );
    let inventory = rig.file(
        "rolling.inventory.yaml",
        include_str!("../../data/released/rolling-restart.inventory.yaml"),
    );
    rig.run(&["lint", &runbook, &rolling]).expect(0);
    rig.run(&["plan", &rolling, "--cluster", &inventory])
        .expect(0);
}

/// The run is killed in the middle, and resumed.
#[test]
#[ignore = "long"]
fn the_old_runbook_runs_with_the_old_answers() {
    let rig = Rig::with_zookeeper(Scenario::CorruptLog, 3);
    let (runbook, answers) = (
        rig.file("released.yaml", &unpacked(RUNBOOK)),
        rig.file("answers.yaml", ANSWERS),
    );
    let before = Before::of(&rig);
    let mut walk = rig.start(&[
        "run",
        &runbook,
        "--cluster",
        &rig.inventory(),
        "--answers",
        &answers,
    ]);
    wait_for("the schedulers are stopped", RECOVERY_TIMEOUT, || {
        (rig.seq() > 150 || walk.ended()).then_some(())
    });
    walk.signal(rustix::process::Signal::KILL);
    walk.wait(RECOVERY_TIMEOUT);
    rig.run(&["resume", "last", "--answers", &answers])
        .expect(0);
    before.assert_recovered(&rig);
}

/// Pairs each path and address of the old cluster with its counterpart in the new one.
fn replacements(old: &Inventory, new: &Inventory, dir: &str) -> Vec<(String, String)> {
    let text = |value: Option<Value>| value.unwrap().to_string().trim_matches('"').to_owned();
    let mut pairs = vec![
        (OLD_PATHS[0].to_owned(), dir.to_owned()),
        (OLD_PATHS[1].to_owned(), crate::binary().to_owned()),
    ];
    // The first value contains the second one, so the order matters.
    for var in ["master_url", "mesos_master_address"] {
        pairs.push((text(old.cluster_var(var)), text(new.cluster_var(var))));
    }
    for host in old.groups.values().flat_map(|group| &group.hosts) {
        let port = |inventory: &Inventory| {
            format!(":{}", text(inventory.host_var(&host.name, "http_port")))
        };
        pairs.push((port(old), port(new)));
    }
    pairs
}

/// Returns the names that a session gives to its files on hosts, with the action that creates each, newest first.
fn attempt_names(session: &str, events: &[Event]) -> Vec<((StepId, HostName, usize), String)> {
    let started = events.iter().rev().filter_map(|event| match event {
        Event::AttemptStarted {
            attempt,
            step,
            host,
            action,
            ..
        } => Some((
            (step.clone(), host.clone(), *action),
            format!("{session}-{attempt}"),
        )),
        _ => None,
    });
    started.collect()
}

/// The old session stopped after its prepared schedulers were started with new logs. A new session brings the cluster
/// to the same point, and its journal is then replaced with the old one.
#[test]
#[ignore = "long"]
fn an_old_unfinished_session_can_be_resumed() {
    let rig = Rig::with_zookeeper(Scenario::CorruptLog, 3);
    let before = Before::of(&rig);
    let (runbook, answers) = (
        rig.file("released.yaml", &unpacked(RUNBOOK)),
        rig.file("answers.yaml", ANSWERS),
    );
    let mut walk = rig.start(&[
        "run",
        &runbook,
        "--cluster",
        &rig.inventory(),
        "--answers",
        &answers,
    ]);
    let started = |event: &Event| matches!(event, Event::StepDone { step } if step.as_str() == "start-initialized");
    wait_for("the schedulers are started", RECOVERY_TIMEOUT, || {
        (walk.ended() || !rig.sessions().is_empty() && rig.events().iter().any(started))
            .then_some(())
    });
    walk.signal(rustix::process::Signal::KILL);
    walk.wait(RECOVERY_TIMEOUT);
    let there = attempt_names(&rig.id(), &rig.events());
    fs::remove_dir_all(rig.session()).unwrap();
    for scheduler in &rig.cluster().plan().schedulers {
        let home = rig.cluster().layout().home(&scheduler.name);
        fs::remove_dir_all(home.session_lock()).unwrap();
    }

    let old = records(UNFINISHED);
    let name = rig.inventory();
    let new = load_inventory(&name, &fs::read(&name).unwrap()).unwrap();
    let mut pairs = replacements(
        &opened(&old).inventory,
        &new,
        &rig.path("cluster").display().to_string(),
    );
    let events: Vec<Event> = old.iter().map(|record| record.event.clone()).collect();
    for (made_by, name) in attempt_names(&opened(&old).session, &events) {
        let same = there.iter().find(|(by, _)| *by == made_by);
        pairs.extend(same.map(|(_, here)| (name, here.clone())));
    }
    let sessions = SessionStore::new(rig.state().join("firstlight/sessions"));
    let mut journal = None;
    for record in old {
        let mut text = serde_json::to_string(&record.event).unwrap();
        // Replace through placeholders, because a new value may contain another old one.
        let signs = || ('\u{e000}'..).zip(&pairs);
        signs().for_each(|(sign, (old, _))| text = text.replace(old, &sign.to_string()));
        signs().for_each(|(sign, (_, new))| text = text.replace(sign, new));
        match (&mut journal, serde_json::from_str(&text).unwrap()) {
            (None, Event::Opened(opened)) => {
                journal = Some(sessions.create(&opened, record.at).unwrap());
            }
            (Some(journal), event) => journal.append(record.at, &[event]).unwrap(),
            (None, event) => panic!("{event:?}"),
        }
    }
    drop(journal);
    rig.run(&["resume", "last", "--answers", &answers])
        .expect(0);
    before.assert_recovered(&rig);
}
