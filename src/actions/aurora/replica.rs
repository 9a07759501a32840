//! `replica`: reads the directory of one replica without opening the database.
//!
//! The database lock is never taken: the kernel's list of locks shows who has it. If a directory cannot be read
//! completely, the result is unknown. Digests of the values are saved as evidence, for comparison by the
//! verdict.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{log_begin::parse_begin, progress::read_replica};
use crate::{
    context::worse,
    prelude::*,
    remote_check::{self, FileProbe, FileReport},
};
use hosts::{FileKind, Host, is_beside};
use logs::replog::{
    Severity, Status, Summary, inspect,
    verdict::{self, Values},
};
use runbook::kind::Field;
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

impl Field for ReplicaStatus {}

impl From<ReplicaStatus> for Status {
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
    fn formats(&self) -> Vec<(&Text, Format<'_>)> {
        vec![(&self.path, Format::Path)]
    }

    fn describe(&self) -> String {
        let requirements = [
            self.status
                .map(|status| format!("status {}", Status::from(status))),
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

    fn unchanged_since(&self) -> Option<&Text> {
        self.unchanged.as_ref()
    }
}

/// Maximum number of findings in outputs; the worst come first and are enough for a verdict.
const FINDINGS: usize = 60;
/// Time to wait before a directory is read again because its files changed.
const CHANGING_PAUSE: Duration = Duration::from_secs(1);
/// Minimum remaining time for a second reading.
const CHANGING_LEFT_MIN: Duration = Duration::from_secs(20);
/// Maximum number of names in a replica's directory.
const NAMES_MAX: usize = 100_000;

#[async_trait]
impl Probe for Replica {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        Ok(remote_check::check(context, FileProbe::Replica(self.clone())).await)
    }
}

/// Reads the directory on the host of the context. If the check has requirements, the digests of the values are
/// dropped, because such a check is repeated often.
pub(crate) async fn check_here(
    context: &Context<'_>,
    replica: &Replica,
) -> Result<FileReport, String> {
    let mut read = compared_here(context, replica).await?;
    if *replica != Replica::at(replica.path.as_str()) {
        read.values = None;
    }
    Ok(read)
}

/// Reads the directory and also returns digests of the values.
pub(crate) async fn compared_here(
    context: &Context<'_>,
    replica: &Replica,
) -> Result<FileReport, String> {
    let path = replica.path.as_str();
    let (listing, mut summary, values) = loop {
        // The list is read first, so that later changes of the files are noticed.
        let listing = listing(&*context.host, path).await;
        let read = read_replica(context, path, |source| {
            let inspection = inspect(source);
            let values = Values::of(&inspection).map(|values| values.to_bytes());
            (inspection.summary, values)
        });
        let (summary, values) = read.await?;
        // A starting replica replaces its files within a short time.
        if !summary.has("directory-changing") || context.time_left() < CHANGING_LEFT_MIN {
            break (listing, summary, values);
        }
        tokio::time::sleep(CHANGING_PAUSE).await;
    };
    summary.findings.truncate(FINDINGS);
    let holder = context
        .host
        .lock_holder(&lock_of(path))
        .await
        .map_err(error_text);
    let (findings, lines): (Vec<_>, Vec<_>) = checks(replica, &summary, &holder, &listing)
        .into_iter()
        .unzip();
    let judgement = verdict::one_line(&summary);
    let message =
        judgement.clone() + &text_if(!lines.is_empty(), format!(" ({})", lines.join("; ")));
    let details: Vec<String> = summary.findings.iter().map(detail).collect();
    let mut outputs = outputs(&summary, &judgement, holder.clone().ok().flatten());
    if let Err(why) = holder {
        add_member(&mut outputs, "lock_unknown", why.into());
    }
    let page = if details.is_empty() {
        json!(["no findings"])
    } else {
        json!(details)
    };
    add_member(&mut outputs, "page", page);
    let state = listing.ok().map(|listing| listing.state);
    add_member(&mut outputs, "state", state.into());
    add_member(&mut outputs, "path", path.into());
    let report = Report::new(findings.into_iter().fold(Finding::Holds, worse), message)
        .with_details(details)
        .with_outputs(outputs);
    Ok(FileReport { report, values })
}

/// Describes a finding with its file and positions.
fn detail(finding: &logs::replog::Finding) -> String {
    let severity = match finding.severity {
        Severity::Damage => "damage",
        Severity::Warning => "warning",
        Severity::Info => "info",
    };
    clean::line(format!("{severity} {}", finding.in_words()))
}

/// Returns which requirements are not met or cannot be checked.
fn checks(
    replica: &Replica,
    summary: &Summary,
    holder: &Result<Option<i32>, String>,
    listing: &Result<Listing, String>,
) -> Vec<(Finding, String)> {
    let view = &summary.mesos_view;
    let mut problems = Vec::new();
    if !view.certain {
        problems.push((Finding::Unknown, "not everything could be read".to_owned()));
    }
    if let Some(expected) = replica.status.map(Status::from) {
        // A replica without a directory creates an empty one.
        let status = if summary.exists {
            view.status
        } else {
            Some(Status::Empty)
        };
        if status != Some(expected) {
            problems.push((Finding::Fails, format!("its status must be {expected}")));
        }
    }
    if replica.blank && view.written() > 0 {
        problems.push((
            Finding::Fails,
            format!("it must be blank, but has {} entries", view.written()),
        ));
    }
    if let Some(expected) = &replica.begins {
        problems.extend(begins(expected, summary));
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
    if replica.sound && summary.worst() == Some(Severity::Damage) {
        problems.push((Finding::Fails, "it is damaged".to_owned()));
    }
    if let Some(expected) = &replica.snapshot {
        problems.extend(snapshot(expected, summary));
    }
    if let Some(expected) = &replica.owner {
        match listing {
            Ok(Listing { owners, .. }) if owners.iter().all(|owner| owner == expected.as_str()) => {
            }
            Ok(Listing { owners, .. }) => {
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
            Ok(Listing { state, .. }) if state == judged.as_str() => {}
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

fn begins(expected: &Text, summary: &Summary) -> Option<(Finding, String)> {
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

fn snapshot(expected: &Text, summary: &Summary) -> Option<(Finding, String)> {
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

fn newest_snapshot_ms(summary: &Summary) -> Option<i64> {
    summary.content.snapshots.last()?.timestamp_ms
}

/// The facts from the directory listing.
struct Listing {
    /// Owners of the files.
    owners: Vec<String>,
    /// A digest of names, sizes and times of the log's files.
    state: String,
}

/// Files that do not belong to the log's content: any program that opens the database may write them.
const BESIDE_THE_LOG: [&str; 3] = ["LOG", "LOG.old", "LOCK"];

/// Returns the file that a process locks while it has the log open.
pub(crate) fn lock_of(path: &str) -> String {
    format!("{}/LOCK", path.trim_end_matches('/'))
}

/// Returns a digest of names, sizes and times of the log's files, as in the output `state`.
pub(super) async fn state(host: &dyn Host, path: &str) -> Result<String, String> {
    listing(host, path).await.map(|listing| listing.state)
}

async fn listing(host: &dyn Host, path: &str) -> Result<Listing, String> {
    let (mut owners, mut digest) = (Vec::new(), Sha256::new());
    if let Some(directory) = host.stat(path).await? {
        owners.push(directory.owner);
        // A log has no subdirectories, and files that were renamed within the directory do not belong to it.
        for entry in host
            .list(path, NAMES_MAX)
            .await?
            .into_iter()
            .filter(|entry| entry.stat.kind != FileKind::Directory && !is_beside(&entry.name))
        {
            if !BESIDE_THE_LOG.contains(&entry.name.as_str()) {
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
    Ok(Listing {
        owners,
        state: digest.hex(),
    })
}

fn outputs(summary: &Summary, judgement: &str, holder: Option<i32>) -> Value {
    let view = &summary.mesos_view;
    let messages: Vec<&str> = summary
        .findings
        .iter()
        .map(|finding| finding.message.as_str())
        .collect();
    json!({
        "judgement": judgement,
        "status": view.status.map_or_else(|| "UNKNOWN".to_owned(), |status| status.to_string()),
        "begin": view.begin,
        "end": view.end,
        "last": view.end.map_or_else(|| "none".to_owned(), |end| end.to_string()),
        "holes": view.holes,
        "findings": messages,
        "lock_holder": holder,
        "start_loses": yes_no(summary.start_loses()),
        "snapshot": newest_snapshot_ms(summary),
        "summary": summary,
    })
}
