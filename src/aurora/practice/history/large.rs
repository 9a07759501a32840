//! Makes a history as large as that of a real site: many jobs, owners, agents and backups.

use aurora::value::{Struct, Value};

use super::{
    BACKUPS, BuildInfo, ClusterHistory, DAY_MS, Generator, SavedBackup, SchedulerStore, apply,
    host_attributes, job, mode, quota, save_host, save_tasks, with_field,
};

const TASKS_PER_JOB: usize = 25;
const JOBS_PER_ROLE: usize = 16;
const TASKS_PER_AGENT: usize = 50;
/// One of this many jobs is newer than the backups.
const JOBS_PER_NEW_ONE: usize = 50;
/// Aurora's default.
const BACKUPS_KEPT: usize = 48;
/// All backups together have this many tasks at most, which need about 5 GB.
const SAVED_TASKS_MAX: usize = 4_800_000;

impl ClusterHistory {
    /// Adds running tasks until the cluster has this many tasks.
    pub fn enlarge(&mut self, tasks: usize, seed: u64, now_ms: i64) {
        let more = tasks.saturating_sub(self.state.tasks.len());
        let master = self.framework_id.trim_end_matches("-0000");
        let agents = (100..=100 + more / TASKS_PER_AGENT)
            .map(|at| (format!("agent-{at}"), format!("{master}-S{at}")));
        let mut generator = Generator {
            hosts: agents.collect(),
            ..Generator::new(!seed, now_ms)
        };
        generator.open_hosts = generator.hosts.len();
        let mut ops: Vec<_> = generator
            .hosts
            .iter()
            .map(|(host, agent)| save_host(host_attributes(host, agent, mode::NONE)))
            .collect();
        for (number, first) in (0..more).step_by(TASKS_PER_JOB).enumerate() {
            let (role, name) = (
                format!("team{}", number / JOBS_PER_ROLE),
                format!("service{number}"),
            );
            let job = job(
                &role,
                "prod",
                &name,
                (more - first).min(TASKS_PER_JOB) as i32,
                0.5,
                1024,
            );
            ops.extend((number % JOBS_PER_ROLE == 0).then(|| quota((&role, 400.0))));
            if (number + 1) % JOBS_PER_NEW_ONE == 0 {
                let created = save_tasks(generator.tasks(&job, now_ms - 25_000));
                apply(&mut self.state, [created.clone()]);
                self.later_transactions.push(vec![created]);
            } else {
                self.bulk.extend(
                    generator
                        .tasks(&job, now_ms - 3 * DAY_MS)
                        .into_iter()
                        .map(Value::Struct),
                );
            }
        }
        for backup in &mut self.backups {
            let mut state = SchedulerStore::from_snapshot(&backup.snapshot);
            apply(&mut state, ops.clone());
            backup.snapshot = state.to_snapshot(backup.at_ms, BuildInfo::Own);
        }
        apply(&mut self.state, ops);
        let count = (SAVED_TASKS_MAX / tasks.max(1)).clamp(BACKUPS, BACKUPS_KEPT);
        while self.backups.len() < count
            && let [oldest, next, ..] = self.backups.as_slice()
        {
            let at_ms = 2 * oldest.at_ms - next.at_ms;
            self.backups.insert(
                0,
                SavedBackup {
                    at_ms,
                    snapshot: with_field(&oldest.snapshot, 1, at_ms),
                    leader: oldest.leader,
                },
            );
        }
    }
}

impl SavedBackup {
    /// Encodes its snapshot with these tasks, which are only lent to it.
    pub fn encode_with<T>(&self, bulk: &mut Vec<Value>, encode: impl FnOnce(&Struct) -> T) -> T {
        let (mut whole, lent) = (self.snapshot.clone(), bulk.len());
        if let Some(tasks) = tasks_of(&mut whole) {
            tasks.append(bulk);
        }
        let encoded = encode(&whole);
        if let Some(tasks) = tasks_of(&mut whole) {
            *bulk = tasks.split_off(tasks.len() - lent);
        }
        encoded
    }
}

fn tasks_of(snapshot: &mut Struct) -> Option<&mut Vec<Value>> {
    snapshot.fields.iter_mut().find_map(|field| match field {
        (4, Value::Set(tasks)) => Some(&mut tasks.items),
        _ => None,
    })
}
