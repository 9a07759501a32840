//! Judges the directories of a member: whether the inventory names the right ones, and whether it can start with them.

use std::{collections::BTreeMap, sync::Mutex};

use crate::{
    files::{FileVersion, ReadDatabase},
    member_host::{MemberHost, Printed},
    observe::{Depth, host_facts},
};
use etcd_formats::{
    database::ReadError,
    log_witness::Comparison,
    member::{EtcdMemberFacts, ListedMember, MemberData},
    raft_state::RaftState,
    replay::part_for,
    wal::{RaftFiles, WalFile, WalReader, index_in_name},
};

use hosts::lock;

/// Without v2 keys, such a file has some kilobytes.
const RAFT_SNAPSHOT_BYTES_MAX: usize = 64 << 20;
const AS_THE_HOST: &str = "for a container, write the path on the host";

/// If a member starts on restored data with its old write-ahead log, it replays that log, and so undoes the restore.
pub fn wrong_directory(host: &MemberHost<'_>, facts: &Printed) -> Option<String> {
    let (data_dir, wal_dir) = (host.var("data_dir"), host.var("wal_dir"));
    let used_data = facts.get("data-dir");
    let is_default = |wal: &str| {
        [used_data, Some(data_dir.as_str())]
            .iter()
            .flatten()
            .any(|data| {
                wal.trim_end_matches('/') == format!("{}/member/wal", data.trim_end_matches('/'))
            })
    };
    let used_wal = facts.get("wal-dir").filter(|wal| !is_default(wal));
    let is_known = facts.has("flags-known");
    if let Some(used) = used_data.filter(|_| is_known && facts.has("other-data-dir")) {
        return Some(format!(
            "this member uses --data-dir={used}, which is not {data_dir}: correct data_dir in the inventory ({AS_THE_HOST})"
        ));
    }
    if wal_dir.is_empty() {
        let add = |used: &str| {
            format!(
                "the write-ahead log is in {used}, not in {data_dir}: add `wal_dir: {used}` to the inventory ({AS_THE_HOST})"
            )
        };
        let stray = facts.get("stray-wal").map(|found| format!("{}. If that log belongs to another member, create an empty directory {data_dir}/member/wal instead", add(found)));
        return used_wal.map(add).or(stray);
    }
    match used_wal {
        None if is_known => Some(format!(
            "this member has no --wal-dir: remove `wal_dir: {wal_dir}` from the inventory"
        )),
        Some(used) if is_known && facts.has("other-wal-dir") => Some(format!(
            "this member uses --wal-dir={used}, which is not {wal_dir}: correct wal_dir in the inventory ({AS_THE_HOST})"
        )),
        _ if logs(facts, "wal").is_empty() && !logs(facts, "default-wal").is_empty() => {
            Some(format!(
                "the write-ahead log is in {data_dir}/member/wal, not in {wal_dir}: correct wal_dir in the inventory"
            ))
        }
        _ => None,
    }
}

/// Doubts a directory without data. Of a stopped member, only its log is evidence.
pub async fn started_elsewhere(host: &MemberHost<'_>, facts: &Printed) -> Option<String> {
    if facts.has("member-dir") || facts.has("flags-known") {
        return None;
    }
    let outputs = facts.get("log-outputs").unwrap_or_default();
    let log = host
        .ask(include_str!("scripts/log.sh"), &[outputs, "start"])
        .await
        .ok()?;
    Some(format!(
        "the member's last start used {}, but data_dir is {}, which has no data: correct data_dir in the inventory",
        log.get("started-in")?,
        host.var("data_dir")
    ))
}

fn logs<'a>(facts: &'a Printed, name: &'a str) -> Vec<(u64, &'a str)> {
    in_order(facts.all(name))
}

/// The files of a write-ahead log in order, each with its first index.
fn in_order<'a>(names: impl Iterator<Item = &'a str>) -> Vec<(u64, &'a str)> {
    let logs = names.filter_map(|file| Some((index_in_name(file, ".wal")?, file)));
    let mut logs: Vec<_> = logs.collect();
    logs.sort_by_key(|(_, file)| *file);
    logs
}

/// Reads the files of a member that does not answer, and makes the checks that etcd makes when it starts.
pub async fn read(host: &MemberHost<'_>, facts: &Printed, member: &mut EtcdMemberFacts) {
    let applied = read_database(host, facts, member).await;
    let checked = read_raft_files(host, facts, applied, member).await;
    member.id = host.listed().find_in(&member.list).map(|listed| listed.id);
    if member.data == MemberData::Yes || member.has_v2_keys && member.revision.is_some() {
        match checked {
            Ok((cluster_id, damage)) => {
                member.cluster_id = cluster_id;
                damage
                    .into_iter()
                    .for_each(|why| member.set_damage(why.to_owned()));
            }
            Err(why) => member
                .notes
                .push(format!("its write-ahead log was not checked: {why}")),
        }
    }
    // A start writes an empty database in place of a missing one, and then fails.
    let last_snapshot = snapshot_files(facts).snapshots.into_iter().max();
    if member.data == MemberData::None
        && !member.has_v2_keys
        && facts.has("wal")
        && last_snapshot > applied
    {
        member.set_damage("its database is empty, but its log is not".to_owned());
    }
    member.has_only_log = facts.has("wal") && member.data.is_gone();
}

/// Judges the database of a member that takes no writes: by itself, and against its log.
pub async fn ask_log(host: &MemberHost<'_>, facts: &Printed, member: &mut EtcdMemberFacts) {
    if member.damage.is_some() && member.revision.is_none() || !facts.has("member-dir") {
        return;
    }
    let comparing = async {
        match host.read_database(&host.database_path()).await {
            Ok(ReadDatabase {
                database,
                has_keys: true,
            }) => {
                let files = read_writes(host, facts).await?;
                let found = Comparison::of(part_for(&files, Some(&database)), &database);
                Ok(found.describe().map_or(Ok(found.since), Err))
            }
            Ok(_) => Err(
                "it is too large to be read from here. The helper reads it on its host".to_owned(),
            ),
            Err(ReadError::Access(why)) => Err(why),
            Err(damage) => Ok(Err(damage.to_string())),
        }
    };
    let found = tokio::time::timeout(host.context.time_left() * 3 / 4, comparing).await;
    match found.unwrap_or_else(|_| Err("that takes too long".to_owned())) {
        Ok(Ok(since)) => member.logged_since = since,
        Ok(Err(damage)) => {
            member.set_wrong_data(damage);
            member.has_only_log = facts.has("wal");
        }
        Err(_) if member.data != MemberData::Yes => {}
        Err(why) => member
            .notes
            .push(format!("its database was not compared with its log: {why}")),
    }
}

/// Adds what a running member does not tell: its v2 keys, and without a leader its list of members.
pub async fn complete(host: &MemberHost<'_>, facts: &Printed, member: &mut EtcdMemberFacts) {
    let mut on_disk = member.clone();
    if member.list.is_empty() && !member.has_leader() {
        read_database(host, facts, &mut on_disk).await;
    }
    if let Err(why) = read_raft_files(host, facts, None, &mut on_disk).await {
        member
            .notes
            .push(format!("its write-ahead log was not read: {why}"));
    }
    member.has_v2_keys = on_disk.has_v2_keys;
    if member.list.is_empty() {
        (member.list, member.is_list_in_doubt) = (on_disk.list, on_disk.is_list_in_doubt);
    }
}

/// Returns the index of its last entry.
async fn read_database(
    host: &MemberHost<'_>,
    facts: &Printed,
    member: &mut EtcdMemberFacts,
) -> Option<u64> {
    if facts.all("snap").all(|file| file != "db") {
        member.data = MemberData::None;
        return None;
    }
    match host.read_database(&host.database_path()).await {
        Ok(read) => {
            let database = read.database;
            member.set_revision(database.revision);
            member.keys = read.has_keys.then_some(database.keys.len() as u64);
            member.list = database
                .members
                .iter()
                .map(ListedMember::as_voter)
                .collect();
            member.is_list_in_doubt = true;
            return database.applied_index;
        }
        Err(error @ ReadError::Access(_)) => member.notes.push(format!("its database {error}")),
        Err(ReadError::NoDatabase) => member.set_damage("its database is destroyed".to_owned()),
        Err(
            error @ (ReadError::Missing(_)
            | ReadError::Sequence(_)
            | ReadError::NoIndex
            | ReadError::Lease),
        ) => {
            member.set_wrong_data(error);
        }
        Err(error) => member.set_damage(format!("its database {error}")),
    }
    None
}

/// Corrects the member's list and its v2 keys. Returns the id of its cluster, and why it cannot start with these files.
async fn read_raft_files(
    host: &MemberHost<'_>,
    facts: &Printed,
    applied: Option<u64>,
    member: &mut EtcdMemberFacts,
) -> Result<(Option<u64>, Option<&'static str>), String> {
    let mut files = RaftFiles {
        applied,
        ..snapshot_files(facts)
    };
    let mut damage = None;
    for (first, file) in logs(facts, "wal").into_iter().rev() {
        if files.reaches_start() || damage.is_some() {
            break;
        }
        let read = read_file(host, &log_directory(host), file, WalReader::default()).await?;
        if read.is_damaged {
            member
                .notes
                .push(format!("the damage is at byte {} of {file}", read.bytes));
            damage = Some("its write-ahead log is damaged");
        } else {
            files.log.insert(0, (first, read));
        }
    }
    let damage = damage.or(files.damage());
    let start = match damage {
        None => files.start_index(),
        Some(_) => files.snapshots.iter().copied().max().unwrap_or(0),
    };
    let snapshot = read_raft_snapshot(host, facts, start).await;
    let is_whole = damage.is_none() && snapshot.is_some();
    let mut state = snapshot.unwrap_or_default();
    files.replay(&mut state, start);
    member.take_raft_state(&state, is_whole);
    Ok((
        files.log.first().and_then(|(_, file)| file.cluster_id),
        damage,
    ))
}

fn snapshot_files(facts: &Printed) -> RaftFiles {
    let indexes = |ending| {
        facts
            .all("snap")
            .filter_map(|file| index_in_name(file, ending))
            .collect()
    };
    RaftFiles {
        snapshots: indexes(".snap"),
        databases: indexes(".snap.db"),
        ..RaftFiles::default()
    }
}

fn log_directory(host: &MemberHost<'_>) -> String {
    Some(host.var("wal_dir"))
        .filter(|dir| !dir.is_empty())
        .unwrap_or_else(|| host.var("data_dir") + "/member/wal")
}

/// The id of the cluster that the member's log belongs to.
pub async fn cluster_id(host: &MemberHost<'_>, facts: &Printed) -> Result<u64, String> {
    let files = read_whole_log(host, facts, WalReader::default).await?;
    let id = files.log.iter().find_map(|(_, file)| file.cluster_id);
    id.ok_or_else(|| format!("{} has no write-ahead log", log_directory(host)))
}

/// Reads the last files of the log, back to its last entry.
pub async fn read_log_end(host: &MemberHost<'_>) -> Result<RaftFiles, String> {
    let facts = host_facts(host, Depth::Quick).await?;
    read_end_in(host, &log_directory(host), facts.all("wal").collect()).await
}

/// The same for the files with these names in any directory.
pub async fn read_end_in(
    host: &MemberHost<'_>,
    directory: &str,
    names: Vec<&str>,
) -> Result<RaftFiles, String> {
    let mut files = RaftFiles::default();
    for (first, file) in in_order(names.into_iter()).into_iter().rev() {
        let read = read_file(host, directory, file, WalReader::default()).await?;
        files.log.insert(0, (first, read));
        if files.whole().end().is_some() {
            break;
        }
    }
    Ok(files)
}

/// By host and path. The outage does not wait again for the files that etcd has closed.
#[derive(Default)]
struct ClosedFiles(Mutex<BTreeMap<(String, String), (FileVersion, WalFile)>>);

/// Reads the whole log for a comparison.
pub async fn read_writes(host: &MemberHost<'_>, facts: &Printed) -> Result<RaftFiles, String> {
    let (directory, names) = (log_directory(host), logs(facts, "wal"));
    let (mut files, closed) = (
        RaftFiles::default(),
        host.context.env.caches.of::<ClosedFiles>(),
    );
    for (first, name) in &names {
        let key = (host.name().to_owned(), format!("{directory}/{name}"));
        let mut version = None;
        if names.last() != Some(&(*first, *name)) {
            version = host
                .version_of(&key.1)
                .await
                .map_err(|error| error.to_string())?;
        }
        let known = lock(&closed.0).get(&key).cloned();
        let file = match known.filter(|(then, _)| Some(*then) == version) {
            Some((_, file)) => file,
            None => {
                let file = read_file(host, &directory, name, WalReader::for_comparison()).await?;
                lock(&closed.0).extend(version.map(|version| (key, (version, file.clone()))));
                file
            }
        };
        files.log.push((*first, file));
    }
    Ok(files)
}

async fn read_file(
    host: &MemberHost<'_>,
    directory: &str,
    file: &str,
    mut reader: WalReader,
) -> Result<WalFile, String> {
    let path = format!("{directory}/{file}");
    host.stream(&path, |piece| reader.feed(piece)).await?;
    Ok(WalFile {
        name: file.to_owned(),
        ..reader.finish()
    })
}

/// Reads every file of the log, each with a new reader.
pub async fn read_whole_log(
    host: &MemberHost<'_>,
    facts: &Printed,
    reader: fn() -> WalReader,
) -> Result<RaftFiles, String> {
    let mut files = snapshot_files(facts);
    for (first, file) in logs(facts, "wal") {
        files.log.push((
            first,
            read_file(host, &log_directory(host), file, reader()).await?,
        ));
    }
    Ok(files)
}

/// The log of a young cluster begins with nothing, at index 0.
async fn read_raft_snapshot(
    host: &MemberHost<'_>,
    facts: &Printed,
    index: u64,
) -> Option<RaftState> {
    if index == 0 {
        return Some(RaftState::default());
    }
    let name = facts
        .all("snap")
        .find(|file| index_in_name(file, ".snap") == Some(index))?;
    let mut bytes = Vec::new();
    let take = |piece: &[u8]| {
        bytes.extend_from_slice(piece);
        bytes.len() < RAFT_SNAPSHOT_BYTES_MAX
    };
    host.stream(
        &format!("{}/member/snap/{name}", host.var("data_dir")),
        take,
    )
    .await
    .ok()?;
    RaftState::of_snapshot(&bytes)
}
