//! Incidents from a real site, with its replicas, and the complete procedure over ssh. The tests check which tasks run at
//! the end.

use std::{collections::BTreeMap, fs, path::Path};

use super::{init::Init, rig::Site, site::seed_master};
use crate::e2e::{
    cluster_checks::{Before, log_lines},
    rig::{RECOVERY_TIMEOUT, Rig, answers_text, wait_for},
    scenarios::outputs,
    survivor::recover,
};
use aurora::{
    log_entry::{LogEntry, Op, Reassembler},
    schema::SetOf,
    snapshot::encode_snapshot,
    types::{ScheduledTask, Snapshot},
};
use logs::replog::{MemoryDir, ReplicaSource, rebuild};
use practice::{Cluster, Scenario, replica_store::ReplicaStore};
use testing::replicas::directory;

const HOSTS: [&str; 3] = ["s1", "s2", "s3"];
/// When the backup was written, and its name.
const BACKUP_MS: i64 = 1_797_955_200_000;
const BACKUP: &str = "scheduler-backup-2026-12-22-16-00";

/// Replaces a scheduler's log directory with a replica's files.
fn replace_replica(dir: &Path, files: &MemoryDir) {
    fs::remove_dir_all(dir).unwrap();
    fs::create_dir(dir).unwrap();
    files
        .files()
        .iter()
        .for_each(|(name, bytes)| fs::write(dir.join(name), bytes).unwrap());
}

/// Two backups of the combined state of these replicas: from the middle of their log, and from its end.
fn states(replicas: &[&MemoryDir]) -> [Vec<u8>; 2] {
    let parts: Vec<ReplicaSource<'_>> = replicas
        .iter()
        .map(|source| ReplicaSource::new("one", *source))
        .collect();
    let dir = tempfile::tempdir().unwrap();
    for (name, bytes) in rebuild(&parts, None, None).unwrap().files {
        fs::write(dir.path().join(name), bytes).unwrap();
    }
    let (store, found) = ReplicaStore::open(dir.path()).unwrap();
    [u64::midpoint(found.begin, found.end), found.end].map(|last| {
        let payloads = store
            .read(found.begin..=last)
            .into_iter()
            .map(|(_, payload)| payload);
        let mut frames = Reassembler::new();
        let entries = payloads
            .filter(|payload| !payload.is_empty())
            .filter_map(|one| frames.push(&one).unwrap().entry);
        encode_snapshot(&replayed(entries))
    })
}

/// A scheduler's tasks after it has replayed these entries.
fn replayed(entries: impl Iterator<Item = LogEntry>) -> Snapshot {
    let (mut state, mut tasks) = (Snapshot::default(), BTreeMap::new());
    let keep = |task: ScheduledTask| (task.id().to_owned(), task);
    for entry in entries.map(|entry| entry.inflate().unwrap()) {
        let LogEntry::Transaction(changes) = entry else {
            if let Some(snapshot) = entry.into_snapshot().unwrap() {
                tasks = snapshot
                    .tasks
                    .iter()
                    .flat_map(|tasks| tasks.0.iter().cloned())
                    .map(keep)
                    .collect();
                state = snapshot;
            }
            continue;
        };
        for change in changes.into_operations().flatten() {
            match change {
                Op::SaveTasks(saved) => tasks.extend(saved.into_iter().map(keep)),
                Op::RemoveTasks(ids) => ids.iter().for_each(|id| drop(tasks.remove(id))),
                Op::SaveFrameworkId(id) => {
                    state.metadata.get_or_insert_default().framework_id = Some(id);
                }
                _ => {}
            }
        }
    }
    state.timestamp_ms = BACKUP_MS;
    state.tasks = Some(SetOf(tasks.into_values().collect()));
    state
}

/// Starts the practice cluster with an incident's replicas, and a backup from the middle of their log. The master runs the
/// tasks that exist at the end of the log.
fn start_incident(
    scenario: Scenario,
    replicas: [Option<&MemoryDir>; 3],
    whole: &[&MemoryDir],
) -> Option<(Site, Rig, Before)> {
    let prepare = |cluster: &Cluster| {
        let [backup, now] = states(whole);
        for (name, replica) in HOSTS.iter().zip(replicas) {
            let home = cluster.layout().home(name);
            replace_replica(
                &home.log_dir(),
                replica.unwrap_or(&MemoryDir::new("wiped", BTreeMap::new())),
            );
            fs::write(home.log_file(), "").unwrap();
            for old in fs::read_dir(home.backup_dir()).unwrap() {
                fs::remove_file(old.unwrap().path()).unwrap();
            }
        }
        fs::write(
            cluster.layout().home("s1").backup_dir().join(BACKUP),
            backup,
        )
        .unwrap();
        seed_master(&cluster.layout().master_state(), &now);
    };
    let (site, rig) = Site::up_with(Init::Runit, scenario, 3, prepare)?;
    let before = Before::of(&rig);
    Some((site, rig, before))
}

/// The tasks that the master was told to kill.
fn killed(rig: &Rig) -> Vec<String> {
    let lines = fs::read_to_string(rig.cluster().layout().master_kills()).unwrap_or_default();
    lines.lines().map(str::to_owned).collect()
}

/// Waits until the scheduler that leads has compared its tasks with those of the master.
fn wait_for_reconciliation(rig: &Rig) {
    let compared = "Performing implicit reconciliation";
    wait_for(
        "the first implicit reconciliation",
        RECOVERY_TIMEOUT,
        || (log_lines(rig, compared) > 0).then_some(()),
    );
}

/// Recovers the log from the damaged replicas, and asserts that all tasks still run.
fn recovers_everything(rig: &Rig, before: &Before, from: &str) {
    recover(rig, &answers_text(Scenario::LostQuorum)).expect(9);
    let rebuilt = outputs(rig, "rebuilt");
    assert_eq!(
        (&rebuilt["from"], &rebuilt["loses"]),
        (&from.into(), &"nothing, as far as is known".into()),
        "{rebuilt}"
    );
    assert_eq!(rebuilt["kills"], 0, "{rebuilt}");
    wait_for_reconciliation(rig);
    before.assert_nothing_lost(rig);
    assert_eq!(killed(rig), Vec::<String>::new());
    assert!(
        rig.report().contains("no backup was restored"),
        "{}",
        rig.report()
    );
    rig.verify();
}

/// Of three replicas one was wiped, one opens and has ten holes, and one does not open and has every position.
#[test]
#[ignore = "long"]
fn a_log_is_recovered_from_a_replica_with_holes_and_a_damaged_one() {
    let replicas =
        ["aurora1", "aurora2", "aurora3"].map(|host| directory(&format!("site-2/holes/{host}")));
    let all = replicas.each_ref();
    let Some((_site, rig, before)) = start_incident(Scenario::Healthy, all.map(Some), &all) else {
        return;
    };
    recovers_everything(&rig, &before, "s2 and s3");
}
