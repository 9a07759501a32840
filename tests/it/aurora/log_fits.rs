//! Whether a scheduler may start on its replica. The tests use real directories: those of a group that was restored while
//! one host was down, and that host's old log.

use std::{collections::BTreeMap, fs, path::Path};

use serde_json::json;

use crate::{
    aurora::kinds::{run_check, world},
    aurora::logs::disk::write_recorded,
};
use runbook::model::{HostName, Register};
use session::{EarlierOutputs, Finding};

/// Used in place of a directory, for a replica that cannot be read.
const UNREAD: &str = "?";

/// Checks whether the first scheduler of a group may start on its log.
async fn fits(dir: &Path, logs: [&str; 3], known: &EarlierOutputs) -> (Finding, String) {
    let entry = |at: usize| json!({ "name": format!("s{}", at + 1), "reach": "local", "vars": if logs[at] == UNREAD { json!({}) } else { json!({ "log_dir": dir.join(logs[at]) }) } });
    let world = world(&json!([entry(0), entry(1), entry(2)]));
    let asked = json!({ "log_fits": { "service": "scheduler", "among": "schedulers", "path_var": "log_dir", "quorum": "2", "judged": "last" } });
    let seen = run_check(&world, asked, known).await;
    (seen.finding, seen.seen)
}

#[tokio::test]
async fn no_scheduler_starts_on_a_log_that_could_overwrite_the_others() {
    let dir = tempfile::TempDir::new().unwrap();
    for (name, at) in [
        ("blank/r1", "one"),
        ("blank/r2", "two"),
        ("old", "old"),
        ("new", "blank"),
    ] {
        write_recorded(&format!("returning/{name}"), &dir.path().join(at));
    }
    fs::create_dir(dir.path().join("empty")).unwrap();
    let none = EarlierOutputs::new();
    for (logs, wanted, says) in [
        (
            ["one", "two", "empty"],
            Finding::Holds,
            "matches the quorum",
        ),
        // An empty replica copies the log from the others.
        (
            ["empty", "one", "two"],
            Finding::Holds,
            "matches the quorum",
        ),
        (
            ["old", "one", "two"],
            Finding::Fails,
            "older than the restore",
        ),
        (
            ["one", "empty", "empty"],
            Finding::Fails,
            "on only 1 of 3 replicas",
        ),
        (
            ["one", "blank", "blank"],
            Finding::Fails,
            "Nothing is started",
        ),
        (
            ["one", "gone/away", "gone/too"],
            Finding::Fails,
            "Nothing is started",
        ),
    ] {
        let (finding, seen) = fits(dir.path(), logs, &none).await;
        assert!(
            finding == wanted && seen.contains(says),
            "{logs:?}: {finding:?}, {seen}"
        );
    }
    // The earlier verdict is valid as long as the logs are unchanged.
    let mut judged = BTreeMap::new();
    for (host, log) in [("s1", "blank"), ("s2", "one"), ("s3", "two")] {
        let world = world(&json!([{ "name": "s1", "reach": "local" }]));
        let read = run_check(
            &world,
            json!({ "replica": { "path": dir.path().join(log) } }),
            &none,
        )
        .await;
        judged.insert(HostName::from(host), read.outputs);
    }
    let known = EarlierOutputs::from([(Register::from("last"), judged)]);
    let says = async |logs: [&str; 3]| fits(dir.path(), logs, &known).await;
    let (finding, seen) = says(["blank", "one", "two"]).await;
    assert!(
        finding == Finding::Holds && seen.starts_with("every log is unchanged"),
        "{seen}"
    );
    // A scheduler with an unchanged log may start even if a stopped replica was replaced. The replaced one may not start.
    let (finding, seen) = says(["blank", "old", "two"]).await;
    assert!(
        finding == Finding::Holds && seen.contains("no running scheduler contradicts it"),
        "{seen}"
    );
    assert_eq!(says(["old", "one", "two"]).await.0, Finding::Fails);
    // Two replicas have different states, one of them is in use, and the third replica cannot be read.
    let lock = fs::File::options()
        .read(true)
        .write(true)
        .create(true)
        .truncate(false)
        .open(dir.path().join("old/LOCK"));
    let lock = lock.unwrap();
    rustix::fs::fcntl_lock(&lock, rustix::fs::FlockOperation::LockExclusive).unwrap();
    let judged = known.values().next().unwrap().clone();
    let one = BTreeMap::from([(HostName::from("s1"), judged[&HostName::from("s2")].clone())]);
    let known = EarlierOutputs::from([(Register::from("last"), one)]);
    let (finding, seen) = fits(dir.path(), ["one", "old", UNREAD], &known).await;
    assert!(
        finding == Finding::Fails && seen.contains("with another state, and the log on s3"),
        "{finding:?}: {seen}"
    );
}
