//! Reads and checks the answers file.

use std::{borrow::Cow, collections::BTreeMap, sync::Arc, time::Duration};

use schemars::JsonSchema;
use serde::{Deserialize, de::DeserializeOwned};

use runbook::{
    Mode, Problems,
    checker::Checker,
    load::{Document, merge_problems, read_document},
    model::{ConfirmedWith, HostName, InputId, NO_LIMIT, Step, StepId},
    parse_duration_ms,
    problem::DocPath,
};
use session::{PreparedAnswers, State};
use text::phrase;

/// Longest wait for the checks of one step if the file has no `wait`. A check for which the runbook allows more gets
/// its time.
pub(super) const WAIT_DEFAULT: Duration = Duration::from_mins(10);

/// A summary of the answers file for `--help`.
pub const ANSWERS_HELP: &str = "\
To print an answers file with every id and its meaning:
  firstlight plan RUNBOOK --cluster CLUSTER --mode MODE --answers

The format:
  format: 1
  runbook: aurora-restore-from-backup
  mode: recovery
  plan: DIGEST                from `firstlight plan --digest --mode MODE`
  acknowledge: { all: true }  or { only: [id, …] }
  run: { all: true }          steps that may run without a phrase
  inputs: { input: answer }   without one, the recommendation counts
  secrets: { input: { env: VARIABLE } }  or { file: PATH }, with mode 600
  tick: { all: true }         checklist items that are true
  type: { step: the phrase that it asks for }
  skip: { step: the reason }
  override: { step: the reason why its failed checks count as passed }
  leave_out: { host: reason } dead hosts to exclude
  kill: { host: reason }      allows SIGKILL if a service ignores its stop
  abort_after: step           abort after this step, to test the undo. The
                              steps that it leaves out need no answers
  retries: 1                  how often a failed action runs again
  wait: 10min                 longest wait for the checks of one step, even
                              if a check allows more";

/// The `plan` of answers that count for any plan, but only on a practice cluster.
pub const PRACTICE_PLAN: &str = "practice";

/// How the schema sees a map from ids to texts.
type Texts = BTreeMap<String, String>;

pub const ANSWERS_SCHEMA: &str = include_str!("../assets/answers.schema.json");

/// Everything that a person would type, prepared in a file.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AnswersFile {
    /// True for the answers of a dry run without a file. They give every phrase, so no session may use them.
    #[serde(skip)]
    pub(super) is_preview: bool,
    /// Version of this format: 1.
    format: u64,
    /// The id of the runbook.
    pub runbook: String,
    /// `recovery` or `training`.
    pub mode: Mode,
    /// SHA-256 of the plan, as `firstlight plan` prints it, or `practice`.
    pub plan: String,
    /// Accepted consequences: `all`, or their ids.
    #[serde(default)]
    pub acknowledge: IdSelection,
    /// The answer to each question, by its id. An empty text is no answer.
    #[serde(default)]
    #[schemars(with = "Texts")]
    #[schemars(extend("mayBeBlank" = true))]
    pub inputs: BTreeMap<InputId, String>,
    /// The place of the secret for each question, by its id.
    #[serde(default)]
    #[schemars(with = "BTreeMap<String, SecretSource>")]
    #[schemars(extend("mayBeBlank" = true))]
    pub secrets: BTreeMap<InputId, SecretSource>,
    /// Steps that may run without a phrase: `all`, or their ids.
    #[serde(default)]
    pub run: IdSelection,
    /// The phrase for each step that asks for one, by its id. An empty text is no phrase.
    #[serde(default, rename = "type")]
    #[schemars(with = "Texts")]
    #[schemars(extend("mayBeBlank" = true))]
    pub phrases: BTreeMap<StepId, String>,
    /// Checklist items that are true: `all`, or their ids.
    #[serde(default)]
    pub tick: IdSelection,
    /// Why each of these steps is skipped, by its id.
    #[serde(default)]
    #[schemars(with = "Texts")]
    pub skip: BTreeMap<StepId, String>,
    /// Why the failed checks of each of these steps count as passed, by its id.
    #[serde(default, rename = "override")]
    #[schemars(with = "Texts")]
    pub overrides: BTreeMap<StepId, String>,
    /// Why each of these dead hosts is excluded, by its name. A member of etcd that the inventory lacks has the name that
    /// etcd gives it.
    #[serde(default)]
    #[schemars(with = "Texts")]
    pub leave_out: BTreeMap<HostName, String>,
    /// Why SIGKILL may end a service on each of these hosts if it ignores its stop command. A file that it is writing
    /// may be incomplete afterwards.
    #[serde(default)]
    #[schemars(with = "Texts")]
    pub kill: BTreeMap<HostName, String>,
    /// The id of a step. Once it is over, the session is aborted, and its changes are undone.
    #[serde(default)]
    #[schemars(with = "Option<String>")]
    pub abort_after: Option<StepId>,
    /// Runs right before that abort, while the session does nothing. No file can have it.
    #[serde(skip)]
    pub before_abort: Option<BeforeAbort>,
    /// How often a failed action runs again. The default is 0.
    #[serde(default)]
    pub retries: u32,
    /// Longest wait for the checks of one step, such as `10min`, even if a check allows more.
    #[serde(default, rename = "wait")]
    wait_text: String,
    /// The same as a duration; `None` if the file does not say it.
    #[serde(skip)]
    pub wait: Option<Duration>,
}

#[derive(Clone)]
pub struct BeforeAbort(pub Arc<dyn Fn() + Send + Sync>);

impl std::fmt::Debug for BeforeAbort {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("BeforeAbort")
    }
}

impl PreparedAnswers for AnswersFile {
    fn aborts_after(&self, step: &StepId) -> bool {
        self.abort_after.as_ref() == Some(step)
    }

    fn text(&self, input: &InputId) -> Option<&str> {
        self.inputs.get(input).map(String::as_str)
    }

    fn has_secret(&self, input: &InputId) -> bool {
        self.secrets.contains_key(input)
    }

    fn is_preview(&self) -> bool {
        self.is_preview
    }

    fn skips(&self, step: &StepId) -> bool {
        self.skip.contains_key(step)
    }
}

/// The place of a secret.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum SecretSource {
    /// In this environment variable.
    Env(String),
    /// In the first line of this file. Only its owner may have access to it.
    File(String),
}

/// All entries, or only some of them.
#[derive(Debug, Clone, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct IdSelection {
    /// True for all.
    #[serde(default)]
    all: bool,
    /// Only these.
    #[serde(default)]
    #[schemars(extend("mayBeBlank" = true))]
    pub(super) only: Vec<String>,
}

impl IdSelection {
    pub(super) fn contains(&self, id: &String) -> bool {
        self.all || self.only.contains(id)
    }

    /// Returns the entries that are named one by one.
    pub(super) fn listed_ids(&self) -> impl Iterator<Item = &String> {
        self.only.iter()
    }
}

/// Reads and checks an answers file.
pub fn load_answers(name: &str, bytes: &[u8]) -> Result<AnswersFile, Problems> {
    // Answers may be pasted from pages with unusual spaces. `load_yaml` refuses bytes that are not text.
    let plain = text::from_bytes(bytes).map(|text| phrase::normalize(&text).into_owned());
    let written = if bytes.is_ascii() {
        BTreeMap::new()
    } else {
        inputs_as_written(name, bytes)
    };
    let bytes = plain.as_ref().map_or(bytes, String::as_bytes);
    load_yaml(
        name,
        bytes,
        "an answers file",
        ANSWERS_SCHEMA,
        |mut answers: AnswersFile, checker| {
            for (id, text) in &mut answers.inputs {
                if let Some(own) = written
                    .get(id)
                    .filter(|own| phrase::normalize(own) == *text)
                {
                    text.clone_from(own);
                }
            }
            answers.check(checker);
            Some(answers)
        },
    )
}

/// An unusual space within an answer may be a part of a name. Empty if such spaces are also in the file's structure.
fn inputs_as_written(name: &str, bytes: &[u8]) -> BTreeMap<InputId, String> {
    let inputs = |answers: AnswersFile, _: &mut Checker<'_>| Some(answers.inputs);
    load_yaml(name, bytes, "an answers file", ANSWERS_SCHEMA, inputs).unwrap_or_default()
}

/// Reads a YAML file, checks it against `schema`, and returns all its problems at once. `check` reports those that the schema
/// cannot find. `what` names the kind of file in messages.
pub fn load_yaml<T: DeserializeOwned, U>(
    name: &str,
    bytes: &[u8],
    what: &str,
    schema: &str,
    check: impl FnOnce(T, &mut Checker<'_>) -> Option<U>,
) -> Result<U, Problems> {
    let schema = runbook::schema::parse(schema);
    let Document { node, value, shape } = read_document(name, bytes, what, &schema)?;
    let mut checker = Checker::new(name, &node);
    let checked = match serde_json::from_value(value) {
        Ok(raw) => check(raw, &mut checker),
        Err(error) if shape.problems.0.is_empty() => {
            let message = format!("it does not have the shape of {what}: {error}");
            checker.report(&DocPath::root(), message, None);
            None
        }
        Err(_) => None,
    };
    let problems = merge_problems(shape, checker.problems);
    checked.filter(|_| problems.0.is_empty()).ok_or(problems)
}

impl AnswersFile {
    /// Says why a run ends at a step. The hint helps only someone who has a file.
    pub(super) fn describe_stop(&self, step: &Step, why: &str, hint: &str) -> String {
        let hint = text::compose::only_if(!self.is_preview, hint);
        format!("\u{201c}{}\u{201d}{why}{hint}", step.title)
    }

    /// Returns the answers as they count for a session.
    pub fn for_session(&self, state: &State) -> Cow<'_, Self> {
        let mut fitted = (self.for_turns(state.runbook())).map_or(Cow::Borrowed(self), Cow::Owned);
        for step in state.runbook().all_steps() {
            if self.abort_after.is_some() && step.with.contains(&ConfirmedWith::Abandon) {
                fitted.to_mut().run.only.push(step.id.0.clone());
            }
            let usual = step
                .stands_for
                .iter()
                .filter_map(|id| state.runbook_step(id));
            let mut phrases = usual
                .filter(|usual| step.has_phrase_of(usual))
                .filter_map(|usual| self.phrases.get(&usual.id));
            if let Some(phrase) = phrases.next().filter(|_| state.limit_of(step).is_none()) {
                fitted
                    .to_mut()
                    .phrases
                    .entry(step.id.clone())
                    .or_insert(phrase.clone());
            }
        }
        fitted
    }

    /// Answers that accept everything, for a dry run without a file.
    pub fn preview(state: &State) -> Self {
        let all = IdSelection {
            all: true,
            only: Vec::new(),
        };
        let limits = state
            .limits()
            .map(|limit| (limit.id.clone(), NO_LIMIT.to_owned()));
        Self {
            is_preview: true,
            format: 1,
            runbook: state.runbook().id.clone(),
            mode: state.session.opened.mode,
            plan: String::new(),
            acknowledge: all.clone(),
            inputs: limits.collect(),
            secrets: BTreeMap::new(),
            run: all.clone(),
            phrases: BTreeMap::new(),
            tick: all,
            skip: BTreeMap::new(),
            overrides: BTreeMap::new(),
            leave_out: BTreeMap::new(),
            kill: BTreeMap::new(),
            abort_after: None,
            before_abort: None,
            retries: 0,
            wait_text: String::new(),
            wait: None,
        }
    }

    /// Says why the file does not allow a step that has no phrase. For a shipped runbook, `all` is in every file, so it
    /// cannot say that a person has done a team's step.
    pub(super) fn why_not_allowed(&self, state: &State, step: &Step) -> Option<String> {
        let (id, title) = (&step.id, &step.title);
        if self.is_preview || self.run.only.contains(&id.0) {
            None
        } else if !self.run.all {
            Some(format!(
                "step `{id}` is not allowed to run: {title}. To allow it, add `{id}` to `only` under `run:`"
            ))
        } else {
            (state.has_shipped_runbook() && id.is_of_team() && is_unproven_work(step)).then(|| {
                format!("a person has to do step `{id}`: {title}. Once that is done, write `only: [{id}]` under `run:`")
            })
        }
    }

    /// Checks what the schema cannot, and brings the values into their normal form.
    fn check(&mut self, checker: &mut Checker<'_>) {
        let root = DocPath::root();
        if self.format != 1 {
            let message = format!(
                "format {} is not known; this version reads format 1",
                self.format
            );
            checker.report(&root.key("format"), message, None);
        }
        let is_digest =
            self.plan.len() == 64 && self.plan.bytes().all(|byte| byte.is_ascii_hexdigit());
        if !is_digest && self.plan != PRACTICE_PLAN {
            let message =
                "the plan is `practice`, or the 64 hex digits that `firstlight plan` prints";
            checker.report(&root.key("plan"), message, None);
        }
        self.plan.make_ascii_lowercase();
        if !self.wait_text.is_empty() {
            match parse_duration_ms(&self.wait_text) {
                Ok(ms) => self.wait = Some(Duration::from_millis(ms)),
                Err(why) => checker.report(&root.key("wait"), why, None),
            }
        }
        drop_empty(&mut self.inputs);
        drop_empty(&mut self.phrases);
        drop_empty(&mut self.leave_out);
        drop_empty(&mut self.kill);
    }
}

/// True if a person does the step, and no gate shows that.
pub(super) fn is_unproven_work(step: &Step) -> bool {
    step.is_manual() && step.gates.is_empty()
}

/// An empty text is no answer.
fn drop_empty(texts: &mut BTreeMap<impl Ord, String>) {
    texts.retain(|_, text| !text.trim().is_empty());
}
