//! `lost_tasks`: compares the master's tasks with those at the beginning of the session. It needs no prediction.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    authors::ask_who_ended, impact::fetch_live_side, master::earlier_task_ids,
    owners::OwnersInBackup,
};
use crate::{
    frameworks::FrameworksOutputs,
    inventory_values::MASTER_URLS,
    outputs::{BackupList, CountedTasks, ImpactOutputs, MasterOutputs, OutcomeOutputs},
};
use actions::prelude::*;
use aurora::{
    author::Author,
    impact::{ImpactPrediction, MasterAnswer, TaskFate},
    mesos::state::job_in_task_id,
};
use session::shared_outputs::GoneSoFar;
use text::words::count;

/// Most jobs in a sentence.
const NAMED_MAX: usize = 4;
/// Most jobs in the outputs.
const LISTED_MAX: usize = 1000;

fields! {
    /// Names the tasks that ran at an earlier `master`, and no longer run. It waits for nothing. A task is no loss if
    /// the leader says that cron, a failure or a person has ended it, or an update or a drain that no restore has resumed.
    ///
    /// Outputs: `so_far`, a sentence for the last page, and `so_far_jobs`. Both are missing if `outcome` has counted
    /// every lost task. It always passes: without a result, the sentence begins with "unknown".
    pub struct LostTasks {
        /// The register of that `master`.
        pub since: String,
        /// Base URL of the Mesos master.
        pub master: Text,
        /// Base URLs of the schedulers, with commas.
        pub schedulers: Option<Text> = default,
        /// The register of the `impact` of a restore.
        pub prediction: Option<String> = default,
        /// The register of its `outcome`.
        pub counted: Option<String> = default,
        /// The register of `backups`. The newest one names the owners of jobs.
        pub backups: Option<String> = default,
        /// The register of `frameworks`.
        pub frameworks: Option<String> = default,
    }
}

impl Spec for LostTasks {
    fn outputs(&self) -> OutputType {
        OutputType::of::<GoneSoFar>()
    }

    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        vec![(&self.master, MASTER_URLS)]
    }

    fn describe(&self) -> String {
        format!(
            "compare the tasks of `{}` with GET {}/state",
            self.since, self.master
        )
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        [
            read_as::<MasterOutputs>([&self.since]),
            read_as::<ImpactOutputs>(&self.prediction),
            read_as::<OutcomeOutputs>(&self.counted),
            read_as::<BackupList>(&self.backups),
            read_as::<FrameworksOutputs>(&self.frameworks),
        ]
        .concat()
    }

    fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        checker.check_http_url(&self.master, &path.key("master"));
    }
}

impl Probe for LostTasks {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let limit = context.time_left().mul_f32(0.8);
        let why = match tokio::time::timeout(limit, self.compare(context)).await {
            Ok(Ok(report)) => return Ok(report),
            Ok(Err(why)) => why,
            Err(_) => "it took too long".to_owned(),
        };
        let so_far =
            format!("unknown: the tasks could not be compared with those from before ({why})");
        Ok(Report::passes(&so_far).with_outputs(
            GoneSoFar {
                so_far: Some(so_far),
                so_far_jobs: None,
            }
            .into(),
        ))
    }
}

impl LostTasks {
    async fn compare(&self, context: &Context<'_>) -> CheckResult {
        let mut gone = earlier_task_ids(context, &self.since).await?;
        let before: MasterOutputs = context.first_result(&self.since).unwrap_or_default();
        let live = fetch_live_side(context, self.master.as_str()).await;
        let state = match &live.master {
            MasterAnswer::Answered(state) => {
                state.unlisted_tasks_reason().map_or(Ok(state), Err)?
            }
            MasterAnswer::NoAnswer(why) => return Err(why.clone()),
        };
        for task in state
            .frameworks
            .iter()
            .flat_map(|framework| framework.tasks.alive())
        {
            gone.remove(task.id);
        }
        let predicted: Option<ImpactOutputs> = context.optional_result(self.prediction.as_ref());
        let counted = (context.optional_result(self.counted.as_ref()))
            .and_then(|outcome: OutcomeOutputs| outcome.counted);
        if let Some((predicted, counted)) = predicted.as_ref().zip(counted.as_ref()) {
            remove_counted(context, &mut gone, predicted, counted).await?;
        }
        let gone = Vec::from_iter(gone);
        let authors = ask_who_ended(context, self.schedulers.as_ref(), &gone).await;
        let jobs = JobNames::new(before.by_job.keys());
        let (mut lost, mut explained) = (BTreeMap::<_, u64>::new(), BTreeMap::<_, u64>::new());
        for id in &gone {
            let (job, author) = (
                jobs.of(id),
                authors.get(id).filter(|author| author.explains_end()),
            );
            let is_resumed = |author| {
                predicted.as_ref().is_some_and(|predicted| {
                    job.iter().any(|job| may_resume(predicted, author, job))
                })
            };
            let list = if author.is_none_or(is_resumed) {
                &mut lost
            } else {
                &mut explained
            };
            *list.entry((job, author.map(Author::name))).or_default() += 1;
        }
        let backups = self.backups.as_deref().filter(|_| !lost.is_empty());
        let owners = OwnersInBackup::read(context, backups, &live).await;
        let line = |((job, author), tasks): (&(Vec<&str>, Option<&str>), &u64)| {
            let owners: Vec<_> = job.iter().flat_map(|job| owners.of(job)).collect();
            let job = job.join(" or ");
            let owners = (!owners.is_empty()).then(|| owners.join(", "));
            format!(
                "{job} ({tasks}{}{})",
                phrase(", ended by ", author, ""),
                phrase("; ", owners, "")
            )
        };
        let names: Vec<String> = lost.iter().map(line).collect();
        let so_far = describe(lost.values().sum(), &names, counted.is_some());
        let details = explained
            .iter()
            .take(LISTED_MAX)
            .map(|job| format!("no loss: {}", line(job)));
        let report = Report::passes(so_far.as_deref().unwrap_or("no other task is lost"))
            .with_details(details.collect());
        let so_far_jobs = (!names.is_empty()).then(|| names.into_iter().take(LISTED_MAX).collect());
        Ok(report.with_outputs(
            GoneSoFar {
                so_far,
                so_far_jobs,
            }
            .into(),
        ))
    }
}

/// Without a count after the reconciliation, kills may still come.
fn describe(tasks: u64, names: &[String], is_counted: bool) -> Option<String> {
    let names = names.iter().first_few(NAMED_MAX);
    match (tasks, is_counted) {
        (0, true) => None,
        (0, false) => Some("no task so far".to_owned()),
        (_, true) => Some(format!(
            "{} since the session began: {names}",
            count(tasks, "more task")
        )),
        (_, false) => Some(format!("{} so far: {names}", count(tasks, "task"))),
    }
}

/// True if the restore may have set that work going again.
fn may_resume(predicted: &ImpactOutputs, author: &Author, job: &str) -> bool {
    predicted.may_hide(author)
        || match author {
            Author::Update => predicted
                .updated_jobs
                .split(", ")
                .any(|updated| updated == job),
            Author::Drain => !predicted.drain_commands.is_empty(),
            _ => false,
        }
}

async fn remove_counted(
    context: &Context<'_>,
    gone: &mut BTreeSet<String>,
    predicted: &ImpactOutputs,
    counted: &CountedTasks,
) -> Result<(), String> {
    for id in &counted.lost {
        gone.remove(id);
    }
    if counted.gone() == counted.lost.len() as u64 {
        return Ok(());
    }
    // The list of ids is cut.
    let file = predicted
        .files
        .as_ref()
        .and_then(|files| files.prediction.as_ref());
    let bytes = context.read_evidence(file).await.map_err(error_text)?;
    let prediction: ImpactPrediction = serde_json::from_slice(&bytes).map_err(error_text)?;
    prediction.for_each_task(|_, id, fate| {
        if fate.is_killed()
            || matches!(fate, TaskFate::PendingRuns | TaskFate::Assigned)
            || fate.is_kept() && counted.gone_unpredicted > 0
        {
            gone.remove(id);
        }
    });
    Ok(())
}

/// The jobs, by the form that they have in a task's id. Jobs such as `api.v2` and `api-v2` share one.
struct JobNames<'a>(BTreeMap<String, Vec<&'a str>>);

impl<'a> JobNames<'a> {
    fn new(jobs: impl Iterator<Item = &'a String>) -> Self {
        let mut by_form = BTreeMap::<_, Vec<_>>::new();
        for job in jobs {
            by_form
                .entry(job_in_task_id(job))
                .or_default()
                .push(job.as_str());
        }
        Self(by_form)
    }

    /// An id is `JOB-INSTANCE-UUID`, up to 0.12 after a time. Any other id stands for itself.
    fn of(&self, id: &'a str) -> Vec<&'a str> {
        let without_time = id.split_once('-').map(|(_, rest)| rest);
        let found = [Some(id), without_time]
            .into_iter()
            .flatten()
            .find_map(|id| {
                id.rmatch_indices('-')
                    .find_map(|(at, _)| self.0.get(id.get(..at)?))
            });
        found.cloned().unwrap_or_else(|| vec![id])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_of_any_release_leads_to_its_job() {
        let jobs = [
            "web/prod/late",
            "web/prod/late-night",
            "a.b/prod/api.v2",
            "c/prod/d-e",
            "c/prod/d.e",
        ]
        .map(str::to_owned);
        let names = JobNames::new(jobs.iter());
        for (id, job) in [
            (
                "1798939590618-web-prod-late-0-dbd2ca9c-a3a6",
                "web/prod/late",
            ),
            ("web-prod-late-night-1-245c6938-921d", "web/prod/late-night"),
            ("a-b-prod-api-v2-1-245c6938-921d", "a.b/prod/api.v2"),
            ("c-prod-d-e-1-245c6938-921d", "c/prod/d-e or c/prod/d.e"),
            ("other-1", "other-1"),
        ] {
            assert_eq!(names.of(id).join(" or "), job);
        }
    }
}
