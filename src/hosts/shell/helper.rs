//! The copy of Firstlight on one host: sent once to a private directory, and only run if it is unchanged.
//!
//! The transfer continues if the check that needs it ends early. If somebody changes or deletes the file, it is
//! sent again. If the host cannot run programs from any writable directory, it is not used. Copies of killed
//! processes are deleted when the next one is sent.

use std::{fmt::Display, sync::Arc, time::Duration};

use tokio::{sync::watch, time::timeout};

use super::{
    ShellHost,
    runner::{Operation, ScriptInput, ScriptOutput, run_read_only, run_script},
    scripts::{EMPTY_WORD, call},
    syntax::quote_path,
};
use crate::{
    Host as _, HostError, OutputSink, ProgramEnd, Result, Run, StopSignal,
    helper::{CompressedBinary, HELPER_COMMAND, HelperBinary},
    transport::Transport,
};

/// Maximum size of an answer: the values of a million positions and a page of findings.
const ANSWER_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Number of transfers per request.
const UPLOADS_MAX: usize = 2;
/// Longest time to delete it when everything is closed.
const REMOVE_TIMEOUT: Duration = Duration::from_secs(10);
/// The name of the copy in error messages.
const DISPLAY_NAME: &str = "firstlight's own binary";
/// A directory without use for this many minutes belongs to a killed process. If it is still in use, a running
/// program continues, and the next request sends a new copy.
const STALE_MINUTES: u32 = 60;
/// Exit code if the file is missing or changed.
const MISSING_OR_CHANGED: i32 = 98;

/// Runs `$0` if its digest is `$1`.
const RUN_IF_UNCHANGED: &str = "h=$(sha256sum 2> /dev/null < \"$0\") && [ \"${h%% *}\" = \"$1\" ] || exit 98\n\
                   touch -- \"${0%/*}\" 2> /dev/null; exec \"$0\" \"$2\"";

/// The copy on one machine.
pub(super) struct RemoteHelper {
    binary: Arc<HelperBinary>,
    state: Arc<watch::Sender<UploadState>>,
}

#[derive(Clone, Default)]
enum UploadState {
    /// It was never sent, or has been removed.
    #[default]
    Absent,
    /// The transfer failed for this reason.
    Interrupted(HostError),
    Uploading,
    /// It is in this directory.
    Installed(String),
    /// It does not run on this host. With its directory, if it was created.
    Unusable(HostError, Option<String>),
}

fn helper_error(why: impl Display) -> HostError {
    HostError::io("run", DISPLAY_NAME, why)
}

/// Changes the state if the condition is true of it, and returns whether it did.
fn set_state_if(
    state: &watch::Sender<UploadState>,
    condition: impl Fn(&UploadState) -> bool,
    to: UploadState,
) -> bool {
    state.send_if_modified(|state| {
        let is_met = condition(state);
        if is_met {
            *state = to;
        }
        is_met
    })
}

impl RemoteHelper {
    pub fn new(binary: Arc<HelperBinary>) -> Self {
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
        output: &dyn OutputSink,
        stop: &StopSignal,
    ) -> Result<Option<Vec<u8>>> {
        let Some(packed) = self.binary.compressed().await.map_err(helper_error)? else {
            return Ok(None);
        };
        for _ in 0..UPLOADS_MAX {
            let dir = self.ensure_installed(host, packed).await?;
            let argv = [
                "sh",
                "-c",
                RUN_IF_UNCHANGED,
                &format!("{dir}/{}", packed.sha256),
                &packed.sha256,
                HELPER_COMMAND,
            ];
            let mut run = Run::from_args(&argv, time_limit);
            run.stdin = Some(request.to_vec());
            run.stdout_limit = ANSWER_BYTES_MAX;
            let result = host.exec(&run, output, stop).await?;
            let message = super::runner::last_line(&result.stderr);
            match result.end {
                ProgramEnd::Exited(0) if result.stdout_truncated => {
                    return Err(helper_error("its answer is too long"));
                }
                ProgramEnd::Exited(0) => return Ok(Some(result.stdout)),
                ProgramEnd::Exited(MISSING_OR_CHANGED) => {
                    self.discard_copy(&*host.transport, dir).await;
                }
                ProgramEnd::TimedOut | ProgramEnd::Stopped => {
                    return Err(helper_error("it was stopped before it answered"));
                }
                ProgramEnd::Exited(code) => {
                    let why = format!("it exited with {code}: {message}");
                    return Err(self.mark_unusable(why, Some(dir)));
                }
                ProgramEnd::Signalled(signal) => {
                    return Err(
                        self.mark_unusable(format!("it was killed by signal {signal}"), Some(dir))
                    );
                }
            }
        }
        Err(self.mark_unusable(
            "it is changed or removed there as soon as it is copied",
            None,
        ))
    }

    /// Records a failure, so that the copy is not tried again.
    fn mark_unusable(&self, why: impl Display, dir: Option<String>) -> HostError {
        let error = helper_error(why);
        self.state
            .send_replace(UploadState::Unusable(error.clone(), dir));
        error
    }

    /// Returns the directory of the copy, and sends it first if necessary.
    async fn ensure_installed(
        &self,
        host: &ShellHost,
        packed: &CompressedBinary,
    ) -> Result<String> {
        if let UploadState::Installed(dir) = &*self.state.borrow() {
            return Ok(dir.clone());
        }
        let key = format!("{:016x}", fastrand::u64(..));
        let script = host
            .script_with_machine_check(&install_script(packed, &key))
            .await?;
        if set_state_if(
            &self.state,
            |state| matches!(state, UploadState::Absent | UploadState::Interrupted(_)),
            UploadState::Uploading,
        ) {
            // The caller may have less time than the transfer needs, but the next caller benefits from it.
            let upload = HelperUpload {
                state: Arc::clone(&self.state),
                binary: Arc::clone(&self.binary),
            };
            let transport = Arc::clone(&host.transport);
            tokio::spawn(async move { upload.run(&*transport, &script).await });
        }
        let mut state = self.state.subscribe();
        let settled = state
            .wait_for(|state| !matches!(state, UploadState::Uploading))
            .await;
        match settled.map(|state| state.clone()) {
            Ok(UploadState::Installed(dir)) => Ok(dir),
            Ok(UploadState::Unusable(error, _) | UploadState::Interrupted(error)) => Err(error),
            Ok(UploadState::Absent | UploadState::Uploading) | Err(_) => {
                Err(helper_error("someone has removed it"))
            }
        }
    }

    /// Deletes the copy from the host.
    pub async fn uninstall(&self, transport: &dyn Transport) {
        let mut state = self.state.subscribe();
        let _ = timeout(
            REMOVE_TIMEOUT,
            state.wait_for(|state| !matches!(state, UploadState::Uploading)),
        )
        .await;
        if let UploadState::Installed(dir) | UploadState::Unusable(_, Some(dir)) =
            self.state.send_replace(UploadState::Absent)
        {
            remove(transport, &dir).await;
        }
    }

    /// Removes a changed copy. Another request may already have sent a new one, which stays.
    async fn discard_copy(&self, transport: &dyn Transport, dir: String) {
        set_state_if(
            &self.state,
            |state| matches!(state, UploadState::Installed(current) if *current == dir),
            UploadState::Absent,
        );
        remove(transport, &dir).await;
    }
}

/// Removes the directory of a copy. If that fails, the next session that sends a copy finds it.
async fn remove(transport: &dyn Transport, dir: &str) {
    let operation = Operation::short("remove", DISPLAY_NAME).with_timeout(REMOVE_TIMEOUT);
    if let Ok(dir) = quote_path(dir) {
        let _ = run_read_only(transport, &format!("rm -rf -- {dir}"), operation).await;
    }
}

/// A running transfer. If nobody waits for its end, the next request starts a new one.
struct HelperUpload {
    state: Arc<watch::Sender<UploadState>>,
    binary: Arc<HelperBinary>,
}

impl HelperUpload {
    async fn run(self, transport: &dyn Transport, script: &str) {
        let operation = Operation::short("bring", DISPLAY_NAME).with_long_timeout();
        let Ok(Some(packed)) = self.binary.compressed().await else {
            return;
        };
        let output = run_script(
            transport,
            script,
            operation,
            ScriptInput::Bytes(&packed.gzip),
        )
        .await;
        let state = match output.and_then(ScriptOutput::into_stdout) {
            Ok(dir) => UploadState::Installed(
                String::from_utf8_lossy(&dir)
                    .trim_end_matches('\n')
                    .to_owned(),
            ),
            Err(error @ (HostError::ConnectionLost { .. } | HostError::Unreachable { .. })) => {
                UploadState::Interrupted(error)
            }
            Err(error) => UploadState::Unusable(error, None),
        };
        self.state.send_replace(state);
    }
}

impl Drop for HelperUpload {
    fn drop(&mut self) {
        set_state_if(
            &self.state,
            |state| matches!(state, UploadState::Uploading),
            UploadState::Absent,
        );
    }
}

fn install_script(packed: &CompressedBinary, key: &str) -> String {
    call(
        include_str!("scripts/install-helper.sh"),
        &[
            packed.machine.unwrap_or(EMPTY_WORD),
            &packed.sha256,
            &packed.len.to_string(),
            key,
            &STALE_MINUTES.to_string(),
        ],
    )
}
