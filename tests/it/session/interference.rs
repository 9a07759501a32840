//! Someone else changes the cluster between two steps. Each case was found by a run in a simulated world that
//! interferes.

use std::collections::BTreeMap;

use super::{
    sim::{Healthy, Sim, World, report},
    walk::{aurora_runbook, run_until},
};
use crate::typed::{Typed, typed};
use actions::kinds::{Files, Process, Service};
use runbook::{Mode, kind::Kind, model::HostName};
use session::{
    ActionRequest, Availability, CheckRequest, Command, EarlierOutputs, Event, Finding, Outcome,
    Report, RowStatus, SessionLifecycle, StepStatus, block_reasons,
};

/// Schedulers that elect no leader after their normal start.
struct Leaderless;

impl World for Leaderless {
    fn attempt(&mut self, order: &ActionRequest) -> Outcome {
        Outcome::Done(report(&order.kind, order.host.as_str()))
    }

    fn check(&mut self, check: &CheckRequest) -> Report {
        match typed(&check.kind) {
            Typed::Leader(leader) if !leader.prepared => Report::fails("nobody leads"),
            _ => report(&check.kind, check.host.as_str()),
        }
    }
}

/// The gate that finds the leader is overridden. The next step reports that its host is unknown, and can be skipped.
#[test]
fn a_step_with_an_unknown_host_is_blocked_with_a_reason() {
    let mut sim = Sim::new(aurora_runbook(), Mode::Recovery, Leaderless);
    sim.begin();
    run_until(&mut sim, "registered");
    for _ in 0..20 {
        sim.run_one_effect();
    }
    let (step, host) = ("registered".into(), "local".into());
    sim.send(&Command::Override {
        typed: sim.state.override_phrase(&step, &host, 0),
        step,
        host,
        gate: 0,
        reason: "it is known to lead".to_owned(),
    })
    .unwrap();
    while sim.current().as_deref() == Some("registered") {
        assert!(sim.run_one_effect());
    }
    let step = sim.state.current_step().unwrap().clone();
    assert_eq!(
        (step.id.as_str(), &step.status),
        ("sweep-time", &StepStatus::Ready)
    );
    let why = block_reasons(&sim.state, &step.id, sim.now);
    assert!(
        why[0].1.contains("unknown on which host this step runs"),
        "{why:?}"
    );
    sim.send(&Command::Skip {
        step: step.id,
        reason: "nobody knows".to_owned(),
    })
    .unwrap();
}

/// Schedulers that a colleague may start again while the session cleans up.
struct Started {
    up: bool,
    stops: usize,
}

impl World for Started {
    fn attempt(&mut self, order: &ActionRequest) -> Outcome {
        if order.kind.stopped_service().is_some() {
            (self.up, self.stops) = (false, self.stops + 1);
        }
        match typed(&order.kind) {
            // The log was read while a process had it open.
            Typed::Verdict(verdict) if self.up && verdict.replicas == "last" => {
                Outcome::failed("a replica was open in a process while it was read".to_owned())
            }
            _ => Outcome::Done(report(&order.kind, order.host.as_str())),
        }
    }

    fn check(&mut self, check: &CheckRequest) -> Report {
        match typed(&check.kind) {
            Typed::Process(Process::Absent(_)) if self.up => Report::fails("a scheduler runs"),
            _ => report(&check.kind, check.host.as_str()),
        }
    }
}

/// A scheduler is started just before the last verdict on its log. It is stopped, and the logs are read again.
#[test]
fn a_start_before_the_last_verdict_repeats_stop_and_log_reads() {
    let mut sim = Sim::new(
        aurora_runbook(),
        Mode::Recovery,
        Started {
            up: false,
            stops: 0,
        },
    );
    sim.begin();
    run_until(&mut sim, "logs-at-rest");
    sim.world.up = true;
    let before = sim.world.stops;
    while sim.current().as_deref() != Some("stop-for-cleanup") {
        assert!(sim.run_one_effect(), "{:?}", sim.current());
    }
    sim.run().unwrap();
    run_until(&mut sim, "start-normal");
    assert_eq!(sim.world.stops, before + 3);
    let reads = sim.done.iter().filter(|(_, host, kind)| {
        host.as_str() == "s1" && matches!(typed(kind), Typed::Replica(_))
    });
    assert_eq!(reads.count(), 4, "as found, stopped, and twice at the end");
}

/// The logs can be read again after an abandon too, because someone may have fixed one in the meantime.
#[test]
fn the_user_can_go_back_to_cleanup_steps_after_an_abandon() {
    let mut sim = Sim::new(
        aurora_runbook(),
        Mode::Recovery,
        Started {
            up: false,
            stops: 0,
        },
    );
    sim.begin();
    run_until(&mut sim, "set-flags");
    sim.send(&Command::Abandon {
        reason: "not today".to_owned(),
    })
    .unwrap();
    run_until(&mut sim, "start-normal");
    assert!(matches!(
        sim.state.lifecycle,
        SessionLifecycle::Ending { .. }
    ));
    let back = |step: &str| Command::GoBack {
        step: step.into(),
        reason: "a log was mended".to_owned(),
    };
    assert!(
        sim.send(&back("judge"))
            .unwrap_err()
            .to_string()
            .contains("the session is ending")
    );
    sim.send(&back("logs-at-rest")).unwrap();
    assert_eq!(sim.current().as_deref(), Some("logs-at-rest"));
}

/// Identifies the files with which someone replaces a replica.
const REPLACED: u32 = 77;

/// Replicas whose files somebody may replace. A scheduler that starts writes to its own.
#[derive(Default)]
struct Replaced {
    files: BTreeMap<String, u32>,
    refused: usize,
}

impl Replaced {
    fn seen(&self, kind: &Kind, host: &str, known: &EarlierOutputs) -> Report {
        let files = self
            .files
            .get(host)
            .copied()
            .unwrap_or_default()
            .to_string();
        match typed(kind) {
            Typed::LogFits(fits) => {
                let judged = &known[&fits.judged.as_str().into()][&host.into()]["state"];
                // If a scheduler was started with the checked log, its later writes agree with those of the others.
                let own = *judged != files && self.files[host] < REPLACED;
                Report::new(
                    if *judged == files || own {
                        Finding::Holds
                    } else {
                        Finding::Fails
                    },
                    "its log",
                )
            }
            Typed::Replica(_) => Report::passes("read")
                .with_outputs(serde_json::json!({ "state": files, "last": "7" })),
            _ => report(kind, host),
        }
    }
}

impl World for Replaced {
    fn attempt(&mut self, order: &ActionRequest) -> Outcome {
        let host = order.host.as_str();
        if let Some(seen) = order
            .guards
            .iter()
            .map(|guard| self.seen(guard, host, &order.earlier_outputs))
            .find(|seen| seen.finding != Finding::Holds)
        {
            self.refused += 1;
            return Outcome::refused(seen.seen);
        }
        if matches!(typed(&order.kind), Typed::Service(Service::Start(_))) {
            *self.files.entry(host.to_owned()).or_default() += 1;
        }
        Outcome::Done(self.seen(&order.kind, host, &order.earlier_outputs))
    }

    fn check(&mut self, check: &CheckRequest) -> Report {
        self.seen(&check.kind, check.host.as_str(), &check.earlier_outputs)
    }
}

/// A log is replaced while the user reads about the last start. Its scheduler is not started, and the clean-up can be
/// repeated from its first step. A scheduler's own writes since its start do not count as a replacement.
#[test]
fn no_scheduler_starts_if_its_log_was_replaced_after_the_verdict() {
    let mut sim = Sim::new(aurora_runbook(), Mode::Recovery, Replaced::default());
    sim.begin();
    run_until(&mut sim, "start-normal");
    sim.world.files.insert("s2".to_owned(), REPLACED);
    sim.run().unwrap();
    while sim.run_one_effect() && sim.world.refused == 0 {}
    for _ in 0..20 {
        sim.run_one_effect();
    }
    let row = |sim: &Sim<Replaced>, host: &str| {
        let step = sim.state.step(&"start-normal".into()).unwrap();
        step.row(&host.into()).map(|row| row.status.clone())
    };
    assert!(
        matches!(row(&sim, "s2"), Some(RowStatus::Stopped { .. })),
        "{:?}",
        row(&sim, "s2")
    );
    assert_eq!(sim.world.files["s2"], REPLACED, "it was not started");
    // A scheduler that was already started is started again, whatever it has written.
    assert!(matches!(
        row(&sim, "s1"),
        Some(RowStatus::Done { .. } | RowStatus::Verifying { .. })
    ));
    let reason = "a log was replaced".to_owned();
    sim.send(&Command::GoBack {
        step: "stop-for-cleanup".into(),
        reason,
    })
    .unwrap();
    run_until(&mut sim, "registered");
    assert_eq!(
        (sim.world.refused, sim.world.files["s2"]),
        (1, REPLACED + 1)
    );
}

/// Two hosts were done by hand, and the third is included again. The destructive action on it waits for the phrase.
#[test]
fn done_by_hand_starts_nothing_on_a_host_that_is_included_again() {
    let mut sim = Sim::new(aurora_runbook(), Mode::Recovery, Healthy);
    sim.begin();
    run_until(&mut sim, "move-aside");
    let (host, reason) = (HostName::from("s3"), "it is dead".to_owned());
    sim.send(&Command::ExcludeHost {
        host: host.clone(),
        reason: reason.clone(),
    })
    .unwrap();
    sim.send(&Command::ByHand {
        step: "move-aside".into(),
        host: None,
        reason: "done".to_owned(),
    })
    .unwrap();
    sim.send(&Command::IncludeHost {
        host: host.clone(),
        reason,
    })
    .unwrap();
    let moved = |sim: &Sim<Healthy>| {
        let moves = sim.events.iter().filter(|(_, event)| {
            matches!(
                            event,
                            Event::AttemptStarted {
            kind,
                                ..
                            } if matches!(typed(kind), Typed::Files(Files::MoveAside { .. }))
                        )
        });
        moves.count()
    };
    let step = sim.state.current_step().unwrap().clone();
    assert!(
        matches!(&step.row(&host).unwrap().status, RowStatus::Stopped { why, .. } if why.contains("by hand"))
    );
    assert_eq!(moved(&sim), 0);
    sim.run().unwrap();
    assert!(moved(&sim) > 0);
}

/// There is no leader, and the user overrides the gate. The outcome reports the evidence, not that the cluster is up.
#[test]
fn an_override_does_not_make_the_cluster_count_as_up() {
    let mut sim = Sim::new(aurora_runbook(), Mode::Recovery, Leaderless);
    sim.begin();
    run_until(&mut sim, "decide");
    sim.send(&Command::Abandon {
        reason: "not today".to_owned(),
    })
    .unwrap();
    run_until(&mut sim, "one-leads");
    for _ in 0..4 {
        sim.run_one_effect();
    }
    let (step, host) = ("one-leads".into(), "local".into());
    sim.send(&Command::Override {
        typed: sim.state.override_phrase(&step, &host, 0),
        step,
        host,
        gate: 0,
        reason: "it will".to_owned(),
    })
    .unwrap();
    while !sim.state.is_over() && sim.run_one_effect() {}
    assert_ne!(
        sim.state.cluster_health().unwrap().availability,
        Availability::Up
    );
}

#[test]
fn earlier_results_are_checked_often_enough_to_catch_a_restarting_service() {
    let runbook = "{ format: 1, id: own, title: Own, phases: [{ title: P, steps: [
        { title: A, danger: changes, confirm: key, idempotent: true, undo: { none: x }, do: [command: { argv: [stop] }], holds_until: c, gates: [files: { exists: { path: /a/b } }] },
        { title: B, danger: reads, gates: [{ command: { argv: [x], reads: true }, within: 45s }] },
        { title: C }] }] }";
    let world = super::cases::Scripted {
        check: Some(|check| (check.kind.name() == "command").then(|| session::Report::fails("no"))),
        ..Default::default()
    };
    let mut sim = super::sim::Sim::new(runbook, runbook::Mode::Recovery, world);
    sim.begin();
    sim.run().unwrap();
    while sim.now.mono_ms < 90_000 && sim.run_one_effect() {}
    let rechecks = sim
        .events
        .iter()
        .filter(|(_, event)| matches!(event, session::Event::RecheckStarted { .. }));
    assert_eq!(rechecks.count(), 4, "{:?}", sim.current());
}
