//! `empty_log`: makes the start of a scheduler fail while its log is empty, if no service manager can block that start.

use crate::log::restored_log::{describe_foreign_state, read_log_summary};
use actions::{kinds::files::with_mode, prelude::*};
use hosts::{PathKind, parent_dir, without_final_slash};
use logs::replog::NOT_A_LOG;

use super::initialize_log::FILE_MODE;

const TITLE: &str = "Firstlight has put this file here, so that no scheduler starts.";
const FILE_BYTES_MAX: u64 = 64 * 1024;

fields! {
    /// A scheduler cannot open a log that is a plain file.
    pub enum EmptyLog {
        /// Rename the log, and put a plain file in its place. A log with a state, or one that cannot be read, is refused.
        Bar {
            /// The replica's directory.
            path: Text,
            /// Its new name.
            to: Text,
        },
        /// Undo `bar`. Anything else in the place of that file stays.
        Unbar {
            /// The replica's directory.
            path: Text,
            /// Its present name.
            from: Text,
        },
    }
}

impl Spec for EmptyLog {
    fn change(&self) -> Option<ChangeSpec> {
        let inverse = match self.clone() {
            Self::Bar { path, to } => Some(Self::Unbar { path, from: to }.into()),
            Self::Unbar { .. } => None,
        };
        Some(ChangeSpec {
            inverse,
            ..ChangeSpec::new("renames an empty log")
        })
    }

    fn outputs(&self) -> OutputType {
        OutputType::NONE
    }

    fn describe(&self) -> String {
        match self {
            Self::Bar { path, to } => {
                format!("rename the empty log {path} to {to}, and put a plain file in its place")
            }
            Self::Unbar { path, from } => {
                format!("remove the plain file {path}, and rename {from} back")
            }
        }
    }
}

impl ActionImpl for EmptyLog {
    async fn check(&self, _: &Context<'_>) -> CheckResult {
        not_a_check()
    }

    async fn act(&self, context: &Context<'_>) -> ActionResult {
        let (Self::Bar { path, to: kept } | Self::Unbar { path, from: kept }) = self;
        let path = without_final_slash(path.as_str());
        // An inventory may end the directory with a slash.
        let kept = kept.as_str().replacen(&format!("{path}/"), path, 1);
        match self {
            Self::Bar { .. } => bar(context, path, &kept).await,
            Self::Unbar { .. } => unbar(context, path, &kept).await,
        }
    }

    async fn predict(&self, _: &Context<'_>) -> Result<Option<ActionPrediction>, ActionError> {
        Ok(Some(feasible(format!("would {}", self.describe()))))
    }
}

pub(crate) async fn is_barred(context: &Context<'_>, path: &str) -> Result<bool, ActionError> {
    let stat = context.stat(path).await?;
    Ok(stat.is_some_and(|stat| stat.kind == PathKind::File)
        && (context.host.read_file(path, FILE_BYTES_MAX).await?).starts_with(TITLE.as_bytes()))
}

async fn bar(context: &Context<'_>, path: &str, kept: &str) -> ActionResult {
    let done = Report::passes(format!("{path} is a plain file now, so a start fails"));
    if is_barred(context, path).await? {
        return Ok(done);
    }
    let Some(above) = context.stat(parent_dir(path)).await? else {
        return refused(format!("{} does not exist", parent_dir(path)));
    };
    if context.stat(path).await?.is_some() {
        let log = (read_log_summary(context, path).await).map_err(ActionError::Refused)?;
        if let Some(state) = describe_foreign_state(&log) {
            return refused(format!("{path} stays as it is, because {state}"));
        }
        if log.content.held.tasks > 0 || log.files > 0 && log.has_finding(NOT_A_LOG) {
            return refused(format!("{path} stays as it is, because it is not empty"));
        }
        context.host.rename(path, kept).await?;
    }
    let text = format!(
        "{TITLE}\n\nThe replicated log is empty, so A START WOULD ORPHAN EVERY RUNNING TASK.\n\
         `firstlight resume` continues the recovery, and puts {kept} back here.\n\
         Only if nobody can resume it, remove this file by hand, and restore a backup before any start.\n"
    );
    let attributes = with_mode(above.attributes, FILE_MODE);
    let file = hosts::Replacement {
        old_content: None,
        new_content: text.as_bytes(),
        attributes: &attributes,
        backup_path: None,
    };
    context.host.replace(path, &file).await?;
    Ok(done)
}

async fn unbar(context: &Context<'_>, path: &str, kept: &str) -> ActionResult {
    if is_barred(context, path).await? {
        context.host.remove(path).await?;
    }
    if context.stat(kept).await?.is_none() {
        return Ok(Report::passes(format!(
            "nothing of Firstlight is in the way of {path}"
        )));
    }
    if context.stat(path).await?.is_some() {
        return Ok(Report::fails(format!(
            "someone has put something else at {path}, so the empty log stays at {kept}"
        )));
    }
    context.host.rename(kept, path).await?;
    Ok(Report::passes(format!("the empty log is back at {path}")))
}
