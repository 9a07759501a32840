//! Checks that the leader's tasks agree with each other, with its updates, and with the master's tasks. After lost
//! entries, it runs with a wrong state and fails later.

use std::collections::{BTreeMap, BTreeSet};

use super::Schedulers;
use crate::doctor::{
    Doctor,
    check_up::{CheckKind, CheckRow},
};
use aurora::{
    brief::TaskBrief,
    consistency::{ConsistencyCheck, Inconsistency},
    impact::{LiveSide, MasterAnswer},
    mesos::state::FrameworkStatus,
    types::{JobKey, JobUpdateQuery, ScheduleStatus, ScheduledTask, TaskQuery},
    vars::SchedulerLifecycle,
};
use aurora_kinds::client::{ClientOptions, Credentials, SchedulerClient};
use text::{clean, compose::JoinExt as _, words::count};

/// With more running tasks, the whole list would burden the leader. It is then asked only about suspicious jobs.
const LISTED_TASKS_MAX: usize = 20_000;
const NAMED_MAX: usize = 3;
/// Longer than the time between the answers of the master and of the leader.
const SETTLED_MS: i64 = 20_000;

fn advice(doctor: &Doctor) -> String {
    let words = aurora::releases::ReleaseWords::of(
        aurora_kinds::site_release(doctor.inventory()).as_deref(),
    );
    format!(
        "kill such an instance with `aurora job kill CLUSTER/ROLE/ENV/JOB/INSTANCE`, and add it again with {}. End the older of two \
             updates with `{} abort`. Start no other update of these jobs before that",
        words.add_instance(),
        words.update()
    )
}

pub(super) fn leader_url(doctor: &Doctor, schedulers: &Schedulers) -> Option<String> {
    let (leader, _) = schedulers.iter().find(|(_, scheduler)| {
        let vars = scheduler.vars.as_ref();
        vars.is_some_and(|vars| vars.lifecycle().is_ok_and(SchedulerLifecycle::is_leading))
    })?;
    doctor.inventory().host_text(leader, "api_url")
}

/// Returns the tasks, and the client that got them.
pub(super) async fn ask(
    doctor: &Doctor,
    url: &str,
    query: &TaskQuery,
) -> Option<(SchedulerClient, Vec<ScheduledTask>)> {
    // Reading needs no login, and a scheduler refuses a wrong one. A proxy may require it.
    for credentials in [Credentials::None, super::options_of(doctor).credentials] {
        let options = ClientOptions {
            credentials,
            ..super::options_of(doctor)
        };
        let client = SchedulerClient::new(url, options).ok()?;
        let answer = match client.get_tasks_without_configs(query).await {
            // From 0.22 that call fails as soon as one task has no executor.
            Err(_) => client.get_tasks_status(query).await,
            answer => answer,
        };
        if let Ok(answer) = answer {
            return Some((client, answer.value));
        }
    }
    None
}

/// Returns no row if no leader lists its tasks: the rows of the leader and of the login say why.
pub(super) async fn rows(
    doctor: &Doctor,
    schedulers: &Schedulers,
    live: &LiveSide,
) -> Vec<CheckRow> {
    let mut query = TaskQuery::active();
    if let MasterAnswer::Answered(master) = &live.master
        && master
            .aurora_frameworks()
            .map(|framework| framework.tasks.len())
            .sum::<usize>()
            > LISTED_TASKS_MAX
    {
        let jobs = master
            .aurora_frameworks()
            .flat_map(aurora::consistency::jobs_that_run_twice);
        // A query without a job would list everything.
        query.job_keys = Some(jobs.chain([JobKey::new("-", "-", "-")]).collect());
    }
    let Some(url) = leader_url(doctor, schedulers) else {
        return Vec::new();
    };
    let Some((client, tasks)) = ask(doctor, &url, &query).await else {
        return Vec::new();
    };
    let mut check = ConsistencyCheck::default();
    tasks
        .iter()
        .for_each(|task| check.add_task(&TaskBrief::from_task(task)));
    // 0.5 has no updates.
    let updates = client
        .get_job_update_summaries(&JobUpdateQuery::active())
        .await
        .ok();
    for update in updates.iter().flat_map(|answer| &answer.value) {
        check.add_active_update(
            update,
            update
                .state
                .as_ref()
                .and_then(|state| state.created_timestamp_ms),
        );
    }
    let checked = match query.job_keys {
        Some(_) => "no instance runs twice".to_owned(),
        None => format!(
            "{}, one for each instance",
            count(tasks.len() as u64, "active task")
        ),
    };
    let mut rows = vec![judge(&check.finish(false), checked).with_advice(advice(doctor))];
    if query.job_keys.is_none() {
        rows.extend(compare_with_master(doctor, &url, &tasks, live).await);
    }
    rows
}

/// A difference is only a note: it is normal between a restore and the next reconciliation.
async fn compare_with_master(
    doctor: &Doctor,
    url: &str,
    active: &[ScheduledTask],
    live: &LiveSide,
) -> Option<CheckRow> {
    let master = live
        .master
        .state()
        .filter(|master| master.unlisted_tasks_reason().is_none())?;
    let mut registered = master
        .aurora_frameworks()
        .filter(|one| one.status == FrameworkStatus::Active);
    let (Some(framework), None) = (registered.next(), registered.next()) else {
        return None;
    };
    // The master was read first. A task that has changed since is no difference.
    let settled_ms = jiff::Timestamp::now().as_millisecond() - SETTLED_MS;
    let is_settled = |task: &ScheduledTask| task.last_event_ms() < Some(settled_ms);
    let known: BTreeSet<&str> = active.iter().map(ScheduledTask::id).collect();
    let mut unknown: BTreeMap<&str, &str> = (framework.tasks.alive())
        .filter(|task| !known.contains(task.id))
        .map(|task| (task.id, task.name))
        .collect();
    if !unknown.is_empty() {
        let (_, ended) = ask(doctor, url, &TaskQuery::ids(unknown.keys().copied())).await?;
        for task in ended.iter().filter(|task| !is_settled(task)) {
            unknown.remove(task.id());
        }
    }
    let dead = active.iter().filter(|task| {
        task.status == ScheduleStatus::Running
            && is_settled(task)
            && framework.tasks.find(task.id()).is_none()
    });
    let dead = dead.map(|task| task.job_key().unwrap_or_default().to_string());
    let parts = [
        describe_jobs(
            "the leader does not know",
            unknown.into_values().map(str::to_owned),
        ),
        describe_jobs("the master does not have", dead),
    ];
    let parts: Vec<String> = parts.into_iter().flatten().collect();
    (!parts.is_empty()).then(|| {
        CheckKind::Tasks.good(clean::line(format!("note: {}", parts.join("; "))).to_string())
    })
}

/// Takes the job of each task.
fn describe_jobs(lead: &str, jobs: impl Iterator<Item = String>) -> Option<String> {
    let jobs: Vec<String> = jobs.collect();
    let names = jobs
        .iter()
        .collect::<BTreeSet<_>>()
        .into_iter()
        .first_few(NAMED_MAX);
    (!jobs.is_empty()).then(|| {
        format!(
            "{lead} {} of {names}",
            count(jobs.len() as u64, "running task")
        )
    })
}

fn judge(found: &[Inconsistency], checked: String) -> CheckRow {
    if found.is_empty() {
        return CheckKind::Tasks.good(checked);
    }
    let mut named: Vec<_> = found
        .iter()
        .take(NAMED_MAX)
        .map(ToString::to_string)
        .collect();
    if found.len() > NAMED_MAX {
        named.push(format!("and {} more", found.len() - NAMED_MAX));
    }
    CheckKind::Tasks.bad(clean::line(named.join("; ")).to_string())
}
