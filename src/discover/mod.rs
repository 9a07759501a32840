//! `discover`: finds a cluster's hosts and writes its inventory. Changes no host, and loses no file.

mod ansible;
pub mod cold_start;
pub mod connect;
pub mod draft;
pub mod machine_facts;
pub mod write;
pub mod yaml;
use std::path::PathBuf;

use driver::exit::{Exit, ExitError, bad_input};

/// Returns whether a text has only ASCII letters, digits and these signs.
pub fn is_made_of(text: &str, signs: &str) -> bool {
    text.chars()
        .all(|char| char.is_ascii_alphanumeric() || signs.contains(char))
}

/// Returns whether a name is safe as a host name in ssh, a URL and an inventory. Names may come from ZooKeeper nodes
/// that anyone can write.
pub fn is_safe_host_name(name: &str) -> bool {
    name.len() <= 253
        && name.starts_with(|first: char| first.is_ascii_alphanumeric())
        && is_made_of(name, ".-_:")
}

/// Options of `discover`.
#[derive(Debug, Clone, Default, clap::Args)]
pub struct DiscoverArgs {
    /// The cluster's name: with --scheduler, the `-cluster_name` of its schedulers; with --ansible, --etcd or
    /// --zookeeper, any name; otherwise its name in `clusters.json` or in an earlier inventory.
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
    /// The file with the schedulers' flags on their hosts, if Firstlight does not find it.
    #[arg(long, value_name = "PATH", conflicts_with = "ansible")]
    pub flags_file: Option<String>,
    /// The hosts that a system's own option names.
    #[arg(skip)]
    pub members: Vec<String>,
    /// Where their snapshots are.
    #[arg(skip)]
    pub snapshots: Option<String>,
    /// Take the hosts from the JSON of `ansible-inventory --list`, or from standard input with `-`. No host is contacted.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["zookeeper", "serverset", "scheduler"])]
    pub ansible: Option<PathBuf>,
    /// With --ansible: take only this group. Repeat the option for each group.
    #[arg(long, value_name = "NAME", requires = "ansible")]
    pub group: Vec<String>,
    /// An ssh configuration file, instead of your own.
    #[arg(long)]
    pub ssh_config: Option<PathBuf>,
    /// The user that ssh logs in as, if your ssh configuration names none.
    #[arg(long)]
    pub user: Option<String>,
    /// Run commands as this user with `sudo -n`. Without it, root, or what Ansible says; `none` for no sudo.
    #[arg(long)]
    pub sudo: Option<String>,
    /// The file for the inventory, or `-` for standard output. Without it, ~/.config/firstlight/CLUSTER.yaml.
    #[arg(long)]
    pub out: Option<PathBuf>,
}

/// Ends with the exit code for values that are unknown.
pub fn not_found_error(why: String) -> anyhow::Error {
    ExitError::new(Exit::Unknown, why).into()
}

/// How a system finds its cluster.
pub trait Discovery: Sync {
    /// Finds the cluster's hosts, and writes its inventory. Returns `None` if the options are for another system.
    fn discover(&self, args: &DiscoverArgs) -> Option<anyhow::Result<Exit>>;
}

pub fn discover(args: &DiscoverArgs, systems: &[&dyn Discovery]) -> anyhow::Result<Exit> {
    for (name, value) in [("--user", &args.user), ("--sudo", &args.sudo)] {
        if value.as_ref().is_some_and(|user| !is_safe_host_name(user)) {
            return Err(bad_input(format!("{name} needs the name of a user")));
        }
    }
    if let Some(file) = &args.ansible {
        return ansible::discover(args, file);
    }
    let found = systems.iter().find_map(|system| system.discover(args));
    found.unwrap_or_else(|| Err(bad_input("name the hosts of the cluster")))
}
