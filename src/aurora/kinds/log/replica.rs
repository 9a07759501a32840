//! `replica`: reads the directory of one replica without opening the database.
//!
//! The database lock is never taken: the kernel's list of locks shows who has it. If a directory cannot be read
//! completely, the result is unknown. Digests of the values are saved as evidence, for comparison by the
//! verdict.

use std::time::Duration;

use crate::{
    log::{log_begin::parse_begin, progress::read_replica},
    outputs::{FoundStatus, ReplicaOutputs},
    remote_check::{self, FileProbe, FileReport},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use actions::{context::worse_finding, kinds::service::signs::lock_file_path, prelude::*};
use hosts::{Host, PathKind, is_aside_or_lost_found};
use logs::replog::{
    FindingSeverity, ReplicaSummary, VotingStatus, inspect,
    verdict::{self, ValueDigests},
};
use runbook::kind::KindField;
use text::digest::Sha256;

/// A replica's status in its own log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
pub enum ReplicaStatus {
    /// Never initialized.
    Empty,
    /// In the first phase of an automatic initialization.
    Starting,
    /// Copying from the others.
    Recovering,
    /// Votes.
    Voting,
}

impl KindField for ReplicaStatus {}

impl From<ReplicaStatus> for VotingStatus {
    fn from(status: ReplicaStatus) -> Self {
        match status {
            ReplicaStatus::Empty => Self::Empty,
            ReplicaStatus::Starting => Self::Starting,
            ReplicaStatus::Recovering => Self::Recovering,
            ReplicaStatus::Voting => Self::Voting,
        }
    }
}

fields! {
    /// Reads one replica of the log without changing it. Outputs `path`, `judgement`, `status`, `begin`, `end`, `holes`,
    /// `findings`, `state` (identifies the files as they were read), `start_loses` (`yes` if a scheduler's start would
    /// delete readable data), and the values for `verdict` and `quorum`.
    pub struct Replica {
        /// The directory.
        pub path: Text,
        /// The status that it must have.
        pub status: Option<ReplicaStatus> = default,
        /// True if the log must be empty.
        #[serde(default)]
        pub blank: bool,
        /// The first position that it must have, from `log_begin`; `none` for the start.
        pub begins: Option<Text> = default,
        /// True if no process may have it open.
        #[serde(default)]
        pub unlocked: bool,
        /// True if it must have no damage.
        #[serde(default)]
        pub sound: bool,
        /// The time (in milliseconds since 1970 UTC) that the newest complete snapshot in the log must have. It proves
        /// which backup was committed.
        pub snapshot: Option<Text> = default,
        /// The user that must own every file.
        pub owner: Option<Text> = default,
        /// The `state` of an earlier check. The files must be the same, with the same sizes and times.
        pub unchanged: Option<Text> = default,
    }
}

impl Replica {
    /// Reads the replica in a directory and expects nothing of it.
    pub fn at(path: &str) -> Self {
        Self {
            path: Text::from(path),
            status: None,
            blank: false,
            begins: None,
            unlocked: false,
            sound: false,
            snapshot: None,
            owner: None,
            unchanged: None,
        }
    }
}

impl Spec for Replica {
    fn outputs(&self) -> OutputType {
        OutputType::lenient::<ReplicaOutputs>()
    }

    fn data_directory_var(&self) -> Option<&'static str> {
        Some("log_dir")
    }

    fn role(&self) -> Option<Role<'_>> {
        self.unlocked.then_some(Role::ExpectsUnlocked(&self.path))
    }

    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        vec![(&self.path, ValueFormat::Path)]
    }

    fn describe(&self) -> String {
        let requirements = [
            self.status
                .map(|status| format!("status {}", VotingStatus::from(status))),
            self.blank.then(|| "no actions".to_owned()),
            self.begins
                .as_ref()
                .filter(|at| at.as_str() != "none")
                .map(|at| format!("begins at {at}")),
            self.unlocked.then(|| "not locked".to_owned()),
            self.sound.then(|| "no damage".to_owned()),
            self.snapshot
                .as_ref()
                .map(|at| format!("newest snapshot of {at} ms")),
            self.owner.as_ref().map(|owner| format!("owned by {owner}")),
            self.unchanged
                .as_ref()
                .map(|_| "unchanged since it was judged".to_owned()),
        ];
        let requirements = requirements.iter().flatten().joined(", ");
        let colon = text_if(!requirements.is_empty(), ": ");
        format!("read the replica in {}{colon}{requirements}", self.path)
    }

    fn first_fields(&self) -> &'static [&'static str] {
        &["path", "owner"]
    }

    fn facts(&self) -> KindFacts<'_> {
        KindFacts {
            unchanged_since: self.unchanged.as_ref(),
            ..KindFacts::default()
        }
    }
}

/// Maximum number of findings in outputs; the worst come first and are enough for a verdict.
const FINDINGS_MAX: usize = 60;
/// Time to wait before a directory is read again because its files changed.
const REREAD_DELAY: Duration = Duration::from_secs(1);
/// Minimum remaining time for a second reading.
const REREAD_TIME_LEFT_MIN: Duration = Duration::from_secs(20);
/// Maximum number of names in a replica's directory.
const NAMES_MAX: usize = 100_000;

impl Probe for Replica {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        Ok(remote_check::check(context, FileProbe::Replica(self.clone())).await)
    }
}

/// Reads the directory on the host of the context. If the check has requirements, the digests of the values are
/// dropped, because such a check is repeated often.
pub(crate) async fn check_on_host(
    context: &Context<'_>,
    replica: &Replica,
) -> Result<FileReport, String> {
    let mut read = check_with_values_on_host(context, replica).await?;
    if *replica != Replica::at(replica.path.as_str()) {
        read.values = None;
    }
    Ok(read)
}

/// Reads the directory and also returns digests of the values.
pub(crate) async fn check_with_values_on_host(
    context: &Context<'_>,
    replica: &Replica,
) -> Result<FileReport, String> {
    let path = replica.path.as_str();
    let (listing, mut summary, values) = loop {
        // The list is read first, so that later changes of the files are noticed.
        let listing = summarize_directory(&*context.host, path).await;
        let read = read_replica(context, path, |source| {
            let inspection = inspect(source);
            let values = ValueDigests::from_inspection(&inspection).map(|values| values.to_bytes());
            (inspection.summary, values)
        });
        let (summary, values) = read.await?;
        // A starting replica replaces its files within a short time.
        if !summary.has_finding("directory-changing") || context.time_left() < REREAD_TIME_LEFT_MIN
        {
            break (listing, summary, values);
        }
        tokio::time::sleep(REREAD_DELAY).await;
    };
    summary.findings.truncate(FINDINGS_MAX);
    let holder = context
        .host
        .lock_holder(&lock_file_path(path))
        .await
        .map_err(error_text);
    let (findings, lines): (Vec<_>, Vec<_>) =
        unmet_requirements(replica, &summary, &holder, &listing)
            .into_iter()
            .unzip();
    let judgement = verdict::describe_replica(&summary);
    let message =
        judgement.clone() + &text_if(!lines.is_empty(), format!(" ({})", lines.join("; ")));
    let details: Vec<String> = summary.findings.iter().map(describe_finding).collect();
    let outputs = ReplicaOutputs {
        judgement,
        lock_holder: holder.clone().ok().flatten(),
        lock_unknown: holder.err(),
        page: if details.is_empty() {
            vec!["no findings".to_owned()]
        } else {
            details.clone()
        },
        state: listing.ok().map(|listing| listing.fingerprint),
        path: Some(path.to_owned()),
        ..build_outputs(summary)
    };
    let report = Report::new(
        findings.into_iter().fold(Finding::Holds, worse_finding),
        message,
    )
    .with_details(details)
    .with_outputs(outputs.into());
    Ok(FileReport { report, values })
}

/// Converts the outputs and the digests of a check for the verdict.
pub(crate) fn replica_evidence(
    host: &HostName,
    outputs: &Value,
    digests: Option<Vec<u8>>,
) -> verdict::ReplicaEvidence {
    let ReplicaOutputs {
        summary,
        lock_holder,
        ..
    } = Output::read(outputs);
    verdict::ReplicaEvidence {
        is_running: lock_holder.is_some(),
        digests: digests.and_then(|bytes| ValueDigests::from_bytes(&bytes).ok()),
        ..verdict::ReplicaEvidence::new(host.0.clone(), summary)
    }
}

/// Describes a finding with its file and positions.
fn describe_finding(finding: &logs::replog::LogFinding) -> String {
    let severity = match finding.severity {
        FindingSeverity::Damage => "damage",
        FindingSeverity::Warning => "warning",
        FindingSeverity::Info => "info",
    };
    format!("{severity} {}", finding.describe())
}

/// Returns which requirements are not met or cannot be checked.
fn unmet_requirements(
    replica: &Replica,
    summary: &ReplicaSummary,
    holder: &Result<Option<i32>, String>,
    listing: &Result<DirectorySummary, String>,
) -> Vec<(Finding, String)> {
    let view = &summary.mesos_view;
    let mut problems = Vec::new();
    if !view.certain {
        problems.push((Finding::Unknown, "not everything could be read".to_owned()));
    }
    if let Some(expected) = replica.status.map(VotingStatus::from) {
        // A replica without a directory creates an empty one.
        let status = if summary.exists {
            view.status
        } else {
            Some(VotingStatus::Empty)
        };
        if status != Some(expected) {
            problems.push((Finding::Fails, format!("its status must be {expected}")));
        }
    }
    if replica.blank && view.written_actions() > 0 {
        problems.push((
            Finding::Fails,
            format!(
                "it must be blank, but has {} entries",
                view.written_actions()
            ),
        ));
    }
    if let Some(expected) = &replica.begins {
        problems.extend(check_begin(expected, summary));
    }
    if replica.unlocked {
        match holder {
            Ok(None) => {}
            Ok(Some(pid)) => {
                problems.push((Finding::Fails, format!("process {pid} has locked it")));
            }
            Err(why) => problems.push((
                Finding::Unknown,
                format!("it is unknown whether it is locked: {why}"),
            )),
        }
    }
    if replica.sound && summary.worst_severity() == Some(FindingSeverity::Damage) {
        problems.push((Finding::Fails, "it is damaged".to_owned()));
    }
    if let Some(expected) = &replica.snapshot {
        problems.extend(check_snapshot(expected, summary));
    }
    if let Some(expected) = &replica.owner {
        match listing {
            Ok(DirectorySummary { owners, .. })
                if owners.iter().all(|owner| owner == expected.as_str()) => {}
            Ok(DirectorySummary { owners, .. }) => {
                problems.push((
                    Finding::Fails,
                    format!("it belongs to {}, not {expected}", owners.join(" and ")),
                ));
            }
            Err(why) => problems.push((Finding::Unknown, why.clone())),
        }
    }
    if let Some(judged) = &replica.unchanged {
        match listing {
            Ok(DirectorySummary {
                fingerprint: state, ..
            }) if state == judged.as_str() => {}
            Ok(_) => {
                problems.push((
                    Finding::Fails,
                    "its files have changed since they were checked: check them again ([ shows earlier steps, b goes \
                     back)"
                        .to_owned(),
                ));
            }
            Err(why) => problems.push((Finding::Unknown, why.clone())),
        }
    }
    problems
}

fn describe_start(position: Option<u64>) -> String {
    position.map_or_else(
        || "at the start".to_owned(),
        |at| format!("at position {at}"),
    )
}

fn check_begin(expected: &Text, summary: &ReplicaSummary) -> Option<(Finding, String)> {
    let begun = summary.mesos_view.begun_at;
    let expected = match parse_begin(expected) {
        Ok(expected) => expected,
        Err(why) => return Some((Finding::Unknown, why)),
    };
    (begun != expected).then(|| {
        (
            Finding::Fails,
            format!(
                "it begins {}, but must begin {}",
                describe_start(begun),
                describe_start(expected)
            ),
        )
    })
}

fn check_snapshot(expected: &Text, summary: &ReplicaSummary) -> Option<(Finding, String)> {
    let Ok(expected) = expected.0.trim().parse::<i64>() else {
        let why = format!("{:?} is not a time in milliseconds", expected.0);
        return Some((Finding::Unknown, why));
    };
    let why = match newest_snapshot_ms(summary) {
        Some(newest) if newest == expected => return None,
        Some(newest) => format!("its newest snapshot is of {newest}, not {expected}"),
        None => format!("it has no snapshot; it must have the one of {expected}"),
    };
    Some((Finding::Fails, why))
}

fn newest_snapshot_ms(summary: &ReplicaSummary) -> Option<i64> {
    summary.content.snapshots.last()?.timestamp_ms
}

/// The facts from the directory listing.
struct DirectorySummary {
    /// Owners of the files.
    owners: Vec<String>,
    /// A digest of names, sizes and times of the log's files.
    fingerprint: String,
}

/// Files that do not belong to the log's content: any program that opens the database may write them.
const NON_DATA_FILES: [&str; 3] = ["LOG", "LOG.old", "LOCK"];

/// Returns a digest of names, sizes and times of the log's files, as in the output `state`.
pub(crate) async fn files_fingerprint(host: &dyn Host, path: &str) -> Result<String, String> {
    summarize_directory(host, path)
        .await
        .map(|listing| listing.fingerprint)
}

async fn summarize_directory(host: &dyn Host, path: &str) -> Result<DirectorySummary, String> {
    let (mut owners, mut digest) = (Vec::new(), Sha256::new());
    if let Some(directory) = hosts::stat_target(host, path).await? {
        owners.push(directory.owner);
        // A log has no subdirectories, and files that were renamed within the directory do not belong to it.
        for entry in host
            .list(path, NAMES_MAX)
            .await?
            .into_iter()
            .filter(|entry| {
                entry.stat.kind != PathKind::Directory && !is_aside_or_lost_found(&entry.name)
            })
        {
            if !NON_DATA_FILES.contains(&entry.name.as_str()) {
                let line = format!(
                    "{}\0{}\0{}\0",
                    entry.name, entry.stat.len, entry.stat.modified_ms
                );
                digest.update(line.as_bytes());
            }
            owners.push(entry.stat.owner);
        }
    }
    owners.sort();
    owners.dedup();
    Ok(DirectorySummary {
        owners,
        fingerprint: digest.hex(),
    })
}

fn build_outputs(summary: ReplicaSummary) -> ReplicaOutputs {
    let view = &summary.mesos_view;
    ReplicaOutputs {
        status: match view.status {
            Some(VotingStatus::Voting) => FoundStatus::Voting,
            Some(VotingStatus::Recovering) => FoundStatus::Recovering,
            Some(VotingStatus::Starting) => FoundStatus::Starting,
            Some(VotingStatus::Empty) => FoundStatus::Empty,
            None => FoundStatus::Unknown,
        },
        begin: view.begin,
        end: view.end,
        last: view.end.map(Digits),
        holes: view.holes,
        findings: summary
            .findings
            .iter()
            .map(|finding| finding.message.clone())
            .collect(),
        start_loses: Some(summary.start_loses_data()),
        snapshot: newest_snapshot_ms(&summary),
        summary: Some(summary),
        ..ReplicaOutputs::default()
    }
}
