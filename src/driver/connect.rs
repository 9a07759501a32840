//! Connects to the hosts before the wizard starts, so that a person can type a password or compare a fingerprint.

use std::{
    collections::BTreeMap,
    fmt::{self, Display, Formatter},
    io::ErrorKind,
    path::Path,
};

use anyhow::{Context as _, Result};
use serde::{Deserialize, Serialize};

use super::output::prefixed;
use crate::{exit::bad_input, run::has_terminal};
use actions::{keep_memory_private, write_atomically};
use engine::journal::SessionDir;
use hosts::{ConnectEvent, ConnectResult, Hosts, LoginMode, LoginPrompt, SshErrorKind, clean};
use runbook::inventory::Inventory;

/// Connects to the hosts of an inventory. Reports a host that cannot be reached. Two names for one machine are an
/// error.
pub fn to_hosts(inventory: &Inventory) -> Result<Hosts> {
    to_more_hosts(inventory, None)
}

/// Connects to hosts that are discovered later. The user does not log in to a jump host again.
pub fn to_more_hosts(inventory: &Inventory, earlier: Option<&Hosts>) -> Result<Hosts> {
    // From now on, this process may learn passwords.
    keep_memory_private();
    crate::debug_log::collect();
    let hosts = earlier.map_or_else(
        || Hosts::new(inventory, None),
        |earlier| earlier.for_other_inventory(inventory),
    );
    if !hosts.has_remote_hosts() {
        return Ok(hosts);
    }
    // ssh's control processes continue without this runtime.
    let runtime = super::runtime()?;
    let person = if has_terminal() {
        LoginMode::Interactive
    } else {
        LoginMode::Batch
    };
    // A host that does not answer keeps the screen empty for many seconds.
    if has_terminal() && earlier.is_none() {
        tell!(
            "connecting to the hosts{}…",
            prefixed(
                " of ",
                Some(clean::line(&inventory.cluster).to_string()).filter(|name| !name.is_empty())
            )
        );
    }
    let duplicates = runtime.block_on(async {
        let reached = hosts
            .connect(person, &|event| match event {
                // The person has seen this line.
                ConnectEvent::Finished(result)
                    if result.identity.as_ref().is_ok_and(|new| {
                        earlier
                            .iter()
                            .flat_map(|hosts| hosts.known_identities())
                            .any(|(_, known)| known == new)
                    }) => {}
                event => print_progress(event),
            })
            .await;
        let duplicates = hosts.duplicate_warnings(&reached);
        if !duplicates.is_empty() {
            hosts.close().await;
        }
        duplicates
    });
    if duplicates.is_empty() {
        return Ok(hosts);
    }
    Err(bad_input(duplicates.join("\n")))
}

/// Refuses a resumed session if a host is another machine than before, because its changes are on the old one.
/// Remembers machines that are reached for the first time.
pub fn ensure_same_machines(hosts: &Hosts, dir: &SessionDir) -> Result<()> {
    let path = dir.machines_file();
    let mut known = read_machines(&path).with_context(|| {
        format!(
            "reading {}, which identifies the session's machines",
            path.display()
        )
    })?;
    let (mut mismatches, known_before) = (Vec::new(), known.len());
    for (name, machine) in hosts.known_identities() {
        let machine = RecordedMachine {
            host_name: machine.host_name.clone(),
            machine_id: machine.machine_id.clone(),
        };
        match known.get(&name.0) {
            Some(original) if *original != machine => mismatches.push(format!(
                "{name} is another machine now: {machine}. When this session began, it was {original}. If you replaced it on purpose, remove \
                 its entry from {}",
                path.display()
            )),
            Some(_) => {}
            None => drop(known.insert(name.0.clone(), machine)),
        }
    }
    if !mismatches.is_empty() {
        return Err(bad_input(mismatches.join("\n")));
    }
    if known.len() > known_before {
        write_atomically(dir.path(), &path, &serde_json::to_vec_pretty(&known)?)?;
    }
    Ok(())
}

/// Reads the machines by the names of their hosts. There is no file before the first one is known.
fn read_machines(path: &Path) -> Result<BTreeMap<String, RecordedMachine>> {
    match std::fs::read(path) {
        Ok(bytes) => Ok(serde_json::from_slice(&bytes)?),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(BTreeMap::new()),
        Err(error) => Err(error.into()),
    }
}

/// Identifies a machine across reboots.
#[derive(PartialEq, Serialize, Deserialize)]
struct RecordedMachine {
    host_name: String,
    machine_id: String,
}

impl Display for RecordedMachine {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} (machine-id {})",
            clean::line(&self.host_name),
            clean::line(&self.machine_id)
        )
    }
}

/// Closes the connections of a command that runs no session.
pub fn close(hosts: &Hosts) -> Result<()> {
    super::runtime()?.block_on(hosts.close());
    Ok(())
}

/// Connects to the hosts of an inventory for one task.
pub fn with_hosts<T>(inventory: &Inventory, task: impl AsyncFnOnce(&Hosts) -> T) -> Result<T> {
    let hosts = to_hosts(inventory)?;
    let runtime = super::runtime()?;
    let result = runtime.block_on(task(&hosts));
    close(&hosts)?;
    Ok(result)
}

/// Explains which machine asks for what, because ssh's own question may be only `Password:`.
fn login_prompt(login: &LoginPrompt<'_>) -> String {
    let LoginPrompt { hosts, why, .. } = login;
    let destination = login
        .destination
        .rsplit_once('@')
        .map_or(login.destination, |(_, host)| host);
    let (machine, jump_note) = if login.is_jump_host {
        (
            format!("the jump host {destination}"),
            format!("\nYou do this once, for all hosts behind it: {hosts}."),
        )
    } else {
        (destination.to_owned(), String::new())
    };
    let account = prefixed(" as ", login.user);
    match login.trouble {
        SshErrorKind::LoginRefused => {
            format!(
                "\nLOG IN to {machine}{account}: none of your keys is accepted there.{jump_note}\nssh asks for {destination} now:"
            )
        }
        SshErrorKind::UnknownKey => {
            format!(
                "\nThe host key of {machine} is unknown on this machine. Compare it.{jump_note}\nssh asks for {destination} now:"
            )
        }
        _ => format!("\n{hosts}: {why}\nssh asks for {destination} now:"),
    }
}

fn print_progress(event: ConnectEvent<'_>) {
    match event {
        ConnectEvent::Prompting(login) => tell!("{}", login_prompt(&login)),
        ConnectEvent::Finished(ConnectResult {
            name,
            destination: to,
            identity,
        }) => match identity {
            Ok(identity) => {
                let (host, user) = (
                    clean::line(&identity.host_name),
                    clean::line(&identity.user),
                );
                tell!("{name} ({to}): reached {host} as {user}");
            }
            Err(why) => tell!("{name} ({to}): NOT reached: {why}"),
        },
    }
}
