//! The description of a kind, without any access to a host.

use std::{any::Any, fmt::Debug, sync::Arc};

use serde::Serialize;
use serde_json::Value;

use super::{Fields, Kind};
use crate::output::NeededRegister;
use crate::{
    checker::Checker,
    describe::HostLookup,
    inventory::{HostVars, Inventory},
    model::Danger,
    output::OutputType,
    problem::DocPath,
    text::Text,
};

/// Describes a kind.
pub trait Spec: Fields + ErasedSpec {
    /// Returns what it changes, or `None` if it only checks. Without a change, a kind is never run as an action.
    fn change(&self) -> Option<ChangeSpec> {
        None
    }

    /// Returns the type of its outputs.
    fn outputs(&self) -> OutputType {
        OutputType::ANY
    }

    /// Names the fields whose texts are rendered first, so that their problems are reported first. The others follow
    /// in the order of the declaration.
    fn first_fields(&self) -> &'static [&'static str] {
        &[]
    }

    /// Names the fields that can contain a secret, because other users cannot read them.
    fn private_fields(&self) -> &'static [&'static str] {
        &[]
    }

    /// Names the field in whose texts a value must not have a line break, or another control character.
    fn one_line_field(&self) -> Option<&'static str> {
        None
    }

    /// Names the field with the address of its request. It is private, too.
    fn url_field(&self) -> Option<&'static str> {
        None
    }

    /// Returns the exact command, request or check in one line, for people.
    fn describe(&self) -> String;

    /// As `describe`, with what the inventory knows about a host.
    fn describe_on(&self, _: &HostLookup<'_>) -> String {
        self.describe()
    }

    /// A shell command that does the same as this undo, if its description is none.
    fn undo_command(&self) -> Option<String> {
        None
    }

    /// Replaces the description in a plan for work without a session, if that names a file that only a session creates.
    fn describe_on_paper(&self) -> Option<String> {
        None
    }

    /// Reports values that make no sense. It judges only written values; placeholders are judged when they are
    /// rendered.
    fn validate(&self, _: &mut Checker<'_>, _: &DocPath) {}

    /// Reports what is valid, but probably or certainly a mistake. Only `lint` asks.
    fn lint(&self, _: &mut Checker<'_>, _: &DocPath) {}

    /// Returns each text that needs a certain format. Wrong values in the inventory are then found before a session
    /// starts.
    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        Vec::new()
    }

    /// Passes each service, group, variable or step that it names outside of its texts to the function, with the keys
    /// that lead to it.
    fn visit_references<'a>(&'a self, _: &mut dyn FnMut(&[&str], Reference<'a>)) {}

    /// Names the variables of hosts that it reads without a field for them. The digest of a plan covers their values.
    fn host_vars(&self) -> &'static [&'static str] {
        &[]
    }

    /// Names the hosts' variable with its system's data directory. A final slash of that value is no part of a neighbour's name.
    fn data_directory_var(&self) -> Option<&'static str> {
        None
    }

    /// Returns what it does or expects, if the session keeps track of that.
    fn role(&self) -> Option<Role<'_>> {
        None
    }

    /// Returns the action that does the same by force, for a service that ignores its stop command.
    fn forced_variant(&self) -> Option<Kind> {
        None
    }

    /// Returns the programs that it needs on a host, by name or absolute path.
    fn programs(&self, _: &HostVars<'_>) -> Vec<String> {
        Vec::new()
    }

    /// True if it checks whether later steps can work.
    fn looks_ahead(&self) -> bool {
        false
    }

    /// True if it may install this program.
    fn may_install_program(&self, _program: &str) -> bool {
        false
    }

    /// Names a part of the inventory that it uses outside of its texts, and that differs in these two.
    fn changed_setting(&self, _old: &Inventory, _new: &Inventory) -> Option<&'static str> {
        None
    }

    /// Returns the path whose contents this action knows. It can tell files that the session left there from data that
    /// someone else restored.
    fn owned_path(&self) -> Option<&Text> {
        None
    }

    /// Returns the registers of which it needs the outputs of all hosts, each with the type that it reads.
    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        Vec::new()
    }

    fn facts(&self) -> KindFacts<'_> {
        KindFacts::default()
    }

    /// Reads the loss in its outputs. A count also gets the outputs of the last prediction.
    fn loss(
        &self,
        _outputs: &Value,
        _predicted: Option<&Value>,
    ) -> Option<Arc<dyn super::loss::Loss>> {
        None
    }

    /// For [`ReportRole::Workload`]: true if these outputs say that it could not be counted.
    fn is_uncounted(&self, _outputs: &Value) -> bool {
        false
    }

    /// Whether these outputs say that the cluster serves its users, if they say anything about that.
    fn finds_serving(&self, _outputs: &Value) -> Option<bool> {
        None
    }

    /// The service that these outputs show to run as it should. The session then counts it as started.
    fn found_running(&self, _outputs: &Value) -> Option<&Text> {
        None
    }

    /// Returns the role of its outputs in the report.
    fn report_role(&self) -> Option<ReportRole> {
        None
    }

    /// Fills in the names that depend only on the attempt.
    fn assign_attempt_names(&mut self, _tag: &str) {}

    /// Empties the texts that name only something that it reads. The inventory may correct their values after it has run.
    fn clear_read_texts(&mut self) {}

    /// True if these outputs say that there was nothing to change.
    fn changed_nothing(&self, _outputs: &Value) -> bool {
        false
    }

    /// Returns the outputs that are known before it runs.
    fn predicted_outputs(&self) -> Value {
        Value::Null
    }

    /// Returns where it has saved data that would have been lost. The last page names these places.
    fn saved_paths(&self, _outputs: &Value) -> Vec<String> {
        Vec::new()
    }

    /// Returns a more exact inverse, if the outputs of the action allow one.
    fn inverse_after(&self, _outputs: &Value) -> Option<Kind> {
        None
    }
}

/// Lets [`Kind`] compare, copy and write a kind without knowing its type. The usual derives implement it.
pub trait ErasedSpec: Any + Debug + Send + Sync {
    fn equals(&self, other: &dyn Spec) -> bool;
    fn duplicate(&self) -> Arc<dyn Spec>;
    fn to_json(&self) -> serde_json::Result<Value>;
}

impl<S: Spec + Clone + PartialEq + Serialize + Debug + Send + Sync> ErasedSpec for S {
    fn equals(&self, other: &dyn Spec) -> bool {
        (other as &dyn Any).downcast_ref() == Some(self)
    }

    fn duplicate(&self) -> Arc<dyn Spec> {
        Arc::new(self.clone())
    }

    fn to_json(&self) -> serde_json::Result<Value> {
        serde_json::to_value(self)
    }
}

/// Properties that few kinds have.
#[derive(Default)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "the properties are independent"
)]
pub struct KindFacts<'a> {
    /// True if a program prints its outputs, so that only the runbook's author knows their names.
    pub prints_outputs: bool,
    /// For a kind with the key `capture`.
    pub capture: Option<super::CaptureMode>,
    /// True if its one result lists the files of all hosts, each with its `host`. Nobody can choose a file of an
    /// excluded host.
    pub lists_files_of_hosts: bool,
    /// What an entry of its output `lost` is.
    pub lost_unit: Option<&'static str>,
    /// True if it has to know when this session had stopped services.
    pub needs_own_stops: bool,
    /// True if it compares the inventory with the cluster, also without a session. `doctor` runs such a gate.
    pub checks_inventory: bool,
    /// True if it reads the files of `--backup`. A runbook without such a kind refuses that option.
    pub reads_local_backups: bool,
    /// True if it starts a service, and leaves its start blocked.
    pub keeps_block: bool,
    /// True if it only protects the start of a service, and no other action.
    pub guards_only_starts: bool,
    /// True if it says what its step would do with a service that runs already. As the first action, it also runs while the
    /// step's page waits.
    pub foretells_start: bool,
    /// The earlier state with which it compares data, as a text with a placeholder.
    pub unchanged_since: Option<&'a Text>,
    /// True if a service with this change must not be found by its users.
    pub hides_service: bool,
    /// True if an abort may stop it while it runs, because it then leaves nothing half done.
    pub can_interrupt: bool,
    /// True if it only saves data next to the original. Such a copy is no change that anyone has to undo.
    pub only_saves_data: bool,
    /// For an undo: true if it leaves the change in place because a service may have acted on it.
    pub stays_once_used: bool,
    /// For the undo of an edit: the path of the saved original.
    pub original: Option<&'a Text>,
}

/// The effect of an action on a service or a file, or the state that a check expects. From these, the session knows which
/// services it has stopped and which files it has kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role<'a> {
    /// The service runs afterwards.
    Starts(&'a Text),
    /// The service is stopped afterwards.
    Stops(&'a Text),
    /// Blocks or unblocks the start of a service.
    Blocks {
        service: &'a Text,
        is_release: bool,
        outlasts_session: bool,
    },
    /// Passes only if a process of the service runs.
    ExpectsRunning(&'a Text),
    /// Passes only if a service is stopped on all hosts of a group.
    ExpectsAllStopped,
    /// Passes only if no process has locked this directory.
    ExpectsUnlocked(&'a Text),
    /// Renames a file and keeps it.
    SetsAside,
    /// Restores the path `to`. `from` has its old contents, unless there were none.
    Restores {
        from: Option<&'a Text>,
        to: &'a Text,
    },
    /// Writes a new file or directory. A backup is a copy of a directory of the same host.
    Creates {
        path: &'a Text,
        is_backup: bool,
    },
    Deletes(&'a Text),
    /// Passes only if the path exists, or only if it does not.
    ExpectsPath {
        path: &'a Text,
        exists: bool,
    },
    /// Undoes the changes of the session.
    Undoes,
}

/// The role of the outputs of an action or a check in a report.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReportRole {
    /// They predict what is lost.
    LossPredicted,
    /// They predict what is lost once the services start again.
    LossAtStart,
    /// They say what was lost.
    LossCounted,
    /// They say when more is lost (`at_ms`).
    LossAt,
    /// They describe what runs on the cluster.
    Workload,
}

/// The format that a value must have.
#[derive(Debug, Clone, Copy)]
pub enum ValueFormat<'a> {
    /// A web address.
    Url,
    /// A web address that no other host of the group has.
    HostUrl,
    /// A format of the kind's own. The function says what is wrong with a value.
    Parsed(fn(&str) -> Option<String>),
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

    /// How many replicas have to vote, of the hosts in this group if there is one.
    Quorum(Option<&'a str>),
    /// The servers of a ZooKeeper ensemble, or `none`, and the path of a node there.
    ZooKeeper(Option<&'a Text>),
}

/// Describes an action that changes something.
#[expect(
    clippy::struct_excessive_bools,
    reason = "the properties are independent"
)]
pub struct ChangeSpec {
    /// The lowest danger of a step with this action.
    pub danger: Danger,
    /// The effect, to complete "an action which …".
    pub effect: &'static str,
    /// The action that undoes it. It accepts that there is nothing to undo.
    pub inverse: Option<Kind>,
    /// The check that tells whether it happened; `None` if only a person can tell.
    pub happened_check: Option<Kind>,
    /// True if Firstlight can continue an interrupted attempt from the program and output that the host kept. This is
    /// only possible for an action that does nothing but run programs and checks. An action that also writes files
    /// or sends requests cannot be continued.
    pub can_reattach: bool,
    /// True if it can leave something behind although it did not happen, such as the original that it saves before an
    /// edit.
    pub may_leave_partial: bool,
    /// True if it can change what later actions on files find.
    pub changes_files: bool,
    /// True if it serves only this session. It is then undone even if its step is settled.
    pub is_temporary: bool,
}

impl ChangeSpec {
    /// Describes a change without an inverse and without a check that tells whether it happened.
    pub fn new(does: &'static str) -> Self {
        Self {
            danger: Danger::Changes,
            effect: does,
            inverse: None,
            happened_check: None,
            can_reattach: false,
            may_leave_partial: false,
            changes_files: false,
            is_temporary: false,
        }
    }
}

/// A part of the inventory or a step that a kind names outside of its texts.
pub enum Reference<'a> {
    Service(&'a Text),
    /// A group of hosts.
    Group(&'a str),
    /// A variable that every host of a group has.
    GroupVar {
        group: &'a str,
        var: &'a str,
    },
    /// A variable that every host of the step's group has.
    RowVar(&'a str),
    /// A later step that runs on the same hosts.
    LaterStep(&'a str),
    /// A question of the runbook.
    Input(&'a str),
}
