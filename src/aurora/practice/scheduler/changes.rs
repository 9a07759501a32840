//! The few calls that really change jobs and quotas, so that the state can differ from a backup.

use aurora::value::Struct;

use super::{
    core::{Core, DriverRequest},
    log_output::{log_info, log_state_change},
    recovery::CallError,
    state::{
        is_active, job_key, job_path, new_task, save_quota, save_tasks, status, task_id, task_job,
        with_status,
    },
    thrift::{field, i32_of, struct_of, text, with_field},
};
use crate::plan::now_ms;

/// The default of `-max_tasks_per_job`.
const INSTANCES_MAX: i32 = 5000;

/// Sets a role's quota.
pub async fn set_quota(core: &Core, args: &Struct) -> Result<(), CallError> {
    core.check_ready()?;
    let op = save_quota(&text(args, 1), struct_of(args, 2));
    Ok(core.transact(vec![op]).await?)
}

/// Pauses an update. Those of a practice cluster only roll forward.
pub async fn pause_update(core: &Core, args: &Struct) -> Result<(), CallError> {
    const ROLL_FORWARD_PAUSED: i32 = 2;
    core.check_ready()?;
    let event = field(1, ROLL_FORWARD_PAUSED)
        .with(2, now_ms())
        .with(4, text(args, 3));
    Ok(core
        .transact(vec![field(15, field(1, event).with(3, struct_of(args, 1)))])
        .await?)
}

/// Creates a job's tasks, which the driver then starts.
pub async fn create_job(core: &Core, args: &Struct) -> Result<(), CallError> {
    core.check_ready()?;
    let job = struct_of(args, 1);
    let key = job_key(job.get_struct(9));
    let path = job_path(&key);
    if job.str(4).is_some() {
        let why = "Cron jobs may only be created/updated by calling scheduleCronJob.";
        return Err(CallError::Invalid(why.to_owned()));
    }
    let instances = i32_of(&job, 8).unwrap_or(1);
    if !(1..=INSTANCES_MAX).contains(&instances) || key.2.is_empty() {
        return Err(CallError::Invalid(
            "The instance count or the job key is not valid.".to_owned(),
        ));
    }
    let exists = {
        let state = core.state.borrow();
        state.crons.contains_key(&key)
            || state
                .tasks
                .values()
                .any(|task| task_job(task) == key && is_active(task))
    };
    if exists {
        return Err(CallError::Invalid(format!("Job already exists: {path}")));
    }
    let config = with_field(&struct_of(&job, 6), 28, struct_of(&job, 9));
    let now = now_ms();
    let tasks = (0..instances).map(|instance| {
        let task = new_task(&key, instance, config.clone());
        log_state_change("qtp-api", &task_id(&task), "INIT", "PENDING");
        with_status(&task, status::PENDING, now, None)
    });
    core.transact(vec![save_tasks(tasks.collect())]).await?;
    log_info(
        "qtp-api",
        "SchedulerThriftInterface",
        &format!("Launched {instances} tasks for {path}"),
    );
    core.send_to_driver(DriverRequest::LaunchPending);
    Ok(())
}
