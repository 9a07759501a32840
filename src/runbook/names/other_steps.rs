//! Checks the places where a step names another one.

use super::{HostScope, NameChecker, Scope};
use crate::{
    model::{ConfirmedWith, Step, Target},
    problem::DocPath,
};

impl<'a> NameChecker<'a, '_> {
    /// Checks the steps that this one names: each must exist and come in the right order.
    pub(super) fn check_step_references(&mut self, position: usize, step: &Step, path: &DocPath) {
        if let Some(id) = &step.holds_until {
            self.later_step(position, &id.0, &path.key("holds_until"));
        }
        if let Some(id) = &step.again_from {
            // A step that asks a question can name an earlier step, to find the current choices again.
            let is_earlier = self.steps.iter().take(position).any(|step| &step.id == id);
            if step.inputs.is_empty() || !is_earlier {
                self.later_step(position, &id.0, &path.key("again_from"));
            }
        }
        let mut earlier = path.list("settles", &step.settles);
        earlier.retain(|(_, id)| **id != step.id);
        earlier.extend(path.list("takes_back", &step.takes_back));
        for (path, id) in path.list("stands_for", &step.stands_for) {
            self.find_step(&id.0, &path);
        }
        for (entry, with) in path.list("with", &step.with) {
            if let ConfirmedWith::Step(id) = with {
                earlier.push((
                    if step.with.len() > 1 {
                        entry
                    } else {
                        path.key("with")
                    },
                    id,
                ));
            }
        }
        if let Some(decision) = &step.decision {
            for (key, steps) in [("evidence", &decision.evidence), ("proof", &decision.proof)] {
                for (path, (_, id)) in path.key("decision").list(key, steps) {
                    earlier.push((path.key("step"), id));
                }
            }
        }
        for (path, id) in earlier {
            if self
                .find_step(&id.0, &path)
                .is_some_and(|(other_position, _)| other_position >= position)
            {
                self.checker
                    .error(&path, format!("step `{id}` does not come before this one"));
            }
        }
    }

    /// Returns a step with its position, or reports that there is none.
    pub(super) fn find_step(&mut self, id: &str, path: &DocPath) -> Option<(usize, &'a Step)> {
        let known: Vec<&str> = self.steps.iter().map(|step| step.id.as_str()).collect();
        self.checker
            .require_known(id, &known, path, format_args!("there is no step `{id}`"));
        let mut steps = self.steps.iter().copied().enumerate();
        steps.find(|(_, step)| step.id.0 == id)
    }

    /// Returns a step that comes after the one at `position`, or reports that there is none.
    pub(super) fn later_step(
        &mut self,
        position: usize,
        id: &str,
        path: &DocPath,
    ) -> Option<&'a Step> {
        let (other_position, step) = self.find_step(id, path)?;
        if other_position <= position {
            self.checker
                .error(path, format!("step `{id}` does not come after this one"));
            return None;
        }
        Some(step)
    }

    /// Checks a step whose actions are predicted. It must come later, have actions, and run on the same hosts.
    pub(super) fn check_predicted_step(&mut self, id: &str, path: &DocPath, scope: &Scope<'a>) {
        let path = self.checker.path_of(id, path);
        let Some(step) = self.later_step(scope.step.unwrap_or(usize::MAX), id, &path) else {
            return;
        };
        let same_hosts = match (scope.row, &step.on) {
            (HostScope::None, on) => *on == Target::Local,
            (HostScope::Group(here), Target::Group(there)) => here == there,
            (_, on) => *on != Target::Local,
        };
        if step.actions.is_empty() {
            self.checker
                .error(&path, format!("step `{id}` has no actions to predict"));
        } else if !same_hosts {
            let message = format!(
                "step `{id}` runs on other hosts than this one: predict it in a step that runs on the same hosts"
            );
            self.checker.error(&path, message);
        }
    }

    /// The number of the group that goes host by host, if the step at this position is in one.
    pub(super) fn host_by_host(&self, position: Option<usize>) -> Option<u64> {
        self.steps.get(position?)?.host_by_host
    }
}
