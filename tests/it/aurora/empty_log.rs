//! A plain file in the place of an empty log. The tests use real directories of replicas.

use std::{fs, path::Path};

use serde_json::json;

use crate::aurora::{
    kinds::{run_knowing, single_host_world},
    logs::disk::write_recorded,
};
use session::{EarlierOutputs, Finding, Outcome};

/// The inventory's path ends with a slash.
async fn run(dir: &Path, verb: &str) -> Outcome {
    let path = format!("{}/db/", dir.display());
    let key = if verb == "bar" { "to" } else { "from" };
    let kind = json!({ "empty_log": { verb: { "path": path, key: format!("{path}.empty") } } });
    run_knowing(&single_host_world(), kind, EarlierOutputs::new()).await
}

async fn finding(dir: &Path, verb: &str) -> Finding {
    match run(dir, verb).await {
        Outcome::Done(report) => report.finding,
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn an_empty_log_gives_way_to_a_file_and_comes_back() {
    let dir = tempfile::tempdir().unwrap();
    let log = dir.path().join("db");
    write_recorded("returning/new", &log);
    for _ in 0..2 {
        assert_eq!(finding(dir.path(), "bar").await, Finding::Holds);
        assert!(log.is_file());
    }
    for _ in 0..2 {
        assert_eq!(finding(dir.path(), "unbar").await, Finding::Holds);
        assert!(log.join("CURRENT").is_file());
    }
}

#[tokio::test]
async fn a_log_with_data_is_never_touched() {
    let dir = tempfile::tempdir().unwrap();
    let log = dir.path().join("db");
    write_recorded("returning/old", &log);
    let outcome = run(dir.path(), "bar").await;
    assert!(matches!(outcome, Outcome::Refused { .. }), "{outcome:?}");

    fs::create_dir(dir.path().join("db.empty")).unwrap();
    assert_eq!(finding(dir.path(), "unbar").await, Finding::Fails);
    assert!(log.join("CURRENT").is_file());
}
