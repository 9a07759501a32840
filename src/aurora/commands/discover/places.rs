//! Finds places where schedulers may be: from the command line, an earlier inventory, `clusters.json` and the election
//! in ZooKeeper.

use std::{collections::BTreeMap, time::Duration};

use crate::{
    aurora_commands::{
        known_cluster::KnownCluster,
        survey::{DiscoveredFacts, EARLIER_SOURCE, GROUP},
    },
    discover::{
        DiscoverArgs,
        connect::{reach, split_host_port},
        is_safe_host_name,
    },
};
use actions::{
    ensemble::{EnsembleReader, read_serverset},
    ensemble_access,
};
use aurora::{
    clusters::SchedulerRoute,
    leader::{ServersetMember, ballot_host, ballots},
};
use runbook::inventory::{Inventory, Reach};
use text::units::{ensemble::Znode, host};

/// Longest time for reading ZooKeeper.
const ZOOKEEPER_TIMEOUT: Duration = Duration::from_secs(10);
/// The default path of the election in all packages.
const DEFAULT_SERVERSET_PATH: &str = "/aurora/scheduler";
/// The default name of the schedulers' endpoint.
const ENDPOINT: &str = "http";

/// Maximum number of hosts in one election. Real ones have three to seven.
const PLACES_MAX: usize = 32;

/// A host on which a scheduler may be.
#[derive(Clone)]
pub(super) struct PossibleHost {
    /// The host's name, as used by its scheduler or by the user.
    pub host: String,
    /// Its scheduler's HTTP port, if it is known.
    pub port: Option<u16>,
    /// True if only the scheduler with this port is wanted, and no other on the same machine.
    pub only_this_port: bool,
    pub reach: Reach,
    /// Its name in an earlier inventory.
    pub name: Option<String>,
    /// The source of this place, in words.
    pub source: String,
    /// Its values in an earlier inventory.
    pub facts: DiscoveredFacts,
}

impl PossibleHost {
    pub fn new(host: &str, reach: Reach, from: &str) -> Self {
        Self {
            host: host.to_owned(),
            port: None,
            only_this_port: false,
            reach,
            name: None,
            source: from.to_owned(),
            facts: DiscoveredFacts::default(),
        }
    }

    /// Returns the host name that its scheduler advertises, by an earlier inventory.
    pub fn advertised_name(&self) -> Option<String> {
        let host = split_host_port(&self.facts.text("http_at")?).0.to_owned();
        (!host.is_empty()).then_some(host)
    }

    /// Returns whether this is one of its names.
    pub fn has_name(&self, name: &str) -> bool {
        host::is_same(&self.host, name)
            || host::is_same(&self.advertised_name().unwrap_or_default(), name)
    }
}

/// The address of the election in ZooKeeper.
#[derive(Clone)]
pub(super) struct ElectionAddress {
    /// `host:port,host:port/chroot`.
    pub connect: String,
    /// The serverset's path.
    pub path: String,
}

fn new_place(args: &DiscoverArgs, host: &str, port: Option<u16>, from: &str) -> PossibleHost {
    PossibleHost {
        port,
        ..PossibleHost::new(host, reach(args, host), from)
    }
}

/// The places that are known before the search.
#[derive(Clone, Default)]
pub(super) struct KnownPlaces {
    /// From an earlier inventory and the command line.
    pub named: Vec<PossibleHost>,
    /// From `clusters.json`. It may be one of the others under another name.
    pub listed: Option<PossibleHost>,
}

pub(super) fn known_places(
    args: &DiscoverArgs,
    before: &KnownCluster,
) -> Result<KnownPlaces, String> {
    let mut named = before
        .inventory
        .as_ref()
        .map_or_default(places_from_inventory);
    for scheduler in &args.scheduler {
        let (host, port) = split_host_port(scheduler);
        if !is_safe_host_name(host) {
            return Err(format!(
                "{scheduler:?} is not a host: write host or host:port. Name the user with `--user`"
            ));
        }
        let is_known = named
            .iter()
            .any(|known| known.has_name(host) && (port.is_none() || known.port == port));
        if !is_known {
            named.push(PossibleHost {
                only_this_port: port.is_some(),
                ..new_place(args, host, port, "named on the command line")
            });
        }
    }
    let mut listed = None;
    if let Some((file, entry)) = &before.entry
        && let SchedulerRoute::Direct(uri) = entry.route()
    {
        let rest = uri.split_once("://").map_or(uri, |(_, rest)| rest);
        let (host, port) = split_host_port(rest.split('/').next().unwrap_or_default());
        if is_safe_host_name(host) {
            listed = Some(new_place(
                args,
                host,
                port,
                &format!("scheduler_uri in {file}"),
            ));
        }
    }
    Ok(KnownPlaces { named, listed })
}

/// Returns the schedulers of an earlier inventory, with their values.
fn places_from_inventory(inventory: &Inventory) -> Vec<PossibleHost> {
    let Some(group) = inventory.groups.get(&GROUP.into()) else {
        return Vec::new();
    };
    let hosts = group.hosts.iter().map(|host| {
        let mut shared = group.vars.clone();
        shared.retain(|name, _| !host.vars.contains_key(name));
        let mut facts = DiscoveredFacts::from_earlier_inventory(shared);
        facts.extend(DiscoveredFacts::from_earlier_inventory(host.vars.clone()));
        let http_at = facts.text("http_at").unwrap_or_default();
        let (advertised, port) = split_host_port(&http_at);
        let (login_host, is_shared) = match &host.reach {
            Reach::Local if advertised.is_empty() => ("localhost", false),
            Reach::Local => (advertised, false),
            Reach::Ssh(ssh) => (
                ssh.to.rsplit('@').next().unwrap_or_default(),
                ssh.same_machine,
            ),
        };
        PossibleHost {
            port,
            only_this_port: port.is_some() && is_shared,
            name: Some(host.name.0.clone()),
            facts,
            ..PossibleHost::new(login_host, host.reach.clone(), EARLIER_SOURCE)
        }
    });
    hosts.collect()
}

/// Returns the address of the election: from the command line, `clusters.json` or an earlier inventory.
pub(super) fn election_address(
    args: &DiscoverArgs,
    before: &KnownCluster,
) -> Option<ElectionAddress> {
    let (connect, path) = if let Some(connect) = &args.zookeeper {
        (connect.clone(), Some(DEFAULT_SERVERSET_PATH.to_owned()))
    } else if let Some((_, entry)) = &before.entry
        && let SchedulerRoute::ZooKeeper { connect, path } = entry.route()
    {
        (connect, Some(path.to_owned()))
    } else {
        let vars = &before.inventory.as_ref()?.vars;
        let [connect, path] =
            ["zookeeper", "serverset_path"].map(|name| Some(vars.get(name)?.as_str()?.to_owned()));
        (connect.filter(|connect| connect != "none")?, path)
    };
    let path = args.serverset.clone().or(path)?;
    Some(ElectionAddress { connect, path })
}

/// Returns the candidates of the election and the advertised schedulers, with notes on nodes that name no host.
pub(super) async fn election_candidates(
    args: &DiscoverArgs,
    inventory: &Inventory,
    election: &ElectionAddress,
) -> anyhow::Result<(Vec<PossibleHost>, Vec<String>)> {
    let access = ensemble_access(inventory, &election.connect)?;
    let nodes = read_serverset(&access, &election.path, ZOOKEEPER_TIMEOUT).await?;
    Ok(places_from_nodes(args, &nodes))
}

fn places_from_nodes(args: &DiscoverArgs, nodes: &[Znode]) -> (Vec<PossibleHost>, Vec<String>) {
    let (mut places, mut notes) = (BTreeMap::new(), Vec::new());
    for node in ballots(nodes) {
        match ballot_host(node) {
            Ok(name) if is_safe_host_name(name) => {
                let place = new_place(args, name, None, "candidate in ZooKeeper's election");
                places.insert(name.to_owned(), place);
            }
            Ok(_) => notes.push(format!(
                "the election node {} has no valid host name",
                node.name
            )),
            // Some versions write no host into the election node. Their schedulers are found by their advertisement or
            // by name.
            Err(_) => {
                notes.push(format!(
                    "the election node {} has no host: name it with --scheduler",
                    node.name
                ));
            }
        }
    }
    for node in nodes {
        if node.is_member()
            && let Some(member) = ServersetMember::parse(&node.data, ENDPOINT)
            && is_safe_host_name(&member.host)
        {
            let place = places
                .entry(member.host.clone())
                .or_insert_with(|| new_place(args, &member.host, None, "advertised in ZooKeeper"));
            place.port = Some(member.port);
        }
    }
    (places.into_values().take(PLACES_MAX).collect(), notes)
}

/// Reads the children of a node. Ignores the chroot of the election, as schedulers do for this path.
pub(super) async fn read_children(
    inventory: &Inventory,
    connect: &str,
    path: &str,
) -> anyhow::Result<Vec<Znode>> {
    let mut access = ensemble_access(inventory, connect)?;
    access.ensemble.chroot = None;
    let reader = EnsembleReader::open(&access, ZOOKEEPER_TIMEOUT).await?;
    Ok(reader.children(path).await?.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn host_and_port_are_split() {
        for (text, host, port) in [
            ("s1", "s1", None),
            ("s1:8081", "s1", Some(8081)),
            ("[::1]:8081", "::1", Some(8081)),
            ("::1", "::1", None),
            ("s1:x", "s1:x", None),
        ] {
            assert_eq!(split_host_port(text), (host, port), "{text}");
        }
    }

    #[test]
    fn unsafe_host_names_in_election_nodes_are_ignored() {
        let node = |name: &str, data: &str| Znode {
            name: name.to_owned(),
            data: data.as_bytes().to_vec(),
        };
        let member = r#"{"serviceEndpoint":{"host":"s1","port":8081},"status":"ALIVE"}"#;
        let nodes = [
            node("_c_a-lock-0000000001", "s1"),
            node("_c_b-lock-0000000002", "-oProxyCommand=reboot"),
            node("_c_c-latch-0000000003", ""),
            node("member_0000000004", member),
        ];
        let (places, notes) = places_from_nodes(&DiscoverArgs::default(), &nodes);
        assert_eq!(places.len(), 1);
        assert_eq!(
            (places[0].host.as_str(), places[0].port, notes.len()),
            ("s1", Some(8081), 2)
        );
    }
}
