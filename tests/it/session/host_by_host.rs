//! A group of steps finishes on one host before the next begins.

use serde_json::json;

use super::sim::{Sim, World};
use driver::headless::{AnswersDriver, DriverMove, load_answers, validate_answers};
use runbook::{Mode, kind::Command as Program, lint::lint_source};
use session::{ActionRequest, CheckRequest, Command, Outcome, Report};

const RUNBOOK: &str = r#"
format: 1
id: roll
title: Roll
needs: { groups: { schedulers: { remain: '2' } } }
phases:
  - title: Restart
    steps:
      - { id: look, title: Look, on: schedulers, do: [{ command: { argv: [look], reads: true, capture: text }, register: age }] }
      - on: schedulers
        order: one_at_a_time
        when: { text: "{{ outputs.age.text }}", is: old }
        steps:
          - id: drain
            title: Drain it
            why: "{{ host.name }} must be idle."
            danger: changes
            confirm: { type: "drain {{ host.name }}" }
            idempotent: true
            do: [command: { argv: [drain] }]
            undo: [command: { argv: [fill] }]
            gates: [command: { argv: [idle], reads: true }]
            on_return: restart {{ host.name }}
          - { id: ask, title: Ask, inputs: [{ id: load, title: Which load?, type: text }] }
          - id: back
            title: Put it back
            danger: changes
            confirm: key
            idempotent: true
            do: [command: { argv: [back, "{{ inputs.load }}"] }]
            undo: { unneeded: it serves }
            gates: [command: { argv: [serves], reads: true }]
            settles: [drain]
"#;
const ANSWERS: &str = "{ format: 1, runbook: roll, mode: recovery, plan: practice, run: { only: [ask, back] }, \
    type: { drain@s1: drain s1, drain@s2: drain s2, drain@s3: drain s3 }, inputs: { load: full, load@s3: half }, MORE }";

#[derive(Default)]
struct Hosts {
    changes: Vec<String>,
    new: &'static str,
    fails: &'static str,
    /// The host whose checks fail.
    down: &'static str,
    leader: &'static str,
}

impl World for Hosts {
    fn attempt(&mut self, request: &ActionRequest) -> Outcome {
        let (host, program) = (
            request.host.as_str(),
            request.kind.get::<Program>().unwrap(),
        );
        let line = format!(
            "{host} {}",
            program.all_texts().collect::<Vec<_>>().join(" ")
        );
        if line == self.fails {
            return Outcome::failed("it broke");
        }
        self.changes.extend((!program.reads).then_some(line));
        let age = match host {
            "local" => self.leader,
            _ if host == self.new => "new",
            _ => "old",
        };
        Outcome::Done(Report::passes("done").with_outputs(json!({ "text": age })))
    }

    fn check(&mut self, request: &CheckRequest) -> Report {
        if request.host.as_str() == self.down {
            return Report::fails("it is down");
        }
        Report::passes("fine")
    }
}

/// Runs as far as the answers go, and returns all changes so far.
fn drive(sim: &mut Sim<Hosts>, more: &str) -> String {
    let answers = load_answers("answers", ANSWERS.replace("MORE", more).as_bytes()).unwrap();
    assert_eq!(validate_answers(&sim.state, &answers).certain, [""; 0]);
    let mut driver = AnswersDriver::new(&answers, &sim.state);
    for _ in 0..500 {
        match driver.next_move(&sim.state, sim.now) {
            DriverMove::Send(command) | DriverMove::SendAfter(_, command) => {
                sim.send(&command).unwrap();
            }
            DriverMove::End(..) => return sim.world.changes.join(", "),
            DriverMove::Wait => drop(sim.run_one_effect()),
        }
    }
    panic!("it does not end, at {:?}", sim.current())
}

fn session(hosts: Hosts) -> Sim<Hosts> {
    Sim::new(RUNBOOK, Mode::Recovery, hosts)
}

#[test]
fn each_host_has_its_own_turn_condition_and_answer() {
    assert!(!lint_source("roll.yaml", RUNBOOK.as_bytes()).has_errors());
    let mut sim = session(Hosts {
        new: "s2",
        ..Hosts::default()
    });
    assert_eq!(
        drive(&mut sim, ""),
        "s1 drain, s1 back full, s3 drain, s3 back half"
    );
    assert!(sim.state.is_over() && sim.state.open_changes().next().is_none());
    let checklist = ui::checklist_text(&sim.replay(), sim.now);
    assert!(
        checklist.contains("3 of 3: s3") && checklist.contains("Drain it (s3, 3 of 3): done"),
        "{checklist}"
    );
}

#[test]
fn the_order_can_be_quoted_as_in_json() {
    let quoted = RUNBOOK.replace("one_at_a_time", "\"one_at_a_time\"");
    assert!(!lint_source("roll.yaml", quoted.as_bytes()).has_errors());
}

#[test]
fn a_failure_stops_at_its_host_and_a_resume_goes_on_there() {
    let mut sim = session(Hosts {
        fails: "s2 back full",
        ..Hosts::default()
    });
    assert_eq!(drive(&mut sim, ""), "s1 drain, s1 back full, s2 drain");
    let opened = session(Hosts::default()).state;
    let mut sim = sim.resumed_after_crash(&opened, sim.events.len(), Hosts::default());
    assert_eq!(drive(&mut sim, ""), "s2 back full, s3 drain, s3 back half");
}

#[test]
fn an_abort_undoes_only_the_open_turn() {
    let mut sim = session(Hosts::default());
    assert_eq!(
        drive(&mut sim, "abort_after: ask@s2"),
        "s1 drain, s1 back full, s2 drain, s2 fill"
    );
    let mut sim = session(Hosts::default());
    assert!(drive(&mut sim, "abort_after: drain").ends_with("s3 drain, s3 fill"));
}

#[test]
fn an_excluded_host_has_no_turn_and_needs_its_repair() {
    let mut sim = session(Hosts::default());
    assert_eq!(
        drive(&mut sim, "leave_out: { s2: dead }"),
        "s1 drain, s1 back full, s3 drain, s3 back half"
    );
    assert_eq!(sim.state.follow_ups()[0].tasks, ["restart s2"]);

    let mut sim = session(Hosts {
        fails: "s1 drain",
        ..Hosts::default()
    });
    assert_eq!(drive(&mut sim, ""), "");
    let (host, reason) = ("s1".into(), "it is broken".to_owned());
    sim.send(&Command::ExcludeHost { host, reason }).unwrap();
    assert_eq!(sim.current().unwrap(), "drain@s2");
    assert_eq!(
        drive(&mut sim, ""),
        "s2 drain, s2 back full, s3 drain, s3 back half"
    );
}

#[test]
fn what_cannot_go_host_by_host_is_refused() {
    let after = "      - { title: Tell, by_hand: 'echo {{ inputs.load }}' }\n";
    for (runbook, problem) in [
        (
            RUNBOOK.replace("- on: schedulers\n        order", "- order"),
            "write `on: GROUP`",
        ),
        (
            RUNBOOK.replace("title: Ask,", "title: Ask, on: others,"),
            "already says where it runs",
        ),
        (
            RUNBOOK.replace("type: text", "type: secret"),
            "a step before the group",
        ),
        (
            RUNBOOK.replace("settles: [drain]", "settles: [look]"),
            "outside of this group",
        ),
        (RUNBOOK.to_owned() + after, "only its group can use it"),
    ] {
        let found = lint_source("roll.yaml", runbook.as_bytes()).to_string();
        assert!(found.contains(problem), "{problem}: {found}");
    }
}

#[test]
fn an_excluded_host_is_no_answer_if_a_step_has_to_run_on_it() {
    let runbook = "{ format: 1, id: one, title: One, needs: { groups: { schedulers: { remain: '2' } } }, phases: [{ title: One, steps: [
      { title: Choose, inputs: [{ id: first, title: Which?, type: host, group: schedulers, default: s3 }, { id: dead, title: Which is dead?, type: host, group: schedulers }] },
      { title: Promote, on: { host: '{{ inputs.first }}' } } ] }] }";
    let mut sim = Sim::new(runbook, Mode::Recovery, Hosts::default());
    sim.begin();
    let (host, reason) = ("s3".into(), "it is dead".to_owned());
    sim.send(&Command::ExcludeHost { host, reason }).unwrap();
    sim.answer_input("dead", "s3").unwrap();
    for refusal in [sim.answer_input("first", "s3"), sim.run()] {
        assert!(
            refusal
                .unwrap_err()
                .to_string()
                .contains("“Promote” would have to run there")
        );
    }
    let (_, input) = sim.state.runbook().input(&"first".into()).unwrap();
    assert_eq!(ui::offers(&sim.state, input)[2].label, "s3 (excluded)");
    sim.answer_input("first", "s1").unwrap();
    sim.run().unwrap();
}

/// With a check of all hosts before the group, and the leader last.
fn careful_session(leader: &'static str) -> Sim<Hosts> {
    let before = "      - { title: Up, on: schedulers, danger: reads, gates: [{ command: { argv: [up], reads: true }, within: 2s }] }
      - { title: Find, do: [{ command: { argv: [leader], reads: true, capture: text }, register: leader }] }
      - on: schedulers
        last: '{{ outputs.leader.text }}'
";
    let runbook = RUNBOOK.replace("      - on: schedulers\n", before);
    assert!(!lint_source("roll.yaml", runbook.as_bytes()).has_errors());
    Sim::new(
        &runbook,
        Mode::Recovery,
        Hosts {
            leader,
            ..Hosts::default()
        },
    )
}

#[test]
fn a_value_of_the_run_names_the_last_host() {
    let mut sim = careful_session("s1.example.com");
    assert_eq!(
        drive(&mut sim, "abort_after: back"),
        "s2 drain, s2 back full, s3 drain, s3 back half, s1 drain, s1 back full"
    );
    assert_eq!(
        sim.replay().step_title(&"back@s1".into()),
        "Put it back (s1, 3 of 3)"
    );

    let mut sim = careful_session("nobody");
    sim.begin();
    sim.settle(50);
    let step = &sim.state.current_step().unwrap().id;
    let reasons = session::block_reasons(&sim.state, step, sim.now);
    assert!(
        reasons[0].1.contains("“nobody” is not one of s1, s2, s3"),
        "{reasons:?}"
    );
}

/// Confirms the steps as a person, after a pause, up to this one.
fn confirm_until(sim: &mut Sim<Hosts>, step: &str) {
    for _ in 0..20 {
        sim.settle(50);
        let current = sim.current().unwrap();
        if current == step {
            return;
        }
        if let Some(host) = current.strip_prefix("ask@") {
            sim.answer_input(&format!("load@{host}"), "full").unwrap();
        }
        sim.now.mono_ms += 1;
        sim.now.utc_ms += 1;
        sim.run().unwrap();
    }
    panic!("it never comes to {step}");
}

#[test]
fn a_turn_waits_while_another_host_fails_its_last_checks() {
    for (down, check) in [("s1", "serves"), ("s3", "up")] {
        let mut sim = careful_session("s3");
        sim.begin();
        confirm_until(&mut sim, "drain@s2");
        // The host fails while the confirmation waits.
        sim.world.down = down;
        sim.now.mono_ms += 1;
        sim.now.utc_ms += 1;
        sim.run().unwrap();
        sim.settle(200);
        assert_eq!(sim.world.changes, ["s1 drain", "s1 back full"]);
        let problem = sim.state.problem(sim.now).unwrap();
        assert!(
            problem.headline.contains(check) && problem.headline.ends_with(&format!("on {down}")),
            "{problem:?}"
        );
        let mut actions = problem.remedies.iter().map(|remedy| &remedy.action);
        let anyway = actions
            .find(|action| matches!(action, session::RemedyAction::Override(..)))
            .unwrap();
        let phrase = anyway.phrase(&sim.state, &problem.step).unwrap();
        sim.send(&anyway.commands(&problem.step, "it is known", &phrase)[0])
            .unwrap();
        sim.settle(50);
        assert_eq!(sim.world.changes.last().unwrap(), "s2 drain");
    }
}

#[test]
fn a_roll_is_not_complete_while_a_finished_host_is_down() {
    let mut sim = careful_session("s3");
    sim.begin();
    confirm_until(&mut sim, "back@s3");
    sim.world.down = "s1";
    sim.run().unwrap();
    sim.settle(200);
    assert!(
        sim.state
            .problem(sim.now)
            .unwrap()
            .headline
            .ends_with("on s1")
    );
    let (host, reason) = ("s1".into(), "it is dead".to_owned());
    sim.send(&Command::ExcludeHost { host, reason }).unwrap();
    sim.settle(50);
    assert!(sim.state.is_over());
}

#[test]
fn no_change_begins_if_a_result_names_an_excluded_host_for_a_later_step() {
    let later = "      - { title: Promote, on: { host: '{{ outputs.leader.text }}' }, do: [command: { argv: [look], reads: true }] }\n";
    let before = "      - { title: Find, do: [{ command: { argv: [leader], reads: true, capture: text }, register: leader }] }\n      - on: schedulers\n";
    let runbook = RUNBOOK.replace("      - on: schedulers\n", before) + later;
    let mut sim = Sim::new(
        &runbook,
        Mode::Recovery,
        Hosts {
            leader: "s3",
            ..Hosts::default()
        },
    );
    let (host, reason) = ("s3".into(), "it is dead".to_owned());
    sim.send(&Command::ExcludeHost { host, reason }).unwrap();
    sim.begin();
    sim.settle(50);
    let refusal = sim.run().unwrap_err().to_string();
    assert!(
        refusal.contains("“Promote” would have to run there"),
        "{refusal}"
    );
    let (host, reason) = ("s3".into(), "it is back".to_owned());
    sim.send(&Command::IncludeHost { host, reason }).unwrap();
    sim.settle(50);
    sim.run().unwrap();
}
