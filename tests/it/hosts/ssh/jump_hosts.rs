//! Hosts behind a jump host that needs a password: the user types it once, and no login is refused without need.

use std::{fs, thread, time::Duration};

use rustix::process::Signal;

use super::rig::{Rig, stub};
use crate::{screen::Terminal, ui::terminal::WorkDir};
use hosts::{Hosts, LoginMode};
use runbook::inventory::load_inventory;

const OPENED: &str = "Look for what never comes";

/// Writes this line for each host but the first into the client's configuration.
fn through(rig: &Rig, line: &str) {
    let config = fs::read_to_string(&rig.config).unwrap();
    let (first, others) = config.split_once("Host b\n").unwrap();
    let others = format!("Host b\n{others}");
    let others: String = others
        .lines()
        .map(|text| {
            if text.starts_with("Host ") {
                format!("{text}\n  {line}\n")
            } else {
                format!("{text}\n")
            }
        })
        .collect();
    fs::write(&rig.config, format!("{first}{others}")).unwrap();
}

/// Starts a session with all hosts but the first.
fn start(rig: &Rig) -> (WorkDir, Terminal) {
    let place = WorkDir::new();
    let inventory = rig
        .inventory_yaml("")
        .replace("name: west", "name: attic")
        .replace("  schedulers:", "  hosts:");
    let behind: String = inventory
        .lines()
        .filter(|line| !line.contains("name: a,"))
        .map(|line| format!("{line}\n"))
        .collect();
    fs::write(place.path("attic.yaml"), behind).unwrap();
    let terminal = place.open(&["start", "./trouble.yaml", "--cluster", "attic.yaml"], &[]);
    (place, terminal)
}

fn end(mut terminal: Terminal) {
    terminal.signal(Signal::TERM);
    terminal.code();
}

/// Types an answer once ssh has asked this many times.
fn answer(terminal: &mut Terminal, question: &str, times: usize, typed: &str) {
    terminal.until(question, |text| text.matches(question).count() >= times);
    terminal.press(&format!("{typed}\r"));
}

/// Returns how often the host's log has each of these texts since it was this long.
fn logged<const N: usize>(rig: &Rig, host: &str, since: usize, texts: [&str; N]) -> [usize; N] {
    let log = rig.host(host).log();
    texts.map(|text| log[since..].matches(text).count())
}

#[test]
#[ignore = "long"]
fn a_jump_host_asks_once_for_all_hosts_behind_it() {
    for way in [
        "ProxyJump a",
        "ProxyCommand ssh -F CONFIG -q -W %h:%p a",
        "ProxyCommand ssh -F CONFIG a nc %h %p",
    ] {
        let Some(mut rig) = Rig::start(5, "") else {
            return;
        };
        if !rig.hosts[0].takes_only_the_password("sesame", false) {
            return;
        }
        rig.hosts[0].configure(&[("MaxStartups 100", "MaxStartups 2:100:3\nMaxSessions 1")]);
        through(
            &rig,
            &way.replace("CONFIG", &rig.config.display().to_string()),
        );
        let since = rig.host("a").log().len();
        let (_place, mut terminal) = start(&rig);
        terminal.wait("'s password:");
        let said = terminal.text().replace('\n', " ");
        for part in [
            "LOG IN to the jump host a as root",
            "once, for all hosts behind it: b, c and 2 more",
        ] {
            assert!(said.contains(part), "{part} is not in {said}");
        }
        answer(&mut terminal, "'s password:", 1, "wrong");
        answer(&mut terminal, "'s password:", 2, "sesame");
        terminal.wait(OPENED);
        let heard = terminal.raw_output();
        assert_eq!(heard.matches("'s password:").count(), 2, "{heard}");
        assert!(
            !heard.contains("NOT reached") && !heard.contains("sesame"),
            "{heard}"
        );
        let log = logged(
            &rig,
            "a",
            since,
            [
                "Failed publickey",
                "Failed password",
                "Accepted password",
                "MaxStartups",
            ],
        );
        assert_eq!(
            log,
            [2, 1, 1, 0],
            "one login without a password, one with it: {}",
            rig.host("a").log()
        );
        end(terminal);
    }
}

#[test]
fn a_host_behind_a_jump_host_asks_for_its_own_password() {
    let Some(mut rig) = Rig::start(3, "") else {
        return;
    };
    if !rig.hosts[0].takes_only_the_password("sesame", true)
        || !rig.hosts[1].takes_only_the_password("open", false)
    {
        return;
    }
    through(&rig, "ProxyJump a");
    let (_place, mut terminal) = start(&rig);
    answer(&mut terminal, "Password:", 1, "sesame");
    terminal.wait("LOG IN to b as root");
    answer(&mut terminal, "'s password:", 1, "open");
    terminal.wait(OPENED);
    assert!(
        !terminal.raw_output().contains("NOT reached"),
        "{}",
        terminal.raw_output()
    );
    end(terminal);
}

#[test]
#[ignore = "long"]
fn a_refused_password_is_not_sent_again_for_other_hosts() {
    let Some(mut rig) = Rig::start(4, "") else {
        return;
    };
    if !rig.hosts[0].takes_only_the_password("sesame", false) {
        return;
    }
    through(&rig, "ProxyJump a");
    let since = rig.host("a").log().len();
    let (_place, mut terminal) = start(&rig);
    for times in 1..=3 {
        answer(&mut terminal, "'s password:", times, "wrong");
    }
    terminal.wait(OPENED);
    let heard = terminal.raw_output();
    assert_eq!(heard.matches("NOT reached").count(), 3, "{heard}");
    // Checks of the session want to connect again every few seconds.
    thread::sleep(Duration::from_secs(7));
    assert_eq!(
        logged(&rig, "a", since, ["Failed publickey", "Failed password"]),
        [2, 3],
        "{}",
        rig.host("a").log()
    );
    end(terminal);
}

#[tokio::test]
async fn a_server_gets_no_more_logins_at_once_than_it_accepts() {
    let Some(mut rig) = Rig::start(1, "") else {
        return;
    };
    rig.hosts[0].configure(&[("MaxStartups 100", "MaxStartups 2:100:3")]);
    let inventory = load_inventory("west.yaml", rig.wide_yaml(5).as_bytes()).unwrap();
    let hosts = Hosts::new(&inventory, Some(stub()));
    let reached = hosts.connect(LoginMode::Batch, &|_| ()).await;
    assert!(
        reached.len() == 5 && reached.iter().all(|reached| reached.identity.is_ok()),
        "{reached:?}"
    );
    assert!(
        !rig.host("a").log().contains("MaxStartups"),
        "{}",
        rig.host("a").log()
    );
    hosts.close().await;
}

/// Without a terminal nobody can type the password, so the error has to name the jump host.
#[tokio::test]
async fn without_a_user_the_jump_host_gets_one_login_and_is_named() {
    let Some(mut rig) = Rig::start(4, "") else {
        return;
    };
    if !rig.hosts[0].takes_only_the_password("sesame", false) {
        return;
    }
    through(&rig, "ProxyJump a");
    let since = rig.host("a").log().len();
    let hosts = rig.reached();
    for reached in &hosts.connect(LoginMode::Batch, &|_| ()).await[1..] {
        let why = reached.identity.clone().unwrap_err();
        assert!(
            why.contains("the jump host a: none of your keys can log in to a"),
            "{why}"
        );
    }
    // The jump host is in the inventory too, which needs no other login.
    assert_eq!(
        logged(&rig, "a", since, ["Failed publickey", "Failed password"]),
        [1, 0],
        "{}",
        rig.host("a").log()
    );
    hosts.close().await;
}

#[tokio::test]
async fn a_host_that_is_down_behind_a_jump_host_is_named() {
    let Some(mut rig) = Rig::start(3, "") else {
        return;
    };
    through(&rig, "ProxyJump a");
    rig.hosts[1].stop();
    let hosts = rig.reached();
    let reached = hosts.connect(LoginMode::Batch, &|_| ()).await;
    let why = reached[1].identity.clone().unwrap_err();
    assert!(why.contains("the jump host a cannot connect to b"), "{why}");
    assert!(
        reached[0].identity.is_ok() && reached[2].identity.is_ok(),
        "{reached:?}"
    );
    hosts.close().await;
}

/// `discover` has no inventory yet, and connects several times.
#[test]
#[ignore = "long"]
fn discover_asks_once_for_all_hosts_behind_a_jump_host() {
    for (way, what) in [
        ("ProxyCommand ssh -F CONFIG -W %h:%p a", "--scheduler"),
        ("ProxyCommand ssh -F CONFIG a nc %h %p", "--etcd"),
    ] {
        let Some(mut rig) = Rig::start(3, "") else {
            return;
        };
        if !rig.hosts[0].takes_only_the_password("sesame", false) {
            return;
        }
        let config = rig.config.display().to_string();
        through(&rig, &way.replace("CONFIG", &config));
        let place = WorkDir::new();
        let args = [
            "discover",
            "nowhere",
            what,
            "b",
            what,
            "c",
            "--ssh-config",
            &config,
            "--out",
            "x.yaml",
        ];
        let mut terminal = place.open(&args, &[("XDG_CONFIG_HOME", "/nonexistent")]);
        answer(&mut terminal, "'s password:", 1, "sesame");
        terminal.wait("c (c): reached ");
        if what == "--scheduler" {
            terminal.wait("[Enter] skips a value");
            terminal.press("\u{4}");
        }
        terminal.code();
        let heard = terminal.raw_output();
        assert_eq!(heard.matches("'s password:").count(), 1, "{heard}");
        assert!(
            heard.contains("once, for all hosts behind it: b, c") && !heard.contains("NOT reached"),
            "{heard}"
        );
    }
}
