//! Finds out who belongs to a cluster that has no inventory yet, with the reader of the diagnosis.

use std::{sync::Arc, time::Duration};

use futures_util::future::join_all;

use super::survey::{EtcdMember, draft_etcd_inventory};
use actions::{Environment, Secrets, context::Context};
use etcd_formats::member::ListedMember;
use hosts::Hosts;
use runbook::{
    inventory::{SshConfig, load_unfinished},
    model::{HostName, LOCAL},
};
use text::compose::JoinExt as _;

const READING_MAX: Duration = Duration::from_mins(2);

/// Fills in the `list` of each member. If none can be read, it says why.
pub fn read(
    members: &mut [EtcdMember],
    ssh: &SshConfig,
    connections: &mut Vec<Hosts>,
) -> anyhow::Result<()> {
    let draft = draft_etcd_inventory("etcd", members, ssh, Some("none"));
    // The caller reports members that do not fit into one inventory.
    let Ok(inventory) = load_unfinished("", draft.yaml.as_bytes()) else {
        return Ok(());
    };
    let hosts = driver::connect::to_more_hosts(&inventory, connections.last())?;
    connections.push(hosts.clone());
    let problems = driver::runtime()?.block_on(async {
        let env = Environment::with_hosts(Arc::new(inventory), Secrets::default(), hosts);
        let local = HostName::from(LOCAL);
        let outputs = session::EarlierOutputs::default();
        let host = env.host(&local).map_err(anyhow::Error::msg)?;
        let context = Context::new(&env, &local, host, &outputs, READING_MAX);
        let readings = members.iter_mut().map(async |member| {
            let name = HostName::from(member.name());
            let read =
                tokio::time::timeout(READING_MAX, etcd_kinds::read_membership(&context, &name));
            member.list = read.await.map_err(|_| "it took too long".to_owned())??.list;
            Ok::<_, String>(())
        });
        anyhow::Ok(join_all(readings).await)
    })?;
    if members.iter().all(|member| member.list.is_empty())
        && let Some(why) = problems.into_iter().find_map(Result::err)
    {
        tell!(
            "firstlight: the list of members was not read, so it may have more: {}",
            text::clean::line(why)
        );
    }
    Ok(())
}

/// The members whose hosts were not found. The flags count only if no list could be read.
pub fn absent(members: &[EtcdMember]) -> Vec<ListedMember> {
    if members.iter().all(|member| member.list.is_empty()) {
        return not_among(members, EtcdMember::first_members);
    }
    not_among(members, |member| member.list.clone())
}

/// Also those that only the flags name: after `--force-new-cluster`, they may run as a second cluster.
pub fn to_search(members: &[EtcdMember]) -> Vec<ListedMember> {
    not_among(members, |member| {
        [member.list.clone(), member.first_members()].concat()
    })
}

fn not_among(
    members: &[EtcdMember],
    named_by: impl Fn(&EtcdMember) -> Vec<ListedMember>,
) -> Vec<ListedMember> {
    let mut known: Vec<_> = members.iter().map(EtcdMember::entry).collect();
    for one in members.iter().flat_map(named_by) {
        let is_it = |other: &ListedMember| {
            other.shares_address(&one) || !one.name.is_empty() && other.name == one.name
        };
        if !known.iter().any(is_it) {
            known.push(one);
        }
    }
    known.split_off(members.len())
}

/// False for another etcd on a host that only the search has named, and for a former member that has joined other members.
/// A member that is alone in its own list belongs to them: the diagnosis has to see the split.
pub fn belongs_to(named: &[EtcdMember], found: &EtcdMember) -> bool {
    let entry = found.entry();
    let own: Vec<_> = named.iter().map(EtcdMember::entry).collect();
    let of_named = named
        .iter()
        .map(|one| [one.list.clone(), one.first_members()]);
    let all = [own.clone(), of_named.flatten().flatten().collect()].concat();
    let has = |list: &[ListedMember], one: &ListedMember| {
        list.iter().any(|other| other.shares_address(one))
    };
    // A restore without flags stores the member under a default name and address.
    let is_itself = |one: &ListedMember| found.list.len() == 1 || one.name == entry.name;
    // A list with one of ours can also have members that joined after the named hosts went down.
    let has_strangers = |list: &[ListedMember], is_own_list: bool| {
        let others = || list.iter().filter(|one| !(is_own_list && is_itself(one)));
        others().any(|one| !has(&all, one)) && !others().any(|one| has(&own, one))
    };
    let is_known = all
        .iter()
        .any(|one| one.shares_address(&entry) && (one.name.is_empty() || one.name == entry.name));
    // The flags keep members that were removed, so they only count if the list shows none of ours.
    let lists_ours = found
        .list
        .iter()
        .any(|one| !is_itself(one) && has(&own, one));
    own.contains(&entry)
        || is_known
            && !has_strangers(&found.list, true)
            && (lists_ours || !has_strangers(&found.first_members(), false))
}

/// The log of 3.6 has addresses, but no names.
pub fn describe(members: &[ListedMember]) -> String {
    let entries = members.iter().map(|one| {
        if one.name.is_empty() {
            one.peers.join(",")
        } else {
            one.entry()
        }
    });
    text::clean::line(entries.joined(", ")).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use runbook::inventory::Reach;

    /// Its data knows it only by the address that etcd has without settings.
    fn alone(name: &str, flags: &[&str]) -> EtcdMember {
        let cluster = flags
            .iter()
            .map(|one| format!("{one}=http://{one}:2380"))
            .joined(",");
        let stdout = format!(
            "MEMBER file\nENV ETCD_NAME={name}\nENV ETCD_INITIAL_ADVERTISE_PEER_URLS=http://{name}:2380\nENV ETCD_INITIAL_CLUSTER={cluster}\n"
        );
        let mut member = EtcdMember::parse_all(&Reach::Local, &stdout).remove(0);
        member.list = vec![ListedMember::from_entry(&format!(
            "{name}=http://localhost:2380"
        ))];
        member
    }

    #[test]
    fn a_named_host_stays_and_so_does_one_whose_flags_name_it() {
        let named = [alone("e1", &["e2", "e3"])];
        assert!(belongs_to(&named, &named[0]));
        assert!(belongs_to(&named, &alone("e2", &["e1", "e2", "e3"])));
        assert!(!belongs_to(&named, &alone("e3", &["e3", "x1"])));
    }

    #[test]
    fn a_split_off_member_stays_unless_it_lists_strangers() {
        // Under kubeadm, the flags name only the earlier members.
        let named = [alone("e3", &["e1", "e2", "e3"])];
        assert!(belongs_to(&named, &alone("e1", &["e1"])));
        assert!(belongs_to(&named, &alone("e2", &["e1", "e2"])));
        assert!(!belongs_to(&named, &alone("x1", &["x1"])));
        let mut moved_on = alone("e2", &["e1", "e2", "e3"]);
        (moved_on.list).push(ListedMember::from_entry("x1=http://x1:2380"));
        assert!(!belongs_to(&named, &moved_on));
        (moved_on.list).push(ListedMember::from_entry("e3=http://e3:2380"));
        assert!(belongs_to(&named, &moved_on));
    }
}
