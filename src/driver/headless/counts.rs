//! What an unattended run counts right before its first change and its first stop. The journal does not keep the results,
//! so every process counts for itself.

use std::sync::Arc;

use runbook::{
    kind::Kind,
    model::{LOCAL, Register, Step, StepId, Target},
};
use session::{AttemptId, CheckPurpose, CheckRequest, RenderContext, Report, State, StepState};

/// Time to ask the cluster, and to read a backup.
const TIMEOUT_MS: u64 = 120_000;

#[derive(Default)]
pub(super) struct Counts {
    /// The step that waits for them.
    before: Option<StepId>,
    /// The last one has no report while it runs.
    checks: Vec<(Kind, Option<Report>)>,
}

impl Counts {
    /// Returns the first of these checks that has not run since the session got to this step.
    pub(super) fn next_request(
        &mut self,
        state: &State,
        step: &StepId,
        needed: Vec<Kind>,
    ) -> Option<CheckRequest> {
        if self.before.as_ref() != Some(step) {
            self.before = Some(step.clone());
            self.checks.clear();
        }
        let is_new = |kind: &Kind| self.checks.iter().all(|(done, _)| done != kind);
        let kind = needed.into_iter().find(is_new)?;
        self.checks.push((kind.clone(), None));
        Some(CheckRequest {
            // The session never gets this result.
            purpose: CheckPurpose::Happened {
                attempt: AttemptId(0),
            },
            host: LOCAL.into(),
            earlier_outputs: state.earlier_outputs(&kind),
            kind,
            delay_ms: 0,
            timeout_ms: TIMEOUT_MS * state.time_factor,
        })
    }

    /// Takes the result of the last request.
    pub(super) fn record(&mut self, report: Report) {
        if let Some((_, last)) = self.checks.last_mut() {
            *last = Some(report);
        }
    }

    /// `None` if the check has found nothing.
    pub(super) fn report(&self, kind: &Kind) -> Option<&Report> {
        let (_, report) = self.checks.iter().find(|(done, _)| done == kind)?;
        report.as_ref().filter(|report| !report.outputs.is_null())
    }

    /// Returns a copy of the state in which the earlier counts have their new results.
    pub(super) fn update(&self, state: &State) -> State {
        let mut updated = state.clone();
        for (register, kind) in earlier_counts(state) {
            if let Some(report) = self.report(&kind) {
                let by_host = [(LOCAL.into(), report.outputs.clone())];
                Arc::make_mut(&mut updated.outputs)
                    .insert(register.clone(), Arc::new(by_host.into()));
            }
        }
        updated
    }
}

/// The checks with which completed steps have counted what the cluster has.
pub(super) fn earlier_counts(state: &State) -> impl Iterator<Item = (&Register, Kind)> {
    let steps = state.runbook().all_steps().filter(move |model| {
        model.on == Target::Local && state.step(&model.id).is_some_and(StepState::is_done)
    });
    steps
        .flat_map(Step::writers)
        .filter(|(_, kind)| kind.is_read_only() && kind.facts().lost_unit.is_some())
        .filter_map(move |(register, kind)| {
            Some((
                register,
                RenderContext::local(state).render_kind(kind).ok()?,
            ))
        })
}
