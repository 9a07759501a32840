//! A host dies before or during a session, and returns. The tests check which scheduler leads then,
//! and with which state.

use std::{path::PathBuf, time::Duration};

use super::{
    cluster_checks::{Before, leader},
    rig::{
        RECOVERY_TIMEOUT, Ran, Rig, SHORT, answers, answers_text, get, wait_for, without_commit,
    },
};
use crate::screen::{Terminal, program};
use engine::{
    journal::{JournalHolder, SessionStore},
    system_clock,
};
use logs::replog::inspect;
use practice::{ControlVerb, PracticeService, Scenario, replica_store::Directory};
use session::{Command, Event, State, decide};

const DEAD: &str = "s3";
/// Answers that exclude the dead host.
const LEAVE_OUT: &str = "leave_out: { s3: its disk died }\ninputs:\n";

fn switch(rig: &Rig, host: &str, verb: ControlVerb) {
    rig.cluster()
        .service(host, PracticeService::Machine, verb)
        .unwrap();
}

/// The first and last position of a host's log, read from its files.
fn log(rig: &Rig, host: &str) -> (u64, u64) {
    let view = inspect(&Directory::new(
        &rig.cluster().layout().home(host).log_dir(),
    ))
    .summary
    .mesos_view;
    (view.begin.unwrap(), view.end.unwrap())
}

/// Removes the locks of a finished session. They stay for the absent host until the next session
/// starts.
pub fn remove_locks(rig: &Rig) {
    rig.run(&[
        "sessions",
        "--cluster",
        &rig.inventory(),
        "--unmark",
        &rig.id(),
    ])
    .expect(0);
}

/// Makes `s1` the leader, with only the host that came back for its quorum. `practice::returning` lets that host win.
pub fn force_election(rig: &Rig) {
    let cluster = rig.cluster();
    let control = |hosts: &[&str], verb| {
        for host in hosts {
            cluster
                .service(host, PracticeService::Scheduler, verb)
                .unwrap();
        }
    };
    control(&[DEAD, "s2", "s1"], ControlVerb::Stop);
    cluster.choose_leader("s1").unwrap();
    control(&["s1", DEAD], ControlVerb::Start);
    assert_eq!(leader(rig), cluster.plan().schedulers[0].http_address());
    control(&["s2"], ControlVerb::Start);
    for scheduler in &cluster.plan().schedulers {
        wait_for("every scheduler answers", SHORT, || {
            get(&scheduler.http_address(), "/vars")
        });
    }
}

/// Runs until a step is done, then powers a host off. The run ends at the next step that needs the
/// host.
fn dies_after(rig: &Rig, step: &str, text: &str) -> Ran {
    let text = text
        .replace("retries: 2", "retries: 0")
        .replace("wait: 3min", "wait: 30s");
    let walk = rig.start_recovery(&rig.file("first.yaml", &text));
    let done =
        |event: &Event| matches!(event, Event::StepDone { step: done } if done.as_str() == step);
    wait_for("the step is done", RECOVERY_TIMEOUT, || {
        (!rig.sessions().is_empty() && rig.events().iter().any(done)).then_some(())
    });
    switch(rig, DEAD, ControlVerb::Stop);
    walk.wait(RECOVERY_TIMEOUT)
}

/// Applies a command to the session, as the wizard does.
pub fn apply_command(rig: &Rig, command: &Command) {
    let sessions = SessionStore::new(rig.session().parent().unwrap());
    let holder = JournalHolder::this_process("tester", "here", system_clock());
    let (mut journal, records, _) = sessions.open_for_writing(&rig.id(), &holder).unwrap();
    let state =
        State::from_events(records.into_iter().map(|record| (record.at, record.event))).unwrap();
    let decision = decide(&state, system_clock(), command).unwrap();
    journal.append(system_clock(), &decision.events).unwrap();
}

/// `settle` reads the same rows. A blank replica votes and is not damaged, but the diagnosis does not call it good.
#[test]
#[ignore = "long"]
fn doctor_judges_a_replica_as_the_diagnosis_does() {
    let rig = Rig::up(Scenario::Healthy, 3);
    rig.cluster()
        .service(DEAD, PracticeService::Scheduler, ControlVerb::Stop)
        .unwrap();
    let log = rig.cluster().layout().home(DEAD).log_dir();
    let expect_advice = |advice: &str| {
        wait_for(advice, RECOVERY_TIMEOUT, || {
            let out = rig.run(&["doctor", "--json", &rig.inventory()]).out;
            let found: serde_json::Value = serde_json::from_str(&out).unwrap();
            let mut rows = found["rows"].as_array().unwrap().iter();
            let row = rows.find(|row| row["check"] == "log" && row["host"] == DEAD)?;
            (row["state"] == "not_well" && row["mend"].as_str()?.contains(advice)).then_some(())
        });
    };
    practice::damage::wipe(&log).unwrap();
    expect_advice("while its scheduler runs, it copies");
    rig.run(&["log", "init", log.to_str().unwrap()]).expect(0);
    expect_advice("rename its log directory");
}

/// Types the commands of the report. The rename does nothing while the scheduler runs.
fn type_the_repair(rig: &Rig) {
    let report = rig.run(&["report", &rig.id(), "--json"]).expect(0).out;
    let report: serde_json::Value = serde_json::from_str(&report).unwrap();
    let tasks = report["left_out"][0]["todo"].as_array().unwrap().iter();
    let parts = tasks.flat_map(|task| text::instruction::parts(task.as_str().unwrap()));
    let commands: Vec<_> = parts
        .filter_map(|part| match part {
            text::instruction::Part::Command(command) => Some(command),
            text::instruction::Part::Prose(_) => None,
        })
        .collect();
    let type_in = |command: &str| {
        let script = format!("sudo() {{ \"$@\"; }}\n{command}");
        std::process::Command::new("bash")
            .args(["-c", &script])
            .output()
            .unwrap()
    };
    let renamed = rig
        .cluster()
        .layout()
        .home(DEAD)
        .log_dir()
        .with_extension("old");
    let ran = type_in(
        commands
            .iter()
            .find(|command| command.contains(" mv "))
            .unwrap(),
    );
    assert!(!renamed.exists(), "{ran:?}");
    let ran = type_in(&commands.join("\n"));
    assert!(renamed.exists(), "{ran:?}");
}

#[test]
#[ignore = "long"]
fn dead_host_returns_with_its_old_log_and_the_restore_survives() {
    let rig = Rig::up(Scenario::DeadHost, 3);
    let before = Before::of(&rig);
    rig.start_recovery(&answers(Scenario::DeadHost))
        .wait(RECOVERY_TIMEOUT)
        .expect(0);
    remove_locks(&rig);
    before.assert_recovered(&rig);
    rig.verify();
    let (_, old_end) = log(&rig, DEAD);
    for living in ["s1", "s2"] {
        assert!(
            log(&rig, living).0 > old_end,
            "{living} begins beyond the old end {old_end}"
        );
    }
    let report = rig.report();
    assert!(
        report.contains("Excluded s3") && report.contains("**When s3 returns** (excluded: "),
        "{report}"
    );
    assert!(
        rig.run(&["sessions"])
            .expect(0)
            .out
            .contains("when s3 returns: (1) Its scheduler must not run")
    );
    // The host is still off, so it cannot have been repaired.
    let settle = ["settle", DEAD, "--because", "its log was moved aside"];
    let refused = rig.run(&settle).expect(3).err;
    assert!(
        refused.contains("s3 is not repaired yet") && refused.contains("--gone"),
        "{refused}"
    );
    // Nobody has moved its log aside, so its scheduler starts with the old log.
    switch(&rig, DEAD, ControlVerb::Start);
    force_election(&rig);
    before.assert_recovered(&rig);
    let seen = rig.run(&["doctor", "--json", &rig.inventory()]).out;
    assert!(
        seen.contains("it answers again and has to be repaired"),
        "{seen}"
    );
    // Its old log makes `settle` fail, unless the host has led meanwhile and so has caught up.
    if rig.run(&settle).code != Some(0) {
        type_the_repair(&rig);
        wait_for("it was seen to", RECOVERY_TIMEOUT, || {
            (rig.run(&settle).code == Some(0)).then_some(())
        });
    }
    assert!(
        !rig.run(&["sessions"])
            .expect(0)
            .out
            .contains("when s3 returns")
    );
    assert!(
        rig.report()
            .contains("s3 was excluded, and repaired: its log was moved aside")
    );
    rig.verify();
}

/// A user who leaves the last page open sees the host return, and what to do on it.
#[test]
#[ignore = "long"]
fn last_page_shows_a_host_that_returns_after_the_end() {
    let rig = Rig::up(Scenario::DeadHost, 3);
    let asked = without_commit(&answers_text(Scenario::DeadHost));
    rig.start_recovery(&rig.file("asked.yaml", &asked))
        .wait(RECOVERY_TIMEOUT)
        .expect(4);
    let mut terminal = Terminal::run(program(&["resume", "last"], rig.state()), (45, 140));
    terminal.follow_until(|text| text.contains("when s3 returns"));
    switch(&rig, DEAD, ControlVerb::Start);
    let text = terminal.wait("s3 is back");
    assert!(
        text.contains("service stop s3") && text.contains("The session is over. Completed"),
        "{text}"
    );
    terminal.press("q");
    terminal.code();
    rig.verify();
}

#[test]
#[ignore = "long"]
fn restore_resumes_without_a_host_that_died_midway() {
    let rig = Rig::up(Scenario::WipedLog, 3);
    let before = Before::of(&rig);
    let text = answers_text(Scenario::WipedLog);
    let ran = dies_after(&rig, "set-flags", &text);
    assert!(
        ran.err.contains(DEAD) && ran.code != Some(0),
        "{}",
        ran.tail()
    );
    let known = text.replace("inputs:\n", LEAVE_OUT);
    rig.start(&[
        "resume",
        &rig.id(),
        "--answers",
        &rig.file("known.yaml", &known),
    ])
    .wait(RECOVERY_TIMEOUT)
    .expect(0);
    remove_locks(&rig);
    before.assert_recovered(&rig);
    rig.verify();
    // The changes made before the host died are still there, and are listed.
    let listed = rig.run(&["sessions"]).expect(0).out;
    assert!(listed.contains("when s3 returns: (1) undo “"), "{listed}");
    let home = rig.cluster().layout().home(DEAD);
    before.put_flags_back(home.dir());
    // The next step may already have moved the log aside.
    if home.log_dir().exists() {
        std::fs::rename(home.log_dir(), home.log_dir().with_extension("old")).unwrap();
    }
    let beside = std::fs::read_dir(home.log_dir().parent().unwrap())
        .unwrap()
        .flatten()
        .map(|one| one.path());
    let held: Vec<PathBuf> = beside
        .filter(|path| path.extension().is_some_and(|end| end == "held"))
        .collect();
    held.iter()
        .chain([&home.no_start_file()])
        .for_each(|mark| std::fs::remove_file(mark).unwrap());
    switch(&rig, DEAD, ControlVerb::Start);
    // An empty replica copies from a quorum, so both others must run until it votes.
    wait_for("its replica votes", RECOVERY_TIMEOUT, || {
        let view = inspect(&Directory::new(&home.log_dir())).summary.mesos_view;
        (view.status == Some(logs::replog::VotingStatus::Voting)).then_some(())
    });
    force_election(&rig);
    rig.run(&[
        "settle",
        DEAD,
        "--because",
        "flags back, log aside, released",
    ])
    .expect(0);
}

#[test]
fn no_session_starts_with_two_of_three_hosts_dead() {
    let rig = Rig::up(Scenario::DeadHost, 3);
    switch(&rig, "s2", ControlVerb::Stop);
    let text = answers_text(Scenario::DeadHost).replace(
        "leave_out:\n",
        "leave_out:\n  s2: it does not answer either\n",
    );
    let ran = rig
        .start_recovery(&rig.file("two.yaml", &text))
        .wait(Duration::from_mins(1))
        .expect(4);
    assert!(
        ran.err.contains("1 of 3 schedulers would remain") && ran.err.contains("2 are needed"),
        "{}",
        ran.tail()
    );
    assert_eq!(rig.sessions(), Vec::<PathBuf>::new());
}
