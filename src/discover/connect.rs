//! Reaches hosts that have no inventory yet.

use std::{collections::BTreeMap, time::Duration};

use super::DiscoverArgs;
use driver::locate;
use hosts::{DiscardOutput, Host, ProgramEnd, Run, StopSignal};
use runbook::{
    inventory::{HostGroup, Inventory, InventoryHost, Reach, SshConfig, SshReach},
    model::HostName,
};
use text::units::host;

/// Runs a program and returns its output.
pub async fn command_stdout(host: &dyn Host, argv: &[&str]) -> Result<String, String> {
    let mut run = Run::new(
        argv.iter().map(ToString::to_string).collect(),
        COMMAND_TIMEOUT,
    );
    run.stdout_limit = STDOUT_BYTES_MAX;
    let ran = host
        .exec(&run, &DiscardOutput, &StopSignal::never())
        .await?;
    if ran.end == ProgramEnd::Exited(0) {
        return Ok(String::from_utf8_lossy(&ran.stdout).into_owned());
    }
    let errors = String::from_utf8_lossy(&ran.stderr);
    Err(match errors.lines().last().map(str::trim) {
        None | Some("") => format!("{:?}", ran.end),
        Some(last) => last.to_owned(),
    })
}

/// Returns how to log in to a host.
pub fn reach(args: &DiscoverArgs, host: &str) -> Reach {
    if host::is_loopback(host) || host.eq_ignore_ascii_case(&locate::machine()) {
        return Reach::Local;
    }
    let to = args
        .user
        .as_ref()
        .map_or_else(|| host.to_owned(), |user| format!("{user}@{host}"));
    Reach::Ssh(SshReach {
        to,
        port: None,
        sudo: None,
        same_machine: true,
    })
}

/// Returns the ssh settings. The configuration file gets an absolute path, because it is used from other directories
/// later.
pub fn ssh_settings(args: &DiscoverArgs, mut earlier: SshConfig) -> SshConfig {
    if let Some(config) = &args.ssh_config {
        let config = std::path::absolute(config).unwrap_or(config.clone());
        earlier.config = Some(config.display().to_string());
    }
    earlier
}

/// Returns an inventory that serves only to connect to these hosts. Two of them may be the same machine.
pub fn connection_inventory(
    group: &str,
    hosts: impl Iterator<Item = (HostName, Reach)>,
    ssh: &SshConfig,
) -> Inventory {
    let hosts = hosts.map(|(name, mut reach)| {
        if let Reach::Ssh(ssh) = &mut reach {
            ssh.same_machine = true;
        }
        let vars = BTreeMap::new();
        InventoryHost { name, reach, vars }
    });
    let members = HostGroup {
        vars: BTreeMap::new(),
        hosts: hosts.collect(),
    };
    Inventory {
        ssh: ssh.clone(),
        groups: [(group.into(), members)].into(),
        ..Inventory::default()
    }
}

/// Splits `host` or `host:port`. An IPv6 address is in brackets.
pub fn split_host_port(text: &str) -> (&str, Option<u16>) {
    match host::split(text) {
        (host, None) => (host, None),
        // With an invalid port, the whole text is invalid.
        (host, Some(port)) => port.parse().map_or((text, None), |port| (host, Some(port))),
    }
}

/// Longest time for one command.
pub const COMMAND_TIMEOUT: Duration = Duration::from_secs(20);

/// Longest output of a command.
pub const STDOUT_BYTES_MAX: usize = 1 << 20;
