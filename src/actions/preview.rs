//! Predicts a series of actions. Most of them ask a host the same questions, such as whether a service runs, and nothing
//! changes in between. So one preview asks each question once, and the next one asks again. The previews of a dry run
//! count as one.

use std::{
    collections::HashMap,
    hash::Hash,
    sync::{Arc, Mutex},
    time::Duration,
};

use tokio::sync::OnceCell;

use crate::{Environment, predicted_host::EarlierActions, prelude::*, run::predict_until_deadline};
use hosts::{DiscardOutput, HostError, ProgramEnd, Run, RunResult, lock};
use session::EarlierOutputs;

/// Longest time for a prediction.
const PREDICT_MAX: Duration = Duration::from_secs(20);

/// The actions before a predicted one, in order, each with its host.
pub type PrecedingActions = Arc<Vec<(HostName, Kind)>>;

pub struct Preview<'a> {
    env: &'a Environment,
    answers: Arc<Answers>,
}

impl<'a> Preview<'a> {
    pub fn new(env: &'a Environment) -> Self {
        let answers = env.answers();
        Self { env, answers }
    }

    /// Predicts what an action would do after the earlier ones. Only reads.
    pub async fn predict(
        &self,
        host: &HostName,
        kind: &Kind,
        before: &PrecedingActions,
    ) -> ActionPrediction {
        self.predict_within(host, kind, &EarlierOutputs::new(), before, PREDICT_MAX)
            .await
    }

    /// Predicts with a given time limit, because a check needs as much time as in the session.
    pub async fn predict_within(
        &self,
        host: &HostName,
        kind: &Kind,
        earlier_outputs: &EarlierOutputs,
        before: &PrecedingActions,
        timeout: Duration,
    ) -> ActionPrediction {
        let env = self.env;
        let before = EarlierActions::new(&env.hosts, Arc::clone(before), &self.answers);
        let mut context = match before.predicted_host(host) {
            Ok(predicted_host) => Context::new(env, host, predicted_host, earlier_outputs, timeout),
            Err(why) => return ActionPrediction::new(Finding::Fails, why),
        };
        context.earlier_actions = Some(&before);
        let mut prediction = predict_until_deadline(&context, kind).await;
        if prediction.possible != Finding::Holds && prediction.cause.is_none() {
            prediction.cause = crate::causes::from_system_message(&prediction.summary);
        }
        prediction.summary = env.secrets.redact(&prediction.summary);
        env.secrets.redact_lines(&mut prediction.details);
        prediction
    }
}

/// What the hosts have told a preview.
#[derive(Debug, Default)]
pub(crate) struct Answers {
    /// Without their time limits.
    programs: Known<Run, RunResult>,
    pub is_mount_point: Known<String, bool>,
    pub free_bytes: Known<String, u64>,
}

impl Answers {
    pub fn forget(&self) {
        lock(&self.programs.0).clear();
        lock(&self.is_mount_point.0).clear();
        lock(&self.free_bytes.0).clear();
    }
}

type Answer<A> = Arc<OnceCell<A>>;

/// The answers to one kind of question.
#[derive(Debug)]
pub(crate) struct Known<Q, A>(Mutex<HashMap<(HostName, Q), Answer<A>>>);

impl<Q, A> Default for Known<Q, A> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<Q: Eq + Hash, A: Clone> Known<Q, A> {
    /// An error is no answer, so the next caller asks again.
    pub async fn get_or_ask<E>(
        &self,
        host: &HostName,
        question: Q,
        ask: impl Future<Output = Result<A, E>>,
    ) -> Result<A, E> {
        let answer = Arc::clone(lock(&self.0).entry((host.clone(), question)).or_default());
        answer.get_or_try_init(|| ask).await.cloned()
    }
}

impl Context<'_> {
    /// Runs a program that only reads, and whose output nobody sees. A preview runs it only once.
    pub async fn ask(&self, run: &Run) -> Result<RunResult, HostError> {
        let Some(before) = self.earlier_actions else {
            return self.exec(run, &DiscardOutput).await;
        };
        let timeless = Run {
            timeout: Duration::ZERO,
            ..run.clone()
        };
        // Only a program that has ended by itself has answered.
        let ask = async {
            match self.exec(run, &DiscardOutput).await {
                Ok(ran) if matches!(ran.end, ProgramEnd::Exited(_)) => Ok(ran),
                other => Err(other),
            }
        };
        let programs = &before.answers.programs;
        let asked = programs.get_or_ask(self.host_name, timeless, ask).await;
        asked.or_else(|other| other)
    }
}
