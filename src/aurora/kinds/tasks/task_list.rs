//! What a session keeps of a scheduler's list of tasks.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex},
};

use crate::{
    client::{ApiReply, ClientError, SchedulerClient},
    schedulers::staged_table,
};
use actions::prelude::*;
use aurora::{
    api::ApiMethod,
    brief::TaskBrief,
    impact::BackupSide,
    types::{JobConfiguration, ScheduleStatus, ScheduledTask},
};
use hosts::lock;
use text::digest::Sha256;

#[derive(Default)]
pub(crate) struct TaskList {
    /// Only its tasks are filled in.
    pub side: BackupSide,
    /// By the id of the task that has replaced it.
    pub ancestors: BTreeMap<String, String>,
    /// The SHA-256 of the sorted ids, one per line.
    pub digest: String,
    pub lacks_ended: bool,
    /// Only of staged tasks: their table in the saved format, or why there is none.
    pub table: Option<Result<Vec<u8>, String>>,
    /// The digest of the answer that it was read from.
    answer: Option<blake3::Hash>,
}

pub(crate) type ListReply = ApiReply<Arc<TaskList>>;
type LastStaged = Mutex<Option<ListReply>>;

impl TaskList {
    pub fn add(&mut self, task: &ScheduledTask) {
        self.side.add(&TaskBrief::from_task(task));
        self.ancestors.extend(
            task.ancestor_id
                .clone()
                .map(|ancestor| (task.id().to_owned(), ancestor)),
        );
    }

    pub fn len(&self) -> usize {
        self.side.tasks.len()
    }

    pub fn has(&self, id: &str) -> bool {
        self.side.tasks.position(id).is_some()
    }

    /// Counts the jobs with a wanted task, and those among `jobs` with a schedule.
    pub fn living_jobs(&self, jobs: &[JobConfiguration]) -> usize {
        let cron = jobs.iter().filter(|job| {
            job.cron_schedule
                .as_ref()
                .is_some_and(|schedule| !schedule.is_empty())
        });
        let cron: Vec<_> = cron
            .filter_map(|job| Some(job.job_key()?.to_string()))
            .collect();
        let wanted = self
            .side
            .tasks
            .iter()
            .filter(|task| task.state.is_active() && task.state != ScheduleStatus::Killing);
        wanted
            .map(|task| task.name)
            .chain(cron.iter().map(String::as_str))
            .collect::<BTreeSet<_>>()
            .len()
    }

    pub fn sorted_ids(&self) -> Vec<&str> {
        let mut ids: Vec<_> = self.side.tasks.iter().map(|task| task.id).collect();
        ids.sort_unstable();
        ids
    }

    /// `look` sees each task in full.
    pub async fn fetch(
        context: &Context<'_>,
        client: &SchedulerClient,
        method: ApiMethod,
        mut look: impl FnMut(&ScheduledTask) + Send,
    ) -> Result<ListReply, ClientError> {
        let is_staged = method == ApiMethod::QueryRecovery;
        let mut list = Self {
            lacks_ended: is_staged && client.lists_only_active(),
            ..Self::default()
        };
        let mut table = is_staged.then(staged_table::new);
        let ApiReply {
            value,
            cluster_name,
            text,
        } = client
            .each_task(method, |task| {
                list.add(&task);
                look(&task);
                if let Some(Ok(rows)) = &mut table
                    && let Err(why) = staged_table::add(rows, &task)
                {
                    table = Some(Err(why));
                }
            })
            .await?;
        if list.side.overflow.is_some() {
            return Err(ClientError::NoResult {
                method: method.name(),
            });
        }
        list.table = table.map(|table| staged_table::encode(&table?));
        let mut digest = Sha256::new();
        for id in list.sorted_ids() {
            digest.update(id.as_bytes());
            digest.update(b"\n");
        }
        (list.digest, list.answer) = (digest.hex(), value);
        let reply = ApiReply {
            value: list.into(),
            cluster_name,
            text,
        };
        *lock(&context.env.caches.of::<LastStaged>()) = is_staged.then(|| reply.clone());
        Ok(reply)
    }

    /// Fetches every staged task. A long answer with the same bytes as the last one is not decoded again.
    pub async fn staged(
        context: &Context<'_>,
        client: &SchedulerClient,
    ) -> Result<ListReply, ClientError> {
        const LONG: usize = 1000;
        let last = lock(&context.env.caches.of::<LastStaged>()).clone();
        if let Some(last) = last.filter(|last| last.value.len() >= LONG)
            && let Some(answer) = &last.value.answer
            && *answer == client.staged_digest().await?
        {
            return Ok(last);
        }
        Self::fetch(context, client, ApiMethod::QueryRecovery, |_| ()).await
    }
}
