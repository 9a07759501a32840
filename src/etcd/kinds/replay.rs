//! Replays the write-ahead log of a member that cannot start, on the base that `replay_plan` has chosen.

use crate::{
    SourceSurvey, disk,
    files::ReadDatabase,
    log_end::{LogEnds, bytes_argument},
    member_host::MemberHost,
    observe::{Depth, host_facts},
    ranking::{RestoreSource, SourceKind},
    replay_plan::{ReplayPlan, UnusedLog},
    survey::source,
};
use actions::prelude::*;
use etcd_formats::{
    database::Database,
    log_witness::Comparison,
    replay::{NoReplay, part_for, prove},
    wal::{LogPart, RaftFiles, WalReader},
    working_copy::{LogEnding, StartingPoint},
};

outputs! {
    pub(crate) struct Replayed {
        /// `None` if it has failed.
        name: Option<String>,
        path: Option<String>,
        problem: Option<String>,
        /// The SHA-256 of the base.
        made_from: Option<String>,
        /// Why a rescue is incomplete.
        doubts: Option<String>,
        /// The log has the last write of every key from this revision on.
        logged_since: Option<u64>,
    }
}

pub(crate) async fn read_log(host: &MemberHost<'_>) -> Result<RaftFiles, String> {
    let facts = host_facts(host, Depth::Quick).await?;
    disk::read_whole_log(host, &facts, WalReader::for_replay).await
}

impl SourceSurvey {
    /// Adds the result of [`run`], or the reason why the planned replay has none.
    pub(crate) async fn add_replayed(
        &mut self,
        context: &Context<'_>,
        register: &str,
        mut planned: Option<ReplayPlan>,
    ) -> Result<(), String> {
        for (host, replayed) in context.results::<Replayed>(register) {
            if context.is_excluded(host) {
                continue;
            }
            let plan = planned.take();
            if let Some(why) = replayed.problem {
                self.give_up_log(host.0.clone(), why);
            }
            let Some(name) = replayed.name else { continue };
            let host = MemberHost::named(context, host)?;
            if let Some(plan) =
                plan.filter(|plan| replayed.path != plan.own_to || plan.own_to.is_none())
            {
                self.forget_snapshot(&host, &plan.copy);
            }
            self.replayed_from = replayed.made_from;
            let path = replayed.path.unwrap_or_else(|| host.saved_path());
            let read = host
                .read_database(&path)
                .await
                .map_err(|error| format!("{path} {error}. Go back, and replay the log again"))?;
            self.forget_snapshot(&host, &path);
            self.unused_logs
                .retain(|log| !(log.is_rescued && log.host == host.name()));
            self.set_logged_since(host.name(), replayed.logged_since);
            let mut kind = SourceKind::Replay;
            if let Some(doubts) = replayed.doubts {
                kind = SourceKind::IncompleteRescue;
                self.unused_logs.retain(|log| log.host != host.name());
                self.unused_logs
                    .push(UnusedLog::rescued(host.name().to_owned(), doubts));
            }
            self.sources.push(RestoreSource {
                name,
                ..source(&host, path, kind, read)
            });
        }
        if let Some(plan) = planned {
            self.give_up_log(plan.host, "its replay was left out".to_owned());
        }
        Ok(())
    }

    fn give_up_log(&mut self, host: String, why: String) {
        self.unused_logs.retain(|log| log.host != host);
        self.unused_logs.push(UnusedLog::whole(host, why));
    }
}

/// The arguments ENDING, LOGS and START of `save-data.sh`.
pub(crate) fn log_arguments(
    log: LogPart<'_>,
    base: Option<&Database>,
    ends: &LogEnds,
) -> Result<[String; 3], NoReplay> {
    let start = base
        .map(|base| StartingPoint::of(base, log).ok_or(NoReplay::Gap))
        .transpose()?;
    let ending =
        LogEnding::new(log, start.as_ref(), ends.last_to_replay(log)).ok_or(NoReplay::Gap)?;
    Ok([
        bytes_argument(ending.offset, &ending.records),
        log.files.iter().map(|(_, file)| &file.name).joined(" "),
        start.map_or_default(|start| bytes_argument(start.file_name(), &start.file())),
    ])
}

/// Has etcd replay the log on a copy of `base`. The inner error is the reason why that has given nothing.
pub(crate) async fn on_copy(
    context: &Context<'_>,
    host: &MemberHost<'_>,
    base: &str,
    to: &str,
    [ending, logs, start]: &[String; 3],
) -> Result<Result<ReadDatabase, String>, ActionError> {
    let script = include_str!("scripts/save-data.sh");
    let printed = host
        .change(context, script, &[to, ending, "", base, logs, start])
        .await?;
    if let Some(why) = printed.get("without-log") {
        return Ok(Err(why.to_owned()));
    }
    let read = host.read_database(to).await;
    Ok(read.map_err(|error| format!("the result {error}")))
}

/// Proves the replay again, and has etcd do it. If either fails, the base alone can still be restored.
pub(crate) async fn run(
    context: &Context<'_>,
    host: &MemberHost<'_>,
    file: &str,
    name: &str,
    to: String,
    ends: &LogEnds,
) -> ActionResult {
    let done =
        |seen: String, outputs: Replayed| Ok(Report::passes(seen).with_outputs(outputs.into()));
    let without = |why: &str| {
        done(
            format!("the log of {} is not used: {why}", host.name()),
            Replayed {
                problem: Some(why.to_owned()),
                ..Replayed::default()
            },
        )
    };
    let mut base = None;
    if !file.is_empty() {
        match host.read_database(file).await {
            Ok(read) => base = Some(read.database),
            Err(error) => return failed(format!("{file} {error}")),
        }
    }
    let base = base.as_deref();
    let files = match read_log(host).await {
        Ok(files) => files,
        Err(why) => return without(&why),
    };
    let log = part_for(&files, base);
    let arguments = match prove(&files, base).and_then(|()| log_arguments(log, base, ends)) {
        Ok(arguments) => arguments,
        Err(why) => return without(&why.to_string()),
    };
    let read = match on_copy(context, host, file, &to, &arguments).await? {
        Ok(read) => read,
        Err(why) => return without(&why),
    };
    let (from, result) = (base.map_or(1, |base| base.revision), &*read.database);
    let mut compared = Comparison::default();
    if read.has_keys {
        compared = Comparison::of_replay(log, ends.last_to_replay(log), result);
    }
    if result.revision == from {
        without("its replay has added nothing")
    } else if base.is_some_and(|base| !base.leads_to(result)) {
        without("the result does not continue its base")
    } else if let Some(why) = compared.describe() {
        without(&format!("the result {why}"))
    } else {
        let outputs = Replayed {
            name: Some(name.to_owned()),
            path: Some(to),
            made_from: base.map(|base| base.sha256.clone()),
            logged_since: compared.since,
            ..Replayed::default()
        };
        done(
            format!("from revision {from} to {}", result.revision),
            outputs,
        )
    }
}
