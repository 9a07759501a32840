//! Tests that every connection must pass.

use std::path::Path;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use hosts::transport::{LocalTransport, RunningScript, ScriptEnd, Transport};

/// Script, input, expected standard output and standard error, and expected end.
const SCRIPTS: &[(&str, &str, &str, &str, ScriptEnd)] = &[
    (
        "cat; echo more >&2; exit 7",
        "in",
        "in",
        "more\n",
        ScriptEnd::Exited(7),
    ),
    ("", "", "", "", ScriptEnd::Exited(0)),
    ("exit 255", "", "", "", ScriptEnd::Exited(255)),
    (
        "printf '%s' \"it's \\\"quoted\\\" !\"\necho; echo $((1 + 1)) # a comment",
        "",
        "it's \"quoted\" !\n2\n",
        "",
        ScriptEnd::Exited(0),
    ),
    ("echo \"$LC_ALL\"", "", "C\n", "", ScriptEnd::Exited(0)),
    // No terminal to open.
    (
        "(: < /dev/tty) 2> /dev/null || echo none",
        "",
        "none\n",
        "",
        ScriptEnd::Exited(0),
    ),
];

/// Runs a script. Returns both outputs and how it ended.
pub async fn run_script(
    line: &dyn Transport,
    script: &str,
    input: &str,
) -> (String, String, ScriptEnd) {
    collect_output(line.start(script).await.unwrap(), input).await
}

/// Runs a script without input. Returns both outputs and how it ended.
pub async fn run_script_without_input(
    line: &dyn Transport,
    script: &str,
) -> (String, String, ScriptEnd) {
    collect_output(line.start_without_input(script).await.unwrap(), "").await
}

async fn collect_output(mut open: RunningScript, input: &str) -> (String, String, ScriptEnd) {
    let (mut out, mut err) = (Vec::new(), Vec::new());
    // The script may end before it has read its input.
    let _ = open.stdin.write_all(input.as_bytes()).await;
    drop(open.stdin);
    let (ended, _, _) = tokio::join!(
        open.ended,
        open.stdout.read_to_end(&mut out),
        open.stderr.read_to_end(&mut err)
    );
    (
        String::from_utf8_lossy(&out).into_owned(),
        String::from_utf8_lossy(&err).into_owned(),
        ended,
    )
}

pub async fn check_scripts(line: &dyn Transport) {
    for (script, input, out, err, ended) in SCRIPTS {
        let expected = ((*out).to_owned(), (*err).to_owned(), ended.clone());
        assert_eq!(run_script(line, script, input).await, expected, "{script}");
        if input.is_empty() {
            assert_eq!(
                run_script_without_input(line, script).await,
                expected,
                "{script}"
            );
        }
    }
}

#[tokio::test]
async fn the_local_connection_runs_scripts() {
    let line = LocalTransport::new(Some(Path::new(crate::binary())));
    check_scripts(&line).await;
    assert_eq!(
        run_script(&line, "kill -9 $$", "").await.2,
        ScriptEnd::Signalled(9)
    );
}

#[tokio::test]
async fn dropping_a_script_kills_its_children() {
    let line = LocalTransport::new(Some(Path::new(crate::binary())));
    let mut open = line.start("sleep 600 & echo $!; wait").await.unwrap();
    let mut pid = [0; 32];
    let count = open.stdout.read(&mut pid).await.unwrap();
    let pid: i32 = std::str::from_utf8(&pid[..count])
        .unwrap()
        .trim()
        .parse()
        .unwrap();
    drop(open);
    let gone = || {
        std::fs::read_to_string(format!("/proc/{pid}/stat"))
            .map_or(true, |stat| stat.contains(") Z "))
    };
    for _ in 0..500 {
        if gone() {
            return;
        }
        tokio::time::sleep(std::time::Duration::from_millis(10)).await;
    }
    panic!("{pid} lives on");
}
