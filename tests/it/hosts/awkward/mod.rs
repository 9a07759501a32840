//! Every script that changes files, on every awkward host. It works or fails clearly, and no data is lost.

mod jobs;
mod site;

use serde_json::json;

use site::Site;
use testing::needs;

/// A name, and the commands that make a plain host awkward. They run in the directory above `data`.
const HOSTS: &[(&str, &str)] = &[
    ("link", "mkdir disk; mv data disk/real; ln -s disk/real data"),
    ("final-slash", ""),
    ("a blank", ""),
    ("mount-point", "own_disk data"),
    ("link to a mount point", "mv data data.real; own_disk data.real; ln -s data.real data"),
    ("inner-mount-point", "own_disk data/member; echo inside >data/notes"),
    ("overlayfs", OVERLAY),
    (
        "foreign-neighbours",
        "for name in new replay tools copy; do mkdir data.$name; echo $name >data.$name/etcd; done
         for name in new.db survived.db base.db replayed.db restore.db manifest; do echo $name >data.$name; done",
    ),
    ("busybox", "mkdir ../bin; busybox --install -s ../bin"),
];

const OVERLAY: &str = "mkdir ../top; own_disk ../top; mkdir ../top/upper ../top/work
    mount -t overlay -o lowerdir=.,upperdir=../top/upper,workdir=../top/work overlay .";
const FULL_DISK: &str = r#"own_disk "$PWD"; cd "$PWD"; mount -o remount,size=4m .; ! cat /dev/zero >filler 2>/dev/null"#;
const PROGRAMS: [&str; 8] = [
    "mv",
    "cp",
    "mkdir",
    "chown",
    "stat",
    "find",
    "sha256sum",
    "readlink",
];

fn is_possible() -> bool {
    needs::mounts() && needs::programs(&["busybox"])
}

async fn on_every_host(job: impl AsyncFn(&Site) -> Result<(), String>) {
    if !is_possible() {
        return;
    }
    for (name, setup) in HOSTS {
        let site = Site::new(name, setup);
        assert_eq!(job(&site).await, Ok(()), "{name}");
        site.assert_nothing_is_lost();
    }
    let missing = PROGRAMS.map(|program| {
        (
            format!("mount --bind /dev/null $(command -v {program})"),
            program,
        )
    });
    for (setup, cause) in missing.into_iter().chain([(FULL_DISK.to_owned(), "space")]) {
        let site = Site::new("broken", &setup);
        if let Err(why) = job(&site).await {
            assert!(why.contains(cause), "{setup}: {why}");
        }
        site.assert_nothing_is_lost();
    }
}

#[tokio::test]
async fn a_directory_and_a_file_are_renamed_and_put_back() {
    on_every_host(jobs::rename).await;
}

#[tokio::test]
async fn copies_are_as_private_as_their_sources() {
    on_every_host(jobs::copy).await;
}

#[tokio::test]
async fn a_file_is_edited_and_a_lock_is_taken() {
    on_every_host(jobs::edit_and_lock).await;
}

#[tokio::test]
async fn a_deleted_file_is_saved_although_it_is_only_mapped() {
    on_every_host(jobs::save_mapped).await;
}

#[tokio::test]
#[ignore = "long"]
async fn aurora_gets_a_new_log() {
    on_every_host(jobs::new_log).await;
}

#[tokio::test]
#[ignore = "long"]
async fn etcd_gets_new_data() {
    if needs::programs(&["etcd", "etcdctl"]) {
        on_every_host(jobs::restore_etcd).await;
    }
}

#[tokio::test]
async fn on_a_full_overlay_a_rename_fails_only_if_it_needs_a_copy() {
    if !is_possible() {
        return;
    }
    let large = "head -c 3m /dev/zero >data/large";
    let site = Site::new("layers", &format!("{large}\n{OVERLAY}"));
    site.shell(
        "mount -o remount,size=2m ../top; mkdir upper; head -c 1500k /dev/zero >upper/large",
    );
    let host = site.host();
    let rename = async |from, to| host.rename(&site.path(from), &site.path(to)).await;
    rename("upper", "renamed").await.unwrap();
    let why = rename("data", "half").await.unwrap_err().to_string();
    assert!(why.contains("No space left"), "{why}");
    assert!(!site.seen("half").exists());
    site.assert_nothing_is_lost();
}

#[tokio::test]
async fn a_failed_search_keeps_what_it_found_and_is_otherwise_unknown() {
    if !is_possible() {
        return;
    }
    let fails = r#"mkdir ../bin; printf '%s\n' '#!/bin/sh' "$(command -v find) \"\$@\" || exit" \
        '[ "$1" != -L ] || { echo "find: Input/output error" >&2; exit 1; }' >../bin/find; chmod +x ../bin/find"#;
    let site = Site::new("search", fails);
    let found = jobs::find_snapshots(&site).await.unwrap();
    assert_eq!(found["some"], "yes");
    assert!(found["unsearched"].to_string().contains("Input/output"));
    site.shell("rm snapshots/*");
    // The member's own data may be a source, until the stop shows that it is none.
    let found = jobs::find_snapshots(&site).await.unwrap();
    assert!(found["unsearched"].is_string());
    let after_stop = json!({ "among": "schedulers", "members": "none", "saved": "none" });
    let listed = site.run(json!({ "etcd_sources": after_stop })).await;
    let why = listed.unwrap_err();
    assert!(why.contains("the search failed"), "{why}");
    site.shell("rmdir snapshots");
    assert_eq!(jobs::find_snapshots(&site).await.unwrap()["some"], "no");
}

#[tokio::test]
async fn a_name_alone_is_no_reason_to_delete() {
    if !is_possible() || !needs::programs(&["etcdctl"]) {
        return;
    }
    let site = Site::new(
        "names",
        "for name in my.manifest old.manifest data.survived.db data/.tools; do echo $name >$name; done; mkdir log; echo note >log/note",
    );
    let rename = |to| json!({ "files": { "move_aside": { "path": site.path("settings"), "to": site.path(to) } } });
    assert!(
        site.run(rename("old"))
            .await
            .unwrap_err()
            .contains("old.manifest")
    );
    site.run(rename("my-archive")).await.unwrap();
    // Released runbooks name no file.
    let saved = site
        .run(json!({ "etcd_restore": { "save_data": { "had": "yes" } } }))
        .await;
    let saved = saved.unwrap();
    assert!(saved["kept"].is_array());
    // People delete the renamed data later, so a hidden file must not go with it.
    assert_eq!(saved["old"], site.path("data/member"));
    // Nobody has renamed the old data.
    assert!(jobs::load(&site).await.unwrap()["kept"].is_array());

    let log = site.path("blank");
    site.run(json!({ "initialize_log": { "path": log, "with": "none", "user": "root" } }))
        .await
        .unwrap();
    site.shell("mv log blank/mine");
    let _ = site
        .run(json!({ "isolation": { "clear": { "path": log, "user": "root" } } }))
        .await;
    site.shell("test ! -e blank/CURRENT");
    site.assert_contents_survive();
}
