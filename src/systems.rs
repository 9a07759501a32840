//! The list of systems, and what the program adds to a session. Only `cli` uses this file.

use crate::{
    discover::DiscoverArgs,
    drills,
    practice_clusters::scripted::{PracticeSystem, SystemArgs},
    system::{System, Systems},
};
use driver::Hooks;

pub static SYSTEMS: &[&dyn System] = &[&crate::etcd::Etcd, &crate::aurora_commands::Aurora];

/// The options of `discover`, with those that the systems add.
#[derive(clap::Args)]
pub struct DiscoverCommand {
    #[command(flatten)]
    general: DiscoverArgs,
    #[command(flatten)]
    etcd: crate::etcd::DiscoverOptions,
}

impl From<DiscoverCommand> for DiscoverArgs {
    fn from(command: DiscoverCommand) -> Self {
        Self {
            members: command.etcd.etcd,
            snapshots: command.etcd.snapshots,
            ..command.general
        }
    }
}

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

pub static ALL: Systems = Systems {
    all: SYSTEMS,
    hooks: &HOOKS,
};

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
