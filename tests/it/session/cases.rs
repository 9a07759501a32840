//! Single cases of refusals, unknown results, overrides, abandon and drift.

use super::sim::{INVENTORY, Sim, World, report};
use crate::typed::{Typed, typed};
use actions::kinds::{Files, Service};
use runbook::{Mode, model::HostName};
use session::{
    ActionRequest, AttemptId, CheckPurpose, CheckRequest, Command, Event, Finding, GivenAnswer,
    Outcome, Refusal, Report, RowStatus, SessionLifecycle, StepDisplayStatus, block_reasons,
    display_status,
};

const RUNBOOK: &str = r#"
format: 1
id: small
title: Small
summary: Three steps.
needs:
  groups: { schedulers: { vars: [http_at] } }
  services: [scheduler]
phases:
  - id: one
    title: One
    steps:
      - id: stop
        title: Stop
        why: w
        expect: e
        by_hand: b
        on: schedulers
        danger: changes
        confirm: { type: "stop {{ cluster.name }}" }
        undo: inverse
        holds_until: change
        do:
          - service: { stop: scheduler }
        gates:
          - port: { closed: "{{ host.http_at }}" }
            within: 10s
      - id: change
        title: Change
        why: w
        expect: e
        by_hand: b
        danger: destroys
        confirm: { type: go }
        undo: { none: "there is none" }
        inputs:
          - { id: how, title: How, type: choice, choices: [well, badly] }
        guard:
          - port: { closed: "127.0.0.1:1" }
        do:
          - command: { argv: [change, "{{ inputs.how }}"] }
        gates:
          - files: { exists: { path: /done } }
      - id: tell
        title: Tell
        why: w
        expect: e
        by_hand: b
        danger: reads
        may_skip: true
        do:
          - command: { argv: [tell], reads: true }
"#;

/// Answers as the test specifies. Everything else succeeds.
#[derive(Default)]
pub struct Scripted {
    pub attempt: Option<fn(&ActionRequest) -> Option<Outcome>>,
    pub check: Option<fn(&CheckRequest) -> Option<Report>>,
    pub reattach: Option<fn(&ActionRequest) -> Outcome>,
}

impl World for Scripted {
    fn attempt(&mut self, order: &ActionRequest) -> Outcome {
        let scripted = self.attempt.and_then(|script| script(order));
        scripted.unwrap_or_else(|| Outcome::Done(report(&order.kind, order.host.as_str())))
    }

    fn check(&mut self, check: &CheckRequest) -> Report {
        let scripted = self.check.and_then(|script| script(check));
        scripted.unwrap_or_else(|| report(&check.kind, check.host.as_str()))
    }

    fn reattach(&mut self, order: &ActionRequest) -> Outcome {
        self.reattach.unwrap()(order)
    }
}

fn sim(world: Scripted) -> Sim<Scripted> {
    let mut sim = Sim::new(RUNBOOK, Mode::Recovery, world);
    sim.begin();
    sim
}

#[test]
fn a_wrong_phrase_starts_nothing() {
    let mut sim = sim(Scripted::default());
    let seen_seq = sim.state.seq;
    let run = |typed: &str| Command::Run {
        step: "stop".into(),
        typed: Some(typed.to_owned()),
        shown: String::new(),
        seen_seq,
        unattended: false,
    };
    assert!(
        matches!(sim.send(&run("stop east")), Err(Refusal::WrongPhrase { phrase }) if phrase == "stop west")
    );
    assert!(sim.pending.is_empty());
    assert_eq!(sim.send(&run(" stop west ")), Ok(()));
    assert_eq!(sim.pending.len(), 3);
}

#[test]
fn an_answer_to_a_screen_that_has_changed_is_refused() {
    let mut sim = sim(Scripted::default());
    sim.run().unwrap();
    sim.settle(100);
    let seen_seq = sim.state.seq;
    sim.answer_input("how", "badly").unwrap();
    let run = Command::Run {
        step: "change".into(),
        typed: Some("go".to_owned()),
        shown: String::new(),
        seen_seq,
        unattended: false,
    };
    assert_eq!(sim.send(&run), Err(Refusal::StaleScreen));
}

#[test]
fn a_step_waits_for_its_answers_and_refuses_wrong_ones() {
    let mut sim = sim(Scripted::default());
    sim.run().unwrap();
    sim.settle(100);
    assert!(matches!(sim.run(), Err(Refusal::NotYet(why)) if why.contains("How")));
    assert!(matches!(
        sim.answer_input("how", "slowly"),
        Err(Refusal::BadAnswer { .. })
    ));
    sim.answer_input("how", "well").unwrap();
    sim.run().unwrap();
    assert!(matches!(
        sim.answer_input("how", "badly"),
        Err(Refusal::NotYet(_))
    ));
}

#[test]
fn a_gate_blocks_with_its_reason_until_it_is_overridden() {
    let check = |check: &CheckRequest| {
        (check.host.as_str() == "s3" && matches!(typed(&check.kind), Typed::Port(_)))
            .then(|| Report::unknown("s3 does not answer"))
    };
    let mut sim = sim(Scripted {
        check: Some(check),
        ..Scripted::default()
    });
    sim.run().unwrap();
    for _ in 0..40 {
        sim.run_one_effect();
    }
    let step = sim.state.current_step().unwrap().clone();
    assert_eq!(
        display_status(&sim.state, &step, sim.now),
        StepDisplayStatus::Blocked
    );
    let reasons = block_reasons(&sim.state, &"stop".into(), sim.now);
    assert_eq!(reasons.len(), 1);
    assert_eq!(reasons[0].0, Some(HostName::from("s3")));
    assert!(
        reasons[0].1.contains("unknown: s3 does not answer"),
        "{}",
        reasons[0].1
    );
    let over = |reason: &str| Command::Override {
        step: "stop".into(),
        host: "s3".into(),
        gate: 0,
        typed: "continue unchecked on west".to_owned(),
        reason: reason.to_owned(),
    };
    assert_eq!(sim.send(&over(" ")), Err(Refusal::NoReason));
    sim.send(&over("it was carried out of the building"))
        .unwrap();
    assert_eq!(sim.current().as_deref(), Some("change"));
    assert_eq!(sim.state.overrides.len(), 1);
}

#[test]
fn an_action_that_a_guard_refused_can_be_retried() {
    let attempt = |order: &ActionRequest| {
        matches!(typed(&order.kind), Typed::Command(_))
            .then(|| Outcome::refused("the port is open".to_owned()))
    };
    let mut sim = sim(Scripted {
        attempt: Some(attempt),
        ..Scripted::default()
    });
    sim.run().unwrap();
    sim.settle(100);
    sim.answer_input("how", "well").unwrap();
    sim.run().unwrap();
    sim.settle(100);
    let row = &sim.state.current_step().unwrap().rows[0];
    assert!(
        matches!(&row.status, RowStatus::Stopped { why, .. } if why.contains("nothing was done"))
    );
    sim.world.attempt = None;
    sim.send(&Command::Retry {
        step: "change".into(),
        host: "local".into(),
    })
    .unwrap();
    sim.settle(100);
    assert!(sim.state.is_over() || sim.current().as_deref() == Some("tell"));
}

#[test]
fn a_timed_out_command_is_in_doubt_until_the_user_decides() {
    let attempt = |order: &ActionRequest| {
        matches!(typed(&order.kind), Typed::Command(_)).then(|| Outcome::InDoubt {
            why: "timed out".to_owned(),
        })
    };
    let mut sim = sim(Scripted {
        attempt: Some(attempt),
        ..Scripted::default()
    });
    sim.run().unwrap();
    sim.settle(100);
    sim.answer_input("how", "well").unwrap();
    sim.run().unwrap();
    sim.settle(100);
    let RowStatus::InDoubt { attempt, .. } =
        sim.state.current_step().unwrap().rows[0].status.clone()
    else {
        panic!()
    };
    assert!(
        sim.send(&Command::Abandon {
            reason: "enough of this".to_owned()
        })
        .is_err()
    );
    sim.send(&Command::ResolveDoubt {
        attempt,
        happened: true,
        reason: "the file is there".to_owned(),
    })
    .unwrap();
    sim.settle(100);
    assert_eq!(
        sim.done
            .iter()
            .filter(|(_, _, kind)| matches!(typed(kind), Typed::Command(command) if !command.reads))
            .count(),
        1
    );
    assert_eq!(
        sim.current().as_deref(),
        Some("tell"),
        "what a person saw done is done"
    );
}

/// A service that is down may be between two restarts, so a check cannot prove that it was stopped.
#[test]
fn a_lost_stop_is_repeated_if_idempotent_or_stays_in_doubt() {
    let attempt = |order: &ActionRequest| {
        let lost = order.host.as_str() == "s2" && order.attempt == AttemptId(2);
        lost.then(|| Outcome::InDoubt {
            why: "the line was lost".to_owned(),
        })
    };
    for idempotent in [false, true] {
        let runbook = if idempotent {
            RUNBOOK.replacen(
                "undo: inverse",
                "undo: inverse\n        idempotent: true",
                1,
            )
        } else {
            RUNBOOK.to_owned()
        };
        let world = Scripted {
            attempt: Some(attempt),
            ..Scripted::default()
        };
        let mut sim = Sim::new(&runbook, Mode::Recovery, world);
        sim.begin();
        sim.run().unwrap();
        while sim.current().as_deref() == Some("stop") && sim.run_one_effect() {}
        let stops = sim
            .done
            .iter()
            .filter(|(_, host, _)| host.as_str() == "s2")
            .count();
        assert_eq!(stops, if idempotent { 2 } else { 1 });
        let row = sim
            .state
            .step(&"stop".into())
            .unwrap()
            .row(&"s2".into())
            .unwrap()
            .clone();
        let done = matches!(row.status, RowStatus::Done { .. });
        let doubt =
            matches!(&row.status, RowStatus::InDoubt { why, .. } if why == "the line was lost");
        assert!(if idempotent { done } else { doubt }, "{row:?}");
    }
}

#[test]
fn abandon_undoes_all_changes_newest_first() {
    let mut sim = sim(Scripted::default());
    sim.run().unwrap();
    sim.settle(100);
    sim.send(&Command::Abandon {
        reason: "wrong cluster".to_owned(),
    })
    .unwrap();
    for _ in 0..20 {
        sim.settle(100);
        if sim.state.is_over() {
            break;
        }
        if let Err(refusal) = sim.run() {
            panic!("{:?}: {refusal}", sim.current());
        }
    }
    let started: Vec<_> = sim
        .done
        .iter()
        .filter(|(_, _, kind)| matches!(typed(kind), Typed::Service(Service::Start(_))))
        .map(|(_, host, _)| host.as_str())
        .collect();
    assert_eq!(started, ["s3", "s2", "s1"]);
    assert!(
        matches!(&sim.state.lifecycle, SessionLifecycle::Ended { outcome, .. } if outcome.starts_with("aborted"))
    );
    assert_eq!(sim.state.open_changes().count(), 0);
}

#[test]
fn resume_reopens_a_step_that_has_drifted() {
    let mut sim = sim(Scripted::default());
    sim.run().unwrap();
    sim.settle(100);
    assert_eq!(sim.current().as_deref(), Some("change"));
    sim.world.check = Some(|check: &CheckRequest| {
        (check.host.as_str() == "s1" && matches!(check.purpose, CheckPurpose::Recheck { .. }))
            .then(|| Report::fails("it is open"))
    });
    sim.pending.clear();
    sim.send(&resume()).unwrap();
    while sim.run_one_effect() {}
    assert_eq!(sim.current().as_deref(), Some("stop"));
    let step = sim.state.current_step().unwrap();
    assert!(
        step.reopen_reason
            .as_deref()
            .is_some_and(|why| why.contains("it is open"))
    );
    assert_eq!(
        sim.replay().current_step().map(|step| step.id.clone()),
        Some("stop".into())
    );
}

/// A host may be unreachable at a resume, and answer later.
#[test]
fn a_drift_check_is_repeated_until_the_host_answers() {
    let mut sim = sim(Scripted::default());
    sim.run().unwrap();
    sim.settle(100);
    sim.world.check = Some(|check: &CheckRequest| {
        (check.host.as_str() == "s1" && matches!(check.purpose, CheckPurpose::Recheck { .. }))
            .then(|| Report::unknown("no answer"))
    });
    sim.pending.clear();
    sim.send(&resume()).unwrap();
    let looks = |sim: &mut Sim<Scripted>| {
        for _ in 0..20 {
            sim.run_one_effect();
        }
    };
    looks(&mut sim);
    assert_eq!(sim.state.relevant_drift().count(), 1);
    // An unchanged result is not written to the journal.
    let written = sim.state.seq;
    looks(&mut sim);
    assert_eq!(sim.state.seq, written);
    sim.world.check = None;
    looks(&mut sim);
    assert_eq!(sim.state.relevant_drift().count(), 0);
    assert_eq!(sim.current().as_deref(), Some("change"));
}

/// Returns a session at the step `change`, whose guard refuses because a port is open. Running `stop` again fixes that.
fn refused_change() -> Sim<Scripted> {
    let attempt = |order: &ActionRequest| {
        matches!(typed(&order.kind), Typed::Command(_))
            .then(|| Outcome::refused("the port is open".to_owned()))
    };
    let mut sim = sim(Scripted::default());
    sim.run().unwrap();
    sim.settle(100);
    sim.answer_input("how", "well").unwrap();
    sim.world.attempt = Some(attempt);
    sim
}

fn resume() -> Command {
    Command::Resume {
        operator: "bob".into(),
        machine: "m".into(),
        version: "0".into(),
        pid: 2,
        asks_first: false,
    }
}

/// Actions on a remote host survive a crash. The host is asked before a result counts as unknown, and nothing new is
/// started.
#[test]
fn resume_reattaches_to_actions_on_remote_hosts() {
    let reattach = |order: &ActionRequest| match order.host.as_str() {
        "s2" => Outcome::InDoubt {
            why: "the host was restarted".to_owned(),
        },
        _ => Outcome::Done(Report::passes("exit code 0")),
    };
    let far = ["s1", "s2"]
        .iter()
        .fold(INVENTORY.to_owned(), |text, name| {
            text.replace(
                &format!("{name}, reach: local"),
                &format!("{name}, reach: {{ ssh: {{ to: {name} }} }}"),
            )
        });
    let world = Scripted {
        reattach: Some(reattach),
        ..Scripted::default()
    };
    let mut sim = Sim::over(&far, RUNBOOK, Mode::Recovery, world);
    sim.begin();
    sim.run().unwrap();
    sim.pending.clear();
    sim.send(&resume()).unwrap();
    let status = |sim: &Sim<Scripted>, host: &str| {
        sim.state
            .step(&"stop".into())
            .unwrap()
            .row(&host.into())
            .unwrap()
            .status
            .clone()
    };
    assert!(matches!(status(&sim, "s1"), RowStatus::Running { .. }));
    // What ran on this machine ended with its process.
    assert!(matches!(status(&sim, "s3"), RowStatus::InDoubt { .. }));
    for _ in 0..40 {
        sim.run_one_effect();
    }
    assert!(matches!(status(&sim, "s1"), RowStatus::Done { .. }));
    assert!(
        matches!(status(&sim, "s2"), RowStatus::InDoubt { why, .. } if why == "the host was restarted")
    );
    // No check can find the result, so the host is asked again at the engineer's request.
    sim.world.reattach = Some(|_| Outcome::Done(Report::passes("exit code 0")));
    sim.send(&Command::CheckAgain {
        attempt: AttemptId(2),
    })
    .unwrap();
    assert!(
        matches!(status(&sim, "s2"), RowStatus::InDoubt { why, .. } if why.contains("is asking its host"))
    );
    for _ in 0..40 {
        sim.run_one_effect();
    }
    assert!(matches!(status(&sim, "s2"), RowStatus::Done { .. }));
    assert!(matches!(
        sim.send(&Command::CheckAgain {
            attempt: AttemptId(3)
        }),
        Err(Refusal::NotYet(_))
    ));
    assert_eq!(sim.done, []);
}

/// A stop that may have happened is not sent again to an unreachable host. Once the host answers, it reports the
/// result. The stop is repeated only if the host does not know it.
#[test]
fn a_lost_stop_is_not_sent_again_before_its_host_was_asked() {
    let far = INVENTORY.replace("s2, reach: local", "s2, reach: { ssh: { to: s2 } }");
    let runbook = RUNBOOK.replacen(
        "undo: inverse",
        "undo: inverse\n        idempotent: true",
        1,
    );
    let lost = |order: &ActionRequest| {
        (order.attempt == AttemptId(2)).then(|| Outcome::InDoubt {
            why: "the line was lost".to_owned(),
        })
    };
    let silent: fn(&CheckRequest) -> Option<Report> =
        |check| (check.host.as_str() == "s2").then(|| Report::unknown("no answer within 15s"));
    for knows in [true, false] {
        let reattach: fn(&ActionRequest) -> Outcome = if knows {
            |_| Outcome::Done(Report::passes("it is down"))
        } else {
            |_| Outcome::InDoubt {
                why: "the host knows nothing of it".to_owned(),
            }
        };
        let world = Scripted {
            attempt: Some(lost),
            check: Some(silent),
            reattach: Some(reattach),
        };
        let mut sim = Sim::over(&far, &runbook, Mode::Recovery, world);
        sim.begin();
        sim.run().unwrap();
        let stops = |sim: &Sim<Scripted>| {
            sim.done
                .iter()
                .filter(|(_, host, _)| host.as_str() == "s2")
                .count()
        };
        let status = |sim: &Sim<Scripted>| {
            sim.state
                .step(&"stop".into())
                .unwrap()
                .row(&"s2".into())
                .unwrap()
                .status
                .clone()
        };
        for _ in 0..100 {
            sim.run_one_effect();
        }
        assert_eq!(stops(&sim), 1);
        assert!(
            matches!(status(&sim), RowStatus::InDoubt { why, .. } if why == "the line was lost"),
            "{:?}",
            status(&sim)
        );
        sim.world.check = None;
        while !matches!(status(&sim), RowStatus::Done { .. }) {
            assert!(sim.run_one_effect(), "{:?}", status(&sim));
            // By now the phrase has expired, so nothing is sent automatically.
            if matches!(status(&sim), RowStatus::Stopped { .. }) {
                sim.send(&Command::Retry {
                    step: "stop".into(),
                    host: "s2".into(),
                })
                .unwrap();
            }
        }
        assert_eq!(stops(&sim), if knows { 1 } else { 2 });
    }
}

/// A phrase is valid for some minutes. After that, actions that a crash left undone do not start automatically.
#[test]
fn an_expired_phrase_starts_nothing_after_a_resume() {
    let text = RUNBOOK.replacen(
        "        undo: inverse\n",
        "        idempotent: true\n        undo: inverse\n",
        1,
    );
    for (minutes, by_itself) in [(1, true), (11, false)] {
        let still: fn(&CheckRequest) -> Option<Report> = |check| {
            matches!(check.purpose, CheckPurpose::Happened { .. }).then(|| Report::fails("it runs"))
        };
        let mut sim = Sim::new(
            &text,
            Mode::Recovery,
            Scripted {
                check: Some(still),
                ..Scripted::default()
            },
        );
        sim.begin();
        sim.run().unwrap();
        sim.pending.clear();
        sim.now.utc_ms += minutes * 60_000;
        sim.send(&resume()).unwrap();
        for _ in 0..40 {
            sim.run_one_effect();
        }
        assert_eq!(sim.done.is_empty(), !by_itself, "after {minutes} minutes");
        if !by_itself {
            let (_, reasons) = seen(&sim, "stop");
            assert!(
                reasons[0].contains("phrase was typed more than 10 minutes ago"),
                "{reasons:?}"
            );
            let retry = sim.send(&Command::Retry {
                step: "stop".into(),
                host: "s1".into(),
            });
            assert!(
                matches!(&retry, Err(Refusal::NotYet(why)) if why.contains("r asks for it again")),
                "{retry:?}"
            );
            let run = |typed: &str, seen_seq| Command::Run {
                step: "stop".into(),
                typed: Some(typed.to_owned()),
                shown: String::new(),
                seen_seq,
                unattended: false,
            };
            assert!(matches!(
                sim.send(&run("yes", sim.state.seq)),
                Err(Refusal::WrongPhrase { .. })
            ));
            sim.send(&run("stop west", sim.state.seq)).unwrap();
            sim.run_one_effect();
            assert_eq!(sim.done.len(), 1);
            // From now on, one key retries a failed action, as before.
            assert!(!sim.state.step(&"stop".into()).unwrap().needs_phrase_again());
        }
    }
}

/// If a step has to run again, the checks and questions that depend on it are repeated too.
#[test]
fn a_reopened_step_repeats_later_checks_and_questions() {
    let judged = "      - { id: look, title: Look, why: w, expect: e, by_hand: b, danger: reads, do: [{ command: { argv: [look], reads: true } }] }\n      - id: change\n";
    let text = RUNBOOK.replacen(
        "        holds_until: change\n",
        "        holds_until: change\n        again_from: look\n",
        1,
    );
    let text = text.replacen("      - id: change\n", judged, 1);
    for changed in [false, true] {
        let mut sim = Sim::new(&text, Mode::Recovery, Scripted::default());
        sim.begin();
        sim.run().unwrap();
        sim.settle(100);
        sim.answer_input("how", "well").unwrap();
        if changed {
            // The change runs, but its gate fails.
            sim.world.check = Some(|check| {
                matches!(check.purpose, CheckPurpose::Gate { .. })
                    .then(|| Report::fails("it is not there"))
            });
        } else {
            sim.world.attempt = Some(|order| {
                (order.step.0 == "change").then(|| Outcome::refused("the port is open".to_owned()))
            });
        }
        sim.run().unwrap();
        for _ in 0..20 {
            sim.run_one_effect();
        }
        sim.world.check = Some(if changed {
            |_| Some(Report::fails("it is open, and not there"))
        } else {
            OPEN_AGAIN
        });
        sim.send(&resume()).unwrap();
        for _ in 0..20 {
            sim.run_one_effect();
        }
        if changed {
            // The change has already used the earlier result, so nothing is checked again.
            assert_eq!(sim.current().as_deref(), Some("change"));
            continue;
        }
        assert_eq!(sim.current().as_deref(), Some("stop"));
        assert!(sim.state.answers.is_empty(), "{:?}", sim.state.answers);
        (sim.world.attempt, sim.world.check) = (None, None);
        let before = sim.done.len();
        sim.run().unwrap();
        sim.settle(100);
        let ran: Vec<_> = sim
            .done
            .iter()
            .skip(before)
            .map(|(_, _, kind)| kind.name())
            .collect();
        assert_eq!(ran, ["service", "service", "command"]);
        assert_eq!(sim.current().as_deref(), Some("change"));
        assert!(
            matches!(sim.run(), Err(Refusal::NotYet(_))),
            "it is asked again"
        );
    }
}

/// Returns what the user sees of a step: its condition, and what blocks it.
fn seen(sim: &Sim<Scripted>, step: &str) -> (StepDisplayStatus, Vec<String>) {
    let state = sim.state.step(&step.into()).unwrap();
    let reasons = block_reasons(&sim.state, &step.into(), sim.now);
    (
        display_status(&sim.state, state, sim.now),
        reasons.into_iter().map(|(_, why)| why).collect(),
    )
}

/// Makes the world healthy again, and runs the reopened step and the later ones to the end.
fn assert_ends_after_rerun(mut sim: Sim<Scripted>, again: bool) {
    assert_eq!(sim.current().as_deref(), Some("stop"));
    let why = sim
        .state
        .current_step()
        .unwrap()
        .reopen_reason
        .clone()
        .unwrap();
    assert_eq!(why, "this step's result on s1, s3 has changed: it is open");
    let (condition, reasons) = seen(&sim, "change");
    assert_eq!(condition, StepDisplayStatus::Blocked);
    assert_eq!(
        reasons[0],
        "continues after \u{201c}Stop\u{201d}, which has to run again first"
    );
    let later = [
        Command::Retry {
            step: "change".into(),
            host: "local".into(),
        },
        Command::ByHand {
            step: "change".into(),
            host: None,
            reason: "with my hands".to_owned(),
        },
        Command::Override {
            step: "change".into(),
            host: "local".into(),
            gate: 0,
            typed: String::new(),
            reason: "it is so".to_owned(),
        },
    ];
    for command in later {
        assert!(
            matches!(sim.send(&command), Err(Refusal::NotYet(why)) if why == reasons[0]),
            "{command:?}"
        );
    }
    (sim.world.attempt, sim.world.check) = (None, None);
    let before = sim.done.len();
    sim.run().unwrap();
    sim.settle(100);
    let ran: Vec<_> = sim
        .done
        .iter()
        .skip(before)
        .map(|(_, _, kind)| kind.name())
        .collect();
    assert_eq!(ran[..2], ["service"; 2], "on the hosts where it has to be");
    assert_eq!(ran.iter().filter(|kind| **kind == "service").count(), 2);
    assert_eq!(ran.contains(&"command"), !again, "{ran:?}");
    assert_eq!(sim.state.drift, []);
    assert_eq!(
        sim.replay().current_step().map(|step| step.id.clone()),
        sim.state.current_step().map(|step| step.id.clone())
    );
    if again {
        assert_eq!(sim.current().as_deref(), Some("change"));
        let retry = sim.send(&Command::Retry {
            step: "change".into(),
            host: "local".into(),
        });
        // After a resume, the phrase must be typed again.
        if sim
            .events
            .iter()
            .any(|(_, event)| matches!(event, Event::Resumed { .. }))
        {
            assert!(
                matches!(&retry, Err(Refusal::NotYet(why)) if why.contains("r asks for it again")),
                "{retry:?}"
            );
            sim.run().unwrap();
        } else {
            retry.unwrap();
        }
    }
    sim.settle(100);
    assert!(sim.state.is_over(), "stuck at {:?}", sim.current());
}

const OPEN_AGAIN: fn(&CheckRequest) -> Option<Report> = |check| {
    (check.host.as_str() != "s2" && matches!(check.purpose, CheckPurpose::Recheck { .. }))
        .then(|| Report::fails("it is open"))
};

#[test]
fn a_refusing_guard_reopens_an_earlier_step_that_drifted() {
    let mut sim = refused_change();
    sim.world.check = Some(OPEN_AGAIN);
    sim.run().unwrap();
    while sim.run_one_effect() {}
    assert_ends_after_rerun(sim, true);
}

#[test]
fn resume_reopens_a_drifted_step_after_a_later_one_started() {
    let mut sim = refused_change();
    sim.run().unwrap();
    while sim.run_one_effect() {}
    assert_eq!(sim.current().as_deref(), Some("change"));
    sim.world.check = Some(OPEN_AGAIN);
    sim.send(&resume()).unwrap();
    while sim.run_one_effect() {}
    assert_ends_after_rerun(sim, true);
}

#[test]
fn a_drifted_step_is_reopened_once_a_later_doubt_is_settled() {
    for happened in [true, false] {
        let mut sim = refused_change();
        sim.world.attempt = None;
        sim.world.check = Some(OPEN_AGAIN);
        sim.run().unwrap();
        // The process dies after it has started the change.
        sim.pending.clear();
        sim.send(&resume()).unwrap();
        while sim.run_one_effect() {}
        assert_eq!(sim.current().as_deref(), Some("change"));
        let (condition, reasons) = seen(&sim, "change");
        assert_eq!(condition, StepDisplayStatus::InDoubt);
        assert!(
            reasons[0].contains("\u{201c}Stop\u{201d} has to run again first"),
            "{reasons:?}"
        );
        let RowStatus::InDoubt { attempt, .. } =
            sim.state.current_step().unwrap().rows[0].status.clone()
        else {
            panic!()
        };
        sim.send(&Command::ResolveDoubt {
            attempt,
            happened,
            reason: "the file tells".to_owned(),
        })
        .unwrap();
        while sim.run_one_effect() {}
        assert_ends_after_rerun(sim, !happened);
    }
}

#[test]
fn a_drifted_step_is_not_reopened_after_an_abandon() {
    let mut sim = refused_change();
    sim.world.check = Some(OPEN_AGAIN);
    sim.run().unwrap();
    let abandon = Command::Abandon {
        reason: "wrong cluster".to_owned(),
    };
    // The engineer abandons after the refusal, before the drift checks have answered.
    sim.run_one_effect();
    sim.send(&abandon).unwrap();
    for _ in 0..20 {
        while sim.run_one_effect() {}
        if sim.state.is_over() {
            break;
        }
        sim.run()
            .unwrap_or_else(|refusal| panic!("{:?}: {refusal}", sim.current()));
    }
    assert!(sim.state.is_over());
    assert_eq!(sim.state.step(&"stop".into()).unwrap().reopen_reason, None);
}

#[test]
fn nothing_starts_while_paused() {
    let mut sim = sim(Scripted::default());
    sim.send(&Command::Pause).unwrap();
    assert!(matches!(sim.run(), Err(Refusal::NotYet(_))));
    sim.send(&Command::Continue).unwrap();
    sim.run().unwrap();
}

#[test]
fn a_required_step_cannot_be_skipped() {
    let mut sim = sim(Scripted::default());
    let skip = Command::Skip {
        step: "stop".into(),
        reason: "no time for it".to_owned(),
    };
    assert!(matches!(sim.send(&skip), Err(Refusal::NotYet(_))));
}

#[test]
fn gates_are_checked_for_a_step_done_by_hand() {
    let mut sim = sim(Scripted::default());
    sim.send(&Command::ByHand {
        step: "stop".into(),
        host: None,
        reason: "stopped them on the console".to_owned(),
    })
    .unwrap();
    assert!(sim.done.is_empty());
    sim.settle(100);
    assert!(sim.done.is_empty());
    assert_eq!(sim.current().as_deref(), Some("change"));
    assert!(matches!(
        sim.send(&Command::Answer {
            input: "how".into(),
            given: GivenAnswer::Secret
        }),
        Err(Refusal::BadAnswer { .. })
    ));
    let finding = sim.state.step(&"stop".into()).unwrap().rows[0].gates[0]
        .observation
        .as_ref()
        .unwrap()
        .finding;
    assert_eq!(finding, Finding::Holds);
}

#[test]
fn a_step_wrongly_marked_as_done_by_hand_needs_its_phrase() {
    let is_open = |check: &CheckRequest| {
        matches!(typed(&check.kind), Typed::Port(_)).then(|| Report::fails("the port is open"))
    };
    let mut sim = sim(Scripted {
        check: Some(is_open),
        ..Scripted::default()
    });
    sim.send(&Command::ByHand {
        step: "stop".into(),
        host: None,
        reason: "somebody said so".to_owned(),
    })
    .unwrap();
    sim.settle(20);
    assert_eq!(sim.current().as_deref(), Some("stop"));
    for host in ["s1", "s2", "s3"] {
        let again = sim.send(&Command::Retry {
            step: "stop".into(),
            host: host.into(),
        });
        assert!(
            matches!(&again, Err(Refusal::NotYet(why)) if why.contains("nobody has confirmed")),
            "{again:?}"
        );
    }
    let wordless = Command::Run {
        step: "stop".into(),
        typed: None,
        shown: String::new(),
        seen_seq: sim.state.seq,
        unattended: false,
    };
    assert!(matches!(
        sim.send(&wordless),
        Err(Refusal::WrongPhrase { .. })
    ));
    assert!(sim.done.is_empty());

    sim.run().unwrap();
    sim.settle(20);
    assert_eq!(sim.done.len(), 3, "once on each host");
    assert!(
        sim.state
            .step(&"stop".into())
            .unwrap()
            .rows
            .iter()
            .all(|row| row.by_hand.is_none())
    );
    // From here on, it behaves like any confirmed step.
    assert!(matches!(sim.run(), Err(Refusal::NotYet(_))));
    sim.send(&Command::Retry {
        step: "stop".into(),
        host: "s1".into(),
    })
    .unwrap();
    assert!(sim.replay().step(&"stop".into()).unwrap().confirmed);
}

const ASIDE: &str = r#"
format: 1
id: aside
title: Aside
summary: Each host has a place of its own for what is moved.
needs: { groups: { schedulers: { vars: [http_at] } } }
phases:
  - id: one
    title: One
    steps:
      - id: move
        title: Move
        why: w
        expect: e
        by_hand: b
        on: schedulers
        danger: destroys
        confirm: { type: move it }
        undo: inverse
        do:
          - files: { move_aside: { path: /srv/log } }
            register: aside
        gates:
          - files: { exists: { path: "{{ outputs.aside.to }}" } }
"#;

/// Marking one host as done by hand starts nothing on the others, and their outputs are not used for it.
#[test]
fn done_by_hand_on_one_host_applies_only_to_that_host() {
    let fails_on_s2 = |order: &ActionRequest| {
        (order.host.as_str() == "s2")
            .then(|| Outcome::failed("it is not as it was judged".to_owned()))
    };
    let mut sim = Sim::new(
        ASIDE,
        Mode::Recovery,
        Scripted {
            attempt: Some(fails_on_s2),
            ..Scripted::default()
        },
    );
    sim.begin();
    let by_hand = Command::ByHand {
        step: "move".into(),
        host: Some("s2".into()),
        reason: "moved it on the console".to_owned(),
    };
    assert!(
        matches!(sim.send(&by_hand), Err(Refusal::NotYet(why)) if why.contains("start it (r)"))
    );
    sim.settle(100);
    assert_eq!(
        (
            sim.done.len(),
            sim.state.step(&"move".into()).unwrap().rows.len()
        ),
        (0, 0)
    );

    sim.run_step(&"move".into()).unwrap();
    sim.settle(100);
    let row =
        |sim: &Sim<Scripted>, at: usize| sim.state.step(&"move".into()).unwrap().rows[at].clone();
    assert!(matches!(row(&sim, 1).status, RowStatus::Stopped { .. }));
    sim.send(&by_hand).unwrap();
    sim.settle(100);
    assert!(sim.state.is_over(), "stuck at {:?}", sim.current());
    let places = [0, 2].map(|at| match typed(&row(&sim, at).gates[0].rendered.kind) {
        Typed::Files(Files::Exists { path }) => path.to_string(),
        other => panic!("{other:?}"),
    });
    assert!(
        places[0] != places[1] && places.iter().all(|place| place.starts_with("/srv/log.")),
        "{places:?}"
    );
    let why = row(&sim, 1).gates[0].rendered.not_needed.clone().unwrap();
    assert!(
        why.contains("by hand") && why.contains("outputs.aside.to"),
        "{why}"
    );
}

const CHOICE: &str = r#"
format: 1
id: choice
title: Choice
summary: What is chosen is looked at before anything is changed.
needs: { groups: { schedulers: { vars: [http_at] } } }
phases:
  - id: one
    title: One
    steps:
      - id: choose
        title: Choose
        why: w
        expect: e
        by_hand: b
        danger: reads
        confirm: key
        inputs:
          - { id: which, title: Which, type: choice, choices: [newest, older] }
        do:
          - command: { argv: [look, "{{ inputs.which }}"], reads: true }
            register: looked
      - id: judge
        title: Judge
        why: w
        expect: e
        by_hand: b
        danger: reads
        confirm: key
        checklist:
          - { id: told, text: They know. }
      - id: change
        title: Change
        why: w
        expect: e
        by_hand: b
        danger: changes
        confirm: key
        undo: { none: "there is none" }
        do:
          - command: { argv: [change, "{{ inputs.which }}"] }
        gates:
          - files: { exists: { path: /done } }
      - id: tell
        title: Tell
        why: w
        expect: e
        by_hand: b
        danger: reads
        confirm: key
"#;

fn go_back(step: &str) -> Command {
    Command::GoBack {
        step: step.into(),
        reason: "the owners want another one".to_owned(),
    }
}

#[test]
fn the_user_can_go_back_to_a_choice_until_the_first_change() {
    let mut sim = Sim::new(CHOICE, Mode::Recovery, Scripted::default());
    sim.begin();
    assert!(
        matches!(sim.send(&go_back("choose")), Err(Refusal::NotYet(_))),
        "it is not over"
    );
    sim.answer_input("which", "newest").unwrap();
    sim.run().unwrap();
    assert!(
        matches!(sim.send(&go_back("choose")), Err(Refusal::NotYet(_))),
        "it runs"
    );
    sim.settle(10);
    assert_eq!(sim.current().as_deref(), Some("judge"));
    sim.tick_all();
    let wordless = Command::GoBack {
        step: "choose".into(),
        reason: " ".to_owned(),
    };
    assert!(matches!(sim.send(&wordless), Err(Refusal::NoReason)));
    assert!(matches!(
        sim.send(&go_back("nowhere")),
        Err(Refusal::NoSuch(_))
    ));
    sim.send(&go_back("choose")).unwrap();

    // The steps are reset: they have no answers, outputs or ticks.
    assert_eq!(sim.current().as_deref(), Some("choose"));
    assert!(sim.state.answers.is_empty() && sim.state.outputs.is_empty());
    assert!(
        matches!(sim.run(), Err(Refusal::NotYet(_))),
        "it is asked again"
    );
    sim.answer_input("which", "older").unwrap();
    sim.run().unwrap();
    sim.settle(10);
    assert!(sim.state.step(&"judge".into()).unwrap().ticked.is_empty());
    assert!(
        matches!(sim.run(), Err(Refusal::NotYet(_))),
        "it is ticked again"
    );
    sim.tick_all();
    sim.run().unwrap();
    let refolded = sim.replay();
    assert_eq!(refolded.answers, sim.state.answers);
    assert_eq!(
        refolded.current_step().map(|step| &step.id),
        sim.state.current_step().map(|step| &step.id)
    );

    // After the first change, going back is refused. Only an undo is possible.
    sim.run().unwrap();
    sim.settle(10);
    assert_eq!(sim.current().as_deref(), Some("tell"));
    let changes: Vec<_> = sim
        .done
        .iter()
        .filter(|(_, _, kind)| format!("{kind:?}").contains("change"))
        .collect();
    assert!(
        matches!(changes.as_slice(), [(_, _, kind)] if format!("{kind:?}").contains("older")),
        "{changes:?}"
    );
    for step in ["choose", "judge", "change"] {
        let refused = sim.send(&go_back(step));
        assert!(
            matches!(&refused, Err(Refusal::NotYet(why)) if why.contains("may have changed")),
            "{refused:?}"
        );
    }
}

#[test]
fn a_check_result_after_the_end_is_ignored() {
    let mut sim = Sim::new(CHOICE, Mode::Recovery, Scripted::default());
    sim.begin();
    sim.answer_input("which", "newest").unwrap();
    while !matches!(sim.state.lifecycle, SessionLifecycle::Ended { .. }) {
        sim.tick_all();
        sim.run().unwrap();
        sim.settle(10);
    }
    let before = sim.state.seq;
    let late = CheckPurpose::Gate {
        step: "change".into(),
        host: HostName::from("local"),
        gate: 0,
        epoch: 0,
    };
    sim.send(&Command::Checked {
        purpose: late,
        report: Report::new(Finding::Fails, "gone"),
    })
    .unwrap();
    sim.send(&Command::ClockJumped { by_ms: 60_000 }).unwrap();
    assert_eq!(sim.state.seq, before);
    assert!(matches!(sim.send(&go_back("choose")), Err(Refusal::Over)));
}

/// A later step that has not started may use the same register.
#[test]
fn going_back_keeps_the_outputs_of_earlier_steps() {
    let again = "        do:\n          - command: { argv: [look, again], reads: true }\n            register: looked\n";
    let mut sim = Sim::new(
        &format!("{CHOICE}{again}"),
        Mode::Recovery,
        Scripted::default(),
    );
    sim.begin();
    sim.answer_input("which", "newest").unwrap();
    sim.run().unwrap();
    sim.settle(10);
    sim.tick_all();
    sim.run().unwrap();
    sim.settle(10);
    assert_eq!(sim.current().as_deref(), Some("change"));
    let found = sim.state.outputs.clone();
    assert!(!found.is_empty());
    sim.send(&go_back("judge")).unwrap();
    assert_eq!(
        (sim.current().as_deref(), &sim.state.outputs),
        (Some("judge"), &found)
    );
}

const PUT_BACK: &str = r#"
format: 1
id: putback
title: Put back
summary: What is moved aside is put back at the end.
needs: { groups: { schedulers: { vars: [http_at] } } }
phases:
  - id: one
    title: One
    steps:
      - id: move
        title: Move
        why: w
        expect: e
        by_hand: b
        on: schedulers
        danger: changes
        confirm: key
        undo: inverse
        holds_until: back
        do:
          - files: { move_aside: { path: /srv/log } }
            register: aside
        gates:
          - files: { exists: { path: "{{ outputs.aside.to }}" } }
  - id: two
    title: Two
    always: true
    steps:
      - id: back
        title: Back
        why: w
        expect: e
        by_hand: b
        danger: changes
        confirm: key
        idempotent: true
        undo: { none: "it is the undoing" }
        do:
          - undo: everything
"#;

/// Renamed files exist until they are restored. The restore fails once on one host.
#[derive(Default)]
struct PutBack {
    back: Vec<HostName>,
    failed: bool,
}

impl World for PutBack {
    fn attempt(&mut self, order: &ActionRequest) -> Outcome {
        if matches!(typed(&order.kind), Typed::Files(Files::MoveBack { .. })) {
            if order.host.as_str() == "s1" && !self.failed {
                self.failed = true;
                return Outcome::failed("no space left".to_owned());
            }
            self.back.push(order.host.clone());
        }
        Outcome::Done(report(&order.kind, order.host.as_str()))
    }

    fn check(&mut self, check: &CheckRequest) -> Report {
        if self.back.contains(&check.host) {
            Report::fails("it is gone")
        } else {
            Report::passes("it is there")
        }
    }
}

/// On one host, someone has put other files at the original path.
struct Replaced;

impl World for Replaced {
    fn attempt(&mut self, order: &ActionRequest) -> Outcome {
        if matches!(typed(&order.kind), Typed::Files(Files::MoveBack { .. }))
            && order.host.as_str() == "s2"
        {
            return Outcome::Done(Report::fails("another log is there"));
        }
        Outcome::Done(report(&order.kind, order.host.as_str()))
    }

    fn check(&mut self, _: &CheckRequest) -> Report {
        Report::passes("it is there")
    }
}

#[test]
fn undo_leaves_foreign_files_reports_them_and_continues() {
    let mut sim = Sim::new(PUT_BACK, Mode::Recovery, Replaced);
    sim.begin();
    sim.run().unwrap();
    sim.settle(50);
    sim.run().unwrap();
    sim.settle(50);
    assert_eq!((sim.current(), sim.state.open_changes().count()), (None, 0));
    let left: Vec<_> = sim
        .state
        .changes_left_as_found()
        .map(|entry| entry.host.as_str())
        .collect();
    assert_eq!(left, ["s2"]);
    let SessionLifecycle::Ended { outcome, .. } = &sim.state.lifecycle else {
        panic!("{:?}", sim.state.lifecycle)
    };
    assert!(outcome.contains("not undone on s2"), "{outcome}");
}

#[test]
fn an_undone_change_does_not_count_as_drift() {
    let mut sim = Sim::new(PUT_BACK, Mode::Recovery, PutBack::default());
    sim.begin();
    sim.run().unwrap();
    sim.settle(50);
    assert_eq!(sim.current().as_deref(), Some("back"));
    sim.run().unwrap();
    sim.settle(50);
    assert!(
        sim.world.failed && sim.world.back.len() == 2,
        "{:?}",
        sim.world.back
    );
    assert_eq!(
        sim.current().as_deref(),
        Some("back"),
        "what was put back is not moved aside again"
    );
    sim.send(&Command::Retry {
        step: "back".into(),
        host: "local".into(),
    })
    .unwrap();
    sim.settle(50);
    assert_eq!((sim.state.open_changes().count(), sim.current()), (0, None));
}

const ELECTIONS: &str = r#"
format: 1
id: elections
title: Elections
summary: Who led, after the schedulers were stopped.
needs: { groups: { schedulers: { vars: [log_file] } }, services: [scheduler] }
phases:
  - id: one
    title: One
    steps:
      - id: stop
        title: Stop
        why: w
        expect: e
        by_hand: b
        on: schedulers
        danger: changes
        confirm: key
        idempotent: true
        undo: { none: "nothing follows" }
        do:
          - service: { stop: scheduler }
      - id: logs
        title: Logs
        why: w
        expect: e
        by_hand: b
        on: schedulers
        danger: reads
        confirm: none
        do:
          - log_lines: { file: "{{ host.log_file }}" }
            register: logs
      - id: led
        title: Led
        why: w
        expect: e
        by_hand: b
        danger: reads
        confirm: none
        do:
          - replica: { path: /db }
            register: replicas
          - verdict: { replicas: replicas, logs: logs, quorum: "2", flapping: "", messages: "", damaged: "" }
            register: led
"#;

/// Records the stops that are passed to the `verdict` action.
#[derive(Default)]
struct Judge {
    stops: Vec<(i64, i64)>,
}

impl World for Judge {
    fn attempt(&mut self, order: &ActionRequest) -> Outcome {
        if matches!(typed(&order.kind), Typed::Verdict(_)) {
            self.stops.clone_from(&order.earlier_outputs.own_stops);
        }
        Outcome::Done(report(&order.kind, order.host.as_str()))
    }

    fn check(&mut self, _: &CheckRequest) -> Report {
        Report::passes("so")
    }
}

#[test]
fn the_verdict_gets_the_stops_of_the_session() {
    let mut sim = Sim::new(ELECTIONS, Mode::Recovery, Judge::default());
    sim.begin();
    sim.run().unwrap();
    sim.settle(50);
    assert_eq!(sim.world.stops.len(), 3);
    for &(from, to) in &sim.world.stops {
        assert!(from <= to && to <= sim.now.utc_ms, "{from} to {to}");
    }
}

/// A step runs a custom read-only command, and a condition depends on its output.
const PRINTED: &str = r#"
format: 1
id: small
title: Small
summary: It ends early where all is well.
phases:
  - id: one
    title: One
    steps:
      - id: look
        title: Look
        why: w
        expect: e
        by_hand: b
        danger: reads
        do:
          - { command: { argv: [look], reads: true, capture: json }, register: node }
        ends: { when: { text: "{{ outputs.node.healty }}", is: "yes" }, outcome: healthy }
      - id: change
        title: Change
        why: w
        expect: e
        by_hand: b
        danger: changes
        confirm: key
        undo: { none: "there is none" }
        do:
          - command: { argv: [change] }
        gates:
          - files: { exists: { path: /done } }
            within: 40s
"#;

#[test]
fn a_condition_on_a_missing_output_blocks_the_session() {
    let attempt = |order: &ActionRequest| {
        let printed = serde_json::json!({ "healthy": "yes" });
        matches!(typed(&order.kind), Typed::Command(command) if command.reads)
            .then(|| Outcome::Done(Report::passes("it printed something").with_outputs(printed)))
    };
    let walk = |runbook: &str| {
        let mut sim = Sim::new(
            runbook,
            Mode::Recovery,
            Scripted {
                attempt: Some(attempt),
                ..Scripted::default()
            },
        );
        sim.begin();
        sim.settle(100);
        sim
    };
    let mut sim = walk(PRINTED);
    assert!(matches!(sim.run(), Err(Refusal::NotYet(why)) if why.contains("outputs.node.healty")));
    assert!(walk(&PRINTED.replace("healty", "healthy")).state.is_over());
    let asked = PRINTED.replace("ends:", "# ends:").replace(
        "confirm: key",
        "confirm: key\n        when: { not: { text: \"{{ outputs.node.healty }}\", is: \"yes\" } }",
    );
    assert!(
        matches!(walk(&asked).run(), Err(Refusal::NotYet(why)) if why.contains("whether this step is needed"))
    );
}

/// For example, hashing a large file takes long.
#[test]
fn a_check_gets_the_time_limit_of_its_gate() {
    let mut sim = Sim::new(
        &PRINTED.replace("ends:", "# ends:"),
        Mode::Recovery,
        Scripted::default(),
    );
    sim.begin();
    sim.settle(100);
    sim.run().unwrap();
    for _ in 0..20 {
        let looks = |effect: &session::Effect| match effect {
            session::Effect::Check(check) => Some(check.timeout_ms),
            _ => None,
        };
        if let Some(timeout_ms) = sim.pending.iter().find_map(looks) {
            return assert_eq!(timeout_ms, 40_000);
        }
        sim.run_one_effect();
    }
    panic!("nothing was looked at");
}
