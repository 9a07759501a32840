//! Lost connections, hanging hosts and changed keys. An unknown result must be reported as unknown.

use std::{fs, os::unix::fs::PermissionsExt as _, path::Path, sync::Arc, time::Duration};

use rustix::process::Signal;
use tokio::io::AsyncReadExt as _;

use super::{
    lines::line_to,
    rig::{Rig, signal, stub},
};
use actions::{
    Environment, Secrets, Sink, attempt, check,
    kinds::{Files, Firewall},
};
use hosts::{
    DiscardOutput, Host, HostError, Hosts, LoginMode, Run, StopSignal,
    transport::{ScriptEnd, Transport},
};
use runbook::{
    inventory::load_inventory,
    kind::{Command, Kind},
    model::{HostName, StepId},
    text::{ShellText, Text},
};
use session::{
    ActionRequest, AttemptId, CheckPurpose, CheckRequest, EarlierOutputs, Finding, Outcome,
    OutputStore,
};

fn name() -> HostName {
    HostName::from("a")
}

fn run(line: &str) -> Run {
    Run::new(
        ["sh", "-c", line].map(str::to_owned).to_vec(),
        Duration::from_mins(1),
    )
}

fn order(kind: Kind, timeout_ms: u64) -> ActionRequest {
    ActionRequest {
        attempt: AttemptId(1),
        step: StepId::from("s"),
        host: name(),
        kind,
        guards: Vec::new(),
        waived_guards: Vec::new(),
        awaited: Vec::new(),
        earlier_outputs: EarlierOutputs::new(),
        timeout_ms,
    }
}

fn shell(line: &str) -> Kind {
    Kind::from(Command {
        shell: Some(ShellText::from(line)),
        ..Command::default()
    })
}

async fn attempted(world: &Environment, kind: Kind) -> Outcome {
    let order = order(kind, 60_000);
    let sink = Sink::new(
        order.attempt,
        name(),
        OutputStore::default(),
        Secrets::default(),
        None,
    );
    attempt(world, &order, &sink, &StopSignal::never()).await
}

async fn run_check(world: &Environment, kind: Kind, timeout_ms: u64) -> session::Report {
    let purpose = CheckPurpose::Gate {
        step: StepId::from("s"),
        host: name(),
        gate: 0,
        epoch: 0,
    };
    check(
        world,
        &CheckRequest {
            host: name(),
            kind,
            earlier_outputs: EarlierOutputs::new(),
            timeout_ms,
            delay_ms: 0,
            purpose,
        },
    )
    .await
}

/// Waits until a file is there.
async fn wait_for_path(path: &Path) {
    for _ in 0..3000 {
        if path.exists() {
            return;
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    panic!("{} does not come", path.display());
}

#[tokio::test]
async fn a_lost_connection_leaves_a_script_in_doubt() {
    let Some(rig) = Rig::start(1, "") else { return };
    let line = line_to(&rig, "a");
    let mut open = line.start("echo begun; sleep 60; echo done").await.unwrap();
    let mut begun = [0; 6];
    open.stdout.read_exact(&mut begun).await.unwrap();
    rig.host("a").cut();
    let (mut out, mut err) = (Vec::new(), Vec::new());
    let (ended, _, _) = tokio::join!(
        open.ended,
        open.stdout.read_to_end(&mut out),
        open.stderr.read_to_end(&mut err)
    );
    assert!(
        matches!(&ended, ScriptEnd::Lost { why } if why.contains("the connection to a broke")),
        "{ended:?}"
    );
    // The next one opens another connection.
    assert_eq!(
        crate::hosts::line::run_script(&line, "exit 4", "").await.2,
        ScriptEnd::Exited(4)
    );
}

#[tokio::test]
async fn a_lost_connection_makes_action_and_check_results_unknown() {
    let Some(rig) = Rig::start(1, "") else { return };
    let hosts = rig.reached();
    let world = Environment::with_hosts(
        Arc::new(rig.inventory("")),
        Secrets::default(),
        hosts.clone(),
    );
    let mark = rig.dir.path().join("mark");
    for (at, act) in [(0, true), (1, false)] {
        let mark = mark.with_extension(at.to_string());
        // Only a program that is declared to read is tried again.
        let line = ShellText(format!("touch {}; sleep 60", mark.display()));
        let kind = Kind::from(Command {
            shell: Some(line),
            reads: !act,
            ..Command::default()
        });
        let cutting = async {
            wait_for_path(&mark).await;
            rig.host("a").cut();
        };
        if act {
            let (outcome, ()) = tokio::join!(attempted(&world, kind), cutting);
            assert!(
                matches!(&outcome, Outcome::InDoubt { why } if why.contains("it is unknown whether it happened")),
                "{outcome:?}"
            );
        } else {
            let (report, ()) = tokio::join!(run_check(&world, kind, 60_000), cutting);
            assert_eq!(report.finding, Finding::Unknown, "{report:?}");
        }
    }
    // Exit code 255 of a program is not an error of ssh. A host that is down was not asked.
    let outcome = attempted(&world, shell("exit 255")).await;
    assert!(
        matches!(&outcome, Outcome::Failed { why, .. } if why.contains("exit code 255")),
        "{outcome:?}"
    );
    let mut rig = rig;
    rig.hosts[0].stop_noticed();
    let down = attempted(&world, shell("exit 0")).await;
    assert!(
        matches!(&down, Outcome::Failed { why, .. } if why.contains("nothing was done there")),
        "{down:?}"
    );
    let report = run_check(
        &world,
        Kind::from(Files::Exists {
            path: Text::from("/etc"),
        }),
        20_000,
    )
    .await;
    assert_eq!(report.finding, Finding::Unknown, "{report:?}");
    hosts.close().await;
}

#[tokio::test]
async fn an_interrupted_upload_keeps_the_old_file() {
    let Some(rig) = Rig::start(1, "") else { return };
    let hosts = rig.reached();
    let a = hosts.get(&name()).unwrap();
    let dir = rig.dir.path().join("work");
    fs::create_dir(&dir).unwrap();
    let path = dir.join("f").display().to_string();
    fs::write(&path, "old").unwrap();
    let like = a.stat(&path).await.unwrap().unwrap().attributes;
    // The connection is lost after half of the file.
    let (mut to, mut from) = tokio::io::duplex(1024 * 1024);
    let cutting = async {
        tokio::io::AsyncWriteExt::write_all(&mut to, &vec![b'x'; 100_000])
            .await
            .unwrap();
        wait_for_path(&dir.join(".f.firstlight-tmp")).await;
        rig.host("a").cut();
        drop(to);
    };
    let digest = "0".repeat(64);
    let (written, ()) = tokio::join!(
        a.write_atomic(&path, &mut from, &like, Some(&digest)),
        cutting
    );
    assert!(matches!(
        written.unwrap_err(),
        HostError::ConnectionLost { .. }
    ));
    assert_eq!(fs::read(&path).unwrap(), b"old");
    hosts.close().await;
}

#[tokio::test]
async fn a_check_of_a_hanging_host_times_out_as_unknown() {
    let Some(rig) = Rig::start(1, "") else { return };
    let hosts = rig.reached();
    let world = Environment::with_hosts(
        Arc::new(rig.inventory("")),
        Secrets::default(),
        hosts.clone(),
    );
    let exists = || {
        Kind::from(Files::Exists {
            path: Text::from("/etc"),
        })
    };
    assert_eq!(
        run_check(&world, exists(), 20_000).await.finding,
        Finding::Holds
    );
    rig.host("a").freeze();
    let report = run_check(&world, exists(), 1_500).await;
    assert_eq!(report.finding, Finding::Unknown, "{report:?}");
    rig.host("a").thaw();
    assert_eq!(
        run_check(&world, exists(), 30_000).await.finding,
        Finding::Holds
    );
    hosts.close().await;
}

#[tokio::test]
#[ignore = "long"]
async fn a_hanging_ssh_master_is_replaced() {
    let Some(rig) = Rig::start(1, "") else { return };
    let hosts = rig.reached();
    let a = hosts.get(&name()).unwrap();
    a.identity().await.unwrap();
    let mine = rig.host("a").master().unwrap();
    signal(mine, Signal::STOP);
    let error = a.read_file("/etc/hostname", 1024).await.unwrap_err();
    assert!(
        matches!(&error, HostError::ConnectionLost { why, .. } if why.contains("was closed")),
        "{error:?}"
    );
    assert_ne!(rig.host("a").master(), Some(mine));
    a.read_file("/etc/hostname", 1024).await.unwrap();
    hosts.close().await;
}

#[tokio::test]
async fn host_keys_are_never_accepted_automatically() {
    let Some(mut rig) = Rig::start(2, "") else {
        return;
    };
    let known = fs::read_to_string(&rig.known_hosts).unwrap();
    let only_b: String = known
        .lines()
        .filter(|line| line.starts_with("b "))
        .map(|line| format!("{line}\n"))
        .collect();
    fs::write(&rig.known_hosts, &only_b).unwrap();
    rig.hosts[1].change_key();
    let hosts = rig.reached();
    let reached = hosts.connect(LoginMode::Batch, &|_| ()).await;
    let why = |at: usize| reached[at].identity.clone().unwrap_err();
    assert!(
        why(0).contains("the host key of a is unknown on this machine, and was not accepted"),
        "{}",
        why(0)
    );
    assert!(
        why(1).contains("the host key of b has changed"),
        "{}",
        why(1)
    );
    let error = hosts.get(&name()).unwrap().stat("/etc").await.unwrap_err();
    assert!(matches!(error, HostError::Unreachable { .. }), "{error:?}");
    assert_eq!(fs::read_to_string(&rig.known_hosts).unwrap(), only_b);
    hosts.close().await;
}

#[tokio::test]
async fn a_failed_login_says_what_to_do() {
    let Some(rig) = Rig::start(1, "") else { return };
    let config = fs::read_to_string(&rig.config)
        .unwrap()
        .replace("/client\n", "/none\n");
    fs::write(&rig.config, config).unwrap();
    let hosts = rig.reached();
    let reached = hosts.connect(LoginMode::Batch, &|_| ()).await;
    let why = reached[0].identity.clone().unwrap_err();
    assert!(
        why.contains("none of your keys can log in to a") && why.contains("ssh-add"),
        "{why}"
    );
}

#[tokio::test]
async fn two_names_for_one_machine_are_reported() {
    let Some(rig) = Rig::start(2, "") else { return };
    let text = rig.inventory_yaml("").replace(", same_machine: true", "");
    let inventory = load_inventory("west.yaml", text.as_bytes()).unwrap();
    let hosts = Hosts::new(&inventory, Some(stub()));
    let reached = hosts.connect(LoginMode::Batch, &|_| ()).await;
    let said = hosts.duplicate_warnings(&reached);
    assert!(
        said.len() == 1 && said[0].contains("b and a are the same machine"),
        "{said:?}"
    );
    hosts.close().await;
    // Two names with one destination are found without a connection.
    let text = text.replace("to: b", "to: a");
    let problems = load_inventory("west.yaml", text.as_bytes())
        .unwrap_err()
        .to_string();
    assert!(
        problems.contains("`b` is the same host as `a`"),
        "{problems}"
    );
}

#[tokio::test]
async fn a_change_is_refused_if_the_host_is_another_machine_now() {
    let Some(mut rig) = Rig::start(1, "") else {
        return;
    };
    // The shell itself reads the identity, so the fake is a wrapper around the shell.
    let hosts = rig.reached();
    let a = hosts.get(&name()).unwrap();
    a.identity().await.unwrap();
    let dir = rig.dir.path().join("work");
    fs::create_dir(&dir).unwrap();
    let path = dir.display().to_string();
    hosts.close().await;
    if !rig.hosts[0].becomes_another() {
        return;
    }
    let error = a.remove(&path).await.unwrap_err();
    assert!(
        matches!(&error, HostError::Refused { why, .. } if why.contains("this is not the machine")),
        "{error:?}"
    );
    let refused = a
        .exec(&run("rm -r work"), &DiscardOutput, &StopSignal::never())
        .await;
    assert!(matches!(refused.unwrap_err(), HostError::Refused { .. }));
    assert!(dir.exists());
    hosts.close().await;
}

#[tokio::test]
async fn a_program_is_ended_on_the_host_when_it_takes_too_long() {
    let Some(rig) = Rig::start(1, "") else { return };
    let hosts = rig.reached();
    let a: Arc<dyn Host> = hosts.get(&name()).unwrap();
    // The first call opens the connection.
    a.identity().await.unwrap();
    let pid = rig.dir.path().join("pid");
    let mut slow = run(&format!("echo $$ > {}; exec sleep 600", pid.display()));
    slow.timeout = Duration::from_secs(2);
    let ran = a
        .exec(&slow, &DiscardOutput, &StopSignal::never())
        .await
        .unwrap();
    assert_eq!(ran.end, hosts::ProgramEnd::TimedOut);
    let pid = fs::read_to_string(&pid).unwrap();
    assert!(
        fs::read_to_string(format!("/proc/{}/stat", pid.trim()))
            .map_or(true, |stat| stat.contains(") Z "))
    );
    hosts.close().await;
}

/// A fake sudo that removes the environment of the login.
const FORGETFUL: &str = "#!/bin/sh\nwhile [ \"$1\" != -- ]; do shift; done; shift\n\
                         exec env -i PATH=\"$PATH\" setpriv --reuid 65534 --regid 65534 --clear-groups \"$@\"\n";

/// The host does not know the address of the engineer, who could be blocked by a firewall rule.
#[tokio::test]
async fn a_firewall_block_is_refused_if_the_users_address_is_unknown() {
    let Some(rig) = Rig::start(1, "") else { return };
    rig.host("a").program("sudo", FORGETFUL);
    let dir = rig.dir.path().join("work");
    fs::create_dir(&dir).unwrap();
    for (path, mode) in [(rig.dir.path(), 0o711), (&dir, 0o777)] {
        fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
    }
    let rule = dir.join("rule");
    let shown = rule.display();
    for (reach, allow, known) in [
        ("sudo: nobody", "", false),
        ("sudo: nobody", "allow: [10.77.2.2], ", true),
        ("", "", true),
    ] {
        let text = format!(
            "{}    vars: {{ at: \"127.0.0.1:8081\" }}\nfirewall: {{ manager: custom, {allow}block: [touch, {shown}], \
             unblock: [rm, {shown}], status: [test, -e, {shown}] }}\n",
            rig.inventory_yaml(reach)
        );
        let inventory = load_inventory("west.yaml", text.as_bytes())
            .unwrap_or_else(|problems| panic!("{problems}"));
        let hosts = Hosts::new(&inventory, Some(stub()));
        let world = Environment::with_hosts(Arc::new(inventory), Secrets::default(), hosts.clone());
        let outcome = attempted(
            &world,
            Kind::from(Firewall::Block {
                port: Text::from("8081"),
                peers_var: "at".to_owned(),
                allow: Vec::new(),
                session: Text::from("s-1"),
            }),
        )
        .await;
        match &outcome {
            Outcome::Done(_) => assert!(known && rule.exists(), "{reach} {allow}"),
            Outcome::Refused { why, .. } => {
                assert!(
                    !known && why.contains("add your address to `allow`"),
                    "{reach} {allow}: {why}"
                );
                assert!(!rule.exists(), "something was done all the same");
            }
            _ => panic!("{reach} {allow}: {outcome:?}"),
        }
        let _ = fs::remove_file(&rule);
        hosts.close().await;
    }
}
