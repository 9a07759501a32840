//! The description of a kind, without any access to a host. Methods that matter for safety have no default.

use serde_json::Value;

use super::Kind;
use crate::{
    checker::Checker,
    describe::HostLookup,
    model::Danger,
    problem::DocPath,
    text::{Slot, Text},
};

/// Describes a kind.
pub(crate) trait Spec {
    /// Passes every text to `give`, for checking and for rendering.
    fn texts<'a>(&'a mut self, give: &mut dyn FnMut(Slot<'a>));

    /// Returns what it changes, or `None` if it only checks.
    fn change(&self) -> Option<Change>;

    /// Returns the names of its outputs, or `None` if any name is possible.
    fn outputs(&self) -> Option<&'static [&'static str]>;

    /// Returns the names of its outputs if the runbook declares them, otherwise `None`.
    fn declared(&self) -> Option<Vec<String>> {
        None
    }

    /// Returns the exact command, request or check in one line, for people.
    fn describe(&self) -> String;

    /// As `describe`, with what the inventory knows about a host.
    fn describe_on(&self, _: &HostLookup<'_>) -> String {
        self.describe()
    }

    /// Reports values that make no sense. It judges only written values; placeholders are judged when they are
    /// rendered.
    fn check(&self, _: &mut Checker<'_>, _: &DocPath) {}

    /// Passes each text that needs a certain format to `give`. Wrong values in the inventory are then found before a
    /// session starts.
    fn formats<'a>(&'a self, _: &mut dyn FnMut(&'a Text, Format<'a>)) {}

    /// Passes each service, group, variable or step that it names outside of its texts to the function, with the keys
    /// that lead to it.
    fn references<'a>(&'a self, _: &mut dyn FnMut(&[&str], Reference<'a>)) {}

    /// Returns the path whose contents this action knows. It can tell files that the session left there from data that
    /// someone else restored.
    fn keeps(&self) -> Option<&Text> {
        None
    }

    /// Returns the registers of which it needs the outputs of all hosts.
    fn registers(&self) -> Vec<&str> {
        Vec::new()
    }

    /// Returns what the report does with its outputs.
    fn told(&self) -> Option<Told> {
        None
    }

    /// True if it has to know when this session had stopped services.
    fn needs_own_stops(&self) -> bool {
        false
    }

    /// True if it only protects the start of a service, and no other action.
    fn guards_only_starts(&self) -> bool {
        false
    }

    /// Returns the earlier state with which it compares data, as a text with a placeholder.
    fn unchanged_since(&self) -> Option<&Text> {
        None
    }

    /// True if a service with this change must not be found by its users.
    fn hides_service(&self) -> bool {
        false
    }

    /// Fills in the names that depend only on the attempt.
    fn settle_names(&mut self, _tag: &str) {}

    /// True if these outputs say that there was nothing to change.
    fn changed_nothing(&self, _outputs: &Value) -> bool {
        false
    }

    /// Returns the outputs that are known before it runs.
    fn foreseen(&self) -> Value {
        Value::Null
    }

    /// Returns a more exact inverse, if the outputs of the action allow one.
    fn inverse_after(&self, _outputs: &Value) -> Option<Kind> {
        None
    }
}

/// The part that the outputs of an action or a check have in a report.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Told {
    /// They predict what is lost.
    LossPredicted,
    /// They say what was lost.
    LossCounted,
    /// They say when more is lost (`at_ms`).
    LossAt,
    /// They describe what runs on the cluster.
    Running,
}

/// The format that a value must have.
#[derive(Debug, Clone, Copy)]
pub enum Format<'a> {
    /// A web address.
    Url,
    /// The web addresses of Mesos masters, with commas.
    MasterUrls,
    /// An address as in Aurora's flag `-mesos_master_address`.
    MasterAddress,
    /// An address with a port.
    Port,
    /// An absolute path.
    Path,
    /// The absolute path of a directory that belongs to a single program, because it is renamed as a whole.
    OwnDirectory,
    /// The absolute path of a log, or a unit in systemd's journal.
    Log,
    /// The absolute path of a scheduler's flags, unless commands manage them.
    FlagsFile,
    /// An Aurora release.
    Release,
    /// How many replicas have to vote, of the hosts in this group if there is one.
    Quorum(Option<&'a str>),
    /// The servers of a ZooKeeper ensemble, or `none`, and the path of a node there.
    ZooKeeper(Option<&'a Text>),
}

/// Describes an action that changes something.
pub(crate) struct Change {
    /// The least danger of a step with this action.
    pub danger: Danger,
    /// The effect, to complete "an action which …".
    pub does: &'static str,
    /// The action that undoes it. It accepts that there is nothing to undo.
    pub inverse: Option<Kind>,
    /// The check that tells whether it happened; `None` if only a person can tell.
    pub happened: Option<Kind>,
    /// True if Firstlight can continue an interrupted attempt from the program and output that the host kept. This is
    /// only possible for an action that does nothing but run programs and checks. One that writes files or sends
    /// requests in between cannot be continued.
    pub can_reattach: bool,
    /// True if it can leave something behind although it did not happen, such as the original that it saves before an
    /// edit.
    pub may_leave_a_part: bool,
}

impl Change {
    /// Describes a change without an inverse and without a check that tells whether it happened.
    pub fn new(does: &'static str) -> Self {
        Self {
            danger: Danger::Changes,
            does,
            inverse: None,
            happened: None,
            can_reattach: false,
            may_leave_a_part: false,
        }
    }
}

/// A part of the inventory or a step that a kind names outside of its texts.
pub(crate) enum Reference<'a> {
    Service(&'a Text),
    /// A group of hosts.
    Group(&'a str),
    /// A variable that every host of a group has.
    GroupVar {
        group: &'a str,
        /// The variable.
        var: &'a str,
    },
    /// A variable that every host of the step's group has.
    RowVar(&'a str),
    /// A later step that runs on the same hosts.
    LaterStep(&'a str),
}
