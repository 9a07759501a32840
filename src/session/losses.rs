//! The losses that the steps of a session have found.

use std::collections::BTreeSet;

use super::{State, StepState};
use runbook::{
    kind::{ReportRole, loss::Loss},
    model::Step,
};

/// A loss in the outputs of a step.
pub enum StepLoss {
    Described(String),
    /// The number of lost ids.
    Counted(usize),
    /// The step that counts them was not completed.
    Unknown,
}

impl StepLoss {
    /// Takes the title of its step.
    pub fn describe(&self, step: &str) -> String {
        match self {
            Self::Described(description) => description.clone(),
            Self::Counted(0) => "no running task".to_owned(),
            Self::Counted(count) => format!("{count}, found by “{step}”"),
            Self::Unknown => format!("unknown: “{step}” was not completed"),
        }
    }
}

impl State {
    /// Returns each loss with the title of its step.
    pub fn found_losses(&self) -> Vec<(String, StepLoss)> {
        let by_step = self.runbook().all_steps().flat_map(|step| {
            step_losses(self, step)
                .into_iter()
                .map(|loss| (step.title.clone(), loss))
        });
        by_step.collect()
    }

    /// Says what is lost, and what is paused or can lose more. It claims nothing if no step has found a loss.
    pub(super) fn describe_aftermath(&self) -> Vec<String> {
        let found = self.found_losses().into_iter();
        let mut texts: Vec<_> = found
            .filter(|(_, loss)| !matches!(loss, StepLoss::Counted(0)))
            .map(|(step, loss)| format!("lost: {}", loss.describe(&step)))
            .collect();
        if let Some(loss) = self.committed_prediction() {
            texts.push(loss.besides.clone());
            texts.extend(loss.ongoing(self.has_taken_offer));
        }
        texts.extend(self.reminders());
        let texts = texts.iter().map(|text| text.trim_end_matches('.'));
        texts
            .filter(|text| !text.is_empty())
            .map(str::to_owned)
            .collect()
    }

    /// The last prediction, once the step without an undo has changed something.
    fn committed_prediction(&self) -> Option<Loss> {
        self.passed_point_of_no_return()?;
        let actions = self.runbook().all_steps().flat_map(|step| &step.actions);
        actions
            .filter(|action| action.kind.report_role() == Some(ReportRole::LossPredicted))
            .filter_map(|action| {
                let by_host = self.outputs.get(action.register.as_ref()?)?;
                action.kind.loss(by_host.values().next_back()?, None)
            })
            .last()
    }
}

fn step_losses(state: &State, step: &Step) -> Vec<StepLoss> {
    let outputs = step
        .registers()
        .filter_map(|register| state.outputs.get(register));
    let outputs: Vec<_> = outputs.flat_map(|hosts| hosts.values()).collect();
    let lost = outputs.iter().filter_map(|output| output.get("lost"));
    let described = lost
        .clone()
        .filter_map(|lost| lost.as_str().filter(|text| !text.is_empty()));
    let mut losses: Vec<_> = described
        .map(|text| StepLoss::Described(text.to_owned()))
        .collect();
    let mut counts = step
        .gates
        .iter()
        .filter(|gate| gate.kind.report_role() == Some(ReportRole::LossCounted));
    let counted = counts.find_map(|gate| {
        gate.kind.loss(
            state
                .outputs
                .get(gate.register.as_ref()?)?
                .values()
                .next()?,
            None,
        )
    });
    let mut lists = lost.filter_map(serde_json::Value::as_array).peekable();
    let has_list = lists.peek().is_some();
    // Two checks of one step may report the same.
    let ids: BTreeSet<_> = lists
        .flatten()
        .filter_map(serde_json::Value::as_str)
        .collect();
    losses.extend(match counted {
        _ if !state.step(&step.id).is_some_and(StepState::is_done) => {
            has_list.then_some(StepLoss::Unknown)
        }
        Some(loss) if loss.unknown.is_some() || !ids.is_empty() => {
            Some(StepLoss::Described(loss.headline))
        }
        _ => has_list.then_some(StepLoss::Counted(ids.len())),
    });
    losses
}
