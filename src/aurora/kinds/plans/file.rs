//! A backup that Firstlight has made for a plan. It is saved with the session's evidence, so no host changes.

use super::costs::Costs;
use crate::backup_files::backups::{output_entry, read_report};
use crate::outputs::{BackupEntry, SavedLog};
use actions::prelude::*;
use aurora::replay::{self, ReplayReport};
use hosts::known_digests::sha256_of_bytes;
use session::shared_outputs::Amendment;
use text::table::{self, Column, ColumnKind, Table};

/// The journal keeps these lines; a saved file has all of them.
const LINES_MAX: usize = 200;
pub(super) const ADOPT_WARNING: &str = "Adopted tasks get the last known configuration. If the job was updated since, a task that \
                             restarts runs the old release until you deploy the job again.";

pub(super) struct PlanFile {
    pub bytes: Vec<u8>,
    pub report: ReplayReport,
    pub costs: Costs,
    /// What was asked for, but not done.
    pub problems: Vec<String>,
}

impl PlanFile {
    pub fn has_later_changes(&self) -> bool {
        !self.report.applied.is_empty()
            || self.report.snapshot.is_some()
            || self.report.is_other_history
    }

    pub fn pause_updates(&mut self) -> Result<(), String> {
        if std::mem::take(&mut self.costs.offer.updates).is_empty() {
            return Ok(());
        }
        self.bytes = replay::pause_updates(&self.bytes, &mut self.report).map_err(error_text)?;
        self.costs.offer.is_paused = true;
        Ok(())
    }

    fn is_plain(&self) -> bool {
        matches!(
            self.costs.offer.way,
            super::Way::Backup | super::Way::OtherBackup
        )
    }

    fn lines(&self) -> Vec<String> {
        let mut lines = self.report.describe();
        // Only the updates of a plain backup are changed.
        if self.is_plain() {
            lines = self
                .report
                .repairs
                .iter()
                .map(|text| ("change", text.clone()))
                .collect();
        }
        let lines = lines
            .into_iter()
            .map(|(label, text)| format!("{label}: {text}"));
        self.problems.iter().cloned().chain(lines).collect()
    }

    /// Returns the lines for the journal.
    pub fn page(&self) -> Vec<String> {
        let mut lines = self.lines();
        if let more @ 1.. = lines.len().saturating_sub(LINES_MAX) {
            lines.truncate(LINES_MAX);
            lines.push(format!(
                "and {more} more, in the file replay.txt of the session's evidence"
            ));
        }
        lines
    }

    /// Returns the table of the jobs that a person can adopt, in the saved format.
    pub fn adoptable_jobs(&self) -> Result<Option<Vec<u8>>, table::TableError> {
        let columns = vec![
            Column::groupable("key", "Job"),
            Column::with_kind("tasks", "Tasks", ColumnKind::Number),
            Column::groupable("configuration", "Configuration"),
        ];
        let mut jobs = Table::new("running tasks that no log knows", columns)?;
        for job in self.report.unknown_jobs.iter().filter(|job| job.can_adopt) {
            let name = &job.job;
            let doubt = if job.is_in_doubt {
                "in doubt: may be updated"
            } else {
                "no sign of an update"
            };
            jobs.push(
                name,
                [name.as_str(), &job.tasks.to_string(), doubt],
                [ADOPT_WARNING],
            )?;
        }
        let mut bytes = Vec::new();
        table::write(&jobs, &mut bytes)?;
        Ok((!jobs.is_empty()).then_some(bytes))
    }

    /// Saves the file, and returns its entry for the list of backups. `base` is the entry of its backup, and `plain` the costs of
    /// the newest one.
    pub async fn save(
        mut self,
        context: &Context<'_>,
        base: &BackupEntry,
        logs: &[SavedLog],
        details: &mut Vec<String>,
    ) -> Result<BackupEntry, String> {
        let mark = format!("{:.4}", sha256_of_bytes(&self.bytes));
        context
            .save_for_people(
                &format!("{mark}-replay.txt"),
                self.lines().join("\n"),
                details,
            )
            .await;
        let saved = context
            .save_as_output(
                &format!("{mark}-replayed-backup.bin"),
                std::mem::take(&mut self.bytes),
                details,
            )
            .await;
        let Some(EvidenceFile { path, .. }) = &saved else {
            return Err(format!(
                "the backup of the plan is not saved{}",
                phrase(": ", details.last(), "")
            ));
        };
        let checked = read_report(&*context.host, path)
            .await?
            .for_release(crate::site_release(&context.env.inventory).as_deref());
        if let Some(problem) = checked.problems.first() {
            return Err(format!(
                "the backup of the plan cannot be restored: {}",
                problem.message
            ));
        }
        let Costs { offer, impact } = &self.costs;
        Ok(BackupEntry {
            name: name_prefix(base, &mark)
                + if self.is_plain() {
                    "paused"
                } else {
                    "replayed"
                },
            replayed: Some(
                offer.what() + &text_if(offer.has_holes, " (other changes are unknown)"),
            ),
            plan: Some(offer.words(base.timestamp_ms)),
            made_from: base.sha256.clone(),

            amended: Some(Amendment {
                changes: self.page(),
                undone: offer
                    .undo
                    .iter()
                    .flat_map(|undo| undo.undone.clone())
                    .collect(),
                correction: offer
                    .undo
                    .as_ref()
                    .and_then(|undo| super::moments::correction(undo, path, logs)),
                deploy_again: offer.adopts.clone(),
                log_has_gap: offer.holes_from_ms.is_some(),
            }),
            impact: Some(impact.clone()),
            kills: offer.all_kills(),
            problems: self.problems,
            // Right after its backup.
            rank: base.rank.saturating_add(1),
            ..output_entry(context, &checked, "")
        })
    }
}

fn name_prefix(base: &BackupEntry, sha256: &str) -> String {
    format!("{}-{sha256:.4}-", base.name)
}

/// True if a listed backup is the file of a plan that began with `base`.
pub(super) fn is_made_from(entry: &BackupEntry, base: &BackupEntry) -> bool {
    let prefix = name_prefix(base, entry.sha256.as_deref().unwrap_or_default());
    entry.name.starts_with(&prefix)
}
