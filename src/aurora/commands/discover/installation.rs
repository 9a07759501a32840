//! Finds the service of a scheduler under any name, and reads what its manager knows: its files, its user and its log.

use super::{
    machine::unit_properties,
    start_files::{StartFile, follow},
};
use crate::{
    aurora_commands::survey::{DiscoveredService, SERVICE_FILE_PATTERNS, files_of_unit},
    discover::{connect::command_stdout, is_made_of, machine_facts::MachineFacts},
};
use hosts::Host;
use runbook::inventory::ServiceManager;

const SUPERVISOR_FILES: &str = "/etc/supervisord.conf /etc/supervisor/supervisord.conf /etc/supervisord.d/*.ini /etc/supervisord.d/*.conf /etc/supervisor/conf.d/*.conf";

/// How a service starts its program.
#[derive(Default)]
pub(super) struct Installation {
    pub files: Vec<StartFile>,
    pub user: Option<String>,
    /// The file for its standard error, to which Aurora logs.
    pub log_file: Option<String>,
}

impl Installation {
    pub async fn read(host: &dyn Host, service: Option<(ServiceManager, &str)>) -> Self {
        let Some((manager, unit)) = service else {
            return Self::default();
        };
        let paths = match manager {
            ServiceManager::Systemd => {
                let properties = ["FragmentPath", "DropInPaths", "EnvironmentFiles"];
                files_of_unit(&unit_properties(host, unit, properties).await)
            }
            ServiceManager::Upstart => vec![format!("/etc/init/{unit}.conf")],
            ServiceManager::Runit if unit.starts_with('/') => vec![format!("{unit}/run")],
            ServiceManager::Runit => vec![format!("/etc/service/{unit}/run")],
            ServiceManager::Sysv => vec![format!("/etc/init.d/{unit}")],
            ServiceManager::Supervisor => return Self::of_supervisor(host, unit).await,
        };
        let mut files = follow(host, &paths, "").await;
        let own = files
            .iter()
            .filter(|file| !file.is_followed)
            .map(StartFile::code)
            .collect::<Vec<_>>()
            .join("\n");
        if manager == ServiceManager::Systemd && own.matches("ExecStart=").count() > 1 {
            // A drop-in replaces the command, so the first one leads to files that are not in use.
            files.retain(|file| !file.is_followed);
            let start = own.rsplit("ExecStart=").next().unwrap_or_default();
            files.extend(follow(host, &[], start).await);
        }
        Self {
            files,
            user: setting(&own, "User").or_else(|| setting(&own, "setuid")),
            log_file: (manager == ServiceManager::Upstart)
                .then(|| format!("/var/log/upstart/{unit}.log")),
        }
    }

    async fn of_supervisor(host: &dyn Host, unit: &str) -> Self {
        let programs = supervisor_programs(host).await;
        let Some((_, entry)) = programs
            .iter()
            .find(|(name, _)| unit.rsplit(':').next() == Some(name))
        else {
            return Self::default();
        };
        let is_merged = setting(entry, "redirect_stderr")
            .is_some_and(|value| value.eq_ignore_ascii_case("true"));
        let log_file = setting(
            entry,
            if is_merged {
                "stdout_logfile"
            } else {
                "stderr_logfile"
            },
        );
        Self {
            files: follow(host, &[], &setting(entry, "command").unwrap_or_default()).await,
            user: setting(entry, "user"),
            log_file: log_file
                .map(|path| path.replace("%(program_name)s", unit))
                .filter(|path| path.starts_with('/') && !path.contains('%')),
        }
    }
}

/// Returns the last value of `key=value` or `key value`.
fn setting(text: &str, key: &str) -> Option<String> {
    let value = text.lines().rev().find_map(|line| {
        line.trim_start()
            .strip_prefix(key)?
            .strip_prefix([' ', '='])
    })?;
    Some(
        value
            .split(" ;")
            .next()?
            .trim_start_matches([' ', '='])
            .trim_end()
            .to_owned(),
    )
    .filter(|value| !value.is_empty())
}

async fn shell_output(host: &dyn Host, command: &str) -> String {
    command_stdout(host, &["sh", "-c", &format!("{command}; exit 0")])
        .await
        .unwrap_or_default()
}

/// Returns the name and the settings of each program of supervisord.
async fn supervisor_programs(host: &dyn Host) -> Vec<(String, String)> {
    let text = shell_output(host, &format!("echo; grep -hs '' {SUPERVISOR_FILES}")).await;
    let sections = text
        .split("\n[")
        .filter_map(|section| section.strip_prefix("program:")?.split_once(']'));
    sections
        .map(|(name, entry)| (name.to_owned(), entry.to_owned()))
        .collect()
}

/// Finds the one service that mentions Aurora, and whose files start a scheduler.
pub(super) async fn find_service(
    host: &dyn Host,
    facts: &MachineFacts,
    notes: &mut Vec<String>,
) -> Option<DiscoveredService> {
    let mut names = Vec::new();
    for (manager, pattern) in SERVICE_FILE_PATTERNS {
        let pattern = pattern.to_owned()
            + if manager == ServiceManager::Runit {
                "/run"
            } else {
                ""
            };
        if manager != ServiceManager::Systemd || facts.may_run_systemd() {
            let (before, after) = pattern.split_once('*')?;
            let paths = shell_output(host, &format!("grep -ils aurora {pattern}")).await;
            names.extend(paths.lines().filter_map(|path| {
                Some((
                    manager,
                    path.strip_prefix(before)?.strip_suffix(after)?.to_owned(),
                ))
            }));
        }
    }
    names.extend(
        supervisor_programs(host)
            .await
            .into_iter()
            .map(|(name, _)| (ServiceManager::Supervisor, name)),
    );
    let mut found: Vec<(ServiceManager, String)> = Vec::new();
    for (manager, name) in names {
        // Packages have files for several managers under one name.
        if is_made_of(&name, "._-")
            && !name.starts_with('-')
            && found.iter().all(|(_, other)| *other != name)
        {
            let files = Installation::read(host, Some((manager, &name))).await.files;
            if files.iter().any(StartFile::starts_scheduler)
                && files.iter().any(StartFile::names_master)
            {
                found.push((manager, name));
            }
        }
    }
    match found.as_slice() {
        [] => None,
        [(manager, name)] => Some(DiscoveredService::of_file(
            *manager,
            name,
            "its files start a scheduler",
        )),
        _ => {
            let names: Vec<_> = found.iter().map(|(_, name)| name.as_str()).collect();
            notes.push(format!("several services start a scheduler on {}: {}. Name the flags file and the unit of this cluster", host.name(), names.join(", ")));
            None
        }
    }
}
