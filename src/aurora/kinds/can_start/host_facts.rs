//! What the next start finds on its host: the program, its variables, the addresses, and the files that were replaced.

use std::{collections::BTreeMap, net::Ipv4Addr};

use super::{Scheduler, surroundings::zookeeper_names};
use crate::flags::next_start::NextStart;
use actions::{prelude::*, program::sh};
use aurora::flags_file::evaluated_flags::StartCommand;
use hosts::{DiscardOutput, ProgramEnd, Run, parent_dir};
use runbook::{inventory::ServiceManager, kind::file_name};

/// These run the scheduler somewhere else than on the host itself.
const CONTAINERS: [&str; 8] = [
    "docker",
    "podman",
    "rkt",
    "ctr",
    "nerdctl",
    "nsenter",
    "chroot",
    "systemd-nspawn",
];

/// The program that starts the scheduler on the host itself, and is no site's own script.
pub(super) enum Program {
    /// The path of Aurora's launcher.
    Launcher(String),
    /// Java with its options and the scheduler's class.
    Java(Vec<String>),
}

#[derive(Default)]
pub(super) struct HostFacts {
    pub program: Option<Program>,
    pub environment: BTreeMap<String, String>,
    /// False if the service may set the replica's address in a place that was not read.
    pub knows_address: bool,
    /// The same on hosts that share a network.
    pub machine: Option<String>,
    /// Empty if they are unknown, or if the host may listen on any address.
    pub addresses: Vec<Ipv4Addr>,
    /// The host's name, and its first address.
    pub own_name: Option<(String, Ipv4Addr)>,
    /// The names of ZooKeeper that have no address.
    pub unresolved: Vec<String>,
    /// The files of Java, Aurora and Mesos that are no longer those of the running process.
    pub replaced: Vec<String>,
    /// True if the running scheduler has its own files or its own network.
    pub is_contained: bool,
}

impl HostFacts {
    pub async fn read(scheduler: &Scheduler<'_>, next: &NextStart) -> Option<Self> {
        let context = scheduler.context;
        let words = next
            .command
            .as_ref()
            .map_or(&[][..], |command| &command.program);
        let process = scheduler.process();
        let pid = process.map_or_default(|process| process.pid.to_string());
        let managed = context
            .env
            .service(&scheduler.check.service)
            .ok()?
            .managed
            .as_ref();
        let runit = managed.filter(|managed| managed.manager == ServiceManager::Runit);
        let down_file = runit.and_then(|runit| context.render(&runit.start_block_file()?).ok());
        let mut argv = sh(
            include_str!("host_facts.sh"),
            &[
                "sh",
                &pid,
                words.last().map_or("", String::as_str),
                down_file.as_deref().map_or("", parent_dir),
            ],
        );
        argv.extend(zookeeper_names(&next.flags));
        let run = Run::new(argv, context.time_left());
        let ran = context.exec(&run, &DiscardOutput).await.ok()?;
        if ran.end != ProgramEnd::Exited(0) {
            return None;
        }
        let lines = clean::exact_lines(&ran.stdout);
        let all = |name: &'static str| {
            lines
                .iter()
                .filter_map(move |line| line.strip_prefix(name)?.strip_prefix(' '))
        };
        let has = |name| all(name).next().is_some();

        // The process still has the variables of an older file.
        let is_current = has("process") && !scheduler.is_older_than(next);
        let mut environment: BTreeMap<_, _> =
            assignments(all("variable").filter(|_| is_current)).collect();
        environment.extend(next.variables_of_service(context).await);
        environment.extend(
            next.command
                .iter()
                .flat_map(|command| command.environment.clone()),
        );
        environment.extend(assignments(
            words
                .iter()
                .map(String::as_str)
                .filter(|word| !word.starts_with('-')),
        ));
        let own_name = all("own-name").find_map(|text| {
            let (address, name) = text.split_once(' ')?;
            Some((name.to_owned(), address.parse().ok()?))
        });
        Some(Self {
            program: next
                .command
                .as_ref()
                .filter(|_| !has("contained"))
                .and_then(|command| program_of(command, all("launcher").next())),
            environment,
            knows_address: is_current || managed.is_some() && !has("service-sets-address"),
            machine: all("machine").next().map(str::to_owned),
            addresses: all("address")
                .filter_map(|address| address.parse().ok())
                .collect(),
            own_name,
            unresolved: all("unresolved").map(str::to_owned).collect(),
            replaced: all("replaced").map(str::to_owned).collect(),
            is_contained: has("contained"),
        })
    }

    pub fn variable(&self, name: &str) -> Option<&str> {
        self.environment
            .get(name)
            .map(String::as_str)
            .filter(|value| !value.is_empty())
    }

    /// The options that Java gets, in their order.
    pub fn java_options(&self) -> Vec<String> {
        let values = aurora::flag_check::JAVA_OPTIONS
            .iter()
            .filter_map(|name| self.variable(name));
        let mut options: Vec<_> = values.flat_map(aurora::flag_check::java_options).collect();
        if let Some(Program::Java(words)) = &self.program {
            options.extend(words.iter().filter(|word| word.starts_with('-')).cloned());
        }
        options
    }
}

fn assignments<'a>(words: impl Iterator<Item = &'a str>) -> impl Iterator<Item = (String, String)> {
    let pairs = words.filter_map(|word| word.split_once('='));
    pairs.map(|(name, value)| (name.to_owned(), value.to_owned()))
}

fn program_of(command: &StartCommand, launcher: Option<&str>) -> Option<Program> {
    let words = &command.program;
    if words
        .iter()
        .any(|word| CONTAINERS.contains(&file_name(word)))
    {
        return None;
    }
    if let Some(path) = launcher {
        return Some(Program::Launcher(path.to_owned()));
    }
    let java = words.iter().position(|word| file_name(word) == "java")?;
    let from_java = words.get(java..)?;
    let has_class = from_java.last()?.ends_with("SchedulerMain");
    // `start-stop-daemon` has its own options between Java and the options of Java.
    (has_class && !from_java.iter().any(|word| word == "--"))
        .then(|| Program::Java(from_java.to_vec()))
}
