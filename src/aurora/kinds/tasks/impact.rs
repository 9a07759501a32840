//! `impact`: predicts what a restore would do to the running tasks.
//!
//! The Mesos master says which tasks run, because it answers even if every scheduler is down. An isolated
//! scheduler knows nothing, so it is only asked for the staged backup. The complete comparison is saved as
//! evidence, in forms that can be sent to others; the outputs contain what the next steps and the engineer
//! need.

use std::sync::Arc;
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use crate::outputs::{Completeness, Way};
use crate::{
    StartOutputs,
    backup_files::backup_cache::{self, Proof},
    frameworks::FrameworksOutputs,
    inventory_values::MASTER_URLS,
    losses::TaskLoss,
    outputs::{
        AffectedJob, AffectedOwner, AffectedRole, BackupEntry, CountedJob, ImpactFiles,
        ImpactOutputs, JobFate, KilledJob, LossTotals, PlansOutputs, PredictedKills,
    },
    schedulers::api::{api_url, fetch_staged_tasks},
    tasks::{
        aftermath::{describe_paused, drain_commands, resumed},
        frameworks::{describe_left_orphaned, describe_orphans},
        impact_table::{self, save_table},
        kill_count::{KillCount, describe_unknowns},
        master,
        owner_messages::OwnerMessages,
        task_list::TaskList,
    },
};
use actions::prelude::*;
use aurora::{
    impact::{
        BackupSide, CsvRows, ImpactPrediction, JobGroup, LiveSide, MasterAnswer,
        RestoreImpact as Assessment, Reverted, RevertedChange, TaskFate, TaskTable, assess,
        predict, revived_jobs,
    },
    mesos::state::FrameworkStatus,
    replay::Setback,
};
use runbook::kind::loss::Loss;

fields! {
    /// Compares a backup, or its staged tasks, with the tasks that the Mesos master knows. It fails if the backup must not
    /// be restored, for example because the master has removed its framework, or if more tasks would be killed than you
    /// confirmed. If the master cannot say what runs, it passes, and its outputs say what is unknown.
    ///
    /// Outputs:
    /// - `verdict`, `headline`, `warnings`, `framework_id`
    /// - `kills`, `starts`, `kept`, `unknown`, `running`: numbers of tasks. `kills` are those of the first implicit
    ///   reconciliation. If the master does not list every task, `kills` is `at least N` or `an unknown number of`
    /// - `total`: all killed tasks, for a phrase, such as `7 tasks`
    /// - `rows`: for the `facts` of a decision: `restores`, `guesses`, `kills`, `loses`, `revives`, `orphans`, `resumes`, `pauses`, `tell`
    /// - `messages`: a `text` for each owner (`to`), which the wizard offers; `messages_file` has all of them
    /// - `setbacks_text`: with `plans`, the releases, instances, quotas and cron jobs that go back
    /// - `orphans_text`: the tasks of this cluster's other frameworks, in a sentence; otherwise empty
    /// - `to_act`: the first owners who have to do something, and what
    /// - `updates`, `updated_jobs`: the updates that resume, for `pause_updates`, and their jobs; `drain_commands`: how to
    ///   end the drains that resume
    /// - `unknown_text`: what is unknown, with the tasks on unreachable agents
    /// - `kills_text`: the tasks killed first, the tasks killed later, and the total
    /// - `killed_jobs`: the jobs of these tasks, with `first`, `later` and `after` (`GONE` if the job itself is lost).
    ///   `killed_jobs_omitted` counts those that do not fit, and `totals` has the sums of all
    /// - `counts`: tasks by what happens to them
    /// - `roles`, `jobs`, `owners`, `owners_text`: the most affected ones
    /// - `gone`, `gone_text`: jobs that are newer than the backup. Someone has to create them again
    /// - `goes_on`: updates and drains in the backup that continue and may kill more tasks; `goes_on_if_paused`: the
    ///   same after `pause_updates`
    /// - `master_lists`, `file_on`: as for `recovery_plans`
    /// - `reverted`: other changes that are lost
    /// - `evidence` (JSON), `table`, `tasks_csv`, `jobs_csv`, `text`: files with all details; `list` is the path of
    ///   `tasks_csv`
    /// - `prediction`: the file for a later `outcome`
    pub struct Impact {
        /// The backup file on the row's host.
        pub backup: Text,
        /// The SHA-256 (hex) that it must have.
        pub sha256: Option<Text> = default,
        /// Base URL of the Mesos master.
        pub master: Text,
        /// Base URL of the scheduler on which the backup is staged. The staged tasks count then, not those in the file.
        pub staged: Option<Text> = default,
        /// The cluster name that must be in that scheduler's answer.
        pub cluster: Option<Text> = default,
        /// The `total` or the `kills` that were confirmed. If that is a number, the check fails if there would be more, and is unknown
        /// if the master no longer says.
        pub kills_at_most: Option<Text> = default,
        /// The register of the `recovery_plans` that may have made the file. Owners of adopted jobs get a message.
        pub plans: Option<String> = default,
        /// Base URLs of the schedulers, with commas. If one serves, it names the owners of jobs that the backup lacks.
        pub schedulers: Option<Text> = default,
        /// The register of `frameworks`.
        pub frameworks: Option<String> = default,
        /// The register of `can_start`, which knows the time until the kills.
        pub starts: Option<String> = default,
        /// True if nothing will be restored. The messages then say that they are an exercise.
        pub exercise: bool = default,
    }
}

impl Spec for Impact {
    fn outputs(&self) -> OutputType {
        OutputType::of::<ImpactOutputs>()
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        [
            read_as::<PlansOutputs>(&self.plans),
            read_as::<StartOutputs>(&self.starts),
            read_as::<FrameworksOutputs>(&self.frameworks),
        ]
        .concat()
    }

    fn first_fields(&self) -> &'static [&'static str] {
        &["backup", "master"]
    }

    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        vec![(&self.master, MASTER_URLS)]
    }

    fn describe(&self) -> String {
        let tasks = match &self.staged {
            Some(url) => format!(
                "the tasks staged at {} and everything else in {}",
                api_url(url),
                self.backup
            ),
            None => self.backup.to_string(),
        };
        let limit = phrase(", at most ", &self.kills_at_most, " killed");
        format!("compare {tasks} with GET {}/state{limit}", self.master)
    }

    fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        checker.check_http_url(&self.master, &path.key("master"));
        if let Some(staged) = &self.staged {
            checker.check_http_url(staged, &path.key("staged"));
        }
    }

    fn facts(&self) -> KindFacts<'_> {
        KindFacts {
            needs_own_stops: true,
            ..KindFacts::default()
        }
    }

    fn loss(&self, outputs: &Value, _: Option<&Value>) -> Option<Arc<dyn Loss>> {
        Some(Arc::new(TaskLoss::predicted(Output::read(outputs))))
    }

    fn report_role(&self) -> Option<ReportRole> {
        Some(ReportRole::LossPredicted)
    }
}

/// Added to the rank of a backup whose framework the master refuses, so that it is not the proposed one.
const REFUSED_BACKUP_PENALTY: i64 = 1 << 61;
/// Width of the saved text.
const TEXT_WIDTH: usize = 100;
/// Number of its lines that are shown with the evidence; the file has all of them.
const LINES_MAX: usize = 200;
/// Maximum number of jobs, roles and owners in outputs, those with the most kills first.
const GROUPS_MAX: usize = 50;
/// Maximum number of owners in one line.
const OWNERS_SHOWN_MAX: usize = 12;
/// Maximum number of lost jobs that are named in a sentence.
const LOST_JOBS_SHOWN_MAX: usize = 3;
/// Maximum number of items per section of reverted changes in outputs.
const ITEMS_MAX: usize = 50;
/// Number of newest backups per directory to compare with the running tasks.
const LISTED_BACKUPS_MAX: usize = 6;
/// Their size together. The others are only compared once they are chosen.
const LISTED_BACKUP_BYTES_MAX: u64 = 256 << 20;

impl Probe for Impact {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let path = self.backup.as_str();
        let mut side = backup_cache::side(
            context,
            path,
            self.sha256.as_ref().map(Text::as_str),
            Proof::Digest,
        )
        .await?;
        if let Some(url) = &self.staged {
            let tasks = fetch_staged_tasks(context, url, self.cluster.as_ref()).await?;
            side = with_staged(&side, &tasks)?.into();
        }
        let mut live = fetch_live_side(context, self.master.as_str()).await;
        if let Some(urls) = &self.schedulers {
            let urls: Vec<_> = urls.as_str().split(',').map(str::to_owned).collect();
            let inventory = &context.env.inventory;
            let options =
                crate::client_options(&inventory.api, &context.env.hosts).unwrap_or_default();
            live.scheduler = crate::schedulers::live_scheduler::read_leader(
                &side,
                &live.master,
                &urls,
                Some(&inventory.cluster),
                &options,
            )
            .await;
        }
        let orphans = live.orphans_with(side.framework_id.as_deref());
        let master_lists = crate::plans::lists_every_task(&live);
        let taken_ms = side.timestamp_ms;
        let revived = revived_jobs(&side, &live);
        let compared = tokio::task::spawn_blocking(move || predict(&side, &live)).await;
        let (mut impact, prediction) =
            compared.map_err(|error| format!("could not compare: {error}"))?;
        impact.site_release = crate::site_release(&context.env.inventory);
        let kills = KillCount::new(&impact);
        let confirmed = self.kills_at_most.as_ref();
        let report = match confirmed.and_then(|text| KillCount::parse_total(text.as_str())) {
            Some(total) => summary_report(
                &impact,
                kills,
                impact.counts.get(TaskFate::PendingRuns),
                Some(total),
            ),
            None => {
                let confirmed = confirmed.map(|text| KillCount::parse(text.as_str()));
                summary_report(&impact, kills, 0, confirmed.transpose()?)
            }
        };
        let mut details = Vec::new();
        let mut outputs = build_outputs(&impact, kills, &context.env.inventory.cluster);
        outputs.master_lists = Some(master_lists);
        outputs.orphans_text = describe_left_orphaned(orphans);
        let plans: PlansOutputs = context
            .optional_result(self.plans.as_ref())
            .unwrap_or_default();
        let setbacks = self.setbacks(context, &plans).await;
        let mut plain = plain_backup(&plans, setbacks.is_some());
        let mut setbacks = setbacks.unwrap_or_default();
        (plain.kills, plain.kills_later) = (kills, impact.counts.get(TaskFate::PendingRuns));
        plain.setbacks = setbacks.iter().cloned().collect();
        let revived = revived.into_iter().map(Setback::RevivedJob);
        setbacks.extend(revived.filter(|job| !plain.setbacks.contains(job)));
        let made = plans
            .backups
            .into_iter()
            .find(|entry| entry.sha256.as_deref() == self.sha256.as_ref().map(Text::as_str));
        let made = made.unwrap_or_default();
        let amended = made.amended.unwrap_or_default();
        let plan = made.plan.unwrap_or_else(|| plain.words(taken_ms));
        let mut gone = lost_jobs(&impact);
        gone.retain(|job| !amended.undone.contains(job));
        outputs.gone_text = describe_lost_jobs(&gone);
        outputs.gone = gone.iter().take(GROUPS_MAX).cloned().collect();
        let (doubt, since) = (plan.gap.clone(), plan.doubt_since.clone());
        outputs.setbacks_text = describe_setbacks(&setbacks, amended.log_has_gap, &doubt);
        let mut messages =
            OwnerMessages::new(&context.env.inventory.cluster, &impact, &amended, &setbacks);
        messages.is_exercise = self.exercise;
        let starts: Option<StartOutputs> = context.optional_result(self.starts.as_ref());
        outputs.rows = Some(super::cost_rows::cost_rows(
            &impact,
            plan,
            &gone,
            &setbacks,
            orphans,
            &messages.owners(),
            starts.and_then(|starts| starts.reconciles_after_ms),
        ));
        (outputs.messages, outputs.to_act) = (messages.listed(), messages.to_act());
        outputs.to_act.extend(since.map(|since| {
            format!("all owners: check their changes since {since}, and repeat the lost ones")
        }));
        // A staged backup no longer needs the host that it came from.
        outputs.file_on = self.staged.as_ref().map(|_| Vec::new());
        // A check that only compares with the confirmed number keeps no evidence.
        if self.kills_at_most.is_none() {
            outputs.files = Some(save_evidence(context, &impact, &prediction, &mut details).await);
            if !outputs.messages.is_empty() {
                outputs.messages_file = context
                    .save_for_people("messages.txt", messages.file(), &mut details)
                    .await;
            }
        }
        let text = impact.to_text(TEXT_WIDTH);
        details.extend(text.lines().take(LINES_MAX).map(String::from));
        Ok(report.with_details(details).with_outputs(outputs.into()))
    }
}

impl Impact {
    /// The changes in the log that this file lacks, if a comparison of plans has included the file.
    async fn setbacks(&self, context: &Context<'_>, plans: &PlansOutputs) -> Option<Vec<Setback>> {
        let saved = plans.setbacks.as_ref();
        let all: Vec<(Text, Vec<Setback>)> =
            serde_json::from_slice(&context.read_evidence(saved).await.ok()?).ok()?;
        Some(
            all.into_iter()
                .find(|(sha256, _)| Some(sha256) == self.sha256.as_ref())?
                .1,
        )
    }
}

/// The plan of a backup that no plan has changed. Only a comparison with a log shows all that it lacks.
fn plain_backup(plans: &PlansOutputs, is_compared: bool) -> crate::plans::Offer {
    let shown = plans.backup.iter().chain([&plans.first]);
    let facts = shown
        .filter_map(|plan| plan.facts.as_ref())
        .find(|facts| matches!(facts.way, Way::Backup | Way::OtherBackup));
    let may_lack_more = facts.is_some_and(|facts| {
        facts
            .completeness
            .is_some_and(|is| is != Completeness::Whole)
    });
    crate::plans::Offer {
        is_uncompared: may_lack_more || !is_compared,
        ..crate::plans::Offer::default()
    }
}

/// Returns what the master knows now, or the reason why it is unknown.
pub(crate) async fn fetch_live_side(context: &Context<'_>, url: &str) -> LiveSide {
    let mut live = match master::fetch_within_deadline(context, url).await {
        Ok(state) => LiveSide::from_master(state),
        Err(why) => LiveSide::without_answers(why),
    };
    live.at_ms = Some(jiff::Timestamp::now().as_millisecond());
    live.stopped_ms = context.own_stops().iter().map(|(from, _)| *from).min();
    live
}

/// Replaces the tasks of the backup with the staged ones, because some may have been deleted. `aurora_admin` lists little
/// about a task, so the file says the rest.
fn with_staged(file: &BackupSide, staged: &TaskList) -> Result<BackupSide, String> {
    let mut side = BackupSide {
        tasks: TaskTable::default(),
        ..file.clone()
    };
    side.unknown.remove(aurora::snapshot::StoreName::Tasks);
    let described = file
        .tasks
        .iter()
        .filter(|task| staged.lacks_ended && (!task.state.is_active() || staged.has(task.id)));
    for task in described.chain(staged.side.tasks.iter()) {
        side.tasks.add_if_new(&task).map_err(error_text)?;
    }
    side.partition_deadlines
        .extend(staged.side.partition_deadlines.clone());
    Ok(side)
}

async fn save_evidence(
    context: &Context<'_>,
    impact: &Assessment,
    prediction: &ImpactPrediction,
    details: &mut Vec<String>,
) -> ImpactFiles {
    let tasks = impact.to_csv(CsvRows::Tasks);
    let table = save_table(context, "impact", impact_table::encode(&tasks), details).await;
    let tasks_csv = context
        .save_for_people("impact-tasks.csv", tasks, details)
        .await;
    let (jobs, text) = (impact.to_csv(CsvRows::Jobs), impact.to_text(TEXT_WIDTH));
    let json = serde_json::to_vec(impact).unwrap_or_default();
    let predicted = serde_json::to_vec(prediction).unwrap_or_default();
    ImpactFiles {
        table,
        list: tasks_csv
            .as_ref()
            .map_or("nowhere: no file is saved", |file| &file.path)
            .to_owned(),
        tasks_csv,
        jobs_csv: context
            .save_for_people("impact-jobs.csv", jobs, details)
            .await,
        text: context.save_for_people("impact.txt", text, details).await,
        evidence: context.save_as_output("impact.json", json, details).await,
        prediction: context
            .save_as_output("prediction.json", predicted, details)
            .await,
    }
}

/// Creates the report with the most serious result in one line. `later` are the later kills that `confirmed` includes.
fn summary_report(
    impact: &Assessment,
    kills: KillCount,
    later: u64,
    confirmed: Option<KillCount>,
) -> Report {
    if let Some(why) = refusal(impact) {
        return Report::fails(format!("STOP: {why}"));
    }
    let reason = impact.unknowns.first().map(|note| note.message.clone());
    let reason = phrase(" Reason: ", reason, ".");
    match (confirmed, kills) {
        (Some(KillCount::Exact(limit)), _) if impact.kills() + later > limit => {
            Report::fails(format!(
                "{} tasks would be killed, but {limit} were confirmed",
                impact.kills() + later
            ))
        }
        (Some(KillCount::Exact(limit)), KillCount::AtLeast(_) | KillCount::Unknown) => {
            Report::unknown(format!(
                "{limit} killed tasks were confirmed, but now the number is unknown.{reason} Try again, or go back \
                 and confirm without a number"
            ))
        }
        _ => Report::passes(impact.headline() + &reason),
    }
}

/// Returns why the backup must not be restored.
pub(crate) fn refusal(impact: &Assessment) -> Option<String> {
    Some(impact.stops.first()?.message.clone())
}

/// Returns why the master's frameworks forbid restoring a backup of this framework. It reads no file.
pub(crate) fn framework_refusal(id: Option<&str>, live: &LiveSide) -> Option<String> {
    let id = id.filter(|id| !id.is_empty())?;
    // Comparing tasks takes long, and a framework that the master has not removed is always accepted.
    if let MasterAnswer::Answered(state) = &live.master
        && let Some(framework) = state.framework(id)
        && framework.status != FrameworkStatus::Removed
    {
        return None;
    }
    let side = BackupSide {
        framework_id: Some(id.to_owned()),
        ..BackupSide::default()
    };
    refusal(&assess(&side, live))
}

fn build_outputs(impact: &Assessment, kills: KillCount, cluster: &str) -> ImpactOutputs {
    let counts = impact
        .counts
        .nonzero()
        .map(|(fate, count)| (fate.name().to_owned(), count))
        .collect();
    let mut jobs: Vec<_> = impact.affected_jobs().collect();
    jobs.sort_by_key(|job| Reverse(job.counts.kills()));
    let mut roles: Vec<_> = impact
        .by_role
        .iter()
        .filter(|role| role.counts.kills() > 0)
        .collect();
    roles.sort_by_key(|role| Reverse(role.counts.kills()));
    let affected = jobs_with_kills(impact);
    let owners =
        group_by_owner(&affected)
            .into_iter()
            .take(GROUPS_MAX)
            .map(|(owner, (_, jobs))| AffectedOwner {
                owner,
                jobs: jobs.into_iter().take(GROUPS_MAX).collect(),
            });
    let (later, going_on) = impact.describe_other_kills();
    let roles = roles.iter().take(GROUPS_MAX).map(|role| AffectedRole {
        name: role.name.clone(),
        kills: role.counts.kills(),
    });
    let jobs = jobs.iter().take(GROUPS_MAX).map(|job| AffectedJob {
        job: job.job.clone(),
        kills: job.counts.kills(),
        starts: job.counts.sum(TaskFate::starts_new_task),
        owners: job.owners.clone(),
    });
    let updates = resumed(&impact.reverted.updates);
    let paused = |which| describe_paused(impact.words(), &impact.reverted.updates, which);
    ImpactOutputs {
        besides: format!("{later}{going_on}").trim().to_owned(),

        killed: predicted_kills(impact),
        verdict: Some(impact.verdict),
        headline: impact.headline(),
        total: kills.total_with(impact.counts.get(TaskFate::PendingRuns)),

        updated_jobs: updates
            .iter()
            .filter_map(|name| name.split(' ').next())
            .joined(", "),
        updates: updates.join(","),
        drain_commands: drain_commands(
            impact.words(),
            cluster,
            &resumed(&impact.reverted.maintenance),
        ),
        unknown_text: Some(describe_unknowns(impact)),
        goes_on_if_paused: impact.describe_resumed(true)
            + &paused(&[RevertedChange::Stays, RevertedChange::Resumes]),
        goes_on: (going_on + &paused(&[RevertedChange::Stays]))
            .trim()
            .to_owned(),
        starts: Some(impact.counts.sum(TaskFate::starts_new_task)),
        kept: Some(impact.counts.sum(TaskFate::is_kept)),
        unknown: Some(impact.counts.unknown()),
        running: impact.live.running,
        counts,
        roles: roles.collect(),
        jobs: jobs.collect(),
        owners: owners.collect(),
        framework_id: impact.framework.id.clone(),
        warnings: impact
            .warnings
            .iter()
            .map(|note| note.message.clone())
            .collect(),
        reverted: truncate_sections(impact.reverted.clone()),
        ..ImpactOutputs::default()
    }
}

/// Returns the jobs whose tasks will be killed, at the first implicit reconciliation or later, with the number
/// of kills, most first. All lists of owners to notify are based on this function.
pub(crate) fn jobs_with_kills(impact: &Assessment) -> Vec<(&JobGroup, u64)> {
    let mut affected: Vec<_> = impact
        .affected_jobs()
        .map(|job| {
            (
                job,
                job.counts.kills() + job.counts.get(TaskFate::PendingRuns),
            )
        })
        .filter(|(_, kills)| *kills > 0)
        .collect();
    affected.sort_by_key(|&(job, kills)| (Reverse(kills), &job.job));
    affected
}

/// Returns the jobs that were created after the backup: Aurora will not know them.
pub(crate) fn lost_jobs(impact: &Assessment) -> Vec<String> {
    let sections = [&impact.reverted.jobs, &impact.reverted.cron_jobs];
    let items = sections.into_iter().flat_map(|section| &section.items);
    let gone: BTreeSet<String> = items
        .filter(|item| item.change == aurora::impact::RevertedChange::Vanishes)
        .map(|item| item.name.clone())
        .collect();
    gone.into_iter().collect()
}

/// Empty if there are none. Jobs that are lost or come back have their own sentences.
fn describe_setbacks(setbacks: &[Setback], log_has_gap: bool, doubt: &str) -> String {
    let mut all = setbacks
        .iter()
        .filter(|setback| !matches!(setback, Setback::Job(_) | Setback::RevivedJob(_)));
    let names = all.by_ref().take(LOST_JOBS_SHOWN_MAX).joined(", ");
    let more = phrase(
        ", and ",
        Some(all.count()).filter(|more| *more > 0),
        " more",
    );
    let lost = (!names.is_empty()).then(|| format!("Also lost: {names}{more}."));
    let gap = if log_has_gap {
        Some("The old log has a gap: changes in it may be lost.".to_owned())
    } else {
        (!doubt.is_empty()).then(|| format!("{} may be lost.", text::words::capitalized(doubt)))
    };
    lost.into_iter().chain(gap).joined(" ")
}

/// Describes these jobs in a sentence; empty if there are none.
fn describe_lost_jobs(gone: &[String]) -> String {
    let more = gone.len().saturating_sub(LOST_JOBS_SHOWN_MAX);
    let names = gone.iter().take(LOST_JOBS_SHOWN_MAX).joined(", ");
    let more = text_if(more > 0, format!(" and {more} more"));
    match gone.len() {
        0 => String::new(),
        1 => format!("{names} will be GONE: someone has to create it again."),
        count => {
            format!(
                "{count} jobs will be GONE, and someone has to create them again: {names}{more}."
            )
        }
    }
}

/// Lost jobs come first.
pub(crate) fn predicted_kills(impact: &Assessment) -> PredictedKills {
    let (affected, gone, kills) = (
        jobs_with_kills(impact),
        lost_jobs(impact),
        KillCount::new(impact),
    );
    let listed = affected.iter().map(|(job, kills)| KilledJob {
        job: job.job.clone(),
        after: gone
            .binary_search(&job.job)
            .is_ok()
            .then_some(JobFate::Gone),
        kills: *kills,
        killed: job.counts.kills(),
        later: kills - job.counts.kills(),
        first: job.counts.kills(),
        owners: job.owners.clone(),
    });
    let mut listed: Vec<_> = listed.collect();
    listed.sort_by_key(|job| job.after.is_none());
    let totals = LossTotals::of(&listed.iter().map(CountedJob::from).collect::<Vec<_>>());
    listed.truncate(GROUPS_MAX);
    PredictedKills {
        kills: Some(kills),
        kills_text: impact.describe_kills(),
        killed_jobs_omitted: Some(affected.len() - listed.len()),
        killed_jobs: listed,
        totals: Some(totals),
        owners_text: match kills {
            KillCount::Unknown if affected.is_empty() => "unknown".to_owned(),
            _ => describe_owners(&affected),
        },
    }
}

/// Returns the owners in one line, each with the number of tasks.
fn describe_owners(affected: &[(&JobGroup, u64)]) -> String {
    let without_owner = affected
        .iter()
        .filter(|(job, _)| job.owners.is_empty())
        .count();
    let owners: Vec<String> = group_by_owner(affected)
        .iter()
        .map(|(owner, (tasks, _))| format!("{owner} ({tasks})"))
        .collect();
    join_owners(owners, without_owner)
}

/// Groups by owner: number of tasks and names of jobs.
fn group_by_owner(affected: &[(&JobGroup, u64)]) -> BTreeMap<String, (u64, BTreeSet<String>)> {
    let mut owners: BTreeMap<String, (u64, BTreeSet<String>)> = BTreeMap::new();
    for (job, kills) in affected {
        for owner in &job.owners {
            let (tasks, jobs) = owners.entry(owner.clone()).or_default();
            *tasks += kills;
            jobs.insert(job.job.clone());
        }
    }
    owners
}

/// Shortens long lists; each section says how many items are missing.
fn truncate_sections(mut reverted: Reverted) -> Reverted {
    let Reverted {
        jobs,
        cron_jobs,
        quotas,
        updates,
        maintenance,
        locks,
    } = &mut reverted;
    for section in [jobs, cron_jobs, quotas, updates, maintenance, locks] {
        section.more += section.items.len().saturating_sub(ITEMS_MAX) as u64;
        section.items.truncate(ITEMS_MAX);
    }
    reverted
}

/// Returns the owners in one line; jobs without a known owner are counted.
pub(crate) fn join_owners(mut owners: Vec<String>, without_owner: usize) -> String {
    let more = owners.len().saturating_sub(OWNERS_SHOWN_MAX);
    owners.truncate(OWNERS_SHOWN_MAX);
    owners.extend((more > 0).then(|| format!("{more} more")));
    owners.extend((without_owner > 0).then(|| {
        format!(
            "the owners of {} without a contact",
            text::words::count(without_owner as u64, "job")
        )
    }));
    owners.iter().joined_or(", ", "nobody")
}

/// Adds to the list of backups what restoring each of the newest ones would do. Returns that for the newest one.
pub(crate) async fn add_to_backup_list(
    context: &Context<'_>,
    live: &LiveSide,
    entries: &mut [BackupEntry],
) -> Option<String> {
    let mut costs = Vec::new();
    for entry in entries {
        let framework = entry.framework_id.as_deref();
        if entry.fit && framework_refusal(framework, live).is_some() {
            entry.rank = entry.rank.saturating_add(REFUSED_BACKUP_PENALTY);
        }
        entry.never_recommended = live.is_usurper(framework).then_some(true);
        let cost = entry.impact.insert(String::new());
        if entry.fit
            && costs.len() < LISTED_BACKUPS_MAX
            && entry
                .bytes
                .is_some_and(|bytes| bytes * (costs.len() as u64 + 1) <= LISTED_BACKUP_BYTES_MAX)
        {
            let result =
                kills_and_restarts(context, &entry.path, entry.sha256.as_deref(), live).await;
            *cost = describe_listed_kills(&result)
                + &text_if(
                    result.is_ok(),
                    describe_orphans(live.orphans_with(framework)),
                );
            entry.kills = result.ok().map(|(kills, ..)| kills);
            costs.push(cost.clone());
        }
    }
    costs.into_iter().next()
}

/// Returns how many tasks a restore would kill and restart, and whether that is exact; or why there are no numbers.
async fn kills_and_restarts(
    context: &Context<'_>,
    path: &str,
    sha256: Option<&str>,
    live: &LiveSide,
) -> Result<(u64, u64, bool), String> {
    let side = backup_cache::side(context, path, sha256, Proof::Version).await;
    let side = side.map_err(|why| format!("unknown: {why}"))?;
    kills_of_impact(&assess(&side, live))
}

/// Describes such a result for the list of backups.
pub(crate) fn describe_listed_kills(result: &Result<(u64, u64, bool), String>) -> String {
    match result {
        Ok((kills, restarts, is_exact)) => format!(
            "kills {}{kills}, starts {restarts} new",
            text_if(!is_exact, "at least ")
        ),
        Err(why) => why.clone(),
    }
}

pub(crate) fn kills_of_impact(impact: &Assessment) -> Result<(u64, u64, bool), String> {
    let kills = impact.kills() + impact.counts.get(TaskFate::PendingRuns);
    let restarts =
        impact.counts.sum(TaskFate::starts_new_task) + impact.counts.get(TaskFate::PendingRuns);
    match KillCount::new(impact) {
        _ if refusal(impact).is_some() => Err("MUST NOT be restored".to_owned()),
        KillCount::Unknown => Err("unknown".to_owned()),
        KillCount::AtLeast(_) => Ok((kills, restarts, false)),
        KillCount::Exact(_) => Ok((kills, restarts, true)),
    }
}
