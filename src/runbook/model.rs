//! A checked runbook. The session sees runbooks only in this form, and every value of it is valid.
//!
//! `check` is the only code that creates it, apart from tests. It also ensures what the types cannot: ids are unique,
//! every name in a text is defined, gates only check, and a step that another one names exists and comes in the right
//! order.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    kind::{Command, Kind},
    text::Text,
};

macro_rules! id_type {
    ($(#[$meta:meta])* $name:ident) => {
        $(#[$meta])*
        #[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(transparent)]
        pub struct $name(pub String);

        impl $name {
            /// The id as text.
            pub fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl From<&str> for $name {
            fn from(text: &str) -> Self {
                Self(text.to_owned())
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str(&self.0)
            }
        }
    };
}

id_type! {
    /// Names a phase within a runbook.
    PhaseId
}
id_type! {
    /// Names a step within a runbook.
    StepId
}
id_type! {
    /// Names an input; unique within a runbook, so that `inputs.NAME` is unambiguous.
    InputId
}
id_type! {
    /// Names an item to acknowledge or tick.
    ItemId
}
id_type! {
    /// Names the outputs of an action, so that later steps can use them as `outputs.NAME`.
    Register
}
id_type! {
    /// Names a group of hosts of the inventory.
    GroupName
}
id_type! {
    /// Names a host of the inventory; `local` is the engineer's own machine.
    HostName
}

/// The engineer's own machine. A step without `on` runs there.
pub const LOCAL: &str = "local";

/// A procedure.
#[derive(Debug, Clone, PartialEq)]
pub struct Runbook {
    /// Stable name of the procedure.
    pub id: String,
    /// One line.
    pub title: String,
    /// A description for someone who has never seen the procedure.
    pub summary: String,
    /// Consequences to acknowledge before the first step, with the text that was shown.
    pub consequences: Vec<Item>,
    /// Requirements for the inventory.
    pub needs: Needs,
    /// Questions before the first step.
    pub inputs: Vec<Input>,
    /// Commands that steps use by name.
    pub commands: BTreeMap<String, Command>,
    /// Scripts that steps use by name.
    pub scripts: BTreeMap<String, String>,
    /// Future events with a countdown.
    pub clocks: Vec<Clock>,
    /// The state of the cluster after an abort.
    pub abandon: Option<Text>,
    /// In order.
    pub phases: Vec<Phase>,
}

/// A future event with a countdown.
#[derive(Debug, Clone, PartialEq)]
pub struct Clock {
    pub id: ItemId,
    /// The event, in a word or two.
    pub title: String,
    /// The time in milliseconds since 1970 UTC, once it is known.
    pub at: Text,
    /// The consequences, once they are known.
    pub means: Option<Text>,
    /// The countdown disappears when this step is over.
    pub until: Option<StepId>,
}

/// The requirements of a runbook for an inventory. They are checked before a session begins.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Needs {
    /// Cluster variables.
    pub cluster: Vec<String>,
    /// Groups, each with the host variables that it must have, and the smallest number of hosts.
    pub groups: BTreeMap<GroupName, GroupNeeds>,
    pub services: Vec<String>,
}

/// The requirements of a runbook for one group.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct GroupNeeds {
    /// Variables that every host must have. It can also inherit them from its group or the cluster.
    pub vars: Vec<String>,
    /// Variables that a host may have. On other hosts they are empty.
    pub optional: Vec<String>,
    /// The smallest number of hosts.
    pub hosts_min: usize,
    /// The number of hosts that a session needs until its end. The others can be excluded with a reason. Without it,
    /// no host can be excluded.
    pub remain: Option<Text>,
}

/// Something to acknowledge or tick.
#[derive(Debug, Clone, PartialEq)]
pub struct Item {
    pub id: ItemId,
    pub text: Text,
    /// It is left out unless this is true. A consequence always applies.
    pub when: Option<Condition>,
}

/// A part of the procedure.
#[derive(Debug, Clone, PartialEq)]
pub struct Phase {
    pub id: PhaseId,
    /// One line.
    pub title: String,
    /// True if it also runs after the procedure ended early or was aborted.
    pub always: bool,
    /// True if it checks whether the system is up. Its result comes first in the report. A gate that does not pass in
    /// time is a result, and does not block the phase.
    pub serves: bool,
    /// In order.
    pub steps: Vec<Step>,
}

/// One step.
#[derive(Debug, Clone, PartialEq)]
pub struct Step {
    pub id: StepId,
    /// One line.
    pub title: String,
    /// The reason for the step.
    pub why: Text,
    /// The result to expect, and what can go wrong.
    pub expect: Text,
    /// How to do the same by hand.
    pub by_hand: Text,
    /// The hosts on which something has to be done by hand.
    pub by_hand_when: Option<Condition>,
    /// The hosts on which it runs. It has one row for each.
    pub on: Target,
    /// The order of its rows.
    pub order: Order,
    /// The step is skipped, with the reason, unless this is true.
    pub when: Option<Condition>,
    /// The danger for the cluster.
    pub danger: Danger,
    /// Items that a person ticks before the step runs.
    pub checklist: Vec<Item>,
    /// Questions before the step runs.
    pub inputs: Vec<Input>,
    /// Checks right before each action. If one does not pass, the action is refused.
    pub guard: Vec<Kind>,
    /// How the engineer confirms the step.
    pub confirm: Confirm,
    /// Earlier confirmations that include this step. Any one of them is enough, and the engineer is not asked again.
    pub with: Vec<With>,
    /// The decision screen, if the step asks for a decision.
    pub decision: Option<Decision>,
    /// The actions on each row, in order.
    pub actions: Vec<Action>,
    /// Checks that must pass before the step is complete.
    pub gates: Vec<Gate>,
    /// How it is undone.
    pub undo: Undo,
    /// True if an action without a result may be repeated without asking.
    pub idempotent: bool,
    /// How to tell whether an action without a result has happened.
    pub in_doubt: Option<InDoubt>,
    /// Longest time for one action, in milliseconds.
    pub timeout_ms: u64,
    /// Until that step is done, the steps between need this step's gates. After a resume, the gates are checked again.
    pub holds_until: Option<StepId>,
    /// If this step runs again, results from that later step on no longer count.
    pub again_from: Option<StepId>,
    /// The steps whose changes become final when this step is done. They are not undone any more.
    pub settles: Vec<StepId>,
    /// Instructions for a host that was excluded from this step, once it returns.
    pub on_return: Option<Text>,
    /// The result for the whole procedure. It is shown with the end of the session.
    pub outcome: Option<Text>,
    /// When the step is done and this is true, the session skips the rest of the procedure.
    pub ends: Option<End>,
    /// True if it may be skipped with a reason.
    pub may_skip: bool,
}

impl Step {
    /// Returns what the step does to the cluster, in a few words.
    pub fn danger_label(&self) -> &'static str {
        match self.danger {
            Danger::Reads => "read-only",
            Danger::Changes => "CHANGES",
            // Nothing is deleted if an undo restores it.
            Danger::Destroys if matches!(self.undo, Undo::Inverse | Undo::Actions(_)) => {
                "REPLACES DATA, keeps the old"
            }
            Danger::Destroys => "DELETES DATA",
            Danger::PointOfNoReturn => "NO UNDO",
        }
    }

    /// True if it only asks a question, and does nothing else.
    pub fn only_asks(&self) -> bool {
        self.actions.is_empty() && self.gates.is_empty() && !self.inputs.is_empty()
    }

    /// True if it undoes the changes of other steps.
    pub fn runs_undo(&self) -> bool {
        let mut actions = self.actions.iter();
        actions.any(|action| action.kind.undoes())
    }

    /// Returns its actions and checks.
    pub fn kinds(&self) -> impl Iterator<Item = &Kind> {
        let actions = self.actions.iter().map(|action| &action.kind);
        actions.chain(self.gates.iter().map(|gate| &gate.kind))
    }

    /// True if it stores outputs under this name.
    pub fn has_register(&self, name: &str) -> bool {
        self.registers().any(|own| own.as_str() == name)
    }

    /// Returns the names under which it stores outputs.
    pub fn registers(&self) -> impl Iterator<Item = &Register> {
        let actions = self
            .actions
            .iter()
            .filter_map(|action| action.register.as_ref());
        actions.chain(self.gates.iter().filter_map(|gate| gate.register.as_ref()))
    }
}

/// The hosts on which a step runs.
#[derive(Debug, Clone, PartialEq)]
pub enum Target {
    /// The engineer's own machine.
    Local,
    /// Every host of a group.
    Group(GroupName),
    /// One host, whose name is known when the step begins.
    Host(Text),
}

/// The order in which the rows of a step run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Order {
    /// All at once.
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
    /// It cannot be undone.
    PointOfNoReturn,
}

/// How the engineer confirms a step.
#[derive(Debug, Clone, PartialEq)]
pub enum Confirm {
    /// The step runs when its turn comes. Only for steps that change nothing.
    None,
    Key,
    /// Type this phrase.
    Phrase(Text),
}

/// An earlier confirmation that includes other steps.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum With {
    /// The confirmation at the beginning of the session.
    Begin,
    /// The confirmation of an abort.
    Abandon,
    /// The confirmation of an earlier step.
    Step(StepId),
}

/// The screen on which the engineer decides whether a step runs.
#[derive(Debug, Clone, PartialEq)]
pub struct Decision {
    /// The situation in one line.
    pub headline: Text,
    /// True if the headline is bad news, although the step itself changes nothing.
    pub warns: bool,
    /// The consequences if the engineer continues, in a sentence or two.
    pub means: Option<Text>,
    /// The costs of continuing. Hidden while one of its values is unknown.
    pub costs: Option<Text>,
    /// Earlier steps whose results are shown, each with its label.
    pub evidence: Vec<(String, StepId)>,
    /// A list that an earlier step found.
    pub table: Option<Shown>,
}

/// A list that an earlier step found, shown as a table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Shown {
    /// The register.
    pub from: Register,
    /// The output that is the list.
    pub list: String,
    /// The members of each entry to show.
    pub show: Vec<String>,
}

/// A kind, with the keys that a step adds to it.
#[derive(Debug, Clone, PartialEq)]
pub struct Action {
    pub kind: Kind,
    /// The name under which later steps find its outputs.
    pub register: Option<Register>,
    /// Skipped unless this is true.
    pub when: Option<Condition>,
}

/// A check that must pass before the step is complete.
#[derive(Debug, Clone, PartialEq)]
pub struct Gate {
    /// The check.
    pub kind: Kind,
    /// The meaning of a passed check, in words. Without it, Firstlight describes the check.
    pub say: Option<Text>,
    /// Not needed unless this is true.
    pub when: Option<Condition>,
    /// The name under which later steps find its outputs.
    pub register: Option<Register>,
    /// Milliseconds between two checks.
    pub every_ms: u64,
    /// If it does not pass within this many milliseconds, the step is shown as blocked. Checking continues.
    pub within_ms: u64,
    /// It must pass without a break for this many milliseconds.
    pub stable_for_ms: u64,
    /// A result older than this many milliseconds does not count.
    pub valid_for_ms: u64,
}

/// How a step is undone.
#[derive(Debug, Clone, PartialEq)]
pub enum Undo {
    /// Each of its actions is undone by its inverse.
    Inverse,
    /// These actions undo it on the row's host. They are registered when the row's actions are done.
    Actions(Vec<Undoing>),
    /// It is not undone, for this reason: the change stays after an abort.
    None(String),
    /// There is nothing left to undo, for this reason.
    Unneeded(String),
}

impl Undo {
    /// Returns the reason why the step itself is not undone.
    pub fn why_not(&self) -> Option<&str> {
        match self {
            Self::None(why) | Self::Unneeded(why) => Some(why),
            Self::Inverse | Self::Actions(_) => None,
        }
    }
}

/// An action that undoes a step.
#[derive(Debug, Clone, PartialEq)]
pub struct Undoing {
    pub kind: Kind,
    /// Skipped unless this was true when the row's actions were done.
    pub when: Option<Condition>,
}

/// How to tell whether an action without a result has happened.
#[derive(Debug, Clone, PartialEq)]
pub struct InDoubt {
    /// If this check passes, the action happened.
    pub happened: Kind,
    /// If this check passes, the action did not happen. Without it, that is the case if `happened` fails.
    pub did_not: Option<Kind>,
}

/// A condition that ends the session early.
#[derive(Debug, Clone, PartialEq)]
pub struct End {
    /// The condition.
    pub when: Condition,
    /// How the session ended.
    pub outcome: Text,
}

/// A question to the engineer.
#[derive(Debug, Clone, PartialEq)]
pub struct Input {
    pub id: InputId,
    /// The question.
    pub title: String,
    /// Help for the answer.
    pub help: Option<Text>,
    /// The type of the answer.
    pub kind: InputKind,
    /// The answer that is filled in at first.
    pub default: Option<Text>,
    /// True if the step can run without an answer.
    pub optional: bool,
    /// Not asked unless this is true.
    pub when: Option<Condition>,
}

/// A regular expression that the whole answer must match.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pattern(pub String);

impl Pattern {
    /// Returns whether a text matches.
    ///
    /// # Errors
    /// The regular expression is invalid.
    pub fn fits(&self, text: &str) -> Result<bool, String> {
        let found = regex_lite::Regex::new(&format!("^(?:{})$", self.0));
        found
            .map(|found| found.is_match(text))
            .map_err(|why| format!("`{}` is not a regular expression: {why}", self.0))
    }
}

/// The type of an answer.
#[derive(Debug, Clone, PartialEq)]
pub enum InputKind {
    /// Any text, or one that matches a pattern.
    Text(Option<Pattern>),
    /// One of these.
    Choice(Vec<Choice>),
    /// One entry of a list that an earlier step found. The chosen entry is `inputs.NAME.MEMBER`.
    Pick {
        /// The register.
        from: Register,
        /// The output that is the list.
        list: String,
        /// The member that identifies an entry.
        value: String,
        /// The members to show.
        show: Vec<String>,
        /// True if entries that are marked as unfit cannot be chosen.
        only_fit: bool,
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
    Path,
    /// A host of this group.
    Host(GroupName),
    /// A secret, which is never written to disk.
    Secret,
    /// `yes`, `no` or `unsure`.
    YesNoUnsure,
}

/// One answer of a choice.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Choice {
    /// The answer.
    pub value: String,
    /// The text that is shown instead of the answer.
    pub shown: Option<Text>,
    /// The consequences and costs of this answer.
    pub means: Option<Text>,
    /// Not offered unless this is true.
    pub when: Option<Condition>,
    /// Recommended if this is true. The first recommended answer is selected until the engineer selects another.
    pub advised: Option<Condition>,
    /// True if this answer brings excluded hosts that are back into the session again.
    pub takes_in: bool,
}

impl From<&str> for Choice {
    fn from(value: &str) -> Self {
        Self {
            value: value.to_owned(),
            ..Self::default()
        }
    }
}

impl InputKind {
    /// Returns every answer of a choice. Empty for other inputs.
    pub fn offers(&self) -> Vec<&str> {
        match self {
            Self::Choice(choices) => choices.iter().map(|choice| choice.value.as_str()).collect(),
            Self::YesNoUnsure => vec!["yes", "no", "unsure"],
            Self::Text(_)
            | Self::Pick { .. }
            | Self::Rows { .. }
            | Self::Duration
            | Self::Path
            | Self::Host(_)
            | Self::Secret => Vec::new(),
        }
    }
}

/// A condition on a step, an action, a gate, a question or an answer.
#[derive(Debug, Clone, PartialEq)]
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
        how: Comparison,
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
pub enum Comparison {
    /// Equal or more.
    AtLeast,
    /// Equal or less.
    AtMost,
    MoreThan,
    LessThan,
}

impl Runbook {
    /// Returns every step in order, with its phase.
    pub fn steps(&self) -> impl Iterator<Item = (&Phase, &Step)> {
        self.phases
            .iter()
            .flat_map(|phase| phase.steps.iter().map(move |step| (phase, step)))
    }

    /// Returns every step in order.
    pub fn all_steps(&self) -> impl Iterator<Item = &Step> {
        self.phases.iter().flat_map(|phase| &phase.steps)
    }

    /// Returns the step with this id.
    pub fn step(&self, id: &StepId) -> Option<&Step> {
        self.all_steps().find(|step| &step.id == id)
    }

    /// True if a later step makes the changes of this one final.
    pub fn is_settled(&self, id: &StepId) -> bool {
        self.all_steps().any(|step| step.settles.contains(id))
    }

    /// Returns every input: first those asked before the first step, then those of the steps.
    pub fn inputs(&self) -> impl Iterator<Item = (Option<&Step>, &Input)> {
        let first = self.inputs.iter().map(|input| (None, input));
        first.chain(
            self.all_steps()
                .flat_map(|step| step.inputs.iter().map(move |input| (Some(step), input))),
        )
    }

    /// Returns an input, with the step that asks it.
    pub fn input(&self, id: &InputId) -> Option<(Option<&Step>, &Input)> {
        self.inputs().find(|(_, input)| &input.id == id)
    }
}
