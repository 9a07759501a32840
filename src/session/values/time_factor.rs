//! Gives a large cluster more time.

use std::sync::Arc;

use crate::{RenderContext, State};

const FACTOR_MAX: u64 = 100;

impl State {
    /// Applies the runbook's `time_factor`, the first time that it is above 1. A result stays valid no longer than before.
    pub(crate) fn scale_time_limits(&mut self) {
        let text = self
            .runbook()
            .time_factor
            .as_ref()
            .filter(|_| self.time_factor == 1);
        let Some(Ok(factor @ 2..)) = RenderContext::local(self)
            .render_if_known(text)
            .map(|text| text.parse::<u64>())
        else {
            return;
        };
        self.time_factor = factor.min(FACTOR_MAX);
        let runbook = Arc::make_mut(&mut Arc::make_mut(&mut self.session).runbook);
        for step in runbook.phases.iter_mut().flat_map(|phase| &mut phase.steps) {
            if !step.is_for_cluster() {
                continue;
            }
            step.timeout_ms *= self.time_factor;
            step.gates
                .iter_mut()
                .for_each(|gate| gate.within_ms *= self.time_factor);
        }
    }
}
