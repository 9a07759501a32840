//! Judges the directories of a member: whether the inventory names the right ones, and whether it can start with them.

use crate::member_host::{MemberHost, Printed};
use etcd_formats::{
    database::ReadError,
    member::{EtcdMemberFacts, MemberData},
    wal::{RaftFiles, WalReader, index_in_name},
};

const AS_THE_HOST: &str = "as this host sees it, not as its container does";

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

/// The files of a write-ahead log in order, each with its first index.
fn logs<'a>(facts: &'a Printed, name: &'a str) -> Vec<(u64, &'a str)> {
    let mut logs: Vec<_> = facts
        .all(name)
        .filter_map(|file| Some((index_in_name(file, ".wal")?, file)))
        .collect();
    logs.sort_by_key(|(_, file)| *file);
    logs
}

/// Reads the files of a member that does not answer, and makes the checks that etcd makes when it starts.
pub async fn read(host: &MemberHost<'_>, facts: &Printed, member: &mut EtcdMemberFacts) {
    if facts.all("snap").all(|file| file != "db") {
        member.data = MemberData::None;
        return;
    }
    let read = match host.read_database(&host.database_path()).await {
        Ok(read) => read,
        Err(error @ ReadError::Access(_)) => {
            return member.notes.push(format!("its database {error}"));
        }
        Err(ReadError::NoDatabase) => {
            return member.set_damage("its database is destroyed".to_owned());
        }
        Err(error) => return member.set_damage(format!("its database {error}")),
    };
    let database = read.database;
    member.set_revision(database.revision);
    member.keys = read.has_keys.then_some(database.keys.len() as u64);
    member.list = database.members.clone();
    member.id = host.listed().find_in(&member.list).map(|listed| listed.id);
    if member.data == MemberData::None {
        return;
    }
    let indexes = |ending| {
        facts
            .all("snap")
            .filter_map(|file| index_in_name(file, ending))
            .collect()
    };
    let mut files = RaftFiles {
        applied: database.applied_index,
        snapshots: indexes(".snap"),
        databases: indexes(".snap.db"),
        log: Vec::new(),
    };
    let directory = Some(host.var("wal_dir"))
        .filter(|dir| !dir.is_empty())
        .unwrap_or_else(|| host.var("data_dir") + "/member/wal");
    for (first, file) in logs(facts, "wal").into_iter().rev() {
        if files.reaches_start() {
            break;
        }
        let mut reader = WalReader::default();
        if let Err(why) = host
            .stream(&format!("{directory}/{file}"), |piece| reader.feed(piece))
            .await
        {
            return member
                .notes
                .push(format!("its write-ahead log was not checked: {why}"));
        }
        match reader.finish() {
            Ok(read) => {
                member.cluster_id = read.cluster_id;
                files.log.insert(0, (first, read));
            }
            Err(offset) => {
                member
                    .notes
                    .push(format!("the damage is at byte {offset} of {file}"));
                return member.set_damage("its write-ahead log is damaged".to_owned());
            }
        }
    }
    if let Some(why) = files.damage() {
        member.set_damage(why.to_owned());
    }
}
