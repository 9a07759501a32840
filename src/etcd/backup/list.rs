//! `backup list` for snapshots: those in directories, or on the hosts of a cluster.

use std::{cmp::Reverse, collections::BTreeSet, fs, path::Path, sync::Arc, time::Duration};

use schemars::JsonSchema;
use serde::Serialize;

use super::{EtcdOutput, open};
use actions::{Environment, Secrets, context::Context};
use aurora::snapshot::BACKUP_NAME_PREFIX;
use driver::{
    exit::{Exit, bad_input},
    locate,
    output::{print, print_json},
    page::TextPage,
};
use etcd_formats::{
    database::{Database, ReadError},
    diff::{KeyChange, KeyDifferences},
    origin::Origin,
};
use etcd_kinds::{SourceSurvey, observe_all};
use runbook::{
    inventory::Inventory,
    model::{HostName, LOCAL},
};
use text::compose::{JoinExt, text_if};

/// The group in the shipped runbooks.
const GROUP: &str = "members";
const DEPTH_MAX: usize = 5;
const FILES_MAX: usize = 10_000;
const READING_MAX: Duration = Duration::from_mins(20);

#[derive(Default, Serialize, JsonSchema)]
pub struct SnapshotList {
    snapshots: Vec<ListedSnapshot>,
    /// Files that cannot be restored, and places that were not read.
    problems: Vec<String>,
}

#[derive(Serialize, JsonSchema)]
struct ListedSnapshot {
    file: String,
    revision: u64,
    /// Missing if only the revision was read.
    keys: Option<usize>,
    /// With `--cluster`: `ours`, `unknown` or `FOREIGN`.
    origin: Option<&'static str>,
    /// The names of its members.
    members: Vec<String>,
    has_checksum: bool,
    encryption_keys: BTreeSet<String>,
    /// What a restore brings back, removes and sets back, in a few words each.
    effect: Option<[String; 3]>,
    /// The same as numbers of objects or keys.
    brings_back: Option<usize>,
    removes: Option<usize>,
    sets_back: Option<usize>,
}

impl ListedSnapshot {
    fn new(
        file: String,
        database: &Database,
        origin: Option<Origin>,
        differences: Option<&KeyDifferences>,
    ) -> Self {
        let [brings_back, removes, sets_back] =
            KeyChange::ALL.map(|change| differences.map(|all| all.notable(change).count()));
        Self {
            file,
            brings_back,
            removes,
            sets_back,
            revision: database.revision,
            keys: Some(database.keys.len()),
            origin: origin.map(Origin::as_str),
            members: database
                .members
                .iter()
                .map(|member| member.name.clone())
                .collect(),
            has_checksum: database.has_checksum,
            encryption_keys: database.encryption_keys.clone(),
            effect: differences.map(|all| KeyChange::ALL.map(|change| all.brief(change))),
        }
    }
}

/// Returns `None` for a cluster of another system, and for places with backups of Aurora or without a snapshot.
pub fn list(places: &[String], cluster: Option<&str>, json: bool) -> Option<anyhow::Result<Exit>> {
    if let Some(cluster) = cluster {
        let (_, inventory) = locate::inventory(cluster).ok()?;
        inventory.host_text(inventory.hosts_of(&GROUP.into()).first()?, "snapshots")?;
        if !places.is_empty() {
            return Some(Err(bad_input(
                "for etcd, name either directories or --cluster",
            )));
        }
        return Some(
            of_cluster(inventory)
                .and_then(|list| show(&list, "the newest data of the cluster", json)),
        );
    }
    let (mut files, mut list) = (BTreeSet::new(), SnapshotList::default());
    for place in places {
        find_files(Path::new(place), DEPTH_MAX, &mut files, &mut list.problems);
    }
    if files.iter().any(|file| file.contains(BACKUP_NAME_PREFIX)) {
        return None;
    }
    let (files, others): (BTreeSet<_>, BTreeSet<_>) =
        files.into_iter().partition(|file| open::is_etcd(file));
    for file in others.iter().take_while(|_| !files.is_empty()) {
        if let Err(error @ ReadError::Packed(_)) = open::read(file) {
            list.problems.push(format!("{file} {error}"));
        }
    }
    files.first()?;
    add_files(&mut list, files);
    Some(show(&list, "the newest file of the same cluster", json))
}

fn find_files(path: &Path, depth: usize, files: &mut BTreeSet<String>, problems: &mut Vec<String>) {
    match fs::read_dir(path) {
        _ if files.len() >= FILES_MAX => {}
        Ok(entries) => entries
            .flatten()
            .take_while(|_| depth > 0)
            .for_each(|entry| find_files(&entry.path(), depth - 1, files, problems)),
        Err(error) if error.kind() == std::io::ErrorKind::NotADirectory => {
            if let Err(error) = rustix::fs::access(path, rustix::fs::Access::READ_OK) {
                problems.push(format!("{} cannot be read: {error}", path.display()));
            }
            files.insert(path.display().to_string());
            problems.extend((files.len() == FILES_MAX).then(|| {
                format!("only {FILES_MAX} files were looked at: name a smaller directory")
            }));
        }
        Err(error) => problems.push(format!("{} cannot be read: {error}", path.display())),
    }
}

fn add_files(list: &mut SnapshotList, files: BTreeSet<String>) {
    let mut read = Vec::new();
    for file in files {
        match open::read(&file) {
            Ok(database) => read.push((file, database)),
            Err(error) => list.problems.push(format!("{file} {error}")),
        }
    }
    read.sort_by_key(|(_, database)| Reverse((database.revision, database.has_checksum)));
    for (file, database) in &read {
        let newest = read
            .iter()
            .find(|(_, other)| Origin::of(database, &[], Some(other)) == Origin::Own);
        let differences = newest.map(|(_, newest)| KeyDifferences::between(database, newest));
        list.snapshots.push(ListedSnapshot::new(
            file.clone(),
            database,
            None,
            differences.as_ref(),
        ));
    }
}

fn of_cluster(inventory: Inventory) -> anyhow::Result<SnapshotList> {
    let survey = driver::runtime()?.block_on(async {
        let (env, name) = (
            Environment::new(Arc::new(inventory), Secrets::default()),
            HostName::from(LOCAL),
        );
        let outputs = session::EarlierOutputs::default();
        let context = Context::new(
            &env,
            &name,
            env.host(&name).map_err(bad_input)?,
            &outputs,
            READING_MAX,
        );
        let mut survey =
            SourceSurvey::of_snapshots(&context, GROUP, observe_all(&context, GROUP).await).await;
        survey.add_current(&context).await;
        env.hosts.close().await;
        anyhow::Ok(survey)
    })?;
    let ranking = survey.ranking();
    let snapshots = ranking
        .sources
        .iter()
        .filter(|judged| judged.source.is_snapshot())
        .map(|judged| {
            let source = judged.source;
            let listed = ListedSnapshot::new(
                format!("{}:{}", source.host, source.path),
                &source.database,
                Some(judged.origin),
                judged.differences.as_ref(),
            );
            ListedSnapshot {
                keys: listed.keys.filter(|_| source.has_keys),
                ..listed
            }
        });
    let alarm = ranking.ahead.map(|ahead| {
        format!(
            "ALARM: {} is ahead of the cluster, which has lost data",
            ahead.name
        )
    });
    Ok(SnapshotList {
        snapshots: snapshots.collect(),
        problems: alarm.into_iter().chain(survey.problems.clone()).collect(),
    })
}

fn show(list: &SnapshotList, compared_with: &str, json: bool) -> anyhow::Result<Exit> {
    let has_usable = list
        .snapshots
        .iter()
        .any(|one| one.keys != Some(0) && one.origin != Some(Origin::Foreign.as_str()));
    let exit = match list.problems.first() {
        _ if has_usable => Exit::Done,
        Some(_) => Exit::Unreadable,
        None => Exit::UnusableBackup,
    };
    if json {
        return print_json(&EtcdOutput::List(list)).map(|()| exit);
    }
    let mut page = TextPage::default();
    page.paragraph(&format!(
        "{} of etcd, compared with {compared_with}",
        text::words::count(list.snapshots.len() as u64, "snapshot")
    ));
    let place = |one: &ListedSnapshot| {
        one.file
            .rsplit_once('/')
            .map_or(".", |(directory, _)| directory)
            .to_owned()
    };
    for directory in list.snapshots.iter().map(place).collect::<BTreeSet<_>>() {
        page.blank();
        page.paragraph(&directory);
        for one in list.snapshots.iter().filter(|one| place(one) == directory) {
            let whose = one.origin.map_or_else(
                || format!("members {}", one.members.iter().joined_or(" ", "unknown")),
                |origin| format!("origin {origin}"),
            );
            let name = one.file.rsplit('/').next().unwrap_or_default();
            page.hanging(
                "  ",
                &format!(
                    "{name}: revision {}, {whose}{}",
                    one.revision,
                    text_if(!one.has_checksum, ", NO CHECKSUM")
                ),
            );
            let effect = one
                .effect
                .iter()
                .flatten()
                .zip(KeyChange::ALL)
                .map(|(brief, change)| format!("{} {brief}", change.restore_verb()));
            page.hanging(
                "      ",
                &effect.joined_or("; ", "not compared: its loss is unknown"),
            );
        }
    }
    page.blank();
    list.problems
        .iter()
        .for_each(|problem| page.hanging("! ", problem));
    page.paragraph("To see the objects or keys: firstlight backup diff OLDER NEWER");
    print(page.text()).map(|()| exit)
}
