//! The door for stored events makes facts from the sentences of version 0.1.0, and leaves today's events alone.

use serde_json::{Value, json};

use super::recorded_sessions::{ids, lines_of, read_lines, replayed, stored_events};
use session::Upgrader;

/// Returns an event as it leaves the door, after this version has resumed a session and begun an attempt on s1.
fn upgraded(version: &str, event: Value) -> Value {
    let mut upgrader = Upgrader::default();
    let resumed =
        json!({ "resumed": { "operator": "a", "machine": "m", "version": version, "pid": 1 } });
    let started = json!({ "attempt_started": {
        "attempt": 1, "step": "b", "host": "s1", "action": 0, "kind": { "wait": { "for": "1s" } }, "guards": [], "timeout_ms": 1,
    } });
    upgrader.upgrade(resumed).unwrap();
    upgrader.upgrade(started).unwrap();
    json!(upgrader.upgrade(event).unwrap())
}

fn finished(version: &str, outcome: Value) -> Value {
    let event = json!({ "attempt_finished": { "attempt": 1, "took_ms": 1, "outcome": outcome } });
    upgraded(version, event)["attempt_finished"]["outcome"].take()
}

#[test]
fn a_refusal_gets_its_cause_only_after_the_first_version() {
    let silent = |host: &str| json!({ "host_unreachable": { "host": host } });
    let runs = |host: &str| json!({ "service_runs": { "host": host, "service": "scheduler" } });
    for (why, cause) in [
        (
            "the result of its safety check (process) is unknown: s2: s2 does not answer; nothing was done there",
            silent("s2"),
        ),
        ("ssh failed; nothing was asked of it", silent("s1")),
        ("it ignores its stop command", json!("ignores_stop")),
        ("scheduler is process 7", runs("s1")),
        ("s2: scheduler is process 7", runs("s2")),
        ("exit code 1", Value::Null),
    ] {
        let refused = json!({ "refused": { "why": why } });
        assert_eq!(
            finished("0.1.0", refused.clone())["refused"]["cause"],
            cause,
            "{why}"
        );
        assert_eq!(finished("0.5.0", refused.clone()), refused);
    }
}

#[test]
fn a_result_gets_the_outputs_that_its_sentence_has() {
    for (seen, outputs) in [
        (
            "put a back to b; what stood there is at a.replaced",
            json!({ "replaced": "a.replaced" }),
        ),
        (
            "runit cannot block a start: tell everyone who could start it",
            json!({ "enforced": false }),
        ),
    ] {
        let done = json!({ "done": { "finding": "holds", "seen": seen } });
        assert_eq!(finished("0.1.0", done.clone())["done"]["outputs"], outputs);
        assert_eq!(finished("0.5.0", done.clone()), done);
    }
}

#[test]
fn a_takeover_and_a_persons_word_get_their_members() {
    let settled = json!({ "attempt": 1, "happened": true, "how": "the engineer says: it has" });
    for (name, members, added) in [
        (
            "noted",
            json!({ "text": "taken over from ada" }),
            "takes_over",
        ),
        ("doubt_settled", settled, "by_person"),
    ] {
        let event = json!({ name: members });
        assert_eq!(upgraded("0.1.0", event.clone())[name][added], true);
        assert_eq!(upgraded("0.5.0", event.clone()), event);
    }
}

#[test]
fn an_outcome_without_parts_is_taken_apart() {
    let parts_of = |outcome: &str| {
        upgraded("0.1.0", json!({ "ended": { "outcome": outcome } }))["ended"]["parts"].take()
    };
    assert_eq!(
        parts_of(
            "west DOES NOT SERVE (s1: no; s2: no); aborted: a; b; s2 and s3 has to be seen to on its return"
        ),
        json!({ "health": "west DOES NOT SERVE (s1: no; s2: no)", "result": "aborted: a; b", "to_repair": ["s2", "s3"] })
    );
    let plain = "completed; 1 change is still on the cluster";
    assert_eq!(
        parts_of(plain),
        json!({ "health": null, "result": plain, "to_repair": [] })
    );
}

#[test]
fn the_events_of_the_last_release_only_lose_their_retired_keys() {
    let mut count = 0;
    for id in ids() {
        let lines = lines_of(&id);
        if lines.contains(r#""version":"0.9.0""#) {
            for (record, mut stored) in read_lines(&lines).iter().zip(stored_events(&lines)) {
                runbook::retired::remove_keys(&mut stored);
                assert_eq!(json!(record.event), stored, "{id}, line {}", record.seq);
            }
            count += 1;
        }
    }
    assert_eq!(count, 23);
}

/// The team's steps get a mistake, as if a rule had become stricter.
#[test]
fn a_stored_runbook_is_not_checked_again() {
    let lines = lines_of("20270105-120647-shop-t6q3");
    let mistaken = lines.replace("{{ session.status }}", "{{ inputs.none }}");
    let state = replayed(&read_lines(&mistaken));
    assert!(state.is_over());
    let opened = &state.session.opened;
    let problems = runbook::load_runbook("", opened.runbook.as_bytes()).unwrap_err();
    assert!(
        problems.to_string().contains("there is no input"),
        "{problems}"
    );
}

#[test]
fn stars_that_an_earlier_release_has_captured_reach_no_action() {
    for (version, is_marked) in [("0.9.0", true), ("0.10.0", false)] {
        let mut upgrader = Upgrader::default();
        let kind = json!({ "command": { "argv": ["cat", "settings"], "capture": "text" } });
        let done = json!({ "finding": "holds", "seen": "", "outputs": { "text": "password=***", "lines": ["port=1"] } });
        let events = [
            json!({ "resumed": { "operator": "a", "machine": "m", "version": version, "pid": 1 } }),
            json!({ "attempt_started": {
                "attempt": 1, "step": "b", "host": "s1", "action": 0, "kind": kind, "guards": [], "timeout_ms": 1,
            } }),
            json!({ "attempt_finished": { "attempt": 1, "took_ms": 1, "outcome": { "done": done } } }),
        ];
        let [.., last] = events.map(|event| json!(upgrader.upgrade(event).unwrap()));
        let outputs = &last["attempt_finished"]["outcome"]["done"]["outputs"];
        let text = outputs["text"].as_str().unwrap();
        assert_eq!(runbook::value::has_mark(text), is_marked, "{version}");
        assert_eq!(outputs["lines"], json!(["port=1"]));
    }
}
