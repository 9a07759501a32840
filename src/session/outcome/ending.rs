//! The outcome of a finished session, in the parts that other code needs.

use serde::{Deserialize, Serialize};

use crate::{EndReason, RenderContext, State};
use runbook::model::HostName;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OutcomeParts {
    /// The state of the cluster, if the runbook checks it.
    pub health: Option<String>,
    /// How the session ended, and what it left changed.
    pub result: String,
    /// What is lost, what is paused or can lose more, and what is left to do.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub aftermath: Vec<String>,
    /// Excluded hosts that somebody has to repair.
    pub to_repair: Vec<HostName>,
}

impl OutcomeParts {
    pub fn describe(&self) -> String {
        self.whole("must be repaired")
    }

    /// The outcome after the repairs.
    pub fn describe_repaired(&self) -> String {
        self.whole("has been repaired")
    }

    /// For pages that show the health and the losses on lines of their own.
    pub fn result_with_repairs(&self) -> String {
        self.result.clone() + &self.repairs("must be repaired")
    }

    fn whole(&self, repair_status: &str) -> String {
        let parts = self
            .health
            .iter()
            .chain([&self.result])
            .chain(&self.aftermath);
        parts.map(String::as_str).collect::<Vec<_>>().join("; ") + &self.repairs(repair_status)
    }

    fn repairs(&self, status: &str) -> String {
        let hosts: Vec<_> = self.to_repair.iter().map(HostName::as_str).collect();
        if hosts.is_empty() {
            return String::new();
        }
        format!("; {} {status}", hosts.join(" and "))
    }
}

impl State {
    /// The work that the completed steps leave for afterwards.
    pub fn reminders(&self) -> Vec<String> {
        let context = RenderContext::local(self);
        let own: Vec<_> = self
            .done_models()
            .filter_map(|model| context.render_if_known(model.reminder.as_ref()))
            .collect();
        let later = self
            .watch_reminders
            .iter()
            .filter(|text| !own.contains(text));
        own.iter()
            .chain(later)
            .cloned()
            .chain(self.best_effort_failures())
            .collect()
    }

    /// True if the last thing that this session did to a service was to start it.
    pub(crate) fn has_restarted(&self) -> bool {
        self.service_changes
            .last()
            .is_some_and(|last| last.is_start)
    }

    /// One line for a message. It calls the cluster up only after the last checks.
    pub(crate) fn short_status(&self) -> String {
        if let Some(status) = self.pause_status() {
            return status;
        }
        let cluster = &self.inventory().cluster;
        let is_checked = self
            .steps_with_phases()
            .all(|(step, phase, _)| !phase.serves || step.is_closed());
        let state = match self.cluster_health().filter(|_| is_checked) {
            Some(health) => health.headline(),
            None if self.has_restarted() => {
                format!("{cluster} was started again, and is being checked")
            }
            None => format!(
                "a {} of {cluster} is under way",
                self.session.opened.mode.as_str()
            ),
        };
        state + &text::compose::prefixed("; ", self.end_reason().map(EndReason::describe))
    }

    /// The runbook that follows a session that is over, if it has left nothing to undo.
    pub fn next_runbook(&self) -> Option<&str> {
        let Some(EndReason::Early { .. }) = self.end_reason() else {
            return None;
        };
        let done = self.steps_with_models().filter(|(step, _)| step.is_done());
        let mut ends = done.filter_map(|(_, model)| model.ends.as_ref());
        let next = ends
            .find(|end| RenderContext::local(self).is_true(&end.when))?
            .then
            .as_deref();
        next.filter(|_| {
            self.is_over()
                && self
                    .open_changes()
                    .chain(self.changes_left_as_found())
                    .next()
                    .is_none()
        })
    }
}
