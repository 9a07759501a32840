//! Which entries a pick offers, and which of them an answer means.

use std::{collections::BTreeMap, sync::Arc};

use serde_json::{Value, json};

use super::sim::{Healthy, Sim};
use runbook::Mode;
use session::{Command, Event, GivenAnswer, RenderContext, State, decide};

/// A session whose first step has listed these outputs, and that asks for one of the `files`.
fn listed(keys: &str, outputs: Value) -> State {
    let runbook = format!(
        "format: 1
id: own
title: Own
summary: s
needs: {{ groups: {{ schedulers: {{ remain: '1' }} }} }}
phases:
  - id: p
    title: P
    steps:
      - {{ id: list, title: L, danger: reads, confirm: none, do: [{{ command: {{ argv: [ls], reads: true, capture: json }}, register: all }}] }}
      - id: pick
        title: K
        danger: reads
        confirm: key
        inputs: [{{ id: file, title: F, type: pick, from: all, list: files, value: id, default: first, {keys} }}]
"
    );
    let mut sim = Sim::new(&runbook, Mode::Recovery, Healthy);
    sim.begin();
    sim.settle(100);
    let outputs = BTreeMap::from([("local".into(), outputs)]);
    Arc::make_mut(&mut sim.state.outputs).insert("all".into(), outputs.into());
    sim.state
}

fn after(state: &State, command: Command) -> Option<State> {
    Some(decide(state, state.last_event_at, &command).ok()?.next)
}

fn without_s1(state: &State) -> State {
    let (host, reason) = ("s1".into(), "it has burnt down".into());
    after(state, Command::ExcludeHost { host, reason }).unwrap()
}

fn answered(state: &State, text: &str) -> Option<State> {
    let (input, given) = ("file".into(), GivenAnswer::Pick(text.into()));
    after(state, Command::Answer { input, given })
}

fn chosen(state: &State) -> Option<String> {
    RenderContext::local(state)
        .render(&"{{ inputs.file }}".into())
        .ok()
}

#[test]
fn an_entry_of_an_excluded_host_disappears_only_if_the_runbook_says_so() {
    let files = ["s1", "s2"].map(|host| json!({ "id": host, "host": host }));
    for (keys, expected) in [("", "s1"), ("drop_excluded: true", "s2")] {
        let state = listed(keys, json!({ "files": files }));
        assert_eq!(chosen(&state).unwrap(), "s1");
        assert_eq!(chosen(&without_s1(&state)).unwrap(), expected);
    }
}

#[test]
fn a_kept_entry_of_an_excluded_host_is_not_proposed_and_is_taken_with_a_warning() {
    let files = ["s1", "s2"].map(|host| json!({ "id": host, "host": host }));
    let started = Event::StepStarted {
        step: "pick".into(),
        hosts: Vec::new(),
    };
    let before = listed("", json!({ "files": files }));
    let (_, input) = before.runbook().input(&"file".into()).unwrap();
    let state = without_s1(&before);
    assert_eq!(RenderContext::local(&state).proposed_answer(input), None);
    for state in [&state, &answered(&state, "first").unwrap()] {
        let said = state.excluded_entry_warnings(&started).concat();
        assert!(
            said.contains("of s1") && said.contains("drop_excluded"),
            "{said}"
        );
    }
    for state in [&before, &answered(&state, "s2").unwrap()] {
        assert!(RenderContext::local(state).proposed_answer(input).is_some());
        assert_eq!(state.excluded_entry_warnings(&started), [""; 0]);
    }
}

#[test]
fn an_entry_can_refuse_to_be_the_default_and_is_chosen_by_a_name_that_only_it_has() {
    let files = ["s1", "s2"]
        .map(|host| json!({ "id": host, "host": host, "name": "nightly", "never_first": true }));
    let state = listed("drop_excluded: true", json!({ "files": files }));
    assert_eq!(chosen(&state), None);
    for text in ["first", "recommended", "nightly"] {
        assert!(answered(&state, text).is_none(), "{text}");
    }
    let state = answered(&without_s1(&state), "nightly").unwrap();
    assert_eq!(chosen(&state).unwrap(), "s2");
}

#[test]
fn the_only_entry_still_has_to_be_named_if_it_is_never_first() {
    let entry = json!({ "id": "a", "name": "old.db", "never_first": true });
    let state = listed("", json!({ "files": [entry] }));
    let (_, input) = state.runbook().input(&"file".into()).unwrap();
    assert_eq!(RenderContext::local(&state).proposed_answer(input), None);
    assert!(answered(&state, "first").is_none() && answered(&state, "old.db").is_some());
}

#[test]
fn a_preview_foresees_only_certain_refusals() {
    let (good, odd) = (
        json!({ "id": "a" }),
        json!({ "id": "a", "never_first": true }),
    );
    for (files, text, is_refused) in [
        (json!([good]), "first", false),
        (json!([good]), "typo", true),
        (json!([good]), "saved", false),
        (json!([odd]), "first", true),
        (json!([odd]), "a", false),
        (json!([]), "typo", false),
    ] {
        let outputs = json!({ "files": files, "later": [{ "id": "saved" }] });
        let state = listed("preview_from: all", outputs);
        let (_, input) = state.runbook().input(&"file".into()).unwrap();
        let file = format!(
            "format: 1\nrunbook: own\nmode: recovery\nplan: practice\ninputs: {{ file: {text} }}"
        );
        let file = driver::headless::load_answers("answers.yaml", file.as_bytes()).unwrap();
        let refusal = state.foreseen_refusal(&"pick".into(), input, &file, false);
        assert_eq!(refusal.is_some(), is_refused, "{files} {text}: {refusal:?}");
    }
}

#[test]
fn the_list_lost_of_a_users_command_is_counted_without_a_unit() {
    use session::StepLoss::{Counted, Nothing};
    let losses = |lost| listed("", json!({ "lost": lost })).found_losses();
    assert!(matches!(
        losses(json!([]))[..],
        [(_, Nothing { unit: None })]
    ));
    assert!(matches!(losses(json!([3, 7]))[..], [(_, Counted(2))]));
}

#[test]
fn a_file_of_the_command_line_that_is_passed_over_gets_a_warning_with_the_reason() {
    let mut start = super::sim::opened(super::aurora_runbook());
    start.inventory.local_backups = vec!["/mine".to_owned()];
    let opened = State::open(
        start,
        session::Stamp {
            utc_ms: 0,
            mono_ms: 0,
        },
    )
    .unwrap();
    let warnings = |event: &Event, entries: Value| {
        let mut state = opened.clone();
        let outputs = BTreeMap::from([("local".into(), json!({ "backups": entries }))]);
        Arc::make_mut(&mut state.outputs).insert("found".into(), outputs.into());
        state.unused_backup_warnings(event).concat()
    };
    let done = |step: &str| Event::StepDone { step: step.into() };
    let with = |entry: &Value, key: &str, value: Value| {
        let mut entry = entry.clone();
        entry[key] = value;
        entry
    };
    let mine = json!({ "host": "local", "path": "/mine", "sha256": "a" });
    let other = json!({ "host": "s1", "path": "/other", "sha256": "b" });
    for (entries, says) in [
        (json!([other, mine]), "/other is the newest"),
        (json!([other, mine]), "write `backup: /mine`"),
        (
            json!([other, with(&mine, "never_first", true.into())]),
            "names it",
        ),
        (
            json!([other, with(&mine, "fit", "no".into())]),
            "cannot be restored",
        ),
        (json!([other]), "could be read"),
    ] {
        assert_eq!(warnings(&done("other-backup"), entries.clone()), "");
        let said = warnings(&done("choose-backup"), entries);
        assert!(said.contains(says), "{says}: {said}");
    }
    for taken in [
        mine.clone(),
        with(&other, "sha256", "a".into()),
        with(&other, "made_from", "a".into()),
    ] {
        assert_eq!(warnings(&done("choose-backup"), json!([taken, mine])), "");
    }
    let left_out = Event::StepNotNeeded {
        step: "choose-backup".into(),
        why: String::new(),
    };
    assert!(warnings(&left_out, json!([])).contains("restores no backup"));
}

fn namesakes(keys: &str) -> State {
    let file = |host, is_bad| json!({ "id": "/b", "name": "b", "host": host, "sha256": host, "never_recommended": is_bad });
    listed(
        keys,
        json!({ "files": [file("s1", true), file("s2", false), file("s3", false)] }),
    )
}

fn chosen_host(state: &State) -> String {
    RenderContext::local(state).display(&"{{ inputs.file.host }}".into())
}

#[test]
fn a_name_of_several_files_means_the_best_one_with_a_warning() {
    for (text, host, warns) in [
        ("/b", "s2", true),
        ("b", "s2", true),
        ("s1:/b", "s1", false),
    ] {
        let state = answered(&namesakes(""), text).unwrap();
        let event = Event::Answered {
            input: "file".into(),
            answer: state.answers.get(&"file".into()).cloned(),
        };
        assert_eq!(chosen_host(&state), host);
        assert_eq!(state.namesake_warning(&event).is_some(), warns, "{text}");
    }
}

#[test]
fn a_person_gets_the_namesake_in_the_chosen_row() {
    let state = namesakes("");
    let (_, input) = state.runbook().input(&"file".into()).unwrap();
    let hosts: Vec<_> = ui::offers(&state, input)
        .iter()
        .map(|offer| chosen_host(&answered(&state, &offer.value).unwrap()))
        .collect();
    assert_eq!(hosts, ["s1", "s2", "s3"]);
}

#[test]
fn an_agreed_file_is_known_by_its_digest() {
    for (sha256, host) in [("s3", Some("s3")), ("gone", None)] {
        let state = namesakes(&format!("agreed: {{ answer: /b, sha256: {sha256} }}"));
        let (_, input) = state.runbook().input(&"file".into()).unwrap();
        let taken = state
            .agreed_command(input)
            .map(|command| chosen_host(&after(&state, command).unwrap()));
        assert_eq!(taken.as_deref(), host);
    }
}
