//! The parts of an inventory file whose form differs from the `model`, which journals store. The JSON Schema is
//! generated from these types and the model's: users read their doc comments.

use std::{borrow::Cow, collections::BTreeMap};

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Deserializer};

use super::{
    ApiConfig, FlagCommands, HostGroup, PasswordSource, ServiceManager, SshConfig,
    model::InventoryVars,
};
use crate::{model::GroupName, text::Text};

/// An inventory.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RawInventory {
    /// The format of this file: 1.
    pub format: u64,
    /// The cluster.
    pub cluster: RawCluster,
    /// How Firstlight uses ssh.
    #[serde(default)]
    pub ssh: SshConfig,
    /// The commands that start, stop and check services.
    #[serde(default)]
    pub services: BTreeMap<String, RawService>,
    /// The firewall of the hosts, if Firstlight may change it during a session.
    pub firewall: Option<RawFirewall>,
    /// The file with your team's own steps, relative to this one.
    pub team_steps: Option<String>,
    /// Groups of hosts.
    pub groups: BTreeMap<GroupName, HostGroup>,
}

/// How to close a port to other machines during a session. The host itself, the hosts of its group and you can always
/// connect.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RawFirewall {
    /// The program that manages it.
    pub manager: RawFirewallManager,
    /// More addresses, networks or names to allow.
    #[serde(default)]
    pub allow: Vec<String>,
    /// A host, a group or `local`: a machine that is not allowed, to check from there that the port is closed.
    pub outside: Option<String>,
    /// With `custom`: blocks connections from outside. Its environment has `FIRSTLIGHT_PORT`, `FIRSTLIGHT_SESSION` and
    /// `FIRSTLIGHT_ALLOW` (addresses and networks, separated by spaces).
    #[serde(default)]
    pub block: Vec<Text>,
    /// With `custom`: allows them again. It must also succeed if they are already allowed.
    #[serde(default)]
    pub unblock: Vec<Text>,
    /// With `custom`: exits with 0 if they are blocked and 3 if they are allowed. Any other code means unknown.
    #[serde(default)]
    pub status: Vec<Text>,
}

/// The program that manages a firewall.
#[derive(PartialEq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum RawFirewallManager {
    /// nftables, with a table for the session.
    Nftables,
    /// iptables and ip6tables, with a chain for the session.
    Iptables,
    /// firewalld, with a chain for the session, through `firewall-cmd --direct`.
    Firewalld,
    /// The commands `block`, `unblock` and `status`, each a program with its arguments. Texts can use `cluster.*` and
    /// `host.*`.
    Custom,
}

/// A cluster.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RawCluster {
    /// Its name. For Aurora, the name that its schedulers report.
    pub name: String,
    /// True if this is a practice cluster on your own machine.
    #[serde(default)]
    pub practice: bool,
    /// For Aurora: how to call its schedulers.
    #[serde(default)]
    pub api: ApiConfig,
    /// The place of `user:password` for ZooKeeper's digest scheme. Reading needs it only if nodes are not readable for
    /// everyone.
    pub zookeeper_auth: Option<PasswordSource>,
    /// Variables of the cluster.
    #[serde(default)]
    #[schemars(with = "BTreeMap<String, Scalar>")]
    pub vars: InventoryVars,
}

/// A service: its manager and unit, or its commands, each a program with its arguments. Texts can use `cluster.*` and
/// `host.*`.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RawService {
    /// The service manager. With it, `unit` is needed, and the commands are known.
    pub manager: Option<ServiceManager>,
    /// The manager's name for the service.
    pub unit: Option<Text>,
    /// The manager's program with its first arguments, if it is not the usual one.
    pub program: Option<Vec<Text>>,
    /// The directory of runtime units (systemd), jobs (Upstart) or services (runit), if it is not the usual one.
    pub dir: Option<Text>,
    /// Starts it.
    pub start: Option<Vec<Text>>,
    /// Stops it.
    pub stop: Option<Vec<Text>>,
    /// Exits with 0 if it runs and 3 if it does not. Any other code means unknown.
    pub status: Option<Vec<Text>>,
    /// Blocks its start, instead of the manager's own way.
    pub hold: Option<Vec<Text>>,
    /// Unblocks its start.
    pub release: Option<Vec<Text>>,
    /// True if `hold` leaves a running process alone, and prevents its restart. Starts can then stay blocked while
    /// Firstlight runs the service. `start` must not return before the process exists.
    #[serde(default)]
    pub hold_keeps_running: bool,
    /// Commands for flags that are not in a file (`flags_form: command`).
    pub flags: Option<FlagCommands>,
    /// A file with the process's id in its first line.
    pub pid_file: Option<Text>,
    /// A text in the process's command line, if there is no file with its id.
    pub matches: Option<Text>,
}

/// The schema of a variable's value.
pub(super) struct Scalar;

impl JsonSchema for Scalar {
    fn schema_name() -> Cow<'static, str> {
        "Scalar".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        schemars::json_schema!({
            "description": "A text, a number, or `true` or `false`.",
            "type": ["string", "number", "boolean"],
        })
    }
}

/// Reads a number that is too large as 0, so that `load` reports it with its place.
pub(super) fn at_once<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u8, D::Error> {
    Ok(u64::deserialize(deserializer)?.try_into().unwrap_or(0))
}

/// As [`at_once`].
pub(super) fn port<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<u16>, D::Error> {
    Ok(Option::<u64>::deserialize(deserializer)?.map(|port| port.try_into().unwrap_or(0)))
}
