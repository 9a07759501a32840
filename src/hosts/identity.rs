//! Identifies the machine that answers.

use std::fs;

/// Maximum length of each text.
const TEXT_BYTES_MAX: usize = 256;

/// The identity of a machine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostIdentity {
    pub host_name: String,
    /// Its id from the installation (machine-id(5)); empty if there is none. Copies of one image may share it.
    pub machine_id: String,
    /// The id of the current boot.
    pub boot_id: String,
    /// The user who runs the commands.
    pub user: String,
}

impl HostIdentity {
    /// Creates an identity from the texts of its fields, in their order. Only the start of each first line counts.
    pub(crate) fn from_texts<'a>(mut texts: impl Iterator<Item = &'a str>) -> Self {
        Self {
            host_name: first_line(texts.next()),
            machine_id: first_line(texts.next()),
            boot_id: first_line(texts.next()),
            user: first_line(texts.next()),
        }
    }

    /// Returns whether both are the same machine. Containers on one machine share the boot id, but not the
    /// name.
    pub fn is_same_machine(&self, other: &Self) -> bool {
        (&self.host_name, &self.machine_id, &self.boot_id)
            == (&other.host_name, &other.machine_id, &other.boot_id)
    }
}

/// Returns the identity of this machine.
pub(super) fn local_identity() -> HostIdentity {
    let uid = rustix::process::getuid().as_raw();
    let [host_name, machine_id, boot_id] = [
        "/proc/sys/kernel/hostname",
        "/etc/machine-id",
        "/proc/sys/kernel/random/boot_id",
    ]
    .map(|path| fs::read_to_string(path).unwrap_or_default());
    let user = super::disk::user_name(uid).unwrap_or_else(|| uid.to_string());
    HostIdentity::from_texts([&*host_name, &machine_id, &boot_id, &user].into_iter())
}

fn first_line(text: Option<&str>) -> String {
    let line = text.and_then(|text| text.lines().next());
    line.unwrap_or_default()
        .chars()
        .take(TEXT_BYTES_MAX)
        .collect()
}
