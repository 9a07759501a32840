//! One simulation of the shipped runbook under interference. Its seed determines everything.

use super::{
    acts,
    cluster::Cluster,
    identity::{UNLISTED, hides_nothing},
    invariants,
    log::ModelContent,
    looks,
    mischief::{OTHER, calm_down, interfere},
    operator::Operator,
};
use crate::session::sim::{Healthy, Sim, World};
use session::{
    ActionRequest, CheckPurpose, CheckRequest, Command, Effect, GivenAnswer, Outcome, Refusal,
    Report, SessionLifecycle, State, StepStatus,
};

/// A simulation that has not ended after this many answers is stuck.
const ANSWERS_MAX: usize = 40_000;
/// The most actions that the user takes after the interference has stopped.
const ROUNDS_MAX: usize = 400;

impl World for Cluster {
    fn attempt(&mut self, order: &ActionRequest) -> Outcome {
        acts::attempt(self, order)
    }

    fn check(&mut self, request: &CheckRequest) -> Report {
        looks::run_check(
            self,
            &request.kind,
            request.host.as_str(),
            &request.earlier_outputs,
        )
    }

    fn reattach(&mut self, order: &ActionRequest) -> Outcome {
        acts::saved_outcome(self, order)
    }
}

/// Something that is scheduled to happen without user input.
#[derive(Debug)]
enum Due {
    Begins(Effect),
    Told(Command),
}

/// True for a check that may show whether an attempt happened.
fn settles_doubt(due: &Due) -> bool {
    let Due::Begins(Effect::Check(request)) = due else {
        return false;
    };
    matches!(
        request.purpose,
        CheckPurpose::Happened { .. }
            | CheckPurpose::DidNotHappen { .. }
            | CheckPurpose::HostReachable { .. }
    )
}

/// A session, its cluster, and the user who acts on both.
pub struct Simulation<'a> {
    pub sim: Sim<Cluster>,
    pub rng: fastrand::Rng,
    pub operator: Operator,
    /// Changes that the session has started since the last user input or interference.
    pub unattended_changes: usize,
    /// The time of the last interference.
    pub interfered: u64,
    opened: &'a State,
    due: Vec<(u64, u64, Due)>,
    /// Numbers the entries of `due` in the order in which they were requested.
    asked: u64,
    /// The event count and `asked` before the last command, as long as none of its effects has
    /// started.
    fresh: Option<(usize, u64)>,
    /// Checks that were requested since the last other effect.
    quiet: u32,
    /// No answer is lost or delayed.
    pub steady: bool,
    /// The last event after which the statements were checked. `None` if this simulation does not check them.
    checked_seq: Option<u64>,
    wrong: Option<String>,
    trace: Option<Vec<String>>,
}

impl<'a> Simulation<'a> {
    pub fn new(start: &'a Sim<Healthy>, seed: u64, traced: bool) -> Self {
        let mut rng = fastrand::Rng::with_seed(seed);
        let original = Some(ModelContent::Original);
        let logs = [
            [original; 3],
            [None; 3],
            [original, None, None],
            [original, Some(ModelContent::Blank), None],
            [Some(ModelContent::Damaged); 3],
            [original, original, None],
            [original, None, Some(ModelContent::Newer)],
        ];
        let logs = logs[rng.usize(..logs.len())];
        let had_snapshot = rng.bool();
        let mut walk = Self::over(logs, start, rng, traced);
        walk.sim.world.had_snapshot = had_snapshot;
        if walk.rng.u8(..6) == 0 {
            for machine in &mut walk.sim.world.machines {
                machine.ignores_flags_file = walk.rng.bool();
                machine.hides_flags = walk.rng.u8(..8) == 0;
            }
        }
        walk.sim.world.has_puppet = walk.rng.bool();
        if walk.sim.world.lacks_host && walk.rng.u8(..4) > 0 {
            walk.sim.world.stop(UNLISTED);
        }
        walk.operator.overrides_all = walk.rng.u8(..6) == 0;
        walk.operator.follows_advice = walk.rng.u8(..3) == 0;
        walk
    }

    /// Creates a session on a cluster with these logs.
    pub fn over(
        logs: [Option<ModelContent>; 3],
        start: &'a Sim<Healthy>,
        mut rng: fastrand::Rng,
        traced: bool,
    ) -> Self {
        let mut world = Cluster::new(logs, rng.fork());
        world.lacks_host = start
            .state
            .inventory()
            .host(&looks::HOSTS[UNLISTED].into())
            .is_none();
        world.runs_held = start.state.inventory().services["scheduler"].runs_held();
        world.advance_to(start.now.mono_ms);
        let trace = traced.then(|| vec![format!("the logs hold {logs:?}")]);
        Self {
            sim: start.fork(world),
            rng,
            operator: Operator::default(),
            unattended_changes: 0,
            interfered: 0,
            opened: &start.state,
            due: Vec::new(),
            asked: 0,
            fresh: None,
            quiet: 0,
            steady: false,
            checked_seq: None,
            wrong: None,
            trace,
        }
    }

    pub fn begin(&mut self) {
        self.sim.begin();
        self.take_over_pending();
    }

    /// Runs to the end: first with interference, then without.
    pub fn run(&mut self) -> Result<(), String> {
        self.checked_seq = Some(0);
        self.begin();
        if self.rng.u8(..3) == 0 {
            self.take_direct_route();
        }
        let mut trouble = self.rng.usize(..12);
        let mut tricks = self.rng.usize(..24);
        let often = self.rng.usize(10..200);
        // Only the wizard looks at the cluster while a page waits.
        let has_wizard = self.rng.bool();
        for _ in 0..ANSWERS_MAX {
            if self.sim.state.is_over() || trouble == 0 && tricks == 0 {
                break;
            }
            let waits = self.waits();
            // Most interference happens while the session waits for the user.
            if trouble > 0 && self.rng.usize(..if waits { 8 } else { often }) == 0 {
                trouble -= 1;
                if waits && has_wizard {
                    self.compare_views_after(Self::trouble)?;
                    continue;
                }
                self.trouble();
            }
            if waits && tricks == 0 {
                self.make_progress();
            } else if tricks > 0 && (waits || self.rng.usize(..often) == 0) {
                tricks -= 1;
                self.try_random_command();
            }
            self.run_next();
            self.check()?;
        }
        // Lifting its own block is the last interference of a second session.
        let mut machines = self.sim.world.machines.iter();
        if machines.any(|machine| machine.start_blocked_by.as_deref() == Some(OTHER)) {
            self.interfered = self.sim.now.mono_ms;
        }
        calm_down(&mut self.sim.world);
        self.note(|_| "everybody else is gone".to_owned());
        self.run_to_end()
    }

    /// Runs to the end without interference, with a careful user who has given this answer.
    pub fn undisturbed(&mut self, input: &str, answer: &str) -> Result<(), String> {
        self.steady = true;
        self.begin();
        self.send_command(&Command::Answer {
            input: input.into(),
            given: GivenAnswer::Text(answer.to_owned()),
        });
        self.run_to_end()
    }

    /// A careful user must be able to finish the session if nobody interferes.
    fn run_to_end(&mut self) -> Result<(), String> {
        for _ in 0..ROUNDS_MAX {
            self.run_until_user_needed()?;
            if self.sim.state.is_over() {
                hides_nothing(self)?;
                return invariants::at_the_end(self).and_then(|()| super::outcome::is_true(self));
            }
            if !self.make_progress() && self.due.is_empty() {
                return Err(format!(
                    "nothing is offered, and nothing is under way, at {:?}",
                    self.sim.current()
                ));
            }
            self.check()?;
        }
        let rows = self
            .sim
            .state
            .current_step()
            .map(|step| format!("{:?}", step.rows));
        Err(format!(
            "it does not end: {:?}, {rows:?}",
            self.sim.current()
        ))
    }

    /// Runs until the session needs the user.
    pub fn run_until_user_needed(&mut self) -> Result<(), String> {
        for _ in 0..ANSWERS_MAX {
            if self.sim.state.is_over() || self.waits() || !self.run_next() {
                return Ok(());
            }
            self.check()?;
        }
        Err(format!(
            "it goes on for ever by itself at {:?}",
            self.sim.current()
        ))
    }

    /// True if the session waits for the user, as far as the screen would show.
    pub fn waits(&self) -> bool {
        use session::{StepDisplayStatus, display_status};
        let state = &self.sim.state;
        if state.lifecycle == SessionLifecycle::Opening || state.is_paused {
            return true;
        }
        let Some(step) = state.current_step() else {
            return false;
        };
        let quiet = || !state.is_rechecking() && !state.is_busy();
        match step.status {
            StepStatus::Ready => true,
            StepStatus::Active => match display_status(state, step, self.sim.now) {
                StepDisplayStatus::Failed | StepDisplayStatus::Blocked => quiet(),
                StepDisplayStatus::InDoubt => {
                    quiet() && !self.due.iter().any(|(_, _, due)| settles_doubt(due))
                }
                _ => false,
            },
            StepStatus::Locked | StepStatus::Closed(_) => false,
        }
    }

    /// Runs the next entry of `due`. False if there is none.
    pub fn run_next(&mut self) -> bool {
        let next = (0..self.due.len()).min_by_key(|at| (self.due[*at].0, self.due[*at].1));
        let Some(next) = next else { return false };
        let (at, _, due) = self.due.swap_remove(next);
        if let Some(later) = at.checked_sub(self.sim.now.mono_ms) {
            self.sim.now.mono_ms += later;
            self.sim.now.utc_ms += later as i64;
        }
        self.sim.world.advance_to(self.sim.now.mono_ms);
        match due {
            Due::Begins(effect) => self.begins(effect),
            Due::Told(command) => self.send_result(&command),
        }
        true
    }

    fn begins(&mut self, effect: Effect) {
        self.fresh = None;
        match effect {
            Effect::Check(request) => {
                // Occasionally an answer is lost, or arrives late and is out of date.
                let (late, report) = match self.rng.u8(..) {
                    _ if self.steady => (0, self.sim.world.check(&request)),
                    0 => (request.timeout_ms, Report::unknown("no answer came")),
                    1..4 => (
                        self.rng.u64(1..=request.timeout_ms),
                        self.sim.world.check(&request),
                    ),
                    _ => (0, self.sim.world.check(&request)),
                };
                let looked = Command::Checked {
                    purpose: request.purpose,
                    report,
                };
                if late > 0 {
                    self.schedule(late, Due::Told(looked));
                } else {
                    self.send_result(&looked);
                }
            }
            Effect::Interrupt(_) => {}
            Effect::Reattach(order) => {
                let outcome = self.sim.world.reattach(&order);
                self.note(|_| format!("{} is taken up: {outcome:?}", order.attempt));
                self.send_result(&Command::Finished {
                    attempt: order.attempt,
                    outcome,
                });
            }
            Effect::Attempt(order) => {
                let (attempt, outcome) = (order.attempt, self.run_attempt(&order));
                let lost = !(self.steady || order.kind.is_read_only()) && self.rng.u8(..40) == 0;
                let outcome = if lost {
                    Outcome::InDoubt {
                        why: "the line broke".to_owned(),
                    }
                } else {
                    outcome
                };
                let takes = match self.rng.u8(..) {
                    _ if order.kind.is_read_only() => 1,
                    0..4 => self.rng.u64(1..=order.timeout_ms),
                    _ => self.rng.u64(1..3_000),
                };
                self.schedule(takes, Due::Told(Command::Finished { attempt, outcome }));
            }
        }
    }

    fn run_attempt(&mut self, order: &ActionRequest) -> Outcome {
        if let Err(wrong) = invariants::before(self, order) {
            self.wrong.get_or_insert(wrong);
        }
        let done = |world: &Cluster| {
            [
                world.moved.len(),
                world.real_starts.len(),
                world.commits.len(),
            ]
        };
        let before = done(&self.sim.world);
        let was_mixed = self.has_mixed_logs();
        let outcome = self.sim.world.attempt(order);
        if !order.kind.is_read_only() {
            self.unattended_changes += 1;
            self.note(|_| {
                format!(
                    "{} {} on {}: {:?} {outcome:?}",
                    order.attempt, order.step, order.host, order.kind
                )
            });
        }
        if !was_mixed && self.has_mixed_logs() && !self.operator.lied {
            self.wrong.get_or_insert(format!(
                "{} leaves old and new logs in place together",
                order.attempt
            ));
        }
        let after = done(&self.sim.world);
        let held = [
            if after[0] > before[0] {
                invariants::moved(self, order)
            } else {
                Ok(())
            },
            if after[1] > before[1] {
                invariants::started(self)
            } else {
                Ok(())
            },
            if after[2] > before[2] {
                invariants::committed(self)
            } else {
                Ok(())
            },
        ];
        if let Some(wrong) = held.into_iter().find_map(Result::err) {
            self.wrong.get_or_insert(wrong);
        }
        outcome
    }

    pub fn send_result(&mut self, command: &Command) {
        self.remember();
        self.sim
            .send(command)
            .unwrap_or_else(|refusal| panic!("a result is refused: {refusal}: {command:?}"));
        self.take_over_pending();
    }

    /// Sends a user command. False if it is refused.
    pub fn send_command(&mut self, command: &Command) -> bool {
        self.try_command(command).is_ok()
    }

    pub fn try_command(&mut self, command: &Command) -> Result<(), Refusal> {
        self.remember();
        let (asked, seq) = (self.sim.send(command), self.sim.state.seq);
        self.take_over_pending();
        self.note(|_| match &asked {
            Ok(()) => format!("[{seq}] {command:?}"),
            Err(refusal) => format!("[{seq}] {command:?} REFUSED: {refusal}"),
        });
        if let Err(Refusal::Defect(why)) = &asked {
            self.wrong.get_or_insert(format!("{command:?}: {why}"));
        }
        if asked.is_ok() {
            self.unattended_changes = 0;
        }
        asked
    }

    fn remember(&mut self) {
        self.fresh = Some((self.sim.events.len(), self.asked));
    }

    fn take_over_pending(&mut self) {
        for effect in std::mem::take(&mut self.sim.pending) {
            let after = if let Effect::Check(request) = &effect {
                request.delay_ms
            } else {
                0
            };
            // Checks become less frequent while nothing changes, to keep the simulation short.
            self.quiet = if after > 0 { self.quiet + 1 } else { 0 };
            let late = self.rng.u64(1..20) + after * u64::from(self.quiet / 16).min(4);
            self.schedule(after + late, Due::Begins(effect));
        }
    }

    fn schedule(&mut self, after_ms: u64, due: Due) {
        self.asked += 1;
        self.due
            .push((self.sim.now.mono_ms + after_ms, self.asked, due));
    }

    fn trouble(&mut self) {
        self.unattended_changes = 0;
        match self.rng.u8(..8) {
            0 | 1 => self.kill_and_resume(),
            3 if self.sim.world.has_puppet => self.run_puppet(),
            4 if self.sim.world.has_puppet => {
                if self.rng.bool() {
                    self.secure();
                }
                self.kill();
                self.run_puppet();
                self.sim.now.mono_ms += 60_000;
                self.sim.now.utc_ms += 60_000;
                self.sim.world.advance_to(self.sim.now.mono_ms);
                self.reopen();
            }
            2 => {
                self.sim.now.utc_ms += 3_600_000;
                self.send_result(&Command::ClockJumped { by_ms: 3_600_000 });
                self.note(|_| "the clock jumps by an hour".to_owned());
            }
            _ => {
                self.interfered = self.sim.now.mono_ms;
                let (what, at) = interfere(&mut self.sim.world);
                self.note(|_| format!("ON s{}: {what}", at + 1));
            }
        }
    }

    /// Nothing that the session has asked for happens.
    pub fn drop_effects(&mut self) {
        self.due.clear();
    }

    pub fn run_puppet(&mut self) {
        self.interfered = self.sim.now.mono_ms;
        for at in 0..3 {
            if self.rng.u8(..4) > 0 {
                super::puppet::converge(&mut self.sim.world, at);
                self.note(|_| format!("ON s{}: Puppet runs", at + 1));
            }
        }
    }

    /// Kills the process that drives the session, and resumes in another one. Attempts that it had
    /// requested may have started, and their outcomes are lost. The last events may be lost too, if
    /// none of their effects had started.
    pub fn kill_and_resume(&mut self) {
        self.kill();
        self.reopen();
    }

    pub fn kill(&mut self) {
        let (kept, handed_out) = self.fresh.unwrap_or((self.sim.events.len(), self.asked));
        let torn = self.fresh.is_some() && self.rng.bool();
        if torn {
            self.sim
                .events
                .truncate(self.rng.usize(kept.max(1)..=self.sim.events.len()));
        }
        for (_, asked, due) in std::mem::take(&mut self.due) {
            if let Due::Begins(Effect::Attempt(order)) = due
                && !(torn && asked > handed_out)
                && self.rng.bool()
            {
                self.run_attempt(&order);
            }
        }
        let mut state = self.opened.clone();
        for (at, event) in &self.sim.events[1..] {
            state
                .apply(*at, event)
                .unwrap_or_else(|error| panic!("the record does not fold: {error}"));
        }
        self.sim.state = state;
        self.sim.now.mono_ms += 1_000;
        self.sim.now.utc_ms += if self.rng.u8(..4) == 0 {
            900_000
        } else {
            1_000
        };
        self.note(|walk| format!("KILLED, torn: {torn}, at {:?}", walk.sim.current()));
    }

    pub fn reopen(&mut self) {
        self.send_command(&Command::Resume {
            operator: "bob".into(),
            machine: "m".into(),
            version: "0".into(),
            pid: 1,
            asks_first: false,
        });
    }

    pub fn check(&mut self) -> Result<(), String> {
        self.wrong.take().map_or(Ok(()), Err)?;
        let seq = self.sim.state.seq;
        if self.checked_seq.is_some_and(|checked| checked != seq) {
            self.checked_seq = Some(seq);
            super::statements::check(self)?;
        }
        invariants::after(self)
    }

    pub fn note(&mut self, words: impl Fn(&Self) -> String) {
        if self.trace.is_some() {
            let step = self.sim.current().unwrap_or_default();
            let line = format!("{:>8} {step}: {}", self.sim.now.mono_ms, words(self));
            self.trace
                .iter_mut()
                .for_each(|trace| trace.push(line.chars().take(600).collect()));
        }
    }

    pub fn trace_lines(&self) -> &[String] {
        self.trace.as_deref().unwrap_or_default()
    }
}
