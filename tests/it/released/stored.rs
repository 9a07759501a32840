//! The program opens the journals and the drill records of every release.

use std::{collections::BTreeSet, fs};

use serde_json::Value;

use super::recorded_sessions::{dir, ids, journal, lines_of, stored_events};
use crate::e2e::rig::Rig;
use driver::run::reopen;
use engine::journal::SessionStore;
use session::Command;

/// Each line has a command, and the members of the JSON that it printed.
const OUTPUTS: &str = include_str!("../../data/released/outputs.txt");

pub fn put_journal(rig: &Rig, id: &str, lines: &str) {
    let session = rig.state().join("firstlight/sessions").join(id);
    fs::create_dir_all(&session).unwrap();
    fs::write(session.join("journal.jsonl"), journal(lines)).unwrap();
}

/// Gives the rig every recorded drill, and returns their ids.
fn put_drills(rig: &Rig) -> Vec<String> {
    let record = |id: &str| dir().join(format!("{id}.drill.json"));
    let mut drills = ids();
    drills.retain(|id| record(id).exists());
    for id in &drills {
        put_journal(rig, id, &lines_of(id));
        let session = rig.state().join("firstlight/sessions").join(id);
        fs::copy(record(id), session.join("drill.json")).unwrap();
    }
    drills
}

fn json_of(rig: &Rig, command: &str) -> Value {
    let words: Vec<&str> = command.split(' ').collect();
    serde_json::from_str(&rig.run(&words).expect(0).out).unwrap()
}

/// The head is the one in the report that the release wrote.
#[test]
fn a_recorded_session_gives_the_journal_of_its_release() {
    let rig = Rig::bare();
    let id = "20270105-120724-shop-b5vw";
    put_journal(&rig, id, &lines_of(id));
    let said = rig.run(&["journal", "verify", id]).expect(0).out;
    let head = "head: e47f4b408c458c36cc7e70f41f3160aaf505e2a47656410c7d46b544abdc70bf";
    assert!(said.contains(head), "{said}");
}

#[test]
fn every_drill_record_opens_with_its_result() {
    let rig = Rig::bare();
    let drills = put_drills(&rig);
    assert!(drills.len() >= 16);
    let listed = json_of(&rig, "drills --format json");
    for id in drills {
        let record = fs::read(dir().join(format!("{id}.drill.json"))).unwrap();
        let record: Value = serde_json::from_slice(&record).unwrap();
        let mut rows = listed.as_array().unwrap().iter();
        let row = rows.find(|row| row["session"] == id).expect(&id);
        for fact in ["scenario", "took_ms", "outage_ms", "lost"] {
            assert_eq!(row[fact], record["result"][fact], "{id}: {fact}");
        }
    }
}

/// The debrief of a team's own system needs that system's directory.
#[test]
#[ignore = "long"]
fn every_drill_of_a_shipped_system_has_its_debrief() {
    let rig = Rig::bare();
    for id in put_drills(&rig).iter().filter(|id| id.contains("practice")) {
        let debrief = rig.run(&["drills", id]).expect(0).out;
        assert!(debrief.contains("DEBRIEF"), "{debrief}");
    }
}

/// Adds the path of each member, such as `steps.status`.
fn add_members(prefix: &str, value: &Value, found: &mut BTreeSet<String>) {
    match value {
        Value::Object(members) => {
            for (name, member) in members {
                found.insert(format!("{prefix}{name}"));
                add_members(&format!("{prefix}{name}."), member, found);
            }
        }
        Value::Array(items) => {
            for item in items {
                add_members(prefix, item, found);
            }
        }
        _ => {}
    }
}

#[test]
#[ignore = "long"]
fn outputs_still_have_all_released_members() {
    let rig = Rig::bare();
    put_drills(&rig);
    for id in ids().iter().filter(|id| OUTPUTS.contains(*id)) {
        put_journal(&rig, id, &lines_of(id));
    }
    for line in OUTPUTS.lines() {
        let (command, released) = line.split_once(": ").unwrap();
        let mut found = BTreeSet::new();
        add_members("", &json_of(&rig, command), &mut found);
        let missing: Vec<&str> = released
            .split(' ')
            .filter(|name| !found.contains(*name))
            .collect();
        assert!(missing.is_empty(), "{command}: {missing:?}");
    }
}

#[test]
fn sessions_of_the_first_release_are_verified_reported_and_listed() {
    let rig = Rig::bare();
    let restored = ["overwrite practice and kill 6 tasks", "Walked to the end."];
    for (name, says) in [
        ("corrupt-log", restored),
        ("healthy", restored),
        (
            "unfinished",
            ["not finished, at", "undo it by hand, in this order"],
        ),
    ] {
        let packed = fs::File::open(dir().join(format!("../released/{name}.jsonl.gz"))).unwrap();
        let journal = std::io::read_to_string(flate2::read::GzDecoder::new(packed)).unwrap();
        let first: Value = serde_json::from_str(journal.lines().next().unwrap()).unwrap();
        let id = first["event"]["opened"]["session"].as_str().unwrap();
        let session = rig.state().join("firstlight/sessions").join(id);
        fs::create_dir_all(&session).unwrap();
        fs::write(session.join("journal.jsonl"), &journal).unwrap();
        rig.run(&["journal", "verify", id]).expect(0);
        let report = rig.run(&["report", id]).expect(0).out;
        assert!(says.iter().all(|says| report.contains(says)), "{report}");
        assert!(rig.run(&["sessions"]).expect(0).out.contains(id));
    }
}

/// Their hosts are gone, so only the decision to resume is made. Those of Aurora need retired keys.
#[test]
fn the_unfinished_sessions_of_the_first_releases_can_be_resumed() {
    let rig = Rig::bare();
    let sessions = SessionStore::new(rig.state().join("firstlight/sessions"));
    for id in [
        "20261226-101600-shop-nx27",
        "20261226-101853-practice-etcd-mwm1",
    ] {
        put_journal(&rig, id, &lines_of(id));
        let mut session = reopen(&sessions, id).unwrap();
        let resume = Command::Resume {
            operator: "ben".to_owned(),
            machine: "laptop".to_owned(),
            version: "0".to_owned(),
            pid: 1,
            asks_first: true,
        };
        session.record(&resume).unwrap();
        drop(session);
        let brief = rig.run(&["brief", id]).expect(0).out;
        assert!(brief.contains("ben on laptop"), "{brief}");
    }
}

/// It copied the last good log to the others, and started all schedulers.
#[test]
fn a_finished_record_does_not_claim_that_something_is_left() {
    let rig = Rig::bare();
    let id = "20261222-151748-practice-zm1q";
    put_journal(&rig, id, &lines_of(id));
    let report = json_of(&rig, &format!("report --json {id}"));
    assert_eq!(report["stays"], Value::Null);
    let brief = rig.run(&["brief", id]).expect(0).out;
    assert!(!brief.contains("still in place"), "{brief}");
}

#[test]
fn journal_show_prints_an_old_event_as_it_is_written() {
    let rig = Rig::bare();
    let id = "20261220-141906-west-bkfb";
    let lines = lines_of(id);
    put_journal(&rig, id, &lines);
    let shown = rig.run(&["journal", "show", "--json", id]).expect(0).out;
    let events = shown.lines().map(|line| {
        let (_, event) = line.split_once("Z  ").unwrap();
        serde_json::from_str::<Value>(event).unwrap()
    });
    assert!(events.eq(stored_events(&lines)));
}
