//! A machine is dead while the others are restored over ssh, and then returns with its old files. The tests check which
//! scheduler leads afterwards, and with which state.

use std::{fs, thread::sleep, time::Duration};

use firstlight::{practice::Scenario, session::Event};

use super::{init::Init, rig::Site};
use crate::e2e::{
    cluster_checks::{Before, leader, leads},
    rig::{RECOVERY_TIMEOUT, Rig, answers, answers_text, get, wait_for},
};

const DEAD: &str = "s3";

pub fn unmark(rig: &Rig) {
    rig.run(&[
        "sessions",
        "--cluster",
        &rig.inventory(),
        "--unmark",
        &rig.id(),
    ])
    .expect(0);
}

/// Whether this host's scheduler has shut down since its last start.
fn has_shut_down(rig: &Rig, name: &str) -> bool {
    let log = fs::read(rig.cluster().layout().home(name).log_file()).unwrap();
    let log = String::from_utf8_lossy(&log);
    log.rfind("Application run() exited.") > log.rfind("Fetching build properties")
}

/// Powers off the leader's machine, so that the other machines, including the one that returned, elect a new leader. Then
/// boots it again, and waits for all schedulers.
pub fn force_election(site: &mut Site, rig: &Rig) {
    let led = leader(rig);
    let schedulers = rig.cluster().plan().schedulers.clone();
    let name = schedulers
        .iter()
        .find(|one| one.http_address() == led)
        .unwrap()
        .name
        .clone();
    site.machine(&name).crash();
    // If the returned scheduler is elected, it first fills the gap between its old log and the new one, position by
    // position.
    wait_for("another leader", RECOVERY_TIMEOUT, || {
        // On a busy machine this may exceed the scheduler's registration timeout. Like a real scheduler, its process then
        // stays until someone restarts it.
        for other in schedulers
            .iter()
            .filter(|other| other.name != name && has_shut_down(rig, &other.name))
        {
            let service = rig
                .path("site")
                .join(&other.name)
                .join("service/aurora-scheduler");
            site.machine(&other.name)
                .shell(&format!("sv restart {} && sleep 1", service.display()));
        }
        leads(rig).filter(|now| *now != led)
    });
    site.machine(&name).boot();
    for scheduler in &schedulers {
        wait_for("every scheduler answers", RECOVERY_TIMEOUT, || {
            get(&scheduler.http_address(), "/vars")
        });
    }
}

#[test]
#[ignore = "long"]
fn a_dead_host_that_returns_with_its_old_log_does_not_undo_a_restore() {
    let Some((mut site, rig)) = Site::up(Init::Runit, Scenario::DeadHost, 3) else {
        return;
    };
    site.machine(DEAD).crash();
    let before = Before::of(&rig);
    rig.start_recovery(&answers(Scenario::DeadHost))
        .wait(RECOVERY_TIMEOUT)
        .expect(0);
    unmark(&rig);
    before.assert_recovered(&rig);
    rig.verify();
    assert!(
        rig.run(&["sessions"])
            .expect(0)
            .out
            .contains("when s3 returns: (1) Its scheduler may have started")
    );
    // Nobody has moved its log aside.
    fs::remove_file(rig.cluster().layout().home(DEAD).off_file()).unwrap();
    site.machine(DEAD).boot();
    site.machine(DEAD).wait_until_up();
    force_election(&mut site, &rig);
    before.assert_recovered(&rig);
}

#[test]
#[ignore = "long"]
fn a_host_that_dies_during_a_restore_returns_with_its_start_blocked() {
    let Some((mut site, rig)) = Site::up(Init::Runit, Scenario::WipedLog, 3) else {
        return;
    };
    let before = Before::of(&rig);
    let text = answers_text(Scenario::WipedLog);
    let hasty = text
        .replace("retries: 2", "retries: 0")
        .replace("wait: 3min", "wait: 30s");
    let walk = rig.start_recovery(&rig.file("hasty.yaml", &hasty));
    let done =
        |event: &Event| matches!(event, Event::StepDone { step } if step.as_str() == "set-flags");
    wait_for("its flags are set", RECOVERY_TIMEOUT, || {
        (!rig.sessions().is_empty() && rig.events().iter().any(done)).then_some(())
    });
    site.machine(DEAD).crash();
    let home = rig.cluster().layout().home(DEAD);
    // The files of a machine that is off must not be read.
    let off = [
        home.off_file(),
        rig.path("site").join(DEAD).join("machine.off"),
    ];
    off.iter().for_each(|file| fs::write(file, "").unwrap());
    assert_ne!(walk.wait(RECOVERY_TIMEOUT).code, Some(0));
    let known = text.replace("inputs:\n", "leave_out: { s3: its disk died }\ninputs:\n");
    rig.start(&[
        "resume",
        &rig.id(),
        "--answers",
        &rig.file("known.yaml", &known),
    ])
    .wait(RECOVERY_TIMEOUT)
    .expect(0);
    unmark(&rig);
    before.assert_recovered(&rig);
    rig.verify();
    let listed = rig.run(&["sessions"]).expect(0).out;
    assert!(
        listed.contains("when s3 returns: (1) undo this change"),
        "{listed}"
    );
    // The machine boots. Its service manager must not start a scheduler with prepared flags on the old log.
    off.iter().for_each(|file| fs::remove_file(file).unwrap());
    site.machine(DEAD).boot();
    site.machine(DEAD).wait_until_up();
    let at = rig.cluster().plan().schedulers[2].http_address();
    // A service manager starts its services within a second.
    sleep(Duration::from_secs(5));
    assert_eq!(get(&at, "/vars"), None, "it is held down");
    // Carry out the session's follow-up tasks on that host.
    before.put_flags_back(home.dir());
    fs::rename(home.log_dir(), home.log_dir().with_extension("old")).unwrap();
    let held = home.log_dir().with_extension("held");
    let told = fs::read_to_string(&held).unwrap();
    assert!(told.contains("by hand"), "{told}");
    fs::remove_file(&held).unwrap();
    let service = rig.path("site").join(DEAD).join("service/aurora-scheduler");
    fs::remove_file(service.join("down")).unwrap();
    site.machine(DEAD)
        .shell(&format!("sv up {}", service.display()));
    wait_for("its scheduler answers", RECOVERY_TIMEOUT, || {
        get(&at, "/vars")
    });
    before.assert_flags_restored();
    rig.run(&[
        "settle",
        DEAD,
        "--because",
        "flags back, log aside, released",
    ])
    .expect(0);
}
