//! `aurora`: calls the API of a scheduler.
//!
//! Before each change, a reading call must confirm the cluster's name. No changing call is sent twice: if its
//! answer is lost, the result is unknown. Right before a commit, the staged tasks are counted again. A commit
//! cannot be stopped once it is sent.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{committed, staged_table};
use crate::{
    action::{Action, NOT_A_LOOK, NOT_AN_ACTION},
    client::{Answer, Client, ClientError, ClientOptions, Sent},
    client_options,
    context::{ActionError, ActionResult, Context, finding},
};
use aurora::{
    api::Commit,
    selection::Selection,
    types::{ScheduledTask, TaskQuery},
};
use hosts::Precondition;
use runbook::{
    kind::{Change, Format, Reference, Spec},
    model::Danger,
    text::{Slot, Text},
};
use session::{Finding, Prediction, Report};
use text::digest::Sha256;

/// One call of a scheduler's API. `url` is the scheduler's base URL. The answer must come from the cluster `cluster`,
/// or the call is refused.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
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
        #[serde(default, skip_serializing_if = "Option::is_none")]
        digest: Option<Text>,
    },
    /// Request a backup now. The answer does not show whether it worked; the counters and the file do.
    Backup {
        /// Base URL.
        url: Text,
        /// Cluster name.
        cluster: Text,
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
        #[serde(default, skip_serializing_if = "Option::is_none")]
        tasks: Option<Text>,
        /// The `digest` of an earlier check: the same tasks must still be staged.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        digest: Option<Text>,
    },
    /// Check: the storage answers, because the log has been replayed. Outputs `tasks`, `active`, `by_job`, `roles`,
    /// `jobs`.
    Ready {
        /// Base URL.
        url: Text,
        /// Cluster name.
        cluster: Text,
        /// The number of tasks that the storage must have.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        tasks: Option<Text>,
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

impl Spec for Aurora {
    fn texts<'a>(&'a mut self, give: &mut dyn FnMut(Slot<'a>)) {
        match self {
            Self::Stage {
                url,
                cluster,
                backup: third,
            }
            | Self::DeleteStaged {
                url,
                cluster,
                tasks: third,
            } => {
                give(Slot::Plain(url));
                give(Slot::Plain(cluster));
                give(Slot::Plain(third));
            }
            Self::Commit {
                url,
                cluster,
                tasks,
                digest,
            } => {
                give(Slot::Plain(url));
                give(Slot::Plain(cluster));
                give(Slot::Plain(tasks));
                digest.iter_mut().for_each(|text| give(Slot::Plain(text)));
            }
            Self::Unload { url, cluster } | Self::Backup { url, cluster } => {
                give(Slot::Plain(url));
                give(Slot::Plain(cluster));
            }
            Self::Staged {
                url,
                cluster,
                tasks,
                digest,
            } => {
                give(Slot::Plain(url));
                give(Slot::Plain(cluster));
                tasks
                    .iter_mut()
                    .chain(digest.iter_mut())
                    .for_each(|text| give(Slot::Plain(text)));
            }
            Self::Ready {
                url,
                cluster,
                tasks,
            } => {
                give(Slot::Plain(url));
                give(Slot::Plain(cluster));
                tasks.iter_mut().for_each(|text| give(Slot::Plain(text)));
            }
            Self::Committed {
                url,
                cluster,
                digest,
                snapshot,
                after,
                quorum,
                among: _,
                path_var: _,
            } => {
                [url, cluster, digest, snapshot, after, quorum]
                    .into_iter()
                    .for_each(|text| give(Slot::Plain(text)));
            }
        }
    }

    fn change(&self) -> Option<Change> {
        Some(match self {
            // The steps after a lost `stage` or `commit` show whether it happened: they check what is staged, and
            // which snapshot the next leader applied. A single call cannot show it.
            Self::Stage { url, cluster, .. } => {
                let (url, cluster) = (url.clone(), cluster.clone());
                Change {
                    inverse: Some(Self::Unload { url, cluster }.into()),
                    ..Change::new("stages a backup")
                }
            }
            Self::Unload { url, cluster } => {
                let happened = Self::Staged {
                    url: url.clone(),
                    cluster: cluster.clone(),
                    tasks: Some(Text::from("none")),
                    digest: None,
                };
                Change {
                    happened: Some(happened.into()),
                    ..Change::new("discards the staged backup")
                }
            }
            Self::DeleteStaged { .. } => Change::new("removes tasks from the staged backup"),
            Self::Commit { .. } => Change {
                danger: Danger::PointOfNoReturn,
                ..Change::new("replaces the whole state of the scheduler")
            },
            Self::Backup { .. } => Change::new("requests a backup"),
            Self::Staged { .. } | Self::Ready { .. } | Self::Committed { .. } => return None,
        })
    }

    fn outputs(&self) -> Option<&'static [&'static str]> {
        match self {
            Self::Staged { .. } => Some(&[
                "tasks", "active", "jobs", "by_job", "ids", "digest", "evidence", "table",
            ]),
            Self::Ready { .. } => Some(&["tasks", "active", "by_job", "roles", "jobs"]),
            Self::Stage { .. }
            | Self::Unload { .. }
            | Self::DeleteStaged { .. }
            | Self::Commit { .. }
            | Self::Backup { .. }
            | Self::Committed { .. } => None,
        }
    }

    fn formats<'a>(&'a self, give: &mut dyn FnMut(&'a Text, Format<'a>)) {
        let (Self::Stage { url, .. }
        | Self::Unload { url, .. }
        | Self::DeleteStaged { url, .. }
        | Self::Commit { url, .. }
        | Self::Backup { url, .. }
        | Self::Staged { url, .. }
        | Self::Ready { url, .. }
        | Self::Committed { url, .. }) = self;
        give(url, Format::Url);
    }

    fn describe(&self) -> String {
        match self {
            Self::Stage {
                url,
                cluster,
                backup,
            } => format!("{} stageRecovery({backup}) in {cluster}", api(url)),
            Self::Unload { url, cluster } => format!("{} unloadRecovery() in {cluster}", api(url)),
            Self::DeleteStaged {
                url,
                cluster,
                tasks,
            } => {
                format!("{} deleteRecoveryTasks({tasks}) in {cluster}", api(url))
            }
            Self::Commit {
                url,
                cluster,
                tasks,
                ..
            } => {
                format!(
                    "{} commitRecovery() in {cluster}, {tasks} tasks staged",
                    api(url)
                )
            }
            Self::Backup { url, cluster } => format!("{} performBackup() in {cluster}", api(url)),
            Self::Staged {
                url,
                cluster,
                tasks,
                digest,
            } => {
                let same = if digest.is_some() {
                    ", the same tasks as before"
                } else {
                    ""
                };
                format!(
                    "{} queryRecovery() in {cluster}{}{same}",
                    api(url),
                    tasks_wanted(tasks.as_ref())
                )
            }
            Self::Ready {
                url,
                cluster,
                tasks,
            } => {
                format!(
                    "{} answers reads in {cluster}{}",
                    api(url),
                    tasks_wanted(tasks.as_ref())
                )
            }
            Self::Committed {
                url,
                cluster,
                snapshot,
                after,
                among,
                ..
            } => format!(
                "{} committed in {cluster}: the logs of {among} have the snapshot of {snapshot} ms after position {after}",
                api(url)
            ),
        }
    }

    fn references<'a>(&'a self, give: &mut dyn FnMut(&[&str], Reference<'a>)) {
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
pub(super) fn api(url: &Text) -> String {
    let base = url.as_str().trim_end_matches('/');
    if base.ends_with("/api") {
        base.to_owned()
    } else {
        format!("{base}/api")
    }
}

fn tasks_wanted(tasks: Option<&Text>) -> String {
    match tasks.map(Text::as_str) {
        None => String::new(),
        Some("none") => ", no tasks".to_owned(),
        Some(tasks) => format!(", {tasks} tasks"),
    }
}

/// Maximum number of task ids in outputs; the evidence file has all of them.
const SAMPLE: usize = 200;
/// Number of tasks to delete per call: the scheduler logs each call completely.
const DELETE_BATCH: usize = 500;
/// Maximum number of missing ids in a message.
const MISSING_SHOWN: usize = 5;
/// Maximum number of jobs in outputs, those with the most tasks first.
const JOBS_MAX: usize = 500;
/// The scheduler's answer if no backup is staged.
const NOTHING_STAGED: &str = "No backup loaded.";
/// An id that no task has, to ask whether a backup is staged without fetching it.
const NO_TASK: &str = "firstlight-no-such-task";
/// Longest wait for data: a scheduler needs some seconds to stage a large backup.
const SILENCE_MAX: Duration = Duration::from_mins(2);

#[async_trait]
impl Action for Aurora {
    async fn look(&self, context: &Context<'_>) -> Result<Report, String> {
        match self {
            Aurora::Staged {
                url,
                cluster,
                tasks,
                digest,
            } => staged(context, url, cluster, tasks.as_ref(), digest.as_ref()).await,
            Aurora::Ready {
                url,
                cluster,
                tasks,
            } => ready(context, url, cluster, tasks.as_ref()).await,
            Aurora::Committed {
                url,
                cluster,
                digest,
                snapshot,
                after,
                among,
                path_var,
                quorum,
            } => {
                let wanted = committed::Wanted {
                    url,
                    cluster,
                    digest,
                    snapshot,
                    after,
                    among,
                    path_var,
                    quorum,
                };
                committed::look(context, &wanted).await
            }
            Aurora::Stage { .. }
            | Aurora::Unload { .. }
            | Aurora::DeleteStaged { .. }
            | Aurora::Commit { .. }
            | Aurora::Backup { .. } => Err(NOT_A_LOOK.to_owned()),
        }
    }

    async fn act(&self, context: &Context<'_>) -> ActionResult {
        let (url, cluster) = address(self);
        let client = client(context, url.as_str())
            .map_err(|error| ActionError::Failed(error.to_string()))?;
        let caller = Caller {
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
            Aurora::Staged { .. } | Aurora::Ready { .. } | Aurora::Committed { .. } => {
                Err(ActionError::Failed(NOT_AN_ACTION.to_owned()))
            }
        }
    }

    async fn predict(&self, context: &Context<'_>) -> Option<Prediction> {
        let (url, cluster) = address(self);
        let what = match self {
            Aurora::Stage { backup, .. } => format!("stage {backup}"),
            Aurora::Unload { .. } => "unload the staged backup".to_owned(),
            Aurora::DeleteStaged { tasks, .. } => format!("delete from the staged backup: {tasks}"),
            Aurora::Commit { tasks, .. } => {
                format!("overwrite the log with the {tasks} staged tasks")
            }
            Aurora::Backup { .. } => "ask for a backup".to_owned(),
            Aurora::Staged { .. } | Aurora::Ready { .. } | Aurora::Committed { .. } => return None,
        };
        let now = staged(context, url, cluster, None, None)
            .await
            .unwrap_or_else(Report::unknown);
        let possible = if now.finding == Finding::Unknown {
            Finding::Unknown
        } else {
            Finding::Holds
        };
        Some(Prediction::new(
            possible,
            format!("would {what} at {url}; now: {}", now.seen),
        ))
    }

    fn preconditions(&self, _: &Context<'_>, _: &Report) -> Vec<Precondition> {
        Vec::new()
    }
}

/// A backup is staged in the memory of one process.
const GONE: &str = "that scheduler is not running, so its staged backup is gone";

/// Creates a client for one scheduler with the remaining time.
pub(super) fn client(context: &Context<'_>, url: &str) -> Result<Client, ClientError> {
    let total = context.time_left();
    let connect_timeout = total.mul_f32(0.5).min(Duration::from_secs(5));
    let read_timeout = total.min(SILENCE_MAX);
    let total_timeout = total.mul_f32(0.95);
    let options = client_options(&context.world.inventory.api, &context.world.hosts)?;
    Client::new(
        url,
        ClientOptions {
            connect_timeout,
            read_timeout,
            total_timeout,
            ..options
        },
    )
}

fn of_cluster<T>(answer: &Answer<T>, cluster: &Text) -> Result<(), String> {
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
fn not_begun(error: &ClientError) -> ActionError {
    ActionError::Refused(format!("{error}; nothing was changed"))
}

/// Converts the error of a changing call.
fn ended(error: &ClientError) -> ActionError {
    let lost = if let ClientError::Status { status, .. } = error {
        *status >= 500
    } else {
        matches!(
            error,
            ClientError::NotThrift { .. }
                | ClientError::NoResult { .. }
                | ClientError::TooLarge { .. }
        ) || error.sent() == Sent::Maybe
    };
    if lost {
        return ActionError::InDoubt(format!("{error}; it may have happened"));
    }
    ActionError::Failed(error.to_string())
}

fn address(aurora: &Aurora) -> (&Text, &Text) {
    match aurora {
        Aurora::Stage { url, cluster, .. }
        | Aurora::Unload { url, cluster }
        | Aurora::DeleteStaged { url, cluster, .. }
        | Aurora::Commit { url, cluster, .. }
        | Aurora::Backup { url, cluster }
        | Aurora::Staged { url, cluster, .. }
        | Aurora::Ready { url, cluster, .. }
        | Aurora::Committed { url, cluster, .. } => (url, cluster),
    }
}

struct Caller<'a> {
    context: &'a Context<'a>,
    client: Client,
    cluster: &'a Text,
}

impl Caller<'_> {
    /// Checks that the storage answers and belongs to the right cluster.
    async fn identify(&self) -> Result<(), ActionError> {
        let answer = self
            .client
            .get_role_summary()
            .await
            .map_err(|error| not_begun(&error))?;
        of_cluster(&answer, self.cluster)
            .map_err(|why| ActionError::Refused(format!("{why}; nothing was sent")))?;
        self.not_stopped()
    }

    fn not_stopped(&self) -> Result<(), ActionError> {
        if self.context.stop.is_stopped() {
            return Err(ActionError::Cancelled(
                "stopped before anything was sent".to_owned(),
            ));
        }
        Ok(())
    }

    /// Returns the staged tasks that match a query; `None` if nothing is staged. Refuses the answer of another
    /// cluster.
    async fn staged(&self, query: &TaskQuery) -> Result<Option<Vec<ScheduledTask>>, ActionError> {
        match self.client.query_recovery(query).await {
            Ok(answer) => {
                of_cluster(&answer, self.cluster)
                    .map_err(|why| ActionError::Refused(format!("{why}; nothing was sent")))?;
                Ok(Some(answer.value))
            }
            Err(error) if is_nothing_staged(&error) => Ok(None),
            Err(error) => Err(not_begun(&error)),
        }
    }

    async fn stage(&self, backup: &str) -> ActionResult {
        self.identify().await?;
        // A scheduler can stage only one backup.
        if self.staged(&TaskQuery::ids([NO_TASK])).await?.is_some() {
            self.client
                .unload_recovery()
                .await
                .map_err(|error| ended(&error))?;
        }
        self.client
            .stage_recovery(backup)
            .await
            .map_err(|error| ended(&error))?;
        Ok(Report::holds(format!(
            "staged {backup} at {}",
            self.client.base_url()
        )))
    }

    async fn unload(&self) -> ActionResult {
        let query = TaskQuery::ids([NO_TASK]);
        match self.client.query_recovery(&query).await {
            Ok(answer) => of_cluster(&answer, self.cluster).map_err(ActionError::Refused)?,
            Err(error) if is_nothing_staged(&error) => {
                return Ok(Report::holds("nothing is staged: nothing to unload"));
            }
            Err(error) if error.is_refused() => return Ok(Report::holds(GONE)),
            Err(error) => return Err(not_begun(&error)),
        }
        self.client
            .unload_recovery()
            .await
            .map_err(|error| ended(&error))?;
        Ok(Report::holds(format!(
            "unloaded the staged backup at {}",
            self.client.base_url()
        )))
    }

    async fn delete(&self, tasks: &str) -> ActionResult {
        let selection = Selection::parse(tasks)
            .map_err(|error| ActionError::Failed(format!("{error}; nothing was sent")))?;
        let Some(staged) = self.staged(&TaskQuery::default()).await? else {
            return Err(ActionError::Failed(
                "nothing is staged; nothing was sent".to_owned(),
            ));
        };
        if let Selection::Ids(ids) = &selection {
            let there: BTreeSet<&str> = staged.iter().map(ScheduledTask::id).collect();
            let missing: Vec<&str> = ids
                .iter()
                .map(String::as_str)
                .filter(|id| !there.contains(id))
                .take(MISSING_SHOWN)
                .collect();
            if !missing.is_empty() {
                return Err(ActionError::Failed(format!(
                    "not staged: {}; nothing was sent",
                    missing.join(", ")
                )));
            }
        }
        let meant: Vec<&str> = staged
            .iter()
            .filter(|task| selection.fits(task))
            .map(ScheduledTask::id)
            .collect();
        if meant.is_empty() {
            return Err(ActionError::Failed(
                "no staged task matches; nothing was sent".to_owned(),
            ));
        }
        let batches = meant.len().div_ceil(DELETE_BATCH);
        for (at, batch) in meant.chunks(DELETE_BATCH).enumerate() {
            // If this is interrupted, the next run with the same selection deletes the rest.
            self.not_stopped()?;
            self.delete_batch(batch).await?;
            self.context.sink.note(&format!(
                "deleted {} tasks (batch {} of {batches})",
                batch.len(),
                at + 1
            ));
        }
        Ok(Report::holds(format!(
            "deleted {} of {} tasks from the staged backup",
            meant.len(),
            staged.len()
        )))
    }

    /// Deletes some staged tasks and checks that they are gone, because the answer does not say so.
    async fn delete_batch(&self, ids: &[&str]) -> Result<(), ActionError> {
        // An empty query would match every task.
        if ids.is_empty() {
            return Err(ActionError::Failed(
                "no task was given; nothing was sent".to_owned(),
            ));
        }
        let query = TaskQuery::ids(ids.iter().copied());
        self.client
            .delete_recovery_tasks(&query)
            .await
            .map_err(|error| ended(&error))?;
        match self.staged(&query).await {
            Ok(Some(left)) if left.is_empty() => Ok(()),
            Ok(Some(left)) => Err(ActionError::Failed(format!(
                "{} of {} tasks are still staged",
                left.len(),
                ids.len()
            ))),
            Ok(None) => Err(ActionError::Failed("nothing is staged any more".to_owned())),
            Err(_) => Err(ActionError::InDoubt(
                "the scheduler accepted the call, but does not say what is staged now".to_owned(),
            )),
        }
    }

    async fn commit(&self, tasks: &str, digest: Option<&Text>) -> ActionResult {
        let Ok(wanted) = tasks.trim().parse::<usize>() else {
            return Err(ActionError::Refused(format!(
                "{tasks:?} is not a number of tasks; nothing was sent"
            )));
        };
        let Some(staged) = self.staged(&TaskQuery::default()).await? else {
            return Err(ActionError::Refused(
                "nothing is staged; nothing was sent".to_owned(),
            ));
        };
        if staged.len() != wanted {
            let why = format!(
                "{} tasks are staged, not the {wanted} that were confirmed; nothing was sent",
                staged.len()
            );
            return Err(ActionError::Refused(why));
        }
        if digest.is_some_and(|wanted| wanted.as_str() != digest_of(&staged)) {
            let why = "the number of staged tasks is the confirmed one, but they are other tasks: someone else has \
                       staged something; nothing was sent";
            return Err(ActionError::Refused(why.to_owned()));
        }
        self.not_stopped()?;
        self.context.sink.note(&format!(
            "commitRecovery to {}: sent once",
            self.client.base_url()
        ));
        match self.client.commit_recovery().await {
            Commit::Committed => Ok(Report::holds(format!(
                "committed {wanted} tasks; the leader steps down"
            ))),
            Commit::NotCommitted { text } => {
                Err(ActionError::Failed(format!("not committed: {text}")))
            }
            Commit::Unknown { why } => Err(ActionError::InDoubt(format!(
                "{why}; it was probably committed, and is not sent again"
            ))),
        }
    }

    async fn backup(&self) -> ActionResult {
        self.identify().await?;
        self.client
            .perform_backup()
            .await
            .map_err(|error| ended(&error))?;
        Ok(Report::holds(
            "asked for a backup; the scheduler's counters and the file show whether it was written",
        ))
    }
}

async fn staged(
    context: &Context<'_>,
    url: &Text,
    cluster: &Text,
    wanted: Option<&Text>,
    digest: Option<&Text>,
) -> Result<Report, String> {
    let client = client(context, url.as_str())?;
    let none_wanted = wanted.is_some_and(|text| text.as_str() == "none");
    let answer = match client.query_recovery(&TaskQuery::default()).await {
        Ok(answer) => answer,
        Err(error) if is_nothing_staged(&error) => {
            return Ok(Report::new(finding(none_wanted), "nothing is staged"));
        }
        Err(error) if none_wanted && error.is_refused() => return Ok(Report::holds(GONE)),
        Err(error) => return Err(error.to_string()),
    };
    of_cluster(&answer, cluster)?;
    let tasks = &answer.value;
    let mut report = judged(tasks.len(), wanted, "staged", "staged tasks")?;
    let mut outputs = outputs(tasks);
    let ids = digest_of(tasks);
    if let Some(wanted) = digest
        && wanted.as_str() != ids
    {
        report.finding = Finding::Fails;
        report.seen = format!(
            "{}; these are not the tasks that you saw: something else was staged",
            report.seen
        );
    }
    let mut details = Vec::new();
    if let Some(members) = outputs.as_object_mut() {
        members.insert("digest".to_owned(), json!(ids));
        // A check that only compares the number of tasks keeps no evidence.
        if wanted.is_none() {
            let ids: BTreeSet<&str> = tasks.iter().map(ScheduledTask::id).collect();
            let bytes = serde_json::to_vec(&json!({ "ids": ids })).unwrap_or_default();
            members.insert(
                "evidence".to_owned(),
                context
                    .keep_as_output("staged.json", bytes, &mut details)
                    .await,
            );
            let table = match staged_table::bytes(tasks) {
                Ok(bytes) => {
                    context
                        .keep_as_output(
                            &format!("staged{}", text::table::FILE_ENDS),
                            bytes,
                            &mut details,
                        )
                        .await
                }
                Err(why) => {
                    details.push(format!("the task table: {why}"));
                    Value::Null
                }
            };
            members.insert("table".to_owned(), table);
        }
    }
    Ok(report.with_details(details).with_outputs(outputs))
}

/// Whether a scheduler still has the staged backup.
pub(super) enum Staging {
    /// It has exactly these tasks.
    Same,
    /// It does not have it and can no longer commit it.
    Gone(String),
    /// It did not answer.
    Unknown(String),
}

/// Checks whether the tasks with this digest are still staged.
pub(super) async fn staging(
    context: &Context<'_>,
    url: &Text,
    cluster: &Text,
    digest: &Text,
) -> Staging {
    let client = match client(context, url.as_str()) {
        Ok(client) => client,
        Err(error) => return Staging::Unknown(error.to_string()),
    };
    match client.query_recovery(&TaskQuery::default()).await {
        Ok(answer) => match of_cluster(&answer, cluster) {
            Ok(()) if digest_of(&answer.value) == digest.as_str() => Staging::Same,
            Ok(()) => Staging::Gone("something else is staged there".to_owned()),
            Err(why) => Staging::Unknown(why),
        },
        Err(error) if is_nothing_staged(&error) => {
            Staging::Gone("nothing is staged on the leader any more".to_owned())
        }
        Err(error) if error.is_refused() => Staging::Gone(GONE.to_owned()),
        Err(error) => Staging::Unknown(error.to_string()),
    }
}

/// Returns the SHA-256 of the sorted ids, one per line, to compare two lists of tasks.
fn digest_of(tasks: &[ScheduledTask]) -> String {
    let ids: BTreeSet<&str> = tasks.iter().map(ScheduledTask::id).collect();
    let mut digest = Sha256::new();
    for id in ids {
        digest.update(id.as_bytes());
        digest.update(b"\n");
    }
    digest.hex()
}

/// Returns the staged tasks; an error if nothing is staged or if it is another cluster.
pub(super) async fn staged_tasks(
    context: &Context<'_>,
    url: &Text,
    cluster: Option<&Text>,
) -> Result<Vec<ScheduledTask>, String> {
    let client = client(context, url.as_str())?;
    let answer = client.query_recovery(&TaskQuery::default()).await?;
    if let Some(cluster) = cluster {
        of_cluster(&answer, cluster)?;
    }
    Ok(answer.value)
}

/// Compares a number of tasks with the expected number.
fn judged(count: usize, wanted: Option<&Text>, verb: &str, noun: &str) -> Result<Report, String> {
    let Some(wanted) = wanted else {
        return Ok(Report::holds(format!("{count} {noun}")));
    };
    if wanted.as_str() == "none" {
        return Ok(Report::new(
            finding(false),
            format!("{count} tasks are {verb}; there must be none"),
        ));
    }
    let number: usize = wanted
        .as_str()
        .trim()
        .parse()
        .map_err(|_| format!("{:?} is not a number of tasks", wanted.as_str()))?;
    let words = if number == count {
        format!("{count} {noun}")
    } else {
        format!("{count} {noun}, not {number}")
    };
    Ok(Report::new(finding(number == count), words))
}

fn outputs(tasks: &[ScheduledTask]) -> Value {
    let mut by_job: BTreeMap<String, u64> = BTreeMap::new();
    for task in tasks {
        *by_job
            .entry(
                task.job_key()
                    .map(|key| key.to_string())
                    .unwrap_or_default(),
            )
            .or_default() += 1;
    }
    let active = tasks.iter().filter(|task| task.status.is_active()).count();
    let mut ids: Vec<&str> = tasks.iter().map(ScheduledTask::id).collect();
    ids.sort_unstable();
    ids.truncate(SAMPLE);
    let jobs = by_job.len();
    let mut largest: Vec<(String, u64)> = by_job.into_iter().collect();
    largest.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
    let by_job: BTreeMap<String, u64> = largest.into_iter().take(JOBS_MAX).collect();
    json!({ "tasks": tasks.len(), "active": active, "jobs": jobs, "by_job": by_job, "ids": ids })
}

async fn ready(
    context: &Context<'_>,
    url: &Text,
    cluster: &Text,
    wanted: Option<&Text>,
) -> Result<Report, String> {
    let client = client(context, url.as_str())?;
    let roles = match client.get_role_summary().await {
        Ok(answer) => answer,
        Err(error) if error.is_transient() => {
            return Ok(Report::fails(format!("the storage is not ready: {error}")));
        }
        Err(error) => return Err(error.to_string()),
    };
    of_cluster(&roles, cluster)?;
    let tasks = client
        .get_tasks_without_configs(&TaskQuery::default())
        .await?;
    let report = judged(
        tasks.value.len(),
        wanted,
        "stored",
        "tasks in the storage, which is ready",
    )?;
    let mut outputs = outputs(&tasks.value);
    if let Some(members) = outputs.as_object_mut() {
        members.insert("roles".to_owned(), json!(roles.value.len()));
        members.remove("ids");
    }
    Ok(report.with_outputs(outputs))
}
