//! Tasks of one framework, packed.

use crate::mesos::names::{Amounts, Full, Names, Put, Sym};

/// State of a task, as in Mesos.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum TaskState {
    /// Sent to its agent.
    Staging,
    /// Being prepared by its agent.
    Starting,
    Running,
    /// Being killed; 1.0 and later.
    Killing,
    /// On an unreachable agent; 1.1 and later, for frameworks that support it.
    Unreachable,
    /// Ended successfully.
    Finished,
    /// Ended with an error.
    Failed,
    Killed,
    Lost,
    /// Rejected.
    Error,
    /// Never reached its agent; 1.1 and later.
    Dropped,
    /// Its agent is gone for good; 1.1 and later.
    Gone,
    /// Given up by an operator; 1.1 and later.
    GoneByOperator,
    /// Unknown to the master; 1.1 and later.
    Unknown,
    /// A state that no release up to 1.6 has.
    Other,
}

impl TaskState {
    const WORDS: [(&'static str, Self); 14] = [
        ("TASK_STAGING", Self::Staging),
        ("TASK_STARTING", Self::Starting),
        ("TASK_RUNNING", Self::Running),
        ("TASK_KILLING", Self::Killing),
        ("TASK_UNREACHABLE", Self::Unreachable),
        ("TASK_FINISHED", Self::Finished),
        ("TASK_FAILED", Self::Failed),
        ("TASK_KILLED", Self::Killed),
        ("TASK_LOST", Self::Lost),
        ("TASK_ERROR", Self::Error),
        ("TASK_DROPPED", Self::Dropped),
        ("TASK_GONE", Self::Gone),
        ("TASK_GONE_BY_OPERATOR", Self::GoneByOperator),
        ("TASK_UNKNOWN", Self::Unknown),
    ];

    /// Parses the name of a state.
    pub fn from_word(word: &str) -> Self {
        Self::WORDS
            .iter()
            .find(|(known, _)| *known == word)
            .map_or(Self::Other, |(_, state)| *state)
    }

    /// Returns the name; empty for an unknown one.
    pub fn word(self) -> &'static str {
        Self::WORDS
            .iter()
            .find(|(_, state)| *state == self)
            .map_or("", |(word, _)| word)
    }

    /// Returns whether its process is running or starting, according to the master.
    pub fn is_alive(self) -> bool {
        matches!(
            self,
            Self::Staging | Self::Starting | Self::Running | Self::Killing | Self::Unreachable
        )
    }
}

#[derive(Debug, Clone, Copy, PartialEq)]
struct Row {
    name: Sym,
    agent: Sym,
    resources: Sym,
    state: TaskState,
    newest_status_ms: i64,
}

/// One task.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct TaskRef<'a> {
    pub id: &'a str,
    /// Name: `role/environment/job` for Aurora's tasks.
    pub name: &'a str,
    pub state: TaskState,
    /// Agent it runs on; empty if the master does not say.
    pub agent_id: &'a str,
    /// Cores.
    pub cpus: Option<f64>,
    /// Memory in MiB.
    pub mem_mb: Option<f64>,
    /// Disk in MiB.
    pub disk_mb: Option<f64>,
    /// Time of its newest status, in milliseconds since the epoch.
    pub newest_status_ms: Option<i64>,
}

/// Tasks of one framework without duplicate ids, in the order of input.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Tasks {
    ids: Names,
    rows: Vec<Row>,
    /// Names and agents; thousands of tasks share one.
    shared: Names,
    amounts: Amounts,
    /// Number of ignored tasks, whose id or name is missing or too long.
    pub odd: u64,
    /// Number of duplicate ids; the first task is kept, unless only the second is running.
    pub twice: u64,
}

impl Tasks {
    /// Returns the number of tasks.
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    /// Returns whether it is empty.
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// The task with this id.
    pub fn find(&self, id: &str) -> Option<TaskRef<'_>> {
        self.at(self.place(id)?)
    }

    /// Place of the task with this id.
    pub fn place(&self, id: &str) -> Option<usize> {
        Some(self.ids.find(id)?.index())
    }

    /// The task at this place.
    pub fn at(&self, at: usize) -> Option<TaskRef<'_>> {
        let row = self.rows.get(at)?;
        let (cpus, mem_mb, disk_mb) = self.amounts.get(row.resources);
        Some(TaskRef {
            id: self.ids.get(Sym(at as u32)),
            name: self.shared.get(row.name),
            state: row.state,
            agent_id: self.shared.get(row.agent),
            cpus,
            mem_mb,
            disk_mb,
            newest_status_ms: (row.newest_status_ms != i64::MIN).then_some(row.newest_status_ms),
        })
    }

    /// Every task.
    pub fn iter(&self) -> impl Iterator<Item = TaskRef<'_>> {
        (0..self.rows.len()).filter_map(|at| self.at(at))
    }

    /// The tasks that run or are about to.
    pub fn alive(&self) -> impl Iterator<Item = TaskRef<'_>> {
        self.iter().filter(|task| task.state.is_alive())
    }

    /// Adds a task. Some releases list a task in two places; then the running one counts.
    pub fn add(&mut self, task: &TaskRef<'_>) -> Result<(), Full> {
        let row = Row {
            name: self.shared.put(task.name)?.0,
            agent: self.shared.put(task.agent_id)?.0,
            resources: self.amounts.put((task.cpus, task.mem_mb, task.disk_mb))?,
            state: task.state,
            newest_status_ms: task.newest_status_ms.unwrap_or(i64::MIN),
        };
        match self.ids.put(task.id)? {
            (_, Put::New) => self.rows.push(row),
            (sym, Put::WasThere) => {
                self.twice += 1;
                if let Some(before) = self.rows.get_mut(sym.index())
                    && !before.state.is_alive()
                    && row.state.is_alive()
                {
                    *before = row;
                }
            }
        }
        Ok(())
    }
}
