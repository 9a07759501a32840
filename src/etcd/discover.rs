//! Finds an etcd cluster by asking the hosts of its members.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    membership,
    survey::{EtcdMember, SHOWN_VARIABLES, draft_etcd_inventory, script},
    unsupported::Product,
};
use crate::discover::{
    DiscoverArgs,
    cold_start::{ColdStart, FoundSite, SiteSearch},
    connect::{command_stdout, connection_inventory, split_host_port, ssh_settings},
    draft::{InventoryDraft, Variable},
    is_safe_host_name, not_found_error, write,
};
use driver::{connect, exit::Exit, runtime};
use hosts::{HostIdentity, Hosts};
use runbook::inventory::{Reach, SshConfig};
use text::units::host;

/// Runs the script as root if sudo needs no password, and prints `SUDO` then.
const SUDO_WRAPPER: &str = r#"if [ "$(id -u)" != 0 ] && [ "$2" != none ] && sudo -n true 2>/dev/null; then
  echo SUDO; exec sudo -n sh -c "$1"; fi; exec sh -c "$1""#;

/// The client ports that the user named on each host. No port means all members there.
type PortsByHost<'a> = BTreeMap<&'a str, Vec<Option<u16>>>;

#[derive(Default)]
pub(super) struct FoundMembers {
    pub members: Vec<EtcdMember>,
    pub notes: Vec<String>,
    sudo_problems: Vec<String>,
    /// The hosts that answer, and show no member.
    pub bare: Vec<BareHost>,
    /// Why Firstlight cannot restore the etcd of one of them.
    unsupported: Option<String>,
}

pub(super) struct BareHost {
    pub reach: Reach,
    /// Its name for ssh, and then those that it gives itself, with its addresses.
    names: Vec<String>,
}

impl FoundMembers {
    /// Adds each missing member whose host has answered, and names the other such hosts.
    fn propose_missing(&mut self) {
        let mut absent = membership::absent(&self.members);
        // Members that share a machine have the same address, and the log of 3.6 has no names.
        absent.retain(|one| {
            !one.name.is_empty() && peer_host(one).is_some_and(|peer| !host::is_loopback(&peer))
        });
        let mut bare = std::mem::take(&mut self.bare);
        for listed in absent {
            let is_its =
                |name: &String| *name == listed.name || peer_host(&listed).as_ref() == Some(name);
            let is_its_host = |host: &BareHost| host.names.iter().any(is_its);
            let by_ssh_name = |host: &BareHost| host.names.first().is_some_and(is_its);
            let place =
                (bare.iter().position(by_ssh_name)).or_else(|| bare.iter().position(is_its_host));
            let Some((place, model)) = place.zip(self.members.first()) else {
                continue;
            };
            let host = bare.remove(place);
            self.notes.push(format!(
                "the cluster lists {}, but its host shows no process, unit or manifest of it. Its values are proposed from those \
                 of {}: check them",
                listed.name,
                model.name()
            ));
            self.members.push(model.proposed_as(&listed, &host.reach));
        }
        for name in bare.iter().filter_map(|host| host.names.first()) {
            self.notes.push(format!(
                "no etcd is running on {name}, and no file that starts one was found. Firstlight has looked for units etcd*.service, \
                 /etc/default/etcd, /etc/etcd/etcd.conf, /etc/etcd.env, and for etcd.yaml in /etc/kubernetes, /root, /home and /tmp. \
                 Run it as root, or write the inventory by hand: `firstlight manual etcd inventory`"
            ));
        }
    }
}

/// Finds the members and writes the inventory.
pub fn discover(args: &DiscoverArgs) -> anyhow::Result<Exit> {
    let mut connections = Vec::new();
    let mut found = read_members(args, &args.members, &mut connections)?;
    found.propose_missing();
    let FoundMembers {
        members,
        notes,
        sudo_problems,
        ..
    } = found;
    for problem in sudo_problems {
        tell!("firstlight: {problem}");
    }
    connections.iter().try_for_each(connect::close)?;
    let file = driver::locate::ConfigEnv::read().inventory_path(&args.cluster);
    let mut draft = draft(args, &members, notes)?;
    let absent = membership::absent(&members).into_iter().map(|one| {
        format!(
            "the member {} was not found: name its host with --etcd as well",
            membership::describe(&[one])
        )
    });
    draft.findings.splice(..0, absent);
    write::write(args, file.as_ref(), false, &draft)
}

impl ColdStart for super::Etcd {
    fn title(&self) -> &'static str {
        super::NAME
    }

    fn runbook(&self) -> &'static str {
        "etcd-restore"
    }

    fn variables(&self) -> Vec<Variable> {
        SHOWN_VARIABLES.to_vec()
    }

    fn is_installed(&self, search: &mut SiteSearch) -> anyhow::Result<bool> {
        let found = read_hosts(&search.args, &search.hosts, &mut search.connections)?;
        Ok(found.unsupported.is_some() || found.members.iter().any(EtcdMember::is_configured))
    }

    fn search(&self, search: &mut SiteSearch) -> anyhow::Result<FoundSite> {
        let (mut args, mut places) = (search.args.clone(), search.hosts.clone());
        let mut found = read_members(&args, &places, &mut search.connections)?;
        // ssh may know them under other names, which the person then adds.
        let others = membership::to_search(&found.members);
        places.extend(
            others
                .iter()
                .filter_map(peer_host)
                .filter(|peer| !host::is_loopback(peer)),
        );
        if places != search.hosts && !search.has_all_hosts {
            let named = found.members;
            found = read_members(&args, &places, &mut search.connections)?;
            for other in found
                .members
                .extract_if(.., |one| !membership::belongs_to(&named, one))
            {
                found.notes.push(format!(
                    "{} at {} seems to belong to another cluster, and is left out. To include it, add its host to `hosts`",
                    other.name(),
                    other.client_url()
                ));
            }
        }
        found.propose_missing();
        let FoundMembers {
            members,
            mut notes,
            sudo_problems,
            ..
        } = found;
        if members.is_empty() {
            return Ok(FoundSite {
                draft: InventoryDraft {
                    findings: notes,
                    ..InventoryDraft::default()
                },
                hosts: places
                    .iter()
                    .map(|place| crate::discover::connect::reach(&args, split_host_port(place).0))
                    .collect(),
                is_empty: true,
                summary: "no member".to_owned(),
                lacks_hosts: Some("No member was found.".to_owned()),
                sudo_problems,
            });
        }
        if args.cluster.is_empty() {
            args.cluster = format!(
                "etcd-{}",
                members
                    .iter()
                    .map(EtcdMember::name)
                    .min()
                    .unwrap_or_default()
            );
        }
        let absent = membership::describe(&membership::absent(&members));
        let lacks_hosts =
            (!absent.is_empty()).then(|| format!("These members were not found: {absent}."));
        notes.extend(lacks_hosts.clone());
        Ok(FoundSite {
            draft: draft(&args, &members, notes)?,
            hosts: members.iter().map(|member| member.reach.clone()).collect(),
            summary: text::words::count(members.len() as u64, "member"),
            is_empty: false,
            lacks_hosts,
            sudo_problems,
        })
    }
}

/// The host in a member's peer address, if ssh can be given that name.
pub(super) fn peer_host(member: &etcd_formats::member::ListedMember) -> Option<String> {
    let name = host::of_url(member.peers.first()?)?.host;
    is_safe_host_name(&name).then_some(name)
}

/// Reads the settings on these hosts, and each member's list of members.
fn read_members(
    args: &DiscoverArgs,
    places: &[String],
    connections: &mut Vec<Hosts>,
) -> anyhow::Result<FoundMembers> {
    let mut found = read_hosts(args, places, connections)?;
    if let Some(why) = found.unsupported.take()
        && found.members.is_empty()
    {
        connections.iter().try_for_each(connect::close)?;
        return Err(not_found_error(why));
    }
    membership::read(
        &mut found.members,
        &ssh_settings(args, SshConfig::default()),
        connections,
    )?;
    Ok(found)
}

pub(super) fn read_hosts(
    args: &DiscoverArgs,
    places: &[String],
    connections: &mut Vec<Hosts>,
) -> anyhow::Result<FoundMembers> {
    let mut ports_by_host = PortsByHost::new();
    for place in places {
        let (host, port) = split_host_port(place);
        ports_by_host.entry(host).or_default().push(port);
    }
    let reached = ports_by_host
        .keys()
        .map(|&host| (host.into(), crate::discover::connect::reach(args, host)));
    let inventory = connection_inventory(
        "members",
        reached,
        &ssh_settings(args, SshConfig::default()),
    );
    let hosts = connect::to_more_hosts(&inventory, connections.last())?;
    connections.push(hosts.clone());
    Ok(runtime()?.block_on(search(args, &hosts, ports_by_host)))
}

fn draft(
    args: &DiscoverArgs,
    members: &[EtcdMember],
    notes: Vec<String>,
) -> anyhow::Result<InventoryDraft> {
    if members.is_empty() {
        return Err(not_found_error(format!(
            "found no member: {}",
            notes.join("; ")
        )));
    }
    if let Some(why) = describe_duplicate_names(members) {
        return Err(not_found_error(why));
    }
    let ssh = ssh_settings(args, SshConfig::default());
    Ok(InventoryDraft {
        findings: notes,
        ..draft_etcd_inventory(&args.cluster, members, &ssh, args.snapshots.as_deref())
    })
}

/// Returns the members on these hosts, and the problems of the search.
async fn search(
    args: &DiscoverArgs,
    hosts: &Hosts,
    ports_by_host: PortsByHost<'_>,
) -> FoundMembers {
    let FoundMembers {
        mut members,
        mut notes,
        mut sudo_problems,
        mut bare,
        mut unsupported,
    } = FoundMembers::default();
    let mut unconfigured = Vec::new();
    let mut machines: Vec<(HostIdentity, &str)> = Vec::new();
    let sudo = args.sudo.as_deref().unwrap_or_default();
    for (name, ports) in ports_by_host {
        let Some(host) = hosts.get(&name.into()) else {
            continue;
        };
        let mut alias = None;
        if let Ok(own) = host.identity().await {
            alias = machines
                .iter()
                .find_map(|(other, name)| other.is_same_machine(&own).then_some(*name));
            machines.push((own, name));
        }
        let stdout = match command_stdout(
            &*host,
            &["sh", "-c", SUDO_WRAPPER, "sh", &script(), sudo],
        )
        .await
        {
            Ok(stdout) => stdout,
            Err(why) => {
                notes.push(format!("{name}: {why}"));
                continue;
            }
        };
        let mut reach = crate::discover::connect::reach(args, name);
        if let Reach::Ssh(ssh) = &mut reach {
            ssh.same_machine = false;
            ssh.sudo = stdout.starts_with("SUDO").then(|| "root".to_owned());
            if ssh.sudo.is_none()
                && sudo != "none"
                && host.identity().await.is_ok_and(|own| own.user != "root")
            {
                sudo_problems.extend(
                    hosts::ssh::sudo_problem(&*host, "root")
                        .await
                        .map(|why| format!("on {name}, {why}")),
                );
            }
        } else if stdout.starts_with("SUDO") {
            notes.push(format!("{name} is this machine, where a session uses no sudo: run `sudo firstlight` if only root can read etcd's data"));
        }
        let mut on_host = EtcdMember::parse_all(&reach, &stdout);
        on_host.retain(|member| {
            ports
                .iter()
                .any(|port| port.is_none_or(|port| member.has_client_port(port)))
        });
        if let Some(product) = Product::on_host(&stdout) {
            on_host.retain(|member| member.is_configured() && !member.is_of_product());
            if on_host.is_empty() {
                unsupported = Some(product.refusal(name));
            }
        }
        if on_host.iter().all(EtcdMember::is_only_installed) {
            let own_names = stdout
                .lines()
                .filter_map(|line| line.strip_prefix("KNOWN-AS "));
            let names = [name]
                .into_iter()
                .chain(own_names)
                .map(str::to_owned)
                .collect();
            bare.push(BareHost { reach, names });
            unconfigured.append(&mut on_host);
        } else if let Some(other) = alias
            && on_host.iter().any(|member| is_among(member, &members))
        {
            on_host.retain(|member| !is_among(member, &members));
            notes.push(format!(
                "{other} and {name} are names of the same machine, so the inventory has its members once. If they are \
                 different machines, correct their `HostName` in your ssh configuration"
            ));
        }
        for member in &on_host {
            notes.extend(
                member
                    .config_problem
                    .iter()
                    .map(|why| format!("{name}: {why}")),
            );
        }
        members.extend(on_host);
    }
    // Without another member, a package that nobody has set up is one with etcd's defaults.
    if members.is_empty() && !unconfigured.is_empty() {
        bare.retain(|host| unconfigured.iter().all(|one| one.reach != host.reach));
        members = unconfigured;
    }
    FoundMembers {
        members,
        notes,
        sudo_problems,
        bare,
        unsupported,
    }
}

fn is_among(member: &EtcdMember, known: &[EtcdMember]) -> bool {
    known
        .iter()
        .any(|other| other.name() == member.name() && other.client_url() == member.client_url())
}

/// Describes members with the same name, which must belong to different clusters.
fn describe_duplicate_names(members: &[EtcdMember]) -> Option<String> {
    let mut names = BTreeSet::new();
    let name = members
        .iter()
        .map(EtcdMember::name)
        .find(|name| !names.insert(*name))?;
    let places: Vec<&str> = members
        .iter()
        .filter(|member| member.name() == name)
        .map(EtcdMember::client_url)
        .collect();
    Some(format!(
        "{} are both called {name}, so they are members of different clusters: name only those of one, each with its port, \
         as in --etcd HOST:2379",
        places.join(" and ")
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use etcd_formats::member::ListedMember;

    #[test]
    fn a_listed_member_on_a_host_without_any_trace_is_proposed() {
        let stdout = "MEMBER running process 7\nARG etcd\nARG --name=e1\nARG --data-dir=/srv/e1/data\n\
            ARG --initial-advertise-peer-urls=http://10.0.0.1:2380\nARG --listen-client-urls=http://10.0.0.1:2379\n";
        let mut members = EtcdMember::parse_all(&Reach::Local, stdout);
        let list =
            [1, 2, 3].map(|n| ListedMember::from_entry(&format!("e{n}=http://10.0.0.{n}:2380")));
        for member in &mut members {
            member.list = list.to_vec();
        }
        let bare = [["web", "10.0.0.9"], ["second", "10.0.0.2"]].map(|names| BareHost {
            reach: Reach::Local,
            names: names.map(str::to_owned).into(),
        });
        let mut found = FoundMembers {
            members,
            bare: bare.into(),
            ..FoundMembers::default()
        };
        found.propose_missing();
        let yaml = draft_etcd_inventory("west", &found.members, &SshConfig::default(), None).yaml;
        for value in [
            "e2=http://10.0.0.2:2380",
            "http://10.0.0.2:2379",
            "/srv/e2/data",
            "(assumed)",
        ] {
            assert!(yaml.contains(value), "{value}: {yaml}");
        }
        assert_eq!(
            membership::describe(&membership::absent(&found.members)),
            "e3=http://10.0.0.3:2380"
        );
        assert!(found.notes.concat().contains("no etcd is running on web"));
    }
}
