//! Finds values of an Aurora cluster's inventory that a later step could not use.

use std::collections::BTreeSet;

use reqwest::Url;

use crate::{Backups, Master, schedulers::reach::client_options};
use actions::{
    inventory_values::{InvalidValue, StepOnHost, top_level_error, url_error},
    kinds::{Files, Port},
};
use aurora::releases::AuroraVersion;
use hosts::Hosts;
use runbook::{
    inventory::{Inventory, PasswordSource},
    kind::ValueFormat,
    model::Runbook,
    problem::DocPath,
};
use text::units::master_address::MasterAddress;

/// Finds backup directories inside a directory that a step renames: the backups would no longer be found.
fn find_backups_in_moved_dirs(runbook: &Runbook, rows: &[StepOnHost<'_>]) -> Vec<InvalidValue> {
    let actions = runbook
        .steps_with_phases()
        .flat_map(|(_, step)| &step.actions);
    let backups: Vec<&Backups> = actions.filter_map(|action| action.kind.get()).collect();
    let mut problems = Vec::new();
    for rows in rows.chunk_by(|first, second| first.step.id == second.step.id) {
        for action in rows.iter().take(1).flat_map(|row| &row.step.actions) {
            let Some(Files::MoveAside { path, .. }) = action.kind.get() else {
                continue;
            };
            for row in rows {
                let Some(moved) = row
                    .render(path)
                    .filter(|moved| top_level_error(moved.trim()).is_none())
                else {
                    continue;
                };
                let moved = with_slash(&moved);
                let why = format!(
                    "this directory is in {moved}, which is renamed before the backups are read: copy the backups to \
                     another place, and enter that path"
                );
                for Backups { dir, .. } in &backups {
                    if row
                        .render(dir)
                        .is_some_and(|dir| with_slash(&dir).starts_with(&moved))
                    {
                        problems.extend(row.problem_in(dir.as_str(), &why));
                    }
                }
            }
        }
    }
    problems
}

fn with_slash(directory: &str) -> String {
    format!("{}/", directory.trim().trim_end_matches('/'))
}

/// Finds addresses that must have no master, but are those of the real master. Isolated schedulers would
/// connect to it.
fn find_real_master_addresses(rows: &[StepOnHost<'_>]) -> Vec<InvalidValue> {
    let (mut must_be_unused, mut real) = (Vec::new(), BTreeSet::new());
    for row in rows {
        for kind in row
            .step
            .guards()
            .chain(row.step.gates.iter().map(|gate| &gate.kind))
        {
            if let Some(Port::NoMasterAt(at)) = kind.get() {
                must_be_unused.push((row, at));
            }
            if let (Some(Port::MasterAt(at)), _) | (_, Some(Master { url: at, .. })) =
                (kind.get(), kind.get())
            {
                real.extend(
                    row.render(at)
                        .iter()
                        .flat_map(|at| master_endpoints(at.trim())),
                );
            }
        }
    }
    let reached = must_be_unused.into_iter().filter_map(|(row, at)| {
        let master = master_endpoints(row.render(at)?.trim()).into_iter().find(|master| real.contains(master))?;
        let why = format!(
            "{master} is the real Mesos master: a scheduler with an empty log would connect to it and kill every \
             task. Enter an address where nothing answers, such as zk://localhost:1111/mesos/master"
        );
        row.problem_in(at.as_str(), &why)
    });
    reached.collect()
}

/// Returns each place where an address, or a comma-separated list, leads to a master.
fn master_endpoints(text: &str) -> Vec<String> {
    match MasterAddress::parse(text) {
        Ok(MasterAddress::ZooKeeper { hosts, path }) => hosts
            .iter()
            .map(|host| format!("{host}{}", path.trim_end_matches('/')))
            .collect(),
        Ok(MasterAddress::Direct(at)) => vec![at.to_string()],
        Ok(MasterAddress::File(_)) => Vec::new(),
        Err(_) => {
            let urls = text
                .split(',')
                .filter_map(|item| Url::parse(item.trim()).ok());
            urls.filter_map(|url| {
                Some(format!(
                    "{}:{}",
                    url.host_str()?,
                    url.port_or_known_default()?
                ))
            })
            .collect()
        }
    }
}

pub fn release_error(text: &str) -> Option<String> {
    let Some(version) = AuroraVersion::parse(text).filter(|version| !version.is_implausibly_new())
    else {
        return Some(format!(
            "`{text}` is not an Aurora release: enter it like 0.22.0"
        ));
    };
    if let Some(release) = text.trim().strip_prefix(['v', 'V']) {
        return Some(format!("`{text}` is the name of a tag: enter {release}"));
    }
    // Without quotes, 0.20 is a number and loses its last zero.
    version.is_older_than_known().then(|| {
        format!(
            "`{text}` is not an Aurora release: enter it completely, for example 0.{}0.0",
            text.trim_start_matches("0.")
        )
    })
}

/// Checks a comma-separated list of addresses.
pub fn master_urls_error(text: &str) -> Option<String> {
    text.split(',').map(str::trim).find_map(|item| {
        let page = ["/state", "/state.json"]
            .into_iter()
            .find(|page| item.trim_end_matches('/').ends_with(page));
        url_error(item)
            .or_else(|| page.map(|page| format!("`{item}` is a page of the master: remove {page}")))
    })
}

pub fn find(
    runbook: &Runbook,
    inventory: &Inventory,
    rows: &[StepOnHost<'_>],
) -> Vec<InvalidValue> {
    [
        find_unreadable_credentials(inventory),
        find_backups_in_moved_dirs(runbook, rows),
        find_real_master_addresses(rows),
    ]
    .concat()
}

/// Finds credentials that cannot be read on this machine.
fn find_unreadable_credentials(inventory: &Inventory) -> Vec<InvalidValue> {
    let (cluster, mut problems) = (DocPath::root().key("cluster"), Vec::new());
    if let Err(error) = client_options(&inventory.api, &Hosts::new(inventory, None)) {
        let (key, hint) = match &inventory.api.password {
            Some(PasswordSource::File(file)) if !file.starts_with('/') => {
                ("password", ": enter the complete path, starting with /")
            }
            Some(_) => ("password", ""),
            None => ("ca_file", ""),
        };
        problems.push(InvalidValue::new(
            cluster.key("api").key(key),
            format!("{error}{hint}"),
            None,
        ));
    }
    problems
}

/// The web addresses of Mesos masters, with commas.
pub const MASTER_URLS: ValueFormat<'_> = ValueFormat::Parsed(master_urls_error);
/// An Aurora release.
pub const RELEASE: ValueFormat<'_> = ValueFormat::Parsed(release_error);
/// Ids of tasks, or a query. An empty text selects nothing.
pub const SELECTION: ValueFormat<'_> = ValueFormat::Parsed(|text| {
    let why = aurora::selection::Selection::parse(text).err()?;
    Some(format!(
        "{why}. A query looks like `role=www env=prod`, without spaces around `=` or after commas"
    ))
});
