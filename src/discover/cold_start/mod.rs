//! `start --host`: from the name of one host to a saved inventory.

mod dialogue;
mod form;
mod typed;

use std::path::PathBuf;

use anyhow::{Context as _, Result};

use super::{
    DiscoverArgs, connect,
    draft::{InventoryDraft, Variable},
    is_safe_host_name, not_found_error, write,
};
pub use dialogue::ask_host;
use driver::{exit::bad_input, locate};
use hosts::Hosts;
use runbook::inventory::{Inventory, Reach, SshConfig, load_inventory};
use text::units::host;
use typed::TypedAnswers;
use ui::FormAnswer;

// The answers that lead to a new search.
const HOSTS: &str = "hosts";
const SUDO: &str = "sudo";
const NAME: &str = "name";
const FLAGS_FILE: &str = "flags_file";

/// What a system searches with.
pub struct SiteSearch {
    /// Its `cluster` is empty until a person names it.
    pub args: DiscoverArgs,
    /// Each as `host` or `host:port`.
    pub hosts: Vec<String>,
    /// True if a person has typed the whole list. No search adds to it then.
    pub has_all_hosts: bool,
    /// All that were opened. They stay open, so that nobody has to log in twice.
    pub connections: Vec<Hosts>,
}

/// How a system finds its cluster without an inventory.
pub trait ColdStart: Sync {
    fn title(&self) -> &'static str;
    /// The runbook that begins with its diagnosis.
    fn runbook(&self) -> &'static str;
    /// The values that the page shows, in this order. It adds every missing one.
    fn variables(&self) -> Vec<Variable>;
    fn is_installed(&self, search: &mut SiteSearch) -> Result<bool>;
    fn search(&self, search: &mut SiteSearch) -> Result<FoundSite>;
}

pub struct FoundSite {
    pub draft: InventoryDraft,
    pub hosts: Vec<Reach>,
    /// True if no host gave anything to go on with.
    pub is_empty: bool,
    /// Such as `3 schedulers, none runs`.
    pub summary: String,
    /// Why the list of hosts may be wrong, in a sentence.
    pub lacks_hosts: Option<String>,
    /// One for each host on which sudo does not work.
    pub sudo_problems: Vec<String>,
}

pub struct SavedSite {
    pub file: String,
    pub connections: Vec<Hosts>,
}

/// Returns `None` if the person has left. `runbook` is the one on the command line.
pub fn find(
    named: &[String],
    ssh_config: Option<PathBuf>,
    runbook: Option<&str>,
    systems: &[&'static dyn ColdStart],
    is_unattended: bool,
) -> Result<Option<SavedSite>> {
    let (user, first_hosts) = parse_hosts(&named.join(" ")).map_err(bad_input)?;
    let first = first_hosts
        .first()
        .ok_or_else(|| bad_input("--host needs the name of a host"))?
        .clone();
    let args = DiscoverArgs {
        ssh_config,
        user,
        ..DiscoverArgs::default()
    };
    if let Some(file) = offer_known_inventory(&args, &first, is_unattended)? {
        return Ok(Some(SavedSite {
            file,
            connections: Vec::new(),
        }));
    }
    let mut search = SiteSearch {
        args,
        hosts: first_hosts.clone(),
        has_all_hosts: false,
        connections: Vec::new(),
    };
    if let Some(port) = first_hosts
        .iter()
        .find_map(|place| connect::split_host_port(place).1)
    {
        tell!(
            "Port {port} selects one of several programs on a host. A port for ssh belongs in ~/.ssh/config."
        );
    }
    search.log_in()?;
    let system = choose_system(&mut search, runbook, systems)?;
    let runbook = locate::parse_runbook(&locate::runbook(system.runbook())?)?;
    let mut typed = TypedAnswers::load(system.title(), &first);
    loop {
        search.use_answers(&first_hosts, &typed.values);
        tell!("Reading {} on {}…", system.title(), search.hosts.join(", "));
        let site = system.search(&mut search)?;
        loop {
            let (form, yaml) = form::build(system, &site, &runbook, &typed.values);
            let answer = if is_unattended {
                dialogue::accept_unasked(&form)?
            } else {
                dialogue::ask(&form)?
            };
            match answer {
                FormAnswer::Accept => {
                    let file = save(&yaml)?;
                    typed.forget();
                    return Ok(Some(SavedSite {
                        file,
                        connections: search.connections,
                    }));
                }
                FormAnswer::Set { name, value } => {
                    typed.set(&name, value);
                    if [HOSTS, SUDO, NAME, FLAGS_FILE].contains(&name.as_str()) {
                        break;
                    }
                }
                FormAnswer::SearchAgain => break,
                FormAnswer::Leave => {
                    tell!("No host was changed. The same command continues with your answers.");
                    return Ok(None);
                }
            }
        }
    }
}

/// Returns the login and the hosts of a list such as `ops@s1, s2 s3`.
fn parse_hosts(text: &str) -> Result<(Option<String>, Vec<String>), String> {
    let (mut login, mut hosts) = (None, Vec::new());
    for word in text.split([' ', ',']).filter(|word| !word.is_empty()) {
        let (user, place) = word
            .split_once('@')
            .map_or((None, word), |(user, place)| (Some(user), place));
        if !is_safe_host_name(connect::split_host_port(place).0)
            || !user.is_none_or(is_safe_host_name)
        {
            return Err(format!("{word:?} is not a host: write HOST or USER@HOST"));
        }
        if user.is_some_and(|user| *login.get_or_insert(user) != user) {
            return Err("name only one user. Others belong in ~/.ssh/config".to_owned());
        }
        hosts.push(place.to_owned());
    }
    Ok((login.map(str::to_owned), hosts))
}

impl SiteSearch {
    fn log_in(&mut self) -> Result<()> {
        let names = self
            .hosts
            .iter()
            .map(|place| connect::split_host_port(place).0);
        let reached = names.map(|name| (name.into(), connect::reach(&self.args, name)));
        let inventory = connect::connection_inventory(
            HOSTS,
            reached,
            &connect::ssh_settings(&self.args, SshConfig::default()),
        );
        let hosts = driver::connect::to_hosts(&inventory)?;
        if hosts.known_identities().next().is_none()
            && inventory.all_hosts().all(|host| host.reach != Reach::Local)
        {
            return Err(not_found_error("no host was reached. Name another host of the cluster, or repair your ssh: a jump host belongs in ~/.ssh/config, as ProxyJump".to_owned()));
        }
        self.connections.push(hosts);
        Ok(())
    }

    fn use_answers(&mut self, first_hosts: &[String], typed: &typed::Values) {
        let value = |name| typed.get(name).cloned();
        let (user, names) = parse_hosts(&value(HOSTS).unwrap_or_default()).unwrap_or_default();
        let mut hosts = Vec::new();
        for name in names {
            // The page does not show the ports of the command line.
            let mut places = first_hosts.to_vec();
            places.retain(|place| connect::split_host_port(place).0 == name);
            hosts.extend(if places.is_empty() {
                vec![name]
            } else {
                places
            });
        }
        self.has_all_hosts = !hosts.is_empty();
        self.hosts = if self.has_all_hosts {
            hosts
        } else {
            first_hosts.to_vec()
        };
        self.args.user = user.or(self.args.user.take());
        self.args.sudo = value(SUDO).filter(|user| is_safe_host_name(user));
        self.args.cluster = value(NAME).unwrap_or_default();
        // Each host may have its own.
        self.args.flags_file = value(FLAGS_FILE).filter(|path| !path.contains(" /"));
    }
}

/// During a recovery, the hosts' flags are not their own, so the inventory from before is the better source.
fn offer_known_inventory(
    args: &DiscoverArgs,
    place: &str,
    is_unattended: bool,
) -> Result<Option<String>> {
    let name = connect::split_host_port(place).0;
    let has_host = |inventory: &Inventory| {
        inventory.all_hosts().any(|known| match &known.reach {
            Reach::Ssh(ssh) => host::is_same(ssh.to.rsplit('@').next().unwrap_or_default(), name),
            Reach::Local => !inventory.practice && connect::reach(args, name) == Reach::Local,
        })
    };
    let mut known = locate::inventories();
    known.retain(|(_, inventory)| has_host(inventory));
    if known.is_empty() {
        return Ok(None);
    }
    if is_unattended && let [(file, _)] = &known[..] {
        return Ok(Some(file.clone()));
    }
    let uses = known.iter().map(|(file, inventory)| {
        format!(
            "use {file} ({})",
            driver::cluster_identity::describe(inventory)
        )
    });
    let choices: Vec<_> = uses.chain(["read the hosts again".to_owned()]).collect();
    let chosen = dialogue::choose(&format!("An inventory has {name} already."), &choices)?;
    Ok(known.into_iter().nth(chosen).map(|(file, _)| file))
}

fn choose_system(
    search: &mut SiteSearch,
    runbook: Option<&str>,
    systems: &[&'static dyn ColdStart],
) -> Result<&'static dyn ColdStart> {
    let mut all = systems.to_vec();
    all.sort_by_key(|system| system.title());
    if let Some(runbook) = runbook {
        let groups = |name| {
            anyhow::Ok(
                locate::parse_runbook(&locate::runbook(name)?)?
                    .needs
                    .groups
                    .into_keys()
                    .collect::<Vec<_>>(),
            )
        };
        let needed = groups(runbook)?;
        return all
            .into_iter()
            .find(|system| groups(system.runbook()).is_ok_and(|own| own == needed))
            .ok_or_else(|| {
                bad_input(format!(
                    "--host cannot find the hosts of {runbook}: name its inventory with --cluster"
                ))
            });
    }
    let mut installed = Vec::new();
    for system in &all {
        installed.extend(system.is_installed(search)?.then_some(*system));
    }
    let hosts = search.hosts.join(", ");
    let (question, offered) = match installed[..] {
        [system] => return Ok(system),
        [] => (
            format!(
                "Firstlight recognises no installation on {hosts}. If the host is right, what runs there?"
            ),
            all,
        ),
        _ => (
            format!("Several systems are installed on {hosts}. Which one is in trouble?"),
            installed,
        ),
    };
    let titles: Vec<_> = offered
        .iter()
        .map(|system| system.title().to_owned())
        .collect();
    offered
        .get(dialogue::choose(&question, &titles)?)
        .copied()
        .context("no system was chosen")
}

fn save(yaml: &str) -> Result<String> {
    let (inventory, env) = (
        load_inventory("the new inventory", yaml.as_bytes())?,
        locate::ConfigEnv::read(),
    );
    let path_of = |name: &str| {
        env.inventory_path(name)
            .context("set HOME, so that the inventory can be saved")
    };
    let mut path = path_of(&inventory.cluster)?;
    let is_same = locate::inventory(&inventory.cluster).is_ok_and(|(_, old)| old == inventory);
    if path.exists() && !is_same {
        let mut others = (2..u16::MAX)
            .filter_map(|number| path_of(&format!("{}-{number}", inventory.cluster)).ok());
        let other = others
            .find(|other| !other.exists())
            .context("no name is free for the inventory")?;
        let choices = [
            format!("leave it, and save {}", other.display()),
            "replace it, and keep a copy".to_owned(),
        ];
        if dialogue::choose(
            &format!("{} exists, with other values.", path.display()),
            &choices,
        )? == 0
        {
            path = other;
        } else {
            tell!(
                "The earlier file is now {}.",
                write::replace_and_keep_old(&path, yaml)?
            );
        }
    }
    if !path.exists() {
        path.parent()
            .map_or(Ok(()), std::fs::create_dir_all)
            .and_then(|()| write::create(&path, yaml))
            .with_context(|| format!("writing {}", path.display()))?;
    }
    tell!("The inventory is {}.", path.display());
    Ok(path.display().to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_typed_list_replaces_the_hosts_of_the_command_line() {
        let mut search = SiteSearch {
            args: DiscoverArgs::default(),
            hosts: Vec::new(),
            has_all_hosts: false,
            connections: Vec::new(),
        };
        let typed = [(HOSTS.to_owned(), "s1 s2".to_owned())].into();
        search.use_answers(&["agent", "s1:8081"].map(str::to_owned), &typed);
        assert_eq!(search.hosts, ["s1:8081", "s2"]);
    }
}
