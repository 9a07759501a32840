//! Signals that stop a session, and a second process that tries to resume a running session.

use rustix::process::Signal;

use super::{
    cluster_checks::Before,
    rig::{RECOVERY_TIMEOUT, Rig, SHORT, answers, wait_for},
};
use practice::Scenario;
use session::Event;

/// Signals, each with the number of records at which it is sent.
const SENT: [(Signal, usize); 3] = [(Signal::INT, 40), (Signal::TERM, 30), (Signal::HUP, 30)];

#[test]
#[ignore = "long"]
fn signal_stops_the_run_cleanly_and_the_session_resumes() {
    let rig = Rig::up(Scenario::WipedLog, 1);
    let before = Before::of(&rig);
    let answers = answers(Scenario::WipedLog);
    let mut walk = rig.start_recovery(&answers);
    for (count, (signal, after)) in SENT.into_iter().enumerate() {
        let from = rig.seq();
        wait_for("the walk is on its way", SHORT, || {
            (rig.seq() >= from + after).then_some(())
        });
        if count == 0 {
            let second = rig
                .run(&["resume", &rig.id(), "--answers", &answers])
                .expect(8);
            assert!(second.err.contains("tester"), "{}", second.err);
        }
        walk.signal(signal);
        let ran = walk.wait(SHORT).expect(11);
        assert!(
            ran.err.contains("the session is not finished"),
            "{}",
            ran.err
        );
        rig.verify();
        let events = rig.events();
        assert!(
            matches!(events.last(), Some(Event::Left { .. })),
            "{:?}",
            events.last()
        );
        walk = rig.start(&["resume", &rig.id(), "--answers", &answers]);
    }
    walk.wait(RECOVERY_TIMEOUT).expect(0);
    before.assert_recovered(&rig);
    rig.verify();
    let resumed = rig
        .events()
        .iter()
        .filter(|event| matches!(event, Event::Resumed { .. }))
        .count();
    assert_eq!(resumed, SENT.len());
}
