//! `logs_unchanged`: notices that a stopped log has changed, while the session can still go back.

use crate::{
    log::{initialize_log::list_entries, replica::files_fingerprint},
    outputs::ReplicaOutputs,
};
use actions::{kinds::files::ENTRIES_MAX, prelude::*};

fields! {
    /// Compares the names, sizes and times of a log's files with an earlier `replica`. It reads no file, so a watch can
    /// use it. A log that is gone, or that this session has begun to rename, counts as unchanged.
    pub struct LogsUnchanged {
        /// The register of `replica`.
        pub since: String,
        /// The group whose logs are compared. Without it, only that of this host.
        pub among: Option<String> = default,
    }
}

impl Spec for LogsUnchanged {
    fn outputs(&self) -> OutputType {
        OutputType::NONE
    }

    fn describe(&self) -> String {
        format!(
            "the files of the log are as they were checked{}",
            phrase(", on all ", &self.among, "")
        )
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        read_as::<ReplicaOutputs>([&self.since])
    }

    fn visit_references<'a>(&'a self, visit: &mut dyn FnMut(&[&str], Reference<'a>)) {
        if let Some(group) = &self.among {
            visit(&["among"], Reference::Group(group));
        }
    }
}

impl Probe for LogsUnchanged {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        for (name, read) in context.results::<ReplicaOutputs>(&self.since) {
            let is_meant =
                !context.is_excluded(name) && (self.among.is_some() || name == context.host_name);
            let Some((path, state)) = read.path.zip(read.state).filter(|_| is_meant) else {
                continue;
            };
            let there = context.for_host(name, context.host_named(name)?);
            if files_fingerprint(&*there.host, &path).await? != state
                && !is_renamed(&there, &path).await?
            {
                return Ok(Report::fails(format!(
                    "the log on {name} has changed since it was checked: someone may have started its scheduler"
                )));
            }
        }
        Ok(Report::passes("no log has changed"))
    }
}

/// A rename begins with a manifest next to the directory, or inside a mount point.
async fn is_renamed(context: &Context<'_>, path: &str) -> Result<bool, String> {
    if list_entries(context, path).await?.is_empty() {
        return Ok(true);
    }
    let log = context.directory(path).await?;
    let prefix = log.aside_name(&format!("{}-a", context.session_name()));
    for dir in log.aside_places() {
        if context
            .host
            .list(dir, ENTRIES_MAX)
            .await?
            .iter()
            .any(|entry| entry.name.starts_with(&prefix))
        {
            return Ok(true);
        }
    }
    Ok(false)
}
