//! Collects facts about a replica's directory: owner, lock and free space.
//!
//! The files are not opened. Owners and modes come from stat(2), free space from statvfs(2), users and groups from
//! `/etc/passwd` and `/etc/group`, the lock's owner from `/proc/locks`, and its program from `/proc/PID/comm`.

use std::{fs, path::Path};

use hosts::file_locks::{device_numbers, find_lock_holder, mount_device};
use rustix::fs::{AtFlags, CWD, FileType, Stat, StatVfsMountFlags, statat, statvfs};

use logs::replog::{Account, DirEntryInfo, DirEntryKind, DirectoryInfo, LockStatus};

/// Maximum number of names in one directory.
const NAMES_MAX: usize = 100_000;

/// Collects the facts about the directory at `path`. `expected_user` is the scheduler's user, by name or id, if
/// known.
pub fn read_directory_info(path: &Path, expected_user: Option<&str>) -> DirectoryInfo {
    let mut info = DirectoryInfo {
        path: path.display().to_string(),
        expected_user: expected_user.map(str::to_owned),
        ..DirectoryInfo::default()
    };
    let passwd = fs::read_to_string("/etc/passwd").unwrap_or_default();
    // Follows a link to the directory, as a replica does.
    match statat(CWD, path, AtFlags::empty()) {
        Ok(stat) => {
            info.directory = Some(entry_info(".", &stat, &passwd));
            info.problem = (entry_kind(&stat) != DirEntryKind::Directory)
                .then(|| "not a directory".to_owned());
        }
        Err(error) => {
            info.problem = Some(format!("cannot be read: {}", std::io::Error::from(error)));
        }
    }
    if info.problem.is_some() {
        info.check(None);
        return info;
    }
    if let Ok(file_system) = statvfs(path) {
        info.free_bytes = Some(file_system.f_bavail.saturating_mul(file_system.f_frsize));
        info.read_only_fs = file_system.f_flag.contains(StatVfsMountFlags::RDONLY);
    }
    match fs::read_dir(path) {
        Ok(entries) => {
            info.lock = LockStatus::NoFile;
            for entry in entries.flatten().take(NAMES_MAX) {
                let name = entry.file_name().to_string_lossy().into_owned();
                let Ok(own) = statat(CWD, entry.path(), AtFlags::SYMLINK_NOFOLLOW) else {
                    continue;
                };
                // A replica also follows links to files, including the lock.
                let target = match entry_kind(&own) {
                    DirEntryKind::Link => statat(CWD, entry.path(), AtFlags::empty()).ok(),
                    _ => None,
                };
                let stat = target.as_ref().unwrap_or(&own);
                if name == "LOCK" {
                    info.lock = lock_status(&entry.path(), stat.st_dev, stat.st_ino);
                }
                let leads_to = target.as_ref().map(entry_kind);
                info.files.push(DirEntryInfo {
                    sort: entry_kind(&own),
                    leads_to,
                    ..entry_info(&name, stat, &passwd)
                });
            }
        }
        Err(error) => info.problem = Some(format!("cannot be listed: {error}")),
    }
    info.files.sort_by(|a, b| a.name.cmp(&b.name));
    let expected = expected_user.and_then(|user| find_account(user, &passwd));
    info.check(expected.as_ref());
    info
}

fn entry_kind(stat: &Stat) -> DirEntryKind {
    match FileType::from_raw_mode(stat.st_mode) {
        FileType::RegularFile => DirEntryKind::File,
        FileType::Directory => DirEntryKind::Directory,
        FileType::Symlink => DirEntryKind::Link,
        FileType::Fifo => DirEntryKind::Pipe,
        FileType::Socket => DirEntryKind::Socket,
        _ => DirEntryKind::Device,
    }
}

fn entry_info(name: &str, stat: &Stat, passwd: &str) -> DirEntryInfo {
    DirEntryInfo {
        name: name.to_owned(),
        sort: entry_kind(stat),
        leads_to: None,
        len: u64::try_from(stat.st_size).unwrap_or(0),
        disk_bytes: u64::try_from(stat.st_blocks)
            .unwrap_or(0)
            .saturating_mul(512),
        uid: stat.st_uid,
        gid: stat.st_gid,
        owner: parse_passwd(passwd)
            .find(|user| user.uid == stat.st_uid)
            .map_or_else(|| stat.st_uid.to_string(), |user| user.name.to_owned()),
        mode: stat.st_mode & 0o7777,
        modified_ms: stat
            .st_mtime
            .saturating_mul(1000)
            .saturating_add(i64::try_from(stat.st_mtime_nsec).unwrap_or(0) / 1_000_000),
    }
}

/// Returns a user by name or id, with the groups in `/etc/group` (name, password, id, members).
fn find_account(name_or_id: &str, passwd: &str) -> Option<Account> {
    let Some(User { name, uid, gid }) = find_user(name_or_id, passwd) else {
        return name_or_id.parse().ok().map(|uid| Account {
            uid,
            groups: Vec::new(),
        });
    };
    let list = fs::read_to_string("/etc/group").unwrap_or_default();
    let groups = list.lines().filter_map(|line| {
        let fields: Vec<&str> = line.split(':').collect();
        let member = fields.get(3)?.split(',').any(|member| member == name);
        member.then(|| fields.get(2)?.parse().ok()).flatten()
    });
    Some(Account {
        uid,
        groups: groups.chain([gid]).collect(),
    })
}

/// Returns user id and group id, by name or id, if `/etc/passwd` has the user.
pub fn user_and_group(name_or_id: &str) -> Option<(u32, u32)> {
    let passwd = fs::read_to_string("/etc/passwd").unwrap_or_default();
    find_user(name_or_id, &passwd).map(|user| (user.uid, user.gid))
}

fn find_user<'a>(name_or_id: &str, passwd: &'a str) -> Option<User<'a>> {
    parse_passwd(passwd).find(|user| user.name == name_or_id || user.uid.to_string() == name_or_id)
}

/// A line of `/etc/passwd`: name, password, user id, group id.
struct User<'a> {
    name: &'a str,
    uid: u32,
    gid: u32,
}

fn parse_passwd(passwd: &str) -> impl Iterator<Item = User<'_>> {
    passwd.lines().filter_map(|line| {
        let mut fields = line.split(':');
        let (name, uid, gid) = (fields.next()?, fields.nth(1)?, fields.next()?);
        Some(User {
            name,
            uid: uid.parse().ok()?,
            gid: gid.parse().ok()?,
        })
    })
}

/// A pid of -1 or 0 means a process outside this namespace (proc(5)).
fn lock_status(path: &Path, device: u64, inode: u64) -> LockStatus {
    let texts = ["/proc/locks", "/proc/self/mountinfo"]
        .map(|from| fs::read_to_string(from).map_err(|error| format!("{from}: {error}")));
    let (locks, mounts) = match texts {
        [Ok(locks), Ok(mounts)] => (locks, mounts),
        [Err(why), _] | [_, Err(why)] => return LockStatus::Unknown { why },
    };
    let real = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
    let Some(pid) = find_lock_holder(
        &locks,
        inode,
        &[
            device_numbers(device),
            mount_device(&mounts, &real.to_string_lossy()),
        ],
    ) else {
        return LockStatus::Free;
    };
    let pid = Some(pid).filter(|pid| *pid > 0);
    let program = pid.and_then(|pid| fs::read_to_string(format!("/proc/{pid}/comm")).ok());
    LockStatus::Held {
        pid,
        program: program.map(|name| name.trim_end().to_owned()),
    }
}
