//! A checked inventory, as journals store it. Files have the same form for the types with `JsonSchema`: users read
//! their doc comments.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{FirewallConfig, ServiceTemplates, raw};
use crate::{
    model::{GroupName, HostName, LOCAL, Runbook},
    text::Text,
};

/// The highest factor by which a practice cluster shortens a runbook's waits.
const PACE_MAX: u32 = 8;
/// Variables: scalars only (string, number, bool).
pub type InventoryVars = BTreeMap<String, Value>;

/// Variables that every cluster has, even if its inventory does not define them: its name, its firewall's manager, and
/// a machine outside of the firewall. The last two are `none` if there is none.
pub(crate) const BUILT_IN_CLUSTER_VARS: [&str; 3] = ["name", "firewall", "outside"];

/// The mark for a value that discovery could not see. An inventory with such a value cannot be used.
pub const UNSEEN: &str = "UNSEEN";

/// Everything that is known about a cluster before a session begins.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Inventory {
    /// The cluster's name, as its schedulers report it.
    pub cluster: String,
    /// True if this is a practice cluster on the engineer's own machine.
    #[serde(default)]
    pub practice: bool,
    /// How Firstlight calls the schedulers.
    #[serde(default, skip_serializing_if = "is_default")]
    pub api: ApiConfig,
    /// The place of `user:password` for ZooKeeper's digest scheme, if reading needs it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub zookeeper_auth: Option<PasswordSource>,
    /// How Firstlight uses ssh.
    #[serde(default, skip_serializing_if = "is_default")]
    pub ssh: SshConfig,
    /// Variables of the cluster.
    #[serde(default)]
    pub vars: InventoryVars,
    /// The commands that start, stop and check services.
    #[serde(default)]
    pub services: BTreeMap<String, ServiceTemplates>,
    /// The firewall of its hosts, if Firstlight may change it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub firewall: Option<FirewallConfig>,
    /// Groups of hosts.
    pub groups: BTreeMap<GroupName, HostGroup>,
    /// The file with the team's own steps, as the inventory names it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub team_steps: Option<String>,
    /// The absolute paths from `--backup`. They belong to one session, so an inventory's file has no key for them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub local_backups: Vec<String>,
}

/// How to call the schedulers. Write the place of a password here, never the password.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(deny_unknown_fields)]
pub struct ApiConfig {
    /// `http`, or `aurora_admin` if Kerberos is needed.
    #[serde(skip_serializing_if = "is_default")]
    pub via: ApiTransport,
    /// User of HTTP Basic. Without it, `~/.netrc` is used.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// The place of the user's password.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub password: Option<PasswordSource>,
    /// User of HTTP Basic at the Mesos masters. Without it, `~/.netrc` is used.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub master_user: Option<String>,
    /// The place of that user's password.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub master_password: Option<PasswordSource>,
    /// A PEM file with the client certificate for the Mesos masters, if they require one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub master_cert_file: Option<String>,
    /// A PEM file with its key, if that is not in the same file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub master_key_file: Option<String>,
    /// False if `~/.netrc` must not be used.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub netrc: Option<bool>,
    /// A PEM file with certificate authorities to trust instead of those of your machine. For the Mesos masters,
    /// both count.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ca_file: Option<String>,
    /// With `aurora_admin`: the program and its first arguments.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub command: Vec<String>,
    /// With `aurora_admin`: its `auth_mechanism`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub auth_mechanism: Option<String>,
}

/// The number of connections and commands that begin at the same time, if the inventory does not say.
const AT_ONCE_DEFAULT: u8 = 16;

/// How to use ssh. Keys, agents, jump hosts and known hosts come from your own ssh configuration.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(deny_unknown_fields)]
pub struct SshConfig {
    /// The configuration file for ssh, instead of your own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub config: Option<String>,
    /// The number of connections and commands that begin at the same time, over all hosts: 1 to 64. Without it, 16.
    #[serde(deserialize_with = "raw::at_once")]
    #[schemars(with = "u64")]
    pub at_once: u8,
    /// The Firstlight binary on the hosts during a session: `bring` copies the running one if it is static, a path is
    /// a static one on your machine, and `never` copies none. Without it, `bring`.
    #[serde(skip_serializing_if = "is_default")]
    #[schemars(with = "String")]
    pub helper: HelperSource,
    /// Ports on the hosts' loopback interfaces, which are reached through ssh. `127.0.0.1:2181` means any host that listens
    /// there, and `s1:8081` means `localhost:8081` on s1. Any other loopback address means your machine.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub loopback: Vec<String>,
}

impl Default for SshConfig {
    fn default() -> Self {
        Self {
            config: None,
            at_once: AT_ONCE_DEFAULT,
            helper: HelperSource::default(),
            loopback: Vec::new(),
        }
    }
}

/// The Firstlight binary for hosts that are reached over ssh. Without it, some data has to be copied to this machine.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub enum HelperSource {
    /// The running binary, if it is static.
    #[default]
    Bring,
    /// None. Everything uses the host's own shell.
    Never,
    /// The binary at this path on the engineer's machine.
    At(String),
}

impl From<String> for HelperSource {
    fn from(text: String) -> Self {
        match text.as_str() {
            "bring" => Self::Bring,
            "never" => Self::Never,
            _ => Self::At(text),
        }
    }
}

impl From<HelperSource> for String {
    fn from(helper: HelperSource) -> Self {
        match helper {
            HelperSource::Bring => "bring".to_owned(),
            HelperSource::Never => "never".to_owned(),
            HelperSource::At(path) => path,
        }
    }
}

/// The program that makes the calls.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ApiTransport {
    /// HTTP.
    #[default]
    Http,
    /// Aurora's own command for calls that only administrators may make, and HTTP for the others.
    AuroraAdmin,
}

/// The place of a password.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum PasswordSource {
    /// In this environment variable.
    Env(String),
    /// In the first line of this file, which only its owner can read.
    File(String),
}

impl ApiConfig {
    /// A running process does not see a changed variable.
    pub fn how_to_correct_login(&self) -> String {
        match &self.password {
            Some(PasswordSource::Env(name)) => format!("leave (q), set {name}, and resume"),
            Some(PasswordSource::File(path)) => format!("each check reads {path} again"),
            None => "each check reads it again".to_owned(),
        }
    }
}

/// A group of hosts.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields)]
pub struct HostGroup {
    /// Variables of every host in the group. They can use `{{ host.name }}` and other variables. A host has the variables
    /// of all its groups. If two of them disagree, give the host its own value.
    #[serde(default)]
    #[schemars(with = "BTreeMap<String, raw::Scalar>")]
    pub vars: InventoryVars,
    /// The hosts, in the order in which they are shown.
    #[schemars(with = "Vec<InventoryHost>")]
    pub hosts: super::HostList,
}

/// A host.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields)]
pub struct InventoryHost {
    /// Its name. Other groups can list the host by this name alone.
    pub name: HostName,
    /// How it is reached.
    pub reach: Reach,
    /// Variables of this host.
    #[serde(default)]
    #[schemars(with = "BTreeMap<String, raw::Scalar>")]
    pub vars: InventoryVars,
}

/// How a host is reached.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Reach {
    /// It is this machine.
    Local,
    /// Through the system's OpenSSH.
    Ssh(SshReach),
}

/// The ssh destination of a host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields)]
pub struct SshReach {
    /// The destination for ssh: `host`, `user@host`, or a name in your ssh configuration.
    pub to: String,
    /// The port, if it is neither 22 nor in the ssh configuration.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "raw::port"
    )]
    #[schemars(with = "Option<u64>")]
    pub port: Option<u16>,
    /// Runs everything as this user, with `sudo -n -u USER`. Without it, as the login user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sudo: Option<String>,
    /// True if another host of this inventory is intentionally the same machine.
    #[serde(default, skip_serializing_if = "is_default")]
    pub same_machine: bool,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// Returns a value as a text.
pub fn scalar_text(value: &Value) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned)
}

impl Inventory {
    /// Under runit and Upstart, a block only prevents automatic starts.
    pub fn blocks_every_start(&self, service: &str) -> bool {
        let templates = self.services.get(service);
        templates.is_some_and(|templates| templates.has_systemd() || templates.uses_own_hold())
    }

    /// The value of `service.NAME.runs_held`.
    pub fn runs_held(&self, service: &str) -> Option<Value> {
        let runs = self.services.get(service)?.runs_held();
        Some(if runs { "yes" } else { "no" }.into())
    }

    /// Returns every host once, although it can be in several groups.
    pub fn all_hosts(&self) -> impl Iterator<Item = &InventoryHost> {
        let mut seen = BTreeSet::new();
        let hosts = self.groups.values().flat_map(|group| group.hosts.iter());
        hosts.filter(move |host| seen.insert(&host.name))
    }

    /// True if a host is in several groups.
    pub fn has_shared_hosts(&self) -> bool {
        self.groups.len() > 1
            && self.all_hosts().count() < self.groups.values().map(|group| group.hosts.len()).sum()
    }

    pub fn groups_of<'a>(&'a self, name: &'a HostName) -> impl Iterator<Item = &'a GroupName> {
        (self.groups.iter())
            .filter(move |(_, group)| group.hosts.named(name).is_some())
            .map(|(group, _)| group)
    }

    /// Returns the host with this name, with its first group.
    pub fn host(&self, name: &HostName) -> Option<(&GroupName, &HostGroup, &InventoryHost)> {
        self.groups
            .iter()
            .find_map(|(group_name, group)| Some((group_name, group, group.hosts.named(name)?)))
    }

    /// Returns the hosts of a group, in order. Empty if there is no such group.
    pub fn hosts_of(&self, group: &GroupName) -> Vec<HostName> {
        self.groups
            .get(group)
            .map_or_default(|group| group.hosts.iter().map(|host| host.name.clone()).collect())
    }

    /// Returns a host's variable: its own, or else its group's, or else the cluster's. `name` always exists.
    pub fn host_var(&self, host: &HostName, var: &str) -> Option<Value> {
        if var == "name" {
            return Some(host.as_str().into());
        }
        if host.as_str() == LOCAL {
            return self.vars.get(var).cloned();
        }
        let (_, group, entry) = self.host(host)?;
        entry
            .vars
            .get(var)
            .or_else(|| group.vars.get(var))
            .or_else(|| self.vars.get(var))
            .cloned()
    }

    /// As [`Self::host_var`], but as text.
    pub fn host_text(&self, host: &HostName, var: &str) -> Option<String> {
        self.host_var(host, var).as_ref().map(scalar_text)
    }

    /// Returns a variable of all hosts of a group, separated by commas, or `None` if one host does not have it.
    pub fn joined_host_var(&self, group: &str, var: &str) -> Option<Value> {
        let hosts = self.hosts_of(&group.into());
        let values: Vec<String> = hosts
            .iter()
            .map(|host| self.host_text(host, var))
            .collect::<Option<_>>()?;
        (!values.is_empty()).then(|| values.join(",").into())
    }

    /// Returns how many times faster than written a runbook's waits are: 1 on a real cluster. A practice cluster
    /// shortens its own waits by its `speed`. People and processes do not become faster, so the runbook's waits are
    /// shortened less.
    pub fn speedup(&self) -> u32 {
        let speed = self
            .vars
            .get("speed")
            .filter(|_| self.practice)
            .and_then(Value::as_f64)
            .unwrap_or(1.0);
        (speed as u32).clamp(1, PACE_MAX)
    }

    /// Returns the directory of a practice cluster, as its supervisor knows it. Its inventory can be in another place.
    pub fn practice_directory(&self) -> Option<&str> {
        let mut commands = self
            .services
            .values()
            .map(|service| &service.start)
            .filter(|_| self.practice);
        commands
            .find_map(|words| {
                words
                    .iter()
                    .skip_while(|word| word.as_str() != "--dir")
                    .nth(1)
            })
            .map(Text::as_str)
    }

    /// Returns a variable of the cluster. The variables in [`BUILT_IN_CLUSTER_VARS`] always exist.
    pub fn cluster_var(&self, var: &str) -> Option<Value> {
        let firewall = self.firewall.as_ref();
        let built_in = match var {
            "name" => self.cluster.as_str(),
            "firewall" => firewall.map_or("none", FirewallConfig::manager_name),
            "outside" => firewall
                .and_then(|firewall| firewall.outside.as_deref())
                .unwrap_or("none"),
            _ => return self.vars.get(var).cloned(),
        };
        Some(built_in.into())
    }
}

impl Runbook {
    /// Returns a host's variable for this runbook. An optional variable is empty on a host that does not have it.
    pub fn host_var(&self, inventory: &Inventory, host: &HostName, var: &str) -> Option<Value> {
        inventory.host_var(host, var).or_else(|| {
            let mut groups = self.needs.groups.values();
            groups
                .any(|needs| needs.optional.iter().any(|name| name == var))
                .then(|| "".into())
        })
    }

    pub fn is_data_directory(&self, var: &str) -> bool {
        let mut kinds = self.all_steps().flat_map(crate::model::Step::kinds);
        kinds.any(|kind| kind.data_directory_var() == Some(var))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_in_the_environment_needs_a_new_process() {
        let api = ApiConfig {
            password: Some(PasswordSource::Env("PASS".into())),
            ..ApiConfig::default()
        };
        assert!(api.how_to_correct_login().contains("set PASS, and resume"));
    }
}
