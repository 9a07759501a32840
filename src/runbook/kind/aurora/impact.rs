//! `impact`: predicts what a restore does to the running tasks.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::api::api;
use crate::{
    checker::Checker,
    kind::{Change, Format, Spec, Told},
    problem::DocPath,
    text::{Slot, Text},
};

/// Compares a backup, or its staged tasks, with the tasks that the Mesos master knows. It fails if Aurora could adopt
/// no running task, because the master no longer knows the backup's framework, or if more tasks would be killed than
/// you confirmed.
///
/// Outputs:
/// - `verdict`, `headline`, `warnings`, `framework_id`
/// - `kills`, `starts`, `kept`, `unknown`, `running`: numbers of tasks. `kills` are those of the first implicit
///   reconciliation
/// - `kills_text`: the tasks killed first, the tasks killed later, and the total
/// - `killed_jobs`: the jobs of these tasks, with `first`, `later` and `after` (`GONE` if the job itself is lost)
/// - `counts`: tasks by what happens to them
/// - `roles`, `jobs`, `owners`, `owners_text`: the most affected ones
/// - `gone`, `gone_text`: jobs that are newer than the backup. Someone has to create them again
/// - `goes_on`: updates and drains in the backup that continue and may kill more tasks
/// - `reverted`: other changes that are lost
/// - `evidence` (JSON), `table`, `tasks_csv`, `jobs_csv`, `text`: files with all details; `list` is the path of
///   `tasks_csv`
/// - `prediction`: the file for a later `outcome`
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Impact {
    /// The backup file on the row's host.
    pub backup: Text,
    /// The SHA-256 (hex) that it must have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sha256: Option<Text>,
    /// Base URL of the Mesos master.
    pub master: Text,
    /// Base URL of the scheduler on which the backup is staged. The staged tasks count then, not those in the file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub staged: Option<Text>,
    /// The cluster name that must be in that scheduler's answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster: Option<Text>,
    /// The number of killed tasks that was confirmed. The check fails if there would be more.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kills_at_most: Option<Text>,
}

impl Spec for Impact {
    fn texts<'a>(&'a mut self, give: &mut dyn FnMut(Slot<'a>)) {
        give(Slot::Plain(&mut self.backup));
        give(Slot::Plain(&mut self.master));
        let rest = [
            &mut self.sha256,
            &mut self.staged,
            &mut self.cluster,
            &mut self.kills_at_most,
        ];
        rest.into_iter()
            .flatten()
            .for_each(|text| give(Slot::Plain(text)));
    }

    fn change(&self) -> Option<Change> {
        None
    }

    fn outputs(&self) -> Option<&'static [&'static str]> {
        Some(&[
            "verdict",
            "kills",
            "kills_text",
            "goes_on",
            "gone",
            "gone_text",
            "starts",
            "kept",
            "unknown",
            "running",
            "counts",
            "roles",
            "jobs",
            "owners",
            "owners_text",
            "headline",
            "besides",
            "killed_jobs",
            "framework_id",
            "warnings",
            "reverted",
            "list",
            "evidence",
            "prediction",
            "table",
            "tasks_csv",
            "jobs_csv",
            "text",
        ])
    }

    fn formats<'a>(&'a self, give: &mut dyn FnMut(&'a Text, Format<'a>)) {
        give(&self.master, Format::MasterUrls);
    }

    fn describe(&self) -> String {
        let tasks = match &self.staged {
            Some(url) => format!(
                "the tasks staged at {} and everything else in {}",
                api(url),
                self.backup
            ),
            None => self.backup.to_string(),
        };
        let most = self
            .kills_at_most
            .as_ref()
            .map(|most| format!(", at most {most} killed"));
        format!(
            "compare {tasks} with GET {}/state{}",
            self.master,
            most.unwrap_or_default()
        )
    }

    fn check(&self, checker: &mut Checker<'_>, path: &DocPath) {
        checker.url(&self.master, &path.key("master"));
        if let Some(staged) = &self.staged {
            checker.url(staged, &path.key("staged"));
        }
    }

    fn needs_own_stops(&self) -> bool {
        true
    }

    fn told(&self) -> Option<Told> {
        Some(Told::LossPredicted)
    }
}
