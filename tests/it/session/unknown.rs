//! A check without a result, or a step that was done by hand, never stops a session for good.

use std::collections::BTreeMap;

use serde_json::json;

use super::sim::{Sim, World};
use crate::typed::{Typed, typed};
use driver::plain::{ParsedInput, current_question, parse_line};
use runbook::{Mode, kind::Kind};
use session::{ActionRequest, CheckRequest, Command, Finding, Outcome, Refusal, Report};
use ui::report::{build_report, markdown};

const RUNBOOK: &str = r#"
format: 1
id: small
title: Count, then drop
summary: Later steps use what earlier ones find.
needs: { groups: { schedulers: {} } }
phases:
  - id: one
    title: One
    steps:
      - id: count
        title: Count
        why: w
        expect: e
        by_hand: b
        danger: reads
        confirm: key
        do:
          - command: { argv: [count], reads: true, capture: json }
            register: counted
      - id: drop
        title: Drop
        why: w
        expect: e
        by_hand: b
        on: schedulers
        danger: destroys
        confirm: { type: "drop {{ outputs.counted.rows }} rows" }
        undo: { none: "they are gone" }
        guard:
          - command: { argv: [is-idle], reads: true }
          - command: { argv: [at-most, "{{ outputs.counted.rows }}"], reads: true }
        do:
          - command: { argv: [drop] }
          - command: { argv: [find-leader], reads: true, capture: json }
            register: left
        gates:
          - command: { argv: [is-gone], reads: true }
      - id: tell
        title: Tell the leader
        why: w
        expect: e
        by_hand: b
        on: { host: "{{ outputs.counted.leader }}" }
        danger: reads
        confirm: none
        do:
          - command: { argv: [tell, "{{ outputs.left.rows }}"], reads: true }
"#;
const PHRASE: &str = "continue unchecked on west";

/// Programs pass, unless they have another finding here.
#[derive(Default)]
struct Programs {
    findings: BTreeMap<&'static str, Finding>,
    /// Each action that ran: its host and its arguments.
    ran: Vec<String>,
}

fn argv(kind: &Kind) -> String {
    let Typed::Command(command) = typed(kind) else {
        return String::new();
    };
    let words = serde_json::to_value(command).unwrap();
    let words = words["argv"].as_array().unwrap().iter();
    let words: Vec<&str> = words.filter_map(|word| word.as_str()).collect();
    words.join(" ")
}

impl Programs {
    fn report(&self, kind: &Kind) -> Report {
        let finding = self.findings.get(argv(kind).as_str());
        Report::new(finding.copied().unwrap_or(Finding::Holds), argv(kind))
            .with_outputs(json!({ "rows": 7, "leader": "s2" }))
    }
}

impl World for Programs {
    fn attempt(&mut self, order: &ActionRequest) -> Outcome {
        let mut guards = order.guards.iter();
        if let Some(refused) =
            guards.find_map(|guard| Outcome::from_guard(order, guard, &self.report(guard)))
        {
            return refused;
        }
        let report = self.report(&order.kind);
        self.ran.push(format!("{}: {}", order.host, report.seen));
        match report.finding {
            Finding::Holds => Outcome::Done(report),
            Finding::Fails => Outcome::failed(report.seen),
            Finding::Unknown => {
                Outcome::failed("no answer".to_owned()).with_cause(Some(session::Cause::NoResult))
            }
        }
    }

    fn check(&mut self, check: &CheckRequest) -> Report {
        self.report(&check.kind)
    }
}

impl Sim<Programs> {
    /// A session whose first step has run.
    fn after_count(findings: &[(&'static str, Finding)]) -> Self {
        let world = Programs {
            findings: findings.iter().copied().collect(),
            ..Programs::default()
        };
        let mut sim = Self::new(RUNBOOK, Mode::Recovery, world);
        sim.begin();
        sim.type_line("yes").unwrap();
        sim
    }

    /// Types a line in line mode, and lets the session work. An error has the refusal, or the text that was printed.
    fn type_line(&mut self, line: &str) -> Result<(), String> {
        let question = current_question(&self.state, self.now);
        match parse_line(&self.state, question.as_ref(), line, self.now) {
            ParsedInput::Send(commands) => commands
                .iter()
                .try_for_each(|command| self.send(command))
                .map_err(|refusal| refusal.to_string())?,
            ParsedInput::Print(text) | ParsedInput::Prompt(text) => return Err(text),
            _ => panic!("{line} does nothing"),
        }
        (0..200).all(|_| self.run_one_effect());
        Ok(())
    }

    fn question(&self) -> String {
        current_question(&self.state, self.now).unwrap().text
    }

    fn drops(&self) -> usize {
        let ran = self.world.ran.iter();
        ran.filter(|line| line.ends_with(": drop")).count()
    }
}

#[test]
fn an_unknown_guard_blocks_until_a_person_types_the_phrase_and_a_reason() {
    let mut sim = Sim::after_count(&[("is-idle", Finding::Unknown)]);
    sim.type_line("drop 7 rows").unwrap();
    assert!(
        sim.question().contains("2 Continue anyway"),
        "{}",
        sim.question()
    );
    for (line, refusal) in [
        (":override it is idle", PHRASE),
        (":override go on: it is idle", "this is not the phrase"),
        (&format!(":override {PHRASE}:"), "say why"),
    ] {
        let said = sim.type_line(line).unwrap_err();
        assert!(said.contains(refusal), "{line}: {said}");
    }
    assert_eq!(sim.drops(), 0);
    sim.type_line(&format!(":override {PHRASE}: the console shows no user"))
        .unwrap();
    assert!(sim.state.is_over() && sim.drops() == 3);
    assert_eq!(sim.replay().overrides, sim.state.overrides);
    let report = markdown(&build_report(
        &crate::ui::report::records_of(&sim),
        &sim.state,
    ));
    assert!(
        report.contains("Continued without the safety check")
            && report.contains("the console shows no user"),
        "{report}"
    );
}

#[test]
fn a_guard_that_fails_stays_refused_even_after_it_was_waived() {
    let mut sim = Sim::after_count(&[("is-idle", Finding::Unknown)]);
    sim.type_line("drop 7 rows").unwrap();
    sim.world.findings.insert("is-idle", Finding::Fails);
    sim.type_line(&format!(":override {PHRASE}: it is idle"))
        .unwrap();
    let again = sim.send(&Command::Waive {
        step: "drop".into(),
        host: "s1".into(),
        typed: PHRASE.to_owned(),
        reason: "it is idle".to_owned(),
    });
    assert!(matches!(again, Err(Refusal::NotYet(_))), "{again:?}");
    assert_eq!(sim.drops(), 0);
}

#[test]
fn a_waiver_covers_no_other_guard() {
    let mut sim = Sim::after_count(&[
        ("is-idle", Finding::Unknown),
        ("at-most 7", Finding::Unknown),
    ]);
    sim.type_line("drop 7 rows").unwrap();
    sim.type_line(&format!(":override {PHRASE}: it is idle"))
        .unwrap();
    assert!(sim.drops() == 0 && sim.question().contains("at-most 7"));
}

#[test]
fn later_steps_work_without_the_outputs_of_a_step_that_found_none() {
    for way_on in [
        ":hand I counted them",
        &format!(":override {PHRASE}: I counted them"),
    ] {
        let mut sim = Sim::after_count(&[("count", Finding::Unknown)]);
        sim.type_line(way_on).unwrap();
        assert_eq!(sim.question(), "Type: drop unknown rows");
        sim.type_line("drop unknown rows").unwrap();
        // A guard needs the number.
        assert!(sim.drops() == 0 && sim.question().contains("`counted.rows`"));
        sim.type_line(":value 7").unwrap();
        assert_eq!(sim.drops(), 0, "a value alone starts no change");
        sim.type_line(":retry").unwrap();
        assert!(sim.drops() == 3 && sim.question().contains("`counted.leader`"));
        let said = sim.type_line(":value s9").unwrap_err();
        assert!(said.contains("no host s9"), "{said}");
        sim.type_line(":value s3").unwrap();
        assert!(sim.state.is_over());
        assert_eq!(sim.world.ran.last().unwrap(), "s3: tell 7");
        assert_eq!(sim.replay().overrides, sim.state.overrides);
    }
}

#[test]
fn a_guard_that_lacks_a_value_can_be_waived() {
    let mut sim = Sim::after_count(&[("count", Finding::Unknown)]);
    for line in [
        ":hand nobody can count them",
        "drop unknown rows",
        &format!(":override {PHRASE}: any number is fine"),
    ] {
        sim.type_line(line).unwrap();
    }
    assert_eq!(sim.drops(), 3);
}

#[test]
fn after_a_change_by_hand_the_step_still_reads_what_later_ones_need() {
    let mut sim = Sim::after_count(&[]);
    sim.type_line(":hand I dropped them").unwrap();
    assert!(sim.state.is_over() && sim.drops() == 0);
    assert_eq!(sim.world.ran.last().unwrap(), "s2: tell 7");

    let mut sim = Sim::after_count(&[("find-leader", Finding::Fails)]);
    sim.type_line(":hand I dropped them").unwrap();
    assert!(sim.question().contains("`left.rows` on s2"));
    sim.type_line(":value 0").unwrap();
    assert_eq!(sim.world.ran.last().unwrap(), "s2: tell 0");
}
