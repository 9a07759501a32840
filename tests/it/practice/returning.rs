//! A dead host returns with its old log after the others were restored. The tests show the resulting fault, and the kind of
//! log that prevents it.

use std::collections::BTreeSet;

use crate::{
    aurora::logs::disk::write_recorded,
    practice::{TestCluster, ids, up},
};
use logs::replog::{
    ActionKind, DirSource as _, LogAction, MemoryDir, OldEnds, ReplicaSource, inspect, rebuild,
};
use practice::{
    ControlVerb, PlannedScheduler, Scenario,
    replica_store::{Directory, ReplicaStore, write_initialized, write_starting_at},
};
use testing::replicas::directory;

/// Restores the newest backup on the first two hosts while the third is dead. The third then returns and leads first.
/// Returns the running tasks according to that leader, to the old state, and to the backup.
fn returning(begins_beyond: bool) -> [BTreeSet<String>; 3] {
    let up = up(Scenario::Healthy, 3, false);
    up.leader();
    let old = up.running();
    let schedulers = up.schedulers().to_vec();
    let [living @ .., dead] = schedulers.as_slice() else {
        panic!("{schedulers:?}")
    };
    schedulers
        .iter()
        .for_each(|scheduler| up.serve(scheduler, ControlVerb::Stop));
    up.isolate_from_mesos();
    let dir = |name: &str| up.cluster.layout().home(name).log_dir();
    // A cluster that has run for a while has written more positions than a restore does. Otherwise the states may mix.
    let (mut store, found) = ReplicaStore::open(&dir(&dead.name)).unwrap();
    for position in found.end + 1..found.end + 50 {
        let (promised, kind) = (found.promised, Some(ActionKind::Nop { tombstone: false }));
        let action = LogAction {
            position,
            promised,
            performed: Some(promised),
            learned: Some(true),
            kind,
        };
        store.write_action(&action, &[]).unwrap();
    }
    drop(store);
    // The logs of the living hosts show where the dead host's log ends.
    let read = living.iter().map(|host| {
        (
            host.name.as_str(),
            inspect(&Directory::new(&dir(&host.name))).summary,
        )
    });
    let read: Vec<_> = read.collect();
    let begin = OldEnds::from_replicas(read.iter().map(|(name, summary)| (*name, Some(summary))))
        .safe_first_position()
        .unwrap();
    for host in living {
        std::fs::remove_dir_all(dir(&host.name)).unwrap();
        if begins_beyond {
            write_starting_at(&dir(&host.name), begin).unwrap();
        } else {
            write_initialized(&dir(&host.name)).unwrap();
        }
        up.serve(host, ControlVerb::Start);
    }
    let (leader, nothing) = up.unregistered_leader();
    assert_eq!(nothing, BTreeSet::new());
    let backup = ids(&up.stage(&leader), 9, &[2]);
    up.commit(&leader);
    let (_, restored) = up.unregistered_leader();
    assert_eq!(restored, backup);
    let seen = doctor(&up, &dead.name);
    let danger = if begins_beyond {
        "cannot bring its state back"
    } else {
        "its old state can replace theirs"
    };
    assert!(
        seen.contains("older than the restore") && seen.contains(danger),
        "{seen}"
    );
    living
        .iter()
        .for_each(|host| up.serve(host, ControlVerb::Stop));
    let now = comes_back_first(&up, dead, to_start(living, begins_beyond));
    [now, old, backup]
}

/// The living hosts that start after the old replica. A log that begins beyond it must be safe with all of them. To show the
/// fault, only one starts: two could answer first, and form a quorum without the old replica.
fn to_start(living: &[PlannedScheduler], begins_beyond: bool) -> &[PlannedScheduler] {
    if begins_beyond { living } else { &living[..1] }
}

/// Starts the old replica as the leader, and then the others. Returns the running tasks according to the leader's
/// state.
fn comes_back_first(
    up: &TestCluster,
    dead: &PlannedScheduler,
    others: &[PlannedScheduler],
) -> BTreeSet<String> {
    up.cluster.choose_leader(&dead.name).unwrap();
    up.serve(dead, ControlVerb::Start);
    others
        .iter()
        .for_each(|host| up.serve(host, ControlVerb::Start));
    up.unregistered_leader().1
}

/// The log of a real site up to a position, as files.
pub fn cut(name: &str, last: u64) -> MemoryDir {
    let (from, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    write_recorded(name, from.path());
    let (store, found) = ReplicaStore::open(from.path()).unwrap();
    let actions = store.read(found.begin..=last);
    let (mut store, _) = ReplicaStore::open(to.path()).unwrap();
    store.set_metadata(found.status, found.promised).unwrap();
    actions
        .iter()
        .for_each(|(action, bytes)| store.write_action(action, bytes).unwrap());
    drop(store);
    let source = Directory::new(to.path());
    let files = source.list().unwrap().into_iter();
    let files = files.map(|file| {
        (
            file.name.clone(),
            source.read(&file.name, u64::MAX).unwrap(),
        )
    });
    MemoryDir::new(name, files.collect())
}

/// Two hosts serve a log that was recovered from a replica that stopped early. The third host has later entries, and
/// returns. Returns the running tasks according to the recovered state, and after the host's return.
fn recovered(begins_beyond: bool) -> [BTreeSet<String>; 2] {
    let up = up(Scenario::Healthy, 3, false);
    let schedulers = up.schedulers().to_vec();
    let [living @ .., dead] = schedulers.as_slice() else {
        panic!("{schedulers:?}")
    };
    schedulers
        .iter()
        .for_each(|scheduler| up.serve(scheduler, ControlVerb::Stop));
    up.isolate_from_mesos();
    let dir = |name: &str| up.cluster.layout().home(name).log_dir();
    let lay = |name: &str, files: &[(String, Vec<u8>)]| {
        std::fs::remove_dir_all(dir(name)).unwrap();
        std::fs::create_dir(dir(name)).unwrap();
        files
            .iter()
            .for_each(|(file, bytes)| std::fs::write(dir(name).join(file), bytes).unwrap());
    };
    let newer = directory("site-2/older/aurora3");
    lay(
        &dead.name,
        &newer.files().clone().into_iter().collect::<Vec<_>>(),
    );
    let ends = OldEnds::from_replicas([("dead", Some(&inspect(&newer).summary))]);
    let older = cut("site-2/older/aurora1", 7);
    let parts = [ReplicaSource::new("older", &older)];
    let built = rebuild(
        &parts,
        None,
        begins_beyond.then(|| ends.safe_first_position().unwrap()),
    )
    .unwrap();
    let files: Vec<(String, Vec<u8>)> = built
        .files
        .into_iter()
        .map(|(name, bytes)| (name.to_owned(), bytes))
        .collect();
    for host in living {
        lay(&host.name, &files);
        up.serve(host, ControlVerb::Start);
    }
    let (_, first) = up.unregistered_leader();
    living
        .iter()
        .for_each(|host| up.serve(host, ControlVerb::Stop));
    let now = comes_back_first(&up, dead, to_start(living, begins_beyond));
    [first, now]
}

/// The result of `doctor` for this host's log.
fn doctor(up: &TestCluster, host: &str) -> String {
    let program = std::process::Command::new(crate::binary())
        .args(["doctor", "--json"])
        .arg(up.cluster.inventory_path())
        .output()
        .unwrap();
    let found: serde_json::Value = serde_json::from_slice(&program.stdout).unwrap();
    let rows = found["rows"].as_array().unwrap();
    let own = rows
        .iter()
        .find(|row| row["check"] == "log" && row["host"] == host);
    own.unwrap()["seen"].as_str().unwrap().to_owned()
}

#[test]
#[ignore = "long"]
fn an_old_replica_undoes_a_restore_into_a_blank_log() {
    let [now, old, backup] = returning(false);
    assert_eq!(now, old);
    assert_ne!(now, backup);
}

#[test]
#[ignore = "long"]
fn an_old_replica_cannot_undo_a_restore_that_begins_beyond_its_log() {
    let [now, old, backup] = returning(true);
    assert_eq!(now, backup);
    assert_ne!(now, old);
}

#[test]
fn a_newer_replica_cannot_replace_a_recovered_log_that_begins_beyond_it() {
    let [recovered, now] = recovered(true);
    assert!(!now.is_empty());
    assert_eq!(now, recovered);
}

/// A replica that has returned continues at the same positions as the others. Only its values show the difference.
#[test]
fn doctor_reports_a_replica_whose_values_differ_from_the_others() {
    let up = up(Scenario::Healthy, 3, false);
    let schedulers = up.schedulers().to_vec();
    for (at, scheduler) in schedulers.iter().enumerate() {
        up.serve(scheduler, ControlVerb::Stop);
        let dir = up.cluster.layout().home(&scheduler.name).log_dir();
        std::fs::remove_dir_all(&dir).unwrap();
        write_recorded(&format!("site-2/older/aurora{}", at + 1), &dir);
    }
    let seen = doctor(&up, "s3");
    assert!(
        seen.contains("the log on s3 differs from the others") && seen.contains("(8..14)"),
        "{seen}"
    );
}

#[test]
fn a_newer_replica_replaces_a_recovered_log_that_keeps_its_positions() {
    let [recovered, now] = recovered(false);
    assert_ne!(now, recovered);
}
