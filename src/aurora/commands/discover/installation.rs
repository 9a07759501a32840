//! Finds the service of a scheduler under any name, and reads what its manager knows: its files, its user and its log.

use super::{
    machine::unit_properties,
    start_files::{StartFile, follow},
};
use crate::{
    aurora_commands::survey::{DiscoveredService, SERVICE_FILE_PATTERNS, files_of_unit},
    discover::{connect::command_stdout, is_made_of, machine_facts::MachineFacts},
};
use aurora::flags_file::with_override;
use aurora_kinds::{ServiceOnHost, read_override, supervisor_programs};
use hosts::Host;
use runbook::inventory::ServiceManager;

/// How a service starts its program.
#[derive(Default)]
pub(super) struct Installation {
    pub files: Vec<StartFile>,
    pub user: Option<String>,
    /// The file for its standard error, to which Aurora logs.
    pub log_file: Option<String>,
    /// False if that file is known not to exist. A start script may send the output elsewhere.
    pub has_log_file: bool,
}

impl Installation {
    pub async fn read(host: &dyn Host, service: Option<&ServiceOnHost>) -> Self {
        let mut installation = Self::of_service(host, service).await;
        if let Some(file) = &installation.log_file {
            installation.has_log_file = !matches!(host.stat(file).await, Ok(None));
        }
        installation
    }

    async fn of_service(host: &dyn Host, service: Option<&ServiceOnHost>) -> Self {
        let Some(&ServiceOnHost {
            manager,
            ref unit,
            ref program,
        }) = service
        else {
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
            ServiceManager::Supervisor => return Self::of_supervisor(host, program, unit).await,
        };
        let mut files = follow(host, &paths, "").await;
        if manager == ServiceManager::Upstart {
            files = with_its_override(host, files).await;
        }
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
            ..Self::default()
        }
    }

    async fn of_supervisor(host: &dyn Host, program: &[String], unit: &str) -> Self {
        let mut programs = supervisor_programs(host, program).await;
        let entry = programs
            .remove(unit.rsplit(':').next().unwrap_or_default())
            .unwrap_or_default();
        Self {
            files: follow(host, &[], &entry.command).await,
            user: entry.user,
            log_file: entry
                .log_file
                .map(|path| path.replace("%(program_name)s", unit))
                .filter(|path| path.starts_with('/') && !path.contains('%')),
            ..Self::default()
        }
    }
}

/// Follows the job as Upstart runs it. The first file is its `.conf`.
async fn with_its_override(host: &dyn Host, files: Vec<StartFile>) -> Vec<StartFile> {
    let Some(job) = files.first() else {
        return files;
    };
    let changes = read_override(host, &job.path).await.unwrap_or_default();
    if changes.is_empty() {
        return files;
    }
    let job = StartFile {
        bytes: with_override(&String::from_utf8_lossy(&job.bytes), &changes).into_bytes(),
        ..job.clone()
    };
    let followed = follow(host, &[], &job.code()).await;
    [vec![job], followed].concat()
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
        if facts.may_run(manager) {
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
        supervisor_programs(host, &[])
            .await
            .into_keys()
            .map(|name| (ServiceManager::Supervisor, name)),
    );
    let mut found: Vec<(ServiceManager, String)> = Vec::new();
    for (manager, name) in names {
        // Packages have files for several managers under one name.
        if is_made_of(&name, "._-")
            && !name.starts_with('-')
            && found.iter().all(|(_, other)| *other != name)
        {
            let service = ServiceOnHost {
                manager,
                unit: name.clone(),
                program: Vec::new(),
            };
            let files = Installation::read(host, Some(&service)).await.files;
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
