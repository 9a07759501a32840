//! Lock directories with a single owner, and appending to files.

use std::{
    fs,
    os::unix::fs::{MetadataExt as _, PermissionsExt as _},
    path::Path,
};

use super::contract::Case;
use hosts::{HostError, LockDir};

fn files(text: &str) -> Vec<(String, String)> {
    vec![
        ("who".to_owned(), text.to_owned()),
        ("journal".to_owned(), String::new()),
    ]
}

pub async fn claims(case: &Case<'_>) {
    lock_has_one_owner(case).await;
    lock_inherits_owner_and_mode(case).await;
    appends(case).await;
}

async fn lock_has_one_owner(case: &Case<'_>) {
    let host = case.host;
    let claim = |by: &str| LockDir {
        path: case.at("it's a claim"),
        owner: by.to_owned(),
    };
    // Only one of many parallel attempts succeeds.
    let names = ["s1", "s2", "s3", "s4"].map(claim);
    let who = files("it's \"me\"\n100 % \\n\n");
    let [one, two, three, four] = names.each_ref().map(|claim| host.acquire_lock(claim, &who));
    let taken = <[_; 4]>::from(tokio::join!(one, two, three, four));
    let held: Vec<&LockDir> = names
        .iter()
        .zip(&taken)
        .filter(|(_, taken)| taken.is_ok())
        .map(|(claim, _)| claim)
        .collect();
    let [holder] = held.as_slice() else {
        panic!("{taken:?}")
    };
    for refused in taken.iter().filter_map(|taken| taken.as_ref().err()) {
        assert_eq!(refused, &HostError::AlreadyExists(claim("").path));
    }
    assert_eq!(fs::read_to_string(holder.file("who")).unwrap(), who[0].1);
    assert_eq!(fs::read(holder.file("journal")).unwrap(), b"");
    assert_eq!(case.file_names(), ["it's a claim"]);
    // The owner cannot lock it again, and a file at its path blocks it too.
    assert_eq!(
        host.acquire_lock(holder, &who).await.unwrap_err(),
        HostError::AlreadyExists(claim("").path)
    );
    let file = LockDir {
        path: case.put("a file", b""),
        owner: "x".to_owned(),
    };
    assert_eq!(
        host.acquire_lock(&file, &who).await.unwrap_err(),
        HostError::AlreadyExists(file.path)
    );
    // The previous owner can no longer use it.
    let next = claim("next");
    let (from, to) = (
        format!("{}/{}", holder.path, holder.owner),
        format!("{}/next", next.path),
    );
    host.rename(&from, &to).await.unwrap();
    assert!(matches!(
        host.rename(&from, &to).await.unwrap_err(),
        HostError::NotFound(_)
    ));
    assert!(!host.release_lock(holder).await.unwrap());
    assert!(matches!(
        host.append(&holder.file("journal"), 0, b"x")
            .await
            .unwrap_err(),
        HostError::NotFound(_)
    ));
    assert_eq!(fs::read(next.file("journal")).unwrap(), b"");
    assert!(host.release_lock(&next).await.unwrap());
    assert!(!host.release_lock(&next).await.unwrap());
    assert_eq!(case.file_names(), ["a file"]);
    // A process that was killed during the release left an empty directory.
    fs::create_dir(&next.path).unwrap();
    host.acquire_lock(&next, &who).await.unwrap();
    assert!(host.release_lock(&next).await.unwrap());
    fs::remove_file(case.at("a file")).unwrap();
}

async fn lock_inherits_owner_and_mode(case: &Case<'_>) {
    let host = case.host;
    let above = case.at("above");
    fs::create_dir(&above).unwrap();
    let claim = LockDir {
        path: format!("{above}/db.session"),
        owner: "s".to_owned(),
    };
    let root = rustix::process::getuid().is_root();
    if root {
        std::os::unix::fs::chown(&above, Some(65_534), Some(65_534)).unwrap();
    }
    let owner = fs::metadata(&above).unwrap();
    for (mode, directory, file) in [(0o755, 0o700, 0o600), (0o2775, 0o2770, 0o660)] {
        fs::set_permissions(&above, fs::Permissions::from_mode(mode)).unwrap();
        host.acquire_lock(&claim, &files("")).await.unwrap();
        let own = format!("{}/s", claim.path);
        for (path, mode) in [
            (&claim.path, directory),
            (&own, directory),
            (&claim.file("who"), file),
        ] {
            let found = fs::metadata(path).unwrap();
            assert_eq!(
                (
                    found.permissions().mode() & 0o7777,
                    found.uid(),
                    found.gid()
                ),
                (mode, owner.uid(), owner.gid()),
                "{path}"
            );
        }
        assert!(host.release_lock(&claim).await.unwrap());
    }
    // With the sticky bit, it belongs to its user alone.
    fs::set_permissions(&above, fs::Permissions::from_mode(0o1777)).unwrap();
    host.acquire_lock(&claim, &files("")).await.unwrap();
    let lock = host.stat(&claim.path).await.unwrap().unwrap();
    let user = host.identity().await.unwrap().user;
    assert_eq!((lock.attributes.mode & 0o7777, lock.owner), (0o700, user));
    assert!(host.release_lock(&claim).await.unwrap());
    fs::set_permissions(&above, fs::Permissions::from_mode(0o777)).unwrap();
    let error = host.acquire_lock(&claim, &files("")).await.unwrap_err();
    assert!(
        matches!(&error, HostError::Io { why, .. } if why.contains("everybody can write")),
        "{error}"
    );
    let nowhere = LockDir {
        path: case.at("none/db.session"),
        owner: "s".to_owned(),
    };
    assert!(matches!(
        host.acquire_lock(&nowhere, &files("")).await.unwrap_err(),
        HostError::NotFound(_)
    ));
    assert!(fs::read_dir(&above).unwrap().next().is_none());
}

async fn appends(case: &Case<'_>) {
    let host = case.host;
    let path = case.put("journal", b"one\n");
    let all: Vec<u8> = (0..=255).cycle().take(50_000).collect();
    host.append(&path, 4, &all).await.unwrap();
    assert_eq!(fs::read(&path).unwrap(), [b"one\n", &all[..]].concat());
    for at in [0, 4, 50_003, 50_005] {
        assert_eq!(
            host.append(&path, at, b"x").await.unwrap_err(),
            HostError::Changed(path.clone()),
            "{at}"
        );
    }
    // Without bytes, only the time of the file changes.
    fs::File::options()
        .write(true)
        .open(&path)
        .unwrap()
        .set_modified(std::time::UNIX_EPOCH)
        .unwrap();
    host.append(&path, 50_004, b"").await.unwrap();
    let found = fs::metadata(&path).unwrap();
    assert!(
        found.len() == 50_004 && found.mtime() > 1_000_000_000,
        "{found:?}"
    );
    let none = case.at("none");
    assert!(matches!(
        host.append(&none, 0, b"x").await.unwrap_err(),
        HostError::NotFound(_)
    ));
    assert!(!Path::new(&none).exists());
}
