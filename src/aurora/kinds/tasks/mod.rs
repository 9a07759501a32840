//! The running tasks, and what a restore does to them.

pub(crate) mod aftermath;
mod authors;
mod cost_rows;
pub mod frameworks;
pub(crate) mod impact;
pub(crate) mod impact_table;
pub(crate) mod kill_count;
pub(crate) mod kill_limit;
pub(crate) mod lost_tasks;
pub(crate) mod master;
pub(crate) mod outcome;
pub(crate) mod owner_messages;
mod owners;
pub(crate) mod sweep;
pub(crate) mod task_fates;
pub(crate) mod task_list;
pub(crate) mod unknown_tasks;
