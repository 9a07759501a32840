//! The list of systems, and what the program adds to a session.

use crate::{drills, system::System};
use driver::Hooks;

/// The first one that knows a cluster is asked.
pub static SYSTEMS: &[&dyn System] = &[&crate::etcd::Etcd, &crate::aurora_commands::Aurora];

pub static HOOKS: Hooks = Hooks {
    watch_cluster: |running| SYSTEMS.iter().find_map(|system| system.watch(running)),
    outage_note: |state| {
        SYSTEMS
            .iter()
            .find_map(|system| system.outage_note(state.inventory()))
    },
    remaining_repairs: |state, host| crate::cli::settle::check_repaired(state, host).err(),
    observer: drills::recorder,
    debrief: drills::debrief_of,
    build_report: drills::build_report,
};
