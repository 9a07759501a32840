//! The losses that the steps of a session have found. The closing line, every summary and the drills take them from here.

use std::{collections::BTreeSet, sync::Arc};

use serde_json::Value;

use crate::{
    Happened, State, StepState,
    values::shared_outputs::{GoneSoFar, Lost},
};
use runbook::{
    kind::{
        ReportRole,
        loss::{Loss, Topic},
    },
    model::{HostName, Step},
    output::Output as _,
};

/// A loss in the outputs of a step.
pub enum StepLoss {
    Described(String),
    /// The number of lost ids.
    Counted(usize),
    /// Its list is empty. Only a built-in kind says what an entry would be.
    Nothing {
        unit: Option<&'static str>,
    },
    /// The step that counts them was not completed.
    Unknown,
}

impl StepLoss {
    /// Takes the title of its step.
    pub fn describe(&self, step: &str) -> String {
        match self {
            Self::Described(description) => description.clone(),
            Self::Nothing { unit: Some(unit) } => format!("no {unit}"),
            Self::Nothing { unit: None } => format!("nothing that “{step}” has checked"),
            Self::Counted(count) => format!("{count}, found by “{step}”"),
            Self::Unknown => format!("unknown: “{step}” was not completed"),
        }
    }
}

/// A prediction or a count by a built-in kind.
pub struct FoundLoss<'a> {
    pub step: &'a Step,
    pub host: &'a HostName,
    pub role: ReportRole,
    pub outputs: &'a Value,
    pub loss: Arc<dyn Loss>,
}

/// How much a session has lost, in its system's unit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LossExtent {
    Counted {
        all: u64,
        unpredicted: u64,
    },
    /// Nobody has checked since.
    Predicted(u64),
    Unknown,
}

impl State {
    /// In the order of the runbook.
    pub fn predictions_and_counts(&self) -> Vec<FoundLoss<'_>> {
        let (mut all, mut predicted) = (Vec::new(), None);
        for step in self.runbook().all_steps() {
            for (register, kind) in step.writers() {
                let is_last_writer = |_: &_| {
                    self.step_with_register(register.as_str())
                        .is_some_and(|last| last.id == step.id)
                };
                let Some(role) = kind.report_role().filter(is_last_writer) else {
                    continue;
                };
                for (host, outputs) in self
                    .outputs
                    .get(register)
                    .into_iter()
                    .flat_map(|hosts| hosts.iter())
                {
                    all.extend(kind.loss(outputs, predicted).map(|loss| FoundLoss {
                        step,
                        host,
                        role,
                        outputs,
                        loss,
                    }));
                    if role == ReportRole::LossPredicted {
                        predicted = Some(outputs);
                    }
                }
            }
        }
        all
    }

    /// The prediction for the start of the services, if they were started after it and it expects a loss or is unknown.
    pub fn loss_at_start(&self) -> Option<FoundLoss<'_>> {
        self.predictions_and_counts().into_iter().find(|found| {
            let predicted = self.step(&found.step.id).and_then(|step| step.started_at);
            let mut starts = self
                .service_changes
                .iter()
                .filter(|change| change.is_start && !self.is_taken_back(&change.step));
            found.role == ReportRole::LossAtStart
                && !found.loss.facts().is_harmless
                && predicted
                    .is_some_and(|at| starts.any(|start| start.started_at.utc_ms >= at.utc_ms))
        })
    }

    pub fn gone_so_far(&self) -> GoneSoFar {
        let mut all = self.all_results::<GoneSoFar>();
        all.find(|found| found.so_far.is_some()).unwrap_or_default()
    }

    /// By the last count, or else by the prediction that the summaries show.
    pub fn loss_extent(&self) -> LossExtent {
        if let Some(counted) = self.last_loss(ReportRole::LossCounted) {
            let facts = counted.facts();
            return facts
                .count
                .map_or(LossExtent::Unknown, |all| LossExtent::Counted {
                    all,
                    unpredicted: facts.unpredicted,
                });
        }
        let predicted = self
            .committed_prediction()
            .or_else(|| self.last_loss(ReportRole::LossAtStart));
        predicted
            .and_then(|loss| loss.facts().count)
            .map_or(LossExtent::Unknown, LossExtent::Predicted)
    }

    /// Returns each loss with the title of its step.
    pub fn found_losses(&self) -> Vec<(String, StepLoss)> {
        let found = self.predictions_and_counts();
        let by_step = self.runbook().all_steps().flat_map(|step| {
            let counted = found
                .iter()
                .find(|one| one.role == ReportRole::LossCounted && one.step.id == step.id);
            step_losses(self, step, counted.map(|one| &*one.loss))
                .into_iter()
                .map(|loss| (step.title.clone(), loss))
        });
        by_step.collect()
    }

    /// Says what is lost, and what is paused or can lose more. It claims nothing if no step has found a loss.
    pub(crate) fn describe_aftermath(&self) -> Vec<String> {
        let found = self.found_losses().into_iter();
        let mut texts: Vec<_> = found
            .filter(|(_, loss)| !matches!(loss, StepLoss::Nothing { .. }))
            .map(|(step, loss)| format!("lost: {}", loss.describe(&step)))
            .collect();
        if self.last_loss(ReportRole::LossCounted).is_none()
            && let Some(loss) = self
                .committed_prediction()
                .or_else(|| Some(self.loss_at_start()?.loss))
            && loss.facts().count != Some(0)
        {
            texts.push(format!(
                "predicted, but not checked: {}",
                loss.say(Topic::Amount)
            ));
        }
        texts.extend(self.describe_possible_loss());
        let GoneSoFar {
            so_far,
            so_far_jobs,
        } = self.gone_so_far();
        texts.extend(so_far_jobs.and(so_far).map(|text| format!("gone: {text}")));
        if let Some(loss) = self.committed_prediction() {
            let has_taken_offer = self.has_taken_offer;
            texts.extend([
                loss.say(Topic::Besides),
                loss.say(Topic::Ongoing { has_taken_offer }),
            ]);
        }
        texts.extend(self.changes_by_watches().map(|change| change.to_string()));
        texts.extend(self.reminders());
        let texts = texts.iter().map(|text| text.trim_end_matches('.'));
        texts
            .filter(|text| !text.is_empty())
            .map(str::to_owned)
            .collect()
    }

    /// Says what the point of no return loses, if it may have happened and nobody has counted since.
    pub fn describe_possible_loss(&self) -> Option<String> {
        let (model, Happened::Maybe) = self.point_of_no_return()? else {
            return None;
        };
        if self.last_loss(ReportRole::LossCounted).is_some() {
            return None;
        }
        let predicted = self.last_loss(ReportRole::LossPredicted)?;
        Some(format!(
            "“{}” may have happened. If so: {}",
            model.title,
            predicted.say(Topic::Amount)
        ))
    }

    /// True if a step of the runbook can predict or count a loss, or has reported one.
    pub fn reports_losses(&self) -> bool {
        let mut kinds = self.runbook().all_steps().flat_map(Step::kinds);
        kinds.any(|kind| {
            kind.report_role()
                .is_some_and(|role| role != ReportRole::Workload)
        }) || !self.found_losses().is_empty()
    }

    /// The last prediction, once the step without an undo has happened.
    fn committed_prediction(&self) -> Option<Arc<dyn Loss>> {
        let (_, Happened::Yes) = self.point_of_no_return()? else {
            return None;
        };
        self.last_loss(ReportRole::LossPredicted)
    }

    fn last_loss(&self, role: ReportRole) -> Option<Arc<dyn Loss>> {
        Some(
            self.predictions_and_counts()
                .into_iter()
                .rfind(|one| one.role == role)?
                .loss,
        )
    }
}

fn step_losses(state: &State, step: &Step, counted: Option<&dyn Loss>) -> Vec<StepLoss> {
    let outputs = step
        .registers()
        .flat_map(|register| state.results::<Lost>(register.as_str()));
    let lost: Vec<_> = outputs.filter_map(|outputs| outputs.lost).collect();
    let described = lost
        .iter()
        .filter_map(Value::as_str)
        .filter(|text| !text.is_empty());
    let mut losses: Vec<_> = described
        .map(|text| StepLoss::Described(text.to_owned()))
        .collect();
    let has_list = lost.iter().any(Value::is_array);
    // Two checks of one step may report the same.
    let ids: BTreeSet<_> = lost
        .iter()
        .flat_map(Vec::<Value>::read)
        .map(|id| id.to_string())
        .collect();
    losses.extend(match counted {
        _ if !state.step(&step.id).is_some_and(StepState::is_done) => {
            has_list.then_some(StepLoss::Unknown)
        }
        Some(loss) if !loss.facts().is_harmless || !ids.is_empty() => {
            Some(StepLoss::Described(loss.say(Topic::Headline)))
        }
        _ if ids.is_empty() => has_list.then(|| StepLoss::Nothing {
            unit: step.kinds().find_map(|kind| kind.facts().lost_unit),
        }),
        _ => Some(StepLoss::Counted(ids.len())),
    });
    losses
}
