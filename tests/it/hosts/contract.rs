//! Tests that every implementation of a host must pass.

use std::{
    fs,
    os::unix::fs::{MetadataExt as _, PermissionsExt as _, symlink},
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
    time::Duration,
};

use tempfile::TempDir;
use tokio::io::AsyncReadExt as _;

use super::{claims::claims, guarded::guards};
use hosts::{
    AsidePlan, Attributes, DiscardOutput, Host, HostError, LocalHost, OutputSink, PathKind,
    PortState, ProgramEnd, Replacement, Run, StopSignal, shell::ShellHost,
    transport::LocalTransport,
};
use runbook::model::HostName;
use session::Stream;

pub const WITHIN: Duration = Duration::from_secs(20);

pub fn stub() -> &'static Path {
    Path::new(crate::binary())
}

fn name() -> HostName {
    HostName::from("a")
}

/// A host with an empty directory, which this process can access directly.
pub struct Case<'a> {
    pub host: &'a dyn Host,
    pub dir: PathBuf,
}

impl Case<'_> {
    pub fn at(&self, name: &str) -> String {
        self.dir.join(name).display().to_string()
    }

    pub fn put(&self, name: &str, bytes: &[u8]) -> String {
        fs::write(self.dir.join(name), bytes).unwrap();
        self.at(name)
    }

    pub fn attributes(&self, mode: u32) -> Attributes {
        let found = fs::metadata(&self.dir).unwrap();
        Attributes {
            uid: found.uid(),
            gid: found.gid(),
            mode,
        }
    }

    pub fn file_names(&self) -> Vec<String> {
        let mut names: Vec<String> = fs::read_dir(&self.dir)
            .unwrap()
            .map(|entry| entry.unwrap().file_name().to_string_lossy().into_owned())
            .collect();
        names.sort();
        names
    }
}

pub fn digest(bytes: &[u8]) -> String {
    text::digest::sha256_hex(bytes)
}

/// Runs all tests on one host.
pub async fn check_contract(host: &dyn Host) {
    let dir = TempDir::with_prefix("it's a \"dir\" ").unwrap();
    let case = |name: &str| {
        let dir = dir.path().join(name);
        fs::create_dir(&dir).unwrap();
        Case { host, dir }
    };
    identity(host).await;
    reads(&case("reads")).await;
    facts(&case("facts")).await;
    lists(&case("lists")).await;
    writes(&case("writes")).await;
    replaces(&case("replaces")).await;
    renames(&case("renames")).await;
    surveys(&case("surveys")).await;
    mount_points(&case("mounted")).await;
    non_utf8_names(&case("bytes")).await;
    removes(&case("removes")).await;
    guards(&case("guards")).await;
    claims(&case("claims")).await;
    directories(&case("directories")).await;
    runs(&case("runs")).await;
    ends(&case("ends")).await;
    machine(&case("machine")).await;
    logs(&case("logs")).await;
}

async fn identity(host: &dyn Host) {
    let found = host.identity().await.unwrap();
    let own = fs::read_to_string("/proc/sys/kernel/hostname").unwrap();
    assert_eq!(found.host_name, own.trim());
    assert!(
        !found.boot_id.is_empty() && !found.user.is_empty(),
        "{found:?}"
    );
}

async fn reads(case: &Case<'_>) {
    let host = case.host;
    let bytes: Vec<u8> = (0..=255).cycle().take(100_000).collect();
    let path = case.put("a 'file'\n", &bytes);
    let empty = case.put("empty", b"");
    symlink(&path, case.dir.join("link")).unwrap();
    assert_eq!(host.read_file(&path, 100_000).await.unwrap(), bytes);
    assert_eq!(
        host.read_file(&case.at("link"), 100_000).await.unwrap(),
        bytes
    );
    assert_eq!(host.read_file(&empty, 0).await.unwrap(), b"");
    assert_eq!(
        host.read_file(&path, 99_999).await.unwrap_err(),
        HostError::TooLarge {
            path: path.clone(),
            len: 100_000,
            limit: 99_999
        }
    );
    assert_eq!(
        host.read_file(&case.at("none"), 9).await.unwrap_err(),
        HostError::NotFound(case.at("none"))
    );
    assert!(matches!(
        host.read_file(&case.at("."), 9).await.unwrap_err(),
        HostError::Io { .. }
    ));
    // Reading a pipe would block.
    rustix::fs::mknodat(
        rustix::fs::CWD,
        case.dir.join("pipe"),
        rustix::fs::FileType::Fifo,
        0o600.into(),
        0,
    )
    .unwrap();
    for error in [
        host.read_file(&case.at("pipe"), 9).await.map(|_| ()),
        host.sha256(&case.at("pipe")).await.map(|_| ()),
    ] {
        assert!(
            matches!(error.unwrap_err(), HostError::Io { why, .. } if why == "not a regular file")
        );
    }
    let lines = case.put("lines", b"one\ntwo\nthree\n");
    for (limit, expected) in [
        (100, &b"one\ntwo\nthree\n"[..]),
        (14, b"one\ntwo\nthree\n"),
        (8, b"three\n"),
        (3, b""),
    ] {
        assert_eq!(
            host.read_tail(&lines, limit).await.unwrap(),
            expected,
            "{limit}"
        );
    }
    assert_eq!(host.sha256(&path).await.unwrap(), digest(&bytes));
    assert_eq!(
        host.sha256(&case.at("none")).await.unwrap_err(),
        HostError::NotFound(case.at("none"))
    );
    let mut read = Vec::new();
    host.reader(&path)
        .await
        .unwrap()
        .read_to_end(&mut read)
        .await
        .unwrap();
    assert_eq!(read, bytes);
    // Large files may be compressed for the transfer.
    let large = bytes.repeat(30);
    read.clear();
    host.reader(&case.put("large", &large))
        .await
        .unwrap()
        .read_to_end(&mut read)
        .await
        .unwrap();
    assert!(read == large);
    assert!(matches!(
        host.reader(&case.at("none")).await.map(|_| ()).unwrap_err(),
        HostError::NotFound(_)
    ));
    // Several files in one call.
    let paths = [case.at("link"), case.at("none"), empty, lines];
    let paths: Vec<&str> = paths.iter().map(String::as_str).collect();
    let found = host.read_files(&paths, 100_000).await.unwrap();
    let found: Vec<_> = found
        .into_iter()
        .map(|found| found.map(|found| (found.stat.kind, found.bytes)))
        .collect();
    let file = |bytes: &[u8]| Some((PathKind::File, bytes.to_vec()));
    assert_eq!(
        found,
        [
            Some((PathKind::File, bytes)),
            None,
            file(b""),
            file(b"one\ntwo\nthree\n")
        ]
    );
    let error = host.read_files(&paths, 13).await.unwrap_err();
    assert!(
        matches!(error, HostError::TooLarge { limit: 13, .. }),
        "{error}"
    );
}

async fn replaces(case: &Case<'_>) {
    let host = case.host;
    let (path, keep, like) = (
        case.put("f", b"old\n"),
        case.at("kept"),
        case.attributes(0o640),
    );
    let change = |seen: Option<&'static [u8]>| Replacement {
        old_content: seen,
        new_content: b"new\0\n",
        attributes: &like,
        backup_path: seen.and(Some(&keep)),
    };
    // A file that has changed since it was read is not replaced.
    let changed = HostError::Changed(path.clone());
    assert_eq!(
        host.replace(&path, &change(None)).await.unwrap_err(),
        changed
    );
    assert_eq!(
        (fs::read(&path).unwrap(), case.file_names()),
        (b"old\n".to_vec(), vec!["f".to_owned()])
    );
    host.replace(&path, &change(Some(b"old\n"))).await.unwrap();
    assert_eq!(
        (fs::read(&path).unwrap(), fs::read(&keep).unwrap()),
        (b"new\0\n".to_vec(), b"old\n".to_vec())
    );
    assert_eq!(
        fs::metadata(&path).unwrap().permissions().mode() & 0o7777,
        0o640
    );
    assert_eq!(
        host.replace(&path, &change(Some(b"old\n")))
            .await
            .unwrap_err(),
        changed
    );
    assert_eq!(fs::read(&path).unwrap(), b"new\0\n");
    // A file that was removed since it was read is not replaced either, but a missing file can be created.
    fs::remove_file(&path).unwrap();
    assert_eq!(
        host.replace(&path, &change(Some(b"old\n")))
            .await
            .unwrap_err(),
        changed
    );
    assert!(!Path::new(&path).exists());
    host.replace(&path, &change(None)).await.unwrap();
    assert_eq!(
        (fs::read(&path).unwrap(), case.file_names()),
        (b"new\0\n".to_vec(), vec!["f".to_owned(), "kept".to_owned()])
    );
}

async fn surveys(case: &Case<'_>) {
    let host = case.host;
    fs::create_dir(case.dir.join("d")).unwrap();
    case.put("d/x", b"x");
    let site = host
        .survey(&case.at("d"), &case.at("e"), 9, 100)
        .await
        .unwrap();
    assert_eq!(site.stat.unwrap().kind, PathKind::Directory);
    assert_eq!(
        (site.entries[0].name.as_str(), &site.entries[0].sha256),
        ("x", &Some(digest(b"x")))
    );
    assert_eq!(
        (site.entries.len(), site.target, site.siblings.len()),
        (1, None, 1)
    );
    let site = host
        .survey(&case.at("none"), &case.at("d"), 9, 100)
        .await
        .unwrap();
    assert!(site.stat.is_none() && site.entries.is_empty() && site.target.is_some());
}

/// The contents of a mount point are moved to a directory inside it, and back.
async fn mount_points(case: &Case<'_>) {
    let host = case.host;
    for (path, mounted) in [
        ("/proc", true),
        ("/proc/", true),
        (&case.at("."), false),
        (&case.at("d"), false),
    ] {
        assert_eq!(host.is_mount_point(path).await.unwrap(), mounted, "{path}");
    }
    let names = |of: &str| {
        let listed = fs::read_dir(case.dir.join(of)).unwrap();
        let mut names: Vec<String> = listed
            .map(|name| name.unwrap().file_name().to_string_lossy().into_owned())
            .collect();
        names.sort();
        names.join(" ")
    };
    for made in ["d/sub", "d/lost+found", "d/d.aside-0"] {
        fs::create_dir_all(case.dir.join(made)).unwrap();
    }
    case.put("d/CURRENT", b"old");
    case.put("d/.hidden", b"");
    fs::set_permissions(case.dir.join("d"), fs::Permissions::from_mode(0o2750)).unwrap();
    let (directory, manifest) = (case.at("d"), case.at("d/d.aside-1.manifest"));
    let like = case.attributes(0o2750);
    let set_aside = async |to: &str| {
        let to = case.at(to);
        host.set_aside(
            &directory,
            &AsidePlan {
                destination: &to,
                manifest_path: &manifest,
                manifest_text: "what\n",
                attributes: &like,
            },
        )
        .await
    };
    let file = fs::File::create(case.dir.join("d/LOCK")).unwrap();
    rustix::fs::fcntl_lock(&file, rustix::fs::FlockOperation::LockExclusive).unwrap();
    let error = set_aside("d/d.aside-1").await.unwrap_err();
    assert!(
        matches!(&error, HostError::Refused { why, .. } if why.contains("in use")),
        "{error}"
    );
    assert_eq!(names("d"), ".hidden CURRENT LOCK d.aside-0 lost+found sub");
    drop(file);
    // Continues an interrupted move.
    fs::create_dir(case.dir.join("d/.d.aside-1.part")).unwrap();
    fs::rename(
        case.dir.join("d/LOCK"),
        case.dir.join("d/.d.aside-1.part/LOCK"),
    )
    .unwrap();
    set_aside("d/d.aside-1").await.unwrap();
    assert_eq!(
        names("d"),
        "d.aside-0 d.aside-1 d.aside-1.manifest lost+found"
    );
    assert_eq!(names("d/d.aside-1"), ".hidden CURRENT LOCK sub");
    assert_eq!(
        host.stat(&case.at("d/d.aside-1"))
            .await
            .unwrap()
            .unwrap()
            .attributes,
        like
    );
    assert_eq!(
        set_aside("d/d.aside-0").await.unwrap_err(),
        HostError::AlreadyExists(case.at("d/d.aside-0"))
    );
    case.put("d/CURRENT", b"new");
    let put_back = async |from: &str| {
        host.restore_aside(
            &case.at(from),
            &directory,
            &case.at("d/d.aside-1.replaced"),
            &manifest,
        )
        .await
    };
    assert!(put_back("d/d.aside-1").await.unwrap());
    assert_eq!(
        names("d"),
        ".hidden CURRENT LOCK d.aside-0 d.aside-1.replaced lost+found sub"
    );
    assert_eq!(
        (
            fs::read(case.at("d/CURRENT")).unwrap(),
            names("d/d.aside-1.replaced")
        ),
        (b"old".to_vec(), "CURRENT".to_owned())
    );
    // Continues an interrupted move back.
    for made in ["d/d.aside-2", "d/.d.aside-2.back"] {
        fs::create_dir(case.dir.join(made)).unwrap();
    }
    fs::rename(
        case.dir.join("d/CURRENT"),
        case.dir.join("d/d.aside-2/CURRENT"),
    )
    .unwrap();
    fs::remove_dir_all(case.dir.join("d/d.aside-1.replaced")).unwrap();
    assert!(!put_back("d/d.aside-2").await.unwrap());
    assert_eq!(names("d"), ".hidden CURRENT LOCK d.aside-0 lost+found sub");
    // Moves everything back after an interrupted move.
    fs::create_dir(case.dir.join("d/.d.aside-3.part")).unwrap();
    fs::rename(
        case.dir.join("d/CURRENT"),
        case.dir.join("d/.d.aside-3.part/CURRENT"),
    )
    .unwrap();
    assert!(!put_back("d/d.aside-3").await.unwrap());
    assert_eq!(names("d"), ".hidden CURRENT LOCK d.aside-0 lost+found sub");
    assert!(matches!(
        put_back("d/d.aside-2").await.unwrap_err(),
        HostError::NotFound(_)
    ));
}

async fn non_utf8_names(case: &Case<'_>) {
    use std::{ffi::OsStr, os::unix::ffi::OsStrExt as _};
    let (host, directory) = (case.host, case.dir.join("d"));
    fs::create_dir_all(directory.join(OsStr::from_bytes(b"\xfc"))).unwrap();
    for (name, bytes) in [
        (&b"\xff\x1b]"[..], &b"1"[..]),
        (b"\xfe\x1b]", b"2"),
        (b"\xfc/a", b"3"),
    ] {
        fs::write(directory.join(OsStr::from_bytes(name)), bytes).unwrap();
    }
    let tree = host.tree(&case.at("d"), 9, 100).await.unwrap();
    let found: Vec<_> = tree
        .iter()
        .map(|entry| (entry.name.as_str(), entry.sha256.clone()))
        .collect();
    let file = |name, bytes| (name, Some(digest(bytes)));
    let expected = [
        ("\\xfc", None),
        file("\\xfc/a", b"3"),
        file("\\xfe\u{1b}]", b"2"),
        file("\\xff\u{1b}]", b"1"),
    ];
    assert_eq!(found, expected);
    assert_eq!(host.list(&case.at("d"), 9).await.unwrap().len(), 3);
    // Such files can be moved.
    let (directory, to, manifest) = (case.at("d"), case.at("d/d.aside-1"), case.at("m"));
    let like = case.attributes(0o755);
    host.set_aside(
        &directory,
        &AsidePlan {
            destination: &to,
            manifest_path: &manifest,
            manifest_text: "",
            attributes: &like,
        },
    )
    .await
    .unwrap();
    assert_eq!(host.tree(&to, 9, 0).await.unwrap().len(), 4);
    host.restore_aside(&to, &directory, &case.at("d/d.aside-1.replaced"), &manifest)
        .await
        .unwrap();
    assert_eq!(host.tree(&directory, 9, 0).await.unwrap().len(), 4);
}

async fn facts(case: &Case<'_>) {
    let host = case.host;
    let path = case.put("file", b"12345");
    fs::set_permissions(&path, fs::Permissions::from_mode(0o4640)).unwrap();
    symlink("/nowhere", case.dir.join("link")).unwrap();
    let found = host.stat(&path).await.unwrap().unwrap();
    let own = fs::metadata(&path).unwrap();
    assert_eq!(
        (found.kind, found.len, found.attributes),
        (PathKind::File, 5, case.attributes(0o4640))
    );
    assert_eq!((found.device, found.inode), (own.dev(), own.ino()));
    assert_eq!(found.modified_ms / 1000, own.mtime());
    assert_eq!(
        host.stat(&case.at("link")).await.unwrap().unwrap().kind,
        PathKind::Link
    );
    assert_eq!(
        host.stat(&case.at(".")).await.unwrap().unwrap().kind,
        PathKind::Directory
    );
    for nothing in [
        case.at("none"),
        case.at("none/below"),
        case.at("file/below"),
    ] {
        assert_eq!(host.stat(&nothing).await.unwrap(), None, "{nothing}");
    }
    assert!(host.free_bytes(&case.at(".")).await.unwrap() > 0);
    assert!(matches!(
        host.free_bytes(&case.at("none")).await.unwrap_err(),
        HostError::NotFound(_)
    ));
}

async fn lists(case: &Case<'_>) {
    let host = case.host;
    fs::create_dir_all(case.dir.join("d/e")).unwrap();
    case.put("d/two", b"22");
    case.put("d/new\nline", b"1");
    case.put("d/e/deep", b"333");
    symlink("..", case.dir.join("d/up")).unwrap();
    symlink(case.dir.join("d"), case.dir.join("to-d")).unwrap();
    let names = |entries: &[hosts::TreeEntry]| -> Vec<String> {
        entries.iter().map(|entry| entry.name.clone()).collect()
    };
    for path in ["d", "d/", "to-d"] {
        assert_eq!(
            names(&host.list(&case.at(path), 4).await.unwrap()),
            ["e", "new\nline", "two", "up"],
            "{path}"
        );
    }
    assert!(host.list(&case.at("d"), 3).await.is_err());
    assert!(matches!(
        host.list(&case.at("none"), 9).await.unwrap_err(),
        HostError::NotFound(_)
    ));
    assert!(matches!(
        host.list(&case.at("d/two"), 9).await.unwrap_err(),
        HostError::Io { .. }
    ));
    let tree = host.tree(&case.at("d"), 5, u64::MAX).await.unwrap();
    assert_eq!(names(&tree), ["e", "e/deep", "new\nline", "two", "up"]);
    let digests: Vec<Option<String>> = tree.iter().map(|entry| entry.sha256.clone()).collect();
    assert_eq!(
        digests,
        [
            None,
            Some(digest(b"333")),
            Some(digest(b"1")),
            Some(digest(b"22")),
            None
        ]
    );
    assert_eq!(tree[1].stat.len, 3);
    assert!(host.tree(&case.at("d"), 4, 0).await.is_err());
    let one = host.tree(&case.at("d/two"), 5, u64::MAX).await.unwrap();
    assert_eq!(
        (names(&one), one[0].sha256.clone()),
        (vec![String::new()], Some(digest(b"22")))
    );
    assert_eq!(
        host.tree(&case.at("to-d"), 5, u64::MAX).await.unwrap()[0]
            .stat
            .kind,
        PathKind::Link
    );
    assert_eq!(host.tree(&case.at("d/e"), 5, 0).await.unwrap().len(), 1);
    assert!(matches!(
        host.tree(&case.at("none"), 5, 0).await.unwrap_err(),
        HostError::NotFound(_)
    ));
}

async fn writes(case: &Case<'_>) {
    let host = case.host;
    let bytes: Vec<u8> = (0..=255).cycle().take(300_000).collect();
    for (name, wanted) in [
        ("a", None),
        ("a", Some(digest(&bytes))),
        ("b 'c'", Some(digest(&bytes).to_uppercase())),
    ] {
        let path = case.at(name);
        let written = host
            .write_atomic(
                &path,
                &mut &bytes[..],
                &case.attributes(0o640),
                wanted.as_deref(),
            )
            .await
            .unwrap();
        assert_eq!(
            (written.len, written.sha256.to_lowercase()),
            (300_000, digest(&bytes))
        );
        assert_eq!(fs::read(&path).unwrap(), bytes);
        assert_eq!(
            fs::metadata(&path).unwrap().permissions().mode() & 0o7777,
            0o640
        );
    }
    // After a wrong digest or a read error, the old file is unchanged, and no temporary file remains.
    let wrong = host
        .write_atomic(
            &case.at("a"),
            &mut &b"x"[..],
            &case.attributes(0o640),
            Some(&digest(b"y")),
        )
        .await;
    assert_eq!(
        wrong.unwrap_err(),
        HostError::DigestMismatch {
            path: case.at("a"),
            expected: digest(b"y"),
            actual: digest(b"x")
        }
    );
    let mut breaks = (&b"half"[..]).chain(Broken);
    for wanted in [None, Some(digest(&bytes))] {
        let broken = host
            .write_atomic(
                &case.at("a"),
                &mut breaks,
                &case.attributes(0o640),
                wanted.as_deref(),
            )
            .await;
        assert!(
            matches!(broken.unwrap_err(), HostError::Io { why, .. } if why.contains("broke off"))
        );
    }
    assert_eq!(fs::read(case.at("a")).unwrap(), bytes);
    assert_eq!(case.file_names(), ["a", "b 'c'"]);
    // The target of a link is replaced, not the link.
    symlink("a", case.dir.join("link")).unwrap();
    host.write_atomic(
        &case.at("link"),
        &mut &b"new"[..],
        &case.attributes(0o600),
        None,
    )
    .await
    .unwrap();
    assert_eq!(
        (
            fs::read(case.at("a")).unwrap(),
            fs::read_link(case.dir.join("link")).unwrap()
        ),
        (b"new".to_vec(), PathBuf::from("a"))
    );
    symlink("nowhere", case.dir.join("dangling")).unwrap();
    assert!(
        host.write_atomic(
            &case.at("dangling"),
            &mut &b""[..],
            &case.attributes(0o600),
            None
        )
        .await
        .is_err()
    );
    // The path is a directory, or its parent does not exist.
    fs::create_dir(case.dir.join("d")).unwrap();
    assert!(
        host.write_atomic(&case.at("d"), &mut &b""[..], &case.attributes(0o600), None)
            .await
            .is_err()
    );
    assert!(
        host.write_atomic(
            &case.at("none/x"),
            &mut &b""[..],
            &case.attributes(0o600),
            None
        )
        .await
        .is_err()
    );
    assert!(fs::read_dir(case.dir.join("d")).unwrap().next().is_none());
    // The temporary file of a killed process is replaced.
    case.put(".e.firstlight-tmp", b"old");
    host.write_atomic(&case.at("e"), &mut &b""[..], &case.attributes(0o600), None)
        .await
        .unwrap();
    assert_eq!(
        case.file_names(),
        ["a", "b 'c'", "d", "dangling", "e", "link"]
    );
}

struct Broken;

impl tokio::io::AsyncRead for Broken {
    fn poll_read(
        self: std::pin::Pin<&mut Self>,
        _: &mut std::task::Context<'_>,
        _: &mut tokio::io::ReadBuf<'_>,
    ) -> std::task::Poll<std::io::Result<()>> {
        std::task::Poll::Ready(Err(std::io::Error::other("broke off")))
    }
}

async fn renames(case: &Case<'_>) {
    let host = case.host;
    case.put("f", b"f");
    fs::create_dir(case.dir.join("d")).unwrap();
    case.put("d/x", b"x");
    symlink("nowhere", case.dir.join("link")).unwrap();
    for (from, to) in [
        ("f", "f 2"),
        ("d", "d 2"),
        ("link", "link2"),
        ("d 2/", "d3/"),
    ] {
        host.rename(&case.at(from), &case.at(to)).await.unwrap();
    }
    assert_eq!(case.file_names(), ["d3", "f 2", "link2"]);
    // Existing files and directories are neither overwritten nor used as the parent, and links are not followed.
    for to in ["d3", "link2", "d3/x"] {
        let error = host
            .rename(&case.at("f 2"), &case.at(to))
            .await
            .unwrap_err();
        assert_eq!(error, HostError::AlreadyExists(case.at(to)), "{to}");
    }
    assert!(matches!(
        host.rename(&case.at("none"), &case.at("n"))
            .await
            .unwrap_err(),
        HostError::NotFound(_)
    ));
    assert!(matches!(
        host.rename(&case.at("f 2"), &case.at("none/n"))
            .await
            .unwrap_err(),
        HostError::NotFound(_)
    ));
    let elsewhere = Path::new("/dev/shm");
    if fs::metadata(elsewhere)
        .is_ok_and(|found| found.dev() != fs::metadata(&case.dir).unwrap().dev())
    {
        let to = format!("/dev/shm/firstlight-test-{}", std::process::id());
        let error = host.rename(&case.at("f 2"), &to).await.unwrap_err();
        assert_eq!(
            error,
            HostError::OtherFileSystem {
                from: case.at("f 2"),
                to: to.clone()
            }
        );
        assert!(!Path::new(&to).exists());
    }
    assert_eq!(case.file_names(), ["d3", "f 2", "link2"]);
    // Either everything is renamed or nothing.
    let like = case.attributes(0o2750);
    let set_aside = async |from: &str, to: &str| {
        let (to, manifest) = (case.at(to), case.at("m"));
        host.set_aside(
            &case.at(from),
            &AsidePlan {
                destination: &to,
                manifest_path: &manifest,
                manifest_text: "what\n",
                attributes: &like,
            },
        )
        .await
    };
    set_aside("d3", "d4").await.unwrap();
    assert_eq!(
        (
            case.file_names(),
            host.stat(&case.at("d3")).await.unwrap().unwrap().attributes
        ),
        (
            ["d3", "d4", "f 2", "link2", "m"]
                .map(str::to_owned)
                .to_vec(),
            like
        )
    );
    assert_eq!(fs::read(case.at("m")).unwrap(), b"what\n");
    assert_eq!(
        fs::metadata(case.at("m")).unwrap().permissions().mode() & 0o7777,
        0o600
    );
    assert_eq!(
        set_aside("d4", "d3").await.unwrap_err(),
        HostError::AlreadyExists(case.at("d3"))
    );
    set_aside("f 2", "f").await.unwrap();
    assert_eq!(case.file_names(), ["d3", "d4", "f", "link2", "m"]);
    host.rename(&case.at("f"), &case.at("f 2")).await.unwrap();
    host.remove(&case.at("m")).await.unwrap();
    // A directory that is in use is not renamed.
    let file = fs::File::create(case.dir.join("d4/LOCK")).unwrap();
    rustix::fs::fcntl_lock(&file, rustix::fs::FlockOperation::LockExclusive).unwrap();
    let error = set_aside("d4", "d5").await.unwrap_err();
    assert!(
        matches!(&error, HostError::Refused { why, .. } if why.contains("in use")),
        "{error}"
    );
    assert_eq!(case.file_names(), ["d3", "d4", "f 2", "link2"]);
    drop(file);
    set_aside("d4", "d5").await.unwrap();
    host.remove(&case.at("m")).await.unwrap();
    host.remove(&case.at("d4")).await.unwrap();
    host.rename(&case.at("d5"), &case.at("d4")).await.unwrap();
    host.remove(&case.at("d4/LOCK")).await.unwrap();
    host.remove(&case.at("d3")).await.unwrap();
    host.rename(&case.at("d4"), &case.at("d3")).await.unwrap();
    // A file at the destination is kept, unless it is an empty directory.
    fs::create_dir(case.at("old")).unwrap();
    case.put("m", b"{}");
    assert!(
        !host
            .restore_aside(
                &case.at("d3"),
                &case.at("old"),
                &case.at("w"),
                &case.at("m")
            )
            .await
            .unwrap()
    );
    assert_eq!(case.file_names(), ["f 2", "link2", "old"]);
    assert!(
        host.restore_aside(
            &case.at("f 2"),
            &case.at("old"),
            &case.at("w"),
            &case.at("m")
        )
        .await
        .unwrap()
    );
    assert_eq!(
        (
            case.file_names().join(" "),
            fs::read(case.at("old")).unwrap()
        ),
        ("link2 old w".to_owned(), b"f".to_vec())
    );
    let error = host
        .restore_aside(
            &case.at("none"),
            &case.at("old"),
            &case.at("v"),
            &case.at("m"),
        )
        .await
        .unwrap_err();
    assert!(matches!(error, HostError::NotFound(_)), "{error}");
    assert_eq!(case.file_names(), ["link2", "old", "w"]);
    let file = fs::File::create(case.dir.join("w/LOCK")).unwrap();
    rustix::fs::fcntl_lock(&file, rustix::fs::FlockOperation::LockExclusive).unwrap();
    let replaced = host
        .restore_aside(&case.at("old"), &case.at("w"), &case.at("v"), &case.at("m"))
        .await
        .map(drop);
    for error in [replaced, host.remove(&case.at("w")).await.map(drop)] {
        assert!(
            matches!(&error, Err(HostError::Refused { why, .. }) if why.contains("in use")),
            "{error:?}"
        );
    }
    drop(file);
    host.remove(&case.at("w/LOCK")).await.unwrap();
    host.rename(&case.at("old"), &case.at("f 2")).await.unwrap();
    host.rename(&case.at("w"), &case.at("d3")).await.unwrap();
    for never in ["/", "/tmp", "relative/x", "/tmp/../etc/x", ""] {
        assert!(
            matches!(
                host.rename(never, &case.at("n")).await.unwrap_err(),
                HostError::Refused { .. }
            ),
            "{never}"
        );
        assert!(
            matches!(
                host.rename(&case.at("f 2"), never).await.unwrap_err(),
                HostError::Refused { .. }
            ),
            "{never}"
        );
    }
}

async fn removes(case: &Case<'_>) {
    let host = case.host;
    fs::create_dir_all(case.dir.join("d/e")).unwrap();
    case.put("keep", b"");
    symlink(case.dir.join("keep"), case.dir.join("d/link")).unwrap();
    symlink(case.dir.join("d"), case.dir.join("to-d")).unwrap();
    case.put(".gone.firstlight-tmp", b"draft");
    for (path, there) in [("to-d", true), ("d", true), ("d", false), ("gone", false)] {
        assert_eq!(host.remove(&case.at(path)).await.unwrap(), there, "{path}");
    }
    assert_eq!(case.file_names(), ["keep"]);
    for never in ["/", "/tmp", "relative/x", "/tmp/../etc/x", ""] {
        assert!(
            matches!(
                host.remove(never).await.unwrap_err(),
                HostError::Refused { .. }
            ),
            "{never}"
        );
    }
}

async fn directories(case: &Case<'_>) {
    let host = case.host;
    host.make_dir(&case.at("d 1"), &case.attributes(0o750))
        .await
        .unwrap();
    assert_eq!(
        host.stat(&case.at("d 1"))
            .await
            .unwrap()
            .unwrap()
            .attributes,
        case.attributes(0o750)
    );
    assert_eq!(
        host.make_dir(&case.at("d 1"), &case.attributes(0o750))
            .await
            .unwrap_err(),
        HostError::AlreadyExists(case.at("d 1"))
    );
    assert!(matches!(
        host.make_dir(&case.at("none/d"), &case.attributes(0o750))
            .await
            .unwrap_err(),
        HostError::NotFound(_)
    ));
}

/// Collects the output.
#[derive(Default)]
struct Capture(Mutex<(Vec<u8>, Vec<u8>)>);

impl OutputSink for Capture {
    fn receive(&self, stream: Stream, bytes: &[u8]) {
        let mut heard = self.0.lock().unwrap();
        match stream {
            Stream::Out => heard.0.extend_from_slice(bytes),
            Stream::Err | Stream::Note => heard.1.extend_from_slice(bytes),
        }
    }
}

fn shell(line: &str) -> Run {
    Run::new(["/bin/sh", "-c", line].map(str::to_owned).to_vec(), WITHIN)
}

async fn runs(case: &Case<'_>) {
    let host = case.host;
    let heard = Capture::default();
    let mut run = Run::new(
        [
            "/bin/sh",
            "-c",
            "printf '%s|' \"$@\" \"$SECRET\" \"$PWD\"; cat; echo words >&2; exit 7",
            "",
            "a b",
            "",
            "-x",
            "it's\n$",
        ]
        .map(str::to_owned)
        .to_vec(),
        WITHIN,
    );
    run.env
        .insert("SECRET".to_owned(), "se cret\n'\\0\u{e9}%s".to_owned());
    run.env.insert("OTHER".to_owned(), String::new());
    // The script that starts the program has variables of these names.
    for name in ["seconds", "value_1", "pid", "record", "x"] {
        run.env.insert(name.to_owned(), "/its own".to_owned());
    }
    run.cwd = Some(case.dir.display().to_string());
    run.stdin = Some(b"input\n\0more".to_vec());
    let ran = host.exec(&run, &heard, &StopSignal::never()).await.unwrap();
    let expected = format!(
        "a b||-x|it's\n$|se cret\n'\\0\u{e9}%s|{}|input\n\0more",
        case.dir.display()
    );
    assert_eq!(
        (ran.end, String::from_utf8_lossy(&ran.stdout).into_owned()),
        (ProgramEnd::Exited(7), expected)
    );
    assert_eq!(String::from_utf8_lossy(&ran.stderr), "words\n");
    assert_eq!((ran.output_left_open, ran.stdout_truncated), (false, false));
    assert_eq!(*heard.0.lock().unwrap(), (ran.stdout, ran.stderr));
    for (line, end) in [
        ("exit 0", ProgramEnd::Exited(0)),
        ("exit 255", ProgramEnd::Exited(255)),
        ("exit 124", ProgramEnd::Exited(124)),
        ("kill -9 $$", ProgramEnd::Signalled(9)),
        ("cat", ProgramEnd::Exited(0)),
        (
            "(: < /dev/tty) 2> /dev/null && exit 1; exit 0",
            ProgramEnd::Exited(0),
        ),
    ] {
        let ran = host
            .exec(&shell(line), &DiscardOutput, &StopSignal::never())
            .await
            .unwrap();
        assert_eq!(ran.end, end, "{line}");
    }
    let mut run = shell("head -c 100000 /dev/zero");
    run.stdout_limit = 10;
    let ran = host
        .exec(&run, &DiscardOutput, &StopSignal::never())
        .await
        .unwrap();
    assert_eq!((ran.stdout.len(), ran.stdout_truncated), (10, true));
    let none = Run::new(vec!["/none/such".to_owned()], WITHIN);
    assert_eq!(
        host.exec(&none, &DiscardOutput, &StopSignal::never())
            .await
            .unwrap()
            .end,
        ProgramEnd::Exited(127)
    );
    let mut nowhere = shell("exit 0");
    nowhere.cwd = Some(case.at("none"));
    assert!(
        host.exec(&nowhere, &DiscardOutput, &StopSignal::never())
            .await
            .is_err()
    );
    assert!(
        host.exec(
            &Run::new(Vec::new(), WITHIN),
            &DiscardOutput,
            &StopSignal::never()
        )
        .await
        .is_err()
    );
}

/// Reports the first output.
#[derive(Default)]
struct FirstOutput(tokio::sync::Notify);

impl OutputSink for FirstOutput {
    fn receive(&self, _stream: Stream, _bytes: &[u8]) {
        self.0.notify_one();
    }
}

async fn ends(case: &Case<'_>) {
    let host = case.host;
    // After a time-out or a stop, all children are killed too. After a normal end, they may continue.
    let path = case.at("pid");
    let mut slow = shell(&format!(
        "sleep 600 & echo $! > '{}'; echo up; wait",
        path.replace('\'', "'\\''")
    ));
    slow.timeout = Duration::from_secs(1);
    assert_eq!(
        host.exec(&slow, &DiscardOutput, &StopSignal::never())
            .await
            .unwrap()
            .end,
        ProgramEnd::TimedOut
    );
    assert!(has_exited(&path), "it lives on");
    fs::remove_file(&path).unwrap();
    let (stopper, stop) = StopSignal::pair();
    slow.timeout = WITHIN;
    // A program that is stopped before its first output may never have started.
    let heard = FirstOutput::default();
    let begun = async {
        heard.0.notified().await;
        stopper.stop();
    };
    let (ran, ()) = tokio::join!(host.exec(&slow, &heard, &stop), begun);
    assert_eq!(ran.unwrap().end, ProgramEnd::Stopped);
    assert!(has_exited(&path), "it lives on");
    // A program that ignores the signal is killed.
    let mut deaf = shell("trap '' TERM; while :; do sleep 1; done");
    deaf.timeout = Duration::from_millis(300);
    assert_eq!(
        host.exec(&deaf, &DiscardOutput, &StopSignal::never())
            .await
            .unwrap()
            .end,
        ProgramEnd::TimedOut
    );
    let ran = host
        .exec(
            &shell("sleep 30 & echo $!"),
            &DiscardOutput,
            &StopSignal::never(),
        )
        .await
        .unwrap();
    assert_eq!(
        (ran.end, ran.output_left_open),
        (ProgramEnd::Exited(0), true)
    );
    let pid: i32 = String::from_utf8_lossy(&ran.stdout).trim().parse().unwrap();
    rustix::process::kill_process(
        rustix::process::Pid::from_raw(pid).unwrap(),
        rustix::process::Signal::KILL,
    )
    .unwrap();
}

fn has_exited(path: &str) -> bool {
    let pid = fs::read_to_string(path).unwrap();
    let stat = fs::read_to_string(format!("/proc/{}/stat", pid.trim()));
    stat.map_or(true, |stat| stat.contains(") Z "))
}

async fn machine(case: &Case<'_>) {
    let host = case.host;
    let word = format!("a service of {} with\nlines", std::process::id());
    let mut service = std::process::Command::new("sh")
        .args(["-c", "read x", &word])
        .stdin(std::process::Stdio::piped())
        .spawn()
        .unwrap();
    let id = i32::try_from(service.id()).unwrap();
    let found = host.processes().await.unwrap();
    let own = found.iter().find(|process| process.pid == id).unwrap();
    assert_eq!(own.args, ["sh", "-c", "read x", &word]);
    let now = std::time::SystemTime::now()
        .duration_since(std::time::UNIX_EPOCH)
        .unwrap()
        .as_millis();
    assert!(!own.is_zombie && own.started_ms.abs_diff(i64::try_from(now).unwrap()) < 120_000);
    // Programs that Firstlight currently runs are not listed.
    let mark = case.at("begun");
    let looking = shell(&format!(
        "touch \"{}\"; sleep 600 # looked for by these words",
        mark.replace('"', "\\\"")
    ));
    let (stopper, stop) = StopSignal::pair();
    let seen = async {
        while !Path::new(&mark).exists() {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        let found = host.processes().await.unwrap();
        stopper.stop();
        found
    };
    let (_, found) = tokio::join!(host.exec(&looking, &DiscardOutput, &stop), seen);
    let mine: Vec<_> = found
        .iter()
        .filter(|process| process.command_line().contains("looked for by these words"))
        .collect();
    assert!(mine.is_empty(), "{mine:?}");
    drop(service.stdin.take());
    service.wait().unwrap();
    // Locks are only read.
    let path = case.put("LOCK", b"");
    assert_eq!(host.lock_holder(&path).await.unwrap(), None);
    assert_eq!(host.lock_holder(&case.at("none")).await.unwrap(), None);
    let file = fs::File::open(&path).unwrap();
    rustix::fs::flock(&file, rustix::fs::FlockOperation::LockExclusive).unwrap();
    assert_eq!(
        host.lock_holder(&path).await.unwrap(),
        Some(i32::try_from(std::process::id()).unwrap())
    );
    std::os::unix::fs::symlink(&path, case.at("link-to-lock")).unwrap();
    let holder = host.lock_holder(&case.at("link-to-lock")).await.unwrap();
    assert!(holder.is_some());
    drop(file);
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let at = listener.local_addr().unwrap().to_string();
    assert_eq!(host.probe_port(&at, WITHIN).await, PortState::Open);
    crate::stop_listening(&listener);
    assert_eq!(host.probe_port(&at, WITHIN).await, PortState::Refused);
    assert!(matches!(
        host.probe_port("no address; echo", WITHIN).await,
        PortState::Unknown(_)
    ));
}

async fn logs(case: &Case<'_>) {
    let (host, path) = (case.host, case.at("log"));
    fs::create_dir(case.dir.join("log")).unwrap();
    let bytes: Vec<u8> = (0..=255).cycle().take(200_000).collect();
    case.put("log/000005.ldb", &bytes);
    case.put("log/CURRENT", b"MANIFEST-000004\n");
    case.put("log/LOCK", b"");
    fs::create_dir(case.dir.join("log/sub")).unwrap();
    let source = host.open_directory(&path);
    let absent = host.open_directory(&case.at("none"));
    let nowhere = host.open_directory(&case.at("none/below"));
    tokio::task::spawn_blocking(move || {
        use logs::replog::DirError;
        let mut names: Vec<(String, u64)> = source
            .list()
            .unwrap()
            .into_iter()
            .map(|file| (file.name, file.len))
            .collect();
        names.sort();
        let names: Vec<(&str, u64)> = names
            .iter()
            .filter(|(name, _)| name != "sub")
            .map(|(name, len)| (name.as_str(), *len))
            .collect();
        assert_eq!(
            names,
            [("000005.ldb", 200_000), ("CURRENT", 16), ("LOCK", 0)]
        );
        assert_eq!(source.read("000005.ldb", 200_000).unwrap(), bytes);
        assert_eq!(
            source.read_at("000005.ldb", 199_990, 100).unwrap(),
            &bytes[199_990..]
        );
        assert_eq!(source.read("LOCK", 10).unwrap(), b"");
        assert_eq!(source.read("sub", 10).unwrap_err(), DirError::NotAFile);
        assert_eq!(source.read("none", 10).unwrap_err(), DirError::NotFound);
        assert_eq!(absent.list().unwrap_err(), DirError::NotFound);
        assert_eq!(nowhere.list().unwrap_err(), DirError::NoParent);
    })
    .await
    .unwrap();
}

#[tokio::test]
#[ignore = "long"]
async fn local_host_meets_the_host_contract() {
    check_contract(&LocalHost::new(name(), Some(stub()))).await;
}

#[tokio::test]
#[ignore = "long"]
async fn shell_host_meets_the_host_contract() {
    check_contract(&ShellHost::new(
        name(),
        Arc::new(LocalTransport::new(Some(stub()))),
    ))
    .await;
}
