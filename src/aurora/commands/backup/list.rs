//! `backup list`: lists the backups in directories, or on every host of a cluster.

use std::{
    collections::BTreeSet,
    io::ErrorKind,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use anyhow::Context as _;

use super::{
    layout::{optional_cell, table_with_header},
    open, verdict,
};
use crate::aurora_commands::known_cluster::{self, ClusterRef};
use aurora::{
    backups::{
        BackupList, BackupProblemCode, BackupVerdict, FileProblemCode, ListedBackup, NamedBackup,
        UnreadLocation, file_name,
    },
    snapshot::{BACKUP_NAME_PREFIX, ProblemCode},
};
use aurora_kinds::{backup_paths_in, backup_report_of};
use driver::{
    cluster_identity,
    exit::{Exit, bad_input},
    output::{print, print_json},
    page::{
        ColumnAlign::{Left, Right},
        TextPage,
    },
};
use hosts::{Host, Hosts, clean};
use runbook::inventory::Inventory;
use text::{truncate_start, words};

/// Levels of directories to search for backups.
const DEPTH_MAX: usize = 3;
/// Maximum number of backups to read in one directory, newest first by name. By default, a scheduler keeps 48.
const BACKUPS_MAX: usize = 1_000;
/// The host variable with the directory of its backups, as in the shipped runbooks.
const DIR_VAR: &str = "backup_dir";
/// Columns of a file name in the table.
const NAME_WIDTH: usize = 38;
/// Maximum number of misnamed files in the output.
const MISNAMED_SHOWN: usize = 5;

#[derive(Default)]
struct FoundBackups {
    backups: Vec<ListedBackup>,
    named: Vec<NamedBackup>,
    unread: Vec<UnreadLocation>,
    other_files: u64,
    skipped_old: u64,
    /// Files and directories on this machine that were read already.
    visited: BTreeSet<PathBuf>,
}

impl FoundBackups {
    /// Returns false for a file or directory that was named twice, or is below another directory.
    fn visit(&mut self, path: &str) -> bool {
        std::fs::canonicalize(path).map_or(true, |canonical| self.visited.insert(canonical))
    }

    fn add_file(&mut self, path: &str) {
        self.backups
            .push(ListedBackup::from_report(None, open::read_report(path)));
    }

    fn add_unread(&mut self, place: impl Into<String>, message: impl Into<String>) {
        self.unread.push(UnreadLocation {
            place: place.into(),
            message: message.into(),
        });
    }
}

pub(super) fn list(
    places: &[String],
    cluster: Option<&str>,
    interval: Duration,
    json: bool,
) -> anyhow::Result<Exit> {
    let mut found = FoundBackups::default();
    for place in places {
        scan_path(&mut found, place, DEPTH_MAX);
    }
    if let Some(name) = cluster {
        scan_cluster(&mut found, name)?;
    }
    let interval_ms = u64::try_from(interval.as_millis()).unwrap_or(u64::MAX);
    let mut list = BackupList::new(
        found.backups,
        found.unread,
        found.other_files,
        open::now_ms(),
        interval_ms,
    );
    list.named = found.named;
    if json {
        print_json(&list)?;
    } else {
        print(&render(&list, found.skipped_old))?;
    }
    Ok(if !list.unread.is_empty() || !list.named.is_empty() {
        Exit::Unreadable
    } else if list.has_usable() {
        Exit::Done
    } else if list
        .backups
        .iter()
        .any(|backup| backup.verdict == BackupVerdict::Unreadable)
    {
        // The unreadable one may be safe.
        Exit::Unreadable
    } else {
        Exit::UnusableBackup
    })
}

/// Returns whether a file is a backup by its name. People who collect backups from several hosts add a prefix.
fn is_backup(name: &str) -> bool {
    name.contains(BACKUP_NAME_PREFIX)
}

/// Adds a file, or the backups in a directory. If it has none, searches this many levels below it.
fn scan_path(found: &mut FoundBackups, place: &str, levels: usize) {
    if !found.visit(place) {
        return;
    }
    let directory = match std::fs::read_dir(place) {
        Ok(directory) => directory,
        Err(error) => {
            return match error.kind() {
                ErrorKind::NotADirectory => found.add_file(place),
                ErrorKind::NotFound => found.add_unread(place, "does not exist on this machine"),
                ErrorKind::PermissionDenied => found.add_unread(
                    place,
                    "cannot be read by this user: run as the scheduler's user or with sudo",
                ),
                _ => found.add_unread(place, error.to_string()),
            };
        }
    };
    let mut names = Vec::new();
    for entry in directory {
        match entry.map(|entry| entry.file_name().into_string()) {
            Ok(Ok(name)) => names.push(name),
            Ok(Err(name)) => found.add_unread(
                format!("{place}/{}", name.to_string_lossy()),
                "has a name that is not UTF-8: copy it under another name",
            ),
            Err(error) => return found.add_unread(place, error.to_string()),
        }
    }
    // Backups that were collected from several hosts have a directory for each.
    if levels > 0 && !names.iter().any(|name| is_backup(name)) {
        names.sort();
        for name in names.extract_if(.., |name| is_searched(place, name)) {
            let below = format!("{}/{name}", place.trim_end_matches('/'));
            scan_path(found, &below, levels - 1);
        }
    }
    let total = names.len();
    names.retain(|name| is_backup(name));
    names.sort();
    found.other_files += (total - names.len()) as u64;
    let skipped = names.len().saturating_sub(BACKUPS_MAX);
    found.skipped_old += skipped as u64;
    for name in names.split_off(skipped) {
        let path = format!("{}/{name}", place.trim_end_matches('/'));
        if found.visit(&path) {
            found.add_file(&path);
        }
    }
}

/// Returns whether this is a directory to search. Links may form a loop, and only root can read `lost+found`.
fn is_searched(parent: &str, name: &str) -> bool {
    let metadata = Path::new(parent).join(name).symlink_metadata();
    name != logs::replog::LOST_AND_FOUND && metadata.is_ok_and(|metadata| metadata.is_dir())
}

fn scan_cluster(found: &mut FoundBackups, name: &str) -> anyhow::Result<()> {
    let runtime = driver::runtime().context("starting")?;
    let cluster = known_cluster::cluster(name)?;
    runtime.block_on(async {
        match &cluster {
            ClusterRef::Inventory { inventory, .. } => scan_hosts(found, inventory).await,
            ClusterRef::ClustersJson { .. } => list_from_leader(found, &cluster).await,
        }
    })
}

/// Asks the leader for the names of its backups, because `clusters.json` does not have their directory.
async fn list_from_leader(found: &mut FoundBackups, cluster: &ClusterRef) -> anyhow::Result<()> {
    let (client, _) = cluster.connect_to_leader().await?;
    let answer = client.list_backups().await?;
    if let Some(other) = answer.cluster_name.filter(|other| other != cluster.name()) {
        let why = format!(
            "the scheduler at {} belongs to cluster {other:?}, not to {}",
            client.base_url(),
            cluster.name()
        );
        return Err(Exit::Differs.error(clean::line(why).to_string()));
    }
    let (names, others): (Vec<String>, Vec<String>) = answer
        .value
        .into_iter()
        .partition(|name| name.starts_with(BACKUP_NAME_PREFIX));
    found.other_files += others.len() as u64;
    found.named = NamedBackup::from_names(client.base_url(), names);
    Ok(())
}

async fn scan_hosts(found: &mut FoundBackups, inventory: &Inventory) -> anyhow::Result<()> {
    let hosts = Hosts::new(inventory, None);
    let mut has_dir = false;
    for host in cluster_identity::all_hosts(inventory) {
        let directory = inventory.host_var(&host.name, DIR_VAR);
        let Some(directory) = directory.as_ref().and_then(serde_json::Value::as_str) else {
            continue;
        };
        has_dir = true;
        match hosts.get(&host.name) {
            Some(connected) => {
                scan_host(
                    found,
                    &connected,
                    directory.trim_end_matches('/'),
                    aurora_kinds::site_release(inventory).as_deref(),
                )
                .await;
            }
            None => found.add_unread(host.name.0.clone(), "cannot be reached from here"),
        }
    }
    hosts.close().await;
    if has_dir {
        return Ok(());
    }
    let why = format!(
        "no host of {} has the variable {DIR_VAR}, the directory of its backups, in the inventory",
        inventory.cluster
    );
    Err(bad_input(why))
}

async fn scan_host(
    found: &mut FoundBackups,
    host: &Arc<dyn Host>,
    directory: &str,
    release: Option<&str>,
) {
    let name = host.name().0.clone();
    let (paths, skipped, others) = match backup_paths_in(&**host, directory).await {
        Ok(listed) => listed,
        Err(error) => return found.add_unread(format!("{name}:{directory}"), error.to_string()),
    };
    found.skipped_old += skipped as u64;
    found.other_files += others as u64;
    for path in paths {
        match backup_report_of(&**host, &path).await {
            Ok(report) => found.backups.push(ListedBackup::from_report(
                Some(&name),
                report.for_release(release),
            )),
            Err(error) => found.add_unread(format!("{name}:{path}"), error.to_string()),
        }
    }
}

fn parent_directory(backup: &ListedBackup) -> String {
    let place = backup.location();
    let name = file_name(&place).len();
    let directory = place
        .get(..place.len().saturating_sub(name))
        .unwrap_or_default();
    if directory.is_empty() {
        ".".to_owned()
    } else {
        directory.to_owned()
    }
}

fn render(list: &BackupList, skipped_old: u64) -> String {
    let mut page = TextPage::default();
    // First, because the list looks complete otherwise.
    if !list.unread.is_empty() {
        page.line("UNKNOWN, because it could not be read:");
        for unread in &list.unread {
            page.hanging("  ? ", &format!("{} {}", unread.place, unread.message));
        }
        page.blank();
    }
    let mut table = table_with_header(&["age", "tasks", "jobs", "size", "safe", "in", "backup"]);
    // The directories are numbered in the order of the list.
    let mut directories = Vec::new();
    for backup in &list.backups {
        let directory = parent_directory(backup);
        let index = directories.iter().position(|other| *other == directory);
        table.push(row(backup, index.unwrap_or(directories.len()) + 1));
        if index.is_none() {
            directories.push(directory);
        }
    }
    if list.backups.is_empty() {
        if list.named.is_empty() {
            page.line(if list.unread.is_empty() {
                "no backups"
            } else {
                "It is unknown whether there are backups."
            });
        }
    } else {
        page.wrapped_table(&[Right, Right, Right, Right, Left, Right, Left], &table);
        page.blank();
        for (place, number) in directories.iter().zip(1..) {
            page.hanging(&format!("  [{number}] "), place);
        }
    }
    add_notes(&mut page, list, skipped_old);
    page.text().to_owned()
}

fn row(backup: &ListedBackup, directory: usize) -> Vec<String> {
    vec![
        words::age(backup.age_ms),
        optional_cell(backup.counts.tasks, words::grouped),
        optional_cell(backup.counts.jobs, words::grouped),
        optional_cell(backup.size, words::bytes),
        verdict::table_cell(backup.verdict).to_owned(),
        directory.to_string(),
        truncate_start(file_name(&backup.path), NAME_WIDTH, '…'),
    ]
}

fn add_notes(page: &mut TextPage, list: &BackupList, skipped_old: u64) {
    add_unchecked_names(page, list);
    if list.backups.is_empty() && !list.named.is_empty() {
        page.blank();
        page.paragraph(&format!(
            "{}, not checked.",
            words::count(list.named.len() as u64, "backup")
        ));
    } else if !list.backups.is_empty() || list.unread.is_empty() {
        let usable = list.backups.iter().filter(|backup| backup.fit).count();
        let total = words::count(list.backups.len() as u64, "backup");
        page.blank();
        page.paragraph(&format!("{total}, {usable} safe to restore."));
    }
    for backup in list
        .backups
        .iter()
        .filter(|backup| backup.verdict != BackupVerdict::Fit)
    {
        let why = backup
            .problems
            .first()
            .map(|problem| format!("{}: {}", verdict::code_name(problem.code), problem.message));
        page.hanging(
            "  ✗ ",
            &format!("{}: {}", file_name(&backup.path), why.unwrap_or_default()),
        );
    }
    for backup in &list.backups {
        let name = file_name(&backup.path);
        if let Some(original) = &backup.same_file_as {
            page.hanging("  = ", &format!("{name} is the same file as {original}"));
        }
        if let Some(original) = &backup.same_content_as {
            page.hanging(
                "  = ",
                &format!("{name} has the same contents as {original}, in another order"),
            );
        }
    }
    for line in anomalies(list, skipped_old) {
        page.hanging("  ! ", &line);
    }
    if list.other_files > 0 {
        page.hanging(
            "  ",
            &format!(
                "Skipped {} with other names.",
                words::count(list.other_files, "file")
            ),
        );
    }
}

/// Lists backups of which only the scheduler's names are known.
fn add_unchecked_names(page: &mut TextPage, list: &BackupList) {
    let Some(first) = list.named.first() else {
        return;
    };
    page.paragraph(&format!("Names from the scheduler at {}:", first.scheduler));
    for backup in &list.named {
        page.hanging("  ", &backup.name);
    }
    page.paragraph(
        "To check them, run `firstlight backup list DIR` on that host, with the directory in its -backup_dir.",
    );
}

/// Returns the warnings with these codes, each after the name of its file.
fn warnings(list: &BackupList, codes: &[BackupProblemCode]) -> Vec<String> {
    let mut lines = Vec::new();
    for backup in &list.backups {
        for warning in backup
            .warnings
            .iter()
            .filter(|warning| codes.contains(&warning.code))
        {
            lines.push(format!("{}: {}", file_name(&backup.path), warning.message));
        }
    }
    lines
}

/// Lists compressed and misnamed backups, gaps, mixed clusters, and backups that were not read.
fn anomalies(list: &BackupList, skipped_old: u64) -> Vec<String> {
    let mut lines = warnings(list, &[BackupProblemCode::Inside(ProblemCode::Compressed)]);
    let misnamed = warnings(
        list,
        &[
            FileProblemCode::NameOfAnotherTime,
            FileProblemCode::OfTheFuture,
        ]
        .map(BackupProblemCode::File),
    );
    let more = misnamed.len().saturating_sub(MISNAMED_SHOWN);
    lines.extend(misnamed.into_iter().take(MISNAMED_SHOWN));
    if more > 0 {
        lines.push(format!(
            "{more} more have names that do not match the time inside"
        ));
    }
    for gap in &list.gaps {
        lines.push(gap.describe());
    }
    if list.framework_ids.len() > 1 {
        let with_newest = |id: &String| {
            let newest = list
                .backups
                .iter()
                .find(|one| one.framework_id.as_ref() == Some(id));
            newest
                .and_then(|one| one.timestamp.as_ref())
                .map_or_else(|| id.clone(), |at| format!("{id} until {at}"))
        };
        let ids = list
            .framework_ids
            .iter()
            .map(with_newest)
            .collect::<Vec<_>>()
            .join(", ");
        lines.push(format!(
            "their framework ids differ: several clusters, or one that was reinitialized: {ids}. `firstlight backup impact` says whether the master accepts a file"
        ));
    }
    if skipped_old > 0 {
        let count = words::count(skipped_old, "backup");
        lines.push(format!("{count} with older names were not read"));
    }
    lines
}
