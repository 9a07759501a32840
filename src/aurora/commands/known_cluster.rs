//! Finds an Aurora cluster by its inventory, or in the `clusters.json` of Aurora's client.

use std::{
    fs,
    io::{self, ErrorKind, Read as _},
    path::{Path, PathBuf},
    time::Duration,
};

use anyhow::{Context as _, Result};

use actions::ensemble::{EnsembleAccess, read_serverset};
use aurora::{
    clusters::{self, ClusterEntry, SchedulerRoute},
    leader::{AdvertisedLeader, LeaderObservation, VarsObservation, advertised, by_vars},
};
use aurora_kinds::{
    admin_tool,
    client::{ClientOptions, Credentials, SchedulerClient},
    client_options,
};
use driver::{
    cluster_identity,
    exit::{Exit, bad_input},
    input_file,
    locate::ConfigEnv,
};
use hosts::Hosts;
use runbook::{
    inventory::{Inventory, load_unfinished},
    problem::most_similar,
};

/// Timeout for each scheduler that is asked whether it leads.
const PROBE_TIMEOUT: Duration = Duration::from_secs(3);

/// Longest silence of the leader. Its pages are small.
const LEADER_READ_TIMEOUT: Duration = Duration::from_secs(15);

/// Longest time for reading ZooKeeper.
const ZOOKEEPER_TIMEOUT: Duration = Duration::from_secs(10);

/// The cluster that a command names.
#[derive(Debug)]
pub enum ClusterRef {
    Inventory {
        file: String,
        inventory: Box<Inventory>,
        /// They are only connected if a call needs a tunnel.
        hosts: Hosts,
    },
    /// A cluster that only `clusters.json` knows. It has nothing but the schedulers' address.
    ClustersJson {
        file: String,
        entry: Box<ClusterEntry>,
    },
}

impl ClusterRef {
    /// The name that every answer must have.
    pub fn name(&self) -> &str {
        match self {
            Self::Inventory { inventory, .. } => &inventory.cluster,
            Self::ClustersJson { entry, .. } => &entry.name,
        }
    }

    /// Returns the credentials, certificates and time limits for calls to its schedulers.
    pub fn client_options(&self) -> Result<ClientOptions> {
        match self {
            Self::Inventory {
                inventory, hosts, ..
            } => Ok(client_options(&inventory.api, hosts)?),
            Self::ClustersJson { entry, .. } => {
                let mut options = ClientOptions::default();
                if entry.auth_mechanism.is_some() {
                    let no_hosts = Inventory {
                        cluster: entry.name.clone(),
                        ..Inventory::default()
                    };
                    options.admin_tool = Some(admin_tool(
                        Vec::new(),
                        entry.auth_mechanism.clone(),
                        &Hosts::new(&no_hosts, None),
                    )?);
                } else {
                    options.credentials = Credentials::Netrc;
                }
                Ok(options)
            }
        }
    }

    pub fn master_url(&self) -> Option<String> {
        match self {
            Self::Inventory { inventory, .. } => inventory
                .cluster_var("master_url")?
                .as_str()
                .map(str::to_owned),
            Self::ClustersJson { .. } => None,
        }
    }

    /// Returns a client for the leader, and how it was found: by asking the inventory's schedulers, in ZooKeeper, or by
    /// its address in `clusters.json`. The caller has to check the cluster's name in each answer.
    pub async fn connect_to_leader(&self) -> Result<(SchedulerClient, String)> {
        let mut options = self.client_options()?;
        options.read_timeout = options.read_timeout.min(LEADER_READ_TIMEOUT);
        let (url, how) = match self {
            Self::Inventory {
                inventory, file, ..
            } => leader_from_inventory(inventory, file, &options).await?,
            Self::ClustersJson { entry, file } => leader_from_entry(entry, file).await?,
        };
        let client = SchedulerClient::new(&url, options)?;
        Ok((client.detect_version().await?, how))
    }

    pub fn file(&self) -> &str {
        match self {
            Self::Inventory { file, .. } | Self::ClustersJson { file, .. } => file,
        }
    }
}

/// Finds the leader by asking every scheduler of an inventory.
async fn leader_from_inventory(
    inventory: &Inventory,
    file: &str,
    options: &ClientOptions,
) -> Result<(String, String)> {
    let urls: Vec<_> = cluster_identity::all_hosts(inventory)
        .filter_map(|host| {
            let url = inventory
                .host_var(&host.name, "api_url")?
                .as_str()?
                .to_owned();
            Some((host.name.to_string(), url))
        })
        .collect();
    if urls.is_empty() {
        return Err(bad_input(format!(
            "no host in {file} has the variable api_url, the address of its scheduler"
        )));
    }
    // Schedulers that are down do not matter if another one leads.
    let (mut answered, mut unanswered) = (Vec::new(), Vec::new());
    for (host, url) in &urls {
        let quick = ClientOptions {
            connect_timeout: PROBE_TIMEOUT,
            read_timeout: PROBE_TIMEOUT,
            ..options.clone()
        };
        match SchedulerClient::new(url, quick)?.vars().await {
            Ok(vars) => answered.push((host.clone(), VarsObservation::Answered(vars.lifecycle()))),
            Err(error) => unanswered.push(format!("{host}: {error}")),
        }
    }
    let reason = match by_vars(&answered) {
        LeaderObservation::Leader(host) => {
            let url = urls
                .into_iter()
                .find_map(|(name, url)| (name == host).then_some(url));
            return Ok((
                url.unwrap_or_default(),
                format!("{host} reports that it leads"),
            ));
        }
        LeaderObservation::Several(names) => {
            format!("several report that they lead: {}", names.join(", "))
        }
        LeaderObservation::Unknown(why) => why,
        _ => "none of the schedulers that answer leads".to_owned(),
    };
    let unanswered = if unanswered.is_empty() {
        String::new()
    } else {
        format!(" ({})", unanswered.join("; "))
    };
    Err(Exit::Unknown.error(format!(
        "found no leader among the schedulers in {file}: {reason}{unanswered}"
    )))
}

/// Finds the leader as Aurora's own client does.
async fn leader_from_entry(entry: &ClusterEntry, file: &str) -> Result<(String, String)> {
    match entry.route() {
        SchedulerRoute::Direct(uri) => Ok((uri.to_owned(), format!("{file} names it"))),
        SchedulerRoute::Missing(why) => Err(bad_input(format!(
            "{file} has no address for {}: {why}",
            entry.name
        ))),
        SchedulerRoute::ZooKeeper { connect, path } => {
            let nodes = read_serverset(
                &EnsembleAccess::anonymous(&connect)?,
                path,
                ZOOKEEPER_TIMEOUT,
            )
            .await?;
            let place = format!("{path} in ZooKeeper at {connect}");
            let why = match advertised(&nodes, "http") {
                AdvertisedLeader::Leader(member) => {
                    return Ok((
                        format!("http://{}:{}", member.host, member.port),
                        format!("advertised under {place}"),
                    ));
                }
                AdvertisedLeader::Nobody(candidates) if candidates.is_empty() => format!(
                    "no scheduler is advertised under {place}, and there is no candidate for the election"
                ),
                AdvertisedLeader::Nobody(candidates) => format!(
                    "no scheduler is advertised under {place}. Candidates for the election: {}. A scheduler that is \
                     isolated from Mesos is not advertised: name it with scheduler_uri instead of zk, or use an inventory",
                    candidates
                        .iter()
                        .map(|line| text::clean::line(line).to_string())
                        .collect::<Vec<_>>()
                        .join(", ")
                ),
                AdvertisedLeader::Unclear(why) => format!("{place} names no leader: {why}"),
            };
            Err(Exit::Unknown.error(why))
        }
    }
}

/// Finds the cluster for `--cluster`: the path of an inventory, or `$XDG_CONFIG_HOME/firstlight/NAME.yaml`, or an entry
/// in the `clusters.json` files of Aurora's client.
pub fn cluster(cluster: &str) -> Result<ClusterRef> {
    find_cluster(cluster, ConfigEnv::read())
}

fn find_cluster(cluster: &str, env: ConfigEnv) -> Result<ClusterRef> {
    let mut searched = Vec::new();
    if let Some((file, inventory)) = env.find_inventory(cluster, &mut searched)? {
        let inventory = Box::new(inventory);
        return Ok(ClusterRef::Inventory {
            hosts: Hosts::new(&inventory, None),
            file,
            inventory,
        });
    }
    let (named, known) = find_entry(cluster, env, &mut searched)?;
    if let Some((file, entry)) = named {
        return Ok(ClusterRef::ClustersJson { file, entry });
    }
    let suggestion = most_similar(cluster, known.iter().map(String::as_str))
        .map_or_else(String::new, |word| format!(" Did you mean {word}?"));
    let why = format!(
        "unknown cluster {cluster}: {}.{suggestion} The path of an inventory must contain a slash or end in .yaml",
        searched.join("; ")
    );
    Err(bad_input(why))
}

/// An entry with its file, and the names of all entries.
type EntryLookup = (Option<(String, Box<ClusterEntry>)>, Vec<String>);

/// Looks a name up in `clusters.json`. Describes the files that it tried in `searched`.
fn find_entry(cluster: &str, env: ConfigEnv, searched: &mut Vec<String>) -> Result<EntryLookup> {
    let mut known = Vec::new();
    let mut matching = None;
    for path in clusters::search_paths(env.aurora_config, env.home) {
        let file = path.display().to_string();
        let Some(bytes) = if_exists(read_clusters_file(&path), &file, searched)? else {
            continue;
        };
        let parsed = clusters::parse(&bytes)
            .map_err(|error| bad_input(format!("{file} cannot be used: {error}")))?;
        let nameless = match parsed.nameless {
            0 => String::new(),
            count => format!(", and {count} without a name"),
        };
        searched.push(format!(
            "{file} has {} clusters{nameless}",
            parsed.clusters.len()
        ));
        known.extend(parsed.clusters.keys().cloned());
        if let Some(why) = parsed.invalid.get(cluster) {
            return Err(bad_input(format!("{file} cannot be used: {why}")));
        }
        if let Some(entry) = parsed.clusters.get(cluster) {
            matching = Some((file, Box::new(entry.clone())));
        }
    }
    Ok((matching, known))
}

/// Returns the content of a file that need not exist. Adds a missing one to `searched`.
fn if_exists(
    read: io::Result<Vec<u8>>,
    file: &str,
    searched: &mut Vec<String>,
) -> Result<Option<Vec<u8>>> {
    match read {
        Err(error) if error.kind() == ErrorKind::NotFound => {
            searched.push(format!("{file} does not exist"));
            Ok(None)
        }
        read => read.map(Some).with_context(|| format!("reading {file}")),
    }
}

/// Existing information about a cluster, for `discover`.
#[derive(Debug, Default)]
pub struct KnownCluster {
    /// The file of its inventory. It need not exist.
    pub file: Option<PathBuf>,
    /// The inventory, if there is one. It may still have `UNSEEN` values.
    pub inventory: Option<Inventory>,
    /// True if the file belongs to another practice cluster than the one in `clusters.json`. All have the same name.
    pub is_replaced: bool,
    /// Its entry in `clusters.json`, with the file.
    pub entry: Option<(String, Box<ClusterEntry>)>,
    /// Descriptions of the files that were read or do not exist.
    pub searched: Vec<String>,
}

pub fn known_cluster(cluster: &str) -> Result<KnownCluster> {
    let env = ConfigEnv::read();
    let file = env.inventory_path(cluster);
    let mut searched = Vec::new();
    let mut inventory = None;
    if let Some(path) = &file {
        let file = path.display().to_string();
        if let Some(bytes) = if_exists(input_file::read_yaml(path), &file, &mut searched)? {
            inventory = Some(load_unfinished(&file, &bytes)?);
        }
    }
    let (entry, _) = find_entry(cluster, env, &mut searched)?;
    let is_replaced = inventory
        .as_ref()
        .zip(entry.as_ref())
        .is_some_and(|(inventory, (_, entry))| is_other_practice(inventory, entry));
    Ok(KnownCluster {
        file,
        inventory: inventory.filter(|_| !is_replaced),
        is_replaced,
        entry,
        searched,
    })
}

/// Returns whether an inventory is of another practice cluster than this entry. Each one has its own ports.
fn is_other_practice(inventory: &Inventory, entry: &ClusterEntry) -> bool {
    let is_same = match entry.route() {
        SchedulerRoute::ZooKeeper { connect, .. } => inventory
            .cluster_var("zookeeper")
            .is_some_and(|configured| configured == connect.as_str()),
        SchedulerRoute::Direct(uri) => inventory.groups.keys().any(|group| {
            let hosts = inventory.hosts_of(group);
            let mut addresses = hosts
                .iter()
                .filter_map(|host| inventory.host_text(host, "http_at"));
            addresses.any(|address| uri.trim_end_matches('/').ends_with(&format!("//{address}")))
        }),
        SchedulerRoute::Missing(_) => true,
    };
    inventory.practice && !is_same
}

/// Reads one byte more than allowed, so that the parser notices a file that is too long.
fn read_clusters_file(path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    fs::File::open(path)?
        .take(clusters::CLUSTERS_BYTES_MAX as u64 + 1)
        .read_to_end(&mut bytes)?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn env(root: &Path) -> ConfigEnv {
        let at = |name: &str| Some(root.join(name).into_os_string());
        ConfigEnv {
            config: at("config"),
            home: at("home"),
            aurora_config: at("aurora"),
        }
    }

    fn write(path: &Path, text: &str) {
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    const INVENTORY: &str = "format: 1\ncluster: { name: west }\ngroups: { schedulers: { hosts: [{ name: a, reach: local }] } }\n";

    #[test]
    fn lookup_prefers_an_inventory_and_then_the_last_clusters_file() {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path();
        write(
            &root.join("aurora/clusters.json"),
            r#"[{"name": "west", "scheduler_uri": "http://site:1"}, {"name": "east", "scheduler_uri": "http://site:2"}]"#,
        );
        write(
            &root.join("home/.aurora/clusters.json"),
            r#"{"x": {"name": "west", "scheduler_uri": "http://own:1"}}"#,
        );
        let of = |name: &str| match find_cluster(name, env(root)).unwrap() {
            ClusterRef::ClustersJson { entry, .. } => entry.scheduler_uri.unwrap(),
            ClusterRef::Inventory { file, .. } => file,
        };
        assert_eq!(of("west"), "http://own:1");
        assert_eq!(of("east"), "http://site:2");
        write(&root.join("config/firstlight/west.yaml"), INVENTORY);
        assert!(of("west").ends_with("config/firstlight/west.yaml"));
        assert!(
            of(&root
                .join("config/firstlight/west.yaml")
                .display()
                .to_string())
            .ends_with("west.yaml")
        );
        assert_eq!(find_cluster("west", env(root)).unwrap().name(), "west");
    }

    #[test]
    fn an_unknown_name_lists_the_searched_files() {
        let dir = tempfile::tempdir().unwrap();
        write(
            &dir.path().join("home/.aurora/clusters.json"),
            r#"[{"name": "west", "zk": "a"}, {}]"#,
        );
        let error = find_cluster("westt", env(dir.path()))
            .unwrap_err()
            .to_string();
        for expected in [
            "config/firstlight/westt.yaml does not exist",
            "aurora/clusters.json does not exist",
            "home/.aurora/clusters.json has 1 clusters, and 1 without a name",
            "Did you mean west?",
        ] {
            assert!(error.contains(expected), "{error}");
        }
        write(&dir.path().join("aurora/clusters.json"), "[{]");
        let error = find_cluster("west", env(dir.path()))
            .unwrap_err()
            .to_string();
        assert!(
            error.contains("aurora/clusters.json cannot be used: it is not JSON"),
            "{error}"
        );
    }
}
