//! `discover --ansible`: writes an inventory from the hosts that Ansible lists. It contacts no host.

mod listing;

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use anyhow::{Context as _, Result};

use super::{
    DiscoverArgs, draft::InventoryDraft, is_made_of, is_safe_host_name, write::write,
    yaml::YamlWriter,
};
use driver::{
    exit::{Exit, bad_input},
    input_file,
    locate::ConfigEnv,
    page::TextPage,
};
use listing::{Listing, Omission, value_of};
use runbook::inventory::{
    Reach, SshConfig, SshReach, load_inventory, model::InventoryVars, scalar_text,
};
use text::units::yes_no;

/// The largest listing. Plugins for clouds print a few kilobytes for each host.
const BYTES_MAX: usize = 64 * 1024 * 1024;
const ADVICE: &str = "Write it with `ansible-inventory -i INVENTORY --list > hosts.json`";
/// Settings that belong into the configuration of ssh.
const SSH_SETTINGS: [&str; 7] = [
    "ansible_ssh_private_key_file",
    "ansible_private_key_file",
    "ansible_ssh_common_args",
    "ansible_ssh_extra_args",
    "ansible_ssh_args",
    "ansible_password",
    "ansible_ssh_pass",
];

pub fn discover(args: &DiscoverArgs, file: &Path) -> Result<Exit> {
    if !is_safe_host_name(&args.cluster) {
        return Err(bad_input(
            "a cluster's name has letters, digits, `.`, `-` and `_`. Name a file with `--out FILE`",
        ));
    }
    let name = file.display();
    let bytes =
        input_file::read_or_stdin(file, BYTES_MAX).with_context(|| format!("reading {name}"))?;
    let json = text::from_bytes(&bytes).map_err(|why| bad_input(format!("{name}: {why}")))?;
    let listing = Listing::parse(json.as_bytes()).map_err(|error| {
        bad_input(format!(
            "{name} is not the JSON of Ansible's hosts: {error}. {ADVICE}"
        ))
    })?;
    if let Some(group) = listing.too_deep() {
        return Err(bad_input(format!(
            "in {name}, the group `{group}` is nested more than {} levels deep, or in a circle. Remove it from the `children` of its parent",
            listing::DEPTH_MAX
        )));
    }
    let mut import = Import {
        args,
        yaml: YamlWriter::default(),
        findings: BTreeMap::new(),
        omitted: BTreeMap::new(),
    };
    import.write_cluster()?;
    import.write_groups(chosen_groups(&listing, &args.group)?, &listing.host_vars())?;
    load_inventory("the new inventory", import.yaml.text.as_bytes()).map_err(|problems| {
        bad_input(format!("{problems}\nNothing was written. Correct this in {name}, or take fewer hosts with `--group NAME`"))
    })?;
    let (note, findings) = (import.variables_note(), import.finding_lines());
    let draft = InventoryDraft {
        yaml: import.yaml.text,
        values: import.yaml.values,
        findings,
        missing: Vec::new(),
    };
    let exit = write(
        args,
        ConfigEnv::read().inventory_path(&args.cluster).as_ref(),
        false,
        &draft,
    )?;
    tell!("\n{}", note.text().trim_end());
    Ok(exit)
}

/// Returns the groups with their hosts. Small ones come first, because a host is described in its first group.
fn chosen_groups<'a>(
    listing: &'a Listing,
    wanted: &[String],
) -> Result<Vec<(&'a str, Vec<&'a str>)>> {
    let members = listing.members();
    if members.is_empty() {
        return Err(bad_input(format!("Ansible lists no host. {ADVICE}")));
    }
    if let Some(unknown) = wanted
        .iter()
        .find(|name| !members.contains_key(name.as_str()))
    {
        let known = runbook::problem::one_of(members.into_keys());
        return Err(bad_input(format!(
            "Ansible lists no host in a group `{unknown}`. Choose {known}"
        )));
    }
    let mut groups = Vec::from_iter(members);
    groups.retain(|(name, _)| wanted.is_empty() || wanted.iter().any(|wanted| wanted == name));
    groups.sort_by_key(|(name, hosts)| (hosts.len(), *name == "all"));
    Ok(groups)
}

struct Import<'a> {
    args: &'a DiscoverArgs,
    yaml: YamlWriter,
    /// The points to check, each with its hosts or groups.
    findings: BTreeMap<String, Vec<&'a str>>,
    /// The variables that were left out.
    omitted: BTreeMap<Omission, BTreeSet<String>>,
}

impl<'a> Import<'a> {
    fn write_cluster(&mut self) -> Result<()> {
        self.yaml.line("# Written by `firstlight discover --ansible`. `firstlight manual setup services` shows how to add services.");
        self.yaml.line("format: 1\ncluster:");
        self.yaml.value(2, "name", &self.args.cluster, "");
        self.yaml.line("  vars:");
        self.yaml
            .value(4, "session_dir", "/var/tmp", "for the lock of a session");
        let config = self
            .args
            .ssh_config
            .as_ref()
            .map(std::path::absolute)
            .transpose()?;
        self.yaml.ssh(&SshConfig {
            config: config.map(|path| path.display().to_string()),
            ..SshConfig::default()
        });
        Ok(())
    }

    fn write_groups(
        &mut self,
        groups: Vec<(&'a str, Vec<&'a str>)>,
        vars: &BTreeMap<&'a str, InventoryVars>,
    ) -> Result<()> {
        let chosen: BTreeSet<&str> = groups
            .iter()
            .flat_map(|(_, hosts)| hosts)
            .copied()
            .collect();
        let mut reachable = BTreeMap::new();
        for (host, vars) in vars.iter().filter(|(host, _)| chosen.contains(*host)) {
            match self.reach(host, vars) {
                Ok(reach) => drop(reachable.insert(*host, (reach, vars))),
                Err(why) => {
                    self.yaml.line(
                        &text::clean::line(format!("# LEFT OUT: {host}, because {why}"))
                            .to_string(),
                    );
                    self.note(host, &format!("LEFT OUT, because {why}. Correct the JSON, or add it to the inventory by hand"));
                }
            }
        }
        if reachable.is_empty() {
            return Err(bad_input(format!(
                "no host can be used:\n{}",
                self.finding_lines().join("\n")
            )));
        }
        self.mark_aliases(
            reachable
                .iter_mut()
                .map(|(host, (reach, _))| (*host, reach)),
        );
        self.yaml.line("groups:");
        let mut described = BTreeSet::new();
        for (group, hosts) in groups {
            let hosts: Vec<_> = hosts
                .iter()
                .filter_map(|host| reachable.get_key_value(host))
                .collect();
            if hosts.is_empty() {
                continue;
            }
            let name = group.replace(
                |char: char| !char.is_ascii_alphanumeric() && char != '-',
                "_",
            );
            if name != group {
                self.note(
                    group,
                    &format!("this group is called {name} in the inventory"),
                );
            }
            self.yaml.line(&format!("  {name}:\n    hosts:"));
            for (host, (reach, vars)) in hosts {
                if described.insert(*host) {
                    self.write_host(host, reach, vars);
                } else {
                    self.yaml.item(6, host);
                }
            }
        }
        Ok(())
    }

    fn write_host(&mut self, host: &str, reach: &Reach, vars: &InventoryVars) {
        self.yaml.value(6, "- name", host, "");
        self.yaml.block(8, "reach", reach, "");
        let mut copied = InventoryVars::new();
        for name in vars
            .keys()
            .filter(|name| !name.starts_with("ansible_") && !name.starts_with("inventory_hostname"))
        {
            let is_valid = name != "name" && is_made_of(name, "-_");
            match if is_valid {
                value_of(name, vars)
            } else {
                Err(Omission::Name)
            } {
                Ok(value) => drop(copied.insert(name.clone(), value)),
                Err(why) => drop(self.omitted.entry(why).or_default().insert(name.clone())),
            }
        }
        if !copied.is_empty() {
            self.yaml.block(8, "vars", copied, "");
        }
    }

    /// Returns how Ansible reaches a host, or the reason why Firstlight cannot do the same.
    fn reach(&mut self, host: &'a str, vars: &InventoryVars) -> Result<Reach, String> {
        if !is_safe_host_name(host) || host == runbook::model::LOCAL {
            return Err("a host cannot have this name".to_owned());
        }
        let setting = |key: &str| {
            let names = [format!("ansible_ssh_{key}"), format!("ansible_{key}")];
            let name = names.into_iter().find(|name| vars.contains_key(name));
            let value = name.map(|name| {
                value_of(&name, vars).map_err(|_| format!("only Ansible can work out its `{name}`"))
            });
            value
                .transpose()
                .map(|value| value.as_ref().map(scalar_text))
        };
        match setting("connection")?
            .as_deref()
            .and_then(|name| name.rsplit('.').next())
        {
            Some("local") => return Ok(Reach::Local),
            None | Some("ssh" | "smart" | "paramiko" | "paramiko_ssh") => {}
            Some(other) => return Err(format!("Ansible reaches it with {other}, not with ssh")),
        }
        let address = setting("host")?.unwrap_or_else(|| host.to_owned());
        let user = match &self.args.user {
            Some(user) => Some(user.clone()),
            None => setting("user").map_err(|why| why + " (`--user NAME` replaces it)")?,
        };
        let port = setting("port")?
            .map(|port| port.parse().map_err(|_| format!("`{port}` is not a port")))
            .transpose()?;
        let sudo = match self.args.sudo.as_deref() {
            Some(user) => (user != "none").then(|| user.to_owned()),
            None if setting("become")?
                .is_some_and(|text| text == "1" || yes_no::parse(&text) == Some(true)) =>
            {
                Some(setting("become_user")?.unwrap_or_else(|| "root".to_owned()))
            }
            None => None,
        };
        for name in SSH_SETTINGS
            .into_iter()
            .filter(|name| vars.contains_key(*name))
        {
            self.note(
                host,
                &format!("`{name}` is not copied. Set up this login in your ssh configuration"),
            );
        }
        let to = user.map_or_default(|user| user + "@") + &address;
        Ok(Reach::Ssh(SshReach {
            to,
            port,
            sudo,
            same_machine: false,
        }))
    }

    /// Ansible allows several names for one machine.
    fn mark_aliases<'r>(&mut self, hosts: impl Iterator<Item = (&'a str, &'r mut Reach)>) {
        let mut machines = BTreeMap::<_, Vec<_>>::new();
        for (host, reach) in hosts {
            if let Reach::Ssh(ssh) = reach {
                let address = ssh.to.rsplit('@').next().map(str::to_lowercase);
                machines
                    .entry((address, ssh.port))
                    .or_default()
                    .push((host, ssh));
            }
        }
        for (host, ssh) in machines
            .into_values()
            .filter(|names| names.len() > 1)
            .flatten()
        {
            ssh.same_machine = true;
            self.note(
                host,
                "several names for one machine. A step runs once for each name in its group",
            );
        }
    }

    fn note(&mut self, name: &'a str, finding: &str) {
        self.findings
            .entry(finding.to_owned())
            .or_default()
            .push(name);
    }

    fn finding_lines(&self) -> Vec<String> {
        self.findings
            .iter()
            .map(|(finding, names)| format!("{}: {finding}", names.join(", ")))
            .collect()
    }

    fn variables_note(&self) -> TextPage {
        let mut page = TextPage::default();
        page.hanging("", "Check that no variable is a secret: each session copies the inventory into its record, also on the hosts.");
        for (why, names) in &self.omitted {
            let why = match why {
                Omission::Secret => "may be secrets",
                Omission::NotScalar => "are lists, maps or empty",
                Omission::Template => "need Ansible's templates",
                Omission::Name => "need another name",
            };
            let names: Vec<&str> = names.iter().map(String::as_str).collect();
            page.hanging(
                "  - ",
                &format!("Not copied, because they {why}: {}", names.join(", ")),
            );
        }
        page
    }
}
