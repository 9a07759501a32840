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
    /// Keeps a result that a check has recovered, until the engineer confirms another step. The engineer's own
    /// statements are not kept.
    pub(super) fn keep_found_out(&mut self, attempt: &Attempt, explanation: &str) {
        if explanation.starts_with(BY_WORD) {
            return;
        }
        let (step, host) = (attempt.step.clone(), attempt.host.clone());
        match self.found_out.iter_mut().find(|result| result.step == step) {
            Some(result) if result.hosts.contains(&host) => {}
            Some(result) => result.hosts.push(host),
            None => self.found_out.push(FoundOut {
                step,
                hosts: vec![host],
                how: explanation.to_owned(),
            }),
        }
    }

    /// Forgets the recovered results once the engineer confirms a step, because its page has shown them.
    pub(super) fn found_out_is_read(&mut self, step: &StepId) {
        if self.model(step).is_some_and(|model| model.with.is_empty()) {
            self.found_out.clear();
        }
    }

    /// Describes the results that were recovered since the engineer last confirmed a step, in one sentence for each
    /// step.
    pub fn says_what_was_found_out(&self) -> Vec<String> {
        let messages = self.found_out.iter().map(|result| {
            let title = self.title(&result.step);
            let on = on_hosts(&result.hosts);
            format!(
                "“{title}” HAS HAPPENED{on}. Its result was lost, so Firstlight checked: {}",
                result.how
            )
        });
        messages.collect()
    }
}
