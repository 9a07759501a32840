//! The predicted impact of a restore: each entry of the table of fates, small random clusters against a naive model,
//! recorded backups against masters of several releases, exports, and malformed master states.

use std::collections::{BTreeMap, BTreeSet};

use aurora::author::Author;
use proptest::prelude::*;
use serde_json::{Value, json};

use aurora::{
    brief::{PartitionPolicy, TaskBrief},
    impact::{
        self, BackupSide, CsvRows, FrameworkFate, ImpactPrediction, ImpactVerdict, Instances,
        LiveSide, LiveStatus, MasterAnswer, RestoreImpact, RevertedChange, SchedulerSide, TaskFate,
        TaskTable, VersionCompatibility,
        outcome::{self, FrameworkOutcome},
    },
    mesos::state::{FrameworkStatus, MasterCounters, MasterState, MasterStateError, TaskState},
    snapshot,
    types::{MaintenanceMode, ResourceAggregate, ScheduleStatus as S, Snapshot, TaskEvent},
    value::{Struct, Value as Thrift},
};
use testing::{
    aurora::{backup, recorded_state},
    master_state::{FRAMEWORK, Row, framework_json, state_json, task_json},
};

const RELEASES: [&str; 6] = ["0.18.0", "0.22.0", "0.28.2", "1.1.0", "1.2.0", "1.6.1"];

/// 37 tasks of 9 jobs, with cron jobs, quotas, updates, hosts.
fn populated() -> BackupSide {
    BackupSide::read(backup("scheduler-backup-2026-11-22-16-04").as_slice()).unwrap()
}

fn parsed(state: &Value) -> MasterState {
    let text = state.to_string();
    let by_slice = MasterState::from_slice(text.as_bytes()).unwrap();
    assert_eq!(
        MasterState::from_reader(text.as_bytes()).unwrap(),
        by_slice,
        "a stream reads as a whole"
    );
    by_slice
}

fn live(release: &str, tasks: &[Row<'_>]) -> LiveSide {
    LiveSide::from_master(parsed(&state_json(
        release,
        vec![framework_json(release, FRAMEWORK, "Aurora", false, tasks)],
    )))
}

/// A backup of these tasks: id, job, instance, state.
fn backup_side(tasks: &[(&str, &str, i32, S)]) -> BackupSide {
    let mut side = BackupSide {
        timestamp_ms: Some(1_795_363_493_636),
        framework_id: Some(FRAMEWORK.to_owned()),
        build_version: Some("0.22.0".to_owned()),
        ..BackupSide::default()
    };
    for (id, job, instance, status) in tasks {
        side.add(&brief(id, job, *instance, *status));
    }
    side
}

fn brief<'a>(id: &'a str, job: &'a str, instance: i32, status: S) -> TaskBrief<'a> {
    let mut parts = job.split('/');
    TaskBrief {
        id,
        role: parts.next().unwrap_or_default(),
        environment: parts.next().unwrap_or_default(),
        name: parts.next().unwrap_or_default(),
        instance,
        status,
        host: Some("host-0.example.com"),
        agent_id: Some("agent-0"),
        contact_email: Some("owner@example.com"),
        cpus: Some(0.5),
        ram_mb: Some(128),
        disk_mb: Some(64),
        is_service: true,
        ..TaskBrief::default()
    }
}

#[test]
fn a_job_is_revived_only_if_it_was_killed_and_has_no_task() {
    let jobs = ["a/b/killed", "a/b/failed", "a/b/updated"];
    let side = backup_side(&jobs.map(|job| (job, job, 0, S::Running)));
    let mut state = state_json(
        "1.6.1",
        vec![framework_json("1.6.1", FRAMEWORK, "Aurora", false, &[])],
    );
    let task = |id: &str, job: &str, state: &str| json!({ "id": id, "name": job, "state": state, "slave_id": "agent-0" });
    let framework = &mut state["frameworks"][0];
    framework["tasks"] = json!([task("new", jobs[2], "TASK_RUNNING")]);
    framework["completed_tasks"] = json!([
        task(jobs[0], jobs[0], "TASK_KILLED"),
        task("before-the-backup", jobs[1], "TASK_KILLED"),
        task(jobs[1], jobs[1], "TASK_FAILED"),
        task(jobs[2], jobs[2], "TASK_KILLED"),
    ]);
    let revived = impact::revived_jobs(&side, &LiveSide::from_master(parsed(&state)));
    assert_eq!(Vec::from_iter(revived), [jobs[0]]);
}

#[test]
fn a_tasks_fate_follows_from_its_backup_state_and_live_state() {
    use TaskFate as F;
    let states = [
        LiveStatus::Running,
        LiveStatus::Gone,
        LiveStatus::Ended,
        LiveStatus::Ending,
        LiveStatus::Unreachable,
        LiveStatus::Unknown,
    ];
    let gone = [F::Ending, F::Unreachable, F::Unknown];
    let with = |runs, gone_, ended| [runs, gone_, ended, gone[0], gone[1], gone[2]].map(Some);
    let over = [
        F::EndedInBackup,
        F::History,
        F::History,
        F::Ending,
        F::Unreachable,
        F::History,
    ]
    .map(Some);
    let table = [
        (
            None,
            [
                Some(F::Killed),
                None,
                None,
                Some(F::Ending),
                Some(F::Unreachable),
                Some(F::Unknown),
            ],
        ),
        (
            Some(S::Running),
            with(F::Kept, F::Restarted, F::EndedMeanwhile),
        ),
        (
            Some(S::Starting),
            with(F::Starting, F::Restarted, F::EndedMeanwhile),
        ),
        (
            Some(S::Assigned),
            with(F::Assigned, F::Restarted, F::EndedMeanwhile),
        ),
        (
            Some(S::Restarting),
            with(F::Replaced, F::Restarted, F::EndedMeanwhile),
        ),
        (
            Some(S::Preempting),
            with(F::Replaced, F::Restarted, F::EndedMeanwhile),
        ),
        (
            Some(S::Draining),
            with(F::Replaced, F::Restarted, F::EndedMeanwhile),
        ),
        (
            Some(S::Partitioned),
            with(F::PartitionedBack, F::PartitionedGone, F::EndedMeanwhile),
        ),
        (
            Some(S::Killing),
            with(F::Killing, F::KillingGone, F::KillingGone),
        ),
        (
            Some(S::Pending),
            with(F::PendingRuns, F::Pending, F::Pending),
        ),
        (
            Some(S::Throttled),
            with(F::PendingRuns, F::Pending, F::Pending),
        ),
        (Some(S::Finished), over),
        (Some(S::Failed), over),
        (Some(S::Killed), over),
        (Some(S::Lost), over),
        (Some(S::Other(77)), with(F::Unknown, F::Unknown, F::Unknown)),
    ];
    for (status, fates) in table {
        for (truth, fate) in states.into_iter().zip(fates) {
            assert_eq!(
                impact::fate(status, truth),
                fate,
                "{status:?} in the backup, {truth:?}"
            );
        }
    }
    for fate in TaskFate::ALL {
        assert_eq!(serde_json::to_value(fate).unwrap(), json!(fate.name()));
        assert!(!fate.describe().is_empty());
        let kinds = [fate.is_killed(), fate.is_kept(), fate.is_unknown()];
        assert!(
            kinds.into_iter().filter(|so| *so).count() <= 1,
            "{fate:?} is of one kind"
        );
    }
}

#[test]
fn master_states_of_every_release_are_parsed() {
    let running = (
        "www-prod-web-3-0b0f",
        "www/prod/web",
        "TASK_RUNNING",
        "agent-0",
    );
    let away = (
        "www-prod-web-4-0b0f",
        "www/prod/web",
        "TASK_UNREACHABLE",
        "agent-9",
    );
    let over = (
        "www-prod-web-5-0b0f",
        "www/prod/web",
        "TASK_FINISHED",
        "agent-1",
    );
    for release in RELEASES {
        let name = if release < "0.28" {
            "TwitterScheduler"
        } else {
            "Aurora"
        };
        let state = parsed(&state_json(
            release,
            vec![framework_json(
                release,
                "F",
                name,
                false,
                &[running, away, over],
            )],
        ));
        assert_eq!(
            (state.version.as_deref(), state.is_leading()),
            (Some(release), Some(true))
        );
        let framework = state.framework("F").unwrap();
        assert_eq!(
            (framework.status, framework.is_aurora()),
            (FrameworkStatus::Disconnected, Some(true)),
            "{release}"
        );
        assert_eq!(framework.registered_ms, Some(1_795_000_000_123));
        let waits = framework.removal(Some(1_795_363_500_000)).unwrap();
        assert_eq!(
            waits.earliest_ms,
            Some(1_795_363_500_000 + 1_814_400_000),
            "{release}"
        );
        assert_eq!(framework.completed_tasks, 1);
        let unreachable = u64::from(release >= "1.2");
        assert_eq!(framework.tasks.len() as u64, 2 + unreachable, "{release}");
        assert_eq!(framework.tasks.alive().count() as u64, 1 + unreachable);
        let task = framework.tasks.find("www-prod-web-3-0b0f").unwrap();
        assert_eq!(
            (task.state, task.name),
            (TaskState::Running, "www/prod/web")
        );
        assert_eq!(state.agents.host(task.agent_id), Some("host-0.example.com"));
        assert_eq!(task.resources, (Some(0.5), Some(128.0), Some(64.0)));
        let newest = (release != "0.18.0").then_some(1_795_363_410_500);
        assert_eq!(task.newest_status_ms, newest);
    }
}

#[test]
fn framework_status_is_read_in_the_format_of_each_release() {
    let tasks = [("t", "a/b/c", "TASK_RUNNING", "agent-0")];
    // Up to 1.1, a framework that has not registered again after a master failover shows only through its tasks.
    let mut old = state_json("1.1.0", vec![]);
    old["unregistered_frameworks"] = json!([FRAMEWORK]);
    old["orphan_tasks"] = json!([task_json("1.1.0", tasks[0])]);
    let state = parsed(&old);
    let framework = state.framework(FRAMEWORK).unwrap();
    assert_eq!(
        (framework.status, framework.tasks.len()),
        (FrameworkStatus::Recovered, 1)
    );

    let mut recovered = framework_json("1.6.1", FRAMEWORK, "Aurora", false, &tasks);
    recovered["recovered"] = json!(true);
    let state = parsed(&state_json("1.6.1", vec![recovered]));
    assert_eq!(
        state.framework(FRAMEWORK).unwrap().status,
        FrameworkStatus::Recovered
    );

    for (active, connected, standing) in [
        (json!(true), json!(true), FrameworkStatus::Active),
        (json!(false), json!(true), FrameworkStatus::Inactive),
        (json!(false), json!(false), FrameworkStatus::Disconnected),
        (json!(true), Value::Null, FrameworkStatus::Active),
        (Value::Null, Value::Null, FrameworkStatus::Disconnected),
    ] {
        let mut framework = framework_json("1.6.1", FRAMEWORK, "Aurora", true, &[]);
        (framework["active"], framework["connected"]) = (active, connected);
        let state = parsed(&state_json("1.6.1", vec![framework]));
        assert_eq!(state.framework(FRAMEWORK).unwrap().status, standing);
    }

    let mut state = state_json(
        "1.6.1",
        vec![framework_json("1.6.1", "G", "Aurora", true, &[])],
    );
    state["completed_frameworks"] = json!([
        framework_json("1.6.1", FRAMEWORK, "Aurora", false, &[]),
        framework_json("1.6.1", "G", "Aurora", false, &[]),
    ]);
    let state = parsed(&state);
    assert_eq!(
        state.framework(FRAMEWORK).unwrap().status,
        FrameworkStatus::Removed
    );
    assert_eq!(
        state.framework("G").unwrap().status,
        FrameworkStatus::Active,
        "one that is there again is there"
    );
    assert_eq!(state.aurora_frameworks().count(), 1);
}

#[test]
fn malformed_states_are_refused_and_malformed_tasks_are_counted() {
    for (text, why) in [
        ("", "EOF"),
        ("<html>502</html>", "expected value"),
        ("{}", "lists no frameworks"),
        ("[]", "invalid"),
        ("null", "invalid"),
        (r#"{"frameworks": {}}"#, "a list of frameworks"),
        (r#"{"frameworks": [{"tasks": [{"id": 5}]}]}"#, "a text"),
        (r#"{"frameworks": [{"tasks": [{"id": "x"}"#, "EOF"),
        (
            r#"{"frameworks": [], "slaves": [{"id": "a", "hostname": []}]}"#,
            "a text",
        ),
    ] {
        let error = MasterState::from_slice(text.as_bytes()).unwrap_err();
        assert!(error.to_string().contains(why), "{text}: {error}");
        assert_eq!(
            matches!(error, MasterStateError::NoFrameworks),
            text == "{}"
        );
    }
    let deep = format!(r#"{{"x": {}, "frameworks": []}}"#, "[".repeat(200_000));
    assert!(MasterState::from_slice(deep.as_bytes()).is_err());
    let many = format!(r#"{{"frameworks": [{}{{}}]}}"#, "{},".repeat(20_000));
    assert!(
        MasterState::from_slice(many.as_bytes())
            .unwrap_err()
            .to_string()
            .contains("more than")
    );

    let long = "x".repeat(100_000);
    let mut framework = framework_json(
        "1.6.1",
        FRAMEWORK,
        "Aurora",
        false,
        &[("ok", "a/b/c", "TASK_RUNNING", "agent-0")],
    );
    let odd = [
        json!({ "id": long, "name": "a/b/c", "state": "TASK_RUNNING" }),
        json!({ "name": "a/b/c", "state": "TASK_RUNNING" }),
        json!({ "id": "twice", "name": "a/b/c", "state": "TASK_LOST", "resources": null }),
        json!({ "id": "twice", "name": "a/b/c", "state": "TASK_RUNNING", "labels": null, "statuses": null }),
        json!({ "id": "strange", "name": "a/b/c", "state": "TASK_DANCING", "statuses": [{ "timestamp": -1e300 }] }),
    ];
    framework["tasks"].as_array_mut().unwrap().extend(odd);
    let state = parsed(&state_json("1.6.1", vec![framework]));
    let tasks = &state.framework(FRAMEWORK).unwrap().tasks;
    assert_eq!((tasks.len(), tasks.ignored, tasks.duplicates), (3, 2, 1));
    assert_eq!(tasks.find("twice").unwrap().state, TaskState::Running);
    let impact = impact::assess(&backup_side(&[]), &LiveSide::from_master(state));
    assert_eq!(
        (
            impact.counts.get(TaskFate::Killed),
            impact.counts.get(TaskFate::Unknown)
        ),
        (2, 1)
    );
    assert!(
        impact.unknowns.iter().any(|note| note.code == "odd-tasks"),
        "{:?}",
        impact.unknowns
    );
}

#[test]
fn the_verdict_depends_on_the_status_of_the_framework() {
    let task = ("a-b-c-0-x", "a/b/c", "TASK_RUNNING", "agent-0");
    let backup = backup_side(&[
        ("a-b-c-0-x", "a/b/c", 0, S::Running),
        ("a-b-c-1-y", "a/b/c", 1, S::Finished),
    ]);
    let of = |id: &str, active| framework_json("1.6.1", id, "Aurora", active, &[task]);
    let judged = |backup: &BackupSide, state: Value| {
        impact::assess(backup, &LiveSide::from_master(parsed(&state)))
    };

    for (active, fate) in [
        (true, FrameworkFate::Active),
        (false, FrameworkFate::Disconnected),
    ] {
        let impact = judged(&backup, state_json("1.6.1", vec![of(FRAMEWORK, active)]));
        assert_eq!(
            (impact.framework.fate, impact.verdict),
            (fate, ImpactVerdict::KillsNone)
        );
        assert_eq!(
            (
                impact.framework.removed_at_ms,
                impact.framework.removal.is_some()
            ),
            (None, !active)
        );
    }

    let impact = judged(&backup, state_json("1.6.1", vec![of("other", true)]));
    assert_eq!(
        (impact.framework.fate, impact.verdict),
        (FrameworkFate::NotListed, ImpactVerdict::MustNotRestore)
    );
    assert_eq!(
        (
            impact.counts.get(TaskFate::Orphaned),
            impact.counts.get(TaskFate::Restarted)
        ),
        (1, 1)
    );
    assert_eq!(impact.framework.others.len(), 1);
    assert!(
        impact
            .warnings
            .iter()
            .any(|note| note.code == "another-framework")
    );

    let mut removed = state_json("1.6.1", vec![]);
    removed["completed_frameworks"] =
        json!([framework_json("1.6.1", FRAMEWORK, "Aurora", false, &[])]);
    let impact = judged(&backup, removed);
    assert_eq!(
        (impact.framework.fate, impact.verdict),
        (FrameworkFate::Removed, ImpactVerdict::MustNotRestore)
    );
    assert_eq!(
        (
            impact.counts.get(TaskFate::Stuck),
            impact.counts.get(TaskFate::History)
        ),
        (1, 1)
    );
    assert_eq!(impact.stops[0].code, "framework-removed");

    let without = BackupSide {
        framework_id: None,
        ..backup.clone()
    };
    let impact = judged(&without, state_json("1.6.1", vec![of(FRAMEWORK, false)]));
    assert_eq!(
        (impact.framework.fate, impact.verdict),
        (FrameworkFate::NotInBackup, ImpactVerdict::MustNotRestore)
    );
    assert_eq!(
        (
            impact.counts.get(TaskFate::Orphaned),
            impact.counts.get(TaskFate::Restarted)
        ),
        (1, 1)
    );

    // A standby of an early release returns empty lists. They do not mean that the framework is not listed.
    let mut standby = state_json("0.22.0", vec![]);
    standby["leader"] = json!("master@10.0.0.2:5050");
    let impact = judged(&backup, standby);
    assert_eq!(
        (impact.framework.fate, impact.verdict),
        (FrameworkFate::Unknown, ImpactVerdict::Unknown)
    );
    assert_eq!(
        (
            impact.counts.get(TaskFate::Unknown),
            impact.counts.get(TaskFate::History)
        ),
        (1, 1)
    );

    // The user may lack the permission to see every framework.
    let none = state_json("1.6.1", vec![]);
    let counted = |frameworks| {
        let counted = Some(MasterCounters {
            frameworks,
            active: 0,
            running: 0,
        });
        impact::assess(
            &backup,
            &LiveSide::from_master(MasterState {
                counters: counted,
                ..parsed(&none)
            }),
        )
        .framework
        .fate
    };
    assert_eq!(
        (counted(0), counted(1)),
        (FrameworkFate::NotListed, FrameworkFate::Unknown)
    );
    assert_eq!(
        judged(&backup, none.clone()).framework.fate,
        FrameworkFate::Unknown
    );

    // The user may not see every task either. The used resources of the agents reveal hidden tasks.
    let mut hidden = state_json("1.6.1", vec![of(FRAMEWORK, true)]);
    hidden["frameworks"][0]["tasks"] = json!([]);
    hidden["slaves"] =
        json!([{ "id": "agent-0", "hostname": "h", "used_resources": { "cpus": 2.5 } }]);
    assert_eq!(
        judged(&backup, hidden).framework.fate,
        FrameworkFate::Unknown
    );

    // After a failover of the master, before its agents are back.
    let mut early = state_json("1.6.1", vec![]);
    early["recovered_slaves"] = json!([{ "id": "agent-0", "hostname": "h" }]);
    early["slaves"] = json!([]);
    assert_eq!(judged(&backup, early).verdict, ImpactVerdict::Unknown);

    let silent = impact::assess(&backup, &LiveSide::without_answers("no connection"));
    assert_eq!(
        (silent.verdict, silent.live.running),
        (ImpactVerdict::Unknown, None)
    );
    assert!(
        silent
            .unknowns
            .iter()
            .any(|note| note.message.contains("no connection"))
    );
}

/// A master does not report when a scheduler disconnected, so the known times only bound the time of removal.
#[test]
fn the_time_of_framework_removal_is_reported_as_far_as_known() {
    let backup = backup_side(&[]);
    // The framework registered at 1,795,000,000 s, and its failover timeout is three weeks.
    let came_ms = 1_795_000_000_123;
    let weeks_ms = 1_814_400_000;
    let said = |at_ms: i64, stopped_ms: Option<i64>| {
        let live = LiveSide {
            at_ms: Some(at_ms),
            stopped_ms,
            ..live("1.6.1", &[])
        };
        let framework = impact::assess(&backup, &live).framework;
        (framework.removed_at_ms, framework.removal.unwrap())
    };
    let (at, words) = said(came_ms + 1000, None);
    assert!(
        at.is_none()
            && words.contains("21d after it lost the last one")
            && words.contains("not before 2026-12-"),
        "{words}"
    );
    let (at, words) = said(came_ms + 2 * weeks_ms, None);
    assert!(
        at.is_none() && words.ends_with("so it may be soon"),
        "{words}"
    );
    let stopped_ms = came_ms + weeks_ms;
    let (at, words) = said(stopped_ms + 1000, Some(stopped_ms));
    assert_eq!(at, Some(stopped_ms + weeks_ms));
    assert!(words.ends_with("so it may be soon"), "{words}");
}

#[test]
fn a_task_on_an_agent_that_has_not_reregistered_is_unknown() {
    let backup = backup_side(&[
        ("t0", "a/b/c", 0, S::Running),
        ("t1", "a/b/c", 1, S::Running),
    ]);
    let known = ("t1", "a/b/c", "TASK_RUNNING", "agent-1");
    let mut state = state_json(
        "1.6.1",
        vec![framework_json(
            "1.6.1",
            FRAMEWORK,
            "Aurora",
            false,
            &[known],
        )],
    );
    let impact = impact::assess(&backup, &LiveSide::from_master(parsed(&state)));
    assert_eq!(
        (
            impact.counts.get(TaskFate::Restarted),
            impact.counts.get(TaskFate::Kept)
        ),
        (1, 1)
    );
    state["recovered_slaves"] = json!([{ "id": "agent-0" }]);
    state["slaves"] = json!([{ "id": "agent-1", "hostname": "host-1" }]);
    let impact = impact::assess(&backup, &LiveSide::from_master(parsed(&state)));
    assert_eq!(
        (
            impact.counts.get(TaskFate::Unknown),
            impact.counts.get(TaskFate::Kept)
        ),
        (1, 1)
    );
    assert_eq!(impact.verdict, ImpactVerdict::Unknown);
}

#[test]
fn the_recorded_backup_is_compared_with_masters_of_every_release() {
    let side = populated();
    let statuses: BTreeMap<String, usize> =
        side.tasks.iter().fold(BTreeMap::new(), |mut all, task| {
            *all.entry(task.state.to_string()).or_default() += 1;
            all
        });
    assert_eq!(side.tasks.len(), 37);
    let running: Vec<(String, String)> = side
        .tasks
        .iter()
        .filter(|task| task.state == S::Running)
        .map(|task| (task.id.to_owned(), task.name.to_owned()))
        .collect();
    for release in RELEASES {
        // All tasks but the first still run. Two have started since, one of them with an id in the format of early
        // releases.
        let mut rows: Vec<Row<'_>> = running
            .iter()
            .skip(1)
            .map(|(id, job)| (id.as_str(), job.as_str(), "TASK_RUNNING", "agent-0"))
            .collect();
        rows.push((
            "1795363600000-www-prod-new-7-1f",
            "www/prod/new",
            "TASK_RUNNING",
            "agent-1",
        ));
        rows.push((
            "www-prod-new-9-2f",
            "www/prod/new",
            "TASK_STAGING",
            "agent-1",
        ));
        let impact = impact::assess(&side, &live(release, &rows));
        assert_eq!(impact.verdict, ImpactVerdict::Kills, "{release}");
        assert_eq!(
            (impact.kills(), impact.counts.get(TaskFate::Kept) as usize),
            (2, running.len() - 1),
            "{release}"
        );
        assert_eq!(
            impact.counts.get(TaskFate::Restarted),
            1 + statuses.get("ASSIGNED").copied().unwrap_or(0) as u64
                + statuses.get("STARTING").copied().unwrap_or(0) as u64
                + statuses.get("RESTARTING").copied().unwrap_or(0) as u64
                + statuses.get("PREEMPTING").copied().unwrap_or(0) as u64
                + statuses.get("DRAINING").copied().unwrap_or(0) as u64
        );
        let new = impact
            .by_job
            .iter()
            .find(|job| job.job == "www/prod/new")
            .unwrap();
        assert_eq!(
            new.instances[&TaskFate::Killed],
            Instances("7,9".to_owned())
        );
        assert_eq!(
            (new.killed_resources.cpus, new.killed_resources.ram_mb),
            (1.0, 256.0)
        );
        let killed: Vec<&str> = impact.tasks.ids_with(TaskFate::Killed).collect();
        assert_eq!(
            killed,
            ["1795363600000-www-prod-new-7-1f", "www-prod-new-9-2f"]
        );
        assert_eq!(
            impact
                .reverted
                .jobs
                .items
                .iter()
                .filter(|item| item.change == RevertedChange::Vanishes)
                .count(),
            1
        );
        assert!(
            !impact.reverted.cron_jobs.compared && impact.reverted.cron_jobs.in_backup == Some(2)
        );
        assert!(
            impact
                .reverted
                .cron_jobs
                .items
                .iter()
                .all(|item| item.change == RevertedChange::InBackup)
        );
    }
}

#[test]
fn crons_quotas_updates_and_maintenance_are_compared_with_a_scheduler() {
    let bytes = backup("scheduler-backup-2026-11-22-16-04");
    let snapshot: Snapshot = snapshot::decode_snapshot(&bytes).unwrap();
    let side = populated();
    let mut jobs: Vec<_> = side.cron_jobs.clone();
    let gone = jobs.remove(0);
    jobs[0].cron_schedule = Some("*/7 * * * *".to_owned());
    let mut new = gone.clone();
    new.key.as_mut().unwrap().name = "made-since".to_owned();
    jobs.push(new);
    let mut quotas: BTreeMap<String, ResourceAggregate> = BTreeMap::new();
    let stored = snapshot.quotas.clone().unwrap();
    for (n, quota) in stored.iter().enumerate() {
        let mut now = quota.quota.clone().unwrap();
        if n == 0 {
            now = ResourceAggregate {
                num_cpus: Some(1.25),
                ram_mb: Some(1),
                disk_mb: Some(1),
                ..Default::default()
            };
        } else if n == 1 {
            now = ResourceAggregate::default();
        }
        quotas.insert(quota.role.clone(), now);
    }
    quotas.insert(
        "brand-new".to_owned(),
        ResourceAggregate {
            num_cpus: Some(2.0),
            ..Default::default()
        },
    );
    let scheduler = SchedulerSide {
        version: Some("0.23.0-SNAPSHOT".to_owned()),
        jobs: Some(jobs),
        quotas: Some(quotas),
        updates: Some(Vec::new()),
        hosts: Some(
            [("elsewhere".to_owned(), MaintenanceMode::Drained)]
                .into_iter()
                .collect(),
        ),
        ..SchedulerSide::default()
    };
    let seen = LiveSide {
        scheduler: Some(scheduler),
        ..live("1.6.1", &[])
    };
    let impact = impact::assess(&side, &seen);
    let changes = |items: &[impact::RevertedItem]| {
        items
            .iter()
            .map(|item| item.change)
            .collect::<BTreeSet<_>>()
    };
    assert_eq!(
        impact.version.fit,
        VersionCompatibility::Same,
        "{:?}",
        impact.version
    );
    let crons = &impact.reverted.cron_jobs;
    assert!(crons.compared);
    assert_eq!(
        changes(&crons.items),
        [
            RevertedChange::Vanishes,
            RevertedChange::ComesBack,
            RevertedChange::Changes
        ]
        .into_iter()
        .collect()
    );
    assert!(
        crons
            .items
            .iter()
            .any(|item| item.words.contains("instead of */7")),
        "{crons:?}"
    );
    let quotas = &impact.reverted.quotas;
    assert_eq!(
        changes(&quotas.items),
        [
            RevertedChange::Vanishes,
            RevertedChange::ComesBack,
            RevertedChange::Changes
        ]
        .into_iter()
        .collect()
    );
    assert!(
        impact
            .reverted
            .maintenance
            .items
            .iter()
            .any(|item| item.name == "elsewhere" && item.change == RevertedChange::Vanishes)
    );
    let active = side.updates.len();
    assert_eq!(impact.reverted.updates.items.len(), active);
    assert!(
        impact
            .reverted
            .updates
            .items
            .iter()
            .all(|item| item.words.contains("does not exist now"))
    );
}

#[test]
fn backup_and_scheduler_versions_are_checked_for_compatibility() {
    use VersionCompatibility as V;
    for (from, by, in_sql, fit) in [
        (Some("0.22.0"), Some("0.22.0"), false, V::Same),
        (Some("0.22.0"), Some("0.22.1"), false, V::Reads),
        (Some("0.21.0"), Some("0.22.0"), false, V::Reads),
        (Some("0.22.0"), Some("0.21.0"), false, V::Breaks),
        (Some("0.22.0"), Some("0.20.0"), false, V::Breaks),
        (Some("0.20.0"), Some("0.19.1"), false, V::Breaks),
        (Some("0.17.0"), Some("0.20.0"), true, V::Breaks),
        (None, Some("0.20.0"), true, V::Breaks),
        (Some("0.17.0"), Some("0.19.0"), true, V::Reads),
        (Some("0.12.0"), Some("0.19.0"), false, V::Reads),
        (Some("0.12.0"), Some("0.22.0"), false, V::Breaks),
        (Some("0.17.0"), Some("0.12.0"), true, V::Breaks),
        (None, Some("0.22.0"), false, V::Unknown),
        (Some("0.22.0"), None, false, V::Unknown),
        (None, None, true, V::Unknown),
        (Some("0.22.0"), Some("rubbish"), false, V::Unknown),
    ] {
        let backup = BackupSide {
            build_version: from.map(str::to_owned),
            has_sql: in_sql,
            ..backup_side(&[])
        };
        let live = LiveSide {
            installed_version: by.map(str::to_owned),
            ..live("1.6.1", &[])
        };
        let judged = impact::assess(&backup, &live).version;
        assert_eq!(judged.fit, fit, "{from:?} by {by:?}: {judged:?}");
    }
}

/// A backup and a cluster with one or two tasks of each kind.
fn small() -> (BackupSide, LiveSide) {
    let backup = backup_side(&[
        ("www-prod-web-0-a", "www/prod/web", 0, S::Running),
        ("www-prod-web-1-b", "www/prod/web", 1, S::Running),
        ("www-prod-web-2-c", "www/prod/web", 2, S::Running),
        ("www-prod-web-3-d", "www/prod/web", 3, S::Pending),
        ("www-prod-web-4-e", "www/prod/web", 4, S::Draining),
        ("ads-test-job-0-f", "ads/test/job", 0, S::Killed),
    ]);
    let live = live(
        "1.6.1",
        &[
            (
                "www-prod-web-0-a",
                "www/prod/web",
                "TASK_RUNNING",
                "agent-0",
            ),
            (
                "www-prod-web-4-e",
                "www/prod/web",
                "TASK_RUNNING",
                "agent-0",
            ),
            (
                "www-prod-web-3-d",
                "www/prod/web",
                "TASK_RUNNING",
                "agent-0",
            ),
            (
                "ads-test-job-0-f",
                "ads/test/job",
                "TASK_RUNNING",
                "agent-1",
            ),
            (
                "www-prod-new-0-g",
                "www/prod/new",
                "TASK_RUNNING",
                "agent-1",
            ),
            (
                "www-prod-new-1-h",
                "www/prod/new",
                "TASK_STARTING",
                "agent-1",
            ),
            (
                "www-prod-new-2-i",
                "www/prod/new",
                "TASK_RUNNING",
                "agent-1",
            ),
            (
                "www-prod-new-7-j",
                "www/prod/new",
                "TASK_RUNNING",
                "agent-1",
            ),
        ],
    );
    (
        backup,
        LiveSide {
            at_ms: Some(1_795_363_493_636 + 7 * 3_600_000),
            ..live
        },
    )
}

#[test]
fn the_impact_is_exported_as_text_json_and_csv() {
    let (backup, live) = small();
    let impact = impact::assess(&backup, &live);
    let text = impact.to_text(80);
    insta::assert_snapshot!("impact_text", text);
    assert!(
        text.lines()
            .all(|line| line.chars().count() <= 80 || !line.trim().contains(' ')),
        "{text}"
    );
    insta::assert_snapshot!("impact_tasks_csv", impact.to_csv(CsvRows::Tasks));
    insta::assert_snapshot!("impact_jobs_csv", impact.to_csv(CsvRows::Jobs));
    let json = serde_json::to_string_pretty(&impact).unwrap();
    assert_eq!(
        serde_json::from_str::<RestoreImpact>(&json).unwrap(),
        impact
    );
    let web = impact
        .by_job
        .iter()
        .find(|job| job.job == "www/prod/new")
        .unwrap();
    assert_eq!(
        (web.owners.as_slice(), web.owners_by_role),
        (&["owner@example.com".to_owned()][..], true)
    );
    assert_eq!(web.instances[&TaskFate::Killed].0, "0-2,7");
}

#[test]
fn hostile_names_do_not_reach_a_terminal_or_a_formula() {
    let mut backup = backup_side(&[]);
    let mut task = brief("=cmd()|x\u{1b}[2J", "r\u{202e}/e/n\n", 0, S::Running);
    task.contact_email = Some("@SUM(1)");
    backup.add(&task);
    let impact = impact::assess(&backup, &live("1.6.1", &[]));
    let text = impact.to_text(80);
    assert!(
        !text.contains('\u{1b}') && !text.contains('\u{202e}'),
        "{text:?}"
    );
    let csv = impact.to_csv(CsvRows::Tasks);
    assert!(
        csv.contains("'=cmd()") && csv.contains("'@SUM") && !csv.contains('\u{1b}'),
        "{csv:?}"
    );
}

#[test]
fn names_are_protected_from_a_spreadsheet_only_on_request() {
    for (name, cell) in [
        ("007", r#""=""007""""#),
        ("1e5", r#""=""1e5""""#),
        ("mar-1", r#""=""mar-1""""#),
        ("TRUE", r#""=""TRUE""""#),
        ("market", "market"),
    ] {
        let backup = backup_side(&[("t", &format!("www/prod/{name}"), 0, S::Running)]);
        let impact = impact::assess(&backup, &live("1.6.1", &[]));
        for rows in [CsvRows::Tasks, CsvRows::Jobs] {
            assert!(impact.to_csv(rows).contains(&format!("www,prod,{name},")));
            let sheet = impact.to_spreadsheet(rows);
            assert!(sheet.contains(&format!("www,prod,{cell},")), "{sheet}");
        }
    }
}

#[test]
fn instance_numbers_are_shown_as_ranges() {
    for (numbers, text) in [
        (&[][..], ""),
        (&[0][..], "0"),
        (&[12, 0, 1, 2, 2, 3][..], "0-3,12"),
        (
            &[i32::MAX, i32::MIN, 5, 6][..],
            "-2147483648,5-6,2147483647",
        ),
    ] {
        assert_eq!(Instances::new(numbers).0, text);
    }
}

#[test]
fn the_outcome_is_compared_with_the_prediction() {
    let (backup, before) = small();
    let (impact, prediction) = impact::predict(&backup, &before);
    assert_eq!((prediction.kills, impact.kills()), (6, 6));
    let json = serde_json::to_string(&prediction).unwrap();
    let prediction: ImpactPrediction = serde_json::from_str(&json).unwrap();
    let mut ids = BTreeSet::new();
    prediction.for_each_task(|_, id, _| assert!(ids.insert(id.to_owned())));
    assert_eq!((ids.len(), prediction.unnamed), (10, 0));

    // As predicted: the killed tasks are gone, the lost tasks have replacements, and the framework is active.
    let after = [
        (
            "www-prod-web-0-a",
            "www/prod/web",
            "TASK_RUNNING",
            "agent-0",
        ),
        (
            "www-prod-web-1-B",
            "www/prod/web",
            "TASK_RUNNING",
            "agent-0",
        ),
        (
            "www-prod-web-2-C",
            "www/prod/web",
            "TASK_RUNNING",
            "agent-0",
        ),
        (
            "www-prod-web-3-d",
            "www/prod/web",
            "TASK_RUNNING",
            "agent-0",
        ),
        (
            "www-prod-web-4-E",
            "www/prod/web",
            "TASK_RUNNING",
            "agent-0",
        ),
    ];
    let seen = |active, tasks: &[Row<'_>]| {
        let framework = framework_json("1.6.1", FRAMEWORK, "Aurora", active, tasks);
        outcome::compare(
            &prediction,
            &LiveSide::from_master(parsed(&state_json("1.6.1", vec![framework]))),
        )
    };
    let none = LiveSide::from_master(parsed(&state_json(
        "1.6.1",
        vec![framework_json("1.6.1", FRAMEWORK, "Aurora", true, &[])],
    )));
    for (author, unexpected) in [(Author::Update, 0), (Author::Unknown, 1)] {
        let authors = outcome::ends_to_explain(&prediction, &none)
            .into_iter()
            .map(|id| (id, author.clone()))
            .collect();
        assert_eq!(
            outcome::compare_with_authors(&prediction, &none, &authors)
                .gone_unpredicted
                .count,
            unexpected
        );
    }
    let outcome = seen(true, &after);
    assert!(outcome.is_as_predicted(), "{outcome:?}");
    assert_eq!(
        (outcome.killed.count, outcome.restarted.count, outcome.kept),
        (6, 3, 1)
    );
    assert_eq!(
        (outcome.new.count, outcome.framework),
        (0, FrameworkOutcome::AsPredicted)
    );
    // Each lost instance runs again, is awaited, or is gone for good. The three counts add up to the total.
    let lots = |outcome: &impact::RestoreOutcome| {
        let sum = |of: fn(&impact::LostJob) -> u64| outcome.lost_sum(of);
        let parts = [
            sum(|job| job.again),
            sum(|job| job.awaited),
            sum(impact::LostJob::lost_for_good),
        ];
        assert_eq!(
            parts.iter().sum::<u64>(),
            outcome.lost(),
            "{:#?}",
            outcome.lost_jobs
        );
        parts
    };
    assert_eq!(lots(&outcome), [1, 0, 5]);

    // Not as predicted: one task survives, one kept task is gone, one has no replacement, and one is new.
    let otherwise = [
        (
            "www-prod-new-0-g",
            "www/prod/new",
            "TASK_RUNNING",
            "agent-1",
        ),
        (
            "www-prod-web-1-B",
            "www/prod/web",
            "TASK_RUNNING",
            "agent-0",
        ),
        (
            "www-prod-web-4-E",
            "www/prod/web",
            "TASK_RUNNING",
            "agent-0",
        ),
        (
            "ads-prod-late-0-z",
            "ads/prod/late",
            "TASK_RUNNING",
            "agent-0",
        ),
    ];
    let outcome = seen(false, &otherwise);
    assert!(!outcome.is_as_predicted());
    assert_eq!(outcome.still_alive.ids, ["www-prod-new-0-g"]);
    assert_eq!(
        outcome.gone_unpredicted.ids,
        ["www-prod-web-0-a"],
        "a duplicate that was swept is no surprise"
    );
    assert_eq!(outcome.not_restarted.ids, ["www-prod-web-2-c"]);
    assert_eq!(
        lots(&outcome),
        [1, 2, 4],
        "what the scheduler has in its state it starts again"
    );
    assert_eq!(
        (outcome.new.ids.as_slice(), outcome.framework),
        (
            &["ads-prod-late-0-z".to_owned()][..],
            FrameworkOutcome::NotYet
        )
    );
    let text = outcome.to_text(80);
    assert!(
        text.contains("should have been kept, but is GONE")
            && text.contains("gone: www-prod-web-0-a"),
        "{text}"
    );

    let silent = outcome::compare(&prediction, &LiveSide::without_answers("no answer in time"));
    assert!(silent.unknown.is_some() && !silent.is_as_predicted());

    // Tasks that the master does not list are not gone if their agent is missing, or if it hides them.
    let framework = framework_json("1.6.1", FRAMEWORK, "Aurora", true, &after);
    let mut failed_over = state_json("1.6.1", vec![framework]);
    failed_over["recovered_slaves"] = json!([{ "id": "agent-1" }]);
    for (state, why) in [
        (failed_over, "has not reconnected"),
        (state_json("1.6.1", Vec::new()), "to this user"),
    ] {
        let outcome = outcome::compare(&prediction, &LiveSide::from_master(parsed(&state)));
        assert_eq!(outcome.lost(), 0);
        assert!(outcome.unknown.unwrap().contains(why));
    }
}

/// A second implementation of the table of fates, which follows the rules as the prose states them.
fn naive(status: Option<S>, state: Option<&str>) -> Option<TaskFate> {
    let transient = [S::Restarting, S::Preempting, S::Draining];
    let live = matches!(
        state,
        Some("TASK_STAGING" | "TASK_STARTING" | "TASK_RUNNING")
    );
    let word = match (status, state) {
        (None, None) => return None,
        (None, _) if live => "killed",
        (Some(status), None | Some("TASK_FINISHED" | "TASK_LOST")) if status.is_terminal() => {
            "history"
        }
        (_, Some("TASK_KILLING")) => "ending",
        (_, Some("TASK_UNREACHABLE")) => "unreachable",
        (Some(S::Other(_)), _) => "unknown",
        (Some(status), _) if live && status.is_terminal() => "ended-in-backup",
        (Some(S::Running), _) if live => "kept",
        (Some(S::Starting), _) if live => "starting",
        (Some(S::Assigned), _) if live => "assigned",
        (Some(S::Partitioned), _) if live => "partitioned-back",
        (Some(S::Killing), _) if live => "killing",
        (Some(status), _) if live && transient.contains(&status) => "replaced",
        (Some(_), _) if live => "pending-runs",
        (Some(S::Pending | S::Throttled | S::Init), _) => "pending",
        (Some(S::Killing), _) => "killing-gone",
        (Some(_), Some(_)) => "ended-meanwhile",
        (None, Some(_)) => return None,
        (Some(S::Partitioned), None) => "partitioned-gone",
        (Some(_), None) => "restarted",
    };
    Some(
        TaskFate::ALL
            .into_iter()
            .find(|fate| fate.name() == word)
            .unwrap(),
    )
}

const STATES: [&str; 7] = [
    "TASK_STAGING",
    "TASK_STARTING",
    "TASK_RUNNING",
    "TASK_KILLING",
    "TASK_UNREACHABLE",
    "TASK_FINISHED",
    "TASK_LOST",
];

proptest! {
    #![proptest_config(ProptestConfig { cases: 96, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn predictions_for_small_clusters_match_a_naive_model(
        tasks in proptest::collection::vec((0..4_usize, 0..6_i32, 0..18_usize, 0..9_usize), 0..40),
    ) {
        // Each task has some state or is missing, independently in the backup and at the master.
        let statuses: Vec<Option<S>> =
            S::ALL.iter().copied().filter(|status| *status != S::Init).map(Some).chain([Some(S::Other(99)), None]).collect();
        let named: Vec<_> = tasks
            .iter()
            .enumerate()
            .map(|(n, (job, instance, status, state))| {
                let job = ["a/prod/x", "a/prod/y", "b/prod/x", "b/test/x"][*job];
                let id = format!("{}-{instance}-{n:04x}", job.replace('/', "-"));
                (id, job.to_owned(), *instance, statuses[*status % statuses.len()], STATES.get(*state).copied())
            })
            .collect();
        let mut backup = backup_side(&[]);
        for (id, job, instance, status, _) in &named {
            if let Some(status) = status {
                backup.add(&brief(id, job, *instance, *status));
            }
        }
        let rows: Vec<Row<'_>> = named
            .iter()
            .filter_map(|(id, job, _, _, state)| Some((id.as_str(), job.as_str(), (*state)?, "agent-0")))
            .collect();
        let (impact, prediction) = impact::predict(&backup, &live("1.6.1", &rows));

        let mut counts: BTreeMap<TaskFate, u64> = BTreeMap::new();
        let mut by_job: BTreeMap<(String, TaskFate), BTreeSet<i32>> = BTreeMap::new();
        let mut listed: BTreeSet<(String, TaskFate)> = BTreeSet::new();
        for (id, job, instance, status, state) in &named {
            let Some(fate) = naive(*status, *state) else { continue };
            *counts.entry(fate).or_default() += 1;
            if fate.is_listed() {
                listed.insert((id.clone(), fate));
                by_job.entry((job.clone(), fate)).or_default().insert(*instance);
            }
        }
        for fate in TaskFate::ALL {
            prop_assert_eq!(impact.counts.get(fate), counts.get(&fate).copied().unwrap_or(0), "{:?}", fate);
        }
        let found: BTreeSet<(String, TaskFate)> =
            impact.tasks.iter().map(|task| (task.id.into_owned(), task.fate.unwrap())).collect();
        prop_assert_eq!(&found, &listed);
        let instances: BTreeMap<(String, TaskFate), String> = impact
            .by_job
            .iter()
            .flat_map(|job| job.instances.iter().map(|(fate, of)| ((job.job.clone(), *fate), of.0.clone())))
            .collect();
        let expected: BTreeMap<(String, TaskFate), String> = by_job
            .into_iter()
            .map(|(key, of)| (key, Instances::new(&of.into_iter().collect::<Vec<_>>()).0))
            .collect();
        prop_assert_eq!(instances, expected);
        let sums = |groups: &[impact::ImpactGroup]| groups.iter().map(|group| group.counts.kills()).sum::<u64>();
        prop_assert_eq!(sums(&impact.by_role), impact.kills());
        prop_assert_eq!(sums(&impact.by_environment), impact.kills());
        prop_assert_eq!(impact.by_job.iter().map(|job| job.counts.kills()).sum::<u64>(), impact.kills());

        let mut predicted = 0;
        prediction.for_each_task(|_, id, fate| {
            predicted += 1;
            assert!(fate != TaskFate::History && named.iter().any(|(known, ..)| known == id));
        });
        prop_assert_eq!(predicted, impact.counts.sum(|fate| fate != TaskFate::History));
        let text = impact.to_text(80);
        prop_assert!(text.lines().all(|line| line.chars().count() <= 80));
    }
}

#[test]
fn the_schedulers_tasks_are_used_if_the_master_is_unreachable() {
    let backup = backup_side(&[
        ("t0", "a/b/c", 0, S::Running),
        ("t1", "a/b/c", 1, S::Running),
    ]);
    let mut tasks = TaskTable::default();
    for (id, status) in [("t0", S::Running), ("t2", S::Running), ("t3", S::Pending)] {
        tasks.add(&brief(id, "a/b/c", 2, status)).unwrap();
    }
    let live = LiveSide {
        master: MasterAnswer::NoAnswer("no connection".to_owned()),
        scheduler: Some(SchedulerSide {
            tasks: Some(tasks),
            ..SchedulerSide::default()
        }),
        ..LiveSide::without_answers("")
    };
    let impact = impact::assess(&backup, &live);
    assert_eq!(
        (
            impact.kills(),
            impact.counts.get(TaskFate::Restarted),
            impact.counts.get(TaskFate::Kept)
        ),
        (1, 1, 1)
    );
    assert_eq!(
        (impact.verdict, impact.live.master),
        (ImpactVerdict::Kills, false)
    );
    assert!(
        impact
            .unknowns
            .iter()
            .any(|note| note.code == "only-believed")
    );
}

/// The releases of which real states are recorded.
const RECORDED: [&str; 3] = ["1.4.3", "1.7.3", "1.11"];

/// A master with this state, whose counters have so many frameworks and running tasks.
fn with_counters(state: &Value, frameworks: u64, running: u64) -> LiveSide {
    LiveSide::from_master(MasterState {
        counters: Some(MasterCounters {
            frameworks,
            active: 0,
            running,
        }),
        ..parsed(state)
    })
}

/// A backup of the recorded framework with the first of its two tasks.
fn recorded_backup() -> BackupSide {
    BackupSide {
        framework_id: Some("F-0000".to_owned()),
        ..backup_side(&[("www-prod-web-0-aaaa", "www/prod/web", 0, S::Running)])
    }
}

#[test]
fn a_master_that_has_forgotten_the_framework_allows_the_restore() {
    for release in RECORDED {
        for situation in ["after-power-loss", "after-power-loss-no-agent"] {
            let state = recorded_state(&format!("{release}/{situation}"));
            let without_id = BackupSide {
                framework_id: None,
                ..recorded_backup()
            };
            for (backup, live) in [
                (recorded_backup(), with_counters(&state, 0, 0)),
                (recorded_backup(), LiveSide::from_master(parsed(&state))),
                (without_id, with_counters(&state, 0, 0)),
            ] {
                let impact = impact::assess(&backup, &live);
                let text = impact.to_text(200);
                assert_eq!(impact.verdict, ImpactVerdict::KillsNone, "{text}");
                assert_eq!(impact.counts.get(TaskFate::Restarted), 1);
                assert!(impact.starts_every_job_again());
                assert!(impact.headline().contains("every job starts again"));
                assert!(text.contains("Unreachable agents of which"), "{text}");
            }
        }
    }
}

#[test]
fn only_a_removed_id_or_running_tasks_of_another_framework_forbid_the_restore() {
    let foreign = BackupSide {
        framework_id: Some("G-0000".to_owned()),
        ..recorded_backup()
    };
    for release in RECORDED {
        for (backup, situation, counters, stop) in [
            (
                &recorded_backup(),
                "torn-down",
                (0, 0),
                Some("framework-removed"),
            ),
            (
                &foreign,
                "plain-recovered",
                (1, 2),
                Some("framework-not-known"),
            ),
            (&foreign, "torn-down", (0, 0), None),
            (&foreign, "registered-again", (1, 0), None),
            (&foreign, "aware-unreachable", (1, 0), None),
            // The backup's framework may be the hidden one.
            (&foreign, "plain-recovered", (2, 2), None),
        ] {
            let state = recorded_state(&format!("{release}/{situation}"));
            let impact = impact::assess(backup, &with_counters(&state, counters.0, counters.1));
            let found = impact.stops.first().map(|note| note.code.as_str());
            assert_eq!(found, stop, "{release}/{situation}");
        }
    }
}

#[test]
fn tasks_of_unreachable_agents_are_named_whatever_their_state() {
    for name in [
        "1.4.3/aware-unreachable",
        "1.7.3/aware-unreachable",
        "1.7.3/plain-unreachable",
        "1.11/aware-unreachable",
        "1.11/plain-unreachable",
    ] {
        let live = with_counters(&recorded_state(name), 1, 0);
        let impact = impact::assess(&recorded_backup(), &live);
        assert_eq!(impact.verdict, ImpactVerdict::Unknown, "{name}");
        assert_eq!(
            impact
                .tasks
                .ids_with(TaskFate::Unreachable)
                .collect::<Vec<_>>(),
            ["www-prod-web-0-aaaa", "www-prod-web-1-bbbb"]
        );
        assert!(impact.headline().contains("are back: www/prod/web."));
        assert!(impact.describe_kills().contains("unknown"));
    }

    let before = with_counters(&recorded_state("1.11/plain-recovered"), 1, 2);
    let (_, prediction) = impact::predict(&recorded_backup(), &before);
    let after = with_counters(&recorded_state("1.11/plain-unreachable"), 1, 0);
    let outcome = outcome::compare(&prediction, &after);
    assert_eq!(
        (outcome.kept, outcome.lost(), outcome.unreachable.count),
        (0, 0, 1)
    );
}

#[test]
fn the_numbers_are_lower_limits_until_all_agents_are_back() {
    let state = recorded_state("site/state-before-the-agent-is-back");
    let impact = impact::assess(&recorded_backup(), &with_counters(&state, 0, 0));
    assert_eq!(
        (impact.verdict, impact.live.running),
        (ImpactVerdict::Unknown, None)
    );

    let mut state = recorded_state("1.11/plain-recovered");
    state["recovered_slaves"] = json!([{ "id": "A-S2" }]);
    let impact = impact::assess(&recorded_backup(), &with_counters(&state, 1, 2));
    assert_eq!(
        (impact.verdict, impact.live.running, impact.is_complete()),
        (ImpactVerdict::Kills, None, false)
    );
    assert!(impact.headline().starts_with("At least 1 task"));
    assert!(
        impact
            .describe_kills()
            .starts_with("At least 1 running task")
    );
}

#[test]
fn tasks_that_an_acl_hides_are_unknown() {
    let mut backup = recorded_backup();
    backup.add(&brief("www-prod-web-1-bbbb", "www/prod/web", 1, S::Running));
    let whole = recorded_state("1.11/plain-recovered");
    let mut partial = whole.clone();
    partial["frameworks"][0]["tasks"]
        .as_array_mut()
        .unwrap()
        .pop();
    for (state, frameworks, running, verdict) in [
        (&whole, 1, 2, ImpactVerdict::KillsNone),
        (&whole, 1, 3, ImpactVerdict::Unknown),
        (&partial, 1, 2, ImpactVerdict::Unknown),
        (&partial, 2, 9, ImpactVerdict::Unknown),
        // Aurora's cores are accounted for, so the hidden tasks are those of the other framework.
        (&whole, 2, 9, ImpactVerdict::KillsNone),
    ] {
        let impact = impact::assess(&backup, &with_counters(state, frameworks, running));
        assert_eq!(impact.verdict, verdict, "{frameworks} {running}");
        assert_eq!(impact.counts.get(TaskFate::Restarted), 0);
        assert_eq!(impact.live.running.is_some(), impact.is_complete());
    }
    let real = parsed(&recorded_state("site/state-on-a-normal-day"));
    assert!(real.frameworks[0].lists_all_tasks);
}

#[test]
fn a_partitioned_task_is_replaced_if_its_delay_is_over() {
    let id = "www-prod-web-0-a";
    let taken_ms = backup_side(&[]).timestamp_ms.unwrap();
    let live = LiveSide {
        at_ms: Some(taken_ms + 3_000_000),
        ..live("1.6.1", &[(id, "www/prod/web", "TASK_RUNNING", "agent-0")])
    };
    for (policy, fate, warns) in [
        (None, TaskFate::Replaced, false),
        (Some((true, 3120)), TaskFate::Replaced, false),
        (Some((true, 3121)), TaskFate::PartitionedBack, true),
        (Some((true, i64::MAX)), TaskFate::PartitionedBack, true),
        (Some((false, 0)), TaskFate::PartitionedBack, false),
    ] {
        let mut backup = backup_side(&[]);
        backup.add(&TaskBrief {
            newest_event_ms: Some(taken_ms - 120_000),
            partition_policy: policy.map(|(reschedule, delay_secs)| PartitionPolicy {
                reschedule,
                delay_secs,
            }),
            ..brief(id, "www/prod/web", 0, S::Partitioned)
        });
        let impact = impact::assess(&backup, &live);
        assert_eq!(impact.counts.get(fate), 1, "{policy:?}");
        let codes: Vec<_> = impact
            .warnings
            .iter()
            .map(|note| note.code.as_str())
            .collect();
        assert_eq!(codes.contains(&"partition-delay-runs"), warns, "{policy:?}");
        assert_eq!(
            impact.headline().contains("within about a minute"),
            fate.is_killed()
        );
    }
    let from_log =
        BackupSide::from_log(Some(FRAMEWORK.to_owned()), &live, |_| Some(S::Partitioned));
    assert_eq!(
        impact::assess(&from_log, &live).verdict,
        ImpactVerdict::Unknown
    );
}

#[test]
fn the_partition_policy_is_read_from_a_file_and_from_a_staged_task() {
    let mut decoded: Snapshot =
        snapshot::decode_snapshot(&backup("scheduler-backup-2026-11-22-16-04")).unwrap();
    let task = decoded.tasks.as_mut().unwrap().0.first_mut().unwrap();
    task.status = S::Partitioned;
    task.task_events = Some(vec![TaskEvent {
        timestamp_ms: 5000,
        ..TaskEvent::default()
    }]);
    let policy = Struct::new()
        .with(1, Thrift::Bool(true))
        .with(2, Thrift::I64(600));
    let config = task.assigned_task.task.as_mut().unwrap();
    config.other.fields.retain(|(id, _)| *id != 34);
    config.other.fields.push((34, Thrift::Struct(policy)));
    assert_eq!(
        TaskBrief::from_task(task).partition_deadline_ms(),
        Some(605_000)
    );
    let id = task.assigned_task.task_id.clone();
    let side = BackupSide::read(snapshot::encode_snapshot(&decoded).as_slice()).unwrap();
    assert_eq!(side.partition_deadlines[&id], 605_000);
}
