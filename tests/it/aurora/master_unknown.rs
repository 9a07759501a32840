//! The checks of a restore with a Mesos master that cannot say what runs, or that is wrong about the leader.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::aurora::kinds::{Shared, run_check, scheduler_state, server, world};
use actions::Environment;
use runbook::model::{HostName, Register};
use session::{EarlierOutputs, Finding, Report};

/// A master, and the schedulers `s1` and `s2`. Each answers with status 404 until it gets a text.
struct Site {
    world: Environment,
    master: Shared,
    master_url: String,
    schedulers: [Shared; 2],
}

impl Site {
    fn new() -> Self {
        let (master, schedulers) = (scheduler_state(None), [None, None].map(scheduler_state));
        let host = |name: &str, state: &Shared| json!({ "name": name, "reach": "local", "vars": { "api_url": server(state) } });
        Self {
            world: world(&json!([
                host("s1", &schedulers[0]),
                host("s2", &schedulers[1])
            ])),
            master_url: server(&master),
            master,
            schedulers,
        }
    }

    fn set_registered(&self, gauges: [u8; 2]) {
        for (scheduler, gauge) in self.schedulers.iter().zip(gauges) {
            scheduler.lock().unwrap().vars = format!("framework_registered {gauge}\n");
        }
    }

    /// Gives the master an agent, and these other members of its state.
    fn set_state(&self, mut state: Value) {
        state["version"] = "1.11.0".into();
        state["slaves"] = json!([{ "id": "a1", "hostname": "agent-1" }]);
        self.master.lock().unwrap().state = state.to_string();
    }

    async fn check_master(&self, registered: Option<bool>, known: &EarlierOutputs) -> Report {
        let check = json!({ "url": self.master_url, "among": "schedulers", "url_var": "api_url", "registered": registered });
        run_check(&self.world, json!({ "master": check }), known).await
    }

    async fn check(&self, kind: &str, mut fields: Value, known: &EarlierOutputs) -> Report {
        fields["master"] = self.master_url.clone().into();
        run_check(&self.world, json!({ kind: fields }), known).await
    }
}

fn framework(id: &str, active: bool) -> Value {
    let task = json!({ "id": "new-prod-web-0-0b0f", "name": "new/prod/web", "state": "TASK_RUNNING", "slave_id": "a1" });
    json!({ "id": id, "name": "Aurora", "active": active, "connected": active, "tasks": [task] })
}

fn register(name: &str, host: &str, outputs: Value) -> EarlierOutputs {
    let by_host = BTreeMap::from([(HostName::from(host), outputs)]);
    EarlierOutputs::from([(Register::from(name), by_host)])
}

#[tokio::test]
async fn the_schedulers_answer_for_a_master_that_cannot_be_asked() {
    let (site, nothing) = (Site::new(), EarlierOutputs::new());
    // A scheduler without an answer may be the registered one.
    let unread = site.check_master(Some(false), &nothing).await;
    assert_eq!(unread.finding, Finding::Unknown, "{unread:?}");
    for (gauges, registered, finding) in [
        ([0, 0], None, Finding::Holds),
        ([0, 0], Some(false), Finding::Holds),
        ([0, 0], Some(true), Finding::Fails),
        ([0, 1], Some(false), Finding::Fails),
        ([0, 1], Some(true), Finding::Holds),
    ] {
        site.set_registered(gauges);
        let report = site.check_master(registered, &nothing).await;
        assert_eq!(report.finding, finding, "{gauges:?}: {report:?}");
        assert_eq!(report.outputs["tasks"], "unknown");
    }
}

#[tokio::test]
async fn tasks_are_unknown_until_every_agent_is_back() {
    let site = Site::new();
    site.set_state(
        json!({ "frameworks": [framework("f", false)], "recovered_slaves": [{ "id": "a2" }] }),
    );
    let report = site.check_master(None, &EarlierOutputs::new()).await;
    assert_eq!(
        (&report.outputs["tasks"], &report.outputs["at_least"]),
        (&json!("unknown"), &json!(1)),
        "{report:?}"
    );
}

#[tokio::test]
async fn a_dead_leader_that_the_master_still_lists_is_not_registered() {
    let (site, nothing) = (Site::new(), EarlierOutputs::new());
    let mut excluded = EarlierOutputs::new();
    excluded
        .excluded_hosts
        .insert("s2".into(), "it lost power".into());
    site.set_state(json!({ "frameworks": [framework("f", true)] }));
    for (gauges, registered, with_excluded) in [
        ([0, 0], "no", Finding::Holds),
        ([0, 1], "yes", Finding::Fails),
    ] {
        site.set_registered(gauges);
        let counted = site.check_master(None, &nothing).await;
        assert_eq!(counted.outputs["registered"], registered, "{counted:?}");
        let guard = site.check_master(Some(false), &excluded).await;
        assert_eq!(guard.finding, with_excluded, "{guard:?}");
        // Without a dead host, it may be a scheduler that the inventory lacks.
        let guard = site.check_master(Some(false), &nothing).await;
        assert_eq!(guard.finding, Finding::Fails, "{guard:?}");
    }
}

#[tokio::test]
async fn backups_of_a_removed_framework_are_refused_without_reading_them() {
    let site = Site::new();
    let check = async |ids: &[&str]| {
        let entry =
            |id: &&str| json!({ "name": "b", "host": "s1", "fit": "yes", "framework_id": id });
        let entries: Vec<Value> = ids.iter().map(entry).collect();
        let known = register(
            "early",
            "s1",
            super::kinds::completed::<aurora_kinds::outputs::BackupList>(
                &json!({ "backups": entries }),
            ),
        );
        let fields = json!({ "backups": "early", "max_age": "2h" });
        site.check("newest_backup", fields, &known).await
    };
    assert_eq!(check(&["old"]).await.finding, Finding::Holds);
    site.set_state(json!({
        "frameworks": [framework("new", false)], "completed_frameworks": [{ "id": "old", "name": "Aurora" }],
    }));
    let refused = check(&["old"]).await;
    assert_eq!(refused.finding, Finding::Fails);
    assert!(
        refused.seen.contains("restart the leading Mesos master"),
        "{refused:?}"
    );
    assert_eq!(check(&["old", "new"]).await.finding, Finding::Holds);
}

#[tokio::test]
async fn the_confirmed_kills_say_what_is_unknown() {
    let (site, nothing) = (Site::new(), EarlierOutputs::new());
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("scheduler-backup-1");
    // A snapshot with a time, the framework id `f`, and no task.
    let snapshot = b"\x0a\x00\x01\0\0\x01\x90\0\0\0\0\x0c\x00\x06\x0b\x00\x01\0\0\0\x01f\0\0";
    std::fs::write(&path, snapshot).unwrap();
    let predict = async |confirmed: Option<&str>| {
        let fields = json!({ "backup": path, "kills_at_most": confirmed });
        site.check("impact", fields, &nothing).await
    };
    let blind = predict(None).await;
    assert_eq!(
        (blind.finding, &blind.outputs["kills"]),
        (Finding::Holds, &json!("an unknown number of")),
        "{blind:?}"
    );
    assert_eq!(predict(Some("1")).await.finding, Finding::Unknown);
    let unnumbered = predict(Some("an unknown number of")).await;
    assert_eq!(unnumbered.finding, Finding::Holds);

    site.set_state(
        json!({ "frameworks": [framework("f", false)], "recovered_slaves": [{ "id": "a2" }] }),
    );
    assert_eq!(predict(None).await.outputs["kills"], "at least 1");
    assert_eq!(predict(Some("at least 1")).await.finding, Finding::Holds);
    assert_eq!(predict(Some("0")).await.finding, Finding::Fails);

    site.set_state(json!({ "frameworks": [framework("f", false)] }));
    assert_eq!(predict(None).await.outputs["kills"], 1);
    // The master answers again, but nobody knows what ran before the commit.
    let known = register("doomed", "s1", blind.outputs);
    let compared = site
        .check("outcome", json!({ "prediction": "doomed" }), &known)
        .await;
    assert_eq!(compared.outputs["as_predicted"], "unknown", "{compared:?}");
}

#[tokio::test]
async fn only_an_exact_count_is_within_a_limit() {
    let (site, dir) = (Site::new(), tempfile::tempdir().unwrap());
    let path = dir.path().join("scheduler-backup-1");
    // A snapshot with a time, the framework id `f`, and no task.
    let snapshot = b"\x0a\x00\x01\0\0\x01\x90\0\0\0\0\x0c\x00\x06\x0b\x00\x01\0\0\0\x01f\0\0";
    std::fs::write(&path, snapshot).unwrap();
    let entry =
        json!({ "name": "b", "path": path, "host": "s1", "fit": "yes", "framework_id": "f" });
    let list = super::kinds::completed::<aurora_kinds::outputs::BackupList>(
        &json!({ "backups": [entry] }),
    );
    let known = register("early", "s1", list);
    let (busy, away) = (framework("f", false), json!([{ "id": "a2" }]));
    let mut idle = busy.clone();
    idle["tasks"] = json!([]);
    // The master's state, and the count of this backup.
    for (state, total) in [
        (None, "an unknown number of tasks"),
        (Some(json!({ "frameworks": [busy] })), "1 task"),
        (Some(json!({ "frameworks": [idle] })), "0 tasks"),
        (
            Some(json!({ "frameworks": [busy], "recovered_slaves": away })),
            "at least 1 task",
        ),
        (
            Some(json!({ "frameworks": [idle], "recovered_slaves": away })),
            "an unknown number of tasks",
        ),
    ] {
        if let Some(state) = state {
            site.set_state(state);
        }
        let commit = site
            .check("impact", json!({ "backup": path }), &known)
            .await;
        assert_eq!(commit.outputs["total"], total);
        let known = register("doomed", "s1", commit.outputs);
        let limit = site
            .check(
                "kill_limit",
                json!({ "at_most": "1", "predicted": "doomed" }),
                &known,
            )
            .await;
        assert_eq!(
            limit.finding == Finding::Holds,
            total.starts_with(['0', '1']),
            "{total}"
        );
    }
}

#[tokio::test]
async fn the_time_of_the_first_reconciliation_comes_from_the_flags_file() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("aurora-scheduler");
    let world = world(
        &json!([{ "name": "s1", "reach": "local", "vars": { "flags_file": file, "flags_form": "arguments" } }]),
    );
    let check = json!({ "replicas": "last", "master": server(&scheduler_state(None)), "flags_var": "flags_file" });
    for (flags, words) in [
        ("-cluster_name=west\n", "tasks 31m"),
        ("-reconciliation_schedule_spread=5mins\n", "tasks 6m"),
        (
            "-reconciliation_initial_delay=15secs\n-reconciliation_schedule_spread=15secs\n",
            "as soon as",
        ),
    ] {
        std::fs::write(&file, flags).unwrap();
        let known = register(
            "last",
            "s1",
            aurora_kinds::outputs::ReplicaOutputs::default().into(),
        );
        let report = run_check(&world, json!({ "unknown_tasks": check }), &known).await;
        let when = report.outputs["when_text"].as_str().unwrap();
        assert!(when.contains(words), "{flags}: {when}");
    }
}

#[tokio::test]
async fn a_gc_executor_kills_at_an_unknown_time() {
    let scheduler = scheduler_state(None);
    scheduler.lock().unwrap().vars =
        "jvm_prop_sun.java.command Main -gc_executor_path=/x\n".to_owned();
    let report = Site::new()
        .check(
            "sweep",
            json!({ "url": server(&scheduler) }),
            &EarlierOutputs::new(),
        )
        .await;
    assert_eq!(
        (report.finding, &report.outputs["at_ms"]),
        (Finding::Holds, &json!("unknown"))
    );
    assert!(report.seen.contains("by default an hour"), "{report:?}");
}
