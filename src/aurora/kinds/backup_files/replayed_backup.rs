//! `replayed_backup`: offers the newest backup together with the log's later transactions.

use crate::{
    RecoveryPlans,
    outputs::{BackupList, ReplicaOutputs},
};
use actions::prelude::*;

fields! {
    /// Applies the transactions that the replicas still have to the newest usable backup, as `firstlight backup replay`
    /// does. It also finds logs that this session has renamed. It passes, unless it cannot save the result.
    ///
    /// Outputs `backups`: a list as that of `backups`, with the result on the host `local`, or empty. The entry is
    /// `advised` unless the backup alone is known to lose less. `file` is its path, or `none`.
    /// `page` lists what was applied and repaired. `adoptable` is a table of the jobs for `adopt`, if there are any.
    pub struct ReplayedBackup {
        /// The register of `backups`.
        pub backups: String,
        /// The register of `replica`.
        pub replicas: String,
        /// Base URL of the Mesos master.
        pub master: Text,
        /// Jobs as `ROLE/ENV/NAME`, separated by commas. Their running tasks are added if no log knows them, perhaps with
        /// an outdated configuration.
        pub adopt: Option<Text> = default,
        /// True if it only says what the result would kill, and offers no backup.
        pub preview: bool = default,
    }
}

impl Spec for ReplayedBackup {
    fn outputs(&self) -> OutputType {
        OutputType::of::<crate::outputs::PlansOutputs>()
    }

    fn describe(&self) -> String {
        let jobs = self.adopt.as_ref().filter(|jobs| !jobs.0.is_empty());
        format!(
            "apply the log's later transactions to a copy of the newest backup{}",
            phrase(", and adopt the running tasks of ", jobs, "")
        )
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        [
            read_as::<BackupList>([&self.backups]),
            read_as::<ReplicaOutputs>([&self.replicas]),
        ]
        .concat()
    }

    fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        checker.check_http_url(&self.master, &path.key("master"));
    }
}

impl Probe for ReplayedBackup {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let Self {
            backups,
            replicas,
            master,
            adopt,
            preview,
        } = self.clone();
        let plans = RecoveryPlans {
            backups,
            replicas,
            master,
            adopt,
            save: !preview,
            ..RecoveryPlans::default()
        };
        Probe::check(&plans, context).await
    }
}
