//! The context of an action or a check, and the errors of actions.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
    time::Duration,
};

use serde_json::Value;
use tokio::time::Instant;

use super::{
    Environment, EvidenceError, EvidenceTag, SavedEvidence, Sink, predicted_host::EarlierActions,
};
use hosts::{DetachedId, Host, HostDir, HostError, OutputSink, Run, RunResult, Stat, StopSignal};
use runbook::{
    model::{GroupName, HostName, Register},
    output::{EvidenceFile, Output},
    text::Text,
};
use session::{ActionPrediction, Cause, EarlierOutputs, Finding, Outcome, Report};

/// Everything that one action or check can use.
pub struct Context<'a> {
    pub env: &'a Environment,
    pub host_name: &'a HostName,
    pub host: Arc<dyn Host>,
    /// Kinds read these only as types, through [`Self::results`] and its relatives.
    pub(crate) earlier_outputs: &'a EarlierOutputs,
    pub sink: Sink,
    pub stop: StopSignal,
    pub deadline: Instant,
    /// Prefix for the names of saved files; without it, nothing is saved.
    pub evidence_tag: Option<EvidenceTag>,
    pub programs: AttemptPrograms,
    /// The earlier actions, for a prediction.
    pub earlier_actions: Option<&'a Arc<EarlierActions>>,
}

/// The programs of one attempt. The host keeps each under the attempt's name and a number.
#[derive(Debug, Default)]
pub struct AttemptPrograms {
    /// Whether an earlier process may have started them.
    pub is_reattached: bool,
    count: AtomicU32,
}

impl AttemptPrograms {
    pub fn reattached() -> Self {
        Self {
            is_reattached: true,
            ..Self::default()
        }
    }

    /// Returns how many were started or searched for.
    pub fn count(&self) -> u32 {
        self.count.load(Ordering::Relaxed)
    }
}

impl<'a> Context<'a> {
    /// Creates a context that shows no output, saves nothing and cannot be stopped.
    pub fn new(
        env: &'a Environment,
        name: &'a HostName,
        host: Arc<dyn Host>,
        earlier_outputs: &'a EarlierOutputs,
        timeout: Duration,
    ) -> Self {
        Self {
            env,
            host_name: name,
            host,
            earlier_outputs,
            sink: Sink::none(),
            stop: StopSignal::never(),
            deadline: Instant::now() + timeout,
            evidence_tag: None,
            programs: AttemptPrograms::default(),
            earlier_actions: None,
        }
    }

    /// Returns the context for a check of another host. It saves nothing.
    #[must_use]
    pub fn for_host(&self, name: &'a HostName, host: Arc<dyn Host>) -> Self {
        Self {
            host_name: name,
            host,
            sink: self.sink.clone(),
            stop: self.stop.clone(),
            evidence_tag: None,
            programs: AttemptPrograms::default(),
            ..*self
        }
    }

    /// Returns the outputs of an earlier step, by host; `None` if it has no result.
    pub(crate) fn register(&self, name: &str) -> Option<&'a BTreeMap<HostName, Value>> {
        self.earlier_outputs.get(&Register::from(name))
    }

    /// Fails if a register lacks a member that the kind needs. The kind would read 0, `false` or an empty list.
    pub(crate) fn require_registers(&self, kind: &runbook::kind::Kind) -> Result<(), String> {
        if self.earlier_outputs.is_of_other_release {
            return Ok(());
        }
        for needed in kind.needed_registers() {
            for (host, outputs) in self.register(needed.name).into_iter().flatten() {
                // An action has no outputs at all if a person has said that it happened.
                if !outputs.is_null()
                    && let Some(member) = (needed.missing)(outputs)
                {
                    return Err(format!(
                        "`{}` needs `{member}` in the register `{}`, and the result of {host} lacks it. Go back to that step, or abort and check the runbook with `firstlight lint`",
                        kind.name(),
                        needed.name
                    ));
                }
            }
        }
        Ok(())
    }

    pub fn has_register(&self, name: &str) -> bool {
        self.register(name).is_some()
    }

    /// Returns the hosts that have a result in a register.
    pub fn hosts_in(&self, register: &str) -> impl Iterator<Item = &'a HostName> + use<'a> {
        self.register(register).into_iter().flat_map(BTreeMap::keys)
    }

    /// Returns each host of a register with its outputs.
    pub fn results<T: Output + Default>(
        &self,
        register: &str,
    ) -> std::vec::IntoIter<(&'a HostName, T)> {
        let all = self.register(register).into_iter().flatten();
        all.map(|(host, outputs)| (host, T::read(outputs)))
            .collect::<Vec<_>>()
            .into_iter()
    }

    pub fn result_of<T: Output>(&self, register: &str, host: &HostName) -> Option<T> {
        T::from_json(self.register(register)?.get(host)?)
    }

    /// Returns the outputs of the first host in a register, for a step that runs once.
    pub fn first_result<T: Output>(&self, register: &str) -> Option<T> {
        T::from_json(self.register(register)?.values().next()?)
    }

    /// The same for a register that the runbook need not name.
    pub fn optional_result<T: Output>(&self, register: Option<&String>) -> Option<T> {
        self.first_result(register?)
    }

    /// Returns the outputs in all registers that the kind has named.
    pub fn all_results<T: Output>(&self) -> impl Iterator<Item = T> {
        self.earlier_outputs
            .values()
            .flat_map(BTreeMap::values)
            .filter_map(T::from_json)
    }

    /// Returns all hosts of the groups that have a result in a register, in the order of the inventory, and then the
    /// other hosts with a result.
    pub fn hosts_for_register(&self, register: &str) -> Vec<HostName> {
        let mut with_result: Vec<&HostName> = self.hosts_in(register).collect();
        let groups = self.env.inventory.groups.values();
        let groups = groups.filter(|group| {
            group
                .hosts
                .iter()
                .any(|host| with_result.contains(&&host.name))
        });
        let mut hosts: Vec<&HostName> = groups
            .flat_map(|group| group.hosts.iter())
            .map(|host| &host.name)
            .collect();
        if let Some(writers) = self.earlier_outputs.writers.get(&Register::from(register)) {
            hosts = self
                .env
                .inventory
                .all_hosts()
                .map(|host| &host.name)
                .filter(|host| writers.contains(*host))
                .collect();
        }
        with_result.retain(|host| !hosts.contains(host));
        hosts.extend(with_result);
        hosts.into_iter().cloned().collect()
    }

    /// Returns all hosts of a group in order, including the excluded ones.
    pub fn all_hosts_of(&self, group: &str) -> Vec<HostName> {
        self.env.inventory.hosts_of(&GroupName::from(group))
    }

    /// Returns the hosts of a group that take part in the session, in order.
    pub fn hosts_of(&self, group: &str) -> Vec<HostName> {
        let mut hosts = self.all_hosts_of(group);
        hosts.retain(|host| !self.is_excluded(host));
        hosts
    }

    /// Returns another host; for a prediction, as it will be.
    pub fn host_named(&self, name: &HostName) -> Result<Arc<dyn Host>, String> {
        match self.earlier_actions {
            Some(before) => before.predicted_host(name),
            None => self.env.host(name),
        }
    }

    /// Returns the names of the excluded hosts.
    pub fn excluded_hosts(&self) -> Vec<String> {
        self.earlier_outputs
            .excluded_hosts
            .keys()
            .map(|host| host.0.clone())
            .collect()
    }

    pub fn is_excluded(&self, host: &HostName) -> bool {
        self.earlier_outputs.excluded_hosts.contains_key(host)
    }

    /// Returns when this session stopped a service, if the kind has asked for that.
    pub fn own_stops(&self) -> &'a [(i64, i64)] {
        &self.earlier_outputs.own_stops
    }

    /// Returns a remark about excluded hosts, for the result of a check of a whole group; empty if there are
    /// none.
    pub fn excluded_hosts_note(&self) -> String {
        self.earlier_outputs
            .excluded_hosts
            .iter()
            .map(|(host, reason)| format!("; {host} was excluded: {reason}"))
            .collect()
    }

    /// Expands a text of the inventory for this host.
    pub fn render(&self, text: &Text) -> Result<String, String> {
        self.env.render(self.host_name, text)
    }

    /// Expands a command of the inventory for this host.
    pub fn render_all(&self, texts: &[Text]) -> Result<Vec<String>, String> {
        texts.iter().map(|text| self.render(text)).collect()
    }

    /// Inserts the secrets into a text.
    pub fn reveal(&self, text: &Text) -> Result<String, String> {
        let revealed = self.env.secrets.reveal(text.as_str());
        revealed.map_err(|input| crate::Secrets::describe_missing(&input))
    }

    /// Reads what is at a path of this host, before any change.
    pub async fn stat(&self, path: &str) -> Result<Option<Stat>, ActionError> {
        self.host.stat(path).await.map_err(nothing_changed)
    }

    /// The same for the target of a link.
    pub async fn stat_target(&self, path: &str) -> Result<Option<Stat>, ActionError> {
        hosts::stat_target(&*self.host, path)
            .await
            .map_err(nothing_changed)
    }

    /// Finds a directory of this host, before any change.
    pub async fn directory(&self, path: &str) -> Result<HostDir, ActionError> {
        HostDir::find(&*self.host, path)
            .await
            .map_err(nothing_changed)
    }

    /// The session's id, for the names of its own files. Empty outside a session.
    pub fn session_name(&self) -> String {
        let evidence = self.env.evidence.as_ref();
        evidence
            .and_then(crate::EvidenceStore::session_name)
            .unwrap_or_default()
    }

    /// Runs a program on this host.
    pub async fn exec(&self, run: &Run, output: &dyn OutputSink) -> Result<RunResult, HostError> {
        let started = Instant::now();
        let result = self.host.exec(run, output, &self.stop).await;
        // A secret is never an argument.
        tracing::debug!(host = %self.host_name, argv = ?run.argv, end = ?result.as_ref().ok().map(|ran| &ran.end), took = ?started.elapsed(), "program");
        result
    }

    /// Cancels the action if a stop was requested.
    pub fn cancel_if_stopped(&self, why: &str) -> Result<(), ActionError> {
        if self.stop.is_stopped() {
            return Err(ActionError::Cancelled(why.to_owned()));
        }
        Ok(())
    }

    /// Returns the remaining time. It is never zero, so that each request is tried at least once.
    pub fn time_left(&self) -> Duration {
        self.deadline
            .saturating_duration_since(Instant::now())
            .max(Duration::from_millis(1))
    }

    /// Returns the remaining time, but at most `limit`.
    pub fn time_left_capped(&self, limit: Duration) -> Duration {
        self.time_left().min(limit)
    }

    /// Returns the id for the next program that changes something. With it, the host keeps the program running
    /// if the connection is lost. `None` for a check and outside a session.
    pub fn next_detached_id(&self) -> Option<DetachedId> {
        let (Some(evidence), Some(EvidenceTag::Attempt(attempt))) =
            (&self.env.evidence, &self.evidence_tag)
        else {
            return None;
        };
        let number = self.programs.count.fetch_add(1, Ordering::Relaxed) + 1;
        Some(DetachedId {
            session: evidence.session_name()?,
            attempt: attempt.clone(),
            number,
            may_have_started: self.programs.is_reattached,
        })
    }

    /// Saves data as an evidence file of the session. It is not masked, because later actions read it.
    pub async fn save_evidence(
        &self,
        name: &str,
        bytes: Vec<u8>,
    ) -> Result<SavedEvidence, EvidenceError> {
        let (Some(evidence), Some(tag)) = (&self.env.evidence, &self.evidence_tag) else {
            return Err(EvidenceError::NoSession);
        };
        let (evidence, tag, name) = (evidence.clone(), tag.clone(), name.to_owned());
        on_blocking_thread("keeping", move || evidence.save(&tag, &name, &bytes)).await
    }

    /// Saves data like [`Self::save_evidence`] and returns the output: `None` if it could not be saved, with the
    /// reason in the details.
    pub async fn save_as_output(
        &self,
        name: &str,
        bytes: Vec<u8>,
        details: &mut Vec<String>,
    ) -> Option<EvidenceFile> {
        match self.save_evidence(name, bytes).await {
            Ok(file) => {
                details.push(format!(
                    "{name}: {} ({} bytes)",
                    file.path.display(),
                    file.bytes
                ));
                Some(file.to_output())
            }
            Err(error) => {
                details.push(format!("{name}: {error}"));
                None
            }
        }
    }

    /// The same for a text that only people read, without secrets.
    pub async fn save_for_people(
        &self,
        name: &str,
        text: String,
        details: &mut Vec<String>,
    ) -> Option<EvidenceFile> {
        let bytes = self.env.secrets.redact_owned(text.into());
        self.save_as_output(name, bytes, details).await
    }

    /// Reads what an earlier action or check saved.
    pub async fn read_evidence(
        &self,
        evidence: Option<&EvidenceFile>,
    ) -> Result<Vec<u8>, EvidenceError> {
        let store = self.env.evidence.clone().ok_or(EvidenceError::NoSession)?;
        let evidence = evidence.cloned().ok_or(EvidenceError::NotNamed)?;
        on_blocking_thread("reading", move || store.read(&evidence)).await
    }
}

/// Reads or writes an evidence file without blocking other tasks. A panic becomes an error.
async fn on_blocking_thread<T: Send + 'static>(
    doing: &'static str,
    work: impl FnOnce() -> Result<T, EvidenceError> + Send + 'static,
) -> Result<T, EvidenceError> {
    tokio::task::spawn_blocking(work)
        .await
        .map_err(|error| EvidenceError::Io {
            doing,
            path: "an evidence file".to_owned(),
            why: error.to_string(),
        })?
}

/// Why an action was not completed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ActionError {
    /// A condition was not met; nothing was done.
    Refused(String),
    /// It failed, and the remaining state is known.
    Failed(String),
    /// It is unknown whether it happened.
    InDoubt(String),
    /// It was stopped before it changed anything.
    Cancelled(String),
    /// Necessary information could not be read; nothing was done.
    Unreadable(String),
    /// One of the others, with a cause that somebody can act on.
    Caused(Box<Self>, Cause),
}

impl ActionError {
    #[must_use]
    pub fn with_cause(self, cause: Cause) -> Self {
        Self::Caused(Box::new(self), cause)
    }

    /// Begins the message with what the error means.
    #[must_use]
    pub fn after(mut self, meaning: &str) -> Self {
        match &mut self {
            Self::Caused(error, _) => **error = error.as_ref().clone().after(meaning),
            Self::Refused(why)
            | Self::Failed(why)
            | Self::InDoubt(why)
            | Self::Cancelled(why)
            | Self::Unreadable(why) => *why = format!("{meaning}: {why}"),
        }
        self
    }

    /// Converts the error to a refusal, because nothing had been changed yet and nothing must be undone.
    #[must_use]
    pub fn into_refusal(self) -> Self {
        match self {
            Self::Failed(why) | Self::InDoubt(why) => Self::Refused(why),
            Self::Caused(error, cause) => error.into_refusal().with_cause(cause),
            _ => self,
        }
    }

    /// Converts the error to a prediction, if it occurs while predicting.
    pub fn into_prediction(self) -> ActionPrediction {
        let possible = match &self {
            Self::Caused(error, cause) => {
                return ActionPrediction {
                    cause: Some(cause.clone()),
                    ..error.clone().into_prediction()
                };
            }
            Self::Refused(_) | Self::Failed(_) => Finding::Fails,
            _ => Finding::Unknown,
        };
        ActionPrediction::new(possible, String::from(self))
    }
}

pub type ActionResult = Result<Report, ActionError>;
pub type PredictResult = Result<ActionPrediction, ActionError>;
/// The result of a check. An error makes the result unknown, and says why.
pub type CheckResult = Result<Report, String>;

/// Returns [`ActionError::Refused`].
pub fn refused<T>(why: impl Into<String>) -> Result<T, ActionError> {
    Err(ActionError::Refused(why.into()))
}

/// Returns [`ActionError::Failed`].
pub fn failed<T>(why: impl Into<String>) -> Result<T, ActionError> {
    Err(ActionError::Failed(why.into()))
}

/// Returns [`ActionError::InDoubt`].
pub fn in_doubt<T>(why: impl Into<String>) -> Result<T, ActionError> {
    Err(ActionError::InDoubt(why.into()))
}

impl From<HostError> for ActionError {
    /// Converts an error that occurred during a change. After a lost connection, it is unknown whether the
    /// change happened.
    fn from(error: HostError) -> Self {
        match error {
            HostError::ConnectionLost { .. } => {
                Self::InDoubt(format!("{error}; it is unknown whether it happened"))
            }
            HostError::PreconditionFailed(_) => {
                Self::Refused(error.to_string()).with_cause(session::Cause::ChangedSinceGuard)
            }
            HostError::NotFound(_)
            | HostError::Denied { .. }
            | HostError::TooLarge { .. }
            | HostError::OtherFileSystem { .. }
            | HostError::AlreadyExists(_)
            | HostError::Changed(_)
            | HostError::Refused { .. }
            | HostError::DigestMismatch { .. }
            | HostError::Unreachable { .. }
            | HostError::Io { .. } => Self::Failed(error.to_string()),
        }
    }
}

/// Converts an error that occurred while reading, before any change.
pub fn nothing_changed(error: HostError) -> ActionError {
    match error {
        HostError::ConnectionLost { .. } => {
            ActionError::Unreadable(format!("{error}; nothing was changed"))
        }
        HostError::Unreachable { .. } => ActionError::Unreadable(error.to_string()),
        _ => ActionError::from(error).into_refusal(),
    }
}

/// Converts an error that occurred after a partial change; `done` describes that change.
pub fn partly_done(error: HostError, done: &str) -> ActionError {
    match ActionError::from(error) {
        ActionError::Failed(why) => ActionError::Failed(format!("{why}; {done}")),
        ActionError::InDoubt(why) => ActionError::InDoubt(format!("{why}; {done}")),
        error => error,
    }
}

impl From<ActionError> for String {
    /// Returns only the reason.
    fn from(error: ActionError) -> Self {
        match error {
            ActionError::Refused(why)
            | ActionError::Failed(why)
            | ActionError::InDoubt(why)
            | ActionError::Cancelled(why)
            | ActionError::Unreadable(why) => why,
            ActionError::Caused(error, _) => Self::from(*error),
        }
    }
}

impl From<ActionError> for Outcome {
    fn from(error: ActionError) -> Self {
        match error {
            ActionError::Refused(why) | ActionError::Unreadable(why) => Self::refused(why),
            ActionError::Failed(why) => Self::failed(why),
            ActionError::Caused(error, cause) => Self::from(*error).with_cause(Some(cause)),
            // That remark is true of the last request, but not of the whole action.
            ActionError::InDoubt(why) => Self::InDoubt {
                why: why.replace(HostError::NOTHING_DONE, ""),
            },
            ActionError::Cancelled(why) => Self::Cancelled { why },
        }
    }
}

/// Passes if the condition is true, otherwise fails.
pub fn finding_from_bool(condition: bool) -> Finding {
    if condition {
        Finding::Holds
    } else {
        Finding::Fails
    }
}

/// Creates the report of a check that passes if the condition is true, and otherwise fails.
pub fn passes_if(condition: bool, summary: impl Into<String>) -> Report {
    Report::new(finding_from_bool(condition), summary)
}

/// Combines two findings: a failure outweighs an unknown result, and both outweigh a pass.
pub fn worse_finding(first: Finding, second: Finding) -> Finding {
    if first == Finding::Fails || second == Finding::Holds {
        first
    } else {
        second
    }
}

/// Creates the prediction of an action that is possible now.
pub fn feasible(would: impl Into<String>) -> ActionPrediction {
    ActionPrediction::new(Finding::Holds, would)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_result_never_says_that_nothing_was_done() {
        let why = "s3 does not answer".to_owned();
        let error = HostError::Unreachable { why: why.clone() };
        assert_eq!(
            Outcome::from(ActionError::InDoubt(error.into())),
            Outcome::InDoubt { why }
        );
    }
}
