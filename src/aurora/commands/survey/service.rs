//! Finds a scheduler's service manager: from its parent processes if it runs, otherwise from files of the managers.

use super::main_class;
use crate::discover::{
    is_made_of,
    machine_facts::{MachineFacts, starts_other_programs},
    yaml::Origin,
};
use aurora_kinds::ServiceOnHost;
use runbook::{
    inventory::{ServiceManager, ServiceTemplates},
    text::Text,
};

/// Names under which the packages install the scheduler.
const SERVICE_NAMES: [&str; 2] = ["aurora-scheduler", "aurora"];
/// The file of a service in each manager, with `*` for its name. The first one that exists counts.
pub const SERVICE_FILE_PATTERNS: [(ServiceManager, &str); 6] = [
    (ServiceManager::Systemd, "/etc/systemd/system/*.service"),
    (ServiceManager::Systemd, "/usr/lib/systemd/system/*.service"),
    (ServiceManager::Systemd, "/lib/systemd/system/*.service"),
    (ServiceManager::Runit, "/etc/service/*"),
    (ServiceManager::Upstart, "/etc/init/*.conf"),
    (ServiceManager::Sysv, "/etc/init.d/*"),
];
/// A text that only this scheduler's command line contains, even if several run on a machine.
pub const LOG_DIR_PATTERN: &str = "-native_log_file_path={{ host.log_dir }}";

/// How a service is started and stopped.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ServiceControl {
    /// By a service manager that Firstlight knows.
    Managed {
        manager: ServiceManager,
        /// Its name for the service. Empty if it is unknown.
        unit: String,
        /// Its program with the first arguments, if it is not the usual one.
        program: Vec<String>,
    },
    /// By one command for each of [`VERBS`].
    Commands([Vec<String>; 3]),
}

/// A scheduler's service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DiscoveredService {
    pub control: ServiceControl,
    /// The inventory's keys that block a start, if no manager does that.
    pub block_keys: Vec<(&'static str, serde_json::Value)>,
    /// A text that its process's command line contains.
    pub matches: String,
    /// How it was found, in words.
    pub source: String,
    pub origin: Origin,
}

impl DiscoveredService {
    pub fn new(manager: ServiceManager, unit: &str, program: Vec<String>, from: &str) -> Self {
        let unit = unit.to_owned();
        Self {
            control: ServiceControl::Managed {
                manager,
                unit,
                program,
            },
            block_keys: Vec::new(),
            matches: LOG_DIR_PATTERN.to_owned(),
            source: from.to_owned(),
            origin: Origin::Seen,
        }
    }

    pub fn of_file(manager: ServiceManager, unit: &str, from: &str) -> Self {
        Self {
            origin: Origin::Read,
            ..Self::new(manager, unit, Vec::new(), from)
        }
    }

    /// Returns its manager, and its name there.
    pub fn managed(&self) -> Option<(ServiceManager, &str)> {
        match &self.control {
            ServiceControl::Managed { manager, unit, .. } => Some((*manager, unit)),
            ServiceControl::Commands(_) => None,
        }
    }

    pub fn on_host(&self) -> Option<ServiceOnHost> {
        match self.control.clone() {
            ServiceControl::Managed {
                manager,
                unit,
                program,
            } => Some(ServiceOnHost {
                manager,
                unit,
                program,
            }),
            ServiceControl::Commands(_) => None,
        }
    }

    /// Returns whether both are started in the same way, perhaps under different names.
    pub(super) fn has_same_manager(&self, other: &Self) -> bool {
        match (&self.control, &other.control) {
            (
                ServiceControl::Managed {
                    manager, program, ..
                },
                ServiceControl::Managed {
                    manager: other,
                    program: others,
                    ..
                },
            ) => manager == other && program == others,
            (own, other) => own == other,
        }
    }

    /// Returns whether an earlier inventory has the same service, perhaps with more details.
    pub fn is_same_as(&self, earlier: &ServiceTemplates) -> bool {
        match (&self.control, &earlier.managed) {
            (ServiceControl::Managed { manager, unit, .. }, Some(own)) => {
                let named = own.unit.as_str();
                *manager == own.manager && (named == unit || named.contains("{{"))
            }
            (ServiceControl::Commands([start, ..]), None) => {
                earlier.start.iter().map(Text::as_str).eq(start)
            }
            _ => false,
        }
    }
}

/// Finds the service manager of a running scheduler. `parents` are their command lines, the nearest first.
/// For the name in supervisord see [`supervisor_program_name`].
pub fn service_from_process(
    pid: i32,
    args: &[String],
    parents: &[&[String]],
    facts: &MachineFacts,
) -> Option<DiscoveredService> {
    let mut service = if let Some([program, rest @ ..]) = parents.first()
        && base_name(program) == "runsv"
    {
        // `sv` accepts a path, and then does not need its directory of services.
        let unit = facts
            .get_for_process("above", pid)
            .filter(|dir| dir.starts_with('/'))
            .or(rest.first().map(String::as_str))
            .filter(|unit| is_safe_argument(unit))?;
        DiscoveredService::new(
            ServiceManager::Runit,
            unit,
            Vec::new(),
            "its parent is runsv",
        )
    } else if let Some(supervisord) = parents.iter().find(|args| {
        args.iter()
            .take(3)
            .any(|arg| base_name(arg) == "supervisord")
    }) {
        let program = supervisord_config(supervisord)
            .map(|config| ["supervisorctl", "-c", config].map(str::to_owned).to_vec());
        DiscoveredService::new(
            ServiceManager::Supervisor,
            "",
            program.unwrap_or_default(),
            "it runs below supervisord",
        )
    } else if let Some(unit) = unit_of_process(facts, pid) {
        DiscoveredService::new(
            ServiceManager::Systemd,
            unit,
            Vec::new(),
            "the control group of its process",
        )
    } else {
        service_from_files(facts)?
    };
    if !args
        .iter()
        .any(|arg| arg.starts_with("-native_log_file_path="))
    {
        service.matches = main_class(args).unwrap_or_default().to_owned();
    }
    Some(service)
}

/// Finds the service manager of a stopped scheduler from the files on the machine.
pub fn service_from_files(facts: &MachineFacts) -> Option<DiscoveredService> {
    for name in SERVICE_NAMES {
        for (manager, file) in SERVICE_FILE_PATTERNS {
            let file = file.replace('*', name);
            if facts.owner_of(&file).is_some() && facts.may_run(manager) {
                return Some(DiscoveredService::of_file(
                    manager,
                    name,
                    &format!("{file} is there"),
                ));
            }
        }
    }
    None
}

/// Finds the name of this process in supervisord, in the output of `supervisorctl status`.
pub fn supervisor_program_name(status: &str, pids: &[i32]) -> Option<String> {
    status.lines().find_map(|line| {
        let name = line.split_whitespace().next()?;
        let (_, rest) = line.split_once("pid ")?;
        let pid = rest.split([',', ' ']).next()?.parse().ok()?;
        (pids.contains(&pid) && is_safe_argument(name)).then(|| name.to_owned())
    })
}

/// Returns the files that may contain the scheduler's flags: the unit, its drop-ins, and its environment files, from
/// the output of `systemctl show`.
pub fn files_of_unit(properties: &str) -> Vec<String> {
    properties
        .lines()
        .filter_map(|line| line.split_once('='))
        .flat_map(|(_, value)| value.split_whitespace())
        .filter(|word| word.starts_with('/'))
        .map(str::to_owned)
        .collect()
}

fn base_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or_default()
}

/// Returns whether a name is safe as the argument of a command.
fn is_safe_argument(name: &str) -> bool {
    !name.is_empty() && !name.starts_with('-') && is_made_of(name, "@:._-+/\\")
}

fn supervisord_config(supervisord: &[String]) -> Option<&str> {
    let mut args = supervisord.iter().map(String::as_str);
    let config = loop {
        let arg = args.next()?;
        match arg.strip_prefix("--configuration=") {
            Some(config) => break config,
            None if matches!(arg, "-c" | "--configuration") => break args.next()?,
            None => {}
        }
    };
    (config.starts_with('/') && is_safe_argument(config)).then_some(config)
}

/// Returns the systemd unit of a process, from a control group such as `0::/system.slice/aurora-scheduler.service`. A
/// login session or a container is no unit.
pub fn unit_of_process(facts: &MachineFacts, pid: i32) -> Option<&str> {
    facts
        .get_for_process("cgroup", pid)?
        .split_whitespace()
        .filter_map(|line| line.splitn(3, ':').nth(2)?.strip_prefix("/system.slice/"))
        .filter_map(|path| {
            path.split('/')
                .find_map(|part| part.strip_suffix(".service"))
        })
        .find(|unit| is_safe_argument(unit) && !starts_other_programs(unit))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn args(line: &str) -> Vec<String> {
        line.split(' ').map(str::to_owned).collect()
    }

    fn managed(
        parents: &[&str],
        parent_dir: Option<&str>,
        cgroup: &str,
        facts: &str,
    ) -> Option<(ServiceManager, String, Vec<String>)> {
        let own =
            args("java org.apache.aurora.scheduler.app.SchedulerMain -native_log_file_path=/db");
        let parents: Vec<Vec<String>> = parents.iter().map(|line| args(line)).collect();
        let parents: Vec<&[String]> = parents.iter().map(Vec::as_slice).collect();
        let parent_dir = parent_dir.unwrap_or_default();
        let facts = format!("above 7\t{parent_dir}\ncgroup 7\t{cgroup}\n{facts}");
        let service = service_from_process(7, &own, &parents, &MachineFacts::parse(&facts))?;
        assert_eq!(service.matches, LOG_DIR_PATTERN);
        match service.control {
            ServiceControl::Managed {
                manager,
                unit,
                program,
            } => Some((manager, unit, program)),
            ServiceControl::Commands(_) => None,
        }
    }

    #[test]
    fn manager_is_found_from_parent_processes() {
        let unit = |manager, unit: &str| Some((manager, unit.to_owned(), Vec::new()));
        let nothing = "0::/";
        assert_eq!(
            managed(
                &["/sbin/init"],
                None,
                "0::/system.slice/aurora-scheduler.service",
                ""
            ),
            unit(ServiceManager::Systemd, "aurora-scheduler")
        );
        assert_eq!(
            managed(
                &["/sbin/init"],
                None,
                "4:cpu:/ 1:name=systemd:/system.slice/aurora.service",
                ""
            ),
            unit(ServiceManager::Systemd, "aurora")
        );
        assert_eq!(
            managed(
                &["runsv x", "runsvdir /etc/service"],
                Some("/etc/sv/x"),
                "0::/system.slice/runit.service",
                ""
            ),
            unit(ServiceManager::Runit, "/etc/sv/x")
        );
        let config = ["supervisorctl", "-c", "/etc/s.conf"]
            .map(str::to_owned)
            .to_vec();
        assert_eq!(
            managed(
                &["/usr/bin/python3 /usr/bin/supervisord -c /etc/s.conf"],
                None,
                nothing,
                ""
            ),
            Some((ServiceManager::Supervisor, String::new(), config))
        );
        assert_eq!(
            managed(
                &["/sbin/init"],
                None,
                nothing,
                "upstart\t1.12\nthere /etc/init/aurora-scheduler.conf\troot"
            ),
            unit(ServiceManager::Upstart, "aurora-scheduler")
        );
        assert_eq!(
            managed(
                &["bash"],
                None,
                "0::/user.slice/user-0.slice/session-1.scope",
                ""
            ),
            None,
            "started by hand"
        );
        assert_eq!(
            managed(&["x"], None, "0::/system.slice/rc-local.service", ""),
            None
        );
        assert_eq!(
            managed(&["x"], None, "0::/system.slice/docker-ab.scope", ""),
            None
        );
        assert_eq!(
            managed(&["x"], None, "0::/system.slice/a$(reboot).service", ""),
            None
        );
    }

    #[test]
    fn manager_is_found_from_its_files() {
        for (facts, manager, name) in [
            (
                "first\tsystemd\nthere /lib/systemd/system/aurora-scheduler.service\troot",
                ServiceManager::Systemd,
                "aurora-scheduler",
            ),
            (
                "first\tinit\nthere /lib/systemd/system/aurora.service\troot\nthere /etc/init/aurora.conf\troot\nthere /etc/init.d/aurora\troot",
                ServiceManager::Sysv,
                "aurora",
            ),
            (
                "runit\t7\nthere /etc/service/aurora-scheduler\troot",
                ServiceManager::Runit,
                "aurora-scheduler",
            ),
        ] {
            let service = service_from_files(&MachineFacts::parse(facts)).unwrap();
            let expected = ServiceControl::Managed {
                manager,
                unit: name.to_owned(),
                program: Vec::new(),
            };
            assert_eq!(service.control, expected, "{facts}");
        }
        assert_eq!(service_from_files(&MachineFacts::default()), None);
    }

    #[test]
    fn the_files_of_a_unit_are_read_from_its_properties() {
        let properties = "FragmentPath=/lib/systemd/system/a.service\nDropInPaths=/etc/systemd/system/a.service.d/x.conf\n\
                     EnvironmentFiles=/etc/default/aurora-scheduler (ignore_errors=yes)\n";
        let expected = [
            "/lib/systemd/system/a.service",
            "/etc/systemd/system/a.service.d/x.conf",
            "/etc/default/aurora-scheduler",
        ];
        assert_eq!(files_of_unit(properties), expected);
    }

    #[test]
    fn a_supervisor_program_is_found_by_its_pid() {
        let status = "web      RUNNING   pid 11, uptime 0:00:05\naurora:s RUNNING   pid 12, uptime 1 day\nold STOPPED Dec 17\n";
        assert_eq!(
            supervisor_program_name(status, &[99, 12]).as_deref(),
            Some("aurora:s")
        );
        assert_eq!(supervisor_program_name(status, &[1]), None);
    }
}
