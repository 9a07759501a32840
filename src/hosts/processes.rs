//! Reads the processes of this machine from `/proc`.

use std::{fs, path::Path};

use crate::{
    HostError, Result,
    disk::{self, io_error},
    file_locks::{device_numbers, find_lock_holder, mount_device},
    host::PROCESSES_HIDDEN,
};

/// Maximum number of processes; far above the usual `pid_max`.
const PROCESSES_MAX: usize = 262_144;
/// Length of the command line that kernels before 4.2 show: one page.
const PAGE_BYTES: usize = 4_096;
/// Ticks per second in `/proc/PID/stat` (`USER_HZ`): 100 on every Linux architecture.
const TICKS_PER_SECOND: i64 = 100;

/// One process.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProcessInfo {
    pub pid: i32,
    /// Id of its parent.
    pub parent: i32,
    /// Id of its session.
    pub session: i32,
    /// Whether it is a zombie: it has ended, but its parent has not read its exit code.
    pub is_zombie: bool,
    /// Start time in milliseconds since the epoch; depends on the system clock.
    pub started_ms: i64,
    /// Its command line; invalid UTF-8 is replaced.
    pub args: Vec<String>,
}

impl ProcessInfo {
    /// Returns the command line as one text.
    pub fn command_line(&self) -> String {
        self.args.join(" ")
    }

    /// Returns whether the command line may be longer than shown.
    pub fn may_be_truncated(&self) -> bool {
        // The final zero byte of the last argument may be missing.
        let bytes: usize = self.args.iter().map(|arg| arg.len() + 1).sum();
        bytes == PAGE_BYTES || bytes == PAGE_BYTES + 1
    }

    /// Returns whether the command line contains a text; `None` if it may be in the missing part.
    pub fn command_line_contains(&self, text: &str) -> Option<bool> {
        let contains = self.command_line().contains(text);
        if contains || !self.may_be_truncated() || is_java_class(text) && self.runs_something_else()
        {
            return Some(contains);
        }
        None
    }

    /// Returns whether this is certainly another program: not Java, or Java with a visible main class.
    fn runs_something_else(&self) -> bool {
        let mut args = self.args.iter().map(String::as_str);
        let program = args
            .next()
            .and_then(|program| program.rsplit('/').next())
            .unwrap_or_default();
        if !program.contains("java") && program != "jsvc" {
            return true;
        }
        // The last argument may be incomplete.
        args.next_back();
        while let Some(arg) = args.next() {
            match arg {
                "-cp" | "-classpath" | "--class-path" | "-p" | "--module-path"
                | "--add-modules" => drop(args.next()),
                option if option.starts_with('-') => {}
                main_class => return is_java_class(main_class),
            }
        }
        false
    }
}

/// Returns whether this is the name of a Java class in a package.
pub(super) fn is_java_class(text: &str) -> bool {
    text.contains('.')
        && text.split('.').all(|part| {
            !part.is_empty()
                && part
                    .chars()
                    .all(|c| c.is_ascii_alphanumeric() || "_$-".contains(c))
        })
}

pub(super) fn read_all() -> Result<Vec<ProcessInfo>> {
    // With the mount option `hidepid`, processes of other users are hidden, so an empty result would mean
    // nothing.
    if fs::read("/proc/1/stat").is_err() {
        return Err(HostError::io("look at", "/proc", PROCESSES_HIDDEN));
    }
    let booted_ms = boot_time_ms();
    let names = fs::read_dir("/proc").map_err(io_error("list", Path::new("/proc")))?;
    let pids = names
        .flatten()
        .filter_map(|name| name.file_name().to_str()?.parse().ok());
    Ok(pids
        .take(PROCESSES_MAX)
        .filter_map(|pid| read_process(pid, booted_ms))
        .collect())
}

/// Reads one process; `None` if it has ended.
fn read_process(pid: i32, booted_ms: i64) -> Option<ProcessInfo> {
    let stat = fs::read(format!("/proc/{pid}/stat")).ok()?;
    let command_line = fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
    parse_process(pid, &stat, split_args(&command_line, 0), booted_ms)
}

/// Splits a command line into its arguments, each of which ends with this byte.
pub(super) fn split_args(command_line: &[u8], end: u8) -> Vec<String> {
    let args = command_line.strip_suffix(&[end]).unwrap_or(command_line);
    if args.is_empty() {
        return Vec::new();
    }
    args.split(|byte| *byte == end)
        .map(|arg| String::from_utf8_lossy(arg).into_owned())
        .collect()
}

/// Parses a process from its `stat` file.
pub(super) fn parse_process(
    pid: i32,
    stat: &[u8],
    args: Vec<String>,
    booted_ms: i64,
) -> Option<ProcessInfo> {
    // The name in parentheses may itself contain parentheses and spaces, so the fields start after the last
    // parenthesis.
    let after = stat.iter().rposition(|byte| *byte == b')')?;
    let fields = String::from_utf8_lossy(stat.get(after + 1..)?);
    // The start time is the last field that is needed.
    let fields: Vec<&str> = fields.split_ascii_whitespace().take(20).collect();

    Some(ProcessInfo {
        pid,
        is_zombie: matches!(fields.first(), Some(&("Z" | "X"))),
        parent: fields.get(1)?.parse().ok()?,
        session: fields.get(3)?.parse().ok()?,
        started_ms: booted_ms + fields.get(19)?.parse::<i64>().ok()? * 1000 / TICKS_PER_SECOND,
        args,
    })
}

fn boot_time_ms() -> i64 {
    let stat = fs::read_to_string("/proc/stat").unwrap_or_default();
    let seconds = stat
        .lines()
        .find_map(|line| line.strip_prefix("btime ")?.trim().parse::<i64>().ok());
    seconds.unwrap_or(0) * 1000
}

fn read_proc_file(path: &str) -> Result<String> {
    fs::read_to_string(path).map_err(io_error("read", Path::new(path)))
}

/// Returns the process with a lock on this file, after following links.
pub(super) fn lock_holder(path: &Path) -> Result<Option<i32>> {
    let Some(stat) = disk::optional_stat(path, fs::metadata(path))? else {
        return Ok(None);
    };
    let (locks, mounts) = (
        read_proc_file("/proc/locks")?,
        read_proc_file("/proc/self/mountinfo")?,
    );
    let path = fs::canonicalize(path).map_err(io_error("follow", path))?;
    let devices = [
        device_numbers(stat.device),
        mount_device(&mounts, &path.to_string_lossy()),
    ];
    Ok(find_lock_holder(&locks, stat.inode, &devices))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_match_in_a_truncated_command_line_may_be_unknown() {
        let process = |program: &str, class: &str, len: usize| {
            let mut line = format!(
                "{program}\0-Xmx4g\0-cp\0{}\0{class}\0-x=1\0",
                "j.jar:".repeat(len / 6)
            );
            line.truncate(len);
            let args = line
                .trim_end_matches('\0')
                .split('\0')
                .map(str::to_owned)
                .collect();
            let stat = b"7 (java) S 1 7 7 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 5 0";
            parse_process(7, stat, args, 0).unwrap()
        };
        let service = "org.example.service.app.ServiceMain";
        let has = |program: &str, class: &str, len| {
            process(program, class, len).command_line_contains(service)
        };
        assert_eq!(has("/usr/bin/java", service, PAGE_BYTES), None);
        assert_eq!(has("/usr/bin/java", service, 2 * PAGE_BYTES), Some(false));
        assert_eq!(has("/usr/bin/python3", service, PAGE_BYTES), Some(false));
        let short = |class: &str| {
            let mut process = process("java", class, PAGE_BYTES);
            let jars = PAGE_BYTES - "java -Xmx4g -cp  ".len() - class.len() - " -x=12345".len();
            process.args = [
                "java",
                "-Xmx4g",
                "-cp",
                &"j".repeat(jars),
                class,
                "-x=12345",
            ]
            .map(str::to_owned)
            .to_vec();
            assert!(process.may_be_truncated());
            process
        };
        assert_eq!(
            short("org.example.Other").command_line_contains(service),
            Some(false)
        );
        assert_eq!(short(service).command_line_contains(service), Some(true));
        assert_eq!(
            short(service).command_line_contains("-cluster_name=west"),
            None
        );
    }
}
