//! `replica`: reads the directory of one replica without opening the database.
//!
//! The database lock is never taken: the kernel's list of locks shows who has it. If a directory cannot be read
//! completely, the result is unknown. Digests of the values are saved as evidence, for comparison by the
//! verdict.

use std::time::Duration;

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::progress::WithProgress;
use crate::{
    action::Probe,
    context::Context,
    remote_look::{self, FileProbe, FileReport},
};
use hosts::{FileKind, Host, Precondition, is_beside};
use logs::replog::{
    Severity, Status, Summary, inspect,
    verdict::{self, Values},
};
use runbook::{
    kind::{Change, Format, Spec},
    text::{Slot, Text},
};
use session::{Finding, Report};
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

/// Reads one replica of the log without changing it. Outputs `path`, `judgement`, `status`, `begin`, `end`, `holes`,
/// `findings`, `state` (identifies the files as they were read), `start_loses` (`yes` if a scheduler's start would
/// delete readable data), and the values for `verdict` and `quorum`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Replica {
    /// The directory.
    pub path: Text,
    /// The status that it must have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status: Option<ReplicaStatus>,
    /// True if the log must be empty.
    #[serde(default)]
    pub blank: bool,
    /// The first position that it must have, from `log_begin`; `none` for the start.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub begins: Option<Text>,
    /// True if no process may have it open.
    #[serde(default)]
    pub unlocked: bool,
    /// True if it must have no damage.
    #[serde(default)]
    pub sound: bool,
    /// The time (in milliseconds since 1970 UTC) that the newest complete snapshot in the log must have. It proves
    /// which backup was committed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snapshot: Option<Text>,
    /// The user that must own every file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<Text>,
    /// The `state` of an earlier check. The files must be the same, with the same sizes and times.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unchanged: Option<Text>,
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
    fn texts<'a>(&'a mut self, give: &mut dyn FnMut(Slot<'a>)) {
        give(Slot::Plain(&mut self.path));
        self.owner
            .iter_mut()
            .for_each(|text| give(Slot::Plain(text)));
        self.begins
            .iter_mut()
            .chain(&mut self.snapshot)
            .chain(&mut self.unchanged)
            .for_each(|text| give(Slot::Plain(text)));
    }

    fn change(&self) -> Option<Change> {
        None
    }

    fn outputs(&self) -> Option<&'static [&'static str]> {
        None
    }

    fn formats<'a>(&'a self, give: &mut dyn FnMut(&'a Text, Format<'a>)) {
        give(&self.path, Format::Path);
    }

    fn describe(&self) -> String {
        let status = self.status.map(|status| match status {
            ReplicaStatus::Empty => "status EMPTY".to_owned(),
            ReplicaStatus::Starting => "status STARTING".to_owned(),
            ReplicaStatus::Recovering => "status RECOVERING".to_owned(),
            ReplicaStatus::Voting => "status VOTING".to_owned(),
        });
        let wanted = [
            status,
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
        let wanted: Vec<String> = wanted.into_iter().flatten().collect();
        let wanted = if wanted.is_empty() {
            String::new()
        } else {
            format!(": {}", wanted.join(", "))
        };
        format!("read the replica in {}{wanted}", self.path)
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
    async fn look(&self, context: &Context<'_>) -> Result<Report, String> {
        Ok(remote_look::look(context, FileProbe::Replica(self.clone())).await)
    }

    fn preconditions(&self, _: &Context<'_>, _: &Report) -> Vec<Precondition> {
        Vec::new()
    }
}

/// Reads the directory on the host of the context. Without digests, because a check that waits for a result
/// repeats this often.
pub(crate) async fn look_here(
    context: &Context<'_>,
    replica: &Replica,
) -> Result<FileReport, String> {
    let FileReport { report, values } = compared_here(context, replica).await?;
    Ok(FileReport {
        report,
        values: values.filter(|_| asks_nothing(replica)),
    })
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
        let source = WithProgress::new(context.host.log_source(path), context.sink.clone());
        let read = tokio::task::spawn_blocking(move || {
            let inspection = inspect(&source);
            let values = Values::of(&inspection).map(|values| values.to_bytes());
            (inspection.summary, values)
        });
        let (summary, values) = read
            .await
            .map_err(|error| format!("could not read {path}: {error}"))?;
        // A starting replica replaces its files within a short time.
        if !summary.has("directory-changing") || context.time_left() < CHANGING_LEFT_MIN {
            break (listing, summary, values);
        }
        tokio::time::sleep(CHANGING_PAUSE).await;
    };
    summary.findings.truncate(FINDINGS);
    let holder = match context.host.lock_holder(&lock_of(path)).await {
        Ok(holder) => Ok(holder),
        Err(error) => Err(error.to_string()),
    };
    let mut worst = Finding::Holds;
    let mut lines = Vec::new();
    for (finding, line) in checks(replica, &summary, &holder, &listing) {
        worst = match (worst, finding) {
            (Finding::Fails, _) | (_, Finding::Fails) => Finding::Fails,
            (Finding::Unknown, _) | (_, Finding::Unknown) => Finding::Unknown,
            (Finding::Holds, Finding::Holds) => Finding::Holds,
        };
        lines.push(line);
    }
    let judgement = verdict::one_line(&summary);
    let mut words = judgement.clone();
    if !lines.is_empty() {
        words = format!("{words} ({})", lines.join("; "));
    }
    let details: Vec<String> = summary.findings.iter().map(detail).collect();
    let mut outputs = outputs(&summary, &judgement, holder.ok().flatten());
    let state = listing.map(|listing| listing.state).ok();
    if let Some(members) = outputs.as_object_mut() {
        let page = if details.is_empty() {
            vec!["no findings".to_owned()]
        } else {
            details.clone()
        };
        members.insert("page".to_owned(), json!(page));
        members.insert("state".to_owned(), json!(state));
        members.insert("path".to_owned(), json!(replica.path));
    }
    let report = Report::new(worst, words)
        .with_details(details)
        .with_outputs(outputs);
    Ok(FileReport { report, values })
}

/// Describes a finding with its file and positions.
fn detail(found: &logs::replog::Finding) -> String {
    let severity = match found.severity {
        Severity::Damage => "damage",
        Severity::Warning => "warning",
        Severity::Info => "info",
    };
    hosts::clean::line(format!("{severity} {}", found.in_words()))
}

fn asks_nothing(replica: &Replica) -> bool {
    let Replica {
        path: _,
        status,
        blank,
        begins,
        unlocked,
        sound,
        snapshot,
        owner,
        unchanged,
    } = replica;
    let texts = begins.is_none() && snapshot.is_none() && owner.is_none() && unchanged.is_none();
    status.is_none() && texts && !(*blank || *unlocked || *sound)
}

/// Returns which requirements are not met or cannot be checked.
fn checks(
    replica: &Replica,
    summary: &Summary,
    holder: &Result<Option<i32>, String>,
    listing: &Result<Listing, String>,
) -> Vec<(Finding, String)> {
    let view = &summary.mesos_view;
    let mut found = Vec::new();
    if !view.certain {
        found.push((Finding::Unknown, "not everything could be read".to_owned()));
    }
    if let Some(wanted) = replica.status {
        let wanted = match wanted {
            ReplicaStatus::Empty => Status::Empty,
            ReplicaStatus::Starting => Status::Starting,
            ReplicaStatus::Recovering => Status::Recovering,
            ReplicaStatus::Voting => Status::Voting,
        };
        // A replica without a directory creates an empty one.
        let status = if summary.exists {
            view.status
        } else {
            Some(Status::Empty)
        };
        if status != Some(wanted) {
            found.push((Finding::Fails, format!("its status must be {wanted}")));
        }
    }
    if replica.blank && view.written() > 0 {
        found.push((
            Finding::Fails,
            format!("it must be blank, but has {} entries", view.written()),
        ));
    }
    if let Some(wanted) = &replica.begins {
        found.extend(begins(wanted, summary));
    }
    if replica.unlocked {
        match holder {
            Ok(None) => {}
            Ok(Some(pid)) => found.push((Finding::Fails, format!("process {pid} has locked it"))),
            Err(why) => found.push((
                Finding::Unknown,
                format!("it is unknown whether it is locked: {why}"),
            )),
        }
    }
    if replica.sound && summary.worst() == Some(Severity::Damage) {
        found.push((Finding::Fails, "it is damaged".to_owned()));
    }
    if let Some(wanted) = &replica.snapshot {
        found.extend(snapshot(wanted, summary));
    }
    if let Some(wanted) = &replica.owner {
        match listing {
            Ok(Listing { owners, .. }) if owners.iter().all(|owner| owner == wanted.as_str()) => {}
            Ok(Listing { owners, .. }) => {
                found.push((
                    Finding::Fails,
                    format!("it belongs to {}, not {wanted}", owners.join(" and ")),
                ));
            }
            Err(why) => found.push((Finding::Unknown, why.clone())),
        }
    }
    if let Some(judged) = &replica.unchanged {
        match listing {
            Ok(Listing { state, .. }) if state == judged.as_str() => {}
            Ok(_) => {
                found.push((
                    Finding::Fails,
                    "its files have changed since they were checked: check them again ([ shows earlier steps, b goes \
                     back)"
                        .to_owned(),
                ));
            }
            Err(why) => found.push((Finding::Unknown, why.clone())),
        }
    }
    found
}

fn describe_start(position: Option<u64>) -> String {
    position.map_or_else(
        || "at the start".to_owned(),
        |at| format!("at position {at}"),
    )
}

fn begins(wanted: &Text, summary: &Summary) -> Option<(Finding, String)> {
    let begun = summary.mesos_view.begun_at;
    let wanted = match wanted.as_str().trim() {
        "none" => None,
        text => match text.parse() {
            Ok(position) => Some(position),
            Err(_) => {
                return Some((
                    Finding::Unknown,
                    format!("{text:?} is neither a position nor `none`"),
                ));
            }
        },
    };
    (begun != wanted).then(|| {
        (
            Finding::Fails,
            format!(
                "it begins {}, but must begin {}",
                describe_start(begun),
                describe_start(wanted)
            ),
        )
    })
}

fn snapshot(wanted: &Text, summary: &Summary) -> Option<(Finding, String)> {
    let newest = summary
        .content
        .snapshots
        .last()
        .and_then(|snapshot| snapshot.timestamp_ms);
    match (wanted.as_str().trim().parse::<i64>(), newest) {
        (Err(_), _) => Some((
            Finding::Unknown,
            format!("{:?} is not a time in milliseconds", wanted.as_str()),
        )),
        (Ok(wanted), Some(found)) if wanted == found => None,
        (Ok(wanted), Some(found)) => Some((
            Finding::Fails,
            format!("its newest snapshot is of {found}, not {wanted}"),
        )),
        (Ok(wanted), None) => Some((
            Finding::Fails,
            format!("it has no snapshot; it must have the one of {wanted}"),
        )),
    }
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
    if let Some(own) = host.stat(path).await? {
        owners.push(own.owner);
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
        .take(FINDINGS)
        .map(|found| found.message.as_str())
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
        "start_loses": if summary.start_loses() { "yes" } else { "no" },
        "snapshot": summary.content.snapshots.last().and_then(|snapshot| snapshot.timestamp_ms),
        "summary": summary,
    })
}
