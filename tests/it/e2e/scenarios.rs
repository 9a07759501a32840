//! Every scenario of the practice cluster, run without a terminal until the cluster is healthy.

use std::collections::BTreeSet;

use serde_json::Value;

use super::{
    cluster_checks::{Before, leftovers, log_lines},
    rig::{RECOVERY_TIMEOUT, Rig, answers, answers_text, without_commit},
};
use aurora::log_entry::Reassembler;
use engine::journal::SessionStore;
use logs::replog::{Reading, ReplicaSource};
use practice::Scenario;
use runbook::model::Register;
use session::{Event, State};

/// Runs a scenario up to the decision. What follows is the same as with a corrupt log.
fn diagnosed(scenario: Scenario) -> Rig {
    let rig = Rig::with_zookeeper(scenario, 3);
    let text = answers_text(scenario).replace("course: backup", "course: do not restore");
    rig.start_recovery(&rig.file("no.yaml", &text))
        .wait(RECOVERY_TIMEOUT)
        .expect(23);
    assert_verdict(&rig, "reinitialize", "no");
    let debug = std::fs::read_to_string(rig.session().join("debug.log")).unwrap();
    assert_eq!(
        debug.contains("ZooKeeper request"),
        rig.cluster().plan().zookeeper().is_some()
    );
    rig
}

/// Asserts the verdict, and whether it contradicts an answer.
fn assert_verdict(rig: &Rig, decision: &str, contradicted: &str) {
    let verdict = outputs(rig, "verdict");
    assert_eq!(
        (&verdict["decision"], &verdict["contradicted"]),
        (&decision.into(), &contradicted.into()),
        "{verdict:#}"
    );
    let reasons = verdict["verdict"]["reasons"].as_array().unwrap();
    assert!(
        reasons.iter().all(|reason| reason["evidence"].is_array()),
        "{verdict:#}"
    );
    assert_eq!(verdict["replicas"].as_array().unwrap().len(), 3);
    // A headline, and at least one leader.
    assert!(verdict["elections"][1].is_string(), "{verdict:#}");
}

fn answered(rig: &Rig, answers: &str) {
    let before = Before::of(rig);
    rig.start_recovery(answers).wait(RECOVERY_TIMEOUT).expect(0);
    before.assert_recovered(rig);
    rig.verify();
    let (lost, report) = (before.lost(rig), rig.report());
    assert!(
        !lost.is_empty(),
        "every scenario has tasks that no backup knows"
    );
    for id in &lost {
        assert!(report.contains(id), "{id} is not in the report");
    }
    assert_kills_match_prediction(rig, &before);
}

/// The outputs that the session stored in a register, from any host.
pub fn outputs(rig: &Rig, register: &str) -> Value {
    let dir = rig.sessions().pop().unwrap();
    let (records, _) = SessionStore::new(dir.parent().unwrap())
        .open_read_only(dir.file_name().unwrap().to_str().unwrap())
        .unwrap();
    let state =
        State::from_events(records.into_iter().map(|record| (record.at, record.event))).unwrap();
    let found = state
        .outputs
        .get(&Register::from(register))
        .and_then(|hosts| hosts.values().next().cloned());
    found.unwrap_or_else(|| panic!("nothing was found as {register}"))
}

/// Ids of the tasks with one of these fates, from a prediction's evidence file.
fn tasks_with_fate(rig: &Rig, register: &str, fates: &[&str]) -> BTreeSet<String> {
    let file = outputs(rig, register)["evidence"]["file"]
        .as_str()
        .unwrap()
        .to_owned();
    let impact: Value =
        serde_json::from_slice(&std::fs::read(rig.session().join(file)).unwrap()).unwrap();
    let tasks = impact["tasks"].as_array().unwrap().iter();
    let fits = tasks.filter(|task| fates.iter().any(|fate| task["fate"] == *fate));
    fits.map(|task| task["id"].as_str().unwrap().to_owned())
        .collect()
}

fn doomed(rig: &Rig, register: &str) -> BTreeSet<String> {
    tasks_with_fate(
        rig,
        register,
        &["killed", "ended-in-backup", "killing", "replaced"],
    )
}

/// The tasks that are gone according to the cluster, except those whose fate was predicted as
/// uncertain.
fn surely_lost(rig: &Rig, before: &Before) -> BTreeSet<String> {
    let either = tasks_with_fate(rig, "doomed", &["assigned", "pending-runs"]);
    before
        .lost(rig)
        .into_iter()
        .filter(|id| !either.contains(id))
        .collect()
}

/// Asserts that the predictions before staging and before the commit match the tasks that were
/// really killed.
fn assert_kills_match_prediction(rig: &Rig, before: &Before) {
    let lost = surely_lost(rig, before);
    assert_eq!(
        doomed(rig, "impact"),
        lost,
        "predicted before staging, and killed"
    );
    assert_eq!(
        doomed(rig, "doomed"),
        lost,
        "predicted before the commit, and killed"
    );
    let happened = outputs(rig, "happened");
    assert_eq!(happened["as_predicted"], "yes", "{happened:#}");
    // The final report names every task that is gone, and says how many of them were in the
    // confirmed number.
    let told: BTreeSet<&str> = happened["lost"]
        .as_array()
        .unwrap()
        .iter()
        .filter_map(Value::as_str)
        .collect();
    let gone = before.lost(rig);
    assert_eq!(told, gone.iter().map(String::as_str).collect());
    assert_eq!(happened["killed"], lost.len());
    assert_eq!(happened["killed_besides"], gone.len() - lost.len());
    let words = happened["lost_text"].as_str().unwrap();
    assert!(
        words.starts_with(&format!(
            "{} killed at the first reconciliation",
            lost.len()
        )),
        "{words}"
    );
    // The new job is gone for good. Tasks that were replaced after the backup run again under new
    // ids.
    assert_eq!(
        (&happened["again"], &happened["for_good"]),
        (&(gone.len() - 3).into(), &3.into()),
        "{happened:#}"
    );
    let report = rig.report();
    assert!(
        report.contains("run again under new ids, 3 are gone for good"),
        "{report}"
    );
    assert!(report.contains("nothing differs from the prediction"));
    // An update in progress, a cron job and a drained host are predicted as well.
    for said in ["resumes: ROLLING", "cron jobs: ", "maintenance: "] {
        assert!(report.contains(said), "{said}");
    }
    assert!(outputs(rig, "sweep")["at_ms"].is_i64());
    // The committed log gives the same number before the schedulers start on it.
    assert_eq!(outputs(rig, "unknown")["kills"], lost.len());
    let journal = std::fs::metadata(rig.session().join("journal.jsonl"))
        .unwrap()
        .len();
    assert!(journal < 2 << 20, "a journal of {journal} bytes");
}

#[test]
#[ignore = "long"]
fn task_deleted_from_the_staged_backup_is_counted_and_killed() {
    let rig = Rig::up(Scenario::Healthy, 3);
    let before = Before::of(&rig);
    let wrong = answers_text(Scenario::Healthy).replace(
        "inputs:\n",
        "inputs:\n  delete_tasks: role=ops env=prod job=metrics instance=0\n",
    );
    // The limit lacks the removed task, so nothing is committed.
    let refused = rig
        .start_recovery(&rig.file("wrong.yaml", &wrong))
        .wait(RECOVERY_TIMEOUT);
    assert_ne!(refused.code, Some(0), "{}", refused.tail());
    assert_eq!(
        log_lines(&rig, "] commitRecovery("),
        0,
        "{}",
        refused.tail()
    );
    let right = wrong.replace("at_most: 7", "at_most: 8");
    rig.start(&[
        "resume",
        &rig.id(),
        "--answers",
        &rig.file("right.yaml", &right),
    ])
    .wait(RECOVERY_TIMEOUT)
    .expect(0);
    before.assert_flags_restored();
    let lost = surely_lost(&rig, &before);
    assert_eq!(lost.len(), 7, "{lost:?}");
    assert_eq!(
        doomed(&rig, "doomed"),
        lost,
        "predicted before the commit, and killed"
    );
    let taken: Vec<String> = lost.difference(&doomed(&rig, "impact")).cloned().collect();
    assert!(
        matches!(taken.as_slice(), [only] if only.starts_with("ops-prod-metrics-0-")),
        "{taken:?}"
    );
    assert_eq!(outputs(&rig, "happened")["as_predicted"], "yes");
    assert_verdict(&rig, "healthy", "no");
    rig.verify();
}

#[test]
#[ignore = "long"]
fn an_answers_file_gets_the_plan_that_it_names() {
    for (course, kills) in [("adopt", 0), ("backup", 7)] {
        let rig = Rig::up(Scenario::CorruptLog, 3);
        let text = answers_text(Scenario::KilledJobs)
            .replace("course: undo a mistake", &format!("course: {course}"));
        rig.stop_after(
            rig.start_recovery(&rig.file("course.yaml", &text)),
            "doomed",
        );
        assert_eq!(outputs(&rig, "doomed")["total"], format!("{kills} tasks"));
    }
}

#[test]
#[ignore = "long"]
fn updates_are_paused_in_the_restored_file() {
    let rig = Rig::up(Scenario::WipedLog, 3);
    let text = answers_text(Scenario::WipedLog).replace("  pause_updates: \"no\"\n", "");
    rig.start_recovery(&rig.file("pause.yaml", &without_commit(&text)))
        .wait(RECOVERY_TIMEOUT)
        .expect(4);
    assert_eq!(
        outputs(&rig, "plan")["plan"]["updates"],
        "media/prod/origin, search/prod/indexer"
    );
    assert_eq!(outputs(&rig, "doomed")["updates"], "");
}

#[test]
#[ignore = "long"]
fn a_training_with_a_new_backup_ends_as_before() {
    let rig = Rig::up(Scenario::Healthy, 3);
    let before = Before::of(&rig);
    let text = answers_text(Scenario::Healthy)
        .replace("course: backup", "course: restore")
        .replace("at_most: 7", "at_most: 0");
    rig.start_recovery(&rig.file("new.yaml", &text))
        .wait(RECOVERY_TIMEOUT)
        .expect(0);
    before.assert_nothing_lost(&rig);
    assert_eq!(outputs(&rig, "trained")["same"], "yes");
}

/// The bytes of all entries that any replica has intact, without the code that replays them.
fn readable_entries(rig: &Rig) -> String {
    let entries = ["s1", "s2", "s3"].into_iter().flat_map(|host| {
        let source = hosts::LocalDirectory::new(&rig.cluster().layout().home(host).log_dir());
        let histories = Reading::read(&[ReplicaSource::new(host, &source)], None)
            .and_then(|mut reading| reading.payloads());
        let mut frames = Reassembler::new();
        histories
            .into_iter()
            .flatten()
            .flat_map(|log| log.entries.into_values())
            .filter_map(move |payload| frames.push(&payload).ok()?.entry?.inflate().ok())
    });
    let bytes: Vec<u8> = entries.flat_map(|entry| entry.encode()).collect();
    String::from_utf8_lossy(&bytes).into_owned()
}

/// Follows the recommended answers in line mode, except for those that `other` gives.
fn recover_by_lines(rig: &Rig, other: impl Fn(&str) -> Option<&'static str>) -> String {
    let mut command = std::process::Command::new(crate::binary());
    command
        .args([
            "start",
            "--plain",
            "--mode",
            "recovery",
            "--cluster",
            &rig.inventory(),
        ])
        .env("XDG_STATE_HOME", rig.state());
    let (code, said) = crate::driver::plain::answered_seeing(&mut command, other);
    assert_eq!(code, Some(0), "{said}");
    assert!(
        said.contains("practice is UP") && said.contains("nothing is left to undo"),
        "{said}"
    );
    assert!(!said.contains('\u{1b}'), "nothing moves a cursor");
    said
}

/// The master's own list of tasks says what was killed.
#[test]
#[ignore = "long"]
fn the_recommended_answer_kills_only_tasks_that_no_entry_knows() {
    let rig = Rig::up(Scenario::CorruptLog, 3);
    let (before, entries) = (Before::of(&rig), readable_entries(&rig));
    let said = recover_by_lines(&rig, |_| None);
    // Each step is printed once.
    assert_eq!(said.matches("== Commit the backup\n").count(), 1, "{said}");
    let (saved, unknown): (Vec<_>, Vec<_>) = before
        .newer_than_backup()
        .into_iter()
        .partition(|id| entries.contains(id));
    assert!(!saved.is_empty(), "{unknown:?}");
    assert_eq!(before.lost(&rig), unknown);
    let report = rig.report();
    for said in [
        "## Added to the backup",
        "- applied: ",
        "- missing: ",
        "- repair: ",
    ] {
        assert!(report.contains(said), "{said}: {report}");
    }
    assert!(!report.contains("Deploy these jobs"), "{report}");
}

#[test]
#[ignore = "long"]
fn adopted_tasks_survive_a_restore_without_any_log() {
    let rig = Rig::up(Scenario::WipedLog, 3);
    let before = Before::of(&rig);
    recover_by_lines(&rig, |said| {
        match said.matches("Adopt running tasks").count() {
            0 if said.ends_with("Type: yes\n") => Some(":back to adopt one job"),
            1 if said.ends_with("]\n") => {
                Some(":answer adopt_jobs search/prod/frontend,no/such/job")
            }
            _ => None,
        }
    });
    let (adopted, others): (Vec<_>, Vec<_>) = before
        .newer_than_backup()
        .into_iter()
        .partition(|id| id.starts_with("search-prod-frontend-"));
    let lost = before.lost(&rig);
    assert!(
        !adopted.is_empty()
            && adopted.iter().all(|id| !lost.contains(id))
            && others.iter().all(|id| lost.contains(id)),
        "{adopted:?}, {lost:?}"
    );
    assert_eq!(outputs(&rig, "happened")["as_predicted"], "yes");
    let report = rig.report();
    for said in [
        "**Deploy these again:** search/prod/frontend.",
        "no/such/job is NOT adopted",
    ] {
        assert!(report.contains(said), "{said}: {report}");
    }
}

/// The replayed file stays on the first machine, so the colleague's machine has to build it again.
#[test]
#[ignore = "long"]
fn a_replay_is_built_again_after_a_take_over() {
    let rig = Rig::up(Scenario::BrokenSnapshot, 3);
    let all = answers_text(Scenario::BrokenSnapshot);
    rig.stop_after(rig.start_recovery(&rig.file("all.yaml", &all)), "replay");
    assert!(outputs(&rig, "replayed")["backups"][0].is_object());
    std::fs::remove_dir_all(rig.session()).unwrap();
    let (inventory, answers) = (rig.inventory(), rig.file("all.yaml", &all));
    rig.start(&[
        "resume",
        "--from",
        "s1",
        "--cluster",
        &inventory,
        "--reason",
        "my turn",
        "--answers",
        &answers,
    ])
    .wait(RECOVERY_TIMEOUT)
    .expect(0);
    assert_eq!(outputs(&rig, "doomed")["total"], "0 tasks");
}

/// Rotation removes the chosen backup while the user reads its impact. Another backup is chosen,
/// staged and judged, and the committed backup is the one on record.
#[test]
#[ignore = "long"]
fn another_backup_is_chosen_if_the_first_one_vanishes() {
    let rig = Rig::up(Scenario::CorruptLog, 3);
    let before = Before::of(&rig);
    let text = answers_text(Scenario::CorruptLog);
    rig.start_recovery(&rig.file("stops.yaml", &without_commit(&text)))
        .wait(RECOVERY_TIMEOUT)
        .expect(4);
    let first = outputs(&rig, "chosen");
    let name = first["name"].as_str().unwrap().to_owned();
    for host in ["s1", "s2", "s3"] {
        drop(std::fs::remove_file(
            rig.cluster().layout().home(host).backup_dir().join(&name),
        ));
    }
    let resume = |answers: &str| {
        rig.start(&["resume", &rig.id(), "--answers", answers])
            .wait(RECOVERY_TIMEOUT)
    };
    // The plan now loses more, so the file has to name the older backup.
    let refused = resume(&rig.file("first.yaml", &text)).expect(4);
    let line = refused
        .err
        .lines()
        .find(|line| line.starts_with("    backup: "))
        .expect(&refused.err);
    let named = text.replace(
        "kills_at_most: 7",
        &format!("kills_at_most: any\n  {}", line.trim()),
    );
    resume(&rig.file("second.yaml", &named)).expect(0);
    let second = outputs(&rig, "chosen");
    assert_ne!(first["timestamp_ms"], second["timestamp_ms"]);
    assert_eq!(
        outputs(&rig, "staged")["tasks"],
        second["tasks"],
        "what is staged is what was chosen"
    );
    before.assert_flags_restored();
    assert_eq!(
        doomed(&rig, "doomed"),
        surely_lost(&rig, &before),
        "predicted of the second backup, and killed"
    );
    let report = rig.report();
    assert!(
        report.contains("restored from") && !report.contains(&format!("restored from {name}")),
        "{report}"
    );
    rig.verify();
}

#[test]
#[ignore = "long"]
fn corrupt_log_is_restored() {
    let rig = Rig::with_zookeeper(Scenario::CorruptLog, 3);
    answered(&rig, &answers(Scenario::CorruptLog));
    assert_verdict(&rig, "reinitialize", "no");
}

#[test]
#[ignore = "long"]
fn a_wrong_answer_hides_no_survivor_and_blocks_no_restore() {
    // The user wrongly answers that no log is missing, and is asked to check again. The survivor is
    // found anyway.
    let rig = Rig::up(Scenario::LostQuorum, 3);
    let wrong = answers_text(Scenario::LostQuorum)
        .replace("course: restore", "course: backup\n  damaged: \"no\"");
    rig.start_recovery(&rig.file("wrong.yaml", &without_commit(&wrong)))
        .wait(RECOVERY_TIMEOUT)
        .expect(4);
    assert_eq!(outputs(&rig, "doomed")["kills"], 6);
    assert_verdict(&rig, "survivor", "yes");
    let report = rig.report();
    assert!(report.contains("Check your answers again"), "{report}");
}

/// Nothing is changed, but the cluster's status is still reported. If the cluster is down, that
/// comes from the first check.
#[test]
#[ignore = "long"]
fn declining_the_restore_reports_whether_the_cluster_is_up() {
    for (scenario, code, says) in [
        (Scenario::Healthy, 9, "practice is UP"),
        (Scenario::Flapping, 23, "practice is DOWN"),
    ] {
        let rig = Rig::up(scenario, 3);
        let text = answers_text(scenario).replace("course: backup", "course: do not restore");
        let ran = rig
            .start_recovery(&rig.file("no.yaml", &text))
            .wait(RECOVERY_TIMEOUT)
            .expect(code);
        assert!(ran.err.contains(says), "{}", ran.tail());
    }
}

/// The shortest exercise predicts the losses of a restore, and leaves the cluster alone.
#[test]
#[ignore = "long"]
fn a_simulated_loss_changes_nothing() {
    let rig = Rig::up(Scenario::Healthy, 3);
    let before = Before::of(&rig);
    let text = answers_text(Scenario::Healthy).replace("course: backup", "course: simulate");
    let ran = rig
        .start_recovery(&rig.file("simulate.yaml", &text))
        .wait(RECOVERY_TIMEOUT)
        .expect(9);
    for says in ["practice is UP", "imulated a restore of scheduler-backup-"] {
        assert!(ran.err.contains(says), "{}", ran.tail());
    }
    assert_eq!(doomed(&rig, "simulated_loss").len(), 6);
    let changes = rig.events().into_iter().filter(
        |event| matches!(event, Event::AttemptStarted { kind, .. } if !kind.is_read_only()),
    );
    assert_eq!(changes.count(), 0);
    before.assert_flags_restored();
    assert_eq!(leftovers(&rig), Vec::<std::path::PathBuf>::new());
}

#[test]
#[ignore = "long"]
fn every_job_starts_again_after_a_power_cut() {
    let rig = Rig::up(Scenario::PowerCut, 3);
    let before = Before::of(&rig);
    rig.start_recovery(&answers(Scenario::PowerCut))
        .wait(RECOVERY_TIMEOUT)
        .expect(0);
    before.assert_recovered(&rig);
    let happened = outputs(&rig, "happened");
    assert!(happened["restarted"].as_u64() > Some(0), "{happened:#}");
    let report = rig.report();
    assert!(
        report.contains("cannot show whether this state lacks newer jobs"),
        "{report}"
    );
}

/// The schedulers reach the master, but Firstlight does not.
#[test]
#[ignore = "long"]
fn backup_is_restored_without_an_answer_of_the_master() {
    let rig = Rig::up(Scenario::WipedLog, 1);
    let before = Before::of(&rig);
    let plan = rig.cluster().plan();
    let url = |port: u16| format!("master_url: http://127.0.0.1:{port}");
    let inventory = std::fs::read_to_string(rig.inventory()).unwrap();
    let deaf = url(plan.master_port) + "/nowhere";
    let changed = inventory.replace(&url(plan.master_port), &deaf);
    assert_ne!(changed, inventory);
    std::fs::write(rig.inventory(), changed).unwrap();
    let text = answers_text(Scenario::WipedLog).replace("at_most: 7", "at_most: any");
    rig.start_recovery(&rig.file("blind.yaml", &text))
        .wait(RECOVERY_TIMEOUT)
        .expect(0);
    before.assert_recovered(&rig);
    let report = rig.report();
    assert!(
        report.contains("It is UNKNOWN which tasks were lost"),
        "{report}"
    );
}

#[test]
#[ignore = "long"]
fn a_flapping_cluster_needs_a_new_log() {
    diagnosed(Scenario::Flapping);
}

#[test]
#[ignore = "long"]
fn a_stale_backup_is_named_before_the_stop() {
    let newest = outputs(&diagnosed(Scenario::StaleBackup), "newest");
    assert!(
        newest["warning"]
            .as_str()
            .is_some_and(|text| !text.is_empty()),
        "{newest:#}"
    );
}

/// The README's first command.
#[test]
#[ignore = "long"]
fn practice_without_a_terminal_tells_a_short_story_and_uses_the_replay() {
    let rig = Rig::bare();
    let ran = rig.run(&["practice"]).expect(0);
    let session::Event::Opened(opened) = &rig.events()[0] else {
        panic!("the first event is missing");
    };
    assert_eq!(opened.inventory.vars["speed"], 300.0);
    let mut rest = ran.out.as_str();
    for part in [
        "Prepare\n  [x] Look at the cluster\n",
        "The replicated log is lost",
        "stop practice",
        "\nAssess log damage\n",
        "\nRestore\n",
        "-replayed (recommended)\n",
        "[x] Prepare the backup",
        "3 tasks",
        "\nClean up\n",
        "practice is UP",
    ] {
        rest = rest.split_once(part).expect(&ran.out).1;
    }
    assert!(ran.out.lines().count() < 80, "{}", ran.out);
}

#[test]
#[ignore = "long"]
fn training_with_the_recommended_backup_kills_no_task() {
    let rig = Rig::up(Scenario::Healthy, 3);
    let before = Before::of(&rig);
    let text = answers_text(Scenario::Healthy).replace(
        "  course: backup",
        "  backup: recommended\n  course: restore\n  new_backup: \"no\"",
    );
    rig.start_recovery(&rig.file("recommended.yaml", &text))
        .wait(RECOVERY_TIMEOUT)
        .expect(0);
    before.assert_nothing_lost(&rig);
    assert_eq!(outputs(&rig, "happened")["killed"], 0);
}

#[test]
#[ignore = "long"]
fn orphaned_tasks_fail_the_doctor_and_a_restore_adopts_them() {
    let rig = Rig::up(Scenario::NewFramework, 3);
    let doctor = || rig.run(&["doctor", &rig.inventory()]);
    let said = doctor().expect(22).out;
    assert!(said.contains("44 tasks are orphaned"), "{said}");
    // A backup after the restore replaces this one, if both are written in the same minute.
    let listed = rig
        .run(&["backup", "list", "--cluster", &rig.inventory()])
        .out;
    assert!(
        listed
            .split_whitespace()
            .collect::<Vec<_>>()
            .join(" ")
            .contains("-0001 until 20"),
        "{listed}"
    );
    rig.start_recovery(&answers(Scenario::NewFramework))
        .wait(RECOVERY_TIMEOUT)
        .expect(0);
    assert_eq!(
        outputs(&rig, "verdict")["diagnosis"],
        "44 tasks are orphaned"
    );
    assert_eq!(outputs(&rig, "happened")["as_predicted"], "yes");
    assert!(
        outputs(&rig, "doomed")["headline"]
            .to_string()
            .contains("5 tasks will be orphaned")
    );
    // The session knows when it stopped the new framework.
    let report = rig.report();
    assert!(
        report.contains("5 tasks are orphaned") && report.contains("ends, at about"),
        "{report}"
    );
    assert!(doctor().expect(22).out.contains("5 tasks are orphaned"));
}

#[test]
#[ignore = "long"]
fn a_practice_cluster_is_called_stopped_only_if_it_ran() {
    let rig = Rig::up(Scenario::Healthy, 1);
    let inventory = rig.inventory();
    let (dir, _) = inventory.rsplit_once('/').unwrap();
    for expected in ["stopped: ", "not running: "] {
        let said = rig.run(&["practice", "down", "--dir", dir]).expect(0).out;
        assert!(said.starts_with(expected), "{said}");
    }
}
