//! Generates the runbooks, inventories, clusters and sessions that are measured.

use std::{fs, path::PathBuf, process::Command};

use fastrand::Rng;
use tempfile::TempDir;

use super::{Build, Interface, usage};
use crate::pty::Result;
use practice::{Cluster, Options};

const STEPS_OF_A_PHASE: usize = 10;
/// One of so many stored sessions is unfinished.
const UNFINISHED_EVERY: usize = 10;

/// A directory with everything that one feature needs.
pub struct Site<'a> {
    pub build: &'a Build,
    dir: TempDir,
    random: Rng,
    system: System,
}

enum System {
    Team,
    Aurora(Box<Cluster>),
    /// Its practice starts the cluster, and stops it.
    Etcd,
    RunningEtcd,
}

impl Drop for Site<'_> {
    fn drop(&mut self) {
        match &self.system {
            System::Aurora(cluster) => drop(cluster.down()),
            System::RunningEtcd => drop(self.practice_etcd("down")),
            System::Team | System::Etcd => {}
        }
    }
}

impl<'a> Site<'a> {
    pub fn new(build: &'a Build, seed: u64) -> Result<Self> {
        Ok(Self {
            build,
            dir: TempDir::new()?,
            random: Rng::with_seed(seed),
            system: System::Team,
        })
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// Keeps a program away from the user's own sessions and settings.
    pub fn enter(&self, command: &mut Command) {
        command.current_dir(&self.dir);
        command
            .env("XDG_STATE_HOME", self.path("state"))
            .env("XDG_CONFIG_HOME", self.path("config"));
        command.envs([
            ("TERM", "xterm-256color"),
            ("LANG", "C.UTF-8"),
            ("FIRSTLIGHT_THEME", "dark"),
        ]);
    }

    pub fn arguments(&self, interface: Interface) -> String {
        let (runbook, inventory) = match self.system {
            System::Team => ("runbook.yaml", "inventory.yaml"),
            System::Aurora(_) => ("aurora-restore-from-backup", "cluster/inventory.yaml"),
            System::Etcd | System::RunningEtcd => ("etcd-restore", "cluster/practice.yaml"),
        };
        let target = format!("{runbook} --cluster {inventory}");
        match (interface, &self.system) {
            (Interface::Run, System::Etcd) => "practice etcd --headless".to_owned(),
            (Interface::LineMode, System::Etcd) => "practice etcd --plain".to_owned(),
            (Interface::Wizard, System::Etcd) => "practice etcd".to_owned(),
            (Interface::DryRun, System::RunningEtcd) => format!("start {target} --dry-run"),
            (Interface::Lint, _) => format!("lint {runbook}"),
            (Interface::Plan, _) => format!("plan {target}"),
            (Interface::Doctor, _) => format!("doctor {inventory}"),
            (Interface::DryRun, _) => format!("run {target} --answers answers.yaml --dry-run"),
            (Interface::Run, _) => format!("run {target} --answers answers.yaml"),
            (Interface::Report, _) => "report last".to_owned(),
            (Interface::Sessions, _) => "sessions".to_owned(),
            (Interface::LineMode, _) => format!("start {target} --plain"),
            (Interface::Wizard, _) => format!("start {target}"),
        }
    }

    fn practice_etcd(&self, verb: &str) -> Result<()> {
        let mut command = Command::new(&self.build.path);
        self.enter(&mut command);
        command.args(["practice", "etcd", verb, "--dir"]);
        let ran = command.arg(self.path("cluster")).output()?;
        if ran.status.success() {
            Ok(())
        } else {
            Err(String::from_utf8_lossy(&ran.stderr).into())
        }
    }

    fn words(&mut self, most: usize) -> String {
        let count = self.random.usize(1..=most);
        let words = (0..count).map(|_| {
            let letters = self.random.usize(3..10);
            (0..letters)
                .map(|_| self.random.lowercase())
                .collect::<String>()
        });
        words.collect::<Vec<_>>().join(" ")
    }

    /// A step with a command and a gate, which the first question confirms.
    fn change(&mut self, number: usize, on: &str) -> String {
        format!(
            "{{ id: s{number}, title: Change {}, {on} danger: changes, confirm: key, with: begin, idempotent: true, \
             undo: {{ unneeded: it does nothing }}, do: [command: {{ argv: ['true', '{{{{ host.url }}}}', '{}'] }}], \
             gates: [command: {{ argv: ['true'], reads: true }}] }}",
            self.words(5),
            self.words(3)
        )
    }

    /// Writes a team's runbook, an inventory of local hosts, and the answers.
    fn write_procedure(&mut self, steps: &[String], hosts: usize) -> Result<()> {
        let mut lines = vec!["format: 1\nid: bench\ntitle: Benchmark\nphases:".to_owned()];
        for (number, steps) in steps.chunks(STEPS_OF_A_PHASE).enumerate() {
            lines.push(format!("- title: Part {number}\n  steps:"));
            lines.extend(steps.iter().map(|step| format!("  - {step}")));
        }
        fs::write(self.path("runbook.yaml"), lines.join("\n"))?;

        let head = "format: 1\ncluster: { name: bench }\ngroups:\n  web:\n    vars: { url: 'http://{{ host.name }}/' }\n    hosts:";
        let mut lines = vec![head.to_owned()];
        for number in 0..hosts {
            let name = format!("{}{number}", self.words(1));
            let locks = self.path("hosts").join(&name);
            fs::create_dir_all(&locks)?;
            lines.push(format!(
                "    - {{ name: {name}, reach: local, vars: {{ session_dir: {} }} }}",
                locks.display()
            ));
        }
        fs::write(self.path("inventory.yaml"), lines.join("\n"))?;

        let mut command = Command::new(&self.build.path);
        self.enter(&mut command);
        let args = self.arguments(Interface::Plan) + " --digest --mode recovery";
        let digest = String::from_utf8(command.args(args.split(' ')).output()?.stdout)?;
        let answers = format!(
            "format: 1\nrunbook: bench\nmode: recovery\nrun: {{ all: true }}\nplan: {digest}"
        );
        Ok(fs::write(self.path("answers.yaml"), answers)?)
    }

    fn write_roll(&mut self, steps: usize, hosts: usize) -> Result<()> {
        let steps: Vec<_> = (0..steps).map(|number| self.change(number, "")).collect();
        let group = format!(
            "{{ on: web, order: one_at_a_time, steps: [{}] }}",
            steps.join(", ")
        );
        self.write_procedure(&[group], hosts)
    }
}

pub fn steps_by_hand(site: &mut Site<'_>, count: usize) -> Result<()> {
    let step = |number| {
        let (title, text) = (site.words(6), site.words(40));
        format!(
            "{{ id: s{number}, title: Do {title}, instructions: 'Run `{title}`. {text}', may_skip: true }}"
        )
    };
    let steps: Vec<_> = (0..count).map(step).collect();
    site.write_procedure(&steps, 1)
}

pub fn changes(site: &mut Site<'_>, count: usize) -> Result<()> {
    let steps: Vec<_> = (0..count)
        .map(|number| site.change(number, "on: web,"))
        .collect();
    site.write_procedure(&steps, 3)
}

pub fn short_roll(site: &mut Site<'_>, hosts: usize) -> Result<()> {
    site.write_roll(3, hosts)
}

pub fn long_roll(site: &mut Site<'_>, hosts: usize) -> Result<()> {
    site.write_roll(10, hosts)
}

pub fn wide_step(site: &mut Site<'_>, hosts: usize) -> Result<()> {
    let step = site.change(0, "on: web,");
    site.write_procedure(&[step], hosts)
}

pub fn output(site: &mut Site<'_>, lines: usize) -> Result<()> {
    let text: String = (0..lines).map(|_| site.words(8) + "\n").collect();
    let file = site.path("lines");
    fs::write(&file, text)?;
    let step = format!(
        "{{ title: Print, do: [command: {{ argv: [cat, {}], reads: true }}] }}",
        file.display()
    );
    site.write_procedure(&[step], 1)
}

pub fn aurora(site: &mut Site<'_>, tasks: usize) -> Result<()> {
    let cluster = Cluster::create(&Options {
        dir: Some(site.path("cluster")),
        seed: site.random.u64(..),
        tasks: Some(tasks),
        speed: 300.0,
        zookeeper: false,
        ..Options::new(&site.build.path)
    })?;
    let started = cluster.start();
    site.system = System::Aurora(Box::new(cluster));
    started?;
    let answers = (site.build.answers).replace("kills_at_most: 3", "kills_at_most: any");
    Ok(fs::write(site.path("answers.yaml"), answers)?)
}

/// Its practice has one size.
pub fn etcd(site: &mut Site<'_>, _: usize) -> Result<()> {
    site.system = System::Etcd;
    Ok(())
}

pub fn running_etcd(site: &mut Site<'_>, _: usize) -> Result<()> {
    site.system = System::RunningEtcd;
    site.practice_etcd("up")
}

/// Copies of one recovery of Aurora. Some end halfway.
pub fn sessions(site: &mut Site<'_>, count: usize) -> Result<()> {
    aurora(site, 44)?;
    usage::of(site, Interface::Run)?;
    let root = site.path("state/firstlight/sessions");
    let first = fs::read_dir(&root)?.next().ok_or("no session")??.path();
    let journal = fs::read_to_string(first.join("journal.jsonl"))?;
    let lines: Vec<_> = journal.split_inclusive('\n').collect();
    for number in 1..count {
        let kept = match number % UNFINISHED_EVERY {
            1 => site.random.usize(1..lines.len()),
            _ => lines.len(),
        };
        let dir = root.join(format!("20260101-{number:06}-practice-copy"));
        fs::create_dir(&dir)?;
        fs::write(
            dir.join("journal.jsonl"),
            lines.iter().take(kept).copied().collect::<String>(),
        )?;
    }
    Ok(())
}
