//! `aurora`: calls the API of a scheduler.
//!
//! Before each change, a reading call must confirm the cluster's name. No changing call is sent twice: if its
//! answer is lost, the result is unknown. Right before a commit, the staged tasks are counted again. A commit
//! cannot be stopped once it is sent.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use crate::{
    client::{ApiReply, ClientError, ClientOptions, SchedulerClient, Sent},
    client_options,
    schedulers::{committed, staged_ids::StagedIds, vars::base_url},
    tasks::{
        impact_table::save_table,
        task_list::{ListReply, TaskList},
    },
};
use actions::prelude::*;
use aurora::{
    api::{ApiMethod, CommitOutcome},
    selection::Selection,
    types::{ScheduledTask, TaskQuery},
};
use runbook::{describe::HostLookup, model::Danger};

fields! {
    /// One call of a scheduler's API. `url` is the scheduler's base URL. The answer must come from the cluster `cluster`,
    /// or the call is refused.
    pub enum Aurora {
        /// Stage a backup by its name in the scheduler's backup directory.
        Stage {
            /// Base URL.
            url: Text,
            /// Cluster name.
            cluster: Text,
            /// `scheduler-backup-…`.
            backup: Text,
        },
        /// Discard the staged backup.
        Unload {
            /// Base URL.
            url: Text,
            /// Cluster name.
            cluster: Text,
        },
        /// Remove tasks from the staged backup, some hundred at a time. An empty query is refused, because it would remove
        /// everything.
        DeleteStaged {
            /// Base URL.
            url: Text,
            /// Cluster name.
            cluster: Text,
            /// Task ids, separated by commas or spaces; or a query such as `role=www env=prod job=hello instance=0-9
            /// status=RUNNING host=h1`. Every term of the query must match.
            tasks: Text,
        },
        /// Replace the log with the staged backup. The call is sent once. If its answer is lost, the result is unknown.
        Commit {
            /// Base URL.
            url: Text,
            /// Cluster name.
            cluster: Text,
            /// The number of tasks that must be staged at that moment. Otherwise nothing is sent.
            tasks: Text,
            /// The `digest` of an earlier check: the same tasks must still be staged.
            digest: Option<Text> = default,
        },
        /// Request a backup now. The answer does not show whether it worked; the counters and the file do.
        Backup {
            /// Base URL.
            url: Text,
            /// Cluster name.
            cluster: Text,
        },
        /// Pause job updates, if they are rolling.
        PauseUpdates {
            /// Base URL.
            url: Text,
            /// Cluster name.
            cluster: Text,
            /// The output `updates` of `impact`.
            updates: Text,
        },
        /// Check: what is staged.
        ///
        /// Outputs:
        /// - `tasks`, `active`, `jobs`: numbers
        /// - `by_job`: the largest jobs
        /// - `ids`: some of the task ids
        /// - `digest`: of all ids
        /// - `evidence`, `table`: files with all tasks, unless `tasks` asks for a number
        Staged {
            /// Base URL.
            url: Text,
            /// Cluster name.
            cluster: Text,
            /// The number of tasks that must be staged; `none` if nothing may be staged.
            tasks: Option<Text> = default,
            /// The number of active ones. It replaces `tasks` if the calls use `aurora_admin`, which lists no others.
            active: Option<Text> = default,
            /// The `digest` of an earlier check: the same tasks must still be staged.
            digest: Option<Text> = default,
        },
        /// Check: the storage answers, because the log has been replayed. Outputs `tasks`, `active`, `by_job`, `roles`,
        /// `jobs`. `living_jobs` counts those with a schedule, or with an active task that nobody has killed.
        Ready {
            /// Base URL.
            url: Text,
            /// Cluster name.
            cluster: Text,
            /// The register of an earlier `staged`. The storage must have those tasks, compared by id. It may have deleted
            /// ended ones, and added successors.
            staged: Option<String> = default,
        },
        /// Check: did an interrupted commit happen? It asks the scheduler whether the tasks are still staged, and then
        /// reads the replicas of the log. It passes if a quorum has the snapshot, written since the commit began. It fails
        /// if no replica has it and nothing can still write it.
        Committed {
            /// Base URL of the scheduler that should commit.
            url: Text,
            /// Cluster name.
            cluster: Text,
            /// The `digest` of the staged tasks.
            digest: Text,
            /// The time of the snapshot, in milliseconds since 1970 UTC.
            snapshot: Text,
            /// The last position of the log before the commit: the output `last` of `replica`.
            after: Text,
            /// The group of hosts with a replica each.
            among: String,
            /// The variable with the directory of a host's replica.
            path_var: String,
            /// The quorum size.
            quorum: Text,
        },
    }
}

outputs! {
    struct TaskCounts {
        tasks: usize,
        active: usize,
        jobs: usize,
        by_job: BTreeMap<String, u64>,
    }
}

outputs! {
    struct StagedTasks {
        counts: TaskCounts as Flat,
        ids: Vec<String>,
        digest: String,
        evidence: Option<EvidenceFile>,
        table: Option<EvidenceFile>,
    }
}

outputs! {
    struct StoredTasks {
        counts: TaskCounts as Flat,
        roles: usize,
        living_jobs: usize,
    }
}

impl Spec for Aurora {
    fn undo_command(&self) -> Option<String> {
        let Self::Unload { url, .. } = self else {
            return None;
        };
        Some(format!(
            r#"curl -H 'Content-Type: application/x-thrift' -H '{}: true' -d '[1,"unloadRecovery",1,0,{{}}]' {}"#,
            aurora::api::BYPASS_HEADER,
            quoted(&api_url(url))
        ))
    }

    fn change(&self) -> Option<ChangeSpec> {
        Some(match self {
            // The steps after a lost `stage` or `commit` show whether it happened: they check what is staged, and
            // which snapshot the next leader applied. A single call cannot show it.
            Self::Stage { url, cluster, .. } => {
                let (url, cluster) = (url.clone(), cluster.clone());
                ChangeSpec {
                    inverse: Some(Self::Unload { url, cluster }.into()),
                    ..ChangeSpec::new("stages a backup")
                }
            }
            Self::Unload { url, cluster } => {
                let check = Self::Staged {
                    url: url.clone(),
                    cluster: cluster.clone(),
                    tasks: Some(Text::from("none")),
                    active: None,
                    digest: None,
                };
                ChangeSpec {
                    happened_check: Some(check.into()),
                    ..ChangeSpec::new("discards the staged backup")
                }
            }
            Self::DeleteStaged { .. } => ChangeSpec::new("removes tasks from the staged backup"),
            Self::Commit { .. } => ChangeSpec {
                danger: Danger::PointOfNoReturn,
                ..ChangeSpec::new("replaces the whole state of the scheduler")
            },
            Self::Backup { .. } => ChangeSpec::new("requests a backup"),
            Self::PauseUpdates { .. } => ChangeSpec::new("pauses job updates"),
            Self::Staged { .. } | Self::Ready { .. } | Self::Committed { .. } => return None,
        })
    }

    fn outputs(&self) -> OutputType {
        match self {
            Self::Staged { .. } => OutputType::of::<StagedTasks>(),
            Self::Ready { .. } => OutputType::of::<StoredTasks>(),
            _ => OutputType::ANY,
        }
    }

    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        let mut formats = vec![(url_and_cluster(self).0, ValueFormat::Url)];
        if let Self::DeleteStaged { tasks, .. } = self {
            formats.push((tasks, crate::inventory_values::SELECTION));
        }
        formats
    }

    fn describe(&self) -> String {
        let (url, cluster) = url_and_cluster(self);
        let call = match self {
            Self::Stage { backup, .. } => format!("stageRecovery({backup}) in {cluster}"),
            Self::Unload { .. } => format!("unloadRecovery() in {cluster}"),
            Self::DeleteStaged { tasks, .. } => {
                format!("deleteRecoveryTasks({tasks}) in {cluster}")
            }
            Self::Commit { tasks, .. } => {
                format!("commitRecovery() in {cluster}, {tasks} tasks staged")
            }
            Self::Backup { .. } => format!("performBackup() in {cluster}"),
            Self::PauseUpdates { updates, .. } => format!("pauseJobUpdate({updates}) in {cluster}"),
            Self::Staged { tasks, digest, .. } => {
                let same = text_if(digest.is_some(), ", the same tasks as before");
                format!(
                    "queryRecovery() in {cluster}{}{same}",
                    describe_expected_tasks(tasks.as_ref())
                )
            }
            Self::Ready { staged, .. } => {
                format!(
                    "answers reads in {cluster}{}",
                    phrase(", the tasks of `", staged, "`")
                )
            }
            Self::Committed {
                snapshot,
                after,
                among,
                ..
            } => format!(
                "committed in {cluster}: the logs of {among} have the snapshot of {snapshot} ms after position {after}"
            ),
        };
        format!("{} {call}", api_url(url))
    }

    fn describe_on(&self, on: &HostLookup<'_>) -> String {
        if let Self::Committed {
            snapshot,
            after,
            path_var,
            ..
        } = self
            && let Some(dir) = on
                .host
                .and_then(|host| on.inventory.host_text(host, path_var))
        {
            return committed::describe_by_hand(&dir, snapshot, after);
        }
        self.describe()
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        match self {
            Self::Ready { staged, .. } => read_as::<StagedTasks>(staged),
            _ => Vec::new(),
        }
    }

    fn visit_references<'a>(&'a self, give: &mut dyn FnMut(&[&str], Reference<'a>)) {
        if let Self::Committed {
            among: group,
            path_var: var,
            ..
        } = self
        {
            give(&["committed", "among"], Reference::Group(group));
            give(
                &["committed", "path_var"],
                Reference::GroupVar { group, var },
            );
        }
    }
}

/// The URL of a scheduler's API. `url` may contain the path of the API or not.
pub(crate) fn api_url(url: &Text) -> String {
    format!("{}/api", base_url(url))
}

fn describe_expected_tasks(tasks: Option<&Text>) -> String {
    match tasks.map(Text::as_str) {
        None => String::new(),
        Some("none") => ", no tasks".to_owned(),
        Some(tasks) => format!(", {tasks} tasks"),
    }
}

/// Maximum number of task ids in outputs; the evidence file has all of them.
const IDS_MAX: usize = 200;
/// Number of tasks to delete per call: the scheduler logs each call completely.
const DELETE_BATCH: usize = 500;
/// Maximum number of missing ids in a message.
const MISSING_SHOWN_MAX: usize = 5;
/// Maximum number of jobs in outputs, those with the most tasks first.
const JOBS_MAX: usize = 500;
/// The scheduler's answer if no backup is staged.
const NOTHING_STAGED: &str = "No backup loaded.";
/// An id that no task has, to ask whether a backup is staged without fetching it.
const NONEXISTENT_TASK: &str = "firstlight-no-such-task";
/// Longest wait for data: a scheduler needs some seconds to stage a large backup.
const SILENCE_MAX: Duration = Duration::from_mins(2);

impl ActionImpl for Aurora {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        match self {
            Aurora::Staged {
                url,
                cluster,
                tasks,
                digest,
                active,
            } => {
                let expected =
                    if active.is_some() && scheduler_client(context, url)?.lists_only_active() {
                        active
                    } else {
                        tasks
                    };
                check_staged(context, url, cluster, expected.as_ref(), digest.as_ref()).await
            }
            Aurora::Ready {
                url,
                cluster,
                staged,
            } => check_ready(context, url, cluster, staged.as_deref()).await,
            Aurora::Committed { .. } => committed::check(context, self).await,
            _ => not_a_check(),
        }
    }

    async fn act(&self, context: &Context<'_>) -> ActionResult {
        let (url, cluster) = url_and_cluster(self);
        let client = scheduler_client(context, url).or_else(|error| failed(error.to_string()))?;
        let caller = ChangeSender {
            context,
            client,
            cluster,
        };
        match self {
            Aurora::Stage { backup, .. } => caller.stage(backup.as_str()).await,
            Aurora::Unload { .. } => caller.unload().await,
            Aurora::DeleteStaged { tasks, .. } => caller.delete(tasks.as_str()).await,
            Aurora::Commit { tasks, digest, .. } => {
                caller.commit(tasks.as_str(), digest.as_ref()).await
            }
            Aurora::Backup { .. } => caller.backup().await,
            Aurora::PauseUpdates { updates, .. } => {
                caller.verify_identity().await?;
                crate::tasks::aftermath::pause_updates(
                    crate::site_release(&context.env.inventory).as_deref(),
                    &caller.client,
                    updates.as_str(),
                )
                .await
            }
            _ => not_an_action(),
        }
    }

    async fn predict(
        &self,
        context: &Context<'_>,
    ) -> Result<Option<ActionPrediction>, ActionError> {
        let (url, cluster) = url_and_cluster(self);
        let what = match self {
            Aurora::Stage { backup, .. } => format!("stage {backup}"),
            Aurora::Unload { .. } => "unload the staged backup".to_owned(),
            Aurora::DeleteStaged { tasks, .. } => format!("delete from the staged backup: {tasks}"),
            Aurora::Commit { tasks, .. } => {
                format!("overwrite the log with the {tasks} staged tasks")
            }
            Aurora::Backup { .. } => "ask for a backup".to_owned(),
            _ => return Ok(None),
        };
        let (finding, now) = match check_staged(context, url, cluster, None, None).await {
            Ok(report) => (Finding::Holds, report.seen),
            Err(why) => (Finding::Unknown, why),
        };
        let would = format!("would {what} at {url}; now: {now}");
        Ok(Some(ActionPrediction::new(finding, would)))
    }
}

/// The message for a scheduler that refuses connections: a backup is staged only in the memory of its process.
const SCHEDULER_GONE: &str = "that scheduler is not running, so its staged backup is gone";

/// Creates a client for one scheduler with the remaining time.
pub(crate) fn scheduler_client(
    context: &Context<'_>,
    url: &Text,
) -> Result<SchedulerClient, ClientError> {
    let total = context.time_left();
    let options = ClientOptions {
        connect_timeout: total.mul_f32(0.5).min(Duration::from_secs(5)),
        read_timeout: total.min(SILENCE_MAX),
        total_timeout: total.mul_f32(0.95),
        ..client_options(&context.env.inventory.api, &context.env.hosts)?
    };
    SchedulerClient::new(url.as_str(), options)
}

/// Asks a scheduler for all staged tasks.
async fn query_staged(context: &Context<'_>, url: &Text) -> Result<ListReply, ClientError> {
    TaskList::staged(context, &scheduler_client(context, url)?).await
}

fn verify_cluster<T>(answer: &ApiReply<T>, cluster: &Text) -> Result<(), String> {
    match answer.cluster_name.as_deref() {
        Some(name) if name == cluster.as_str() => Ok(()),
        Some(name) => Err(format!("it answered as cluster {name:?}, not {cluster}")),
        None => Err("its answer does not name its cluster".to_owned()),
    }
}

fn is_nothing_staged(error: &ClientError) -> bool {
    matches!(error, ClientError::Api { text, .. } if text.trim() == NOTHING_STAGED)
}

/// Converts the error of a reading call before a change: nothing was changed.
fn refusal_before_change(error: ClientError) -> ActionError {
    ActionError::Refused(format!("{error}; nothing was changed"))
}

/// Converts the error of a changing call.
pub(crate) fn change_error(error: ClientError) -> ActionError {
    let is_in_doubt = match error {
        ClientError::Status { status, .. } => status >= 500,
        ClientError::NotThrift { .. }
        | ClientError::NoResult { .. }
        | ClientError::TooLarge { .. } => true,
        _ => error.sent() == Sent::Maybe,
    };
    if is_in_doubt {
        return ActionError::InDoubt(format!("{error}; it may have happened"));
    }
    ActionError::Failed(error.to_string())
}

fn url_and_cluster(aurora: &Aurora) -> (&Text, &Text) {
    let (Aurora::Stage { url, cluster, .. }
    | Aurora::Unload { url, cluster }
    | Aurora::DeleteStaged { url, cluster, .. }
    | Aurora::Commit { url, cluster, .. }
    | Aurora::Backup { url, cluster }
    | Aurora::PauseUpdates { url, cluster, .. }
    | Aurora::Staged { url, cluster, .. }
    | Aurora::Ready { url, cluster, .. }
    | Aurora::Committed { url, cluster, .. }) = aurora;
    (url, cluster)
}

struct ChangeSender<'a> {
    context: &'a Context<'a>,
    client: SchedulerClient,
    cluster: &'a Text,
}

impl ChangeSender<'_> {
    /// Checks that the storage answers and belongs to the right cluster.
    async fn verify_identity(&self) -> Result<(), ActionError> {
        let answer = self
            .client
            .get_role_summary()
            .await
            .map_err(refusal_before_change)?;
        self.refuse_other_cluster(&answer)?;
        self.cancel_if_stopped()
    }

    fn cancel_if_stopped(&self) -> Result<(), ActionError> {
        self.context
            .cancel_if_stopped("stopped before anything was sent")
    }

    fn refuse_other_cluster<T>(&self, answer: &ApiReply<T>) -> Result<(), ActionError> {
        verify_cluster(answer, self.cluster)
            .or_else(|why| refused(format!("{why}; nothing was sent")))
    }

    /// Returns the staged tasks that match a query; `None` if nothing is staged. Refuses the answer of another
    /// cluster.
    async fn staged_tasks(
        &self,
        query: &TaskQuery,
    ) -> Result<Option<Vec<ScheduledTask>>, ActionError> {
        self.if_staged(self.client.query_recovery(query).await)
    }

    fn if_staged<T>(
        &self,
        answer: Result<ApiReply<T>, ClientError>,
    ) -> Result<Option<T>, ActionError> {
        match answer {
            Ok(answer) => {
                self.refuse_other_cluster(&answer)?;
                Ok(Some(answer.value))
            }
            Err(error) if is_nothing_staged(&error) => Ok(None),
            Err(error) => Err(refusal_before_change(error)),
        }
    }

    async fn stage(&self, backup: &str) -> ActionResult {
        self.verify_identity().await?;
        // A scheduler can stage only one backup.
        if self
            .staged_tasks(&TaskQuery::ids([NONEXISTENT_TASK]))
            .await?
            .is_some()
        {
            self.client.unload_recovery().await.map_err(change_error)?;
        }
        self.client
            .stage_recovery(backup)
            .await
            .map_err(change_error)?;
        Ok(Report::passes(format!(
            "staged {backup} at {}",
            self.client.base_url()
        )))
    }

    async fn unload(&self) -> ActionResult {
        let query = TaskQuery::ids([NONEXISTENT_TASK]);
        match self.client.query_recovery(&query).await {
            Ok(answer) => verify_cluster(&answer, self.cluster).map_err(ActionError::Refused)?,
            Err(error) if is_nothing_staged(&error) => {
                return Ok(Report::passes("nothing is staged: nothing to unload"));
            }
            Err(error) if error.is_refused() => return Ok(Report::passes(SCHEDULER_GONE)),
            Err(error) => return Err(refusal_before_change(error)),
        }
        self.client.unload_recovery().await.map_err(change_error)?;
        Ok(Report::passes(format!(
            "unloaded the staged backup at {}",
            self.client.base_url()
        )))
    }

    async fn delete(&self, tasks: &str) -> ActionResult {
        let selection = Selection::parse(tasks)
            .or_else(|error| failed(format!("{error}; nothing was sent")))?;
        let mut selected = Vec::new();
        let select = |task: &ScheduledTask| {
            selected.extend(selection.matches(task).then(|| task.id().to_owned()));
        };
        let Some(staged) = self.if_staged(
            TaskList::fetch(self.context, &self.client, ApiMethod::QueryRecovery, select).await,
        )?
        else {
            return failed("nothing is staged; nothing was sent");
        };
        if let Selection::Ids(ids) = &selection {
            let missing: Vec<&str> = ids
                .iter()
                .map(String::as_str)
                .filter(|id| !staged.has(id))
                .take(MISSING_SHOWN_MAX)
                .collect();
            if !missing.is_empty() {
                return failed(format!(
                    "not staged: {}; nothing was sent",
                    missing.join(", ")
                ));
            }
        }
        if selected.is_empty() {
            return failed("no staged task matches; nothing was sent");
        }
        let batches = selected.len().div_ceil(DELETE_BATCH);
        for (index, batch) in selected.chunks(DELETE_BATCH).enumerate() {
            // If this is interrupted, the next run with the same selection deletes the rest.
            self.cancel_if_stopped()?;
            self.delete_batch(batch).await?;
            self.context.sink.note(&format!(
                "deleted {} tasks (batch {} of {batches})",
                batch.len(),
                index + 1
            ));
        }
        Ok(Report::passes(format!(
            "deleted {} of {} tasks from the staged backup",
            selected.len(),
            staged.len()
        )))
    }

    /// Deletes some staged tasks and checks that they are gone, because the answer does not say so.
    async fn delete_batch(&self, ids: &[String]) -> Result<(), ActionError> {
        // An empty query would match every task.
        if ids.is_empty() {
            return failed("no task was given; nothing was sent");
        }
        let query = TaskQuery::ids(ids.iter().map(String::as_str));
        self.client
            .delete_recovery_tasks(&query)
            .await
            .map_err(change_error)?;
        match self.staged_tasks(&query).await {
            Ok(Some(remaining)) if remaining.is_empty() => Ok(()),
            Ok(Some(remaining)) => failed(format!(
                "{} of {} tasks are still staged",
                remaining.len(),
                ids.len()
            )),
            Ok(None) => failed("nothing is staged any more"),
            Err(_) => {
                in_doubt("the scheduler accepted the call, but does not say what is staged now")
            }
        }
    }

    async fn commit(&self, tasks: &str, digest: Option<&Text>) -> ActionResult {
        let Ok(confirmed) = tasks.trim().parse::<usize>() else {
            return refused(format!(
                "{tasks:?} is not a number of tasks; nothing was sent"
            ));
        };
        let Some(staged) = self.if_staged(TaskList::staged(self.context, &self.client).await)?
        else {
            return refused("nothing is staged; nothing was sent");
        };
        if staged.len() != confirmed {
            let why = format!(
                "{} tasks are staged, not the {confirmed} that were confirmed; nothing was sent",
                staged.len()
            );
            return refused(why);
        }
        if digest.is_some_and(|confirmed| confirmed.as_str() != staged.digest) {
            let why = "the number of staged tasks is the confirmed one, but they are other tasks: someone else has \
                       staged something; nothing was sent";
            return refused(why);
        }
        self.cancel_if_stopped()?;
        self.context.sink.note(&format!(
            "commitRecovery to {}: sent once",
            self.client.base_url()
        ));
        match self.client.commit_recovery().await {
            CommitOutcome::Committed => Ok(Report::passes(format!(
                "committed {confirmed} tasks; the leader steps down"
            ))),
            CommitOutcome::NotCommitted { text } => failed(format!("not committed: {text}")),
            CommitOutcome::Unknown { why } => in_doubt(format!(
                "{why}; it may be committed, and is not sent again before that is known"
            )),
        }
    }

    async fn backup(&self) -> ActionResult {
        self.verify_identity().await?;
        self.client.perform_backup().await.map_err(change_error)?;
        Ok(Report::passes(
            "asked for a backup; the scheduler's counters and the file show whether it was written",
        ))
    }
}

async fn check_staged(
    context: &Context<'_>,
    url: &Text,
    cluster: &Text,
    expected: Option<&Text>,
    digest: Option<&Text>,
) -> CheckResult {
    let expects_none = expected.is_some_and(|text| text.as_str() == "none");
    let answer = match query_staged(context, url).await {
        Ok(answer) => answer,
        Err(error) if is_nothing_staged(&error) => {
            return Ok(passes_if(expects_none, "nothing is staged"));
        }
        Err(error) if expects_none && error.is_refused() => {
            return Ok(Report::passes(SCHEDULER_GONE));
        }
        Err(error) => return Err(error.to_string()),
    };
    verify_cluster(&answer, cluster)?;
    let tasks = &answer.value;
    let mut report = compare_task_count(
        tasks.len(),
        expected,
        "staged",
        if tasks.lacks_ended {
            "active staged tasks"
        } else {
            "staged tasks"
        },
    )?;
    let ids = tasks.sorted_ids();
    let mut outputs = StagedTasks {
        counts: count_tasks(tasks),
        ids: ids.into_iter().take(IDS_MAX).map(str::to_owned).collect(),
        digest: tasks.digest.clone(),
        ..StagedTasks::default()
    };
    if digest.is_some_and(|expected| expected.0 != outputs.digest) {
        report.finding = Finding::Fails;
        report.seen += "; these are not the tasks that you saw: something else was staged";
    }
    // A check that only compares the number of tasks keeps no evidence.
    if expected.is_none() {
        let details = &mut report.details;
        let bytes = serde_json::to_vec(&StagedIds::new(tasks)).unwrap_or_default();
        outputs.evidence = context.save_as_output("staged.json", bytes, details).await;
        outputs.table = save_table(
            context,
            "staged",
            tasks.table.clone().ok_or("no table of tasks was made")?,
            details,
        )
        .await;
    }
    Ok(report.with_outputs(outputs.into()))
}

/// Whether a scheduler still has the staged backup.
pub(crate) enum StagingStatus {
    /// It has exactly these tasks.
    Same,
    /// It does not have it and can no longer commit it.
    Gone(String),
    /// It did not answer.
    Unknown(String),
}

/// Checks whether the tasks with this digest are still staged.
pub(crate) async fn staging_status(
    context: &Context<'_>,
    url: &Text,
    cluster: &Text,
    digest: &Text,
) -> StagingStatus {
    match query_staged(context, url).await {
        Ok(answer) => match verify_cluster(&answer, cluster) {
            Ok(()) if answer.value.digest == digest.as_str() => StagingStatus::Same,
            Ok(()) => StagingStatus::Gone("something else is staged there".to_owned()),
            Err(why) => StagingStatus::Unknown(why),
        },
        Err(error) if is_nothing_staged(&error) => {
            StagingStatus::Gone("nothing is staged on the leader any more".to_owned())
        }
        Err(error) if error.is_refused() => StagingStatus::Gone(SCHEDULER_GONE.to_owned()),
        Err(error) => StagingStatus::Unknown(error.to_string()),
    }
}

/// Returns the staged tasks; an error if nothing is staged or if it is another cluster.
pub(crate) async fn fetch_staged_tasks(
    context: &Context<'_>,
    url: &Text,
    cluster: Option<&Text>,
) -> Result<Arc<TaskList>, String> {
    let answer = query_staged(context, url).await?;
    if let Some(cluster) = cluster {
        verify_cluster(&answer, cluster)?;
    }
    Ok(answer.value)
}

/// Compares a number of tasks with the expected number.
fn compare_task_count(
    count: usize,
    expected: Option<&Text>,
    verb: &str,
    noun: &str,
) -> CheckResult {
    let Some(expected) = expected else {
        return Ok(Report::passes(format!("{count} {noun}")));
    };
    if expected.as_str() == "none" {
        return Ok(Report::fails(format!(
            "{count} tasks are {verb}; there must be none"
        )));
    }
    let number: usize = parse_number(expected.as_str(), "a number of tasks")?;
    let mismatch = text_if(number != count, format!(", not {number}"));
    Ok(passes_if(
        number == count,
        format!("{count} {noun}{mismatch}"),
    ))
}

fn count_tasks(list: &TaskList) -> TaskCounts {
    let tasks = &list.side.tasks;
    let mut by_job: BTreeMap<&str, u64> = BTreeMap::new();
    for task in tasks.iter() {
        *by_job.entry(task.name).or_default() += 1;
    }
    let mut largest = Vec::from_iter(by_job);
    largest.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
    TaskCounts {
        tasks: tasks.len(),
        active: tasks.iter().filter(|task| task.state.is_active()).count(),
        jobs: largest.len(),
        by_job: largest
            .into_iter()
            .take(JOBS_MAX)
            .map(|(job, count)| (job.to_owned(), count))
            .collect(),
    }
}

async fn check_ready(
    context: &Context<'_>,
    url: &Text,
    cluster: &Text,
    staged: Option<&str>,
) -> CheckResult {
    let client = scheduler_client(context, url)?;
    let roles = match client.get_role_summary().await {
        Ok(answer) => answer,
        Err(error) if error.is_transient() => {
            return Ok(Report::fails(format!("the storage is not ready: {error}")));
        }
        Err(error) => return Err(error.to_string()),
    };
    verify_cluster(&roles, cluster)?;
    let tasks =
        TaskList::fetch(context, &client, ApiMethod::GetTasksWithoutConfigs, |_| ()).await?;
    let mut report = Report::passes(format!(
        "{} tasks in the storage, which is ready",
        tasks.value.len()
    ));
    if let Some(register) = staged {
        let earlier = context.first_result::<StagedTasks>(register);
        let earlier = earlier.ok_or_else(|| format!("{register} has no staged tasks"))?;
        // The digest also works on a machine that does not have the list.
        if earlier.digest != tasks.value.digest {
            let staged = StagedIds::load(context, earlier.evidence.as_ref()).await?;
            match staged.compare(&tasks.value) {
                Ok(changes) => report.seen += &phrase("; ", [changes], ""),
                Err(difference) => report = Report::fails(difference),
            }
        }
    }
    let known = client
        .get_jobs(None)
        .await
        .map_or_default(|jobs| jobs.value);
    let outputs = StoredTasks {
        living_jobs: tasks.value.living_jobs(&known),
        counts: count_tasks(&tasks.value),
        roles: roles.value.len(),
    };
    Ok(report.with_outputs(outputs.into()))
}
