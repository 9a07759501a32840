//! Reads, checks and writes inventory files.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value, json};

use super::{
    ApiConfig, ApiTransport, FirewallConfig, FirewallManager, FirewallTemplates, HelperSource,
    HostGroup, Inventory, ManagedService, Reach, ServiceManager, ServiceTemplates, SshConfig,
    SshReach, UNSEEN,
    members::as_template,
    model::{BUILT_IN_CLUSTER_VARS, InventoryVars},
    raw::{RawFirewall, RawFirewallManager, RawInventory, RawService},
};
use crate::{
    checker::{Checker, is_made_of},
    load::{Document, merge_problems, read_document},
    model::{GroupName, LOCAL},
    problem::{DocPath, Problems},
    raw,
    schema::inventory_schema,
    template,
    text::Text,
};
use text::units::yes_no;

/// The largest number of hosts that Firstlight contacts at the same time. Each needs an ssh process.
const AT_ONCE_MAX: u8 = 64;
/// The advice for a value that discovery could not see.
const UNSEEN_ADVICE: &str = "write its value in place of UNSEEN";

/// Reads and checks an inventory. `name` is the beginning of every problem.
///
/// # Errors
/// Everything that is wrong with it.
pub fn load_inventory(name: &str, bytes: &[u8]) -> Result<Inventory, Problems> {
    match load_with_problems(name, bytes)? {
        (Some(inventory), problems) if problems.0.is_empty() => Ok(inventory),
        (_, problems) => Err(problems),
    }
}

/// As [`load_inventory`], but ignores values that are still marked as unseen. Discovery uses it to find them.
///
/// # Errors
/// Everything else that is wrong with it.
pub fn load_unfinished(name: &str, bytes: &[u8]) -> Result<Inventory, Problems> {
    let (inventory, mut problems) = load_with_problems(name, bytes)?;
    problems
        .0
        .retain(|problem| !problem.message.ends_with(UNSEEN_ADVICE));
    let Some(mut inventory) = inventory.filter(|_| problems.0.is_empty()) else {
        return Err(problems);
    };
    let is_filled_in = |_: &String, value: &mut Value| !value.as_str().is_some_and(has_unseen);
    inventory.vars.retain(is_filled_in);
    for group in inventory.groups.values_mut() {
        group.vars.retain(is_filled_in);
        group
            .hosts
            .iter_mut()
            .for_each(|host| host.vars.retain(is_filled_in));
    }
    inventory.services.retain(|_, service| {
        let managed = service.managed.as_ref();
        let commands = [&service.start, &service.stop, &service.status];
        managed.is_none_or(|managed| managed.unit.as_str() != UNSEEN)
            && !commands
                .iter()
                .all(|command| command.contains(&UNSEEN.into()))
    });
    Ok(inventory)
}

fn has_unseen(text: &str) -> bool {
    text.split(|char: char| !char.is_alphanumeric() && char != '_')
        .any(|word| word == UNSEEN)
}

fn is_placeholder(text: &str) -> bool {
    let is_usual = |word: &&str| text.trim().eq_ignore_ascii_case(word);
    has_unseen(text)
        || ["TODO", "TBD", "FIXME", "CHANGEME", "XXX", "..."]
            .iter()
            .any(is_usual)
}

fn load_with_problems(name: &str, bytes: &[u8]) -> Result<(Option<Inventory>, Problems), Problems> {
    let what = "an inventory";
    let Document {
        node,
        mut value,
        shape,
    } = read_document(name, bytes, what, inventory_schema())?;
    let mut checker = Checker::new(name, &node);
    checker.insert_named_hosts(&mut value);
    let raw = checker.parse(&value, what, &shape);
    checker.values = value;
    let inventory = raw.map(|raw| checker.check_inventory(raw));
    Ok((inventory, merge_problems(shape, checker.problems)))
}

/// Writes an inventory as a file that [`load_inventory`] reads.
pub fn inventory_yaml(inventory: &Inventory) -> String {
    let mut cluster = json!({
        "name": inventory.cluster, "practice": inventory.practice, "api": inventory.api, "vars": inventory.vars,
    });
    if let (Some(auth), Some(cluster)) = (&inventory.zookeeper_auth, cluster.as_object_mut()) {
        cluster.insert("zookeeper_auth".to_owned(), json!(auth));
    }
    let services: Map<_, _> = inventory
        .services
        .iter()
        .map(|(name, service)| (name.clone(), service.to_value()))
        .collect();
    let mut value = json!({ "format": raw::FORMAT, "cluster": cluster, "services": services, "groups": inventory.groups });
    if let Some(map) = value.as_object_mut() {
        if let Some(firewall) = &inventory.firewall {
            map.insert("firewall".to_owned(), firewall.to_value());
        }
        if let Some(file) = &inventory.team_steps {
            map.insert("team_steps".to_owned(), json!(file));
        }
        if inventory.ssh != SshConfig::default() {
            map.insert("ssh".to_owned(), json!(inventory.ssh));
        }
    }
    raw::to_yaml(&value)
}

impl Checker<'_> {
    fn check_inventory(&mut self, raw: RawInventory) -> Inventory {
        let (root, cluster, mut groups) = (DocPath::root(), raw.cluster, raw.groups);
        for (path, address) in root.key("ssh").list("loopback", &raw.ssh.loopback) {
            if text::units::host::parse(address).is_none() {
                self.error(&path, format!("`{address}` is not `address:port`"));
            }
        }
        let path = root.key("cluster");
        self.require_non_empty(&cluster.name, &path.key("name"));
        self.check_vars(&cluster.vars, &path);
        for (name, _) in cluster
            .vars
            .iter()
            .filter(|(_, value)| as_template(value).is_some())
        {
            self.error_with_advice(
                &path.key("vars").key(name),
                "a variable of the cluster cannot contain placeholders",
                "write the value, or move the variable to a group",
            );
        }
        for name in BUILT_IN_CLUSTER_VARS {
            if name != "name" && cluster.vars.contains_key(name) {
                self.error(
                    &path.key("vars").key(name),
                    format!("`{name}` always exists and cannot be a variable of the cluster"),
                );
            }
        }
        self.check_api(&cluster.api, &path.key("api"));
        self.check_ssh(&raw.ssh, &root.key("ssh"));
        self.check_groups(&mut groups);
        let services = raw.services.into_iter().map(|(name, service)| {
            let service = self.check_service(service, &root.key("services").key(&name));
            (name, service)
        });
        let mut inventory = Inventory {
            cluster: cluster.name,
            local_backups: Vec::new(),
            team_steps: raw.team_steps,
            practice: cluster.practice,
            api: cluster.api,
            zookeeper_auth: cluster.zookeeper_auth,
            ssh: raw.ssh,
            vars: cluster.vars,
            services: services.collect(),
            firewall: raw.firewall.map(|raw| self.check_firewall(raw, &groups)),
            groups,
        };
        self.resolve_host_vars(&mut inventory);
        self.check_command_placeholders(&inventory);
        super::members::split_runit_units(&mut inventory);
        inventory
    }

    /// Checks the `vars` of the cluster, group or host at `path`.
    fn check_vars(&mut self, vars: &InventoryVars, path: &DocPath) {
        for (name, value) in vars {
            let path = path.key("vars").key(name);
            self.check_var_name(name, &path);
            if value.as_str().is_some_and(has_unseen) {
                self.error(
                    &path,
                    format!(
                        "`{name}` could not be seen when the cluster was discovered: {UNSEEN_ADVICE}"
                    ),
                );
            }
        }
    }

    fn check_api(&mut self, api: &ApiConfig, path: &DocPath) {
        for (key, text) in [
            ("user", &api.user),
            ("master_user", &api.master_user),
            ("auth_mechanism", &api.auth_mechanism),
            ("ca_file", &api.ca_file),
        ] {
            if let Some(text) = text {
                self.require_non_empty(text, &path.key(key));
            }
        }
        for (user_key, user, password_key, password) in [
            ("user", &api.user, "password", &api.password),
            (
                "master_user",
                &api.master_user,
                "master_password",
                &api.master_password,
            ),
        ] {
            match (user, password) {
                (Some(_), None) => self.error(
                    &path.key(user_key),
                    format!("a user needs a password: `{password_key}: {{ env: NAME }}` or `{password_key}: {{ file: PATH }}`"),
                ),
                (None, Some(_)) => self.error(&path.key(password_key), format!("`{user_key}` is missing")),
                _ => {}
            }
            if user.as_ref().is_some_and(|user| user.contains(':')) {
                self.error(
                    &path.key(user_key),
                    "a user name for HTTP Basic cannot contain a colon",
                );
            }
        }
        for (key, file) in [
            ("ca_file", &api.ca_file),
            ("master_cert_file", &api.master_cert_file),
            ("master_key_file", &api.master_key_file),
        ] {
            self.require_absolute(file.as_deref(), &path.key(key));
        }
        if api.master_key_file.is_some() && api.master_cert_file.is_none() {
            self.error(
                &path.key("master_key_file"),
                "`master_cert_file` is missing",
            );
        }
        if api.via == ApiTransport::Http && !api.command.is_empty() {
            self.error(
                &path.key("command"),
                "it has no effect without `via: aurora_admin`",
            );
        }
    }

    fn require_absolute(&mut self, file: Option<&str>, path: &DocPath) {
        if file.is_some_and(|file| !file.starts_with('/')) {
            self.error(path, "the path must begin with /");
        }
    }

    fn check_ssh(&mut self, ssh: &SshConfig, path: &DocPath) {
        self.require_absolute(ssh.config.as_deref(), &path.key("config"));
        if !(1..=AT_ONCE_MAX).contains(&ssh.at_once) {
            self.error(
                &path.key("at_once"),
                format!("it must be between 1 and {AT_ONCE_MAX}"),
            );
        }
        if matches!(&ssh.helper, HelperSource::At(file) if !file.starts_with('/')) {
            self.error(
                &path.key("helper"),
                "it must be `bring`, `never`, or a path that begins with /",
            );
        }
    }

    fn check_groups(&mut self, groups: &mut BTreeMap<GroupName, HostGroup>) {
        let (mut names, mut destinations) = (BTreeMap::new(), BTreeMap::new());
        for (group_name, group) in groups {
            let path = DocPath::root().key("groups").key(&group_name.0);
            self.check_var_name(&group_name.0, &path);
            self.check_vars(&group.vars, &path);
            if group.hosts.is_empty() {
                self.error(&path.key("hosts"), "a group has at least one host");
            }
            for (path, host) in path.list("hosts", group.hosts.iter_mut()) {
                self.check_vars(&host.vars, &path);
                let (name, name_path) = (host.name.as_str(), path.key("name"));
                if !is_made_of(name, ".-_:") || name.starts_with(['.', '-', '_', ':']) {
                    self.error(&name_path, format!("`{name}` is not the name of a host"));
                } else if name == LOCAL {
                    self.error(
                        &name_path,
                        format!("`{LOCAL}` is your own machine: give the host another name"),
                    );
                }
                match names.insert(name, (group_name, host.clone())) {
                    Some((first, _)) if first == group_name => self.error(
                        &name_path,
                        format!("host `{name}` is already in group `{first}`"),
                    ),
                    Some((first, other)) if other != *host => self.error_with_advice(
                        &name_path,
                        format!("group `{first}` describes host `{name}` differently"),
                        &format!("describe it once, and write only `- {name}` in its other groups"),
                    ),
                    _ => {}
                }
                let Reach::Ssh(reach) = &mut host.reach else {
                    continue;
                };
                let path = path.key("reach").key("ssh");
                self.check_ssh_reach(reach, &path);
                // With two names for one destination, Firstlight would do everything there twice.
                let (first, intended) = *destinations
                    .entry((normalize_destination(&reach.to), reach.port))
                    .or_insert((name, reach.same_machine));
                if first != name && !(intended && reach.same_machine) {
                    let message = format!(
                        "`{name}` is the same host as `{first}`: if that is intended, add `same_machine: true` below `reach: ssh:` of both hosts"
                    );
                    self.error(&path.key("to"), message);
                }
            }
        }
    }

    fn check_ssh_reach(&mut self, reach: &mut SshReach, path: &DocPath) {
        let to = &reach.to;
        if !is_plain_word(to) {
            self.error(
                &path.key("to"),
                format!("{to:?} is not a destination of ssh: `host` or `user@host`"),
            );
        }
        if let Some(user) = &reach.sudo {
            if yes_no::parse(user).is_some() {
                self.error(
                    &path.key("sudo"),
                    format!("`{user}` is not a user: write `root`, or leave it out"),
                );
            }
            // The user's name becomes a word of a shell command.
            if !is_plain_word(user) || !is_made_of(user, "._-") {
                self.error(
                    &path.key("sudo"),
                    format!("{user:?} is not the name of a user"),
                );
            }
        }
        if reach.port.take_if(|port| *port == 0).is_some() {
            self.error(&path.key("port"), "the port must be between 1 and 65535");
        }
    }

    fn require_program(&mut self, command: &[Text], path: &DocPath) {
        if command
            .first()
            .is_none_or(|program| program.0.trim().is_empty())
        {
            self.error(
                path,
                "there is nothing to run: the first entry must be the program",
            );
        }
    }

    /// Reports those of these keys that the map at `path` has.
    fn reject_keys(&mut self, keys: &[&str], path: &DocPath, when: &str) {
        for key in keys {
            if self.has_key(path, key) {
                self.error(&path.key(key), format!("it has no effect {when}"));
            }
        }
    }

    fn check_service(&mut self, raw: RawService, path: &DocPath) -> ServiceTemplates {
        const OWN_COMMANDS: [&str; 3] = ["start", "stop", "status"];
        for (key, other) in [("hold", "release"), ("release", "hold")] {
            if self.has_key(path, key) && !self.has_key(path, other) {
                self.error(
                    &path.key(key),
                    format!("`{other}` is missing: these two keys belong together"),
                );
            }
        }
        for (key, command) in [
            ("start", &raw.start),
            ("stop", &raw.stop),
            ("status", &raw.status),
            ("hold", &raw.hold),
            ("release", &raw.release),
            ("program", &raw.program),
        ] {
            if let Some(command) = command {
                self.require_program(command, &path.key(key));
                if command.iter().any(|word| has_unseen(word.as_str())) {
                    self.error(
                        &path.key(key),
                        format!("this command could not be seen: {UNSEEN_ADVICE}"),
                    );
                }
            }
        }
        let dir = raw.dir.clone();
        let mut service = if let Some(manager) = raw.manager {
            self.reject_keys(
                &OWN_COMMANDS,
                path,
                "with `manager`, whose commands are known",
            );
            if matches!(manager, ServiceManager::Sysv | ServiceManager::Supervisor) {
                self.reject_keys(&["dir"], path, "with this manager");
            }
            if raw.unit.is_none() {
                self.error(
                    &path.key("manager"),
                    "`unit` is missing: write the manager's name for the service",
                );
            }
            let Text(unit) = raw.unit.unwrap_or_default();
            if unit == UNSEEN {
                self.error(
                    &path.key("unit"),
                    format!("the manager's name for it could not be seen: {UNSEEN_ADVICE}"),
                );
            }
            if unit.starts_with('-') || unit.trim().is_empty() {
                self.error(
                    &path.key("unit"),
                    format!("`{unit}` is not the name of a service"),
                );
            }
            let managed = ManagedService {
                manager,
                unit: manager.unit_name(&unit).into(),
                program: raw.program.unwrap_or_default(),
                dir: raw.dir,
            };
            managed.templates()
        } else {
            let mut missing = OWN_COMMANDS.to_vec();
            missing.retain(|key| !self.has_key(path, key));
            if !missing.is_empty() {
                self.error(
                    path,
                    format!(
                        "missing: `{}`; or name its `manager` and `unit`",
                        missing.join("`, `")
                    ),
                );
            }
            self.reject_keys(&["unit", "program", "dir"], path, "without `manager`");
            ServiceTemplates {
                start: raw.start.unwrap_or_default(),
                stop: raw.stop.unwrap_or_default(),
                status: raw.status.unwrap_or_default(),
                ..ServiceTemplates::default()
            }
        };
        if let (Some(hold), Some(release)) = (raw.hold, raw.release) {
            (service.hold, service.release) = (hold, release);
        }
        if raw.hold_keeps_running && !service.uses_own_hold() {
            self.error_with_advice(
                &path.key("hold_keeps_running"),
                "this describes your own `hold`, but none is used",
                "add `hold` and `release`. With systemd, Upstart or runit, remove this key",
            );
        }
        for (key, text) in [
            ("matches", &raw.matches),
            ("pid_file", &raw.pid_file),
            ("dir", &dir),
        ] {
            if let Some(text) = text.as_ref().filter(|text| is_placeholder(text.as_str())) {
                self.error(
                    &path.key(key),
                    format!(
                        "no process would ever be found with this placeholder: {}",
                        UNSEEN_ADVICE.replace(UNSEEN, text.as_str())
                    ),
                );
            }
        }
        ServiceTemplates {
            hold_keeps_running: raw.hold_keeps_running,
            flags: raw.flags,
            pid_file: raw.pid_file,
            matches: raw.matches,
            ..service
        }
    }

    fn check_firewall(
        &mut self,
        raw: RawFirewall,
        groups: &BTreeMap<GroupName, HostGroup>,
    ) -> FirewallConfig {
        let path = DocPath::root().key("firewall");
        let is_custom = raw.manager == RawFirewallManager::Custom;
        for (path, allowed) in path.list("allow", &raw.allow) {
            self.require_non_empty(allowed, &path);
        }
        match raw.outside.as_deref() {
            Some(LOCAL) if !is_custom => {
                let message =
                    "your own machine is always allowed, so it cannot show that the port is closed";
                self.error_with_advice(&path.key("outside"), message, "name another host or group");
            }
            Some(LOCAL) | None => {}
            Some(outside) => {
                let hosts = groups
                    .values()
                    .flat_map(|group| group.hosts.iter())
                    .map(|host| host.name.as_str());
                let known: Vec<&str> = groups.keys().map(GroupName::as_str).chain(hosts).collect();
                self.require_known(
                    outside,
                    &known,
                    &path.key("outside"),
                    format!("there is no group and no host `{outside}`"),
                );
            }
        }
        let templates = FirewallTemplates {
            block: raw.block,
            unblock: raw.unblock,
            status: raw.status,
        };
        for (key, command) in templates.commands() {
            if is_custom {
                self.require_program(command, &path.key(key));
            } else if !command.is_empty() {
                self.reject_keys(&[key], &path, "without `manager: custom`");
            }
        }
        let manager = match raw.manager {
            RawFirewallManager::Nftables => FirewallManager::Nftables,
            RawFirewallManager::Iptables => FirewallManager::Iptables,
            RawFirewallManager::Firewalld => FirewallManager::Firewalld,
            RawFirewallManager::Custom => FirewallManager::Custom(templates),
        };
        FirewallConfig {
            manager,
            allow: raw.allow,
            outside: raw.outside,
        }
    }

    /// Reports names in the commands of services and the firewall that are not defined.
    fn check_command_placeholders(&mut self, inventory: &Inventory) {
        let mut commands = Vec::new();
        for (name, service) in &inventory.services {
            let path = DocPath::root().key("services").key(name);
            self.check_var_name(name, &path);
            commands.push(("a service", service.texts(&path)));
        }
        if let Some(FirewallConfig {
            manager: FirewallManager::Custom(templates),
            ..
        }) = &inventory.firewall
        {
            let path = DocPath::root().key("firewall");
            commands.extend(
                templates
                    .commands()
                    .map(|(key, list)| ("the firewall", path.list(key, list))),
            );
        }
        let mut all_vars = vec![&inventory.vars];
        for group in inventory.groups.values() {
            all_vars.push(&group.vars);
            all_vars.extend(group.hosts.iter().map(|host| &host.vars));
        }
        let cluster = sorted_names(&[&inventory.vars], &BUILT_IN_CLUSTER_VARS);
        let host = sorted_names(&all_vars, &["name"]);
        for (owner, texts) in commands {
            for (path, text) in texts {
                let names = template::names(&text.0)
                    .inspect_err(|error| self.error(&path, error.to_string()));
                for name in names.into_iter().flatten() {
                    let undefined = format!("`{name}` is not defined for any host");
                    match *name.parts() {
                        ["cluster", var] => self.require_known(var, &cluster, &path, undefined),
                        ["host", var] => self.require_known(var, &host, &path, undefined),
                        _ => self.error(&path, format!("`{name}` is not defined here: {owner} may use `cluster.X` and `host.X`")),
                    }
                }
            }
        }
    }
}

fn sorted_names<'a>(vars: &[&'a InventoryVars], others: &[&'a str]) -> Vec<&'a str> {
    let mut names: BTreeSet<&str> = vars
        .iter()
        .flat_map(|vars| vars.keys())
        .map(String::as_str)
        .collect();
    names.extend(others);
    names.into_iter().collect()
}

/// True if ssh, sudo and a shell all read it as a plain word. With a dash first, it would be an option.
fn is_plain_word(text: &str) -> bool {
    text.starts_with(|first: char| first.is_ascii_alphanumeric() || "_[".contains(first))
        && is_made_of(text, "@._-:%+[]/")
}

/// Writes a destination in one form: capitals and a final dot do not matter in a host's name. Capitals in a user's
/// name do.
fn normalize_destination(destination: &str) -> String {
    let (user, host) = destination.split_at(destination.rfind('@').unwrap_or(0));
    user.to_owned() + &host.trim_end_matches('.').to_ascii_lowercase()
}
