//! The ordinary work of a busy cluster: cron replaces an overdue run, an update rolls, and one job keeps crashing.

use std::time::Duration;

use aurora::value::{Struct, TType};

use super::{
    DRAINED_HOST, Generator, Job, SchedulerStore, active_task, field, is_active, job, quota,
    save_cron, save_tasks, set_of, status, task_config, task_id, update_event, update_key,
    update_status, with_field, with_status,
};
use crate::scheduler::{
    state::task_job,
    thrift::{i64_of, struct_of, structs, text},
};

/// The time between two rounds on a real cluster.
pub const ROUND: Duration = Duration::from_mins(5);
const SCHEDULE: &str = "*/5 * * * *";
/// Ended tasks are kept for this long, whatever the cluster's speed.
const HISTORY_MS: i64 = 300_000;

const ROLE: &str = "shop";
const CRON: Job = job(ROLE, "prod", "export", 2, 0.5, 512);
const ROLLING: Job = job(ROLE, "prod", "web", 4, 0.5, 512);
const CRASHING: Job = job(ROLE, "prod", "mailer", 1, 0.5, 512);

/// It has its own random numbers, so that the other jobs are the same as without it.
fn generator(state: &SchedulerStore, seed: u64, now_ms: i64) -> Generator {
    let hosts = state.hosts.iter().take(DRAINED_HOST);
    Generator {
        hosts: hosts
            .map(|(name, host)| (name.clone(), text(host, 4)))
            .collect(),
        ..Generator::new(seed ^ 0xB5, now_ms)
    }
}

/// Creates the three jobs, and starts the update.
pub(super) fn jobs(state: &SchedulerStore, seed: u64, at_ms: i64) -> Vec<Struct> {
    const KILL_EXISTING: i32 = 0;
    let mut generator = generator(state, seed, at_ms);
    let cron = struct_of(&struct_of(&save_cron(&CRON, SCHEDULE), 2), 2);
    let mut ops = vec![
        quota((ROLE, 10.0)),
        field(2, field(2, with_field(&cron, 5, KILL_EXISTING))),
    ];
    ops.extend([ROLLING, CRASHING].map(|job| save_tasks(generator.tasks(&job, at_ms))));
    ops.extend(generator.update(&ROLLING, at_ms + 60_000));
    ops
}

/// That update never ends, so that each training meets it.
pub fn is_own_update(key: &Struct) -> bool {
    *key == update_key(&ROLLING)
}

#[derive(Default)]
pub struct Round {
    pub ops: Vec<Struct>,
    /// For the master: the ids of the ended tasks, and the new tasks.
    pub ended: Vec<String>,
    pub started: Vec<Struct>,
}

impl Round {
    /// A job that was killed stays dead, and a paused update waits.
    pub fn after(state: &SchedulerStore, now_ms: i64) -> Self {
        let (mut round, mut generator) = (Self::default(), generator(state, now_ms as u64, now_ms));
        let mut start = |job: &Job, instance: i32| {
            let steps =
                [status::PENDING, status::ASSIGNED, status::RUNNING].map(|status| (status, 0));
            generator.task_at(job, instance, now_ms, Some(instance as usize), &steps)
        };
        let has_schedule = state.crons.keys().any(|(role, ..)| role == ROLE);
        for instance in (0..CRON.instances).filter(|_| has_schedule) {
            if let Some(overdue) = active_task(state, &CRON, instance) {
                round.kill(overdue, now_ms, "Killed by cronScheduler");
            }
            let run = start(&CRON, instance);
            round.started.push(with_field(
                &run,
                1,
                with_field(&struct_of(&run, 1), 4, task_config(&CRON, false)),
            ));
        }
        if let Some(task) = active_task(state, &CRASHING, 0) {
            round.end(with_status(
                task,
                status::FAILED,
                now_ms,
                Some("Command exited with 1"),
            ));
            round
                .started
                .push(with_field(&start(&CRASHING, 0), 5, task_id(task)));
        }
        if state
            .active_updates()
            .contains(&(update_key(&ROLLING), update_status::ROLLING_FORWARD))
        {
            let instances = (0..ROLLING.instances)
                .filter_map(|instance| Some((instance, active_task(state, &ROLLING, instance)?)));
            match instances.min_by_key(|(_, task)| last_event_ms(task)) {
                Some((instance, oldest)) => {
                    round.kill(oldest, now_ms, "Killed for job update.");
                    round.started.push(start(&ROLLING, instance));
                }
                None => round
                    .ops
                    .push(update_event(&ROLLING, update_status::ABORTED, now_ms)),
            }
        }
        let old = state.tasks.values().filter(|task| {
            !is_active(task)
                && task_job(task).0 == ROLE
                && last_event_ms(task) < now_ms - HISTORY_MS
        });
        let old: Vec<_> = old.map(|task| task_id(task).into()).collect();
        round
            .ops
            .extend((!old.is_empty()).then(|| field(7, field(1, set_of(TType::String, old)))));
        round
            .ops
            .extend((!round.started.is_empty()).then(|| save_tasks(round.started.clone())));
        round
    }

    fn kill(&mut self, task: &Struct, now_ms: i64, why: &str) {
        let killing = with_status(task, status::KILLING, now_ms, Some(why));
        self.ops.push(save_tasks(vec![killing.clone()]));
        self.end(with_status(&killing, status::KILLED, now_ms, None));
    }

    fn end(&mut self, task: Struct) {
        self.ended.push(task_id(&task));
        self.ops.push(save_tasks(vec![task]));
    }
}

fn last_event_ms(task: &Struct) -> i64 {
    structs(task, 4).last().map_or(0, |event| i64_of(event, 1))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        Scenario,
        history::{apply, generate},
    };

    #[test]
    fn a_busy_cluster_has_the_same_other_tasks_and_stays_as_large() {
        const NOW: i64 = 1_795_363_857_000;
        for (scenario, replaced) in [(Scenario::Healthy, 4), (Scenario::KilledJobs, 2)] {
            let [idle, mut busy] =
                [false, true].map(|is_busy| generate(scenario, 7, 60.0, 3, NOW, is_busy).state);
            let mut sizes = Vec::new();
            for minute in 0..20 {
                let round = Round::after(&busy, NOW + minute * 60_000);
                assert_eq!(round.started.len(), replaced);
                apply(&mut busy, round.ops);
                sizes.push(busy.tasks.len());
            }
            assert_eq!(sizes[10], sizes[19]);
            busy.tasks.retain(|_, task| task_job(task).0 != ROLE);
            assert_eq!(busy.tasks, idle.tasks);
        }
    }
}
