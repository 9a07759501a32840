//! Checks that the leader's tasks and updates agree. After lost entries, it runs with a wrong state and fails later.

use super::Schedulers;
use crate::doctor::{
    Doctor,
    check_up::{CheckKind, CheckRow},
};
use aurora::{
    brief::TaskBrief,
    consistency::{ConsistencyCheck, Inconsistency},
    impact::{LiveSide, MasterAnswer},
    types::{JobKey, JobUpdateQuery, ScheduledTask, TaskQuery},
    vars::SchedulerLifecycle,
};
use aurora_kinds::client::{ClientOptions, Credentials, SchedulerClient};
use text::{clean, words::count};

/// With more running tasks, the whole list would burden the leader. It is then asked only about suspicious jobs.
const LISTED_TASKS_MAX: usize = 20_000;
const NAMED_MAX: usize = 3;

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
pub(super) async fn row(
    doctor: &Doctor,
    schedulers: &Schedulers,
    live: &LiveSide,
) -> Option<CheckRow> {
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
    let (client, tasks) = ask(doctor, &leader_url(doctor, schedulers)?, &query).await?;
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
    Some(judge(&check.finish(false), checked).with_advice(advice(doctor)))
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
    CheckKind::Tasks.bad(clean::line(named.join("; ")))
}
