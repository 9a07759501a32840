//! Runs as the helper on a host behind ssh: reads one question from standard input, and writes one answer to standard
//! output.

use std::{
    io::{Read as _, Write as _},
    os::fd::AsFd as _,
    process::ExitCode,
};

use rustix::{
    event::{PollFd, PollFlags, poll},
    io::retry_on_intr,
};
use tokio::sync::oneshot;

/// Longest question. It contains texts of a runbook.
const QUESTION_BYTES_MAX: u64 = 16 * 1024 * 1024;

/// Answers one question. Stops if the connection breaks.
pub fn run_remote_helper() -> ExitCode {
    match answer_one() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            tell!("{error:#}");
            ExitCode::FAILURE
        }
    }
}

fn answer_one() -> anyhow::Result<()> {
    let mut question = Vec::new();
    std::io::stdin()
        .take(QUESTION_BYTES_MAX)
        .read_to_end(&mut question)?;
    let notes = std::io::stderr().as_fd().try_clone_to_owned()?;
    let (closed_tx, closed_rx) = oneshot::channel();
    std::thread::spawn(move || {
        // Without requested events, poll returns only when the other end is closed.
        let out = std::io::stdout();
        let closed = retry_on_intr(|| poll(&mut [PollFd::new(&out, PollFlags::empty())], None));
        if closed.is_ok() {
            let _ = closed_tx.send(());
        }
    });
    // Programs that a check starts die with the thread that started them, so everything runs on this one.
    let runtime = driver::runtime()?;
    let answer = runtime.block_on(async {
        tokio::select! {
            answer = ask_systems(question, notes.into()) => Some(answer),
            Ok(()) = closed_rx => None,
        }
    });
    // A read that still runs must not keep the process.
    runtime.shutdown_background();
    let Some(answer) = answer else {
        anyhow::bail!("nobody waits for the answer")
    };
    let mut out = std::io::stdout().lock();
    out.write_all(&answer)?;
    Ok(out.flush()?)
}

async fn ask_systems(question: Vec<u8>, notes: std::fs::File) -> Vec<u8> {
    for system in crate::systems::SYSTEMS {
        if let Some(answer) = system.answer_on_host(&question, &notes).await {
            return answer;
        }
    }
    Vec::new()
}
