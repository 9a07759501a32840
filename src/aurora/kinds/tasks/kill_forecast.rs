//! `kill_forecast`: counts before the stop as `impact` will count before the commit.

use crate::{
    backup_files::backup_cache::{self, Proof},
    frameworks::FrameworksOutputs,
    inventory_values::MASTER_URLS,
    outputs::BackupList,
    plans::{best_listed_backup, listed_backups},
    tasks::{impact::fetch_live_side, kill_count::KillCount},
};
use actions::prelude::*;
use aurora::{
    impact::{FrameworkFate, MasterAnswer, RestoreImpact, TaskFate, assess},
    snapshot::StoreName,
};
use session::shared_outputs::Counted;

fields! {
    /// Compares a backup with the tasks that run now. It is meant for `count` in `planned`. Outputs `forms`: how the `total`
    /// of a later `impact` can begin. If it knows the restored file, it also outputs that `total`.
    pub struct KillForecast {
        /// The register of `backups`.
        pub backups: String,
        /// Base URL of the Mesos master.
        pub master: Text,
        /// The path or name of the listed backup that is restored as it is; empty for the newest usable one. With any other
        /// value, or without this key, the restored file can have other tasks.
        pub backup: Option<Text> = default,
        /// The register of `frameworks`.
        pub frameworks: Option<String> = default,
    }
}

impl Spec for KillForecast {
    fn outputs(&self) -> OutputType {
        OutputType::of::<Counted>()
    }

    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        vec![(&self.master, MASTER_URLS)]
    }

    fn describe(&self) -> String {
        format!("compare a backup with GET {}/state", self.master)
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        [
            read_as::<BackupList>([&self.backups]),
            read_as::<FrameworksOutputs>(&self.frameworks),
        ]
        .concat()
    }
}

impl Probe for KillForecast {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let live = fetch_live_side(context, self.master.as_str()).await;
        if let MasterAnswer::NoAnswer(why) = &live.master {
            let seen = format!("the Mesos master does not answer: {why}");
            return Ok(Report::passes(seen).with_outputs(counted(KillCount::Unknown, 0).into()));
        }
        let name = self.backup.as_ref().map(Text::as_str);
        let named = listed_backups(context, &self.backups)
            .into_iter()
            .find(|entry| name.is_some_and(|name| name == entry.path || name == entry.name));
        let is_restored = named.is_some() || name == Some("");
        let entry = named
            .or_else(|| best_listed_backup(context, &self.backups, &live))
            .ok_or("no backup is usable")?;
        let on_host = context.for_host(&entry.host, context.host_named(&entry.host)?);
        let sha256 = entry.sha256.as_deref();
        let side = backup_cache::side(&on_host, &entry.path, sha256, Proof::Version).await?;
        // A scheduler that stages the file can list the tasks that it has as SQL statements.
        let has_final_tasks = is_restored && !side.unknown.has(StoreName::Tasks);
        let compared = tokio::task::spawn_blocking(move || assess(&side, &live)).await;
        let impact = compared.map_err(|error| format!("could not compare: {error}"))?;
        let outputs = if has_final_tasks {
            let later = impact.counts.get(TaskFate::PendingRuns);
            counted(KillCount::new(&impact), later)
        } else {
            counted_for_any_file(&impact)
        };
        let seen = match impact.unknowns.first() {
            Some(note) => note.message.clone(),
            None => "the Mesos master lists every running task".to_owned(),
        };
        Ok(Report::passes(seen).with_outputs(outputs.into()))
    }
}

fn counted(kills: KillCount, later: u64) -> Counted {
    Counted {
        forms: vec![kills.form().to_owned()],
        total: Some(kills.total_with(later)),
    }
}

/// Another file may kill some tasks, or none. "None" is only said if nothing is unknown.
fn counted_for_any_file(impact: &RestoreImpact) -> Counted {
    if impact.framework.fate == FrameworkFate::Unknown {
        return counted(KillCount::Unknown, 0);
    }
    let mut counts = vec![match impact.live.running {
        Some(_) => KillCount::Exact(1),
        None => KillCount::AtLeast(1),
    }];
    if !impact.is_complete() {
        counts.push(KillCount::Unknown);
    }
    Counted {
        forms: counts.iter().map(|count| count.form().to_owned()).collect(),
        total: None,
    }
}
