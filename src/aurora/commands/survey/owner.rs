//! Finds out who started a process that looks like a scheduler. Any user can start a program with any command line, so
//! only a process that root vouches for counts.

use crate::discover::machine_facts::MachineFacts;

/// Directories that a scheduler's user can only have got from root.
const PACKAGE_DIRS: [&str; 4] = [
    "/var/lib/aurora/scheduler/db",
    "/var/lib/aurora/db",
    "/var/lib/aurora/scheduler/backups",
    "/var/lib/aurora/backups",
];
/// The set-user-id bit.
const SETUID_BIT: u32 = 0o4000;

/// The owner of a process.
#[derive(Debug, PartialEq, Eq)]
pub enum ProcessOwner {
    /// This user, without additional rights.
    User(String),
    /// It has other rights than the user who started it, like `su` while it asks for a password.
    Elevated,
    /// Unknown.
    Unknown,
}

/// Finds the owner of a process in the facts about its machine.
pub fn process_owner(facts: &MachineFacts, pid: i32) -> ProcessOwner {
    let (Some(name), Some(ids)) = (
        facts.get_for_process("owner", pid),
        facts.get_for_process("ids", pid),
    ) else {
        return ProcessOwner::Unknown;
    };
    let mut ids = ids.split_whitespace();
    let first = ids.next();
    let mode = facts
        .get_for_process("program", pid)
        .and_then(|mode| u32::from_str_radix(mode, 8).ok());
    if ids.any(|id| Some(id) != first) || mode.is_some_and(|mode| mode & SETUID_BIT != 0) {
        return ProcessOwner::Elevated;
    }
    // `sudo` runs as root while it asks for a password. Only its program file shows that.
    if first == Some("0") && mode.is_none() {
        ProcessOwner::Unknown
    } else {
        ProcessOwner::User(name.to_owned())
    }
}

/// Returns whether this user owns a directory of the packages for the replicated log or for backups.
pub fn owns_package_directory(facts: &MachineFacts, user: &str) -> bool {
    PACKAGE_DIRS
        .iter()
        .any(|path| facts.owner_of(path) == Some(user))
}

/// Returns whether a unit runs Aurora as this user, by the output of `systemctl show -p Id -p User -p ExecStart`.
pub fn unit_runs_as(properties: &str, user: &str) -> bool {
    let [id, start, runs_as] = ["Id=", "ExecStart=", "User="]
        .map(|name| properties.lines().find_map(|line| line.strip_prefix(name)));
    let mut names = id.into_iter().chain(start);
    runs_as == Some(user) && names.any(|name| name.to_ascii_lowercase().contains("aurora"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn setuid_process_does_not_count_as_root() {
        let is = |name: &str| ProcessOwner::User(name.to_owned());
        for (facts, expected, why) in [
            (
                "owner 7\troot\nids 7\t0 0 0 0\nprogram 7\t755",
                is("root"),
                "root's own",
            ),
            (
                "owner 7\taurora\nids 7\t9 9 9 9",
                is("aurora"),
                "another user's program cannot be seen",
            ),
            (
                "owner 7\troot\nids 7\t5 0 0 0\nprogram 7\t4755",
                ProcessOwner::Elevated,
                "su that asks for a password",
            ),
            (
                "owner 7\troot\nids 7\t0 0 0 0\nprogram 7\t4755",
                ProcessOwner::Elevated,
                "sudo that asks for a password",
            ),
            (
                "owner 7\troot\nids 7\t0 0 0 0",
                ProcessOwner::Unknown,
                "perhaps sudo, looked at by an ordinary user",
            ),
            (
                "owner 8\troot\nids 8\t0 0 0 0\nprogram 8\t755",
                ProcessOwner::Unknown,
                "it is gone",
            ),
        ] {
            assert_eq!(
                process_owner(&MachineFacts::parse(facts), 7),
                expected,
                "{why}"
            );
        }
    }

    #[test]
    fn only_package_directories_and_scheduler_units_confirm_a_user() {
        let facts = MachineFacts::parse(
            "there /var/lib/aurora/scheduler/db\taurora\nthere /etc/init.d/aurora\tgames",
        );
        assert!(
            owns_package_directory(&facts, "aurora")
                && !owns_package_directory(&facts, "games")
                && !owns_package_directory(&facts, "yes")
        );
        let properties =
            "Id=aurora-scheduler.service\nUser=aurora\nExecStart={ path=/x ; argv[]=/x }\n";
        assert!(unit_runs_as(properties, "aurora") && !unit_runs_as(properties, "games"));
        assert!(
            !unit_runs_as("Id=web.service\nUser=www\nExecStart={ path=/x }\n", "www"),
            "a service of something else"
        );
        assert!(!unit_runs_as("Id=atd.service\nUser=\n", "games"));
    }
}
