//! Adds the members that the diagnosis has found to the inventory, between two sessions.

use std::path::Path;

use anyhow::{Context as _, Result};

use super::{
    discover::{peer_host, read_hosts},
    proposal::adapt,
    survey::{EtcdMember, draft_etcd_inventory},
};
use crate::discover::{DiscoverArgs, is_safe_host_name, write};
use driver::{connect, locate, output::prompt};
use etcd_formats::member::ListedMember;
use etcd_kinds::UnlistedOutputs;
use runbook::inventory::{
    Inventory, InventoryHost, Reach, inventory_yaml, load_inventory, load_unfinished,
};
use session::State;
use text::clean;

const GROUP: &str = "members";
/// The register of the step that asks for this.
const TO_ADD: &str = "to_add";
/// No search finds these, so a new host gets those of the first one.
const COPIED_VARS: [&str; 4] = ["snapshots", "login_file", "api_cert_file", "api_key_file"];

/// `None` if the session has not asked for it. After a failure, the same diagnosis would only advise this again.
pub fn after(state: &State) -> Option<Result<Inventory>> {
    let found: UnlistedOutputs = state.results(TO_ADD).next()?;
    let added = add(state, &found.unlisted.with(|_| true));
    Some(added.map_err(|error| {
        anyhow::anyhow!(
            "no member was added: {error:#}. Copy a host's entry in {} for each of them, and correct its values: `firstlight manual etcd inventory` \
             explains them. Then start again",
            state.session.opened.inventory_name
        )
    }))
}

fn add(state: &State, wanted: &[&ListedMember]) -> Result<Inventory> {
    let (file, old) = locate::inventory(&state.session.opened.inventory_name)?;
    anyhow::ensure!(
        driver::cluster_identity::may_be_same(&old, state.inventory()),
        "{file} now describes another cluster"
    );
    let mut inventory = old.clone();
    for member in wanted {
        if let Some(host) = find(&old, member)? {
            let group = inventory
                .groups
                .get_mut(&GROUP.into())
                .context("the inventory has no members")?;
            group.hosts.push(host);
        }
    }
    anyhow::ensure!(inventory != old, "none was found");
    let yaml = inventory_yaml(&inventory);
    let mut inventory = load_inventory(&file, yaml.as_bytes())?;
    locate::ensure_usable(
        state.runbook(),
        &file,
        &inventory,
        state.session.opened.mode,
    )?;
    match write::replace_and_keep_old(Path::new(&file), &yaml) {
        Ok(copy) => {
            tell!(
                "{file} has the new hosts, with the snapshot directory of the first one. The earlier file, with your comments, is now {copy}."
            );
        }
        Err(error) => tell!("firstlight: only the next session has the new hosts: {error:#}"),
    }
    inventory
        .local_backups
        .clone_from(&state.inventory().local_backups);
    Ok(inventory)
}

/// Tries the host of its peer address, and then asks. `None` if the person leaves it out.
fn find(inventory: &Inventory, wanted: &ListedMember) -> Result<Option<InventoryHost>> {
    let args = DiscoverArgs {
        ssh_config: inventory.ssh.config.as_ref().map(Into::into),
        user: inventory.all_hosts().find_map(|host| match &host.reach {
            Reach::Ssh(ssh) => Some(ssh.to.split_once('@')?.0.to_owned()),
            Reach::Local => None,
        }),
        ..DiscoverArgs::default()
    };
    let name = clean::line(wanted.describe());
    let mut place = peer_host(wanted).unwrap_or_default();
    loop {
        if is_safe_host_name(&place) {
            tell!("Reading the settings of {name} on {place}…");
            let mut connections = Vec::new();
            let found = read_hosts(&args, &[place], &mut connections)?;
            connections.iter().try_for_each(connect::close)?;
            if let Some(member) = found
                .members
                .into_iter()
                .find(|one| one.entry().shares_address(wanted))
            {
                return entry_for(inventory, member).map(Some);
            }
            let proposed = found.bare.first();
            if let Some(host) = proposed.and_then(|host| propose(inventory, wanted, &host.reach))
                && is_accepted(&host)?
            {
                return Ok(Some(host));
            }
            for note in found.notes {
                tell!("  {}", clean::line(note));
            }
        }
        let question = format!(
            "Firstlight found no process, unit or manifest of {name}. Type the name of its host for ssh, or Enter to leave it out: "
        );
        place = prompt(&question)?.unwrap_or_default();
        if place.is_empty() {
            return Ok(None);
        }
    }
}

/// The entry of the first host, as that member would have it.
fn propose(inventory: &Inventory, wanted: &ListedMember, reach: &Reach) -> Option<InventoryHost> {
    let model = inventory.groups.get(&GROUP.into())?.hosts.first()?;
    let from = ListedMember::from_entry(&inventory.host_text(&model.name, "member")?);
    if !is_safe_host_name(&wanted.name) {
        return None;
    }
    let mut host = model.clone();
    (host.name, host.reach) = (wanted.name.as_str().into(), reach.clone());
    for value in host.vars.values_mut() {
        if let Some(text) = value.as_str() {
            *value = adapt(text, &from, wanted).into();
        }
    }
    let member = format!("{}={}", wanted.name, wanted.peers.first()?);
    host.vars.insert("member".to_owned(), member.into());
    if let Some(client) = wanted.clients.first() {
        host.vars
            .insert("client".to_owned(), client.as_str().into());
    }
    Some(host)
}

fn is_accepted(host: &InventoryHost) -> Result<bool> {
    tell!(
        "That host shows no process, unit or manifest of it. These values are proposed from another member:"
    );
    for (name, value) in &host.vars {
        let text = value.as_str().map_or(value.to_string(), str::to_owned);
        tell!("  {name}: {}", clean::line(text));
    }
    let answer = prompt(&format!("Add {} with them? [yes] ", host.name))?;
    Ok(matches!(answer.as_deref(), Some("" | "y" | "yes")))
}

fn entry_for(inventory: &Inventory, member: EtcdMember) -> Result<InventoryHost> {
    let draft = draft_etcd_inventory(&inventory.cluster, &[member], &inventory.ssh, None);
    let found = load_unfinished("the new member", draft.yaml.as_bytes())?;
    let mut host = found
        .all_hosts()
        .next()
        .context("its settings are incomplete")?
        .clone();
    let differing = found
        .vars
        .into_iter()
        .filter(|(name, value)| inventory.vars.get(name) != Some(value));
    host.vars.extend(differing);
    let first = inventory
        .groups
        .get(&GROUP.into())
        .and_then(|group| group.hosts.first());
    for name in COPIED_VARS {
        match first.and_then(|first| first.vars.get(name)) {
            Some(value) => host.vars.insert(name.to_owned(), value.clone()),
            None => host.vars.remove(name),
        };
    }
    Ok(host)
}
