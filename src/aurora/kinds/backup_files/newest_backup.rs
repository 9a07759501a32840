//! `newest_backup`: compares the age of the newest usable backup with the agreed limit.
//!
//! It uses the list of backups from an earlier step and reads no file. The age comes from the time inside the
//! backup.

use crate::{
    backup_files::{backups::is_stale, memory},
    frameworks::FrameworksOutputs,
    inventory_values::MASTER_URLS,
    outputs::{BackupEntry, BackupList, ReplicaOutputs},
    tasks::impact::{fetch_live_side, framework_refusal},
};
use actions::prelude::*;
use aurora::backups::words;

fields! {
    /// Compares the age of the newest usable backup of all hosts with a limit. Without `master`, it always passes.
    ///
    /// Outputs:
    /// - `usable`: `no` if no host has a usable backup, otherwise `yes`
    /// - `host`, `name`, `age`: of the newest one
    /// - `stale`: `yes` if it is older than the limit, or if its age is unknown
    /// - `size_factor`: for `time_factor`; 1, and one more for each 50 MB of it
    /// - `warning`: what is wrong, only if there is no backup or if it is too old
    /// - `little_memory`: with `replicas`, only if this machine may run out of memory for that backup and the logs
    pub struct NewestBackup {
        /// The register with each host's `backups` outputs.
        pub backups: String,
        /// The age at which a backup is too old, such as `2h`.
        pub max_age: Text,
        /// Base URL of the Mesos master. The check then fails if there are usable backups, but the master's frameworks
        /// forbid restoring each of them. A master that does not answer forbids none.
        pub master: Option<Text> = default,
        /// The register of `frameworks`.
        pub frameworks: Option<String> = default,
        /// The register of `replica`.
        pub replicas: Option<String> = default,
    }
}

outputs! {
    pub(crate) struct NewestOutputs {
        usable: Option<bool> as OrUnknown,
        host: Option<String>,
        name: Option<String>,
        age: Option<String>,
        stale: Option<bool> as OrUnknown,
        warning: Option<String>,
        size_factor: Option<u64>,
        little_memory: Option<String>,
    }
}

impl NewestBackup {
    /// Reports that there is no backup to compare.
    fn without_backup(
        &self,
        context: &Context<'_>,
        answer: Option<bool>,
        message: &str,
        warning: &str,
    ) -> Report {
        let outputs = NewestOutputs {
            usable: answer,
            stale: answer,
            warning: Some(warning.to_owned()),
            little_memory: self.little_memory(context, None),
            ..NewestOutputs::default()
        };
        Report::passes(message).with_outputs(outputs.into())
    }

    fn little_memory(&self, context: &Context<'_>, newest: Option<&BackupEntry>) -> Option<String> {
        let logs = context.results::<ReplicaOutputs>(self.replicas.as_ref()?);
        let sizes = logs.filter_map(|(_, read)| Some(read.summary?.content.bytes));
        memory::shortage(newest, sizes.sum())
    }
}

impl Spec for NewestBackup {
    fn outputs(&self) -> OutputType {
        OutputType::of::<NewestOutputs>()
    }

    fn describe(&self) -> String {
        let master = phrase(", and its framework with GET ", &self.master, "/state");
        format!("compare the age of the newest backup with the limit{master}")
    }

    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        let masters = self.master.iter();
        masters.map(|url| (url, MASTER_URLS)).collect()
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        [
            read_as::<BackupList>([&self.backups]),
            read_as::<FrameworksOutputs>(&self.frameworks),
            read_as::<ReplicaOutputs>(&self.replicas),
        ]
        .concat()
    }
}

impl Probe for NewestBackup {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let limit = text::units::duration::parse(self.max_age.as_str())?;
        if !context.has_register(&self.backups) {
            // If that step was skipped, this check passes with a warning.
            let advice =
                "No list of backups was read, so it is unknown whether there is a usable one.";
            return Ok(self.without_backup(context, None, "no list of backups was read", advice));
        }
        let mut usable = crate::plans::listed_backups(context, &self.backups);
        // The order in which the backups are offered.
        usable.sort_by_key(|entry| entry.rank);
        if let Some(master) = &self.master {
            let live = fetch_live_side(context, master.as_str()).await;
            let refusals = usable
                .iter()
                .map(|entry| framework_refusal(entry.framework_id.as_deref(), &live));
            let all_refused: Option<Vec<String>> = refusals.collect();
            if let Some(why) = all_refused.iter().flatten().next() {
                return Ok(Report::fails(format!("no backup can be restored: {why}")));
            }
        }
        let Some(newest) = usable.first() else {
            let advice = "No scheduler host has a usable backup, so nothing can be restored. Look for one elsewhere first.";
            return Ok(self.without_backup(
                context,
                Some(false),
                "no host has a usable backup",
                advice,
            ));
        };
        let now_ms = jiff::Timestamp::now().as_millisecond();
        let age_ms = newest.timestamp_ms.map(|then| now_ms - then);
        let stale = is_stale(age_ms, limit);
        let [host, name] = [&newest.host.0, &newest.name].map(String::from);
        let (age, limit) = (words::age(age_ms), self.max_age.as_str().trim());
        let how_old = words::how_old(age_ms);
        let (relation, verdict) = match age_ms {
            _ if !stale => ("within", "within"),
            Some(0..) => ("more than", "past"),
            _ => ("perhaps more than", "perhaps past"),
        };
        let warning = format!(
            "The newest usable backup is {how_old}, {verdict} your limit of {limit}. Tasks started since then may be killed. \
             If you keep copies elsewhere, look for a newer one."
        );
        let report = Report::passes(format!(
            "{how_old}, on {host}: {relation} the limit of {limit}"
        ));
        let outputs = NewestOutputs {
            usable: Some(true),
            host: Some(host),
            name: Some(name),
            age: Some(age),
            stale: Some(stale),
            warning: stale.then_some(warning),
            size_factor: newest.bytes.map(|bytes| 1 + bytes / 50_000_000),
            little_memory: self.little_memory(context, Some(newest)),
        };
        Ok(report.with_outputs(outputs.into()))
    }
}
