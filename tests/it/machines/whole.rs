//! The complete recovery over ssh, on separate machines.

use std::{sync::Arc, time::Duration};

use serde_json::{Value, json};

use super::{init::Init, rig::Site};
use crate::{
    actions::services::script,
    e2e::{
        cluster_checks::Before,
        discover,
        rig::{RECOVERY_TIMEOUT, Rig, wait_for},
    },
    screen::{Terminal, program},
    ui::wizard::{begin, shows_decision},
};
use actions::{Environment, Secrets, Sink, attempt, check};
use aurora::flags_file::{FlagsFile, FlagsFileForm};
use hosts::{DetachedId, DiscardOutput, HostError, Hosts, Run, StopSignal};
use practice::Scenario;
use runbook::{
    inventory::load_inventory,
    model::{HostName, StepId},
};
use session::{
    ActionRequest, AttemptId, CheckPurpose, CheckRequest, EarlierOutputs, Finding, Outcome,
};

/// Keys as terminals send them.
const UP: &str = "\u{1b}[A";
const DOWN: &str = "\u{1b}[B";

/// Asserts that the cluster is restored with the backup's tasks, and that no machine has firewall rules left.
fn assert_restored(site: &Site, rig: &Rig, before: &Before) {
    before.assert_recovered(rig);
    rig.verify();
    for machine in &site.machines {
        assert_eq!(machine.shell("nft list ruleset"), "", "{}", machine.name);
    }
}

/// Chooses to block outside traffic, and moves the cursor back up from that question.
fn block_traffic(terminal: &mut Terminal) {
    terminal.wait("Enter accepts 3 consequences");
    for (key, seen) in [
        (DOWN, "▸ ? How old"),
        (DOWN, "▸ ? Block traffic"),
        ("\r", "▸ no"),
        (UP, "▸ yes"),
        ("\r", "while you work? yes"),
    ] {
        terminal.press(key);
        terminal.wait(seen);
    }
    // The cursor stops at the first line.
    terminal.press(&UP.repeat(3));
    terminal.wait("▸ I have read");
}

/// One machine loses power while all logs are moved aside. Its firewall rules are lost and are set again, its scheduler is
/// still blocked from starting, and the recovery continues.
#[test]
#[ignore = "long"]
fn a_recovery_in_the_wizard_survives_a_reboot_of_a_host() {
    let Some((mut site, rig)) = Site::up(Init::Systemd, Scenario::WipedLog, 3) else {
        return;
    };
    let before = Before::of(&rig);
    let mut terminal = Terminal::run(
        program(&["start", "--cluster", &rig.inventory()], rig.state()),
        (45, 140),
    );
    block_traffic(&mut terminal);
    begin(&mut terminal);
    terminal.follow_until(|text| shows_decision(text, "Rename the old logs of"));
    let rules = |site: &mut Site| site.machine("s2").shell("nft list ruleset");
    assert!(rules(&mut site).contains("table inet firstlight_"));
    site.machine("s2").crash();
    // While the machine is down, the step is refused on every host, and the user waits for it.
    terminal.follow_until(|text| text.contains("Continue without s2"));
    site.machine("s2").boot();
    site.machine("s2").wait_until_up();
    // Here the network namespace survives a reboot, but a real machine loses its rules.
    site.machine("s2").shell("nft flush ruleset");
    terminal.until("s2 answers", |text| !text.contains("Continue without s2"));
    terminal.follow_until(|text| shows_decision(text, "Overwrite the log"));
    assert!(rules(&mut site).contains("table inet firstlight_"));
    let last = terminal.follow_until(|text| text.contains("The session is over"));
    assert!(last.contains("nothing is left to undo"), "{last}");
    terminal.press("q");
    assert_eq!(terminal.code(), 0, "{}", terminal.text());
    assert_restored(&site, &rig, &before);
}

/// Discovery gets only the names of the machines, which run systemd like real hosts.
#[test]
#[ignore = "long"]
fn discover_finds_a_cluster_over_ssh() {
    let Some((site, rig)) = Site::up(Init::Systemd, Scenario::Healthy, 3) else {
        return;
    };
    wait_for("one leads and two stand by", RECOVERY_TIMEOUT, || {
        discover::is_healthy(&rig).then_some(())
    });
    let (config, out) = (
        site.ssh().display().to_string(),
        rig.path("found.yaml").display().to_string(),
    );
    let ran = rig.run(&[
        "discover",
        "practice",
        "--ssh-config",
        &config,
        "--sudo=none",
        "--scheduler=s1:8081",
        "--scheduler=s2:8081",
        "--scheduler=s3:8081",
        "--out",
        &out,
    ]);
    // In the practice cluster each host has different directories. That is the only anomaly.
    assert!(
        ran.err.contains("log_dir differs") && !ran.err.contains("UNSEEN"),
        "{}",
        ran.err
    );
    let read = |path: &str| load_inventory(path, &std::fs::read(path).unwrap()).unwrap();
    let (found, own) = (read(&out), read(&rig.inventory()));
    let (name, scheduler) = own.services.iter().next().unwrap();
    let managed = found
        .services
        .get(name)
        .and_then(|service| service.managed.as_ref());
    assert_eq!(managed, scheduler.managed.as_ref());
    for host in own.hosts_of(&"schedulers".into()) {
        for var in [
            "http_at",
            "api_url",
            "flags_file",
            "log_dir",
            "backup_dir",
            "log_file",
        ] {
            assert_eq!(
                found.host_var(&host, var),
                own.host_var(&host, var),
                "{var} of {host}"
            );
        }
    }
    let checked = rig.run(&["doctor", &out]).expect(0);
    assert!(checked.out.contains("practice: healthy"), "{}", checked.out);
}

/// Variables as people write them in a file that systemd reads, rather than a shell.
const VARIABLES: &str = "\
# -no=1
ARGS=-first=1
MASTER=zk://a:1/m
  ; -no=2
ARGS = -cluster_name=west -x=a:1,b=2 \\
   -y=3\x20\x20
LAST=\"z\"
";

/// systemd uses the old version of an edited unit until it reloads, so the test checks the running command line. Firstlight
/// must also parse an environment file as systemd does.
#[test]
#[ignore = "long"]
fn flags_edited_in_a_unit_apply_at_the_next_start() {
    let Some((_site, rig)) = Site::up(Init::Systemd, Scenario::Healthy, 1) else {
        return;
    };
    let (units, program, keep) = (
        rig.path("site").join("s1/units"),
        rig.path("queue-run"),
        rig.path("kept"),
    );
    script(&program, "#!/bin/sh\nwhile :; do sleep 1; done\n");
    let unit = format!(
        "[Unit]\nDefaultDependencies=no\n\n[Service]\nExecStart={} -max_registration_delay=1mins\n",
        program.display()
    );
    std::fs::write(units.join("queue.service"), &unit).unwrap();
    let (variables, told) = (rig.path("variables"), rig.path("told"));
    std::fs::write(&variables, VARIABLES).unwrap();
    let teller = format!(
        "[Unit]\nDefaultDependencies=no\n[Service]\nType=oneshot\nEnvironmentFile={}\nExecStart=/bin/echo $ARGS\n\
         StandardOutput=file:{}\n",
        variables.display(),
        told.display()
    );
    std::fs::write(units.join("teller.service"), teller).unwrap();
    let mut inventory: Value =
        serde_yaml::from_slice(&std::fs::read(rig.inventory()).unwrap()).unwrap();
    inventory["services"]["queue"] =
        json!({ "manager": "systemd", "unit": "queue", "matches": "queue-run" });
    let inventory = load_inventory("practice", &serde_json::to_vec(&inventory).unwrap()).unwrap();
    let hosts = Hosts::new(&inventory, Some(crate::binary().as_ref()));
    let world = Environment::with_hosts(Arc::new(inventory), Secrets::default(), hosts.clone());
    let flags = |delay: &str| {
        json!({
            "file": "/etc/systemd/system/queue.service", "service": "queue", "keep": keep,
            "set": { "max_registration_delay": delay },
        })
    };
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    runtime.block_on(async {
        let (s1, none) = (HostName::from("s1"), EarlierOutputs::new());
        let act = async |kind: Value| {
            let order = ActionRequest {
                attempt: AttemptId(1),
                step: StepId::from("s"),
                host: s1.clone(),
                kind: serde_json::from_value(kind.clone()).unwrap(),
                guards: Vec::new(),
                waived_guards: Vec::new(),
                awaited: Vec::new(),
                earlier_outputs: none.clone(),
                timeout_ms: 60_000,
            };
            let outcome = attempt(&world, &order, &Sink::none(), &StopSignal::never()).await;
            assert!(matches!(outcome, Outcome::Done(_)), "{kind}: {outcome:?}");
        };
        let runs_with = async |delay: &str| {
            let has = json!({ "service": "queue", "has": { "max_registration_delay": delay } });
            let asked = CheckRequest {
                purpose: CheckPurpose::Happened {
                    attempt: AttemptId(1),
                },
                host: s1.clone(),
                kind: serde_json::from_value(json!({ "flags": { "running": has } })).unwrap(),
                earlier_outputs: none.clone(),
                delay_ms: 0,
                timeout_ms: 60_000,
            };
            let found = check(&world, &asked).await;
            assert_eq!(found.finding, Finding::Holds, "{delay}: {found:?}");
        };
        for (change, delay) in [
            ("start", "1mins"),
            ("edit", "360mins"),
            ("restore", "1mins"),
        ] {
            if change != "start" {
                act(json!({ "flags": { change: flags("360mins") } })).await;
                act(json!({ "service": { "stop": "queue" } })).await;
            }
            act(json!({ "service": { "start": "queue" } })).await;
            runs_with(delay).await;
        }
        act(json!({ "command": { "shell": "systemctl daemon-reload && systemctl start teller" } }))
            .await;
        hosts.close().await;
    });
    assert_eq!(
        std::fs::read_to_string(units.join("queue.service")).unwrap(),
        unit
    );
    let file = FlagsFile::parse_as(VARIABLES.as_bytes(), Some(FlagsFileForm::Environment)).unwrap();
    let read = file.evaluate_text().unwrap().flags.flags;
    let read = read
        .into_iter()
        .map(|flag| format!("-{}={}", flag.name, flag.value.unwrap_or_default()));
    let told = std::fs::read_to_string(told).unwrap();
    assert_eq!(
        told.trim().split(' ').collect::<Vec<_>>(),
        read.collect::<Vec<_>>()
    );
}

/// A reboot ends the machine's programs, but its disk still lists them as started.
#[test]
#[ignore = "long"]
fn a_reboot_leaves_a_running_command_in_doubt() {
    let Some((mut site, rig)) = Site::up(Init::Runit, Scenario::Healthy, 1) else {
        return;
    };
    let inventory = load_inventory("practice", &std::fs::read(rig.inventory()).unwrap()).unwrap();
    let hosts = Hosts::new(&inventory, Some(crate::binary().as_ref()));
    let (begun, session) = (rig.path("begun"), format!("reboot-{}", std::process::id()));
    let line = format!("echo begun; touch {}; exec sleep 300", begun.display());
    let mut run = Run::new(
        ["sh", "-c", &line].map(str::to_owned).to_vec(),
        RECOVERY_TIMEOUT,
    );
    run.detached = Some(DetachedId {
        session: session.clone(),
        attempt: "a1".to_owned(),
        number: 1,
        may_have_started: false,
    });
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    runtime.block_on(async {
        let host = hosts.get(&"s1".into()).unwrap();
        let never = StopSignal::never();
        let (ran, ()) = tokio::join!(host.exec(&run, &DiscardOutput, &never), async {
            while !begun.exists() {
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
            let machine = site.machine("s1");
            machine.crash();
            machine.boot();
            machine.wait_until_up();
        });
        let why = ran.unwrap_err();
        assert!(
            matches!(&why, HostError::ConnectionLost { why, .. } if why.contains("the host was restarted")),
            "{why}"
        );
        assert_eq!(hosts.remove_session_files(&session).await, Vec::<String>::new());
        hosts.close().await;
    });
}
