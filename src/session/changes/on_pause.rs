//! A team's steps for the moment when the driving process ends, and the session is unfinished.
//!
//! They are in no phase, because they can run at any place and any number of times. Their actions run one after the
//! other, and a failure is only a result. Nothing else moves meanwhile.

use crate::{
    ActionRequest, ApplyError, AttemptId, CloseReason, Effect, Event, Finding, Outcome,
    RenderContext, Report, Stamp, State, StepStatus, UndoId, UndoStatus,
    decide::{DecideResult, DecisionDraft, not_yet},
};
use runbook::{
    kind::Kind,
    model::{Action, HostName, LOCAL, Step, StepId, Target},
};
use serde::{Deserialize, Serialize};
use text::compose::JoinExt as _;

/// One action of such a step, on one host.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PauseAction {
    pub step: StepId,
    pub host: HostName,
    /// The number of the action, counted from 0.
    pub action: usize,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undoes: Option<UndoId>,
}

/// What has run since the session was left.
#[derive(Debug, Clone, Default)]
pub struct PauseRun {
    pub running: Option<(AttemptId, PauseAction)>,
    pub results: Vec<(PauseAction, Report)>,
}

impl State {
    /// True if the session is unfinished, has reached the point `before_stop`, and has steps for a pause.
    pub fn has_due_pause_steps(&self) -> bool {
        !self.is_over() && !self.runbook().pause_steps.is_empty() && self.has_reached_the_stop()
    }

    fn has_reached_the_stop(&self) -> bool {
        let points = self.runbook().points.as_ref();
        let Some(stop) = points.and_then(|points| self.position(&points.before_stop)) else {
            return false;
        };
        let earlier = self.steps.iter().take(stop).rev();
        let first = stop - earlier.take_while(|step| step.id.is_of_team()).count();
        let mut later = self.steps_with_phases().enumerate().skip(first);
        later.any(|(at, (step, phase, _))| match step.status {
            // The cleanup also follows a diagnosis alone.
            _ if phase.always && at > stop => false,
            StepStatus::Locked => false,
            StepStatus::Closed(CloseReason::NotNeeded { .. }) => step.has_acted(),
            _ => true,
        })
    }

    /// Names the changes of a team's steps that are still in place, such as a pager's silence, or that may be.
    pub fn describe_team_changes(&self) -> Option<String> {
        let open = self.team_titles(self.open_changes().map(|entry| &entry.step));
        let lacks_undo = self.steps.iter().filter(|step| self.has_lost_undo(step));
        let unknown = self.team_titles(lacks_undo.map(|step| &step.id));
        let mut sentences = Vec::new();
        if let Some(list) = open {
            sentences.push(format!("NOT UNDONE until the session ends: {list}."));
        }
        if let Some(list) = unknown {
            sentences.push(format!("MAY BE IN PLACE, so check by hand: {list}."));
        }
        (!sentences.is_empty()).then(|| sentences.join(" "))
    }

    /// Says what becomes of the team's steps if the driver leaves now.
    pub fn describe_team_on_leave(&self) -> Option<String> {
        if !self.has_due_pause_steps() {
            return self.describe_team_changes();
        }
        let steps = &self.runbook().pause_steps;
        let titles = steps.iter().map(|step| format!("“{}”", step.title));
        let mut text = format!("If you leave, these steps run: {}.", titles.joined(", "));
        let mut actions = steps.iter().flat_map(|step| &step.actions);
        if !actions.any(|action| action.kind.is_undo()) {
            text += &text::compose::prefixed("\n", self.describe_team_changes());
        }
        Some(text)
    }

    /// Names the team's steps that a pause has undone. A resume does not repeat them.
    pub fn describe_undone_at_pause(&self) -> Option<String> {
        let list = self.team_titles(self.undone_at_pause.iter())?;
        Some(format!("Undone at the pause, and not repeated: {list}."))
    }

    fn team_titles<'a>(&self, steps: impl Iterator<Item = &'a StepId>) -> Option<String> {
        let of_team = steps.filter(|step| step.is_of_team());
        let mut titles: Vec<_> = of_team.map(|step| self.step_title(step)).collect();
        titles.dedup();
        let list = titles.iter().map(|title| format!("“{title}”")).joined(", ");
        (!list.is_empty()).then_some(list)
    }

    /// `None` unless the session was left.
    pub(crate) fn pause_status(&self) -> Option<String> {
        self.pause.as_ref()?;
        let (mode, cluster) = (self.session.opened.mode.as_str(), &self.inventory().cluster);
        let title = self.step_title(&self.current_step()?.id);
        let mut status =
            format!("the {mode} of {cluster} is PAUSED at “{title}”, and nobody drives it.");
        status += &text::compose::prefixed(" ", self.describe_uptime(crate::Tense::Past));
        status += &text::compose::prefixed(" ", self.describe_team_changes());
        Some(status)
    }

    /// One line for the result of an action.
    pub fn describe_pause_result(&self, what: &PauseAction, report: &Report) -> String {
        let step = self.pause_step(&what.step);
        let title = step.map_or(what.step.as_str(), |step| &step.title);
        let verb = match report.finding {
            Finding::Holds => "has run",
            Finding::Fails => "HAS FAILED",
            Finding::Unknown => "MAY HAVE FAILED",
        };
        let on = match what.host.as_str() {
            LOCAL => String::new(),
            host => format!(" on {host}"),
        };
        format!("“{title}” {verb}{on}: {}", report.seen)
    }

    fn pause_step(&self, id: &StepId) -> Option<&Step> {
        let mut steps = self.runbook().pause_steps.iter();
        steps.find(|step| &step.id == id)
    }

    pub(crate) fn is_pause_attempt(&self, id: AttemptId) -> bool {
        let running = self.pause.as_ref().and_then(|run| run.running.as_ref());
        running.is_some_and(|(attempt, _)| *attempt == id)
    }

    /// True if an action may start only after a host has its record. Every change waits for that, except a team's step
    /// for a pause on this machine: lost hosts are a likely reason for the pause, and the team has to hear of it.
    pub fn needs_journal_copy(&self, request: &ActionRequest) -> bool {
        let is_local_pause_action =
            self.is_pause_attempt(request.attempt) && request.host.as_str() == LOCAL;
        !request.kind.is_read_only() && !is_local_pause_action
    }

    /// The next action with its time limit, or why it cannot run.
    fn next_pause_action(&self) -> Option<(PauseAction, Result<Kind, String>, u64)> {
        let results = &self.pause.as_ref()?.results;
        self.runbook().pause_steps.iter().find_map(|step| {
            let mut all = (step.actions.iter().enumerate())
                .flat_map(|(index, action)| self.pause_actions(step, index, action));
            let (what, kind) =
                all.find(|(what, _)| results.iter().all(|(done, _)| done != what))?;
            Some((what, kind, step.timeout_ms))
        })
    }

    /// One action of a step, on each host where it is not known to be unneeded.
    fn pause_actions(
        &self,
        step: &Step,
        index: usize,
        action: &Action,
    ) -> Vec<(PauseAction, Result<Kind, String>)> {
        let on = |host: &HostName, undoes| PauseAction {
            step: step.id.clone(),
            host: host.clone(),
            action: index,
            undoes,
        };
        let (here, local) = (HostName::from(LOCAL), RenderContext::local(self));
        let applies = |context: RenderContext<'_>, when: Option<_>| {
            let result = when.map_or(Ok(true), |when| context.evaluate(when));
            result.map_err(|error| error.to_string())
        };
        let hosts = applies(local, step.when.as_ref()).and_then(|applies| match &step.on {
            _ if !applies => Ok(Vec::new()),
            Target::Local => Ok(vec![here.clone()]),
            Target::Group(group) => Ok(self.included_hosts(group)),
            Target::Host(name) => match local.render(name) {
                Ok(name) => Ok(vec![HostName(name)]),
                Err(error) => Err(error.to_string()),
            },
        });
        let hosts = match hosts {
            Ok(hosts) => hosts,
            Err(why) => return vec![(on(&here, None), Err(why))],
        };
        let mut all = Vec::new();
        for host in &hosts {
            let context = RenderContext::new(self, host);
            match applies(context, action.when.as_ref()) {
                Ok(false) => {}
                Ok(true) if action.kind.is_undo() => {
                    let open = self.open_changes().filter(|entry| entry.step.is_of_team());
                    all.extend(
                        open.map(|entry| (on(&entry.host, Some(entry.id)), Ok(entry.kind.clone()))),
                    );
                }
                Ok(true) => {
                    let kind = context.render_kind(&action.kind);
                    all.push((on(host, None), kind.map_err(|error| error.to_string())));
                }
                Err(why) => all.push((on(host, None), Err(why))),
            }
        }
        all
    }

    pub(crate) fn pause_action_started(
        &mut self,
        attempt: AttemptId,
        what: &PauseAction,
    ) -> Result<(), ApplyError> {
        if attempt.0 != self.next_attempt {
            return Err(ApplyError::Attempt(attempt));
        }
        self.next_attempt += 1;
        self.pause.get_or_insert_default().running = Some((attempt, what.clone()));
        Ok(())
    }

    pub(crate) fn pause_action_finished(
        &mut self,
        what: &PauseAction,
        report: &Report,
        at: Stamp,
    ) -> Result<(), ApplyError> {
        let run = self.pause.get_or_insert_default();
        run.running = None;
        run.results.push((what.clone(), report.clone()));
        if report.finding != Finding::Holds {
            return Ok(());
        }
        if let Some(entry) = what.undoes {
            let entry = self.undo_mut(entry)?;
            entry.status = UndoStatus::Undone {
                at,
                message: report.seen.clone(),
                replaced: None,
            };
            let step = entry.step.clone();
            self.undone_at_pause.push(step);
        }
        let action = (self.pause_step(&what.step)).and_then(|step| step.actions.get(what.action));
        if let Some(register) = action.and_then(|action| action.register.clone()) {
            self.set_outputs(&register, &what.host, &report.outputs);
        }
        Ok(())
    }
}

impl DecisionDraft<'_> {
    pub(crate) fn run_pause_steps(&mut self) -> DecideResult {
        let is_idle = (self.state.pause.as_ref()).is_some_and(|run| run.running.is_none());
        if !is_idle || !self.state.has_due_pause_steps() {
            return not_yet("no step for a pause is due");
        }
        while let Some((what, kind, timeout_ms)) = self.state.next_pause_action() {
            match kind {
                Ok(kind) => return self.start_pause_action(what, kind, timeout_ms),
                Err(why) => self.emit(Event::PauseActionFinished {
                    what,
                    report: Report::fails(why),
                })?,
            }
        }
        Ok(())
    }

    fn start_pause_action(
        &mut self,
        what: PauseAction,
        mut kind: Kind,
        timeout_ms: u64,
    ) -> DecideResult {
        let attempt = AttemptId(self.state.next_attempt);
        if what.undoes.is_none() {
            kind.assign_attempt_names(&format!("{}-{attempt}", self.state.session.opened.session));
        }
        self.push_effect(Effect::Attempt(ActionRequest {
            attempt,
            step: what.step.clone(),
            host: what.host.clone(),
            kind: kind.clone(),
            guards: Vec::new(),
            waived_guards: Vec::new(),
            awaited: Vec::new(),
            earlier_outputs: self.earlier_outputs_on(&what.host, &kind),
            timeout_ms,
        }));
        self.emit(Event::PauseActionStarted {
            attempt,
            what,
            kind,
        })
    }

    pub(crate) fn finish_pause_action(&mut self, outcome: &Outcome) -> DecideResult {
        let Some((_, what)) = self
            .state
            .pause
            .as_ref()
            .and_then(|run| run.running.clone())
        else {
            return Ok(());
        };
        let report = match outcome {
            Outcome::Done(report) => report.clone(),
            Outcome::Failed { why, .. } | Outcome::Refused { why, .. } => Report::fails(why),
            Outcome::InDoubt { why } | Outcome::Cancelled { why } => Report::unknown(why),
        };
        self.emit(Event::PauseActionFinished { what, report })?;
        self.run_pause_steps()
    }
}
