//! Finds the owners of jobs in the newest backup. A log's index of tasks and the Mesos master have none.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    backup_files::backup_cache::{self, Proof},
    plans::best_listed_backup,
};
use actions::prelude::*;
use aurora::impact::LiveSide;

const OWNERS_MAX: usize = 12;

/// By job, and by role.
#[derive(Default)]
pub(crate) struct OwnersInBackup(BTreeMap<String, BTreeSet<String>>);

impl OwnersInBackup {
    /// Empty if no backup can be read in time.
    pub async fn read(context: &Context<'_>, backups: Option<&str>, live: &LiveSide) -> Self {
        let read = async {
            let entry = best_listed_backup(context, backups?, live)?;
            let there = context.for_host(&entry.host, context.env.host(&entry.host).ok()?);
            backup_cache::side(&there, &entry.path, entry.sha256.as_deref(), Proof::Version)
                .await
                .ok()
        };
        let mut owners = Self::default();
        if let Ok(Some(side)) = tokio::time::timeout(context.time_left() / 4, read).await {
            let pairs: BTreeSet<_> = side
                .tasks
                .iter()
                .map(|task| (task.name, task.owner))
                .collect();
            for (job, owner) in pairs.into_iter().filter(|(_, owner)| !owner.is_empty()) {
                for name in [job, role_of(job)] {
                    owners
                        .0
                        .entry(name.to_owned())
                        .or_default()
                        .insert(owner.to_owned());
                }
            }
        }
        owners
    }

    /// A job that the backup lacks gets the owners of its role.
    pub fn of(&self, job: &str) -> Vec<String> {
        let known = self.0.get(job).or_else(|| self.0.get(role_of(job)));
        known
            .into_iter()
            .flatten()
            .take(OWNERS_MAX)
            .cloned()
            .collect()
    }
}

pub(super) fn role_of(job: &str) -> &str {
    job.split('/').next().unwrap_or_default()
}
