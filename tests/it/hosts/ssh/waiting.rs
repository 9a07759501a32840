//! A remote shell is reused for the next script.

use std::{sync::Arc, time::Duration};

use rustix::process::Signal;

use super::{
    lines::{line_to, master},
    rig::{Rig, signal, until},
};
use crate::hosts::line::{run_script, run_script_without_input};
use hosts::{
    ssh::SshTransport,
    transport::{ScriptEnd, Transport},
};

/// Returns the process id of the shell that runs scripts without input.
async fn shell(line: &SshTransport) -> i32 {
    let (out, err, ended) = run_script_without_input(line, "echo $$").await;
    assert_eq!((err.as_str(), ended), ("", ScriptEnd::Exited(0)));
    out.trim().parse().unwrap()
}

fn gone(pid: i32) -> bool {
    !std::path::Path::new(&format!("/proc/{pid}")).exists()
}

#[tokio::test]
async fn scripts_share_one_shell_but_no_state() {
    let Some(rig) = Rig::start(1, "") else { return };
    let line = line_to(&rig, "a");
    let first = shell(&line).await;
    let littered = "cd /; umask 777; set -- a b; n=1; x=2; export PATH=/nowhere; f() { :; }; trap 'echo trapped' EXIT; set -eu; exit 3";
    assert_eq!(
        run_script_without_input(&line, littered).await,
        ("trapped\n".to_owned(), String::new(), ScriptEnd::Exited(3))
    );
    let (found, ..) = run_script_without_input(
        &line,
        "echo \"$#$n$x$r$(umask)$-\"; command -v f; [ \"$PWD\" = / ] || command -v cat > /dev/null && echo well",
    )
    .await;
    let (alone, ..) = run_script(
        &line,
        "echo \"$#$n$r$(umask)$-\"; command -v f; [ \"$PWD\" = / ] || command -v cat > /dev/null && echo well",
        "",
    )
    .await;
    assert_eq!(found, alone);
    // Longer than the limits of command lines and pipes.
    let long = format!(
        "cat > /dev/null; : '{}'; head -c 300000 /dev/zero | tr '\\0' \"\\303\"; echo é >&2",
        "é\n".repeat(100_000)
    );
    let mut open = line.start_without_input(&long).await.unwrap();
    let (mut out, mut err) = (Vec::new(), Vec::new());
    let reading = async {
        use tokio::io::AsyncReadExt as _;
        open.stdout.read_to_end(&mut out).await.unwrap();
        open.stderr.read_to_end(&mut err).await.unwrap();
    };
    let (ended, ()) = tokio::join!(open.ended, reading);
    assert_eq!(
        (ended, out.len(), err.as_slice()),
        (ScriptEnd::Exited(0), 300_000, "é\n".as_bytes())
    );
    assert_eq!(shell(&line).await, first);
}

#[tokio::test]
async fn a_dead_or_busy_shell_is_replaced() {
    let Some(rig) = Rig::start(1, "") else { return };
    let line = line_to(&rig, "a");
    let first = shell(&line).await;
    signal(first, Signal::KILL);
    until("it is gone", || gone(first));
    tokio::time::sleep(Duration::from_millis(200)).await;
    let second = shell(&line).await;
    assert_ne!(second, first);
    // Two scripts at the same time.
    let both = tokio::join!(
        run_script_without_input(&line, "sleep 0.3; echo $$"),
        run_script_without_input(&line, "sleep 0.3; echo $$")
    );
    assert!(
        both.0.2 == ScriptEnd::Exited(0)
            && both.1.2 == ScriptEnd::Exited(0)
            && both.0.0 != both.1.0,
        "{both:?}"
    );
    // A child still has the outputs open.
    let busy = "sleep 20 > /dev/null < /dev/null & echo $$ $!";
    let held = run_script_without_input(&line, busy).await.0;
    let (shell_pid, sleep_pid) = held.trim().split_once(' ').unwrap();
    signal(shell_pid.parse().unwrap(), Signal::KILL);
    tokio::time::sleep(Duration::from_millis(200)).await;
    assert_ne!(shell(&line).await.to_string(), shell_pid);
    signal(sleep_pid.parse().unwrap(), Signal::KILL);
    // A dropped script ends its shell.
    let third = shell(&line).await;
    drop(line.start_without_input("sleep 5").await.unwrap());
    assert_ne!(shell(&line).await, third);
    // A child of the last script prints later. That must not be taken for the next script's output.
    let fourth = shell(&line).await;
    assert_eq!(
        run_script_without_input(&line, "(sleep 0.2; echo late) & exit 0")
            .await
            .2,
        ScriptEnd::Exited(0)
    );
    tokio::time::sleep(Duration::from_millis(600)).await;
    assert_ne!(shell(&line).await, fourth);
}

#[test]
fn a_shell_is_not_shared_between_runtimes() {
    let Some(rig) = Rig::start(1, "") else { return };
    let line = line_to(&rig, "a");
    let runtime = |_| {
        tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .unwrap()
    };
    let [one, other, last] = std::array::from_fn(runtime);
    let first = one.block_on(shell(&line));
    assert_eq!(one.block_on(shell(&line)), first);
    assert_ne!(other.block_on(shell(&line)), first);
    drop(other);
    last.block_on(shell(&line));
}

#[tokio::test]
async fn an_idle_shell_is_closed_if_its_channel_is_needed() {
    let Some(rig) = Rig::start(1, "MaxSessions 1") else {
        return;
    };
    let master = master(&rig, "a");
    let line = SshTransport::new(Arc::clone(&master), None);
    let first = shell(&line).await;
    let connections = rig.host("a").sessions().len();
    assert_eq!(
        run_script(&line, "cat", "in").await,
        ("in".to_owned(), String::new(), ScriptEnd::Exited(0))
    );
    assert_eq!(
        rig.host("a").sessions().len(),
        connections,
        "a further connection was opened"
    );
    until("it is gone", || gone(first));
    // Each user has a separate shell.
    rig.host("a").program(
        "sudo",
        "#!/bin/sh\nAS=$3; export AS; shift 4; exec \"$@\"\n",
    );
    let other = SshTransport::new(Arc::clone(&master), Some("aurora".to_owned()));
    shell(&line).await;
    assert_eq!(
        run_script_without_input(&other, "echo $AS").await.0,
        "aurora\n"
    );
    assert_eq!(run_script_without_input(&line, "echo $AS").await.0, "\n");
    master.close().await;
    until("nothing is left", || rig.host("a").sessions().is_empty());
}
