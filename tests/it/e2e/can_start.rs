//! Schedulers that cannot start are named before the stop.

use std::{fs, net::TcpListener, process::Command, time::Duration};

use super::{
    cluster_checks::leader,
    rig::{Rig, add_flags, answers_text, wait_for},
};
use crate::driver::plain::answered_seeing;
use practice::{ControlVerb, PracticeService, Scenario};

fn add_flag_on(rig: &Rig, host: &str, flag: &str) {
    let file = rig.cluster().layout().home(host).flags_file();
    let extra = "EXTRA_SCHEDULER_ARGS=\"";
    let text = fs::read_to_string(&file).unwrap();
    fs::write(file, text.replace(extra, &format!("{extra}{flag} "))).unwrap();
}

#[test]
#[ignore = "long"]
fn a_changed_flags_file_only_warns_and_hides_its_secrets() {
    let rig = Rig::up(Scenario::Healthy, 1);
    leader(&rig);
    let inventory = rig.inventory();
    let answers = rig.file("answers.yaml", &answers_text(Scenario::Healthy));
    let dry_run = [
        "run",
        super::rig::RUNBOOK,
        "--cluster",
        &inventory,
        "--answers",
        &answers,
        "--dry-run",
    ];
    let differs = "differs from the running scheduler";
    assert!(
        !rig.run(&["doctor", &inventory])
            .expect(0)
            .out
            .contains(differs)
    );
    add_flags(
        rig.cluster(),
        "-backup_interval=30mins -zk_digest_credentials=a:hunter2",
    );
    for args in [&["doctor", &inventory][..], &dry_run] {
        let out = rig.run(args).expect(0).out;
        let words = out.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(
            words.contains(differs) && words.contains("-backup_interval=30mins is new"),
            "{out}"
        );
        assert!(!out.contains("hunter2"), "{out}");
    }
    let out = rig.run(&["doctor", &inventory]).out;
    assert!(
        out.contains("read the warnings") && out.contains("  ! ready"),
        "{out}"
    );
    add_flags(rig.cluster(), "-backup_intervall=30mins");
    let out = rig.run(&["doctor", &inventory]).expect(22).out;
    assert!(!out.contains("a restore can run"), "{out}");
}

#[test]
#[ignore = "long"]
fn a_quorum_goes_on_without_the_scheduler_that_cannot_start() {
    let rig = Rig::up(Scenario::WipedLog, 3);
    add_flag_on(&rig, "s1", "-zk_use_curator=true");
    let mut command = Command::new(crate::binary());
    command
        .args(["start", "--plain", "--cluster", &rig.inventory()])
        .env("XDG_STATE_HOME", rig.state());
    let (code, said) = answered_seeing(&mut command, |said| {
        let (before, question) = said.rsplit_once("cannot start on s1")?;
        let is_first = !before.contains("cannot start on s1")
            && question.matches("Choose a number").count() == 1;
        (is_first
            && question
                .trim_end()
                .lines()
                .last()?
                .contains("Choose a number"))
        .then_some("3 it has an old flag")
    });
    assert_eq!(code, Some(0), "{said}");
    assert!(
        said.contains("To repair before the stop: 1 of 3 schedulers cannot start"),
        "{said}"
    );
    // The plan without its backups is shown before the stop.
    let (_, later) = said.split_once("s1 is excluded, so").expect(&said);
    let (before_stop, _) = later.split_once("== Stop every scheduler").expect(&said);
    assert!(before_stop.contains("kills 13 tasks"), "{said}");
    assert!(!said.contains("gone or damaged"), "{said}");
}

#[test]
#[ignore = "long"]
fn the_practice_scheduler_ends_for_a_taken_port_as_the_real_one_does() {
    let rig = Rig::created(Scenario::Healthy, 1).started();
    let (cluster, plan) = (rig.cluster(), &rig.cluster().plan().schedulers[0]);
    for (port, error) in [
        (
            plan.libprocess_port,
            "Failed to initialize: Failed to bind on",
        ),
        (
            plan.http_port,
            "java.net.BindException: Address already in use",
        ),
    ] {
        cluster
            .service("s1", PracticeService::Scheduler, ControlVerb::Stop)
            .unwrap();
        let _other = TcpListener::bind((plan.address.as_str(), port)).unwrap();
        cluster
            .service("s1", PracticeService::Scheduler, ControlVerb::Start)
            .unwrap();
        wait_for(error, Duration::from_mins(1), || {
            let log = fs::read_to_string(cluster.layout().home("s1").log_file());
            log.ok().filter(|log| log.contains(error))
        });
        // Its service manager starts it again and again.
        let doctor = rig.run(&["doctor", &rig.inventory(), "--json"]).expect(22);
        assert!(
            doctor.out.contains(&format!("has its port {port}")),
            "{}",
            doctor.out
        );
    }
}
