//! Excluding a dead host: the session continues without it, and records the follow-up tasks for it.

use super::{
    cases::Scripted,
    sim::{Sim, report},
};
use crate::typed::{Typed, typed};
use runbook::{
    Mode,
    model::{HostName, Register},
};
use session::{
    ActionRequest, Availability, CheckRequest, Command, Event, Outcome, Refusal, Report, RowStatus,
    SessionLifecycle, State, UndoStatus,
};

const RUNBOOK: &str = r#"
format: 1
id: dead
title: Dead
summary: A group, its leader, and a way back.
needs:
  cluster: [quorum]
  groups: { schedulers: { vars: [http_at, log_dir], remain: "{{ cluster.quorum }}" } }
  services: [scheduler]
phases:
  - id: one
    title: One
    steps:
      - id: look
        title: Look
        why: w
        expect: e
        by_hand: b
        on: schedulers
        danger: reads
        do:
          - command: { argv: [look], reads: true }
      - id: hold
        title: Hold
        why: w
        expect: e
        by_hand: b
        on: schedulers
        danger: changes
        confirm: key
        idempotent: true
        undo: inverse
        do:
          - service: { hold: { service: scheduler, beside: "{{ host.log_dir }}", because: test } }
        on_return: "move {{ host.log_dir }} aside"
      - id: find
        title: Find
        why: w
        expect: e
        by_hand: b
        danger: reads
        gates:
          - leader: { among: schedulers, url_var: http_at }
            register: leader
      - id: change
        title: Change
        why: w
        expect: e
        by_hand: b
        on: { host: "{{ outputs.leader.name }}" }
        danger: destroys
        confirm: { type: change it }
        undo: { none: "there is none" }
        do:
          - command: { argv: [change] }
      - id: let-go
        title: Let go
        why: w
        expect: e
        by_hand: b
        on: schedulers
        danger: changes
        confirm: key
        settles: [hold]
        undo: { none: "there is none" }
        do:
          - service: { release: { service: scheduler, beside: "{{ host.log_dir }}" } }
  - id: end
    title: End
    serves: true
    steps:
      - id: runs
        title: Runs
        why: w
        expect: e
        by_hand: b
        on: schedulers
        danger: reads
        gates:
          - process: { present: scheduler }
"#;

const WHY: &str = "its disk died";

fn exclude(host: &str) -> Command {
    Command::ExcludeHost {
        host: host.into(),
        reason: WHY.to_owned(),
    }
}

fn is_dead_host(host: &HostName) -> bool {
    host.as_str() == "s3"
}

/// A world in which s3 does not answer.
fn dead() -> Scripted {
    let refused = |order: &ActionRequest| {
        is_dead_host(&order.host).then(|| Outcome::refused("s3 does not answer".to_owned()))
    };
    let unseen = |check: &CheckRequest| {
        is_dead_host(&check.host).then(|| Report::unknown("s3 does not answer"))
    };
    Scripted {
        attempt: Some(refused),
        check: Some(unseen),
        ..Scripted::default()
    }
}

fn begun(world: Scripted) -> Sim<Scripted> {
    let mut sim = Sim::new(RUNBOOK, Mode::Recovery, world);
    sim.begin();
    sim.settle(100);
    sim
}

fn status(state: &State, step: &str, host: &str) -> RowStatus {
    state
        .step(&step.into())
        .unwrap()
        .row(&host.into())
        .unwrap()
        .status
        .clone()
}

fn follow_ups(state: &State) -> Vec<String> {
    state
        .follow_ups()
        .into_iter()
        .flat_map(|end| end.tasks)
        .collect()
}

#[test]
fn the_session_ends_without_an_excluded_host_and_reports_it() {
    let mut sim = begun(dead());
    assert!(matches!(
        status(&sim.state, "look", "s3"),
        RowStatus::Stopped { .. }
    ));
    assert_eq!(
        sim.send(&Command::ExcludeHost {
            host: "s3".into(),
            reason: " ".to_owned()
        }),
        Err(Refusal::NoReason)
    );
    sim.send(&exclude("s3")).unwrap();
    assert_eq!(
        status(&sim.state, "look", "s3"),
        RowStatus::Excluded {
            reason: WHY.to_owned()
        }
    );
    assert_eq!(
        follow_ups(&sim.state),
        Vec::<String>::new(),
        "nothing was done without it"
    );
    for _ in 0..3 {
        sim.run().unwrap();
        sim.settle(100);
    }
    let SessionLifecycle::Ended { outcome, .. } = &sim.state.lifecycle else {
        panic!("{:?}", sim.state.lifecycle)
    };
    assert!(
        outcome.contains(WHY) && outcome.contains("s3 must be repaired"),
        "{outcome}"
    );
    assert_eq!(
        sim.state.cluster_health().unwrap().availability,
        Availability::Up
    );
    assert_eq!(
        follow_ups(&sim.state),
        ["move /var/lib/aurora/scheduler/db aside"]
    );
    // The host can be marked as repaired after the end, but only once.
    let seen_to = Command::MarkRepaired {
        host: "s3".into(),
        how: "moved, and started".to_owned(),
    };
    sim.send(&seen_to).unwrap();
    assert_eq!(follow_ups(&sim.state), Vec::<String>::new());
    let SessionLifecycle::Ended { outcome, .. } = &sim.state.lifecycle else {
        panic!("{:?}", sim.state.lifecycle)
    };
    assert!(
        outcome.contains(WHY) && !outcome.contains("must be repaired"),
        "{outcome}"
    );
    assert!(sim.send(&seen_to).is_err());
    assert_eq!(sim.replay().excluded_hosts, sim.state.excluded_hosts);
}

#[test]
fn a_destructive_step_warns_about_an_excluded_host() {
    let mut sim = begun(dead());
    let said = |state: &State| {
        ["hold", "change"]
            .map(|id| state.absent_hosts_warning(state.phase_and_step(&id.into()).unwrap().1))
    };
    assert_eq!(said(&sim.state), [None, None]);
    sim.send(&exclude("s3")).unwrap();
    let [None, Some(away)] = said(&sim.state) else {
        panic!("{:?}", said(&sim.state))
    };
    assert!(away.starts_with("s3 is excluded, and may have"), "{away}");
}

#[test]
fn actions_get_the_list_of_excluded_hosts() {
    let mut sim = begun(dead());
    sim.send(&exclude("s3")).unwrap();
    sim.run().unwrap();
    let told = sim.pending.iter().filter_map(|effect| match effect {
        session::Effect::Attempt(order) => Some(&order.earlier_outputs.excluded_hosts),
        _ => None,
    });
    let told: Vec<_> = told
        .map(|hosts| hosts.get(&HostName::from("s3")).cloned())
        .collect();
    assert_eq!(told, [Some(WHY.into()), Some(WHY.into())]);
}

#[test]
fn exclusion_is_refused_if_too_few_hosts_would_remain() {
    let mut sim = begun(dead());
    sim.send(&exclude("s3")).unwrap();
    let Err(Refusal::NotYet(why)) = sim.send(&exclude("s2")) else {
        panic!()
    };
    assert_eq!(
        why,
        "without s2, 1 of 3 schedulers would remain (s3 already excluded), but 2 are needed: bring a host back first"
    );
    assert!(matches!(sim.send(&exclude("s3")), Err(Refusal::NotYet(why)) if why.contains(WHY)));
    assert!(
        matches!(sim.send(&exclude("s9")), Err(Refusal::NotYet(why)) if why.contains("no host s9"))
    );
    // If a runbook does not say how many hosts must remain, none can be excluded.
    let silent = RUNBOOK.replace(", remain: \"{{ cluster.quorum }}\"", "");
    let mut sim = Sim::new(&silent, Mode::Recovery, dead());
    sim.begin();
    sim.settle(100);
    assert!(
        matches!(sim.send(&exclude("s3")), Err(Refusal::NotYet(why)) if why.contains("does not say how many"))
    );
}

#[test]
fn abandon_skips_an_excluded_host_and_lists_its_changes() {
    let mut sim = begun(Scripted::default());
    sim.run().unwrap();
    sim.settle(100);
    let held = |state: &State| {
        state
            .open_changes()
            .map(|entry| entry.host.0.clone())
            .collect::<Vec<_>>()
    };
    assert_eq!(held(&sim.state), ["s3", "s2", "s1"]);
    let mut sim = sim.fork(dead());
    sim.send(&exclude("s3")).unwrap();
    assert_eq!(held(&sim.state), ["s2", "s1"]);
    sim.send(&Command::Abandon {
        reason: "not today".to_owned(),
    })
    .unwrap();
    sim.settle(100);
    sim.run().unwrap();
    sim.settle(100);
    assert!(sim.state.is_over(), "{:?}", sim.current());
    assert_eq!(held(&sim.state), Vec::<String>::new());
    assert!(sim.done.iter().all(|(_, host, _)| !is_dead_host(host)));
    let ends = follow_ups(&sim.state);
    assert!(
        matches!(ends.as_slice(), [only] if only.contains("undo “")),
        "{ends:?}"
    );
    sim.send(&Command::MarkRepaired {
        host: "s3".into(),
        how: "released by hand".to_owned(),
    })
    .unwrap();
    assert!(
        sim.state
            .undo
            .iter()
            .all(|entry| entry.status != UndoStatus::Open)
    );
}

#[test]
fn a_step_settles_no_change_on_an_excluded_host() {
    let mut sim = begun(Scripted::default());
    sim.run().unwrap();
    sim.settle(100);
    let mut sim = sim.fork(dead());
    sim.send(&exclude("s3")).unwrap();
    for _ in 0..2 {
        sim.run().unwrap();
        sim.settle(100);
    }
    let open = |host: &str| {
        let mut own = sim
            .state
            .undo
            .iter()
            .filter(|entry| entry.host.as_str() == host);
        own.any(|entry| entry.status == UndoStatus::Open)
    };
    assert!(sim.state.is_over() && open("s3") && !open("s1"));
    assert!(
        follow_ups(&sim.state)[0].contains("undo “"),
        "{:?}",
        follow_ups(&sim.state)
    );
}

#[test]
fn a_new_leader_is_found_if_the_old_one_is_excluded() {
    let leads = |check: &CheckRequest| {
        let out = !check.earlier_outputs.excluded_hosts.is_empty();
        let name = if out { "s1" } else { "s3" };
        let outputs = serde_json::json!({ "name": name, "url": "http://127.0.0.1:8081" });
        matches!(typed(&check.kind), Typed::Leader(_))
            .then(|| report(&check.kind, "local").with_outputs(outputs))
    };
    let lost = |order: &ActionRequest| {
        let lost = is_dead_host(&order.host)
            && matches!(typed(&order.kind), Typed::Command(_))
            && order.step.as_str() == "change";
        lost.then(|| Outcome::InDoubt {
            why: "the line was lost".to_owned(),
        })
    };
    let mut sim = begun(Scripted {
        attempt: Some(lost),
        check: Some(leads),
        ..Scripted::default()
    });
    for _ in 0..2 {
        sim.run().unwrap();
        sim.settle(100);
    }
    assert!(matches!(
        status(&sim.state, "change", "s3"),
        RowStatus::InDoubt { .. }
    ));
    sim.send(&exclude("s3")).unwrap();
    sim.settle(100);
    assert_eq!(sim.current().as_deref(), Some("change"));
    assert_eq!(
        sim.state.outputs[&Register::from("leader")][&HostName::from("local")]["name"],
        "s1"
    );
    sim.run().unwrap();
    sim.settle(100);
    assert!(matches!(
        status(&sim.state, "change", "s1"),
        RowStatus::Done { .. }
    ));
    assert!(
        follow_ups(&sim.state)
            .iter()
            .any(|todo| todo.starts_with("check whether this has happened")),
        "{:?}",
        follow_ups(&sim.state)
    );
}

#[test]
fn a_host_can_be_included_again_until_it_misses_a_change() {
    let again = || Command::IncludeHost {
        host: "s3".into(),
        reason: "it answers again".to_owned(),
    };
    let mut sim = begun(dead());
    assert!(sim.send(&again()).is_err());
    sim.send(&exclude("s3")).unwrap();
    assert_eq!(sim.current().as_deref(), Some("hold"));
    // The other hosts were only read, so the session goes back to that step.
    let mut well = sim.fork(Scripted::default());
    well.send(&again()).unwrap();
    well.settle(100);
    assert!(matches!(
        status(&well.state, "look", "s3"),
        RowStatus::Done { .. }
    ));
    assert_eq!(well.replay().excluded_hosts, Vec::new());
    // After a change without the host, it stays excluded.
    sim.run().unwrap();
    sim.settle(100);
    assert!(
        matches!(sim.send(&again()), Err(Refusal::NotYet(why)) if why.contains("stays excluded"))
    );
}

#[test]
fn a_host_cannot_be_excluded_while_an_action_runs_on_it() {
    let mut sim = Sim::new(RUNBOOK, Mode::Recovery, Scripted::default());
    sim.begin();
    assert!(
        matches!(sim.send(&exclude("s3")), Err(Refusal::NotYet(why)) if why.contains("an action is running on s3"))
    );
    sim.settle(100);
    sim.send(&exclude("s3")).unwrap();
}

/// A world in which s3 answers again, and its service runs with unchecked data.
fn back() -> Scripted {
    let runs = |check: &CheckRequest| {
        let asked = matches!(typed(&check.kind), Typed::Process(_)) && is_dead_host(&check.host);
        asked.then(|| Report::fails("scheduler is process 4711"))
    };
    Scripted {
        check: Some(runs),
        ..Scripted::default()
    }
}

#[test]
fn an_excluded_host_that_runs_again_blocks_changes() {
    let mut sim = begun(dead());
    sim.send(&exclude("s3")).unwrap();
    for _ in 0..2 {
        sim.run().unwrap();
        sim.settle(100);
    }
    assert_eq!(sim.current().as_deref(), Some("let-go"));
    let seen = |sim: &mut Sim<Scripted>| (0..10).for_each(|_| assert!(sim.run_one_effect()));
    let mut sim = sim.fork(back());
    seen(&mut sim);
    assert!(
        sim.state
            .running_excluded_host()
            .is_some_and(|one| is_dead_host(&one.host)),
        "{:?}",
        sim.state.excluded_hosts
    );
    let Err(Refusal::NotYet(why)) = sim.run() else {
        panic!("it goes on")
    };
    assert!(
        why.contains("s3 is back: it was excluded") && why.contains("process 4711"),
        "{why}"
    );
    assert!(
        why.contains("Else stop it now, and the session continues within half a minute: stop"),
        "{why}"
    );
    assert_eq!(sim.replay().excluded_hosts, sim.state.excluded_hosts);
    // If someone stops the service, the session notices that by itself.
    let mut stopped = sim.fork(Scripted::default());
    seen(&mut stopped);
    stopped.run().unwrap();
    // Or the host is repaired, and may run.
    let seen_to = Command::MarkRepaired {
        host: "s3".into(),
        how: "log moved aside, started".to_owned(),
    };
    sim.send(&seen_to).unwrap();
    sim.run().unwrap();
    // It cannot be marked as repaired before the others have new data, because its log may be the good one.
    let mut early = begun(dead());
    early.send(&exclude("s3")).unwrap();
    early.run().unwrap();
    early.settle(100);
    let mut early = early.fork(back());
    seen(&mut early);
    let Err(Refusal::NotYet(why)) = early.send(&seen_to) else {
        panic!("it is taken")
    };
    assert!(why.contains("data that nobody has checked"), "{why}");
}

#[test]
fn an_answer_can_include_hosts_that_are_back() {
    let asks = "        inputs:\n          - { id: now, title: What now?, type: choice, choices: [{ choice: look again, takes_in: true, when: { not: { text: \"{{ session.back }}\", is: [none] } } }, go on] }\n";
    let runbook = RUNBOOK.replace("      - id: hold\n", &format!(
        "      - id: decide\n        title: Decide\n        why: w\n        expect: e\n        by_hand: b\n        danger: reads\n        confirm: key\n{asks}      - id: hold\n"
    ));
    let mut sim = Sim::new(&runbook, Mode::Recovery, dead());
    sim.begin();
    sim.settle(100);
    sim.send(&exclude("s3")).unwrap();
    for _ in 0..5 {
        sim.run_one_effect();
    }
    assert!(
        sim.answer_input("now", "look again").is_err(),
        "it does not answer yet"
    );
    // Its scheduler runs again, as the others do: nothing was changed yet.
    let mut sim = sim.fork(back());
    for _ in 0..5 {
        sim.run_one_effect();
    }
    sim.answer_input("now", "look again").unwrap();
    sim.run().unwrap();
    sim.settle(100);
    assert_eq!(
        (sim.state.excluded_hosts.len(), sim.current().as_deref()),
        (0, Some("decide"))
    );
    assert!(matches!(
        status(&sim.state, "look", "s3"),
        RowStatus::Done { .. }
    ));
    assert!(
        !sim.state.answers.contains_key(&"now".into()),
        "it is asked anew"
    );
}

/// If a start is blocked again, it must be unblocked again, even on a host where that was already done.
#[test]
fn reopening_a_step_reopens_the_step_that_settles_it() {
    let refused = |order: &ActionRequest| {
        let refused = is_dead_host(&order.host) && order.step.as_str() == "let-go";
        refused.then(|| Outcome::refused("not yet".to_owned()))
    };
    let mut sim = begun(Scripted {
        attempt: Some(refused),
        ..Scripted::default()
    });
    for _ in 0..3 {
        sim.run().unwrap();
        sim.settle(100);
    }
    assert!(matches!(
        status(&sim.state, "let-go", "s2"),
        RowStatus::Done { .. }
    ));
    let again = Event::StepReopened {
        step: "hold".into(),
        why: "it is gone".to_owned(),
        hosts: vec!["s2".into()],
    };
    sim.state.apply(sim.now, &again).unwrap();
    assert_eq!(status(&sim.state, "let-go", "s2"), RowStatus::Waiting);
    assert!(matches!(
        status(&sim.state, "let-go", "s1"),
        RowStatus::Done { .. }
    ));
}

#[test]
fn a_step_on_another_host_does_not_settle_the_block_of_an_excluded_one() {
    let runbook = RUNBOOK.replace(
        "danger: destroys",
        "danger: destroys\n        settles: [hold]",
    );
    let mut sim = Sim::new(&runbook, Mode::Recovery, Scripted::default());
    sim.begin();
    sim.settle(100);
    sim.run().unwrap();
    sim.settle(100);
    let mut sim = sim.fork(dead());
    sim.send(&exclude("s3")).unwrap();
    sim.run().unwrap();
    sim.settle(100);
    assert_eq!(sim.state.open_change_count(), 0);
    assert!(follow_ups(&sim.state)[0].contains("undo “"));
}

#[test]
fn only_in_a_practice_a_colleague_switches_a_host_on() {
    for is_practice in [false, true] {
        let inventory = super::sim::INVENTORY
            .replace(
                "name: west",
                &format!("name: west\n  practice: {is_practice}"),
            )
            .replacen(
                "      http_at:",
                "      switch_on: power\n      http_at:",
                1,
            );
        let mut sim = Sim::over(&inventory, RUNBOOK, Mode::Recovery, dead());
        sim.begin();
        sim.settle(100);
        sim.send(&exclude("s3")).unwrap();
        let mut ask = |host: &str| {
            sim.send(&Command::AskColleague { host: host.into() })
                .is_ok()
        };
        assert_eq!([ask("s2"), ask("s3")], [false, is_practice]);
        assert_eq!(sim.state.side_actions.len(), usize::from(is_practice));
    }
}

#[test]
fn a_block_that_was_tried_again_counts_once() {
    let mut sim = begun(Scripted::default()).fork(Scripted {
        attempt: Some(|order| {
            (order.host.as_str() == "s3").then(|| Outcome::failed("the disk is full".to_owned()))
        }),
        ..Scripted::default()
    });
    sim.run().unwrap();
    sim.settle(100);
    let failed = sim
        .state
        .undo
        .iter()
        .find(|entry| entry.has_failed)
        .unwrap();
    let task = failed.instruction("to undo it", &sim.state);
    assert!(
        task.contains("has left it:\n") && !task.contains('#'),
        "{task}"
    );
    let mut sim = sim.fork(Scripted::default());
    sim.send(&Command::Retry {
        step: "hold".into(),
        host: "s3".into(),
    })
    .unwrap();
    sim.settle(100);
    assert_eq!(
        (sim.state.undo.len(), sim.state.open_change_count()),
        (4, 3)
    );
}

#[test]
fn the_missed_changes_are_known_without_instructions_for_the_return() {
    let silent = RUNBOOK.replace("on_return: \"move {{ host.log_dir }} aside\"", "");
    let mut sim = Sim::new(&silent, Mode::Recovery, super::sim::Healthy);
    sim.begin();
    sim.settle(20);
    let host = HostName::from("s3");
    sim.send(&Command::ExcludeHost {
        host: host.clone(),
        reason: "no power".to_owned(),
    })
    .unwrap();
    assert_eq!(sim.state.missed_changes(&host), [""; 0]);
    sim.run().unwrap();
    sim.settle(20);
    assert_eq!(sim.state.follow_ups(), []);
    assert_eq!(sim.state.missed_changes(&host), ["Hold"]);
}
