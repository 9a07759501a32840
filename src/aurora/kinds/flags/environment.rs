//! Reads the variables that a service gives to its start script.

use std::{collections::BTreeMap, time::Duration};

use super::supervisor::supervisor_programs;
use actions::kinds::files::CONFIG_BYTES_MAX;
use aurora::flags_file::{environment_variables, with_override};
use hosts::{DiscardOutput, Host, HostError, ProgramEnd, Run, StopSignal};
use runbook::inventory::ServiceManager;

const COMMAND_MAX: Duration = Duration::from_secs(10);
/// A manager sets these without being told.
const OF_THE_MANAGER: [&str; 6] = [
    "HOME",
    "USER",
    "LOGNAME",
    "STATE_DIRECTORY",
    "RUNTIME_DIRECTORY",
    "CONFIGURATION_DIRECTORY",
];

/// A service on one host.
#[derive(Clone)]
pub struct ServiceOnHost {
    pub manager: ServiceManager,
    pub unit: String,
    /// The manager's program with its first arguments. Empty for the usual one.
    pub program: Vec<String>,
}

#[derive(Default)]
pub struct ServiceEnvironment {
    /// `None` stands for a value that cannot be read.
    pub variables: BTreeMap<String, Option<String>>,
    /// The scripts that get no other variables.
    complete_for: Vec<String>,
}

impl ServiceEnvironment {
    /// `flags_file` is left out, because its new text may be about to replace it.
    pub async fn read(host: &dyn Host, service: Option<&ServiceOnHost>, flags_file: &str) -> Self {
        let mut found = Self::default();
        let Some(ServiceOnHost {
            manager,
            unit,
            program,
        }) = service
        else {
            return found;
        };
        found
            .variables
            .extend(OF_THE_MANAGER.map(|name| (name.to_owned(), None)));
        match manager {
            ServiceManager::Systemd => found.add_unit(host, program, unit, flags_file).await,
            ServiceManager::Upstart => {
                let job = format!("/etc/init/{unit}.conf");
                let bytes = host
                    .read_file(&job, CONFIG_BYTES_MAX)
                    .await
                    .unwrap_or_default();
                let changes = read_override(host, &job).await;
                let text = with_override(
                    &String::from_utf8_lossy(&bytes),
                    changes.as_deref().unwrap_or_default(),
                );
                for line in text.lines() {
                    found.add_words(line.strip_prefix("env ").unwrap_or_default());
                }
                found.complete_for.extend(changes.is_ok().then_some(job));
            }
            ServiceManager::Supervisor => {
                let programs = supervisor_programs(host, program).await;
                let settings = programs.get(unit.rsplit(':').next().unwrap_or_default());
                if let Some(settings) = settings {
                    found.add_words(&without_commas(&settings.environment));
                }
                found
                    .variables
                    .retain(|_, value| !value.as_ref().is_some_and(|value| value.contains('%')));
            }
            ServiceManager::Sysv => found.complete_for.push(format!("/etc/init.d/{unit}")),
            ServiceManager::Runit => {}
        }
        found
    }

    pub fn value(&self, name: &str) -> Option<&String> {
        self.variables.get(name)?.as_ref()
    }

    /// True if this script certainly starts without the variable.
    pub fn lacks(&self, name: &str, script: &str) -> bool {
        !self.variables.contains_key(name) && self.complete_for.iter().any(|path| path == script)
    }

    async fn add_unit(
        &mut self,
        host: &dyn Host,
        program: &[String],
        unit: &str,
        flags_file: &str,
    ) {
        let mut program: Vec<&str> = program.iter().map(String::as_str).collect();
        if program.is_empty() {
            program.push("systemctl");
        }
        let shared = stdout_of(host, &[&program[..], &["show-environment"]].concat())
            .await
            .unwrap_or_default();
        self.variables.extend(environment_variables(&shared));
        let show = [
            "show",
            "-p",
            "Environment",
            "-p",
            "EnvironmentFiles",
            "-p",
            "ExecStart",
            "--",
            unit,
        ];
        let shown = stdout_of(host, &[&program[..], &show].concat())
            .await
            .unwrap_or_default();
        let property = |name: &str| shown.lines().find_map(|line| line.strip_prefix(name));
        if let Some(words) = property("Environment=") {
            self.add_words(words);
            self.complete_for
                .extend(property("ExecStart=").and_then(script_of));
        }
        // Old releases print the singular. A file overrides everything before it.
        let lists = shown
            .lines()
            .filter(|line| line.starts_with("EnvironmentFile"));
        let paths: Vec<&str> = lists
            .flat_map(|line| line.split([' ', '=']))
            .map(|word| word.trim_start_matches('-'))
            .collect();
        for path in paths {
            if !path.starts_with('/') || path == flags_file {
                continue;
            }
            match host.read_file(path, CONFIG_BYTES_MAX).await {
                Ok(bytes) => self
                    .variables
                    .extend(environment_variables(&String::from_utf8_lossy(&bytes))),
                Err(HostError::NotFound(_)) if !path.contains(['*', '?']) => {}
                Err(_) => *self = Self::default(),
            }
        }
    }

    /// Adds words of the form `NAME=value`. Old releases of systemd print a value with blanks without its quotes.
    fn add_words(&mut self, line: &str) {
        let words =
            shlex::split(line).unwrap_or_else(|| line.split(' ').map(str::to_owned).collect());
        let mut last = String::new();
        for word in words {
            match word.split_once('=') {
                Some((name, value)) if !name.starts_with('-') => {
                    name.clone_into(&mut last);
                    self.variables
                        .insert(name.to_owned(), Some(value.to_owned()));
                }
                _ => {
                    if let Some(Some(value)) = self.variables.get_mut(&last) {
                        value.extend([" ", &word]);
                    }
                }
            }
        }
    }
}

/// Reads the `.override` beside a job of Upstart. Empty if there is none.
pub async fn read_override(host: &dyn Host, job: &str) -> Result<String, String> {
    let Some(name) = job.strip_suffix(".conf") else {
        return Ok(String::new());
    };
    match host
        .read_file(&format!("{name}.override"), CONFIG_BYTES_MAX)
        .await
    {
        Ok(bytes) => Ok(String::from_utf8_lossy(&bytes).into_owned()),
        Err(HostError::NotFound(_)) => Ok(String::new()),
        Err(error) => Err(error.to_string()),
    }
}

/// Returns the script of a unit's command. Any program before it, other than a shell, could set more variables.
fn script_of(exec_start: &str) -> Option<String> {
    let mut words = exec_start.split_once("argv[]=")?.1.split(' ');
    words
        .find(|word| !word.ends_with("/sh") && !word.ends_with("/bash"))
        .map(str::to_owned)
}

/// Replaces the commas between the variables of supervisord with blanks.
fn without_commas(list: &str) -> String {
    let mut quote = None;
    let chars = list.chars().map(|char| {
        match (char, quote) {
            (',', None) => return ' ',
            ('"' | '\'', None) => quote = Some(char),
            _ if quote == Some(char) => quote = None,
            _ => {}
        }
        char
    });
    chars.collect()
}

pub(super) async fn stdout_of(host: &dyn Host, argv: &[&str]) -> Option<String> {
    let run = Run {
        stdout_limit: 1 << 20,
        ..Run::new(argv.iter().map(ToString::to_string).collect(), COMMAND_MAX)
    };
    let ran = host
        .exec(&run, &DiscardOutput, &StopSignal::never())
        .await
        .ok()?;
    (ran.end == ProgramEnd::Exited(0)).then(|| String::from_utf8_lossy(&ran.stdout).into_owned())
}
