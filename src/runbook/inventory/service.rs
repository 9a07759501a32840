//! Services and their managers: the commands for a service, from the name of its manager and its unit.

use serde::{Deserialize, Serialize};

use crate::text::Text;

/// The directory of System V start scripts.
const SYSV_DIR: &str = "/etc/init.d";
/// How long runit's `sv` waits for a service, in seconds. A clean stop of a Java process takes some time.
const SV_WAIT_SECS: &str = "30";
/// The directory of the host's own systemd units. It survives a reboot; `/run` does not.
const SYSTEMD_DIR: &str = "/etc/systemd/system";
/// The directory of Upstart's jobs.
const UPSTART_DIR: &str = "/etc/init";
/// The directory of runit's services.
const RUNIT_DIR: &str = "/etc/service";

/// The commands for one service. Texts can use `cluster.*` and `host.*`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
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
    /// Its manager, if Firstlight knows it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub managed: Option<Managed>,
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

/// Commands for flags that are not in a file that can be edited.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct FlagCommands {
    /// Prints the flags, as `-name=value` words.
    pub read: Vec<Text>,
    /// Reads all flags from its standard input, one per line.
    pub write: Vec<Text>,
}

/// The service manager of a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Manager {
    Systemd,
    Upstart,
    /// LSB start scripts.
    Sysv,
    Runit,
    /// supervisord.
    Supervisor,
}

impl Manager {
    /// Returns the manager's name for a service that is given by its file name.
    pub(super) fn own_name(self, unit: &str) -> &str {
        let below = |dir: &str| {
            unit.strip_prefix(dir)
                .and_then(|name| name.strip_prefix('/'))
                .unwrap_or(unit)
        };
        match self {
            Self::Upstart => below(UPSTART_DIR).trim_end_matches(".conf"),
            Self::Sysv => below(SYSV_DIR),
            Self::Systemd | Self::Runit | Self::Supervisor => unit,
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
pub struct Managed {
    pub manager: Manager,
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
pub const STALE: &str = "NeedDaemonReload=yes";

impl Managed {
    fn manager_command(&self, words: &[&str]) -> Vec<Text> {
        let program = match self.program.as_slice() {
            [] => vec![Text::from(self.manager.program())],
            named => named.to_vec(),
        };
        program
            .into_iter()
            .chain(words.iter().map(|word| Text::from(*word)))
            .collect()
    }

    /// Returns the file that blocks the start, if this manager uses a file.
    pub fn hold_file(&self) -> Option<Text> {
        let (unit, dir) = (self.unit.as_str(), self.dir.as_ref().map(Text::as_str));
        match self.manager {
            Manager::Upstart => Some(Text(format!(
                "{}/{unit}.override",
                dir.unwrap_or(UPSTART_DIR)
            ))),
            Manager::Runit => Some(Text(format!("{}/down", self.runit_directory()))),
            Manager::Systemd => {
                let full = if unit.ends_with(".service") {
                    unit.to_owned()
                } else {
                    format!("{unit}.service")
                };
                let dir = dir.unwrap_or(SYSTEMD_DIR);
                Some(Text(format!("{dir}/{full}.d/zz-firstlight-hold.conf")))
            }
            Manager::Sysv | Manager::Supervisor => None,
        }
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
    pub fn reload(&self) -> Vec<Text> {
        match self.manager {
            Manager::Systemd => self.manager_command(&["daemon-reload"]),
            Manager::Upstart => self.manager_command(&["reload-configuration"]),
            Manager::Sysv | Manager::Runit | Manager::Supervisor => Vec::new(),
        }
    }

    /// Returns the command that shows the manager's version, if the way to block a start depends on it.
    pub fn release(&self) -> Option<Vec<Text>> {
        (self.manager == Manager::Upstart).then(|| self.manager_command(&["version"]))
    }

    /// Returns the command that shows whether the manager has read its files since they changed, if it can tell. The
    /// answer is [`STALE`] if not. It also has the command that a start would run.
    pub fn read_since(&self) -> Option<Vec<Text>> {
        let asked = [
            "show",
            "-p",
            "NeedDaemonReload",
            "-p",
            "ExecStart",
            self.unit.as_str(),
        ];
        (self.manager == Manager::Systemd).then(|| self.manager_command(&asked))
    }

    /// Returns all commands for the manager.
    pub fn templates(self) -> ServiceTemplates {
        let unit = match self.manager {
            // `sv` always reads a name with a slash as a path, and ignores SVDIR for it.
            Manager::Runit => self.runit_directory(),
            Manager::Systemd | Manager::Upstart | Manager::Sysv | Manager::Supervisor => {
                self.unit.0.clone()
            }
        };
        let unit = unit.as_str();
        let none = Vec::new;
        let [start, stop, status, hold, release] = match self.manager {
            Manager::Systemd => [
                self.manager_command(&["start", unit]),
                self.manager_command(&["stop", unit]),
                self.manager_command(&[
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
                ]),
                none(),
                none(),
            ],
            Manager::Upstart => [
                self.manager_command(&["start", unit]),
                self.manager_command(&["stop", unit]),
                self.manager_command(&["status", unit]),
                none(),
                none(),
            ],
            Manager::Sysv => [
                self.manager_command(&[unit, "start"]),
                self.manager_command(&[unit, "stop"]),
                self.manager_command(&[unit, "status"]),
                none(),
                none(),
            ],
            Manager::Runit => [
                self.manager_command(&["-w", SV_WAIT_SECS, "start", unit]),
                self.manager_command(&["-w", SV_WAIT_SECS, "stop", unit]),
                self.manager_command(&["status", unit]),
                self.manager_command(&["-w", SV_WAIT_SECS, "stop", unit]),
                none(),
            ],
            Manager::Supervisor => [
                self.manager_command(&["start", unit]),
                self.manager_command(&["stop", unit]),
                self.manager_command(&["status", unit]),
                none(),
                none(),
            ],
        };
        let managed = Some(self);
        ServiceTemplates {
            start,
            stop,
            status,
            hold,
            release,
            managed,
            flags: None,
            pid_file: None,
            matches: None,
        }
    }
}

impl ServiceTemplates {
    /// Returns the value that an inventory has for it.
    pub fn written(&self) -> serde_json::Value {
        let mut value = serde_json::to_value(self).unwrap_or_default();
        if let (Some(map), Some(managed)) = (value.as_object_mut(), &self.managed) {
            let own = managed.clone().templates();
            for key in ["start", "stop", "status", "managed"] {
                map.remove(key);
            }
            if own.hold == self.hold && own.release == self.release {
                map.remove("hold");
                map.remove("release");
            }
            if let Ok(serde_json::Value::Object(own)) = serde_json::to_value(managed) {
                map.extend(own);
            }
        }
        value
    }
}
