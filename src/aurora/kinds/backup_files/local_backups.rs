//! `local_backups`: lists the files of `--backup` next to the backups of the hosts.

use crate::{
    backup_files::backups::{output_entry, read_report, summary_line},
    frameworks::FrameworksOutputs,
    outputs::BackupList,
    site_release,
    tasks::impact,
};
use actions::prelude::*;
use aurora::snapshot::BACKUP_NAME_PREFIX;

fields! {
    /// Reads the files that `--backup` has named. It runs on your machine, and has the outputs of `backups`, whose register
    /// it can share. Each entry gets a `name` that a scheduler accepts.
    pub struct LocalBackups {
        /// Base URL of the Mesos master.
        pub master: Text,
        /// The register of `frameworks`.
        pub frameworks: Option<String> = default,
    }
}

impl Spec for LocalBackups {
    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        read_as::<FrameworksOutputs>(&self.frameworks)
    }

    fn outputs(&self) -> OutputType {
        OutputType::of::<BackupList>()
    }

    fn facts(&self) -> KindFacts<'_> {
        KindFacts {
            reads_local_backups: true,
            ..KindFacts::default()
        }
    }

    fn describe(&self) -> String {
        "read the files of --backup".to_owned()
    }
}

impl Probe for LocalBackups {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let (mut backups, mut lines) = (Vec::new(), Vec::new());
        for path in &context.env.inventory.local_backups {
            let report = read_report(&*context.host, path).await.map_err(|error| {
                format!("{error}. Put the file of --backup there, or skip this step")
            })?;
            let report = report
                .for_staging()
                .for_release(site_release(&context.env.inventory).as_deref());
            let mut entry = output_entry(context, &report, "");
            // The digest keeps it apart from a host's backup of the same minute, which may be damaged.
            let time = jiff::Timestamp::from_millisecond(report.timestamp_ms.unwrap_or(0))
                .unwrap_or_default();
            entry.name = format!(
                "{BACKUP_NAME_PREFIX}{}-{:.4}",
                time.strftime("%Y-%m-%d-%H-%M"),
                report.sha256.as_deref().unwrap_or_default()
            );
            backups.push(entry);
            lines.push(summary_line(&report));
        }
        backups.sort_by_key(|entry| entry.rank);
        let live = impact::fetch_live_side(context, self.master.as_str()).await;
        impact::add_to_backup_list(context, &live, &mut backups).await;
        Ok(Report::passes(lines.join("; ")).with_outputs(BackupList { backups }.into()))
    }
}
