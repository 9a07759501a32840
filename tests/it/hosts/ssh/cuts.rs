//! Interrupts the connection at every change that an action makes on a host, both before and after the change. The
//! reported result must be true, a check must find the real state, and a second run must complete the action without
//! doing anything twice.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
    sync::Arc,
};

use serde_json::{Value, json};

use super::{
    kept::Session,
    rig::{Rig, until},
};
use crate::{
    actions::firewall::net::{Net, possible},
    actions::services::{RUNIT, runit, script},
};
use actions::{Environment, EvidenceStore, Secrets, Sink, StopSignal, attempt, check};
use runbook::{
    inventory::load_inventory,
    kind::Kind,
    model::{HostName, StepId},
};
use session::{
    ActionRequest, AttemptId, CheckPurpose, CheckRequest, EarlierOutputs, Finding, Outcome,
};
use testing::needs;

/// Runs before every script. Scripts that change something check the machine and contain `exit 97`. They are counted,
/// and the connection ends at one of them.
const TURN: &str = r#"run() { RUN; }
turn() { n=$(($(cat ~/turns) + 1)); echo $n > ~/turns; read -r at how < ~/cut
[ "$n" = "$at" ] || { run; return; }
[ "$how" = unasked ] || (run) > /dev/null 2>&1
kill -9 $PPID; }
case $SSH_ORIGINAL_COMMAND in
*'x\0151t 97'*) turn;;
*'wh\0151l\0145 r\0145\0141d -r n'*) while read -r n; do SSH_ORIGINAL_COMMAND=$(head -c "$n")
case $SSH_ORIGINAL_COMMAND in *'exit 97'*) (turn) < /dev/null;; *) (run) < /dev/null;; esac; done;;
*) run;;
esac
"#;
/// Runs the script.
const HERE: &str = r#"eval "$SSH_ORIGINAL_COMMAND""#;
/// Additional members of the inventory. Its commands append a line to a file.
const MORE: &str = r#"    vars: { at: "127.0.0.1:8081" }
services:
  web: { start: [sh, -c, "echo up >> DIR/done"], stop: [sh, -c, "echo down >> DIR/done"], status: [grep, -q, up, DIR/done] }
  scheduler: { manager: systemd, unit: aurora-scheduler, program: [DIR/systemctl], matches: x }
  queue: { manager: runit, unit: ROOT/sv/queue }
"#;
const FIREWALL: &str = r#"firewall:
  manager: custom
  allow: [10.77.2.2]
  block: [sh, -c, "echo $FIRSTLIGHT_PORT >> DIR/done"]
  unblock: [rm, DIR/done]
  status: [sh, -c, "[ -e DIR/done ] || exit 3"]
"#;

/// How much of an action has happened.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Progress {
    Nothing,
    Part,
    All,
}

struct Case<'a> {
    kind: &'a dyn Fn(&Path) -> Value,
    /// Creates the files for the action.
    prepare: &'a dyn Fn(&Path),
    seen: &'a dyn Fn(&Path) -> Progress,
    /// Cleans up before the second run, as the message tells the engineer.
    again: &'a dyn Fn(&Path),
    /// Number of scripts to interrupt.
    cuts: u32,
}

/// An action that appends a line.
const PLAIN: Case<'static> = Case {
    kind: &|_| Value::Null,
    prepare: &|_| (),
    seen: &lines,
    again: &|_| (),
    cuts: u32::MAX,
};

fn lines(dir: &Path) -> Progress {
    match fs::read_to_string(dir.join("done"))
        .unwrap_or_default()
        .lines()
        .count()
    {
        0 => Progress::Nothing,
        1 => Progress::All,
        _ => panic!("it happened twice"),
    }
}

fn progress_of(some: &[bool]) -> Progress {
    if some.iter().all(|so| *so) {
        Progress::All
    } else if some.iter().any(|so| *so) {
        Progress::Part
    } else {
        Progress::Nothing
    }
}

fn start() -> Option<Rig> {
    Rig::start(1, "ForceCommand sh ~/turn")
}

async fn check_cuts(case: Case<'_>) {
    if let Some(rig) = start() {
        check_cuts_on(&rig, HERE, FIREWALL, case).await;
    }
}

async fn check_cuts_on(rig: &Rig, run: &str, firewall: &str, case: Case<'_>) {
    let home = &rig.host("a").home;
    fs::write(home.join("turn"), TURN.replace("RUN", run)).unwrap();
    let dir = rig.dir.path().join("work");
    let text = rig.inventory_yaml("")
        + &format!("{MORE}{firewall}").replace("DIR", &dir.display().to_string());
    let text = text.replace("ROOT", &rig.dir.path().display().to_string());
    let inventory = load_inventory("west.yaml", text.as_bytes())
        .unwrap_or_else(|problems| panic!("{problems}"));
    let (hosts, session) = (rig.reached(), Session::new(rig));
    let own = rig.dir.path().join(&session.0);
    fs::create_dir_all(&own).unwrap();
    let world = Environment::with_hosts(Arc::new(inventory), Secrets::default(), hosts.clone())
        .with_evidence(EvidenceStore::in_session(own));
    let kind: Kind = serde_json::from_value((case.kind)(&dir)).unwrap();
    let run = async |number| {
        let order = ActionRequest {
            attempt: AttemptId(number),
            step: StepId::from("s"),
            host: HostName::from("a"),
            kind: kind.clone(),
            guards: Vec::new(),
            waived_guards: Vec::new(),
            awaited: Vec::new(),
            earlier_outputs: EarlierOutputs::new(),
            timeout_ms: 30_000,
        };
        attempt(&world, &order, &Sink::none(), &StopSignal::never()).await
    };
    let mut number = 0;
    for how in ["unheard", "unasked"] {
        for at in 1..=case.cuts {
            let _ = fs::remove_dir_all(&dir);
            fs::create_dir(&dir).unwrap();
            (case.prepare)(&dir);
            fs::write(home.join("turns"), "0\n").unwrap();
            fs::write(home.join("cut"), format!("{at} {how}\n")).unwrap();
            number += 2;
            let outcome = run(number).await;
            let turns: u32 = fs::read_to_string(home.join("turns"))
                .unwrap()
                .trim()
                .parse()
                .unwrap();
            let seen = (case.seen)(&dir);
            let told = format!("{how} at {at}: {outcome:?}, {seen:?}");
            eprintln!("{told}");
            match &outcome {
                Outcome::Done(_) => assert_eq!(seen, Progress::All, "{told}"),
                Outcome::InDoubt { why } => {
                    assert!(!why.contains("nothing was done there"), "{told}");
                    if let Some(kind) = kind.happened_check() {
                        let purpose = CheckPurpose::Happened {
                            attempt: AttemptId(number),
                        };
                        let (host, known) = (HostName::from("a"), EarlierOutputs::new());
                        let asked = CheckRequest {
                            purpose,
                            host,
                            kind,
                            earlier_outputs: known,
                            delay_ms: 0,
                            timeout_ms: 10_000,
                        };
                        let mut found = check(&world, &asked).await;
                        while found.finding == Finding::Unknown
                            && found.seen.contains("nothing was done there")
                        {
                            found = check(&world, &asked).await;
                        }
                        let expected = if seen == Progress::All {
                            Finding::Holds
                        } else {
                            Finding::Fails
                        };
                        assert_eq!(found.finding, expected, "{told}: {found:?}");
                    }
                }
                Outcome::Failed { .. } | Outcome::Refused { .. } | Outcome::Cancelled { .. } => {
                    assert_ne!(seen, Progress::All, "{told}");
                }
            }
            if turns < at {
                assert!(at > 1 && matches!(outcome, Outcome::Done(_)), "{told}");
                break;
            }
            if seen != Progress::All {
                (case.again)(&dir);
                let outcome = run(number + 1).await;
                assert!(
                    matches!(outcome, Outcome::Done(_)),
                    "{told}; again: {outcome:?}"
                );
                assert_eq!((case.seen)(&dir), Progress::All, "{told}");
            }
        }
    }
    hosts.close().await;
}

#[tokio::test]
async fn an_interrupted_start_reports_the_true_result() {
    let kind = |_: &Path| json!({ "service": { "start": "web" } });
    check_cuts(Case {
        kind: &kind,
        ..PLAIN
    })
    .await;
}

/// runit would restart the service.
#[tokio::test]
#[ignore = "long"]
async fn interrupted_runit_actions_report_the_true_result() {
    if !needs::programs(RUNIT) {
        return;
    }
    let Some(rig) = start() else { return };
    let queue = rig.dir.path().join("sv/queue");
    script(&queue.join("run"), "#!/bin/sh\nexec sleep 600\n");
    let _manager = runit(rig.dir.path());
    until("runsv looks after it", || {
        queue.join("supervise/ok").exists()
    });
    let sv = |word: &str| {
        let ran = Command::new("sv")
            .args(["-w", "20", word])
            .arg(&queue)
            .output()
            .unwrap();
        String::from_utf8(ran.stdout).unwrap()
    };
    let prepare = |_: &Path| assert!(sv("start").starts_with("ok: run"));
    let seen = |_: &Path| progress_of(&[sv("status").starts_with("down")]);
    let kind = |_: &Path| json!({ "service": { "stop": "queue" } });
    // The command, and two of the checks after it.
    check_cuts_on(
        &rig,
        HERE,
        FIREWALL,
        Case {
            kind: &kind,
            prepare: &prepare,
            seen: &seen,
            cuts: 3,
            ..PLAIN
        },
    )
    .await;

    // The start is blocked while the log is replaced, and allowed after that.
    let held = |dir: &Path| [dir.join("log.held").exists(), queue.join("down").exists()];
    let about =
        |dir: &Path| json!({ "service": "queue", "beside": dir.join("log"), "by": "s-1-a1" });
    let hold = |dir: &Path| {
        let mut asked = about(dir);
        asked["because"] = json!("its log is half replaced");
        json!({ "service": { "hold": asked } })
    };
    let free = |_: &Path| {
        let _ = fs::remove_file(queue.join("down"));
        assert!(sv("start").starts_with("ok: run"));
    };
    let seen = |dir: &Path| {
        let [marked, kept_down] = held(dir);
        progress_of(&[marked, kept_down, sv("status").starts_with("down")])
    };
    check_cuts_on(
        &rig,
        HERE,
        FIREWALL,
        Case {
            kind: &hold,
            prepare: &free,
            seen: &seen,
            ..PLAIN
        },
    )
    .await;

    let mark = fs::read_to_string(rig.dir.path().join("work/log.held")).unwrap();
    let release = |dir: &Path| json!({ "service": { "release": about(dir) } });
    let prepare = |dir: &Path| {
        fs::write(dir.join("log.held"), &mark).unwrap();
        fs::write(queue.join("down"), "").unwrap();
    };
    let seen = |dir: &Path| progress_of(&held(dir).map(|so| !so));
    check_cuts_on(
        &rig,
        HERE,
        FIREWALL,
        Case {
            kind: &release,
            prepare: &prepare,
            seen: &seen,
            ..PLAIN
        },
    )
    .await;
}

/// The host's commands run in a separate network namespace with nftables.
#[tokio::test]
#[ignore = "long"]
async fn interrupted_nftables_changes_report_the_true_result() {
    if !possible() {
        return;
    }
    let Some(rig) = start() else { return };
    let net = Net::new();
    let run = format!(
        r#"ip netns exec {} sh -c "$SSH_ORIGINAL_COMMAND""#,
        net.host
    );
    let firewall = "firewall: { manager: nftables, allow: [10.77.2.2] }\n";
    let rules = || net.shell("nft list ruleset");
    let refuses = || rules().contains("tcp dport 8081 reject with tcp reset");

    let block = |_: &Path| json!({ "firewall": { "block": { "port": "8081", "peers_var": "at", "session": "s-1" } } });
    let seen = |_: &Path| progress_of(&[rules().contains("table inet firstlight"), refuses()]);
    let open = |_: &Path| drop(net.shell("nft flush ruleset"));
    check_cuts_on(
        &rig,
        &run,
        firewall,
        Case {
            kind: &block,
            prepare: &open,
            seen: &seen,
            ..PLAIN
        },
    )
    .await;

    // The rules after the last block.
    let whole = rules();
    assert!(refuses(), "{whole}");
    let unblock =
        |_: &Path| json!({ "firewall": { "unblock": { "port": "8081", "session": "s-1" } } });
    let seen = |_: &Path| progress_of(&[!rules().contains("firstlight")]);
    let shut = |_: &Path| {
        drop(net.shell(&format!(
            "nft flush ruleset; nft -f - <<'END'\n{whole}\nEND"
        )));
    };
    check_cuts_on(
        &rig,
        &run,
        firewall,
        Case {
            kind: &unblock,
            prepare: &shut,
            seen: &seen,
            ..PLAIN
        },
    )
    .await;
}

#[tokio::test]
#[ignore = "long"]
async fn an_interrupted_firewall_block_reports_the_true_result() {
    let kind = |_: &Path| json!({ "firewall": { "block": { "port": "8081", "peers_var": "at", "session": "s-1" } } });
    check_cuts(Case {
        kind: &kind,
        ..PLAIN
    })
    .await;
}

#[tokio::test]
async fn an_interrupted_move_aside_reports_the_true_result() {
    let prepare = |dir: &Path| {
        fs::create_dir(dir.join("log")).unwrap();
        fs::write(dir.join("log/CURRENT"), "x").unwrap();
    };
    let seen = |dir: &Path| {
        progress_of(&[
            dir.join("aside/CURRENT").exists(),
            dir.join("log").exists() && !dir.join("log/CURRENT").exists(),
        ])
    };
    let kind = |dir: &Path| json!({ "files": { "move_aside": { "path": dir.join("log"), "to": dir.join("aside") } } });
    check_cuts(Case {
        kind: &kind,
        prepare: &prepare,
        seen: &seen,
        ..PLAIN
    })
    .await;
}

/// Restores a renamed log in place of an empty directory.
#[tokio::test]
async fn an_interrupted_move_back_reports_the_true_result() {
    let prepare = |dir: &Path| {
        fs::create_dir(dir.join("log")).unwrap();
        fs::create_dir(dir.join("aside")).unwrap();
        fs::write(dir.join("aside/CURRENT"), "x").unwrap();
    };
    let seen = |dir: &Path| {
        progress_of(&[
            dir.join("log/CURRENT").exists(),
            !dir.join("aside").exists(),
        ])
    };
    let kind = |dir: &Path| json!({ "files": { "move_back": { "from": dir.join("aside"), "to": dir.join("log") } } });
    check_cuts(Case {
        kind: &kind,
        prepare: &prepare,
        seen: &seen,
        ..PLAIN
    })
    .await;
}

#[tokio::test]
async fn an_interrupted_copy_or_removal_reports_the_true_result() {
    let prepare = |dir: &Path| fs::write(dir.join("backup"), "state").unwrap();
    let seen = |dir: &Path| {
        progress_of(&[fs::read_to_string(dir.join("copy")).is_ok_and(|text| text == "state")])
    };
    let kind = |dir: &Path| json!({ "files": { "copy": { "from": dir.join("backup"), "to": dir.join("copy") } } });
    check_cuts(Case {
        kind: &kind,
        prepare: &prepare,
        seen: &seen,
        ..PLAIN
    })
    .await;

    let seen = |dir: &Path| progress_of(&[!dir.join("backup").exists()]);
    let kind = |dir: &Path| json!({ "files": { "remove": { "path": dir.join("backup") } } });
    check_cuts(Case {
        kind: &kind,
        prepare: &prepare,
        seen: &seen,
        ..PLAIN
    })
    .await;
}

#[tokio::test]
#[ignore = "long"]
async fn an_interrupted_flags_edit_or_undo_reports_the_true_result() {
    let Some(rig) = start() else { return };
    let original = fs::read_to_string(format!(
        "{}/tests/data/flags/aurora-scheduler.service",
        env!("CARGO_MANIFEST_DIR")
    ));
    let original = original.unwrap();
    let manager = |dir: &Path| {
        let text = format!(
            "#!/bin/sh\ncase $1 in daemon-reload) echo >> {0}/done;; *) [ -e {0}/done ] || echo NeedDaemonReload=yes;; esac\n",
            dir.display()
        );
        script(&dir.join("systemctl"), &text);
    };
    let about = |dir: &Path| {
        json!({
            "file": dir.join("unit"), "keep": dir.join("keep"), "service": "scheduler",
            "set": { "max_registration_delay": "360mins" },
        })
    };
    let prepare = |dir: &Path| {
        manager(dir);
        fs::write(dir.join("unit"), &original).unwrap();
    };
    let read = |path: PathBuf| fs::read_to_string(path).unwrap();
    let seen = |dir: &Path| {
        progress_of(&[
            read(dir.join("unit")).contains("360mins"),
            dir.join("done").exists(),
        ])
    };
    let edit = |dir: &Path| json!({ "flags": { "edit": about(dir) } });
    check_cuts_on(
        &rig,
        HERE,
        FIREWALL,
        Case {
            kind: &edit,
            prepare: &prepare,
            seen: &seen,
            ..PLAIN
        },
    )
    .await;

    let edited = read(rig.dir.path().join("work/unit"));
    let prepare = |dir: &Path| {
        manager(dir);
        fs::write(dir.join("unit"), &edited).unwrap();
        fs::write(dir.join("keep"), &original).unwrap();
    };
    let seen = |dir: &Path| {
        progress_of(&[
            read(dir.join("unit")) == original,
            !dir.join("keep").exists(),
            dir.join("done").exists(),
        ])
    };
    let restore = |dir: &Path| json!({ "flags": { "restore": about(dir) } });
    check_cuts_on(
        &rig,
        HERE,
        FIREWALL,
        Case {
            kind: &restore,
            prepare: &prepare,
            seen: &seen,
            ..PLAIN
        },
    )
    .await;
}

#[tokio::test]
#[ignore = "long"]
async fn an_interrupted_log_initialization_reports_the_true_result() {
    let seen = |dir: &Path| {
        progress_of(
            &["LOCK", "CURRENT", "000004.log"].map(|name| dir.join("log").join(name).exists()),
        )
    };
    let again = |dir: &Path| drop(fs::remove_dir_all(dir.join("log")));
    let kind = |dir: &Path| json!({ "initialize_log": { "path": dir.join("log"), "with": "none", "user": "root" } });
    check_cuts(Case {
        kind: &kind,
        seen: &seen,
        again: &again,
        ..PLAIN
    })
    .await;
}

/// Replaces mv on the host. The first call ends the connection.
const MIDDLE: &str = r#"#!/bin/sh
if [ -e ~/armed ]; then rm ~/armed; p=$$
while read -r _ name _ parent _ < /proc/$p/stat && [ "$name" != '(sshd)' ] && [ "$name" != '(sshd-session)' ]; do p=$parent; done
kill -9 $p; sleep 0.3; fi
exec /bin/mv "$@"
"#;

/// Between two renames, there is no log directory. If the connection is lost then, the second rename still happens.
#[tokio::test]
async fn renames_complete_after_the_connection_is_lost() {
    let Some(rig) = Rig::start(1, "") else { return };
    let host = rig.host("a");
    host.program("mv", MIDDLE);
    let (hosts, dir) = (rig.reached(), rig.dir.path().join("work"));
    let world = Environment::with_hosts(
        Arc::new(rig.inventory("")),
        Secrets::default(),
        hosts.clone(),
    );
    let (log, aside, flags) = (dir.join("log"), dir.join("aside"), dir.join("flags"));
    fs::create_dir_all(&log).unwrap();
    fs::write(log.join("CURRENT"), "x").unwrap();
    fs::write(&flags, "AURORA_FLAGS=\"-backup_interval=1hrs\"\n").unwrap();
    let about =
        json!({ "file": flags, "keep": dir.join("keep"), "set": { "backup_interval": "2hrs" } });
    let edited = |wanted: &str| fs::read_to_string(&flags).is_ok_and(|text| text.contains(wanted));
    let moved = || aside.join("CURRENT").exists() && log.exists() && !log.join("CURRENT").exists();
    let cases: [(Value, &dyn Fn() -> bool); 4] = [
        (
            json!({ "files": { "move_aside": { "path": log, "to": aside } } }),
            &moved,
        ),
        (
            json!({ "files": { "move_back": { "from": aside, "to": log } } }),
            &|| log.join("CURRENT").exists(),
        ),
        (json!({ "flags": { "edit": about } }), &|| edited("2hrs")),
        (json!({ "flags": { "restore": about } }), &|| edited("1hrs")),
    ];
    for (number, (kind, is_whole)) in (1..).zip(cases) {
        fs::write(host.home.join("armed"), "").unwrap();
        let order = ActionRequest {
            attempt: AttemptId(number),
            step: StepId::from("s"),
            host: HostName::from("a"),
            kind: serde_json::from_value(kind.clone()).unwrap(),
            guards: Vec::new(),
            waived_guards: Vec::new(),
            awaited: Vec::new(),
            earlier_outputs: EarlierOutputs::new(),
            timeout_ms: 30_000,
        };
        let outcome = attempt(&world, &order, &Sink::none(), &StopSignal::never()).await;
        assert!(!host.home.join("armed").exists(), "{kind}: nothing was cut");
        assert!(
            matches!(outcome, Outcome::InDoubt { .. } | Outcome::Done(_)),
            "{kind}: {outcome:?}"
        );
        until("it comes to its end", is_whole);
    }
    hosts.close().await;
}
