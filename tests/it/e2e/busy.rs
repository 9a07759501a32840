//! Trainings and undos on a cluster that Aurora keeps changing.

use super::{
    rig::{RECOVERY_TIMEOUT, Rig, answers_text, wait_for},
    scenarios::outputs,
};
use practice::Scenario;

/// Returns the report.
fn recover(rig: &Rig, answers: &str) -> String {
    rig.start_recovery(&rig.file("answers.yaml", answers))
        .wait(RECOVERY_TIMEOUT)
        .expect(0);
    rig.run(&["report", "last"]).out
}

#[test]
#[ignore = "long"]
fn trainings_in_a_row_report_only_a_real_loss() {
    let rig = Rig::busy(Scenario::Healthy);
    let answers = answers_text(Scenario::Healthy).replace("course: backup", "course: restore");
    let train = |answers: &str| {
        let report = recover(&rig, answers);
        assert_eq!(outputs(&rig, "verdict")["decision"], "healthy");
        assert_ne!(outputs(&rig, "serving")["name"], "");
        report
    };
    let report = train(
        &answers
            .replace("at_most: 7", "at_most: 0")
            .replace("keep_log: \"yes\"", "keep_log: \"no\""),
    );
    assert_eq!(outputs(&rig, "trained")["same"], "yes", "{report}");
    let happened = outputs(&rig, "happened");
    assert!(
        happened["lost_text"] == "" && happened["ended"].as_u64() >= Some(4),
        "{happened:#}"
    );
    // The update of the same job must not hide it.
    let answers = answers.replace(
        "inputs:",
        "inputs:\n  delete_tasks: role=shop job=web instance=0",
    );
    let report = train(&answers.replace("at_most: 7", "at_most: 1"));
    assert!(
        report.contains("NOT as before the training: 1 task no longer active"),
        "{report}"
    );
    assert_eq!(outputs(&rig, "happened")["killed"], 1);
}

#[test]
#[ignore = "long"]
fn an_undo_passes_over_cron_and_the_reports_commands_correct_it() {
    let rig = Rig::busy(Scenario::KilledJobs);
    let kills = rig.cluster().layout().master_kills();
    wait_for("a kill by cron", RECOVERY_TIMEOUT, || {
        std::fs::read_to_string(&kills)
            .ok()
            .filter(|text| text.contains("export"))
    });
    let answers = answers_text(Scenario::KilledJobs);
    let report = recover(&rig, &answers);
    assert!(
        report.contains("Most tasks were killed by the user cleanup")
            && report.contains("19 jobs are back"),
        "{report}"
    );
    assert!(
        !report.contains("repeat the lost") && !report.contains("check the revived"),
        "{report}"
    );

    assert!(
        report.contains("stays dead: ops/test/loadgen. If that"),
        "{report}"
    );

    let line = report
        .lines()
        .find(|line| line.contains("--before") && line.contains("backup replay"))
        .unwrap();
    let earlier = rig.path("scheduler-backup-earlier").display().to_string();
    let line = line.replace("scheduler-backup-earlier", &earlier);
    rig.run(&line.split_whitespace().skip(1).collect::<Vec<_>>())
        .expect(0);
    let restored = outputs(&rig, "replayed")["path"]
        .as_str()
        .unwrap()
        .to_owned();
    let difference = rig.run(&["backup", "diff", &earlier, &restored]).out;
    assert!(difference.contains("nightly-report"), "{difference}");
}

#[tokio::test]
#[ignore = "long"]
async fn kills_that_the_log_has_forgotten_lead_to_the_backup_before_them() {
    use aurora_kinds::client::{ClientOptions, SchedulerClient};
    let rig = Rig::up(Scenario::KilledJobs, 1);
    let url = format!(
        "http://{}",
        rig.cluster().plan().schedulers[0].http_address()
    );
    let client = SchedulerClient::new(&url, ClientOptions::default()).unwrap();
    for _ in 0..600 {
        if client.snapshot().await.is_ok() {
            break;
        }
        tokio::time::sleep(std::time::Duration::from_millis(100)).await;
    }
    client.perform_backup().await.unwrap();
    recover(
        &rig,
        &answers_text(Scenario::KilledJobs).replace("undo a mistake", "before the kills"),
    );
    assert!(outputs(&rig, "after")["tasks"].as_u64() > Some(40));
    let warning = outputs(&rig, "plans")["beyond_reach"].to_string();
    assert!(warning.contains("a later backup lacks"), "{warning}");
}
