//! Reads the processes of this machine from `/proc`.

use std::{fs, path::Path};

use super::{HostError, disk::io_error};
pub(super) use crate::file_locks::{holder_in, mounted, numbers};

/// Maximum number of processes; far above the usual `pid_max`.
const PROCESSES_MAX: usize = 262_144;
/// Length of the command line that kernels before 4.2 show: one page.
const PAGE_BYTES: usize = 4_096;
/// Ticks per second in `/proc/PID/stat` (`USER_HZ`): 100 on every Linux architecture.
const TICKS: i64 = 100;

/// The kernel's list of mount points.
const MOUNTS: &str = "/proc/self/mountinfo";

/// One process.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Proc {
    /// Its id.
    pub pid: i32,
    /// Id of its parent.
    pub parent: i32,
    /// Id of its session.
    pub session: i32,
    /// Whether it is a zombie: it has ended, but its parent has not read its exit code.
    pub zombie: bool,
    /// Start time in milliseconds since the epoch; depends on the system clock.
    pub started_ms: i64,
    /// Its command line; invalid UTF-8 is replaced.
    pub args: Vec<String>,
}

impl Proc {
    /// Returns the command line as one text.
    pub fn command_line(&self) -> String {
        self.args.join(" ")
    }

    /// Returns whether the command line may be longer than shown.
    pub fn is_cut_off(&self) -> bool {
        // The final zero byte of the last argument may be missing.
        let bytes: usize = self.args.iter().map(|arg| arg.len() + 1).sum();
        bytes == PAGE_BYTES || bytes == PAGE_BYTES + 1
    }

    /// Returns whether the command line contains a text; `None` if it may be in the missing part.
    pub fn has(&self, text: &str) -> Option<bool> {
        let found = self.command_line().contains(text);
        if found || !self.is_cut_off() || is_class(text) && self.runs_something_else() {
            return Some(found);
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
                own => return is_class(own),
            }
        }
        false
    }
}

/// Returns whether this is the name of a Java class in a package.
pub(super) fn is_class(text: &str) -> bool {
    text.contains('.')
        && text.split('.').all(|part| {
            !part.is_empty()
                && part
                    .chars()
                    .all(|c| c.is_ascii_alphanumeric() || "_$-".contains(c))
        })
}

pub(super) fn all() -> Result<Vec<Proc>, HostError> {
    // With the mount option `hidepid`, processes of other users are hidden, so an empty result would mean
    // nothing.
    if fs::read("/proc/1/stat").is_err() {
        let why = "processes of other users are hidden from this user".to_owned();
        return Err(HostError::Io {
            doing: "look at",
            path: "/proc".to_owned(),
            why,
        });
    }
    let booted_ms = booted_ms();
    let names = fs::read_dir("/proc").map_err(io_error("list", Path::new("/proc")))?;
    let pids = names
        .flatten()
        .filter_map(|name| name.file_name().to_str()?.parse().ok());
    Ok(pids
        .take(PROCESSES_MAX)
        .filter_map(|pid| one(pid, booted_ms))
        .collect())
}

/// Reads one process; `None` if it has ended.
fn one(pid: i32, booted_ms: i64) -> Option<Proc> {
    let stat = fs::read(format!("/proc/{pid}/stat")).ok()?;
    let command_line = fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
    from_stat(pid, &stat, shown(&command_line), booted_ms)
}

/// Splits a command line into its arguments.
pub(super) fn shown(command_line: &[u8]) -> Vec<String> {
    let args = command_line.strip_suffix(b"\0").unwrap_or(command_line);
    if args.is_empty() {
        return Vec::new();
    }
    args.split(|byte| *byte == 0)
        .map(|arg| String::from_utf8_lossy(arg).into_owned())
        .collect()
}

/// Parses a process from its `stat` file.
pub(super) fn from_stat(pid: i32, stat: &[u8], args: Vec<String>, booted_ms: i64) -> Option<Proc> {
    // The name in parentheses may itself contain parentheses and spaces, so the fields start after the last
    // parenthesis.
    let after = stat.iter().rposition(|byte| *byte == b')')?;
    let fields = String::from_utf8_lossy(stat.get(after + 1..)?).into_owned();
    let fields: Vec<&str> = fields.split_ascii_whitespace().collect();
    let number = |at: usize| fields.get(at).and_then(|text| text.parse::<i64>().ok());
    Some(Proc {
        pid,
        zombie: matches!(fields.first(), Some(&("Z" | "X"))),
        parent: number(1).and_then(|id| i32::try_from(id).ok())?,
        session: number(3).and_then(|id| i32::try_from(id).ok())?,
        started_ms: booted_ms + number(19)? * 1000 / TICKS,
        args,
    })
}

fn booted_ms() -> i64 {
    let stat = fs::read_to_string("/proc/stat").unwrap_or_default();
    let seconds = stat
        .lines()
        .find_map(|line| line.strip_prefix("btime ")?.trim().parse::<i64>().ok());
    seconds.unwrap_or(0) * 1000
}

fn kernel_list(path: &str) -> Result<String, HostError> {
    fs::read_to_string(path).map_err(io_error("read", Path::new(path)))
}

/// Returns the process with a lock on this file, after following links.
pub(super) fn lock_holder(path: &Path, device: u64, inode: u64) -> Result<Option<i32>, HostError> {
    let (locks, mounts) = (kernel_list("/proc/locks")?, kernel_list(MOUNTS)?);
    let path = fs::canonicalize(path).map_err(io_error("follow", path))?;
    Ok(holder_in(
        &locks,
        inode,
        &[numbers(device), mounted(&mounts, &path.to_string_lossy())],
    ))
}

/// Returns whether a path is a mount point, without following a link.
pub(super) fn is_mount_point(path: &Path) -> Result<bool, HostError> {
    let mounts = kernel_list(MOUNTS)?;
    // The parent directory may be a link.
    let real = match (path.parent().map(fs::canonicalize), path.file_name()) {
        (Some(Ok(above)), Some(name)) => above.join(name),
        (Some(Err(error)), _) if error.kind() != std::io::ErrorKind::NotFound => {
            return Err(io_error("follow", path)(error));
        }
        _ => return Ok(false),
    };
    let mut points = mounts.lines().filter_map(|line| line.split(' ').nth(4));
    Ok(points.any(|point| unescaped(point) == real.as_os_str().as_encoded_bytes()))
}

/// Decodes a path from the kernel's lists, where spaces and backslashes are octal numbers.
pub(super) fn unescaped(listed: &str) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut rest = listed;
    while let Some((before, after)) = rest.split_once('\\') {
        bytes.extend_from_slice(before.as_bytes());
        let digits = after
            .get(..3)
            .and_then(|digits| u8::from_str_radix(digits, 8).ok());
        bytes.push(digits.unwrap_or(b'\\'));
        rest = if digits.is_some() {
            after.get(3..).unwrap_or_default()
        } else {
            after
        };
    }
    bytes.extend_from_slice(rest.as_bytes());
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_cut_off_is_not_known() {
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
            from_stat(7, stat, args, 0).unwrap()
        };
        let scheduler = "org.apache.aurora.scheduler.app.SchedulerMain";
        let has = |program: &str, class: &str, len| process(program, class, len).has(scheduler);
        assert_eq!(has("/usr/bin/java", scheduler, PAGE_BYTES), None);
        assert_eq!(has("/usr/bin/java", scheduler, 2 * PAGE_BYTES), Some(false));
        assert_eq!(has("/usr/bin/python3", scheduler, PAGE_BYTES), Some(false));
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
            assert!(process.is_cut_off());
            process
        };
        assert_eq!(short("org.example.Other").has(scheduler), Some(false));
        assert_eq!(short(scheduler).has(scheduler), Some(true));
        assert_eq!(short(scheduler).has("-cluster_name=west"), None);
    }
}
