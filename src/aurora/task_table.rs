//! A packed table of tasks, because there may be a million.
//!
//! The tasks of a backup, of a scheduler and of the Mesos master differ only in the type of their state, `S`.

use crate::brief::TaskBrief;
use crate::interner::{Amount, Amounts, Full, Names, Sym};
use crate::mesos::state::TaskState;
use crate::types::{FlatAmounts, ScheduleStatus};

/// One task of a table. A text is empty if the source does not have it.
#[derive(Debug, Clone, Copy, Default)]
pub struct Task<'a, S> {
    pub id: &'a str,
    /// The job, as `role/environment/name`. Aurora gives its tasks this name in Mesos.
    pub name: &'a str,
    pub state: S,
    pub agent_id: &'a str,
    pub amount: Amount,
    /// Only from Aurora, like the next three.
    pub host: &'a str,
    /// Contact e-mail, otherwise the user who created the job.
    pub owner: &'a str,
    /// Index within the job.
    pub instance: i32,
    pub is_service: bool,
    /// Only from the master, in milliseconds since the epoch.
    pub newest_status_ms: Option<i64>,
}

/// A [`TaskView`] without its id, and with interned texts.
#[derive(Debug, Clone, PartialEq)]
struct Row<S> {
    name: Sym,
    state: S,
    agent_id: Sym,
    amount: Sym,
    host: Sym,
    owner: Sym,
    instance: i32,
    is_service: bool,
    /// `i64::MIN` if there is none.
    newest_status_ms: i64,
}

/// Tasks without duplicate ids, in the order of input.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Tasks<S> {
    ids: Names,
    rows: Vec<Row<S>>,
    /// The other texts; thousands of tasks share one.
    shared: Names,
    amounts: Amounts,
    /// Number of the master's tasks that were ignored, because their id is missing or a text is too long.
    pub odd: u64,
    /// Number of duplicate ids.
    pub twice: u64,
}

/// The tasks of a backup or of a scheduler.
pub type TaskTable = Tasks<ScheduleStatus>;
/// The tasks of one framework at the master.
pub type MasterTasks = Tasks<TaskState>;

impl<S: Copy> Tasks<S> {
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    pub fn find(&self, id: &str) -> Option<Task<'_, S>> {
        self.at(self.position(id)?)
    }

    pub fn position(&self, id: &str) -> Option<usize> {
        Some(self.ids.find(id)?.index())
    }

    #[inline]
    pub fn at(&self, position: usize) -> Option<Task<'_, S>> {
        let row = self.rows.get(position)?;
        Some(Task {
            id: self.ids.get(Sym(position as u32)),
            name: self.shared.get(row.name),
            state: row.state,
            agent_id: self.shared.get(row.agent_id),
            amount: self.amounts.get(row.amount),
            host: self.shared.get(row.host),
            owner: self.shared.get(row.owner),
            instance: row.instance,
            is_service: row.is_service,
            newest_status_ms: (row.newest_status_ms != i64::MIN).then_some(row.newest_status_ms),
        })
    }

    pub fn iter(&self) -> impl Iterator<Item = Task<'_, S>> {
        (0..self.len()).filter_map(|position| self.at(position))
    }

    /// Adds a task. If its id is known, the earlier task stays, unless `replaces` is true for that task's state.
    fn insert(&mut self, task: &Task<'_, S>, replaces: impl Fn(S) -> bool) -> Result<(), Full> {
        let row = Row {
            name: self.shared.put(task.name)?,
            state: task.state,
            agent_id: self.shared.put(task.agent_id)?,
            amount: self.amounts.put(task.amount)?,
            host: self.shared.put(task.host)?,
            owner: self.shared.put(task.owner)?,
            instance: task.instance,
            is_service: task.is_service,
            newest_status_ms: task.newest_status_ms.unwrap_or(i64::MIN),
        };
        match self.rows.get_mut(self.ids.put(task.id)?.index()) {
            None => self.rows.push(row),
            Some(earlier) => {
                self.twice += 1;
                if replaces(earlier.state) {
                    *earlier = row;
                }
            }
        }
        Ok(())
    }
}

impl TaskTable {
    /// Adds a task. Of two with the same id, the first counts.
    pub fn add(&mut self, brief: &TaskBrief<'_>) -> Result<(), Full> {
        self.insert(&Task::of(brief, &brief.job()), |_| false)
    }
}

impl<'a> Task<'a, ScheduleStatus> {
    /// Converts a task that was just read. `job` is its [`TaskBrief::job`].
    pub(crate) fn of(brief: &TaskBrief<'a>, job: &'a str) -> Self {
        Self {
            id: brief.id,
            name: job,
            state: brief.status,
            agent_id: brief.agent_id.unwrap_or_default(),
            amount: fractional((brief.cpus, brief.ram_mb, brief.disk_mb)),
            host: brief.host.unwrap_or_default(),
            owner: brief.owner(),
            instance: brief.instance,
            is_service: brief.is_service,
            newest_status_ms: None,
        }
    }
}

/// Converts Aurora's amounts, which are whole MiB, to those of Mesos.
pub(crate) fn fractional((cpus, ram_mb, disk_mb): FlatAmounts) -> Amount {
    (
        cpus,
        ram_mb.map(|mb| mb as f64),
        disk_mb.map(|mb| mb as f64),
    )
}

impl MasterTasks {
    /// Adds a task. Some releases list a task in two places; then the running one counts.
    pub(crate) fn add(&mut self, task: &Task<'_, TaskState>) -> Result<(), Full> {
        self.insert(task, |earlier| !earlier.is_alive() && task.state.is_alive())
    }

    /// Returns the tasks that run or are about to.
    pub fn alive(&self) -> impl Iterator<Item = Task<'_, TaskState>> {
        self.iter().filter(|task| task.state.is_alive())
    }
}
