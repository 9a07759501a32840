//! The work of a leader after it has registered: it continues with tasks and updates that were in progress when its
//! state was saved, and reconciles its tasks with the master.
//!
//! Here a restored backup meets reality: running tasks that it does not know are killed, and its lost tasks are
//! restarted. The rules are those of the real task state machine for the statuses that the practice master can report.

use std::time::Duration;

use aurora::value::Struct;
use serde::{Serialize, de::DeserializeOwned};
use tokio::{
    sync::mpsc,
    time::{Instant, Interval, MissedTickBehavior, interval_at, sleep_until},
};

use super::{
    core::{Core, DriverRequest},
    driver::{Driver, master_task},
    log_output::{log_error, log_info, log_state_change},
    state::{
        assign_to_agent, host_mode, is_on_agent, job_key, mode, new_task, save_host, save_tasks,
        save_update_event, status, task_config, task_id, task_instance, task_job, task_status,
        with_status,
    },
    thrift::{field, text, with_field},
};
use crate::{
    history::busy,
    master::{KillRequest, LaunchRequest, ReconcileRequest, TaskStatus},
    plan::now_ms,
    web,
};

/// `JobUpdateStatus` of updates that continue, each with the status that it gets.
const ROLLING: [(i32, i32); 2] = [(0, 4), (1, 5)];
/// The longest time of a task between two states: `-transient_task_state_timeout`.
const TRANSIENT_TIMEOUT: Duration = Duration::from_mins(5);
/// The time that the rest of a resumed update needs.
const UPDATE_DURATION: Duration = Duration::from_mins(2);

const STATUS_THREAD: &str = "TaskStatusHandlerImpl";

/// A leader that is registered with a master. Its methods return `None` if the master or the storage fails.
pub struct RegisteredLeader<'a> {
    pub core: &'a Core,
    pub driver: &'a Driver,
    /// The master's `host:port`.
    pub master: &'a str,
    pub framework_id: &'a str,
}

impl RegisteredLeader<'_> {
    /// Does everything that happens while the scheduler is registered. Returns only after a failure.
    pub async fn serve(&self, requests: &mut mpsc::Receiver<DriverRequest>) -> Option<()> {
        let Core { flags, plan, .. } = self.core;
        self.core.registered.set(true);
        // The real scheduler rounds these times down to whole minutes.
        let [initial, spread, explicit, implicit] = [
            "reconciliation_initial_delay",
            "reconciliation_schedule_spread",
            "reconciliation_explicit_interval",
            "reconciliation_implicit_interval",
        ]
        .map(|name| plan.compress_time(Duration::from_mins(flags.time(name).as_secs() / 60)));
        let now = Instant::now();
        let mut explicit = ticker(now, initial, explicit);
        let mut implicit = ticker(now, initial + spread, implicit);
        let is_old = plan.release.is_old();
        // A real GC executor comes at a random time in its interval.
        let gc_interval = plan.compress_time(flags.time("executor_gc_interval"));
        let mut gc = ticker(now, gc_interval / 2, gc_interval);
        let has_gc = !flags.text("gc_executor_path").is_empty();
        let (transient, updates) = (self.transient_tasks(), self.rolling_updates());
        let (mut timeouts_done, mut updates_done) = (transient.is_empty(), updates.is_empty());
        for (key, _) in &updates {
            let (role, environment, name) = job_key(key.get_struct(1));
            let text = format!(
                "Automatically resuming update IJobUpdateKey{{job=IJobKey{{role={role}, environment={environment}, \
                 name={name}}}, id={}}}",
                text(key, 2)
            );
            log_info(
                "JobUpdateEventSubscriber STARTING",
                "JobUpdateControllerImpl",
                &text,
            );
        }
        self.reschedule().await?;
        let pause = plan.for_size(plan.compress_time(busy::ROUND).max(Duration::from_secs(2)));
        let mut rounds = ticker(now, Duration::ZERO, pause);
        let transient_timeout = plan.compress_time(TRANSIENT_TIMEOUT);
        // On a slow machine, several timers are due at once. They must still act in their real order.
        let mut awaits_explicit = !is_old && initial < transient_timeout;
        loop {
            let awaits_timeouts = !timeouts_done && transient_timeout < initial + spread;
            tokio::select! {
                _ = rounds.tick(), if plan.busy => self.do_routine().await,
                _ = gc.tick(), if has_gc => self.collect_garbage().await,
                _ = explicit.tick(), if !is_old => {
                    awaits_explicit = false;
                    self.reconcile_explicitly().await
                }
                _ = implicit.tick(), if !is_old && !awaits_explicit && !awaits_timeouts => self.reconcile_implicitly().await,
                Some(request) = requests.recv() => match request {
                    DriverRequest::ReconcileExplicitly => self.reconcile_explicitly().await,
                    DriverRequest::ReconcileImplicitly => self.reconcile_implicitly().await,
                    DriverRequest::LaunchPending => self.launch_pending().await,
                },
                () = sleep_until(now + transient_timeout), if !timeouts_done && !awaits_explicit => {
                    timeouts_done = true;
                    self.time_out(&transient).await
                }
                () = sleep_until(now + plan.compress_time(UPDATE_DURATION)), if !updates_done => {
                    updates_done = true;
                    self.finish_updates(&updates).await
                }
            }?;
        }
    }

    async fn do_routine(&self) -> Option<()> {
        let (_working, now) = (self.core.routine.lock().await, now_ms());
        let round = busy::Round::after(&self.core.state.borrow(), now);
        // As in Aurora, a task ends on the master first, and starts in the log first.
        for id in &round.ended {
            self.kill(id, "the routine of a busy cluster").await?;
        }
        self.transact(round.ops).await?;
        let tasks = round
            .started
            .iter()
            .map(|task| master_task(task, self.framework_id, now))
            .collect();
        self.call::<Vec<TaskStatus>>("launch", &LaunchRequest { tasks })
            .await
            .map(drop)
    }

    async fn call<A: DeserializeOwned>(
        &self,
        endpoint: &str,
        request: &impl Serialize,
    ) -> Option<A> {
        let response = self.driver.post(self.master, endpoint, request).await?;
        web::decode(response.error_for_status().ok()?).await
    }

    async fn kill(&self, id: &str, reason: &str) -> Option<()> {
        self.call("kill", &KillRequest::new(self.framework_id, id, reason))
            .await
    }

    async fn transact(&self, ops: Vec<Struct>) -> Option<()> {
        if ops.is_empty() {
            return Some(());
        }
        self.core.transact(ops).await.ok()
    }

    async fn save(&self, tasks: Vec<Struct>) -> Option<()> {
        if tasks.is_empty() {
            return Some(());
        }
        self.transact(vec![save_tasks(tasks)]).await
    }

    fn task(&self, id: &str) -> Option<Struct> {
        self.core.state.borrow().tasks.get(id).cloned()
    }

    fn status(&self, id: &str) -> Option<i32> {
        self.core.state.borrow().tasks.get(id).map(task_status)
    }

    /// Returns the tasks that are between two states, each with its status.
    fn transient_tasks(&self) -> Vec<(String, i32)> {
        let state = self.core.state.borrow();
        state
            .tasks
            .values()
            .map(|task| (task_id(task), task_status(task)))
            .filter(|(_, current)| status::TRANSIENT.contains(current))
            .collect()
    }

    /// Returns the keys of updates that continue, each with its next status.
    fn rolling_updates(&self) -> Vec<(Struct, i32)> {
        let active = self.core.state.borrow().active_updates().into_iter();
        active
            .filter_map(|(key, current)| {
                let (_, end) = ROLLING.iter().find(|(from, _)| *from == current)?;
                (!busy::is_own_update(&key)).then_some((key, *end))
            })
            .collect()
    }

    /// Ends updates that are still active. Their tasks already have the new configuration.
    async fn finish_updates(&self, updates: &[(Struct, i32)]) -> Option<()> {
        let now = now_ms();
        let active = self.core.state.borrow().active_updates();
        let events = updates
            .iter()
            .filter(|(key, _)| active.iter().any(|(other, _)| other == key))
            .map(|(key, end)| save_update_event(key.clone(), field(1, *end).with(2, now)));
        self.transact(events.collect()).await
    }

    /// Moves tasks off hosts that are drained, and starts pending tasks.
    async fn reschedule(&self) -> Option<()> {
        let draining: Vec<_> = self
            .core
            .state
            .borrow()
            .hosts_in(mode::DRAINING)
            .cloned()
            .collect();
        for host in draining {
            self.drain(&host).await?;
        }
        self.launch_pending().await
    }

    async fn drain(&self, host: &Struct) -> Option<()> {
        let name = text(host, 1);
        // Reconciliation or a timeout ends the transient tasks.
        let (transient, running): (Vec<_>, _) = self
            .core
            .state
            .borrow()
            .tasks_on(&name)
            .cloned()
            .partition(|task| status::TRANSIENT.contains(&task_status(task)));
        for task in &running {
            let now = now_ms();
            let id = task_id(task);
            log_transition(&id, status::name(task_status(task)), "DRAINING");
            self.kill(&id, "its host is drained").await?;
            log_transition(&id, "DRAINING", "KILLED");
            let why = "Draining machine for maintenance.";
            let draining = with_status(task, status::DRAINING, now, Some(why));
            let killed = with_status(&draining, status::KILLED, now, None);
            self.save(vec![successor(task, now), killed]).await?;
        }
        if transient.is_empty() {
            self.transact(vec![save_host(with_field(host, 3, mode::DRAINED))])
                .await?;
            log_info(
                "MaintenanceController",
                "MaintenanceController$MaintenanceControllerImpl",
                &format!("Host {name} is DRAINED"),
            );
        }
        Some(())
    }

    fn ids_on_agents(&self) -> Vec<String> {
        let state = self.core.state.borrow();
        state
            .tasks
            .values()
            .filter(|task| is_on_agent(task))
            .map(task_id)
            .collect()
    }

    /// The GC executors of 0.8 have the same effect as both reconciliations.
    async fn collect_garbage(&self) -> Option<()> {
        self.reconcile(Some(self.ids_on_agents())).await?;
        self.reconcile(None).await?;
        self.core.count("scheduler_gc_tasks_created", 1);
        Some(())
    }

    /// Asks for every task that the storage believes to be on an agent.
    async fn reconcile_explicitly(&self) -> Option<()> {
        let task_ids = self.ids_on_agents();
        log_info(
            "TaskReconciler",
            "TaskReconciler",
            &format!(
                "Performing explicit reconciliation for {} tasks",
                task_ids.len()
            ),
        );
        self.reconcile(Some(task_ids)).await?;
        self.core.count("reconciliation_explicit_runs", 1);
        Some(())
    }

    /// Asks for everything that runs.
    async fn reconcile_implicitly(&self) -> Option<()> {
        log_info(
            "TaskReconciler",
            "TaskReconciler",
            "Performing implicit reconciliation",
        );
        self.reconcile(None).await?;
        self.core.count("reconciliation_implicit_runs", 1);
        Some(())
    }

    async fn reconcile(&self, task_ids: Option<Vec<String>>) -> Option<()> {
        let request = ReconcileRequest {
            framework_id: self.framework_id.to_owned(),
            task_ids,
        };
        let reported: Vec<TaskStatus> = self.call("reconcile", &request).await?;
        let (mut lost, mut started) = (Vec::new(), Vec::new());
        for TaskStatus { task_id: id, state } in reported {
            match (state.as_str(), self.status(&id)) {
                ("TASK_LOST", Some(stored)) if status::ON_AGENT.contains(&stored) => lost.push(id),
                ("TASK_RUNNING", Some(status::ASSIGNED | status::STARTING)) => started.push(id),
                ("TASK_RUNNING", stored_status) => self.check_running(&id, stored_status).await?,
                _ => {}
            }
        }
        let now = now_ms();
        let mut running = Vec::new();
        for task in started.iter().filter_map(|id| self.task(id)) {
            log_transition(&task_id(&task), status::name(task_status(&task)), "RUNNING");
            running.push(with_status(&task, status::RUNNING, now, None));
        }
        self.save(running).await?;
        self.replace_lost(&lost, "Reconciliation: Task is unknown to the agent")
            .await
    }

    /// Handles a running task whose status here may not lead to RUNNING.
    async fn check_running(&self, id: &str, stored: Option<i32>) -> Option<()> {
        let reason = match stored {
            None => Some("unknown to the scheduler: DELETED -> RUNNING is not allowed"),
            Some(current) if !status::ACTIVE.contains(&current) => {
                Some("the scheduler holds it for ended")
            }
            Some(status::KILLING) => Some("it was to be killed already"),
            Some(current) if status::ON_AGENT.contains(&current) => return Some(()),
            // The status is refused, and the task keeps running without a scheduler.
            Some(_) => None,
        };
        let from = stored.map_or("DELETED", status::name);
        log_transition(id, from, "RUNNING (not allowed)");
        log_error(
            STATUS_THREAD,
            "TaskStateMachine",
            &format!("Illegal state transition attempted: {from} -> RUNNING (not allowed)"),
        );
        self.core
            .count("scheduler_illegal_task_state_transitions", 1);
        if let Some(reason) = reason {
            self.kill(id, reason).await?;
        }
        if stored == Some(status::KILLING)
            && let Some(task) = self.task(id)
        {
            log_transition(id, "KILLING", "KILLED");
            self.save(vec![with_status(&task, status::KILLED, now_ms(), None)])
                .await?;
        }
        Some(())
    }

    /// Marks tasks that do not run as lost, and schedules their instances again, except those that had to end.
    async fn replace_lost(&self, lost: &[String], why: &str) -> Option<()> {
        let now = now_ms();
        let mut saved = Vec::new();
        for task in lost.iter().filter_map(|id| self.task(id)) {
            let current = task_status(&task);
            log_transition(&task_id(&task), status::name(current), "LOST");
            if current != status::KILLING {
                saved.push(successor(&task, now));
            }
            saved.push(with_status(&task, status::LOST, now, Some(why)));
        }
        self.save(saved).await?;
        self.reschedule().await
    }

    /// Marks tasks as lost that stayed between two states for too long, and kills them in case they run.
    async fn time_out(&self, transient: &[(String, i32)]) -> Option<()> {
        let mut late = Vec::new();
        for (id, before) in transient {
            if self.status(id) == Some(*before) {
                log_info(
                    "TaskTimeout",
                    "TaskTimeout",
                    &format!("Timeout reached for task {id}:{id}"),
                );
                self.core.count("timed_out_tasks", 1);
                self.kill(id, "too long on its way").await?;
                late.push(id.clone());
            }
        }
        self.replace_lost(&late, "Task timed out").await
    }

    /// Puts every pending task on an agent. A task that the master refuses is lost. Its successor is started there.
    async fn launch_pending(&self) -> Option<()> {
        /// A successor has a new id, which is not refused again.
        const ROUNDS: usize = 3;
        for _ in 0..ROUNDS {
            let now = now_ms();
            let placed = self.place_pending();
            if placed.is_empty() {
                break;
            }
            let tasks = placed
                .iter()
                .map(|task| master_task(task, self.framework_id, now))
                .collect();
            let refused: Vec<TaskStatus> = self.call("launch", &LaunchRequest { tasks }).await?;
            let mut saved = Vec::new();
            for task in &placed {
                let id = task_id(task);
                log_transition(&id, "PENDING", "ASSIGNED");
                let assigned = with_status(task, status::ASSIGNED, now, None);
                if refused.iter().any(|refusal| refusal.task_id == id) {
                    log_transition(&id, "ASSIGNED", "LOST");
                    saved.push(successor(task, now));
                    let why = format!("Task has duplicate ID: {id}");
                    saved.push(with_status(&assigned, status::LOST, now, Some(&why)));
                } else {
                    log_transition(&id, "ASSIGNED", "RUNNING");
                    saved.push(with_status(&assigned, status::RUNNING, now, None));
                }
            }
            self.save(saved).await?;
        }
        Some(())
    }

    /// Returns every pending task, with a place on a host that accepts tasks.
    fn place_pending(&self) -> Vec<Struct> {
        let state = self.core.state.borrow();
        let hosts = state
            .hosts
            .iter()
            .filter(|(_, host)| !matches!(host_mode(host), mode::DRAINING | mode::DRAINED));
        state
            .tasks_in(status::PENDING)
            .zip(hosts.cycle())
            .map(|(task, (host, attributes))| assign_to_agent(task, host, &text(attributes, 4)))
            .collect()
    }
}

fn ticker(now: Instant, delay: Duration, period: Duration) -> Interval {
    // A year is long enough to mean never, and the clock cannot count much further.
    const FAR: Duration = Duration::from_hours(365 * 24);
    let mut ticks = interval_at(
        now + delay.min(FAR),
        period.clamp(Duration::from_millis(100), FAR),
    );
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    ticks
}

/// Logs a task's transition, like the real state machine.
fn log_transition(id: &str, from: &str, to: &str) {
    log_state_change(STATUS_THREAD, id, from, to);
}

/// Creates a new task for the instance of a lost one.
fn successor(task: &Struct, now: i64) -> Struct {
    let config = task_config(task).cloned().unwrap_or_default();
    let new = new_task(&task_job(task), task_instance(task), config).with(5, task_id(task));
    with_status(&new, status::PENDING, now, Some("Rescheduled"))
}
