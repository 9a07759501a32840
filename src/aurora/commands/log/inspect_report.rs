//! Collects the result of `log inspect`: for the JSON output, for the terminal, and for the exit code.

use std::path::Path;

use schemars::{JsonSchema, Schema, schema_for};
use serde::Serialize;

use super::{directory_info::read_directory_info, inspect::LevelDbArg};
use driver::exit::Exit;
use hosts::LocalDirectory;
use logs::{
    logscan::{HostLogSummary, judge_leadership, unusual_messages},
    replog::{
        ComparedReplica, DirectoryInfo, HistorySummary, LockStatus, LogFinding, NOT_A_LOG, Reading,
        ReplicaComparison, ReplicaGroup, ReplicaInspection, ReplicaSource, ReplicaSummary,
        VotingStatus, compare, inspect_as,
        verdict::{
            AnswerCheck, LogDecision, LogVerdict, ReplicaEvidence, TriageAnswers, ValueDigests,
            VerdictInput, VerdictReason, judge,
        },
    },
};

/// If the last writes of several directories differ by a time in this range, they are copies of running replicas, made
/// one after the other.
const SIMULTANEOUS_MS: i64 = 5_000;
const COPIED_WITHIN_MS: i64 = 15 * 60_000;

/// One directory: what a replica would find in it, Aurora's contents, and its surroundings.
#[derive(Serialize, JsonSchema)]
pub(super) struct InspectedDirectory {
    /// The contents.
    #[serde(flatten)]
    pub summary: ReplicaSummary,
    /// Owner, mode, free space, newest write, lock.
    pub surroundings: DirectoryInfo,
    /// True if the log is good, but its owner, its mode or its disk is wrong.
    #[serde(skip)]
    pub only_hindered: bool,
}

/// The assumptions of the verdict.
#[derive(Serialize, JsonSchema)]
pub(super) struct Assumptions {
    /// The quorum (`-native_log_quorum_size`).
    pub quorum: u32,
    /// Whether the quorum was given as an option. Otherwise it is the majority of the directories.
    pub quorum_given: bool,
    /// The version of LevelDB that opens the directories.
    pub leveldb: String,
    /// The scheduler's user. Without it, owners are not checked.
    pub user: Option<String>,
}

/// The verdict over several directories.
#[derive(Serialize, JsonSchema)]
pub(super) struct InspectVerdict {
    /// `healthy`, `reinitialize`, `survivor`, `one_replica`, `not_the_log` or `cannot_tell`.
    pub decision: String,
    /// The directory that the decision is about, for `survivor` and `one_replica`.
    pub directory: Option<String>,
    /// The decision in words.
    pub headline: String,
    /// The reasons: first the decisive one, then each directory.
    pub reasons: Vec<VerdictReason>,
    /// Missing information.
    pub missing: Vec<String>,
    /// The engineer's answers, compared with the evidence.
    pub answers: Vec<AnswerCheck>,
    /// Directories that must be backed up first.
    pub copy_first: Vec<String>,
}

/// The output of `log inspect --json`.
#[derive(Serialize, JsonSchema)]
pub(super) struct InspectReport {
    /// The directories, in the order in which they were named.
    pub directories: Vec<InspectedDirectory>,
    /// The comparison of several directories, position by position.
    pub comparison: Option<ReplicaComparison>,
    /// What can still be read, for each log that the directories have. The current one comes first. Empty if a
    /// directory cannot be read completely.
    pub histories: Vec<HistorySummary>,
    /// The recommendation, if several directories were named.
    pub verdict: Option<InspectVerdict>,
    /// The assumptions of the verdict.
    pub assumed: Assumptions,
    #[serde(skip)]
    decision: Option<LogDecision>,
    /// Whether an owner, a mode or a disk prevents a replica from working.
    #[serde(skip)]
    hindered: bool,
}

pub fn schema() -> Schema {
    schema_for!(InspectReport)
}

pub(super) struct InspectOptions<'a> {
    pub dirs: &'a [String],
    /// Pairs of equal directories, in the order of `dirs`.
    pub copies: &'a [(&'a str, &'a str)],
    pub quorum: Option<u32>,
    pub user: Option<&'a str>,
    pub library: LevelDbArg,
    pub answers: TriageAnswers,
    pub logs: &'a [HostLogSummary],
}

/// Reads every directory and judges them together.
pub(super) fn build_report(options: &InspectOptions<'_>) -> InspectReport {
    let mut inspected = Vec::new();
    for dir in options.dirs {
        let path = Path::new(dir);
        let inspection = inspect_as(&LocalDirectory::new(path), options.library.version());
        inspected.push((inspection, read_directory_info(path, options.user)));
    }
    let majority = u32::try_from(inspected.len() / 2 + 1).unwrap_or(u32::MAX);
    let quorum = options.quorum.unwrap_or(majority);
    let (comparison, evidence) = (inspected.len() > 1)
        .then(|| {
            (
                compare_directories(&inspected, quorum),
                verdict_input(&inspected, quorum, options),
            )
        })
        .unzip();
    let mut report = InspectReport {
        histories: read_histories(&inspected, options),
        hindered: inspected
            .iter()
            .flat_map(|(_, info)| &info.findings)
            .any(LogFinding::is_damage),
        directories: inspected
            .into_iter()
            .map(|(inspection, info)| merge_findings(inspection.summary, info))
            .collect(),
        comparison,
        verdict: None,
        decision: None,
        assumed: Assumptions {
            quorum,
            quorum_given: options.quorum.is_some(),
            leveldb: options.library.description().to_owned(),
            user: options.user.map(str::to_owned),
        },
    };
    if let Some(mut evidence) = evidence {
        evidence.histories = report.histories.clone();
        let verdict = judge_without_copies(&mut evidence, options.copies);
        report.add_verdict(verdict, evidence.unlisted_replicas());
    }
    report
}

fn read_histories(
    inspected: &[(ReplicaInspection, DirectoryInfo)],
    options: &InspectOptions<'_>,
) -> Vec<HistorySummary> {
    let dirs: Vec<_> = options
        .dirs
        .iter()
        .map(|dir| LocalDirectory::new(Path::new(dir)))
        .collect();
    let both = dirs.iter().zip(inspected);
    let replicas: Vec<_> = both
        .map(|(dir, (inspection, _))| (ReplicaSource::new(&inspection.path, dir), inspection))
        .collect();
    let reading = Reading::of_inspected(&replicas, options.quorum.map(|quorum| quorum as usize));
    reading.map_or_default(|reading| reading.summaries())
}

fn compare_directories(
    inspected: &[(ReplicaInspection, DirectoryInfo)],
    quorum: u32,
) -> ReplicaComparison {
    let all: Vec<ComparedReplica<'_>> = inspected
        .iter()
        .map(|(inspection, _)| ComparedReplica {
            name: &inspection.path,
            // A missing directory is known to be empty.
            inspection: inspection.mesos_view.certain.then_some(inspection),
        })
        .collect();
    compare(
        &all,
        ReplicaGroup {
            quorum: Some(quorum),
            auto_initialize: false,
        },
    )
}

/// Returns the verdict. A backup copy is not a second vote: if the verdict would give up a replica because the others
/// agree, the copies do not count, and the logs of their hosts are unknown. Holes are in the replica itself, so they need
/// no second vote.
fn judge_without_copies(evidence: &mut VerdictInput, copies: &[(&str, &str)]) -> LogVerdict {
    let verdict = judge(evidence);
    if let LogDecision::OneReplicaOnly { host, then } = &verdict.decision
        && then
            .iter()
            .chain([host])
            .all(|host| verdict.has_too_many_holes(host))
    {
        return verdict;
    }
    for (first, second) in copies {
        tell!(
            "firstlight: {first} and {second} are equal and count as one replica. If they are from different hosts, add --alike"
        );
    }
    if copies.is_empty() || !matches!(verdict.decision, LogDecision::OneReplicaOnly { .. }) {
        return verdict;
    }
    // With several originals, the first one is named.
    evidence.originals = copies
        .iter()
        .rev()
        .map(|(original, copy)| ((*copy).to_owned(), (*original).to_owned()))
        .collect();
    for replica in &mut evidence.replicas {
        if evidence.originals.contains_key(replica.host.as_str()) {
            (replica.summary, replica.digests) = (None, None);
        }
    }
    judge(evidence)
}

/// Returns whether these directories look like copies of running replicas, made one after the other.
fn are_from_different_times(directories: &[InspectedDirectory]) -> bool {
    let written = directories
        .iter()
        .filter_map(|dir| Some(dir.surroundings.newest_write.as_ref()?.1));
    let newest = written.clone().max();
    let spread = newest
        .zip(written.min())
        .map_or(0, |(newest, oldest)| newest - oldest);
    (SIMULTANEOUS_MS..=COPIED_WITHIN_MS).contains(&spread)
}

fn paths_where(
    directories: &[InspectedDirectory],
    predicate: fn(&InspectedDirectory) -> bool,
) -> Vec<&str> {
    let matching = directories.iter().filter(|dir| predicate(dir));
    matching.map(|dir| dir.summary.path.as_str()).collect()
}

/// Returns another headline for healthy logs if a replica cannot use its log, or if not everything could be read.
fn healthy_headline(directories: &[InspectedDirectory], is_unusable: bool) -> Option<String> {
    let unread = paths_where(directories, |dir| !dir.is_known());
    if is_unusable {
        Some("the log is healthy, but NOT EVERY REPLICA CAN USE IT: an owner, a mode or a disk is wrong".to_owned())
    } else if unread.is_empty() {
        None
    } else {
        Some(format!(
            "healthy, as far as it could be read. Unknown: {}",
            unread.join(", ")
        ))
    }
}

fn verdict_input(
    inspected: &[(ReplicaInspection, DirectoryInfo)],
    quorum: u32,
    options: &InspectOptions<'_>,
) -> VerdictInput {
    let replicas = inspected.iter().map(|(inspection, info)| ReplicaEvidence {
        host: inspection.summary.path.clone(),
        summary: Some(inspection.summary.clone()),
        digests: Some(ValueDigests::without_limit(inspection)),
        is_running: matches!(info.lock, LockStatus::Held { .. }),
    });
    let (leadership, leading) = judge_leadership(options.logs);
    VerdictInput {
        replicas: replicas.collect(),
        quorum,
        answers: options.answers,
        leadership,
        leadership_description: leading,
        messages: unusual_messages(options.logs),
        ..VerdictInput::default()
    }
}

/// Merges the findings in a directory and those around it into one list, worst first.
fn merge_findings(
    mut summary: ReplicaSummary,
    mut surroundings: DirectoryInfo,
) -> InspectedDirectory {
    let mut extra = std::mem::take(&mut surroundings.findings);
    let only_hindered = summary.first_damage().is_none() && extra.iter().any(LogFinding::is_damage);
    // Reports an unreadable directory only once.
    if summary.has_finding("directory-missing") || summary.has_finding("directory-unreadable") {
        extra.retain(|finding| finding.code != "directory-problem");
    }
    summary.findings.extend(extra);
    LogFinding::sort(&mut summary.findings);
    InspectedDirectory {
        summary,
        surroundings,
        only_hindered,
    }
}

impl InspectedDirectory {
    /// Returns whether nothing could be read.
    pub fn is_unreadable(&self) -> bool {
        self.summary.has_finding("directory-unreadable")
    }

    /// Returns whether the directory could be read, and is a log or empty.
    fn is_known(&self) -> bool {
        let packed = self.summary.has_finding("file-packed");
        self.summary.mesos_view.certain
            && !self.is_unreadable()
            && !packed
            && !self.summary.has_finding(NOT_A_LOG)
    }

    /// Returns whether the scheduler's user may not use it.
    pub fn has_wrong_owner(&self) -> bool {
        self.summary.has_finding("owner-directory") || self.summary.has_finding("owner-files")
    }

    /// Returns whether the replica votes, and nothing is or would be lost.
    pub fn is_healthy(&self) -> bool {
        self.summary.mesos_view.status == Some(VotingStatus::Voting)
            && self.summary.first_damage().is_none()
    }
}

impl InspectReport {
    /// Adds the verdict, with the doubts that only this command knows. `unnamed` replicas of the group were not given.
    fn add_verdict(&mut self, mut verdict: LogVerdict, unnamed: usize) {
        let mut headline = verdict.headline();
        match verdict.decision {
            LogDecision::Healthy => {
                headline = healthy_headline(&self.directories, self.hindered).unwrap_or(headline);
            }
            // Replicas that were not named may have the data that these lost.
            LogDecision::Reinitialize if unnamed > 0 => {
                verdict.decision = LogDecision::CannotTell;
                headline = format!(
                    "cannot tell: these replicas have lost the log, but {unnamed} more may have it. Name every replica, and do not initialize any"
                );
            }
            LogDecision::DoNotTouchSurvivor { .. } if unnamed > 0 => {
                headline = format!(
                    "name every replica before you rename any log, because {unnamed} more may have the same data. Of these: {headline}"
                );
            }
            LogDecision::DoNotTouchSurvivor { .. }
                if are_from_different_times(&self.directories) =>
            {
                headline = format!(
                    "if these are not copies from different times (the later one would have more): {headline}"
                );
            }
            _ => {}
        }
        // A mistyped path looks like a lost log.
        let missing_paths = paths_where(&self.directories, |dir| !dir.summary.exists).join(" or ");
        if !missing_paths.is_empty() {
            headline = format!("{missing_paths} does not exist. If this path is right: {headline}");
        }
        self.verdict = Some(InspectVerdict {
            decision: verdict.decision.as_str().to_owned(),
            directory: verdict.decision.host().map(str::to_owned),
            headline,
            reasons: verdict.reasons,
            missing: verdict.missing,
            answers: verdict.answers,
            copy_first: verdict.copy_first,
        });
        self.decision = Some(verdict.decision);
    }

    /// Returns whether the verdict is that no quorum has the log.
    pub fn lacks_quorum(&self) -> bool {
        matches!(
            self.decision,
            Some(LogDecision::Reinitialize | LogDecision::DoNotTouchSurvivor { .. })
        )
    }

    /// Returns the exit code.
    pub fn exit(&self) -> Exit {
        match (&self.decision, self.directories.as_slice()) {
            // The logs are good, but the user may not use them, or the disk is full.
            (Some(LogDecision::Healthy), _) if self.hindered => Exit::BadReplica,
            // Only the readable ones are healthy.
            (Some(LogDecision::Healthy), all) if !all.iter().all(InspectedDirectory::is_known) => {
                Exit::Unknown
            }
            (Some(LogDecision::Healthy), _) => Exit::Done,
            (Some(LogDecision::NotTheLog), _) => Exit::LogHealthy,
            (Some(LogDecision::Reinitialize), _) => Exit::Reinitialize,
            (Some(LogDecision::DoNotTouchSurvivor { .. }), _) => Exit::Survivor,
            (Some(LogDecision::OneReplicaOnly { .. }), _) => Exit::QuorumIntact,
            (Some(LogDecision::CannotTell), _) => Exit::Unknown,
            (None, [only]) if !(only.is_known() && only.summary.exists) => Exit::Unreadable,
            (None, [only]) if only.is_healthy() => Exit::Done,
            (None, _) => Exit::BadReplica,
        }
    }
}
