//! Executes a session's actions on real hosts, and saves the full output of each attempt.

use std::{fs::OpenOptions, os::unix::fs::OpenOptionsExt as _};

use async_trait::async_trait;
use tokio::sync::watch;

use crate::{Environment, EvidenceStore, Preview, Sink, Stopper};
use engine::{Executor, journal::SessionDir};
use hosts::StopSignal;
use session::{ActionRequest, AttemptId, CheckRequest, Outcome, OutputStore, Report};

/// Executes a session's actions on the hosts of the inventory.
pub struct HostExecutor {
    env: Environment,
    dir: SessionDir,
    stopper: Stopper,
    interrupted: watch::Sender<Vec<AttemptId>>,
}

impl HostExecutor {
    pub fn preview(&self) -> Preview<'_> {
        Preview::new(&self.env)
    }

    /// Creates the executor of an inventory; output files and evidence go to a session's directory.
    pub fn new(env: Environment, dir: SessionDir) -> Self {
        let (stopper, _) = StopSignal::pair();
        let env = env.with_evidence(EvidenceStore::in_session(dir.path()));
        Self {
            env,
            dir,
            stopper,
            interrupted: watch::Sender::default(),
        }
    }

    /// If the output file of the attempt cannot be opened, the action continues: only its output is lost, not the
    /// evidence.
    fn open_sink(&self, request: &ActionRequest, output: OutputStore) -> Sink {
        let path = self.dir.output(request.attempt);
        let file = OpenOptions::new()
            .create(true)
            .append(true)
            .mode(0o600)
            .open(path)
            .ok();
        let without_file = file.is_none();
        let sink = Sink::new(
            request.attempt,
            request.host.clone(),
            output,
            self.env.secrets.clone(),
            file,
        );
        if without_file {
            sink.note(
                "the output of this attempt cannot be saved to a file; you see all of it here",
            );
        }
        sink
    }
}

#[async_trait]
impl Executor for HostExecutor {
    async fn attempt(&self, request: ActionRequest, output: OutputStore) -> Outcome {
        let (sink, (stopper, stop)) = (self.open_sink(&request, output), StopSignal::pair());
        let (all, mut interrupted) = (self.stopper.subscribe(), self.interrupted.subscribe());
        let pass_on_stop = async {
            tokio::select! {
                () = all.stopped() => {}
                _ = interrupted.wait_for(|attempts| attempts.contains(&request.attempt)) => {}
            }
            stopper.stop();
            std::future::pending().await
        };
        // The action must see an earlier stop before it begins.
        tokio::select! {
            biased;
            never = pass_on_stop => never,
            outcome = crate::attempt(&self.env, &request, &sink, &stop) => outcome,
        }
    }

    fn redact(&self, text: &str) -> String {
        self.env.secrets.redact(text)
    }

    fn interrupt(&self, attempt: AttemptId) {
        self.interrupted
            .send_modify(|attempts| attempts.push(attempt));
    }

    async fn reattach(&self, request: ActionRequest, output: OutputStore) -> Outcome {
        crate::reattach(
            &self.env,
            &request,
            &self.open_sink(&request, output),
            &self.stopper.subscribe(),
        )
        .await
    }

    async fn check(&self, check: CheckRequest) -> Report {
        crate::check(&self.env, &check).await
    }

    fn stop(&self) {
        self.stopper.stop();
    }
}
