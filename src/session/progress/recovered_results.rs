//! Actions whose results were lost, as after a crash of Firstlight, and that a check found to have happened. The next
//! page says so, because the engineer may still believe that nothing has happened.

use crate::{Attempt, State, changes::irreversible::on_hosts};
use runbook::model::{HostName, StepId};

/// A step whose action was found to have happened.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecoveredResult {
    pub step: StepId,
    pub hosts: Vec<HostName>,
    /// The finding of the check, on the first of these hosts.
    pub explanation: String,
}

impl State {
    /// Keeps a result that a check has recovered, until the engineer confirms another step. It is no news if the first
    /// check has found it in the same process, because no page has then called it unknown.
    pub(crate) fn record_recovered_result(&mut self, attempt: &Attempt, explanation: &str) {
        let was_interrupted =
            (self.resumed_at).is_some_and(|at| attempt.started_at.utc_ms < at.utc_ms);
        if !was_interrupted && !attempt.was_checked {
            return;
        }
        let (step, host) = (attempt.step.clone(), attempt.host.clone());
        match self
            .recovered_results
            .iter_mut()
            .find(|result| result.step == step)
        {
            Some(result) if result.hosts.contains(&host) => {}
            Some(result) => result.hosts.push(host),
            None => self.recovered_results.push(RecoveredResult {
                step,
                hosts: vec![host],
                explanation: explanation.to_owned(),
            }),
        }
    }

    /// Forgets the recovered results once the engineer confirms a step, because its page has shown them.
    pub(crate) fn clear_recovered_results(&mut self, step: &StepId) {
        if self
            .runbook_step(step)
            .is_some_and(|model| model.with.is_empty())
        {
            self.recovered_results.clear();
        }
    }

    /// Describes the results that were recovered since the engineer last confirmed a step, in one sentence for each
    /// step.
    pub fn describe_recovered_results(&self) -> Vec<String> {
        let messages = self.recovered_results.iter().map(|result| {
            let title = self.step_title(&result.step);
            let on = on_hosts(&result.hosts);
            format!(
                "“{title}” has happened{on}. Its result was lost, so Firstlight checked: {}",
                result.explanation
            )
        });
        messages.collect()
    }
}
