//! Predicts what restoring a backup would do: which running tasks it kills or restarts, and what else it
//! reverts.
//!
//! The backup is compared with the running tasks. These come from the Mesos master, which answers even if every
//! scheduler is down. If a scheduler answers too, it adds owners, jobs, quotas, updates and maintenance. If one
//! of them was not asked or did not answer, the result is "unknown", never "none".
//!
//! The rules are Aurora's. It kills a task that it does not know at the task's first status, restarts a known
//! task that is gone, and cannot register if the master has removed its framework. The callers read the
//! backup and ask the master. A million tasks on either side need a few hundred bytes each.

mod affected;
mod assess;
mod csv;
mod describe;
mod fate;
mod framework;
mod from_log;
mod groups;
mod lost_jobs;
mod model;
mod notes;
pub mod outcome;
mod prediction;
mod reverted;
mod sides;
mod version;

pub use crate::task_table::TaskTable;
pub use assess::{assess, predict};
pub use csv::{CsvRows, csv_cell};
pub use fate::{LiveStatus, TaskFate, fate};
pub use framework::FrameworkFate;
pub use groups::{ImpactGroup, Instances, JobGroup};
pub use lost_jobs::LostJob;
pub use model::{ImpactVerdict, RestoreImpact, schema};
pub use outcome::RestoreOutcome;
pub use prediction::ImpactPrediction;
pub use reverted::{Reverted, RevertedChange, RevertedItem, RevertedSection, revived_jobs};
pub use sides::{BackupSide, BackupSideError, LiveSide, MasterAnswer, SchedulerSide, TaskDetail};
pub use version::VersionCompatibility;
