//! Questions of ssh to the user, before the wizard starts.

use std::{fs, process::Command};

use rustix::process::Signal;

use super::rig::{Rig, until};
use crate::ui::terminal::WorkDir;

/// Creates a directory with an inventory of the rig's only host.
fn place(rig: &Rig) -> WorkDir {
    let place = WorkDir::new();
    let inventory = rig
        .inventory_yaml("")
        .replace("name: west", "name: attic")
        .replace("  schedulers:", "  hosts:");
    fs::write(place.path("attic.yaml"), inventory).unwrap();
    place
}

#[test]
fn an_unknown_key_is_shown_and_asked_about_before_the_wizard_opens() {
    let Some(rig) = Rig::start(1, "") else { return };
    fs::write(&rig.known_hosts, "").unwrap();
    let place = place(&rig);
    let mut terminal = place.open(&["start", "./trouble.yaml", "--cluster", "attic.yaml"], &[]);
    terminal.wait("is unknown on this machine");
    let asked = terminal.wait("continue connecting");
    let key = rig.dir.path().join("a/key.pub");
    let print = Command::new("ssh-keygen")
        .arg("-lf")
        .arg(key)
        .output()
        .unwrap();
    let print = String::from_utf8(print.stdout)
        .unwrap()
        .split(' ')
        .nth(1)
        .unwrap()
        .to_owned();
    assert!(
        asked.replace('\n', "").contains(&print),
        "{print} is not in {asked}"
    );
    assert_eq!(fs::read_to_string(&rig.known_hosts).unwrap(), "");
    terminal.press("yes\r");
    terminal.wait("Look for what never comes");
    assert!(
        fs::read_to_string(&rig.known_hosts)
            .unwrap()
            .contains("ssh-ed25519")
    );
    // The connection is closed at the end of the session.
    terminal.signal(Signal::TERM);
    terminal.code();
    until("the connection is closed", || {
        rig.host("a").sessions().is_empty()
    });
}

#[test]
fn the_session_opens_despite_an_unreachable_host() {
    let Some(mut rig) = Rig::start(1, "") else {
        return;
    };
    rig.hosts[0].stop();
    let place = place(&rig);
    let mut terminal = place.open(&["start", "./trouble.yaml", "--cluster", "attic.yaml"], &[]);
    terminal.wait("Look for what never comes");
    assert!(
        terminal
            .raw_output()
            .contains("NOT reached: a cannot be reached")
    );
    terminal.signal(Signal::TERM);
    terminal.code();
}

/// Another machine gets the name or the address of a host before the session is resumed.
#[test]
fn resume_is_refused_if_a_host_is_another_machine_now() {
    let Some(mut rig) = Rig::start(1, "") else {
        return;
    };
    let place = place(&rig);
    let mut terminal = place.open(&["start", "./trouble.yaml", "--cluster", "attic.yaml"], &[]);
    terminal.wait("Look for what never comes");
    terminal.signal(Signal::TERM);
    terminal.code();
    let mut terminal = place.open(&["resume", "last"], &[]);
    terminal.wait("Look for what never comes");
    terminal.signal(Signal::TERM);
    terminal.code();
    if !rig.hosts[0].becomes_another() {
        return;
    }
    let mut terminal = place.open(&["resume", "last"], &[]);
    assert_eq!(terminal.code(), 3);
    let said = terminal.raw_output();
    assert!(
        said.contains("a is another machine now: other (machine-id "),
        "{said}"
    );
    until("the connection is closed", || {
        rig.host("a").sessions().is_empty()
    });
}

#[test]
fn passphrases_for_jump_host_and_host_precede_the_wizard() {
    let Some(rig) = Rig::start(2, "") else { return };
    let key = rig.dir.path().join("client");
    let locked = Command::new("ssh-keygen")
        .args(["-q", "-p", "-P", "", "-N", "sesame", "-f"])
        .arg(&key)
        .status();
    assert!(locked.unwrap().success());
    // The first host is the jump host of the last one.
    let config = fs::read_to_string(&rig.config)
        .unwrap()
        .replace("Host b\n", "Host b\n  ProxyJump a\n");
    fs::write(&rig.config, config).unwrap();
    let place = WorkDir::new();
    let inventory = rig
        .inventory_yaml("")
        .replace("name: west", "name: attic")
        .replace("  schedulers:", "  hosts:");
    let only_last: String = inventory
        .lines()
        .filter(|line| !line.contains("name: a,"))
        .map(|line| format!("{line}\n"))
        .collect();
    fs::write(place.path("attic.yaml"), only_last).unwrap();
    let mut terminal = place.open(&["start", "./trouble.yaml", "--cluster", "attic.yaml"], &[]);
    for (at, who) in ["the jump host", "the host itself"].into_iter().enumerate() {
        terminal.until(who, |text| {
            text.matches("Enter passphrase for key").count() > at
        });
        terminal.press("sesame\r");
    }
    let opened = terminal.wait("Look for what never comes");
    assert!(!opened.contains("sesame"));
    assert!(!rig.host("a").sessions().is_empty() && !rig.host("b").sessions().is_empty());
    terminal.signal(Signal::TERM);
    terminal.code();
    until("the connections are closed", || {
        rig.hosts.iter().all(|host| host.sessions().is_empty())
    });
}
