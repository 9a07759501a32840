//! Watches with `then: warn`. They are part of each recheck, so a page that waits for it has their warnings, too.

use super::{DecideResult, DecisionDraft};
use crate::{
    CheckPurpose, Effect, Event, Finding, Recheck, RenderContext, Report, State,
    shared_outputs::Warned,
};
use runbook::{
    kind::Kind,
    model::{LOCAL, Step, StepId, WatchReaction},
    output::Output as _,
};

/// Time until a warning is checked again, so that it goes away with its cause.
const AGAIN_MS: u64 = 15_000;

impl State {
    /// The check of a step's watch, if it may warn now. Before a resume or a stop, the step's own result is recent enough.
    fn warning_check(&self, model: &Step) -> Option<Kind> {
        model
            .watch
            .as_ref()
            .filter(|watch| watch.then == Some(WatchReaction::Warn))?;
        let watch = self.open_watch(model, &LOCAL.into())?;
        let (phase, _) = self.phase_and_step_at(self.current_position()?)?;
        let matters = match self.downtime() {
            Some((_, is_down)) => is_down,
            None => self.resumed_at.is_some() || !self.service_changes.is_empty(),
        };
        if phase.serves || !matters {
            return None;
        }
        RenderContext::local(self).render_kind(&watch.kind).ok()
    }

    pub(crate) fn warning_checks(&self) -> Vec<StepId> {
        self.runbook()
            .all_steps()
            .filter(|model| self.warning_check(model).is_some())
            .map(|model| model.id.clone())
            .collect()
    }

    /// In the order of the steps.
    pub fn watch_warnings(&self) -> Vec<&str> {
        let found = self.runbook().all_steps().filter_map(|model| {
            let warning = self.warnings.get(&model.id)?;
            self.warning_check(model).map(|_| warning.as_str())
        });
        found.collect()
    }

    pub(crate) fn watched(&mut self, step: &StepId, warning: Option<&String>) {
        self.rechecking.remove(&Recheck::Warning(step.clone()));
        match warning {
            Some(warning) => self.warnings.insert(step.clone(), warning.clone()),
            None => self.warnings.remove(step),
        };
    }
}

impl DecisionDraft<'_> {
    pub(super) fn check_warning(&mut self, id: &StepId, after_ms: u64) {
        if let Some(kind) = self
            .state
            .runbook_step(id)
            .and_then(|model| self.state.warning_check(model))
        {
            let purpose = CheckPurpose::Warning { step: id.clone() };
            self.push_effect(Effect::Check(self.check_request(
                purpose,
                &LOCAL.into(),
                kind,
                after_ms,
            )));
        }
    }

    pub(super) fn warning_checked(&mut self, step: &StepId, report: &Report) -> DecideResult {
        let was_requested = self
            .state
            .rechecking
            .contains(&Recheck::Warning(step.clone()));
        let before = self.state.warnings.get(step).cloned();
        let warning = match report.finding {
            Finding::Holds => None,
            Finding::Fails => Some(report.seen.clone()),
            Finding::Unknown => before.clone(),
        };
        // An earlier warning has its series of checks already.
        if warning.is_some() && !(was_requested && before.is_some()) {
            self.check_warning(step, AGAIN_MS);
        }
        if self.state.is_over() || !was_requested && warning == before {
            return Ok(());
        }
        // The report has the notes.
        if let Some(text) = warning.clone()
            && self.state.notes.iter().all(|note| note.text != text)
        {
            self.emit(Event::Noted {
                text,
                takes_over: false,
                automatic: true,
            })?;
        }
        self.emit(Event::Watched {
            step: step.clone(),
            reminder: Warned::read(&report.outputs)
                .reminder
                .filter(|_| warning.is_some()),
            warning,
        })
    }
}
