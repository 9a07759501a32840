//! `doctor` has the diagnosis of a session, and finds a state that the scheduler has accepted, but fails on later.

use std::fs;

use serde_json::Value;

use super::rig::{RECOVERY_TIMEOUT, Rig, get, wait_for};
use aurora::snapshot::{decode_snapshot, encode_snapshot};
use aurora_kinds::client::{ClientOptions, SchedulerClient};
use practice::Scenario;

fn tasks_row(rig: &Rig) -> Option<Value> {
    let checked: Value =
        serde_json::from_str(&rig.run(&["doctor", &rig.inventory(), "--json"]).out).unwrap();
    let mut rows = checked["rows"].as_array().unwrap().iter();
    rows.find(|row| row["check"] == "tasks").cloned()
}

#[test]
#[ignore = "long"]
fn doctor_names_an_instance_with_two_active_tasks() {
    let rig = Rig::up(Scenario::Healthy, 1);
    let scheduler = &rig.cluster().plan().schedulers[0];
    wait_for("it leads", RECOVERY_TIMEOUT, || {
        get(&scheduler.http_address(), "/leaderhealth").filter(|(status, _)| *status == 200)
    });
    assert_eq!(tasks_row(&rig).unwrap()["state"], "well");
    let client = SchedulerClient::new(
        &format!("http://{}", scheduler.http_address()),
        ClientOptions::default(),
    )
    .unwrap();
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    runtime.block_on(client.perform_backup()).unwrap();
    let dir = rig.cluster().layout().home(&scheduler.name).backup_dir();
    let paths = fs::read_dir(&dir)
        .unwrap()
        .map(|entry| entry.unwrap().path());
    let states = paths.filter_map(|path| decode_snapshot(&fs::read(path).ok()?).ok());
    let mut state = states.max_by_key(|state| state.timestamp_ms).unwrap();
    let tasks = &mut state.tasks.as_mut().unwrap().0;
    let mut second = tasks
        .iter()
        .find(|task| task.status.is_active())
        .unwrap()
        .clone();
    let instance = format!(
        "{}/{}",
        second.job_key().unwrap(),
        second.assigned_task.instance_id
    );
    second.assigned_task.task_id.push('2');
    tasks.push(second);
    fs::write(dir.join("scheduler-backup-twice"), encode_snapshot(&state)).unwrap();
    runtime
        .block_on(client.stage_recovery("scheduler-backup-twice"))
        .unwrap();
    runtime.block_on(client.commit_recovery());
    let row = wait_for("the scheduler has the backup", RECOVERY_TIMEOUT, || {
        tasks_row(&rig).filter(|row| row["state"] != "well")
    });
    assert!(
        row["seen"]
            .as_str()
            .unwrap()
            .starts_with(&format!("{instance} has 2 active tasks")),
        "{row}"
    );
}

#[test]
#[ignore = "long"]
fn the_error_of_a_start_is_in_doctor_and_in_the_diagnosis() {
    let rig = Rig::created(Scenario::Healthy, 1);
    super::rig::add_flags(rig.cluster(), "-no_such_flag=1");
    // The start of the cluster may report the same failure.
    _ = rig.cluster().start();
    let log = rig.cluster().layout().home("s1").log_file();
    wait_for("it has failed", RECOVERY_TIMEOUT, || {
        fs::read_to_string(&log)
            .ok()
            .filter(|text| text.contains("no_such_flag"))
    });
    let error = "does not start: Unknown option: -no_such_flag";
    let checked = rig.run(&["doctor", &rig.inventory(), "--json"]).expect(22);
    assert!(checked.out.contains(error), "{}", checked.out);
    let answers = super::rig::answers_text(Scenario::WipedLog)
        .replace("course: backup", "course: do not restore");
    rig.start_recovery(&rig.file("answers.yaml", &answers))
        .wait(RECOVERY_TIMEOUT);
    let journal = fs::read_to_string(rig.session().join("journal.jsonl")).unwrap();
    assert!(journal.contains("The last start on s1 has failed: Unknown option: -no_such_flag"));
}

#[test]
#[ignore = "long"]
fn doctor_begins_with_an_unfinished_session_and_blames_no_inventory() {
    let rig = Rig::up(Scenario::WipedLog, 1);
    let text = super::rig::without_commit(&super::rig::answers_text(Scenario::WipedLog));
    rig.start_recovery(&rig.file("answers.yaml", &text))
        .wait(RECOVERY_TIMEOUT)
        .expect(4);
    let said = rig.run(&["doctor", &rig.inventory()]).expect(22).out;
    let first = said.lines().nth(2).unwrap();
    assert!(
        first.contains("A recovery is unfinished") && !said.contains("orrect the inventory"),
        "{said}"
    );
}

#[test]
#[ignore = "long"]
fn doctor_begins_with_the_diagnosis_of_a_session_and_gives_one_advice_for_the_logs() {
    for scenario in [Scenario::CorruptLog, Scenario::LostQuorum] {
        let rig = Rig::up(scenario, 3);
        let ran = rig.run(&["doctor", &rig.inventory(), "--json"]).expect(22);
        let checked: Value = serde_json::from_str(&ran.out).unwrap();
        let rows = checked["rows"].as_array().unwrap();
        let advised = rows
            .iter()
            .filter(|row| row["check"] == "log" && row["mend"].is_string());
        assert_eq!(advised.collect::<Vec<_>>(), [&rows[0]]);
        let page = rig
            .run(&["start", "--cluster", &rig.inventory(), "--dry-run"])
            .out;
        let page = page.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(
            page.contains(rows[0]["seen"].as_str().unwrap()),
            "{}: {page}",
            rows[0]
        );
    }
}
