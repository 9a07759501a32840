//! Recovery over ssh with data from a real site: the replicas of three real schedulers, their last backup and their logs.

use std::{
    fs,
    io::Read as _,
    path::{Path, PathBuf},
};

use serde_json::{Value, json};

use super::{init::Init, rig::Site};
use crate::{
    aurora::logs::disk::write_recorded,
    e2e::{
        cluster_checks::{Before, leader},
        rig::{RECOVERY_TIMEOUT, Rig, answers_text},
    },
};
use aurora::snapshot::{list_tasks, read_backup};
use practice::{Cluster, Scenario};
use testing::replicas::directory;

fn gunzip(packed: &Path) -> Vec<u8> {
    let mut bytes = Vec::new();
    flate2::read::GzDecoder::new(&fs::read(packed).unwrap()[..])
        .read_to_end(&mut bytes)
        .unwrap();
    bytes
}

/// Replaces the practice cluster's data with the site's. Only the first `left` replicas survive.
fn install_site_data(cluster: &Cluster, left: usize) {
    let logs = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/own-stops");
    let backups = directory("site/backups");
    let (name, backup) = backups.files().iter().next().unwrap();
    for (at, scheduler) in cluster.plan().schedulers.iter().enumerate() {
        let home = cluster.layout().home(&scheduler.name);
        let old: Vec<PathBuf> = fs::read_dir(home.backup_dir())
            .unwrap()
            .map(|one| one.unwrap().path())
            .collect();
        old.iter().for_each(|old| fs::remove_file(old).unwrap());
        fs::remove_dir_all(home.log_dir()).unwrap();
        fs::create_dir(home.log_dir()).unwrap();
        if at < left {
            write_recorded(&format!("site/aurora{}", at + 1), &home.log_dir());
        }
        fs::write(
            home.log_file(),
            gunzip(&logs.join(format!("aurora{}.log.gz", at + 1))),
        )
        .unwrap();
    }
    let led = cluster.layout().home("s2").backup_dir().join(name);
    fs::write(led, backup).unwrap();
    seed_master(&cluster.layout().master_state(), backup);
}

/// Gives the master the framework and the running tasks of this backup.
pub fn seed_master(master: &Path, backup: &[u8]) {
    let mut state: Value = serde_json::from_slice(&fs::read(master).unwrap()).unwrap();
    let framework = read_backup(backup).framework_id.unwrap();
    let own = state["frameworks"]
        .as_object()
        .unwrap()
        .values()
        .next()
        .unwrap()
        .clone();
    let runs = list_tasks(backup).unwrap().into_iter().filter(|task| task.status == "RUNNING").map(|task| {
        let known = json!({
            "id": task.id, "name": task.job, "framework_id": framework, "slave_id": "agent", "hostname": task.host,
            "state": "TASK_RUNNING", "since": 1_797_000_000.0, "until": null, "reason": null, "cpus": 0.1, "mem": 16.0, "disk": 8.0,
        });
        (known["id"].as_str().unwrap().to_owned(), known)
    });
    state["tasks"] = Value::Object(runs.collect());
    state["ended"] = json!([]);
    state["frameworks"] = json!({ (framework): own });
    fs::write(master, state.to_string()).unwrap();
}

fn site(left: usize) -> Option<(Site, Rig, Before)> {
    let (site, rig) = Site::up_with(Init::Runit, Scenario::Healthy, 3, |cluster| {
        install_site_data(cluster, left);
    })?;
    let before = Before::of(&rig);
    Some((site, rig, before))
}

#[test]
#[ignore = "long"]
fn a_real_backup_is_restored_over_ssh() {
    let Some((_site, rig, before)) = site(0) else {
        return;
    };
    let text = answers_text(Scenario::WipedLog).replace("at_most: 7", "at_most: 0");
    rig.start_recovery(&rig.file("answers.yaml", &text))
        .wait(RECOVERY_TIMEOUT)
        .expect(0);
    before.assert_recovered(&rig);
    assert_eq!(before.lost(&rig), Vec::<String>::new());
    assert!(!leader(&rig).is_empty());
    rig.verify();
}
