//! Moments between two steps at which somebody else acted: each was found by a walk through a world that interferes.

use std::collections::BTreeMap;

use super::{
    sim::{Fine, Sim, World, report},
    walk::{RUNBOOK, comes_to},
};
use firstlight::{
    actions::kinds::{Files, Process, Service, Typed, typed},
    runbook::{Mode, kind::Kind, model::HostName},
    session::{
        ActionRequest, CheckRequest, Command, EarlierOutputs, Event, Finding, Life, Outcome,
        Report, RowStatus, Serves, StepStatus, blocks,
    },
};

/// Schedulers of which nobody comes to lead once they were started for real.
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

/// The gate that would have told who leads counts without evidence: the next step says that it does not know where it runs, and
/// can be left out.
#[test]
fn a_step_whose_host_nobody_found_waits_and_says_so() {
    let mut sim = Sim::new(RUNBOOK, Mode::Recovery, Leaderless);
    sim.begin();
    comes_to(&mut sim, "registered");
    for _ in 0..20 {
        sim.answer_one();
    }
    let (step, host) = ("registered".into(), "local".into());
    sim.say(&Command::Override {
        step,
        host,
        gate: 0,
        reason: "it is known to lead".to_owned(),
    })
    .unwrap();
    while sim.current().as_deref() == Some("registered") {
        assert!(sim.answer_one());
    }
    let step = sim.state.current().unwrap().clone();
    assert_eq!(
        (step.id.as_str(), &step.status),
        ("sweep-time", &StepStatus::Ready)
    );
    let why = blocks(&sim.state, &step.id, sim.now);
    assert!(
        why[0].1.contains("unknown on which host this step runs"),
        "{why:?}"
    );
    sim.say(&Command::Skip {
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
            // What was read of a log that a process had open.
            Typed::Verdict(verdict) if self.up && verdict.replicas == "last" => Outcome::Failed {
                why: "a replica was open in a process while it was read".to_owned(),
            },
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

/// Started when its log is about to be judged for the last time: it is stopped again, and the logs are read anew.
#[test]
fn a_scheduler_started_before_the_last_judgement_is_stopped_and_the_logs_are_read_again() {
    let mut sim = Sim::new(
        RUNBOOK,
        Mode::Recovery,
        Started {
            up: false,
            stops: 0,
        },
    );
    sim.begin();
    comes_to(&mut sim, "logs-at-rest");
    sim.world.up = true;
    let before = sim.world.stops;
    while sim.current().as_deref() != Some("stop-for-cleanup") {
        assert!(sim.answer_one(), "{:?}", sim.current());
    }
    sim.run().unwrap();
    comes_to(&mut sim, "start-normal");
    assert_eq!(sim.world.stops, before + 3);
    let reads = sim.done.iter().filter(|(_, host, kind)| {
        host.as_str() == "s1" && matches!(typed(kind), Typed::Replica(_))
    });
    assert_eq!(reads.count(), 4, "as found, stopped, and twice at the end");
}

/// After an abandon the logs can be read anew as well: somebody may have mended one meanwhile.
#[test]
fn what_is_always_walked_can_be_gone_back_to_while_the_session_ends() {
    let mut sim = Sim::new(
        RUNBOOK,
        Mode::Recovery,
        Started {
            up: false,
            stops: 0,
        },
    );
    sim.begin();
    comes_to(&mut sim, "set-flags");
    sim.say(&Command::Abandon {
        reason: "not today".to_owned(),
    })
    .unwrap();
    comes_to(&mut sim, "start-normal");
    assert!(matches!(sim.state.life, Life::Ending { .. }));
    let back = |step: &str| Command::GoBack {
        step: step.into(),
        reason: "a log was mended".to_owned(),
    };
    assert!(
        sim.say(&back("judge"))
            .unwrap_err()
            .to_string()
            .contains("the session is ending")
    );
    sim.say(&back("logs-at-rest")).unwrap();
    assert_eq!(sim.current().as_deref(), Some("logs-at-rest"));
}

/// The files that somebody puts in the place of others.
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
                // What a scheduler writes that was started over what was judged fits what the others write.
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
            Typed::Replica(_) => Report::holds("read")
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
            .map(|guard| self.seen(guard, host, &order.known))
            .find(|seen| seen.finding != Finding::Holds)
        {
            self.refused += 1;
            return Outcome::Refused { why: seen.seen };
        }
        if matches!(typed(&order.kind), Typed::Service(Service::Start(_))) {
            *self.files.entry(host.to_owned()).or_default() += 1;
        }
        Outcome::Done(self.seen(&order.kind, host, &order.known))
    }

    fn check(&mut self, check: &CheckRequest) -> Report {
        self.seen(&check.kind, check.host.as_str(), &check.known)
    }
}

/// Replaced while a person reads what the last start means: that one is not started, and the clean-up can be done once more from
/// its first step. What the scheduler itself has written since its start does not count.
#[test]
fn no_scheduler_is_started_for_real_over_a_log_that_was_replaced_since_it_was_judged() {
    let mut sim = Sim::new(RUNBOOK, Mode::Recovery, Replaced::default());
    sim.begin();
    comes_to(&mut sim, "start-normal");
    sim.world.files.insert("s2".to_owned(), REPLACED);
    sim.run().unwrap();
    while sim.answer_one() && sim.world.refused == 0 {}
    for _ in 0..20 {
        sim.answer_one();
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
    // One that was started is started again, whatever it has written.
    assert!(matches!(
        row(&sim, "s1"),
        Some(RowStatus::Done { .. } | RowStatus::Verifying { .. })
    ));
    let reason = "a log was replaced".to_owned();
    sim.say(&Command::GoBack {
        step: "stop-for-cleanup".into(),
        reason,
    })
    .unwrap();
    comes_to(&mut sim, "registered");
    assert_eq!(
        (sim.world.refused, sim.world.files["s2"]),
        (1, REPLACED + 1)
    );
}

/// Two hosts were done by hand, and the third takes part again: what destroys something there waits for its phrase.
#[test]
fn a_host_that_takes_part_again_is_not_begun_by_a_claim() {
    let mut sim = Sim::new(RUNBOOK, Mode::Recovery, Fine);
    sim.begin();
    comes_to(&mut sim, "move-aside");
    let (host, reason) = (HostName::from("s3"), "it is dead".to_owned());
    sim.say(&Command::ExcludeHost {
        host: host.clone(),
        reason: reason.clone(),
    })
    .unwrap();
    sim.say(&Command::ByHand {
        step: "move-aside".into(),
        host: None,
        reason: "done".to_owned(),
    })
    .unwrap();
    sim.say(&Command::IncludeHost {
        host: host.clone(),
        reason,
    })
    .unwrap();
    let moved = |sim: &Sim<Fine>| {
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
    let step = sim.state.current().unwrap().clone();
    assert!(
        matches!(&step.row(&host).unwrap().status, RowStatus::Stopped { why, .. } if why.contains("by hand"))
    );
    assert_eq!(moved(&sim), 0);
    sim.run().unwrap();
    assert!(moved(&sim) > 0);
}

/// Nobody leads, and a person lets that count: the end says what was seen, and not that the cluster serves.
#[test]
fn what_counts_without_evidence_does_not_make_a_cluster_serve() {
    let mut sim = Sim::new(RUNBOOK, Mode::Recovery, Leaderless);
    sim.begin();
    comes_to(&mut sim, "decide");
    sim.say(&Command::Abandon {
        reason: "not today".to_owned(),
    })
    .unwrap();
    comes_to(&mut sim, "one-leads");
    for _ in 0..4 {
        sim.answer_one();
    }
    let (step, host) = ("one-leads".into(), "local".into());
    sim.say(&Command::Override {
        step,
        host,
        gate: 0,
        reason: "it will".to_owned(),
    })
    .unwrap();
    while !sim.state.is_over() && sim.answer_one() {}
    assert_ne!(sim.state.service().unwrap().serves, Serves::Yes);
}
