//! One session of a generated runbook, with its faults and its person. The seed determines everything.

use std::collections::BTreeSet;

use fastrand::Rng;

use super::{
    runbooks::{Generated, GeneratedStep, HOSTS, Work},
    site::Site,
    statements,
};
use crate::session::sim::{Healthy, Sim, World as _};
use runbook::model::{HostName, StepId};
use session::{
    ActionRequest, AttemptId, Command, Effect, Outcome, Refusal, Report, RowStatus, State,
    StepDisplayStatus, StepState, StepStatus, UndoStatus, display_status,
};

/// A session that has not ended after this many moves is stuck.
const MOVES_MAX: usize = 3_000;
const WHY: &str = "so it is";

#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct Walk<'a> {
    pub runbook: &'a Generated,
    pub sim: Sim<Site>,
    opened: &'a State,
    rng: Rng,
    /// How many faults and odd commands may still come.
    surprises: usize,
    /// True if a crash is still to come during or after the last checks. Few surprises are left by then.
    crashes_late: bool,
    /// The attempts that took effect.
    acted: BTreeSet<AttemptId>,
    /// The steps about which the person has said something false.
    pub misreported: BTreeSet<usize>,
    /// The steps with an action that failed or lost its result, with a check that failed, or with work by hand.
    pub troubled: BTreeSet<usize>,
    /// True if the service has ended by itself since the last resume. Firstlight may not have looked since.
    pub has_died_unseen: bool,
    /// True if it has ever ended by itself, or a person has stopped it as an undo.
    pub has_died: bool,
    /// The abort's dialog as the person has confirmed it, and the model at that time.
    pub abort: Option<(String, Site)>,
    pub is_driven: bool,
    pub has_gone_back: bool,
    /// The number of events before the last command, as long as none of its effects has started.
    safe_events: Option<usize>,
    /// True from the moment when the first host has failed its checks, after its own turn.
    is_first_host_down: bool,
    /// Every undo fails there.
    broken_host: Option<&'static str>,
    wrong: Option<String>,
    pub trace: Vec<String>,
}

impl<'a> Walk<'a> {
    pub fn new(runbook: &'a Generated, start: &'a Sim<Healthy>, mut rng: Rng) -> Self {
        Self {
            runbook,
            sim: start.fork(Site::new()),
            opened: &start.state,
            surprises: rng.usize(..7),
            crashes_late: rng.bool(),
            is_first_host_down: false,
            broken_host: (rng.u8(..6) == 0).then(|| HOSTS[rng.usize(..2)]),
            rng,
            acted: BTreeSet::new(),
            misreported: BTreeSet::new(),
            troubled: BTreeSet::new(),
            has_died_unseen: false,
            has_died: false,
            abort: None,
            is_driven: true,
            has_gone_back: false,
            safe_events: None,
            wrong: None,
            trace: Vec::new(),
        }
    }

    pub fn run(&mut self) -> Result<(), String> {
        self.sim.begin();
        for _ in 0..MOVES_MAX {
            if self.sim.state.is_over() {
                return statements::check_later(self);
            }
            if self.crashes_late && self.has_reached_last_checks() && self.rng.u8(..3) == 0 {
                self.crashes_late = false;
                self.crash();
            } else if self.is_surprised(12) {
                self.surprise();
            } else if self.waits() || !self.run_effect() {
                self.make_progress();
            }
            self.wrong.take().map_or(Ok(()), Err)?;
        }
        Err(format!("it does not end, at {:?}", self.sim.current()))
    }

    fn has_reached_last_checks(&self) -> bool {
        let state = &self.sim.state;
        let mut steps = state.runbook().steps_with_phases().zip(&state.steps);
        steps.any(|((phase, _), step)| phase.serves && step.started_at.is_some())
    }

    fn is_surprised(&mut self, one_in: u8) -> bool {
        let is_surprised = self.surprises > 0 && self.rng.u8(..one_in) == 0;
        self.surprises -= usize::from(is_surprised);
        is_surprised
    }

    fn waits(&self) -> bool {
        let state = &self.sim.state;
        let mut pending = self.sim.pending.iter();
        let is_polling = pending.all(|effect| {
            matches!(effect, Effect::Check(check) if matches!(check.purpose, session::CheckPurpose::Gate { .. }
                | session::CheckPurpose::FailedHost { .. } | session::CheckPurpose::HostReturned { .. }))
        });
        is_polling
            && state.current_step().is_some_and(|step| {
                state.is_paused
                    || display_status(state, step, self.sim.now) != StepDisplayStatus::Verifying
            })
    }

    fn generated(&self, id: &StepId) -> Option<&'a GeneratedStep> {
        self.runbook.step(self.sim.state.step_title(id))
    }

    fn note_trouble(&mut self, id: &StepId) {
        self.troubled
            .extend(self.generated(id).map(|step| step.number));
    }

    /// Sends a command without checking the statements, because the model may have to change first.
    fn send_unchecked(&mut self, command: &Command) -> bool {
        let events = self.sim.events.len();
        let result = self.sim.send(command);
        if let Err(Refusal::Defect(why)) = &result {
            self.wrong.get_or_insert(why.clone());
        }
        if result.is_ok() && self.sim.events.len() > events {
            // The model has already followed what a person says.
            let is_result = matches!(command, Command::Finished { .. } | Command::Checked { .. });
            self.safe_events = is_result.then_some(events);
            self.trace.push(format!("{command:?}"));
        }
        result.is_ok()
    }

    fn send(&mut self, command: &Command) -> bool {
        let is_accepted = self.send_unchecked(command);
        self.check();
        is_accepted
    }

    fn check(&mut self) {
        if self.wrong.is_none() {
            self.wrong = statements::check(self).err();
        }
        self.sim.world.messages.clear();
    }

    /// Lets the model answer the oldest effect. False if there is none.
    fn run_effect(&mut self) -> bool {
        let Some(effect) = self.sim.pending.pop_front() else {
            return false;
        };
        self.safe_events = None;
        let command = match effect {
            Effect::Attempt(order) => Command::Finished {
                attempt: order.attempt,
                outcome: self.attempt(&order),
            },
            Effect::Check(check) => {
                self.pass_time(check.delay_ms);
                let report = if self.is_surprised(30) {
                    Report::unknown("no answer came")
                } else if self.is_first_host_down
                    && check.host.as_str() == HOSTS[0]
                    && matches!(&check.purpose, session::CheckPurpose::Gate { step, .. } if self.sim.state.is_look(step))
                {
                    Report::fails("it is down")
                } else {
                    self.sim.world.check(&check)
                };
                if let session::CheckPurpose::Gate { step, .. } = &check.purpose
                    && report.finding == session::Finding::Fails
                {
                    self.note_trouble(step);
                }
                let purpose = check.purpose;
                Command::Checked { purpose, report }
            }
            Effect::Interrupt(_) | Effect::Reattach(_) => return true,
        };
        self.send(&command);
        true
    }

    fn attempt(&mut self, order: &ActionRequest) -> Outcome {
        self.check_order(order);
        let is_undo =
            (self.sim.state.attempts.get(&order.attempt)).is_some_and(|open| open.undoes.is_some());
        if is_undo && self.broken_host == Some(order.host.as_str()) {
            return Outcome::failed("its disk is read-only");
        }
        if !self.is_surprised(5) {
            return self.act(order);
        }
        let fault = self.rng.u8(..5);
        if fault == 0 {
            return Outcome::refused("the disk is full");
        }
        self.note_trouble(&order.step);
        if self.rng.bool() {
            self.act(order);
        }
        if fault < 3 {
            return Outcome::failed("it broke");
        }
        let why = "the line broke".to_owned();
        Outcome::InDoubt { why }
    }

    /// Checks that an action does not come too early.
    fn check_order(&mut self, order: &ActionRequest) {
        let state = &self.sim.state;
        let undoes = state
            .attempts
            .get(&order.attempt)
            .and_then(|open| open.undoes);
        let mut wrong = None;
        if let Some(entry) = state.undo.iter().find(|entry| Some(entry.id) == undoes) {
            let mut reloads = state.undo.iter().filter(|other| {
                other.is_again
                    && other.host == entry.host
                    && other.id > entry.id
                    && matches!(other.status, UndoStatus::Undone { .. })
            });
            if !entry.is_again
                && !entry.step.is_of_team()
                && !self.has_gone_back
                && reloads.next().is_some()
            {
                wrong = Some("a reload has run again before an earlier change was undone");
            }
        } else if self.is_first_host_down
            && order.step.host_of_turn().is_some()
            && !order.kind.is_read_only()
        {
            let look = (state.steps.iter()).find(|step| state.is_look(&step.id) && step.is_done());
            let gates = look
                .and_then(|look| look.row(&HOSTS[0].into()))
                .map_or(&[][..], |row| &row.gates);
            let has_passed = |gate: &session::GateState| {
                gate.override_reason.is_none() && gate.rendered.not_needed.is_none()
            };
            if order.host.as_str() == HOSTS[1] && gates.iter().any(has_passed) {
                wrong = Some("the second turn has begun while the first host was down");
            }
        }
        if let Some(wrong) = wrong {
            self.wrong.get_or_insert(wrong.to_owned());
        }
    }

    /// The undo waits only once it has tried the other host of its step. Then a person goes on without the broken one.
    fn pass_failed_undo(&mut self) -> bool {
        let state = &self.sim.state;
        let Some(failed) = state
            .blocking_undo()
            .filter(|entry| self.broken_host == Some(entry.host.as_str()))
        else {
            return false;
        };
        let is_untried =
            |entry: &session::UndoEntry| entry.step == failed.step && entry.failure.is_none();
        let on_other_host = state.open_changes().find(|entry| entry.host != failed.host);
        if !failed.is_again && on_other_host.is_some_and(is_untried) {
            self.wrong
                .get_or_insert("one host holds up the undo of another".to_owned());
        }
        let (host, reason) = (failed.host.clone(), WHY.to_owned());
        self.send(&Command::ExcludeHost { host, reason })
    }

    fn act(&mut self, order: &ActionRequest) -> Outcome {
        let before = self.sim.world.clone();
        let outcome = self.sim.world.attempt(order);
        self.acted.insert(order.attempt);
        self.trace.push(format!(
            "  {} acts on {}: {}",
            order.attempt,
            order.host,
            order.kind.describe()
        ));
        let host = order.host.as_str();
        for step in self.runbook.steps.iter().filter(|step| step.is_final()) {
            let is_reversed = before.has(step, host) && !self.sim.world.has(step, host);
            if is_reversed {
                let wrong = format!("the point of no return {} was reversed", step.title());
                self.wrong.get_or_insert(wrong);
            }
        }
        self.check();
        outcome
    }

    fn pass_time(&mut self, ms: u64) {
        self.sim.now.mono_ms += ms;
        self.sim.now.utc_ms += ms as i64;
    }

    /// Does what a careful person would do next.
    fn make_progress(&mut self) {
        let Some(step) = self.sim.state.current_step().cloned() else {
            return;
        };
        if self.sim.state.is_paused || self.sim.state.held_change().is_some() {
            self.send(&Command::Continue);
        } else if step.status == StepStatus::Ready {
            self.confirm(&step);
        } else if !self.resolve_doubt(true) && !self.pass_failed_undo() {
            match self.rng.u8(..8) {
                0 => self.abort(),
                1 => self.work_by_hand(&step, true),
                2 => self.override_gates(&step),
                3 => self.undo_by_hand(true),
                _ => self.retry(&step),
            }
        }
        // A check may be what the step waits for.
        self.run_effect();
    }

    fn confirm(&mut self, step: &StepState) {
        let generated = self.generated(&step.id);
        // It fails while the first confirmation of the other host's turn waits.
        let mut earlier = self
            .sim
            .state
            .steps
            .iter()
            .take_while(|other| other.id != step.id);
        if step.status == StepStatus::Ready
            && generated.is_some_and(|step| {
                step.turn == Some(1) && step.work != Work::ByPerson && step.work != Work::Check
            })
            && earlier.all(|other| {
                other
                    .id
                    .host_of_turn()
                    .is_none_or(|host| host.as_str() == HOSTS[0])
            })
            && step.reopen_reason.is_none()
            && self.rng.u8(..4) == 0
        {
            self.is_first_host_down = true;
            self.trace.push("the first host goes down".to_owned());
            self.pass_time(10);
        }
        let is_accepted = self.sim.run_step(&step.id).is_ok();
        if !is_accepted {
            return;
        }
        self.safe_events = None;
        self.trace.push(format!("confirms {}", step.id));
        if let Some(work) = generated.filter(|step| step.work == Work::ByPerson) {
            for host in self.included_hosts(work) {
                self.sim.world.work_by_hand(work, host);
            }
        }
        self.check();
    }

    pub fn included_hosts(&self, step: &GeneratedStep) -> Vec<&'static str> {
        let hosts = step.hosts().iter().copied();
        hosts
            .filter(|host| self.sim.state.exclusion(&(*host).into()).is_none())
            .collect()
    }

    fn retry(&mut self, step: &StepState) {
        self.confirm(step);
        let own_work = self.generated(&step.id);
        let own_work = own_work.filter(|step| step.work == Work::ByPerson);
        for row in &step.rows {
            let (step, host) = (step.id.clone(), row.host.clone());
            if self.send_unchecked(&Command::Retry { step, host })
                && let Some(work) = own_work
            {
                self.sim.world.work_by_hand(work, row.host.as_str());
            }
            self.check();
        }
    }

    fn override_gates(&mut self, step: &StepState) {
        for row in &step.rows {
            for gate in 0..row.gates.len() {
                let typed = self.sim.state.override_phrase(&step.id, &row.host, gate);
                self.send(&Command::Override {
                    step: step.id.clone(),
                    host: row.host.clone(),
                    gate,
                    typed,
                    reason: WHY.to_owned(),
                });
            }
        }
    }

    /// False if no result is unknown.
    fn resolve_doubt(&mut self, is_truthful: bool) -> bool {
        let mut attempts = self.sim.state.attempts.iter();
        let Some((&attempt, open)) = attempts.find(|(_, open)| open.doubt.is_some()) else {
            return false;
        };
        if !is_truthful {
            let undone = self.sim.state.undo.iter();
            let mut undone = undone.filter(|entry| Some(entry.id) == open.undoes);
            let step = undone.next().map_or(&open.step, |entry| &entry.step);
            let step = self.generated(step);
            self.misreported.extend(step.map(|step| step.number));
        }
        self.send(&Command::ResolveDoubt {
            attempt,
            happened: self.acted.contains(&attempt) == is_truthful,
            reason: WHY.to_owned(),
        })
    }

    fn work_by_hand(&mut self, step: &StepState, is_truthful: bool) {
        let Some(work) = self.generated(&step.id) else {
            return;
        };
        let said = Command::ByHand {
            step: step.id.clone(),
            host: None,
            reason: WHY.to_owned(),
        };
        let events = self.sim.events.len();
        if !self.send_unchecked(&said) {
            return;
        }
        self.troubled.insert(work.number);
        for (_, event) in &self.sim.events[events..] {
            match (event, work.work) {
                (session::Event::RowByHand { .. }, _) if !is_truthful => {
                    self.misreported.insert(work.number);
                }
                (session::Event::RowByHand { host, .. }, Work::Stop | Work::Start) => {
                    self.sim
                        .world
                        .switch(host.as_str(), work.work == Work::Start);
                }
                (session::Event::RowByHand { host, .. }, _) => {
                    self.sim.world.work_by_hand(work, host.as_str());
                }
                _ => {}
            }
        }
        self.check();
    }

    fn undo_by_hand(&mut self, is_truthful: bool) {
        let mut entries = self.sim.state.open_changes();
        let Some(entry) = entries.find(|entry| entry.status == UndoStatus::Open) else {
            return;
        };
        let (entry, host, kind, step) = (
            entry.id,
            entry.host.clone(),
            entry.kind.clone(),
            entry.step.clone(),
        );
        drop(entries);
        let reason = WHY.to_owned();
        if !self.send_unchecked(&Command::UndoByHand { entry, reason }) {
            return;
        }
        if is_truthful {
            self.sim.world.act(host.as_str(), &kind);
            self.has_died |= kind.stopped_service().is_some();
        }
        // The checks of this host are still to come, and will rely on the person's word that the work is done.
        let row = self.sim.state.step(&step).and_then(|step| step.row(&host));
        let contradicts_own_word = row.is_some_and(|row| row.status == RowStatus::Waiting)
            && self
                .generated(&step)
                .is_some_and(|step| step.work == Work::ByPerson);
        if !is_truthful || contradicts_own_word {
            let step = self.generated(&step);
            self.misreported.extend(step.map(|step| step.number));
        }
        self.check();
    }

    fn abort(&mut self) {
        let dialog = ui::abandon_text(&self.sim.state, statements::WIDTH);
        let reason = WHY.to_owned();
        if self.send_unchecked(&Command::Abandon { reason }) {
            self.abort = Some((dialog, self.sim.world.clone()));
            self.check();
        }
    }

    fn surprise(&mut self) {
        let Some(step) = self.sim.state.current_step().cloned() else {
            return;
        };
        let reason = WHY.to_owned();
        let is_truthful = self.rng.u8(..3) > 0;
        match self.rng.u8(..16) {
            0..4 => self.abort(),
            4..8 => self.crash(),
            8 => self.leave(),
            9 => self.work_by_hand(&step, is_truthful),
            10 => self.undo_by_hand(is_truthful),
            11 => drop(self.resolve_doubt(false)),
            12 => drop(self.send(&Command::Skip {
                step: step.id,
                reason,
            })),
            13 => self.go_back(),
            14 if step.rows.iter().any(|row| row.status != RowStatus::Waiting) => {
                let host = HostName::from(HOSTS[1]);
                self.send(&Command::ExcludeHost { host, reason });
            }
            _ => {
                self.end_service();
                self.has_died_unseen = true;
            }
        }
    }

    fn go_back(&mut self) {
        let steps = &self.sim.state.steps;
        let step = steps[self.rng.usize(..steps.len())].id.clone();
        let reason = WHY.to_owned();
        self.has_gone_back |= self.send_unchecked(&Command::GoBack { step, reason });
        self.check();
    }

    fn end_service(&mut self) {
        self.trace.push("the service ends".to_owned());
        self.sim.world.running.clear();
        self.has_died = true;
    }

    /// Kills the driver. Its actions may have started, and its last events may be lost if none has.
    fn crash(&mut self) {
        self.trace.push("CRASH".to_owned());
        let torn = self.safe_events.take().filter(|_| self.rng.bool());
        for effect in std::mem::take(&mut self.sim.pending) {
            if let Effect::Attempt(order) = effect
                && torn.is_none()
                && self.rng.bool()
            {
                self.act(&order);
            }
        }
        if let Some(kept) = torn {
            let length = self.rng.usize(kept..=self.sim.events.len());
            self.sim.events.truncate(length);
        }
        self.sim.state = self.opened.clone();
        for (at, event) in &self.sim.events[1..] {
            self.sim.state.apply(*at, event).unwrap();
        }
        for attempt in self.sim.state.attempts.clone().values() {
            self.note_trouble(&attempt.step);
        }
        self.stay_away();
    }

    /// Leaves as the wizard does: when no action is running.
    fn leave(&mut self) {
        if self.sim.state.is_busy() {
            return;
        }
        self.send(&Command::Pause);
        self.sim.pending.clear();
        self.send(&Command::Leave {
            why: WHY.to_owned(),
        });
        self.send(&Command::RunPauseSteps);
        while let Some(Effect::Attempt(order)) = self.sim.pending.pop_front() {
            let (attempt, outcome) = (order.attempt, self.act(&order));
            self.send(&Command::Finished { attempt, outcome });
        }
        self.sim.pending.clear();
        self.stay_away();
    }

    fn stay_away(&mut self) {
        self.is_driven = false;
        let away = [1_000, 900_000, statements::DAY_MS][self.rng.usize(..3)];
        self.pass_time(away);
        if self.rng.u8(..3) == 0 || self.has_reached_last_checks() && self.rng.bool() {
            self.end_service();
        }
        self.has_died_unseen = false;
        self.check();
        self.is_driven = true;
        let asks_first = self.rng.bool();
        self.send(&Command::Resume {
            asks_first,
            operator: "bob".to_owned(),
            machine: "m".to_owned(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            pid: 1,
        });
    }
}
