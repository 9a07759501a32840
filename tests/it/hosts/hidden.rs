//! Machines that hide the processes of other users (`hidepid`, see proc(5)). A hidden process does not count as ended.

use std::{fs, os::unix::fs::PermissionsExt as _, sync::Arc, time::Duration};

use async_trait::async_trait;

use super::contract::{WITHIN, stub};
use hosts::{
    DetachedId, DiscardOutput, Host as _, HostError, Precondition, ProgramEnd, Run, StopSignal,
    shell::ShellHost,
    transport::{LocalTransport, RunningScript, Transport},
};
use runbook::model::HostName;
use testing::needs;

/// Runs scripts as the user `nobody`, with `/proc` mounted with `hidepid`.
#[derive(Debug)]
struct Hiding {
    line: LocalTransport,
    mode: u8,
}

#[async_trait]
impl Transport for Hiding {
    async fn start(&self, script: &str) -> Result<RunningScript, HostError> {
        let script = shlex::try_quote(script).unwrap();
        let mount = format!("mount -t proc -o hidepid={} proc /proc", self.mode);
        let become_nobody = "exec setpriv --reuid=65534 --regid=65534 --clear-groups sh -c \"$0\"";
        self.line
            .start(&format!(
                "exec unshare --mount sh -c '{mount} && {become_nobody}' {script}"
            ))
            .await
    }
}

fn host(mode: u8) -> ShellHost {
    ShellHost::new(
        HostName::from("a"),
        Arc::new(Hiding {
            line: LocalTransport::new(Some(stub())),
            mode,
        }),
    )
}

#[tokio::test]
async fn process_checks_fail_if_processes_are_hidden() {
    if !needs::mounts() {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    fs::set_permissions(dir.path(), fs::Permissions::from_mode(0o777)).unwrap();
    let file = dir.path().join("pid").display().to_string();
    fs::write(&file, "1").unwrap();
    for mode in [1, 2] {
        let host = host(mode);
        assert!(
            matches!(host.processes().await, Err(HostError::Io { .. })),
            "hidepid={mode}"
        );
        for still in [
            Precondition::NoProcessWith("none has this".to_owned()),
            Precondition::ProcessEnded(file.clone()),
        ] {
            let guarded = host.with_guard(vec![still.clone()]).unwrap();
            let removed = guarded.remove(&file).await;
            assert!(
                matches!(removed, Err(HostError::Io { .. })),
                "hidepid={mode}, {still:?}: {removed:?}"
            );
        }
    }
    assert!(fs::exists(&file).unwrap());
}

/// With sudo, the program belongs to another user than the script.
#[tokio::test]
#[ignore = "long"]
async fn exec_waits_for_a_hidden_program() {
    if !needs::mounts() {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    fs::set_permissions(dir.path(), fs::Permissions::from_mode(0o755)).unwrap();
    let sleep = dir.path().join("sleep");
    fs::copy("/bin/sleep", &sleep).unwrap();
    fs::set_permissions(&sleep, fs::Permissions::from_mode(0o4755)).unwrap();
    let mut run = Run::new(vec![sleep.display().to_string(), "5".to_owned()], WITHIN);
    let session = format!("hidden-{}", fastrand::u64(..));
    run.detached = Some(DetachedId {
        session: session.clone(),
        attempt: "a1".to_owned(),
        number: 1,
        may_have_started: false,
    });
    let (host, began) = (host(2), std::time::Instant::now());
    let ran = host
        .exec(&run, &DiscardOutput, &StopSignal::never())
        .await
        .unwrap();
    assert_eq!(ran.end, ProgramEnd::Exited(0));
    assert!(
        began.elapsed() >= Duration::from_secs(5),
        "it was not waited for"
    );
    assert_eq!(
        host.remove_session_files(&session).await,
        Vec::<String>::new()
    );
}
