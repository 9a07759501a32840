//! The files of an isolated practice: everything is read-only, and the places where programs meet are its own.

use std::{
    collections::{BTreeMap, BTreeSet},
    env,
    ffi::OsStr,
    fs::{self, File},
    os::{
        fd::{AsRawFd as _, OwnedFd},
        unix::{ffi::OsStrExt as _, fs::symlink},
    },
    path::{Path, PathBuf},
};

use anyhow::{Context as _, Result};
use rustix::{
    fs::{FileType, Mode, OFlags},
    io::Errno,
    mount::{self, MountFlags, MountPropagationFlags},
    thread::UnshareFlags,
};

use super::{Isolation, View, shown, unshare};

const EMPTIED: [&str; 3] = ["/tmp", "/var/tmp", "/run"];
const DEVICES: [&str; 6] = ["null", "zero", "full", "random", "urandom", "tty"];
const DEVICE_LINKS: [(&str, &str); 5] = [
    ("ptmx", "pts/ptmx"),
    ("fd", "/proc/self/fd"),
    ("stdin", "fd/0"),
    ("stdout", "fd/1"),
    ("stderr", "fd/2"),
];

#[derive(Clone, Copy, PartialEq)]
enum Access {
    ReadOnly,
    Device,
    Writable,
}

/// The mounts by their places, so that each comes after those above it. A source is open, because its path may get covered.
#[derive(Default)]
struct Mounts(BTreeMap<PathBuf, (OwnedFd, Access)>);

impl Mounts {
    fn add(&mut self, source: &Path, place: PathBuf, access: Access) -> Result<()> {
        let open = rustix::fs::open(source, OFlags::PATH | OFlags::CLOEXEC, Mode::empty());
        let open = open.with_context(|| format!("opening {}", source.display()))?;
        self.0.insert(place, (open, access));
        Ok(())
    }

    /// A path with a link is also shown under its real name.
    fn show(&mut self, path: &Path, access: Access, emptied: &[PathBuf]) -> Result<()> {
        let Ok(real) = path.canonicalize() else {
            return Ok(());
        };
        for place in [real, path.to_owned()] {
            let is_hidden = emptied
                .iter()
                .any(|dir| place.starts_with(dir) && place != *dir);
            if access == Access::Writable || is_hidden && !self.0.contains_key(&place) {
                self.add(path, place, access)?;
            }
        }
        Ok(())
    }
}

/// Makes the mounts in a new namespace.
pub fn make(view: &View, listeners: &BTreeSet<PathBuf>) -> Result<()> {
    let (directory, private) = (env::current_dir()?, &view.isolation.private);
    unshare(UnshareFlags::NEWNS)?;
    mount::mount_change(
        "/",
        MountPropagationFlags::PRIVATE | MountPropagationFlags::REC,
    )
    .context("separating its mounts")?;
    let Isolation { system, copy, .. } = &view.isolation;
    for (dir, right) in [
        (system, rustix::fs::Access::READ_OK),
        (copy, rustix::fs::Access::WRITE_OK),
    ] {
        anyhow::ensure!(
            rustix::fs::access(dir, right) != Err(Errno::ACCESS),
            "{} belongs to another user, and even root has only its own files inside",
            dir.display()
        );
    }
    let mut mounts = Mounts::default();
    let emptied = emptied_directories();
    for place in &emptied {
        let own = private.join(place.to_string_lossy().replace('/', "_"));
        fs::create_dir_all(&own)?;
        mounts.add(&own, place.clone(), Access::Writable)?;
    }
    for device in DEVICES.map(|name| Path::new("/dev").join(name)) {
        mounts.show(&device, Access::Device, &emptied)?;
    }
    for dir in &view.writable {
        mounts.show(dir, Access::Writable, &emptied)?;
    }
    let needed = [
        view.read_only.clone(),
        shown::programs(&emptied),
        shown::system(&view.isolation.system),
    ];
    for path in needed.concat() {
        mounts.show(&path, Access::ReadOnly, &emptied)?;
    }
    make_all_read_only()?;
    for (place, (source, access)) in &mounts.0 {
        bind(source, place, *access).with_context(|| format!("mounting {}", place.display()))?;
    }
    finish_devices().context("making its /dev")?;
    // The directory of all sessions is writable, so that a new one can begin.
    let sessions = shown::entries(driver::locate::sessions()?.root()).map(|entry| entry.path());
    for session in sessions.filter(|session| !view.writable.contains(session)) {
        cover(&session, &session)?;
    }
    for listener in listeners
        .iter()
        .filter(|path| super::listeners::is_one(path))
    {
        // Those of the practice's own servers are where it can write.
        let place = rustix::fs::statvfs(listener);
        if place.is_ok_and(|place| place.f_flag.contains(rustix::fs::StatVfsMountFlags::RDONLY)) {
            cover(listener, Path::new("/dev/null"))?;
        }
    }
    fs::create_dir_all(&directory)?;
    Ok(env::set_current_dir(directory)?)
}

/// ssh and Java take the home directory from the account, and not from `$HOME`.
fn emptied_directories() -> Vec<PathBuf> {
    let user = rustix::process::geteuid().as_raw().to_string();
    let accounts = fs::read_to_string("/etc/passwd").unwrap_or_default();
    let of_account =
        accounts
            .lines()
            .find_map(|line| match line.split(':').collect::<Vec<_>>()[..] {
                [_, _, number, _, _, home, ..] if number == user => Some(PathBuf::from(home)),
                _ => None,
            });
    let places = (EMPTIED.iter().chain(&["/dev"]).map(PathBuf::from))
        .chain(env::home_dir())
        .chain(of_account);
    let real = places.filter_map(|place| place.canonicalize().ok());
    real.filter(|place| place.parent().is_some() && place.is_dir())
        .collect()
}

pub fn mount_points() -> Result<Vec<PathBuf>> {
    let table = fs::read("/proc/self/mountinfo").context("listing the mounts")?;
    let places = table
        .split(|byte| *byte == b'\n')
        .filter_map(|line| line.split(|byte| *byte == b' ').nth(4));
    Ok(places.map(unescaped).collect())
}

/// The practice gets its own `/proc` and `/dev`.
fn make_all_read_only() -> Result<()> {
    for place in mount_points()?
        .into_iter()
        .filter(|place| !place.starts_with("/proc") && !place.starts_with("/dev"))
    {
        match restrict(&place, Access::ReadOnly) {
            // Another mount covers it, or this user cannot reach it.
            Ok(()) | Err(Errno::NOENT | Errno::INVAL | Errno::ACCESS)
                if place.parent().is_some() => {}
            other => other.with_context(|| format!("protecting {}", place.display()))?,
        }
    }
    Ok(())
}

/// The table of mounts has four characters in octal.
fn unescaped(field: &[u8]) -> PathBuf {
    let (mut path, mut rest) = (Vec::new(), field);
    while let [byte, after @ ..] = rest {
        rest = if let [b'\\', high, middle, low, after @ ..] = rest {
            path.push((high & 3) << 6 | (middle & 7) << 3 | low & 7);
            after
        } else {
            path.push(*byte);
            after
        };
    }
    OsStr::from_bytes(&path).into()
}

fn restrict(place: &Path, access: Access) -> rustix::io::Result<()> {
    let flags = MountFlags::BIND
        | MountFlags::NOSUID
        | match access {
            Access::ReadOnly => MountFlags::RDONLY | MountFlags::NODEV,
            Access::Device => MountFlags::RDONLY,
            Access::Writable => MountFlags::NODEV,
        };
    match mount::mount_remount(place, flags, "") {
        // A user cannot drop this flag.
        Err(Errno::PERM) => mount::mount_remount(place, flags | MountFlags::NOEXEC, ""),
        other => other,
    }
}

fn bind(source: &OwnedFd, place: &Path, access: Access) -> Result<()> {
    let wanted = rustix::fs::fstat(source)?;
    match rustix::fs::stat(place) {
        // It is in a directory that is shown already.
        Ok(found)
            if (found.st_dev, found.st_ino) == (wanted.st_dev, wanted.st_ino)
                && access != Access::Writable =>
        {
            return Ok(());
        }
        Ok(_) => {}
        Err(_) if FileType::from_raw_mode(wanted.st_mode) == FileType::Directory => {
            fs::create_dir_all(place)?;
        }
        Err(_) => {
            fs::create_dir_all(place.parent().unwrap_or(place))?;
            File::create(place)?;
        }
    }
    let source = format!("/proc/self/fd/{}", source.as_raw_fd());
    match mount::mount_bind(&source, place) {
        // A user cannot uncover what is below another mount. That one is read-only already.
        Err(Errno::INVAL) => mount::mount_bind_recursive(&source, place)?,
        other => other?,
    }
    Ok(restrict(place, access)?)
}

fn finish_devices() -> Result<()> {
    for dir in ["/dev/pts", "/dev/shm"] {
        fs::create_dir_all(dir)?;
    }
    let flags = MountFlags::NOSUID | MountFlags::NOEXEC;
    mount::mount(
        "devpts",
        "/dev/pts",
        "devpts",
        flags,
        c"newinstance,ptmxmode=0666",
    )?;
    for (name, target) in DEVICE_LINKS {
        let link = Path::new("/dev").join(name);
        if !link.is_symlink() {
            symlink(target, link)?;
        }
    }
    Ok(())
}

/// Puts a read-only file or directory over another one, unless that has just gone.
fn cover(place: &Path, with: &Path) -> Result<()> {
    match mount::mount_bind(with, place).and_then(|()| restrict(place, Access::ReadOnly)) {
        Err(Errno::NOENT) => Ok(()),
        other => other.with_context(|| format!("covering {}", place.display())),
    }
}

/// For a process inside.
pub fn own_processes() -> Result<()> {
    let flags = MountFlags::NOSUID | MountFlags::NODEV | MountFlags::NOEXEC;
    mount::mount("proc", "/proc", "proc", flags, None).context("mounting its /proc")
}

/// Root could change the whole machine through these.
pub fn protect_kernel() -> Result<()> {
    let places = ["/proc/sys", "/proc/sysrq-trigger", "/proc/irq", "/proc/bus"].map(Path::new);
    places.iter().try_for_each(|place| cover(place, place))
}
