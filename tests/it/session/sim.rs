//! A single-threaded simulation of engine and cluster. A script answers the effects, and the clock is simulated.

use std::collections::VecDeque;

use crate::typed::{Typed, typed};
use runbook::{
    Mode,
    inventory::load_inventory,
    kind::Kind,
    model::{Confirm, HostName, StepId},
};
use session::{
    ActionRequest, AttemptId, CheckRequest, Command, Effect, Event, Finding, GivenAnswer, Outcome,
    Refusal, RenderContext, Report, RowStatus, SessionLifecycle, SessionStart, State, StepStatus,
    decide,
};
use text::units::Stamp;

/// Three schedulers and every name that the shipped runbook asks for.
pub const INVENTORY: &str = r#"
format: 1
cluster:
  name: west
  vars:
    quorum: 2
    zookeeper: "127.0.0.1:2181"
    serverset_path: /aurora/scheduler
    log_group_path: /aurora/replicated-log
    master_url: http://127.0.0.1:5050
    mesos_master_address: zk://127.0.0.1:2181/mesos
    prepared_master_address: zk://localhost:1111/mesos/master
    scheduler_user: aurora
    version: "0.22.0"
services:
  scheduler: { start: [start], stop: [stop], status: [status], matches: scheduler }
firewall: { manager: nftables, allow: [10.0.0.0/24] }
groups:
  schedulers:
    vars:
      http_at: "127.0.0.1:8081"
      outside_at: "127.0.0.2:8081"
      api_url: http://127.0.0.1:8081
      flags_file: /etc/default/aurora-scheduler
      log_dir: /var/lib/aurora/scheduler/db
      backup_dir: /var/lib/aurora/scheduler/backups
      log_file: /var/log/aurora/scheduler.log
      mesos_log: /usr/bin/mesos-log
    hosts:
      - { name: s1, reach: local }
      - { name: s2, reach: local }
      - { name: s3, reach: local }
"#;

/// Answers effects.
pub trait World {
    fn attempt(&mut self, order: &ActionRequest) -> Outcome;
    fn check(&mut self, check: &CheckRequest) -> Report;

    fn reattach(&mut self, _order: &ActionRequest) -> Outcome {
        panic!("this world's hosts keep nothing")
    }
}

pub struct Sim<W> {
    pub state: State,
    pub events: Vec<(Stamp, Event)>,
    pub world: W,
    pub now: Stamp,
    pub pending: VecDeque<Effect>,
    /// Every action that was started, in order.
    pub done: Vec<(AttemptId, HostName, Kind)>,
}

/// Returns the first event's data for a session with these hosts.
pub fn opened(runbook: &str) -> SessionStart {
    opened_over(INVENTORY, runbook, Mode::Recovery)
}

fn opened_over(inventory: &str, runbook: &str, mode: Mode) -> SessionStart {
    let shipped = runbook::shipped::RUNBOOKS
        .iter()
        .find(|shipped| shipped.yaml() == runbook);
    SessionStart {
        session: "20260301-040506-west-abcd".to_owned(),
        mode,
        operator: "ada".to_owned(),
        machine: "bastion".to_owned(),
        version: "0.0.0".to_owned(),
        runbook_name: shipped
            .map_or("test.yaml", |shipped| shipped.file)
            .to_owned(),
        runbook: runbook.to_owned(),
        runbook_sha256: String::new(),
        revision: 1,
        inventory_name: "west.yaml".to_owned(),
        inventory: load_inventory("west.yaml", inventory.as_bytes()).unwrap(),
    }
}

impl<W: World> Sim<W> {
    pub fn new(runbook: &str, mode: Mode, world: W) -> Self {
        Self::over(INVENTORY, runbook, mode, world)
    }

    pub fn over(inventory: &str, runbook: &str, mode: Mode, world: W) -> Self {
        let opened = opened_over(inventory, runbook, mode);
        let now = Stamp {
            utc_ms: 1_772_337_906_000,
            mono_ms: 1_000,
        };
        let state = State::open(opened.clone(), now).unwrap_or_else(|error| panic!("{error}"));
        let events = vec![(now, Event::Opened(Box::new(opened)))];
        Self {
            state,
            events,
            world,
            now,
            pending: VecDeque::new(),
            done: Vec::new(),
        }
    }

    /// Returns a copy of this session in another world.
    pub fn fork<V: World>(&self, world: V) -> Sim<V> {
        let (state, events) = (self.state.clone(), self.events.clone());
        Sim {
            state,
            events,
            world,
            now: self.now,
            pending: self.pending.clone(),
            done: Vec::new(),
        }
    }

    /// Returns this session as if it had crashed after `cut` events, and another engineer had resumed it. `opened` is
    /// the state after the first event. It is passed in because parsing the runbook takes longer than most of the rest.
    pub fn resumed_after_crash<V: World>(&self, opened: &State, cut: usize, world: V) -> Sim<V> {
        let mut sim = self.crashed_after(opened, cut, world);
        sim.resume(false);
        sim
    }

    pub fn crashed_after<V: World>(&self, opened: &State, cut: usize, world: V) -> Sim<V> {
        let events: Vec<_> = self.events.iter().take(cut).cloned().collect();
        let mut state = opened.clone();
        for (at, event) in &events[1..] {
            state
                .apply(*at, event)
                .unwrap_or_else(|error| panic!("cut {cut}: {error}"));
        }
        let now = state.last_event_at;
        Sim {
            state,
            events,
            world,
            now,
            pending: VecDeque::new(),
            done: Vec::new(),
        }
    }

    pub fn resume(&mut self, asks_first: bool) {
        let resume = Command::Resume {
            operator: "bob".to_owned(),
            machine: "m".to_owned(),
            version: "0".to_owned(),
            pid: 1,
            asks_first,
        };
        self.send(&resume).unwrap();
    }

    pub fn send(&mut self, command: &Command) -> Result<(), Refusal> {
        self.now.utc_ms += 1;
        self.now.mono_ms += 1;
        let decision = decide(&self.state, self.now, command)?;
        let durable = decision.events.into_iter().filter(Event::is_durable);
        self.events.extend(durable.map(|event| (self.now, event)));
        self.state = decision.next;
        self.pending.extend(decision.effects);
        Ok(())
    }

    /// Lets the world answer one effect; false if there is none.
    pub fn run_one_effect(&mut self) -> bool {
        let Some(effect) = self.pending.pop_front() else {
            return false;
        };
        let command = match effect {
            Effect::Attempt(order) => {
                // No action starts before it is in the journal.
                let mut side_actions = self.state.side_actions.iter();
                assert!(side_actions.any(|one| one.attempt == order.attempt) || self.state.running_block().is_some() || self.events.iter().rev().any(|(_, event)| { matches!(event, Event::AttemptStarted { attempt, .. } | Event::PauseActionStarted { attempt, .. } if *attempt == order.attempt)
                }));
                self.done
                    .push((order.attempt, order.host.clone(), order.kind.clone()));
                let outcome = self.world.attempt(&order);
                Command::Finished {
                    attempt: order.attempt,
                    outcome,
                }
            }
            Effect::Interrupt(_) => return true,
            Effect::Reattach(order) => {
                let outcome = self.world.reattach(&order);
                Command::Finished {
                    attempt: order.attempt,
                    outcome,
                }
            }
            Effect::Check(check) => {
                self.now.utc_ms += check.delay_ms as i64;
                self.now.mono_ms += check.delay_ms;
                let report = self.world.check(&check);
                Command::Checked {
                    purpose: check.purpose,
                    report,
                }
            }
        };
        self.send(&command).unwrap();
        true
    }

    /// Lets the world answer until the session waits for a person, or `steps` effects are answered.
    pub fn settle(&mut self, steps: usize) {
        for _ in 0..steps {
            if self.waits_for_a_person() || !self.run_one_effect() {
                return;
            }
        }
    }

    pub fn waits_for_a_person(&self) -> bool {
        match &self.state.lifecycle {
            SessionLifecycle::Opening | SessionLifecycle::Ended { .. } => true,
            SessionLifecycle::Running | SessionLifecycle::Ending { .. } => self
                .state
                .current_step()
                .is_none_or(|step| match step.status {
                    StepStatus::Ready => true,
                    StepStatus::Active => step.rows.iter().any(|row| {
                        matches!(row.status, RowStatus::Stopped { .. })
                            || matches!(row.status, RowStatus::InDoubt { .. })
                                && self.pending.is_empty()
                    }),
                    StepStatus::Locked | StepStatus::Closed(_) => false,
                }),
        }
    }

    pub fn begin(&mut self) {
        let items: Vec<_> = self
            .state
            .runbook()
            .consequences
            .iter()
            .map(|item| item.id.clone())
            .collect();
        for item in items {
            self.send(&Command::Acknowledge {
                item,
                shown: "shown".to_owned(),
            })
            .unwrap();
        }
        self.send(&Command::Begin).unwrap();
    }

    pub fn current(&self) -> Option<String> {
        self.state.current_step().map(|step| step.id.0.clone())
    }

    /// Ticks every item of the current step's checklist.
    pub fn tick_all(&mut self) {
        let step = self.state.current_step().unwrap().id.clone();
        let (_, model) = self.state.phase_and_step(&step).unwrap();
        for item in model
            .checklist
            .iter()
            .map(|item| item.id.clone())
            .collect::<Vec<_>>()
        {
            self.send(&Command::Tick {
                step: step.clone(),
                item,
                on: true,
            })
            .unwrap();
        }
    }

    /// Runs the current step with whatever phrase it asks for.
    pub fn run(&mut self) -> Result<(), Refusal> {
        let step = self.state.current_step().unwrap().id.clone();
        self.run_step(&step)
    }

    pub fn run_step(&mut self, step: &StepId) -> Result<(), Refusal> {
        let (_, model) = self.state.phase_and_step(step).unwrap();
        let local = HostName::from("local");
        let typed = match &model.confirm {
            Confirm::Phrase(phrase) => Some(
                RenderContext::new(&self.state, &local)
                    .render(phrase)
                    .unwrap(),
            ),
            Confirm::None | Confirm::Key => None,
        };
        let seen_seq = self.state.seq;
        self.send(&Command::Run {
            step: step.clone(),
            typed,
            shown: "shown".to_owned(),
            seen_seq,
            unattended: false,
        })
    }

    pub fn answer_input(&mut self, input: &str, text: &str) -> Result<(), Refusal> {
        self.send(&Command::Answer {
            input: input.into(),
            given: GivenAnswer::Text(text.to_owned()),
        })
    }

    pub fn replay(&self) -> State {
        let [(_, Event::Opened(opened)), rest @ ..] = self.events.as_slice() else {
            panic!("it was not opened")
        };
        let mut state = self.state.rewound((**opened).clone());
        rest.iter()
            .for_each(|(at, event)| state.apply(*at, event).unwrap());
        state
    }
}

/// A world in which everything works.
pub struct Healthy;

impl World for Healthy {
    fn attempt(&mut self, order: &ActionRequest) -> Outcome {
        Outcome::Done(report(&order.kind, order.host.as_str()))
    }

    fn check(&mut self, check: &CheckRequest) -> Report {
        report(&check.kind, check.host.as_str())
    }
}

/// Returns a kind's report if everything works.
pub fn report(kind: &Kind, host: &str) -> Report {
    use serde_json::json;
    let outputs = match typed(kind) {
        Typed::Frameworks(_) => json!({ "orphans": 0, "orphaned": "none", "several": "no" }),
        Typed::UnlistedSchedulers(_) => {
            aurora_kinds::UnlistedSchedulers::report(3, 2, Some(&[])).outputs
        }
        Typed::StartLog(_) => json!({ "warning": "" }),
        Typed::SchedulerRuns(_) => json!({ "state": "stopped" }),
        Typed::ServingLeader(_) => json!({ "name": "s2", "backups": 0 }),
        Typed::ConfigManagement(_) => actions::kinds::ConfigManagement::report(&[]).outputs,
        Typed::Leader(_) => json!({ "name": "s2", "url": "http://127.0.0.1:8081" }),
        Typed::Backups(_) => json!({ "backups": [{
            "host": host, "name": "scheduler-backup-2026-03-01-03-00", "rank": i32::from(host != "s3"),
            "path": format!("/{host}/scheduler-backup-2026-03-01-03-00"), "sha256": "ab", "tasks": 40, "jobs": 4,
            "age": "1h 5min", "fit": "yes", "timestamp_ms": 1_772_334_000_000_i64,
        }]}),
        Typed::Backup(_) => {
            json!({ "tasks": 40, "active": 40, "age": "1h 5min", "stale": "no", "timestamp_ms": 1_772_334_000_000_i64 })
        }
        Typed::Replica(_) => json!({ "state": "5e1f", "last": "7", "start_loses": "no" }),
        Typed::RebuiltLog(_) => json!({
            "fit": "yes", "from": "s1", "loses": "nothing, as far as is known", "newer": "no", "begin": "none", "kills": 0,
            "kills_text": "No running task will be killed", "killed_jobs": [],
        }),
        Typed::OtherRestore(_) => json!({ "found": "no", "id": "none" }),
        Typed::LogBegin(_) => json!({ "at": "none", "old": "nowhere", "sure": "yes" }),
        // The last verdict, before the schedulers are started normally.
        Typed::Verdict(verdict) if verdict.replicas == "last" => json!({
            "decision": "healthy", "headline": "healthy", "host": "", "initialize": "no", "reason": "every replica votes",
            "reasons": [], "missing": [], "contrary": "none", "contradicted": "no", "challenge": "", "copy_first": [], "verdict": null,
        }),
        Typed::Verdict(_) => json!({
            "decision": "reinitialize", "headline": "re-initialize", "host": "", "initialize": "yes",
            "reason": "no replica votes", "reasons": [], "missing": [], "contrary": "none", "contradicted": "no", "challenge": "",
            "copy_first": [], "verdict": null,
        }),
        Typed::Aurora(_) => json!({ "tasks": 40, "active": 38, "digest": "1f2e" }),
        Typed::Impact(_) => json!({
            "kills": 3, "total": "3 tasks",
            "kills_text": "3 running tasks will be KILLED at the first implicit reconciliation",
            "goes_on": "",
            "headline": "3 tasks of 2 jobs will be KILLED at the first implicit reconciliation",
            "owners_text": "payments-oncall@example.com (3)",
            "list": "evidence/a9-impact.txt",
        }),
        Typed::UnknownTasks(_) => {
            json!({ "kills": 0, "kills_text": "No running task will be killed", "killed_jobs": [] })
        }
        Typed::Sweep(_) => json!({ "at_ms": 1_772_336_000_000_i64 }),
        Typed::Master(_) => json!({ "tasks": 41, "ids": [] }),
        Typed::Files(actions::kinds::Files::MoveAside { to, .. }) => {
            json!({ "to": to })
        }
        _ => serde_json::Value::Null,
    };
    Report::new(Finding::Holds, format!("{} holds", kind.name())).with_outputs(outputs)
}

impl<W: World> ui::ScriptedSession for Sim<W> {
    fn state(&self) -> &State {
        &self.state
    }

    fn now(&self) -> Stamp {
        self.now
    }

    fn send(&mut self, command: &Command) -> Result<(), Refusal> {
        self.send(command)
    }
}
