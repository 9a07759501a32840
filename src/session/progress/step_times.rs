//! How long each step was the current one. Repeated steps add up, and no time counts twice.

use std::{ops::Range, sync::Arc};

use crate::Stamp;

#[derive(Debug, Clone, Default)]
pub struct StepTimes {
    /// The position of the current step, and since when it is.
    turn: Option<(usize, Stamp)>,
    /// By position.
    earlier_ms: Arc<Vec<u64>>,
}

impl StepTimes {
    pub(crate) fn follow(&mut self, current: Option<usize>, at: Stamp) {
        if let Some((step, since)) = self.turn.take_if(|(step, _)| Some(*step) != current) {
            let earlier = Arc::make_mut(&mut self.earlier_ms);
            earlier.resize(earlier.len().max(step + 1), 0);
            if let Some(ms) = earlier.get_mut(step) {
                *ms += at.since(since);
            }
        }
        self.turn = self.turn.or(current.map(|step| (step, at)));
    }

    /// The sum for the steps at these positions.
    pub fn sum_ms(&self, steps: Range<usize>, now: Stamp) -> u64 {
        let open = self.turn.filter(|(step, _)| steps.contains(step));
        let earlier: u64 = self
            .earlier_ms
            .iter()
            .take(steps.end)
            .skip(steps.start)
            .sum();
        earlier + open.map_or(0, |(_, since)| now.since(since))
    }
}
