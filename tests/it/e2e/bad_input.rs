//! Bad input, a full disk and unreachable hosts. Each ends with a clear message and its own exit
//! code, and nothing is lost.

use std::{
    fs,
    net::{Ipv4Addr, TcpStream},
    os::fd::AsFd as _,
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use rustix::net::{AddressFamily, SocketAddrV4, SocketType, bind, getsockname, listen, socket};

use super::{
    cluster_checks::Before,
    rig::{RECOVERY_TIMEOUT, RUNBOOK, Rig, SHORT, answers, answers_text, get, wait_for},
};
use practice::Scenario;
use session::Event;
use testing::needs;

#[test]
fn broken_runbook_reports_every_error_with_its_line() {
    let rig = Rig::created(Scenario::WipedLog, 1);
    let text = runbook::shipped::RUNBOOKS[0]
        .yaml()
        .replacen("danger: reads", "danger: raeds", 1)
        .replacen(
            "-server {{ cluster.zookeeper }}",
            "-server {{ cluster.zokeeper }}",
            1,
        );
    let path = rig.file("broken.yaml", &text);
    let line = |word: &str| text.lines().position(|line| line.contains(word)).unwrap() + 1;
    let lint = rig.run(&["lint", &path]).expect(3);
    for word in ["raeds", "zokeeper"] {
        let place = format!("broken.yaml:{}:", line(word));
        assert!(lint.out.contains(&place), "no {place} in {}", lint.out);
    }
    let run = rig.run(&[
        "run",
        &path,
        "--cluster",
        &rig.inventory(),
        "--answers",
        &answers(Scenario::WipedLog),
    ]);
    assert!(run.expect(3).err.contains("broken.yaml:"));
    assert!(rig.sessions().is_empty());
}

#[test]
fn unknown_names_are_reported_with_their_exit_codes() {
    let rig = Rig::bare();
    let scenario = rig
        .run(&["practice", "--headless", "--scenario", "corupt-log"])
        .expect(2);
    assert!(scenario.err.contains("corupt-log"), "{}", scenario.err);
    rig.run(&["frobnicate"]).expect(2);
    let runbook = rig.run(&["plan", "aurora-restore-from-bakup"]).expect(3);
    assert!(runbook.err.contains(RUNBOOK), "{}", runbook.err);
    rig.run(&["lint", "/nowhere/at-all.yaml"]).expect(3);
    rig.run(&["report", "nosuchsession"]).expect(8);
}

/// Neither a scheduler that is down nor a script without a terminal is a bug in Firstlight.
#[test]
fn down_scheduler_and_missing_terminal_have_own_exit_codes() {
    let rig = Rig::bare();
    let down = rig.file(
        "down.yaml",
        "format: 1\ncluster: { name: down }\ngroups:\n  schedulers:\n    hosts:\n      - { name: s1, reach: local, vars: { api_url: \"http://127.0.0.1:1\" } }\n",
    );
    let ran = rig.run(&["cluster", &down]).expect(16);
    assert!(ran.err.contains("s1: cannot connect"), "{}", ran.err);
    rig.run(&["start", "--cluster", &down]).expect(2);
    let ran = rig.run(&["resume", "last"]).expect(2);
    assert!(
        ran.err.contains("`firstlight resume last --answers FILE`"),
        "{}",
        ran.err
    );
}

/// Runs a session on a stopped cluster until it gets stuck, before any change. Returns the answers
/// file.
fn stuck(rig: &Rig) -> String {
    let answers = rig.file(
        "stuck.yaml",
        &answers_text(Scenario::WipedLog).replace("retries: 2", "retries: 0"),
    );
    let ran = rig.without_backups(|| rig.start_recovery(&answers).wait(SHORT).expect(7));
    assert!(ran.err.contains("“Check the backups”"), "{}", ran.err);
    answers
}

#[test]
#[ignore = "long"]
fn torn_journal_end_is_set_aside_and_damage_is_refused() {
    let rig = Rig::created(Scenario::WipedLog, 1);
    let answers = stuck(&rig);
    let (id, dir) = (rig.id(), rig.session());
    let journal = dir.join("journal.jsonl");
    let whole = fs::read(&journal).unwrap();
    let half = b"{\"v\":1,\"seq\":7,\"at\":\"20";
    fs::write(&journal, [whole.as_slice(), half].concat()).unwrap();
    rig.run(&["journal", "verify", &id]).expect(0);
    let resumed = rig.run(&["resume", &id, "--answers", &answers]).expect(0);
    assert!(
        resumed.err.contains("the last record is incomplete"),
        "{}",
        resumed.err
    );
    assert_eq!(fs::read(dir.join("journal.torn-1")).unwrap(), half);
    assert!(fs::read(&journal).unwrap().starts_with(&whole));
    rig.verify();

    let mut damaged = fs::read(&journal).unwrap();
    let second = damaged.iter().position(|byte| *byte == b'\n').unwrap() + 40;
    *damaged.get_mut(second).unwrap() ^= 1;
    fs::write(&journal, &damaged).unwrap();
    for args in [
        vec!["journal", "verify", &id],
        vec!["resume", &id, "--answers", &answers],
        vec!["report", &id],
    ] {
        let ran = rig.run(&args).expect(8);
        assert!(ran.err.contains("line 2"), "{args:?}: {}", ran.err);
    }
    assert_eq!(fs::read(&journal).unwrap(), damaged);
}

#[test]
#[ignore = "long"]
fn answers_for_another_plan_are_refused() {
    let rig = Rig::created(Scenario::WipedLog, 1);
    let bound = |digest: &str| {
        answers_text(Scenario::WipedLog).replace("plan: practice", &format!("plan: {digest}"))
    };
    let other = rig.file("other.yaml", &bound(&"0".repeat(64)));
    let ran = rig.start_recovery(&other).wait(RECOVERY_TIMEOUT).expect(4);
    assert!(ran.err.contains("another plan"), "{}", ran.err);
    assert!(rig.sessions().is_empty());
    // With the correct digest, the error is about the missing answers.
    let digest = rig
        .run(&[
            "plan",
            "--cluster",
            &rig.inventory(),
            "--mode",
            "recovery",
            "--digest",
        ])
        .expect(0)
        .out;
    let text =
        bound(digest.trim()).replace("acknowledge: { all: true }", "acknowledge: { only: [] }");
    let ran = rig
        .start_recovery(&rig.file("bound.yaml", &text))
        .wait(SHORT)
        .expect(4);
    assert!(ran.err.contains("consequence `whole`"), "{}", ran.err);
    // Practice answers are refused for a real cluster.
    let inventory = fs::read_to_string(rig.inventory()).unwrap();
    let real = inventory.lines().map(|line| {
        if line.contains("practice: true") {
            "  practice: false"
        } else {
            line
        }
    });
    let real = rig.file("real.yaml", &real.collect::<Vec<_>>().join("\n"));
    let args = [
        "run",
        RUNBOOK,
        "--cluster",
        &real,
        "--answers",
        &answers(Scenario::WipedLog),
    ];
    let ran = rig.run(&args).expect(4);
    assert!(
        ran.err
            .contains("the answers are for a practice cluster, and practice is a real one"),
        "{}",
        ran.err
    );
}

#[test]
#[ignore = "long"]
fn incomplete_answers_start_no_session() {
    let rig = Rig::created(Scenario::WipedLog, 1);
    let (inventory, text) = (rig.inventory(), answers_text(Scenario::WipedLog));
    for (from, to, says) in [
        ("  stop-schedulers: stop practice\n", "", "stop practice"),
        ("stop practice", "stop west", "stop-schedulers"),
        ("  purge:", "  prge:", "did you mean `purge`?"),
    ] {
        assert!(text.contains(from), "{from}");
        let answers = rig.file("answers.yaml", &text.replace(from, to));
        for more in [&[][..], &["--dry-run"][..]] {
            let args = [
                &[
                    "run",
                    RUNBOOK,
                    "--cluster",
                    &inventory,
                    "--answers",
                    &answers,
                ],
                more,
            ]
            .concat();
            let ran = rig.run(&args).expect(4);
            assert!(ran.err.contains(says), "{}", ran.err);
        }
    }
    assert!(rig.sessions().is_empty());
}

#[test]
#[ignore = "long"]
fn a_backup_that_does_not_decode_is_refused_before_the_stop() {
    let rig = Rig::up(Scenario::WipedLog, 1);
    let home = rig
        .cluster()
        .layout()
        .home(&rig.cluster().plan().schedulers.first().unwrap().name);
    let backup = home.backup_dir().join("scheduler-backup-2031-01-01-00-00");
    fs::write(&backup, [0]).unwrap();
    let text = answers_text(Scenario::WipedLog);
    let text = text.replace(
        "inputs:\n",
        &format!("inputs:\n  backup: {}\n", backup.display()),
    );
    let ran = rig
        .start_recovery(&rig.file("answers.yaml", &text))
        .wait(RECOVERY_TIMEOUT);
    let ran = ran.expect(4);
    assert!(ran.err.contains("cannot be chosen"), "{}", ran.err);
    let is_stop = |event: &Event| matches!(event, Event::StepStarted { step, .. } if step.as_str() == "stop-schedulers");
    assert!(!rig.events().iter().any(is_stop), "{}", ran.out);
    rig.verify();
}

/// An address that neither accepts nor refuses connections, because its queue is full.
fn silent() -> (u16, Vec<Box<dyn Send>>) {
    let server = socket(AddressFamily::INET, SocketType::STREAM, None).unwrap();
    bind(&server, &SocketAddrV4::new(Ipv4Addr::LOCALHOST, 0)).unwrap();
    listen(&server, 0).unwrap();
    let address = SocketAddrV4::try_from(getsockname(server.as_fd()).unwrap()).unwrap();
    let mut held: Vec<Box<dyn Send>> = vec![Box::new(server)];
    // Connect until an attempt times out, which shows that the queue is full.
    while let Ok(stream) = TcpStream::connect_timeout(&address.into(), Duration::from_millis(200)) {
        held.push(Box::new(stream));
    }
    (address.port(), held)
}

#[test]
#[ignore = "long"]
fn a_scheduler_that_does_not_answer_is_unknown_and_blocks() {
    // Only a scheduler that runs can contradict the inventory, so this cluster must not restart them.
    let rig = Rig::up(Scenario::Healthy, 3);
    let before = Before::of(&rig);
    super::cluster_checks::leader(&rig);
    let (port, _held) = silent();
    let third = rig.cluster().plan().schedulers.last().unwrap().clone();
    let (real, dead) = (third.http_address(), format!("127.0.0.1:{port}"));
    wait_for("s3 answers", SHORT, || get(&real, "/vars"));
    let inventory = fs::read_to_string(rig.inventory())
        .unwrap()
        .replace(&real, &dead);
    let inventory = rig.file("unreachable.yaml", &inventory);
    let text = answers_text(Scenario::Healthy);
    let answers = rig.file("answers.yaml", &text);
    let run = [
        "run",
        RUNBOOK,
        "--cluster",
        &inventory,
        "--answers",
        &answers,
    ];
    // The address does not match the running scheduler, so nothing is stopped.
    let ran = rig
        .stop_at_check(rig.start(&run), "correct http_at")
        .expect(11);
    assert!(!ran.err.contains("STOPPED"), "{}", ran.err);
    let insist = format!(
        "{text}override: {{ inventory-fits: it is a proxy, way-is-open: it is a proxy }}\n"
    );
    let resumed = rig.start(&[
        "resume",
        &rig.id(),
        "--answers",
        &rig.file("insist.yaml", &insist),
    ]);
    let silence = format!("{dead} neither accepts nor refuses");
    let stop = |event: &Event| matches!(event, Event::RowVerifying { step, .. } if step.as_str() == "stop-schedulers");
    wait_for("the stop", RECOVERY_TIMEOUT, || {
        rig.events().iter().any(stop).then_some(())
    });
    let ran = rig.stop_at_check(resumed, &silence).expect(11);
    // The remaining changes are reported, and a new session is refused by default.
    let left = "the scheduler stays stopped on s1, s2, s3";
    assert!(ran.err.contains(left), "{}", ran.err);
    assert!(rig.run(&["sessions"]).expect(0).out.contains(left));
    let again = rig.run(&run).expect(4);
    let resume = format!("firstlight resume {}", rig.id());
    assert!(
        again.err.contains(left) && again.err.contains(&resume),
        "{}",
        again.err
    );
    before.assert_flags_restored();
    rig.verify();
}

/// A small file system that is unmounted at the end of the test.
struct Small(PathBuf);

impl Small {
    fn mount(at: &Path) -> Self {
        fs::create_dir_all(at).unwrap();
        let mut mount = Command::new("mount");
        let mounted = mount
            .args(["-t", "tmpfs", "-o", "size=1536k,mode=0700", "tmpfs"])
            .arg(at)
            .output();
        assert!(mounted.unwrap().status.success());
        Self(at.to_owned())
    }
}

impl Drop for Small {
    fn drop(&mut self) {
        drop(Command::new("umount").arg("-l").arg(&self.0).output());
    }
}

/// The disk is full from the start, or fills at one of many answers.
#[test]
#[ignore = "long"]
fn a_journal_that_cannot_be_written_always_gives_its_exit_code() {
    if !needs::mounts() {
        return;
    }
    let step =
        |number| format!("      - {{ title: Step {number}, danger: reads, confirm: key }}\n");
    let steps: String = (0..60).map(step).collect();
    let text =
        format!("format: 1\nid: list\ntitle: List\nphases:\n  - title: Work\n    steps:\n{steps}");
    for free_kib in (0..48).step_by(4) {
        let mut rig = Rig::bare();
        let runbook = rig.file("list.yaml", &text);
        let plan = rig
            .run(&["plan", &runbook, "--mode", "recovery", "--digest"])
            .expect(0)
            .out;
        let answers = rig.file(
            "answers.yaml",
            &format!(
                "format: 1\nrunbook: list\nmode: recovery\nrun: {{ all: true }}\nplan: {plan}"
            ),
        );
        let small = Small::mount(&rig.path("small"));
        rig.state_at(&small.0.join("state"));
        fs::write(small.0.join("ballast"), vec![0; (1536 - free_kib) << 10]).unwrap();
        rig.run(&["run", &runbook, "--answers", &answers]).expect(8);
        if free_kib >= 24 {
            rig.run(&["resume", "last", "--answers", &answers])
                .expect(8);
        }
    }
}

#[test]
#[ignore = "long"]
fn a_full_disk_stops_the_session_and_loses_nothing() {
    if !needs::mounts() {
        return;
    }
    let mut rig = Rig::up(Scenario::WipedLog, 1);
    let at = rig.path("small");
    let small = Small::mount(&at);
    rig.state_at(&small.0.join("state"));
    let before = Before::of(&rig);
    let walk = rig.start_recovery(&answers(Scenario::WipedLog));
    wait_for("the walk is on its way", SHORT, || {
        (rig.seq() > 60).then_some(())
    });
    let ballast = small.0.join("ballast");
    drop(fs::write(&ballast, vec![0; 2 << 20]));
    let ran = walk.wait(RECOVERY_TIMEOUT).expect(8);
    assert!(
        ran.err.contains("No space left") || ran.err.contains("journal"),
        "{}",
        ran.err
    );
    fs::remove_file(&ballast).unwrap();
    // Nothing was done without its record, so the journal is complete and the recovery resumes from
    // it.
    let resumed = rig
        .start(&[
            "resume",
            &rig.id(),
            "--answers",
            &answers(Scenario::WipedLog),
        ])
        .wait(RECOVERY_TIMEOUT);
    resumed.expect(0);
    before.assert_recovered(&rig);
    rig.verify();
}
