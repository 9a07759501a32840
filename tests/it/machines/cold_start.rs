//! Recoveries from a machine that reaches nothing but ssh, with nothing prepared.

use std::{fs, process::Command};

use super::{init::Init, rig::Site};
use crate::{
    driver::plain::answered_seeing,
    e2e::{
        cluster_checks::Before,
        rig::{Rig, answers_text},
    },
};
use practice::Scenario;

const HOSTS: [&str; 3] = ["s1", "s2", "s3"];

/// Returns Firstlight in a network without any route. Only ssh leads out, to the hosts that `reachable` matches.
fn from_afar(site: &Site, rig: &Rig, reachable: &str) -> Command {
    let near = fs::read_to_string(site.ssh()).unwrap();
    let way_out = format!(
        "nsenter --net=/proc/{}/ns/net ssh -F {} -W %h:%p %n",
        std::process::id(),
        rig.file("near", &near)
    );
    fs::write(
        site.ssh(),
        format!("Host {reachable}\n  ProxyCommand {way_out}\nHost s?\n  ProxyJump probe\n{near}"),
    )
    .unwrap();
    let mut command = Command::new("unshare");
    command.args([
        "--net",
        "sh",
        "-c",
        r#"ip link set lo up && exec "$0" "$@" 2>&1"#,
        crate::binary(),
    ]);
    command
        .env("XDG_STATE_HOME", rig.state())
        .env("XDG_CONFIG_HOME", rig.path("config"));
    command
}

fn stopped_site() -> Option<(Site, Rig, Before)> {
    let (site, rig) = Site::up(Init::Systemd, Scenario::WipedLog, 3)?;
    let before = Before::of(&rig);
    for host in HOSTS {
        assert!(
            Command::new("ssh")
                .arg("-F")
                .arg(site.ssh())
                .args([host, "systemctl stop aurora-scheduler"])
                .status()
                .unwrap()
                .success()
        );
    }
    Some((site, rig, before))
}

fn recover_from_one_name(site: &Site, rig: &Rig) -> String {
    // These machines have no journal, so the person corrects what was found.
    let log_files = &*HOSTS
        .map(|host| {
            rig.cluster()
                .layout()
                .home(host)
                .log_file()
                .display()
                .to_string()
        })
        .join(" ")
        .leak();
    let mut command = from_afar(site, rig, "probe");
    command
        .args([
            "start",
            "aurora-restore-from-backup",
            "--plain",
            "--host",
            "s1",
            "--ssh-config",
        ])
        .arg(site.ssh());
    let (code, said) = answered_seeing(&mut command, |said| match said.lines().last()? {
        line if line.starts_with("hosts [") => Some("s1 s2 s3"),
        "version?" => Some("0.23.0"),
        line if line.starts_with("Save these") && !said.contains("log_file [") => Some("log_file"),
        line if line.starts_with("log_file [") => Some(log_files),
        _ => ["Correct the inventory", "before the stop:"]
            .iter()
            .any(|text| said.contains(text))
            .then_some(":quit"),
    });
    assert_eq!(code, Some(0), "{said}");
    said
}

#[test]
#[ignore = "long"]
fn schedulers_that_listen_only_on_loopback_are_reached() {
    let Some((site, rig, _)) = stopped_site() else {
        return;
    };
    for host in HOSTS {
        let file = rig
            .cluster()
            .layout()
            .home(host)
            .dir()
            .join("usr/bin/aurora-scheduler-startup");
        let script = fs::read_to_string(&file).unwrap();
        let flag = script
            .split_whitespace()
            .find(|word| word.starts_with("-ip="))
            .unwrap();
        fs::write(&file, script.replace(flag, "-ip=127.0.0.1")).unwrap();
    }
    let found = rig.run(&[
        "discover",
        "practice",
        "--scheduler",
        "s1",
        "--out",
        "-",
        "--ssh-config",
        site.ssh().to_str().unwrap(),
    ]);
    assert!(
        found.out.contains("loopback:") && found.out.contains("advertised: 10."),
        "{}",
        found.tail()
    );
    assert!(recover_from_one_name(&site, &rig).contains("is UP"));
    let log = fs::read_to_string(rig.cluster().layout().home("s1").log_file()).unwrap();
    assert!(log.contains("{127.0.0.1:"));
}

#[test]
#[ignore = "long"]
fn a_dead_host_gets_the_values_of_the_others() {
    let Some((site, rig, _)) = stopped_site() else {
        return;
    };
    let config = fs::read_to_string(site.ssh()).unwrap();
    fs::write(site.ssh(), format!("Host s3\n  Port 1\n{config}")).unwrap();
    let mut command = Command::new(crate::binary());
    command
        .args(["start", "--plain", "--host", "s1", "--ssh-config"])
        .arg(site.ssh())
        .env("XDG_STATE_HOME", rig.state())
        .env("XDG_CONFIG_HOME", rig.path("config"));
    let (_, said) = answered_seeing(&mut command, |said| match said.lines().last()? {
        line if line.starts_with("hosts [") => Some("s1 s2 s3"),
        "version?" => Some("0.23.0"),
        _ => said.contains("Continue without s3").then_some(":quit"),
    });
    assert!(
        said.contains("s3 gets the values of s1") && said.contains("Continue without s3"),
        "{said}"
    );
}

#[test]
#[ignore = "long"]
fn one_host_name_and_a_jump_host_are_enough() {
    let Some((site, rig, before)) = stopped_site() else {
        return;
    };
    let said = recover_from_one_name(&site, &rig);
    before.assert_has_the_backup(&rig);
    before.assert_flags_restored();
    assert!(said.contains("you have changed log_file from"));
    assert!(rig.report().contains("go through ssh"));
}

#[test]
#[ignore = "long"]
fn empty_hosts_get_a_backup_from_this_machine() {
    let Some((site, rig, before)) = stopped_site() else {
        return;
    };
    let (home, copy) = (
        |host| rig.cluster().layout().home(host),
        rig.path("off-site copy"),
    );
    let newest = fs::read_dir(home("s1").backup_dir())
        .unwrap()
        .map(|file| file.unwrap().path())
        .max()
        .unwrap();
    fs::copy(newest, &copy).unwrap();
    for host in HOSTS {
        fs::remove_dir_all(home(host).log_dir().parent().unwrap()).unwrap();
        fs::remove_file(home(host).log_file()).unwrap();
    }
    let answers = rig.file("answers.yaml", &answers_text(Scenario::WipedLog));
    let mut command = from_afar(&site, &rig, "*");
    command
        .args([
            "run",
            "aurora-restore-from-backup",
            "--cluster",
            &rig.inventory(),
            "--answers",
            &answers,
            "--backup",
        ])
        .arg(copy);
    let ran = command.output().unwrap();
    assert!(
        ran.status.success(),
        "{}",
        String::from_utf8_lossy(&ran.stdout)
    );
    before.assert_recovered(&rig);
    // A tunnel shows that the port is open, and a direct attempt that it is closed for others.
    let journal = fs::read_to_string(rig.session().join("journal.jsonl")).unwrap();
    for said in ["created for root", "through ssh, 10.", "from probe, 10."] {
        assert!(journal.contains(said), "{said}");
    }
}

#[test]
#[ignore = "long"]
fn without_forwarding_a_port_that_refuses_is_in_doubt() {
    let Some((site, rig, _)) = stopped_site() else {
        return;
    };
    let keys = site.dir().join("client.pub");
    fs::write(
        &keys,
        format!("no-port-forwarding {}", fs::read_to_string(&keys).unwrap()),
    )
    .unwrap();
    let mut command = Command::new(crate::binary());
    command
        .args(["start", "--plain", "--cluster", &rig.inventory()])
        .env("XDG_STATE_HOME", rig.state());
    let (_, said) = answered_seeing(&mut command, |said| {
        said.contains("Choose a number").then_some(":quit")
    });
    assert!(
        said.contains("To check before the stop: on s1 (also check s2, s3), the firewall must"),
        "{said}"
    );
}
