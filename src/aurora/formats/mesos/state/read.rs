//! Parses the JSON piece by piece: skips unneeded data, and holds no list twice.

use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
    fmt,
    io::{BufReader, Read},
    marker::PhantomData,
};

use serde::{
    Deserialize, Deserializer,
    de::{Error as _, IgnoredAny, SeqAccess, Visitor},
};

use super::{
    model::{Agent, Agents, FrameworkStatus, MasterState, MesosFramework, is_named_by_aurora},
    task_state::TaskState,
};
use crate::task_table::{MasterTasks, TaskView};

/// Maximum length of an id, a name or another text. Mesos itself rejects ids longer than 255.
pub const TEXT_BYTES_MAX: usize = 4096;
/// Maximum number of frameworks; a busy cluster has dozens, and 50 removed ones.
const FRAMEWORKS_MAX: usize = 10_000;
/// Maximum number of agents; the largest clusters have some ten thousand.
const AGENTS_MAX: usize = 1_000_000;
/// Maximum number of tasks per framework.
const TASKS_MAX: usize = 20_000_000;
/// Maximum number of ports per task; Aurora's have a few.
const PORTS_MAX: usize = 64;
/// A master keeps 1,000 completed tasks by default.
const KILLED_TASKS_MAX: usize = 100_000;

/// Mesos counts cores in thousandths, so a smaller difference comes from rounding.
const CPUS_PRECISION: f64 = 0.0005;

/// Size of the read buffer.
const BUFFER_BYTES: usize = 64 << 10;

/// Why an answer is not a state.
#[derive(Debug, thiserror::Error)]
pub enum MasterStateError {
    /// Not JSON, incomplete, or another structure.
    #[error("the master's state cannot be read: {0}")]
    Json(#[from] serde_json::Error),
    /// JSON without a list of frameworks.
    #[error("the answer lists no frameworks: it is not the state of a Mesos master")]
    NoFrameworks,
}

impl MasterState {
    /// Parses a complete answer.
    pub fn from_slice(bytes: &[u8]) -> Result<Self, MasterStateError> {
        serde_json::from_slice::<RawState>(bytes)?.into_state()
    }

    /// Parses an answer from a stream. The caller limits its size.
    pub fn from_reader(mut reader: impl Read) -> Result<Self, MasterStateError> {
        read(&mut reader)
    }
}

/// Not generic, so that the parser is compiled only once.
fn read(reader: &mut dyn Read) -> Result<MasterState, MasterStateError> {
    // The JSON parser reads single bytes.
    let reader = BufReader::with_capacity(BUFFER_BYTES, reader);
    serde_json::from_reader::<_, RawState>(reader)?.into_state()
}

#[derive(Deserialize)]
struct RawState {
    version: Option<LimitedText>,
    id: Option<LimitedText>,
    pid: Option<LimitedText>,
    leader: Option<LimitedText>,
    elected_time: Option<f64>,
    #[serde(default, deserialize_with = "agents")]
    slaves: RawAgents,
    #[serde(default, deserialize_with = "count")]
    recovered_slaves: u32,
    unreachable_slaves: Option<f64>,
    frameworks: Option<LimitedVec<RawFramework>>,
    #[serde(default)]
    completed_frameworks: LimitedVec<RawFramework>,
    /// Ids; up to 1.1 also frameworks without a scheduler after a failover of the master.
    #[serde(default)]
    unregistered_frameworks: LimitedVec<LimitedText>,
    #[serde(default, deserialize_with = "orphans")]
    orphan_tasks: Orphans,
}

impl RawState {
    fn into_state(self) -> Result<MasterState, MasterStateError> {
        let listed = self.frameworks.ok_or(MasterStateError::NoFrameworks)?;
        let mut frameworks: Vec<MesosFramework> = listed
            .0
            .into_iter()
            .map(RawFramework::into_framework)
            .collect();
        let mut orphans = self.orphan_tasks;
        let listed_ids: BTreeSet<String> = frameworks
            .iter()
            .map(|framework| framework.id.clone())
            .collect();
        let recovered_ids = self
            .unregistered_frameworks
            .0
            .into_iter()
            .map(|LimitedText(id)| id);
        let recovered_ids: BTreeSet<String> =
            recovered_ids.chain(orphans.keys().cloned()).collect();
        for id in recovered_ids.difference(&listed_ids) {
            frameworks.push(MesosFramework {
                id: id.clone(),
                status: FrameworkStatus::Recovered,
                tasks: orphans.remove(id).unwrap_or_default(),
                // The master does not know its name yet.
                ..MesosFramework::default()
            });
        }
        let removed = self
            .completed_frameworks
            .0
            .into_iter()
            .map(|raw| MesosFramework {
                status: FrameworkStatus::Removed,
                ..raw.into_framework()
            });
        // A framework that was removed, and then registered with the same id, counts as present.
        frameworks.extend(removed.filter(|framework| !listed_ids.contains(&framework.id)));
        Ok(MasterState {
            version: non_empty(self.version),
            id: non_empty(self.id),
            pid: non_empty(self.pid),
            leader: non_empty(self.leader),
            elected_ms: millis(self.elected_time),
            agents_busy: self.slaves.busy,
            agents_idle: !self.slaves.may_be_busy,
            agents_unreachable: self.unreachable_slaves.unwrap_or(0.0) as u32,
            agents: Agents(self.slaves.hosts),
            agents_missing: self.recovered_slaves,
            frameworks,
            counters: None,
        })
    }
}

#[derive(Deserialize)]
struct RawFramework {
    #[serde(default)]
    id: LimitedText,
    #[serde(default)]
    name: LimitedText,
    hostname: Option<LimitedText>,
    pid: Option<LimitedText>,
    /// Other frameworks can have a very long one.
    webui_url: Option<String>,
    active: Option<bool>,
    connected: Option<bool>,
    recovered: Option<bool>,
    registered_time: Option<f64>,
    reregistered_time: Option<f64>,
    failover_timeout: Option<f64>,
    used_resources: Option<RawResources>,
    #[serde(default, deserialize_with = "executor_cpus")]
    executors: f64,
    #[serde(default, deserialize_with = "tasks")]
    tasks: MasterTasks,
    #[serde(default, deserialize_with = "tasks")]
    unreachable_tasks: MasterTasks,
    #[serde(default, deserialize_with = "completed")]
    completed_tasks: CompletedTasks,
}

impl RawFramework {
    fn into_framework(self) -> MesosFramework {
        let mut tasks = self.tasks;
        let task_cpus: f64 = tasks.alive().filter_map(|task| task.resources.0).sum();
        let lists_all_tasks = self
            .used_resources
            .and_then(|used| used.cpus)
            .is_some_and(|used| used < task_cpus + self.executors + CPUS_PRECISION);
        for task in self.unreachable_tasks.iter() {
            let task = TaskView {
                state: TaskState::Unreachable,
                ..task
            };
            // Both lists respect the limits, so only their sum can exceed them.
            if tasks.add(&task).is_err() {
                tasks.ignored += 1;
            }
        }
        tasks.ignored += self.unreachable_tasks.ignored;
        let standing = match (self.recovered, self.active, self.connected) {
            (Some(true), ..) => FrameworkStatus::Recovered,
            (_, Some(true), None | Some(true)) => FrameworkStatus::Active,
            (_, Some(false), Some(true)) => FrameworkStatus::Inactive,
            _ => FrameworkStatus::Disconnected,
        };
        MesosFramework {
            id: self.id.0,
            name: self.name.0,
            status: standing,
            scheduler: super::SchedulerAddress::new(
                non_empty(self.hostname),
                non_empty(self.pid).as_deref(),
                self.webui_url.as_deref(),
            ),
            belonging: super::Belonging::Unknown,
            registered_ms: millis(self.registered_time),
            reregistered_ms: millis(self.reregistered_time),
            failover_timeout_secs: self.failover_timeout,
            tasks,
            lists_all_tasks,
            completed_tasks: self.completed_tasks.count,
            has_completed_aurora_task: self.completed_tasks.has_aurora_task,
            jobs_with_kills: self.completed_tasks.killed,
            killed_tasks: self.completed_tasks.killed_ids,
        }
    }
}

/// Converts seconds since the epoch to milliseconds; masters write 0 for "never".
fn millis(seconds: Option<f64>) -> Option<i64> {
    seconds
        .filter(|seconds| seconds.is_finite() && *seconds > 0.0)
        .map(|seconds| (seconds * 1000.0).round() as i64)
}

fn non_empty(text: Option<LimitedText>) -> Option<String> {
    text.map(|LimitedText(text)| text)
        .filter(|text| !text.is_empty())
}

/// A text within the length limit.
#[derive(Default)]
struct LimitedText(String);

impl<'de> Deserialize<'de> for LimitedText {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = BorrowedText::<'de>::deserialize(deserializer)?.0;
        if text.len() > TEXT_BYTES_MAX {
            return Err(D::Error::custom(format!("a text of {} bytes", text.len())));
        }
        Ok(Self(text.into_owned()))
    }
}

/// A text, copied only if necessary. `null` counts as empty.
#[derive(Default)]
struct BorrowedText<'a>(Cow<'a, str>);

impl<'de: 'a, 'a> Deserialize<'de> for BorrowedText<'a> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct TextVisitor;
        impl<'de> Visitor<'de> for TextVisitor {
            type Value = BorrowedText<'de>;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a text")
            }

            fn visit_borrowed_str<E>(self, text: &'de str) -> Result<Self::Value, E> {
                Ok(BorrowedText(Cow::Borrowed(text)))
            }

            fn visit_str<E>(self, text: &str) -> Result<Self::Value, E> {
                Ok(BorrowedText(Cow::Owned(text.to_owned())))
            }

            fn visit_unit<E>(self) -> Result<Self::Value, E> {
                Ok(BorrowedText::default())
            }
        }
        deserializer.deserialize_any(TextVisitor)
    }
}

/// Reads a list of at most `limit` elements, and calls `add` to add each to the result. `null` counts as empty.
fn fold<'de, D: Deserializer<'de>, T: Deserialize<'de>, R: Default>(
    deserializer: D,
    what: &'static str,
    limit: usize,
    add: impl Fn(&mut R, T) -> Result<(), String>,
) -> Result<R, D::Error> {
    struct Fold<T, R, F> {
        what: &'static str,
        limit: usize,
        add: F,
        types: PhantomData<(T, R)>,
    }

    impl<'de, T: Deserialize<'de>, R: Default, F: Fn(&mut R, T) -> Result<(), String>> Visitor<'de>
        for Fold<T, R, F>
    {
        type Value = R;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            write!(f, "a list of {}", self.what)
        }

        fn visit_unit<E>(self) -> Result<R, E> {
            Ok(R::default())
        }

        fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<R, A::Error> {
            let Self {
                what, limit, add, ..
            } = self;
            let (mut result, mut count) = (R::default(), 0);
            while let Some(item) = list.next_element()? {
                count += 1;
                if count > limit {
                    return Err(A::Error::custom(format!("more than {limit} {what}")));
                }
                add(&mut result, item).map_err(A::Error::custom)?;
            }
            Ok(result)
        }
    }
    deserializer.deserialize_any(Fold {
        what,
        limit,
        add,
        types: PhantomData,
    })
}

struct LimitedVec<T>(Vec<T>);

impl<T> Default for LimitedVec<T> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for LimitedVec<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        fold(
            deserializer,
            "frameworks",
            FRAMEWORKS_MAX,
            |all: &mut Self, item| {
                all.0.push(item);
                Ok(())
            },
        )
    }
}

/// Reads the length of a list.
fn count<'de, D: Deserializer<'de>>(list: D) -> Result<u32, D::Error> {
    fold(
        list,
        "entries",
        usize::MAX,
        |count: &mut u32, _: IgnoredAny| {
            *count = count.saturating_add(1);
            Ok(())
        },
    )
}

/// Ended tasks.
#[derive(Default)]
struct CompletedTasks {
    count: u64,
    has_aurora_task: bool,
    killed: BTreeSet<String>,
    killed_ids: BTreeSet<String>,
}

#[derive(Deserialize)]
struct RawCompleted<'a> {
    #[serde(borrow, default)]
    state: BorrowedText<'a>,
    #[serde(borrow, default)]
    id: BorrowedText<'a>,
    #[serde(borrow, default)]
    name: BorrowedText<'a>,
}

fn completed<'de, D: Deserializer<'de>>(list: D) -> Result<CompletedTasks, D::Error> {
    fold(
        list,
        "entries",
        usize::MAX,
        |all: &mut CompletedTasks, task: RawCompleted<'_>| {
            all.count += 1;
            if TaskState::from_name(&task.state.0) == TaskState::Killed
                && task.name.0.len().max(task.id.0.len()) <= TEXT_BYTES_MAX
                && all.killed_ids.len() < KILLED_TASKS_MAX
            {
                all.killed.insert(task.name.0.to_string());
                all.killed_ids.insert(task.id.0.to_string());
            }
            all.has_aurora_task =
                all.has_aurora_task || is_named_by_aurora(&task.id.0, &task.name.0);
            Ok(())
        },
    )
}

#[derive(Default)]
struct RawAgents {
    hosts: BTreeMap<String, Agent>,
    /// Whether something runs on one of them.
    busy: bool,
    /// Whether one of them uses resources, or does not say so.
    may_be_busy: bool,
}

#[derive(Deserialize)]
struct RawAgent {
    #[serde(default)]
    id: LimitedText,
    #[serde(default)]
    hostname: LimitedText,
    attributes: Option<BTreeMap<String, serde_json::Value>>,
    used_resources: Option<RawResources>,
}

fn agents<'de, D: Deserializer<'de>>(list: D) -> Result<RawAgents, D::Error> {
    fold(
        list,
        "agents",
        AGENTS_MAX,
        |all: &mut RawAgents, agent: RawAgent| {
            let attributes = agent.attributes.into_iter().flatten();
            let known = Agent {
                host: agent.hostname.0,
                attributes: attributes
                    .map(|(name, value)| (name, attribute_value(value)))
                    .collect(),
            };
            all.hosts.insert(agent.id.0, known);
            let used = agent.used_resources.as_ref();
            all.busy |= used.and_then(|used| used.cpus) > Some(0.0);
            all.may_be_busy |=
                used.is_none_or(|used| used.cpus > Some(0.0) || used.mem > Some(0.0));
            Ok(())
        },
    )
}

/// Aurora keeps texts and numbers, but no ranges and no sets.
fn attribute_value(value: serde_json::Value) -> Option<String> {
    match value {
        serde_json::Value::String(text) => Some(text).filter(|text| !text.starts_with(['[', '{'])),
        other => other.as_f64().map(|number| format!("{number:?}")),
    }
}

#[derive(Deserialize)]
struct RawExecutor {
    resources: Option<RawResources>,
}

/// Adds up the cores of a list of executors.
fn executor_cpus<'de, D: Deserializer<'de>>(list: D) -> Result<f64, D::Error> {
    fold(
        list,
        "executors",
        usize::MAX,
        |cpus: &mut f64, executor: RawExecutor| {
            *cpus += executor.resources.and_then(|used| used.cpus).unwrap_or(0.0);
            Ok(())
        },
    )
}

#[derive(Deserialize)]
struct RawTask<'a> {
    #[serde(borrow, default)]
    id: BorrowedText<'a>,
    #[serde(borrow, default)]
    name: BorrowedText<'a>,
    #[serde(borrow, default)]
    framework_id: BorrowedText<'a>,
    #[serde(borrow, default)]
    slave_id: BorrowedText<'a>,
    #[serde(borrow, default)]
    state: BorrowedText<'a>,
    #[serde(borrow)]
    resources: Option<RawTaskResources<'a>>,
    discovery: Option<RawDiscovery>,
    #[serde(default, deserialize_with = "newest")]
    statuses: Option<f64>,
}

#[derive(Deserialize)]
struct RawTaskResources<'a> {
    cpus: Option<f64>,
    mem: Option<f64>,
    disk: Option<f64>,
    /// For example `[31000-31001, 31005-31005]`.
    #[serde(borrow, default)]
    ports: BorrowedText<'a>,
}

/// Aurora names the ports only with `-populate_discovery_info`.
#[derive(Deserialize)]
struct RawDiscovery {
    ports: Option<RawPorts>,
}

#[derive(Deserialize)]
struct RawPorts {
    #[serde(default)]
    ports: LimitedVec<RawPort>,
}

#[derive(Deserialize)]
struct RawPort {
    #[serde(default)]
    number: u32,
    #[serde(default)]
    name: LimitedText,
}

#[derive(Deserialize)]
struct RawResources {
    cpus: Option<f64>,
    mem: Option<f64>,
}

impl RawTask<'_> {
    /// Returns the text for [`TaskView::ports`].
    fn ports(&self) -> String {
        let named = self.discovery.iter().filter_map(|info| info.ports.as_ref());
        let mut ports: Vec<String> = named
            .flat_map(|list| &list.ports.0)
            .map(|port| format!("{}={}", port.name.0, port.number))
            .take(PORTS_MAX)
            .collect();
        if let Some(used) = self.resources.as_ref().filter(|_| ports.is_empty()) {
            let ranges = used.ports.0.trim_matches(['[', ']']).split(',');
            let numbers = ranges.filter_map(|range| {
                let (first, last) = range.trim().split_once('-')?;
                Some(first.parse::<u16>().ok()?..=last.parse().ok()?)
            });
            ports.extend(
                numbers
                    .flatten()
                    .take(PORTS_MAX)
                    .map(|port| port.to_string()),
            );
        }
        ports.join(" ")
    }

    fn add_to(&self, tasks: &mut MasterTasks) -> Result<(), String> {
        let texts = [&self.id, &self.name, &self.slave_id];
        if self.id.0.is_empty() || texts.iter().any(|text| text.0.len() > TEXT_BYTES_MAX) {
            tasks.ignored += 1;
            return Ok(());
        }
        let state = TaskState::from_name(&self.state.0);
        if crate::releases::traces::is_gc_run(&self.id.0, &self.name.0) {
            tasks.gc_runs += u64::from(state == TaskState::Running);
            return Ok(());
        }
        let resources = self.resources.as_ref();
        let task = TaskView {
            id: &self.id.0,
            name: &self.name.0,
            state,
            agent_id: &self.slave_id.0,
            resources: resources.map_or_default(|used| (used.cpus, used.mem, used.disk)),
            newest_status_ms: millis(self.statuses),
            ports: &self.ports(),
            ..TaskView::default()
        };
        tasks.add(&task).map_err(|full| full.to_string())
    }
}

fn tasks<'de, D: Deserializer<'de>>(list: D) -> Result<MasterTasks, D::Error> {
    fold(list, "tasks", TASKS_MAX, |all, task: RawTask<'_>| {
        task.add_to(all)
    })
}

/// Tasks of frameworks without a scheduler, by framework.
type Orphans = BTreeMap<String, MasterTasks>;

fn orphans<'de, D: Deserializer<'de>>(list: D) -> Result<Orphans, D::Error> {
    fold(
        list,
        "tasks",
        TASKS_MAX,
        |all: &mut Orphans, task: RawTask<'_>| {
            let framework_id = &task.framework_id.0;
            if let Some(tasks) = all.get_mut(framework_id.as_ref()) {
                return task.add_to(tasks);
            }
            if framework_id.len() > TEXT_BYTES_MAX || all.len() >= FRAMEWORKS_MAX {
                return Err("tasks of more frameworks than any cluster has".to_owned());
            }
            task.add_to(all.entry(framework_id.to_string()).or_default())
        },
    )
}

#[derive(Deserialize)]
struct RawStatus {
    timestamp: Option<f64>,
}

/// Reads the time of a task's newest status, in seconds.
fn newest<'de, D: Deserializer<'de>>(list: D) -> Result<Option<f64>, D::Error> {
    fold(
        list,
        "statuses",
        usize::MAX,
        |newest: &mut Option<f64>, status: RawStatus| {
            if status.timestamp > *newest {
                *newest = status.timestamp;
            }
            Ok(())
        },
    )
}
