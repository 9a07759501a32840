//! The outcome of a session first says whether the cluster is up, however the session ended.

use super::sim::{Sim, World, report};
use crate::typed::{Typed, typed};
use driver::headless::final_exit;
use runbook::{Mode, lint::lint_source};
use session::{
    ActionRequest, Availability, CheckRequest, Command, Outcome, Report, SessionLifecycle,
    StepDisplayStatus, display_status,
};

const RUNBOOK: &str = r#"
format: 1
id: serves
title: Serves
summary: A step, and two looks at the end.
needs: { groups: { schedulers: { vars: [http_at] } } }
phases:
  - id: work
    title: Work
    steps:
      - { id: work, title: Work, why: w, expect: e, by_hand: b, danger: reads, confirm: key, do: [ { command: { argv: [work], reads: true } } ] }
  - id: end
    title: End
    serves: true
    steps:
      - id: up
        title: Up
        why: w
        expect: e
        by_hand: b
        on: schedulers
        danger: reads
        confirm: none
        may_skip: true
        gates: [ { port: { open: "{{ host.http_at }}" }, say: it is up, within: 10s } ]
      - id: leads
        title: Leads
        why: w
        expect: e
        by_hand: b
        danger: reads
        confirm: none
        may_skip: true
        gates: [ { http: { url: "http://127.0.0.1:1/leader" }, say: one leads, within: 5min } ]
"#;

/// The hosts that are up, and the number of checks after which a leader is elected.
struct FinalCluster {
    up: &'static [&'static str],
    leads_after: Option<usize>,
    looks: usize,
}

impl World for FinalCluster {
    fn attempt(&mut self, order: &ActionRequest) -> Outcome {
        Outcome::Done(report(&order.kind, order.host.as_str()))
    }

    fn check(&mut self, check: &CheckRequest) -> Report {
        match typed(&check.kind) {
            Typed::Port(_) if self.up.contains(&check.host.as_str()) => {
                Report::passes("it accepts connections")
            }
            Typed::Port(_) => Report::fails("it refuses connections"),
            _ => {
                self.looks += 1;
                let leads = self.leads_after.is_some_and(|after| self.looks > after);
                if leads {
                    Report::passes("s2 leads")
                } else {
                    Report::fails("nobody leads")
                }
            }
        }
    }
}

fn ended(
    up: &'static [&'static str],
    leads_after: Option<usize>,
    abandoned: bool,
) -> Sim<FinalCluster> {
    let mut sim = Sim::new(
        RUNBOOK,
        Mode::Recovery,
        FinalCluster {
            up,
            leads_after,
            looks: 0,
        },
    );
    sim.begin();
    if abandoned {
        sim.send(&Command::Abandon {
            reason: "the wrong cluster".to_owned(),
        })
        .unwrap();
    } else {
        sim.run().unwrap();
    }
    sim.settle(5_000);
    if abandoned {
        // The undo step comes first, although there is nothing to undo.
        sim.run().unwrap();
        sim.settle(5_000);
    }
    assert!(sim.state.is_over(), "stuck at {:?}", sim.current());
    sim
}

#[test]
fn every_outcome_starts_with_whether_the_cluster_is_up() {
    let all: &[&str] = &["s1", "s2", "s3"];
    let cases = [
        (all, Some(0), Availability::Up, "west is UP; ", [0, 10]),
        // The election takes some time after the start.
        (all, Some(40), Availability::Up, "west is UP; ", [0, 10]),
        (
            &["s2", "s3"],
            Some(0),
            Availability::Degraded,
            "west is up, but PARTS OF IT ARE DOWN (s1: it refuses connections); ",
            [23, 23],
        ),
        (
            all,
            None,
            Availability::Down,
            "west is DOWN (nobody leads); ",
            [23, 23],
        ),
    ];
    for (up, leads_after, serves, says, codes) in cases {
        for (abandoned, code) in [false, true].into_iter().zip(codes) {
            let sim = ended(up, leads_after, abandoned);
            let SessionLifecycle::Ended { outcome, .. } = &sim.state.lifecycle else {
                panic!()
            };
            assert!(outcome.starts_with(says), "{outcome}");
            assert_eq!(
                outcome.contains("aborted: the wrong cluster"),
                abandoned,
                "{outcome}"
            );
            assert_eq!(sim.state.cluster_health().unwrap().availability, serves);
            assert_eq!(final_exit(&sim.state).code(), code, "{outcome}");
            assert_eq!(sim.replay().cluster_health(), sim.state.cluster_health());
        }
    }
}

/// The same world, except that one host does not answer.
struct Silent(FinalCluster);

impl World for Silent {
    fn attempt(&mut self, order: &ActionRequest) -> Outcome {
        self.0.attempt(order)
    }

    fn check(&mut self, check: &CheckRequest) -> Report {
        if check.host.as_str() == "s1" {
            Report::unknown("s1 does not answer")
        } else {
            self.0.check(check)
        }
    }
}

#[test]
fn a_cluster_with_a_silent_host_is_up_but_partly_unknown() {
    let world = Silent(FinalCluster {
        up: &["s2", "s3"],
        leads_after: Some(0),
        looks: 0,
    });
    let mut sim = Sim::new(RUNBOOK, Mode::Recovery, world);
    sim.begin();
    sim.run().unwrap();
    sim.settle(5_000);
    let service = sim.state.cluster_health().unwrap();
    assert_eq!(
        service.summary(),
        "west is up, but parts of it are UNKNOWN (s1 does not answer)"
    );
    assert_eq!(
        (service.availability, final_exit(&sim.state).code()),
        (Availability::Unknown, 16)
    );
}

#[test]
fn no_leader_is_awaited_if_all_hosts_are_down() {
    let sim = ended(&[], None, true);
    assert_eq!(
        sim.state.cluster_health().unwrap().availability,
        Availability::Down
    );
    assert_eq!(sim.world.looks, 1);
}

/// The report's first page has one line for it, not three.
#[test]
fn the_same_problem_on_several_hosts_is_reported_once() {
    let sim = ended(&[], None, true);
    let text = ui::report::markdown(&ui::report::build_report(
        &crate::ui::report::records_of(&sim),
        &sim.replay(),
    ));
    assert!(
        text.contains("UTC, west was DOWN.** it is up: NOT on s1, s2, s3; "),
        "{text}"
    );
    assert!(
        text.contains(": “it is up” on s1, s2, s3, in “Up”: s1: it refuses connections"),
        "{text}"
    );
}

#[test]
fn skipping_a_final_check_leaves_the_cluster_status_unknown() {
    let mut sim = Sim::new(
        RUNBOOK,
        Mode::Recovery,
        FinalCluster {
            up: &["s1", "s2", "s3"],
            leads_after: None,
            looks: 0,
        },
    );
    sim.begin();
    sim.run().unwrap();
    while sim.current().as_deref() != Some("leads") {
        assert!(sim.run_one_effect());
    }
    sim.send(&Command::Skip {
        step: "leads".into(),
        reason: "I see to it myself".to_owned(),
    })
    .unwrap();
    let service = sim.state.cluster_health().unwrap();
    assert_eq!(service.availability, Availability::Unknown);
    assert!(
        service.summary().contains("skipped: I see to it myself"),
        "{}",
        service.summary()
    );
    assert_eq!(final_exit(&sim.state).code(), 16);
}

#[test]
fn a_serves_phase_must_be_last_and_only_check() {
    assert_eq!(lint_source("serves.yaml", RUNBOOK.as_bytes()).0, []);
    let asks = RUNBOOK.replacen(
        "confirm: none\n        may_skip: true\n        gates: [ { http",
        "confirm: key\n        gates: [ { http",
        1,
    );
    let (work, end) = RUNBOOK.split_once("  - id: end\n").unwrap();
    let (head, work) = work.split_once("  - id: work\n").unwrap();
    let first = format!("{head}  - id: end\n{end}  - id: work\n{work}");
    for (text, says) in [
        (asks, "its steps need gates"),
        (first, "only the last phase can have `serves`"),
    ] {
        let problems = lint_source("serves.yaml", text.as_bytes()).to_string();
        assert!(problems.contains(says), "{problems}");
    }
}

#[test]
fn a_step_is_not_blocked_while_its_first_check_may_still_answer() {
    let world = FinalCluster {
        up: &[],
        leads_after: None,
        looks: 0,
    };
    let mut sim = Sim::new(RUNBOOK, Mode::Recovery, world);
    sim.begin();
    sim.run().unwrap();
    assert!(sim.run_one_effect());
    let step = sim.state.current_step().unwrap();
    assert_eq!(step.id.as_str(), "up");
    // The limit of the step's check is ten seconds.
    for (ms, wanted) in [
        (12_000_u16, StepDisplayStatus::Verifying),
        (16_000, StepDisplayStatus::Blocked),
    ] {
        let mut later = sim.now;
        later.utc_ms += i64::from(ms);
        later.mono_ms += u64::from(ms);
        assert_eq!(display_status(&sim.state, step, later), wanted, "{ms}");
    }
}

#[test]
fn a_resume_repeats_the_last_checks() {
    let cluster = |up, leads_after| FinalCluster {
        up,
        leads_after,
        looks: 0,
    };
    let whole = ended(&["s1", "s2", "s3"], Some(0), false);
    let opened = Sim::new(RUNBOOK, Mode::Recovery, cluster(&[], None)).state;
    // Only the event of the end is missing.
    let cut = whole.events.len() - 1;
    let mut sim = whole.resumed_after_crash(&opened, cut, cluster(&[], None));
    sim.settle(5_000);
    let outcome = ui::report::outcome(&sim.replay());
    assert!(outcome.starts_with("west is DOWN"), "{outcome}");
}

#[test]
fn a_finished_session_is_told_with_its_date() {
    let sim = ended(&["s1", "s2", "s3"], Some(0), false);
    let page = ui::last_page_text(&sim.state, sim.now, 120);
    assert!(page.starts_with("✓ west is UP"), "{page}");
    assert!(page.contains("\n  at 04:05:06 UTC: "), "{page}");
    let mut later = sim.now;
    later.utc_ms += 86_400_000;
    for text in [
        ui::last_page_text(&sim.state, later, 120),
        ui::report::brief(&sim.state, sim.now, false),
    ] {
        assert!(
            text.contains("On 2026-03-01 at 04:05:06 UTC, west was UP"),
            "{text}"
        );
        assert!(!text.contains("is UP") && !text.contains("now "), "{text}");
    }
}
