//! A journal with a retired key or kind gives its whole report, and its unfinished session is not resumed.
//!
//! These tests rename keys and kinds in recorded sessions, and retire the new names. No other code knows those, just as if
//! it had been deleted.

use std::fs;

use super::{
    recorded_sessions::{facts, lines_of, read_lines},
    stored::put_journal,
};
use crate::e2e::rig::Rig;
use driver::{
    exit::{Exit, ExitError},
    run::reopen,
};
use engine::journal::{self, SessionStore};
use runbook::{
    lint::lint_source,
    load_runbook,
    retired::{Part, Retired},
};
use ui::report;

const fn retired(name: &'static str, part: Part, last_release: &'static str) -> Retired {
    Retired {
        name,
        part,
        last_release,
        instead: "delete this line",
    }
}

runbook::kind::register! { retired("former_phrase_gone", Part::Key { of: "steps" }, "0.10.0") }
runbook::kind::register! { retired("overridden_with_gone", Part::Key { of: "can_start" }, "0.9.0") }
runbook::kind::register! { retired("reword_gone", Part::ShownKey { of: "" }, "0.9.0") }
runbook::kind::register! { retired("newest_backup_gone", Part::Check, "0.9.0") }
runbook::kind::register! { retired("http_gone", Part::Action, "0.9.0") }

const FINISHED: &str = "20270105-121446-practice-2608";
/// It has the team's steps, and was left after the staging.
const STAGED: &str = "20270105-121706-practice-cz4k";

/// Renames each of these wherever it is a key: in the text of the runbook, and in the events.
fn renamed(id: &str, names: &[&str]) -> String {
    let mut lines = lines_of(id);
    for name in names {
        let before = lines.clone();
        for (start, end) in [(" ", ":"), ("\\n", ":"), ("[", ":"), ("{\"", "\":")] {
            lines = lines.replace(
                &format!("{start}{name}{end}"),
                &format!("{start}{name}_gone{end}"),
            );
        }
        assert_ne!(lines, before, "{name}");
    }
    lines
}

fn store_with(rig: &Rig, id: &str, lines: &str) -> SessionStore {
    put_journal(rig, id, lines);
    SessionStore::new(rig.state().join("firstlight/sessions"))
}

#[test]
fn a_journal_with_retired_keys_and_a_retired_kind_verifies_and_has_the_same_report() {
    let lines = renamed(
        FINISHED,
        &[
            "former_phrase",
            "overridden_with",
            "reword",
            "newest_backup",
        ],
    );
    // This one is also a field of a kind in the events.
    let lines = lines.replace(",\"overridden_with\":", ",\"overridden_with_gone\":");
    assert!(lines.contains("\"overridden_with_gone\":"));
    let rig = Rig::bare();
    let sessions = store_with(&rig, FINISHED, &lines);
    let verified = journal::verify(sessions.dir(FINISHED).unwrap().path()).unwrap();
    assert_eq!(verified.records, 1127);
    let (found, state) = facts(&lines);
    assert_eq!(found, facts(&lines_of(FINISHED)).0);
    let report = report::json(&report::build_report(&read_lines(&lines), &state));
    assert!(
        report["commands"]
            .to_string()
            .contains("newest_backup_gone: {"),
        "{}",
        report["commands"]
    );
    // Its last page can still be opened.
    assert!(reopen(&sessions, FINISHED).unwrap().state.is_over());
}

#[test]
fn an_unfinished_session_that_needs_a_retired_part_is_refused_with_a_way_on() {
    let rig = Rig::bare();
    let sessions = store_with(
        &rig,
        STAGED,
        &renamed(STAGED, &["former_phrase", "newest_backup"]),
    );
    let path = sessions.dir(STAGED).unwrap().journal();
    let before = fs::read(&path).unwrap();
    let refusal = reopen(&sessions, STAGED).err().unwrap();
    assert_eq!(
        refusal.downcast_ref::<ExitError>().unwrap().exit,
        Exit::Journal
    );
    assert_eq!(fs::read(&path).unwrap(), before);
    let text = refusal.to_string().replace(
        concat!("Firstlight ", env!("CARGO_PKG_VERSION")),
        "Firstlight VERSION",
    );
    insta::assert_snapshot!(text.replace("/tmp/fl/", "/"));
}

#[test]
fn a_retired_action_of_a_team_stays_a_change_with_its_undo() {
    let rig = Rig::bare();
    let id = "20270105-121149-practice-etcd-vfnp";
    let sessions = store_with(&rig, id, &renamed(id, &["http"]));
    let refusal = reopen(&sessions, id).err().unwrap().to_string();
    assert!(
        refusal.contains("what it needs: the key `ahead_of`, the kind `http_gone`."),
        "{refusal}"
    );
    let undo = refusal
        .lines()
        .find(|line| line.contains("Silence the pager"));
    assert!(
        undo.is_some_and(|line| line.contains("DELETE") && line.contains("/silences/41")),
        "{refusal}"
    );
}

/// The session was killed while it renamed the data of m1 and m2. With only m3's data back, they would begin a new cluster.
#[test]
fn the_work_by_hand_has_the_interrupted_changes_and_starts_nothing() {
    let rig = Rig::bare();
    let id = "20270105-121149-practice-etcd-vfnp";
    let sessions = store_with(&rig, id, &renamed(id, &["http"]));
    let refusal = reopen(&sessions, id).err().unwrap().to_string();
    let first_removal = refusal.find("sudo rm").unwrap();
    for member in ["m1", "m2", "m3"] {
        let back = format!("mv -T --backup=numbered /tmp/fl/etcd/{member}/data.aside-");
        assert!(
            refusal.find(&back).is_some_and(|at| at < first_removal),
            "{member}: {refusal}"
        );
    }
    assert!(!refusal.contains("member start"), "{refusal}");
    let warning = refusal.find("Do NOT start").unwrap();
    assert!(refusal.find("data.held") > Some(warning), "{refusal}");
    assert!(
        refusal.ends_with("firstlight start etcd-restore --cluster ./etcd.yaml"),
        "{refusal}"
    );
}

#[test]
fn a_session_continues_without_a_key_that_was_only_shown() {
    let rig = Rig::bare();
    let id = "20270105-120808-shop-4m1w";
    let lines = lines_of(id).replacen("\\nphases:", "\\nreword_gone: []\\nphases:", 1);
    assert!(lines.contains("reword_gone"));
    let sessions = store_with(&rig, id, &lines);
    assert!(reopen(&sessions, id).unwrap().is_driver());
}

#[test]
fn a_name_that_was_never_retired_still_closes_the_journal() {
    let rig = Rig::bare();
    let sessions = store_with(&rig, STAGED, &renamed(STAGED, &["wider_phrases"]));
    let refusal = reopen(&sessions, STAGED).err().unwrap().to_string();
    assert!(
        refusal.contains("unknown key `wider_phrases_gone`"),
        "{refusal}"
    );
}

#[test]
fn an_author_is_told_the_line_and_what_replaces_it() {
    let yaml = "format: 1\nid: a\ntitle: A\ndefaults: { newest_backup_gone: { among: b } }\nphases:\n- title: P\n  steps:\n  \
                - title: S\n    former_phrase_gone: x\n    do: [newest_backup_gone: {}]\n    gates: [http_gone: {}]\n";
    let problems = load_runbook("a.yaml", yaml.as_bytes())
        .unwrap_err()
        .to_string();
    assert_eq!(lint_source("a.yaml", yaml.as_bytes()).to_string(), problems);
    let expected = [
        "a.yaml:4:13: defaults.newest_backup_gone: the kind `newest_backup_gone` was removed after Firstlight 0.9.0 (delete this line)",
        "a.yaml:9:5: phases[0].steps[0].former_phrase_gone: the key `former_phrase_gone` was removed after Firstlight 0.10.0 (delete this line)",
        "a.yaml:10:10: phases[0].steps[0].do[0].newest_backup_gone: the kind `newest_backup_gone` was removed after Firstlight 0.9.0 (delete this line)",
        "a.yaml:11:13: phases[0].steps[0].gates[0].http_gone: the kind `http_gone` was removed after Firstlight 0.9.0 (delete this line)",
    ];
    assert_eq!(problems.lines().collect::<Vec<_>>(), expected);
}

#[test]
fn a_retired_verb_opens_from_a_journal_and_is_refused_in_a_runbook() {
    let fields = serde_json::json!({ "log": "/log", "backups": "/backups", "user": "aurora" });
    let stored = |verb: &str| -> runbook::kind::Kind {
        serde_json::from_value(serde_json::json!({ "scheduler_dirs": { verb: fields } })).unwrap()
    };
    assert!(stored("readable").retired().is_none());
    let usable = stored("usable");
    assert_eq!(usable.retired().unwrap().name, "scheduler_dirs: usable");
    let again = serde_json::from_value(serde_json::to_value(&usable).unwrap());
    assert_eq!(usable, again.unwrap());
    let yaml = format!(
        "format: 1\nid: x\ntitle: X\nphases: [{{ title: P, steps: [{{ title: S, gates: [scheduler_dirs: {{ usable: {fields} }}] }}] }}]"
    );
    let refusal = runbook::load_runbook("x", yaml.as_bytes()).unwrap_err();
    assert!(refusal.to_string().contains("use `can_start`"), "{refusal}");
}
