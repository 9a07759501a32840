//! Warns if this machine may run out of memory during a recovery.

use std::path::Path;

use crate::outputs::BackupEntry;

const MB: u64 = 1 << 20;

/// Compares the need for this backup and these logs with the free memory, and with the limits of the process and its
/// control groups.
pub(crate) fn shortage(backup: Option<&BackupEntry>, log_bytes: u64) -> Option<String> {
    let needed = estimate(
        backup.and_then(|backup| backup.bytes).unwrap_or(0),
        backup.and_then(|backup| backup.tasks).unwrap_or(0),
        log_bytes,
    );
    let (bytes, limit) = room(&|path| std::fs::read_to_string(path).ok())?;
    (bytes < needed).then(|| {
        format!(
            "Firstlight may need {} MB of memory, and {limit} allows {} MB",
            needed / MB,
            bytes / MB
        )
    })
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
