//! Finds the process that holds a lock on a file, from the kernel's lists of locks and mounts (proc(5)).

/// Returns major and minor number of a device.
pub fn device_numbers(device: u64) -> Option<(u32, u32)> {
    Some((rustix::fs::major(device), rustix::fs::minor(device)))
}

/// Returns the device number of the file system for an absolute path without links, from
/// `/proc/self/mountinfo`. On btrfs, files have other device numbers than the file system, and locks are listed
/// with the file system's.
pub fn mount_device(mounts: &str, path: &str) -> Option<(u32, u32)> {
    let candidates = mounts.lines().filter_map(|line| {
        let mut fields = line.split(' ').skip(2);
        let (numbers, mount_point) = (fields.next()?, fields.nth(1)?.replace("\\040", " "));
        let rest = path.strip_prefix(mount_point.trim_end_matches('/'))?;
        (rest.is_empty() || rest.starts_with('/')).then_some((mount_point.len(), numbers))
    });
    // If two are mounted at the same place, the later one counts.
    let (_, numbers) = candidates.max_by_key(|(len, _)| *len)?;
    let (major, minor) = numbers.split_once(':')?;
    Some((major.parse().ok()?, minor.parse().ok()?))
}

/// Returns the process that holds a lock on this inode on one of these devices, from the text of `/proc/locks`.
/// Its sixth field is `major:minor:inode`, with hexadecimal device numbers.
pub fn find_lock_holder(locks: &str, inode: u64, devices: &[Option<(u32, u32)>]) -> Option<i32> {
    let ids: Vec<String> = devices
        .iter()
        .flatten()
        .map(|(major, minor)| format!("{major:02x}:{minor:02x}:{inode}"))
        .collect();
    locks.lines().find_map(|line| {
        let fields: Vec<&str> = line
            .split_ascii_whitespace()
            .filter(|field| *field != "->")
            .collect();
        let file = fields.get(5)?;
        ids.iter().find(|ids| ids == file)?;
        fields.get(4)?.parse().ok()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// On btrfs, the files are on device 0:42, and the kernel lists their locks under 0:41.
    #[test]
    fn a_lock_is_found_under_the_device_of_the_mount() {
        let mounts = "22 1 254:1 / / rw - ext4 /dev/vda1 rw\n30 22 0:41 /log /var/lib/se\\040rvice rw - btrfs /dev/vdb rw\n\
                      31 22 8:1 / /var/lib/se rw - ext4 /dev/sda1 rw\n";
        let locks = "1: POSIX  ADVISORY  WRITE 77 00:29:259 0 EOF\n1: -> POSIX  ADVISORY  WRITE 78 fe:01:259 0 EOF\n";
        let holder = |path: &str, device| {
            find_lock_holder(
                locks,
                259,
                &[device_numbers(device), mount_device(mounts, path)],
            )
        };
        assert_eq!(holder("/var/lib/se rvice/db/LOCK", 42), Some(77));
        assert_eq!(holder("/var/lib/service/db/LOCK", 0xfe01), Some(78));
        assert_eq!(holder("/var/lib/se/db/LOCK", 0x801), None);
        assert_eq!(
            (
                mount_device(mounts, "/var/lib/service"),
                mount_device("", "/x")
            ),
            (Some((254, 1)), None)
        );
    }
}
