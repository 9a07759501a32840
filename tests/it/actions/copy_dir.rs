//! Copies directories on this machine and between ssh servers.

use std::os::unix::fs::{MetadataExt as _, chown};

use super::*;
use crate::hosts::ssh::rig::Rig;
use testing::needs;

const NAMES: [&str; 6] = [
    "a",
    ".hidden",
    "-rf",
    "sub/b  c",
    "sub/back\\slash",
    "sub/two\nlines",
];

fn with_source() -> Bench {
    let bench = Bench::new();
    fs::create_dir_all(bench.path("from/sub/empty")).unwrap();
    for name in NAMES {
        fs::write(bench.path("from").join(name), name).unwrap();
    }
    bench
}

fn copy(bench: &Bench, to: &str, keep_owners: bool) -> Kind {
    Files::CopyDir {
        from: bench.text("from"),
        from_host: None,
        to: bench.text(to),
        keep_owners,
    }
    .into()
}

fn assert_copied(to: &Path) {
    for name in NAMES {
        assert_eq!(fs::read_to_string(to.join(name)).unwrap(), name);
    }
    assert!(to.join("sub/empty").is_dir());
    assert_eq!(fs::read_dir(to).unwrap().count(), 4);
}

#[tokio::test]
async fn a_copy_is_completed_but_replaces_nothing() {
    let bench = with_source();
    fs::create_dir(bench.path("from/lost+found")).unwrap();
    bench.done(copy(&bench, "to", false)).await;
    assert_copied(&bench.path("to"));

    let inode = || fs::metadata(bench.path("to/a")).unwrap().ino();
    let before = inode();
    fs::remove_file(bench.path("to/sub/b  c")).unwrap();
    fs::create_dir_all(bench.path("to/.copy.firstlight-tmp/new")).unwrap();
    fs::write(bench.path("to/.copy.firstlight-tmp/new/a"), "half").unwrap();
    bench.done(copy(&bench, "to", false)).await;
    assert_copied(&bench.path("to"));
    assert_eq!(inode(), before);

    fs::write(bench.path("to/a"), "other").unwrap();
    assert!(
        bench
            .failed(copy(&bench, "to", false))
            .await
            .contains("other contents (a)")
    );
    bench.done(copy(&bench, "from/inside", false)).await;
    assert_copied(&bench.path("from/inside"));
}

#[tokio::test]
async fn owners_are_kept_or_their_change_is_reported() {
    let bench = with_source();
    if !needs::root() {
        return;
    }
    chown(bench.path("from/a"), Some(65_534), None).unwrap();
    chown(bench.path("from"), Some(65_534), None).unwrap();
    fs::set_permissions(bench.path("from"), fs::Permissions::from_mode(0o710)).unwrap();
    let stat = |name| fs::metadata(bench.path(name)).unwrap();
    let seen = bench.done(copy(&bench, "given", false)).await.seen;
    assert!(seen.contains("OWNER CHANGES from nobody to root"), "{seen}");
    bench.done(copy(&bench, "kept", true)).await;
    assert_eq!(
        ["given/a", "kept/a", "kept", "kept/sub"].map(|name| stat(name).uid()),
        [0, 65_534, 65_534, 0]
    );
    assert_eq!(stat("kept").mode() & 0o777, 0o710);
}

#[tokio::test]
#[ignore = "long"]
async fn a_damaged_or_stopped_stream_leaves_no_file() {
    let Some(rig) = Rig::start(2, "") else { return };
    let mut bench = with_source();
    bench.world = Environment::with_stub(
        Arc::new(rig.inventory("")),
        Secrets::default(),
        Some(crate::hosts::ssh::rig::stub()),
    );
    let copy = json!({ "files": { "copy_dir": { "from": bench.text("from"), "from_host": "a", "to": bench.text("to") } } });
    let request = ActionRequest {
        host: "b".into(),
        ..bench.order(kind(copy), Vec::new(), 120_000)
    };
    let sink = bench.sink();
    let copy_with = async |filter: &str, stop| {
        rig.host("a")
            .program("tar", &format!("#!/bin/sh\n/bin/tar \"$@\" | {filter}\n"));
        let outcome = attempt(&bench.world, &request, &sink, &stop).await;
        (outcome, fs::read_dir(bench.path("to")).unwrap().count())
    };
    // A stream that ends after a header looks complete to tar.
    let cut = copy_with("head -c 512", StopSignal::never()).await;
    assert!(matches!(cut, (Outcome::Failed { .. }, 0)), "{cut:?}");

    let (stopper, stop) = StopSignal::pair();
    let stop_at_progress = async {
        while !bench
            .lines(Stream::Note)
            .iter()
            .any(|line| line.contains("% of"))
        {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        stopper.stop();
    };
    let slow = copy_with("{ head -c 2048; while printf x; do sleep 1; done; }", stop);
    let (stopped, _) = tokio::join!(slow, tokio::time::timeout(SHORT, stop_at_progress));
    assert!(
        matches!(stopped, (Outcome::Cancelled { .. }, 0)),
        "{stopped:?}"
    );

    let whole = copy_with("cat", StopSignal::never()).await;
    assert!(matches!(whole.0, Outcome::Done(_)), "{whole:?}");
    assert_copied(&bench.path("to"));
}

#[tokio::test]
async fn links_holes_attributes_and_read_only_directories_are_kept() {
    let bench = with_source();
    std::os::unix::fs::symlink("no/where", bench.path("from/link")).unwrap();
    fs::File::create(bench.path("from/sparse"))
        .unwrap()
        .set_len(16 << 20)
        .unwrap();
    let has_attributes = rustix::fs::setxattr(
        bench.path("from/a"),
        "user.mark",
        b"x",
        rustix::fs::XattrFlags::empty(),
    )
    .is_ok();
    fs::create_dir(bench.path("from/closed")).unwrap();
    fs::set_permissions(bench.path("from/closed"), fs::Permissions::from_mode(0o555)).unwrap();
    for _ in 0..2 {
        assert!(
            bench
                .done(copy(&bench, "to", false))
                .await
                .seen
                .contains("LINKS keep their targets")
        );
    }
    let stat = |name| fs::metadata(bench.path(name)).unwrap();
    assert_eq!(
        fs::read_link(bench.path("to/link")).unwrap(),
        Path::new("no/where")
    );
    assert_eq!(
        (
            stat("to/sparse").len(),
            stat("to/sparse").blocks(),
            stat("to/closed").mode() & 0o777
        ),
        (16 << 20, stat("from/sparse").blocks(), 0o555)
    );
    assert_eq!(
        rustix::fs::getxattr(bench.path("to/a"), "user.mark", &mut [0_u8; 1]).is_ok(),
        has_attributes
    );

    fs::remove_file(bench.path("to/link")).unwrap();
    std::os::unix::fs::symlink("other", bench.path("to/link")).unwrap();
    bench.failed(copy(&bench, "to", false)).await;
    assert_eq!(
        fs::read_link(bench.path("to/link")).unwrap(),
        Path::new("other")
    );
}

#[tokio::test]
async fn a_copied_file_gets_its_owner() {
    if !testing::needs::root() {
        return;
    }
    let bench = Bench::new();
    fs::write(bench.path("from"), "content").unwrap();
    let copy = serde_json::json!({ "files": { "copy": { "from": bench.path("from"), "to": bench.path("to"), "owner": "daemon" } } });
    bench
        .done(serde_json::from_value::<Kind>(copy).unwrap())
        .await;
    assert_ne!(fs::metadata(bench.path("to")).unwrap().uid(), 0);
}
