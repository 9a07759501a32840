//! Overriding a gate needs a phrase and a reason, later pages repeat it, and an author can forbid it.

use super::sim::{Sim, World};
use driver::{
    exit::Exit,
    headless::{AnswersDriver, DriverMove, load_answers},
    plain::{ParsedInput, parse_line},
};
use runbook::Mode;
use session::{ActionRequest, CheckRequest, Finding, Outcome, Refusal, RemedyAction, Report};
use ui::report::{brief, build_report, markdown};

const RUNBOOK: &str = r"
format: 1
id: small
title: Check, then drop
phases:
  - title: One
    steps:
      - id: check
        title: Check
        danger: reads
        gates:
          - command: { argv: [is-copied], reads: true }
            say: the rows are copied
            within: 2s
      - id: drop
        title: Drop
        danger: destroys
        confirm: { type: drop the rows }
        undo: { none: they are gone }
        do:
          - command: { argv: [drop] }
";
const FAILED: &str = ":override override a failed check on west: they are on tape";
const UNKNOWN: &str = ":override continue unchecked on west: they are on tape";

/// Every check has this result.
struct Finds(Finding);

impl World for Finds {
    fn attempt(&mut self, _: &ActionRequest) -> Outcome {
        Outcome::Done(Report::passes("done"))
    }

    fn check(&mut self, _: &CheckRequest) -> Report {
        Report::new(self.0, "no copy")
    }
}

impl Sim<Finds> {
    fn blocked(may_override: bool, finding: Finding) -> Self {
        let key = format!("within: 2s\n            may_override: {may_override}");
        let runbook = RUNBOOK.replace("within: 2s", &key);
        let mut sim = Self::new(&runbook, Mode::Recovery, Finds(finding));
        sim.begin();
        sim.settle(10);
        sim
    }

    fn enter(&mut self, line: &str) -> Result<(), Refusal> {
        match parse_line(&self.state, None, line, self.now) {
            ParsedInput::Send(commands) => commands.iter().try_for_each(|one| self.send(one)),
            ParsedInput::Print(text) | ParsedInput::Prompt(text) => Err(Refusal::NotYet(text)),
            _ => panic!("{line}"),
        }
    }

    fn offers_override(&self) -> bool {
        let mut remedies = self.state.problem(self.now).unwrap().remedies.into_iter();
        remedies.any(|remedy| matches!(remedy.action, RemedyAction::Override(..)))
    }

    /// Follows a file that overrides the gate, until the gate is passed or the run ends.
    fn follow_file(&mut self) -> Option<Exit> {
        let text = "format: 1\nrunbook: small\nmode: recovery\nplan: practice\noverride: { check: they are on tape }";
        let answers = load_answers("answers.yaml", text.as_bytes()).unwrap();
        let mut driver = AnswersDriver::new(&answers, &self.state);
        for _ in 0..1_000 {
            match driver.next_move(&self.state, self.now) {
                DriverMove::Send(command) => return self.send(&command).map(|()| None).unwrap(),
                DriverMove::End(exit, _) => return Some(exit),
                DriverMove::Wait | DriverMove::SendAfter(..) => {
                    self.settle(1);
                }
            }
        }
        panic!("it waits for ever");
    }
}

#[test]
fn a_failed_gate_needs_its_own_phrase_and_is_repeated_until_the_end() {
    let mut sim = Sim::blocked(true, Finding::Fails);
    let hint = sim.enter(":override abc").unwrap_err().to_string();
    assert!(
        hint.contains("override a failed check on west: WHY"),
        "{hint}"
    );
    assert!(matches!(
        sim.enter(UNKNOWN),
        Err(Refusal::WrongPhrase { .. })
    ));
    sim.enter(FAILED).unwrap();
    let page = ui::question_text(&sim.state, &"drop".into(), 120);
    let warning = "FAILED and overridden: “the rows are copied” (they are on tape)";
    assert!(page.contains(warning), "{page}");
    sim.run().unwrap();
    sim.settle(10);
    assert_eq!(sim.replay().overrides, sim.state.overrides);
    let last = ui::last_page_text(&sim.state, sim.now, 120);
    assert!(
        last.contains("Overridden  FAILED: the rows are copied"),
        "{last}"
    );
    let brief = brief(&sim.state, sim.now, true);
    assert!(
        brief.contains("overridden FAILED: the rows") && !brief.contains("unknown"),
        "{brief}"
    );
    let report = markdown(&build_report(
        &crate::ui::report::records_of(&sim),
        &sim.state,
    ));
    assert!(report.contains("**FAILED and overridden**"), "{report}");
}

#[test]
fn a_gate_without_a_result_is_not_called_failed() {
    let mut sim = Sim::blocked(true, Finding::Unknown);
    assert!(matches!(
        sim.enter(FAILED),
        Err(Refusal::WrongPhrase { .. })
    ));
    sim.enter(UNKNOWN).unwrap();
    assert!(!ui::question_text(&sim.state, &"drop".into(), 120).contains("FAILED"));
}

#[test]
fn a_forbidden_override_is_possible_only_for_a_person_and_an_unknown_result() {
    let mut fails = Sim::blocked(false, Finding::Fails);
    assert!(!fails.offers_override());
    for line in [":override", FAILED, UNKNOWN] {
        let refusal = fails.enter(line).unwrap_err().to_string();
        assert!(refusal.contains("allows no override"), "{refusal}");
    }
    let mut unknown = Sim::blocked(false, Finding::Unknown);
    for sim in [&mut fails, &mut unknown] {
        assert_eq!(sim.follow_file(), Some(Exit::Blocked));
    }
    assert!(unknown.offers_override());
    unknown.enter(UNKNOWN).unwrap();
}

#[test]
fn an_answers_file_needs_no_phrase() {
    let mut sim = Sim::blocked(true, Finding::Fails);
    assert_eq!(sim.follow_file(), None);
    assert_eq!(sim.state.failed_overrides().count(), 1);
}
