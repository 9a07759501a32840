//! What is done on each host. Together, these run every script that changes files.

use std::{fs, io::Read as _, os::unix::fs::MetadataExt as _, process::Stdio};

use serde_json::{Value, json};

use super::site::{SESSION, Site};
use hosts::LockDir;

const DATABASE: &str = "data/member/snap/db";

fn move_aside(path: &str) -> Value {
    json!({ "files": { "move_aside": { "path": path } } })
}

fn assert_private(site: &Site, name: &str) {
    let mode = fs::metadata(site.seen(name)).unwrap().mode();
    assert_eq!(mode & 0o077, 0, "{}", site.path(name));
}

pub async fn rename(site: &Site) -> Result<(), String> {
    for (path, file) in [(&site.data, DATABASE), (&site.path("settings"), "settings")] {
        let (_, undo) = site.change(move_aside(path)).await?;
        assert!(!site.seen(file).exists() && site.seen("data").is_dir());
        site.run(undo).await?;
        assert!(site.seen(file).exists());
    }
    Ok(())
}

pub async fn copy(site: &Site) -> Result<(), String> {
    let file = json!({ "from": site.path("snapshots/latest.db"), "to": site.path("data/copy") });
    let (_, undo) = site.change(json!({ "files": { "copy": file } })).await?;
    assert_private(site, "data/copy");
    site.run(undo).await?;
    assert!(!site.seen("data/copy").exists());
    let whole = json!({ "from": site.data, "to": site.path("second") });
    site.run(json!({ "files": { "copy_dir": whole } })).await?;
    assert_private(site, "second");
    site.shell("diff -r data/ second");
    site.run(json!({ "files": { "remove": { "path": site.path("second") } } }))
        .await?;
    Ok(())
}

pub async fn edit_and_lock(site: &Site) -> Result<(), String> {
    let set = json!({ "file": site.path("settings"), "lines": { "STATE=": "existing" } });
    let (_, undo) = site.change(json!({ "edit": { "set": set } })).await?;
    site.shell("grep -q existing settings");
    site.run(undo).await?;
    let lock = LockDir {
        path: site.path("data/lock"),
        owner: SESSION.to_owned(),
    };
    let host = site.host();
    host.acquire_lock(&lock, &[("journal".into(), "a".into())])
        .await?;
    host.append(&lock.file("journal"), 1, b"b").await?;
    site.shell("grep -q ab data/lock/*/journal");
    assert!(host.release_lock(&lock).await?);
    Ok(())
}

/// A running program has its own file mapped, and no descriptor of it.
pub async fn save_mapped(site: &Site) -> Result<(), String> {
    fs::copy("/bin/sh", site.seen("data/table")).map_err(|error| error.to_string())?;
    let mut holder = site.command("exec data/table -c 'echo; read -r end'");
    let mut holder = holder
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    holder.stdout.take().unwrap().read_exact(&mut [0]).unwrap();
    site.shell("rm data/table");
    let saved = site
        .run(json!({ "files": { "save_deleted": { "path": site.data } } }))
        .await;
    holder.wait().unwrap();
    assert_private(site, saved?["to"].as_str().unwrap());
    site.shell("cmp /bin/sh data.deleted-*/table; rm -r data.deleted-*");
    Ok(())
}

/// Both routes, each with its undo.
pub async fn new_log(site: &Site) -> Result<(), String> {
    let backup = site.path("../backup");
    fs::write(&backup, crate::aurora::direct::data("plain.backup")).unwrap();
    for (register, kind) in [
        ("chosen", json!({ "backup": { "path": backup } })),
        (
            "built",
            json!({ "backup_log": { "backup": "chosen", "begin": "1032" } }),
        ),
    ] {
        let outputs = [("s1".into(), site.run(kind).await?)].into();
        site.registers.borrow_mut().insert(register.into(), outputs);
    }
    let dirs = json!({ "log": site.data, "backups": site.path("new/backups"), "user": "root" });
    site.run(json!({ "scheduler_dirs": { "create": dirs } }))
        .await?;
    let place =
        json!({ "among": "schedulers", "path": site.data, "user": "root", "from": ["built"] });
    site.run(json!({ "new_log": { "stage": place } })).await?;
    let (_, undo) = site.change(move_aside(&site.data)).await?;
    for verb in ["install", "installed", "remove"] {
        site.run(json!({ "new_log": { verb: place } })).await?;
    }
    site.run(json!({ "initialize_log": { "path": site.data, "with": "none", "user": "root" } }))
        .await?;
    assert!(site.seen("data/CURRENT").exists());
    site.run(undo).await?;
    assert!(site.seen(DATABASE).exists());
    Ok(())
}

pub async fn find_snapshots(site: &Site) -> Result<Value, String> {
    site.run(json!({ "etcd_sources": { "among": "schedulers", "members": "none" } }))
        .await
}

pub async fn load(site: &Site) -> Result<Value, String> {
    let load = json!({ "file": site.path("night.db"), "cluster": "s1=http://127.0.0.1:2", "token": "t", "bump": "1000" });
    site.run(json!({ "etcd_restore": { "load": load } })).await
}

pub async fn restore_etcd(site: &Site) -> Result<(), String> {
    let found = find_snapshots(site).await?;
    if found["some"] != "yes" {
        return Err(found["unsearched"].to_string());
    }
    let keep = json!({ "etcd_restore": { "keep_programs": { "beside": site.data } } });
    let (_, remove_programs) = site.change(keep).await?;
    let to = site.path(&format!("data.survived-{SESSION}.db"));
    let save = json!({ "etcd_restore": { "save_data": { "had": "yes", "to": to } } });
    let saved = site.run(save.clone()).await?;
    assert_private(site, &to);
    let (_, undo) = site
        .change(move_aside(saved["old"].as_str().unwrap()))
        .await?;
    site.run(json!({ "etcd_restore": { "own": { "user": "1:1" } } }))
        .await?;
    assert!(load(site).await?["kept"].is_null());
    assert_eq!(fs::metadata(site.seen(DATABASE)).unwrap().uid(), 1);
    // This proves that etcd starts with the new data.
    assert_eq!(site.run(save).await?["replayed"], "yes");
    site.run(undo).await?;
    site.run(remove_programs).await?;
    site.shell("rm data.survived-*; ! ls | grep -E '^data.(new|replay|tools)-'");
    Ok(())
}
