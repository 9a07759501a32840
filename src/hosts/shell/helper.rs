//! The copy of Firstlight on one host: sent once to a private directory, and only run if it is unchanged.
//!
//! The transfer continues if the check that needs it ends early. If somebody changes or deletes the file, it is
//! sent again. If the host cannot run programs from any writable directory, it is not used. Copies of killed
//! processes are deleted when the next one is sent.

use std::{fmt::Display, sync::Arc, time::Duration};

use tokio::{sync::watch, time::timeout};

use super::{
    ShellHost,
    runner::{Feed, Operation, ScriptOutput, ask, look},
    syntax::word,
};
use crate::{
    End, Host as _, HostError, Output, Result, Run, Stop, clean,
    helper::{ANSWER, Binary, Packed},
    transport::Line,
};

/// Maximum size of an answer: the values of a million positions and a page of findings.
const ANSWER_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Number of transfers per request.
const TRIES: usize = 2;
/// Longest time to delete it when everything is closed.
const LEAVE_MAX: Duration = Duration::from_secs(10);
/// The name of the copy in error messages.
const OWN: &str = "firstlight's own binary";
/// A directory without use for this many minutes belongs to a killed process. If it is still in use, a running
/// program continues, and the next request sends a new copy.
const LEFT_MINUTES: u32 = 60;
/// Exit code if the file is missing or changed.
const NOT_OURS: i32 = 98;

/// Runs `$0` if its digest is `$1`.
const RUN: &str = "h=$(sha256sum 2> /dev/null < \"$0\") && [ \"${h%% *}\" = \"$1\" ] || exit 98\n\
                   touch -- \"${0%/*}\" 2> /dev/null; exec \"$0\" \"$2\"";

/// The copy on one machine.
pub(super) struct Helper {
    binary: Arc<Binary>,
    state: Arc<watch::Sender<State>>,
}

#[derive(Clone, Default)]
enum State {
    /// It was never sent, or has been removed.
    #[default]
    Away,
    /// The transfer failed for this reason.
    Lost(HostError),
    Coming,
    /// It is in this directory.
    There(String),
    /// It does not run on this host. With its directory, if it was created.
    Useless(HostError, Option<String>),
}

fn io(why: impl Display) -> HostError {
    HostError::io("run", OWN, why)
}

/// Changes the state if the condition is true of it, and returns whether it did.
fn change_if(state: &watch::Sender<State>, condition: impl Fn(&State) -> bool, to: State) -> bool {
    state.send_if_modified(|state| {
        let is_met = condition(state);
        if is_met {
            *state = to;
        }
        is_met
    })
}

impl Helper {
    pub fn new(binary: Arc<Binary>) -> Self {
        Self {
            binary,
            state: Arc::default(),
        }
    }

    /// Sends a request to the copy; `None` if no copy is used.
    pub async fn ask(
        &self,
        host: &ShellHost,
        request: &[u8],
        time_limit: Duration,
        output: &dyn Output,
        stop: &Stop,
    ) -> Result<Option<Vec<u8>>> {
        let Some(packed) = self.binary.packed().await.map_err(io)? else {
            return Ok(None);
        };
        for _ in 0..TRIES {
            let dir = self.place(host, packed).await?;
            let argv = [
                "sh",
                "-c",
                RUN,
                &format!("{dir}/{}", packed.sha256),
                &packed.sha256,
                ANSWER,
            ];
            let mut run = Run::of(&argv, time_limit);
            run.stdin = Some(request.to_vec());
            run.keep_bytes = ANSWER_BYTES_MAX;
            let result = host.exec(&run, output, stop).await?;
            let message = clean::lines(&result.stderr, usize::MAX)
                .pop()
                .unwrap_or_default();
            match result.end {
                End::Exited(0) if result.stdout_cut => {
                    return Err(io("its answer is too long"));
                }
                End::Exited(0) => return Ok(Some(result.stdout)),
                End::Exited(NOT_OURS) => self.forget(&*host.line, dir).await,
                End::TimedOut | End::Stopped => {
                    return Err(io("it was stopped before it answered"));
                }
                End::Exited(code) => {
                    let why = format!("it exited with {code}: {message}");
                    return Err(self.useless(why, Some(dir)));
                }
                End::Signalled(signal) => {
                    return Err(
                        self.useless(format!("it was killed by signal {signal}"), Some(dir))
                    );
                }
            }
        }
        Err(self.useless(
            "it is changed or removed there as soon as it is copied",
            None,
        ))
    }

    /// Records a failure, so that the copy is not tried again.
    fn useless(&self, why: impl Display, dir: Option<String>) -> HostError {
        let error = io(why);
        self.state.send_replace(State::Useless(error.clone(), dir));
        error
    }

    /// Returns the directory of the copy, and sends it first if necessary.
    async fn place(&self, host: &ShellHost, packed: &Packed) -> Result<String> {
        if let State::There(dir) = &*self.state.borrow() {
            return Ok(dir.clone());
        }
        let key = format!("{:016x}", fastrand::u64(..));
        let script = host.checked_script(&bring_script(packed, &key)).await?;
        if change_if(
            &self.state,
            |state| matches!(state, State::Away | State::Lost(_)),
            State::Coming,
        ) {
            // The caller may have less time than the transfer needs, but the next caller benefits from it.
            let upload = Coming {
                state: Arc::clone(&self.state),
                binary: Arc::clone(&self.binary),
            };
            let transport = Arc::clone(&host.line);
            tokio::spawn(async move { upload.bring(&*transport, &script).await });
        }
        let mut state = self.state.subscribe();
        let settled = state
            .wait_for(|state| !matches!(state, State::Coming))
            .await;
        match settled.map(|state| state.clone()) {
            Ok(State::There(dir)) => Ok(dir),
            Ok(State::Useless(error, _) | State::Lost(error)) => Err(error),
            Ok(State::Away | State::Coming) | Err(_) => Err(io("someone has removed it")),
        }
    }

    /// Deletes the copy from the host.
    pub async fn leave(&self, transport: &dyn Line) {
        let mut state = self.state.subscribe();
        let _ = timeout(
            LEAVE_MAX,
            state.wait_for(|state| !matches!(state, State::Coming)),
        )
        .await;
        if let State::There(dir) | State::Useless(_, Some(dir)) =
            self.state.send_replace(State::Away)
        {
            remove(transport, &dir).await;
        }
    }

    /// Removes a changed copy. Another request may already have sent a new one, which stays.
    async fn forget(&self, transport: &dyn Line, dir: String) {
        change_if(
            &self.state,
            |state| matches!(state, State::There(current) if *current == dir),
            State::Away,
        );
        remove(transport, &dir).await;
    }
}

/// Removes the directory of a copy. If that fails, the next session that sends a copy finds it.
async fn remove(transport: &dyn Line, dir: &str) {
    let operation = Operation::moment("remove", OWN).within(LEAVE_MAX);
    if let Ok(dir) = word(dir) {
        let _ = look(transport, &format!("rm -rf -- {dir}"), operation).await;
    }
}

/// A running transfer. If nobody waits for its end, the next request starts a new one.
struct Coming {
    state: Arc<watch::Sender<State>>,
    binary: Arc<Binary>,
}

impl Coming {
    async fn bring(self, transport: &dyn Line, script: &str) {
        let operation = Operation::moment("bring", OWN).long();
        let Ok(Some(packed)) = self.binary.packed().await else {
            return;
        };
        let output = ask(transport, script, operation, Feed::Bytes(&packed.gzip)).await;
        let state = match output.and_then(ScriptOutput::success) {
            Ok(dir) => State::There(
                String::from_utf8_lossy(&dir)
                    .trim_end_matches('\n')
                    .to_owned(),
            ),
            Err(error @ (HostError::Lost { .. } | HostError::NotReached { .. })) => {
                State::Lost(error)
            }
            Err(error) => State::Useless(error, None),
        };
        self.state.send_replace(state);
    }
}

impl Drop for Coming {
    fn drop(&mut self) {
        change_if(
            &self.state,
            |state| matches!(state, State::Coming),
            State::Away,
        );
    }
}

/// Returns a script that creates a private directory on a disk with enough space where files can be executed,
/// and writes its input there atomically.
fn bring_script(packed: &Packed, key: &str) -> String {
    format!(
        "tool gzip; tool sha256sum\nm=$(uname -m)\n\
         case '{machine}' in ''|\"$m\") ;; *) echo \"the host is $m, the binary is for {machine}\" >&2; exit 1;; esac\n\
         d=; w=; u=$(id -u)\nfor b in /var/tmp /tmp \"$HOME\"; do\n\
         [ -n \"$b\" ] && [ -d \"$b\" ] && [ -w \"$b\" ] || continue\n\
         find \"$b/\" -maxdepth 1 -type d -user \"$u\" -name 'firstlight-helper-*' -mmin +{LEFT_MINUTES} -exec rm -rf -- {{}} + 2> /dev/null\n\
         d=$b/firstlight-helper-{key}\n( umask 077; mkdir -- \"$d\" ) 2> /dev/null || {{ d=; continue; }}\n\
         printf '#!/bin/sh\\nexit 0\\n' > \"$d/try\" && chmod 0700 \"$d/try\" && \"$d/try\" 2> /dev/null &&\n\
         head -c {len} /dev/zero 2> /dev/null > \"$d/draft\" && break\n\
         rm -rf -- \"$d\"; w=\"$w $b\"; d=\ndone\n\
         [ -n \"$d\" ] || {{ echo \"it cannot be kept and run in${{w:- any directory of this user}}\" >&2; exit 1; }}\n\
         trap 'rm -rf -- \"$d\"' EXIT; trap 'exit 1' HUP INT TERM PIPE\n\
         ( umask 077; gzip -dc > \"$d/draft\" ) || exit 1\n\
         h=$(sha256sum < \"$d/draft\") || exit 1\n\
         [ \"${{h%% *}}\" = {sha256} ] || {{ echo 'it did not arrive as it was sent' >&2; exit 1; }}\n\
         rm -f -- \"$d/try\" && chmod 0500 \"$d/draft\" && mv -f -- \"$d/draft\" \"$d/{sha256}\" || exit 1\n\
         trap - EXIT\nprintf '%s\\n' \"$d\"",
        machine = packed.machine.unwrap_or_default(),
        sha256 = packed.sha256,
        len = packed.len,
    )
}
