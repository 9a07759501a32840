//! The tasks that a restore kills, from the outputs of `impact`, `unknown_tasks` and `outcome`. This file has the facts,
//! `sentences` words them for every summary, and `report` for the report's own sections.

mod report;
pub(crate) mod sentences;

use crate::outputs::{
    CountedJob, CountedTasks, ImpactOutputs, KillsAtStart, LossTotals, OutcomeOutputs,
};
use actions::prelude::*;
use runbook::kind::loss::{Loss, LossBlock, LossFacts, LossLine, LossTimes, Topic};

pub(crate) struct TaskLoss {
    prediction: ImpactOutputs,
    source: Source,
    /// The most affected ones.
    jobs: Vec<CountedJob>,
    totals: LossTotals,
}

enum Source {
    /// A prediction for a backup.
    Backup,
    /// A prediction for the log with which the schedulers start.
    Log {
        is_harmless: bool,
    },
    Count(Box<OutcomeOutputs>),
}

impl TaskLoss {
    pub fn predicted(prediction: ImpactOutputs) -> Self {
        let mut jobs: Vec<_> = prediction
            .killed
            .killed_jobs
            .iter()
            .map(CountedJob::from)
            .collect();
        jobs.retain(|job| job.tasks > 0);
        // Without totals, it lists no job.
        let totals = prediction.killed.totals.clone().unwrap_or_default();
        Self {
            prediction,
            source: Source::Backup,
            jobs,
            totals,
        }
    }

    pub fn at_start(start: KillsAtStart) -> Self {
        Self {
            source: Source::Log {
                is_harmless: start.costs.is_none_or(|costs| costs.is_empty()),
            },
            ..Self::predicted(ImpactOutputs {
                killed: start.killed,
                ..ImpactOutputs::default()
            })
        }
    }

    /// If nothing could be compared, the jobs are those of the prediction.
    pub fn counted(outcome: OutcomeOutputs, prediction: ImpactOutputs) -> Self {
        let mut loss = Self::predicted(prediction);
        if let Some(counted) = &outcome.counted {
            loss.jobs = counted.lost_jobs.clone();
            loss.totals = counted.totals.clone().unwrap_or_default();
        }
        loss.source = Source::Count(outcome.into());
        loss
    }
}

impl Loss for TaskLoss {
    fn facts(&self) -> LossFacts {
        let mut facts = LossFacts {
            count: self.prediction.killed.in_all(),
            has_owners: !self.jobs.is_empty(),
            is_for_good: self.totals.by_owner.iter().any(|sum| sum.gone_for_good > 0),
            ..LossFacts::default()
        };
        match &self.source {
            Source::Backup => {}
            Source::Log { is_harmless } => facts.is_harmless = *is_harmless,
            Source::Count(outcome) => {
                let counted = outcome.counted.as_ref();
                facts.count = if outcome.unknown.is_some() {
                    None
                } else {
                    counted.map(CountedTasks::gone)
                };
                facts.unpredicted = counted.map_or(0, |counted| counted.gone_unpredicted);
                facts.is_harmless = facts.count == Some(0);
                facts.is_as_predicted = outcome.as_predicted;
            }
        }
        facts
    }

    fn say(&self, topic: Topic) -> String {
        sentences::say(self, topic)
    }

    fn to_act(&self) -> Vec<String> {
        self.prediction.to_act.clone()
    }

    fn messages_file(&self) -> Option<String> {
        Some(self.prediction.messages_file.as_ref()?.path.clone())
    }

    fn section(&self, times: &LossTimes<'_>) -> Vec<LossBlock> {
        report::section(self, times)
    }

    fn details(&self) -> Vec<LossLine> {
        match &self.source {
            Source::Count(outcome) => report::actual_lines(outcome, &self.prediction),
            Source::Backup | Source::Log { .. } => report::prediction_lines(&self.prediction),
        }
    }

    fn files(&self) -> Vec<EvidenceFile> {
        if let Source::Count(outcome) = &self.source {
            return Vec::from_iter(outcome.evidence.clone());
        }
        let files = self.prediction.files.clone().unwrap_or_default();
        [files.text, files.tasks_csv, files.jobs_csv, files.evidence]
            .into_iter()
            .flatten()
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn predicted(outputs: &Value) -> TaskLoss {
        TaskLoss::predicted(Output::read(outputs))
    }

    fn counted(outputs: &Value, predicted: Option<&Value>) -> TaskLoss {
        TaskLoss::counted(
            Output::read(outputs),
            predicted.map_or_default(Output::read),
        )
    }

    #[test]
    fn an_unknown_loss_is_never_no_loss() {
        for (happened, words) in [
            (json!({ "killed": 0 }), "No task was lost"),
            (
                json!({ "as_predicted": "unknown", "unknown": "No answer." }),
                "It is UNKNOWN which tasks were lost. No answer",
            ),
            (
                json!({ "killed": 0, "unknown": "On unreachable agents: a." }),
                "No task that the Mesos master listed was lost. On unreachable agents: a",
            ),
            (
                json!({ "killed": 2, "unknown": "An agent is missing." }),
                "At least 2 tasks. An agent is missing",
            ),
        ] {
            assert_eq!(counted(&happened, None).say(Topic::Headline), words);
        }
    }

    #[test]
    fn lost_jobs_and_other_tasks_are_not_left_out() {
        let before = json!({ "running": 44, "kills": 3, "kept": 40, "gone": ["a/b/c"], "setbacks_text": "Also lost: a quota." });
        assert_eq!(
            predicted(&before).say(Topic::Besides),
            "The job a/b/c is gone. Also lost: a quota."
        );
        let details = counted(&json!({ "killed": 3, "kept": 40 }), Some(&before)).details();
        assert!(
            format!("{details:?}").contains("in the prediction: 1;"),
            "{details:?}"
        );
    }

    #[test]
    fn revived_tasks_and_the_end_of_a_drain_are_named() {
        let loss = predicted(&json!({
            "jobs": [{ "job": "a/b/back", "kills": 0, "starts": 2 }, { "job": "a/b/same", "kills": 3, "starts": 3 }],
            "drain_commands": crate::tasks::aftermath::drain_commands(aurora::releases::ReleaseWords::of(None), "west", &["h1".to_owned()]),
        }));
        assert!(
            matches!(&*report::other_changes(&loss.prediction), [LossLine::Named(_, job, what)] if job == "a/b/back" && what.contains("2 tasks"))
        );
        assert!(
            loss.say(Topic::HowToStop)
                .ends_with(": `aurora_admin host_activate --hosts=h1 west`")
        );
    }

    #[test]
    fn the_successor_of_a_pending_task_counts_as_a_start() {
        let loss =
            predicted(&json!({ "running": 9, "starts": 5, "counts": { "pending-runs": 1 } }));
        assert!(format!("{:?}", loss.details()).contains("or scheduled: 6"));
    }
}
