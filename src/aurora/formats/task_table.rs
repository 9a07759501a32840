//! A packed table of tasks, because there may be a million.
//!
//! The tasks of a backup, of a scheduler and of the Mesos master differ only in the type of their state, `S`.

use crate::brief::TaskBrief;
use crate::interner::{Interner, InternerFull, ResourceInterner, Symbol, TaskResources};
use crate::mesos::state::TaskState;
use crate::types::{FlatAmounts, ScheduleStatus};

/// One task of a table. A text is empty if the source does not have it.
#[derive(Debug, Clone, Copy, Default)]
pub struct TaskView<'a, S> {
    pub id: &'a str,
    /// The job, as `role/environment/name`. Aurora gives its tasks this name in Mesos.
    pub name: &'a str,
    pub state: S,
    pub agent_id: &'a str,
    pub resources: TaskResources,
    /// Only from Aurora, like the next three.
    pub host: &'a str,
    /// Contact e-mail, otherwise the user who created the job.
    pub owner: &'a str,
    /// Index within the job.
    pub instance: i32,
    pub is_service: bool,
    /// Only from the master, in milliseconds since the epoch.
    pub newest_status_ms: Option<i64>,
    /// Only from the master: `name=number`, or only the number if it has no name, separated by spaces.
    pub ports: &'a str,
}

/// A [`TaskView`] without its id, and with interned texts.
#[derive(Debug, Clone, PartialEq)]
struct PackedTask<S> {
    name: Symbol,
    state: S,
    agent_id: Symbol,
    resources: Symbol,
    host: Symbol,
    owner: Symbol,
    ports: Symbol,
    instance: i32,
    is_service: bool,
    /// `i64::MIN` if there is none.
    newest_status_ms: i64,
}

/// Tasks without duplicate ids, in the order of input.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct PackedTasks<S> {
    ids: Interner,
    rows: Vec<PackedTask<S>>,
    /// The other texts; thousands of tasks share one.
    texts: Interner,
    resources: ResourceInterner,
    /// Number of the master's tasks that were ignored, because their id is missing or a text is too long.
    pub ignored: u64,
    /// Number of running GC executors that the master lists as tasks. They are not in the table.
    pub gc_runs: u64,
    /// Number of duplicate ids.
    pub duplicates: u64,
}

/// The tasks of a backup or of a scheduler.
pub type TaskTable = PackedTasks<ScheduleStatus>;
/// The tasks of one framework at the master.
pub type MasterTasks = PackedTasks<TaskState>;

impl<S: Copy> PackedTasks<S> {
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    pub fn find(&self, id: &str) -> Option<TaskView<'_, S>> {
        self.get(self.position(id)?)
    }

    pub fn position(&self, id: &str) -> Option<usize> {
        Some(self.ids.find(id)?.index())
    }

    #[inline]
    pub fn get(&self, position: usize) -> Option<TaskView<'_, S>> {
        let row = self.rows.get(position)?;
        Some(TaskView {
            id: self.ids.get(Symbol(position as u32)),
            name: self.texts.get(row.name),
            state: row.state,
            agent_id: self.texts.get(row.agent_id),
            resources: self.resources.get(row.resources),
            host: self.texts.get(row.host),
            owner: self.texts.get(row.owner),
            ports: self.texts.get(row.ports),
            instance: row.instance,
            is_service: row.is_service,
            newest_status_ms: (row.newest_status_ms != i64::MIN).then_some(row.newest_status_ms),
        })
    }

    pub fn iter(&self) -> impl Iterator<Item = TaskView<'_, S>> {
        (0..self.len()).filter_map(|position| self.get(position))
    }

    /// Adds a task. If its id is known, the earlier task stays, unless `replaces` is true for that task's state.
    fn insert(
        &mut self,
        task: &TaskView<'_, S>,
        replaces: impl Fn(S) -> bool,
    ) -> Result<(), InternerFull> {
        let row = PackedTask {
            name: self.texts.intern(task.name)?,
            state: task.state,
            agent_id: self.texts.intern(task.agent_id)?,
            resources: self.resources.intern(task.resources)?,
            host: self.texts.intern(task.host)?,
            owner: self.texts.intern(task.owner)?,
            ports: self.texts.intern(task.ports)?,
            instance: task.instance,
            is_service: task.is_service,
            newest_status_ms: task.newest_status_ms.unwrap_or(i64::MIN),
        };
        match self.rows.get_mut(self.ids.intern(task.id)?.index()) {
            None => self.rows.push(row),
            Some(earlier) => {
                self.duplicates += 1;
                if replaces(earlier.state) {
                    *earlier = row;
                }
            }
        }
        Ok(())
    }
}

impl TaskTable {
    /// Adds a task of another table, unless this one has it.
    pub fn add_if_new(&mut self, task: &TaskView<'_, ScheduleStatus>) -> Result<(), InternerFull> {
        self.position(task.id)
            .map_or_else(|| self.insert(task, |_| false), |_| Ok(()))
    }

    /// Adds a task. Of two with the same id, the first counts.
    pub fn add(&mut self, brief: &TaskBrief<'_>) -> Result<(), InternerFull> {
        self.insert(&TaskView::from_brief(brief, &brief.job()), |_| false)
    }
}

impl<'a> TaskView<'a, ScheduleStatus> {
    /// Converts a task that was just read. `job` is its [`TaskBrief::job`].
    pub(crate) fn from_brief(brief: &TaskBrief<'a>, job: &'a str) -> Self {
        Self {
            id: brief.id,
            name: job,
            state: brief.status,
            agent_id: brief.agent_id.unwrap_or_default(),
            resources: to_mesos_resources((brief.cpus, brief.ram_mb, brief.disk_mb)),
            host: brief.host.unwrap_or_default(),
            owner: brief.owner(),
            instance: brief.instance,
            is_service: brief.is_service,
            newest_status_ms: None,
            ports: "",
        }
    }
}

/// Converts Aurora's amounts, which are whole MiB, to those of Mesos.
pub(crate) fn to_mesos_resources((cpus, ram_mb, disk_mb): FlatAmounts) -> TaskResources {
    (
        cpus,
        ram_mb.map(|mb| mb as f64),
        disk_mb.map(|mb| mb as f64),
    )
}

impl MasterTasks {
    /// Adds a task. Some releases list a task in two places; then the running one counts.
    pub(crate) fn add(&mut self, task: &TaskView<'_, TaskState>) -> Result<(), InternerFull> {
        self.insert(task, |earlier| !earlier.is_alive() && task.state.is_alive())
    }

    /// Marks each task as finished that no longer runs in a later table. Returns how many of them were running.
    pub(crate) fn end_as_in(&mut self, later: &Self) -> u64 {
        let mut were_running = 0;
        for (position, row) in self.rows.iter_mut().enumerate() {
            let id = self.ids.get(Symbol(position as u32));
            let goes_on = later.find(id).is_some_and(|task| task.state.is_alive());
            if row.state.is_alive() && !goes_on {
                were_running += u64::from(row.state == TaskState::Running);
                row.state = TaskState::Finished;
            }
        }
        were_running
    }

    /// Returns the tasks that run or are about to.
    pub fn alive(&self) -> impl Iterator<Item = TaskView<'_, TaskState>> {
        self.iter().filter(|task| task.state.is_alive())
    }
}
