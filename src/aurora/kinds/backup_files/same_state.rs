//! `same_state`: shows whether a training has left the cluster as it was.

use crate::outputs::{BackupList, PlansOutputs};
use crate::plans::{best_listed_backup, read_backup};
use actions::prelude::*;
use aurora::{
    impact::LiveSide,
    replay::{Differences, Wanted},
};
use text::words::count;

/// The sentence names this many differences; the details have all.
const NAMED_MAX: usize = 3;

fields! {
    /// Compares the jobs, tasks, quotas and cron jobs of the newest backup with those at the stop. It always passes,
    /// because users may have changed them since. Later changes of tasks by Aurora or a person do not count.
    ///
    /// Outputs `same`: `yes`, `no` or `unknown`, and the result in words as `text`.
    pub struct SameState {
        /// The register of `recovery_plans` with `save`.
        pub before: String,
        /// The register of `backups`, listed after the leader has written a new one.
        pub backups: String,
    }
}

outputs! {
    struct Outputs {
        same: Option<bool> as OrUnknown,
        text: String,
    }
}

impl Spec for SameState {
    fn outputs(&self) -> OutputType {
        OutputType::of::<Outputs>()
    }

    fn describe(&self) -> String {
        "compare jobs, tasks, quotas and cron jobs with those at the stop".to_owned()
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        [
            read_as::<PlansOutputs>([&self.before]),
            read_as::<BackupList>([&self.backups]),
        ]
        .concat()
    }
}

impl Probe for SameState {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let (same, text, differences) = match self.read(context).await {
            Err(why) => (
                None,
                format!("the state was NOT COMPARED with that before: {why}."),
                Vec::new(),
            ),
            Ok((after, found)) => {
                let gone = found.lost_tasks;
                let ended = found
                    .ended
                    .iter()
                    .map(|(author, tasks)| format!("{tasks} by {}", author.name()))
                    .joined(", ");
                let ended = text_if(!ended.is_empty(), format!(" (tasks ended since: {ended})"));
                let tasks = (gone > 0).then(|| format!("{} no longer active", count(gone, "task")));
                let all: Vec<_> = tasks
                    .into_iter()
                    .chain(found.setbacks.iter().map(ToString::to_string))
                    .collect();
                let more = all.len().saturating_sub(NAMED_MAX);
                let text = if all.is_empty() {
                    format!("as before the training: {}{ended}.", after.describe())
                } else {
                    format!(
                        "NOT as before the training: {}{}.",
                        all.iter().take(NAMED_MAX).joined(", "),
                        text_if(more > 0, format!(", and {more} more"))
                    )
                };
                (Some(all.is_empty()), text, all)
            }
        };
        Ok(Report::passes(&text)
            .with_details(differences)
            .with_outputs(Outputs { same, text }.into()))
    }
}

impl SameState {
    async fn read(&self, context: &Context<'_>) -> Result<(Wanted, Differences), String> {
        let saved = context
            .first_result(&self.before)
            .and_then(|plans: PlansOutputs| plans.state)
            .ok_or("the old log was not replayed")?;
        let before: Wanted = serde_json::from_slice(
            &context
                .read_evidence(Some(&saved))
                .await
                .map_err(error_text)?,
        )
        .map_err(error_text)?;
        let newest = best_listed_backup(
            context,
            &self.backups,
            &LiveSide::without_answers("not asked"),
        )
        .ok_or("no backup is usable")?;
        let bytes = read_backup(context, &newest).await?;
        let after = tokio::task::spawn_blocking(move || before.differences(&bytes))
            .await
            .map_err(error_text)?;
        after.map_err(error_text)
    }
}
