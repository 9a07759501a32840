//! Services and their managers: the commands for a service, from the name of its manager and its unit.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::{problem::DocPath, text::Text};

/// The directory of System V start scripts.
const SYSV_DIR: &str = "/etc/init.d";
/// How long runit's `sv` waits for a service, in seconds. A clean stop of a Java process takes some time.
const SV_WAIT_SECS: &str = "30";
/// The directory of the host's own systemd units. It survives a reboot; `/run` does not.
const SYSTEMD_DIR: &str = "/etc/systemd/system";
/// The directory of Upstart's jobs.
const UPSTART_DIR: &str = "/etc/init";
/// The directory of runit's services.
pub(super) const RUNIT_DIR: &str = "/etc/service";

/// The commands for one service. Texts can use `cluster.*` and `host.*`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct ServiceTemplates {
    pub start: Vec<Text>,
    pub stop: Vec<Text>,
    /// Exits with 0 if it runs and 3 if it does not. Any other code means unknown. With a manager, its output is read
    /// instead.
    pub status: Vec<Text>,
    /// Blocks its start. Empty if there is no such command.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hold: Vec<Text>,
    /// Unblocks its start.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub release: Vec<Text>,
    /// True if the inventory says that its `hold` leaves a running process alone.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub hold_keeps_running: bool,
    /// Its manager, if Firstlight knows it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub managed: Option<ManagedService>,
    /// Commands for flags that are not in a file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub flags: Option<FlagCommands>,
    /// A file with the process's id, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pid_file: Option<Text>,
    /// A text in the process's command line, if there is no file with its id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub matches: Option<Text>,
}

/// Commands for flags that are not in a file.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields)]
pub struct FlagCommands {
    /// Prints the flags, as `-name=value` words.
    pub read: Vec<Text>,
    /// Reads all flags from its standard input, one per line.
    pub write: Vec<Text>,
}

/// The service manager.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ServiceManager {
    /// systemd: `systemctl`.
    Systemd,
    /// Upstart: `initctl`.
    Upstart,
    /// LSB start scripts: `service`.
    Sysv,
    /// runit: `sv`.
    Runit,
    /// supervisord: `supervisorctl`.
    Supervisor,
}

impl ServiceManager {
    /// Returns the manager's name for a service that is given by its file name.
    pub(super) fn unit_name(self, unit: &str) -> &str {
        let below = |dir| unit.strip_prefix(dir)?.strip_prefix('/');
        match self {
            Self::Upstart => below(UPSTART_DIR).unwrap_or(unit).trim_end_matches(".conf"),
            Self::Sysv => below(SYSV_DIR).unwrap_or(unit),
            _ => unit,
        }
    }

    /// Its program, if the inventory does not name another.
    const fn program(self) -> &'static str {
        match self {
            Self::Systemd => "systemctl",
            Self::Upstart => "initctl",
            Self::Sysv => "service",
            Self::Runit => "sv",
            Self::Supervisor => "supervisorctl",
        }
    }

    pub const fn name(self) -> &'static str {
        match self {
            Self::Systemd => "systemd",
            Self::Upstart => "upstart",
            Self::Sysv => "sysv",
            Self::Runit => "runit",
            Self::Supervisor => "supervisor",
        }
    }
}

/// A service with a known manager.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ManagedService {
    pub manager: ServiceManager,
    /// Its name for the service.
    pub unit: Text,
    /// Its program and the first arguments. Empty for the usual program.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub program: Vec<Text>,
    /// The directory of its runtime units (systemd), jobs (Upstart) or services (runit). Without it, the usual one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dir: Option<Text>,
}

/// The manager's answer if its files changed since it read them.
pub const NEEDS_RELOAD: &str = "NeedDaemonReload=yes";

impl ManagedService {
    fn command(&self, words: &[&str]) -> Vec<Text> {
        let mut command = self.program.clone();
        if command.is_empty() {
            command.push(self.manager.program().into());
        }
        command.extend(words.iter().copied().map(Text::from));
        command
    }

    /// Returns the file that blocks the start, if this manager uses a file.
    pub fn start_block_file(&self) -> Option<Text> {
        let (unit, dir) = (self.unit.as_str(), self.dir.as_ref().map(Text::as_str));
        Some(Text(match self.manager {
            ServiceManager::Upstart => format!("{}/{unit}.override", dir.unwrap_or(UPSTART_DIR)),
            ServiceManager::Runit => format!("{}/down", self.runit_directory()),
            ServiceManager::Systemd => {
                let name = unit.strip_suffix(".service").unwrap_or(unit);
                format!(
                    "{}/{name}.service.d/zz-firstlight-hold.conf",
                    dir.unwrap_or(SYSTEMD_DIR)
                )
            }
            ServiceManager::Sysv | ServiceManager::Supervisor => return None,
        }))
    }

    fn runit_directory(&self) -> String {
        let unit = self.unit.as_str();
        let dir = self.dir.as_ref().map_or(RUNIT_DIR, Text::as_str);
        if unit.starts_with('/') {
            unit.to_owned()
        } else {
            format!("{dir}/{unit}")
        }
    }

    /// Returns the command that makes the manager read its files again. Empty if it notices changes without a command.
    pub fn reload_command(&self) -> Vec<Text> {
        match self.manager {
            ServiceManager::Systemd => self.command(&["daemon-reload"]),
            ServiceManager::Upstart => self.command(&["reload-configuration"]),
            ServiceManager::Sysv | ServiceManager::Runit | ServiceManager::Supervisor => Vec::new(),
        }
    }

    /// Returns the command whose answer names the service's main process, if the manager knows it.
    pub fn pid_command(&self) -> Option<Vec<Text>> {
        match self.manager {
            ServiceManager::Systemd => {
                Some(self.command(&["show", "-p", "MainPID", self.unit.as_str()]))
            }
            ServiceManager::Sysv => None,
            _ => Some(self.control_command("status")),
        }
    }

    /// Returns the command that makes the manager forget earlier crashes, if it refuses starts after too many.
    pub fn reset_command(&self) -> Option<Vec<Text>> {
        (self.manager == ServiceManager::Systemd)
            .then(|| self.command(&["reset-failed", self.unit.as_str()]))
    }

    /// Returns the command that shows the manager's version, if the way to block a start depends on it.
    pub fn version_command(&self) -> Option<Vec<Text>> {
        (self.manager == ServiceManager::Upstart).then(|| self.command(&["version"]))
    }

    /// Returns the command that shows whether the manager has read its files since they changed, if it can tell. The
    /// answer is [`NEEDS_RELOAD`] if not. It also has the command that a start would run.
    pub fn needs_reload_command(&self) -> Option<Vec<Text>> {
        let arguments = [
            "show",
            "-p",
            "NeedDaemonReload",
            "-p",
            "ExecStart",
            self.unit.as_str(),
        ];
        (self.manager == ServiceManager::Systemd).then(|| self.command(&arguments))
    }

    /// Returns all commands for the manager.
    pub fn templates(self) -> ServiceTemplates {
        let unit = self.unit.as_str();
        let mut templates = ServiceTemplates {
            start: self.control_command("start"),
            stop: self.control_command("stop"),
            status: self.control_command("status"),
            ..ServiceTemplates::default()
        };
        match self.manager {
            ServiceManager::Systemd => {
                templates.status = self.command(&[
                    "show",
                    "-p",
                    "LoadState",
                    "-p",
                    "ActiveState",
                    "-p",
                    "SubState",
                    "-p",
                    "DropInPaths",
                    "-p",
                    "AssertResult",
                    unit,
                ]);
            }
            ServiceManager::Runit => templates.hold = templates.stop.clone(),
            _ => {}
        }
        templates.managed = Some(self);
        templates
    }

    /// Returns the manager's command `start`, `stop` or `status` for the service.
    fn control_command(&self, verb: &str) -> Vec<Text> {
        match self.manager {
            ServiceManager::Sysv => self.command(&[&self.unit.0, verb]),
            // `sv` always reads a name with a slash as a path, and ignores SVDIR for it.
            ServiceManager::Runit if verb == "status" => {
                self.command(&[verb, &self.runit_directory()])
            }
            ServiceManager::Runit => {
                self.command(&["-w", SV_WAIT_SECS, verb, &self.runit_directory()])
            }
            _ => self.command(&[verb, &self.unit.0]),
        }
    }
}

impl ServiceTemplates {
    pub fn has_systemd(&self) -> bool {
        self.managed
            .as_ref()
            .is_some_and(|managed| managed.manager == ServiceManager::Systemd)
    }

    /// Returns the same service with the commands of this manager. A `hold` of the inventory stays.
    pub(super) fn with_manager(self, managed: ManagedService) -> Self {
        let new = managed.templates();
        let hold = if self.uses_manager_start_block() {
            new.hold
        } else {
            self.hold
        };
        Self {
            start: new.start,
            stop: new.stop,
            status: new.status,
            managed: new.managed,
            hold,
            ..self
        }
    }

    /// True if only the inventory's command blocks a start. A manager with a file for that comes first.
    pub fn uses_own_hold(&self) -> bool {
        let file = self
            .managed
            .as_ref()
            .and_then(ManagedService::start_block_file);
        !self.hold.is_empty() && file.is_none()
    }

    /// True if the service can run while its start is blocked.
    pub fn runs_held(&self) -> bool {
        self.has_systemd() || self.hold_keeps_running
    }

    /// True if `hold` and `release` come from the manager, and not from the inventory.
    fn uses_manager_start_block(&self) -> bool {
        let usual = self.managed.clone().map(ManagedService::templates);
        usual.is_some_and(|usual| usual.hold == self.hold && usual.release == self.release)
    }

    /// Returns the value that an inventory has for it.
    pub fn to_value(&self) -> Value {
        let mut value = json!(self);
        if let (Some(map), Value::Object(managed)) = (value.as_object_mut(), json!(self.managed)) {
            for key in ["start", "stop", "status", "managed"] {
                map.remove(key);
            }
            if self.uses_manager_start_block() {
                map.remove("hold");
                map.remove("release");
            }
            map.extend(managed);
        }
        value
    }

    /// Returns every text that an inventory has for the service at `path`, with its own path.
    pub(super) fn texts(&self, path: &DocPath) -> Vec<(DocPath, &Text)> {
        let mut texts = Vec::new();
        texts.extend(
            self.pid_file
                .iter()
                .map(|text| (path.key("pid_file"), text)),
        );
        texts.extend(self.matches.iter().map(|text| (path.key("matches"), text)));
        if let Some(managed) = &self.managed {
            texts.push((path.key("unit"), &managed.unit));
            texts.extend(managed.dir.iter().map(|text| (path.key("dir"), text)));
            texts.extend(path.list("program", &managed.program));
        } else {
            texts.extend(path.list("start", &self.start));
            texts.extend(path.list("stop", &self.stop));
            texts.extend(path.list("status", &self.status));
        }
        if !self.uses_manager_start_block() {
            texts.extend(path.list("hold", &self.hold));
            texts.extend(path.list("release", &self.release));
        }
        if let Some(flags) = &self.flags {
            texts.extend(path.key("flags").list("read", &flags.read));
            texts.extend(path.key("flags").list("write", &flags.write));
        }
        texts
    }
}
