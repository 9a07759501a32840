//! Tests that the answers, and everything that cannot be undone, are always visible at 80 columns and 24 rows.

use std::{collections::BTreeMap, sync::Arc};

use crossterm::event::KeyCode;
use serde_json::{Value, json};

use super::fixture::{Fixture, opened};
use crate::content::messages;
use engine::{LeaderDisplay, LeaderPhase};
use runbook::{Mode, model::LOCAL};
use session::{
    CloseReason, RecordedAnswer, RowStatus, SessionLifecycle, State, StepRow, StepStatus,
};

const HOSTS: [&str; 3] = ["s1", "s2", "s3"];

/// The restore runbook at a step that waits for an answer, with these outputs of earlier steps.
fn at(step: &str, found: &[(&str, &str, Value)]) -> Fixture {
    let mut fixture = Fixture::recovery();
    let mut opened = opened(Mode::Recovery, false);
    opened.runbook = runbook::shipped::RUNBOOKS[0].yaml().to_owned();
    let mut state =
        State::open(opened, fixture.now).unwrap_or_else(|problems| panic!("{problems}"));
    state.lifecycle = SessionLifecycle::Running;
    let place = state.position(&step.into()).unwrap();
    for (at, step_state) in state.steps.iter_mut().enumerate().take(place + 1) {
        let step_state = Arc::make_mut(step_state);
        step_state.status = if at == place {
            StepStatus::Ready
        } else {
            StepStatus::Closed(CloseReason::Done)
        };
        step_state.ready_at = Some(fixture.now);
        if step_state.id.as_str() == "early-backups" {
            step_state.rows = HOSTS
                .map(|host| row(host, &format!("48 backups, 47 fit, the newest {host} old")))
                .into();
        }
    }
    let outputs = Arc::make_mut(&mut state.outputs);
    for (register, host, value) in found {
        let hosts: &mut Arc<BTreeMap<_, _>> = outputs.entry((*register).into()).or_default();
        Arc::make_mut(hosts).insert((*host).into(), value.clone());
    }
    fixture.state = state;
    // The leader display also needs a row.
    let (words, since) = ("s1 leads, advertised".to_owned(), fixture.now);
    let beside = Some("44 tasks run, s3 DOWN".to_owned());
    let (tone, confirmed) = (LeaderPhase::Leading, since);
    fixture.leader = Some(LeaderDisplay {
        description: words,
        phase: tone,
        since,
        began_earlier: false,
        last_checked: confirmed,
        host: None,
        last_leader: None,
        elections: 0,
        running_members: beside.map(|description| engine::RunningMembers {
            has_failed: description.contains("DOWN"),
            open_ports: HOSTS.map(|host| (host.to_owned(), host != "s3")).into(),
            description,
        }),
    });
    fixture
}

fn row(host: &str, report: &str) -> StepRow {
    StepRow {
        report: Some(report.to_owned()),
        ..StepRow::new(host.into())
    }
}

#[track_caller]
fn shows(fixture: &mut Fixture, expected: &[&str]) {
    for words in expected {
        fixture.assert_shows(words);
    }
}

#[test]
fn the_diagnosis_and_all_its_answers_are_visible() {
    let verdict = json!({
        "decision": "reinitialize", "diagnosis": "The replicated log is lost",
        "because": "none of 3 replicas is good, and a quorum of 2 is needed",
        "seen": "unusual messages, damaged replicas. Unknown: changing leaders",
        "way": "restore", "way_back": "from a backup; kills what was started since", "elsewhere": "",
        "replicas": HOSTS.map(|host| json!({ "host": host, "log": "damaged", "holds": "nothing", "fit": "no" })),
    });
    let warning = "The newest usable backup is 9h 2m old, past your limit of 2h. Look for a newer one before you restore.";
    let plan = |choice| json!({ "choice": choice, "means": "kills 3 tasks", "cells": [], "advised": choice == "restore" });
    let [other, end] =
        ["another backup", "do not restore"].map(|choice| json!({ "choice": choice }));
    let options = json!({ "plans": [plan("restore"), plan("adopt"), plan("backup"), other, end] });
    let mut fixture = at(
        "decide",
        &[
            ("verdict", LOCAL, verdict),
            ("plans", LOCAL, json!({ "warning": warning })),
            ("options", LOCAL, options),
        ],
    );
    shows(
        &mut fixture,
        &[
            "The replicated log is lost",
            "past your limit of 2h",
            "s3 DOWN",
        ],
    );
    shows(
        &mut fixture,
        &[
            "1 restore",
            "(recommended)",
            "5 end without changes",
            "6 correct the diagnosis",
        ],
    );
}

#[test]
fn a_list_of_144_backups_starts_at_the_newest_and_scrolls() {
    let backup = |host: &str, hour: usize| {
        json!({
            "host": host, "name": format!("scheduler-backup-2026-12-{:02}-{:02}-00", 20 + hour / 24, hour % 24),
            "path": format!("/backups/{host}/{hour}"), "age": format!("{hour}h 12m"), "tasks": 1_412, "fit": "yes",
            "impact": "kills 6+1, starts 5", "changes": "3 jobs more, 120 tasks more, since the one before",
            "rank": hour,
        })
    };
    let found = HOSTS.map(|host| {
        let backups: Vec<Value> = (0..48).map(|hour| backup(host, hour)).collect();
        ("found", host, json!({ "backups": backups }))
    });
    let mut fixture = at("choose-backup", &found);
    fixture.changed();
    fixture.enter();
    fixture.assert_shows("no answer is recommended");
    fixture.char('1');
    shows(
        &mut fixture,
        &[
            "The cluster goes back to the moment of a backup",
            "▸ 1 ",
            "of 144",
            "since the one before",
        ],
    );
    // Every backup can be reached, and the selection stays visible.
    (0..40).for_each(|_| fixture.key(KeyCode::PageDown));
    shows(&mut fixture, &["The cluster goes back", "▸ 144", "47h 12m"]);
    (0..40).for_each(|_| fixture.key(KeyCode::PageUp));
    shows(&mut fixture, &["▸ 1 "]);
    fixture.enter();
    let screen = fixture.screen();
    assert!(!screen.contains(messages::MORE_BELOW), "{screen}");
    let chosen = fixture.state.answers.get(&"backup".into());
    assert!(
        matches!(chosen, Some(RecordedAnswer::Picked { value, .. }) if value == "/backups/s1/0"),
        "{chosen:?}"
    );
}

#[test]
fn the_checklist_gives_way_before_a_loss_of_the_commit_is_cut() {
    const ROWS: [&str; 8] = [
        "restores", "guesses", "kills", "loses", "orphans", "resumes", "pauses", "tell",
    ];
    for (words, has_checklist) in [(2, true), (18, false)] {
        let text = |row| {
            format!(
                "{}end-of-{row}",
                "word ".repeat(if row == "tell" { 0 } else { words })
            )
        };
        let rows: Value = ROWS.map(|row| (row, text(row))).into_iter().collect();
        let doomed =
            json!({ "kills": 120, "total": "134 tasks", "orphans_text": "", "rows": rows });
        let mut fixture = at("commit", &[("doomed", LOCAL, doomed)]);
        for row in ROWS {
            fixture.assert_shows(&text(row));
        }
        shows(
            &mut fixture,
            &[
                "there is no undo",
                "[Enter] tick the box",
                "type to confirm: overwrite west and kill 134 tasks",
            ],
        );
        assert_eq!(fixture.screen().contains("▸ Commit it"), has_checklist);
    }
}

#[test]
fn the_last_page_names_the_copies_of_damaged_logs() {
    let last = HOSTS.map(|host| {
        (
            "last",
            host,
            json!({ "start_loses": "yes", "status": "VOTING" }),
        )
    });
    let mut fixture = at("start-normal", &last);
    let (now, state) = (fixture.now, &mut fixture.state);
    let place = state.position(&"copy-damaged-logs".into()).unwrap();
    Arc::make_mut(&mut state.steps[place]).rows = HOSTS
        .map(|host| StepRow {
            status: RowStatus::Done { at: now },
            has_acted: true,
            ..row(host, "copied")
        })
        .into();
    let (outcome, why) = ("completed".to_owned(), None);
    state.lifecycle = SessionLifecycle::Ended {
        outcome,
        at: now,
        why,
    };
    let copies = session::backup_copies(state);
    assert_eq!(copies.len(), HOSTS.len());
    for (_, path) in copies {
        assert!(path.contains("/db.copy-"), "{path}");
    }
    fixture.size = (80, 60);
    shows(&mut fixture, &["copied   /"]);
}

#[test]
fn the_table_of_hosts_never_contradicts_the_status_line() {
    let mut fixture = at("stop-schedulers", &[]);
    fixture.size = (80, 40);
    for (host, runs) in HOSTS.into_iter().zip([true, false, true]) {
        let facts = session::HostFacts {
            answers: Some(true),
            runs: Some(runs),
            ..session::HostFacts::default()
        };
        let host = host.into();
        let sighting = session::Sighting::Host { host, facts };
        fixture.state.glimpse(&sighting, fixture.now);
    }
    shows(
        &mut fixture,
        &[
            "s3 DOWN",
            "s1  runs",
            "s2  port open",
            "s3  runs, port DOWN",
        ],
    );
}

fn at_plans() -> Fixture {
    let plan = |choice, kills: &str, details| {
        json!({
            "choice": choice, "means": format!("kills {kills} tasks; loses quotas"), "details": details,
            "cells": [kills, "loses quotas"], "advised": choice == "restore",
        })
    };
    let plans = [
        plan("restore", "31", "kills www/prod/web"),
        plan("adopt", "17", "adopts www/prod/shop"),
    ];
    at("decide", &[("options", LOCAL, json!({ "plans": plans }))])
}

#[test]
fn plans_keep_their_losses_at_every_width_and_the_pane_follows_them() {
    let mut fixture = at_plans();
    for width in (40..=200).step_by(10) {
        fixture.size = (width, 40);
        let screen = fixture.screen();
        assert!(
            screen.contains(" 31") && screen.matches("quotas").count() == 2,
            "{screen}"
        );
        assert_eq!(
            screen.contains("kills  other costs"),
            width >= 50,
            "{screen}"
        );
    }
    fixture.changed();
    fixture.assert_shows("kills www/prod/web");
    fixture.char('2');
    fixture.assert_shows("adopts www/prod/shop");
}
