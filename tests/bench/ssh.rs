//! The cost of a step over ssh, compared with a plain command over an open connection and with
//! Ansible.
//!
//! Three ssh servers listen on loopback addresses, and twenty steps each run `true` on every host.
//! Each method runs once with one step and once with twenty-one, in turns. Only the difference
//! counts, which excludes startup and shutdown. The plain command is `ssh` over an already open
//! master connection, to all hosts at the same time. Ansible is measured if `ansible-playbook` is
//! on the path (`pip install ansible-core`), with pipelining and persistent connections.
//!
//! All hosts are this machine, so their work adds up: with fewer cores than hosts, the figures are
//! worse than between real machines. A debug build is slower still.
//!
//! `FIRSTLIGHT_BENCH_HOSTS` sets the number of hosts. `FIRSTLIGHT_BENCH_AWAY` adds this many
//! milliseconds of latency in each direction.
//!
//! The arguments are other builds, which are measured in the same turns.
//!
//! Targets: at most 1.5 times the plain command, and at most a twentieth of Ansible's overhead over
//! the plain command.

use std::{
    fmt::Write as _,
    fs,
    path::Path,
    process::{Command, Stdio},
    time::{Duration, Instant},
};

use crate::rig::Rig;

const HOSTS: usize = 3;
const STEPS: usize = 20;
const RUNS: usize = 5;

pub fn run(peers: &[String]) {
    let hosts = std::env::var("FIRSTLIGHT_BENCH_HOSTS").map_or(HOSTS, |text| text.parse().unwrap());
    let Some(rig) = Rig::start(hosts, "") else {
        return;
    };
    if let Ok(away) = std::env::var("FIRSTLIGHT_BENCH_AWAY") {
        let away = Duration::from_secs_f64(away.parse::<f64>().unwrap() / 1000.0);
        let far =
            |host: &crate::rig::Host| crate::rig::delaying_proxy(&host.address, host.port, away);
        let ways = rig
            .hosts
            .iter()
            .map(|host| (host.name.clone(), host.address.clone(), far(host)));
        rig.write_config(&ways.collect::<Vec<_>>());
    }
    let dir = rig.dir.path();
    // Each host gets a copy of the record.
    let locks = format!(
        "    vars: {{ session_dir: '{}/{{{{ host.name }}}}.locks' }}\n    hosts:",
        dir.display()
    );
    let inventory = rig.inventory_yaml("").replace("    hosts:", &locks);
    fs::write(dir.join("west.yaml"), inventory).unwrap();
    for host in &rig.hosts {
        fs::create_dir(dir.join(format!("{}.locks", host.name))).unwrap();
    }
    for steps in [1, 1 + STEPS] {
        fs::write(dir.join(format!("steps-{steps}.yaml")), runbook(steps)).unwrap();
        fs::write(dir.join(format!("play-{steps}.yaml")), playbook(steps)).unwrap();
        let plan = program(
            crate::binary(),
            dir,
            steps,
            &["plan", "--digest", "--mode", "recovery"],
        );
        let answers = format!(
            "format: 1\nrunbook: steps\nmode: recovery\nplan: {plan}\nrun: {{ all: true }}\n"
        );
        fs::write(dir.join(format!("answers-{steps}.yaml")), answers).unwrap();
    }
    let ansible = Command::new("ansible-playbook")
        .arg("--version")
        .output()
        .is_ok();
    masters(&rig, true);
    let (mut ours, mut bare, mut theirs) = (Vec::new(), Vec::new(), Vec::new());
    let mut others = vec![Vec::new(); peers.len()];
    for run in 1..=RUNS {
        let bare_now = per_step(|steps| commands(&rig, steps));
        let ours_now = per_step(|steps| firstlight(crate::binary(), dir, steps));
        print!("run {run}: ssh {bare_now:.1?} a step, firstlight {ours_now:.1?}");
        for (peer, figures) in peers.iter().zip(&mut others) {
            figures.push(per_step(|steps| firstlight(peer, dir, steps)).as_secs_f64());
        }
        if ansible {
            let now = per_step(|steps| play(&rig, steps));
            print!(", ansible {now:.1?}");
            theirs.push(now.as_secs_f64());
        }
        println!();
        bare.push(bare_now.as_secs_f64());
        ours.push(ours_now.as_secs_f64());
    }
    masters(&rig, false);
    let (bare, ours) = (middle(bare), middle(ours));
    println!(
        "median of {RUNS}: {:.2} times the bare command (aim at most 1.5)",
        ours / bare
    );
    for (peer, figures) in peers.iter().zip(others) {
        println!(
            "{peer}: {:.2} times the bare command",
            middle(figures) / bare
        );
    }
    if ansible {
        let theirs = middle(theirs);
        println!(
            "on top of the bare command: {:.3} of Ansible's (aim at most 0.05)",
            (ours - bare) / (theirs - bare)
        );
        println!("the whole step: {:.3} of Ansible's", ours / theirs);
    } else {
        eprintln!(
            "NOT MEASURED BESIDE ANSIBLE: ansible-playbook is not on the path (pip install ansible-core)."
        );
    }
}

fn middle(mut figures: Vec<f64>) -> f64 {
    figures.sort_by(f64::total_cmp);
    figures[figures.len() / 2]
}

fn per_step(run: impl Fn(usize)) -> Duration {
    let took = |steps| {
        let begun = Instant::now();
        run(steps);
        begun.elapsed()
    };
    let one = took(1);
    took(1 + STEPS).saturating_sub(one) / u32::try_from(STEPS).unwrap()
}

fn runbook(steps: usize) -> String {
    let mut text = "format: 1\nid: steps\ntitle: Steps\nsummary: Nothing, many times.\n\
                    needs: { groups: { schedulers: { vars: [] } } }\nphases:\n  - id: all\n    title: All\n    steps:\n"
        .to_owned();
    for step in 0..steps {
        let _ = write!(
            text,
            "      - id: s{step}\n        title: Step {step}\n        why: w\n        expect: e\n        by_hand: \"true\"\n        \
             on: schedulers\n        danger: changes\n        confirm: key\n        undo: {{ none: it does nothing }}\n        \
             do:\n          - command: {{ argv: [\"true\"] }}\n"
        );
    }
    text
}

fn playbook(steps: usize) -> String {
    let tasks: String = (0..steps)
        .map(|_| "    - ansible.builtin.command: \"true\"\n")
        .collect();
    format!("- hosts: all\n  gather_facts: false\n  tasks:\n{tasks}")
}

/// Opens or closes the master connections for the plain command.
fn masters(rig: &Rig, open: bool) {
    for host in &rig.hosts {
        let how: &[&str] = if open {
            &["-M", "-N", "-f", "-oControlPersist=10m"]
        } else {
            &["-O", "exit"]
        };
        assert!(
            quiet(ssh(rig, &host.name).args(how).arg(&host.name)),
            "{how:?}"
        );
    }
}

fn ssh(rig: &Rig, host: &str) -> Command {
    let mut command = Command::new("ssh");
    command
        .arg("-F")
        .arg(&rig.config)
        .arg("-S")
        .arg(rig.dir.path().join(format!("{host}.sock")));
    command
}

fn quiet(command: &mut Command) -> bool {
    command
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .status()
        .unwrap()
        .success()
}

fn commands(rig: &Rig, steps: usize) {
    for _ in 0..steps {
        let all = rig.hosts.iter().map(|host| {
            ssh(rig, &host.name)
                .args(["-T", &host.name, "true"])
                .spawn()
                .unwrap()
        });
        for mut command in all.collect::<Vec<_>>() {
            assert!(command.wait().unwrap().success());
        }
    }
}

fn firstlight(build: &str, dir: &Path, steps: usize) {
    program(
        build,
        dir,
        steps,
        &["run", "--answers", &format!("answers-{steps}.yaml")],
    );
}

/// Runs firstlight on the runbook with this many steps, and returns its stdout.
fn program(build: &str, dir: &Path, steps: usize, args: &[&str]) -> String {
    let mut command = Command::new(build);
    command
        .args(args)
        .arg(format!("steps-{steps}.yaml"))
        .args(["--cluster", "west.yaml"]);
    let ran = command
        .current_dir(dir)
        .env("XDG_STATE_HOME", dir.join("state"))
        .output()
        .unwrap();
    assert!(
        ran.status.success(),
        "{}",
        String::from_utf8_lossy(&[ran.stdout, ran.stderr].concat())
    );
    String::from_utf8(ran.stdout).unwrap()
}

fn play(rig: &Rig, steps: usize) {
    let dir = rig.dir.path();
    let names: String = rig
        .hosts
        .iter()
        .map(|host| format!("{}\n", host.name))
        .collect();
    fs::write(dir.join("hosts"), names).unwrap();
    let ssh_args = format!(
        "-F {} -o ControlMaster=auto -o ControlPersist=60s",
        rig.config.display()
    );
    let ran = Command::new("ansible-playbook")
        .arg("-i")
        .arg(dir.join("hosts"))
        .arg(dir.join(format!("play-{steps}.yaml")))
        .env("ANSIBLE_PIPELINING", "1")
        .env("ANSIBLE_SSH_ARGS", ssh_args)
        .env("ANSIBLE_PYTHON_INTERPRETER", "/usr/bin/python3")
        .output()
        .unwrap();
    assert!(
        ran.status.success(),
        "{}",
        String::from_utf8_lossy(&[ran.stdout, ran.stderr].concat())
    );
}
