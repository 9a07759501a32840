//! `unknown_tasks`: predicts which tasks a scheduler kills if it starts with the current log.
//!
//! A host whose replica votes says which tasks the log contains, and the Mesos master says which run. If one of
//! them does not answer, the number of kills is reported as unknown.

use std::time::Duration;

use super::{
    earlier_outputs::{replica_path, replica_summary},
    flags::flags_in_file,
    frameworks::describe_left_orphaned,
    impact::{describe_owners, fetch_live_side, jobs_with_kills, killed_jobs_output, lost_jobs},
    kill_count::{KillCount, describe_unknowns},
    progress::read_replica,
    roster::required_var,
    sweep::delay_on_cluster,
};
use crate::remote_check::{self, FileProbe, FileReport};
use actions::prelude::*;
use aurora::impact::{BackupSide, FrameworkFate, LiveSide, RestoreImpact, assess};
use logs::replog::{TaskIndex, VotingStatus, inspect};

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
        /// The register of `frameworks`.
        pub frameworks: Option<String> = default,
    }
}

/// The names of the outputs. Their order depends on the result, so no struct can describe them.
pub(super) const OUTPUTS: [&str; 9] = [
    "orphans",
    "killed_jobs_omitted",
    "totals",
    "kills",
    "kills_text",
    "costs",
    "spares",
    "killed_jobs",
    "owners_text",
];

const WHEN_OUTPUT: &str = "when_text";

impl Spec for UnknownTasks {
    fn outputs(&self) -> Option<Vec<String>> {
        let names = OUTPUTS.into_iter().chain([WHEN_OUTPUT]);
        Some(names.map(str::to_owned).collect())
    }

    fn loss(&self, outputs: &Value, _: Option<&Value>) -> Option<runbook::kind::loss::Loss> {
        super::losses::at_start(outputs)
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

    fn needed_registers(&self) -> Vec<&str> {
        [&self.replicas]
            .into_iter()
            .chain(&self.frameworks)
            .map(String::as_str)
            .collect()
    }

    fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        checker.check_http_url(&self.master, &path.key("master"));
    }
}

impl Probe for UnknownTasks {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let mut report = match fetch_log_tasks(context, &self.replicas).await {
            Ok((framework, held)) => {
                let live = fetch_live_side(context, self.master.as_str()).await;
                let side = BackupSide::from_log(framework, &live, |id| held.status(id));
                impact_report(&side, &live)
            }
            Err(why) => unknown_kills_report(&why),
        };
        if let Some(var) = &self.flags_var {
            let when = match self.shortest_delay(context, var).await {
                Ok(Duration::ZERO) => {
                    "The first implicit reconciliation comes AS SOON AS a scheduler has registered."
                        .to_owned()
                }
                Ok(delay) => format!(
                    "The first implicit reconciliation comes {} after a scheduler has registered.",
                    time_text(delay)
                ),
                Err(why) => format!("It is unknown when Aurora kills unknown tasks: {why}."),
            };
            add_member(&mut report.outputs, WHEN_OUTPUT, clean::line(when).into());
        }
        Ok(report)
    }
}

impl UnknownTasks {
    /// Returns the delay of the first implicit reconciliation from the flags files. Any host may lead, so the
    /// shortest counts.
    async fn shortest_delay(&self, context: &Context<'_>, var: &str) -> Result<Duration, String> {
        let mut delays = Vec::new();
        for (name, _) in context.results(&self.replicas) {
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

/// Returns the framework id and the tasks of the log, from the readable voting replica with the highest
/// position.
async fn fetch_log_tasks(
    context: &Context<'_>,
    replicas: &str,
) -> Result<(Option<String>, TaskIndex), String> {
    let mut voting = Vec::new();
    for (host, _) in context.results(replicas) {
        let view = replica_summary(context, replicas, host)?.map(|summary| summary.mesos_view);
        if let (Some(view), Some(path)) = (view, replica_path(context, replicas, host.as_str())) {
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
        let result = remote_check::read(
            &context.for_host(name, host),
            FileProbe::HeldTasks {
                path: path.to_owned(),
            },
        )
        .await;
        if let Some(held) = result.values.as_deref().and_then(TaskIndex::from_bytes) {
            let framework = result
                .report
                .outputs
                .get("framework_id")
                .and_then(Value::as_str);
            return Ok((framework.map(str::to_owned), held));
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
    if !(inspection.mesos_view.certain && inspection.content.held.complete) {
        return Err(format!("{path} could not be read completely"));
    }
    let message = format!("{} tasks in {path}", inspection.content.held.tasks);
    let report = Report::passes(message)
        .with_outputs(json!({ "framework_id": inspection.content.held.framework_id }));
    Ok(FileReport {
        report,
        values: Some(inspection.tasks().to_bytes()),
    })
}

pub(super) fn impact_report(side: &BackupSide, live: &LiveSide) -> Report {
    let impact = &assess(side, live);
    let reason = match impact.framework.fate {
        _ if impact.stops.is_empty() => {
            return adopted_report(impact, live.orphans_with(side.framework_id.as_deref()));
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
        format!("{reason}. NO RUNNING TASK IS ADOPTED: {others} continue without a scheduler");
    uncounted_report(&message, "every owner")
}

/// Aurora keeps the framework of the log, and kills the tasks that it does not know.
fn adopted_report(impact: &RestoreImpact, orphans: u64) -> Report {
    let (kills, unknowns) = (KillCount::new(impact), describe_unknowns(impact));
    if kills == KillCount::Unknown {
        return unknown_kills_report(unknowns.trim_end_matches('.'));
    }
    let affected = jobs_with_kills(impact);
    let message = [
        impact.describe_kills() + ".",
        describe_left_orphaned(orphans),
        unknowns,
    ]
    .into_iter()
    .filter(|part| !part.is_empty())
    .joined(" ");
    let is_harmless = affected.is_empty() && orphans == 0;
    let message = message.trim_end_matches(['.', ' ']).to_owned();
    let spares = text_if(is_harmless, format!("{message}."));
    let (jobs, totals) = killed_jobs_output(&affected, &lost_jobs(impact));
    let mut outputs = json!({
        "kills": kills.to_output(), "orphans": orphans, "kills_text": message, "spares": spares,
        "killed_jobs_omitted": affected.len() - jobs.len(), "killed_jobs": jobs, "totals": totals,
        "owners_text": describe_owners(&affected),
    });
    if !is_harmless {
        add_member(&mut outputs, "costs", json!(message));
    }
    Report::passes(message).with_outputs(outputs)
}

pub(super) fn unknown_kills_report(why: &str) -> Report {
    let why = clean::line(why);
    let message = format!("It is UNKNOWN how many running tasks Aurora will kill: {why}");
    uncounted_report(&message, "unknown")
}

fn uncounted_report(message: &str, owners: &str) -> Report {
    let outputs = json!({
        "kills": "unknown", "kills_text": message, "costs": message, "spares": "", "killed_jobs": [], "owners_text": owners
    });
    Report::passes(message).with_outputs(outputs)
}
