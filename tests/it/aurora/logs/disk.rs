//! Inspects directories on a real disk. Nothing in them changes, and hostile files are reported and read within limits.

use std::{
    fs::{self, File, Permissions},
    os::unix::fs::{MetadataExt as _, PermissionsExt as _, symlink},
    path::Path,
    process::{Command, Stdio},
    sync::atomic::{AtomicU32, Ordering},
};

use firstlight::aurora_commands::log::read_directory_info;
use hosts::LocalDirectory;
use logs::replog::{
    DirEntryKind, DirError, DirSource, FileEntry, FindingSeverity, LockStatus, MemoryDir,
    PositionSpan, ReplicaSummary, VotingStatus, inspect,
};
use practice::replica_store::ReplicaStore;
use testing::replicas::directory;

pub fn write_recorded(name: &str, dir: &Path) {
    fs::create_dir_all(dir).unwrap();
    for (file, bytes) in directory(name).files() {
        fs::write(dir.join(file), bytes).unwrap();
    }
}

fn summary_of(dir: &Path) -> ReplicaSummary {
    inspect(&LocalDirectory::new(dir)).summary
}

#[test]
fn inspection_changes_no_bytes_and_no_timestamps() {
    for name in [
        "replicated-log/small-healthy",
        "replicated-log/missing-current",
        "aurora-log/aurora-framed/r1",
    ] {
        let temp = tempfile::tempdir().unwrap();
        let dir = temp.path().join("log");
        write_recorded(name, &dir);
        let old = std::time::SystemTime::UNIX_EPOCH + std::time::Duration::from_secs(1_600_000_000);
        for path in fs::read_dir(&dir)
            .unwrap()
            .map(|entry| entry.unwrap().path())
        {
            let times = fs::FileTimes::new().set_accessed(old).set_modified(old);
            File::options()
                .write(true)
                .open(path)
                .unwrap()
                .set_times(times)
                .unwrap();
        }
        // Content is compared below, last, since reading it here moves access times.
        let times = |dir: &Path| -> Vec<(String, i64, i64, i64)> {
            let mut all: Vec<_> = fs::read_dir(dir)
                .unwrap()
                .map(|entry| {
                    let entry = entry.unwrap();
                    let found = entry.metadata().unwrap();
                    let name = entry.file_name().to_string_lossy().into_owned();
                    (name, found.atime(), found.mtime(), found.ctime_nsec())
                })
                .collect();
            all.sort();
            all
        };
        let before = times(&dir);
        let inspection = inspect(&LocalDirectory::new(&dir));
        let mut lines = 0;
        inspection.describe_positions(&LocalDirectory::new(&dir), PositionSpan::ALL, &mut |_| {
            lines += 1;
        });
        let around = read_directory_info(&dir, Some("root"));
        assert_eq!(times(&dir), before, "{name}");
        assert_eq!(lines, inspection.actions().len(), "{name}");
        assert_eq!(around.files.len(), before.len());
        // The contents still equal the recording.
        for (file, bytes) in directory(name).files() {
            assert_eq!(&fs::read(dir.join(file)).unwrap(), bytes, "{name}/{file}");
        }
        assert_eq!(
            inspection.summary.mesos_view,
            inspect(&directory(name)).summary.mesos_view.clone_at(&dir),
            "{name}"
        );
    }
}

/// Errors show the directory's path.
trait At {
    fn clone_at(&self, dir: &Path) -> Self;
}

impl At for logs::replog::MesosView {
    fn clone_at(&self, dir: &Path) -> Self {
        let mut view = self.clone();
        view.error = view
            .error
            .map(|error| error.replace("@DIR@", &dir.display().to_string()));
        view
    }
}

#[test]
fn a_path_that_is_not_a_directory_is_reported() {
    let temp = tempfile::tempdir().unwrap();
    let at = |name: &str| temp.path().join(name);
    fs::write(at("file"), b"x").unwrap();
    symlink(at("b"), at("a")).unwrap();
    symlink(at("a"), at("b")).unwrap();
    assert!(
        Command::new("mkfifo")
            .arg(at("pipe"))
            .status()
            .unwrap()
            .success()
    );
    for (name, error) in [
        ("file", "Not a directory"),
        ("pipe", "Not a directory"),
        ("a", "Too many levels of symbolic links"),
    ] {
        let summary = summary_of(&at(name));
        let expected = format!("IO error: {}/LOCK: {error}", at(name).display());
        assert_eq!(
            summary.mesos_view.error.as_deref(),
            Some(expected.as_str()),
            "{name}"
        );
        assert!(
            summary.has_finding("directory-unreadable"),
            "{name}: {:?}",
            summary.findings
        );
    }
    assert!(summary_of(&at("absent")).has_finding("directory-missing"));
    let deep = at("absent").join("log");
    let found = summary_of(&deep);
    // A scheduler creates the parent directories too.
    assert_eq!(
        (found.mesos_view.opens, found.mesos_view.status),
        (true, Some(VotingStatus::Empty))
    );
    assert!(
        found.findings[0].message.contains("is the path right?"),
        "{:?}",
        found.findings
    );
    let looped = read_directory_info(&at("a"), None);
    assert!(
        looped
            .problem
            .as_deref()
            .unwrap()
            .contains("symbolic links"),
        "{looped:?}"
    );
}

#[test]
fn a_special_file_is_reported_and_not_opened() {
    type Put = fn(&Path);
    let puts: [(&str, Put, DirEntryKind); 4] = [
        (
            "a pipe",
            |path| assert!(Command::new("mkfifo").arg(path).status().unwrap().success()),
            DirEntryKind::Pipe,
        ),
        (
            "a link to itself",
            |path| symlink(path, path).unwrap(),
            DirEntryKind::Link,
        ),
        (
            "a link to a device",
            |path| symlink("/dev/zero", path).unwrap(),
            DirEntryKind::Link,
        ),
        (
            "a directory",
            |path| fs::create_dir(path).unwrap(),
            DirEntryKind::Directory,
        ),
    ];
    for victim in ["000020.ldb", "000028.log", "MANIFEST-000025", "CURRENT"] {
        for (what, put, sort) in puts {
            let temp = tempfile::tempdir().unwrap();
            write_recorded("replicated-log/small-healthy", temp.path());
            fs::remove_file(temp.path().join(victim)).unwrap();
            put(&temp.path().join(victim));
            let summary = summary_of(temp.path());
            assert!(
                !summary.mesos_view.certain,
                "{victim} as {what}: {:?}",
                summary.mesos_view
            );
            let named = summary
                .findings
                .iter()
                .any(|f| f.file.as_deref() == Some(victim) && f.code.ends_with("unreadable"));
            assert!(named, "{victim} as {what}: {:?}", summary.findings);
            let around = read_directory_info(temp.path(), None);
            let facts = around
                .files
                .iter()
                .find(|file| file.name == victim)
                .unwrap();
            assert_eq!(facts.sort, sort, "{victim} as {what}");
            assert!(
                around
                    .findings
                    .iter()
                    .any(|f| f.code == "file-sort" && f.file.as_deref() == Some(victim))
            );
        }
    }
}

#[test]
fn a_sparse_file_of_100_gb_is_inspected_in_limited_time() {
    for victim in [
        "000020.ldb",
        "000028.log",
        "MANIFEST-000025",
        "CURRENT",
        "000099.ldb",
        "000099.log",
    ] {
        let temp = tempfile::tempdir().unwrap();
        write_recorded("replicated-log/small-healthy", temp.path());
        let file = File::options()
            .create(true)
            .write(true)
            .truncate(false)
            .open(temp.path().join(victim))
            .unwrap();
        file.set_len(100_000_000_000).unwrap();
        let summary = summary_of(temp.path());
        match victim {
            // LevelDB takes the size from the manifest, and finds everything at its old offset.
            "000020.ldb" | "000099.ldb" => {
                assert_eq!(summary.mesos_view.end, Some(420), "{:?}", summary.findings);
            }
            "CURRENT" => assert!(
                summary
                    .mesos_view
                    .error
                    .unwrap()
                    .ends_with("does not end with newline")
            ),
            // LevelDB reads holes as blocks of zeros, and skips them.
            _ => {
                let view = summary.mesos_view;
                assert_eq!(
                    (view.certain, view.end),
                    (true, Some(420)),
                    "{victim}: {:?}",
                    summary.findings
                );
            }
        }
        let around = read_directory_info(temp.path(), None);
        let strange = around
            .findings
            .iter()
            .find(|finding| finding.code == "file-strange-length")
            .unwrap();
        assert_eq!(strange.file.as_deref(), Some(victim));
    }
}

/// Someone may have moved the tables to a larger disk and left links. A replica follows them.
#[test]
fn links_are_followed_and_broken_links_count_as_missing() {
    for victim in ["CURRENT", "MANIFEST-000025", "000020.ldb", "000028.log"] {
        let temp = tempfile::tempdir().unwrap();
        let (dir, away) = (temp.path().join("log"), temp.path().join("away"));
        write_recorded("replicated-log/small-healthy", &dir);
        let whole = summary_of(&dir).mesos_view;
        fs::rename(dir.join(victim), &away).unwrap();
        symlink(&away, dir.join(victim)).unwrap();
        assert_eq!(summary_of(&dir).mesos_view, whole, "{victim}");
        let found = read_directory_info(&dir, None).findings;
        assert_eq!(found.len(), 1, "{found:?}");
        assert_eq!(
            (found[0].code.as_str(), found[0].severity),
            ("file-link", FindingSeverity::Info)
        );
        // LevelDB opens the link's target, and treats a broken link like any missing file.
        fs::remove_file(&away).unwrap();
        let summary = summary_of(&dir);
        let view = &summary.mesos_view;
        let (code, opens, end) = match victim {
            "CURRENT" => ("current-missing", true, Some(420)),
            "MANIFEST-000025" => ("manifest-missing", false, None),
            "000020.ldb" => ("table-damaged", true, Some(420)),
            _ => ("wal-missing", true, Some(350)),
        };
        assert!(
            view.certain && summary.has_finding(code),
            "{victim}: {:?}",
            summary.findings
        );
        assert_eq!((view.opens, view.end), (opens, end), "{victim}");
    }
}

/// Closing any descriptor of the file would release this process's lock, whichever name opened it.
#[test]
fn the_lock_file_is_not_opened_through_a_link() {
    let temp = tempfile::tempdir().unwrap();
    let dir = temp.path().join("log");
    drop(ReplicaStore::open(&dir).unwrap());
    let _store = ReplicaStore::open(&dir).unwrap();
    symlink("LOCK", dir.join("000099.log")).unwrap();
    fs::hard_link(dir.join("LOCK"), dir.join("000098.log")).unwrap();
    for name in ["000099.log", "000098.log"] {
        let refused = LocalDirectory::new(&dir)
            .read_at(name, 0, 1)
            .unwrap_err()
            .to_string();
        assert!(refused.contains("never opens it"), "{refused}");
    }
    assert!(matches!(
        read_directory_info(&dir, None).lock,
        LockStatus::Held { .. }
    ));
}

const UNREADABLE: &str = "FIRSTLIGHT_TEST_UNREADABLE_DIR";
/// A user who owns no file of a test.
const NOBODY: u32 = 65_534;

/// Not a test by itself: the unprivileged reader for the test below.
#[test]
fn reader_without_rights() {
    if let Some(dir) = std::env::var_os(UNREADABLE) {
        println!(
            "{}",
            serde_json::to_string(&summary_of(Path::new(&dir))).unwrap()
        );
    }
}

#[test]
fn files_without_read_permission_count_as_unknown() {
    use std::os::unix::process::CommandExt as _;
    let temp = tempfile::tempdir().unwrap();
    fs::set_permissions(temp.path(), fs::Permissions::from_mode(0o755)).unwrap();
    let dir = temp.path().join("log");
    let mode = |path: &Path, mode: u32| {
        fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
    };
    // Root can read everything, so another user has to read. `/proc/self/exe` needs no access to the build directory.
    let looked = || -> ReplicaSummary {
        let mut reader = Command::new("/proc/self/exe");
        reader
            .args([
                "--exact",
                "aurora::logs::disk::reader_without_rights",
                "--nocapture",
            ])
            .env(UNREADABLE, &dir);
        if rustix::process::geteuid().is_root() {
            reader.uid(NOBODY).gid(NOBODY);
        }
        let output = reader.output().unwrap();
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        let json = text
            .find('{')
            .map_or_else(|| panic!("{output:?}"), |from| &text[from..]);
        let mut values = serde_json::Deserializer::from_str(json).into_iter();
        values.next().unwrap().unwrap()
    };
    for (victim, code) in [
        ("000020.ldb", "table-unreadable"),
        ("000028.log", "wal-unreadable"),
        ("MANIFEST-000025", "manifest-unreadable"),
        ("CURRENT", "current-unreadable"),
    ] {
        let _ = fs::remove_dir_all(&dir);
        write_recorded("replicated-log/small-healthy", &dir);
        mode(&dir, 0o755);
        assert!(looked().mesos_view.certain, "{victim}");
        mode(&dir.join(victim), 0o000);
        let summary = looked();
        assert!(
            !summary.mesos_view.certain && summary.has_finding(code),
            "{victim}: {:?}",
            summary.findings
        );
        // An unreadable file is neither lost nor missing.
        assert_eq!(
            summary.worst_severity(),
            Some(FindingSeverity::Warning),
            "{victim}: {:?}",
            summary.findings
        );
        let view = &summary.mesos_view;
        assert_eq!(
            (view.holes, view.unlearned, summary.salvage.hidden),
            (None, None, 0),
            "{victim}"
        );
        assert_ne!(view.status, Some(VotingStatus::Empty), "{victim}");
    }
    mode(&dir, 0o000);
    let summary = looked();
    assert!(
        !summary.mesos_view.certain && summary.has_finding("directory-unreadable"),
        "{:?}",
        summary.findings
    );
    assert!(
        summary
            .mesos_view
            .error
            .unwrap()
            .ends_with("/LOCK: Permission denied")
    );
    mode(&dir, 0o755);
}

const HOLDER: &str = "FIRSTLIGHT_TEST_HELD_DIR";

/// Not a test by itself: the other process of the test below.
#[test]
fn lock_holder() {
    if let Some(dir) = std::env::var_os(HOLDER) {
        let _store = ReplicaStore::open(Path::new(&dir)).unwrap();
        println!("held");
        let mut line = String::new();
        std::io::stdin().read_line(&mut line).unwrap();
    }
}

#[test]
fn the_lock_holder_is_reported_and_keeps_the_lock() {
    use std::io::{BufRead as _, BufReader};
    let temp = tempfile::tempdir().unwrap();
    let dir = temp.path().join("log");
    drop(ReplicaStore::open(&dir).unwrap());
    assert_eq!(read_directory_info(&dir, None).lock, LockStatus::Free);
    let mut child = Command::new(std::env::current_exe().unwrap())
        .args(["--exact", "aurora::logs::disk::lock_holder", "--nocapture"])
        .env(HOLDER, &dir)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
    assert!(lines.by_ref().any(|line| line.unwrap().contains("held")));
    let around = read_directory_info(&dir, None);
    let LockStatus::Held { pid, program } = &around.lock else {
        panic!("{:?}", around.lock)
    };
    assert_eq!(*pid, i32::try_from(child.id()).ok());
    assert!(program.is_some());
    assert!(
        around
            .findings
            .iter()
            .any(|finding| finding.code == "lock-held")
    );
    assert!(summary_of(&dir).mesos_view.opens);
    let still = ReplicaStore::open(&dir).unwrap_err().to_string();
    assert!(
        still.contains("Resource temporarily unavailable"),
        "{still}"
    );
    drop(child.stdin.take());
    assert!(child.wait().unwrap().success());
    assert_eq!(read_directory_info(&dir, None).lock, LockStatus::Free);
}

#[test]
fn owners_and_modes_are_checked_for_the_scheduler_user() {
    let temp = tempfile::tempdir().unwrap();
    write_recorded("replicated-log/initialized", temp.path());
    let own = rustix::process::geteuid().as_raw();
    let codes = |user: &str| -> Vec<String> {
        read_directory_info(temp.path(), Some(user))
            .findings
            .into_iter()
            .map(|finding| finding.code)
            .collect()
    };
    assert_eq!(codes(&own.to_string()), Vec::<String>::new());
    // The user `nobody` owns nothing here, and a test's directory is closed to other users.
    let other = codes("65534");
    assert!(
        other.contains(&"owner-directory".to_owned()) && other.contains(&"owner-files".to_owned()),
        "{other:?}"
    );
    assert_eq!(codes("no-such-user-here"), ["user-unknown"]);
    // Every Debian has the user `games`, whose group id is 60. Only root can give files to that group.
    if own == 0 {
        let set = |path: &Path, mode| {
            std::os::unix::fs::chown(path, None, Some(60)).unwrap();
            fs::set_permissions(path, Permissions::from_mode(mode)).unwrap();
        };
        set(temp.path(), 0o770);
        fs::read_dir(temp.path())
            .unwrap()
            .for_each(|file| set(&file.unwrap().path(), 0o660));
        assert_eq!(codes("games"), ["owner-other"]);
        assert!(codes("65534").contains(&"owner-directory".to_owned()));
    }
    let around = read_directory_info(temp.path(), None);
    assert!(around.free_bytes.is_some() && around.newest_write.is_some());
    assert_eq!(
        around.size_bytes,
        directory("replicated-log/initialized")
            .files()
            .values()
            .map(|b| b.len() as u64)
            .sum::<u64>()
    );
}

/// A directory whose files change between one listing and the next.
struct ChangingDir {
    before: MemoryDir,
    after: MemoryDir,
    lists: AtomicU32,
    /// The listing after which the files of `after` appear. `u32::MAX` alternates forever.
    from: u32,
}

impl ChangingDir {
    fn now(&self) -> &MemoryDir {
        let lists = self.lists.load(Ordering::Relaxed);
        let later = if self.from == u32::MAX {
            lists.is_multiple_of(2)
        } else {
            lists > self.from
        };
        if later { &self.after } else { &self.before }
    }
}

impl DirSource for ChangingDir {
    fn path(&self) -> &str {
        self.before.path()
    }
    fn list(&self) -> Result<Vec<FileEntry>, DirError> {
        self.lists.fetch_add(1, Ordering::Relaxed);
        self.now().list()
    }
    fn read_at(&self, name: &str, offset: u64, len: u64) -> Result<Vec<u8>, DirError> {
        self.now().read_at(name, offset, len)
    }
}

#[test]
fn a_live_directory_is_read_again_until_it_stops_changing() {
    let moving = |from| ChangingDir {
        before: directory("replicated-log/ensemble-healthy/r1"),
        after: directory("replicated-log/ensemble-healthy/r3"),
        lists: AtomicU32::new(0),
        from,
    };
    let summary = inspect(&moving(1)).summary;
    assert!(
        summary.has_finding("read-again") && summary.mesos_view.certain,
        "{:?}",
        summary.findings
    );
    assert_eq!(summary.mesos_view.promised, Some(2), "the later one");
    let summary = inspect(&moving(u32::MAX)).summary;
    assert!(
        summary.has_finding("directory-changing") && !summary.mesos_view.certain,
        "{:?}",
        summary.findings
    );
    assert_eq!(summary.worst_severity(), Some(FindingSeverity::Warning));
    // If a log only grows, the first read stays valid, and its last record may be half written.
    let whole = directory("replicated-log/small-healthy");
    let mut before = whole.clone();
    let log = before.get_mut("000028.log").unwrap();
    log.truncate(log.len() - 9);
    assert!(inspect(&before).summary.has_finding("wal-torn"));
    let summary = inspect(&ChangingDir {
        before,
        after: whole,
        lists: AtomicU32::new(0),
        from: 1,
    })
    .summary;
    assert!(
        summary.has_finding("log-grew") && summary.mesos_view.certain,
        "{:?}",
        summary.findings
    );
    assert!(!summary.has_finding("wal-torn"), "{:?}", summary.findings);
    // A manifest that grew lists other tables, though no name in the directory changed.
    let mut before = directory("replicated-log/small-healthy");
    before.get_mut("MANIFEST-000025").unwrap().truncate(100);
    assert_eq!(
        inspect(&before).summary.worst_severity(),
        Some(FindingSeverity::Damage)
    );
    let after = directory("replicated-log/small-healthy");
    let summary = inspect(&ChangingDir {
        before,
        after,
        lists: AtomicU32::new(0),
        from: 1,
    })
    .summary;
    assert!(
        summary.has_finding("read-again")
            && summary.worst_severity() != Some(FindingSeverity::Damage),
        "{:?}",
        summary.findings
    );
}
