//! `outcome`: compares the prediction of a restore with the current state.
//!
//! It passes once all tasks that were to be killed are gone and the scheduler is registered. Other differences
//! are reported.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::{
    frameworks::FrameworksOutputs,
    inventory_values::MASTER_URLS,
    losses::TaskLoss,
    outputs::{CountedJob, CountedTasks, ImpactOutputs, LossTotals, OutcomeOutputs, Restarts},
    tasks::{
        authors::ask_who_ended,
        impact::{fetch_live_side, join_owners},
    },
};
use actions::prelude::*;
use aurora::impact::{
    ImpactPrediction, LostJob, RestoreImpact, RestoreOutcome as Observed, outcome,
};
use runbook::kind::loss::Loss;

fields! {
    /// Compares the prediction of `impact` with the tasks that the Mesos master knows now. It passes when all tasks that
    /// were to be killed are gone and the scheduler is registered with the backup's framework.
    ///
    /// Outputs:
    /// - `as_predicted`: `yes` or `no`; `differences` has the differences as sentences
    /// - `killed`, `killed_besides`, `killed_later` (PENDING or ASSIGNED in the backup), `still_alive`, `kept`, `ended`,
    ///   `gone_unpredicted`, `restarted`, `not_restarted`, `new`: numbers of tasks
    /// - `lost`: some ids of lost tasks; `lost_text` compares their number with the confirmed one
    /// - `again`, `for_good`: how many of them run again under a new id, and how many are lost for good
    /// - `awaited`, `undecided`: how many are not restarted yet, and for how many that is unknown
    /// - `lost_jobs`, `owners_text`: the lost tasks of the most affected jobs, and their owners. `totals` counts all
    /// - `unknown`: why more tasks may be lost, if so. The numbers are missing if nothing could be compared
    /// - `evidence`: the file with everything
    pub struct Outcome {
        /// The register of the `impact` that made the prediction.
        pub prediction: String,
        /// Base URL of the Mesos master.
        pub master: Text,
        /// True if the check also passes when the master cannot say what runs.
        pub may_be_unknown: bool = default,
        /// Base URLs of the schedulers, with commas. A task counts as `ended`, and not as lost, if the leader says that cron,
        /// an update, a drain, a failure or a person has ended it. An update or a drain does not count if the backup's own are unknown.
        pub schedulers: Option<Text> = default,
        /// The register of `frameworks`.
        pub frameworks: Option<String> = default,
    }
}

impl Spec for Outcome {
    fn outputs(&self) -> OutputType {
        OutputType::of::<OutcomeOutputs>()
    }

    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        vec![(&self.master, MASTER_URLS)]
    }

    fn describe(&self) -> String {
        format!(
            "compare the prediction of `{}` with GET {}/state",
            self.prediction, self.master
        )
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        [
            read_as::<ImpactOutputs>([&self.prediction]),
            read_as::<FrameworksOutputs>(&self.frameworks),
        ]
        .concat()
    }

    fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        checker.check_http_url(&self.master, &path.key("master"));
    }

    fn loss(&self, outputs: &Value, predicted: Option<&Value>) -> Option<Arc<dyn Loss>> {
        Some(Arc::new(TaskLoss::counted(
            Output::read(outputs),
            predicted.map_or_default(Output::read),
        )))
    }

    fn facts(&self) -> KindFacts<'_> {
        KindFacts {
            lost_unit: Some("running task"),
            ..KindFacts::default()
        }
    }

    fn report_role(&self) -> Option<ReportRole> {
        Some(ReportRole::LossCounted)
    }
}

/// Maximum number of ids in outputs.
const IDS_MAX: usize = 200;
/// Maximum number of jobs with missing tasks in outputs, those with the most first.
const JOBS_MAX: usize = 200;

impl Probe for Outcome {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let Some((files, predicted)) = context
            .results::<ImpactOutputs>(&self.prediction)
            .find_map(|(_, mut outputs)| Some((outputs.files.take()?, outputs)))
        else {
            return Err(format!("there is no prediction in {}", self.prediction));
        };
        let unpredicted = predicted.unknown_text.as_deref();
        // Without the tasks that ran before, every comparison would find that none is gone.
        let is_blind = predicted.running.is_none()
            && predicted.kept == Some(0)
            && predicted.killed.killed_jobs.is_empty();
        if let Some(why) = unpredicted.filter(|_| is_blind) {
            return Ok(unknown_outcome(&format!("There was no prediction. {why}")));
        }
        let bytes = context.read_evidence(files.prediction.as_ref()).await.map_err(|error| {
            format!(
                "the prediction is on the machine that ran this session at that time, and cannot be read: {error}. \
                 Skip this step: the report shows the prediction, and the Mesos master shows the running tasks"
            )
        })?;
        let prediction: ImpactPrediction =
            serde_json::from_slice(&bytes).map_err(|error| format!("the prediction: {error}"))?;
        let live = fetch_live_side(context, self.master.as_str()).await;
        let ended = outcome::ends_to_explain(&prediction, &live);
        let mut authors = ask_who_ended(context, self.schedulers.as_ref(), &ended).await;
        authors.retain(|_, author| !predicted.may_hide(author));
        let mut observed = outcome::compare_with_authors(&prediction, &live, &authors);
        // The session records the time of each check; without it, equal results stay equal.
        observed.at_ms = None;
        if let Some(why) = &observed.unknown {
            if self.may_be_unknown {
                return Ok(unknown_outcome(&format!("The Mesos master: {why}.")));
            }
            return Err(format!("it is unknown what happened to the tasks: {why}"));
        }
        // The prediction knows the owners best.
        let owners = match context.read_evidence(files.evidence.as_ref()).await {
            Ok(bytes) => serde_json::from_slice::<RestoreImpact>(&bytes)
                .map_or_default(|impact| owners_by_job(&impact)),
            Err(_) => BTreeMap::new(),
        };
        let registered = observed.framework == outcome::FrameworkOutcome::AsPredicted;
        let passes = registered && observed.still_alive.count == 0;
        let mut details = observed.describe();
        let mut outputs = OutcomeOutputs {
            as_predicted: Some(observed.is_as_predicted()),
            counted: Some(count_tasks(&observed, &prediction, &owners)),
            unknown: unpredicted.map(str::to_owned),
            evidence: None,
        };
        if passes {
            let bytes = serde_json::to_vec(&observed).unwrap_or_default();
            outputs.evidence = context
                .save_as_output("outcome.json", bytes, &mut details)
                .await;
        }
        Ok(passes_if(
            passes,
            summarize(&observed) + &phrase(". ", unpredicted, ""),
        )
        .with_details(details)
        .with_outputs(outputs.into()))
    }
}

/// Reports that nothing could be compared. `why` is a sentence.
fn unknown_outcome(why: &str) -> Report {
    Report::passes(format!("it is unknown what happened to the tasks. {why}")).with_outputs(
        OutcomeOutputs {
            unknown: Some(why.to_owned()),
            ..OutcomeOutputs::default()
        }
        .into(),
    )
}

/// Summarizes how many tasks are gone and how many were restarted; before that, only differences.
fn summarize(observed: &Observed) -> String {
    let gone = match (observed.lost(), observed.describe_lost()) {
        (0, _) => "no task is gone".to_owned(),
        (1, reasons) => format!("1 task is gone ({reasons})"),
        (count, reasons) => format!("{count} tasks are gone ({reasons})"),
    };
    let again = match observed.lost_sum(|job| job.again) {
        0 => String::new(),
        1 => ", 1 of them is running again".to_owned(),
        count => format!(", {count} of them are running again"),
    };
    let summary = format!("{gone}{again}; {} were kept", observed.kept);
    if observed.is_as_predicted() {
        return format!("as predicted: {summary}");
    }
    let difference = observed
        .describe()
        .first()
        .map(|sentence| sentence.trim_end_matches('.').to_owned());
    format!(
        "this differs from the prediction: {}; {summary}",
        difference.unwrap_or_default()
    )
}

fn owners_by_job(impact: &RestoreImpact) -> BTreeMap<String, Vec<String>> {
    impact
        .by_job
        .iter()
        .map(|job| (job.job.clone(), job.owners.clone()))
        .collect()
}

fn count_tasks(
    observed: &Observed,
    prediction: &ImpactPrediction,
    owners: &BTreeMap<String, Vec<String>>,
) -> CountedTasks {
    let differing: BTreeSet<&str> = [
        &observed.gone_unpredicted,
        &observed.still_alive,
        &observed.not_restarted,
    ]
    .into_iter()
    .flat_map(|tasks| tasks.ids.iter().map(String::as_str))
    .collect();
    let mut jobs: BTreeSet<String> = BTreeSet::new();
    prediction.for_each_task(|job, id, _| {
        if differing.contains(id) {
            jobs.insert(job.to_owned());
        }
    });
    let contacts: BTreeSet<&String> = jobs
        .iter()
        .filter_map(|job| owners.get(job))
        .flatten()
        .collect();
    let without_owner = jobs
        .iter()
        .filter(|job| owners.get(*job).is_none_or(Vec::is_empty))
        .count();
    let lost: Vec<String> = observed
        .killed
        .ids
        .iter()
        .chain(&observed.killed_besides.ids)
        .chain(&observed.gone_unpredicted.ids)
        .take(IDS_MAX)
        .map(String::from)
        .collect();
    let differences: Vec<String> = if observed.is_as_predicted() {
        Vec::new()
    } else {
        let gone = differing.iter().take(IDS_MAX).map(|id| (*id).to_owned());
        observed.describe().into_iter().chain(gone).collect()
    };
    let lost_jobs = observed.lost_jobs.iter().map(|lost| CountedJob {
        job: lost.job.clone(),
        tasks: lost.tasks,
        restarts: Some(Restarts {
            again: lost.again,
            since_ms: lost.since_ms,
            awaited: lost.awaited,
            for_good: lost.lost_for_good(),
            unknown: lost.unknown,
        }),
        owners: owners
            .get(&lost.job)
            .into_iter()
            .flatten()
            .map(String::from)
            .collect(),
    });
    CountedTasks {
        killed: observed.killed.count,
        killed_besides: observed.killed_besides.count,
        killed_later: observed.killed_later.count,
        lost_text: Some(observed.describe_lost()),
        again: Some(observed.lost_sum(|job| job.again)),
        for_good: Some(observed.lost_sum(LostJob::lost_for_good)),
        totals: Some(LossTotals::of(&lost_jobs.clone().collect::<Vec<_>>())),
        awaited: Some(observed.lost_sum(|job| job.awaited)),
        undecided: Some(observed.lost_sum(|job| job.unknown)),
        lost_jobs: lost_jobs.take(JOBS_MAX).collect(),
        still_alive: Some(observed.still_alive.count),
        kept: Some(observed.kept),
        ended: observed.ended,
        gone_unpredicted: observed.gone_unpredicted.count,
        restarted: observed.restarted.count,
        not_restarted: observed.not_restarted.count,
        new: Some(observed.new.count),
        lost,
        differences,
        owners_text: join_owners(contacts.into_iter().cloned().collect(), without_owner),
    }
}
