//! The list of systems, and what the program adds to a session.

use crate::{
    drills,
    practice_clusters::scripted::{PracticeSystem, SystemArgs},
    system::System,
};
use driver::Hooks;

/// The first one that knows a cluster is asked.
pub static SYSTEMS: &[&dyn System] = &[&crate::etcd::Etcd, &crate::aurora_commands::Aurora];

/// The options that the systems add to `discover`.
pub type DiscoverOptions = crate::etcd::DiscoverOptions;

/// The systems whose practice clusters are scripts, as subcommands of `practice`.
#[derive(clap::Subcommand)]
pub enum ScriptedPractice {
    /// Practise on an etcd cluster with three members.
    Etcd(SystemArgs),
}

impl ScriptedPractice {
    pub fn parts(&self) -> (PracticeSystem, &SystemArgs) {
        match self {
            Self::Etcd(args) => (crate::etcd::PRACTICE, args),
        }
    }
}

pub fn named(name: &str) -> Option<&'static dyn System> {
    SYSTEMS.iter().copied().find(|system| system.name() == name)
}

pub static HOOKS: Hooks = Hooks {
    watch_cluster: |running| SYSTEMS.iter().find_map(|system| system.watch(running)),
    outage_note: |state| {
        SYSTEMS
            .iter()
            .find_map(|system| system.outage_note(state.inventory()))
    },
    next_inventory: |state| {
        SYSTEMS
            .iter()
            .find_map(|system| system.next_inventory(state))
    },
    remaining_repairs: |state, host| crate::doctor::check_repaired(state, host, SYSTEMS).err(),
    observer: drills::recorder,
    debrief: drills::debrief_of,
    complaint: drills::complaint_of,
    build_report: drills::build_report,
};
