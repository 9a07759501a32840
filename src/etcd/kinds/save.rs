//! Writes the data of a stopped member to a file, with the last writes of its log, and compares the two.

use crate::{
    disk,
    files::ReadDatabase,
    log_end::{self, LogEnds},
    member_host::{MemberHost, Printed},
    observe::{Depth, MemberFacts, host_facts},
    plan::Choice,
};
use actions::{
    kinds::{Process, files::MovedAside},
    prelude::*,
};
use etcd_formats::{
    database::{Database, ReadError},
    disagreement::Disagreement,
    log_witness::Comparison,
    member::MemberData,
    replay::part_for,
};

const SCRIPT: &str = include_str!("scripts/save-data.sh");
/// etcd keeps five files of its log, unless it is told to keep all.
const LOG_FILES_MAX: usize = 10_000;

outputs! {
    pub(crate) struct SavedData {
        revision: Option<Digits> as OrNone,
        found: String,
        path: Option<String>,
        kept: Option<Vec<String>>,
        replayed: bool,
        without_log: Option<String>,
        /// How it contradicts the log.
        differs: Option<String>,
        /// The log has the last write of every key from this revision on.
        logged_since: Option<u64>,
        /// True if it is read after the start.
        later: bool,
        apart: bool,
        old: Option<String> as OrNull,
        old_log: bool,
    }
}

impl SavedData {
    fn with_places(printed: &Printed) -> Self {
        Self {
            apart: printed.has("apart"),
            old: printed.get("old").map(str::to_owned),
            old_log: printed.has("old-log"),
            ..Self::default()
        }
    }
}

pub(crate) async fn run(
    context: &Context<'_>,
    host: &MemberHost<'_>,
    had: &str,
    to: Option<&Text>,
    logs: Option<&String>,
) -> ActionResult {
    let ends = LogEnds::recorded(context, logs);
    let commit = log_end::commit_argument(&ends, disk::read_log_end(host)).await?;
    let path = to.map_or_else(|| host.saved_path(), |to| to.0.clone());
    let arguments = [to.map_or("", Text::as_str), &commit, had];
    let printed = host.change(context, SCRIPT, &arguments).await;
    // Files vanish during the copy if somebody starts the member.
    if matches!(printed, Err(ActionError::Failed(_)))
        && let Ok(Report {
            seen,
            cause: Some(cause),
            ..
        }) = Probe::check(&Process::Absent("etcd".into()), context).await
    {
        return Err(
            ActionError::Failed(format!("the data changed while it was copied: {seen}"))
                .with_cause(cause),
        );
    }
    let printed = printed?;
    let read = read_result(host, &printed, &path).await;
    let (mut differs, mut logged_since) = (None, None);
    if let Some(Ok(ReadDatabase {
        database,
        has_keys: true,
    })) = &read
    {
        let ends = (!commit.is_empty()).then_some(&ends);
        let is_replayed = !printed.has("without-log");
        match compare(host, database, is_replayed, ends).await {
            Ok(found) => (differs, logged_since) = found,
            Err(why) if is_replayed => return failed(format!("its log cannot be read: {why}")),
            Err(_) => {}
        }
    }
    let (mut seen, mut saved) = describe(host, &printed, read, path, had == "yes")?;
    if let Some(why) = &differs {
        seen = format!("its database {why}");
        // The diagnosis has planned its rescue.
        if had == "damaged" {
            (saved.revision, saved.found) = (None, "unknown".to_owned());
        }
    }
    let outputs = SavedData {
        differs,
        logged_since,
        ..saved
    };
    Ok(Report::passes(seen).with_outputs(outputs.into()))
}

/// Returns the difference, and the revision from which the log has every key. `ends` has moved the log's commit mark.
async fn compare(
    host: &MemberHost<'_>,
    saved: &Database,
    is_replayed: bool,
    ends: Option<&LogEnds>,
) -> Result<(Option<String>, Option<u64>), String> {
    let files = disk::read_writes(host, &host_facts(host, Depth::Quick).await?).await?;
    let log = part_for(&files, Some(saved));
    let found = if is_replayed {
        let last = ends.map_or(log.committed(), |ends| ends.last_to_replay(log));
        Comparison::of_replay(log, last, saved)
    } else {
        Comparison::of(log, saved)
    };
    Ok((found.describe(), found.since))
}

async fn read_result(
    host: &MemberHost<'_>,
    printed: &Printed,
    path: &str,
) -> Option<Result<ReadDatabase, ReadError>> {
    printed.get("saved")?;
    Some(host.read_database(path).await)
}

fn describe(
    host: &MemberHost<'_>,
    printed: &Printed,
    read: Option<Result<ReadDatabase, ReadError>>,
    path: String,
    had_data: bool,
) -> Result<(String, SavedData), ActionError> {
    let without_revision = if matches!(read, Some(Err(_))) {
        "unknown"
    } else {
        "none"
    };
    let (revision, seen) = match read {
        Some(Ok(read)) if read.database.revision > 1 => {
            let warning = phrase(
                "the LAST WRITES may be missing, which are only in the write-ahead log (",
                printed.get("without-log"),
                "): ",
            );
            let keys = text_if(
                read.has_keys,
                format!(", {} keys", read.database.keys.len()),
            );
            (
                Some(read.database.revision),
                format!("{warning}revision {}{keys}", read.database.revision),
            )
        }
        Some(Ok(_)) => (None, "no keys that can be restored".to_owned()),
        Some(Err(error @ ReadError::Access(_))) => {
            return failed(format!("{path} {error}"));
        }
        Some(Err(error)) if had_data => {
            return failed(format!(
                "this member had data before it was stopped, but its database {error}"
            ));
        }
        Some(Err(error)) => (None, format!("its database {error}")),
        None if had_data => {
            return failed(format!(
                "{}: no data. But this member had data before it was stopped: is data_dir right?",
                host.var("data_dir")
            ));
        }
        None => (None, "no data".to_owned()),
    };
    let outputs = SavedData {
        revision: revision.map(Digits),
        path: Some(path),
        kept: printed.kept_paths(),
        found: revision.iter().joined_or("", without_revision),
        replayed: revision.is_some() && !printed.has("without-log"),
        without_log: printed.get("without-log").map(String::from),
        ..SavedData::with_places(printed)
    };
    Ok((seen, outputs))
}

/// The host whose data is enough to compare a chosen snapshot with. That may be this one.
pub(crate) fn best_host(
    context: &Context<'_>,
    logs: &str,
    chosen: &str,
    members: &str,
) -> Option<HostName> {
    Choice::recorded(context, chosen)?.snapshot?;
    let members = context.first_result::<MemberFacts>(members)?.facts;
    let has_data = |host: &HostName| {
        (members.get(host.as_str())).is_some_and(|one| one.data == MemberData::Yes)
    };
    if Disagreement::find(&members.values().cloned().collect::<Vec<_>>()).is_some() {
        return None;
    }
    log_end::covering_host(context, logs, has_data)
}

/// Only finds out what the later steps have to rename.
pub(crate) async fn leave_unsaved(host: &MemberHost<'_>, best: &HostName) -> ActionResult {
    let script = ". ./settings.sh\n. ./old-data.sh\n";
    let printed = host.ask(script, &[]).await.map_err(ActionError::Failed)?;
    let later = best.as_str() == host.name();
    let outputs = SavedData {
        found: "unread".to_owned(),
        later,
        ..SavedData::with_places(&printed)
    };
    let seen = if later {
        "it is read after the start, because you chose a snapshot".to_owned()
    } else {
        format!("not read, because {best} has every write of its log")
    };
    Ok(Report::passes(seen).with_outputs(outputs.into()))
}

/// Saves the data that has been renamed. The arguments name the registers of the earlier steps.
pub(crate) async fn run_on_renamed(
    context: &Context<'_>,
    host: &MemberHost<'_>,
    to: &str,
    [saved, logs, aside, log_aside]: [&String; 4],
) -> ActionResult {
    let moved = |register| {
        context
            .result_of::<MovedAside>(register, context.host_name)?
            .to
    };
    let saved = context.result_of::<SavedData>(saved, context.host_name);
    let Some((old, new)) = saved.and_then(|saved| saved.old).zip(moved(aside)) else {
        return failed("the place of the old data is unknown");
    };
    let renamed = |path: String| Some(format!("{new}{}", path.strip_prefix(&old)?));
    let member = renamed(host.var("data_dir") + "/member").unwrap_or_default();
    let log =
        (moved(log_aside).or(renamed(host.var("wal_dir")))).unwrap_or(format!("{member}/wal"));
    let reading = async {
        let files = context.host.list(&log, LOG_FILES_MAX).await?;
        let names = files.iter().filter(|file| file.stat.len > 0);
        let names: Vec<_> = names.map(|file| file.name.as_str()).collect();
        disk::read_end_in(host, &log, names).await
    };
    let commit = log_end::commit_argument(&LogEnds::recorded(context, Some(logs)), reading).await?;
    let arguments = [to, &commit, "yes", "", "", "", &member, &log];
    let printed = host.change(context, SCRIPT, &arguments).await?;
    let read = read_result(host, &printed, to).await;
    // Damaged old data is no reason to hold up the restore.
    let (seen, outputs) = describe(host, &printed, read, to.to_owned(), false)?;
    Ok(Report::passes(seen).with_outputs(outputs.into()))
}
