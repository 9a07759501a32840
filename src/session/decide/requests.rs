//! Builds the parts of requests that come from the session: earlier outputs, and the check for missing programs.

use std::sync::Arc;

use super::DecisionDraft;
use crate::{
    CheckPurpose, CheckRequest, EarlierOutputs, RenderContext, State,
    progress::gate::CHECK_TIMEOUT_MS, state::SessionLifecycle,
    values::later_actions::needed_programs,
};
use runbook::{
    CountsFor,
    kind::{Kind, Role},
    model::{HostName, LOCAL, Register, Step, StepId},
    template::render_known_kind,
};

/// With more hosts than this, each host checks only its own programs.
const PREFLIGHT_HOSTS_MAX: usize = 12;

impl State {
    /// The complete outputs of earlier steps that an action or a check needs.
    pub fn earlier_outputs(&self, kind: &Kind) -> EarlierOutputs {
        let mut outputs = self.hosts_meant_by(kind);
        for needed in kind.needed_registers() {
            let register = Register::from(needed.name);
            let by_host = self.outputs.get(&register).cloned().unwrap_or_default();
            outputs.insert(register, Arc::unwrap_or_clone(by_host));
        }
        outputs.is_of_other_release =
            self.only_release.as_deref() != Some(env!("CARGO_PKG_VERSION"));
        if kind.facts().needs_own_stops {
            outputs.own_stops = self.stop_times();
        }
        outputs.excluded_hosts = (self.excluded_hosts.iter())
            .map(|excluded| (excluded.host.clone(), excluded.reason.clone()))
            .collect();
        outputs
    }
}

impl DecisionDraft<'_> {
    /// Creates a check with the usual time limit.
    pub(crate) fn check_request(
        &self,
        purpose: CheckPurpose,
        host: &HostName,
        kind: Kind,
        after_ms: u64,
    ) -> CheckRequest {
        CheckRequest {
            purpose,
            host: host.clone(),
            earlier_outputs: self.state.earlier_outputs(&kind),
            kind,
            delay_ms: after_ms,
            timeout_ms: CHECK_TIMEOUT_MS * self.state.time_factor,
        }
    }

    /// Adds the step's `explain` to a request. Without a value that it needs, nothing is explained.
    pub(super) fn add_explain(&self, id: &StepId, host: &HostName, outputs: &mut EarlierOutputs) {
        let written = self
            .state
            .runbook_step(id)
            .and_then(|model| model.explain.as_ref());
        if let Some(Ok(kind)) = written.map(|kind| self.render_kind(id, host, kind)) {
            outputs.merge(self.state.earlier_outputs(&kind));
            outputs.explain = Some(kind);
        }
    }

    /// As [`State::earlier_outputs`], for an action on a host. An undo also gets the action that made the files in its
    /// way.
    pub(crate) fn earlier_outputs_on(&self, host: &HostName, kind: &Kind) -> EarlierOutputs {
        let mut outputs = self.state.earlier_outputs(kind);
        if let Some(Role::Restores { to, .. }) = kind.role() {
            outputs.path_creator = self.path_creator(host, to.as_str());
        }
        outputs
    }

    /// Before the first change of the session, checks that all programs for the rest of the procedure are there. If
    /// some are missing, the engineer can run the step again to continue without them.
    pub(crate) fn programs_guard(&self, id: &StepId, host: &HostName) -> Option<Kind> {
        let row = self.state.row(id, host);
        let was_reported =
            row.is_some_and(|row| row.stop_cause() == Some(&crate::Cause::MissingPrograms));
        let may_block = |step: &Step| step.counts_for() != CountsFor::Warning;
        let mut all = self.state.steps_with_models();
        let has_begun = all.any(|(step, model)| step.has_acted() && may_block(model))
            || self.state.changes_by_watches().next().is_some();
        if was_reported
            || has_begun
            || !self.state.runbook_step(id).is_some_and(may_block)
            || self.state.lifecycle != SessionLifecycle::Running
        {
            return None;
        }
        let steps = self.state.runbook().all_steps();
        let later = steps.skip_while(|step| &step.id != id);
        let steps: Vec<_> = later.filter(|step| may_block(step)).collect();
        let groups = self.state.inventory().groups.keys();
        let mut hosts: Vec<HostName> = groups
            .flat_map(|group| self.state.included_hosts(group))
            .collect();
        // All hosts check before one of them starts.
        if hosts.len() > PREFLIGHT_HOSTS_MAX {
            hosts = vec![host.clone()];
        }
        hosts.push(HostName::from(LOCAL));
        hosts.sort();
        hosts.dedup();
        let programs: Vec<_> = hosts
            .iter()
            .flat_map(|host| needed_programs(&self.state, host, &steps))
            .collect();
        (!programs.is_empty()).then(|| Kind::programs_exist(programs))
    }

    fn path_creator(&self, host: &HostName, path: &str) -> Option<Kind> {
        let context = RenderContext::new(&self.state, host);
        let mut actions = self
            .state
            .runbook()
            .all_steps()
            .flat_map(|step| &step.actions);
        let creator = actions.find(|action| {
            let owned = action
                .kind
                .owned_path()
                .and_then(|owned| context.render(owned).ok());
            owned.is_some_and(|owned| owned.trim_end_matches('/') == path.trim_end_matches('/'))
        });
        let mut creator = creator?.kind.clone();
        render_known_kind(&mut creator, &context);
        Some(creator)
    }
}
