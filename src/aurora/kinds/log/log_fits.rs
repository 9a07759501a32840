//! `log_fits`: checks whether a scheduler may start with this replica together with the others.
//!
//! This runs right before a start. If no replica's files have changed since the verdict, the verdict still
//! counts. Otherwise, for example if a scheduler is started a second time, all replicas are read again: this
//! one while it is stopped, the others even if they run.

use std::sync::Arc;

use crate::{
    Replica,
    frameworks::FrameworksOutputs,
    leaders::roster::{rendered_var, required_var},
    log::{
        replica,
        verdict::{known_lost_positions, parse_quorum, running_task_count},
    },
    outputs::{MasterOutputs, ReplicaOutputs, VerdictOutputs},
    remote_check::{self, FileProbe},
};
use futures_util::future::join_all;

use actions::{declare::visit_group_references, kinds::process::find_returned_host, prelude::*};
use hosts::Host;
use logs::replog::verdict::{self, TriageAnswer, TriageAnswers, VerdictInput};
use runbook::{
    kind::{Fields as _, KindField},
    text::TextSlot,
};

fields! {
    /// Checks whether a scheduler can be started with this host's replica. It passes if no replica of the group has changed
    /// since it was judged. If they have changed, it reads them again, and passes if a quorum has one state, and neither
    /// this replica nor one in use has another state that could replace it.
    pub struct LogFits {
        /// The service that will be started. The check fails if it runs on an excluded host.
        pub service: Text,
        /// The group of hosts with a replica each.
        pub among: String,
        /// The variable with the directory of a host's replica.
        pub path_var: String,
        /// The quorum size.
        pub quorum: Text,
        /// The register with each host's `replica` outputs that were judged.
        pub judged: String,
        /// The register with the outputs of `master`. An empty log does not count as good while tasks are running.
        pub running: Option<String> = default,
        /// As for `verdict`: entries that were already lost before the log was recovered do not count against it.
        pub brought_back: Option<String> = default,
        /// The register of `frameworks`.
        pub frameworks: Option<String> = default,
    }
}

impl Spec for LogFits {
    fn outputs(&self) -> OutputType {
        OutputType::NONE
    }

    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        vec![(&self.quorum, ValueFormat::Quorum(Some(&self.among)))]
    }

    fn describe(&self) -> String {
        format!(
            "its log did not change since it was judged, or matches a quorum of {} of the {}",
            self.quorum, self.among
        )
    }

    fn visit_references<'a>(&'a self, give: &mut dyn FnMut(&[&str], Reference<'a>)) {
        give(&["service"], Reference::Service(&self.service));
        visit_group_references(&self.among, ("path_var", &self.path_var), give);
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        [
            read_as::<ReplicaOutputs>([&self.judged]),
            read_as::<FrameworksOutputs>(&self.frameworks),
            read_as::<MasterOutputs>(&self.running),
            read_as::<VerdictOutputs>(&self.brought_back),
        ]
        .concat()
    }

    fn facts(&self) -> KindFacts<'_> {
        KindFacts {
            guards_only_starts: true,
            ..KindFacts::default()
        }
    }
}

/// The operator's answers are not used: only the files count.
const NOT_ASKED: TriageAnswers = TriageAnswers {
    failing_over: TriageAnswer::No,
    unusual_messages: TriageAnswer::No,
    log_corrupt: TriageAnswer::No,
};
/// Share of the time that may be used for reading; the rest is for the comparison.
const READ_TIME_SHARE: f64 = 0.8;

impl Probe for LogFits {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        if let Some(report) = find_returned_host(context, &self.service, &self.among).await {
            return Ok(report);
        }
        let path = required_var(context.env, context.host_name, &self.path_var)?;
        if let Some(pid) = context
            .host
            .lock_holder(&actions::kinds::service::signs::lock_file_path(&path))
            .await?
        {
            return Ok(Report::fails(format!(
                "process {pid} already uses this log, and nobody has checked it while it was stopped"
            )));
        }
        self.compare(context).await
    }
}

impl KindField for LogFits {
    fn visit_texts<'a>(&'a mut self, visit: &mut dyn FnMut(TextSlot<'a>)) {
        for (_, field) in self.fields() {
            field.visit_texts(visit);
        }
    }
}

impl LogFits {
    /// The same check for a replica whose scheduler runs.
    pub(crate) async fn check_in_use(&self, context: &Context<'_>) -> CheckResult {
        match find_returned_host(context, &self.service, &self.among).await {
            Some(report) => Ok(report),
            None => self.compare(context).await,
        }
    }

    async fn compare(&self, context: &Context<'_>) -> CheckResult {
        let quorum = parse_quorum(&self.quorum)?;
        let hosts = context.hosts_of(&self.among);
        let unchanged = join_all(
            hosts
                .iter()
                .map(|host| is_unchanged_since_verdict(self, context, host)),
        )
        .await;
        if unchanged.iter().all(|same| *same) {
            return Ok(Report::passes(
                "every log is unchanged since it was checked",
            ));
        }
        let replicas = join_all(
            hosts
                .iter()
                .map(|host| read_host_replica(context, host, &self.path_var)),
        )
        .await;
        let evidence = VerdictInput {
            replicas,
            quorum,
            answers: NOT_ASKED,
            excluded: context.excluded_hosts(),
            known_frameworks: crate::tasks::frameworks::ClusterFrameworks::recorded(context)
                .known_ids(),
            running_tasks: running_task_count(context, self.running.as_deref()),
            accepted_losses: known_lost_positions(context, self.brought_back.as_deref()),
            ..VerdictInput::default()
        };
        let judged = verdict::judge(&evidence);
        let reason = judged
            .reasons
            .first()
            .map_or("no reason was found", |reason| reason.text.as_str());
        let own = context.host_name.as_str();
        if let Some(host) = judged.conflicting_hosts().into_iter().find(|host| {
            *host == own
                || evidence
                    .replicas
                    .iter()
                    .any(|replica| replica.is_running && replica.host == *host)
        }) {
            let why = format!("the log on {host} could undo what the others have: {reason}");
            return Ok(refuse_start(&why));
        }
        if let Some(why) = unresolved_conflict(&evidence, own) {
            return Ok(refuse_start(&why));
        }
        let is_unchanged = hosts
            .iter()
            .zip(&unchanged)
            .any(|(host, same)| host == context.host_name && *same);
        Ok(if is_unchanged {
            Report::passes(
                "its log is unchanged since it was checked, and no running scheduler contradicts it",
            )
        } else if judged.allows_start() {
            Report::passes(format!("its log matches the quorum: {reason}"))
        } else {
            refuse_start(&format!(
                "its log has changed since it was checked, and {reason}"
            ))
        })
    }
}

/// Returns whether these two logs alone show different states.
fn have_different_states(own: &verdict::ReplicaEvidence, other: &verdict::ReplicaEvidence) -> bool {
    // The running replica counts with its current content.
    let other = verdict::ReplicaEvidence {
        is_running: false,
        ..other.clone()
    };
    let both = VerdictInput {
        replicas: vec![own.clone(), other],
        quorum: 1,
        answers: NOT_ASKED,
        ..VerdictInput::default()
    };
    verdict::judge(&both).has_conflicting_states()
}

/// Returns the reason if a running scheduler has a different state and the replica that would show which state
/// is right cannot be read. A new scheduler could take over the wrong state or spread its own.
fn unresolved_conflict(evidence: &VerdictInput, own: &str) -> Option<String> {
    let unread = evidence
        .replicas
        .iter()
        .find(|replica| replica.summary.is_none())?;
    let own = evidence
        .replicas
        .iter()
        .find(|replica| replica.host == own)?;
    let other = evidence
        .replicas
        .iter()
        .filter(|replica| replica.is_running && replica.host != own.host)
        .find(|other| have_different_states(own, other))?;
    Some(format!(
        "the scheduler on {} runs with another state, and the log on {}, which would show which state is right, \
         cannot be read",
        other.host, unread.host
    ))
}

/// Refuses the start, and tells the engineer how to check all logs again.
fn refuse_start(why: &str) -> Report {
    Report::fails(format!(
        "{why}. Nothing is started: go back (b) to the step that stops every scheduler. From there, all logs are \
         checked again"
    ))
}

/// Returns a host and the directory of its replica.
pub(crate) fn locate_replica(
    context: &Context<'_>,
    name: &HostName,
    path_var: &str,
) -> Option<(Arc<dyn Host>, String)> {
    Some((
        context.env.hosts.get(name)?,
        rendered_var(context.env, name, path_var)?,
    ))
}

/// Returns whether the files of a host's log have not changed since the verdict.
async fn is_unchanged_since_verdict(
    check: &LogFits,
    context: &Context<'_>,
    name: &HostName,
) -> bool {
    let judged = context
        .result_of::<ReplicaOutputs>(&check.judged, name)
        .and_then(|read| read.state);
    let Some((judged, (host, path))) = judged.zip(locate_replica(context, name, &check.path_var))
    else {
        return false;
    };
    replica::files_fingerprint(&*host, &path)
        .await
        .is_ok_and(|state| state == judged)
}

/// Reads a replica; the result is unknown if there is not enough time.
pub(crate) async fn read_host_replica(
    context: &Context<'_>,
    name: &HostName,
    path_var: &str,
) -> verdict::ReplicaEvidence {
    let Some((host, path)) = locate_replica(context, name, path_var) else {
        return verdict::ReplicaEvidence::new(name.0.clone(), None);
    };
    let mut remote = context.for_host(name, host);
    remote.sink = actions::Sink::none();
    remote.deadline = tokio::time::Instant::now() + context.time_left().mul_f64(READ_TIME_SHARE);
    let result = remote_check::read(&remote, FileProbe::Replica(Replica::at(&path))).await;
    replica::replica_evidence(name, &result.report.outputs, result.values)
}
