//! What a session has changed on the cluster, and how that is undone.

pub mod absence;
pub mod aside;
pub(crate) mod best_effort;
pub mod block;
pub mod block_terminal;
pub mod happened;
pub mod irreversible;
pub mod on_pause;
pub(crate) mod own_blocks;
pub mod service_changes;
pub mod side_action;
pub mod undo;
mod undo_again;
mod undo_failures;
pub mod watch_stops;
