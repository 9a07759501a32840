//! One session per cluster: a second session changes nothing, and the locks are removed when the
//! session ends.

use std::path::PathBuf;

use rustix::process::Signal;

use super::{
    cluster_checks::{Before, leftovers, log_lines},
    rig::{RECOVERY_TIMEOUT, Ran, Rig, SHORT, answers, wait_for},
};
use practice::Scenario;

/// The exit code of a session that is refused because of another one.
const EXIT_LOCKED: i32 = 8;

/// The session locks on the cluster's hosts.
fn locks(rig: &Rig) -> Vec<PathBuf> {
    leftovers(rig)
        .into_iter()
        .filter(|path| path.extension().is_some_and(|end| end == "session"))
        .collect()
}

/// Two of them share a state directory, and the third has its own, as on another machine.
#[test]
#[ignore = "long"]
fn only_one_of_three_concurrent_sessions_restores() {
    let mut rig = Rig::up(Scenario::CorruptLog, 3);
    let (before, answers) = (Before::of(&rig), answers(Scenario::CorruptLog));
    let states = ["here", "here", "elsewhere"].map(|name| rig.path(name));
    let started = states.each_ref().map(|state| {
        rig.state_at(state);
        rig.start_recovery(&answers)
    });
    let ended = started.map(|one| one.wait(RECOVERY_TIMEOUT));
    let refused: Vec<Ran> = ended
        .into_iter()
        .filter(|ran| ran.code != Some(0))
        .collect();
    assert_eq!(refused.len(), 2, "{refused:?}");
    for ran in refused {
        let ran = ran.expect(EXIT_LOCKED);
        let said = "ANOTHER SESSION is at work on practice: tester on ";
        assert!(ran.err.contains(said), "{}", ran.tail());
    }
    before.assert_recovered(&rig);
    assert_eq!(log_lines(&rig, "] commitRecovery("), 1);
    let sessions = states[1..].iter().map(|state| {
        rig.state_at(state);
        rig.sessions().len()
    });
    assert_eq!(sessions.sum::<usize>(), 1, "a refused one left a session");
}

/// A session that was killed before any change blocks everyone except its owner. A session that has
/// made changes must be resumed or taken over.
#[test]
#[ignore = "long"]
fn lock_stays_while_a_session_has_unfinished_changes() {
    let mut rig = Rig::up(Scenario::CorruptLog, 3);
    let answers = answers(Scenario::CorruptLog);
    let begun = |rig: &Rig, word: &str| {
        let journal = rig
            .sessions()
            .pop()
            .map(|dir| std::fs::read_to_string(dir.join("journal.jsonl")).unwrap());
        journal
            .is_some_and(|journal| journal.contains(word))
            .then_some(())
    };
    let kill_at = |rig: &Rig, word: &str| {
        let walk = rig.start_recovery(&answers);
        wait_for(word, RECOVERY_TIMEOUT, || begun(rig, word));
        walk.signal(Signal::KILL);
        walk.wait(SHORT);
    };
    kill_at(&rig, "\"began\"");
    assert_eq!(locks(&rig).len(), 3);
    let checked = rig.run(&["doctor", &rig.inventory()]).out;
    assert!(
        checked.contains("firstlight resume") && !checked.contains("DO NOT CHANGE IT"),
        "it has changed nothing, so everything can be repaired: {checked}"
    );
    let own = rig.state().to_owned();
    rig.state_at(&rig.path("elsewhere"));
    let refused = rig
        .start_recovery(&answers)
        .wait(RECOVERY_TIMEOUT)
        .expect(EXIT_LOCKED);
    assert!(
        refused.err.contains("resume --from s"),
        "{}",
        refused.tail()
    );
    rig.state_at(&own);
    // The owner starts a new session, which this time stops the schedulers.
    kill_at(&rig, "\"step\":\"set-flags\"");
    assert_eq!(rig.sessions().len(), 2);
    assert_eq!(locks(&rig).len(), 3);
    let listed = rig
        .run(&["sessions", "--cluster", &rig.inventory()])
        .expect(0)
        .out;
    let id = rig
        .sessions()
        .pop()
        .unwrap()
        .file_name()
        .unwrap()
        .to_str()
        .unwrap()
        .to_owned();
    assert!(
        listed.contains(&id) && listed.contains("locks s1, s2, s3"),
        "{listed}"
    );
    let refused = rig
        .run(&["sessions", "--cluster", &rig.inventory(), "--unmark", &id])
        .expect(EXIT_LOCKED);
    assert!(refused.err.contains("it is not over"), "{}", refused.tail());
    let checked = rig.run(&["doctor", &rig.inventory(), "--json"]);
    assert!(
        checked.out.contains("A recovery is unfinished") && checked.out.contains(&id),
        "{}",
        checked.tail()
    );
    let inventory = rig.inventory();
    let dry = [
        "run",
        "aurora-restore-from-backup",
        "--cluster",
        &inventory,
        "--answers",
        &answers,
        "--dry-run",
    ];
    let refused = rig.run(&dry).expect(22);
    assert!(
        refused.err.contains("another session is at work"),
        "{}",
        refused.tail()
    );
}

/// The program is killed midway. Another state directory stands for another machine.
#[test]
#[ignore = "long"]
fn session_is_taken_over_from_the_journal_copy_on_a_host() {
    let mut rig = Rig::up(Scenario::CorruptLog, 3);
    let (before, answers) = (Before::of(&rig), answers(Scenario::CorruptLog));
    let walk = rig.start_recovery(&answers);
    wait_for("a log is moved aside", RECOVERY_TIMEOUT, || {
        let journal = std::fs::read_to_string(rig.sessions().pop()?.join("journal.jsonl")).ok()?;
        journal.contains("\"step\":\"move-aside\"").then_some(())
    });
    walk.signal(Signal::KILL);
    walk.wait(SHORT);
    let (id, own) = (rig.id(), rig.state().to_owned());
    let known = rig.seq();
    rig.state_at(&rig.path("elsewhere"));
    let inventory = rig.inventory();
    let from = [
        "resume",
        "--from",
        "s2",
        "--cluster",
        &inventory,
        "--answers",
        &answers,
    ];
    rig.run(&from).expect(2);
    let walk = rig.start(&[&from[..], &["--because", "her laptop is gone"]].concat());
    wait_for("the backup is committed", RECOVERY_TIMEOUT, || {
        let journal = std::fs::read_to_string(rig.sessions().pop()?.join("journal.jsonl")).ok()?;
        journal
            .contains("{\"step_done\":{\"step\":\"commit\"")
            .then_some(())
    });
    walk.signal(Signal::KILL);
    walk.wait(SHORT);
    // Take over from a third machine, after the commit. The prediction is transferred too.
    rig.state_at(&rig.path("a-third"));
    rig.run(&[&from[..], &["--because", "his too"]].concat())
        .expect(0);
    assert_eq!(rig.id(), id);
    assert!(
        rig.report().contains("nothing differs from the prediction"),
        "{}",
        rig.report()
    );
    rig.verify();
    before.assert_recovered(&rig);
    assert_eq!(log_lines(&rig, "] commitRecovery("), 1);
    let report = rig.report();
    assert!(
        report.contains("taken over from tester on ") && report.contains("her laptop is gone"),
        "{report}"
    );
    assert!(rig.seq() > known);
    // The first machine's journal is now out of date.
    rig.state_at(&own);
    let old = rig
        .run(&["resume", &id, "--answers", &answers])
        .expect(EXIT_LOCKED);
    assert!(
        old.err.contains("someone has taken over the session"),
        "{}",
        old.tail()
    );
    // The first machine no longer offers to resume the session.
    let listed = rig.run(&["sessions"]).expect(0).out;
    assert!(
        listed.contains("not finished on this machine: ") && !listed.contains("unfinished"),
        "{listed}"
    );
    assert_eq!(rig.seq(), known);
    before.assert_recovered(&rig);
}
