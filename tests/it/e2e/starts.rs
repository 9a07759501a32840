//! Unattended runs in which a scheduler ends at one of its starts, or starts slowly.

use std::{fs, os::unix::fs::PermissionsExt as _};

use serde_json::json;

use super::rig::{RECOVERY_TIMEOUT, Ran, Rig, SHORT, answers_text, get, wait_for};
use crate::aurora::kinds::run_check;
use actions::{Environment, Secrets};
use practice::{ControlVerb, PracticeService, Scenario};
use runbook::inventory::load_inventory;
use session::EarlierOutputs;

const ERROR: &str = "the directory service cannot be reached";
const FAILS: &str = "echo 'ldap: the directory service cannot be reached'; exit 1";
const EARLIER_ERROR: &str = "Error: Could not find or load main class Earlier";

/// Runs a recovery. On these hosts, a launcher first runs `line` once this step has begun. No earlier check sees that.
fn recover(hosts: &[&str], step: &str, line: &str, answers: &str) -> (Rig, Ran) {
    recover_from((Scenario::WipedLog, 3), hosts, step, line, answers)
}

fn recover_from(
    (scenario, schedulers): (Scenario, usize),
    hosts: &[&str],
    step: &str,
    line: &str,
    answers: &str,
) -> (Rig, Ran) {
    // The cluster starts last, because Linux refuses to write to a script while it starts that script.
    let rig = Rig::created(scenario, schedulers);
    let (state, program) = (rig.state().display(), crate::binary());
    let has_begun =
        format!(r#"grep -rqs --include=journal.jsonl '"step_started":{{"step":"{step}"' {state}"#);
    let launcher = rig.file(
        "launcher",
        &format!("#!/bin/sh\nif {has_begun}; then {line}; else echo '{EARLIER_ERROR}'; fi\nexec {program} \"$@\"\n"),
    );
    fs::set_permissions(&launcher, fs::Permissions::from_mode(0o755)).unwrap();
    for host in hosts {
        let script = rig.cluster().layout().home(host).launcher();
        let text = fs::read_to_string(&script).unwrap();
        fs::write(script, text.replace(program, &launcher)).unwrap();
    }
    let rig = rig.started();
    let running = rig.start_recovery(&rig.file("answers.yaml", answers));
    let ran = running.wait(RECOVERY_TIMEOUT);
    (rig, ran)
}

/// Without `wait`, only an error ends the run before the test's time is over.
fn patient(route: &str) -> String {
    answers_text(Scenario::WipedLog)
        .replace("retries: 2\nwait: 3min", "")
        .replace("inputs:\n", &format!("inputs:\n  route: {route}\n"))
}

#[track_caller]
fn assert_shows_error(ran: &Ran, words: &str) {
    let tail = ran.tail().replace('\n', " ");
    assert!(tail.contains(words) && tail.contains(ERROR), "{tail}");
    assert!(
        !tail.contains("Earlier") && !tail.contains("cause is unknown"),
        "{tail}"
    );
}

#[test]
#[ignore = "long"]
fn a_start_with_the_new_log_shows_the_error_and_no_earlier_one() {
    let (_rig, ran) = recover(&["s3"], "start-initialized", FAILS, &patient("official"));
    assert_shows_error(&ran, "“Start every scheduler, isolated from Mesos”");
}

#[test]
#[ignore = "long"]
fn the_trial_start_shows_the_error() {
    // Its command line must not show the flags meanwhile.
    let line = format!("exec sh -c \"{FAILS}\"");
    let (_rig, ran) = recover(&["s3"], "prove-isolation", &line, &patient("official"));
    assert_shows_error(&ran, "has not passed");
}

#[test]
#[ignore = "long"]
fn the_direct_route_shows_the_error_if_no_quorum_starts() {
    let (_rig, ran) = recover(&["s1", "s2"], "start-normal", FAILS, &patient("direct"));
    assert_shows_error(&ran.expect(23), "no scheduler registered");
}

#[test]
#[ignore = "long"]
fn the_direct_route_goes_on_with_a_quorum_and_shows_the_error() {
    let (rig, ran) = recover(&["s3"], "start-normal", FAILS, &patient("direct"));
    assert_shows_error(&ran, "PARTS OF IT ARE DOWN");
    let journal = fs::read_to_string(rig.session().join("journal.jsonl")).unwrap();
    assert!(journal.contains("Not every scheduler runs. s3: "));
}

#[test]
#[ignore = "long"]
fn the_start_with_a_recovered_log_shows_the_error() {
    let answers = answers_text(Scenario::LostQuorum).replace("retries: 2\nwait: 3min", "");
    let (_rig, ran) = recover_from(
        (Scenario::LostQuorum, 3),
        &["s2", "s3"],
        "start-normal",
        FAILS,
        &answers,
    );
    assert_shows_error(&ran, "“Start every scheduler normally”");
}

#[test]
#[ignore = "long"]
fn the_restart_after_the_commit_shows_the_error() {
    // A single scheduler has no standby.
    let (cluster, answers) = ((Scenario::WipedLog, 1), patient("official"));
    let (_rig, ran) = recover_from(cluster, &["s1"], "restart-committed", FAILS, &answers);
    assert_shows_error(&ran, "“Restart the schedulers, if none leads”");
}

#[test]
#[ignore = "long"]
fn a_slow_start_is_not_repeated() {
    let slow = "for i in $(seq 25); do echo \"warming up $i\"; sleep 1; done";
    let answers =
        answers_text(Scenario::WipedLog).replace("retries: 2\nwait: 3min", "retries: 9\nwait: 15s");
    let (rig, ran) = recover(&["s3"], "start-normal", slow, &answers);
    let ran = ran.expect(0);
    assert!(ran.err.contains("it is still starting") || ran.out.contains("it is still starting"));
    let log = fs::read_to_string(rig.cluster().layout().home("s3").log_file()).unwrap();
    assert_eq!(log.matches("warming up 1\n").count(), 1);
}

#[test]
#[ignore = "long"]
fn the_wait_of_the_file_outlasts_a_scheduler_that_crashes_for_a_while() {
    let crashes = format!(
        r#"[ -e "$0.since" ] || date +%s >"$0.since"; if [ $(($(date +%s) - $(cat "$0.since"))) -lt 25 ]; then {FAILS}; fi"#
    );
    let answers = answers_text(Scenario::WipedLog).replace("retries: 2\n", "");
    let (_rig, ran) = recover(&["s3"], "start-normal", &crashes, &answers);
    let ran = ran.expect(0);
    assert!(ran.out.contains(ERROR) || ran.err.contains(ERROR));
}

#[tokio::test]
async fn a_host_is_examined_by_its_process_and_its_flags_file() {
    let rig = Rig::up(Scenario::Healthy, 3);
    let inventory = load_inventory("i", &fs::read(rig.inventory()).unwrap()).unwrap();
    let program = Some(crate::binary().as_ref());
    let world = Environment::with_stub(inventory.into(), Secrets::default(), program);
    let master = rig.cluster().plan().mesos_master();
    let file = rig.cluster().layout().home("s1").flags_file();
    let examine = async |master: &str, isolated: &str| {
        let look =
            json!({ "service": "scheduler", "file": file, "master": master, "isolated": isolated });
        let report = run_check(&world, json!({ "examine": look }), &EarlierOutputs::new()).await;
        (
            report.outputs["runs"].clone(),
            report.outputs["cells"].clone(),
        )
    };
    let other = "127.0.0.1:9";
    let found = |runs: &str, flags: &str| (json!(runs), json!({ "flags": flags }));
    assert_eq!(examine(&master, other).await, found("yes", "normal"));
    assert_eq!(examine(other, &master).await, found("yes", "isolated"));
    assert_eq!(examine(other, other).await, found("yes", "other"));
    let (service, verb) = (PracticeService::Scheduler, ControlVerb::Stop);
    rig.cluster().service("s1", service, verb).unwrap();
    fs::remove_file(&file).unwrap();
    assert_eq!(examine(&master, other).await, (json!("no"), json!({})));
}

#[tokio::test]
async fn only_a_scheduler_with_the_real_master_and_the_right_log_counts_as_serving() {
    let rig = Rig::up(Scenario::Healthy, 3);
    let inventory = load_inventory("i", &fs::read(rig.inventory()).unwrap()).unwrap();
    let program = Some(crate::binary().as_ref());
    let world = Environment::with_stub(inventory.into(), Secrets::default(), program);
    let (plan, known) = (rig.cluster().plan(), EarlierOutputs::new());
    let (at, master) = (plan.schedulers[0].http_address(), plan.mesos_master());
    let state = async |master: &str, path_var: &str| {
        let log = json!({ "service": "scheduler", "among": "schedulers", "path_var": path_var, "quorum": "2", "judged": "last" });
        let look = json!({ "service": "scheduler", "url": format!("http://{at}"), "master": master, "log": log });
        let report = run_check(&world, json!({ "scheduler_runs": look }), &known).await;
        report.outputs["state"].as_str().unwrap().to_owned()
    };
    wait_for("it has opened its log", SHORT, || {
        let vars = String::from_utf8(get(&at, "/vars")?.1).ok()?;
        (vars.contains("STORAGE_PREPARED 1") || vars.contains("ACTIVE 1")).then_some(())
    });
    assert_eq!(state(&master, "log_dir").await, "serves");
    assert_eq!(state("127.0.0.1:9", "log_dir").await, "needs_stop");
    assert_eq!(state(&master, "backup_dir").await, "needs_stop");
    let (service, verb) = (PracticeService::Scheduler, ControlVerb::Stop);
    rig.cluster().service("s1", service, verb).unwrap();
    assert_eq!(state(&master, "log_dir").await, "stopped");
}
