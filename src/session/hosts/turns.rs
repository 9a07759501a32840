//! The steps of a group that goes host by host. Each belongs to the turn of one host.

use crate::{CloseReason, RenderContext, State, StepState, StepStatus};
use runbook::model::{Danger, GroupName, HostName, Step, Target};

impl State {
    /// The included hosts of a step that runs on this group.
    pub fn hosts_for(&self, model: &Step, group: &GroupName) -> Vec<HostName> {
        let mut hosts = self.included_hosts(group);
        hosts.retain(|host| model.may_run_on(host) && self.is_looked_at(&model.id, host));
        hosts
    }

    pub(crate) fn runs_on(&self, model: &Step, host: &HostName) -> bool {
        match &model.on {
            Target::Local => false,
            Target::Group(group) => self.hosts_for(model, group).contains(host),
            Target::Host(name) => RenderContext::local(self).display(name) == host.as_str(),
        }
    }

    pub(crate) fn why_turn_is_left_out(&self, model: &Step) -> Option<String> {
        let host = model.id.host_of_turn()?;
        self.exclusion(&host).map(|_| format!("{host} is excluded"))
    }

    /// True if this step of the host's turn was left out while the host was excluded.
    pub(crate) fn has_missed_turn(&self, step: &StepState, host: &HostName) -> bool {
        let since = self.exclusion(host).map(|excluded| excluded.at.utc_ms);
        matches!(
            step.status,
            StepStatus::Closed(CloseReason::NotNeeded { .. })
        ) && !step.is_cut_off
            && step.id.host_of_turn().as_ref() == Some(host)
            && since.is_some_and(|since| step.closed_at.is_some_and(|at| at.utc_ms >= since))
    }

    /// True if another host has the change of this step from its own turn.
    pub(crate) fn is_done_in_other_turn(&self, step: &StepState) -> bool {
        self.steps_with_models().any(|(other, model)| {
            other.id.written() == step.id.written()
                && model.danger > Danger::Reads
                && other.is_done()
                && !self.is_undone(other)
        })
    }
}
