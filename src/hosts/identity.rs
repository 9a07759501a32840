//! Identifies the machine that answers.

use std::fs;

/// Maximum length of each text.
pub(super) const TEXT_BYTES_MAX: usize = 256;

/// The identity of a machine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Identity {
    pub host_name: String,
    /// Its id from the installation (machine-id(5)); empty if there is none. Copies of one image may share it.
    pub machine_id: String,
    /// The id of the current boot.
    pub boot_id: String,
    /// The user who runs the commands.
    pub user: String,
}

impl Identity {
    /// Returns whether both are the same machine. Containers on one machine share the boot id, but not the
    /// name.
    pub fn same_machine(&self, other: &Self) -> bool {
        (&self.host_name, &self.machine_id, &self.boot_id)
            == (&other.host_name, &other.machine_id, &other.boot_id)
    }
}

/// Returns the identity of this machine.
pub(super) fn own() -> Identity {
    let uid = rustix::process::getuid().as_raw();
    Identity {
        host_name: first_line("/proc/sys/kernel/hostname"),
        machine_id: first_line("/etc/machine-id"),
        boot_id: first_line("/proc/sys/kernel/random/boot_id"),
        user: super::disk::user_name(uid).unwrap_or_else(|| uid.to_string()),
    }
}

fn first_line(path: &str) -> String {
    let text = fs::read_to_string(path).unwrap_or_default();
    text.lines()
        .next()
        .unwrap_or_default()
        .chars()
        .take(TEXT_BYTES_MAX)
        .collect()
}
