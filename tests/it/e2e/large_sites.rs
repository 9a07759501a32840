//! Whole recoveries with many tasks, and through `aurora_admin`.

use std::fs;

use super::{
    cluster_checks::Before,
    rig::{RECOVERY_TIMEOUT, Rig, answers_text},
    scenarios::outputs,
};
use practice::Scenario;

#[test]
#[ignore = "long"]
fn aurora_admin_needs_no_override_even_if_the_answer_to_the_commit_is_lost() {
    let rig = Rig::up(Scenario::WipedLog, 3);
    let before = Before::of(&rig);
    let binary = crate::binary();
    let tool = rig.file("aurora_admin", &format!(
        "tool() {{ {binary} practice __aurora-admin \"$@\"; }}\nif [ $1 = scheduler_commit_recovery ]; then tool \"$@\" 2>/dev/null; exit 1; fi\ntool \"$@\"\n"
    ));
    let inventory = fs::read_to_string(rig.inventory()).unwrap();
    let api = format!("  practice: true\n  api: {{ via: aurora_admin, command: [sh, {tool}] }}");
    fs::write(rig.inventory(), inventory.replace("  practice: true", &api)).unwrap();
    let answers = answers_text(Scenario::CorruptLog)
        .replace(
            "inputs:",
            "inputs:\n  delete_tasks: role=ops job=metrics instance=0",
        )
        .replace("at_most: 7", "at_most: 9");
    rig.start_recovery(&rig.file("answers.yaml", &answers))
        .wait(RECOVERY_TIMEOUT)
        .expect(0);
    assert_eq!(
        [
            &outputs(&rig, "staged")["tasks"],
            &outputs(&rig, "restored")["tasks"]
        ],
        [43, 45]
    );
    assert_eq!(outputs(&rig, "happened")["as_predicted"], "yes");
    assert!(
        before
            .lost(&rig)
            .iter()
            .any(|id| id.starts_with("ops-prod-metrics-0-"))
    );
}

#[test]
#[ignore = "long"]
fn a_large_practice_cluster_has_many_jobs_and_recovers() {
    let rig = Rig::bare();
    rig.start(&[
        "practice",
        "--headless",
        "--tasks",
        "2000",
        "--scenario",
        "broken-snapshot",
        "--speed",
        "300",
    ])
    .wait(RECOVERY_TIMEOUT)
    .expect(0);
    assert_eq!(outputs(&rig, "restored")["tasks"], 2000);
    assert!(outputs(&rig, "restored")["jobs"].as_u64() > Some(80));
    assert_eq!(outputs(&rig, "doomed")["kills"], 0);
}
