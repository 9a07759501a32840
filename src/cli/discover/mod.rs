//! `discover`: finds a cluster's hosts and writes its inventory. Changes no host, and loses no file.

mod ask;
mod candidate;
mod cluster;
mod etcd;
mod gather;
mod machine;
mod places;
mod practice;
mod search;
mod trust;
mod write;

use std::path::PathBuf;

pub(super) use machine::command_stdout;

use super::{
    args::{ExitError, bad_input},
    locate,
    session::has_terminal,
};
use crate::{
    discovery::{ClusterSurvey, draft_inventory, is_safe_host_name},
    exit::Exit,
};
use runbook::inventory::Reach;

/// Options of `discover`.
#[derive(Debug, Clone, Default, clap::Args)]
pub struct DiscoverArgs {
    /// The cluster's name: with --scheduler, the `-cluster_name` of its schedulers; with --etcd or --zookeeper, any name;
    /// otherwise its name in `clusters.json` or in an earlier inventory.
    pub cluster: String,
    /// The ZooKeeper servers, as `host:port,host:port`.
    #[arg(long)]
    pub zookeeper: Option<String>,
    /// The ZooKeeper path where the schedulers elect their leader, with the chroot. Usually /aurora/scheduler.
    #[arg(long)]
    pub serverset: Option<String>,
    /// A scheduler's `host`, or `host:port` if several share a machine. Repeat the option for each scheduler.
    #[arg(long)]
    pub scheduler: Vec<String>,
    /// The `host` of an etcd member, or `host:port` (the client port) if several share a machine. Repeat the option for
    /// each member.
    #[arg(long, value_name = "HOST", conflicts_with_all = ["zookeeper", "serverset", "scheduler"])]
    pub etcd: Vec<String>,
    /// With --etcd: the directory with snapshots on the members' hosts.
    #[arg(long, value_name = "DIR", requires = "etcd")]
    pub snapshots: Option<String>,
    /// An ssh configuration file, instead of your own.
    #[arg(long)]
    pub ssh_config: Option<PathBuf>,
    /// The user that ssh logs in as, if your ssh configuration names none.
    #[arg(long)]
    pub user: Option<String>,
    /// Run commands as this user with `sudo -n`. Without it, root; `none` for no sudo.
    #[arg(long)]
    pub sudo: Option<String>,
    /// The file for the inventory, or `-` for standard output. Without it, ~/.config/firstlight/CLUSTER.yaml.
    #[arg(long)]
    pub out: Option<PathBuf>,
}

pub fn discover(args: &DiscoverArgs) -> anyhow::Result<Exit> {
    let before = locate::known_cluster(&args.cluster)?;
    for (name, value) in [("--user", &args.user), ("--sudo", &args.sudo)] {
        if value.as_ref().is_some_and(|user| !is_safe_host_name(user)) {
            return Err(bad_input(format!("{name} needs the name of a user")));
        }
    }
    if !args.etcd.is_empty() {
        return etcd::discover(args, &before);
    }
    let known = places::known_places(args, &before).map_err(bad_input)?;
    let election = places::election_address(args, &before);
    if known.named.is_empty() && known.listed.is_none() && election.is_none() {
        return Err(bad_input(format!(
            "unknown cluster {}: {}. Name its ZooKeeper with --zookeeper host:port,host:port, or each of its schedulers \
             with --scheduler HOST",
            args.cluster,
            before.searched.join("; ")
        )));
    }
    let survey = loop {
        let mut survey = gather::gather(args, &before, known.clone(), election.clone())?;
        if survey.schedulers.is_empty() {
            return Err(no_scheduler_error(&args.cluster, &survey));
        }
        if !has_terminal() {
            // An inventory without them would look complete.
            if let Some(why) = survey.restart_note() {
                return Err(not_found_error(format!("{why}. No inventory was written")));
            }
            break survey;
        }
        // Before anyone enters the values of another cluster.
        if let Some(why) = survey.wrong_name_note() {
            tell!("\nfirstlight: {why}");
        }
        if ask::ask_missing_values(&mut survey)? {
            break survey;
        }
    };
    let local: Vec<&str> = survey
        .schedulers
        .iter()
        .filter(|scheduler| scheduler.reach == Reach::Local)
        .map(|scheduler| scheduler.name.as_str())
        .collect();
    if args.ssh_config.is_some() && !local.is_empty() {
        tell!(
            "firstlight: ssh is not used for the schedulers on this machine: {}. To use it, change their `reach` in the inventory",
            local.join(", ")
        );
    }
    write::write(args, &before, &draft_inventory(&survey))
}

/// Ends with the exit code for values that are unknown.
fn not_found_error(why: String) -> anyhow::Error {
    ExitError::new(Exit::Unknown, why).into()
}

fn no_scheduler_error(cluster: &str, survey: &ClusterSurvey) -> anyhow::Error {
    let mut reasons = survey.problems().join("; ");
    if reasons.is_empty() {
        reasons.push_str("ZooKeeper has none");
    }
    not_found_error(format!(
        "found no scheduler of {cluster}: {reasons}. Name their hosts with --scheduler"
    ))
}
