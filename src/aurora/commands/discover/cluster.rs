//! Finds the values of the whole cluster: its master, its replicas, an address at which nothing answers. Keeps values
//! of an earlier inventory that cannot be seen.

use std::{collections::BTreeSet, path::Path, sync::Arc, time::Duration};

use serde_json::Value;

use super::{loopback, places};
use crate::{
    aurora_commands::{
        known_cluster::KnownCluster,
        survey::{ClusterSurvey, DiscoveredFacts, SERVICE, SourceRank},
    },
    discover::{DiscoverArgs, is_safe_host_name},
};
use aurora_kinds::client::mesos::find_master_url;
use hosts::{Host, Hosts, PortState};
use text::units::{ensemble::Znode, master_address::MasterAddress};

/// Ports to try for an address at which nothing answers. The first one is from Aurora's own guide.
const UNUSED_PORT_CANDIDATES: [u16; 4] = [1111, 1112, 1113, 11_111];
const ADDRESS_BYTES_MAX: u64 = 4096;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// Returns the values that are known already.
pub(super) fn begin_survey(args: &DiscoverArgs, before: &KnownCluster) -> ClusterSurvey {
    let requested_name = match (&before.inventory, Path::new(&args.cluster).file_stem()) {
        (Some(earlier), _) => earlier.cluster.clone(),
        (None, Some(stem)) if args.cluster.contains('/') => stem.display().to_string(),
        _ => args.cluster.clone(),
    };
    let earlier = before.inventory.clone().unwrap_or_default();
    ClusterSurvey {
        requested_name,
        practice: earlier.practice,
        ssh: crate::discover::connect::ssh_settings(args, earlier.ssh.clone()),
        facts: DiscoveredFacts::from_earlier_inventory(earlier.vars.clone()),
        earlier,
        ..ClusterSurvey::default()
    }
}

/// Finds the cluster's values after the schedulers were read.
pub(super) async fn finish_survey(
    survey: &mut ClusterSurvey,
    hosts: &[Arc<dyn Host>],
    connections: &[Hosts],
) {
    // Only practice clusters have this variable.
    survey.practice |= survey.value("speed").is_some();
    keep_service(survey);
    if let Err(note) = find_masters(survey, hosts, connections).await {
        survey.notes.push(note);
    }
    if let Err(why) = count_replicas(survey).await {
        survey
            .notes
            .push(format!("the registered replicas are unknown: {why}"));
    }
    if survey.value("prepared_master_address").is_none()
        && let Some(port) = find_unused_port(hosts).await
    {
        let from = format!(
            "nothing answers on port {port} of the schedulers' hosts ({} tried)",
            hosts.len()
        );
        let address = format!("zk://localhost:{port}/mesos/master");
        survey
            .facts
            .observe("prepared_master_address", address, &from);
    }
}

/// Keeps the service of an earlier inventory, which may have more than can be seen: commands for flags, or to block a
/// start.
fn keep_service(survey: &mut ClusterSurvey) {
    let mut services = survey.schedulers.iter().flat_map(|host| &host.service);
    if let Some(earlier) = survey.earlier.services.get(SERVICE)
        && services.all(|service| service.is_same_as(earlier))
    {
        survey.kept_service = Some(earlier.to_value());
        for scheduler in &mut survey.schedulers {
            scheduler.service = None;
        }
    }
}

/// Finds the Mesos masters in ZooKeeper, or in the scheduler's flag.
async fn find_masters(
    survey: &mut ClusterSurvey,
    machines: &[Arc<dyn Host>],
    connections: &[Hosts],
) -> Result<(), String> {
    let mut address = survey.value("mesos_master_address");
    if let Some(Ok(MasterAddress::File(file))) = address.as_deref().map(MasterAddress::parse)
        && let Some(machine) = machines.first()
        && let Ok(bytes) = machine.read_file(&file, ADDRESS_BYTES_MAX).await
    {
        let text = String::from_utf8_lossy(&bytes).trim().to_owned();
        // No message may show a password.
        address = (!text.contains('@')).then_some(text);
        loopback::add(
            survey,
            connections,
            loopback::addresses_in(address.as_deref().unwrap_or_default()),
        );
    }
    match address.as_deref().map(MasterAddress::parse) {
        Some(Ok(MasterAddress::Direct(direct))) => {
            let url = find_master_url(&direct.to_string(), None, &survey.earlier.api).await;
            let rank = if survey.running_flags().is_empty() {
                SourceRank::File
            } else {
                SourceRank::Running
            };
            survey
                .facts
                .add("master_url", url, "-mesos_master_address", rank);
        }
        Some(Ok(MasterAddress::ZooKeeper { hosts, path })) => {
            let servers: Vec<_> = hosts.iter().map(ToString::to_string).collect();
            let connect = servers.join(",");
            let nodes = places::read_children(&survey.earlier, &connect, &path)
                .await
                .map_err(|why| format!("the Mesos masters are unknown: {why}"))?;
            let mut masters = BTreeSet::new();
            for (address, name) in nodes.iter().filter_map(master_addresses) {
                loopback::add(survey, connections, loopback::addresses_in(&address));
                masters
                    .insert(find_master_url(&address, name.as_deref(), &survey.earlier.api).await);
            }
            if masters.is_empty() {
                return Err(format!(
                    "no Mesos master is registered under {path} in ZooKeeper at {connect}"
                ));
            }
            let from = format!("registered under {path} in ZooKeeper");
            survey
                .facts
                .observe("master_url", Vec::from_iter(masters).join(","), &from);
        }
        _ => {}
    }
    Ok(())
}

/// Returns `host:port` of a master from its node, and the same with its host name.
fn master_addresses(node: &Znode) -> Option<(String, Option<String>)> {
    if node.name.starts_with("info_") {
        return Some((address_in_protobuf(&node.data)?, None));
    }
    let data = node.name.starts_with("json.info_").then_some(&node.data)?;
    let info: Value = serde_json::from_slice(data).ok()?;
    let port = info
        .pointer("/address/port")
        .or(info.get("port"))?
        .as_u64()?;
    let first = |keys: &[&str]| {
        let host = keys
            .iter()
            .filter_map(|key| info.pointer(key)?.as_str())
            .find(|host| !host.is_empty())?;
        is_safe_host_name(host).then(|| format!("{host}:{port}"))
    };
    // The host name may not resolve on this machine.
    let address = first(&["/address/ip", "/address/hostname", "/hostname"])?;
    Some((address, first(&["/address/hostname", "/hostname"])))
}

/// Before 0.24, Mesos writes its `MasterInfo` in binary. Field 4 is a text, `master@IP:PORT`, after its tag and length.
fn address_in_protobuf(data: &[u8]) -> Option<String> {
    (0..data.len()).find_map(|at| {
        let [0x22, length, rest @ ..] = data.get(at..)? else {
            return None;
        };
        let address = str::from_utf8(rest.get(..usize::from(*length))?)
            .ok()?
            .strip_prefix("master@")?;
        Some(address.parse::<std::net::SocketAddr>().ok()?.to_string())
    })
}

/// Warns if more replicas are registered than schedulers were found, because a restore would not stop them.
async fn count_replicas(survey: &mut ClusterSurvey) -> anyhow::Result<()> {
    let connect = survey
        .value("zookeeper")
        .filter(|connect| connect != "none");
    let Some((connect, path)) = connect.zip(survey.value("log_group_path")) else {
        return Ok(());
    };
    let addresses: BTreeSet<_> = places::read_children(&survey.earlier, &connect, &path)
        .await?
        .iter()
        .filter_map(|node| {
            let data = String::from_utf8_lossy(&node.data);
            data.split_once('@').map(|(_, address)| address.to_owned())
        })
        .collect();
    let found = survey.schedulers.len();
    // On a single machine, loopback addresses are right.
    if found > 1 && !survey.practice && addresses.iter().any(|replica| replica.starts_with("127."))
    {
        let note = "a replica registers as 127.0.0.1, so the others cannot reach it: correct its LIBPROCESS_IP";
        survey.notes.push(note.to_owned());
    }
    if addresses.len() > found && survey.restarted.is_empty() {
        let list = Vec::from_iter(addresses).join(", ");
        survey.notes.push(format!("found {found} schedulers, but replicas are registered under {path} at {list}. If one is restarting, run the same command again. Name any other one with --scheduler"));
    }
    Ok(())
}

/// Finds a port on which nothing listens on any host.
async fn find_unused_port(hosts: &[Arc<dyn Host>]) -> Option<u16> {
    for port in UNUSED_PORT_CANDIDATES {
        let address = format!("localhost:{port}");
        let mut is_dead = !hosts.is_empty();
        for host in hosts {
            is_dead =
                is_dead && host.probe_port(&address, CONNECT_TIMEOUT).await == PortState::Refused;
        }
        if is_dead {
            return Some(port);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_old_master_is_found_in_its_binary_node() {
        let data = b"\x0a\x02id\x10\x22\x18\xba\x27\x22\x14master@10.0.0.7:5050\x2a\x02m1";
        let node = |data: &[u8]| Znode {
            name: "info_0000000003".to_owned(),
            data: data.to_vec(),
        };
        assert_eq!(
            master_addresses(&node(data)),
            Some(("10.0.0.7:5050".to_owned(), None))
        );
        assert_eq!(master_addresses(&node(&data[..29])), None);
    }
}
