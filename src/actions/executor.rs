//! Executes a session's actions on real hosts, and saves the full output of each attempt.

use std::{fs::OpenOptions, os::unix::fs::OpenOptionsExt as _};

use async_trait::async_trait;

use crate::{Evidence, Sink, Stopper, World};
use engine::{Perform, journal::SessionDir};
use hosts::Stop;
use runbook::{kind::Kind, model::HostName};
use session::{
    ActionRequest, CheckRequest, EarlierOutputs, Outcome, OutputStore, Prediction, Report,
};

/// Executes a session's actions on the hosts of the inventory.
pub struct Live {
    world: World,
    dir: SessionDir,
    stopper: Stopper,
}

impl Live {
    /// Creates the executor of an inventory; output files and evidence go to a session's directory.
    pub fn new(env: World, dir: SessionDir) -> Self {
        let (stopper, _) = Stop::pair();
        let env = env.keeping(Evidence::in_session(dir.path()));
        Self {
            world: env,
            dir,
            stopper,
        }
    }

    /// If the output file of the attempt cannot be opened, the action continues: only its output is lost, not the
    /// evidence.
    fn sink(&self, request: &ActionRequest, output: OutputStore) -> Sink {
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
            self.world.secrets.clone(),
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
impl Perform for Live {
    async fn attempt(&self, request: ActionRequest, output: OutputStore) -> Outcome {
        crate::attempt(
            &self.world,
            &request,
            &self.sink(&request, output),
            &self.stopper.subscribe(),
        )
        .await
    }

    async fn reattach(&self, request: ActionRequest, output: OutputStore) -> Outcome {
        crate::reattach(
            &self.world,
            &request,
            &self.sink(&request, output),
            &self.stopper.subscribe(),
        )
        .await
    }

    async fn check(&self, check: CheckRequest) -> Report {
        crate::check(&self.world, &check).await
    }

    async fn foresee(
        &self,
        host: &HostName,
        kind: &Kind,
        before: &[(HostName, Kind)],
    ) -> Prediction {
        crate::predict(&self.world, host, kind, &EarlierOutputs::new(), before).await
    }

    fn stop(&self) {
        self.stopper.stop();
    }
}
