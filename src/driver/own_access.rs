//! Gives a session that is taken over the logins of the account that continues it.
//!
//! The journal has the inventory of the first account: its ssh user, its ssh configuration, the files with its
//! passwords. Those are replaced. The hosts, variables and commands stay, because the session has used them.

use std::{fs::File, path::Path};

use runbook::inventory::{HelperSource, Inventory, InventoryHost, PasswordSource, Reach, SshReach};

/// Returns the recorded inventory with the logins of another inventory of the same cluster.
pub fn from_inventory(recorded: &Inventory, own: &Inventory) -> Inventory {
    let mut groups = recorded.groups.clone();
    for host in groups.values_mut().flat_map(|group| group.hosts.iter_mut()) {
        if let Some(theirs) = counterpart(host, recorded, own).cloned()
            && let Reach::Ssh(reach) = &mut host.reach
        {
            // Files and running programs of the session belong to the user that sudo switched to.
            let sudo = reach.sudo.take().or(theirs.sudo);
            (reach.to, reach.port, reach.sudo) = (theirs.to, theirs.port, sudo);
        }
    }
    Inventory {
        cluster: recorded.cluster.clone(),
        practice: recorded.practice,
        vars: recorded.vars.clone(),
        services: recorded.services.clone(),
        firewall: recorded.firewall.clone(),
        groups,
        team_steps: recorded.team_steps.clone(),
        local_backups: recorded.local_backups.clone(),
        ssh: runbook::inventory::SshConfig {
            loopback: recorded.ssh.loopback.clone(),
            ..own.ssh.clone()
        },
        ..own.clone()
    }
}

/// Finds a host in the other inventory. Its address counts before its name, because names may be in another order.
fn counterpart<'a>(
    host: &InventoryHost,
    recorded: &Inventory,
    own: &'a Inventory,
) -> Option<&'a SshReach> {
    let Reach::Ssh(reach) = &host.reach else {
        return None;
    };
    let same_name = ssh_hosts(own).find(|(other, _)| other.name == host.name);
    let same_name = same_name.map(|(_, reach)| reach);
    let mut all = same_name
        .into_iter()
        .chain(ssh_hosts(own).map(|(_, reach)| reach));
    all.find(|other| is_same_address(reach, other)).or_else(|| {
        same_name
            .filter(|named| !ssh_hosts(recorded).any(|(_, other)| is_same_address(named, other)))
    })
}

fn ssh_hosts(inventory: &Inventory) -> impl Iterator<Item = (&InventoryHost, &SshReach)> {
    let hosts = inventory
        .groups
        .values()
        .flat_map(|group| group.hosts.iter());
    hosts.filter_map(|host| match &host.reach {
        Reach::Ssh(reach) => Some((host, reach)),
        Reach::Local => None,
    })
}

fn is_same_address(one: &SshReach, other: &SshReach) -> bool {
    (split_user(&one.to).1, one.port) == (split_user(&other.to).1, other.port)
}

/// Splits an ssh destination into `USER@`, which may be empty, and the machine.
fn split_user(destination: &str) -> (&str, &str) {
    destination.split_at(destination.rfind('@').map_or(0, |at| at + 1))
}

/// Returns the recorded inventory for someone who has only an ssh destination of one of its hosts. Its user counts for
/// all hosts. A file that this account cannot read is taken from its own home directory, or else is not used.
pub fn from_destination(recorded: &Inventory, destination: &str, home: Option<&Path>) -> Inventory {
    let mut inventory = recorded.clone();
    let (user, machine) = split_user(destination);
    let is_known = ssh_hosts(recorded).any(|(_, reach)| split_user(&reach.to).1 == machine);
    let is_same = ssh_hosts(recorded).any(|(_, reach)| reach.to == destination);
    // An alias without a user says nothing about the other hosts.
    if !is_same && (is_known || !user.is_empty()) {
        for host in inventory
            .groups
            .values_mut()
            .flat_map(|group| group.hosts.iter_mut())
        {
            if let Reach::Ssh(reach) = &mut host.reach {
                reach.to = format!("{user}{}", split_user(&reach.to).1);
            }
        }
    }
    let own_file = |path: String| own_file(path, home);
    let own_password = |source| match source {
        PasswordSource::File(path) => own_file(path).map(PasswordSource::File),
        PasswordSource::Env(_) => Some(source),
    };
    let Inventory {
        ssh,
        api,
        zookeeper_auth,
        ..
    } = &mut inventory;
    ssh.config = ssh.config.take().and_then(own_file);
    if let HelperSource::At(path) = &ssh.helper {
        ssh.helper = own_file(path.clone()).map_or(HelperSource::Bring, HelperSource::At);
    }
    for file in [
        &mut api.ca_file,
        &mut api.master_cert_file,
        &mut api.master_key_file,
    ] {
        *file = file.take().and_then(own_file);
    }
    *zookeeper_auth = zookeeper_auth.take().and_then(own_password);
    if let Some(password) = api.password.take() {
        api.password = own_password(password);
        if api.password.is_none() {
            // `~/.netrc` has the login then.
            (api.user, api.netrc) = (None, None);
        }
    }
    inventory
}

/// Returns a file of the first account if this one can read it, or else the same file below its own home directory.
fn own_file(path: String, home: Option<&Path>) -> Option<String> {
    if path.starts_with('~') || File::open(&path).is_ok() {
        return Some(path);
    }
    let mut parts = path.strip_prefix('/')?.split('/');
    let depth = match parts.next()? {
        "root" => 0,
        "home" => 1,
        _ => return None,
    };
    let own = home?.join(parts.skip(depth).collect::<Vec<_>>().join("/"));
    (own.is_file() && File::open(&own).is_ok()).then(|| own.display().to_string())
}

#[cfg(test)]
mod tests {
    use super::*;
    use runbook::inventory::load_inventory;

    fn inventory(head: &str, [s1, s2]: [&str; 2]) -> Inventory {
        let text = format!(
            "format: 1\n{head}\ngroups:\n  all:\n    hosts:\n      - {{ name: s1, reach: {{ ssh: {{ {s1} }} }} }}\n      \
             - {{ name: s2, reach: {{ ssh: {{ {s2} }} }} }}\n"
        );
        load_inventory("west.yaml", text.as_bytes()).unwrap()
    }

    #[test]
    fn logins_come_from_the_own_inventory_and_values_from_the_record() {
        let head = |who: &str, quorum: u8| {
            format!(
                "cluster: {{ name: west, vars: {{ quorum: {quorum} }}, api: {{ user: {who}, password: {{ file: /home/{who}/pw }} }} }}"
            )
        };
        let recorded = inventory(&head("ada", 2), ["to: ada@one, sudo: root", "to: ada@two"]);
        for (own, expected) in [
            (
                ["to: ben@one", "to: alias"],
                ["to: ben@one, sudo: root", "to: alias"],
            ),
            // The names are in another order.
            (
                ["to: ben@two", "to: ben@one"],
                ["to: ben@one, sudo: root", "to: ben@two"],
            ),
            (
                ["to: ben@two", "to: alias"],
                ["to: ada@one, sudo: root", "to: ben@two"],
            ),
        ] {
            let merged = from_inventory(&recorded, &inventory(&head("ben", 1), own));
            assert_eq!(merged, inventory(&head("ben", 2), expected));
        }
    }

    #[test]
    fn a_destination_gives_its_user_and_unreadable_files_are_replaced() {
        let home = tempfile::tempdir().unwrap();
        let password = home.path().join("pw");
        std::fs::write(&password, "secret").unwrap();
        let west = "cluster: { name: west }";
        let api = |file: &str| {
            format!(
                "cluster: {{ name: west, api: {{ user: admin, password: {{ file: {file} }} }} }}"
            )
        };
        let head = api("/home/no-such-user/pw") + "\nssh: { config: /home/no-such-user/ssh }";
        let recorded = inventory(&head, ["to: ada@one", "to: ada@two"]);
        assert_eq!(
            from_destination(&recorded, "ben@two", Some(home.path())),
            inventory(
                &api(password.to_str().unwrap()),
                ["to: ben@one", "to: ben@two"]
            )
        );
        for (destination, expected) in [
            ("two", ["to: one", "to: two"]),
            ("alias", ["to: ada@one", "to: ada@two"]),
        ] {
            assert_eq!(
                from_destination(&recorded, destination, None),
                inventory(west, expected)
            );
        }
    }
}
