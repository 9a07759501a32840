//! The outcome of a finished session, in the parts that other code needs.

use serde::{Deserialize, Serialize};

use super::{EndReason, RenderContext, State};
use runbook::model::HostName;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OutcomeParts {
    /// The state of the cluster, if the runbook checks it.
    pub health: Option<String>,
    /// How the session ended, and what it left changed.
    pub result: String,
    /// Excluded hosts that somebody has to repair.
    pub to_repair: Vec<HostName>,
}

impl OutcomeParts {
    /// Takes the members of an [`Event::Ended`](super::Event::Ended).
    pub fn recorded(outcome: &str, parts: Option<&Self>) -> Self {
        parts
            .cloned()
            .unwrap_or_else(|| super::old_journals::parts_of(outcome))
    }

    pub fn describe(&self) -> String {
        self.with_health(self.without_health())
    }

    /// The outcome after the repairs.
    pub fn describe_repaired(&self) -> String {
        self.with_health(self.with_repairs("has been repaired"))
    }

    pub fn without_health(&self) -> String {
        self.with_repairs("must be repaired")
    }

    fn with_health(&self, rest: String) -> String {
        match &self.health {
            Some(health) => format!("{health}; {rest}"),
            None => rest,
        }
    }

    fn with_repairs(&self, status: &str) -> String {
        let hosts: Vec<_> = self.to_repair.iter().map(HostName::as_str).collect();
        if hosts.is_empty() {
            return self.result.clone();
        }
        format!("{}; {} {status}", self.result, hosts.join(" and "))
    }
}

impl State {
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
