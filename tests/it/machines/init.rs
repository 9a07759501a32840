//! A machine's init system: runit or the real systemd. Both start its services, and restart them when they exit.

use std::{fs, os::unix::fs::PermissionsExt as _, path::Path, process::Command};

use serde_json::{Value, json};
use testing::needs;

/// Where Debian has systemd.
const SYSTEMD: &str = "/lib/systemd/systemd";
/// The target that systemd starts on a machine.
const TARGET: &str = "machine.target";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Init {
    Runit,
    Systemd,
}

impl Init {
    /// Whether this init system can run here. Prints the reason if not.
    pub fn possible(self) -> bool {
        match self {
            Self::Runit => needs::programs(crate::actions::services::RUNIT),
            Self::Systemd => {
                let groups = [
                    "unshare", "--mount", "mount", "-t", "cgroup2", "cgroup2", "/mnt",
                ];
                needs::programs(&[SYSTEMD])
                    && needs::that(
                        needs::succeeds(&groups),
                        "needs control groups of version 2",
                    )
            }
        }
    }

    /// Adds a service to the machine whose files are in `dir`.
    pub fn add_service(self, dir: &Path, name: &str, run: &str) {
        let own = dir.join("service").join(name);
        fs::create_dir_all(&own).unwrap();
        let path = own.join("run");
        fs::write(&path, format!("#!/bin/sh\n{run}\n")).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
        if self == Self::Systemd {
            // Restarting the ssh server must not kill the open sessions.
            Self::add_unit(
                dir,
                name,
                &format!(
                    "[Unit]\nDefaultDependencies=no\nStartLimitIntervalSec=0\n\n[Service]\nExecStart={}\nRestart=always\n\
                 RestartSec=1\nKillMode={}\n\n[Install]\nWantedBy={TARGET}\n",
                    path.display(),
                    if name == "sshd" { "process" } else { "mixed" },
                ),
            );
        }
    }

    /// Adds a systemd unit that starts at boot to the machine whose files are in `dir`.
    pub fn add_unit(dir: &Path, name: &str, unit: &str) {
        let wanted = dir.join("units").join(format!("{TARGET}.wants"));
        fs::create_dir_all(&wanted).unwrap();
        fs::write(dir.join("units").join(format!("{name}.service")), unit).unwrap();
        let _ = std::os::unix::fs::symlink(
            format!("../{name}.service"),
            wanted.join(format!("{name}.service")),
        );
    }

    /// Names the flags file in the scheduler's unit, as the packaged units do.
    pub fn names_flags(self, dir: &Path, file: &Path) {
        if self == Self::Systemd {
            let own = dir.join("units/aurora-scheduler.service.d");
            fs::create_dir_all(&own).unwrap();
            fs::write(
                own.join("flags.conf"),
                format!("[Service]\nEnvironmentFile=-{}\n", file.display()),
            )
            .unwrap();
        }
    }

    /// The shell command that becomes the machine's first process, in its own namespaces.
    pub fn boot_command(self, dir: &Path, space: &str) -> String {
        let dir = dir.display();
        match self {
            Self::Runit => format!("exec runsvdir -P {dir}/service"),
            // systemd must be in its own control group before it enters a cgroup namespace. A killed test may have left
            // that group behind.
            Self::Systemd => format!(
                "mount -t cgroup2 cgroup2 /mnt && {{ [ ! -d /mnt/{space} ] || find /mnt/{space} -depth -type d -exec rmdir {{}} +; }}\n\
                 mkdir /mnt/{space} && echo 0 > /mnt/{space}/cgroup.procs && umount /mnt || exit 1\n\
                 printf '[Unit]\\nDefaultDependencies=no\\n' > {dir}/units/{TARGET}\n\
                 mount --bind {dir}/units /etc/systemd/system; mount -t tmpfs tmpfs /run; mkdir /run/sshd\n\
                 exec unshare --cgroup sh -c 'mount -t cgroup2 cgroup2 /sys/fs/cgroup\n\
                 exec env -i container=machine PATH=/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin \
                 {SYSTEMD} --system --unit={TARGET}'"
            ),
        }
    }

    /// Removes the control group of a stopped machine, because the next boot needs a new one. This may take a moment, since
    /// a process leaves its control group last.
    pub fn remove_cgroup(self, space: &str) {
        if self == Self::Systemd {
            let line = format!(
                "mount -t cgroup2 cgroup2 /mnt; n=0\n\
                 while [ -d /mnt/{space} ] && [ $n -lt 300 ]; do find /mnt/{space} -depth -type d -exec rmdir {{}} + && break\n\
                 sleep 0.1; n=$((n + 1)); done"
            );
            let _ = Command::new("unshare")
                .args(["--mount", "sh", "-c", &line])
                .output();
        }
    }

    /// The scheduler's service in the inventory.
    pub fn scheduler(self) -> Value {
        let matches = "org.apache.aurora.scheduler.app.SchedulerMain";
        match self {
            Self::Runit => json!({
                "manager": "runit", "unit": "aurora-scheduler", "dir": "{{ host.services }}", "matches": matches,
            }),
            Self::Systemd => {
                json!({ "manager": "systemd", "unit": "aurora-scheduler", "matches": matches })
            }
        }
    }
}
