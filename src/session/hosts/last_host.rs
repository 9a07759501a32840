//! A group that goes host by host can name the host that goes last. Its turns get their order when it begins.

use std::sync::Arc;

use crate::{ApplyError, RenderContext, State, StepState, StepStatus, state::SessionDefinition};
use runbook::{
    model::{HostName, Step, Target},
    text::Text,
};
use text::compose::JoinExt as _;

impl State {
    /// The number of a step's group and its `last`, as long as no turn of that group has begun.
    pub(crate) fn open_last(&self, model: &Step) -> Option<(u64, &Text)> {
        let look = self.look(&model.id).map(|look| look.group);
        let group = model.host_by_host.or(look)?;
        let steps =
            || (self.steps_with_models()).filter(|(_, model)| model.host_by_host == Some(group));
        let last = steps().next()?.1.last.as_ref()?;
        steps()
            .all(|(step, _)| step.started_at.is_none())
            .then_some((group, last))
    }

    /// The host that goes last in the group of this step, or why that is unknown.
    fn named_last_host(&self, model: &Step) -> Option<Result<(u64, HostName), String>> {
        let ((number, last), Target::Group(group)) = (self.open_last(model)?, &model.on) else {
            return None;
        };
        let name = match RenderContext::local(self).render(last) {
            Ok(name) => name,
            Err(error) => return Some(Err(error.to_string())),
        };
        let (name, hosts) = (name.trim(), self.inventory().hosts_of(group));
        let called: Vec<_> = hosts
            .iter()
            .filter(|host| self.is_called(host, name))
            .collect();
        Some(
            match (hosts.iter().find(|host| host.as_str() == name), &called[..]) {
                (Some(host), _) | (None, &[host]) => Ok((number, host.clone())),
                _ => Err(format!(
                    "“{name}” is not one of {}",
                    hosts.iter().joined(", ")
                )),
            },
        )
    }

    /// The group and its last host, if the turns do not have that order yet.
    pub(crate) fn new_last_host(&self, model: &Step) -> Option<(u64, HostName)> {
        let named = self.named_last_host(model)?.ok();
        named.filter(|(group, host)| self.last_hosts.get(group) != Some(host))
    }

    pub(crate) fn why_last_host_is_unknown(&self, model: &Step) -> Option<String> {
        let why = self.named_last_host(model)?.err()?;
        Some(format!(
            "it is unknown which host goes last: {why}. Go back to the step that finds it, or abort"
        ))
    }

    /// Writes the group out again. Its steps begin anew.
    pub(crate) fn order_turns(&mut self, group: u64, last: &HostName) -> Result<(), ApplyError> {
        self.last_hosts.insert(group, last.clone());
        let opened = self.session.opened.clone();
        let runbook = crate::apply::stored_runbook(&opened)?;
        let session =
            SessionDefinition::new(opened, runbook, self.session.opened_at, &self.last_hosts);
        let steps = session.runbook.all_steps().map(|model| {
            let look = session.looks.get(&model.id).map(|look| look.group);
            let old = self.position(&model.id).and_then(|at| self.steps.get(at));
            let is_kept = |step: &&Arc<StepState>| {
                step.status == StepStatus::Locked || model.host_by_host.or(look) != Some(group)
            };
            old.filter(is_kept)
                .cloned()
                .unwrap_or_else(|| Arc::new(StepState::new(model.id.clone())))
        });
        self.steps = steps.collect();
        (self.session, self.time_factor) = (Arc::new(session), 1);
        self.scale_time_limits();
        Ok(())
    }
}
