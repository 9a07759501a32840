//! Tells clusters with the same name apart, by their hosts, ZooKeeper and Mesos master.

use std::collections::BTreeSet;

use serde_json::Value;

use runbook::inventory::{Inventory, InventoryHost, Reach};

/// Returns false if the two inventories share no host, no ZooKeeper and no Mesos master.
pub fn may_be_same(first: &Inventory, second: &Inventory) -> bool {
    let (first, second) = (addresses(first), addresses(second));
    first.is_empty() || second.is_empty() || !first.is_disjoint(&second)
}

/// Describes the hosts, the ZooKeeper and the Mesos master in one line.
pub fn describe(inventory: &Inventory) -> String {
    let names: Vec<&str> = all_hosts(inventory)
        .map(|host| host.name.as_str())
        .collect();
    [
        (!names.is_empty()).then(|| format!("hosts {}", names.join(", "))),
        cluster_text(inventory, "zookeeper").map(|connect| format!("ZooKeeper {connect}")),
        cluster_text(inventory, "master_url").map(|url| format!("Mesos master {url}")),
    ]
    .into_iter()
    .flatten()
    .collect::<Vec<_>>()
    .join("; ")
}

/// Returns the addresses that identify a cluster. The local machine does not count, because every cluster may have it.
fn addresses(inventory: &Inventory) -> BTreeSet<String> {
    let path = cluster_text(inventory, "serverset_path").unwrap_or_default();
    let ensemble =
        cluster_text(inventory, "zookeeper").map(|ensemble| format!("{ensemble} {path}"));
    all_hosts(inventory)
        .filter_map(|host| match &host.reach {
            Reach::Ssh(reach) => Some(reach.to.rsplit('@').next().unwrap_or(&reach.to).to_owned()),
            Reach::Local => None,
        })
        .chain(ensemble)
        .chain(cluster_text(inventory, "master_url"))
        .filter(|address| {
            !inventory
                .ssh
                .loopback
                .iter()
                .any(|anywhere| address.contains(anywhere))
        })
        .collect()
}

/// Returns the hosts of all groups.
pub fn all_hosts(inventory: &Inventory) -> impl Iterator<Item = &InventoryHost> {
    inventory.all_hosts()
}

fn cluster_text(inventory: &Inventory, name: &str) -> Option<String> {
    match inventory.cluster_var(name)? {
        Value::String(text) if !matches!(text.as_str(), "" | "none") => Some(text),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use runbook::inventory::load_inventory;

    use super::*;

    fn west(zookeeper: &str, host: &str) -> Inventory {
        let text = format!(
            "format: 1\ncluster: {{ name: west, vars: {{ zookeeper: \"{zookeeper}\" }} }}\ngroups:\n  schedulers:\n    \
             hosts: [{{ name: s1, reach: {host} }}]\n"
        );
        load_inventory("west", text.as_bytes()).unwrap()
    }

    #[test]
    fn clusters_with_the_same_name_are_compared_by_address() {
        let first = west("10.0.0.1:2181", "{ ssh: { to: root@s1.one } }");
        for (other, same) in [
            (west("10.0.0.1:2181", "{ ssh: { to: root@s1.one } }"), true),
            (west("10.9.9.9:2181", "{ ssh: { to: admin@s1.one } }"), true),
            (west("10.9.9.9:2181", "{ ssh: { to: root@s1.two } }"), false),
            // This inventory has no address to compare.
            (west("none", "local"), true),
        ] {
            assert_eq!(may_be_same(&first, &other), same, "{}", describe(&other));
        }
        assert_eq!(describe(&first), "hosts s1; ZooKeeper 10.0.0.1:2181");
    }
}
