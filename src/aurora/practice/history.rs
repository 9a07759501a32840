//! Creates the history of a practice cluster: jobs, tasks, quotas, hosts, and changes since the newest backup. The same
//! seed and time give the same history. Pure.
//!
//! The newest backup was written while much was going on, as real ones are: tasks wait, start, drain and end, job
//! updates are in progress, and a host is under maintenance. The later transactions have the outcome of each.

pub mod busy;
mod large;

use std::time::Duration;

use aurora::value::{Map, Struct, TType, Value};

use super::{
    options::Scenario,
    scheduler::{
        state::{
            BuildInfo, SchedulerStore, assign_to_agent, is_active, mode, pending_task, resources,
            save_host, save_quota, save_tasks, save_update_event, status, task_id, with_status,
        },
        thrift::{field, set, set_of, with_field},
        uuid_from,
    },
};

/// How many backups there are on disk.
const BACKUPS: usize = 6;
/// The time between the backups of a real scheduler.
const HOUR: Duration = Duration::from_hours(1);
/// Backup names end with the minute. Two in the same minute would be one file.
const SPACING_MIN: Duration = Duration::from_mins(1);
/// How old the newest backup of `stale-backup` is.
const STALE: Duration = Duration::from_hours(9);
/// How long ago most tasks were started.
const DAY_MS: i64 = 86_400_000;
/// The number of agents.
const HOSTS: usize = 8;
/// The last of them is under maintenance while the newest backup is made.
const DRAINED_HOST: usize = HOSTS - 1;
/// `JobUpdateStatus`
mod update_status {
    pub const ROLLING_FORWARD: i32 = 0;
    pub const ROLLED_FORWARD: i32 = 4;
    pub const ABORTED: i32 = 6;
}

/// A job of the history.
struct Job<'a> {
    role: &'a str,
    environment: &'a str,
    name: &'a str,
    instances: i32,
    cpus: f64,
    ram_mb: i64,
}

const fn job<'a>(
    role: &'a str,
    environment: &'a str,
    name: &'a str,
    instances: i32,
    cpus: f64,
    ram_mb: i64,
) -> Job<'a> {
    Job {
        role,
        environment,
        name,
        instances,
        cpus,
        ram_mb,
    }
}

/// Jobs that every backup knows.
const OLD_JOBS: [Job; 9] = [
    job("payments", "prod", "api", 6, 1.0, 2048),
    job("payments", "prod", "ledger", 4, 2.0, 4096),
    job("payments", "staging1", "api", 2, 0.5, 1024),
    job("search", "prod", "frontend", 6, 1.0, 2048),
    job("search", "prod", "indexer", 4, 2.0, 8192),
    job("search", "devel", "scratch", 2, 0.25, 512),
    job("media", "test", "thumbnailer", 3, 0.5, 512),
    job("media", "prod", "origin", 4, 1.0, 1024),
    job("ops", "prod", "metrics", 4, 0.5, 1024),
];
/// Deployed between the older backups and the newer ones.
const MIDDLE_JOB: Job = job("media", "prod", "transcoder", 5, 4.0, 4096);
/// Deployed after the newest backup: a restore kills these tasks.
const NEW_JOB: Job = job("payments", "prod", "refunds", 3, 1.0, 1024);
/// Pending while the newest backup was written, and runs since.
const WAITING: Job = job("search", "prod", "reindex", 1, 2.0, 4096);
/// Assigned to an agent while the newest backup was written, and runs since.
const ASSIGNED: Job = job("media", "prod", "packager", 1, 1.0, 1024);
/// Being killed while the newest backup was written, and gone since.
const ENDING: Job = job("ops", "test", "loadgen", 1, 0.5, 512);
/// Being moved to another host while the newest backup was written, and runs there since.
const MOVED: Job = job("search", "staging1", "exporter", 1, 0.5, 1024);
/// The job whose update was in progress in the newest backup, and has ended since, with its last instance.
const UPDATED: (&Job, i32) = (&OLD_JOBS[4], 3);
/// The job whose update was in progress in the newest backup, and still is.
const UPDATING: &Job = &OLD_JOBS[7];
/// Quotas of roles, in CPUs.
const QUOTAS: [(&str, f64); 4] = [
    ("payments", 40.0),
    ("search", 60.0),
    ("media", 40.0),
    ("ops", 10.0),
];
/// The quota that was changed after the newest backup.
const NEW_QUOTA: (&str, f64) = ("payments", 56.0);
/// The first cron job's schedule since the newest backup.
const NEW_SCHEDULE: &str = "45 4 * * *";
/// Cron jobs with their schedules.
const CRONS: [(Job, &str); 2] = [
    (
        job("ops", "prod", "nightly-report", 1, 0.5, 512),
        "15 3 * * *",
    ),
    (
        job("search", "prod", "compact-index", 2, 1.0, 2048),
        "40 1 * * *",
    ),
];

/// A backup as it was saved.
#[derive(Debug, PartialEq)]
pub struct SavedBackup {
    /// When, milliseconds since the epoch.
    pub at_ms: i64,
    pub snapshot: Struct,
    /// The index of the scheduler that led, and so has the file.
    pub leader: usize,
}

/// Everything that happened.
#[derive(Debug, PartialEq)]
pub struct ClusterHistory {
    pub framework_id: String,
    /// Backups, oldest first.
    pub backups: Vec<SavedBackup>,
    /// Transactions after the newest backup's snapshot.
    pub later_transactions: Vec<Vec<Struct>>,
    /// The state at the end.
    pub state: SchedulerStore,
    /// More running tasks of every snapshot and of `state`. They are too many to be copied into each.
    pub bulk: Vec<Value>,
}

/// Creates the history that ends at `now_ms`.
pub fn generate(
    scenario: Scenario,
    seed: u64,
    speed: f64,
    schedulers: usize,
    now_ms: i64,
    is_busy: bool,
) -> ClusterHistory {
    let mut generator = Generator::new(seed, now_ms);
    let stale = scenario == Scenario::StaleBackup;
    let (spacing, newest) = if stale {
        (HOUR, STALE)
    } else {
        let spacing = HOUR.div_f64(speed).max(SPACING_MIN);
        (spacing, spacing.mul_f64(1.4))
    };
    let age =
        |index: usize| (newest + spacing * u32::try_from(index).unwrap_or(0)).as_millis() as i64;
    let mut state = generator.old_state();
    if is_busy {
        let ops = busy::jobs(&state, seed, now_ms - DAY_MS);
        apply(&mut state, ops);
    }
    let mut backups = Vec::new();
    for index in (0..BACKUPS).rev() {
        let at_ms = now_ms - age(index);
        if index == BACKUPS / 2 - 1 {
            let started = at_ms - spacing.as_millis() as i64 / 2;
            apply(
                &mut state,
                [save_tasks(generator.tasks(&MIDDLE_JOB, started))],
            );
        }
        if index == 0 {
            generator.add_work_in_progress(&mut state, at_ms);
        }
        let leader = if index >= BACKUPS / 2 {
            schedulers.saturating_sub(1).min(1)
        } else {
            0
        };
        backups.push(SavedBackup {
            at_ms,
            snapshot: state.to_snapshot(at_ms, BuildInfo::Own),
            leader,
        });
    }
    let mut since = generator.later_transactions(&state, now_ms - age(0) / 2);
    apply(&mut state, since.concat());
    if scenario == Scenario::KilledJobs {
        let kills = kill_every_job(&state, now_ms - age(0) / 4);
        apply(&mut state, kills.concat());
        since.extend(kills);
    }
    ClusterHistory {
        framework_id: generator.framework_id,
        backups,
        later_transactions: since,
        bulk: Vec::new(),
        state,
    }
}

/// Creates the history of schedulers that have started with empty logs after `old`: one job, and a backup of it.
pub fn after_empty_start(old: &ClusterHistory, seed: u64, now_ms: i64) -> ClusterHistory {
    let framework_id = format!("{}-0001", old.framework_id.trim_end_matches("-0000"));
    let mut generator = Generator::new(seed, now_ms);
    // The agents stay the same, but no task id may.
    generator.random.seed(!seed);
    let mut state = SchedulerStore {
        framework_id: Some(framework_id.clone()),
        hosts: old.state.hosts.clone(),
        ..SchedulerStore::default()
    };
    apply(
        &mut state,
        [save_tasks(generator.tasks(&MIDDLE_JOB, now_ms - 20_000))],
    );
    ClusterHistory {
        framework_id,
        backups: vec![SavedBackup {
            at_ms: now_ms,
            snapshot: state.to_snapshot(now_ms, BuildInfo::Own),
            leader: 0,
        }],
        later_transactions: Vec::new(),
        state,
        bulk: Vec::new(),
    }
}

/// The transactions of a script that aborts the update in its way, and kills all tasks.
fn kill_every_job(state: &SchedulerStore, at_ms: i64) -> Vec<Vec<Struct>> {
    let active = state.tasks.values().filter(|task| is_active(task));
    let killing: Vec<_> = active
        .map(|task| with_status(task, status::KILLING, at_ms, Some("Killed by cleanup")))
        .collect();
    let killed = killing
        .iter()
        .map(|task| with_status(task, status::KILLED, at_ms + 1500, None))
        .collect();
    [
        update_event(UPDATING, update_status::ABORTED, at_ms - 500),
        save_tasks(killing),
        save_tasks(killed),
    ]
    .map(|op| vec![op])
    .into()
}

fn apply(state: &mut SchedulerStore, ops: impl IntoIterator<Item = Struct>) {
    for op in ops {
        // Operations are made here and known to the state.
        let _ = state.apply(&op);
    }
}

struct Generator {
    random: fastrand::Rng,
    now_ms: i64,
    framework_id: String,
    hosts: Vec<(String, String)>,
    /// How many of the hosts accept tasks.
    open_hosts: usize,
}

/// The states of a starting task, with milliseconds since its creation.
const TO_RUNNING: [(i32, i64); 4] = [
    (status::PENDING, 0),
    (status::ASSIGNED, 120),
    (status::STARTING, 900),
    (status::RUNNING, 2600),
];

impl Generator {
    fn new(seed: u64, now_ms: i64) -> Self {
        let mut random = fastrand::Rng::with_seed(seed);
        let master = uuid_from(&mut random);
        let hosts = (1..=HOSTS)
            .map(|at| (format!("agent-{at:02}"), format!("{master}-S{at}")))
            .collect();
        Self {
            random,
            now_ms,
            framework_id: format!("{master}-0000"),
            hosts,
            open_hosts: DRAINED_HOST,
        }
    }

    fn old_state(&mut self) -> SchedulerStore {
        let mut ops = Vec::new();
        for (host, agent) in &self.hosts {
            ops.push(save_host(host_attributes(host, agent, mode::NONE)));
        }
        ops.extend(QUOTAS.map(quota));
        ops.extend(CRONS.map(|(job, schedule)| save_cron(&job, schedule)));
        for job in &OLD_JOBS {
            let started = self.now_ms - DAY_MS * self.random.i64(2..9) - self.random.i64(0..DAY_MS);
            ops.push(save_tasks(self.tasks(job, started)));
        }
        let yesterday = self.now_ms - DAY_MS;
        for task in self.tasks(&OLD_JOBS[5], yesterday) {
            ops.push(save_tasks(vec![with_status(
                &task,
                status::FINISHED,
                self.now_ms - DAY_MS / 2,
                None,
            )]));
        }
        ops.extend(self.update(&OLD_JOBS[0], yesterday));
        ops.push(update_event(
            &OLD_JOBS[0],
            update_status::ROLLED_FORWARD,
            yesterday + 240_000,
        ));
        let mut state = SchedulerStore {
            framework_id: Some(self.framework_id.clone()),
            ..SchedulerStore::default()
        };
        apply(&mut state, ops);
        state
    }

    /// Adds tasks and updates that are in progress while the newest backup is written.
    fn add_work_in_progress(&mut self, state: &mut SchedulerStore, at_ms: i64) {
        let started_ms = at_ms - 20_000;
        for job in [UPDATED.0, UPDATING] {
            apply(state, self.update(job, started_ms));
        }
        let (host, agent) = self.hosts.get(DRAINED_HOST).cloned().unwrap_or_default();
        let draining = save_host(host_attributes(&host, &agent, mode::DRAINING));
        let request = field(1, host)
            .with(2, drain_sla_policy())
            .with(3, 1800_i64)
            .with(4, started_ms);
        apply(state, [draining, field(19, field(1, request))]);
        let [pending, assigned, ..] = TO_RUNNING;
        let waiting = self.task_at(&WAITING, 0, started_ms, None, &[pending]);
        let at = self.random.usize(..self.open_hosts);
        let starting = self.task_at(&ASSIGNED, 0, at_ms - 900, Some(at), &[pending, assigned]);
        let old = self.now_ms - DAY_MS * 3;
        let ending = with_status(
            &self.task(&ENDING, 0, old),
            status::KILLING,
            at_ms - 1500,
            Some("Killed by practice"),
        );
        let moved = self.task_at(&MOVED, 0, old, Some(DRAINED_HOST), &TO_RUNNING);
        let moved = with_status(
            &moved,
            status::DRAINING,
            at_ms - 1000,
            Some("Draining machine for maintenance."),
        );
        apply(state, [save_tasks(vec![waiting, starting, ending, moved])]);
    }

    /// Creates an update that is in progress.
    fn update(&mut self, job: &Job, at_ms: i64) -> Vec<Struct> {
        let instances = set(vec![field(1, 0_i32).with(2, job.instances - 1)]);
        let settings = field(1, 1_i32)
            .with(2, 0_i32)
            .with(3, 0_i32)
            .with(5, 45_000_i32)
            .with(6, Value::Bool(true))
            .with(7, set(Vec::new()))
            .with(8, Value::Bool(false))
            .with(9, 0_i32)
            .with(10, Value::Bool(false))
            .with(11, field(1, field(1, 1_i32)));
        let config = task_config(job, true);
        let before = with_field(&config, 11, 1);
        let [before, config] =
            [before, config].map(|config| field(1, config).with(2, instances.clone()));
        let instructions = field(1, set(vec![before]))
            .with(2, config)
            .with(3, settings);
        let summary = field(3, team(job))
            .with(5, update_key(job))
            .with(6, set(Vec::new()));
        let update = field(1, summary).with(2, instructions);
        let instance = field(1, 0_i32).with(2, at_ms + 60).with(3, 3_i32);
        let instance = field(1, instance).with(3, update_key(job));
        vec![
            field(14, field(1, update)),
            update_event(job, update_status::ROLLING_FORWARD, at_ms),
            field(16, instance),
        ]
    }

    /// The running tasks of a job.
    fn tasks(&mut self, job: &Job, started_ms: i64) -> Vec<Struct> {
        (0..job.instances)
            .map(|instance| self.task(job, instance, started_ms + i64::from(instance) * 700))
            .collect()
    }

    fn task(&mut self, job: &Job, instance: i32, started_ms: i64) -> Struct {
        let at = self.random.usize(..self.open_hosts);
        self.task_at(job, instance, started_ms, Some(at), &TO_RUNNING)
    }

    /// A task on this host that went through these states.
    fn task_at(
        &mut self,
        job: &Job,
        instance: i32,
        started_ms: i64,
        host: Option<usize>,
        steps: &[(i32, i64)],
    ) -> Struct {
        let id = task_prefix(job, instance) + &uuid_from(&mut self.random);
        let mut assigned = field(1, id);
        let port = Value::I32(self.random.i32(31_000..32_000));
        if let Some((host, agent)) = host.and_then(|host| self.hosts.get(host)) {
            assigned = assigned.with(2, agent.as_str()).with(3, host.as_str());
        }
        assigned = assigned.with(4, task_config(job, true));
        if host.is_some() {
            let ports = Map {
                key: TType::String,
                value: TType::I32,
                entries: vec![(Value::from("http"), port)],
            };
            assigned = assigned.with(5, Value::Map(ports));
        }
        steps.iter().fold(
            pending_task(assigned.with(6, instance)),
            |task, (status, after)| with_status(&task, *status, started_ms + after, None),
        )
    }

    /// Returns the changes after the newest backup: a new job, replaced instances, ended tasks, the outcome of
    /// everything in progress, and a new schedule and quota.
    fn later_transactions(&mut self, state: &SchedulerStore, at_ms: i64) -> Vec<Vec<Struct>> {
        self.open_hosts = HOSTS;
        let new_tasks = self.tasks(&NEW_JOB, at_ms);
        let mut changed = self.replaced_instances(state, at_ms);
        if let Some(task) = active_task(state, &ENDING, 0) {
            changed.push(with_status(
                task,
                status::KILLED,
                at_ms - 900,
                Some("Command terminated with signal Killed"),
            ));
        }
        changed.extend(self.start_waiting_tasks(state, at_ms));
        let ended = [0, 1]
            .iter()
            .filter_map(|instance| active_task(state, &OLD_JOBS[6], *instance));
        let ended = ended
            .map(|task| with_status(task, status::FINISHED, at_ms + 9000, None))
            .collect();
        let (host, agent) = self.hosts.get(DRAINED_HOST).cloned().unwrap_or_default();
        let admin_ops = vec![
            save_host(host_attributes(&host, &agent, mode::NONE)),
            field(20, field(1, host)),
            save_cron(&CRONS[0].0, NEW_SCHEDULE),
            quota(NEW_QUOTA),
            update_event(UPDATED.0, update_status::ROLLED_FORWARD, at_ms + 5000),
        ];
        vec![
            vec![save_tasks(new_tasks)],
            vec![save_tasks(changed)],
            vec![save_tasks(ended)],
            admin_ops,
        ]
    }

    /// Returns a failed, a drained and an updated task, each with its successor.
    fn replaced_instances(&mut self, state: &SchedulerStore, at_ms: i64) -> Vec<Struct> {
        let mut changed = Vec::new();
        let cases = [
            (
                &OLD_JOBS[3],
                2,
                status::FAILED,
                "Command exited with 1",
                true,
            ),
            (
                &MOVED,
                0,
                status::KILLED,
                "Command terminated with signal Killed",
                true,
            ),
            (
                UPDATED.0,
                UPDATED.1,
                status::KILLED,
                "Killed for job update.",
                false,
            ),
        ];
        for (job, instance, final_status, why, rescheduled) in cases {
            let Some(task) = active_task(state, job, instance) else {
                continue;
            };
            let mut successor = self.task(job, instance, at_ms + 4000);
            if rescheduled {
                successor = with_field(&successor, 5, task_id(task));
            }
            changed.extend([
                with_status(task, final_status, at_ms + 3000, Some(why)),
                successor,
            ]);
        }
        changed
    }

    /// Starts the pending and assigned tasks, under their old ids.
    fn start_waiting_tasks(&mut self, state: &SchedulerStore, at_ms: i64) -> Vec<Struct> {
        let (host, agent) = self.hosts.first().cloned().unwrap_or_default();
        let mut changed = Vec::new();
        if let Some(task) = active_task(state, &WAITING, 0) {
            let task = with_status(
                &assign_to_agent(task, &host, &agent),
                status::ASSIGNED,
                at_ms,
                None,
            );
            changed.push(with_status(&task, status::RUNNING, at_ms + 2500, None));
        }
        if let Some(task) = active_task(state, &ASSIGNED, 0) {
            changed.push(with_status(task, status::RUNNING, at_ms, None));
        }
        changed
    }
}

/// The active task of this instance.
fn active_task<'a>(state: &'a SchedulerStore, job: &Job, instance: i32) -> Option<&'a Struct> {
    let prefix = task_prefix(job, instance);
    state
        .tasks
        .values()
        .find(|task| task_id(task).starts_with(&prefix) && is_active(task))
}

/// Returns the start of the ids of an instance's tasks.
fn task_prefix(job: &Job, instance: i32) -> String {
    format!("{}-{}-{}-{instance}-", job.role, job.environment, job.name)
}

fn key(job: &Job) -> Struct {
    field(1, job.role)
        .with(2, job.environment)
        .with(3, job.name)
}

fn quota((role, cpus): (&str, f64)) -> Struct {
    save_quota(
        role,
        field(4, resources(cpus, cpus as i64 * 4096, cpus as i64 * 16_384)),
    )
}

fn save_cron(job: &Job, schedule: &str) -> Struct {
    let config = field(4, schedule)
        .with(5, 1_i32)
        .with(6, task_config(job, false))
        .with(7, owner(job))
        .with(8, job.instances)
        .with(9, key(job));
    field(2, field(2, config))
}

fn update_key(job: &Job) -> Struct {
    // The same in every cluster, so that tests can find it.
    let id = format!("update-of-{}-{}-{}", job.role, job.environment, job.name);
    field(1, key(job)).with(2, id)
}

fn update_event(job: &Job, status: i32, at_ms: i64) -> Struct {
    let event = field(1, status).with(2, at_ms).with(3, team(job));
    save_update_event(update_key(job), event)
}

/// `SlaPolicy` of hosts that are drained: 95 % over half an hour, the default of `aurora_admin`.
fn drain_sla_policy() -> Struct {
    let percentage = field(1, Value::Double(95.0)).with(2, 1800_i64);
    field(1, percentage)
}

fn owner(job: &Job) -> Struct {
    field(2, team(job))
}

fn team(job: &Job) -> String {
    format!("{}-team", job.role)
}

fn host_attributes(host: &str, agent: &str, mode: i32) -> Struct {
    let rack = if host.ends_with(['1', '2', '3', '4']) {
        "rack-a"
    } else {
        "rack-b"
    };
    let attributes = [("host", host), ("rack", rack)]
        .map(|(name, value)| field(1, name).with(2, set_of(TType::String, vec![value.into()])));
    field(1, host)
        .with(2, set(attributes.to_vec()))
        .with(3, mode)
        .with(4, agent)
}

fn task_config(job: &Job, service: bool) -> Struct {
    let email = format!("{}-oncall@example.com", job.role);
    let production = job.environment == "prod";
    let executor = serde_json::json!({
        "environment": job.environment,
        "role": job.role,
        "name": job.name,
        "task": {
            "name": job.name,
            "processes": [{ "name": job.name, "cmdline": format!("./{} --port {{{{thermos.ports[http]}}}}", job.name) }],
            "resources": { "cpu": job.cpus, "ram": job.ram_mb << 20, "disk": 1_i64 << 30 },
        },
    });
    let container = field(1, Struct::new());
    let tier = if production {
        "preferred"
    } else {
        "preemptible"
    };
    field(7, Value::Bool(service))
        .with(11, 0_i32)
        .with(13, 1_i32)
        .with(17, owner(job))
        .with(18, Value::Bool(production))
        .with(20, set(Vec::new()))
        .with(23, email)
        .with(25, field(1, "AuroraExecutor").with(2, executor.to_string()))
        .with(27, set(Vec::new()))
        .with(28, key(job))
        .with(29, container)
        .with(30, tier)
        .with(32, resources(job.cpus, job.ram_mb, 1024))
        .with(33, set(Vec::new()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scheduler::state::task_status;

    const NOW: i64 = 1_795_363_857_000;

    #[test]
    fn the_seed_determines_the_history() {
        let make = |seed| generate(Scenario::CorruptLog, seed, 60.0, 3, NOW, false);
        assert_eq!(make(7), make(7));
        assert_ne!(make(7).framework_id, make(8).framework_id);
    }

    #[test]
    fn the_state_differs_from_the_newest_backup_in_typical_ways() {
        let generated = generate(Scenario::CorruptLog, 1, 60.0, 3, NOW, false);
        let newest = SchedulerStore::from_snapshot(&generated.backups.last().unwrap().snapshot);
        let running = |state: &SchedulerStore| {
            let tasks = state
                .tasks
                .iter()
                .filter(|(_, task)| task_status(task) == status::RUNNING);
            tasks
                .map(|(id, _)| id.clone())
                .collect::<std::collections::BTreeSet<_>>()
        };
        let (before, after) = (running(&newest), running(&generated.state));
        assert!(before.len() >= 38, "{}", before.len());
        let new = after
            .difference(&before)
            .filter(|id| !newest.tasks.contains_key(*id))
            .count();
        assert_eq!(
            new, 6,
            "three of a new job, one rescheduled, one moved, one updated"
        );
        let old = after
            .difference(&before)
            .filter(|id| newest.tasks.contains_key(*id));
        let old: Vec<i32> = old.map(|id| task_status(&newest.tasks[id])).collect();
        assert_eq!(
            old,
            [status::ASSIGNED, status::PENDING],
            "on their way at the time of the backup"
        );
        assert_eq!(
            before.difference(&after).count(),
            4,
            "one failed, one updated and two ended"
        );
        let of = |state: &SchedulerStore, wanted| {
            state
                .tasks
                .values()
                .filter(|task| task_status(task) == wanted)
                .count()
        };
        assert_eq!(
            (
                of(&newest, status::KILLING),
                of(&generated.state, status::KILLING)
            ),
            (1, 0)
        );
        assert_eq!(
            (
                of(&newest, status::DRAINING),
                of(&generated.state, status::DRAINING)
            ),
            (1, 0)
        );
        assert_eq!(
            (newest.maintenance.len(), generated.state.maintenance.len()),
            (1, 0)
        );
        assert_eq!(
            (
                newest.active_updates().len(),
                generated.state.active_updates().len()
            ),
            (2, 1)
        );
        assert_eq!(
            (newest.updates.len(), generated.state.updates.len()),
            (3, 3)
        );
        assert_ne!(newest.quotas, generated.state.quotas);
        assert_ne!(newest.crons, generated.state.crons);
        assert_eq!(newest.crons.len(), 2);
        assert!(
            generated
                .backups
                .windows(2)
                .all(|pair| pair[0].at_ms + 60_000 <= pair[1].at_ms)
        );
        let stale = generate(Scenario::StaleBackup, 1, 60.0, 3, NOW, false)
            .backups
            .last()
            .unwrap()
            .at_ms;
        assert_eq!(NOW - stale, STALE.as_millis() as i64);
    }
}
