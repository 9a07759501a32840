//! `log_path`: compares the inventory's directory of the replicated log with the one that the scheduler uses.
//!
//! No reader of start scripts is complete, so only the scheduler itself is evidence: its process, or its last logged start.

use std::time::Duration;

use tokio::time::timeout;

use crate::{
    LogLines, Replica,
    flags::running::{inode, startup_flags},
    log::earlier_outputs::replica_summary,
    outputs::ReplicaOutputs,
};
use actions::{
    kinds::{process::find_processes, service::signs::lock_file_path},
    prelude::*,
    program::sh,
};
use hosts::{DiscardOutput, Run};

const FLAG: &str = "native_log_file_path";
/// Longest wait for a scheduler that hangs.
const ANSWER_MAX: Duration = Duration::from_secs(5);
/// Prints the logs in and next to a directory, without the copies that Firstlight makes.
const NEARBY: &str = r#"[ ! -e "$(dirname "$1")" ] || find -H "$(dirname "$1")" -maxdepth 3 \( -name '*.aside-20??????-??????-*' -o -name '*.copy-20??????-??????-*' \) -prune -o -name CURRENT -exec dirname {} \;"#;

fields! {
    /// Checks that the scheduler has its replicated log in this directory. It fails if the running scheduler uses another
    /// one. A path that does not exist on the host is no evidence, because it may be a container's.
    pub struct LogPath {
        /// The directory.
        pub path: Text,
        /// The scheduler's service.
        pub service: Text,
        /// Its address, for a process whose command line cannot be read.
        pub url: Text,
        /// Its log file. With it, only a missing or empty directory is checked, and the last logged start is evidence, too.
        /// The output `hint` then names another place where the log may be.
        pub if_empty: Option<Text> = default,
        /// The register of `replica` from before the start. With it, the check passes only with proof that the scheduler
        /// uses the directory, and that it continues that log.
        pub continues: Option<String> = default,
    }
}

outputs! {
    pub struct LogPathOutputs {
        hint: Option<String>,
    }
}

impl Spec for LogPath {
    fn outputs(&self) -> OutputType {
        OutputType::of::<LogPathOutputs>()
    }

    fn describe(&self) -> String {
        let proof = text_if(
            self.continues.is_some(),
            ", and continues the log that was there at its start",
        );
        format!(
            "{} uses no other log than {}{proof}",
            self.service, self.path
        )
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        read_as::<ReplicaOutputs>(&self.continues)
    }

    fn visit_references<'a>(&'a self, visit: &mut dyn FnMut(&[&str], Reference<'a>)) {
        visit(&["service"], Reference::Service(&self.service));
    }
}

/// What the scheduler shows about the inventory's directory. The texts name both paths.
pub(crate) enum Evidence {
    Same,
    Other(String),
    /// It names a path that the host does not have.
    Unclear(String),
    None,
}

impl Evidence {
    pub async fn of_process(
        context: &Context<'_>,
        path: &Text,
        service: &Text,
        url: &Text,
    ) -> Result<Self, String> {
        let limit = ANSWER_MAX.min(context.time_left() / 2);
        let Ok(Ok((_, flags))) =
            timeout(limit, startup_flags(context, service, (None, Some(url)))).await
        else {
            return Ok(Self::None);
        };
        let Some(used) = flags.get(FLAG) else {
            return Ok(Self::None);
        };
        let found = Self::compare(context, path, used, "the running scheduler uses").await?;
        let (Self::Other(both) | Self::Unclear(both)) = &found else {
            return Ok(found);
        };
        // A relative path, or that of a container, means something only to its process.
        let base = if used.starts_with('/') {
            "root"
        } else {
            "cwd/"
        };
        let processes = find_processes(context, context.host_name, service).await;
        for process in processes.iter().flat_map(|found| &found.alive) {
            let inside = format!("/proc/{}/{base}{used}", process.pid);
            if let Ok(false) = is_empty(context, &inside).await {
                let is_same = inode(&*context.host, &inside).await?
                    == inode(&*context.host, path.as_str()).await?;
                return Ok(if is_same {
                    Self::Same
                } else {
                    Self::Other(both.clone())
                });
            }
        }
        Ok(found)
    }

    async fn of_last_start(
        context: &Context<'_>,
        path: &Text,
        log_file: &Text,
    ) -> Result<Self, String> {
        let search = LogLines {
            file: log_file.clone(),
            contains: Some(FLAG.into()),
            since: None,
            at_least: None,
            at_most: None,
            snapshot: None,
        };
        let found = Probe::check(&search, context).await?;
        let mut lines = found.details.iter().rev();
        let Some(used) = lines.find_map(|line| aurora::releases::traces::logged_value(line, FLAG))
        else {
            return Ok(Self::None);
        };
        let compared =
            Self::compare(context, path, used, "the scheduler's last start used").await?;
        if matches!(compared, Self::Same) {
            return Ok(compared);
        }
        Ok(match (compared, is_empty(context, used).await) {
            // The old directory is empty, so the log has moved, for example to a new disk.
            (Self::Other(_), Ok(true)) => Self::None,
            // A directory that cannot be read may have the log.
            (Self::Unclear(both), Err(_)) if used.starts_with('/') => Self::Other(both),
            (compared, _) => compared,
        })
    }

    async fn compare(
        context: &Context<'_>,
        path: &Text,
        used: &str,
        witness: &str,
    ) -> Result<Self, String> {
        if used.trim_end_matches('/') == path.0.trim_end_matches('/') {
            return Ok(Self::Same);
        }
        let both = format!("{witness} {used}, but log_dir is {path}");
        Ok(match inode(&*context.host, used).await {
            Ok(Some(theirs)) if used.starts_with('/') => {
                if inode(&*context.host, path.as_str()).await? == Some(theirs) {
                    Self::Same
                } else {
                    Self::Other(both)
                }
            }
            _ => Self::Unclear(both),
        })
    }
}

async fn is_empty(context: &Context<'_>, directory: &str) -> Result<bool, String> {
    if inode(&*context.host, directory).await?.is_none() {
        return Ok(true);
    }
    let entries = context
        .host
        .list(
            &format!("{directory}/."),
            actions::kinds::files::ENTRIES_MAX,
        )
        .await?;
    // A log has only files.
    Ok(entries
        .iter()
        .all(|entry| entry.stat.kind == hosts::PathKind::Directory))
}

/// The message for a scheduler that Firstlight has started with another directory.
pub(crate) fn wrong_start(both: &str) -> String {
    format!("{both}. Abort, correct log_dir in the inventory, and start again")
}

impl Probe for LogPath {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        if let Some(log_file) = &self.if_empty {
            return self.check_if_empty(context, log_file).await;
        }
        let evidence = match context
            .host
            .lock_holder(&lock_file_path(self.path.as_str()))
            .await
        {
            Ok(Some(_)) => Evidence::Same,
            _ => Evidence::of_process(context, &self.path, &self.service, &self.url).await?,
        };
        match (evidence, &self.continues) {
            (Evidence::Other(both), _) => Ok(Report::fails(wrong_start(&both))),
            (evidence, Some(register)) => self.check_continued(context, register, &evidence).await,
            (Evidence::Same, None) => Ok(Report::passes(format!("it uses {}", self.path))),
            (_, None) => Ok(Report::passes("no other directory was seen in use")),
        }
    }
}

impl LogPath {
    async fn check_if_empty(&self, context: &Context<'_>, log_file: &Text) -> CheckResult {
        let path = &self.path;
        // `replica` reports a directory that cannot be read.
        if is_empty(context, path.as_str()).await != Ok(true) {
            return Ok(Report::passes(format!("{path} was not found empty")));
        }
        let mut evidence = Evidence::of_process(context, path, &self.service, &self.url).await?;
        if let Evidence::None = evidence {
            evidence = Evidence::of_last_start(context, path, log_file).await?;
        }
        let hint = match evidence {
            Evidence::Other(both) => {
                return Ok(Report::fails(format!("{both}, which has no log. The log may be healthy: correct log_dir before any restore"))
                    .with_cause(Cause::WrongDirectory));
            }
            Evidence::Same => {
                return Ok(Report::passes(format!(
                    "{path} has no log, and it is the scheduler's directory"
                )));
            }
            Evidence::Unclear(both) => Some(both),
            Evidence::None => {
                let run = Run::new(
                    sh(NEARBY, &["sh", path.as_str()]),
                    context.time_left_capped(ANSWER_MAX),
                );
                let ran = context.exec(&run, &DiscardOutput).await?;
                let found = clean::lines(&ran.stdout, 1);
                if found.is_empty() && ran.end != hosts::ProgramEnd::Exited(0) {
                    let seen = format!(
                        "{path} has no log. It is unknown whether one is near it{}",
                        message_suffix(&ran)
                    );
                    return Ok(Report::passes(seen).with_outputs(LogPathOutputs::default().into()));
                }
                found
                    .first()
                    .map(|other| format!("log_dir has no log, but {other} may be one"))
            }
        };
        let seen = hint
            .clone()
            .unwrap_or_else(|| format!("{path} has no log, and no other directory was seen"));
        Ok(Report::passes(seen).with_outputs(LogPathOutputs { hint }.into()))
    }

    async fn check_continued(
        &self,
        context: &Context<'_>,
        register: &str,
        evidence: &Evidence,
    ) -> CheckResult {
        let path = &self.path;
        let before = replica_summary(context, register, context.host_name)
            .ok_or("the log was not read before the start")?;
        let read = Probe::check(&Replica::at(path.as_str()), context).await?;
        let now = ReplicaOutputs::read(&read.outputs)
            .summary
            .ok_or(read.seen)?;
        let id = before.content.held.framework_id;
        if now.mesos_view.end < before.mesos_view.end
            || id.is_some() && id != now.content.held.framework_id
        {
            return Ok(Report::fails(format!(
                "{path} no longer has the log from before the start. Does the start script delete or replace it?"
            )));
        }
        if now.mesos_view.end == before.mesos_view.end && !matches!(evidence, Evidence::Same) {
            return Ok(Report::fails(format!(
                "the scheduler has neither locked {path}, nor written to it. Is log_dir right?"
            )));
        }
        Ok(Report::passes(format!("it continues the log in {path}")))
    }
}
