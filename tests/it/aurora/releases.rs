//! Recordings of released Aurora: what its logs, backups and metrics say.

use std::{collections::BTreeMap, fs, process::Command};

use serde_json::{Value, json};

use super::kinds::{Shared, run_check, scheduler_state, server, world};
use actions::Environment;
use session::{EarlierOutputs, Finding};
use testing::releases::{ALL, file, unpack_log};

/// The host `s1`, and a server that has the recorded state of the master.
struct Site {
    dir: tempfile::TempDir,
    world: Environment,
    served: Shared,
    url: String,
    known: EarlierOutputs,
}

impl Site {
    fn of(recording: &str) -> Self {
        let served = scheduler_state(None);
        served.lock().unwrap().state = String::from_utf8(file(recording, "state.json")).unwrap();
        Self {
            dir: tempfile::tempdir().unwrap(),
            world: world(&json!([{ "name": "s1", "reach": "local", "vars": {} }])),
            url: server(&served),
            served,
            known: EarlierOutputs::new(),
        }
    }

    /// Runs a check, and keeps its outputs in a register.
    async fn check(&mut self, register: &str, kind: Value) -> Value {
        let report = run_check(&self.world, kind, &self.known).await;
        assert_eq!(report.finding, Finding::Holds, "{report:?}");
        let by_host = BTreeMap::from([("s1".into(), report.outputs.clone())]);
        self.known.insert(register.into(), by_host);
        report.outputs
    }

    async fn predict_start(&mut self, recording: &str) -> Value {
        unpack_log(recording, self.dir.path());
        self.check("last", json!({ "replica": { "path": self.dir.path() } }))
            .await;
        let start = json!({ "replicas": "last", "master": self.url, "backups": "early" });
        self.check("unknown", json!({ "unknown_tasks": start }))
            .await
    }

    async fn list_backup(&mut self, recording: &str) -> String {
        let dir = self.dir.path().join("backups");
        let path = dir.join("scheduler-backup-2027-01-03-01-00");
        fs::create_dir(&dir).unwrap();
        fs::write(&path, file(recording, "backup")).unwrap();
        self.check("early", json!({ "backups": { "dir": dir } }))
            .await;
        path.display().to_string()
    }

    async fn predict_restore(&mut self, recording: &str) -> Value {
        let backup = self.list_backup(recording).await;
        self.check(
            "doomed",
            json!({ "impact": { "backup": backup, "master": self.url } }),
        )
        .await
    }

    /// Returns the rows of `doctor` that only depend on the scheduler's metrics.
    fn doctor(&self, release: &str) -> Vec<Value> {
        let host = json!({ "name": "s1", "reach": "local", "vars": { "api_url": self.url, "session_dir": self.dir.path() } });
        let inventory = json!({
            "format": 1,
            "cluster": { "name": "west", "vars": { "version": release, "quorum": 2 } },
            "groups": { "schedulers": { "hosts": [host] } },
        });
        let path = self.dir.path().join("west.yaml");
        fs::write(&path, inventory.to_string()).unwrap();
        let ran = Command::new(crate::binary())
            .arg("doctor")
            .arg(path)
            .arg("--json")
            .env("XDG_STATE_HOME", self.dir.path())
            .output()
            .unwrap();
        let checked: Value =
            serde_json::from_slice(&ran.stdout).unwrap_or_else(|_| panic!("{ran:?}"));
        let rows = checked["rows"].as_array().unwrap().iter();
        rows.filter(|row| {
            ["scheduler", "version", "quorum"]
                .iter()
                .any(|check| row["check"] == *check)
        })
        .cloned()
        .collect()
    }
}

#[tokio::test]
async fn a_healthy_cluster_of_each_release_has_nothing_to_report() {
    for release in ALL {
        let mut site = Site::of(release);
        let start = site.predict_start(release).await;
        assert_eq!(
            (&start["kills"], &start["costs"]),
            (&json!(0), &Value::Null),
            "{release}: {start}"
        );
        // No metrics of the later releases were recorded.
        if ["0.7.0", "0.8.0"].contains(&release) {
            site.served.lock().unwrap().vars =
                String::from_utf8(file(release, "vars.txt")).unwrap();
            let rows = site.doctor(release);
            assert!(
                rows.len() == 3 && rows.iter().all(|row| row["state"] == "well"),
                "{rows:?}"
            );
        }
    }
}

#[tokio::test]
async fn doctor_finds_another_jar_and_a_missing_quorum_flag() {
    let site = Site::of("0.8.0");
    let vars = String::from_utf8(file("0.8.0", "vars.txt")).unwrap();
    site.served.lock().unwrap().vars = vars.replace("-native_log_quorum_size=2 ", "");
    let rows = site.doctor("0.22.0");
    let failed = rows.iter().filter(|row| row["state"] == "not_well");
    let failed: Vec<&Value> = failed.map(|row| &row["check"]).collect();
    assert_eq!(failed, ["version", "quorum"], "{rows:?}");
}

#[tokio::test]
async fn a_run_of_the_gc_executor_is_no_task() {
    let restore = Site::of("gc-run").predict_restore("gc-run").await;
    assert_eq!(
        (&restore["kills"], &restore["gone"]),
        (&json!(0), &json!([])),
        "{restore}"
    );
}

#[tokio::test]
async fn updates_that_are_only_in_sql_are_a_doubt_beside_the_exact_kills() {
    const DOUBT: &str = "updates are unknown, and may kill more";
    let mut site = Site::of("only-sql");
    let (start, restore) = (
        site.predict_start("only-sql").await,
        site.predict_restore("only-sql").await,
    );
    assert_eq!(
        (&start["kills"], &restore["total"]),
        (&json!(0), &json!("3 tasks"))
    );
    for text in [
        &start["costs"],
        &restore["goes_on"],
        &restore["rows"]["resumes"],
    ] {
        assert!(text.as_str().unwrap().contains(DOUBT), "{text}");
    }
}

#[tokio::test]
async fn a_job_that_an_older_log_lacks_is_named_before_and_after() {
    let mut site = Site::of("older-log");
    site.list_backup("older-log").await;
    site.check("before", json!({ "master": { "url": site.url } }))
        .await;
    let start = site.predict_start("older-log").await;
    let job = &start["killed_jobs"][0];
    assert_eq!(
        (&start["kills"], &job["job"], &job["owners"]),
        (
            &json!(2),
            &json!("web/prod/late"),
            &json!(["web@example.com"])
        )
    );

    let compare =
        json!({ "lost_tasks": { "since": "before", "master": site.url, "backups": "early" } });
    assert_eq!(
        site.check("gone", compare.clone()).await["so_far"],
        "no task so far"
    );
    let mut state: Value = serde_json::from_slice(&file("older-log", "state.json")).unwrap();
    let tasks = state["frameworks"][0]["tasks"].as_array_mut().unwrap();
    tasks.retain(|task| task["name"] != "web/prod/late");
    site.served.lock().unwrap().state = state.to_string();
    assert_eq!(
        site.check("gone", compare).await["so_far"],
        "2 tasks so far: web/prod/late (2; web@example.com)"
    );
}

#[tokio::test]
async fn nobody_is_told_to_resume_an_update_that_its_owner_has_paused() {
    let restore = Site::of("paused").predict_restore("paused").await;
    assert!(
        restore["reverted"]["updates"]
            .to_string()
            .contains("stays paused")
    );
    assert_eq!(restore["rows"]["pauses"], "");
    for list in ["to_act", "messages", "goes_on"] {
        assert!(
            !restore[list].to_string().contains("paused until")
                && !restore[list].to_string().contains("resume the update"),
            "{}",
            restore[list]
        );
    }
}

#[tokio::test]
async fn a_backup_that_no_log_was_compared_with_keeps_its_doubt_and_its_to_do() {
    let restore = Site::of("paused").predict_restore("paused").await;
    for (text, words) in [
        (&restore["rows"]["loses"], "any other change since"),
        (&restore["setbacks_text"], "Any other change since"),
        (&restore["to_act"], "all owners: check their changes since"),
    ] {
        assert!(text.to_string().contains(words), "{text}");
    }
}
