//! Finds a scheduler's service manager: from its parent processes if it runs, otherwise from files of the managers.

use super::{machine_facts::MachineFacts, main_class};
use runbook::{
    inventory::{Manager, ServiceTemplates},
    text::Text,
};

/// Names under which the packages install the scheduler.
const NAMES: [&str; 2] = ["aurora-scheduler", "aurora"];
/// Directories of systemd's units.
const UNIT_DIRS: [&str; 3] = [
    "/etc/systemd/system",
    "/usr/lib/systemd/system",
    "/lib/systemd/system",
];
/// A text that only this scheduler's command line contains, even if several run on a machine.
const BY_LOG: &str = "-native_log_file_path={{ host.log_dir }}";
/// The characters that a service's name may have, because it becomes an argument of a command.
const PLAIN: &str = "@:._-+/\\";

/// How a service is started and stopped.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ServiceControl {
    /// By a service manager that Firstlight knows.
    Managed {
        manager: Manager,
        /// Its name for the service.
        unit: String,
        /// Its program with the first arguments, if it is not the usual one.
        program: Vec<String>,
    },
    /// By these commands.
    Commands {
        start: Vec<String>,
        stop: Vec<String>,
        /// Reports whether it runs.
        status: Vec<String>,
    },
    /// As an earlier inventory has it.
    Kept(serde_json::Value),
}

/// A scheduler's service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Service {
    /// How it is started and stopped.
    pub told: ServiceControl,
    /// A text that its process's command line contains.
    pub matches: String,
    /// The source of that.
    pub from: String,
}

impl Service {
    /// Returns whether the manager is a parent process of the scheduler, so that no control group is needed.
    pub fn is_supervised(&self) -> bool {
        matches!(
            self.told,
            ServiceControl::Managed {
                manager: Manager::Runit | Manager::Supervisor,
                ..
            }
        )
    }

    /// True if systemd starts it.
    pub fn is_of_systemd(&self) -> bool {
        matches!(
            self.told,
            ServiceControl::Managed {
                manager: Manager::Systemd,
                ..
            }
        )
    }

    /// Returns the manager's files and directories for this service that are known from processes.
    pub fn files(&self) -> impl Iterator<Item = &str> {
        let (unit, program) = match &self.told {
            ServiceControl::Managed { unit, program, .. } => (Some(unit), program.as_slice()),
            ServiceControl::Commands { .. } | ServiceControl::Kept(_) => (None, &[][..]),
        };
        unit.into_iter()
            .chain(program)
            .map(String::as_str)
            .filter(|word| word.starts_with('/'))
    }

    /// Returns whether the manager is known, but not the service's name.
    pub(super) fn is_nameless(&self) -> bool {
        matches!(&self.told, ServiceControl::Managed { unit, .. } if unit.is_empty())
    }

    /// Returns whether an earlier inventory has the same service, perhaps with more details.
    pub fn is_as(&self, earlier: &ServiceTemplates) -> bool {
        match (&self.told, &earlier.managed) {
            (ServiceControl::Managed { manager, unit, .. }, Some(own)) => {
                let named = own.unit.as_str();
                *manager == own.manager && (named == unit || named.contains("{{"))
            }
            (ServiceControl::Commands { start, .. }, None) => {
                earlier.start.iter().map(Text::as_str).eq(start)
            }
            _ => false,
        }
    }
}

/// Facts about a scheduler's process that show its service manager.
#[derive(Debug, Clone, Copy)]
pub struct ProcessSurroundings<'a> {
    /// Its command line.
    pub args: &'a [String],
    /// The command lines of its parents, the nearest first.
    pub above: &'a [Vec<String>],
    /// The working directory of its parent.
    pub parent_dir: Option<&'a str>,
    /// `/proc/PID/cgroup`.
    pub cgroup: Option<&'a str>,
}

/// Finds the service manager of a running scheduler. For the name in supervisord see [`supervised_as`].
pub fn of_process(around: &ProcessSurroundings<'_>, said: &MachineFacts) -> Option<Service> {
    let matches = matches_of(around.args);
    let found = |manager, unit: &str, program, from: &str| {
        let told = ServiceControl::Managed {
            manager,
            unit: unit.to_owned(),
            program,
        };
        Some(Service {
            told,
            matches: matches.clone(),
            from: from.to_owned(),
        })
    };
    let parent = around.above.first().map_or(&[][..], Vec::as_slice);
    if parent
        .first()
        .is_some_and(|program| base(program) == "runsv")
    {
        // `sv` accepts a path, and then does not need its directory of services.
        let unit = around
            .parent_dir
            .filter(|dir| dir.starts_with('/'))
            .or(parent.get(1).map(String::as_str))?;
        return is_plain(unit)
            .then(|| found(Manager::Runit, unit, Vec::new(), "its parent is runsv"))
            .flatten();
    }
    if let Some(supervisord) = around
        .above
        .iter()
        .find(|args| args.iter().take(3).any(|arg| base(arg) == "supervisord"))
    {
        let program = config_of(supervisord).map_or_else(Vec::new, |config| {
            ["supervisorctl", "-c", config].map(str::to_owned).to_vec()
        });
        return found(
            Manager::Supervisor,
            "",
            program,
            "it runs below supervisord",
        );
    }
    if let Some(unit) = around.cgroup.and_then(unit_of) {
        return found(
            Manager::Systemd,
            unit,
            Vec::new(),
            "the control group of its process",
        );
    }
    of_files("", said).map(|service| Service { matches, ..service })
}

/// Finds the service manager of a stopped scheduler from the files on the machine.
pub fn of_files(root: &str, said: &MachineFacts) -> Option<Service> {
    let there = |dir: &str, name: &str, end: &str| {
        let place = format!("{dir}/{name}{end}");
        said.is_there(root, &place).then_some(place)
    };
    let booted_by_systemd = said.of("first").is_none_or(|first| first == "systemd");
    for name in NAMES {
        let unit = UNIT_DIRS
            .iter()
            .find_map(|dir| there(dir, name, ".service"))
            .filter(|_| booted_by_systemd);
        let found = unit
            .map(|place| (Manager::Systemd, place))
            .or_else(|| there("/etc/service", name, "").map(|place| (Manager::Runit, place)))
            .or_else(|| there("/etc/init", name, ".conf").map(|place| (Manager::Upstart, place)))
            .or_else(|| there("/etc/init.d", name, "").map(|place| (Manager::Sysv, place)));
        if let Some((manager, place)) = found {
            let told = ServiceControl::Managed {
                manager,
                unit: name.to_owned(),
                program: Vec::new(),
            };
            return Some(Service {
                told,
                matches: BY_LOG.to_owned(),
                from: format!("{place} is there"),
            });
        }
    }
    None
}

/// Finds the name of this process in supervisord, in the output of `supervisorctl status`.
pub fn supervised_as(status: &str, pids: &[i32]) -> Option<String> {
    status.lines().find_map(|line| {
        let name = line.split_whitespace().next()?;
        let pid = line
            .split_once("pid ")?
            .1
            .split([',', ' '])
            .next()?
            .parse()
            .ok()?;
        (pids.contains(&pid) && is_plain(name)).then(|| name.to_owned())
    })
}

/// Returns the files that may contain the scheduler's flags: the unit, its drop-ins, and its environment files, from
/// the output of `systemctl show`.
pub fn files_of_unit(shown: &str) -> Vec<String> {
    let values = shown
        .lines()
        .filter_map(|line| line.split_once('=').map(|(_, value)| value));
    let words = values.flat_map(str::split_whitespace);
    words
        .filter(|word| word.starts_with('/'))
        .map(str::to_owned)
        .collect()
}

fn matches_of(args: &[String]) -> String {
    let by_log = args
        .iter()
        .any(|arg| arg.starts_with("-native_log_file_path="));
    if by_log {
        BY_LOG.to_owned()
    } else {
        main_class(args).unwrap_or_default().to_owned()
    }
}

fn base(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or_default()
}

fn is_plain(name: &str) -> bool {
    let mut chars = name.chars();
    !name.is_empty()
        && !name.starts_with('-')
        && chars.all(|char| char.is_ascii_alphanumeric() || PLAIN.contains(char))
}

fn config_of(supervisord: &[String]) -> Option<&str> {
    let mut args = supervisord.iter().map(String::as_str);
    let config = loop {
        let arg = args.next()?;
        match arg.strip_prefix("--configuration=") {
            Some(config) => break config,
            None if matches!(arg, "-c" | "--configuration") => break args.next()?,
            None => {}
        }
    };
    (config.starts_with('/') && is_plain(config)).then_some(config)
}

/// Returns the unit in a control group such as `0::/system.slice/aurora-scheduler.service`. A login session or a
/// container is no unit.
pub(super) fn unit_of(cgroup: &str) -> Option<&str> {
    let paths = cgroup
        .split_whitespace()
        .filter_map(|line| line.splitn(3, ':').nth(2));
    let mut units = paths.filter_map(|path| {
        let own = path
            .split('/')
            .find_map(|part| part.strip_suffix(".service"))?;
        let others = [
            "user@",
            "ssh",
            "docker",
            "containerd",
            "cron",
            "supervisor",
            "runit",
        ];
        (path.starts_with("/system.slice/") && !others.iter().any(|other| own.starts_with(other)))
            .then_some(own)
    });
    units.find(|unit| is_plain(unit))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn args(line: &str) -> Vec<String> {
        line.split(' ').map(str::to_owned).collect()
    }

    fn managed(
        above: &[&str],
        parent_dir: Option<&str>,
        cgroup: &str,
        said: &str,
    ) -> Option<(Manager, String, Vec<String>)> {
        let own =
            args("java org.apache.aurora.scheduler.app.SchedulerMain -native_log_file_path=/db");
        let above: Vec<Vec<String>> = above.iter().map(|line| args(line)).collect();
        let around = ProcessSurroundings {
            args: &own,
            above: &above,
            parent_dir,
            cgroup: Some(cgroup),
        };
        let found = of_process(&around, &MachineFacts::read(said))?;
        assert_eq!(found.matches, BY_LOG);
        match found.told {
            ServiceControl::Managed {
                manager,
                unit,
                program,
            } => Some((manager, unit, program)),
            ServiceControl::Commands { .. } | ServiceControl::Kept(_) => None,
        }
    }

    #[test]
    fn a_manager_is_seen_from_what_stands_above_the_process() {
        let unit = |manager, unit: &str| Some((manager, unit.to_owned(), Vec::new()));
        let nothing = "0::/";
        assert_eq!(
            managed(
                &["/sbin/init"],
                None,
                "0::/system.slice/aurora-scheduler.service",
                ""
            ),
            unit(Manager::Systemd, "aurora-scheduler")
        );
        assert_eq!(
            managed(
                &["/sbin/init"],
                None,
                "4:cpu:/ 1:name=systemd:/system.slice/aurora.service",
                ""
            ),
            unit(Manager::Systemd, "aurora")
        );
        assert_eq!(
            managed(
                &["runsv x", "runsvdir /etc/service"],
                Some("/etc/sv/x"),
                "0::/system.slice/runit.service",
                ""
            ),
            unit(Manager::Runit, "/etc/sv/x")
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
            Some((Manager::Supervisor, String::new(), config))
        );
        assert_eq!(
            managed(
                &["/sbin/init"],
                None,
                nothing,
                "first\tinit\nthere /etc/init/aurora-scheduler.conf\troot"
            ),
            unit(Manager::Upstart, "aurora-scheduler")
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
            managed(&["x"], None, "0::/system.slice/docker-ab.scope", ""),
            None
        );
        assert_eq!(
            managed(&["x"], None, "0::/system.slice/a$(reboot).service", ""),
            None
        );
    }

    #[test]
    fn a_manager_is_seen_from_its_files() {
        for (said, manager, name) in [
            (
                "first\tsystemd\nthere /lib/systemd/system/aurora-scheduler.service\troot",
                Manager::Systemd,
                "aurora-scheduler",
            ),
            (
                "first\tinit\nthere /lib/systemd/system/aurora.service\troot\nthere /etc/init.d/aurora\troot",
                Manager::Sysv,
                "aurora",
            ),
            (
                "there /etc/service/aurora-scheduler\troot",
                Manager::Runit,
                "aurora-scheduler",
            ),
        ] {
            let found = of_files("", &MachineFacts::read(said)).unwrap();
            let wanted = ServiceControl::Managed {
                manager,
                unit: name.to_owned(),
                program: Vec::new(),
            };
            assert_eq!(found.told, wanted, "{said}");
        }
        assert_eq!(of_files("", &MachineFacts::default()), None);
    }

    #[test]
    fn files_of_a_unit() {
        let shown = "FragmentPath=/lib/systemd/system/a.service\nDropInPaths=/etc/systemd/system/a.service.d/x.conf\n\
                     EnvironmentFiles=/etc/default/aurora-scheduler (ignore_errors=yes)\n";
        let wanted = [
            "/lib/systemd/system/a.service",
            "/etc/systemd/system/a.service.d/x.conf",
            "/etc/default/aurora-scheduler",
        ];
        assert_eq!(files_of_unit(shown), wanted);
    }

    #[test]
    fn supervisord_names_a_program_by_its_process() {
        let status = "web      RUNNING   pid 11, uptime 0:00:05\naurora:s RUNNING   pid 12, uptime 1 day\nold STOPPED Dec 17\n";
        assert_eq!(
            supervised_as(status, &[99, 12]).as_deref(),
            Some("aurora:s")
        );
        assert_eq!(supervised_as(status, &[1]), None);
    }
}
