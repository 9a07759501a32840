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
            .map(|ensemble| ensemble.servers)
            .unwrap_or_default(),
    };
    addresses.retain(|address| host::is_loopback(&address.host));
    addresses
}

/// Adds addresses, unless an earlier inventory has them with their old meaning: this machine.
pub(super) fn add(survey: &mut ClusterSurvey, connections: &[Hosts], addresses: Vec<HostPort>) {
    let earlier = runbook::inventory::inventory_yaml(&survey.earlier);
    for address in addresses.iter().map(ToString::to_string) {
        if survey.is_remote
            && !earlier.contains(&address)
            && !survey.ssh.loopback.contains(&address)
        {
            survey.ssh.loopback.push(address);
        }
    }
    for hosts in connections {
        hosts.set_loopback(&survey.ssh.loopback);
    }
}
