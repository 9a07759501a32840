//! A deadlocked scheduler ignores SIGTERM. The restore reports that, and continues once an answers
//! file allows SIGKILL.

use super::{
    cluster_checks::leader,
    rig::{RECOVERY_TIMEOUT, Rig, answers_text},
};
use practice::Scenario;

#[test]
#[ignore = "long"]
fn a_scheduler_that_ignores_sigterm_is_named_and_killed_on_request() {
    let rig = Rig::up(Scenario::Healthy, 3);
    // A start would remove the file of the deadlock.
    leader(&rig);
    let home = rig.cluster().layout().home("s2");
    std::fs::write(home.deadlock_file(), "").unwrap();
    let pid = std::fs::read_to_string(home.pid_file())
        .unwrap()
        .trim()
        .to_owned();
    let answers = answers_text(Scenario::Healthy);
    let ran = rig
        .start_recovery(&rig.file("first.yaml", &answers))
        .wait(RECOVERY_TIMEOUT)
        .expect(7);
    let said = format!("scheduler ignores its stop command: process {pid}, started at");
    assert!(
        ran.err.contains(&said) && ran.err.contains("`kill: { s2: WHY }`"),
        "{}",
        ran.tail()
    );

    let with_kill = rig.file(
        "second.yaml",
        &answers.replace("inputs:\n", "kill: { s2: it deadlocked }\ninputs:\n"),
    );
    rig.stop_after(
        rig.start(&["resume", "last", "--answers", &with_kill]),
        "stop-schedulers",
    );
    assert!(
        rig.report().contains("SIGKILL on s2: it deadlocked"),
        "{}",
        rig.report()
    );
    let now = std::fs::read_to_string(home.pid_file()).unwrap_or_default();
    assert_ne!(now.trim(), pid, "the process that deadlocked is gone");
}
