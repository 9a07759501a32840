//! `firstlight backup …`: the real program on intact and damaged recorded backups, and the
//! comparison of two backups.

use std::{
    collections::BTreeSet,
    io::Write as _,
    process::{Command, Output, Stdio},
};

use proptest::prelude::*;
use serde_json::{Value, json};
use unicode_width::UnicodeWidthStr as _;

use aurora::{
    backups::{BackupDiff, DiffBase, ItemKind, diff, diff_schema, list_schema, report_schema},
    snapshot::{decode_snapshot, encode_snapshot},
    types::{JobKey, MaintenanceMode, ScheduleStatus, Snapshot},
};
use testing::aurora::data;

const POPULATED: &str = "scheduler-backup-2026-11-22-16-04";

fn run(args: &[&str]) -> Output {
    Command::new(crate::binary())
        .arg("backup")
        .args(args)
        .stdin(Stdio::null())
        .output()
        .unwrap()
}

fn code(output: &Output) -> i32 {
    output.status.code().unwrap()
}

fn stdout(output: &Output) -> String {
    String::from_utf8(output.stdout.clone()).unwrap()
}

fn json_of(output: &Output) -> Value {
    serde_json::from_slice(&output.stdout).unwrap_or_else(|error| {
        panic!(
            "{error}: {}{}",
            stdout(output),
            String::from_utf8_lossy(&output.stderr)
        )
    })
}

fn recorded(name: &str) -> String {
    data("backups").join(name).display().to_string()
}

fn populated() -> Snapshot {
    decode_snapshot(&std::fs::read(recorded(POPULATED)).unwrap()).unwrap()
}

/// Validates a value. Unlike an editor, it also refuses a member that its type does not declare.
fn schema_error(schema: &Value, value: &Value) -> Option<String> {
    let mut schema = schema.clone();
    schema["unevaluatedProperties"] = false.into();
    for (_, shape) in schema["$defs"].as_object_mut().into_iter().flatten() {
        shape["unevaluatedProperties"] = false.into();
    }
    let (mut schemas, mut compiler) = (boon::Schemas::new(), boon::Compiler::new());
    compiler
        .add_resource("file:///schema.json", schema)
        .unwrap();
    let index = compiler
        .compile("file:///schema.json", &mut schemas)
        .unwrap();
    let error = schemas.validate(value, index).err()?;
    Some(format!("{error:#}"))
}

pub fn assert_matches_schema(schema: &Value, value: &Value, name: &str) {
    assert_eq!(schema_error(schema, value), None, "{name}");
}

#[test]
fn a_report_that_breaks_its_schema_is_noticed() {
    let schema = report_schema().to_value();
    let output = std::process::Command::new(crate::binary())
        .args(["backup", "inspect", "--json", &recorded(POPULATED)])
        .output()
        .unwrap();
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_matches_schema(&schema, &report, POPULATED);
    for (member, wrong) in [
        ("verdict", json!("no such verdict")),
        ("written_by", json!(7)),
        ("undeclared", json!(true)),
    ] {
        let mut report = report.clone();
        report[member] = wrong;
        assert!(schema_error(&schema, &report).is_some(), "{member}");
    }
}

#[test]
fn every_recorded_backup_gets_its_report_and_exit_code() {
    let schema = report_schema().to_value();
    for (name, exit, problem, tasks) in [
        (POPULATED, 0, None, json!(37)),
        ("scheduler-backup-2026-11-22-16-17", 0, None, json!(37)),
        ("scheduler-backup-2026-11-22-16-03", 0, None, json!(0)),
        (
            "scheduler-backup-2026-11-01-00-00",
            13,
            Some("empty-file"),
            json!(null),
        ),
        (
            "scheduler-backup-2026-11-01-00-01",
            13,
            Some("truncated"),
            json!(null),
        ),
        (
            "scheduler-backup-2026-11-01-00-02",
            13,
            Some("truncated"),
            json!(null),
        ),
        (
            "scheduler-backup-2026-11-01-00-03",
            12,
            Some("damaged-text"),
            json!(37),
        ),
        (
            "scheduler-backup-2026-11-01-00-04",
            13,
            Some("undecodable"),
            json!(null),
        ),
        (
            "scheduler-backup-2026-11-01-00-05",
            12,
            Some("trailing-bytes"),
            json!(37),
        ),
        (
            "scheduler-backup-2026-11-01-00-06",
            13,
            Some("undecodable"),
            json!(null),
        ),
        (
            "scheduler-backup-2026-11-01-00-08",
            13,
            Some("undecodable"),
            json!(null),
        ),
        (
            "scheduler-backup-2026-11-01-00-09",
            13,
            Some("truncated"),
            json!(null),
        ),
        (
            "scheduler-backup-2026-11-01-00-11",
            12,
            Some("empty-snapshot"),
            json!(0),
        ),
        ("not-a-backup.txt", 13, Some("undecodable"), json!(null)),
        (
            "temp_scheduler-backup-2026-11-01-00-12",
            13,
            Some("truncated"),
            json!(null),
        ),
        ("no-such-file", 13, Some("not-there"), json!(null)),
    ] {
        let path = recorded(name);
        let output = run(&["inspect", &path, "--json"]);
        assert_eq!(code(&output), exit, "{name}");
        let report = json_of(&output);
        assert_matches_schema(&schema, &report, name);
        assert_eq!(report["fit"], json!(exit == 0), "{name}");
        assert_eq!(
            report["problems"][0]["code"].as_str(),
            problem,
            "{name}: {}",
            report["problems"]
        );
        assert!(
            problem.is_none() || report["problems"][0]["message"].is_string(),
            "{name}"
        );
        assert_eq!(report["counts"]["tasks"], tasks, "{name}");
        for command in ["verify", "inspect"] {
            let output = run(&[command, &path]);
            assert_eq!(code(&output), exit, "{command} {name}");
            let text = stdout(&output);
            assert!(
                text.lines().all(|line| line.width() <= 80),
                "{command} {name}: {text}"
            );
            let text = text + &String::from_utf8_lossy(&output.stderr);
            assert!(
                problem.is_none_or(|problem| text.contains(problem)),
                "{command} {name}: {text}"
            );
        }
    }
}

#[test]
fn inspect_reports_all_details_of_the_populated_backup() {
    let report = json_of(&run(&["inspect", &recorded(POPULATED), "--json"]));
    let counts = json!({
        "tasks": 37, "active_tasks": 26, "cron_jobs": 2, "quotas": 3, "host_attributes": 6, "job_updates": 3,
        "active_job_updates": report["counts"]["active_job_updates"], "locks": 0, "maintenance_requests": 1, "jobs": 10,
    });
    assert_eq!(report["counts"], counts);
    assert_eq!(report["timestamp_ms"], json!(1_795_363_493_636_i64));
    assert_eq!(report["timestamp"], "2026-11-22T16:04:53.636Z");
    assert_eq!(
        report["framework_id"],
        "5a4ba2f2-9c1e-4b0e-8f65-d5c41c23bd4e-0000"
    );
    assert_eq!(report["written_by"]["version"], "0.23.0-SNAPSHOT");
    assert_eq!(
        (&report["name"]["minute"], &report["name"]["zone_minutes"]),
        (&json!("2026-11-22 16:04"), &json!(0))
    );
    assert_eq!(report["size"], json!(41_144));
    assert_eq!(report["by_role"].as_object().unwrap().len(), 3);
    assert_eq!(report["cron_jobs"].as_array().unwrap().len(), 2);
    let sum = Command::new("sha256sum")
        .arg(recorded(POPULATED))
        .output()
        .unwrap();
    assert!(
        String::from_utf8(sum.stdout)
            .unwrap()
            .starts_with(report["sha256"].as_str().unwrap())
    );
}

#[test]
fn inspect_reads_a_backup_from_stdin() {
    let mut child = Command::new(crate::binary())
        .args(["backup", "inspect", "--json", "-"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    child
        .stdin
        .take()
        .unwrap()
        .write_all(&std::fs::read(recorded(POPULATED)).unwrap())
        .unwrap();
    let output = child.wait_with_output().unwrap();
    assert_eq!(
        (code(&output), &json_of(&output)["counts"]["tasks"]),
        (0, &json!(37))
    );
}

#[test]
fn special_files_are_reported_without_blocking() {
    let dir = tempfile::tempdir().unwrap();
    let at = |name: &str| dir.path().join(name).display().to_string();
    let pipe = Command::new("mkfifo").arg(at("pipe")).status().unwrap();
    assert!(pipe.success());
    std::fs::create_dir(at("directory")).unwrap();
    std::os::unix::fs::symlink(at("nowhere"), at("link")).unwrap();
    for (name, problem) in [
        ("pipe", "not-a-file"),
        ("directory", "is-a-directory"),
        ("link", "not-there"),
    ] {
        for command in ["inspect", "verify"] {
            let output = run(&[command, &at(name)]);
            assert_eq!(code(&output), 13, "{name}");
            let said = String::from_utf8_lossy(&output.stderr);
            assert!(
                said.contains(problem) && said.contains(&at(name)),
                "{name}: {said}"
            );
        }
    }
    let null = run(&["verify", "/dev/null"]);
    assert!(
        String::from_utf8_lossy(&null.stderr).contains("a device"),
        "{null:?}"
    );
}

/// A replica's files are stored next to the backups, and have a similar size.
#[test]
fn replicated_log_file_gets_a_hint_to_use_log_inspect() {
    let dir = tempfile::tempdir().unwrap();
    let at = |name: &str| dir.path().join(name).display().to_string();
    let made = Command::new(crate::binary())
        .args(["log", "init", &at("db")])
        .output()
        .unwrap();
    assert!(made.status.success(), "{made:?}");
    // A table whose first block is compressed can only be recognized by its end.
    std::fs::write(
        at("db/000005.sst"),
        b"\x10\x3cabcdefghijklmn\x57\xfb\x80\x8b\x24\x75\x47\xdb",
    )
    .unwrap();
    // The inventory has no master, so nothing is queried.
    let inventory = "format: 1\ncluster: { name: west }\ngroups: { schedulers: { hosts: [{ name: a, reach: local }] } }\n";
    std::fs::write(at("west.yaml"), inventory).unwrap();
    let files = std::fs::read_dir(at("db"))
        .unwrap()
        .map(|file| file.unwrap().path().display().to_string());
    let files: Vec<String> = files
        .filter(|file| std::fs::metadata(file).unwrap().len() > 0)
        .collect();
    assert!(files.len() >= 4, "{files:?}");
    for file in files.iter().chain([&at("db")]) {
        for command in [
            vec!["inspect"],
            vec!["verify"],
            vec!["impact", "--cluster", &at("west.yaml")],
        ] {
            let output = run(&[&command[..], &[file.as_str()]].concat());
            let said = format!(
                "{}{}",
                stdout(&output),
                String::from_utf8_lossy(&output.stderr)
            )
            .replace("\n    ", "");
            assert!(
                code(&output) == 13 && said.contains("firstlight log inspect"),
                "{command:?} {file}: {said}"
            );
        }
    }
}

#[test]
fn wrong_time_in_the_name_and_temp_files_are_reported() {
    let dir = tempfile::tempdir().unwrap();
    let put = |name: &str| {
        let to = dir.path().join(name);
        std::fs::copy(recorded(POPULATED), &to).unwrap();
        json_of(&run(&["inspect", "--json", &to.display().to_string()]))
    };
    let codes = |said: &Value| {
        said.as_array()
            .unwrap()
            .iter()
            .map(|one| one["code"].clone())
            .collect::<Vec<_>>()
    };
    let report = put("scheduler-backup-2026-11-20-16-04");
    assert_eq!(
        (codes(&report["warnings"]), &report["fit"]),
        (vec![json!("name-of-another-time")], &json!(true))
    );
    let report = put("scheduler-backup-2026-11-22-18-05");
    assert_eq!(
        (codes(&report["warnings"]), &report["name"]["zone_minutes"]),
        (vec![], &json!(120))
    );
    let report = put("temp_scheduler-backup-2026-11-22-16-04");
    assert_eq!(
        (codes(&report["problems"]), &report["verdict"]),
        (vec![json!("never-finished")], &json!("unfit"))
    );
}

#[test]
fn directories_are_listed_newest_first() {
    let dir = data("backups").display().to_string();
    let output = run(&["list", &dir, "--json", "--interval", "1m"]);
    assert_eq!(code(&output), 0);
    let list = json_of(&output);
    let schema = list_schema().to_value();
    assert_matches_schema(&schema, &list, "list");
    let times: Vec<_> = list["backups"]
        .as_array()
        .unwrap()
        .iter()
        .map(|one| one["timestamp_ms"].as_i64())
        .collect();
    assert!(times.is_sorted_by(|a, b| a >= b), "{times:?}");
    assert!(!list["gaps"].as_array().unwrap().is_empty() && list["other_files"].as_u64() > Some(0));

    let copies = tempfile::tempdir().unwrap();
    let copied = copies.path().join(POPULATED);
    std::fs::copy(recorded(POPULATED), &copied).unwrap();
    let copied = copied.display().to_string();
    let list = json_of(&run(&["list", &recorded(POPULATED), &copied, "--json"]));
    assert_eq!(list["backups"].as_array().unwrap().len(), 2);
    assert!(
        list["backups"]
            .as_array()
            .unwrap()
            .iter()
            .any(|one| one["same_file_as"].is_string()),
        "{list}"
    );

    let text = stdout(&run(&[
        "list",
        &dir,
        &copies.path().display().to_string(),
        "/no/such/directory",
    ]));
    assert!(text.lines().all(|line| line.width() <= 80), "{text}");
    assert!(
        text.contains("is the same file as") && text.contains("/no/such/directory does not exist"),
        "{text}"
    );
    assert_eq!(code(&run(&["list", "/no/such/directory"])), 13);
    assert_eq!(code(&run(&["list", "/dev/null"])), 13);
    assert_eq!(
        code(&run(&[
            "list",
            &tempfile::tempdir().unwrap().path().display().to_string()
        ])),
        12
    );
}

#[test]
fn list_finds_backups_through_the_inventory() {
    let dir = tempfile::tempdir().unwrap();
    let inventory = dir.path().join("west.yaml");
    let backups = data("backups").display().to_string();
    let text = format!(
        "format: 1\ncluster: {{ name: west }}\ngroups:\n  schedulers:\n    hosts:\n      - {{ name: a, reach: local, vars: {{ backup_dir: {backups} }} }}\n      \
         - {{ name: b, reach: local, vars: {{ backup_dir: /no/such/directory }} }}\n"
    );
    std::fs::write(&inventory, text).unwrap();
    let output = run(&[
        "list",
        "--cluster",
        &inventory.display().to_string(),
        "--json",
    ]);
    assert_eq!(
        code(&output),
        13,
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    let list = json_of(&output);
    assert_eq!(list["backups"][0]["host"], "a");
    assert!(
        list["unread"][0]["place"]
            .as_str()
            .unwrap()
            .starts_with("b:/no/such"),
        "{list}"
    );
}

#[test]
fn two_backups_are_compared() {
    let later = recorded("scheduler-backup-2026-11-22-16-17");
    let output = run(&["diff", &recorded(POPULATED), &recorded(POPULATED)]);
    assert_eq!(code(&output), 0);
    assert!(
        stdout(&output).contains("They are equal"),
        "{}",
        stdout(&output)
    );
    let empty = recorded("scheduler-backup-2026-11-22-16-03");
    let output = run(&["diff", &empty, &later, "--json"]);
    assert_eq!(code(&output), 14);
    let found = json_of(&output);
    let schema = diff_schema().to_value();
    assert_matches_schema(&schema, &found, "diff");
    assert_eq!(
        (
            &found["tasks"]["added"]["count"],
            &found["cron_jobs"]["added"]
        ),
        (&json!(37), &json!(2))
    );
    let text = stdout(&run(&["diff", &empty, &later]));
    assert!(text.contains("… 25 more; --all shows them"), "{text}");
    let text = stdout(&run(&["diff", &empty, &later, "--all"]));
    assert!(!text.contains(" more;"), "{text}");
    for pair in [
        [&empty, &later],
        [&later, &empty],
        [&recorded(POPULATED), &later],
    ] {
        let text = stdout(&run(&["diff", pair[0], pair[1]]));
        assert!(text.lines().all(|line| line.width() <= 80), "{text}");
    }
    let output = run(&[
        "diff",
        &later,
        &recorded("scheduler-backup-2026-11-01-00-01"),
    ]);
    assert_eq!(code(&output), 13);
    assert!(
        String::from_utf8_lossy(&output.stderr).contains("cannot be compared"),
        "{output:?}"
    );
}

fn compared(before: &Snapshot, after: &Snapshot) -> BackupDiff {
    let before = DiffBase::read(encode_snapshot(before).as_slice()).unwrap();
    diff(&before, encode_snapshot(after).as_slice()).unwrap()
}

/// Changes to a state, with the parts that they apply to.
#[derive(Clone, Debug, Default)]
struct Changes {
    remove: BTreeSet<usize>,
    restate: BTreeSet<usize>,
    add: usize,
    cron_jobs_gone: usize,
    quota: bool,
    host: bool,
    turn: usize,
}

fn changes() -> impl Strategy<Value = Changes> {
    let places = || prop::collection::btree_set(0_usize..37, 0..8);
    (
        places(),
        places(),
        0_usize..5,
        0_usize..3,
        any::<bool>(),
        any::<bool>(),
        0_usize..37,
    )
        .prop_map(
            |(remove, restate, add, cron_jobs_gone, quota, host, turn)| Changes {
                restate: restate.difference(&remove).copied().collect(),
                remove,
                add,
                cron_jobs_gone,
                quota,
                host,
                turn,
            },
        )
}

fn changed(state: &Snapshot, changes: &Changes) -> Snapshot {
    let mut state = state.clone();
    let tasks = &mut state.tasks.as_mut().unwrap().0;
    let mut new = Vec::new();
    for (at, task) in tasks.iter().enumerate().take(changes.add) {
        let mut task = task.clone();
        task.assigned_task.task_id = format!("new-{at}");
        task.assigned_task.task.as_mut().unwrap().job = Some(JobKey::new("new", "prod", "job"));
        new.push(task);
    }
    for at in &changes.restate {
        let now = if tasks[*at].status == ScheduleStatus::Lost {
            ScheduleStatus::Failed
        } else {
            ScheduleStatus::Lost
        };
        tasks[*at].status = now;
    }
    let mut at = 0;
    tasks.retain(|_| {
        at += 1;
        !changes.remove.contains(&(at - 1))
    });
    tasks.extend(new);
    let turn = changes.turn % tasks.len().max(1);
    tasks.rotate_left(turn);
    let crons = &mut state.cron_jobs.as_mut().unwrap().0;
    crons.rotate_left(1);
    crons.truncate(2 - changes.cron_jobs_gone);
    let quotas = &mut state.quotas.as_mut().unwrap().0;
    quotas.rotate_left(1);
    if changes.quota {
        quotas[0].quota = None;
    }
    let hosts = &mut state.host_attributes.as_mut().unwrap().0;
    hosts.rotate_left(2);
    for host in hosts.iter_mut() {
        host.attributes
            .iter_mut()
            .for_each(|attributes| attributes.0.reverse());
    }
    if changes.host {
        hosts[0].slave_id = Some("another".to_owned());
    }
    state.timestamp_ms += 1;
    state
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, cases: 64, ..ProptestConfig::default() })]

    #[test]
    fn a_comparison_finds_exactly_what_was_changed(changes in changes()) {
        let before = populated();
        let after = changed(&before, &changes);
        let found = compared(&before, &after);
        let tasks = &found.tasks;
        prop_assert_eq!(tasks.removed.count as usize, changes.remove.len());
        prop_assert_eq!(tasks.added.count as usize, changes.add);
        prop_assert_eq!(tasks.status_changed as usize, changes.restate.len());
        prop_assert_eq!((tasks.moved, tasks.otherwise), (0, 0));
        prop_assert_eq!(tasks.transitions.iter().map(|one| one.count).sum::<u64>() as usize, changes.restate.len());
        prop_assert_eq!((found.cron_jobs.removed as usize, found.cron_jobs.added), (changes.cron_jobs_gone, 0));
        prop_assert_eq!(found.quotas.changed, u64::from(changes.quota));
        prop_assert_eq!((found.hosts.changed, found.hosts.added), (u64::from(changes.host), 0));
        prop_assert!(!found.job_updates.has_changes() && !found.maintenance_requests.has_changes() && !found.framework_changed);
        prop_assert_eq!(found.jobs.added, u64::from(changes.add > 0));
        let nothing = changes.remove.is_empty() && changes.restate.is_empty() && changes.add == 0;
        prop_assert_eq!(found.equal, nothing && changes.cron_jobs_gone == 0 && !changes.quota && !changes.host);

        let back = compared(&after, &before);
        prop_assert_eq!((&back.tasks.added.ids, back.tasks.removed.count), (&tasks.removed.ids, tasks.added.count));
        prop_assert!(compared(&after, &after).equal);
    }
}

#[test]
fn diff_describes_changes_in_words() {
    let before = populated();
    let mut after = before.clone();
    let hosts = &mut after.host_attributes.as_mut().unwrap().0;
    let host = hosts
        .iter()
        .position(|host| host.mode.is_none_or(|mode| mode == MaintenanceMode::None))
        .unwrap();
    hosts[host].mode = Some(MaintenanceMode::Drained);
    let found = compared(&before, &after);
    let change = &found.items(ItemKind::Host).list[0];
    assert_eq!(
        (change.before.as_deref(), change.after.as_deref()),
        (Some("in service"), Some("DRAINED"))
    );
    assert_eq!(found.headline(), "1 changed host");
    assert_eq!(compared(&before, &before).headline(), "nothing changed");
}

#[test]
fn diff_skips_data_that_is_stored_as_sql() {
    let mut before = populated();
    before.db_script = Some(vec!["INSERT …".to_owned()]);
    let mut after = before.clone();
    after.quotas = None;
    let found = compared(&before, &after);
    assert!(!found.quotas.compared && !found.quotas.has_changes() && found.cron_jobs.compared);
}
