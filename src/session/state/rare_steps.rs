//! Where the steps with a rare key are, so that a command need not look at every step of a long runbook.

use super::{State, StepState};
use runbook::model::{Danger, Runbook, Step, Target};

/// Positions of steps, in their order.
#[derive(Debug, Clone)]
pub(crate) struct RareSteps {
    pub with_inputs: Vec<usize>,
    pub with_watch: Vec<usize>,
    pub with_end: Vec<usize>,
    pub on_one_host: Vec<usize>,
    pub points_of_no_return: Vec<usize>,
    /// With `settles` or `takes_back`.
    pub settling: Vec<usize>,
}

impl RareSteps {
    pub fn new(runbook: &Runbook) -> Self {
        let positions = |has_key: fn(&Step) -> bool| {
            let steps = runbook.all_steps().enumerate();
            let found = steps.filter(|(_, step)| has_key(step));
            found.map(|(at, _)| at).collect()
        };
        Self {
            with_inputs: positions(|step| !step.inputs.is_empty()),
            with_watch: positions(|step| step.watch.is_some()),
            with_end: positions(|step| step.ends.is_some()),
            on_one_host: positions(|step| matches!(step.on, Target::Host(_))),
            points_of_no_return: positions(|step| step.danger == Danger::PointOfNoReturn),
            settling: positions(|step| !step.settles.is_empty() || !step.takes_back.is_empty()),
        }
    }
}

impl State {
    pub(crate) fn steps_at<'a>(
        &'a self,
        positions: &'a [usize],
    ) -> impl DoubleEndedIterator<Item = (&'a StepState, &'a Step)> {
        positions.iter().filter_map(|&at| {
            let (_, model) = self.phase_and_step_at(at)?;
            Some((&**self.steps.get(at)?, model))
        })
    }

    pub(crate) fn done_at<'a>(&'a self, positions: &'a [usize]) -> impl Iterator<Item = &'a Step> {
        self.steps_at(positions)
            .filter_map(|(step, model)| step.is_done().then_some(model))
    }
}
