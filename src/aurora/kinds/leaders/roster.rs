//! Collects the names that schedulers may have in ZooKeeper: from the inventory, its variables, and DNS.
//!
//! Names are resolved in a separate thread and with a short time limit. A name that cannot be resolved matches
//! no scheduler, and the result is unknown.

use std::{collections::BTreeSet, net::IpAddr, time::Duration};

use tokio::{net::lookup_host, time::timeout};

use actions::{Environment, prelude::*};
use aurora::leader::{Roster, RosterEntry, ServersetMember, ballot_host, leading_ballots};
use text::units::ensemble::Znode;

/// Host variables with names that a scheduler may use.
const ALIAS_VARS: [&str; 4] = ["hostname", "address", "ip", "advertised"];
/// Longest time to resolve a name.
const RESOLVE_TIMEOUT: Duration = Duration::from_secs(2);
/// Longest valid name, in bytes.
const NAME_BYTES_MAX: usize = 253;
/// Maximum number of names to resolve from nodes: the leader and some others.
const NODE_NAMES_MAX: usize = 4;

/// Returns a host variable if it is a string, without rendering it.
pub(crate) fn string_var(env: &Environment, host: &HostName, name: &str) -> Option<String> {
    let value = env.inventory.host_var(host, name)?;
    value.as_str().map(str::to_owned)
}

/// Returns a host variable with its placeholders rendered.
pub(crate) fn rendered_var(env: &Environment, host: &HostName, name: &str) -> Option<String> {
    env.render(host, &env.inventory.host_text(host, name)?.into())
        .ok()
}

/// Returns a rendered host variable; an error if the host does not have it.
pub(crate) fn required_var(
    env: &Environment,
    host: &HostName,
    name: &str,
) -> Result<String, String> {
    rendered_var(env, host, name).ok_or_else(|| format!("{host} has no variable {name}"))
}

/// Returns all known names of these hosts.
pub(crate) async fn build_roster(env: &Environment, hosts: &[HostName], url_var: &str) -> Roster {
    let mut entries = Vec::new();
    for host in hosts {
        let (url_host, http_port) =
            url_host_and_port(&rendered_var(env, host, url_var).unwrap_or_default());
        let mut aliases: Vec<String> = ALIAS_VARS
            .iter()
            .filter_map(|name| rendered_var(env, host, name))
            .collect();
        aliases.push(url_host);
        aliases.retain(|alias| !alias.is_empty());
        entries.push(RosterEntry {
            host: host.0.clone(),
            aliases,
            http_port,
        });
    }
    let resolving = entries.iter().map(|entry| {
        let names: BTreeSet<String> = entry.aliases.iter().chain([&entry.host]).cloned().collect();
        names
            .into_iter()
            .map(|name| tokio::spawn(async move { resolve_name(&name).await }))
            .collect::<Vec<_>>()
    });
    let resolving: Vec<_> = resolving.collect();
    for (entry, resolving) in entries.iter_mut().zip(resolving) {
        for lookup in resolving {
            entry.aliases.extend(lookup.await.unwrap_or_default());
        }
    }
    Roster(entries)
}

/// Returns host and port of a URL, the host without brackets.
fn url_host_and_port(url: &str) -> (String, Option<u16>) {
    let rest = url.split_once("://").map_or(url, |(_, rest)| rest);
    let (host, port) =
        text::units::host::split(rest.split(['/', '?', '#']).next().unwrap_or_default());
    (host.to_owned(), port.and_then(|port| port.parse().ok()))
}

/// Resolves the names in these nodes and adds them to the roster. Returns the names that cannot be resolved.
pub(crate) async fn resolve_node_names(
    roster: &mut Roster,
    nodes: &[Znode],
    endpoint: &str,
) -> Vec<String> {
    let ballots = leading_ballots(nodes)
        .into_iter()
        .filter_map(|node| ballot_host(node).ok().map(str::to_owned));
    let members = nodes.iter().filter(|node| node.is_member());
    let members = members
        .filter_map(|node| ServersetMember::parse(&node.data, endpoint).map(|member| member.host));
    let names: BTreeSet<String> = ballots
        .chain(members)
        .filter(|name| roster.is_unknown_name(name))
        .collect();
    let mut unresolved = Vec::new();
    for name in names.into_iter().take(NODE_NAMES_MAX) {
        if name.parse::<IpAddr>().is_ok() {
            continue;
        }
        let resolved = resolve_name(&name).await;
        if resolved.is_empty() {
            unresolved.push(name);
        } else {
            roster.add_alias(&name, &resolved);
        }
    }
    unresolved
}

pub(crate) async fn resolve_name(name: &str) -> Vec<String> {
    if name.is_empty() || name.len() > NAME_BYTES_MAX || name.parse::<IpAddr>().is_ok() {
        return Vec::new();
    }
    match timeout(RESOLVE_TIMEOUT, lookup_host((name, 0))).await {
        Ok(Ok(resolved)) => resolved.map(|address| address.ip().to_string()).collect(),
        _ => hosts::network::resolve_on_hosts(name, RESOLVE_TIMEOUT)
            .await
            .iter()
            .map(ToString::to_string)
            .collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_is_split_into_host_and_port() {
        for (url, host, port) in [
            ("http://s1.example:8081/api", "s1.example", Some(8081)),
            ("https://s1", "s1", None),
            ("http://[::1]:8081", "::1", Some(8081)),
            ("http://[::1]/", "::1", None),
            ("s1:x", "s1", None),
            ("", "", None),
        ] {
            assert_eq!(url_host_and_port(url), (host.to_owned(), port), "{url}");
        }
    }
}
