//! Reads the master's `/state`, as far as a recovery needs it.
//!
//! The format depends on the release:
//!
//! - Up to 0.24, the page is `/master/state.json`. Aurora's tasks are named `role/environment/job`.
//! - A framework without a scheduler stays in `frameworks` with `active` false until its failover timeout is
//!   over. Nothing says since when: `unregistered_time` is 0 until it is removed. Then it is in
//!   `completed_frameworks` (at most 50), and after a failover of the master in no list.
//! - After a failover of the master, a framework without a scheduler is known from its agents: up to 1.1 only
//!   its id in `unregistered_frameworks`, with its tasks in `orphan_tasks`; since 1.2 in `frameworks` with
//!   `recovered`.
//! - Agents that have not reconnected are in `recovered_slaves` since 1.1, tasks on unreachable agents in
//!   `unreachable_tasks` since 1.2. Since 1.5, that list also has the tasks of frameworks that are not
//!   partition-aware, as `TASK_LOST`. They run again if their agent returns.
//! - A master keeps no frameworks on disk. After a restart it accepts any framework id, except one that it has
//!   removed since then.
//! - A task whose end nobody has acknowledged stays in `tasks` with its last state.
//! - A master that is not the leader answers with empty lists up to 0.28, and redirects since then.
//!
//! The result needs a few dozen bytes per task besides its id. Lengths are never trusted, and the JSON parser
//! limits the nesting. Callers fetch the page, and limit its size.

mod model;
mod ownership;
mod read;
mod task_state;

pub use model::{
    Agents, FrameworkRemoval, FrameworkStatus, MasterCounters, MasterState, MesosFramework,
    job_in_task_id,
};
pub use ownership::{Belonging, ClusterIdentity, SchedulerAddress};
pub use read::{MasterStateError, TEXT_BYTES_MAX};
pub use task_state::TaskState;
