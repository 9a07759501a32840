//! Resumes sessions after the cluster has changed. They continue at the same action, and repeat only the steps that it
//! needs.

use std::collections::BTreeMap;

use super::{
    sim::{Sim, World, report},
    walk::{advance, aurora_runbook, run_until},
};
use crate::typed::{Typed, typed};
use actions::kinds::{Port, Process, Service};
use aurora_kinds::{Aurora, Flags};
use runbook::{Mode, kind::Kind};
use session::{
    ActionRequest, Availability, CheckRequest, Command, Event, Finding, GivenAnswer, Outcome,
    Refusal, Report, RowStatus,
};

/// A scheduler's host.
#[derive(Clone, Copy)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "each is a fact of its own about one machine"
)]
struct Machine {
    up: bool,
    /// The flags in its file, and those that its scheduler was started with.
    prepared: bool,
    runs_prepared: bool,
    /// Its start is blocked.
    held: bool,
}

/// Simulates schedulers, with the flags that they were started with. It checks the guards of each action too.
#[derive(Clone)]
struct Cluster {
    machines: BTreeMap<&'static str, Machine>,
    committed: usize,
    /// The staged backup was lost with its process.
    unstaged: bool,
}

impl Cluster {
    fn new() -> Self {
        let machine = Machine {
            up: true,
            prepared: false,
            runs_prepared: false,
            held: false,
        };
        Self {
            machines: ["s1", "s2", "s3"].map(|host| (host, machine)).into(),
            committed: 0,
            unstaged: false,
        }
    }

    fn each(&mut self, change: Change) {
        self.machines.values_mut().for_each(change);
    }

    fn seen(&self, kind: &Kind, host: &str) -> Report {
        let here = self.machines.get(host).copied();
        let is = |so: bool, words: &str| {
            Report::new(if so { Finding::Holds } else { Finding::Fails }, words)
        };
        let up = here.is_some_and(|machine| machine.up);
        let fits = |flags: &Flags, prepared: bool| {
            let wanted = flags.requested().set.get("mesos_master_address");
            wanted.is_none_or(|address| address.as_str().contains("1111") == prepared)
        };
        match (typed(kind), here) {
            (Typed::Process(Process::Present(_)) | Typed::Port(Port::Open(_)), _) => {
                is(up, "whether it runs")
            }
            (Typed::Process(Process::Absent(_)) | Typed::Port(Port::Closed(_)), _) => {
                is(!up, "whether it is down")
            }
            (Typed::Process(Process::AbsentEverywhere { .. }), _) => is(
                !self.machines.values().any(|machine| machine.up),
                "whether all are down",
            ),
            (Typed::Service(Service::Held { .. }), Some(here)) => {
                is(here.held, "whether it is held down")
            }
            (Typed::Service(Service::Free { .. }), Some(here)) => {
                is(!here.held, "whether it is free")
            }
            (Typed::Vars(_), _) if !up => Report::unknown("no answer"),
            (Typed::Flags(flags @ Flags::File { .. }), Some(here)) => {
                is(fits(flags, here.prepared), "its file")
            }
            (Typed::Flags(flags @ Flags::Running { .. }), Some(here)) => {
                is(fits(flags, here.runs_prepared), "its process")
            }
            (Typed::Leader(_), _)
                if self.machines.values().filter(|machine| machine.up).count() < 2 =>
            {
                Report::fails("nobody leads")
            }
            (Typed::Aurora(Aurora::Staged { tasks, .. }), _) if self.unstaged => is(
                tasks.as_ref().is_some_and(|tasks| tasks.as_str() == "none"),
                "nothing is staged",
            ),
            _ => report(kind, host),
        }
    }
}

impl World for Cluster {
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
        if let Some(machine) = self.machines.get_mut(host) {
            match typed(&order.kind) {
                Typed::Service(Service::Stop(_) | Service::StopUnwatched(_)) => machine.up = false,
                Typed::Service(Service::Start(_)) if !machine.up => {
                    (machine.up, machine.runs_prepared) = (true, machine.prepared);
                }
                Typed::Service(Service::Hold { .. }) => machine.held = true,
                Typed::Service(Service::Release { .. }) => machine.held = false,
                Typed::Flags(Flags::Edit { .. }) => machine.prepared = true,
                Typed::Flags(Flags::Restore { .. }) => machine.prepared = false,
                Typed::Aurora(Aurora::Commit { .. }) => self.committed += 1,
                Typed::Aurora(Aurora::Stage { .. }) => self.unstaged = false,
                _ => {}
            }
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

type Change = fn(&mut Machine);

fn resume_command() -> Command {
    Command::Resume {
        operator: "bob".into(),
        machine: "m".into(),
        version: "0".into(),
        pid: 1,
        asks_first: false,
    }
}

fn reopened(sim: &Sim<impl World>) -> Vec<String> {
    let steps = sim.events.iter().filter_map(|(_, event)| match event {
        Event::StepReopened { step, .. } => Some(step.to_string()),
        _ => None,
    });
    steps.collect()
}

/// Runs a session until this many effects were answered, and simulates a crash.
fn killed_after(fresh: &Sim<Cluster>, effects: usize) -> Option<Sim<Cluster>> {
    let mut sim = fresh.fork(Cluster::new());
    sim.begin();
    let mut answered = 0;
    while answered < effects {
        if sim.waits_for_a_person() {
            if sim.state.is_over() {
                return None;
            }
            sim.tick_all();
            sim.run().unwrap();
        }
        answered += usize::from(sim.run_one_effect());
    }
    sim.pending.clear();
    (!sim.state.is_over()).then_some(sim)
}

#[test]
fn a_resume_at_the_last_check_sees_that_the_schedulers_have_ended() {
    let mut sim = Sim::new(aurora_runbook(), Mode::Recovery, Cluster::new());
    sim.begin();
    for _ in 0..10_000 {
        if sim.current().as_deref() == Some("no-orphans") {
            break;
        }
        if sim.waits_for_a_person() {
            sim.tick_all();
            sim.run().unwrap();
        }
        sim.run_one_effect();
    }
    sim.pending.clear();
    sim.world.each(|machine| machine.up = false);
    sim.send(&resume_command()).unwrap();
    sim.settle(500);
    assert_eq!(sim.current().as_deref(), Some("start-normal"));
}

/// Schedulers and their flags change while the session is unattended. It still ends, and they run with their original
/// flags.
#[test]
fn resume_succeeds_whatever_happened_to_the_schedulers() {
    let meanwhile: [(&str, Change); 4] = [
        ("the real flags were put back", |machine| {
            machine.prepared = false;
        }),
        ("all schedulers ended", |machine| machine.up = false),
        ("somebody started them all", |machine| {
            (machine.up, machine.runs_prepared) = (true, machine.prepared);
        }),
        ("nothing", |_| {}),
    ];
    let fresh = Sim::new(aurora_runbook(), Mode::Recovery, Cluster::new());
    for (at, (what, change)) in meanwhile.iter().enumerate() {
        for effects in crate::sample((at..).step_by(17)) {
            let Some(mut sim) = killed_after(&fresh, effects) else {
                break;
            };
            let (step, before) = (sim.current(), sim.world.committed);
            sim.world.each(*change);
            sim.send(&resume_command()).unwrap();
            let mut rounds = 0;
            while advance(&mut sim) {
                rounds += 1;
                let rows = sim.state.current_step().map(|step| &step.rows);
                assert!(
                    rounds < 200,
                    "{what} at {step:?} ({effects}): stuck at {:?}: {rows:#?}",
                    sim.current()
                );
            }
            let own = |machine: &Machine| {
                machine.up && !machine.prepared && !machine.runs_prepared && !machine.held
            };
            let well = sim.world.machines.values().all(own);
            assert!(well, "{what} at {step:?} ({effects})");
            assert_eq!(
                sim.state.cluster_health().unwrap().availability,
                Availability::Up,
                "{what} at {step:?} ({effects})"
            );
            assert!(sim.world.committed <= 1 && sim.world.committed >= before);
            if *what == "nothing" {
                assert_eq!(reopened(&sim), [""; 0], "{step:?} ({effects})");
            }
        }
    }
}

/// The session is killed after the first flags file was restored, but before that was recorded. The clean-up continues.
#[test]
fn resume_during_the_cleanup_does_not_edit_the_flags_again() {
    let mut sim = Sim::new(aurora_runbook(), Mode::Recovery, Cluster::new());
    sim.begin();
    run_until(&mut sim, "put-back");
    sim.run().unwrap();
    sim.world.machines.get_mut("s3").unwrap().prepared = false;
    sim.pending.clear();
    sim.send(&resume_command()).unwrap();
    while advance(&mut sim) {}
    assert_eq!(reopened(&sim), [""; 0]);
    assert_eq!(sim.state.open_changes().count(), 0);
}

/// The session is killed after it started the schedulers with the new log. A colleague restores the original flags.
#[test]
fn schedulers_that_had_to_be_stopped_again_are_started_again() {
    let mut sim = Sim::new(aurora_runbook(), Mode::Recovery, Cluster::new());
    sim.begin();
    run_until(&mut sim, "start-initialized");
    sim.run().unwrap();
    while !sim.world.machines.values().any(|machine| machine.up) {
        assert!(sim.run_one_effect());
    }
    sim.pending.clear();
    sim.world.each(|machine| machine.prepared = false);
    sim.send(&resume_command()).unwrap();
    retry_until(&mut sim, "choose-backup");
    assert!(
        sim.world
            .machines
            .values()
            .all(|machine| machine.up && machine.runs_prepared)
    );
    let again = reopened(&sim);
    assert!(
        again.starts_with(&["set-flags".to_owned(), "stop-schedulers".to_owned()]),
        "{again:?}"
    );
}

/// The same scheduler leads again, as a new process.
#[test]
fn the_backup_is_staged_again_after_the_leader_restarts() {
    let mut sim = Sim::new(aurora_runbook(), Mode::Recovery, Cluster::new());
    sim.begin();
    run_until(&mut sim, "commit");
    sim.world.unstaged = true;
    sim.send(&resume_command()).unwrap();
    while !sim.state.rechecking.is_empty() && sim.run_one_effect() {}
    sim.run().unwrap();
    while sim.current().as_deref() != Some("modify") && sim.run_one_effect() {}
    let detail = sim.state.rerun_problem(sim.now).unwrap().detail;
    assert!(detail.contains("was repeated, and has passed"), "{detail}");
    retry_until(&mut sim, "commit");
    assert_eq!(reopened(&sim), ["modify", "stage"]);
    let failed = |event: &Event| matches!(event, Event::AttemptFinished { outcome, .. } if !matches!(outcome, Outcome::Done(_)));
    assert!(!sim.events.iter().any(|(_, event)| failed(event)));
}

fn retry_until(sim: &mut Sim<Cluster>, step: &str) {
    for _ in 0..60 {
        if sim.current().as_deref() == Some(step) {
            return;
        }
        assert!(advance(sim));
    }
    panic!(
        "stuck at {:?}: {:#?}",
        sim.current(),
        sim.state.current_step().map(|step| &step.rows)
    );
}

/// One of three schedulers exits after the last start. The other two keep running.
#[test]
fn only_the_scheduler_that_ended_is_started_again() {
    let mut sim = Sim::new(aurora_runbook(), Mode::Recovery, Cluster::new());
    sim.begin();
    run_until(&mut sim, "fresh-backup");
    sim.world.machines.get_mut("s1").unwrap().up = false;
    let before = sim.done.len();
    while advance(&mut sim) {}
    let on: Vec<&str> = sim.done[before..]
        .iter()
        .filter(|(_, _, kind)| matches!(typed(kind), Typed::Service(_)))
        .map(|(_, host, _)| host.as_str())
        .collect();
    assert_eq!(on, ["s1"]);
    assert_eq!(
        sim.state.cluster_health().unwrap().availability,
        Availability::Up
    );
}

const QUESTION: &str = r#"
format: 1
id: question
title: Question
summary: A question whose answer is looked at, and a secret.
inputs:
  - { id: pw, title: The password, type: secret }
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
          - { id: file, title: Which, type: choice, choices: [broken, good] }
        gates:
          - command: { argv: [test, "{{ inputs.file }}"], reads: true }
            within: 2s
      - id: use
        title: Use
        why: w
        expect: e
        by_hand: b
        danger: reads
        confirm: key
        do:
          - command: { argv: [use], env: { PW: "{{ inputs.pw }}" }, reads: true }
"#;

struct BrokenFile;

impl World for BrokenFile {
    fn attempt(&mut self, order: &ActionRequest) -> Outcome {
        Outcome::Done(report(&order.kind, order.host.as_str()))
    }

    fn check(&mut self, check: &CheckRequest) -> Report {
        let broken = matches!(typed(&check.kind), Typed::Command(command) if command.argv.iter().any(|word| word.as_str() == "broken"));
        if broken {
            Report::fails("it cannot be read")
        } else {
            report(&check.kind, check.host.as_str())
        }
    }
}

fn asked() -> Sim<BrokenFile> {
    let mut sim = Sim::new(QUESTION, Mode::Recovery, BrokenFile);
    sim.send(&Command::Answer {
        input: "pw".into(),
        given: GivenAnswer::Secret,
    })
    .unwrap();
    sim.begin();
    sim.answer_input("file", "broken").unwrap();
    sim.run().unwrap();
    for _ in 0..10 {
        sim.run_one_effect();
    }
    sim
}

/// Only checks have used the answer, so the step restarts with the new one.
#[test]
fn an_answer_can_be_changed_until_it_is_acted_on() {
    let mut sim = asked();
    assert!(matches!(
        sim.state.current_step().unwrap().rows[0].status,
        RowStatus::Verifying { .. }
    ));
    let seq = sim.state.seq;
    sim.answer_input("file", "broken").unwrap();
    assert_eq!(sim.state.seq, seq, "the same answer changes nothing");
    sim.answer_input("file", "good").unwrap();
    // A pending check still reports on the first answer.
    sim.run().unwrap();
    sim.settle(20);
    assert_eq!(sim.current().as_deref(), Some("use"));
    assert!(
        matches!(sim.answer_input("file", "broken"), Err(Refusal::NotYet(why)) if why.contains("has already acted on"))
    );
}

/// A secret is lost with the process that knew it. It is asked for again if a step needs it.
#[test]
fn a_secret_is_asked_for_again_after_a_resume() {
    let mut sim = asked();
    sim.answer_input("file", "good").unwrap();
    sim.run().unwrap();
    sim.settle(20);
    sim.send(&resume_command()).unwrap();
    let step = sim.state.phase_and_step(&"use".into()).unwrap().1.clone();
    let lost: Vec<_> = sim
        .state
        .lost_secrets(&step)
        .map(|input| input.id.to_string())
        .collect();
    assert_eq!(lost, ["pw"]);
    assert!(matches!(sim.run(), Err(Refusal::NotYet(why)) if why.contains("The password")));
    sim.send(&Command::Answer {
        input: "pw".into(),
        given: GivenAnswer::Secret,
    })
    .unwrap();
    sim.run().unwrap();
    sim.settle(20);
    assert!(sim.state.is_over());
}

const DOUBT: &str = r#"
format: 1
id: doubt
title: Doubt
summary: Whether a step happened is seen only with a secret, which may be left out.
inputs: [ { id: pw, title: The password, type: secret, optional: true } ]
phases:
  - id: one
    title: One
    steps:
      - id: lead
        title: Lead
        why: w
        expect: e
        by_hand: b
        danger: changes
        confirm: key
        do: [ { command: { argv: [lead], env: { PW: "{{ inputs.pw }}" } } } ]
        in_doubt: { happened: { command: { argv: [leads], env: { PW: "{{ inputs.pw }}" }, reads: true } } }
        undo: [ { command: { argv: [follow] } } ]
"#;

/// If a password was given before, nothing runs with an empty one. The check that needs it runs once it is entered
/// again.
#[test]
fn a_doubt_is_settled_once_its_secret_is_given_again() {
    let mut sim = Sim::new(DOUBT, Mode::Recovery, BrokenFile);
    let secret = Command::Answer {
        input: "pw".into(),
        given: GivenAnswer::Secret,
    };
    sim.send(&secret).unwrap();
    sim.begin();
    sim.run().unwrap();
    assert_eq!(sim.pending.len(), 1);
    sim.pending.clear();
    sim.send(&resume_command()).unwrap();
    let step = sim.state.phase_and_step(&"lead".into()).unwrap().1.clone();
    assert_eq!(sim.state.lost_secrets(&step).count(), 1);
    sim.pending.clear();
    sim.send(&secret).unwrap();
    assert_eq!(sim.state.lost_secrets(&step).count(), 0);
    sim.settle(20);
    assert!(sim.state.is_over());
    assert!(sim.done.is_empty(), "it had happened");
}

/// A mistyped secret can be entered again at any time, and the session knows which steps use it.
#[test]
fn a_secret_can_be_corrected_after_it_was_used() {
    let mut sim = asked();
    sim.answer_input("file", "good").unwrap();
    let step = sim.state.phase_and_step(&"use".into()).unwrap().1.clone();
    let used: Vec<_> = sim
        .state
        .used_secrets(&step)
        .map(|input| input.id.to_string())
        .collect();
    assert_eq!(used, ["pw"]);
    let seq = sim.state.seq;
    sim.send(&Command::Answer {
        input: "pw".into(),
        given: GivenAnswer::Secret,
    })
    .unwrap();
    assert!(sim.state.seq > seq, "it is on the record");
}

#[test]
fn a_resume_repeats_the_guards_of_a_refused_action_and_changes_nothing() {
    let text = "format: 1\nid: t\ntitle: T\nphases:\n- id: p\n  title: P\n  steps:\n  - { id: a, title: A, danger: changes, confirm: key, undo: { none: it stays }, guard: [{ files: { exists: { path: /a } } }, { files: { exists: { path: /b } } }], do: [{ command: { argv: [x] } }] }\n";
    for (finding, headline, detail) in [
        (Finding::Holds, "pass now", "Before the resume"),
        (Finding::Fails, "has stopped", "new finding"),
        (Finding::Unknown, "has stopped", "Only another try"),
    ] {
        let sim = resumed_after_refusal(text, finding);
        let problem = sim.state.problem(sim.now).unwrap();
        assert!(
            problem.headline.contains(headline) && problem.detail.contains(detail),
            "{problem:?}"
        );
        assert_eq!(sim.world.attempts, 1);
    }
}

#[test]
fn a_resume_repeats_a_failed_step_that_only_reads() {
    let text = "format: 1\nid: t\ntitle: T\nphases:\n- id: p\n  title: P\n  steps:\n  - { id: a, title: A, danger: reads, confirm: key, do: [{ files: { exists: { path: /a } } }] }\n";
    assert_eq!(
        resumed_after_refusal(text, Finding::Holds).world.attempts,
        2
    );
}

/// Refuses every action. Every check passes, except that of the file `/b`.
struct Refusing {
    finding: Finding,
    attempts: usize,
}

impl World for Refusing {
    fn attempt(&mut self, _: &ActionRequest) -> Outcome {
        self.attempts += 1;
        Outcome::refused("old finding")
    }

    fn check(&mut self, check: &CheckRequest) -> Report {
        if runbook::plan::describe(&check.kind).contains("/b") {
            return Report::new(self.finding, "new finding");
        }
        Report::passes("fine")
    }
}

fn resumed_after_refusal(runbook: &str, finding: Finding) -> Sim<Refusing> {
    let mut sim = Sim::new(
        runbook,
        Mode::Recovery,
        Refusing {
            finding,
            attempts: 0,
        },
    );
    sim.begin();
    sim.run().unwrap();
    while sim.run_one_effect() {}
    sim.send(&resume_command()).unwrap();
    assert_eq!(sim.state.problem(sim.now), None);
    while sim.run_one_effect() {}
    sim
}

#[test]
fn a_repeated_step_gets_neither_the_time_of_later_steps_nor_the_time_away() {
    const HOUR_MS: u64 = 3_600_000;
    let mut sim = Sim::new(aurora_runbook(), Mode::Recovery, Cluster::new());
    sim.begin();
    run_until(&mut sim, "commit");
    sim.world.unstaged = true;
    for command in [
        Command::Leave {
            why: "a break".to_owned(),
        },
        resume_command(),
    ] {
        sim.now.utc_ms += HOUR_MS as i64;
        sim.now.mono_ms += HOUR_MS;
        sim.send(&command).unwrap();
    }
    while !sim.state.rechecking.is_empty() && sim.run_one_effect() {}
    retry_until(&mut sim, "commit");
    assert_eq!(reopened(&sim), ["modify", "stage"]);
    let hours = ["stage", "commit"].map(|step| {
        let at = sim.state.position(&step.into()).unwrap();
        sim.state.step_times.sum_ms(at..at + 1, sim.now) / HOUR_MS
    });
    assert_eq!(hours, [0, 1]);
}
