//! The commands that replay and verify backups, with the files of a real Aurora 0.23.

use std::{fs, process::Command};

use runbook::output::Output as _;
use serde_json::json;

use crate::{
    aurora::kinds::{run_check, world},
    aurora::logs::disk::write_recorded,
};
use aurora::{snapshot::decode_snapshot, tbinary::encode_struct};
use session::EarlierOutputs;
use testing::roll_forward::{LOG_FILES, file};

#[test]
fn the_command_writes_only_a_new_file_and_verify_finds_inconsistencies() {
    let dir = tempfile::tempdir().unwrap();
    let path = |name: &str| dir.path().join(name);
    fs::create_dir(path("log")).unwrap();
    for name in LOG_FILES {
        fs::write(path("log").join(name), file(name)).unwrap();
    }
    fs::write(path("old"), file("backup")).unwrap();
    let run = |line: &str| {
        Command::new(crate::binary())
            .args(line.split(' '))
            .current_dir(&dir)
            .output()
            .unwrap()
    };
    let ran = run("backup replay old --log log --to new");
    assert!(
        format!("{ran:?}").contains("101 transactions, at 70 to 170"),
        "{ran:?}"
    );
    fs::write(path("final"), file("final-backup")).unwrap();
    assert!(run("backup diff final new").status.success());
    assert!(!run("backup replay old --log log --to old").status.success());
    assert_eq!(fs::read(path("old")).unwrap(), file("backup"));
    assert_eq!(fs::read_dir(path("log")).unwrap().count(), LOG_FILES.len());
    assert!(!format!("{:?}", run("backup verify new")).contains("WARNING"));
    let mut twice = decode_snapshot(&file("backup")).unwrap();
    let tasks = &mut twice.tasks.as_mut().unwrap().0;
    tasks.insert(
        0,
        tasks
            .iter()
            .find(|task| task.status.is_active())
            .unwrap()
            .clone(),
    );
    tasks[0].assigned_task.task_id.push('2');
    fs::write(path("twice"), encode_struct(&twice.to_struct())).unwrap();
    assert!(format!("{:?}", run("backup verify twice")).contains("has 2 active tasks"));
}

const DISASTER: &str = "disasters/recovered-log-rolls-back";

/// Writes the damaged replicas and the backups of the disaster, and reads them as a session does.
async fn diagnosed(dir: &std::path::Path) -> (actions::Environment, EarlierOutputs) {
    diagnosed_as(dir, DISASTER, 3).await
}

/// The hosts after the first `replicas` were wiped.
async fn diagnosed_as(
    dir: &std::path::Path,
    disaster: &str,
    replicas: u8,
) -> (actions::Environment, EarlierOutputs) {
    let hosts = ["s1", "s2", "s3"];
    let world = world(&json!(hosts.map(
        |name| json!({ "name": name, "reach": "local", "vars": { "log_dir": dir.join(name) } })
    )));
    let mut known = EarlierOutputs::new();
    for (number, host) in (1..).zip(hosts) {
        if number <= replicas {
            write_recorded(&format!("{disaster}/aurora{number}"), &dir.join(host));
        } else {
            fs::create_dir(dir.join(host)).unwrap();
        }
        let read = run_check(
            &world,
            json!({ "replica": { "path": dir.join(host) } }),
            &known,
        )
        .await;
        known
            .entry("replicas".into())
            .or_default()
            .insert(host.into(), read.outputs);
    }
    let files = testing::replicas::directory(disaster);
    fs::write(dir.join("scheduler-backup-1"), &files.files()["backup"]).unwrap();
    let listed = run_check(&world, json!({ "backups": { "dir": dir } }), &known).await;
    known.insert("found".into(), [("s1".into(), listed.outputs)].into());
    (world, known)
}

#[tokio::test]
async fn the_diagnosis_and_the_commands_name_the_same_hole() {
    let dir = tempfile::tempdir().unwrap();
    let (world, known) = diagnosed(dir.path()).await;
    let verdict = json!({ "verdict": { "replicas": "replicas", "quorum": "2", "flapping": "", "messages": "", "damaged": "" } });
    let judged = run_check(&world, verdict, &known).await.outputs;
    let run = |line: &str| {
        let ran = Command::new(crate::binary())
            .args(line.split(' '))
            .current_dir(&dir)
            .output();
        String::from_utf8(ran.unwrap().stdout).unwrap()
    };
    let inspected: serde_json::Value =
        serde_json::from_str(&run("log inspect s1 s2 s3 --json")).unwrap();
    let hole = json!([logs::replog::PositionSpan::new(37, 43)]);
    assert_eq!(
        [
            &judged["verdict"]["lacks"],
            &inspected["histories"][0]["missing"]
        ],
        [&hole; 2]
    );
    assert!(run("log dump s1 --json").contains(r#""last":43,"state":"hole""#));
    let page = run("log inspect s1 s2 s3");
    assert!(
        page.contains("--to NEW") && !page.contains("no data of Aurora"),
        "{page}"
    );
    assert!(run("log rebuild s1 s2 s3 --to rebuilt").contains("may have two tasks"));
    run("backup replay scheduler-backup-1 --log s1 --log s2 --log s3 --to new");
    assert!(run("backup inspect new").contains("stays paused"));
}

#[tokio::test]
async fn a_session_replays_unchanged_files_once() {
    let dir = tempfile::tempdir().unwrap();
    let (world, known) = diagnosed(dir.path()).await;
    let master = silent_master();
    let kind = json!({ "recovery_plans": { "backups": "found", "replicas": "replicas", "master": master } });
    let page = async || run_check(&world, kind.clone(), &known).await.outputs["page"].clone();
    let first = page().await;
    assert!(first[0].is_string());
    // Another replay would need the backup.
    fs::remove_file(dir.path().join("scheduler-backup-1")).unwrap();
    assert_eq!(page().await, first);
    fs::remove_dir_all(dir.path().join("s3")).unwrap();
    assert_eq!(page().await, json!([]));
}

#[tokio::test]
async fn the_replay_beats_a_log_with_holes_also_without_the_master() {
    let dir = tempfile::tempdir().unwrap();
    let (world, mut known) = diagnosed(dir.path()).await;
    let mut kind = json!({ "recovery_plans": { "backups": "found", "replicas": "replicas", "rebuilt": "rebuilt", "master": silent_master() } });
    for (whole, best) in [("yes", "log"), ("no", "replay")] {
        known.insert(
            "rebuilt".into(),
            [(
                "local".into(),
                super::kinds::completed::<aurora_kinds::outputs::RebuiltOutputs>(
                    &json!({ "fit": "yes", "whole": whole, "end": 1000 }),
                ),
            )]
            .into(),
        );
        assert_eq!(
            run_check(&world, kind.clone(), &known).await.outputs["best"],
            best
        );
    }
    // Nothing can be saved here, and that must not lead to the plain backup.
    kind["recovery_plans"]["save"] = true.into();
    assert_eq!(
        run_check(&world, kind, &known).await.finding,
        session::Finding::Unknown
    );
}

#[tokio::test]
async fn the_disasters_of_a_real_site_get_their_best_plan() {
    for (name, replicas, best) in [
        ("busy-cluster", 3, "replay"),
        ("replay-with-holes", 1, "replay"),
        ("recovered-log-runs-twice", 1, "replay"),
        ("recovered-log-rolls-back", 3, "replay"),
        ("power-cut", 3, "replay"),
        ("adoption", 0, "backup"),
    ] {
        let (dir, disaster) = (tempfile::tempdir().unwrap(), format!("disasters/{name}"));
        let (world, mut known) = diagnosed_as(dir.path(), &disaster, replicas).await;
        let world = world.with_evidence(actions::EvidenceStore::in_session(dir.path()));
        let held = super::kinds::Shared::default();
        held.lock().unwrap().state =
            String::from_utf8(testing::replicas::directory(&disaster).files()["master"].clone())
                .unwrap();
        let master = super::kinds::server(&held);
        let rebuilt = run_saving(&world, json!({ "rebuilt_log": { "replicas": "replicas", "around": "s1", "begin": "none", "master": master } }), &known).await;
        assert!(
            rebuilt["fit"] == "yes" || !name.starts_with("recovered-log"),
            "{name}: {rebuilt}"
        );
        known.insert("rebuilt".into(), [("local".into(), rebuilt)].into());
        let kind = json!({ "recovery_plans": { "backups": "found", "replicas": "replicas", "rebuilt": "rebuilt", "master": master } });
        let plans = run_check(&world, kind, &known).await.outputs;
        assert_eq!(plans["best"], best, "{name}: {plans}");
        assert!(replicas > 0 || plans["adopt"]["kills"] == 1, "{plans}");
    }
}

#[tokio::test]
async fn a_task_that_starts_or_ends_while_the_logs_are_read_is_no_kill_of_the_replay() {
    let (dir, disaster) = (tempfile::tempdir().unwrap(), "disasters/busy-cluster");
    let (world, known) = diagnosed_as(dir.path(), disaster, 3).await;
    let recorded = testing::replicas::directory(disaster).files()["master"].clone();
    let mut without: serde_json::Value = serde_json::from_slice(&recorded).unwrap();
    without["frameworks"][0]["active"] = true.into();
    without["frameworks"][0]["connected"] = true.into();
    let mut with = without.clone();
    let tasks = with["frameworks"][0]["tasks"].as_array_mut().unwrap();
    let mut unknown = tasks[0].clone();
    unknown["id"] = format!("{}-2", unknown["id"].as_str().unwrap()).into();
    tasks.push(unknown);

    let held = super::kinds::Shared::default();
    let master = super::kinds::server(&held);
    let kind = json!({ "recovery_plans": { "backups": "found", "replicas": "replicas", "master": master } });
    let kills = async |before: &serde_json::Value, after: &serde_json::Value| {
        held.lock().unwrap().state = before.to_string();
        held.lock().unwrap().next_state = Some(after.to_string());
        let plans = run_check(&world, kind.clone(), &known).await.outputs;
        assert_eq!(plans["first"]["way"], "replay", "{plans}");
        ["first", "backup"].map(|way| plans[way]["kills"].as_u64().expect("a count"))
    };
    let [replay, backup] = kills(&without, &without).await;
    assert_eq!(kills(&with, &with).await, [replay + 1, backup + 1]);
    assert_eq!(kills(&without, &with).await, [replay, backup + 1]);
    assert_eq!(kills(&with, &without).await, [replay, backup]);
}

#[tokio::test]
async fn the_log_of_a_returned_host_makes_a_better_plan() {
    let dir = tempfile::tempdir().unwrap();
    let (world, mut known) = diagnosed_as(dir.path(), DISASTER, 0).await;
    write_recorded(&format!("{DISASTER}/undamaged"), &dir.path().join("s3"));
    known.excluded_hosts.insert("s3".into(), "dead".into());
    let kind = |back: &str| {
        json!({ "recovery_plans": {
    "backups": "found", "replicas": "replicas", "master": silent_master(), "chosen": "plan", "back": back, "path_var": "log_dir",
} })
    };
    let before = run_check(&world, kind("none"), &known).await.outputs;
    assert_eq!(before["best"], "backup");
    assert!(
        before.to_string().contains("may lose changes after"),
        "{before}"
    );
    let chosen = aurora_kinds::outputs::PlansOutputs::read(&before)
        .choose("restore")
        .unwrap();
    known.insert("plan".into(), [("local".into(), chosen.into())].into());
    assert_eq!(
        run_check(&world, kind("none"), &known).await.outputs["stands"],
        "yes"
    );
    let after = run_check(&world, kind("s3"), &known).await.outputs;
    assert_eq!([&after["best"], &after["stands"]], ["replay", "no"]);
    assert!(!after["page"].to_string().contains("may lack"), "{after}");
}

#[tokio::test]
async fn the_backup_of_a_plan_is_called_damaged_if_it_has_become_unusable() {
    use aurora_kinds::outputs::{BackupEntry, BackupList, BaseFile, PlansOutputs};
    let dir = tempfile::tempdir().unwrap();
    let (world, mut known) = diagnosed_as(dir.path(), DISASTER, 0).await;
    let kind = json!({ "recovery_plans": { "backups": "found", "replicas": "replicas", "master": silent_master(), "chosen": "plan" } });
    let before = run_check(&world, kind.clone(), &known).await.outputs;
    let damaged = BackupEntry {
        host: "s2".into(),
        name: "newer".to_owned(),
        fit: false,
        ..BackupEntry::default()
    };
    let mut chosen = PlansOutputs::read(&before).choose("restore").unwrap();
    chosen.base_file = Some(BaseFile::of(&damaged));
    known.insert("plan".into(), [("local".into(), chosen.into())].into());
    let found = known.registers.entry("found".into()).or_default();
    let backups = vec![damaged];
    found.insert("s2".into(), BackupList { backups }.into());
    let said = run_check(&world, kind, &known).await.outputs["other_base"].to_string();
    assert!(said.contains("newer on s2, which is DAMAGED"), "{said}");
}

#[tokio::test]
async fn a_plan_outlives_the_hosts_of_its_logs() {
    let dir = tempfile::tempdir().unwrap();
    let (world, mut known) = diagnosed(dir.path()).await;
    let world = world.with_evidence(actions::EvidenceStore::in_session(dir.path()));
    let master = silent_master();
    let compare = json!({ "recovery_plans": { "backups": "found", "replicas": "replicas", "master": master, "chosen": "plan" } });
    let mut first = compare.clone();
    first["recovery_plans"]
        .as_object_mut()
        .unwrap()
        .remove("chosen");
    let choose = json!({ "plans": { "record": { "plans": "plans", "backups": "found", "replicas": "replicas", "master": master, "plan": "restore" } } });
    for (register, kind) in [("plans", first), ("plan", choose)] {
        let outputs = run_saving(&world, kind, &known).await;
        known.insert(register.into(), [("local".into(), outputs)].into());
    }
    for host in ["s1", "s2", "s3"] {
        fs::remove_dir_all(dir.path().join(host)).unwrap();
    }
    let after = run_saving(&world, compare, &known).await;
    assert_eq!(
        [&after["best"], &after["stands"], &after["file_on"][0]],
        ["replay", "yes", "s1"]
    );
}

/// Runs a check as an attempt, which can save files.
async fn run_saving(
    world: &actions::Environment,
    kind: serde_json::Value,
    known: &EarlierOutputs,
) -> serde_json::Value {
    match super::kinds::run_knowing(world, kind, known.clone()).await {
        session::Outcome::Done(report) => report.outputs,
        other => panic!("{other:?}"),
    }
}

fn silent_master() -> String {
    format!("http://{}", crate::closed_address())
}

async fn judged(world: &actions::Environment, known: &EarlierOutputs) -> serde_json::Value {
    let verdict = json!({ "verdict": { "replicas": "replicas", "quorum": "2", "flapping": "", "messages": "", "damaged": "" } });
    run_check(world, verdict, known).await.outputs
}

fn exclude_s3(known: &mut EarlierOutputs) {
    known.excluded_hosts.insert("s3".into(), "dead".into());
    known
        .get_mut(&"replicas".into())
        .unwrap()
        .remove(&"s3".into());
}

#[tokio::test]
async fn an_excluded_host_may_have_newer_entries_unless_it_was_found_empty() {
    for (disaster, replicas, newer) in [
        ("disasters/recovered-log-runs-twice", 1, "no"),
        (DISASTER, 3, "yes"),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let (world, mut known) = diagnosed_as(dir.path(), disaster, replicas).await;
        let world = world.with_evidence(actions::EvidenceStore::in_session(dir.path()));
        let verdict = judged(&world, &known).await;
        known.insert("verdict".into(), [("local".into(), verdict)].into());
        exclude_s3(&mut known);
        let kind = json!({ "rebuilt_log": { "replicas": "replicas", "around": "s1", "begin": "none", "master": silent_master(), "verdict": "verdict" } });
        let rebuilt = run_saving(&world, kind, &known).await;
        assert_eq!(rebuilt["newer"], newer, "{rebuilt}");
        let kind = json!({ "verdict": { "replicas": "replicas", "earlier": "verdict", "quorum": "2", "flapping": "no", "messages": "no", "damaged": "yes" } });
        let again = run_saving(&world, kind, &known).await;
        assert_eq!(again["elsewhere"] == "", newer == "no", "{again}");
    }
}

#[tokio::test]
async fn a_log_is_only_called_lost_if_every_host_was_read() {
    let dir = tempfile::tempdir().unwrap();
    let (world, mut known) = diagnosed_as(dir.path(), DISASTER, 0).await;
    assert_eq!(
        judged(&world, &known).await["diagnosis"],
        "The replicated log is lost"
    );
    exclude_s3(&mut known);
    assert_eq!(
        judged(&world, &known).await["diagnosis"],
        "The replicated log may be lost"
    );
}

#[test]
fn without_a_log_every_later_change_is_missing() {
    let files = testing::replicas::directory(DISASTER);
    let options = aurora::replay::ReplayOptions::default();
    let (_, report) = aurora::replay::amend(&files.files()["backup"], &[], &options).unwrap();
    assert_eq!(report.holes_from_ms(), None);
    let lines = format!("{:?}", report.describe());
    assert!(lines.contains("every change after the backup"), "{lines}");
}

#[tokio::test]
async fn the_copy_of_a_plan_on_the_leader_is_not_taken_for_the_newest_backup() {
    let dir = tempfile::tempdir().unwrap();
    let (world, mut known) = diagnosed(dir.path()).await;
    let world = world.with_evidence(actions::EvidenceStore::in_session(dir.path()));
    let save = json!({ "recovery_plans": {
        "backups": "found", "replicas": "replicas", "master": silent_master(), "chosen": "plan", "save": true,
    } });
    let first = run_saving(&world, save.clone(), &known).await;
    let chosen = aurora_kinds::outputs::PlansOutputs::read(&first)
        .choose("restore")
        .unwrap();
    let [path, name] = ["path", "name"].map(|key| first["backups"][0][key].as_str().unwrap());
    fs::copy(path, dir.path().join(name)).unwrap();
    let listed = run_check(&world, json!({ "backups": { "dir": dir.path() } }), &known).await;
    known.insert("found".into(), [("s1".into(), listed.outputs)].into());
    // A new session may need it: the log can begin with that file.
    let unchosen = run_saving(&world, save.clone(), &known).await;
    assert_ne!(unchosen["best_backup"], first["best_backup"]);

    known.insert("plan".into(), [("local".into(), chosen.into())].into());
    let again = run_saving(&world, save, &known).await;
    assert_eq!(
        [&again["stands"], &again["backups"][0]["name"]],
        ["yes", name]
    );
}

#[tokio::test]
async fn the_new_empty_log_on_a_returned_host_counts_as_no_log() {
    let dir = tempfile::tempdir().unwrap();
    let (world, mut known) = diagnosed_as(dir.path(), DISASTER, 0).await;
    write_recorded("aurora-log/aurora-noops/r3", &dir.path().join("s3"));
    exclude_s3(&mut known);
    let kind = json!({ "recovery_plans": {
        "backups": "found", "replicas": "replicas", "master": silent_master(), "back": "s3", "path_var": "log_dir",
    } });
    let outputs = run_check(&world, kind, &known).await.outputs;
    assert_eq!(
        [&outputs["back"], &outputs["also_read"]],
        [&json!(["s3"]), &json!([])]
    );
    assert!(
        !outputs.to_string().contains("another cluster"),
        "{outputs}"
    );
}
