//! Finds an etcd cluster by asking the hosts of its members.

use std::collections::{BTreeMap, BTreeSet};

use super::{DiscoverArgs, machine::printed, not_found, places, write};
use crate::discovery::{EtcdMember, SCRIPT_OF_ETCD, etcd_draft};
use crate::{
    cli::{connect, locate::Before, runtime},
    exit::Exit,
};
use hosts::{Hosts, Identity};
use runbook::inventory::{Reach, Ssh};

/// Runs the script as root if sudo needs no password, and prints `SUDO` then.
const AS_ROOT: &str = r#"if [ "$(id -u)" != 0 ] && [ "$2" != none ] && sudo -n true 2>/dev/null; then
  echo SUDO; exec sudo -n sh -c "$1"; fi; exec sh -c "$1""#;

/// The client ports that the user named on each host. No port means all members there.
type PortsByHost<'a> = BTreeMap<&'a str, Vec<Option<u16>>>;

/// Finds the members and writes the inventory.
pub(super) fn discover(args: &DiscoverArgs, before: &Before) -> anyhow::Result<Exit> {
    let mut ports_by_host = PortsByHost::new();
    for place in &args.etcd {
        let (host, port) = places::split(place);
        ports_by_host.entry(host).or_default().push(port);
    }
    let ssh = places::ssh(args, Ssh::default());
    let reached = ports_by_host
        .keys()
        .map(|&host| (host.into(), places::reach(args, host)));
    let hosts = connect::hosts(&places::inventory_of("members", reached, &ssh))?;
    let runtime = runtime()?;
    let (members, notes) = runtime.block_on(search(args, &hosts, ports_by_host));
    runtime.block_on(hosts.close());
    if members.is_empty() {
        return Err(not_found(format!(
            "found no member of {}: {}",
            args.cluster,
            notes.join("; ")
        )));
    }
    if let Some(why) = namesakes(&members) {
        return Err(not_found(why));
    }
    let mut draft = etcd_draft(&args.cluster, &members, &ssh, args.snapshots.as_deref());
    draft.findings.extend(notes);
    write::write(args, before, &draft)
}

/// Returns the members on these hosts, and the problems of the search.
async fn search(
    args: &DiscoverArgs,
    hosts: &Hosts,
    ports_by_host: PortsByHost<'_>,
) -> (Vec<EtcdMember>, Vec<String>) {
    let (mut members, mut notes) = (Vec::new(), Vec::new());
    let mut machines: Vec<(Identity, &str)> = Vec::new();
    let sudo = args.sudo.as_deref().unwrap_or_default();
    for (name, ports) in ports_by_host {
        let Some(host) = hosts.get(&name.into()) else {
            continue;
        };
        let mut alias = None;
        if let Ok(own) = host.identity().await {
            alias = machines
                .iter()
                .find_map(|(other, name)| other.same_machine(&own).then_some(*name));
            machines.push((own, name));
        }
        let stdout = match printed(&*host, &["sh", "-c", AS_ROOT, "sh", SCRIPT_OF_ETCD, sudo]).await
        {
            Ok(stdout) => stdout,
            Err(why) => {
                notes.push(format!("{name}: {why}"));
                continue;
            }
        };
        let mut reach = places::reach(args, name);
        if let Reach::Ssh(ssh) = &mut reach {
            ssh.same_machine = false;
            ssh.sudo = stdout.starts_with("SUDO").then(|| "root".to_owned());
        }
        let mut on_host = EtcdMember::read(&reach, &stdout);
        on_host.retain(|member| {
            ports
                .iter()
                .any(|port| port.is_none_or(|port| member.is_at(port)))
        });
        if on_host.is_empty() {
            notes.push(format!(
                "no etcd is running on {name}, and no file that starts one was found"
            ));
        } else if let Some(other) = alias
            && on_host.iter().any(|member| is_among(member, &members))
        {
            on_host.retain(|member| !is_among(member, &members));
            notes.push(format!(
                "{other} and {name} are names of the same machine, so the inventory has its members once. If they are \
                 different machines, correct their `HostName` in your ssh configuration"
            ));
        }
        members.extend(on_host);
    }
    (members, notes)
}

fn is_among(member: &EtcdMember, known: &[EtcdMember]) -> bool {
    known
        .iter()
        .any(|other| other.name() == member.name() && other.client() == member.client())
}

/// Describes members with the same name, which must belong to different clusters.
fn namesakes(members: &[EtcdMember]) -> Option<String> {
    let mut names = BTreeSet::new();
    let name = members
        .iter()
        .map(EtcdMember::name)
        .find(|name| !names.insert(*name))?;
    let places: Vec<&str> = members
        .iter()
        .filter(|member| member.name() == name)
        .map(EtcdMember::client)
        .collect();
    Some(format!(
        "{} are both called {name}, so they are members of different clusters: name only those of one, each with its port, \
         as in --etcd HOST:2379",
        places.join(" and ")
    ))
}
