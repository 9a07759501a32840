//! `backup impact`: shows which running tasks a restore would kill.
//!
//! It asks the Mesos master, and a scheduler if one answers. If one of them does not answer, the output says so.

use std::{collections::BTreeSet, time::Duration};

use clap::{Args, ValueEnum};

use super::{open, verdict};
use crate::aurora_commands::known_cluster::ClusterRef;
use aurora::{
    backups::BackupProblemCode,
    impact::{self, BackupSide, BackupSideError, CsvRows, ImpactVerdict, LiveSide, MasterAnswer},
    snapshot::read_backup_from,
};
use aurora_kinds::{client::mesos::fetch_first_state, live_scheduler};
use driver::{
    cluster_identity,
    exit::Exit,
    output::{print, print_exact, print_json},
    page::WIDTH,
};
use runbook::inventory::{ApiConfig, Inventory};

/// Longest time for the master: a state of a million tasks is about a gigabyte.
pub(super) const MASTER_TIMEOUT: Duration = Duration::from_mins(5);
/// The cluster variable with the master's address.
const MASTER_VAR: &str = "master_url";
/// The host variable with a scheduler's address.
const SCHEDULER_VAR: &str = "api_url";

#[derive(Args)]
pub struct ImpactArgs {
    /// The backup file, or `-` for standard input.
    pub file: String,
    /// The cluster's name, or the path of its inventory.
    #[arg(long, required_unless_present = "master")]
    pub cluster: Option<String>,
    /// The address of the Mesos master, instead of the inventory's.
    #[arg(long, value_name = "URL")]
    pub master: Option<String>,
    /// The address of a running scheduler, instead of the inventory's. Can be repeated.
    #[arg(long, value_name = "URL")]
    pub scheduler: Vec<String>,
    /// Ask only the Mesos master, and no scheduler.
    #[arg(long, conflicts_with = "scheduler")]
    pub no_scheduler: bool,
    /// The version of the scheduler that will restore the backup, if none answers.
    #[arg(long, value_name = "VERSION")]
    pub installed: Option<String>,
    /// Print JSON with every affected task; `firstlight schema impact` prints its schema.
    #[arg(long, conflicts_with = "csv")]
    pub json: bool,
    /// Print CSV with a row for each affected task, or for each job (`--csv=jobs`).
    #[arg(long, value_name = "ROWS", num_args = 0..=1, require_equals = true, default_missing_value = "tasks")]
    pub csv: Option<CsvRowsArg>,
    /// With --csv: keep a spreadsheet from turning names such as 007 or mar-1 into numbers and dates.
    #[arg(long, requires = "csv")]
    pub spreadsheet: bool,
}

#[derive(Clone, Copy, ValueEnum)]
pub enum CsvRowsArg {
    /// A row for each task.
    Tasks,
    /// A row for each job.
    Jobs,
}

pub(super) fn impact(args: &ImpactArgs) -> anyhow::Result<Exit> {
    let file = open::open_or_exit(&args.file)?;
    let backup = BackupSide::read(file).map_err(|error| {
        // An empty backup is readable, but must not be restored, as in `backup verify`.
        let exit = if matches!(error, BackupSideError::Empty) {
            Exit::UnusableBackup
        } else {
            Exit::Unreadable
        };
        exit.error(format!("{}: {error}", args.file))
    })?;
    let addresses = Addresses::from_args(args)?;
    let live = read_live_side(&backup, &addresses, args.installed.clone())?;
    let mut impact = impact::assess(&backup, &live);
    // A scheduler accepts damaged backups. Standard input cannot be read a second time.
    if args.file == "-" {
        tell!(
            "firstlight: standard input is not checked for damage; `firstlight backup verify` does that"
        );
    } else {
        let file = open::open_or_exit(&args.file)?;
        for problem in read_backup_from(file).problems() {
            impact.add_stop(
                &verdict::code_name(BackupProblemCode::Inside(problem.code)),
                &problem.message,
            );
        }
    }
    if args.json {
        print_json(&impact)?;
    } else if let Some(rows) = args.csv {
        let rows = match rows {
            CsvRowsArg::Tasks => CsvRows::Tasks,
            CsvRowsArg::Jobs => CsvRows::Jobs,
        };
        print_exact(&if args.spreadsheet {
            impact.to_spreadsheet(rows)
        } else {
            impact.to_csv(rows)
        })?;
    } else {
        print(&impact.to_text(WIDTH))?;
    }
    Ok(match impact.verdict {
        ImpactVerdict::KillsNone => Exit::Done,
        ImpactVerdict::Kills => Exit::KillsTasks,
        ImpactVerdict::MustNotRestore => Exit::UnusableBackup,
        ImpactVerdict::Unknown => Exit::Unknown,
    })
}

/// The addresses of the master and the schedulers.
#[derive(Default)]
pub(super) struct Addresses {
    pub master: Option<String>,
    schedulers: Vec<String>,
    /// The cluster's name in the answers of its schedulers.
    cluster: Option<String>,
    /// The login for the master, and the certificate authorities.
    pub api: ApiConfig,
    _tunnels: Option<hosts::Hosts>,
}

impl Addresses {
    pub fn of_cluster(name: Option<&str>) -> anyhow::Result<Self> {
        Ok(
            match name
                .map(crate::aurora_commands::known_cluster::cluster)
                .transpose()?
            {
                None => Self::default(),
                Some(ClusterRef::Inventory { inventory, .. }) => Self::from_inventory(&inventory),
                Some(ClusterRef::ClustersJson { entry, .. }) => {
                    // The name in `clusters.json` may differ from the schedulers' own.
                    Self {
                        schedulers: entry.scheduler_uri.into_iter().collect(),
                        ..Self::default()
                    }
                }
            },
        )
    }

    fn from_args(args: &ImpactArgs) -> anyhow::Result<Self> {
        let mut addresses = Self::of_cluster(args.cluster.as_deref())?;
        addresses.master = args.master.clone().or(addresses.master);
        if !args.scheduler.is_empty() {
            addresses.schedulers.clone_from(&args.scheduler);
        }
        if args.no_scheduler {
            addresses.schedulers.clear();
        }
        Ok(addresses)
    }

    fn from_inventory(inventory: &Inventory) -> Self {
        let mut unique = BTreeSet::new();
        let schedulers = cluster_identity::all_hosts(inventory)
            .filter_map(|host| {
                inventory
                    .host_var(&host.name, SCHEDULER_VAR)
                    .and_then(as_string)
            })
            .filter(|url| unique.insert(url.clone()))
            .collect();
        Self {
            master: inventory.cluster_var(MASTER_VAR).and_then(as_string),
            schedulers,
            cluster: Some(inventory.cluster.clone()),
            api: inventory.api.clone(),
            _tunnels: Some(hosts::Hosts::new(inventory, None)),
        }
    }
}

fn as_string(value: serde_json::Value) -> Option<String> {
    value.as_str().map(str::to_owned)
}

fn read_live_side(
    backup: &BackupSide,
    addresses: &Addresses,
    installed: Option<String>,
) -> anyhow::Result<LiveSide> {
    let runtime = driver::runtime()?;
    let live = runtime.block_on(async {
        let master = match &addresses.master {
            None => MasterAnswer::NoAnswer(
                "the inventory has no master_url; name it with --master".to_owned(),
            ),
            Some(url) => fetch_first_state(url, &addresses.api, MASTER_TIMEOUT)
                .await
                .map_or_else(MasterAnswer::NoAnswer, MasterAnswer::Answered),
        };
        let at_ms = Some(open::now_ms());
        let scheduler = live_scheduler::read_leader(
            backup,
            &master,
            &addresses.schedulers,
            addresses.cluster.as_deref(),
            &aurora_kinds::client::ClientOptions::default(),
        )
        .await;
        LiveSide {
            master,
            scheduler,
            installed_version: installed,
            at_ms,
            stopped_ms: None,
        }
    });
    runtime.shutdown_background();
    Ok(live)
}
