//! Reads and checks runbooks, and describes them.
//!
//! `locate` finds the place of each node of a YAML document, and `shape` compares its values with the `schema`. They
//! are then parsed into the [`model`]. `load` and `names` report all problems at once, and `lint` checks the safety
//! rules. `plan` describes a runbook. There is no I/O here. The engine does not know Aurora's procedure, which is data
//! in `runbooks/`.

pub mod blocks;
pub mod checker;
pub mod compare;
mod decision;
pub mod describe;
mod groups;
mod host_by_host;
mod ids;
pub mod includes;
pub mod inventory;
pub mod kind;
pub mod lint;
pub mod load;
pub mod locate;
pub mod markdown;
pub mod model;
mod names;
pub mod need;
pub mod output;
pub mod overview;
mod pasted;
pub mod plan;
mod plan_digest;
mod plan_outline;
mod plan_short;
pub mod problem;
pub mod raw;
pub mod recent;
pub mod retired;
pub mod routes;
pub mod schema;
pub mod scripts;
pub mod secret_mark;
mod shape;
mod shared_parts;
pub mod shell;
pub mod shipped;
mod short_form;
mod slips;
pub mod slot_values;
mod step;
pub mod stored;
pub mod team;
pub mod template;
pub mod text;
mod undo_policy;
pub mod value;
mod watch;

pub use checker::parse_duration_ms;
pub use load::{CHANGES_NOTHING, load_runbook, load_stored};
pub use problem::{Problem, ProblemSeverity, Problems};
pub use step::CountsFor;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The purpose of a session. It is in everything that the session writes, and on every screen.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Mode {
    /// A real recovery.
    Recovery,
    /// A training exercise on a healthy cluster.
    Training,
}

impl Mode {
    /// Its name in options and files.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Recovery => "recovery",
            Self::Training => "training",
        }
    }
}
