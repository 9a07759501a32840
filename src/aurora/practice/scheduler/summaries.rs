//! Computes summaries of the scheduler's state.

use std::collections::BTreeMap;

use aurora::value::{Struct, Value};

use super::{
    state::{
        JobKey, SchedulerStore, host_mode, is_active, job_key, job_key_struct, resources, status,
        task_config, task_instance, task_job, task_status, update_key,
    },
    thrift::{field, i32_of, i64_of, items_of, set, struct_of, structs, text, with_field},
};
use crate::plan::now_ms;

/// `RoleSummary` of every role.
pub fn roles(state: &SchedulerStore) -> Vec<Struct> {
    let mut counts: BTreeMap<String, (i32, i32)> = BTreeMap::new();
    for (key, tasks) in by_job(state, None) {
        let is_cron = state.crons.contains_key(&key);
        let (jobs, crons) = counts.entry(key.0).or_default();
        *jobs += i32::from(!tasks.is_empty());
        *crons += i32::from(is_cron);
    }
    counts
        .into_iter()
        .map(|(role, (jobs, crons))| field(1, role).with(2, jobs).with(3, crons))
        .collect()
}

fn by_job<'a>(state: &'a SchedulerStore, role: Option<&str>) -> BTreeMap<JobKey, Vec<&'a Struct>> {
    let mut jobs: BTreeMap<_, _> = state
        .crons
        .keys()
        .map(|key| (key.clone(), Vec::new()))
        .collect();
    for task in state.tasks.values() {
        jobs.entry(task_job(task)).or_default().push(task);
    }
    jobs.retain(|key, _| role.is_none_or(|role| role == key.0));
    jobs
}

/// `JobSummary` of every job.
pub fn jobs(state: &SchedulerStore, role: Option<&str>) -> Vec<Struct> {
    by_job(state, role)
        .iter()
        .map(|(key, tasks)| {
            let cron = state.crons.get(key);
            // This counts every known instance, but `getJobs` only the active ones.
            let configuration = cron
                .cloned()
                .unwrap_or_else(|| configuration(key, tasks, tasks.len() as i32));
            let next = cron.and_then(|job| next_run(&text(job, 4)));
            let summary = field(1, configuration).with(2, stats(tasks));
            match next {
                Some(next) => summary.with(3, next),
                None => summary,
            }
        })
        .collect()
}

/// `JobConfiguration` of every cron job, and of every job that has active tasks.
pub fn configurations(state: &SchedulerStore, role: Option<&str>) -> Vec<Struct> {
    by_job(state, role)
        .iter()
        .filter_map(|(key, tasks)| {
            let active = count(tasks, &status::ACTIVE);
            match state.crons.get(key) {
                Some(job) => Some(job.clone()),
                None if active > 0 => Some(configuration(key, tasks, active)),
                None => None,
            }
        })
        .collect()
}

fn configuration(key: &JobKey, tasks: &[&Struct], instances: i32) -> Struct {
    let newest = tasks.iter().max_by_key(|task| last_event(task));
    let config = newest
        .and_then(|task| task_config(task))
        .cloned()
        .unwrap_or_default();
    let owner = struct_of(&config, 17);
    field(6, config)
        .with(7, owner)
        .with(8, instances)
        .with(9, job_key_struct(key))
}

fn last_event(task: &Struct) -> i64 {
    structs(task, 4).last().map_or(0, |event| i64_of(event, 1))
}

fn stats(tasks: &[&Struct]) -> Struct {
    field(1, count(tasks, &status::ON_AGENT))
        .with(2, count(tasks, &[status::FINISHED, status::KILLED]))
        .with(3, count(tasks, &[status::FAILED, status::LOST]))
        // With INIT and THROTTLED.
        .with(4, count(tasks, &[11, status::PENDING, 16]))
}

fn count(tasks: &[&Struct], statuses: &[i32]) -> i32 {
    tasks
        .iter()
        .filter(|task| statuses.contains(&task_status(task)))
        .count() as i32
}

/// `GetQuotaResult` of a role.
pub fn quota(state: &SchedulerStore, role: &str) -> Struct {
    let [
        mut prod,
        mut non_prod,
        mut prod_dedicated,
        mut non_prod_dedicated,
    ] = [Sum::default(); 4];
    let counted = state.tasks.values().filter(|task| {
        let key = task_job(task);
        key.0 == role && is_active(task) && !state.crons.contains_key(&key)
    });
    let configs = counted.filter_map(task_config).map(|config| (config, 1));
    let crons = state
        .crons
        .iter()
        .filter(|(key, _)| key.0 == role)
        .filter_map(|(_, job)| Some((job.get_struct(6)?, i32_of(job, 8).unwrap_or(1))));
    for (config, times) in configs.chain(crons) {
        let production = matches!(config.get(18), Some(Value::Bool(true)));
        let is_dedicated = structs(config, 20).any(|constraint| text(constraint, 1) == "dedicated");
        let sum = match (production, is_dedicated) {
            (true, false) => &mut prod,
            (false, false) => &mut non_prod,
            (true, true) => &mut prod_dedicated,
            (false, true) => &mut non_prod_dedicated,
        };
        sum.add(config, times);
    }
    field(
        1,
        state
            .quotas
            .get(role)
            .cloned()
            .unwrap_or_else(|| Sum::default().aggregate()),
    )
    .with(2, prod.aggregate())
    .with(3, non_prod.aggregate())
    .with(4, prod_dedicated.aggregate())
    .with(5, non_prod_dedicated.aggregate())
}

#[derive(Clone, Copy, Default)]
struct Sum {
    cpus: f64,
    ram_mb: i64,
    disk_mb: i64,
}

impl Sum {
    fn add(&mut self, config: &Struct, times: i32) {
        for resource in structs(config, 32) {
            match resource.fields.first() {
                Some((1, Value::Double(cpus))) => self.cpus += cpus * f64::from(times),
                Some((2, Value::I64(ram))) => self.ram_mb += ram * i64::from(times),
                Some((3, Value::I64(disk))) => self.disk_mb += disk * i64::from(times),
                _ => {}
            }
        }
    }

    fn aggregate(self) -> Struct {
        field(4, resources(self.cpus, self.ram_mb, self.disk_mb))
    }
}

/// `ConfigSummary` of a job.
pub fn configs(state: &SchedulerStore, key: &JobKey) -> Struct {
    let mut groups: Vec<(&Struct, Vec<Struct>)> = Vec::new();
    for task in state.tasks.values() {
        if task_job(task) == *key
            && is_active(task)
            && let Some(config) = task_config(task)
        {
            let instance = task_instance(task);
            let range = field(1, instance).with(2, instance);
            match groups.iter_mut().find(|(known, _)| *known == config) {
                Some((_, ranges)) => ranges.push(range),
                None => groups.push((config, vec![range])),
            }
        }
    }
    let groups = groups
        .into_iter()
        .map(|(config, ranges)| field(1, config.clone()).with(3, set(ranges)));
    field(1, job_key_struct(key)).with(2, set(groups.collect()))
}

/// Returns the `HostStatus` of the requested hosts that are known.
pub fn maintenance(state: &SchedulerStore, hosts: &Struct) -> Vec<Struct> {
    items_of(hosts, 1)
        .iter()
        .filter_map(|name| state.hosts.get(name.as_str()?))
        .map(|host| field(1, text(host, 1)).with(2, host_mode(host)))
        .collect()
}

/// Returns the `JobUpdateDetails` of this role and job, as far as they are given.
pub fn updates(
    state: &SchedulerStore,
    role: Option<&str>,
    job_filter: Option<JobKey>,
) -> Vec<Struct> {
    let role = role.filter(|role| !role.is_empty());
    let matching = state.updates.iter().filter(|stored| {
        let job = update_key(stored).map(|key| job_key(key.get_struct(1)));
        role.is_none_or(|role| job.as_ref().is_some_and(|job| job.0 == role))
            && (job_filter.is_none() || job == job_filter)
    });
    matching
        .filter_map(|stored| stored.get_struct(1).cloned())
        .collect()
}

/// Returns the `JobUpdateSummary` of a `JobUpdateDetails`, with the state from its events.
pub fn update_summary(details: &Struct) -> Option<Struct> {
    let summary = details.get_struct(1)?.get_struct(1)?;
    let (Some(first), Some(last)) = (structs(details, 2).next(), structs(details, 2).last()) else {
        return Some(summary.clone());
    };
    let modified = structs(details, 3)
        .last()
        .map_or(0, |event| i64_of(event, 2))
        .max(i64_of(last, 2));
    let status = i32_of(last, 1).unwrap_or(0);
    let state = field(1, status).with(2, i64_of(first, 2)).with(3, modified);
    Some(with_field(summary, 4, state))
}

/// Returns the next run of a schedule in GMT, if it is within the next days.
fn next_run(schedule: &str) -> Option<i64> {
    /// Yearly schedules are not found, but the practice cluster has none.
    const DAYS: i64 = 32;
    const MINUTE: i64 = 60_000;
    let fields: Vec<&str> = schedule.split_whitespace().collect();
    let &[minute, hour, day, month, weekday] = fields.as_slice() else {
        return None;
    };
    let begin = now_ms() / MINUTE + 1;
    (begin..begin + DAYS * 24 * 60)
        .map(|at| at * MINUTE)
        .find(|ms| {
            let Ok(at) = jiff::Timestamp::from_millisecond(*ms) else {
                return false;
            };
            let at = at.to_zoned_datetime(jiff::tz::TimeZone::UTC);
            let parts = [
                (minute, at.minute()),
                (hour, at.hour()),
                (day, at.day()),
                (month, at.month()),
                (weekday, at.weekday().to_sunday_zero_offset()),
            ];
            parts
                .iter()
                .all(|(field, value)| cron_field_matches(field, *value))
        })
}

/// Returns whether a cron field with numbers, `*` or `*/N` matches this value.
fn cron_field_matches(field: &str, value: i8) -> bool {
    field.split(',').any(|part| match part.split_once('/') {
        Some((_, step)) => step
            .parse::<i8>()
            .is_ok_and(|step| step > 0 && value % step == 0),
        None => part == "*" || part.parse() == Ok(value),
    })
}
