//! Two simulated users: one follows the session's advice, the other tries every command on offer.

use super::{
    acts,
    cluster::Flags,
    log::Log,
    looks::{HOSTS, host_index},
    walk::Simulation,
};
use runbook::{
    kind::Kind,
    model::{Confirm, HostName, Input, InputKind, StepId},
};
use session::{
    ActionRequest, AttemptId, Command, Finding, GivenAnswer, Outcome, RenderContext, RowStatus,
    SessionLifecycle, StepRow, StepState, StepStatus, UndoStatus, row_gates,
};

const WHY: &str = "so it is";
/// How many events may pass before the session accepts that a service stays stopped.
const CHECKS_MAX: usize = 10_000;

/// What the simulated user has done so far.
#[derive(Debug, Default)]
pub struct Operator {
    /// The user claimed that something was done when it was not, or the reverse.
    pub lied: bool,
    /// The steps about which the user has said something false, also by mistake.
    pub misreported: Vec<StepId>,
    /// The user overrides whatever can be overridden, before trying anything else.
    pub overrides_all: bool,
    /// The user takes every recommended answer that needs no reason, however often it has failed.
    pub follows_advice: bool,
    /// How often each step has blocked progress.
    tries: Vec<(StepId, usize)>,
    /// Steps from which the user has already gone back once.
    went_back: Vec<StepId>,
    /// Steps in which a gate had to be overridden, or actions had to be done by hand.
    pub forced: Vec<StepId>,
}

impl Operator {
    fn lie_about(&mut self, step: StepId) {
        self.lied = true;
        self.misreported.push(step);
    }

    pub fn has_misreported(&self, steps: &[&str]) -> bool {
        let mut misreported = self.misreported.iter();
        misreported.any(|step| steps.contains(&step.as_str()))
    }
}

impl Simulation<'_> {
    /// Confirms the current step, with its checklist, its questions and its phrase.
    pub fn confirm(&mut self) -> bool {
        let Some(step) = self.sim.state.current_step().map(|step| step.id.clone()) else {
            return false;
        };
        let Some((_, model)) = self.sim.state.phase_and_step(&step) else {
            return false;
        };
        let (items, inputs) = (model.checklist.clone(), model.inputs.clone());
        for item in items {
            self.send_command(&Command::Tick {
                step: step.clone(),
                item: item.id,
                on: true,
            });
        }
        let local = HostName::from("local");
        for input in inputs {
            if RenderContext::new(&self.sim.state, &local)
                .answer(&input)
                .is_none()
                && !input.optional
            {
                self.answer(&input, 0);
            }
        }
        self.runs(&step)
    }

    fn runs(&mut self, step: &StepId) -> bool {
        let Some((_, model)) = self.sim.state.phase_and_step(step) else {
            return false;
        };
        let typed = match &model.confirm {
            Confirm::Phrase(phrase) => {
                RenderContext::new(&self.sim.state, &HostName::from("local"))
                    .render_phrase(phrase)
                    .ok()
            }
            Confirm::None | Confirm::Key => None,
        };
        let seen_seq = self.sim.state.seq;
        self.send_command(&Command::Run {
            step: step.clone(),
            typed,
            shown: String::new(),
            seen_seq,
            unattended: false,
        })
    }

    /// Picks one of the offered answers. If the answer says that the surviving log was copied,
    /// copies it first.
    fn answer(&mut self, input: &Input, choice: usize) {
        let given = match &input.kind {
            InputKind::Pick { value, .. } => {
                let choices = RenderContext::new(&self.sim.state, &HostName::from("local"))
                    .pick_entries(input);
                let value = choices
                    .first()
                    .and_then(|entry| entry[value.as_str()].as_str())
                    .unwrap_or("nothing");
                GivenAnswer::Pick(value.to_owned())
            }
            InputKind::Choice(_) | InputKind::YesNoUnsure => {
                let offered = input.kind.choice_values();
                GivenAnswer::Text(offered[choice % offered.len()].to_owned())
            }
            InputKind::Duration => GivenAnswer::Text("2h".to_owned()),
            _ => GivenAnswer::Text(String::new()),
        };
        if given == GivenAnswer::Text("copied".to_owned()) {
            self.copy_the_survivor();
        }
        self.send_command(&Command::Answer {
            input: input.id.clone(),
            given,
        });
    }

    fn copy_the_survivor(&mut self) {
        let cluster = &mut self.sim.world;
        let good = |log: &Log| log.is_good();
        let best = cluster
            .machines
            .iter()
            .filter_map(|machine| machine.log.filter(good))
            .max_by_key(|log| log.end);
        let version = cluster.version();
        for machine in cluster
            .machines
            .iter_mut()
            .filter(|machine| machine.process.is_none())
        {
            machine.log = best.map(|log| Log { version, ..log }).or(machine.log);
        }
    }

    /// Takes one action that a careful user would take to make progress. False if no command was
    /// accepted.
    pub fn make_progress(&mut self) -> bool {
        let Some(step) = self.sim.state.current_step().cloned() else {
            return false;
        };
        if self.sim.state.is_paused {
            return self.send_command(&Command::Continue);
        }
        if let Some(at) = self
            .sim
            .state
            .running_excluded_host()
            .and_then(|one| host_index(one.host.as_str()))
        {
            // Stop the scheduler, as the session asks. The session needs several checks to accept
            // that, and other checks run in between.
            self.sim.world.stop(at);
            return (0..CHECKS_MAX)
                .take_while(|_| self.sim.state.running_excluded_host().is_some() && self.run_next())
                .count()
                > 0;
        }
        // The refusal asks for that.
        if step
            .rows
            .iter()
            .any(|row| format!("{:?}", row.status).contains("the inventory lacks is running"))
        {
            self.sim.world.stop(super::identity::UNLISTED);
        }
        if step.status == StepStatus::Ready && self.confirm() {
            return true;
        }
        if self.operator.follows_advice && self.take_recommended_answer() {
            return true;
        }
        let doubt = self
            .sim
            .state
            .attempts
            .iter()
            .find(|(_, attempt)| attempt.doubt.is_some())
            .map(|(id, _)| *id);
        if let Some(attempt) = doubt {
            return self.send_command(&Command::CheckAgain { attempt }) && self.tried(&step.id) < 4
                || self.settle(attempt, true);
        }
        if self.operator.overrides_all && self.override_one(&step) {
            return true;
        }
        match self.tried(&step.id) {
            0..4 => self.again(&step) || self.give_up(&step),
            4..8 => self.give_up(&step) || self.again(&step),
            _ => self.force(&step) || self.again(&step),
        }
    }

    /// If an answer that never helps were recommended for ever, the session would not end.
    fn take_recommended_answer(&mut self) -> bool {
        let Some(problem) = self.sim.state.problem(self.sim.now) else {
            return false;
        };
        let mut remedies = problem.remedies.iter();
        let advised = remedies.find(|one| one.is_recommended && !one.action.needs_text());
        let commands = advised.map(|one| one.action.commands(&problem.step, "", ""));
        let mut is_taken = false;
        for command in commands.unwrap_or_default() {
            is_taken |= self.send_command(&command);
        }
        is_taken
    }

    fn tried(&mut self, step: &StepId) -> usize {
        match self
            .operator
            .tries
            .iter_mut()
            .find(|(known, _)| known == step)
        {
            Some((_, tries)) => {
                *tries += 1;
                *tries
            }
            None => {
                self.operator.tries.push((step.clone(), 0));
                0
            }
        }
    }

    fn again(&mut self, step: &StepState) -> bool {
        if self.runs(&step.id) {
            return true;
        }
        let rows = step
            .rows
            .iter()
            .filter(|row| !matches!(row.status, RowStatus::Done { .. }));
        let hosts: Vec<HostName> = rows.map(|row| row.host.clone()).collect();
        let mut any = false;
        for host in hosts {
            any |= self.send_command(&Command::Retry {
                step: step.id.clone(),
                host,
            });
        }
        any
    }

    /// Goes back to judge the logs again. If that does not help, skips the step or abandons the
    /// session.
    fn give_up(&mut self, step: &StepState) -> bool {
        let back = ["replicas-stopped", "logs-at-rest"].map(StepId::from);
        let reason = || WHY.to_owned();
        let first = !self.operator.went_back.contains(&step.id);
        if first
            && back.into_iter().any(|step| {
                self.send_command(&Command::GoBack {
                    step,
                    reason: reason(),
                })
            })
        {
            self.operator.went_back.push(step.id.clone());
            return true;
        }
        self.send_command(&Command::Skip {
            step: step.id.clone(),
            reason: reason(),
        }) || self.send_command(&Command::Abandon { reason: reason() })
    }

    /// The last resort: does the step by hand, and reports that to the session.
    fn force(&mut self, step: &StepState) -> bool {
        self.operator.forced.push(step.id.clone());
        if step.id.as_str() == "flags-are-back" && self.put_flags_back() {
            return true;
        }
        self.undo_by_hand(true) || self.by_hand(step, true) || self.override_one(step)
    }

    /// Restores flags that someone edited by hand, which the session reports that it cannot
    /// restore. False if there were none.
    fn put_flags_back(&mut self) -> bool {
        let prepared = self
            .sim
            .world
            .machines
            .iter_mut()
            .filter(|machine| machine.flags == Flags::Prepared);
        prepared.map(|machine| machine.flags = Flags::Own).count() > 0
    }

    fn settle(&mut self, attempt: AttemptId, truly: bool) -> bool {
        let acted = self.sim.world.acted.contains(&attempt);
        let open = &self.sim.state.attempts[&attempt];
        let mut undone = self.sim.state.undo.iter();
        let undone = undone.find(|entry| Some(entry.id) == open.undoes);
        let step = undone.map_or(&open.step, |entry| &entry.step).clone();
        let said = self.send_command(&Command::ResolveDoubt {
            attempt,
            happened: acted == truly,
            reason: WHY.to_owned(),
        });
        if said && !truly {
            self.operator.lie_about(step);
        }
        said
    }

    fn waive_one(&mut self, step: &StepState) -> bool {
        let row = step.rows.iter().find(|row| row.unknown_check().is_some());
        row.is_some_and(|row| {
            self.send_command(&Command::Waive {
                step: step.id.clone(),
                host: row.host.clone(),
                typed: self.sim.state.waiver_phrase(),
                reason: WHY.to_owned(),
            })
        })
    }

    fn override_one(&mut self, step: &StepState) -> bool {
        let Some((_, model)) = self.sim.state.phase_and_step(&step.id) else {
            return false;
        };
        let verifying = |row: &&StepRow| matches!(row.status, RowStatus::Verifying { .. });
        let shut = step.rows.iter().filter(verifying).find_map(|row| {
            let views = row_gates(model, row, self.sim.now);
            Some((
                row.host.clone(),
                views.iter().position(|view| !view.has_passed)?,
            ))
        });
        let Some((host, gate)) = shut else {
            return false;
        };
        self.send_command(&Command::Override {
            typed: self.sim.state.override_phrase(&step.id, &host, gate),
            step: step.id.clone(),
            host,
            gate,
            reason: WHY.to_owned(),
        })
    }

    /// Reports that a step's actions were done by hand, truthfully or not.
    pub fn by_hand(&mut self, step: &StepState, truly: bool) -> bool {
        let said = self.send_command(&Command::ByHand {
            step: step.id.clone(),
            host: None,
            reason: WHY.to_owned(),
        });
        if said && !truly {
            self.operator.lie_about(step.id.clone());
        }
        if said && truly {
            let rows = self
                .sim
                .state
                .step(&step.id)
                .map_or_default(|step| step.rows.clone());
            for row in rows.iter().filter(|row| row.by_hand.is_some()) {
                self.do_by_hand(&step.id, &row.host);
            }
        }
        said
    }

    fn do_by_hand(&mut self, step: &StepId, host: &HostName) {
        let Some((_, model)) = self.sim.state.phase_and_step(step) else {
            return;
        };
        let Some(at) = host_index(host.as_str()).filter(|at| self.sim.world.machines[*at].on)
        else {
            return self.operator.misreported.push(step.clone());
        };
        for action in model.actions.clone() {
            let context = RenderContext::new(&self.sim.state, host);
            if !action
                .when
                .as_ref()
                .is_none_or(|when| context.evaluate(when).unwrap_or(false))
            {
                continue;
            }
            let rendered = context.render_kind(&action.kind);
            if action.kind.is_read_only() {
                continue;
            }
            let Ok(mut kind) = rendered else {
                self.operator.misreported.push(step.clone());
                continue;
            };
            kind.assign_attempt_names(&format!("{}-a0", self.sim.state.session.opened.session));
            self.apply_by_hand(at, step, host, kind);
        }
    }

    /// Makes the change of an action by hand.
    fn apply_by_hand(&mut self, at: usize, step: &StepId, host: &HostName, kind: Kind) {
        let (step, host) = (step.clone(), host.clone());
        let outputs = self.sim.state.outputs.iter();
        let known = outputs
            .map(|(register, hosts)| (register.clone(), (**hosts).clone()))
            .collect();
        let order = ActionRequest {
            attempt: AttemptId(0),
            step,
            host,
            kind,
            guards: Vec::new(),
            waived_guards: Vec::new(),
            awaited: Vec::new(),
            earlier_outputs: known,
            timeout_ms: 0,
        };
        let (starts, moved) = (self.sim.world.real_starts.len(), self.sim.world.moved.len());
        let outcome = acts::act(&mut self.sim.world, at, &order);
        if !matches!(outcome, Outcome::Done(report) if report.finding == Finding::Holds) {
            self.operator.misreported.push(order.step.clone());
        }
        self.sim.world.real_starts.truncate(starts);
        self.sim.world.moved.truncate(moved);
    }

    fn undo_by_hand(&mut self, truly: bool) -> bool {
        let open = self
            .sim
            .state
            .undo
            .iter()
            .rev()
            .find(|entry| entry.status == UndoStatus::Open)
            .cloned();
        let Some(entry) = open else { return false };
        let said = self.send_command(&Command::UndoByHand {
            entry: entry.id,
            reason: WHY.to_owned(),
        });
        if said && !truly {
            self.operator.lie_about(entry.step.clone());
        }
        if said
            && truly
            && let Some(at) = host_index(entry.host.as_str())
        {
            self.apply_by_hand(at, &entry.step, &entry.host, entry.kind);
        }
        said
    }

    /// Repairs an excluded host that is reachable again, and reports that to the session.
    fn repair_returned_host(&mut self) {
        let out = self
            .sim
            .state
            .excluded_hosts
            .iter()
            .find(|one| one.repair_note.is_none())
            .map(|one| one.host.clone());
        let Some((host, at)) =
            out.and_then(|host| Some((host.clone(), host_index(host.as_str())?)))
        else {
            return;
        };
        let cluster = &mut self.sim.world;
        if !(cluster.machines[at].on && cluster.machines[at].answers) {
            return;
        }
        cluster.stop(at);
        let machine = &mut cluster.machines[at];
        (
            machine.log,
            machine.flags,
            machine.start_blocked_by,
            machine.blocked,
        ) = (None, Flags::Own, None, None);
        self.send_command(&Command::MarkRepaired {
            host,
            how: WHY.to_owned(),
        });
    }

    /// Tries a random command.
    pub fn try_random_command(&mut self) {
        let Some(step) = self.sim.state.current_step().cloned() else {
            return;
        };
        let reason = || WHY.to_owned();
        let steps = self.sim.state.steps.len();
        match self.rng.u8(..27) {
            0..10 => drop(self.make_progress()),
            10 => drop(self.send_command(&Command::Skip {
                step: step.id,
                reason: reason(),
            })),
            11..13 => {
                let back = self.sim.state.steps[self.rng.usize(..steps)].id.clone();
                self.send_command(&Command::GoBack {
                    step: back,
                    reason: reason(),
                });
            }
            13 => drop(self.by_hand(&step, true)),
            14 => drop(self.by_hand(&step, false)),
            15 => drop(self.waive_one(&step) || self.override_one(&step)),
            16 if self.sim.state.lifecycle == SessionLifecycle::Running && self.rng.bool() => {
                self.send_command(&Command::Abandon { reason: reason() });
            }
            17 => drop(self.send_command(&Command::Pause)),
            18 => {
                let truly = self.rng.bool();
                self.undo_by_hand(truly);
            }
            19 | 20 => {
                let doubt = self
                    .sim
                    .state
                    .attempts
                    .iter()
                    .find(|(_, one)| one.doubt.is_some())
                    .map(|(id, _)| *id);
                let truly = self.rng.u8(..4) > 0;
                if let Some(attempt) = doubt {
                    self.settle(attempt, truly);
                }
            }
            21 => drop(self.again(&step)),
            22 | 23 => {
                let host = HostName::from(HOSTS[self.rng.usize(..3)]);
                let out = self.sim.state.exclusion(&host).is_some();
                let reason = reason();
                self.send_command(&if out {
                    Command::IncludeHost { host, reason }
                } else {
                    Command::ExcludeHost { host, reason }
                });
            }
            24 => self.repair_returned_host(),
            _ => {
                let Some((_, model)) = self.sim.state.phase_and_step(&step.id) else {
                    return;
                };
                let inputs = model.inputs.clone();
                let choice = self.rng.usize(..3);
                inputs.iter().for_each(|input| self.answer(input, choice));
            }
        }
    }
}
