//! The systems of this program: one list for each part that a system can add to. The first system that knows a cluster
//! is asked. Only `cli` uses this file, and passes the lists on as arguments.

use crate::{
    aurora_commands::{Aurora, backup::AuroraBackupCommand},
    backup_args::BackupCommand,
    discover::{DiscoverArgs, Discovery, cold_start::ColdStart},
    doctor::{self, DoctorRules},
    drills::{self, DrillSetup},
    etcd::{self, Etcd},
    practice_clusters::{
        PracticeSetup,
        scripted::{PracticeSystem, SystemArgs},
    },
    system::System,
};
use driver::{Hooks, exit::Exit};

pub static SYSTEMS: &[&dyn System] = &[&Etcd, &Aurora];
pub static DOCTORS: &[&dyn DoctorRules] = &[&Etcd, &Aurora];
pub static DISCOVERIES: &[&dyn Discovery] = &[&Etcd, &Aurora];
pub static COLD_STARTS: &[&dyn ColdStart] = &[&Etcd, &Aurora];

pub static PRACTICE: PracticeSetup = PracticeSetup {
    systems: &[&Aurora],
    hooks: &HOOKS,
};

pub static DRILLS: DrillSetup = DrillSetup {
    systems: &[("aurora", &Aurora), (etcd::NAME, &Etcd)],
    practice: &PRACTICE,
};

pub static HOOKS: Hooks = Hooks {
    watch_cluster: |running| SYSTEMS.iter().find_map(|system| system.watch(running)),
    examine: |state| {
        SYSTEMS
            .iter()
            .find_map(|system| system.examine(state.inventory()))
    },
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
    remaining_repairs: |state, host| doctor::check_repaired(state, host, DOCTORS).err(),
    observer: drills::recorder,
    debrief: |id| drills::debrief_of(id, &DRILLS),
    complaint: |dir| drills::complaint_of(dir, &DRILLS),
    build_report: |root, records, state| drills::build_report(root, records, state, &DRILLS),
};

/// The subcommands of `backup`, with those that the systems add.
#[derive(clap::Subcommand)]
pub enum AnyBackupCommand {
    #[command(flatten)]
    General(BackupCommand),
    #[command(flatten)]
    Aurora(AuroraBackupCommand),
}

impl AnyBackupCommand {
    pub fn run(&self) -> anyhow::Result<Exit> {
        match self {
            Self::General(command) => SYSTEMS
                .iter()
                .find_map(|system| system.backup(command))
                .unwrap_or(Ok(Exit::Unreadable)),
            Self::Aurora(command) => command.run(),
        }
    }
}

/// The options of `discover`, with those that the systems add.
#[derive(clap::Args)]
pub struct DiscoverCommand {
    #[command(flatten)]
    general: DiscoverArgs,
    #[command(flatten)]
    etcd: etcd::DiscoverOptions,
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
            Self::Etcd(args) => (etcd::PRACTICE, args),
        }
    }
}
