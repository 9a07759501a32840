//! A loopback address in a host's flags means that host. Lists such addresses for the inventory's `ssh.loopback`.

use crate::aurora_commands::survey::ClusterSurvey;
use hosts::Hosts;
use text::units::{
    ensemble::Ensemble,
    host::{self, HostPort},
    master_address::MasterAddress,
};

/// Returns the loopback addresses in the value of `zookeeper` or `mesos_master_address`.
pub(super) fn addresses_in(value: &str) -> Vec<HostPort> {
    let mut addresses = match MasterAddress::parse(value) {
        Ok(MasterAddress::ZooKeeper { hosts, .. }) => hosts,
        _ => value
            .parse::<Ensemble>()
            .map_or_default(|ensemble| ensemble.servers),
    };
    addresses.retain(|address| host::is_loopback(&address.host));
    addresses
}

/// An address from `--zookeeper` means this machine, where the engineer may have opened a tunnel.
pub(super) fn addresses_in_except(value: &str, option: Option<&str>) -> Vec<HostPort> {
    let (mut addresses, local) = (
        addresses_in(value),
        addresses_in(option.unwrap_or_default()),
    );
    addresses.retain(|address| !local.contains(address));
    addresses
}

/// Adds addresses, unless an earlier inventory has them with their old meaning: this machine.
pub(super) fn add(survey: &mut ClusterSurvey, connections: &[Hosts], addresses: Vec<HostPort>) {
    let earlier = runbook::inventory::inventory_yaml(&survey.earlier);
    for address in addresses.iter().map(ToString::to_string) {
        if survey.is_remote
            && !earlier
                .split(&address)
                .skip(1)
                .any(|rest| !rest.starts_with(|next: char| next.is_ascii_digit()))
            && !survey.ssh.loopback.contains(&address)
        {
            survey.ssh.loopback.push(address);
        }
    }
    for hosts in connections {
        hosts.set_loopback(&survey.ssh.loopback);
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn an_address_from_the_command_line_keeps_meaning_this_machine() {
        for flag in ["127.0.0.1:2181,zk2:2181", "zk://127.0.0.1:2181/mesos"] {
            let counts = [None, Some("127.0.0.1:2182"), Some("127.0.0.1:2181/root")]
                .map(|option| super::addresses_in_except(flag, option).len());
            assert_eq!(counts, [1, 1, 0], "{flag}");
        }
    }
}
