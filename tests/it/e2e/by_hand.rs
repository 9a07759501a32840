//! Data that someone restores by hand during a session is never overwritten by that session.

use std::path::{Path, PathBuf};

use serde_json::Value;

use super::{
    cluster_checks::Before,
    dead_host::apply_command,
    rig::{RECOVERY_TIMEOUT, Ran, Rig, answers_text, get, wait_for, without_commit},
};
use crate::screen::{Terminal, program};
use aurora_kinds::client::{ClientOptions, SchedulerClient};
use logs::replog::inspect;
use practice::{
    ControlVerb, PlannedScheduler, PracticeService, Scenario, replica_store::Directory,
};
use session::Command;

/// How many tasks each replica's log holds.
fn task_counts(rig: &Rig) -> Vec<u64> {
    let homes = rig
        .cluster()
        .plan()
        .schedulers
        .iter()
        .map(|one| rig.cluster().layout().home(&one.name).log_dir());
    let tasks = homes.map(|log| {
        // Ignore the exit code, which differs for a log that is open or was left by a kill.
        let out = rig
            .run(&["log", "inspect", "--json", &log.display().to_string()])
            .out;
        let read: Value = serde_json::from_str(&out).unwrap();
        read["directories"][0]["content"]["held"]["tasks"]
            .as_u64()
            .unwrap()
    });
    tasks.collect()
}

#[test]
#[ignore = "long"]
fn abandon_keeps_a_backup_that_was_committed_by_hand() {
    let rig = Rig::up(Scenario::CorruptLog, 3);
    let before = Before::of(&rig);
    let answers = without_commit(&answers_text(Scenario::CorruptLog));
    rig.start_recovery(&rig.file("answers.yaml", &answers))
        .wait(RECOVERY_TIMEOUT)
        .expect(4);
    let schedulers = &rig.cluster().plan().schedulers;
    let leader = wait_for("a prepared scheduler leads", RECOVERY_TIMEOUT, || {
        schedulers
            .iter()
            .map(PlannedScheduler::http_address)
            .find(|at| {
                let vars =
                    get(at, "/vars").map(|(_, body)| String::from_utf8_lossy(&body).into_owned());
                vars.is_some_and(|vars| vars.contains("LEADER_AWAITING_REGISTRATION 1"))
            })
    });
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    runtime.block_on(async {
        SchedulerClient::new(&format!("http://{leader}"), ClientOptions::default())
            .unwrap()
            .commit_recovery()
            .await
    });
    let restored = wait_for(
        "every replica holds what was committed",
        RECOVERY_TIMEOUT,
        || {
            let held = task_counts(&rig);
            held.iter()
                .all(|tasks| *tasks > 0 && *tasks == held[0])
                .then_some(held)
        },
    );

    let mut terminal = Terminal::run(program(&["resume", "last"], rig.state()), (45, 140));
    terminal.wait("The backup is staged");
    // Pages change while earlier results are checked, and a dialog drops keys until it is drawn.
    for _ in 0..100 {
        let keys = match terminal.text() {
            text if text.contains("> abort") => break,
            text if text.contains("Type “abort”") => ["\u{15}", "abort"],
            _ => ["\u{1b}", "A"],
        };
        for keys in keys {
            terminal.press(keys);
        }
    }
    terminal.wait("> abort");
    terminal.press("\t");
    terminal.confirm("it was committed by hand");
    terminal.follow_until(|text| text.contains("The session is over"));
    // The wizard is still open, but what it sees no longer gets into the record.
    let brief = rig.run(&["brief", "last"]).out;
    assert!(brief.contains("practice was UP"), "{brief}");
    terminal.press("q");
    terminal.code();
    before.assert_flags_restored();
    let now = task_counts(&rig);
    assert!(
        now.iter().zip(&restored).all(|(now, then)| now >= then),
        "{restored:?} became {now:?}"
    );
    let report = rig.report();
    assert!(
        report.contains("practice was UP") && report.contains("not undone on s1, s2, s3"),
        "{report}"
    );
    assert!(
        report.contains("was not touched, since someone else has put data there"),
        "{report}"
    );
}

/// Where the log of a host was moved to.
fn aside(log: &Path) -> PathBuf {
    let mut beside = std::fs::read_dir(log.parent().unwrap())
        .unwrap()
        .map(|entry| entry.unwrap().path());
    beside
        .find(|path| path.is_dir() && path.to_string_lossy().contains(".aside-"))
        .unwrap()
}

/// Stops a restore before its commit, with every log moved aside and reinitialized. Then applies
/// `somebody` to `count` of the logs, abandons the session, and returns the output.
fn abandoned_after(rig: &Rig, somebody: impl Fn(&str, &Path, &Path), count: usize) -> Ran {
    let text = answers_text(Scenario::Healthy).replace("keep_log: \"yes\"", "keep_log: \"no\"");
    let stops = without_commit(&text);
    rig.start_recovery(&rig.file("stops.yaml", &stops))
        .wait(RECOVERY_TIMEOUT)
        .expect(4);
    let hosts = rig
        .cluster()
        .plan()
        .schedulers
        .iter()
        .map(|one| one.name.as_str());
    let logs = hosts.map(|host| (host, rig.cluster().layout().home(host).log_dir()));
    let mut logs: Vec<_> = logs.map(|(host, log)| (host, aside(&log), log)).collect();
    // A write may have reached only a quorum, so put the most complete logs first.
    logs.sort_by_key(|(_, aside, _)| {
        let view = inspect(&Directory::new(aside)).summary.mesos_view;
        (view.holes, std::cmp::Reverse(view.end))
    });
    logs.iter()
        .take(count)
        .for_each(|(host, aside, log)| somebody(host, log, aside));
    apply_command(
        rig,
        &Command::Abandon {
            reason: "somebody else is at work".to_owned(),
        },
    );
    rig.start(&[
        "resume",
        &rig.id(),
        "--answers",
        &rig.file("whole.yaml", &text),
    ])
    .wait(RECOVERY_TIMEOUT)
}

/// Restores the old log by hand on `count` hosts, and abandons the session.
fn abandoned_after_some_were_restored(rig: &Rig, count: usize) -> Ran {
    let restore = |host: &str, log: &Path, aside: &Path| {
        rig.cluster()
            .service(host, PracticeService::Scheduler, ControlVerb::Stop)
            .unwrap();
        std::fs::remove_dir_all(log).unwrap();
        assert!(
            std::process::Command::new("cp")
                .arg("-a")
                .args([aside, log])
                .status()
                .unwrap()
                .success()
        );
    };
    abandoned_after(rig, restore, count)
}

#[track_caller]
fn assert_left_down(rig: &Rig, before: &Before, ran: &Ran) {
    assert!(ran.err.contains("practice is DOWN"), "{}", ran.tail());
    assert_eq!(before.lost(rig), Vec::<String>::new());
    for scheduler in &rig.cluster().plan().schedulers {
        assert_eq!(
            get(&scheduler.http_address(), "/vars"),
            None,
            "{} runs",
            scheduler.name
        );
    }
}

#[test]
#[ignore = "long"]
fn abandon_starts_nothing_if_one_log_was_restored_by_hand() {
    let rig = Rig::up(Scenario::Healthy, 3);
    let before = Before::of(&rig);
    let ran = abandoned_after_some_were_restored(&rig, 1);
    assert_left_down(&rig, &before, &ran);
    let report = rig.report();
    let host = rig
        .cluster()
        .plan()
        .schedulers
        .iter()
        .zip(task_counts(&rig))
        .find(|(_, tasks)| *tasks > 0)
        .unwrap()
        .0;
    let copy = format!("Back up the log directory on {}", host.name);
    assert!(
        report.contains(&copy) && report.contains("someone has restored a log"),
        "{report}"
    );
    // Follow the advice: a new session copies that log to the other hosts.
    let answers = answers_text(Scenario::LostQuorum)
        .replace("the log of s1", &format!("the log of {}", host.name));
    rig.start_recovery(&rig.file("copy.yaml", &answers))
        .wait(RECOVERY_TIMEOUT)
        .expect(9);
    before.assert_nothing_lost(&rig);
}
