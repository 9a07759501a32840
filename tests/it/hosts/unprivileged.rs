//! Changes files as an account that is not root, and that has no access to the directory of the login.

use std::{
    fs,
    os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown},
    sync::Arc,
};

use async_trait::async_trait;

use super::contract::stub;
use hosts::{
    AsidePlan, Attributes, Host as _, HostError,
    shell::ShellHost,
    transport::{LocalTransport, RunningScript, Transport},
};
use runbook::model::HostName;
use testing::needs;

const NOBODY: u32 = 65_534;

/// Runs scripts as the user `nobody`, in a private directory of root.
#[derive(Debug)]
struct AfterSudo {
    line: LocalTransport,
    login: tempfile::TempDir,
}

#[async_trait]
impl Transport for AfterSudo {
    async fn start(&self, script: &str) -> Result<RunningScript, HostError> {
        let (login, script) = (
            self.login.path().display(),
            shlex::try_quote(script).unwrap(),
        );
        let become_nobody = format!("setpriv --reuid={NOBODY} --regid={NOBODY} --clear-groups");
        self.line
            .start(&format!(
                "cd {login} && exec {become_nobody} sh -c {script}"
            ))
            .await
    }
}

#[tokio::test]
async fn an_account_gives_files_away_only_as_far_as_it_may() {
    if !needs::root() {
        return;
    }
    let (login, dir) = (
        tempfile::tempdir().unwrap(),
        tempfile::tempdir_in("/tmp").unwrap(),
    );
    fs::set_permissions(&login, fs::Permissions::from_mode(0o700)).unwrap();
    let line = LocalTransport::new(Some(stub()));
    let host = ShellHost::new(HostName::from("a"), Arc::new(AfterSudo { line, login }));
    let at = |name: &str| dir.path().join(name).display().to_string();
    fs::create_dir(at("data")).unwrap();
    for name in ["data/table", "of-root"] {
        fs::write(at(name), "old").unwrap();
    }
    for name in ["", "data", "data/table"] {
        chown(at(name), Some(NOBODY), Some(0)).unwrap();
    }
    let attributes = |uid, mode| Attributes { uid, gid: 0, mode };
    let owner_and_mode = |name: &str| {
        let found = fs::metadata(at(name)).unwrap();
        (found.uid(), found.mode() & 0o7777)
    };

    assert_eq!(host.tree(&at("data"), 10, 100).await.unwrap().len(), 1);
    // The second one is renamed to a place within itself, like a mount point.
    for destination in ["data.old", "data/.aside-1"] {
        let aside = AsidePlan {
            destination: &at(destination),
            manifest_path: &at("manifest"),
            manifest_text: "{}",
            attributes: &attributes(NOBODY, 0o750),
        };
        host.set_aside(&at("data"), &aside).await.unwrap();
        assert_eq!(owner_and_mode("data"), (NOBODY, 0o750));
    }
    assert_eq!(owner_and_mode("data/.aside-1"), (NOBODY, 0o750));
    host.make_dir(&at("new"), &attributes(0, 0o755))
        .await
        .unwrap();
    let for_root = attributes(0, 0o4750);
    host.write_atomic(&at("new/file"), &mut &b"new"[..], &for_root, None)
        .await
        .unwrap();
    assert_eq!(owner_and_mode("new/file"), (NOBODY, 0o750));

    let replaced = host
        .write_atomic(&at("of-root"), &mut &b"new"[..], &for_root, None)
        .await;
    let error = replaced.unwrap_err().to_string();
    assert!(
        error.contains("permission denied") && error.contains("chown"),
        "{error}"
    );
    assert_eq!(fs::read_to_string(at("of-root")).unwrap(), "old");
}
