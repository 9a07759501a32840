//! Facts about a machine, as a script prints them in lines of the form `key<TAB>value`.

use std::collections::BTreeMap;

use runbook::inventory::{ServiceManager, UNSEEN};
use text::units::zone;

/// Maximum number of lines to read. A machine has a few dozen.
const LINES_MAX: usize = 4_000;

/// Facts about a machine by name.
#[derive(Default)]
pub struct MachineFacts(BTreeMap<String, String>);

impl MachineFacts {
    /// Parses the script's output. Lines of another form come from the login, and are ignored.
    pub fn parse(text: &str) -> Self {
        let lines = text
            .lines()
            .take(LINES_MAX)
            .filter_map(|line| line.split_once('\t'));
        Self(
            lines
                .map(|(key, value)| (key.to_owned(), value.trim().to_owned()))
                .collect(),
        )
    }

    /// Adds the facts about a process that an earlier run of the script found.
    pub fn add_process(&mut self, pid: i32, earlier: &Self) {
        for (key, value) in &earlier.0 {
            if key.ends_with(&format!(" {pid}")) {
                self.0.insert(key.clone(), value.clone());
            }
        }
    }

    /// Adds all facts of another run of the script.
    pub fn extend(&mut self, other: Self) {
        self.0.extend(other.0);
    }

    /// Returns a fact about the machine.
    pub fn get(&self, key: &str) -> Option<&str> {
        self.0
            .get(key)
            .map(String::as_str)
            .filter(|value| !value.is_empty())
    }

    /// A package also installs files for managers that the host does not use.
    pub fn may_run(&self, manager: ServiceManager) -> bool {
        match manager {
            ServiceManager::Systemd => self.get("first").is_none_or(|first| first == "systemd"),
            ServiceManager::Upstart => self.get("upstart").is_some(),
            ServiceManager::Runit => self.get("runit").is_some(),
            ServiceManager::Sysv | ServiceManager::Supervisor => true,
        }
    }

    /// Returns a fact about a process.
    pub fn get_for_process(&self, key: &str, pid: i32) -> Option<&str> {
        self.get(&format!("{key} {pid}"))
    }

    /// Returns whether a process has its own network, as in a container. Its addresses are then not the machine's.
    pub fn has_own_network(&self, pid: i32) -> bool {
        matches!((self.get("network"), self.get_for_process("network", pid)), (Some(own), Some(its)) if own != its)
    }

    /// Returns those of these paths that exist below `root`.
    pub fn existing_paths(&self, root: &str, candidates: &[&str]) -> Vec<String> {
        let paths = candidates
            .iter()
            .map(|candidate| format!("{root}{candidate}"));
        paths.filter(|path| self.owner_of(path).is_some()).collect()
    }

    /// Returns the owner of a path of the packages: `yes` if it is unknown, none if the path does not exist.
    pub fn owner_of(&self, path: &str) -> Option<&str> {
        self.get(&format!("there {path}"))
    }

    /// Returns the time zone of the machine or the process, in the inventory's form. Returns [`UNSEEN`] if the zone is
    /// not recognised.
    pub fn zone(&self, pid: Option<i32>) -> Option<String> {
        let own = pid.and_then(|pid| self.get_for_process("zone", pid));
        let linked = self
            .get("localtime")
            .and_then(|link| Some(link.split_once("zoneinfo/")?.1));
        let zone = own.or(linked).or_else(|| self.get("timezone"))?;
        Some(zone::from_jvm_tz(zone).unwrap_or_else(|| UNSEEN.to_owned()))
    }

    /// Returns the seconds that its clock is ahead of ours. Our clock showed these times before and after the script,
    /// so a smaller difference counts as none.
    pub fn clock_ahead_secs(&self, before_ms: i64, after_ms: i64) -> Option<i64> {
        let clock_ms = self.get("clock")?.parse::<i64>().ok()?.checked_mul(1000)?;
        // Its clock shows whole seconds.
        let ahead = if clock_ms > after_ms {
            clock_ms - after_ms
        } else if clock_ms + 1000 < before_ms {
            clock_ms + 1000 - before_ms
        } else {
            0
        };
        Some(ahead / 1000)
    }
}

/// True for a unit of systemd that is not the service of a program in it.
pub fn starts_other_programs(unit: &str) -> bool {
    [
        "user@",
        "ssh",
        "docker",
        "containerd",
        "cron",
        "supervisor",
        "runit",
        "monit",
        "rc-local",
    ]
    .iter()
    .any(|other| unit.starts_with(other))
}

/// Maximum offset of a clock, in seconds. The names of backups and the comparison of logs depend on clocks.
pub const CLOCK_SECS_MAX: i64 = 5;

/// Describes the offset of a clock, such as `59 s ahead of this machine's`.
pub fn describe_clock_offset(ahead_secs: i64) -> String {
    let side = if ahead_secs < 0 { "behind" } else { "ahead of" };
    format!("{} s {side} this machine's", ahead_secs.abs())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_facts_and_ignores_a_login_banner() {
        let facts = MachineFacts::parse(
            "Welcome!\nclock\t1000\nlocaltime\t/usr/share/zoneinfo/Europe/Berlin\nowner 7\taurora\nout 7\t\n",
        );
        assert_eq!(
            (
                facts.get("clock"),
                facts.get_for_process("owner", 7),
                facts.get_for_process("out", 7)
            ),
            (Some("1000"), Some("aurora"), None)
        );
        assert_eq!(facts.zone(Some(7)).as_deref(), Some("Europe/Berlin"));
        let facts_with =
            |its: &str| MachineFacts::parse(&format!("network\tnet:[1]\nnetwork 7\t{its}"));
        assert!(
            facts_with("net:[2]").has_own_network(7)
                && !facts_with("net:[1]").has_own_network(7)
                && !facts_with("").has_own_network(7)
        );
        assert_eq!(
            MachineFacts::parse("timezone\t$(reboot)")
                .zone(None)
                .as_deref(),
            Some(UNSEEN)
        );
        assert_eq!(
            MachineFacts::parse("zone 3\tJST-9")
                .zone(Some(3))
                .as_deref(),
            Some("+09:00")
        );
        assert_eq!(
            MachineFacts::parse("timezone\tUTC\nzone 3\t:Asia/Tokyo")
                .zone(Some(3))
                .as_deref(),
            Some("Asia/Tokyo")
        );
    }

    #[test]
    fn clock_offset_excludes_the_round_trip() {
        let facts = MachineFacts::parse("clock\t1000");
        for (before, after, ahead) in [
            (1_000_200, 1_000_400, 0),
            (998_000, 1_003_000, 0),
            (1_000_900, 1_001_100, 0),
            (940_000, 940_100, 59),
            (1_060_000, 1_060_100, -59),
        ] {
            assert_eq!(
                facts.clock_ahead_secs(before, after),
                Some(ahead),
                "{before} {after}"
            );
        }
        assert_eq!(
            MachineFacts::parse("clock\tsoon").clock_ahead_secs(0, 1),
            None
        );
    }
}
