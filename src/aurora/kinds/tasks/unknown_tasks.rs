//! `unknown_tasks`: predicts which tasks a scheduler kills if it starts with the current log.
//!
//! A host whose replica votes says which tasks the log contains, and the Mesos master says which run. If one of
//! them does not answer, the number of kills is reported as unknown.

use std::sync::Arc;
use std::time::Duration;

use crate::{
    flags::flags_in_file,
    frameworks::FrameworksOutputs,
    leaders::roster::required_var,
    log::progress::read_replica,
    losses::TaskLoss,
    outputs::{BackupList, KillsAtStart, PredictedKills, ReplicaOutputs},
    remote_check::{self, FileProbe, FileReport},
    tasks::{
        frameworks::describe_left_orphaned,
        impact::{fetch_live_side, predicted_kills},
        kill_count::{KillCount, describe_unknowns},
        owners::OwnersInBackup,
        sweep::delay_on_cluster,
    },
};
use actions::prelude::*;
use aurora::{
    impact::{BackupSide, FrameworkFate, LiveSide, RestoreImpact, assess},
    snapshot::UnknownStores,
};
use logs::replog::{TaskIndex, VotingStatus, inspect};
use runbook::kind::loss::Loss;

fields! {
    /// Finds running tasks that the log does not have. If the schedulers start with this log, Aurora kills these tasks at
    /// its first implicit reconciliation. It uses the voting replica with the highest position, as it is now.
    ///
    /// Outputs:
    /// - `kills`: the number of these tasks, `at least N` or `unknown`
    /// - `kills_text`: the same in words, with the tasks that are killed later
    /// - `costs`: the same text, but only if tasks are killed or the number is unknown
    /// - `spares`: the same text, but only if no task is killed
    /// - `killed_jobs`: the jobs, with `first` and `later`; `killed_jobs_omitted` and `totals` as for `impact`
    /// - `orphans`: the number of tasks of this cluster's other frameworks. They count for `costs`
    /// - `owners_text`: whom to tell
    /// - `doubt`: only if the log's updates or drains are unknown
    /// - `when_text`: with `flags_var`, a sentence that says when the first implicit reconciliation comes
    pub struct UnknownTasks {
        /// The register with each host's `replica` outputs.
        pub replicas: String,
        /// Base URL of the Mesos master.
        pub master: Text,
        /// The host variable with the path of a scheduler's flags file.
        pub flags_var: Option<String> = default,
        /// The service that reads these flags.
        pub service: Option<Text> = default,
        /// The register of `backups`. The newest one names the owners of jobs.
        pub backups: Option<String> = default,
        /// The register of `frameworks`.
        pub frameworks: Option<String> = default,
    }
}

outputs! {
    struct HeldTasks {
        framework_id: Option<String> as OrNull,
        unknown: UnknownStores as Serde,
    }
}

impl Spec for UnknownTasks {
    fn outputs(&self) -> OutputType {
        OutputType::of::<KillsAtStart>()
    }

    fn loss(&self, outputs: &Value, _: Option<&Value>) -> Option<Arc<dyn Loss>> {
        Some(Arc::new(TaskLoss::at_start(Output::read(outputs))))
    }

    fn report_role(&self) -> Option<ReportRole> {
        Some(ReportRole::LossAtStart)
    }

    fn describe(&self) -> String {
        format!(
            "compare the tasks in the log with GET {}/state",
            self.master
        )
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        [
            read_as::<ReplicaOutputs>([&self.replicas]),
            read_as::<BackupList>(&self.backups),
            read_as::<FrameworksOutputs>(&self.frameworks),
        ]
        .concat()
    }

    fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        checker.check_http_url(&self.master, &path.key("master"));
    }
}

impl Probe for UnknownTasks {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let mut outputs = match fetch_log_tasks(context, &self.replicas).await {
            Ok((held, tasks)) => {
                let live = fetch_live_side(context, self.master.as_str()).await;
                let mut side =
                    BackupSide::from_log(held.framework_id, &live, |id| tasks.status(id));
                side.unknown = held.unknown;
                kills_at_start(context, &side, &live, self.backups.as_deref()).await
            }
            Err(why) => unknown_kills(&why),
        };
        if let Some(var) = &self.flags_var {
            let when = match self.shortest_delay(context, var).await {
                Ok(Duration::ZERO) => {
                    "Aurora kills unknown tasks as soon as a scheduler has registered.".to_owned()
                }
                Ok(delay) => format!(
                    "Aurora kills unknown tasks {} after a scheduler has registered.",
                    time_text(delay)
                ),
                Err(why) => format!("It is unknown when Aurora kills unknown tasks: {why}."),
            };
            outputs.when_text = Some(when);
        }
        Ok(Report::passes(&outputs.killed.kills_text).with_outputs(outputs.into()))
    }
}

impl UnknownTasks {
    /// Returns the delay of the first implicit reconciliation from the flags files. Any host may lead, so the
    /// shortest counts.
    async fn shortest_delay(&self, context: &Context<'_>, var: &str) -> Result<Duration, String> {
        let mut delays = Vec::new();
        for name in context.hosts_in(&self.replicas) {
            if context.is_excluded(name) {
                continue;
            }
            let on_host = context.for_host(name, context.host_named(name)?);
            let file = required_var(context.env, name, var)?;
            let flags =
                flags_in_file(&on_host, &Text::from(file.as_str()), self.service.as_ref()).await?;
            delays.push(delay_on_cluster(context, &flags)?);
        }
        let shortest = delays.into_iter().min();
        shortest.ok_or_else(|| "no flags were read".to_owned())
    }
}

/// Returns the facts and the tasks of the log, from the readable voting replica with the highest
/// position.
async fn fetch_log_tasks(
    context: &Context<'_>,
    replicas: &str,
) -> Result<(HeldTasks, TaskIndex), String> {
    let mut voting = Vec::new();
    for (host, read) in context.results::<ReplicaOutputs>(replicas) {
        if let (Some(view), Some(path)) =
            (read.summary.map(|summary| summary.mesos_view), read.path)
        {
            voting.extend(
                (view.status == Some(VotingStatus::Voting)).then_some((view.end, host, path)),
            );
        }
    }
    voting.sort_by_key(|(end, ..)| std::cmp::Reverse(*end));
    let mut why = "no replica votes".to_owned();
    for (_, name, path) in voting {
        let Some(host) = context.env.hosts.get(name) else {
            continue;
        };
        let result =
            remote_check::read(&context.for_host(name, host), FileProbe::HeldTasks { path }).await;
        if let Some(held) = result.values.as_deref().and_then(TaskIndex::from_bytes) {
            return Ok((HeldTasks::read(&result.report.outputs), held));
        }
        why = format!("{name}: {}", result.report.seen);
    }
    Err(why)
}

/// Reads the log on the host of the context.
pub(crate) async fn read_tasks_on_host(
    context: &Context<'_>,
    path: &str,
) -> Result<FileReport, String> {
    let inspection = read_replica(context, path, inspect).await?;
    if !(inspection.mesos_view.certain && inspection.content.held.knows_tasks()) {
        return Err(format!("{path} could not be read completely"));
    }
    // The commit of 0.17 and 0.18 writes only SQL. Its own prediction has read the backup's stores.
    let is_committed = inspection
        .content
        .snapshots
        .last()
        .is_some_and(|last| last.restored);
    let unknown = if is_committed {
        UnknownStores::default()
    } else {
        inspection.content.held.unknown.clone()
    };
    let message = format!("{} tasks in {path}", inspection.content.held.tasks);
    let report = Report::passes(message).with_outputs(
        HeldTasks {
            framework_id: inspection.content.held.framework_id.clone(),
            unknown,
        }
        .into(),
    );
    Ok(FileReport {
        report,
        values: Some(inspection.tasks().to_bytes()),
    })
}

pub(crate) async fn kills_at_start(
    context: &Context<'_>,
    side: &BackupSide,
    live: &LiveSide,
    backups: Option<&str>,
) -> KillsAtStart {
    let mut impact = assess(side, live);
    impact.site_release = crate::site_release(&context.env.inventory);
    if impact.kills() > 0 {
        let owners = OwnersInBackup::read(context, backups, live).await;
        for job in impact.by_job.iter_mut().filter(|job| job.is_affected()) {
            job.owners = owners.of(&job.job);
        }
    }
    let reason = match impact.framework.fate {
        _ if impact.stops.is_empty() => {
            return kills_in_own_framework(
                &impact,
                live.orphans_with(side.framework_id.as_deref()),
            );
        }
        FrameworkFate::NotInBackup => {
            "the log has no framework id: the scheduler registers as a new framework"
        }
        FrameworkFate::Removed => {
            "the Mesos master has removed the log's framework, and refuses the scheduler"
        }
        _ => "the Mesos master does not know the log's framework",
    };
    let others: u64 = impact
        .framework
        .others
        .iter()
        .map(|other| other.tasks)
        .sum();
    let message =
        format!("{reason}. No running task is adopted: {others} continue without a scheduler");
    uncounted(&message, "every owner")
}

/// Aurora keeps the framework of the log, and kills the tasks that it does not know.
fn kills_in_own_framework(impact: &RestoreImpact, orphans: u64) -> KillsAtStart {
    let (kills, unknowns) = (KillCount::new(impact), describe_unknowns(impact));
    if kills == KillCount::Unknown {
        return unknown_kills(unknowns.trim_end_matches('.'));
    }
    let (mut killed, doubt) = (predicted_kills(impact), impact.backup.unknown.doubt());
    let message = [
        impact.describe_kills() + &phrase("; ", doubt, "") + ".",
        describe_left_orphaned(orphans),
        unknowns,
    ]
    .into_iter()
    .filter(|part| !part.is_empty())
    .joined(" ");
    let is_harmless = killed.killed_jobs.is_empty() && orphans == 0 && doubt.is_none();
    let message = message.trim_end_matches(['.', ' ']).to_owned();
    killed.kills_text = message.clone();
    KillsAtStart {
        killed,
        orphans: Some(orphans),
        spares: Some(text_if(is_harmless, format!("{message}."))),
        costs: (!is_harmless).then_some(message),
        when_text: None,
        doubt: doubt.map(str::to_owned),
    }
}

pub(crate) fn unknown_kills(why: &str) -> KillsAtStart {
    let message = format!("It is UNKNOWN how many running tasks Aurora will kill: {why}");
    uncounted(&message, "unknown")
}

fn uncounted(message: &str, owners: &str) -> KillsAtStart {
    KillsAtStart {
        killed: PredictedKills {
            kills_text: message.to_owned(),
            owners_text: owners.to_owned(),
            ..PredictedKills::default()
        },
        costs: Some(message.to_owned()),
        spares: Some(String::new()),
        ..KillsAtStart::default()
    }
}
