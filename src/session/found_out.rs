//! Actions whose results were lost, as after a crash of Firstlight, and that a check found to have happened. The next
//! page says so, because the engineer may still believe that nothing has happened.

use super::{Attempt, BY_WORD, State, irreversible::on_hosts};
use runbook::model::{HostName, StepId};

/// A step whose action was found to have happened.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FoundOut {
    pub step: StepId,
    pub hosts: Vec<HostName>,
    /// The finding of the check, on the first of these hosts.
    pub how: String,
}

impl State {
    /// Keeps what a check has found out, until the engineer confirms another step. What a person said is no news.
    pub(super) fn keep_found_out(&mut self, attempt: &Attempt, how: &str) {
        if how.starts_with(BY_WORD) {
            return;
        }
        let (step, host) = (attempt.step.clone(), attempt.host.clone());
        match self.found_out.iter_mut().find(|known| known.step == step) {
            Some(known) if known.hosts.contains(&host) => {}
            Some(known) => known.hosts.push(host),
            None => self.found_out.push(FoundOut {
                step,
                hosts: vec![host],
                how: how.to_owned(),
            }),
        }
    }

    /// Forgets what was found out once the engineer confirms a step, because its page has shown it.
    pub(super) fn found_out_is_read(&mut self, step: &StepId) {
        if self.model(step).is_some_and(|model| model.with.is_empty()) {
            self.found_out.clear();
        }
    }

    /// Returns what was found out since the engineer last confirmed a step, in one sentence for each step.
    pub fn says_what_was_found_out(&self) -> Vec<String> {
        let said = self.found_out.iter().map(|one| {
            let title = self.title(&one.step);
            let on = on_hosts(&one.hosts);
            format!(
                "“{title}” HAS HAPPENED{on}. Its result was lost, so Firstlight checked: {}",
                one.how
            )
        });
        said.collect()
    }
}
