//! Drives a session: finds its runbook and its cluster, opens, locks or takes it over, connects a front end, and writes
//! the report. It knows no system and no drill: the program adds those through [`Hooks`].

/// Prints a message on standard error.
#[macro_export]
macro_rules! tell {
    ($($text:tt)*) => {
        $crate::output::print_stderr(&format!($($text)*))
    };
}

mod absence;
pub mod appearance;
mod cannot_resume;
pub mod cluster_identity;
pub mod cluster_locks;
pub mod connect;
pub mod corrected_inventory;
mod debug_log;
pub mod exit;
mod forecast;
pub mod headless;
pub mod host_watch;
pub mod input_file;
pub mod intact_copy;
mod live_output;
pub mod locate;
mod on_pause;
pub mod output;
pub mod own_access;
pub mod own_runbooks;
pub mod page;
pub mod plain;
pub mod predict;
pub mod run;
pub mod runbook_notes;
pub mod sessions;
pub mod take_over;
pub mod team_steps;
pub mod wizard;
pub mod write_report;

use std::path::Path;

use engine::journal::JournalRecord;
use runbook::model::HostName;
use session::State;
use tokio::task::JoinHandle;
use ui::{OnActivity, report::SessionReport};

/// What the program adds to a running session.
pub struct Hooks {
    /// Keeps the state of the cluster on the screen up to date, until the task is aborted.
    pub watch_cluster: fn(&run::RunningSession) -> Option<JoinHandle<()>>,
    /// The kind with which the system reads a host for the picture, with placeholders.
    pub examine: fn(&State) -> Option<runbook::kind::Kind>,
    /// Says how long earlier restores of this cluster took.
    pub outage_note: fn(&State) -> Option<String>,
    /// Returns another inventory for the session that follows this one.
    pub next_inventory: fn(&State) -> Option<anyhow::Result<runbook::inventory::Inventory>>,
    /// Says what is still to be repaired on a host that was excluded.
    pub remaining_repairs: fn(&State, &HostName) -> Option<String>,
    /// Returns the observer of a person's activity in the session with this directory.
    pub observer: fn(&Path) -> Option<OnActivity>,
    /// Returns a page to show at the end of the session with this id.
    pub debrief: fn(&str) -> Option<Vec<ui::DebriefLine>>,
    /// In a drill: what users report.
    pub complaint: fn(&std::path::Path) -> Option<&'static str>,
    /// Builds the report. The path is the directory of all sessions.
    pub build_report: fn(&Path, &[JournalRecord], &State) -> SessionReport,
}

/// Returns a runtime for asynchronous code on this thread.
pub fn runtime() -> std::io::Result<tokio::runtime::Runtime> {
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
}
