//! `recovery_memory`: warns if this machine may run out of memory during a recovery.

use std::path::Path;

use crate::{
    outputs::{BackupList, ReplicaOutputs},
    plans::listed_backups,
};
use actions::prelude::*;

const MB: u64 = 1 << 20;

fields! {
    /// Estimates the memory that Firstlight needs, from the sizes of the newest backup and of the logs. It compares that
    /// with the free memory, and with the limits of the process and its control groups. It always passes. Output
    /// `warning`: only if the memory may not be enough.
    pub struct RecoveryMemory {
        /// The register of `backups`.
        pub backups: String,
        /// The register of `replica`.
        pub replicas: String,
    }
}

outputs! {
    struct Outputs {
        warning: Option<String>,
    }
}

impl Spec for RecoveryMemory {
    fn outputs(&self) -> OutputType {
        OutputType::of::<Outputs>()
    }

    fn describe(&self) -> String {
        "compare the memory that the recovery needs with what this machine has".to_owned()
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        [
            read_as::<BackupList>([&self.backups]),
            read_as::<ReplicaOutputs>([&self.replicas]),
        ]
        .concat()
    }
}

impl Probe for RecoveryMemory {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let newest = listed_backups(context, &self.backups)
            .into_iter()
            .min_by_key(|entry| entry.rank)
            .unwrap_or_default();
        let logs = context
            .results::<ReplicaOutputs>(&self.replicas)
            .filter_map(|(_, read)| Some(read.summary?.content.bytes));
        let needed = estimate(
            newest.bytes.unwrap_or(0),
            newest.tasks.unwrap_or(0),
            logs.sum(),
        );
        let room = room(&|path| std::fs::read_to_string(path).ok());
        let has = room.map_or_else(
            || "it is unknown how much is free".to_owned(),
            |(bytes, limit)| format!("{limit} allows {} MB", bytes / MB),
        );
        let seen = format!(
            "Firstlight may need {} MB of memory, and {has}",
            needed / MB
        );
        let warning = room
            .is_some_and(|(bytes, _)| bytes < needed)
            .then(|| seen.clone());
        Ok(Report::passes(seen).with_outputs(Outputs { warning }.into()))
    }
}

/// A little more than the peak of `cargo bench recovery`.
fn estimate(backup_bytes: u64, tasks: u64, log_bytes: u64) -> u64 {
    80 * MB + 3 * backup_bytes + 1_500 * tasks + 2 * log_bytes
}

/// Returns how large this process can become, and what limits it.
fn room(read: &dyn Fn(&Path) -> Option<String>) -> Option<(u64, &'static str)> {
    let number = |path: &Path, key: &str| {
        read(path)?
            .lines()
            .find_map(|line| line.strip_prefix(key))?
            .split_whitespace()
            .next()?
            .parse::<u64>()
            .ok()
    };
    let own = |key| number(Path::new("/proc/self/status"), key).unwrap_or(0) * 1024;
    let used = own("RssAnon:");
    let mut limits = vec![(
        number(Path::new("/proc/meminfo"), "MemAvailable:").map(|kb| kb * 1024 + used),
        "the free memory of this machine",
    )];
    for (name, counted, words) in [
        ("Max address space", "VmSize:", "its limit (ulimit -v)"),
        ("Max data size", "VmData:", "its limit (ulimit -d)"),
    ] {
        limits.push((
            number(Path::new("/proc/self/limits"), name)
                .map(|limit| limit.saturating_add(used).saturating_sub(own(counted))),
            words,
        ));
    }
    for line in read(Path::new("/proc/self/cgroup"))
        .unwrap_or_default()
        .lines()
    {
        let (group, root, file, key) = match line.splitn(3, ':').collect::<Vec<_>>()[..] {
            [_, "", group] => (group, "/sys/fs/cgroup", "memory.max", "anon "),
            [_, "memory", group] => (
                group,
                "/sys/fs/cgroup/memory",
                "memory.limit_in_bytes",
                "total_rss ",
            ),
            _ => continue,
        };
        for dir in Path::new(group.trim_start_matches('/'))
            .ancestors()
            .map(|dir| Path::new(root).join(dir))
        {
            let others = number(&dir.join("memory.stat"), key)
                .unwrap_or(0)
                .saturating_sub(used);
            limits.push((
                number(&dir.join(file), "").map(|limit| limit.saturating_sub(others)),
                "its control group",
            ));
        }
    }
    limits
        .into_iter()
        .filter_map(|(bytes, words)| Some((bytes?, words)))
        .min()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tightest_limit_counts() {
        let mut files = vec![
            ("/proc/self/status", "VmData:\t3 kB\nRssAnon:\t1 kB"),
            ("/proc/self/cgroup", "4:memory:/docker/x\n0::/a/b"),
            ("/sys/fs/cgroup/a/memory.stat", "anon 1124\nfile 9"),
        ];
        for (file, expected) in [
            (("/sys/fs/cgroup/a/b/memory.max", "max"), None),
            (
                ("/proc/meminfo", "MemFree: 1 kB\nMemAvailable:  99 kB"),
                Some(102_400),
            ),
            (("/sys/fs/cgroup/a/memory.max", "90000"), Some(89_900)),
            (
                ("/sys/fs/cgroup/memory/memory.limit_in_bytes", "80000"),
                Some(80_000),
            ),
            (
                (
                    "/proc/self/limits",
                    "Max data size  9048  unlimited\nMax address space  unlimited  unlimited",
                ),
                Some(7_000),
            ),
        ] {
            files.push(file);
            let read = |path: &Path| {
                files
                    .iter()
                    .find(|(name, _)| Path::new(name) == path)
                    .map(|(_, text)| (*text).to_owned())
            };
            assert_eq!(room(&read).map(|(bytes, _)| bytes), expected, "{file:?}");
        }
    }
}
