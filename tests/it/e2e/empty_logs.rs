//! An unattended run has to end while its new logs are empty, on hosts that cannot block a start.

use std::{fs, path::PathBuf};

use super::{
    cluster_checks::Before,
    rig::{RECOVERY_TIMEOUT, Rig, answers, answers_text, without_commit},
};
use practice::Scenario;

#[test]
#[ignore = "long"]
fn a_start_fails_until_the_session_resumes() {
    let rig = Rig::without_blocks(Scenario::WipedLog);
    let before = Before::of(&rig);
    let text = without_commit(&answers_text(Scenario::WipedLog));
    let ended = rig.start_recovery(&rig.file("short.yaml", &text));
    let ended = ended.wait(RECOVERY_TIMEOUT).expect(4);
    assert!(ended.err.contains("so a start fails"), "{}", ended.err);
    let logs = ["s1", "s2", "s3"].map(|host| rig.cluster().layout().home(host).log_dir());
    for log in &logs {
        let note = fs::read_to_string(log).unwrap();
        assert!(note.contains("firstlight resume"), "{note}");
    }
    let processes = rig.cluster().status().processes;
    assert!(
        !format!("{processes:?}").contains("scheduler"),
        "{processes:?}"
    );

    let resume = ["resume", "last", "--answers", &answers(Scenario::WipedLog)];
    rig.start(&resume).wait(RECOVERY_TIMEOUT).expect(0);
    before.assert_recovered(&rig);
    let kept = |log: &PathBuf| PathBuf::from(format!("{}.empty-{}", log.display(), rig.id()));
    assert!(logs.iter().all(|log| log.is_dir() && !kept(log).exists()));
}
