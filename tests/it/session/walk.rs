//! Runs the shipped runbook in a world where everything works, and with a crash at every point.

use super::sim::{Healthy, Sim, World, report};
use crate::typed::{Typed, typed};
use actions::kinds::{Port, Process, Service};
use aurora_kinds::Aurora;
use runbook::{Mode, kind::Kind};
use session::{
    ActionRequest, CheckRequest, Command, Effect, Event, Finding, Outcome, Report, RowStatus,
    SessionLifecycle, StepState, StepStatus, UndoStatus,
};

pub(crate) fn aurora_runbook() -> &'static str {
    runbook::shipped::RUNBOOKS[0].yaml()
}

/// Ticks the checklist of the current step and runs it, as a user does.
fn confirm_step(sim: &mut Sim<Healthy>) {
    sim.tick_all();
    sim.run()
        .unwrap_or_else(|refusal| panic!("{:?}: {refusal}", sim.current()));
}

fn walk(sim: &mut Sim<Healthy>) {
    if sim.state.lifecycle == SessionLifecycle::Opening {
        sim.begin();
    }
    for _ in 0..200 {
        sim.settle(10_000);
        if sim.state.is_over() {
            return;
        }
        confirm_step(sim);
    }
    panic!("no end: stuck at {:?}", sim.current());
}

#[test]
fn a_successful_run_leaves_nothing_to_undo() {
    let mut sim = Sim::new(aurora_runbook(), Mode::Recovery, Healthy);
    let left_stopped = |sim: &Sim<Healthy>| {
        sim.state
            .step_that_left_stopped()
            .map(|step| step.id.0.clone())
    };
    assert_eq!(left_stopped(&sim), None);
    sim.begin();
    run_until(&mut sim, "set-flags");
    assert_eq!(left_stopped(&sim).as_deref(), Some("stop-schedulers"));
    walk(&mut sim);
    assert_eq!(left_stopped(&sim), None);
    assert!(matches!(
        &sim.state.lifecycle,
        SessionLifecycle::Ended { why: None, .. }
    ));
    assert_eq!(sim.state.open_changes().count(), 0);
    // After a commit, the renamed log is not restored. The flags of every host are.
    let settled = sim
        .state
        .undo
        .iter()
        .filter(|entry| matches!(entry.status, UndoStatus::Settled { .. }))
        .count();
    assert_eq!(
        settled, 8,
        "three holds, three logs, the copied backup and what was staged"
    );
    let restored = sim
        .done
        .iter()
        .filter(|(_, _, kind)| matches!(typed(kind), Typed::Flags(flags) if format!("{flags:?}").starts_with("Restore")))
        .count();
    assert_eq!(restored, 3);
    let commits = sim
        .done
        .iter()
        .filter(|(_, _, kind)| format!("{kind:?}").contains("Commit"))
        .count();
    assert_eq!(commits, 1);
}

#[test]
fn replaying_the_journal_gives_the_same_state() {
    let mut sim = Sim::new(aurora_runbook(), Mode::Recovery, Healthy);
    walk(&mut sim);
    let folded = sim.replay();
    assert_eq!(folded.seq, sim.state.seq);
    assert_eq!(
        format!("{:?}", folded.undo),
        format!("{:?}", sim.state.undo)
    );
    assert_eq!(
        format!("{:?}", folded.lifecycle),
        format!("{:?}", sim.state.lifecycle)
    );
}

/// Truncates the journal after each event, as a crash does, resumes, and runs to the end.
#[test]
fn resume_after_any_crash_ends_and_destroys_nothing_twice() {
    let mut whole = Sim::new(aurora_runbook(), Mode::Recovery, Healthy);
    let opened = whole.state.clone();
    walk(&mut whole);
    // Cut after every start and end of an action, and after some of the other events.
    let counts = |event: &Event| {
        matches!(
            event,
            Event::AttemptStarted { .. } | Event::AttemptFinished { .. }
        )
    };
    for cut in crate::sample(
        (1..whole.events.len()).filter(|cut| cut % 5 == 0 || counts(&whole.events[cut - 1].1)),
    ) {
        let mut sim = whole.resumed_after_crash(&opened, cut, Healthy);
        walk(&mut sim);
        assert_eq!(sim.state.open_changes().count(), 0, "cut {cut}");
        // In this world, every check says that the action has happened, so no change runs again.
        let before: Vec<String> = whole
            .events
            .iter()
            .take(cut)
            .filter_map(|(_, event)| match event {
                Event::AttemptStarted { kind, host, .. } if !kind.is_read_only() => {
                    Some(format!("{host} {kind:?}"))
                }
                _ => None,
            })
            .collect();
        for (_, host, kind) in &sim.done {
            let again = format!("{host} {kind:?}");
            // The runbook marks these as idempotent.
            let repeatable = matches!(
                typed(kind),
                Typed::Service(_) | Typed::Isolation(_) | Typed::Aurora(Aurora::Backup { .. })
            );
            let harmless = repeatable || kind.is_read_only();
            // Restoring an original succeeds if it is already restored. Only an undo is repeated without asking.
            let undo = matches!(typed(kind), Typed::Flags(_)) && again.contains("Restore");
            assert!(
                harmless || undo || !before.contains(&again),
                "cut {cut}: {again} ran twice"
            );
        }
    }
}

/// Someone starts the schedulers again while the session is unattended. Guards and checks that require their absence
/// fail until they are stopped.
struct StartedAgain {
    up: bool,
    refused: usize,
}

impl World for StartedAgain {
    fn attempt(&mut self, order: &ActionRequest) -> Outcome {
        if matches!(
            typed(&order.kind),
            Typed::Service(Service::Stop(_) | Service::StopUnwatched(_))
        ) {
            self.up = false;
        } else if self.up && order.guards.iter().any(requires_no_process) {
            self.refused += 1;
            return Outcome::refused("a scheduler runs".to_owned());
        }
        Outcome::Done(report(&order.kind, order.host.as_str()))
    }

    fn check(&mut self, check: &CheckRequest) -> Report {
        if self.up && requires_no_process(&check.kind) {
            return Report::fails("a scheduler runs");
        }
        report(&check.kind, check.host.as_str())
    }
}

fn requires_no_process(kind: &Kind) -> bool {
    matches!(
        typed(kind),
        Typed::Process(Process::Absent(_) | Process::AbsentEverywhere { .. })
    )
}

/// Truncates the journal at the start of each change, starts the schedulers, and resumes. The session never gets stuck.
/// If a step needs stopped schedulers, they are stopped again first.
#[test]
fn schedulers_that_run_again_after_a_crash_are_stopped_again() {
    let mut whole = Sim::new(aurora_runbook(), Mode::Recovery, Healthy);
    let opened = whole.state.clone();
    walk(&mut whole);
    let handed_out =
        |event: &Event| matches!(event, Event::AttemptStarted { kind, .. } if !kind.is_read_only());
    let (mut reopened, mut refused) = (0, 0);
    for cut in (1..whole.events.len()).filter(|cut| handed_out(&whole.events[cut - 1].1)) {
        let mut sim = whole.resumed_after_crash(
            &opened,
            cut,
            StartedAgain {
                up: true,
                refused: 0,
            },
        );
        let mut rounds = 0;
        while !sim.state.is_over() {
            sim.settle(2_000);
            rounds += 1;
            assert!(
                rounds < 200,
                "cut {cut}: stuck at {:?}, {:?}",
                sim.current(),
                sim.state.drift
            );
            let Some(step) = sim.state.current_step().cloned() else {
                continue;
            };
            if step.status == StepStatus::Ready {
                sim.tick_all();
                sim.run()
                    .unwrap_or_else(|refusal| panic!("cut {cut}: {:?}: {refusal}", sim.current()));
            } else if let Some(row) = step
                .rows
                .iter()
                .find(|row| matches!(row.status, RowStatus::Stopped { .. }))
            {
                // The action was refused. Answer the pending drift checks, and retry as a user would.
                while (sim.state.is_busy() || !sim.state.rechecking.is_empty())
                    && sim.run_one_effect()
                {}
                // A phrase from before the crash must be typed again.
                if sim
                    .state
                    .step(&step.id)
                    .is_some_and(StepState::needs_phrase_again)
                {
                    drop(sim.run_step(&step.id));
                } else {
                    drop(sim.send(&Command::Retry {
                        step: step.id.clone(),
                        host: row.host.clone(),
                    }));
                }
            } else if let Some(problem) = sim.state.problem(sim.now) {
                // The step that stops them has a gate that fails.
                for command in problem.remedies[0].action.commands(&step.id, "", "") {
                    sim.send(&command).unwrap();
                }
            }
        }
        assert_eq!(sim.state.open_changes().count(), 0, "cut {cut}");
        reopened += usize::from(
            sim.events
                .iter()
                .any(|(_, event)| matches!(event, Event::StepReopened { .. })),
        );
        refused += sim.world.refused;
    }
    assert!(
        reopened > 3 && refused > 0,
        "{reopened} walks ran a step again, {refused} actions were refused"
    );
}

/// Schedulers with one leader. The staged backup is in the memory of one scheduler, and is lost with its process.
struct Elects {
    leader: &'static str,
    staged: bool,
    committed: usize,
}

impl Elects {
    fn leads(&self, host: &str) -> bool {
        host == self.leader
    }

    fn seen(&self, kind: &Kind, host: &str) -> Report {
        match typed(kind) {
            Typed::Leader(leader)
                if leader
                    .is
                    .as_ref()
                    .is_some_and(|wanted| !self.leads(wanted.as_str())) =>
            {
                Report::fails(format!("{} leads", self.leader))
            }
            Typed::Leader(_) => Report::passes(format!("{} leads", self.leader)).with_outputs(
                serde_json::json!({ "name": self.leader, "url": "http://127.0.0.1:8081" }),
            ),
            Typed::Aurora(Aurora::Staged { tasks, .. }) if self.committed == 0 => {
                let none_wanted = tasks.as_ref().is_some_and(|tasks| tasks.as_str() == "none");
                match self.staged && self.leads(host) {
                    there if there != none_wanted => report(kind, host),
                    there => Report::fails(if there {
                        "something is staged"
                    } else {
                        "nothing is staged"
                    }),
                }
            }
            _ => report(kind, host),
        }
    }
}

impl World for Elects {
    fn attempt(&mut self, order: &ActionRequest) -> Outcome {
        let host = order.host.as_str();
        let refuses = order
            .guards
            .iter()
            .map(|guard| self.seen(guard, host))
            .find(|seen| seen.finding != Finding::Holds);
        if let Some(seen) = refuses {
            return Outcome::refused(seen.seen);
        }
        match typed(&order.kind) {
            Typed::Aurora(Aurora::Stage { .. }) => self.staged = true,
            Typed::Aurora(Aurora::Commit { .. }) => {
                assert!(self.staged, "committed what is not staged");
                self.committed += 1;
            }
            Typed::Impact(impact)
                if impact.staged.is_some() && !(self.staged && self.leads(host)) =>
            {
                return Outcome::failed("nothing is staged".to_owned());
            }
            _ => {}
        }
        let seen = self.seen(&order.kind, host);
        if seen.finding == Finding::Holds {
            Outcome::Done(seen)
        } else {
            Outcome::failed(seen.seen)
        }
    }

    fn check(&mut self, check: &CheckRequest) -> Report {
        self.seen(&check.kind, check.host.as_str())
    }
}

/// Runs the session until this step is current.
pub(super) fn run_until<W: World>(sim: &mut Sim<W>, step: &str) {
    let turn = |sim: &Sim<W>| sim.current().as_deref() == Some(step);
    let mut rounds = 0;
    while !turn(sim) {
        rounds += 1;
        assert!(
            rounds < 1_000 && !sim.state.is_over(),
            "{step} never comes: {:?}",
            sim.current()
        );
        if sim
            .state
            .current_step()
            .is_some_and(|step| step.status == StepStatus::Ready)
        {
            sim.tick_all();
            sim.run().unwrap();
        }
        for _ in 0..10_000 {
            if turn(sim) || sim.waits_for_a_person() || !sim.run_one_effect() {
                break;
            }
        }
    }
}

/// Acts as a user who confirms every step, and retries what failed. Returns false at the end of the session.
pub(super) fn advance<W: World>(sim: &mut Sim<W>) -> bool {
    sim.settle(500);
    let Some(step) = sim
        .state
        .current_step()
        .cloned()
        .filter(|_| !sim.state.is_over())
    else {
        return false;
    };
    if step.status == StepStatus::Ready {
        sim.tick_all();
        sim.run()
            .unwrap_or_else(|refusal| panic!("{:?}: {refusal}", sim.current()));
        return true;
    }
    for _ in 0..100 {
        sim.run_one_effect();
    }
    let stuck = |row: &&session::StepRow| {
        matches!(
            row.status,
            RowStatus::Stopped { .. } | RowStatus::Verifying { .. }
        )
    };
    let step = sim.state.current_step().cloned().unwrap_or(step);
    if step.needs_phrase_again() {
        drop(sim.run());
    } else if let Some(row) = step.rows.iter().find(stuck) {
        drop(sim.send(&Command::Retry {
            step: step.id.clone(),
            host: row.host.clone(),
        }));
    }
    true
}

/// The leader can die at any time before the commit. Another scheduler or the same one then leads, and the staged
/// backup is lost. The steps that ran for the old leader are repeated for the new one.
#[test]
fn the_restore_follows_the_leader_until_the_commit() {
    let steps = [
        "leader-ready",
        "choose-backup",
        "copy-backup",
        "stage",
        "inspect",
        "modify",
        "doomed",
        "commit",
    ];
    let fresh = Sim::new(aurora_runbook(), Mode::Recovery, Healthy);
    for (at, next) in crate::sample(steps.iter().flat_map(|at| [(*at, "s3"), (*at, "s2")])) {
        for late in [0, 1, 2] {
            let mut sim = fresh.fork(Elects {
                leader: "s2",
                staged: false,
                committed: 0,
            });
            sim.begin();
            // The leader dies when the step becomes current, or while it runs.
            run_until(&mut sim, at);
            if late > 0 && sim.state.current_step().unwrap().status == StepStatus::Ready {
                sim.tick_all();
                sim.run().unwrap();
            }
            for _ in 1..late {
                sim.run_one_effect();
            }
            if sim.world.committed == 0 {
                (sim.world.leader, sim.world.staged) = (next, false);
            }
            let mut rounds = 0;
            while advance(&mut sim) {
                rounds += 1;
                let rows = sim.state.current_step().map(|step| &step.rows);
                assert!(
                    rounds < 200,
                    "{at}, {next}, {late}: stuck at {:?}: {rows:#?}",
                    sim.current()
                );
            }
            assert_eq!(sim.world.committed, 1, "{at}, {next}, {late}");
            assert_eq!(sim.state.open_changes().count(), 0, "{at}, {next}, {late}");
        }
    }
}

/// Firstlight dies after it has sent the commit. At the resume, another scheduler leads, as after every commit. Nothing
/// is repeated for the new leader.
#[test]
fn a_commit_whose_answer_was_lost_is_not_done_again_for_the_next_leader() {
    let mut sim = Sim::new(
        aurora_runbook(),
        Mode::Recovery,
        Elects {
            leader: "s2",
            staged: false,
            committed: 0,
        },
    );
    sim.begin();
    run_until(&mut sim, "commit");
    sim.tick_all();
    sim.run().unwrap();
    let sent = sim.pending.drain(..).find_map(|effect| match effect {
        Effect::Attempt(order) => Some(order),
        _ => None,
    });
    sim.world.attempt(&sent.unwrap());
    sim.world.leader = "s3";
    let resume = Command::Resume {
        operator: "bob".into(),
        machine: "m".into(),
        version: "0".into(),
        pid: 1,
        asks_first: false,
    };
    sim.send(&resume).unwrap();
    while advance(&mut sim) {}
    assert_eq!(sim.world.committed, 1);
    assert!(
        !sim.events
            .iter()
            .any(|(_, event)| matches!(event, Event::StepReopened { .. }))
    );
}

/// Schedulers that gave up because they found no master. Each process stays alive with a closed port until it is
/// restarted.
struct GaveUp {
    given_up: bool,
}

impl World for GaveUp {
    fn attempt(&mut self, order: &ActionRequest) -> Outcome {
        if matches!(
            typed(&order.kind),
            Typed::Service(Service::Stop(_) | Service::StopUnwatched(_))
        ) {
            self.given_up = false;
        }
        if self.given_up && matches!(typed(&order.kind), Typed::SchedulerRuns(_)) {
            let found = serde_json::json!({ "state": "needs_stop" });
            return Outcome::Done(Report::passes("its port is closed").with_outputs(found));
        }
        Outcome::Done(report(&order.kind, order.host.as_str()))
    }

    fn check(&mut self, check: &CheckRequest) -> Report {
        match typed(&check.kind) {
            Typed::Port(Port::Open(_)) if self.given_up => {
                Report::fails("the port refuses connections")
            }
            Typed::Leader(_) if self.given_up => Report::fails("nobody leads"),
            _ => report(&check.kind, check.host.as_str()),
        }
    }
}

#[test]
fn schedulers_that_gave_up_at_the_end_are_restarted() {
    let mut sim = Sim::new(aurora_runbook(), Mode::Recovery, GaveUp { given_up: false });
    sim.begin();
    let turn = |sim: &Sim<GaveUp>, step: &str| sim.current().as_deref() == Some(step);
    run_until(&mut sim, "registered");
    sim.world.given_up = true;
    // If a gate still fails after its time limit, the steps that it depends on are checked again.
    sim.settle(500);
    assert!(turn(&sim, "start-normal"), "{:?}", sim.current());
    let step = sim.state.current_step().unwrap();
    assert!(
        step.reopen_reason
            .as_ref()
            .is_some_and(|why| why.contains("the port refuses connections")),
        "{step:?}"
    );
    sim.run().unwrap();
    sim.settle(2_000);
    assert!(turn(&sim, "fresh-backup"), "{:?}", sim.current());
}
