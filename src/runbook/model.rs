//! A checked runbook. The session sees runbooks only in this form, and every value of it is valid.
//!
//! Files are parsed straight into these types, and the JSON Schema and the manual's reference are generated from them:
//! **users read these doc comments**. `raw` has the few written forms that differ.
//!
//! `load` is the only code that creates a runbook, apart from tests. It sets the times and the defaults that depend on
//! other keys. It also ensures what the types cannot: ids are unique, every name in a text is defined, gates only
//! check, and a step that another one names exists and comes in the right order.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    kind::{Command, Kind},
    overview::{Branch, HostColumn, OfferedAction, OutlineSection},
    raw,
    routes::Route,
    text::Text,
};
pub use crate::undo_policy::{UndoAction, UndoPolicy};

pub use super::decision::{DecisionFact, DecisionScreen, DecisionTable};
pub use super::ids::{GroupName, HostName, InputId, ItemId, PhaseId, Register, RouteId, StepId};
pub use super::watch::{Watch, WatchReaction};

/// A phase with the title `Rollback › Keys` is part of the section `Rollback`.
pub const SUBSECTION_MARK: &str = " › ";

/// The engineer's own machine. A step without `on` runs there.
pub const LOCAL: &str = "local";
/// The id of the step that a session adds to a runbook without a cleanup.
pub const UNDO_STEP_ID: &str = "put-back-changes";

/// A runbook.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
// A file also has `format` and `checks`, which `load` reads.
#[schemars(deny_unknown_fields)]
pub struct Runbook {
    /// Stable name: lower-case letters, digits, `-` and `_`.
    pub id: String,
    /// One line.
    pub title: String,
    /// A description for someone who has never seen the procedure.
    #[serde(default)]
    pub summary: String,
    /// Consequences to acknowledge before the first step.
    #[serde(default)]
    pub consequences: Vec<ChecklistItem>,
    /// Requirements for the inventory. Firstlight works out each list that is left out.
    #[serde(default)]
    pub needs: Needs,
    /// Questions before the first step.
    #[serde(default)]
    pub inputs: Vec<Input>,
    /// Commands for several steps, by name. `command: { use: NAME }` runs one, and can add keys to it.
    #[serde(default)]
    pub commands: BTreeMap<String, Command>,
    /// Scripts for `command: { script: NAME }`, by name. Without this key, a session reads them from the runbook's
    /// directory when it begins, and keeps them.
    #[serde(default)]
    pub scripts: BTreeMap<String, String>,
    /// Future events with a countdown on the screen.
    #[serde(default)]
    pub clocks: Vec<RunbookClock>,
    /// The state of the cluster after an abort, in one sentence. It is shown before someone aborts.
    pub abandon: Option<Text>,
    /// A whole number up to 100, usually an output that measures the cluster's size. Once it is known, every `timeout` and
    /// `within` is that many times as long.
    pub time_factor: Option<Text>,
    /// The wizard's checklist. Without it, each phase is a heading and each step an item.
    #[serde(default)]
    pub outline: Vec<OutlineSection>,
    /// The `say` of all conditions. The loader collects them here.
    #[serde(default)]
    #[schemars(skip)]
    pub branches: Vec<Branch>,
    /// Other words for the commands in `by_hand` and `on_paper`, such as those of your system's older releases.
    #[serde(default)]
    pub reword: Vec<Rewording>,
    /// More columns for the wizard's table of hosts.
    #[serde(default)]
    pub host_columns: Vec<HostColumn>,
    /// Ways through the procedure, of which a session takes one.
    #[serde(default)]
    pub routes: Vec<Route>,
    /// The places of secrets on your machine, by name. `{{ secrets.NAME }}` stands for one, and no record has it.
    #[serde(default)]
    pub secrets: BTreeMap<String, crate::inventory::PasswordSource>,
    /// The places for a team's own steps. Without it, the runbook takes none.
    pub points: Option<crate::team::Points>,
    /// Firstlight writes this, so that a session keeps the team's file.
    pub team_steps: Option<crate::team::TeamFile>,
    #[serde(skip)]
    pub pause_steps: Vec<Step>,
    /// The retired keys and kinds of a runbook in a journal.
    #[serde(skip)]
    pub retired: Vec<&'static crate::retired::Retired>,
    /// The parts of the procedure, in order.
    pub phases: Vec<Phase>,
}

/// Replaces words in the commands for a person. It never changes what Firstlight runs.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Rewording {
    /// It applies if this is known to be true.
    pub when: Condition,
    /// The words as the steps have them.
    pub from: String,
    /// The words to show instead.
    pub to: String,
}

/// A future event. Every page shows the time that is left until then.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RunbookClock {
    /// Its id, unique among the clocks.
    pub id: ItemId,
    /// The event, in a word or two.
    pub title: String,
    /// The time in milliseconds since 1970 UTC, usually an output of an earlier step. The countdown appears
    /// once it is known.
    pub at: Text,
    /// The consequences, once they are known. The last page shows them if the event is still to come.
    pub means: Option<Text>,
    /// The countdown disappears when this step is over.
    pub until: Option<StepId>,
}

/// Requirements for the inventory.
#[derive(Debug, Clone, PartialEq, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Needs {
    /// Variables of the cluster.
    #[serde(default)]
    pub cluster: Vec<String>,
    /// Groups of hosts.
    #[serde(default)]
    pub groups: BTreeMap<GroupName, GroupNeeds>,
    /// Services.
    #[serde(default)]
    pub services: Vec<String>,
    /// Variables of a host whose group is not known before the session.
    #[serde(skip)]
    pub on_some_host: Vec<String>,
}

/// Requirements for one group of the inventory.
#[derive(Debug, Clone, PartialEq, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct GroupNeeds {
    /// Variables that every host must have. It can also inherit them from its group or the cluster.
    #[serde(default)]
    pub vars: Vec<String>,
    /// Variables that a host may have. On other hosts they are empty.
    #[serde(default)]
    pub optional: Vec<String>,
    /// The smallest number of hosts. Without it, 1.
    #[serde(default = "raw::one")]
    #[schemars(with = "u16")]
    pub hosts_min: usize,
    /// The number of hosts that a session needs until its end, such as `{{ cluster.quorum }}`, or `majority`. If the
    /// others cannot be reached, they can be excluded with a reason. Without it, no host can be excluded.
    pub remain: Option<Text>,
}

/// Something to acknowledge or tick.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ChecklistItem {
    /// Its id. Without it, the first words of the text.
    #[serde(default)]
    pub id: ItemId,
    /// The text.
    pub text: Text,
    /// The item of a checklist is left out unless this is true. A consequence always applies.
    pub when: Option<Condition>,
    /// For the item of a checklist: true if only a person is asked. A run with an answers file goes on without it.
    #[serde(default)]
    pub in_person: bool,
}

/// A part of the procedure.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Phase {
    /// Its id. Without it, the first words of the title.
    #[serde(default)]
    pub id: PhaseId,
    /// One line.
    pub title: String,
    /// True if it also runs after the procedure ended early or was aborted.
    #[serde(default)]
    pub always: bool,
    /// True for a last phase that only checks whether the system is up. It runs however the session ends, and its
    /// result comes first in the report. A gate that does not pass in time is a result, and does not block the phase.
    #[serde(default)]
    pub serves: bool,
    /// Its steps, in order. An entry `include: FILE` stands for the steps in that file, and an entry with `steps` for
    /// those. Both can have `on`, a `route`, a `when` and an `unless` for all their steps. With `on` and
    /// `order: one_at_a_time`, all of their steps finish on one host before the next host begins, and `last` can name
    /// the last host.
    pub steps: Vec<Step>,
}

/// A step.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "each is a key of the language"
)]
pub struct Step {
    /// Its id, unique in the runbook. Without it, the first words of the title, such as `stop-the-server`.
    #[serde(default)]
    pub id: StepId,
    /// One line.
    pub title: String,
    /// The reason for the step.
    #[serde(default)]
    pub why: Text,
    /// The result to expect, and what can go wrong.
    #[serde(default)]
    pub expect: Text,
    /// The instructions for a person. In a step without `do`, the person can ask Firstlight to run them. `{{ service.NAME.start }}` is the
    /// command that starts a service on the host; also `stop`, `hold` and `release`.
    #[serde(default)]
    pub by_hand: Text,
    /// Instead of `by_hand`: instructions in Markdown, with prose, code, lists, tables and admonitions. Each block of
    /// code can be copied by itself, and one for a shell can be run like `by_hand`.
    pub instructions: Option<Text>,
    /// Replaces `by_hand` in the printed plan, whose reader has no session.
    pub on_paper: Option<Text>,
    /// The hosts on which something has to be done by hand, if not all. The condition can use `host`.
    pub by_hand_when: Option<Condition>,
    /// The hosts on which it runs: a group (one row for each host) or one host. Without it, your own machine.
    #[serde(default)]
    pub on: Target,
    /// The order of its rows. Without it, `parallel`.
    #[serde(default)]
    pub order: RowOrder,
    /// Firstlight writes this for the steps of a group with `order: one_at_a_time`: the number of that group.
    pub host_by_host: Option<u64>,
    /// Next to the `steps` of a group that goes host by host: the name of the host whose turn comes last, such as that of
    /// the leader. It can come from an output or an input, and is read when the group begins.
    pub last: Option<Text>,
    /// The id of the route that has this step, or a list of them. Without it, every route has it.
    #[serde(default, deserialize_with = "raw::routes")]
    #[schemars(with = "raw::OnRoutes")]
    pub route: Vec<RouteId>,
    /// The step is skipped unless this is true.
    pub when: Option<Condition>,
    /// The step is left out if this is known to be true. It runs if a value stays unknown, and an answers file has to be
    /// ready for it.
    pub unless: Option<Condition>,
    /// The ids of steps whose part this one plays on another route. If their `route` or `unless` leaves them out, a
    /// `holds_until` or a watch that names them lasts until this step. If one has the same phrase, it is typed only here, and an
    /// answers file's `type` for it counts here, too.
    #[serde(default)]
    pub stands_for: Vec<StepId>,
    /// The danger for the cluster. Needed if an action changes something. Without it, `changes` for the work of a
    /// person, and `reads` for other steps.
    #[schemars(with = "Option<Danger>")]
    pub danger: Danger,
    /// Items that a person ticks before it runs: texts, or maps with `text`, `id` and `when`.
    #[serde(default)]
    pub checklist: Vec<ChecklistItem>,
    /// Questions before it runs.
    #[serde(default)]
    pub inputs: Vec<Input>,
    /// Checks right before each action. If one does not pass, the action is refused.
    #[serde(default)]
    pub guard: Vec<Guard>,
    /// How the engineer confirms the step. Needed if an action changes something. A step that a person does has `key`.
    #[serde(default)]
    pub confirm: Confirm,
    /// What a person can do while this step waits. Hidden while one of its values is unknown.
    pub meanwhile: Option<Text>,
    /// An action that a person can choose while this step waits.
    pub offer: Option<OfferedAction>,
    /// A check that goes on after this step. If it fails, a service is stopped, or the session goes back.
    pub watch: Option<Watch>,
    /// A check that says why a gate does not pass, or why a start has failed. It blocks nothing.
    pub explain: Option<Kind>,
    /// How the cluster is after an abort, once this step is done or has changed something. It replaces the text of the
    /// runbook, and those of earlier steps.
    pub abandon: Option<Text>,
    /// An earlier confirmation that includes this step: the id of an earlier step, `begin` for the beginning of the
    /// session, or `abandon` for an abort. The engineer is not asked again if everything goes as expected. With a
    /// list, any one of them is enough. Only for steps with `confirm: key`.
    #[serde(default, deserialize_with = "raw::with")]
    #[schemars(with = "raw::Together")]
    pub with: Vec<ConfirmedWith>,
    /// Shows one decision screen instead of the step's own page.
    pub decision: Option<DecisionScreen>,
    /// The actions on each row, in order. Without them, a person does the step.
    #[serde(default, rename = "do")]
    pub actions: Vec<Action>,
    /// Checks that must pass before the step is complete.
    #[serde(default)]
    pub gates: Vec<Gate>,
    /// How it is undone. Without it, `inverse`, if every action that changes something has an inverse. A point of no
    /// return is undone only if it has this key.
    #[serde(default)]
    pub undo: UndoPolicy,
    /// True if an action without a result may be repeated without asking.
    #[serde(default)]
    pub idempotent: bool,
    /// How to tell whether an action without a result has happened.
    pub in_doubt: Option<InDoubtRule>,
    /// The longest time for one action, such as `90s`. Without it, `60s`.
    #[serde(rename = "timeout", default, deserialize_with = "raw::time")]
    #[schemars(with = "String")]
    pub timeout_ms: u64,
    /// The id of a later step. Until that step is done, the steps between need this step's gates.
    pub holds_until: Option<StepId>,
    /// The id of a later step. If this step runs again, the results from that later step on no longer count, and the
    /// session continues there. For a step that asks, it can also be an earlier step. It has no effect if anything was
    /// changed since then, unless that was confirmed together with this step and is `idempotent`.
    pub again_from: Option<StepId>,
    /// The ids of steps whose changes become final when this step is done. They are not undone any more. After an
    /// abort, a step that only reads makes nothing final.
    #[serde(default)]
    pub settles: Vec<StepId>,
    /// The ids of earlier steps that no longer count once this step is done. No step needs their gates, they are no
    /// point of no return, and the changes that they have settled can be undone again.
    #[serde(default)]
    pub takes_back: Vec<StepId>,
    /// Instructions for a host that was excluded from this step, once it returns. They stay on the session's list of
    /// follow-up tasks.
    pub on_return: Option<Text>,
    /// The result for the whole procedure, in a few words, such as `restored from SNAPSHOT`. It is shown with the end
    /// of the session.
    pub outcome: Option<Text>,
    /// The state of the cluster after this step, as a sentence. A resume, the brief and `doctor` begin with that of the
    /// last completed step that has one.
    pub leaves: Option<Text>,
    /// A run with an answers file prints this once the step is done, unless one of its values is unknown.
    pub warning: Option<Text>,
    /// Work that is left after the session, once the step is done and all values are known. The last page, the report and
    /// the closing line have it.
    pub reminder: Option<Text>,
    /// The likely cause and its remedy, if something reverts this step's change. From the second time on, repeating the
    /// step is not recommended.
    pub if_reverted: Option<Text>,
    /// The names of machines outside the inventory that its confirmation excludes, separated by spaces. An answers file
    /// confirms the step by naming all of them in `leave_out`.
    pub excludes: Option<Text>,
    /// In a phase with `serves`: true if a failed gate means that the system is not healthy, although it may be up.
    #[serde(default)]
    pub degrades: bool,
    /// Ends the procedure early if its condition is true when the step is done.
    pub ends: Option<EarlyEnd>,
    /// True for a step such as a message: a failed action only warns. It needs no `danger`, `confirm` or `undo`, has no
    /// gates, and its `timeout` is `10s`.
    #[serde(default)]
    pub best_effort: bool,
    /// True if it may be skipped with a reason.
    #[serde(default)]
    pub may_skip: bool,
}

/// The hosts on which a step runs.
#[derive(Debug, Clone, PartialEq, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Target {
    /// The engineer's own machine.
    #[default]
    #[serde(skip)]
    Local,
    /// One host.
    Host(
        /// Its name. It can come from an output or an input.
        Text,
    ),
    /// Every host of this group.
    #[serde(untagged)]
    Group(GroupName),
}

/// The order in which the rows of a step run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum RowOrder {
    /// All at once.
    #[default]
    Parallel,
    /// The next row begins when the previous one is done and its gates pass.
    OneAtATime,
}

/// The danger of a step for the cluster.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum Danger {
    /// It only reads.
    Reads,
    /// It changes something, and the change can be undone.
    Changes,
    /// It deletes or overwrites something.
    Destroys,
    /// Its change stays after an abort, unless the step has an `undo`.
    PointOfNoReturn,
}

impl Danger {
    /// Its name in a runbook.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Reads => "reads",
            Self::Changes => "changes",
            Self::Destroys => "destroys",
            Self::PointOfNoReturn => "point_of_no_return",
        }
    }
}

/// How the engineer confirms a step.
#[derive(Debug, Clone, PartialEq, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Confirm {
    /// The step runs when its turn comes, without a confirmation.
    #[default]
    None,
    /// One key.
    Key,
    /// A phrase to be typed.
    #[serde(rename = "type")]
    Phrase(
        /// The phrase.
        Text,
    ),
}

/// An earlier confirmation that includes other steps.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ConfirmedWith {
    /// The confirmation at the beginning of the session.
    Begin,
    /// The confirmation of an abort.
    Abandon,
    /// The confirmation of an earlier step.
    Step(StepId),
}

/// One action: exactly one kind, with the keys that the step adds to it.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields)]
pub struct Action {
    #[serde(flatten)]
    #[schemars(skip)]
    pub kind: Kind,
    /// The name under which later steps find its outputs. Actions of one step can share it if each has a `when`.
    pub register: Option<Register>,
    /// Skipped unless this is true.
    pub when: Option<Condition>,
    /// For a check: true if the step goes on although it fails or is unknown. Its only output is then `problem`, with the
    /// reason. A host that does not answer still stops the step.
    #[serde(default)]
    pub may_fail: bool,
    /// No host begins the later actions of the step until this one is done on all hosts.
    pub everywhere_first: Option<EverywhereFirst>,
}

/// An action that prepares the rest of its step.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EverywhereFirst {
    /// The longest time for this action. Without it, the `timeout` of the step.
    #[serde(rename = "timeout", default, deserialize_with = "raw::time")]
    #[schemars(with = "String")]
    pub timeout_ms: u64,
}

/// One check right before an action: exactly one kind.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields)]
pub struct Guard {
    #[serde(flatten)]
    #[schemars(skip)]
    pub kind: Kind,
    /// The meaning of a passed check, in words.
    pub say: Option<Text>,
}

/// One check that must pass: exactly one kind, with the keys that the step adds to it.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields)]
pub struct Gate {
    #[serde(flatten)]
    #[schemars(skip)]
    pub kind: Kind,
    /// The name under which later steps find its outputs.
    pub register: Option<Register>,
    /// Not needed unless this is true.
    pub when: Option<Condition>,
    /// The meaning of a passed check, in words, such as `it has prices`.
    pub say: Option<Text>,
    /// The time between two checks. Without it, `1s`. In a step that starts a service, only the first gate that fails keeps
    /// this pace: the others are checked every 10 seconds, and again at the end.
    #[serde(rename = "every", default, deserialize_with = "raw::time")]
    #[schemars(with = "String")]
    pub every_ms: u64,
    /// If it does not pass within this time, the step is shown as blocked. Without it, `60s`.
    #[serde(rename = "within", default, deserialize_with = "raw::time")]
    #[schemars(with = "String")]
    pub within_ms: u64,
    /// It must pass without a break for this time. Without it, `0s`.
    #[serde(rename = "stable_for", default, deserialize_with = "raw::time")]
    #[schemars(with = "String")]
    pub stable_for_ms: u64,
    /// A result older than this does not count. Without it, `60s`.
    #[serde(rename = "valid_for", default, deserialize_with = "raw::time")]
    #[schemars(with = "String")]
    pub valid_for_ms: u64,
    /// False if nobody can override it while it fails. If its result is unknown, only a person can, and no answers file.
    /// Without it, true.
    pub may_override: Option<bool>,
    /// The likely cause, for a check that waiting cannot fix. If it fails, a person is asked to repair that, and
    /// does not wait for `within`.
    pub needs_repair: Option<Repair>,
}

/// What a person has to correct.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Repair {
    /// Something on the host.
    Host,
    /// A value of the inventory.
    Inventory,
}

impl Gate {
    pub fn allows_override(&self) -> bool {
        self.may_override != Some(false)
    }
}

/// How to tell whether an action without a result has happened.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct InDoubtRule {
    /// If this check passes, the action happened.
    pub happened: Kind,
    /// If this check passes, the action did not happen. Without it, that is the case if `happened` fails.
    pub did_not: Option<Kind>,
}

/// Ends the procedure early.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EarlyEnd {
    /// The condition.
    pub when: Condition,
    /// How the session ended.
    pub outcome: Text,
    /// The name of a runbook. The wizard opens it next, for the same cluster, unless a change is left to undo.
    #[serde(default)]
    pub then: Option<String>,
    /// True if it ends because the procedure cannot work here. A dry run then exits with 22.
    #[serde(default)]
    pub refusal: bool,
}

/// A question to the engineer.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields)]
pub struct Input {
    /// Its id, unique in the runbook.
    pub id: InputId,
    /// The question.
    pub title: String,
    /// Help for the answer.
    pub help: Option<Text>,
    #[serde(flatten)]
    #[schemars(with = "raw::InputKeys")]
    pub kind: InputKind,
    /// For a `choice`: the headings of a table that compares the answers with `cells`.
    #[serde(default)]
    pub columns: Vec<String>,
    /// The answer that is filled in at first.
    pub default: Option<Text>,
    /// The answer that follows from an earlier decision.
    pub agreed: Option<AgreedAnswer>,
    /// True if the step can run without an answer.
    #[serde(default)]
    pub optional: bool,
    /// True if this `choice` is shown as one line below the answers of a decision. It needs a `default`, and must follow
    /// the question of that decision.
    #[serde(default)]
    pub switch: bool,
    /// Not asked unless this is true.
    pub when: Option<Condition>,
}

/// The answer to a `choice` or a `pick` that follows from an earlier decision. The step's `with` counts only while this
/// answer stands, and nobody has gone back over the step.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AgreedAnswer {
    /// The answer. It is selected if it is known and offered.
    pub answer: Text,
    /// It stands only if this is true. Otherwise the engineer is asked, and a run with an answers file ends.
    pub when: Option<Condition>,
    /// If this is true, an answers file takes this answer although the question has another `default`. Otherwise the run
    /// ends, and asks which of them is meant.
    pub unattended: Option<Condition>,
    /// For a pick: only an entry with this `sha256` is the answer.
    pub sha256: Option<Text>,
}

/// A regular expression that the whole answer must match.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AnswerPattern(pub String);

impl AnswerPattern {
    /// Returns whether a text matches.
    ///
    /// # Errors
    /// The regular expression is invalid.
    pub fn is_match(&self, text: &str) -> Result<bool, String> {
        regex_lite::Regex::new(&format!("^(?:{})$", self.0))
            .map(|regex| regex.is_match(text))
            .map_err(|why| format!("`{}` is not a regular expression: {why}", self.0))
    }
}

/// The type of an answer.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(from = "raw::InputKeys")]
pub enum InputKind {
    /// Any text, or one that matches a pattern.
    Text(Option<AnswerPattern>),
    /// One of these.
    Choice(Vec<Choice>),
    /// One entry of a list that an earlier step found. The chosen entry is `inputs.NAME.MEMBER`.
    Pick {
        /// The register.
        from: Register,
        /// A second register with such a list.
        also_from: Option<Register>,
        /// The output that is the list.
        list: String,
        /// The member that identifies an entry.
        value: String,
        /// The members to show.
        show: Vec<String>,
        /// True if entries that are marked as unfit cannot be chosen.
        only_fit: bool,
        /// True if an entry disappears once its `host` is excluded.
        drop_excluded: bool,
        /// A register that has the list earlier.
        preview_from: Option<Register>,
    },
    /// Rows of a table that an earlier step saved as evidence. The answer is a text: the keys of rows, separated by
    /// commas, or a query over the columns.
    Rows {
        /// The register.
        from: Register,
        /// The output that names the saved table.
        table: String,
    },
    /// A duration, such as `2h`.
    Duration,
    /// A whole number, or `any`. Only an answers file states it; for a person it is empty.
    Limit,
    Path,
    /// A host of this group.
    Host(GroupName),
    /// A secret, which is never written to disk.
    Secret,
    /// `yes`, `no` or `unsure`.
    YesNoUnsure,
}

/// An answer with details.
#[derive(Debug, Clone, PartialEq, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Choice {
    /// The answer.
    #[serde(rename = "choice")]
    pub value: String,
    /// The text that is shown instead of the answer, once its values are known. The answer itself stays the same.
    pub shown: Option<Text>,
    /// Its consequences and costs, in a few words.
    pub means: Option<Text>,
    /// A text for each of the question's `columns`. They replace `means` if all are known, and the window is wide enough.
    #[serde(default)]
    pub cells: Vec<Text>,
    /// What it does, in a sentence or two. They stand below a table of plans while it is selected.
    pub does: Option<Text>,
    /// What it affects. The pane of details shows this while it is selected.
    pub details: Option<Text>,
    /// Not offered unless this is true.
    pub when: Option<Condition>,
    /// Recommended if this is true. The first recommended answer is selected, and used if the engineer continues.
    /// An answers file that leaves the question open takes it, too.
    pub advised: Option<Condition>,
    /// Why it is recommended.
    pub because: Option<Text>,
    /// True if choosing it leaves the question open, for example until a host is back. No answers file can name it.
    #[serde(default)]
    pub waits: bool,
    /// True if this answer brings excluded hosts that are back into the session again. The session then continues at
    /// the first step that they missed.
    #[serde(default)]
    pub takes_in: bool,
    /// The `from` and the `list` of its question, unless it `waits` or `takes_in`.
    #[serde(skip)]
    pub found_in: Option<(Register, String)>,
}

impl Choice {
    /// True if a condition or an earlier step can recommend it.
    pub fn may_be_advised(&self) -> bool {
        self.advised.is_some() || self.found_in.is_some()
    }
}

/// The answer to a [`InputKind::Limit`] that allows everything.
pub const NO_LIMIT: &str = "any";

impl From<&str> for Choice {
    fn from(value: &str) -> Self {
        Self {
            value: value.to_owned(),
            ..Self::default()
        }
    }
}

impl InputKind {
    /// True if the answer is one of a list.
    pub fn has_list(&self) -> bool {
        matches!(self, Self::Choice(_) | Self::Pick { .. })
    }

    /// Returns every answer of a choice. Empty for other inputs.
    pub fn choice_values(&self) -> Vec<&str> {
        match self {
            Self::Choice(choices) => choices
                .iter()
                .filter(|choice| !choice.waits)
                .map(|choice| choice.value.as_str())
                .collect(),
            Self::YesNoUnsure => vec!["yes", "no", "unsure"],
            _ => Vec::new(),
        }
    }
}

/// A condition: exactly one of `mode`, `all`, `any` and `not`, or a `text` with one of `is`, `at_least`, `at_most`,
/// `more_than`, `less_than` and `known`.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[serde(from = "raw::ConditionKeys")]
#[schemars(with = "raw::ConditionKeys")]
pub enum Condition {
    /// The session's mode.
    Mode(super::Mode),
    /// A text has one of these values.
    Is {
        /// The text to compare, such as `{{ outputs.verdict.initialize }}`.
        text: Text,
        values: Vec<Text>,
    },
    /// A text is more or less than another one.
    Compare {
        /// The text to compare.
        text: Text,
        /// The comparison.
        how: CompareOp,
        /// The other text.
        than: Text,
    },
    /// A text has a value.
    Known(Text),
    /// All of these are true.
    All(Vec<Condition>),
    /// At least one of these is true.
    Any(Vec<Condition>),
    /// This is not true.
    Not(Box<Condition>),
}

/// How to compare two values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CompareOp {
    /// Equal or more.
    AtLeast,
    /// Equal or less.
    AtMost,
    MoreThan,
    LessThan,
}

impl Runbook {
    /// Applies `reword` to commands for a person.
    pub fn reworded(&self, commands: &Text, is_true: impl Fn(&Condition) -> bool) -> Text {
        let rules = self.reword.iter().filter(|rule| is_true(&rule.when));
        Text(rules.fold(commands.0.clone(), |text, rule| {
            text.replace(&rule.from, &rule.to)
        }))
    }

    /// Returns every step in order, with its phase.
    pub fn steps_with_phases(&self) -> impl Iterator<Item = (&Phase, &Step)> {
        self.phases
            .iter()
            .flat_map(|phase| phase.steps.iter().map(move |step| (phase, step)))
    }

    /// Returns every step in order.
    pub fn all_steps(&self) -> impl Iterator<Item = &Step> {
        self.phases.iter().flat_map(|phase| &phase.steps)
    }

    /// True if it uses hosts, services or variables of a cluster.
    pub fn needs_inventory(&self) -> bool {
        self.needs != Needs::default() || self.all_steps().any(|step| step.on != Target::Local)
    }

    /// Returns the step with this id.
    pub fn step(&self, id: &StepId) -> Option<&Step> {
        self.all_steps().find(|step| &step.id == id)
    }

    /// True if a later step makes the changes of this one final.
    pub(crate) fn is_settled(&self, id: &StepId) -> bool {
        self.all_steps().any(|step| step.settles.contains(id))
    }

    /// Returns the step that undoes everything, however the session ends, if the runbook has one.
    pub fn cleanup_step(&self) -> Option<&Step> {
        let mut steps = self.steps_with_phases();
        steps.find_map(|(phase, step)| {
            (phase.always && step.runs_undo() && !step.id.is_of_team()).then_some(step)
        })
    }

    /// Returns every input: first those asked before the first step, then those of the steps.
    pub fn all_inputs(&self) -> impl Iterator<Item = (Option<&Step>, &Input)> {
        let first = self.inputs.iter().map(|input| (None, input));
        first.chain(
            self.all_steps()
                .flat_map(|step| step.inputs.iter().map(move |input| (Some(step), input))),
        )
    }

    /// Returns an input, with the step that asks it.
    pub fn input(&self, id: &InputId) -> Option<(Option<&Step>, &Input)> {
        self.all_inputs().find(|(_, input)| &input.id == id)
    }
}
